"""Reads CSV tables as spreadsheets and publishers write them: owners, people, names and sanctions lists."""

from __future__ import annotations

import codecs
import contextlib
import csv
import io
import re
import unicodedata
from collections.abc import Collection, Iterator
from itertools import islice
from typing import Final, NamedTuple

from mythos.errors import AccessError

Row = dict[str, str]

_TITLE_ROWS: Final = 20
_MAX_CELL: Final = 16 << 20


class Table(NamedTuple):
    """A table's column names, in lower case with underscores, and its rows with their locations."""

    header: list[str]
    rows: Iterator[tuple[Row, str]]


def decode(data: bytes, where: str, legacy: str | None = None) -> str:
    """Decode UTF-8 or UTF-16, or else the `legacy` encoding if one is given."""
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    encodings = ["utf-16" if is_utf16 else "utf-8-sig"]
    if legacy:
        encodings.append(legacy)

    for encoding in encodings:
        with contextlib.suppress(UnicodeError):
            return data.decode(encoding)

    if data.startswith((b"PK", b"\x1f\x8b")):
        raise AccessError(f"{where} is an archive or a workbook", advice="Unpack it, or save it as CSV.")
    raise AccessError(f"{where} is not UTF-8 text", advice='In a spreadsheet, save it as "CSV UTF-8".')


def rows(text: str, delimiter: str, where: str) -> Iterator[tuple[list[str], str]]:
    """Yield the non-empty rows of a CSV text, each with its location for error messages."""
    csv.field_size_limit(max(csv.field_size_limit(), _MAX_CELL))
    lines = io.StringIO(text.rstrip("\x1a\r\n"), newline="")  # OFAC ends its files with Ctrl-Z
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True, strict=True)

    try:
        for cells in reader:
            if any(map(str.strip, cells)):
                yield cells, f"{where} line {reader.line_num}"
    except csv.Error as error:
        raise AccessError(f"{where} line {reader.line_num} is not valid CSV", found=str(error)) from error


def table(text: str, columns: Collection[str], where: str, *, pad: bool = False) -> Table | None:
    """Find the header row that has all of `columns`, below any title rows; `None` if there is none.

    Args:
        text: cells separated by commas, semicolons, tabs or bars.
        columns: the required columns.
        where: how messages name the file.
        pad: whether a row may have fewer cells than the header.

    Raises:
        AccessError: a required column appears twice; or, while the rows are read, one is invalid.
    """
    beginning = text[: 1 << 16]
    for delimiter in ",;\t|":
        reader = csv.reader(io.StringIO(beginning, newline=""), delimiter=delimiter, skipinitialspace=True)
        for titles in islice(reader, _TITLE_ROWS):
            header = [_column(title) for title in titles]
            if not set(columns) <= set(header):
                continue

            if repeated := [column for column in columns if header.count(column) > 1]:
                raise AccessError(f"{where} has the column {repeated[0]!r} twice")
            return Table(header, _rows_below(titles, rows(text, delimiter, where), header, pad=pad))

    return None


def wrong_header(text: str, columns: Collection[str], where: str) -> AccessError:
    """The error for a table whose header does not have the expected columns."""
    first = text.lstrip()[:200].partition("\n")[0].strip()
    return AccessError(f"{where}: the header is wrong", expected=", ".join(columns), found=first)


def _column(cell: str) -> str:
    return re.sub(r"[\s_]+", "_", unicodedata.normalize("NFKC", cell).lower()).strip("_")


def _rows_below(
    titles: list[str], lines: Iterator[tuple[list[str], str]], header: list[str], *, pad: bool
) -> Iterator[tuple[Row, str]]:
    """Yield the rows after the titles by column name. Titles that are repeated are skipped.

    `titles` are the columns as the file spells them, and `header` has their names in Mythos. A row with
    values beyond the header is rejected. So is one with too few cells, unless `pad` lets them be empty.
    """
    # A row may omit the cells of the untitled columns at the end.
    required_cells = max(number for number, name in enumerate(header, 1) if name)
    is_below_titles = False

    for cells, at in lines:
        if cells == titles:
            is_below_titles = True
            continue
        if not is_below_titles:
            continue

        if any(map(str.strip, cells[len(header) :])):
            raise AccessError(
                f"{at} has more cells than the header", advice="Quote cells that contain the separator."
            )
        if len(cells) < required_cells and not pad:
            raise AccessError(
                f"{at} has the wrong number of cells", expected=str(required_cells), found=str(len(cells))
            )

        padded = cells + [""] * len(header)
        yield dict(zip(header, padded, strict=False)), at
