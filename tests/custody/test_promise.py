"""Ways in which one party could get around the promise that opens SECURITY.md, and the limits that it states."""

import asyncio
import contextlib
import json
import shutil
from dataclasses import replace
from types import SimpleNamespace

import anyio.to_thread
import httpx
import pytest

from mythos._base.http import Peer, Reply
from mythos.custody import EngineRelease, owner, request_digest, sign_message
from mythos.custody.hardware.quote import Quote
from mythos.custody.messages import Renewal
from mythos.errors import GrantError, HubError, InputError, LeaseError, LogError, NetworkError
from mythos.evidence.allowance import BYTES_PER_DAY
from mythos.evidence.client import LogClient
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Approval, Grant, Lease, Revocation
from mythos.evidence.statement import Envelope, Subject
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.hub.backends import approvers
from mythos.hub.backends.release_client import ReleaseClient
from mythos.hub.backends.site import Site
from mythos.operations import grants, revocation
from mythos.operations.grants import lifecycle
from mythos.operations.trust import attesting, platforms
from mythos.operations.trust import changes as trust_changes
from mythos.operations.trust import review as trust_review
from mythos.services.release import release_app
from mythos.units import Digest

from .parties import APPROVERS, LEASE, PLATFORM, RELEASES, START, stage
from .test_binding import granted_in


@pytest.fixture(scope="module")
def made():
    with stage() as made:
        yield made


@pytest.fixture
def estate(made):
    return made.estate(auditor=True)


# --- who holds a share


@pytest.mark.parametrize("stated_organisation", ["Auditor", "Ministry"])
def test_the_owner_can_give_no_share_to_an_approver_that_did_not_approve(
    estate, stated_organisation, monkeypatch
):
    def prepare(folder, request, quorum, keys, *, epoch):
        developer, ministry = quorum.approvals
        stand_in = replace(
            ministry, approver=estate.party("auditor").key.id, organisation=stated_organisation
        )
        holders = replace(quorum, approvals=(developer, stand_in))
        return honest_prepare(folder, request, holders, keys, epoch=epoch)

    honest_prepare = owner.prepare
    monkeypatch.setattr(owner, "prepare", prepare)
    with pytest.raises(GrantError, match="did not approve"):
        estate.grant(required=("Ministry",) if stated_organisation == "Ministry" else ())

    [(entry, _)] = estate.party("owner").follower().update().all(Grant)
    assert granted_in(estate, Digest(entry.leaf)).code == "grant_differs"


# --- a binding revocation


def log_with_developers_signature(estate, target):
    """Give the ministry's service its revocation, which the log takes with another signature in front."""
    statement = Revocation(target, "ended", estate.now).statement(Subject("model", estate.weights))
    envelope = Envelope.sign(statement, estate.party("approver-b").key)
    estate.services["approver-b"].revoke(envelope.to_bytes())
    estate.network.append([envelope.add_signature(estate.party("approver-a").key).to_bytes()])


def test_an_added_signature_does_not_undo_a_withdrawal(estate):
    grant = estate.grant(revoked_by="owner")
    _, engine = estate.open(grant)

    log_with_developers_signature(estate, request_digest(granted_in(estate, grant).request))
    assert "approver-b" not in estate.renew(engine)


def test_an_added_signature_does_not_make_a_revocation_advisory(estate):
    grant = estate.grant(APPROVERS, required=("Ministry",))
    log_with_developers_signature(estate, grant)
    assert estate.party("owner").follower().update().status(grant).binding


def test_a_grant_that_was_replaced_long_ago_makes_no_revocation_advisory(estate):
    earlier = estate.grant(APPROVERS)
    estate.open(earlier)
    grant = estate.grant(APPROVERS, required=("Ministry",), replaces=str(earlier))
    estate.open(grant)
    estate.wait(LEASE + 1)

    assert estate.revoke("approver-b", grant).binding


def test_a_revocation_is_advisory_while_a_lease_that_does_not_need_the_revoker_can_run(estate):
    earlier = estate.grant(APPROVERS)
    estate.open(earlier)
    grant = estate.grant(APPROVERS, required=("Ministry",), replaces=str(earlier))

    assert not estate.revoke("approver-b", grant).binding


def test_an_approval_can_be_withdrawn_at_once_without_the_log(estate):
    file = estate.request(required=("Ministry",))
    estate.approve("approver-b", file)

    estate.network.away = True
    assert estate.revoke("approver-b", file).binding


def test_the_log_cannot_make_an_approval_look_narrower_than_it_is(estate, monkeypatch):
    file = estate.request()
    estate.approve("approver-b", file)
    ministry = estate.party("approver-b")
    reviewed = grants.review(ministry, file)

    [(entry, approval)] = reviewed.record.all(Approval)
    narrower = replace(approval, max_lease_seconds=60).statement(*entry.statement.subjects)
    forged = Envelope.sign(narrower, estate.party("owner").key).to_bytes()
    monkeypatch.setattr(estate.network, "entries", lambda *_: [forged], raising=False)

    with pytest.raises(InputError, match="wider limits"):
        grants.approve(ministry, reviewed, max_lease=60)


