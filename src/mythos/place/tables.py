"""Read a placement plan's CSV or Excel tables: find the header row; parse numbers, countries and hours."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Final

from mythos.errors import DataError, InputError
from mythos.place.countries import country_code
from mythos.regimes.facts import plain
from mythos.synthesis.tables.sources import delimiter_of, encoding_of, text_rows
from mythos.synthesis.tables.workbook import workbook
from mythos.synthesis.values import fold, read_number

MAX_BYTES: Final = 8 << 20
MAX_ROWS: Final = 20_000
_TITLE_ROWS: Final = 30
_WORKBOOK_MAGIC: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_BLANK: Final = frozenset({"", "-", "–", "—", "n/a"})
_TOTALS: Final = frozenset({"total", "totals", "sum", "grandtotal", "subtotal", "合計", "総計", "小計"})
FLAGS: Final = {
    **dict.fromkeys(("yes", "y", "true", "1", "はい"), True),
    **dict.fromkeys(("no", "n", "false", "0", "いいえ"), False),
}
_HOUR: Final = re.compile(r"h?(\d{1,2})(?::00){0,2}\s?(h|時|am|pm)?", re.IGNORECASE)
_FOOTNOTE: Final = re.compile(r"[#*※]|(?:sources?|notes?|出典|注)\s?:", re.IGNORECASE)
_AMBIGUOUS: Final = re.compile(r"\D*[1-9]\d{0,2}[.,]\d{3}\D*")


@dataclass(slots=True)
class Table:
    """The rows under a header. Columns are looked up ignoring case, spaces and punctuation.

    Attributes:
        header: the name of each column, which is its title unless that has an alias.
        titles: each column's title as it is written, or `column N` if it has none.
        faults: what is wrong with rows and cells.
        skipped: the first cells of the rows that were taken for totals or notes.
    """

    name: str
    header: list[str]
    titles: list[str]
    decimal: str | None = None
    rows: list[Row] = field(default_factory=list["Row"])
    faults: list[InputError] = field(default_factory=list[InputError])
    skipped: list[str] = field(default_factory=list[str])
    _columns: dict[str, int | None] = field(default_factory=dict[str, int | None])

    def column(self, name: str) -> int | None:
        """The position of a column, which from now on counts as read."""
        if name not in self._columns:
            matches = [index for index, title in enumerate(self.header) if plain(title) == plain(name)]
            if len(matches) > 1:
                titles = " and ".join(self.titles[index] for index in matches)
                raise InputError(f"{self.name} has the column {name} twice", found=titles)
            self._columns[name] = matches[0] if matches else None
        return self._columns[name]

    def has(self, name: str) -> bool:
        """Whether the table has this column."""
        return self.column(name) is not None

    @property
    def unread_positions(self) -> list[int]:
        """The positions of the columns that nothing has asked for."""
        return [index for index in range(len(self.header)) if index not in self._columns.values()]

    @property
    def unread(self) -> list[str]:
        """The titles of the columns that nothing has asked for."""
        return [self.header[index] for index in self.unread_positions if self.header[index]]


@dataclass(frozen=True, slots=True)
class Row:
    """One row. Errors name the file, the row and the column."""

    table: Table
    line: int
    cells: Sequence[object]

    def error(self, column: str, expected: str, advice: str = "") -> InputError:
        """The error for a cell that is not what it should be."""
        if not self.table.has(column):
            return InputError(
                f"{self.table.name} has no column {column}", found=", ".join(self.table.header)[:300]
            )
        return InputError(
            f"{self.table.name}, row {self.line}, column {column}",
            expected=expected,
            found=repr(self.text(column)[:40]) if self.text(column) else "an empty cell",
            advice=advice,
        )

    def _cell(self, column: str) -> object:
        index = self.table.column(column)
        return "" if index is None else self.cells[index]

    def text(self, column: str) -> str:
        """The cell as text; empty if the cell or the column is missing."""
        index = self.table.column(column)
        return "" if index is None else self.text_at(index)

    def text_at(self, index: int) -> str:
        """The cell at a position as text; empty if the row ends before it."""
        text = _text(self.cells[index]) if index < len(self.cells) else ""
        return "" if text.lower() in _BLANK else text

    def optional_number(self, column: str, low: float, high: float, unit: str | None = None) -> float | None:
        """A number in a range, or None for an empty cell."""
        return self.number(column, low, high, unit) if self.text(column) else None

    def optional_integer(self, column: str, low: int, high: int) -> int | None:
        """A whole number in a range, or None for an empty cell."""
        value = self.optional_number(column, low, high)
        if value is not None and not value.is_integer():
            raise self.error(column, "a whole number")
        return None if value is None else int(value)

    def number(self, column: str, low: float, high: float, unit: str | None = None) -> float:
        """A number in a range, which may carry its unit or currency sign."""
        cell = self._cell(column)
        text = self.text(column)
        expected = f"a number from {low:g} to {high:g}"
        if isinstance(cell, float):
            value = cell
        elif self.table.decimal is None and _AMBIGUOUS.fullmatch(text):
            advice = 'Add decimal: "." or decimal: "," to the plan.'
            raise self.error(column, "a number that has only one reading", advice)
        else:
            try:
                value = float(read_number(text, unit, self.table.decimal or _decimal_mark(text) or "."))
            except DataError as error:
                raise self.error(column, expected) from error
        if not low <= value <= high:
            raise self.error(column, expected)
        return value

    def flag(self, column: str) -> bool:
        """Yes or no; an empty cell is no."""
        value = FLAGS.get(self.text(column).lower() or "no")
        if value is None:
            raise self.error(column, "yes or no")
        return value

    def country(self, column: str) -> str:
        """The ISO code of a country that is given by its code, or by its English or Japanese name."""
        code = country_code(self.text(column))
        if code is None:
            raise self.error(column, "a country, such as JP or Japan")
        return code


def hour_of(text: str) -> int | None:
    """The hour that `7`, `07:00`, `h7`, `7 am` or `7時` names, or None."""
    match = _HOUR.fullmatch(text)
    if match is None:
        return None
    half = (match[2] or "").lower()
    return int(match[1]) % 12 + 12 * (half == "pm") if half in {"am", "pm"} else int(match[1])


def read_table(
    folder: Path, reference: str, key: str, aliases: Mapping[str, str], decimal: str | None
) -> Table:
    """Read the table whose header has the column `key`. Titles, empty rows and totals are skipped.

    Args:
        folder: where relative paths start.
        reference: `FILE`, or `FILE#SHEET` for a workbook with several sheets.
        key: the column that names each row.
        aliases: maps alternative titles, normalised by `plain`, to column names.
        decimal: the decimal mark, for a table whose cells do not show it.

    Raises:
        InputError: the file is missing or too large, has no such header, or a row does not fit the header.
        DataError: it is neither CSV nor a workbook.
    """
    table = find_table(folder, reference, key, aliases, decimal)
    if table is None:
        raise InputError(f"{reference} has no header row", expected=f"a row with the column {key}")
    if table.faults:
        raise table.faults[0]
    if not table.rows:
        raise InputError(f"{reference} has no rows under its header")
    return table


def find_table(
    folder: Path, reference: str, key: str, aliases: Mapping[str, str], decimal: str | None
) -> Table | None:
    """Read a table like `read_table`, but keep the faults of its rows in it. None: it has no such header."""
    source, delimiter = _open(folder, reference)
    rows = list(islice(source, MAX_ROWS + 1))
    if len(rows) > MAX_ROWS:
        raise InputError(f"{reference} has too many rows", expected=f"at most {MAX_ROWS:,}")

    for line, cells in enumerate(rows[:_TITLE_ROWS], 1):
        written = [_text(cell) for cell in cells]
        titles = [title or f"column {number}" for number, title in enumerate(written, 1)]
        header = [aliases.get(plain(title), text) for title, text in zip(titles, written, strict=True)]
        if key in map(plain, header) and len(set(written) - {""}) > 1:
            table = Table(reference, header, titles)
            table.rows = list(_body(table, key, enumerate(rows[line:], line + 1)))
            table.decimal = _table_decimal(table, decimal or ("." if delimiter == "," else None))
            return table
    return None


def sheets_of(folder: Path, reference: str) -> tuple[str, str, list[str]]:
    """Split `FILE` or `FILE#SHEET` into the file and the sheet, and list the file's sheets if it has any."""
    file, sheet, data = _load(folder, reference)
    return file, sheet, list(workbook(data, file).sheets) if data.startswith(_WORKBOOK_MAGIC) else []


