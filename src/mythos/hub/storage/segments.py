"""Stores large requests in append-only hourly files, because SQLite would write each one several times.

Each is encrypted under a key of its own, which only its transcript holds. So erasing the transcript erases
the request; the file is removed when its whole hour is past the retention.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import secrets
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final, TypedDict

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos._base.files import sync_folder
from mythos.units import Instant

FOLDER: Final = "requests"
_HOUR: Final = 3_600_000_000
NONCE: Final = bytes(12)  # no key is used twice
_NAME: Final = re.compile(r"(\d+)-[0-9a-f]{16}")
"""A file's name is its hour and a random part. It has one writer, so an older copy is always a prefix."""


class SegmentLocation(TypedDict):
    """Where a request lies, and its key in hex."""

    file: str
    offset: int
    size: int
    key: str


class SegmentFiles:
    """The files in one folder. Its own thread writes them, so that no journal line waits for them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="hub-requests")
        self._current: tuple[int, Path] | None = None

    async def append(self, data: bytes) -> SegmentLocation:
        """Write a request; after the return it survives a power cut. Raises `OSError`."""
        return await asyncio.get_running_loop().run_in_executor(self._thread, self._append, data)

    def _append(self, data: bytes) -> SegmentLocation:
        hour = Instant.now().micros // _HOUR
        key = secrets.token_bytes(32)
        locked = AESGCM(key).encrypt(NONCE, data, None)
        current, self._current = self._current, None  # after a failed write, begin another file
        if current is None or current[0] != hour:
            current = hour, _created(self._folder, f"{hour}-{secrets.token_hex(8)}")
        with open(os.open(current[1], os.O_WRONLY | os.O_APPEND), "ab") as file:
            offset = file.tell()
            file.write(locked)
            file.flush()
            os.fdatasync(file)
        self._current = current
        return {"file": current[1].name, "offset": offset, "size": len(locked), "key": key.hex()}

    def read(self, stored: SegmentLocation) -> bytes | None:
        """Read a request; None if its file is gone or damaged."""
        try:
            return AESGCM(bytes.fromhex(stored["key"])).decrypt(
                NONCE, read_encrypted(self._folder, stored), None
            )
        except InvalidTag:
            return None

    def close(self) -> None:
        """Wait for what is being written."""
        self._thread.shutdown()


def read_encrypted(folder: Path, stored: SegmentLocation) -> bytes:
    """Return a request as its file has it, or nothing if that is gone."""
    try:
        with open(folder / stored["file"], "rb") as file:
            file.seek(stored["offset"])
            return file.read(stored["size"])
    except FileNotFoundError:
        return b""


def erase(folder: Path, before: int) -> None:
    """Remove the files whose hour, and the one after it, ended before this microsecond.

    A transcript is dated after its request has been written, which may be in the next hour.
    """
    for hour, path in _files(folder):
        if (hour + 2) * _HOUR <= before:
            path.unlink(missing_ok=True)


def copy_new(source: Path, target: Path) -> None:
    """Append to each file in `target` the bytes that it lacks from `source`. Raises `OSError`."""
    for _, path in _files(source):
        copy = target / path.name
        with contextlib.suppress(FileNotFoundError):  # erased meanwhile
            size = copy.stat().st_size if copy.exists() else 0
            if path.stat().st_size > size:
                with open(path, "rb") as new, open(_created(target, path.name), "r+b") as file:
                    new.seek(size)
                    file.seek(size)  # not by appending: a command may copy the same bytes at the same time
                    shutil.copyfileobj(new, file)
                    file.flush()
                    os.fdatasync(file)


def _files(folder: Path) -> list[tuple[int, Path]]:
    paths = folder.iterdir() if folder.is_dir() else ()
    return [(int(found[1]), path) for path in paths if (found := _NAME.fullmatch(path.name))]


def _created(folder: Path, name: str) -> Path:
    """Create a private file, unless it exists, and sync its folder so that it survives a power cut."""
    if not (path := folder / name).exists():
        folder.mkdir(mode=0o700, exist_ok=True)
        path.touch(mode=0o600)
        sync_folder(folder)
        sync_folder(folder.parent)
    return path
