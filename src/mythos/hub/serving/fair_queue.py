"""A queue that shares the engine's slots fairly, so that no tenant's backlog or long answers starve others.

A free slot goes to the tenant with the fewest running answers, and among equals to the one served least
recently. Within a tenant the same rule picks the key, and then the oldest request goes first.

No answer is interrupted, so slots are reserved in advance. While other tenants have keys, one tenant holds no
more than its share of the slots, and the last free slot is for a tenant that holds none.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Final

from mythos.hub.protocol.errors import ApiError, Problem

_FULL: Final = Problem(
    429, "Too many requests of yours wait for this model.", "rate_limit_exceeded", kind="server_busy", retry=2
)
_LATE: Final = Problem(503, "No turn at the model came in time.", "overloaded", kind="server_busy", retry=2)


@dataclass(slots=True, eq=False)
class _Ticket:
    turns: FairQueue
    tenant: str
    key: tuple[str, str]
    patience: float
    given: bool = False
    woken: asyncio.Future[None] | None = None

    async def __aenter__(self) -> None:
        await self.turns.enter(self)

    async def __aexit__(self, *_: object) -> None:
        self.turns.leave(self)


class FairQueue:
    """Hands out turns, each of which holds one slot. All methods belong to one event loop.

    Args:
        slots: how many turns may run at once.
        queue: requests of one tenant that may wait.
        share: the fraction of the slots that one tenant may hold while there are others; 1 reserves none.
        tenants: returns all tenants' names. It is called only when a tenant would take a reserved slot.
    """

    def __init__(
        self, slots: int, queue: int, share: float = 1, tenants: Callable[[], Collection[str]] = tuple
    ) -> None:
        self._free = slots
        self._queue = queue
        self._most = max(1, int(slots * share))
        self._tenants: Callable[[], Collection[str]] = tenants if share < 1 else tuple
        self._waiting: list[_Ticket] = []
        self._running: dict[object, int] = {}  # by tenant, and by key
        self._last: dict[object, int] = {}
        self._count = 0

    @property
    def waiting(self) -> int:
        """Requests that wait."""
        return len(self._waiting)

    def take(self, tenant: str, key: str, patience: float) -> AbstractAsyncContextManager[None]:
        """Wait for a turn, and hold it.

        Raises:
            ApiError: too many of this tenant wait already, or no turn came within `patience` seconds.
        """
        return _Ticket(self, tenant, (tenant, key), patience)

    async def enter(self, ticket: _Ticket) -> None:
        """Wait until a ticket has its turn."""
        if self._free and not self._waiting and self._may_begin(ticket.tenant):
            self._give(ticket)
            return
        self._waiting.append(ticket)
        try:
            self._dispatch()
            if not ticket.given:
                await self._wait(ticket)
        except BaseException:
            self.leave(ticket)
            raise

    async def _wait(self, ticket: _Ticket) -> None:
        if sum(other.tenant == ticket.tenant for other in self._waiting) > self._queue:
            raise ApiError(_FULL)
        ticket.woken = asyncio.get_running_loop().create_future()
        await asyncio.wait([ticket.woken], timeout=ticket.patience)
        if not ticket.given:
            raise ApiError(_LATE)

    def _dispatch(self) -> None:
        while self._free and self._waiting:
            allowed = set(filter(self._may_begin, {ticket.tenant for ticket in self._waiting}))
            if not allowed:
                return
            ticket = min((ticket for ticket in self._waiting if ticket.tenant in allowed), key=self._order)
            self._waiting.remove(ticket)
            self._give(ticket)

    def _give(self, ticket: _Ticket) -> None:
        self._free -= 1
        self._count += 1
        for name in (ticket.tenant, ticket.key):
            self._running[name] = self._running.get(name, 0) + 1
            self._last[name] = self._count
        ticket.given = True
        if ticket.woken is not None:
            ticket.woken.set_result(None)

    def _may_begin(self, tenant: str) -> bool:
        held = self._running.get(tenant)
        if not held or (held < self._most and self._free > 1):
            return True
        others = (other for other in self._tenants() if other != tenant)
        return all(held < self._most and other in self._running for other in others)

    def leave(self, ticket: _Ticket) -> None:
        """Give back a ticket's turn, or its place among those that wait."""
        if not ticket.given:
            self._waiting.remove(ticket)
            return
        self._free += 1
        for name in (ticket.tenant, ticket.key):
            self._running[name] -= 1
            if not self._running[name]:
                del self._running[name]
        self._dispatch()
        if not self._running:
            self._last.clear()

    def _order(self, ticket: _Ticket) -> tuple[int, int, int, int]:
        running = self._running
        last = self._last
        return (
            running.get(ticket.tenant, 0),
            last.get(ticket.tenant, 0),
            running.get(ticket.key, 0),
            last.get(ticket.key, 0),
        )
