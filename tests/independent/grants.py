"""Checking a grant, and the revocations that end one (section 7)."""

import re
from dataclasses import dataclass

import wire
from records import Statement
from wire import require


@dataclass(frozen=True)
class ValidGrant:
    """A grant that passed every check at the time `now`."""

    statement: Statement
    hub_key: wire.VerifierKey
    now: int
    end: int
    lease_end: int

    @property
    def request(self):
        return self.statement.predicate.request


def digest_of(record):
    return wire.digest(wire.canonical(record.raw))


def check_grant(view, pending, leaf, now):
    """The checks of section 7.2, in their order."""
    grant = view.find("grant", leaf)
    require(
        leaf not in {other.leaf for other in view.unreadable("grant")}, "malformed", "the grant is unreadable"
    )
    require(grant, "not_witnessed", f"the witnessed log holds no grant {leaf}")
    require_not_ended(view, pending, grant)
    request = grant.predicate.request
    approvals = [view.find("approval", item.leaf) for item in grant.predicate.approvals]
    logged = all(approval and approval.index < grant.index for approval in approvals)
    require(logged, "approval_unknown", "an approval was not logged before the grant")
    _check_terms(request)
    hub_key = _check_against_log(view, request)
    _check_window(request, now, "the request")
    for position, approval in enumerate(approvals):
        _check_approval(view, request, approval, now)
        repeated = any(earlier.signers == approval.signers for earlier in approvals[:position])
        require(not repeated, "duplicate_approver", f"{approval.signers[0]} approved twice")
    if any(approval.predicate.revocations is not None for approval in approvals):
        _check_history(view, grant)
    _check_quorum(grant, approvals, view.root_at(grant.index).veto)
    end = min(request.notAfter, *(approval.predicate.notAfter for approval in approvals))
    seconds = min(request.leaseSeconds, *(approval.predicate.maxLeaseSeconds for approval in approvals))
    return ValidGrant(grant, hub_key, now, end, min(end, now + seconds * wire.SECOND))


def require_not_ended(view, pending, grant):
    """Checks 2 and 3. They read every grant and every revocation."""
    requests = [
        other.raw_predicate.get("request") for other in (*view.all("grant"), *view.unreadable("grant"))
    ]
    replaced = [request.get("replaces") for request in requests if isinstance(request, dict)]
    reasons = [str(item.raw_predicate.get("reason")) for item in revocations_of(view, pending, grant)]
    require(not reasons, "revoked", "revoked: " + "; ".join(dict.fromkeys(reasons)))
    require(grant.leaf not in replaced, "replaced", "a later grant replaces this one")


def revocations_of(view, pending, grant):
    """The revocations that end a grant, among those that the log holds and the `pending` ones."""
    logged = (*view.all("revocation"), *view.unreadable("revocation"))
    revocations = [(revocation, view.root_at(revocation.index)) for revocation in logged]
    revocations += [(revocation, _root_for_pending(view, revocation)) for revocation in pending]
    return [revocation for revocation, root in revocations if _ends(view, revocation, root, grant)]


def _root_for_pending(view, revocation):
    if view.root.lists(revocation.signers):
        return view.root_at(revocation.index)
    return next(root for root in reversed(view.roots) if root.lists(revocation.signers))


def _ends(view, revocation, root, grant):
    request = grant.predicate.request
    revoked = revocation.raw_predicate.get("grant")
    if not isinstance(revoked, str):
        return False
    if named := view.find("grant", revoked):
        target = named.predicate.request
    elif revoked == digest_of(request):
        target = request
    else:
        return False
    if target != request:
        same_place = target.weights == request.weights and _hub_key_name(target) == _hub_key_name(request)
        if not (revocation.raw_predicate.get("bindsHub") is True and same_place):
            return False
        approvals = filter(None, (view.find("approval", item.leaf) for item in grant.predicate.approvals))
        if all(revocation.leaf in (approval.predicate.revocations or []) for approval in approvals):
            return False
    return may_revoke(view, revocation, root, target)


def may_revoke(view, revocation, root, request):
    if not root.may_sign(revocation.signers, "revocation"):
        return False
    if root.may_sign(revocation.signers, "grant"):
        return True
    if root.organisations_of(revocation.signers) & set(root.veto):
        return True
    if not request.approversRevoke and _granted_before(view, request, revocation.index):
        return False
    request_digest = digest_of(request)
    grants = [grant.index for grant in view.all("grant") if grant.predicate.request == request]
    last_index = max(revocation.index, min(grants)) if grants else float("inf")
    approving = {
        view.root_at(approval.index).keys[approval.signers[0]].organisation
        for approval in view.all("approval")
        if approval.predicate.request == request_digest and approval.index < last_index
    }
    return bool(approving & root.organisations_of(revocation.signers))


