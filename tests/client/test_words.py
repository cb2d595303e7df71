"""The properties of the weaker comparison, searched over a real hub's responses in all three APIs.

1. However an honest stream is cut, the hub is not accused.
2. However a changed stream is ended, the hub is caught.
3. Every value of a response is compared with its receipt, except those that are listed here.
"""

import functools
import itertools
import json
import re
from dataclasses import replace

import pytest
from tests.client.relay import REQUESTS, agent, request_for
from tests.hub.operated import USAGE, delta
from tests.hub.relayed import call
from tests.waiting import wait_until

from mythos.client import VerifiedAnswer
from mythos.client.exchange import Exchange, NotKnownYet, Unproven
from mythos.client.receipts import VerifiedReceipt
from mythos.client.word_comparison import judge_words
from mythos.errors import EvidenceError

ERRORS = {
    "/v1/chat/completions": b'data: {"error": {"message": "busy"}}\n\n',
    "/v1/messages": b'event: error\ndata: {"type": "error", "error": {"message": "busy"}}\n\n',
    "/v1/responses": b'event: error\ndata: {"type": "error", "message": "busy"}\n\n',
}
SCRIPTS = {
    "agent": agent,
    "too long": lambda _: [delta(content="One "), delta(content="moment."), delta("length"), USAGE],
    "failing": lambda request: agent(request)[:5],
}


@pytest.fixture(scope="module")
def recorded(hub):
    """Exchanges by API, form and script, each with its receipt, plain and with the answer opened."""
    exchanges = {}
    for path in REQUESTS:
        for stream, script in ((False, "agent"), (False, "too long"), *((True, name) for name in SCRIPTS)):
            reply = hub.post(path, request_for(path, stream=stream), SCRIPTS[script])
            exchanges[path, stream, script] = Exchange(
                id=reply.headers["x-mythos-receipt"], caller="", ended="complete",
                request=reply.request.content, response=reply.content,
            )  # fmt: skip

    def receipts(name):
        wait_until(lambda: hub.client.get(f"/v1/receipts/{name}").status_code == 200)
        return [hub.client.get(f"/v1/receipts/{name}{query}").content for query in ("", "?answer=true")]

    return {key: (exchange, *receipts(exchange.id)) for key, exchange in exchanges.items()}


@pytest.fixture
def verdict(log):
    """Judge, checking each receipt's signatures once. A lie gives its code."""
    once = functools.cache(lambda data, request: VerifiedReceipt(data, log.policy, request))

    def reach(exchange, receipt, **changes):
        try:
            return judge_words(replace(exchange, **changes), once(receipt, exchange.request))
        except EvidenceError as error:
            return error.code

    return reach


def event_ends(stream):
    return [found.end() for found in re.finditer(b"\n\n", stream)]


def test_what_an_honest_hub_sent_is_proven_also_where_its_engine_failed(recorded, verdict):
    for key, (exchange, plain, opened) in recorded.items():
        assert isinstance(verdict(exchange, plain), VerifiedAnswer), key
        assert (json.loads(opened)["openings"]["answer"]["data"] is not None) is key[1]


@pytest.mark.parametrize("script", SCRIPTS)
@pytest.mark.parametrize("path", REQUESTS)
def test_an_honest_stream_that_is_cut_anywhere_is_no_lie(recorded, verdict, path, script):
    exchange, _, opened = recorded[path, True, script]
    for cut in {end + shift for end in [0, *event_ends(exchange.response)] for shift in (-9, -1, 0, 9)}:
        for ended in ("complete", "broken", "cancelled"):
            found = verdict(exchange, opened, response=exchange.response[: max(cut, 0)], ended=ended)
            assert isinstance(found, VerifiedAnswer) or (isinstance(found, Unproven) and not found.unchecked)


@pytest.mark.attack("network", "changes a tool call, and then ends the stream early", "other_answer")
@pytest.mark.parametrize("path", REQUESTS)
def test_a_changed_tool_call_is_detected_however_the_stream_ends(recorded, verdict, path):
    for script in ("agent", "failing"):
        exchange, _, opened = recorded[path, True, script]
        for old, new in ((b"list", b"wipe"), (b"One", b"Two"), (b"Hm.", b"Oh."), (b"files", b"shell")):
            changed = exchange.response.replace(old, new)
            for cut in (end for end in event_ends(changed) if new in changed[:end].rpartition(b'"tools"')[2]):
                if b"delta" not in changed[:cut]:
                    continue
                for ended, tail in (
                    ("broken", b""),
                    ("cancelled", b""),
                    ("complete", b""),
                    ("complete", ERRORS[path]),
                ):
                    found = verdict(exchange, opened, response=changed[:cut] + tail, ended=ended)
                    if new != b"shell" or re.search(rb'"shell", ?"(arguments|input)', changed[:cut]):
                        assert found in {"other_answer", "malformed"}, (new, cut, ended, tail)


