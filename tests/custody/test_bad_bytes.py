"""One party answers with bad bytes: late, cut off, endless, garbled, repeated, or a web page with any status.

The party is the log or an approver, behind a `Relay`. The others reach it with the product's own HTTP clients.
`revoke`, `trust sign`, the release services, the hub's calls to them and the engine's lease are the real ones,
on a clock that the test moves. `test_bad_bytes_commands.py` does the same with whole processes.

1. Bad bytes cause refusals, and never another exception.
2. A revocation is stored before the revoker sends a byte, and is of the kind that `grant approve` announced.
3. No lease runs past the printed time. For a binding revocation, every other service goes on renewing.
4. A hub that does not need the party starts with one opening, and keeps its lease.
5. The ministry's veto ends only if the ministry was told so when it signed.
"""

import asyncio
import contextlib
import json
import logging
import random
import secrets
import threading
from dataclasses import dataclass, replace
from urllib.parse import parse_qsl, urlsplit

import pytest

from mythos._base import http
from mythos._base.http import Peer
from mythos._base.http_async import AsyncPeer
from mythos.custody import EngineRelease, sign_message
from mythos.custody.grant import check
from mythos.custody.messages import Renewal
from mythos.errors import CustodyError, MythosError
from mythos.evidence.client import LogClient, refusal
from mythos.evidence.merkle import leaf_hash, pack, root, unpack
from mythos.evidence.note import Checkpoint, encode64
from mythos.evidence.statement import Envelope
from mythos.hub.backends import approvers, revocation
from mythos.hub.backends.release_client import ReleaseClient
from mythos.hub.backends.site import Site
from mythos.operations import trust
from mythos.operations.grants import lifecycle
from mythos.operations.trust import changes as trust_changes
from mythos.operations.trust import roots

from .defects import Edit, put_back
from .parties import APPROVERS, HEAD_AGE, LEASE, START, Link, stage
from .relay import FAULTS, Relay

KINDS = {"spare": "advisory", "required": "binding", "veto": "binding", "one of two": "binding"}
"""The ministry's place in a deployment, and the kind of its revocation."""

FAULTY = ("log", "auditor", "approver-a")
ROUTES = {"log": ("/v1/entries", "/v1/append"), "approver": ("/v1/release", "/v1/renew")}
"""A fault can be kept to one of these, so that it is reached after the exchanges before it went well."""

STEPS = ("time_passes", "time_passes", "hub_restarts", "services_restart", "ministry_revokes", "root_changes")
refusable = contextlib.suppress(MythosError)


@dataclass
class Deployment:
    """A founded estate that sequences copy.

    Attributes:
        unpublished: a trust root that everybody signed, and whose version another root then took.
    """

    model: object
    grant: object
    holders: tuple
    announced_kind: str
    unpublished: bytes


def found(made, place):
    estate = made.estate(auditor=True)
    owner = estate.party("owner")

    draft = estate.folder / "kept.json"
    trust_changes.Draft(trust_changes.begin(owner)).write(draft)
    for name in ("owner", "approver-b"):
        kept = trust.sign(estate.party(name), draft, out=draft.with_suffix(".dsse"))

    veto = ("Ministry",) if place == "veto" else ()
    estate.now = estate.now.plus(1)
    estate.change(lambda root: trust_changes.Draft(replace(root, veto=veto)))

    holders = APPROVERS[:2] if place == "one of two" else APPROVERS
    required = ("Ministry",) if place in {"required", "veto"} else ()
    request = estate.request(days=30, opens=20, required=required)
    shown = {name: estate.approve(name, request) for name in holders}
    grant = estate.issue(request)

    announced_kind = "binding" if "will be binding" in shown["approver-b"] else "advisory"
    return Deployment(made.set_aside(), grant, holders, announced_kind, kept.envelope.to_bytes())


