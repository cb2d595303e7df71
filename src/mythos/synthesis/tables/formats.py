"""Reads a workbook's formatting: signs in number formats (such as % or ¥), indents, and hidden cells."""

from __future__ import annotations

import io
import re
import zipfile
from html import unescape
from importlib import import_module
from itertools import groupby
from typing import Any, Final, NamedTuple

from mythos.synthesis.layout.sheets import (
    HEAD,
    HOURS,
    HUNDREDTHS,
    LABELS,
    THOUSANDS,
    SheetFormatting,
    letters,
)
from mythos.synthesis.tables.conventions import MONEY, UNITS_OF_SIGNS
from mythos.synthesis.values import UNIT, fold

_STYLES: Final = "xl/styles.xml"
_BUILT_IN: Final = {"9": "0%", "10": "0.00%", "46": "[h]:mm:ss"}
"""Built-in formats (ECMA-376, 18.8.30). Currency formats vary by country, so workbooks spell them out."""
_FORMAT: Final = re.compile(r'<numFmt(?=[^<>]*\snumFmtId="(\d+)")[^<>]*\sformatCode="([^"]{0,255})"')
_STYLE: Final = re.compile(r'<xf\b(?:[^<>]*?\snumFmtId="(\d+)")?')
_INDENT: Final = re.compile(r'<alignment(?![^<>]*\shorizontal="[^lg])[^<>]*\sindent="([1-9]\d?)"')
_LABEL: Final = re.compile(rb'<c(?=[^<>]*\sr="([A-D]\d{1,4})")[^<>]*\ss="(\d{1,6})"')
_TEXT: Final = re.compile(r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|([$€£¥￥円])|\[[^\]]*\]|[_*].')
_FIGURE: Final = re.compile(
    rb'<c(?=[^<>]*\sr="([A-Z]{1,3})(\d{1,7})")(?![^<>]*\st="[^n])(?:[^<>]*?\ss="(\d{1,6})")?[^<>]*+(?<!/)>'
)
_HIDDEN_ROW: Final = re.compile(rb'<row(?=[^<>]*\shidden="[1t])[^<>]*\sr="(\d{1,7})"')
_HIDDEN_COLUMNS: Final = re.compile(
    rb'<col(?=[^<>]*\shidden="[1t])(?=[^<>]*\smin="(\d{1,5})")[^<>]*\smax="(\d{1,5})"'
)
MILLIONS: Final = "1000000 = 1"


class Styles(NamedTuple):
    """The cell styles, by number, that display a sign with a figure, and those that indent a label."""

    signs: dict[bytes, str]
    indents: dict[bytes, int]


def styles_of(archive: zipfile.ZipFile) -> Styles:
    """Read the styles of a workbook."""
    styles = archive.read(_STYLES).decode(errors="replace") if _STYLES in archive.namelist() else ""
    codes = _BUILT_IN | dict(_FORMAT.findall(styles))
    signs = {number: _sign(unescape(code)) for number, code in codes.items()}
    of_cells = styles.partition("<cellXfs")[2].partition("</cellXfs>")[0]
    indents = map(_INDENT.search, re.split(r"<xf\b", of_cells)[1:])
    return Styles(
        {b"%d" % at: signs[code] for at, code in enumerate(_STYLE.findall(of_cells)) if signs.get(code)},
        {b"%d" % at: int(indent[1]) for at, indent in enumerate(indents) if indent},
    )


def looks_of_binary(data: bytes) -> dict[str, SheetFormatting]:
    """Read the formatting of a binary `.xls` workbook with xlrd, since calamine reports no formats."""
    xlrd: Any = import_module("xlrd")  # it has no types
    book = xlrd.open_workbook(file_contents=data, formatting_info=True, logfile=io.StringIO())
    signs = [_sign(book.format_map[style.format_key].format_str or "") for style in book.xf_list]
    looks: dict[str, SheetFormatting] = {}
    for sheet in book.sheets():
        look = looks[sheet.name] = SheetFormatting()
        look.hidden_rows.extend(row + 1 for row, info in sheet.rowinfo_map.items() if info.hidden)
        look.hidden_columns.extend((at, at + 1) for at, info in sheet.colinfo_map.items() if info.hidden)
        for at in range(sheet.ncols):
            cells: list[Any] = sheet.col(at)
            for row, cell in enumerate(cells[:HEAD] if at < LABELS else (), 1):
                alignment = book.xf_list[cell.xf_index].alignment
                if alignment.indent_level and alignment.hor_align < 2:  # general or left
                    look.indents[f"{letters(at)}{row}"] = alignment.indent_level
            figures: list[tuple[int, str]] = [
                (row, signs[int(cell.xf_index)])
                for row, cell in enumerate(cells, 1)
                if cell.ctype == xlrd.XL_CELL_NUMBER or signs[int(cell.xf_index)] == HOURS
            ]
            runs = (list(run) for _, run in groupby(figures, lambda figure: figure[1]))
            look.signs[letters(at)] = [(run[0][0], *run[-1]) for run in runs]
    return looks


def _sign(code: str) -> str:
    positive = code.partition(";")[0]
    if re.search(r"(?i)\[(?:h+|m+|s+)\]", positive):
        return HOURS

    digits = _TEXT.sub("", positive)
    if "%" in digits:
        return HUNDREDTHS
    if re.search("[0#],(?![,0#?]*[0#?])", digits):
        return MILLIONS if ",," in digits else THOUSANDS
    text = fold("".join(map("".join, _TEXT.findall(positive)))).strip("()+- ")
    is_unit = re.search("[0#]", digits) and (MONEY.fullmatch(text) or UNIT.fullmatch(text))
    return UNITS_OF_SIGNS.get(text, text) if is_unit else ""


def observe(look: SheetFormatting, text: bytes, styles: Styles) -> None:
    """Add the formatting in one chunk of a worksheet's XML to `look`. Chunks may overlap."""
    if b"hidden=" in text:
        look.hidden_rows.extend(map(int, _HIDDEN_ROW.findall(text)))
        look.hidden_columns.extend((int(a) - 1, int(b)) for a, b in _HIDDEN_COLUMNS.findall(text))
    signs, indents = styles
    if indents:
        for cell, style in _LABEL.findall(text):
            if style in indents:
                look.indents[cell.decode()] = indents[style]
    if signs:
        for column, row, style in _FIGURE.findall(text):
            runs = look.signs.setdefault(column.decode(), [])
            sign = signs.get(style or b"0", "")
            first = min(runs.pop()[0], int(row)) if runs and runs[-1][2] == sign else int(row)
            runs.append((first, int(row), sign))
