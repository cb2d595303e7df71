"""Confirmed questions, which are answered again without a model, even for another period or value.

    "What were sales in Kanto in 2024?"   confirmed
    "What were sales in Kansai in 2025?"  the same words around another region and another year

A period, cell value or number that occurs in both a confirmed question and its query is a parameter. A new
question may have another value of the same kind in its place, which is put into the query as a literal.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import astuple, dataclass, replace
from datetime import date, timedelta
from pathlib import Path
from typing import Any, Final, cast

from sqlglot import exp

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.errors import DataError
from mythos.synthesis.gate import parse
from mythos.synthesis.sql.trees import text_filters
from mythos.synthesis.tables.periods import Period, period_at, periods
from mythos.synthesis.terms import Column, ConfirmedQuestion, Step, Table, Texts
from mythos.synthesis.values import fold

MAX_KEPT: Final = 1_000
_REMEMBERED: Final = 40
_RELATIVE: Final = re.compile(
    r"\b(?:today|yesterday|tomorrow|this|last|past|previous|ago|recent)|\b(?:to[ -]date|so far|[ymq]td|now)\b"
    r"|\b(?:prior|preceding|current|next|latest) (?:\w+ )?(?:day|week|month|quarter|year|fy)"
    r"|今|昨|先|過去|直近|前|最近|最新|現在|おととし|[去本当来][年月週日期四]"
)
"""Words that make a period relative to today."""
_DATE: Final = re.compile(r"(?:19|20)\d\d(?:-.*)?")
_NUMBER: Final = re.compile(r"(?<![\w.])(?<!\d,)\d+(?![\w.]|,\d{3})", re.ASCII)
_SCALE: Final = re.compile(r" ?(?:%|per ?cent|hundred|thousand|[a-z]+illion|[百千万億兆割]|パーセント)")
"""What makes the number before it a quantity, which a query may write with other digits."""


@dataclass(frozen=True, slots=True)
class _Slot:
    """A parameter: its place in the question, its kind (none: a number), and its literals in the query."""

    start: int
    end: int
    kind: Period | tuple[Table, Column] | None
    literals: list[exp.Literal]


class ConfirmedQuestionStore:
    """The confirmed questions of one person, and those that the catalogue lists.

    Args:
        file: stores the person's confirmed questions. With None, nothing is stored.
        listed: the confirmed questions of the catalogue.
        tables: the person's tables. A parameter's new value must occur in its column.
        today: for periods such as "last month".
    """

    def __init__(
        self,
        file: Path | None,
        listed: Sequence[ConfirmedQuestion],
        tables: Sequence[Table],
        texts: Texts,
        today: date,
    ) -> None:
        self._file = file
        self._texts = texts
        self._today = today
        self._tables = {table.name.lower(): table for table in tables}
        self._listed = list(listed)
        self._own = [] if file is None else [_reviewed(line) for line in _lines(file)]

    def find(self, question: str) -> ConfirmedQuestion | None:
        """Return the confirmed question that matches this one, with the new parameters in its steps."""
        normalized = _plain(question)
        for known in (*reversed(self._own), *self._listed):
            steps = self._fitted(known, normalized)
            if steps is not None:
                return ConfirmedQuestion(known.question, steps, known.by)
        return None

    def like(self, question: str) -> list[Mapping[str, str]]:
        """Return up to three confirmed questions that share the most words with this one."""
        words = set(re.findall(r"\w+", _plain(question)))
        scored = [
            (len(words & set(re.findall(r"\w+", _plain(known.question)))), number)
            for number, known in enumerate((*self._own, *self._listed))
        ]
        every = (*self._own, *self._listed)
        best = [every[number] for score, number in sorted(scored, reverse=True)[:3] if score]
        return [{"question": one.question, "sql": "; ".join(step.sql for step in one.steps)} for one in best]

    def remember(self, question: str, readings: Sequence[Sequence[Step]]) -> None:
        """Store a question's latest readings for the person to confirm."""
        if self._file is None:
            return
        path = self._file.with_suffix(".read")
        line = {"question": question, "readings": [[astuple(s) for s in steps] for steps in readings]}
        kept = [one for one in _lines(path) if one["question"] != question][-_REMEMBERED:]
        _write(path, [*kept, line])

    def confirm(self, question: str, number: int, by: str) -> ConfirmedQuestion:
        """Confirm the numbered reading stored by `remember`.

        Raises:
            DataError: the question was not asked lately, or has no such reading.
        """
        lines = [] if self._file is None else _lines(self._file.with_suffix(".read"))
        matches = [line["readings"] for line in lines if line["question"] == question]
        readings = cast("list[list[tuple[str, str]]]", matches[-1] if matches else [])
        if self._file is None or not 1 <= number <= len(readings):
            raise DataError(
                "there is no such reading to confirm",
                expected=f"1 to {len(readings)}" if readings else "a question that was just asked",
                found=str(number),
                advice="Ask the question first; then confirm how it was read.",
                code="not_read",
            )
        steps = tuple(Step(*step) for step in readings[number - 1])
        made = ConfirmedQuestion(question, steps, by, self._today)
        self._own = [*(one for one in self._own if one.question != question), made][-MAX_KEPT:]
        _write(self._file, [_line(one) for one in self._own])
        return made

    def _fitted(self, known: ConfirmedQuestion, question: str) -> tuple[Step, ...] | None:
        """The steps with this question's values for their parameters; none if it is another question."""
        original = _plain(known.question)
        confirmed_on = known.on or self._today
        trees = [parse(step.sql) for step in known.steps]
        literals = [one for tree in trees for one in tree.find_all(exp.Literal)]
        slots: list[_Slot] = []
        pattern = ""
        at = 0
        for slot in sorted(
            self._slots(original, trees, literals, confirmed_on), key=lambda slot: (slot.start, -slot.end)
        ):
            if slot.start >= at:
                pattern, at = pattern + re.escape(original[at : slot.start]) + "(.+?)", slot.end
                slots.append(slot)
        match = re.fullmatch(pattern + re.escape(original[at:]), question)
        if match is None:
            return None
        aged = confirmed_on != self._today and _RELATIVE.search(original) is not None
        if question == original and not aged:
            return known.steps
        values: dict[int, str] = {}
        for slot, words in zip(slots, match.groups(), strict=True):
            for one in slot.literals:
                value = self._value(slot, words, one)
                if value is None or values.setdefault(id(one), value) != value:
                    return None
        dates = [one for one in literals if _DATE.fullmatch(one.name)]
        moved = aged or any(values.get(id(one), one.name) != one.name for one in dates)
        if moved and any(id(one) not in values for one in dates):
            return None  # "growth in 2024" also uses 2023, which would not be shifted
        for one in literals:
            one.set("this", values.get(id(one), one.name))
        return tuple(
            replace(step, sql=tree.sql("duckdb")) for step, tree in zip(known.steps, trees, strict=True)
        )

    def _slots(
        self, original: str, trees: Sequence[exp.Query], literals: Sequence[exp.Literal], confirmed_on: date
    ) -> Iterator[_Slot]:
        """The periods, texts and numbers of a question that also appear in its query."""
        for at, period in periods(original, confirmed_on):
            bounds = _bounds(period)
            used = [one for one in literals if one.name in bounds]
            used_bounds = {constant.name for constant in used}
            if len(used_bounds) > 1 or any(bound.isdecimal() for bound in used_bounds):
                yield _Slot(at, at + len(period.text), period, used)
        for table, column, texts in (test for tree in trees for test in text_filters(tree, self._tables)):
            for text in texts:
                for word in column.spellings(text.name):
                    if len(word) > 1 and (at := original.find(word)) >= 0:
                        yield _Slot(
                            at, at + len(word), (table, column), [one for one in literals if one == text]
                        )
        thresholds = [
            one for one in literals if isinstance(one.parent, exp.Predicate | exp.Limit | exp.Interval)
        ]
        for number in _NUMBER.finditer(original):
            used = [one for one in thresholds if one.name == number[0]]
            if len(used) != 1:
                continue

            is_scaled = _SCALE.match(original, number.end()) is not None
            if not (is_scaled and isinstance(used[0].parent, exp.Limit)):
                yield _Slot(number.start(), number.end(), None, used)

    def _value(self, slot: _Slot, words: str, old: exp.Literal) -> str | None:
        """What a literal becomes when a question has these words in its slot; none if they do not fit."""
        if slot.kind is None:
            return words if _NUMBER.fullmatch(words) else None
        if isinstance(slot.kind, Period):
            new = period_at(words, 0, self._today)
            return _bounds(new)[_bounds(slot.kind).index(old.name)] if new and new.text == words else None
        text = next((text for text in self._texts(*slot.kind) if words in slot.kind[1].spellings(text)), None)
        exact = old.parent is None or old.parent.find(exp.Lower, exp.Upper) is None
        if exact or text is None:
            return text
        return text.lower() if old.name.islower() else text.upper()


def _bounds(period: Period) -> list[str | None]:
    """How a query may write a period: its first day, its last, the day after, or its calendar year."""
    start = period.start
    end = period.end
    is_year = (start, end) == (date(start.year, 1, 1), date(start.year + 1, 1, 1))
    return [str(start), str(end - timedelta(1)), str(end), str(start.year) if is_year else None]


def _plain(question: str) -> str:
    return re.sub(r"\s+", " ", fold(question).lower()).strip(" ?.!。？！")


def _lines(path: Path) -> list[dict[str, Any]]:
    if not path.is_file():
        return []
    return [strict_json.loads(line) for line in path.read_text(encoding="utf-8").splitlines() if line]


def _write(path: Path, lines: Sequence[Mapping[str, Any]]) -> None:
    write_private(path, "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines).encode())


def _line(one: ConfirmedQuestion) -> dict[str, Any]:
    return {
        "question": one.question,
        "steps": [astuple(s) for s in one.steps],
        "by": one.by,
        "on": str(one.on),
    }


def _reviewed(line: Mapping[str, Any]) -> ConfirmedQuestion:
    steps = tuple(Step(*step) for step in line["steps"])
    return ConfirmedQuestion(line["question"], steps, line["by"], date.fromisoformat(line["on"]))
