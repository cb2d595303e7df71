"""Describe each step of a query as a table, so that the checks of tables apply to steps unchanged.

A step that only selects and joins rows is merged into the query that reads it. Any other, such as one that
groups, becomes a table with the units and the key that follow from its query. Each of its rows has a number,
and each column that it merely passes on keeps the number of the row that it came from.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final, cast

from sqlglot import exp
from sqlglot.optimizer.eliminate_subqueries import eliminate_subqueries
from sqlglot.optimizer.merge_subqueries import merge_subqueries

from mythos.synthesis.gate import MAX_NODES
from mythos.synthesis.sql.omissions import called
from mythos.synthesis.sql.quantities import unit_of
from mythos.synthesis.sql.trees import Tables, aggregates, group_keys, inputs, resolve, sources
from mythos.synthesis.tables.columns import adds_up, counts_population
from mythos.synthesis.terms import ROW_ID, AddsUp, Column, Table, Words

Place = tuple[str, str]
_PICKS_ONE: Final = (exp.Min, exp.Max, exp.AnyValue)
_PICKS_A_TIME: Final = (exp.Window, exp.Limit, exp.Max, exp.Min, exp.ArgMax, exp.ArgMin, exp.Subquery)


class StepTables:
    """The steps of one query, whose columns must all name their tables.

    Attributes:
        tree: the query, in which every step that could not be merged is a common table expression.
        tables: those steps, by lower-case name.
        origins: for each column of a step, the column of the catalogue that it passes on, if it is one.
        definitions: the steps with their row numbers, for the queries with which checks look at the rows.
    """

    def __init__(self, qualified: exp.Query, catalog: Tables) -> None:
        self._catalog = catalog
        self.tree = _with_named_steps(merge_subqueries(_with_shared_steps_copied(qualified.copy())), catalog)
        self.tables: dict[str, Table] = {}
        self.origins: dict[Place, Place | None] = {}
        self.definitions: list[exp.CTE] = []
        self._with_source_row: set[Place] = set()

        for step in self.tree.ctes:
            self._add(step.alias.lower(), step.this)

    def row_of(self, column: exp.Column) -> exp.Column:
        """Name the column that numbers the rows from which this column's values come."""
        place = resolve(column, self.tables)
        is_passed_on = place is not None and (place[0].name, place[1].name) in self._with_source_row
        return exp.column(_source_row(column.name) if is_passed_on else ROW_ID, column.table, quoted=True)

    def _add(self, name: str, query: exp.Query) -> None:
        known = {**self._catalog, **self.tables}
        columns = tuple(self._column(output, query, known) for output in query.selects)
        for output, column in zip(query.selects, columns, strict=True):
            is_select = isinstance(query, exp.Select)
            self.origins[name, column.name] = self._origin(output.unalias(), known) if is_select else None

        numbered = exp.select("*", f"ROW_NUMBER() OVER () AS {ROW_ID}")
        numbered = numbered.from_(self._with_source_rows(name, query, known).subquery("step"))
        alias = exp.TableAlias(this=exp.to_identifier(name, quoted=True))
        self.definitions.append(exp.CTE(this=numbered, alias=alias))

        read = [
            known[table.name.lower()] for table in query.find_all(exp.Table) if table.name.lower() in known
        ]
        self.tables[name] = Table(
            name, "", "document", columns, description=Words(en=called(read)), primary_key=_key_of(query)
        )

    def _column(self, output: exp.Expr, query: exp.Query, known: Tables) -> Column:
        name = output.alias_or_name.lower()
        value = output.unalias()
        unit = unit_of(value, self._catalog)
        summable = _how_it_adds_up(value, query, known)

        if place := resolve(value, known):
            kind = None if place[1].is_of_sums else place[1].kind
            return replace(place[1], name=name, unit=unit, adds_up=summable, kind=kind, unit_in=None)
        if isinstance(value, exp.Year):
            return Column(name, "integer", kind="year")
        if isinstance(value, exp.DateTrunc | exp.TimestampTrunc):
            return Column(name, "date")

        is_number = value.find(exp.Count, exp.CountIf) or any(c.is_figure for c in inputs(value, known))
        return Column(name, "decimal" if is_number else "code", unit, adds_up=summable)

    def _origin(self, value: exp.Expr, known: Tables) -> Place | None:
        if (place := resolve(value, known)) is None:
            return None
        own = (place[0].name.lower(), place[1].name.lower())
        return self.origins.get(own, own)

    def _with_source_rows(self, name: str, query: exp.Query, known: Tables) -> exp.Query:
        """Copy a step, and add for each figure that it passes on the number of that figure's row."""
        copy = query.copy()
        if not isinstance(query, exp.Select) or not isinstance(copy, exp.Select):
            return copy

        is_folded = bool(query.args.get("group")) or any(map(aggregates, query.selects))
        if query.find(exp.Rollup, exp.Cube, exp.GroupingSets):
            return copy
        if distinct := query.args.get("distinct"):
            if is_folded or distinct.args.get("on") or query.find(exp.Window):
                return copy
            copy.set("distinct", None)
            copy.group_by(*(exp.convert(at + 1) for at in range(len(query.selects))), copy=False)
            is_folded = True

        for output in query.selects:
            value = output.unalias()
            value = value.this if isinstance(value, _PICKS_ONE) else value
            place = resolve(value, known)
            if place is not None and place[1].is_figure:
                row = self.row_of(cast("exp.Column", value))
                row = exp.Min(this=row) if is_folded else row
                copy.select(exp.alias_(row, _source_row(output.alias_or_name), quoted=True), copy=False)
                self._with_source_row.add((name, output.alias_or_name.lower()))
        return copy


