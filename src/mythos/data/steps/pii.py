"""Find personal data by pattern and check digit, mask it, and record only offsets and salted hashes.

    e-mail, phone (Japanese, North American, or with a + and a country), Japanese postal code (after 〒 or
    郵便番号), My Number (mod 11), card (Luhn), IBAN (mod 97), public IPv4 and IPv6 addresses

    and, where it is asked for, personal names in Japanese (`mythos.data.steps.names`)

The salt is a secret of the organisation that holds the data, so only that organisation can match a hash to a
value. The matched text itself is never written to a column, log or ledger.
"""

from __future__ import annotations

import hmac
import ipaddress
import re
from bisect import bisect, insort
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final

from mythos.data.arrow import Table, pa
from mythos.data.steps import names, put, texts

KIND: Final = pa.list_(
    pa.struct([("kind", pa.string()), ("start", pa.int64()), ("end", pa.int64()), ("hash", pa.string())])
)


def digits(text: str) -> list[int]:
    """The digits of a text."""
    return [int(letter) for letter in text if letter.isdigit()]


def luhn(text: str) -> bool:
    """Whether a card number has a payment or travel prefix and a valid Luhn digit (ISO/IEC 7812-1)."""
    numbers = digits(text)[::-1]
    total = sum(numbers[::2]) + sum(sum(divmod(2 * n, 10)) for n in numbers[1::2])
    is_mastercard = len(numbers) == 16 and [2, 2, 2, 1] <= digits(text)[:4] <= [2, 7, 2, 0]
    has_prefix = is_mastercard or numbers[-1] in {3, 4, 5, 6}
    return total % 10 == 0 and len(set(numbers)) > 1 and has_prefix


def my_number(text: str) -> bool:
    """Whether 12 digits are a valid Japanese My Number (MIC ordinance 85 of 2014, article 5, modulus 11)."""
    *body, check = digits(text)
    total = sum(p * (n + 1 if n <= 6 else n - 5) for n, p in enumerate(reversed(body), 1))
    rest = total % 11
    return check == (0 if rest <= 1 else 11 - rest) and len(set(body)) > 1


def iban(text: str) -> bool:
    """Whether ISO 7064 mod 97-10 holds."""
    plain = "".join(filter(str.isalnum, text))
    return int("".join(str(int(c, 36)) for c in plain[4:] + plain[:4])) % 97 == 1


def ipv4(text: str) -> bool:
    """Whether four octets are a public address, rather than a version number or a private one."""
    first, second, *_ = octets = [int(part) for part in text.split(".")]
    private = first in {0, 10, 127} or (first, second) == (192, 168) or (first == 172 and 16 <= second < 32)
    return all(n < 256 for n in octets) and not private and first < 224 and octets[3] != 0


def ipv6(text: str) -> bool:
    """Whether it is an address of a public host."""
    try:
        return ipaddress.IPv6Address(text).is_global
    except ValueError:
        return False


def phone(text: str) -> bool:
    """Whether there are as many digits as a number in Japan has, without or with its country's code."""
    count = len(digits(text))
    return 11 <= count <= 13 if text.startswith("+") else 10 <= count <= 11


def international(text: str) -> bool:
    """Whether the number of digits fits ITU-T E.164; a subscriber number has at least nine."""
    return 9 <= len(digits(text)) <= 15


def _always(_: str) -> bool:
    return True


