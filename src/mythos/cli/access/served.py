"""`mythos access served`: report whom a data centre serves, by country, and resolve flagged tenants."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from mythos.access.site import accelerators
from mythos.cli._options import FILE, as_option, home_option, json_option, log_option, stacked
from mythos.cli._output import emit
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.home.peers import find_peers
from mythos.operations import compliance
from mythos.operations.site_report import Period, SiteFiles, SiteReview
from mythos.units import Instant

_SHOWN = 8
_site = click.argument("site", type=FILE)
_at_site = stacked(_site, home_option, as_option("host"), log_option)
_as_officer = stacked(_site, home_option, as_option("owner"), log_option)


@click.group()
def served() -> None:
    """Report whom a site serves, by the country of each tenant's ultimate parent company.

    SITE is a YAML file that lists the site's accelerators and linked sites, and names the table of owners.
    """


@served.command()
@_at_site
@click.option(
    "--period", metavar="MONTH|YEAR", help="A month (2026-11) or a year (2026). Default: the last 30 days."
)
@json_option
def show(site: Path, home: Home, party: str, log: str | None, period: str | None) -> None:
    r"""Show each country's share of the site's compute, the main user, and unresolved flags.

    Exits with status 1 if action is needed.

    \b
    mythos access served show site.yaml
    mythos access served show site.yaml --period 2026-11 --json
    """
    now = Instant.now()
    span = Period.of(period, now)
    look = SiteFiles(home, party, site, log).look(span, now)
    document = look.document(now)
    emit(document, "\n".join(_lines(look, document)))
    if any(notice["act"] for notice in document["notices"]):
        sys.exit(1)


@served.command()
@_as_officer
@click.argument("tenant")
@click.option("--period", metavar="MONTH|YEAR", help="The period of the flag. Default: the last 30 days.")
@click.option(
    "--reason",
    required=True,
    help="Your reason. It stays in this data directory; the log gets a salted hash.",
)
@click.option(
    "--disposition",
    type=click.Choice(["false-match", "true-match", "needs-more"]),
    required=True,
    help="false-match: the tenant's parent company is not in a listed country. true-match: it is. "
    "needs-more: the question is still open.",
)
@json_option
def resolve(
    site: Path,
    home: Home,
    party: str,
    log: str | None,
    tenant: str,
    period: str | None,
    reason: str,
    disposition: str,
) -> None:
    r"""Resolve TENANT's ownership flag with a signed reason.

    The flag is raised again if the tenant's row in the table of owners changes.

    \b
    mythos access served resolve site.yaml initech --disposition false-match \
        --reason "Register extract seen on 3 December 2026: owned by its two founders, both in Osaka."
    """
    host = find_peers(home).party("host")
    path = SiteFiles(home, host, site, log).open_case(tenant, reason, Instant.now(), period)
    with Party(home, party, log) as officer:
        appended = compliance.dispose(officer, path, disposition)
    result = {"tenant": tenant, "disposition": disposition, "case": str(path), "index": appended.index}
    emit(
        result,
        f"{tenant}: {disposition} logged at index {appended.index}; the reason is in {path}",
    )


@served.command()
@_at_site
@click.option(
    "--period", metavar="MONTH|YEAR", required=True, help="A month (2026-11) or a year (2026) that has ended."
)
@json_option
def state(site: Path, home: Home, party: str, log: str | None, period: str) -> None:
    r"""Sign and log the shares by country for a past month or year. Safe to repeat.

    A hub that runs with --site does this automatically. The statement contains no names.

    \b
    mythos access served state site.yaml --period 2026-11
    """
    appended = SiteFiles(home, party, site, log).state(Period.parse(period), Instant.now())
    emit(
        {"period": period, "index": appended.index},
        f"{period} logged at index {appended.index}",
    )


@served.command()
@_at_site
@click.option(
    "--period", metavar="MONTH|YEAR", help="A month (2026-11) or a year (2026). Default: the last 30 days."
)
@json_option
def recount(site: Path, home: Home, party: str, log: str | None, period: str | None) -> None:
    """Compare the usage record with a recount from the receipts that are still stored here.

    Exits with status 1 if the token counts of a whole day differ.
    """
    now = Instant.now()
    days = SiteFiles(home, party, site, log).recount(Period.of(period, now), now)
    different = [one for one in days if one["receipts"] != one["recorded"]]
    lines = [
        f"{one['day']}  {one['receipts']:>12,} by receipts  {one['recorded']:>12,} recorded" for one in days
    ]
    emit(
        {"days": days, "different": len(different)},
        "\n".join(lines) or "no complete day of receipts is stored",
    )
    if different:
        sys.exit(1)


@served.command()
@json_option
def devices() -> None:
    """List the built-in accelerators. Give the figures of any others in the site file."""
    rows = [
        {"device": name, "tops": one.tops, "bits": one.bits, "tpp": int(one.tpp), "source": one.source}
        for name, one in accelerators().items()
    ]
    lines = [
        f"{row['device']:18} {row['tpp']:>7,} TPP  {row['tops']} × {row['bits']} bits  {row['source']}"
        for row in rows
    ]
    emit({"devices": rows}, "\n".join(lines))


def _lines(look: SiteReview, document: dict[str, Any]) -> list[str]:
    main = document["mainUser"]
    lines = [f"{document['site']}, {document['period']}{'' if document['over'] else ' (in progress)'}"]
    for row in document["countries"]:
        country = row["country"] or "??"
        tenants = "1 tenant" if row["tenants"] == 1 else f"{row['tenants']} tenants"
        lines.append(f"  {country}  {row['computePercent']:>5} %  {row['tokens']:>14,} tokens  {tenants}")
    if not document["countries"]:
        lines.append("  nothing was computed")

    lines.append(f"main user: {main['percent']} %, parent in {main['country'] or 'an unknown country'}")
    lines.append(f"{document['tpp']:,} TPP here, {document['linkedTpp']:,} at linked sites")
    lines += _notice_lines(document["notices"])
    lines.append(f"by {look.rule.cite}, {document['rule']['state'].replace('_', ' ')}; not verified:")
    return [*lines, *(f"  {one}" for one in (*look.rule.unverified, *look.rule.open.values()))]


def _notice_lines(notices: list[dict[str, Any]]) -> Iterator[str]:
    """Yield a line for each of the first few notices of a code, then a count of the rest."""
    for code, act in dict.fromkeys((notice["code"], notice["act"]) for notice in notices):
        same = [notice for notice in notices if (notice["code"], notice["act"]) == (code, act)]
        mark = "!" if act else "-"
        yield from (f"{mark} {notice['text']}" for notice in same[:_SHOWN])
        if len(same) > _SHOWN:
            yield f"{mark} … and {len(same) - _SHOWN} more of this kind; --json lists all"
