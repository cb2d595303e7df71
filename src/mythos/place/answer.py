"""The best placement, the limits that it runs into, and what relaxing each of them would save.

An integer program has no shadow prices, so each limit is relaxed by one unit and the program solved again.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import date
from typing import Final

from mythos._base.resources import cores
from mythos.evidence.predicates.regimes import Coverage
from mythos.place.law import Band, Law, Obstacle, check_routes
from mythos.place.problem import Licence, Problem, Site
from mythos.place.solver import Solution, solve
from mythos.regimes import Pack

_MAX_THREADS: Final = 16


@dataclass(frozen=True, slots=True)
class Relaxation:
    """The problem with one limit (`power`, `space`, `law`, `supply`, `sites` or `carbon`) relaxed."""

    limit: str
    site: str | None
    change: str
    problem: Problem


@dataclass(frozen=True, slots=True)
class WhatIf:
    """The best placement under a relaxation; None if there was no time left to look for it."""

    relaxation: Relaxation
    solution: Solution | None


@dataclass(frozen=True, slots=True)
class Answer:
    """A solved problem. `what_ifs` are ordered by saving, largest first."""

    problem: Problem
    on: date
    law: Law
    solution: Solution
    what_ifs: tuple[WhatIf, ...] = ()

    def limits(self, index: int) -> list[str]:
        """Which of `power`, `space` and `law` keep a site from getting one more server."""
        site = self.problem.sites[index]
        servers = self.solution.servers[index]
        reached = {
            "power": servers == site.powered_servers,
            "space": servers == site.max_servers,
            "law": bool(self.obstacles_to_growth(index)),
        }
        return [limit for limit, is_reached in reached.items() if is_reached]

    def obstacles_to_growth(self, index: int) -> frozenset[Obstacle]:
        """The legal obstacles that one more server here would raise for it, linked sites or their routes."""
        problem = self.problem
        grown = [count + (number == index) for number, count in enumerate(self.solution.servers)]
        obstacles = frozenset[Obstacle]()
        for number in (number for number in problem.linked(index) if grown[number]):
            band = self.band(number, grown)
            routes = zip(band.routes, self.solution.flows[number], strict=True)
            obstacles = obstacles.union(band.obstacles, *(route for route, flow in routes if flow.any()))
        return obstacles

    def band(self, index: int, servers: Sequence[int]) -> Band:
        """Return the size band that a site is in, counting at least one server and linked sites' chips."""
        site = self.problem.sites[index]
        size = max(servers[index], 1) + math.ceil(self.problem.linked_tpp(index, servers) / site.server.tpp)
        return next(band for band in self.law.bands(self.problem, site) if band.covers(size))

    @property
    def coverage(self) -> tuple[Coverage, ...]:
        """How far the law was examined for the sites and routes that the placement uses."""
        used: list[tuple[str, str | None]] = []
        solution = self.solution
        for site, servers, flows in zip(self.problem.sites, solution.servers, solution.flows, strict=True):
            served = [r.name for r, flow in zip(self.problem.regions, flows, strict=True) if flow.any()]
            used += [(site.name, region) for region in (None, *served) if servers]
        return tuple(dict.fromkeys(entry for key in used for entry in self.law.coverage.get(key, ())))

    @property
    def gaps(self) -> tuple[Coverage, ...]:
        """The part of `coverage` that was not examined, or is out of date."""
        return tuple(entry for entry in self.coverage if entry.state != "examined")


def place(problem: Problem, on: date, pack: Pack, *, seconds: float = 300, gap: float = 1e-4) -> Answer:
    """Place hubs under the law of one day.

    Args:
        problem: sites, demand and limits.
        on: the day whose law applies.
        pack: the legal rules.
        seconds: return the best placement so far after this time.
        gap: stop once nothing can be cheaper by more than this share.

    Raises:
        InputError: a fact has the wrong type, or facts contradict each other.
        MachineError: HiGHS failed.
    """
    law = check_routes(problem, on, pack)
    return Answer(problem, on, law, solve(problem, law, seconds=seconds, gap=gap))


