"""Finds all the periods in a Japanese or English question, including ranges and open-ended ones.

single periods ─▶ pairs that share one year ─▶ ranges ─▶ "previous year" relative to another period
"""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import date
from typing import Final

from mythos.synthesis.period import MONTHS, Period, last_day, months, period_at
from mythos.synthesis.period_forms import HALVES, NTH
from mythos.synthesis.terms import FISCAL_MONTH

_YEAR_LATER: Final = re.compile(
    r"(?P<before>.*?)(?P<month>(?<![\d年月])(?:1[0-2]|[1-9])月(?!\d).*?)[?？。、(]\s*(?P<year>今年|去年|昨年)"
    r"の?(?:話|分|こと)?(?:です|ね|で|だけ)*[)。]?\s*"
)


_EACH: Final = re.compile(r"\b(?!month|year|quarter|week|day)([a-z]{3,}) by \1\b", re.IGNORECASE)


def in_order(text: str) -> str:
    """Normalise word order: move 今年 in 6月の発電量は?今年の forward, and shorten `area by area`."""
    text = _EACH.sub(r"by \1", text)
    later = _YEAR_LATER.fullmatch(text)
    return text if later is None else f"{later['before']}{later['year']}の{later['month']}"


def find_periods(text: str, today: date, *, joined: bool = True) -> tuple[Period, ...]:
    """Return the periods in a normalised, lower-case text, in their order.

    Args:
        text: NFKC, lower case.
        today: what "last month" is counted from.
        joined: "from … to …" is one period; else two, as in "growth from 2023 to 2024".
    """
    found: list[Period] = []
    at = 0
    while at < len(text):
        best = period_at(text, at, today)
        if best is None:
            at += 1
        else:
            found.append(best)
            at = best.at[1]
    found = [both for period in found for both in _paired(text, period)]
    periods = tuple(_ranges(text, found) if joined else found)

    yearless = [period for period in found if period == period_at(text, period.at[0], today, {"bare-month"})]
    if any(_has_wrong_year(month, period) for month in yearless for period in periods):
        return ()
    return _anchored(text, periods)


def _has_wrong_year(month: Period, whole: Period) -> bool:
    """Whether a month that was counted from today makes its range run backwards, or for over a year."""
    is_part = whole.at[0] <= month.at[0] < whole.at[1]
    if not is_part or whole.start is None or whole.end is None:
        return False
    return not 0 < (whole.end - whole.start).days <= 366


_NAMED_EN: Final = r"(?:q\s?(?P<n>[1-4])|(?P<n2>[1-4])q|h\s?(?P<h>[12])|(?P<h2>[12])h)"
_BEFORE_IT: Final = re.compile(rf"{_NAMED_EN}\s*(?:and|or|versus|vs\.?|with|to|against|,|&|と)\s*\Z")
_BEHIND_IT: Final = re.compile(
    r"(?:と|、|・|から|または|対)(?:第\s*(?P<n>[1-4一二三四])\s*四半期|q(?P<n2>[1-4])|(?P<h>[上下前後])(?:半期|期))(?![一-龯])"
)


_MONTH_BEFORE: Final = re.compile(
    rf"\b({'|'.join(MONTHS)})[a-z]*\s+(?:and|or|versus|vs\.?|with|to|against)\s+(?:in\s+)?\Z"
)
_ALONE: Final = r"\b(?! \d| (?:last|this) year)"
_MONTH_BEHIND: Final = re.compile(
    rf"(?:と|、|・|または|対)(\d{{1,2}})月(?!\d|期)"
    rf"|\s+(?:and|or|versus|vs\.?|with|to|against)\s+(?:in\s+)?({'|'.join(MONTHS)})[a-z]*{_ALONE}"
)


_MONTH_AGAINST: Final = re.compile(
    rf"[^.?!]*?\b(?:versus|vs\.?|against|compared (?:to|with)) ((?:{'|'.join(MONTHS)})[a-z]*){_ALONE}"
)


