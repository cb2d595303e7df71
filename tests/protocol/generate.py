"""Write the protocol's test vectors: `python -m tests.protocol.generate`.

Encryption is random, so each run gives other bytes. Run it only when the specification changes.
"""

import json
from dataclasses import replace
from pathlib import Path

from tests.custody.world import KEYS, LEGS, MANIFEST, NOW, ROOT, WITNESSES
from tests.estate import HPKE, LOG, ZERO, key
from tests.protocol.scenario import (
    ENGINE,
    SERVICE,
    Scenario,
    envelope,
    name_digest,
    verifier_keys,
    with_signature_changed,
)

from mythos.custody.approval import request_digest
from mythos.custody.keys import Keyring
from mythos.custody.messages import RenewalQuorum
from mythos.custody.sharing import Organisation, split
from mythos.evidence.canonical_json import canonical
from mythos.evidence.estate import (
    Holder,
    first_root,
    with_newest_rules,
    with_platform,
    with_successor,
    with_witness,
    without_key,
)
from mythos.evidence.index import Index, payload_of
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import Checkpoint, Note, cosign, encode64
from mythos.evidence.predicates import Leg, Notice, Platform, Recipe, Refused, Role, Seal, Signed
from mythos.evidence.prover import Tree
from mythos.evidence.statement import Envelope, Statement, Subject, predicate_type
from mythos.units import Digest

FOLDER = Path(__file__).parents[1] / "vectors" / "protocol"
STRANGER = key("stranger")
OVERRIDE = "Counsel: a licence was granted"
UNAVAILABLE = {"status": 503}
ACCEPTED = {"status": 200, "body": ""}
HELD = {"status": "held"}
RECIPE = Recipe(
    "vllm", ("/opt/vllm/bin/vllm", "serve", "{model}"), {"A": "é"}, ("/opt/vllm",), ZERO, "full", 4
)
PLATFORM = Platform("sev-snp-genoa", ({"measurement": "ab" * 48},), {"snp": 1})


def life():
    s = Scenario("life", "One grant from the deposit to its revocation.")
    s.step("status", "/v1/status", None, {"status": 200, "json": {"approver": s.signer.id}})
    grant = s.deposit(s.grant())
    s.deposit(grant, "the deposit is repeated")
    body = s.release_request(grant)
    opened = s.release("the share is released", grant, body)
    s.step("the same request again", "/v1/release", body, "replayed")
    s.wait(120.25)
    s.step("the same request after a restart", "/v1/release", body, "replayed", restart=True)
    s.renew("the lease is renewed", grant, opened)
    s.add(s.revocation(grant))
    s.renew("no renewal after the revocation", grant, opened, "revoked")
    s.refuse("no release after the revocation", "revoked", grant)
    s.step("no presence after the revocation", "/v1/present", s.presence(grant), "revoked")
    yield s


def deposits():
    s = Scenario("deposits", "Section 9, and step 12 of a release.")
    grant, other = s.grant(), s.grant(hub={"name": "osaka"})
    s.refuse("a release before the deposit", "no_share", grant)
    for name, code, changes in (
        ("an unknown grant", "no_share", {"grant": ZERO}),
        ("another grant's share", "no_share", {"wrapped": encode64(other.wrapped)}),
        ("a keyring for another hub", "other_keyring", {"keyring": encode64(other.keyring)}),
        ("a damaged keyring", "other_keyring", {"keyring": encode64(grant.keyring[:-1])}),
        ("a share that is not base64", "malformed", {"wrapped": "not base64"}),
    ):
        s.step(name, "/v1/share", s.deposit_message(grant, **changes), code)
    keyring = replace(Keyring.parse(grant.keyring), manifest=ZERO).to_bytes()
    s.step(
        "a keyring of another seal",
        "/v1/share",
        s.deposit_message(grant, keyring=encode64(keyring)),
        "other_keyring",
    )
    request = s.request()
    unbound = s.issue(request, [s.approve(request, name) for name in ("approver-a", SERVICE)], info=b"other")
    s.step("a share under another info", "/v1/share", s.deposit_message(unbound), "share_does_not_open")
    s.release("a share of epoch 0 is released", s.deposit(s.grant(epoch=0), "a share of epoch 0"))
    yield s


def messages():
    s = Scenario("messages", "Sections 2 and 4: a request has exactly one spelling.")
    grant = s.grant()
    opened = s.opened_elsewhere(grant)
    good = s.renewal_request(grant, opened)
    signed = Envelope.parse(good)
    statement = signed.statement()

    def changed(kind=statement.predicate_type, without="", **fields):
        predicate = {name: value for name, value in statement.predicate.items() if name != without} | fields
        return Envelope.sign(Statement(statement.subjects, kind, predicate), s.hub_key).to_bytes()

    def respelt(old, new):
        return Envelope(signed.payload.replace(old, new), ()).add_signature(s.hub_key).to_bytes()

    for name, body in {
        "an empty body": b"",
        "not JSON": b"renew",
        "white space in the envelope": good.replace(b'","', b'", "'),
        "another payload type": good.replace(b"in-toto+json", b"in-toto+cbor"),
        "no signature": replace(signed, signatures=()).to_bytes(),
        "one signature twice": replace(signed, signatures=signed.signatures * 2).to_bytes(),
        "a signature without padding": good.replace(b'=="}]', b'"}]'),
        "a duplicate key in the statement": respelt(b'"renewal":1', b'"renewal":1,"renewal":1'),
        "a fraction": respelt(b'"renewal":1', b'"renewal":1.0'),
        "a number beyond 2^53": respelt(b'"renewal":1', b'"renewal":9007199254740992'),
        "a needless escape": respelt(b'"grant"', b'"\\u0067rant"'),
        "another statement type": respelt(b"Statement/v1", b"Statement/v2"),
        "no subject": Envelope.sign(replace(statement, subjects=()), s.hub_key).to_bytes(),
        "another kind": s.presence(grant),
        "another version of the kind": changed(predicate_type("renewal-request", 2)),
        "an unknown field": changed(urgent=True),
        "a missing field": changed(without="renewal"),
        "a default that is written": changed(evidence=None),
        "a boolean for an integer": changed(renewal=True),
        "a negative integer": changed(renewal=-1),
        "a time with an offset": changed(requestedAt="2026-06-12T12:00:00+00:00"),
        "a time with a trailing zero": changed(requestedAt="2026-06-12T12:00:00.50Z"),
        "a digest in upper case": changed(grant=f"sha256:{grant.leaf.hex.upper()}"),
    }.items():
        s.step(name, "/v1/renew", body, "malformed")
    s.step("an envelope of 65,536 bytes", "/v1/renew", b" " * 65_536, {"status": 413, "code": "quota"})
    s.renew("the request that they were made from", grant, opened)
    yield s


