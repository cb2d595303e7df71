"""A report's figures lead to their cells, and its prose holds no number that nobody can trace."""

import io
import json
import random
import re
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
from tests.synthesis.asked import answer
from tests.synthesis.test_documents import pdf

from mythos.errors import InputError
from mythos.synthesis.ask import Asker
from mythos.synthesis.layout.addresses import areas
from mythos.synthesis.reports.html import html
from mythos.synthesis.reports.markdown import markdown
from mythos.synthesis.reports.prose import MARKER, Definition, Span, has_prose, read_prose
from mythos.synthesis.reports.questions import questions
from mythos.synthesis.reports.report import report
from mythos.synthesis.reports.unsourced_numbers import marked
from mythos.synthesis.tables.account import named
from mythos.synthesis.tables.infer_catalog import load_catalog
from mythos.synthesis.tables.view import view_for

pytestmark = pytest.mark.slow

TODAY = date(2025, 1, 1)
ORDERS = "Orders of the year\n\nregion,product,amount\nEast,Tea,1213\nWest,Tea,811\nEast,Coffee,537\n"
EXAMPLE = Path(__file__).parents[2] / "examples" / "review"


def fenced(**queries):
    return "\n\n".join(f"```sql {name}\n{sql}\n```" for name, sql in queries.items())


@pytest.fixture(scope="module")
def write(tmp_path_factory):
    folder = tmp_path_factory.mktemp("paper") / "data"
    folder.mkdir()
    (folder / "orders.csv").write_text(ORDERS)
    (folder / "memo.md").write_text("Tea sold well in the East. Coffee did not.")
    (folder / "filing.csv").write_text(ORDERS)
    draw = random.Random(1)
    rows = (f"{draw.choice('ab')},x,{draw.randrange(900)}\n" for _ in range(200))
    (folder / "large.csv").write_text("kind,unused,size\n" + "".join(rows))

    catalog = load_catalog(folder, today=TODAY)
    tables = (
        replace(table, reviewed_by="cfo") if table.name == "orders" else table for table in catalog.tables
    )
    view = view_for(replace(catalog, tables=tuple(tables)), None)
    with Asker(view, cache=folder.parent / "cache") as asker:

        def write(prose, **queries):
            entries = read_prose(f"{MARKER}\n{prose}\n\n{fenced(**queries)}")
            return report(entries, asker, view, lambda _: None)

        write.folder = folder
        yield write


def findings(made):
    return markdown(made).partition("## Workings")[0].replace("\\", "")


def test_a_sum_over_an_unreviewed_layout_has_a_warning_and_a_cell_only_a_remark(write):
    summed = findings(write("It is {{all.s}}.", all="SELECT SUM(amount) AS s FROM filing"))
    assert "2,561⚠" in summed
    assert summed.count("Nobody has reviewed") == 1

    looked_up = findings(
        write("It is {{west.amount}}.", west="SELECT amount FROM filing WHERE region = 'West'")
    )
    assert "⚠" not in looked_up
    assert "Nobody has reviewed" in looked_up

    assert "⚠" not in findings(write("It is {{all.s}}.", all="SELECT SUM(amount) AS s FROM orders"))


@pytest.mark.parametrize(
    ("value", "scale", "is_marked"),
    [
        ("ROUND(SUM(amount) / 100000000, 6)", "億円", False),
        ("SUM(amount) / 1e3", " thousand", False),
        ("SUM(amount) / 1000", "億円", True),
        ("SUM(amount)", "億円", True),
    ],
)
def test_a_scale_after_a_figure_is_typed_unless_its_query_divided_by_it(write, value, scale, is_marked):
    made = write("{{sold.s}}" + scale, sold=f"SELECT {value} AS s FROM orders")
    assert ("†" in findings(made)) == is_marked