def _source_row(column: str) -> str:
    return f"{ROW_ID} of {column.lower()}"


def _key_of(query: exp.Query) -> tuple[str, ...]:
    """Name the columns by which a step groups, if it shows all of them."""
    if not isinstance(query, exp.Select) or query.find(exp.Rollup, exp.Cube, exp.GroupingSets):
        return ()

    names = {output.unalias(): output.alias_or_name.lower() for output in query.selects}
    keys = group_keys(query)
    return tuple(names[key] for key in keys) if names.keys() >= set(keys) else ()


def _how_it_adds_up(value: exp.Expr, query: exp.Query, known: Tables) -> AddsUp:
    """A price stays a price in a step, and a balance a balance, unless the step picks one time for it."""
    place = resolve(value.this if isinstance(value, exp.Sum | exp.Avg) else value, known)
    if place is None:
        return "yes"

    table, column = place
    kind = "not over time" if counts_population(column, table) else adds_up(column)
    if kind == "no":
        return "yes" if isinstance(value, exp.Sum) else kind  # that sum is judged in its own step
    return "yes" if query.find(*_PICKS_A_TIME) else kind


def _with_shared_steps_copied(tree: exp.Query) -> exp.Query:
    """Give each reader of a step that only selects rows a copy of it, since a shared step is never merged."""
    for step in list(tree.ctes):
        query = step.this
        readers = [table for table in tree.find_all(exp.Table) if table.name == step.alias]
        is_shadowed = sum(other.alias == step.alias for other in tree.find_all(exp.CTE)) > 1
        if (
            len(readers) < 2
            or is_shadowed
            or query.find(exp.AggFunc, exp.Window, exp.Limit, exp.SetOperation)
        ):
            continue
        if _size(tree) + len(readers) * _size(query) > MAX_NODES // 2:
            continue

        for reader in readers:
            reader.replace(query.subquery(exp.to_identifier(reader.alias_or_name, quoted=True)))
        step.pop()

    if not tree.ctes:
        tree.set("with_", None)
    return tree


def _size(tree: exp.Expr) -> int:
    return sum(1 for _ in tree.walk())


def _with_named_steps(tree: exp.Query, catalog: Tables) -> exp.Query:
    """Turn subqueries in FROM into named steps, unless one would take the name of a table."""
    named = eliminate_subqueries(tree.copy())
    return tree if any(step.alias.lower() in catalog for step in named.ctes) else named


def answering_selects(tree: exp.Query) -> list[exp.Expr]:
    """List a query and the steps whose rows it merely shows. Together they answer the question."""
    steps = {step.alias.lower(): step.this for step in tree.ctes}
    selects: list[exp.Expr] = [tree]
    while isinstance(last := selects[-1], exp.Select) and not any(map(aggregates, last.selects)):
        read = sources(last)
        if len(read) != 1 or read[0].name.lower() not in steps:
            break
        selects.append(steps.pop(read[0].name.lower()))
    return selects
