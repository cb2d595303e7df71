"""Formats of databases: older ones are brought up, newer ones refused; copies of one in use are whole."""

import sqlite3
import tarfile
from contextlib import closing
from pathlib import Path

import pytest

from mythos._base.databases import copy_database, is_database, migrate
from mythos.errors import FormatError
from mythos.evidence.note import SigningKey
from mythos.evidence.store import Store
from mythos.evidence.witness import Witness

STEPS = ("CREATE TABLE IF NOT EXISTS t(a)", "ALTER TABLE t ADD b DEFAULT 7; CREATE TABLE u(c)")


def version(path: Path) -> int:
    with closing(sqlite3.connect(path)) as database:
        return database.execute("PRAGMA user_version").fetchone()[0]


def test_every_older_format_is_brought_to_the_newest(tmp_path: Path) -> None:
    path = tmp_path / "a.db"
    with closing(sqlite3.connect(path, isolation_level=None)) as database:
        migrate(database.execute, path, STEPS[:1])
        database.execute("INSERT INTO t VALUES (1)")
        migrate(database.execute, path, STEPS)
        migrate(database.execute, path, STEPS)
        assert database.execute("SELECT * FROM t").fetchall() == [(1, 7)]
    assert version(path) == 2


def test_a_step_that_fails_leaves_the_format_before(tmp_path: Path) -> None:
    path = tmp_path / "a.db"
    with closing(sqlite3.connect(path, isolation_level=None)) as database:
        migrate(database.execute, path, STEPS[:1])
        with pytest.raises(sqlite3.OperationalError):
            migrate(database.execute, path, (STEPS[0], "CREATE TABLE u(c); CREATE TABLE t(a)"))
        assert database.execute("SELECT name FROM sqlite_master").fetchall() == [("t",)]
    assert version(path) == 1


def test_a_newer_format_is_refused_and_left_alone(tmp_path: Path) -> None:
    path = tmp_path / "witness.db"
    with closing(sqlite3.connect(path)) as database:
        database.execute("PRAGMA user_version=99")
    for opened in (lambda: Witness(path, SigningKey.generate("w", cosigner=True), {}), lambda: Store(path)):
        with pytest.raises(
            FormatError, match=r"a newer mythos made .*witness\.db.*Install the newer release"
        ):
            opened()
    assert version(path) == 99


def test_the_databases_of_the_first_main_get_their_number_and_keep_their_rows(
    tmp_path: Path, shared: Path
) -> None:
    with tarfile.open(shared / "released" / "home-2adec9f.tgz") as archive:
        archive.extractall(tmp_path, filter="data")
    log, witness = tmp_path / "home/log/log.db", tmp_path / "home/witness/witness.db"
    assert (version(log), version(witness)) == (0, 0)
    with closing(Store(log)) as store:
        head = store.head()
        assert head is not None
        assert head.size == len(store.entries(0, head.size)) == len(store.leaves(0, head.size)) > 0
    key = SigningKey.parse((tmp_path / "home/witness/keys/witness.key").read_text())
    with closing(Witness(witness, key, {})) as opened:
        assert opened.seen("log") is not None
    assert version(log) > 0 < version(witness)


def test_a_copy_is_one_state_while_somebody_writes(tmp_path: Path) -> None:
    path, copy = tmp_path / "a.db", tmp_path / "b.db"
    with closing(sqlite3.connect(path, isolation_level=None)) as database:
        database.execute("PRAGMA journal_mode=WAL")
        database.execute("CREATE TABLE t(a)")
        database.execute("INSERT INTO t VALUES (1)")
        database.execute("BEGIN IMMEDIATE")
        database.execute("INSERT INTO t VALUES (2)")
        copy_database(path, copy)
        database.execute("COMMIT")
    assert is_database(copy)
    assert copy.stat().st_mode & 0o777 == 0o600
    with closing(sqlite3.connect(copy)) as database:
        assert database.execute("SELECT * FROM t").fetchall() == [(1,)]
