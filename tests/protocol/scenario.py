"""Write down a scenario for a release service: the log, each request, and the answer that the specification demands.

Every expected result is stated by the caller or follows from the grant's terms. None is recorded from a service.
"""

from dataclasses import dataclass, replace
from hashlib import sha256

from tests.custody.world import KEYS, LEGS, MANIFEST, NOW, ORGANISATIONS, ROOT, World
from tests.estate import HPKE, ZERO, first_entry, grant_request

from mythos.custody.approval import request_digest
from mythos.custody.keys import HpkePrivateKey, Keyring
from mythos.custody.messages import (
    EngineShare,
    ReleaseRequest,
    Renewal,
    RenewalQuorum,
    RenewalRequest,
    Renewers,
    ShareDeposit,
    deposit_info,
    sign_message,
)
from mythos.custody.presence import PresenceMessage
from mythos.evidence.canonical_json import canonical
from mythos.evidence.estate import policy_text
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import encode64
from mythos.evidence.predicates import (
    Approval,
    Approved,
    Determination,
    Finding,
    Grant,
    GrantRequest,
    Release,
    Revocation,
    Seal,
    SealedFile,
    Share,
)
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Digest

SERVICE = "approver-b"
"""The approver whose service is tested."""
ENGINE = HpkePrivateKey(sha256(b"engine").digest() * 3)
SHARE = "a share is opaque text to an approver\n1\n"
LEASE = 600


def name_digest(name):
    return Digest.of(name.encode())


def envelope(act, *signers, model="model"):
    """Sign a statement about a model. A signer is a key, or the name of one."""
    keys = [KEYS.get(signer, signer) for signer in signers]
    return Envelope.sign(act.statement(Subject(model, name_digest(model))), *keys).to_bytes()


def with_signature_changed(data):
    signed = Envelope.parse(data)
    keyid, signature = signed.signatures[0]
    return replace(signed, signatures=((keyid, signature[::-1]), *signed.signatures[1:])).to_bytes()


@dataclass
class Issued:
    """A logged grant, and what the owner deposits for it."""

    leaf: Digest
    request: GrantRequest
    wrapped: bytes
    keyring: bytes


