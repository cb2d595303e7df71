"""Load a table's cells into a database as raw text, once, for a draft or a capture.

Blank rows, totals and footnotes are dropped here, and the omission is recorded.
"""

from __future__ import annotations

import math
import os
import re
import tempfile
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from importlib import import_module
from itertools import accumulate, starmap
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from mythos.errors import DataError
from mythos.synthesis.layout.bodies import MAYBE_TOTAL, TOTAL
from mythos.synthesis.layout.headers import NOTE
from mythos.synthesis.layout.outlines import PART_OF, PATH
from mythos.synthesis.layout.sheets import Line
from mythos.synthesis.tables.declared import read_declared
from mythos.synthesis.tables.grids import grid_of
from mythos.synthesis.tables.periods import of_name
from mythos.synthesis.tables.sources import (
    RawColumns,
    RowsBelowHeader,
    block_rows,
    bounded_bytes,
    clean_relation,
    locate,
    location_in,
    printed,
    rows_below,
)
from mythos.synthesis.tables.sums import Row, named_sums, sums_among
from mythos.synthesis.terms import Doubt, Location, Table, UnreadPart, literal, quote
from mythos.synthesis.values import NO_VALUE
from mythos.units import Digest

if TYPE_CHECKING:
    import duckdb

SPAN: Final = 1 << 32
"""The offset between the row numbers of consecutive files, for a table that has several files."""
MAX_FILES: Final = 1_000
_MAX_NOTES: Final = 160
"""The most characters of a table's notes that an answer repeats. Notes may state the unit."""
_TOTAL_WORDS: Final = (b"total", b"sum", b"gesamt", "計".encode())
"""Every label that `TOTAL` or `MAYBE_TOTAL` matches holds one of these."""
_FEW_CELLS: Final = 2_000
_NESTED: Final = 30
"""The most subtotals that a total may cover, unless it is the grand total."""
_NUMBERS: Final = r"""list_transform([{}]::VARCHAR[], lambda cell: TRY_CAST(regexp_replace(
    regexp_replace(cell, '^[\s$]*[(△▲−]', '-'), '[,)\s¥￥$€£円]', '', 'g') AS DOUBLE))"""
"""Cells as numbers, roughly. One expression for all: planning one for each costs more than the rows."""
_STARTS_WITH_DIGIT: Final = re.compile(r"^[\s　(¥￥$€£+△▲−-]*(?:[0-9０-９]|[-－―…]?$)")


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
class StagedTable:
    """A table's raw rows: `rid`, and a column for each of the table's, named by its number.

    Attributes:
        name: the name of the relation in the database.
        ragged: rows of another length than their header, by the text of the tenant's cell.
        unread: rows that were left out.
        totals: the number and the label of each row of totals among them.
        digests: the digest of each file that was read, except Parquet files.
        caption: the title and the short notes that the files print around the table, line by line.
        doubts: those that arose while it was read.
        locations: where it stands in each of its files.
    """

    name: str
    ragged: dict[str | None, DataError] = field(default_factory=dict[str | None, DataError])
    unread: list[UnreadPart] = field(default_factory=list[UnreadPart])
    totals: dict[int, str] = field(default_factory=dict[int, str])
    digests: list[Digest] = field(default_factory=list[Digest])
    caption: list[str] = field(default_factory=list[str])
    doubts: list[Doubt] = field(default_factory=list[Doubt])
    locations: list[Location] = field(default_factory=list[Location])


@dataclass(slots=True)
class _Read:
    """A table's content in one file. `ragged` is complete after the last batch; `totals` are found later."""

    location: Location
    batches: Callable[[], Iterable[Any]]
    below: list[UnreadPart]
    ragged: dict[str | None, DataError]
    caption: list[str]
    totals: dict[int, str] | None = None
    sums: dict[int, str] | None = None
    doubts: Sequence[Doubt] = ()


@dataclass(frozen=True, slots=True)
class _FewRows:
    """A small batch as an SQL relation. Importing Arrow would take far longer than reading these rows."""

    relation: str
    width: int


