"""Locate a declared table in its sheet as it is now, after rows may have been added or removed.

A layout's *anchors* record the text of its title, headings, totals and neighbours when it was written. They
are searched for in order. Rows between two anchors move with them, and the table's range there grows or
shrinks. Any other change is an error, because the addresses would then name the wrong cells.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import chain, groupby

from mythos.errors import DataError
from mythos.synthesis.layout.addresses import Area, Cell, areas, columns, row_ranges, signed_rows
from mythos.synthesis.tables.grids import Grid
from mythos.synthesis.terms import Layout
from mythos.synthesis.values import fold


@dataclass(frozen=True, slots=True)
class Placement:
    """A layout, translated to the sheet's current addresses.

    Attributes:
        groups: for each column, the cells that name a group and the rows in it.
        totals: for each total, the sign and the rows of its parts; none if they are not known.
        has_grown: rows were added below the last one.
    """

    range: list[Area]
    headings: list[Cell]
    caption: list[Cell]
    ignore: list[Area]
    groups: dict[str, list[tuple[list[Cell], list[range]]]]
    totals: dict[int, list[tuple[int, range]]]
    has_grown: bool = False

    @property
    def group_cells(self) -> set[Cell]:
        """The cells that name a group."""
        return {cell for groups in self.groups.values() for cells, _ in groups for cell in cells}


def place(layout: Layout, grid: Grid) -> Placement:
    """Translate a layout to the sheet's current addresses.

    Raises:
        DataError: an address is malformed or names a blank cell, or the sheet has changed too much.
    """
    moves = _Moves(layout, grid)

    def moved(text: str, *, exact: bool = True) -> list[Area]:
        spans = ((area, moves.rows(range(area.top, area.bottom + 1), exact=exact)) for area in areas(text))
        return [area._replace(top=rows.start, bottom=rows.stop - 1) for area, rows in spans]

    def filled(text: str) -> list[Cell]:
        if blank := [str(area) for area in moved(text) if not grid.cells([area])]:
            raise DataError(f"{', '.join(blank[:8])} is blank")
        return grid.cells(moved(text))

    def named(text: str) -> list[Cell]:
        """Find the cells that name a group. If an address has grown into an area, take its first cell."""
        return [cell for part in text.split() for cell in filled(part)[:1]]

    totals = {
        row: [(sign, moves.rows(rows)) for sign, rows in signed_rows(parts.strip().removeprefix("?"))]
        for listed, parts in layout.totals.items()
        for span in row_ranges(listed)
        for row in moves.rows(span)
    }
    groups = {
        name: [(named(cells), [*map(moves.rows, row_ranges(rows))]) for cells, rows in own.items()]
        for name, own in layout.groups.items()
    }
    caption = sorted({*filled(layout.title), *filled(layout.unit_cell)})
    ignore = moved(layout.ignore, exact=False)
    return Placement(
        moved(layout.range), filled(layout.headings), caption, ignore, groups, totals, moves.has_grown
    )


class _Moves:
    """How far each row of a layout has moved."""

    def __init__(self, layout: Layout, grid: Grid) -> None:
        self._range = areas(layout.range)
        self._end = grid.height + 1
        if not self._range:
            raise DataError("its range is empty")
        self._rows = [0]
        self._shifts = [0]
        anchors = sorted((area, text) for cells, text in layout.anchors.items() for area in areas(cells))
        for row, own in groupby(anchors, lambda anchor: anchor[0].top):
            self._find(row, list(own), grid)
        last = max(area.bottom for area in self._range)
        self.has_grown = False
        if layout.grows and self._rows[-1] < last:
            below = grid.cells(area._replace(top=1, bottom=grid.height) for area in self._range)
            shift = max((row for row, _ in below), default=0) - last
            self.has_grown = shift > self._shifts[-1]
            self._rows.append(last + 1)
            self._shifts.append(shift)

    def _find(self, row: int, anchors: list[tuple[Area, str]], grid: Grid) -> None:
        """Find a row's anchors where they are expected, else in the nearest row below, else above."""
        expected = row + self._shifts[-1]
        previous = self._rows[-1] + self._shifts[-1]
        for candidate in chain(range(expected, self._end), range(min(expected, self._end) - 1, previous, -1)):
            if all(fold(_anchor_text(grid, area, candidate)) == fold(text) for area, text in anchors):
                self._rows.append(row)
                self._shifts.append(candidate - row)
                return
        cells = ", ".join(str(area) for area, _ in anchors)
        raise DataError(f"the text that `anchors` records for {cells} is no longer there")

    def rows(self, rows: range, *, exact: bool = True) -> range:
        """Return the current numbers of some rows. Rows beyond the end of the sheet are cut off."""
        first = self._row(rows[0], is_end=False, exact=exact)
        last = self._row(rows[-1], is_end=True, exact=exact)
        return range(first, min(last, max(first, self._end)) + 1)

    def _row(self, row: int, *, is_end: bool, exact: bool) -> int:
        at = bisect(self._rows, row) - 1
        above = self._rows[at]
        shift = self._shifts[at]
        if row == above or at + 1 == len(self._rows) or self._shifts[at + 1] == shift:
            return row + shift
        below = self._rows[at + 1]
        between = [area for area in self._range if max(area.top, above + 1) <= min(area.bottom, below - 1)]
        if not between:
            return row + shift
        first = max(above + 1, min(area.top for area in between))
        last = min(below - 1, max(area.bottom for area in between))
        if row > last or (row == last and is_end):
            return row + self._shifts[at + 1]
        if row < first or (row == first and not is_end) or not exact:
            return row + shift
        raise DataError(f"rows were added or removed between rows {above} and {below}, so row {row} is lost")


def _anchor_text(grid: Grid, area: Area, row: int) -> str:
    right = min(area.right, len(grid.stored.get(row, ())) - 1)
    return " | ".join(grid.text((row, at)) for at in range(area.left, right + 1)).rstrip(" |")


def with_anchors(layout: Layout, grid: Grid) -> Layout:
    """Record the text of the cells around a table, so that it can be found after rows are added."""
    placed = place(replace(layout, anchors={}, grows=False), grid)
    left = min(area.left for area in placed.range)
    right = max(area.right for area in placed.range)
    labels = columns(layout.labels) or [left]
    rows = sorted({row for row, _ in grid.cells(placed.range)})
    anchors = {row: Area(row, row, min(labels), max(labels)) for row in placed.totals}
    # The nearest cells above and below its rows, and whatever interrupts them, tell where the rows end.
    neighbours = grid.cells([Area(1, grid.height, left, right)])
    above = [row for row, _ in neighbours if rows and row < rows[0]][-1:]
    below = [row for row, _ in neighbours if rows and row > rows[-1]][:1]
    framing = {*above, *below, *(row for row, _ in neighbours if rows and rows[0] < row < rows[-1])} - {*rows}
    anchors |= _by_row(next(cell for cell in neighbours if cell[0] == row) for row in framing)
    anchors |= _by_row([*placed.caption, *placed.headings, *placed.group_cells])
    texts = {str(area): _anchor_text(grid, area, row) for row, area in sorted(anchors.items())}
    return replace(layout, anchors=texts, grows=not below and bool(rows) and rows[-1] not in anchors)


def _by_row(cells: Iterable[Cell]) -> dict[int, Area]:
    rows: dict[int, list[int]] = {}
    for row, at in sorted(cells):
        rows.setdefault(row, []).append(at)
    return {row: Area(row, row, filled[0], filled[-1]) for row, filled in rows.items()}
