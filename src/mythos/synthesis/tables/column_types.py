"""Infer an undescribed column's type from its name and all its cells.

One `n/a` or word does not turn a numeric column into text, which would be counted instead of summed. Such a
cell is reported, or refused, when the column is read.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import time
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from mythos.errors import DataError
from mythos.synthesis.tables.abbreviations import spelled_out
from mythos.synthesis.tables.conventions import PLAIN, UNITS_OF_SIGNS, decimal_mark, settled
from mythos.synthesis.terms import Column, ColumnType, Table, quote
from mythos.synthesis.values import (
    BOUND,
    BRACKETED,
    MONTH_CELL,
    NOTHING,
    NULLS,
    SIGNS,
    UNITS,
    fold,
    read_cell,
)

if TYPE_CHECKING:
    import duckdb

_SUNDAY: Final = re.compile(r"(?<=\d)日? ?[(（]日[)）]")
_UNIT: Final = re.compile(rf"[(（\[【]\s*({UNITS})\s*[)）\]】]", re.IGNORECASE)
_CURRENCIES: Final = frozenset("jpy usd eur gbp cny krw".split())
_CODE: Final = re.compile(
    r"(?:^|_|\b)(?:id|code|cd|no|number|key|zip|phone|tel|fax|mobile|isbn|ean|sku|iban)\.?$|zip.?code|post(?:al)?.?code"
    r"|phone|コード$|番号$|電話|(?<=[^\x00-\x7f])(?:id|cd|no)\.?$"
    r"|(?-i:(?<=[a-z])(?:ID|Id|No|Code|Key)$|(?<=[a-zD])Number$)",
    re.IGNORECASE,
)
_COUNTS: Final = re.compile(r"(?i)数 number|%|\b(?:total|(?:19|20)\d\d) n(?:umber|o\.?)$")
_NUMBER_OF: Final = re.compile(r"(?i)\b(?:number|no\.?)$")
_NAMES: Final = re.compile(
    r"(?i)phone|\b(?:id|tel|fax|account|serial|ref\w*|order|invoice|item|line|part|case|regist\w+)\b"
)
_DATED: Final = re.compile(r"date|day|time|_(?:at|on)$|datum|fecha|日", re.IGNORECASE)
_MONTHLY: Final = re.compile(r"month|period|monat|^ym$|年月|月度?$|期間", re.IGNORECASE)
_YEARLY: Final = re.compile(
    r"(?:^|_|\b)(?:years?|fy|section|label)$|(?<=[a-z])Year$|年度?[)）]?$|^(?:年次|西暦|区分|項目)",
    re.IGNORECASE,
)
_YEAR_CELL: Final = (
    "(?:1[89]|2[01])[0-9][0-9] ?年度?|FY ?(?:1[89]|2[01])[0-9][0-9]|(?:昭和|平成|令和)(?:[0-9]+|元)年度?"
)
"""`2024年`, `FY2024`, `令和6年度`: a year and nothing else, whatever the column is called."""
_SHORT: Final = re.compile(r"\d{1,2}([-/.])\d{1,2}\1\d\d(?!\d)", re.ASCII)
_AGES: Final = r"(?i)総数|\d歳以上|all ages|\d (?:and|or) (?:over|older)"
_ONE_DIGIT: Final = str.maketrans("23456789", "1" * 8)
"""Makes numbers of one shape equal, so that each shape is examined once."""
_FEW: Final = 200
_MOST: Final = 200_000
"""The most distinct texts of a column that are read to infer its type."""
_NATIVE: Final[tuple[tuple[str, ColumnType], ...]] = (
    ("TIMESTAMP", "timestamp"), ("DATE", "date"), ("DECIMAL", "decimal"), ("DOUBLE", "decimal"),
    ("FLOAT", "decimal"), ("INT", "integer"),
)  # fmt: skip
_BLANK: Final = ", ".join(f"'{text}'" for text in ("", "-", *NULLS))
_DAY_NUMBERS: Final = (
    "TRY_CAST({0} AS INTEGER) BETWEEN 20000 AND 60000 "
    "OR (length({0}) = 8 AND TRY_CAST({0} AS INTEGER) IS NOT NULL"
    " AND TRY_STRPTIME({0}, '%Y%m%d') BETWEEN '1900-01-01' AND '2199-12-31')"
)
"""SQL that matches spreadsheet serial dates from 1954 to 2064, and dates such as `20240401`."""


def judge(database: duckdb.DuckDBPyConnection, rows: str, table: Table) -> list[Column]:
    """Give the columns the types, units and conventions that their names and all of their cells show.

    Args:
        database: where the raw rows are.
        rows: their relation there.
        table: with the names that its header gives.
    """
    stored = {name: kind for name, kind, *_ in database.execute(f"DESCRIBE {rows}").fetchall()}
    # Skip code columns: their name decides their type, and they have the most distinct values.
    codes = {
        str(at) for at, c in enumerate(table.columns) if _is_coded(c.name) and not _NUMBER_OF.search(c.name)
    }
    texts = ", ".join(quote(name) for name, kind in stored.items() if kind == "VARCHAR" and name not in codes)
    # One query for all columns: planning several for each took most of the time of a workbook.
    tallies = texts and database.execute(
        f"WITH counted AS MATERIALIZED (SELECT place, cell, count(*) AS n FROM (SELECT {texts} FROM {rows}) "
        f"UNPIVOT (cell FOR place IN ({texts})) GROUP BY ALL), marked AS MATERIALIZED (SELECT place, n, "
        f"{PLAIN['decimal'].format('cell')} AS is_number, if(is_number, cell, trim(cell)) AS bare "
        "FROM counted) SELECT place, sum(n), sum(n * is_number::INT), "
        "sum(n * (is_number AND NOT contains(bare, '.'))::INT), "
        "bool_or(if(starts_with(bare, '0'), regexp_full_match(bare, '0[0-9]+'), false)), "
        f"bool_and(if(is_number, false, regexp_full_match(bare, '{_YEAR_CELL}'))) "
        f"FROM marked WHERE bare NOT IN ({_BLANK}) GROUP BY place"
    ).fetchall()  # fmt: skip
    by_place = {place: _Tally(*counts) for place, *counts in tallies or ()}
    columns: list[Column] = []
    for at, name in enumerate(column.name for column in table.columns):
        coded = _is_coded(name)
        # In a formatted table, columns such as `Men Number` and `Yes no.` are counts, not codes.
        coded = coded and not (
            at and table.is_laid_out and _NUMBER_OF.search(name) and not _NAMES.search(name)
        )
        # So is a bare `Number` that is the last column of a table of years.
        if 0 < at == len(table.columns) - 1 and name.lower() == "number":
            coded = coded and not any(_YEARLY.search(other.name) for other in columns)
        cells = _Cells(database, rows, quote(str(at)))
        column = _judged(cells, by_place.get(str(at)), name, stored[str(at)], coded=coded)
        # The first column of a formatted table holds labels, even if most are years, with a `Year to date`.
        is_label = (
            not at
            and column.type == "integer"
            and _has_words(cells, column, "" if table.is_laid_out else _AGES)
        )
        columns.append(Column(name) if is_label else column)
    return columns


def _is_coded(name: str) -> bool:
    return any(map(_CODE.search, (fold(name), spelled_out(name)))) and not _COUNTS.search(name)


def _has_words(cells: _Cells, column: Column, pattern: str) -> bool:
    """Tell whether a numeric column without a unit has a cell that matches `pattern` and is no number."""
    texts = cells.select("DISTINCT {0}", f"NOT ({PLAIN['integer']})", f"LIMIT {_FEW}")
    counts = {text: 1 for (text,) in texts if fold(text).lower() not in NOTHING and re.search(pattern, text)}
    return column.unit is None and bool(_values(column, counts)[2])


class _Tally(NamedTuple):
    """How many cells of a column are filled, plain numbers and plain integers; and what else they show."""

    filled: int
    numbers: int
    integers: int
    has_leading_zero: bool
    are_years: bool


def _judged(cells: _Cells, tally: _Tally | None, name: str, stored: str, *, coded: bool) -> Column:
    if stored != "VARCHAR":
        native: list[ColumnType] = [column_type for mark, column_type in _NATIVE if mark in stored]
        if coded and "INT" in stored:
            return Column(name, "code")
        return Column(name, native[0] if native else "text")
    if coded or (tally and tally.has_leading_zero):
        return Column(name, "code")
    if tally is None:
        return Column(name)
    if tally.are_years:
        return Column(name, "integer", kind="year")
    dated = _DATED.search(name) is not None
    months = f"{MONTH_CELL}|[0-9]{{4}}(?:0[1-9]|1[0-2])" if _MONTHLY.search(name) else MONTH_CELL
    if (dated or _MONTHLY.search(name)) and not cells.any(
        f"NOT regexp_full_match(trim({{0}}), '(?i){months.replace('{', '{{').replace('}', '}}')}')"
    ):
        return Column(name, "date", kind="month")
    if dated and not cells.any(f"({_DAY_NUMBERS}) IS NOT TRUE"):
        return Column(name, "date")
    return _number(cells, tally, name) or _date_or_time(cells, name, dated=dated) or Column(name)


def one_mark(
    database: duckdb.DuckDBPyConnection, rows: str, columns: Sequence[Column]
) -> tuple[list[Column], dict[str, str]]:
    """Apply a file's decimal comma to the columns whose own cells leave the separator ambiguous.

    Returns:
        The columns, and a sample cell such as `1.234` for each column that is still ambiguous.
    """
    ambiguous: dict[str, str] = {}
    shown: set[str] = set()
    for at, column in enumerate(columns):
        if column.type in {"integer", "decimal"}:
            cells = _Cells(database, rows, quote(str(at)))
            texts = [
                text for (text,) in cells.select("DISTINCT {0}", "regexp_matches({0}, '[.,]')", "LIMIT 9999")
            ]
            shapes = {text.translate(_ONE_DIGIT) for text in texts}
            marks = {mark for text in shapes if (mark := decimal_mark(fold(text))) is not None}
            shown |= marks
            if texts and not marks:
                ambiguous[column.name] = min(texts)
    if shown == {","}:
        updated = [replace(c, type="decimal", decimal=",") if c.name in ambiguous else c for c in columns]
        return updated, {}
    return list(columns), {} if shown else ambiguous


class _Cells:
    """The cells of a column that are not blank. `{0}` stands for a text, and `n` for its count."""

    def __init__(self, database: duckdb.DuckDBPyConnection, rows: str, cell: str) -> None:
        self._database = database
        self._rows = rows
        self._cell = cell

    @cached_property
    def _counts(self) -> str:
        """Count each different text once, in a table that the next column's counts replace."""
        counts = f"SELECT {self._cell}, count(*) AS n FROM {self._rows} GROUP BY 1"
        self._database.execute(f"CREATE OR REPLACE TEMP TABLE text_counts AS {counts}")
        return "text_counts"

    def select(self, what: str, condition: str, after: str = "") -> list[Any]:
        filled = f"trim({{0}}) NOT IN ({_BLANK})"
        template = f"SELECT {what} FROM {self._counts} WHERE {filled} AND {condition} {after}"
        return self._database.execute(template.format(self._cell)).fetchall()

    def any(self, condition: str) -> bool:
        return bool(self.select("1", condition, "LIMIT 1"))


