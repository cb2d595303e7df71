"""How many servers a site can take, whose chips count together, and which regions a site can reach."""

import pytest
from tests.place.test_solver import problem, region, site

from mythos.place.problem import least_round_trip_ms

QUARTER_OF_THE_EARTH_KM = 10_007.5


@pytest.mark.parametrize(
    ("terms", "servers"),
    [
        ({"power_mw": 3.99}, 3),
        ({"power_mw": 3.3, "pue": 1.1}, 3),
        ({"power_mw": 4, "pue": 2}, 2),
        ({"max_servers": 0}, 0),
        ({"max_servers": 5}, 4),
    ],
)
def test_power_with_cooling_and_floor_space_limit_the_servers(terms, servers):
    assert site("JP", **terms).capacity == servers


def test_an_operators_sites_are_linked_unless_they_are_in_the_us_or_a_reason_is_given():
    shared = {"operator_hq": "JP"}
    others = [site("KR", other_tpp=5, **shared), site("US", **shared), site("SG", not_linked="why", **shared)]
    case = problem([site("JP", other_tpp=70), *others, site("DE")], [region("JP")])
    assert [case.linked(index) for index in range(5)] == [[0, 1], [0, 1], [2], [3], [4]]
    assert case.linked_tpp(0, [1, 2, 3, 4, 5]) == 12_000_005


def test_a_round_trip_is_as_measured_or_else_estimated_from_the_distance():
    tokyo = site("JP", position=(0, 0))
    regions = [region("KR", position=(45, 90)), region("SG", position=(0, 90)), region("DE")]
    case = problem([tokyo], regions, latency_ms={("JP", "SG"): 70})

    estimate = pytest.approx(5 + 1.5 * QUARTER_OF_THE_EARTH_KM / 100, abs=0.01)
    assert [case.latency(tokyo, served) for served in regions] == [estimate, 70, None]


def test_light_sets_the_least_round_trip_with_100_km_of_doubt():
    there_and_back = 2 * (QUARTER_OF_THE_EARTH_KM - 100) / 299.792
    assert least_round_trip_ms((0, 0), (90, 0)) == pytest.approx(there_and_back, abs=0.01)
    assert least_round_trip_ms((0, 0), (0, 0.5)) == least_round_trip_ms(None, (0, 0)) == 0


@pytest.mark.parametrize(
    ("served", "reason"),
    [
        (region("KR", max_latency_ms=30), None),
        (region("KR", max_latency_ms=29.9), "latency too high"),
        (region("SG", max_latency_ms=1000), "latency unknown"),
        (region("KR", in_country_only=True), "in another country"),
        (region("JP", in_country_only=True), None),
    ],
)
def test_a_region_excludes_the_sites_that_miss_its_requirements(served, reason):
    case = problem([site("JP")], [served], latency_ms={("JP", "KR"): 30})
    assert case.out_of_reach(site("JP"), served) == reason