@pytest.mark.parametrize("is_reachable", [True, False])
def test_a_copy_of_the_keys_is_not_taken_for_the_service(estate, is_reachable):
    grant = estate.grant()
    laptop = shutil.copytree(estate.party("approver-b").home.path, estate.folder / "laptop")
    _, engine = estate.open(grant)
    ministry = Party(Home(laptop), "approver-b", "log")
    ministry.follower().update()

    estate.network.away = True
    releases = {"auditor": "auditor", "approver-b": "approver-b" if is_reachable else "nowhere"}
    assert revocation.revoke(ministry, str(grant), "ended", releases=releases).binding == is_reachable
    assert ("approver-b" not in estate.renew(engine)) == is_reachable


def test_a_service_with_a_known_host_is_told_even_from_a_whole_copy_of_its_directory(estate):
    grant = estate.grant()
    _, engine = estate.open(grant)
    laptop = shutil.copytree(estate.party("approver-b").home.path, estate.folder / "laptop")
    estate.services["release-approver-b"] = estate.services.pop("approver-b")

    estate.network.away = True
    revocation.revoke(Party(Home(laptop), "approver-b", "log"), str(grant), "ended")
    assert "release-approver-b" not in estate.renew(engine)


@pytest.mark.parametrize("path", ["/v1/revoke", "/v1/share"])
def test_a_gateways_json_is_no_confirmation(path, monkeypatch):
    class Gateway(Peer):
        def request(self, *_):
            return Reply(200, "application/json", b'{"message":"Sign in first"}')

    monkeypatch.setattr(lifecycle, "Peer", Gateway)
    with pytest.raises(NetworkError):
        grants.post("unix:gateway", path, b"message")


def test_a_service_stores_a_revocation_while_all_its_threads_wait_for_the_log(estate):
    grant = estate.grant()
    statement = Revocation(grant, "ended", estate.now).statement(Subject("model", estate.weights))
    signed = Envelope.sign(statement, estate.party("approver-b").key).to_bytes()
    transport = httpx.ASGITransport(release_app(estate.services["approver-b"]))

    async def revoke():
        threads = anyio.to_thread.current_default_thread_limiter()
        for borrower in range(int(threads.total_tokens)):
            await threads.acquire_on_behalf_of(borrower)

        async with httpx.AsyncClient(transport=transport) as client, asyncio.timeout(10):
            return await client.post("http://service/v1/revoke", content=signed)

    assert asyncio.run(revoke()).status_code == 200


# --- the log's refusals


def test_a_refusal_with_half_a_surrogate_pair_can_be_stored(monkeypatch):
    fields = dict.fromkeys(("error", "code", "message", "expected", "found", "advice"), "\ud800")
    monkeypatch.setattr(Peer, "request", lambda *_, **__: Reply(503, "", json.dumps(fields).encode()))

    with pytest.raises(LogError) as refusal:
        LogClient("unix:log").checkpoint()
    assert f"{refusal.value.code} {refusal.value}".encode() == b"? ?; expected ?; found ?. ?"


@pytest.mark.parametrize(("lease", "is_warned"), [(600, True), (3600, False)])
def test_the_owner_is_warned_of_more_leases_than_the_log_takes(estate, lease, is_warned):
    estate.request(lease=lease, replicas=256, opens=256)
    assert any("allowance" in warning for warning in estate.warnings) == is_warned

    logged = estate.log(Lease(estate.weights, 1, estate.now, estate.now, replica=255), "host")
    [entry] = estate.network.entries(logged.index, logged.index + 1)
    assert (256 * 86_400 / (lease / 2) * len(entry) > BYTES_PER_DAY) == is_warned


# --- the operator's weekly step


def test_a_refusal_is_foreseen_if_an_approver_has_not_agreed_to_an_exception(estate):
    chip = "ab" * 64
    estate.define_platform([chip])
    estate.grant(APPROVERS, hardware=("tokyo",))

    root = trust_changes.begin(estate.party("owner"))
    draft = estate.folder / "lowered.json"
    platforms.define(root, "tokyo", platforms.PlatformChange(least={"snp": "1"})).write(draft)
    estate._publish(draft, without=["Auditor"])

    quote = Quote(PLATFORM.kind, PLATFORM.images[0], {"snp": 1}, b"", chip=chip)
    attesting.warn_of_refusal(estate.party("host"), SimpleNamespace(quote=quote, gpus=(), switches=()))
    assert "stops when its lease ends" in estate.warnings[-1]


# --- a signer's keys


def test_a_signer_is_told_when_a_key_that_it_does_not_hold_gets_its_powers(estate):
    before = trust_changes.begin(estate.party("owner"))
    own = estate.party("approver-b").key
    other = SigningKey.generate("approver-b")
    text = json.dumps(before.to_dict()).replace(str(own.verify_key), str(other.verify_key))
    after = type(before).from_dict(json.loads(text.replace(own.id, other.id)))

    [line] = trust_review.losses(before, after, [own.id])
    assert line.startswith(f"YOU LOSE: Ministry gives its powers to the key {other.id}")
    assert trust_review.losses(before, after, [own.id, other.id]) == [
        "Ministry loses no power by this change."
    ]


