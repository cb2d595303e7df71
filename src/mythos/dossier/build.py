"""Build dossier.json: a log's entries about one model, in the offline verifier's format.

Documents, such as a full legal determination with its trace, are attached by digest. The summary for readers
(the *passport*) is computed from the verifier's report (`mythos.evidence.verify`), so a page never claims
more than a reader's own verification of the same file would.
"""

from __future__ import annotations

import contextlib
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Self

from mythos.dossier.acts import read
from mythos.dossier.passport import Passport, WitnessQuorum, fold
from mythos.errors import EvidenceError, InputError, LogError, MalformedError
from mythos.evidence.canonical_json import (
    Json,
    canonical,
    fields,
    integer,
    items,
    mapping,
    parse_canonical,
    text,
)
from mythos.evidence.client import LogClient
from mythos.evidence.completeness import IndexProof, keys_about
from mythos.evidence.grants import WitnessedTime
from mythos.evidence.index import is_counted
from mythos.evidence.note import Checkpoint, Note, decode64, encode64
from mythos.evidence.policy import Policy
from mythos.evidence.statement import Envelope
from mythos.evidence.verify import MAX_FILE, verify
from mythos.evidence.verify_report import Problem
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class EntrySelection:
    """The indices of the selected entries, with proofs of their inclusion and completeness.

    `index` is the index signed by the approvers (`mythos.evidence.index`), in the verifier's format. If it is
    None, the dossier cannot show that anything is *absent* from the log.
    """

    places: tuple[int, ...]
    proof: tuple[bytes, ...]
    index: Json | None


@dataclass(frozen=True, slots=True)
class Capture:
    """A snapshot of a log: its entries in order, the text of a checkpoint that covers them, and documents.

    `weights` is the subject that a dossier.json claims, or `None` for a log. `openings` of commitments are
    passed through unchanged; the verifier checks them, and the page does not use them. `chosen` is `None` for
    a whole log; `mythos.dossier.take` captures the entries of a single model.
    """

    entries: Sequence[bytes]
    checkpoint: str
    documents: Sequence[bytes] = ()
    weights: Digest | None = None
    openings: Sequence[Any] = ()
    chosen: EntrySelection | None = None

    @classmethod
    def of_log(cls, log: LogClient, documents: Sequence[bytes], wait: float) -> Self:
        """The whole log; without cosignatures when the witnesses do not answer within `wait` seconds."""
        try:
            checkpoint = log.wait(log.status()["acknowledged"], "witnessed", wait)
        except LogError:
            checkpoint = log.checkpoint("published")
        size = Checkpoint.parse(Note.parse(checkpoint).text).size
        return cls(log.entries(0, size), checkpoint, documents)

    @classmethod
    def of_file(cls, data: bytes) -> Self:
        """Parse a dossier.json without verifying it. `build` does the verification.

        Raises:
            MalformedError: the data is not a dossier in canonical form.
        """
        names = ("checkpoint", "documents", "entries", "formatVersion", "kind", "openings", "weights")
        document = mapping(parse_canonical(data, MAX_FILE), what="the dossier")
        kind = document.get("kind")
        version = document.get("formatVersion")
        if kind != "dossier" or version not in (1, 2):
            newer = kind == "dossier" and isinstance(version, int)
            raise MalformedError(
                "a newer mythos is needed to read this dossier" if newer else "not a dossier",
                expected="format 2 at most",
                found=f"{kind!r} {version!r}"[:60],
            )
        part = ("index", "places", "proof") if version == 2 else ()
        fields(document, *names, *part, what="the dossier")
        entries = items(document["entries"], what="entries")
        documents = mapping(document["documents"], what="documents")
        return cls(
            [decode64(text(entry, what="entry"), what="entry") for entry in entries],
            text(document["checkpoint"], what="checkpoint"),
            [decode64(text(value, what="a document"), what="a document") for value in documents.values()],
            Digest.parse(text(document["weights"], what="weights")),
            items(document["openings"], what="openings"),
            _parse_chosen(document) if part else None,
        )


def _parse_chosen(document: Json) -> EntrySelection:
    places = [integer(place, what="a place") for place in items(document["places"], what="places")]
    proof = [
        decode64(text(node, what="a hash"), what="a hash") for node in items(document["proof"], what="proof")
    ]
    index = document["index"]
    return EntrySelection(
        tuple(places), tuple(proof), None if index is None else mapping(index, what="the index")
    )


@dataclass(frozen=True, slots=True)
class Dossier:
    """A passport and its evidence file. `problems` lists any failures to verify under the policy used."""

    passport: Passport
    origin: str
    evidence: bytes
    documents: Mapping[str, bytes]
    problems: tuple[Problem, ...]


