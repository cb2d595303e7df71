"""Parses cell texts into exact values, never floats: full-width digits, separators, Japanese eras.

Whatever is not understood is an error that names the text. A cell that cannot be read must not become an
empty one: a sum over it would be wrong and nobody would know.
"""

from __future__ import annotations

import contextlib
import re
import unicodedata
from datetime import date, datetime, timedelta
from decimal import Context, Decimal
from typing import Final
from zoneinfo import ZoneInfo

from mythos.errors import DataError
from mythos.synthesis.scales import measure_of
from mythos.synthesis.terms import Brackets, Column, DateOrder, Value

_EXACT: Final = Context(prec=100)
"""Wide enough that nothing is rounded: Python's own context keeps 28 digits."""
BLANK: Final = frozenset({"", "-", "－", "―", "ー", "–", "—"})
NULLS: Final = ("NULL", "\\N")
"""What databases write for a blank, in a column of any type."""
NO_VALUE: Final = "#FORMULA!"
"""What the reader of workbooks puts into a cell whose formula has no stored result."""
NOTHING: Final = frozenset(
    """n/a na n.a. #n/a nan null none nil #div/0! #ref! #value! #name? #num! #null! #error! unknown tbd tba
    ? … ... 不明 未定 未入力 該当なし なし 欠測 *** ** * .. ・ ・・・ x (x) (d) (s) (z) (na) --
    [c] [x] [z] [w] [u] [low] (b) (l) (w) (-) : . n.a n.p. np n.y.a. χ × † ‡ − ‐ ─ / --- #
    nc n/c 秘匿 皆増 皆減""".split()
) | {NO_VALUE.lower(), ". .", ". . .", *("." * count for count in range(4, 13))}
"""Placeholders for a missing number or date, in lower case."""
BOUND: Final = re.compile(r"[<>≤≥≦≧]=? ?[-$€£¥]?[\d.,]+ ?%?|[\d.,]+(?:\+|.?(?:未満|以上|以下|超))")
"""What statistics write for a figure that they do not publish exactly."""
BRACKETED: Final = "[(（].*[0-9０-９].*[)）]"
"""Finds the brackets of a number, in Python and in SQL."""
_MINUS: Final = str.maketrans({"−": "-", "‐": "-", "–": "-", "―": "-", "△": "-", "▲": "-", "’": "'"})
_NUMBER: Final = re.compile(
    r"""(?P<sign>[+-]?)
    (?P<whole> \d{1,3}(?:,\d{3})+ | \d{1,3}(?:'\d{3})+ | \d{1,2}(?:,\d\d)+,\d{3} | \d+ )
    (?P<rest> (?:\.\d+)? (?:[eE][+-]\d{1,3})? ) \Z""",
    re.ASCII | re.VERBOSE,
)
"""Digits grouped in the English, Swiss or Indian way, with an optional exponent."""
_DATE: Final = re.compile(r"(\d{4})[-/.年](\d{1,2})[-/.月](\d{1,2})日?\Z", re.ASCII)
_YEAR: Final = re.compile(
    r"(FY ?)?(?:(\d{4})|(明治|大正|昭和|平成|令和)(\d{1,2}|元)) ?(?:年度?)?\Z", re.ASCII
)
_COMPACT: Final = re.compile(r"(\d{4})(\d\d)(\d\d)\Z", re.ASCII)
_SHORT: Final = re.compile(r"(\d{1,2})([-/.])(\d{1,2})\2(\d{4}|\d\d)\Z", re.ASCII)
_MONTHS: Final = "janfebmaraprmayjunjulaugsepoctnovdec"
_MONTH: Final = (
    r"(?P<month>jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?(?:ember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)"
)
_NAMED: Final = tuple(
    re.compile(rf"(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?{pattern}\Z", re.ASCII | re.IGNORECASE)
    for pattern in (
        rf"(?P<day>\d{{1,2}})(?:st|nd|rd|th)?[-/. ]*{_MONTH}[-/., ]*(?P<year>\d{{4}}|\d\d)",
        rf"{_MONTH}[. ]*(?P<day>\d{{1,2}})(?:st|nd|rd|th)?,? (?P<year>\d{{4}})",
        rf"(?P<year>\d{{4}})[-/. ]{_MONTH}[-/. ](?P<day>\d{{1,2}})",
    )
)
MONTH_CELL: Final = (
    "(?:19|20)[0-9][0-9][-/年](?:0?[1-9]|1[0-2])月?"
    f"|{_MONTH.replace('?P<month>', '?:')}[- ](?:19|20)[0-9][0-9]"
)
"""`2024-04`, `2024年4月`, `Apr 2024`: a month without a day."""
_SERIAL: Final = re.compile(r"([1-9]\d{4})(?:\.0+)?\Z", re.ASCII)
_DAY_ZERO: Final = date(1899, 12, 30)
"""The origin of spreadsheet serial dates, valid from 1 March 1900 on."""
_ERA_DATE: Final = re.compile(
    r"(明治|大正|昭和|平成|令和|[MTSHR])(\d{1,2}|元)[-/.年](\d{1,2})[-/.月](\d{1,2})日?\Z"
)
_ERAS: Final = {
    "明治": date(1868, 1, 25),
    "大正": date(1912, 7, 30),
    "昭和": date(1926, 12, 25),
    "平成": date(1989, 1, 8),
    "令和": date(2019, 5, 1),
}
"""The first day of each era. End dates are not checked, since old forms stay in use after a change."""
_LETTERS: Final = {"M": "明治", "T": "大正", "S": "昭和", "H": "平成", "R": "令和"}
SIGNS: Final = {
    "JPY": ("¥", "円"), "USD": ("US$", "$"), "EUR": ("€",), "GBP": ("£",), "INR": ("₹",), "KRW": ("₩",),
    "$": ("$",), "%": ("%",),
}  # fmt: skip
"""The signs that a unit's cells may have. A bare `$` is a unit of its own, since many currencies use it."""
UNITS: Final = (
    "千円|百万円|億円|円|jpy|usd|eur|gbp|cny|krw|%|個|件|人|名|時間|日|台|本|kg|g|t|ha|km|m2|m|cm|mm|l|h|hours|days"
    r"|units|pcs|pieces|persons|people|\$|€|£|¥|￥"
)
UNIT: Final = re.compile(rf"[(（\[]?\s*(?:{UNITS})\s*[)）\]]?", re.IGNORECASE)
"""What a row of units holds, below the names of a header."""
_COUNTERS: Final = tuple("個台本件人名点枚箱冊歳")
"""Words after a Japanese number that say what it counts, and change nothing of it."""
MAX_DIGITS: Final = 38
"""Digits of a number, before and after the point together: what DuckDB's DECIMAL holds."""


