"""Revoke a grant or withdraw a request, with the log or without it."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from mythos.custody import Follower, Record, Refused, read_request, request_digest
from mythos.custody.grant import Granted, check
from mythos.custody.record import hub_name
from mythos.custody.related import Relations
from mythos.errors import GrantError, InputError, MythosError
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Approval, Grant, GrantRequest, Revocation
from mythos.evidence.statement import Envelope, Subject
from mythos.home import names
from mythos.home.party import Party
from mythos.operations.grants import post, release_address
from mythos.operations.request_review import grant_name, grants_in_force
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)
_PATIENCE: Final = 5.0  # seconds for each answer: a log that hangs must not hold a revocation up


@dataclass(frozen=True, slots=True)
class RevocationResult:
    """A revocation, and how far it got.

    Attributes:
        index: its index in the log; None if the log has not accepted it yet.
        readable_until: the latest time at which a lease can be valid, even if only those `told` know of it.
        told: the approvers whose release services already enforce it, independently of the log.
        ended: the grants that were valid until now.
        remaining: the grants of the same model, or to the same recipient, that stay in force.
        withdrawn: whether the log shows that it ended a request before that was granted.
    """

    grant: Digest
    index: int | None
    readable_until: Instant
    told: tuple[str, ...]
    ended: tuple[Digest, ...]
    remaining: tuple[Granted, ...]
    withdrawn: bool

    def to_dict(self) -> dict[str, Any]:
        """Return the document that the command and the directive service answer with."""
        return {
            "grant": str(self.grant),
            "index": self.index,
            "readableUntil": str(self.readable_until),
            "told": list(self.told),
            "ended": [str(leaf) for leaf in self.ended],
            "remaining": [str(granted.leaf) for granted in self.remaining],
        }


def revoke(
    party: Party, target: str, reason: str, *, releases: Mapping[str, str] | None = None
) -> RevocationResult:
    """Revoke a grant, and every other grant of the same weights to the same hub. Safe to repeat.

    The revocation takes effect in this home first, then goes to the log, then to other release services.

    Args:
        party: the owner, or an approver of the grant.
        target: the grant, or the file of a request, which need not be granted yet.
        reason: goes into the log.
        releases: the addresses of release services by key name. Default: those that the home knows.

    Raises:
        MythosError: neither the log nor any release service has it.
    """
    client = party.client(_PATIENCE)
    view = party.follower(client)
    before, failure = read_log_or_cache(view)
    leaf, request = _target(target, before, failure)
    data = _signed(party.key_in(before), leaf, request, reason, before)
    after, index = view.keep(data), None
    try:
        index = client.append([data])[0].index  # readers enforce it even before it is witnessed
    except MythosError as error:
        failure = error
    holders = {
        share.approver.partition("+")[0]
        for grant in _at_hub(request, after).values()
        for share in grant.shares
    }
    approvals = (entry for entry, act in after.all(Approval) if act.request == request_digest(request))
    holders |= {entry.signers[0].partition("+")[0] for entry in approvals}  # it may be granted meanwhile
    releases = releases or {}
    told = _notify_services(party, data, holders, releases, logged=index is not None)
    if index is None:
        if not told and failure:
            failure.advice = (
                "The revocation is not in force yet. Give the release services' addresses with --release, "
                "or run this command again."
            )
            raise failure
        _LOG.warning(
            "NOT IN THE LOG yet (%s); a notified release service will log the revocation later", failure
        )
    else:
        _send_copies(party, data, holders - {*told, *releases})

        # If it is not witnessed in time, the lease's end is computed from `told` alone.
        with contextlib.suppress(MythosError):
            client.wait(index + 1, "witnessed", _PATIENCE)
            after = view.update()
    now = max(Instant.now(), after.time)
    remaining = grants_in_force(Relations.of(request, after), after)
    for other, granted in remaining.items():
        _LOG.warning(
            "grant %s of %s stays in force", names.short(other), grant_name(granted.request).text("en")
        )
    # A service that has not read the named grant yet cannot tell that the revocation ends earlier ones too.
    grants = list(_at_hub(request, after))
    earlier = grants[: grants.index(leaf)] if leaf in grants else []
    statuses = (after.status(one, dict.fromkeys(() if one in earlier else told, now)) for one in grants)
    ended = [status for status in statuses if status and status.revocation]
    until = max((status.last_lease_end or now for status in ended), default=now)

    # The log's acknowledgement proves nothing. It may have granted the request already, or do so first.
    granted = after.grant_of(request)
    is_witnessed = after.act(Digest(leaf_hash(data)), Revocation) is not None
    withdrawn = granted is None and is_witnessed
    has_ended = granted is not None and Digest(granted.leaf) in {status.grant for status in ended}
    if not withdrawn and not has_ended:
        until = max(until, request.not_after)

    valid = (status.grant for status in ended if not isinstance(check(status.grant, before, now), Refused))
    return RevocationResult(leaf, index, until, told, tuple(valid), tuple(remaining.values()), withdrawn)


def _at_hub(request: GrantRequest, record: Record) -> dict[Digest, Grant]:
    """Return the grants of a request's weights to its hub, which one revocation ends together."""
    return {
        Digest(entry.leaf): grant
        for entry, grant in record.all(Grant)
        if (grant.request.weights, hub_name(grant.request)) == (request.weights, hub_name(request))
    }