def releases():
    s = Scenario("release-requests", "Section 10: the checks of the request itself.")
    grant, other = s.deposit(s.grant(max_opens=2)), s.deposit(s.grant())
    ask = s.release_request
    for name, code, body in (
        ("signed by another party", "other_hub", ask(grant, KEYS["owner"])),
        (
            "signed by the hub and another",
            "other_hub",
            Envelope.parse(ask(grant)).add_signature(STRANGER).to_bytes(),
        ),
        ("a forged signature", "bad_signature", with_signature_changed(ask(grant))),
        ("301 seconds old", "stale_request", ask(grant, requested_at=NOW.plus(-301))),
        ("301 seconds ahead", "stale_request", ask(grant, requested_at=NOW.plus(301))),
        ("another hub's name", "other_hub", ask(grant, hub="osaka")),
        ("evidence is named", "evidence_unchecked", ask(grant, evidence=str(ZERO))),
        ("evidence follows", "evidence_unchecked", ask(grant) + b"\n{}"),
        ("a short nonce", "nonce", ask(grant, nonce="a" * 31)),
        ("a short engine key", "malformed", ask(grant, engine_key=encode64(bytes(32)))),
        ("an unusable engine key", "malformed", ask(grant, engine_key=encode64(b"\xff" * 1216))),
        ("a replica that the grant does not count", "too_many_replicas", ask(grant, replica=1)),
        ("the hub's name is checked before the nonce", "other_hub", ask(grant, hub="osaka", nonce="a")),
    ):
        s.step(name, "/v1/release", body, code)
    s.release("300 seconds old", grant, ask(grant, requested_at=NOW.plus(-300), nonce="c" * 32))
    s.step("the same nonce under another grant", "/v1/release", ask(other, nonce="c" * 32), "replayed")
    s.opened_elsewhere(grant)
    s.release("one other approver's release is no opening", grant, number=2)
    s.refuse("the service has answered as often as allowed", "opens_spent", grant)
    yield s

    s = Scenario("openings", "Section 10: the releases of others count only if they are a quorum.")
    grant = s.deposit(s.grant(max_opens=1))
    s.opened_elsewhere(grant, by=("approver-a", "approver-d"))
    s.release("an approver without a share makes no quorum", grant)
    grant = s.deposit(s.grant(by=("approver-a", SERVICE, "approver-d"), max_opens=1))
    s.opened_elsewhere(grant, by=("approver-a", "approver-d"))
    s.refuse("two other organisations made the only opening", "opens_spent", grant)
    grant = s.deposit(s.grant(by=("approver-a", "approver-c", SERVICE, "approver-d"), max_opens=1))
    s.opened_elsewhere(grant, by=("approver-a", "approver-d"))
    s.step("one of two officers completes no organisation", "/v1/ready", s.presence(grant), ACCEPTED)
    grant = s.deposit(
        s.grant(by=("approver-a", SERVICE, "approver-d"), max_opens=1, required_organisations=("B",))
    )
    s.opened_elsewhere(grant, by=("approver-a", "approver-d"))
    s.step("no quorum lacks a required organisation", "/v1/ready", s.presence(grant), ACCEPTED)
    grant = s.deposit(s.grant(max_opens=1))
    s.opened_elsewhere(grant, by=(SERVICE,))
    s.refuse("its own release, which its disk has forgotten", "opens_spent", grant)
    yield s

    s = Scenario("readiness", "Section 10: a hub asks who is ready before it spends an opening.")
    grant = s.grant(max_opens=1)
    s.step("no share was deposited", "/v1/ready", s.presence(grant), "no_share")
    s.deposit(grant)
    for name, body, response in (
        ("signed by another party", s.presence(grant, KEYS["owner"]), "other_hub"),
        ("301 seconds old", s.presence(grant, said_at=NOW.plus(-301)), "stale_request"),
        ("a replica that the grant does not count", s.presence(grant, replica=1), "too_many_replicas"),
        ("the service is ready", s.presence(grant), ACCEPTED),
        ("asking makes no hub present", s.presence(grant, boot="b2"), ACCEPTED),
    ):
        s.step(name, "/v1/ready", body, response)
    s.step("the log is unreachable", "/v1/ready", s.presence(grant), UNAVAILABLE, unreachable=True)
    s.log.witnessed = len(s.log.held)
    s.determination("another model")
    s.step("an entry is not witnessed", "/v1/ready", s.presence(grant), UNAVAILABLE)
    s.log.witnessed = None
    s.release("asking has spent nothing", grant)
    s.step("the only opening is spent", "/v1/ready", s.presence(grant), "opens_spent")
    s.add(s.revocation(grant))
    s.step("the grant is revoked", "/v1/ready", s.presence(grant), "revoked")
    yield s

    s = Scenario(
        "stalled-releases", "Section 10: a release that the log stalled expires, and spends nothing."
    )
    for name, lease, delay in (("its request is 301 seconds old", 600, 301), ("its lease is over", 90, 90)):
        grant = s.deposit(s.grant(max_opens=1, lease_seconds=lease))
        body = s.release_request(grant)
        s.release("the log stalls a release", grant, body, lease=lease, witnessed=False, refusal=UNAVAILABLE)
        s.wait(delay)
        s.log.witnessed = None
        s.step(f"the same bytes when {name}", "/v1/release", body, "stale_request", restart=True)
        s.release("a new request gets the only opening", grant, lease=lease)
    yield s

    s = Scenario(
        "release-and-log", "Section 10, steps 13 to 16: the share leaves only after a witnessed release."
    )
    grant = s.deposit(s.grant(max_opens=1))
    s.refuse("the log is unreachable", UNAVAILABLE, grant, unreachable=True)
    body = s.release_request(grant)
    s.release("the release is not witnessed in time", grant, body, witnessed=False, refusal=UNAVAILABLE)
    s.renew("the unanswered request is not renewed", grant, Digest.of(body), "not_released")
    s.wait(300)
    s.log.witnessed = None
    s.release("the same bytes continue with the stored release", grant, body, at=NOW, restart=True)
    grant = s.deposit(s.grant())
    s.release(
        "a revocation is logged just before the release",
        grant,
        before=[s.revocation(grant)],
        refusal="revoked",
    )
    s.release(
        "the log acknowledges the release and drops it",
        s.deposit(s.grant()),
        dropped=True,
        refusal=UNAVAILABLE,
    )
    yield s

    s = Scenario("release-terms", "Sections 7.2 and 10: the grant's terms reach the engine.")
    narrow = {"max_lease_seconds": 90, "not_after": NOW.plus(7200)}
    s.release(
        "the narrowest approval wins", s.deposit(s.grant(approval=narrow)), lease=90, end=NOW.plus(7200)
    )
    s.release("the lease ends with the grant", s.deposit(s.grant(not_after=NOW.plus(30))))
    grant = s.grant(by=(SERVICE, "approver-c", "approver-a"), required_organisations=("B",), recipe=RECIPE)
    voices = (
        RenewalQuorum("A", 2, verifier_keys("approver-a", "approver-c")),
        RenewalQuorum("B", 1, verifier_keys(SERVICE)),
    )
    s.release("two officers, a required organisation and a recipe", s.deposit(grant), voices=voices)
    yield s

    s = Scenario("evidence", "Section 10: a grant that names hardware needs evidence.")
    s.next_root(with_platform(ROOT, "tokyo", PLATFORM, version=2, now=NOW))
    grant = s.deposit(s.grant(hardware=("tokyo",), software_only=False, approval={"trust_root": 2}))
    ask, named = s.release_request, str(Digest.of(b"{}"))
    s.step("no evidence", "/v1/release", ask(grant), "evidence_missing")
    s.step("evidence is named and missing", "/v1/release", ask(grant, evidence=named), "evidence_missing")
    s.step("evidence is not named", "/v1/release", ask(grant) + b"\n{}", "evidence_missing")
    s.step("other evidence", "/v1/release", ask(grant, evidence=named) + b"\n[]", "other_evidence")
    s.renew("a renewal without evidence", grant, s.opened_elsewhere(grant), "evidence_missing")
    s.step(
        "evidence that proves nothing",
        "/v1/release",
        ask(grant, evidence=named) + b"\n{}",
        {"status": [400, 403]},
    )
    yield s


