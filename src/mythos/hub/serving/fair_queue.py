"""Turns at the engine, shared between tenants: neither a long queue nor long answers of one shut others out.

A free slot goes to the tenant that has the fewest running answers, among equals to the one that waited
longest since its last turn; within a tenant likewise to the key, and then to the oldest request.

No answer is interrupted, so room is kept beforehand. While other tenants have keys, one tenant holds no more
than its share of the slots, and the last free slot is for a tenant that holds none.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncGenerator, Callable, Collection
from dataclasses import dataclass


class QueueFullError(Exception):
    """Too many requests of one tenant wait already."""


class QueueTimeoutError(TimeoutError):
    """No turn came in time."""


@dataclass(slots=True, eq=False)
class _Ticket:
    tenant: str
    key: tuple[str, str]
    given: bool = False
    woken: asyncio.Future[None] | None = None


class FairQueue:
    """Gives turns. All methods belong to one event loop.

    Args:
        slots: turns at once.
        queue: requests of one tenant that may wait.
        share: of the slots, that one tenant may hold while there are others; 1 keeps no room.
        tenants: names those who may ask. It is called only when a tenant reaches the room that is kept.
    """

    def __init__(
        self, slots: int, queue: int, share: float = 1, tenants: Callable[[], Collection[str]] = tuple
    ) -> None:
        self._free, self._queue = slots, queue
        self._most = max(1, int(slots * share))
        self._tenants: Callable[[], Collection[str]] = tenants if share < 1 else tuple
        self._waiting: list[_Ticket] = []
        self._running: Counter[object] = Counter()  # by tenant, and by key
        self._last: dict[object, int] = {}
        self._count = 0

    @property
    def waiting(self) -> int:
        """Requests that wait."""
        return len(self._waiting)

    @contextlib.asynccontextmanager
    async def take(self, tenant: str, key: str, patience: float) -> AsyncGenerator[None]:
        """Wait for a turn, and hold it.

        Raises:
            QueueFullError: too many of this tenant wait.
            QueueTimeoutError: no turn came within `patience` seconds.
        """
        self._waiting.append(ticket := _Ticket(tenant, (tenant, key)))
        try:
            self._dispatch()
            if not ticket.given:
                await self._wait(ticket, patience)
            yield
        finally:
            if ticket.given:
                self._return(ticket)
            else:
                self._waiting.remove(ticket)

    async def _wait(self, ticket: _Ticket, patience: float) -> None:
        if sum(other.tenant == ticket.tenant for other in self._waiting) > self._queue:
            raise QueueFullError
        ticket.woken = asyncio.get_running_loop().create_future()
        await asyncio.wait([ticket.woken], timeout=patience)
        if not ticket.given:
            raise QueueTimeoutError

    def _dispatch(self) -> None:
        while self._free and self._waiting:
            allowed = set(filter(self._may_begin, {ticket.tenant for ticket in self._waiting}))
            if not allowed:
                return
            ticket = min((ticket for ticket in self._waiting if ticket.tenant in allowed), key=self._order)
            self._waiting.remove(ticket)
            self._free -= 1
            self._count += 1
            for name in (ticket.tenant, ticket.key):
                self._running[name] += 1
                self._last[name] = self._count
            ticket.given = True
            if ticket.woken is not None:
                ticket.woken.set_result(None)

    def _may_begin(self, tenant: str) -> bool:
        held = self._running[tenant]
        if not held or (held < self._most and self._free > 1):
            return True
        others = (other for other in self._tenants() if other != tenant)
        return all(held < self._most and self._running[other] for other in others)

    def _return(self, ticket: _Ticket) -> None:
        self._free += 1
        for name in (ticket.tenant, ticket.key):
            self._running[name] -= 1
            if not self._running[name]:
                del self._running[name]
        self._dispatch()
        if not self._running:
            self._last.clear()

    def _order(self, ticket: _Ticket) -> tuple[int, int, int, int]:
        running, last = self._running, self._last
        return (
            running[ticket.tenant],
            last.get(ticket.tenant, 0),
            running[ticket.key],
            last.get(ticket.key, 0),
        )
