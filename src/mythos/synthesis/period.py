"""Parses one period in a question: a year, fiscal year, quarter, month or day, absolute or relative.

A fiscal year is the Japanese one, from April, and is named by the year it begins in. Every period is half
open: `start` belongs to it and `end` does not.
"""

from __future__ import annotations

import re
from collections.abc import Container
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from mythos.synthesis.period_forms import FORMS, HALVES, NTH, NUMBERS, UNITS, WORDS
from mythos.synthesis.terms import FISCAL_MONTH
from mythos.synthesis.values import era_year

MONTHS: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")


@dataclass(frozen=True, slots=True)
class Period:
    """`start` included, `end` excluded; either may be open.

    `at` is its span in the text. `kind` is the unit that named it, and is empty for a range.
    """

    start: date | None
    end: date | None
    at: tuple[int, int] = (0, 0)
    kind: str = ""


def months(year: int, month: int, count: int) -> Period:
    """`count` months from the first of `month`, which may lie outside 1 to 12."""
    first = year * 12 + month - 1
    last = year * 12 + month - 1 + count
    return Period(date(first // 12, first % 12 + 1, 1), date(last // 12, last % 12 + 1, 1))


def _year(text: str) -> int:
    if text.isdigit():
        return int(text) if len(text) == 4 else 2000 + int(text)
    return era_year(text[0].upper(), text[1:]) if text[0].isascii() else era_year(text[:2], text[2:])


def _month(text: str) -> int:
    return int(text) if text.isdigit() else MONTHS.index(text[:3]) + 1


def _fiscal_of(day: date) -> int:
    return day.year if day.month >= FISCAL_MONTH else day.year - 1


def _relative(unit: str, back: int, today: date) -> Period:
    """Return the period that lies `back` units before the current one; 0 gives the current one."""
    match unit:
        case "day":
            return Period(today - timedelta(back), today - timedelta(back - 1))
        case "week":
            monday = today - timedelta(today.weekday() + 7 * back)
            return Period(monday, monday + timedelta(7))
        case "month":
            return months(today.year, today.month - back, 1)
        case "quarter":
            return months(today.year, (today.month - 1) // 3 * 3 + 1 - 3 * back, 3)
        case "fiscal":
            return months(_fiscal_of(today) - back, FISCAL_MONTH, 12)
        case _:
            return months(today.year - back, 1, 12)


def _past(count: int, unit: str, today: date) -> Period:
    """The last `count` whole units before today's, as an auditor reads "the last three months"."""
    if unit == "day":
        return Period(today - timedelta(count), today)
    first = _relative(unit, count, today)
    last = _relative(unit, 1, today)
    return Period(first.start, last.end)


_KINDS: Final = {
    "months": "", "days": "", "ended": "", "span": "", "months-of": "", "months-of-fiscal": "",
    "first-months": "", "quarter-of": "fiscal-quarter", "half-of": "half", "before-last": "last",
    "ago": "last", "bare-month": "month",
}  # fmt: skip
_SPANS: Final = {
    "quarter": 3, "half": 6, "three": 3, "six": 6, "nine": 9, "twelve": 12, "3": 3, "6": 6, "9": 9, "12": 12,
}  # fmt: skip


def _number(text: str) -> int:
    return NUMBERS.get(text) or int(text)


def _from_match(kind: str, found: re.Match[str], today: date) -> Period:  # noqa: C901
    groups = found.groupdict()
    year = _year(groups["y"]) if "y" in groups else 0
    if groups.get("y2") and _year(groups["y2"]) != year + 1:
        raise ValueError
    match kind:
        case "ended" | "span":
            return _ended(groups, year)
        case "days":
            first = date(year, _month(groups["m"]), int(groups["d"]))
            last = date(year, _month(groups.get("m4") or groups["m2"]), int(groups.get("d4") or groups["d2"]))
            if last < first:
                raise ValueError
            return Period(first, last + timedelta(1))
        case "month-end":
            return last_day(months(year, _month(groups["m"]), 1))
        case "quarter-of" | "half-of":
            whole = _relative(*WORDS[groups["w"]], today).start or today
            each, nth = (3, NTH) if kind == "quarter-of" else (6, HALVES)
            return months(whole.year, whole.month + (nth[groups["n"]] - 1) * each, each)
        case "day":
            first = date(year, _month(groups["m"]), int(groups["d"]))
            return Period(first, first + timedelta(1))
        case "quarter" | "half":
            each, nth = (3, NTH) if kind == "quarter" else (6, HALVES)
            first_month = (nth[groups["n"]] - 1) * each + (FISCAL_MONTH if groups.get("f") else 1)
            return months(year, first_month, each)
        case "months" | "months-of" | "months-of-fiscal":
            whole = (
                _relative(*WORDS[groups["w"]], today).start or today if "w" in groups else date(year, 1, 1)
            )
            return _of_year(
                groups, whole.year, fiscal=kind == "months-of-fiscal" or whole.month == FISCAL_MONTH
            )
        case "first-months":
            return months(year, FISCAL_MONTH if groups["f"] else 1, min(_number(groups["n"]), 12))
        case "month":
            return months(*date(year, _month(groups["m"]), 1).timetuple()[:2], 1)
        case "fiscal" | "year":
            return months(year, FISCAL_MONTH if kind == "fiscal" else 1, 12)
        case "bare-month":
            month = _month(groups["m"])
            return months(today.year - (month > today.month), month, 1)
        case "word":
            return _relative(*WORDS[groups["w"]], today)
        case "past":
            return _past(_number(groups["n"]), UNITS[groups["u"]], today)
        case "ago":
            return _relative(UNITS[groups["u"]], _number(groups["n"]), today)
        case _:
            return _relative(UNITS[groups["u"]], {"this": 0, "last": 1, "before-last": 2}[kind], today)


def last_day(period: Period) -> Period:
    """The day a period ends on."""
    end = period.end or date.max
    return Period(end - timedelta(1), end)


def _of_year(groups: dict[str, str], year: int, *, fiscal: bool) -> Period:
    """Return one month or a range of months in a year. January to March end a fiscal year."""
    first = _month(groups["m"])
    last = _month(groups.get("m2") or groups["m"])
    if not (1 <= first <= 12 and 1 <= last <= 12):
        raise ValueError
    if fiscal:
        first, last = (m if m >= FISCAL_MONTH else m + 12 for m in (first, last))
    if last < first:
        raise ValueError
    made = months(year, first, last - first + 1)
    return made if groups.get("m2") else Period(made.start, made.end, kind="month")


def _ended(groups: dict[str, str], year: int) -> Period:
    """Return the year, or the given number of months, that ends with the matched day or month."""
    month = _month(groups.get("m3") or groups["m"])
    day = groups.get("d3") or groups.get("d")
    end = months(year, month, 1).end or date.max
    if day is not None and date(year, month, int(day)) + timedelta(1) != end:
        end = date(year, month, int(day)) + timedelta(1)
    if "n" not in groups:
        begun = end.replace(year=end.year - 1)
        return Period(begun, end, kind="fiscal" if end.month == FISCAL_MONTH and end.day == 1 else "")
    if end.day != 1:
        raise ValueError
    count = _SPANS[re.split(r"[ -]", groups["n"])[0]]
    return Period(months(end.year, end.month - count, 1).start, end)


def period_at(text: str, at: int, today: date, only: Container[str] | None = None) -> Period | None:
    """Return the period at offset `at` of a normalised, lower-case text. `only` names the kinds to try."""
    if at and text[at].isascii() and text[at].isalnum() and text[at - 1].isascii() and text[at - 1].isalnum():
        return None
    for kind, pattern in FORMS:
        found = pattern.match(text, at) if only is None or kind in only else None
        if found is None:
            continue
        try:
            made = _from_match(kind, found, today)
        except (ValueError, OverflowError):
            continue
        fiscal = kind == "quarter" and found.groupdict().get("f")
        unit = "fiscal-quarter" if fiscal else _KINDS.get(kind, kind)
        return Period(made.start, made.end, found.span(), made.kind or unit)
    return None
