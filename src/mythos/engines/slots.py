"""Choose the llama.cpp slot that answers a request, so that only one tenant reuses its prompt cache.

A cached prefix is answered faster, which would reveal what another tenant asked. Each slot caches one
conversation, and a cache belongs to the tenant whose prompt last filled it. A request that llama.cpp refuses
fills nothing. If it is not known whether a request filled the slot, no other tenant's cache is trusted there.
"""

from __future__ import annotations

import contextlib
import itertools
import threading
from collections.abc import Generator
from typing import Final, NamedTuple

from mythos.errors import EngineError

_PREFIX_DIVISOR: Final = 10
"""A prompt continues a cached conversation if their common prefix is more than 1/N of the prompt."""

_GAP_CHARACTERS: Final = 512
"""Characters of cached prompts that are worth giving up to avoid a gap between busy slots."""


class _Cached(NamedTuple):
    """The conversation in a slot's cache."""

    tenant: str = ""
    prompt: str = ""
    filled_at: int = 0  # counts up, so that the lowest has been unused for longest


class Slot:
    """The slot that one request holds. Its holder reports what the request did to the cache, if it knows.

    Attributes:
        number: the slot's number in llama.cpp.
        may_reuse_cache: whether the cache holds nothing but this tenant's prompts.
    """

    def __init__(self, number: int, before: _Cached, requested: _Cached) -> None:
        self.number = number
        self.may_reuse_cache = bool(requested.tenant) and before.tenant == requested.tenant
        self._before = before
        self._requested = requested

        # Until there is a report, the cache may hold the earlier prompt or the new one.
        self.cached = requested if self.may_reuse_cache else _Cached()

    def report_filled(self) -> None:
        """Note that llama.cpp has begun to compute the prompt, and so has dropped the earlier one."""
        self.cached = self._requested

    def report_refused(self) -> None:
        """Note that llama.cpp refused the request before it touched the cache."""
        self.cached = self._before


class Slots:
    """Tracks the tenant and prompt cached in each of the library's slots. Thread-safe."""

    def __init__(self, count: int) -> None:
        self._lock = threading.Lock()
        self._all = frozenset(range(count))
        self._free = dict.fromkeys(range(count), _Cached())
        self._request_numbers = itertools.count(1)

    @contextlib.contextmanager
    def take(self, tenant: str, prompt: str = "") -> Generator[Slot]:
        """Hold a free slot for the block.

        The slot whose conversation `prompt` continues is preferred. A new conversation replaces the least
        recently used one. This never waits, so the caller must admit no more requests than there are slots.
        """
        with self._lock:
            if not self._free:
                raise EngineError("more requests than slots")

            reusable = self._reusable_characters(tenant, prompt)
            number = self._best_for_cache(prompt, reusable)
            number = self._beside_busy(number, reusable)
            requested = _Cached(tenant, prompt, next(self._request_numbers))
            slot = Slot(number, self._free.pop(number), requested)

        try:
            yield slot
        finally:
            with self._lock:
                self._free[number] = slot.cached

    def _reusable_characters(self, tenant: str, prompt: str) -> dict[int, int]:
        """For each free slot of this tenant, count how much of the prompt it has cached."""
        # Requests that name no tenant may come from different people, so they share no cache.
        if not tenant:
            return {}

        return {
            slot: _common_prefix_length(prompt, cached.prompt)
            for slot, cached in self._free.items()
            if cached.tenant == tenant
        }

    def _best_for_cache(self, prompt: str, reusable: dict[int, int]) -> int:
        """Choose the slot that has cached most of a prompt, or the longest unused if that is too little.

        A short common prefix belongs to another conversation, whose cache is not worth evicting for it.
        """
        if reusable:
            best_slot = max(reusable, key=lambda slot: reusable[slot])
            if reusable[best_slot] * _PREFIX_DIVISOR > len(prompt):
                return best_slot

        return min(self._free, key=lambda slot: self._free[slot].filled_at)

    def _beside_busy(self, chosen: int, reusable: dict[int, int]) -> int:
        """Prefer a neighbour of a busy slot: the library computes only consecutive slots in one pass."""

        def cost(slot: int) -> int:
            """Count the cached characters that taking this slot would lose, less those it would reuse."""
            reused = reusable.get(slot, 0)
            evicted = len(self._free[slot].prompt) - reused
            return evicted - reused

        busy = self._all.difference(self._free)
        neighbours = [slot for slot in self._free if slot - 1 in busy or slot + 1 in busy]
        if chosen in neighbours:
            return chosen

        for slot in neighbours:
            if cost(slot) <= cost(chosen) + _GAP_CHARACTERS:
                return slot
        return chosen


def _common_prefix_length(first: str, second: str) -> int:
    """Find the length of two texts' common prefix by bisection, because slices compare much faster."""
    at_least = 0
    at_most = min(len(first), len(second))
    while at_least < at_most:
        middle = (at_least + at_most + 1) // 2  # rounded up, so that every round narrows the range
        if first[at_least:middle] == second[at_least:middle]:
            at_least = middle
        else:
            at_most = middle - 1
    return at_least
