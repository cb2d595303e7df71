"""Screen names against sanctions lists. Needs the extra `screening`."""

from __future__ import annotations

import base64
import json
import logging
import secrets
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base.extras import install_command
from mythos._base.files import private_folder, write_private
from mythos.access.people import json_lines
from mythos.access.screening.cases import Case
from mythos.access.screening.match import THRESHOLD, Hit, Screen
from mythos.access.screening.names import lacks_japanese_reading, unread
from mythos.access.screening.source import clean, decode
from mythos.access.screening.watchlist import check_size, read_lists
from mythos.access.tables import table
from mythos.errors import AccessError
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)
_NAME_PARTS: Final = (
    "surname",
    "last_name",
    "lastname",
    "family_name",
    "first_name",
    "firstname",
    "given_name",
)


@dataclass(frozen=True, slots=True)
class Match:
    """A name with hits, best first, and the file of its case if one was written."""

    id: str
    hits: Sequence[Hit]
    case: Case
    path: Path | None


@dataclass(frozen=True, slots=True)
class Screening:
    """What screening found. The ids in `unread` could not be read completely, and are not cleared.

    `counts` has the entries that were read, by file and list. Unless `complete`, some may be missing.
    """

    watchlist: Digest
    matches: list[Match]
    unread: list[str]
    warnings: list[str]
    counts: Sequence[tuple[str, str, int]]
    complete: bool


def screen(
    lists: Sequence[Path], names: Path, *, threshold: int | None = None, cases: Path | None = None
) -> Screening:
    """Screen a table of names against published lists; with `cases`, write a file there for each match."""
    for file in (*lists, names):
        check_size(file.stat().st_size, file.name)
    warnings: list[str] = []
    queries = list(_read_names(names, warnings))
    watchlist = read_lists([(file.name, file.read_bytes()) for file in lists])
    _LOG.info(
        "screening %d names against %d entries (%s)", len(queries), len(watchlist.entries), watchlist.digest
    )
    index = Screen(watchlist)
    now = Instant.now()
    warnings += watchlist.warnings
    if index.unread:
        keys = ", ".join(f"{entry.source} {entry.id}" for entry in index.unread)
        warnings.append(
            f"{len(index.unread)} entries have no readable name and are found only as spelt: {keys[:300]}"
        )
    if any(lacks_japanese_reading(name) for _, name in queries):
        warnings.append(f"kanji are read only as Chinese. For Japanese names, run: {install_command('ja')}")
    if not queries:
        warnings.append(f"{names.name} contains no names")
    matches: list[Match] = []
    for identity, name in queries:
        if hits := index.search(name, threshold=threshold or THRESHOLD):
            case = Case.open(name, index, hits, now)
            matches.append(Match(identity, hits, case, None if cases is None else _write_case(cases, case)))
    garbled = [identity for identity, name in queries if unread(name)]
    return Screening(watchlist.digest, matches, garbled, warnings, watchlist.counts, not watchlist.warnings)


def _write_case(folder: Path, case: Case) -> Path:
    path = private_folder(folder) / f"{secrets.token_hex(8)}.json"
    opening = {"salt": base64.b64encode(case.salt).decode(), "case": case.document()}
    write_private(path, json.dumps(opening, ensure_ascii=False, indent=1).encode())
    return path


def _read_names(path: Path, warnings: list[str]) -> Iterator[tuple[str, str]]:
    text = decode(path.read_bytes(), path.name)
    if text.lstrip()[:1] in {"{", ""}:
        rows = json_lines(text.encode(), where=path.name)
    elif (found := table(text, ("id", "name"), path.name, pad=True)) is not None:
        rows = found.rows
    else:
        raise AccessError(f"{path.name} has no header with the columns id and name")
    split = False
    for row, at in rows:
        identity = row.get("id")
        name = row.get("name")
        if not (isinstance(identity, str) and identity and isinstance(name, str) and name.strip()):
            raise AccessError(f"{at} needs an id and a name", found=str(row)[:80])
        # With columns such as Name and Surname, screening `name` alone would clear everyone.
        if not split and any(clean(row.get(part)).lower() not in name.lower() for part in _NAME_PARTS):
            split = True
            warnings.append(f"{at} has part of a name in another column; only `name` is screened")
        yield identity, name
