"""The changes of outcome between two days."""

from datetime import date

from mythos.regimes import determine, shipped
from mythos.regimes.changes import changed_outcomes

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
