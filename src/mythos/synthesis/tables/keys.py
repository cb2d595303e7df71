"""Infers the primary and foreign keys of tables from their column names and cells.

Equal names are not enough for a foreign key: the values of one column must occur in the other. A column that
only numbers the rows of its own file is not a key.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Any, Final

from mythos.synthesis.terms import ForeignKey, Table, quote
from mythos.synthesis.values import fold

FirstRow = Callable[[str], Sequence[Any]]
"""Runs a query of the raw rows, and returns the first row of its result."""
_KEY: Final = re.compile(r"(?:id|code|cd|key|no|number|コード|番号)$")
_ROW_NUMBER: Final = frozenset("no no. # № index idx row rownum rownumber 連番 番号 項番 通番".split())
"""Names of columns that may only count the rows of their file."""
_MIN_MATCHED: Final = 0.9
"""The share of a foreign key's distinct values that must exist. A few may refer to deleted rows."""

_DENSE: Final = 10
"""The largest average gap between serial numbers. Amounts lie further apart."""


@dataclass(frozen=True, slots=True)
class _Key:
    """A column without blanks or duplicates."""

    table: Table
    column: str
    cell: str
    rows: str
    count: int


def with_keys(first_row: FirstRow, tables: Sequence[Table], rows: Mapping[str, str]) -> tuple[Table, ...]:
    """The tables with the primary and foreign keys that their cells show.

    Args:
        first_row: runs a query of the raw rows.
        tables: the drafted tables.
        rows: the relation of each table's raw rows.
    """
    tables = [_numbered(first_row, table, rows[table.name]) for table in tables]
    keys = [key for table in tables for key in _keys(first_row, table, rows[table.name])]
    made: list[Table] = []
    for table in tables:
        foreign: list[ForeignKey] = []
        for at, column in enumerate(table.columns):
            if column.type not in {"code", "integer", "text"}:
                continue
            if owner := _owner(first_row, table, column.name, rows[table.name], quote(str(at)), keys):
                foreign.append(ForeignKey(column.name, owner.table.name, owner.column))

        referring = {key.column for key in foreign}
        own = next((key.column for key in keys if key.table is table and key.column not in referring), None)
        key = _by_year(first_row, table, rows[table.name]) or (() if own is None else (own,))
        made.append(replace(table, primary_key=key, foreign_keys=tuple(foreign)))

    referred = {(key.table, key.references) for table in made for key in table.foreign_keys}
    for at, table in enumerate(made):
        if referenced := [column for name, column in referred if name == table.name]:
            made[at] = replace(table, primary_key=(referenced[0],))
    return tuple(made)


def _numbered(first_row: FirstRow, table: Table, rows: str) -> Table:
    """Retype a first column such as `order` in `orders` as a code if it holds serial numbers."""
    first = table.columns[0] if table.columns else None
    if first is None or first.type != "integer" or first.unit is not None or first.kind is not None:
        return table
    if _plain(first.name) == _plain(table.name) or _plain(first.name) != _singular(table.name):
        return table
    number = f"TRY_CAST({quote(str(0))} AS BIGINT)"
    count, different, least, most = first_row(
        f"SELECT count(*), count(DISTINCT {number}), min({number}), max({number}) FROM {rows}"
    )
    if not count or different != count or most - least >= count * _DENSE:
        return table
    return replace(table, columns=(replace(first, type="code", adds_up=None), *table.columns[1:]))


def _by_year(first_row: FirstRow, table: Table, rows: str) -> tuple[str, ...]:
    """Return a category column and a year column if together they identify each row, as in statistics.

    This key is preferred to a row number, which would hide that the rows repeat for each year.
    """
    years = [at for at, column in enumerate(table.columns) if column.kind == "year"]
    kinds = [at for at, column in enumerate(table.columns) if column.type == "text"]
    if len(years) == 1:
        for at in kinds:
            kind = quote(str(at))
            year = quote(str(years[0]))
            count, pairs, categories, year_count = first_row(
                f"SELECT count(*), count(DISTINCT ({kind}, {year})), count(DISTINCT {kind}), "
                f"count(DISTINCT {year}) FROM {rows}",
            )
            if count == pairs == categories * year_count and min(categories, year_count) > 1:
                return table.columns[at].name, table.columns[years[0]].name
    return ()