def _number(cells: _Cells, tally: _Tally, name: str) -> Column | None:
    """Infer a numeric column if most cells are numbers."""
    unit = _unit_in_brackets(name)
    column = Column(name, "decimal", unit)
    read = (column, list[Any]()) if tally.numbers == tally.filled else _read(cells, column, tally.numbers)
    if read is None:
        return None
    column, values = read
    whole = all(value == int(value) for value in values) and tally.numbers == tally.integers
    kind = "integer" if whole else "decimal"
    column = replace(column, type=kind, decimal="," if column.decimal == "," else None)
    if tally.numbers < tally.filled and cells.any(f"regexp_matches({{0}}, '{BRACKETED}')"):
        column = replace(column, brackets="unchecked")

    other = "coalesce(TRY_CAST({0} AS INTEGER), 0) NOT BETWEEN 1800 AND 2200"
    if whole and column.unit is None and _YEARLY.search(name) and not cells.any(other):
        return replace(column, kind="year")
    return column


def _unit_in_brackets(name: str) -> str | None:
    """Read the unit that a heading gives in brackets, or as `$'000`."""
    if thousands := re.search(r"([$€£]) ?'?000(?:'?s)?\b", fold(name)):
        return f"thousand {UNITS_OF_SIGNS[thousands[1]]}"

    match = _UNIT.search(_SUNDAY.sub("", fold(name)))
    if match is None or match[1] in "GHMT":  # these are column letters
        return None

    unit = UNITS_OF_SIGNS.get(match[1], match[1])
    return unit.upper() if unit.lower() in _CURRENCIES or unit in SIGNS else unit.lower()


