"""Give a restored hub the later changes that `mythos restore` found, however the hub is started."""

from __future__ import annotations

import logging
from typing import Final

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
        InputError: that replica is gone.
    """
    folder = hub_folder(home, party, hub)
    source = unread_replica(folder)
    if source is None:
        return

    require_in_replica(source / "hub.db")
    source = writable_replica(home, source)
    directory = directory_file(home, party)

    with open_store(folder, exclusive=True), Replica(folder / "hub.db", source) as replica:
        changes = [f"{count} {kind}" for kind, count in replica.restore_missing().items()]
        if PeopleReplica(directory, directory.with_name("signals.jsonl"), source).recover():
            changes.append("later changes to provisioned users or Shared Signals")

    (folder / RECOVER_FROM).unlink()
    if changes:
        _LOG.warning("restored: from %s: %s", source, ", ".join(changes))
