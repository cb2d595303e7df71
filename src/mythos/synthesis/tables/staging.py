"""Load a table's cells into a database as raw text, once, for a draft or a capture.

Blank rows, totals and footnotes are dropped here, and the omission is recorded.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from importlib import import_module
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from mythos.errors import DataError
from mythos.synthesis.tables.periods import of_name
from mythos.synthesis.tables.sources import Below, Raw, bounded_bytes, table_rows
from mythos.synthesis.terms import Table, Unread, quote

if TYPE_CHECKING:
    import duckdb

SPAN: Final = 1 << 32
"""Rows of the second file of a pattern are numbered from here on, of the third from twice this."""
MAX_FILES: Final = 1_000
_TOTAL: Final = (
    "(?:grand|sub-?)?totals?(?:amount|général)?|sum|gesamt|summe|(?:総?合|総|小|累)計(?:金?額|数量)?|計"
)
"""A label that only a row of totals has, in small letters and without spaces and marks."""
_MAYBE_TOTAL: Final = r"(?i)\b(?:sub)?totals?\b|計(?:$|[|\s　)）】])|合計"
"""A word that labels totals and stands in names, too: `Total Wine`, `時計`."""
_STARTS_WITH_DIGIT: Final = re.compile(r"^[\s　(¥￥$€£+△▲−-]*[0-9０-９]")
_TAIL: Final = 20
"""Rows at the end of a table that may be notes below it."""


def files_of(root: Path, table: Table) -> list[Path]:
    """The files that hold a table's rows, in the order of their names.

    Raises:
        DataError: a pattern that no file has, or too many.
    """
    if not table.several:
        return [root / table.file]
    paths = sorted(path for path in root.glob(table.file) if path.is_file())
    if not paths or len(paths) > MAX_FILES:
        raise DataError(f"{table.file}: {len(paths) or 'no'} files", expected=f"1 to {MAX_FILES}")
    for path in paths:
        if not path.resolve().is_relative_to(root.resolve()):
            raise DataError(f"{table.file}: a file lies outside the folder", found=path.name)
    return paths


@dataclass(slots=True)
class Staged:
    """A table's raw rows: `rid`, and a column for each of the table's, named by its number.

    Attributes:
        name: of the relation in the database.
        ragged: rows of another length than their header, by the text of the tenant's cell.
        unread: rows that were left out.
    """

    name: str
    ragged: dict[str | None, DataError] = field(default_factory=dict[str | None, DataError])
    unread: list[Unread] = field(default_factory=list[Unread])


def stage(
    database: duckdb.DuckDBPyConnection, name: str, root: Path, table: Table, fetched: Raw | None = None,
    read: Callable[[bytes], None] = lambda _data: None,
) -> Staged:  # fmt: skip
    """Bring a table's raw rows into a database.

    Args:
        database: where they go, as a temporary relation of this name.
        name: of that relation.
        root: the folder of the catalogue.
        table: which columns are read.
        fetched: the rows, where a database sent them.
        read: is told the bytes of each file that is read by cells.

    Raises:
        DataError: a file is gone, too large, or not what the table says.
    """
    staged = Staged(name)
    if table.format == "parquet":
        _view(database, name, files_of(root, table), table)
        return staged
    columns = ", ".join(f"{quote(str(i))} VARCHAR" for i in range(len(table.columns)))
    database.execute(f"CREATE OR REPLACE TEMP TABLE {name} (rid BIGINT, {columns})")
    if fetched is not None:
        count = len(fetched.columns[0]) if fetched.columns else 0
        _insert(database, name, range(1, count + 1), fetched.columns)
        return staged
    named = [at for at, column in enumerate(table.columns) if column.of_file]
    stored = replace(table, columns=tuple(column for column in table.columns if not column.of_file))
    for number, path in enumerate(files_of(root, table)):
        data = bounded_bytes(path)
        read(data)
        file = path.relative_to(root).as_posix()
        below = Below(table_rows(data, stored, file), stored, file)
        del data
        for rows, texts in below:
            for at in named:
                texts.insert(at, [None] * len(rows))
            _insert(database, name, [row + number * SPAN for row in rows] if number else rows, texts)
        staged.ragged |= below.ragged
        if below.notes:
            row, text = below.notes[0]
            staged.unread.append(Unread("rows", file, table.name, "", row, text, len(below.notes)))
        if table.tenant_column is None and len(table.columns) > 1:  # what names no tenant is nobody's row
            staged.unread += _left_out(database, name, table, file, number * SPAN)
        for at in named:
            _, text = of_name(path.stem) or ("", None)
            database.execute(f"UPDATE {name} SET {quote(str(at))} = ? WHERE rid > ?", [text, number * SPAN])
    return staged


def _view(database: duckdb.DuckDBPyConnection, name: str, files: Sequence[Path], table: Table) -> None:
    names = ", ".join(f"{quote(c.name)} AS {quote(str(i))}" for i, c in enumerate(table.columns))
    parts: list[str] = []
    for number, path in enumerate(files):
        if not path.is_file():
            raise DataError(f"{table.file} cannot be read", found="no such file")
        file = str(path).replace("'", "''")
        parts.append(
            f"SELECT file_row_number + {1 + number * SPAN} AS rid, {names} "
            f"FROM read_parquet('{file}', file_row_number=true)"
        )
    database.execute(f"CREATE OR REPLACE TEMP VIEW {name} AS {' UNION ALL '.join(parts)}")


def _insert(
    database: duckdb.DuckDBPyConnection, name: str, rows: Sequence[int], texts: Sequence[Sequence[str | None]]
) -> None:
    arrow: Any = import_module("pyarrow")  # costs a quarter of a second, and a kept capture needs none
    columns = {str(i): arrow.array(column, arrow.string()) for i, column in enumerate(texts)}
    database.register("arriving", arrow.table({"rid": arrow.array(rows, arrow.int64()), **columns}))
    filled = " OR ".join(
        f"trim({quote(str(i))}, ' \t\r\n\u3000') NOT IN ('', '-')" for i in range(len(texts))
    )
    database.execute(f"INSERT INTO {name} SELECT * FROM arriving WHERE {filled or 'false'}")
    database.unregister("arriving")


def _left_out(
    database: duckdb.DuckDBPyConnection, name: str, table: Table, file: str, since: int
) -> Iterator[Unread]:
    """Take the notes below a table, and its totals, out of the rows of one file, numbered from `since`."""
    width = len(table.columns)
    cells = [
        f"nullif(lower(regexp_replace({quote(str(i))}, '[\\s　:：*＊※■●【】]', '', 'g')), '')"
        for i in range(width)
    ]
    labelled = database.execute(
        f"SELECT * FROM {name} WHERE regexp_full_match(coalesce({', '.join(cells)}), ?) AND rid > {since}",
        [_TOTAL],
    ).fetchall()
    totals = {*(row for row in labelled if _is_total(row[1:])), *_sums(database, name, width, since)}
    yield from _taken_out(database, name, table, file, list(totals))
    yield from _taken_out(database, name, table, file, _notes(database, name, width, since))


def _sums(database: duckdb.DuckDBPyConnection, name: str, width: int, since: int) -> list[Any]:
    """Rows such as `East Total`, `関東 計` or a last one without a label, if they hold sums of other rows.

    Those are the rows up to the next such row above or below, or all the others.
    """
    cells = [quote(str(i)) for i in range(width)]
    rows = f"FROM {name} WHERE rid > {since}"
    unlabelled = f"rid = (SELECT max(rid) {rows}) AND coalesce(trim({cells[0]}), '') = ''"
    suspect = f"(regexp_matches(concat_ws('|', {', '.join(cells)}), '{_MAYBE_TOTAL}') OR {unlabelled})"
    if not database.execute(f"SELECT 1 {rows} AND {suspect} LIMIT 1").fetchall():
        return []
    numbers = [f"TRY_CAST(regexp_replace({cell}, '[,\\s¥￥$€£円]', '', 'g') AS DOUBLE)" for cell in cells]
    sums = ", ".join(f"sum({number}) FILTER (NOT suspect)" for number in numbers)
    marked = (
        f"(SELECT *, sum(suspect::INT) OVER (ORDER BY rid) AS run FROM (SELECT *, {suspect} suspect {rows}))"
    )
    grouped = f"SELECT run, count(*) FILTER (NOT suspect), {sums} FROM {marked} GROUP BY ROLLUP (run)"
    runs = {run: rest for run, *rest in database.execute(grouped).fetchall()}
    found: dict[Any, int] = {}
    for run, own, *row in database.execute(
        f"SELECT run, [{', '.join(numbers)}], rid, {', '.join(cells)} FROM {marked} WHERE suspect"
    ).fetchall():
        for count, *added in (runs[key] for key in (None, run - 1, run) if key in runs):
            pairs = [(number, total) for number, total in zip(own, added, strict=True) if number]
            equal = [number for number, total in pairs if total and abs(number - total) < 0.02]
            if any(abs(number) >= 10 for number in equal) and 2 * len(equal) >= len(pairs):
                found[tuple(row)] = max(count, found.get(tuple(row), 0))
    # One equal row, or a few among many such names, is chance.
    sure = max(found.values(), default=0) > 1 and 2 * len(found) >= len(runs) - 2
    return list(found) if sure else []


def _taken_out(
    database: duckdb.DuckDBPyConnection, name: str, table: Table, file: str, rows: Sequence[Any]
) -> Iterator[Unread]:
    if rows:
        database.execute(f"DELETE FROM {name} WHERE rid IN ({', '.join(str(row[0]) for row in rows)})")
        rid, *cells = min(rows, key=lambda row: row[0])
        first_cell = next(str(cell) for cell in cells if cell)
        yield Unread("rows", file, table.name, "", int(rid) % SPAN, first_cell, len(rows))


def _is_total(cells: Sequence[str | None]) -> bool:
    """Whether a row that begins with `Total` holds nothing else but numbers."""
    others = [cell for cell in cells if cell is not None and cell.strip()][1:]
    return bool(others) and all(_STARTS_WITH_DIGIT.match(cell) for cell in others)


def _notes(database: duckdb.DuckDBPyConnection, name: str, width: int, since: int) -> list[Any]:
    """The last rows, as far up as they are no rows of the table.

    Such a row fills one column of several, which no other row does, or half of them at most, with a word
    where all others have numbers.
    """
    tail = database.execute(
        f"SELECT * FROM {name} WHERE rid > {since} ORDER BY rid DESC LIMIT {_TAIL}"
    ).fetchall()
    filled = {rid: [at for at, cell in enumerate(cells) if cell and cell.strip()] for rid, *cells in tail}
    sparse = list(takewhile(lambda row: len(filled[row[0]]) <= max(1, width // 2), tail))
    if not sparse or len(sparse) == len(tail):
        return []
    first = sparse[-1][0]
    counts = " + ".join(f"(coalesce(trim({quote(str(i))}), '') <> '')::INT" for i in range(width))
    words = ", ".join(
        f"count(*) FILTER (NOT regexp_matches({quote(str(i))}, '{_STARTS_WITH_DIGIT.pattern}'))"
        for i in range(width)
    )
    rows = f"FROM {name} WHERE rid > {since} AND rid < {first}"
    alone, last, *worded = database.execute(
        f"SELECT count(*) FILTER ({counts} = 1), max(rid), {words} {rows}"
    ).fetchall()[0]
    apart = last is not None and first - last > 1

    def is_note(row: Sequence[Any]) -> bool:
        texts = {at: str(row[at + 1]) for at in filled[row[0]]}
        single = len(texts) == 1 and not alone and (width > 2 or apart)
        if single and re.search(r"\s|\A\D*\Z", next(iter(texts.values()))):
            return True
        return any(not worded[at] and not _STARTS_WITH_DIGIT.match(text) for at, text in texts.items())

    return list(takewhile(is_note, sparse))