def _load(folder: Path, reference: str) -> tuple[str, str, bytes]:
    # The names of files and of sheets can both hold the sign #.
    splits = [(reference, "")]
    splits += [(reference[:at], reference[at + 1 :]) for at, sign in enumerate(reference) if sign == "#"]
    for file, sheet in splits:
        if (folder / file).is_file():
            if (folder / file).stat().st_size > MAX_BYTES:
                raise InputError(f"{file} is too large", expected=f"at most {MAX_BYTES >> 20} MiB")
            return file, sheet, (folder / file).read_bytes()
    raise InputError(f"{folder / reference.partition('#')[0]} is not a file")


def _open(folder: Path, reference: str) -> tuple[Iterator[Sequence[object]], str | None]:
    file, sheet, data = _load(folder, reference)
    if data.startswith(_WORKBOOK_MAGIC):
        book = workbook(data, file)
        if not sheet and len(book.sheets) != 1:
            raise InputError(
                f"name a sheet of {file}", expected=f"{file}#SHEET", found=", ".join(book.sheets)[:200]
            )
        return book.rows(sheet or book.sheets[0]), None
    try:
        encoding = encoding_of(data, None, file)
    except DataError as error:
        raise InputError(f"{file} has an unknown encoding", advice="Save it as CSV UTF-8.") from error
    delimiter = delimiter_of(data, encoding)
    return text_rows(data, encoding, delimiter, file), delimiter


