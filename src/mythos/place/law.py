"""What the law allows each site, by its size and by the region that it would serve.

Three legs are checked: chips and weights to the site, and the serving of each region's customers.
Some legal rules ("instruments") depend on a site's aggregate TPP (total processing performance, the measure
of chips in US export rules), which is what the solver chooses. So the possible server counts are cut into
bands at every `site_tpp` threshold in the rule pack, and each band is checked on its own.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from fractions import Fraction
from typing import Any, Final

from mythos.errors import InputError
from mythos.evidence.predicates.regimes import Coverage
from mythos.place.problem import Problem, Region, Site
from mythos.regimes import Instrument, Leg, Pack, bars, determine_route
from mythos.regimes.deployment import (
    Customer,
    Deployment,
    about_party,
    is_restricted,
    with_defaults,
    without_party,
)

ROUTE_FACTS: Final = frozenset(
    {"origin", "dest", "transfer", "recipient_hq", "recipient_hq_d5", "operator_hq", "site_tpp"}
)
"""Facts that are derived for each route, and so cannot be stated."""

_CAUTIONS: Final = frozenset({"compliance_pending", "applies_not_enforced", "transition"})


@dataclass(frozen=True, slots=True, order=True)
class Obstacle:
    """An instrument that stops a transfer: `barred`, `needs_review`, or `needs_fact` with what it `needs`."""

    instrument: str
    transfer: str
    reason: str
    cite: str
    needs: tuple[str, ...] = ()

    @property
    def licensable(self) -> bool:
        """Whether a licence can clear it. A missing fact has to be stated instead."""
        return self.reason != "needs_fact"


@dataclass(frozen=True, slots=True)
class Band:
    """Server counts from `first` to `last` (None: no end) for which the law is the same.

    `obstacles` stop the site as a whole; `routes` has what else stops each region, in the problem's order.
    """

    first: int
    last: int | None
    obstacles: frozenset[Obstacle]
    routes: tuple[frozenset[Obstacle], ...]

    def covers(self, servers: int) -> bool:
        """Whether a server count lies in this band."""
        return self.first <= servers and (self.last is None or servers <= self.last)

    def licensed(self, instruments: set[str]) -> Band:
        """This band for a site that has licences under these instruments."""

        def remaining(obstacles: frozenset[Obstacle]) -> frozenset[Obstacle]:
            return frozenset(
                one for one in obstacles if not (one.licensable and one.instrument in instruments)
            )

        return replace(self, obstacles=remaining(self.obstacles), routes=tuple(map(remaining, self.routes)))


@dataclass(frozen=True, slots=True)
class Law:
    """The bands of each site before licences, the instruments checked, and those that may bind later.

    `coverage` says which law was examined, keyed by (site, region) names, or (site, None) for a site itself.
    """

    unlicensed: Mapping[str, tuple[Band, ...]]
    instruments: tuple[Instrument, ...]
    cautions: tuple[tuple[str, str], ...]
    coverage: Mapping[tuple[str, str | None], Iterable[Coverage]] = field(default_factory=dict[Any, Any])

    def bands(self, problem: Problem, site: Site) -> list[Band]:
        """A site's bands with its licences applied; neighbours that are then alike become one."""
        instruments = {one.instrument for one in problem.licences if one.site == site.name}
        merged: list[Band] = []
        for band in (band.licensed(instruments) for band in self.unlicensed[site.name]):
            if merged and (merged[-1].obstacles, merged[-1].routes) == (band.obstacles, band.routes):
                merged[-1] = replace(merged[-1], last=band.last)
            else:
                merged.append(band)
        return merged

    def size_limited(self, problem: Problem, site: Site) -> set[int]:
        """The regions that a site may serve only while it stays under a threshold."""
        allowed: list[set[int]] = []
        for band in self.bands(problem, site):
            allowed.append(
                {region for region, route in enumerate(band.routes) if not (route or band.obstacles)}
            )
        return set[int]().union(*allowed) - allowed[-1]


def check_routes(problem: Problem, on: date, pack: Pack) -> Law:
    """Evaluate every instrument that can bar a transfer, for every site, size and reachable region.

    Raises:
        InputError: a fact has the wrong type, or facts contradict each other.
    """
    barring = tuple(one for one in pack.instruments if one.bars_when)
    checker = _Checker(problem, on, pack)
    bands = {site.name: checker.bands(site) for site in problem.sites}
    return Law(bands, barring, tuple(sorted(checker.cautions)), checker.coverage)


def customer_in(region: Region, problem: Problem) -> Customer:
    """Describe the customers of a region. The plan's facts hold wherever the region states none."""
    own = {**region.facts, "recipient_hq": region.customer_hq}
    return Customer(region.name, region.country, with_defaults(own, about_party(problem.facts)))


def stated_serving(problem: Problem, site: Site, region: Region) -> object:
    """Return what the plan states about `serves_d5` for a site that serves a region; None if nothing."""
    return {**problem.facts, **site.facts, **region.facts}.get("serves_d5")


