"""How a hub opens, renews, switches and ends an engine. Engine and release services are stand-ins."""

import asyncio
import base64
import json
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.custody.world import KEYS, NOW, ORGANISATIONS, POLICY, World, refused
from tests.deployment import seal_model
from tests.estate import WEIGHTS, ZERO, MemoryLog, grant_request
from tests.waiting import without_waiting

from mythos.custody import Follower
from mythos.custody.messages import ReleaseAnswer, Renewal, RenewalRequest, sign_message
from mythos.engines import Ended
from mythos.errors import EngineError, GrantError, HubError, InputError, NetworkError
from mythos.evidence.predicates import Grant, Share
from mythos.evidence.statement import Envelope, Subject
from mythos.hub.backends import renewal, sealed
from mythos.hub.backends.approver_answers import (
    error_in,
    read_nonce,
    require_identity,
    require_renewal,
    require_share,
)
from mythos.hub.backends.engine_journal import EngineJournal, OpenGrant
from mythos.hub.backends.lifecycle import APPROVERS_AWAY
from mythos.hub.backends.site import Site, require_grant
from mythos.hub.backends.switches import last_successor, with_successor
from mythos.hub.backends.versions import VersionOpener, latest_grant
from mythos.hub.storage.receipts import Receipts, Vault
from mythos.hub.storage.store import Store
from mythos.units import Digest, Instant

A, B, D = APPROVERS = ("approver-a", "approver-b", "approver-d")


class Hub:
    """A hub's database, the engines that it has started, and the services that it reaches."""

    def __init__(self, store, log):
        self.store = store
        self.log = log
        self.services = Services()
        self.engines = []

        self.receipts = Receipts(store, Vault(bytes(32)), KEYS["host"], "log")
        self.receipts.hold(held=True)

    def release(self, site=None, **more):
        return sealed.Release(
            site or self.log.base, KEYS["host"], self.log.follower, self.receipts, renew=False, **more
        )

    def told(self, *fields):
        """Return the statements since the last call, each as its kind and those of `fields` that it has."""
        statements = []
        for number, entry in self.store.posted():
            statements.append(Envelope.parse(entry).statement())
            self.store.unpost(number)
        return [(s.act, *(s.predicate[name] for name in fields if name in s.predicate)) for s in statements]

    def publishes(self):
        self.store.post([b"a statement"], {})
        without_waiting(self.receipts.publish())
        return not self.store.posted()


class Services:
    """Release services, each at its name. `faults` has errors and refusals, by approver and path."""

    def __init__(self):
        self.faults = {}
        self.leads = {}
        self.asked = []

    def peer(self, address, **_):
        async def request(_method, path, body, **_):
            step = path.removeprefix("/v1/")
            if step.startswith("/wait"):
                return await asyncio.sleep(50, (503, b""))
            if step == "present":
                await asyncio.Event().wait()
            self.asked.append((step, address))
            fault = self.faults.get((address, step))
            if isinstance(fault, Exception):
                raise fault
            if fault:
                return 403, json.dumps({"message": "no", "found": "", "code": fault}).encode()
            return 200, self.answer(address, step, body)

        return SimpleNamespace(request=request, close=lambda: asyncio.sleep(0))

    def answer(self, name, step, body):
        key = str(KEYS[name].verify_key)
        if step == "release":
            message = ReleaseAnswer(ZERO, Digest.of(body), key, NOW, "", "")
        elif step == "renew":
            asked = RenewalRequest.of(Envelope.parse(body).statement())
            time = NOW.plus(self.leads.get(name, 0))
            message = Renewal(asked.grant, asked.release_request, key, asked.renewal, time.plus(3600), time)
        else:
            return json.dumps({"approver": key}).encode()
        return sign_message(message, WEIGHTS, KEYS[name])


