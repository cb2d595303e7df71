"""Pure checks against the verified log: whether approvals form a quorum, and whether a grant is valid.

A quorum counts organisations, not keys: two officers of one organisation count once. The strictest terms
among the approvals apply: the latest start, the earliest end, the shortest lease. A grant counts only once it
is in a checkpoint that two parties cosigned. A request can be granted only once, and an approval cannot
override a revocation that its approver was not shown.

`check` makes the checks of section 7.2 of docs/reference/protocol.md in their order. Those on the request are
in `approval.py`, and those on the log's other entries in `history.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from mythos.custody.approval import (
    VERSION_WITH_RELEASE,
    Refused,
    check_country_and_release,
    check_request,
    request_digest,
    require_in_force,
)
from mythos.custody.history import check_history, check_veto
from mythos.custody.record import Record
from mythos.evidence.note import VerifyKey
from mythos.evidence.policy import Entry
from mythos.evidence.predicates import Approval, Approved, Grant, GrantRequest, Platform, Share
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class Quorum:
    """Approvals that suffice for a grant, with the narrowest terms among them."""

    approvals: tuple[Approved, ...]
    not_before: Instant
    not_after: Instant
    lease_seconds: int


@dataclass(frozen=True, slots=True)
class Granted:
    """A grant that is valid now.

    Attributes:
        leaf: its leaf hash, by which later statements refer to it.
        lease_seconds: the longest lease that every approver allowed.
        hub: the hub's key now; it may have been replaced since the request.
    """

    leaf: Digest
    request: GrantRequest
    shares: tuple[Share, ...]
    key_epoch: int
    not_before: Instant
    not_after: Instant
    lease_seconds: int
    hub: VerifyKey | None = field(default=None, kw_only=True)

    @property
    def hub_key(self) -> VerifyKey:
        """The hub's present key, which is the only one whose messages count."""
        # `check` always sets `hub`. A value that was built without it has the request's key.
        return self.hub or VerifyKey.parse(self.request.hub.key)


def check(leaf: Digest, record: Record, now: Instant) -> Granted | Refused:
    """Check that a grant is valid now: cosigned by two parties, approved, in its window, not revoked.

    Args:
        leaf: the grant's leaf in the log.
        record: the log, up to a witnessed checkpoint.
        now: the current time. The record's time is used instead if it is later.
    """
    now = max(now, record.time)

    # Protocol 7.2, step 1: the log holds a grant with this leaf.
    logged = record.act(leaf, Grant)
    if logged is None:
        _raise_if_unreadable(leaf, record)
        return Refused("not_witnessed", "no such grant in a checkpoint cosigned by two parties", str(leaf))
    grant_entry, grant = logged

    # Protocol 7.2, steps 2 and 3.
    if refused := has_ended(leaf, record):
        return refused

    # Protocol 7.2, step 4.
    approval_entries = _approvals_logged_before(grant, grant_entry.index, record)
    if isinstance(approval_entries, Refused):
        return approval_entries

    # Protocol 7.2, steps 5 to 37.
    quorum = check_approvals(grant.request, approval_entries, record, now, grant_entry.index)
    if isinstance(quorum, Refused):
        return quorum

    # Protocol 7.2, step 38: the grant states each approval's real signer, and its subject is the weights.
    granted_weights = grant_entry.statement.subjects[0].digest
    if quorum.approvals != grant.approvals or granted_weights != grant.request.weights:
        return Refused("grant_differs", "the grant differs from what was approved", str(leaf))

    # Protocol 7.2, step 39: each share is for an approver of this grant. Quorums are counted by the shares.
    approvers = {(approved.approver, approved.organisation) for approved in grant.approvals}
    if any((share.approver, share.organisation) not in approvers for share in grant.shares):
        return Refused("grant_differs", "the grant gives a share to somebody who did not approve", str(leaf))

    return Granted(
        leaf=leaf,
        request=grant.request,
        shares=grant.shares,
        key_epoch=grant.key_epoch,
        not_before=quorum.not_before,
        not_after=quorum.not_after,
        lease_seconds=quorum.lease_seconds,
        hub=record.successor(VerifyKey.parse(grant.request.hub.key)),
    )


def _raise_if_unreadable(leaf: Digest, record: Record) -> None:
    """Raise `MalformedError` if the log has a grant with this leaf whose predicate cannot be read.

    Otherwise such a grant would be reported as missing from the log, and nobody would think of upgrading.
    """
    for entry in record.unreadable(Grant):
        if entry.leaf == leaf.value:
            Grant.of(entry.statement)  # This raises, and advises an upgrade if the writer is newer.


def has_ended(leaf: Digest, record: Record) -> Refused | None:
    """Refuse a revoked or replaced grant. Revocation takes precedence, since it also ends a running lease."""
    status = record.status(leaf)
    if status is None:
        return None

    # Protocol 7.2, step 2: no revocation ends the grant.
    if status.revocation:
        reason = status.revocation.body["reason"]
        return Refused("revoked", f"revoked: {reason}", str(status.revocation.leaf))

    # Protocol 7.2, step 3: no other grant replaces it.
    if status.replacement:
        return Refused("replaced", "another grant has replaced this one", str(status.replacement.leaf))

    return None


