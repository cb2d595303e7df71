"""Propagate a change of a hub's API keys to its replica folder and to the hub's other replicas."""

from __future__ import annotations

import logging
import sqlite3
from pathlib import Path
from typing import Final

from mythos.errors import MythosError
from mythos.home.layout import Home, hub_folder
from mythos.home.settings import read_settings
from mythos.hub.storage.replica import Replica, replica_of
from mythos.hub.storage.store import Store
from mythos.operations.serve.replicas import is_issuer, share_keys

_LOG: Final = logging.getLogger(__name__)


def share_change(store: Store, home: Home, party: str, hub: str | None = None) -> list[int]:
    """Update the hub's replica folder and its other replicas. Return the numbers of those not reached."""
    _update_copy(store, hub_folder(home, party, hub))
    try:
        missed = share_keys(home, party, store)
    except MythosError as error:  # the change is made, and a new key is shown only this once
        _LOG.warning("the keys were changed here, but not at any other replica: %s", error)
        return []
    for number, cause in missed.items():
        _LOG.warning(
            "%s was not reached, and gets the change when it next reaches an updated replica or a front: %s",
            _peer_name(home, number),
            cause,
        )
    return list(missed)


def fetch_for_issuer(store: Store, home: Home, party: str) -> None:
    """Fetch the replicas' API keys if this is a key issuer's home, which has no hub to keep them current."""
    try:
        missed = share_keys(home, party, store) if is_issuer(home, party) else {}
    except MythosError as error:  # a mistake in the settings must not prevent a revocation
        _LOG.warning("the keys of the replicas could not be read: %s", error)
        return

    for number, cause in missed.items():
        _LOG.warning("the keys of %s could not be read: %s", _peer_name(home, number), cause)


def _peer_name(home: Home, number: int) -> str:
    settings = read_settings(home)
    return f"the hub {settings.peers[number]}" if settings.models else f"replica {number}"


def _update_copy(store: Store, folder: Path) -> None:
    """Update the copy outside the home, if the hub keeps one: a restored hub must know what was revoked."""
    outside = replica_of(store, folder)
    if outside is None:
        return
    try:
        with Replica(folder / "hub.db", outside) as replica:
            replica.restore_missing()
            replica.copy()
    except (MythosError, OSError, sqlite3.Error) as error:
        _LOG.warning("the keys were changed here, but not in the replica folder: %s", error)
