"""Check a query against the catalogue and the data before its results are shown.

    faults   a join that repeats the rows being summed; a sum of prices, or of balances over time
    doubts   a join without a key; a text that matches no cell or too many; `pitfalls`; unused values
    hints    a text that may be misspelt; a rank that is computed and never used

A fault is one sentence for the query's author, and blocks the result. A doubt is also reported once; if the
author keeps the query, it runs and the doubt is shown below the answer.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from sqlglot import exp
from sqlglot.errors import SqlglotError
from sqlglot.optimizer.merge_subqueries import merge_subqueries
from sqlglot.optimizer.scope import Scope, traverse_scope

from mythos.errors import DataError
from mythos.synthesis.gate import qualified
from mythos.synthesis.sql import omissions
from mythos.synthesis.sql.joins import Joins, Place
from mythos.synthesis.sql.lookups import ambiguous_labels
from mythos.synthesis.sql.pitfalls import Pitfalls, in_any_group
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.spellings import corrected
from mythos.synthesis.sql.subtotals import mixed_subtotals, unlike_total
from mythos.synthesis.sql.trees import Tables, column_of, group_keys, is_join, operands
from mythos.synthesis.sql.units import mixed_scales, mixed_units
from mythos.synthesis.tables.columns import (
    SINCE,
    adds_up,
    counts_population,
    described,
    may_be_amount,
    spoken,
)
from mythos.synthesis.terms import ROW_ID, Column, Finding, Table, quote

MAX_VALUES: Final = 3_000
"""The most distinct values of a column that are looked for in a question."""
_MAX_SAMPLE: Final = 50
_WHEN: Final = re.compile(
    r"(?i)(?:FY ?|Q[1-4] )?(?:19|20)\d\d(?:\Z|年| census|[-/ ]?[QH]\d|[-/]\d\d?\Z)|(?:昭和|平成|令和)\w+年"
)


@dataclass(frozen=True, slots=True)
class QueryFindings:
    """A query's faults and doubts, and hints meant only for its author.

    Attributes:
        guessed: those of the faults that may be intended. A model that insists gets a warning instead.
        losses: doubts about the data, not the query: rows that a join drops for lack of a match.
    """

    faults: tuple[str, ...] = ()
    doubts: tuple[str, ...] = ()
    hints: tuple[str, ...] = ()
    guessed: tuple[str, ...] = ()
    losses: tuple[str, ...] = ()


class Checks:
    """Checks queries over one person's tables and cells."""

    def __init__(self, tables: Sequence[Table], cells: QuerySandbox) -> None:
        self._tables, self._cells = {table.name.lower(): table for table in tables}, cells
        self._joins = Joins(self._tables, cells)
        self._pitfalls = Pitfalls(self._tables, cells, self.texts)
        self._texts: dict[Place, frozenset[str]] = {}
        self._samples: dict[Place, list[str]] = {}

    def of(self, tree: exp.Query, question: str = "", *, is_part: bool = False) -> QueryFindings:
        """Check a query, correcting the case of its string literals in place to match the cells.

        Args:
            tree: the query.
            question: the question that it should answer. If empty, omissions are not looked for.
            is_part: the query answers a part of the question, and so may leave out the rest.
        """
        faults = dict.fromkeys(self._within_months(tree), True)
        unmatched = list(corrected(tree, self._tables, self._cells, question))
        doubts: list[str] = [text for text in unmatched if not text.is_hint]
        asked, question = question, "" if is_part else question
        try:
            whole = qualified(tree, list(self._tables.values()))
            scopes = traverse_scope(merge_subqueries(whole.copy()))  # so that a CTE hides no join
        except (DataError, SqlglotError, RecursionError):
            return QueryFindings(doubts=tuple(doubts))  # the SQL allow-list (`gate`) reports the error
        faults |= dict.fromkeys(mixed_scales(whole, self._tables), False)
        losses: list[str] = []
        for scope in scopes:
            source = {
                alias: self._tables[named.name.lower()]
                for alias, (_, named) in scope.selected_sources.items()
                if isinstance(named, exp.Table) and named.name.lower() in self._tables
            }
            grains, keyless = self._joins.of(scope, source)
            doubts += keyless or self._multiplied(scope, source, grains, question)
            losses += () if keyless else self._joins.losses(scope)
            doubts += self._pitfalls.of_filters(scope, source)
            doubts += self._pitfalls.of_orders(scope)
            doubts += unlike_total(self._cells, scope, source, self._tables)
            doubts += ambiguous_labels(self._cells, scope, source, asked)
            miscounts = [(fault, True) for fault in self._pitfalls.of_counts(scope, source, grains)]
            miscounts += [(fault, False) for fault in self._pitfalls.of_wholes(scope, source)]
            miscounts += [(fault, False) for fault in self._pitfalls.of_lines(scope, source, question)]
            miscounts += [(fault, False) for fault in mixed_subtotals(self._cells, scope, source)]
            miscounts += mixed_units(self._cells, scope, source, self._tables)
            if question and scope.is_root:
                miscounts += [
                    (one, False) for one in self._pitfalls.of_question(scope, source, grains, question)
                ]
            for fault, certain in (*self._aggregate_faults(scope, source, grains), *miscounts):
                sentence = next(iter(keyless), fault)  # name the cause
                faults[sentence] = certain or faults.get(sentence, False)
        hints: list[str] = [text for text in unmatched if text.is_hint]
        if question:
            doubts += omissions.doubts(whole, question, self._tables, self.texts)
            hints += () if faults or doubts else omissions.hints(tree)
        guessed = tuple(fault for fault, certain in faults.items() if not certain)
        return QueryFindings(
            tuple(faults), tuple(dict.fromkeys(doubts)), tuple(hints), guessed, tuple(losses)
        )

    def _within_months(self, tree: exp.Query) -> Iterator[str]:
        """Report mid-month dates compared with a monthly column."""
        for test in tree.find_all(exp.GT, exp.GTE, exp.LT, exp.LTE, exp.EQ, exp.Between):
            column = column_of(test.this, self._tables)
            if column is not None and column.kind == "month":
                for text in (text.name for text in test.find_all(exp.Literal) if text.is_string):
                    with suppress(ValueError):
                        day = date.fromisoformat(text[:10])
                        if 1 not in {day.day, (day + timedelta(1)).day}:
                            yield Finding(
                                f"{column.name} holds whole months, and no days.",
                                f"{column.name} は月単位で、日の情報がありません。",
                            )

    def _aggregate_faults(
        self, scope: Scope, source: Tables, grains: Sequence[str]
    ) -> Iterator[tuple[str, bool]]:
        """Report aggregates that repeat rows or sum non-additive values, and whether that is certain."""
        has_steps = len(scope.selected_sources) > len(source)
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
                if (has_steps or aliases.isdisjoint(grains)) and self._repeats(total, aliases):
                    finer = next((source[one].name for one in grains if one not in aliases), "the join")
                    weighted = isinstance(total, exp.Avg) and any(
                        _is_used(scope, one) or _links(scope, one) for one in grains
                    )
                    place = f"{table.name}.{columns[0].name}"
                    fault = Finding(
                        f"{place} would be counted once for each row of {finer}.",
                        f"{place} が {finer} の行ごとに重複して数えられます。",
                    )
                    yield fault, has_steps or not weighted
                if isinstance(total, exp.Sum) and len(columns) == 1:
                    yield from self._additivity_faults(total, table, columns[0])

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
                not pairs,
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
        if not question or len(source) == 1 or (total is None and (merges or not scope.is_root)):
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
                texts = self.texts(table, column)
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

    def sample(self, table: Table, column: Column) -> list[str]:
        """List the first texts of a column. If it has others, the last entry says how many."""
        place = table.name.lower(), column.name.lower()
        if place not in self._samples and self._cells.server_lists(table, column):
            values = self._cells.server_values(table, column)
            if values is None or len(values) > MAX_VALUES:
                self._samples[place] = [f"… and over {MAX_VALUES} more"]
            else:
                more = [f"… and {len(values) - _MAX_SAMPLE} more"] * (len(values) > _MAX_SAMPLE)
                self._samples[place] = values[:_MAX_SAMPLE] + more

        if place not in self._samples:
            name, self._samples[place] = quote(column.name), []
            sql = f"SELECT {name}, COUNT(*) OVER () FROM {quote(table.name)} WHERE {name} IS NOT NULL"
            with suppress(DataError):
                rows = self._cells.run(f"{sql} GROUP BY 1 ORDER BY 1 LIMIT {_MAX_SAMPLE}").rows
                count = int(str(rows[0][1])) if rows else 0
                texts = [str(text) for text, _ in rows if len(str(text)) <= 120 and count <= MAX_VALUES]
                self._samples[place] = texts + [f"… and {count - len(texts)} more"] * (count > len(texts))
        return self._samples[place]

    def texts(self, table: Table, column: Column) -> frozenset[str]:
        """A column's distinct strings, or a date's months as `2024-04`; empty if there are too many."""
        place = table.name.lower(), column.name.lower()
        if place not in self._texts and self._cells.server_lists(table, column):
            is_key = column.type == "code" and table.primary_key == (column.name,)
            values = self._cells.server_values(table, column) or ()
            sought = [text for text in values if 2 <= len(text) <= 60 or (is_key and text.isdecimal())]
            self._texts[place] = frozenset(sought if len(sought) <= MAX_VALUES else ())

        if place not in self._texts:
            name = quote(column.name)
            name = f"strftime({name}, '%Y-%m')" if column.type in {"date", "timestamp"} else name
            sought = f"length({name}) BETWEEN 2 AND 60"
            if column.type == "code" and table.primary_key == (column.name,):
                sought += f" OR (length({name}) = 1 AND {name} BETWEEN '0' AND '9')"  # as in "sku 7"
            sql = f"SELECT {name} FROM {quote(table.name)} WHERE {sought} GROUP BY 1"
            self._texts[place] = frozenset()
            with suppress(DataError):
                result = self._cells.run(sql, limit=MAX_VALUES)
                if result.complete:
                    self._texts[place] = frozenset(str(row[0]) for row in result.rows)
        return self._texts[place]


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
    return any(
        not (
            is_join(column.parent or column)
            and isinstance(column.find_ancestor(exp.Join, exp.Select), exp.Join)
        )
        for column in columns
    )


def _links(scope: Scope, alias: str) -> bool:
    """Whether a source connects two others."""
    return len({column.name for column in scope.columns if column.table == alias}) > 1


def _picks_latest(total: exp.Expr, times: Iterable[str]) -> bool:
    """Whether a time is matched with a computed one, as in "the latest balance of each account"."""
    names = {time.lower() for time in times}
    return any(
        (is_join(test) or test.find(exp.Max, exp.Min)) and names & {c.name for c in test.find_all(exp.Column)}
        for test in (total.parent_select or total).find_all(exp.EQ, exp.In)
    )
