"""The front's client of an engine, with a stand-in for the process and its connection."""

import asyncio
from contextlib import aclosing

import pytest

from mythos.engines.client import Ended, Engine
from mythos.engines.frames import Decoder, LoadProgress, encode
from mythos.errors import EngineError


class Peer:
    """Answers the first frame with `replies`, under that frame's id."""

    pid = 0

    def __init__(self, *replies):
        self.replies, self.received = replies, []
        self.reader = asyncio.StreamReader()
        self.kill = self.close = self.reader.feed_eof
        self.poll = self.is_closing = lambda: None
        self.wait = lambda: -9
        self.drain = lambda: asyncio.sleep(0)
        self.engine = Engine(self, self.reader, self)

    def write(self, data):
        [frame] = Decoder().feed(data)
        self.received.append(frame)
        for reply in self.replies:
            self.reader.feed_data(encode(reply | {name: frame[name] for name in frame.keys() & {"id"}}))
        self.replies = ()


def exchange(use, *replies):
    async def run():
        peer = Peer(*replies)
        try:
            return await use(peer.engine), peer.received
        finally:
            await peer.engine.close()

    return asyncio.run(run())


@pytest.mark.parametrize(("wanted", "sent"), [("delta", ["generate", "cancel"]), ("done", ["generate"])])
def test_waiting_text_is_joined_and_only_an_unfinished_answer_is_cancelled(wanted, sent):
    async def read(engine):
        frames = []
        async with aclosing(engine.generate("chat", {})) as answer:
            while not frames or frames[-1]["kind"] != wanted:
                frames.append(await anext(answer))
        return frames

    deltas = [{"kind": "delta", "text": text} for text in "ab"]

    frames, received = exchange(read, {"kind": "lease"}, *deltas, {"kind": "done"})

    assert frames[0]["text"] == "ab"
    assert [(frame["kind"], frame["id"]) for frame in received] == [(kind, frames[0]["id"]) for kind in sent]


def test_a_refused_renewal_raises_the_engines_own_code():
    with pytest.raises(EngineError) as refusal:
        exchange(lambda engine: engine.renew({}), {"kind": "failed", "code": "lease_ended", "message": "no"})
    assert refusal.value.code == "lease_ended"


def test_a_new_key_is_asked_for_the_part_that_was_named():
    reply, [request] = exchange(lambda engine: engine.ask_anew(1), {"kind": "key", "publicKey": "k"})
    assert (request["kind"], request["part"], reply["publicKey"]) == ("ask_anew", 1, "k")


def test_a_start_records_progress_and_abilities_and_a_reported_end_outranks_the_exit_status():
    async def start(engine):
        opened = await engine.open({}, timeout=60)
        return opened, engine.loading, engine.abilities.context, await engine.close()

    progress = {"kind": "loading", "stage": "reading", "done": 1, "total": 2}
    ready = {"kind": "ready", "abilities": {"context": 9}}
    end = {"kind": "ended", "code": "revoked", "message": "why"}

    result, received = exchange(start, {"kind": "opened"}, progress, ready, end)

    assert result == ({"kind": "opened"}, LoadProgress("reading", 1, 2), 9, Ended("revoked", "why"))
    assert received == [{"kind": "open"}]


def test_an_engine_that_skips_a_step_of_its_start_is_refused():
    with pytest.raises(EngineError, match="something else"):
        exchange(lambda engine: engine.open({}, timeout=60), {"kind": "ready"})
