"""Finds the caller's table names, column names and cell values in a question.

Names come from the caller's view of the catalogue, and values from the capture (the private copy of the
caller's rows), so a word that only another tenant's rows contain is unknown. A name matches in any word
order, by synonyms, or in part. An inexact match has a cost, so the better match wins and ties are noticed.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.synthesis.rules.concepts import Dictionary, Meaning, is_done
from mythos.synthesis.rules.names import heads, spoken
from mythos.synthesis.rules.naming import Names, weight
from mythos.synthesis.rules.spelled import ValueIndex
from mythos.synthesis.rules.undone import NOT_YET, blank_as, undone_as
from mythos.synthesis.rules.words import SILENT
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.terms import Column, Table, View, Words, quote

MAX_VALUES: Final = 5_000
"""The most distinct values of a column that are loaded. In larger columns, only codes are looked up."""
_FEW: Final = 60
"""Up to this many distinct values, a text column holds categories, which also match by synonyms."""
_KIND: Final = 0.1
"""The cost of matching a value by meaning, so that `sales` means a column rather than a department."""
_DAY: Final = 0.07
"""The extra cost of a date column, so that `shipments` means the table rather than the shipping date."""
_MIN_SHARE: Final = 0.6
"""The share of a category's name that must match: `machine` does not match `measuring machine`."""
_MAX_PHRASE: Final = 60
_EVENT_NOUN: Final = re.compile(r"[a-z][ -](?:up|in|out|off)s?\Z")
"""Nouns such as `sign-ups`, which name an event just as `signed up` does."""
_DONE_JA: Final = re.compile("し[たてま]|され")
_OF: Final = re.compile(r"([a-z ]+) of (?:the )?([a-z ]+)")
"""Splits a name such as `altitude of the fields`, which `altitude` matches and `fields` does not."""
_ASKED: Final = re.compile(
    r"(?:average|mean|total|highest|lowest|maximum|minimum|most|least|count)\b|平均|合計|最大|最小|最高|最低|全部"
)
_RATIO: Final = re.compile(r"割った|割合|divided|percentage of|ratio")
"""Marks a glossary term as a ratio of several columns, so that it matches no single column."""
_CODE: Final = re.compile(
    r"[a-z]*[-_/.]?\d[a-z0-9]*(?:[-_/.][a-z0-9]+)*|[a-z]+(?:[-_/.][a-z0-9]+)+", re.ASCII
)


@dataclass(frozen=True, slots=True)
class Place:
    """A column of a table."""

    table: str
    column: str


@dataclass(frozen=True, slots=True)
class Target:
    """What a phrase may refer to: a table, a column, a value, a metric, or a name closed to the caller.

    An empty `value` stands for a blank cell.
    """

    kind: str
    table: str
    column: str = ""
    value: str = ""

    @property
    def place(self) -> Place:
        """The column."""
        return Place(self.table, self.column)


@dataclass(frozen=True, slots=True)
class NameMatch:
    """A phrase of the question and everything it may mean."""

    start: int
    end: int
    targets: tuple[Target, ...]
    cost: float = 0.0
    """The penalty for words of the name that are missing or replaced by synonyms."""


@dataclass(frozen=True, slots=True)
class Mention:
    """A phrase of the question and one thing that it may mean. `cost` is higher for a poorer match."""

    start: int
    end: int
    target: Target
    cost: float


