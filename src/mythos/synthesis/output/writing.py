"""Writes a query's result into an answer, with each value as a cell that names its source."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Final

from sqlglot import exp

from mythos.synthesis.layout.sheets import HOURS
from mythos.synthesis.numerals import numerals
from mythos.synthesis.output.answers import Answer, quotient, rendered
from mythos.synthesis.output.answers import Row as Labelled
from mythos.synthesis.output.labels import bucket_label
from mythos.synthesis.output.names import checked_name
from mythos.synthesis.output.phrases import Phrases
from mythos.synthesis.sql.execution import Row, TracedResult
from mythos.synthesis.sql.quantities import shown_column, unit_of
from mythos.synthesis.sql.trees import column_of, inputs, is_mixed, origin, origins, resolve
from mythos.synthesis.tables.columns import spoken
from mythos.synthesis.terms import Language, Table, Value

MAX_SHOWN: Final = 200
_INEXACT: Final = (
    exp.Div,
    exp.Avg,
    exp.Median,
    exp.Sqrt,
    exp.Corr,
    exp.Stddev,
    exp.StddevSamp,
    exp.StddevPop,
)
_MONTHS: Final = {"MONTH": 1, "QUARTER": 3, "YEAR": 12}
_SCALE: Final = re.compile(r"thousand|illion|[千万億]")
_UNSCALED: Final = re.compile(r"(?i)\bper.?(?:share|capita|cent)|\(%\)|当た?り|(?:率|\bratio|\brate)\Z")
"""Row labels to which their table's `in thousands` does not apply."""
_PLAIN: Final = re.compile(
    r"(?:\b|_)(?:id|no|number|year|code|zip)\b|(?<![\d元])年$|番号$|コード$", re.IGNORECASE
)
"""Columns whose numbers are identifiers or years, and are written without separators."""


def write(answer: Answer, result: TracedResult, tables: Sequence[Table], question: str = "") -> None:
    """Add a result to an answer as a table. If `question` is given, the model's column names are used."""
    by_name = {table.name.lower(): table for table in tables}
    columns = [
        OutputColumn(
            output.unalias(), tables, answer.language, question and checked_name(output, question, by_name)
        )
        for output in result.outputs
    ]
    complete = result.complete and len(result.rows) <= MAX_SHOWN
    with answer.table([(column.title, column.is_number) for column in columns], complete=complete):
        _lines(answer, result, columns)
        if not complete:
            answer.say("\n…")
    if result.count is not None:
        answer.tables[-1]["count"] = result.count


def _lines(answer: Answer, result: TracedResult, columns: Sequence[OutputColumn]) -> None:
    """Write a result as text parts: a heading without numerals, then a line for each row."""
    single = len(result.rows) == 1
    is_charted = len(columns) == 2 and not answer.rows
    labels = next((at for at, column in enumerate(columns) if column.is_number), len(columns) - 1)
    if not single and len(columns) > 1:
        labels = max(labels, 1)
    headings = [column.heading for column in columns[labels:]]
    heading = ", ".join(headings if len(set(headings)) > 1 else headings[:1])  # "read as" tells them apart
    answer.say(f"{heading}: " if single else f"{heading}:")
    query = {"sql": result.sql, "capture": str(result.capture)}
    sought = [text.name.strip("%") for text in result.tree.find_all(exp.Literal) if single and text.is_string]
    for row in result.rows[:MAX_SHOWN]:
        if not single:
            answer.say("\n")
        refs: list[str] = []
        row_labels = [value for value in row.values if isinstance(value, str)] or sought
        scaled = not any(map(_UNSCALED.search, row_labels))
        for at, column in enumerate(columns):
            if at:
                answer.say(": " if at == labels else ", ")
            text = column.rendered(row.values[at], scaled=scaled)
            refs.append(answer.cell(text, query | provenance(row, at, text) | {"column": result.columns[at]}))
        if is_charted and not single:
            answer.rows.append(Labelled(refs[0], refs[1], row.values[1], columns[0].position(row.values[0])))


def provenance(row: Row, at: int, text: str) -> dict[str, Any]:
    """The rows behind a cell, its unrounded value, and how it was computed."""
    source: dict[str, Any] = {"rows": list(map(list, row.rows)) if isinstance(row.rows, tuple) else row.rows}
    if row.keys:
        source["keys"] = list(row.keys)
    if (exact := _exact(row.values[at])) not in {text, None}:
        source["value"] = exact
    if row.made and row.made[at]:
        source["expression"] = row.made[at]
    return source


def _exact(value: Value) -> str | None:
    """A value as the database has it."""
    return format(value, "f") if isinstance(value, Decimal) else None if value is None else str(value)


