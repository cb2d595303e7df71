"""Find which cells of a table a query could have used, so that a remark about other cells is not shown."""

from __future__ import annotations

from collections.abc import Iterator

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.layout.addresses import row_ranges
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import column_of, sources
from mythos.synthesis.terms import ROW_ID, Table


def columns_used(query: exp.Expr, table: Table) -> set[str]:
    """Name the columns of a table that a query mentions; a star mentions all of them."""
    if any(select.is_star for select in query.find_all(exp.Select)):
        return {column.name for column in table.columns}
    named = {node.name.lower() for node in query.find_all(exp.Column)}
    return {column.name for column in table.columns if column.name.lower() in named}


def label_filters(query: exp.Expr, table: Table, without: str = "") -> Iterator[exp.Select]:
    """For each place where a query reads a table, make a query of the rows that its labels select there.

    Conditions on figures, and on the column `without`, are dropped: a row that fails such a condition may
    fail it only because it was misread.
    """
    own = {table.name.lower(): table}

    def tests_label(test: exp.Expr) -> bool:
        columns = [column_of(node, own) for node in test.find_all(exp.Column)]
        is_label = (column and not column.is_figure and column.name != without for column in columns)
        return bool(columns) and all(is_label) and test.find(exp.Query) is None

    for select in query.find_all(exp.Select):
        where = select.args.get("where")
        tests = (
            []
            if where is None
            else [*where.this.flatten()]
            if isinstance(where.this, exp.And)
            else [where.this]
        )
        places = [s for s in sources(select) if isinstance(s, exp.Table) and s.name.lower() in own]
        # In an outer join, and in a join of the table with itself, a row counts even if it fails a condition.
        has_outer_join = any(join.side for join in select.args.get("joins") or ())
        is_simple = len(places) == 1 and not has_outer_join
        for place in places:
            kept = [test.copy() for test in tests if is_simple and tests_label(test)]
            yield exp.select("1").from_(place.copy()).where(*kept)


def reaches_rows(cells: QuerySandbox, query: exp.Expr, table: Table, rows: str, without: str = "") -> bool:
    """Tell whether a query could have used one of these rows. If the test fails, assume that it could."""
    if not rows:
        return True
    listed = " OR ".join(f"{ROW_ID} BETWEEN {span[0]} AND {span[-1]}" for span in row_ranges(rows))
    try:
        probes = (rows.where(listed).limit(1) for rows in label_filters(query, table, without))
        return any(cells.run(probe.sql(dialect="duckdb")).rows for probe in probes)
    except (DataError, RecursionError):
        return True
