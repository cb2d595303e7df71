"""Rate limits for each API key: requests and tokens a minute, and concurrent answers.

The limits per minute are token buckets. An answer's tokens are known only when it ends, so a key may begin
one while its allowance is above zero, and then waits until any overdraft is refilled. Running answers count
with their expected size, so requests sent at once get no more than requests sent one after the other.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from typing import Final

from mythos._base.bucket import TokenBucket
from mythos.hub.protocol.errors import ApiError, Problem


@dataclass(frozen=True, slots=True)
class Quota:
    """The limits of a key; `None` is no limit.

    Attributes:
        requests: how many requests may begin in a minute.
        tokens: how many prompt and output tokens may be used in a minute.
        at_once: answers at the same time, those that wait for a turn included.
    """

    requests: int | None = None
    tokens: int | None = None
    at_once: int | None = None


NO_QUOTA: Final = Quota()
_UNLIMITED: Final = nullcontext()


class Quotas:
    """Tracks each key's recent use, in memory only, so a restart resets it."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._requests: dict[str, TokenBucket] = {}
        self._tokens: dict[str, TokenBucket] = {}
        self._live: dict[str, list[Callable[[], int]]] = {}

    def request(
        self, key: str, quota: Quota, expected: Callable[[], int] = int
    ) -> AbstractContextManager[None]:
        """Count a request against its key during the block. `expected` returns an estimate of its tokens.

        Raises:
            ApiError: the key is at one of its limits.
        """
        return _UNLIMITED if quota is NO_QUOTA else self._limited(key, quota, expected)

    @contextmanager
    def _limited(self, key: str, quota: Quota, expected: Callable[[], int]) -> Generator[None]:
        self._check(key, quota)
        live = self._live.setdefault(key, [])
        live.append(expected)
        try:
            yield
        finally:
            live.remove(expected)
            if not live:
                del self._live[key]

    def spend(self, key: str, tokens: int) -> None:
        """Count the tokens of an answer that has ended."""
        if key in self._tokens:
            self._tokens[key].take(self._clock(), tokens)

    def _check(self, key: str, quota: Quota) -> None:
        now = self._clock()
        live = self._live.get(key, ())
        if quota.at_once is not None and len(live) >= quota.at_once:
            raise _over(f"{quota.at_once} answers at once", 1)
        if quota.tokens is not None:
            bucket = self._tokens.setdefault(key, TokenBucket.per_minute(quota.tokens))
            if seconds := bucket.wait_time(now):
                raise _over(f"{quota.tokens} tokens a minute", seconds)
            if bucket.level(now) - sum(expected() for expected in live) < 1:
                # The running answers may end soon, with fewer tokens than expected, so the wait is short.
                raise _over(f"{quota.tokens} tokens a minute, which its running answers may take", 2)
        if quota.requests is not None:
            bucket = self._requests.setdefault(key, TokenBucket.per_minute(quota.requests))
            if seconds := bucket.wait_time(now):
                raise _over(f"{quota.requests} requests a minute", seconds)
            bucket.take(now)


def _over(limit: str, seconds: float) -> ApiError:
    message = f"This key is limited to {limit}."
    retry = max(1, math.ceil(seconds))
    return ApiError(Problem(429, message, "rate_limit_exceeded", kind="rate_limit_error", retry=retry))