def fold(text: str) -> str:
    """Normalise ("fold") a text: apply NFKC, strip it, and collapse its whitespace."""
    return " ".join(unicodedata.normalize("NFKC", text).split())


def era_year(era: str, year: str) -> int:
    """The Gregorian year of `令和` (or `R`) and `6` (or `元`)."""
    return _ERAS[_LETTERS.get(era, era)].year - 1 + (1 if year == "元" else int(year))


def read_cell(raw: str, column: Column) -> Value:
    """Read the text of one cell as the column's type, in the column's unit.

    Raises:
        DataError: neither a value of the type nor one of the texts that mean "no value".
    """
    text = fold(raw)
    if text in BLANK or text in column.missing or raw.strip() in column.missing:
        return None
    match column.type:
        case "text" | "code":
            return text
        case "date" if column.kind == "month" and re.fullmatch(rf"(?i){MONTH_CELL}|\d{{6}}", text):
            return read_date(f"{text[:4]}-{text[4:].strip('-/年月')}-1" if text[0].isdigit() else f"1 {text}")
        case "date":
            return read_date(text, column.date_order)
        case "timestamp":
            return _timestamp(text, column.date_order)
        case "integer" | "decimal" if column.kind == "year" and (match := _YEAR.match(text)) is not None:
            return int(match[2]) if match[2] else era_year(match[3], match[4])
        case "integer" | "decimal":
            if re.search(r"\d[⁰¹²³⁴-⁹]", raw):  # NFKC would turn a power or a footnote mark into a digit
                raise _unreadable(raw, "a number")
            number = read_number(text, column.unit, column.decimal or ".", brackets=column.brackets)
            return _scaled(number, column, text)


