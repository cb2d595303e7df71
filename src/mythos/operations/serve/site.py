"""`mythos serve --site`: check every minute whom the data centre serves, and log a monthly statement."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.console.served_page import Report
    from mythos.hub.storage.site_usage import SiteMonitor


def site_monitor(home: Home, party: str, site: Path | None, log: str | None) -> SiteMonitor | None:
    """Return the monitor that runs beside the hub, or None without a site file.

    Raises:
        AccessError: the site file or its table of owners is invalid.
    """
    if site is None:
        return None
    from mythos.access.served import rule_on
    from mythos.errors import MythosError
    from mythos.home.law import law_of
    from mythos.hub.storage.site_usage import SiteMonitor
    from mythos.operations.site_report import Period, SiteFiles
    from mythos.units import Instant

    place = SiteFiles(home, party, site, log)
    stated = set[Period]()
    settings, _ = place.read(Instant.now())
    show = shlex.join(
        ["mythos", "access", "served", "show", str(site), "--home", str(home.path), "--as", party]
    )

    def look() -> tuple[dict[str, str], frozenset[str]]:
        now = Instant.now()
        judgement = place.look(Period.lately(now), now, hours=False).found
        warnings = {notice.text: f"{notice.anonymous}. See: {show}" for notice in judgement.notices}
        # Log at most one month per check, so that catching up does not delay the refusal of tenants.
        if month := next(
            (month for month in Period.months_due(now, law_of(home)) if month not in stated), None
        ):
            try:
                if place.look(month, now, hours=False).tally.countries:
                    place.state(month, now)
                stated.add(month)
            except MythosError as error:
                warnings["statement"] = f"could not log who the site served in {month.name}: {error.message}"
        return warnings, judgement.refused

    rule = rule_on(Instant.now().datetime.date(), law_of(home))
    return SiteMonitor(look, rule.cite, enforces=settings.refuse_from is not None)


def report_builder(home: Home, party: str, site: Path | None, log: str | None) -> Report | None:
    """Return the function that builds the console's report, or None without a site file."""
    if site is None:
        return None
    from mythos.operations.site_report import Period, SiteFiles
    from mythos.units import Instant

    def report(period: str) -> dict[str, Any]:
        now = Instant.now()
        return SiteFiles(home, party, site, log).look(Period.of(period, now), now).document(now)

    return report
