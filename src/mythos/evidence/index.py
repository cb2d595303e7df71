"""The log's index: which entries mention a subject, so that a reader can be sure to have all of them.

Each index key lists the log entries that concern it:

    sha256:HEX                  each digest in a statement: of weights, of a grant, of a data set
    trust-root, directive       every trust root; every directive with its acknowledgements
    unread                      entries that might be revocations, but are malformed or of an unknown version
    screening-disposition       every decision about a screening case
    receipt-batch sha256:HEX, usage sha256:HEX, decision-root HUB
                                a hub's statements about its traffic, which are under no other key

For each key the index stores the number of entries, the position of the last, and a hash chain over all
positions. A reader who has some entries can therefore tell whether any is missing. The sorted keys are the
leaves of a Merkle tree. Approvers compute its root and sign it together with the checkpoint (`Head`).

    index = Index()
    index.add(7, payload_of(entry))
    index.head(checkpoint).sign(key)

All approvers must compute the same index, so a change of these rules needs a new version line in `Head`.
"""

from __future__ import annotations

import re
from binascii import a2b_base64
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from hashlib import sha256
from typing import Any, Final, NamedTuple, Self, cast

from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.merkle import leaf_hash, root
from mythos.evidence.note import Checkpoint, Note, SigningKey, decimal, decode64, encode64, sign_note
from mythos.evidence.statement import PREDICATE_BASE, Statement, predicate_type
from mythos.proof_errors import MalformedError, MythosError

TRAFFIC: Final = ("receipt-batch", "usage", "decision-root", "state-head")
"""Statements that a hub writes continuously about its traffic. No permission depends on them."""

COUNTED: Final = (*TRAFFIC, "screening-disposition")
"""Statements of which a dossier includes only the newest, and a count."""


UNREAD: Final = "unread"
"""The key of entries that might be revocations, but that this release cannot read."""

_KEYS_BY_KIND: Final = {
    "trust-root": "trust-root",
    "directive": "directive",
    "directive-acknowledgement": "directive",
    "screening-disposition": "screening-disposition",
}

_VERSION: Final = "mythos-index/v1"
_ENVELOPE_START: Final = b'{"payload":"'
_TYPE_FIELD: Final = b',"predicateType":"'
_HEX_RUN: Final = re.compile(rb"(?<![0-9a-f])[0-9a-f]{64}(?![0-9a-f])")


def is_counted(key: str) -> bool:
    """Tell whether a dossier includes only the newest entry under this key, and a count."""
    kind = key.partition(" ")[0]
    return kind in COUNTED


def payload_of(entry: bytes) -> bytes:
    """Extract the payload of a canonical envelope without parsing it. Undefined for other input.

    This is done for every entry of a log, so it has to be fast. Sorted keys put the payload first.
    """
    start = len(_ENVELOPE_START)
    try:
        end = entry.index(b'"', start)
        return a2b_base64(entry[start:end])
    except ValueError:
        # Protocol 14: an entry whose payload cannot be decoded has an empty statement.
        return b""


def type_of(payload: bytes) -> str:
    """Extract the predicate type of a canonical statement without parsing it. Undefined for other input.

    The last unescaped `,"predicateType":"` is the statement's own: after it comes the subject, whose parts
    have two other names, and a quote within a text is escaped.
    """
    start = payload.rfind(_TYPE_FIELD) + len(_TYPE_FIELD)
    end = payload.find(b'"', start)
    return payload[start:end].decode(errors="replace")


def name_of(kind: str) -> str:
    """Return the statement's name in a predicate type of any version, or "" if the type is not Mythos's."""
    if not kind.startswith(PREDICATE_BASE):
        return ""

    name, _, _ = kind.removeprefix(PREDICATE_BASE).rpartition("/v")
    return name


def traffic_of(payload: bytes) -> tuple[str, ...] | None:
    """Return the index keys of a hub's traffic statement, or `None` for any other statement.

    Traffic is what a hub logs continuously about its work (`TRAFFIC`). It is most of a log, and is only
    counted, so a statement is parsed only where its key needs that.
    """
    type_and_subjects = payload[payload.rfind(_TYPE_FIELD) :]
    keys = _traffic_keys_by_subject(type_and_subjects)
    if keys is None or len(keys) > 0:
        return keys

    # Protocol 14: a `decision-root` is listed under its hub, and under no key if it is not well formed.
    statement = read_statement(payload)
    if statement is None:
        return ()
    return (f"decision-root {field_text(statement.predicate, 'hub')}",)


@lru_cache(maxsize=1024)
def _traffic_keys_by_subject(type_and_subjects: bytes) -> tuple[str, ...] | None:
    """Return the keys that the end of a statement gives, which is the same in most of a hub's entries.

    The result is `None` if the statement is not traffic, and empty if its key depends on the predicate.
    """
    name = name_of(type_of(type_and_subjects))
    if name not in TRAFFIC:
        return None
    if name == "decision-root":
        return ()

    # Protocol 14: other traffic is listed only under its kind with each hex run from `predicateType` on.
    digests = _HEX_RUN.findall(type_and_subjects)
    return tuple(f"{name} sha256:{digest.decode()}" for digest in digests)


