"""Which sheets a model may see, and the layouts that an agent has declared for them.

An agent never writes the catalogue, because that file decides who may see what. Its declarations are kept in
a private file of the person whom it serves, and apply only to that person's agents.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import private_folder, write_private
from mythos.errors import DataError
from mythos.synthesis.tables.catalog import parse_catalog
from mythos.synthesis.tables.grids import sheet_names
from mythos.synthesis.tables.infer_catalog import format_of, table_lines
from mythos.synthesis.tables.proposals import sheet_name
from mythos.synthesis.tables.row_ownership import Belonging
from mythos.synthesis.tables.sources import bounded_bytes
from mythos.synthesis.tables.staging import files_of
from mythos.synthesis.terms import Document, Format, Table, UnreadPart, View
from mythos.synthesis.text.passages import Decide

_CLOSED: Final = (
    "No model may see this sheet, or there is no such file. In a folder without a catalogue, its owner can"
    " allow it with --cells-to-model. In catalog.yaml, each table of the sheet needs a `layout` and"
    " `cells_to_model: yes`, and no column may have `roles`."
)


def _tables_of_file(view: View, file: str) -> list[Table]:
    root = view.catalog.root
    found = list[Table]()
    for table in (table for table in view.catalog.tables if table.format != "postgresql"):
        with suppress(DataError):
            if any(os.path.realpath(path) == os.path.realpath(root / file) for path in files_of(root, table)):
                found.append(table)
    return found


def _is_open(view: View, table: Table) -> bool:
    """Whether a model that serves this person may see every cell of a table."""
    if table.limit_columns or any(column.roles for column in table.columns):
        return False
    return table.cells_to_model and not Belonging(view.catalog, view.person).is_restricted(table.name)


def _require_open(view: View, decide: Decide | None, file: str) -> Format:
    """Give the format of a file, if the person knows of it and a model may see some sheet of it."""
    catalog = view.catalog
    kind = format_of(file)
    known = {document.file for document in view.documents} | {one.file for one in catalog.unread}
    for table in view.tables:
        with suppress(DataError):
            known |= {path.relative_to(catalog.root).as_posix() for path in files_of(catalog.root, table)}
    is_known = file in known and (catalog.root / file).resolve().is_relative_to(catalog.root.resolve())
    tables = _tables_of_file(view, file) if is_known else []
    if kind == "document":
        document = next((one for one in view.documents if one.file == file), Document(file))
        may_use = decide is None or (decide(document, "retrieve") and decide(document, "quote"))
        is_open = may_use and all(_is_open(view, table) for table in tables)
    else:
        laid_out = (table for table in tables if table.layout)
        is_open = catalog.every_sheet_to_model or any(_is_open(view, table) for table in laid_out)
    if kind is None or kind == "parquet" or not is_known or not is_open:
        raise DataError(_CLOSED, code="not_permitted")
    return kind


def open_sheets(view: View, decide: Decide | None, file: str) -> list[str | None]:
    """Name the sheets of a file whose every cell a model may see. Pages of a PDF are open with its tables.

    Raises:
        DataError: none is open, with the code `not_permitted`; or the file cannot be read.
    """
    catalog = view.catalog
    kind = _require_open(view, decide, file)
    tables = _tables_of_file(view, file)
    names = sheet_names(bounded_bytes(catalog.root / file), file, kind)
    if kind == "document" or catalog.every_sheet_to_model:
        return names
    # A table without a layout covers only some cells. Without a sheet name too, it may be in any sheet.
    closed = [table for table in tables if not (table.layout and _is_open(view, table))]
    barred = {table.sheet or names[0] for table in closed}
    if any(table.sheet is None and table.layout is None for table in closed):
        return []
    if not names:
        return []
    with_a_table = {table.sheet or names[0] for table in tables}
    return [name for name in names if name in with_a_table - barred]


def source_of(view: View, decide: Decide | None, file: str, sheet: str | None) -> Table:
    """Describe a sheet that a model may see, as a table without columns.

    Raises:
        DataError: it is not open to a model, or the file has several sheets and none is named.
    """
    kind = _require_open(view, decide, file)
    names = [sheet] if kind == "document" and sheet else open_sheets(view, decide, file)
    if kind == "csv" or (sheet is None and len(names) == 1):
        sheet = names[0] if names else ""
    if sheet not in names:
        listed = ", ".join(map(str, names))[:300]
        raise DataError(
            f"{file} has no such sheet that a model may see", expected=listed, code="not_permitted"
        )
    encoding = next((table.encoding for table in _tables_of_file(view, file)), None)
    return Table("", file, kind, (), encoding, sheet=sheet, cells_to_model=True)


def tables_in(root: Path, tables: Iterable[Table], source: Table) -> list[Table]:
    """List the tables that are read from a sheet. A PDF's page holds the tables that were found on it."""
    own = [table for table in tables if table.file == source.file]
    if source.format == "document":
        is_page = (source.sheet or "").startswith("page")
        return [t for t in own if source.sheet == (f"page {t.page}" if is_page else sheet_name(root, t))]
    first = sheet_names(bounded_bytes(root / source.file), source.file, source.format)[0] if own else None
    if source.format == "csv":
        return own
    return [table for table in own if (table.sheet or first) == source.sheet]