class Engine:
    """An engine that opens whatever it gets. Each reply moves the end of its lease by `step` seconds."""

    pid = 1
    loading = None
    step = 600

    def __init__(self):
        self.hello = {"publicKey": "base key", "adapterKey": "adapter key"}
        self.until = NOW
        self.frames = []
        self.is_closed = False

    async def release(self, frame, _seconds=0):
        self.frames.append(frame)
        self.until = self.until.plus(self.step)
        part = {"manifest": str(ZERO), "bytes": 57}
        return {**part, "until": str(self.until), "adapter": [part] * len(frame.get("adapter", ()))}

    renew = switch_grant = release

    async def new_release_key(self, _part):
        return {"publicKey": "next key"}

    async def until_ready(self, _seconds):
        pass

    async def wait_until_empty(self):
        return True

    async def close(self):
        self.is_closed = True


@pytest.fixture(scope="module")
def log(tmp_path_factory):
    return granted_folders(tmp_path_factory.mktemp("sealed"))


def granted_folders(folder):
    """Two sealed folders and their grants, of which any two of three organisations are a quorum."""
    (folder / "owner").mkdir(mode=0o700)
    (folder / "weights.bin").write_bytes(b"weights")
    manifests = {
        name: seal_model(folder / "owner", folder / "weights.bin", folder / name, NOW, segment=1024).digest
        for name in ("base", "tuned")
    }
    world = World()
    world.address = "log"

    def site(name, **terms):
        request = world.modern(manifest=manifests[name], model=name, version=3, software_only=True, **terms)
        approvals = [world.approve(request, approver) for approver in APPROVERS]
        shares = tuple(Share(KEYS[approver].id, ORGANISATIONS[approver], ZERO) for approver in APPROVERS)
        grant = world.grant(request, *approvals, shares=shares)
        return Site(
            grant, folder / name, dict(zip(APPROVERS, APPROVERS, strict=True)), folder, library="pytest"
        )

    base = site("base", egress_bytes_per_day=5000, withheld=("reasoning",), parent_tokens_per_day=900)
    tuned = site(
        "tuned", parent_tokens_per_day=901, retention_days=3, withheld=("logprobs",), not_after=NOW.plus(7200)
    )
    return SimpleNamespace(
        base=base,
        tuned=tuned,
        next_tuned=site("tuned", retention_days=2),
        next=site("base", retention_days=1),
        follower=Follower(world, POLICY),
        world=world,
    )


@pytest.fixture
def hub(log, tmp_path, monkeypatch):
    monkeypatch.setattr("mythos.hub.storage.receipts.LogClient", lambda _address: MemoryLog())
    hub = Hub(Store(tmp_path / "hub.db"), log)

    async def launch(**_):
        hub.engines.append(Engine())
        return hub.engines[-1]

    async def reattach(engine):
        return engine

    monkeypatch.setattr(Instant, "now", lambda: NOW)
    monkeypatch.setattr(sealed, "Engine", SimpleNamespace(launch=launch, reattach=reattach))
    monkeypatch.setattr("mythos.hub.backends.approvers.AsyncPeer", hub.services.peer)
    monkeypatch.setattr("mythos.hub.backends.revocation.FollowingPeer", hub.services.peer)
    with closing(hub.store):
        yield hub


@pytest.mark.parametrize(
    ("change", "holder", "problem"),
    [
        ({"region": "US"}, "host", "region"),
        ({"purpose": "train"}, "host", "another purpose"),
        ({"grant": ZERO}, "host", "grant"),
        ({"region": "JP"}, "owner", "another hub"),
    ],
)
def test_a_grant_must_fit_the_hub_its_purpose_and_its_country(hub, log, change, holder, problem):
    with pytest.raises(GrantError, match=problem):
        require_grant(replace(log.base, **change), log.follower.update(), KEYS[holder].verify_key)


def test_nobody_is_asked_for_a_folder_that_was_not_granted(hub, log):
    with pytest.raises(InputError, match="sealed folder"):
        without_waiting(hub.release(replace(log.base, folder=log.tuned.folder)).open())
    assert hub.services.asked == []


