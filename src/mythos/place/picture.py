"""Draw a placement as a map: one SVG file that needs no script, font or network."""

from __future__ import annotations

import math
import textwrap
from collections.abc import Iterator, Sequence
from html import escape
from itertools import pairwise
from pathlib import Path
from typing import Final

from rich.cells import cell_len

from mythos.errors import InputError
from mythos.place.problem import Position, Problem
from mythos.place.report import Document, headline
from mythos.texts import clean

_Point = tuple[float, float]
_Box = tuple[float, float, float, float]
_WIDTH = 1200
_HEIGHT = 620
_BAR = 44
_GAP_COLUMNS: Final = 165
_RING: Final = 17
_STYLE: Final = """
text{font:13px system-ui,sans-serif;fill:#1a1f26}.title{font-size:17px;font-weight:600}
.label{text-anchor:middle}
.label{paint-order:stroke;stroke:#fff;stroke-width:3px;stroke-linejoin:round}.italic{font-style:italic}
.route{fill:none;stroke:#0072b2;opacity:.4;stroke-linecap:round}.leader{stroke:#5b6572;stroke-width:.6}
.used{fill:#0072b2}.limited{fill:#e69f00}.unused{fill:#8a939e}.barred{fill:#b3261e}
.region,.short{fill:none;stroke:#1a1f26}.short{stroke:#b3261e;stroke-width:2;stroke-dasharray:4 3}
"""
_LEGEND: Final = {
    "used": "site, sized by MW",
    "limited": "site at a limit",
    "unused": "site not used",
    "barred": "site closed by law",
    "region": "demand, all served",
    "short": "demand, not all served",
}


def positions(problem: Problem) -> list[Position]:
    """The positions of all sites, then of all regions.

    Raises:
        InputError: a site or region has no coordinates.
    """
    places = (*problem.sites, *problem.regions)
    if missing := [one.name for one in places if one.position is None]:
        raise InputError("a map needs latitude and longitude", found=f"none for {', '.join(missing)[:200]}")
    return [one.position for one in places if one.position]


def draw(problem: Problem, result: Document) -> str:
    """Return the SVG map for a problem and its result, as `report.document` builds it."""
    view = _View(positions(problem))
    points = [view.point(position) for position in positions(problem)]
    sites = points[: len(problem.sites)]
    regions = points[len(problem.sites) :]
    title = _escaped(headline(result))
    gaps = [line for gap in result["gaps"] for line in textwrap.wrap(gap, _GAP_COLUMNS)]
    height = _HEIGHT + 2 * _BAR + 18 * len(gaps)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 {-_BAR} {_WIDTH} {height}">',
        f"<title>{title}</title><style>{_STYLE}</style>",
        f'<rect y="{-_BAR}" width="100%" height="100%" fill="#fff"/>',
        f'<text class="title" x="16" y="-16">{title}</text>',
        f'<svg width="{_WIDTH}" height="{_HEIGHT}"><rect width="100%" height="100%" fill="#f3f7fa"/>',
        *_land(view),
        *_routes(result, sites, regions, 360 * view.scale),
        *_places(result, sites, regions),
        "</svg>",
        *_legend(),
        *(
            f'<text x="16" y="{_HEIGHT + _BAR + 8 + 18 * n}">{_escaped(line)}</text>'
            for n, line in enumerate(gaps)
        ),
        "</svg>\n",
    ]
    return "\n".join(parts)


class _View:
    """An equirectangular projection around some positions, cut at the widest gap between their longitudes."""

    def __init__(self, places: Sequence[Position]) -> None:
        latitudes = sorted(lat for lat, _ in places)
        longitudes = sorted(lon for _, lon in places)
        gap, west = max(
            (after - before, after) for before, after in pairwise([longitudes[-1] - 360, *longitudes])
        )
        self.longitude = (west + (360 - gap) / 2 + 180) % 360 - 180
        self.latitude = (latitudes[0] + latitudes[-1]) / 2
        self.scale = 0.8 * min(_WIDTH / max(360 - gap, 20), _HEIGHT / max(latitudes[-1] - latitudes[0], 10))

    def point(self, position: Position) -> _Point:
        east = (position[1] - self.longitude + 180) % 360 - 180
        return _WIDTH / 2 + east * self.scale, _HEIGHT / 2 - (position[0] - self.latitude) * self.scale


def _land(view: _View) -> Iterator[str]:
    lines = Path(__file__).with_name("land.txt").read_text("ascii").splitlines()
    outline = "".join(line for line in lines if not line.startswith("#"))
    x = _WIDTH / 2 - view.longitude * view.scale
    y = _HEIGHT / 2 + view.latitude * view.scale
    yield f'<g fill="#dde2e0" transform="translate({x:.1f} {y:.1f}) scale({view.scale / 10:.5f})">'
    yield f'<path id="land" d="{outline}"/><use href="#land" x="3600"/><use href="#land" x="-3600"/></g>'


