"""How much of a model could have left a hub inside its answers, over the model's whole life there.

Everything is computed from the log and the auditor's reports; there is no counter that a new grant or a
reinstalled hub could reset. The ceiling takes every byte that the hub counted. The estimate replaces the
bytes of audited hours by what the sampled answers could carry, scaled to all answers.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from mythos.hub.backends.seeds import epoch_of
from mythos.units import Digest, Instant
from mythos.watch.audit import Batch, Report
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
_UNCHECKED: Final = ("unchecked-text", "logprobs-and-errors", "embeddings")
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
    """Add up what could have leaked of the model with this digest and `size` in bytes."""
    granted = history.grant(weights).egress_bytes_per_day
    others = history.grants.keys() - {weights}
    batches = [one for one in history.batches if one.subject.digest not in others]
    usage = [one for one in history.usage if one.subject.digest not in others]
    sent: defaultdict[int, int] = defaultdict(int)
    for one in usage:
        sent[epoch_of(one.predicate.from_)] += one.predicate.bytes_out
    passed = _passed(reports)
    audited = {hour for one in batches for hour in _hours(one)}
    audited -= {hour for one in batches if one.index not in passed for hour in _hours(one)}
    pending = [one for one in batches if not any(hour in sent for hour in _hours(one))]

    channels = _audited_bits(batches, passed, assumed)
    channels["log"] = _STATEMENT_BITS * (len(batches) + len(usage))
    channels["unaudited"] = 8 * sum(count for hour, count in sent.items() if hour not in audited)
    total = sum(channels.values())
    copy = math.ceil(8 * size / assumed.compression)
    began = min((one.predicate.from_ for one in batches or usage), default=now)
    days = max(now.since(began), 3600) / 86_400
    bits_a_day = copy / (assumed.years * _DAYS_A_YEAR)
    bytes_a_bit = max(sum(sent.values()) / max(total, 1), 1 / 8)
    safe = int(bits_a_day / 8)
    with_audits = int(bits_a_day * bytes_a_bit) if audited & sent.keys() else None
    rechecked = sum({report.entries: report.rechecked for report in passed.values()}.values())
    thin = rechecked < _FEWEST_ANSWERS or days < _FEWEST_DAYS
    by_day: defaultdict[int, int] = defaultdict(int)
    for hour, count in sent.items():
        by_day[hour // 24] += count
    needed = max([_LEAST_LIMIT, *by_day.values()])
    livable = (limit for limit in (safe, None if thin else with_audits) if limit and limit >= needed)
    return Leak(
        copy_bits=copy,
        ceiling_bits=8 * (sum(sent.values()) + sum(one.size for one in (*batches, *usage))),
        estimate_bits=total,
        channels=channels,
        days=days,
        answers=sum(one.predicate.count for one in batches),
        pending=sum(one.predicate.count for one in pending),
        uncounted=sum(one.predicate.count for one in pending if one.index not in passed),
        years=copy / total * days / _DAYS_A_YEAR if total else None,
        granted_limit=granted,
        granted_years=copy / 8 / granted / _DAYS_A_YEAR if granted else None,
        safe_limit=safe,
        audited_limit=with_audits,
        covered_share=_covered_share(batches, passed, sent),
        rechecked=rechecked,
        thin=thin,
        needed_limit=needed,
        advised_limit=next(livable, None),
    )


def _covered_share(batches: Sequence[Batch], passed: dict[int, Report], sent: Mapping[int, int]) -> float:
    """Average the hours' shares of re-checkable bytes, weighted by logged usage or else by answers."""
    answers: defaultdict[int, int] = defaultdict(int)
    covered: defaultdict[int, float] = defaultdict(float)
    for batch in batches:
        hour = epoch_of(batch.predicate.from_)
        count = batch.predicate.count
        answers[hour] += count
        if (report := passed.get(batch.index)) is not None:
            checked = report.rechecked_bytes or report.tokens  # a token has a byte at least
            unchecked = sum(report.bits.get(channel, 0) for channel in _UNCHECKED) / 8
            covered[hour] += count * checked / max(checked + unchecked, 1)
    stated = sum(count for hour, count in answers.items() if hour in sent)
    mean = sum(sent.values()) / stated if stated else 1
    sizes = {hour: count * mean for hour, count in answers.items()} | dict(sent)
    return sum(sizes[hour] * count / max(answers[hour], 1) for hour, count in covered.items()) / max(
        sum(sizes.values()), 1
    )


def _hours(batch: Batch) -> range:
    """The hours that a batch spans; at most a month, since the hub chose the times."""
    return range(epoch_of(batch.predicate.from_), epoch_of(batch.predicate.until) + 1)[: 24 * 31]


def _passed(reports: Sequence[Report]) -> dict[int, Report]:
    """The latest passed audit of each batch, by log index. A later pass does not undo an alarm.

    The audit of a stock engine does not count: it says nothing of how tokens were chosen.
    """
    alarms = {
        index
        for one in reports
        if one.verdict not in {"licensed-model", "incomplete"}
        for index in one.entries
    }
    return {
        index: one
        for one in reports
        if one.verdict == "licensed-model" and one.limit is None
        for index in one.entries
        if index not in alarms
    }


def _audited_bits(
    batches: Sequence[Batch], passed: dict[int, Report], assumed: Assumptions
) -> dict[str, int]:
    bits = dict.fromkeys(CHANNELS, 0.0)
    not_drawn = 0.0
    rate = 1.0
    largest = 0
    for batch in batches:
        if (report := passed.get(batch.index)) is None:
            continue
        count = batch.predicate.count
        share = report.sampled / report.answers
        for channel, value in report.bits.items():
            bits[channel] += value * count / report.sampled
        bits["retries"] += math.log2(assumed.tries) * report.rechecked * count / report.sampled
        not_drawn += count * (1 - share)
        rate = min(rate, share)
        largest = max(largest, report.largest_answer)
    # With 95 % probability one of 3 / rate altered answers is drawn, across any number of audits.
    bits["not-drawn"] = min(not_drawn, 3 / rate) * largest
    return {channel: math.ceil(value) for channel, value in bits.items()}
