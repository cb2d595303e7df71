"""Apply an approver's own rules to a request. They read its terms, and nothing unknown counts as permission.

rules = OwnRules.read(law, files)
findings = rules.judge(legs, terms, count, today)
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from functools import partial
from typing import Final, Self

from mythos.regimes.conditions import stops
from mythos.regimes.determine import Finding, Leg, determine_route
from mythos.regimes.instrument import Condition, Counts, Instrument
from mythos.regimes.largest import TOTALS, CountedCompute, about_a_model, adjusting, with_comparisons
from mythos.regimes.pack import Pack, with_terms
from mythos.regimes.terms import TERMS

_COMPUTED: Final = frozenset({*TERMS, *TOTALS, "dest"})
"""The facts that Mythos supplies. If one has no value, no default of the rule stands in for it."""


@dataclass(frozen=True, slots=True)
class OwnRules:
    """An approver's rules. `pack` holds them beside the law, whose facts and lists of countries they use."""

    pack: Pack
    ids: frozenset[str]

    @classmethod
    def read(cls, law: Pack, files: Iterable[tuple[str, bytes]]) -> Self:
        """Read the rules from their files, given by name and content.

        Raises:
            RegimeError: a file is wrong.
        """
        pack = law.with_texts(files, user=True)
        ids = {rule.id for rule in pack.instruments} - {rule.id for rule in law.instruments}
        return cls(pack, frozenset(ids))

    def without_exclusions(self) -> Self:
        """Return the rules without their exclusions, so that their thresholds are always reached."""

        def stripped(rule: Instrument) -> Instrument:
            return replace(
                rule, clauses=tuple(clause for clause in rule.clauses if clause.kind != "exclusion")
            )

        rules = tuple(stripped(rule) if rule.id in self.ids else rule for rule in self.pack.instruments)
        return replace(self, pack=replace(self.pack, instruments=rules))

    def judge(
        self,
        legs: Sequence[Leg],
        terms: Mapping[str, object],
        count: Callable[[Counts | None], CountedCompute],
        on: date,
        *,
        has_facts: bool = True,
    ) -> list[Finding]:
        """Return each rule's finding on the leg where it is strictest.

        Args:
            legs: the legs, each with all its facts.
            terms: the values of `TERMS`.
            count: adds up the largest logged or stated figures as a rule's `counts:` says, if it has one.
            on: the day.
            has_facts: false if the owner sent none. A rule's defaults for unstated facts then do not hold.
        """

        def bound(rule: Instrument, leaf: Condition) -> Condition:
            if leaf.fact in _COMPUTED or not has_facts:
                leaf = replace(leaf, unstated=None)
            if leaf.fact in TOTALS:
                seen = count(rule.counts).seen
                return adjusting(leaf, lambda _stated: seen)
            return about_a_model(leaf)

        rules = [
            with_comparisons(rule, partial(bound, rule)) if rule.id in self.ids else rule
            for rule in self.pack.instruments
        ]
        pack = with_terms(replace(self.pack, instruments=tuple(rules)))
        with_values = [replace(leg, facts={**leg.facts, **terms}) for leg in legs]
        determination = determine_route(with_values, {}, on, pack)

        stopping = {
            finding.instrument.id: finding
            for _, findings in reversed(determination.legs)
            for finding in findings
            if stops(finding)
        }
        own = (finding for finding in determination.findings if finding.instrument.id in self.ids)
        return [stopping.get(finding.instrument.id, finding) for finding in own]
