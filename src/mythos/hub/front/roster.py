"""Remembers which hubs were behind a front in each month, so that none drops out of a statement unnoticed."""

from __future__ import annotations

import json
from collections.abc import Sequence

from mythos._base import strict_json
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.storage.store import Store
from mythos.units import Instant


class Roster:
    """The most replicas that each hub had in each month, in the front's database."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._noted: set[tuple[str, str]] = set()

    async def note(self, hub: ModelHub, now: Instant) -> None:
        """Record that a hub runs in this month."""
        fact = _fact_name(now)
        if (fact, hub.name) not in self._noted:
            reported = max(report.replicas for report in hub.reports.values())
            await self._store.run(self._add, fact, hub.name, reported)
            self._noted.add((fact, hub.name))

    def removed(self, hubs: Sequence[ModelHub], month: Instant) -> list[str]:
        """Name the replicas that ran in a month, and are not among these hubs'."""
        listed = {name: len(hub.address.channels) for hub in hubs for name in hub.address.names}
        return [
            f"replica {number} of {name}"
            for name, replicas in sorted(self._read(_fact_name(month)).items())
            for number in range(listed.get(name, 0), replicas)
        ]

    def _add(self, fact: str, name: str, replicas: int) -> None:
        counts = self._read(fact)
        counts[name] = max(replicas, counts.get(name, 0))
        self._store.set_fact(fact, json.dumps(counts).encode())

    def _read(self, fact: str) -> dict[str, int]:
        return strict_json.loads(self._store.fact(fact) or b"{}")


def _fact_name(time: Instant) -> str:
    return f"hubs in {time.datetime:%Y-%m}"
