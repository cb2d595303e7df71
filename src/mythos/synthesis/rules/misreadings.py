"""Checks the rule-based reader's SQL against the question, and refuses answers that miss part of it.

A query that drops a condition gives a correct number for another question. The reader is frozen (it gets no
new rules), so these checks only turn answers into refusals, with the reason.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any, Final

from sqlglot import exp

from mythos.synthesis.output.answers import refusal
from mythos.synthesis.rules.reader import Decide, Reader
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.execution import parsed
from mythos.synthesis.sql.omissions import PLAIN, called, clause, near, vocabulary
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import column_of, resolve
from mythos.synthesis.tables.columns import bare, described, spoken
from mythos.synthesis.terms import Language, Table, View
from mythos.synthesis.values import fold

_RATE: Final = re.compile(
    r"\b(?:rate|ratio|share|percent(?:age)?|proportion)\b|率|割合|比率|何%|何パーセント"
)
_SOLD: Final = re.compile(r"\b(?:sales|revenue|turnover)\b|売上")
_BOUND: Final = re.compile(
    r"\b(?:more|fewer|less|greater|higher|lower) than \d|\b(?:over|above|below|under|at least|at most) \d"
    r"|\d+[^\d\s]{0,3}(?:以上|以下|未満|超|より)"
)
_EACH: Final = re.compile(r"ごと|(?<![特個区])別の?|\bfor each\b|\bper (?!cent|order)")
_WHICH: Final = re.compile(r"\s*(?:which|list|what are)\b|どの|どれ|一覧")
_SUBJECT: Final = re.compile(
    r"\b(?:which|what|top|each|per|by)(?: \d+)? ([a-z]{3,})|どの([一-鿿ァ-ヺー]+)"
    r"|([一-鿿ァ-ヺー]+?)(?:は(?:どれ|どこ|誰|だれ|\W*\Z)|別|ごと)"
)
"""The word for the things that a question wants to be named."""
_WHO: Final = re.compile(r"\Awho\b|誰|だれ")
_PERSONS: Final = re.compile(
    r"employee|staff|person|people|worker|customer|client|user|member|patient|student|driver|[員者客人]"
)
_LASTS: Final = re.compile(
    r"\bhow (?:many (?:days|hours|weeks|months|years)|long)\b|何(?:日|時間|週間|か月|年)(?:間|かか)"
)
_ADDED: Final = r"\b(?:total|sum of|average) {0}\b(?! of)|{0}の?(?:合計|平均)|(?:合計|平均){0}"
_TIMES: Final = re.compile(r"day|hour|week|month|year|日|時|年|月")
_NAME: Final = re.compile(r"name|title|名")
_LOOSE: Final = frozenset("日月年人件")
"""One-character values that are also common words."""
_ENDING: Final = re.compile("(?:ed|es|s|e)$")
_VAGUE: Final = frozenset("quantity quantities units companies areas handled since".split())
"""Words in column names that are too general to point to one column."""
_WHY: Final[dict[str, tuple[str, str]]] = {
    "rate": ("it asks for a share or a rate", "割合が問われています"),
    "sold": (
        "it asks for money, and pieces would be added up",
        "金額が問われていますが、数量の合計になります",
    ),
    "bound": ("it asks for more or less than a number", "ある数より多いか少ないかが問われています"),
    "each": ("it asks for a number for each", "それぞれの値が問われています"),
    "which": ("it asks for names, and not for a number", "数ではなく名前が問われています"),
    "lasts": ("it asks how long something takes", "期間の長さが問われています"),
    "part": ("it holds only a part of {!r}", "{!r}の一部しか含まれていません"),
    "loose": ("{!r} may not be a value here", "{!r}は値ではないかもしれません"),
    "both": ("{!r} is a name of two things", "{!r}は二つのものの名前です"),
    "fault": ("{}", "足し合わせられない数があります ({})"),
    "text": ("numbers that are stored as text would be ranked", "文字列の数値を比べることになります"),
    "finer": ("rows would be counted more than once", "同じ行が何度も数えられます"),
    "subject": (
        "it asks for {0!r}, and no key leads from these rows to that",
        "{0!r}が問われていますが、これらの行からたどれるキーがありません",
    ),
    "unsaid": ("{!r} would be left out", "{!r}が抜け落ちます"),
}
"""The reasons for a refusal, in English and Japanese."""
Amiss = tuple[str, str]
"""A key of `_WHY`, and the text that it is about."""


class CheckedReader:
    """The rule-based reader, with each answer checked against its question."""

    def __init__(self, view: View, cells: QuerySandbox, checks: Checks, cache: Path, decide: Decide) -> None:
        self._view, self._checks = view, checks
        self._new = partial(Reader, cells=cells, cache=cache, decide=decide)
        self.reader = self._new(view)

    @cached_property
    def _undated(self) -> Reader:
        """A reader that ignores drafted keys to tables with dates, which make a period ambiguous."""
        return self._new(_without_keys_to_dated(self._view))

    def answer(self, question: str, language: Language) -> dict[str, Any]:
        """Return the reader's answer, marked `read_by: rules`, or a refusal if it misses the question."""
        found = self.reader.answer(question, language)
        if found["reason"] == "cannot_plan" and self._view.catalog.everybody_sees_all:
            fewer = self._undated.answer(question, language)
            found = fewer if fewer["kind"] == "answer" else found
        found["read_by"] = "rules"
        queries = dict.fromkeys(source["sql"] for source in found["refs"].values() if "sql" in source)
        trees = [parsed(sql, self._view.catalog.today) for sql in queries]
        why = misread(question, language, trees, self._view.tables, self._checks) if trees else ""
        if not why:
            return found
        reason = f"{why}。それを除けば「{found['read_as']}」と読めます"
        reason = reason if language == "ja" else f"{why}; without that it reads: {found['read_as']}"
        return refusal("cannot_plan", language, reason) | {"read_by": "rules"}


