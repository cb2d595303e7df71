"""Parses and formats the exact numbers and calendar dates in legal rules and facts."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import date
from decimal import Decimal, Inexact, localcontext
from fractions import Fraction
from typing import Final, cast

from mythos.errors import InputError
from mythos.units import exact

Scalar = bool | str | date | Fraction

_NUMBER: Final = re.compile(r"\d{1,80}(\.\d{1,80})?([eE][+-]?\d{1,3})?\Z", re.ASCII)
_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d\Z", re.ASCII)
_MAX_DECIMALS: Final = 60
_SCIENTIFIC_FROM: Final = 10**12


def number(value: object, what: str) -> Fraction:
    """Parse a non-negative number exactly, such as `1.0e26` or `1/3`. A binary float is refused.

    Raises:
        InputError: the value is a float, has a sign, is in another notation, or has a part of 10^61 or more.
    """
    if not isinstance(value, str):
        return _parse_decimal(value, what)

    parts = value.split("/", maxsplit=1)
    if not all(_NUMBER.match(part) for part in parts):
        raise InputError(
            f"{what} is not a number from 0", expected="decimal text such as 1.0e26", found=repr(value)[:60]
        )

    numerator = _parse_decimal(parts[0], what)
    if len(parts) == 1:
        return numerator

    denominator = _parse_decimal(parts[1], what)
    if not denominator:
        raise InputError(f"{what} divides by zero", found=repr(value)[:60])
    return numerator / denominator


def _parse_decimal(value: object, what: str) -> Fraction:
    """Parse one non-negative number exactly. A float gets as far as `exact`, which refuses it."""
    if not isinstance(value, str | int | float | Decimal):
        raise InputError(f"{what} is not a number", expected="decimal text", found=repr(value)[:60])

    parsed = exact(cast("Decimal", value), what=what)
    decimals = -cast("int", parsed.as_tuple().exponent)
    if parsed < 0 or decimals > _MAX_DECIMALS:
        raise InputError(
            f"{what} is absurd", expected="a number from 0 with at most 60 decimals", found=str(value)[:60]
        )

    return Fraction(parsed)


def day(value: object, what: str) -> date:
    """Parse a calendar date.

    Raises:
        InputError: not YYYY-MM-DD, a day that does not exist, or a time.
    """
    if type(value) is date:
        return value

    if isinstance(value, str) and _DATE.match(value):
        with suppress(ValueError):
            return date.fromisoformat(value)

    raise InputError(
        f"{what} is not a date",
        expected="a calendar day that exists, YYYY-MM-DD",
        found=repr(value)[:60],
        advice="A time is a different day in different zones: give the day where the rule is in force.",
    )


def text(value: Scalar | None) -> str:
    """Format a value for display and JSON: numbers as exact decimals, or `n/d` if they do not terminate."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Fraction):
        return _format_number(value)
    return str(value)


def _format_number(value: Fraction) -> str:
    """Write a number without rounding it: as `0.5`, as `4e15` if it is large, or else as `1/3`."""
    with localcontext(prec=150) as context:
        context.clear_flags()  # an Inexact flag may be inherited from the caller's context
        decimal = Decimal(value.numerator) / value.denominator

        if context.flags[Inexact]:
            return str(value)
        if decimal < _SCIENTIFIC_FROM:
            return f"{decimal:f}"
        return str(decimal.normalize()).replace("E+", "e")
