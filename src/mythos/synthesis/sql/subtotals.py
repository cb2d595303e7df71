"""Find subtotal rows that a query adds to their own parts, or counts or ranks among them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import partial
from itertools import chain
from typing import Any

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.errors import DataError
from mythos.synthesis.sql.pitfalls import ungrouped
from mythos.synthesis.sql.sandbox import MAX_ROWS, QuerySandbox
from mythos.synthesis.sql.trees import COMPARISONS, Tables, aggregates, excludes, folds, group_keys, inputs
from mythos.synthesis.tables.sums import ALL
from mythos.synthesis.terms import ROW_ID, Finding, quote


def mixed_subtotals(cells: QuerySandbox, scope: Scope, source: Tables) -> Iterator[str]:
    """Report tables whose subtotal rows are aggregated with their parts, or dropped by mistake."""
    if not isinstance(select := scope.expression, exp.Select):
        return
    for alias, table in source.items():
        for column in (column for column in table.columns if column.kind == "sums"):
            extra_columns = [
                f"{quote(alias)}.{ROW_ID} AS own_row",
                f"{quote(alias)}.{quote(column.name)} AS parts",
            ]
            try:
                mixes = _mixes(cells, select, {t.name.lower(): t for t in source.values()}, extra_columns)
                loses = _loses(cells, select, column.name, extra_columns)
            except DataError:
                mixes = True
                loses = False
            if loses:
                yield Finding(
                    f"The test of {quote(column.name)} drops a row that its label selects, and its parts.",
                    f"「{column.name}」の条件により、名前が該当する行がその内訳ごと除かれています。",
                )
            if mixes:
                yield Finding(
                    f"Sums of other rows of {table.name} are counted or ranked with those rows: "
                    f"{quote(column.name)} is NULL where a row is no sum.",
                    f"{table.name} の合計の行（「{column.name}」が空欄でない行）が、"
                    "その内訳と一緒に数えられています。",
                )


def unlike_total(cells: QuerySandbox, scope: Scope, source: Tables, tables: Tables) -> Iterator[str]:
    """Report a sum of all rows that contradicts the printed total, as when cells are withheld or misread."""
    select = scope.expression
    if len(source) != 1 or len(scope.selected_sources) != 1 or select.args.get("group"):
        return
    (table,) = source.values()
    marks = [column.name.lower() for column in table.columns if column.kind == "sums"]
    plain = [f"{quote(mark)} IS NULL" for mark in marks]
    tests = [*select.args["where"].find_all(exp.Predicate)] if select.args.get("where") else []
    tested_for_null = [test.this.name if isinstance(test, exp.Is) else "" for test in tests]
    if table.totals or tested_for_null != marks:
        return
    twin = tables.get(f"{table.name.lower()}_totals")
    places = [f"{quote(table.name)} WHERE NOT {test}" for test in plain]
    places += [quote(twin.name)] if twin and twin.totals else []
    columns = {call.this.name for call in scope.find_all(exp.Sum) if isinstance(call.this, exp.Column)}
    for name in map(quote, sorted(columns) if places else ()):
        with suppress(DataError):
            where = "".join(f" WHERE {test}" for test in plain)
            ((added,),) = cells.run(f"SELECT SUM({name}) FROM {quote(table.name)}{where}").rows
            rows = (cells.run(f"SELECT {name} FROM {place}", limit=MAX_ROWS).rows for place in places)
            totals = [float(n) for (n,) in chain(*rows) if isinstance(n, int | Decimal)]
            if isinstance(added, int | Decimal) and _contradict(totals, float(added)):
                yield Finding(
                    f"The sheet prints a total of {name} that is not the sum of its rows.",
                    f"{name} の行の和は、表に記載された合計と一致しません。",
                )


def _contradict(totals: Sequence[float], added: float) -> bool:
    """Tell whether a total is large enough to be the grand total, yet no total agrees with the sum."""
    agrees = any(abs(total - added) <= added / 2000 for total in (*totals, sum(totals)))
    return added > 0 and max(totals, default=0) > 0.9 * added and not agrees


def _rows(cells: QuerySandbox, extra_columns: Sequence[str], query: exp.Select, *keys: exp.Expr) -> list[Any]:
    """List the row number, the range of parts and the group keys of each row that a query reads."""
    result = cells.run(
        query.select(*extra_columns, *keys, dialect="duckdb").sql(dialect="duckdb"), limit=MAX_ROWS
    )
    if not result.complete:
        raise DataError("too many rows to tell")
    return [row[-2 - len(keys) :] for row in result.rows]


def _without(select: exp.Select, drops: Callable[[exp.Expr], bool]) -> exp.Select:
    """Make a query of the rows that a SELECT would read without some of its conditions."""
    rows = ungrouped(select)
    if rows.args.get("where"):
        for test in list(rows.args["where"].find_all(exp.Predicate)):
            if test.parent_select is rows and drops(test):
                (test.parent if isinstance(test.parent, exp.Not) else test).replace(exp.true())
    rows.set("expressions", [])
    return rows


def _loses(cells: QuerySandbox, select: exp.Select, mark: str, extra_columns: Sequence[str]) -> bool:
    """Tell whether `IS NULL` drops a requested subtotal, such as a city, whose parts are not selected."""

    def is_mark(test: exp.Expr) -> bool:
        return any(column.name == mark.lower() for column in test.find_all(exp.Column))

    where = select.args.get("where")
    labels = [text for text in where.find_all(exp.Literal) if text.is_string] if where else []
    if where is None or not is_mark(where) or all(map(excludes, labels)):
        return False
    named = _rows(
        cells, extra_columns, _without(select, lambda test: is_mark(test) or isinstance(test, COMPARISONS))
    )
    used = {
        row for row, _ in _rows(cells, extra_columns, _without(select, lambda t: isinstance(t, COMPARISONS)))
    }
    plain = [
        row for row, parts in _rows(cells, extra_columns, _without(select, lambda _: True)) if parts is None
    ]
    dropped = [_span(parts) for row, parts in named if parts not in {None, ALL} and row not in used]
    return any(row in span and row not in used for span in dropped for row in plain)


def _span(parts: str) -> range:
    first, last = map(int, parts.split("-"))
    return range(first, last + 1)


def _mixes(cells: QuerySandbox, select: exp.Select, tables: Tables, extra_columns: Sequence[str]) -> bool:
    rows = partial(_rows, cells, extra_columns)

    def by_amount(node: exp.Expr) -> bool:
        sides = (side for test in node.find_all(*COMPARISONS, exp.EQ) for side in test.iter_expressions())
        return any(c.is_figure for side in sides for c in inputs(side, tables))

    # A sum may pass a threshold that none of its parts reaches.
    chosen = _without(select, lambda _: False)
    offered = _without(select, by_amount)
    ranks = select.args.get("limit") is not None
    totals = [total for total in folds(select) if total.parent_select is select]
    for total in totals:
        keys = [] if ranks or isinstance(total.parent, exp.Window) else group_keys(select)
        own: list[exp.Expr] = [total.parent.expression.this] if isinstance(total.parent, exp.Filter) else []
        if isinstance(total, exp.CountIf):
            own.append(total.this)
        elif isinstance(total.this, exp.Case):
            own.append(exp.paren(total.this).neq(0))
        labelled = [test for test in own if not by_amount(test)]
        if _has_part(rows(chosen.where(*own), *keys), rows(offered.where(*labelled), *keys)):
            return True
    if totals or any(map(aggregates, select.selects)) or (not ranks and offered == chosen):
        return False
    shown = select.copy()
    shown.set("with_", chosen.args.get("with_"))
    return _has_part(rows(shown), rows(offered))


def _has_part(used: Sequence[Any], offered: Sequence[Any]) -> bool:
    """Tell whether a sum that is used has one of its parts among the rows of its group."""
    for _, parts, *group in (row for row in used if row[1] is not None):
        others = [row for row in offered if list(row[2:]) == group]
        if any(row[1] is None if parts == ALL else row[0] in _span(parts) for row in others):
            return True
    return False