def test_an_adapter_is_served_under_the_strictest_terms_of_both_grants(hub, log):
    release = hub.release(replace(log.base, adapter=log.tuned, region="JP"))
    serving = without_waiting(release.open())
    grants = [str(log.base.grant), str(log.tuned.grant)]

    assert (serving.model, serving.size, serving.until) == ("tuned", 57, NOW.plus(600))
    assert (serving.retention_days, serving.egress, serving.grant_until) == (3, 5000, NOW.plus(7200))
    assert (serving.withheld, serving.parent_tokens) == ({"reasoning", "logprobs"}, 900)
    assert not serving.attested
    assert [serving.lease["grant"], serving.lease["adapterGrant"]] == grants
    assert hub.told("grant") == [(act, grant) for grant in grants for act in ("opened", "lease")]

    [frame] = serving.engine.frames
    assert (frame["alias"], frame["quorums"]) == ("tuned", [[1, 2], [0, 2], [0, 1]])
    assert frame["adapter"][0]["folder"] == str(log.tuned.folder.resolve())
    assert b"adapter key" in Envelope.parse(base64.b64decode(frame["adapter"][0]["request"])).payload

    without_waiting(release.wiped(serving, Ended("stopped", "")))
    assert hub.told("grant") == [("wiped", grant) for grant in grants]
    assert hub.publishes()


@pytest.mark.parametrize(
    ("fault", "code", "waiting", "told"),
    [
        (NetworkError("no answer"), "approvers_away", [B, D], []),
        ("no_share", "approvers_away", [B, D], []),
        ("opens_spent", "opens_spent", [], [("refused", "opens_spent")]),
    ],
)
def test_without_a_ready_quorum_no_opening_is_spent(hub, fault, code, waiting, told):
    hub.services.faults = {(B, "ready"): fault, (D, "ready"): fault}
    release = hub.release()
    for _ in range(2):
        with refused(code):
            without_waiting(release.open())

    assert [absence.approver for absence in release.waiting_for] == waiting
    assert (hub.engines, hub.told("code")) == ([], told)
    assert not hub.publishes()
    assert "release" not in dict(hub.services.asked)

    del hub.services.faults[D, "ready"]
    assert without_waiting(release.open()).lease["approvers"] == [A, D]
    assert release.waiting_for == ()


def test_a_share_counts_only_from_its_approver_and_for_its_request():
    answer = Services().answer(A, "release", b"request")
    require_share(A, answer, b"request")
    for name, request, problem in ((B, b"request", "not signed by"), (A, b"other", "another request")):
        with pytest.raises(HubError, match=problem):
            require_share(name, answer, request)


def test_approvers_who_failed_to_release_are_asked_before_the_others(hub):
    hub.services.faults = {(B, "release"): "stale_request", (D, "release"): "stale_request"}
    for first_asked in ([A, B, D], [B, D]):
        hub.services.asked = []
        with refused("approvers_away"):
            without_waiting(hub.release().open())
        assert [name for step, name in hub.services.asked if step == "release"] == first_asked
    assert [engine.is_closed for engine in hub.engines] == [True, True]


@pytest.mark.parametrize(("lead", "left_out"), [(450, []), (451, [D])])
def test_a_renewal_dated_over_an_eighth_of_the_lease_ahead_is_left_out(hub, lead, left_out):
    hub.services.leads = {D: lead}
    release = hub.release()
    serving = without_waiting(release.renew(without_waiting(release.open())))

    assert (serving.until, serving.lease["until"]) == (NOW.plus(1200), str(NOW.plus(1200)))
    assert hub.told("renewal") == [("opened",), ("lease", 0), ("lease", 1)]
    assert len(serving.engine.frames[-1]["renewals"]) == 3 - len(left_out)
    assert [absence.approver for absence in release.not_renewing] == left_out


