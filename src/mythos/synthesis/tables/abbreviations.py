"""Expand abbreviations and run-together words in column names."""

from __future__ import annotations

import re
from typing import Final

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
    """Spell out a name that has abbreviations or run-together words. Return "" for any other name.

    `employee_no` is an employee number, and `BILLINGCOUNTRY` a billing country.
    """
    parts: list[str] = re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+|[^\W\d_A-Za-z]+", name)
    words = [_SHORT.get(part.lower(), part.lower()) for part in parts]
    if len(parts) == 1 and _JOINED.fullmatch(words[0]):
        words = _cut(words[0]) or words
    return " ".join(words) if words != [part.lower() for part in parts] else ""


def _cut(joined: str) -> list[str]:
    """Split run-together words, preferring the longest word after which the rest can be split too."""
    if not joined:
        return []
    for word in sorted(_WORDS, key=len, reverse=True):
        if joined == word:
            return [word]
        if joined.startswith(word) and (rest := _cut(joined[len(word) :])):
            return [word, *rest]
    return []