def _approvals_logged_before(grant: Grant, grant_index: int, record: Record) -> list[Entry] | Refused:
    """Return the log's entries of the approvals that a grant names."""
    entries: list[Entry] = []
    for approved in grant.approvals:
        logged = record.act(approved.leaf, Approval)
        entry = logged[0] if logged else None

        # Protocol 7.2, step 4: the log holds the approval at an index below the grant's.
        if entry is None or entry.index > grant_index:
            reason = "the grant names an approval that was not logged before it"
            return Refused("approval_unknown", reason, str(approved.leaf))

        entries.append(entry)

    return entries


def check_approvals(
    request: GrantRequest, approvals: Sequence[Entry], record: Record, now: Instant, before: int | None = None
) -> Quorum | Refused:
    """Check that these approvals are all in force, and that they make a quorum for this request.

    Args:
        request: what is to be granted.
        approvals: entries of the log; each must be an approval of this very request.
        record: what the log says.
        now: the present.
        before: the index of the grant, if there is one already.
    """
    # Protocol 7.2, steps 5 to 21.
    if refused := check_request(request, record):
        return refused

    # Protocol 7.2, step 22: now is in the request's window.
    cite = str(request_digest(request))
    if refused := require_in_force(request.not_before, request.not_after, now, "the request", cite):
        return refused

    # Protocol 7.2, steps 23 to 31.
    approvers = _check_each_approval(approvals, request, record, now)
    if isinstance(approvers, Refused):
        return approvers
    statements = list(approvers.values())

    # Protocol 7.3: no revocation ends the request. For a logged grant, step 2 has already seen to that. This
    # check is for the owner, who calls this function before there is a grant.
    if refused := _check_not_revoked(request, statements, record):
        return refused

    # Protocol 7.2, steps 32 to 34. Approvals of 0.2.0 and earlier lack `revocations`, and keep their rules.
    if any(approval.revocations is not None for approval in statements):
        refused = check_history(request, record, before=before)
        if refused:
            return refused

    # Protocol 7.2, steps 35 to 37.
    if refused := check_veto(request, record, before=before):
        return refused
    if refused := _check_enough_organisations(request, statements):
        return refused

    return _narrowest_terms(request, approvers)


def _check_each_approval(
    entries: Sequence[Entry], request: GrantRequest, record: Record, now: Instant
) -> dict[Approved, Approval] | Refused:
    """Check the approvals in their order, and return each statement under the item that a grant lists."""
    approvers: dict[Approved, Approval] = {}
    for entry in entries:
        approval = Approval.of(entry.statement)
        if refused := _check_approval(entry, approval, request, record, now):
            return refused

        # Protocol 7.2, step 31: its signer signed none of the earlier approvals.
        leaf = Digest(entry.leaf)
        signer = entry.signers[0]
        if any(signer == earlier.approver for earlier in approvers):
            return Refused("duplicate_approver", f"{signer} approved twice", str(leaf))

        approvers[Approved(leaf, signer, approval.organisation)] = approval

    return approvers


def _check_approval(
    entry: Entry, approval: Approval, request: GrantRequest, record: Record, now: Instant
) -> Refused | None:
    """Refuse one approval that does not count for this request now."""
    cite = str(Digest(entry.leaf))

    # Protocol 7.2, step 23: it names this request.
    if approval.request != request_digest(request):
        return Refused("other_request", "the approval is for another request", cite)

    # Protocol 7.2, steps 24 and 25.
    if refused := _check_signer(entry, approval, record):
        return refused

    # Protocol 7.2, step 26: its organisation has an approver in the current root.
    if not record.approvers_of(approval.organisation):
        return Refused("left", f"{approval.organisation} no longer has an approver", cite)

    # Protocol 7.2, step 27: no newer release was logged before it, or the request says why it is not used.
    # The call also repeats step 21, for `approvals_of`, which checks approvals without their request.
    if request.version >= VERSION_WITH_RELEASE:
        refused = check_country_and_release(request, record, before=entry.index)
        if refused:
            return refused

    # Protocol 7.2, step 28: its override is the request's.
    if approval.override != request.override:
        return Refused("override_differs", "the approver did not sign the override of the request", cite)

    # Protocol 7.2, step 29: it allows a lease.
    if not approval.max_lease_seconds:
        return Refused("no_lease", "the approver allows no lease", cite)

    # Protocol 7.2, step 30: now is in its window.
    return require_in_force(approval.not_before, approval.not_after, now, "the approval", cite)


