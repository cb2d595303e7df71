"""The log's source of truth: one SQLite database in WAL mode with `synchronous=FULL`.

Entries, tree edge, signed checkpoint and idempotency keys change in one transaction, which is durable when
`commit` returns. Cosignatures arrive later and can be requested again, so they are written separately.
"""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Protocol

from mythos._base.databases import migrate, transaction
from mythos.errors import FormatError, LogCorruptError, LogError, LogFullError
from mythos.evidence.merkle import SIZE, TILE
from mythos.evidence.note import Signature

_FORMATS: Final = (
    """
CREATE TABLE IF NOT EXISTS entries (id INTEGER PRIMARY KEY, data BLOB NOT NULL, leaf BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS keys (key TEXT PRIMARY KEY, digest BLOB NOT NULL, first INTEGER NOT NULL,
    count INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS roots (id INTEGER PRIMARY KEY);
CREATE TABLE IF NOT EXISTS head (one INTEGER PRIMARY KEY CHECK (one = 1), format INTEGER NOT NULL,
    size INTEGER NOT NULL, edge BLOB NOT NULL, checkpoint TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS cosigned (size INTEGER NOT NULL, witness TEXT NOT NULL, line TEXT NOT NULL,
    text TEXT NOT NULL, PRIMARY KEY (size, witness)) WITHOUT ROWID;
""",
    """
CREATE TABLE IF NOT EXISTS tiles (level INTEGER NOT NULL, id INTEGER NOT NULL, hashes BLOB NOT NULL,
    root BLOB NOT NULL, PRIMARY KEY (level, id));
""",
)
"""Schema migrations, in order. The first also accepts a database without a version number."""

FORMAT: Final = 1
"""The version of the `head` row's encoding of the tree frontier."""

_SYNC: Final = "FULL"


class Rows(Protocol):
    """A database cursor."""

    def fetchone(self) -> Any:
        """The next row, or `None`."""
        ...

    def fetchall(self) -> list[Any]:
        """The rows that are left."""
        ...


class Connection(Protocol):
    """What the store needs of a database connection: `sqlite3` in autocommit mode, or `apsw`."""

    def execute(self, sql: str, parameters: Sequence[Any] = ..., /) -> Rows:
        """Run one statement."""
        ...

    def executemany(self, sql: str, parameters: Any, /) -> Any:
        """Run one statement for every row of parameters."""
        ...

    def close(self) -> None:
        """Close the connection."""
        ...


def connect(path: Path) -> Connection:
    """Open the database with the standard library, usable from any thread."""
    return sqlite3.connect(path, isolation_level=None, check_same_thread=False, timeout=10)


@dataclass(frozen=True, slots=True)
class Head:
    """The committed state: how many entries, the tree's right edge, the checkpoint the log signed over it."""

    size: int
    edge: bytes
    checkpoint: str


@dataclass(frozen=True, slots=True)
class Tile:
    """256 hashes of the tree and the root over them; level 0 holds leaf hashes, level 1 roots of level 0."""

    level: int
    index: int
    hashes: bytes
    root: bytes


@dataclass(frozen=True, slots=True)
class IdempotentBatch:
    """The batch stored under an idempotency key: the digest of its leaf hashes, and its index range."""

    key: str
    digest: bytes
    first: int
    count: int


