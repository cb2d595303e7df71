"""The single comparisons of a response with its receipt: its facts, its layout and its beginning."""

import json

import pytest
from tests.estate import WEIGHTS, WHEN

from mythos.client.response_bytes import Difference, compare_bodies, compare_streams, read_stream
from mythos.client.response_facts import compare_facts
from mythos.client.response_layout import read_as_sent
from mythos.client.response_parser import ParsedResponse
from mythos.client.word_comparison import is_beginning_of
from mythos.errors import EvidenceError, MalformedError
from mythos.hub.protocol.dialects import DIALECTS
from mythos.hub.protocol.openai_replies import Call, Choice
from mythos.units import Digest

BEGAN = WHEN.micros // 10**6


@pytest.mark.parametrize(
    ("fact", "true", "false"),
    [
        ("times", {BEGAN}, {BEGAN - 1}),
        ("times", {BEGAN + 9}, {BEGAN + 10}),
        ("usages", [{"total": 7}], [{"total": 7}, {"total": 8}]),
        ("usages", [{"reasoning": 0}], [{"reasoning": 1}]),
        ("usages", [{"cached": 2}], [{"cached": 0}]),
        ("ending", "length", "stop"),
        ("fingerprints", set(), {"other"}),
    ],
)
@pytest.mark.parametrize("clock", [("began", "ended"), ("ended", "began")])
def test_a_response_states_the_facts_of_its_receipt(fact, true, false, clock):
    engine = {
        "promptTokens": 3,
        "completionTokens": 4,
        "cachedTokens": 2,
        "fitted": [],
        "finish": "cancelled",
    }
    clocks = dict(zip(clock, (str(WHEN), str(WHEN.plus(9))), strict=True))

    compare_facts(ParsedResponse(**{fact: true}), WEIGHTS, engine, clocks)
    with pytest.raises(EvidenceError, match="states another"):
        compare_facts(ParsedResponse(**{fact: false}), WEIGHTS, engine, clocks)


@pytest.mark.parametrize(
    ("received", "difference"),
    [
        (b'{"a": [1.0, 2]}', Difference.FORMAT),
        (b'{"a":[1,2],"b":0}', Difference.MEMBERS),
        (b"{}", Difference.MEMBERS),
        (b'{"a":[true,2],"b":0}', Difference.VALUES),
        (b'{"a":[1]}', Difference.VALUES),
    ],
)
def test_the_worst_difference_between_two_documents_counts(received, difference):
    assert compare_bodies(received, b'{"a":[1,2]}') is difference


def calls(*arguments, name="f", namespace=None):
    return [Call("", name, text, namespace=namespace) for text in arguments]


@pytest.mark.parametrize(
    ("arrived", "state", "is_beginning"),
    [
        (Choice("Ye", calls("12", "3"), reasoning="s"), {}, True),
        (Choice("Ye", refusal="t"), {}, False),
        (Choice(reasoning="o"), {}, False),
        (Choice("", calls("1", "3")), {}, False),
        (Choice("", calls("12", "3")), {"closed_calls": 2}, False),
        (Choice("", calls("12", "34", "")), {}, False),
        (Choice("", calls("1", name="g")), {}, False),
        (Choice("", calls("1", namespace="n")), {}, False),
        (Choice("Yes", calls("12", "34"), reasoning="so"), {"finished": 1}, True),
        (Choice("Yes", calls("12", "34"), reasoning="s"), {"finished": 1}, False),
        (Choice("Ye", calls("12", "34"), reasoning="so"), {"finished": 1}, False),
        (Choice("", calls("12", "34"), reasoning="so", refusal="Yes"), {"finished": 1}, True),
        (Choice("Yes", calls("12"), reasoning="so"), {"finished": 1}, False),
    ],
)
def test_only_the_open_parts_of_a_cut_answer_may_be_shorter(arrived, state, is_beginning):
    functions = [{"name": "f", "arguments": text} for text in ("12", "34")]
    committed = json.dumps({"content": "Yes", "reasoning": "so", "functions": functions}).encode()

    assert is_beginning_of(committed, ParsedResponse(choices=[arrived], **state)) == is_beginning


@pytest.mark.parametrize(
    "choice",
    [
        {"index": 1, "delta": {"content": "!"}},
        {"index": 3, "delta": {"content": "!"}},
        {"index": False, "delta": {"content": "!"}},
        {"index": 0, "delta": {"role": "user"}},
        {"index": 0, "delta": {}, "Note": 1},
        {"index": 0, "delta": {}, "note": "words"},
        {"index": 0, "delta": {}, "text": "words"},
        {"index": 0, "delta": {"tool_calls": [{"index": -1, "function": {"arguments": "1"}}]}},
    ],
)
def test_a_chunk_that_clients_would_read_in_different_ways_is_refused(choice):
    def read(*choices):
        chunks = (json.dumps({"id": "id", "model": "m", "choices": [part]}) for part in choices)
        return read_as_sent(
            DIALECTS["chat"], "".join(f"data: {chunk}\n\n" for chunk in chunks).encode(), streamed=True
        )

    honest = [
        {"index": 0, "delta": {"content": "a"}},
        {"index": 1, "delta": {"content": "b"}, "finish_reason": "cancelled"},
    ]
    parsed = read(*honest)

    assert (parsed.answer, parsed.finished, parsed.ending) == (b'["a","b"]', 1, "length")
    with pytest.raises(MalformedError):
        read(*honest, choice)


@pytest.mark.parametrize(
    ("texts", "is_beginning"), [(["Y", "N"], True), (["Y", "Y"], False), (["Y", "N", ""], False)]
)
def test_each_choice_of_a_cut_answer_must_begin_its_own_committed_one(texts, is_beginning):
    arrived = ParsedResponse(choices=[Choice(text) for text in texts])

    assert is_beginning_of(b'["Yes","No"]', arrived) == is_beginning


def test_a_document_in_a_response_must_be_the_one_of_its_receipt():
    engine = {"document": str(Digest.of(b'{"rows":1}'))}

    compare_facts(ParsedResponse(documents=[{"rows": 1}]), WEIGHTS, engine, {})
    with pytest.raises(EvidenceError, match="another document"):
        compare_facts(ParsedResponse(documents=[{"rows": 1}, {"rows": 2}]), WEIGHTS, engine, {})


@pytest.mark.parametrize(("namespace", "is_beginning"), [("n", True), ("other", False), (None, False)])
def test_a_call_in_a_cut_answer_must_have_its_committed_namespace(namespace, is_beginning):
    committed = b'{"content":null,"functions":[{"name":"f","namespace":"n","arguments":"12"}]}'
    arrived = ParsedResponse(choices=[Choice("", calls("1", namespace=namespace))])

    assert is_beginning_of(committed, arrived) == is_beginning


@pytest.mark.parametrize(("kind", "expected"), [("ping", Difference.MEMBERS), ("pong", Difference.VALUES)])
def test_a_keep_alive_to_which_a_gateway_added_a_member_is_no_changed_value(kind, expected):
    ping = b'data: {"type": "ping"}\n\n'
    sent = b'data: {"type": "delta"}\n\n'
    received = f'data: {{"type": "{kind}", "gateway": 1}}\n\n'.encode() + sent

    assert compare_streams(read_stream(received), read_stream(sent), [ping]) is expected
