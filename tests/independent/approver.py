"""The approver's decisions: deposit, release, renewal, presence and revocation (sections 9 to 12)."""

import contextlib
import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from types import SimpleNamespace

import grants
import wire
from checkpoints import leaf_hash
from cryptography.exceptions import InvalidTag
from records import KEYRING, Statement
from signed_index import index_text
from wire import SECOND, RefusalError, canonical, format_time, require, to_base64

MAX_EVIDENCE = 2**20
SKEW_SECONDS = 300
DEFAULT_HEAD_SECONDS = 21_600
HOLD_SECONDS = 50
GRACE_SECONDS = 2


@dataclass
class Presence:
    """A hub that is present while its request is held, and for a moment after the answer."""

    hub: SimpleNamespace
    hangs_up: Callable[[float], bool]
    until: float = math.inf

    def current(self):
        return time.monotonic() < self.until and not self.hangs_up(0)


class Approver:
    def __init__(self, key, hpke_key, follower, clock):
        self.key, self.hpke_key, self.follower, self.clock = key, hpke_key, follower, clock
        self.verifier, self.state, self.log = key.verifier, follower.state, follower.log
        self._releasing, self._renewing, self._placing = threading.Lock(), threading.Lock(), threading.RLock()
        self._present = []
        self._last_renewal = {}

    def _now(self, view):
        return max(self.clock(), view.time)

    def _check_grant(self, view, leaf):
        return grants.check_grant(view, self.follower.pending(view), leaf, self._now(view))

    def deposit(self, body):
        deposit = Statement.expecting("share-deposit", body).predicate
        grant = self.follower.refresh().find("grant", deposit.grant)
        require(grant, "no_share", "the witnessed log does not hold the grant")
        self._open_share(grant.predicate, deposit.wrapped, deposit.keyring)
        self.state.run("REPLACE INTO shares VALUES (?, ?, ?)", grant.leaf, deposit.wrapped, deposit.keyring)
        return {"digest": wire.digest(deposit.wrapped)}

    def _open_share(self, grant, wrapped, keyring):
        """Steps 2 to 4 of a deposit. Returns the decrypted share."""
        request = grant.request
        named = {(share.approver, share.digest) for share in grant.shares}
        require(
            (self.verifier.id, wire.digest(wrapped)) in named, "no_share", "the grant names no such share"
        )
        with _refusing_as("other_keyring"):
            ring = KEYRING(wire.parse_canonical(keyring))
        fits = (ring.manifest, ring.hub) == (request.manifest, request.hub.name)
        require(fits, "other_keyring", "the keyring is for another seal or hub")
        require(all(len(key.wrapped) == 60 for key in ring.keys), "other_keyring", "a data key is damaged")
        bound_to = grants.digest_of(request) if grant.keyEpoch else request.manifest
        info = canonical({"approver": self.verifier.id, "epoch": grant.keyEpoch, "request": bound_to})
        try:
            return wire.HPKE.decrypt(wrapped, self.hpke_key, info).decode()
        except (InvalidTag, ValueError) as error:
            raise RefusalError("share_does_not_open", "the share does not decrypt") from error

    def release(self, body):
        message, evidence = _read_with_evidence("release-request", body)
        asked, opening = message.predicate, wire.digest(message.data)
        with self._releasing:
            view = self.follower.refresh()
            grant = self._check_grant(view, asked.grant)
            number = self._check_opening(view, grant, message, evidence)
            share, keyring = self._stored_share(grant)
            begun = self.state.run("SELECT entry FROM releases WHERE request = ?", opening)
            entry = begun[0][0] if begun else self._store_release(grant, opening, number, asked.nonce)
            release = Statement(entry)
            require(grant.now < release.predicate.leaseUntil, "stale_request", "the stored release is over")
            self.log.wait_until_witnessed(self.log.append(entry))
            view = self.follower.refresh()
            grant = self._check_grant(view, asked.grant)
            if not view.find("release", release.leaf):
                raise wire.UnavailableError("the witnessed log does not hold the release")
            require(grant.now < release.predicate.leaseUntil, "stale_request", "the release was stalled")
            answer = self._answer(view.root, grant, release.raw_predicate, asked.engineKey, share, keyring)
            self.state.run("UPDATE releases SET answered = 1 WHERE request = ?", opening)
            return answer

    def _check_opening(self, view, grant, message, evidence):
        """Steps 3 to 11 of a release. Returns the number of this opening."""
        asked, request, opening = message.predicate, grant.request, wire.digest(message.data)
        _check_from_hub(grant, message, asked.requestedAt)
        require(asked.hub == request.hub.name, "other_hub", "the grant is for another hub")
        _check_evidence_fits(request, asked.evidence, evidence)
        reused = self.state.run(
            "SELECT 1 FROM releases WHERE nonce = ? AND request != ?", asked.nonce, opening
        )
        replayed = reused or opening in self._answered(view, grant)
        require(not replayed, "replayed", "this request or its nonce was used before")
        require(len(asked.nonce) >= 32, "nonce", "the nonce is too short")
        earlier = self._openings(view, grant) - {opening}
        require(len(earlier) < request.maxOpens, "opens_spent", "the grant has no opening left")
        wire.parse_public_hpke_key(asked.engineKey)
        _refuse_hardware(request)
        try:
            self._check_place(request, asked)
        except RefusalError as refusal:
            with contextlib.suppress(RefusalError):
                self.log.append(self._sign_refused(grant.statement, refusal, grant.now))
            raise
        return len(earlier) + 1

    def _answered(self, view, grant):
        """The requests that this service has answered, also those that a restored disk has forgotten."""
        leaf = grant.statement.leaf
        stored = dict(self.state.run("SELECT request, answered FROM releases WHERE grant_leaf = ?", leaf))
        logged = {
            item.predicate.releaseRequest
            for item in _releases(view, leaf)
            if self.verifier.id in item.signers
        }
        return {request for request, answered in stored.items() if answered} | (logged - stored.keys())

    def _openings(self, view, grant):
        approvers = {}
        for item in _releases(view, grant.statement.leaf):
            signer = item.signers[0]
            if signer != self.verifier.id:
                organisation = view.root_at(item.index).keys[signer].organisation
                approvers.setdefault(item.predicate.releaseRequest, set()).add((signer, organisation))
        by_others = {request for request, signers in approvers.items() if _is_quorum(grant, signers)}
        return self._answered(view, grant) | by_others

    def ready(self, body):
        """Answers without an error if a release to this hub would succeed now."""
        message = Statement.expecting("present", body)
        hub = message.predicate
        view = self.follower.refresh()
        acknowledged = self.log.checkpoint("acknowledged").size
        grant = self._check_grant(view, hub.grant)
        _check_from_hub(grant, message, hub.saidAt)
        is_left = len(self._openings(view, grant)) < grant.request.maxOpens
        require(is_left, "opens_spent", "the grant has no opening left")
        self._check_place(grant.request, hub)
        self._stored_share(grant)
        if acknowledged > len(view.entries):
            self.log.wait_until_witnessed(acknowledged - 1)

    def _stored_share(self, grant):
        rows = self.state.run(
            "SELECT wrapped, keyring FROM shares WHERE grant_leaf = ?", grant.statement.leaf
        )
        require(rows, "no_share", "no share was deposited for this grant")
        wrapped, keyring = rows[0]
        return self._open_share(grant.statement.predicate, wrapped, keyring), keyring

    def _store_release(self, grant, opening, number, nonce):
        request, leaf = grant.request, grant.statement.leaf
        release = {
            "grant": leaf,
            "releaseRequest": opening,
            "hub": request.hub.name,
            "open": number,
            "leaseUntil": format_time(grant.lease_end),
            "releasedAt": format_time(grant.now),
        }
        entry = self.key.sign_statement("release", request.model, request.weights, release)
        self.state.run("INSERT INTO releases VALUES (?, ?, ?, ?, 0)", opening, leaf, nonce, entry)
        return entry

    def _answer(self, root, grant, release, engine_key, mnemonic, keyring):
        request = grant.request
        info = {
            "approver": self.verifier.text,
            "notAfter": format_time(grant.end),
            "releaseRequest": release["releaseRequest"],
        }
        share = {
            "approver": info["approver"],
            "grant": release["grant"],
            "hub": request.hub.name,
            "purpose": request.purpose,
            "trustRoot": root.digest,
            "leaseUntil": release["leaseUntil"],
            "notAfter": info["notAfter"],
            "signedAt": release["releasedAt"],
            "mnemonic": mnemonic,
            "renewers": _renewers(root, grant.statement.predicate),
        }
        if request.recipe:
            share["recipe"] = grants.digest_of(request.recipe)
        wrapped = wire.HPKE.encrypt(canonical(share), wire.parse_public_hpke_key(engine_key), canonical(info))
        answer = info | {
            "grant": release["grant"],
            "wrapped": to_base64(wrapped),
            "keyring": to_base64(keyring),
        }
        return self.key.sign_statement("release-answer", "release-answer", request.weights, answer)

    def renew(self, body):
        message, evidence = _read_with_evidence("renewal-request", body)
        asked = message.predicate
        self.follower.refresh_or_keep()
        with self._renewing:  # No renewal may be signed after the confirmation that renewals have stopped.
            view = self.follower.view
            grant = self._check_grant(view, asked.grant)
            _check_from_hub(grant, message, asked.requestedAt)
            limit = DEFAULT_HEAD_SECONDS if grant.request.headSeconds is None else grant.request.headSeconds
            require(grant.now - view.time <= limit * SECOND, "stale_head", "the view of the log is too old")
            query = "SELECT 1 FROM releases WHERE request = ? AND grant_leaf = ? AND answered"
            released = self.state.run(query, asked.releaseRequest, asked.grant) or any(
                item.predicate.releaseRequest == asked.releaseRequest for item in _releases(view, asked.grant)
            )
            require(released, "not_released", "nothing was released for this request under this grant")
            _check_evidence_fits(grant.request, asked.evidence, evidence)
            _refuse_hardware(grant.request)
            self._last_renewal[asked.grant] = max(grant.now, self._last_renewal.get(asked.grant, 0))
            renewal = {
                "grant": asked.grant,
                "releaseRequest": asked.releaseRequest,
                "approver": self.verifier.text,
                "renewal": asked.renewal,
                "leaseUntil": format_time(grant.lease_end),
                "signedAt": format_time(grant.now),
            }
            return self.key.sign_statement("renewal", "renewal", asked.releaseRequest, renewal)

    def present(self, body, hangs_up):
        """Holds the request. `hangs_up(seconds)` waits that long for the hub to close its connection."""
        message = Statement.expecting("present", body)
        hub = message.predicate
        grant = self._check_grant(self.follower.refresh_or_keep(), hub.grant)
        _check_from_hub(grant, message, hub.saidAt)
        presence = Presence(hub, hangs_up)
        with self._placing:
            self._check_place(grant.request, hub)
            self._present.append(presence)
        presence.until = 0 if hangs_up(HOLD_SECONDS) else time.monotonic() + GRACE_SECONDS

    def _check_place(self, request, hub):
        require(hub.replica < request.replicas, "too_many_replicas", "the grant allows fewer replicas")
        with self._placing:
            self._present = [presence for presence in self._present if presence.current()]
            for other in (presence.hub for presence in self._present):
                if (other.grant, other.replica) == (hub.grant, hub.replica):
                    same_place = request.replicas > 1 or other.instance == hub.instance
                    conflict = other.boot != hub.boot or (other.session != hub.session and same_place)
                    require(not conflict, "second_host", "another hub is present under this grant")

    def revoke(self, body):
        require(len(body) <= wire.MAX_ENVELOPE, "quota", "the envelope is too large")
        view = self.follower.view
        with _refusing_as("other_role"):
            revocation = Statement.expecting("revocation", body, len(view.entries))
            require(view.root and view.root.admits(revocation), "other_role", "no known role may revoke")
        if grant := view.find("grant", revocation.predicate.grant):
            allowed = grants.may_revoke(view, revocation, view.root, grant.predicate.request)
            require(allowed, "other_role", "the signers may not revoke this grant")
        self.follower.note_pending(revocation)

    def index(self):
        view = self.follower.refresh()
        pending = self.follower.pending(view)
        for grant in view.all("grant") if pending else ():
            is_shown = grants.revocations_of(view, (), grant) or not grants.revocations_of(
                view, pending, grant
            )
            require(is_shown, "revocation_unlogged", "a revocation is not yet in the witnessed log")
        return {"checkpoint": view.checkpoint.note, "index": self.key.sign_note(index_text(view))}

    def catch_up(self):
        """Logs pending revocations, and confirms each grant for which renewals have stopped (section 12)."""
        view = self.follower.refresh_or_keep()
        for revocation in self.follower.pending(view):
            with contextlib.suppress(RefusalError):
                self.log.append(revocation.data)
        ours = view.root.organisations_of([self.verifier.id])
        for grant in view.all("grant"):
            holds_share = any(share.organisation in ours for share in grant.predicate.shares)
            if holds_share and grant.predicate.request.notAfter >= view.time:
                with contextlib.suppress(RefusalError):
                    self._confirm_if_ended(view, grant)

    def _confirm_if_ended(self, view, grant):
        stored = self.state.run("SELECT entry FROM refusals WHERE grant_leaf = ?", grant.leaf)
        if stored:
            entry = stored[0][0]
        else:
            try:
                grants.require_not_ended(view, (), grant)
                return
            except RefusalError as refusal:
                if refusal.code not in ("revoked", "replaced"):
                    raise
                with self._renewing:
                    entry = self._sign_refused(grant, refusal, self._now(view))
                self.state.run("INSERT INTO refusals VALUES (?, ?)", grant.leaf, entry)
        if leaf_hash(entry) not in view.hashes:
            self.log.append(entry)

    def _sign_refused(self, grant, refusal, now):
        request = grant.predicate.request
        refused = {
            "grant": grant.leaf,
            "reason": str(refusal)[:1000],  # The envelope must stay small enough to be logged.
            "code": refusal.code,
            "refusedAt": format_time(max(now, self._last_renewal.get(grant.leaf, 0))),
        }
        return self.key.sign_statement("refused", request.model, request.weights, refused)


