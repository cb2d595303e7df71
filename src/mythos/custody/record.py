"""The log's custody statements, up to a checkpoint that at least two parties cosigned.

A `Record` is immutable. `follow` returns a new one with the statements (*acts*) that a monitor has read
since, after verifying each as the log itself did. Decisions about grants and releases read a record and
nothing else.

A log cannot drop an entry, so no single entry may make it unusable. A repeat, and an entry that the log
should have refused, are ignored. A statement that cannot be read can end only what its signer may end.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, Final, Generic, Self, TypeVar

from mythos.errors import EvidenceError, InconsistentError, MalformedError, NotTrustedError, QuorumError
from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.grants import (
    KINDS,
    GrantAct,
    GrantHistory,
    GrantStatus,
    RequestTerms,
    WitnessedTime,
    trust_at,
)
from mythos.evidence.merkle import Frontier, leaf_hash
from mythos.evidence.monitor import REPLACED, Reading, act_of
from mythos.evidence.note import Checkpoint, Note, VerifyKey
from mythos.evidence.policy import Entry, Policy, Repeats, Trust, admit, is_newer_root
from mythos.evidence.predicates import (
    Approval,
    Grant,
    GrantRequest,
    Predicate,
    Release,
    Revocation,
    TrustedKey,
    TrustRoot,
)
from mythos.evidence.trust import successor
from mythos.units import Digest, Instant

_MIN_COSIGNERS: Final = 2
"""The number of cosigners that a grant needs before it is trusted."""

_LINEAGE_ACTS: Final = frozenset({"derivation", "training-compute"})
"""The statements from which an approver adds up a model's training compute."""

_CUSTODY_ACTS: Final = (
    KINDS | _LINEAGE_ACTS | {"trust-root", "seal", "determination", "dataset-admitted", "incident"}
)
_LOG: Final = logging.getLogger(__name__)
_P = TypeVar("_P", bound=Predicate)


@dataclass(frozen=True, slots=True)
class _ActsOfKind(Generic[_P]):
    """The acts of one kind, oldest first. `source` is the `Record.acts` from which they were taken."""

    source: Mapping[Digest, Entry] | None
    readable: list[tuple[Entry, _P]]
    unreadable: list[Entry]


@dataclass(frozen=True, slots=True)
class _CachedHistory:
    """A `GrantHistory`, and the parts of a record from which it was built."""

    acts: Mapping[Digest, Entry] | None
    early: tuple[Entry, ...]
    root_count: int
    history: GrantHistory


@dataclass(slots=True)
class _Cache:
    """What has been parsed already. Every renewal looks at all grants, approvals and revocations.

    A record shares this with the records that are derived from it, so each use checks that it still applies.
    """

    predicates: dict[bytes, Any] = field(default_factory=dict[bytes, Any])
    kinds: dict[type[Predicate], _ActsOfKind[Any]] = field(
        default_factory=dict[type[Predicate], _ActsOfKind[Any]]
    )
    history: _CachedHistory | None = None


