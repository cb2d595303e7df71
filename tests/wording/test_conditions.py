"""A condition of an approver's rule is said with the option that meets it."""

from fractions import Fraction

import pytest

from mythos.regimes.conditions import Comparison
from mythos.wording.conditions import ConditionWords


@pytest.mark.parametrize(
    ("term", "comparator", "value", "option"),
    [
        ("days", "le", Fraction(7, 2), "--days 3"), ("days", "lt", Fraction(7, 2), "--days 3"),
        ("days", "lt", Fraction(3), "--days 2"), ("days", "ge", Fraction(7, 2), "--days 4"),
        ("days", "gt", Fraction(3), "--days 4"), ("days", "lt", Fraction(1), ""), ("days", "ne", Fraction(3), ""),
        ("parent_tokens", "le", Fraction(9), "--purpose serve --parent-tokens 9"),
        ("withholds_logprobs", "eq", True, "--purpose serve --withhold logprobs"),
        ("withholds_logprobs", "eq", False, ""), ("attested", "ne", True, "--software-only"),
        ("purpose", "not_in", ("serve", "adapt"), "--purpose export:HUB"),
        ("own_consent", "eq", True, "--required 'A B' --revoked-by approvers"),
    ],
)  # fmt: skip
def test_the_option_is_the_nearest_one_that_meets_the_condition(term, comparator, value, option):
    words = ConditionWords("A B", "tokyo", approver_may_revoke=False, purpose="adapt")

    assert words.option(Comparison(f"request.{term}", comparator, value)) == option


@pytest.mark.parametrize("names_facts", [True, False])
def test_a_stated_fact_is_named_only_where_that_is_allowed(names_facts):
    sentence = ConditionWords("A", "tokyo", names_facts=names_facts).with_option(
        Comparison("origin", "eq", "US")
    )

    assert ("origin" in sentence.text("en")) is names_facts
