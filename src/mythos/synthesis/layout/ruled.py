"""Find the tables on a PDF page in which every cell is enclosed by rules (drawn lines)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final

from mythos.synthesis.layout.pages import Cell
from mythos.synthesis.layout.phrases import (
    UNIT,
    Box,
    Rules,
    counts_on,
    inside,
    is_figure,
    joined,
    level,
    lines_of,
)
from mythos.synthesis.values import BLANK

_MAX_RULES: Final = 600
"""A page with more rules is treated as a drawing, since the search for a grid is quadratic."""
_NEAR: Final = 3
"""The distance in points within which rules are merged or count as touching."""

Area = tuple[float, float, float, float]
"""Left, top, right and bottom."""


@dataclass(frozen=True, slots=True)
class Grid:
    """A table on a page; `lefts` are the rules at which its columns begin."""

    area: Area
    rows: list[list[Cell]]
    lefts: Sequence[float] = ()


def rules_of(shapes: Sequence[Box]) -> Rules:
    """Merge the edges of shapes, but not of the shading that Word puts behind each line of a shaded cell."""
    from pdfplumber.table import merge_edges
    from pdfplumber.utils.geometry import obj_to_edges

    edges: list[Box] = []
    shaded: Box | None = None
    for shape in shapes:
        if shape["fill"] and not shape["stroke"] and min(shape["width"], shape["height"]) > _NEAR:
            is_alike = shaded and (
                shaded["non_stroking_color"] == shape["non_stroking_color"]
                or shaded["height"] < 3 * shape["height"]
            )
            if shaded and is_alike and inside(shape, [shaded[key] for key in ("x0", "top", "x1", "bottom")]):
                continue
            shaded = shape
        edges += [e for e in obj_to_edges(shape) if e["orientation"] and max(e["width"], e["height"]) >= 1]
    merged = [e for e in merge_edges(edges, *[_NEAR] * 4) if max(e["width"], e["height"]) >= _NEAR]
    merged = merged if len(merged) <= _MAX_RULES else []
    horizontal = [edge for edge in merged if edge["orientation"] == "h"]
    vertical = [edge for edge in merged if edge["orientation"] == "v"]
    horizontal.sort(key=lambda edge: edge["top"])
    vertical.sort(key=lambda edge: edge["x0"])
    return Rules(horizontal, vertical)


def ruled(letters: Sequence[Box], rules: Rules, earlier: Sequence[float]) -> Iterator[Grid]:
    """List the grids; `earlier` are the left edges of the columns of the last one of the page before."""
    edges = [*rules.across, *rules.down]
    tables = _tables(edges)
    if sides := [side for cells in tables for side in _open_sides(_area(cells), rules)]:
        tables = _tables([*edges, *sides])
    for cells in tables:
        area = _area(cells)
        lefts = sorted({cell[0] for cell in cells})
        rows = _rows(cells, lefts, [letter for letter in letters if inside(letter, area)], rules)
        texts = [[text for text, *_ in row if text] for row in rows]
        figures = [text for row in texts[:1] for text in row[1:] if is_figure(text)]
        # Margins may differ from page to page; the widths of a table's columns do not.
        goes_on = len(earlier) == len(lefts) > 1 and all(
            abs(left - lefts[0] - was + earlier[0]) < _NEAR for left, was in zip(lefts, earlier, strict=True)
        )
        wide_rows = sum(len(row) > 1 for row in texts)
        rows_needed = 1 if goes_on else 2
        if wide_rows >= rows_needed and (goes_on or not figures or counts_on(figures)):
            under = (area[0], area[3], area[2], area[3] + 25)
            lines = level(
                p for line in lines_of([c for c in letters if inside(c, under)], rules) for p in line
            )
            # Skip the grid if figures go on below it: only the headings or first rows are ruled.
            if not any(
                sum(is_figure(phrase["text"]) for phrase in line) > max(1, len(line) / 3)
                for line in lines[:2]
            ):
                yield Grid(area, rows, lefts)


def _tables(edges: list[Box]) -> list[list[Area]]:
    from pdfplumber.table import cells_to_tables, edges_to_intersections, intersections_to_cells

    tables: Any = cells_to_tables(intersections_to_cells(edges_to_intersections(edges, _NEAR, _NEAR)))
    return tables


def _area(cells: Sequence[Area]) -> Area:
    lefts, tops, rights, bottoms = zip(*cells, strict=True)
    return min(lefts), min(tops), max(rights), max(bottoms)


def _open_sides(area: Area, rules: Rules) -> Iterator[Box]:
    """Draw the rules that would close a grid whose rows run on beyond its outer rules."""
    left, top, right, bottom = area
    own = [r for r in rules.across if top - 1 < r["top"] < bottom + 1 and r["x0"] < right and left < r["x1"]]
    for x in (min(rule["x0"] for rule in own), max(rule["x1"] for rule in own)):
        if not left - 2 * _NEAR < x < right + 2 * _NEAR:
            yield {"orientation": "v", "x0": x, "x1": x, "top": top, "bottom": bottom}


def _rows(boxes: Sequence[Area], lefts: list[float], own: Sequence[Box], rules: Rules) -> list[list[Cell]]:
    """Read a grid's cells. Return no rows if its cells seem to hold several rows or columns each."""
    tops = sorted({box[1] for box in boxes})
    rows = list[list[Cell]]()
    crowded = 0
    for top in tops:
        cells = {box[0]: box for box in boxes if box[1] == top}
        bottom = max(box[3] for box in cells.values())
        band = [letter for letter in own if letter["bottom"] > top and letter["top"] < bottom]
        rows.append([])
        for left in lefts:
            if (box := cells.get(left)) is not None:
                drawn = lines_of([letter for letter in band if inside(letter, box)], rules)
                if drawn and drawn[0][0]["upright"]:
                    drawn = level(phrase for line in drawn for phrase in line)
                texts = [phrase["text"] for line in drawn for phrase in line]
                figures = sum(is_figure(text) or text in BLANK for text in texts)
                crowded += figures > 1 or texts == ["$"] or bool(figures and UNIT.fullmatch(texts[0]))
                if crowded > (len(boxes) > 100):  # in a large grid, one such cell is a remark
                    return []
                width = sum(left <= x < box[2] - 1 for x in lefts)
                depth = sum(top <= y < box[3] - 1 for y in tops)
                rows[-1].append((joined(texts), max(1, width), max(1, depth)))
            elif not any(
                other[0] <= left < other[2] - 1 and other[1] <= top < other[3] - 1 for other in boxes
            ):
                rows[-1].append(("", 1, 1))
    return rows
