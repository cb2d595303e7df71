"""Reads the End User List of METI, Japan's trade ministry, from its workbook or from a CSV copy of that."""

from __future__ import annotations

import csv
import io
import re
import zipfile
import zlib
from collections.abc import Iterator
from typing import Final

from mythos.access.screening.source import Record, clean, incomplete, names_in
from mythos.access.tables import rows
from mythos.errors import AccessError

SOURCE: Final = "METI End User List"

_TITLES: Final = {
    "number": re.compile(r"^(?:no\.?|番号)$"),
    "country": re.compile("国名|country or region"),
    "name": re.compile("企業名|company or organi[sz]ation"),
    "aliases": re.compile("別名|also known as"),
}
"""METI writes each title in Japanese and English, on two lines of one cell."""

_TITLE_ROWS: Final = 20

_MAX_UNPACKED: Final = 32 << 20
"""The workbook of 2025 has half a megabyte when unpacked."""
_FAR_CELL: Final = re.compile(rb"""\br=["'](?:[A-Z]{2,}\d+|[A-Z]\d{6,})["'][^<>]{0,200}(?<!/)>""")
"""A filled cell beyond column Z or row 99,999. The reader would allocate every cell before it."""


def workbook_as_csv(data: bytes, where: str) -> str:
    """Return the sheets of METI's workbook as one CSV text.

    Raises:
        AccessError: the file is damaged, or is another archive or workbook.
    """
    from python_calamine import CalamineError, CalamineWorkbook

    not_the_list = AccessError(
        f"{where} is an archive or a workbook, but not METI's End User List",
        advice="Unpack it, or save it as CSV.",
    )
    try:
        if not _is_small(data):
            raise not_the_list
        workbook = CalamineWorkbook.from_filelike(io.BytesIO(data))
        sheets = [workbook.get_sheet_by_name(name).to_python() for name in workbook.sheet_names]
    except (CalamineError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError) as error:
        raise not_the_list from error

    text = io.StringIO()
    for sheet in sheets:
        csv.writer(text).writerows([_as_typed(cell) for cell in row] for row in sheet)

    if delimiter_of(text.getvalue()) is None:
        raise not_the_list
    return text.getvalue()


def _is_small(data: bytes) -> bool:
    """Whether a workbook can be read in little memory: it unpacks small, and has no filled cell far out."""
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        parts = archive.infolist()
        if sum(part.file_size for part in parts) > _MAX_UNPACKED:
            return False
        return not any(_FAR_CELL.search(archive.read(part)) for part in parts)


def _as_typed(cell: object) -> str:
    """A workbook stores the number 7 as 7.0."""
    return str(int(cell)) if isinstance(cell, float) and cell.is_integer() else str(cell)


def delimiter_of(text: str) -> str | None:
    """Return the character between the cells if a text has the titles of METI's list, and else None."""
    for delimiter in ",;\t":
        start = csv.reader(io.StringIO(text[: 1 << 16], newline=""), delimiter=delimiter)
        if any(_columns_of(cells) for cells, _ in zip(start, range(_TITLE_ROWS), strict=False)):
            return delimiter
    return None


def read_meti(text: str, delimiter: str, where: str) -> Iterator[Record]:
    """Yield a record for each row. A row without a number continues the one above, as after a page break.

    Raises:
        AccessError: a row is short or has no name, or a number is missing from the sequence.
    """
    columns: dict[str, int] | None = None
    number = 0

    for cells, at in rows(text, delimiter, where):
        if titles := _columns_of(cells):
            columns = titles
            continue
        if columns is None:
            continue

        if len(cells) <= max(columns.values()):
            raise incomplete(at, "the row has too few cells")
        row = {meaning: cells[column] for meaning, column in columns.items()}

        if clean(row["number"]):
            number += 1
            _check_start(row, number, at)

        names = [*names_in(row["name"], is_one_name=True), *names_in(row["aliases"])]
        countries = row["country"].splitlines()[-1:]
        yield Record(SOURCE, str(number), names, countries, (), cells, partial=True)


def _check_start(row: dict[str, str], expected: int, at: str) -> None:
    """Reject the first row of an entry unless it has the next number of the list and a name."""
    if clean(row["number"]) != str(expected):
        raise AccessError(
            f"{at} does not continue the numbers of METI's list",
            expected=f"No. {expected}",
            found=clean(row["number"])[:40],
            advice="Use the whole list, in its published order.",
        )
    if not clean(row["name"]):
        raise incomplete(at, "the row has no name")


def _columns_of(cells: list[str]) -> dict[str, int] | None:
    """Return the position of each column if these cells are the titles, and else None."""
    columns: dict[str, int] = {}
    for position, cell in enumerate(cells):
        for meaning, title in _TITLES.items():
            if title.search(clean(cell).lower()):
                columns.setdefault(meaning, position)

    # With the wrong delimiter, one cell holds all the titles.
    return columns if len(set(columns.values())) == len(_TITLES) else None
