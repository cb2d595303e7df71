"""How much of a model could have left a hub inside its answers, over the model's whole life there.

Everything is computed from the log and the auditor's reports; there is no counter that a new grant or a
reinstalled hub could reset. The ceiling takes every byte that the hub counted. The estimate replaces the
bytes of audited hours by what the sampled answers could carry, scaled to all answers.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from mythos.hub.backends.seeds import epoch_of
from mythos.units import Digest, Instant
from mythos.watch.audit import Batch, Report, hours_of
from mythos.watch.history import History

CHANNELS: Final = {
    "tokens": "choice of re-checked tokens",
    "retries": "trying prompts against a known seed key",
    "lengths": "lengths and token counts",
    "unchecked-text": "text that cannot be re-checked",
    "logprobs-and-errors": "log probabilities and error messages",
    "embeddings": "embeddings",
    "not-drawn": "altered answers that no sample drew",
    "log": "the hub's batch and usage statements",
    "unaudited": "all bytes of hours without a passed audit",
}

_DAYS_A_YEAR: Final = 365.25
_UNCHECKED_CHANNELS: Final = ("unchecked-text", "logprobs-and-errors", "embeddings")
_FEWEST_ANSWERS: Final = 200
_FEWEST_DAYS: Final = 7
"""With fewer answers or days an estimate is `thin`: it misses rare large answers, or the peaks of a week."""

_LEAST_LIMIT: Final = 1_000_000
"""Bytes a day below which no limit is advised: a few dozen streamed answers."""

_STATEMENT_BITS: Final = 256
"""The bits that an engine can influence in a statement of the hub: one digest, or a few counters."""


@dataclass(frozen=True, slots=True)
class Assumptions:
    """What the thief can do, and how long the owner wants a theft to take.

    Attributes:
        compression: how many times smaller than the file a useful copy is.
        tries: requests that the thief tries in private for each one that is logged.
        years: how long copying should take at least.
    """

    compression: float = 100
    tries: int = 1_000_000
    years: float = 10


@dataclass(frozen=True, slots=True)
class Leak:
    """The leak estimate for one model at one hub.

    Attributes:
        copy_bits: the size of a compressed copy.
        ceiling_bits: every byte in the usage statements, and the statements themselves.
        estimate_bits: the sum of `channels`.
        days: from the first answer until now; at least one hour.
        pending: answers whose hour has no usage statement yet; the ceiling lacks them.
        uncounted: those of them without a passed audit; the estimate lacks them too.
        years: how long stealing a copy takes at the estimated rate so far; None before any traffic.
        granted_years: how long it takes if every byte that the grant allows carries weights.
        safe_limit: the bytes a day at which it takes `Assumptions.years` even then.
        audited_limit: the same if traffic and audits stay as they were; None until an hour has both a passed
            audit and a usage statement.
        covered_share: the share of the bytes sent that were re-checkable answers in batches that passed.
        rechecked: the answers on which the estimate rests; `thin` if they or the `days` are few.
        needed_limit: the lowest limit that the hub's traffic allows: its busiest day's bytes, or a floor.
        advised_limit: `safe_limit`, or else `audited_limit` if the estimate is not thin; None if both are
            below `needed_limit`.
    """

    copy_bits: int
    ceiling_bits: int
    estimate_bits: int
    channels: dict[str, int]
    days: float
    answers: int
    pending: int
    uncounted: int
    years: float | None
    granted_limit: int | None
    granted_years: float | None
    safe_limit: int
    audited_limit: int | None
    covered_share: float
    rechecked: int
    thin: bool
    needed_limit: int
    advised_limit: int | None


def estimate(
    history: History,
    reports: Sequence[Report],
    weights: Digest,
    size: int,
    assumed: Assumptions,
    now: Instant,
) -> Leak:
    """Add up what could have leaked of the model with this digest and `size` in bytes.

    The result also says how long stealing a copy would take, and which daily egress limit to grant.
    """
    granted_limit = history.grant(weights).egress_bytes_per_day
    traffic = _Traffic(history, reports, weights)

    channels = traffic.bits_by_channel(assumed)
    leaked_bits = sum(channels.values())
    copy_bits = math.ceil(8 * size / assumed.compression)

    days = traffic.days_until(now)
    years = copy_bits / leaked_bits * days / _DAYS_A_YEAR if leaked_bits else None
    granted_years = copy_bits / 8 / granted_limit / _DAYS_A_YEAR if granted_limit else None

    tolerable_bits_a_day = copy_bits / (assumed.years * _DAYS_A_YEAR)
    safe_limit = int(tolerable_bits_a_day / 8)
    audited_limit = traffic.audited_limit(tolerable_bits_a_day, leaked_bits)
    needed_limit = max(_LEAST_LIMIT, traffic.busiest_day_bytes())

    rechecked = traffic.rechecked_answers()
    thin = rechecked < _FEWEST_ANSWERS or days < _FEWEST_DAYS
    advised_limit = _first_sufficient([safe_limit] if thin else [safe_limit, audited_limit], needed_limit)

    pending = traffic.batches_without_usage()
    uncounted = [batch for batch in pending if batch.index not in traffic.passed]

    return Leak(
        copy_bits=copy_bits,
        ceiling_bits=traffic.ceiling_bits(),
        estimate_bits=leaked_bits,
        channels=channels,
        days=days,
        answers=_count_answers(traffic.batches),
        pending=_count_answers(pending),
        uncounted=_count_answers(uncounted),
        years=years,
        granted_limit=granted_limit,
        granted_years=granted_years,
        safe_limit=safe_limit,
        audited_limit=audited_limit,
        covered_share=traffic.covered_share(),
        rechecked=rechecked,
        thin=thin,
        needed_limit=needed_limit,
        advised_limit=advised_limit,
    )


class _Traffic:
    """What a hub has logged for one model, and the audit that each of its batches passed, by log index."""

    def __init__(self, history: History, reports: Sequence[Report], weights: Digest) -> None:
        # Only other granted models are left out, so traffic under unknown weights counts too.
        other_models = history.grants.keys() - {weights}
        self.batches = [batch for batch in history.batches if batch.subject.digest not in other_models]
        self._usage = [usage for usage in history.usage if usage.subject.digest not in other_models]

        self._bytes_by_hour: Counter[int] = Counter()
        for usage in self._usage:
            self._bytes_by_hour[epoch_of(usage.predicate.from_)] += usage.predicate.bytes_out

        self.passed = _passed_audits(reports)  # by the batch's log index

        # An hour is audited only if every batch that touches it has passed.
        not_passed = [batch for batch in self.batches if batch.index not in self.passed]
        self._audited_hours = _hours_spanned(self.batches) - _hours_spanned(not_passed)

    def bits_by_channel(self, assumed: Assumptions) -> dict[str, int]:
        """Estimate the bits that could have leaked through each of `CHANNELS`."""
        channels = _audited_bits(self.batches, self.passed, assumed)
        channels["log"] = _STATEMENT_BITS * (len(self.batches) + len(self._usage))

        unaudited_hours = self._bytes_by_hour.keys() - self._audited_hours
        channels["unaudited"] = 8 * sum(self._bytes_by_hour[hour] for hour in unaudited_hours)
        return channels

    def ceiling_bits(self) -> int:
        """Count every bit that the hub has sent or logged."""
        logged_bytes = sum(statement.size for statement in (*self.batches, *self._usage))
        return 8 * (self._bytes_by_hour.total() + logged_bytes)

    def days_until(self, now: Instant) -> float:
        """Count the days since the first answer, and at least one hour."""
        statements = self.batches or self._usage
        began = min((statement.predicate.from_ for statement in statements), default=now)
        return max(now.since(began), 3600) / 86_400

    def audited_limit(self, tolerable_bits_a_day: float, leaked_bits: int) -> int | None:
        """Return the bytes a day that leak this much at the rate so far; None without audited usage."""
        if self._audited_hours.isdisjoint(self._bytes_by_hour):
            return None

        bytes_per_leaked_bit = self._bytes_by_hour.total() / max(leaked_bits, 1)
        # A byte leaks eight bits at most.
        return int(tolerable_bits_a_day * max(bytes_per_leaked_bit, 1 / 8))

    def busiest_day_bytes(self) -> int:
        bytes_by_day: Counter[int] = Counter()
        for hour, size in self._bytes_by_hour.items():
            bytes_by_day[hour // 24] += size
        return max(bytes_by_day.values(), default=0)

    def rechecked_answers(self) -> int:
        """Count the re-checked answers. An audit counts once, however many batches it covers."""
        by_audit = {report.entries: report.rechecked for report in self.passed.values()}
        return sum(by_audit.values())

    def batches_without_usage(self) -> list[Batch]:
        hours_with_usage = set(self._bytes_by_hour)
        return [batch for batch in self.batches if hours_with_usage.isdisjoint(_hours_spanned([batch]))]

    def covered_share(self) -> float:
        """Return the share of the bytes sent that were re-checkable answers in batches that passed.

        Bytes are logged only by the hour, so each hour's are divided evenly among its answers.
        """
        answers: Counter[int] = Counter()
        covered_answers: defaultdict[int, float] = defaultdict(float)
        for batch in self.batches:
            hour = epoch_of(batch.predicate.from_)
            answers[hour] += batch.predicate.count
            if report := self.passed.get(batch.index):
                covered_answers[hour] += batch.predicate.count * _recheckable_share(report)

        sizes = self._estimate_bytes_by_hour(answers)
        covered_bytes = 0.0
        for hour, covered in covered_answers.items():
            covered_bytes += sizes[hour] * covered / max(answers[hour], 1)
        return covered_bytes / max(sum(sizes.values()), 1)

    def _estimate_bytes_by_hour(self, answers: Counter[int]) -> dict[int, float]:
        """Return each hour's logged bytes. Where none are logged yet, assume answers of the mean size."""
        answers_with_usage = sum(answers[hour] for hour in self._bytes_by_hour)
        mean_size = self._bytes_by_hour.total() / answers_with_usage if answers_with_usage else 1.0

        sizes = {hour: count * mean_size for hour, count in answers.items()}
        sizes.update(self._bytes_by_hour)
        return sizes