class TestWorkings:
    def test_a_figure_leads_through_its_steps_to_its_cells(self, write):
        made = write(
            "The lead is {{lead.lead}}.",
            sums="SELECT region, SUM(amount) AS s FROM orders GROUP BY 1 ORDER BY 1",
            lead="SELECT MAX(s) - MIN(s) AS lead FROM sums",
        )
        assert "The lead is 939 [2]." in findings(made)
        assert '<a class="figure" href="#working-2">939' in html(made)

        sums, lead = made.workings
        assert "It uses the results of: sums [1]" in lead.lines
        assert lead.steps[0].result.rows[1] == ["939", "1750 - 811"]
        assert sums.steps[0].result.rows[1:] == [["East", "1,750", "2"], ["West", "811", "1"]]

        (read,) = sums.steps[0].inputs
        assert read.lines == ("orders.csv: A4:A6, C4:C6",)
        assert read.cells.rows[:2] == [["row", "A: region", "C: amount"], ["4", "East", "1,213"]]

    @pytest.mark.parametrize(
        ("sql", "rows"),
        [
            ("SELECT amount FROM orders WHERE region = 'West' UNION SELECT amount FROM orders WHERE product = 'Coffee'", "56"),
            ("SELECT (SELECT SUM(amount) FROM orders WHERE region = 'East') / 2 AS half", "46"),
            ("SELECT MAX(CASE WHEN product = 'Coffee' THEN amount END) FROM orders", "6"),
            ("SELECT SUM(amount) FILTER (WHERE region = 'West') FROM orders", "5"),
            ("WITH all_rows AS (SELECT * FROM orders) SELECT SUM(amount) FROM all_rows WHERE region = 'East'", "45646"),
            ("SELECT SUM(t.amount) FROM (SELECT DISTINCT amount FROM orders WHERE product = 'Tea') AS t", "45"),
        ],
    )  # fmt: skip
    def test_the_rows_are_found_in_every_shape_of_query(self, write, sql, rows):
        (working,) = write("", figure=sql).workings
        listed = [read.cells for step in working.steps for read in step.inputs if read.cells]
        assert "".join(row[0] for cells in listed for row in cells.rows[1:]) == rows

    def test_a_large_sum_is_redone_from_its_range_and_count(self, write):
        made = write("", total="SELECT SUM(size) AS total FROM large WHERE kind = 'a'")
        (read,) = made.workings[0].steps[0].inputs
        cells, count = re.fullmatch(r"large.csv: (.*) \((\d+) of these rows\)", read.lines[0]).groups()
        kinds, sizes = areas(cells)

        sheet = [line.split(",") for line in (write.folder / "large.csv").read_text().splitlines()]
        rows = [row for row in sheet[sizes.top - 1 : sizes.bottom] if row[kinds.left] == "a"]
        assert len(rows) == int(count)
        assert f"{sum(int(row[sizes.left]) for row in rows):,}" in findings(made)

    def test_a_correlated_subquery_says_that_it_may_use_fewer_rows(self, write):
        highest = "SELECT MAX(amount) FROM orders b WHERE b.region = a.region"
        (working,) = write("", best=f"SELECT product FROM orders a WHERE amount = ({highest})").workings
        assert [read.title for read in working.steps[0].inputs] == [
            "Input orders: at most 3 of its 3 rows",
            "Input orders: 2 of its 3 rows",
        ]

    def test_the_steps_of_a_model_replace_the_line_read_as(self, write):
        steps = [
            {"name": "sums", "sql": "SELECT region, SUM(amount) AS s FROM orders GROUP BY 1"},
            {"name": "lead", "sql": "SELECT MAX(s) - MIN(s) AS lead FROM sums"},
        ]
        view = view_for(load_catalog(write.folder, today=TODAY), None)
        with Asker(
            view, cache=write.folder.parent / "cache", model=lambda *_: json.dumps({"steps": steps})
        ) as asker:
            made = report(["How far ahead is the leader?"], asker, view, lambda _: None)
        assert [step.name for step in made.workings[0].steps] == ["sums", "lead"]
        assert "Read as" not in markdown(made)


