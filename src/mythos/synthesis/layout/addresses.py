"""Read and write the addresses of a sheet: rows (`7 12-20`), columns (`A C-F`) and areas (`A7:F20`).

Rows count from 1 and columns from 0, as everywhere in `layout`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Final, NamedTuple

from mythos.errors import DataError
from mythos.synthesis.layout.sheets import letters

LAST_ROW: Final = (1 << 32) - 1
_ROWS: Final = re.compile(r"([1-9]\d{0,10})(?:([-:])([1-9]\d{0,10})?)?", re.ASCII)
_AREA: Final = re.compile(r"([A-Z]{1,3})([1-9]\d{0,6})(?::([A-Z]{1,3})([1-9]\d{0,6}))?", re.ASCII)
_COLUMNS: Final = re.compile(r"([A-Z]{1,3})(?:[-:]([A-Z]{1,3}))?")
_LAST_COLUMN: Final = 26**3 + 26**2 + 25

Cell = tuple[int, int]
"""A row and a column."""


class Area(NamedTuple):
    """A rectangle of cells. All four edges belong to it."""

    top: int
    bottom: int
    left: int
    right: int

    def holds(self, cell: Cell) -> bool:
        """Tell whether a cell lies in it."""
        return self.top <= cell[0] <= self.bottom and self.left <= cell[1] <= self.right

    def __str__(self) -> str:
        if self.right == _LAST_COLUMN:
            return f"{self.top}-{self.bottom}"
        return ":".join(dict.fromkeys((address((self.top, self.left)), address((self.bottom, self.right)))))


def address(cell: Cell) -> str:
    """Name a cell as spreadsheets do."""
    return f"{letters(cell[1])}{cell[0]}"


def _words(text: str) -> list[str]:
    return text.upper().replace(",", " ").replace("$", "").split()


def _column(name: str) -> int:
    return sum(26**power * (ord(letter) - 64) for power, letter in enumerate(reversed(name))) - 1


def areas(text: str) -> list[Area]:
    """Read areas such as `A1 A7:F20`. Row numbers alone, such as `30-35`, mean whole rows.

    Raises:
        DataError: the text is not a list of areas.
    """
    read: list[Area] = []
    for part in _words(text):
        if part[0].isdigit():
            read += [Area(rows[0], rows[-1], 0, _LAST_COLUMN) for rows in row_ranges(part)]
            continue
        found = _AREA.fullmatch(part)
        area = _area(found) if found else None
        if not area or area.top > area.bottom or area.left > area.right:
            raise DataError("these are not cells", expected="addresses such as A1 A7:F20", found=part[:40])
        read.append(area)
    return read


def _area(address: re.Match[str]) -> Area:
    left, top, right, bottom = address.group(1, 2, 3, 4)
    return Area(int(top), int(bottom or top), _column(left), _column(right or left))


def columns(text: str) -> list[int]:
    """Read columns such as `A C-F`.

    Raises:
        DataError: the text is not a list of columns.
    """
    read: list[int] = []
    for part in _words(text):
        found = _COLUMNS.fullmatch(part)
        span = found and range(_column(found[1]), _column(found[2] or found[1]) + 1)
        if not span:
            raise DataError("these are not columns", expected="letters such as A C-F", found=part[:40])
        read += span
    return list(dict.fromkeys(read))


def write_columns(numbers: Iterable[int]) -> str:
    """Write columns as `columns` reads them."""
    return " ".join("-".join(dict.fromkeys((letters(run[0]), letters(run[-1])))) for run in runs_of(numbers))


def signed_rows(text: str) -> Iterator[tuple[int, range]]:
    """Read the parts of a total, such as `10-12 -15`, each with its sign."""
    for part in text.replace(",", " ").split():
        for rows in row_ranges(part.removeprefix("+").removeprefix("-") or part):
            yield -1 if part.startswith("-") else 1, rows


def row_ranges(text: str) -> list[range]:
    """Read rows such as `7 12-20`. `30-` means row 30 and every row below it.

    Raises:
        DataError: the text is not a list of rows.
    """
    ranges: list[range] = []
    for part in text.replace(",", " ").split():
        found = _ROWS.fullmatch(part)
        rows = _row_range(found) if found else None
        if not rows:
            raise DataError("these are not rows", expected="row numbers such as 7 12-20", found=part[:40])
        ranges.append(rows)
    return ranges


def _row_range(address: re.Match[str]) -> range:
    first, dash, last = address.group(1, 2, 3)
    if not last:
        last = LAST_ROW if dash else first
    return range(int(first), int(last) + 1)


def runs_of(numbers: Iterable[int]) -> list[range]:
    """Group numbers into ranges of consecutive ones."""
    groups = groupby(enumerate(sorted(set(numbers))), lambda pair: pair[1] - pair[0])
    runs = ([number for _, number in run] for _, run in groups)
    return [range(run[0], run[-1] + 1) for run in runs]


def write_rows(rows: Iterable[int]) -> str:
    """Write row numbers as `row_ranges` reads them."""
    return " ".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs_of(rows))
