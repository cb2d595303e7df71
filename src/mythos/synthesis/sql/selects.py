"""Check one SELECT of a query, whose sources may be tables or earlier steps."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.errors import DataError
from mythos.synthesis.sql import omissions
from mythos.synthesis.sql.joins import Joins
from mythos.synthesis.sql.lookups import ambiguous_labels
from mythos.synthesis.sql.pitfalls import Pitfalls, in_any_group
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.step_tables import StepTables, answering_selects
from mythos.synthesis.sql.subtotals import mixed_subtotals, unlike_total
from mythos.synthesis.sql.trees import Tables, column_of, group_keys, is_join, operands
from mythos.synthesis.sql.units import mixed_units
from mythos.synthesis.tables.columns import (
    SINCE,
    adds_up,
    counts_population,
    described,
    may_be_amount,
    spoken,
)
from mythos.synthesis.terms import ROW_ID, Column, Finding, Table, Texts, quote

_WHEN: Final = re.compile(
    r"(?i)(?:FY ?|Q[1-4] )?(?:19|20)\d\d(?:\Z|年| census|[-/ ]?[QH]\d|[-/]\d\d?\Z)|(?:昭和|平成|令和)\w+年"
)


@dataclass(frozen=True, slots=True)
class SelectFindings:
    """The faults of one SELECT, each with whether it is certain, and its doubts."""

    faults: list[tuple[str, bool]]
    doubts: list[str]
    has_keyless_join: bool


class SelectChecks:
    """Checks the SELECTs of one query. `joins`, `pitfalls` and `texts` must know its steps."""

    def __init__(
        self,
        catalog: Tables,
        steps: StepTables,
        cells: QuerySandbox,
        joins: Joins,
        pitfalls: Pitfalls,
        texts: Texts,
    ) -> None:
        self._catalog = catalog
        self._steps = steps
        self._tables = {**catalog, **steps.tables}
        self._cells = cells
        self._joins = joins
        self._pitfalls = pitfalls
        self._texts = texts
        self._answering = answering_selects(steps.tree)

    def of(self, scope: Scope, question: str, asked: str) -> SelectFindings:
        """Check one SELECT. `question` is empty if the query answers only a part of what was `asked`."""
        source = {
            alias: self._tables[node.name.lower()]
            for alias, (node, _) in scope.selected_sources.items()
            if isinstance(node, exp.Table) and node.name.lower() in self._tables
        }
        grains, keyless = self._joins.of(scope, source)

        doubts = keyless or list(self._multiplied(scope, source, grains, question))
        doubts = [
            *doubts,
            *self._pitfalls.of_filters(scope, source),
            *self._pitfalls.of_orders(scope),
            *unlike_total(self._cells, scope, source, self._tables),
            *ambiguous_labels(self._cells, scope, source, asked),
        ]

        possible = [
            *self._pitfalls.of_wholes(scope, source),
            *self._pitfalls.of_lines(scope, source, question),
            *mixed_subtotals(self._cells, scope, source),
        ]
        if question and self._answers(scope):
            possible += self._pitfalls.of_question(scope, source, grains, question)

        faults = [
            *self._aggregate_faults(scope, source, grains),
            *((fault, True) for fault in self._pitfalls.of_counts(scope, source, grains)),
            *((fault, False) for fault in possible),
            *mixed_units(self._cells, scope, source, self._catalog),
        ]
        if keyless:  # name the cause
            faults = [(keyless[0], is_certain) for _, is_certain in faults]
        return SelectFindings(faults, doubts, bool(keyless))

    def _answers(self, scope: Scope) -> bool:
        return any(scope.expression is select for select in self._answering)

    def _is_step(self, table: Table) -> bool:
        return table.name in self._steps.tables

    def _aggregate_faults(
        self, scope: Scope, source: Tables, grains: Sequence[str]
    ) -> Iterator[tuple[str, bool]]:
        """Report aggregates that repeat rows or sum non-additive values, and whether that is certain."""
        has_steps = len(scope.selected_sources) > len(source) or any(map(self._is_step, source.values()))
        for total in scope.find_all(exp.Sum, exp.Avg, exp.Count, exp.CountIf):
            adds = isinstance(total, exp.Sum | exp.Avg)
            for term in total.this.flatten() if isinstance(total.this, exp.Add) else [total.this]:
                columns = [one for one in operands(term) if isinstance(one, exp.Column)]
                aliases = {column.table for column in columns}
                if not source or aliases - source.keys():
                    continue
                if not (adds and columns):
                    if not grains and not isinstance(term, exp.Distinct):
                        yield from self._count_faults(total, source, aliases or set(source))
                    continue
                table = source[columns[0].table]
                # A price of the coarser table times a quantity of the finer one is a value of the finer one.
                if has_steps or aliases.isdisjoint(grains):
                    yield from self._repetition_faults(scope, source, grains, total, columns)
                if isinstance(total, exp.Sum) and len(columns) == 1:
                    for fault, is_certain in self._additivity_faults(total, table, columns[0]):
                        yield fault, is_certain and not self._is_step(table)

    def _repetition_faults(
        self,
        scope: Scope,
        source: Tables,
        grains: Sequence[str],
        total: exp.Expr,
        columns: Sequence[exp.Column],
    ) -> Iterator[tuple[str, bool]]:
        """Report a sum or a mean into which the same cells enter more than once."""
        table = source[columns[0].table]
        aliases = {column.table for column in columns}
        rows = dict.fromkeys(self._steps.row_of(column).sql(dialect="duckdb") for column in columns)
        row = " || ' ' || ".join(rows)

        # The mean of one cell is that cell, however often a join repeats it.
        is_mean_of_step = isinstance(total, exp.Avg) and self._is_step(table)
        condition = (
            f"COUNT({row}) > COUNT(DISTINCT {row})" + f" AND COUNT(DISTINCT {row}) > 1" * is_mean_of_step
        )
        if not in_any_group(self._cells, total, condition, in_doubt=not self._is_step(table)):
            return

        finer = next((source[alias].name for alias in grains if alias not in aliases), "the join")
        place = f"{table.name}.{columns[0].name}"
        fault = Finding(
            f"{place} would be counted once for each row of {finer}.",
            f"{place} が {finer} の行ごとに重複して数えられます。",
        )
        is_weighted = any(_is_used(scope, alias) or _links(scope, alias) for alias in grains)
        yield fault, not (isinstance(total, exp.Avg) and is_weighted)

    def _count_faults(
        self, count: exp.Expr, source: Tables, counted: Iterable[str]
    ) -> Iterator[tuple[str, bool]]:
        """Report a count over a many-to-many join that repeats the rows of every table it could mean."""
        if all(self._repeats(count, [alias]) for alias in counted):
            names = [table.name for table in source.values()]
            pairs = len(set(names)) < len(names)  # a self-join may be meant to count pairs
            yield (
                Finding(
                    f"The join of {', '.join(names)} repeats rows: count them in a step of their own.",
                    f"{'、'.join(names)} の結合で行が重複します。",
                ),
                not pairs and not any(map(self._is_step, source.values())),
            )

    def _repeats(self, total: exp.Expr, aliases: Iterable[str]) -> bool:
        """Whether the same rows of these sources enter an aggregate more than once."""
        row = " || ' ' || ".join(f"{quote(alias)}.{ROW_ID}" for alias in aliases)
        return in_any_group(self._cells, total, f"COUNT({row}) > COUNT(DISTINCT {row})")

    def _lists_things(self, table: Table) -> bool:
        """Whether a table has one row for each account or product, so that its dates mark no snapshots."""
        name = table.name.lower()
        names = [
            c.name.lower()
            for c in table.columns
            if spoken(c.name) in {"name", f"{name.removesuffix('s')} name"}
        ]
        return self._joins.is_referenced(name) or any(self._joins.is_unique([(name, one)]) for one in names)

    def _additivity_faults(
        self, total: exp.Sum, table: Table, named: exp.Column
    ) -> Iterator[tuple[str, bool]]:
        column = column_of(named, self._tables)
        if column is None:
            return
        kind = "not over time" if counts_population(column, table) else adds_up(column)
        place = f"{table.name}.{named.name}"
        if kind == "no":
            if self._pitfalls.are_shares(total, table, named, column):
                return
            certain = self._lists_things(table) or not may_be_amount(column, table)
            fault = f"{place} does not add up: take its average, lowest or highest."
            yield Finding(fault, f"{place} は合計できない値です。"), certain
        elif kind == "not over time" and (times := self._times(table)) and not _picks_latest(total, times):
            added = f"({total.this.sql(dialect='duckdb')}) <> 0"
            if isinstance(total.parent, exp.Filter):
                added += f" AND ({total.parent.expression.this.sql(dialect='duckdb')})"
            counts = [
                f"COUNT(DISTINCT {quote(named.table)}.{quote(time)}) FILTER (WHERE {added})" for time in times
            ]
            if in_any_group(self._cells, total, f"LEAST({', '.join(counts)}) > 1"):
                fault = f"{place} does not add up over time: take one {' or '.join(times)}, or group by it."
                yield (
                    Finding(fault, f"{place} は時点をまたいで合計できません。"),
                    not self._lists_things(table),
                )

    def _multiplied(
        self, scope: Scope, source: Tables, grains: Sequence[str], question: str
    ) -> Iterator[str]:
        """Report a joined but unused table that repeats rows, unless its rows are what is counted."""
        select = scope.expression
        totals = scope.find_all(exp.Count, exp.Sum, exp.Avg)
        total = next((one for one in totals if not isinstance(one.this, exp.Distinct)), None)
        merges = select.args.get("distinct") or select.args.get("group") or scope.find(exp.AggFunc)
        if not question or len(source) == 1:
            return
        if total is None and (merges or not self._answers(scope)):
            return
        for alias, table in source.items():
            keys = [(table.name.lower(), column.name) for column in scope.columns if column.table == alias]
            others = {other: source[other] for other in source if other != alias}
            if not keys or _is_used(scope, alias):
                continue
            if omissions.names_one(question, table, list(others.values())) or _counts_per_row(total, others):
                continue
            if _links(scope, alias):
                repeats = alias in grains and total and all(self._repeats(total, [other]) for other in others)
            else:
                has_key = any(key.column.lower() == keys[0][1] for key in table.foreign_keys)
                repeats = (has_key and total) or not self._joins.is_unique(keys)
            if repeats:
                counted = f"Each row is counted once for each row of {table.name}"
                yield Finding(
                    f"{counted}, which the question does not name.",
                    f"質問にない {table.name} の行ごとに重複して数えています。",
                )

    def _times(self, table: Table) -> list[str]:
        """Find the columns that say when a row was valid: not start dates, but years under any heading."""

        def is_time(column: Column) -> bool:
            if column.kind == "year" or spoken(column.name) in {"year", "年", "年度"}:
                return True
            if column.type == "integer" and column.unit is None and adds_up(column) == "yes":
                return self._holds_years(table, column)
            if column.is_text and (column.name,) != table.primary_key:
                texts = self._texts(table, column)
                return bool(texts) and all(map(_WHEN.match, texts))
            return column.type in {"date", "timestamp"}

        return [c.name for c in table.columns if not SINCE.search(described(c)) and is_time(c)]

    def _holds_years(self, table: Table, column: Column) -> bool:
        """Tell whether a column holds several numbers, all of which could be years, and repeats them."""
        name = quote(column.name)
        repeats = f"COUNT(DISTINCT {name}) BETWEEN 2 AND COUNT(*) / 2"
        tests = f"MIN({name}) >= 1800 AND MAX({name}) <= 2100 AND {repeats}"
        with suppress(DataError):
            return self._cells.run(f"SELECT 1 FROM {quote(table.name)} HAVING {tests}").rows != ()
        return False


def _counts_per_row(total: exp.Expr | None, others: Tables) -> bool:
    """Whether a count is grouped by the key of the one other table, and so must mean the joined rows."""
    if not isinstance(total, exp.Count) or total.parent_select is None or len(others) != 1:
        return False
    ((alias, table),) = others.items()
    keys = {key.name.lower() for key in group_keys(total.parent_select) if key.text("table") == alias}
    return bool(table.primary_key) and keys.issuperset(map(str.lower, table.primary_key))


def _is_used(scope: Scope, alias: str) -> bool:
    """Whether a source is needed for more than its own join."""
    columns = [column for column in scope.columns if column.table == alias]
    return not all(map(_is_join_key, columns))


def _is_join_key(column: exp.Column) -> bool:
    return is_join(column.parent or column) and isinstance(
        column.find_ancestor(exp.Join, exp.Select), exp.Join
    )


def _links(scope: Scope, alias: str) -> bool:
    """Whether a source connects two others."""
    return len({column.name for column in scope.columns if column.table == alias}) > 1


def _picks_latest(total: exp.Expr, times: Iterable[str]) -> bool:
    """Whether a time is matched with a computed one, as in "the latest balance of each account"."""
    names = {time.lower() for time in times}
    select = total.parent_select or total
    for test in select.find_all(exp.EQ, exp.In):
        is_computed = is_join(test) or test.find(exp.Max, exp.Min)
        if is_computed and names & {column.name for column in test.find_all(exp.Column)}:
            return True
    return False
