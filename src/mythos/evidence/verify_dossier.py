"""Verify a dossier, which holds every entry of a log that concerns a model.

    {"formatVersion":2, "kind":"dossier", "weights":"sha256:…",  the weights it is about
     "checkpoint":TEXT,                    the log's checkpoint, with cosignatures
     "entries":[base64], "places":[INT],   the envelopes, and the index of each in the log
     "proof":[base64],                     their joint inclusion proof for that checkpoint
     "index":{"head":TEXT,"part":{…}},     what approvers signed: that no entry is left out (`index`)
     "documents":{"sha256:…":base64},      documents by a digest that some statement names
     "openings":[{"commitment","label","salt","data"}]}      commitments that some statement names, opened

A dossier of format 1 has no `places`, `proof` and `index`: its `entries` are the whole log.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Collection
from itertools import pairwise
from typing import Any, Final

from mythos.evidence.canonical_json import Json, binary, fields, integer, items, mapping, text
from mythos.evidence.completeness import IndexProof, judges, keys_about
from mythos.evidence.index import NOTHING, Head, Index, KeySummary, is_counted, payload_of
from mythos.evidence.merkle import joint_root, leaf_hash
from mythos.evidence.note import Checkpoint, Note
from mythos.evidence.oversight import Oversight
from mythos.evidence.policy import Entry, Policy
from mythos.evidence.statement import commit
from mythos.evidence.verify_common import (
    admit_entries,
    check_signatures,
    check_whole_log,
    grant_statuses,
    parse_checkpoint,
    parse_hashes,
    refuse_supplied,
    require_policy,
    require_same_hash,
    watch_acts,
)
from mythos.evidence.verify_report import Report
from mythos.proof_errors import (
    InconsistentError,
    MalformedError,
    NotIncludedError,
    NotTrustedError,
    QuorumError,
)

_FORMAT_1_FIELDS: Final = (
    "checkpoint",
    "documents",
    "entries",
    "formatVersion",
    "kind",
    "openings",
    "weights",
)
_FORMAT_2_FIELDS: Final = (*_FORMAT_1_FIELDS, "index", "places", "proof")
_HEX_DIGEST: Final = re.compile(rb"[0-9a-f]{64}")


def check_dossier(
    report: Report, dossier: Json, policy: Policy | None, now: int, supplied: Collection[str]
) -> None:
    """Make every check of a dossier, and write the results into the report."""
    # A dossier of format 1 holds the whole log. One of format 2 holds only some entries, with proofs.
    is_excerpt = dossier["formatVersion"] == 2
    field_names = _FORMAT_2_FIELDS if is_excerpt else _FORMAT_1_FIELDS
    fields(dossier, *field_names, what="the dossier")

    note, checkpoint = parse_checkpoint(report, text(dossier["checkpoint"], what="checkpoint"))
    refuse_supplied(supplied)
    policy = require_policy(policy)
    entries = [binary(entry, what="entry") for entry in items(dossier["entries"], what="entries")]

    # The entries are in the log that the checkpoint describes.
    if is_excerpt:
        indices = [integer(place, what="a place") for place in items(dossier["places"], what="places")]
        with report.checking("checkpoint"):
            _check_inclusion(entries, indices, parse_hashes(dossier["proof"]), checkpoint)
    else:
        indices = list(range(len(entries)))
        with report.checking("checkpoint"):
            check_whole_log(entries, checkpoint)

    # The right parties signed the entries and the checkpoint.
    # If the two lists differ in length, that is a problem of the report already.
    indexed_entries = list(zip(indices, entries, strict=False))
    admit_entries(report, policy, indexed_entries)
    with report.checking("checkpoint"):
        check_signatures(report, note, checkpoint, policy, now)

    if is_excerpt:
        with report.checking("index"):
            _check_complete(report, dossier, checkpoint, dict(indexed_entries))

    _check_attachments(report, dossier)

    if report.verified:
        # These keys of the index include the digests of the model and of all weights derived from it.
        model_keys = keys_about(dossier["weights"], entries)
        report.grants = [grant for grant in grant_statuses(report) if str(grant.terms.weights) in model_keys]
        report.oversight = Oversight.of([act for act in watch_acts(report) if str(act.weights) in model_keys])


def _check_inclusion(
    entries: list[bytes], indices: list[int], proof: list[bytes], checkpoint: Checkpoint
) -> None:
    """Check that the entries are at these indices in the log with this checkpoint."""
    out_of_order = any(earlier >= later for earlier, later in pairwise(indices))
    if len(indices) != len(entries) or out_of_order:
        raise MalformedError("the entries' indices are missing or out of order")

    leaves = {index: leaf_hash(entry) for index, entry in zip(indices, entries, strict=True)}
    computed_root = joint_root(leaves, checkpoint.size, proof)
    require_same_hash(checkpoint.root, computed_root, "the root that the entries lead to")


def _check_complete(report: Report, dossier: Json, checkpoint: Checkpoint, entries: dict[int, bytes]) -> None:
    """Check that no entry about the model is missing, by comparing the entries with the signed index.

    An inclusion proof cannot show that nothing was left out, such as a revocation. So approvers sign an index
    of the whole log, which lists entries under keys such as the digests that they name (protocol 14).
    """
    signed_index = _verified_index(report, dossier["index"], checkpoint)

    dossier_index = Index()
    for index, entry in entries.items():
        dossier_index.add(index, payload_of(entry))

    weights = text(dossier["weights"], what="weights")
    for key in sorted(keys_about(weights, entries.values())):
        in_log = signed_index.find(key)
        in_dossier = dossier_index.listed.get(key, NOTHING)
        _require_same_entries(key, in_log, in_dossier)


def _verified_index(report: Report, value: Any, checkpoint: Checkpoint) -> IndexProof:
    """Return the dossier's part of the index, once it is proven to be what approvers signed for this log."""
    if value is None:
        raise QuorumError(
            "nobody signed that no entry is left out",
            code="unproven",
            advice="The log may contain entries that this file lacks, such as a revocation.",
        )

    index = fields(value, "head", "part", what="the index")
    note = Note.parse(text(index["head"], what="the index's head"))
    head = Head.parse(note.text)
    part = IndexProof.parse(index["part"])

    # Protocol 14, the signed index: approvers of two organisations signed it.
    if report.trust is None:
        raise NotTrustedError("no trust root is in force")
    report.judges = judges(note, report.trust)

    if head.log != checkpoint or head.keys != part.size:
        raise InconsistentError(
            "the index is for another checkpoint", expected=str(checkpoint.size), found=str(head.log.size)
        )
    require_same_hash(head.root, part.root(), "the root of the index")

    return part