def _without_keys_to_dated(view: View) -> View:
    dated = {t.name for t in view.tables if any(c.type in {"date", "timestamp"} for c in t.columns)}
    tables = tuple(
        replace(table, foreign_keys=tuple(key for key in table.foreign_keys if key.table not in dated))
        for table in view.tables
    )
    return replace(view, tables=tables)


def misread(
    question: str, language: Language, trees: Sequence[exp.Query], tables: Sequence[Table], checks: Checks
) -> str:
    """Return what the queries omit from the question or misinterpret, or "" if nothing is found.

    Args:
        question: as it was asked.
        language: the language of the returned text.
        trees: every query of the answer.
        tables: the tables that the caller may ask about.
        checks: the SQL checks for the caller's rows.
    """
    asked, known = fold(question).lower(), {table.name.lower(): table for table in tables}
    found = [*_doubted(question, trees, checks), *_value_mismatches(asked, trees, known, checks)]
    found += [
        *_kind_mismatches(asked, trees, known),
        *_unreached_subjects(asked, trees, known),
        *(("unsaid", word) for word in unused(trees, question, known)),
    ]
    return "" if not found else _WHY[found[0][0]][int(language == "ja")].format(found[0][1])


def _doubted(question: str, trees: Sequence[exp.Query], checks: Checks) -> Iterator[Amiss]:
    """Yield the findings of the general SQL checks: faults, unused values and rows counted twice."""
    found = [checks.of(tree.copy(), question) for tree in trees]
    if trees[0].find(exp.Avg) is None:
        yield from (("fault", fault.rstrip(".")) for one in found for fault in one.faults)
    doubts = [one.doubts for one in found]
    once = any(isinstance(one.this, exp.Distinct) for tree in trees for one in tree.find_all(exp.Count))
    for doubt in doubts[0]:
        if "a value of" in doubt and all(doubt in others for others in doubts):
            yield "unsaid", doubt.split("'")[1]
        elif "ranked alphabetically" in doubt:
            yield "text", ""
        elif doubt.startswith("Each row") and not once:
            yield "finer", ""


def _value_mismatches(
    asked: str, trees: Sequence[exp.Query], known: dict[str, Table], checks: Checks
) -> Iterator[Amiss]:
    """Yield the filter values that the question contains only in part, or that are ambiguous."""
    for tree in trees:
        main = known.get(next((table.name.lower() for table in tree.find_all(exp.Table)), ""))
        for test in tree.find_all(exp.EQ, exp.In):
            column = column_of(test.this, known)
            texts = [test.expression] if isinstance(test, exp.EQ) else test.expressions
            for text in (one.name for one in texts if isinstance(one, exp.Literal) and one.is_string):
                if column is None or text in column.values:
                    continue
                words = re.findall("[a-z0-9]+", text.lower())
                matched = [word for word in words if re.search(rf"\b{word[: max(4, len(word) - 2)]}", asked)]
                if 0 < len(matched) < len(words):
                    yield "part", text
                if text in _LOOSE and not near(clause(column.description.ja) or column.name, asked):
                    yield "loose", text
                if (
                    main is not None
                    and any(column is own for own in main.columns)
                    and _is_named(text, main, known, checks)
                ):
                    yield "both", text


