"""Reads `catalog.yaml`, which says what a folder's tables and documents mean, and who may see what.

Unknown keys are refused, because a misspelt `roles` would expose what it should protect. YAML anchors are
allowed, since other programs write them. A folder without a catalogue gets an inferred one
(`mythos.synthesis.tables.infer_catalog.load_catalog`), for one person who may see everything.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, is_dataclass, replace
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Any, ClassVar, Final
from zoneinfo import ZoneInfo

from mythos._base import strict_yaml
from mythos._base.records import MisreadError, Read, Reader, exactly, misread
from mythos.errors import DataError
from mythos.synthesis.layout.addresses import row_ranges
from mythos.synthesis.scales import may_follow_number
from mythos.synthesis.tables.doubts import with_released_doubts
from mythos.synthesis.terms import (
    ROW_ID,
    Catalog,
    Column,
    ConfirmedQuestion,
    Document,
    Doubt,
    Duplicates,
    ForeignKey,
    Layout,
    Metric,
    Person,
    Step,
    Table,
    Term,
    Words,
)
from mythos.synthesis.values import fold, read_date, read_number

NAME: Final = "catalog.yaml"
MAX_BYTES: Final = 4 << 20
MAX_TABLES: Final = 500

_ACCESS_RULES: Final = {"roles", "limits", "limit_columns"}
"""Keys for which an empty text must not count as "not given", since that would lift a restriction."""
_text: Final = exactly(str, "a text")


@dataclass(frozen=True)
class _Covers:
    OPEN: ClassVar = True
    from_: date
    to: date


@dataclass(frozen=True)
class _Tenant:
    OPEN: ClassVar = True
    id: str
    name: Words | None = None


@dataclass(frozen=True)
class _Question:
    question: str
    sql: str
    reviewed_by: str


@dataclass(frozen=True)
class _File:
    today: date | None = None
    time_zone: str | None = None
    cells_to_model: bool = False
    covers: _Covers | None = None
    tenants: tuple[_Tenant, ...] = ()
    terms: tuple[Term, ...] = ()
    people: tuple[Person, ...] = ()
    tables: tuple[Table, ...] = ()
    documents: tuple[Document, ...] = ()
    metrics: tuple[Metric, ...] = ()
    questions: tuple[_Question, ...] = ()


def read_catalog(folder: Path, *, today: date, now: datetime | None = None) -> Catalog:
    """Read `folder/catalog.yaml`.

    Args:
        folder: where the files of the catalogue lie.
        today: the day to take where the catalogue names none.
        now: gives that day instead, where the catalogue has a time zone.

    Raises:
        DataError: what is wrong, and where.
    """
    path = folder / NAME
    try:
        if path.stat().st_size > MAX_BYTES:
            raise DataError("the catalogue is too large", expected=f"at most {MAX_BYTES} bytes")
        text = path.read_bytes()
    except OSError as error:
        raise DataError(
            f"{path} cannot be read", found=error.strerror or str(error), advice="Run: mythos data catalog"
        ) from error
    return parse_catalog(text, folder, today=today, now=now)


def parse_catalog(text: str | bytes, folder: Path, *, today: date, now: datetime | None = None) -> Catalog:
    """Read a catalogue's text; its files lie in `folder`.

    Raises:
        DataError: what is wrong, and where.
        FormatError: not YAML.
    """
    file: _File = _READER.read(
        _File, strict_yaml.loads(text, where=NAME, limit=MAX_BYTES, anchors=True), NAME
    )
    zone = None if file.time_zone is None else _zone(file.time_zone)
    if file.today:
        today = file.today
    elif now and zone:
        today = now.astimezone(zone).date()

    tenants = {fold(tenant.id): tenant.name or Words() for tenant in file.tenants}
    tables = tuple(each for table in file.tables for each in with_totals(table))
    questions = tuple(
        ConfirmedQuestion(entry.question, (Step("answer", entry.sql),), entry.reviewed_by)
        for entry in file.questions
    )
    catalog = Catalog(
        root=folder,
        today=today,
        time_zone=file.time_zone,
        covers=file.covers and (file.covers.from_, file.covers.to),
        tenants=tenants,
        terms=file.terms,
        people=file.people,
        tables=tables,
        documents=file.documents,
        metrics=file.metrics,
        questions=questions,
    )
    _check(catalog)
    return catalog


def with_totals(table: Table) -> list[Table]:
    """Give the totals of a declared table a table of their own, unless a column marks them among its rows."""
    if table.layout is None or not table.layout.totals or any(c.kind == "sums" for c in table.columns):
        return [table]
    return [table, replace(table, name=f"{table.name}_totals", totals=True, primary_key=(), foreign_keys=())]


def read_layout(value: Any, where: str) -> Layout:
    """Read a layout whose values are all texts, as in a catalogue.

    Raises:
        DataError: it is not a layout.
    """
    return _READER.read(Layout, value, where)


def read_column(value: Any, where: str) -> Column:
    """Read a column whose values are all texts, as in a catalogue.

    Raises:
        DataError: it is not a column.
    """
    return _READER.read(Column, value, where)


def _zone(name: str) -> ZoneInfo:
    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError) as error:
        raise DataError(
            f"{NAME}: time_zone is unknown", expected="a name such as Asia/Tokyo", found=name[:80]
        ) from error


class _CatalogReader(Reader):
    """Accepts the catalogue's short forms, and names the table or column that is wrong."""

    def reads(self, kind: Any) -> Read:
        read = super().reads(kind)

        def read_record(value: Any) -> Any:
            if kind is Words and (value is None or isinstance(value, str)):
                return Words(value or "", value or "")
            given = _filled_fields(value)
            try:
                return _RECORDS[kind](read, given) if kind in _RECORDS else read(given)
            except MisreadError as error:
                if name := given.get("name") or given.get("id") or given.get("file"):
                    error.path = f"({str(name)[:60]}){error.path}"
                raise

        return read_record if is_dataclass(kind) else read


