"""The map of where weights are readable, drawn as SVG: countries from left to right, then the hubs."""

from __future__ import annotations

import unicodedata
from collections import Counter
from collections.abc import Sequence
from typing import Final

from markupsafe import Markup

from mythos.dossier.markup import TEMPLATES
from mythos.dossier.reach import Reach
from mythos.units import Instant

SHOWN: Final = 24
"""The most hubs that are drawn. The table below the map lists all of them."""

_COLUMN = 180
_ROW = 86
_HUB = 360
_LEFT = 40
_TOP = 20

Place = tuple[int, int]


def draw(reach: Sequence[Reach], at: Instant | None) -> Markup:
    """Draw these grants as of a witnessed time. `reach` must not be empty."""
    drawn = sorted(reach[-SHOWN:], key=lambda r: (r.legs, r.index))
    chains = [_chain(r) for r in drawn]
    column: dict[str, int] = {}
    for chain in chains:
        for position, country in enumerate(dict.fromkeys(chain)):
            column[country] = max(column.get(country, 0), position)
    height = _ROW * max(len(drawn), *Counter(column.values()).values())
    right = _LEFT + (max(column.values()) + 1) * _COLUMN
    hubs = [(right, _TOP + height * (2 * i + 1) // (2 * len(drawn))) for i in range(len(drawn))]
    places = _places(column, chains, [y for _, y in hubs], height)
    picture = TEMPLATES.get_template("map.svg").render(
        width=right + _HUB,
        height=height + 2 * _TOP,
        legs=dict.fromkeys(leg for r in drawn for leg in r.legs),
        countries=places,
        hubs=list(zip(drawn, hubs, (chain[-1] for chain in chains), strict=True)),
        at=at,
        cut=_cut,
    )
    return Markup(picture)  # noqa: S704 (a template made it)


def _chain(reach: Reach) -> list[str]:
    return [reach.legs[0][0], *(leg[1] for leg in reach.legs)] if reach.legs else ["?"]


def _places(
    column: dict[str, int], chains: Sequence[Sequence[str]], hubs: Sequence[int], height: int
) -> dict[str, Place]:
    """Position each country beside the hubs that it leads to, evenly spread within its column."""
    hub_heights = {c: [h for chain, h in zip(chains, hubs, strict=True) if c in chain] for c in column}
    mean = {country: sum(ys) // len(ys) for country, ys in hub_heights.items()}
    positions: dict[str, Place] = {}
    for at in set(column.values()):
        here = sorted((c for c in column if column[c] == at), key=lambda c: (mean[c], c))
        for row, country in enumerate(here):
            spread = _TOP + height * (2 * row + 1) // (2 * len(here))
            positions[country] = (_LEFT + at * _COLUMN, mean[country] if len(here) == 1 else spread)
    return positions


def _cut(name: str, columns: int) -> str:
    """Truncate a name to `columns` columns, counting a wide character as two."""
    width = 0
    for at, character in enumerate(name):
        width += 2 if unicodedata.east_asian_width(character) in "WF" else 1
        if width > columns:
            return name[:at] + "…"
    return name
