"""Verify a receipt, which is the evidence for one answer of a hub.

    {"formatVersion":1, "kind":"receipt", "id":…,
     "leaf":{"id":…, "commitments":{LABEL:"sha256:…"}},       salted commitments of one answer
     "path":{"index","count","hashes"},    from the leaf to the root in the receipt-batch statement
     "batch":L, "trust":[L],               that statement, and every trust root; L: {"entry","index","proof"}
     "checkpoint":TEXT,                    to which those proofs lead
     "openings":{LABEL:{"salt":base64, "data":base64|null}}}  commitment = SHA-256(salt || LABEL || 0 || data)

A receipt proves that its trust roots are in the log. Only the whole log can show that no other trust root
removed a key.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from mythos.evidence.canonical_json import Json, binary, canonical, fields, integer, items, mapping, text
from mythos.evidence.merkle import leaf_hash, verify_inclusion
from mythos.evidence.note import Checkpoint
from mythos.evidence.policy import Entry, Policy
from mythos.evidence.statement import commit
from mythos.evidence.verify_common import (
    admit_entries,
    check_signatures,
    parse_checkpoint,
    parse_hashes,
    require_policy,
    require_same_hash,
)
from mythos.evidence.verify_report import Report
from mythos.proof_errors import MalformedError, NotIncludedError, NotTrustedError
from mythos.units import Digest

_FIELDS: Final = ("batch", "checkpoint", "formatVersion", "id", "kind", "leaf", "openings", "path", "trust")
_ADDED_BY_EDITORS: Final = re.compile(rb"\A\xef\xbb\xbf|\r?\n\Z")
"""A byte order mark at the start of a file, or a line end at its end."""


def check_receipt(
    report: Report, receipt: Json, policy: Policy | None, now: int, supplied: Mapping[str, bytes]
) -> None:
    """Make every check of a receipt, and write the results into the report.

    `supplied` holds the reader's own copy of the request or the answer, by the label of its commitment.
    """
    fields(receipt, *_FIELDS, what="the receipt")
    note, checkpoint = parse_checkpoint(report, text(receipt["checkpoint"], what="checkpoint"))
    policy = require_policy(policy)

    # The trust roots and the batch's statement are in the log that the checkpoint describes.
    trust_roots = items(receipt["trust"], what="trust")
    entries = [_included_entry(root, checkpoint) for root in trust_roots]
    batch_index, batch_bytes = _included_entry(receipt["batch"], checkpoint)
    entries.append((batch_index, batch_bytes))
    if len({index for index, _ in entries}) != len(entries):
        raise MalformedError("an entry is included twice")

    # The right parties signed those entries and the checkpoint.
    admit_entries(report, policy, sorted(entries))
    with report.checking("checkpoint"):
        check_signatures(report, note, checkpoint, policy, now)
    if len(report.entries) != len(entries):
        return  # An entry was refused, and the report already says why.
    batch = _trusted_batch(report.entries, batch_index)

    leaf = fields(receipt["leaf"], "commitments", "id", what="the leaf")
    if leaf["id"] != text(receipt["id"], what="id"):
        raise MalformedError("the receipt's id does not match its leaf", expected=repr(leaf["id"])[:80])
    commitments = mapping(leaf["commitments"], what="commitments")
    openings = mapping(receipt["openings"], what="openings")

    # The leaf is in the batch, and commits to what the receipt shows and to what the reader supplied.
    with report.checking("leaf"):
        _check_in_batch(leaf, receipt["path"], batch)
    for label in openings:
        with report.checking(f"opening {label[:40]}"):
            _check_opening(label, openings, commitments, batch)
    for label, data in supplied.items():
        with report.checking(label):
            _check_opening(label, openings, commitments, batch, supplied=data)


def _included_entry(value: Any, checkpoint: Checkpoint) -> tuple[int, bytes]:
    """Verify the inclusion proof of one entry of a receipt, and return the entry's index and bytes."""
    logged = fields(value, "entry", "index", "proof", what="a logged entry")
    entry = binary(logged["entry"], what="entry")
    index = integer(logged["index"], what="index")
    proof = parse_hashes(logged["proof"])

    verify_inclusion(leaf_hash(entry), index, checkpoint.size, proof, checkpoint.root)
    return index, entry


def _trusted_batch(entries: list[Entry], batch_index: int) -> Entry:
    """Return the entry at this index. It must be a trusted receipt batch, and the others trust roots.

    An entry is trusted if the trust root in force lets its signers sign its kind. The caller has made sure
    that `entries` has this index.
    """
    batch = next(entry for entry in entries if entry.index == batch_index)
    strays = [entry for entry in entries if entry is not batch and entry.act != "trust-root"]

    if strays or batch.act != "receipt-batch" or not batch.trusted:
        raise NotTrustedError("the receipt batch is not signed by an authorised key", found=str(batch.act))
    return batch


def _check_in_batch(leaf: Json, value: Any, batch: Entry) -> None:
    """Check that the receipt's path leads from its leaf to the root that the batch's statement names."""
    path = fields(value, "count", "hashes", "index", what="the path")
    predicate = batch.statement.predicate
    root = Digest.parse(text(predicate.get("root"), what="the batch's root")).value
    count = integer(path["count"], what="count")
    index = integer(path["index"], what="index")

    if predicate.get("count") != count:
        raise NotIncludedError("the batch has a different size", found=str(count))

    hashed_leaf = leaf_hash(canonical(leaf))
    proof = parse_hashes(path["hashes"])
    verify_inclusion(hashed_leaf, index, count, proof, root)


def _check_opening(
    label: str, openings: Json, commitments: Json, batch: Entry, supplied: bytes | None = None
) -> None:
    """Check the commitment with this label against the reader's copy of the data, and the receipt's.

    An opening is the salt of a commitment, and the data unless the receipt leaves it out. If there is neither
    copy, nothing is compared.
    """
    opening = fields(openings.get(label), "data", "salt", what=f"the opening of {label}")
    salt = binary(opening["salt"], what="salt")

    copies: list[bytes] = []
    if supplied is not None:
        copies.append(supplied)
    if opening["data"] is not None:
        copies.append(binary(opening["data"], what="data"))

    commitment_text = text(commitments.get(label), what=f"the commitment of {label}")
    commitment = Digest.parse(commitment_text).value
    if supplied is not None and commit(salt, label, supplied) != commitment:
        _refuse_if_reformatted(label, salt, supplied, commitment)
    for data in copies:
        require_same_hash(commitment, commit(salt, label, data), f"the commitment to this {label}")

    # The weights that answered must be among those that the logged batch names as its subjects.
    if label == "weights":
        subjects = [str(subject.digest).encode() for subject in batch.statement.subjects]
        if any(data not in subjects for data in copies):
            raise NotIncludedError("the batch is about other weights", found=repr(copies[0])[:90])


def _refuse_if_reformatted(label: str, salt: bytes, supplied: bytes, commitment: bytes) -> None:
    """Give a more helpful refusal if the reader's copy differs only by what an editor or a shell adds."""
    trimmed = _ADDED_BY_EDITORS.sub(b"", supplied)
    with_unix_line_ends = trimmed.replace(b"\r\n", b"\n")

    if any(commit(salt, label, data) == commitment for data in (trimmed, with_unix_line_ends)):
        raise NotIncludedError(
            f"the {label} differs only by line ends or a byte order mark",
            advice="Save its exact bytes, for example with `jq -j` or `printf %s`.",
        )