def _filled_fields(record: Any) -> dict[str, Any]:
    """Drop a record's empty fields, except an access rule that is an empty text, and fold its tenant."""
    filled: dict[str, Any] = {}
    for key, value in exactly(dict, "a mapping")(record).items():
        if value is None or (value == "" and key not in _ACCESS_RULES):
            continue
        filled[key] = fold(value) if key == "tenant" and isinstance(value, str) else value
    return filled


def _file(read: Read, given: dict[str, Any]) -> _File:
    """Apply the folder's `cells_to_model` to the tables that do not set it."""
    if "cells_to_model" in given:
        shared = {"cells_to_model": given["cells_to_model"]}
        tables = exactly(list, "a list")(given.get("tables", []))
        given["tables"] = [shared | exactly(dict, "a mapping")(table) for table in tables]
    return read(given)


def _table(read: Read, given: dict[str, Any]) -> Table:
    several = "files" in given
    if several:
        if "file" in given:
            raise MisreadError("one of them", "", why="has both file and files")
        given["file"] = given.pop("files")
    if given.get("format") == "document" and (several or not given.keys() & {"block", "layout"}):
        raise MisreadError(
            "one file, with a layout or the number of its table under block", "", why="is wrong"
        )
    for key in ("block", "layout"):
        if key in given and given.keys() & {"tenant_column", "limit_columns"}:
            # Access to a row must not depend on a guess at the layout.
            raise MisreadError("header_row, where rows are limited to people", key, why="is wrong")
    if "layout" in given and (others := given.keys() & {"block", "header_row", "totals"}):
        raise MisreadError(f"either layout or {min(others)}", "both", why="is wrong")
    if "layout" in given and given.get("format") in {"parquet", "postgresql"}:
        raise MisreadError("no layout, because this format names its own columns", "layout", why="is wrong")
    return with_released_doubts(replace(read({"format": "csv", "columns": []} | given), several=several))


def _doubt(read: Read, given: dict[str, Any]) -> Doubt:
    _scalar(row_ranges, "rows such as 7 12-20", lambda _: True)(given.get("rows", ""))
    return read(given)


def _column(read: Read, given: dict[str, Any]) -> Column:
    column: Column = read(given)
    if column.unit is None:
        return column
    unit = fold(column.unit)
    if not may_follow_number(unit):
        raise misread("a unit of at most 20 characters that starts with no digit or sign", unit)
    return replace(column, unit=unit)


def _foreign_key(read: Read, given: dict[str, Any]) -> ForeignKey:
    table, dot, column = _text(given.get("references", "")).rpartition(".")
    if not dot or "table" in given:
        raise misread("column, and references: TABLE.COLUMN", given)
    return read(given | {"table": table, "references": column})


def _duplicates(read: Read, given: dict[str, Any]) -> Duplicates:
    if given.get("rule") == "latest" and "by" not in given:
        raise MisreadError("the column that says which row is the latest", "", why="is wrong: by is missing")
    words = {language: given.pop(language, None) for language in ("ja", "en")}
    return read({"words": words} | given)


def _document(read: Read, given: dict[str, Any]) -> Document:
    title = _READER.reads(Words)(given.get("title")).of("ja")
    document = read(
        given | {"title": title, "lang": given["lang"] if given.get("lang") in ("ja", "en") else None}
    )
    return replace(document, limits={name: fold(value) for name, value in document.limits.items()})


def _texts(value: Any) -> tuple[str, ...]:
    values = () if value is None else [value] if isinstance(value, str) else exactly(list, "a list")(value)
    return tuple(str(one).lower() if isinstance(one, bool) else _text(one) for one in values)


