"""The release: an approver hands its share to one engine, and the engine rebuilds the key in its memory.

    engine     makes an HPKE key at its start, so recorded messages cannot be decrypted later
    front      (the hub's API server) signs a release request: the grant, the engine's key, a nonce
    approver   checks the grant in the witnessed log, the hub, the nonce and `max_opens`; logs its `release`;
               wraps its share to the engine's key for this request alone
    engine     decrypts the shares, rebuilds the KEK, unwraps the data keys of this manifest, wipes the KEK

The messages are signed like log statements, but are never logged. If the grant requires attestation, evidence
follows the signed message, which names its digest. Every renewal needs new evidence. Under a software-only
grant the host sends none, so approvers cannot tell an honest engine from another program on the same host.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from mythos.custody.approval import MIN_NONCE_CHARACTERS, Refused, head_seconds, hub_places, request_digest
from mythos.custody.grant import Granted, check, platforms_of
from mythos.custody.hardware import Examiner
from mythos.custody.keys import HpkePublicKey
from mythos.custody.messages import (
    EngineShare,
    ReleaseAnswer,
    ReleaseRequest,
    RenewalRequest,
    Renewers,
    release_about,
    release_info,
    renewal_about,
    sign_message,
)
from mythos.custody.openings import opened_by_others
from mythos.custody.recipe import recipe_digest
from mythos.custody.record import Record
from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.clock import span
from mythos.evidence.note import SigningKey, encode64
from mythos.evidence.predicates import GrantRequest
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant

if TYPE_CHECKING:
    from mythos.custody.hardware import Proven

MAX_CLOCK_SKEW_SECONDS: Final = 300.0
"""How much a request's own time may differ from the approver's clock."""


@dataclass(frozen=True, slots=True)
class ReleaseDecision:
    """An approver's decision to hand over its share, before anything is wrapped.

    Attributes:
        digest: the digest of the exact bytes of the hub's signed request.
        open: how many times the weights have been released under the grant, including this one.
        proven: the verified attestation, or None under a software-only grant.
    """

    granted: Granted
    request: ReleaseRequest
    digest: Digest
    open: int
    lease_until: Instant
    decided_at: Instant
    proven: Proven | None = None


def decide_release(
    data: bytes,
    record: Record,
    *,
    nonces: Collection[str],
    opens: Collection[Digest],
    now: Instant,
    evidence: bytes = b"",
    examiner: Examiner | None = None,
    own_keys: Collection[str] = (),
) -> ReleaseDecision | Refused:
    """Decide whether an approver releases its share for this request (section 10 of the protocol).

    Args:
        data: the exact bytes of the hub's signed request.
        record: the log, up to its witnessed checkpoint.
        nonces: the nonces that this approver has seen before, from its disk.
        opens: requests this approver has answered under the grant, by digest; the log tells those of others.
        now: the approver's clock. The record's time is used instead if it is later.
        evidence: the host's attestation evidence, if the grant requires it.
        examiner: verifies the evidence, and recognises the nonces that it issued.
        own_keys: the IDs of this approver's keys.

    Raises:
        AttestationError: the host does not prove what the grant asks for; the code says why.
        EvidenceError: not a release request, or the hub's signature is over other bytes.
    """
    now = max(now, record.time)
    request = ReleaseRequest.of(Envelope.parse(data).statement())
    digest = Digest.of(data)

    # Protocol 10, step 2: check the grant.
    granted = check(request.grant, record, now)
    if isinstance(granted, Refused):
        return granted

    # Protocol 10, step 3: the message comes from the hub.
    if refused := require_from_hub(data, granted, request.requested_at, now):
        return refused

    # Protocol 10, step 4: it names the hub as the grant does.
    if request.hub != granted.request.hub.name:
        return Refused("other_hub", f"the grant is for {granted.request.hub.name}", str(request.grant))

    # Protocol 10, step 5: the evidence fits the grant.
    if refused := _check_evidence_fits(granted, request.evidence, evidence):
        return refused

    # Protocol 10, step 6: this service has not answered this request, nor released for its nonce.
    if request.nonce in nonces or digest in opens:
        return Refused("replayed", "this release request was already answered", str(digest))

    # Protocol 10, step 7: the nonce is long enough.
    if len(request.nonce) < MIN_NONCE_CHARACTERS:
        return Refused("nonce", "the nonce must have at least 16 bytes, in hex", request.nonce)

    # Protocol 10, step 8: apart from this request, the grant has had fewer than `maxOpens` openings.
    openings = opened_by_others(granted, record, own_keys) | set(opens)
    earlier_openings = openings - {digest}
    if refused := require_opening_left(granted, len(earlier_openings)):
        return refused

    # Protocol 10, step 9: the engine's key is well formed, and encrypting to it succeeds. Both calls raise.
    # Trying it now keeps a useless key from getting a logged release.
    engine_key = HpkePublicKey.parse(request.engine_key)
    engine_key.wrap(b"", info=b"")

    # Protocol 10, step 10: if the grant names hardware, the evidence proves an allowed machine.
    about = release_about(request.grant, request.engine_key, request.nonce)
    proven = _verify_evidence(granted, evidence, about, record, now, examiner)

    return ReleaseDecision(
        granted=granted,
        request=request,
        digest=digest,
        open=len(earlier_openings) + 1,
        lease_until=_lease_end(granted, now),
        decided_at=now,
        proven=proven,
    )


def require_opening_left(granted: Granted, openings: int) -> Refused | None:
    """Refuse another opening of a grant that has had as many as it allows."""
    allowed = granted.request.max_opens
    if openings >= allowed:
        return Refused("opens_spent", f"opened {openings} times", f"request.maxOpens {allowed}")
    return None


def decide_renewal(
    data: bytes,
    record: Record,
    *,
    answered: Collection[Digest],
    now: Instant,
    evidence: bytes = b"",
    examiner: Examiner | None = None,
) -> tuple[RenewalRequest, Instant] | Refused:
    """Decide whether an approver renews a lease, and until when.

    Args:
        data: the exact bytes of the hub's signed request.
        record: the log, up to its witnessed checkpoint.
        answered: the release requests under the grant for which shares were handed over, by this approver or,
            as the log says, by another: an approver that missed the release may still renew.
        now: the approver's clock. The record's time is used instead if it is later.
        evidence: attestation evidence for this renewal, if the grant requires it.
        examiner: verifies the evidence, and recognises the nonces that it issued.

    Raises:
        AttestationError: the host does not prove what the grant asks for any more; the code says why.
    """
    now = max(now, record.time)
    request = RenewalRequest.of(Envelope.parse(data).statement())

    # Protocol 11, step 2: check the grant.
    granted = check(request.grant, record, now)
    if isinstance(granted, Refused):
        return granted

    # Protocol 11, step 3: the message comes from the hub.
    if refused := require_from_hub(data, granted, request.requested_at, now):
        return refused

    # Protocol 11, step 4: now is at most `headSeconds` after the view's time.
    view_age = now.since(record.time)
    allowed_age = head_seconds(granted.request)
    if view_age > allowed_age:
        reason = (
            f"the log's checkpoint was witnessed {view_age:.0f} s ago, and {allowed_age} s are allowed: a "
            "revocation could be missing"
        )
        return Refused("stale_head", reason, str(request.grant))

    # Protocol 11, step 5: this service answered the release request, or the log holds a release for it.
    if request.release_request not in answered:
        return Refused("not_released", "no share was released to this engine", str(request.release_request))

    # Protocol 11, step 6: the evidence fits the grant.
    if refused := _check_evidence_fits(granted, request.evidence, evidence):
        return refused

    # Protocol 11, step 7: if the grant names hardware, the evidence proves an allowed machine.
    about = renewal_about(request.grant, request.release_request, request.renewal)
    _verify_evidence(granted, evidence, about, record, now, examiner)

    return request, _lease_end(granted, now)


def _lease_end(granted: Granted, now: Instant) -> Instant:
    """Return the end of a lease that is given now: after the lease length, or at the grant's end."""
    return min(now.plus(granted.lease_seconds), granted.not_after)


