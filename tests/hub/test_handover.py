"""Replicas stop and start in any order, and each receipt keeps exactly one holder."""

import asyncio
import contextlib
import random

import pytest
from tests.estate import KEYS, WEIGHTS, free_port

from mythos.errors import NetworkError
from mythos.hub.protocol.errors import ApiError
from mythos.hub.replicas import handover
from mythos.hub.replicas.peers import ReplicaPeers
from mythos.hub.server import Settings, _journal
from mythos.hub.storage import segments
from mythos.hub.storage.receipts import Commitment, Erased, Held, Pending
from mythos.hub.storage.replica import Replica
from mythos.hub.storage.retention import RetentionTerms
from mythos.hub.storage.store import Store, open_store
from mythos.units import Instant

FACTS = {label: {} for label in ("engine", "hub", "lease", "decision", "clocks")}


class Fleet:
    """Three replicas in this process, of which those in `receipts` run."""

    def __init__(self, folder, log):
        self.folder = folder
        self.log = log
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        self.receipts = {}
        self.lives = {}
        self.count = 0

    async def start(self, number, log=None):
        home = self.folder / str(number)
        (home / "keys").mkdir(mode=0o700, parents=True, exist_ok=True)
        peers = ReplicaPeers(number, self.addresses, KEYS["host"])
        settings = Settings(home, log or self.log, KEYS["host"], peers=peers)

        life = contextlib.AsyncExitStack()
        stop = asyncio.Event()
        store = life.enter_context(open_store(home, exclusive=True))
        self.receipts[number] = await life.enter_async_context(_journal(settings, store, "127.0.0.1", stop))
        life.callback(self.receipts[number].close)
        life.callback(stop.set)
        self.lives[number] = life

    async def stop(self, number):
        del self.receipts[number]
        await self.lives.pop(number).aclose()

    async def answer(self, number, request=b"{}", kept=None):
        self.count += 1
        name = f"a{self.count}-r{number}"
        await self.receipts[number].begin(name, "acme", Commitment("m", WEIGHTS, request, FACTS, kept))
        await self.receipts[number].finish(name, b"answer", {}, {})
        return name

    def holders(self, name):
        """Count the databases that have a receipt's transcript."""
        count = 0
        for database in self.folder.glob("?/hub.db"):
            with contextlib.closing(Store(database)) as store:
                count += bool((row := store.receipt(name)) and row.transcript)
        return count


@pytest.fixture
def play(tmp_path, world):
    def run(scenario):
        async def with_fleet():
            fleet = Fleet(tmp_path, world.log)
            try:
                await scenario(fleet)
            finally:
                for number in list(fleet.lives):
                    await fleet.stop(number)

        asyncio.run(with_fleet())

    return run


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(1, 10))])
def test_every_receipt_stays_the_same_and_erasable_however_replicas_come_and_go(play, monkeypatch, seed):
    monkeypatch.setattr(handover, "_LEAVES_AT_ONCE", 2)
    monkeypatch.setattr(handover, "_RECEIPTS_AT_ONCE", 7)
    monkeypatch.setattr(handover, "_MESSAGE_BYTES", 9000)
    chance = random.Random(seed)

    async def scenario(fleet):
        expected = {}
        await fleet.start(0)
        for _ in range(12):
            number = chance.randrange(3)
            if number not in fleet.receipts:
                await fleet.start(number)
            elif len(fleet.receipts) > 1:
                await fleet.stop(number)

            number = chance.choice(list(fleet.receipts))
            names = [await fleet.answer(number) for _ in range(chance.randrange(1, 6))]
            await fleet.receipts[number].publish()
            expected |= {name: await fleet.receipts[number].fetch(name, "acme") for name in names}

            asked = fleet.receipts[chance.choice(list(fleet.receipts))]
            name = chance.choice(list(expected))
            expected[name] = await asked.erase(name, "acme")
            assert isinstance(expected[name], Erased)
            assert {name: await asked.fetch(name, "acme") for name in expected} == expected

        for name, outcome in expected.items():
            assert fleet.holders(name) == isinstance(outcome, bytes)

    play(scenario)


def test_what_the_log_did_not_take_is_proven_by_the_replica_that_goes_on(play):
    async def scenario(fleet):
        await fleet.start(0)
        await fleet.start(1, log="unix:/nowhere")
        name = await fleet.answer(1)
        await fleet.stop(1)

        heir = fleet.receipts[0]
        assert isinstance(await heir.fetch(name, "acme"), Pending)
        assert heir.unwitnessed_seconds() > 0
        await heir.publish()
        assert b'"kind":"receipt"' in await heir.fetch(name, "acme")
        assert heir.unwitnessed_seconds() == 0
        assert heir._store.next_batch() == 1

    play(scenario)


def test_the_last_replica_keeps_its_receipts_and_says_so(play, caplog):
    async def scenario(fleet):
        await fleet.start(1)
        name = await fleet.answer(1)
        await fleet.stop(1)
        assert "1 receipts are out of reach until this replica runs again" in caplog.text

        await fleet.start(0)
        with pytest.raises(ApiError, match="replica_unreachable"):
            await fleet.receipts[0].fetch(name, "acme")
        assert fleet.holders(name) == 1

    play(scenario)


def test_a_lost_reply_leaves_two_copies_which_one_erasure_reaches(play, monkeypatch):
    async def scenario(fleet):
        await fleet.start(0)
        await fleet.start(1)
        name = await fleet.answer(1)
        await fleet.receipts[1].publish()
        peers = fleet.receipts[1]._peers

        async def lose_the_reply(number, subject, document, ask=peers.ask):
            reply = await ask(number, subject, document)
            if subject == "handover":
                raise NetworkError("the reply was lost")
            return reply

        monkeypatch.setattr(peers, "ask", lose_the_reply)
        await fleet.stop(1)
        assert fleet.holders(name) == 2

        await fleet.start(1)
        await fleet.receipts[0].erase(name, "acme")
        assert fleet.holders(name) == 0

    play(scenario)


def test_a_minimum_retention_and_the_second_copies_follow_a_receipt(play, tmp_path, monkeypatch):
    def copy(number):
        with Replica(tmp_path / f"{number}/hub.db", tmp_path / f"copy-{number}") as replica:
            replica.copy()
        with contextlib.closing(Store(tmp_path / f"copy-{number}/hub.db")) as store:
            return store.receipt_with_batch("a1-r1")

    async def scenario(fleet):
        await fleet.start(0)
        await fleet.start(1)
        week = Instant.now().plus(7 * 86_400)
        name = await fleet.answer(1, request=bytes(1 << 16), kept=RetentionTerms(True, week, week))
        await fleet.receipts[1].publish()
        assert copy(1)[0].transcript

        await fleet.stop(1)
        assert isinstance(await fleet.receipts[0].erase(name, "acme"), Held)
        assert copy(1)[0].transcript is None
        row, batch = copy(0)
        assert row.transcript
        assert batch.proof

    play(scenario)

    tomorrow = Instant.now().plus(86_400)
    monkeypatch.setattr(Instant, "now", lambda: tomorrow)
    with open_store(tmp_path / "1", exclusive=False) as store:
        store.erase(tomorrow.plus(-7 * 86_400))
    assert list((tmp_path / "1" / segments.FOLDER).iterdir()), "the large request is kept where it was"
