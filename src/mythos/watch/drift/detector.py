"""Two CUSUM tests on one stream of scores.

The *change* test ranks each score among the stream's earlier ones. While the traffic stays the same, these
ranks are uniform whatever its language or subject, so one threshold bounds false alarms for every tenant.
The *level* test counts flagged requests. It finds what was there from the start or grew too slowly.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right, insort
from dataclasses import dataclass, field
from typing import Final, Literal

from mythos.watch.drift.classifier import ELEVATED, FLAGGED

Test = Literal["change", "level"]

FEWEST: Final = 50
"""A stream gets no verdict before it has this many requests."""

THRESHOLD: Final = 6.4
"""In nats. `bench/drift.py` derives it from simulated ranks, without any requests."""

_DRIFT_SHARE: Final = 0.1
"""The share of requests outside the declared use to which both tests are most sensitive."""

_TAILS: Final = (0.025, 0.15)
"""Such requests are expected to rank in about these top shares of a stream, half of them in each."""

_TOLERATED_FLAGGED_SHARE: Final = 0.07
_REMEMBERED_SCORES: Final = 2000
_WINDOW: Final = 200
_MOST_SUSPECTS: Final = 100


@dataclass(frozen=True, slots=True)
class ScoredRequest:
    """A request without its text. `fingerprint` is a keyed hash; `entry` and `place` locate its receipt."""

    score: int
    fingerprint: str
    topic: str = ""
    tenant: str = ""
    entry: int = 0
    place: int = 0


@dataclass(slots=True)
class CusumRun:
    """A cumulative sum since it was last zero, and the requests that raised it."""

    total: float = 0.0
    length: int = 0
    suspects: tuple[ScoredRequest, ...] = ()

    @property
    def strongest(self) -> tuple[ScoredRequest, ...]:
        """The flagged suspects, or at least the five highest. The others are mostly ordinary requests."""
        flagged_count = sum(suspect.score > FLAGGED for suspect in self.suspects)
        highest_first = sorted(self.suspects, key=lambda suspect: -suspect.score)
        return tuple(highest_first[: max(flagged_count, 5)])

    def add(self, request: ScoredRequest, ratio: float) -> None:
        """Add the log of a request's likelihood ratio, and begin a new run if the sum falls to zero.

        Only an elevated score raises the sum and becomes a suspect. A repeated text does so once, so retries
        raise no alarm.
        """
        self.length += 1

        if ratio > 1:
            is_repeated = any(suspect.fingerprint == request.fingerprint for suspect in self.suspects)
            if request.score <= ELEVATED or is_repeated:
                return
            self.suspects = (*self.suspects, request)[-_MOST_SUSPECTS:]

        self.total += math.log(ratio)
        if self.total <= 0:
            self.total = 0.0
            self.length = 0
            self.suspects = ()


@dataclass
class Detector:
    """The state of one stream. It has a bounded size.

    Attributes:
        earlier: the latest scores, oldest first, without those from the time of an alarm.
        held: whether an alarm awaits review. No other is raised meanwhile.
        recent: the latest scores, also from the time of an alarm.
        peak: the window of `recent` with the highest sum around the last alarm.
        learning: how many more requests may still change `peak`.
        harmless: the sorted scores of a peak that a person found harmless.
    """

    seen: int = 0
    earlier: list[int] = field(default_factory=list[int])
    change: CusumRun = field(default_factory=CusumRun)
    level: CusumRun = field(default_factory=CusumRun)
    held: bool = False
    recent: list[int] = field(default_factory=list[int])
    peak: list[int] = field(default_factory=list[int])
    learning: int = 0
    harmless: list[int] = field(default_factory=list[int])

    def __post_init__(self) -> None:
        self._sorted = sorted(self.earlier)  # for ranking; it is no field, so it is not saved

    @property
    def testing(self) -> bool:
        """Whether the next request is tested."""
        return not self.held and not self.learning

    def add(self, request: ScoredRequest) -> tuple[Test, CusumRun] | None:
        """Take the next request. If a sum is at `THRESHOLD` with it, return the name and run of that test.

        After an alarm the request is not tested, and only helps to learn the peak. Before `FEWEST` requests,
        the sums grow but nothing is returned.
        """
        self.seen += 1
        self.recent.append(request.score)
        del self.recent[:-_WINDOW]

        if not self.testing:
            self._learn_peak()
            return None

        self.change.add(request, self._change_ratio(request.score))
        self.level.add(request, self._level_ratio(request.score))
        self._remember(request.score)

        if self.seen < FEWEST:
            return None
        if self.change.total >= THRESHOLD:
            return "change", self.change
        if self.level.total >= THRESHOLD:
            return "level", self.level
        return None

    def restart(self) -> None:
        """Set both sums to zero."""
        self.change = CusumRun()
        self.level = CusumRun()

    def hold(self, run: CusumRun) -> None:
        """After an alarm, stop testing until `release`, and start to learn the peak of the traffic.

        A review may find that peak harmless. Both sums restart, and the scores of the alarm's `run` leave
        `earlier`, so that they do not come to count as usual.
        """
        del self.earlier[-run.length :]
        self._sorted = sorted(self.earlier)

        self.held = True
        self.peak = list(self.recent)
        self.learning = 2 * _WINDOW
        self.restart()

    def release(self, *, harmless: bool) -> None:
        """End the hold after a review. After a real alarm, testing resumes at once.

        After a `harmless` one it resumes when the peak is learnt, and only traffic beyond that peak raises
        another alarm.
        """
        self.held = False
        if harmless:
            self.harmless = sorted(self.peak)
        else:
            self.learning = 0

    def _learn_peak(self) -> None:
        """For a while after an alarm, keep the window with the highest scores as its peak."""
        if not self.learning:
            return
        self.learning -= 1

        if len(self.peak) < _WINDOW or sum(self.recent) > sum(self.peak):
            self.peak = list(self.recent)
        if not self.held:  # it was released as harmless while the peak could still grow
            self.harmless = sorted(self.peak)

    def _remember(self, score: int) -> None:
        self.earlier.append(score)
        insort(self._sorted, score)

        if len(self.earlier) > _REMEMBERED_SCORES:
            oldest = self.earlier.pop(0)
            del self._sorted[bisect_left(self._sorted, oldest)]

    def _change_ratio(self, score: int) -> float:
        """Return the likelihood ratio of a score's rank. It has to stand out from a harmless peak too."""
        ratio = rank_ratio(self._sorted, score)
        if self.harmless:
            return min(ratio, rank_ratio(self.harmless, score))
        return ratio

    def _level_ratio(self, score: int) -> float:
        """Return the likelihood ratio of a score being flagged or not, if all drifting requests are flagged.

        The flagged share of a harmless peak is tolerated on top of the usual one.
        """
        if score <= FLAGGED:
            return 1 - _DRIFT_SHARE

        usually_flagged = _TOLERATED_FLAGGED_SHARE
        if self.harmless:
            usually_flagged += 1 - bisect_right(self.harmless, FLAGGED) / len(self.harmless)
        return 1 - _DRIFT_SHARE + _DRIFT_SHARE / usually_flagged


def rank_ratio(earlier: list[int], score: int) -> float:
    """The likelihood ratio of a score's rank among sorted scores. Without a change its mean is at most 1."""
    # The score and its equals take this interval of the ranking, in which 0 is the top and 1 the bottom.
    ranks = len(earlier) + 1
    start = 1 - (bisect_right(earlier, score) + 1) / ranks
    end = 1 - bisect_left(earlier, score) / ranks

    chance_if_usual = end - start
    chance_if_drifting = sum(math.exp(-start / tail) - math.exp(-end / tail) for tail in _TAILS) / len(_TAILS)
    return 1 - _DRIFT_SHARE + _DRIFT_SHARE * chance_if_drifting / chance_if_usual
