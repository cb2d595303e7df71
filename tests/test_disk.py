"""Room on a disk, locks, and what is durable and private when a write returns."""

import errno
import fcntl
import os
import shutil
import sqlite3
from contextlib import closing
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mythos._base import databases, files
from mythos._base.disk import require_room, sole_writer
from mythos.errors import FormatError, HomeError, MachineError


def is_locked(path):
    """Whether even a reader would have to wait."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    finally:
        os.close(descriptor)
    return False


@pytest.fixture
def synced(monkeypatch):
    """The inodes that were made durable, in order."""
    inodes = []
    monkeypatch.setattr(files, "os", SimpleNamespace(**vars(os)))
    files.os.fsync = lambda descriptor: inodes.append(os.fstat(descriptor).st_ino)
    return inodes


def test_room_is_asked_of_the_nearest_folder_that_exists(tmp_path, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", {tmp_path: Mock(free=100, total=900)}.get)

    require_room(tmp_path / "a" / "b", 100, "the model")
    with pytest.raises(MachineError, match="the model"):
        require_room(tmp_path / "a" / "b", 101, "the model")


def test_a_sole_writer_locks_the_folder_and_a_file_beside_it_each_time(tmp_path):
    out = tmp_path / "out"
    out.mkdir()

    for _ in range(2):
        with sole_writer(out):
            with sole_writer(out / ".." / "out"):
                assert is_locked(out)
            assert is_locked(tmp_path / ".out.mythos-lock")

        assert not is_locked(out)
        assert list(tmp_path.iterdir()) == [out]


def test_a_file_system_without_locks_is_warned_of_and_another_failure_is_raised(
    tmp_path, monkeypatch, caplog
):
    monkeypatch.setattr(fcntl, "flock", Mock(side_effect=[OSError(errno.ENOLCK, ""), OSError(errno.EIO, "")]))

    with sole_writer(tmp_path / "out"):
        assert "no locks" in caplog.text
    with pytest.raises(OSError, check=lambda error: error.errno == errno.EIO), sole_writer(tmp_path / "out"):
        pass


def test_a_writer_that_waited_locks_a_new_file_since_the_last_one_removed_the_old(tmp_path, monkeypatch):
    lock_file = tmp_path / ".out.mythos-lock"
    flock = fcntl.flock

    def held_by_another(_descriptor, operation):
        if operation & fcntl.LOCK_NB:
            raise BlockingIOError
        lock_file.unlink()
        lock_file.touch()
        monkeypatch.setattr(fcntl, "flock", flock)

    monkeypatch.setattr(fcntl, "flock", held_by_another)
    with sole_writer(tmp_path / "out"):
        assert is_locked(lock_file)


def test_a_folder_and_a_file_of_lines_are_locked_for_the_block_alone(tmp_path, synced):
    with files.locked_folder(tmp_path), files.lines_to_extend(tmp_path / "lines"):
        assert (is_locked(tmp_path), is_locked(tmp_path / "lines")) == (True, True)

    assert (is_locked(tmp_path), is_locked(tmp_path / "lines")) == (False, False)


def test_a_file_is_synced_and_then_its_new_name(tmp_path, synced):
    files.write_atomic(tmp_path / "cache", b"a", durable=False)
    files.write_private(tmp_path / "key", b"a")
    files.append_line(tmp_path / "lines", b"a")
    files.append_line(tmp_path / "lines", b"b")

    key, lines, folder = ((tmp_path / name).stat().st_ino for name in ("key", "lines", "."))
    assert synced == [key, folder, lines, folder, lines]


def test_the_version_of_files_changes_with_any_of_them_and_is_empty_if_one_is_missing(tmp_path):
    paths = tmp_path / "a", tmp_path / "b"
    paths[0].touch()
    assert files.file_versions(*paths) == []

    paths[1].touch()
    before = files.file_versions(*paths)
    paths[1].write_bytes(b"longer")
    assert [old == new for old, new in zip(before, files.file_versions(*paths), strict=True)] == [True, False]


@pytest.mark.parametrize("mode", [0o710, 0o701])
def test_a_folder_that_the_group_or_others_may_only_enter_is_not_private(tmp_path, mode):
    tmp_path.chmod(mode)

    with pytest.raises(HomeError, match=f"0{mode:o}"):
        files.private_folder(tmp_path)


@pytest.mark.parametrize(
    ("message", "free", "is_full"),
    [
        ("database or disk is full", 1 << 30, True), ("Disk quota exceeded", 1 << 30, True),
        ("No space left on device", 1 << 30, True), ("disk I/O error", (1 << 20) - 1, True),
        ("disk I/O error", 1 << 20, False),
    ],
)  # fmt: skip
def test_a_disk_is_full_by_the_error_or_below_a_mebibyte(tmp_path, monkeypatch, message, free, is_full):
    monkeypatch.setattr(shutil, "disk_usage", {tmp_path: Mock(free=free)}.get)

    assert databases.disk_is_full(sqlite3.Error(message), tmp_path / "a.db") is is_full


def test_a_missing_database_is_neither_created_nor_taken_for_a_full_disk(tmp_path):
    with pytest.raises(sqlite3.OperationalError) as refusal:
        databases.connect(tmp_path / "a.db")

    assert not databases.disk_is_full(refusal.value, tmp_path / "none" / "a.db")


@pytest.mark.parametrize(("options", "begin"), [({}, "BEGIN IMMEDIATE"), ({"lock": False}, "BEGIN")])
def test_a_transaction_is_committed_or_rolled_back_even_on_an_interrupt(options, begin):
    statements = []

    with databases.transaction(statements.append, **options):
        pass
    with pytest.raises(KeyboardInterrupt), databases.transaction(statements.append, **options):
        raise KeyboardInterrupt

    assert statements == [begin, "COMMIT", begin, "ROLLBACK"]


def test_the_very_next_format_is_too_new(tmp_path):
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as database:
        database.execute("PRAGMA user_version=2")

        with pytest.raises(FormatError) as refusal:
            databases.migrate(database.execute, tmp_path, ["CREATE TABLE t(a)"])

    assert (refusal.value.code, refusal.value.found) == ("newer_format", "2")
    assert refusal.value.expected.startswith("format 1 ")


@pytest.mark.skipif(sqlite3.sqlite_version_info < (3, 37), reason="database missing: SQLite 3.37")
@pytest.mark.parametrize(("version", "stays_strict"), [((3, 36, 9), False), ((3, 37, 0), True)])
def test_strict_tables_are_loosened_only_for_an_sqlite_that_cannot_read_them(
    tmp_path, monkeypatch, version, stays_strict
):
    with closing(sqlite3.connect(tmp_path / "a.db")) as database:
        database.execute("CREATE TABLE t(a INT PRIMARY KEY) STRICT, WITHOUT ROWID")
    monkeypatch.setattr(sqlite3, "sqlite_version_info", version)

    with closing(databases.connect(tmp_path / "a.db")) as database:
        [(definition,)] = database.execute("SELECT sql FROM sqlite_master")

    assert ("STRICT" in definition) is stays_strict
    assert definition.endswith("WITHOUT ROWID")
