"""Stated facts are read by their type, and checked against each other."""

import pytest

from mythos.errors import InputError
from mythos.regimes import shipped
from mythos.regimes.facts import Facts, FactType


@pytest.mark.parametrize("value", ["", 7, "x" * 10_000], ids=["empty", "number", "long"])
def test_a_text_is_a_string_of_moderate_length(value):
    with pytest.raises(InputError, match="note"):
        FactType("text", "a note").parse(value, "note")


@pytest.mark.parametrize(("country", "count"), [("CN", 1), ("JP", 0)])
def test_control_from_a_listed_country_contradicts_its_denial(country, count):
    facts = Facts.parse({"controlled_from": country, "recipient_controlled_d5": False}, shipped().vocabulary)

    assert len(facts.contradictions({"CN"})) == count
