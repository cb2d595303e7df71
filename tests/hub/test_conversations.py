"""Generated conversations go through each API and back, with the official clients: nothing is lost, glued or reordered."""

import base64
import io
import itertools
import json
import random
import re

import pytest
from PIL import Image
from tests.hub.operated import delta
from tests.hub.relayed import call, relayed

pytestmark = pytest.mark.slow

openai, anthropic = pytest.importorskip("openai"), pytest.importorskip("anthropic")

PDF = base64.b64encode(b"%PDF-1.4").decode()
USAGE = {"prompt_tokens": 50, "completion_tokens": 20, "prompt_tokens_details": {"cached_tokens": 30}}
USAGE |= {"completion_tokens_details": {"reasoning_tokens": 7}}
SHAPE = {"type": "object"}


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    with relayed(tmp_path_factory.mktemp("hub")) as hub:
        hub.openai = openai.OpenAI(base_url=f"{hub.url}/v1", api_key=hub.key, max_retries=0)
        hub.anthropic = anthropic.Anthropic(base_url=hub.url, api_key=hub.key, max_retries=0)
        with hub.openai, hub.anthropic:
            yield hub


def picture(width):
    Image.new("RGB", (width, 1)).save(file := io.BytesIO(), "png")
    return base64.b64encode(file.getvalue()).decode()


def conversation(chance):
    """Turns of blocks `(kind, value)`. Every value is a number of its own, so that two glued ones show."""
    numbers = itertools.count(11)

    def some(*kinds):
        return [(chance.choice(kinds), next(numbers)) for _ in range(chance.randint(1, 3))]

    turns = [("system", some("text"))] * chance.randint(0, 1)
    for _ in range(chance.randint(0, 3)):
        turns += [("user", some("text", "image", "pdf", "file")) for _ in range(chance.randint(1, 2))]
        calls = some("call") * chance.randint(0, 1)
        turns.append(
            ("assistant", [("reasoning", next(numbers))] * chance.randint(0, 1) + some("text") + calls)
        )
        turns += [("user", [("result", (number, some("text")))]) for _, number in calls]
    return [*turns, ("user", some("text"))]


def expected(turns):
    for role, blocks in turns:
        for kind, value in blocks:
            if kind == "result":
                yield from (("tool", f"result c{value[0]}", number) for _, number in value[1])
            else:
                yield role, "text" if kind == "file" else kind, value


def received(messages):
    """The same, from what the server got."""
    for message in messages:
        role, content = message["role"], message["content"]
        yield from ((role, "reasoning", int(n)) for n in message.get("reasoning_content", "").split())
        for part in [{"text": content}] if isinstance(content, str) else content:
            if "text" in part:
                kind = f"result {message['tool_call_id']}" if role == "tool" else "text"
                yield from ((role, kind, int(n)) for n in re.findall(r"\d+", part["text"]))
            elif "file" in part:
                yield role, "pdf", int(part["file"]["filename"])
            else:
                data = base64.b64decode(part["image_url"]["url"].partition(",")[2])
                yield role, "image", Image.open(io.BytesIO(data)).width
        for made in message.get("tool_calls", ()):
            assert made["id"] == f"c{json.loads(made['function']['arguments'])['n']}"
            yield role, "call", int(made["id"][1:])


def address(kind, number):
    plain = base64.b64encode(str(number).encode()).decode()
    forms = {"pdf": f"application/pdf;base64,{PDF}", "file": f"text/plain;base64,{plain}"}
    return "data:" + (forms.get(kind) or f"image/png;base64,{picture(number)}")


def as_chat(turns):
    def part(kind, value):
        if kind in ("pdf", "file"):
            return {
                "type": "file",
                "file": {"file_data": address(kind, value), "filename": str(value) * (kind == "pdf")},
            }
        image = kind == "image" and {"type": "image_url", "image_url": {"url": address(kind, value)}}
        return image or {"type": "text", "text": str(value)}

    for role, blocks in turns:
        message = {"role": role, "content": []}
        for kind, value in blocks:
            if kind == "result":
                message = {
                    "role": "tool",
                    "tool_call_id": f"c{value[0]}",
                    "content": [part(*b) for b in value[1]],
                }
            elif kind == "call":
                function = {"name": "f", "arguments": json.dumps({"n": value})}
                message.setdefault("tool_calls", []).append(
                    {"id": f"c{value}", "type": "function", "function": function}
                )
            elif kind == "reasoning":
                message["reasoning_content"] = str(value)
            else:
                message["content"].append(part(kind, value))
        yield message