def build(policy: Policy, capture: Capture, weights: Digest, now: Instant) -> Dossier:
    """The dossier of one model.

    Args:
        policy: the policy of whoever builds it; a reader uses their own.
        capture: the log's entries. Documents are included only if a determination of this model cites them.
        weights: the model's root digest.
        now: the builder's clock, only to refuse cosignatures from the future.

    Raises:
        InputError: no trusted act of the log is about these weights.
        MalformedError: the checkpoint cannot be parsed.
    """
    note = Note.parse(capture.checkpoint)
    chosen = capture.chosen
    evidence = _serialise(capture, weights, {})
    report = verify(evidence, policy, now=now.micros // 1_000_000)
    failed = {problem.where for problem in report.problems} & {"checkpoint", "index"}
    passport = fold(
        read(capture.entries, report, chosen.places if chosen else None),
        weights,
        witnessed(policy, note, report.cosigned) if report.witnesses and not failed else None,
        size=report.size,
        traffic=_traffic(capture, weights) if not failed else {},
        judges=report.judges if not failed else (),
    )
    if not any(act.about({weights}) and not is_counted(act.kind) for act in passport.trusted):
        raise InputError(
            "no trusted act in this log is about these weights",
            found=str(weights),
            advice="Name them by --model, or see `mythos model identify` for a folder's digest.",
        )
    documents = {str(Digest.of(document)): document for document in capture.documents}
    cited = {digest: documents[digest] for digest in _cited_documents(passport) if digest in documents}
    if cited:
        evidence = _serialise(capture, weights, cited)
        passport = replace(
            passport, compute=passport.compute.with_documents(passport.of("determination"), cited)
        )
    return Dossier(passport, Checkpoint.parse(note.text).origin, evidence, cited, tuple(report.told))


def find(entries: Sequence[bytes], name: str) -> Digest:
    """Look up the weights called `NAME` or `NAME VERSION`. Nothing is verified until `build`.

    If no model was identified under that name, the names under which weights were sealed count.

    Raises:
        InputError: no model, or several, go by this name.
    """
    matches = set[Digest]()
    sealed = set[Digest]()
    for data in entries:
        with contextlib.suppress(EvidenceError):
            statement = Envelope.parse(data).statement()
            body = statement.predicate
            names = (body.get("name"), f"{body.get('name')} {body.get('version')}")
            if statement.act == "model-identity" and name in names:
                matches |= {subject.digest for subject in statement.subjects}
            elif statement.act == "seal":
                spelled = (
                    (s.digest, (s.name, f"{s.name} {body.get('release')}")) for s in statement.subjects
                )
                sealed |= {digest for digest, spellings in spelled if name in spellings}
    matches = matches or sealed
    if len(matches) != 1:
        raise InputError(
            f"{len(matches)} models in this log have the name {name!r}",
            found=", ".join(map(str, sorted(matches))),
            advice="Name the weights by their digest: --weights sha256:…",
        )
    return matches.pop()


def witnessed(policy: Policy, note: Note, cosigned: WitnessedTime | None = None) -> WitnessQuorum | None:
    """Return the policy's witnesses on an already verified checkpoint, and the time that they attest."""
    names = {key.id: key.name for key in policy.witnesses.values()}
    seen = {names[line.id]: line.time for line in note.signatures if line.id in names}
    if not seen:
        return None
    if cosigned is None:
        return WitnessQuorum(Instant(0).plus(min(seen.values())), tuple(seen))
    return WitnessQuorum(cosigned.earliest, tuple(seen), latest=cosigned.latest)


def _traffic(capture: Capture, weights: Digest) -> dict[str, int]:
    """Count the log's entries of each frequent kind, of which the dossier includes only the newest."""
    counts = Counter[str]()
    if capture.chosen is not None and capture.chosen.index is not None:
        part = IndexProof.parse(capture.chosen.index["part"])
        for key in filter(is_counted, keys_about(str(weights), capture.entries)):
            counts[key.partition(" ")[0]] += part.find(key).acts
    return dict(+counts)


def _serialise(capture: Capture, weights: Digest, documents: Mapping[str, bytes]) -> bytes:
    chosen = capture.chosen
    part = (
        {}
        if chosen is None
        else {
            "index": chosen.index,
            "places": list(chosen.places),
            "proof": [encode64(node) for node in chosen.proof],
        }
    )
    return canonical(
        {
            "checkpoint": capture.checkpoint,
            "documents": {digest: encode64(data) for digest, data in documents.items()},
            "entries": [encode64(entry) for entry in capture.entries],
            "formatVersion": 1 if chosen is None else 2,
            "kind": "dossier",
            "openings": list(capture.openings),
            "weights": str(weights),
            **part,
        }
    )


def _cited_documents(passport: Passport) -> list[str]:
    return [str(act.predicate["document"]) for act in passport.trusted if act.kind == "determination"]
