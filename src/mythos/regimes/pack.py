"""Loads a set of legal rules (instruments): the built-in ones, signed updates, and a user's own."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from functools import cache
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_yaml
from mythos.errors import FormatError, RegimeError
from mythos.regimes.coverage import SUBJECTS, Examined, LawTrigger
from mythos.regimes.facts import COUNTRIES, FactType
from mythos.regimes.instrument import Instrument, parse
from mythos.regimes.shape import located, read, wrong
from mythos.regimes.terms import TERMS
from mythos.units import Digest, Instant

HERE: Final = Path(__file__).parent


@dataclass(frozen=True, slots=True)
class Places:
    """A named list of countries that rules refer to, with its source."""

    cite: str
    source: str
    checked_on: str
    confidence: str
    codes: tuple[str, ...]
    note: str = ""


@dataclass(frozen=True, slots=True)
class Edition:
    """Who signed a pack and when. `records` gives the `verified_to` date of each rule in it.

    `reviewed_to` is the day up to which the publishers have reviewed all rules, the shipped ones included.
    A review of the rules that another release shipped does not count: it sets only `reviewed_other_law`.
    """

    title: str
    publishers: tuple[str, ...]
    issued_at: Instant
    records: Mapping[str, date] = field(default_factory=dict[str, date])
    reviewed_to: date | None = None
    reviewed_other_law: bool = False

    def __str__(self) -> str:
        signed = f"{self.title!r}, signed {str(self.issued_at)[:19]}Z by {', '.join(self.publishers)}"
        if self.reviewed_other_law:
            return f"{signed}, whose review was of another release's rules and does not count"
        return f"{signed}, who reviewed all rules to {self.reviewed_to}" if self.reviewed_to else signed

    def to_dict(self) -> dict[str, Any]:
        """Return it as JSON."""
        signed = {"publishers": list(self.publishers), "issued_at": str(self.issued_at)}
        review = {"reviewed_to": str(self.reviewed_to)} if self.reviewed_to else {}
        return {"title": self.title, **signed, "records": list(self.records), **review}


@dataclass(frozen=True, slots=True)
class _Questions:
    facts: dict[str, FactType]
    expected: tuple[str, ...]
    expected_if: dict[str, str]
    part_of: dict[str, str]
    reach: dict[str, LawTrigger]


@dataclass(frozen=True, slots=True)
class Pack:
    """Instruments with the facts and country lists they use; `digest` covers exactly these files.

    `coverage` is by country and subject. `questions.yaml` explains the next four fields.
    `findings` is the evaluator's cache.
    """

    instruments: tuple[Instrument, ...]
    vocabulary: Mapping[str, FactType]
    places: Mapping[str, Places]
    digest: Digest
    coverage: Mapping[str, Mapping[str, Examined]] = field(default_factory=dict[str, Any], kw_only=True)
    expected: frozenset[str] = field(default=frozenset(), kw_only=True)
    reach: Mapping[str, LawTrigger] = field(default_factory=dict[str, LawTrigger], kw_only=True)
    expected_if: Mapping[str, str] = field(default_factory=dict[str, str], kw_only=True)
    part_of: Mapping[str, str] = field(default_factory=dict[str, str], kw_only=True)
    edition: Edition | None = field(default=None, kw_only=True)
    findings: dict[object, Any] = field(
        default_factory=dict[object, Any], init=False, compare=False, repr=False
    )

    def __getitem__(self, name: str) -> Instrument:
        for instrument in self.instruments:
            if instrument.id == name:
                return instrument
        known = ", ".join(instrument.id for instrument in self.instruments)
        raise RegimeError(f"no instrument {name!r}", expected=known, found=name)

    @property
    def reviewed_to(self) -> date | None:
        """The day up to which counsel has signed that it reviewed these rules."""
        return self.edition.reviewed_to if self.edition else None

    @property
    def current_to(self) -> date:
        """The date of counsel's review, or else of the newest built-in source. Amendments do not count."""
        rules = (shipped() if self.edition else self).instruments
        return self.reviewed_to or max(
            (rule.verified_to for rule in rules if not rule.user), default=date.min
        )

    def read(self, document: Any, where: str) -> Instrument:
        """Read one more instrument against this pack's facts and lists."""
        return parse(document, where, self.vocabulary, {name: p.codes for name, p in self.places.items()})

    def with_files(self, files: Iterable[Path], *, user: bool) -> Pack:
        """Return a copy of this pack with the instruments in these files added.

        Raises:
            RegimeError: a file is wrong, or an id is duplicated: nothing is overridden silently.
        """
        return self.with_texts([(path.name, path.read_bytes()) for path in sorted(files)], user=user)

    def with_texts(self, files: Iterable[tuple[str, bytes]], *, user: bool) -> Pack:
        """Add the instruments of some files, given by name and content; see `with_files`."""
        by_id, vocabulary = (
            {instrument.id: instrument for instrument in self.instruments},
            dict(self.vocabulary),
        )
        names = {name.casefold() for name in by_id}
        content = hashlib.sha256(self.digest.value)
        for file, data in files:
            instrument = replace(self.read(_loads(data, file), file), user=user)
            if instrument.id.casefold() in names:
                raise RegimeError(
                    f"{file}: the id {instrument.id} appears twice",
                    advice="Choose another id, or supersede the record in a signed pack: mythos regimes pack",
                )
            for name, fact_type in instrument.facts.items():
                if vocabulary.setdefault(name, fact_type) != fact_type:
                    raise RegimeError(f"{file}: the fact {name} is described twice, differently")
            names.add(instrument.id.casefold())
            by_id[instrument.id] = instrument
            content.update(file.encode() + b"\0" + hashlib.sha256(data).digest())
        ordered = tuple(sorted(by_id.values(), key=lambda instrument: instrument.id))
        return replace(self, instruments=ordered, vocabulary=vocabulary, digest=Digest(content.digest()))

    def with_folder(self, folder: Path) -> Pack:
        """Return a copy of this pack with the instruments in a user's folder added."""
        files = sorted(path for path in folder.glob("*.yaml") if path.is_file())
        if not files:
            raise RegimeError(f"{folder} holds no instrument", expected="files named *.yaml")
        return self.with_files(files, user=True)


