"""Revoke a grant or withdraw a request: first in this home, and only then over the network.

Where the lease needs the revoker's organisation, the first step alone ends it, and the revocation is
*binding*. Otherwise it is *advisory*, and its time rests on the log, the witnesses and the other services.
"""

from __future__ import annotations

import contextlib
import logging
import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from mythos._base.http import time_limit
from mythos.custody import Follower, Record, read_request, request_digest
from mythos.custody.approver_files import ApproverFiles
from mythos.custody.grant import Granted, check
from mythos.custody.in_force import present_and_coming_grants, was_approved
from mythos.custody.record import hub_name
from mythos.custody.related import Relations
from mythos.errors import GrantError, InputError, MythosError, NetworkError
from mythos.evidence.client import LogClient
from mythos.evidence.grants import GrantStatus
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.predicates import Approval, Grant, GrantRequest, Revocation
from mythos.home import names
from mythos.home.party import Party
from mythos.home.revocable import services_of
from mythos.home.stored_view import stored_view
from mythos.operations.grants import post, release_address
from mythos.operations.request_review import grant_name
from mythos.operations.revocation_kinds import will_need
from mythos.operations.revocation_signing import SignedRevocation, sign_by_view, store_at_once
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)
_PATIENCE: Final = 5.0
"""Seconds for each whole answer of another party."""

_READING_SECONDS: Final = 30.0
"""Seconds for reading the log, where a stored view can stand in for it."""


@dataclass(frozen=True, slots=True)
class RevocationResult:
    """A revocation, and how far it got.

    Attributes:
        index: its index in the log; None if the log has not accepted it yet.
        readable_until: the latest time at which a lease can be valid, even if only those `told` know of it.
        told: the approvers whose release services already enforce it, independently of the log.
        ended: the grants that were valid until now, or were yet to begin.
        remaining: the grants of the same model, or to the same recipient, that stay in force.
        withdrawn: whether the log shows that it ended a request before that was granted.
        binding: whether `readable_until` rests on the revoker's own release services alone.
    """

    grant: Digest
    index: int | None
    readable_until: Instant
    told: tuple[str, ...]
    ended: tuple[Digest, ...]
    remaining: tuple[Granted, ...]
    withdrawn: bool
    binding: bool = False

    def to_dict(self) -> dict[str, Any]:
        """Return the document that the command and the directive service answer with."""
        kind = "binding" if self.binding else "advisory"
        return {
            "grant": str(self.grant),
            "index": self.index,
            "kind": kind,
            "readableUntil": str(self.readable_until),
            "told": list(self.told),
            "ended": [str(leaf) for leaf in self.ended],
            "remaining": [str(granted.leaf) for granted in self.remaining],
        }


@dataclass(frozen=True, slots=True)
class _Stored:
    """A signed revocation that this home's services obey.

    Attributes:
        record: the home's view with the revocation.
        told: the organisation's services that confirmed it before that view was read.
    """

    signed: SignedRevocation
    record: Record
    told: frozenset[str] = frozenset()

    @property
    def leaf(self) -> Digest:
        return self.signed.target.leaf

    @property
    def request(self) -> GrantRequest:
        return self.signed.target.request

    @property
    def data(self) -> bytes:
        return self.signed.data

    @property
    def organisation(self) -> str:
        return self.record.organisation(self.signed.signer)


def revoke(
    party: Party, target: str, reason: str, *, releases: Mapping[str, str] | None = None
) -> RevocationResult:
    """Revoke a grant, and every other grant of the same weights to the same hub. Safe to repeat.

    The revocation is signed by what this home has stored, and stored here. Only then does it go to the
    organisation's other release services and those in `releases`, to the log, and to the remaining services.

    Args:
        party: the owner, or an approver of the grant.
        target: the grant, or the file of a request, which need not be granted yet.
        reason: goes into the log.
        releases: the addresses of release services by key name. Default: those that the home knows.

    Raises:
        MythosError: neither the log nor any release service has it, or no view of the log can be had.
    """
    releases = releases or {}
    client = party.client(_PATIENCE)
    view = party.follower(client)

    stored = _store_first(party, view, target, reason, releases)

    try:
        result, after = _spread(party, stored, client, view, releases)
    except MythosError:
        # The log refuses a key that was replaced since the stored view.
        after, failure = read_log_or_cache(view)
        if failure or party.key_in(after).id == stored.signed.signer:
            raise
        result, after = _spread(party, _store(party, view, target, reason), client, view, releases)

    if _is_outdated(party, target, stored, result, after):
        try:
            again, after = _spread(party, _store(party, view, target, reason), client, view, releases)
            result = replace(again, ended=tuple(dict.fromkeys(result.ended + again.ended)))
        except GrantError as error:
            if not result.told:
                raise
            _LOG.warning("only this organisation's own release services obey the revocation: %s", error)

    for granted in result.remaining:
        name = grant_name(granted.request).text("en")
        _LOG.warning("grant %s of %s stays in force", names.short(granted.leaf), name)
    return result


