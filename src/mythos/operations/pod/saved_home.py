"""Keep the hub's data directory of a confidential pod on the pod's encrypted disk.

The database and the large requests are read and written there directly (see `volume`). The few other files
are in memory, and each save copies those that have changed (see `saved_files`).
"""

from __future__ import annotations

import contextlib
import os
import signal
import sqlite3
import threading
import time
from collections.abc import Callable, Generator, Mapping
from functools import partial
from typing import Any, Final

from mythos._base.files import private_folder, write_private
from mythos.custody.pod.blocks import Blocks, too_small
from mythos.custody.pod.state import SealedState
from mythos.errors import HubError, MachineError, MythosError
from mythos.evidence.note import SigningKey
from mythos.home.keys import signing_key
from mythos.home.layout import Home
from mythos.hub import Store, open_store
from mythos.hub.storage.medium import mount
from mythos.operations.pod import conversion
from mythos.operations.pod.database import BlockDatabase
from mythos.operations.pod.saved_files import DATABASE, SavedFiles
from mythos.operations.pod.volume import Volume

_SAVE: Final = 60.0
_UNSAVED: Final = 900.0
"""Seconds for which saving may fail. It limits what a host can roll back by blocking the log."""

_FREED_AT_ONCE: Final = 256
"""A save frees the room of so many erased transcripts at most, because receipts may be waiting for it."""


class SavedHome:
    """One party's folder in a home, and the disk from which it is restored and to which it is saved."""

    _blocks: Blocks
    _database: BlockDatabase
    _volume: Volume
    _files: SavedFiles

    def __init__(self, home: Home, party: str, state: SealedState) -> None:
        self._home = home
        self._party = party
        self._folder = home.party(party)
        self._state = state
        self._lock = threading.Lock()
        self._resources = contextlib.ExitStack()
        self._witnessed = False
        self._failure: MythosError | None = None

    def open(self, pairs: Mapping[str, bytes], hub: str) -> SigningKey:
        """Restore the hub's folder from the encrypted disk, or create it, and return the hub's key.

        Until `save` has returned, the folder may be an old one.
        """
        private_folder(self._folder)
        with self._named_errors(), contextlib.ExitStack() as resources:
            self._blocks = self._state.open(pairs, partial(self._fill, hub))
            resources.callback(self._state.close)

            resources.enter_context(self._connected())
            self._files.restore()
            self._volume.watch_receipts()
            self._resources = resources.pop_all()

        return signing_key(self._home, self._party)

    def close(self) -> None:
        """Close the disk. What was not saved is lost."""
        self._resources.close()

    def save(self) -> None:
        """Save what has changed, and return when witnesses have cosigned the state's head."""
        with self._lock, self._named_errors():
            self._volume.free(_FREED_AT_ONCE)

            self._witnessed = False
            self._state.save(signing_key(self._home, self._party), self._paused())
            self._witnessed = True

    def save_changes(self) -> None:
        """Free the room of all erased transcripts, and save unless nothing has changed."""
        with self._named_errors():
            while self._volume.free(_FREED_AT_ONCE):
                pass
            with self._lock:
                self._files.store()

        if self._blocks.changed or not self._witnessed:
            self.save()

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
        threading.Thread(target=self._keep_saving, args=(done, report), name="save", daemon=True).start()
        try:
            yield
        finally:
            done.set()

        if self._failure:
            raise self._failure
        self.save()

    @contextlib.contextmanager
    def _paused(self) -> Generator[None]:
        """Pause the database, and then store the files, so that none is older than a row that needs it."""
        with self._database.exclusively():
            self._files.store()
            yield

    def _keep_saving(self, done: threading.Event, report: Callable[[str], None]) -> None:
        last_success = time.monotonic()
        while not done.wait(_SAVE):
            try:
                self.save_changes()
            except (MythosError, OSError) as error:
                failure = error if isinstance(error, MythosError) else MachineError(str(error))
                report(failure.message)

                is_final = failure.code == "state_rolled_back" or self._blocks.disk.failure
                if is_final or time.monotonic() - last_success > _UNSAVED:
                    self._failure = failure
                    os.kill(os.getpid(), signal.SIGTERM)
                    return
            else:
                report("")
                last_success = time.monotonic()

    def _fill(self, hub: str, blocks: Blocks, snapshot: bytearray) -> None:
        """Write the first content of the blocks: that of a snapshot, or else a new key."""
        self._blocks = blocks
        if snapshot:
            conversion.unpack(snapshot, self._folder)
            conversion.move_database(self._folder, blocks)
        else:
            write_private(self._home.key(self._party), SigningKey.generate(hub).to_text().encode())

        with self._connected():
            conversion.move_requests(self._folder, self._volume)
            self._files.store()

    @contextlib.contextmanager
    def _connected(self) -> Generator[None]:
        """Let the hub's database be the one on the blocks, in the format of this release."""
        with contextlib.ExitStack() as resources:
            self._database = BlockDatabase(self._blocks)
            resources.callback(self._database.disconnect)

            self._volume = Volume(self._database, self._blocks.capacity)
            self._files = SavedFiles(self._folder, self._database)
            resources.enter_context(mount(self._folder / DATABASE, self._volume))

            Store(self._folder / DATABASE).close()
            yield

    @contextlib.contextmanager
    def _named_errors(self) -> Generator[None]:
        """Turn an SQLite error into one whose advice fits a pod."""
        try:
            yield
        except HubError as error:
            if isinstance(error.__cause__, sqlite3.Error) and error.code == "disk_full":
                raise too_small(self._blocks.disk) from error
            raise
        except sqlite3.Error as error:
            if "is full" in str(error):
                raise too_small(self._blocks.disk) from error
            raise HubError("the state cannot be used", found=str(error), code="database_failed") from error