class TestProse:
    @pytest.mark.parametrize(
        "sql", ["SELECT 98765 AS n", "SELECT SUM(amount) * 7.7 AS n FROM orders", "DROP TABLE orders"]
    )
    def test_a_query_cannot_smuggle_a_number_in(self, write, sql):
        made = write("It is {{q.n}}, not 98765.", q=sql)
        assert "It is ?⚠, not 98765†." in findings(made)
        assert "missing: 1" in findings(made)

    def test_a_factor_from_the_prose_may_be_used_and_is_disclosed(self, write):
        text = findings(write("With 8% tax it is {{q.n}}.", q="SELECT SUM(amount) * 1.08 AS n FROM orders"))
        assert "With 8%† tax it is 2,765.88⚠ [1]." in text
        assert "a number that the author typed" in text

    def test_a_slot_never_picks_one_of_several_cells_by_chance(self, write):
        sql = "SELECT region, SUM(amount) AS s FROM orders GROUP BY 1"
        text = findings(write("{{a.s}} {{b.s}} {{b.gone}} and {{b}}", a=sql, b=f"{sql} ORDER BY 2"))
        assert "?⚠ 811 [2] ?⚠ and ?⚠" in text
        assert "which has: region, s" in text

    def test_a_warning_is_printed_once_and_pointed_to_from_its_other_figures(self, write):
        sql = "SELECT SUM(amount) AS s FROM orders WHERE region IN ('East', 'Wset')"
        made = write("First {{q.s}} and {{q.s}}.\n\nAgain {{q.s}}.", q=sql)
        for page in (markdown(made), html(made)):
            assert page.count("matches no cell") == 1
            assert page.count("1,750⚠") == 3
            assert "Check: See (A) above." in page

    def test_a_quotation_is_verified(self, write):
        text = findings(write("> Tea sold well\n\n> Tea sold badly"))
        assert "> Tea sold well in the East. — memo.md" in text
        assert "These words stand in no passage: 'Tea sold badly'" in text

    def test_a_year_is_bound_by_the_queries_of_its_paragraph(self, write):
        text = findings(
            write("In 2024, not 2023: {{q.s}}", q="SELECT SUM(amount) AS s FROM orders WHERE amount < 2024")
        )
        assert "In 2024, not 2023†" in text

    def test_nothing_that_an_agent_writes_is_markup(self, write):
        prose = "<script>x</script> ![a](http://evil.test/a) [b](http://evil.test) <http://evil.test> &#55;"
        page = html(write(prose, q="SELECT COUNT(*) FROM orders"))
        assert not re.search(r"<script|<img|href=\"[^#]", page)
        assert ">7†</mark>" in page

    def test_the_example_runs_without_a_model(self, tmp_path):
        view = view_for(load_catalog(EXAMPLE / "data", today=TODAY), "first")
        with Asker(view, cache=tmp_path) as asker:
            made = report(read_prose((EXAMPLE / "questions.md").read_text()), asker, view, lambda _: None)

        assert "We sold **€181,680** [2], which is 99.3% [2] of the target." in findings(made)
        assert not any(asked.found["reason"] or asked.found.get("doubts") for asked in made.asked)
        assert made.workings[0].steps[0].inputs[0].lines[1] == "sales_q2.csv: A2:B19, D2:D19"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Up 5.5% to 1,200 in 2024 from 2023.", ["5.5%", "1,200", "2023"]),
        (
            "Twenty-five shops, twice as many, a third more, ½ and ٣",
            ["Twenty-five", "twice", "a third", "½", "٣"],
        ),
        ("No one of the second half is often done", []),
        ("１２月に三万円、約2億円、五割、三分の一", ["三万", "2億", "五", "三分の一"]),
        ("第2四半期と第３四半期、Q2, 2Q and H1, but 2四半期 and Q25", ["2", "25"]),
        ("千葉と九州の一部は十分で、万一の備え", []),
        ("-@ and @% and @ million and $@ and @-@", ["-", "%", "million", "$"]),
    ],
)
def test_numerals_that_are_bound_to_nothing_are_marked(text, expected):
    spans = [Span("figure" if part == "@" else "text", part) for part in re.split("(@)", text) if part]
    result = marked(spans, {"2024"})
    assert [span.text for span in result if span.kind == "unbound"] == expected
    assert "".join(span.text for span in result) == text


def test_prose_needs_its_marker():
    released = "# Sales\n> total amount\n```\nHow many {{orders}}?\n"
    assert not has_prose(released)
    assert not has_prose(f"total amount\n{MARKER}")
    assert questions(released)[1:] == ["> total amount", "```", "How many {{orders}}?"]

    saved = f"\ufeff{MARKER}\r\n\r\n```SQL 売上\r\nSELECT 1;\r\n```\r\n"
    assert has_prose(saved)
    assert read_prose(saved) == [Definition("sql", "売上", "SELECT 1")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Only words.", "needs queries"),
        ("```sql\nSELECT 1\n```", "line 2 needs a name"),
        ("```sql a\nSELECT 1\n```\n```question A\nWhy?\n```", "one name"),
        ("{{b.x}}\n```sql a\nSELECT 1\n```", "a name that no block has"),
    ],
)
def test_a_mistake_in_the_file_is_named(text, message):
    with pytest.raises(InputError, match=message):
        read_prose(f"{MARKER}\n{text}")


