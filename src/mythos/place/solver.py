"""The placement as a mixed-integer program for HiGHS: capacitated facility location over a day.

Each site has an integer variable for its servers, and a binary one for each size band (a range of server
counts for which the law is the same). Each usable route and period has a variable for its share of the
region's demand. The objective is the cost of sites, servers, electricity, carbon and unserved demand.
"""

from __future__ import annotations

import importlib
import math
import time
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from mythos.errors import MachineError
from mythos.place.law import Law
from mythos.place.problem import Problem, Site

Floats = NDArray[np.float64]
_Terms = list[tuple[int, float]]
_NOISE: Final = 1e-7
"""HiGHS's feasibility tolerance: a smaller share of a region's demand is a rounding error."""
_OPTIONS: Final = {"output_flag": False, "threads": 1, "mip_allow_restart": False}
_PLAIN_BRANCHING: Final = {
    "mip_heuristic_run_rins": False,
    "mip_heuristic_run_rens": False,
    "mip_heuristic_run_root_reduced_cost": False,
    "mip_heuristic_run_feasibility_jump": False,
    "mip_pscost_minreliable": 0,
}
"""With few integers and many flows, sub-MIP heuristics and strong branching cost more than they save."""


@dataclass(frozen=True, slots=True)
class Solution:
    """A feasible placement.

    Attributes:
        servers: the number of servers at each site.
        flows: tokens per second by site, region and period.
        cost: per day, unserved demand included.
        bound: a proven lower bound on the cost of any placement.
        finished: False if the time limit ended the search.
    """

    servers: tuple[int, ...]
    flows: Floats
    cost: float
    bound: float
    finished: bool

    @property
    def gap(self) -> float:
        """The share of the cost that a better placement could save at most."""
        return (self.cost - self.bound) / abs(self.cost) if self.cost else 0

    def energy_kwh(self, problem: Problem, index: int) -> Floats:
        """What one site draws from the grid in each period."""
        per_server, per_token_rate = _energy_rates(problem, problem.sites[index])
        return self.servers[index] * per_server + self.flows[index].sum(axis=0) * per_token_rate

    def carbon_tonnes(self, problem: Problem, index: int) -> float:
        """What one site emits in a day."""
        return float(self.energy_kwh(problem, index).sum()) * _tonnes_per_kwh(problem.sites[index])


def solve(
    problem: Problem, law: Law, *, seconds: float, gap: float, start: Solution | None = None
) -> Solution:
    """Find the cheapest placement.

    Args:
        problem: sites, demand and limits.
        law: what each site is allowed.
        seconds: return the best placement so far after this time.
        gap: stop once no placement can be cheaper by more than this share.
        start: a placement that is feasible for this problem; the result is never worse.

    Raises:
        MachineError: HiGHS failed.
    """
    return _Model(problem, law, start).solve(seconds, gap)


def _energy_rates(problem: Problem, site: Site) -> tuple[float, float]:
    """The kWh in one period for an idle server, and for each token per second on top of that."""
    server = site.server
    hours = problem.period_hours * site.pue
    return server.idle_kw * hours, (server.kw - server.idle_kw) * hours / server.tokens_per_second


def _tonnes_per_kwh(site: Site) -> float:
    return (site.carbon_g_per_kwh or 0) / 1e6


def _summed(rows: Iterable[_Terms]) -> _Terms:
    total = defaultdict[int, float](float)
    for row in rows:
        for column, value in row:
            total[column] += value
    return list(total.items())


