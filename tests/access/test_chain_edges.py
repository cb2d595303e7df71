"""Decisions for several principals, models and hubs, at the moments at which they change."""

import pytest
from tests.access import acts
from tests.access.made import T0, at, directive, plan, someone
from tests.estate import WEIGHTS, ZERO

from mythos.access.decide import Decider, explained
from mythos.access.directives import Directives
from mythos.access.ledger import Hub, split_replica, status
from mythos.access.lineage import Lineage
from mythos.access.people import Entities
from mythos.access.principals import decide_chain

START = at(T0)
END = START.plus(100)
ORDER = directive("order", ends=str(END))


def decider(*directives):
    return Decider(Directives.of(directives), Entities.of(()), Lineage())


def test_a_cached_plan_answers_only_for_its_own_model_act_and_both_ends_of_its_interval():
    hub = decider(ORDER)

    def is_allowed(lo, hi, model="m", act="access"):
        return hub.decide(someone(), model, act, START.plus(lo), START.plus(hi)).allowed

    intervals = [(-2, -1), (-1, 0), (100, 101), (99, 100), (0, 0)]
    assert [is_allowed(*interval) for interval in intervals] == [True, False, True, False, False]
    assert (is_allowed(0, 0, model="other"), is_allowed(0, 0, act="transfer")) == (True, True)


@pytest.mark.parametrize(("verified", "expected"), [(10, (False, "acme")), (11, (True, "ann"))])
def test_every_principal_must_be_verified_beyond_the_end_of_the_interval(verified, expected):
    hub = decider(directive(who={"located_in": ["CN"]}))
    people = {"ann": someone("ann"), "acme": someone("acme", verified_until=str(START.plus(verified)))}
    chain = [("person", "ann"), ("tenant", "acme")]

    answer = decide_chain(hub, chain, people, "m", "access", START, START.plus(10), located_in="JP")
    assert (answer.decision.allowed, answer.principal) == expected


@pytest.mark.parametrize(("later", "held"), [(99, False), (100, None)])
def test_a_trace_uses_no_fact_whose_verification_has_ended(later, held):
    order = plan(directive(who={"located_in": ["CN"]}))

    document = explained(order, someone(verified_until=str(END)), START.plus(later))
    assert [clause["held"] for clause in document["trace"]] == [held]


def test_a_hub_serves_until_before_the_end_of_its_last_lease():
    hub = Hub("key", {WEIGHTS: END, ZERO: START})

    assert [hub.serves(START.plus(later)) for later in (99, 100)] == [True, False]


@pytest.mark.parametrize(
    ("name", "parts"),
    [
        ("tokyo+999", ("tokyo", 999)),
        ("tokyo+1000", ("tokyo+1000", 0)),
        ("12", ("12", 0)),
        ("a+b", ("a+b", 0)),
    ],
)
def test_only_up_to_three_digits_after_a_plus_name_a_replica(name, parts):
    assert split_replica(name) == parts


def test_the_lineage_of_a_log_has_only_the_entries_before_its_size():
    ledger = acts.log(acts.identity("m", WEIGHTS), acts.derivation(ZERO, WEIGHTS))

    assert [str(WEIGHTS) in ledger.lineage_at(size).names for size in (1, 2)] == [False, True]
    assert [str(ZERO) in ledger.lineage_at(size).parents for size in (2, 3)] == [False, True]


@pytest.mark.parametrize(("last_head", "state"), [(None, "green"), (ZERO, "red")])
def test_the_first_acknowledgement_is_reported_and_one_false_head_is_an_alarm(last_head, state):
    orders = directive("a"), directive("b")
    held = acts.chain(*orders)
    ledger = acts.log(
        *map(acts.leaf, orders),
        acts.grant(),
        acts.acknowledgement(held, 1, cut=5, refused=6),
        acts.acknowledgement(held, 2, head=last_head, when=END),
    )

    report = status(ledger, "a", END)
    [hub] = report["hubs"]
    assert (hub["state"], report["complete"]) == (state, state == "green")
    assert (hub["acknowledged_at"], hub["streams_cut"], hub["persons_refused"]) == (str(acts.NOW), 5, 6)
