"""Receipts with the real log and witness, and with a log that is down or forgets to answer."""

import asyncio
import json
import random
import time
from pathlib import Path
from typing import Any, cast
from unittest.mock import AsyncMock, patch

import pytest
from cryptography.exceptions import InvalidTag
from hypothesis import example, given, seed, settings
from hypothesis import strategies as st

from mythos._base.bucket import TokenBucket
from mythos.errors import HubError, NetworkError
from mythos.evidence.canonical_json import MAX_INTEGER, canonical
from mythos.evidence.client import MAX_BATCH, LogClient
from mythos.evidence.note import decode64
from mythos.evidence.predicates import Wiped
from mythos.evidence.receipt import leaf_bytes
from mythos.evidence.statement import Envelope, Subject, commit
from mythos.evidence.verify import verify
from mythos.hub.storage.receipts import EVERY, Commitment, Erased, Pending, Receipts, Vault, clocks
from mythos.hub.storage.replica import Replica
from mythos.hub.storage.store import Store
from mythos.units import Digest, Instant

WEIGHTS = Digest.of(b"weights")


def promise(request: bytes = b"{}") -> Commitment:
    facts = {
        "hub": {"key": "h"}, "lease": {"grant": "g"}, "decision": {"effect": "allow"}, "engine": {"build": "b"},
        "clocks": clocks("began"),
    }  # fmt: skip
    return Commitment("m", WEIGHTS, request, facts)


async def answer(receipts: Receipts, name: str, text: bytes, tenant: str = "acme") -> None:
    await receipts.begin(name, tenant, promise())
    await receipts.finish(name, text, {"finish": "stop", "completionTokens": 1}, clocks("ended"))


def opened(file: Any, label: str) -> Any:
    import base64

    return json.loads(base64.b64decode(json.loads(file)["openings"][label]["data"]))


FACTS = st.recursive(
    st.none() | st.booleans() | st.integers(-MAX_INTEGER, MAX_INTEGER) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=6,
)


@seed(1)
@settings(max_examples=20, deadline=None)
@given(FACTS, st.binary(), st.sampled_from([1, 20_000]), st.integers(0, 2**52))
@example({"\U0001f600": 1, "\uffff": "".join(map(chr, range(0x3000)))}, b"q", 20_000, 1_000_000)
def test_a_leaf_is_what_the_format_says(fact, request, times, micros) -> None:
    """The hub writes leaves and times in a quicker way than `evidence` and `Instant` do."""
    store, vault, request = AsyncMock(), Vault(bytes(32)), request * times
    store.keep.return_value = {}
    receipts = Receipts(store, vault, cast("Any", None), "unix:/nowhere")
    facts = promise().facts | {"lease": fact}

    async def scenario() -> None:
        await receipts.begin("r", "acme", Commitment("m", WEIGHTS, request, facts))
        await receipts.finish("r", b"said", {}, {})

    asyncio.run(scenario())
    _, _, locked, leaf = store.write.call_args.args
    data = {label: canonical(value) for label, value in facts.items()}
    data |= {"request": request, "answer": b"said", "weights": str(WEIGHTS).encode()}
    salts = vault.unlock("r", locked)["salts"]
    assert len(set(salts.values())) == len(data)
    assert leaf == leaf_bytes(
        "r", {label: commit(decode64(salts[label]), label, data[label]) for label in data}
    )
    with patch.object(Instant, "now", lambda: Instant(micros)):
        assert clocks("began")["began"] == str(Instant(micros))


