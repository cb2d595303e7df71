"""Predicates for the custody of encrypted weights, from sealing and granting to leases and revocation."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar, Final

from mythos.evidence.predicates.codec import Predicate, Record
from mythos.evidence.predicates.regimes import Leg
from mythos.units import Digest, Instant

MAX_REPLICAS: Final = 256
WITHHELD: Final = {"reasoning": "raw reasoning", "logprobs": "log probabilities"}
"""What a request may tell the hub to withhold from its answers, and the words for it in a message."""


@dataclass(frozen=True, slots=True)
class SealedFile(Record):
    """One sealed file: sizes, the root over its ciphertext, and the commitment to its key."""

    path: str
    plaintext_bytes: int
    sealed_bytes: int
    ciphertext_root: Digest
    key_commitment: Digest


@dataclass(frozen=True, slots=True)
class Seal(Predicate):
    """These weights were sealed; `manifest` is the digest of seal.json."""

    NAME: ClassVar[str] = "seal"

    manifest: Digest
    suite: str
    release: int
    files: tuple[SealedFile, ...]
    sealed_at: Instant


@dataclass(frozen=True, slots=True)
class Approval(Predicate):
    """One approver agrees to exactly one request. `override` is the reason for going against a finding.

    `revocations` are the leaf hashes of the revocations about this hub and these weights that the approver
    was shown. An approval with this list, even an empty one, can back only one grant. Approvals from 0.2.0
    and earlier have no list.

    `trust_root` is the version whose platforms the approver was shown, if the request names any. Where it is
    absent, the version that was in force when the approval was logged counts.
    """

    NAME: ClassVar[str] = "approval"

    request: Digest
    role: str
    organisation: str
    not_before: Instant
    not_after: Instant
    max_lease_seconds: int
    override: str | None
    approved_at: Instant
    revocations: tuple[Digest, ...] | None = None
    trust_root: int | None = field(default=None, kw_only=True)


@dataclass(frozen=True, slots=True)
class HubIdentity(Record):
    """The hub a request is for: its name, the verifier key of its signing key, its organisation.

    `country` comes from the trust root, and is omitted if that has none.
    """

    name: str
    key: str
    organisation: str
    country: str | None = None


@dataclass(frozen=True, slots=True)
class Recipe(Record):
    """The unmodified inference server that gets the decrypted weights, and its sandbox.

    `files` are the paths on the hub that hold the server, and `digest` is over their contents; with `image`
    they are one whole root file system. `command` and `environment` may name `{model}`, `{adapter}` and
    `{port}`. `devices` are CDI names. `walls` is the weakest isolation level allowed. `server` says which
    variant of OpenAI's API the server implements, and `model` is the model name that requests to it use.
    """

    server: str
    command: tuple[str, ...]
    environment: dict[str, str]
    files: tuple[str, ...]
    digest: Digest
    walls: str
    slots: int
    image: bool = False
    devices: tuple[str, ...] = ()
    model: str = "{model}"
    vision: bool = False
    scratch_bytes: int = 16 << 30
    patience_seconds: int = 300


@dataclass(frozen=True, slots=True)
class GrantRequest(Record):
    """Everything an approver agrees to. `seal` and `determination` are leaf hashes of those statements.

    Version 2 adds the fields after `nonce`: the release being granted, with a reason if a newer one was
    sealed; the organisations whose approval is required; whether each approver may revoke; and the maximum
    age, in seconds, of the witnessed checkpoint on which a lease is renewed (null: six hours).

    Version 3 always states what the host must attest: that it is one of the trust root's `hardware`
    platforms, or explicitly nothing (`software_only`). Earlier versions required no attestation.

    `end_use` declares what the hub's tenants use the model for, and `tenant_uses` the exceptions, by a
    tenant's pseudonym. Auditors compare requests with them; the hub does not enforce them.

    With a `recipe`, only that sandboxed server gets the decrypted weights; without one, only Mythos's engine.
    `replaces` is a grant to the same hub that ends when this request is granted.

    Up to `replicas` copies of the hub may serve at once, on any machines. They are numbered from 0, and each
    has an equal part of the egress limit. The hub's statements name the `replica` that makes them, unless
    that is 0.

    The hub reveals nothing of what is `withheld`: `reasoning` or `logprobs`. The tenants of one ultimate
    parent together get `parent_tokens_per_day` tokens of answers, divided equally among the replicas.
    """

    version: int
    model: str
    weights: Digest
    manifest: Digest
    seal: Digest
    hub: HubIdentity
    purpose: str
    legs: tuple[Leg, ...]
    determination: Digest
    not_before: Instant
    not_after: Instant
    lease_seconds: int
    max_opens: int
    egress_bytes_per_day: int
    retention_days: int
    organisations_required: int
    override: str | None
    nonce: str
    release: int | None = None
    older_release: str | None = None
    required_organisations: tuple[str, ...] = ()
    approvers_revoke: bool = False
    head_seconds: int | None = None
    hardware: tuple[str, ...] = ()
    software_only: bool = False
    end_use: str | None = None
    tenant_uses: dict[str, str] | None = None
    recipe: Recipe | None = None
    replaces: Digest | None = None
    replicas: int = field(default=1, kw_only=True)
    withheld: tuple[str, ...] = field(default=(), kw_only=True)
    parent_tokens_per_day: int | None = field(default=None, kw_only=True)


@dataclass(frozen=True, slots=True)
class Approved(Record):
    """An approval behind a grant: its leaf hash, its signer and the signer's organisation."""

    leaf: Digest
    approver: str
    organisation: str