class Sequence:
    """A hub that serves, one party behind the relay, and what happens from then on."""

    def __init__(self, world, number):
        self.world = world
        self.chance = random.Random(number)
        self.place = self.chance.choice(list(KINDS))
        self.faulty = self.chance.choice(FAULTY)
        self.deployment = world.deployments[self.place]

        self.promise = None
        self.others_lie = False
        self.shown_history = None
        self.facts = {}
        self.lease = None

    def play(self):
        world = self.world
        with world.lock:
            world.sequence = self
            self.estate = world.stage.copy_of(self.deployment.model)
        self.granted = check(self.deployment.grant, self._record(), self.estate.now)
        world.relay.mend()
        world.is_faulty = False
        assert self._start_hub()

        faults = self.chance.sample(FAULTS, self.chance.randint(1, 3))
        route = self.chance.choice(("", "", *ROUTES["log" if self.faulty == "log" else "approver"]))
        world.relay.spoil(faults, self.chance.random(), self.chance.choice((0.3, 0.6, 1.0)), route)
        world.is_faulty = True
        if not self._needs_faulty_party:
            self.hub_restarts()
        for step in self.chance.choices(STEPS, k=self.chance.randint(2, 5)):
            getattr(self, step)()

        if self.promise:
            for _ in range(3):
                self.time_passes(LEASE / 2 - 1)

    @property
    def _needs_faulty_party(self):
        return self.faulty == "log" or (self.faulty == "approver-a" and self.place == "one of two")

    def _record(self):
        return self.estate.party("host").follower(Link(self.estate.network, "")).update()

    # --- the steps

    def time_passes(self, seconds=None):
        for service in self.estate.services.values():
            with refusable:
                service.catch_up()
        self.estate.now = self.estate.now.plus(seconds or self.chance.choice((60, HEAD_AGE - 60)))
        if self.lease is None or self.lease.until <= self.estate.now:
            return

        self.renewal += 1
        replies = self.world.run(
            self.hub.request_renewals(self.part, self.renewal, self.estate.now, self.lease.until)
        )
        renewals = list(replies.answers.values())
        if self.others_lie:
            renewals += [self._false_renewal(name) for name in APPROVERS if name != "approver-b"]
        with refusable:
            self.lease = self.lease.renewed_by_any(renewals, self.estate.now.since(START))

        if self.promise:
            assert self.lease.until <= self.promise, "3: a lease runs past the printed time"
        elif not self._needs_faulty_party:
            assert self.lease.until == self.estate.now.plus(LEASE), "4: the lease is not renewed"

    def hub_restarts(self):
        openings = len(self._record().opens(self.deployment.grant))
        has_started = self._start_hub()

        if self.promise:
            assert not has_started or self.lease.until <= self.promise, "3: a new lease outlasts the promise"
        elif not self._needs_faulty_party:
            assert has_started, f"4: the hub does not start: {self.failure}"
            assert len(self._record().opens(self.deployment.grant)) == openings + 1, "4: it spends openings"
            assert not self.world.run(self._presence_ends_the_engine()), "4: a refusal ends the engine"

    def services_restart(self):
        for name in APPROVERS:
            self.estate.restart(name)

    def ministry_revokes(self):
        folder = self.estate.party("approver-b").home.path / "revocations"
        was_stored = []
        self.world.on_request = lambda: was_stored.append(any(folder.glob("*.dsse")))
        try:
            tell = self.chance.sample(APPROVERS, self.chance.randint(0, 3))
            result = self.estate.revoke("approver-b", self.deployment.grant, tell=tell)
        finally:
            self.world.on_request = lambda: None

        kind = result.to_dict()["kind"]
        assert all(was_stored), "2: the revoker used the network first"
        assert kind == KINDS[self.place], f"2: the revocation is {kind}"
        could_be_outvoted = self.place == "one of two"  # Nobody knew that the third would not approve.
        assert kind == self.deployment.announced_kind or could_be_outvoted, "2: another kind was announced"

        self.others_lie = result.binding
        self.promise = min(result.readable_until, self.promise or result.readable_until)
        assert self.lease is None or self.lease.until <= self.promise, "3: the lease outlasts the promise"

    def root_changes(self):
        """The owner asks for a root without a veto. If it runs the faulty log, it shows a false history."""
        log = self.estate.network.log
        had_veto = bool(log.trust.veto)
        current = self._record().root
        draft = replace(current, version=current.version + 1, veto=(), issued_at=self.estate.now)
        signed = self.estate.folder / f"{secrets.token_hex(4)}.dsse"
        owner_keys = roots._keys_for_roots(self.estate.party("owner"), None, None)

        statement = self.chance.choice((draft.statement(), roots._statement_of(draft, log.trust)))
        signed.write_bytes(Envelope.sign(statement, *owner_keys).to_bytes())
        if self.faulty == "log":
            logged = log.entries(0, log.size)
            versions = [entry for entry in logged if Envelope.parse(entry).statement().act == "trust-root"]
            self.shown_history = [*versions[:2], self.deployment.unpublished]

        self.world.said.clear()
        with refusable:
            trust.sign(self.estate.party("approver-b"), signed)
        self.shown_history = None

        with refusable, self.world.lock:
            log.append([signed.read_bytes()])
        was_told = any("YOU LOSE: Ministry no longer has a veto" in line for line in self.world.said)
        assert log.trust.veto or not had_veto or was_told, "5: the veto has ended unannounced"

    # --- the hub

    async def fact(self, name):
        return self.facts.get(name)

    async def post(self, statements, **facts):
        for statement in statements:  # What the hub logs of a refusal must fit into an entry.
            Envelope.parse(Envelope.sign(statement, self.estate.party("host").key).to_bytes())
        self.facts |= facts

    def _start_hub(self):
        estate = self.estate
        addresses = {name: name for name in self.deployment.holders}
        site = Site(self.deployment.grant, estate.folder / "sealed", addresses, estate.folder)
        hub = ReleaseClient(estate.party("host").key, None, self)
        engine = EngineRelease(lambda: estate.now.since(START))

        try:
            ready = self.world.run(hub.ready_approvers(site, self.granted))
            part = self.world.run(hub.request_release(site, self.granted, ready, engine.public, estate.now))
            manifest = (site.folder / "seal.json").read_bytes()
            answers = list(part.answers.values())
            _, self.lease = engine.combine(
                answers, request=part.signed_request, manifest=manifest, quorums=part.smaller_quorums()
            )
        except MythosError as error:
            self.failure = error
            return False

        self.hub = hub
        self.part = part
        self.renewal = 0
        return True

    async def _presence_ends_the_engine(self):
        """Hold the hub's presence at the faulty party for a while. The others accept it."""
        if self.faulty not in self.deployment.holders:
            return False

        addresses = dict.fromkeys(self.deployment.holders, "unix:/nonexistent")
        addresses[self.faulty] = self.world.relay.address
        part = replace(self.part, site=replace(self.part.site, approvers=addresses))
        enough = self.world.hub_requests + 20

        presence = asyncio.create_task(self.hub.stay_present(part))
        while not presence.done() and self.world.hub_requests <= enough:
            await asyncio.sleep(0.002)

        presence.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            return await presence
        return False

    def _false_renewal(self, name):
        key = self.estate.party(name).key
        now = self.estate.now
        number = self.renewal + 1000
        renewal = Renewal(
            self.lease.grant, self.part.release_request, str(key.verify_key), number, now.plus(LEASE), now
        )
        return sign_message(renewal, self.part.release_request, key)

    # --- the faulty party, as it would answer by itself

    def answer_as_log(self, request):
        network = self.estate.network
        query = dict(parse_qsl(urlsplit(request.path).query))
        history = self.shown_history

        match request.route:
            case "/checkpoint" if history:
                key = network.log.key
                return str(
                    Checkpoint(key.name, len(history), root(map(leaf_hash, history))).sign(key)
                ).encode()
            case "/v1/entries" if history:
                return pack(history[int(query["start"]) : int(query["end"])])
            case "/checkpoint":
                return network.checkpoint(query["state"]).encode()
            case "/wait":
                return network.wait(int(query["size"])).encode()
            case "/v1/entries":
                return pack(network.entries(int(query["start"]), int(query["end"])))
            case "/v1/consistency":
                hashes = network.consistency(int(query["old"]), int(query["size"]))
                return json.dumps({"hashes": list(map(encode64, hashes))}).encode()
            case "/v1/append":
                places = network.append(unpack(request.body))
                leaves = [encode64(place.leaf_hash) for place in places]
                return json.dumps(
                    {"first": places[0].index, "leafHashes": leaves, "size": places[0].size}
                ).encode()
        return b""

    def answer_as_approver(self, name, route, body):
        service = self.estate.services[name]
        if route == "/v1/status":
            return json.dumps({"approver": service.key.id}).encode()

        routes = {"ready": service.readiness, "release": service.release, "renew": service.renew}
        return (routes | {"revoke": service.revoke}).get(route.removeprefix("/v1/"), lambda _: b"")(body)