def _is_named(text: str, table: Table, known: dict[str, Table], checks: Checks) -> bool:
    """Whether a table reached by foreign keys from `table` has a row with this name."""
    owners = [table]
    for at in owners:
        keys = [known.get(key.table.lower()) for key in at.foreign_keys]
        owners += [owner for owner in keys if owner is not None and owner not in owners]
    return any(
        column.type == "text" and _NAME.search(spoken(column.name)) and text in checks.texts(owner, column)
        for owner in owners[1:]
        for column in owner.columns
    )


def _kind_mismatches(asked: str, trees: Sequence[exp.Query], known: dict[str, Table]) -> Iterator[Amiss]:
    """Yield mismatches between the kind of result that is asked for and what the query computes."""
    tree, pair = trees[0], len(trees) > 1
    columns = [c for one in tree.find_all(exp.Column) if (c := column_of(one, known)) is not None]
    said = " ".join(f"{described(column)} {column.unit or ''}" for column in columns)
    alone = tree.find(exp.AggFunc) is not None and tree.args.get("group") is None and not pair
    if _RATE.search(asked) and not pair and not _RATE.search(said) and tree.find(exp.Div) is None:
        yield "rate", ""
    if _SOLD.search(asked) and not _SOLD.search(said) and tree.find(exp.Sum) is not None:
        sold = {c.unit for table in known.values() for c in table.columns if _SOLD.search(described(c))}
        words = {
            word.lower() for c in columns for word in (c.description.ja, c.description.en, spoken(c.name))
        }
        named = any(word and word in asked for word in words)
        if sold and not named and not sold & {column.unit for column in columns}:
            yield "sold", ""
    if _BOUND.search(asked) and all(one.find(exp.GT, exp.GTE, exp.LT, exp.LTE) is None for one in trees):
        yield "bound", ""
    by = re.search(r"\bby (?:the )?([a-z]{4,})", asked)
    if alone and (_EACH.search(asked) or (by is not None and near(by[1], called(known.values())))):
        yield "each", ""
    if _WHICH.match(asked) and alone:
        yield "which", ""
    if _LASTS.search(asked) and tree.find(exp.Sum, exp.Avg) is not None and not _TIMES.search(said):
        yield "lasts", ""
    if all(one.find(exp.Sum, exp.Avg) is None for one in trees):  # rows are counted instead
        for column in (c for table in known.values() for c in table.columns if c not in columns):
            name = re.escape(bare(column.name))
            if column.type in {"integer", "decimal"} and re.search(_ADDED.format(name), asked):
                yield "unsaid", bare(column.name)


def _unreached_subjects(asked: str, trees: Sequence[exp.Query], known: dict[str, Table]) -> Iterator[Amiss]:
    """Yield each table whose rows the question asks to name, if the queries reach nothing of that name."""
    reached = " ".join(vocabulary(tree, tree, known) for tree in trees)
    used = {table.name.lower() for tree in trees for table in tree.find_all(exp.Table)}
    columns = {column.name.lower() for tree in trees for column in tree.find_all(exp.Column)}
    keys = (key for name in used & known.keys() for key in known[name].foreign_keys)
    used |= {key.table.lower() for key in keys if key.column.lower() in columns}

    for match in _SUBJECT.finditer(asked):
        subject = next(filter(None, match.groups()))
        named = {name for name, table in known.items() if _is_called(table, subject)}
        if named and named.isdisjoint(used) and not near(subject, reached):
            yield "subject", subject

    if (who := _WHO.search(asked)) and not _PERSONS.search(reached):
        shown = (resolve(output.unalias(), known) for tree in trees for output in tree.selects)
        if any(
            place and (place[1].name,) == place[0].primary_key and place[1].type == "code" for place in shown
        ):
            yield "subject", who[0]  # the number of an order names nobody


def _is_called(table: Table, word: str) -> bool:
    names = (spoken(table.name), clause(table.description.en), clause(table.description.ja), *table.also)
    return _singular(word) in {_singular(name.lower()) for name in names}


def _singular(word: str) -> str:
    return re.sub(r"ies\Z", "y", word).removesuffix("s")


def unused(trees: Sequence[exp.Query], question: str, tables: dict[str, Table]) -> Iterator[str]:
    """Yield the words of an English question that name a table or column which no query uses."""
    said = " ".join(vocabulary(tree, tree, tables) for tree in trees)
    columns = [column for table in tables.values() for column in table.columns]
    named = " ".join(
        [called(tables.values()), *(f"{spoken(c.name)} {c.description.en.lower()}" for c in columns)]
    )
    names = {_ENDING.sub("", word) for word in re.findall("[a-z]+", named)}
    for word in re.findall("[a-z]{5,}", fold(question).lower()):
        if word not in PLAIN | _VAGUE and _ENDING.sub("", word) in names and not near(word, said):
            yield word
