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
_EXPORT_SUBJECTS: Final = {"weights": "export_models", "api": "export_models", "hardware": "export_chips"}
ROUTE_FACTS: Final = ("origin", "dest", "transfer")


@dataclass(frozen=True, slots=True)
class Examined:
    """The instruments that an examination of one subject found, and what it left out."""

    instruments: tuple[str, ...]
    limits: Words | None = None

    def until(self, instruments: Mapping[str, Instrument], on: date) -> date:
        """Return the earliest `verified_to` of the instruments in force, or of all if none is in force."""
        rules = [instruments[name] for name in self.instruments]
        rules_in_force = [rule for rule in rules if rule.in_force(on)]
        return min(rule.verified_to for rule in rules_in_force or rules)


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

    A fact that brings in a country's law is presumed true if serving that country is enough for it. It is
    presumed false if the leg avoids the countries that ask for it, unless its `asked_if` fact is true. A
    stated value always stays.

    Returns:
        The facts, and a sentence for each stated fact that the route contradicts.
    """
    origin, destination, transfer = _route_in(facts)
    if not origin or not destination:
        return facts, []

    presumed: dict[str, bool] = {}
    contradictions: list[str] = []
    for name, trigger in reach.items():
        if trigger.asked_in is None:
            continue

        serves_country = transfer == "api" and destination in trigger.asked_in
        touches_country = origin in trigger.asked_in or destination in trigger.asked_in
        if trigger.served and serves_country:
            presumed[name] = True
            if facts.flag(name) is False:
                contradictions.append(f"{name} is false, but the route serves {destination}")
        elif not touches_country and not facts.flag(trigger.asked_if):
            presumed[name] = False

    return facts.presuming(presumed), contradictions


def _route_in(facts: Facts) -> list[str]:
    """Return a leg's origin, its destination and what moves on it. An unknown one is empty."""
    return [str(facts.values.get(name, "")) for name in ROUTE_FACTS]


def _touched_areas(facts: Facts, reach: Mapping[str, LawTrigger]) -> list[tuple[str, str]]:
    """List the areas of law that a leg touches, as pairs of a country and a subject.

    Some follow from the leg's ends and from what moves on it. Each fact in `reach` that is true adds more.
    """
    origin, destination, transfer = _route_in(facts)
    export_subject = _EXPORT_SUBJECTS.get(transfer, "")

    areas: list[tuple[str, str]] = []
    if export_subject and origin != destination:
        areas += [(origin, "embargoes"), (origin, "listed_parties"), (origin, export_subject)]
    elif export_subject:
        areas.append((origin, "listed_parties"))

    if transfer != "hardware":
        areas += [(origin, "ai_duties"), (destination, "ai_duties")]
        if transfer != "weights":  # prompts go to the hub and answers come back, so both ends get data
            areas.append((origin, "personal_data"))
        areas.append((destination, "personal_data"))

    for name, trigger in reach.items():
        if facts.flag(name):
            for subject in trigger.subjects:
                areas.append((trigger.law, export_subject if subject == "export" else subject))

    return [(country, subject) for country, subject in dict.fromkeys(areas) if country and subject]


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

    Counsel's review of all rules (`reviewed_to`) dates an examined area if it is later than the sources.
    """

    def examined_area(country: str, subject: str) -> Coverage:
        verified_to = examined[country][subject].until(instruments, on)
        return dated_coverage(country, subject, max(verified_to, reviewed_to or date.min), on)

    def eu_rules_apply(subject: str) -> bool:
        eu_law = examined.get("EU", {}).get(subject)
        return eu_law is not None and set(eu_law.instruments).issubset(applying)

    origin, destination, _ = _route_in(facts)
    for country, subject in _touched_areas(facts, reach):
        leaves_country = country == origin and country != destination
        is_export = leaves_country and subject in _EXPORT_SUBJECTS.values()

        if subject in examined.get(country, {}):
            yield examined_area(country, subject)
        elif is_export and eu_rules_apply(subject):
            yield examined_area("EU", subject)
            yield Coverage(country, subject, "not_examined")
        else:
            needs_override = is_export and _may_be_controlled_item(facts)
            yield Coverage(country, subject, "not_examined", needs_override=needs_override)


def _may_be_controlled_item(facts: Facts) -> bool:
    """Whether what moves on a leg is of a kind that the lists of controlled items can reach."""
    transfer = facts.values.get("transfer")
    if transfer == "weights":
        return facts.values.get("weights") != "open"
    return transfer == "hardware"


def dated_coverage(country: str, subject: str, until: date, on: date) -> Coverage:
    """Build the coverage entry for a subject that was examined up to `until`; it may be out of date."""
    state = "out_of_date" if (on - until).days > STALE_AFTER_DAYS else "examined"
    return Coverage(country, subject, state, str(until))


def gaps(coverage: Iterable[Coverage]) -> tuple[Coverage, ...]:
    """Return the entries whose state is anything but `examined`, without duplicates."""
    return tuple(dict.fromkeys(entry for entry in coverage if entry.state != "examined"))
