"""Run a query with exact quotients, tracing each result row to its source rows.

DuckDB divides in floating point. So for each quotient or mean in the output, helper columns fetch the
dividend and divisor (`SUM(amount)` and `COUNT(amount)` for `AVG(amount)`), and the division is done here
exactly. Other helper columns fetch each group's keys and row count, or the source row numbers. Where no
column can be added (UNION, DISTINCT, a quotient in a subquery), floating-point results are rounded to
`_DIGITS` digits, which are all correct.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from decimal import ROUND_HALF_EVEN, ROUND_HALF_UP, Context, Decimal
from fractions import Fraction
from typing import Final, cast

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.gate import parse
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import aggregates, group_keys, origin, resolve, selected, sources
from mythos.synthesis.terms import ROW_ID, Capture, Column, Table, Value
from mythos.units import Digest

_DIGITS: Final = 12
_BINARY: Final = Context(prec=_DIGITS, rounding=ROUND_HALF_EVEN)
_WIDE: Final = Context(prec=34, rounding=ROUND_HALF_EVEN)
_SIGNS: Final = {"Div": "/", "Mul": "*", "Add": "+", "Sub": "-"}
_OPERATIONS: Final[dict[str, Callable[[Fraction, Fraction], Fraction]]] = {
    "Div": Fraction.__truediv__,
    "Mul": Fraction.__mul__,
    "Add": Fraction.__add__,
    "Sub": Fraction.__sub__,
}
MAX_TIED: Final = 10
_HELPER: Final = "beside "
"""The prefix of the helper columns' names."""

Formula = int | tuple[str, "Formula", "Formula"]
"""The index of a helper column, or an operation with its two operands."""
_Wrap = Callable[[exp.Expr], exp.Expr]


@dataclass(frozen=True, slots=True)
class Row:
    """One row of a result.

    Attributes:
        rows: the number of its source rows, or those rows as (table, row number); None if unknown.
        keys: the texts of its group's keys, one for each of the query's GROUP BY.
        made: for each value that is a quotient, its calculation, such as `1234 / 5`.
    """

    values: tuple[Value, ...]
    rows: int | tuple[tuple[str, int], ...] | None = None
    keys: tuple[str | None, ...] = ()
    made: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class TracedResult:
    """The result of a query, with the source of each row.

    Attributes:
        tree: the parsed query, with the current date replaced by the catalogue's `today`.
        complete: whether these are all rows.
    """

    tree: exp.Query
    capture: Digest
    columns: tuple[str, ...]
    rows: tuple[Row, ...]
    complete: bool
    count: int | None = None
    """How many rows the query gives in all, if `rows` holds only the first of them."""

    @property
    def outputs(self) -> list[exp.Expr]:
        """The expression of each column, also where the query has a star."""
        if not self.tree.is_star:
            return self.tree.selects
        return self.tree.select(*map(exp.column, self.columns), append=False).selects

    @property
    def sql(self) -> str:
        """The query's text."""
        return self.tree.sql(dialect="duckdb", comments=False)


def parsed(sql: str, today: date) -> exp.Query:
    """Parse one query in DuckDB's dialect, and replace the current date in it with `today`.

    Raises:
        DataError: not one query; `code` is `gate`.
    """
    day = exp.cast(exp.Literal.string(today.isoformat()), "DATE")

    def dated(node: exp.Expr) -> exp.Expr:
        if isinstance(node, exp.Anonymous) and node.name.lower() == "age" and len(node.expressions) == 1:
            node.set("expressions", [day.copy(), *node.expressions])
        if isinstance(node, exp.UnixToTime) and not isinstance(node.parent, exp.Cast):
            return exp.cast(node, "TIMESTAMP")  # cells have no time zone
        now = isinstance(node, exp.CurrentDate | exp.CurrentTimestamp)
        now = now or (isinstance(node, exp.Anonymous) and node.name.lower() in {"now", "today"})
        return day.copy() if now else node

    return cast("exp.Query", parse(sql).transform(dated))


