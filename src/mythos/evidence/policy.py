"""Admit a log's entries: verify each under the reader's policy and the trust root in force.

These are the rules "Admitting an entry" in section 6.3 of docs/reference/protocol.md. The log, the release
services and the offline verifier all call `admit`, so they agree on which entries count. `policy_file` reads
the policy, and `trust_rotation` decides on an entry that is itself a trust root.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from mythos.evidence.merkle import leaf_hash
from mythos.evidence.policy_file import MAX_POLICY, Group, Policy
from mythos.evidence.statement import Envelope, Statement
from mythos.evidence.trust import ROOT_ROLE, TRUST_ROOT, TRUST_ROOT_2, Trust
from mythos.evidence.trust_fields import Role
from mythos.evidence.trust_rotation import rotate
from mythos.proof_errors import EvidenceError, MalformedError, NotTrustedError

__all__ = ["MAX_POLICY", "TRUST_ROOT", "Entry", "Group", "Policy", "Role", "Trust", "admit"]


@dataclass(frozen=True, slots=True)
class Entry:
    """A verified log entry. `signers` are proven; `trusted` says that their roles may sign the statement.

    `trusted` is false for an unknown kind of statement by a known key, for a trust root that is only
    announced, and for a repeat (`Repeats`). Such an entry is kept and shown, but no decision may rely on it.
    """

    index: int
    data: bytes
    envelope: Envelope
    statement: Statement
    signers: tuple[str, ...]
    trusted: bool

    @property
    def leaf(self) -> bytes:
        """The leaf hash: how later acts refer to this one."""
        return leaf_hash(self.data)

    @property
    def act(self) -> str | None:
        """The act's name, or `None` for a predicate type or version that this release does not know."""
        return self.statement.act


class Repeats:
    """Finds the entries that repeat an earlier one, so that a statement keeps its first index (protocol 6.3).

    Anybody can append an entry again, and anybody with a key can give it a new leaf hash by signing it too.
    So a repeat is recognised by a signature that an earlier trusted entry already carried.
    """

    def __init__(self, signatures: Iterable[tuple[str, bytes]] = ()) -> None:
        self._signatures = set(signatures)

    def __contains__(self, entry: Entry) -> bool:
        return not self._signatures.isdisjoint(_verified_signatures(entry))

    def copy(self) -> Repeats:
        """Return an independent copy, with which to judge entries whose checkpoint may yet be refused."""
        return Repeats(self._signatures)

    def judge(self, entry: Entry) -> Entry:
        """Take note of the next entry. Return it, as not trusted if it is a repeat.

        A trust root needs no exception. It is trusted only where it comes into force, and that happens once
        for each version.
        """
        if not entry.trusted:
            return entry

        # Protocol 6.3, Admitting an entry, step 5: none of its signatures is in an entry that was admitted.
        if entry in self:
            return replace(entry, trusted=False)

        self._signatures.update(_verified_signatures(entry))
        return entry


def _verified_signatures(entry: Entry) -> list[tuple[str, bytes]]:
    """Return the signatures that were verified.

    Anybody can add a retired root key's line to a trust root, where it is not verified. If it counted, a line
    that was copied from another entry would make one of the two a repeat.
    """
    return [(keyid, signature) for keyid, signature in entry.envelope.signatures if keyid in entry.signers]


def admitted(policy: Policy, entries: Iterable[tuple[int, bytes]]) -> Iterator[Entry]:
    """Verify entries in order, with their indices, and leave out those that the log should have refused.

    Raises:
        MalformedError: the parties signed a trust root that this release cannot read.
    """
    trust: Trust | None = None
    repeats = Repeats()

    for index, data in entries:
        try:
            entry, trust = admit(policy, trust, index, data)
        except EvidenceError:
            # Protocol 6.3: an entry that fails is ignored, with two exceptions.
            # They are that no root is in force yet, and that the entry is a next root that cannot be read.
            if is_newer_root(trust, data):
                raise
            continue

        yield repeats.judge(entry)


def is_newer_root(trust: Trust | None, data: bytes) -> bool:
    """Tell whether an entry is the next trust root, signed by the current root role, and yet is malformed.

    A reader must stop there, because the root may be in force for readers of a later release. Any other bad
    entry can be ignored, since the log alone could have left it out. Without `trust`, the reader has nothing
    to go on with, so every entry counts as such a root.
    """
    if trust is None:
        return True

    try:
        envelope = Envelope.parse(data)
        signers = envelope.verify(trust.keys.values())
        statement = envelope.statement()
    except EvidenceError:
        return False

    is_next = statement.act == "trust-root" and statement.predicate.get("version") == trust.version + 1
    if not is_next or not trust.reached(trust.roles[ROOT_ROLE], signers):
        return False

    try:
        Trust.parse(statement.predicate)
    except MalformedError:
        return True
    return False


def admit(policy: Policy, trust: Trust | None, index: int, data: bytes) -> tuple[Entry, Trust]:
    """Verify the next entry under the current trust root. Return it and the trust root after it.

    Args:
        policy: names the root keys that may sign the first trust root.
        trust: in force before this entry; `None` only before the first.
        index: the position that the entry has, or would get, in the log.
        data: the exact bytes of the envelope.

    Raises:
        MalformedError, QuotaError: not a canonical envelope, or too large.
        BadSignatureError: a known key's signature is over other bytes.
        NotTrustedError: the first entry is not a trust root, a signer is unknown, or the signers lack the
            role that the statement needs.
    """
    # Protocol 6.3, Admitting an entry, step 1: envelope and statement are well formed.
    envelope = Envelope.parse(data)
    statement = envelope.statement()

    # Protocol 6.3: a trust root is judged by section 5.3. If it is only announced, the old one stays.
    if statement.predicate_type in {TRUST_ROOT, TRUST_ROOT_2}:
        in_force, signers = rotate(trust, envelope, statement, policy.roots, policy.threshold)
        came_into_force = in_force is not trust
        return Entry(index, data, envelope, statement, signers, trusted=came_into_force), in_force

    # Protocol 6.3, Admitting an entry, step 2: there is a root, it lists every signer, and all verify.
    if trust is None:
        raise NotTrustedError(
            "the log begins without a trust root", expected=TRUST_ROOT, found=statement.predicate_type[:120]
        )
    signers = _verify_all_signers(envelope, trust)

    # Protocol 6.3, Admitting an entry, step 3: some role has this kind in its acts.
    act = statement.act
    if act is None or not trust.knows(act):
        return Entry(index, data, envelope, statement, signers, trusted=False), trust

    # Protocol 6.3, Admitting an entry, step 4: the signers may sign this kind.
    if not trust.may(signers, act):
        authorised_roles = [name for name, role in sorted(trust.roles.items()) if act in role.acts]
        raise NotTrustedError(
            f"the signers are not authorised to sign {act}",
            expected=" or ".join(authorised_roles),
            found=", ".join(signers),
            advice="Sign with a key of that role, or add the key to it in a new trust root.",
        )

    return Entry(index, data, envelope, statement, signers, trusted=True), trust


def _verify_all_signers(envelope: Envelope, trust: Trust) -> tuple[str, ...]:
    """Verify every signature of an envelope with the trust root's keys, and return the signers."""
    listed_keys = [trust.keys[keyid] for keyid in envelope.signers if keyid in trust.keys]
    signers = envelope.verify(listed_keys)

    # `verify` passes over unknown signers, but an entry of the log must not have any.
    if signers != envelope.signers:
        unknown = sorted(set(envelope.signers) - set(signers))
        raise NotTrustedError("the trust root names no such key", found=", ".join(unknown)[:200])
    return signers
