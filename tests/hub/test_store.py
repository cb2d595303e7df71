import asyncio
import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from mythos.errors import FormatError, HubError
from mythos.evidence.note import Checkpoint, SigningKey, cosign
from mythos.hub.storage.store import Store, open_store
from mythos.units import Instant

NOW = Instant(1_000_000)


def test_a_key_is_known_by_its_hash_alone(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")
    assert not store.has_keys()
    key = store.add_key("acme", "use", NOW)
    caller = store.caller(key)
    assert caller is not None
    assert (caller.tenant, caller.scope) == ("acme", "use")
    for wrong in (
        "",
        "mk-",
        key[:-1],
        key + "x",
        key.replace("mk-", ""),
        "mk-000000000000-secret",
        "é" + key,
    ):
        assert store.caller(wrong) is None
    assert store.revoke_key(caller.key, NOW)
    assert not store.revoke_key(caller.key, NOW)
    assert store.caller(key) is None
    store.close()
    secret = key.split("-", 2)[2].encode()
    assert all(secret not in path.read_bytes() for path in tmp_path.iterdir())


def test_a_line_outlives_a_kill_and_is_finished_once(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")
    store.begin("r-1", "acme", "m", "sha256:00", b"locked", NOW)
    again = Store(tmp_path / "hub.db")  # as after a kill: the first was never closed
    [line] = again.unfinished()
    assert (line.id, line.tenant, line.transcript) == ("r-1", "acme", b"locked")
    again.finish("r-1", b"locked 2", b"leaf")
    again.finish("r-1", b"other", b"another leaf")
    [done] = again.finished(10)
    kept = again.receipt("r-1")
    assert kept is not None
    assert (done.leaf, kept.transcript) == (b"leaf", b"locked 2")
    assert again.unfinished() == []
    again.add_batch(again.next_batch(), b"entry", ["r-1"])
    assert again.finished(10) == []
    assert again.leaves(1) == [b"leaf"]
    assert [row.number for row in again.unproven()] == [1]
    again.prove(1, b"proof")
    assert again.unproven() == []
    assert again.next_batch() == 2
    store.close()
    again.close()


def test_a_batch_is_added_whole_or_not_at_all(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")
    store.begin("r-1", "acme", "m", "sha256:00", b"locked", NOW)
    store.finish("r-1", b"locked", b"leaf")
    store.add_batch(1, b"entry", [])
    with pytest.raises(sqlite3.IntegrityError):
        store.add_batch(1, b"entry", ["r-1"])
    assert len(store.finished(10)) == 1
    store.close()


def test_batches_that_were_proven_ahead_of_time_are_proven_again(tmp_path: Path) -> None:
    log, witness = SigningKey.generate("log"), SigningKey.generate("witness", cosigner=True)
    punctual = SigningKey.generate("punctual", cosigner=True)
    note = Checkpoint("log", 3, bytes(32)).sign(log)
    store = Store(tmp_path / "hub.db")
    for number, seconds in ((1, 1_700_000_000), (2, 1_800_000_000)):
        store.add_batch(number, b"entry", [])
        signatures = [cosign(witness, note.text, seconds), cosign(punctual, note.text, 1_750_000_000)]
        proof = {"checkpoint": str(note.with_signatures(signatures))}
        store.prove(number, json.dumps(proof).encode())
    assert store.forget_proofs(1_750_000_000) == 1
    assert [row.number for row in store.unproven()] == [2]
    store.close()


def test_erasing_takes_openings_and_leaves_the_leaf(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")
    for name, moment in (("old", 1), ("young", 9), ("open", 1)):
        store.begin(name, "acme", "m", "sha256:00", b"canary-" + name.encode(), Instant(moment))
        if name != "open":
            store.finish(name, b"canary-" + name.encode(), b"leaf")
    assert store.erase(Instant(5)) == 1
    found = {name: store.receipt(name) for name in ("old", "young", "open")}
    assert [row is not None and row.transcript is None for row in found.values()] == [True, False, False]
    assert found["old"] is not None
    assert found["old"].leaf == b"leaf"
    store.close()
    assert b"canary-old" not in (tmp_path / "hub.db").read_bytes()


def test_statements_wait_with_their_facts_until_the_log_has_them(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")
    store.post([b"a", b"b"], {"lease": b"1"})
    store.post([b"c"], {"lease": b"2"})
    posted = store.posted()
    assert [entry for _, entry in posted] == [b"a", b"b", b"c"]
    assert store.fact("lease") == b"2"
    store.unpost(posted[1][0])
    assert [entry for _, entry in store.posted()] == [b"c"]
    store.close()


def test_calls_keep_their_order_even_when_the_caller_is_cut(tmp_path: Path) -> None:
    async def scenario() -> None:
        store = Store(tmp_path / "hub.db")
        begun = asyncio.create_task(store.run(store.begin, "r-1", "acme", "m", "sha256:00", b"locked", NOW))
        await asyncio.sleep(0)
        begun.cancel()
        await store.run(store.finish, "r-1", b"locked", b"leaf")
        assert len(store.finished(10)) == 1
        store.close()

    asyncio.run(scenario())


def test_lines_that_wait_share_a_transaction_and_no_fault(tmp_path: Path) -> None:
    store, seen = Store(tmp_path / "hub.db"), list[str]()
    store._db.set_trace_callback(seen.append)

    async def scenario() -> list[BaseException | None]:
        names = ["a", "b", "c", "a", "d"]  # a name that stands twice is refused
        lines = (store.write(store.begin, name, "acme", "m", "sha256:00", b"", NOW) for name in names)
        return await asyncio.gather(*lines, return_exceptions=True)

    told = asyncio.run(scenario())
    assert [isinstance(one, HubError) for one in told] == [False, False, False, True, False]
    assert [row.id for row in store.unfinished()] == ["a", "b", "c", "d"]
    seen.clear()
    asyncio.run(_finish(store, "abcd"))
    assert seen.count("COMMIT") == 1
    store.close()


async def _finish(store: Store, names: str) -> None:
    await asyncio.gather(*(store.write(store.finish, name, b"", b"leaf") for name in names))


def test_a_line_that_nobody_waits_for_is_written_before_the_end(tmp_path: Path) -> None:
    store = Store(tmp_path / "hub.db")

    async def scenario() -> None:
        lines = [
            asyncio.create_task(store.write(store.begin, name, "acme", "m", "sha256:00", b"", NOW))
            for name in ("first", "second")
        ]
        await asyncio.sleep(0)
        for line in lines:
            line.cancel()

    asyncio.run(scenario())
    store.close()
    again = Store(tmp_path / "hub.db")
    assert [row.id for row in again.unfinished()] == ["first", "second"]
    again.close()


def test_a_file_that_is_no_hub_of_this_release_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "hub.db"
    path.write_bytes(b"not a database at all, but long enough to be looked at" * 30)
    with pytest.raises(HubError, match="cannot use"):
        Store(path)
    other = tmp_path / "other.db"
    with sqlite3.connect(other) as db:
        db.execute("PRAGMA user_version=99")
    db.close()
    with pytest.raises(FormatError, match=r"a newer mythos made .*found 99"):
        Store(other)


def test_a_full_disk_is_named_with_its_folder(tmp_path: Path) -> None:
    async def scenario() -> None:
        with open_store(tmp_path, exclusive=False) as store:
            store._db.execute(f"PRAGMA max_page_count={store._db.execute('PRAGMA page_count').fetchone()[0]}")
            await store.run(store.begin, "r-1", "acme", "m", "sha256:00", b"x" * 99_999, NOW)

    with pytest.raises(HubError, match=f"the disk of {tmp_path} is full") as caught:
        asyncio.run(scenario())
    assert caught.value.code == "disk_full"


def test_a_merge_of_keys_brings_a_revocation_and_never_undoes_one(tmp_path: Path) -> None:
    with closing(Store(tmp_path / "a.db")) as first, closing(Store(tmp_path / "b.db")) as second:
        key = first.add_key("acme", "use", NOW)
        stale_table = first.key_table()
        first.revoke_key(key.split("-")[1], NOW)

        for table, is_valid in ((stale_table, True), (first.key_table(), False), (stale_table, False)):
            second.merge_keys(table)
            assert (second.caller(key) is not None) == is_valid


def test_only_tenants_with_a_valid_key_for_the_api_get_a_share_of_the_slots(tmp_path: Path) -> None:
    with closing(Store(tmp_path / "hub.db")) as store:
        store.add_key("acme", "use", NOW)
        store.add_key("monitor", "metrics", NOW)
        store.add_key("expired", "use", NOW, ends=NOW.plus(1))
        store.revoke_key(store.add_key("revoked", "use", NOW).split("-")[1], NOW)

        assert store.tenants() == ["acme"]


def test_replicas_agree_on_the_earlier_of_two_revocations(tmp_path: Path) -> None:
    with closing(Store(tmp_path / "a.db")) as first, closing(Store(tmp_path / "b.db")) as second:
        name = first.add_key("acme", "use", NOW).split("-")[1]
        second.merge_keys(first.key_table())
        first.revoke_key(name, NOW.plus(1))
        second.revoke_key(name, NOW.plus(2))

        first.merge_keys(second.key_table())
        second.merge_keys(first.key_table())

        assert [key.revoked for store in (first, second) for key in store.issued_keys()] == [NOW.plus(1)] * 2
