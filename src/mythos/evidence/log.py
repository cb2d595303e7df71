"""The transparency log's single writer: it appends entries durably, and builds proofs for all of them.

    log = Log.open(folder, key, policy=policy)
    [place] = log.append([envelope.to_bytes()])     # acknowledged: the transaction is durable
    proof = log.inclusion(place.index, log.size)
    log.close()

Appends use group commit. An append commits at once if the log is idle; appends that arrive during a commit
share the next one, up to 256 entries. A single `append` may put up to 4,096 entries in one transaction.
Publishing and witnessing happen afterwards: see `mythos.evidence.publish`.
"""

from __future__ import annotations

import contextlib
import os
import threading
import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from hashlib import sha256
from itertools import zip_longest
from pathlib import Path
from typing import Final, Self

from mythos._base.bucket import TokenBucket
from mythos._base.files import lock, private_folder
from mythos.errors import (
    EvidenceError,
    InputError,
    KeyReusedError,
    LogCorruptError,
    LogError,
    LogFullError,
    LogLockedError,
    MythosError,
    QuotaError,
)
from mythos.evidence import policy as policies
from mythos.evidence.allowance import Allowance, fresh_signers, mark_row
from mythos.evidence.client import MAX_BATCH, Appended
from mythos.evidence.merkle import SIZE, Frontier, leaf_hash
from mythos.evidence.note import Checkpoint, Note, SigningKey
from mythos.evidence.policy import Entry, Policy, Trust
from mythos.evidence.predicates import PREDICATES
from mythos.evidence.statement import Envelope, check_size
from mythos.evidence.store import Connection, Head, IdempotentBatch, Store, connect
from mythos.evidence.tree import StoredTree
from mythos.evidence.trust_rotation import refuse_weakening
from mythos.evidence.weak_keys import refuse_weak_keys

GATHER: Final = 256
"""The most entries that are combined into one group commit."""

MAX_KEY: Final = 200


class Quota:
    """Limits entries per signing key. Only verified signatures count.

    A log with a quota also applies the limits of `mythos.evidence.allowance`.

    Args:
        per_minute: the rate, which is also the burst size.
        clock: monotonic seconds.
    """

    def __init__(self, per_minute: int = 600_000, clock: Callable[[], float] = time.monotonic) -> None:
        self.per_minute = per_minute
        self._clock = clock
        self._buckets = defaultdict[str, TokenBucket](lambda: TokenBucket.per_minute(self.per_minute))
        self._lock = threading.Lock()

    def take(self, wanted: Mapping[str, int]) -> None:
        """Count entries against their signers, all or none.

        Raises:
            QuotaError: a signer sent too many.
        """
        with self._lock:
            now = self._clock()
            for key in wanted:
                if self._buckets[key].level(now) < wanted[key]:
                    raise QuotaError(
                        "a signer exceeded its quota",
                        expected=f"at most {self.per_minute} entries a minute",
                        found=f"{wanted[key]} more by {key}",
                        advice="Wait a minute, or raise the log's quota.",
                    )
            for key, count in wanted.items():
                self._buckets[key].take(now, count)


class _Request:
    """One call to `append`, waiting to be committed."""

    __slots__ = (
        "admitted",
        "after",
        "before",
        "caller_key",
        "digest",
        "done",
        "entries",
        "error",
        "first",
        "key",
        "marks",
        "restored",
        "roots",
    )

    def __init__(
        self, entries: Sequence[bytes], caller_key: str, scoped: str, restored: bool = False
    ) -> None:
        self.restored = restored
        self.entries = [(data, leaf_hash(check_size(data))) for data in entries]
        self.digest = sha256(b"".join(leaf for _, leaf in self.entries)).digest()
        self.caller_key = caller_key or self.digest.hex()
        self.key = scoped or self.digest.hex()
        self.before: Trust | None = None
        self.after: Trust | None = None
        self.roots: list[int] = []
        self.admitted: list[Entry] = []
        self.marks: dict[str, int] = {}
        self.done = False
        self.first = 0
        self.error: MythosError | None = None

    def appended(self) -> list[Appended]:
        size = self.first + len(self.entries)
        return [Appended(self.first + i, leaf, size) for i, (_, leaf) in enumerate(self.entries)]


def _check_new(entry: Entry, trust: Trust | None) -> None:
    """Refuse what readers tolerate only because a log cannot drop an entry (protocol 6.1).

    Raises:
        MalformedError: the predicate cannot be read, or it is a trust root that adds a weak key.
        NotTrustedError: it is a trust root that weakens a protection without consent.
    """
    if entry.act in PREDICATES:
        PREDICATES[entry.act].of(entry.statement)

    if entry.act == "trust-root":
        after = Trust.parse(entry.statement.predicate)
        refuse_weak_keys(after, trust)
        if trust is not None:
            refuse_weakening(trust, after, entry.signers)


