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
from mythos.regimes.determine import Leg, determine_route
from mythos.regimes.evaluation import Finding
from mythos.regimes.instrument import Condition, Counts, Instrument
from mythos.regimes.largest_compute import (
    ADDED,
    TOTALS,
    CountedCompute,
    about_a_model,
    larger,
    with_adjustment,
    with_comparisons,
)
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

        all_ids = frozenset(rule.id for rule in pack.instruments)
        law_ids = frozenset(rule.id for rule in law.instruments)
        return cls(pack, all_ids - law_ids)

    def without_exclusions(self) -> Self:
        """Return the rules without their exclusions, so that their thresholds are always reached."""

        def drop_exclusions(rule: Instrument) -> Instrument:
            clauses = tuple(clause for clause in rule.clauses if clause.kind != "exclusion")
            return replace(rule, clauses=clauses)

        return replace(self, pack=self._pack_with(drop_exclusions))

    def judge(
        self,
        legs: Sequence[Leg],
        terms: Mapping[str, object],
        count: Callable[[Counts | None], CountedCompute],
        on: date,
        *,
        has_facts: bool = True,
        added: CountedCompute | None = None,
    ) -> list[Finding]:
        """Return each own rule's finding on the first leg that it stops, or else where it is strictest.

        Args:
            legs: the legs, each with all its facts.
            terms: the values of `TERMS`.
            count: adds up the largest logged or stated figures as a rule's `counts:` says, if it has one.
            on: the day.
            has_facts: false if the owner sent none. A rule's defaults for unstated facts then do not hold.
            added: what was spent on modifying another model, if the weights were made from one.
        """
        pack = self._pack_with(partial(_with_counted_compute, count=count, added=added, has_facts=has_facts))
        legs_with_terms = [replace(leg, facts={**leg.facts, **terms}) for leg in legs]
        determination = determine_route(legs_with_terms, {}, on, with_terms(pack))

        first_stopping: dict[str, Finding] = {}
        for _, findings in determination.legs:
            for finding in filter(stops, findings):
                first_stopping.setdefault(finding.instrument.id, finding)

        strictest = [finding for finding in determination.findings if finding.instrument.id in self.ids]
        return [first_stopping.get(finding.instrument.id, finding) for finding in strictest]

    def _pack_with(self, change: Callable[[Instrument], Instrument]) -> Pack:
        """Return the pack with `change` applied to the approver's rules, and the law as it is."""
        rules = tuple(change(rule) if rule.id in self.ids else rule for rule in self.pack.instruments)
        return replace(self.pack, instruments=rules)


def _with_counted_compute(
    rule: Instrument,
    count: Callable[[Counts | None], CountedCompute],
    added: CountedCompute | None,
    *,
    has_facts: bool,
) -> Instrument:
    """Make a rule judge the counted compute, and drop the defaults that would let the unknown pass.

    A default for an unstated fact is dropped where Mythos supplies the fact, and everywhere if the owner sent
    no facts (`has_facts`). `added` is what was spent on modifying another model, if any.
    """

    def adjusted(comparison: Condition) -> Condition:
        if comparison.fact in _COMPUTED or not has_facts:
            comparison = replace(comparison, unstated=None)

        if comparison.fact in TOTALS:
            # This count includes the stated figures already, so it replaces the stated value.
            total = count(rule.counts).as_range
            return with_adjustment(comparison, lambda _stated: total)
        if comparison.fact in ADDED and added is not None:
            return with_adjustment(replace(comparison, unstated=None), partial(larger, added))
        return about_a_model(comparison)

    return with_comparisons(rule, adjusted)
