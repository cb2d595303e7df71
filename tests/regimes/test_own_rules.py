"""Rules judge the largest known compute, and an approver's own rule says what a request has to change."""

import json
from fractions import Fraction

import pytest
from tests.regimes.small_rules import ON, clause, comparison, pack_of, rule, rule_document

from mythos.regimes import Leg, determine
from mythos.regimes.conditions import Comparison, Either, stops, ways_out
from mythos.regimes.largest_compute import CountedCompute, larger, with_compute
from mythos.regimes.own_rules import OwnRules
from mythos.regimes.pack import with_terms
from mythos.regimes.truth import ValueRange

OVER_100 = clause("threshold", "operations", "gt", "100")
ATTESTED = comparison("request.attested", "eq", True)
SHORT = comparison("request.days", "le", "14")


def exactly(operations):
    return CountedCompute(operations, operations, is_open=False)


@pytest.mark.parametrize(
    ("counted", "stated", "bounds"),
    [
        (CountedCompute(5, 8, False), None, (5, 8)),
        (CountedCompute(5, 8, False), (3, 3), (5, 8)),
        (CountedCompute(5, 8, False), (9, 9), (9, 9)),
        (CountedCompute(5, 8, False), (6, None), (6, None)),
        (CountedCompute(5, 5, True), None, (5, None)),
        (CountedCompute(5, 5, True), (4, 4), (5, None)),
        (CountedCompute(5, 5, True), (5, 5), (5, 5)),
        (CountedCompute(0, 0, True), (4, 4), (4, 4)),
    ],
)
def test_neither_the_logged_nor_the_stated_figure_lowers_the_other(counted, stated, bounds):
    figure = (
        ValueRange(*(bound and Fraction(bound) for bound in stated)) if stated else ValueRange.unknown("ops")
    )
    judged = larger(counted, figure)
    assert (judged.low, judged.high) == bounds
    assert bool(judged.needs) == (judged.high is None)
    assert bool(judged.review) == (bounds == (5, 8))


def test_logged_compute_reaches_nested_comparisons_modifications_and_duties():
    compared = [comparison("flop", "gt", "100"), comparison("mod_flop", "gt", "10")]
    model = comparison("subject_of_question", "ne", "cluster")
    duty = {"en": "report", "when": comparison("operations", "le", "100")}
    nested = clause("threshold", all_of=[model, *({"any_of": [part]} for part in compared)])
    pack = pack_of(rule(nested, obligations=[duty], counts={"unit": "flop"}))

    def judged(added):
        counting = with_compute(
            pack, lambda counts: exactly(101 if counts.unit == "flop" else 0), exactly(added)
        )
        return determine({"cluster_us": True, "mod_flop": "1"}, ON, counting).findings[0]

    assert (judged(11).outcome, judged(11).obligations) == ("applies", ())
    assert judged(10).outcome == "below_threshold"


def own(*clauses, **changes):
    law = pack_of(rule(OVER_100, id="LAW"))
    return OwnRules.read(law, [("own.yaml", json.dumps(rule_document(*clauses, **changes)).encode())])


def judged(rules, terms=(), operations=101, legs=({},), **options):
    route = [Leg("US", "JP", "weights", facts) for facts in legs]
    terms = {f"request.{name}": value for name, value in dict(terms).items()}
    [finding] = rules.judge(route, terms, lambda _: exactly(operations), ON, **options)
    return finding


def test_an_own_rule_judges_the_count_and_can_be_read_without_its_exclusions():
    rules = own(clause("exclusion", **ATTESTED), OVER_100)
    assert judged(rules, {"attested": False}, 100, [{"ops": "500"}]).outcome == "below_threshold"
    assert judged(rules, {"attested": True}, legs=[{"request.attested": False}]).outcome == "excluded"
    assert judged(rules.without_exclusions(), {"attested": True}).outcome == "applies"


