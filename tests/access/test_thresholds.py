"""A site's size and its listed users' share of it, at both sides of each threshold."""

from dataclasses import replace
from datetime import date
from fractions import Fraction
from itertools import permutations

import pytest

from mythos.access.owners import Line, Owners
from mythos.access.served import Flag, Rule, Use, count, judge
from mythos.access.site import Devices, LinkedSite, Site

RULE = Rule("cite", "in_force", 1000, Fraction(1, 2), frozenset({"CN"}), {}, ())
OWNERS = Owners.of((code, Line(f"Group {code}", code, date.min, "", None)) for code in ("CN", "JP", "US"))


def site(tpp, **more):
    """One TPP of it is at a linked site."""
    return Site(
        "s", "", (Devices("own", str(tpp - 1), "1", "1", "sheet"),), (LinkedSite("t", "1", ""),), **more
    )


def tally(**seconds):
    return count([Use(0, tenant, 10, value) for tenant, value in seconds.items()], OWNERS)


@pytest.mark.parametrize(
    ("tpp", "codes", "serves", "is_refused"),
    [
        (799, [], False, False),
        (800, ["near_line"], False, False),
        (1000, ["near_line"], False, False),
        (3199, ["over_line"], False, False),
        (3200, ["over_line", "listed_near"], False, False),
        (3599, ["over_line", "listed_near"], False, False),
        (3600, ["over_line", "listed_near"], False, True),
        (4000, ["over_line", "listed_near"], False, True),
        (4001, ["over_line", "listed_over"], True, True),
    ],
)
def test_a_listed_quarter_of_a_site_is_warned_of_and_refused_before_the_threshold(
    tpp, codes, serves, is_refused
):
    judgement = judge(site(tpp, refuse_from="0.45"), RULE, tally(CN=1, JP=3), [])

    assert [notice.code for notice in judgement.notices] == codes
    assert (judgement.serves, judgement.refused) == (serves, {"CN"} if is_refused else set())


def test_an_officers_match_counts_as_listed_and_the_hubs_log_names_no_tenant():
    judgement = judge(site(10), RULE, tally(US=3, JP=1), [Flag("US", "old_evidence", "true-match")])

    [notice] = judgement.notices
    assert (notice.code, notice.act, judgement.serves) == ("main_user", True, True)
    assert notice.anonymous.startswith("a customer: 75.0 %")
    assert RULE.listed != replace(RULE, countries=frozenset({"RU"})).listed


def test_a_statement_has_a_row_for_each_country_and_unknown_owners_are_not_one_parent():
    counted = tally(US=1.5, JP=1.5, CN=3.0, one=2.0, two=2.0)

    rows = [(row.country, row.tenants, row.tokens, row.compute_milliseconds) for row in counted.rows()]

    assert rows == [(None, 2, 20, 4000), ("CN", 1, 10, 3000), ("JP", 1, 10, 1500), ("US", 1, 10, 1500)]
    assert counted.main() == ("CN", Fraction(3, 10))


@pytest.mark.parametrize("countries", [("CN", "JP", "CN"), ("JP", "CN", "JP"), ("US", "JP", "CN")])
@pytest.mark.parametrize("days", list(permutations(range(3))))
def test_a_parent_that_moved_is_of_its_latest_country_in_any_order_of_the_days(countries, days):
    moves = [Line("Group", code, date(1970, 1, 1 + day), "", None) for day, code in enumerate(countries)]
    owners = Owners.of(("acme", line) for line in moves)

    counted = count([Use(day, "acme", 10, 1.0) for day in days], owners)

    assert counted.main() == (countries[-1], 1)
