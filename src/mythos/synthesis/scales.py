"""Units that include a scale, such as `million USD` or `千円`. Their figures are kept as they are printed."""

from __future__ import annotations

import re
import unicodedata
from typing import Final

_TIMES: Final = {
    "thousand": 10**3, "million": 10**6, "billion": 10**9,
    "千": 10**3, "万": 10**4, "百万": 10**6, "億": 10**8, "十億": 10**9,
}  # fmt: skip
_SCALED: Final = re.compile(rf"({'|'.join(_TIMES)})s? ?(?:of )?(.*)", re.IGNORECASE)
_SYNONYMS: Final = {
    **dict.fromkeys(("$", "dollars", "ドル"), "USD"),
    **dict.fromkeys(("€", "euro", "euros"), "EUR"),
    **dict.fromkeys(("£", "pounds"), "GBP"),
    **dict.fromkeys(("¥", "円", "yen"), "JPY"),
}


def split_scale(unit: str | None) -> tuple[int, str]:
    """Split a unit into its scale and the rest: `million USD` gives 1,000,000 and `USD`."""
    match = _SCALED.fullmatch(unit or "")
    return (1, unit or "") if match is None else (_TIMES[match[1].lower()], match[2])


def may_follow_number(unit: str) -> bool:
    """Tell whether a unit is short, and cannot be read as a part of the number before it."""
    is_digit = unicodedata.numeric(unit[:1] or "0", None) is not None and unit[:1] not in "千百万億十"
    return not (is_digit or unit[:1] in "+-−△▲.,'" or len(unit) > 20 or not unit.isprintable())


def is_scaled(unit: str | None) -> bool:
    """Tell whether a unit includes a scale."""
    return split_scale(unit)[0] > 1


def measure_of(unit: str | None) -> str:
    """Give what a unit measures, without its scale and with one spelling for each currency."""
    rest = split_scale(unit)[1]
    return _SYNONYMS.get(rest.lower(), rest)


def may_measure_alike(unit: str, other: str) -> bool:
    """Tell whether two units may differ in their scale alone. A bare `million` may be of anything."""
    measures = {measure_of(unit), measure_of(other)}
    return len(measures - {""}) <= 1


def are_alike(unit: str, other: str) -> bool:
    """Tell whether figures in these units can be added as they are."""
    return may_measure_alike(unit, other) and split_scale(unit)[0] == split_scale(other)[0]
