"""Computes how the outcomes of legal rules (instruments) vary with the date and with training compute."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from fractions import Fraction
from itertools import pairwise
from typing import NamedTuple, cast

from mythos.regimes.changes import check_date_order, days_of_change
from mythos.regimes.derived import TRAINING, inputs_of, operations
from mythos.regimes.determine import determine
from mythos.regimes.evaluation import MAY_APPLY, Finding
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import Condition, Instrument
from mythos.regimes.pack import Pack
from mythos.regimes.scalar import text


@dataclass(frozen=True, slots=True)
class Span:
    """An outcome over a range of ordinal days or powers of ten of operations. `says` labels the start."""

    low: float
    high: float
    outcome: str
    says: str


@dataclass(frozen=True, slots=True)
class Row:
    """One instrument over time, at the model's own compute, and over compute, on one day."""

    instrument: Instrument
    time: tuple[Span, ...]
    compute: tuple[Span, ...]

    @property
    def alive(self) -> bool:
        """Whether the instrument applies, or might apply, in any span."""
        return any(span.outcome in MAY_APPLY for span in (*self.time, *self.compute))


class _Sample(NamedTuple):
    """The findings of all rules, which hold on an axis from `low` to `high`."""

    low: float
    high: float
    label: str
    findings: tuple[Finding, ...]


def sweep(
    facts: Mapping[str, object],
    on: date,
    first: date,
    last: date,
    pack: Pack,
    powers: tuple[int, int] = (22, 27),
) -> tuple[Row, ...]:
    """Evaluate each instrument between two dates, and for training compute between two powers of ten.

    Rules are evaluated at every date and threshold where one changes, and between thresholds, not on a grid.

    Raises:
        InputError: the first day is not before the last, or a fact is wrong.
    """
    check_date_order(first, last)
    over_time = _samples_over_time(facts, first, last, pack)
    over_compute = _samples_over_compute(facts, on, pack, powers)

    return tuple(
        Row(instrument, time=_spans_of_rule(index, over_time), compute=_spans_of_rule(index, over_compute))
        for index, instrument in enumerate(pack.instruments)
    )


def own_compute(facts: Mapping[str, object], pack: Pack) -> float | None:
    """The model's operations as a power of ten, where they are known."""
    total = operations(Facts.parse(facts, pack.vocabulary), {})
    if not total.known or total.low == 0:
        return None

    return math.log10(cast("Fraction", total.low))


def _samples_over_time(facts: Mapping[str, object], first: date, last: date, pack: Pack) -> list[_Sample]:
    """Evaluate the rules once for each period in which none of them changes."""
    days = sorted({first, *days_of_change(pack.instruments, first, last), last})

    samples: list[_Sample] = []
    for start, end in pairwise(days):
        findings = determine(facts, start, pack).findings
        samples.append(_Sample(start.toordinal(), end.toordinal(), str(start), findings))

    return samples


def _samples_over_compute(
    facts: Mapping[str, object], on: date, pack: Pack, powers: tuple[int, int]
) -> list[_Sample]:
    """Evaluate the rules exactly at each threshold of training compute, and halfway to the next.

    The stated training compute is replaced. A threshold gets a sample of no width, because some rules apply
    from it and others only above it. Positions are powers of ten.
    """
    other_facts = {name: value for name, value in facts.items() if name not in TRAINING}

    def findings_at(compute: Fraction) -> tuple[Finding, ...]:
        return determine({**other_facts, "ops": text(compute), "flop": text(compute)}, on, pack).findings

    samples: list[_Sample] = []
    for threshold, next_threshold in pairwise(_compute_thresholds(pack, *powers)):
        start = math.log10(threshold)
        end = math.log10(next_threshold)
        halfway = (threshold + next_threshold) / 2

        samples.append(_Sample(start, start, f"≥ {text(threshold)}", findings_at(threshold)))
        samples.append(_Sample(start, end, f"> {text(threshold)}", findings_at(halfway)))

    return samples


def _compute_thresholds(pack: Pack, low_power: int, high_power: int) -> list[Fraction]:
    """List two powers of ten, and every threshold of training compute between them, in order."""
    lowest, highest = sorted(Fraction(10**power) for power in (low_power, high_power))

    thresholds = {lowest, highest}
    for rule in pack.instruments:
        for _, comparison in rule.leaves():
            if _is_compute_threshold(comparison) and lowest < comparison.value < highest:
                thresholds.add(comparison.value)

    return sorted(thresholds)


def _is_compute_threshold(comparison: Condition) -> bool:
    inputs = inputs_of(comparison.fact)
    reads_compute = "ops" in inputs or "flop" in inputs
    return reads_compute and isinstance(comparison.value, Fraction)


def _spans_of_rule(rule_index: int, samples: Sequence[_Sample]) -> tuple[Span, ...]:
    """Return one rule's outcomes along an axis. Neighbours with the same outcome become one span."""
    spans: list[Span] = []
    for sample in samples:
        outcome = sample.findings[rule_index].outcome
        if spans and spans[-1].outcome == outcome:
            spans[-1] = replace(spans[-1], high=sample.high)
        else:
            spans.append(Span(sample.low, sample.high, outcome, sample.label))

    return tuple(spans)
