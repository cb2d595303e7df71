"""What agents send and what servers do, at the edges: tools of every kind, images, limits, endings, silence."""

import base64
import io
import json
import struct
import threading
import zlib
from contextlib import ExitStack
from pathlib import Path

import pytest
from PIL import Image, PngImagePlugin
from tests.hub.operated import USAGE, delta
from tests.hub.relayed import call, hello, relayed
from tests.waiting import EVER, wait_until

from mythos.engines.frames import Abilities
from mythos.home.settings import HomeSettings
from mythos.hub import Limits
from mythos.hub.protocol.dialects import dialect_at
from mythos.hub.protocol.fields import ParseContext
from mythos.hub.protocol.fitting import fit
from mythos.hub.serving import outlet
from mythos.hub.storage.quotas import Quota
from mythos.operations.serve.listening import request_limits
from mythos.units import Instant

CHAT, RESPONSES, MESSAGES = "/v1/chat/completions", "/v1/responses", "/v1/messages"
HI = [{"role": "user", "content": "Hi"}]
GOOD = {CHAT: {"messages": HI}, RESPONSES: {"input": HI}, MESSAGES: {"messages": HI, "max_tokens": 9}}
TOOLS = [{"type": "function", "name": name} for name in "fg"]


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with relayed(tmp_path_factory.mktemp("hub"), body=8 << 20, image_pixels=10_000) as hub:
        yield hub


def ending(*chunks, finish="stop"):
    return lambda _: [*chunks, delta(finish), USAGE]


@pytest.mark.parametrize(
    "file", sorted(Path(__file__).with_name("agents").glob("*.json")), ids=lambda file: file.stem
)
def test_the_third_request_of_a_real_agent_reaches_any_engine(hub, file):
    """Recorded by bench/hub/agents.py."""
    recorded = json.loads(file.read_text())
    assert "Hello" in hub.post(recorded["path"], recorded["body"]).text
    messages = hub.server.got[-1]["messages"]
    assert [message["role"] for message in messages][-5:] == ["user", *["assistant", "tool"] * 2]
    assert [message.get("reasoning_content") for message in messages[-4::2]] == ["thought-0", "thought-1"]
    assert "result-1" in messages[-1]["content"]
    request = dialect_at(recorded["path"]).parse(ParseContext(json.dumps(recorded["body"]).encode()))
    roles = [message["role"] for message in fit(request, Abilities()).body["messages"]]
    assert roles == ["system", "user", *["assistant", "user"] * 2]


@pytest.mark.parametrize("stream", [False, True])
def test_grouped_and_custom_tools_come_back_as_the_client_knows_them(hub, stream):
    group = {"type": "namespace", "name": "ask", "description": "People.", "tools": TOOLS[:1]}
    patch = {
        "type": "custom",
        "name": "patch",
        "format": {"type": "grammar", "syntax": "lark", "definition": "start: X"},
    }
    body = {"input": HI, "tools": [group, patch, {"type": "web_search"}], "stream": stream}
    script = ending(call(0, "ask__f", "{}"), call(1, "patch", '{"input": "a\\'), call(1, None, 'nb"}'))
    answer = hub.post(RESPONSES, body, script)
    assert answer.headers["x-mythos-left-out"] == "tools.format, tools.web_search"
    assert "start: X" in hub.server.got[-1]["tools"][1]["function"]["description"]
    items = (json.loads(answer.text.rpartition("data: ")[2])["response"] if stream else answer.json())[
        "output"
    ]
    assert (items[0]["namespace"], items[0]["name"]) == ("ask", "f")
    assert (items[1]["type"], items[1]["input"]) == ("custom_tool_call", "a\nb")
    hub.post(RESPONSES, body | {"input": HI + items})
    calls = [made["function"] for made in hub.server.got[-1]["messages"][-1]["tool_calls"]]
    assert calls == [
        {"name": "ask__f", "arguments": "{}"},
        {"name": "patch", "arguments": '{"input": "a\\nb"}'},
    ]


@pytest.mark.parametrize(
    "chunks",
    [
        [call(0, "f"), call(1, "g"), call(0, None, '{"a":'), call(1, None, "{}"), call(0, None, "1}")],
        [
            call(0, id="a"),
            call(0, "f", '{"a":'),
            delta(content="\n"),
            call(0, None, "1}"),
            call(1, "g", "{}"),
        ],
        [
            call(0, "f", id="a"),
            call(0, "g", id="b"),
            call(0, None, '{"a":1}', id="a"),
            call(0, None, "{}", id="b"),
        ],
        [
            call(0, "f", '{"a":', id="a"),
            call(0, "f", "1}", id="a"),
            call(0, "f", '{"a":1}', id="a"),
            call(0, "g", {}),
        ],
        [call(0, "f", '{"a":', id="a"), call(0, None, "1}", id="b"), call(1, "g", "{}", id="a")],
    ],
)
def test_calls_come_whole_however_a_server_sends_them(hub, chunks):
    calls = hub.post(CHAT, GOOD[CHAT] | {"tools": TOOLS}, ending(*chunks)).json()["choices"][0]["message"][
        "tool_calls"
    ]
    assert [tuple(made["function"].values()) for made in calls] == [("f", '{"a":1}'), ("g", "{}")]
    assert calls[0]["id"] != calls[1]["id"]