def require_from_hub(data: bytes, granted: Granted, requested_at: Instant, now: Instant) -> Refused | None:
    """Refuse a message that the grant's hub did not sign, or whose time is too far from now."""
    envelope = Envelope.parse(data)
    hub_key = granted.hub_key
    refused = Refused("other_hub", "not signed by the hub that the grant names", str(granted.leaf))

    # Protocol 10, Comes from the hub, step a: there is exactly one signature, with the ID of the hub's key.
    if envelope.signers != (hub_key.id,):
        return refused

    # Protocol 10, Comes from the hub, step b: that signature verifies. `verify` raises if it is wrong.
    # It returns no signer if the key is of a type that does not sign messages.
    if envelope.verify([hub_key]) != (hub_key.id,):
        return refused

    # Protocol 10, Comes from the hub, step c: the message's own time is within 300 seconds of now.
    skew = now.since(requested_at)
    if abs(skew) > MAX_CLOCK_SKEW_SECONDS:
        reason = (
            f"the hub's clock and the approver's are {span(skew)} apart: the hub says "
            f"{requested_at}, the approver {now}"
        )
        return Refused("stale_request", reason, str(granted.leaf))

    return None


def _check_evidence_fits(granted: Granted, signed_digest: str | None, evidence: bytes) -> Refused | None:
    """Refuse evidence that the grant does not ask for, that is missing, or that the hub did not sign for.

    `signed_digest` is the field `evidence` of the hub's request.
    """
    platform_names = granted.request.hardware

    # Protocol 10, Evidence fits the grant, step a: without hardware, no evidence is named or follows.
    if not platform_names:
        if signed_digest is not None or evidence:
            reason = "this grant is for a host without attestation, so no evidence is accepted"
            return Refused("evidence_unchecked", reason, "evidence")
        return None

    # Protocol 10, Evidence fits the grant, step b: with hardware, evidence is named and follows.
    if signed_digest is None or not evidence:
        cite = f"request.hardware {', '.join(platform_names)}"
        return Refused("evidence_missing", "this grant requires hardware attestation", cite)

    # Protocol 10, Evidence fits the grant, step c: the request names the digest of that evidence.
    if signed_digest != str(Digest.of(evidence)):
        reason = "the evidence is not the one that the hub signed for"
        return Refused("other_evidence", reason, signed_digest[:80])

    return None