def with_what_ifs(
    answer: Answer,
    *,
    seconds: float = 300,
    gap: float = 1e-4,
    progress: Callable[[Sequence[Relaxation]], Iterable[Relaxation]] = iter,
) -> Answer:
    """Add what relaxing each limit would save. Each what-if takes one core about as long as `place` did.

    Args:
        answer: the result of `place`.
        seconds: the time limit for all what-ifs together.
        gap: as for `place`.
        progress: wraps the what-ifs while they are solved, as a progress bar does.
    """
    law = answer.law
    best = answer.solution
    deadline = time.monotonic() + seconds

    def solved(relaxation: Relaxation) -> WhatIf:
        left = deadline - time.monotonic()
        solution = solve(relaxation.problem, law, seconds=left, gap=gap, start=best) if left > 0 else None
        return WhatIf(relaxation, solution)

    relaxations = [*_shared_limits(answer), *_site_limits(answer), *_licences(answer)]
    pool = ThreadPoolExecutor(min(_MAX_THREADS, cores()))  # HiGHS releases the GIL
    try:
        what_ifs = [one for _, one in zip(progress(relaxations), pool.map(solved, relaxations), strict=True)]
    finally:
        pool.shutdown(cancel_futures=True)
    what_ifs.sort(key=lambda one: (one.solution is None, round((one.solution or best).cost, 2)))
    return replace(answer, what_ifs=tuple(what_ifs))


def _site_limits(answer: Answer) -> Iterator[Relaxation]:
    problem = answer.problem
    for index, site in enumerate(problem.sites):
        limits = answer.limits(index)
        if "power" in limits:
            larger = replace(site, power_mw=site.power_mw + 1)
            yield Relaxation("power", site.name, "1 MW more", _with_site(problem, larger))
        if "space" in limits:
            larger = replace(site, max_servers=answer.solution.servers[index] + 1)
            yield Relaxation("space", site.name, "room for 1 more server", _with_site(problem, larger))


def _with_site(problem: Problem, changed: Site) -> Problem:
    return replace(
        problem, sites=tuple(changed if site.name == changed.name else site for site in problem.sites)
    )


def _shared_limits(answer: Answer) -> Iterator[Relaxation]:
    """Relax every plan-wide limit, reached or not: in an integer program, a limit with slack can bind."""
    problem = answer.problem
    for name, available in problem.supply.items():
        more = replace(problem, supply={**problem.supply, name: available + 1})
        yield Relaxation("supply", None, f"1 more {name} server available", more)
    if problem.max_sites is not None:
        yield Relaxation(
            "sites", None, "1 more site allowed", replace(problem, max_sites=problem.max_sites + 1)
        )
    if problem.max_carbon_tonnes_per_day is not None:
        more = replace(problem, max_carbon_tonnes_per_day=problem.max_carbon_tonnes_per_day + 1)
        yield Relaxation("carbon", None, "1 more tonne of CO2e a day", more)


def _licences(answer: Answer) -> Iterator[Relaxation]:
    """For each site, every set of licences that would open a route at some size."""
    problem = answer.problem
    for site in problem.sites:
        blocked = [
            band.obstacles | route
            for band in answer.law.bands(problem, site)
            for region, route in zip(problem.regions, band.routes, strict=True)
            if site.capacity and not problem.out_of_reach(site, region)
        ]
        needed: set[tuple[str, ...]] = set()
        for obstacles in blocked:
            if obstacles and all(obstacle.licensable for obstacle in obstacles):
                needed.add(tuple(sorted({obstacle.instrument for obstacle in obstacles})))

        for instruments in sorted(needed):
            licences = (*problem.licences, *(Licence(site.name, name, "what if") for name in instruments))
            change = f"licence under {', '.join(instruments)}"
            yield Relaxation("law", site.name, change, replace(problem, licences=licences))