@pytest.mark.parametrize("silent", [(B, D), APPROVERS])
def test_a_lease_that_did_not_grow_is_not_logged(hub, silent):
    release = hub.release()
    serving = without_waiting(release.open())
    serving.engine.step = 0
    hub.services.faults = {(name, "renew"): NetworkError("no answer at 10.0.0.7") for name in silent}
    with pytest.raises(NetworkError):
        without_waiting(release.renew(serving))

    assert hub.told() == [("opened",), ("lease",)]
    assert tuple(absence.approver for absence in release.not_renewing) == silent
    assert "10.0.0.7" not in str(release.not_renewing)


@pytest.mark.parametrize(
    ("code", "incidents"), [("revoked", []), ("replaced", []), ("killed", [("incident",)])]
)
def test_a_wipe_is_logged_once_and_with_an_incident_unless_it_was_planned(hub, code, incidents):
    release = hub.release()
    without_waiting(release.wiped(without_waiting(release.open()), Ended(code, "why")))
    without_waiting(hub.release().recover())
    assert hub.told("reason")[2:] == [("wiped", f"{code}: why"), *incidents]


def test_an_engine_that_got_the_weights_and_never_served_is_wiped(hub, log, monkeypatch):
    async def fail(*_):
        raise EngineError("no room", code="out_of_memory")

    monkeypatch.setattr(Engine, "until_ready", fail)
    with refused("out_of_memory"):
        without_waiting(VersionOpener(log.base, hub.release, hub.receipts).open())
    assert hub.told() == [("opened",), ("lease",), ("wiped",), ("incident",)]
    assert json.loads(hub.store.fact("crash"))["code"] == "out_of_memory"


@pytest.mark.parametrize("is_its_own", [True, False])
def test_a_restarted_front_goes_on_only_with_the_engine_of_its_last_request(hub, is_its_own):
    former = hub.release()
    before = without_waiting(former.renew(without_waiting(former.open())))
    before.engine.hello["request"] = before.lease["releaseRequest"] if is_its_own else str(ZERO)
    hub.told()

    release = hub.release(left=before.engine)
    after = without_waiting(release.open())
    assert (after == before, before.engine.is_closed) == (is_its_own, not is_its_own)

    without_waiting(release.renew(after))
    anew = [("wiped",), ("incident",), ("opened",), ("lease", 0), ("lease", 1)]
    assert hub.told("renewal") == ([("lease", 2)] if is_its_own else anew)

    without_waiting(release.wiped(after, Ended("stopped", "")))
    assert hub.told("grant") == [("wiped", after.lease["grant"])]


def test_a_switch_brings_the_new_terms_outlasts_a_restart_and_both_grants_get_the_wipe(hub, log):
    release = hub.release()
    before = without_waiting(release.open())
    old, new = str(log.base.grant), str(log.next.grant)
    hub.store.set_fact("take", new.encode())

    after = without_waiting(asyncio.wait_for(release.watch(before), 60))
    assert (after.engine, after.lease["grant"], after.retention_days) == (before.engine, new, 1)
    assert "replica" not in after.lease
    assert after.lease["releaseRequest"] != before.lease["releaseRequest"]
    assert (hub.store.fact("take"), json.loads(hub.store.fact("taken"))) == (b"", [new, ""])

    without_waiting(release.wiped(after, Ended("stopped", "")))
    assert hub.told("grant")[2:] == [("lease", new), ("wiped", old), ("wiped", new)]
    assert without_waiting(hub.release().open()).lease["grant"] == new


def test_a_switch_to_a_grant_of_other_weights_is_answered_with_its_problem(hub, log):
    hub.store.set_fact("take", str(log.tuned.grant).encode())
    assert without_waiting(hub.release().open()).lease["grant"] == str(log.base.grant)
    assert "no grant of what this hub serves" in json.loads(hub.store.fact("taken"))[1]


