"""A site's compute usage, by the country of each tenant's ultimate parent.

    rule = rule_on(date(2026, 12, 21))
    tally = count(uses, owners)                        # what was used, by country and by ultimate parent
    judgement = judge(site, rule, tally, flags)        # what an officer has to do about it

`count` is independent of any law, and a signed statement contains only its totals. `judge` checks them
against a rule for operators of large data centres, whose figures come from `served.yaml` and its legal
instrument. The rule measures capacity in TPP (total processing performance); see `mythos.access.site`.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, timedelta
from fractions import Fraction
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple, cast

from mythos._base import strict_yaml
from mythos.access.owners import PRESUMED, Owner, Owners
from mythos.access.site import Site
from mythos.errors import RegimeError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.predicates import ServedCountry
from mythos.regimes import Pack, shipped
from mythos.regimes.scalar import number
from mythos.units import Digest

_FILE: Final = Path(__file__).with_name("served.yaml")
_EPOCH: Final = date(1970, 1, 1)
_LISTED: Final = "it is or may be owned or controlled from a listed country"
_MILLI: Final = 1000


class Use(NamedTuple):
    """What one tenant used on one day (since 1970, UTC)."""

    day: int
    tenant: str
    tokens: int
    seconds: float


@dataclass(frozen=True, slots=True)
class Rule:
    """The rule as it stands on a day.

    Attributes:
        cite: the legal citation.
        state: the instrument's state on that day: `in_force`, `compliance_pending`, `not_in_force`, ….
        line: the TPP threshold above which the rule covers a site.
        share: the share of the usage above which a company is the site's main user.
        countries: the headquarters countries that the rule covers.
        open: the questions that its text leaves open, keyed by the site setting that answers each.
        unverified: points not checked against a source.
        since: its first day.
    """

    cite: str
    state: str
    line: int
    share: Fraction
    countries: frozenset[str]
    open: Mapping[str, str]
    unverified: tuple[str, ...]
    since: date | None = None

    @property
    def holds(self) -> bool:
        """Whether the rule is in effect on that day."""
        return self.state not in {"not_in_force", ""}

    @property
    def listed(self) -> Digest:
        """The digest of the country list, which an officer's disposition refers to."""
        return Digest.of(canonical(sorted(self.countries)))

    def reaches(self, part: UsageTotal) -> bool:
        """Whether a group is headquartered in a listed country, or controlled from one."""
        return not self.countries.isdisjoint((*part.countries, *part.control))


def rule_on(day: date, pack: Pack | None = None) -> Rule:
    """The rule on a day, from its instrument in a pack; by default the shipped one.

    Raises:
        RegimeError: the instrument lacks the threshold or the list of countries.
    """
    config = _config()
    instrument = (pack or shipped())[config["instrument"]]
    leaves = [(clause.kind, leaf) for clause in instrument.clauses for _, leaf in clause.leaves("")]
    lines = [leaf.value for kind, leaf in leaves if (kind, leaf.fact) == ("threshold", "site_tpp")]
    lists = [leaf.with_["countries"] for _, leaf in leaves if leaf.fact == "headquartered_in"]
    if len(lines) != 1 or not isinstance(lines[0], Fraction) or not lists:
        expected = "one threshold on site_tpp, and a clause on headquartered_in"
        raise RegimeError(f"hubs cannot read their limits from {instrument.id}", expected=expected)
    state = instrument.at(day)
    return Rule(
        cite=instrument.cite,
        state=state.state if state else "",
        line=int(lines[0]),
        share=number(config["main_user"]["more_than"], "more_than"),
        countries=frozenset(lists[0]),
        open=config["open"],
        unverified=instrument.unverified,
        since=instrument.status[0].from_,
    )


@cache
def _config() -> dict[str, Any]:
    return cast("dict[str, Any]", strict_yaml.loads(_FILE.read_bytes(), where=_FILE.name))


@dataclass(slots=True)
class UsageTotal:
    """A group's total usage: its tenants, their parents' countries, tokens and compute seconds."""

    tenants: set[str] = field(default_factory=set[str])
    countries: dict[str | None, None] = field(default_factory=dict[str | None, None])
    tokens: int = 0
    seconds: float = 0.0
    control: set[str] = field(default_factory=set[str])

    def add(self, use: Use, owner: Owner) -> None:
        """Add one tenant's usage for one day."""
        self.tenants.add(use.tenant)
        self.countries[owner.country] = None
        self.control.update(owner.control)
        self.tokens += use.tokens
        self.seconds += use.seconds


