"""Converts an issuer's claims, or an administrator's CSV table, to facts about people.

A fact that is not stated is unknown, and every fact expires. An empty list means "none" only if the issuer's
mapping says so. A table with an invalid cell is rejected as a whole.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Any, Final, cast

from mythos.access import tables
from mythos.access.countries import COUNTRIES, nationality
from mythos.access.people import NONE, UNKNOWN, Facts, Person, is_cleared, person
from mythos.errors import AccessError, InputError
from mythos.units import Instant

STATELESS: Final = "XXA"
"""ICAO Doc 9303 part 3: a stateless person. XXB (refugee), XXC and XXX say nothing of citizenship."""

_LISTS: Final = ("citizenships", "permanent_residencies", "protected_in")
_MAX_DAYS: Final = 3660
_KEYS: Final = (*_LISTS, "entity", "located_in", "verified_at", "assurance", "email")


@dataclass(frozen=True, slots=True)
class MappedClaims:
    """The facts in a token, with their verification time and assurance level."""

    facts: Facts
    verified_at: Instant | None
    assurance: str | None
    email: str | None = None


@dataclass(frozen=True, slots=True)
class ClaimsMapping:
    """The paths of the facts in an issuer's claims, such as `verified_claims.claims.nationalities`.

    Attributes:
        paths: fact (or `verified_at`, `assurance`, `email`) to the path of its claim.
        entities: maps the issuer's employer names to entity ids; other employers are unknown.
        assurances: accepted assurance levels; any when empty.
        seconds: how long facts are valid after they were verified.
        empty_is_none: an empty list means "known: none" at this issuer.
    """

    paths: Mapping[str, tuple[str, ...]]
    entities: Mapping[str, str]
    assurances: frozenset[str]
    seconds: float
    empty_is_none: bool = False

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> ClaimsMapping:
        """Read the configuration: paths, entities, assurances, days, empty_is_none.

        Raises:
            AccessError: the mapping names an unknown fact, maps no fact, or lacks `days`.
        """
        defaults: dict[str, Any] = {"entities": {}, "assurances": [], "empty_is_none": False}
        settings = defaults | dict(document)
        if not _is_valid_mapping(settings):
            raise AccessError(
                "the claims mapping is wrong",
                expected=f"paths to some of {', '.join(_KEYS)}, days, and optionally entities and assurances",
                found=repr(dict(document))[:200],
            )

        return cls(
            paths={fact: tuple(path.split(".")) for fact, path in settings["paths"].items()},
            entities=dict(settings["entities"]),
            assurances=frozenset(settings["assurances"]),
            seconds=settings["days"] * 86_400,
            empty_is_none=settings["empty_is_none"],
        )

    def apply(self, claims: Mapping[str, Any]) -> MappedClaims | None:
        """Extract the facts from claims.

        Returns `None` if there are none, the assurance level is not accepted, or a mapped time is invalid.
        """
        values = {fact: _lookup(claims, path) for fact, path in self.paths.items()}

        assurance = _text_or_none(values.get("assurance"))
        if self.assurances and assurance not in self.assurances:
            return None

        facts = resolve_nationality(self._facts_in(values))
        if facts == UNKNOWN:
            return None

        verified_at = None
        if "verified_at" in values:
            try:
                verified_at = Instant.parse(values["verified_at"])
            except (InputError, TypeError):
                return None

        return MappedClaims(facts, verified_at, assurance, _text_or_none(values.get("email")))

    def _facts_in(self, values: Mapping[str, Any]) -> Facts:
        employer = _text_or_none(values.get("entity"))
        located_in = _text_or_none(values.get("located_in"))
        return Facts(
            citizenships=self._codes(values.get("citizenships")),
            permanent_residencies=self._codes(values.get("permanent_residencies")),
            protected_in=self._codes(values.get("protected_in")),
            entity=None if employer is None else self.entities.get(employer),
            located_in=located_in if located_in in COUNTRIES else None,
        )

    def _codes(self, value: Any) -> tuple[str, ...] | None:
        """Read one country code or a list of them. If any is not valid, the whole fact is unknown.

        An empty list is unknown too, unless `empty_is_none` is set. `STATELESS` alone means known to have
        none.
        """
        if isinstance(value, str):
            value = [value]
        if not isinstance(value, list):
            return None
        if not value and not self.empty_is_none:
            return None

        codes = tuple(code for code in cast("list[Any]", value) if code != STATELESS)
        are_valid = all(isinstance(code, str) and code in COUNTRIES for code in codes)
        return codes if are_valid else None


def _text_or_none(value: Any) -> str | None:
    return value if isinstance(value, str) else None


def _is_valid_mapping(settings: Mapping[str, Any]) -> bool:
    """Whether a claims mapping has exactly the known settings, each valid, and maps at least one fact."""
    if set(settings) != {"paths", "entities", "assurances", "days", "empty_is_none"}:
        return False

    days = settings["days"]
    is_number = isinstance(days, int | float) and not isinstance(days, bool)
    if not is_number or not 0 < days <= _MAX_DAYS:
        return False

    kinds = {"paths": dict, "entities": dict, "assurances": list}
    if not all(_all_strings(settings[name], kind) for name, kind in kinds.items()):
        return False

    mapped = set(settings["paths"])
    maps_facts = mapped <= set(_KEYS) and not mapped.isdisjoint(Facts._fields)
    return maps_facts and isinstance(settings["empty_is_none"], bool)


def _all_strings(value: Any, kind: type) -> bool:
    """Whether `value` is a list or dict, as given by `kind`, of non-empty strings."""
    if not isinstance(value, kind):
        return False

    items = cast("dict[str, Any]", value).values() if kind is dict else cast("list[Any]", value)
    return all(isinstance(item, str) and item for item in items)


def resolve_nationality(facts: Facts) -> Facts:
    """Convert nationality codes to the citizenships and protected status that they imply."""
    if facts.citizenships is None:
        return facts

    citizenships, implied_protection = nationality(facts.citizenships)
    if not implied_protection:
        return facts._replace(citizenships=citizenships)

    stated_protection = facts.protected_in or ()
    protected_in = tuple(dict.fromkeys((*stated_protection, *implied_protection)))
    return facts._replace(citizenships=citizenships, protected_in=protected_in)


def _lookup(claims: Any, path: Iterable[str]) -> Any:
    for name in path:
        if not isinstance(claims, Mapping):
            return None
        claims = cast("Mapping[str, Any]", claims).get(name)
    return claims


def latest_of(now: Instant, days: float) -> Instant:
    """Return the latest expiry of facts attested at `now`; raises `AccessError` for invalid `days`."""
    if not 0 < days <= _MAX_DAYS:
        raise AccessError("--days is out of range", expected=f"1 to {_MAX_DAYS} days", found=f"{days:g}")
    return now.plus(days * 86_400)


def person_id(tenant: str, name: str) -> str:
    """Return `TENANT/ID`, which keeps tenants' ids apart; raises `AccessError` for an invalid tenant."""
    if not tenant or "/" in tenant:
        raise AccessError("not a tenant's name", expected="text without /", found=repr(tenant)[:60])
    return f"{tenant}/{name}"