def as_responses(turns):
    for role, blocks in turns:
        for kind, value in blocks:
            if kind == "result":
                output = [{"type": "input_text", "text": str(number)} for _, number in value[1]]
                yield {"type": "function_call_output", "call_id": f"c{value[0]}", "output": output}
            elif kind == "call":
                yield {
                    "type": "function_call",
                    "call_id": f"c{value}",
                    "name": "f",
                    "arguments": json.dumps({"n": value}),
                }
            elif kind == "reasoning":
                yield {
                    "type": "reasoning",
                    "id": "r",
                    "summary": [{"type": "summary_text", "text": str(value)}],
                }
            else:
                file = {
                    "type": "input_file",
                    "file_data": address(kind, value),
                    "filename": str(value) * (kind == "pdf"),
                }
                parts = {
                    "text": {"type": "input_text", "text": str(value)},
                    "image": {"type": "input_image", "image_url": file["file_data"]},
                }
                yield {"role": role, "content": [parts.get(kind, file)]}


def as_messages(turns):
    def block(kind, value):
        if kind == "result":
            return {
                "type": "tool_result",
                "tool_use_id": f"c{value[0]}",
                "content": [block(*b) for b in value[1]],
            }
        return {
            "text": {"type": "text", "text": str(value)},
            "call": {"type": "tool_use", "id": f"c{value}", "name": "f", "input": {"n": value}},
            "reasoning": {"type": "thinking", "thinking": str(value), "signature": "s"},
            "image": {
                "type": "image",
                "source": {"type": "base64", "media_type": "image/png", "data": picture(value)},
            },
            "file": {
                "type": "document",
                "source": {"type": "text", "media_type": "text/plain", "data": str(value)},
            },
            "pdf": {
                "type": "document",
                "title": str(value),
                "source": {"type": "base64", "media_type": "application/pdf", "data": PDF},
            },
        }[kind]

    return [{"role": role, "content": [block(*item) for item in blocks]} for role, blocks in turns]


def answer(chance):
    """Blocks that a model writes, how it ends, and the chunks of both, split and cut anywhere."""
    kinds = [chance.choice(["reasoning", "text", "call"]) for _ in range(chance.randint(1, 5))]
    kinds = [kind for kind, run in itertools.groupby(kinds) for _ in (run if kind == "call" else [0])]
    words = [f'{900 + place} 東"\\\n\u2028😀 ' for place in range(len(kinds))]
    blocks = [
        (k, json.dumps({"w": w}, ensure_ascii=False) if k == "call" else w)
        for k, w in zip(kinds, words, strict=True)
    ]
    finish = chance.choice(["stop", "stop", "eos", "length", "content_filter"])
    if finish in ("length", "content_filter"):
        blocks[-1] = blocks[-1][0], blocks[-1][1][: chance.randrange(1, len(blocks[-1][1]))]
    chunks = []
    for index, (kind, whole) in enumerate(blocks):
        cuts = sorted(chance.choices(range(len(whole)), k=3))
        chunks += [call(index, "f", id=f"new{index}")] * (kind == "call")
        for start, end in zip([0, *cuts], [*cuts, None], strict=True):
            field = {"reasoning": "reasoning_content", "text": "content"}.get(kind)
            chunks.append(
                delta(**{field: whole[start:end]}) if field else call(index, None, whole[start:end])
            )
    return blocks, finish, [*chunks, delta(finish), {"choices": [], "usage": USAGE}]


def ask_chat(hub, history, stream):
    fields = {"model": "m", "messages": history, "tools": [{"type": "function", "function": {"name": "f"}}]}
    if stream:
        state = pytest.importorskip("openai.lib.streaming.chat").ChatCompletionStreamState()
        for chunk in hub.openai.chat.completions.create(
            **fields, stream=True, stream_options={"include_usage": True}
        ):
            state.handle_chunk(chunk)
    whole = state.current_completion_snapshot if stream else hub.openai.chat.completions.create(**fields)
    message, usage = whole.choices[0].message, whole.usage
    blocks = [("reasoning", getattr(message, "reasoning_content", "")), ("text", message.content)]
    blocks = [block for block in blocks if block[1]] + [
        ("call", c.function.arguments) for c in message.tool_calls or ()
    ]
    counts = (
        usage.prompt_tokens,
        usage.prompt_tokens_details.cached_tokens,
        usage.completion_tokens_details.reasoning_tokens,
    )
    return whole.id, blocks, whole.choices[0].finish_reason, counts, [message.to_dict(warnings=False)]


def ask_responses(hub, history, stream):
    fields = {"model": "m", "input": history, "tools": [{"type": "function", "name": "f"}], "store": False}
    if stream:
        with hub.openai.responses.stream(**fields) as events:
            events = list(events)
        assert [event.sequence_number for event in events] == list(range(len(events)))
    whole = events[-1].response if stream else hub.openai.responses.create(**fields)
    items = openai.types.responses.Response.model_validate(whole.to_dict(warnings=False)).to_dict()["output"]
    kinds = {"reasoning": "reasoning", "message": "text", "function_call": "call"}
    parts = [
        (item.get("summary") or item.get("content") or [{"text": item["arguments"]}])[0] for item in items
    ]
    blocks = [(kinds[item["type"]], part["text"]) for item, part in zip(items, parts, strict=True)]
    assert len({item["id"] for item in items}) == len(items)
    assert [item["status"] for item in items] == ["completed"] * (len(items) - 1) + [whole.status]
    for place, (_, words) in enumerate(blocks if stream else ()):
        assert (
            "".join(e.delta for e in events if e.type.endswith(".delta") and e.output_index == place) == words
        )
    usage, cut = whole.usage, whole.incomplete_details
    counts = (
        usage.input_tokens,
        usage.input_tokens_details.cached_tokens,
        usage.output_tokens_details.reasoning_tokens,
    )
    return whole.id, blocks, cut.reason if cut else "stop", counts, items


