"""The messages that owner, hub and approver exchange, as docs/reference/protocol.md specifies them.

They are signed like the statements in the log, but they are never logged.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Final

from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Predicate, Record
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class ShareDeposit(Predicate):
    """The owner's message that gives an approver its wrapped share and the grant's keyring.

    The logged grant names the share's digest. The keyring is covered only by this message's signature.
    """

    NAME: ClassVar[str] = "share-deposit"

    grant: Digest
    approver: str
    wrapped: str
    keyring: str


@dataclass(frozen=True, slots=True)
class ReleaseRequest(Predicate):
    """A hub asks for the shares of a grant, for one engine.

    `evidence` is the digest of the host's attestation evidence, or null if there is none.
    `instance`, `session`, `boot` and `replica` are as in `presence.PresenceMessage`; older hubs omit them.
    """

    NAME: ClassVar[str] = "release-request"

    grant: Digest
    hub: str
    engine_key: str
    nonce: str
    evidence: str | None
    requested_at: Instant
    instance: str = ""
    session: str = ""
    boot: str = ""
    replica: int = field(default=0, kw_only=True)


@dataclass(frozen=True, slots=True)
class ReleaseAnswer(Predicate):
    """An approver's share, wrapped to the engine, and the keyring it helps to open."""

    NAME: ClassVar[str] = "release-answer"

    grant: Digest
    release_request: Digest
    approver: str
    not_after: Instant
    wrapped: str
    keyring: str


@dataclass(frozen=True, slots=True)
class EngineShare(Record):
    """The wrapped payload. The share authenticates the other fields, because only its holder knows it.

    The engine takes the hub, purpose, recipe and trust root from here, and not from the hub's API server. All
    shares must agree, so that no approver alone decides who may renew.
    """

    approver: str
    grant: Digest
    hub: str
    purpose: str
    trust_root: Digest
    lease_until: Instant
    not_after: Instant
    signed_at: Instant
    mnemonic: str
    renewers: Renewers | None = None
    recipe: Digest | None = None


@dataclass(frozen=True, slots=True)
class RenewalRequest(Predicate):
    """A hub's request to extend a lease. `renewal` counts from 1; `evidence` is as in `ReleaseRequest`."""

    NAME: ClassVar[str] = "renewal-request"

    grant: Digest
    release_request: Digest
    renewal: int
    requested_at: Instant
    evidence: str | None = None


NEVER: Final = Instant(0)
"""The term of an approver who has signed none. It lies before every other time."""

_FOREVER: Final = Instant((1 << 53) - 1)


@dataclass(frozen=True, slots=True)
class Renewal(Predicate):
    """An approver's message to an engine that extends its lease. It is not logged."""

    NAME: ClassVar[str] = "renewal"

    grant: Digest
    release_request: Digest
    approver: str
    renewal: int
    lease_until: Instant
    signed_at: Instant


@dataclass(frozen=True, slots=True)
class RenewalQuorum(Record):
    """An organisation's renewal quorum: `needed` of these approvers, by their verifier keys."""

    organisation: str
    needed: int
    approvers: tuple[str, ...]

    def until(self, terms: Mapping[str, Instant]) -> Instant:
        """Return this organisation's term: the latest time that `needed` of its approvers' terms reach."""
        own_terms = [terms[approver] for approver in self.approvers if approver in terms]
        return _reached_by(self.needed, own_terms)


@dataclass(frozen=True, slots=True)
class Renewers(Record):
    """The quorum for renewals: how many organisations, which are mandatory, and their approvers."""

    organisations: int
    required: tuple[str, ...]
    voices: tuple[RenewalQuorum, ...]

    def until(self, terms: Mapping[str, Instant]) -> Instant:
        """Return the latest time that a quorum allows, given each approver's term by its verifier key."""
        organisation_terms = {quorum.organisation: quorum.until(terms) for quorum in self.voices}

        # Protocol 10, What the engine does: enough organisations' terms run, and all required ones' do.
        enough_until = _reached_by(self.organisations, organisation_terms.values())
        required_terms = [organisation_terms.get(name, NEVER) for name in self.required]

        # `_FOREVER` only gives `min` a second argument when no organisation is required.
        return min(enough_until, *required_terms, _FOREVER)


def _reached_by(count: int, terms: Collection[Instant]) -> Instant:
    """Return the latest time that `count` of these terms reach, or `NEVER` if there are too few."""
    if len(terms) < count:
        return NEVER

    latest_first = sorted(terms, reverse=True)
    return latest_first[count - 1]


def sign_message(message: Predicate, about: Digest, key: SigningKey) -> bytes:
    """Sign a message between two parties like a log statement, with `about` as its subject's digest."""
    statement = message.statement(Subject(message.NAME, about))
    return Envelope.sign(statement, key).to_bytes()


def with_evidence(message: bytes, evidence: bytes) -> bytes:
    """Append evidence, if any, to a signed message on a separate line."""
    if not evidence:
        return message
    return message + b"\n" + evidence


def without_evidence(data: bytes) -> tuple[bytes, bytes]:
    """Split a signed message from its evidence; canonical JSON contains no newline."""
    message, _, evidence = data.partition(b"\n")
    return message, evidence


def deposit_info(request: Digest, approver: str, epoch: int) -> bytes:
    """Return the HPKE `info` of a deposited share: `share_binding`, the approver and the key's epoch.

    Decryption needs the same `info`, so a share cannot be passed off as one of another request or approver.
    """
    return canonical({"request": str(request), "approver": approver, "epoch": epoch})


def release_info(release_request: Digest, approver: str, not_after: Instant) -> bytes:
    """Return the HPKE `info` of a released share: the request, the approver and the grant's end."""
    return canonical(
        {"releaseRequest": str(release_request), "approver": approver, "notAfter": str(not_after)}
    )


LIMIT: Final = 1 << 20
"""The size limit for evidence, large enough for eight GPUs and Intel's collateral."""


def release_about(grant: Digest, engine_key: str, nonce: str) -> Json:
    """Return the data that evidence for a release is bound to.

    It names the engine's key, so nobody can use a real machine's evidence to get shares for a key of their
    own.
    """
    return {"act": "release", "grant": str(grant), "engineKey": engine_key, "nonce": nonce}


def renewal_about(grant: Digest, release_request: Digest, renewal: int) -> Json:
    """Return the data that evidence for a renewal is bound to; the request covers the engine's key."""
    return {"act": "renewal", "grant": str(grant), "releaseRequest": str(release_request), "renewal": renewal}
