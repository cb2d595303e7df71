"""An answer against an engine and a client that misbehave, without either."""

import asyncio
import json
from base64 import b64decode
from collections.abc import AsyncGenerator
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest
from tests.waiting import until, without_waiting

from mythos.engines import Frame
from mythos.errors import EngineError
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.monitoring.metrics import Metrics
from mythos.hub.protocol.anthropic import MessagesWriter
from mythos.hub.protocol.openai_replies import Call, Choice, Usage
from mythos.hub.protocol.openai_requests import Request, read_request
from mythos.hub.serving.accumulator import Accumulator
from mythos.hub.serving.admission import Admission, allow
from mythos.hub.serving.answer import Answer, Limits, Parts
from mythos.hub.storage.quotas import Quota
from mythos.hub.storage.receipts import Receipts, Vault
from mythos.hub.storage.store import Caller, Store
from mythos.hub.storage.usage import UsageRecord
from mythos.units import Digest, Instant

DONE: Frame = {"kind": "done", "finish": "stop", "promptTokens": 1, "completionTokens": 2}
HELLO: list[Frame] = [
    {"kind": "started", "promptTokens": 1},
    {"kind": "delta", "text": "Hé"},
    {"kind": "delta", "text": "llo"},
]


class Scripted:
    """An engine that says what it is told to; None means: it says nothing more."""

    def __init__(self, frames: list[Frame | Exception | None]) -> None:
        self._frames = frames
        self.left = False

    async def generate(self, _api: str, _body: Frame) -> AsyncGenerator[Frame]:
        try:
            for frame in self._frames:
                if frame is None:
                    await asyncio.sleep(60)
                elif isinstance(frame, Exception):
                    raise frame
                else:
                    yield frame
        finally:
            self.left = True


class Client:
    """An HTTP client: remembers what it got, may stop reading, may leave."""

    def __init__(self, *, reads: int = 10_000, leaves: float = 60) -> None:
        self.got: list[Any] = []
        self._reads = reads
        self._leaves = leaves

    async def receive(self) -> Any:
        await asyncio.sleep(self._leaves)
        return {"type": "http.disconnect"}

    async def send(self, message: Any) -> None:
        if len(self.got) >= self._reads:
            await asyncio.sleep(60)
        self.got.append(message)

    @property
    def status(self) -> int:
        return self.got[0]["status"]

    @property
    def body(self) -> str:
        return b"".join(m["body"] for m in self.got[1:]).decode()


async def play(
    folder: Path,
    frames: list[Any],
    client: Client,
    *,
    stream: bool = True,
    usage: UsageRecord | None = None,
    **limits: float,
) -> tuple[str, Scripted]:
    """Run one answer; the finish its receipt committed to, and the engine."""
    engine = Scripted(frames)
    lease = {"grant": "g"}
    serving = Serving(cast("Any", engine), "m", Digest.of(b"w"), "b", lease, Instant.now().plus(60))
    store = Store(folder / "hub.db")
    vault = Vault(bytes(32))
    receipts = Receipts(store, vault, cast("Any", None), "unix:/nowhere")
    parts = Parts(
        Admission(allow, slots=1, queue=1, patience=1),
        cast("Any", SimpleNamespace(state=serving)),
        receipts,
        Metrics(usage),
        Limits(**cast("Any", limits)),
        "h",
    )
    request = Request("chat", "m", stream, False, {}, b"{}")
    await Answer(parts, Caller("k", "acme", "use"), request, "m", "r-1")({}, client.receive, client.send)
    row = store.receipt("r-1")
    assert row is not None
    assert row.leaf is not None
    assert parts.admission.live == {}
    transcript = vault.unlock("r-1", row.transcript or b"")
    store.close()
    return transcript["facts"]["engine"]["finish"], engine


@pytest.mark.parametrize("afterwards", [("next", str(Digest.of(b"next")), None), ("", "", None)])
def test_an_answer_is_counted_for_the_model_that_gave_it(tmp_path: Path, afterwards: Any) -> None:
    store = Store(tmp_path / "usage.db")
    usage = UsageRecord(store, lambda: afterwards)

    without_waiting(play(tmp_path, [*HELLO, DONE], Client(), usage=usage))
    asyncio.run(usage.write())

    [(_hour, model, weights, tenant, _sent, prompt, completion, *_)] = store.usage(0)
    store.close()
    assert (model, weights, tenant, prompt, completion) == ("m", str(Digest.of(b"w")), "acme", 1, 2)


def test_a_whole_answer(tmp_path: Path) -> None:
    client = Client()
    finish, _ = without_waiting(play(tmp_path, [*HELLO, DONE], client))
    assert finish == "stop"
    assert client.got[-1]["body"].endswith(b"\n\ndata: [DONE]\n\n")
    assert client.got[-1]["more_body"] is False
    assert dict(client.got[0]["headers"])[b"x-mythos-receipt"] == b"r-1"
    assert "Hé" in client.body


def test_the_header_is_sent_before_the_first_token(tmp_path: Path) -> None:
    client = Client()
    finish, engine = without_waiting(play(tmp_path, [HELLO[0], None], client, answer_seconds=0.05))
    assert finish == "time_limit"
    assert client.status == 200
    assert '"time_limit"' in client.body
    assert engine.left