@contextlib.contextmanager
def _refusing_as(code):
    try:
        yield
    except RefusalError as error:
        raise RefusalError(code, str(error)) from error


def _read_with_evidence(kind, body):
    envelope, _, evidence = body.partition(b"\n")
    require(len(evidence) <= MAX_EVIDENCE, "quota", "the evidence is too large")
    return Statement.expecting(kind, envelope), evidence


def _check_from_hub(grant, message, sent_at):
    require(message.signers == [grant.hub_key.id], "other_hub", "the message is not from the hub's key alone")
    message.verified_signers([grant.hub_key])
    require(abs(sent_at - grant.now) <= SKEW_SECONDS * SECOND, "stale_request", "the message's time is off")


def _check_evidence_fits(request, named, evidence):
    if not request.hardware:
        require(named is None and not evidence, "evidence_unchecked", "the grant asks for no evidence")
        return
    require(named is not None and evidence, "evidence_missing", "the grant asks for evidence")
    require(named == wire.digest(evidence), "other_evidence", "the message names other evidence")


def _refuse_hardware(request):
    require(not request.hardware, "other_hardware", "this service does not verify hardware attestation")


def _releases(view, grant_leaf):
    return [release for release in view.all("release") if release.predicate.grant == grant_leaf]


def _is_quorum(grant, signers):
    """Whether these pairs of key and organisation complete enough organisations."""
    shares, request = grant.statement.predicate.shares, grant.request
    complete = {
        name
        for name in {share.organisation for share in shares}
        if sum(organisation == name for _, organisation in signers)
        >= min(2, len({share.approver for share in shares if share.organisation == name}))
    }
    return len(complete) >= request.organisationsRequired and complete >= set(request.requiredOrganisations)


def _renewers(root, grant):
    voices = [
        {
            "organisation": name,
            "needed": min(2, len({share.approver for share in grant.shares if share.organisation == name})),
            "approvers": [key.text for key in root.approvers_of(name)],
        }
        for name in sorted({share.organisation for share in grant.shares})
    ]
    request = grant.request
    return {
        "organisations": request.organisationsRequired,
        "required": request.requiredOrganisations,
        "voices": voices,
    }