class Log:
    """An append-only log in a folder. Made by `open`; safe to use from several threads.

    `committed` is called after every commit, by the thread that made it.
    """

    def __init__(
        self,
        store: Store,
        key: SigningKey,
        policy: Policy | None,
        quota: Quota | None,
        lock: int,
        keys: Callable[[], Sequence[SigningKey]] | None = None,
    ) -> None:
        self.key = key
        self._keys = keys
        self.policy = policy
        self._store = store
        self._quota = quota
        self._lock: int | None = lock
        self._stopped = ""
        self.committed: Callable[[], None] = lambda: None
        self._commit = threading.Lock()
        self._waiting: deque[_Request] = deque()
        head = store.head()
        self.tree = StoredTree(store, 0 if head is None else head.size)
        self._frontier = Frontier() if head is None else Frontier.unpack(head.size, head.edge)
        self._checkpoint = self._sign(self._frontier) if head is None else Note.parse(head.checkpoint)
        self.trust: Trust | None = None
        for index in store.roots():
            if policy is not None:
                _, self.trust = policies.admit(policy, self.trust, index, self.entries(index, index + 1)[0])
        self.key = self._key_for(self.trust)
        self._check(head)
        self._checkpoint = self._sign(self._frontier)

        self._allowance: Allowance | None = None
        if quota is not None and policy is not None:
            self._allowance = Allowance(store, quota._clock)  # noqa: SLF001  # pyright: ignore[reportPrivateUsage]
            with contextlib.suppress(LogFullError):  # A log on a full disk must still serve its readers.
                self._allowance.mark_earlier_entries(self.size)

    @classmethod
    def open(
        cls,
        folder: Path,
        key: SigningKey,
        *,
        policy: Policy | None,
        quota: Quota | None = None,
        open_database: Callable[[Path], Connection] = connect,
        keys: Callable[[], Sequence[SigningKey]] | None = None,
    ) -> Self:
        """Open or create the log in `folder`, as its only writer.

        Args:
            folder: made with mode 0700 when it does not exist.
            key: the log's key; its name is the origin.
            policy: lists the root keys that may sign the first entry; every later entry is checked against
                the trust root. With `None` any bytes are accepted, and the caller must check them.
            quota: the rate limit per signing key, or `None` for no limit.
            open_database: how to open SQLite.
            keys: returns all of the log's keys. The one that the trust root names signs checkpoints. If that
                one is lost, `key` signs, so that a new trust root that names `key` can be appended.

        Raises:
            LogLockedError: another process is the writer.
            LogCorruptError: the database contradicts itself or the key.
        """
        private_folder(folder)
        try:
            lock_fd = lock(folder / "lock")
        except BlockingIOError as error:
            raise LogLockedError(
                f"another process writes the log in {folder}",
                advice="Send entries to its service (--log ADDRESS), or stop it first.",
            ) from error
        try:
            return cls(Store(folder / "log.db", open_database), key, policy, quota, lock_fd, keys)
        except BaseException:
            os.close(lock_fd)
            raise

    def close(self) -> None:
        """Finish the running commit and give up the lock; what was acknowledged is already durable."""
        with self._commit:
            self._stopped = self._stopped or "the log is closed"
            self._store.close()

            if self._lock is not None:  # Its number can belong to another file once it is closed.
                os.close(self._lock)
                self._lock = None

    @property
    def size(self) -> int:
        """How many entries are acknowledged."""
        return self._frontier.size

    @property
    def checkpoint(self) -> Note:
        """The committed checkpoint, signed by the log alone."""
        return self._checkpoint

    def append(self, entries: Sequence[bytes], key: str = "") -> list[Appended]:
        """Append entries in one transaction; on return they are durable.

        Args:
            entries: 1 to 4,096 exact envelopes, each at most 65,535 bytes.
            key: an idempotency key, scoped to the entries' signers. The same key with the same bytes returns
                the same indices, whether or not the first call finished. Default: derived from the bytes.

        Raises:
            KeyReusedError: the key was already used for different bytes.
            EvidenceError: an entry is refused; none of these entries was appended.
            LogFullError, LogError: the database could not commit.
        """
        if not 0 < len(entries) <= MAX_BATCH or len(key) > MAX_KEY:
            raise InputError(
                "invalid batch",
                expected=f"1 to {MAX_BATCH} entries, a key of at most {MAX_KEY} characters",
                found=f"{len(entries)} entries, a key of {len(key)} characters",
            )
        request = _Request(entries, key, self._scoped(entries, key))
        if not self._already_committed(request):
            self._admit(request, self.trust)
            self._waiting.append(request)
            while not request.done:
                with self._commit:
                    if not request.done:
                        self._commit_waiting()
        if request.error is not None:
            raise request.error
        return request.appended()

    def take_back(self, entries: Sequence[bytes]) -> None:
        """Append entries that were lost in a restore, in order, each with its default idempotency key.

        Raises:
            EvidenceError: an entry is refused; nothing was appended.
            LogError: a commit failed. Earlier entries remain, and the rest can be retried.
        """
        requests = [_Request([data], "", "", restored=True) for data in entries]
        seen = set[str]()
        trust = self.trust
        for at, request in enumerate(requests, self.size):
            self._admit(request, trust)
            trust = request.after
            if request.key in seen or self._store.keyed(request.key) is not None:
                # The log contained these bytes twice. Under either old key, this would count as a retry.
                request.key = request.caller_key = f"{request.key} at {at}"
            seen.add(request.key)
        for start in range(0, len(requests), GATHER):
            group = requests[start : start + GATHER]
            with self._commit:
                self._waiting.extend(group)
                while self._waiting:
                    self._commit_waiting()
            for request in group:
                if request.error is not None:
                    raise request.error

    def entries(self, start: int, end: int) -> list[bytes]:
        """The exact bytes of entries `start` to `end` (exclusive).

        Raises:
            LogCorruptError: the bytes of an entry are not those that were committed.
        """
        end = max(start, min(end, self.size))
        entries = self._store.entries(start, end)
        committed = self.tree.subtree(0, start, end)
        if b"".join(map(leaf_hash, entries)) != committed:
            leaves = [committed[at : at + SIZE] for at in range(0, len(committed), SIZE)]
            pairs = enumerate(zip_longest(map(leaf_hash, entries), leaves, fillvalue=b""), start)
            index, leaf = next((index, leaf) for index, (data, leaf) in pairs if data != leaf)
            raise LogCorruptError(
                f"entry {index} is not what was committed",
                expected=f"leaf hash {leaf.hex()[:16]}…",
                advice="Stop the log; restore log.db from a backup no older than the last cosigned head.",
            )
        return entries

    def inclusion(self, index: int, size: int) -> list[bytes]:
        """The inclusion proof of an entry in the tree of the first `size` entries."""
        return self.tree.inclusion(index, size)

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """The proof that the tree of `size2` only appends to that of `size1`."""
        return self.tree.consistency(size1, size2)

    def checkpoint_at(self, size: int) -> Note:
        """Return the signed checkpoint for the first `size` entries. The result is deterministic."""
        return Checkpoint(self.key.name, size, self.tree.root(size)).sign(self.key)

    @property
    def store(self) -> Store:
        """The database, for the publisher."""
        return self._store

    @property
    def stopped(self) -> str:
        """Why the log refuses further entries; empty while it accepts them."""
        return self._stopped

    def stop(self, reason: str) -> None:
        """Refuse further entries, because a witness has seen a checkpoint that this log does not have."""
        self._stopped = reason

    def _key_for(self, trust: Trust | None) -> SigningKey:
        if trust is None or self._keys is None or trust.log == self.key.verify_key:
            return self.key
        with contextlib.suppress(MythosError, OSError):  # a commit must not fail over a key file
            return next((key for key in self._keys() if key.verify_key == trust.log), self.key)
        return self.key

    def _sign(self, frontier: Frontier, key: SigningKey | None = None) -> Note:
        return Checkpoint(self.key.name, frontier.size, frontier.root()).sign(key or self.key)

    def _check(self, head: Head | None) -> None:
        """Check that frontier, leaves and checkpoint agree. A mismatch means damage or the wrong key."""
        if self.tree.size != self._frontier.size or self.tree.root() != self._frontier.root():
            raise LogCorruptError(
                "the log's entries and its head differ",
                expected=f"{self._frontier.size} entries, root {self._frontier.root().hex()}",
                found=f"{self.tree.size} entries, root {self.tree.root().hex()}",
            )
        own = self._sign(self._frontier)
        replaced = self._keys is not None and self._checkpoint.text == own.text
        if head is not None and head.checkpoint != str(own) and not replaced:
            raise LogCorruptError(
                "the stored checkpoint does not match this key and tree",
                expected=self.key.id,
                found=", ".join(s.id for s in self._checkpoint.signatures),
                advice="Use the key with which the log was made.",
            )

    def _scoped(self, entries: Sequence[bytes], key: str) -> str:
        """Scope an idempotency key to its signers, so that nobody can use up another signer's key."""
        if not key or self.policy is None:
            return key
        signers = {name for data in entries for name in Envelope.parse(data).signers}
        return sha256("\n".join([*sorted(signers), key]).encode()).hexdigest()

    def _already_committed(self, request: _Request) -> bool:
        stored = self._store.keyed(request.key)
        if stored is None and request.caller_key != request.key:
            unscoped = self._store.keyed(request.caller_key)  # stored before keys were scoped
            stored = unscoped if unscoped is not None and unscoped.digest == request.digest else None
        if stored is None:
            return False
        if stored.digest != request.digest:
            raise KeyReusedError(
                "the idempotency key was already used for different bytes",
                found=request.caller_key[:80],
                advice="Use a new key for new entries.",
            )
        request.first = stored.first
        request.done = True
        return True

    def _admit(self, request: _Request, trust: Trust | None) -> None:
        """Check a request's entries in order against `trust`, recording the trust before and after."""
        request.before = trust
        request.roots = []
        request.admitted = []

        for i, (data, _) in enumerate(request.entries):
            if self.policy is None:
                break
            try:
                entry, after = policies.admit(self.policy, trust, -1, data)
            except EvidenceError:
                if request.restored and not policies.is_newer_root(trust, data):
                    continue  # witnesses may have cosigned it, and readers ignore it
                raise

            if not request.restored:
                _check_new(entry, trust)
            request.admitted.append(entry)
            if after is not trust:
                request.roots.append(i)
            trust = after

        request.after = trust

    def _commit_waiting(self) -> None:
        """Commit the oldest requests together. The caller holds the commit lock."""
        requests: list[_Request] = []
        count = 0
        trust = self.trust
        keys = set[str]()
        while self._waiting and (not requests or count + len(self._waiting[0].entries) <= GATHER):
            request = self._waiting[0]
            if request.key in keys:
                break
            self._waiting.popleft()
            try:
                if self._stopped:
                    raise LogError("the log is not accepting entries", found=self._stopped)
                if self._already_committed(request):
                    continue
                if request.before is not trust:
                    self._admit(request, trust)
                if not self._mark(request, keys):
                    self._waiting.appendleft(request)
                    break
                self._apply_limits(request)
            except MythosError as error:
                request.error = error
                request.done = True
            if request.done:
                continue
            request.first = self.size + count
            count = count + len(request.entries)
            trust = request.after
            keys.update([request.key], request.marks)
            requests.append(request)
        if requests:
            self._write(requests, trust)

    def _mark(self, request: _Request, uncommitted_keys: set[str]) -> bool:
        """Find a request's new marks. Return False if it must wait for the commit of one of them."""
        is_complete = len(request.admitted) == len(request.entries)  # A restored entry may be unreadable.
        if self._allowance is not None and is_complete:
            request.marks = self._allowance.new_marks(request.admitted)

        return uncommitted_keys.isdisjoint(request.marks)

    def _apply_limits(self, request: _Request) -> None:
        """Answer a request that only repeats entries with their place, and charge any other to its signers.

        Raises:
            QuotaError: it exceeds a limit.
        """
        if self._allowance is None or self._quota is None or request.restored:
            return

        # Protocol 6.1: no limit refuses a trust root that comes into force.
        if len(request.roots) == len(request.entries):
            return

        signers = Counter[str]()
        for entry in request.admitted:
            signers.update(fresh_signers(entry, request.marks))

        if not signers:
            request.first = self._allowance.earlier_place(request.admitted)
            request.done = True
            return

        self._quota.take(signers)
        self._allowance.charge(request.admitted, request.marks)

    def _write(self, requests: list[_Request], trust: Trust | None) -> None:
        entries = [entry for request in requests for entry in request.entries]
        frontier = self._frontier.copy()
        for _, leaf in entries:
            frontier.append(leaf)
        key = self.key if trust is self.trust else self._key_for(trust)
        try:
            checkpoint = self._sign(frontier, key)
        except MythosError as error:  # the PKCS#11 token is missing; every waiting caller may retry
            for request in requests:
                request.error = LogError(error.message, code=error.code)
                request.done = True
            return
        growth = self.tree.grown([leaf for _, leaf in entries])

        keys = [IdempotentBatch(r.key, r.digest, r.first, len(r.entries)) for r in requests]
        for request in requests:
            for mark, position in request.marks.items():
                data, _ = request.entries[position]
                keys.append(mark_row(mark, request.first + position, data))

        try:
            self._store.commit(
                self.size,
                entries,
                keys,
                [r.first + i for r in requests for i in r.roots],
                Head(frontier.size, frontier.pack(), str(checkpoint)),
                growth.tiles,
            )
        except LogError as error:
            if not isinstance(error, LogFullError):
                self._stopped = f"the last commit failed: {error}; open the log again"
            for request in requests:
                request.error = error
                request.done = True
            return
        self.tree.adopt(growth)
        self._frontier = frontier
        self._checkpoint = checkpoint
        self.trust = trust
        self.key = key
        for request in requests:
            request.done = True
        self.committed()
