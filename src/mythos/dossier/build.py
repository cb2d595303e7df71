"""Build dossier.json: a log's entries about one model, in the offline verifier's format.

Documents, such as a full legal determination with its trace, are attached by digest. The summary for readers
(the *passport*) is computed from the verifier's report (`mythos.evidence.verify`), so a page never claims
more than a reader's own verification of the same file would.
"""

from __future__ import annotations

import contextlib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final, Self

from mythos.dossier.acts import of_kind, read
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
from mythos.evidence.index import is_counted
from mythos.evidence.note import Checkpoint, Note, decode64, encode64
from mythos.evidence.policy import Policy
from mythos.evidence.statement import Envelope, Statement
from mythos.evidence.verify import MAX_FILE, verify
from mythos.evidence.verify_report import Problem, Report
from mythos.units import Digest, Instant

_FIELDS: Final = ("checkpoint", "documents", "entries", "formatVersion", "kind", "openings", "weights")
_SELECTION_FIELDS: Final = ("index", "places", "proof")
_WHOLE_LOG_FORMAT: Final = 1
_SELECTION_FORMAT: Final = 2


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
    a whole log; `mythos.dossier.collect` captures the entries of a single model.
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
        document = mapping(parse_canonical(data, MAX_FILE), what="the dossier")
        _check_format(document)

        is_selection = document["formatVersion"] == _SELECTION_FORMAT
        field_names = _FIELDS + _SELECTION_FIELDS if is_selection else _FIELDS
        fields(document, *field_names, what="the dossier")

        entries = items(document["entries"], what="entries")
        documents = mapping(document["documents"], what="documents")
        return cls(
            entries=_decode_all(entries, what="entry"),
            checkpoint=text(document["checkpoint"], what="checkpoint"),
            documents=_decode_all(documents.values(), what="a document"),
            weights=Digest.parse(text(document["weights"], what="weights")),
            openings=items(document["openings"], what="openings"),
            chosen=_parse_selection(document) if is_selection else None,
        )


def _check_format(document: Json) -> None:
    """Refuse a document that is no dossier, or whose format this release does not know."""
    kind = document.get("kind")
    version = document.get("formatVersion")
    if kind == "dossier" and version in (_WHOLE_LOG_FORMAT, _SELECTION_FORMAT):
        return

    is_newer = kind == "dossier" and isinstance(version, int)
    raise MalformedError(
        "a newer mythos is needed to read this dossier" if is_newer else "not a dossier",
        expected=f"format {_SELECTION_FORMAT} at most",
        found=f"{kind!r} {version!r}"[:60],
    )


def _decode_all(values: Iterable[Any], *, what: str) -> list[bytes]:
    return [decode64(text(value, what=what), what=what) for value in values]


def _parse_selection(document: Json) -> EntrySelection:
    places = [integer(place, what="a place") for place in items(document["places"], what="places")]
    proof = _decode_all(items(document["proof"], what="proof"), what="a hash")
    index = None if document["index"] is None else mapping(document["index"], what="the index")
    return EntrySelection(tuple(places), tuple(proof), index)


@dataclass(frozen=True, slots=True)
class Dossier:
    """A passport and its evidence file. `problems` lists any failures to verify under the policy used."""

    passport: Passport
    origin: str
    evidence: bytes
    documents: Mapping[str, bytes]
    problems: tuple[Problem, ...]