def _granted_before(view, request, index):
    return any(grant.index < index and grant.predicate.request == request for grant in view.all("grant"))


def _hub_key_name(request):
    return request.hub.key.partition("+")[0]


def _check_window(record, now, what):
    require(now >= record.notBefore, "not_yet_valid", f"{what} is valid from {record.raw['notBefore']}")
    require(now < record.notAfter, "expired", f"{what} expired at {record.raw['notAfter']}")


def _check_terms(request):
    """Checks 5 to 11."""
    serves, tokens = request.purpose == "serve", request.parentTokensPerDay
    known = serves or request.purpose == "adapt" or request.purpose.startswith("export:")
    require(known and request.version in (1, 2, 3), "purpose", "the request's version or purpose is unknown")
    enough = request.organisationsRequired >= max(2, len(set(request.requiredOrganisations)))
    require(enough, "organisations_required", "the request requires too few organisations")
    require(request.notAfter > request.notBefore, "window", "the request's window is empty")
    require(request.leaseSeconds > 0 and request.maxOpens > 0, "limits", "no lease or opening is allowed")
    require(len(request.nonce) >= 32, "limits", "the request's nonce is too short")
    most = min(256, request.maxOpens) if serves else 1
    require(1 <= request.replicas <= most, "limits", f"replicas must be from 1 to {most}")
    require(set(request.withheld) <= {"reasoning", "logprobs"}, "limits", "an unknown output is withheld")
    require(tokens is None or tokens >= request.replicas, "limits", "there are fewer tokens than replicas")
    require(serves or (not request.withheld and tokens is None), "limits", "only serving has output limits")
    if request.recipe:
        require(serves and _sound(request.recipe), "recipe", "the recipe is not sound, or not for serving")


def _sound(recipe):
    if not recipe.command:
        return False
    program, files = recipe.command[0], recipe.files
    if recipe.image:
        contained = len(files) == 1 and recipe.walls != "no-namespaces"
    else:
        contained = any(program == path or program.startswith(path + "/") for path in files)
    words = [*recipe.command, *files, recipe.model, *recipe.environment.values()]
    return (
        contained
        and recipe.server in ("vllm", "sglang", "llamacpp", "transformers", "other")
        and recipe.walls in ("full", "shared-user", "no-namespaces")
        and 1 <= recipe.slots <= 4096
        and recipe.scratchBytes > 0
        and recipe.patienceSeconds > 0
        and all(word.isprintable() for word in words)
        and all(
            path[:1] == "/" and not {"", ".", ".."} & set(path[1:].split("/")) for path in [program, *files]
        )
        and "=" not in program
        and all(re.fullmatch("[A-Za-z_][A-Za-z0-9_]*", name) for name in recipe.environment)
        and all(re.fullmatch(r"[a-z0-9.-]+/[\w.-]+=[\w.:-]+", device, re.ASCII) for device in recipe.devices)
    )


def _check_against_log(view, request):
    """Checks 12 to 21. Returns the hub's key."""
    seal = view.find("seal", request.seal)
    require(seal, "seal_unknown", "the log does not hold the request's seal")
    same = (seal.predicate.manifest, seal.subject) == (request.manifest, request.weights)
    require(same, "seal_differs", "the seal is of other weights or another manifest")
    if request.version >= 2:
        require(request.release == seal.predicate.release, "other_release", "the seal is of another release")

    hub = view.successor(request.hub.key)
    require(hub and hub.organisation == request.hub.organisation, "other_hub", "the hub's key is not trusted")
    recipients = []
    if request.purpose.startswith("export:"):
        name = request.purpose.removeprefix("export:")
        recipients = [key for key in view.root.keys.values() if key.vkey.name == name]
        require(
            recipients and name != request.hub.name, "other_hub", "the export is not to another known hub"
        )

    determination = view.find("determination", request.determination)
    require(determination, "determination_unknown", "the log does not hold the request's determination")
    same = (determination.predicate.legs, determination.subject) == (request.legs, request.weights)
    require(same, "determination_differs", "the determination is of other weights or another route")
    objection = _standing_objection(determination.predicate, request)
    require(not objection, objection, "the determination raises an objection that the request does not lift")

    stated = bool(request.hardware) + request.softwareOnly
    require(stated == (1 if request.version == 3 else 0), "host_unstated", "the kind of host is misstated")
    known = all(name in (view.root.record.platforms or {}) for name in request.hardware)
    require(known, "platform_unknown", "the trust root lacks one of the request's platforms")
    if request.version >= 2:
        allowed = {leg.to for leg in request.legs if _moves_weights(leg)} or set(map(_origin, request.legs))
        same = hub.country is None or request.hub.country in (None, hub.country)
        on_route = all(key.country is None or key.country in allowed for key in [hub, *recipients])
        require(same and on_route, "other_country", "a hub is in another country than the request allows")
    return hub.vkey


