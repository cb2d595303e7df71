"""Keeps a front's hubs supplied with its API keys, and the front informed of their state."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from typing import Final

from mythos.hub.front.faults import Fault, faults_of
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.front.relay import cut
from mythos.hub.replicas.keys import SharedKeys
from mythos.hub.storage.store import Store

_LOG: Final = logging.getLogger("mythos.hub")
_TURN_SECONDS: Final = 1.0
_OUTAGE_TURN_SECONDS: Final = 0.2
"""A hub that returns must soon learn which keys were revoked meanwhile."""


class HubWatch:
    """Watches each hub in tasks of its own, so that one which hangs delays no other."""

    def __init__(self, hubs: Sequence[ModelHub], store: Store) -> None:
        self._hubs = hubs
        self._store = store
        self._examined = {hub: asyncio.Event() for hub in hubs}

    async def run(self) -> None:
        """Watch until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for hub in self._hubs:
                tasks.create_task(self._examine(hub))
                for number in hub.replicas.others:
                    tasks.create_task(self._share_keys(hub, number))

    async def examined(self) -> None:
        """Wait until every hub was examined once, and its faults were reported."""
        for event in self._examined.values():
            await event.wait()

    async def _share_keys(self, hub: ModelHub, number: int) -> None:
        keys = SharedKeys(self._store, hub.replicas)
        while True:
            failure = await keys.exchange_with(number)
            await asyncio.sleep(_OUTAGE_TURN_SECONDS if failure else _TURN_SECONDS)

    async def _examine(self, hub: ModelHub) -> None:
        reported: list[Fault] = []
        while True:
            await hub.refresh()
            if hub.is_silent:
                for deadline in hub.running:
                    cut(deadline)

            faults = list(faults_of(hub, self._hubs))
            for fault in faults:
                if fault not in reported:
                    _LOG.warning("%s", fault.message)
            if reported and not faults:
                _LOG.warning("the hub of %s is back", hub.name)

            reported = faults
            self._examined[hub].set()
            await asyncio.sleep(_TURN_SECONDS)