def grant_terms():
    s = Scenario("grant-terms", "Section 7.2, checks 5 to 22.")
    law, other = s.determination, s.request("other")
    moved = (Leg("US", "JP", "weights"),)
    for name, code, terms in (
        ("an unknown version", "purpose", {"version": 4}),
        ("an unknown purpose", "purpose", {"purpose": "train"}),
        ("a quorum of one", "organisations_required", {"organisations_required": 1}),
        ("more required than needed", "organisations_required", {"required_organisations": ("A", "B", "D")}),
        ("an empty window", "window", {"not_after": NOW.plus(-3600)}),
        ("no lease", "limits", {"lease_seconds": 0}),
        ("no opening", "limits", {"max_opens": 0}),
        ("a short nonce", "limits", {"nonce": "a" * 31}),
        ("more replicas than openings", "limits", {"replicas": 4}),
        ("replicas that do not serve", "limits", {"replicas": 2, "purpose": "adapt"}),
        ("something unknown is withheld", "limits", {"withheld": ("answers",)}),
        ("fewer tokens than replicas", "limits", {"replicas": 2, "parent_tokens_per_day": 1}),
        ("withholding without serving", "limits", {"withheld": ("logprobs",), "purpose": "adapt"}),
        (
            "a program outside the recipe's files",
            "recipe",
            {"recipe": replace(RECIPE, command=("/opt/vllm2",))},
        ),
        ("a recipe without serving", "recipe", {"recipe": RECIPE, "purpose": "adapt"}),
        ("an unknown seal", "seal_unknown", {"seal": ZERO}),
        ("another model's seal", "seal_differs", {"seal": other.seal}),
        ("another manifest", "seal_differs", {"manifest": ZERO}),
        ("another release", "other_release", {"release": 2}),
        ("a hub outside the trust root", "other_hub", {"hub": {"key": str(STRANGER.verify_key)}}),
        ("a hub of another organisation", "other_hub", {"hub": {"organisation": "A"}}),
        ("an export to nobody", "other_hub", {"purpose": "export:osaka"}),
        ("an export to itself", "other_hub", {"purpose": "export:host"}),
        ("an unknown determination", "determination_unknown", {"determination": ZERO}),
        ("another model's determination", "determination_differs", {"determination": other.determination}),
        ("another route", "determination_differs", {"legs": (Leg("US", "JP", "access"),)}),
        ("a host of which nothing is said", "host_unstated", {"software_only": False}),
        ("a host that is stated in version 2", "host_unstated", {"version": 2}),
        ("an unknown platform", "platform_unknown", {"software_only": False, "hardware": ("tokyo",)}),
        ("another country than the trust root's", "other_country", {"hub": {"country": "DE"}}),
        ("an export off the route", "other_country", {"purpose": "export:approver-d"}),
        ("before the window", "not_yet_valid", {"not_before": NOW.plus(1)}),
        ("at the window's end", "expired", {"not_after": NOW}),
    ):
        s.refuse(name, code, s.grant(**terms))
    s.holds("at the window's start", s.grant(not_before=NOW))
    s.holds(
        "version 1", s.grant(version=1, release=None, software_only=False, approval={"revocations": None})
    )
    for name, code, finding, terms in (
        ("barred", "barred", {"barred": True}, {}),
        ("an override without a name", "barred", {"barred": True}, {"override": " : a reason"}),
        ("an override of an embargo", "barred", {"embargoes": ("X",)}, {"override": OVERRIDE}),
        ("a fact is missing", "needs_fact", {"needs": ("ops",), "review": ("X",)}, {}),
        ("a review is missing", "needs_review", {"review": ("X",)}, {}),
        ("moving the weights was not examined", "needs_review", {"legs": moved}, {"legs": moved}),
        ("a hub off the route", "other_country", *[{"legs": (Leg("US", "JP", "access"),)}] * 2),
    ):
        s.refuse(name, code, s.grant(name, determination=law(name, **finding), **terms))
    s.holds(
        "an override of a bar", s.grant("lifted", determination=law("lifted", barred=True), override=OVERRIDE)
    )
    yield s


