"""Keep a model from writing numbers into the result of its query.

`SELECT 98765` passes the gate and would be shown like any cell. So a constant may reach an output column only
if the question or the catalogue contains it, if it converts a unit, or if it labels a group.
"""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.numerals import numerals
from mythos.synthesis.sql.trees import operands
from mythos.synthesis.values import fold

_COMMON: Final = (2, 3, 4, 5, 7, 12, 24, 30, 52, 60, 365, 365.25, 1_440, 3_600, 60_000, 86_400, 3_600_000)
_FACTORS: Final = {*_COMMON, *(Decimal(10) ** n for n in range(-9, 13)), *(1024**n for n in range(5))}
_WITH_OPTIONS: Final = (
    exp.Round,
    exp.Trunc,
    exp.Substring,
    exp.Left,
    exp.Right,
    exp.SplitPart,
    exp.Quantile,
    exp.Pad,
    exp.Pow,
    exp.RegexpExtract,
)
_OPTIONS_ONLY: Final = (
    exp.Ntile,
    exp.PercentileCont,
    exp.PercentileDisc,
    exp.DateFromParts,
    exp.Count,
    exp.Order,
    exp.Log,
)
_SCALES: Final = {"[kK千]": 10**3, "万": 10**4, "[mM]": 10**6, "億": 10**8}
_MAX_LABEL: Final = 20
_LABEL_WORDS: Final = re.compile(
    r"\b(?:no|not|never|first|second|quarter|half|single|both|dollars?|yen)\b|[\d$<>=+円]", re.IGNORECASE
)
"""Numerals that a long label may contain. Its digits are checked against its condition."""


def check_constants(tree: exp.Query, context: str, quoted: str = "") -> None:
    """Refuse a query that shows a number of its own; `context` is the question and the catalogue's text.

    The numbers of `quoted`, which the answer shows with their document, count as data.

    Raises:
        DataError: with the code `check`.
    """
    given = _numbers(context)
    data = _numbers(quoted)
    given |= {factor for n in given for factor in (n / 100, 1 + n / 100, 1 - n / 100)}  # "with 10 % tax"
    given |= _numbers("0 1 100")
    for select in tree.find_all(exp.Select):
        if select.find_ancestor(exp.Predicate):
            continue
        for node in (node for output in select.selects for node in operands(output)):
            if isinstance(node, exp.Literal) and not _is_allowed(node, select, given, data):
                raise DataError(f"{node.sql()[:60]} is neither in the data nor in the question", code="check")
    if not any(_has_data(output, data) or "{{" in output.sql() for output in tree.selects):
        raise DataError("the query shows nothing from the data", code="check")


def _has_data(output: exp.Expr, quoted: set[Decimal]) -> bool:
    numbers = {Decimal(constant.name) for constant in output.find_all(exp.Literal) if constant.is_number}
    return output.find(exp.Column, exp.Star, exp.Count) is not None or bool(numbers & quoted - {0, 1, 100})


def _numbers(text: str) -> set[Decimal]:
    return {Decimal(n.replace(",", "")) for n in re.findall(r"\d+(?:,\d{3})*(?:\.\d+)?", fold(text))}


def _is_allowed(constant: exp.Literal, select: exp.Select, given: set[Decimal], quoted: set[Decimal]) -> bool:
    parent = constant.parent
    text = re.sub(r"\{\{\w+\.\w+\}\}|\A\d{4}-\d\d-\d\d\Z", "", constant.name)
    is_option = isinstance(parent, _WITH_OPTIONS) and constant.arg_key != "this"
    is_option |= isinstance(parent, exp.RegexpReplace) and constant.arg_key == "expression"
    if (
        is_option
        or _is_bin_width(constant)
        or isinstance(parent, _OPTIONS_ONLY)
        or constant.arg_key == "offset"
    ):
        return True
    numbers = (_numbers(text) if constant.is_string else {Decimal(text)}) - given
    if (
        isinstance(parent, exp.Binary)
        and parent.find(exp.Month, exp.Quarter, exp.Extract)
        and max(numbers, default=0) <= 12
    ):
        return True  # fiscal months and quarters
    if isinstance(parent, exp.Mul | exp.Div | exp.IntDiv | exp.Mod):
        output = next(one for one in select.selects if any(part is constant for part in one.walk()))
        return numbers <= _FACTORS and _has_data(output, quoted)
    if len(text) > _MAX_LABEL and numerals(_LABEL_WORDS.sub("", text)):
        return False
    if not re.fullmatch(r"[\d.,]+", text) or re.fullmatch(r"(?:19|20)\d\d", text):
        # A label such as 'FY2024' or '20-29' repeats the bounds of its condition.
        bounds = _numbers(" ".join(test.sql() for test in select.find_all(exp.Predicate)))
        bounds |= _numbers(
            " ".join(column.name for column in select.find_all(exp.Column))
        )  # or of a column's name
        scales = [1, *(scale for word, scale in _SCALES.items() if re.search(rf"\d ?{word}", text))]
        bounds = {bound / scale for bound in bounds for scale in scales}
        return all({n - 1, n, n + 1} & bounds for n in numbers) or bool(re.fullmatch("[QH][1-4]", text))
    return not numbers


def _is_bin_width(constant: exp.Literal) -> bool:
    """Whether this is the width in `FLOOR(price / 25) * 25`."""
    product = constant.find_ancestor(exp.Mul)
    if product is None or product.expression != constant:
        return False
    divisions = product.this.find_all(exp.Div, exp.IntDiv)
    return any(division.expression == constant and division.this.find(exp.Column) for division in divisions)
