"""What invented rules allow a site, by its size, its licences and whom it serves."""

from dataclasses import replace

import pytest
from tests.place.test_solver import FACTS, ON, RACK, problem, region, site
from tests.regimes.small_rules import clause, pack_of, rule, state

from mythos.errors import InputError
from mythos.place import Licence
from mythos.place.law import check_routes
from mythos.regimes.coverage import Examined

ANSWERS = clause("scope", "transfer", "eq", "api")


def law_of(case, *clauses, **changes):
    examined = dict.fromkeys(("export_chips", "export_models"), Examined(("RULE",)))
    return check_routes(
        case, ON, pack_of(rule(*clauses, **changes), coverage={"US": examined, "TW": examined})
    )


def stops(case, *clauses, **changes):
    """What stops the first site as a whole, and then each of its routes."""
    [band] = law_of(case, *clauses, **changes).bands(case, case.sites[0])
    return [{(stop.transfer, stop.reason) for stop in part} for part in (band.obstacles, *band.routes)]


@pytest.mark.parametrize(
    ("comparator", "other_tpp", "most"), [("gt", 0, 3), ("ge", 0, 2), ("gt", 1, 2), ("gt", 12_000_000, 1)]
)
def test_a_threshold_cuts_the_sizes_of_a_site_exactly(comparator, other_tpp, most):
    tokyo = site("JP", other_tpp=other_tpp)
    case = problem([tokyo], [region("JP"), region("KR")])
    to_korea = clause("scope", "dest", "eq", "KR")
    law = law_of(case, to_korea, clause("threshold", "site_tpp", comparator, "18000000"))

    bands = [(band.first, band.last, *map(bool, band.routes)) for band in law.bands(case, tokyo)]
    assert bands == [(1, most, False, False), (most + 1, None, False, True)]
    assert law.size_limited(case, tokyo) == {1}


@pytest.mark.parametrize(
    ("licensed", "instrument", "facts", "left"),
    [
        ("JP", "RULE", {"end_use": "civil"}, set()),
        ("KR", "RULE", {"end_use": "civil"}, {("answers", "barred")}),
        ("JP", "OTHER", {"end_use": "civil"}, {("answers", "barred")}),
        ("JP", "RULE", {}, {("answers", "needs_fact")}),
    ],
)
def test_a_licence_clears_its_own_rule_and_site_but_no_missing_fact(licensed, instrument, facts, left):
    case = problem([site("JP")], [region("KR", facts=facts)], licences=(Licence(licensed, instrument, "1"),))
    assert stops(case, ANSWERS, clause("scope", "end_use", "eq", "civil")) == [set(), left]


@pytest.mark.parametrize(("origin", "transfer"), [("TW", "chips"), ("GB", "weights")])
def test_chips_and_weights_each_come_from_their_own_country(origin, transfer):
    case = problem([site("JP", server=replace(RACK, origin="TW"))], [region("KR")], weights_from="GB")
    assert stops(case, clause("scope", "origin", "eq", origin)) == [{(transfer, "barred")}, set()]


def test_the_facts_of_a_server_describe_only_its_chips():
    server = replace(RACK, facts={"subject_to_ear": True})
    case = problem([site("JP", server=server)], [region("KR")], facts=FACTS | {"subject_to_ear": False})
    assert stops(case, clause("scope", "subject_to_ear", "eq", True)) == [{("chips", "barred")}, set()]


def test_a_regions_facts_replace_the_plans_and_a_region_out_of_reach_is_not_judged():
    regions = [
        region("KR"),
        region("SG", facts={"recipient_listed": False}),
        region("DE", in_country_only=True),
    ]
    operator = site("JP", facts={"recipient_listed": False})
    case = problem([operator], regions, facts=FACTS | {"recipient_listed": True})

    listed = clause("scope", "recipient_listed", "eq", True)
    assert stops(case, listed, binds="data_holder") == [set(), {("prompts", "barred")}, set(), set()]


@pytest.mark.parametrize(
    ("operator", "customer", "stated", "reasons"),
    [
        ("JP", "KR", {}, []),
        ("JP", "CN", {}, ["barred"]),
        ("CN", "KR", {}, ["barred"]),
        ("JP", None, {}, ["needs_fact"]),
        ("JP", "CN", {"serves_d5": False}, []),
    ],
)
def test_restricted_parties_are_assumed_to_get_too_much_unless_denied(operator, customer, stated, reasons):
    case = problem([site("JP", operator_hq=operator)], [region("KR", customer_hq=customer, facts=stated)])
    _, route = stops(case, ANSWERS, clause("scope", "serves_d5", "eq", True))
    assert [reason for _, reason in route] == reasons


def test_a_rule_that_is_not_enforced_is_a_caution_and_coverage_is_kept_by_route():
    law = law_of(problem([site("JP")], [region("KR")]), ANSWERS, status=[state(None, "applies_not_enforced")])
    assert law.cautions == (("RULE", "applies_not_enforced"),)
    assert "KR" in {entry.country for entry in law.coverage["JP", "KR"]}
    assert "KR" not in {entry.country for entry in law.coverage["JP", None]}


def test_contradictions_and_sizes_that_cannot_be_cut_into_bands_are_refused():
    with pytest.raises(InputError, match="contradict"):
        law_of(problem([site("JP")], [region("KR")], facts={"ops": "1", "flop": "2"}), ANSWERS)
    with pytest.raises(InputError, match="one number"):
        law_of(problem([site("JP")], [region("KR")]), clause("scope", "site_tpp", "in", ["1", "2"]))


@pytest.mark.parametrize(
    ("change", "fact", "value"),
    [
        ({"operator_hq": "CN"}, "recipient_hq", "CN"),
        ({"country": "SG"}, "dest", "SG"),
        ({"server": replace(RACK, origin="TW")}, "origin", "TW"),
        ({"facts": {"meti_inform": True}}, "meti_inform", True),
    ],
)
def test_sites_that_differ_in_one_fact_are_each_judged_on_their_own(change, fact, value):
    case = problem([site("JP"), replace(site("JP", name="other"), **change)], [region("KR")])
    law = law_of(case, clause("scope", fact, "eq", value))
    assert [bool(law.bands(case, candidate)[0].obstacles) for candidate in case.sites] == [False, True]


def test_a_rule_on_chips_closes_the_route_to_the_customers_who_set_it_off():
    case = problem([site("JP")], [region("KR"), region("SG", customer_hq="CN")])
    _, ordinary, restricted = stops(case, clause("scope", "serves_d5", "eq", True))
    assert not ordinary
    assert ("chips", "barred") in restricted
