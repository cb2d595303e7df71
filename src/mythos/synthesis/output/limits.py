"""States the limits on the rows of an answer, so that nobody takes a part for the whole."""

from __future__ import annotations

from collections.abc import Sequence

from mythos.synthesis.output.answers import rendered
from mythos.synthesis.tables.row_ownership import Belonging, is_wholly_hidden
from mythos.synthesis.terms import Column, Language, Table, View, Words

_LIMITED = Words("閲覧できる行のみ。{}", "limited to the rows of {}")
_TENANT = Words("テナント", "tenant")
_DOCUMENTS = Words("閲覧できる文書", "the documents that you may read")


def limit_of(tables: Sequence[Table], view: View, language: Language) -> str:
    """Say which rows of these tables the person may see; empty if no rule hides any."""
    belonging = Belonging(view.catalog, view.person)
    person = view.person
    conditions: list[str] = []

    for table in (needed for read in tables for needed in belonging.needed_for(read.name)):
        if table.tenant_column is not None:
            name = view.catalog.tenants.get(person.tenant or "", Words()).of(language)
            conditions.append(f"{_TENANT.of(language)}: {name or person.tenant or '–'}")

        for limit, column in table.limit_columns.items():
            if limit in person.limits:
                values = [_label(value, table.column(column), language) for value in person.limits[limit]]
                conditions.append(f"{limit}: {', '.join(values) or '–'}")

        if is_wholly_hidden(table, view.catalog, person):
            conditions.append(_DOCUMENTS.of(language))

    listed = rendered("; ".join(dict.fromkeys(conditions)), None, language)
    return _LIMITED.of(language).format(listed) if listed else ""


def _label(value: str, column: Column, language: Language) -> str:
    return column.values.get(value, Words()).of(language) or value
