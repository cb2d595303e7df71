"""Tenant ownership: each tenant's ultimate parent, its headquarters country, and the evidence.

A table (CSV, as spreadsheets save it) has a line for each tenant, and a further one from the day on which
its parent changed:

    tenant,parent,headquarters,since,evidence,checked
    acme,Acme Holdings,JP,,company register 0100-01-012345,2026-11-02
    acme,Example Group,SG,2026-12-10,announcement of 10 December 2026,2026-12-11
    initech,,,,did not answer on 3 November 2026,

An empty parent or country means unknown. Dates are in UTC. The optional column `controlled_from` has the
countries where those who control the tenant are located. Other columns are ignored.
"""

from __future__ import annotations

import contextlib
import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from datetime import date
from difflib import get_close_matches
from typing import Final, Literal, NamedTuple

from mythos.access import tables
from mythos.access.countries import country
from mythos.errors import AccessError
from mythos.regimes.facts import plain

Doubt = Literal["", "no_owner", "owner_gap", "two_parents", "no_evidence", "old_evidence"]
"""Why a tenant needs review; empty if it does not. `owner_gap`: usage before its first recorded owner."""

PRESUMED: Final = frozenset({"no_owner", "owner_gap", "two_parents", "no_evidence"})
"""Doubts that leave a tenant's owner unknown until an officer resolves them."""

COLUMNS: Final = ("tenant", "parent", "headquarters", "since", "evidence", "checked")
_CONTROL: Final = "controlled_from"
_MAX_BYTES: Final = 64 << 20
_DAY: Final = re.compile(r"(\d{4})[-/.](\d{1,2})[-/.](\d{1,2})\Z", re.ASCII)
_MAX_DAYS_AHEAD: Final = 1


class Line(NamedTuple):
    """One row of the table; an empty `since` becomes `date.min`."""

    parent: str
    country: str | None
    since: date
    evidence: str
    checked: date | None
    control: tuple[str, ...] = ()


class Owner(NamedTuple):
    """A tenant's owner on a day: the parent's normalised name (empty if unknown), country and control."""

    group: str
    country: str | None
    control: frozenset[str] = frozenset()


_UNKNOWN_OWNER: Final = Owner("", None)


@dataclass(frozen=True, slots=True)
class Owners:
    """Each tenant's rows and resulting owners, ordered by effective date."""

    lines: Mapping[str, tuple[tuple[Line, ...], ...]]
    days: Mapping[str, tuple[date, ...]]
    owners: Mapping[str, tuple[Owner, ...]]

    @classmethod
    def of(cls, lines: Iterable[tuple[str, Line]]) -> Owners:
        """Group rows by tenant and effective date, in date order, and find the owner from each date on."""
        by_tenant: defaultdict[str, dict[date, dict[Line, None]]] = defaultdict(dict)
        for tenant, line in lines:
            by_tenant[tenant].setdefault(line.since, {})[line] = None  # a repeated row counts once

        rows: dict[str, tuple[tuple[Line, ...], ...]] = {}
        days: dict[str, tuple[date, ...]] = {}
        owners: dict[str, tuple[Owner, ...]] = {}
        for tenant, by_day in by_tenant.items():
            days[tenant] = tuple(sorted(by_day))
            rows[tenant] = tuple(tuple(by_day[day]) for day in days[tenant])
            owners[tenant] = tuple(map(_owner, rows[tenant]))

        return cls(rows, days, owners)

    def held(self, tenant: str, on: date) -> tuple[Line, ...]:
        """The rows in effect for a tenant on a day."""
        index = bisect_right(self.days.get(tenant, ()), on)
        return self.lines[tenant][index - 1] if index else ()

    def of_tenant(self, tenant: str, on: date) -> Owner:
        """A tenant's owner on a day; unknown before its first row, or if rows differ in parent or country."""
        index = bisect_right(self.days.get(tenant, ()), on)
        return self.owners[tenant][index - 1] if index else _UNKNOWN_OWNER

    def doubt(self, tenant: str, on: date, days: int) -> Doubt:
        """Why the tenant needs review on a day; empty if it does not. Evidence is valid for `days` days."""
        lines = self.held(tenant, on)
        parents = {(plain(line.parent), line.country) for line in lines}
        are_identified = all(name and headquarters for name, headquarters in parents)
        if not parents or not are_identified:
            return "no_owner"
        if len(parents) > 1:
            return "two_parents"

        evidence_dates = [line.checked for line in lines if line.evidence and line.checked]
        if not evidence_dates:
            return "no_evidence"

        age = (on - max(evidence_dates)).days
        return "old_evidence" if age > days else ""


