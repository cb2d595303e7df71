"""Turns at the engine, shared between tenants: a long queue of one delays nobody else.

A turn that ends goes to the tenant that has the fewest running answers, among equals to the one that waited
longest since its last turn; within a tenant likewise to the key, and then to the oldest request.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter, deque
from collections.abc import AsyncGenerator
from dataclasses import dataclass, field


class FullError(Exception):
    """Too many requests of one tenant wait already."""


class LateError(TimeoutError):
    """No turn came in time."""


@dataclass(slots=True, eq=False)
class _Waiting:
    tenant: str
    key: str
    turn: asyncio.Future[None] = field(default_factory=asyncio.Future[None])


class Turns:
    """Gives turns. All methods belong to one event loop.

    Args:
        slots: turns at once.
        queue: requests of one tenant that may wait.
    """

    def __init__(self, slots: int, queue: int) -> None:
        self._free, self._queue = slots, queue
        self._waiting: deque[_Waiting] = deque()
        self._running: Counter[str] = Counter()
        self._last: dict[str, int] = {}
        self._count = 0

    @property
    def waiting(self) -> int:
        """Requests that wait."""
        return len(self._waiting)

    @contextlib.asynccontextmanager
    async def take(self, tenant: str, key: str, patience: float) -> AsyncGenerator[None]:
        """Wait for a turn, and hold it.

        Raises:
            FullError: too many of this tenant wait.
            LateError: no turn came within `patience` seconds.
        """
        one = _Waiting(tenant, key)
        if self._free and not self._waiting:
            self._give(one)
        elif sum(other.tenant == tenant for other in self._waiting) >= self._queue:
            raise FullError
        else:
            self._waiting.append(one)
        try:
            if not one.turn.done():
                await self._wait(one, patience)
            yield
        finally:
            if one.turn.done():
                self._back(one)
            else:
                self._waiting.remove(one)

    async def _wait(self, one: _Waiting, patience: float) -> None:
        try:
            async with asyncio.timeout(patience):
                await asyncio.shield(one.turn)
        except TimeoutError:
            raise LateError from None

    def _give(self, one: _Waiting) -> None:
        self._free -= 1
        self._count += 1
        for name in _names(one):
            self._running[name] += 1
            self._last[name] = self._count
        one.turn.set_result(None)

    def _back(self, one: _Waiting) -> None:
        self._free += 1
        for name in _names(one):
            self._running[name] -= 1
            if not self._running[name]:
                del self._running[name]
        if self._waiting:
            following = min(self._waiting, key=self._order)
            self._waiting.remove(following)
            self._give(following)
        elif not self._running:
            self._last.clear()

    def _order(self, one: _Waiting) -> tuple[int, ...]:
        return tuple(n for name in _names(one) for n in (self._running[name], self._last.get(name, 0)))


def _names(one: _Waiting) -> tuple[str, str]:
    return f"tenant {one.tenant}", f"key {one.key}"
