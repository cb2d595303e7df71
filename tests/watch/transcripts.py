"""An answer of an engine in this process, recorded by the front's own code."""

import asyncio
import json
import threading
from types import SimpleNamespace

from tests.estate import WEIGHTS

from mythos.engines.answers import Answers
from mythos.evidence.canonical_json import canonical
from mythos.hub.backends.seeds import SeededAnswer
from mythos.hub.protocol.dialects import fitted_to
from mythos.hub.serving.accumulator import Accumulator
from mythos.units import Instant
from mythos.watch.audit_folder import seed_key
from mythos.watch.hub_client import Transcript
from mythos.watch.replay import Checker, request_of

EPOCH = 5


def key(epoch):
    return seed_key(bytes(32), epoch)


def checker(reference):
    return lambda transcript: Checker(reference, WEIGHTS, key).check(transcript, range(EPOCH, EPOCH + 1))


def answer(engine, *, name="chatcmpl-1", epoch=EPOCH, secretly=None, frames=None, **asked):
    """Ask as a client does. The engine also gets `secretly`; the client leaves after so many `frames`."""
    raw, events, ends = json.dumps(asked).encode(), [], []
    fitted = {"fitted": fitted_to(engine.abilities)}
    request = request_of(Transcript(name, raw, b"", b"", canonical(fitted)))

    def generate_and_watch(kind, body, emit):
        ends.append(
            engine.generate(kind, body | (secretly or {}), lambda event: events.append(event) or emit(event))
        )
        return ends[-1]

    async def generate(kind, body):
        sent = []
        model = SimpleNamespace(generate=generate_and_watch)
        frame = {"id": "1", "api": kind, "body": body}
        Answers(SimpleNamespace(send=sent.append), slots=1).generate(model, frame, threading.Event())
        for frame in sent:
            yield frame

    serving = SimpleNamespace(weights=WEIGHTS, withheld=(), engine=SimpleNamespace(generate=generate))
    seeded = SeededAnswer(
        serving, SimpleNamespace(get=key), request, name, Instant(0).plus(3600 * epoch + 99)
    )
    draft = Accumulator(request, None)

    async def relay():
        taken = 0
        async for frame in seeded.generate("chat", request.body):
            assert frame["kind"] != "failed", frame
            if frame["kind"] != "started":
                (draft.add if frame["kind"] == "delta" else draft.end)(frame)
                taken += 1
            if taken == frames:
                return

    asyncio.run(relay())
    facts = canonical({"finish": ends[0].reason, **fitted, **seeded.facts})
    return SimpleNamespace(
        transcript=Transcript(name, raw, draft.answer, str(WEIGHTS).encode(), facts),
        text="".join(getattr(event, "text", "") for event in events),
        reasoning="".join(getattr(event, "reasoning", "") for event in events),
        finish=ends[0],
    )
