"""Checks the document of one legal rule, and gives its values their types. `instrument` has the format."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, TypeVar, cast

from mythos.errors import InputError
from mythos.regimes.derived import DERIVED, type_of
from mythos.regimes.facts import COUNTRIES, ORDERED_TYPES, TERM_PREFIX, FactType
from mythos.regimes.instrument import ORDER, Clause, Condition, Instrument, Interval, Obligation
from mythos.regimes.parsing import invalid_field, read, with_location
from mythos.regimes.scalar import Scalar, number
from mythos.regimes.terms import TERMS

_MAX_WORDING: Final = 160
_ID: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9.-]{2,63}\Z", re.ASCII)

_C = TypeVar("_C", bound=Condition)


def parse(
    document: Any, where: str, vocabulary: Mapping[str, FactType], lists: Mapping[str, tuple[str, ...]]
) -> Instrument:
    """Read an instrument's document. `where` names it in errors, and `lists` are the lists of countries.

    Raises:
        RegimeError: a missing, unknown or wrong field, overlapping intervals, an unknown fact or list.
    """
    rule: Instrument = read(Instrument, document, where)
    _check_names(rule, where)

    if rule.effect == "bars" and not rule.bars_when:
        rule = replace(rule, bars_when=("applies",))

    parser = _ConditionParser({**vocabulary, **TERMS, **rule.facts}, lists)
    return replace(
        rule,
        clauses=_parse_clauses(rule, parser, f"{where}.clauses"),
        obligations=_parse_obligations(rule, parser, f"{where}.obligations"),
        status=_closed_intervals(rule.status, f"{where}.status"),
    )


def _check_names(rule: Instrument, where: str) -> None:
    """Refuse a malformed id, and a new fact whose name is reserved for the terms of a request."""
    reserved = [name for name in rule.facts if name.startswith(TERM_PREFIX)]
    if reserved:
        raise invalid_field(f"{where}.facts", f"names that do not begin with {TERM_PREFIX!r}", reserved)

    if not _ID.match(rule.id):
        raise invalid_field(f"{where}.id", "3 to 64 letters, digits, dots and hyphens", rule.id)


def _parse_clauses(rule: Instrument, parser: _ConditionParser, where: str) -> tuple[Clause, ...]:
    """Check and type a rule's clauses. One without its own `source` or `checked_on` gets the rule's."""
    kinds = [clause.kind for clause in rule.clauses]
    if not kinds or kinds != sorted(kinds, key=ORDER.index):
        raise invalid_field(where, f"clauses in the order {', '.join(ORDER)}", kinds)

    clauses: list[Clause] = []
    for index, clause in enumerate(rule.clauses):
        _check_wording(clause, f"{where}[{index}]")
        if _is_empty(clause):
            raise invalid_field(
                f"{where}[{index}]", "`from` before `until`", f"{clause.from_} to {clause.until}"
            )

        parsed = parser.parse(clause, f"{where}[{index}]")

        source = clause.source or rule.source
        checked_on = clause.checked_on or rule.checked_on
        clauses.append(replace(parsed, source=source, checked_on=checked_on))

    return tuple(clauses)


def _check_wording(clause: Clause, where: str) -> None:
    """Demand either a quotation or a paraphrase, of one line."""
    wording = clause.words or clause.reading
    has_exactly_one = bool(clause.words) != bool(clause.reading)
    is_one_line = len(wording) <= _MAX_WORDING and "\n" not in wording

    if not (has_exactly_one and is_one_line):
        raise invalid_field(where, f"words or a reading, one line of {_MAX_WORDING} characters", wording)


def _parse_obligations(rule: Instrument, parser: _ConditionParser, where: str) -> tuple[Obligation, ...]:
    """Check and type the conditions under which a rule's duties arise."""
    duties: list[Obligation] = []
    for index, duty in enumerate(rule.obligations):
        condition = parser.parse(duty.when, f"{where}[{index}].when") if duty.when else None
        duties.append(replace(duty, when=condition))

    return tuple(duties)


def _closed_intervals(status: tuple[Interval, ...], where: str) -> tuple[Interval, ...]:
    """End each state that has no `until` where the next begins. Refuse missing, empty or overlapping ones."""
    if not status:
        raise invalid_field(where, "at least one state", "none")

    closed: list[Interval] = []
    successors = [*status[1:], None]
    for index, (interval, successor) in enumerate(zip(status, successors, strict=True)):
        until = interval.until
        if until is None and successor is not None:
            until = successor.from_

        closed.append(replace(interval, until=until))
        if _is_empty(closed[-1]) or _overlaps(closed[-1], successor):
            expected = "intervals in order that do not overlap"
            raise invalid_field(f"{where}[{index}]", expected, f"{interval.from_} to {until}")

    return tuple(closed)


def _is_empty(interval: Interval | Clause) -> bool:
    if interval.from_ is None or interval.until is None:
        return False
    return interval.until <= interval.from_


def _overlaps(interval: Interval, successor: Interval | None) -> bool:
    if successor is None:
        return False
    if interval.until is None or successor.from_ is None:
        return True
    return interval.until > successor.from_


