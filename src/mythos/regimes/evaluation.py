"""Evaluates one legal rule (an instrument) against the facts of a case on a date.

Each condition is true, false or unknown, and every comparison is recorded in a trace.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Final, NamedTuple, cast

from mythos.regimes.derived import DERIVED, inputs_of
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import (
    ORDER,
    Clause,
    Condition,
    Instrument,
    Interval,
    Kind,
    Obligation,
    Outcome,
    covers,
)
from mythos.regimes.largest_compute import ADJUST
from mythos.regimes.scalar import Scalar, text
from mythos.regimes.truth import Comparator, Truth, ValueRange, all_of, any_of, compare, unsettled

BINDING: Final = frozenset(
    {"applies", "applies_not_enforced", "compliance_pending", "transition", "voluntary"}
)
UNDECIDED: Final = frozenset({"needs_fact", "needs_review"})
MAY_APPLY: Final = BINDING | UNDECIDED
EXEMPT: Final = frozenset({"out_of_scope", "excluded", "below_threshold"})

_CONFIDENCE_ORDER: Final = "HML"


class _Effect(NamedTuple):
    """The outcome that a clause gives if its condition has the result `when`."""

    when: bool
    outcome: Outcome


_EFFECTS: Final[Mapping[Kind, _Effect]] = {
    "scope": _Effect(when=False, outcome="out_of_scope"),
    "exclusion": _Effect(when=True, outcome="excluded"),
    "threshold": _Effect(when=False, outcome="below_threshold"),
    "transition": _Effect(when=True, outcome="transition"),
    "review": _Effect(when=True, outcome="needs_review"),
}


@dataclass(frozen=True, slots=True)
class Line:
    """One line of the trace: a comparison, the fact's value, and the result (None: unknown)."""

    clause: str
    fact: str
    saw: str
    comparator: str
    value: str
    words: str
    cite: str
    held: bool | None
    terms: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class Finding:
    """The outcome for one instrument. The last line of the trace is the verdict.

    If a prohibition goes to a lawyer, its `obligations` are those that it would impose.
    """

    instrument: Instrument
    outcome: Outcome
    cite: str
    trace: tuple[Line, ...]
    needs: tuple[str, ...]
    review: tuple[str, ...]
    confidence: str
    obligations: tuple[Obligation, ...]
    notes: tuple[str, ...]
    unstated: tuple[str, ...]

    @property
    def bars(self) -> bool:
        """Whether the outcome prohibits the leg."""
        return self.outcome in self.instrument.bars_when


class _Decision(NamedTuple):
    """An outcome with its citation, the facts that are missing, and the points for a lawyer."""

    outcome: Outcome
    cite: str
    needs: tuple[str, ...] = ()
    review: tuple[str, ...] = ()


def evaluate(instrument: Instrument, facts: Facts, on: date) -> Finding:
    """Evaluate one instrument against typed facts on a date."""
    status = instrument.at(on)
    status_line = _status_line(instrument, status, on)
    trace = _Trace(facts)

    if status is None or status.state == "not_in_force":
        decision = _Decision("not_in_force", status_line.cite)
    else:
        decision = _decide(instrument, status, trace, on)

    return Finding(
        instrument=instrument,
        outcome=decision.outcome,
        cite=decision.cite,
        trace=(status_line, *trace.lines, _verdict_line(instrument, status, decision)),
        needs=decision.needs,
        review=decision.review,
        confidence=_lowest_confidence(status, trace),
        obligations=_obligations(instrument, decision.outcome, facts),
        notes=_notes(instrument, status, on),
        unstated=tuple(sorted(trace.unstated)),
    )


def _decide(instrument: Instrument, status: Interval, trace: _Trace, on: date) -> _Decision:
    """Check the clauses of a rule that is in force, and stop at the first one that exempts the case.

    If none does, an undecided clause asks for facts or for a lawyer. Otherwise the transition and review
    clauses that hold, or else the rule's state, give the outcome.
    """
    undecided: list[tuple[Clause, Truth]] = []
    qualifying: list[Clause] = []

    for label, clause in _clauses_in_effect(instrument, on):
        result = trace.check_clause(clause, label)
        effect = _EFFECTS[clause.kind]
        if result.value is None:
            undecided.append((clause, result))
        if result.value is not effect.when:
            continue

        if effect.outcome not in EXEMPT:
            qualifying.append(clause)
            continue

        # Falling outside a permission can prohibit a leg, but only once the case is known to be in its scope.
        is_scope_known = all(earlier.kind != "scope" for earlier, _ in undecided)
        if is_scope_known or effect.outcome not in instrument.bars_when:
            return _Decision(effect.outcome, clause.cite)

    decision = _open_decision(undecided) if undecided else _how_it_applies(instrument, status, qualifying)
    # If no clause gives the lawyer a reason, as when the state is itself `needs_review`, the status does.
    if decision.outcome == "needs_review" and not decision.review:
        return decision._replace(review=(status.note or status.cite,))
    return decision