def _check_signer(entry: Entry, approval: Approval, record: Record) -> Refused | None:
    """Refuse an approval whose signer could not approve under the trust root at the approval's index."""
    cite = str(Digest(entry.leaf))
    trust = record.trust_at(entry.index)

    # Protocol 7.2, step 24: it has exactly one signer, which belongs to its organisation.
    if (
        trust is None
        or len(entry.signers) != 1
        or trust.organisations.get(entry.signers[0]) != approval.organisation
    ):
        return Refused("other_organisation", "the signer does not belong to the organisation it names", cite)

    # Protocol 7.2, step 25: the signer has the role that the approval names, and that role may approve.
    role = trust.roles.get(approval.role)
    if role is None or entry.signers[0] not in role.keys or Approval.NAME not in role.acts:
        return Refused("other_role", f"the signer does not hold the role {approval.role!r}", cite)

    return None


def _check_not_revoked(
    request: GrantRequest, approvals: Sequence[Approval], record: Record
) -> Refused | None:
    """Refuse a request that was revoked, or that a revocation binds which an approver was not shown."""
    logged = record.unanswered(request, approvals)
    if logged is None:
        return None

    entry, revocation = logged
    return Refused("revoked", f"revoked: {revocation.reason}", str(Digest(entry.leaf)))


def _check_enough_organisations(request: GrantRequest, approvals: Sequence[Approval]) -> Refused | None:
    """Refuse approvals that lack a required organisation, or that come from too few organisations."""
    needed = request.organisations_required
    organisations = {approval.organisation for approval in approvals}

    # Protocol 7.2, step 35: each required organisation approved. `check_veto` makes the step's first half.
    missing = [name for name in request.required_organisations if name not in organisations]
    if missing:
        reason = f"{' and '.join(missing)} must be among the approvers"
        return Refused("required_organisation", reason, "request.requiredOrganisations")

    # Protocol 7.2, step 36: there are enough approvals.
    if len(approvals) < needed:
        reason = f"{len(approvals)} of {needed} organisations approved"
        return Refused("approvals_too_few", reason, str(request_digest(request)))

    # Protocol 7.2, step 37: they come from enough different organisations.
    if len(organisations) < needed:
        reason = f"approvals of {len(organisations)} organisations, not {needed}"
        return Refused("same_organisation", reason, ", ".join(sorted(organisations)))

    return None


def _narrowest_terms(request: GrantRequest, approvers: dict[Approved, Approval]) -> Quorum:
    """Return the quorum with the latest start, the earliest end and the shortest lease of all."""
    starts = [approval.not_before for approval in approvers.values()]
    ends = [approval.not_after for approval in approvers.values()]
    lease_lengths = [approval.max_lease_seconds for approval in approvers.values()]

    return Quorum(
        approvals=tuple(approvers),
        not_before=max(request.not_before, *starts),
        not_after=min(request.not_after, *ends),
        lease_seconds=min(request.lease_seconds, *lease_lengths),
    )


def approvals_of(request: GrantRequest, record: Record, now: Instant) -> list[Entry]:
    """Return each signer's newest usable approval of this request, in the order of the log.

    The owner makes a grant from these. Unusable ones are left out, because one would make the grant invalid.
    """
    digest = request_digest(request)

    newest_by_signer: dict[str, Entry] = {}
    for entry, approval in record.all(Approval):
        if approval.request != digest:
            continue

        signer = entry.signers[0]
        if signer not in record.keys:  # No share is wrapped to a key that was replaced since.
            continue
        if _check_approval(entry, approval, request, record, now):
            continue
        if _check_not_revoked(request, [approval], record):
            continue

        newest_by_signer[signer] = entry

    return sorted(newest_by_signer.values(), key=lambda entry: entry.index)


def check_for_display(leaf: Digest, record: Record, now: Instant) -> Granted | Refused:
    """Check a grant as `check` does, but report `replaced` if it was replaced first and revoked later.

    People want to know what ended a grant first. A hub needs `revoked`, on which it ends its engine.
    """
    status = record.status(leaf)
    if status and status.state == "replaced" and status.replacement and status.revocation:
        reason = f"another grant has replaced this one; later revoked: {status.revocation.body['reason']}"
        return Refused("replaced", reason, str(status.replacement.leaf))

    return check(leaf, record, now)


def platforms_of(leaf: Digest, record: Record) -> dict[str, Platform]:
    """Return the hardware that a grant allows now: its platforms, as far as every approver agreed to them.

    Two organisations can redefine a platform in a later root, which must not widen what a third approved.
    """
    from mythos.evidence.approved_platforms import approved_platforms  # only grants with attestation need it

    logged_grant = record.act(leaf, Grant)
    if logged_grant is None:
        return {}
    _, grant = logged_grant

    # Protocol 13, step 5: an approval agrees to the root that it names, or else to the root at its index.
    agreed_versions: list[tuple[str, int]] = []
    for approved in grant.approvals:
        logged_approval = record.act(approved.leaf, Approval)
        if logged_approval is None:
            continue

        entry, approval = logged_approval
        trust = record.trust_at(entry.index)
        version_at_index = trust.version if trust else 0
        agreed_versions.append((approval.organisation, approval.trust_root or version_at_index))

    return approved_platforms(grant.request.hardware, record.signed_roots, agreed_versions)