def _with_month(text: str, period: Period) -> tuple[Period, ...] | None:
    """Find a second month that shares this one's year: `August and September 2025`, 今年の8月と9月."""
    start = period.start
    before, after = _MONTH_BEFORE.search(text[: period.at[0]]), _MONTH_BEHIND.match(text, period.at[1])
    apart = None if before or after else _MONTH_AGAINST.match(text, period.at[1])
    found = before or after or apart
    if start is None or found is None:
        return None
    said = found[found.lastindex or 1]
    month = int(said) if said.isdigit() else MONTHS.index(said[:3]) + 1
    if not 1 <= month <= 12:
        return None
    made = months(start.year, month, 1)
    other = Period(made.start, made.end, found.span(1 if apart else 0), "month")
    return (other, period) if before else (period, other)


def _paired(text: str, period: Period) -> tuple[Period, ...]:
    """Add a period that shares this one's year: `H1 and H2 of FY2024`, 2024年度の上期と下期."""
    if (
        period.start
        and period.end
        and (period.end - period.start).days <= 31
        and period.kind not in {"day", "word", "week"}
    ):
        pair = _with_month(text, period)
        if pair is not None:
            return pair
    if period.kind not in {"quarter", "fiscal-quarter", "half"} or period.start is None:
        return (period,)
    start, end = period.at
    before, after = _BEFORE_IT.search(text[:start]), _BEHIND_IT.match(text, end)
    found = before or after
    groups = {} if found is None else found.groupdict()
    half = groups.get("h") or groups.get("h2")
    quarter = groups.get("n") or groups.get("n2")
    if found is None or (half is None) == (period.kind == "half"):
        return (period,)
    each, nth = (6, HALVES[half]) if half else (3, NTH[quarter or "1"])
    fiscal = period.kind != "quarter" and (period.kind == "fiscal-quarter" or period.start.month in {4, 10})
    first = FISCAL_MONTH if fiscal else 1
    year = period.start.year if period.start.month >= first else period.start.year - 1
    made = months(year, first + (nth - 1) * each, each)
    if before is not None:
        return (Period(made.start, made.end, before.span(), period.kind), period)
    return (period, Period(made.start, made.end, found.span(), period.kind))


_PREVIOUS: Final = re.compile(
    r"(?:対|その)?前の?(?P<u>年度|年|四半期|月)"
    r"|(?:(?:the|a) )?(?:same period (?:of |in )?)?(?:the )?(?:previous|prior|preceding) "
    r"(?:calendar |fiscal |financial |business )?(?P<v>year|quarter|month)"
    r"|the (?P<w>year|quarter|month) before"
)


def _anchored(text: str, periods: tuple[Period, ...]) -> tuple[Period, ...]:
    """If there is a second period, count `the previous year` back from it instead of from today."""
    texts = [
        re.sub(r"\A(?:(?:in|of|for|during|over|throughout|within)\s+)+", "", text[slice(*p.at)].strip())
        for p in periods
    ]
    said = [_PREVIOUS.fullmatch(words) for words in texts]
    if len(periods) != 2 or sum(found is not None for found in said) != 1:
        return periods
    at = 0 if said[0] is not None else 1
    found, other = said[at], periods[1 - at]
    if (
        found is None
        or other.start is None
        or other.end is None
        or other.start.day != 1
        or other.end.day != 1
    ):
        return ()
    unit = found["u"] or found["v"] or found["w"]
    back = {"年度": 12, "年": 12, "year": 12, "四半期": 3, "quarter": 3}.get(unit, 1)
    length = (other.end.year - other.start.year) * 12 + other.end.month - other.start.month
    if length > back:
        return ()
    start, end = other.start, other.end
    made = Period(
        months(start.year, start.month - back, 1).start, months(end.year, end.month - back, 1).start,
        periods[at].at, other.kind,
    )  # fmt: skip
    return (made, other) if at == 0 else (other, made)


def _ranges(text: str, found: list[Period]) -> list[Period]:
    """Join adjacent periods in "from … to …", and apply modifiers such as "since" or "以降"."""
    joined: list[Period] = []
    for period in found:
        if joined:
            last = joined[-1]
            between = text[last.at[1] : period.at[0]]
            before = text[: last.at[0]].rstrip()
            if (
                re.fullmatch(r"\s*(?:から|~|〜|ー|-|–|—|to|through|until|till)\s*", between)
                or (re.fullmatch(r"\s*and\s*", between) and before.endswith("between"))
            ) and last.start and period.end:  # fmt: skip
                opened = re.search(r"(?:from|between)\s*$", text[: last.at[0]])
                start = last.at[0] if opened is None else opened.start()
                closed = re.match(r"\s*(?:まで|の間)", text[period.at[1] :])
                end = period.at[1] + (closed.end() if closed else 0)
                fiscal = last.kind.startswith("fiscal") and period.kind.startswith("fiscal")
                joined[-1] = Period(last.start, period.end, (start, end), "fiscal-range" if fiscal else "")
                continue
        joined.append(period)
    return [_with_modifiers(text, period) for period in joined]


