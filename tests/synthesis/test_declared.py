"""A declared layout is checked against its sheet, survives added rows, and fails loudly on other changes."""

import json
import random
import re
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("mcp", reason="extra missing: pip install 'mythos-hub[mcp]'")
import openpyxl
from tests.synthesis.asked import answer
from tests.synthesis.laid_out import made
from tests.synthesis.test_agents import calls, query
from tests.synthesis.test_documents import pdf
from tests.synthesis.test_laid_out import captured

from mythos._base.http import Peer, Reply
from mythos.errors import DataError, InputError
from mythos.home.layout import Home
from mythos.operations import asking
from mythos.operations.agents import AgentSession
from mythos.synthesis.layout.sheets import Sheet
from mythos.synthesis.output.layout import as_text
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.declared import read_declared
from mythos.synthesis.tables.grids import Grid, shown
from mythos.synthesis.tables.infer_catalog import draft, dump
from mythos.synthesis.tables.placement import with_anchors
from mythos.synthesis.tables.proposals import with_layouts
from mythos.synthesis.tables.view import view_for
from mythos.synthesis.terms import Column, Layout, Table

TODAY = date(2026, 4, 15)
STATEMENT = [
    ["Harbor Tools"], ["Amounts in EUR k"], ["Item", 2024, 2023],
    ["Income:"], ["Tools", 412, 380], ["Parts", 263, 250], ["Total income", 675, 630],
    ["Costs:"], ["Wages", 300, 290], ["Rent", 45, 44], ["Total costs", 345, 334],
    ["Profit", 330, 296], [], ["Source: our books"],
]  # fmt: skip
DECLARED = {
    "range": "A4:C12", "headings": "A3:C3", "title": "A1", "unit_cell": "A2", "labels": "A",
    "groups": {"section": {"A4": "5-7", "A8": "9-11"}}, "totals": {"7": "5-6", "11": "9-10", "12": "7 -11"},
}  # fmt: skip
LAYOUT = Layout(**DECLARED, ignore="A14")
COLUMNS = (
    Column("Item", from_="A"), Column("2024", "integer", from_="B"), Column("2023", "integer", from_="C"),
    Column("section"),
)  # fmt: skip


def grid(rows):
    return Grid(Sheet(lambda: rows))


def read(rows, layout, columns=COLUMNS):
    return read_declared(grid(rows), Table("t", "t.csv", "csv", columns, layout=layout), [], "t.csv")


def save(folder, rows, name="books.xlsx"):
    folder.mkdir(exist_ok=True)
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    book.save(folder / name)


def test_a_declared_table_is_read_with_its_groups_and_totals():
    declared = read(STATEMENT, LAYOUT)
    rows = dict(declared.rows())
    assert (rows[5], rows[12], len(rows)) == (
        ["Tools", "412", "380", "Income"],
        ["Profit", "330", "296", None],
        7,
    )
    assert declared.sums() == {7: "5-6", 11: "9-10", 12: "5-11"}
    assert declared.doubts() == []


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"range": "A4:C11", "totals": {"7": "5-6"}}, "no table uses A12, B12, C12"),
        ({"range": "A4:B12"}, "column C lies outside"),
        ({"range": "A3:C12"}, "includes A3, B3, C3, which are declared as a title or as headings"),
        ({"range": "A4:C13"}, "row 13, at an end of its range A4:C13, is blank"),
        ({"range": "A4:C14"}, "includes A14, which `ignore` names"),
        ({"totals": {"7": "5"}}, "B7 differs from its parts B5, by 263, which is what B6 holds .also C7"),
        ({"totals": {"12": "7 11"}}, "the total in B12 differs"),
        ({"totals": {"7": "5-7"}}, "among its own parts"),
        ({"totals": {"14": "5-6"}}, "row 14 is declared as a total, but is not one of its rows"),
        ({"unit_cell": "B2"}, "B2 is blank"),
        ({"ignore": ""}, "no table uses A14"),
        ({"range": "4 to 12"}, "these are not cells"),
    ],
)
def test_a_wrong_declaration_is_refused_with_its_cells(changes, named):
    with pytest.raises(DataError, match=named):
        read(STATEMENT, replace(LAYOUT, **changes))


def test_swapped_headings_and_an_undeclared_total_are_noticed():
    swapped = (COLUMNS[0], replace(COLUMNS[1], from_="C"), replace(COLUMNS[2], from_="B"), COLUMNS[3])
    for layout in (LAYOUT, with_anchors(LAYOUT, grid(STATEMENT))):
        with pytest.raises(DataError, match="2024 lacks its heading in C3"):
            read(STATEMENT, layout, swapped)
    (doubt,) = read(STATEMENT, replace(LAYOUT, totals={"11": "9-10", "12": "7 -11"})).doubts()
    assert (doubt.kind, doubt.rows) == ("unmarked total", "7")


