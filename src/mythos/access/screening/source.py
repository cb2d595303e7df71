"""What the readers of list formats share: the record that they produce, and text decoding."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from mythos.access import tables
from mythos.errors import AccessError

_BULLETS: Final = "・･•●▪◦‣"
_LEADING_BULLET: Final = re.compile(rf"^\s*(?:[{_BULLETS}]|[-*]\s)\s*")
# Between kana, the same dot parts the words of one name.
_INNER_BULLET: Final = re.compile(rf"(?<![\u3040-\u30ff])(?=[{_BULLETS}])")


class Record(NamedTuple):
    """What one row or element says about a listed party.

    `content` is all of it, as JSON values, for the entry's version. `partial` is set in formats that spread
    one party over several rows.
    """

    source: str
    id: str
    names: Sequence[object]
    countries: Sequence[object]
    born: Sequence[object]
    content: object
    partial: bool = False


def clean(value: object) -> str:
    """A string with its white space collapsed; empty for anything else."""
    return " ".join(value.split()) if isinstance(value, str) else ""


def names_in(cell: str, *, is_one_name: bool = False) -> list[str]:
    """Split a cell into the names that stand on its lines or behind its bullets.

    A line without a bullet may also be the rest of a long name, so it is read in both ways. A line in
    brackets is a name of its own. These further readings come last.

    Args:
        cell: the text.
        is_one_name: the column is meant for one name, so its lines count as if the first had a bullet.
    """
    has_bullets = bool(_LEADING_BULLET.match(cell))
    lines = (_INNER_BULLET.sub("\n", cell) if has_bullets else cell).splitlines()

    names: list[str] = []
    other_readings: list[str] = []
    for line in filter(str.strip, lines):
        name = clean(_LEADING_BULLET.sub("", line))
        is_bracketed = name[:1] in "(（" and name[-1:] in ")）"
        may_continue = (has_bullets or is_one_name) and not _LEADING_BULLET.match(line)

        if is_bracketed:
            other_readings.append(name[1:-1])
        elif names and may_continue:
            other_readings += [names[-1], name]
            names[-1] += f" {name}"
        else:
            names.append(name)

    return [*names, *other_readings]


def incomplete(where: str, sign: str) -> AccessError:
    """Build the error for a list of which a part is missing, so that it can clear nobody."""
    return AccessError(f"{where} is incomplete: {sign}", advice="Download the whole list again.")


def decode(data: bytes, where: str) -> str:
    """Decode UTF-8 or UTF-16, or a legacy encoding where the content shows which one it is."""
    return tables.decode(data, where, _legacy_encoding(data[:4096]))


def _legacy_encoding(start: bytes) -> str | None:
    if any(title.encode("cp932") in start for title in ("氏名", "企業名")):
        return "cp932"

    # OFAC's and OFSI's files have Latin names only.
    is_ofac = b"-0-" in start
    is_ofsi = b"Name 6" in start and b"non-latin" not in start.lower()
    return "cp1252" if is_ofac or is_ofsi else None
