"""Read a table whose layout the catalogue declares, and check the declaration against the sheet.

Nothing here guesses a layout. The checks are that every cell of the sheet is used or ignored, that no cell
has two roles, that headings agree with the names of their columns, and that totals agree with their parts.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from functools import cached_property
from itertools import pairwise
from typing import Final

from mythos.errors import DataError
from mythos.synthesis.layout.addresses import Area, Cell, address, columns, write_rows
from mythos.synthesis.layout.bodies import TOTAL
from mythos.synthesis.layout.outlines import PATH
from mythos.synthesis.layout.sheets import Line, dated, seen
from mythos.synthesis.tables.columns import adds_up
from mythos.synthesis.tables.grids import CURRENCY_SIGN, Grid
from mythos.synthesis.tables.placement import place
from mythos.synthesis.tables.sums import ALL
from mythos.synthesis.terms import Column, Doubt, Layout, Table
from mythos.synthesis.values import BLANK, BOUND, SIGNS, fold

_MAX_NAMED: Final = 12
"""The most cells that one fault names, and the most faults that one error names."""


def layouts_beside(table: Table, tables: Iterable[Table]) -> list[Table]:
    """List the other declared tables of a table's sheet. Together they must account for all of its cells."""
    same = (other for other in tables if (other.file, other.sheet) == (table.file, table.sheet))
    own = table.name.removesuffix("_totals") if table.totals else table.name
    return [other for other in same if other.layout is not None and not other.totals and other.name != own]


def read_declared(grid: Grid, table: Table, beside: Sequence[Table], file: str) -> DeclaredTable:
    """Check a table's layout, together with those of the other tables of its sheet.

    Raises:
        DataError: a layout does not fit the sheet. The message names the cells.
    """
    # A message may quote a cell only if everybody who can read the table may see all of it.
    may_quote = not any(column.roles for column in table.columns)
    try:
        declared = DeclaredTable(grid, table)
        others = [_neighbour(grid, other) for other in beside]
        faults = [*declared.faults(may_quote=may_quote), *_sheet_faults(grid, declared, others)]
    except DataError as error:
        raise _misfit(table, file, [str(error)]) from error
    if faults:
        raise _misfit(table, file, faults)
    return declared


def _neighbour(grid: Grid, table: Table) -> DeclaredTable:
    try:
        return DeclaredTable(grid, table)
    except DataError as error:
        raise DataError(f"another table of the sheet does not fit: {error}") from error


def _misfit(table: Table, file: str, faults: Sequence[str]) -> DataError:
    more = f"; and {len(faults) - _MAX_NAMED} more" * (len(faults) > _MAX_NAMED)
    where = f"{file}, sheet {table.sheet}" if table.sheet else file
    return DataError(
        f"{where}: the layout of {table.name} does not fit: {'; '.join(faults[:_MAX_NAMED])}{more}",
        advice="Correct the layout, or declare the table again.",
    )


def _listed(cells: Iterable[Cell]) -> str:
    ordered = sorted(cells)
    more = f" and {len(ordered) - _MAX_NAMED} more up to {address(ordered[-1])}" * (len(ordered) > _MAX_NAMED)
    return ", ".join(map(address, ordered[:_MAX_NAMED])) + more


def _sheet_faults(grid: Grid, own: DeclaredTable, others: Sequence[DeclaredTable]) -> Iterator[str]:
    tables = [own, *others]
    if rest := set(grid.cells()).difference(*(table.used | table.ignored for table in tables)):
        yield f"no table uses {_listed(rest)}, and `ignore` does not name them"
    framing = {cell for table in tables for cell in (*table.placed.headings, *table.placed.caption)}
    if both := own.body & framing:
        yield f"its range includes {_listed(both)}, which are declared as a title or as headings"
    if both := own.body & own.ignored:
        yield f"its range includes {_listed(both)}, which `ignore` names"
    if both := own.figure_cells & set[Cell]().union(*(table.figure_cells for table in others)):
        yield f"another table reads {_listed(both)} too"