def test_a_fault_quotes_no_figure_of_a_table_with_closed_columns():
    closed = (COLUMNS[0], replace(COLUMNS[1], roles=frozenset({"finance"})), *COLUMNS[2:])
    with pytest.raises(DataError, match="B7 differs") as refused:
        read(STATEMENT, replace(LAYOUT, totals={"7": "5"}), closed)
    assert "263" not in str(refused.value)


def test_rows_added_at_any_place_are_read_into_their_totals():
    anchored = with_anchors(LAYOUT, grid(STATEMENT))
    for seed in range(40):
        chance, rows, added = random.Random(seed), [list(row) for row in STATEMENT], {}
        for number in range(chance.randint(1, 4)):
            section, total, sign = chance.choice(
                [("Income", "Total income", 1), ("Costs", "Total costs", -1)]
            )
            labels = [row[0] if row else "" for row in rows]
            rows[labels.index(total)][1] += 7
            rows[labels.index("Profit")][1] += 7 * sign
            place = chance.randint(labels.index(f"{section}:") + 1, labels.index(total))
            rows.insert(place, [f"New {number}", 7, 0])
            added[f"New {number}"] = section
        found = {row[0]: row[3] for _, row in read([[]] * chance.randrange(3) + rows, anchored).rows()}
        assert (len(found), added.items() <= found.items()) == (7 + len(added), True), seed


@pytest.mark.parametrize(
    "changed",
    [
        [*STATEMENT[:1], ["Amounts in EUR m"], *STATEMENT[2:]],
        [*STATEMENT[:2], ["Item", 2025, 2024], *STATEMENT[3:]],
        [[*row[:1], "", *row[1:]] for row in STATEMENT],
        [[*row, 1] if len(row) == 3 else row for row in STATEMENT],
        [*STATEMENT[:5], ["Hire", 9, 9], *STATEMENT[5:]],
        [*STATEMENT[:12], ["Tax", 9, 9], *STATEMENT[12:]],
        [*STATEMENT[:6], *STATEMENT[7:]],
        [*STATEMENT, ["Staff", 12, 11]],
    ],
)
def test_any_other_change_fails_loudly(changed):
    with pytest.raises(DataError, match=r"does not fit: .*[A-D]\d"):
        read(changed, with_anchors(LAYOUT, grid(STATEMENT)))


def test_a_list_grows_at_its_end_but_not_by_a_note_or_a_total():
    rows = [["town", "people"], ["Avon", 410], ["Brook", 380]]
    columns = (Column("town", from_="A"), Column("people", "integer", from_="B"))
    layout = with_anchors(Layout("A2:B3", "A1:B1", labels="A"), grid(rows))
    assert read([*rows, ["Cliff", 150], ["Dale", 1]], layout, columns).numbers == [2, 3, 4, 5]
    assert read([*rows, ["Both", 790]], layout, columns).doubts()[0].rows == "4"
    with pytest.raises(DataError, match="row 4 was added, and holds no figure"):
        read([*rows, ["Source: census"]], layout, columns)


def test_a_grid_says_what_it_leaves_out():
    lines = shown(grid([[f"Town {n}", *range(20)] for n in range(2_000)]))
    assert lines[2].endswith("E3=3 | …")
    assert sum(bool(re.match(r"… rows \d+-\d+ are not shown", line)) for line in lines) == 1
    assert shown(grid(STATEMENT), [range(5, 6)]) == ["5: A5=Tools | B5=412 | C5=380"]


@pytest.mark.parametrize(
    "seeds",
    [pytest.param(range(4), marks=pytest.mark.slow), pytest.param(range(4, 60), marks=pytest.mark.soak)],
)
def test_the_proposal_for_a_generated_sheet_reads_what_was_made(tmp_path, seeds):
    (data := tmp_path / "data").mkdir()
    for seed in seeds:
        generated = made(seed)
        (data / "t.csv").write_text("".join(",".join(map(str, row)) + "\n" for row in generated.rows()))
        proposed = with_layouts(draft(data, today=TODAY))
        stored = parse_catalog(dump(proposed), data, today=TODAY)
        assert stored.tables == proposed.tables
        assert all(table.layout for table in stored.tables), seed
        plain = replace(stored, tables=tuple(table for table in stored.tables if not table.totals))
        assert sorted(captured(plain, "everybody")) == sorted(rows for _, rows in generated.tables), seed


