"""The header, rows, numbers and hours of a table as a spreadsheet exports it."""

import pytest

from mythos.errors import InputError
from mythos.place.tables import hour_of, read_table, sheets_of


@pytest.fixture
def table(tmp_path):
    def read(text, decimal=None):
        (tmp_path / "sites#1.csv").write_text(text, encoding="utf-8")
        return read_table(tmp_path, "sites#1.csv", "site", {"datacentre": "site", "mw": "power"}, decimal)

    return read


def test_titles_totals_notes_and_repeated_headers_are_no_rows(table):
    lines = ["Site,,,", "Data centre,Country,MW,Rent", "Osaka,JP,2,9", ",,,", "Data centre,Country,MW,Rent"]
    sites = table("\n".join([*lines, "Total,FR,n/a,9", "Total,,2,18", "Source: survey,,,"]))

    rows = [(row.line, row.text("site"), row.optional_number("power", 0, 2)) for row in sites.rows]
    assert rows == [(3, "Osaka", 2), (6, "Total", None)]
    assert sites.skipped == ["Total", "Source: survey"]
    assert sites.unread == ["Rent"]


@pytest.mark.parametrize(
    ("text", "fault"),
    [
        ("place,mw\nA,1\n", "no header row"),
        ("site,mw\n", "no rows"),
        ("site,mw,x\nA,1,1\nB,1,1\nC,1\n", "row 4 has 2 cells"),
        ("site,mw\nA,1\nB,1\nC,1,5\n", "row 4 has 3 cells"),
        ("site,mw\n?,1\n", "row 2, column site"),
        (f"site,mw\n{'a' * 80},1\n{'b' * 81},1\n", "row 3, column site"),
        ("site,Data centre\nA,B\n", "site twice"),
    ],
)
def test_a_table_that_does_not_fit_its_header_is_refused(table, text, fault):
    with pytest.raises(InputError, match=fault):
        table(text)


@pytest.mark.parametrize(
    ("text", "decimal", "value"),
    [
        ("site,mw\nA,1.500\n", None, 1.5),
        ("site;mw\nA;1.500\n", ",", 1500),
        ("site;mw\nA;1.500\nB;0,25\n", ".", 1500),
        ("site;mw\nA;1.500\nB;1,000,000\n", None, 1.5),
        ("site;mw\nA;2,5\nB;0.25\n", None, 2.5),
        ("site;mw\nA;2 MW\n", None, 2),
    ],
)
def test_the_decimal_mark_is_the_one_that_the_cells_show_or_else_the_plans(table, text, decimal, value):
    assert table(text, decimal).rows[0].number("power", 0, 1500, "MW") == value


@pytest.mark.parametrize("cell", ["0", "5000", "1.500", "2,5", "many"])
def test_a_count_is_whole_unambiguous_and_in_its_range(table, cell):
    [row] = table(f"site;mw\nA;{cell}\n").rows
    with pytest.raises(InputError, match="row 2, column power"):
        row.optional_integer("power", 1, 4999)


def test_a_flag_is_yes_or_no_and_an_empty_cell_is_no(table):
    *rows, unclear = table("site,x\nA,Yes\nB,はい\nC,0\nD,\nE,maybe\n").rows
    assert [row.flag("x") for row in rows] == [True, True, False, False]
    with pytest.raises(InputError, match="yes or no"):
        unclear.flag("x")


def test_hours_are_read_as_people_write_them():
    hours = {"7": 7, "07:00": 7, "h7": 7, "7時": 7, "7 PM": 19, "12 am": 0, "12pm": 12, "7:30": None}
    assert {text: hour_of(text) for text in hours} == hours


@pytest.mark.parametrize(
    ("limit", "size", "fault"), [("MAX_ROWS", 2, "too many rows"), ("MAX_BYTES", 12, "too large")]
)
def test_a_table_beyond_a_limit_is_refused_and_not_cut(table, monkeypatch, limit, size, fault):
    monkeypatch.setattr(f"mythos.place.tables.{limit}", size)

    assert len(table("site,mw\nA,1\n").rows) == 1
    with pytest.raises(InputError, match=fault):
        table("site,mw\nA,1\nB,2\n")


def test_an_unknown_country_is_refused(table):
    known, unknown = table("site,country\nA,日本\nB,Atlantis\n").rows

    assert known.country("country") == "JP"
    with pytest.raises(InputError, match="row 3, column country"):
        unknown.country("country")


def test_a_sheet_has_to_be_named_only_if_a_workbook_has_several(tmp_path):
    import openpyxl

    book = openpyxl.Workbook()
    book.active.title = "old"
    for row in (["site", "power"], ["Osaka", 1.125]):
        book.active.append(row)
    book.save(tmp_path / "one.xlsx")

    newer = book.copy_worksheet(book.active)
    newer.title = "new #2"
    newer["B2"] = 2.125
    book.save(tmp_path / "two.xlsx")

    def power(reference):
        return read_table(tmp_path, reference, "site", {}, ",").rows[0].number("power", 0, 5000)

    assert (power("one.xlsx"), power("two.xlsx#new #2")) == (1.125, 2.125)
    assert sheets_of(tmp_path, "two.xlsx#old") == ("two.xlsx", "old", ["old", "new #2"])
    with pytest.raises(InputError, match="name a sheet"):
        power("two.xlsx")
    with pytest.raises(InputError, match=r"three\.xlsx is not a file"):
        power("three.xlsx#old")