_CSV_LIMIT: Final = 64 << 20
_LOG: Final = logging.getLogger(__name__)
_COLUMNS: Final = ("id", *_LISTS, "entity", "located_in", "verified_until")


def read_csv(data: bytes, *, tenant: str, now: Instant, days: float) -> tuple[Person, ...]:
    """Read the table of a tenant's administrator.

    The columns are the fields of a person; only `id` is required. Codes in a cell are separated by spaces. An
    empty cell means unknown, and `none` means known to have none.

    Args:
        data: UTF-8 or UTF-16, separated by commas, semicolons or tabs.
        tenant: the tenant they belong to; ids become `TENANT/ID`.
        now: when the administrator attests.
        days: how long the facts are valid, unless `verified_until` is earlier.

    Raises:
        AccessError: the table is invalid; the message names the line.
    """
    if len(data) > _CSV_LIMIT:
        raise AccessError(
            "the table is too large", expected=f"at most {_CSV_LIMIT} bytes", found=f"{len(data)}"
        )

    text = tables.decode(data, "the table")
    latest = latest_of(now, days)
    table = tables.table(text, ("id",), "the table")
    if table is None:
        raise tables.wrong_header(text, _COLUMNS, "the table")
    _check_header([name for name in table.header if name])

    people: dict[str, Person] = {}
    for row, where in table.rows:
        if row.get("", "").strip():
            raise AccessError(f"{where} has a value in a column without a title")

        fields = {name: _cell(name, cell.strip()) for name, cell in row.items() if name in _COLUMNS}
        stated = person(fields, where=where)
        if stated.id in people:
            raise AccessError(f"{where}: {stated.id!r} appears twice")

        until = min(stated.verified_until or latest, latest)
        people[stated.id] = Person(person_id(tenant, stated.id), resolve_nationality(stated.facts), until)

    return tuple(people.values())


def _check_header(header: list[str]) -> None:
    """Reject a known column that is repeated or seems misspelt, and warn of columns that are ignored."""
    if repeated := [name for name in _COLUMNS if header.count(name) > 1]:
        raise AccessError(f"the table has the column {repeated[0]!r} twice")

    # A near miss of a fact's column is refused: ignoring `verified_untill` would lengthen the validity.
    ignored = [name for name in header if name not in _COLUMNS]
    absent = [name for name in _COLUMNS if name not in header]
    for name in ignored:
        if meant := get_close_matches(name, absent, n=1, cutoff=0.8):
            raise AccessError(f"the table: the header is wrong in the column {name!r}", expected=meant[0])

    if ignored:
        _LOG.warning("ignored columns of the table: %s", ", ".join(ignored))


def _cell(name: str, cell: str) -> Any:
    """Convert a cell of the column `name`: `None` if its fact is unknown, and a list for a list of codes."""
    # An id or an employer can really be called "unknown".
    is_name = name in {"id", "entity"}
    if not cell or (is_cleared(cell) and not is_name):
        return None

    if name in _LISTS:
        return [] if cell == NONE else cell.split()
    return cell
