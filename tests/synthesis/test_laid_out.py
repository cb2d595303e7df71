"""Every cell and every sentence of a file is read as a person sees it, or named as not read."""

import io
import json
import os
import random
import re
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("docx", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("pdfplumber", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("selectolax", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("openpyxl", reason="extra missing: pip install openpyxl")
import docx
import duckdb
import openpyxl
from docx.oxml import parse_xml
from docx.shared import RGBColor
from tests.synthesis.asked import answer
from tests.synthesis.laid_out import made, unaccounted
from tests.synthesis.test_documents import WORD, pdf

from mythos.synthesis.ask import Asker
from mythos.synthesis.layout.blocks import cut
from mythos.synthesis.layout.sheets import HEAD, HUNDREDTHS, Sheet, lines_of
from mythos.synthesis.tables.account import UntypedTable, survey
from mythos.synthesis.tables.capture import capture
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.doubts import sentence
from mythos.synthesis.tables.infer_catalog import draft, dump
from mythos.synthesis.tables.sources import cut_of, read_document
from mythos.synthesis.tables.units import with_caption, with_formats
from mythos.synthesis.tables.view import view_for
from mythos.synthesis.terms import Citation, Column, Entry, Person, Table
from mythos.synthesis.text.passages import Passages

TODAY = date(2026, 4, 15)
REPORT = "Net sales, in millions of dollars:\n\n| | 2025 |\n|---|---|\n| Goods | 750 |\n| Services | 250 |\n"


@pytest.fixture
def data(tmp_path):
    (tmp_path / "data").mkdir()
    return tmp_path / "data"


def captured(catalog, person=None):
    taken = capture(view_for(catalog, person), catalog.root.parent / "cache")
    with duckdb.connect(str(taken.file), read_only=True) as database:
        selects = (f'SELECT * EXCLUDE (_rid) FROM "{table.name}" ORDER BY _rid' for table in taken.tables)
        return [[list(row) for row in database.execute(select).fetchall()] for select in selects]


def said(table):
    return " ".join(sentence(doubt, "en") for doubt in table.doubts)


def tables_of(cuts):
    """Each table as `a,b/1,2`, after a `?` if it is in doubt."""
    return [
        "?" * bool(block.doubts)
        + "/".join(
            ",".join(cell or "" for cell in row)
            for row in (block.names, *(row for _, row in block.rows(each.sheet, each.lines)))
        )
        for each in cuts
        for block in each.blocks
    ]


def test_generated_tables_are_found_as_they_were_made():
    for seed in range(60):
        generated = made(seed)
        sheet = Sheet(generated.rows, generated.merged)
        lines = lines_of(sheet)
        found = [
            (block.names, [row for _, row in block.rows(sheet, lines) if row[0] not in {"Total", "合計"}])
            for block in cut(lines)
        ]
        wanted = [(names, [list(map(str, row)) for row in rows]) for names, rows in generated.tables]
        assert sorted(found) == sorted(wanted), seed


def test_every_cell_of_a_generated_text_is_in_the_account(data):
    for seed in range(30):
        rows = made(seed).rows()
        (data / "t.csv").write_text("".join(",".join(map(str, row)) + "\n" for row in rows))
        items = list(survey(data / "t.csv", "t.csv", "csv"))
        entries = [e for item in items for e in (item.entries if isinstance(item, UntypedTable) else [item])]
        assert unaccounted(rows, [entry.cells for entry in entries]) == [], seed


@pytest.mark.slow
def test_a_generated_workbook_from_its_draft_to_its_cells(data):
    book, sheets = openpyxl.Workbook(), {f"s{seed}": made(seed) for seed in range(3)}
    for name, generated in sheets.items():
        sheet = book.create_sheet(name)
        for (row, at), cell in generated.cells.items():
            sheet.cell(row + 1, at + 1, cell)
        for (top, left), (bottom, right) in generated.merged:
            sheet.merge_cells(None, top + 1, left + 1, bottom + 1, right + 1)
    book.save(data / "book.xlsx")
    drafted = draft(data, today=TODAY)
    for name, generated in sheets.items():
        assert unaccounted(generated.rows(), [e.cells for e in drafted.account if e.sheet == name]) == []
    stored = parse_catalog(dump(drafted), data, today=TODAY)
    assert stored.tables == drafted.tables
    assert all(table.description.en.startswith("Table ") for table in stored.tables)
    wanted = [rows for generated in sheets.values() for _, rows in generated.tables]
    plain = replace(stored, tables=tuple(table for table in stored.tables if not table.totals))
    assert sorted(captured(plain, "everybody")) == sorted(wanted)


@pytest.mark.parametrize(
    ("text", "tables"),
    [
        (",sales,cost/North,120,10/South,80,7", ["label,sales,cost/North,120,10/South,80,7"]),
        (",amount/North,120/South,80", ["label,amount/North,120/South,80"]),
        ("By age,,/type,20 - 29,30 - 39/Card,5,6", ["type,20 - 29,30 - 39/Card,5,6"]),
        ("By:,Ann,/,,/k,a,b/x,5,8", ["k,a,b/x,5,8"]),
        ("k,a,b/x,10,2/y,4,5/,,/All received,90,/,,/Source: us,,", ["k,a,b/x,10,2/y,4,5"]),
        ("k,a/x,10/y,4/,/All received,90", ["?k,a/x,10/y,4/All received,90"]),
        ("k,a/x,100/y,300/Average,200/Max,300", ["k,a/x,100/y,300"]),
        ("name,pay/Ann,100/Bo,300/Max,250", ["name,pay/Ann,100/Bo,300/Max,250"]),
        ("k,a/x,10/y,40/Total,50/Last year,45", ["k,a/x,10/y,40/Total,50"]),
        ("k,a/x,1/y,5/,/Budget,/k,a/x,9", ["k,a/x,1/y,5", "k,a/x,9"]),
        ("k,from,to/x,2019,2021/y,2020,2022", ["k,from,to/x,2019,2021/y,2020,2022"]),
        ("area,town,n/East,A,5/,B,7/West,C,1/,D,2", ["area,town,n/East,A,5/East,B,7/West,C,1/West,D,2"]),
        ("k,a,b/East,,/x,5,7/West,,/y,1,9", ["k,a,b,section/x,5,7,East/y,1,9,West"]),
        ("k,a,b/x,5,7/y,,/z,1,9", ["k,a,b/x,5,7/y,,/z,1,9"]),
        ("k,a,,b/x,5,,7/y,1,,9", ["k,a,b/x,5,7/y,1,9"]),
        ("k,zip/x,12209/,/z,WA1 1DP/w,75012", ["k,zip/x,12209/z,WA1 1DP/w,75012"]),
        ("mail,k,n/a@b,x,5/c@d,y,7/,z,1", ["mail,k,n/a@b,x,5/c@d,y,7/,z,1"]),
        ("k,n,n/x,5,7", ["?k,n,n (column C)/x,5,7"]),
        ("区　名,人　口/東  灘  区,5/北　　区,7", ["区名,人口/東灘区,5/北区,7"]),
        (
            "k,n/1.市 民 貯 蓄,5/東    村 Higashi,7/山田 太郎,1",
            ["k,n/1.市民貯蓄,5/東村 Higashi,7/山田 太郎,1"],
        ),
        ("k,May (t),up,June,up/x,5,1,7,3", ["k,May (t),May up,June,June up/x,5,1,7,3"]),
        ("k,a/Debt:,/x,5/Total debt,5/y,7", ["k,a,section/x,5,Debt/Total debt,5,Debt/y,7,"]),
        (
            ",now,up,by/,2020-03-01,n,rate/x,5,7,2/y,1,9,4",
            ["label,now 2020-03-01,up n,by rate/x,5,7,2/y,1,9,4"],
        ),
        ("k,a,b/x,r 5,7*/y,1 (p),9", ["k,a,b/x,5,7/y,1,9"]),
        ("k,a/Debt:,/x,5/of which:,/y,7", ["k,a,section/x,5,Debt/of which:,,Debt/y,7,Debt"]),
        (",表-3,,月別,件数/k,11,12,1,2/x,5,7,2,9/y,8,1,1,4", ["k,11,12,1,2/x,5,7,2,9/y,8,1,1,4"]),
        (",,£ million/k,a,b/x,5,7", ["k,a,b/x,5,7"]),
        (
            ",Men,,Women,/,,,,/k,2020,2021,2020,2021/x,5,7,1,3",
            ["k,Men 2020,Men 2021,Women 2020,Women 2021/x,5,7,1,3"],
        ),
        ("y,m,n/2018,Nov,5/,Dec,7/So far,,9/Peak,,8", ["y,m,n/2018,Nov,5/2018,Dec,7/So far,,9/Peak,,8"]),
        ("y,m,n/2017,Dec,1/2018,Jan,5/,Feb,7", ["y,m,n/2017,Dec,1/2018,Jan,5/2018,Feb,7"]),
        ("k,m,n/,Total,9/East,a,5/,b,7", ["k,m,n/,Total,9/East,a,5/East,b,7"]),
        ("k,m,n/,a,1/x,b,5/,c,7/,a,2/y,b,4/,c,9", ["?k,m,n/,a,1/x,b,5/,c,7/,a,2/y,b,4/,c,9"]),
        ("k,n/2019 Q4,5/2020 Q1,7/Q2,9", ["k,n/2019 Q4,5/2020 Q1,7/2020 Q2,9"]),
        ("k,n/平成29年,50/30,70/2,90", ["k,n/平成29年,50/平成30年,70/2,90"]),
        ("k,n/令和元年12月,5/2年1月,7/2月,9", ["k,n/令和元年12月,5/令和2年1月,7/令和2年2月,9"]),
        ("k,2019 Nov,Dec,Jan/x,5,7,1", ["k,2019 Nov,2019 Dec,Jan/x,5,7,1"]),
        ("k,2019 Dec,2020 Jan,Feb/x,5,7,1", ["k,2019 Dec,2020 Jan,2020 Feb/x,5,7,1"]),
        (",2019,2020/Industry,,/x,5,7/y,1,9", ["Industry,2019,2020/x,5,7/y,1,9"]),
        (",,男,女/番号,県,人,人/11,x,5,7/25,y,1,9", ["番号,県,男 (人),女 (人)/11,x,5,7/25,y,1,9"]),
        ("k,2020,,2021,/,,,,/,a,b,a,b/x,5,7,1,3", ["k,2020 a,2020 b,2021 a,2021 b/x,5,7,1,3"]),
        ("k,May,a,b,June,a,b/x,5,1,7,3,9,2", ["k,May,May a,May b,June,June a,June b/x,5,1,7,3,9,2"]),
        ("k,FY19,Q1,FY20,Q1/x,5,1,7,3", ["?k,FY19,Q1,FY20,Q1 (column E)/x,5,1,7,3"]),
        ("k,a,b/x,15 40.1,7/y,21 59.9,3", ["?k,a,b/x,15 40.1,7/y,21 59.9,3"]),
        ("k,in,out/,,/,net,gross/x,5,7", ["k,in net,out gross/x,5,7"]),
        ("k,in,out/,,/,,/,net,gross/x,5,7", ["k,in net,out gross/x,5,7"]),
        ("k,Men,,Women,/,,,,/,a,b,a,b/x,5,7,1,3", ["k,Men a,Men b,Women a,Women b/x,5,7,1,3"]),
        ("k,a,b/1,2,3/y,5,7", ["k,a,b/y,5,7"]),
        ("k,a,b/1,2,3/4,9,7", ["k,a,b/1,2,3/4,9,7"]),
        (
            "k,Sales,,Share,/,2006,2007*,2006,2007*/x,5,7,1,3",
            ["k,Sales 2006,Sales 2007,Share 2006,Share 2007/x,5,7,1,3"],
        ),
        ("Pay,,Return to contents/k,a,b/x,5,7", ["k,a,b/x,5,7"]),
        (",,,Tonnes/k,a,b,c/x,5,7,1", ["k,a,b,c/x,5,7,1"]),
        ("k,a,b,c/x,5,7,1/k,d,,/y,1,9,4", ["k,a,b,c/x,5,7,1", "?k,d,column C,column D/y,1,9,4"]),
        (",a,b/Unit,n,m3/No. Obs,2,2/Series ID,A1X,A2X/2020-03-01,5,7", ["Unit,a n,b m3/2020-03-01,5,7"]),
        ("k,a,b,c/x,5,7,1/,LZVB,DJ4M,A4YM/y,1,9,4", ["k,a,b,c/x,5,7,1/y,1,9,4"]),
        ("k,a,b/A:,,/x,5,7/B:,,/y,1,9/Source: us,,/Ask Ann,,", ["k,a,b,section/x,5,7,A/y,1,9,B"]),
        ("k,a,b/x,5,7/y,1,9/1,Provisional and subject to revision,", ["k,a,b/x,5,7/y,1,9"]),
        (
            "年,月,n/令和2年,11,5/,12,7/令和3年,1,9/,2,4",
            ["年,月,n/令和2年,11,5/令和2年,12,7/令和3年,1,9/令和3年,2,4"],
        ),
        ("k,a,b,c,d/y,5,7,1,3/,,,,/z,…,…,…,ng/w,1,9,4,2", ["k,a,b,c,d/y,5,7,1,3/z,…,…,…,ng/w,1,9,4,2"]),
        ("k,GDP 1997,GDP 1998/y,5,7", ["k,GDP 1997,GDP 1998/y,5,7"]),
        ("k,n/平成29年平均,50/30,70", ["k,n/平成29年平均,50/平成30年平均,70"]),
        ("k,n/Fuel,9/- Oil,5/- Gas,4/Wind,3", ["k,n,part of/Fuel,9,/- Oil,5,Fuel/- Gas,4,Fuel/Wind,3,"]),
        ("k,n/Fuel,9/- Oil,50/- Gas,40/Wind,3", ["k,n/Fuel,9/- Oil,50/- Gas,40/Wind,3"]),
        ("Acme,,Back to Main/,,/,May 2024,June 2023/x,5,7", ["label,May 2024,June 2023/x,5,7"]),
        ("k,a,b,c/x,5,7,1/y,1,9,4/,,16,", ["k,a,b,c/x,5,7,1/y,1,9,4"]),
        ("k,a,b,c/x,5,7,1/y,1,9,4/,3,16,", ["k,a,b,c/x,5,7,1/y,1,9,4/,3,16,"]),
        ("k,a,b,c/x,5,7,1/y,1,9,4/,Total,16,/,,,3", ["k,a,b,c/x,5,7,1/y,1,9,4/,Total,16,"]),
        ("k,a,b/Notes,(Note 2),/Units,Trees,ha/x,5,7/y,1,9", ["k,a (Trees),b (ha)/x,5,7/y,1,9"]),
        ("k,a,b/Units,5,7/Notes,1,9", ["k,a,b/Units,5,7/Notes,1,9"]),
        (
            ",m,n,,,m,n/A,p,5,,C,p,1/,q,7,,,q,3/B,p,2,,,r,8/,q,9,,,,",
            ["label,m,n/A,p,5/A,q,7/B,p,2/B,q,9", "label,m,n/C,p,1/C,q,3/C,r,8"],
        ),
        ("k,m,n/A,p,5/B,q,7" + "/,r,1" * 7, ["k,m,n/A,p,5/B,q,7" + "/B,r,1" * 7]),
        ("k,n/Fuel:,/- Oil,5/- Gas,4/Wind,3", ["k,n,section/- Oil,5,Fuel/- Gas,4,Fuel/Wind,3,"]),
    ],
)
def test_layouts(text, tables):
    assert tables_of(cut_of(text.replace("/", "\n").encode(), "t.csv", "csv")) == tables


def test_many_rows_after_the_one_total_are_a_table_of_their_own():
    rows = [f"p{at},{at * 7}" for at in range(12)], [f"r{at},{at * 9}" for at in range(9)]
    text = "\n".join(["k,n", *rows[0], "Total,462", *rows[1]])
    assert [len(block.body.lines) for block in cut_of(text.encode(), "t.csv", "csv")[0].blocks] == [13, 9]


def test_a_heading_of_several_lines_and_ages_that_label_rows(data):
    (data / "t.csv").write_text(
        '年齢,"人\n口\n数"\n' + "".join(f"{n}歳,5\n" for n in range(30)) + "30歳以上,7\n"
    )
    assert captured(draft(data, today=TODAY))[0][-1] == ["30歳以上", 7]


@pytest.mark.slow
def test_indents_and_thousands_are_read_as_shown(data):
    book = openpyxl.Workbook()
    book.active.append(["Workers (thousands)"])
    book.active.append(["job", "n"])
    jobs = [("Men, total", 0, 90), ("Farm", 1, 61), ("Dairy", 2, 20), ("Mill", 1, 30), ("Women", 0, 70)]
    for row, (job, indent, count) in enumerate([*jobs, ("Farm", 1, 30), ("Mill", 1, 40)], 3):
        book.active.cell(row, 1, job).alignment = openpyxl.styles.Alignment(indent=indent)
        book.active.cell(row, 2, count * 1000).number_format = "#,##0,"
    book.save(data / "t.xlsx")
    drafted = draft(data, today=TODAY)
    assert captured(drafted)[0] == [
        ["Men, total", 90, None, "4-6"], ["Farm", 61, "Men", None], ["Dairy", 20, "Farm", None],
        ["Mill", 30, "Men", None], ["Women", 70, None, "8-9"], ["Farm", 30, "Women", None],
        ["Mill", 40, "Women", None],
    ]  # fmt: skip
    assert drafted.tables[0].columns[1].unit == "thousand"
    assert "count some twice" in said(drafted.tables[0])  # Dairy is only a part of Farm


def test_figures_of_a_document_under_no_heading_are_doubted(data):
    (data / "r.md").write_text(
        "| k | a | | b |\n|---|---|---|---|\n| p | 5 | | 7 |\n| q | | 1 | 9 |\n| r | 3 | | 4 |\n"
    )
    (found,) = (item for item in survey(data / "r.md", "r.md", "document") if isinstance(item, UntypedTable))
    assert "may be shifted" in said(found.table)


def test_millions_above_scale_money_and_no_percentages():
    table = Table("t", "t", "csv", (Column("2025", "integer", "USD"), Column("change", "integer", "%")))
    assert [column.unit for column in with_caption(table, "(in millions)").columns] == ["million USD", "%"]


def test_a_table_far_below_is_no_rows_of_a_stored_catalogue(data):
    rows = "".join(f"r{number},1,2\n" for number in range(2 * HEAD))
    (data / "t.csv").write_text(f"k,a,b\n{rows}\nBudget\nteam,plan\n" + "x,900\n" * 50)
    text = (
        "tables:\n- {name: t, file: t.csv, columns: [{name: k}, {name: a, type: integer}]}\npeople: [{id: p}]"
    )
    (cells,) = captured(parse_catalog(text, data, today=TODAY), "p")
    assert sum(amount for _, amount in cells) == 2 * HEAD


def test_small_subtotals_and_the_unit_above(data):
    rows = "East,a,100\nEast,b,50\nEast Total,,150\nWest,a,3\nWest,b,4\nWest Total,,7\nGrand Total,,157\n"
    (data / "t.csv").write_text(f"受注,,（単位：千円）\narea,item,amount\n{rows}")
    drafted = draft(data, today=TODAY)
    assert [row[2] for row in captured(drafted)[0]] == [100, 50, 3, 4]
    assert drafted.tables[0].columns[2].unit == "千円"
    assert [entry.cells for entry in drafted.account] == ["A1:C1", "A2:C2", "A3:C9", "5:5", "8:8", "9:9"]


@pytest.mark.parametrize(
    ("caption", "unit", "doubted"),
    [
        ("Taxes, current prices ($m)", "million $", False),
        ("人口（1,000人）", "千人", False),
        ("（単位：千円、％）", None, True),
        ("(In millions, except per share amounts)", None, True),
        ("単位：人数（人）、伸率（％）", "人", False),
        ("Research, £ million", "million £", False),
        ("Spending £ million, staff in thousands", None, True),
        ("Sales of the year", None, False),
        ("Wheat area Thousand hectares", "thousand hectares", False),
        ("Spending ($000's)", "thousand $", False),
        ("Loans over £10m", None, False),
        ("単位農協の部", None, False),
    ],
)
def test_a_unit_above_is_given_only_where_it_is_one(caption, unit, doubted):
    table = with_caption(
        Table("t", "t", "csv", (Column("2025", "integer"), Column("rate", "integer"))), caption
    )
    assert ([column.unit for column in table.columns], bool(said(table))) == ([unit, None], doubted)


@pytest.mark.slow
def test_currencies_and_units_are_not_added(data):
    (data / "t.csv").write_text(
        "amount,currency,fee (USD),tax (EUR)\n100,USD,1,2\n5000,JPY,1,2\n20,USD,1,2\n"
    )
    view = view_for(draft(data, today=TODAY), None)

    def asked(question, sql=None):
        model = sql and (lambda *_: f'{{"sql": "{sql}"}}')
        return str(answer(question, view, cache=data.parent / "cache", model=model))

    assert "120" in asked("total amount by currency")
    assert "5,120" not in asked("What is the total amount?")
    assert "several units" in asked("How much?", "SELECT SUM(amount) FROM t")
    assert "cannot be added" in asked("How much?", 'SELECT SUM(\\"fee (USD)\\" + \\"tax (EUR)\\") FROM t')


@pytest.mark.parametrize(
    ("caption", "names", "units", "printed"),
    [
        ("(In billions)", "Q4-16|Fiscal Year 2016|2016 (restated)", ["billion"] * 3, ""),
        ("(In millions)", "Sales|Share repurchases", ["million", None], "In millions"),
        ("", "Segments (In millions) May 2024|May 2023", [None, None], "In millions"),
        ("", "2024 (in millions)|2023", [None, None], "in millions"),
        ("", "Trees (thousands)|Pay $m|Staff '000|Area", ["thousand", "million $", "thousand", None], ""),
        ("", "人口（1,000人） 男|人口（1,000人） 女|世帯", ["千人", "千人", None], ""),
        ("", "Gas (Dollars per Million Btu)|Use (Million Cubic Feet)", [None, "Million Cubic Feet"], "Dollars per Million Btu"),
        ("", "Price per kWh|kWh price|Farms (50 acres or more)|n (column GW)", [None] * 4, ""),
        ("Prices (Dollars per Million Btu)", "Gas", [None], "Dollars per Million Btu"),
        ("Use (Million Cubic Feet)", "Gas", ["million"], "Million Cubic Feet"),
        ("Capacity in MW", "Wind", [None], "MW"),
    ],
)  # fmt: skip
def test_a_stated_unit_goes_to_its_figures_or_below_the_answer(caption, names, units, printed):
    columns = tuple(Column(name, "integer") for name in names.split("|"))
    table = with_caption(Table("t", "t", "csv", columns), caption)
    assert [column.unit for column in table.columns] == units
    assert said(table) == (printed and f"Its figures are as printed: {printed}.")


def test_links_counts_and_the_unit_of_the_table_above(data):
    (data / "a.csv").write_text(
        "Return to Table of Contents\n(In millions)\nk,a\nx,5\ny,7\n\nm,b\nz,1\nw,9\n"
    )
    (data / "b.csv").write_text("Year,人口【人】,Number\n2020,5,84990\n2021,7,11\n")
    (data / "c.csv").write_text("k,a,b\nDebt ($ in millions),,\nx,5,7\nShares,,\ny,1,9\n")
    first, second, years, parted = draft(data, today=TODAY).tables
    assert said(parted) == "Its figures are as printed: in millions."
    assert first.description.en == "(In millions)"
    assert said(second) == "Its figures are as printed: In millions."
    assert [(column.type, column.unit) for column in years.columns[1:]] == [
        ("integer", "人"),
        ("integer", None),
    ]


def test_rows_of_percentages_across_many_columns_are_one_doubt():
    table = Table("t", "t", "csv", tuple(Column(name, "decimal") for name in "abcd"))
    signs = dict.fromkeys("abcd", frozenset({"", HUNDREDTHS}))
    assert said(with_formats(table, signs)) == "Some of its rows are percentages."


def asked_with(view, sql):
    return answer(
        "?", view, cache=view.catalog.root.parent / "cache", model=lambda *_: json.dumps({"sql": sql})
    )


@pytest.mark.slow
def test_formats_and_hidden_cells_are_read_or_named(data):
    formats = {
        "a": ["0.0%"] * 2, "b": ['#,##0"円"'] * 2, "c": ["[$€-407]0", '"$"0_);\\("$"0\\)'],
        "d": ["#,##0,"] * 2, "e": ['"$"0', "0"], "f": ['0.0"%"'] * 2, "g": ["[Red]#,##0"] * 2,
    }  # fmt: skip
    book = openpyxl.Workbook()
    for row in (["k", *formats], ["x", 0.25, *[3] * 6], ["y", 0.5, *[4] * 6]):
        book.active.append(row)
    for at, codes in enumerate(formats.values(), 2):
        for row, code in enumerate(codes, 2):
            book.active.cell(row, at).number_format = code
    book.active.row_dimensions[3].hidden = book.active.column_dimensions["H"].hidden = True
    book.save(data / "t.xlsx")
    drafted = draft(data, today=TODAY)
    (table,) = parse_catalog(dump(drafted), data, today=TODAY).tables
    assert [column.unit for column in table.columns] == [None, "%", "JPY", None, None, None, "%", None]
    assert captured(drafted) == [[["x", 25, *[3] * 6], ["y", 50, *[4] * 6]]]
    assert re.findall("“(.)”|(row 3)", said(table)) == [("d", ""), ("c", ""), ("", "row 3")]
    assert "hidden (read all the same: H)" in dump(drafted)
    view = view_for(drafted, None)
    assert asked_with(view, "SELECT SUM(c) FROM t")["kind"] == "refusal"
    assert "($, EUR)" in str(asked_with(view, "SELECT k, c FROM t")["doubts"])


@pytest.mark.slow
def test_a_doubt_and_a_unit_stand_only_where_they_apply(data):
    rows = "Kanto,5791,8642,1,9\nx,1234,4321,2,7\ny,4557,4321,3,4\nPer share,5,7,1,1\n"
    (data / "t.csv").write_text(f"(Numbers in thousands)\nk,a,wage,n,n\n{rows}")
    view = view_for(draft(data, today=TODAY), None)
    for sql, has, lacks in [
        ("SELECT a FROM t WHERE k = 'x'", "1,234 thousand", "doubts"),
        ("SELECT wage FROM t WHERE k = 'x'", "4,321", "4,321 thousand"),
        ("SELECT a FROM t WHERE k = 'Per share'", "'5'", "5 thousand"),
        ("SELECT SUM(a) FROM t", "Sums of other rows", "no heading"),
        ("SELECT n FROM t WHERE k = 'x'", "no heading", "Sums of other rows"),
    ]:
        said = str(asked_with(view, sql))
        assert (has in said, lacks in said) == (True, False), sql


@pytest.mark.slow
def test_the_named_totals_of_a_sheet_can_be_looked_up(data):
    book = openpyxl.Workbook()
    for row in (["item", "amount"], ["Cash", 750], ["Stock", 250], ["Total assets", 1000]):
        book.active.append(row)
    book.save(data / "t.xlsx")
    view = view_for(draft(data, today=TODAY), None)
    assert "1,000" in str(asked_with(view, "SELECT amount FROM t_totals WHERE item = 'Total assets'"))
    assert answer("total amount by item", view, cache=data.parent / "cache")["read_by"] == "form"


def test_a_word_among_the_years_that_label_rows_is_a_label(data):
    (data / "t.csv").write_text(",m,n\n2018,Nov,5\n,Dec,7\nSo far,,9\n")
    assert captured(draft(data, today=TODAY)) == [
        [["2018", "Nov", 5], ["2018", "Dec", 7], ["So far", None, 9]]
    ]


def test_a_heading_of_thousands_and_one_that_counts(data):
    (data / "t.csv").write_text("k,loans $000's,増減数 Number\nx,5,7\ny,2,9\n")
    assert captured(draft(data, today=TODAY)) == [[["x", 5, 7], ["y", 2, 9]]]
    assert draft(data, today=TODAY).tables[0].columns[1].unit == "thousand $"


def test_a_name_that_cannot_be_read_costs_only_itself(data):
    (data / "Export_February2025_2025-02-26_1743.csv").write_text("k,n\nx,5\n")
    (data / os.fsdecode("売上.csv".encode("cp932"))).write_text("k,n\nx,5\n")
    (data / "gone.csv").symlink_to(data.parent / "nothing")
    (data / "a\npeople: []\n.pptx").write_text("")
    drafted = draft(data, today=TODAY)
    assert len(parse_catalog(dump(drafted), data, today=TODAY).tables) == 1
    assert [entry.what for entry in drafted.account].count("left out") == 3
    assert len(drafted.unread) == 2


def test_a_word_document_as_it_looks():
    document = docx.Document()
    paragraph = document.add_paragraph("Notice is ")
    paragraph.add_run("30").font.strike = True
    paragraph.add_run("90")
    paragraph.add_run("1").font.superscript = True
    control = parse_xml(f'<w:sdt xmlns:w="{WORD}"><w:sdtContent/></w:sdt>')
    paragraph._p.addnext(control)
    control[0].append(document.add_paragraph("In a control.")._p)
    cell = document.add_table(1, 1).cell(0, 0)
    cell._tc.get_or_add_tcPr().append(parse_xml(f'<w:shd xmlns:w="{WORD}" w:fill="003366"/>'))
    cell.paragraphs[0].add_run("Fees").font.color.rgb = RGBColor(255, 255, 255)
    inner = cell.add_table(2, 2)
    for at, text in enumerate(["item", "fee", "Tea", "5"]):
        inner.cell(*divmod(at, 2)).text = text
    document.save(saved := io.BytesIO())
    reading = read_document(saved.getvalue(), "a.docx")
    assert reading.lines == ["Notice is 90[1]", "In a control.", "Fees", "item | fee", "Tea | 5"]
    assert reading.left["struck-out text"] == 1
    assert tables_of(cut_of(saved.getvalue(), "a.docx", "document")) == ["Fees", "item,fee/Tea,5"]


def test_a_page_as_it_looks():
    page = b"""<style>thead{background:#036} th{color:#fff}</style><p>Notice is <del>30</del>90<sup>1</sup>
    days for 5 m<sup>2</sup>.</p><table><tr><td><table><thead><tr><th rowspan=2>item<th colspan=3>2025
    <tr><th colspan=2>net<th>tax</thead><tr><td>Tea<td>$<td>5<sup>a</sup><td>1</table></table>"""
    assert read_document(page, "a.html").lines[0] == "Notice is 90[1] days for 5 m²."
    assert tables_of(cut_of(page, "a.html", "document")) == ["item,2025 net,2025 tax/Tea,$5,1"]


def drawn(*placed):
    return b"".join(b"BT /F1 %d Tf %d %d Td (%s) Tj ET\n" % (size, x, y, text) for size, x, y, text in placed)


def test_a_pdf_as_it_looks():
    line = drawn((10, 10, 180, b"30"), (10, 24, 180, b"90"), (6, 35, 184, b"1")) + b"10 183 m 21 183 l S\n"
    head = drawn((10, 10, 150, b"item"), (10, 100, 150, b"2025"), (10, 150, 150, b"2024"))
    rows = [(10, x, y, text) for y, *row in ((135, b"Tea", b"750", b"700"), (120, b"Cake", b"250", b"200")) for x, text in zip((10, 105, 155), row, strict=True)]  # fmt: skip
    file = pdf(line + b"0.5 g 5 146 190 14 re f 1 g\n" + head + b"0 g\n" + drawn(*rows))
    assert read_document(file, "a.pdf").lines[0] == "90[1]"
    assert tables_of(cuts := cut_of(file, "a.pdf", "document")) == ["item,2025,2024/Tea,750,700/Cake,250,200"]
    assert cuts[0].sheet.page == 1


@pytest.mark.parametrize(
    ("labels", "second", "are_drawn_last"),
    [((b"Tea . . . . . . . . . . .", b"Cake............"), 140, False), ((b"Tea", b"Cake"), 95, False), ((b"Tea", b"Cake"), 140, True)],
)  # fmt: skip
def test_leaders_close_figures_and_labels_drawn_apart(labels, second, are_drawn_last):
    head = [(6, 10, 150, b"item"), (6, 72, 150, b"sales"), (6, second, 150, b"cost")]
    cells = [
        (6, x, y, text)
        for y, label in zip((140, 130), labels, strict=True)
        for x, text in ((32, label), (77, b"1,750"), (second, b"40.1"))
    ]
    cells.sort(key=lambda cell: are_drawn_last and cell[1] == 32)
    found = tables_of(cut_of(pdf(drawn(*head, *cells)), "a.pdf", "document"))
    assert found == ["item,sales,cost/Tea,1,750,40.1/Cake,1,750,40.1"]


def test_a_ruled_header_of_numbers_that_count_on():
    grid = b"".join(b"%d %d 40 20 re S\n" % (x, y) for x in range(10, 170, 40) for y in (100, 120))
    rows = ((126, [b"year", b"30", b"1", b"2"]), (106, [b"Tax", b"1,750.25", b"1,800.75", b"1,900.50"]))
    cells = drawn(*((10, 10 + 40 * at, y, text) for y, row in rows for at, text in enumerate(row)))
    (table,) = read_document(pdf(grid + cells), "a.pdf").tables
    assert list(table.rows()) == [[text.decode() for text in row] for _, row in rows]


def test_a_ruled_table_that_goes_on_over_a_page():
    from pypdf import PdfWriter

    writer = PdfWriter()
    for name in (b"Tea", b"Cake"):
        grid = b"".join(b"%d %d 80 20 re S\n" % (x, y) for x in (10, 90) for y in (100, 120))
        cells = drawn(
            (10, 15, 126, b"item"), (10, 95, 126, b"kind"), (10, 15, 106, name), (10, 95, 106, b"hot")
        )
        writer.append(io.BytesIO(pdf(grid + cells)))
    writer.write(saved := io.BytesIO())
    assert tables_of(cut_of(saved.getvalue(), "a.pdf", "document")) == ["item,kind/Tea,hot/Cake,hot"]


@pytest.mark.parametrize("is_ruled", [True, False])
def test_rows_on_the_next_page_are_joined_without_a_header_or_named(is_ruled):
    from pypdf import PdfWriter

    def page(rows):
        grid = b"".join(b"%d %d 80 20 re S\n" % (x, 120 - 20 * y) for x in (10, 90) for y in range(len(rows)))
        cells = ((10, 15 + 80 * x, 126 - 20 * y, t) for y, row in enumerate(rows) for x, t in enumerate(row))
        return grid + drawn(*cells)

    writer, more = PdfWriter(), [(b"Pie", b"3"), (b"Jam", b"8"), (b"Ale", b"4")]
    prose = drawn(*((10, 15, 126 - 20 * y, b" ".join(row)) for y, row in enumerate(more)))
    for content in (page([(b"item", b"n"), (b"Tea", b"5")]), page(more) if is_ruled else prose):
        writer.append(io.BytesIO(pdf(content)))
    writer.write(saved := io.BytesIO())
    cuts = cut_of(saved.getvalue(), "a.pdf", "document")
    assert tables_of(cuts) == ["item,n/Tea,5" + "/Pie,3/Jam,8/Ale,4" * is_ruled]
    assert cuts[0].sheet.is_cut is not is_ruled


def test_the_tables_of_a_document_are_computed_with_and_as_closed_as_it_is(data):
    (data / "r.md").write_text(f"{REPORT}| Total net sales | 1,000 |\n")
    drafted = draft(data, today=TODAY)
    assert captured(drafted) == [[["Goods", 750], ["Services", 250]], [["Total net sales", 1000]]]
    assert drafted.tables[0].columns[1].unit == "million dollars"
    assert Entry("r.md", "text") in drafted.account
    closed = replace(drafted.documents[0], roles=frozenset({"board"}))
    assert view_for(replace(drafted, documents=(closed,), people=(Person("p"),)), "p").tables == ()
    with Asker(view_for(drafted, None), cache=data.parent / "cache", decide=lambda *_: False) as asker:
        assert asker.capture.tables == ()


@pytest.mark.parametrize(
    ("text", "words", "quote"),
    [
        ("All were seen. No flaws were found. The fee is 5.", "flaws were found", "No flaws were found."),
        (
            "# Audit\nWe saw no\nflaws in Acme Inc. Japan. Yes.",
            "flaws",
            "We saw no\nflaws in Acme Inc. Japan.",
        ),
        ("監査した。重要な不備は\nない。以上。", "重要な不備", "重要な不備は\nない。"),
        (f"Intro.\n\n{REPORT}| Other | 1 |", "Services | 250", REPORT.strip()),
    ],
)
def test_a_quote_is_widened_to_its_sentence(data, text, words, quote):
    Path(data, "a.txt").write_text(text)
    catalog = parse_catalog("documents: [{file: a.txt}]\npeople: [{id: p}]", data, today=TODAY)
    quoted = Passages(view_for(catalog, "p"), data.parent / "cache", lambda *_: True).quoted(
        Citation(words), []
    )
    assert quoted.text == text.encode()[slice(*quoted.source["span"])].decode() == quote


@pytest.mark.parametrize(("numbers", "is_carried"), [((520, 130, 75), False), ((11, 12, 1), True)])
def test_a_number_that_stands_once_in_a_group_is_carried_down_only_if_it_counts_on(numbers, is_carried):
    rows = [["order", "n", "item", "pieces"]]
    for order, number in zip("xyz", numbers, strict=True):
        rows += [[order, number, "pen", 3], [None, None, "ink", 8]]
    sheet = Sheet(lambda: rows)
    (block,) = cut(lines := lines_of(sheet))
    column = [row[1] for _, row in block.rows(sheet, lines)]
    assert column[1::2] == (column[::2] if is_carried else [None] * 3)


def test_the_longest_of_several_lists_is_read_to_its_end():
    rows = [["east", "west", "north"], *([f"e{n}x", f"w{n}x", f"n{n}x"] for n in range(3))]
    rows += [[None, f"town{letter}", None] for letter in "abcdefghijkl"]
    (block,) = cut(lines_of(Sheet(lambda: rows)))
    assert len(block.body.lines) == 15


def test_a_sunday_in_a_heading_is_no_unit(data):
    (data / "t.csv").write_text("地域,4/5(日)分,所要(日)\n東,33,2\n西,41,3\n")
    assert [column.unit for column in draft(data, today=TODAY).tables[0].columns[1:]] == [None, "日"]


def test_a_section_may_have_its_english_after_the_figures():
    rows = [[None, "2016年", "2017年", None]]
    for heading, english, figure in (("賃金", "Wages", 2333), ("指数", "Index", 100)):
        rows += [[heading, None, None, english], ["日本", figure, figure, "JPN"], ["米国", 30, 31, "USA"]]
    (block,) = cut(lines_of(Sheet(lambda: rows)))
    assert [*block.sections.values()] == ["賃金 Wages", "指数 Index"]


def test_a_title_above_each_printed_page_is_no_header():
    title, none = "Table 1: Labour force and employed persons by sex", None
    rows = [["[Basic]", title, none, none, title], [], [none, "men", "women", "all", "boys", "girls"]]
    rows += [["Jan", 51, 62, 73, 84, 95], ["Feb", 15, 26, 37, 48, 59]]
    (block,) = cut(lines_of(Sheet(lambda: rows)))
    assert block.names[1:3] == ["men", "women"]


def test_groups_that_are_not_merged_hold_over_headings_that_recur():
    rows = [["place", "men", None, None, "women", None, None], [None, *["young", "middle", "old"] * 2]]
    rows += [["east", 51, 62, 73, 84, 95, 11], ["west", 15, 26, 37, 48, 59, 12]]
    (block,) = cut(lines_of(Sheet(lambda: rows, [((0, 0), (1, 0))])))
    assert block.names[2::3] == ["men middle", "women middle"]


def test_no_record_of_a_generated_tidy_table_is_left_out():
    def words(count):
        return " ".join(chance.choices(["red", "soft", "drinks", "and", "ales", "of", "Kobe"], k=count))

    kinds = {
        "id": lambda at: str(at + 1),
        "name": lambda at: f"{words(1)} {'abcdefghijkl'[at]}",
        "remark": lambda _: words(chance.randint(3, 90)),
        "amount": lambda _: str(chance.randint(1, 90_000)),
        "day": lambda _: f"2024-{chance.randint(1, 12):02}-{chance.randint(1, 28):02}",
    }
    for seed in range(300):
        chance = random.Random(seed)
        names = [
            chance.choice(["id", "name"]),
            *chance.sample(["remark", "amount", "day"], chance.randint(1, 3)),
        ]
        rows = [[kinds[name](at) for name in names] for at in range(chance.randint(2, 12))]
        for row in rows[1:] if len(names) > 2 else ():
            row[-1] *= chance.random() < 0.8
        (block,) = cut(lines_of(Sheet(lambda table=[names, *rows]: table)))
        assert (block.names, len(block.body.lines)) == (names, len(rows)), seed


@pytest.mark.slow
def test_a_table_or_a_column_may_be_named_like_a_number(data):
    (data / "2019_10.csv").write_text("city,amount,1_000\nKobe,5,1\nNara,7,2\n")
    reply = json.dumps({"sql": 'SELECT SUM(amount + "1_000") FROM "2019_10"'})
    view = view_for(draft(data, today=TODAY), None)
    with Asker(view, cache=data.parent / "cache", model=lambda *_: reply) as asker:
        assert [part["shown"] for part in asker.answer("And?")["parts"] if "cell" in part] == ["15"]


def test_thousands_that_are_named_beside_percentages_reach_the_counts(data):
    rows = "Great Britain,,,Thousand / Percentage\nQuarter,Cars,Buses,Growth rate\nQ1,21.5,1.5,0.3\nQ2,22.5,1.6,0.4\n"
    (data / "t.csv").write_text(rows)
    assert [c.unit for c in draft(data, today=TODAY).tables[0].columns[1:]] == ["thousand", "thousand", None]