def compute(tree: exp.Query, cells: QuerySandbox, *, limit: int = 1_000) -> TracedResult:
    """Run a query over the caller's rows.

    Raises:
        DataError: the query is not allowed, is invalid, or needs too much time or memory; see `code`.
    """
    columns = _columns(tree)
    if isinstance(tree, exp.Select) and columns:
        helpers = _HelperColumns(tree, cells.capture)
        if helpers.made or helpers.ids:
            with suppress(DataError):
                result = cells.run(helpers.query().sql(dialect="duckdb"), limit=limit)
                rows = tuple(
                    helpers.row(row, ids)
                    for row, ids in zip(result.rows, result.row_ids or [()] * len(result.rows), strict=True)
                )
                return TracedResult(tree, result.capture, columns, rows, result.complete)
    result = cells.run(tree.sql(dialect="duckdb"), limit=limit)
    rows = tuple(Row(tuple(map(_rounded, row))) for row in result.rows)
    return TracedResult(tree, result.capture, result.columns, rows, result.complete)


def tied(tree: exp.Query, cells: QuerySandbox) -> int:
    """How many rows a LIMIT cuts off that rank equal with the last one kept; at most `MAX_TIED`."""
    order = tree.args.get("order")
    limit = tree.args.get("limit")
    if not isinstance(tree, exp.Select) or order is None or limit is None or not limit.expression.is_int:
        return 0
    keys = [selected(key.this, tree).copy() for key in order.expressions]
    if aggregates(keys[0]):  # ordering equal totals by name does not rank them
        keys = list(filter(aggregates, keys))
    elif len(keys) > 1:  # nor does ordering equal prices by name or id
        tables = {table.name.lower(): table for table in cells.capture.tables}
        places = [resolve(origin(selected(key.this, tree)), tables) for key in order.expressions]
        if places[0] is None or places[0][1].type in {"integer", "decimal"}:
            names = [place and _is_name_or_key(*place) for place in places]
            keys = [keys[0], *(key for key, is_name in zip(keys[1:], names[1:], strict=True) if not is_name)]
    kept = int(limit.expression.name)
    with suppress(DataError):
        rows = cells.run(tree.select(*keys).limit(kept + MAX_TIED).sql(dialect="duckdb")).rows
        return sum(row[-len(keys) :] == rows[kept - 1][-len(keys) :] for row in rows[kept:])
    return 0


def _is_name_or_key(table: Table, column: Column) -> bool:
    return column.is_text or column.name in table.primary_key


def _columns(tree: exp.Query) -> tuple[str, ...]:
    """Return the output column names, or nothing for `SELECT *`."""
    if tree.is_star:
        return ()
    return tuple(p.alias_or_name or p.sql(dialect="duckdb") for p in tree.selects)


def _rounded(value: Value) -> Value:
    """Round away the spurious digits of a floating-point result."""
    if not isinstance(value, Decimal) or len(value.as_tuple().digits) <= _DIGITS:
        return value
    return value if -int(value.as_tuple().exponent) < _DIGITS - 3 else _plain(_BINARY.plus(value))


def _plain(value: Decimal) -> int | Decimal:
    whole = value.to_integral_value()
    return int(whole) if value == whole else value.normalize(_WIDE)