# Japanese text uses all these characters as the dash in a number, and NFKC turns none of them into "-".
_DASH: Final = "\u2010-\u2015\u2212\u2500\u30fc-"
_BEFORE: Final = rf"(?<!\d)(?<!\d[.{_DASH}])"
_AFTER: Final = rf"(?!\d)(?![.{_DASH}]\d)"
_SEP: Final = f"[ {_DASH}]"
_OPT_SEP: Final = f"[ .{_DASH}]?"
_GAP: Final = f"[ (){_DASH}]{{1,3}}"
_JAPAN: Final = rf"\+81{_OPT_SEP}(?:\(0\){_SEP}?)?"
_LABELS: Final = r"(?:[A-Za-z0-9\u00df-\u9fff-]{1,63}\.){1,8}"
_FOUR_GROUPS: Final = rf"\d{{4}}(?:[ .{_DASH}]\d{{4}}){{3}}"
_PUNCTUATION: Final = r"[^\w\n\u3041-\u9fff]{0,4}"
"""What may stand between a label such as `Tel` and its number."""
_NO_CLAUSE: Final = "".join(rf"(?<!(?i:{word}))" for word in ("clause ", "section ", "§ ", "§"))
"""The clause numbers of standards look like IPv4 addresses."""
_AREA_CODE: Final = rf"(?:1[.{_DASH}])?(?:\([2-9]\d\d\){_OPT_SEP}|[2-9]\d\d[.{_DASH}])"
"""The beginning of a North American phone number."""
_SHORTEST_IBAN: Final = 15
_HEX: Final = "[0-9A-Fa-f]"
PATTERNS: Final[tuple[tuple[str, str, Callable[[str], bool]], ...]] = (
    (
        "email",
        rf"[A-Za-z0-9][A-Za-z0-9._%+-]{{0,63}}@{_LABELS}[A-Za-z]{{2,24}}(?![A-Za-z0-9])",
        _always,
    ),
    (
        "iban",
        rf"(?<![A-Za-z0-9])[A-Z]{{2}}\d\d(?:{_SEP}?[A-Z0-9]{{4}}){{2,7}}(?:{_SEP}?[A-Z0-9]{{1,3}})?(?![A-Za-z0-9])",
        iban,
    ),
    (
        "card",
        rf"{_BEFORE}(?:{_FOUR_GROUPS}|\d{{4}}{_SEP}\d{{6}}{_SEP}\d{{4,5}}|\d{{14,16}}|62\d{{15,17}}){_AFTER}",
        luhn,
    ),
    ("my_number", rf"{_BEFORE}(?<!\d )\d{{4}}{_SEP}?\d{{4}}{_SEP}?\d{{4}}{_AFTER}(?! \d)", my_number),
    ("phone", rf"{_BEFORE}(?:{_JAPAN}[1-9]0?|0[5789]0){_OPT_SEP}\d{{4}}{_OPT_SEP}\d{{4}}{_AFTER}", _always),
    (
        "phone",
        rf"{_BEFORE}(?:{_JAPAN}[1-9]\d{{0,3}}|\(0\d{{1,4}}(?=\))|0[1-9]\d{{0,3}}){_GAP}\d{{1,4}}{_GAP}\d{{3,4}}{_AFTER}",
        phone,
    ),
    (
        "phone",
        rf"(?:(?i:tel|fax|phone)|電話(?:番号)?|携帯(?:電話)?|☎){_PUNCTUATION}(0[1-9]\d{{8,9}})(?!\d)",
        _always,
    ),
    ("phone", rf"{_BEFORE}\+[1-9]\d{{0,2}}(?:{_OPT_SEP}\(?\d{{1,4}}\)?){{2,6}}{_AFTER}", international),
    ("phone", rf"{_BEFORE}0[1-9]\d{{0,3}}\.\d{{1,4}}\.\d{{4}}{_AFTER}", phone),
    (
        "phone",
        rf"{_BEFORE}{_AREA_CODE}[2-9]\d\d[ .{_DASH}]\d{{4}}{_AFTER}",
        _always,
    ),
    ("postal_code", rf"(?:〒|郵便番号){_PUNCTUATION}\d{{3}}[{_DASH}]?\d{{4}}(?!\d)", _always),
    ("ipv4", rf"(?<!\d)(?<!\d\.)(?=\d{{1,3}}\.){_NO_CLAUSE}(?:\d{{1,3}}\.){{3}}\d{{1,3}}(?!\.?\d)", ipv4),
    (
        "ipv6",
        rf"(?<![A-Za-z0-9])(?<!{_HEX}{{4}}:)[23]{_HEX}{{3}}(?:::?{_HEX}{{1,4}}){{1,7}}(?:::)?(?![A-Za-z0-9])",
        ipv6,
    ),
)
_COMPILED: Final = tuple(
    (kind, re.compile(pattern, re.ASCII), is_valid) for kind, pattern, is_valid in PATTERNS
)
_DIGITS: Final = re.compile(rf"\d[\d .(){_DASH}]{{5,}}\d", re.ASCII)
_REQUIRED_TEXT: Final = {"email": ("@",), "postal_code": ("〒", "郵便番号"), "ipv6": (":",), "iban": ("",)}
"""Substrings that a kind requires; other kinds require a run of seven digits and separators."""


def find(text: str, *, named: bool = False) -> list[tuple[int, int, str]]:
    """Start, end and kind of each finding, in order; an earlier kind wins where two overlap.

    With `named`, Japanese personal names are found too, at the lowest priority.
    """
    findings: list[tuple[int, int, str]] = []
    numbers = _DIGITS.search(text) is not None
    for kind, pattern, is_valid in _COMPILED:
        if not (any(mark in text for mark in _REQUIRED_TEXT[kind]) if kind in _REQUIRED_TEXT else numbers):
            continue
        for match in pattern.finditer(text):
            group = match.lastindex or 0
            value = _without_following_words(match[group]) if kind == "iban" else match[group]
            start = match.start(group)
            if _no_overlap(findings, start, start + len(value)) and is_valid(value):
                insort(findings, (start, start + len(value), kind))
    if named:
        for start, end in names.find(text):
            if _no_overlap(findings, start, end):
                insort(findings, (start, end, "name"))
    return findings


def _without_following_words(text: str) -> str:
    """Cut off words such as `BIC` or `EUR`, which look like the last groups of the IBAN before them."""
    candidate = text
    while sum(map(str.isalnum, candidate)) >= _SHORTEST_IBAN:
        if iban(candidate):
            return candidate
        candidate = candidate.rpartition(" ")[0]
    return text


def _no_overlap(findings: list[tuple[int, int, str]], start: int, end: int) -> bool:
    index = bisect(findings, (start, end, ""))
    is_after_previous = index == 0 or findings[index - 1][1] <= start
    is_before_next = index == len(findings) or end <= findings[index][0]
    return is_after_previous and is_before_next


def _masked(text: str, findings: list[tuple[int, int, str]]) -> Iterator[str]:
    last = 0
    for start, end, kind in findings:
        yield text[last:start]
        yield f"[{kind}]"
        last = end
    yield text[last:]


def pii(salt: bytes, table: Table, *, named: bool = False) -> Table:
    """Mask personal data, and record each finding's kind, offsets in the normalised text, and salted hash."""
    old = table.column("text").to_pylist()
    rows: list[list[dict[str, Any]] | None] = []
    new: list[str] = []
    for text, original in zip(texts(table), old, strict=True):
        findings = [] if text is None else find(text, named=named)
        rows.append(
            None
            if text is None
            else [
                {
                    "kind": k,
                    "start": a,
                    "end": b,
                    "hash": hmac.digest(salt, text[a:b].encode(), "sha256").hex(),
                }
                for a, b, k in findings
            ]
        )
        new.append("".join(_masked(original, findings)) if findings else original)
    return put(put(table, "pii", rows, KIND), "text", new, pa.large_string())


def step(salt: bytes, *, named: bool = False) -> Any:
    """Build the masking step for a salt. With `named`, it masks Japanese personal names too."""
    return partial(pii, salt, named=named)