def _read(data: bytes, table: Table, file: str) -> _Read:
    batches, above, after = (rows_below if table.block is None else block_rows)(data, table, file)
    ragged = batches.ragged if isinstance(batches, RowsBelowHeader) else {}
    location = locate(data, table, file)
    return _Read(
        location, lambda: starmap(_batch, batches), _left_out(after, file), ragged, [*above, _notes(after)]
    )


def _load_clean(
    database: duckdb.DuckDBPyConnection, name: str, data: bytes, table: Table, path: Path, file: str,
    since: int, blank: Sequence[int],
) -> _Read | None:  # fmt: skip
    """Let the database read a clean text itself. None if it is not clean, or has notes below its rows."""
    import duckdb

    source = clean_relation(data, table, path)
    if source is None or rows_below(data, table, path.name)[2]:
        return None
    try:
        _insert_from(database, name, source, len(table.columns), since, blank)
    except duckdb.Error:
        return None
    if bounded_bytes(path) != data:  # the digest has to be that of the bytes that were read
        database.execute(f"DELETE FROM {name} WHERE rid > {since}")
        return None
    body = data[data.find(b"\n") :].lower()
    may_have_totals = any(word in body for word in _TOTAL_WORDS)
    return _Read(locate(data, table, file), list, [], {}, [], None if may_have_totals else {})


def _read_declared(data: bytes, table: Table, file: str, beside: Sequence[Table]) -> _Read:
    grid = grid_of(data, file, table.format, table.sheet, table.encoding)
    declared = read_declared(grid, table, beside, file)
    rows = dict(declared.rows())
    after = declared.ignored_lines
    sums = declared.sums()
    batches = [_batch([*rows], [*zip(*rows.values(), strict=True)])] if rows else []
    # Totals stay among the rows if a column marks them.
    is_marked = any(column.kind == "sums" for column in table.columns)
    totals = {} if is_marked else {row: next(filter(None, rows[row]), "") for row in sums}
    caption = [*declared.caption, _notes(after)]
    location = location_in(grid.sheet, file, {column.name: column.from_ for column in table.columns})
    return _Read(
        location, lambda: batches, _left_out(after, file), {}, caption, totals, sums, declared.doubts()
    )


def _left_out(lines: Sequence[Line], file: str) -> list[UnreadPart]:
    has_figures = any(line.wide and line.values and not NOTE.match(line.text) for line in lines)
    return [
        UnreadPart(
            "rows",
            file,
            "",
            "",
            line.number,
            line.cells[line.first][:80],
            len(lines),
            has_figures=has_figures,
        )
        for line in lines[:1]
    ]


def _notes(lines: Sequence[Line]) -> str:
    notes = "; ".join(printed(line) for line in lines if not line.values)
    return notes if len(notes) <= _MAX_NOTES else f"{notes[:_MAX_NOTES]}…"


class Spool:
    """Keeps the cells that a draft read in an anonymous temporary file, for its capture to reuse."""

    def __init__(self, folder: Path | None) -> None:
        self._file = tempfile.TemporaryFile(dir=folder)  # noqa: SIM115
        weakref.finalize(self, self._file.close)
        self._known: dict[object, _Read] = {}

    def read(self, data: bytes, table: Table, file: str) -> _Read:
        """Read a table's cells, unless the same bytes were read in the same way before."""
        layout = table.format, table.encoding, table.sheet, table.header_row, table.tenant_column
        block = table.block and (table.block, table.description.en)
        key = Digest.of(data), file, layout, block, tuple(column.name for column in table.columns)
        if key not in self._known:
            read = _read(data, table, file)
            loaders = [self._keep(batch) for batch in read.batches()]
            read.batches = lambda: (load() for load in loaders)
            self._known[key] = read
        return self._known[key]

    def _keep(self, batch: Any) -> Callable[[], Any]:
        """Store a batch, and return the function that loads it."""
        if isinstance(batch, _FewRows):
            return lambda: batch

        schema = batch.schema
        start = self._file.tell()
        size = self._file.write(batch.serialize())
        self._file.flush()

        file = self._file
        load = import_module("pyarrow.ipc").read_record_batch
        return lambda: load(os.pread(file.fileno(), size, start), schema)