def keys_of(payload: bytes) -> set[str]:
    """Return the index keys under which a statement is listed.

    Digests are found by their form and not by their field, so statements of unknown kinds are listed too.
    """
    traffic_keys = traffic_of(payload)
    if traffic_keys is not None:
        return set(traffic_keys)

    # Protocol 14: any other entry is listed under each hex run in its statement, and some under their kind.
    keys = {f"sha256:{digest.decode()}" for digest in _HEX_RUN.findall(payload)}
    kind = type_of(payload)
    name = name_of(kind)
    if name in _KEYS_BY_KIND:
        keys.add(_KEYS_BY_KIND[name])

    # Protocol 14: a malformed statement, and a revocation of another version than 1, are also `unread`.
    is_unknown_revocation = name == "revocation" and kind != predicate_type(name)
    if read_statement(payload) is None or is_unknown_revocation:
        keys.add(UNREAD)

    return keys


def read_statement(payload: bytes) -> Statement | None:
    """Parse a statement, or return None if it is malformed."""
    try:
        return Statement.parse(payload)
    except MythosError:
        return None


def field_text(value: Any, *names: str) -> str:
    """Return the text of a nested field, or "None" if it is missing.

    A malformed statement must get a key too, and protocol 14 prescribes this word for it.
    """
    for name in names:
        value = cast("Json", value).get(name) if isinstance(value, dict) else None
    return str(value)


class KeySummary(NamedTuple):
    """The summary under one key: the number of entries, the last index, and a hash chain of all indices.

    Statements that are only counted (`COUNTED`) have no chain.
    """

    acts: int = 0
    last: int = 0
    chain: str = ""

    def plus(self, place: int) -> KeySummary:
        """Return a copy that also counts the entry at this index of the log.

        A reader computes the same chain over the entries that it was given, and so notices a missing one.
        """
        # Protocol 14: the new CHAIN is the hash of the previous one, a space and the entry's index.
        chain = sha256(f"{self.chain} {place}".encode()).hexdigest()
        return KeySummary(self.acts + 1, place, chain)


NOTHING: Final = KeySummary()
"""The summary of a key under which no entry is listed."""


class Index:
    """The index of a log. Add each entry once, in order."""

    def __init__(self, listed: Mapping[str, KeySummary] | None = None) -> None:
        self.listed = dict(listed or {})

    def copy(self) -> Index:
        """Return an independent copy."""
        return Index(self.listed)

    def add(self, place: int, payload: bytes) -> None:
        """Add the entry that has this statement, and stands at the index `place` of the log."""
        for key in keys_of(payload):
            if is_counted(key):
                self.count(place, key)
            else:
                self.listed[key] = self.listed.get(key, NOTHING).plus(place)

    def count(self, place: int, key: str) -> None:
        """Count an entry under a key of which a dossier includes only the newest."""
        earlier = self.listed.get(key, NOTHING)
        self.listed[key] = KeySummary(earlier.acts + 1, place)

    def head(self, log: Checkpoint) -> Head:
        """Return the header that an approver signs after reading the log up to this checkpoint."""
        # Protocol 14: the index's root is the Merkle root over the summaries, sorted by key.
        leaves = [index_leaf(key, summary) for key, summary in sorted(self.listed.items())]
        return Head(log, len(leaves), root(leaves))


def index_leaf(key: str, listed: KeySummary) -> bytes:
    """Return the leaf hash of one key in the index's tree."""
    return leaf_hash(canonical([key, *listed]))


@dataclass(frozen=True, slots=True)
class Head:
    """The index header: the claim that the index with this `root` covers the log up to checkpoint `log`."""

    log: Checkpoint
    keys: int
    root: bytes

    @classmethod
    def parse(cls, note_text: str) -> Self:
        """Read the text of a note; `Head.parse(head.text) == head`."""
        version, *lines = note_text.split("\n")

        # Five lines follow the version. The sixth item is the empty text after the last newline.
        if version != _VERSION or len(lines) != 6 or lines[-1]:
            raise MalformedError(
                "not an index header that this verifier can read", expected=_VERSION, found=version[:40]
            )

        # Protocol 14: then come the checkpoint's three lines, the number of keys, and the index's root.
        origin, log_size, log_root, key_count, index_root, _ = lines
        checkpoint = Checkpoint.parse(f"{origin}\n{log_size}\n{log_root}\n")
        return cls(checkpoint, decimal(key_count, what="keys"), decode64(index_root, what="root"))

    @property
    def text(self) -> str:
        """The text of the note."""
        return f"{_VERSION}\n{self.log.text}{self.keys}\n{encode64(self.root)}\n"

    def sign(self, key: SigningKey) -> Note:
        """Return the header as a note signed by one key."""
        return sign_note(key, self.text)
