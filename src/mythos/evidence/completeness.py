"""Check that a dossier contains every log entry about its model, using the index that approvers signed."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final, Self, cast

from mythos.evidence.canonical_json import Json, binary, fields, integer, items, text
from mythos.evidence.index import (
    NOTHING,
    UNREAD,
    KeySummary,
    field_text,
    index_leaf,
    name_of,
    payload_of,
    read_statement,
    type_of,
)
from mythos.evidence.merkle import joint_root, leaf_hash
from mythos.evidence.note import Note, encode64
from mythos.evidence.statement import Statement
from mythos.evidence.trust import Trust
from mythos.proof_errors import MalformedError, NotIncludedError, QuorumError

MIN_INDEX_SIGNERS: Final = 2
"""How many organisations must sign an index before it is trusted to be complete."""


INDEX_SIGNER_ACTS: Final = ("approval", "audit")
"""A key that may sign one of these statements may sign an index."""


_KEYS_OF_EVERY_MODEL: Final = ("directive", "screening-disposition", "trust-root", UNREAD)


def keys_about(weights: str, entries: Iterable[bytes]) -> set[str]:
    """Return the index keys that concern a model, according to these entries.

    They are the digests of the model, of weights derived from it, of their grants and of their training data.
    To these come the keys of the hubs' traffic statements, and the keys that concern every model.

    A dossier must account for every entry under these keys. Its writer and its verifier both compute them.
    """
    statements = _statements_by_name(entries, ("derivation", "grant", "training-run"))
    family = _with_descendants(weights, statements["derivation"].values())

    keys = {*_KEYS_OF_EVERY_MODEL, *family}
    for member in family:
        keys.add(f"receipt-batch {member}")
        keys.add(f"usage {member}")

    for training_run in statements["training-run"].values():
        if not family.isdisjoint(_subject_digests(training_run)):
            datasets = _list_field(training_run.predicate, "datasets")
            keys.update(str(dataset) for dataset in datasets)

    for entry, grant in statements["grant"].items():
        if field_text(grant.predicate, "request", "weights") in family:
            hub = field_text(grant.predicate, "request", "hub", "name")
            keys.add(f"sha256:{leaf_hash(entry).hex()}")  # other statements name a grant by its leaf
            keys.add(f"decision-root {hub}")

    return keys


def _statements_by_name(entries: Iterable[bytes], names: Iterable[str]) -> dict[str, dict[bytes, Statement]]:
    """Parse the well-formed statements with these names. The result is keyed by name, and then by entry."""
    statements: dict[str, dict[bytes, Statement]] = {name: {} for name in names}

    for entry in entries:
        payload = payload_of(entry)
        name = name_of(type_of(payload))
        if name not in statements:
            continue

        statement = read_statement(payload)
        if statement is not None:
            statements[name][entry] = statement

    return statements


def _with_descendants(weights: str, derivations: Iterable[Statement]) -> set[str]:
    """Return the digest of these weights, and of all that were derived from them in any number of steps."""
    children: dict[str, set[str]] = {}
    for derivation in derivations:
        for parent in _list_field(derivation.predicate, "parents"):
            parent_digest = field_text(parent, "weights")
            children.setdefault(parent_digest, set()).update(_subject_digests(derivation))

    family = {weights}
    unvisited = [weights]
    while unvisited:
        new_members = children.get(unvisited.pop(), set()) - family
        family.update(new_members)
        unvisited.extend(new_members)
    return family


def _subject_digests(statement: Statement) -> list[str]:
    """Return the digests of a statement's subjects as text."""
    return [str(subject.digest) for subject in statement.subjects]


def _list_field(predicate: Json, name: str) -> list[Any]:
    """Return a field that should be a list, or an empty list if it is anything else.

    A log cannot drop a malformed entry, so raising an error here would spoil every later dossier.
    """
    value = predicate.get(name)
    return cast("list[Any]", value) if isinstance(value, list) else []