@dataclass(frozen=True, slots=True)
class Tally:
    """A site's usage by country (None: unknown) and by ultimate parent.

    A tenant with an unknown parent counts as its own parent, under the key `?<tenant>`.
    """

    countries: Mapping[str | None, UsageTotal]
    parents: Mapping[str, UsageTotal]

    @property
    def seconds(self) -> float:
        """The total compute time in seconds."""
        return sum(one.seconds for one in self.countries.values())

    def share(self, part: UsageTotal) -> Fraction:
        """The fraction of all compute time that `part` used."""
        total = self.seconds
        return Fraction(part.seconds) / Fraction(total) if total else Fraction()

    def main(self) -> tuple[str | None, Fraction]:
        """The country and share of the largest ultimate parent; its latest country if it moved."""
        largest = max(self.parents.values(), key=lambda one: one.seconds, default=UsageTotal())
        return next(reversed(largest.countries), None), self.share(largest)

    def rows(self) -> tuple[ServedCountry, ...]:
        """The statement's rows by country, largest share first. They contain no names."""
        rows = [
            ServedCountry(
                country=country,
                tenants=len(part.tenants),
                tokens=part.tokens,
                compute_milliseconds=round(part.seconds * _MILLI),
                compute_percent=percent(self.share(part)),
            )
            for country, part in self.countries.items()
        ]
        return tuple(sorted(rows, key=lambda row: (-row.compute_milliseconds, row.country or "~")))


def percent(share: Fraction) -> str:
    """Format a share as a percentage, such as `12.3`."""
    return f"{float(share * 100):.1f}"


def count(uses: Iterable[Use], owners: Owners) -> Tally:
    """Total the usage, assigning each day to the tenant's owner on that day."""
    countries: defaultdict[str | None, UsageTotal] = defaultdict(UsageTotal)
    parents: defaultdict[str, UsageTotal] = defaultdict(UsageTotal)
    single_owner = {tenant: [0, 0.0] for tenant, days in owners.days.items() if days == (date.min,)}

    def add(use: Use) -> None:
        owner = owners.of_tenant(use.tenant, _EPOCH + timedelta(use.day))
        countries[owner.country].add(use, owner)
        parents[owner.group or f"?{use.tenant}"].add(use, owner)

    for use in uses:
        if (totals := single_owner.get(use[1])) is None:
            add(use)
        else:  # its owner never changed, so sum its days first, which is faster
            totals[0] += use[2]
            totals[1] += use[3]
    for tenant, (tokens, seconds) in single_owner.items():
        if tokens or seconds:
            add(Use(0, tenant, int(tokens), seconds))
    return Tally(countries, parents)


class Flag(NamedTuple):
    """A tenant that needs review, and why; `resolved` is the officer's disposition, if any."""

    tenant: str
    doubt: str
    resolved: str = ""

    @property
    def stands(self) -> bool:
        """Whether it still waits for an officer."""
        return self.resolved in {"", "needs-more"}


class Notice(NamedTuple):
    """A message for an officer: a stable code, its text, and whether action is needed.

    `values` are the names and figures in the text, for translations.
    """

    code: str
    text: str
    act: bool
    values: Mapping[str, str] = {}

    @property
    def anonymous(self) -> str:
        """The text without tenants' names, for the hub's log."""
        tenants = self.values.get("tenants")
        return self.text if tenants is None else "a customer" + self.text.removeprefix(tenants)


@dataclass(frozen=True, slots=True)
class Judgement:
    """The result of checking a tally against a rule.

    Attributes:
        notices: what an officer is told.
        refused: tenants that hubs must refuse, if the site's file says so.
        serves: whether companies of listed countries get more than the rule allows; None if that is not
            known.
    """

    notices: tuple[Notice, ...]
    refused: frozenset[str]
    serves: bool | None


