"""The legs that a route is completed with, and what stops, stays open or is reported on each of them."""

from dataclasses import replace
from datetime import date

import pytest
from tests.regimes.small_rules import LARGE, ON, clause, comparison, pack_of, rule, state

from mythos.evidence.predicates.regimes import Coverage
from mythos.regimes import Leg, bars, determine_route, shipped
from mythos.regimes.arrival import with_arrivals
from mythos.regimes.deployment import Customer, Deployment, route_legs
from mythos.regimes.determine import excusing, read_route, state_of
from mythos.regimes.pack import Edition
from mythos.regimes.report import act, document, verdict_of
from mythos.regimes.verdict import Verdict
from mythos.units import Digest, Instant

UNTIED = {"recipient_hq": "JP", "controlled_from": "JP"}


@pytest.mark.parametrize(
    ("route", "us_developer", "added"),
    [
        ("US:JP:weights,JP:SG:api", True, ""),
        ("JP:SG:api", True, "US:JP:weights"),
        ("JP:SG:api", False, "JP:JP:weights"),
        ("JP:SG:api,KR:SG:api", True, "US:JP:weights,US:KR:weights"),
        ("CN:SG:api", False, ":CN:weights"),
        ("US:SG:api", True, "US:US:weights"),
        ("JP:JP:weights", True, "US:JP:weights"),
        ("JP:JP:weights", False, ""),
        ("GB:JP:weights,US:SG:hardware", True, "GB:SG:weights"),
    ],
)
def test_weights_arrive_in_every_country_where_a_route_allows_a_hub(route, us_developer, added):
    legs = read_route(route)
    assert with_arrivals(legs, {"us_developer": us_developer}, shipped()) == (*read_route(added), *legs)


@pytest.mark.parametrize(
    ("operator", "customers", "derived"),
    [
        (UNTIED, [UNTIED], {"serves_d5": False}),
        (UNTIED, [], {}),
        (UNTIED, [UNTIED, {"recipient_hq": "JP"}], {}),
        ({}, [UNTIED], {}),
        (UNTIED, [UNTIED, UNTIED | {"controlled_from": "CN"}], {}),
        (UNTIED | {"recipient_hq_d5": True}, [UNTIED], {"serves_d5": True}),
        ({"recipient_controlled_d5": True}, [UNTIED], {"serves_d5": True}),
        ({"recipient_hq": "CN", "serves_d5": False}, [], {}),
    ],
)
def test_a_site_serves_no_restricted_party_only_if_that_is_known_of_every_party(operator, customers, derived):
    served = [Customer("", "JP", facts) for facts in customers]
    assert Deployment("JP", operator, shipped(), served).derived == derived


@pytest.mark.parametrize(
    ("facts", "assumed"),
    [
        (UNTIED, (False, False)),
        (UNTIED | {"site_tpp": "1"}, (None, None)),
        ({"recipient_hq": "JP"}, (False, None)),
    ],
)
def test_a_hub_without_answers_serves_its_operator_who_must_describe_a_site_of_stated_size(facts, assumed):
    weights, serving = route_legs(read_route("US:SG:weights"), facts, shipped())
    assert (serving.from_, serving.to, serving.act, weights.facts["foreign_third_party"]) == (
        "SG",
        "SG",
        "api",
        False,
    )
    assert (serving.facts.get("owner_refused"), serving.facts.get("serves_d5")) == assumed


def two_legs():
    """Weights that need two facts go to Japan, and answers go to Korea under an embargo and with a duty."""
    to_korea, to_japan = (clause("scope", "dest", "eq", country) for country in ("KR", "JP"))
    duties = [{"en": "label", "ja": "表示", "due": {"en": "at once"}}, {"en": "report"}]
    listed = [comparison(name, "eq", True, unstated="fails") for name in ("recipient_listed", "fefta_listed")]
    pack = pack_of(
        rule(to_korea, id="EMBARGO", embargo=True),
        rule(
            to_korea,
            id="LABEL",
            effect="duty",
            obligations=duties,
            status=[state(None, "applies_not_enforced")],
        ),
        rule(to_japan, clause("scope", any_of=listed), id="LISTED"),
        rule(to_japan, LARGE, id="REPORT", effect="duty"),
    )
    return determine_route(
        read_route("US:JP:weights,JP:KR:api"), {"weights": "open", "colour": "red"}, ON, pack
    )