def ask_messages(hub, history, stream):
    fields = {
        "model": "m",
        "max_tokens": 99,
        "messages": history,
        "tools": [{"name": "f", "input_schema": SHAPE}],
    }
    if stream:
        with hub.anthropic.messages.stream(**fields) as events:
            whole = events.get_final_message()
    else:
        whole = hub.anthropic.messages.create(**fields)
    content, usage = whole.to_dict(warnings=False)["content"], whole.usage
    kinds = {"thinking": "reasoning", "text": "text", "tool_use": "call"}
    blocks = [
        (kinds[b["type"]], b.get(b["type"]) or json.dumps(b["input"], ensure_ascii=False)) for b in content
    ]
    cached = usage.cache_read_input_tokens
    counts = usage.input_tokens + cached, cached, usage.output_tokens_details.thinking_tokens
    return whole.id, blocks, whole.stop_reason, counts, [{"role": "assistant", "content": content}]


APIS = {
    "chat": (as_chat, ask_chat),
    "responses": (as_responses, ask_responses),
    "messages": (as_messages, ask_messages),
}
ENDINGS = {
    "length": ("length", "max_output_tokens", "max_tokens"),
    "content_filter": ("content_filter", "refusal"),
}


def of_kind(blocks, kind):
    return [words for found, words in blocks if found == kind]


@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize("api", APIS)
def test_a_conversation_reaches_the_model_and_its_answer_comes_back(hub, api, stream):
    write, ask = APIS[api]
    for seed in range(15):
        chance = random.Random(f"{api} {stream} {seed}")
        turns, (blocks, finish, chunks) = conversation(chance), answer(chance)
        hub.server.script, history = lambda _, chunks=chunks: chunks, list(write(turns))
        receipt, got, ending, counts, again = ask(hub, history, stream)

        messages = hub.server.got[-1]["messages"]
        if api == "messages":  # a PDF has a title there, and no name
            parts = [part for m in messages if isinstance(m["content"], list) for part in m["content"]]
            for before, part in itertools.pairwise(parts):
                if "file" in part:
                    before["text"], _, part["file"]["filename"] = before["text"].rpartition("\n")
        assert list(received(messages)) == list(expected(turns))
        assert all(a["role"] != b["role"] or a["role"] == "tool" for a, b in itertools.pairwise(messages))

        thought, said = ("".join(of_kind(blocks, kind)) for kind in ("reasoning", "text"))
        calls = of_kind(blocks, "call")
        if api == "chat":  # one field for each kind
            assert got == [b for b in [("reasoning", thought), ("text", said)] if b[1]] + [
                ("call", c) for c in calls
            ]
        elif api == "messages" and finish in ENDINGS and blocks[-1][0] == "call":  # its input is no JSON
            assert (got[:-1], got[-1][0]) == (blocks[:-1], "call")
        else:
            assert got == blocks
        assert ending in ENDINGS.get(
            finish, ("tool_calls", "tool_use", "stop") if calls else ("stop", "end_turn")
        )
        assert counts == (50, 30, 7)

        committed, _ = hub.committed(receipt)
        document = {"content": said or None, "functions": [{"arguments": c, "name": "f"} for c in calls]}
        document |= {"reasoning": thought} if thought else {}
        assert (json.loads(committed) == document) if calls or thought else (committed.decode() == said)

        if finish not in ENDINGS:
            ask(hub, history + again, stream=False)
            last = hub.server.got[-1]["messages"][-1]
            assert last.get("reasoning_content", "").split() == thought.split()
            assert last["content"].split() == said.split()
            assert [made["function"]["arguments"] for made in last.get("tool_calls", ())] == calls


@pytest.mark.parametrize("api", APIS)
def test_a_stream_that_breaks_anywhere_is_never_taken_for_whole(hub, api):
    write, ask = APIS[api]
    chunks = [delta(reasoning="a"), delta(content="b"), call(0, "f", "{"), call(0, None, "}"), delta("stop")]
    for count in range(len(chunks) + 1):
        hub.server.script = lambda _, count=count: chunks[:count]
        with pytest.raises((openai.APIError, anthropic.APIError), match="did not complete"):
            ask(hub, list(write([("user", [("text", 1)])])), stream=True)