@pytest.mark.parametrize(
    ("compared", "options", "is_stopped"),
    [
        (("us_person", "eq", True), {}, False),
        (("us_person", "eq", True), {"has_facts": False}, True),
        (("request.attested", "eq", False), {}, True),
        (("mod_ops", "gt", "10"), {"added": exactly(11)}, True),
        (("mod_ops", "gt", "10"), {"added": exactly(10)}, False),
    ],
)
def test_a_default_stands_in_only_for_a_fact_that_the_owner_left_out(compared, options, is_stopped):
    assert stops(judged(own(clause("scope", *compared, unstated="fails")), **options)) == is_stopped


def test_the_leg_that_stops_a_request_is_reported_and_an_open_duty_stops_nothing():
    legs = [{"ops": "1", "weights": "closed"}, {"weights": "open"}]
    permission = own(
        clause("scope", "weights", "eq", "closed"), effect="permission", bars_when=["out_of_scope"]
    )
    assert judged(permission, legs=legs).outcome == "out_of_scope"
    assert not stops(judged(own(clause("scope", **ATTESTED), effect="duty")))


ATTEST = Comparison("request.attested", "eq", True)
SHORTEN = Comparison("request.days", "le", 14)
LONG = comparison("request.days", "gt", "14")


@pytest.mark.parametrize(
    ("clauses", "terms", "ways"),
    [
        ([clause("exclusion", all_of=[ATTESTED, SHORT]), OVER_100], {}, [(ATTEST, SHORTEN)]),
        ([clause("exclusion", all_of=[ATTESTED, SHORT])], {"days": "14"}, [(ATTEST,)]),
        ([clause("exclusion", any_of=[ATTESTED, SHORT])], {}, [(Either(((ATTEST,), (SHORTEN,))),)]),
        ([clause("exclusion", all_of=[ATTESTED, {"any_of": [SHORT, LONG]}])], {}, [(ATTEST,)]),
        ([clause("exclusion", **ATTESTED), clause("threshold", **LONG)], {}, [(ATTEST,), (SHORTEN,)]),
        ([clause("scope", **LONG), clause("exclusion", **ATTESTED)], {}, [(ATTEST,)]),
        (
            [clause("scope", **LONG)],
            {"days": None},
            [(Comparison("request.days", "le", 14, is_unknown=True),)],
        ),
    ],
)
def test_the_ways_out_are_the_terms_that_would_lift_a_rule(clauses, terms, ways):
    assert ways_out(judged(own(*clauses), {"attested": False, "days": "15"} | terms)) == ways


@pytest.mark.parametrize(
    "fact", ["ops", "flop", "floating_operations", "operations_with_base", "cumulative_flop"]
)
def test_every_total_of_compute_is_judged_as_its_rule_counts_it(fact):
    def count(counts):
        return exactly(101 if counts and counts.unit == "flop" else 0)

    rules = own(clause("threshold", fact, "gt", "100"), counts={"unit": "flop"})
    stated = {"ops": "1", "flop": "1"}

    [as_own_rule] = rules.judge([Leg("US", "JP", "weights", stated)], {}, count, ON)
    _, as_law = determine(stated, ON, with_compute(rules.pack, count)).findings
    assert (as_own_rule.outcome, as_law.outcome) == ("applies", "applies")


def test_a_prohibition_that_needs_a_lawyer_stops_a_request():
    assert stops(judged(own(clause("review", "dest", "eq", "JP"))))


def test_a_way_out_that_needs_a_term_and_a_stated_fact_is_listed_with_both():
    exclusion = clause("exclusion", all_of=[ATTESTED, comparison("end_use", "eq", "civil")])
    facts = {"ops": "101", "request.attested": False, "end_use": "wmd"}
    [finding] = determine(facts, ON, with_terms(pack_of(rule(exclusion, OVER_100)))).findings

    assert ways_out(finding) == [
        (Comparison("request.attested", "eq", True), Comparison("end_use", "eq", "civil"))
    ]


def test_a_special_case_follows_from_its_general_fact_unless_it_is_stated_to_be_unknown():
    special, general = next(iter(pack_of().part_of.items()))
    pack = pack_of(rule(clause("scope", special, "eq", True)))

    assert determine({general: False}, ON, pack).findings[0].outcome == "out_of_scope"
    assert determine({general: False, special: None}, ON, pack).findings[0].outcome == "needs_fact"
