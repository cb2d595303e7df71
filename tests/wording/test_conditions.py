"""A condition of an approver's rule is said with the option that meets it."""

from fractions import Fraction

import pytest

from mythos.regimes.conditions import Comparison, Either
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


def on_term(term, comparator, value, **more):
    return Comparison(f"request.{term}", comparator, value, **more)


@pytest.mark.parametrize(
    ("condition", "sentence"),
    [
        (on_term("own_consent", "eq", True), "the consent of A to every lease (--required A)"),
        (on_term("withholds_logprobs", "eq", True), "log probabilities withheld (--withhold logprobs)"),
        (on_term("withholds_logprobs", "eq", False), "not: log probabilities withheld"),
        (on_term("days", "le", None), "a grant of what the rule computes"),
        (on_term("days", "le", Fraction(3), is_unknown=True), "a grant of at most 3 days (--days 3)"),
        (on_term("lease_seconds", "le", Fraction(3600)), "a lease of at most 1 hour (--lease 3600)"),
        (on_term("purpose", "ne", "serve"), "a purpose that is other than serving (--purpose adapt)"),
        (
            Either(
                (
                    (on_term("attested", "eq", True),),
                    (on_term("days", "le", None), Comparison("origin", "eq", "US")),
                )
            ),
            "attested hardware (--hardware PLATFORM), or else a grant of what the rule computes; a condition on the stated facts",
        ),
    ],
)
def test_a_condition_is_said_with_its_unit_and_with_its_option_if_it_has_one(condition, sentence):
    assert ConditionWords("A", "tokyo").with_option(condition).text("en") == sentence


@pytest.mark.parametrize(
    ("is_unknown", "remedy"), [(False, "(--hub NAME)"), (True, "--as tokyo --country CC")]
)
def test_a_wrong_country_needs_another_hub_and_a_missing_one_another_card(is_unknown, remedy):
    condition = on_term("hub_country", "in", ("JP",), is_unknown=is_unknown)
    sentence = ConditionWords("A", "tokyo").with_option(condition).text("en")

    assert "JP" in sentence
    assert remedy in sentence
