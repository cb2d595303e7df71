"""Take unchanged tables over from earlier captures, so that a new one reads only what changed."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from mythos._base import strict_json
from mythos.synthesis.tables.digests import UNREAD
from mythos.synthesis.terms import literal, quote

if TYPE_CHECKING:
    import duckdb

Notes = dict[str, Any]
"""What a capture records about one table: its `key`, `unread` parts, `caption`, `doubts` and `locations`."""


@dataclass(frozen=True, slots=True)
class Earlier:
    """A capture in the cache, with the notes on those of its tables that a new capture can take over.

    Attributes:
        is_subset: it holds no other table, so the new capture can begin as a copy of its file.
    """

    file: Path
    reusable: Mapping[str, Notes]
    is_subset: bool


def earlier_captures(cache: Path, keys: Mapping[str, str]) -> list[Earlier]:
    """Find the captures that hold tables with these keys, the largest first. Equal keys mean equal cells."""
    sized: list[tuple[int, Earlier]] = []
    for path in cache.glob("*.duckdb"):
        # A capture may be evicted meanwhile, and the notes of an earlier release have another shape.
        with suppress(OSError, ValueError, KeyError, TypeError):
            tables: dict[str, Notes] = strict_json.loads(path.with_suffix(UNREAD).read_bytes())["tables"]
            reusable = {name: notes for name, notes in tables.items() if keys.get(name, "") == notes["key"]}
            if reusable:
                sized.append((path.stat().st_size, Earlier(path, reusable, len(reusable) == len(tables))))

    sized.sort(key=lambda pair: pair[0], reverse=True)
    return [earlier for _, earlier in sized]


def copy_file(captures: list[Earlier], path: Path) -> dict[str, Notes]:
    """Begin a capture as a copy of an earlier one, and return the notes on the tables that it then has.

    A capture with other tables is never copied, because their rows would stay in the file's free blocks.
    """
    for earlier in captures:
        if earlier.is_subset:
            try:
                shutil.copyfile(earlier.file, path)
            except OSError:
                path.unlink(missing_ok=True)
            else:
                return dict(earlier.reusable)
    return {}


def copy_tables(
    database: duckdb.DuckDBPyConnection, captures: list[Earlier], notes: dict[str, Notes]
) -> None:
    """Copy the tables that `notes` still lacks from earlier captures, and add their notes."""
    import duckdb

    for earlier in captures:
        lacking = [name for name in earlier.reusable if name not in notes]
        if not lacking:
            continue

        with suppress(duckdb.Error):  # what cannot be copied is read from its source
            database.execute(f"ATTACH {literal(str(earlier.file))} AS earlier (READ_ONLY)")
            for name in lacking:
                database.execute(f"CREATE TABLE {quote(name)} AS FROM earlier.main.{quote(name)}")
                notes[name] = earlier.reusable[name]
        database.execute("DETACH DATABASE IF EXISTS earlier")
