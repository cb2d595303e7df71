"""Check that joins follow keys, as declared in the catalogue or else inferred from names and values."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache

from sqlglot import exp
from sqlglot.optimizer.scope import Scope

from mythos.errors import DataError
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.sql.trees import Tables, is_join, origin, resolve
from mythos.synthesis.terms import Finding, quote

Place = tuple[str, str]
"""A table and a column, in lower case."""


class Joins:
    """Judges joins between one person's tables.

    Args:
        tables: the tables, and the steps of one query.
        cells: runs queries over them.
        origins: for each column of a step, the table's column that it passes on; None if it is computed.
    """

    def __init__(
        self, tables: Tables, cells: QuerySandbox, origins: Mapping[Place, Place | None] | None = None
    ) -> None:
        self._tables = tables
        self._cells = cells
        self._origins = origins or {}
        self._keys: dict[Place, Place] = {
            (name, key.column.lower()): (key.table.lower(), key.references.lower())
            for name, table in tables.items()
            for key in table.foreign_keys
        }
        self._holds = cache(self._evaluate)

    def of(self, scope: Scope, source: Tables) -> tuple[list[str], list[str]]:
        """Return the aliases whose rows the joins cannot repeat, and a doubt for each join without a key."""
        pairs: dict[tuple[str, str], list[tuple[Place, Place]]] = defaultdict(list)
        for equal in filter(is_join, scope.find_all(exp.EQ)):
            left, right = sorted((equal.this, equal.expression), key=lambda column: column.table)
            if left.table != right.table and {left.table, right.table} <= source.keys():
                one, other = ((source[c.table].name.lower(), c.name.lower()) for c in (left, right))
                pairs[left.table, right.table].append((one, other))
        reached = {alias: {alias} for alias in source}
        doubts: list[str] = []
        for (left, right), equalities in pairs.items():
            # If one equality follows a key, the others are only filters.
            traced = [self._traced(*equality) for equality in equalities]
            if all(pair is not None and not self._related(*pair) for pair in traced):
                doubts.append(self._no_key(*next(filter(None, traced))))
                continue
            for child, parent, side in ((left, right, 1), (right, left, 0)):
                if self.is_unique([equality[side] for equality in equalities]):
                    for aliases in (aliases for aliases in reached.values() if child in aliases):
                        aliases.update(reached[parent])
        return [alias for alias in source if len(reached[alias]) == len(source)], doubts

    def _traced(self, one: Place, other: Place) -> tuple[Place, Place] | None:
        """Follow two columns through steps to their tables. No key says what a computed column may match."""
        left = self._origins.get(one, one)
        right = self._origins.get(other, other)
        return None if left is None or right is None else (left, right)

    def losses(self, scope: Scope) -> Iterator[str]:
        """Report joins that drop rows with a misspelt or unknown key, even rows that were grouped first."""
        for equal in filter(is_join, scope.find_all(exp.EQ)):
            join = equal.find_ancestor(exp.Join)
            sides = (equal.this, equal.expression)
            for child, parent in (sides, sides[::-1]):
                joined = {"LEFT": [parent], "RIGHT": [child], "FULL": sides}.get(
                    join.side if join else "", ()
                )
                if join is not None and any(side.table == join.alias_or_name for side in joined):
                    continue  # the outer join keeps the child's rows
                one = self._place(origin(child))
                other = self._place(parent)
                if one and other and one[0] != other[0] and self._has_orphans(one, other, origin(child)):
                    yield Finding(
                        f"Some values of {'.'.join(one)} are not in {other[0]}: their rows are left out.",
                        f"{'.'.join(one)} の一部の値が {other[0]} にないため、その行は結合で除かれます。",
                    )

    def _place(self, column: exp.Expr) -> Place | None:
        place = resolve(column, self._tables)
        return place and (place[0].name.lower(), place[1].name.lower())

    def _has_orphans(self, one: Place, other: Place, child: exp.Expr) -> bool:
        """Whether a column refers to a key, and the selected rows have values that the key lacks."""
        alias = child.text("table")
        where = (child.parent_select or child).args.get("where")
        tests = (
            [] if where is None else where.this.flatten() if isinstance(where.this, exp.And) else [where.this]
        )
        own = [
            f"({test.sql('duckdb')})"
            for test in tests
            if {column.table for column in test.find_all(exp.Column)} == {alias}
        ]
        cell = child.sql("duckdb")
        rows = f"{quote(one[0])} AS {quote(alias)}"
        stray = (
            f"NOT EXISTS (SELECT 1 FROM {quote(other[0])} AS parent WHERE parent.{quote(other[1])} = {cell})"
        )
        conditions = " AND ".join([*own, f"{cell} IS NOT NULL", stray])
        if not self._holds(f"SELECT count(*) > 0 FROM {rows} WHERE {conditions}"):
            return False
        return self._keys.get(one) == other or (self._points(one, other) and not self.is_unique([one]))

    def is_unique(self, places: Sequence[Place]) -> bool:
        """Whether no two rows of a table agree in these columns."""
        table = places[0][0]
        columns = sorted({column for _, column in places})
        if columns == sorted(name.lower() for name in self._tables[table].primary_key):
            return True
        filled = " AND ".join(f"{quote(column)} IS NOT NULL" for column in columns)
        key = ", ".join(map(quote, columns))
        return self._holds(f"SELECT count(*) = count(DISTINCT ({key})) FROM {quote(table)} WHERE {filled}")

    def is_referenced(self, table: str) -> bool:
        """Whether another table has a foreign key to this one."""
        return any(child != parent == table.lower() for (child, _), (parent, _) in self._keys.items())

    def _related(self, one: Place, other: Place) -> bool:
        if {one, self._keys.get(one, one)} & {other, self._keys.get(other, other)}:
            return True
        if one[1] == other[1]:  # `id` is each table's own, unless one table extends the other
            return one[1] != "id" or not (self._has_better(one, other) or self._has_better(other, one))
        if one in self._keys or other in self._keys:
            return False
        if self._has_better(one, other) or self._has_better(other, one):
            return False
        return self._points(one, other) or self._points(other, one) or _unprefixed(one) == _unprefixed(other)

    def _has_better(self, one: Place, key: Place) -> bool:
        """Whether another column of the table is the real reference to `key`. Small ids match by chance."""
        named = {f"{key[0].removesuffix('s')}_id", key[1]} - {"id"} if key[1].endswith("id") else set[str]()
        if one[1] in named or not self.is_unique([key]):
            return False
        others = {column.name.lower() for column in self._tables[one[0]].columns} - {one[1]}
        if one[0] == key[0]:
            return False
        return any(name in named or self._keys.get((one[0], name)) == key for name in others)

    def _points(self, one: Place, other: Place) -> bool:
        """Whether most cells of a column occur exactly once in another."""
        (table, column) = map(quote, one)
        (parent, key) = map(quote, other)
        matched = f"count(*) FILTER (WHERE {column} IN (SELECT {key} FROM {parent}))"
        return self.is_unique([other]) and self._holds(
            f"SELECT 2 * {matched} >= count({column}) FROM {table}"
        )

    def _no_key(self, one: Place, other: Place) -> str:
        known = [
            f"{'.'.join(at)} points to {'.'.join(self._keys[at])}" for at in (one, other) if at in self._keys
        ]
        join = f"{'.'.join(one)} = {'.'.join(other)}"
        return Finding(
            ": ".join([f"{join} follows no key", *known[:1]]) + ".", f"{join} はキーに沿わない結合です。"
        )

    def _evaluate(self, sql: str) -> bool:
        with suppress(DataError):
            return self._cells.run(sql, limit=1).rows == (("true",),)
        return False


def _unprefixed(place: Place) -> str:
    """A column's name without its table's initials: `nationkey` for `customer.c_nationkey`."""
    table, column = place
    prefix, _, rest = column.partition("_")
    return rest if len(prefix) <= 2 < len(rest) and prefix[:1] == table[:1] else column