def _store_first(
    party: Party, view: Follower, target: str, reason: str, releases: Mapping[str, str]
) -> _Stored:
    """Store a revocation by the first that knows its target: the list of grants, the view, or the log."""
    # Others can make a view slow to verify, so the organisation's own services are not kept waiting for that.
    if signed := store_at_once(party, target, reason):
        told = _send_quietly(party, signed.data, signed.target.revokers[signed.signer], releases)
        with contextlib.suppress(MythosError):  # The view may be damaged.
            return _Stored(signed, stored_view(party).keep(signed.data), told)

        try:
            read_log_or_cache(view)
        except MythosError as failure:
            told |= _notify_services(party, signed.data, sorted(releases.keys() - told), releases)
            failure.advice = _advice_without_a_view(told)
            raise

        with contextlib.suppress(MythosError):  # The key may have been replaced since the list was written.
            return _Stored(signed, view.keep(signed.data), told)

    try:
        return _store(party, stored_view(party), target, reason)
    except MythosError:  # The grant, or the right to revoke it, may be newer than that view.
        _, failure = read_log_or_cache(view)
        return _store(party, view, target, reason, failure)


def _advice_without_a_view(told: Collection[str]) -> str:
    places = ", ".join(["this data directory", *sorted(told)])
    return (
        f"The revocation is stored at: {places}. The stored copy of the log is damaged, so it is unknown "
        "when the lease ends. Run this command again when the log answers."
    )


def _store(
    party: Party, view: Follower, target: str, reason: str, failure: MythosError | None = None
) -> _Stored:
    """Sign a revocation by what a view remembers, and store it in this home. Nobody is asked."""
    record = view.remembered()
    leaf, request = _target(target, record, failure)
    signed = sign_by_view(party, leaf, request, reason, record)
    return _Stored(signed, view.keep(signed.data))


def _spread(
    party: Party, stored: _Stored, client: LogClient, view: Follower, releases: Mapping[str, str]
) -> tuple[RevocationResult, Record]:
    """Send a stored revocation to the services and the log. Return what it achieved, and the newest view."""
    holders = _holders(stored.request, stored.record)
    own_services = services_of(stored.organisation, stored.record)

    # A service of this home reads the home's revocations before every decision, running or not.
    told = {name for name in holders | own_services if _runs_here(party, name, stored)}

    # This home may be a copy of the one from which such a service runs.
    _send_quietly(party, stored.data, told - stored.told - releases.keys(), {})
    told |= stored.told

    own_untold = {
        name for name in own_services - told if _has_host(party, name, releases) or _has_keys(party, name)
    }
    asked = [*sorted(own_untold), *sorted(releases.keys() - own_untold - stored.told)]
    told |= _notify_services(party, stored.data, asked, releases)

    try:
        index = client.append([stored.data])[0].index  # readers enforce it even before it is witnessed
    except MythosError as failure:
        told |= _notify_services(party, stored.data, sorted(holders - {*told, *asked}), releases)
        if not told:
            failure.advice = (
                "The revocation is not in force yet. Give the release services' addresses with --release, "
                "or run this command again."
            )
            raise

        _LOG.warning(
            "NOT IN THE LOG yet (%s); a notified release service will log the revocation later", failure
        )
        after = stored.record if isinstance(failure, NetworkError) else _newest(view, stored.record)
        return _result(party, stored, None, told, after), after

    _send_copies(party, stored.data, holders - {*told, *asked})

    # If it is not witnessed in time, the lease's end is computed from `told` alone.
    with contextlib.suppress(MythosError), time_limit(2 * _PATIENCE):
        client.wait(index + 1, "witnessed", _PATIENCE)
    after = _newest(view, stored.record)

    _send_copies(party, stored.data, _holders(stored.request, after) - holders - {*asked})
    return _result(party, stored, index, told, after), after