def test_a_new_version_takes_over_the_former_name_also_after_a_restart(hub, log):
    async def upgrade():
        opener = VersionOpener(log.base, hub.release, hub.receipts)
        old = await opener.open()
        hub.store.set_fact("next", json.dumps([str(log.tuned.grant), str(log.tuned.folder)]).encode())
        new = await asyncio.wait_for(opener.watch(old), 60)
        await opener.wiped(old, Ended("replaced", ""))
        return new

    new = without_waiting(upgrade())
    assert (new.model, new.former_names, hub.store.fact("next")) == ("tuned", ("base",), b"")
    assert hub.told("grant")[4:] == [("wiped", str(log.base.grant))]
    assert hub.store.fact("crash") is None

    new.engine.hello["request"] = new.lease["releaseRequest"]
    assert without_waiting(VersionOpener(log.base, hub.release, hub.receipts, new.engine).open()) == new

    restarted = without_waiting(VersionOpener(log.base, hub.release, hub.receipts).open())
    assert (restarted.model, restarted.former_names) == ("tuned", ("base",))
    assert hub.told("grant")[0] == ("wiped", str(log.tuned.grant))


def test_only_other_dates_make_a_renewal():
    old = grant_request()
    later = replace(
        old, not_before=NOW, not_after=NOW.plus(9), nonce="cd", replaces=ZERO, determination=WEIGHTS
    )
    assert renewal.has_same_terms(old, replace(later, hub=replace(old.hub, key="a newer key")))
    for term in ("egress_bytes_per_day", "parent_tokens_per_day", "replicas"):
        assert not renewal.has_same_terms(old, replace(later, **{term: 17}))
    for change in (
        {"max_opens": 4},
        {"withheld": ("reasoning",)},
        {"retention_days": 8},
        {"hub": replace(old.hub, country="JP")},
    ):
        assert not renewal.has_same_terms(old, replace(later, **change))


@pytest.mark.parametrize(
    ("passing", "lasting"),
    [
        (NetworkError("no answer"), GrantError("no")),
        (GrantError("too few", code=APPROVERS_AWAY), OSError("full")),
    ],
)
def test_a_renewal_is_tried_again_soon_unless_that_may_spend_an_opening(monkeypatch, passing, lasting):
    clock = SimpleNamespace(now=0)
    monkeypatch.setattr(renewal, "time", SimpleNamespace(monotonic=lambda: clock.now))
    attempts = renewal.RenewalAttempts()
    for pause in (2, 4, 8, 16, 32, 60, 60, 3600):
        attempts.failed(ZERO, lasting if pause == 3600 else passing)
        clock.now += pause - 1
        assert (attempts.is_due(ZERO), attempts.is_due(WEIGHTS)) == (False, True)
        clock.now += 1
        assert attempts.is_due(ZERO)


async def assert_nothing_changes(opener, serving):
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(opener.watch(serving), 3.5)


def test_a_lease_that_all_renewed_need_not_grow(hub):
    release = hub.release()
    serving = without_waiting(release.open())
    serving.engine.step = 0

    assert without_waiting(release.renew(serving)).until == serving.until


def test_the_engine_gets_no_renewals_if_nobody_renewed_the_adapter(hub, log):
    release = hub.release(replace(log.base, adapter=log.tuned))
    serving = without_waiting(release.open())
    answer = hub.services.answer

    def answer_for_the_base(name, step, body):
        if RenewalRequest.of(Envelope.parse(body).statement()).grant == log.tuned.grant:
            raise NetworkError("no answer")
        return answer(name, step, body)

    hub.services.answer = answer_for_the_base
    with pytest.raises(NetworkError):
        without_waiting(release.renew(serving))
    assert len(serving.engine.frames) == 1


@pytest.mark.parametrize("is_in_use", [True, False])
def test_a_switch_to_a_grant_in_use_or_an_unknown_one_spends_no_opening(hub, log, is_in_use):
    release = hub.release(replace(log.base, adapter=log.tuned))
    serving = without_waiting(release.open())
    grant = str(log.tuned.grant if is_in_use else ZERO)
    hub.store.set_fact("take", grant.encode())
    hub.services.asked.clear()

    without_waiting(assert_nothing_changes(release, serving))

    answered, problem = json.loads(hub.store.fact("taken"))
    assert (answered, problem == "") == (grant, is_in_use)
    assert (hub.store.fact("take"), hub.services.asked) == (b"", [])