class Store:
    """Reads and writes `log.db`. One writer; readers may come from any thread."""

    def __init__(self, path: Path, open_database: Callable[[Path], Connection] = connect) -> None:
        try:
            self._writer = open_database(path)
            self._writer.execute("PRAGMA journal_mode=WAL").fetchall()
            self._writer.execute(f"PRAGMA synchronous={_SYNC}")
            migrate(self._writer.execute, path, _FORMATS)
            self._reader = open_database(path)
            self._reader.execute("PRAGMA synchronous=NORMAL")
        except FormatError:
            raise
        except Exception as error:
            raise _to_log_error(error, "cannot open the log's database") from error
        self._reading = threading.Lock()

    def head(self) -> Head | None:
        """The committed head; `None` before the first commit."""
        row = self._one("SELECT format, size, edge, checkpoint FROM head")
        if row is not None and row[0] != FORMAT:
            raise LogCorruptError("the log's database has another format", expected="1", found=str(row[0]))
        return None if row is None else Head(*row[1:])

    def commit(
        self,
        first: int,
        entries: Sequence[tuple[bytes, bytes]],
        keys: Sequence[IdempotentBatch],
        roots: Sequence[int],
        head: Head,
        tiles: Sequence[Tile] = (),
    ) -> None:
        """Write (data, leaf hash) from `first` on, their keys, tiles and the new head; durable on return.

        Raises:
            LogFullError: the disk is full; nothing was written.
            LogError: the database failed in another way.
        """
        writer = self._writer
        try:
            with transaction(writer.execute):
                rows = ((first + i, data, leaf) for i, (data, leaf) in enumerate(entries))
                writer.executemany("INSERT INTO entries VALUES (?, ?, ?)", rows)
                writer.executemany(
                    "INSERT INTO keys VALUES (?, ?, ?, ?)",
                    [(k.key, k.digest, k.first, k.count) for k in keys],
                )
                self._put_tiles(tiles)
                for index in roots:
                    writer.execute("INSERT INTO roots VALUES (?)", (index,))
                writer.execute(
                    "INSERT OR REPLACE INTO head VALUES (1, ?, ?, ?, ?)",
                    (FORMAT, head.size, head.edge, head.checkpoint),
                )
        except Exception as error:
            raise _to_log_error(error, "the log could not commit") from error

    def add_marks(self, marks: Sequence[IdempotentBatch]) -> None:
        """Store marks (`evidence.allowance`) that an earlier release did not store. The first one counts."""
        rows = [(mark.key, mark.digest, mark.first, mark.count) for mark in marks]
        try:
            with transaction(self._writer.execute):
                self._writer.executemany("INSERT OR IGNORE INTO keys VALUES (?, ?, ?, ?)", rows)
        except Exception as error:
            raise _to_log_error(error, "the log could not note its signatures") from error

    def add_tiles(self, tiles: Sequence[Tile]) -> None:
        """Store full tiles that an earlier release did not store."""
        try:
            self._put_tiles(tiles)
        except Exception as error:
            raise _to_log_error(error, "the log could not store its tiles") from error

    def _put_tiles(self, tiles: Sequence[Tile]) -> None:
        if tiles:
            rows = [(t.level, t.index, t.hashes, t.root) for t in tiles]
            self._writer.executemany("INSERT OR REPLACE INTO tiles VALUES (?, ?, ?, ?)", rows)

    def count_tiles(self) -> int:
        """How many full tiles of leaf hashes are kept."""
        return self._one("SELECT coalesce(max(id) + 1, 0) FROM tiles WHERE level = 0")[0]

    def tile(self, level: int, index: int) -> bytes:
        """The 256 hashes of a full tile.

        Raises:
            LogCorruptError: it is missing or cut short.
        """
        row = self._one("SELECT hashes FROM tiles WHERE level = ? AND id = ?", (level, index))
        if row is None or len(row[0]) != TILE * SIZE:
            raise LogCorruptError("the log's tree has a gap", expected=f"tile {index} of level {level}")
        return row[0]

    def tile_roots(self, level: int, start: int, end: int) -> list[bytes]:
        """The roots of the full tiles `start` to `end` (exclusive) of a level."""
        sql = "SELECT root FROM tiles WHERE level = ? AND id >= ? AND id < ? ORDER BY id"
        return [row[0] for row in self._all(sql, (level, start, end))]

    def keyed(self, key: str) -> IdempotentBatch | None:
        """What was committed under an idempotency key."""
        row = self._one("SELECT key, digest, first, count FROM keys WHERE key = ?", (key,))
        return None if row is None else IdempotentBatch(*row)

    def entries(self, start: int, end: int) -> list[bytes]:
        """Return the stored bytes of entries `start` to `end` (exclusive), unverified."""
        rows = self._all("SELECT data FROM entries WHERE id >= ? AND id < ? ORDER BY id", (start, end))
        return [row[0] for row in rows]

    def leaves(self, start: int, end: int) -> list[bytes]:
        """The leaf hashes `start` to `end` (exclusive) in order.

        Raises:
            LogCorruptError: an entry is missing.
        """
        sql = "SELECT id, leaf FROM entries WHERE id >= ? AND id < ? ORDER BY id"
        rows = self._all(sql, (start, end))
        if rows and rows[-1][0] != start + len(rows) - 1:
            raise LogCorruptError("the log has a gap", expected=f"{len(rows)} entries from {start}")
        return [row[1] for row in rows]

    def roots(self) -> list[int]:
        """Return the indices of the trust root entries."""
        return [row[0] for row in self._all("SELECT id FROM roots ORDER BY id")]

    def add_cosignatures(self, size: int, text: str, lines: dict[str, str], *, keep: int) -> None:
        """Store a checkpoint's cosignatures (witness ID: line) and delete those for sizes below `keep`."""
        for witness, line in lines.items():
            self._all("INSERT OR REPLACE INTO cosigned VALUES (?, ?, ?, ?)", (size, witness, line, text))
        self._all("DELETE FROM cosigned WHERE size < ?", (keep,))

    def cosigned(self) -> list[tuple[int, str, str, str]]:
        """Return the stored (size, witness ID, line, checkpoint text) rows, smallest size first."""
        return [
            (row[0], row[1], row[2], row[3])
            for row in self._all("SELECT size, witness, line, text FROM cosigned ORDER BY size")
        ]

    def forget_cosignatures(self, after: int) -> int:
        """Delete cosignatures dated after this POSIX time, as left by a fast clock. Return their count."""
        ahead = [
            (size, witness)
            for size, witness, line, _ in self.cosigned()
            if Signature.parse(line).time > after
        ]
        for row in ahead:
            self._all("DELETE FROM cosigned WHERE size = ? AND witness = ?", row)
        return len(ahead)

    def _one(self, sql: str, parameters: Sequence[Any] = ()) -> Any:
        with self._reading:
            try:
                return self._reader.execute(sql, parameters).fetchone()
            except Exception as error:
                raise _to_log_error(error, "the log's database failed") from error

    def _all(self, sql: str, parameters: Sequence[Any] = ()) -> list[Any]:
        with self._reading:
            try:
                return self._reader.execute(sql, parameters).fetchall()
            except Exception as error:
                raise _to_log_error(error, "the log's database failed") from error

    def close(self) -> None:
        """Close both connections."""
        with self._reading:
            self._reader.close()
        self._writer.close()


def _to_log_error(error: Exception, message: str) -> LogError:
    detail = str(error)
    if "full" in detail or "disk quota" in detail.lower():
        return LogFullError(
            "the log's disk is full",
            found=detail,
            advice="Free some space; nothing was lost.",
        )
    if "malformed" in detail or "not a database" in detail or "corrupt" in detail:
        return LogCorruptError(
            message, found=detail, advice="Restore the log, then compare with a witness's head."
        )
    return LogError(message, found=f"{type(error).__name__}: {detail}")
