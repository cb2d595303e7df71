"""The workings of an answer: each step's query, the cells that it read, and its result.

They are made from the answer's own queries, whichever reader wrote those, over the same capture.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.output.answers import Answer
from mythos.synthesis.output.layout import Grid
from mythos.synthesis.output.steps import counted, run
from mythos.synthesis.output.writing import MAX_SHOWN, write
from mythos.synthesis.reports.arithmetic import calculations
from mythos.synthesis.reports.inputs import Input, Places, described
from mythos.synthesis.reports.notes import notes_of
from mythos.synthesis.reports.words import word
from mythos.synthesis.sql.execution import Row, TracedResult, compute, parsed
from mythos.synthesis.sql.lineage import rows_read
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.terms import Language, Step, View

MAX_RESULT_ROWS: Final = 50


@dataclass(frozen=True, slots=True)
class WorkedStep:
    """One step. It has no name if it is the only one."""

    name: str
    sql: str
    inputs: tuple[Input, ...]
    result_title: str
    result: Grid


@dataclass(frozen=True, slots=True)
class Working:
    """How one answer came about. `lines` give its reviewer, its background and its quotations' places."""

    number: int
    title: str
    steps: tuple[WorkedStep, ...]
    lines: tuple[str, ...]


def place_of_quote(source: Mapping[str, Any], language: Language) -> str:
    """Name a quotation's file, and its page if the file has pages."""
    page = [word("page", language, page=source["page"])] if "page" in source else []
    return ", ".join([source["file"], *page])