def test_an_ended_adapter_leaves_its_base_and_a_revoked_base_leaves_nothing(hub, tmp_path):
    log = granted_folders(tmp_path)
    request = log.world.record().act(log.tuned.grant, Grant)[1].request
    expired = replace(request, not_before=NOW.plus(-60), not_after=NOW.plus(-30))
    grant = log.world.grant(expired, *(log.world.approve(expired, name) for name in APPROVERS))
    site = replace(log.base, adapter=replace(log.tuned, grant=grant))
    release = sealed.Release(site, KEYS["host"], log.follower, hub.receipts, renew=False)

    serving = without_waiting(release.open())
    assert (serving.model, serving.engine.frames[0]["adapter"]) == ("base", [])

    hub.store.set_fact("take", str(log.tuned.grant).encode())
    assert without_waiting(release.watch(serving)).code == "replaced"
    assert without_waiting(release.open()).lease["adapterGrant"] == str(log.tuned.grant)

    log.world.revoke(log.base.grant)
    with pytest.raises(GrantError, match="revoked"):
        without_waiting(release.open())


@pytest.mark.parametrize(("code", "is_final"), [("revoked", True), ("no_share", False)])
def test_the_base_opens_alone_only_if_approvers_refuse_the_adapter_for_good(hub, log, code, is_final):
    hub.services.faults["refusing", "ready"] = code
    adapter = replace(log.tuned, approvers=dict.fromkeys(APPROVERS, "refusing"))
    opening = hub.release(replace(log.base, adapter=adapter)).open()

    if is_final:
        assert without_waiting(opening).model == "base"
    else:
        with pytest.raises(HubError, match="too few approvers"):
            without_waiting(opening)


def test_a_grant_that_its_shares_cannot_open_is_refused_with_the_way_out(hub, tmp_path):
    log = granted_folders(tmp_path)
    grant = log.world.record().act(log.base.grant, Grant)[1]
    request = replace(grant.request, required_organisations=(ORGANISATIONS[D],))
    approvals = [log.world.approve(request, name) for name in APPROVERS]
    site = replace(log.base, grant=log.world.grant(request, *approvals, shares=grant.shares[:2]))

    with pytest.raises(GrantError, match=r"holds no share.*mythos sandbox adapt"):
        without_waiting(sealed.Release(site, KEYS["host"], log.follower, hub.receipts).open())


def test_base_and_adapter_switch_their_grants_separately(hub, log):
    release = hub.release(replace(log.base, adapter=log.tuned))
    serving = without_waiting(release.open())
    grants = [str(log.base.grant), str(log.tuned.grant)]

    for part, site in ((1, log.next_tuned), (0, log.next), (1, log.tuned)):
        grants[part] = str(site.grant)
        hub.store.set_fact("take", grants[part].encode())
        serving = without_waiting(asyncio.wait_for(release.watch(serving), 5))

        assert [serving.lease["grant"], serving.lease["adapterGrant"]] == grants
        assert serving.engine.frames[-1]["part"] == part


def test_a_switch_asked_of_a_stopped_hub_holds_for_every_later_start(hub, log):
    hub.store.set_fact("take", str(log.next.grant).encode())

    for _ in range(2):
        assert without_waiting(hub.release().open()).lease["grant"] == str(log.next.grant)
        assert hub.store.fact("take") == b""


@pytest.mark.parametrize("follow", [last_successor, latest_grant])
def test_a_grant_that_is_taken_again_succeeds_all_others(follow):
    first, second, third = grants = [Digest.of(bytes([number])) for number in range(3)]
    successors = {}
    for former, taken in ((first, second), (second, third), (third, first)):
        successors = with_successor(successors, former, taken)

    assert {follow(grant, successors) for grant in grants} == {first}


def queue_version(hub, site):
    hub.store.set_fact("next", json.dumps([str(site.grant), str(site.folder)]).encode())