def _newest(view: Follower, stored: Record) -> Record:
    """Read the log. Return the stored view instead if that fails, or if the log shows less."""
    with contextlib.suppress(MythosError), time_limit(_READING_SECONDS):
        record = view.update()
        if record.size >= stored.size:
            return record
    return stored


def _is_outdated(party: Party, target: str, stored: _Stored, result: RevocationResult, after: Record) -> bool:
    """Tell whether the log has shown that the stored view led to another grant or key than is meant."""
    if result.index is None and party.key_in(after).id != stored.signed.signer:
        return True

    status = after.status(stored.leaf)
    if status is not None and stored.leaf in result.ended:
        before = _without(stored, after)
        had_begun = any(isinstance(check(leaf, before, Instant.now()), Granted) for leaf in result.ended)
        if had_begun and status.replacement is None:
            return False

    if after.size == stored.signed.target.log_size:
        return False

    try:
        leaf, _ = _target(target, after, None)
    except InputError:
        return False

    meant = after.status(leaf)
    return leaf != stored.leaf and (status is None or meant is None or meant.revocation is None)


def _result(
    party: Party, stored: _Stored, index: int | None, told: Collection[str], after: Record
) -> RevocationResult:
    """Work out what a revocation has ended, and until when the weights can still be read."""
    now = max(Instant.now(), stored.record.time, after.time)

    # A service that has not read the named grant yet cannot tell that the revocation ends earlier ones too.
    # One that holds its share has read it.
    grants = list(_at_hub(stored.request, after))
    earlier = grants[: grants.index(stored.leaf)] if stored.leaf in grants else []
    informed = [name for name in told if _holds_share(party, name, stored.leaf)]

    ended: list[GrantStatus] = []
    binding_ends: list[Instant | None] = []
    for leaf in grants:
        stopped = dict.fromkeys(informed if leaf in earlier else told, now)
        status = after.status(leaf, stopped)
        if status is None or status.revocation is None:
            continue

        ended.append(status)

        # A grant that had ended earlier, and whose last lease is over, has no bearing on the kind.
        ending = status.ending or status.revocation
        had_ended = leaf != stored.leaf and ending.leaf.value != leaf_hash(stored.data)
        is_over = had_ended and (status.last_lease_end or now) <= now
        if status.terms.not_after > Instant.now() and not is_over:
            binding_ends.append(after.history.binding_end(leaf, stored.organisation, stopped))

    until = max((status.last_lease_end or now for status in ended), default=now)

    # The log's acknowledgement proves nothing. It may have granted the request already, or do so first.
    granted = after.grant_of(stored.request)
    is_witnessed = after.act(Digest(leaf_hash(stored.data)), Revocation) is not None
    withdrawn = granted is None and is_witnessed
    granted_status = after.status(Digest(granted.leaf)) if granted else None
    has_ended = granted_status is not None and granted_status.revocation is not None
    if not has_ended:
        binding_ends.append(_end_after_withdrawal(stored, told, after, now))
    if not has_ended and not withdrawn:
        until = max(until, stored.request.not_after)

    own_ends = [end for end in binding_ends if end is not None]
    binding = bool(own_ends) and len(own_ends) == len(binding_ends)
    if binding:
        until = max(own_ends)
    elif any(status.binding for status in ended):
        _warn_of_untold_services(stored, told, after)

    # This revocation has ended the grants that would be valid without it, now or from their start.
    valid_without = {granted.leaf for granted in present_and_coming_grants(_without(stored, after), now)}
    valid = [status.grant for status in ended if status.grant in valid_without]

    related = Relations.of(stored.request, after)
    still_valid = present_and_coming_grants(after, now)
    remaining = [granted for granted in still_valid if related.includes(granted.request)]
    return RevocationResult(
        stored.leaf, index, until, tuple(sorted(told)), tuple(valid), tuple(remaining), withdrawn, binding
    )


def _without(stored: _Stored, record: Record) -> Record:
    """Return a view as it would be if this run had not made its revocation."""
    if not stored.signed.is_new:
        return record

    leaf = Digest(leaf_hash(stored.data))
    acts = {other: entry for other, entry in (record.acts or {}).items() if other != leaf}
    pending = tuple(entry for entry in record.early if entry.data != stored.data)
    return replace(record, acts=acts, early=pending)


