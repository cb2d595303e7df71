"""Writes what only the rule-based reader computes itself: a difference, a growth rate or a share."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import Context, Decimal
from fractions import Fraction
from typing import Final

from mythos.synthesis.output.answers import Answer, Row, rendered
from mythos.synthesis.output.labels import period_label
from mythos.synthesis.output.writing import OutputColumn, provenance, short
from mythos.synthesis.period import Period
from mythos.synthesis.rules.related import Relation
from mythos.synthesis.sql.execution import TracedResult
from mythos.synthesis.terms import Table, Value, Words

_WIDE: Final = Context(prec=100)
_PERIOD: Final = Words("期間", "period")
_RELATIONS: Final = {
    "difference": Words("差", "Difference"),
    "growth": Words("増減率", "Change"),
    "share": Words("構成比", "Share"),
}


def write_pair(
    answer: Answer, results: Sequence[TracedResult], periods: Sequence[Period], tables: Sequence[Table]
) -> None:
    """Write the numbers of two queries as one table, each with its period if they have periods."""
    column = _value_column(answer, results[0], tables)
    headings = [(_PERIOD.of(answer.language), False)] if periods else []

    with answer.table([*headings, (column.title, True)]):
        answer.say(f"{column.heading}:")
        for number, result in enumerate(results):
            answer.say("\n")
            query = {"sql": result.sql, "capture": str(result.capture)}

            label = None
            if periods:
                label = answer.cell(
                    period_label(periods[number], answer.language), query | {"column": "period"}
                )
                answer.say(": ")

            [row] = result.rows
            text = column.rendered(row.values[0])
            answer.rows.append(Row(label, answer.cell(text, query | provenance(row, 0, text)), row.values[0]))


def write_relation(
    answer: Answer, relation: Relation, result: TracedResult, tables: Sequence[Table], *, in_time: bool
) -> None:
    """Compare the answer's two numbers, from their unrounded values. In time, the later comes first."""
    first, second = (Fraction(str(row.number)) for row in answer.rows)
    over, under = (second, first) if in_time else (first, second)
    a, b = ("b", "a") if in_time else ("a", "b")  # as `of` lists them

    if relation == "difference":
        text = _value_column(answer, result, tables).rendered(_as_value(over - under))
        expression = f"{a} - {b}"
    elif under == 0:
        return
    elif relation == "growth":
        text = rendered(short(_as_value((over - under) * 100 / abs(under))), "%", answer.language)
        expression = f"({a} - {b}) / |{b}| * 100"
    else:
        text = rendered(short(_as_value(over * 100 / under)), "%", answer.language)
        expression = f"{a} / {b} * 100"

    answer.say(f"\n{_RELATIONS[relation].of(answer.language)}: ")
    answer.cell(text, {"expression": expression, "of": [row.ref for row in answer.rows]})


def _value_column(answer: Answer, result: TracedResult, tables: Sequence[Table]) -> OutputColumn:
    return OutputColumn(result.tree.selects[-1].unalias(), tables, answer.language, "")


def _as_value(number: Fraction) -> Value:
    if number.denominator == 1:
        return number.numerator
    return _WIDE.divide(Decimal(number.numerator), Decimal(number.denominator))
