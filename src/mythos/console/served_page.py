"""Who the site serves, for its compliance officer: the page of `mythos access served show`."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from datetime import date, timedelta
from typing import Any

from markupsafe import Markup

from mythos.console.page import render
from mythos.console.visitor import Visitor
from mythos.errors import MythosError
from mythos.texts import TEXTS, clean

Document = Mapping[str, Any]
Report = Callable[[str], Document]
"""Returns the site's report for a month, a year, or (given "") the last 30 days."""


def served_page(report: Report, period: str, today: date, visitor: Visitor) -> tuple[bytes, int]:
    """Render the page; return it with its HTTP status."""
    found = None
    problem = ""
    status = 200
    try:
        found = report(period)
    except (MythosError, OSError) as error:
        problem = str(error)
        status = 400 if getattr(error, "code", "") == "input" else 503
    last_month = today.replace(day=1) - timedelta(1)
    body = render(
        "served",
        visitor,
        {"period": period},
        report=found,
        problem=problem,
        periods=("", f"{today:%Y-%m}", f"{last_month:%Y-%m}", f"{today:%Y}"),
        keys={words["en"]: key for key, words in TEXTS["served"].items()},
        isolated=_isolated,
        shell=shlex.join,
    )
    return body, status


def _isolated(values: Mapping[str, str]) -> dict[str, Markup]:
    return {name: Markup("<bdi>{}</bdi>").format(clean(value)) for name, value in values.items()}