# --- a hub with an approver that it does not need


class Hub:
    """A hub's calls to the services. The auditor's answers can be changed, and the developer's are slow."""

    def __init__(self, estate):
        self.estate = estate
        self.granted = granted_in(estate, estate.grant(APPROVERS, opens=1))
        self.site = Site(self.granted.leaf, estate.folder / "sealed", RELEASES, estate.folder)
        self.client = ReleaseClient(estate.party("host").key, None, self)
        self.lies = {}
        self.away = set()
        self.number = 0

    async def fact(self, _name):
        return None

    async def post(self, _statements, **_facts):
        pass

    async def send(self, name, path, message):
        if name in self.away:
            raise NetworkError("no answer")
        if name == "approver-a":
            await asyncio.sleep(0.5)

        service = self.estate.services[name]
        if path == "/v1/status":
            return json.dumps({"approver": service.key.id}).encode()

        routes = {"/v1/ready": service.readiness, "/v1/release": service.release, "/v1/renew": service.renew}
        answer = routes[path](message)
        return self.lies[path](answer) if name == "auditor" and path in self.lies else answer

    def start(self):
        engine = EngineRelease(lambda: self.estate.now.since(START))
        ready = asyncio.run(self.client.ready_approvers(self.site, self.granted))
        request = self.client.request_release(self.site, self.granted, ready, engine.public, self.estate.now)
        self.part = asyncio.run(request)

        manifest = (self.site.folder / "seal.json").read_bytes()
        answers = list(self.part.answers.values())
        _, self.lease = engine.combine(answers, request=self.part.signed_request, manifest=manifest)

    def renew(self, after=60):
        self.number += 1
        self.estate.wait(after)
        replies = asyncio.run(
            self.client.request_renewals(self.part, self.number, self.estate.now, self.lease.until)
        )
        with contextlib.suppress(LeaseError):
            self.lease = self.lease.renewed_by_any(replies.answers.values(), self.estate.now.since(START))

    @property
    def seconds_left(self):
        return self.lease.until.since(self.lease.now(self.estate.now.since(START)))


@pytest.fixture
def hub(estate, monkeypatch):
    hub = Hub(estate)
    monkeypatch.setattr(approvers, "_post", hub.send)
    monkeypatch.setattr(approvers._grace, "__defaults__", (0,))
    monkeypatch.setattr(approvers, "_KEEP_SECONDS", 0)
    return hub


@pytest.mark.parametrize("error", [GrantError("no", code="revoked"), HubError("a web page")], ids=str)
def test_a_hub_turns_to_a_slow_approver_when_a_quick_one_breaks_its_word(hub, error):
    def refuse(_answer):
        raise error

    hub.lies["/v1/release"] = refuse
    hub.start()
    assert set(hub.part.answers) == {"approver-a", "approver-b"}


def test_a_hub_waits_for_an_absent_approver_when_a_spare_one_breaks_its_word(hub):
    def refuse(_answer):
        raise GrantError("no", code="revoked")

    hub.lies["/v1/release"] = refuse
    hub.away = {"approver-a"}
    with pytest.raises(HubError, match="too few approvers"):
        hub.start()


def changed_renewal(key, **changes):
    def change(answer):
        renewal = Renewal.of(Envelope.parse(answer).statement())
        changed = replace(renewal, approver=str(key.verify_key), **changes)
        return sign_message(changed, renewal.release_request, key)

    return change


def test_a_quick_renewal_under_a_false_key_does_not_crowd_out_a_slow_one(hub):
    hub.start()
    hub.lies["/v1/renew"] = changed_renewal(SigningKey.generate("auditor"))

    hub.renew(after=LEASE / 2)
    hub.renew(after=LEASE / 4)
    assert hub.seconds_left == LEASE


def test_a_false_time_ends_no_lease_when_another_approver_misses_one_round(hub, estate):
    hub.start()
    hub.lies["/v1/renew"] = changed_renewal(estate.party("auditor").key, signed_at=estate.now.plus(10**6))

    hub.away = {"approver-a"}
    hub.renew()
    hub.away = set()
    hub.renew()
    assert hub.seconds_left == LEASE


def test_the_stated_limit_that_an_approver_can_pass_a_hubs_messages_on(hub, estate):
    ministry = estate.services["approver-b"]
    before_restart = ReleaseClient(estate.party("host").key, None, hub)._sign_presence(hub.site, hub.granted)

    with (
        ministry.presence.hold(ministry.hear(before_restart)),
        pytest.raises(GrantError, match="second host"),
    ):
        ministry.readiness(hub.client._sign_presence(hub.site, hub.granted))

    estate.wait(301)
    with pytest.raises(GrantError) as refusal:
        ministry.hear(before_restart)
    assert refusal.value.code == "stale_request"