class _Checker:
    """Evaluates the law for each transfer with `determine_route`, and caches the results."""

    def __init__(self, problem: Problem, on: date, pack: Pack) -> None:
        self._problem = problem
        self._on = on
        self._pack = pack
        self._thresholds = sorted(set(_tpp_thresholds(pack)))
        self._cache: dict[object, tuple[frozenset[Obstacle], tuple[Coverage, ...]]] = {}
        self._coverage_key: tuple[str, str | None] = ("", None)
        self.coverage = defaultdict[tuple[str, str | None], dict[Coverage, None]](dict)
        self.cautions: set[tuple[str, str]] = set()

    def bands(self, site: Site) -> tuple[Band, ...]:
        crossings = [(threshold - site.other_tpp) / site.server.tpp for threshold in self._thresholds]
        # A count that hits a threshold exactly is a band of its own: rules say "more than" or "or more".
        edges = {edge for at in crossings for edge in (math.ceil(at), math.floor(at) + 1) if edge > 1}
        firsts = [1, *sorted(edges)]
        lasts = [*(first - 1 for first in firsts[1:]), None]
        return tuple(self._band(site, first, last) for first, last in zip(firsts, lasts, strict=True))

    def _band(self, site: Site, first: int, last: int | None) -> Band:
        tpp = site.other_tpp + first * site.server.tpp
        self._coverage_key = (site.name, None)
        deployment = self._deployment(site, None, tpp)
        weights = self._obstacles("weights", deployment.weights(self._problem.weights_from))
        obstacles = weights | self._chips(site, deployment)
        routes = tuple(self._route(site, region, tpp) - obstacles for region in self._problem.regions)
        return Band(first, last, obstacles, routes)

    def _route(self, site: Site, region: Region, tpp: Fraction) -> frozenset[Obstacle]:
        if self._problem.out_of_reach(site, region):
            return frozenset()

        self._coverage_key = (site.name, region.name)
        deployment = self._deployment(site, region, tpp)
        [customer] = deployment.customers
        return self._obstacles("answers", deployment.answers(customer)) | self._chips(site, deployment)

    def _chips(self, site: Site, deployment: Deployment) -> frozenset[Obstacle]:
        # What the plan says about the model, such as `subject_to_ear`, does not describe the chips.
        chips = replace(deployment, facts={**deployment.facts, **site.server.facts, **site.facts})
        return self._obstacles("chips", chips.chips(site.server.origin))

    def _deployment(self, site: Site, region: Region | None, tpp: Fraction) -> Deployment:
        """Describe a site of one size that serves one region. The plan's facts hold for every party."""
        plan = self._problem.facts
        facts = with_defaults({**site.facts, "recipient_hq": site.operator_hq}, plan)
        customers: list[Customer] = []
        if region:
            customers = [customer_in(region, self._problem)]
            facts |= without_party(region.facts)

        if facts.get("serves_d5") is None:
            facts["serves_d5"] = self._cautious_serving(facts, customers)
        facts["site_tpp"] = str(tpp)
        return Deployment(site.country, facts, self._pack, customers)

    def _cautious_serving(self, facts: Mapping[str, object], customers: Iterable[Customer]) -> bool | None:
        """Give the stricter answer to `serves_d5`, for a plan that does not state it."""
        parties = [facts, *(customer.facts for customer in customers)]
        if any(is_restricted(party, self._pack) for party in parties):
            return True
        return None if any(party["recipient_hq"] is None for party in parties) else False

    def _obstacles(self, transfer: str, leg: Leg) -> frozenset[Obstacle]:
        tpp = Fraction(str(leg.facts["site_tpp"]))
        sides = tuple((tpp > threshold, tpp < threshold) for threshold in self._thresholds)
        key = (transfer, leg.from_, leg.to, frozenset({**leg.facts, "site_tpp": sides}.items()))
        if key not in self._cache:
            self._cache[key] = self._evaluate(transfer, leg)

        obstacles, coverage = self._cache[key]
        self.coverage[self._coverage_key] |= dict.fromkeys(coverage)
        return obstacles

    def _evaluate(self, transfer: str, leg: Leg) -> tuple[frozenset[Obstacle], tuple[Coverage, ...]]:
        result = determine_route([leg], {}, self._on, self._pack)
        if result.contradictions:
            raise InputError("the facts contradict each other", found=result.contradictions[0])

        self.cautions |= {
            (finding.instrument.id, finding.outcome)
            for finding in result.findings
            if finding.outcome in _CAUTIONS and finding.instrument.bars_when
        }

        # What a rule on personal data stops is the prompts, which travel against the answers.
        on_data = {rule.id for rule in self._pack.instruments if rule.binds == "data_holder"}
        # A plan forecasts customers whom nobody can describe yet, so it only names the unanswered questions.
        forecast = replace(result, unanswered=())
        obstacles: set[Obstacle] = set()
        for bar in bars(forecast):
            stopped = "prompts" if transfer == "answers" and bar.instrument in on_data else transfer
            obstacles.add(Obstacle(bar.instrument, stopped, bar.reason, bar.cite, bar.needs))
        return frozenset(obstacles), result.coverage[0]


def _tpp_thresholds(pack: Pack) -> Iterable[Fraction]:
    for instrument in pack.instruments:
        for clause in instrument.clauses:
            for _, leaf in clause.leaves(""):
                if leaf.fact == "site_tpp" and isinstance(leaf.value, Fraction):
                    yield leaf.value
                elif "site_tpp" in {leaf.fact, leaf.value_of}:
                    raise InputError(
                        f"{instrument.id}: placement needs site_tpp to be compared with one number"
                    )
