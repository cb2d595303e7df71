"""Where a hub's database and its large requests lie: in files, unless something else is mounted for the path.

A confidential pod has no file system that outlasts it, and mounts its encrypted disk here.
"""

from __future__ import annotations

import contextlib
from collections.abc import Generator, Iterable, Iterator
from pathlib import Path
from typing import Any, Final, Protocol

from mythos._base.databases import connect, disk_is_full
from mythos.hub.storage import segments
from mythos.hub.storage.segments import SegmentLocation

_PRAGMAS: Final = ("journal_mode=WAL", "synchronous=FULL", "secure_delete=ON", "busy_timeout=5000")


class Rows(Protocol):
    """The result of a statement, with the names that `sqlite3.Cursor` uses."""

    @property
    def rowcount(self) -> int:
        """The number of rows that the statement changed."""
        ...

    def fetchone(self) -> Any:
        """Return the next row, or None."""
        ...

    def fetchall(self) -> list[Any]:
        """Return the remaining rows."""
        ...

    def __iter__(self) -> Iterator[Any]: ...


class Database(Protocol):
    """What the hub needs of a connection in autocommit mode. It raises the errors of `sqlite3`."""

    def execute(self, sql: str, values: Any = ..., /) -> Rows:
        """Run one statement."""
        ...

    def executemany(self, sql: str, rows: Iterable[Any], /) -> Rows:
        """Run one statement for each row of values."""
        ...

    def close(self) -> None:
        """End this use of the database."""
        ...


class Medium(Protocol):
    """Holds a hub's database, and its large requests."""

    def connect(self) -> Database:
        """Open the database."""
        ...

    def prepare(self, database: Database) -> None:
        """Set up a connection for writing."""
        ...

    def is_full(self) -> bool:
        """Whether there is too little room for another answer."""
        ...

    async def keep(self, receipt: str, request: bytes) -> SegmentLocation:
        """Store the large request of a receipt. Raises `OSError` or `sqlite3.Error`."""
        ...

    def read(self, receipt: str, location: SegmentLocation) -> bytes | None:
        """Return what `keep` has stored; None if it is gone."""
        ...

    def close(self) -> None:
        """Wait for the requests that are being stored."""
        ...


class Files(Medium):
    """The database in its file, and the large requests in a folder beside it."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.segments = segments.SegmentFiles(path.with_name(segments.FOLDER))

    def connect(self) -> Database:
        """Open the file."""
        return connect(self._path)

    def prepare(self, database: Database) -> None:
        """Make commits durable, and let them overwrite what they erase."""
        for pragma in _PRAGMAS:
            database.execute(f"PRAGMA {pragma}")

    def is_full(self) -> bool:
        """Whether the file system is nearly full."""
        return disk_is_full(OSError(), self._path)

    async def keep(self, receipt: str, request: bytes) -> SegmentLocation:  # noqa: ARG002
        """Append the request to the file of this hour."""
        return await self.segments.append(request)

    def read(self, receipt: str, location: SegmentLocation) -> bytes | None:  # noqa: ARG002
        """Read the request from its file."""
        return self.segments.read(location)

    def close(self) -> None:
        """Wait for the requests that are being appended."""
        self.segments.close()


_mounted: Final[dict[Path, Medium]] = {}


def medium_of(path: Path) -> Medium:
    """Return the medium that holds the database with this path."""
    return _mounted.get(path.absolute()) or Files(path)


@contextlib.contextmanager
def mount(path: Path, medium: Medium) -> Generator[None]:
    """During the block, and in this process only, let `medium` hold the database with this path."""
    _mounted[path.absolute()] = medium
    try:
        yield
    finally:
        del _mounted[path.absolute()]