class Lexicon:
    """An index of all the names and values that this caller can use in a question."""

    def __init__(self, view: View, cells: QuerySandbox) -> None:
        self.words = Dictionary()
        self._names = Names[Target](self.words)
        self._spelled = ValueIndex[Target](self.words)
        self._cells = cells
        self._many: list[Place] = []
        self._description_meanings: dict[Words, Meaning] = {}
        self._numbered: set[Target] = set()
        self._days: set[Target] = set()
        self._undone: list[tuple[re.Pattern[str] | None, Target]] = []
        for table in view.tables:
            self._table(table, Target("table", table.name))
            for column in _askable_columns(table):
                self._column(table, column, Target("column", table.name, column.name))
        self._closed(view)
        self._terms(view)
        for metric in view.catalog.metrics:
            for said in {spoken(metric.name.ja), spoken(metric.name.en)} - {""}:
                self._names.cut(said, Target("metric", "", value=metric.name.of("en")))
        self._values(view)

    def _table(self, table: Table, target: Target) -> None:
        for said in heads(table.name, table.description, whole=False):
            self._names.cut(said, target)
        for said in table.also:
            self._names.cut(spoken(said), target)

    def _column(self, table: Table, column: Column, target: Target) -> None:
        if column.type in {"code", "text"}:
            self._numbered.add(target)
        around = self.meaning(*heads(table.name, table.description, whole=False))
        cost = _DAY if column.type in {"date", "timestamp"} else 0.0
        if cost:
            self._days.add(target)
            self._undone.append((blank_as(column), Target("value", table.name, column.name)))
        for said in heads(column.name, column.description, whole=True):
            of = _OF.fullmatch(said)
            number = column.type in {"integer", "decimal"} and of is not None and not _is_generic(of[1])
            beside = around | self.meaning(of[2]) if number and of is not None else around
            self._names.cut(said, target, around=beside, cost=cost)
        for said in column.also:
            self._names.cut(spoken(said), target, around=around)
            if said.isascii() and " " not in said and " " in (head := spoken(column.description.en)):
                self._names.cut(f"{head.rpartition(' ')[0]} {spoken(said)}", target)  # `panel brand`

    def is_day(self, target: Target) -> bool:
        """Whether the target is a date or timestamp column."""
        return target in self._days

    def meaning(self, *texts: str) -> Meaning:
        """Everything that the words of these texts may mean."""
        found: set[str] = set()
        for text in texts:
            for way in self.words.cut(text):
                for word in way:
                    found |= word.meaning
        return frozenset(found)

    def told(self, words: Words) -> Meaning:
        """Return the meanings of all words in a description, including its remarks."""
        if words not in self._description_meanings:
            self._description_meanings[words] = self.meaning(spoken(words.ja), spoken(words.en))
        return self._description_meanings[words]

    def _closed(self, view: View) -> None:
        for table in view.catalog.tables:
            for column in table.columns:
                if f"{table.name}.{column.name}" in view.closed:
                    self._column(table, column, Target("closed", table.name, column.name))
            if table.name in view.closed:
                self._table(table, Target("closed", table.name))

    def _terms(self, view: View) -> None:
        """Make each glossary term a name of the numeric column that its definition mentions."""
        for term in view.catalog.terms:
            if _RATIO.search(f"{term.definition.ja} {term.definition.en}".lower()):
                for said in {spoken(term.ja), spoken(term.en)} - {""}:
                    self._names.cut(said, Target("derived", "", value=term.en or term.ja))
                continue
            best: dict[Target, int] = {}
            for table in view.tables:
                for column in table.columns:
                    said = heads("", column.description, whole=True)
                    definitions = (spoken(term.definition.ja), spoken(term.definition.en))
                    lengths = [
                        len(s) * (1 if s.isascii() else 3)
                        for s in said
                        for d in definitions
                        if len(s) > 2 and s in d
                    ]
                    if lengths and column.type in {"integer", "decimal"}:
                        best[Target("column", table.name, column.name)] = max(lengths)
            most = max(best.values(), default=0)
            for target in [t for t, n in best.items() if n == most]:
                for said in {spoken(term.ja), spoken(term.en)} - {""}:
                    self._names.cut(said, target)

    def _plain(self, table: Table, column: Column) -> frozenset[str]:
        """Return the generic words for the table's rows, such as `warehouse` and 倉庫."""
        said = [
            *heads(table.name, table.description, whole=False),
            *heads(column.name, column.description, whole=True),
        ]
        return frozenset(self.words.alike(self.meaning(*said)))

    def _values(self, view: View) -> None:
        distinct = vocabulary(self._cells, view.tables)
        for table in view.tables:
            for column in _askable_columns(table):
                place = Place(table.name, column.name)
                light = self.meaning(*heads(column.name, column.description, whole=True))
                light |= self.meaning(*heads(table.name, table.description, whole=False))
                for code, words in column.values.items():
                    target = Target("value", table.name, column.name, code)
                    self._spelled.add(code, target)
                    self._undone.append((undone_as(words), target))
                    for said in {spoken(words.ja), spoken(words.en)} - {""}:
                        self._spelled.add(said, target)
                        self._names.cut(said, target, light=light, cost=_KIND, least=_MIN_SHARE)
                values = distinct.get(place, [])
                if values is None:
                    self._many.append(place)
                    continue
                name = re.search(r"name|名", f"{column.name}{column.description.ja}") is not None
                kinds = column.type == "text" and len(values) <= _FEW and not name
                plain = self._plain(table, column) if name else frozenset[str]()
                known = {
                    w for c in table.columns for words in c.values.values() for w in (words.ja, words.en)
                }
                for value in values:
                    if name and value in known:
                        continue  # already indexed as the description of a code
                    target = Target("value", table.name, column.name, value)
                    self._spelled.add(value, target, plain)
                    if kinds:
                        self._names.cut(spoken(value), target, light=light, cost=_KIND, least=_MIN_SHARE)

    def mentions(self, text: str, written: str = "") -> list[Mention]:  # noqa: C901
        """Return every possible match in a normalised, lower-case text. Matches may overlap.

        Args:
            text: folded, lower case.
            written: the same text before it was put in lower case; it tells `IT` from `it`.
        """
        best: dict[tuple[int, int, Target], float] = {}
        for start, end, target, cost in self._spelled.find(text, written):
            best[start, end, target] = min(cost, best.get((start, end, target), 9.0))
        for pattern, target in self._undone:
            found = () if pattern is None else pattern.finditer(text)
            best.update({(*said.span(), target): 0.0 for said in found})
        best.update(self._not_yet(text))
        for start in range(len(text)):
            for end, target, cost in self._names.at(text, start):
                said = text[start:end]
                if target in self._numbered and text.startswith("number of", start):
                    continue  # `number of` asks for a count, not for an identifier
                if target.kind == "column" and text.endswith("の数", start, end):
                    continue  # 検査の数 is how many inspections there were, 検査数 how much was inspected
                if (
                    target in self._days
                    and cost >= _DAY + _KIND
                    and not (
                        is_done(said.split()[0])
                        or _EVENT_NOUN.search(said)
                        or re.search("[ぁ-ん]", said)
                        or _DONE_JA.match(text, end)
                    )
                ):
                    continue  # the noun `salary` does not name the payment date
                if cost > 0 and _ASKED.match(text, start):
                    continue  # a word such as `average` is an operation here, not the start of a name
                if target.kind == "closed" and (cost > _KIND or is_done(said)):
                    continue  # a weak match with a forbidden name must not block the question
                if target.kind == "value" and (
                    (len(said) < 2 and (said.isascii() or cost > _KIND)) or SILENT.issuperset(said.split())
                ):
                    continue
                best[start, end, target] = min(cost, best.get((start, end, target), 9.0))
        for named in self._codes(text):
            for target in named.targets:
                best[named.start, named.end, target] = 0.0
        named = {at[:2] for at, cost in best.items() if at[2].kind in {"table", "column"} and cost <= _KIND}
        return [
            Mention(*at, cost)
            for at, cost in best.items()
            if at[2].kind != "value" or cost < _KIND or at[:2] not in named  # 売上 is not a department
        ]

    def _not_yet(self, text: str) -> Iterator[tuple[tuple[int, int, Target], float]]:
        """Match `haven't come back yet` or まだ片付いてない to a blank date of that event."""
        blank = {target for pattern, target in self._undone if pattern is not None and not target.value}
        for said in NOT_YET.finditer(text):
            for _, target, cost in self._names.at(text, said.start("en" if said["en"] else "ja")):
                value = Target("value", target.table, target.column)
                if target.kind == "column" and value in blank:
                    yield (*said.span(), value), cost

    def _codes(self, text: str) -> Iterator[NameMatch]:
        """Look up the question's code-like words in the columns that have too many values to load."""
        spans = [span for span in _CODE.finditer(text) if not span[0].isdecimal()][:20]
        listed = ", ".join(f"'{span[0]}'" for span in spans)
        found: dict[str, set[Target]] = defaultdict(set)
        for place in self._many if spans else ():
            column = quote(place.column)
            sql = f"SELECT DISTINCT {column} FROM {quote(place.table)} WHERE lower({column}) IN ({listed})"
            for (value,) in self._cells.run(sql, limit=40).rows:
                found[str(value).lower()].add(Target("value", place.table, place.column, str(value)))
        for span in spans:
            if span[0] in found:
                yield NameMatch(*span.span(), _sorted(found[span[0]]))