def judge(site: Site, rule: Rule, tally: Tally, flags: Collection[Flag]) -> Judgement:
    """Check a site and its usage against a rule.

    Args:
        site: the site's configuration.
        rule: the rule on the day that is checked.
        tally: the usage that determines each company's share.
        flags: the tenants that are in doubt, with officers' dispositions.
    """
    open_flags = [flag for flag in flags if flag.stands]
    notices = [
        Notice(flag.doubt, f"{flag.tenant}: {_DOUBTS[flag.doubt]}", act=True, values={"tenants": flag.tenant})
        for flag in open_flags
    ]
    if not rule.holds:
        return Judgement(tuple(notices), frozenset(), serves=False)
    over, size_notices = _size(site, rule)
    notices += size_notices
    if site.api is not None and not site.api.counts:
        text = f"use by API is not counted, by {site.api.source}"
        notices.append(Notice("api_left_out", text, act=False, values={"source": site.api.source}))
        return Judgement(tuple(notices), frozenset(), serves=False)
    presumed_listed = {flag.tenant for flag in open_flags if flag.doubt in PRESUMED}
    presumed_listed |= {flag.tenant for flag in flags if flag.resolved == "true-match"}
    listed = [part for part in tally.parents.values() if rule.reaches(part) or part.tenants & presumed_listed]
    together = _judge_together(site, rule, tally, listed) if over else Judgement((), frozenset(), False)
    notices += together.notices
    refused, serves = set(together.refused), together.serves
    for part in listed:  # the main-user test applies to a site of any size
        share = tally.share(part)
        values = {"tenants": ", ".join(sorted(part.tenants))[:200], "percent": percent(share)}
        who = f"{values['tenants']}: {values['percent']} % of the computing"
        if share > rule.share:
            serves = True
            notices.append(Notice("main_user", f"{who}, over half; {_LISTED}", act=True, values=values))
        elif share >= rule.share * site.warned_from:
            notices.append(Notice("near_main_user", f"{who}, near half; {_LISTED}", act=True, values=values))
        if site.refused_from is not None and share >= site.refused_from:
            refused |= part.tenants
    return Judgement(tuple(notices), frozenset(refused), serves)


def _judge_together(site: Site, rule: Rule, tally: Tally, listed: Collection[UsageTotal]) -> Judgement:
    """Check the TPP that listed companies get together, which counts however small their share is.

    Their share of the usage is taken as their share of the TPP, at linked sites too.
    """
    share = tally.share(UsageTotal(seconds=sum(part.seconds for part in listed)))
    tpp = share * (site.own_tpp + site.linked_tpp)
    over, notices, refused = tpp > rule.line, list[Notice](), set[str]()
    if tpp >= rule.line * site.warned_from:
        text = (
            f"companies whose parent is or may be in a listed country together get {math.ceil(tpp):,} TPP "
            f"({percent(share)} % of the use): {'over' if over else 'near'} the threshold of {rule.line:,}"
        )
        values = {"tpp": f"{math.ceil(tpp):,}", "threshold": f"{rule.line:,}", "cite": rule.cite}
        notices.append(Notice("listed_over" if over else "listed_near", text, act=True, values=values))
    # `refuse_from` leaves a margin below half; the same margin is left below the threshold.
    if site.refused_from is not None and tpp >= rule.line * min(1, site.refused_from / rule.share):
        refused = {tenant for part in listed for tenant in part.tenants}
    return Judgement(tuple(notices), frozenset(refused), over)


def _size(site: Site, rule: Rule) -> tuple[bool, list[Notice]]:
    """Whether the site exceeds the rule's TPP threshold, and the notices about its size."""
    tpp = site.own_tpp + site.linked_tpp
    values = {"tpp": f"{tpp:,}", "threshold": f"{rule.line:,}", "cite": rule.cite}
    if tpp > rule.line:
        text = f"{tpp:,} TPP with linked sites: over the threshold of {rule.line:,} ({rule.cite})"
        return True, [Notice("over_line", text, act=False, values=values)]
    if tpp < rule.line * site.warned_from:
        return False, []
    left = f"{rule.line - tpp:,} below the threshold of {rule.line:,} ({rule.cite})"
    return False, [Notice("near_line", f"{tpp:,} TPP with linked sites: {left}", act=False, values=values)]


_DOUBTS: Final = {
    "no_owner": "its ultimate parent is unknown",
    "owner_gap": "its ultimate parent is unknown for some of these days",
    "two_parents": "two ultimate parents are stated for the same days",
    "no_evidence": "there is no dated evidence of its owner",
    "old_evidence": "the evidence of its owner is out of date",
}
