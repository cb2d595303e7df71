"""What names, captions and cells say about a column: its conventions, its unit, and whether it adds up."""

import pytest

from mythos.errors import DataError
from mythos.synthesis.layout.sheets import HUNDREDTHS
from mythos.synthesis.scales import are_alike, may_follow_number, may_measure_alike
from mythos.synthesis.tables.columns import adds_up, counts_population, may_be_amount
from mythos.synthesis.tables.conventions import decimal_mark, needs_checking, settled
from mythos.synthesis.tables.units import with_caption, with_formats, without_doubtful_currency
from mythos.synthesis.terms import Column, Table


def table_of(name, unit=None):
    return Table("sales", "sales.csv", "csv", (Column(name, "decimal", unit),))


@pytest.mark.parametrize(
    ("mark", "texts"),
    [
        (",", ["1,98", "0,123", "1234,567", "1.234,5", "1.234.567"]),
        (".", ["1,234.5", "1,234,567", "€-1.5"]),
        (None, ["1,234", "123.456", "1.2.3", "12"]),
    ],
)
def test_a_decimal_mark_is_known_only_where_it_cannot_separate_thousands(mark, texts):
    assert list(map(decimal_mark, texts)) == [mark] * len(texts)


def test_one_cell_settles_its_column_unless_the_catalogue_has():
    amount = settled(Column("a", "decimal"), ["€1.234", "1,98"])

    assert (amount.unit, amount.decimal) == ("EUR", ",")
    assert settled(Column("a", "decimal", decimal="."), ["1,98"]).decimal == "."
    assert settled(Column("a", "date"), ["01/02/2024", "31/01/2024"]).date_order == "dmy"
    assert settled(Column("a", "date"), ["01/02/2024", "01/31/2024"]).date_order == "mdy"
    assert settled(Column("a", "date", date_order="mdy"), ["01/02/2024"]).date_order == "mdy"


@pytest.mark.parametrize(("kind", "texts"), [("date", ["01/02/2024"]), ("decimal", ["€1", "£2"])])
def test_two_readings_or_two_currencies_are_refused(kind, texts):
    with pytest.raises(DataError):
        settled(Column("a", kind), texts)


def test_brackets_are_a_minus_without_remark_only_in_money():
    assert needs_checking(Column("staff"), [])
    assert needs_checking(Column("profit", unit="USD"), ["Estimates are in brackets"])
    assert not needs_checking(Column("profit", unit="USD"), [])
    assert not needs_checking(Column("staff", brackets="negative"), [])


@pytest.mark.parametrize(
    ("adds", "columns"),
    [
        ("no", [Column("unitPrice"), Column("単価"), Column("growth", unit="%"), Column("fy", kind="year")]),
        ("not over time", [Column("balance"), Column("在庫")]),
        (
            "yes",
            [Column("total_price"), Column("new members"), Column("販売点数"), Column("rate", adds_up="yes")],
        ),
    ],
)
def test_prices_never_add_up_and_levels_not_over_time(adds, columns):
    assert list(map(adds_up, columns)) == [adds] * len(columns)


@pytest.mark.parametrize(
    ("name", "own", "caption", "unit", "is_doubted"),
    [
        ("sales", None, "(in millions of dollars)", "million dollars", False),
        ("sales", "USD", "in thousands", "thousand USD", False),
        ("sales ($m)", None, "", "million $", False),
        ("earnings per share", "USD", "in thousands", "USD", False),
        ("growth rate", None, "in thousands", None, False),
        ("sales", None, "(in millions, except per share data)", None, True),
        ("売上", None, "（単位：千円）", "千円", False),
        ("店舗数", None, "（単位：千円）", None, False),
        ("売上", None, "（単位：千円、人）", None, True),
    ],
)
def test_a_caption_gives_its_unit_only_to_the_figures_that_it_means(name, own, caption, unit, is_doubted):
    table = with_caption(table_of(name, own), caption)

    assert (table.columns[0].unit, bool(table.doubts)) == (unit, is_doubted)


@pytest.mark.parametrize(("title", "unit"), [("Amounts in EUR k", None), ("in EUR", "EUR")])
def test_a_currency_is_dropped_under_a_title_that_may_scale_it(title, unit):
    assert without_doubtful_currency(table_of("sales", "EUR"), title).columns[0].unit == unit


@pytest.mark.parametrize(
    ("signs", "expected"),
    [
        ({HUNDREDTHS}, ("%", 100, None, [])),
        ({HUNDREDTHS, ""}, (None, 1, None, ["percentages"])),
        ({"EUR"}, ("EUR", 1, None, [])),
        ({"EUR", "USD"}, (None, 1, "no", ["format"])),
    ],
)
def test_a_number_format_gives_a_unit_only_if_all_cells_share_it(signs, expected):
    table = with_formats(table_of("a"), {"a": frozenset(signs)})

    [column] = table.columns
    assert (column.unit, column.scale, column.adds_up, [doubt.kind for doubt in table.doubts]) == expected


def test_units_are_added_only_if_both_measure_and_scale_agree():
    assert are_alike("million $", "Millions of dollars")
    assert are_alike("百万円", "million JPY")
    assert are_alike("million", "million EUR")
    assert not are_alike("million USD", "million EUR")
    assert not are_alike("千円", "円")
    assert may_measure_alike("千円", "JPY")
    assert not may_measure_alike("千円", "千人")


def test_a_unit_is_short_and_cannot_join_the_number_before_it():
    assert all(map(may_follow_number, ["千円", "x" * 20]))
    assert not any(map(may_follow_number, ["000 yen", "一万円", ".5", "-", "x" * 21, "a\u202eb"]))


def test_a_price_may_be_an_amount_only_if_it_is_of_no_unit_and_has_no_quantity():
    def may_add_up(price, *others):
        return may_be_amount(price, Table("t", "t.csv", "csv", (price, *map(Column, others))))

    assert may_add_up(Column("price", "integer"), "guest")
    assert not may_add_up(Column("price", "integer"), "guest", "qty")
    assert not may_add_up(Column("list_price", "integer"))
    assert not may_add_up(Column("price", "integer", adds_up="no"))
    assert not may_add_up(Column("rate", "integer"))


def test_a_head_count_is_a_level_only_in_a_table_about_a_population():
    census = Table("census", "t.csv", "csv", ())

    assert counts_population(Column("Male", "integer"), census)
    assert not counts_population(Column("Births", "integer"), census)
    assert not counts_population(Column("Male", "integer", adds_up="yes"), census)
    assert not counts_population(Column("Male", "integer"), Table("visitors", "t.csv", "csv", ()))
