"""Runs SQLite on the encrypted blocks of a pod's disk, through a virtual file system (VFS) of apsw.

A page of the database is one block. Only SQLite's small cache and the journal of the running transaction are
in memory. The journal need not outlast a crash, because blocks are saved only between transactions.
"""

from __future__ import annotations

import contextlib
import secrets
import sqlite3
import threading
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Any, Final

import apsw

from mythos.custody.pod.blocks import BLOCK, Blocks
from mythos.errors import MythosError

_PRAGMAS: Final = (
    f"page_size={BLOCK}",
    "locking_mode=EXCLUSIVE",
    "journal_mode=MEMORY",
    "temp_store=MEMORY",
    "secure_delete=ON",
)


class Rows:
    """The whole result of a statement, so that reading it does not keep the database locked."""

    def __init__(self, rows: list[Any], rowcount: int) -> None:
        self._rows = iter(rows)
        self.rowcount = rowcount

    def fetchone(self) -> Any:
        """Return the next row, or None."""
        return next(self._rows, None)

    def fetchall(self) -> list[Any]:
        """Return the remaining rows."""
        return list(self._rows)

    def __iter__(self) -> Iterator[Any]:
        return self._rows


class BlockDatabase:
    """One connection that all threads share. A thread has it to itself for a statement or a transaction."""

    def __init__(self, blocks: Blocks) -> None:
        self._disk = blocks.disk
        self._turns = _Turns()
        self._in_transaction = False

        name = f"mythos-{secrets.token_hex(8)}"
        self._file_system = _FileSystem(name, blocks)
        self._connection: Any = apsw.Connection("hub.db", vfs=name)
        for pragma in (*_PRAGMAS, f"max_page_count={blocks.capacity}"):
            self.execute(f"PRAGMA {pragma}")

    def execute(self, sql: str, values: Any = None, /) -> Rows:
        """Run one statement.

        Raises:
            sqlite3.Error: SQLite refuses it.
            CustodyError, HubError: the disk is damaged or has failed.
        """
        return self._run(self._connection.execute, sql, values)

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Rows:
        """Run one statement for each row of values."""
        return self._run(self._connection.executemany, sql, rows)

    @contextlib.contextmanager
    def exclusively(self) -> Generator[None]:
        """Wait until no transaction is open, and keep the other threads out during the block."""
        self._turns.take()
        try:
            yield
        finally:
            self._turns.give_back()

    def close(self) -> None:
        """Do nothing, because others share the connection."""

    def disconnect(self) -> None:
        """Close the connection for everybody."""
        with self.exclusively():
            with contextlib.suppress(MythosError):  # a failed disk cannot roll back, and need not
                self._connection.close()
            self._file_system.unregister()

    def _run(self, execute: Callable[[str, Any], Any], sql: str, values: Any) -> Rows:
        with self.exclusively():
            try:
                if self._disk.failure:
                    raise self._disk.failure
                return Rows(execute(sql, values).fetchall(), self._connection.changes())
            except apsw.Error as error:
                raise self._disk.failure or sqlite3.OperationalError(str(error)) from error
            finally:
                self._keep_turn_during_transaction()

    def _keep_turn_during_transaction(self) -> None:
        """After a failure of the disk no transaction can end, so the others must not wait for that."""
        in_transaction = not self._disk.failure and self._connection.in_transaction
        if in_transaction and not self._in_transaction:
            self._turns.take()
        if self._in_transaction and not in_transaction:
            self._turns.give_back()
        self._in_transaction = in_transaction


class _Turns:
    """A reentrant lock at which a waiting thread comes before the one that has just left.

    With a plain lock, a loop of short transactions could keep the hub's event loop waiting until it ends.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._next = threading.Lock()
        self._holder: int | None = None
        self._depth = 0

    def take(self) -> None:
        if self._holder != threading.get_ident():
            with self._next:
                self._lock.acquire()
            self._holder = threading.get_ident()
        self._depth += 1

    def give_back(self) -> None:
        self._depth -= 1
        if not self._depth:
            self._holder = None
            self._lock.release()


# The names of the methods below are SQLite's.
# ruff: noqa: N802, ARG002


class _FileSystem(apsw.VFS):
    """A file system with one file, the database."""

    def __init__(self, name: str, blocks: Blocks) -> None:
        super().__init__(name, base="")
        self._blocks = blocks

    def xOpen(self, name: str | apsw.URIFilename | None, flags: list[int]) -> Any:
        if not flags[0] & apsw.SQLITE_OPEN_MAIN_DB:
            raise apsw.CantOpenError("a pod's disk holds no journals or temporary files")
        return _File(self._blocks)

    def xAccess(self, pathname: str, flags: int) -> bool:
        return False

    def xDelete(self, filename: str, syncdir: bool) -> None:
        pass

    def xFullPathname(self, name: str) -> str:
        return name


class _File:
    """The blocks as a file. SQLite writes whole pages, and never reads across the end of one."""

    def __init__(self, blocks: Blocks) -> None:
        self._blocks = blocks

    def xRead(self, amount: int, offset: int) -> bytes:
        number, start = divmod(offset, BLOCK)
        return self._blocks.read(number)[start : start + amount]

    def xWrite(self, data: memoryview, offset: int) -> None:
        if len(data) != BLOCK or offset % BLOCK:
            raise apsw.IOError("a page of the database is not one block")
        self._blocks.write(offset // BLOCK, bytes(data))

    def xFileSize(self) -> int:
        return self._blocks.count * BLOCK

    def xTruncate(self, size: int) -> None:
        self._blocks.count = min(self._blocks.count, size // BLOCK)

    def xSectorSize(self) -> int:
        return BLOCK

    def xDeviceCharacteristics(self) -> int:
        return 0

    def xFileControl(self, operation: int, pointer: int) -> bool:
        return False

    def xCheckReservedLock(self) -> bool:
        return False

    def xSync(self, flags: int) -> None:
        pass

    def xLock(self, level: int) -> None:
        pass

    def xUnlock(self, level: int) -> None:
        pass

    def xClose(self) -> None:
        pass
