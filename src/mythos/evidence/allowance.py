"""Bound what each signer can make the log's readers keep (protocol 6.1).

A log cannot drop an entry, and every release service holds the statements in memory. So the log takes no
request that only repeats signatures, which anybody could send, and gives each signing key an allowance of
bytes. Only a key's holder can spend what its own statements need.

What the log must remember for this are *marks*. They are rows in its table of idempotency keys, written in
the same transaction as their entries.
"""

from __future__ import annotations

import contextlib
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Sequence
from hashlib import sha256
from typing import Final

from mythos._base.bucket import TokenBucket
from mythos.errors import EvidenceError, QuotaError
from mythos.evidence.index import traffic_of
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.policy import Entry
from mythos.evidence.predicates import PREDICATES, Approval, Derivation, Grant, Revocation, TrainingCompute
from mythos.evidence.statement import Envelope
from mythos.evidence.store import IdempotentBatch, Store
from mythos.units import Digest

BYTES_PER_DAY: Final = 32 << 20
"""The allowance of one key. It refills evenly, and can be spent at once."""

_SECONDS_PER_DAY: Final = 86_400
_TRAFFIC_KEY_BYTES: Final = 512
"""What a new key of the index costs. Of a hub's traffic, readers keep only a count under each such key."""

_RESERVED: Final = frozenset({Revocation.NAME, TrainingCompute.NAME, Derivation.NAME})
"""Kinds with an allowance of their own, so that a key's other statements cannot crowd them out."""

_PASSED_ON: Final = "passed on"
"""The allowance for repeats, and for messages such as renewals, which whoever received them can send here."""

_SHORT_REVOCATION_BYTES: Final = 2_048
"""A signer can make any number of requests revocable, so only a short revocation of each is free."""

_PAGE: Final = 4_096


class Allowance:
    """Decides whether the log takes verified entries. The log calls it under its commit lock."""

    def __init__(self, store: Store, clock: Callable[[], float]) -> None:
        self._store = store
        self._clock = clock
        self._buckets = defaultdict[tuple[str, str], TokenBucket](
            lambda: TokenBucket(BYTES_PER_DAY, _SECONDS_PER_DAY / BYTES_PER_DAY)
        )
        self._traffic_keys: set[str] = set()
        self._largest_compute = Counter[str]()

    def new_marks(self, entries: Sequence[Entry]) -> dict[str, int]:
        """Return the marks of these entries that the log lacks, each with the position of its entry."""
        positions: dict[str, int] = {}
        for position, entry in enumerate(entries):
            for mark in _marks(entry):
                positions.setdefault(mark, position)

        return {mark: position for mark, position in positions.items() if self._store.keyed(mark) is None}

    def earlier_place(self, entries: Sequence[Entry]) -> int:
        """Return the index from which the log holds exactly these entries, whose signatures are all known.

        Raises:
            QuotaError: it does not hold them in this form and order.
        """
        leaves = [entry.leaf for entry in entries]

        # An entry that was sent again with later ones stands in a row with those.
        for position in {0, len(entries) - 1}:
            _, signature = entries[position].envelope.signatures[0]
            mark = self._store.keyed(_signature_mark(signature))
            first = mark.first - position if mark else -1
            if first >= 0 and self._store.leaves(first, first + len(leaves)) == leaves:
                return first

        raise QuotaError(
            "the log holds these statements already, and takes no request that only repeats them",
            advice="Send each entry by itself to learn its index.",
        )

    def charge(self, entries: Sequence[Entry], new_marks: Collection[str]) -> None:
        """Charge the entries of one request to their signers, all or none.

        Raises:
            QuotaError: a signer's allowance is spent.
        """
        costs = self._costs(entries, new_marks)

        now = self._clock()
        for (signer, kind), cost in costs.items():
            bucket = self._buckets[signer, kind]
            if cost > bucket.level(now):
                raise QuotaError(
                    "a signer has spent its allowance of the statements that every reader must keep",
                    expected=f"at most {BYTES_PER_DAY >> 20} MiB a day",
                    found=f"{cost} more bytes by {signer}",
                    advice=f"Wait {bucket.wait_time(now, cost):.0f} s. With a longer lease, a hub logs less.",
                )

        for account, cost in costs.items():
            self._buckets[account].take(now, cost)

        for entry in entries:
            self._traffic_keys.update(traffic_of(entry.envelope.payload) or ())
            for signer in entry.signers:
                self._largest_compute[signer] = max(self._largest_compute[signer], _compute_of(entry))

    def _costs(self, entries: Sequence[Entry], new_marks: Collection[str]) -> Counter[tuple[str, str]]:
        """Return the bytes that each signer owes, by the allowance that they come from."""
        unseen_marks = set(new_marks)
        new_signers: list[list[str]] = []
        for entry in entries:
            new_signers.append(fresh_signers(entry, unseen_marks))
            unseen_marks.difference_update(_marks(entry))

        # A sender that retries may repeat some entries beside new ones. It pays for those too.
        senders = {signer for signers in new_signers for signer in signers}

        costs = Counter[tuple[str, str]]()
        counted_keys: set[str] = set()
        for entry, signers in zip(entries, new_signers, strict=True):
            if len(entries) == 1 and self._is_never_refused(entry, new_marks):
                continue

            cost = len(entry.data)
            traffic_keys = traffic_of(entry.envelope.payload)
            if traffic_keys is not None:
                new_keys = set(traffic_keys) - self._traffic_keys - counted_keys
                counted_keys |= new_keys
                cost = sum(max(len(key), _TRAFFIC_KEY_BYTES) for key in new_keys)

            kind = entry.act if entry.act in _RESERVED else ""
            is_statement = entry.act in PREDICATES or traffic_keys is not None
            if not signers or not is_statement:
                kind = _PASSED_ON

            for signer in signers or senders:
                costs[signer, kind] += cost

        return costs

    def _is_never_refused(self, entry: Entry, new_marks: Collection[str]) -> bool:
        """Tell whether an entry is its signer's first revocation of a known target, or its largest figure."""
        if entry.act == Revocation.NAME:
            target = entry.statement.predicate["grant"]
            is_known = self._store.keyed(_target_mark(target)) is not None
            is_short = len(entry.data) <= _SHORT_REVOCATION_BYTES
            return is_known and is_short and _revocation_mark(entry) in new_marks

        return _compute_of(entry) > self._largest_compute[entry.signers[0]]

    def mark_earlier_entries(self, size: int) -> None:
        """Mark the signatures of the entries that an earlier release logged. It resumes if interrupted."""
        start = size
        while start > 0 and not self._is_marked(self._store.entries(start - 1, start)[0]):
            start = max(0, start - _PAGE)

        for page_start in range(start, size, _PAGE):
            entries = self._store.entries(page_start, min(size, page_start + _PAGE))
            self._store.add_marks(
                [
                    mark_row(mark, index, data)
                    for index, data in enumerate(entries, page_start)
                    for mark in _signature_marks_in(data)
                ]
            )

    def _is_marked(self, data: bytes) -> bool:
        return any(self._store.keyed(mark) for mark in _signature_marks_in(data))