def _scalar(parse: Read, expected: str, valid: Read = bool) -> Read:
    def read(value: Any) -> Any:
        with suppress(DataError, ValueError, ArithmeticError):
            if valid(parsed := parse(_text(value))):
                return parsed
        raise MisreadError(expected, repr(value), why="cannot be read")

    return read


def _mapping(key: Read, value: Read) -> Read:
    return lambda given: {key(name): value(one) for name, one in exactly(dict, "a mapping")(given).items()}


_RECORDS: Final[dict[Any, Callable[[Read, dict[str, Any]], Any]]] = {
    _File: _file,
    Table: _table,
    Column: _column,
    Doubt: _doubt,
    ForeignKey: _foreign_key,
    Duplicates: _duplicates,
    Document: _document,
    Person: lambda read, given: read({key: value for key, value in given.items() if key != "name"}),
    Metric: lambda read, given: read({"name": None, "unit": None} | given),
}
_READER: Final[Reader] = _CatalogReader(
    {
        str: _text,
        bool: _scalar({"yes": True, "no": False}.get, "yes or no", lambda value: value is not None),
        int: _scalar(int, "1 to 1000000", lambda row: 1 <= row <= 1_000_000),
        Decimal: _scalar(read_number, "a number over 0", lambda scale: scale > 0),
        date: _scalar(read_date, "a date"),
        tuple[str, ...]: _texts,
        frozenset[str]: lambda value: frozenset(_texts(value)),
        Mapping[str, str]: _mapping(str, str),
        Mapping[str, Mapping[str, str]]: _mapping(str, _mapping(str, str)),
        Mapping[str, Words]: _mapping(fold, lambda value: _READER.reads(Words)(value)),
        Mapping[str, tuple[str, ...]]: _mapping(str, lambda value: tuple(map(fold, _texts(value)))),
    },
    DataError,
)


def _check(catalog: Catalog) -> None:  # noqa: C901
    """Check cross-references: every name used exists, and none is defined twice."""
    tables = {table.name: table for table in catalog.tables}
    _no_duplicates("table", [table.name for table in catalog.tables])
    _no_duplicates("person", [person.id for person in catalog.people])
    _no_duplicates("document", [document.file for document in catalog.documents])
    if len(tables) > MAX_TABLES:
        raise DataError("the catalogue has too many tables", expected=f"at most {MAX_TABLES}")
    for table in catalog.tables:
        names = [column.name for column in table.columns]
        _no_duplicates(f"column of {table.name}", [*names, ROW_ID])
        used = [
            *table.primary_key,
            *(key.column for key in table.foreign_keys),
            *table.limit_columns.values(),
            *(column.unit_in for column in table.columns if column.unit_in),
        ]
        used += [name for name in (table.tenant_column, table.duplicates and table.duplicates.by) if name]
        for name in used:
            if name not in names:
                raise DataError(
                    f"{NAME}: {table.name} has no column {name!r}", expected=", ".join(names)[:300]
                )
        for key in table.foreign_keys:
            other = tables.get(key.table)
            if other is None or key.references not in {column.name for column in other.columns}:
                raise DataError(
                    f"{NAME}: {table.name}.{key.column} references what is not there",
                    found=f"{key.table}.{key.references}",
                )
    limits = {n for t in catalog.tables for n in t.limit_columns} | {
        n for d in catalog.documents for n in d.limits
    }
    for person in catalog.people:
        if unknown := sorted(set(person.limits) - limits):
            raise DataError(  # a misspelt limit would restrict nothing
                f"{NAME}: the limit {unknown[0]!r} of {person.id} limits no table and no document",
                expected=", ".join(sorted(limits))[:300] or "no limit",
            )
    reviewed = [(f"metric {metric.name.of('en')!r}", metric.sql) for metric in catalog.metrics]
    reviewed += [(f"question {one.question!r}", one.steps[0].sql) for one in catalog.questions]
    for named, sql in reviewed:
        from mythos.synthesis.gate import check

        try:
            check(sql, catalog.tables)
        except DataError as error:
            raise DataError(
                f"{NAME}: the {named}: {error.message}",
                expected=error.expected, found=error.found, advice=error.advice,
            ) from error  # fmt: skip
    for file in [
        *(t.file for t in catalog.tables if t.format != "postgresql"),
        *(d.file for d in catalog.documents),
    ]:
        if not (catalog.root / file).resolve().is_relative_to(catalog.root.resolve()):
            raise DataError(f"{NAME}: a file lies outside the folder", found=file[:80])


def _no_duplicates(what: str, names: list[str]) -> None:
    folded = str if what in {"person", "document"} else str.lower  # SQL ignores case
    seen: set[str] = set()
    for name in names:
        if folded(name) in seen:
            raise DataError(f"{NAME}: the {what} {name!r} stands twice")
        seen.add(folded(name))