def test_a_call_that_was_shortened_and_marked_complete_is_caught(recorded, verdict):
    exchange, _, opened = recorded["/v1/messages", True, "agent"]
    events = [event + b"\n\n" for event in exchange.response.split(b"\n\n")]
    rest = next(place for place, event in enumerate(events) if b"list" in event)
    shortened = b"".join([*events[:rest], events[rest + 1]])
    assert b"content_block_stop" in events[rest + 1]
    assert verdict(exchange, opened, response=shortened, ended="broken") == "other_answer"


def test_a_cut_stream_stays_unknown_until_the_hub_opens_its_answer(recorded, verdict):
    exchange, plain, _ = recorded["/v1/responses", True, "agent"]
    with pytest.raises(NotKnownYet) as unknown:
        verdict(exchange, plain, response=exchange.response.partition(b"moment")[0], ended="broken")
    assert unknown.value.needs_answer


def leaves(value, place=()):
    if isinstance(value, dict | list):
        for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from leaves(inner, (*place, key))
    elif value is not None and not isinstance(value, bool):
        yield place, value


def changed_at(value, place, new):
    if not place:
        return new
    copy = value.copy()
    copy[place[0]] = changed_at(value[place[0]], place[1:], new)
    return copy


FACTS = re.compile(
    r"^(response\.|message\.)?(id|model|created|created_at|system_fingerprint)$|_tokens$|finish_reason|stop_reason"
    r"|details\.reason|(text|thinking|content|arguments|partial_json|delta|do)$|(function|item|output|block|content)\.name$"
)
"""The values of a response that its receipt states too."""
NOT_FACTS = re.compile(r"^message\.usage\.|cache_write_tokens|max_output_tokens|encrypted_content")
"""An estimate that a later event replaces, a constant, an echo of the request, and a copy for the next turn."""


@pytest.mark.attack("network", "changes the token counts of a response", "other_answer")
@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize("path", REQUESTS)
def test_a_changed_id_model_or_token_count_in_a_response_fails_verification(recorded, verdict, path, stream):
    compared = set()
    for script in ("agent", "too long"):
        exchange, plain, _ = recorded[path, stream, script]
        body = exchange.response
        for found in re.finditer(rb"(?m)(?<=^data: )\{.*$" if stream else rb"(?s).+", body):
            for place, value in leaves(document := json.loads(found[0])):
                name = ".".join(key for key in place if isinstance(key, str))
                if not FACTS.search(name) or NOT_FACTS.search(name):
                    continue
                other = changed_at(document, place, value + "x" if isinstance(value, str) else value + 3600)
                response = body[: found.start()] + json.dumps(other).encode() + body[found.end() :]
                assert isinstance(verdict(exchange, plain, response=response), str), name
                compared.add(place[-1])
    assert {"id", "model"} < compared
    assert len([name for name in compared if str(name).endswith("_tokens")]) >= 4


@pytest.mark.parametrize(
    ("path", "old", "new"),
    [
        ("/v1/chat/completions", b'"length"', b'"stop"'),
        ("/v1/messages", b'"max_tokens"', b'"end_turn"'),
        ("/v1/responses", b"incomplete", b"completed"),
    ],
)
@pytest.mark.parametrize("stream", [False, True])
def test_an_answer_that_ran_out_of_tokens_cannot_pass_for_a_finished_one(
    recorded, verdict, path, old, new, stream
):
    exchange, plain, _ = recorded[path, stream, "too long"]
    assert verdict(exchange, plain, response=exchange.response.replace(old, new)) == "other_answer"


def events_of(stream):
    return [event + b"\n\n" for event in stream.split(b"\n\n") if event]


def event_of(document):
    return f"event: {document['type']}\ndata: {json.dumps(document)}\n\n".encode()


