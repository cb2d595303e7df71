"""The shipped instruments, and a user's own folder beside them."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_yaml
from mythos.errors import FormatError, RegimeError
from mythos.regimes.coverage import Examined, Reach
from mythos.regimes.facts import FactType
from mythos.regimes.instrument import Instrument, parse
from mythos.regimes.shape import located, read
from mythos.units import Digest

HERE: Final = Path(__file__).parent


@dataclass(frozen=True, slots=True)
class Places:
    """A list of countries that rules name, and where it was read."""

    cite: str
    source: str
    checked_on: str
    confidence: str
    codes: tuple[str, ...]
    note: str = ""


@dataclass(frozen=True, slots=True)
class _Questions:
    facts: dict[str, FactType]
    expected: tuple[str, ...]
    reach: dict[str, Reach]


@dataclass(frozen=True, slots=True)
class Pack:
    """Instruments with the facts and country lists they use; `digest` covers exactly these files.

    `coverage` is by country and subject. `questions.yaml` explains `expected` and `reach`.
    """

    instruments: tuple[Instrument, ...]
    vocabulary: Mapping[str, FactType]
    places: Mapping[str, Places]
    digest: Digest
    coverage: Mapping[str, Mapping[str, Examined]] = field(default_factory=dict[str, Any], kw_only=True)
    expected: frozenset[str] = field(default=frozenset(), kw_only=True)
    reach: Mapping[str, Reach] = field(default_factory=dict[str, Reach], kw_only=True)

    def __getitem__(self, name: str) -> Instrument:
        for instrument in self.instruments:
            if instrument.id == name:
                return instrument
        known = ", ".join(instrument.id for instrument in self.instruments)
        raise RegimeError(f"no instrument {name!r}", expected=known, found=name)

    def read(self, document: Any, where: str) -> Instrument:
        """Read one more instrument against this pack's facts and lists."""
        return parse(document, where, self.vocabulary, {name: p.codes for name, p in self.places.items()})

    def with_files(self, files: Iterable[Path], *, user: bool) -> Pack:
        """This pack and the instruments of some files.

        Raises:
            RegimeError: a file is wrong, or an id is duplicated: nothing is overridden silently.
        """
        by_id, vocabulary = (
            {instrument.id: instrument for instrument in self.instruments},
            dict(self.vocabulary),
        )
        names = {name.casefold() for name in by_id}
        content = hashlib.sha256(self.digest.value)
        for path in sorted(files):
            instrument = replace(self.read(load(path), path.name), user=user)
            if instrument.id.casefold() in names:
                raise RegimeError(
                    f"{path.name}: the id {instrument.id} appears twice",
                    advice="Choose another id; both rules are then shown.",
                )
            for name, fact_type in instrument.facts.items():
                if vocabulary.setdefault(name, fact_type) != fact_type:
                    raise RegimeError(f"{path.name}: the fact {name} is described twice, differently")
            names.add(instrument.id.casefold())
            by_id[instrument.id] = instrument
            content.update(path.name.encode() + b"\0" + hashlib.sha256(path.read_bytes()).digest())
        ordered = tuple(sorted(by_id.values(), key=lambda instrument: instrument.id))
        return replace(self, instruments=ordered, vocabulary=vocabulary, digest=Digest(content.digest()))

    def with_folder(self, folder: Path) -> Pack:
        """This pack and a user's folder of instruments."""
        files = sorted(path for path in folder.glob("*.yaml") if path.is_file())
        if not files:
            raise RegimeError(f"{folder} holds no instrument", expected="files named *.yaml")
        return self.with_files(files, user=True)


def load(path: Path) -> Any:
    """One YAML document, scalars as text.

    Raises:
        RegimeError: not valid strict YAML; the error gives the line.
    """
    try:
        return strict_yaml.loads(path.read_bytes(), where=path.name)
    except FormatError as error:
        raise located("", error) from error


@cache
def shipped() -> Pack:
    """The instruments that come with Mythos."""
    base = [HERE / f"{name}.yaml" for name in ("facts", "places", "questions", "coverage")]
    vocabulary = read(dict[str, FactType], load(base[0]), base[0].name)
    places = read(dict[str, Places], load(base[1]), base[1].name)
    questions: _Questions = read(_Questions, load(base[2]), base[2].name)
    digest = Digest.of(
        b"".join(hashlib.sha256(path.read_bytes()).digest() for path in (*base, HERE / "countries.txt"))
    )
    empty = Pack(
        (),
        vocabulary | questions.facts,
        places,
        digest,
        coverage=read(dict[str, dict[str, Examined]], load(base[3]), base[3].name),
        expected=frozenset(questions.expected),
        reach=questions.reach,
    )
    return empty.with_files((HERE / "instruments").glob("*.yaml"), user=False)


def digest_of(names: Iterable[str]) -> Digest:
    """A digest of some shipped instruments, with the facts and country lists that they can refer to."""
    files = [
        "facts.yaml",
        "places.yaml",
        "countries.txt",
        *(f"instruments/{name.lower()}.yaml" for name in names),
    ]
    return Digest.of(b"".join(hashlib.sha256((HERE / file).read_bytes()).digest() for file in files))
