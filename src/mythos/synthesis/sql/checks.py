"""Check a query against the catalogue and the data before its results are shown.

    faults   a join that repeats the rows being summed; a sum of prices, or of balances over time
    doubts   a join without a key; a text that matches no cell or too many; `pitfalls`; unused values
    hints    a text that may be misspelt; a rank that is computed and never used

A query's steps are checked as tables (`step_tables`).

A fault is one sentence for the query's author, and blocks the result. A doubt is also reported once; if the
author keeps the query, it runs and the doubt is shown below the answer.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from sqlglot import exp
from sqlglot.errors import SqlglotError
from sqlglot.optimizer.scope import traverse_scope

from mythos.errors import DataError
from mythos.synthesis.gate import qualified
from mythos.synthesis.sql import omissions
from mythos.synthesis.sql.joins import Joins, Place
from mythos.synthesis.sql.pitfalls import Pitfalls
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.selects import SelectChecks
from mythos.synthesis.sql.spellings import corrected
from mythos.synthesis.sql.step_tables import StepTables
from mythos.synthesis.sql.trees import source_of
from mythos.synthesis.sql.units import mixed_scales
from mythos.synthesis.terms import Column, Finding, Table, quote

MAX_VALUES: Final = 3_000
"""The most distinct values of a column that are looked for in a question."""
_MAX_SAMPLE: Final = 50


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
        self._tables = {table.name.lower(): table for table in tables}
        self._cells = cells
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
            steps = StepTables(whole, self._tables)
            scopes = traverse_scope(steps.tree)
        except (DataError, SqlglotError, RecursionError):
            return QueryFindings(doubts=tuple(doubts))  # the SQL allow-list (`gate`) reports the error
        faults |= dict.fromkeys(mixed_scales(whole, self._tables), False)
        losses: list[str] = []
        checks = self._select_checks(steps)
        with self._cells.defining(steps.definitions):
            for scope in scopes:
                findings = checks.of(scope, question, asked)
                doubts += findings.doubts
                losses += () if findings.has_keyless_join else self._joins.losses(scope)
                for fault, is_certain in findings.faults:
                    faults[fault] = is_certain or faults.get(fault, False)

        hints: list[str] = [text for text in unmatched if text.is_hint]
        if question:
            doubts += omissions.doubts(whole, question, self._tables, self.texts)
            hints += () if faults or doubts else omissions.hints(tree)
        guessed = tuple(fault for fault, certain in faults.items() if not certain)
        return QueryFindings(
            tuple(faults), tuple(dict.fromkeys(doubts)), tuple(hints), guessed, tuple(losses)
        )

    def _select_checks(self, steps: StepTables) -> SelectChecks:
        """Make the checks for one query. What is learnt about its steps is not kept, since names recur."""
        if not steps.tables:
            return SelectChecks(self._tables, steps, self._cells, self._joins, self._pitfalls, self.texts)

        def texts(table: Table, column: Column) -> frozenset[str]:
            return (
                self._read_texts(table, column) if table.name in steps.tables else self.texts(table, column)
            )

        tables = self._tables | steps.tables
        joins = Joins(tables, self._cells, steps.origins)
        pitfalls = Pitfalls(tables, self._cells, texts)
        return SelectChecks(self._tables, steps, self._cells, joins, pitfalls, texts)

    def _within_months(self, tree: exp.Query) -> Iterator[str]:
        """Report mid-month dates compared with a monthly column."""
        for test in tree.find_all(exp.GT, exp.GTE, exp.LT, exp.LTE, exp.EQ, exp.Between):
            place = source_of(test.this, self._tables)
            if place is not None and (column := place[1]).kind == "month":
                for text in (text.name for text in test.find_all(exp.Literal) if text.is_string):
                    with suppress(ValueError):
                        day = date.fromisoformat(text[:10])
                        if 1 not in {day.day, (day + timedelta(1)).day}:
                            yield Finding(
                                f"{column.name} holds whole months, and no days.",
                                f"{column.name} は月単位で、日の情報がありません。",
                            )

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
            name = quote(column.name)
            self._samples[place] = []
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
        if place not in self._texts:
            self._texts[place] = self._read_texts(table, column)
        return self._texts[place]

    def _read_texts(self, table: Table, column: Column) -> frozenset[str]:
        is_key = column.type == "code" and table.primary_key == (column.name,)
        if self._cells.server_lists(table, column):
            values = self._cells.server_values(table, column) or ()
            texts = [text for text in values if _can_be_named(text, is_key=is_key)]
            return frozenset(texts if len(texts) <= MAX_VALUES else ())

        name = quote(column.name)
        name = f"strftime({name}, '%Y-%m')" if column.type in {"date", "timestamp"} else name
        sought = f"length({name}) BETWEEN 2 AND 60"
        if is_key:
            sought += f" OR (length({name}) = 1 AND {name} BETWEEN '0' AND '9')"  # as in "sku 7"

        sql = f"SELECT {name} FROM {quote(table.name)} WHERE {sought} GROUP BY 1"
        with suppress(DataError):
            result = self._cells.run(sql, limit=MAX_VALUES)
            if result.complete:
                return frozenset(str(row[0]) for row in result.rows)
        return frozenset()


def _can_be_named(text: str, *, is_key: bool) -> bool:
    """Whether a question could name a cell: it is neither too short nor too long, or is a numeric key."""
    return 2 <= len(text) <= 60 or (is_key and text.isdecimal())