_THROUGHOUT: Final = re.compile(
    r"(?:\b(?:over|throughout|during|within|across|all|whole|full|entire|entirety|course|span|for|in|of|the)[\s-]+)+\Z"
)
_WHOLE: Final = re.compile(
    r"の?(?:通期|通年|(?:1|一)年間?(?=[にのでは、])|(?:1|一)[かヶケカ箇]月間|いっぱい|を(?:通して|通じて)|通算|全体|全期間|の間)|分?(?:だけ|のみ)|[中分](?=[ぁ-ん、。?？]|\Z)"
)
_BEFORE_END: Final = re.compile(r"(?:at )?(?:the )?(?:end|close)(?: of|-)\s*(?:the\s+)?\Z")
_AFTER_END: Final = re.compile(r"の?末(?:日)?|(?:の)?期末|[\s-]+(?:year[\s-]+)?end\b")


def _with_modifiers(text: str, period: Period) -> Period:
    """Apply the words around a period, such as "at the end of", "since" or "throughout"."""
    start, end = period.at
    kind = period.kind
    before, after = _BEFORE_END.search(text[:start]), _AFTER_END.match(text, end)
    opens = before is not None and re.search(
        r"\b(?:until|till|up to|through|to)\s+\Z", text[: before.start()]
    )
    if (
        kind in {"month", "quarter", "fiscal-quarter", "half", "fiscal", "year"}
        and (before or after)
        and not opens
    ):
        at = (before.start() if before else start, after.end() if after else end)
        return Period(*_bounds(last_day(period)), at, "month-end")
    if kind in {"year", "fiscal"} and (through := re.search(r"\bthrough\s+\Z", text[:start])):
        return Period(period.start, period.end, (through.start(), end), kind)
    for side, pattern, change in _OPENERS:
        found = re.search(pattern, text[:start]) if side == "before" else re.match(pattern, text[end:])
        if found is not None:
            at = (found.start(), end) if side == "before" else (start, end + found.end())
            return Period(*change(period), at)
    around, whole = _THROUGHOUT.search(text[:start]), _WHOLE.match(text, end)
    at = (around.start() if around else start, whole.end() if whole else end)
    return Period(period.start, period.end, at, kind)


def _bounds(period: Period) -> tuple[date | None, date | None]:
    return period.start, period.end


_Open = tuple[date | None, date | None]
_FROM: Final = r"since|from|on or after|not? earlier than|starting(?: (?:in|from|on))?"
_BEGIN: Final = r"(?:(?:the )?(?:start|beginning) of (?:the )?)?"
_END_OF: Final = r"(?:(?:the )?(?:end|close) of (?:the )?)?"
_OPENERS: Final[tuple[tuple[str, str, Callable[[Period], _Open]], ...]] = (
    ("before", rf"\b(?:{_FROM})\s+{_BEGIN}$", lambda p: (p.start, None)),
    ("before", rf"\bafter\s+{_END_OF}$", lambda p: (p.end, None)),
    ("before", rf"\b(?:on or before|no later than|not later than)\s+{_END_OF}$", lambda p: (None, p.end)),
    ("before", rf"\b(?:before|prior to|earlier than|ahead of)\s+{_BEGIN}$", lambda p: (None, p.start)),
    ("before", rf"\b(?:up until|until|till|up to|through)\s+{_END_OF}$", lambda p: (None, p.end)),
    ("after", r"\s*(?:以降|以後|以来|から(?:現在|今|今日|本日)まで|から)", lambda p: (p.start, None)),
    ("after", r"\s+(?:onwards?|on(?=[,.?]|$)|and (?:later|after)|or later)\b", lambda p: (p.start, None)),
    ("after", r"\s*(?:より後|の後(?![半期]))", lambda p: (p.end, None)),
    ("after", r"\s*(?:以前|まで)|\s+(?:and|or) earlier\b", lambda p: (None, p.end)),
    ("after", r"\s*(?:より前|の前(?![年期月半])|未満)", lambda p: (None, p.start)),
)  # fmt: skip