def stage(
    database: duckdb.DuckDBPyConnection, name: str, root: Path, table: Table,
    fetched: RawColumns | None = None, spool: Spool | None = None, beside: Sequence[Table] = (),
) -> StagedTable:  # fmt: skip
    """Bring a table's raw rows into a database.

    Args:
        database: where they go, as a temporary relation of this name.
        name: the name of that relation.
        root: the folder of the catalogue.
        table: which columns are read.
        fetched: the rows, where a database sent them.
        spool: has the cells that were read before, and keeps those that are read now.
        beside: the other declared tables of its sheet.

    Raises:
        DataError: a file is gone, too large, or not what the table says.
    """
    staged = StagedTable(name)
    if table.format == "parquet":
        paths = files_of(root, table)
        _view(database, name, paths, table)
        staged.locations = [Location(path.relative_to(root).as_posix()) for path in paths]
        return staged
    columns = ", ".join(f"{quote(str(i))} VARCHAR" for i in range(len(table.columns)))
    database.execute(f"CREATE OR REPLACE TEMP TABLE {name} (rid BIGINT, {columns})")
    if fetched is not None:
        count = len(fetched.columns[0]) if fetched.columns else 0
        _insert(database, name, _batch(range(1, count + 1), fetched.columns))
        return staged
    named = [at for at, column in enumerate(table.columns) if column.of_file or column.is_of_sums]
    stored = replace(table, columns=tuple(c for at, c in enumerate(table.columns) if at not in named))
    for number, path in enumerate(files_of(root, table)):
        data = bounded_bytes(path)
        staged.digests.append(Digest.of(data))
        file = path.relative_to(root).as_posix()
        since = number * SPAN
        if table.layout is not None:
            read = _read_declared(data, table, file, beside)
        elif (clean := _load_clean(database, name, data, stored, path, file, since, named)) is not None:
            read = clean
        else:
            read = (_read if spool is None else spool.read)(data, stored, file)
        del data
        for batch in read.batches():
            _insert(database, name, batch, since, named)
        staged.locations.append(read.location)
        staged.ragged |= read.ragged
        staged.caption += read.caption
        staged.doubts += [replace(doubt, rows="") if number else doubt for doubt in read.doubts]
        staged.unread += [replace(rows, table=table.name) for rows in read.below]
        if table.tenant_column is None and (len(table.columns) > 1 or table.layout):
            if read.totals is None:
                read.totals = _totals(database, name, len(table.columns), since)
            totals = {since + row: label for row, label in read.totals.items()}
            staged.totals |= totals
            listed = f"rid {'NOT IN' if table.totals else 'IN'} ({', '.join(map(str, [0, *totals]))})"
            database.execute(f"DELETE FROM {name} WHERE rid > {since} AND {listed}")
            if totals and not table.totals:
                row, label = min(totals.items())
                staged.unread.append(UnreadPart("rows", file, table.name, "", row % SPAN, label, len(totals)))
        for at in named:
            fill(database, name, table, at, path, since, read.sums)
    return staged


def fill(
    database: duckdb.DuckDBPyConnection,
    name: str,
    table: Table,
    at: int,
    path: Path,
    since: int,
    declared: Mapping[int, str] | None = None,
) -> None:
    """Fill a derived column for the rows of one file. Subtotals are detected unless `declared` gives them."""
    if table.columns[at].of_file:
        value = "NULL" if (time := of_name(path.stem)) is None else literal(time[1])
    else:
        rows = figures_of(database, name, table, since) if table.tenant_column is None else []
        if declared is None:
            sums = {} if table.totals else sums_among(rows, by_label=table.block is not None)
        else:
            sums = {since + row: _shifted(parts, since) for row, parts in declared.items()}
        if table.columns[at].kind == "within":
            firsts, lasts, wholes = [*map(list, zip(*named_sums(rows, sums), strict=True))] or [[], [], []]
            spans = "SELECT unnest($1::BIGINT[]) a, unnest($2::BIGINT[]) z, unnest($3::VARCHAR[]) whole"
            paths = f"SELECT rid, string_agg(whole, '{PATH}' ORDER BY a - z, whole) path FROM {name}"
            paths += f" JOIN ({spans}) ON rid BETWEEN a AND z GROUP BY rid"
            update = f"UPDATE {name} SET {quote(str(at))} = path FROM ({paths}) p WHERE {name}.rid = p.rid"
            database.execute(update, [firsts, lasts, wholes])
            return
        value = f"list_extract({[*sums.values()]}::VARCHAR[], list_position({[*sums]}::BIGINT[], rid))"
    database.execute(f"UPDATE {name} SET {quote(str(at))} = {value} WHERE rid > {since}")