def _date_or_time(cells: _Cells, name: str, *, dated: bool) -> Column | None:
    """Infer a date or time column if most cells fit one."""
    read = _read(
        cells, Column(name, "timestamp"), cells.select("coalesce(sum(n), 0)", PLAIN["timestamp"])[0][0]
    )
    if read is None:
        return None
    column, values = read
    short = cells.select("{0}", "length({0}) < 9", "LIMIT 1")
    if not dated and short and _SHORT.match(short[0][0]):
        return None  # 12-34-56 may be a code as well as a date
    clock = f"{PLAIN['timestamp']} AND NOT regexp_matches({{0}}, ' 00:00(:00)?$')"
    if any(value.time() != time() for value in values) or cells.any(clock):
        return column
    return replace(column, type="date")


def _read(cells: _Cells, column: Column, clean: int) -> tuple[Column, list[Any]] | None:
    """Return the column with its inferred conventions, and the values that DuckDB cannot parse itself.

    Returns None if the cells are of another type. A few words, or one word repeated, are tolerated, so that a
    numeric column does not turn into text.
    """
    plain = f"({PLAIN[column.type]})"
    values: list[Any] = []
    for most in (_FEW, _MOST):
        frequencies = cells.select("{0}, n", f"NOT {plain}", f"ORDER BY 2 DESC, 1 LIMIT {most}")
        counts = {text: count for text, count in frequencies if fold(text).lower() not in NOTHING}
        bounds = [text for text in counts if BOUND.fullmatch(fold(text))]
        if clean > len(bounds):  # else they are the labels of classes
            counts = {text: count for text, count in counts.items() if text not in bounds}
        column, values, wrong = _values(column, counts)
        good = clean + sum(counts.values()) - sum(wrong)
        bad = sum(wrong)
        has_too_many_bad = bad > 0.1 * good and (len(wrong) > 1 or bad >= good)
        if not good or has_too_many_bad:
            return None
        if len(frequencies) < most:
            break
    return column, values


def _values(column: Column, texts: Mapping[str, int]) -> tuple[Column, list[Any], list[int]]:
    """The inferred column, its parsed values, and the count of each unparsable text."""
    inferred: Column | None = None
    with suppress(DataError):
        inferred = settled(column, texts)
    values: list[Any] = []
    wrong: list[int] = []
    for text, count in texts.items():
        try:
            # If the whole column is ambiguous, a query reports that later. Here each text is read alone.
            values.append(read_cell(text, inferred or replace(settled(column, [text]), date_order="dmy")))
        except DataError as error:
            if inferred is not None or not error.message.startswith(column.name):
                wrong.append(count)
    return inferred or column, [value for value in values if value is not None], wrong