def _clauses_in_effect(instrument: Instrument, on: date) -> list[tuple[str, Clause]]:
    """List a rule's clauses on a date with their labels in the trace, in the order of checking."""
    numbered = enumerate(instrument.clauses, 1)
    labelled = [(f"{number} {clause.kind}", clause) for number, clause in numbered if covers(clause, on)]
    return sorted(labelled, key=lambda pair: ORDER.index(pair[1].kind))


def _open_decision(undecided: list[tuple[Clause, Truth]]) -> _Decision:
    """Ask for the facts that would settle some clauses, or for a lawyer if no fact would."""
    first_clause, _ = undecided[0]
    reasons = unsettled(result for _, result in undecided)

    outcome = "needs_fact" if reasons.needs else "needs_review"
    return _Decision(outcome, first_clause.cite, tuple(sorted(reasons.needs)), reasons.review)


def _how_it_applies(instrument: Instrument, status: Interval, qualifying: list[Clause]) -> _Decision:
    """Decide a case that nothing exempts. `qualifying` has the transition and review clauses that hold.

    The last of them decides, so a review prevails over a transition. Without any, the rule's state decides.
    """
    if qualifying:
        last_clause = qualifying[-1]
        points = tuple(clause.words or clause.reading for clause in qualifying if clause.kind == "review")
        return _Decision(_EFFECTS[last_clause.kind].outcome, last_clause.cite, review=points)

    if status.state == "in_force":
        return _Decision("applies", instrument.cite)
    return _Decision(status.state, f"{instrument.cite}; {status.cite}")


class _Trace:
    """Checks conditions against some facts, and records how.

    Attributes:
        lines: one for each comparison, and one for each clause that combines several.
        unstated: the facts for which a default or a presumption stood in.
        confidences: those of the clauses on which the outcome rests.
    """

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self.lines: list[Line] = []
        self.unstated: set[str] = set()
        self.confidences: set[str] = set()

    def check_clause(self, clause: Clause, label: str) -> Truth:
        """Evaluate a clause, and record its comparisons and its confidence."""
        words = f"“{clause.words}”" if clause.words else clause.reading
        result = self.check(clause, label, words, clause.cite)

        if clause.all_of or clause.any_of:
            connective = "all of" if clause.all_of else "any of"
            self.lines.append(Line(label, "", "", connective, "", words, clause.cite, result.value))

        # The outcome does not rest on a transition or review clause that fails.
        can_exempt = _EFFECTS[clause.kind].outcome in EXEMPT
        if can_exempt or result.value is not False:
            self.confidences.add(clause.confidence)

        return result

    def check(self, condition: Condition, label: str = "", words: str = "", cite: str = "") -> Truth:
        """Evaluate a condition, and record each comparison with the words and citation of its clause."""
        parts = condition.all_of or condition.any_of
        if not parts:
            return self._check_comparison(condition, label, words, cite)

        numbered = enumerate(parts, 1)
        results = [self.check(part, f"{label}.{number}", words, cite) for number, part in numbered]
        return all_of(results) if condition.all_of else any_of(results)

    def _check_comparison(self, comparison: Condition, label: str, words: str, cite: str) -> Truth:
        """Compare one fact with the rule's value, and add a line that shows both."""
        actual = self._value_of(comparison.fact, comparison.with_)
        operand = self._operand(comparison)
        result = self._compare(comparison, actual, operand)

        if isinstance(operand, tuple):
            operand_text = ", ".join(map(text, operand))
            terms = actual.terms
        else:
            operand_text = str(operand)
            terms = actual.terms + operand.terms

        actual_text = "not stated" if comparison.unstated and not actual.stated else str(actual)
        comparator = comparison.comparator or ""
        self.lines.append(
            Line(
                label,
                comparison.fact,
                actual_text,
                comparator,
                operand_text,
                words,
                cite,
                result.value,
                terms,
            )
        )
        return result

    def _compare(
        self, comparison: Condition, actual: ValueRange, operand: ValueRange | tuple[Scalar, ...]
    ) -> Truth:
        """Return a comparison's result, or its default if the fact is neither stated nor required.

        A fact for which a default or a presumption stood in is recorded in `unstated`.
        """
        if comparison.fact in self._facts.presumed:
            self.unstated.add(comparison.fact)

        has_default = comparison.unstated is not None and comparison.fact not in self._facts.required
        if has_default and not actual.stated:
            self.unstated.update(inputs_of(comparison.fact))
            return Truth(comparison.unstated == "holds")

        return compare(actual, cast("Comparator", comparison.comparator), operand)

    def _operand(self, comparison: Condition) -> ValueRange | tuple[Scalar, ...]:
        """Return what a fact is compared with: a derived fact, a list of values, or one value."""
        if comparison.value_of:
            return self._value_of(comparison.value_of, comparison.with_)
        if comparison.comparator in {"in", "not_in"}:
            return cast("tuple[Scalar, ...]", comparison.value)
        return ValueRange.of(comparison.value)

    def _value_of(self, fact: str, parameters: Mapping[str, Any]) -> ValueRange:
        """Return a stated or derived fact. Logged compute comes in as an adjustment among the parameters."""
        value = DERIVED[fact].function(self._facts, parameters) if fact in DERIVED else self._facts[fact]

        adjust = parameters.get(ADJUST, {}).get(fact)
        return adjust(value) if adjust else value


