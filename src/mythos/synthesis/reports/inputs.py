"""Say where the rows that a step read stand in the original files: file, sheet or page, and address."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from mythos.synthesis.layout.addresses import columns as column_numbers
from mythos.synthesis.layout.addresses import runs_of
from mythos.synthesis.layout.sheets import letters
from mythos.synthesis.output.answers import rendered
from mythos.synthesis.output.layout import Grid
from mythos.synthesis.reports.words import word
from mythos.synthesis.sql.lineage import RowRange, RowsRead
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.tables.staging import SPAN
from mythos.synthesis.terms import Capture, Column, Language, Location, Table, Value, quote

MAX_LISTED: Final = 30
"""The most rows whose cells are printed. Of more, only their range and their count are."""
_MAX_LISTED_OF_DOCUMENT: Final = 80
"""A document shows no addresses, so its reader needs the labels of the rows."""
_MAX_COLUMNS: Final = 10
_MAX_FILES: Final = 24
_MAX_TEXT: Final = 120


@dataclass(frozen=True, slots=True)
class Input:
    """The cells of one table that a step read.

    Attributes:
        title: the table's name in the query, and how many of its rows were read.
        lines: where they stand, which column is which, and the rules by which they were read.
        cells: the cells themselves, if they are few.
    """

    title: str
    lines: tuple[str, ...]
    cells: Grid | None = None


class Places:
    """Names the places of one table's rows in its files."""

    def __init__(self, table: Table, capture: Capture, language: Language) -> None:
        self._table = table
        self._locations = capture.locations.get(table.name) or (Location(table.file),)
        self._language: Language = language

    def location(self, row: int) -> Location:
        """Find the file of a row of the capture."""
        return self._locations[row // SPAN]

    def of_row(self, row: int) -> str:
        """Name one row as briefly as the table's files allow."""
        location = self.location(row)
        page = location.page_of(row % SPAN)
        file = location.file if len(self._locations) > 1 else ""
        place = word("page", self._language, page=page) if page else str(row % SPAN)
        return f"{file} {place}".strip()

    def of_ranges(self, ranges: Sequence[RowRange], columns: Sequence[Column]) -> list[str]:
        """Write a line for each file, with the addresses of the rows in it."""
        lines: list[str] = []
        for _, group in groupby(ranges, lambda own: own.first // SPAN):
            in_file = list(group)
            lines.append(self._of_file(in_file, columns))

        if len(lines) > _MAX_FILES:
            last = self.location(ranges[-1].last).file
            lines[_MAX_FILES:] = [
                word("more files", self._language, count=len(lines) - _MAX_FILES, last=last)
            ]
        return lines or [self._table.file]

    def _of_file(self, ranges: Sequence[RowRange], columns: Sequence[Column]) -> str:
        location = self.location(ranges[0].first)
        if self._table.format == "postgresql":  # its rows have keys, and no addresses
            return location.file

        pages = (location.page_of(row % SPAN) for row in (ranges[0].first, ranges[-1].last))
        page = "–".join(dict.fromkeys(str(page) for page in pages if page))
        parts = [location.file]
        if location.sheet:
            parts.append(word("sheet", self._language, name=location.sheet))
        if page:
            parts.append(word("page", self._language, page=page))

        if self._table.format == "document":
            title = self._table.description.of(self._language)
            return ", ".join(parts) + (f": “{_shortened(title)}”" if title else "")
        return f"{', '.join(parts)}: {'; '.join(self._address(own, columns) for own in ranges)}"

    def _address(self, rows: RowRange, columns: Sequence[Column]) -> str:
        first = rows.first % SPAN
        last = rows.last % SPAN
        by_name = self.location(rows.first).columns
        numbers = [at for column in columns for at in column_numbers(by_name.get(column.name, ""))]

        corners = [(f"{letters(run[0])}{first}", f"{letters(run[-1])}{last}") for run in runs_of(numbers)]
        cells = ", ".join(":".join(dict.fromkeys(pair)) for pair in corners)
        cells = cells or word("rows", self._language, rows="–".join(dict.fromkeys((str(first), str(last)))))
        if rows.count == last - first + 1:
            return cells
        return word("some rows", self._language, cells=cells, count=f"{rows.count:,}")

    def heading(self, column: Column) -> str:
        """Name a column with its letter, and say how it differs from what the file shows."""
        own = dict.fromkeys(location.columns.get(column.name, "") for location in self._locations)
        letter = "/".join(filter(None, own))

        details = [column.unit or ""]
        if column.scale != 1:
            details.append(word("scaled", self._language, scale=f"{column.scale:,f}"))
        if column.missing:
            details.append(word("missing", self._language, texts=" / ".join(column.missing)))
        if column.of_file:
            details.append(word("of file", self._language))
        elif not letter and self._table.is_laid_out:
            details.append(word("of headings", self._language))

        name = f"{letter}: {column.name}" if letter and self._table.format != "document" else column.name
        return f"{name} ({', '.join(filter(None, details))})" if any(details) else name


def described(read: RowsRead, sandbox: QuerySandbox, language: Language) -> Input:
    """Describe what a step read of a table, so that a person can find it in the files.

    Raises:
        DataError: the cells cannot be fetched.
    """
    table = read.table
    places = Places(table, sandbox.capture, language)
    ((total,),) = sandbox.run(f"SELECT COUNT(*) FROM {quote(table.name)}").rows
    counts = {"count": f"{read.count:,}", "total": rendered(total, None, language)}
    title = word("input" if read.is_exact else "input at most", language, table=table.name, **counts)
    lines = [*places.of_ranges(read.ranges, read.columns), *_rule_for_duplicates(table, language)]

    most = _MAX_LISTED_OF_DOCUMENT if table.format == "document" else MAX_LISTED
    if not 0 < read.count <= most or len(read.columns) > _MAX_COLUMNS:
        if read.columns:
            lines.append(word("columns", language) + "; ".join(map(places.heading, read.columns)))
        return Input(title, tuple(lines))

    labels = _labels(table)
    columns = [column for column in table.columns if column in read.columns or column in labels]
    is_paged = any(places.location(own.first).pages for own in read.ranges)
    rows = [[word("page heading" if is_paged else "row", language), *map(places.heading, columns)]]
    for number, values in read.cells(sandbox, columns):
        cells = (_cell(value, column, language) for value, column in zip(values, columns, strict=True))
        rows.append([places.of_row(number), *cells])

    numbers = [False, *(column.is_figure for column in columns)]
    start = 1 if table.format == "postgresql" and columns else 0
    return Input(title, tuple(lines), Grid([row[start:] for row in rows], numbers[start:]))


def _labels(table: Table) -> list[Column]:
    """Pick the columns by which a person recognises a row: its key, or else its first text."""
    if table.primary_key:
        return list(map(table.column, table.primary_key))
    return [column for column in table.columns if column.is_text and not column.is_of_sums][:1]


def _rule_for_duplicates(table: Table, language: Language) -> list[str]:
    if table.duplicates is None or not table.primary_key:
        return []
    return [word(table.duplicates.rule, language, key=", ".join(table.primary_key), by=table.duplicates.by)]


def _cell(value: Value, column: Column, language: Language) -> str:
    is_year = isinstance(value, int) and not column.is_figure
    return str(value) if is_year else _shortened(rendered(value, None, language))


def _shortened(text: str) -> str:
    return text if len(text) <= _MAX_TEXT else f"{text[: _MAX_TEXT // 2]}…{text[-_MAX_TEXT // 2 :]}"
