"""Make rules judge the largest figure of training compute, whether it was logged or stated.

A file of facts is only one source. `mythos.compute.known` adds up the others, as each rule's `counts:` says.
This module binds that count to every comparison of compute, so the evaluator needs no second input.

    pack = with_compute(shipped(), known.counted)
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from typing import Final, TypeVar, cast

from mythos.regimes.instrument import Condition, Counts, Instrument
from mythos.regimes.pack import Pack
from mythos.regimes.truth import ValueRange

TOTALS: Final = frozenset(
    {"ops", "flop", "operations", "floating_operations"}
    | {"operations_with_base", "operations_with_synthetic", "cumulative_flop"}
)
"""The facts that stand for a model's training compute. They differ in what they take from a file of facts."""

ADJUST: Final = "adjust"
"""The parameter of a comparison that holds, by fact, a function from the stated value to the judged one."""

ADDED: Final = frozenset({"mod_ops", "mod_flop"})
"""The facts that stand for what was spent on modifying another model."""

_OWN_TRAINING: Final = Counts(unit="operations", later_training="counted")
"""What a rule without `counts:` surely counts. Whether it counts anything else is unsettled."""

_OPEN_COUNT: Final = "the logged count of compute lies on both sides of the threshold"

_C = TypeVar("_C", bound=Condition)


@dataclass(frozen=True, slots=True)
class CountedCompute:
    """The operations that one rule counts.

    Attributes:
        least: what surely counts.
        most: the most that the known figures can add up to.
        is_open: a figure is missing or incomplete, so the truth may be above `most`.
        review: what the rule's text leaves open.
    """

    least: int
    most: int
    is_open: bool
    review: tuple[str, ...] = ()

    @property
    def as_range(self) -> ValueRange:
        """The count as the value of a fact."""
        if self.is_open:
            return ValueRange(Fraction(self.least), None, frozenset({"ops"}))
        return ValueRange(Fraction(self.least), Fraction(self.most), review=self.review or (_OPEN_COUNT,))


def with_compute(
    pack: Pack, count: Callable[[Counts], CountedCompute], added: CountedCompute | None = None
) -> Pack:
    """Return the pack with rules that judge the larger of a stated figure and the counted one.

    Args:
        pack: the rules.
        count: adds up a model's compute as a rule's `counts:` says.
        added: what was spent on modifying another model, if these weights were made from one.
    """

    def adjusted(rule: Instrument, comparison: Condition) -> Condition:
        if comparison.fact in TOTALS:
            total = count(rule.counts or _OWN_TRAINING)
            return with_adjustment(comparison, partial(larger, total))
        if comparison.fact in ADDED and added is not None:
            return with_adjustment(comparison, partial(larger, added))
        return about_a_model(comparison)

    rules = tuple(with_comparisons(rule, partial(adjusted, rule)) for rule in pack.instruments)
    return replace(pack, instruments=rules)


def with_adjustment(comparison: _C, adjust: Callable[[ValueRange], ValueRange]) -> _C:
    """Return a comparison that passes its fact's value through `adjust`."""
    return replace(comparison, with_={**comparison.with_, ADJUST: {comparison.fact: adjust}})


def about_a_model(comparison: Condition) -> Condition:
    """Make a rule see the model, even if the facts describe only a cluster and state no compute."""
    if comparison.fact != "subject_of_question":
        return comparison

    def including_model(subject: ValueRange) -> ValueRange:
        return ValueRange.of("both") if subject.low == "cluster" else subject

    return with_adjustment(comparison, including_model)


def with_comparisons(rule: Instrument, change: Callable[[Condition], Condition]) -> Instrument:
    """Return the rule with `change` applied to each comparison in its clauses and its obligations."""

    def changed(condition: _C) -> _C:
        if condition.fact:
            return cast("_C", change(condition))

        all_of = tuple(map(changed, condition.all_of))
        any_of = tuple(map(changed, condition.any_of))
        return replace(condition, all_of=all_of, any_of=any_of)

    clauses = tuple(map(changed, rule.clauses))
    duties = tuple(replace(duty, when=duty.when and changed(duty.when)) for duty in rule.obligations)
    return replace(rule, clauses=clauses, obligations=duties)


def larger(counted: CountedCompute, stated: ValueRange) -> ValueRange:
    """Combine a count with a stated figure, so that neither can lower the other.

    Each bound is the higher of the two, and a side that has no figure leaves the other as it is. If the count
    may exceed the stated figure, the result carries a point for a lawyer.
    """
    if counted.is_open and not counted.most:  # the log has no figure at all
        return stated

    terms = (*stated.terms, ("stated", str(stated)), ("known from the log", str(counted.as_range)))
    if not stated.stated:
        needs = stated.needs if counted.is_open else frozenset[str]()
        return replace(counted.as_range, needs=needs, terms=terms)

    low = max(cast("Fraction", stated.low or Fraction(0)), Fraction(counted.least))
    stated_high = cast("Fraction | None", stated.high)

    # A stated total covers what the log lacks, unless it is below what the log has already.
    unbounded = ValueRange(low, None, stated.needs or frozenset({"ops"}), stated.review, terms)
    if stated_high is None:
        return unbounded
    if counted.is_open and stated_high < counted.least:
        return unbounded

    review = stated.review
    if counted.most > stated_high:
        review += counted.review or (_OPEN_COUNT,)

    high = max(stated_high, Fraction(counted.most))
    return ValueRange(low, high, stated.needs, review, terms)