def _shifted(parts: str, since: int) -> str:
    return re.sub(r"\d+", lambda row: str(since + int(row[0])), parts)


def figures_of(
    database: duckdb.DuckDBPyConnection, name: str, table: Table, since: int = 0, limit: int = SPAN
) -> list[Row]:
    """Read the labels and a dozen figures of the first staged rows of one file, and of its last few."""
    own = [(quote(str(at)), column) for at, column in enumerate(table.columns) if not column.of_file]
    whole = next((cell for cell, column in own if table.is_laid_out and column.name in PART_OF), "NULL")
    labels = ", ".join(cell for cell, c in own if c.type == "text" and c.kind is None and cell != whole)
    figures = _NUMBERS.format(", ".join([cell for cell, column in own if column.is_figure][:12]))
    own_rows = f"FROM {name} WHERE rid BETWEEN {since} AND {since + SPAN}"
    rows = database.execute(
        f"SELECT rid, [{labels}], {figures}, {whole} {own_rows} "
        f"AND (rid < (SELECT min(rid) + {limit} {own_rows}) "
        f"OR rid > (SELECT max(rid) - 5 {own_rows})) ORDER BY rid"
    )
    return [_figure_row(*row) for row in rows.fetchall()]


def _figure_row(number: int, texts: list[Any], values: list[float | None], part_of: str | None) -> Row:
    labels = [str(text) for text in texts if text]
    figures = [value or 0.0 for value in values]
    finite = [figure if math.isfinite(figure) else 0.0 for figure in figures]
    return Row(number, labels, finite, part_of or "")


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


def _batch(rows: Sequence[int], texts: Sequence[Sequence[str | None]]) -> Any:
    is_small = 0 < len(rows) * len(texts) <= _FEW_CELLS
    if is_small and not any("\0" in cell for column in texts for cell in column if cell):
        return _few_rows(rows, texts)

    arrow: Any = import_module("pyarrow")  # costs a quarter of a second, and a kept capture needs none
    columns = {str(i): arrow.array(column, arrow.large_string()) for i, column in enumerate(texts)}
    return arrow.record_batch({"rid": arrow.array(rows, arrow.int64()), **columns})


def _few_rows(numbers: Sequence[int], columns: Sequence[Sequence[str | None]]) -> _FewRows:
    lists = [f"unnest({list(numbers)}::BIGINT[]) AS rid"]
    for at, column in enumerate(columns):
        cells = ", ".join("NULL" if cell is None else literal(cell) for cell in column)
        lists.append(f"unnest([{cells}]::VARCHAR[]) AS {quote(str(at))}")
    return _FewRows(f"(SELECT {', '.join(lists)})", len(columns))


def _insert(
    database: duckdb.DuckDBPyConnection, name: str, batch: Any, since: int = 0, blank: Sequence[int] = ()
) -> None:
    if isinstance(batch, _FewRows):
        _insert_from(database, name, batch.relation, batch.width, since, blank)
        return

    database.register("arriving", import_module("pyarrow").Table.from_batches([batch]))
    _insert_from(database, name, "arriving", batch.num_columns - 1, since, blank)
    database.unregister("arriving")


def _insert_from(
    database: duckdb.DuckDBPyConnection, name: str, source: str, width: int, since: int, blank: Sequence[int]
) -> None:
    cells = [quote(str(i)) for i in range(width)]
    filled = " OR ".join(f"trim({cell}, ' \t\r\n\u3000') NOT IN ('', '-')" for cell in cells) or "false"
    if cells:  # trimming is slow, and most rows begin with a digit or a letter
        filled = f"CASE WHEN {cells[0]} BETWEEN '0' AND '~' THEN true ELSE {filled} END"
    for at in blank:
        cells.insert(at, "NULL")
    database.execute(f"INSERT INTO {name} SELECT rid+{since}, {','.join(cells)} FROM {source} WHERE {filled}")


