"""Map each tenant to its ultimate parent company, for a grant's daily token limit per parent."""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from datetime import date
from pathlib import Path

from mythos.access.owners import read_owners
from mythos.access.site import read_site
from mythos.home.settings import HomeSettings
from mythos.units import Instant


def parents_of(settings: HomeSettings) -> Callable[[], Mapping[str, str]]:
    """Return a function that reads the table of owners. It returns one cached object until that changes."""
    table = settings.owners
    site = settings.site
    if table is None and site is not None:
        table = site.parent / read_site(site.read_bytes(), where=site.name).owners
    if (path := table) is None:
        return functools.cache(dict[str, str])
    return lambda: _read(path, path.stat().st_mtime_ns, Instant.now().datetime.date())


@functools.lru_cache(maxsize=1)
def _read(path: Path, _changed: int, today: date) -> dict[str, str]:
    owners = read_owners(path.read_bytes(), today=today, where=path.name)
    return {tenant: parent for tenant in owners.lines if (parent := owners.of_tenant(tenant, today).group)}
