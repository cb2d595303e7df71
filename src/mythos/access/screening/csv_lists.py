"""Reads the CSV lists of OFAC, the US Department of Commerce, the UK, Japan and OpenSanctions."""

from __future__ import annotations

import csv
import re
import unicodedata
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Final

from mythos.access.screening.json_lists import ALIAS_TITLE, consolidated_record
from mythos.access.screening.meti_list import delimiter_of, read_meti
from mythos.access.screening.source import Record, clean, incomplete
from mythos.access.tables import Row, rows, table
from mythos.errors import AccessError

_OFAC_PRIMARY: Final = 12
_OFAC_ALIAS: Final = 5
_OFAC_COMMENT: Final = 2
_OFAC_REMARKS: Final = 999
"""OFAC cuts remarks at 1,000 characters, of which the last may be a lost space."""
_PUBLISHED_COLUMN: Final = "source_list_url"
"""A column that the published Consolidated Screening List has, and a list made by hand does not."""
_MAIN_SOURCES: Final = ("Specially Designated Nationals", "Entity List")
_JAPANESE_NAMES: Final = tuple(
    f"{kind}({language})"
    for kind in ("氏名", "別名・別称", "旧称", "確定に十分でない別名")
    for language in ("英語", "日本語")
)
# The published file also spells it "original scipt".
_ORIGINAL_SCRIPT: Final = re.compile(r"original scr?ipt ?:([^();]+)", re.IGNORECASE)


def read_csv(text: str, where: str, comments: Mapping[str, str]) -> Iterator[Record]:
    """The records of a CSV list, whose format is recognised by its header; `comments` are OFAC's, by id."""
    if ofac_part(text):
        return (_ofac(cells, at, comments) for cells, at in rows(text, ",", where))
    if delimiter := delimiter_of(text):
        return read_meti(text, delimiter, where)

    formats: dict[tuple[str, ...], Callable[[Row, str], Record]] = {
        ("source", "name"): _consolidated,
        ("id", "schema", "name", "aliases"): _opensanctions,
        ("unique_id", "name_1", "name_6"): _uk,
        ("group_id", "name_1", "name_6"): _uk,
        ("番号", *_JAPANESE_NAMES): _japan,
    }
    for columns, read in formats.items():
        matching = table(text, columns, where)
        if matching is None:
            continue

        if _PUBLISHED_COLUMN in matching.header and not text.endswith("\n"):
            raise incomplete(where, "its last row does not end")
        _check_alias_titles(matching.header, where)
        return (read(row, at) for row, at in matching.rows)
    raise AccessError(
        f"{where} is not in a supported list format",
        expected="the US Consolidated Screening List, or a list of OFAC, the UK, Japan or OpenSanctions",
        found=repr(text[:60]),
        advice="Use the file as it is published. For the EU and the UN, use the XML file.",
    )


def _check_alias_titles(header: list[str], where: str) -> None:
    """Refuse two columns of aliases with the same title, since a row keeps only the last of them."""
    for title in filter(ALIAS_TITLE.search, header):
        if header.count(title) > 1:
            raise AccessError(
                f"{where} has the column {title!r} twice", advice="Number the titles: Alias 1, Alias 2."
            )


def doubts(text: str, where: str, sources: Collection[str]) -> Iterator[str]:
    """Say why a CSV list with entries of these sources may be incomplete, although every row is valid."""
    if ofac_part(text):
        if not text.rstrip().endswith("\x1a"):
            yield f"{where} may be cut short: it lacks the Ctrl-Z character with which OFAC ends its files"
    elif not text.endswith(("\n", "\r")):
        yield f"{where} may be cut short: its last row does not end with a line break"
    elif _PUBLISHED_COLUMN in text.partition("\n")[0]:
        for name in _MAIN_SOURCES:
            if not any(name in source for source in sources):
                yield f"{where} is not the whole Consolidated Screening List: it has no entry of the {name}"


def ofac_part(text: str) -> str | None:
    """`primary`, `aliases` or `comments` if this is one of OFAC's CSV files, which have no header."""
    first_row = next(csv.reader(text[: 1 << 16].lstrip().splitlines()), list[str]())
    if not first_row or not first_row[0].strip().isdigit():
        return None

    by_width = {_OFAC_PRIMARY: "primary", _OFAC_ALIAS: "aliases", _OFAC_COMMENT: "comments"}
    return by_width.get(len(first_row))