@pytest.mark.parametrize(
    ("grant", "folder", "problem", "engines"),
    [
        ("base", "base", "", 1),
        ("base", "tuned", "already serves this grant", 1),
        ("tuned", "tuned", "no room for both", 2),
    ],
)
def test_a_version_that_is_not_new_or_does_not_load_leaves_the_old_one_serving(
    hub, log, monkeypatch, grant, folder, problem, engines
):
    site = replace(getattr(log, grant), folder=getattr(log, folder).folder)

    async def fail(*_):
        raise EngineError("too large", code="out_of_memory")

    async def upgrade():
        opener = VersionOpener(log.base, hub.release, hub.receipts)
        old = await opener.open()
        monkeypatch.setattr(Engine, "until_ready", fail)
        queue_version(hub, site)
        await assert_nothing_changes(opener, old)
        await opener.close()

    without_waiting(upgrade())

    answered, reason = json.loads(hub.store.fact("taken"))
    assert (answered, bool(reason), hub.store.fact("next")) == (str(site.grant), bool(problem), b"")
    assert problem in reason
    assert (len(hub.engines), hub.engines[0].is_closed) == (engines, False)


@pytest.mark.parametrize("is_stopped", [True, False])
def test_a_version_that_got_ready_unwatched_serves_next_or_is_wiped_at_a_stop(
    hub, log, monkeypatch, is_stopped
):
    async def upgrade():
        opener = VersionOpener(log.base, hub.release, hub.receipts)
        old = await opener.open()
        monkeypatch.setattr(Engine, "until_ready", lambda *_: asyncio.sleep(5))
        queue_version(hub, log.tuned)
        await assert_nothing_changes(opener, old)
        assert json.loads(hub.store.fact("coming"))

        await asyncio.sleep(10)
        if not is_stopped:
            assert (await opener.open()).model == "tuned"
        await opener.close()

    without_waiting(upgrade())

    assert [engine.is_closed for engine in hub.engines] == [False, is_stopped]
    assert (("wiped", str(log.tuned.grant)) in hub.told("grant")) == is_stopped
    assert bool(hub.store.fact("next")) == is_stopped


def test_the_opener_of_versions_names_the_approvers_who_are_missing(hub, log):
    opener = VersionOpener(log.base, hub.release, hub.receipts)
    assert (opener.loading, opener.waiting_for, opener.not_renewing) == (None, (), ())

    hub.services.faults = {(B, "ready"): "no_share", (D, "ready"): "no_share"}
    with refused("approvers_away"):
        without_waiting(opener.open())
    assert [absence.approver for absence in opener.waiting_for] == [B, D]

    hub.services.faults = {(A, "renew"): NetworkError("no answer")}
    assert without_waiting(opener.renew(without_waiting(opener.open()))).lease["renewal"] == 1
    assert [absence.approver for absence in opener.not_renewing] == [A]


@pytest.mark.parametrize(
    ("status", "code", "expected"),
    [
        (403, "revoked", (GrantError, "revoked", "rule")),
        (503, "network", (HubError, "log", "there: no")),
        (500, "disk_full", (HubError, "disk_full", "rule at there")),
    ],
)
def test_only_the_status_403_is_an_approvers_refusal(status, code, expected):
    error = error_in(status, json.dumps({"message": "no", "found": "rule", "code": code}).encode(), "there")

    assert (type(error), error.code, error.found) == expected


@pytest.mark.parametrize(
    "page", [b"<html>", b"[]", b"{}", b'{"approver": 1, "nonce": 1}', b'{"approver": "other+1", "nonce": ""}']
)
def test_another_page_passes_for_no_answer_of_a_release_service(page):
    with pytest.raises(HubError, match="not the release service"):
        require_identity(A, page)
    with pytest.raises(HubError, match="no nonce"):
        read_nonce(page)
    with pytest.raises(HubError, match="answer is no"):
        require_share(A, page, b"request")


