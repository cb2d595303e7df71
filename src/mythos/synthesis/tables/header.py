"""Find the header of an undescribed sheet or text file, and expand its names."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, Final

from mythos.errors import DataError
from mythos.synthesis.tables.sources import names_at
from mythos.synthesis.values import fold

_YEAR: Final = re.compile(r"(?:1[89]|2[01])\d\d", re.ASCII)
_VALUE: Final = re.compile(
    r"[^\w]*[0-9][0-9\s.,:/%-]*(?:[eE][+-]?[0-9]+)?\W*|[0-9]{1,4}[-/.年][0-9]{1,2}[-/.月][0-9]{1,4}日?.*"
)
"""A number, or a day and what follows it."""
_SHORT: Final[dict[str, str]] = {
    "acct": "account", "addr": "address", "amt": "amount", "bal": "balance", "cat": "category",
    "cust": "customer", "dept": "department", "desc": "description", "emp": "employee", "inv": "invoice",
    "loc": "location", "mgr": "manager", "no": "number", "nr": "number", "num": "number",
    "org": "organisation", "pct": "percent", "prod": "product", "qty": "quantity", "tel": "telephone",
    "txn": "transaction",
}  # fmt: skip
_WORDS: Final = """
    account address amount area balance billing birth branch brand budget category city class client
    code company contact cost count country created currency customer date day delivery department
    description discount due email employee end fax first freight grade group hire home id invoice
    item job last level line location manager month name net number office order owner paid payment
    percent phone postal price product profit project purchase quantity quarter rate region required
    sales segment ship shipped shipping size staff start state status stock store sub supplier tax
    team time title total transaction type unit updated user value vendor warehouse weight work year
    zip
""".split()
_JOINED: Final = re.compile(f"(?:{'|'.join(_WORDS)})(?:{'|'.join(_WORDS)})+")


def spelled_out(name: str) -> str:
    """The words of a name that is made of short forms or of capitals run together; else nothing.

    `employee_no` is an employee number, and `BILLINGCOUNTRY` a billing country.
    """
    parts: list[str] = re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+|[^\W\d_A-Za-z]+", name)
    words = [_SHORT.get(part.lower(), part.lower()) for part in parts]
    if len(parts) == 1 and _JOINED.fullmatch(words[0]):
        words = _cut(words[0]) or words
    return " ".join(words) if words != [part.lower() for part in parts] else ""


def _cut(joined: str) -> list[str]:
    """Words that were run together; the longest that leave words go first."""
    if not joined:
        return []
    for word in sorted(_WORDS, key=len, reverse=True):
        if joined == word:
            return [word]
        if joined.startswith(word) and (rest := _cut(joined[len(word) :])):
            return [word, *rest]
    return []


def find_header(rows: Sequence[Sequence[Any]], file: str) -> tuple[int, list[str]]:
    """The number of the header's row, counted from 1, and the names it gives; a column without one has none.

    The header is the first of the rows with the most names among those that hold words and no values. Where
    two columns of it have one name, the row above tells them apart.

    Raises:
        DataError: no row is a header.
    """
    filled = sorted(count for row in rows if (count := sum(bool(str(c or "").strip()) for c in row)))
    usual = filled[len(filled) // 2] if filled else 0
    candidates: list[tuple[int, int, list[str]]] = []
    twins: list[str] = []
    for number in range(len(rows)):
        alone, *grouped = names_at(rows, number)
        if _are_words(alone) and 2 * sum(map(bool, alone)) >= usual:
            names = next(filter(_differ, (alone, *grouped)), None)
            if names is None:
                twins = twins or alone
            else:
                candidates.append((-sum(map(bool, names)), number, names))
    if candidates:
        _, number, names = min(candidates)
        while (more := _continued(rows, number + 1, names)) is not None:
            number, names = number + 1, more
        return number + 1, names
    if not any(str(cell).strip() for row in rows for cell in row if cell is not None):
        raise DataError(f"{file} is empty")
    raise DataError(
        f"{file} has no header: {'two columns have one name' if twins else 'no row names its columns'}",
        found=", ".join(twins)[:200],
        advice="Give each column a name of its own, above its cells.",
    )


def _continued(rows: Sequence[Sequence[Any]], number: int, names: Sequence[str]) -> list[str] | None:
    """The names with those that go on in this row: words, or units, where all rows below it have numbers."""
    below = [[str(cell or "").strip() for cell in row] for row in rows[number + 1 :]]
    texts = [str(cell or "").strip() for cell in rows[number]] if number < len(rows) else []
    filled = [at for at, text in enumerate(texts) if text not in {"", "-"}]
    if not filled or not any(names[at : at + 1] for at in filled):
        return None
    for at in filled:
        cells = [row[at] for row in below if at < len(row) and row[at]]
        if (
            _VALUE.fullmatch(fold(texts[at]))
            or not cells
            or not all(_VALUE.fullmatch(fold(c)) for c in cells)
        ):
            return None
    count = sum(map(bool, names))
    _, *ways = names_at([*rows[:number], texts], number)
    return next((way for way in ways if _differ(way) and sum(map(bool, way)) >= count), None)


def _differ(names: Sequence[str]) -> bool:
    filled = [fold(name).lower() for name in names if name]
    return len(set(filled)) == len(filled)


def _are_words(names: Sequence[str]) -> bool:
    """Whether a row could be a header: it holds words; years, and numbers that count on, may be names too."""
    filled = [name for name in names if name]
    values = [name for name in filled if _VALUE.fullmatch(fold(name))]
    counting = (
        len(values) > 2
        and all(map(str.isdecimal, values))
        and all(int(after) == int(before) + 1 for before, after in pairwise(values))
    )
    return len(values) < len(filled) and (counting or all(map(_YEAR.fullmatch, values)))
