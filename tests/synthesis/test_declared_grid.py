"""A declared layout is checked against the cells of its sheet, and follows rows that are added."""

from dataclasses import replace

import pytest

from mythos.errors import DataError
from mythos.synthesis.layout.addresses import Area, areas, columns, row_ranges, write_rows
from mythos.synthesis.layout.sheets import Sheet
from mythos.synthesis.tables.declared import read_declared
from mythos.synthesis.tables.grids import Grid, shown
from mythos.synthesis.tables.placement import with_anchors
from mythos.synthesis.terms import Column, Doubt, Layout, Table

SHEET = "Sales;area|shop|amount;East|Alder|120;|Birch|350;Total||470;Note"
LAYOUT = Layout("A3:C5", "A2:C2", "A1", labels="A-B", fill_down="A", totals={"5": "3-4"}, ignore="A6")
AMOUNT = Column("amount", "integer", from_="C")


def grid(text):
    return Grid(Sheet(lambda: [row.split("|") for row in text.split(";")]))


def declared(text=SHEET, layout=LAYOUT, amount=AMOUNT, **change):
    own = (Column("area", from_="A"), Column("shop", from_="B"), amount)
    table = Table("sales", "sales.csv", "csv", own, layout=replace(layout, **change))
    return read_declared(grid(text), table, [], table.file)


def test_rows_are_read_with_their_labels_filled_down():
    table = declared()

    assert dict(table.rows()) == {
        3: ["East", "Alder", "120"],
        4: ["East", "Birch", "350"],
        5: ["Total", None, "470"],
    }
    assert (table.sums(), table.doubts()) == ({5: "3-4"}, [])
    assert [line.text for line in table.ignored_lines] == ["Note"]
    assert declared(totals={}).doubts() == [Doubt("unmarked total", "5")]
    assert shown(grid(SHEET), [range(4, 5)]) == ["4: B4=Birch | C4=350"]


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ({"ignore": ""}, "no table uses A6"),
        ({"ignore": "A6 B4"}, "includes B4"),
        ({"title": "A1 A3"}, "includes A3"),
        ({"title": "A1 B1"}, "B1 is blank"),
        ({"range": "A3:C7", "ignore": ""}, "row 7"),
        ({"totals": {"2": "3-4"}}, "not one of its rows"),
        ({"totals": {"5": "3-5"}}, "its own parts"),
        ({"totals": {"5": "3 -4"}}, "by 700"),
        ({"amount": replace(AMOUNT, name="cost")}, "heading in C2"),
        ({"amount": replace(AMOUNT, from_="D")}, "outside its range"),
        ({"text": SHEET.replace("470", "471")}, "by 1"),
        ({"text": SHEET.replace("470", "472"), "rounded": True}, "by 2"),
        ({"text": SHEET.replace("350", "withheld")}, "cannot be checked"),
    ],
)
def test_a_layout_that_does_not_fit_names_the_cells(change, says):
    with pytest.raises(DataError, match=says):
        declared(**change)


def test_a_rounded_total_may_miss_by_half_a_unit_for_each_figure():
    assert declared(SHEET.replace("470", "471"), rounded=True).sums() == {5: "3-4"}


def test_a_difference_is_not_quoted_from_a_column_that_needs_a_role():
    with pytest.raises(DataError, match="differs") as caught:
        declared(SHEET.replace("470", "999"), amount=replace(AMOUNT, roles=frozenset({"finance"})))

    assert "529" not in str(caught.value)


def test_anchors_follow_added_rows_and_notice_a_changed_heading():
    anchored = with_anchors(LAYOUT, grid(SHEET))

    table = declared(";" + SHEET.replace("Total||470", "|Cedar|30;Total||500"), anchored)

    assert (table.numbers, table.sums()) == ([4, 5, 6, 7], {7: "4-6"})
    with pytest.raises(DataError, match="no longer there"):
        declared(SHEET.replace("amount", "cost"), anchored)


def test_a_table_with_nothing_below_it_grows_by_rows_of_figures():
    text = SHEET.partition(";Total")[0]
    anchored = with_anchors(replace(LAYOUT, range="A3:C4", totals={}, ignore=""), grid(text))

    assert declared(f"{text};West|Cedar|30", anchored).numbers == [3, 4, 5]
    with pytest.raises(DataError, match="row 5 was added"):
        declared(f"{text};Note", anchored)


def test_addresses_include_both_ends():
    assert areas("$a$7:AA20, B2") == [Area(7, 20, 0, 26), Area(2, 2, 1, 1)]
    assert columns("A C-E D") == [0, 2, 3, 4]
    assert row_ranges("7 12-20") == [range(7, 8), range(12, 21)]
    assert write_rows([13, 7, 12]) == "7 12-13"


@pytest.mark.parametrize(
    ("read", "text"), [(areas, "B1:A1"), (areas, "A2:A1"), (columns, "C-B"), (row_ranges, "3-2")]
)
def test_an_address_may_not_run_backwards(read, text):
    with pytest.raises(DataError):
        read(text)


def test_the_nearest_row_above_a_table_is_an_anchor():
    sheet = grid("Draft;shop|amount;Unaudited;Alder|120;Birch|350")

    anchored = with_anchors(Layout("A4:B5", "A2:B2", labels="A", ignore="A1 A3"), sheet)

    assert list(anchored.anchors.values()) == ["shop | amount", "Unaudited"]
