"""`mythos serve --site`: checks who the site serves every minute, and logs a statement for each month."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Any

from mythos.home.layout import Home

if TYPE_CHECKING:
    from mythos.console.served_page import Report
    from mythos.hub.storage.served import Watch


def watching(home: Home, party: str, site: Path | None, log: str | None) -> Watch | None:
    """Return the monitor that runs beside the hub, or None without a site file.

    Raises:
        AccessError: the site file or its table of owners is invalid.
    """
    if site is None:
        return None
    from mythos.access.served import rule_on
    from mythos.errors import MythosError
    from mythos.home.law import law_of
    from mythos.hub.storage.served import Watch
    from mythos.operations.site_report import Place, Span
    from mythos.units import Instant

    place, stated = Place(home, party, site, log), set[Span]()
    settings, _ = place.read(Instant.now())
    show = shlex.join(
        ["mythos", "access", "served", "show", str(site), "--home", str(home.path), "--as", party]
    )

    def look() -> tuple[dict[str, str], frozenset[str]]:
        now = Instant.now()
        judgement = place.look(Span.lately(now), now, hours=False).found
        warnings = {notice.text: f"{notice.anonymous}. See: {show}" for notice in judgement.notices}
        # One month a look, so that catching up does not delay the refusals.
        if month := next(
            (month for month in Span.months_due(now, law_of(home)) if month not in stated), None
        ):
            try:
                if place.look(month, now, hours=False).tally.countries:
                    place.state(month, now)
                stated.add(month)
            except MythosError as error:
                warnings["statement"] = f"could not log who the site served in {month.name}: {error.message}"
        return warnings, judgement.refused

    rule = rule_on(Instant.now().datetime.date(), law_of(home))
    return Watch(look, rule.cite, enforces=settings.refuse_from is not None)


def reporting(home: Home, party: str, site: Path | None, log: str | None) -> Report | None:
    """Return the function that builds the console's report, or None without a site file."""
    if site is None:
        return None
    from mythos.operations.site_report import Place, Span
    from mythos.units import Instant

    def report(period: str) -> dict[str, Any]:
        now = Instant.now()
        return Place(home, party, site, log).look(Span.of(period, now), now).document(now)

    return report
