"""The rule-based reader plans what a question asks for, or refuses it."""

import pytest

pytest.importorskip("duckdb", reason="extra missing: synthesis")

from tests.synthesis import shop
from tests.synthesis.in_process import opened

from mythos.synthesis.rules import planner
from mythos.synthesis.rules.lexicon import Lexicon
from mythos.synthesis.rules.plan import Schema, query
from mythos.synthesis.rules.reader import Reader
from mythos.synthesis.rules.reading import Scan
from mythos.synthesis.rules.roles import Refusal


@pytest.fixture(scope="module")
def company(tmp_path_factory):
    with opened(tmp_path_factory.mktemp("planner"), shop.CATALOG, shop.FILES) as company:
        yield company


@pytest.fixture(scope="module")
def ask(company):
    """The cells that a question's plans give, or the reason why it has none."""
    view, cells = company
    schema = Schema({table.name: table for table in view.tables})
    lexicon = Lexicon(view, cells)

    def outcome(question):
        planned = planner.plan(Scan(question, lexicon, view.catalog.today), view, schema, lexicon)
        if isinstance(planned, Refusal):
            return planned.why

        results = [cells.run(query(plan, schema, extra=0)) for plan in planned.plans]
        return [cell for result in results for row in result.rows for cell in row]

    return outcome


@pytest.fixture(scope="module")
def shown(company, tmp_path_factory):
    reader = Reader(*company, cache=tmp_path_factory.mktemp("reader"), decide=lambda *_: True)
    return lambda question: [part["shown"] for part in reader.answer(question)["parts"] if "cell" in part]


def test_an_excluded_value_is_left_out(ask):
    assert ask("Total order amount excluding Kanto") == [11_300]
    assert ask("関東を除く受注金額の合計") == [11_300]


def test_a_bound_belongs_to_the_column_with_its_unit(ask):
    assert ask("Total quantity of orders over 1000 yen") == [72]
    assert ask("Total order amount of orders with more than 8 units") == [13_000]


def test_a_bound_without_a_unit_belongs_to_the_main_amount(ask):
    assert ask("How many orders over 1000?") == [3]


def test_a_japanese_bound_is_scaled_and_includes_only_what_it_says(ask):
    assert ask("計画費用が100万円以上の予算は何件?") == [2]
    assert ask("受注金額が1000円以上3000円未満の受注は何件") == [2]


def test_a_bound_that_may_belong_to_totals_is_refused(ask):
    assert ask("Order amount by region over 1000 yen") == "a bound of each row, or of what they come to?"
    assert ask("How many customers have orders over 1000 yen?") == [3]


def test_two_open_periods_make_one_unless_they_do_not_meet(ask):
    assert ask("How many orders after 2023 and before 2025?") == [3]
    assert ask("How many orders after 2024 and before 2025?") == "a period that ends before it begins"


def test_the_part_of_a_share_follows_the_verb(ask):
    assert ask("What share of Kanto order amount is open?") == [1000, 4950]


def test_the_part_of_a_japanese_share_follows_the_whole(ask):
    assert ask("完了の受注金額のうち関東の割合は?") == [3950, 4450]


def test_a_share_needs_a_part_and_growth_needs_a_period(ask):
    assert ask("Share of order amount") == "a share of what?"
    assert ask("Growth of order amount") == "growth from when to when?"


def test_growth_is_measured_against_the_year_before(ask):
    assert ask("Growth of order amount in May 2025") == [3500, 700]


def test_two_periods_are_not_split_further(ask):
    assert ask("Order amount by region in May 2024 vs May 2025") == "two periods and a split"


def test_how_many_of_a_product_means_its_quantity(ask):
    assert ask("How many Bolt did we order?") == [22]
    assert ask("How many Bolt orders were there on or before 2024-05-20?") == [2]


def test_a_counter_of_pieces_means_the_quantity(ask):
    assert ask("2024年の受注は何個?") == [75]


def test_different_products_are_counted_once(ask):
    assert ask("How many different products did Kanto customers order?") == [2]


def test_customers_are_counted_as_companies_and_orders_are_not(ask):
    assert ask("顧客は何社?") == [5]
    assert ask("受注は何社?") == "how many of what?"


def test_orders_are_not_counted_as_people(ask):
    assert ask("受注は何人?") == "how many of whom?"


def test_who_means_the_customer_that_the_rows_refer_to(ask):
    assert ask("Who has the highest total order amount?") == ["Tanaka", 9000]


def test_an_amount_is_given_only_in_its_own_kind_of_unit(ask):
    assert ask("Total order amount in yen") == [16_250]
    assert ask("Total quantity in yen") == "quantity is of another unit"


def test_a_fiscal_year_begins_in_april(ask):
    assert ask("Total order amount by fiscal year") == [2023, 1000, 2024, 12_750, 2025, 2500]


def test_the_stock_of_one_day_is_added_and_ranked(ask):
    assert ask("Total stock on hand on 2025-09-02") == [97]
    assert ask("2025年9月2日の在庫が最も多い品名は?") == ["Bolt", 90]


def test_marks_and_capitals_belong_to_a_value(ask):
    assert ask("How many customers with rating A+?") == [1]
    assert ask("How many customers are in the state of IN?") == [2]


def test_a_metric_is_answered_by_its_reviewed_query(shown):
    assert shown("What were net sales?") == ["16,250 JPY"]


def test_a_year_that_the_data_covers_in_part_says_so(shown):
    assert shown("Total order amount in 2025") == ["2,750 JPY", "2023-04-01 – 2025-09-30"]


def test_all_who_tie_for_the_first_place_are_shown(shown):
    assert shown("Which customer has the most orders?") == ["Tanaka", "2", "Sato", "2", "Suzuki", "2"]


def test_the_highest_row_is_shown_with_its_key(shown):
    assert shown("Which order has the highest order amount?") == ["O4", "9,000 JPY"]