def with_tables(view: View, source: Table, tables: Sequence[Table]) -> View:
    """Put declared tables in the place of those that were read from their sheet.

    Raises:
        DataError: a person has reviewed the sheet's layout, or a name is taken.
    """
    catalog = view.catalog
    old = tables_in(catalog.root, catalog.tables, source)
    if any(table.reviewed_by for table in old):
        raise DataError(
            "a person has reviewed this layout, so only the catalogue can change it", code="not_permitted"
        )
    gone = {table.name for table in old}
    names = {table.name.lower() for table in tables}
    kept = [table for table in view.tables if table.name not in gone]
    if taken := [table.name for table in kept if table.name.lower() in names]:
        raise DataError(
            f"a table of another sheet is called {taken[0]}", advice="Choose another name.", code="reply"
        )

    def is_this_sheet(part: UnreadPart) -> bool:
        sheet = part.sheet or source.sheet
        return (part.what, part.file, sheet) == ("file", source.file, source.sheet)

    unread = tuple(part for part in catalog.unread if part.table not in gone and not is_this_sheet(part))
    others = [table for table in catalog.tables if table.name not in gone]
    catalog = replace(catalog, tables=(*others, *tables), unread=unread)
    return replace(view, catalog=catalog, tables=(*kept, *tables))


class Declarations:
    """The layouts that one person's agents have declared, in a private file."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def _entries(self) -> list[list[str]]:
        """Read the file, the sheet and the catalogue's text of each declaration, the oldest first."""
        return strict_json.loads(self._path.read_bytes()) if self._path.is_file() else []

    def keep(self, source: Table, tables: Sequence[Table]) -> str:
        """Store the tables of a sheet in place of earlier ones, and return them as catalogue YAML."""
        key = [source.file, source.sheet or ""]
        text = "\n".join(["tables:", *table_lines(tables), ""])
        parse_catalog(text, self._path.parent, today=date.min)  # refuse now what would not parse later
        entries = [*(entry for entry in self._entries() if entry[:2] != key), [*key, text]]
        private_folder(self._path.parent)
        write_private(self._path, json.dumps(entries, ensure_ascii=False).encode())
        return text

    def applied(self, view: View, decide: Decide | None) -> View:
        """Apply the declarations whose sheets are still there, and still open to a model."""
        for file, sheet, text in self._entries():
            with suppress(DataError):
                source = source_of(view, decide, file, sheet or None)
                tables = parse_catalog(text, view.catalog.root, today=view.catalog.today).tables
                view = with_tables(view, source, tables)
        return view
