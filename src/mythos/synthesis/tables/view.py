"""Computes a person's *view*: what they may see, decided before anything is read, planned or searched.

Columns and documents that need roles the person lacks are not in the view. Rows are filtered when they are
captured: by the person's tenant, by the values allowed in each limit column, and by the rows that they belong
to (`row_ownership`). `closed` holds names that the person may know to exist but may not read. Only these lead
to "not permitted"; anything else that is hidden gets the same answer as something that does not exist.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Literal

from mythos.errors import InputError
from mythos.synthesis.tables.row_ownership import Belonging
from mythos.synthesis.terms import Catalog, Column, Document, Person, Table, View


def view_for(catalog: Catalog, person: str | None) -> View:
    """The view of the person with this id.

    Args:
        catalog: the whole catalogue.
        person: an id of the catalogue; none is needed only where one person may see all.

    Raises:
        InputError: the id is unknown, or is missing although the folder has a catalogue.
    """
    known = {listed.id: listed for listed in catalog.people}
    if catalog.everybody_sees_all and person is None:
        everybody = Person("everybody")
        return View(catalog, everybody, catalog.tables, catalog.documents, frozenset())
    if not known and not catalog.everybody_sees_all:
        raise InputError(
            "the catalogue lists no people, so nobody may ask",
            advice="Add `people: [{id: NAME}]` to catalog.yaml, and ask with --as NAME.",
        )
    if person is None or person not in known:
        raise InputError(
            "nobody of that id is in the catalogue" if person else "the catalogue lists people: who asks?",
            expected="--as with an id of `people`",
            found=repr((person or "")[:60]),
        )
    return _restricted_view(catalog, known[person])


def _restricted_view(catalog: Catalog, person: Person) -> View:
    tables: list[Table] = []
    closed: set[str] = set()
    barred = {
        os.path.normpath(document.file) for document in catalog.documents if not _may_read(person, document)
    }
    belonging = Belonging(catalog, person)
    thinned = {_place(table) for table in catalog.tables if belonging.references(table)}

    for table in catalog.tables:
        if table.totals and _place(table) in thinned:
            continue  # the printed totals include rows that the person may not see
        if table.format == "document" and os.path.normpath(table.file) in barred:
            continue  # a forbidden document's tables are forbidden too
        open_columns = tuple(column for column in table.columns if column.roles <= person.roles)
        closed |= {f"{table.name}.{c.name}" for c in table.columns if c not in open_columns}
        if table.tenant_column is not None and person.tenant is None:
            continue
        if open_columns:
            tables.append(_reduced(table, open_columns))
        else:
            closed.add(table.name)
    documents = [document for document in catalog.documents if _may_read(person, document)]
    closed |= {
        document.file
        for document in catalog.documents
        if document not in documents and document.tenant in {None, person.tenant}
    }
    return View(catalog, person, tuple(tables), tuple(documents), frozenset(closed))


def _place(table: Table) -> tuple[object, ...]:
    """Return what a table has in common with the table of its totals."""
    return table.file, table.sheet, table.block, table.layout and table.layout.range


def permitted(view: View, decide: Callable[[Document, Literal["retrieve", "quote"]], bool] | None) -> View:
    """Drop the tables of documents that the rights records do not allow to be both retrieved and quoted."""
    listed = {document.file: document for document in view.documents}

    def may_use(table: Table) -> bool:
        if decide is None or table.format != "document":
            return True
        document = listed.get(table.file, Document(table.file))
        return decide(document, "retrieve") and decide(document, "quote")

    return replace(view, tables=tuple(filter(may_use, view.tables)))


def _reduced(table: Table, columns: tuple[Column, ...]) -> Table:
    names = {column.name for column in columns}
    return replace(
        table,
        columns=columns,
        primary_key=table.primary_key if set(table.primary_key) <= names else (),
        foreign_keys=tuple(key for key in table.foreign_keys if key.column in names),
    )


def _may_read(person: Person, document: Document) -> bool:
    return document.is_within_limits_of(person) and document.roles <= person.roles


def rows_of(table: Table, person: Person) -> Iterable[tuple[str, tuple[str, ...]]]:
    """Yield the conditions that every row must meet for this person, as (column, allowed values)."""
    if table.tenant_column is not None and person.tenant is not None:
        yield table.tenant_column, (person.tenant,)
    for name, column in table.limit_columns.items():
        if name in person.limits:
            yield column, person.limits[name]
