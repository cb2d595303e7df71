"""Turn what a model declares about a sheet into checked tables of the catalogue.

The model gives addresses and units. Names come from the headings and types from the cells, unless it gives
those too. It can set nothing that decides who may see a table.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final, cast

from mythos.errors import DataError
from mythos.synthesis.layout import headers
from mythos.synthesis.layout.addresses import areas, columns
from mythos.synthesis.layout.blocks import distinct_names
from mythos.synthesis.layout.sheets import SAYS_THOUSANDS, THOUSANDS, letters
from mythos.synthesis.tables.catalog import read_column, read_layout
from mythos.synthesis.tables.column_types import judge, one_mark
from mythos.synthesis.tables.conventions import MONEY
from mythos.synthesis.tables.declaration_schema import COLUMN, TABLE
from mythos.synthesis.tables.declared import DeclaredTable, layouts_beside, read_declared
from mythos.synthesis.tables.doubts import doubted
from mythos.synthesis.tables.grids import Grid, grid_of
from mythos.synthesis.tables.placement import place
from mythos.synthesis.tables.proposals import completed
from mythos.synthesis.tables.sources import bounded_bytes
from mythos.synthesis.tables.staging import stage
from mythos.synthesis.tables.units import with_caption, with_formats, without_doubtful_currency
from mythos.synthesis.terms import Column, Doubt, Layout, Table, Words, language_of

Json = dict[str, Any]
MAX_TABLES: Final = 40
_NAME: Final = re.compile(r"[^\W\d]\w{0,59}")


def as_declaration(tables: Sequence[Table]) -> Json:
    """Write declared tables in the form that `declare` takes, as a start for a correction."""
    layouts = [(table, table.layout) for table in tables if table.layout is not None and not table.totals]
    written: list[Json] = []
    for table, layout in layouts:
        figures = [column for column in table.columns if column.is_figure]
        units = {column.unit if column.scale == 1 else None for column in figures}
        own = {"name": table.name} | asdict(layout) | {"unit": units.pop() if len(units) == 1 else None}
        written.append({key: value for key, value in own.items() if value and key in TABLE})
    return {"tables": written, "ignore": " ".join(layout.ignore for _, layout in layouts if layout.ignore)}


def declare(root: Path, source: Table, declaration: Mapping[str, Any]) -> list[Table]:
    """Make the tables of a declaration, and check them.

    Args:
        root: the folder of the data.
        source: a table without columns that names the file, its format, its sheet and its encoding.
        declaration: as `declaration_schema` describes it.

    Raises:
        DataError: it is malformed, or does not fit the sheet. The message names the cells.
    """
    given = _objects(declaration.get("tables"), TABLE, "tables")
    if not 0 < len(given) <= MAX_TABLES:
        raise DataError("`tables` is missing or too long", expected=f"1 to {MAX_TABLES} tables", code="reply")
    grid = grid_of(
        bounded_bytes(root / source.file), source.file, source.format, source.sheet, source.encoding
    )
    tables = [_untyped(source, own, grid) for own in given]
    if len({table.name.lower() for table in tables}) < len(tables):
        raise DataError("two tables have the same name", code="reply")
    tables = completed(tables, grid, grid.cells(areas(str(_as_texts(declaration.get("ignore") or "")))))
    typed = [_typed(root, table, own, tables, grid) for table, own in zip(tables, given, strict=True)]
    faults: list[str] = []
    for table in typed:
        try:
            read_declared(grid, table, layouts_beside(table, typed), table.file)
        except DataError as error:
            faults.append(error.message)
    if faults:
        raise DataError("\n".join(faults))
    return typed


def _objects(value: Any, known: Mapping[str, Any], name: str) -> list[Json]:
    listed = cast("list[Any]", value) if isinstance(value, list) else [] if value is None else [value]
    if not all(isinstance(one, dict) for one in listed):
        raise DataError(f"`{name}` is not a list of objects", code="reply")
    objects = [
        {key: one for key, one in own.items() if one is not None} for own in cast("list[Json]", listed)
    ]
    if unknown := [key for own in objects for key in own if key not in known]:
        raise DataError(
            f"`{name}` has an unknown key", expected=", ".join(known), found=unknown[0][:40], code="reply"
        )
    return objects


def _as_texts(value: Any) -> Any:
    """Write JSON values as a catalogue has them, where every scalar is a text."""
    if isinstance(value, dict):
        return {key: _as_texts(one) for key, one in cast("Json", value).items()}
    if isinstance(value, list):
        return " ".join(map(str, cast("list[Any]", value)))
    return ("yes" if value else "no") if isinstance(value, bool) else str(value)


def _untyped(source: Table, given: Json, grid: Grid) -> Table:
    name = str(given.get("name", ""))
    if not _NAME.fullmatch(name):
        raise DataError(
            "a table needs a name of letters, digits and underscores", found=name[:60], code="reply"
        )
    fields = {key: _as_texts(value) for key, value in given.items() if key not in {"name", "unit", "columns"}}
    layout = read_layout(fields, name)
    try:
        placed = place(layout, grid)
        filled = sorted({at for _, at in set(grid.cells(placed.range)) - placed.group_cells})
        listed = {str(own.get("from", "")): own for own in _objects(given.get("columns"), COLUMN, "columns")}
        joined = {columns(text)[0]: columns(text) for text in listed if columns(text)}
    except DataError as error:
        raise DataError(f"{name}: {error}") from error
    if not filled:
        raise DataError(f"{name}: its range {layout.range} is blank")
    places = {at: [at] for at in filled if not any(at in own for own in joined.values())} | joined
    places = dict(sorted(places.items()))
    heading_columns: dict[int, list[int]] = {}
    for row, at in sorted(placed.headings):
        heading_columns.setdefault(row, []).append(at)
    lines = [grid.lines[row].within(min(span), max(span) + 1) for row, span in heading_columns.items()]
    every = sorted({at for own in places.values() for at in own})
    headings = dict(zip(every, headers.names(lines, every) if lines else [""] * len(every), strict=True))
    names = {at: next(filter(None, map(headings.get, own)), "") for at, own in places.items()}
    names |= {
        columns(text)[0]: str(own["name"])
        for text, own in listed.items()
        if columns(text) and own.get("name")
    }
    japanese = language_of(" ".join(names.values())) == "ja"
    distinct, _ = distinct_names(names, japanese=japanese)
    made = [
        Column(text, from_=" ".join(map(letters, own)))
        for text, own in zip(distinct, places.values(), strict=True)
    ]
    made += map(Column, layout.groups)
    made += [Column("合計の範囲" if japanese else "sum of rows", kind="sums")] if layout.totals else []
    title = " ".join(filter(None, [grid.sheet.caption[-300:], *map(grid.text, placed.caption)]))[:400]
    layout = replace(layout, labels=layout.labels or made[0].from_)
    return replace(
        source,
        name=name,
        columns=tuple(made),
        layout=layout,
        description=Words(title, title),
        page=grid.sheet.page,
    )


def _typed(root: Path, table: Table, given: Json, tables: Sequence[Table], grid: Grid) -> Table:
    import duckdb

    with closing(duckdb.connect()) as database:
        stage(database, "raw", root, table, beside=layouts_beside(table, tables))
        judged = judge(database, "raw", table)
        judged = one_mark(database, "raw", judged)[0] if table.format == "csv" else judged
    declared = DeclaredTable(grid, table)
    labels = columns((table.layout or Layout("")).labels)
    signs = dict[str, frozenset[str]]()
    made = list[Column]()
    for column, own in zip(table.columns, judged, strict=True):
        places = columns(column.from_)
        cells = [cell for cell in declared.body if cell[1] in places]
        if not places:
            made.append(column)
        elif places[0] in labels:
            # Years and dates keep their type unless mixed with words. Other numeric labels are text.
            is_time = not (own.is_figure or own.is_text) and all(map(grid.is_value, cells))
            made.append(replace(own, from_=column.from_) if is_time else column)
        else:
            has_figures = 2 * sum(grid.figure(cell) is not None for cell in cells) >= len(cells) > 0
            kind = "decimal" if own.is_text and has_figures else own.type
            made.append(replace(own, from_=column.from_, type=kind))
            runs = grid.sheet.look.runs(places[0], declared.numbers[0] - 1, declared.numbers[-1])
            is_read = SAYS_THOUSANDS.search(declared.wording)
            printed_signs = [sign for *_, sign in runs]
            if is_read:
                printed_signs = ["" if sign == THOUSANDS else sign for sign in printed_signs]
            signs[column.name] = frozenset(printed_signs)
    table = replace(table, columns=tuple(made))
    if given.get("unit"):
        table = with_formats(table, signs)
    else:
        title = table.description.en
        table = without_doubtful_currency(with_formats(with_caption(table, title), signs), title)
    table = replace(table, columns=tuple(_as_given(column, given) for column in table.columns))
    return doubted(table, Doubt("marked sums")) if any(column.kind == "sums" for column in made) else table


def _as_given(column: Column, given: Json) -> Column:
    """Apply the declaration's settings to a column, with the table's unit as the default."""
    listed = _objects(given.get("columns"), COLUMN, "columns")
    own: Json = next(
        (one for one in listed if column.from_ and columns(str(one.get("from"))) == columns(column.from_)),
        Json(),
    )
    fields = {"name": column.name, "type": column.type} | _as_texts(
        {k: v for k, v in own.items() if k != "name"}
    )
    has_own_unit = column.unit == "%" or (column.unit and not MONEY.fullmatch(column.unit))
    if "unit" not in own and given.get("unit") and column.is_figure and not has_own_unit:
        fields["unit"] = str(given["unit"])
    read = read_column(fields, column.name)
    column = replace(column, type=read.type, adds_up=read.adds_up or column.adds_up)
    column = replace(column, brackets=read.brackets or column.brackets)
    if "type" in own:
        column = replace(column, kind=None)
    if "unit" in fields:
        # A declared unit is that of the cells as the grid shows them, and it shows 0.25 as 25%.
        column = replace(column, unit=read.unit, scale=column.scale if column.unit == "%" else read.scale)
    return column