def _is_well_formed(condition: Condition) -> bool:
    """Whether a condition is exactly one of `all_of`, `any_of` and a complete comparison."""
    forms = [form for form in (condition.all_of, condition.any_of, condition.fact) if form]
    if len(forms) != 1:
        return False
    if not condition.fact:
        return True

    has_one_operand = (condition.value is not None) != bool(condition.value_of)
    return condition.comparator is not None and has_one_operand


@dataclass(frozen=True, slots=True)
class _ConditionParser:
    """Reads conditions against the facts and the lists of countries that a rule may name."""

    vocabulary: Mapping[str, FactType]
    lists: Mapping[str, tuple[str, ...]]

    def parse(self, condition: _C, where: str) -> _C:
        """Validate a condition, and parse its values according to the type of its fact."""
        if not _is_well_formed(condition):
            raise invalid_field(
                where, "all_of, any_of, or a fact with comparator and value (or value_of)", condition
            )

        if not condition.fact:
            all_of = self._parse_parts(condition.all_of, condition, f"{where}.all_of")
            any_of = self._parse_parts(condition.any_of, condition, f"{where}.any_of")
            return replace(condition, all_of=all_of, any_of=any_of)

        self._check_comparison(condition, where)
        try:
            parameters = self._parse_parameters(condition, where)
            value = None if condition.value_of else self._parse_value(condition, where)
        except InputError as error:
            raise with_location(f"{where}: ", error) from error

        return replace(condition, with_=parameters, value=value)

    def _parse_parts(
        self, parts: tuple[Condition, ...], group: Condition, where: str
    ) -> tuple[Condition, ...]:
        """Parse the parts of a group. A part without an `unstated` of its own gets that of the group."""
        inherited = [replace(part, unstated=part.unstated or group.unstated) for part in parts]
        return tuple(self.parse(part, f"{where}[{index}]") for index, part in enumerate(inherited))

    def _check_comparison(self, comparison: Condition, where: str) -> None:
        """Refuse an unknown fact, "greater" or "less" for values without an order, and a wrong `with:`."""
        fact = comparison.fact
        if fact.startswith(TERM_PREFIX) and fact not in TERMS:
            raise invalid_field(f"{where}.fact", f"one of {', '.join(TERMS)}", fact)
        if fact not in self.vocabulary and fact not in DERIVED:
            expected = "a fact of the vocabulary, of `facts:` in this file, or a derived one"
            raise invalid_field(f"{where}.fact", expected, fact)

        type_name = type_of(fact, self.vocabulary).type
        if comparison.comparator in {"gt", "ge", "lt", "le"} and type_name not in ORDERED_TYPES:
            raise invalid_field(
                f"{where}.comparator", f"eq, ne, in or not_in for a {type_name}", comparison.comparator
            )

        if comparison.value_of and comparison.value_of not in DERIVED:
            raise invalid_field(f"{where}.value_of", f"one of {', '.join(DERIVED)}", comparison.value_of)

        required = _required_parameters(comparison)
        if comparison.with_.keys() != required:
            raise invalid_field(
                f"{where}.with", ", ".join(sorted(required)) or "nothing", list(comparison.with_)
            )

    def _parse_parameters(self, comparison: Condition, where: str) -> dict[str, Any]:
        """Parse the constants under `with:`, each of which is a number or a list of countries."""
        parameters: dict[str, Any] = {}
        for name, value in comparison.with_.items():
            if isinstance(value, str):
                parameters[name] = number(value, name)
            else:
                parameters[name] = self._parse_list(
                    value, partial(_parse_country, where=f"{where}.with"), where
                )

        return parameters

    def _parse_value(self, comparison: Condition, where: str) -> Scalar | tuple[Scalar, ...]:
        """Parse the value or the list with which a fact is compared, by the type of that fact."""
        fact_type = type_of(comparison.fact, self.vocabulary)

        def parse_item(value: Any) -> Scalar:
            parsed = fact_type.parse(value, f"{where}.value")
            if parsed is None:
                raise invalid_field(f"{where}.value", fact_type.type, value)
            return parsed

        if comparison.comparator in {"in", "not_in"}:
            return self._parse_list(comparison.value, parse_item, where)
        return parse_item(comparison.value)

    def _parse_list(self, value: Any, parse_item: Callable[[Any], Scalar], where: str) -> tuple[Scalar, ...]:
        """Parse a list that is written out, or look up the countries of `{list: NAME}`."""
        if not isinstance(value, dict):
            return tuple(parse_item(item) for item in read(tuple[Any, ...], value, where))

        reference = cast("dict[str, Any]", value)
        if len(reference) > 1:
            raise invalid_field(where, "{list: NAME} without other keys", list(reference))

        name = str(reference.get("list"))
        if name not in self.lists:
            raise invalid_field(where, f"list: one of {', '.join(self.lists)}", name)
        return self.lists[name]


def _parse_country(value: Any, where: str) -> str:
    if not isinstance(value, str) or value not in COUNTRIES:
        raise invalid_field(where, "ISO 3166-1 alpha-2 codes", value)
    return value


def _required_parameters(comparison: Condition) -> set[str]:
    """Name the constants that the derived facts of a comparison need under `with:`."""
    required: set[str] = set()
    for fact in (comparison.fact, comparison.value_of):
        if fact in DERIVED:
            required.update(DERIVED[fact].parameters)

    return required
