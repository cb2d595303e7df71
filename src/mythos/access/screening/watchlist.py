"""Sanctions and export-control lists, read from the files that their publishers provide.

No list ships with Mythos: they change daily, and OpenSanctions' data is CC BY-NC. An entry is identified by
its source and id together, because ids repeat across sources. Its version is a digest of its content, so a
result for an old record never counts for a changed one.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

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


class _File(NamedTuple):
    """A decoded file. `ofac_part` says which of OFAC's three CSV files it is, if it is one."""

    name: str
    text: str
    ofac_part: str | None


def read_lists(files: Sequence[tuple[str, bytes]]) -> Watchlist:
    """Read files, given by name and content, as one list. Each format is recognised by its content.

    Records with the same source and id are merged into one entry. Signs that names may be missing become the
    `warnings` of the result.

    Raises:
        AccessError: a file is too large, empty, damaged, cut short or in no supported format.
    """
    for name, data in files:
        check_size(len(data), name)

    decoded: list[_File] = []
    for name, data in files:
        text = _text_of(data, name)
        decoded.append(_File(name, text, ofac_part(text)))
    comments = _ofac_comments_in(decoded)

    versions_by_key: dict[tuple[str, str], dict[Digest, Entry]] = {}
    warnings: list[str] = []
    counts: list[tuple[str, str, int]] = []
    for name, text, part in decoded:
        # JSON and XML are known by their first character. Anything else is taken for CSV.
        read = _READERS.get(text[:4096].lstrip()[:1])
        sources = Counter[str]()
        if part != "comments":
            records = read(text, name) if read else read_csv(text, name, comments)
            sources = _add(records, name, versions_by_key)

        counts += [(name, source, count) for source, count in sources.items()]
        if read is None:
            warnings += doubts(text, name, sources)
    warnings += _missing_from_ofac(decoded, comments)

    entries = tuple(_merged(list(versions.values())) for versions in versions_by_key.values())
    digest = _combined(Digest.of(data) for _, data in files)
    return Watchlist(entries, digest, tuple(warnings), tuple(counts))


def _ofac_comments_in(files: Sequence[_File]) -> dict[str, str]:
    """Collect the continuations of OFAC's remarks by id; they are rejected without the file they continue."""
    has_primary = any(file.ofac_part == "primary" for file in files)

    comments: dict[str, str] = {}
    for file in files:
        if file.ofac_part != "comments":
            continue
        if not has_primary:
            raise AccessError(
                f"{file.name} continues a list that is missing", expected="OFAC's SDN.CSV beside it"
            )
        comments |= ofac_comments(file.text, file.name)
    return comments


def _missing_from_ofac(files: Sequence[_File], comments: dict[str, str]) -> Iterator[str]:
    """Warn if a CSV file of OFAC came without the files that continue it."""
    primaries = [file for file in files if file.ofac_part == "primary"]
    aliases = [file for file in files if file.ofac_part == "aliases"]
    if len(primaries) != len(aliases):
        yield "names are missing: OFAC's CSV needs both its files, such as SDN.CSV and ALT.CSV"

    cut_short: set[str] = set()
    for file in primaries:
        cut_short |= ofac_cut(file.text, file.name) - comments.keys()
    if cut_short:
        yield f"aliases may be missing: the remarks of {len(cut_short)} entries go on in SDN_COMMENTS.CSV"


def _text_of(data: bytes, where: str) -> str:
    if data.startswith(b"%PDF"):
        raise AccessError(
            f"{where} is a PDF, whose tables cannot be read reliably",
            advice="Use the publisher's CSV or XML file. METI publishes its End User List as a workbook too.",
        )
    return workbook_as_csv(data, where) if data.startswith(b"PK\x03\x04") else decode(data, where)


def _add(
    records: Iterable[Record], where: str, versions_by_key: dict[tuple[str, str], dict[Digest, Entry]]
) -> Counter[str]:
    """Add a file's records to `versions_by_key`, and count its entries by source.

    It rejects an empty file, a record without an id, and one id for two main names unless the format spreads
    a party over several records.
    """
    keys: dict[tuple[str, str], None] = {}
    for number, record in enumerate(records, 1):
        if not record.id:
            raise AccessError(f"{where}: record {number} has no id")

        entry = _entry(record)
        keys[entry.key] = None
        versions = versions_by_key.setdefault(entry.key, {})
        versions[entry.version] = entry

        # The published Consolidated Screening List repeats some parties with small differences.
        first_version = next(iter(versions.values()))
        if not record.partial and first_version.names[:1] != entry.names[:1]:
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
    return Entry(
        source=record.source,
        id=record.id,
        names=_distinct(record.names),
        countries=_distinct(record.countries),
        born=_distinct(record.born),
        version=Digest.of(content),
    )


def _merged(parts: list[Entry]) -> Entry:
    """Merge the records of one party into one entry, whose version depends on all of them."""
    if len(parts) == 1:
        return parts[0]

    names = _distinct(name for part in parts for name in part.names)
    countries = _distinct(country for part in parts for country in part.countries)
    born = _distinct(date for part in parts for date in part.born)
    version = _combined(part.version for part in parts)
    return Entry(*parts[0].key, names, countries, born, version)


def _distinct(values: Iterable[object]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, map(clean, values))))


def _combined(digests: Iterable[Digest]) -> Digest:
    """One digest for several, whatever their order; a single one stays as it is."""
    ordered = sorted(set(digests), key=str)
    if len(ordered) == 1:
        return ordered[0]
    return Digest.of(" ".join(map(str, ordered)).encode())
