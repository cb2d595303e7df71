"""Reads the YAML files of legal rules into frozen dataclasses; see `mythos._base.records`.

A dataclass with a field `en` may be written as a plain string, which becomes that field. A dataclass that
sets `OPEN` ignores unknown keys instead of refusing them.
"""

from __future__ import annotations

from datetime import date
from typing import Any, Final

from mythos._base.records import MisreadError, Reader, exactly, misread
from mythos.errors import InputError, MythosError, RegimeError
from mythos.regimes.scalar import day


def _read_text(value: Any) -> str:
    if not isinstance(value, str) or not value.strip():
        raise misread("text", value)
    return value


def _read_date(value: Any) -> date:
    try:
        return day(value, "")
    except InputError as error:
        raise MisreadError(error.expected, repr(value), error.advice, "is not a date") from error


read: Final = Reader(
    {str: _read_text, bool: exactly(bool, "true or false"), date: _read_date}, RegimeError, alone="en"
).read


def invalid_field(where: str, expected: str, found: object) -> RegimeError:
    """Build the error for an invalid field."""
    return RegimeError(f"{where} is wrong", expected=expected, found=repr(found)[:160])


def with_location(where: str, error: MythosError) -> RegimeError:
    """Copy an error, prefixing its message with a location in a file."""
    return RegimeError(
        f"{where}{error.message}", expected=error.expected, found=error.found, advice=error.advice
    )
