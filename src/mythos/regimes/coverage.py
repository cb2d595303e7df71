"""Lists the areas of law that one leg of a route touches, and whether Mythos has examined each of them.

An area is a country and a subject, such as embargoes or personal data. An instrument is one legal rule.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final

from mythos.evidence.predicates.regimes import Coverage
from mythos.regimes.facts import Facts
from mythos.regimes.instrument import STALE_AFTER_DAYS, Instrument, Words
from mythos.texts import TEXTS

SUBJECTS: Final = {name: Words(**words) for name, words in TEXTS["law.subjects"].items()}
_EXPORTS: Final = {"weights": "export_models", "api": "export_models", "hardware": "export_chips"}
ROUTE_FACTS: Final = ("origin", "dest", "transfer")


@dataclass(frozen=True, slots=True)
class Examined:
    """The instruments that an examination of one subject found, and what it left out."""

    instruments: tuple[str, ...]
    limits: Words | None = None

    def until(self, instruments: Mapping[str, Instrument], on: date) -> date:
        """Return the earliest `verified_to` of the instruments in force, or of all if none is in force."""
        named = [instruments[name] for name in self.instruments]
        return min(rule.verified_to for rule in [rule for rule in named if rule.in_force(on)] or named)


@dataclass(frozen=True, slots=True)
class LawTrigger:
    """Which country's law becomes relevant when a fact is true; `questions.yaml` explains the fields."""

    law: str
    subjects: tuple[str, ...]
    asked_in: tuple[str, ...] | None = None
    asked_if: str = ""
    served: bool = False


def presume(facts: Facts, reach: Mapping[str, LawTrigger]) -> tuple[Facts, list[str]]:
    """Infer facts from the route, so that the user is not asked about countries that it does not touch.

    Returns:
        The facts, and a sentence for each stated fact that the route contradicts.
    """
    origin, dest, transfer = (facts.values.get(name) for name in ROUTE_FACTS)
    if origin is None or dest is None:
        return facts, []
    presumed: dict[str, bool] = {}
    contradictions: list[str] = []
    for name, link in reach.items():
        if link.asked_in is None:
            continue
        if link.served and transfer == "api" and dest in link.asked_in:
            presumed[name] = True
            if facts.flag(name) is False:
                contradictions.append(f"{name} is false, but the route serves {dest}")
        elif not ({origin, dest} & set(link.asked_in) or facts.flag(link.asked_if)):
            presumed[name] = False
    return facts.presuming(presumed), contradictions


def _touched_subjects(facts: Facts, reach: Mapping[str, LawTrigger]) -> Iterator[tuple[str, str]]:
    origin, dest, transfer = (str(facts.values.get(name, "")) for name in ROUTE_FACTS)
    export, abroad = _EXPORTS.get(transfer, ""), origin != dest
    if export:
        leaving = ("embargoes", "listed_parties", export) if abroad else ("listed_parties",)
        yield from ((origin, subject) for subject in leaving)
    if transfer != "hardware":
        yield from ((country, "ai_duties") for country in (origin, dest))
        # Prompts go to the hub and answers come back, so an API touches the data law of both ends.
        yield from ((c, "personal_data") for c in ((dest,) if transfer == "weights" else (origin, dest)))
    for name, link in reach.items():
        if facts.flag(name):
            yield from ((link.law, export if subject == "export" else subject) for subject in link.subjects)


def covered(
    facts: Facts,
    on: date,
    reach: Mapping[str, LawTrigger],
    examined: Mapping[str, Mapping[str, Examined]],
    instruments: Mapping[str, Instrument],
    reviewed_to: date | None = None,
    applying: Collection[str] = (),
) -> Iterator[Coverage]:
    """Say, for each country and subject that a leg touches, whether it was examined and up to which day.

    Chips and unpublished weights need an override to leave a country whose export law was not examined,
    unless the EU's export rules cover the leg; `applying` has the ids of the instruments that apply to it.
    Answers and published weights need none: docs/design/regimes.md gives the sources.
    """

    def known(country: str, subject: str, entry: Examined) -> Coverage:
        return dated(country, subject, max(entry.until(instruments, on), reviewed_to or date.min), on)

    origin, dest = facts.values.get("origin"), facts.values.get("dest")
    for country, subject in dict.fromkeys(pair for pair in _touched_subjects(facts, reach) if all(pair)):
        if entry := examined.get(country, {}).get(subject):
            yield known(country, subject, entry)
            continue
        exported = subject in _EXPORTS.values() and country == origin != dest
        union = examined.get("EU", {}).get(subject)
        if exported and union and all(name in applying for name in union.instruments):
            yield known("EU", subject, union)
            yield Coverage(country, subject, "not_examined")
        else:
            yield Coverage(
                country, subject, "not_examined", needs_override=exported and _may_be_listed(facts)
            )


def _may_be_listed(facts: Facts) -> bool:
    """Whether what moves on a leg is of a kind that the lists of controlled items can reach."""
    transfer = facts.values.get("transfer")
    return transfer == "hardware" or (transfer == "weights" and facts.values.get("weights") != "open")


def dated(country: str, subject: str, until: date, on: date) -> Coverage:
    """Build the coverage entry for a subject that was examined up to `until`; it may be out of date."""
    state = "out_of_date" if (on - until).days > STALE_AFTER_DAYS else "examined"
    return Coverage(country, subject, state, str(until))


def gaps(coverage: Iterable[Coverage]) -> tuple[Coverage, ...]:
    """Return the entries whose state is anything but `examined`, without duplicates."""
    return tuple(dict.fromkeys(entry for entry in coverage if entry.state != "examined"))