@pytest.mark.slow
def test_a_drafted_catalogue_declares_is_reviewed_and_outlives_new_rows(tmp_path):
    rows = [["Fees by branch"], ["(In thousands)"], [], ["branch", "income"], ["North", 412], ["South", 263]]
    save(data := tmp_path / "data", [*rows, ["Total", 675]])
    text = dump(asking.draft_catalog(data, None, None, cells_to_model=False))
    assert all(line in text for line in ('range: "A5:B7"', 'unit_cell: "A2"', 'totals: {"7": "5-6"}'))

    def asked(catalog):
        view = view_for(parse_catalog(catalog, data, today=TODAY), "everybody")
        found = answer("total income", view, cache=tmp_path / "cache")
        return as_text(found) + found.get("why", "")

    assert "Nobody has reviewed the layout of: books.xlsx" in asked(text)
    save(data, [*rows, ["Bay", 95], ["Total", 770]])
    assert asked(text.replace("  layout:", "  reviewed_by: aoi\n  layout:")).splitlines() == [
        "income (total): 770 thousand",
        "The table says: Fees by branch; (In thousands)",
        "Left out: books.xlsx: row 8, Total",
    ]
    save(data, [*rows, ["Bay", 95], ["Total", 675]])
    assert "the total in B8 differs from its parts B5:B7" in asked(text)


def declaration(**changes):
    table = {"name": "results", "unit": "thousand EUR"} | DECLARED | changes
    return "declare", {"file": "books.xlsx", "tables": [table], "ignore": "14"}


@pytest.mark.slow
def test_an_agent_sees_the_grid_and_corrects_the_layout(tmp_path):
    save(tmp_path / "data", STATEMENT)
    inquiry = asking.DataQuery(Home(tmp_path / "home"), tmp_path / "data")
    with AgentSession(inquiry, cells_to_model=True) as session:
        seen, wrong, right = calls(
            session, ("grid", {"file": "books.xlsx"}), declaration(totals={"7": "5"}), declaration()
        )
        assert "5: A5=Tools | B5=412 | C5=380" in seen["rows"]
        assert seen["declaration"]["tables"][0]["headings"] == "A3:C3"
        assert "B7 differs" in wrong["error"]["message"]
        assert (right["check"], right["not_read"], "books" in right["replaces"]) == ([], [], True)
    with AgentSession(inquiry, cells_to_model=True) as session:
        profit, doubled = calls(
            session,
            query("""SELECT "2024" FROM results WHERE Item = 'Profit'""", question="Profit in 2024?"),
            query('SELECT SUM("2024") FROM results'),
        )
    assert (profit["tables"][0]["rows"], profit["check"], profit["left_out"]) == (
        [["330 thousand EUR"]],
        [],
        [],
    )
    assert "Amounts in EUR k" in profit["captions"][0]
    assert (profit["layout"], "are counted or ranked" in doubled["check"][0]) == (["books.xlsx"], True)
    assert [path.name for path in inquiry.folder.iterdir()] == ["books.xlsx"]
    with AgentSession(inquiry) as closed:
        results = calls(
            closed, ("grid", {"file": "books.xlsx"}), declaration(), query("SELECT 1 FROM results")
        )
    assert [result["error"]["code"] for result in results] == ["not_permitted", "not_permitted", "gate"]


def test_a_catalogue_decides_which_grid_an_agent_sees(tmp_path):
    save(data := tmp_path / "data", STATEMENT)
    save(data, [["CANARY"]], "unlisted.xlsx")
    save(tmp_path, [["CANARY"]], "outside.xlsx")
    declared = "cells_to_model: yes\n" + dump(asking.draft_catalog(data, None, None, cells_to_model=False))
    released = "cells_to_model: yes\n" + dump(draft(data, today=TODAY))
    declared, released = (re.sub("(?s)- name: .unlisted.*", "", text) for text in (declared, released))

    def codes(catalog, *wanted):
        (data / "catalog.yaml").write_text(catalog)
        with AgentSession(asking.DataQuery(Home(tmp_path / "home"), data, "everybody")) as session:
            return [result.get("error", {}).get("code") for result in calls(session, *wanted)]

    own, *others = (("grid", {"file": name}) for name in ("books.xlsx", "unlisted.xlsx", "../outside.xlsx"))
    assert codes(declared, own, *others) == [None, "not_permitted", "not_permitted"]
    assert codes(released, own) == ["not_permitted"]
    assert codes(declared.replace('from: "C"', 'from: "C", roles: [finance]'), own) == ["not_permitted"]
    reviewed = declared.replace("  layout:", "  reviewed_by: aoi\n  layout:")
    assert codes(reviewed, own, declaration()) == [None, "not_permitted"]


