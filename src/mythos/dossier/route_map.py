"""The map of where weights are readable, drawn as SVG: countries from left to right, then the hubs."""

from __future__ import annotations

import unicodedata
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Final

from markupsafe import Markup

from mythos.dossier.markup import TEMPLATES
from mythos.dossier.reach import Reach
from mythos.evidence.canonical_json import Json
from mythos.units import Digest, Instant

SHOWN: Final = 24
"""The most hubs that are drawn. The table below the map lists all of them."""

_COLUMN_WIDTH = 220
_ROW_HEIGHT = 86
_HUB_WIDTH = 360
_LEFT = 20
_TOP = 20

_MOVES_WEIGHTS: Final = frozenset({"transfer", "weights"})
_MOVES_ANSWERS: Final = frozenset({"access", "api"})

Point = tuple[int, int]
Countries = tuple[str, ...]


def draw(reach: Sequence[Reach], requests: Mapping[Digest, Json], at: Instant | None) -> Markup:
    """Draw the newest `SHOWN` grants as of a witnessed time: each hub, and the weights' way to it.

    `reach` must have at least one grant, and `requests` has the request of each.
    """
    path_of = {grant: _path_of_weights(grant, requests[grant.grant]) for grant in reach[-SHOWN:]}
    grants = sorted(path_of, key=lambda grant: path_of[grant])
    paths = [path_of[grant] for grant in grants]

    columns = _columns(paths)
    rows = max(len(grants), *map(len, columns.values()))
    height = rows * _ROW_HEIGHT
    hub_x = _LEFT + (max(columns) + 1) * _COLUMN_WIDTH
    hub_ys = _spread_evenly(len(grants), height)

    picture = TEMPLATES.get_template("map.svg").render(
        width=hub_x + _HUB_WIDTH,
        height=height + 2 * _TOP,
        transfers=dict.fromkeys(step for path in paths for step in pairwise(path)),
        countries=_country_positions(columns, paths, hub_ys, height),
        hubs=[(grant, (hub_x, y), path_of[grant][-1]) for grant, y in zip(grants, hub_ys, strict=True)],
        at=at,
        cut=_truncate,
    )
    return Markup(picture)  # noqa: S704 (a template made it)


def _path_of_weights(grant: Reach, request: Json) -> Countries:
    """List the countries through which the weights reach a hub, ending with the hub's own.

    Legs of chips and answers are ignored. Where several legs send weights to a country, the last counts.
    """
    transfers = [(origin, destination) for origin, destination, act in grant.legs if act in _MOVES_WEIGHTS]
    sender_by_destination = {
        destination: origin for origin, destination in transfers if origin != destination
    }

    backwards: list[str] = []
    country = request["hub"].get("country") or _hub_country_by_route(grant)
    while country is not None and country not in backwards:
        backwards.append(country)
        country = sender_by_destination.get(country)

    return tuple(reversed(backwards))


def _hub_country_by_route(grant: Reach) -> str:
    """Locate a hub whose grant states no country: where the weights go last, or else by the first leg."""
    if not grant.legs:
        return "?"

    arrivals = [destination for _, destination, act in grant.legs if act in _MOVES_WEIGHTS]
    if arrivals:
        return arrivals[-1]

    origin, destination, act = grant.legs[0]
    return origin if act in _MOVES_ANSWERS else destination


def _columns(paths: Sequence[Countries]) -> dict[int, list[str]]:
    """Group the countries into columns, each country by its latest position on any path."""
    column_of: dict[str, int] = {}
    for path in paths:
        for position, country in enumerate(path):
            column_of[country] = max(column_of.get(country, 0), position)

    columns: dict[int, list[str]] = {}
    for country, column in column_of.items():
        columns.setdefault(column, []).append(country)

    return columns


def _country_positions(
    columns: Mapping[int, list[str]], paths: Sequence[Countries], hub_ys: Sequence[int], height: int
) -> dict[str, Point]:
    """Position each country beside the hubs that it leads to, evenly spread within its column."""

    def middle_of_hubs(country: str) -> int:
        ys = [y for path, y in zip(paths, hub_ys, strict=True) if country in path]
        return sum(ys) // len(ys)

    positions: dict[str, Point] = {}
    for column, countries in columns.items():
        x = _LEFT + column * _COLUMN_WIDTH
        ys = _spread_evenly(len(countries), height) if len(countries) > 1 else [middle_of_hubs(countries[0])]
        for country, y in zip(sorted(countries, key=middle_of_hubs), ys, strict=True):
            positions[country] = (x, y)

    return positions


def _spread_evenly(count: int, height: int) -> list[int]:
    """Divide a height into equal rows, and return the middle of each."""
    return [_TOP + height * (2 * row + 1) // (2 * count) for row in range(count)]


def _truncate(name: str, columns: int) -> str:
    """Truncate a name to `columns` columns, counting a wide character as two."""
    width = 0
    for position, character in enumerate(name):
        width += 2 if unicodedata.east_asian_width(character) in {"W", "F"} else 1
        if width > columns:
            return name[:position] + "…"

    return name
