"""Checks the names that a model gives to result columns, so that they cannot smuggle in a number."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from sqlglot import exp

from mythos.synthesis.numerals import numerals
from mythos.synthesis.sql.trees import Tables, defined, origin, resolve
from mythos.synthesis.values import fold

_MAX_NAME: Final = 60
_EMPTY: Final = re.compile(r"[a-z]{1,2}\d?|value|val|cnt|num|result|answer|col(?:umn)? ?\d*")
_EACH: Final = re.compile(r"(?<!\d)1(?=\D{1,4}[あ当]た?り)")
_HARMLESS: Final = re.compile(
    r"\b(?:percent(?:age)?|pct|quarter|half|first|second|times|id|no|not|never)\b|%|割合|一覧|一[人日件]|四?半期",
    re.IGNORECASE,
)
"""Words that count as numerals in running text, but are harmless in a column heading."""


def checked_name(output: exp.Expr, question: str, tables: Tables | None = None) -> str:
    """Return the alias of an output column, or "" if it is meaningless or claims an unsupported number.

    `orders_2024` is accepted for a column that is computed for 2024. A large number, a scale or a currency
    must also be in the question or a column's name, or a condition without effect could justify any number.
    """
    while not isinstance(output, exp.Alias):
        if (earlier := defined(output)) is None:
            return ""
        output = earlier
    name = fold(re.sub(r"(?<=[a-z])(?=[A-Z][a-z])|_", " ", output.alias))
    parts = list(_computed_from(output.this))
    asked = fold(question).lower()
    names = " ".join(part.name for part in parts if isinstance(part, exp.Column))
    claimed = _numbers([_EACH.sub("", name)])
    given = _numbers([asked, names])
    # A sheet that covers one year may name it only in its title.
    places = [resolve(part, tables or {}) for part in parts]
    titles = [place[0].description.en for place in places if place]
    years = {int(year) for title in titles for year in re.findall(r"(?<!\d)(?:19|20)\d\d(?= ?年|\Z)", title)}
    is_own = claimed <= _conditions(parts) | _numbers([names]) | (years if len(years) < 3 else set())
    is_given = all(number < 100 or 1900 <= number < 2100 or number in given for number in claimed)
    words = re.findall(r"[a-z]+|.", re.sub("[0-9]", " ", _HARMLESS.sub(" ", name).lower()))
    known = set(re.findall(r"[a-z]+|.", f"{asked} {names.lower()}"))
    is_plain = not numerals("".join(word for word in words if word not in known or not word.isalpha()))
    is_name = len(name) <= _MAX_NAME and not _EMPTY.fullmatch(name)
    return name if is_name and is_own and is_given and is_plain else ""


def _computed_from(value: exp.Expr) -> Iterator[exp.Expr]:
    """Walk an expression, following its columns into earlier steps."""
    for part in value.walk():
        yield part
        if (earlier := origin(part)) is not part:
            yield from _computed_from(earlier)


def _conditions(parts: list[exp.Expr]) -> set[int]:
    """Find the numbers in the conditions on a column: its own, or else those of its queries."""
    if own := _numbers(_texts(part for part in parts if isinstance(part, exp.Predicate))):
        return own
    selects = {id(select): select for part in parts if (select := part.parent_select)}.values()
    clauses = (select.args.get(name) for select in selects for name in ("from_", "where", "having", "limit"))
    return _numbers(_texts(filter(None, clauses)))


def _texts(tests: Iterable[exp.Expr]) -> Iterator[str]:
    for part in (part for test in tests for part in test.find_all(exp.Literal, exp.Table)):
        if not (part.name.endswith("-01-01") and part.find_ancestor(exp.LT)):  # an exclusive end
            yield part.name


def _numbers(texts: Iterable[str]) -> set[int]:
    return {int(digits) for text in texts for digits in re.findall("[0-9]{1,30}", text)}