def test_a_client_that_does_not_read_is_given_up(tmp_path: Path) -> None:
    client = Client(reads=2)
    finish, engine = without_waiting(play(tmp_path, [*HELLO, DONE], client, send_seconds=0.05))
    assert finish == "client_slow"
    assert engine.left
    assert len(client.got) == 2


def test_a_slow_engine_is_not_blamed_on_the_client(tmp_path: Path) -> None:
    frames = [*HELLO, None, HELLO[1], DONE]
    assert without_waiting(play(tmp_path, frames, Client(leaves=500), send_seconds=1))[0] == "stop"


@pytest.mark.parametrize("stream", [True, False])
@pytest.mark.parametrize(
    ("frames", "silence", "expected"),
    [
        ([*HELLO, None], 59, "time_limit"),
        ([*HELLO, None, HELLO[1], None], 61, "stop"),
        ([HELLO[0], None], 21, "stop"),
        ([HELLO[0], None], 19, "time_limit"),
        ([None], 19, "time_limit"),
    ],
)
def test_an_engine_that_falls_silent_loses_its_slot(tmp_path, frames, silence, expected, stream):
    answering = play(tmp_path, [*frames, DONE], Client(leaves=500), stream=stream, silence_seconds=silence)
    finish, engine = without_waiting(answering)
    assert (finish, engine.left) == (expected, True)


def test_a_slow_client_is_not_blamed_on_the_engine(tmp_path: Path) -> None:
    answering = play(
        tmp_path, [*HELLO, DONE], Client(reads=1, leaves=500), send_seconds=90, silence_seconds=5
    )
    assert without_waiting(answering)[0] == "stop"


def test_a_client_that_leaves_ends_its_answer(tmp_path: Path) -> None:
    client = Client(leaves=0.05)
    finish, engine = without_waiting(play(tmp_path, [*HELLO, None], client))
    assert finish == "client_left"
    assert engine.left


def test_an_engine_that_ends_is_an_error_event_and_a_receipt(tmp_path: Path) -> None:
    client = Client()
    gone = EngineError("the engine has ended", code="killed")
    finish, _ = without_waiting(play(tmp_path, [*HELLO, gone], client))
    assert finish == "engine_ended"
    assert '"engine_ended"' in client.body
    assert "killed" in client.body


def test_a_request_the_engine_refuses_is_a_400_even_when_streamed(tmp_path: Path) -> None:
    client = Client()
    failed = {"kind": "failed", "code": "context_length_exceeded", "message": "too long"}
    finish, _ = without_waiting(play(tmp_path, [failed], client))
    assert client.status == 400
    assert finish == "context_length_exceeded"


def test_a_failure_inside_the_engine_tells_nothing_of_it(tmp_path: Path) -> None:
    client = Client()
    failed = {"kind": "failed", "code": "engine_failure", "message": "/proc/self/fd/5 secret"}
    without_waiting(play(tmp_path, [failed], client, stream=False))
    assert client.status == 500
    assert "secret" not in client.body


def test_unfinished_choices_count_their_tokens_and_their_prompt_once() -> None:
    draft = Accumulator(read_request("text", b'{"prompt": "Hi", "n": 2}'), None)
    draft.start({"kind": "started", "promptTokens": 1})
    assert draft.usage == Usage(1, 0)
    draft.add({"kind": "delta", "text": "東", "generated": 2})
    assert draft.usage == Usage(1, 2)
    draft.end(DONE)
    draft.start({"kind": "started", "promptTokens": 1})
    draft.add({"kind": "delta", "text": "京", "generated": 3})
    assert (draft.usage, draft.is_counted) == (Usage(1, 5), True)


@pytest.mark.slow
def test_an_aborted_answer_counts_for_usage_and_for_the_keys_limit(start_hub: Any) -> None:
    # Each digit is a token, so an estimate by length would stay under the limit.
    body = {"prompt": "7" * 60, "stream": True, "max_tokens": 1900, "logit_bias": {"39": 100}}

    async def scenario() -> None:
        async with start_hub() as hub:
            key = hub.store.add_key("small", "use", Instant.now(), quota=Quota(tokens=60))
            hub.client.headers["authorization"] = f"Bearer {key}"
            hub.parts.quotas._clock = lambda: 0
            received = ""
            async with hub.client.stream("POST", "/v1/completions", json=body) as answer:
                async for line in answer.aiter_lines():
                    received += json.loads(line[5:])["choices"][0]["text"] if line else ""
                    if len(received) >= 3:
                        break
            await until(lambda: not hub.admission.live)
            row = hub.store.receipt(answer.headers["x-mythos-receipt"])
            transcript = hub.parts.receipts._vault.unlock(row.id, row.transcript)
            engine, total = transcript["facts"]["engine"], hub.parts.metrics.usage.total
            assert engine["finish"] == "client_left"
            assert total.prompt == engine["promptTokens"] == 60
            assert total.completion == engine["completionTokens"] == len(b64decode(transcript["answer"]))
            assert (await hub.chat("Hi", max_tokens=1)).status_code == 429

    asyncio.run(scenario())


def test_a_tool_call_that_max_tokens_cuts_short_is_still_a_message() -> None:
    choice = Choice(blocks=[Call("c", "weather", '{"city": "To', cut=True)], finish="length")
    message = MessagesWriter("r", "m").whole([choice], Usage(1, 9))
    assert (message["stop_reason"], message["content"][0]["input"]) == ("max_tokens", {})