def _scaled(number: Decimal, column: Column, text: str) -> int | Decimal:
    value = _EXACT.multiply(number, column.scale)
    _, digits, exponent = value.as_tuple()
    if not isinstance(exponent, int) or len(digits) + max(exponent, 0) > MAX_DIGITS or -exponent > MAX_DIGITS:
        raise _unreadable(text, f"a number of at most {MAX_DIGITS} digits")
    if exponent >= 0 or value == value.to_integral_value():
        return int(value)
    if column.type == "integer" and column.scale == 1:
        raise _unreadable(text, "a whole number")
    return value


def read_number(
    text: str, unit: str | None = None, decimal: str = ".", *, brackets: Brackets | None = None
) -> Decimal:
    """Read a number exactly. It may have thousands separators and the column's own unit or currency sign.

    Args:
        text: what a cell holds.
        unit: the column's unit, which may be written next to the number.
        decimal: the decimal separator, a point or a comma. The other one separates thousands.
        brackets: a number in brackets is negative, unless this is `positive`.

    Raises:
        DataError: not a number.
    """
    # A space may separate thousands. Between other digits it separates two numbers.
    bare = re.sub(r"(?<=\d) (?=\d{3}(?!\d))", "", text.translate(_MINUS))
    if re.search(r"\d \d", bare):
        raise _unreadable(text, "a number")
    bare = bare.replace(" ", "")
    for mark in (*((unit,) if unit else ()), *SIGNS.get(measure_of(unit), ())):
        bare = bare.removeprefix(mark).removesuffix(mark) if mark not in "+-.,0123456789" else bare
        bare = bare.replace(f"-{mark}", "-", 1).replace(f"({mark}", "(", 1)
    bare = bare[:-1] if unit is None and bare.endswith(_COUNTERS) else bare
    if bare.startswith("(") and bare.endswith(")"):
        bare = bare[1:-1] if brackets == "positive" else "-" + bare[1:-1]
    elif bare.endswith("-") and not bare.startswith(("-", "+")):
        bare = "-" + bare[:-1]
    if decimal == ",":
        bare = bare.translate({ord(","): ".", ord("."): ","})
    match = _NUMBER.match(re.sub(r"(?<![^+-])(?=\.\d)", "0", bare).removesuffix("."))  # `.5` and `5.`
    if match is None:
        raise _unreadable(text, "a number")
    return Decimal(match["sign"] + re.sub("[,']", "", match["whole"]) + match["rest"])