@dataclass(frozen=True, slots=True)
class Record:
    """The custody statements in the log, up to a witnessed checkpoint.

    Attributes:
        acts: the statements that custody depends on, such as approvals, grants and releases, by leaf.
        root: the trust root in force, as its statement says it.
        head: the cosigned checkpoint this record was read to.
        cosigners: names of the witnesses that cosigned it.
        time: the latest time at or after which a quorum cosigned. It is a lower bound on the current time,
            and the record is known to be current up to then.
        fresh: always equal to `time`. It remains because the released API has it.
        trusts: every trust root with the index where it came into force.
        early: revocations that no witness has cosigned yet, or that were sent directly. They count at once,
            and go on counting if the log loses them, as when it is restored from a backup.
    """

    policy: Policy
    frontier: Frontier
    trust: Trust | None = None
    acts: Mapping[Digest, Entry] | None = None
    root: TrustRoot | None = None
    head: Checkpoint | None = None
    cosigners: tuple[str, ...] = ()
    time: Instant = Instant(0)  # noqa: RUF009 (frozen)
    fresh: Instant = Instant(0)  # noqa: RUF009 (frozen)
    trusts: tuple[tuple[int, Trust], ...] = ()
    early: tuple[Entry, ...] = ()
    _roots: tuple[tuple[TrustRoot, frozenset[str]], ...] = field(default=(), kw_only=True, repr=False)
    _repeats: Repeats = field(default_factory=Repeats, kw_only=True, repr=False, compare=False)
    # `time` is the lower bound on when a quorum cosigned, and this is the upper (`WitnessedTime.latest`).
    _cosigned_by: Instant = field(default=Instant(0), kw_only=True, repr=False)
    _parsed: _Cache = field(default_factory=_Cache, kw_only=True, repr=False, compare=False)

    @classmethod
    def empty(cls, policy: Policy) -> Self:
        """Return a record with no entries."""
        return cls(policy, Frontier())

    @property
    def size(self) -> int:
        """The number of entries that were read."""
        return self.frontier.size

    # Reading the log

    def advance(self, checkpoint: str, entries: Sequence[bytes]) -> Record:
        """Advance to a newer checkpoint without a monitor, given all its entries.

        Args:
            checkpoint: a signed note with its cosignatures.
            entries: everything between this record's size and the checkpoint's.

        Raises:
            InconsistentError: fewer or other entries than the checkpoint covers, or an older checkpoint.
            QuorumError: the policy's quorum, or two of the trust root's witnesses, did not cosign.
            EvidenceError: an entry or a signature does not verify.
        """
        note = Note.parse(checkpoint)
        head = Checkpoint.parse(note.text)

        # Protocol 6.3, step 5: all new entries are there, and with the view's they hash to the root.
        expected_size = self.size + len(entries)
        if head.size != expected_size:
            raise InconsistentError(
                "the log's checkpoint does not extend the one read before",
                expected=f"{expected_size} entries",
                found=f"{head.size}",
            )

        frontier = self.frontier.copy()
        for data in entries:
            frontier.append(leaf_hash(data))
        if frontier.root() != head.root:
            raise InconsistentError("the log's entries do not match its checkpoint", expected=head.root.hex())

        indexed_entries = list(enumerate(entries, self.size))
        return self.follow(Reading(note, frontier, indexed_entries))

    def follow(self, reading: Reading) -> Record:
        """Verify and add the custody acts that a monitor read since this record.

        Raises:
            QuorumError: the policy's quorum, or two of the trust root's witnesses, did not cosign.
            EvidenceError: the checkpoint or the first trust root does not verify, or a later trust root is
                too new for this release.
        """
        # Protocol 6.3, step 6: admit each new entry in order.
        record = self._with_acts(reading.acts)

        # Protocol 6.3, step 7: the log holds a trust root, and that root's log signed the checkpoint.
        head = Checkpoint.parse(reading.note.text)
        trust = _require_log(reading.note, head, self.policy, record.trust)

        # Protocol 6.3, step 8: the cosignatures are enough.
        cosigners, cosigned = _require_quorum(reading.note, self.policy, trust)

        # Protocol 6.3: the view's time never decreases.
        time = max(self.time, cosigned.earliest)
        return replace(
            record,
            frontier=reading.frontier,
            head=head,
            cosigners=cosigners,
            time=time,
            fresh=time,
            _cosigned_by=max(time, cosigned.latest),
        )

    def _with_acts(self, entries: Iterable[tuple[int, bytes]]) -> Record:
        """Admit entries in order, and add those that count."""
        judged = [(index, data) for index, data in entries if act_of(data) in _CUSTODY_ACTS]
        if not judged:
            return self  # This keeps the caches of `all` and `history` valid.

        record = self
        acts = dict(self.acts or {})
        repeats = self._repeats.copy()
        for index, data in judged:
            # Protocol 6.3, Admitting an entry, steps 1 to 4. An entry that fails is ignored, unless it may be
            # a trust root that is in force for other readers.
            try:
                entry, trust = admit(self.policy, record.trust, index, data)
            except EvidenceError as error:
                if is_newer_root(record.trust, data):
                    raise
                _LOG.warning("the log should have refused its entry %d, which is ignored: %s", index, error)
                continue

            # Protocol 6.3, Admitting an entry, step 5: the entry is no repeat.
            if not repeats.judge(entry).trusted:
                continue

            if entry.act == TrustRoot.NAME:
                record = record._with_root(entry, trust)
            else:
                acts[Digest(entry.leaf)] = entry

        # Protocol 6.4: a revocation stops being pending once the view holds it, or an entry that it repeats.
        still_pending = tuple(entry for entry in self.early if entry not in repeats)
        return replace(record, acts=acts, early=still_pending, _repeats=repeats)

    def _with_root(self, entry: Entry, trust: Trust) -> Record:
        """Return the record with a new trust root in force."""
        root = TrustRoot.of(entry.statement)

        # Organisations consent with their keys in the former root. The first root has no former one.
        former_trust = self.trust or trust
        consenting = former_trust.agreeing(entry.signers)

        return replace(
            self,
            trust=trust,
            root=root,
            trusts=(*self.trusts, (entry.index, trust)),
            _roots=(*self._roots, (root, consenting)),
        )

    def hear(self, entries: Iterable[tuple[int, bytes]]) -> Record:
        """Add the revocations among entries that are not cosigned yet; ignore the other entries.

        A revocation counts before it is witnessed, so that stalling the witnesses cannot prolong a grant.

        Args:
            entries: each with its index, which decides the trust root under which it is judged.
        """
        pending_by_leaf = {entry.leaf: entry for entry in self.early}

        for index, data in entries:
            trust = self.trust_at(index)
            if trust is None or act_of(data) != Revocation.NAME:
                continue

            # Protocol 6.4: a revocation becomes pending if it would be admitted, and can be read.
            try:
                entry, _ = admit(self.policy, trust, index, data)
                Revocation.of(entry.statement)
            except EvidenceError:
                continue

            if entry.trusted:
                pending_by_leaf.setdefault(entry.leaf, entry)  # The same entry again keeps its first index.

        return replace(self, early=tuple(pending_by_leaf.values()))

    def recall(self, revocations: Iterable[bytes]) -> Record:
        """Add revocations that were accepted earlier, each under the newest trust root that has its key.

        They come from this party's disk, and must go on counting after a restart or a change of the signer's
        key.
        """
        # Protocol 6.4: if the current root no longer admits one, it is judged under the last root that does.
        # A root is last in force at the index of its successor, so these indices try all roots, newest first.
        later_root_indices = [index for index, _ in self.trusts[1:]]
        indices_to_try = [self.size, *reversed(later_root_indices)]

        by_leaf = {leaf_hash(data): data for data in revocations}
        unlogged = {leaf: data for leaf, data in by_leaf.items() if Digest(leaf) not in self._entries}

        record = self
        for index in indices_to_try:
            for entry in record.early:
                unlogged.pop(entry.leaf, None)
            if not unlogged:
                break
            record = record.hear((index, data) for data in unlogged.values())

        return record

    # Finding statements

    @property
    def _entries(self) -> Mapping[Digest, Entry]:
        """The same as `acts`, but empty in place of None."""
        return self.acts or {}

    def act(self, leaf: Digest, kind: type[_P]) -> tuple[Entry, _P] | None:
        """Return the act of this kind with this leaf, and its predicate. None if there is no readable one."""
        entry = self._entries.get(leaf)
        if entry is None or entry.act != kind.NAME:
            return None

        # Protocol 6.3, Unreadable statements: the log does not hold a statement that does not fit its table.
        try:
            return entry, self._predicate(entry, kind)
        except MalformedError:
            return None

    def all(self, kind: type[_P]) -> list[tuple[Entry, _P]]:
        """Return every act of a kind that can be read, with its predicate, oldest first."""
        return list(self._acts_of_kind(kind).readable)

    def unreadable(self, kind: type[Predicate]) -> list[Entry]:
        """Return every act of a kind whose predicate cannot be read, oldest first."""
        return list(self._acts_of_kind(kind).unreadable)

    def _acts_of_kind(self, kind: type[_P]) -> _ActsOfKind[_P]:
        """Sort the acts of a kind into the readable and the unreadable ones, unless that is cached."""
        # Records share this cache. One with further acts has another mapping, which `is` notices.
        cached = self._parsed.kinds.get(kind)
        if cached is not None and cached.source is self.acts:
            return cached

        entries = [entry for entry in self._entries.values() if entry.act == kind.NAME]
        entries.sort(key=lambda entry: entry.index)

        readable: list[tuple[Entry, _P]] = []
        unreadable: list[Entry] = []
        for entry in entries:
            try:
                readable.append((entry, self._predicate(entry, kind)))
            except MalformedError:
                unreadable.append(entry)

        acts_of_kind = _ActsOfKind(self.acts, readable, unreadable)
        self._parsed.kinds[kind] = acts_of_kind
        return acts_of_kind

    def _predicate(self, entry: Entry, kind: type[_P]) -> _P:
        """Return an entry's predicate, parsed only once. Raise `MalformedError` if it does not fit."""
        predicates = self._parsed.predicates
        if entry.data not in predicates:
            predicates[entry.data] = kind.of(entry.statement)
        return predicates[entry.data]

    def grant_of(self, request: GrantRequest) -> Entry | None:
        """Return the first grant of a request, if there is one."""
        for entry, grant in self.all(Grant):
            if grant.request == request:
                return entry

        return None

    def opens(self, grant: Digest, approver: str | None = None) -> set[Digest]:
        """Return the requests for which an approver, or by default any, logged a release under a grant.

        A logged release need not have been answered, so these can be more than the protocol's *openings*.
        """
        requests: set[Digest] = set()
        for entry, release in self.all(Release):
            is_by_approver = approver is None or approver in entry.signers
            if release.grant == grant and is_by_approver:
                requests.add(release.release_request)

        return requests

    # What ends a grant. The rules of section 7.3 of the protocol are in `GrantHistory`.

    @property
    def history(self) -> GrantHistory:
        """The grants and what ends them. It is cached, because every renewal asks for it."""
        cached = self._parsed.history
        if (
            cached is not None
            and cached.acts is self.acts
            and cached.early == self.early
            and cached.root_count == len(self.trusts)
        ):
            return cached.history

        history = GrantHistory(self._grant_acts(), self.trusts)
        self._parsed.history = _CachedHistory(self.acts, self.early, len(self.trusts), history)
        return history

    def _grant_acts(self) -> Iterator[GrantAct]:
        """Yield the acts that a grant's status depends on: those in the log, and the pending revocations."""
        unreadable_entries = self.unreadable(Approval) + self.unreadable(Grant)
        unreadable_indices = {entry.index for entry in unreadable_entries}

        for leaf, entry in self._entries.items():
            if entry.act not in KINDS:
                continue

            # Protocol 6.3, Unreadable statements: of these only `request` remains, which can end a grant.
            # So such a grant still replaces the one that it names, and such an approval counts for nothing.
            body = entry.statement.predicate
            if entry.index in unreadable_indices:
                body = {"request": body.get("request")}

            yield GrantAct(entry.index, leaf, entry.act, body, entry.signers)

        for entry in self.unlogged():
            body = entry.statement.predicate
            yield GrantAct(
                entry.index, Digest(entry.leaf), Revocation.NAME, body, entry.signers, witnessed=False
            )

    def status(self, grant: Digest, told: Mapping[str, Instant] | None = None) -> GrantStatus | None:
        """Say whether a grant has ended, and when its last lease can end. None for an unknown grant.

        `told` says when release services, by key name, accepted a revocation that was sent to them directly.
        """
        if self.act(grant, Grant) is None:
            return None

        witnessed_at = WitnessedTime(self.time, self._cosigned_by)
        return self.history.status(grant, witnessed_at, told or {})

    def replacement(self, grant: Digest) -> Entry | None:
        """Return the grant that replaced this one. It need not be valid, as the owner may revoke anyway."""
        status = self.status(grant)
        if status is None or status.replacement is None:
            return None

        return self._entries[status.replacement.leaf]

    def revocation(self, grant: Digest) -> tuple[Entry, Revocation] | None:
        """Return the first revocation that ends a grant, witnessed or not."""
        status = self.status(grant)
        if status is None or status.revocation is None:
            return None

        return self._as_revocation(status.revocation)

    def revocations(self, request: GrantRequest) -> list[tuple[Entry, Revocation]]:
        """List the revocations, witnessed or not, of a request and of its weights at its hub."""
        return [self._as_revocation(act) for act in self.history.revocations(_terms(request))]

    def unanswered(
        self, request: GrantRequest, approvals: Collection[Approval]
    ) -> tuple[Entry, Revocation] | None:
        """Return a revocation of this request, or a hub-wide one that some approver was not shown.

        An approval lists the revocations that its signer was shown. Only by listing a hub-wide one can it
        allow a new grant of these weights to that hub.
        """
        shown_to_each: list[list[str]] = []
        for approval in approvals:
            shown_to_each.append([str(leaf) for leaf in approval.revocations or ()])

        for act in self.history.ending_revocations(_terms(request), shown_to_each):
            return self._as_revocation(act)
        return None

    def _as_revocation(self, act: GrantAct) -> tuple[Entry, Revocation]:
        """Return the entry and the predicate of a revocation in `history`, logged or pending."""
        entry = self._entries.get(act.leaf)
        if entry is None:
            entry = next(pending for pending in self.early if pending.leaf == act.leaf.value)

        try:
            return entry, self._predicate(entry, Revocation)
        except MalformedError:
            # Protocol 6.3, Unreadable statements: it still counts as a revocation of what it names.
            target = Digest.parse(act.body["grant"])
            return entry, Revocation(target, act.body["reason"], self.time, act.body["bindsHub"])

    def unlogged(self) -> list[Entry]:
        """List the pending revocations: those in `early` that the log does not hold.

        Omit repeats, and one whose key was rotated if its organisation has logged the same again.
        """
        if not self.early:
            return []

        logged_effects = {self._effect_of(entry) for entry, _ in self.all(Revocation)}
        repeats_among_pending = Repeats()

        pending: list[Entry] = []
        for entry in self.early:
            # Protocol 6.4: a repeat of a revocation that the view holds, or that is pending, has no effect.
            if entry in self._repeats or not repeats_among_pending.judge(entry).trusted:
                continue

            # The log never accepts a replaced key, so such a revocation would otherwise stay pending.
            is_key_rotated = entry.signers[0] not in self.keys
            if is_key_rotated and self._effect_of(entry) in logged_effects:
                continue

            pending.append(entry)

        return pending

    def revoked_without_witness(self) -> Digest | None:
        """Return a grant that a pending revocation ends, and no revocation that the log holds.

        An index of the log would show that grant as not revoked, so an approver signs none meanwhile.
        """
        if not self.unlogged():
            return None

        for leaf in self.history.grants:
            revocations = self.history.status(leaf, None).revocations
            if revocations and not any(revocation.witnessed for revocation in revocations):
                return leaf

        return None

    def _effect_of(self, entry: Entry) -> tuple[Digest, bool, str]:
        """Return what a revocation ends, whether it binds the hub, and the organisation that signed it.

        `unlogged` takes two revocations that agree in these for the same, even if different keys signed them.
        """
        revocation = self._predicate(entry, Revocation)
        return revocation.grant, revocation.binds_hub, self.organisation_at(entry)

    def may_revoke(self, signers: Collection[str], grant: Digest, index: int | None = None) -> bool:
        """Tell whether these keys may revoke a grant that the log holds.

        Args:
            signers: key ids.
            grant: the grant's leaf hash.
            index: the revocation's position in the log. Default: the end.
        """
        logged = self.act(grant, Grant)
        if logged is None:
            return False

        _, predicate = logged
        return self.may_end(signers, predicate.request, index)

    def may_end(self, signers: Collection[str], request: GrantRequest, index: int | None = None) -> bool:
        """Tell whether these keys may revoke a request. Until it is granted, its approvers always may."""
        if index is None:
            index = self.size
        return self.history.may_end(signers, _terms(request), index)

    # Trust roots, keys and organisations

    @property
    def keys(self) -> Mapping[str, TrustedKey]:
        """The current trust root's keys, by their IDs."""
        return self.root.keys if self.root else {}

    @property
    def verify_keys(self) -> list[VerifyKey]:
        """The current trust root's keys, as verifier keys."""
        return list(self.trust.keys.values()) if self.trust else []

    @property
    def signed_roots(self) -> Sequence[tuple[TrustRoot, frozenset[str]]]:
        """Every trust root that came into force, with the organisations that signed it.

        A root can widen the hardware that an approval allows only if the approver's organisation signed it.
        """
        return self._roots

    @property
    def root_digest(self) -> Digest:
        """The digest of the current trust root, which approvers pass to the engine."""
        return root_digest(self.root.to_dict() if self.root else {})

    def trust_at(self, index: int) -> Trust | None:
        """Return the trust root that was in force before the entry at an index."""
        return trust_at(self.trusts, index)

    def approvers_of(self, organisation: str) -> tuple[str, ...]:
        """Return the verifier keys of those who approve for an organisation now."""
        trust = self.trust
        if trust is None:
            return ()

        # Protocol 5.2: they are its keys in the roles that may sign an approval, sorted by key ID.
        approver_ids: set[str] = set()
        for role in trust.roles.values():
            if Approval.NAME in role.acts:
                approver_ids.update(role.keys)

        own_ids = sorted(key_id for key_id in approver_ids if trust.organisations[key_id] == organisation)
        return tuple(str(trust.keys[key_id]) for key_id in own_ids)

    def successor(self, key: VerifyKey) -> VerifyKey | None:
        """Return the current version of a key: itself, its replacement, or None.

        A grant names the hub's key as it was in the request, and must outlast a rotation of that key.
        """
        # Protocol 5.2: the successor is the key itself if the current root lists it.
        if self.key(key.id) == key:
            return key

        # Protocol 5.2: a key that no root ever listed has none. Whole keys are compared, not only their IDs.
        if not any(trust.keys.get(key.id) == key for _, trust in self.trusts):
            return None

        # Protocol 5.2: otherwise follow the key's replacements through the roots, in their order.
        key_id = key.id
        for (_, before), (_, after) in pairwise(self.trusts):
            key_id = successor(before, after, key_id)
            if not key_id:
                return None

        # The same ID, with a key that differs, is no replacement. An ID has only four bytes of the key's
        # hash, so another key can be made to have it.
        if key_id == key.id:
            return None
        return self.key(key_id)

    def organisation_at(self, entry: Entry) -> str:
        """Return the organisation to which an entry's first signer belonged at the time of signing."""
        trust = self.trust_at(entry.index)
        return trust.organisations.get(entry.signers[0], "") if trust else ""

    def organisation(self, signer: str) -> str:
        """Return the organisation of a key id; empty for an unknown key."""
        return self.trust.organisations.get(signer, "") if self.trust else ""

    def key(self, signer: str) -> VerifyKey | None:
        """Return the verifier key with this ID in the current trust root, if there is one."""
        return self.trust.keys.get(signer) if self.trust else None


