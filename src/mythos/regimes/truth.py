"""Three-valued logic for legal rules, over facts that may be known only as a range.

A comparison is `True` or `False` if all possible values of its operands agree, otherwise unknown (`None`). An
unknown result records the missing facts (`needs`) and the ambiguities in the legal text (`review`).
Conjunction and disjunction follow Kleene's logic.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any, Literal

from mythos.regimes.scalar import Scalar, text

Comparator = Literal["gt", "ge", "lt", "le", "eq", "ne", "in", "not_in"]


@dataclass(frozen=True, slots=True)
class ValueRange:
    """The possible range of a fact: `low == high` is a known value, `None` is no bound on that side.

    `needs`: facts that would narrow it. `review`: ambiguities in the legal text. `terms`: the inputs of a
    derived value. `stated`: whether the user stated anything about it.
    """

    low: Scalar | None = None
    high: Scalar | None = None
    needs: frozenset[str] = frozenset()
    review: tuple[str, ...] = ()
    terms: tuple[tuple[str, str], ...] = ()
    stated: bool = True

    @classmethod
    def of(cls, value: Scalar, *terms: tuple[str, str]) -> ValueRange:
        """A known value."""
        return cls(value, value, terms=terms)

    @classmethod
    def unknown(cls, *needs: str) -> ValueRange:
        """An unknown value, which the facts in `needs` would settle."""
        return cls(needs=frozenset(needs), stated=False)

    @property
    def known(self) -> bool:
        """Whether it can only be one value."""
        return self.low is not None and self.low == self.high

    def made_of(self, *terms: tuple[str, str]) -> ValueRange:
        """Return a copy with these inputs for the trace."""
        return replace(self, terms=terms)

    def __str__(self) -> str:
        if self.known:
            return text(self.low)

        has_bound = bool(self.low) or self.high is not None
        if has_bound:
            return f"{text(self.low)} to {text(self.high) or 'unknown'}"

        return "unsettled" if self.review and not self.needs else "unknown"


@dataclass(frozen=True, slots=True)
class Truth:
    """The result of a condition. If it is unknown (`None`), `needs` and `review` say why."""

    value: bool | None
    needs: frozenset[str] = frozenset()
    review: tuple[str, ...] = ()


def compare(actual: ValueRange, comparator: Comparator, against: ValueRange | tuple[Scalar, ...]) -> Truth:
    """Compare a fact's value with another value, or test its membership in a tuple of values."""
    if isinstance(against, tuple):
        answer = actual.low in against if actual.known else None
    elif comparator in {"gt", "le"}:
        answer = _is_above(actual, against)
    elif comparator in {"lt", "ge"}:
        answer = _is_above(against, actual)
    else:
        answer = _is_equal(actual, against)

    if answer is None:
        return unsettled([actual] if isinstance(against, tuple) else [actual, against])

    is_negated = comparator in {"le", "ge", "ne", "not_in"}  # "at most" is "not above", and so on
    return Truth(not answer if is_negated else answer)


def unsettled(parts: Iterable[ValueRange | Truth]) -> Truth:
    """Return an unknown result with the missing facts and the ambiguities of all parts."""
    parts = tuple(parts)
    ambiguities = dict.fromkeys(reason for part in parts for reason in part.review)
    return Truth(None, missing_facts(parts), tuple(ambiguities))


def missing_facts(parts: Iterable[ValueRange | Truth]) -> frozenset[str]:
    """Name the facts that any of these values or results lacks."""
    return frozenset(fact for part in parts for fact in part.needs)


def _is_above(left: ValueRange, right: ValueRange) -> bool | None:
    """Whether every value of `left` exceeds every value of `right` (True), or none does (False)."""
    if _exceeds(left.low, right.high):
        return True

    is_unbounded = left.high is None or right.low is None
    if is_unbounded or _exceeds(left.high, right.low):
        return None
    return False


def _exceeds(bound: Any, other_bound: Any) -> bool:
    """Whether both bounds exist and the first is greater. They are two numbers or two dates."""
    if bound is None or other_bound is None:
        return False
    return bool(bound > other_bound)


def _is_equal(left: ValueRange, right: ValueRange) -> bool | None:
    """Whether two values are equal. None if one is known only as a range that overlaps the other."""
    if left.known and right.known:
        return left.low == right.low

    are_apart = _exceeds(left.low, right.high) or _exceeds(right.low, left.high)
    return False if are_apart else None


def all_of(parts: Iterable[Truth]) -> Truth:
    """Kleene's conjunction: false if any part is false, even if others are unknown."""
    return _combine(tuple(parts), decisive=False)


def any_of(parts: Iterable[Truth]) -> Truth:
    """Kleene's disjunction: true if any part is true, even if others are unknown."""
    return _combine(tuple(parts), decisive=True)


def _combine(parts: tuple[Truth, ...], *, decisive: bool) -> Truth:
    """Return `decisive` if any part has that value; else unknown if any part is; else its opposite."""
    if any(part.value is decisive for part in parts):
        return Truth(decisive)

    undecided = [part for part in parts if part.value is None]
    return unsettled(undecided) if undecided else Truth(not decisive)
