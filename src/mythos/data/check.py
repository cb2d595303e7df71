"""Check the answers of synthetic tasks from their text alone, sharing no logic with `synthesise`."""

from __future__ import annotations

import re
from dataclasses import asdict, dataclass
from datetime import date
from fractions import Fraction
from typing import Any, Final, Literal

Kind = Literal["table", "units", "dates", "lookup", "order", "convert"]

# Fractions of a metre, a gram and a second. Not shared with the generator, so that its typos are caught.
_UNITS: Final = (
    {"mm": (1, 1000), "cm": (1, 100), "m": (1, 1), "km": (1000, 1), "in": (127, 5000), "ft": (381, 1250)},
    {"g": (1, 1), "kg": (1000, 1), "t": (1_000_000, 1), "lb": (45_359_237, 100_000)},
    {"s": (1, 1), "min": (60, 1), "h": (3600, 1), "d": (86_400, 1)},
)
# Add this to a year of a Japanese era to get the Western year: 令和1 is 2019.
_YEARS: Final = {"令和": 2018, "平成": 1988, "昭和": 1925, "大正": 1911, "明治": 1867}
_DAY: Final = r"(\d+|元)年(\d+)月(\d+)日"
_ERA: Final = re.compile(rf"(令和|平成|昭和|大正|明治){_DAY}", re.ASCII)
_WESTERN: Final = re.compile(_DAY + "を和暦で書いてください。", re.ASCII)
_UNIT_JA: Final = re.compile(r"([\d.]+) (\w+) は何 (\w+) ですか。分数で正確に答えてください。", re.ASCII)
_UNIT_EN: Final = re.compile(r"How many (\w+) are ([\d.]+) (\w+)\? Answer exactly, as a fraction\.", re.ASCII)
_LOOKUP: Final = re.compile(r"Give the (\w+) of (\w+)\.|(\w+?)の(\w+)は\?")
_ORDER: Final = re.compile(r"(?:Sort from smallest to largest|小さい順に並べてください): ([\d, ]+)", re.ASCII)
_CONVERT: Final = re.compile(
    r"Convert (\d+) (\w+) to (\w+)\.|(\d+) (\w+) を (\w+) に直してください。", re.ASCII
)
_TABLE_QUESTION: Final = re.compile(
    r"What is the (total|largest|smallest|number of) (.+) where kind is ([A-Z])\?"
)


@dataclass(frozen=True, slots=True)
class Row:
    """One generated task. `check` holds what is needed to recompute the answer without the generator."""

    id: str
    kind: Kind
    language: str
    text: str
    answer: str
    check: dict[str, str]
    generator: str
    seed: int

    def document(self) -> dict[str, Any]:
        """As JSON."""
        return asdict(self)


def check(row: Row) -> bool:
    """Whether the answer follows from the text; False where the text is not understood."""
    try:
        return _CHECKS[row.kind](row.text, row.answer)
    except (ValueError, KeyError, IndexError, ZeroDivisionError):
        return False


def _table(text: str, answer: str) -> bool:
    lines = [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("| ")]
    (kind, name), *cells = lines
    question = _TABLE_QUESTION.search(text)
    if kind != "kind" or question is None or question[2] != name:
        return False
    values = [int(value) for which, value in cells if which == question[3]]
    aggregates = {
        "total": sum(values),
        "number of": len(values),
        "largest": max(values),
        "smallest": min(values),
    }
    return answer == str(aggregates[question[1]])


def _units(text: str, answer: str) -> bool:
    if match := _UNIT_JA.fullmatch(text):
        value, a, b = match.groups()
    elif match := _UNIT_EN.fullmatch(text):
        b, value, a = match.groups()
    else:
        return False
    [group] = [group for group in _UNITS if a in group and b in group]
    return answer == str(Fraction(value) * Fraction(*group[a]) / Fraction(*group[b]))


def _dates(text: str, answer: str) -> bool:
    if era_date := _ERA.match(text):
        return text.endswith("を西暦(ISO 8601)で書いてください。") and answer == str(_day(era_date))
    question = _WESTERN.fullmatch(text)
    reply = _ERA.fullmatch(answer)
    if question is None or reply is None:
        return False
    return (
        _day(reply) == date(int(question[1]), int(question[2]), int(question[3]))
        and _era(_day(reply)) == reply[1]
    )


def _day(match: re.Match[str]) -> date:
    year = 1 if match[2] == "元" else int(match[2])
    day = date(_YEARS[match[1]] + year, int(match[3]), int(match[4]))
    if _era(day) != match[1]:
        raise ValueError("a day outside its era")
    return day


def _era(day: date) -> str:
    """The era of a date, found by comparing YYYYMMDD with the last day of each previous era."""
    number = day.year * 10_000 + day.month * 100 + day.day
    lasts = ((20190430, "令和"), (19890107, "平成"), (19261224, "昭和"), (19120729, "大正"))
    return next((name for last, name in lasts if number > last), "明治")


def _lookup(text: str, answer: str) -> bool:
    table, _, question = text.rpartition("\n\n")
    head, _, *lines = ([cell.strip() for cell in line.strip("| ").split("|")] for line in table.splitlines())
    match = _LOOKUP.fullmatch(question)
    column = row = ""
    if match:
        column = match[1] or match[4]
        row = match[2] or match[3]
    return [line[head.index(column)] for line in lines if line[0] == row] == [answer]


def _order(text: str, answer: str) -> bool:
    match = _ORDER.fullmatch(text)
    given, answered = (
        sorted(map(int, numbers.split(", "))) for numbers in (match[1] if match else "", answer)
    )
    return given == answered and answer == ", ".join(map(str, answered))


def _convert(text: str, answer: str) -> bool:
    match = _CONVERT.fullmatch(text)
    parts = match.groups() if match else ()
    value, a, b = filter(None, parts)
    [group] = [group for group in _UNITS if a in group and b in group]
    return Fraction(answer) * Fraction(*group[b]) == Fraction(value) * Fraction(*group[a])


_CHECKS: Final = {
    "table": _table,
    "units": _units,
    "dates": _dates,
    "lookup": _lookup,
    "order": _order,
    "convert": _convert,
}
