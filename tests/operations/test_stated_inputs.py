"""How the periods, tables and figures that a person gives to a command are read."""

from datetime import date

import pytest

from mythos.errors import InputError
from mythos.operations.regimes import compute
from mythos.operations.regimes.customers import read_customers
from mythos.operations.site_report import Period
from mythos.regimes import shipped
from mythos.units import Instant


@pytest.mark.parametrize(
    ("text", "name", "since", "until"),
    [
        ("2026-12", "2026-12", date(2026, 12, 1), date(2027, 1, 1)),
        ("2026-1", "2026-01", date(2026, 1, 1), date(2026, 2, 1)),
        ("2026", "2026", date(2026, 1, 1), date(2027, 1, 1)),
        (None, "the last 30 days", date(2026, 6, 1), date(2026, 7, 1)),
    ],
)
def test_a_period_ends_before_the_first_day_after_it(text, name, since, until):
    assert Period.of(text, Instant.parse("2026-06-30T23:59:59Z")) == Period(name, since, until)


@pytest.mark.parametrize(
    "options",
    [{}, {"tokens": "1e9"}, {"preset": "smollm2"}, {"step": 0}, {"flop_per_token": "1"}],
)
def test_training_compute_has_one_source_and_no_unused_option(options):
    assert compute.figure_of(unknown=True) is None
    with pytest.raises(InputError, match=r"exactly one|only to"):
        compute.figure_of(unknown=bool(options), **options)


def test_control_from_a_restricted_country_wins_and_an_unread_cell_is_noted(tmp_path):
    rows = ["a,JP,JP,CN,no,", "b,JP,unknown,JP,yes,late", "c,JP,US,JP,,", "d,JP,JP,,,"]
    path = tmp_path / "customers.csv"
    path.write_text("\n".join(["customer,country,hq,controlled_from,recipient_controlled_d5,remark", *rows]))

    table = read_customers(path, shipped())
    names = ("recipient_hq", "controlled_from", "recipient_controlled_d5")
    assert [tuple(map(customer.facts.get, names)) for customer in table.customers] == [
        ("JP", "CN", True), (None, None, True), ("US", "JP", False), ("JP", None, None),
    ]  # fmt: skip
    assert [customer.name for customer in table.customers if customer.unknown] == ["b"]
    assert not read_customers(path, shipped(), {"remark": "ignore"}).unread
