"""How often a hub writes into the log about its traffic, however much there is of it.

    pace = Pace(every=45, saved=60)
    rest = pace.rest(now)                # 0.0: an entry may be written now
    pace = pace.spent(now)               # one was

An entry comes due every so many seconds, and a hub that was quiet has some saved: those it writes at once. So
a quiet hub proves an answer within a second, and a busy one gathers a window's answers under one root.
"""

from __future__ import annotations

from dataclasses import dataclass, replace


@dataclass(frozen=True, slots=True)
class Pace:
    """A value; `spent` gives the next one.

    Attributes:
        every: seconds in which one entry comes due.
        saved: how many may be saved up.
        full: when all of them are saved again, on the caller's clock.
    """

    every: float
    saved: int
    full: float = float("-inf")

    def rest(self, now: float) -> float:
        """Seconds until an entry may be written; 0.0 when one may be now."""
        return max(0.0, self.full - now - self.every * (self.saved - 1))

    def spent(self, now: float) -> Pace:
        """The pace after an entry was written now."""
        return replace(self, full=max(self.full, now) + self.every)