class Scenario:
    def __init__(self, name, description, root=ROOT, first=None):
        self.name, self.description, self.root, self.policy = name, description, root, policy_text(root)
        self.log, self.now = World(held=[first or first_entry(root)]), NOW
        self.signer, self.hub_key = KEYS[SERVICE], KEYS["host"]
        self.steps, self._shown, self._heads, self._models, self._count = [], [], None, {}, 0

    def document(self):
        return {
            "name": self.name,
            "description": self.description,
            "policy": self.policy,
            "steps": self.steps,
        }

    def wait(self, seconds, *, cosigned=True):
        self.now = self.now.plus(seconds)
        self.log.seconds += int(seconds) * cosigned

    def _nonce(self):
        self._count += 1
        return f"{self._count:032x}"

    # --- what stands in the log

    def add(self, data):
        self.log.held.append(data)
        return Digest(leaf_hash(data))

    def seal(self, model="model", release=1):
        act = Seal(MANIFEST, "AES256_GCM_HKDF_4MB", release, (SealedFile("m.gguf", 1, 57, ZERO, ZERO),), NOW)
        return self.add(envelope(act, "owner", model=model))

    def determination(self, model="model", **changes):
        finding = Finding("US-EAR-4E091", "applies", "15 CFR 774 Supp.1 ECCN 4E091")
        facts = name_digest(self._nonce())
        act = Determination(
            "2026-06-12", LEGS, facts, ZERO, (finding,), False, (), (), ZERO, NOW, coverage=()
        )
        return self.add(envelope(replace(act, **changes), "owner", model=model))

    def request(self, model="model", **changes):
        if model not in self._models:
            self._models[model] = self.seal(model), self.determination(model)
        seal, determination = self._models[model]
        request = grant_request(
            version=3, model=model, weights=name_digest(model), manifest=MANIFEST, seal=seal, legs=LEGS,
            determination=determination, organisation="Host", not_before=NOW.plus(-3600), not_after=NOW.plus(86_400),
            lease_seconds=LEASE, nonce=self._nonce(), release=1, software_only=True,
        )  # fmt: skip
        hub = replace(request.hub, **{"country": "JP"} | changes.pop("hub", {}))
        return replace(request, hub=hub, **changes)

    def approve(self, request, name, *others, **changes):
        act = Approval(
            request_digest(request), "approver", ORGANISATIONS[name], request.not_before, request.not_after,
            86_400, request.override, self.now, (),
        )  # fmt: skip
        act = replace(act, **{key.removeprefix("of_"): value for key, value in changes.items()})
        key = self.signer if name == SERVICE else KEYS[name]
        return Approved(self.add(envelope(act, key, *others, model=request.model)), key.id, act.organisation)

    def issue(self, request, approvals, *, epoch=1, info=None, model=None, holders=None):
        bound = request_digest(request) if epoch else request.manifest
        wrapped = HPKE[SERVICE].public.wrap(
            SHARE.encode(), info or deposit_info(bound, self.signer.id, epoch)
        )
        shares = tuple(
            Share(
                one.approver, one.organisation, Digest.of(wrapped) if one.approver == self.signer.id else ZERO
            )
            for one in holders or approvals
        )
        keyring = Keyring.wrap(
            {"1.0": bytes(32)},
            bytes(32),
            manifest=request.manifest,
            hub=request.hub.name,
            epoch=epoch,
            random=bytes,
        )
        act = Grant(request, tuple(approvals), shares, epoch, self.now)
        leaf = self.add(envelope(act, "owner", model=model or request.model))
        return Issued(leaf, request, wrapped, keyring.to_bytes())

    def grant(self, model="model", *, by=("approver-a", SERVICE), approval=None, epoch=1, **terms):
        """Log a request's approvals and its grant. `approval` changes every approval."""
        request = self.request(model, **terms)
        return self.issue(
            request, [self.approve(request, name, **approval or {}) for name in by], epoch=epoch
        )

    def revocation(self, target, signer="owner", **changes):
        named = target.leaf if isinstance(target, Issued) else target
        return envelope(Revocation(named, f"reason {self._nonce()[-3:]}", self.now, **changes), signer)

    def next_root(self, root, *signers, in_force=True, previous=None):
        root = replace(root, version=self.root.version + 1)
        keys = [KEYS.get(signer, signer) for signer in signers or ("root", "approver-a", "approver-b")]
        self.root = root if in_force else self.root

        statement = root.statement()
        if previous:
            statement = replace(statement, subjects=(*statement.subjects, Subject("previous", previous)))
        return self.add(Envelope.sign(statement, *keys).to_bytes())

    # --- the steps

    def step(
        self, name, path, body, response, *, checkpoint=None, acknowledged=None, unreachable=False, **more
    ):
        """Add a step. `response` is a whole response, or the code of a refusal."""
        if isinstance(response, str):
            response = {"status": 403 if response not in _BAD_INPUT else 400, "code": response}
        step = {"name": name, "now": str(self.now)}
        heads = {
            "witnessed": checkpoint or self.log.checkpoint(),
            "acknowledged": acknowledged or self.log.checkpoint("acknowledged"),
        }
        if unreachable:
            step["unreachable"] = True
        elif (self.log.held, heads) != (self._shown, self._heads):
            pairs = zip(self.log.held, self._shown, strict=False)
            keep = next(
                (i for i, (a, b) in enumerate(pairs) if a != b), min(len(self.log.held), len(self._shown))
            )
            step["log"] = {"keep": keep, "add": [entry.decode() for entry in self.log.held[keep:]], **heads}
            self._shown, self._heads = list(self.log.held), heads
        request = {"method": "GET" if body is None else "POST", "path": path, "body": (body or b"").decode()}
        self.steps.append(step | more | {"request": request, "response": response})

    def deposit_message(self, grant, /, **changes):
        deposit = ShareDeposit(grant.leaf, self.signer.id, encode64(grant.wrapped), encode64(grant.keyring))
        return sign_message(replace(deposit, **changes), grant.leaf, KEYS["owner"])

    def deposit(self, grant, name="the owner deposits a share"):
        response = {"status": 200, "json": {"digest": str(Digest.of(grant.wrapped))}}
        self.step(name, "/v1/share", self.deposit_message(grant), response)
        return grant

    def release_request(self, grant, signer=None, **changes):
        request = ReleaseRequest(
            grant.leaf,
            grant.request.hub.name,
            str(ENGINE.public),
            self._nonce(),
            None,
            self.now,
            session="s1",
            boot="b1",
        )
        return sign_message(replace(request, **changes), grant.request.weights, signer or self.hub_key)

    def refuse(self, name, code, grant, **more):
        """A well-formed release request under this grant is refused."""
        self.step(name, "/v1/release", self.release_request(grant), code, **more)

    def release(
        self, name, grant, body=None, *, number=1, lease=LEASE, end=None, at=None, voices=None, before=(),
        refusal=None, witnessed=True, dropped=False, **more,
    ):  # fmt: skip
        """The service logs a release. It answers with its share, unless `refusal` says otherwise."""
        request, at, body = grant.request, at or self.now, body or self.release_request(grant)
        digest, end = Digest.of(body), end or request.not_after
        until, key = min(at.plus(lease), end), str(self.signer.verify_key)
        entry = envelope(
            Release(grant.leaf, digest, request.hub.name, number, until, at), self.signer, model=request.model
        )
        voices = voices or (
            RenewalQuorum("A", 1, verifier_keys("approver-a", "approver-c")),
            RenewalQuorum("B", 1, (key,)),
        )
        share = EngineShare(
            key, grant.leaf, request.hub.name, request.purpose, Digest.of(canonical(self.root.to_dict())), until, end,
            at, SHARE, Renewers(request.organisations_required, request.required_organisations, voices),
            request.recipe and Digest.of(canonical(request.recipe.to_dict())),
        )  # fmt: skip
        answer = {
            "grant": str(grant.leaf), "releaseRequest": str(digest), "approver": key, "notAfter": str(end),
            "keyring": encode64(grant.keyring),
        }  # fmt: skip
        subject = [{"digest": {"sha256": request.weights.hex}, "name": "release-answer"}]
        response = refusal or {"status": 200, "subject": subject, "answer": answer, "share": share.to_dict()}
        self.step(name, "/v1/release", body, response, **more)
        self.log.witnessed = None if witnessed else len(self.log.held)
        self.log.held += [] if dropped or entry in self.log.held else [*before, entry]
        heads = {"witnessed": self.log.checkpoint(), "acknowledged": self.log.checkpoint("acknowledged")}
        self.steps[-1]["append"] = {
            "entry": entry.decode(),
            "before": [one.decode() for one in before],
            **heads,
        }
        self.steps[-1]["append"] |= {"dropped": True} if dropped else {}
        self._shown, self._heads = list(self.log.held), heads
        return digest

    def renewal_request(self, grant, opened, signer=None, **changes):
        request = replace(RenewalRequest(grant.leaf, opened, 1, self.now), **changes)
        return sign_message(request, grant.request.weights, signer or self.hub_key)

    def renew(self, name, grant, opened, refusal=None, *, lease=LEASE, end=None, at=None, **more):
        at, key = at or self.now, str(self.signer.verify_key)
        renewal = Renewal(grant.leaf, opened, key, 1, min(at.plus(lease), end or grant.request.not_after), at)
        response = refusal or {"status": 200, "body": sign_message(renewal, opened, self.signer).decode()}
        self.step(name, "/v1/renew", self.renewal_request(grant, opened), response, **more)

    def opened_elsewhere(self, grant, by=("approver-a",)):
        """Other approvers have logged a release, so that this one may renew."""
        digest = name_digest(self._nonce())
        act = Release(grant.leaf, digest, grant.request.hub.name, 1, self.now.plus(LEASE), self.now)
        for name in by:
            self.add(envelope(act, name, model=grant.request.model))
        return digest

    def holds(self, name, grant, **more):
        """Show by a renewal that a grant is valid."""
        self.renew(name, grant, self.opened_elsewhere(grant), **more)

    def presence(self, grant, signer=None, **changes):
        message = replace(PresenceMessage(grant.leaf, "", "s1", self.now, "b1"), **changes)
        return sign_message(message, grant.request.weights, signer or self.hub_key)


def verifier_keys(*names):
    return tuple(str(KEYS[name].verify_key) for name in names)


_BAD_INPUT = {"malformed", "bad_signature", "not_trusted", "quorum", "inconsistent", "not_agreed", "notice"}
