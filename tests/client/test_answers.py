"""Whatever a hub writes, in any API, reads back into the bytes that it committed to; nothing else does."""

import json
import random
import re

import pytest
from tests.hub.reading import read_as

from mythos.client.response_parser import read
from mythos.errors import MalformedError
from mythos.hub.protocol.dialects import DIALECTS, ResponseHeader
from mythos.hub.protocol.errors import Problem
from mythos.hub.protocol.openai_replies import Call, Choice, Passage, Usage, committed
from mythos.hub.serving.outlet import encode

ASKED = {
    "chat": {"messages": [{"role": "user", "content": "?"}]},
    "text": {"prompt": "?"},
    "messages": {"messages": [{"role": "user", "content": "?"}], "max_tokens": 9},
    "responses": {"input": "?"},
}
WORDS = ("WORD", "WORD 東京\n\n", "data: WORD\r", "WORD\u2028", '{"a": 1.0,  "b": "WORD"}', '{"cut": "WORD')


def written(api, chance, *, aborted=False):
    """A random answer: its committed bytes, as a stream, and as a document."""
    dialect, request = DIALECTS[api], read_as(api, json.dumps(ASKED[api]).encode())
    writer = dialect.writer(request, ResponseHeader(dialect.new_id(), "m", 1, ""))
    events, choices = (
        [],
        [Choice(finish="stop") for _ in range(chance.choice([1, 2] if api in {"chat", "text"} else [1]))],
    )
    for index, choice in enumerate(choices):
        events += writer.begin(index)
        kinds = chance.choices(
            ["text"] if api == "text" else ["text", "reasoning", "call"], k=chance.randrange(4)
        )
        for kind in kinds + ["refusal"] * (api != "text" and chance.random() < 0.2):
            words = chance.choice(WORDS)
            if kind == "call":
                special = api != "messages" and chance.random() < 0.4
                block = Call("id", "f_WORD", namespace="WORD" if special else None, custom=special)
                choice.calls.append(block)
                events += writer.call(index, len(choice.calls) - 1, block)
                for piece in (words[:3], words[3:]):
                    events += writer.arguments(index, len(choice.calls) - 1, piece)
                block.arguments = words
            else:
                block = Passage(kind, words)
                setattr(choice, kind, getattr(choice, kind) + words)
                events += (
                    writer.text(index, words, None) if kind == "text" else writer.aside(index, kind, words)
                )
            choice.blocks.append(block)
            events += writer.stop(block)
        events += [*writer.keep_alive(), *([] if aborted else writer.end(index, choice, {}))]
    events += writer.abort(Problem(451, "no", "refused")) if aborted else writer.close(Usage(1, 1), choices)
    return committed(choices), encode(events), json.dumps(writer.whole(choices, Usage(1, 1))).encode()


def answer(api, body, streamed):
    try:
        return read(DIALECTS[api], body, streamed=streamed).answer
    except MalformedError:
        return None


def test_every_api_that_a_model_writes_is_covered() -> None:
    assert ASKED.keys() == {api for api, dialect in DIALECTS.items() if dialect.writer}


@pytest.mark.parametrize("api", ASKED)
def test_an_answer_reads_back_and_no_word_of_it_can_be_changed(api) -> None:
    chance = random.Random(api)
    for _ in range(25):
        bytes_, stream, whole = written(api, chance)
        for body, streamed in ((stream, True), (stream.replace(b"\n", b"\r\n"), True), (whole, False)):
            assert answer(api, body, streamed) == bytes_
        for body, streamed in ((stream, True), (whole, False)):
            for found in re.finditer(b"WORD", body):
                other = body[: found.start()] + b"LIES" + body[found.end() :]
                assert answer(api, other, streamed) != bytes_, other[
                    max(0, found.start() - 300) : found.end()
                ]
        said = read(DIALECTS[api], stream[: chance.randrange(len(stream))], streamed=True)
        assert not said.failed, "a stream may be cut anywhere"
        bytes_, stream, _ = written(api, chance, aborted=True)
        said = read(DIALECTS[api], stream, streamed=True)
        assert (said.failed, said.finished) == (True, 0)
        assert said.answer == bytes_ or api == "text"  # whose empty choices have no event


@pytest.mark.parametrize(
    "more",
    [
        {"delta": {"reasoning": "no"}},
        {"delta": {"function_call": {"name": "f"}}},
        {"delta": {"content": ["no"]}},
        {"delta": {}, "message": {"content": "no"}},
        {"text": "no"},
        {"delta": {"content": "no"}, "index": 5},
    ],
)
def test_words_that_no_receipt_covers_are_refused(more) -> None:
    event = json.dumps({"id": "x", "model": "m", "choices": [{"index": 0} | more]})
    assert answer("chat", f"data: {event}\n\n".encode(), True) is None


def test_what_clients_read_in_different_ways_is_refused_or_counted() -> None:
    event = b'data: {"id": "x", "model": "m", "choices": [{"index": 0, "delta": {"content": "no"}}]}'
    assert answer("chat", event, True) == b"no"
    for stream in (
        b"data: [DONE]\n\n" + event + b"\n\n",
        b"event: other\n" + event + b"\n\n",
        b"data: " + b"[" * 9999 + b"\n\n",
    ):
        assert answer("chat", stream, True) is None