def approvals():
    s = Scenario("approvals", "Section 7.2, checks 1 to 4 and 23 to 39.")
    s.refuse("an unknown grant", "not_witnessed", replace(s.grant(), leaf=ZERO))
    for name, code, changes in (
        ("an approval of another request", "other_request", {"of_request": ZERO}),
        ("an approval for another organisation", "other_organisation", {"organisation": "D"}),
        ("an unknown role", "other_role", {"role": "minister"}),
        ("a role that does not approve", "other_role", {"role": "auditor"}),
        ("another override", "override_differs", {"override": OVERRIDE}),
        ("an approval of no lease", "no_lease", {"max_lease_seconds": 0}),
        ("an approval that has not begun", "not_yet_valid", {"not_before": NOW.plus(1)}),
        ("an approval that has ended", "expired", {"not_after": NOW}),
    ):
        s.refuse(name, code, s.grant(approval=changes))
    s.refuse("one approval", "approvals_too_few", s.grant(by=(SERVICE,)))
    s.refuse("one organisation twice", "same_organisation", s.grant(by=("approver-a", "approver-c")))
    s.refuse(
        "a required organisation is missing", "required_organisation", s.grant(required_organisations=("D",))
    )
    request = s.request()
    a, b = s.approve(request, "approver-a"), s.approve(request, SERVICE)
    s.holds("the request's first grant", first := s.issue(request, [a, b]))
    s.refuse("the request's second grant", "request_spent", s.issue(request, [b, a]))
    s.refuse("one approver twice", "duplicate_approver", s.issue(request, [b, b]))
    s.refuse("an unknown approval", "approval_unknown", s.issue(request, [a, replace(b, leaf=ZERO)]))
    for name, code, change in (
        (
            "an approval with two signers",
            "other_organisation",
            lambda r, a: s.approve(r, "approver-a", "approver-c", approved_at=NOW.plus(-1)),
        ),
        ("a grant that names another signer", "grant_differs", lambda r, a: replace(a, approver=STRANGER.id)),
    ):
        request = s.request()
        a, b = s.approve(request, "approver-a"), s.approve(request, SERVICE)
        s.refuse(name, code, s.issue(request, [change(request, a), b]))
    request = s.request()
    both = [s.approve(request, name) for name in ("approver-a", SERVICE)]
    s.refuse("a grant about another model", "grant_differs", s.issue(request, both, model="other"))
    for name, change in (
        ("a share for somebody who did not approve", {"approver": KEYS["approver-d"].id}),
        ("a share in the name of another organisation", {"organisation": "D"}),
    ):
        request = s.request()
        a, b = s.approve(request, "approver-a"), s.approve(request, SERVICE)
        s.refuse(name, "grant_differs", s.issue(request, [a, b], holders=[replace(a, **change), b]))
    request = s.request()
    late = s.issue(request, [s.approve(request, name) for name in ("approver-a", SERVICE)])
    s.log.held[-2:] = reversed(s.log.held[-2:])
    s.refuse("an approval that was logged after the grant", "approval_unknown", late)
    s.holds("a grant that replaces another", s.grant(replaces=first.leaf))
    s.refuse("the replaced grant", "replaced", first)
    s.refuse("a grant that replaces nothing", "other_hub", s.grant(replaces=ZERO))
    elsewhere = s.grant(hub={"key": str(KEYS["approver-d"].verify_key)})
    s.refuse("a grant that replaces another hub's", "other_hub", s.grant(replaces=elsewhere.leaf))
    s.log.witnessed = len(s.log.held)
    s.refuse("a grant that is not witnessed yet", "not_witnessed", s.grant())
    yield s

    s = Scenario("history", "Section 7.2, checks 27 and 34: what the log held when the grant was made.")
    earlier = s.grant()
    s.seal(release=2)
    s.holds("a release that was sealed after the approvals", earlier)
    s.refuse("an older release", "older_release", s.grant())
    s.holds("an older release with a reason", s.grant(older_release="release 2 is not evaluated yet"))
    earlier = s.grant("barred")
    s.determination("barred", barred=True)
    s.holds("a bar that was logged after the grant", earlier)
    s.refuse("a later bar", "later_determination", s.grant("barred"))
    s.holds("a later bar, and approvals of 0.2.0", s.grant("barred", approval={"revocations": None}))
    s.holds("a later bar with an override", s.grant("barred", override=OVERRIDE))
    s.determination("barred", embargoes=("X",))
    s.refuse("a later embargo with an override", "later_determination", s.grant("barred", override=OVERRIDE))
    s.determination("dated", on="2026-06-13", barred=True)
    s.refuse("an earlier entry for a later day", "later_determination", s.grant("dated"))
    s.request("apart")
    s.determination("apart", on="2026-06-14", barred=True)
    s.determination("apart", legs=(*LEGS, Leg("JP", "CN", "access")), barred=True)
    s.holds("bars after the request's end, and on another route", s.grant("apart"))
    yield s


def renewals():
    s = Scenario("renewals", "Section 11.")
    grant, other = s.grant(head_seconds=1000), s.grant()
    opened = s.opened_elsewhere(grant)
    s.renew("another approver made the release", grant, opened)
    ask = s.renewal_request
    for name, code, body in (
        ("signed by another party", "other_hub", ask(grant, opened, KEYS["owner"])),
        ("a forged signature", "bad_signature", with_signature_changed(ask(grant, opened))),
        ("301 seconds old", "stale_request", ask(grant, opened, requested_at=NOW.plus(-301))),
        ("nothing was released", "not_released", ask(grant, ZERO)),
        ("released under another grant", "not_released", ask(other, opened)),
        ("evidence for a software host", "evidence_unchecked", ask(grant, opened, evidence=str(ZERO))),
    ):
        s.step(name, "/v1/renew", body, code)
    s.wait(940, cosigned=False)
    s.renew("the log is unreachable, and the view is 1,000 seconds old", grant, opened, unreachable=True)
    s.wait(1, cosigned=False)
    s.renew("the view is 1,001 seconds old", grant, opened, "stale_head", unreachable=True)
    note = Note.parse(s.log.checkpoint())
    one = note.with_signatures(
        [cosign(witness, note.text, s.log.seconds + 1000) for witness in WITNESSES[::2]]
    )
    s.renew(
        "only the owner's and the host's witness are recent", grant, opened, "stale_head", checkpoint=str(one)
    )
    s.log.seconds += 1101
    s.renew("the witnesses are ahead of the service's clock", grant, opened, at=s.now.plus(100))
    s.wait(100, cosigned=False)
    s.log.cosigners = ()
    s.renew("a checkpoint without cosignatures is like none", grant, opened)
    s.add(s.revocation(grant))
    s.renew("a revocation counts although that checkpoint is refused", grant, opened, "revoked")
    yield s

    s = Scenario("restarts", "Section 6.3: a service begins with its stored view.")
    valid, revoked, replaced = s.grant("valid", head_seconds=1000), s.grant("revoked"), s.grant("replaced")
    opened = [s.opened_elsewhere(grant) for grant in (valid, revoked, replaced)]
    s.renew("the service reads the log", valid, opened[0])
    s.renew("it restarts, and the log is unreachable", valid, opened[0], unreachable=True, restart=True)
    s.grant("replaced", replaces=replaced.leaf)
    s.renew("it reads a replacement", replaced, opened[2], "replaced")
    s.renew(
        "it remembers that without the log", replaced, opened[2], "replaced", unreachable=True, restart=True
    )
    earlier = s.log.checkpoint()
    s.add(s.revocation(revoked))
    s.renew("it reads a witnessed revocation", revoked, opened[1], "revoked")
    s.renew("it remembers that too", revoked, opened[1], "revoked", unreachable=True, restart=True)
    s.renew(
        "also if the log shows an earlier state",
        revoked,
        opened[1],
        "revoked",
        checkpoint=earlier,
        restart=True,
    )
    s.wait(941, cosigned=False)
    s.renew("the stored view grows too old", valid, opened[0], "stale_head", unreachable=True, restart=True)
    yield s