def _obligations(instrument: Instrument, outcome: Outcome, facts: Facts) -> tuple[Obligation, ...]:
    """List the duties that may arise from a rule that binds, or from a prohibition that goes to a lawyer."""
    is_referred = outcome == "needs_review" and bool(instrument.bars_when)
    if outcome not in BINDING and not is_referred:
        return ()

    return tuple(duty for duty in instrument.obligations if _may_hold(duty.when, facts))


def _may_hold(condition: Condition | None, facts: Facts) -> bool:
    """Whether a condition is absent, true or unknown."""
    return condition is None or _Trace(facts).check(condition).value is not False


def _lowest_confidence(status: Interval | None, trace: _Trace) -> str:
    """Return the lowest confidence among a rule's status and the clauses on which its outcome rests.

    A rule that has no status on the day gets medium confidence.
    """
    if status is None:
        return "M"
    return max({status.confidence, *trace.confidences}, key=_CONFIDENCE_ORDER.index)


def _notes(instrument: Instrument, status: Interval | None, on: date) -> tuple[str, ...]:
    """List the caveats on a finding: the age of the rule's sources, and what was not verified."""
    notes: list[str] = []
    if on > instrument.verified_to:
        notes.append(f"not verified after {instrument.verified_to}")
    if status and status.note:
        notes.append(status.note)

    return (*notes, *instrument.unverified)


def _status_line(instrument: Instrument, status: Interval | None, on: date) -> Line:
    """Build the first line of a trace, which says whether the rule is in force on the date.

    `status` is None before the rule's first state and after one that nothing follows at once. The line then
    cites the state that ended last, or else the first to come.
    """
    if status is not None:
        period = f"{status.from_ or 'before'} to {status.until or 'open'}"
        is_in_force = status.state != "not_in_force"
        return Line("status", "date", str(on), "in", period, status.state, status.cite, held=is_in_force)

    ended = [interval for interval in instrument.status if interval.until and interval.until <= on]
    if ended:
        nearest = ended[-1]
        period = f"until {nearest.until}"
    else:
        nearest = instrument.status[0]
        period = f"from {nearest.from_}"

    return Line("status", "date", str(on), "in", period, "not in force", nearest.cite, held=False)


def _verdict_line(instrument: Instrument, status: Interval | None, decision: _Decision) -> Line:
    """Build the last line of a trace, which says whether the rule binds."""
    state = status.state if status else "not_in_force"
    binds = None if decision.outcome in UNDECIDED else decision.outcome in BINDING
    return Line("verdict", "", decision.outcome, "", state, instrument.title.en, decision.cite, held=binds)