@dataclass(frozen=True, slots=True)
class Share(Record):
    """A key share wrapped to an approver: the digest of the wrapped bytes."""

    approver: str
    organisation: str
    digest: Digest


@dataclass(frozen=True, slots=True)
class Grant(Predicate):
    """The owner grants a request: its approvals, gathered, and the shares that were handed out.

    `key_epoch` counts the keys of the seal. It is 0 if an engine made the shares when it sealed derived
    weights.
    """

    NAME: ClassVar[str] = "grant"

    request: GrantRequest
    approvals: tuple[Approved, ...]
    shares: tuple[Share, ...]
    key_epoch: int
    granted_at: Instant


@dataclass(frozen=True, slots=True)
class Revocation(Predicate):
    """A grant ends now. Here and in the statements below, `grant` is the leaf hash of the grant.

    A revocation may name the digest of a request instead, to withdraw it before it is granted. Either way the
    request cannot be granted again. With `binds_hub` it also ends every other grant of these weights to that
    hub, except those whose approvers were shown it. Revocations from 0.2.0 and earlier lack that field.
    """

    NAME: ClassVar[str] = "revocation"

    grant: Digest
    reason: str
    revoked_at: Instant
    binds_hub: bool = False


@dataclass(frozen=True, slots=True)
class Release(Predicate):
    """An approver handed its share to an engine, until a time.

    `platform` is the attested platform, and `evidence` the attestation's digest. A software host has neither.
    `open` is the number of earlier openings, plus 1.
    """

    NAME: ClassVar[str] = "release"

    grant: Digest
    release_request: Digest
    hub: str
    open: int
    lease_until: Instant
    released_at: Instant
    platform: str | None = None
    evidence: Digest | None = None


@dataclass(frozen=True, slots=True)
class Opened(Predicate):
    """The host decrypted the weights into an engine's memory."""

    NAME: ClassVar[str] = "opened"

    grant: Digest
    manifest: Digest
    engine_build: str
    bytes: int
    opened_at: Instant
    replica: int = field(default=0, kw_only=True)


@dataclass(frozen=True, slots=True)
class Lease(Predicate):
    """The host's lease runs between two instants; `renewal` counts from 0."""

    NAME: ClassVar[str] = "lease"

    grant: Digest
    renewal: int
    from_: Instant
    until: Instant
    replica: int = field(default=0, kw_only=True)


@dataclass(frozen=True, slots=True)
class Wiped(Predicate):
    """The engine ended, which removed the decrypted weights from memory."""

    NAME: ClassVar[str] = "wiped"

    grant: Digest
    reason: str
    wiped_at: Instant
    replica: int = field(default=0, kw_only=True)


@dataclass(frozen=True, slots=True)
class Refused(Predicate):
    """The host or an approver refused, and why."""

    NAME: ClassVar[str] = "refused"

    grant: Digest | None
    reason: str
    code: str
    refused_at: Instant