def presence():
    s = Scenario("presence", "Section 11: a copy of a running hub is refused.")
    grant, several = s.deposit(s.grant()), s.grant(replicas=2)
    for name, body, response in (
        ("signed by another party", s.presence(grant, KEYS["owner"]), "other_hub"),
        ("301 seconds old", s.presence(grant, said_at=NOW.plus(-301)), "stale_request"),
        ("a replica that the grant does not count", s.presence(grant, replica=1), "too_many_replicas"),
        ("the hub is present", s.presence(grant), HELD),
        ("another machine", s.presence(grant, boot="b2"), "second_host"),
        ("another start of the same hub", s.presence(grant, session="s2"), "second_host"),
        ("another hub on the same machine", s.presence(grant, session="s2", instance="second"), HELD),
        ("replica 0 is present", s.presence(several), HELD),
        ("replica 1 on another machine", s.presence(several, replica=1, boot="b2", session="s3"), HELD),
        (
            "replica 0 twice on one machine",
            s.presence(several, session="s2", instance="second"),
            "second_host",
        ),
    ):
        s.step(name, "/v1/present", body, response)
    s.step("a release for another machine", "/v1/release", s.release_request(grant, boot="b2"), "second_host")
    yield s


def revocations():
    s = Scenario("who-may-revoke", "Section 7.3.")
    for name, signer, terms, code in (
        ("an approver, where the request does not allow it", SERVICE, {}, None),
        ("an organisation that did not approve", "approver-d", {"approvers_revoke": True}, None),
        ("another officer of an approving organisation", "approver-c", {"approvers_revoke": True}, "revoked"),
    ):
        grant = s.grant(**terms)
        s.add(s.revocation(grant, signer))
        s.holds(name, grant, refusal=code)
    request = s.request()
    both = [s.approve(request, name) for name in ("approver-a", SERVICE)]
    s.add(s.revocation(request_digest(request), "approver-a"))
    s.refuse("an approver withdrew the request before the grant", "revoked", s.issue(request, both))
    first, second, other = s.grant("bound"), s.grant("bound", hub={"name": "renamed"}), s.grant("other")
    s.add(s.revocation(first))
    s.holds("a revocation of another grant", second)
    binding = s.add(s.revocation(first, binds_hub=True))
    s.refuse("a revocation that binds the hub under any name", "revoked", second)
    s.holds("other weights at that hub", other)
    s.refuse("a new grant whose approvers were not shown it", "revoked", s.grant("bound"))
    s.holds(
        "a new grant whose approvers were shown it", s.grant("bound", approval={"revocations": (binding,)})
    )
    yield s

    s = Scenario("late-approval", "Section 7.3: a later entry gives an earlier one no new power.")
    request = s.request()
    both = [s.approve(request, name) for name in ("approver-a", SERVICE)]
    s.add(s.revocation(request_digest(request), "approver-d"))
    grant = s.issue(request, both)
    s.approve(request, "approver-d")
    s.holds("a withdrawal whose signer approved only after the grant", grant)
    yield s

    s = Scenario("pending-revocations", "Sections 6.4 and 12: a revocation counts before it is witnessed.")
    logged, direct = s.grant(), s.grant()
    opened = [s.opened_elsewhere(grant) for grant in (logged, direct)]
    s.log.witnessed = size = len(s.log.held)
    s.add(with_signature_changed(s.revocation(direct)))
    s.renew("a forged revocation that is not witnessed", direct, opened[1])
    s.add(s.revocation(logged))
    s.renew("a revocation that is not witnessed", logged, opened[0], "revoked")
    for name, body in (
        ("by a stranger", s.revocation(direct, STRANGER)),
        ("by the hub", s.revocation(direct, "host")),
        ("by an approver who may not", s.revocation(direct, SERVICE)),
        ("with a forged signature", with_signature_changed(s.revocation(direct))),
        ("of another kind", s.presence(direct)),
        ("that is not an envelope", b"revoke"),
    ):
        s.step(f"a direct revocation {name}", "/v1/revoke", body, "other_role", unreachable=True)
    s.renew("none of them counted", direct, opened[1], unreachable=True)
    s.step("a direct revocation by the owner", "/v1/revoke", s.revocation(direct), ACCEPTED, unreachable=True)
    s.renew("it counts without the log", direct, opened[1], "revoked", unreachable=True)
    del s.log.held[size:]
    s.renew("it counts after a restart", direct, opened[1], "revoked", restart=True)
    s.renew("the other one counts although the log lost it", logged, opened[0], "revoked")
    s.step("no index is signed meanwhile", "/v1/index", None, "revocation_unlogged")
    yield s


def checkpoints():
    s = Scenario("checkpoints", "Sections 6.2 and 6.3. A release needs a successful refresh.")
    grant = s.grant()
    opened = s.opened_elsewhere(grant)
    head = Checkpoint.parse(Note.parse(s.log.checkpoint()).text)

    def note(head=head, signer=LOG, witnesses=WITNESSES):
        return head.sign(signer).with_signatures([cosign(one, head.text, s.log.seconds) for one in witnesses])

    forged = replace(note().signatures[1], data=note().signatures[1].data[:8] + bytes(64))
    for name, code, checkpoint in (
        ("signed by another key", "not_trusted", note(signer=key(LOG.name, family="other"))),
        ("one witness", "quorum", note(witnesses=WITNESSES[1:2])),
        ("a witness that is not known", "quorum", note(witnesses=[WITNESSES[1], key("x", cosigner=True)])),
        ("a forged cosignature", "bad_signature", note().with_signatures([forged])),
        ("another root hash", "inconsistent", note(replace(head, root=bytes(32)))),
        ("more entries than the log has", "inconsistent", note(replace(head, size=head.size + 1))),
        ("the host's witness does not count", "quorum", note(witnesses=WITNESSES[1:])),
        ("another origin", "not_trusted", note(replace(head, origin="other.example"))),
    ):
        s.refuse(name, code, grant, checkpoint=str(checkpoint))
    enough = note(witnesses=[*WITNESSES[:2], key("x", cosigner=True)])
    s.renew("without the host's witness, and with an unknown one", grant, opened, checkpoint=str(enough))
    s.renew("an acknowledged checkpoint that cannot be parsed", grant, opened, acknowledged="garbled")
    s.log.witnessed = head.size - 1
    s.renew("an older checkpoint of the same log", grant, opened)
    s.log.witnessed = None
    s.log.held.pop()
    s.seal(release=0)
    s.renew("a fork of the same size", grant, opened, "inconsistent")
    s.seal("other")
    s.renew("a longer fork", grant, opened, "inconsistent")
    yield s

    seal = Seal(MANIFEST, "AES256_GCM_HKDF_4MB", 1, (), NOW)
    for name, entry in (
        ("an entry by an unknown key", envelope(seal, "owner", STRANGER)),
        ("an entry by a key without the role", envelope(seal, "host")),
        ("an entry with a forged signature", with_signature_changed(envelope(seal, "owner"))),
    ):
        s = Scenario(name, "Section 6.3: an entry that the log should have refused is ignored.")
        grant = s.grant()
        leaf = s.add(entry)
        s.holds("an earlier grant is untouched", grant)
        s.refuse("the log does not hold the entry", "seal_unknown", s.grant(seal=leaf))
        yield s

    yield from witness_quorums()
    yield from two_witnesses_of_one_organisation()
    yield from handovers()
    yield from witness_clocks()


