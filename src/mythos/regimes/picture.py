"""Draws an SVG chart of each legal rule's outcome over time (left) and over training compute (right)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from html import escape
from typing import Final

from mythos.regimes.sweep import Row, Span

COLOURS: Final = {
    "applies": "#1d4ed8",
    "needs_review": "#d97706",
    "needs_fact": "#facc15",
    "applies_not_enforced": "#93b4f5",
    "compliance_pending": "#c7d7fb",
    "transition": "#5eaaa8",
    "voluntary": "#a3c9a8",
    "not_examined": "#fdf0c2",
    "below_threshold": "#e8ebef",
    "excluded": "#e8ebef",
    "out_of_scope": "#f4f5f7",
}
BARRED: Final = "#b91c1c"
PERMITTED: Final = "#15803d"
FONT: Final = "font-family=\"Helvetica, Arial, 'Hiragino Sans', 'Noto Sans JP', sans-serif\""
_CAPTION_COLOUR: Final = "#52606d"
_FAINT_COLOUR: Final = "#7b8794"

_MARGIN: Final = 24
_TOP: Final = 92
_ROW_HEIGHT: Final = 26
_LEGEND_HEIGHT: Final = 78
_TIME_LEFT: Final = 390
_TIME_WIDTH: Final = 520
_COMPUTE_LEFT: Final = 946
_COMPUTE_WIDTH: Final = 300


@dataclass(frozen=True, slots=True)
class _Axis:
    """Maps the values from `low` to `high` onto `width` pixels that begin at `left`."""

    low: float
    high: float
    left: int
    width: int

    def __contains__(self, value: float) -> bool:
        return self.low <= value <= self.high

    def x(self, value: float) -> float:
        """Return the horizontal position of a value."""
        return self.left + (value - self.low) / (self.high - self.low) * self.width


def draw(rows: Sequence[Row], on: date, title: str, compute: float | None = None) -> str:
    """Return the SVG of the rules that may apply somewhere, or of all rules if none may.

    Dashed lines mark the day `on` and `compute`, which is log10 of the model's training operations.
    """
    rows = [row for row in rows if row.alive] or rows
    time_axis = _Axis(rows[0].time[0].low, rows[0].time[-1].high, _TIME_LEFT, _TIME_WIDTH)
    compute_axis = _Axis(rows[0].compute[0].low, rows[0].compute[-1].high, _COMPUTE_LEFT, _COMPUTE_WIDTH)
    bottom = _TOP + _ROW_HEIGHT * len(rows)

    elements = _heading(title, on, bottom)
    elements += _grid(time_axis, compute_axis, bottom)
    for index, row in enumerate(rows):
        elements += _rule_row(row, _TOP + index * _ROW_HEIGHT, time_axis, compute_axis)

    if on.toordinal() in time_axis:
        elements.append(_dashed_line(time_axis.x(on.toordinal()), bottom))
    if compute and compute in compute_axis:
        elements.append(_dashed_line(compute_axis.x(compute), bottom))

    elements += _legend(bottom)
    return "\n".join([*elements, "</svg>\n"])


def _heading(title: str, on: date, bottom: int) -> list[str]:
    """Open the picture, and draw its background, its title and the captions of both axes."""
    width = _COMPUTE_LEFT + _COMPUTE_WIDTH + _MARGIN
    height = bottom + _LEGEND_HEIGHT
    return [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" {FONT}>',
        '<rect width="100%" height="100%" fill="#fff"/>' + _text(_MARGIN, 30, title, size=16, weight=600),
        _text(_TIME_LEFT, 56, "over time, at this model's compute / 時間", size=11, colour=_CAPTION_COLOUR),
        _text(_COMPUTE_LEFT, 56, f"over compute, on {on} / 計算量", size=11, colour=_CAPTION_COLOUR),
    ]


def _grid(time_axis: _Axis, compute_axis: _Axis, bottom: int) -> Iterator[str]:
    """Draw a labelled line at each new year and at each power of ten."""
    first_year = date.fromordinal(int(time_axis.low)).year
    last_year = date.fromordinal(int(time_axis.high)).year
    for year in range(first_year, last_year + 1):
        new_year = date(year, 1, 1).toordinal()
        if new_year in time_axis:
            yield _grid_line(time_axis.x(new_year), bottom, str(year))

    for power in range(int(compute_axis.low), int(compute_axis.high) + 1):
        yield _grid_line(compute_axis.x(power), bottom, f"1e{power}")


def _rule_row(row: Row, y: int, time_axis: _Axis, compute_axis: _Axis) -> Iterator[str]:
    """Draw a rule's name, and a bar for each of its outcomes on both axes."""
    yield _text(_MARGIN, y + 11, row.instrument.id, size=11, weight=600)
    yield _text(_MARGIN, y + 21, row.instrument.title.say("ja"), size=8.5, colour=_FAINT_COLOUR)

    for spans, axis in ((row.time, time_axis), (row.compute, compute_axis)):
        for span in spans:
            if span.outcome != "not_in_force":
                yield _outcome_bar(span, y, axis, row)


def _outcome_bar(span: Span, y: int, axis: _Axis, row: Row) -> str:
    """Draw one span as a bar with a tooltip. Prohibitions and permissions have colours of their own."""
    if span.outcome in row.instrument.bars_when:
        colour = BARRED
    elif span.outcome == "applies" and row.instrument.effect == "permission":
        colour = PERMITTED
    else:
        colour = COLOURS[span.outcome]

    x = axis.x(span.low)
    width = max(axis.x(span.high) - x, 1.5)  # an outcome at a single value stays visible
    box = f'x="{x:.1f}" y="{y + 4}" width="{width:.1f}" height="{_ROW_HEIGHT - 9}" rx="2" fill="{colour}"'

    tooltip = escape(f"{row.instrument.id}: {span.outcome} from {span.says}")
    return f"<rect {box}><title>{tooltip}</title></rect>"


def _legend(bottom: int) -> Iterator[str]:
    """Draw each colour with its meaning, in one line below the chart."""
    x = float(_MARGIN)
    for name, colour in (("bars the act", BARRED), ("permits it", PERMITTED), *COLOURS.items()):
        label = name.replace("_", " ")
        yield f'<rect x="{x:.0f}" y="{bottom + 42}" width="11" height="11" rx="2" fill="{colour}"/>'
        yield _text(x + 16, bottom + 52, label, size=10, colour=_CAPTION_COLOUR)
        # The text cannot be measured here, so a character is taken to be 5.2 pixels wide.
        x += 28 + 5.2 * len(label)


def _dashed_line(x: float, bottom: int) -> str:
    return f'<path d="M{x:.1f} {_TOP - 8}V{bottom + 4}" stroke="#111" stroke-dasharray="3 3"/>'


def _grid_line(x: float, bottom: int, label: str) -> str:
    line = f'<path d="M{x:.1f} {_TOP - 4}V{bottom + 4}" stroke="#e1e5ea"/>'
    return line + _text(x - 11, _TOP - 10, label, size=9.5, colour=_FAINT_COLOUR)


def _text(x: float, y: float, words: str, size: float, colour: str = "#1f2933", weight: int = 400) -> str:
    style = f'font-size="{size}" fill="{colour}" font-weight="{weight}"'
    return f'<text x="{x:.1f}" y="{y}" {style}>{escape(words)}</text>'
