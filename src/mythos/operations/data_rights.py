"""Check the rights to training data: adopt a rule pack, record opt-outs, decide uses, admit documents."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Final

from mythos._base.files import write_atomic, write_private
from mythos.data import (
    Adoption,
    Decision,
    Pack,
    Place,
    Purpose,
    decide,
    optout,
    read_adoption,
    read_pack,
    shipped,
)
from mythos.data import admit as admission
from mythos.data.c2pa import LARGEST
from mythos.data.optout import ABSENT, NOT_CHECKED, Captured
from mythos.data.pack import HERE
from mythos.data.store import Store
from mythos.errors import DataError, InputError
from mythos.evidence.statement import Subject
from mythos.home.law import law_of
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.units import Instant

RECORDS: Final = "records.yaml"
"""The file of rights records, which is in the same folder as catalog.yaml."""

_LOG: Final = logging.getLogger(__name__)
_ABSENT: Final = "absent"


def store_of(home: Home, party: str) -> Store:
    """The data store of a party."""
    return Store(home.party(party) / "data")


def _adoption_file(home: Home, party: str) -> Path:
    """Return the file that records who approved (adopted) the party's rule pack."""
    return home.party(party) / "data-pack.yaml"


def _read(folder: Path | None, home: Home) -> Pack:
    law = law_of(home)
    if folder is None and law.edition is None:
        return shipped()
    return read_pack(folder or HERE / "jp", law=law)


def pack_of(folder: Path | None, home: Home, party: str) -> Pack:
    """Load the rule pack with its adoption, if any. Warn of, and ignore, one for another version."""
    pack = _read(folder, home)
    path = _adoption_file(home, party)
    if not path.exists():
        return pack
    try:
        return pack.adopted(read_adoption(path))
    except DataError as error:
        _LOG.warning("mythos: %s", error)
        return pack


def adopt(home: Home, party: str, folder: Path | None, *, by: str, on: date) -> Pack:
    """Record who approved this exact pack: the one in `folder`, or the shipped one."""
    pack = _read(folder, home)
    adopted = pack.adopted(Adoption(str(pack.digest), by, on))
    body = {"pack": str(pack.digest), "by": by, "on": str(on)}
    text = "".join(f"{name}: {json.dumps(value, ensure_ascii=False)}\n" for name, value in body.items())
    write_private(_adoption_file(home, party), text.encode())
    return adopted


def decide_records(
    records: Path,
    purposes: Sequence[Purpose],
    pack: Pack,
    *,
    region: str,
    on: date,
    to: str | None = None,
    third_party: bool | None = None,
) -> list[tuple[str, Decision]]:
    """Decide each purpose for each record of a file; `to` and `third_party` describe an export."""
    inside = Place(region, region, third_party=False)
    moved = Place(region, to, third_party) if to else inside
    return [
        (name, decide(record, purpose, moved if purpose == "export" else inside, pack, on))
        for name, record in admission.read_records(records).items()
        for purpose in purposes
    ]


def document_rights(
    folder: Path, region: str | None, home: Home, on: date
) -> Callable[[str, Purpose], bool] | None:
    """Return a function that says whether a file may be used for a purpose; None without a records.yaml.

    A document without a record may be neither retrieved nor quoted. The same holds for every document until
    somebody adopts the rules (`mythos data adopt`).

    Raises:
        InputError: the folder has a records.yaml, and no region was given.
    """
    path = folder / RECORDS
    if not path.is_file():
        return None
    if region is None:
        raise InputError(
            f"{RECORDS} grants rights by country, so a region is needed",
            expected="--region CC",
            found="no --region",
        )
    records = admission.read_records(path)
    pack = pack_of(None, home, "owner")
    here = Place(region, region, third_party=False)
    return lambda file, purpose: (
        file in records and decide(records[file], purpose, here, pack, on).outcome == "allow"
    )


def admit(
    holder: Party,
    documents: Path,
    records: Path,
    pack: Pack,
    *,
    region: str,
    on: date,
    name: str | None = None,
    purposes: Sequence[Purpose] = (),
    restore: str | None = None,
    logged: bool = True,
) -> tuple[admission.AdmissionResult, int | None]:
    """Check the rights to documents and store them in their country. Also return the log index."""
    known = admission.read_records(records)
    lines = admission.read_documents(documents, next(iter(known)) if len(known) == 1 else None)
    store = store_of(holder.home, holder.name)
    name = name or documents.stem
    purposes = purposes or ("train",)
    result = admission.admit(name, lines, known, purposes, store, region, pack, on, restore=restore or "")
    if not ((dataset := result.dataset) and logged):
        return result, None
    statement = dataset.act(None, Instant.now()).statement(Subject(dataset.name, dataset.digest))
    return result, holder.act(f"dataset:{dataset.digest}", statement).index


def record_opt_outs(
    records: Path, name: str, url: str, captures: Mapping[str, str | None], on: date
) -> optout.OptOutFindings:
    """Read the opt-outs in captured files (paths, or `absent`), and write them into one record of a file."""
    known = admission.read_records(records)
    if name not in known:
        raise InputError("no such record", expected=", ".join(sorted(known))[:200], found=name[:80])
    found = optout.read(optout.Capture(url, **{place: _captured(path) for place, path in captures.items()}))
    known[name] = found.into(known[name], on)
    body = {key: record.document() for key, record in known.items()}
    write_atomic(records, json.dumps(body, ensure_ascii=False, indent=1).encode() + b"\n")
    return found


def _captured(value: str | None) -> Captured:
    if value is None:
        return NOT_CHECKED
    if value == _ABSENT:
        return ABSENT
    try:
        with open(value, "rb") as file:
            data = file.read(LARGEST + 1)
    except OSError as error:
        raise InputError(
            "no such capture", expected=f"a file, or {_ABSENT}", found=f"{value[:200]}: {error.strerror}"
        ) from error
    return data
