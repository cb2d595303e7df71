"""The changes of outcome between two days."""

from datetime import date

import pytest
from tests.regimes.small_rules import LARGE, clause, pack_of, rule, state

from mythos.errors import InputError
from mythos.regimes import determine, shipped
from mythos.regimes.changes import changed_outcomes, changes

FACTS = {"origin": "US", "dest": "SG", "transfer": "weights", "weights": "closed", "ops": "3e26"}


def outcomes_on(day):
    return {finding.instrument.id: finding.outcome for finding in determine(FACTS, day, shipped()).findings}


def test_the_changes_lead_step_by_step_from_the_first_days_outcomes_to_the_last_days():
    first = date(2025, 1, 1)
    last = date(2025, 6, 1)
    outcomes = outcomes_on(first)
    assert outcomes != outcomes_on(last)

    for change in changed_outcomes(FACTS, (), first, last, shipped()):
        if change.leg.act == "weights":
            assert outcomes[change.instrument] == change.was
            outcomes[change.instrument] = change.becomes

    assert outcomes == outcomes_on(last)


def test_each_beginning_and_end_is_listed_with_its_own_source():
    states = [
        state("2027-01-02", "compliance_pending", until="2027-01-03"),
        state("2027-01-03", until="2027-01-09"),
    ]
    quoted = LARGE | {"from": "2027-01-04", "words": "more than"}
    del quoted["reading"]
    ending = clause("scope", "origin", "eq", "US", until="2027-01-05")

    listed = changes(date(2027, 1, 1), date(2027, 1, 9), pack_of(rule(ending, quoted, status=states)))

    assert [(change.on.day, change.was, change.becomes, change.cite) for change in listed] == [
        (2, "not_in_force", "compliance_pending", "s.compliance_pending"),
        (3, "compliance_pending", "in_force", "s.in_force"),
        (4, "", "begins, threshold: more than", "s.threshold"),
        (5, "", "ends, scope: the scope", "s.scope"),
        (9, "in_force", "not_in_force", "s.in_force"),
    ]


def test_days_in_the_wrong_order_are_refused_and_not_reported_as_no_change():
    with pytest.raises(InputError, match="not in order"):
        changed_outcomes(FACTS, (), date(2027, 1, 2), date(2027, 1, 1), pack_of())


def test_the_trace_of_a_lapsed_rule_says_when_it_last_held():
    states = [state(None, until="2027-01-02"), state("2027-01-02", until="2027-01-09", cite="s.last")]

    [finding] = determine(FACTS, date(2027, 1, 9), pack_of(rule(LARGE, status=states))).findings

    status = finding.trace[0]
    assert (status.value, status.cite, status.held) == ("until 2027-01-09", "s.last", False)


def test_an_outcome_that_changes_and_changes_back_on_a_later_leg_is_listed_twice():
    ban = rule(clause("scope", "transfer", "eq", "api"), status=[state("2027-01-02", until="2027-01-05")])
    listed = changed_outcomes(FACTS, (), date(2027, 1, 1), date(2027, 1, 9), pack_of(ban))

    on_answers = [(change.on.day, change.was) for change in listed if change.leg.act == "api"]
    assert on_answers == [(2, "not_in_force"), (5, "applies")]