def read_date(text: str, order: DateOrder | None = None) -> date:
    """Read `2024-04-01`, `2024年4月1日`, `20240401`, `令和6年4月1日`, `R6.4.1`, `1 Apr 2024`, or `45383`.

    Args:
        text: what a cell holds.
        order: how to read `1/4/2024`. With None, such a date is refused.

    Raises:
        DataError: not a date, not one that exists, or not one of its era.
    """
    spaced = fold(text)
    bare = spaced.replace(" ", "")
    try:
        if (match := _DATE.match(bare) or _COMPACT.match(bare)) is not None:
            return date(int(match[1]), int(match[2]), int(match[3]))
        if (match := _ERA_DATE.match(bare)) is not None:
            day = date(era_year(match[1], match[2]), int(match[3]), int(match[4]))
            if day >= _ERAS[_LETTERS.get(match[1], match[1])]:
                return day
        if order is not None and _SHORT.match(bare) is not None:
            return in_order(bare, order)
        if (match := next(filter(None, (form.match(spaced) for form in _NAMED)), None)) is not None:
            month = 1 + _MONTHS.index(match["month"][:3].lower()) // 3
            return date(_whole_year(match["year"]), month, int(match["day"]))
        if (match := _SERIAL.match(bare)) is not None:
            return _DAY_ZERO + timedelta(days=int(match[1]))
    except ValueError:
        pass
    if len(bare) > 8 and (match := re.match(r"(.{6,}?)[T ]0{1,2}:00(:00(\.0+)?)?Z?\Z", spaced)) is not None:
        return read_date(match[1], order)
    raise _unreadable(text, "a date")


def in_order(text: str, order: DateOrder) -> date:
    """The day of `1/4/2024`, read in this order.

    Raises:
        ValueError: not a day in this order.
    """
    match = _SHORT.match(text)
    if match is None or (order == "ymd" and len(match[4]) == 4):
        raise ValueError(text)
    first = match[1]
    second = match[3]
    third = match[4]
    year, month, day = {
        "dmy": (third, second, first), "mdy": (third, first, second), "ymd": (first, second, third),
    }[order]  # fmt: skip
    return date(_whole_year(year), int(month), int(day))


def _whole_year(digits: str) -> int:
    """Expand a two-digit year to 1969-2068, as POSIX does."""
    year = int(digits)
    return year if len(digits) == 4 else year + (1900 if year > 68 else 2000)


_CLOCK: Final = re.compile(
    r"(?P<day>.*?)[ T]?(?P<hour>\d{1,2})[:時](?P<minute>\d{1,2})(?:[:分](?P<second>\d{1,2})(?:\.\d+)?)?"
    r"[分秒]?(?: ?(?P<half>[ap])\.?m\.?)?Z?\Z",
    re.ASCII | re.IGNORECASE,
)


def in_zone(text: str, zone: str | None) -> str:
    """Convert a timestamp with an offset to the given zone, and leave any other text unchanged."""
    with contextlib.suppress(ValueError, OverflowError):
        time = datetime.fromisoformat(re.sub(r" (?=[+-]\d)", "", fold(text).replace("/", "-")))
        if zone is not None and time.tzinfo is not None:
            return time.astimezone(ZoneInfo(zone)).isoformat()
    return text


def _timestamp(text: str, order: DateOrder | None) -> datetime:
    bare = fold(text)
    with contextlib.suppress(ValueError):
        return datetime.fromisoformat(bare.replace("/", "-").replace("Z", "")).replace(tzinfo=None)
    if (serial := re.match(r"([1-9]\d{4})\.(\d+)\Z", bare, re.ASCII)) is not None:
        seconds = round(Decimal(f"0.{serial[2]}") * 86_400)
        return datetime.combine(_DAY_ZERO, datetime.min.time()) + timedelta(int(serial[1]), seconds)
    match = _CLOCK.match(bare)
    day = read_date(bare if match is None else match["day"], order)
    if match is None:
        return datetime(day.year, day.month, day.day)  # noqa: DTZ001 (as written: no zone)
    hour = int(match["hour"])
    half = (match["half"] or "").lower()
    if half:
        hour = hour % 12 + (12 if half == "p" else 0) if 1 <= hour <= 12 else 24
    try:
        clock = (hour, int(match["minute"]), int(match["second"] or 0))
        return datetime(day.year, day.month, day.day, *clock)  # noqa: DTZ001
    except ValueError as error:
        raise _unreadable(text, "a time") from error


def _unreadable(text: str, expected: str) -> DataError:
    return DataError(
        "a cell cannot be read",
        expected=expected,
        found=repr(text[:60]),
        advice="Correct it, or list the text under `missing` of its column in catalog.yaml.",
    )
