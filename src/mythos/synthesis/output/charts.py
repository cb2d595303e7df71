"""A chart of an answer, as a Vega-Lite specification: its marks are the answer's cells and nothing else.

Bars for groups and rankings, a line for a trend; bars and line start at zero. There are no ticks with numbers
of their own: what is written beside a mark is the cell as the answer shows it. Numbers are passed as exact
text, which the renderer parses. A month without rows is a gap in the line.
"""

from __future__ import annotations

import importlib
import re
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Any, Final

SCHEMA: Final = "https://vega.github.io/schema/vega-lite/v5.json"
MAX_BARS: Final = 60
MAX_POINTS: Final = 200
_COLOUR: Final = "#4269d0"
_WIDTH = 560
_HEIGHT = 220
_CELLS = 5
"""How many value labels fit side by side above a line chart."""
_NAMES = 7
"""How many period names fit below a line chart."""


def chart(answer: Mapping[str, Any]) -> dict[str, Any] | None:
    """The specification (Vega-Lite v5) of an answer's chart.

    Args:
        answer: the JSON document of an answer or a refusal.

    Returns:
        A specification that needs no network; none where there are not two labelled numbers to compare, or
        too many for one picture.
    """
    shown = {part["cell"]: part["shown"] for part in answer["parts"] if "cell" in part}
    table = answer.get("table") or ()
    rows = [
        {"label": shown[row["label"]], "shown": shown[row["value"]], "value": row["number"], "at": row["at"]}
        for row in table
        if row["number"] is not None
    ]
    if len(rows) < 2 or len(rows) < len(table):
        return None
    trend = all(row["at"] is not None for row in rows)
    if len(rows) > (MAX_POINTS if trend else MAX_BARS):
        return None
    made = _line(rows) if trend else _bars(rows)
    words = next((part["text"] for part in answer["parts"] if "text" in part), "")
    return {
        "$schema": SCHEMA,
        "description": words.strip().rstrip(":"),
        "width": _WIDTH,
        **made,
        # Vega's labels for screen readers would round the numbers, so they use the answer's table instead.
        "config": {"aria": False, "view": {"stroke": None}, "text": {"fontSize": 11}, "font": "sans-serif"},
    }


def chart_of_wide_table(answer: Mapping[str, Any]) -> dict[str, Any] | None:
    """Chart the first column of numbers in an answer's first table, labelled by the columns before it."""
    table = next(iter(answer.get("tables", ())), None)
    if table is None or len(table["columns"]) < 3 or not table["complete"]:
        return None

    at = next((at for at, column in enumerate(table["columns"]) if column["numbers"]), 0)
    if at == 0:
        return None

    shown = {part["cell"]: part["shown"] for part in answer["parts"] if "cell" in part}
    parts: list[dict[str, str]] = [{"text": table["columns"][at]["name"]}]
    points: list[dict[str, Any]] = []
    for row in table["rows"]:
        label = row[0]
        value = row[at]
        number = answer["refs"][value].get("value", shown[value])
        parts.append({"cell": label, "shown": ", ".join(shown[ref] for ref in row[:at])})
        parts.append({"cell": value, "shown": shown[value]})
        is_number = re.fullmatch(r"-?\d+(?:\.\d+)?", number) is not None
        points.append({"label": label, "value": value, "number": number if is_number else None, "at": None})
    return chart({"parts": parts, "table": points})


def _data(rows: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    return {"values": rows, "format": {"type": "json", "parse": {"value": "number"}}}


def _text(field: str, **more: Any) -> dict[str, Any]:
    return {"mark": {"type": "text", **more}, "encoding": {"text": {"field": field, "type": "nominal"}}}


_ZERO: Final[dict[str, Any]] = {"type": "rule", "color": "#999", "strokeWidth": 1}


def _bars(rows: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """A bar for each row in the answer's order; the same name twice is two bars."""
    values = [{"row": n, **{k: row[k] for k in ("label", "shown", "value")}} for n, row in enumerate(rows)]
    across = {"field": "value", "type": "quantitative", "axis": None, "scale": {"zero": True}}
    name = _text("label", align="right", dx=-8, limit=220)
    cell = _text("shown", align="left", dx=5)
    name["encoding"]["x"] = {"value": 0}
    # The names are on the left, so even a negative bar has its value to the right of zero.
    cell["encoding"]["x"] = {**across, "field": "end"}
    return {
        "height": {"step": 24},
        "data": _data(values),
        "transform": [{"calculate": "max(0, datum.value)", "as": "end"}],
        "encoding": {"y": {"field": "row", "type": "ordinal", "axis": None}},
        "layer": [
            {"mark": {"type": "bar", "color": _COLOUR, "height": {"band": 0.7}}, "encoding": {"x": across}},
            name,
            cell,
            {"mark": _ZERO, "encoding": {"x": {"datum": 0, "type": "quantitative", "axis": None}, "y": None}},
        ],
    }


def _line(rows: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """A line along time, broken where a month (quarter, year) has no rows."""
    numbers = [Decimal(row["value"]) for row in rows]
    last = len(rows) - 1
    places = [row["at"] for row in rows]
    by_priority = [numbers.index(max(numbers)), numbers.index(min(numbers)), last, 0, *range(last)]
    with_value = _spread(by_priority, places, _CELLS)
    with_name = _spread([0, last, *range(last)], places, _NAMES)
    values: list[dict[str, Any]] = []
    run = 0
    for n, row in enumerate(rows):
        run += n > 0 and places[n] != places[n - 1] + 1
        values.append({**row, "run": run, "told": n in with_value, "named": n in with_name})
    up = {"field": "value", "type": "quantitative", "axis": None, "scale": {"zero": True}}
    along = {
        "field": "at",
        "type": "quantitative",
        "axis": None,
        "scale": {"zero": False, "nice": False, "padding": 36},
    }
    mark = {"type": "line", "color": _COLOUR, "point": {"color": _COLOUR, "size": 28}}
    cell = _text("shown", dy=-11)
    name = _text("label", baseline="top")
    cell |= {"transform": [{"filter": "datum.told"}]}
    cell["encoding"]["y"] = up
    halo = {**cell, "mark": {**cell["mark"], "stroke": "white", "strokeWidth": 4}}
    name |= {"transform": [{"filter": "datum.named"}]}
    name["encoding"]["y"] = {"value": _HEIGHT + 8}
    return {
        "height": _HEIGHT,
        "data": _data(values),
        "encoding": {"x": along},
        "layer": [
            {"mark": mark, "encoding": {"y": up, "detail": {"field": "run", "type": "nominal"}}},
            {"mark": _ZERO, "encoding": {"y": {"datum": 0, "type": "quantitative", "axis": None}, "x": None}},
            halo,
            cell,
            name,
        ],
    }


def _spread(wanted: Sequence[int], places: Sequence[int], room: int) -> set[int]:
    """Pick rows in priority order, skipping any too close to one already picked."""
    apart = (places[-1] - places[0]) / room
    taken: list[int] = []
    for n in wanted:
        if all(abs(places[n] - places[other]) > apart for other in taken):
            taken.append(n)
    return set(taken)


def svg(specification: Mapping[str, Any]) -> str | None:
    """Render a specification as SVG, offline. Return None if `vl-convert-python` is not installed."""
    try:
        converter: Any = importlib.import_module("vl_convert")
    except ModuleNotFoundError:
        return None
    drawn: str = converter.vegalite_to_svg(dict(specification), vl_version="5.21", allowed_base_urls=[])
    return drawn
