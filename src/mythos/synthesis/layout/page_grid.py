"""Lay out the text of a PDF page as a sheet, so that a declared table layout can address its cells.

Each line is a row. Figures that stand below one another share a column. Nothing here looks for tables.
"""

from __future__ import annotations

from bisect import bisect
from collections import Counter
from collections.abc import Sequence

from mythos.synthesis.layout.phrases import Box, Line, is_figure, middle, overlap


def rows_of(lines: Sequence[Line]) -> list[list[str]]:
    """Put each phrase into a cell of its own."""
    figures = _figure_columns(lines)
    margin = min((line[0]["x0"] for line in lines), default=0)
    placed = [_places(line, figures, margin) for line in lines]
    order = sorted({place for row in placed for place in row})
    return [[row.get(place, "") for place in order] for row in placed]


def _width(box: Box) -> float:
    return box["x1"] - box["x0"]


def _figure_columns(lines: Sequence[Line]) -> Line:
    """Find the x ranges that figures cover. A figure that would join two ranges widens neither."""
    found: Line = []
    for figure in sorted((p for line in lines for p in line[1:] if is_figure(p["text"])), key=_width):
        met = [column for column in found if overlap(figure, column) > 0]
        if not met:
            found.append({"x0": figure["x0"], "x1": figure["x1"]})
        elif len(met) == 1:
            met[0].update(x0=min(met[0]["x0"], figure["x0"]), x1=max(met[0]["x1"], figure["x1"]))
    return sorted(found, key=middle)


def _places(line: Line, figures: Line, margin: float) -> dict[tuple[int, int], str]:
    """Give each phrase a place: odd numbers are columns of figures, and even ones the gaps between them."""
    row = dict[tuple[int, int], str]()
    taken = Counter[int]()
    for phrase in line:
        place = 2 * bisect(figures, phrase["x0"], key=middle)
        is_label = phrase is line[0] and (not figures or 2 * phrase["x0"] < margin + figures[0]["x0"])
        if figures and not is_label:
            nearest = max(range(len(figures)), key=lambda at, phrase=phrase: overlap(phrase, figures[at]))
            if 2 * overlap(phrase, figures[nearest]) >= min(_width(phrase), _width(figures[nearest])):
                place = 2 * nearest + 1
        row[place, taken[place]] = phrase["text"]
        taken[place] += 1
    return row
