"""Which tables lose rows for a person because those rows belong to rows that the person may not see.

A row belongs to each row that one of its foreign keys refers to. This module reads only the catalogue;
`hidden_rows` applies its result to the cells.
"""

from __future__ import annotations

import os
from dataclasses import dataclass

from mythos.synthesis.terms import Catalog, Column, Person, Table


@dataclass(frozen=True, slots=True)
class Reference:
    """One foreign key of `child`, as pairs of its own column and the column of `parent`."""

    child: Table
    parent: Table
    columns: tuple[tuple[Column, Column], ...]

    @property
    def is_within_tenant(self) -> bool:
        """Whether both tables name a tenant, so that each tenant may number its rows as it likes."""
        return self.child.tenant_column is not None and self.parent.tenant_column is not None


def is_wholly_hidden(table: Table, catalog: Catalog, person: Person) -> bool:
    """Whether a table stands in a document of another tenant, or in one outside the person's limits."""
    if table.format != "document":
        return False

    file = os.path.normpath(table.file)
    documents = [document for document in catalog.documents if os.path.normpath(document.file) == file]
    return not all(document.is_within_limits_of(person) for document in documents)


class Belonging:
    """The ways in which one person's limits and tenant reach the tables of a catalogue."""

    def __init__(self, catalog: Catalog, person: Person) -> None:
        self._catalog = catalog
        self._person = person
        self._tables = {table.name: table for table in catalog.tables}
        self._restricted = {table.name for table in catalog.tables if self._has_own_rule(table)}

        while reached := self._children_of_restricted() - self._restricted:
            self._restricted |= reached

    def _has_own_rule(self, table: Table) -> bool:
        is_limited = not self._person.limits.keys().isdisjoint(table.limit_columns)
        return (
            is_limited
            or table.tenant_column is not None
            or is_wholly_hidden(table, self._catalog, self._person)
        )

    def _children_of_restricted(self) -> set[str]:
        return {table.name for table in self._catalog.tables if self.references(table)}

    def references(self, table: Table) -> list[Reference]:
        """List a table's foreign keys to tables in which the person may not see every row."""
        references: list[Reference] = []
        for name in dict.fromkeys(key.table for key in table.foreign_keys):
            if name not in self._restricted:
                continue

            parent = self._tables[name]
            keys = [key for key in table.foreign_keys if key.table == name]
            pairs = [(table.column(key.column), parent.column(key.references)) for key in keys]

            # The catalogue writes a key of several columns as one entry for each column.
            if sorted(key.references for key in keys) == sorted(parent.primary_key):
                references.append(Reference(table, parent, tuple(pairs)))
            else:
                references += [Reference(table, parent, (pair,)) for pair in pairs]
        return references

    def ancestors(self, name: str) -> list[Table]:
        """List the tables whose hidden rows hide rows of this one. A table may be its own ancestor."""
        ancestors: dict[str, Table] = {}
        waiting = [self._tables[name]]
        while waiting:
            for reference in self.references(waiting.pop()):
                if reference.parent.name not in ancestors:
                    ancestors[reference.parent.name] = reference.parent
                    waiting.append(reference.parent)
        return list(ancestors.values())

    def is_restricted(self, name: str) -> bool:
        """Whether the person may be unable to see some rows of this table."""
        return name in self._restricted

    def needed_for(self, name: str) -> list[Table]:
        """List the tables that must be read to know the person's rows of this one, beginning with itself."""
        others = [table for table in self.ancestors(name) if table.name != name]
        return [self._tables[name], *others]