def read_log_or_cache(view: Follower) -> tuple[Record, MythosError | None]:
    """Read the log. If that fails, return the cached copy together with the error."""
    try:
        return view.update(), None
    except MythosError as error:
        if view.remembered().trust is None:
            raise
        return view.remembered(), error


def _target(text: str, record: Record, failure: MythosError | None) -> tuple[Digest, GrantRequest]:
    if Path(text).is_file():
        request = read_request(Path(text).read_bytes())
        granted = record.grant_of(request)
        return (Digest(granted.leaf) if granted else request_digest(request)), request
    leaf = names.grant(text, lambda: record, to_revoke=True)
    if logged := record.act(leaf, Grant):
        return leaf, logged[1].request
    if failure:
        raise InputError(
            "the log is unreachable, and that grant is not in this party's cache",
            found=str(failure),
            advice="Name the file of its request instead.",
        )
    raise InputError("the log contains no such grant", found=text, advice="See: mythos grant list")


def _signed(key: SigningKey, leaf: Digest, request: GrantRequest, reason: str, record: Record) -> bytes:
    """Sign the revocation, or find the one that this key has signed before."""
    if not record.may_end([key.id], request):
        others = ", or an organisation that approved it" * request.approvers_revoke
        others += "".join(f", or {name}" for name in (record.trust.veto if record.trust else ()))
        raise GrantError(
            f"{key.id} may not revoke this grant", expected=f"the owner{others}", code="other_role"
        )
    for entry, earlier in record.revocations(request):
        if earlier.grant == leaf and earlier.binds_hub and entry.signers == (key.id,):
            return entry.data
    act = Revocation(leaf, reason, max(Instant.now(), record.time), binds_hub=True)
    return Envelope.sign(act.statement(Subject(request.model, request.weights)), key).to_bytes()


def _notify_services(
    party: Party, data: bytes, holders: set[str], releases: Mapping[str, str], *, logged: bool
) -> tuple[str, ...]:
    """Send a revocation to the services in `releases`, and, unless it is `logged`, to all `holders` too."""
    # A service of this home reads the home's revocations before every decision, running or not.
    told = {name for name in holders if (party.home.path / name / "keys" / f"{name}.hpke").exists()}
    for name in sorted(releases.keys() | (set[str]() if logged else holders - told)):
        address = release_address(party, name, releases)
        try:
            post(address, "/v1/revoke", data, _PATIENCE)
            told.add(name)
        except MythosError as error:
            is_known = name in releases or not address.startswith("unix:")
            problem = str(error) if is_known else f"give its address with --release {name}=ADDRESS"
            _LOG.warning("%s was not notified of the revocation: %s", name, problem)
    return tuple(sorted(told))


def _send_copies(party: Party, data: bytes, names: set[str]) -> None:
    """Send a logged revocation to these services too, if their hosts are known (protocol 12).

    A service that has a copy obeys it even if the log later goes on without it. The answers are not signed,
    and nobody asked to rely on them, so they do not shorten the time until which the weights are readable.
    """
    for name in sorted(names):
        address = release_address(party, name, {})
        if address.startswith("unix:"):
            continue

        try:
            post(address, "/v1/revoke", data, _PATIENCE)
        except MythosError as error:
            _LOG.warning("%s can learn of the revocation only from the log: %s", name, error)