def test_each_leg_has_its_own_verdict_and_its_own_open_duties():
    route = two_legs()
    first, second = route.verdict([0]), route.verdict([1])

    assert (first.kind, first.needs, first.embargoes) == (
        "needs_fact",
        ("fefta_listed", "recipient_listed"),
        (),
    )
    assert (second.kind, second.needs, second.embargoes) == ("barred", (), ("EMBARGO",))
    assert ("KR" in first.unexamined, "KR" in second.unexamined) == (False, True)
    assert (route.open_for_duties(), route.open_for_duties([1])) == (("ops",), ())


def test_an_excused_question_blocks_nothing_but_is_still_named():
    partly = excusing(two_legs(), ["fefta_listed"]).verdict([0])
    assert (partly.needs, partly.unstated) == (("recipient_listed",), ("fefta_listed",))

    wholly = excusing(two_legs(), ["fefta_listed", "recipient_listed"])
    assert [(bar.instrument, bar.leg) for bar in bars(wholly)] == [("EMBARGO", 1)]
    assert wholly.verdict([0]).kind == "needs_fact"


def test_the_document_and_the_logged_statement_carry_the_whole_verdict():
    route = two_legs()
    body = document(route, Digest.of(b"facts"))
    label = body["instruments"][1]

    assert (body["verdict"], body["barred"], body["clear"], body["embargoes"]) == (
        "barred",
        True,
        False,
        ["EMBARGO"],
    )
    assert (body["unknown_facts"], body["needs"]) == (["colour"], ["fefta_listed", "recipient_listed"])
    assert (label["enforced"], label["obligations_ja"], label["due"]) == (
        False,
        ["表示", "report"],
        ["at once", None],
    )

    logged = act(
        body, [Leg("US", "JP", "weights"), Leg("JP", "KR", "api"), Leg("US", "JP", "hardware")], Instant(0)
    )
    assert [leg.act for leg in logged.legs] == ["transfer", "access", "hardware"]
    assert replace(verdict_of(body), outcomes=()) == replace(route.verdict(), outcomes=())


@pytest.mark.parametrize(
    ("effect", "reviewed_to", "day", "warns"),
    [
        ("bars", None, 9, False),
        ("bars", None, 10, True),
        ("duty", None, 10, False),
        ("bars", 9, 10, True),
        ("bars", 10, 10, False),
    ],
)
def test_a_prohibition_that_was_due_to_change_since_its_last_check_is_a_warning(
    effect, reviewed_to, day, warns
):
    edition = reviewed_to and Edition("review", (), Instant(0), reviewed_to=date(2026, 12, reviewed_to))
    pack = pack_of(rule(LARGE, effect=effect, status=[state("2026-12-10")]), edition=edition)
    assert state_of(pack, date(2026, 12, day)).law_warns == warns


@pytest.mark.parametrize(
    ("origin", "day", "is_stale"), [("JP", 22, False), ("JP", 23, True), ("SG", 23, False)]
)
def test_a_rule_outside_every_area_reports_its_own_age_where_it_reaches(origin, day, is_stale):
    pack = pack_of(rule(clause("scope", "origin", "eq", "JP")))
    route = determine_route([Leg(origin, "JP", "api")], {}, date(2027, 1, day), pack)
    assert (Coverage("", "RULE", "out_of_date", "2026-11-23") in route.gaps) == is_stale


def test_the_reasons_name_each_rule_once_under_its_own_heading():
    rules = [rule(LARGE, id=name) for name in ("EMBARGO", "BARRED", "REFERRED", "BELOW")]
    duties = [rule(LARGE, id=name, effect="duty") for name in ("OPEN", "SETTLED")]
    outcomes = [(name, "applies") for name in ("EMBARGO", "BARRED", "SETTLED")] + [
        ("BELOW", "below_threshold")
    ]
    outcomes += [(name, "needs_review") for name in ("REFERRED", "OPEN", "SETTLED")]
    verdict = Verdict(str(ON), (), True, tuple(outcomes), embargoes=("EMBARGO",), review=("REFERRED",))

    reasons = verdict.reasons("en", pack_of(*rules, *duties))
    named = [[each.id for each in (*rules, *duties) if each.id in reason] for reason in reasons]
    assert named == [["EMBARGO"], ["BARRED"], ["REFERRED"], ["REFERRED"], ["OPEN"]]


