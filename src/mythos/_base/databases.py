"""Helpers for a home's SQLite files: transactions, schema migration, online copies and detecting a full disk.

Every database says in `user_version` which format it has. `migrate` brings an older one to the format of this
release in one transaction, and refuses a newer one before anything is read from it.
"""

from __future__ import annotations

import contextlib
import re
import shutil
import sqlite3
from collections.abc import Callable, Generator, Sequence
from pathlib import Path
from typing import Any, Final

from mythos import __version__
from mythos.errors import FormatError

_MAGIC: Final = b"SQLite format 3\0"

_STRICT_SINCE: Final = (3, 37)
"""The first version of SQLite that can read STRICT tables."""

_MIN_FREE_BYTES: Final = 1 << 20
"""With fewer free bytes a disk counts as full, since SQLite then fails with unrelated errors."""

Execute = Callable[[str], Any]
"""Runs one SQL statement in autocommit mode; `sqlite3` and `apsw` connections both have it."""


def connect(path: Path, *, timeout: float = 5.0) -> sqlite3.Connection:
    """Open a database that exists, in autocommit mode, for use by any one thread at a time."""
    uri = f"{path.absolute().as_uri()}?mode=rw"
    if sqlite3.sqlite_version_info < _STRICT_SINCE:
        _drop_strict(uri, timeout)
    return sqlite3.connect(uri, uri=True, timeout=timeout, isolation_level=None, check_same_thread=False)


def _drop_strict(uri: str, timeout: float) -> None:
    """Let an old SQLite read a file of releases up to 0.2.0, whose tables are STRICT.

    The keyword only adds type checks, so it can be removed without touching a row
    (sqlite.org/stricttables.html).
    """
    with contextlib.closing(sqlite3.connect(uri, uri=True, timeout=timeout)) as db, db:
        # This also makes SQLite skip the parts of a schema that it cannot parse.
        db.execute("PRAGMA writable_schema=ON")

        tables = db.execute("SELECT rowid, sql FROM sqlite_master WHERE type='table' AND sql GLOB '*STRICT*'")
        for rowid, definition in tables.fetchall():
            without_strict = re.sub(r"\) STRICT,?", ")", definition)
            db.execute("UPDATE sqlite_master SET sql=? WHERE rowid=?", (without_strict, rowid))


@contextlib.contextmanager
def transaction(execute: Execute, *, lock: bool = True) -> Generator[None]:
    """Commit what the block does, or roll all of it back.

    With `lock` the write lock is taken at once, so that what the block reads stays true until it commits.
    """
    execute("BEGIN IMMEDIATE" if lock else "BEGIN")
    try:
        yield
        execute("COMMIT")
    except BaseException:
        with contextlib.suppress(Exception):  # on a full disk SQLite has rolled back already
            execute("ROLLBACK")
        raise


def migrate(execute: Execute, path: Path, steps: Sequence[str]) -> None:
    """Bring the database at `path` to the newest format, `len(steps)`.

    Args:
        execute: runs one statement.
        path: its file, for messages.
        steps: SQL that turns format i into i + 1. Format 0 is an empty file, or one from a release that did
            not record formats yet. A step is split at every semicolon, so no statement may contain one.

    Raises:
        FormatError: a newer release made it; it is unchanged.
    """
    newest_format = len(steps)
    if _read_format(execute, path, newest_format) == newest_format:
        return

    with transaction(execute):
        # The format is read again under the lock, since another process may have migrated meanwhile.
        current_format = _read_format(execute, path, newest_format)
        for step in steps[current_format:]:
            for statement in step.split(";"):
                if statement.strip():
                    execute(statement)

        execute(f"PRAGMA user_version={newest_format}")


def _read_format(execute: Execute, path: Path, newest_format: int) -> int:
    """Return the format of a database, and refuse one that is newer than this release knows."""
    [(version,)] = list(execute("PRAGMA user_version"))
    if version > newest_format:
        raise newer(path, newest_format, version)
    return version


def newer(path: Path, known: int, found: object) -> FormatError:
    """Return the error for a file that a newer release wrote."""
    return FormatError(
        f"a newer mythos made {path}",
        expected=f"format {known} at most (this is mythos {__version__})",
        found=str(found)[:20],
        advice="Nothing was changed. Install the newer release again.",
        code="newer_format",
    )


def is_database(path: Path) -> bool:
    """Tell whether a file is an SQLite database, which a backup must copy with `copy_database`."""
    with path.open("rb") as file:
        return file.read(len(_MAGIC)) == _MAGIC


def copy_database(source: Path, target: Path) -> None:
    """Copy a consistent snapshot of a database, even while it is being written, to one file (0600).

    Raises:
        sqlite3.Error: damaged, or locked for too long.
        OSError: the copy cannot be written.
    """
    target.touch(mode=0o600)  # SQLite would create a file that others can read.
    source_uri = f"{source.absolute().as_uri()}?mode=ro"

    with (
        contextlib.closing(sqlite3.connect(source_uri, uri=True, timeout=30)) as original,
        contextlib.closing(sqlite3.connect(target)) as copy,
    ):
        original.backup(copy)


def disk_is_full(error: BaseException, path: Path) -> bool:
    """Tell whether a database failed because its disk, or the quota on it, is full."""
    message = str(error).lower()
    if "is full" in message or "disk quota" in message or "no space left" in message:
        return True

    # On a full disk SQLite also fails with errors that do not say so, so the free space is examined too.
    try:
        return shutil.disk_usage(path.parent).free < _MIN_FREE_BYTES
    except OSError:
        return False