class Workbench:
    """Works out the answers of one report again, step by step."""

    def __init__(self, view: View, sandbox: QuerySandbox, language: Language) -> None:
        self._view = view
        self._sandbox = sandbox
        self._language: Language = language

    def steps(self, answer: Mapping[str, Any], known: Collection[str] = ()) -> tuple[WorkedStep, ...]:
        """Work out the steps of an answer, except those whose lower-case names are `known` to the reader."""
        results = list(self._results(answer, {*known}))
        steps: list[WorkedStep] = []
        for name, result in results:
            earlier = [own for step in steps for own in step.inputs]
            inputs = tuple(own for own in self._inputs(result) if own not in earlier)
            steps.append(
                WorkedStep(
                    name if len(results) > 1 else "",
                    _own_sql(result.tree),
                    inputs,
                    self._result_title(result),
                    self._grid(result),
                )
            )
        return tuple(steps)

    def _results(self, answer: Mapping[str, Any], known: set[str]) -> Iterator[tuple[str, TracedResult]]:
        """Run each step, and before it each common table expression that it defines for itself."""
        today = self._view.catalog.today
        if "plan" in answer:
            plan = [Step(step["name"], step["sql"]) for step in answer["plan"]]
            results = run(plan, self._sandbox, today).results
        else:
            queries = dict.fromkeys(source["sql"] for source in answer["refs"].values() if "sql" in source)
            results = {str(at): self._computed(parsed(sql, today)) for at, sql in enumerate(queries, 1)}

        for name, result in results.items():
            if name.lower() in known:
                continue

            for at, part in enumerate(result.tree.ctes):
                if part.alias.lower() not in map(str.lower, results):
                    yield part.alias, self._computed(_with_earlier_parts(result.tree, at))
            yield name, result

    def _computed(self, query: exp.Query) -> TracedResult:
        return counted(compute(query, self._sandbox, limit=MAX_SHOWN + 1), self._sandbox)

    def _inputs(self, result: TracedResult) -> list[Input]:
        inputs: list[Input] = []
        try:
            for read in rows_read(result.tree, self._sandbox):
                if (own := described(read, self._sandbox, self._language)) not in inputs:
                    inputs.append(own)
        except DataError as error:
            inputs.append(Input(word("no input", self._language, why=error.message), ()))
        return inputs

    def _result_title(self, result: TracedResult) -> str:
        count = result.count or len(result.rows)
        if count <= MAX_RESULT_ROWS:
            return word("result", self._language)
        return word("first rows", self._language, shown=MAX_RESULT_ROWS, count=f"{count:,}")

    def _grid(self, result: TracedResult) -> Grid:
        """Lay out a result under the names that later steps use, with what each row was made from."""
        written = Answer(self._language)
        write(written, result, self._view.tables)
        shown = {part["cell"]: part["shown"] for part in written.parts if "cell" in part}
        (table,) = written.tables

        rows = result.rows[:MAX_RESULT_ROWS]
        lines = [[shown[ref] for ref in refs] for refs in table["rows"][:MAX_RESULT_ROWS]]
        header = list(result.columns)
        numbers = [column["numbers"] for column in table["columns"]]

        is_aggregate = any(isinstance(row.rows, int) for row in rows)
        extra_columns = {
            "calculation": calculations(result, self._sandbox)[:MAX_RESULT_ROWS],
            "rows behind" if is_aggregate else "row behind": [self._rows_behind(row) for row in rows],
        }
        for key, texts in extra_columns.items():
            if any(texts):
                header.append(word(key, self._language))
                numbers.append(key == "rows behind")
                for line, text in zip(lines, texts, strict=True):
                    line.append(text)
        return Grid([header, *lines], numbers)

    def _rows_behind(self, row: Row) -> str:
        if isinstance(row.rows, int):
            return f"{row.rows:,}" if row.keys else ""  # without groups, the inputs give the count

        capture = self._sandbox.capture
        tables = {table.name: table for table in capture.tables if table.format != "postgresql"}
        places = {
            name: Places(tables[name], capture, self._language).of_row(number)
            for name, number in row.rows or ()
            if name in tables
        }
        places = {
            name: word("row number", self._language, row=place) if place.isdecimal() else place
            for name, place in places.items()
        }
        if len(places) == 1:
            return next(iter(places.values()))
        return ", ".join(f"{name} {place}" for name, place in places.items())

    def lines(self, answer: Mapping[str, Any]) -> tuple[str, ...]:
        """Say where an answer's quotations stand, who reviewed its query, and what was computed after it."""
        language = self._language
        shown = {part["cell"]: part["shown"] for part in answer["parts"] if "cell" in part}
        lines = [word("reviewed", language) + answer["reviewed_by"]] if "reviewed_by" in answer else []
        lines += [note.text for note in notes_of(answer, language) if note.is_background]

        for ref, source in answer["refs"].items():
            if "span" in source:
                first, last = source["span"]
                place = place_of_quote(source, language)
                lines.append(
                    word("quotation", language, place=place, first=first, last=last, digest=source["capture"])
                )
            elif "of" in source:
                operands = (f"{name} = {shown[own]}" for name, own in zip("ab", source["of"], strict=False))
                lines.append(
                    word("computed", language)
                    + ", ".join([f"{shown[ref]} = {source['expression']}", *operands])
                )
        return tuple(lines)


def _with_earlier_parts(query: exp.Query, at: int) -> exp.Query:
    """Make a query of one common table expression, with those before it."""
    part: exp.Query = query.ctes[at].this.copy()
    if names := query.ctes[at].alias_column_names:
        part = exp.select(*map(exp.to_identifier, names)).from_(
            exp.Subquery(this=part, alias=query.ctes[at].args["alias"].copy())
        )

    parts = [*(earlier.copy() for earlier in query.ctes[:at]), *part.ctes]
    part.set("with_", exp.With(expressions=parts) if parts else None)
    return part


def _own_sql(query: exp.Query) -> str:
    """Write a step without the earlier steps, and with the names of the cells that were put into it."""

    def named(node: exp.Expr) -> exp.Expr:
        cell = node.this if isinstance(node, exp.Paren) else node
        return exp.var(cell.meta["placeholder"]) if "placeholder" in cell.meta else node

    own = query.copy()
    own.set("with_", None)
    one_line = own.transform(named).sql(dialect="duckdb", comments=False)
    return (
        one_line
        if len(one_line) <= 300
        else own.transform(named).sql(dialect="duckdb", comments=False, pretty=True)
    )