def _body(table: Table, key: str, rows: Iterable[tuple[int, Sequence[object]]]) -> Iterator[Row]:
    width = max(index for index, title in enumerate(table.header, 1) if title)
    for line, cells in rows:
        filled = [text for text in map(_text, cells) if text]
        if not filled:
            continue

        row = Row(table, line, cells)
        if _is_total(row, filled) or (len(filled) == 1 and _FOOTNOTE.match(filled[0])):
            table.skipped.append(filled[0])
        elif len(cells) < width or any(map(_text, cells[len(table.header) :])):
            message = f"{table.name}, row {line} has {len(cells)} cells and the header has {width}"
            advice = "Put quotation marks around cells that contain the separator; start comments with #."
            table.faults.append(InputError(message, advice=advice))
        elif not plain(row.text(key)) or len(row.text(key)) > 80:
            table.faults.append(row.error(key, "a name of at most 80 characters"))
        elif plain(row.text(key)) not in {key, plain(table.titles[table.column(key) or 0])}:
            yield row  # and not the header row, which exports repeat on each page


def _is_total(row: Row, filled: Sequence[str]) -> bool:
    """Whether a row adds up the others. A company can be called Total, but then it has a country."""
    return plain(filled[0]) in _TOTALS and not any(map(str.isalpha, row.text("country")))


def _text(cell: object) -> str:
    if isinstance(cell, float) and cell.is_integer():
        return str(int(cell))
    return "" if cell is None else fold(str(cell))


def _decimal_mark(text: str) -> str | None:
    """The decimal mark that a number's format implies, or None if the format does not show it."""
    if _AMBIGUOUS.fullmatch(text):
        return None
    for mark, group in (".,", ",."):
        if re.fullmatch(
            rf"[-−$€£¥ ]*(?:[\d{group} ]*[{mark}]\d+|\d{{1,3}}(?:[{group}]\d{{3}}){{2,}})[$€ ]*", text
        ):
            return mark
    return None


def _table_decimal(table: Table, default: str | None) -> str | None:
    texts = [fold(cell) for row in table.rows for cell in row.cells if isinstance(cell, str)]
    marks = set(map(_decimal_mark, texts)) - {None}
    return marks.pop() if len(marks) == 1 else default
