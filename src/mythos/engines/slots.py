"""Choose the llama.cpp slot that answers a request, so that only one tenant reuses its prompt cache.

A cached prefix is answered faster, which would reveal what another tenant asked. Each slot caches one
conversation, which belongs to the tenant that used the slot last.
"""

from __future__ import annotations

import contextlib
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


class Slots:
    """Tracks the tenant and prompt cached in each of the library's slots. Thread-safe."""

    def __init__(self, count: int) -> None:
        self._lock = threading.Lock()
        self._all = frozenset(range(count))
        self._free = dict.fromkeys(range(count), _Cached())  # the longest unused comes first

    @contextlib.contextmanager
    def take(self, tenant: str, prompt: str = "") -> Generator[tuple[int, bool]]:
        """Return a free slot, and whether its cache belongs to the same tenant and may be reused.

        The slot whose conversation `prompt` continues is preferred. A new conversation replaces the least
        recently used one. This never waits, so the caller must admit no more requests than there are slots.
        """
        with self._lock:
            if not self._free:
                raise EngineError("more requests than slots")

            reusable = self._reusable_characters(tenant, prompt)
            slot = self._best_for_cache(prompt, reusable)
            slot = self._beside_busy(slot, reusable)
            del self._free[slot]

        try:
            yield slot, slot in reusable
        finally:
            with self._lock:
                self._free[slot] = _Cached(tenant, prompt)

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

        return next(iter(self._free))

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
