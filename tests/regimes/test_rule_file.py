"""The limits of a rule's file, and the outcome, duties and notes of a rule of a few clauses."""

from datetime import date

import pytest
from tests.regimes.small_rules import LARGE, ON, clause, comparison, pack_of, rule, state

from mythos.errors import RegimeError
from mythos.regimes import determine, shipped
from mythos.regimes.evaluation import evaluate
from mythos.regimes.facts import Facts

CLOSED = clause("scope", "weights", "eq", "closed")


def finding(instrument, on=ON, **facts):
    return evaluate(instrument, Facts.parse(facts, shipped().vocabulary), on)


@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"clauses": []}, "clauses"),
        ({"clauses": [LARGE | {"reading": "x" * 161}]}, "clauses"),
        ({"clauses": [LARGE | {"reading": "two\nlines"}]}, "clauses"),
        ({"clauses": [clause("scope", "request.colour", "eq", "red")]}, "fact"),
        ({"clauses": [clause("scope", any_of=[comparison("dest", "in", ["JP", None])])]}, "any_of"),
        ({"obligations": [{"en": "report", "when": comparison("colour", "eq", "red")}]}, "when"),
        ({"facts": {"request.mine": {"type": "boolean", "en": "mine"}}}, "facts"),
        ({"status": [state("2026-01-01", until="2026-01-01")]}, "status"),
        ({"status": [state("2026-01-01", until="2026-02-02"), state("2026-02-01")]}, "status"),
    ],
)
def test_a_rule_that_breaks_a_limit_is_refused_with_its_field(changes, field):
    with pytest.raises(RegimeError, match=rf"\.{field}"):
        rule(LARGE, **changes)


def test_a_clause_without_a_source_or_a_date_gets_the_rules():
    own = LARGE | {"source": "https://own.example", "checked_on": "2026-01-02", "reading": "x" * 160}
    sources = [
        (part.source, str(part.checked_on)) for part in rule(CLOSED, own, verified_to="2026-05-05").clauses
    ]
    assert sources == [("https://law.example", "2026-11-23"), ("https://own.example", "2026-01-02")]


def test_falling_outside_a_permission_bars_only_a_case_that_is_known_to_be_in_its_scope():
    permission = rule(CLOSED, LARGE, effect="permission", bars_when=["below_threshold"])
    assert finding(permission, ops="1", weights="closed").bars
    assert finding(permission, ops="1").needs == ("weights",)
    assert finding(rule(CLOSED, LARGE), ops="1").outcome == "below_threshold"


@pytest.mark.parametrize(("effect", "duties"), [("bars", ["always", "perhaps"]), ("duty", [])])
def test_a_prohibition_that_goes_to_a_lawyer_lists_the_duties_that_may_arise(effect, duties):
    never = {"en": "never", "when": comparison("weights", "eq", "open")}
    obligations = [{"en": "always"}, never, {"en": "perhaps", "when": comparison("dest", "eq", "JP")}]
    clauses = [clause(kind, "weights", "eq", "closed") for kind in ("transition", "review")]

    result = finding(rule(*clauses, effect=effect, obligations=obligations), weights="closed")
    assert (result.outcome, result.cite, result.review) == ("needs_review", "s.review", ("the review",))
    assert [duty.en for duty in result.obligations] == duties


def test_a_rule_gets_a_note_the_day_after_its_last_check_and_is_stale_after_60_days():
    noted = rule(LARGE, status=[state(None, note="stayed")], unverified=["the annex"])
    assert finding(noted, date(2026, 11, 23)).notes == ("stayed", "the annex")
    assert "2026-11-23" in finding(noted, date(2026, 11, 24)).notes[0]
    assert [noted.is_stale(date(2027, 1, day)) for day in (22, 23)] == [False, True]
    assert not rule(LARGE, status=[state(None, "not_in_force")]).is_stale(date(2027, 1, 23))


@pytest.mark.parametrize("until", ["2026-01-31", "2026-02-01"])
def test_a_clause_that_would_never_be_in_effect_is_refused(until):
    exclusion = clause("exclusion", "weights", "eq", "open") | {"from": "2026-02-01"}
    with pytest.raises(RegimeError, match=r"clauses\[0\]"):
        rule(exclusion | {"until": until}, LARGE)

    one_day = rule(exclusion | {"until": "2026-02-02"}, LARGE)
    assert finding(one_day, date(2026, 2, 1), weights="open").outcome == "excluded"


@pytest.mark.parametrize("countries", [["China"], ["cn"], ["UK"], [None]])
def test_a_parameter_with_a_wrong_country_is_refused_because_it_would_match_nobody(countries):
    scope = clause("scope", "headquartered_in", "eq", True)
    with pytest.raises(RegimeError, match=r"clauses\[0\]"):
        rule(scope | {"with": {"countries": countries}})

    assert finding(rule(scope | {"with": {"countries": ["CN"]}}), recipient_hq="CN").bars


def test_a_key_beside_the_name_of_a_list_is_refused_and_not_ignored():
    with pytest.raises(RegimeError, match=r"clauses\[0\]"):
        rule(clause("scope", "dest", "in", {"list": "us-ear-d5-macau", "and": ["SG"]}))


@pytest.mark.parametrize("group", ["all_of", "any_of"])
@pytest.mark.parametrize(("unstated", "outcome"), [("holds", "applies"), ("fails", "not_examined")])
def test_unstated_beside_a_group_holds_for_its_nested_parts(group, unstated, outcome):
    parts = [comparison("eu_market", "eq", True), {group: [comparison("kr_market", "eq", True)]}]
    grouped = rule(clause("scope", unstated=unstated, **{group: parts}))

    assert determine({}, ON, pack_of(grouped)).findings[0].outcome == outcome


def test_a_part_keeps_its_own_unstated():
    parts = [comparison("eu_market", "eq", True, unstated="holds"), comparison("kr_market", "eq", True)]
    grouped = rule(clause("scope", any_of=parts, unstated="fails"))

    assert finding(grouped).outcome == "applies"