def build(policy: Policy, capture: Capture, weights: Digest, now: Instant) -> Dossier:
    """Verify a capture of the log, and build the dossier of one model from it.

    A failure to verify is not raised, but listed in the dossier's `problems`.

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
    evidence = _serialise(capture, weights, {})
    report = verify(evidence, policy, now=now.micros // 1_000_000)

    passport = _passport_of(capture, weights, report, policy)
    # Frequent statements, such as batches of receipts, are not enough for a dossier.
    if not any(act.about({weights}) and not is_counted(act.kind) for act in passport.trusted):
        raise InputError(
            "no trusted act in this log is about these weights",
            found=str(weights),
            advice="Name them by --model, or see `mythos model identify` for a folder's digest.",
        )

    documents = _cited_documents(passport, capture.documents)
    if documents:
        evidence = _serialise(capture, weights, documents)
        compute = passport.compute.with_documents(passport.of("determination"), documents)
        passport = replace(passport, compute=compute)

    origin = Checkpoint.parse(note.text).origin
    return Dossier(passport, origin, evidence, documents, tuple(report.told))


def _passport_of(capture: Capture, weights: Digest, report: Report, policy: Policy) -> Passport:
    """Sum up the entries. If the checkpoint or the index fails, claim nothing about time or completeness."""
    places = capture.chosen.places if capture.chosen else None
    acts = read(capture.entries, report, places)

    if any(problem.where in {"checkpoint", "index"} for problem in report.problems):
        return fold(acts, weights, witnessed=None, size=report.size, traffic={})

    quorum = _witness_quorum(policy, Note.parse(capture.checkpoint), report)
    traffic = _count_frequent_entries(capture, weights)
    return fold(acts, weights, quorum, size=report.size, traffic=traffic, judges=report.judges)


def find(entries: Sequence[bytes], name: str) -> Digest:
    """Look up the weights called `NAME` or `NAME VERSION`. Nothing is verified until `build`.

    If no model was identified under that name, the names under which weights were sealed count.

    Raises:
        InputError: no model, or several, go by this name.
    """
    identified: set[Digest] = set()
    sealed: set[Digest] = set()
    for data in entries:
        with contextlib.suppress(EvidenceError):
            statement = Envelope.parse(data).statement()
            if statement.act == "model-identity":
                identified.update(_identified_as(name, statement))
            elif statement.act == "seal":
                sealed.update(_sealed_as(name, statement))

    matches = identified or sealed
    if len(matches) != 1:
        raise InputError(
            f"{len(matches)} models in this log have the name {name!r}",
            found=", ".join(map(str, sorted(matches))),
            advice="Name the weights by their digest: --weights sha256:…",
        )
    return matches.pop()


def _identified_as(name: str, identity: Statement) -> Iterator[Digest]:
    """Yield the weights to which a model's identity gives this name, with or without its version."""
    model = identity.predicate.get("name")
    version = identity.predicate.get("version")
    if name in (model, f"{model} {version}"):
        yield from (subject.digest for subject in identity.subjects)


def _sealed_as(name: str, seal: Statement) -> Iterator[Digest]:
    """Yield the weights that a seal calls by this name, with or without the number of its release."""
    release = seal.predicate.get("release")
    for subject in seal.subjects:
        if name in (subject.name, f"{subject.name} {release}"):
            yield subject.digest


def _witness_quorum(policy: Policy, note: Note, report: Report) -> WitnessQuorum | None:
    """Return the policy's witnesses whose cosignatures the verifier counted, with the time that it found."""
    if report.cosigned is None:
        return None

    counted = {key.id: key.name for key in policy.witnesses.values() if key.name in report.witnesses}
    names = dict.fromkeys(counted[line.id] for line in note.signatures if line.id in counted)
    return WitnessQuorum(report.cosigned.earliest, tuple(names), latest=report.cosigned.latest)


def _count_frequent_entries(capture: Capture, weights: Digest) -> dict[str, int]:
    """Count the log's entries of each frequent kind about a model, as the approvers' signed index has them.

    The dossier itself includes only the newest of these. Without an index, the result is empty.
    """
    if capture.chosen is None or capture.chosen.index is None:
        return {}

    index = IndexProof.parse(capture.chosen.index["part"])
    counts = Counter[str]()
    for key in keys_about(str(weights), capture.entries):
        if is_counted(key):
            kind, _, _ = key.partition(" ")
            counts[kind] += index.find(key).acts

    return {kind: count for kind, count in counts.items() if count > 0}


def _serialise(capture: Capture, weights: Digest, documents: Mapping[str, bytes]) -> bytes:
    """Return the content of dossier.json."""
    content: Json = {
        "checkpoint": capture.checkpoint,
        "documents": {digest: encode64(data) for digest, data in documents.items()},
        "entries": [encode64(entry) for entry in capture.entries],
        "formatVersion": _WHOLE_LOG_FORMAT,
        "kind": "dossier",
        "openings": list(capture.openings),
        "weights": str(weights),
    }

    selection = capture.chosen
    if selection is not None:
        content["formatVersion"] = _SELECTION_FORMAT
        content["index"] = selection.index
        content["places"] = list(selection.places)
        content["proof"] = [encode64(node) for node in selection.proof]

    return canonical(content)


def _cited_documents(passport: Passport, available: Sequence[bytes]) -> dict[str, bytes]:
    """Select the documents that the passport's determinations cite, by their digests."""
    by_digest = {str(Digest.of(document)): document for document in available}
    cited = [act.predicate["document"] for act in of_kind(passport.trusted, "determination")]
    return {digest: by_digest[digest] for digest in cited if digest in by_digest}
