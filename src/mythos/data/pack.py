"""Load a data pack: the legal rules ("instruments") on the use of documents, and who adopted them when.

A pack is a folder. `pack.yaml` names the pack and lists the instruments it includes unchanged from
`mythos.regimes` (`law:`); every other file is one instrument in the same format. No counsel has approved the
shipped packs: until an operator adopts these exact bytes, whatever a pack permits still needs review.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, replace
from datetime import date
from functools import cache
from pathlib import Path
from typing import Any, Final

from mythos.errors import DataError, RegimeError
from mythos.regimes import shipped as regimes
from mythos.regimes.facts import FactType
from mythos.regimes.instrument import Instrument, Words
from mythos.regimes.pack import Pack as Law
from mythos.regimes.pack import digest_of, load
from mythos.regimes.parsing import read
from mythos.units import Digest

HERE: Final = Path(__file__).parent / "packs"
# Early adoptions depend on `_EARLY_DIGEST`, the digest of all instruments at that time. To keep them valid,
# it replaces the digests in `_EARLY_LAW`: those of a pack's included law (none, or JP-APPI-28) as it was
# then, or changed only in its rules on transferring a model's answers, which data packs never evaluate.
_EARLY_DIGEST: Final = "sha256:b678a94b66ab402c48c4699bdfe44cdedc678645d9734c8de22ebaf6c68b4439"
_EARLY_LAW: Final = (
    "sha256:3e117034a4f74cccaad4b9fd67fb662c58d814a689aeb4e3f6ad4a6197c14e63",
    "sha256:f81a36a75d6b62b7a30b3b481aca4663aa1718ea6a0f0d100a71fca0234b209f",
    "sha256:93f4c0464f349a812ae9292522fb8b9691d47f792891ae0f7204de19d8268b9c",
)


@dataclass(frozen=True, slots=True)
class Head:
    """The contents of `pack.yaml`."""

    id: str
    title: Words
    jurisdiction: str
    verified_to: date
    law: tuple[str, ...] = ()
    unverified: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Adoption:
    """Who adopted the pack whose digest is `pack`, and the date from which the adoption applies."""

    pack: str
    by: str
    on: date


@dataclass(frozen=True, slots=True)
class Pack:
    """Rules with their digest; `adoption` is None until somebody adopts them."""

    head: Head
    law: Law
    digest: Digest
    adoption: Adoption | None = None

    @property
    def instruments(self) -> tuple[Instrument, ...]:
        """The rules, by id."""
        return self.law.instruments

    def adopted(self, adoption: Adoption) -> Pack:
        """The pack as adopted.

        Raises:
            DataError: the adoption names a different digest.
        """
        if adoption.pack != str(self.digest):
            raise DataError(
                f"the pack {self.head.id} has changed since it was adopted",
                expected=str(self.digest),
                found=adoption.pack,
                advice="Read what changed, then adopt again: mythos data adopt",
            )
        return replace(self, adoption=adoption)


def read_pack(folder: Path, *, law: Law | None = None) -> Pack:
    """Read a pack's folder, taking the instruments that it includes from `law`; by default the shipped ones.

    Raises:
        DataError: no such pack, or one of its files is wrong; nothing is skipped.
    """
    head_file = folder / "pack.yaml"
    facts_file = HERE / "facts.yaml"
    if not head_file.is_file():
        raise DataError(f"no data pack at {folder}", expected="a folder with pack.yaml and its instruments")
    try:
        head: Head = read(Head, load(head_file), head_file.name)
        facts: dict[str, FactType] = read(dict[str, FactType], load(facts_file), facts_file.name)
        known = law or regimes()
        taken = tuple(known[name] for name in head.law)
        content = (_law_digest(head.law).value, *(_hash(path) for path in (head_file, facts_file)))
        if taken != tuple(rule for name in head.law for rule in regimes().instruments if rule.id == name) or (
            known.places != regimes().places
        ):  # amended law has to be adopted again
            content = (*content, repr((taken, known.places)).encode())
        base = Law(taken, {**known.vocabulary, **facts}, known.places, Digest.of(b"".join(content)))
        files = [path for path in sorted(folder.glob("*.yaml")) if path.name != head_file.name]
        whole = base.with_files(files, user=False)
    except RegimeError as error:
        raise DataError(
            f"the data pack at {folder} is invalid: {error.message}",
            expected=error.expected,
            found=error.found,
            advice=error.advice,
        ) from error
    return Pack(head, whole, whole.digest)


def read_adoption(path: Path) -> Adoption:
    """Read `{pack, by, on}`.

    Raises:
        DataError: the file is missing or invalid.
    """
    try:
        document: Any = load(path)
        return read(Adoption, document, path.name)
    except RegimeError as error:
        raise DataError(error.message, expected=error.expected, found=error.found) from error


@cache
def shipped(name: str = "jp") -> Pack:
    """Load a pack that comes with Mythos. It has no adoption."""
    return read_pack(HERE / name)


def _law_digest(names: tuple[str, ...]) -> Digest:
    """Hash only the instruments a pack includes, so that unrelated rules do not invalidate an adoption."""
    digest = digest_of(names)
    return Digest.parse(_EARLY_DIGEST) if str(digest) in _EARLY_LAW else digest


def _hash(path: Path) -> bytes:
    return hashlib.sha256(path.read_bytes()).digest()