def ofac_comments(text: str, where: str) -> dict[str, str]:
    """Read the continuations of the remarks that OFAC has truncated, by id."""
    comments: dict[str, str] = {}
    for cells, at in rows(text, ",", where):
        if len(cells) != _OFAC_COMMENT:
            raise AccessError(f"{at} is not a row of OFAC's SDN_COMMENTS.CSV", found=f"{len(cells)} cells")

        identity = clean(cells[0])
        comments[identity] = comments.get(identity, "") + cells[1]
    return comments


def ofac_cut(text: str, where: str) -> set[str]:
    """Find the ids in OFAC's primary file whose remarks are cut."""
    return {clean(cells[0]) for cells, _ in rows(text, ",", where) if len(cells[-1]) >= _OFAC_REMARKS}


def _ofac(cells: list[str], at: str, comments: Mapping[str, str]) -> Record:
    """Read a row of OFAC's SDN.CSV or ALT.CSV, in which `-0-` stands for an empty cell.

    A row of ALT.CSV adds one alias to a party. In SDN.CSV, weak aliases, countries and dates of birth are
    taken from the remarks, which may go on in `comments`.
    """
    values = ["" if cell.strip() == "-0-" else cell for cell in cells]
    identity = clean(values[0])

    if len(values) == _OFAC_ALIAS and values[1].strip().isdigit():
        alias = values[3]
        return Record("OFAC", identity, [alias], (), (), cells, partial=True)
    if len(values) != _OFAC_PRIMARY:
        raise AccessError(f"{at} is not a row of OFAC's SDN.CSV or ALT.CSV", found=f"{len(cells)} cells")

    name = values[1]
    continuation = comments.get(identity, "")
    remarks = values[-1] + continuation
    content = [*cells, continuation] if continuation else cells

    weak_aliases = re.findall(r"\b[afn]\.k\.a\. '([^;]{1,350})'", remarks)
    countries = re.findall(r"\b(?:nationality|citizen) ([^;.]+)", remarks)
    born = re.findall(r"\bDOB ([^;.]+)", remarks)
    return Record("OFAC", identity, [name, *weak_aliases], countries, born, content, partial=True)


def _consolidated(row: Row, at: str) -> Record:
    """Read a row of the US Consolidated Screening List, splitting the cells that hold lists."""
    fields: dict[str, Any] = dict(row)
    for name in ("alt_names", "citizenships", "nationalities", "dates_of_birth"):
        fields[name] = [part for part in row.get(name, "").split(";") if part.strip()]
    return consolidated_record(fields, at)


def _opensanctions(row: Row, _at: str) -> Record:
    def values(column: str) -> list[str]:
        return next(csv.reader([clean(row.get(column))], delimiter=";"))

    content = row | {"last_seen": ""}  # changes with every export
    names = [row["name"], *values("aliases")]
    return Record(
        "OpenSanctions", clean(row["id"]), names, values("countries"), values("birth_date"), content
    )


def _uk(row: Row, _at: str) -> Record:
    """A row of the UK Sanctions List, or of the OFSI list before it. `Name 6` is the surname."""
    source = "UK" if "unique_id" in row else "OFSI"
    identity = clean(row["unique_id" if source == "UK" else "group_id"])

    latin_name = " ".join(row.get(f"name_{part}", "") for part in range(1, 7))
    names = [latin_name, row.get("name_non-latin_script")]
    countries = [row.get("nationality(/ies)"), row.get("nationality")]
    born = [row.get("d.o.b"), row.get("dob")]
    return Record(source, identity, names, countries, born, row, partial=True)


def _japan(row: Row, _at: str) -> Record:
    """A row of the Ministry of Finance's asset-freeze list."""
    cells = {column: unicodedata.normalize("NFKC", cell) for column, cell in row.items()}

    names = [name for column in _JAPANESE_NAMES for name in _japanese_names(cells[column])]
    for column in (*_JAPANESE_NAMES, "その他の情報"):
        names += _ORIGINAL_SCRIPT.findall(cells.get(column, ""))

    countries = cells.get("国籍(英語)") or cells.get("国籍(日本語)", "")
    born = cells.get("生年月日", "").split(";")
    return Record("Japan MOF", clean(cells["番号"]), names, countries.split(";"), born, row, partial=True)


def _japanese_names(cell: str) -> list[str]:
    """Names are separated by semicolons, which also occur in bracketed notes such as dates of birth."""

    def without_note(bracket: re.Match[str]) -> str:
        is_note = re.search(r"[:;\d]", bracket[0]) is not None
        return "" if is_note else bracket[0]

    without_notes = re.sub(r"\([^()]*\)", without_note, cell)
    return _ORIGINAL_SCRIPT.sub("", without_notes).split(";")