def test_a_killed_hub_leaves_a_signed_lost(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        receipts = Receipts(store, Vault(bytes(32)), world.host, world.log)
        await receipts.begin("r-lost", "acme", promise(b"the request"))
        receipts.close()
        after = Receipts(store, Vault(bytes(32)), world.host, world.log)
        assert await after.recover() == 1
        assert await after.recover() == 0
        await after.publish()
        file = await after.fetch("r-lost", "acme")
        assert isinstance(file, bytes)
        assert verify(file, world.policy, now=int(time.time()), answer=b"").verified
        assert opened(file, "engine")["finish"] == "lost"
        assert opened(file, "clocks")["ended"] is None
        after.close()
        store.close()

    asyncio.run(scenario())


def test_a_batch_holds_many_and_each_is_its_tenants(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        receipts = Receipts(store, Vault(bytes(32)), world.host, world.log)
        for i in range(5):
            await answer(receipts, f"r-{i}", b"answer %d" % i)
        assert isinstance(await receipts.fetch("r-3", "acme"), Pending)
        await receipts.publish()
        for i in range(5):
            file = await receipts.fetch(f"r-{i}", "acme")
            assert isinstance(file, bytes)
            now = int(time.time())
            assert verify(file, world.policy, now=now, answer=b"answer %d" % i).verified
            assert not verify(file, world.policy, now=now, answer=b"answer 9").verified
        assert await receipts.fetch("r-3", "other") is None
        assert await receipts.fetch("r-9", "acme") is None
        await receipts.publish()
        assert store.next_batch() == 2
        store.erase(Instant.now().plus(1))
        assert isinstance(await receipts.fetch("r-3", "acme"), Erased)
        receipts.close()
        store.close()

    asyncio.run(scenario())


def test_a_log_that_is_down_loses_nothing_and_doubles_nothing(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        down = Receipts(store, Vault(bytes(32)), world.host, f"unix:{tmp_path}/nobody.sock")
        await answer(down, "r-1", b"one")
        for _ in range(2):
            with pytest.raises(NetworkError):
                await down.publish()
        down.close()
        with LogClient(world.log) as log:
            # The log took the batch once, and the answer was lost on its way: the same bytes come again.
            [held] = store.unproven()
            before = log.append([held.entry])[0]
            up = Receipts(store, Vault(bytes(32)), world.host, world.log)
            await up.publish()
            assert isinstance(await up.fetch("r-1", "acme"), bytes)
            entries = log.entries(before.index, log.status()["acknowledged"])
            assert entries.count(held.entry) == 1
            batches = [e for e in map(Envelope.parse, entries) if e.statement().act == "receipt-batch"]
            assert len(batches) == 1
        up.close()
        store.close()

    asyncio.run(scenario())


def test_a_busy_hub_gathers_answers_and_says_everything_else_at_once(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store, now = Store(tmp_path / "hub.db"), [0.0]
        receipts = Receipts(store, Vault(bytes(32)), world.host, world.log, clock=lambda: now[0])
        receipts._pace = TokenBucket(2, EVERY)
        for i in range(2):
            await answer(receipts, f"r-{i}", b"one")
            assert await receipts.publish_due() == 0.0
            assert isinstance(await receipts.fetch(f"r-{i}", "acme"), bytes)
        for i in range(2, 30):
            await answer(receipts, f"r-{i}", b"answer %d" % i)
        about = Subject("m", WEIGHTS)
        await receipts.post([Wiped(WEIGHTS, "over", Instant.now()).statement(about)])
        assert await receipts.publish_due() == EVERY
        assert store.posted() == [], "an act of the hub waits for no window"
        assert await receipts.fetch("r-2", "acme") == Pending(1 + int(EVERY))
        receipts.close()
        # Killed in mid-window: the next hub has lost nothing, and batches at once.
        after = Receipts(store, Vault(bytes(32)), world.host, world.log)
        await after.recover()
        await after.publish_due()
        assert store.next_batch() == 4
        for i in (2, 17, 29):
            file = await after.fetch(f"r-{i}", "acme")
            assert isinstance(file, bytes)
            assert json.loads(file)["path"]["count"] == 28
            assert verify(file, world.policy, now=int(time.time()), answer=b"answer %d" % i).verified
        after.close()
        store.close()

    asyncio.run(scenario())


def test_more_queued_statements_than_one_request_takes_reach_the_log(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        receipts = Receipts(store, Vault(bytes(32)), world.host, world.log)
        wipes = [Wiped(WEIGHTS, f"number {number}", Instant.now()) for number in range(MAX_BATCH + 1)]
        await receipts.post([wiped.statement(Subject("m", WEIGHTS)) for wiped in wipes])

        await receipts.publish_due()
        assert store.posted() == []
        receipts.close()
        store.close()

    asyncio.run(scenario())


def test_weights_do_not_share_a_batch(tmp_path: Path, world: Any) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        receipts = Receipts(store, Vault(bytes(32)), world.host, world.log)
        await answer(receipts, "r-1", b"one")
        other = Commitment("n", Digest.of(b"other"), b"{}", promise().facts)
        await receipts.begin("r-2", "acme", other)
        await receipts.finish("r-2", b"two", {"finish": "stop"}, clocks("ended"))
        assert await receipts.publish()
        assert not await receipts.publish()
        found = [store.receipt(name) for name in ("r-1", "r-2")]
        assert [row.batch for row in found if row is not None] == [1, 2]
        receipts.close()
        store.close()

    asyncio.run(scenario())


def test_a_transcript_opens_only_for_its_own_receipt() -> None:
    vault = Vault(bytes(32))
    locked = vault.lock("r-1", {"request": "secret"})
    assert b"secret" not in locked
    assert vault.unlock("r-1", locked) == {"request": "secret"}
    for name, key, data in (
        ("r-2", bytes(32), locked),
        ("r-1", b"x" * 32, locked),
        ("r-1", bytes(32), locked[:-1]),
    ):
        with pytest.raises(InvalidTag):
            Vault(key).unlock(name, data)


def test_an_answer_that_ends_on_a_full_disk_gets_its_receipt_once_there_is_room(tmp_path, world):
    async def scenario():
        store = Store(tmp_path / "hub.db")
        receipts, text = Receipts(store, Vault(bytes(32)), world.host, world.log), b"long " * 9000
        await receipts.begin("r", "acme", promise())
        store._db.execute("PRAGMA max_page_count=1")  # as many as it has
        for failing in (
            receipts.finish("r", text, {"finish": "stop"}, clocks("ended")),
            receipts.begin("never", "acme", promise(text[:16_000])),
            receipts.publish_due(),
        ):
            with pytest.raises(HubError, match="is full"):
                await failing
        await receipts.finish("never", b"", {"finish": "broken"}, clocks("ended"))
        assert await store.is_full()
        store._db.execute("PRAGMA max_page_count=1000000")
        assert not await store.is_full()
        await receipts.publish_due()
        assert verify(
            await receipts.fetch("r", "acme"), world.policy, now=int(time.time()), answer=text
        ).verified
        assert await receipts.fetch("never", "acme") is None
        receipts.close()
        store.close()

    asyncio.run(scenario())


def test_a_large_request_is_written_once_and_outlives_a_kill_and_a_lost_disk_until_it_is_erased(
    tmp_path, world
):
    text, home, outside = random.Random(1).randbytes(100_000), tmp_path / "home", tmp_path / "outside"
    home.mkdir()

    async def scenario():
        killed = Store(home / "hub.db")
        await Receipts(killed, Vault(bytes(32)), world.host, world.log).begin("r", "acme", promise(text))
        killed.close()
        [file] = (home / "requests").iterdir()
        assert (file.stat().st_size, text[:16] in file.read_bytes()) == (len(text) + 16, False)
        with Replica(home / "hub.db", outside) as replica:
            replica.copy()
            file.unlink()
            store = Store(home / "hub.db")
            receipts = Receipts(store, Vault(bytes(32)), world.host, world.log)
            await receipts.recover()
            await receipts.publish()
            assert await receipts.transcript(1, 0) is None
            replica.restore_missing()
            leaf, _, salts, data = await receipts.transcript(1, 0)
            assert data["request"] == text
            assert commit(salts["request"], "request", text).hex().encode() in leaf
            replica.copy()
            store.erase(later := Instant.now().plus(7200))
            replica.erase(later.micros)
        assert not [*tmp_path.glob("*/requests/*")]
        receipts.close()
        store.close()

    asyncio.run(scenario())
