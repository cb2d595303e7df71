"""A token bucket, for every limit on a rate."""

from __future__ import annotations


class TokenBucket:
    """Holds up to `capacity` tokens, of which one comes back every `interval` seconds. It begins full.

    Times are seconds on the caller's clock. Taking more than there is leaves a debt, which must refill first.
    """

    __slots__ = ("_at", "_capacity", "_interval", "_level")

    def __init__(self, capacity: float, interval: float) -> None:
        self._capacity = capacity
        self._interval = interval
        self._level = float(capacity)
        self._at = float("-inf")

    @classmethod
    def per_minute(cls, limit: int) -> TokenBucket:
        """Make a bucket that allows `limit` a minute, all of them at once if it is full."""
        return cls(limit, 60 / limit if limit else float("inf"))

    def level(self, now: float) -> float:
        """Return the number of available tokens; negative while there is a debt."""
        return min(self._capacity, self._level + max(0.0, now - self._at) / self._interval)

    def wait_time(self, now: float, tokens: float = 1) -> float:
        """Return the seconds until `tokens` are available; 0.0 if they already are."""
        return max(0.0, (tokens - self.level(now)) * self._interval)

    def take(self, now: float, tokens: float = 1) -> None:
        """Take tokens, going into debt if too few are available."""
        self._level = self.level(now) - tokens
        self._at = now
