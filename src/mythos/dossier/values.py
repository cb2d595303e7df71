"""Format values from log statements for display: numbers with units and all digits, lists on one line."""

from __future__ import annotations

import re
from collections.abc import Sequence
from decimal import Decimal
from typing import Any, Final, cast

from mythos.units import Bytes

ITEMS: Final = 6
"""Items of a list that are written out; the rest are counted."""

_COUNTRIES: Final = 250
_SUPERSCRIPTS: Final = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")
_TIME: Final = re.compile(r"(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d)(?:\.\d+)?Z\Z", re.ASCII)


def show(value: Any, unit: str = "") -> str:
    """A value of a predicate as one line; a large count keeps every digit beside the rounded figure."""
    match value:
        case bool():
            return "yes" if value else "no"
        case int() | str() if unit and _is_whole_number(value):
            return _show_number(str(value), unit)
        case str() if moment := _TIME.match(value):
            return f"{moment[1]} {moment[2]} UTC"
        case dict():
            return _show_object(cast("dict[str, Any]", value))
        case [{"computePercent": _}, *_]:  # the country that matters may have the smallest share
            return _show_list(cast("list[Any]", value), _COUNTRIES)
        case list():
            return _show_list(cast("list[Any]", value))
        case _:
            return str(value) if unit in {"", "number"} else f"{value} {unit}"


def is_empty(value: Any) -> bool:
    """Whether a field has nothing to show. Zero and false are values."""
    return value in (None, [], "")


def _show_object(fields: dict[str, Any]) -> str:
    """Format a leg, a finding, a test result, a country's share or a parent; any other object by field."""
    match fields:
        case {"from": origin, "to": destination, "act": act}:
            return f"{origin} → {destination} ({act})"
        case {"id": rule, "outcome": outcome, "cite": cite}:
            return f"{rule} {outcome} ({cite})"
        case {"name": name, "value": measured, "unit": unit, "count": count}:
            return f"{name} {measured} {unit} (n = {count})"
        case {"country": country, "tenants": tenants, "tokens": tokens, "computePercent": percent} if (
            _is_whole_number(tokens)
        ):
            return f"{country or '?'} {percent} % ({tenants} tenants, {_with_commas(str(tokens))} tokens)"
        case {"weights": weights, "role": role}:
            return f"{role} {weights}"
        case _:
            return ", ".join(f"{name} {show(value)}" for name, value in fields.items() if not is_empty(value))


def _show_list(items: list[Any], limit: int = ITEMS) -> str:
    """Write out the first items, and the length of the list if there are more."""
    listed = "; ".join(show(item) for item in items[:limit])
    return listed if len(items) <= limit else f"{listed}; … ({len(items)})"


def _show_number(digits: str, unit: str) -> str:
    """Write a whole number with every digit. Bytes and large counts of FLOP get a rounded figure first."""
    exact = _with_commas(digits)
    if unit == "bytes":
        return f"{Bytes(digits).human} ({exact} bytes)"

    if unit == "FLOP" and len(digits) > 6:
        mantissa, exponent = f"{Decimal(digits):.2e}".split("e+")
        return f"{mantissa} × 10{exponent.translate(_SUPERSCRIPTS)} FLOP ({exact})"

    return exact if unit == "number" else f"{exact} {unit}"


def _with_commas(digits: str) -> str:
    return f"{int(digits):,}"


def value_at(value: Any, path: str) -> Any:
    """Look up a dotted path such as `a.b` in a predicate, mapping over lists."""
    for name in path.split("."):
        value = [item[name] for item in cast("list[Any]", value)] if isinstance(value, list) else value[name]
    return value


def total(values: Sequence[Any]) -> int | None:
    """Sum whole numbers given as integers or decimal text. Return None if any value is neither."""
    if not all(map(_is_whole_number, values)):
        return None
    return sum(map(int, values))


def _is_whole_number(value: Any) -> bool:
    """Whether a value is a whole number or its decimal text; text from the log may be anything."""
    text = str(value)
    return text.isascii() and text.isdigit() and len(text) <= 60