def with_terms(pack: Pack) -> Pack:
    """Return a pack that admits the terms of a request as facts: for an approver, or for test cases."""
    return replace(pack, vocabulary={**pack.vocabulary, **TERMS})


def load(path: Path) -> Any:
    """Read one YAML document, keeping numbers and dates as text.

    Raises:
        RegimeError: not valid strict YAML; the error gives the line.
    """
    return _loads(path.read_bytes(), path.name)


def _loads(data: bytes, name: str) -> Any:
    try:
        return strict_yaml.loads(data, where=name)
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
        expected_if=questions.expected_if,
        part_of=questions.part_of,
    )
    return empty.with_files((HERE / "instruments").glob("*.yaml"), user=False)


def amended(files: Mapping[str, bytes], edition: Edition) -> Pack:
    """Apply a signed pack's records, `places.yaml` and `coverage.yaml` to the shipped law.

    A record supersedes the shipped one with its id, unless the shipped one was verified more recently.

    Raises:
        RegimeError: a file is wrong, or the coverage names an unknown country, subject or instrument.
    """
    base, records = shipped(), dict(files)
    lists, examined = (_loads(records.pop(name, b"{}"), name) for name in ("places.yaml", "coverage.yaml"))
    places: dict[str, Places] = read(dict[str, Places], lists, "places.yaml")
    for name, listed in places.items():
        if unknown := sorted(set(listed.codes) - COUNTRIES):
            raise wrong(f"places.yaml: {name}.codes", "ISO 3166-1 alpha-2 codes", unknown)
    base = replace(base, places={**base.places, **places})
    rules = {file: base.read(_loads(data, file), file) for file, data in sorted(records.items())}
    for file, rule in rules.items():
        if terms := sorted(rule.reads() & TERMS.keys()):
            raise RegimeError(
                f"{file} reads {', '.join(terms)}, but a pack is applied before there is a request",
                advice="Put this rule into the folder `rules` beside an approver's keys.",
            )

    known = {rule.id: rule for rule in base.instruments}
    accepted = [
        file for file, rule in rules.items() if rule.verified_to >= known.get(rule.id, rule).verified_to
    ]
    superseded = [known.pop(rules[file].id) for file in accepted if rules[file].id in known]
    dropped = {fact for rule in superseded for fact in rule.facts}.difference(
        *(r.facts for r in known.values())
    )
    pack = replace(
        base,
        instruments=() if places else tuple(known.values()),
        vocabulary={name: fact for name, fact in base.vocabulary.items() if name not in dropped},
        digest=Digest.of(base.digest.value + repr(sorted(files.items())).encode()),
        edition=replace(edition, records={rule.id: rule.verified_to for rule in rules.values()}),
    )
    if places:  # instruments hold the countries of their lists, so they are read again
        pack = pack.with_files((HERE / "instruments" / f"{name.lower()}.yaml" for name in known), user=False)
    return _with_coverage(pack.with_texts([(file, records[file]) for file in accepted], user=False), examined)


def _with_coverage(pack: Pack, document: Any) -> Pack:
    coverage = dict(pack.coverage)
    for country, subjects in read(dict[str, dict[str, Examined]], document, "coverage.yaml").items():
        if country not in {*COUNTRIES, *(link.law for link in pack.reach.values())}:
            raise wrong("coverage.yaml", "countries as ISO 3166-1 alpha-2 codes", country)
        for subject, entry in subjects.items():
            if subject not in SUBJECTS or not [pack[name] for name in entry.instruments]:
                expected = f"one of {', '.join(SUBJECTS)}, with at least one instrument"
                raise wrong(f"coverage.yaml: {country}", expected, subject)
        coverage[country] = {**coverage.get(country, {}), **subjects}
    return replace(pack, coverage=coverage)


def digest_of(names: Iterable[str]) -> Digest:
    """A digest of some shipped instruments, with the facts and country lists that they can refer to."""
    files = [
        "facts.yaml",
        "places.yaml",
        "countries.txt",
        *(f"instruments/{name.lower()}.yaml" for name in names),
    ]
    return Digest.of(b"".join(hashlib.sha256((HERE / file).read_bytes()).digest() for file in files))