def _origin(leg):
    return leg.raw["from"]


def _moves_weights(leg):
    return leg.act not in ("api", "access")


def _standing_objection(determination, request):
    """The code of the determination's objection, or None if it has none or the request lifts it."""
    if determination.embargoes:
        return "barred"
    name, _, reason = (request.override or "").partition(":")
    if name.strip() and reason.strip():
        return None
    if determination.barred:
        return "barred"
    if determination.needs:
        return "needs_fact"
    legs = determination.legs
    examined = {country for leg in legs if leg.act == "transfer" for country in (_origin(leg), leg.to)}
    reached = {leg.to for leg in legs if _moves_weights(leg) and _origin(leg) != leg.to}
    if determination.review or (determination.coverage is not None and reached - examined):
        return "needs_review"
    return None


def _check_approval(view, request, statement, now):
    """Checks 23 to 30."""
    approval, root, signer = statement.predicate, view.root_at(statement.index), statement.signers[0]
    what = f"the approval of {signer}"
    require(approval.request == digest_of(request), "other_request", f"{what} is of another request")
    own = len(statement.signers) == 1 and root.keys[signer].organisation == approval.organisation
    require(own, "other_organisation", f"{what} is not signed by one key of its organisation")
    role = root.roles.get(approval.role)
    require(
        role and signer in role.keys and "approval" in role.acts, "other_role", f"{what} has a wrong role"
    )
    require(view.root.approvers_of(approval.organisation), "left", f"{approval.organisation} has no approver")
    if request.version >= 2 and not (request.olderRelease or "").strip():
        seal = view.find("seal", request.seal)
        newer = any(
            other.index < statement.index
            and (other.subject_name == seal.subject_name or other.subject == seal.subject)
            and other.predicate.release > seal.predicate.release
            for other in view.all("seal")
        )
        require(not newer, "older_release", f"a newer release was sealed before {what}")
    require(approval.override == request.override, "override_differs", f"{what} has another override")
    require(approval.maxLeaseSeconds > 0, "no_lease", f"{what} allows no lease")
    _check_window(approval, now, what)


def _check_history(view, grant):
    """Checks 32 to 34."""
    request = grant.predicate.request
    require(
        not _granted_before(view, request, grant.index), "request_spent", "the request was granted before"
    )
    if request.replaces:
        former = view.find("grant", request.replaces)
        same = former and _hub_key_name(former.predicate.request) == _hub_key_name(request)
        require(same, "other_hub", "the replaced grant is unknown, or is for another hub")
    named = view.find("determination", request.determination)
    for other in view.unreadable("determination"):
        between = named.index < other.index < grant.index and other.subject == request.weights
        require(not between, "later_determination", f"the determination {other.leaf} cannot be read")
    for other in view.all("determination"):
        later = (
            other.index < grant.index
            and other.subject == request.weights
            and all(leg in request.legs for leg in other.predicate.legs)
            and other.predicate.on <= request.raw["notAfter"][:10]
            and (other.index > named.index or other.predicate.on > named.predicate.on)
        )
        objects = later and _standing_objection(other.predicate, request)
        require(not objects, "later_determination", f"the determination {other.leaf} raises an objection")


def _check_quorum(grant, approvals, veto):
    """Checks 35 to 38."""
    request = grant.predicate.request
    organisations = {approval.predicate.organisation for approval in approvals}
    require(set(veto) <= set(request.requiredOrganisations), "required_organisation", "a veto is left out")
    missing = sorted(set(request.requiredOrganisations) - organisations)
    require(not missing, "required_organisation", f"the approval of {missing} is missing")
    needed = request.organisationsRequired
    require(len(approvals) >= needed, "approvals_too_few", f"the grant needs {needed} approvals")
    require(len(organisations) >= needed, "same_organisation", f"{needed} organisations must approve")
    stated = [(item.approver, item.organisation) for item in grant.predicate.approvals]
    real = [(approval.signers[0], approval.predicate.organisation) for approval in approvals]
    same = stated == real and grant.subject == request.weights
    require(same, "grant_differs", "the grant misstates its approvals or its subject")
    holders = {(share.approver, share.organisation) for share in grant.predicate.shares}
    require(holders <= set(real), "grant_differs", "a share is for somebody who did not approve")
