"""Keep the hub's data directory of a confidential pod on the pod's encrypted disk."""

from __future__ import annotations

import contextlib
import os
import signal
import threading
import time
from collections.abc import Callable, Generator, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final

from msgspec import msgpack

from mythos._base.files import write_private
from mythos.custody.pod.state import SealedState
from mythos.errors import MachineError, MythosError
from mythos.evidence.note import SigningKey
from mythos.home.backup import copy_file, files_of, make_folders
from mythos.home.keys import signing_key
from mythos.home.layout import Home
from mythos.home.party import WITNESSED_LOG_CACHE
from mythos.hub import open_store

_CHUNK: Final = 1 << 20
_SAVE: Final = 60.0
_UNSAVED: Final = 900.0
"""Seconds for which saving may fail. It limits what a host can roll back by blocking the disk or log."""


class SavedHome:
    """One party's folder in a home, and the disk from which it is restored and to which it is saved."""

    def __init__(self, home: Home, party: str, state: SealedState) -> None:
        self._home = home
        self._party = party
        self._folder = home.party(party)
        self._state = state
        self._lock = threading.Lock()
        self._saved: object = None
        self._failure: MythosError | None = None

    def open(self, pairs: Mapping[str, bytes], hub: str) -> SigningKey:
        """Restore the hub's folder from the encrypted disk, or create it, and return the hub's key."""
        if (snapshot := self._state.open(pairs)) is None:
            made = SigningKey.generate(hub)
            write_private(self._home.key(self._party), made.to_text().encode())
            self._state.begin(self._snapshot())

        rest = memoryview(snapshot or b"")
        while rest:
            size = int.from_bytes(rest[:2])
            name, length = msgpack.decode(rest[2 : 2 + size])
            make_folders((self._folder / name).parent)
            write_private(self._folder / name, bytes(rest[2 + size :][:length]))
            rest = rest[2 + size + length :]
        return signing_key(self._home, self._party)

    def save(self) -> None:
        """Save what has changed, and return when witnesses have cosigned the state's head."""
        with self._lock:
            seen = self._changes()
            self._state.save(self._snapshot(), signing_key(self._home, self._party))
            self._saved = seen

    def merge_keys(self, rows: list[Any]) -> None:
        """Add the operator's API keys to the hub's database, and save them."""
        with open_store(self._folder, exclusive=False) as store:
            store.merge_keys(rows)
        self.save()

    @contextlib.contextmanager
    def saving(self, report: Callable[[str], None]) -> Generator[None]:
        """Save what changes without being logged, such as an erasure; stop the hub if that keeps failing.

        After each attempt, `report` gets the reason why the state is unsaved, or an empty text.
        """
        done = threading.Event()

        def keep_saving() -> None:
            good = time.monotonic()
            while not done.wait(_SAVE):
                try:
                    if self._changes() != self._saved:
                        self.save()
                    report("")
                    good = time.monotonic()
                except (MythosError, OSError) as error:
                    failure = error if isinstance(error, MythosError) else MachineError(str(error))
                    report(failure.message)
                    if failure.code == "state_rolled_back" or time.monotonic() - good > _UNSAVED:
                        self._failure = failure
                        os.kill(os.getpid(), signal.SIGTERM)
                        return

        threading.Thread(target=keep_saving, name="save", daemon=True).start()
        try:
            yield
        finally:
            done.set()
        if self._failure:
            raise self._failure
        self.save()

    def _snapshot(self) -> Iterator[bytes]:
        """Yield each file's name and length, then the file. A database is copied as of one moment."""
        copied = self._home.path / "snapshot"
        for path in self._files():
            copied.unlink(missing_ok=True)
            if copy_file(path, copied):
                label = msgpack.encode([str(path.relative_to(self._folder)), copied.stat().st_size])
                yield from (len(label).to_bytes(2), label)
                with copied.open("rb") as file:
                    yield from iter(partial(file.read, _CHUNK), b"")
        copied.unlink(missing_ok=True)

    def _files(self) -> Iterator[Path]:
        return files_of(self._folder, left_out=lambda path: path.name == WITNESSED_LOG_CACHE)  # only a cache

    def _changes(self) -> object:
        """Return a value that changes whenever a file is written, including SQLite's write-ahead logs."""
        with contextlib.suppress(FileNotFoundError):
            return [(path, path.stat().st_mtime_ns) for path in (*self._files(), *self._folder.glob("*-wal"))]
        return object()