def _owner(lines: Collection[Line]) -> Owner:
    control = frozenset(code for line in lines for code in line.control)
    owners = {Owner(plain(line.parent), line.country, control) for line in lines}
    return owners.pop() if len(owners) == 1 else _UNKNOWN_OWNER


def read_owners(data: bytes, *, today: date, where: str = "owners") -> Owners:
    """Read the table.

    Args:
        data: a CSV table, as `mythos.access.tables` reads it.
        today: the latest valid `checked` date, with one day of tolerance for time zones.
        where: how errors name the table.

    Raises:
        AccessError: gives the invalid line; the whole table is rejected.
    """
    if len(data) > _MAX_BYTES:
        raise AccessError(
            f"{where} is too large", expected=f"at most {_MAX_BYTES} bytes", found=str(len(data))
        )

    text = tables.decode(data, where)
    table = tables.table(text, COLUMNS, where)
    if table is None:
        raise tables.wrong_header(text, COLUMNS, where)

    # Ignoring a misspelt column of control would clear the tenants that it marks.
    similar_titles = get_close_matches(_CONTROL, table.header, cutoff=0.85)
    if similar_titles and _CONTROL not in table.header:
        raise AccessError(f"{where}: unknown column {similar_titles[0]!r}", expected=_CONTROL)
    if table.header.count(_CONTROL) > 1:
        raise AccessError(
            f"{where} has the column {_CONTROL!r} twice",
            advice="Put all countries into one cell, such as CN RU.",
        )

    return Owners.of([_read_row(row, at, today) for row, at in table.rows])


def _read_row(row: Mapping[str, str], at: str, today: date) -> tuple[str, Line]:
    """Validate a row, which errors call `at`, and return its tenant and what it says of the ownership."""
    cells = {name: row.get(name, "").strip() for name in (*COLUMNS, _CONTROL)}
    if not cells["tenant"]:
        raise AccessError(f"{at} names no tenant", expected="the name of its API keys")

    checked = _day(cells["checked"], f"{at}: checked")
    if checked is not None and (checked - today).days > _MAX_DAYS_AHEAD:
        raise AccessError(
            f"{at}: the date in `checked` is in the future",
            expected=f"{today} at the latest",
            found=str(checked),
            advice="Correct the date, or check this machine's clock: mythos clock",
        )

    headquarters = None
    if cells["headquarters"]:
        headquarters = country(cells["headquarters"].upper(), where=f"{at}: headquarters")

    since = _day(cells["since"], f"{at}: since") or date.min
    codes = re.findall(r"[^\s,;]+", cells[_CONTROL].upper())
    control = tuple(country(code, where=f"{at}: {_CONTROL}") for code in codes)

    return cells["tenant"], Line(cells["parent"], headquarters, since, cells["evidence"], checked, control)


def _day(text: str, where: str) -> date | None:
    """A day, year first; other orders are read differently in different countries."""
    if not text:
        return None

    if match := _DAY.match(text):
        with contextlib.suppress(ValueError):
            return date(*map(int, match.groups()))
    raise AccessError(f"{where} is not a day", expected="such as 2026-12-10, the year first", found=text[:40])
