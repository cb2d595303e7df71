"""How an answer's cells become aligned text, Markdown and charts, and how periods and limits are named."""

from datetime import date
from decimal import Decimal

import pytest

from mythos.synthesis.output.answers import Answer, Row
from mythos.synthesis.output.charts import MAX_BARS, MAX_POINTS, chart, chart_of_wide_table
from mythos.synthesis.output.labels import fiscal_label, period_label
from mythos.synthesis.output.layout import as_markdown, as_text, escaped
from mythos.synthesis.output.limits import limit_of
from mythos.synthesis.period import Period
from mythos.synthesis.terms import Catalog, Column, ForeignKey, Person, Table, View, Words

SALES = [("city", False), ("sales", True)]


def tabled(columns, rows, *, complete=True):
    answer = Answer("en")
    with answer.table(columns, complete=complete):
        answer.say("Result: ")
        for row in rows:
            for cell in row:
                answer.cell(cell, {"value": cell.replace(",", "")})
    return answer


def test_a_table_aligns_numbers_right_counts_wide_letters_twice_and_shows_that_it_is_cut():
    answer = tabled(SALES, [("名古屋", "5"), ("a|b", "1,200")], complete=False)
    answer.say("Note\n")
    answer.quote("*so*", {})

    assert as_text(answer.document()).splitlines() == [
        "city    sales",
        "------  -----",
        "名古屋      5",
        "a|b     1,200",
        "…           …",
        "Note",
        "*so*",
    ]
    assert as_markdown(answer.document()).split("\n\n") == [
        "| city | sales |\n|---|---:|\n| 名古屋 | 5 |\n| a\\|b | 1,200 |\n| … | … |",
        "Note",
        "> \\*so\\*",
    ]


@pytest.mark.parametrize(
    ("columns", "row", "lines"),
    [(SALES[1:], ["340"], 1), (SALES, ["Osaka", "340"], 1), (SALES, ["2024", "340"], 1), (SALES, ["07", "340"], 3)],
)  # fmt: skip
def test_one_value_is_a_line_unless_its_label_needs_a_heading(columns, row, lines):
    text = as_text(tabled(columns, [row]).document())

    assert (len(text.splitlines()), text.startswith("sales: ")) == (lines, lines == 1)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("- a\n b", "\\- a b"),
        ("12. a", "12\\. a"),
        ("12.5 - a", "12.5 - a"),
        ("http://WWW.a", "http:\\/\\/WWW\\.a"),
        ("a\u202eb", "a\\\\u202eb"),
    ],
)
def test_a_text_makes_no_list_and_no_link_in_markdown(text, expected):
    assert escaped(text) == expected


def charted(numbers, places):
    answer = Answer("en")
    for number, place in zip(numbers, places, strict=True):
        answer.rows.append(Row(answer.cell("label", {}), answer.cell("shown", {}), number, place))
    return chart(answer.document())


def test_a_chart_needs_two_numbers_and_a_line_has_room_for_more_than_bars():
    assert [bool(charted([1] * n, [None] * n)) for n in (1, 2, MAX_BARS, MAX_BARS + 1)] == [0, 1, 1, 0]
    assert [bool(charted([1] * n, range(n))) for n in (MAX_POINTS, MAX_POINTS + 1)] == [1, 0]
    assert charted([1, 2, None], [1, 2, 3]) is None
    assert charted([1, 2, 3], [1, 2, None])["layer"][0]["mark"]["type"] == "bar"


def test_a_line_breaks_at_gaps_and_labels_its_extremes_and_ends_before_their_neighbours():
    numbers = [5, 10, Decimal("0.50"), 9, 6, 7]

    points = charted(numbers, [0, 1, 5, 6, 9, 10])["data"]["values"]

    assert [point["run"] for point in points] == [0, 0, 1, 1, 2, 2]
    assert [point["value"] for point in points if point["told"]] == ["10", "0.50", "7"]
    assert [point["at"] for point in points if point["named"]] == [0, 5, 10]


def test_a_whole_wide_table_is_charted_by_its_first_column_of_numbers():
    columns = [("year", False), *SALES, ("costs", True)]
    rows = [("FY24", "Osaka", "1,200", "7"), ("FY25", "Kobe", "-3.5", "8")]

    drawn = chart_of_wide_table(tabled(columns, rows).document())

    bars = [(bar["label"], bar["shown"], bar["value"]) for bar in drawn["data"]["values"]]
    assert bars == [("FY24, Osaka", "1,200", "1200"), ("FY25, Kobe", "-3.5", "-3.5")]
    assert drawn["description"] == "sales"
    assert chart_of_wide_table(tabled(columns, rows, complete=False).document()) is None


@pytest.mark.parametrize(
    ("start", "end", "kind", "en", "ja"),
    [
        ("2024-03-05", "2024-03-06", "day", "2024-03-05", "2024年3月5日"),
        ("2024-03-01", "2024-04-01", "month", "2024-03", "2024年3月"),
        ("2024-10-01", "2025-01-01", "quarter", "2024 Q4", "2024年第4四半期"),
        ("2024-01-01", "2025-01-01", "year", "2024", "2024年"),
        ("2024-04-01", "2025-04-01", "fiscal", "FY2024", "2024年度"),
        ("2025-01-01", "2025-04-01", "fiscal-quarter", "FY2024 Q4", "2024年度第4四半期"),
        ("2024-02-01", "2024-03-01", "past", "2024-02-01 – 2024-02-29", "2024年2月1日 – 2024年2月29日"),
        (None, "2024-03-01", "", " – 2024-02-29", " – 2024年2月29日"),
    ],
)
def test_a_period_is_named_by_its_unit_or_by_its_first_and_last_day(start, end, kind, en, ja):
    period = Period(start and date.fromisoformat(start), date.fromisoformat(end), kind=kind)

    assert (period_label(period, "en"), period_label(period, "ja")) == (en, ja)


def test_a_fiscal_year_turns_with_april():
    labels = [fiscal_label(date(2025, month, 1), "fiscal-quarter", "en") for month in (3, 4, 6, 7)]

    assert labels == ["FY2024 Q4", "FY2025 Q1", "FY2025 Q1", "FY2025 Q2"]


def test_a_limit_is_stated_once_and_also_for_rows_that_belong_to_limited_ones(tmp_path):
    columns = (Column("id"), Column("area", values={"K": Words(en="Kanto")}))
    limits = {"region": "area", "brand": "id"}
    shops = Table("shops", "", "csv", columns, tenant_column="id", limit_columns=limits)
    sales = Table("sales", "", "csv", columns, foreign_keys=(ForeignKey("id", "shops", "id"),))
    rates = Table("rates", "", "csv", columns)
    catalog = Catalog(tmp_path, date.min, (shops, sales, rates), (), tenants={"t1": Words(en="Yamada")})
    view = View(catalog, Person("clerk", "t1", limits={"region": ("K", "W")}), (), (), frozenset())

    assert limit_of([rates], view, "en") == ""
    for tables in ([rates, sales], [shops, sales]):
        assert limit_of(tables, view, "en").endswith(" of tenant: Yamada; region: Kanto, W")