@pytest.mark.slow
def test_a_statement_with_two_columns_of_amounts_is_declared_on_its_page(tmp_path):
    lines = [
        ("Account", "Amount", 340), ("Services", "9,500,000", 300), ("Total sales", "9,500,000", 400),
        ("Salaries", "5,200,000", 300), ("Rent", "1,900,000", 300), ("Total expenses", "7,100,000", 400),
        ("Profit", "2,400,000", 400),
    ]  # fmt: skip
    texts = [
        (x / 3, 180 - 6 * n, text)
        for n, (label, own, at) in enumerate(lines)
        for x, text in ((70, label), (at, own))
    ]
    (data := tmp_path / "data").mkdir()
    (data / "s.pdf").write_bytes(
        pdf("\n".join(f"BT /F1 4 Tf {x} {y} Td ({text}) Tj ET" for x, y, text in texts).encode())
    )
    sheet = {"file": "s.pdf", "sheet": "page 1"}
    table = {
        "name": "pl", "range": "A2:D7", "unit": "JPY", "totals": {"3": "2", "6": "4-5", "7": "3 -6"},
        "columns": [{"from": "A", "name": "account"}, {"from": "B D", "name": "amount"}],
    }  # fmt: skip
    with AgentSession(asking.DataQuery(Home(tmp_path / "home"), data)) as session:
        seen, _, rent = calls(
            session,
            ("grid", sheet),
            ("declare", sheet | {"tables": [table], "ignore": "1"}),
            query("SELECT amount FROM pl WHERE account = 'Rent'"),
        )
    assert seen["rows"][1:3] == ["2: A2=Services | B2=9,500,000", "3: A3=Total sales | D3=9,500,000"]
    assert rent["tables"][0]["rows"] == [["1,900,000 JPY"]]


def test_a_model_corrects_the_draft_only_where_it_may_see_cells(tmp_path, monkeypatch):
    save(data := tmp_path / "data", STATEMENT)
    replies, heard = [declaration(totals={"7": "5"})[1], declaration()[1]], []

    def model(_peer, method, _path, body=b"", **_):
        if method == "GET":
            return Reply(404, "", b"")
        heard.append(json.loads(body)["messages"][-1]["content"])
        message = {"content": json.dumps(replies.pop(0))}
        return Reply(200, "", json.dumps({"choices": [{"message": message}]}).encode())

    monkeypatch.setattr(Peer, "request", model)
    with pytest.raises(InputError, match="--cells-to-model"):
        asking.draft_catalog(data, "http://127.0.0.1", None, cells_to_model=False)
    corrected = asking.draft_catalog(data, "http://127.0.0.1", None, cells_to_model=True)
    (table,) = parse_catalog(dump(corrected), data, today=TODAY).tables
    assert (table.layout.totals["12"], table.columns[1].unit, table.cells_to_model) == (
        "7 -11",
        "thousand EUR",
        False,
    )
    assert ("A5=Tools" in heard[0], "B7 differs" in heard[1]) == (True, True)
    (data / "catalog.yaml").write_text(dump(corrected))
    asking.draft_catalog(data, "http://127.0.0.1", None, cells_to_model=False)
    assert len(heard) == 2


def test_the_manual_declares_its_example_as_printed(tmp_path):
    pages = Path(__file__).parents[2] / "docs" / "tenant"
    printed, entry = re.findall(r"(?s)```\w+\n(.*?)```", (pages / "files.md").read_text(encoding="utf-8"))
    call = re.findall(r"(?s)```json\n(.*?)```", (pages / "connect-an-agent.md").read_text(encoding="utf-8"))[
        1
    ]
    rows = {int(line.partition(":")[0]): re.findall(r"=([^|]*[^| ])", line) for line in printed.splitlines()}
    (data := tmp_path / "data").mkdir()
    (data / "books.csv").write_text("".join(",".join(rows.get(n, ())) + "\n" for n in range(1, 11)))
    assert asking.grid_lines(data, "books.csv") == printed.splitlines()
    catalog = parse_catalog(f"people: [{{id: aoi}}]\ntables:\n{entry}", data, today=TODAY)
    assert captured(catalog, "aoi")[0][-1] == ["Profit", 330, 296, "4-7"]
    with AgentSession(asking.DataQuery(Home(tmp_path / "home"), data), cells_to_model=True) as session:
        assert "2024 integer thousand EUR" in calls(session, ("declare", json.loads(call)))[0]["tables"][0]


@pytest.mark.slow
def test_a_file_in_which_the_rules_find_no_table_can_be_declared(tmp_path):
    (data := tmp_path / "data").mkdir()
    (data / "t.csv").write_text("1,412\n2,358\n3,5\n")
    (data / "empty.csv").write_text("")
    table = {"name": "fees", "range": "A1:B3", "columns": [{"from": "B", "name": "income"}]}
    with AgentSession(asking.DataQuery(Home(tmp_path / "home"), data), cells_to_model=True) as session:
        before, _, after = calls(
            session,
            ("describe", {}),
            ("declare", {"file": "t.csv", "tables": [table]}),
            query("SELECT SUM(income) FROM fees"),
        )
    assert (before["tables"], before["not_read"]) == ([], ["empty.csv", "t.csv"])
    assert (after["tables"][0]["rows"], after["not_read"]) == ([["775"]], ["empty.csv"])
