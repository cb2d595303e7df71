"""Unreadable data: refuse queries that need it, and describe it.

A sum is misleading if its column contains a word or one of its files could not be read.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import sqlglot
from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.sql.trees import looks_up
from mythos.synthesis.terms import Capture, Language, UnreadPart


def require_read(sql: str, taken: Capture) -> None:
    """Refuse a query that needs a table, a column or cells that could not be read.

    Raises:
        DataError: names the first such item and its problem; `code` is `unread`.
    """
    for left in touched(sql, [left for left in taken.unread if left.why]):
        if left.what != "cells" or not looks_up(sqlglot.parse_one(sql, read="duckdb")):
            raise DataError(left.why, code="unread")


def touched(sql: str, left: Sequence[UnreadPart]) -> Iterator[UnreadPart]:
    """Yield the unread items that a query mentions. An ambiguous column name matches every candidate."""
    if not left:
        return
    tree = sqlglot.parse_one(sql, read="duckdb")
    tables = {(table.alias_or_name.lower(), table.name.lower()) for table in tree.find_all(exp.Table)}
    named = {(column.table.lower(), column.name.lower()) for column in tree.find_all(exp.Column)}
    whole = any(not isinstance(star.parent, exp.Count) for star in tree.find_all(exp.Star))
    for one in left:
        called = {"", *(alias for alias, name in tables if name == one.table.lower())}
        column = one.column.lower()  # SQL names are case-insensitive
        reads_column = not column or whole or any((alias, column) in named for alias in called)
        if len(called) > 1 and reads_column:
            yield one


def describe(one: UnreadPart, language: Language) -> str:
    """One line for an unread item: location, content, and how many more."""
    more = one.count - 1
    if language == "ja":
        kind = "行" if one.what == "rows" else "セル"
        words = [
            one.file,
            one.column,
            f"{one.row}行目" if one.row else "",
            one.found,
        ]
        return " ".join(filter(None, words)) + (f" ほか{more}{kind}" if more else "")
    kind = "row" if one.what == "rows" else "cell"
    words = [one.column, f"row {one.row}" if one.row else "", one.found]
    return f"{one.file}: {', '.join(filter(None, words))}" + (
        f" and {more} more {kind}{'s' * (more > 1)}" if more else ""
    )