def _routes(
    result: Document, sites: Sequence[_Point], regions: Sequence[_Point], world: float
) -> Iterator[str]:
    flows = [
        (start, end, sum(route["tokens_per_second"]))
        for end, region in zip(regions, result["regions"], strict=True)
        for start, route in zip(sites, region["routes"], strict=True)
        if any(route["tokens_per_second"])
    ]
    largest = max((flow for *_, flow in flows), default=1)
    for (x1, y1), (x2, y2), flow in flows:
        # Where the short way crosses the map's edge, the route leaves on one side and returns on the other.
        wrap = world * round((x2 - x1) / world)
        dx = x2 - x1 - wrap
        dy = y2 - y1
        curve = f"q{dx / 2 + dy / 6:.1f} {dy / 2 - dx / 6:.1f} {dx:.1f} {dy:.1f}"
        path = "".join(f"M{x:.1f} {y1:.1f}{curve}" for x in sorted({x1, x1 + wrap}))
        yield f'<path class="route" d="{path}" stroke-width="{1 + 8 * flow / largest:.1f}"/>'


def _places(result: Document, sites: Sequence[_Point], regions: Sequence[_Point]) -> Iterator[str]:
    largest = max(site["mw"] for site in result["sites"]) or 1
    marks: list[tuple[_Point, float, str, str]] = []
    for point, site in sorted(zip(sites, result["sites"], strict=True), key=lambda pair: -pair[1]["mw"]):
        limits = f" ({', '.join(site['limited_by'])})" if site["limited_by"] else ""
        if site["servers"]:
            kind = "limited" if limits else "used"
            label = f"{site['site']} {site['mw']:.2f} MW{limits}"
        else:
            kind = "barred" if site["obstacles"] else "unused"
            label = site["site"] + limits
        marks.append((point, max(4.5, 13 * math.sqrt(site["mw"] / largest)), kind, label))
    for point, region in zip(regions, result["regions"], strict=True):
        share = region["served_share"]
        served = f" {min(share, 0.999):.1%}" if share < 1 else ""
        marks.append((point, _RING, "short" if served else "region", region["region"] + served))
    for (x, y), radius, kind, label in marks:
        yield f'<circle class="{kind}" cx="{x:.1f}" cy="{y:.1f}" r="{radius:.1f}">'
        yield f"<title>{_escaped(label)}</title></circle>"
    taken = [(x - radius, y - radius, x + radius, y + radius) for (x, y), radius, *_ in marks]
    for point, radius, kind, label in marks:
        box = next((box for box in _label_boxes(point, radius, label) if _is_free(box, taken)), None)
        if box:  # if there is no room for a label, the name is still the mark's tooltip
            taken.append(box)
            yield _leader(point, radius, box)
            style = "label italic" if kind in {"region", "short"} else "label"
            x = (box[0] + box[2]) / 2
            y = box[3] - 4
            yield f'<text class="{style}" x="{x:.1f}" y="{y:.1f}">{_escaped(label)}</text>'


def _label_boxes(point: _Point, radius: float, label: str) -> Iterator[_Box]:
    """Places for a label, nearest first."""
    width = 7.9 * cell_len(label)
    height = 17
    for distance in (radius + 3, radius + 16, radius + 32, radius + 50):
        for dx, dy in ((1, 0), (-1, 0), (0, -1), (0, 1), (1, -1), (1, 1), (-1, -1), (-1, 1)):
            left = point[0] + dx * distance + (dx - 1) * width / 2
            top = point[1] + dy * distance + (dy - 1) * height / 2
            yield left, top, left + width, top + height


def _is_free(box: _Box, taken: Sequence[_Box]) -> bool:
    left, top, right, bottom = box
    inside = left >= 0 and top >= 0 and right <= _WIDTH and bottom <= _HEIGHT
    overlaps = (left < x2 and x1 < right and top < y2 and y1 < bottom for x1, y1, x2, y2 in taken)
    return inside and not any(overlaps)


def _leader(point: _Point, radius: float, box: _Box) -> str:
    """A line from the edge of a mark to the nearest point of its label."""
    x = min(max(point[0], box[0]), box[2])
    y = min(max(point[1], box[1]), box[3])
    outside = 1 - radius / math.dist(point, (x, y))
    dx = (point[0] - x) * outside
    dy = (point[1] - y) * outside
    return f'<path class="leader" d="M{x:.1f} {y:.1f}l{dx:.1f} {dy:.1f}"/>'


def _legend() -> Iterator[str]:
    x = 24
    y = _HEIGHT + _BAR // 2
    for kind, label in _LEGEND.items():
        yield f'<circle class="{kind}" cx="{x}" cy="{y}" r="7"/><text x="{x + 13}" y="{y + 4}">{label}</text>'
        x += 7 * len(label) + 46
    yield f'<path class="route" d="M{x} {y}h24" stroke-width="5"/>'
    yield f'<text x="{x + 33}" y="{y + 4}">tokens served</text>'


def _escaped(text: str) -> str:
    return escape(clean(text))