def _keys(first_row: FirstRow, table: Table, rows: str) -> list[_Key]:
    """The columns of a table that could be its key, the likeliest first."""
    candidates: list[_Key] = []
    for at, column in enumerate(table.columns):
        if column.type != "code" or (at and not _is_called(column.name, table.name)):
            continue
        cell = quote(str(at))
        number = f"TRY_CAST({cell} AS BIGINT)" if _plain(column.name) in _ROW_NUMBER else "NULL"
        count, filled, different, least, most = first_row(
            f"SELECT count(*), count({cell}), count(DISTINCT {cell}), min({number}), max({number}) "
            f"FROM {rows}",
        )
        counts_rows = _plain(column.name) in _ROW_NUMBER and least in {0, 1} and most - least + 1 == count
        if count and count == filled == different and not counts_rows:
            candidates.append(_Key(table, column.name, cell, rows, count))
    return candidates


def _owner(
    first_row: FirstRow, table: Table, name: str, rows: str, cell: str, keys: Sequence[_Key]
) -> _Key | None:
    """The one key of another table that a column refers to, by its name and by its cells."""
    own = next((key for key in keys if key.table is table and key.column == name), None)
    near = [key for key in keys if key.table is not table and _refers(name, key)]
    if own is not None:  # if tables share a key, the best-ranked one is the parent
        near = [key for key in near if _rank(key) > _rank(own)]
    matching = [key for key in near if _share(first_row, rows, cell, key) >= _MIN_MATCHED]
    best = sorted(matching, key=_rank, reverse=True)
    if not best or (len(best) > 1 and _rank(best[0]) == _rank(best[1])):
        return None
    return best[0]


def _refers(name: str, key: _Key) -> bool:
    """Whether a column is named as another table or its key, perhaps after a role: `home_store_id`."""
    plain = _plain(name)
    other = _plain(key.column)
    if _KEY.sub("", plain) == "":  # `id` is each table's own
        return False
    with_role = _KEY.sub("", other) != "" and fold(name).lower().endswith(f"_{fold(key.column).lower()}")
    return plain == other or with_role or _is_called(name, key.table.name)


def _rank(key: _Key) -> tuple[bool, bool, int]:
    """Rank a table as the parent of its key: named after it, without dates, and with the most rows."""
    dated = any(column.type in {"date", "timestamp"} for column in key.table.columns)
    return _is_called(key.column, key.table.name), not dated, key.count


@lru_cache(maxsize=65536)
def _is_called(column: str, table: str) -> bool:
    """Whether a column is named for the things of a table: `customer_id` for `customers`."""
    names = {_plain(table), _singular(table), _singular(table.rpartition("_")[2])}
    return _KEY.sub("", _plain(column)) in names - {""}


def _singular(table: str) -> str:
    plain = _plain(table)
    return re.sub(r"ies$", "y", plain) if plain.endswith("ies") else re.sub(r"(?<=ss|sh|ch)es$|s$", "", plain)


@lru_cache(maxsize=4096)
def _plain(name: str) -> str:
    return re.sub(r"[\s_.-]", "", fold(name).lower()) or fold(name)


def _share(first_row: FirstRow, rows: str, cell: str, key: _Key) -> float:
    """The share of a column's distinct values that occur in a key."""
    own = f"(SELECT DISTINCT trim(CAST({cell} AS VARCHAR)) AS it FROM {rows} WHERE {cell} IS NOT NULL)"
    other = f"(SELECT trim(CAST({key.cell} AS VARCHAR)) FROM {key.rows})"
    count, matched = first_row(f"SELECT count(*), count(*) FILTER (it IN {other}) FROM {own} WHERE it <> ''")
    return matched / count if count else 0.0
