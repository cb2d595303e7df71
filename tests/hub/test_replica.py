"""The copy of hub.db outside its home: what a restored hub gets back from it."""

from pathlib import Path

import pytest

from mythos.hub.storage.replica import _OUT, Replica
from mythos.hub.storage.store import Store
from mythos.units import Instant

NOW = Instant(1_000_000)


def answered(store: Store, number: int, name: str) -> None:
    store.begin(name, "acme", "m", "sha256:00", b"locked", NOW)
    store.finish(name, b"locked", b"leaf")
    store.add_batch(number, b"entry %d" % number, [name])


@pytest.fixture
def outside(tmp_path: Path) -> Path:
    return tmp_path / "outside"


def test_a_restored_hub_gets_its_later_keys_and_answers_and_serves_no_revoked_one(
    tmp_path: Path, outside: Path
) -> None:
    now, old = tmp_path / "now.db", tmp_path / "old.db"
    store = Store(now)
    kept, ended = store.add_key("kept", "use", NOW), store.add_key("ended", "use", NOW)
    answered(store, 1, "r-1")
    store._db.execute("VACUUM INTO ?", (str(old),))  # the backup

    later = store.add_key("later", "use", NOW)
    store.revoke_key(ended.split("-")[1], NOW)
    answered(store, 2, "r-2")
    with Replica(now, outside) as replica:
        replica.copy()
        answered(store, 3, "r-3")
        replica.copy()
        assert replica.restore_missing() == {}
    store.close()

    with Replica(old, outside) as replica:
        replica.copy()  # an older hub takes nothing back from its copy
        assert replica.restore_missing() == {
            "keys made later": 1, "keys revoked later": 1, "answers given later": 2, "batches of answers": 2,
        }  # fmt: skip
    restored = Store(old)
    assert [restored.caller(key) is not None for key in (kept, ended, later)] == [True, False, True]
    assert [row.number for row in restored.unproven()] == [1, 2, 3]
    assert restored.leaves(3) == [b"leaf"]
    assert restored.next_batch() == 4
    restored.close()


def test_an_answer_that_was_open_in_the_backup_comes_back_finished(tmp_path: Path, outside: Path) -> None:
    now, old = tmp_path / "now.db", tmp_path / "old.db"
    store = Store(now)
    store.begin("r-1", "acme", "m", "sha256:00", b"locked", NOW)
    store._db.execute("VACUUM INTO ?", (str(old),))
    store.finish("r-1", b"locked 2", b"leaf")
    store.add_batch(1, b"entry", ["r-1"])
    with Replica(now, outside) as replica:
        replica.copy()
    store.close()
    with Replica(old, outside) as replica:
        replica.restore_missing()
    restored = Store(old)
    assert restored.unfinished() == []
    restored.close()


def test_answers_that_no_batch_holds_yet_come_back_too(tmp_path: Path, outside: Path) -> None:
    now, old = tmp_path / "now.db", tmp_path / "old.db"
    store = Store(now)
    store._db.execute("VACUUM INTO ?", (str(old),))
    for name in ("done", "open"):
        store.begin(name, "acme", "m", "sha256:00", b"locked", NOW)
    with Replica(now, outside) as replica:
        replica.copy()
        store.finish("done", b"locked", b"leaf")
        replica.copy()
        written = (outside / "hub.db-wal").stat().st_size
        replica.copy()
        assert (outside / "hub.db-wal").stat().st_size == written, "nothing new, nothing written"
    store.close()
    with Replica(old, outside) as replica:
        assert replica.restore_missing() == {"answers of the last seconds": 2}
        assert replica.restore_missing() == {}
    restored = Store(old)
    assert [row.id for row in restored.finished(9)] == ["done"]
    assert [row.id for row in restored.unfinished()] == ["open"]
    restored.close()


def test_what_left_the_hub_is_counted_on_after_a_restore(tmp_path: Path, outside: Path) -> None:
    now, old = tmp_path / "now.db", tmp_path / "old.db"

    def used(store: Store, hour: int, count: int) -> None:
        store.use([(hour, "m", "sha256:00", "acme", count, 1, 1, 0.5)])

    store = Store(now)
    used(store, 7, 100)
    store._db.execute("VACUUM INTO ?", (str(old),))
    used(store, 7, 20)
    used(store, 8, 3)
    with Replica(now, outside) as replica:
        replica.copy()
        replica.copy()
    store.close()
    with Replica(old, outside) as replica:
        assert replica.restore_missing() == {"hours of use": 2}
        assert replica.restore_missing() == {}
    restored = Store(old)
    assert [(row[0], row[4]) for row in restored.usage(0)] == [(7, 120), (8, 3)]
    restored.close()


def test_a_second_with_nothing_new_costs_the_same_after_years(tmp_path: Path, outside: Path) -> None:
    Store(tmp_path / "hub.db").close()
    with Replica(tmp_path / "hub.db", outside) as replica:
        plans = {
            name: replica._db.execute(f"EXPLAIN QUERY PLAN {sql}").fetchall() for name, sql in _OUT.items()
        }
    steps = [step for plan in plans.values() for *_, step in plan if step.startswith("SCAN")]
    assert steps == ["SCAN main.keys", "SCAN own USING INDEX unbatched"], (
        "no table that grows is read through"
    )


def test_what_is_erased_here_is_erased_there(tmp_path: Path, outside: Path) -> None:
    store = Store(tmp_path / "hub.db")
    answered(store, 1, "r-1")
    with Replica(tmp_path / "hub.db", outside) as replica:
        replica.copy()
        replica.erase(NOW.micros + 1)
    store.close()
    copied = Store(outside / "hub.db")
    row = copied.receipt("r-1")
    assert row is not None
    assert (row.transcript, row.leaf) == (None, b"leaf")
    copied.close()
