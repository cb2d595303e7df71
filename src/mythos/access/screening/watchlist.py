"""Sanctions and export-control lists, read from the files that their publishers provide.

No list ships with Mythos: they change daily, and OpenSanctions' data is CC BY-NC. An entry is identified by
its source and id together, because ids repeat across sources. Its version is a digest of its content, so a
result for an old record never counts for a changed one.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from mythos.access.screening.csv_lists import doubts, ofac_comments, ofac_cut, ofac_part, read_csv
from mythos.access.screening.json_lists import read_json
from mythos.access.screening.meti_list import workbook_as_csv
from mythos.access.screening.source import Record, clean, decode
from mythos.access.screening.xml_lists import read_xml
from mythos.errors import AccessError
from mythos.units import Digest

MAX_BYTES: Final = 512 << 20
_READERS: Final = {"{": read_json, "<": read_xml}


@dataclass(frozen=True, slots=True)
class Entry:
    """One record of a list.

    Attributes:
        source: which list of the publisher.
        id: the record's id there; unique with `source` only.
        names: in the order of the file.
        countries, born: shown to the reviewing officer.
        version: the digest of the whole record.
    """

    source: str
    id: str
    names: tuple[str, ...]
    countries: tuple[str, ...]
    born: tuple[str, ...]
    version: Digest

    @property
    def key(self) -> tuple[str, str]:
        """The entry's unique key."""
        return self.source, self.id


@dataclass(frozen=True, slots=True)
class Watchlist:
    """The entries of some files, and the files' digest.

    Each of the `warnings` is a reason why names may be missing. `counts` has, for each file and each list in
    it, the number of entries that were read.
    """

    entries: tuple[Entry, ...]
    digest: Digest
    warnings: tuple[str, ...] = ()
    counts: tuple[tuple[str, str, int], ...] = ()


def read_lists(files: Sequence[tuple[str, bytes]]) -> Watchlist:
    """Read files, given by name and content, as one list. Each format is recognised by its content.

    Raises:
        AccessError: a file is too large, empty, damaged, cut short or in no supported format.
    """
    parts: dict[tuple[str, str], dict[Digest, Entry]] = {}
    for where, data in files:
        check_size(len(data), where)
    texts = [(where, text := _text_of(data, where), ofac_part(text)) for where, data in files]
    ofac = [part for _, _, part in texts]
    comments: dict[str, str] = {}
    for where, text, _ in (file for file in texts if file[2] == "comments"):
        if "primary" not in ofac:
            raise AccessError(
                f"{where} continues a list that is missing", expected="OFAC's SDN.CSV beside it"
            )
        comments |= ofac_comments(text, where)
    warnings: list[str] = []
    counts: list[tuple[str, str, int]] = []
    for where, text, part in texts:
        read = _READERS.get(text[:4096].lstrip()[:1])
        sources = Counter[str]()
        if part != "comments":
            sources = _add(read(text, where) if read else read_csv(text, where, comments), where, parts)
        counts += [(where, source, count) for source, count in sources.items()]
        warnings += () if read else doubts(text, where, sources)
    if ofac.count("primary") != ofac.count("aliases"):
        warnings.append("names are missing: OFAC's CSV needs both its files, such as SDN.CSV and ALT.CSV")
    cut = set[str]().union(*(ofac_cut(text, where) for where, text, part in texts if part == "primary"))
    if cut := cut - comments.keys():
        warnings.append(
            f"aliases may be missing: the remarks of {len(cut)} entries go on in SDN_COMMENTS.CSV"
        )
    entries = tuple(_merged(list(versions.values())) for versions in parts.values())
    return Watchlist(entries, _combined(Digest.of(data) for _, data in files), tuple(warnings), tuple(counts))


def _text_of(data: bytes, where: str) -> str:
    if data.startswith(b"%PDF"):
        raise AccessError(
            f"{where} is a PDF, whose tables cannot be read reliably",
            advice="Use the publisher's CSV or XML file. METI publishes its End User List as a workbook too.",
        )
    return workbook_as_csv(data, where) if data.startswith(b"PK\x03\x04") else decode(data, where)


def _add(
    records: Iterable[Record], where: str, parts: dict[tuple[str, str], dict[Digest, Entry]]
) -> Counter[str]:
    """Add a file's records to `parts`, and count its entries by source."""
    keys: dict[tuple[str, str], None] = {}
    for number, record in enumerate(records, 1):
        if not record.id:
            raise AccessError(f"{where}: record {number} has no id")
        entry = _entry(record)
        versions = parts.setdefault(entry.key, {})
        versions[entry.version], keys[entry.key] = entry, None
        # The published Consolidated Screening List repeats some parties with small differences.
        if not record.partial and next(iter(versions.values())).names[:1] != entry.names[:1]:
            raise AccessError(f"{where}: two records are called {entry.id!r} in {entry.source!r}")
    if not keys:
        raise AccessError(f"{where} contains no records")
    return Counter(source for source, _ in keys)


def check_size(size: int, where: str) -> None:
    """Raise `AccessError` for a file that is too large to be read."""
    if size > MAX_BYTES:
        raise AccessError(f"{where} is too large", expected=f"at most {MAX_BYTES >> 20} MiB")


def _entry(record: Record) -> Entry:
    content = json.dumps(record.content, sort_keys=True, ensure_ascii=False).encode(errors="surrogatepass")
    names, countries, born = map(_distinct, (record.names, record.countries, record.born))
    return Entry(record.source, record.id, names, countries, born, Digest.of(content))


def _merged(parts: list[Entry]) -> Entry:
    if len(parts) == 1:
        return parts[0]
    return Entry(
        *parts[0].key,
        _distinct(name for part in parts for name in part.names),
        _distinct(country for part in parts for country in part.countries),
        _distinct(date for part in parts for date in part.born),
        _combined(part.version for part in parts),
    )


def _distinct(values: Iterable[object]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, map(clean, values))))


def _combined(digests: Iterable[Digest]) -> Digest:
    """One digest for several, whatever their order; a single one stays as it is."""
    ordered = sorted(set(digests), key=str)
    return ordered[0] if len(ordered) == 1 else Digest.of(" ".join(map(str, ordered)).encode())
