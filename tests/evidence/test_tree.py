"""A log's tree on disk is the tree in memory, whatever its size and however it grew."""

import random
import sqlite3

import pytest

from mythos.errors import LogCorruptError
from mythos.evidence.log import Log
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.prover import Tree

from . import samples


def entries(start, end):
    return [b"entry %d" % i for i in range(start, end)]


def grow(log, to):
    while log.size < to:
        log.append(entries(log.size, min(to, log.size + 4096)), f"to {to} from {log.size}")


def compare(log, chance, rounds=60):
    tree = Tree(map(leaf_hash, entries(0, log.size)))
    for _ in range(rounds):
        size = chance.randrange(1, log.size + 1)
        index, old = chance.randrange(size), chance.randrange(1, size + 1)
        assert log.tree.root(size) == tree.root(size)
        assert log.inclusion(index, size) == tree.inclusion(index, size)
        assert log.consistency(old, size) == tree.consistency(old, size)
    for level in (0, 8, 16):
        count = log.size >> level
        start = chance.randrange(count // 256 + 1) * 256
        end = min(start + 256, count)
        assert log.tree.subtree(level, start, end) == tree.subtree(level, start, end)


@pytest.mark.parametrize("sizes", [(1, 255, 256, 257, 511, 512, 513), (3000, 3001, 66_000)])
def test_it_proves_as_a_tree_in_memory_does_also_after_a_restart(tmp_path, sizes):
    chance = random.Random(3)
    for size in sizes:
        log = Log.open(tmp_path / "log", samples.LOG, policy=None)
        grow(log, size)
        compare(log, chance)
        log.close()
        log = Log.open(tmp_path / "log", samples.LOG, policy=None)
        compare(log, chance)
        log.close()


def test_a_log_from_before_it_kept_its_tree_makes_it_once(tmp_path):
    log = Log.open(tmp_path, samples.LOG, policy=None)
    grow(log, 70_000)
    log.close()
    with sqlite3.connect(tmp_path / "log.db") as database:
        kept = database.execute("SELECT * FROM tiles ORDER BY level, id").fetchall()
        database.execute("DROP TABLE tiles")
        database.execute("PRAGMA user_version=1")
    database.close()
    log = Log.open(tmp_path, samples.LOG, policy=None)
    compare(log, random.Random(4))
    log.close()
    with sqlite3.connect(tmp_path / "log.db") as database:
        assert database.execute("SELECT * FROM tiles ORDER BY level, id").fetchall() == kept
    database.close()
    assert len(kept) == 70_000 // 256 + 1


@pytest.mark.parametrize(
    ("statement", "why"),
    [
        ("UPDATE tiles SET hashes = zeroblob(8192) WHERE id = 1 AND level = 0", "tile 1 of row 0 is not"),
        ("UPDATE entries SET data = x'00', leaf = zeroblob(32) WHERE id = 300", "entry 300 is not"),
        ("DELETE FROM entries WHERE id = 300", "is not what was committed"),
    ],
)
def test_nothing_is_given_out_of_a_damaged_tree(tmp_path, statement, why):
    log = Log.open(tmp_path, samples.LOG, policy=None)
    grow(log, 1000)
    log.close()
    with sqlite3.connect(tmp_path / "log.db") as database:
        database.execute(statement)
    database.close()
    log = Log.open(tmp_path, samples.LOG, policy=None)
    assert log.entries(600, 800) == entries(600, 800)
    with pytest.raises(LogCorruptError, match=why):
        log.entries(256, 512)
    log.close()


def test_a_lost_tile_is_noticed_at_the_start(tmp_path):
    log = Log.open(tmp_path, samples.LOG, policy=None)
    grow(log, 1000)
    log.close()
    with sqlite3.connect(tmp_path / "log.db") as database:
        database.execute("DELETE FROM tiles WHERE id = 1")
    database.close()
    with pytest.raises(LogCorruptError, match="entries and its head differ"):
        Log.open(tmp_path, samples.LOG, policy=None)
