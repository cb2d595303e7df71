"""Says what a placement assumed about restricted customers, and where it contradicts what was stated.

The legal question is the fact `serves_d5`. The rules answer it for a plan as they do for a memo, and
`mythos.access.served` has the limits against which a site's usage is measured.
"""

from __future__ import annotations

from collections.abc import Iterator

from mythos.access.served import rule_on
from mythos.place.answer import Answer
from mythos.place.law import customer_in, stated_serving
from mythos.place.problem import Region, Site
from mythos.regimes import shipped
from mythos.regimes.deployment import is_restricted


def notes_on_restricted(answer: Answer) -> Iterator[str]:
    """Yield the notes of a report about customers that belong to Macau or Country Group D:5."""
    if not rule_on(answer.on).holds:
        return

    problem = answer.problem
    restricted = {
        number: region
        for number, region in enumerate(problem.regions)
        if is_restricted(customer_in(region, problem).facts, shipped())
    }

    assumed = [region.name for region in restricted.values() if _is_left_open(answer, region)]
    if assumed:
        yield (
            f"Assumed that customers in {', '.join(assumed)} may get more of a site than 15 CFR 744.23 and "
            "744.24 allow without a licence. If they will not, state serves_d5: false."
        )

    for number, site in enumerate(problem.sites):
        if _exceeds_a_limit(answer, number, restricted) and _is_denied(answer, site, restricted):
            yield (
                f"The plan gives restricted customers more of {site.name} than serves_d5: false allows. "
                "Do not rely on that site's routes to them."
            )


def _is_left_open(answer: Answer, region: Region) -> bool:
    return any(stated_serving(answer.problem, site, region) is None for site in answer.problem.sites)


def _is_denied(answer: Answer, site: Site, restricted: dict[int, Region]) -> bool:
    """Whether the plan states that a site, which lies outside the United States, stays within the limits."""
    stated = (stated_serving(answer.problem, site, region) for region in restricted.values())
    return site.country != "US" and False in stated


def _exceeds_a_limit(answer: Answer, number: int, restricted: dict[int, Region]) -> bool:
    """Whether one restricted region is a site's main user, or all together pass the TPP threshold."""
    problem = answer.problem
    site = problem.sites[number]
    flows = answer.solution.flows[number]
    servers = answer.solution.servers
    if not flows.any():
        return False

    shares = [float(flows[region].sum() / flows.sum()) for region in restricted]
    tpp = site.other_tpp + servers[number] * site.server.tpp + problem.linked_tpp(number, servers)

    rule = rule_on(answer.on)
    return max(shares, default=0) > rule.share or sum(shares) * tpp > rule.line
