"""Lists what changes in the legal rules, or in their outcomes, between two dates or between two packs."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, fields, replace
from datetime import date, timedelta
from itertools import product
from typing import Any

from mythos.errors import InputError
from mythos.regimes.coverage import presume
from mythos.regimes.deployment import determine_case
from mythos.regimes.determine import Determination, Leg
from mythos.regimes.evaluation import MAY_APPLY, evaluate
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import Condition, Instrument, covers
from mythos.regimes.pack import Pack


@dataclass(frozen=True, slots=True)
class Change:
    """A change in an instrument's state, clauses or outcome on one date."""

    on: date
    instrument: str
    was: str
    becomes: str
    cite: str
    leg: Leg | None = None
    needs: tuple[str, ...] = ()

    def to_dict(self) -> dict[str, Any]:
        """Return it as JSON."""
        leg = f"{self.leg.from_}:{self.leg.to}:{self.leg.act}" if self.leg else None
        return {**asdict(self), "on": str(self.on), "leg": leg}


def check_date_order(first: date, last: date) -> None:
    """Raise `InputError` unless the first day is before the last."""
    if first >= last:
        raise InputError("the days are not in order", expected="--from before --to", found=f"{first}, {last}")


def days_of_change(rules: Iterable[Instrument], first: date, last: date) -> list[date]:
    """List the days after `first` and up to `last` on which a state or a clause begins or ends."""
    days: set[date] = set()
    for rule in rules:
        days |= rule.days()

    return sorted(day for day in days if first < day <= last)


def changes(first: date, last: date, pack: Pack) -> tuple[Change, ...]:
    """List the states and clauses that begin or end after `first` and up to `last`.

    Raises:
        InputError: the first day is not before the last.
    """
    check_date_order(first, last)

    all_changes: list[Change] = []
    for rule in pack.instruments:
        for day in days_of_change([rule], first, last):
            all_changes += _changes_of_rule(rule, day)

    return tuple(sorted(all_changes, key=lambda change: (change.on, change.instrument)))


def _changes_of_rule(rule: Instrument, day: date) -> Iterator[Change]:
    """Yield a rule's change of state on a day, and each of its clauses that begins or ends then."""
    before = rule.at(day - timedelta(days=1))
    after = rule.at(day)
    old_state = before.state if before else "not_in_force"
    new_state = after.state if after else "not_in_force"
    if old_state != new_state:
        source = after or before or rule
        yield Change(day, rule.id, old_state, new_state, source.cite)

    for clause in rule.clauses:
        description = f"{clause.kind}: {clause.words or clause.reading}"
        if day == clause.from_:
            yield Change(day, rule.id, "", f"begins, {description}", clause.cite)
        elif day == clause.until:
            yield Change(day, rule.id, "", f"ends, {description}", clause.cite)


def changed_outcomes(
    facts: Mapping[str, object], legs: Sequence[Leg], first: date, last: date, pack: Pack
) -> tuple[Change, ...]:
    """List the outcomes that change for these facts after `first` and up to `last`.

    Raises:
        InputError: the first day is not before the last, or a fact is wrong.
    """
    check_date_order(first, last)

    differences: list[Change] = []
    before = determine_case(legs, facts, first, pack)
    for day in days_of_change(pack.instruments, first, last):
        after = determine_case(legs, facts, day, pack)
        differences += _differing_outcomes(before, after)
        before = after

    return tuple(differences)


def _differing_outcomes(before: Determination, after: Determination) -> Iterator[Change]:
    """Compare two determinations leg by leg, since the strictest outcome can hide a change on another leg."""
    for (_, old_findings), (leg, new_findings) in zip(before.legs, after.legs, strict=True):
        for old, new in zip(old_findings, new_findings, strict=True):
            if old.outcome != new.outcome:
                yield Change(after.on, new.instrument.id, old.outcome, new.outcome, new.cite, leg, new.needs)


