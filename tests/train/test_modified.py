"""The compute of an adaptation is held against the legal limits that are in force on a day."""

from dataclasses import fields
from datetime import date
from types import SimpleNamespace

import pytest

from mythos.compute.lineage import Figure, Graph
from mythos.evidence.predicates import TrainingCompute
from mythos.train.modified import modification_limits, rounded
from mythos.units import Digest, Flop, Instant

BASE = Digest.of(b"base")
ADAPTED = Digest.of(b"adapted")


def cost(flop):
    unknown = dict.fromkeys(field.name for field in fields(TrainingCompute))
    stated = {"method": "declared", "convention": "model", "model_flop": Flop(flop), "complete": True}
    return TrainingCompute(
        **unknown | stated | {"sources": (), "unregistered": (), "declared_at": Instant(0)}
    )


def limits(spent, on=date(2026, 11, 26)):
    known = Graph({}, {BASE: Figure(cost(3 * 10**23), frozenset())})
    return modification_limits(ADAPTED, BASE, spent and cost(spent), known, on=on)


@pytest.mark.parametrize(("spent", "is_above"), [(10**23, False), (10**23 + 1, True), (None, None)])
def test_a_modifier_is_compared_with_a_third_of_the_base(spent, is_above):
    by_rule = limits(spent)

    assert by_rule["EU-MODIFIER"][0].held is is_above
    assert rounded(by_rule["EU-MODIFIER"][0].limit) == "1e23"
    assert all(by_rule.values())


def test_a_rule_sets_no_limit_before_it_is_in_force():
    assert "EU-MODIFIER" not in limits(10**23, on=date(2020, 1, 1))


def test_both_ends_of_a_range_are_rounded_to_three_digits():
    assert rounded(f"{10**23}/3 to 2.5e25") == "3.33e22 to 2.5e25"


def test_the_given_law_replaces_the_shipped_one_and_needs_no_day_or_lineage():
    no_law = SimpleNamespace(instruments=())
    assert modification_limits(ADAPTED, BASE, cost(1), None, law=no_law) == {}