def test_any_text_is_read_or_refused_and_every_digit_is_marked():
    draw = random.Random(3)
    pieces = [
        "{{",
        "}}",
        "{{a.x}}",
        "*",
        "**",
        "`",
        "```",
        "\n",
        "\n\n",
        "- ",
        "> ",
        "# ",
        "7",
        " ",
        "<!--",
        "-->",
        "x",
    ]
    for _ in range(200):
        text = f"{MARKER}\n```sql a\nSELECT 1\n```\n" + "".join(draw.choices(pieces, k=14))
        try:
            entries = read_prose(text)
        except InputError:
            continue
        spans = [
            span for entry in entries for item in getattr(entry, "items", ()) for span in marked(item, ())
        ]
        assert not any("7" in span.text for span in spans if span.kind == "text")


def test_a_workbook_names_its_sheet_and_the_letters_of_its_cells(tmp_path):
    book = pytest.importorskip("openpyxl").Workbook()
    book.active.title = "Stock"
    for row, cells in enumerate([("Stock of tools",), (), ("item", "pieces"), ("Bolt", 40), ("Nut", 2)], 2):
        for column, value in enumerate(cells, 3):
            book.active.cell(row, column, value)
    (tmp_path / "data").mkdir()
    book.save(tmp_path / "data" / "tools.xlsx")

    view = view_for(load_catalog(tmp_path / "data", today=TODAY), None)
    with Asker(view, cache=tmp_path / "cache") as asker:
        made = report(
            [Definition("sql", "stock", "SELECT SUM(pieces) FROM tools")], asker, view, lambda _: None
        )
    assert made.workings[0].steps[0].inputs[0].lines == ("tools.xlsx, sheet Stock: D5:D6",)


def write_pdf(path, contents):
    writer = pytest.importorskip("pypdf").PdfWriter()
    for content in contents:
        writer.append(io.BytesIO(pdf(content)))
    writer.write(path)


def test_figures_of_a_pdf_that_are_in_no_table_are_named(tmp_path):
    def lines(*rows):
        cells = (
            (10 + 90 * column, 180 - 14 * at, text)
            for at, row in enumerate(rows)
            for column, text in enumerate(row)
        )
        return b" ".join(b"BT /F1 9 Tf %d %d Td (%b) Tj ET" % cell for cell in cells)

    stray = lines(
        [b"Capital", b"1,200"],
        [],
        [],
        [b"A sentence stands between these rows."],
        [],
        [],
        [],
        [b"Surplus", b"3,400"],
    )
    write_pdf(tmp_path / "accounts.pdf", [lines([b"Accounts"]), stray])
    for _ in range(2):  # the second draft comes from the cache
        catalog = load_catalog(tmp_path, today=TODAY, cache=tmp_path / ".cache")
        assert list(map(named, catalog.skipped)) == [
            "accounts.pdf, page 2: rows of figures that are in no table"
        ]


def test_a_quotation_from_a_pdf_has_its_page_also_from_the_cache(tmp_path):
    (tmp_path / "data").mkdir()
    sentences = [b"(Le d\351but.)", b"", b"(The canteen opens at noon.)"]
    write_pdf(
        tmp_path / "data" / "rules.pdf",
        [b"BT /F1 9 Tf 9 99 Td %b Tj ET" % (text or b"()") for text in sentences],
    )
    view = view_for(load_catalog(tmp_path / "data", today=TODAY), None)
    for _ in range(2):
        with Asker(view, cache=tmp_path / "cache") as asker:
            assert asker.quote("opens at noon", "en")["refs"]["r1"]["page"] == 3
    assert answer("When does the canteen open?", view, cache=tmp_path / "cache")["refs"]["r1"]["page"] == 3


def test_rows_with_equal_values_each_show_their_own_operands(write):
    made = write("{{left}}", left="SELECT amount - amount AS rest FROM orders WHERE product = 'Tea'")

    workings = markdown(made).replace("\\", "")
    assert "1213 - 1213" in workings
    assert "811 - 811" in workings
