"""Keeps a running hub's people current: the operator's files, provisioned users, and Shared Signals."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from pathlib import Path
from typing import Final

from mythos._base.files import file_versions
from mythos._base.periodic import FailureLog, repeat
from mythos.access.identity.directory import Member, open_directory
from mythos.errors import AccessError, MythosError
from mythos.hub.policy.people import People
from mythos.hub.policy.signals import Signals
from mythos.units import Instant

_LOG: Final = logging.getLogger("mythos.hub.roster")
_POLL_SECONDS: Final = 1.0


class PeopleSync:
    """Merges the sources of facts about people. All methods run on the hub's event loop.

    Attributes:
        on_change: called with the new people after every change.
    """

    def __init__(
        self, persons: Path | None, entities: Path | None, directory: Path, signals: Signals | None
    ) -> None:
        self._persons = persons
        self._entities = entities
        self._directory = directory
        self._signals = signals
        self.on_change: Callable[[People], None] = lambda _people: None
        self._syncing = asyncio.Lock()
        self._polling: asyncio.Task[None] | None = None
        self._tenants = frozenset[str]()
        self._revision, self._tenants, members = self._changes(0)
        self._members = {member.person.id: member for member in members}
        self._read = self._seen = self._file_versions()
        self.reload()

    @property
    def people(self) -> People:
        """Everyone, without the facts that signals have withdrawn."""
        return self._signals.known(self._merged, self._written) if self._signals else self._merged

    def reload(self) -> None:
        """Read the operator's files again. If that raises, nothing changes."""
        written = Instant(self._persons.stat().st_mtime_ns // 1_000 if self._persons else 0)
        persons, entities = (path.read_bytes() if path else b"" for path in (self._persons, self._entities))
        self._merged = People.read(persons, entities).provisioned(self._tenants, self._members.values())
        # A file dated in the future must not override signals once that date arrives.
        self._written = written if written <= Instant.now() else Instant(0)
        self.on_change(self.people)

    def try_reload(self) -> None:
        """Read the operator's files again. If they are invalid, say so and keep the previous facts."""
        self._read = self._file_versions()
        try:
            self.reload()
        except (AccessError, OSError) as error:
            _LOG.warning("could not reload --persons and --entities; keeping the previous ones: %s", error)
        else:
            _LOG.info("reloaded --persons and --entities")

    def _reload_if_changed(self) -> None:
        """Reload changed files once they have stayed the same for one poll, so that none is half written."""
        before, self._seen = self._seen, self._file_versions()
        if before == self._seen != self._read:
            self.try_reload()

    def _file_versions(self) -> object:
        return file_versions(*filter(None, (self._persons, self._entities)))

    async def sync(self) -> None:
        """Apply what changed in the directory file."""
        async with self._syncing:
            self._revision, tenants, members = await asyncio.to_thread(self._changes, self._revision)
            if members or tenants != self._tenants:
                self._tenants = tenants
                self._members.update((member.person.id, member) for member in members)
                self._merged = self._merged.provisioned(tenants, members)
                self.on_change(self.people)

    def start_polling(self) -> None:
        """Follow changes to the operator's files and to the directory, until the event loop closes."""
        message = "provisioned users are not being updated"
        failures = FailureLog(_LOG, message, MythosError, OSError, level=logging.ERROR)
        self._polling = asyncio.create_task(repeat(self._poll, _POLL_SECONDS, failures, wait_first=True))

    async def _poll(self) -> None:
        self._reload_if_changed()
        await self.sync()

    def _changes(self, since: int) -> tuple[int, frozenset[str], list[Member]]:
        if not self._tenants and not self._directory.exists():
            return 0, frozenset(), []
        with open_directory(self._directory) as directory:
            return directory.revision(), frozenset(directory.tenants()), directory.members(since)