def _totals(database: duckdb.DuckDBPyConnection, name: str, width: int, since: int) -> dict[int, str]:
    """Find the totals among the rows from `since` on: each one's number in its file, and its label."""
    marks = r"\s　:：*＊※■●【】"
    joined = f"concat_ws('|', {', '.join(quote(str(i)) for i in range(width))})"
    first = f"regexp_replace(regexp_extract({joined}, '[^|{marks}][^|]*'), '[{marks}]', '', 'g')"
    labelled = database.execute(
        f"SELECT * FROM {name} WHERE regexp_full_match(lower({first}), '{TOTAL}') AND rid > {since}"
    ).fetchall()
    rows = [*(row for row in labelled if _is_total(row[1:])), *_sums(database, name, width, since)]
    labels = ([cell for cell in cells if cell] for _, *cells in rows)
    return {
        row[0] - since: next((cell for cell in label if re.search(MAYBE_TOTAL, cell)), label[0])
        for row, label in zip(rows, labels, strict=True)
    }


def _sums(database: duckdb.DuckDBPyConnection, name: str, width: int, since: int) -> list[Any]:
    """Find rows such as `East Total`, `関東 計` or an unlabelled last row whose figures sum other rows.

    The parts are the rows up to the next such row above or below, or all the other rows.
    """
    cells = [quote(str(i)) for i in range(width)]
    rows = f"FROM {name} WHERE rid > {since}"
    unlabelled = f"rid = (SELECT max(rid) {rows}) AND coalesce(trim({cells[0]}), '') = ''"
    suspect = f"(regexp_matches(concat_ws('|', {', '.join(cells)}), '{MAYBE_TOTAL}') OR {unlabelled})"
    if not database.execute(f"SELECT 1 {rows} AND {suspect} LIMIT 1").fetchall():
        return []
    sums = ", ".join(f"sum(numbers[{at + 1}]) FILTER (NOT suspect)" for at in range(width))
    typed = f"SELECT *, {suspect} suspect, {_NUMBERS.format(', '.join(cells))} numbers {rows}"
    marked = f"(SELECT *, sum(suspect::INT) OVER (ORDER BY rid) AS run FROM ({typed}))"
    grouped = f"SELECT run, count(*) FILTER (NOT suspect), {sums} FROM {marked} GROUP BY ROLLUP (run)"
    runs = {run: rest for run, *rest in database.execute(grouped).fetchall()}
    found: dict[Any, bool] = {}
    for run, own, *row in database.execute(
        f"SELECT run, numbers, rid, {', '.join(cells)} FROM {marked} WHERE suspect"
    ).fetchall():
        above = [runs[key] for key in range(run - 1, max(-1, run - 1 - _NESTED), -1) if key in runs]
        for count, *added in (runs[None], runs[run], *accumulate(above, _plus)):
            pairs = [(number, total) for number, total in zip(own, added, strict=True) if number]
            # Large figures are printed rounded, each by up to a half.
            equal: list[float] = [
                n for n, total in pairs if total and abs(n - total) < max(0.02, min(count / 2, n / 1000))
            ]
            large_matches = sum(abs(number) >= 100 for number in equal)
            if equal and (2 * len(equal) >= len(pairs) or large_matches > 1):
                proof = count > 1 and (max(map(abs, equal)) >= 10 or len(runs) > 3)
                found[tuple(row)] = proof or found.get(tuple(row), False)
    # A match with one row, a small sum, or only a few of many such labels could be chance.
    return list(found) if any(found.values()) and 2 * len(found) >= len(runs) - 2 else []


def _plus(sums: list[Any], more: list[Any]) -> list[Any]:
    return [sum(filter(None, pair)) for pair in zip(sums, more, strict=True)]


def _is_total(cells: Sequence[str | None]) -> bool:
    """Whether a row that begins with `Total` holds nothing else but numbers."""
    others = [cell for cell in cells if cell is not None and cell.strip()][1:]
    are_numbers = all(_STARTS_WITH_DIGIT.match(cell) or cell == NO_VALUE for cell in others)
    return bool(others) and are_numbers