def _end_after_withdrawal(
    stored: _Stored, told: Collection[str], record: Record, now: Instant
) -> Instant | None:
    """Return when a lease ends by the organisation's own services alone, even if the request was granted."""
    are_all_told = services_of(stored.organisation, record).issubset(told)
    if not are_all_told or not will_need(stored.organisation, stored.request, record):
        return None

    seconds = min(stored.request.lease_seconds, max(0.0, stored.request.not_after.since(now)))
    return now.plus(seconds)


def _warn_of_untold_services(stored: _Stored, told: Collection[str], record: Record) -> None:
    """Say which of the organisation's own services keep a revocation from being binding."""
    for name in sorted(services_of(stored.organisation, record).difference(told)):
        _LOG.warning(
            "the revocation is not binding until %s has it: repeat it with --release %s=ADDRESS", name, name
        )


def _holders(request: GrantRequest, record: Record) -> set[str]:
    """Return the key names of the approvers who hold a share of these weights at this hub, or may get one."""
    keyids = {share.approver for grant in _at_hub(request, record).values() for share in grant.shares}

    digest = request_digest(request)
    keyids |= {entry.signers[0] for entry, approval in record.all(Approval) if approval.request == digest}

    # The owner writes a grant's shares, so only the names of the trust root's keys count.
    return {keyid.partition("+")[0] for keyid in keyids} & {key.name for key in record.verify_keys}


def _runs_here(party: Party, name: str, stored: _Stored) -> bool:
    """Tell whether this home has a service's keys, and every release that it logged under this grant."""
    if not _has_keys(party, name):
        return False

    releases = ApproverFiles(party.home.path / name).releases_under(stored.leaf)
    stored_here = {release.request for release in releases}
    keyids = [key.id for key in stored.record.verify_keys if key.name == name]
    return all(stored.record.opens(stored.leaf, keyid) <= stored_here for keyid in keyids)


def _has_keys(party: Party, name: str) -> bool:
    return (party.home.path / name / "keys" / f"{name}.hpke").exists()


def _holds_share(party: Party, name: str, grant: Digest) -> bool:
    return _has_keys(party, name) and ApproverFiles(party.home.path / name).read_share(grant) is not None


def _has_host(party: Party, name: str, releases: Mapping[str, str]) -> bool:
    """Tell whether a service's address is given or known, and is not merely the usual socket."""
    return name in releases or not release_address(party, name, {}).startswith("unix:")


def _at_hub(request: GrantRequest, record: Record) -> dict[Digest, Grant]:
    """Return the grants of a request's weights to its hub, which one revocation ends together."""
    grants: dict[Digest, Grant] = {}

    for entry, grant in record.all(Grant):
        is_related = grant.request.weights == request.weights and hub_name(grant.request) == hub_name(request)
        if is_related and was_approved(entry, grant, record):
            grants[Digest(entry.leaf)] = grant

    return grants


def read_log_or_cache(view: Follower) -> tuple[Record, MythosError | None]:
    """Read the log. If that fails, return the cached copy together with the error."""
    has_stored_view = view.remembered().trust is not None
    try:
        with time_limit(_READING_SECONDS if has_stored_view else math.inf):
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


def _send_quietly(
    party: Party, data: bytes, names: Collection[str], releases: Mapping[str, str]
) -> frozenset[str]:
    """Send a revocation to those of these services whose hosts are known, and return those that have it."""
    told: set[str] = set()

    for name in sorted(names):
        if not _has_host(party, name, releases):
            continue

        with contextlib.suppress(MythosError):
            post(release_address(party, name, releases), "/v1/revoke", data, _PATIENCE)
            told.add(name)

    return frozenset(told)


def _notify_services(
    party: Party, data: bytes, names: Sequence[str], releases: Mapping[str, str]
) -> set[str]:
    """Send a revocation to these release services, and return those that say they have stored it."""
    told: set[str] = set()

    for name in names:
        try:
            post(release_address(party, name, releases), "/v1/revoke", data, _PATIENCE)
            told.add(name)
        except MythosError as error:
            is_known = _has_host(party, name, releases)
            problem = str(error) if is_known else f"give its address with --release {name}=ADDRESS"
            _LOG.warning("%s was not notified of the revocation: %s", name, problem)

    return told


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