def _recheckable_share(report: Report) -> float:
    checked_bytes = report.rechecked_bytes or report.tokens  # a token has a byte at least
    unchecked_bytes = sum(report.bits.get(channel, 0) for channel in _UNCHECKED_CHANNELS) / 8
    return checked_bytes / max(checked_bytes + unchecked_bytes, 1)


def _first_sufficient(limits: Sequence[int | None], needed: int) -> int | None:
    for limit in limits:
        if limit is not None and limit >= needed:
            return limit
    return None


def _count_answers(batches: Sequence[Batch]) -> int:
    return sum(batch.predicate.count for batch in batches)


def _hours_spanned(batches: Sequence[Batch]) -> set[int]:
    """Return the hours of these batches; at most a month for each, since the hub chose the times."""
    hours: set[int] = set()
    for batch in batches:
        hours.update(hours_of(batch.predicate)[: 24 * 31])
    return hours


def _passed_audits(reports: Sequence[Report]) -> dict[int, Report]:
    """The latest passed audit of each batch, by log index. A later pass does not undo an alarm.

    The audit of a stock engine does not count: it says nothing of how tokens were chosen.
    """
    passed: dict[int, Report] = {}
    with_alarm: set[int] = set()

    for report in reports:
        is_of_stock_engine = report.limit is not None
        if report.is_alarm:
            with_alarm.update(report.entries)
        elif report.verdict == "licensed-model" and not is_of_stock_engine:
            passed |= dict.fromkeys(report.entries, report)

    return {index: report for index, report in passed.items() if index not in with_alarm}


