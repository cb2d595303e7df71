"""Find the rows and columns of tables that a query reads, through its joins, unions and subqueries."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from sqlglot import exp
from sqlglot.optimizer.merge_subqueries import merge_subqueries
from sqlglot.optimizer.scope import traverse_scope

from mythos.errors import DataError
from mythos.synthesis.gate import qualified
from mythos.synthesis.sql.pitfalls import ungrouped
from mythos.synthesis.sql.sandbox import MAX_ROWS, QuerySandbox
from mythos.synthesis.sql.trees import aggregates
from mythos.synthesis.tables.staging import SPAN
from mythos.synthesis.terms import ROW_ID, Column, Table, Value, quote

_MAX_RUNS: Final = 6
"""Rows that lie in more runs than this are described by their first row, their last row and their count."""


@dataclass(frozen=True, slots=True)
class RowRange:
    """`count` rows of one file, from `first` to `last`. These are row numbers of the capture."""

    first: int
    last: int
    count: int


@dataclass(frozen=True, slots=True)
class RowsRead:
    """What one SELECT reads of one table.

    Attributes:
        columns: the columns that it names.
        ranges: where the rows lie that meet its conditions.
        is_exact: False if a condition depends on an outer query, so that it may use only some of these rows.
        row_numbers: a query of those rows' numbers, in a column `own_row`.
    """

    table: Table
    columns: tuple[Column, ...]
    ranges: tuple[RowRange, ...]
    is_exact: bool
    row_numbers: str

    @property
    def count(self) -> int:
        """The number of rows."""
        return sum(own.count for own in self.ranges)

    def cells(self, sandbox: QuerySandbox, columns: Sequence[Column]) -> list[tuple[int, Sequence[Value]]]:
        """Fetch some columns of the rows, each row with its number."""
        names = "".join(f", {quote(column.name)}" for column in columns)
        rows = f"{quote(self.table.name)} WHERE {ROW_ID} IN ({self.row_numbers})"
        result = sandbox.run(f"SELECT {ROW_ID} AS own_row{names} FROM {rows} ORDER BY 1")
        return [(int(str(number)), values) for number, *values in result.rows]


def rows_read(query: exp.Query, sandbox: QuerySandbox) -> Iterator[RowsRead]:
    """List what a query reads itself, or through earlier steps that only select rows.

    Raises:
        DataError: a query for the rows cannot be run.
    """
    tables = {table.name.lower(): table for table in sandbox.capture.tables}
    merged = merge_subqueries(qualified(query, sandbox.capture.tables))

    for scope in traverse_scope(merged):
        select = scope.expression
        if not isinstance(select, exp.Select) or _is_in_earlier_step(select, merged):
            continue

        for alias, (_, source) in scope.selected_sources.items():
            if isinstance(source, exp.Table) and (table := tables.get(source.name.lower())):
                named = {column.name.lower() for column in scope.columns if column.table == alias}
                columns = tuple(column for column in table.columns if column.name.lower() in named)
                yield _read(select, source, table, columns, sandbox)


def _is_in_earlier_step(select: exp.Select, query: exp.Query) -> bool:
    return any(node is select for step in query.ctes for node in step.find_all(exp.Select))


def _read(
    select: exp.Select, source: exp.Table, table: Table, columns: tuple[Column, ...], sandbox: QuerySandbox
) -> RowsRead:
    own_row = exp.column(ROW_ID, source.alias_or_name, quoted=True)
    rows = ungrouped(select).select(own_row.as_("own_row"), append=False).distinct()
    rows = rows.where(own_row.is_(exp.null()).not_(), *_picked_by_aggregates(select))
    try:
        sql = rows.sql(dialect="duckdb")
        return RowsRead(table, columns, _ranges(sql, sandbox), is_exact=True, row_numbers=sql)
    except DataError:
        rows = exp.select(own_row.as_("own_row")).from_(source.copy()).where(*_own_conditions(select, source))
        sql = rows.sql(dialect="duckdb")
        return RowsRead(table, columns, _ranges(sql, sandbox), is_exact=False, row_numbers=sql)


def _picked_by_aggregates(select: exp.Select) -> list[exp.Expr]:
    """Give the condition on which a row counts, if every aggregate has one, as `MAX(CASE WHEN …)` does."""
    calls = [call for call in select.find_all(exp.AggFunc) if call.parent_select is select]
    conditions = [_condition_of(call) for call in calls]
    if not any(map(aggregates, select.selects)) or None in conditions:
        return []
    return [exp.or_(*(condition.copy() for condition in conditions if condition is not None))]


def _condition_of(call: exp.Expr) -> exp.Expr | None:
    if isinstance(call.parent, exp.Filter):
        return call.parent.expression.this

    case = call.this
    if not isinstance(case, exp.Case) or case.this is not None:
        return None

    default = case.args.get("default")
    adds_nothing = isinstance(call, exp.Sum) and default == exp.Literal.number(0)
    if default is None or isinstance(default, exp.Null) or adds_nothing:
        return exp.or_(*(branch.this for branch in case.args["ifs"]))
    return None


def _own_conditions(select: exp.Select, source: exp.Table) -> Iterator[exp.Expr]:
    """List the conditions of a SELECT that concern nothing but this source."""
    where = select.args.get("where")
    if where is None:
        return

    for test in where.this.flatten() if isinstance(where.this, exp.And) else [where.this]:
        aliases = {column.table for column in test.find_all(exp.Column)}
        if aliases == {source.alias_or_name} and test.find(exp.Query) is None:
            yield test.copy()


def _ranges(row_numbers: str, sandbox: QuerySandbox) -> tuple[RowRange, ...]:
    """Describe rows by their unbroken runs if those are few, and else by one range for each file."""
    summary = "SELECT MIN(own_row), MAX(own_row), COUNT(*) FROM ({}) AS own_rows GROUP BY {} ORDER BY 1"
    run = "own_row - ROW_NUMBER() OVER (ORDER BY own_row) AS run"
    numbered = f"SELECT own_row, {run} FROM ({row_numbers}) AS numbers"

    result = sandbox.run(summary.format(numbered, "run"), limit=_MAX_RUNS)
    if not result.complete:
        result = sandbox.run(summary.format(row_numbers, f"own_row // {SPAN}"), limit=MAX_ROWS)
    return tuple(RowRange(*(int(str(value)) for value in row)) for row in result.rows)
