"""Copies provisioned users and received signals to the replica (backup) folder, and recovers them from it.

Directories and identity providers send each change once. Without this copy, restoring a backup would give
access back to everyone who was deactivated after the backup was taken.
"""

from __future__ import annotations

import asyncio
import logging
import sqlite3
import time
from pathlib import Path
from typing import Final

from mythos._base.databases import copy_database
from mythos._base.files import append_line, private_folder, write_private
from mythos._base.periodic import FailureLog
from mythos.access.identity.directory import open_directory
from mythos.errors import HubError, MythosError

_LOG: Final = logging.getLogger("mythos.hub.roster")


class PeopleReplica:
    """The copies of the directory file and the signals file in `folder`."""

    def __init__(self, directory: Path, signals: Path, folder: Path) -> None:
        self._directory = directory
        self._signals = signals
        self._folder = folder
        self._copied: dict[Path, tuple[int, int]] = {}
        self._copying: asyncio.Task[None] | None = None
        message = "provisioned users and signals are not being replicated"
        self._failures = FailureLog(_LOG, message, MythosError, OSError, level=logging.ERROR)

    def recover(self) -> bool:
        """Update the hub's own files from the copies before they are read; True if they were behind."""
        directory = self._folder / self._directory.name
        if behind := _revision(directory) > _revision(self._directory):
            _copy_directory(directory, self._directory)
        present = set(_lines(self._signals))
        if missing := [line for line in _lines(self._folder / self._signals.name) if line not in present]:
            private_folder(self._signals.parent)
            append_line(self._signals, *missing)
        return behind or bool(missing)

    def copy(self) -> None:
        """Copy the files that have changed. A failure is logged, and does not stop the hub."""
        with self._failures:
            for path in filter(Path.exists, (self._signals, self._directory)):
                self._copy(path)

    def start_copying(self) -> None:
        """Keep the copies current until the event loop closes."""
        self._copying = asyncio.create_task(self._run())

    async def _run(self) -> None:
        while True:
            started = time.monotonic()
            await asyncio.to_thread(self.copy)
            try:
                # Files are copied whole, so a large directory is copied less often.
                await asyncio.sleep(max(1.0, 10 * (time.monotonic() - started)))
            except asyncio.CancelledError:
                self.copy()
                raise

    def _copy(self, path: Path) -> None:
        stat = path.stat()
        target = private_folder(self._folder) / path.name
        version = stat.st_mtime_ns, stat.st_size if path == self._signals else _revision(path)
        if self._copied.get(path) == version:
            return
        if path == self._signals:
            write_private(target, path.read_bytes())
        elif _revision(path) >= _revision(target):
            _copy_directory(path, target)
        self._copied[path] = version


def _revision(path: Path) -> int:
    if not path.exists():
        return -1
    with open_directory(path) as directory:
        return directory.revision()


def _lines(path: Path) -> list[bytes]:
    return path.read_bytes().split(b"\n")[:-1] if path.exists() else []


def _copy_directory(source: Path, target: Path) -> None:
    private_folder(target.parent)
    try:
        copy_database(source, target)
    except sqlite3.Error as error:
        raise HubError(f"could not copy {source} to {target}", found=str(error)) from error