def _audited_bits(
    batches: Sequence[Batch], passed: dict[int, Report], assumed: Assumptions
) -> dict[str, int]:
    """Scale what the sampled answers could leak to all answers of the batches that passed.

    The result has each of `CHANNELS`. Two are added to what the reports measured: a thief's `retries` for
    each re-checked answer, and altered answers that were `not-drawn`.
    """
    totals = dict.fromkeys(CHANNELS, 0.0)
    answers_not_drawn = 0.0
    lowest_rate = 1.0
    largest_answer = 0

    for batch in batches:
        report = passed.get(batch.index)
        if report is None:
            continue

        count = batch.predicate.count
        for channel, bits in report.bits.items():
            totals[channel] += bits * count / report.sampled
        totals["retries"] += math.log2(assumed.tries) * report.rechecked * count / report.sampled

        sampling_rate = report.sampled / report.answers
        answers_not_drawn += count * (1 - sampling_rate)
        lowest_rate = min(lowest_rate, sampling_rate)
        largest_answer = max(largest_answer, report.largest_answer)

    # With 95 % probability one of 3 / rate altered answers is drawn, across any number of audits.
    totals["not-drawn"] = min(answers_not_drawn, 3 / lowest_rate) * largest_answer
    return {channel: math.ceil(bits) for channel, bits in totals.items()}
