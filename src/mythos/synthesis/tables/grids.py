"""The cells of one sheet by their addresses: what a declaration refers to, and what a model is shown.

A workbook's sheets have their own names, and a CSV file is one sheet without a name. The tables that were
found in a document are called `table 1`, `table 2` and so on, and the pages of a PDF `page 1`, `page 2`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any, Final

from mythos.errors import DataError
from mythos.synthesis.layout.addresses import Area, Cell, address, write_rows
from mythos.synthesis.layout.pdf import page_rows
from mythos.synthesis.layout.sheets import HUNDREDTHS, Line, Sheet, cell_text, letters, line_of, seen
from mythos.synthesis.tables.sources import (
    delimiter_of,
    encoding_of,
    failure,
    read_document,
    text_rows,
)
from mythos.synthesis.tables.workbook import workbook
from mythos.synthesis.terms import Column, Format
from mythos.synthesis.values import fold, read_number

MAX_CELLS: Final = 1_000_000
_MAX_SHOWN: Final = 24_000
"""The most characters of a grid that are shown at once."""
_DOCUMENT_SHEET: Final = re.compile(r"(table|page) ([1-9]\d{0,4})", re.ASCII)
_ANY_COLUMN: Final = Column("")
CURRENCY_SIGN: Final = re.compile(r"(?:US)?[$€£¥￥₹₩円] *")


class Grid:
    """The cells of a sheet that are not blank. A merged cell counts once, at its top left corner.

    Raises:
        DataError: the sheet has too many cells.
    """

    def __init__(self, sheet: Sheet) -> None:
        self.sheet = sheet
        self.lines: dict[int, Line] = {}
        self.stored: dict[int, Sequence[Any]] = {}
        merges = sheet.merges()
        room = MAX_CELLS
        for number, row in enumerate(sheet.rows(), 1):
            self.stored[number] = row
            if (line := line_of(number, row, merges, sheet.look)).cells:
                self.lines[number] = line
            if (room := room - len(line.cells) - 1) < 0:
                raise DataError(
                    "the sheet is too large for a layout",
                    expected=f"at most {MAX_CELLS} cells",
                    advice="Describe it with `header_row`.",
                )
        self.height = max(self.lines, default=0)

    def cells(self, within: Iterable[Area] | None = None) -> list[Cell]:
        """List its cells, or those in some areas, row by row."""
        if within is None:
            return [(row, at) for row, line in self.lines.items() for at in line.cells]
        found = {
            (row, at)
            for area in within
            for row in range(area.top, min(area.bottom, self.height) + 1)
            if row in self.lines
            for at in self.lines[row].cells
            if area.left <= at <= area.right
        }
        return sorted(found)

    def text(self, cell: Cell) -> str:
        """Give the text of a cell on one line; a blank cell has none."""
        line = self.lines.get(cell[0])
        return " ".join(line.cells.get(cell[1], "").split()) if line else ""

    def is_value(self, cell: Cell) -> bool:
        """Tell whether a cell holds a number or a date."""
        return cell[0] in self.lines and cell[1] in self.lines[cell[0]].values

    def figure(self, cell: Cell, column: Column = _ANY_COLUMN) -> Decimal | None:
        """Read a cell as a number of this column, whatever its currency; None if it is not one."""
        try:
            text = CURRENCY_SIGN.sub("", fold(seen(self.text(cell)))).replace("%", "")
            return read_number(text, decimal=column.decimal or ".", brackets=column.brackets)
        except DataError:
            return None

    def label(self, cell: Cell) -> str:
        """Give the text that is seen at a cell, which may be that of a merged cell that covers it."""
        row = self.stored.get(cell[0], ())
        return seen((cell_text(row[cell[1]]) or "").lstrip("\ufeff")) if cell[1] < len(row) else ""


def sheet_names(data: bytes, file: str, kind: Format) -> list[str | None]:
    """Name the sheets of a file. Every page of a PDF is a sheet too, without being listed."""
    if kind == "document":
        return [f"table {number}" for number, _ in enumerate(read_document(data, file).tables, 1)]
    return [*workbook(data, file).sheets] if kind == "xlsx" else [None]


@lru_cache(maxsize=1)
def grid_of(data: bytes, file: str, kind: Format, sheet: str | None, encoding: str | None = None) -> Grid:
    """Open one sheet of a file; of a workbook, the first one if none is named.

    Raises:
        DataError: the file has no such sheet, or cannot be read.
    """
    try:
        if kind == "document":
            return Grid(_document_sheet(data, file, sheet or ""))
        if kind == "xlsx":
            book = workbook(data, file)
            return Grid(book.sheet(sheet or next(iter(book.sheets), "")))
        codec = encoding_of(data, encoding, file)
        return Grid(Sheet(partial(text_rows, data, codec, delimiter_of(data, codec), file), delimited=True))
    except DataError:
        raise
    except Exception as error:  # a parser may raise anything on a damaged file
        raise DataError(failure(error, file)) from error


def _document_sheet(data: bytes, file: str, name: str) -> Sheet:
    found = _DOCUMENT_SHEET.fullmatch(name)
    if found and found[1] == "page" and file.lower().endswith(".pdf"):
        if rows := page_rows(data, int(found[2])):
            return Sheet(lambda: rows, page=int(found[2]))
    elif found and found[1] == "table" and int(found[2]) <= len(tables := read_document(data, file).tables):
        return tables[int(found[2]) - 1]
    raise DataError(
        f"{file} has no sheet {name[:40]!r}", expected="`table N`, or `page N` of a PDF with text"
    )


def shown(grid: Grid, rows: Sequence[range] = (), *, whole: bool = False) -> list[str]:
    """Format a grid, or some of its rows, with a line for each row and a note about omitted rows.

    Unless rows or the `whole` are asked for, a wide row like the two above it shows only its first cells.
    """
    if rows:
        wanted = [line for row, line in grid.lines.items() if any(row in span for span in rows)]
    else:
        wanted = list(grid.lines.values())
    texts: list[str] = []
    for at, line in enumerate(wanted):
        is_like = at > 1 and all(other.values == line.values for other in wanted[at - 2 : at])
        count = len(line.cells)
        if is_like and not (rows or whole) and len(line.values) > 8:
            count = [*line.cells].index(line.values[3]) + 1
        cells = [*_shown_cells(grid, line)][:count] + ["…"] * (count < len(line.cells))
        text = f"{line.number}: {' | '.join(cells)}"
        texts.append(text if whole or len(text) < _MAX_SHOWN // 5 else f"{text[: _MAX_SHOWN // 5]}…")
    if whole or sum(map(len, texts)) <= _MAX_SHOWN:
        return texts
    first = _fitting(texts, 3 * _MAX_SHOWN // 4)
    last = _fitting(texts[::-1], _MAX_SHOWN // 4)
    hidden = write_rows(range(wanted[first].number, wanted[-last - 1].number + 1))
    return [
        *texts[:first],
        f"… rows {hidden} are not shown; ask for them with `rows`",
        *texts[len(texts) - last :],
    ]


def _fitting(texts: Sequence[str], room: int) -> int:
    for count, text in enumerate(texts):
        if (room := room - len(text)) < 0:
            return count
    return len(texts)


def _shown_cells(grid: Grid, line: Line) -> Iterator[str]:
    for at in line.cells:
        cell = (line.number, at)
        text = grid.text((line.number, at))
        if isinstance(stored := grid.stored[line.number][at], int | float):
            signs = [sign for *_, sign in grid.sheet.look.runs(at, line.number - 1, line.number)]
            text = f"{stored * 100:.10g}%" if HUNDREDTHS in signs else f"{stored:.12g}"
        merged = f":{letters(last)}" if (last := line.spans.get(at, at)) > at else ""
        indent = ">" * ((line.indents.get(at, 0) + 1) // 2)
        yield f"{address(cell)}{merged}={indent}{text if len(text) <= 200 else text[:200] + '…'}"