@dataclass(frozen=True, slots=True)
class IndexProof:
    """Some leaves of an index with `size` keys, by position, and the hashes of the subtrees between them.

    It proves what the signed index lists under the keys of one model, without the rest of the index.
    """

    size: int
    shown: Mapping[int, tuple[str, KeySummary]]
    hashes: tuple[bytes, ...]

    @classmethod
    def parse(cls, value: Any) -> Self:
        """Parse the JSON object in a dossier.

        Raises:
            MalformedError: other fields or types, or keys out of order.
        """
        document = fields(value, "hashes", "shown", "size", what="the index")

        shown: dict[int, tuple[str, KeySummary]] = {}
        for item in items(document["shown"], what="shown"):
            row = fields(item, "acts", "chain", "key", "last", "place", what="a key")
            summary = KeySummary(
                acts=integer(row["acts"], what="acts"),
                last=integer(row["last"], what="last"),
                chain=text(row["chain"], what="chain"),
            )
            key = text(row["key"], what="key")
            place = integer(row["place"], what="place")
            shown[place] = (key, summary)

        # `find` searches by bisection and proves absence from neighbours, so keys and places must ascend.
        keys = [key for key, _ in shown.values()]
        keys_out_of_order = any(earlier >= later for earlier, later in pairwise(keys))
        if list(shown) != sorted(shown) or keys_out_of_order:
            raise MalformedError("the keys of the index are out of order")

        encoded_hashes = items(document["hashes"], what="hashes")
        hashes = tuple(binary(encoded, what="a hash") for encoded in encoded_hashes)
        return cls(integer(document["size"], what="size"), shown, hashes)

    def to_json(self) -> Json:
        """Return the JSON object for a dossier."""
        rows = [
            {"acts": summary.acts, "chain": summary.chain, "key": key, "last": summary.last, "place": place}
            for place, (key, summary) in self.shown.items()
        ]
        hashes = [encode64(subtree_hash) for subtree_hash in self.hashes]
        return {"hashes": hashes, "shown": rows, "size": self.size}

    def root(self) -> bytes:
        """Compute the root of the whole index. Raises `NotIncludedError` if leaves and hashes do not fit."""
        leaves = {place: index_leaf(key, summary) for place, (key, summary) in self.shown.items()}
        return joint_root(leaves, self.size, self.hashes)

    def find(self, key: str) -> KeySummary:
        """Return the summary under a key, or `NOTHING` if its neighbours prove that it is absent.

        Raises:
            NotIncludedError: this part of the index proves neither presence nor absence.
        """
        places = list(self.shown)
        shown_keys = [shown_key for shown_key, _ in self.shown.values()]
        position = bisect_left(shown_keys, key)

        if position < len(places) and shown_keys[position] == key:
            _, summary = self.shown[places[position]]
            return summary

        # The key is absent if the leaves before and after it are adjacent, or if it is beyond an end.
        place_before = places[position - 1] if position > 0 else -1
        place_after = places[position] if position < len(places) else self.size
        if place_after != place_before + 1:
            raise NotIncludedError("the index proof does not cover this key", found=key[:100])
        return NOTHING


def judges(note: Note, trust: Trust) -> list[str]:
    """Return the sorted names of the organisations that signed an index header with a key that may do so.

    A verifier sees only a part of the log, so it relies on these organisations for the index being complete.

    Raises:
        BadSignatureError: a known key's signature is over another text.
        QuorumError: fewer than two organisations signed.
    """
    organisations: set[str] = set()
    for signature in note.verified(trust.keys.values()):
        if any(trust.may([signature.id], act) for act in INDEX_SIGNER_ACTS):
            organisations.add(trust.organisations[signature.id])

    names = sorted(organisations)
    if len(names) < MIN_INDEX_SIGNERS:
        raise QuorumError(
            "too few organisations signed that no entry is left out",
            expected=f"{MIN_INDEX_SIGNERS} with a key for {' or '.join(INDEX_SIGNER_ACTS)}",
            found=", ".join(names) or "none",
        )
    return names
