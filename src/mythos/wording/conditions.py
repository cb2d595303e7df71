"""Put the conditions of an approver's rule into words, each with the option that would meet it."""

from __future__ import annotations

import math
import shlex
from dataclasses import dataclass
from fractions import Fraction
from typing import Any, Final

from mythos.regimes.conditions import Comparison, Either, Way
from mythos.regimes.facts import TERM_PREFIX
from mythos.regimes.terms import TERMS
from mythos.texts import Phrase, phrase
from mythos.wording.terms import CountryCode, duration, say

_NUMERIC_OPTIONS: Final = {
    "days": "--days",
    "lease_seconds": "--lease",
    "egress_bytes": "--egress",
    "parent_tokens": "--parent-tokens",
    "organisations": "--organisations",
}


@dataclass(frozen=True, slots=True)
class ConditionWords:
    """Describes the conditions that one approver sets for one request.

    Attributes:
        organisation: the approver's.
        hub: the key name of the request's hub.
        approver_may_revoke: whether the request lets this approver revoke.
        purpose: the request's.
        names_facts: whether a condition on a stated fact may name it. Everybody can read a decline, and to
            name an unmet condition would reveal what the owner stated.
    """

    organisation: str
    hub: str
    approver_may_revoke: bool = True
    purpose: str = "serve"
    names_facts: bool = False

    def with_option(self, condition: Comparison | Either) -> Phrase:
        """Say a condition, followed by what the owner types to meet it."""
        if isinstance(condition, Either):
            return _joined("either", [self.all_of(way) for way in condition.ways])

        words = self.alone(condition)
        if condition.fact == f"{TERM_PREFIX}hub_country" and condition.is_unknown:
            return _say("no-country", condition=words, hub=self.hub)

        option = self.option(condition)
        return _say("with-option", condition=words, option=option) if option else words

    def all_of(self, way: Way) -> Phrase:
        """Say several conditions, each with its option."""
        return _joined("both", [self.with_option(condition) for condition in way])

    def alone(self, comparison: Comparison) -> Phrase:
        """Say a condition without its option."""
        if comparison.fact not in TERMS:
            return _say("named-fact", fact=comparison.fact) if self.names_facts else _say("some-fact")

        term = comparison.fact.removeprefix(TERM_PREFIX)
        if TERMS[comparison.fact].type != "boolean":
            return _say(term, bound=_bound(term, comparison))

        words = _say(term, organisation=self.organisation)
        return words if _allows(comparison, value=True) else _say("not", condition=words)

    def option(self, comparison: Comparison) -> str:
        """Return the option of `mythos grant request`, or the command, that meets a condition; or nothing."""
        if comparison.fact not in TERMS:
            return ""

        term = comparison.fact.removeprefix(TERM_PREFIX)
        option = self._option(term, comparison)

        limits_answers = term.startswith("withholds_") or term == "parent_tokens"
        if option and limits_answers and self.purpose != "serve":
            return f"--purpose serve {option}"
        return option

    def _option(self, term: str, comparison: Comparison) -> str:
        if term in _NUMERIC_OPTIONS:
            number = _nearest(comparison)
            return f"{_NUMERIC_OPTIONS[term]} {number}" if number else ""

        required = f"--required {shlex.quote(self.organisation)}"
        options: dict[str, dict[Any, str]] = {
            "purpose": {
                "serve": "--purpose serve",
                "adapt": "--purpose adapt",
                "export": "--purpose export:HUB",
            },
            "attested": {True: "--hardware PLATFORM", False: "--software-only"},
            "watermarked": {True: f"mythos seal --hub {shlex.quote(self.hub)} --mark"},
            "withholds_reasoning": {True: "--withhold reasoning"},
            "withholds_logprobs": {True: "--withhold logprobs"},
            "own_consent": {
                True: required if self.approver_may_revoke else f"{required} --revoked-by approvers"
            },
            "compute_source": {
                "declared": "mythos compute declare",
                "metered": "mythos compute declare --ledger LEDGER",
                "stated": "--facts FILE",
            },
        }
        if term == "hub_country":
            return "--hub NAME"
        return next((option for value, option in options[term].items() if _allows(comparison, value)), "")


def _say(key: str, **values: str | Phrase | tuple[Phrase, ...]) -> Phrase:
    return phrase("conditions", key, **values)


def _joined(key: str, parts: list[Phrase]) -> Phrase:
    joined = parts[0]
    for part in parts[1:]:
        joined = _say(key, first=joined, second=part)
    return joined


def _allows(comparison: Comparison, value: object) -> bool:
    """Whether a value meets a comparison of something that has no order."""
    named = comparison.value if comparison.comparator in {"in", "not_in"} else (comparison.value,)
    return (value in named) is (comparison.comparator in {"eq", "in"})


def _nearest(comparison: Comparison) -> int | None:
    """Return the whole number at the edge of what a comparison allows."""
    if not isinstance(comparison.value, Fraction):
        return None

    floor = math.floor(comparison.value)
    ceiling = math.ceil(comparison.value)
    edges = {"le": floor, "eq": floor, "lt": ceiling - 1, "ge": ceiling, "gt": floor + 1}
    return edges.get(comparison.comparator)


def _bound(term: str, comparison: Comparison) -> Phrase:
    """Say a comparator with its values, such as "at most 1 hour"."""
    if comparison.value is None:  # it is compared with a computed value
        return _say("computed")

    is_list = comparison.comparator in {"in", "not_in"}
    values = comparison.value if is_list else (comparison.value,)
    return _say(comparison.comparator, value=tuple(value_words(term, value) for value in values))


def value_words(term: str, value: Any) -> Phrase:
    """Say a value of a term that is not yes or no, with its unit."""
    if term == "hub_country":
        return say("text", text=CountryCode(value))
    if not isinstance(value, Fraction):
        return _say(f"is-{value}")

    if term == "lease_seconds" and value.denominator == 1:
        return duration(int(value))
    if term == "days" and (value * 86_400).denominator == 1:
        return duration(int(value * 86_400))
    return say("text", text=int(value) if value.denominator == 1 else str(value))