def witness_quorums():
    more = [key(f"witness-{name}", cosigner=True) for name in "xyz"]
    for counted, needed in ((3, 3), (4, 3), (5, 4)):
        root = ROOT
        for witness in more[: counted - 2]:
            root = with_witness(root, witness.verify_key, witness.name, version=1, now=NOW)

        s = Scenario(
            f"{counted} witnessing organisations", "Section 5.2: two quorums share two of them.", root
        )
        witnesses = [*WITNESSES[:2], *more]
        s.log.cosigners = [*witnesses[: needed - 1], WITNESSES[2]]
        grant = s.grant()
        s.refuse(f"{needed - 1} of them and the host cosigned", "quorum", grant)
        s.log.cosigners = witnesses[:needed]
        s.holds(f"{needed} of them cosigned", grant)
        yield s


def two_witnesses_of_one_organisation():
    spare = key("spare-witness", cosigner=True)
    root = with_witness(ROOT, spare.verify_key, "B", version=1, now=NOW)
    s = Scenario("two witnesses of one organisation", "Section 5.2: it cosigns only with both.", root)
    grant = s.grant()

    s.log.cosigners = WITNESSES
    s.refuse("only its first witness cosigned", "quorum", grant)
    s.log.cosigners = [WITNESSES[0], spare]
    s.refuse("only its second witness cosigned", "quorum", grant)
    s.log.cosigners = [*WITNESSES[:2], spare]
    s.holds("both cosigned", grant)
    yield s


def handovers():
    owners, former, hosts = WITNESSES
    added = [key(f"witness-{name}", cosigner=True) for name in "xy"]
    three = with_witness(ROOT, added[0].verify_key, "X", version=1, now=NOW)
    four = with_witness(three, added[1].verify_key, "Y", version=1, now=NOW)

    for name, roots in (("at once", [four]), ("in two steps", [three, four])):
        s = Scenario(f"two witnesses become four {name}", "Section 5.2: the earlier quorum hands over.")
        grant = s.grant()
        for root in roots:
            s.next_root(root)

        s.log.cosigners = [owners, hosts, *added]
        s.refuse("a quorum of the new root cosigned, without B", "quorum", grant)
        s.log.cosigners = [owners, former]
        s.refuse("only the earlier quorum cosigned", "quorum", grant)
        s.log.cosigners = [owners, former, added[0]]
        s.holds("a quorum of both cosigned", grant)

        s.next_root(four)
        s.log.cosigners = [owners, hosts, *added]
        s.holds("a root with the same witnesses ends the handover", grant)
        yield s

    s = Scenario("a witness is replaced", "Section 5.2: a handover does not wait for a removed witness.")
    grant = s.grant()
    s.next_root(without_key(three, former.id, version=1, now=NOW))
    s.log.cosigners = [owners, hosts, added[0]]
    s.holds("the remaining and the new witness cosigned", grant)
    yield s


def witness_clocks():
    s = Scenario("witness clocks", "Section 6.3: only a time that a quorum attests counts.")
    grant = s.grant()
    opened = s.opened_elsewhere(grant)
    note = Note.parse(s.log.checkpoint())
    for name, witness, seconds in (
        ("the host's witness is nine hours ahead", WITNESSES[2], s.log.seconds + 9 * 3600),
        ("a witness of the quorum is nine hours ahead", WITNESSES[0], s.log.seconds + 9 * 3600),
        ("a witness signs the last time that there is", WITNESSES[1], 2**63 - 1),
        ("the host's witness is in 1970", WITNESSES[2], 1),
    ):
        skewed = note.with_signatures([cosign(witness, note.text, seconds)])
        s.renew(name, grant, opened, checkpoint=str(skewed))
    s.renew("the clocks are right again", grant, opened)
    yield s


def signed_too(data, name):
    """The same statement under another leaf."""
    return Envelope.parse(data).add_signature(KEYS[name]).to_bytes()


def edited(data, signer, **fields):
    """The same statement with other fields, which need not be readable."""
    statement = Envelope.parse(data).statement()
    return Envelope.sign(replace(statement, predicate=statement.predicate | fields), KEYS[signer]).to_bytes()


def entries():
    s = Scenario("repeats", "Section 6.3: a statement keeps its first index.")
    grant = s.grant()
    for data in list(s.log.held):
        s.add(data)
    s.holds("every entry is logged again", grant, restart=True)

    request = s.request()
    both = [s.approve(request, name) for name in ("approver-a", SERVICE)]
    withdrawal = s.revocation(request_digest(request), SERVICE)
    s.add(withdrawal)
    withdrawn = s.issue(request, both)
    s.add(withdrawal)
    s.refuse("a withdrawal is repeated after the grant", "revoked", withdrawn, restart=True)

    revocation = s.revocation(s.grant("bound"), binds_hub=True)
    shown = s.add(revocation)
    again = s.grant("bound", approval={"revocations": (shown,)})
    opened = s.opened_elsewhere(again)
    s.step(
        "an old revocation with another signature",
        "/v1/revoke",
        signed_too(revocation, "approver-d"),
        ACCEPTED,
    )
    s.renew("it does not end the new grant", again, opened)
    s.add(signed_too(revocation, "host"))
    s.renew("nor does it in the log", again, opened)
    yield s

    s = Scenario(
        "unreadable", "Section 6.3: a statement that cannot be read ends only what its signer may end."
    )
    misspelt = "2026-06-12T12:00:00.000Z"
    grant = s.grant()
    s.add(edited(s.revocation(ZERO, "approver-d"), "approver-d", revokedAt=misspelt))
    s.holds("a misspelt revocation of something else", grant)
    s.add(edited(s.revocation(grant, "approver-d"), "approver-d", revokedAt=misspelt))
    s.holds("a misspelt revocation by somebody who may not revoke", grant)
    s.add(edited(s.revocation(grant), "owner", grant=7))
    s.holds("a revocation that names nothing", grant)
    for kind, signer in (
        ("approval", "approver-d"),
        ("release", "approver-d"),
        ("grant", "owner"),
        ("seal", "owner"),
    ):
        about = (Subject("model", name_digest("model")),)
        s.add(Envelope.sign(Statement(about, predicate_type(kind), {}), KEYS[signer]).to_bytes())
    s.holds("empty statements of four kinds", grant)
    s.add(edited(s.revocation(grant), "owner", revokedAt=None, reason=[], urgent=True))
    s.holds("an unreadable revocation by the owner", grant, refusal="revoked")

    grant = s.grant("replaced")
    newer = s.grant("replaced", replaces=grant.leaf)
    newer = replace(newer, leaf=s.add(edited(s.log.held.pop(), "owner", urgent=True)))
    s.refuse("a grant with an unknown field", "malformed", newer)
    s.refuse("the grant that it replaces", "replaced", grant)

    grant = s.grant("barred")
    s.determination("barred")
    s.add(edited(s.log.held.pop(), "owner", urgent=True))
    s.holds("an unreadable determination after the grant", grant)
    s.refuse("an unreadable determination before the grant", "later_determination", s.grant("barred"))
    yield s