class World:
    """What all sequences share: the stage, the founded deployments, the relay and an event loop."""

    def __init__(self, made):
        self.stage = made
        self.deployments = {place: found(made, place) for place in KINDS}
        self.relay = Relay(self._upstream)
        self.loop = asyncio.new_event_loop()
        self.run = self.loop.run_until_complete
        self.lock = threading.RLock()
        self.said = []
        self.on_request = lambda: None
        self.sequence = None
        self.is_faulty = False
        self.hub_requests = 0

    def patience(self, path):
        """Return how long to wait for the relay. Bad bytes must arrive, however busy this process is."""
        return 0.03 if self.relay.will_stall(path) else 3.0

    def is_behind_the_relay(self, name):
        return self.is_faulty and name == self.sequence.faulty

    def _upstream(self, request):
        sequence = self.sequence
        try:
            with self.lock:
                if sequence.faulty == "log":
                    return 200, sequence.answer_as_log(request)
                return 200, sequence.answer_as_approver(sequence.faulty, request.route, request.body)
        except Exception as error:  # A late request can also meet an estate that is gone.
            problem = error if isinstance(error, MythosError) else MythosError(repr(error))
            return 403 if isinstance(error, CustodyError) else 503, json.dumps(refusal(problem)).encode()

    def breach(self, numbers):
        """Play these sequences. Describe the first that breaks a property, or return None."""
        for number in numbers:
            sequence = Sequence(self, number)
            try:
                sequence.play()
            except AssertionError as error:
                return f"{error} (sequence {number}: {sequence.faulty} is faulty, {sequence.place})"
        return None


