"""A log's second copy: a restored log is the same log again, and two histories under one key are refused."""

import shutil
from contextlib import closing

import pytest

from mythos.errors import LogCorruptError, LogLockedError
from mythos.evidence.log import Log
from mythos.evidence.note import SigningKey
from mythos.evidence.replica import Replica, acts_of

from . import samples

KEY = SigningKey.generate("log")


def entries(start, end):
    return [f"entry {i}".encode() for i in range(start, end)]


def opened(folder):
    return closing(Log.open(folder, KEY, policy=None))


@pytest.fixture
def places(tmp_path):
    """A log of 700 entries with a copy outside, and a backup of it at 300."""
    live, old, outside = tmp_path / "live", tmp_path / "old", tmp_path / "outside"
    with opened(live) as log:
        log.append(entries(0, 300))
    shutil.copytree(live, old)
    old.chmod(0o700)
    with opened(live) as log, closing(Replica(outside, log)) as replica:
        replica.copy()
        log.append([b"entry 7"], key="once more")  # bytes that stood there before
        log.append(entries(301, 699))
        log.append([b"last"])
        replica.copy()
        assert replica.size == log.size == 700
        root = log.tree.root()
    return live, old, outside, root


def test_a_restored_log_gets_back_exactly_what_it_lacks(places):
    _, old, outside, root = places
    with opened(old) as log, closing(Replica(outside, log)) as replica:
        missing = replica.restore_missing()
        assert missing[0] == b"entry 7"
        assert len(missing) == 400
        assert (log.size, log.tree.root()) == (700, root)
        assert log.append([b"last"])[0].index == 699, "its idempotency key is back too"
        assert replica.restore_missing() == []
        log.append([b"new"])
        replica.copy()
        assert replica.size == 701


def test_a_log_that_went_another_way_is_refused(places):
    _, old, outside, _ = places
    with opened(old) as log:
        log.append([b"another history"])
        with pytest.raises(LogCorruptError, match="has diverged"):
            Replica(outside, log)
        assert log.size == 301
        log.append(entries(1000, 1500))
        with pytest.raises(LogCorruptError, match="has diverged"):
            Replica(outside, log)


def test_two_homes_under_one_key_do_not_run_side_by_side(places, tmp_path):
    live, old, outside, _ = places
    with opened(live) as log, closing(Replica(outside, log)) as replica:
        replica.own(tmp_path / "first home")
        with opened(old) as copy, pytest.raises(LogLockedError, match="first home"):
            Replica(outside, copy)
    with opened(old) as copy:
        Replica(outside, copy).close()


def test_a_copy_with_a_gap_is_no_reason_to_forget_what_was_revoked(places):
    live, old, outside, _ = places
    shutil.rmtree(outside / "tile" / "entries")
    with opened(old) as log, pytest.raises(LogCorruptError, match="later revocations cannot be recovered"):
        Replica(outside, log)
    with opened(live) as log:
        Replica(outside, log).close()


def test_a_copy_that_cannot_be_written_is_said_and_made_up_for(places, monkeypatch):
    live, _, outside, _ = places
    with opened(live) as log, closing(Replica(outside, log)) as replica:
        log.append([b"more"])
        with monkeypatch.context() as broken:
            broken.setattr(
                replica._projection, "publish", lambda *_: (_ for _ in ()).throw(OSError(28, "No space left"))
            )
            assert [replica.copy(), replica.copy()] == [True, False], "a problem is news once"
        assert "No space left" in replica.problem
        assert replica.copy()
        assert (replica.size, replica.problem) == (701, "")


def test_acts_are_counted_by_name():
    assert acts_of(samples.whole_life())["grant"] == 1


@pytest.mark.parametrize(("held", "size"), [([], 0), ([b"another"], 0), (entries(0, 1), 2)])
def test_a_copy_under_another_key_counts_only_if_it_continues_the_logs_entries(tmp_path, held, size):
    with opened(tmp_path / "first") as log, closing(Replica(tmp_path / "copy", log)) as replica:
        log.append(entries(0, 2))
        assert [replica.copy(), replica.copy()] == [False, False]
        with pytest.raises(LogLockedError):
            Replica(tmp_path / "copy", log)

    with closing(Log.open(tmp_path / "second", SigningKey("log", bytes(32)), policy=None)) as log:
        log.take_back(held)
        with closing(Replica(tmp_path / "copy", log)) as replica:
            assert replica.size == size