class _HelperColumns:
    """Helper columns added to a query's own."""

    def __init__(self, tree: exp.Select, taken: Capture) -> None:
        self._tree = tree
        self._own = len(tree.expressions)
        self.made: list[exp.Expr] = []
        shown = [p.unalias() for p in tree.expressions]
        grouped = tree.args.get("group") is not None
        folded = grouped or any(aggregates(p) for p in shown)
        self._formulas: list[Formula | None] = [None] * self._own
        self._count: int | None = None
        self._keys: list[int] = []
        self.ids: list[exp.Expr] = []
        if tree.args.get("distinct") is not None:
            return
        for at, one in enumerate(shown):
            if _divides(one) and (aggregates(one) or not folded):
                self._formulas[at] = self._of(one)
        if folded:
            self._count = self._add(exp.Count(this=exp.Star()))
            self._keys = [self._add(exp.cast(key, "VARCHAR")) for key in group_keys(tree)]
        else:
            self.ids = list(_row_ids(tree, taken))

    def query(self) -> exp.Select:
        """Return the query with the helper columns."""
        made = [exp.alias_(one, f"{_HELPER}{at}", quoted=True) for at, one in enumerate(self.made)]
        return self._tree.copy().select(*made, *self.ids, copy=False)

    def row(self, row: Sequence[Value], ids: Sequence[tuple[str, int]]) -> Row:
        """Build a result row from the query's own columns and the helper columns."""
        helpers = row[self._own :]
        values = [_exactly(formula, helpers, row[at]) for at, formula in enumerate(self._formulas)]
        keys = tuple(None if helpers[at] is None else str(helpers[at]) for at in self._keys)
        rows = tuple(ids) or None if self._count is None else int(str(helpers[self._count]))
        made = tuple(
            "" if formula is None else _describe_formula(formula, helpers) for formula in self._formulas
        )
        return Row(tuple(values), rows, keys, made)

    def _add(self, one: exp.Expr) -> int:
        self.made.append(one.copy())
        return len(self.made) - 1

    def _of(self, one: exp.Expr) -> Formula:
        match one:
            case exp.Paren():
                return self._of(one.this)
            case exp.Round() if one.args.get("decimals") is None or one.args["decimals"].is_int:
                return ("round", self._of(one.this), int(str(one.args.get("decimals") or 0)))
            case exp.Filter() if isinstance(one.this, exp.Avg):
                where = one.expression
                return self._mean(one.this.this, lambda each: exp.Filter(this=each, expression=where.copy()))
            case exp.Avg():
                return self._mean(one.this, lambda each: each)
            case exp.Div() | exp.Add() | exp.Sub() | exp.Mul() if _divides(one):
                return (type(one).__name__, self._of(one.this), self._of(one.expression))
            case _:
                return self._add(one)

    def _mean(self, of: exp.Expr, wrapped: _Wrap) -> Formula:
        total = exp.Sum(this=of.copy())
        count = exp.Count(this=of.copy())
        return ("Div", self._add(wrapped(total)), self._add(wrapped(count)))


def _divides(one: exp.Expr) -> bool:
    return one.find(exp.Div, exp.Avg) is not None


def _row_ids(tree: exp.Select, taken: Capture) -> list[exp.Expr]:
    names = {table.name.lower(): table.name for table in taken.tables}
    row_ids: dict[str, exp.Expr] = {}
    for source in sources(tree):
        if not isinstance(source, exp.Table) or source.name.lower() not in names:
            return []
        name = names[source.name.lower()]
        column = exp.column(ROW_ID, source.alias_or_name, quoted=True)
        row_ids.setdefault(name, column.as_(f"{ROW_ID}:{name}", quoted=True))
    return list(row_ids.values())


def _exactly(formula: Formula | None, helpers: Sequence[Value], approximate: Value) -> Value:
    exact = None if formula is None else _fraction(formula, helpers)
    return _rounded(approximate) if exact is None else _plain(_decimal(exact))


def _decimal(value: Fraction) -> Decimal:
    return _WIDE.divide(Decimal(value.numerator), Decimal(value.denominator))


def _describe_formula(formula: Formula, helpers: Sequence[Value]) -> str:
    if isinstance(formula, int):
        return str(helpers[formula])
    name, left, right = formula
    if name == "round":
        return f"round({_describe_formula(left, helpers)}, {right})"
    sides = [_describe_formula(side, helpers) for side in (left, right)]
    return f" {_SIGNS[name]} ".join(f"({side})" if " " in side else side for side in sides)


def _fraction(formula: Formula, helpers: Sequence[Value]) -> Fraction | None:
    if isinstance(formula, int):
        value = helpers[formula]
        return Fraction(value) if isinstance(value, int | Decimal) else None
    name, left, right = formula
    one = _fraction(left, helpers)
    if name == "round":
        step = Decimal(1).scaleb(-int(str(right)))  # SQL rounds halves away from zero, Python to even
        return (
            None if one is None else Fraction(_decimal(one).quantize(step, ROUND_HALF_UP, Context(prec=999)))
        )
    other = _fraction(right, helpers)
    if one is None or other is None or (name == "Div" and other == 0):
        return None
    return _OPERATIONS[name](one, other)
