"""Split a name field: lists put several names and notes into one, and customer tables add an address."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

_MAX_FIELD: Final = 4000
_MAX_WORDS: Final = 60
_PUNCTUATION: Final = " ,;<>()"
_INNERMOST: Final = re.compile(r"[(（]([^()（）]*)[)）]")
_SEVERAL: Final = re.compile(r"[;；]|\s[b-z]\)\s")  # the UN also numbers aliases with letters
_REMARK: Final = re.compile(
    r"^\s*(?:original scr?ipt|[afn]\.k\.a\.?)\s*:?|, born .*|\s-\s.*name\s*$", re.IGNORECASE
)
_ON_BEHALF: Final = re.compile(
    r"\b(?:c/o|c\.o\.|care of|attn|attention of|on behalf of|t/a|d/b/a)(?!\w)[.:]?|℅|気付|様方"
    r"|(?<![^\s<(,;])[^\s<>(),;@]+@[^\s<>(),;]+|\bhttps?://\S+",
    re.IGNORECASE,
)
_ADDRESS: Final = re.compile(
    r"\b(?:street|st|road|rd|avenue|ave|boulevard|blvd|lane|drive|square|box|suite|floor|building|tower|rue|ul)\b"
    r"|stra(?:ss|ß)e|\b\d{4,}\b.*,|,.*\d|,.*,.*,|[\n〒]|丁目|番地",
    re.IGNORECASE,
)
_LINE_END: Final = re.compile(r"[,，、;|\n〒]|\s[-–]\s|\s(?=\d)")


def aliases_in(field: str) -> tuple[list[str], list[str]]:
    """Split a listed field into the names that it holds.

    Returns:
        The names without their notes, and the parts that may be either, such as `HTS` or `Kenya`.
    """
    outside, bracketed = _split_off_brackets(field[:_MAX_FIELD])

    names: list[str] = []
    possible_names: list[str] = []
    for content in bracketed:
        parts = _SEVERAL.split(content)
        possible_names += [*parts, *content.split(",")]
        if len(parts) > 1:
            names += parts
    names += _SEVERAL.split(outside.replace("(", ";"))  # the published file leaves some brackets open

    possible_names += _SEVERAL.split(field)
    for name in names:
        possible_names += name.split("/")
    possible_names = _without_remarks(possible_names, field)

    # Somebody may also copy any stretch between two separators, with its remarks.
    if names != [field]:
        possible_names += re.split(r"[;()]", field[:_MAX_FIELD])
        possible_names += field.split(";")

    return _without_remarks(names, field), possible_names


def _split_off_brackets(text: str) -> tuple[str, list[str]]:
    """Return a text without its brackets, and what each bracket held, the innermost first."""
    contents: list[str] = []
    while bracket := _INNERMOST.search(text):
        contents.append(bracket[1])
        text = f"{text[: bracket.start()]} {text[bracket.end() :]}"
    return text, contents


def _without_remarks(texts: list[str], field: str) -> list[str]:
    """Strip remarks such as "a.k.a.", and drop what is then empty, repeated or the whole field."""
    cleaned = (" ".join(_REMARK.sub("", text).split()).strip(" ,") for text in texts)
    return [text for text in dict.fromkeys(cleaned) if text and text != field]


def parties_in(field: str) -> list[str]:
    """Return the further names in a customer's field, without the whole field itself.

    These are its parts around "c/o" and mail or web addresses, each also without its postal address.
    """
    parts = [part.strip(_PUNCTUATION) for part in _ON_BEHALF.split(field[:_MAX_FIELD])]

    # A single Latin word before an address is too little to be a name.
    first_lines = [_LINE_END.split(part)[0].strip() for part in parts if _ADDRESS.search(part)]
    parts += [line for line in first_lines if " " in line or not line.isascii()]

    whole = field.strip(_PUNCTUATION)
    return [part for part in dict.fromkeys(parts) if part and part != whole]


def runs_in(field: str) -> Iterator[str]:
    """Yield, for a field with an address, its first line and every run of two or more words."""
    if not _ADDRESS.search(field[:_MAX_FIELD]):
        return

    yield _LINE_END.split(field)[0]

    words = re.findall(r"[^\s,，、;]+", field)[:_MAX_WORDS]
    for start in range(len(words)):
        for end in range(start + 2, len(words) + 1):
            yield " ".join(words[start:end])