def test_a_nonce_is_at_most_256_ascii_characters():
    assert read_nonce(json.dumps({"nonce": "n" * 256}).encode()) == "n" * 256
    for nonce in ("n" * 257, "é"):
        with pytest.raises(HubError, match="no nonce"):
            read_nonce(json.dumps({"nonce": nonce}).encode())


@pytest.mark.parametrize("change", [{"grant": WEIGHTS}, {"release_request": WEIGHTS}, {"renewal": 2}])
def test_a_renewal_counts_only_for_its_grant_release_and_number(change):
    asked = Renewal(ZERO, ZERO, str(KEYS[A].verify_key), 1, NOW.plus(60), NOW)
    answer = sign_message(replace(asked, **change), WEIGHTS, KEYS[A])

    with pytest.raises(HubError, match="another request"):
        require_renewal(A, answer, asked)


def test_a_hub_takes_the_newest_renewal_unasked_once_its_shares_arrive(hub, log, monkeypatch):
    clock = SimpleNamespace(now=0)
    monkeypatch.setattr(renewal, "time", SimpleNamespace(monotonic=lambda: clock.now))
    _, model = log.follower.update().act(log.base.grant, Grant)
    world = World()
    world.address = "log"
    request = world.modern(manifest=model.request.manifest, model="base", version=3, software_only=True)

    def grant(**changes):
        changed = replace(request, **changes)
        return world.grant(
            changed, *(world.approve(changed, name) for name in APPROVERS), shares=model.shares
        )

    site = replace(log.base, grant=grant())
    follower = Follower(world, POLICY)
    release = sealed.Release(site, KEYS["host"], follower, hub.receipts, renew=False)
    serving = without_waiting(release.open())
    newest = grant(replaces=grant(replaces=site.grant))
    follower.update()

    for faults in ({(name, "ready"): "no_share" for name in APPROVERS}, {}):
        hub.services.faults = faults
        without_waiting(assert_nothing_changes(release, serving))
        assert release.waiting_for == ()

    clock.now = 2
    assert without_waiting(asyncio.wait_for(release.watch(serving), 5)).lease["grant"] == str(newest)

    grant(replaces=newest, retention_days=1)
    assert renewal.renewal_of(newest, world.record()) is None


@pytest.mark.parametrize("part", ["base", "tuned"])
def test_the_revocation_of_either_grant_ends_an_engine_with_an_adapter(hub, tmp_path, part):
    log = hub.log = granted_folders(tmp_path)
    release = hub.release(replace(log.base, adapter=log.tuned))
    serving = without_waiting(release.open())

    log.world.revoke(getattr(log, part).grant)

    assert without_waiting(asyncio.wait_for(release.watch(serving), 5)) == Ended("revoked", "contract ended")


def journal_after_end(hub, code, *, is_empty):
    """Return what is logged when an engine has ended, and when the hub then starts again."""
    journal = EngineJournal(hub.receipts, "host", 0, "")
    engine = SimpleNamespace(wait_until_empty=lambda: asyncio.sleep(0, is_empty))

    async def live():
        await journal.record_release([OpenGrant(ZERO, Subject("m", WEIGHTS))], engine)
        if code:
            await journal.log_end(engine, Ended(code, "why"))
        await journal.recover(ZERO)

    without_waiting(live())
    return [act for (act,) in hub.told()]


@pytest.mark.parametrize("code", ["stopped", "replaced", "lease_ended", "grant_ended", "revoked"])
def test_a_planned_end_is_a_wipe_if_no_process_is_left_and_else_an_incident(hub, code):
    assert journal_after_end(hub, code, is_empty=True) == ["wiped"]
    assert journal_after_end(hub, code, is_empty=False) == ["incident"]


@pytest.mark.parametrize("code", ["killed", None])
def test_the_crash_of_an_engine_or_its_hub_is_a_wipe_and_an_incident(hub, code):
    assert journal_after_end(hub, code, is_empty=True) == ["wiped", "incident"]
