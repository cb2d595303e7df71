"""A workbook's cells are read as a person sees them, and only within the limits of size."""

import io
import zipfile

import pytest

pytest.importorskip("python_calamine", reason="extra missing: synthesis")

from mythos.errors import DataError
from mythos.synthesis.tables import workbook
from mythos.synthesis.values import NO_VALUE

RELATIONS = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"


def book(cells, text="", settings=""):
    parts = {
        "_rels/.rels": f'<Relationships><Relationship Id="a" Type="{RELATIONS}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        "xl/workbook.xml": f'<workbook xmlns:r="{RELATIONS}"><sheets><sheet name="S" sheetId="1" r:id="a"/></sheets>{settings}</workbook>',
        "xl/_rels/workbook.xml.rels": f'<Relationships><Relationship Id="a" Type="{RELATIONS}/worksheet" Target="worksheets/s.xml"/></Relationships>',
        "xl/worksheets/s.xml": f'<worksheet><sheetData><row r="1">{cells}</row></sheetData></worksheet>',
        "xl/sharedStrings.xml": f"<sst><si>{text}</si></sst>",
    }
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, xml in parts.items():
            archive.writestr(name, xml)

    return workbook.Workbook(data.getvalue(), "book.xlsx")


@pytest.mark.parametrize(("settings", "zero"), [("", 0), ('<calcPr fullCalcOnLoad="1"/>', NO_VALUE)])
def test_errors_and_formulas_without_a_result_are_not_read_as_blank(settings, zero):
    cells = '<c r="B1" t="e"><v>#DIV/0!</v></c><c r="C1"><f>1-1</f><v>0</v></c><c r="D1"><f>1+1</f></c>'
    assert list(book(cells, settings=settings).rows("S")) == [["", "#DIV/0!", zero, NO_VALUE]]


def test_text_that_is_struck_out_is_not_read():
    text = '<r><rPr><strike/></rPr><t>Sales</t></r><r><rPr><strike val="0"/></rPr><t>R&amp;D</t></r>'
    assert list(book('<c r="A1" t="s"><v>0</v></c>', text).rows("S")) == [["R&D"]]


def test_an_unknown_sheet_and_another_kind_of_file_are_refused():
    with pytest.raises(DataError, match="no sheet 'T'"):
        book("").sheet("T")
    with pytest.raises(DataError, match="not an Excel workbook"):
        workbook.Workbook(b"a,b", "book.xlsx")


def test_the_limit_of_size_holds_for_all_parts_together(monkeypatch):
    monkeypatch.setattr(workbook, "MAX_UNPACKED", 400)
    with pytest.raises(DataError, match="unpacks to too much"):
        book("")