def _is_inexact(value: exp.Expr) -> bool:
    """Whether a value is a quotient or the like, or is computed from one in any earlier step."""
    for part in (part for own in origins(value) for part in own.walk()):
        is_earlier = isinstance(part, exp.Column) and origin(part) is not part
        if isinstance(part, _INEXACT) or (is_earlier and _is_inexact(part)):
            return True
        if isinstance(part, exp.Literal) and part.meta.get("is_inexact"):
            return True
    return False


class OutputColumn:
    """One column of a result: its `title` in a table, its `heading` in a line, and how values are written."""

    def __init__(self, output: exp.Expr, tables: Sequence[Table], language: Language, named: str) -> None:
        bare = origin(output)
        by_name = {table.name.lower(): table for table in tables}
        self._column = shown_column(bare, by_name)
        self._unit = unit_of(output, by_name)
        self._language: Language = language
        phrases = Phrases(tables, language)
        self.name = phrases.heading(output)
        is_plain = column_of(bare, by_name) is not None or phrases.names_simply(output)
        if is_plain and language == "ja" and named.isascii():
            named = ""  # the catalogue has the reader's language
        unnamed = "結果" if language == "ja" else "Result"
        own = (self.name, phrases.outline(output))
        if is_mixed(bare):  # the first part's name does not hold for the whole UNION
            own = (unnamed,)
            is_plain = False
        self.title = named or own[0]
        headings = (*own[:1], named, *own[1:]) if is_plain else (named, *own)
        headings = (re.sub(r"(?i)\bid\b", "identifier", heading) for heading in headings)
        self.heading = next((heading for heading in headings if heading and not numerals(heading)), unnamed)
        folds = any(origin(part).find(exp.AggFunc) for part in bare.walk())
        self._divides = _is_inexact(output)
        self._divides &= not isinstance(bare, exp.Round)  # it has the places that were asked for
        name = self.name if self._column is None else phrases.named(self._column)
        dated = bare.find(exp.Year, exp.Extract) is not None and not folds
        self._plain = dated or not (folds or self._unit or not _PLAIN.search(spoken(name)))
        if (place := resolve(bare, by_name)) and place[0].is_laid_out and place[1].is_figure:
            self._plain = False  # `Men Number` is a count
        self._plain |= self._column is not None and self._column.type == "code"
        self._plain |= (
            isinstance(bare, exp.Literal) and not self._unit
        )  # a label, such as the year of each part of a union
        numeric = self._column is not None and self._column.type in {"integer", "decimal"}
        if isinstance(bare, exp.Add | exp.Sub | exp.Mul | exp.Div | exp.Round):
            figures = [column for column in inputs(bare, by_name) if column.is_figure]
            numeric |= bool(figures)
            self._plain &= len(figures) < 2  # the difference of two figures is not a year
        self.is_number = folds or self._unit is not None or (numeric and not self._plain)
        inner = bare.find(exp.TimestampTrunc, exp.DateTrunc)
        self._bucket = "" if inner is None or folds else inner.args["unit"].name.upper()
        if isinstance(bare, exp.Year):
            self._bucket = "YEAR"
        elif not self._bucket and self._column is not None and self._column.kind == "month":
            self._bucket = "MONTH"

    def rendered(self, value: Value, *, scaled: bool = True) -> str:
        """A value as a person reads it."""
        words = self._column.values.get(str(value)) if self._column is not None else None
        if words is not None and words.of(self._language):
            return words.of(self._language)
        if isinstance(value, date) and self._bucket in _MONTHS:
            return bucket_label(value, self._bucket, self._language)
        if isinstance(value, datetime) and (value.hour, value.minute, value.second) == (0, 0, 0):
            value = value.date()
        if isinstance(value, int) and self._plain:
            return str(value)
        is_duration = (
            self._unit == HOURS and isinstance(value, Decimal) and int(value.as_tuple().exponent) < -6
        )
        value = short(value) if self._divides or is_duration else value
        unit = self._unit
        if not scaled and _SCALE.search(unit or ""):
            unit = None
        return rendered(value, unit, self._language)

    def position(self, value: Value) -> int | None:
        """The ordinal of a month, quarter or year."""
        if self._bucket == "YEAR" and isinstance(value, int):
            return value
        if not isinstance(value, date) or self._bucket not in _MONTHS:
            return None
        return (value.year * 12 + value.month - 1) // _MONTHS[self._bucket]


def cell_facts(output: exp.Expr, tables: Sequence[Table]) -> dict[str, Any]:
    """Describe a result's column, so that a cell of it keeps its unit when it is put into a later step."""
    by_name = {table.name.lower(): table for table in tables}
    return {"unit": unit_of(output, by_name), "is_inexact": _is_inexact(output)}


def short(value: Value) -> Value:
    """Round a quotient to two places, or to more if it is below 1."""
    if not isinstance(value, Decimal):
        return value
    wanted = 2 if abs(value) >= 1 else 4
    return quotient(value, 1, wanted if abs(value) >= Decimal("0.001") else wanted - value.adjusted())