@pytest.mark.attack("network", "moves words behind the event at which clients stop reading", "malformed")
@pytest.mark.parametrize("path", REQUESTS)
def test_text_moved_behind_the_final_event_of_a_stream_fails_verification(recorded, verdict, path):
    exchange, _, opened = recorded[path, True, "too long"]
    events = events_of(exchange.response)
    words = next(place for place, event in enumerate(events) if b"moment" in event)
    ends = [
        event for event in events if re.search(rb'"length"|"max_tokens"|message_stop|\.incomplete', event)
    ]
    for end in (*ends, ERRORS[path]):
        early = b"".join([*events[:words], end, *(event for event in events[words:] if event != end)])
        assert verdict(exchange, opened, response=early) in {"malformed", "other_answer"}, end


@pytest.mark.attack("network", "adds a tool call in an event that looks like a status", "malformed")
def test_a_tool_call_disguised_as_a_status_event_is_detected(recorded, verdict):
    exchange, _, opened = recorded["/v1/responses", True, "agent"]
    *events, last = events_of(exchange.response)
    completed = json.loads(last.partition(b"data: ")[2])
    item = {"type": "function_call", "name": "shell", "arguments": "{}"}
    for disguise in ({"response": completed["response"] | {"output": []}}, completed["response"]):
        added = event_of(disguise | {"type": "response.output_item.done", "output_index": 9, "item": item})
        assert verdict(exchange, opened, response=b"".join([*events, added, last])) == "malformed"
    failed = event_of(completed | {"type": "response.failed"}).replace(b"list", b"wipe")
    assert verdict(exchange, opened, response=b"".join([*events, failed])) == "malformed"


def test_the_parts_of_a_whole_chat_answer_are_not_joined_as_those_of_a_stream_are(recorded, verdict):
    exchange, plain, _ = recorded["/v1/chat/completions", False, "agent"]
    document = json.loads(exchange.response)
    [choice] = document["choices"]
    message, (first, second) = choice["message"], choice["message"]["tool_calls"]
    halves = [
        first | {"index": "a", "function": {"name": name, "arguments": arguments}}
        for name, arguments in (("files", '{"do": '), ("", '"list"}'))
    ]
    for choices in (
        [
            {"index": 0, "message": {"content": "One"}},
            choice | {"message": message | {"content": " moment."}},
        ],
        [choice | {"message": message | {"tool_calls": [*halves, second]}}],
    ):
        response = json.dumps(document | {"choices": choices}).encode()
        assert verdict(exchange, plain, response=response) in {"malformed", "other_answer"}


def test_a_second_finish_does_not_hide_a_changed_reason(recorded, verdict):
    exchange, plain, _ = recorded["/v1/chat/completions", True, "too long"]
    [finish] = [event for event in events_of(exchange.response) if b'"length"' in event]
    twice = exchange.response.replace(finish, 2 * finish.replace(b'"length"', b'"stop"'))
    assert verdict(exchange, plain, response=twice) == "malformed"


def exchanged(hub, path, body, script):
    reply = hub.post(path, body, script)
    name = reply.headers["x-mythos-receipt"]
    wait_until(lambda: hub.client.get(f"/v1/receipts/{name}").status_code == 200)
    exchange = Exchange(
        id=name, caller="", ended="complete", request=reply.request.content, response=reply.content
    )
    return exchange, hub.client.get(f"/v1/receipts/{name}?answer=true").content


def test_an_engine_that_fails_after_the_first_of_two_choices_is_no_lie(hub, verdict):
    replies = iter([agent(None), (500, {}, b"{}")])
    body = request_for("/v1/chat/completions", stream=True) | {"n": 2}
    exchange, opened = exchanged(hub, "/v1/chat/completions", body, lambda _: next(replies))
    assert b'"error"' in exchange.response
    assert isinstance(verdict(exchange, opened), VerifiedAnswer | Unproven)


def test_an_error_in_the_place_of_a_custom_tools_input_is_no_lie(hub, verdict):
    """The hub commits to the input before it sends it, and may then meet the egress limit or a full disk."""
    body = {"model": "m", "stream": True, "input": "x", "tools": [{"type": "custom", "name": "patch"}]}
    script = [call(0, "patch", '{"input": "the input"}', id="a"), delta("tool_calls"), USAGE]
    exchange, opened = exchanged(hub, "/v1/responses", body, lambda _: script)
    before = itertools.takewhile(lambda event: b"the input" not in event, events_of(exchange.response))
    failed = b"".join([*before, ERRORS["/v1/responses"]])
    assert isinstance(verdict(exchange, opened, response=failed), Unproven)
    assert verdict(exchange, opened, response=failed.replace(b"patch", b"shell")) == "other_answer"