def test_a_calls_id_and_signature_return_to_the_server_through_an_api_without_a_place_for_them(hub):
    extra, body = {"google": {"thought_signature": "s"}}, GOOD[MESSAGES] | {"tools": [{"name": "f"}]}
    [block] = hub.post(MESSAGES, body, ending(call(0, "f", "{}", id="c", extra_content=extra))).json()[
        "content"
    ]
    result = {"type": "tool_result", "tool_use_id": block["id"], "is_error": True, "content": "no"}
    hub.post(
        MESSAGES,
        body
        | {
            "messages": [
                *HI,
                {"role": "assistant", "content": [block]},
                {"role": "user", "content": [result]},
            ]
        },
    )
    _, made, returned = hub.server.got[-1]["messages"]
    assert (made["tool_calls"][0]["id"], made["tool_calls"][0]["extra_content"]) == ("c", extra)
    assert returned == {"role": "tool", "tool_call_id": "c", "content": "Error: no"}


@pytest.mark.parametrize(
    ("path", "fields", "sent"),
    [
        (CHAT, {"reasoning_effort": "high"}, {"reasoning_effort": "high"}),
        (RESPONSES, {"reasoning": {"effort": "none"}}, {"reasoning_effort": "none"}),
        (MESSAGES, {"thinking": {"type": "enabled", "budget_tokens": 1024}}, {"reasoning_effort": "low"}),
        (
            MESSAGES,
            {"thinking": {"type": "adaptive"}, "output_config": {"effort": "max"}},
            {"reasoning_effort": "max"},
        ),
        (
            MESSAGES,
            {"thinking": {"type": "disabled"}},
            {"chat_template_kwargs": {"enable_thinking": False, "thinking": False}},
        ),
        (RESPONSES, {"text": {"verbosity": "low"}}, {"verbosity": "low"}),
    ],
)
def test_how_much_to_think_reaches_the_server(hub, path, fields, sent):
    hub.post(path, GOOD[path] | fields)
    assert sent.items() <= hub.server.got[-1].items()


def test_endings_are_passed_on_as_what_they_are(hub):
    busy = hub.post(MESSAGES, GOOD[MESSAGES], lambda _: (429, {"retry-after": "17"}, b"secret"))
    assert (busy.status_code, busy.headers["retry-after"], busy.json()["error"]["type"]) == (
        429,
        "17",
        "rate_limit_error",
    )
    wrong = hub.post(CHAT, GOOD[CHAT] | {"min_p": 0.1}, lambda _: (400, {}, b"secret: unknown min_p"))
    assert (wrong.json()["error"]["param"], "secret" in wrong.text) == ("min_p", False)
    [odd] = hub.post(CHAT, GOOD[CHAT], ending(delta(content="a"), finish="repetition")).json()["choices"]
    assert (odd["finish_reason"], odd["native_finish_reason"]) == ("length", "repetition")
    chat, responses, messages = (
        hub.post(path, body, ending(delta(refusal="No."))).json() for path, body in GOOD.items()
    )
    assert chat["choices"][0]["message"] == {"role": "assistant", "content": None, "refusal": "No."}
    assert responses["output"][0]["content"] == [{"type": "refusal", "refusal": "No."}]
    assert messages["stop_reason"] == "refusal"


def test_an_answer_that_breaks_while_the_model_thinks_is_counted_and_committed_to(hub):
    answer = hub.post(CHAT, GOOD[CHAT] | {"stream": True}, lambda _: [delta(reasoning="hm")] * 50)
    committed, facts = hub.committed(answer.headers["x-mythos-receipt"])
    assert (json.loads(committed)["reasoning"], facts["completionTokens"], facts["reasoningTokens"]) == (
        "hm" * 50,
        50,
        50,
    )


