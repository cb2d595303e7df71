"""What a workbook's number formats, indents and hidden cells say, and what the names of columns stand for."""

import io
import zipfile
from html import escape

import pytest

from mythos.synthesis.layout.sheets import HOURS, HUNDREDTHS, THOUSANDS, SheetFormatting
from mythos.synthesis.tables.abbreviations import spelled_out
from mythos.synthesis.tables.formats import MILLIONS, Styles, observe, styles_of
from mythos.synthesis.tables.periods import with_years


@pytest.mark.parametrize(
    ("code", "sign"),
    [
        ("0.0%", HUNDREDTHS),
        ('0.0"%"', "%"),
        ("#,##0", None),
        ("#,##0,", THOUSANDS),
        ("#,##0.0,,", MILLIONS),
        ("[h]:mm", HOURS),
        ("[$€-407]#,##0", "EUR"),
        ('#,##0"円";[Red]0%', "JPY"),
        ('yyyy"円"', None),
    ],
)
def test_a_cell_style_has_the_sign_of_its_format_for_positive_numbers(code, sign):
    styles = f"""<numFmt numFmtId="164" formatCode="{escape(code)}"/>
    <cellStyleXfs><xf numFmtId="9"/></cellStyleXfs>
    <cellXfs><xf numFmtId="0"><alignment horizontal="right" indent="1"/></xf><xf numFmtId="10"/>
    <xf numFmtId="164"><alignment horizontal="left" indent="2"/></xf></cellXfs>"""

    with zipfile.ZipFile(io.BytesIO(), "w") as archive:
        archive.writestr("xl/styles.xml", styles)
        signs, indents = styles_of(archive)

    assert (signs.pop(b"2", None), signs, indents) == (sign, {b"1": HUNDREDTHS}, {b"2": 2})


def test_figures_of_one_format_form_a_run_and_hidden_cells_are_noted():
    look = SheetFormatting()
    sheet = b"""<col min="2" max="3" hidden="1"/><col min="4" max="4" hidden="0"/>
    <row r="1" hidden="false"><c r="A1" s="2" t="s"></c><c r="B1" s="1" t="s"></c></row>
    <row r="2" hidden="true"><c r="B2" s="1"></c></row><c r="B3" s="1"></c><c r="B4"></c><c r="B5" s="1"/>"""

    observe(look, sheet, Styles({b"1": "EUR"}, {b"2": 3}))

    assert (look.hidden_rows, look.hidden_columns, look.indents) == ([2], [(1, 3)], {"A1": 3})
    assert look.signs == {"B": [(2, 3, "EUR"), (4, 4, "")]}


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("employee_no", "employee number"),
        ("CustAmt2", "customer amount 2"),
        ("BILLINGCOUNTRY", "billing country"),
        ("shippingpostalcode", "shipping postal code"),
        ("billing_country", ""),
        ("country", ""),
    ],
)
def test_only_abbreviations_and_run_together_words_are_spelled_out(name, words):
    assert spelled_out(name) == words


@pytest.mark.parametrize(
    ("text", "dated"),
    [
        ("from april to december", "from april 2024 to december 2023"),
        ("4月と12月", "2024年4月と2023年12月"),
        ("in march or in june", "in march or in june"),
        ("in april 2020, 2020年4月", "in april 2020, 2020年4月"),
    ],
)
def test_a_bare_month_gets_a_year_only_if_the_data_has_it_once(text, dated):
    assert with_years(text, lambda: ["2023-03", "2023-12", "2024-03", "2024-04"]) == dated
