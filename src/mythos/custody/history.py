"""Check a grant request against the log's other grants, revocations and determinations."""

from __future__ import annotations

from mythos.custody.approval import Refused, is_before, lifts_objection, request_digest, route_objection
from mythos.custody.record import Record, hub_name
from mythos.evidence.policy import Entry
from mythos.evidence.predicates import Determination, Grant, GrantRequest
from mythos.units import Digest


def check_history(request: GrantRequest, record: Record, *, before: int | None = None) -> Refused | None:
    """Refuse a request that was granted, conflicts with a later determination, or has a wrong `replaces`.

    Args:
        request: what is to be granted.
        record: what the log says.
        before: consider only log entries before this index. Default: all entries.
    """
    # Protocol 7.2, step 32: the log holds no earlier grant of the same request.
    first_grant = record.grant_of(request)
    if first_grant and is_before(first_grant, before):
        return Refused("request_spent", "this request has made its one grant", str(Digest(first_grant.leaf)))

    return check_terms(request, record, before=before)


def check_terms(request: GrantRequest, record: Record, *, before: int | None = None) -> Refused | None:
    """Refuse as `check_history` does, whether or not the request was granted.

    `check_approvable` needs this part alone, because it also accepts a request that has its grant already.
    """
    return (
        _check_replaced_grant(request, record)
        or _check_later_determinations(request, record, before)
        or _check_unreadable_determinations(request, record, before)
    )


def _check_replaced_grant(request: GrantRequest, record: Record) -> Refused | None:
    """Refuse a request that would replace anything but a grant of its own hub.

    A replacement ends the grant that it names, so this must not be the grant of some other hub.
    """
    if not request.replaces:
        return None

    # Protocol 7.2, step 33: the log holds the replaced grant, and it has the same hub's key name.
    logged = record.act(request.replaces, Grant)
    if logged is not None:
        _, replaced = logged
        if hub_name(replaced.request) == hub_name(request):
            return None

    return Refused("other_hub", "the request replaces no grant of this hub", str(request.replaces))


def _check_later_determinations(request: GrantRequest, record: Record, before: int | None) -> Refused | None:
    """Refuse a request whose route was determined again before the grant, with an adverse result.

    Otherwise the owner could cite an old, favourable legal determination and pass over a newer one.
    """
    # Protocol 7.2, step 34: no later determination raises an objection that the request does not lift.
    for entry, determination in later_determinations(request, record):
        objection = route_objection(determination)
        if objection is None or lifts_objection(request, determination):
            continue

        if is_before(entry, before):
            _, objection_reason = objection
            reason = f"a later determination, as of {determination.on}, says that {objection_reason}"
            return Refused("later_determination", reason, f"log index {entry.index}")

    return None


def _check_unreadable_determinations(
    request: GrantRequest, record: Record, before: int | None
) -> Refused | None:
    """Refuse if a later determination about these weights cannot be read, since it may bar the route."""
    cited = record.act(request.determination, Determination)
    cited_index = cited[0].index if cited else 0

    # Protocol 7.2, step 34: it also fails on an unreadable determination, as section 6.3 says.
    for entry in record.unreadable(Determination):
        is_later = entry.index > cited_index and is_before(entry, before)
        if is_later and entry.statement.subjects[0].digest == request.weights:
            reason = "a later determination about these weights cannot be read by this release"
            return Refused("later_determination", reason, f"log index {entry.index}")

    return None


def check_veto(request: GrantRequest, record: Record, *, before: int | None = None) -> Refused | None:
    """Refuse a request that does not require every organisation with a veto.

    Args:
        request: what is to be granted.
        record: what the log says.
        before: the index of the grant. Default: it is yet to be logged.
    """
    trust = record.trust if before is None else record.trust_at(before)
    veto_holders = trust.veto if trust else ()

    # Protocol 7.2, step 35: the request requires each organisation in the veto of the root at the grant.
    missing = [name for name in veto_holders if name not in request.required_organisations]
    if not missing:
        return None

    reason = f"the trust root gives {' and '.join(missing)} a veto, and the request does not require that"
    return Refused("required_organisation", reason, "request.requiredOrganisations")


def check_approvable(request: GrantRequest, record: Record) -> Refused | None:
    """Refuse to approve a request that was revoked, or whose terms no longer hold."""
    # A revocation names either the request's digest or the leaf of its grant.
    revocable = {request_digest(request)}
    grant_index = None
    if grant_entry := record.grant_of(request):
        revocable.add(Digest(grant_entry.leaf))
        grant_index = grant_entry.index

    for entry, revocation in record.revocations(request):
        if revocation.grant in revocable:
            reason = f"revoked: {revocation.reason}; it takes a new request"
            return Refused("revoked", reason, str(Digest(entry.leaf)))

    if refused := check_terms(request, record, before=grant_index):
        return refused
    return check_veto(request, record, before=grant_index)


def later_determinations(request: GrantRequest, record: Record) -> list[tuple[Entry, Determination]]:
    """List the determinations of the request's route, or of a part of it, that are later than its own.

    A later one was logged afterwards, or is for a later day. Those for days after the request ends are left
    out.
    """
    logged = record.act(request.determination, Determination)
    if logged is None:
        return []
    cited_entry, cited = logged

    later: list[tuple[Entry, Determination]] = []
    for entry, determination in record.all(Determination):
        # Days are compared as text. A day sorts before every time on it, so the request's last day counts.
        is_later = entry.index > cited_entry.index or determination.on > cited.on
        if not is_later or determination.on > str(request.not_after):
            continue

        is_same_weights = entry.statement.subjects[0].digest == request.weights
        if is_same_weights and set(determination.legs) <= set(request.legs):
            later.append((entry, determination))

    return later