def test_each_customer_has_a_leg_to_its_own_country_with_none_of_the_operators_answers():
    operator = UNTIED | {"end_use": "civil", "recipient_listed": False, "listed_owner_share": "0"}
    uses = [("JP", "civil"), ("JP", "military"), ("SG", "wmd")]
    facts = operator | {"customers": [{"country": country, "end_use": use} for country, use in uses]}

    _, *answers = route_legs(read_route("US:JP:weights,JP:JP:api,JP:SG:api"), facts, shipped())

    assert [(leg.to, leg.facts["end_use"]) for leg in answers] == uses
    assert [leg.facts.keys() & {*operator, "owner_refused"} for leg in answers] == [{"end_use"}] * 3


@pytest.mark.parametrize(("more", "serves_d5"), [("", False), (",JP:SG:api", None)])
def test_nothing_follows_for_a_site_from_an_incomplete_list_of_customers(more, serves_d5):
    facts = UNTIED | {"customers": [UNTIED | {"country": "JP"}]}
    legs = route_legs(read_route(f"US:JP:weights,JP:JP:api{more}"), facts, shipped())
    assert {leg.facts.get("serves_d5") for leg in legs} == {serves_d5}


@pytest.mark.parametrize("route", ["SG:SG:none", "US:JP:weights,US:SG:weights,JP:SG:api"])
def test_every_hub_without_a_leg_of_answers_is_judged_with_its_serving(route):
    serving = route_legs(read_route(route), {}, shipped())[-1]
    assert (serving.from_, serving.to, serving.act) == ("SG", "SG", "api")


@pytest.mark.parametrize(
    ("hub", "served", "stated", "fact", "value"),
    [
        ("SG", "JP", {}, "foreign_third_party", True),
        ("JP", "SG", {}, "foreign_third_party", False),
        ("SG", "SG", {"data_jp_personal": True}, "foreign_third_party", True),
        ("JP", "JP", {"foreign_third_party": True}, "foreign_third_party", True),
        ("JP", "DE", {"eu_market": False}, "eu_market", None),
        ("JP", "JP", {"owner_refused": True}, "owner_refused", True),
    ],
)
def test_a_leg_of_answers_has_the_facts_that_follow_from_both_its_ends(hub, served, stated, fact, value):
    leg = Deployment(hub, stated, shipped()).answers(Customer("", served, UNTIED))
    assert leg.facts[fact] is value


@pytest.mark.parametrize(("weights", "needs_override"), [("open", False), ("closed", True), (None, True)])
def test_only_published_weights_leave_an_unexamined_country_freely_on_any_leg(weights, needs_override):
    route = determine_route(read_route("VN:VN:api,VN:JP:weights"), {"weights": weights}, ON, pack_of())
    assert [(bar.instrument, bar.leg) for bar in bars(route)] == [("VN:export_models", 1)] * needs_override


def test_a_contradiction_on_one_leg_refers_the_whole_route_to_a_lawyer():
    sound = Leg("JP", "JP", "api")
    legs = [sound, replace(sound, facts={"ops_pretrain": "2"}), sound]
    route = determine_route(legs, {"ops": "1"}, ON, pack_of())
    assert verdict_of(document(route, Digest.of(b""))).kind == "needs_review"


def test_a_duty_is_listed_while_its_condition_is_unknown():
    pack = pack_of(rule(LARGE, obligations=[{"en": "report", "when": comparison("foss", "eq", False)}]))
    [finding] = determine_route([Leg("JP", "JP", "api")], {"ops": "1e26"}, ON, pack).findings
    assert [duty.en for duty in finding.obligations] == ["report"]
