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
from mythos.regimes.truth import Seen

TOTALS: Final = frozenset(
    {"ops", "flop", "operations", "floating_operations"}
    | {"operations_with_base", "operations_with_synthetic", "cumulative_flop"}
)
"""The facts that stand for a model's training compute. They differ in what they take from a file of facts."""

ADJUST: Final = "adjust"
"""The parameter of a comparison that holds, by fact, a function from the stated value to the judged one."""

_ADDED: Final = frozenset({"mod_ops", "mod_flop"})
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
    def seen(self) -> Seen:
        """The count as the value of a fact."""
        if self.is_open:
            return Seen(Fraction(self.least), None, frozenset({"ops"}))
        return Seen(Fraction(self.least), Fraction(self.most), review=self.review or (_OPEN_COUNT,))


def with_compute(
    pack: Pack, count: Callable[[Counts], CountedCompute], added: CountedCompute | None = None
) -> Pack:
    """Return the pack with rules that judge the larger of a stated figure and the counted one.

    Args:
        pack: the rules.
        count: adds up a model's compute as a rule's `counts:` says.
        added: what was spent on modifying another model, if these weights were made from one.
    """

    def adjusted(rule: Instrument, leaf: Condition) -> Condition:
        if leaf.fact in TOTALS:
            return adjusting(leaf, partial(larger, count(rule.counts or _OWN_TRAINING)))
        if leaf.fact in _ADDED and added is not None:
            return adjusting(leaf, partial(larger, added))
        return about_a_model(leaf)

    rules = tuple(with_comparisons(rule, partial(adjusted, rule)) for rule in pack.instruments)
    return replace(pack, instruments=rules)


def adjusting(leaf: _C, adjust: Callable[[Seen], Seen]) -> _C:
    """Return a comparison that passes its fact's value through `adjust`."""
    return replace(leaf, with_={**leaf.with_, ADJUST: {leaf.fact: adjust}})


def about_a_model(leaf: Condition) -> Condition:
    """Make a rule see the model, even if the facts describe only a cluster and state no compute."""
    if leaf.fact != "subject_of_question":
        return leaf
    return adjusting(leaf, lambda stated: Seen.of("both") if stated.low == "cluster" else stated)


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


def larger(counted: CountedCompute, stated: Seen) -> Seen:
    """Combine a count with a stated figure, so that neither can lower the other."""
    if counted.is_open and not counted.most:
        return stated

    terms = (*stated.terms, ("stated", str(stated)), ("known from the log", str(counted.seen)))
    if not stated.stated:
        needs = stated.needs if counted.is_open else frozenset[str]()
        return replace(counted.seen, needs=needs, terms=terms)

    low = max(cast("Fraction", stated.low or Fraction(0)), Fraction(counted.least))
    stated_high = cast("Fraction | None", stated.high)

    # A stated total covers what the log lacks, unless it is below what the log has already.
    if stated_high is None or (counted.is_open and stated_high < counted.least):
        return Seen(low, None, stated.needs or frozenset({"ops"}), stated.review, terms)

    review = stated.review
    if counted.most > stated_high:
        review += counted.review or (_OPEN_COUNT,)
    return Seen(low, max(stated_high, Fraction(counted.most)), stated.needs, review, terms)