@pytest.mark.parametrize(("path", "ping"), [(CHAT, ": keep-alive"), (MESSAGES, "event: ping")])
def test_a_stream_pings_while_the_server_has_not_even_sent_its_headers(hub, monkeypatch, path, ping):
    monkeypatch.setattr(outlet, "KEEP_ALIVE", 0.01)
    pinged = threading.Event()
    hub.server.script = lambda request: pinged.wait(EVER) and hello(request)
    with hub.client.stream("POST", path, json=GOOD[path] | {"model": "m", "stream": True}) as answer:
        lines = answer.iter_lines()
        assert (next(lines), ping in lines) == (ping, True)
        pinged.set()
        assert "Hello" in "".join(lines)


def saved(kind, mode="RGB", size=(4, 2), color="red", **options):
    Image.new(mode, size, color).save(file := io.BytesIO(), kind, **options)
    return file.getvalue()


def showing(*images):
    urls = [
        image if isinstance(image, str) else f"data:image/png;base64,{base64.b64encode(image).decode()}"
        for image in images
    ]
    return {
        "messages": [
            {"role": "user", "content": [{"type": "image_url", "image_url": {"url": url}} for url in urls]}
        ]
    }


def test_only_the_pixels_of_an_image_reach_the_server(hub):
    (notes := PngImagePlugin.PngInfo()).add_text("Comment", "secret")
    (turned := Image.Exif()).update({0x0112: 6, 0x010E: "secret"})
    images = [
        saved("png", pnginfo=notes) + b"secret",
        saved("jpeg", exif=turned, comment="secret"),
        saved("gif", "P"),
    ]
    images += [
        saved("webp", "RGBA", color=(255, 0, 0, 9), lossless=True),
        saved("png", "I;16", color=128 * 257),
    ]
    assert hub.post(CHAT, showing(*images)).status_code == 200
    files = [
        base64.b64decode(part["image_url"]["url"].partition(",")[2])
        for part in hub.server.got[-1]["messages"][0]["content"]
    ]
    assert b"secret" not in b"".join(files)
    png, jpeg, *others = (Image.open(io.BytesIO(file)) for file in files)
    assert (jpeg.format, jpeg.size) == ("JPEG", (2, 4))
    assert [image.getpixel((0, 0)) for image in (png, *others)] == [
        (255, 0, 0),
        (255, 0, 0),
        (255, 0, 0, 9),
        128,
    ]


def claiming(width):
    header = b"IHDR" + struct.pack(">II", width, width) + saved("png")[24:29]
    return saved("png")[:12] + header + struct.pack(">I", zlib.crc32(header)) + saved("png")[33:]


def nested(depth):
    return json.loads('{"a":' * depth + "1" + "}" * depth)