def amendments(legs: Sequence[Leg], first: date, last: date, old: Pack, new: Pack) -> tuple[Change, ...]:
    """List how the rules that differ between two packs affect some legs, from `first` until `last`.

    Each distinct change of a rule is listed once, on the first day on which it matters to any leg.

    If facts are missing, any instrument whose state or clauses differ may matter. The change then gives
    the old and new state instead of outcomes, and lists the missing facts in `needs`.
    """
    old_rules = {rule.id: rule for rule in old.instruments}
    new_rules = {rule.id: rule for rule in new.instruments}

    earliest: dict[tuple[str, str, str], Change] = {}
    for rule_id in sorted(old_rules.keys() | new_rules.keys()):
        old_rule = old_rules.get(rule_id)
        new_rule = new_rules.get(rule_id)
        if old_rule == new_rule:
            continue

        versions = [rule for rule in (old_rule, new_rule) if rule]
        days = [first, *days_of_change(versions, first, last)]
        for day, leg in product(days, legs):
            before = _rule_effect(old_rule, leg, day, old)
            after = _rule_effect(new_rule, leg, day, new)
            change = _change_between(before, after, rule_id, day)
            if change:
                earliest.setdefault((rule_id, change.was, change.becomes), change)

    return tuple(earliest.values())


@dataclass(frozen=True, slots=True)
class _RuleEffect:
    """What one version of a rule says and does on one leg. The defaults are those of an absent rule."""

    state: str = "not_in_force"
    logic: object = None
    outcome: str = "not_in_force"
    consequences: tuple[object, ...] = ()
    may_apply: bool = False
    needs: tuple[str, ...] = ()
    cite: str = ""


def _rule_effect(rule: Instrument | None, leg: Leg, on: date, pack: Pack) -> _RuleEffect:
    """Evaluate one version of a rule on a leg, and keep what two versions are compared by.

    `rule` is None if the pack lacks it. A rule that has no state on the day counts as absent too.
    """
    status = rule.at(on) if rule else None
    if rule is None or status is None:
        return _RuleEffect()

    finding = evaluate(rule, _facts_of(leg, pack), on)
    logic = [(clause.kind, _logic_of(clause)) for clause in rule.clauses if covers(clause, on)]
    duties = [(duty.en, duty.due) for duty in finding.obligations]

    return _RuleEffect(
        state=status.state,
        logic=logic,
        outcome=finding.outcome,
        consequences=(finding.bars, finding.bars and rule.embargo, *duties),
        may_apply=finding.bars or finding.outcome in MAY_APPLY,
        needs=finding.needs,
        cite=finding.cite,
    )


def _facts_of(leg: Leg, pack: Pack) -> Facts:
    """Parse a leg's facts, and require those that every deal must answer. An empty end is unknown."""
    route = {"origin": leg.from_, "dest": leg.to, "transfer": leg.act}
    route_facts = {name: value or None for name, value in route.items()}

    facts = Facts.parse({**leg.facts, **route_facts}, pack.vocabulary)
    facts, _ = presume(facts, pack.reach)
    return replace(facts, required=pack.expected)


def _logic_of(clause: Condition) -> list[object]:
    """Return what a clause tests, without its wording and its citation."""
    return [getattr(clause, field.name) for field in fields(Condition)]


def _change_between(before: _RuleEffect, after: _RuleEffect, rule_id: str, day: date) -> Change | None:
    """Describe how two versions of a rule differ for a leg. None if the difference cannot matter to it.

    While facts are missing the outcomes prove nothing, so a change of state or of clauses is enough. It is
    then described by the two states instead of the two outcomes.
    """
    if not (before.may_apply or after.may_apply):
        return None

    needs = after.needs or before.needs
    cite = after.cite or before.cite

    is_rewritten = before.state != after.state or before.logic != after.logic
    if needs and is_rewritten:
        return Change(day, rule_id, before.state, after.state, cite, needs=needs)

    if before.outcome != after.outcome or before.consequences != after.consequences:
        return Change(day, rule_id, before.outcome, after.outcome, cite, needs=needs)
    return None
