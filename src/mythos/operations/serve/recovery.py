"""Give a restored hub the later changes that `mythos restore` found, however the hub is started."""

from __future__ import annotations

import logging
import sqlite3
from pathlib import Path
from typing import Final

from mythos.errors import FormatError, InputError, MythosError
from mythos.home.layout import Home, hub_folder
from mythos.home.replicas import RECOVER_FROM, require_in_replica, unread_replica, writable_replica
from mythos.hub.policy.people_replica import PeopleReplica
from mythos.hub.storage.replica import Replica
from mythos.hub.storage.store import open_store
from mythos.operations.people import directory_file

_LOG: Final = logging.getLogger(__name__)


def recover_hub(home: Home, party: str, hub: str | None) -> None:
    """Read the replica that a restore found, unless an earlier start has done so.

    Raises:
        InputError: that replica is gone or cannot be read.
    """
    folder = hub_folder(home, party, hub)
    source = unread_replica(folder)
    if source is None:
        return

    require_in_replica(source / "hub.db")
    with open_store(folder, exclusive=True):
        try:
            changes = _read(writable_replica(home, source), folder, directory_file(home, party))
        except (MythosError, OSError, sqlite3.Error) as error:
            raise InputError(
                f"later revocations cannot be recovered from {source}",
                found=error.message if isinstance(error, MythosError) else str(error),
                advice="If that cannot be mended, move the replica aside and restore with --accept-loss.",
                code="later_unknown",
            ) from error

    (folder / RECOVER_FROM).unlink()
    if changes:
        _LOG.warning("restored: from %s: %s", source, ", ".join(changes))


def _read(source: Path, hub: Path, directory: Path) -> list[str]:
    """Bring back from a replica what the hub's database and its user directory lack, and describe it."""
    if not (source / "hub.db").stat().st_size:  # SQLite would take it for a new database
        raise FormatError("its hub.db is empty")

    with Replica(hub / "hub.db", source) as replica:
        changes = [f"{count} {kind}" for kind, count in replica.restore_missing().items()]
        if PeopleReplica(directory, directory.with_name("signals.jsonl"), source).recover():
            changes.append("later changes to provisioned users or Shared Signals")

    return changes