def _verify_evidence(
    granted: Granted, evidence: bytes, about: Json, record: Record, now: Instant, examiner: Examiner | None
) -> Proven | None:
    """Verify by section 13 that the evidence proves a machine of the grant. None if the grant names none."""
    request = granted.request
    if not request.hardware:
        return None

    platforms = platforms_of(granted.leaf, record)

    # An inspected machine must stand in the hub's country or, if none is stated, in one the route allows.
    countries = {request.hub.country} if request.hub.country else hub_places(request)

    examiner = examiner or Examiner()
    return examiner.examine(evidence, about, platforms, now, countries=countries)


def share_binding(request: GrantRequest, epoch: int) -> Digest:
    """Return the digest that a deposited share is bound to.

    This is the approved request, except for shares that an engine made when sealing (epoch 0). No request
    existed then, so they are bound to the manifest.
    """
    return request_digest(request) if epoch else request.manifest


def answer(
    decision: ReleaseDecision,
    mnemonic: str,
    keyring: bytes,
    approver: SigningKey,
    trust_root: Digest,
    renewers: Renewers | None = None,
) -> bytes:
    """Wrap a share to the engine of a request and sign the answer.

    Args:
        decision: the decision.
        mnemonic: the approver's share.
        keyring: the grant's keyring, as the owner deposited it.
        approver: the signing key. Its public key is wrapped with the share, so that the engine can verify
            renewals.
        trust_root: the digest of the trust root in force.
        renewers: who may renew the engine's lease, and how many of them must.
    """
    granted = decision.granted
    verifier_key = str(approver.verify_key)
    recipe = granted.request.recipe

    share = EngineShare(
        approver=verifier_key,
        grant=granted.leaf,
        hub=granted.request.hub.name,
        purpose=granted.request.purpose,
        trust_root=trust_root,
        lease_until=decision.lease_until,
        not_after=granted.not_after,
        signed_at=decision.decided_at,
        mnemonic=mnemonic,
        renewers=renewers,
        recipe=recipe_digest(recipe) if recipe else None,
    )

    # Protocol 1, step 5: the share is encrypted to the engine, and `info` binds it to this one request.
    engine_key = HpkePublicKey.parse(decision.request.engine_key)
    info = release_info(decision.digest, verifier_key, granted.not_after)
    wrapped = engine_key.wrap(canonical(share.to_dict()), info)

    message = ReleaseAnswer(
        grant=granted.leaf,
        release_request=decision.digest,
        approver=verifier_key,
        not_after=granted.not_after,
        wrapped=encode64(wrapped),
        keyring=encode64(keyring),
    )
    return sign_message(message, granted.request.weights, approver)