class DeclaredTable:
    """The cells of a table, as its layout declares them.

    Attributes:
        body: the cells that its columns read.
        used: the body, plus its title, headings and the names of its groups.
        numbers: its row numbers, without rows that only name a group.

    Raises:
        DataError: the layout cannot be placed in the sheet.
    """

    def __init__(self, grid: Grid, table: Table) -> None:
        self._grid = grid
        self._table = table
        self._layout = layout = table.layout or Layout("")
        self.placed = placed = place(layout, grid)
        self._stored = [column for column in table.columns if not (column.of_file or column.is_of_sums)]
        self._places = {column.name: columns(column.from_) for column in self._stored}
        self._labels = columns(layout.labels)
        read = {at for places in self._places.values() for at in places}
        self.body = {cell for cell in grid.cells(placed.range) if cell[1] in read}
        self.used = {*self.body, *placed.headings, *placed.caption, *placed.group_cells}
        self.ignored = set(grid.cells(placed.ignore))
        self.numbers = sorted({row for row, _ in self.body - placed.group_cells})
        self._figures = [
            c for c in self._stored if c.is_figure and c.from_ and self._places[c.name][0] not in self._labels
        ]
        of_figures = {at for column in self._figures for at in self._places[column.name]}
        self.figure_cells = {cell for cell in self.body - placed.group_cells if cell[1] in of_figures}

    def faults(self, *, may_quote: bool) -> Iterator[str]:
        """Check what can be checked without the other tables of the sheet."""
        for area in self.placed.range:
            for row in dict.fromkeys((area.top, area.bottom)):
                if area.top <= area.bottom and not self._grid.cells([area._replace(top=row, bottom=row)]):
                    yield f"row {row}, at an end of its range {area}, is blank"
        for column in self._stored:
            yield from self._column_faults(column)
        yield from self._row_faults()
        numbers = set(self.numbers)
        for row, parts in self.placed.totals.items():
            if row not in numbers:
                yield f"row {row} is declared as a total, but is not one of its rows"
            elif any(row in rows for _, rows in parts):
                yield f"the total in row {row} is among its own parts"
            elif parts and self._figures:
                yield from self._total_faults(row, parts, may_quote=may_quote)

    def _column_faults(self, column: Column) -> Iterator[str]:
        places = self._places[column.name]
        if not places and column.name not in self.placed.groups:
            yield f"the column {column.name} has no `from`, and `groups` does not name it"
        elif any(not any(area.left <= at <= area.right for area in self.placed.range) for at in places):
            yield f"column {column.from_} lies outside its range"
        elif len(places) > 1 and column.is_figure:
            filled = sorted(cell for cell in self.figure_cells if cell[1] in places)
            if both := [cell for pair in pairwise(filled) if pair[0][0] == pair[1][0] for cell in pair]:
                yield f"{_listed(both)} would be read as one cell"
        if column in self._figures and (cell := self._headings.get(places[0])):
            # With anchors, a changed heading is noticed anyway, and a column may have a name of its own.
            is_swapped = any(self._is_in_name(other, column) for other in self._headings.values())
            if not self._is_in_name(cell, column) and (is_swapped or not self._layout.anchors):
                yield f"the name of the column {column.name} lacks its heading in {address(cell)}"

    @cached_property
    def _headings(self) -> dict[int, Cell]:
        """The lowest heading above each column of figures."""
        places = {self._places[column.name][0] for column in self._figures}
        return {cell[1]: cell for cell in self.placed.headings if cell[1] in places}

    def _is_in_name(self, cell: Cell, column: Column) -> bool:
        heading, name = (
            re.sub(r"\W", "", fold(text)).lower() for text in (self._grid.label(cell), column.name)
        )
        return heading in name

    def _row_faults(self) -> Iterator[str]:
        """Find rows that are headings or notes: they have only words where the figures should be."""
        marks = {fold(text) for column in self._figures for text in column.missing}
        valued = {cell[0] for cell in self.figure_cells if self._grid.is_value(cell)}

        def is_word(cell: Cell) -> bool:
            row, column = cell
            if column not in self._grid.lines[row].words:
                return False
            text = fold(self._grid.text(cell))
            return text not in marks and not BOUND.fullmatch(text) and self._grid.figure(cell) is None

        words = [cell for cell in self.figure_cells if cell[0] not in valued and is_word(cell)]
        # A single word in a row may mark a missing figure, which answers then report.
        counts = Counter(row for row, _ in words)
        if words := [cell for cell in words if counts[cell[0]] > 1]:
            yield f"{_listed(words)} hold words in rows without any figure"
        if self.placed.has_grown and self._figures and self.numbers and self.numbers[-1] not in valued:
            yield f"row {self.numbers[-1]} was added, and holds no figure"

    @cached_property
    def _checked(self) -> list[Column]:
        """The columns in which totals must agree."""
        if listed := columns(self._layout.adds):
            return [column for column in self._figures if self._places[column.name][0] in listed]
        return [column for column in self._figures if adds_up(column) != "no"]

    def _cell(self, row: int, column: Column) -> Cell:
        cells = [(row, at) for at in self._places[column.name]]
        return next((cell for cell in cells if self._grid.text(cell)), cells[0])

    def difference(self, row: int, parts: Sequence[tuple[int, range]], column: Column) -> Decimal | None:
        """Return a total minus its parts: 0 if within the allowed rounding, None if it cannot be checked."""
        total = self._grid.figure(self._cell(row, column), column)
        cells = [(sign, self._cell(part, column)) for sign, rows in parts for part in rows]
        cells = [(sign, cell) for sign, cell in cells if fold(self._grid.text(cell)) not in BLANK]
        figures = [sign * n for sign, cell in cells if (n := self._grid.figure(cell, column)) is not None]
        if total is None:
            return None
        difference = total - sum(figures)
        sizes = [total, *figures]
        slack = sum(map(abs, sizes)) * Decimal("1e-12")  # a workbook stores binary fractions
        if self._layout.rounded:
            place_value = Decimal(1).scaleb(min(0, *(int(n.as_tuple().exponent) for n in sizes)))
            slack += place_value * len(sizes) / 2
        if abs(difference) <= slack:
            return Decimal(0)
        # Where a part is withheld, the others need not add up.
        withheld = any(
            cell in self.figure_cells and self._grid.figure(cell, column) is None for _, cell in cells
        )
        return None if withheld else difference

    def _total_faults(
        self, row: int, parts: Sequence[tuple[int, range]], *, may_quote: bool
    ) -> Iterator[str]:
        differences = [(column, self.difference(row, parts, column)) for column in self._checked]
        if all(difference is None for _, difference in differences):
            yield f"the total in row {row} cannot be checked in any column: set `adds`, or its parts to ?"
        wrong = [(column, difference) for column, difference in differences if difference]
        for column, difference in wrong[:1]:
            at = self._cell(row, column)[1]
            named = " ".join(f"{'-' * (sign < 0)}{Area(r.start, r.stop - 1, at, at)}" for sign, r in parts)
            cells = (self._cell(other, column) for other in self.numbers if other != row)
            equal = [cell for cell in cells if self._grid.figure(cell, column) in {difference, -difference}]
            detail = f", by {difference:f}" + (f", which is what {_listed(equal)} holds" if equal else "")
            others = f" (also {_listed(self._cell(row, c) for c, _ in wrong[1:])})" if wrong[1:] else ""
            total = address((row, at))
            yield f"the total in {total} differs from its parts {named}{detail * may_quote}{others}"

    def rows(self) -> Iterator[tuple[int, list[str | None]]]:
        """Read each row with its number: a text for each column that the sheet holds."""
        filled_down = columns(self._layout.fill_down)
        before = dict[int, str]()
        for row in self.numbers:
            labels: dict[int, str] = {}
            is_new_group = False
            for at in self._labels:
                text = self._grid.label((row, at))
                is_new_group |= bool(text) and text != before.get(at)
                if at in filled_down and not text and not is_new_group:
                    text = before.get(at, "")
                labels[at] = dated(text, before[at]) if text and before.get(at) else text
            before = labels
            yield row, [self._text(row, column, labels) or None for column in self._stored]

    def _text(self, row: int, column: Column, labels: dict[int, str]) -> str:
        places = self._places[column.name]
        if not places:
            groups = self.placed.groups.get(column.name, ())
            own = [
                (sum(map(len, rows)), cells) for cells, rows in groups if any(row in span for span in rows)
            ]
            cells = min(own)[1] if own else []
            return PATH.join(seen(self._grid.text(cell)).rstrip(":：") for cell in cells)
        if places[0] in labels or column.is_text:
            texts = (labels[at] if at in labels else self._grid.label((row, at)) for at in places)
            return " ".join(dict.fromkeys(filter(None, texts)))
        cell = self._cell(row, column)
        text = seen(self._grid.text(cell)) if cell in self.body else ""
        for at, run, power in self._powers:
            if text and at == cell[1] and row in run and isinstance(self._grid.stored[row][at], int | float):
                text = format(Decimal(text).scaleb(power).normalize(), "f")
        # A declared unit such as `million USD` takes the place of the signs in its cells.
        return CURRENCY_SIGN.sub("", text) if column.unit and column.unit not in SIGNS else text

    @cached_property
    def wording(self) -> str:
        """The text of its title, headings and groups."""
        return " ".join(map(self._grid.text, sorted(self.used - self.body | self.placed.group_cells)))

    @cached_property
    def _powers(self) -> list[tuple[int, range, int]]:
        places = [at for own in self._places.values() for at in own]
        return self._grid.sheet.look.powers(places, self.numbers[0] - 1, self.numbers[-1], self.wording)

    @property
    def caption(self) -> list[str]:
        """Its title and its unit, word for word."""
        return [self._grid.sheet.caption[-300:], *map(self._grid.text, self.placed.caption)]

    @property
    def ignored_lines(self) -> list[Line]:
        """The ignored cells among its rows and below them, in its own columns."""
        left = min(a.left for a in self.placed.range)
        right = max(a.right for a in self.placed.range)
        rows = {row for row, at in self.ignored - self.used if left <= at <= right} - set(self.numbers)
        first = self.numbers[0] if self.numbers else 0
        return [self._grid.lines[row].within(left, right + 1) for row in sorted(rows) if row > first]

    def sums(self) -> dict[int, str]:
        """Map each total to the first and last row of its parts, including the parts of nested totals."""

        def reach(row: int, visited: set[int]) -> Iterator[int]:
            visited.add(row)
            for _, rows in self.placed.totals[row]:
                yield from (rows.start, rows.stop - 1)
                for total in self.placed.totals:
                    if total in rows and total not in visited:
                        yield from reach(total, visited)

        ends = {row: list(reach(row, set())) for row in self.placed.totals}
        return {row: f"{min(own)}-{max(own)}" if own else ALL for row, own in ends.items()}

    def doubts(self) -> list[Doubt]:
        """Return doubts about hidden rows, and about rows that look like totals but are not declared so."""
        hidden = set(self._grid.sheet.look.hidden_rows).intersection(self.numbers)
        found = (
            Doubt("hidden rows", write_rows(hidden)),
            Doubt("unmarked total", write_rows(self._unmarked())),
        )
        return [doubt for doubt in found if doubt.rows]

    def _unmarked(self) -> Iterator[int]:
        checked = self._checked[:3]
        count = 0
        sums = [Decimal(0)] * len(checked)
        if checked:
            for row in self.numbers:
                figures = [self._grid.figure(self._cell(row, c), c) or Decimal(0) for c in checked]
                labels = ("".join(self._grid.label((row, at)).lower().split()) for at in self._labels)
                is_sum = count > 1 and figures == sums and sum(len(f"{abs(n):.0f}") for n in sums if n) > 2
                if row in self.placed.totals or is_sum or any(re.fullmatch(TOTAL, label) for label in labels):
                    yield from [row] * (row not in self.placed.totals)
                    count = 0
                    sums = [Decimal(0)] * len(checked)
                else:
                    count = count + 1
                    sums = [a + b for a, b in zip(sums, figures, strict=True)]
