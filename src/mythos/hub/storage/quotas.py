"""What one key may take: requests and tokens a minute, answers at once.

A minute's allowance comes back steadily. Tokens are known when an answer ends, so a key whose allowance is
above zero may begin one, and what it took too much is waited for before the next.
"""

from __future__ import annotations

import math
import time
from collections import defaultdict
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from mythos.hub.protocol.fields import Problem


@dataclass(frozen=True, slots=True)
class Quota:
    """The limits of a key; `None` is no limit.

    Attributes:
        requests: that may begin within a minute.
        tokens: of prompts and answers within a minute.
        at_once: answers at the same time, those that wait for a turn included.
    """

    requests: int | None = None
    tokens: int | None = None
    at_once: int | None = None


NO_QUOTA: Final = Quota()


class OverError(Exception):
    """The key took what it may; carries what to answer."""

    def __init__(self, what: str, limit: int, seconds: float) -> None:
        super().__init__(what)
        message = f"This key is limited to {limit} {what}."
        retry = max(1, math.ceil(seconds))
        self.problem = Problem(429, message, "rate_limit_exceeded", kind="rate_limit_error", retry=retry)


class _Allowance:
    """A limit a minute of which what was taken comes back steadily."""

    def __init__(self, limit: int, now: float) -> None:
        self._limit, self._left, self._at = limit, float(limit), now

    def wait(self, need: float, now: float) -> float:
        """Seconds until `need` may be taken."""
        self._left = min(self._limit, self._left + (now - self._at) * self._limit / 60)
        self._at = now
        return max(0.0, (need - self._left) * 60 / self._limit)

    def take(self, amount: float) -> None:
        self._left -= amount


class Quotas:
    """What each key has taken lately. It starts anew with the hub."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._requests: dict[str, _Allowance] = {}
        self._tokens: dict[str, _Allowance] = {}
        self._live: defaultdict[str, int] = defaultdict(int)

    @contextmanager
    def request(self, key: str, quota: Quota) -> Generator[None]:
        """Hold one request of a key.

        Raises:
            OverError: it has taken what it may.
        """
        if quota != NO_QUOTA:
            self._check(key, quota)
        self._live[key] += 1
        try:
            yield
        finally:
            self._live[key] -= 1
            if not self._live[key]:
                del self._live[key]

    def spend(self, key: str, tokens: int) -> None:
        """Count the tokens of an answer that has ended."""
        if key in self._tokens:
            self._tokens[key].take(tokens)

    def _check(self, key: str, quota: Quota) -> None:
        now = self._clock()
        if quota.at_once is not None and self._live[key] >= quota.at_once:
            raise OverError("answers at once", quota.at_once, 1)
        if quota.tokens is not None:
            allowance = self._tokens.setdefault(key, _Allowance(quota.tokens, now))
            if seconds := allowance.wait(1, now):
                raise OverError("tokens a minute", quota.tokens, seconds)
        if quota.requests is not None:
            allowance = self._requests.setdefault(key, _Allowance(quota.requests, now))
            if seconds := allowance.wait(1, now):
                raise OverError("requests a minute", quota.requests, seconds)
            allowance.take(1)
