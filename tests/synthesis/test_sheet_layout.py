"""Tables, their headings, labels and subtotals are found in plain rows of cells as a person reads them."""

import pytest
from tests.synthesis.laid_out import made

from mythos.synthesis.layout.blocks import cut
from mythos.synthesis.layout.sheets import Sheet, dated, lines_of, seen
from mythos.synthesis.tables.sums import Row, exceeds_total, named_sums, sums_among

BODY = "Alder|12|70;Birch|35|41;Cedar|28|96"


def tables_of(rows, merged=()):
    sheet = Sheet(lambda: rows, merged)
    lines = lines_of(sheet)
    return [(block.names, [cells for _, cells in block.rows(sheet, lines)]) for block in cut(lines)]


def read(text):
    """Read rows that end with `;` and have `|` between their cells, and write each table in the same way."""
    tables = tables_of([row.split("|") for row in text.split(";")])
    return [
        ";".join("|".join(cell or "" for cell in row) for row in (names, *rows)) for names, rows in tables
    ]


@pytest.mark.parametrize("seed", range(20))
def test_the_tables_of_an_office_sheet_are_found_with_their_names_and_rows(seed):
    sheet = made(seed)

    tables = tables_of(sheet.rows(), sheet.merged)

    found = [(names, [row for row in rows if row[0] not in {"Total", "合計"}]) for names, rows in tables]
    assert sorted(found) == sorted(
        (names, [list(map(str, row)) for row in rows]) for names, rows in sheet.tables
    )


@pytest.mark.parametrize(
    ("text", "table"),
    [
        (f"Prepared by|Ann;;shop|sales|cost;{BODY}", f"shop|sales|cost;{BODY}"),
        (f"shop|sales|cost;Units|tonnes|USD;{BODY}", f"shop|sales (tonnes)|cost (USD);{BODY}"),
        (f"shop|sales|cost;1|2|3;{BODY}", f"shop|sales|cost;{BODY}"),
        (f"shop|sales|sales;{BODY}", f"shop|sales|sales (column C);{BODY}"),
        (f"|2019 Jan|Feb;{BODY}", f"label|2019 Jan|2019 Feb;{BODY}"),
        (f"shop|a|b;{BODY};shop|a|b;{BODY}", f"shop|a|b;{BODY};{BODY}"),
        (f"shop|a|b;{BODY};Average|25|69;Note: provisional", f"shop|a|b;{BODY}"),
        (f"shop|a|b;{BODY};Max|35|96", f"shop|a|b;{BODY}"),
        (f"shop|a|b;{BODY};Max|20|50", f"shop|a|b;{BODY};Max|20|50"),
        (f"shop|a|b;{BODY};Total|75|207;Target|80|200", f"shop|a|b;{BODY};Total|75|207"),
        (
            "area|shop|a;East|Alder|12;|Birch|35;West|Cedar|28;|Elm|9",
            "area|shop|a;East|Alder|12;East|Birch|35;West|Cedar|28;West|Elm|9",
        ),
        (
            "shop|a|b;East:;Alder|12|70;Birch|35|41;West:;Cedar|28|96",
            "shop|a|b|section;Alder|12|70|East;Birch|35|41|East;Cedar|28|96|West",
        ),
        (
            "shop|a;East|47;  Alder|12;  Birch|35;West|28",
            "shop|a|part of;East|47|;Alder|12|East;Birch|35|East;West|28|",
        ),
        ("name;Ann;Bob", "name;Ann;Bob"),
    ],
)
def test_a_table_has_its_headings_and_labels_and_nothing_from_around_it(text, table):
    assert read(text) == [table]


def test_a_label_is_not_filled_down_into_the_next_section():
    north = "North:;Hill|Alder|12;|Birch|35;Lake|Cedar|28;|Elm|9"
    south = "South:;|Fir|7;Bay|Oak|41;|Pine|16"

    [table] = read(f"area|shop|sales;{north};{south}")

    assert table.split(";")[4:] == [
        "Lake|Elm|9|North",
        "|Fir|7|South",
        "Bay|Oak|41|South",
        "Bay|Pine|16|South",
    ]


@pytest.mark.parametrize(
    ("label", "before", "whole"),
    [
        ("Feb", "2019 Jan", "2019 Feb"),
        ("Jan", "2019 Dec", "Jan"),
        ("1月", "2019年度12月", "2019年度1月"),
        ("3", "令和2年", "令和3年"),
        ("2", "平成31年", "2"),
    ],
)
def test_a_label_takes_the_year_or_era_before_it_unless_the_count_starts_again(label, before, whole):
    assert dated(label, before) == whole


def test_decoration_is_no_part_of_a_cell():
    assert list(map(seen, ["Sales......", "1,234 p", "Cost [1]", "北 海 道"])) == [
        "Sales",
        "1,234",
        "Cost",
        "北海道",
    ]


def rows_of(**figures):
    return [
        Row(number, [label], [*map(float, own)]) for number, (label, own) in enumerate(figures.items(), 1)
    ]


PARTS = {"Alder": (12345, 2222), "Birch": (23456, 3131)}
EAST = {"East": (35801, 5353)}


@pytest.mark.parametrize(
    ("figures", "by_label", "sums"),
    [
        (EAST | PARTS, False, {1: "2-3"}),
        (PARTS | EAST, False, {3: "1-2"}),
        ({"All": (76912, 6130)} | EAST | PARTS | {"Cedar": (41111, 777)}, False, {1: "2-5", 2: "3-4"}),
        ({"East": (35900, 5400)} | PARTS, False, {}),
        (EAST | {"West": EAST["East"]}, False, {}),
        ({"East": (47,), "Alder": (12,), "Birch": (35,)}, False, {}),
        ({"札幌市": (471,), "北区": (120,), "南区": (351,)}, False, {1: "2-3"}),
        (PARTS | {"Total": (90000, 9000)}, True, {3: "?"}),
        (PARTS | {"Total": (90000, 9000)}, False, {}),
        (PARTS | {"Average": (17900, 2676)}, False, {3: "?"}),
        (PARTS | {"Average": (90000, 9000)}, False, {}),
    ],
)
def test_a_subtotal_is_proven_by_enough_digits_or_by_its_label(figures, by_label, sums):
    assert sums_among(rows_of(**figures), by_label=by_label) == sums


@pytest.mark.parametrize(("part", "exceeds"), [(52, False), (53, True)])
def test_rows_may_exceed_their_total_by_two_percent(part, exceeds):
    rows = rows_of(Total=[100], Alder=[50], Birch=[part])

    assert exceeds_total(rows, [1]) is exceeds


def test_only_a_subtotal_with_a_name_of_its_own_names_its_parts():
    rows = rows_of(**EAST, **PARTS, Total=[0, 0])

    assert named_sums(rows, {1: "2-3", 2: "?", 4: "1-3"}) == [(2, 3, "East")]