class _Model:
    """The columns and rows of one problem. Every row is `terms <= limit`."""

    def __init__(self, problem: Problem, law: Law, start: Solution | None) -> None:
        self._problem = problem
        self._start = start
        self._demand = np.array([region.tokens_per_second for region in problem.regions], dtype=np.float64)
        self._penalty = problem.unserved_cost_per_million_tokens * problem.period_hours * 3600 / 1e6
        self._columns: list[tuple[float, float, bool, float]] = []
        self._rows: list[tuple[_Terms, float]] = []
        self._servers: list[int] = []
        self._shares: dict[tuple[int, int, int], int] = {}
        self._sizes: dict[int, int] = {}  # the most servers, by binary column
        self._carbon: _Terms = []
        self._open: list[int] = []
        self._small_sites = defaultdict[int, list[int]](list)
        self._capped: list[tuple[int, int, int]] = []  # site, binary column, the most servers lawful with it
        for index, site in enumerate(problem.sites):
            self._add_site(index, site, law)
        self._add_shared_limits()
        self._add_linked_limits()

    def _column(self, cost: float, upper: float, start: float, *, integer: bool) -> int:
        self._columns.append((cost, upper, integer, start))
        return len(self._columns) - 1

    def _sum_at_most(self, columns: Iterable[int], limit: float) -> None:
        self._rows.append(([(column, 1) for column in columns], limit))

    def _add_site(self, index: int, site: Site, law: Law) -> None:
        problem = self._problem
        per_server, _ = _energy_rates(problem, site)
        carbon_cost = problem.carbon_price_per_tonne * _tonnes_per_kwh(site)
        prices = [price + carbon_cost for price in site.price_per_kwh]
        before = self._start.servers[index] if self._start else 0
        daily = site.server.cost_per_day + per_server * sum(prices)
        servers = self._column(daily, site.capacity, before, integer=True)
        self._servers.append(servers)
        self._carbon.append((servers, per_server * len(prices) * _tonnes_per_kwh(site)))

        bands = {
            self._column(site.fixed_cost_per_day, 1, band.covers(before), integer=True): band
            for band in law.bands(problem, site)
            if not band.obstacles and band.first <= site.capacity
        }
        self._open += bands
        self._sum_at_most(bands, 1)
        self._sizes |= {
            column: min(band.last or site.capacity, site.capacity) for column, band in bands.items()
        }
        largest = [(column, -self._sizes[column]) for column in bands]
        self._rows.append(([(servers, 1), *largest], 0))
        self._rows.append(([(servers, -1), *((column, band.first) for column, band in bands.items())], 0))
        permitting = {
            number: [column for column, band in bands.items() if not band.routes[number]]
            for number, region in enumerate(problem.regions)
            if not problem.out_of_reach(site, region)
        }
        permitting = {region: columns for region, columns in permitting.items() if columns}
        for region in sorted(law.size_limited(problem, site) & permitting.keys()):
            most = max(bands[column].last or 0 for column in permitting[region])
            permitting[region] = [self._add_small_site(index, region, permitting[region])]
            self._capped.append((index, permitting[region][0], most))
        if law.bands(problem, site)[-1].obstacles:
            most = max((band.last or 0 for band in bands.values()), default=0)
            self._capped += [(index, column, most) for column in bands]
        self._add_routes(index, prices, permitting)

    def _add_small_site(self, index: int, region: int, bands: list[int]) -> int:
        """Add a binary column for choosing this site as the region's only one under a legal size limit."""
        before = bool(self._start and self._start.flows[index, region].any())
        chosen = self._column(0, 1, before, integer=True)
        self._sizes[chosen] = max(self._sizes[band] for band in bands)
        self._rows.append(([(chosen, 1), *((band, -1) for band in bands)], 0))
        self._small_sites[region].append(chosen)
        return chosen

    def _add_routes(self, index: int, prices: list[float], permitting: dict[int, list[int]]) -> None:
        """Add a site's flows; `permitting` has, for each region, the binary columns that allow serving it."""
        site = self._problem.sites[index]
        _, kwh = _energy_rates(self._problem, site)
        loads: list[_Terms] = [[(self._servers[index], -1)] for _ in prices]
        for region, bands in permitting.items():
            links: list[_Terms] = []
            for period, demand in enumerate(self._problem.regions[region].tokens_per_second):
                if not demand:
                    continue
                before = self._start.flows[index, region, period] / demand if self._start else 0
                share = self._column(
                    demand * (kwh * prices[period] - self._penalty), 1, before, integer=False
                )
                self._shares[index, region, period] = share
                self._carbon.append((share, demand * kwh * _tonnes_per_kwh(site)))
                loads[period].append((share, demand / site.server.tokens_per_second))
                per_server = site.server.tokens_per_second / demand
                links.append(
                    [(share, 1), *((band, -min(1, self._sizes[band] * per_server)) for band in bands)]
                )
            # One row per period is tighter than their sum, but only pays where the law depends on the size.
            depends_on_size = bands[0] not in self._open
            self._rows += [(link, 0) for link in (links if depends_on_size else [_summed(links)])]
        self._rows += [(load, 0) for load in loads]

    def _add_shared_limits(self) -> None:
        problem = self._problem
        by_demand: dict[tuple[int, int], list[int]] = {}
        for (_, region, period), share in self._shares.items():
            by_demand.setdefault((region, period), []).append(share)
        for shares in by_demand.values():
            self._sum_at_most(shares, 1)
        # Sites that share work count together, so demand is never split to stay under a threshold.
        for choices in self._small_sites.values():
            self._sum_at_most(choices, 1)
        for name, available in problem.supply.items():
            sites = zip(self._servers, problem.sites, strict=True)
            self._sum_at_most((column for column, site in sites if site.server.name == name), available)
        if problem.max_sites is not None:
            self._sum_at_most(self._open, problem.max_sites)
        if problem.max_carbon_tonnes_per_day is not None:
            self._rows.append((self._carbon, problem.max_carbon_tonnes_per_day))

    def _add_linked_limits(self) -> None:
        """Keep linked sites' total size under each legal limit, measured in servers of the limited site."""
        problem = self._problem
        for index, column, most in self._capped:
            unit = problem.sites[index].server.tpp
            linked = problem.linked(index)
            sizes = {number: float(problem.sites[number].server.tpp / unit) for number in linked}
            room = most - float(problem.linked_tpp(index, [0] * len(problem.sites)) / unit)
            excess = sum(size * problem.sites[number].capacity for number, size in sizes.items()) - room
            if len(linked) > 1 and excess > 0:
                terms = [(self._servers[number], size) for number, size in sizes.items()]
                self._rows.append(([*terms, (column, excess)], room + excess))

    def _program(self, highspy: Any) -> Any:
        costs, uppers, integers, _ = zip(*self._columns, strict=True)
        program = highspy.HighsLp()
        program.num_col_ = len(self._columns)
        program.num_row_ = len(self._rows)
        program.offset_ = self._penalty * self._demand.sum()
        program.col_cost_ = costs
        program.col_lower_ = [0] * len(uppers)
        program.col_upper_ = uppers
        kinds = highspy.HighsVarType
        program.integrality_ = [kinds.kInteger if integer else kinds.kContinuous for integer in integers]
        program.row_lower_ = [-math.inf] * len(self._rows)
        program.row_upper_ = [limit for _, limit in self._rows]
        matrix = program.a_matrix_
        matrix.format_ = highspy.MatrixFormat.kRowwise
        matrix.start_ = np.cumsum([0, *(len(terms) for terms, _ in self._rows)])
        matrix.index_ = [column for terms, _ in self._rows for column, _ in terms]
        matrix.value_ = [value for terms, _ in self._rows for _, value in terms]
        return program

    def solve(self, seconds: float, gap: float) -> Solution:
        """Choose sites with fractional servers, then whole servers for those sites.

        The first step bounds the cost from below. Rounding costs little at large sites, so the two steps
        usually close the gap. The full program is slower, and runs only if they do not.
        """
        deadline = time.monotonic() + seconds
        # Without a start this is "build nothing", which is always feasible, so there is always an answer.
        start = np.array([value for *_, value in self._columns], dtype=np.float64)
        sites, bound, _ = self._run(start, 0.8 * seconds, gap / 2, fractional=True)
        rounded, _, _ = self._run(start, deadline - time.monotonic(), gap / 4, bands_of=sites)
        best = min(start, rounded, key=self._cost)
        finished = self._cost(best) - bound <= gap * abs(self._cost(best))
        if not finished:
            best, full_bound, finished = self._run(best, deadline - time.monotonic(), gap)
            bound = max(bound, full_bound)
        flows = np.zeros((len(self._servers), *self._demand.shape))
        for (site, region, period), column in self._shares.items():
            if best[column] > _NOISE:
                flows[site, region, period] = best[column] * self._demand[region, period]
        servers = tuple(round(best[column]) for column in self._servers)
        cost = self._cost(best)
        return Solution(servers, flows, cost, min(cost, max(bound, self._trivial_bound())), finished)

    def _cost(self, values: Floats) -> float:
        return float(self._penalty * self._demand.sum() + values @ [cost for cost, *_ in self._columns])

    def _run(
        self,
        start: Floats,
        seconds: float,
        gap: float,
        *,
        fractional: bool = False,
        bands_of: Floats | None = None,
    ) -> tuple[Floats, float, bool]:
        """Run HiGHS: the best values (`start` if it found none), the bound, and whether it finished."""
        highspy: Any = importlib.import_module("highspy")
        highs = highspy.Highs()
        options = {**_OPTIONS, "time_limit": max(float(seconds), 0.0), "mip_rel_gap": float(gap)}
        for option, value in (options | _PLAIN_BRANCHING if fractional else options).items():
            highs.setOptionValue(option, value)
        highs.passModel(self._program(highspy))
        if fractional and self._sizes:  # without any integer, HiGHS would report no bound
            for column in self._servers:
                highs.changeColIntegrality(column, highspy.HighsVarType.kContinuous)
        if bands_of is None:
            highs.setSolution(len(start), np.arange(len(start), dtype=np.int32), start)
        else:
            for column in self._sizes:
                highs.changeColBounds(column, round(bands_of[column]), round(bands_of[column]))
        highs.run()
        status = highs.getModelStatus()
        info = highs.getInfo()
        statuses = highspy.HighsModelStatus
        if bands_of is None and status not in {statuses.kOptimal, statuses.kTimeLimit}:
            raise MachineError(
                "HiGHS could not solve the placement",
                found=highs.modelStatusToString(status),
                advice="Check the units of very large and very small numbers in the input.",
            )
        feasible = info.primal_solution_status == highspy.kSolutionStatusFeasible
        values = np.array(highs.getSolution().col_value, dtype=np.float64) if feasible else start
        return values, info.mip_dual_bound, status == statuses.kOptimal

    def _trivial_bound(self) -> float:
        """A bound that needs no search: zero, less whatever negative electricity prices could pay."""
        hours = self._problem.period_hours
        sites = self._problem.sites
        return sum(
            min(price, 0) * site.power_mw * 1000 * hours for site in sites for price in site.price_per_kwh
        )
