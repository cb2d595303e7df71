"""Digests of source files, and eviction from the private capture cache."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import shutil
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, Self

from mythos._base import strict_json
from mythos.errors import DataError
from mythos.synthesis.tables.sources import RawColumns
from mythos.synthesis.tables.staging import files_of
from mythos.synthesis.terms import Table
from mythos.units import Digest

_SETTLED_NS: Final = 2_000_000_000
MAX_KEPT: Final = 24
"""The most captures, and the most indexes, in one cache folder. The least recently used are evicted."""
WORDS = ".words.json"
"""The suffix of the file with a capture's distinct cell values."""
UNREAD = ".unread.json"
"""The suffix of the file that lists what a capture could not read."""
KEPT_SECONDS: Final = 30 * 86_400
"""An unused capture is deleted after this time, so that rows deleted at the source do not linger."""


class Digests:
    """A cache of file digests, keyed by size, times and inode, so that large files are not hashed again.

    A file that changed just now is not cached, because a further change might get the same timestamp.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._known: dict[str, Any] = {}

    def __enter__(self) -> Self:
        with contextlib.suppress(OSError, ValueError):
            self._known = strict_json.loads(self._path.read_bytes())
        return self

    def __exit__(self, *_: object) -> None:
        descriptor, name = tempfile.mkstemp(dir=self._path.parent)
        with os.fdopen(descriptor, "w") as file:
            json.dump(self._known, file)
        Path(name).replace(self._path)

    def of(self, root: Path, table: Table, fetched: RawColumns | None) -> Digest:
        """Digest a table's files or fetched rows; an unreadable source is marked as such."""
        if fetched is not None:  # a database has no timestamp, so hash the rows that it sent
            return Digest.of(json.dumps(fetched.columns).encode())
        try:
            return together([self.of_file(path, table.file) for path in files_of(root, table)])
        except DataError as error:
            return Digest.of(str(error).encode())

    def of_file(self, path: Path, file: str) -> Digest:
        """Return the digest of one file. `file` is its name in error messages.

        Raises:
            DataError: gone, or no file.
        """
        try:
            stat = path.stat()
        except OSError as error:
            raise DataError(f"{file} cannot be read", found=error.strerror or str(error)) from error
        mark = [stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns, stat.st_ino]
        cached = self._known.get(str(path.resolve()))
        if cached is None or cached[:4] != mark:
            cached = [*mark, hashed(path, file).hex]
            if time.time_ns() - stat.st_ctime_ns > _SETTLED_NS:
                self._known[str(path.resolve())] = cached
        return Digest(bytes.fromhex(str(cached[4])))


def together(digests: Sequence[Digest]) -> Digest:
    """Combine the digests of several files. A single file keeps its own digest."""
    return digests[0] if len(digests) == 1 else Digest.of("\n".join(map(str, digests)).encode())


def digest_of(root: Path, table: Table) -> Digest:
    """The digest of a table's files as they are now.

    Raises:
        DataError: gone, or no file.
    """
    return together([hashed(path, table.file) for path in files_of(root, table)])


def hashed(path: Path, file: str) -> Digest:
    """The SHA-256 of a file, which is called `file` in the error.

    Raises:
        DataError: gone, or no file.
    """
    try:
        if not path.is_file():  # a pipe would never end
            raise DataError(
                f"{file} cannot be read", found="no such file" if not path.exists() else "no file"
            )
        with path.open("rb") as opened:
            return Digest(hashlib.file_digest(opened, "sha256").digest())
    except OSError as error:
        raise DataError(f"{file} cannot be read", found=error.strerror or str(error)) from error


def used(path: Path) -> None:
    """Mark a capture or index as used, and evict its least recently used neighbours."""
    with contextlib.suppress(OSError):
        os.utime(path)
    prune(path.parent, path.suffix, MAX_KEPT)


def prune(folder: Path, suffix: str, most: int) -> None:
    """Keep only the `most` most recently used entries, and none unused for `KEPT_SECONDS`."""
    aged: list[tuple[float, Path]] = []
    for path in folder.glob(f"*{suffix}"):
        with contextlib.suppress(OSError):
            aged.append((path.stat().st_mtime, path))
    aged.sort(key=lambda pair: pair[0], reverse=True)
    for number, (when, path) in enumerate(aged):
        if number < most and time.time() - when <= KEPT_SECONDS:
            continue
        if path.is_dir():
            shutil.rmtree(path, ignore_errors=True)
        else:
            path.unlink(missing_ok=True)
            for suffix in (WORDS, UNREAD):
                path.with_suffix(suffix).unlink(missing_ok=True)