def hub_name(request: GrantRequest) -> str:
    """Return the name in the hub's key, which outlasts a rotation. The owner chooses `hub.name` freely."""
    return request.hub.key.partition("+")[0]


def _terms(request: GrantRequest) -> RequestTerms:
    """Return the parts of a request that `GrantHistory` looks at."""
    return RequestTerms.parse(request.to_dict())


def root_digest(predicate: Json) -> Digest:
    """Return the digest of a trust root's predicate."""
    return Digest.of(canonical(predicate))


def _require_log(note: Note, head: Checkpoint, policy: Policy, trust: Trust | None) -> Trust:
    """Refuse a checkpoint that the trust root's log did not sign.

    The policy is this party's own, and may list several keys of the log. The trust root says which of them is
    in force, so the checkpoint must satisfy both.
    """
    if trust is None or not note.verified(policy.logs) or not note.verified([trust.log]):
        raise NotTrustedError(
            "the checkpoint is not signed by the trusted log", found=head.origin, advice=REPLACED
        )

    if head.origin != trust.origin:
        raise NotTrustedError(
            "the checkpoint belongs to another log", expected=trust.origin, found=head.origin
        )

    return trust


def _require_quorum(note: Note, policy: Policy, trust: Trust) -> tuple[tuple[str, ...], WitnessedTime]:
    """Return the cosigners' names, and the time that a quorum of them attests."""

    # Protocol 6.3, Enough cosignatures: at least two, the policy's quorum, and the trust root's.
    def is_enough(witnesses: Collection[VerifyKey]) -> bool:
        return len(witnesses) >= _MIN_COSIGNERS and policy.met(witnesses) and trust.cosigned(witnesses)

    # Only the valid cosignatures of the current root's witnesses are considered.
    witnesses_by_id = {key.id: key for key in trust.witnesses}
    cosigned_seconds = {witnesses_by_id[line.id]: line.time for line in note.verified(trust.witnesses)}
    names = tuple(sorted(witness.name for witness in cosigned_seconds))

    witnessed_at = WitnessedTime.of(cosigned_seconds, is_enough)
    if witnessed_at is None:
        raise QuorumError(
            "too few parties cosigned the log's checkpoint",
            expected="the quorums of the policy and of the trust root, which `mythos trust show` describes",
            found=", ".join(names) or "none",
            advice=REPLACED,
        )

    return names, witnessed_at