class LogLink:
    """A party's connection to the log: the real client while the log is behind the relay."""

    def __init__(self, world, address):
        self.world = world
        self.address = address

    def __getattr__(self, name):
        if self.world.is_behind_the_relay("log"):
            return getattr(LogClient(self.world.relay.address, direct=True), name)
        return getattr(Link(self.world.stage.current.network, self.address), name)

    def another(self):
        return self

    def __enter__(self):
        return self

    def __exit__(self, *_):
        pass


@pytest.fixture(scope="module")
def world():
    with stage() as made, pytest.MonkeyPatch.context() as patch:
        world = World(made)
        real_post = approvers._post
        real_request = Peer.request
        real_hub_request = AsyncPeer.request

        async def post(name, path, message):
            if world.is_behind_the_relay(name):
                return await real_post(world.relay.address, path, message)
            try:
                with world.lock if world.sequence.faulty != "log" else contextlib.nullcontext():
                    return world.sequence.answer_as_approver(name, path, message)
            except MythosError as error:
                status = 403 if isinstance(error, CustodyError) else 503
                raise approvers.approver_answers.error_in(status, json.dumps(refusal(error)), name) from error

        def peer(name, **options):
            if world.is_behind_the_relay(name):
                return Peer(world.relay.address, direct=True)
            return made.current.network.peer(name, **options)

        def impatient_request(self, method, path, *body, **options):
            world.on_request()
            with contextlib.closing(self):
                return real_request(self, method, path, *body, **options | {"timeout": world.patience(path)})

        async def impatient_hub_request(self, method, path, body, **options):
            world.hub_requests += self.address == world.relay.address
            return await real_hub_request(
                self, method, path, body, **options | {"seconds": world.patience(path)}
            )

        listener = logging.Handler()
        listener.emit = lambda record: world.said.append(record.getMessage())
        patch.setattr(roots._LOG, "handlers", [listener])
        patch.setattr(roots._LOG, "isEnabledFor", lambda _level: True)
        for logger in ("mythos.hub", "mythos.custody.record"):
            patch.setattr(logging.getLogger(logger), "disabled", True)

        patch.setenv("NO_PROXY", "127.0.0.1")
        patch.setattr("mythos.home.party.LogClient", lambda address, **_: LogLink(world, address))
        patch.setattr(lifecycle, "Peer", peer)
        patch.setattr(Peer, "request", impatient_request)
        patch.setattr(http, "MAX_ANSWER", 1 << 20)
        patch.setattr(approvers, "_post", post)
        patch.setattr(AsyncPeer, "request", impatient_hub_request)
        patch.setattr(approvers, "_KEEP_SECONDS", 0)
        patch.setattr(revocation, "_BACKOFF", (0.002,))
        with world.relay, contextlib.closing(world.loop):
            yield world


def test_bad_bytes_break_nothing_in_a_few_sequences(world):
    assert world.breach(range(30)) is None
    assert world.relay.spoilt > 50


@pytest.mark.soak
@pytest.mark.parametrize("first", range(0, 1000, 100))
def test_bad_bytes_break_nothing_in_a_thousand_sequences(world, first):
    assert world.breach(range(first, first + 100)) is None


DEFECTS = {
    "revoke reads the log first": (
        "2",
        {
            "mythos.operations.revocation.delivery.revoke": Edit(
                "view = party.follower(client)", "view = party.follower(client); read_log_or_cache(view)"
            )
        },
    ),
    "a signer believes the log's history": (
        "5",
        {
            "mythos.operations.trust.history.stored_history": lambda _: roots.RootHistory(),
            "mythos.operations.trust.roots._require_predecessor": lambda *_: None,
        },
    ),
    "any answer with the status 200 is a share": (
        "4",
        {
            "mythos.hub.backends.approver_answers.require_share": lambda *_: None,
            "mythos.hub.backends.release_client.ReleasedPart.smaller_quorums": lambda _: [],
        },
    ),
    "one refusal ends the engine": (
        "4",
        {
            "mythos.hub.backends.release_client.announce_presence": Edit(
                "if not suffice(approvers.keys() - refusing):", "if refusing:"
            )
        },
    ),
}
"""Defects that Mythos has had: the number of the property that each breaks, and how to put it back."""


@pytest.mark.soak
@pytest.mark.parametrize("defect", DEFECTS)
def test_the_search_finds_a_defect_that_is_put_back(world, defect, monkeypatch):
    broken, replacements = DEFECTS[defect]
    put_back(replacements, monkeypatch)

    # The fourth property is only about a party that the hub does not need.
    numbers = [n for n in range(1000) if broken != "4" or not Sequence(world, n)._needs_faulty_party]
    assert (world.breach(numbers) or "no breach").startswith(f"{broken}: ")
