"""Bounds the bytes of requests and responses that `mythos connect` holds at once.

The proxy serves one tenant, so a large request waits for room instead of being refused at once.
"""

from __future__ import annotations

import asyncio
from typing import Final, Self

SMALL_BYTES: Final = 1 << 20


class BodyMemory:
    """Room for `limit` bytes, of which `total` are in use."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.total = 0
        self.freed = asyncio.Event()


class HeldBytes:
    """The room that one exchange holds. As a context manager, it gives that back at the end."""

    def __init__(self, memory: BodyMemory) -> None:
        self._memory = memory
        self._size = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    async def grow_to(self, size: int) -> None:
        """Wait until there is room to hold this many bytes in all, and take it."""
        if size <= self._size:
            return

        while not self._has_room(size):
            self._memory.freed.clear()
            await self._memory.freed.wait()
        self.add(size - self._size)

    def _has_room(self, size: int) -> bool:
        """Tell whether this holder may grow to `size` bytes in all, beside what the others hold."""
        limit = self._memory.limit
        others = self._memory.total - self._size

        if size <= SMALL_BYTES:  # these have extra room, so that large bodies do not hold them up
            return others + size <= limit + limit // 2
        return others + size <= limit or others <= limit // 4  # even one above the limit gets its turn

    def add(self, size: int) -> None:
        """Count bytes that have arrived already."""
        self._size += size
        self._memory.total += size

    def hand_over(self) -> HeldBytes:
        """Move the room to a new holder, who has to release it."""
        successor = HeldBytes(self._memory)
        successor._size = self._size
        self._size = 0
        return successor

    def release(self) -> None:
        """Give the room back."""
        self.add(-self._size)
        self._memory.freed.set()