def vocabulary(cells: QuerySandbox, tables: Iterable[Table]) -> dict[Place, list[str] | None]:
    """Return the distinct values of each text column, or None for a column that has too many.

    The result is cached in a private file beside the capture, named by the same digest.
    """
    path = cells.capture.file.with_suffix(".words.json")
    unread = {one.table for one in cells.capture.unread if one.what == "file"}
    tables = [table for table in tables if table.name not in unread]
    columns = [(table, column) for table in tables for column in table.columns if column.is_text]
    if cells.capture.pending:  # the digest says nothing about tables that are still in their database
        return {Place(table.name, column.name): _values(cells, table, column) for table, column in columns}

    try:
        kept: list[Any] = strict_json.loads(path.read_bytes())
    except (OSError, ValueError):
        kept = [[table.name, column.name, _values(cells, table, column)] for table, column in columns]
        write_private(path, json.dumps(kept, ensure_ascii=False).encode())
    return {Place(table, column): values for table, column, values in kept}


def _values(cells: QuerySandbox, table: Table, column: Column) -> list[str] | None:
    """List the texts of a column that are short enough to be sought; None if they are too many."""
    if cells.server_lists(table, column):
        values = cells.server_values(table, column)
        return values and [value for value in values if len(value) <= _MAX_PHRASE]

    name = quote(column.name)
    sql = f"SELECT DISTINCT {name} FROM {quote(table.name)} WHERE length({name}) <= {_MAX_PHRASE} ORDER BY 1"
    result = cells.run(sql, limit=MAX_VALUES)
    return [str(row[0]) for row in result.rows] if result.complete else None


def _is_generic(head: str) -> bool:
    """Whether the part before `of` is a generic word, as in `number of employees`."""
    return weight(head.rsplit(maxsplit=1)[-1], last=True) < 1


def _askable_columns(table: Table) -> list[Column]:
    """Return all columns but the tenant column, which is the same in all of a person's rows."""
    return [column for column in table.columns if column.name != table.tenant_column]


def _sorted(targets: Iterable[Target]) -> tuple[Target, ...]:
    return tuple(sorted(targets, key=lambda t: (t.kind, t.table, t.column, t.value)))