def vetoes():
    s = Scenario("veto", "Sections 5.2, 7.2 and 7.3: the organisation D gets a veto.")
    earlier = s.grant("earlier")
    s.next_root(with_newest_rules(ROOT, ["D"]))
    s.holds("a grant from before the veto", earlier)

    everybody = ("approver-a", SERVICE, "approver-d")
    s.refuse("a grant without D", "required_organisation", s.grant())
    s.refuse(
        "a grant that D approved, and that does not require it",
        "required_organisation",
        s.grant(by=everybody),
    )
    grant = s.grant(by=everybody, required_organisations=("D",))
    s.holds("a grant that requires D", grant)

    s.add(s.revocation(grant, SERVICE))
    s.holds("another approver may not revoke it", grant)
    s.add(s.revocation(grant, "approver-d"))
    s.holds("D may, although the request does not allow it", grant, refusal="revoked")
    s.add(s.revocation(earlier, "approver-d"))
    s.holds("D may revoke a grant that it never approved", earlier, refusal="revoked")
    yield s


def protections():
    """Each root here is signed by the organisations Owner and A, and weakens a protection of another."""
    strict = with_newest_rules(ROOT, ["B"])
    fourth = strict
    for name in "xy":
        fourth = with_witness(fourth, key(name, cosigner=True).verify_key, name, version=1, now=NOW)
    role = strict.roles["host"]
    hosting = strict.roles | {"host": replace(role, keys=(*role.keys, KEYS[SERVICE].id))}
    role = strict.roles["root"]
    speaking = strict.roles | {"root": replace(role, keys=(*role.keys, KEYS["approver-c"].id))}
    removed = replace(without_key(strict, KEYS[SERVICE].id, version=2, now=NOW), veto=(), without=("B",))

    s = Scenario(
        "protections", "Section 5.3: under the rules 2, whoever loses a protection must sign.", strict
    )
    grant = s.deposit(s.grant(required_organisations=("B",), max_opens=20))
    number = 0
    for name, root, signers in (
        ("a shorter notice period", replace(strict, notice_seconds=0), ("root", "approver-a", SERVICE)),
        ("another speaker for A", replace(strict, roles=speaking), ("root", SERVICE)),
        ("the veto is dropped", replace(strict, veto=()), ("root", "approver-a")),
        ("a new veto without the owner", replace(strict, veto=("B", "D")), ("approver-a", SERVICE)),
        ("B's witness no longer counts", replace(strict, roles=hosting), ("root", "approver-a")),
        ("B's witness is no longer needed", fourth, ("root", "approver-a")),
        ("the rules 1 again", ROOT, ("root", "approver-a", SERVICE, "approver-d", "host")),
    ):
        s.next_root(root, *signers, in_force=False)
        number += 1
        s.release(f"not in force: {name}", grant, number=number)

    removed = replace(removed, version=2)
    s.next_root(removed, "root", "approver-a", in_force=False)
    enacted = with_notice(s, (removed, len(s.log.held) - 1), 86_400)
    s.log.seconds -= 86_400
    s.next_root(enacted, "root", "approver-a", in_force=False)
    s.release("not in force: an organisation with a veto is removed after notice", grant, number=number + 1)

    s.next_root(replace(strict, notice_seconds=0), "root", "approver-a", SERVICE, "approver-d", "host")
    s.release("in force: a shorter notice period that everybody signed", grant, number=number + 2)
    yield s

    s = Scenario(
        "rules-1", "Section 5.3: a log of the rules 1 may hold a root that shortened the notice period."
    )
    s.next_root(replace(ROOT, notice_seconds=0), "root", "approver-a")
    s.release("that root is in force", s.deposit(s.grant()))
    yield s


def trust_roots():
    s = Scenario("key-changes", "Sections 5.2 and 5.3: keys are replaced, and an organisation leaves.")
    grant = s.grant(by=("approver-d", SERVICE))
    opened, heir = s.opened_elsewhere(grant), key("host", family="second")
    rotated = with_successor(
        ROOT, KEYS["host"].id, Holder(heir.verify_key, "Host", None, "JP"), version=2, now=NOW
    )
    s.next_root(rotated, "root", "approver-a", "host")
    s.renew("the hub's former key", grant, opened, "other_hub")
    s.hub_key = heir
    s.renew("the hub's new key", grant, opened)
    announced = announce(s, without_key(s.root, KEYS["approver-d"].id, version=3, now=NOW))
    s.renew("an announced change is not in force", grant, opened)
    s.next_root(with_notice(s, announced, 86_400))
    s.now = NOW.plus(86_340)
    s.renew("the organisation was removed after the notice period", grant, opened, "left")
    yield s

    s = Scenario("predecessors", "Section 5.3: a root comes into force only after the one that it names.")
    grant = s.grant()
    opened = s.opened_elsewhere(grant)
    s.next_root(rotated, "root", "approver-a", "host", in_force=False, previous=ZERO)
    s.renew("a root that names another predecessor", grant, opened)
    s.next_root(rotated, "root", "approver-a", "host", previous=ROOT.statement().subjects[0].digest)
    s.renew("a root that names the one in force", grant, opened, "other_hub")
    yield s

    holders = {name: Holder(one.verify_key, ROOT.keys[one.id].organisation) for name, one in KEYS.items()}
    old = first_root(
        holders, LOG.verify_key, [one.verify_key for one in WITNESSES[1:]], verifier=None, now=NOW
    )
    s = Scenario("format-1", "Section 5.2: a trust root of format 1.", old)
    s.holds("the host's witness counts", s.grant(hub={"country": None}))
    yield s

    alone = replace(ROOT.roles["root"], keys=(*ROOT.roles["root"].keys, KEYS["owner"].id))
    wide = replace(ROOT, roles=ROOT.roles | {"root": alone})
    removed = without_key(ROOT, KEYS["approver-d"].id, version=2, now=NOW)
    taken = ROOT.roles | {"approver": replace(ROOT.roles["approver"], acts=("approval",))}
    foreign = replace(
        ROOT, roles=ROOT.roles | {"root": Role(2, (KEYS["host"].id, KEYS["owner"].id), ("trust-root",))}
    )
    spelt = replace(ROOT, witness_organisations={k: v.lower() for k, v in ROOT.witness_organisations.items()})
    usual = ("root", "approver-a", SERVICE)

    s = Scenario("roots that fail", "Sections 5.3 and 6.3: such a root is ignored.", wide)
    grant = s.deposit(s.grant(max_opens=20))
    for number, (name, root, signers) in enumerate((
        ("a root with one signature", ROOT, ("root",)),
        ("a root by one organisation", ROOT, ("root", "owner")),
        ("a root that its own role did not sign", foreign, usual),
        ("a root that a stranger signed too", ROOT, (*usual, STRANGER)),
        ("a root of format 1 after format 2", old, usual),
        ("a root for another log", replace(wide, log=replace(ROOT.log, origin="x")), usual),
        ("a malformed root by one organisation", spelt, ("root",)),
        ("a root that removes a key without consent", removed, usual),
        ("a root that takes a right without consent", replace(ROOT, roles=taken), usual),
    ), 1):  # fmt: skip
        s.next_root(root, *signers, in_force=False)
        s.release(name, grant, number=number)

    s.add(Envelope.sign(replace(ROOT, version=3).statement(), *(KEYS[name] for name in usual)).to_bytes())
    s.release("a root out of order", grant, number=10)
    early = with_notice(s, announce(s, removed), 86_399)
    s.log.seconds -= 86_399
    s.next_root(early, in_force=False)
    s.release("a root with too short a notice", grant, number=11)
    yield s

    for name, root in (
        ("a root with two spellings of a name", spelt),
        ("a veto under the rules 1", replace(ROOT, veto=("B",))),
        ("a veto of an organisation without an approver", replace(with_newest_rules(ROOT), veto=("Host",))),
    ):
        s = Scenario(name, "Section 6.3: a service stops at a next root that it cannot read.")
        grant = s.grant()
        s.next_root(root)
        s.refuse(name, "malformed", grant)
        yield s

    first = Envelope.sign(wide.statement(), KEYS["owner"], KEYS[SERVICE]).to_bytes()
    s = Scenario("a first root that the policy does not know", "Section 5.3.", first=first)
    s.refuse(s.name, "not_trusted", s.grant())
    yield s


