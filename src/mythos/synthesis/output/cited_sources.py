"""Fetches the sources of an answer for display: the rows behind a number, or the text around a quote.

The rows come from the same capture (the person's private copy) and pass the same SQL allow-list as the
number, so nobody sees a row that they could not have asked for. For a group, only its own rows are shown.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import sqlglot
from sqlglot import exp
from sqlglot.errors import SqlglotError

from mythos.errors import DataError
from mythos.synthesis.output.answers import rendered
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import group_keys
from mythos.synthesis.tables.staging import SPAN, files_of
from mythos.synthesis.terms import ROW_ID, Capture, Language, Result, Table, View
from mythos.synthesis.text.search import kept_text
from mythos.units import Digest

ROWS: Final = 20
REFS: Final = 60
AROUND: Final = 600
"""Bytes of a document before and after its quote."""


def opened(document: Mapping[str, Any], view: View, taken: Capture) -> dict[str, dict[str, Any]]:
    """Return the source material of each part of an answer, keyed by reference.

    Args:
        document: the JSON document of an answer.
        view: what the person who asked may see.
        taken: the capture it was answered from.

    Returns:
        `{"table", "columns", "rows", "numbers", "complete"}` for a cell, `{"before", "quote", "after"}` for a
        quote; at most `REFS` of them. What cannot be shown is left out; `refs` still says what it is.
    """
    sources: dict[str, dict[str, Any]] = {}
    rows_by_query: dict[str, dict[str, Any]] = {}
    language: Language = document["language"]
    with QuerySandbox(taken) as cells:
        for ref, source in list(document["refs"].items())[:REFS]:
            with suppress(DataError, SqlglotError, StopIteration):
                if "span" in source:
                    sources[ref] = _passage(source, view, taken.file.parent)
                elif "sql" in source:
                    sql = rows_query(source, taken)
                    if sql not in rows_by_query:
                        rows_by_query[sql] = _rows(
                            cells.run(sql, limit=ROWS), taken, view.catalog.root, language
                        )
                    if _are_all(rows_by_query[sql], source.get("rows")):
                        sources[ref] = rows_by_query[sql]
    return sources


def _are_all(result: Mapping[str, Any], counted: Any) -> bool:
    """Whether the row count matches the cell's, so that no unrelated rows are shown."""
    if not isinstance(counted, int):
        return True
    return len(result["rows"]) == counted if result["complete"] else counted > ROWS


def _passage(source: Mapping[str, Any], view: View, cache: Path) -> dict[str, Any]:
    document = next(d for d in view.documents if d.file == source["file"])
    data = kept_text(view, cache, document).text.encode()
    if str(Digest.of(data)) != source["capture"]:
        raise DataError(f"{document.file} changed since it was quoted", code="recheck")
    start, end = source["span"]
    before = data[max(0, start - AROUND) : start].decode(errors="ignore")
    after = data[end : end + AROUND].decode(errors="ignore")
    return {"before": before, "quote": data[start:end].decode(), "after": after}


def rows_query(source: Mapping[str, Any], taken: Capture) -> str:
    """Build the query for a cell's source rows: its own query without the aggregate, limited to its group.

    Raises:
        DataError: the cell's query has no such rows (it joins itself, or is more than one SELECT).
    """
    tree = sqlglot.parse_one(source["sql"], read="duckdb")
    origin = tree.args.get("from_")
    if not isinstance(tree, exp.Select) or origin is None or tree.find(exp.Subquery, exp.CTE, exp.Union):
        raise DataError("the rows below this query cannot be shown", code="query")
    named: exp.Table = origin.this
    table = next(table for table in taken.tables if table.name.lower() == named.name.lower())
    columns = [
        exp.column(ROW_ID, named.alias_or_name, quoted=True).as_(f"{ROW_ID}:{table.name}", quoted=True)
    ]
    referenced = {column.name.lower() for column in tree.find_all(exp.Column)}
    first = (*table.primary_key, *(c.name for c in table.columns if c.name.lower() in referenced))
    names = dict.fromkeys((*first, *(c.name for c in table.columns)))
    shown = {c.name for c in table.columns}
    columns += [exp.column(name, named.alias_or_name, quoted=True) for name in names if name in shown]
    query = exp.select(*columns).from_(named.copy())
    for join in tree.args.get("joins") or ():
        query.append("joins", join.copy())
    if (where := tree.args.get("where")) is not None:
        query = query.where(where.this.copy())
    group = tree.args.get("group")
    if group is not None and source.get("keys"):
        for key, text in zip(group_keys(tree), source["keys"], strict=True):
            cell = exp.cast(key.copy(), "VARCHAR")
            query = query.where(cell.is_(exp.null()) if text is None else cell.eq(exp.Literal.string(text)))
    elif isinstance(source.get("rows"), list):
        own = [row for name, row in source["rows"] if name == table.name]
        row_id = exp.column(ROW_ID, named.alias_or_name, quoted=True)
        query = query.where(row_id.isin(*own))
    return query.sql(dialect="duckdb")


def _rows(result: Result, taken: Capture, root: Path, language: Language) -> dict[str, Any]:
    numbers = [dict(ids) for ids in result.row_ids]
    table = next((table for table in taken.tables if numbers and table.name in numbers[0]), None)
    units = {column.name: column.unit for column in table.columns} if table else {}
    files = files_of(root, table) if table is not None and table.several else []
    rows = [
        [rendered(value, units.get(name), language) for name, value in zip(result.columns, row, strict=True)]
        for row in result.rows
    ]
    return {
        "table": "" if table is None else table.name,
        "columns": list(result.columns),
        "rows": rows,
        "numbers": [_place(next(iter(ids.values()), None), files) for ids in numbers],
        "complete": result.complete,
    }


def place_of(table: Table) -> str:
    """Describe a table's location: its file, with the sheet or the page."""
    page = f"p. {table.page}" if table.page and table.sheet != f"page {table.page}" else ""
    return ", ".join(filter(None, (table.file, table.sheet, page)))


def _place(row: int | None, files: Sequence[Path]) -> int | str | None:
    """A row's number, with its file name if the table has several files."""
    return row if row is None or not files else f"{files[row // SPAN].name}: {row % SPAN}"
