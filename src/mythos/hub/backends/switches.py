"""What a hub's database says about switching grants: which switch is asked for, and which were made.

A command asks a running hub for a switch by writing the grant's leaf under `TAKE`, and reads the outcome
under `TAKEN`. The hub notes each grant's successor, so that it goes on with the newest after a restart.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

from mythos._base import strict_json
from mythos.hub.storage.receipts import Receipts
from mythos.units import Digest

TAKE: Final = "take"
"""The key in hub.db of the grant to switch to."""

TAKEN: Final = "taken"
"""The key in hub.db of the grant that was tried last, with the problem if the switch failed."""

MOVED: Final = "grants"
"""The key in hub.db of each former grant's successor."""


class GrantSwitches:
    """Reads and writes those three keys."""

    def __init__(self, receipts: Receipts) -> None:
        self._receipts = receipts

    async def requested(self) -> str:
        """Return the leaf of the grant that the hub is asked to switch to. It is empty if there is none."""
        leaf = await self._receipts.fact(TAKE) or b""
        return leaf.decode()

    async def answer(
        self, requested: str, problem: str = "", *, successors: Mapping[str, str] | None = None
    ) -> None:
        """Clear the request and record its outcome, together with the new successors if they are given."""
        facts = {TAKE: b"", TAKEN: json.dumps([requested, problem]).encode()}
        if successors:
            facts[MOVED] = json.dumps(successors).encode()

        await self._receipts.post([], **facts)

    async def successors(self) -> dict[str, str]:
        """Return the successor of each grant that the hub has left, by their leaves."""
        return strict_json.loads(await self._receipts.fact(MOVED) or b"{}")

    async def record_successor(self, former: Digest, taken: Digest) -> None:
        """Record that the hub has left one grant for another."""
        successors = with_successor(await self.successors(), former, taken)
        await self._receipts.post([], **{MOVED: json.dumps(successors).encode()})


def with_successor(successors: Mapping[str, str], former: Digest, taken: Digest) -> dict[str, str]:
    """Return the successors after a switch from one grant to another."""
    updated = dict(successors)

    # A grant that is used again loses its own successor, or a restart would follow that.
    updated.pop(str(taken), None)
    updated[str(former)] = str(taken)

    return updated


def last_successor(grant: Digest, successors: Mapping[str, str]) -> Digest:
    """Follow a grant's successors to the newest. Each is followed once, so that a circle ends too."""
    unvisited = dict(successors)
    while str(grant) in unvisited:
        grant = Digest.parse(unvisited.pop(str(grant)))

    return grant