def _require_same_entries(key: str, in_log: KeySummary, in_dossier: KeySummary) -> None:
    """Require the dossier to hold all entries under an index key, or the newest if they are only counted.

    Routine statements such as a hub's traffic are only counted (`index.COUNTED`). `acts` is the number of
    entries under the key, and `last` is the log index of the newest.
    """
    agree = in_log.last == in_dossier.last if is_counted(key) else in_log == in_dossier
    if not agree:
        raise InconsistentError(
            f"entries about {key[:90]} are missing, or others were added",
            code="left_out",
            expected=f"{in_log.acts}, the last at {in_log.last}",
            found=f"{in_dossier.acts}, the last at {in_dossier.last}",
        )


def _check_attachments(report: Report, dossier: Json) -> None:
    """Check that trusted statements name the dossier's weights, and each of its documents and openings.

    Nobody signs these parts of a dossier, so each is genuine only if a signed statement holds its digest. An
    opening is the salt and the data behind a commitment, which is a salted hash in the log.
    """
    trusted_entries = [entry for entry in report.entries if entry.trusted]
    # Each run of 64 hex digits in a payload counts as a named digest, whatever its field.
    named_digests: set[bytes] = set()
    for entry in trusted_entries:
        named_digests.update(_HEX_DIGEST.findall(entry.envelope.payload))

    with report.checking("weights"):
        _check_weights(dossier["weights"], trusted_entries, named_digests)

    for digest, content in mapping(dossier["documents"], what="documents").items():
        with report.checking(f"document {digest[:80]}"):
            _check_document(digest, content, named_digests)

    for number, opening in enumerate(items(dossier["openings"], what="openings")):
        with report.checking(f"opening {number}"):
            _check_opening(opening, named_digests)


def _check_weights(weights: Any, trusted_entries: list[Entry], named_digests: set[bytes]) -> None:
    """Check that the weights are the subject of a trusted statement.

    Being named is not enough, since statements also name the digests of documents and of other entries.
    """
    digest = _require_named(weights, "weights", named_digests)

    for entry in trusted_entries:
        if any(subject.digest.value == digest for subject in entry.statement.subjects):
            return
    raise NotIncludedError("no statement is about these weights", found=weights)


def _check_document(digest: str, content: Any, named_digests: set[bytes]) -> None:
    """Check that a document has the digest under which it is filed, and that a statement names that."""
    computed = hashlib.sha256(binary(content, what="a document")).digest()
    expected = _require_named(digest, "document", named_digests)
    require_same_hash(expected, computed, "the document")


def _check_opening(value: Any, named_digests: set[bytes]) -> None:
    """Check that an opening's salt, label and data give a commitment that a statement names."""
    opening = fields(value, "commitment", "data", "label", "salt", what="an opening")
    label = text(opening["label"], what="label")
    data = binary(opening["data"], what="data")
    salt = binary(opening["salt"], what="salt")

    computed = commit(salt, label, data)
    expected = _require_named(opening["commitment"], "commitment", named_digests)
    require_same_hash(expected, computed, label)


def _require_named(digest: Any, what: str, named_digests: set[bytes]) -> bytes:
    """Return the bytes of a digest `sha256:HEX`, whose hex digits must be among `named_digests`.

    Those are the digests in the dossier's trusted statements. Nobody vouches for any other.
    """
    algorithm, _, hex_digits = text(digest, what=what).partition(":")
    if algorithm != "sha256" or hex_digits.encode() not in named_digests:
        raise NotIncludedError(f"no statement names this {what}", found=repr(digest)[:90])
    return bytes.fromhex(hex_digits)