def announce(s, root):
    """Log a root that removes the organisation D without its signature."""
    root = replace(root, version=s.root.version + 1, without=("D",))
    s.next_root(root, in_force=False)
    return root, len(s.log.held) - 1


def with_notice(s, announced, seconds):
    root, index = announced
    size, since = len(s.log.held), s.log.checkpoint()
    hashes = tuple(map(encode64, Tree(map(leaf_hash, s.log.held)).inclusion(index, size)))
    signatures = tuple(
        Signed(keyid, encode64(sig)) for keyid, sig in Envelope.parse(s.log.held[index]).signatures
    )
    s.log.seconds += seconds
    return replace(root, notice=Notice(signatures, index, hashes, since, s.log.checkpoint()))


def index():
    s = Scenario("index", "Section 14. Entries that a service does not judge are still listed.")
    grant = s.grant()
    about = (Subject("model", name_digest("model")),)
    for kind, version, predicate in (
        ("receipt-batch", 1, {"root": str(ZERO)}),
        ("receipt-batch", 1, {"root": str(MANIFEST)}),
        ("decision-root", 2, {"hub": "host"}),
        ("directive-acknowledgement", 1, {"longer": "a" * 65}),
        ("screening-disposition", 1, {}),
        ("revocation", 2, {"grant": str(grant.leaf)}),
    ):
        s.add(Envelope.sign(Statement(about, predicate_type(kind, version), predicate), STRANGER).to_bytes())
    s.add(envelope(Refused(grant.leaf, "a reason", "a_code", NOW), "host"))
    s.holds("entries of other kinds and versions are not judged", grant)
    signs_the_index(s, "the signed index")
    yield s

    s = Scenario(
        "index-and-pending", "Section 14. A revocation that is never logged need not stop the index."
    )
    grant = s.grant()
    s.holds("the grant holds", grant)
    s.step("a direct revocation of nothing", "/v1/revoke", s.revocation(name_digest("nothing")), ACCEPTED)
    signs_the_index(s, "it ends no grant, so the index is signed")
    s.step("a direct revocation of the grant", "/v1/revoke", s.revocation(grant), ACCEPTED)
    s.step("the index would not show it", "/v1/index", None, "revocation_unlogged")
    s.add(s.revocation(grant))
    signs_the_index(s, "the log holds another revocation of that grant")
    yield s


def signs_the_index(s, step_name):
    listed = Index()
    for place, entry in enumerate(s.log.held):
        listed.add(place, payload_of(entry))

    checkpoint = s.log.checkpoint()
    signed = listed.head(Checkpoint.parse(Note.parse(checkpoint).text)).sign(s.signer)
    response = {"status": 200, "json": {"checkpoint": checkpoint, "index": str(signed)}}
    leaves = [canonical([name, *row]).decode() for name, row in sorted(listed.listed.items())]
    s.step(step_name, "/v1/index", None, response, indexLeaves=leaves)


def shares():
    """What an engine must rebuild, and what it must not."""
    kek, data_key = name_digest("kek").value, name_digest("data key").value
    keyring = Keyring.wrap({"1.0": data_key}, kek, manifest=MANIFEST, hub="host", epoch=1)
    groups = [Organisation("A", 2, ("a", "c")), Organisation("B", 1, ("b",)), Organisation("D", 1, ("d",))]
    plain, again, required = split(kek, groups, 2), split(kek, groups, 2), split(kek, groups, 2, ["B"])
    cases = [
        ("two organisations", plain, "bd", True),
        ("two officers and another organisation", plain, "acd", True),
        ("one organisation", plain, "ac", False),
        ("one of two officers", plain, "ab", False),
        ("shares of two splits", {"b": plain["b"], "d": again["d"]}, "bd", False),
        ("with the required organisation", required, "acb", True),
        ("without the required organisation", required, "acd", False),
    ]
    return {
        "kek": kek.hex(),
        "keyring": keyring.to_bytes().decode(),
        "dataKeys": {"1.0": data_key.hex()},
        "cases": [
            {"name": name, "shares": [made[holder] for holder in holders], "valid": valid}
            for name, made, holders, valid in cases
        ],
    }


def documents():
    """Return the contents of every vector file, by its path."""
    signer = KEYS[SERVICE]
    keys = {
        "key": signer.to_text(),
        "verifierKey": str(signer.verify_key),
        "hpkeKey": HPKE[SERVICE].to_text(),
        "hpkePublicKey": str(HPKE[SERVICE].public),
        "engineKey": ENGINE.to_text(),
    }
    topics = (life, messages, trust_roots, checkpoints, grant_terms, approvals, deposits, releases, renewals)
    return {"keys.json": keys, "shares.json": shares()} | {
        f"service/{topic.__name__.replace('_', '-')}.json": [scenario.document() for scenario in topic()]
        for topic in (*topics, presence, revocations, index, entries, vetoes, protections)
    }


if __name__ == "__main__":
    for path, document in documents().items():
        (FOLDER / path).write_text(
            json.dumps(document, indent=1, ensure_ascii=False) + "\n", encoding="utf-8"
        )
