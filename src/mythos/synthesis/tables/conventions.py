"""Infer a column's number and date formats from its cells, without guessing.

`1,98` can only have a decimal comma, and `31/01/2024` can only begin with the day, so one such cell settles
its whole column. Where none does and the readings differ, the column is refused with both of them.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import date
from typing import Final, get_args

from mythos.errors import DataError
from mythos.synthesis.scales import measure_of
from mythos.synthesis.terms import Column, ColumnType, DateOrder, Decimals
from mythos.synthesis.values import SIGNS, fold, in_order

UNITS_OF_SIGNS: Final = {sign: unit for unit, signs in SIGNS.items() for sign in signs}
_CODES: Final = """AED AUD BRL CAD CHF CNY CZK DKK EUR GBP HKD HUF IDR ILS INR JPY KRW MXN MYR NOK NZD PHP PLN
SAR SEK SGD THB TRY TWD USD VND ZAR""".split()
MONEY: Final = re.compile(
    f"({'|'.join(map(re.escape, [*sorted(UNITS_OF_SIGNS, key=len, reverse=True), *_CODES]))})"
)
_NAMES_MONEY: Final = re.compile(rf"[$€£¥₹₩円]|\b(?:{'|'.join(_CODES)}|(?i:dollars|euros|yen))\b")
_EXPLAINS_BRACKETS: Final = re.compile(r"(?i)bracket|parenthes|括弧|かっこ|カッコ|\( ?\)")
_DIGITS: Final = re.compile(r"\d[\d.,]*\Z", re.ASCII)
_DAY: Final = re.compile(r"\d{1,2}([-/.])\d{1,2}\1(?:\d{4}|\d\d)(?=[ T]|\Z)", re.ASCII)


_CLEAN: Final = "regexp_matches({0}, '^[!-~]([ -~]*[!-~])?$') AND NOT contains({0}, '  ') AND {0} <> '-'"
"""Matches printable ASCII without outer or double spaces, which `fold` would leave unchanged."""
_CAST: Final = (
    "TRY_CAST(if(regexp_full_match({0}, '[0-9]{{4}}(-[0-9]{{2}}){{2}}%s'), {0}, NULL) AS %s) IS NOT NULL"
)
"""Casts only texts of the right form, because a failed cast costs ten times as much as the match."""
PLAIN: Final[dict[ColumnType, str]] = {
    "text": _CLEAN,
    "code": _CLEAN,
    "integer": "regexp_full_match({0}, '-?[0-9]{{1,11}}')",
    "decimal": r"regexp_full_match({0}, '-?[0-9]{{1,11}}(\.[0-9]{{1,9}})?')",
    "date": _CAST % ("", "DATE"),
    "timestamp": _CAST % ("[ T][0-9]{{2}}(:[0-9]{{2}}){{1,2}}", "TIMESTAMP"),
}
"""For each type, an SQL test for texts in plain machine format, which DuckDB parses as Python would."""


def settled(column: Column, texts: Iterable[str]) -> Column:
    """The column with the decimal mark, the currency and the order of dates that its cells show.

    Args:
        column: its settings from the catalogue are kept.
        texts: the texts of its cells.

    Raises:
        DataError: the cells can be read in two ways that differ, or are of two currencies.
    """
    match column.type:
        case "integer" | "decimal":
            return _numbers(column, [fold(text) for text in texts])
        case "date" | "timestamp" if column.date_order is None:
            return replace(column, date_order=_order(column.name, texts))
        case _:
            return column


def _numbers(column: Column, texts: list[str]) -> Column:
    amounts = filter(None, map(MONEY.search, texts))
    units = {amount[1] for amount in amounts if _bare(amount.string)}
    units = {UNITS_OF_SIGNS.get(unit, unit) for unit in units}
    if "USD" in units:
        units.discard("$")
    if column.unit is None and len(units) > 1:
        raise DataError(
            f"{column.name} holds amounts in {' and '.join(sorted(units)[:3])}", expected="one currency",
            advice="Put each into a column of its own.",
        )  # fmt: skip
    marks = {mark for text in texts if (mark := decimal_mark(text)) is not None}
    unit = column.unit or next(iter(units), None)
    return replace(column, unit=unit, decimal=column.decimal or ("," if marks == {","} else "."))


def needs_checking(column: Column, caption: Iterable[str]) -> bool:
    """Tell whether an answer must say that a column's brackets were read as a minus.

    Accounts print negative amounts so, but statistics mark estimates in the same way.
    """
    if column.brackets in {"negative", "positive"}:
        return False

    printed = fold(" ".join(caption))
    if _EXPLAINS_BRACKETS.search(printed):
        return True

    named = measure_of(column.unit) or f"{printed} {fold(column.name)}"
    return _NAMES_MONEY.search(named) is None


def _bare(text: str) -> str | None:
    """The digits and marks of a number; none where there is more than a number and a currency."""
    kept = re.sub(r"[-−△▲+() ]|[eE][+-]\d+\Z", "", MONEY.sub("", text, count=1))
    return kept if _DIGITS.match(kept) else None


def decimal_mark(text: str) -> Decimals | None:
    """A number's decimal separator; None if it has none or it could be a thousands separator."""
    digits = _bare(text)
    if digits is None or not re.search("[.,]", digits):
        return None
    points = digits.count(".")
    commas = digits.count(",")
    if points and commas:
        return "." if digits.rfind(".") > digits.rfind(",") else ","
    mark: Decimals = "." if points else ","
    if points + commas > 1:  # a mark that occurs twice separates thousands
        grouped = re.fullmatch(r"\d{1,3}([.,]\d{3})+", digits) is not None
        return None if not grouped else "," if points else "."
    whole, _, rest = digits.partition(mark)
    return None if len(rest) == 3 and len(whole) <= 3 and whole != "0" else mark


def _order(name: str, texts: Iterable[str]) -> DateOrder | None:
    """The only field order valid for all of a column's dates; None if not needed.

    Raises:
        DataError: there are several, and they give different days.
    """
    days = {match[0] for text in texts if (match := _DAY.match(fold(text))) is not None}
    readings = {order: read for order in get_args(DateOrder) if (read := _all_read(days, order)) is not None}
    if not days or not readings:
        return None  # an impossible date is reported when its cell is read
    best = min(readings, key=lambda order: _span(readings[order]))
    readings = {  # in `24/01/31` and `24/03/02`, the year is the field that varies least
        order: read
        for order, read in readings.items()
        if (order == "ymd") == (best == "ymd") or _span(read) <= 10 * max(1, _span(readings[best]))
    }
    if len({tuple(read.values()) for read in readings.values()}) > 1:
        first, second = list(readings.values())[:2]
        day = next(day for day in sorted(days) if first[day] != second[day])
        raise DataError(
            f"{name}: {day} could be {first[day].isoformat()} or {second[day].isoformat()}",
            advice=f"Say it in catalog.yaml, at the column: date_order: {' or '.join(list(readings)[:2])}.",
        )
    return next(iter(readings))


def _span(read: Mapping[str, date]) -> int:
    """The days between the first and the last."""
    return (max(read.values()) - min(read.values())).days


def _all_read(days: Iterable[str], order: DateOrder) -> dict[str, date] | None:
    try:
        return {day: in_order(day, order) for day in sorted(days)}
    except ValueError:
        return None