def fresh_signers(entry: Entry, new_marks: Collection[str]) -> list[str]:
    """Return those signers of an entry whose signatures the log has not seen before."""
    signatures = dict(entry.envelope.signatures)
    return [signer for signer in entry.signers if _signature_mark(signatures[signer]) in new_marks]


def mark_row(mark: str, index: int, data: bytes) -> IdempotentBatch:
    """Return the row that stores a mark of the entry at this index."""
    return IdempotentBatch(mark, sha256(leaf_hash(data)).digest(), index, 1)


def _marks(entry: Entry) -> list[str]:
    """Return the marks of an entry: its verified signatures, and what it revokes or makes revocable."""
    signatures = dict(entry.envelope.signatures)
    marks = [_signature_mark(signatures[signer]) for signer in entry.signers]

    if entry.act == Grant.NAME:
        marks.append(_target_mark(Digest(entry.leaf)))
    elif entry.act == Approval.NAME:
        marks.append(_target_mark(entry.statement.predicate.get("request")))
    elif entry.act == Revocation.NAME:
        marks.append(_revocation_mark(entry))

    return marks


def _signature_marks_in(data: bytes) -> list[str]:
    with contextlib.suppress(EvidenceError):  # A log that was restored from its tiles may hold anything.
        return [_signature_mark(signature) for _, signature in Envelope.parse(data).signatures]
    return []


def _signature_mark(signature: bytes) -> str:
    return f"signature {sha256(signature).hexdigest()[:32]}"


def _target_mark(target: object) -> str:
    return f"target {target}"


def _revocation_mark(entry: Entry) -> str:
    return f"revocation {entry.signers[0]} {entry.statement.predicate.get('grant')}"


def _compute_of(entry: Entry) -> int:
    """Return the largest number of operations that an entry states, or 0 for another kind of statement."""
    if entry.act != TrainingCompute.NAME:
        return 0

    compute = TrainingCompute.of(entry.statement)
    return max(compute.model_flop, compute.executed_flop or 0)
