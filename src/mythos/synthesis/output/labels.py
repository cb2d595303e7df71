"""Labels for years, quarters, months and other periods."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING

from mythos.synthesis.output.answers import rendered
from mythos.synthesis.terms import FISCAL_MONTH, Language

if TYPE_CHECKING:
    from mythos.synthesis.period import Period


def bucket_label(day: date, bucket: str, language: Language) -> str:
    """Name the calendar `YEAR`, `QUARTER` or `MONTH` of a day."""
    if bucket == "YEAR":
        return f"{day.year}年" if language == "ja" else str(day.year)
    if bucket == "QUARTER":
        quarter = (day.month - 1) // 3 + 1
        return f"{day.year}年第{quarter}四半期" if language == "ja" else f"{day.year} Q{quarter}"
    return f"{day.year}年{day.month}月" if language == "ja" else f"{day.year}-{day.month:02d}"


def period_label(period: Period, language: Language) -> str:
    """Write a period as it was named, or else by its first and last day."""
    start = period.start
    end = period.end
    if start is None or end is None:
        return _first_and_last_day(period, language)

    days = (end - start).days
    is_month = days < 32 and start.day == end.day == 1 and period.kind not in {"", "past"}
    if days == 1 and period.kind in {"day", "month-end", "word"}:
        return rendered(start, None, language)
    if period.kind in {"fiscal", "fiscal-quarter"}:
        return fiscal_label(start, period.kind, language)
    if period.kind in {"quarter", "year"} or is_month:
        return bucket_label(start, "MONTH" if is_month else period.kind.upper(), language)
    return _first_and_last_day(period, language)


def _first_and_last_day(period: Period, language: Language) -> str:
    days = (period.start, None if period.end is None else period.end - timedelta(1))
    return " – ".join("" if day is None else rendered(day, None, language) for day in days)


def fiscal_label(day: date, kind: str, language: Language) -> str:
    """Name the `fiscal` year or the `fiscal-quarter` of a day."""
    year = day.year - (day.month < FISCAL_MONTH)
    if kind == "fiscal":
        return f"{year}年度" if language == "ja" else f"FY{year}"

    quarter = (day.month - FISCAL_MONTH) % 12 // 3 + 1
    return f"{year}年度第{quarter}四半期" if language == "ja" else f"FY{year} Q{quarter}"