@pytest.mark.parametrize(
    ("path", "body", "status", "words"),
    [
        (CHAT, showing(claiming(101)), 413, "10000 pixels"),
        (CHAT, showing(claiming(100_000)), 413, "10000 pixels"),
        (CHAT, showing(*[saved("png", size=(100, 100))] * 11), 413, "100000 pixels"),
        (CHAT, showing(saved("png")[:45]), 400, "not a whole image"),
        (CHAT, showing(saved("tiff")), 400, "not a whole image"),
        (
            CHAT,
            showing(saved("gif", save_all=True, append_images=[Image.new("RGB", (4, 2))])),
            400,
            "animation",
        ),
        (CHAT, showing("data:image/png;base64,?"), 400, "not base64"),
        (CHAT, showing("https://example.org/a.png"), 400, "fetches no address"),
        (CHAT, {"messages": HI * 10_001}, 400, "10000"),
        (CHAT, {"messages": HI, "tools": TOOLS * 513}, 400, "1024"),
        (CHAT, {"messages": HI, "tools": [TOOLS[0] | {"parameters": nested(200)}]}, 400, "64 levels"),
        (CHAT, b"[" * 100_000, 400, "64 levels"),
        (CHAT, b"[" + b"[]," * 2_000_000, 413, "2000000 JSON values"),
        (MESSAGES, b" " * (9 << 20), 413, "8388608 bytes"),
        (RESPONSES, {"input": [{"type": "item_reference", "id": "a"}]}, 400, "store: false"),
        (
            RESPONSES,
            {"input": HI, "tools": [{"type": "web_search"}], "tool_choice": {"type": "web_search"}},
            400,
            "web_search",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_bad_input_is_refused_with_its_limit_and_reaches_no_server(hub, path, body, status, words):
    before = len(hub.server.got)
    answer = hub.client.post(path, content=body) if isinstance(body, bytes) else hub.post(path, body)
    assert (answer.status_code, len(hub.server.got)) == (status, before)
    assert words in answer.json()["error"]["message"]


def test_a_stream_is_whole_and_counted_though_its_client_falls_behind(hub):
    words, sent = [f"{number} " * 2000 for number in range(600)], threading.Event()

    def script(_):
        for word in words[:20]:  # these find the hub waiting, and the rest its buffers full
            yield delta(content=word[:9])
            sent.wait(0.002)
        yield from [*(delta(content=word) for word in words), delta("stop"), USAGE]
        sent.set()

    hub.server.script, before = script, hub.parts.metrics.usage.total.bytes
    with hub.client.stream("POST", CHAT, json={"messages": HI, "stream": True}) as answer:
        sent.wait(0.3)
        body = answer.read()
    chunks = [json.loads(line[6:]) for line in body.split(b"\n\n") if line.startswith(b"data: {")]
    said = "".join(chunk["choices"][0]["delta"].get("content", "") for chunk in chunks)
    assert said == "".join([*(word[:9] for word in words[:20]), *words])
    assert hub.committed(answer.headers["x-mythos-receipt"])[0] == said.encode()
    wait_until(lambda: not hub.parts.admission.live)
    assert hub.client.get("/healthz").status_code == 200
    assert 0 < hub.parts.metrics.usage.total.bytes - before - len(body) < 1000  # the rest is headers


def test_a_token_is_not_held_back_and_a_fault_after_it_ends_the_stream(hub):
    read = threading.Semaphore(0)

    def script(_):
        for chunk in (delta(content="one"), delta(content="two"), {"error": "secret"}):
            yield chunk
            read.acquire()

    hub.server.script = script
    with hub.client.stream("POST", CHAT, json={"messages": HI, "stream": True}) as answer:
        lines = answer.iter_lines()
        for word in ('"one"', '"two"', "upstream_failed"):
            assert any(word in line for line in lines)
            read.release()
    assert hub.committed(answer.headers["x-mythos-receipt"])[0] == b"onetwo"


def test_a_request_through_a_reverse_proxy_is_answered(hub):
    hub.server.script = hello
    headers = {"x-forwarded-proto": "https", "x-forwarded-for": "192.0.2.1", "x-forwarded-prefix": "/llm"}
    assert "Hello" in hub.client.post(CHAT, json=GOOD[CHAT] | {"stream": True}, headers=headers).text
    assert hub.client.get("/healthz/", headers=headers).headers["location"].endswith("/llm/healthz")


def test_a_chat_that_passes_raw_gets_no_second_call_of_one_id(hub):
    made = {"id": "c", "type": "function", "function": {"name": "f", "arguments": "{}"}}
    result = {"role": "tool", "tool_call_id": "c", "content": "1"}
    body = {"messages": [*HI, {"role": "assistant", "tool_calls": [made]}, result], "tools": TOOLS}
    answer = hub.post(CHAT, body, ending(call(0, "f", "{}", id="c")))
    assert answer.json()["choices"][0]["message"]["tool_calls"][0]["id"] != "c"


def test_a_large_request_passes_and_an_unknown_field_is_named_harmlessly(hub):
    body = {"messages": [*HI * 9999, {"role": "user", "content": ",{" * 2_100_000}], "a\r\nb: 東": 1}
    assert hub.post(CHAT, body).headers["x-mythos-left-out"] == "a__b___"
    assert hub.client.get("/v1/models/m").json()["context_length"] == 1_000_000


def held_open(hub, stack, key, count, **fields):
    """Send requests whose answers go on until the stack is left; their statuses."""
    ended = threading.Event()

    def script(request):
        yield delta(content="Well")  # the hub sends its status with the first token
        ended.wait(EVER)
        yield from hello(request)

    hub.server.script = script
    body, headers = GOOD[CHAT] | {"stream": True} | fields, {"authorization": f"Bearer {key}"}
    answers = [
        stack.enter_context(hub.client.stream("POST", CHAT, json=body, headers=headers)) for _ in range(count)
    ]
    stack.callback(ended.set)
    return [answer.status_code for answer in answers]


def test_a_tenant_with_long_answers_shuts_nobody_out(tmp_path):
    with relayed(tmp_path, slots=2, queue=0) as hub, ExitStack() as stack:
        other = hub.store.add_key("other", "use", Instant.now())
        assert held_open(hub, stack, other, 2) == [200, 429]
        assert hub.post(CHAT, GOOD[CHAT]).status_code == 200


def test_a_limit_on_tokens_holds_for_requests_sent_at_once(hub):
    key = hub.store.add_key("acme", "use", Instant.now(), quota=Quota(tokens=2000))
    with ExitStack() as stack:
        assert held_open(hub, stack, key, 4, max_tokens=1000) == [200, 200, 429, 429]


def test_a_homes_default_settings_are_the_hubs_default_limits():
    assert request_limits(HomeSettings()) == Limits()
    assert request_limits(HomeSettings(max_messages=5, tenant_share=1)) == Limits(messages=5, tenant_share=1)
