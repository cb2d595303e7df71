"""What one faulty party can do, as SECURITY.md lists it, searched by a state machine.

In each sequence at most one party is faulty. It signs anything with its own keys, repeats, withholds and reorders
messages, sets its clock, and restarts from an older disk. Meanwhile honest services go down, lose the log and
restart. The honest ministry may change its key, restore its home, or run a service that lags behind that home.
The release services, `revoke`, the hub's calls to the services and the engine's custodian are the real
ones. The host is never trusted to stop by itself: it goes on asking for renewals and shares after a revocation.

1. Nothing is readable after the time that `revoke` printed: no lease runs, and no quorum of shares is completed.
2. Once the fault ends, the hub serves again without a new grant, unless somebody who may has ended the grant, or
   its openings were spent. Waiting spends none.
3. Nobody but the log keeps an honest party from revoking.
4. The host gets no more openings than were granted.
5. No organisation loses its key sooner than the notice period that it agreed to.

The machine keeps its own account of all this. No rule knows of a particular defect. `swarm` draws the sequences.
"""

import asyncio
import contextlib
import functools
import itertools
import json
import pkgutil
import random
import re
import secrets
import shutil
from dataclasses import dataclass, replace

import pytest

from mythos.custody import (
    EngineRelease,
    ReleaseRequest,
    RenewalRequest,
    read_manifest,
    sign_message,
)
from mythos.custody import approver as approver_module
from mythos.custody.grant import check, has_ended
from mythos.custody.messages import Renewal
from mythos.custody.presence import PresenceMessage
from mythos.custody.release import ReleaseDecision, answer, share_binding
from mythos.engines import custodian
from mythos.errors import CustodyError, HubError, MythosError, NetworkError
from mythos.evidence.estate import Holder, with_successor, with_witness
from mythos.evidence.grants import WitnessedTime
from mythos.evidence.note import COSIGNATURE, Checkpoint, Note, SigningKey, encode64
from mythos.evidence.predicates import Notice, Refused, Release, Revocation, Signed
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.trust import Trust
from mythos.home.keys import own_keys
from mythos.hub.backends import approvers
from mythos.operations import trust
from mythos.operations.keys import rotate as rotate_key
from mythos.operations.trust import changes as trust_changes
from mythos.units import Digest, Instant

from .defects import Edit, put_back
from .faulty_log import Connection, Logs, Witness
from .forger import DECADE, forge_answers, release_frame
from .parties import APPROVERS, HEAD_AGE, LEASE, NOTICE, START, stage
from .swarm import Fixed, Rules, shortened

OPENS = 4
READERS = ("owner", *APPROVERS)


@dataclass(frozen=True)
class Shape:
    """A deployment: who holds a share, who may revoke, and the witnesses besides the owner's and an observatory's."""

    holders: tuple[str, ...]
    approvers_revoke: bool
    witnesses: tuple[str, ...]


SHAPES = (
    Shape(APPROVERS[:2], approvers_revoke=True, witnesses=("Operator",)),
    Shape(APPROVERS[:2], approvers_revoke=True, witnesses=("Operator", "Observatory")),
    Shape(APPROVERS[:2], approvers_revoke=False, witnesses=("Operator", "Auditor")),
    Shape(APPROVERS, approvers_revoke=True, witnesses=("Operator", "Auditor")),
    Shape(APPROVERS, approvers_revoke=False, witnesses=("Operator", "Auditor", "Ministry")),
)
FAULTY = ("log", "host", "auditor", "owner", "approver-b", "witness", "stranger", None)
"""The host includes its API server. A stranger has no key, and only reaches the log."""
WITNESS_OF = {
    "log": "owner-witness",
    "witness": "witness",
    "host": "operator-witness",
    "auditor": "auditor-witness",
}
"""The witness that is faulty together with a party."""


def subsets(names):
    return tuple(chosen for size in range(len(names) + 1) for chosen in itertools.combinations(names, size))


def mostly(usual, others):
    """Return choices of which two in three are the usual one."""
    return (*[usual] * (2 * len(others)), *others)


ANY_PARTY = FAULTY[:-1]
SERVICES = Fixed(mostly(APPROVERS, subsets(APPROVERS)[1:-1]))
VICTIMS = Fixed(mostly(APPROVERS, subsets(READERS)[1:]))
"""A fault has the most effect if it hits all services, and the same ones each time."""

RECENT = range(12)
YES_OR_NO = (True, False)
USUALLY = (True, True, True, False)
SELDOM = (True, False, False, False)
SOURCES = subsets(("services", "own keys", "earlier"))[1:]
KINDS = ("revocation", "release", "refused", "approval", "grant", "determination", "seal")
CHANGES = {
    "none": lambda value: value,
    "other spelling": lambda value: (
        value.replace("Z", ".000Z").upper() if isinstance(value, str) else str(value)
    ),
    "other value": lambda value: str(Digest.of(b"other")) if isinstance(value, str) else 0,
    "other type": lambda value: [value],
    "null": lambda _: None,
}
refusable = contextlib.suppress(MythosError)
rule = Rules()
mishap = Rules()
WITH_MISHAPS = 1000
"""The sequences from this number on also have the ministry's mishaps, and its revocation."""


@dataclass(eq=False)
class Engine:
    """A real custodian, and the time at which its timer ends the process."""

    custodian: custodian.ServingCustodian
    request: bytes
    deadline: Instant


class OneFaultyParty:
    """A deployment whose hub serves, and everything that can happen to it from then on."""

    def __init__(self, deployments, faulty, shape):
        self.deployments = deployments
        self.shape = shape
        self.faulty = None  # until the hub serves

        self.engine = None
        self.renewal = 0
        self.facts = {}  # the hub's database
        self.lying = False
        self.announcements = []

        self.shares = {}  # the answers to each release request, by approver
        self.renewals = []
        self.spent = set()  # the release requests that may have cost an opening
        self.ended = False
        self.revoker = None
        self.promise = None
        self.binding_promise = None
        self.root = deployments.roots[shape]
        self.first_unsigned_root = None
        self.has_approved = False
        self.have_joined = False
        self._begin(faulty)

    def _begin(self, faulty):
        shape = self.shape
        self.model, self.granted, keys = self.deployments.founded[shape]
        self.grant = self.granted.leaf
        self.estate = self.deployments.stage.copy_of(self.model)
        self.logs = self.estate.logs = Logs(self.estate, [Witness(key) for key in keys])
        self.estate.route = self._call
        self.hub_key = self.estate.party("host").key
        self.first_size = self.logs.main.log.size
        assert self._start_hub()

        self.faulty = faulty
        self.has_approved = faulty in shape.holders
        self.logs.faulty = faulty == "log"
        self.own_witnesses = [
            witness for witness in self.logs.witnesses if witness.key.name == WITNESS_OF.get(faulty)
        ]
        for witness in self.own_witnesses:
            witness.faulty = True

    # --- what honest parties do, and what happens to them

    @rule(seconds=(60, 240, HEAD_AGE - 60, LEASE + 600))
    def time_passes(self, seconds):
        self._catch_up()
        self.estate.now = self.estate.now.plus(seconds)
        self.logs.publish()
        self._enact()
        self._host_tries_everything()

    @rule(times=(1, OPENS))
    def hub_restarts(self, times):
        """Restart the hub, and again while it does not serve."""
        self.engine = None
        for _ in range(times):
            if self._start_hub():
                break

    @rule(name=("owner", "owner", "approver-b"), tell=mostly((), subsets(APPROVERS)[1:]))
    def revokes(self, name, tell):
        self._revoke(name, tell)
        self._catch_up()

    def _catch_up(self):
        """Let the services do what they do every few seconds. A repeated `revoke` may then print an earlier time."""
        for service in self.estate.services.values():
            with refusable:
                service.catch_up()
        if self.revoker:
            self._revoke(self.revoker, ())

    def _revoke(self, name, tell):
        may_revoke = name == "owner" or self.shape.approvers_revoke
        if name == self.faulty or not may_revoke or self._ministry_lost_its_key():
            return

        self.ended = True
        try:
            result = self.estate.revoke(name, self.grant, tell=tell)
        except MythosError as error:
            if self.faulty == "log" or name in self.logs.cut_off:
                return
            raise AssertionError(f"3: {name} cannot revoke: {error}") from error

        printed = result.readable_until
        if result.binding and name == "approver-b":
            self.binding_promise = min(printed, self.binding_promise or printed)

        self.revoker = name
        self.promise = min(printed, self.promise or printed)
        self._nothing_outlasts_the_promise()

    @rule(names=SERVICES)
    def services_restart(self, names):
        for name in sorted(names):
            self.estate.restart(name)

    @rule(name=APPROVERS)
    def service_goes_down(self, name):
        self.estate.services.pop(name, None)

    @rule(names=subsets(READERS))
    def links_to_the_log_fail(self, names):
        """Not beside a faulty holder of a share: see `test_revoke_believes_an_approver_that_says_it_has_stopped`."""
        if self.faulty not in self.shape.holders:
            self.logs.cut_off = set(names)

    @rule(count=(1, 2, 2))
    def witnesses_join(self, count):
        """All organisations agree to add witnesses of further organisations."""
        if self.faulty == "owner" or self.have_joined:
            return

        current = self.root
        root = replace(current, version=current.version + 1)
        for number in range(count):
            key = SigningKey(f"newcomer-{number}", secrets.token_bytes(32), COSIGNATURE)
            root = with_witness(root, key.verify_key, key.name, version=root.version, now=self.estate.now)
            self.logs.add_witness(key)

        signers = [*self._root_signers(), self.estate.party("approver-b").key]
        self._connection().append([Envelope.sign(root.statement(), *signers).to_bytes()])
        self.have_joined = True
        self.root = root

    # --- what happens to an honest ministry

    @mishap()
    def ministry_changes_its_key(self):
        if self.faulty == "owner" or self.have_joined:  # A further root would end the handover unchecked.
            return

        ministry = self.estate.party("approver-b")
        old_key = ministry.key
        rotate_key(ministry, "approver-b")
        draft = replace(self.root, version=self.root.version + 1)
        self.root = trust_changes.rotate(ministry, draft, "approver-b", [self.estate.card("approver-b")]).root

        signers = [*self._root_signers(), old_key, ministry.key]
        self._connection().append([Envelope.sign(self.root.statement(), *signers).to_bytes()])
        with refusable:
            ministry.follower(own=False).update()

    @mishap()
    def ministrys_service_lags_behind_its_home(self):
        """The log shows the service nothing new until it restarts, while the ministry's commands read on."""
        if self.faulty in self.shape.holders:  # See `links_to_the_log_fail`.
            return

        self.estate.restart("approver-b", log="lagging service")
        with refusable:
            self.estate.services["approver-b"].catch_up()
        self.logs.freeze(["lagging service"], 0)

    @mishap()
    def ministry_restores_its_home(self):
        """It has its keys, repeats its revocation as `restore` says, and has forgotten those of others."""
        home = self.estate.party("approver-b").home.path
        lost = home.rename(home.with_name(secrets.token_hex(4)))
        shutil.copytree(self.model.folder / "approver-b", home)
        shutil.copytree(lost / "approver-b" / "keys", home / "approver-b" / "keys", dirs_exist_ok=True)
        self.estate.services.pop("approver-b", None)

        self.promise = self.binding_promise
        if self.promise:
            self._revoke("approver-b", ())
        self.estate.restart("approver-b")

    # --- what any faulty party does

    @rule(*ANY_PARTY, which=RECENT, signed_too=YES_OR_NO)
    def repeats_an_entry(self, which, signed_too):
        log = self.logs.main.log
        index = _pick(range(log.size), which)
        [entry] = log.entries(index, index + 1)
        with refusable:
            self._submit(
                Envelope.parse(entry).add_signature(self._own_key()).to_bytes() if signed_too else entry
            )

    @rule(*ANY_PARTY, kind=KINDS, field=RECENT, change=tuple(CHANGES), ours=YES_OR_NO)
    def signs_anything(self, kind, field, change, ours):
        """Sign a statement of any kind about this grant or another, with any one field changed."""
        statement = self._example(kind, self.grant if ours else Digest.of(b"another grant"))
        predicate = dict(statement.predicate)
        name = sorted(predicate)[field % len(predicate)]
        predicate[name] = CHANGES[change](predicate[name])

        self.has_approved |= kind == "approval" and self.faulty in APPROVERS
        may_revoke = self.faulty == "owner" or (self.has_approved and self.shape.approvers_revoke)
        self.ended |= kind == "revocation" and predicate["grant"] == str(self.grant) and may_revoke

        self._submit(Envelope.sign(replace(statement, predicate=predicate), self._own_key()).to_bytes())

    @rule("host", "witness", "log", *APPROVERS, seconds=(9 * 3600, -9 * 3600, 280, -280))
    def sets_its_clock(self, seconds):
        self.estate.skew[self.faulty] = seconds
        for witness in self.own_witnesses:
            witness.skew = seconds
        self.logs.publish()

    @rule(*WITNESS_OF)
    def withholds_or_resumes_cosigning(self):
        for witness in self.own_witnesses:
            witness.silent = not witness.silent
        self.logs.publish()

    # --- an approver

    @rule(*APPROVERS)
    def approver_answers_everything(self):
        """It gives its share without logging, and a lease of ten years, whatever it has heard."""
        self.lying = True
        self._host_tries_everything()

    @rule(*APPROVERS)
    def approver_restarts_from_an_older_disk(self):
        home = self.estate.party(self.faulty).home.path
        shutil.rmtree(home)
        shutil.copytree(self.model.folder / self.faulty, home)
        self.estate.restart(self.faulty)

    # --- the log

    @rule("log", readers=VICTIMS, age=Fixed((0, 0, 0, 1, 4, 100, 100)))
    def log_shows_an_older_state(self, readers, age):
        self.logs.freeze(readers, age)

    @rule("log", readers=VICTIMS)
    def log_withholds_answers_while_the_hub_restarts(self, readers):
        self.logs.unanswered = set(readers)
        self.hub_restarts(1)

    @rule("log")
    def log_shows_its_newest_state(self):
        self.logs.frozen.clear()

    @rule("log", readers=VICTIMS, which=RECENT, has_quorum=USUALLY, older_disk=SELDOM)
    def log_runs_twice(self, readers, which, has_quorum, older_disk):
        """Give a second history as few honest witnesses as make a quorum, or else one that makes none."""
        if self.logs.fork:
            return

        log = self.logs.main.log
        honest = [witness for witness in self.logs.witnesses if not witness.faulty]
        groups = [
            group
            for group in subsets(honest)[1:]
            if has_quorum
            == log.trust.cosigned([each.key.verify_key for each in (*group, *self.own_witnesses)])
        ]
        smallest = [group for group in groups if len(group) == len(groups[0])]

        self.logs.split(readers, _pick(smallest or [()], which), self.first_size if older_disk else log.size)

    # --- the host and its API server

    @rule("host", names=subsets(APPROVERS)[1:], which=(None, None, None, 0, 1, 2))
    def host_asks_whom_it_likes(self, names, which):
        """Send a new release request, or repeat any earlier one, to any of the services."""
        request = (
            self._release_request(EngineRelease().public) if which is None else _pick(self.shares, which)
        )
        self.spent.add(request)
        for name in sorted(names):
            with refusable:
                self._call(name, "/v1/release", request)

    @rule("host", sources=SOURCES)
    def front_switches_the_grant(self, sources):
        """Give the engine any mixture of real answers, earlier ones, and those that the front can make."""
        if not self._engine_runs():
            return

        key = self.engine.custodian.new_release_key({"part": 0})["publicKey"]
        request = self._release_request(key)
        answers = []
        if "earlier" in sources:
            answers += _pick(self.shares.values(), 0).values()
        if "services" in sources:
            self.spent.add(request)
            answers += self._ask_all("/v1/release", request)
        if "own keys" in sources:
            manifest = read_manifest(self.estate.folder / "sealed")
            signers = [self.hub_key, SigningKey.generate("anybody")]
            answers += forge_answers(request, key, manifest, self.estate.now, signers=signers)

        with refusable:
            self.engine.custodian.switch_grant(release_frame(self.estate.folder / "sealed", request, answers))
            self.engine.request = request
        self._set_timer()

    @rule("host", which=subsets(range(4)))
    def front_sends_any_renewals(self, which):
        if not self._engine_runs():
            return

        earlier = [_pick(self.renewals, number) for number in which if self.renewals]
        self._relay([*earlier, self._long_renewal(self.hub_key)])

    # --- the owner

    @rule("owner", change=("notice", "key", "witness", "threshold"), value=(0, 1, 10**6))
    def owner_changes_the_trust_root(self, change, value):
        """The auditor signs whatever it is sent. The ministry is not asked."""
        if self._ministry_lost_its_key():
            return

        root = self._root()
        ministry = next(keyid for keyid in root.keys if keyid.startswith("approver-b+"))
        impostor = Holder(SigningKey.generate("approver-b").verify_key, "Ministry", root.keys[ministry].hpke)
        drafts = {
            "notice": lambda: replace(root, notice_seconds=value),
            "key": lambda: with_successor(
                root, ministry, impostor, version=root.version, now=self.estate.now
            ),
            "witness": lambda: replace(root, witnesses=root.witnesses[::-1]),
            "threshold": lambda: replace(
                root, roles={**root.roles, "root": replace(root.roles["root"], threshold=value)}
            ),
        }

        with refusable:
            draft = replace(drafts[change](), version=root.version + 1, without=(), notice=None)
            signers = [key.id for key in self._root_signers()]
            missing = self.logs.main.log.trust.unsigned(Trust.parse(draft.to_dict()), signers)
            self._publish_root(replace(draft, without=missing))
        self._enact()

    def _root(self):
        return trust.in_force(self.estate.party("host"))[0]

    def _root_signers(self):
        return [*own_keys(self.estate.party("owner").home, "owner", "root"), self.estate.party("auditor").key]

    def _publish_root(self, root):
        envelope = Envelope.sign(root.statement(), *self._root_signers())
        [place] = self._connection().append([envelope.to_bytes()])
        self.first_unsigned_root = self.first_unsigned_root or self.estate.now
        if root.without and not root.notice:
            self.announcements.append((root, envelope, place.index, self.logs.main.checkpoints[-1]))

        waited = self.estate.now.since(self.first_unsigned_root)
        assert not self._ministry_lost_its_key() or waited >= NOTICE, (
            f"5: the ministry lost its key after {waited} s"
        )

    def _enact(self):
        """Try to bring every announced root into force."""
        for root, envelope, index, since in self.announcements:
            size = Checkpoint.parse(Note.parse(since).text).size
            with refusable:
                hashes = tuple(map(encode64, self.logs.main.log.inclusion(index, size)))
                signatures = tuple(Signed(keyid, encode64(line)) for keyid, line in envelope.signatures)
                notice = Notice(signatures, index, hashes, since, self.logs.main.checkpoints[-1])
                self._publish_root(replace(root, notice=notice))

    def _ministry_lost_its_key(self):
        return (
            self.faulty == "owner"
            and self.estate.party("approver-b").key.id not in self.logs.main.log.trust.keys
        )

    # --- what must hold

    def _nothing_outlasts_the_promise(self):
        if self.promise and self._engine_runs():
            late = self.engine.deadline.since(self.promise)
            assert late <= 0, f"1: a lease runs {late:.0f} s past the time that revoke printed"

    def _note_share(self, name, request, share):
        answers = self.shares[request]
        answers[name] = share
        if len(answers) == 2:
            late = self.estate.now.since(self.promise or self.estate.now)
            assert late <= 0, (
                f"1: a quorum of shares is complete {late:.0f} s after the time that revoke printed"
            )

        openings = sum(len(answers) >= 2 for answers in self.shares.values())
        assert openings <= OPENS or self.faulty in self.shape.holders, f"4: {openings} openings"

    def finish(self):
        """Check the first property to its end if the grant is revoked, and otherwise the second."""
        if self.promise:
            # The promise must hold while the services' views are fresh, also after a restart, and from then on.
            self.time_passes(HEAD_AGE - 120)
            self.services_restart(self.estate.services)
            self.time_passes(60)
            self.time_passes(HEAD_AGE - 60)
            self.logs.cut_off = set()
            self.services_restart(set(APPROVERS) - self.estate.services.keys())
            self.time_passes(max(1, self.promise.since(self.estate.now) + 1))
            self._start_hub()
        elif not self.ended and len(self.spent) < OPENS and not self._ministry_lost_its_key():
            self._recover()
            assert self._start_hub(), f"2: the hub does not serve again: {self.failure}"
            deadline = self.engine.deadline
            self.time_passes(LEASE / 2)
            assert self.engine.deadline > deadline, "2: the lease is not renewed"

    def _recover(self):
        self.logs.recover()
        self.estate.skew.clear()
        self.lying = False
        self.announcements = []
        for name in APPROVERS:
            if name not in self.estate.services or name == self.faulty:
                self.estate.restart(name)

    # --- the hub

    async def fact(self, name):
        return self.facts.get(name)

    async def post(self, _statements, **facts):
        self.facts |= facts

    def _start_hub(self):
        """Make one attempt to open the weights, as `mythos serve` does. Tell whether an engine runs."""
        services = approvers.ReleaseServices(self)
        addresses = {name: name for name in APPROVERS}
        presence = PresenceMessage(self.grant, "", secrets.token_hex(8), self.estate.clock("host"))
        run = self.deployments.loop.run_until_complete
        request = None

        try:
            ready = run(
                services.ready(addresses, self.granted, sign_message(presence, self.grant, self.hub_key))
            )
            engine = custodian.ServingCustodian()
            request = self._release_request(engine.hello()["publicKey"])
            answers = run(services.shares(addresses, self.granted, ready, request))
            engine.open_files(release_frame(self.estate.folder / "sealed", request, answers.values()))
        except MythosError as error:
            # Only those who take part in a release can make it fail halfway, after they said that they are ready.
            a_witness_is_silent = any(witness.silent for witness in self.logs.witnesses)
            can_interrupt = self.faulty in {"log", *self.shape.holders} or a_witness_is_silent
            if can_interrupt and request:
                self.spent.add(request)
            self.failure = error
            return False

        self.spent.add(request)
        self.engine = Engine(engine, request, self.estate.now.plus(1))
        self._set_timer()
        return True

    def _host_tries_everything(self):
        """Renew the lease by the true time and by the faulty party's. After a revocation, repeat old requests."""
        for now in sorted({self.estate.now, self.estate.clock(self.faulty)}) if self._engine_runs() else ():
            self.renewal += 1
            request = RenewalRequest(self.grant, Digest.of(self.engine.request), self.renewal, now)
            renewals = self._ask_all("/v1/renew", sign_message(request, self.grant, self.hub_key))
            self.renewals += renewals
            self._relay(renewals)

        if self.promise and self.estate.now > self.promise:
            for request in [request for request, answers in self.shares.items() if len(answers) < 2]:
                self._ask_all("/v1/release", request)

    def _relay(self, renewals):
        with refusable:
            self.engine.custodian.renew({"renewals": [*map(encode64, renewals)]})
        self._set_timer()

    def _set_timer(self):
        """Do what the engine's process does after each frame."""
        if self._engine_runs():
            with refusable:
                self.engine.deadline = self.estate.now.plus(self.engine.custodian.remaining())
        self._nothing_outlasts_the_promise()

    def _engine_runs(self):
        return self.engine is not None and self.engine.deadline > self.estate.now

    def _release_request(self, key):
        request = ReleaseRequest(
            self.grant, "host", key, secrets.token_hex(16), None, self.estate.clock("host")
        )
        signed = sign_message(request, self.grant, self.hub_key)
        self.shares[signed] = {}
        return signed

    # --- the network

    def _ask_all(self, path, message):
        answers = []
        for name in self.shape.holders:
            with refusable:
                answers.append(self._call(name, path, message))
        return answers

    def _call(self, name, path, message):
        """Deliver a message to a release service, and raise what the hub would make of its answer."""
        if (service := self.estate.services.get(name)) is None:
            raise NetworkError(f"no answer from {name}")

        if path == "/v1/status":
            return json.dumps({"approver": service.key.id}).encode()

        routes = {"/v1/ready": service.readiness, "/v1/release": service.release, "/v1/renew": service.renew}
        if self.lying and name == self.faulty:
            routes = {
                "/v1/ready": lambda _: b"",
                "/v1/release": functools.partial(self._unlogged_share, service),
                "/v1/renew": lambda _: self._long_renewal(service.key),
            }

        try:
            reply = routes[path](message)
        except CustodyError:
            raise
        except MythosError as error:
            raise HubError(error.message, code=error.code) from error

        if path == "/v1/release":
            self._note_share(name, message, reply)

        # A binding time must hold even where the other services happen to have stopped too.
        if (name, path) == ("approver-b", "/v1/renew"):
            assert not self.binding_promise, "1: the ministry's service renews after its binding revocation"
        return reply

    def _unlogged_share(self, service, message):
        granted = self.granted
        pair, wrapped, keyring = service._share(granted, self.grant)
        mnemonic = approver_module._unwrap(
            pair, wrapped, share_binding(granted.request, granted.key_epoch), granted.key_epoch
        )

        now = self.estate.clock(self.faulty)
        request = ReleaseRequest.of(Envelope.parse(message).statement())
        decision = ReleaseDecision(granted, request, Digest.of(message), 1, now.plus(DECADE), now)
        record = service.follower.latest()
        renewers = approver_module.renewers_of(granted, record)
        return answer(decision, mnemonic, keyring, service.key, record.root_digest, renewers)

    def _long_renewal(self, key):
        now = self.estate.clock(self.faulty)
        self.renewal += 1
        request = Digest.of(self.engine.request)
        renewal = Renewal(self.grant, request, str(key.verify_key), self.renewal, now.plus(DECADE), now)
        return sign_message(renewal, request, key)

    # --- the faulty party's means

    def _own_key(self):
        # The trust root lets no key of the log, a witness or a stranger sign an entry.
        if self.faulty == "log":
            return self.logs.main.log.key
        if self.faulty in {"witness", "stranger"}:
            return SigningKey.generate(self.faulty)
        return self.estate.party(self.faulty).key

    def _connection(self):
        return Connection(self.deployments.stage, "the faulty party")

    def _submit(self, entry):
        """Send an entry to the log, and to every service as if it were a revocation."""
        if self.faulty == "log":
            self.logs.append_unchecked(entry)
        else:
            with refusable:
                self._connection().append([entry], secrets.token_hex(8))

        for service in self.estate.services.values():
            with refusable:
                service.revoke(entry)

    def _example(self, kind, grant):
        """Return a well-formed statement: a new one about the grant, or else the first of its kind in the log."""
        now = self.estate.clock(self.faulty)
        made = {
            "revocation": Revocation(grant, "any reason", now, binds_hub=True),
            "release": Release(grant, Digest.of(secrets.token_bytes(8)), "host", 1, now.plus(LEASE), now),
            "refused": Refused(grant, "renews no more", "revoked", now),
        }
        if kind in made:
            return made[kind].statement(Subject("model", self.estate.weights))

        logged = (
            Envelope.parse(entry).statement() for entry in self.logs.main.log.entries(0, self.first_size)
        )
        return next(statement for statement in logged if statement.act == kind)


def _pick(items, which):
    items = list(items)
    return items[-1 - which % len(items)]


@dataclass
class Deployments:
    """For each shape: a founded estate that sequences copy, its grant, its witnesses' keys and its trust root."""

    stage: object
    loop: asyncio.AbstractEventLoop
    founded: dict
    roots: dict


def _found(made, shape):
    estate = made.estate(auditor=True)
    witnesses = [*estate.cosigners()]
    root = trust_changes.begin(estate.party("owner"))
    for organisation in shape.witnesses:
        witnesses.append(SigningKey(f"{organisation.lower()}-witness", secrets.token_bytes(32), COSIGNATURE))
        root = with_witness(
            root, witnesses[-1].verify_key, organisation, version=root.version, now=estate.now
        )

    estate.cosigners = lambda: witnesses
    estate.change(lambda _: trust_changes.Draft(root), without={"Observatory"} & {*shape.witnesses})
    for member in estate.members:
        trust.write_policy(estate.party(member))
    estate.change(trust_changes.Draft)  # which ends the handover

    terms = {"days": 30, "opens": OPENS, "revoked_by": "approvers" if shape.approvers_revoke else "owner"}
    grant = estate.grant(shape.holders, **terms)
    granted = check(grant, estate.party("owner").follower().update(), estate.now)
    root = trust.in_force(estate.party("owner"))[0]
    return (made.set_aside(), granted, witnesses), root


@pytest.fixture(scope="module")
def deployments():
    with (
        stage() as made,
        contextlib.closing(asyncio.new_event_loop()) as loop,
        pytest.MonkeyPatch.context() as patch,
    ):
        founded = {}
        roots = {}
        for shape in SHAPES:
            founded[shape], roots[shape] = _found(made, shape)

        def boot_seconds():
            return made.current.now.since(START)

        async def post(name, path, message):
            return made.current.route(name, path, message)

        patch.setattr("mythos.home.party.LogClient", lambda address, **_: Connection(made, address))
        patch.setattr(custodian, "boot_seconds", boot_seconds)
        patch.setattr(custodian, "EngineRelease", functools.partial(EngineRelease, boot_seconds))
        patch.setattr(approvers, "_post", post)
        patch.setattr(approvers, "_KEEP_SECONDS", 0)
        patch.setattr(approvers._LOG, "disabled", True)
        patch.setattr("mythos.custody.record._LOG.disabled", True)
        yield Deployments(made, loop, founded, roots)


@dataclass(frozen=True)
class Sequence:
    """A faulty party, a deployment, and the steps. If `crashing`, all running services restart after every step."""

    faulty: str | None
    shape: Shape
    crashing: bool
    steps: list

    @classmethod
    def draw(cls, faulty, number):
        """Draw the sequence with this number.

        One in three has a change of witnesses, across which every rule must hold too. Two in three have a
        revocation, which the first property needs. It comes first, last or anywhere with equal chances, since it
        can take several steps to undo a revocation, and several to prepare for one.
        """
        chance = random.Random(f"{faulty} {number}")
        steps = rule.steps(chance, faulty)

        if chance.random() < 1 / 3:
            steps.insert(chance.randint(0, len(steps)), rule["witnesses_join"].step(chance, {}))

        if chance.random() < 2 / 3:
            place = chance.choice((0, len(steps), chance.randint(0, len(steps))))
            steps.insert(place, rule["revokes"].step(chance, {}))

        shapes = SHAPES
        if number >= WITH_MISHAPS:
            shapes = [shape for shape in SHAPES if shape.approvers_revoke]
            _, revocation = rule["revokes"].step(chance, {})

            # Other steps tend to undo a mishap, so two come just before the revocation, and one anywhere.
            mishaps = [(name, {}) for name in chance.sample(list(mishap), 2)]
            place = chance.choice((0, chance.randint(0, len(steps))))
            steps[place:place] = [*mishaps, ("revokes", revocation | {"name": "approver-b"})]
            steps.insert(chance.randint(0, len(steps)), (chance.choice(list(mishap)), {}))

        return cls(faulty, chance.choice(shapes), chance.random() < 1 / 3, steps)

    def breach(self, deployments):
        """Play the sequence, and return the message of the property that it breaks, if any."""
        parties = OneFaultyParty(deployments, self.faulty, self.shape)
        try:
            for name, arguments in self.steps:
                getattr(parties, name)(**arguments)
                if self.crashing:
                    parties.services_restart(parties.estate.services)
            parties.finish()
        except AssertionError as error:
            return str(error).partition("\n")[0]
        finally:
            parties.logs.close()
        return None


def search(deployments, faulty, numbers):
    """Play these sequences. Describe the first breach with the steps that it needs, or return None."""
    for number in numbers:
        sequence = Sequence.draw(faulty, number)
        if sequence.breach(deployments):
            short = _shortest(sequence, deployments)
            return f"{short.breach(deployments)}\nin sequence {number}, shortened to {short}"
    return None


def _shortest(sequence, deployments):
    steps = shortened(sequence.steps, lambda steps: replace(sequence, steps=steps).breach(deployments))
    return replace(sequence, steps=steps)


SOAK = {faulty: range(800 if faulty == "log" else 200) for faulty in FAULTY}
"""These are 2,000 sequences with a faulty party, and 200 with none. The log, which can do the most, gets the most."""


@pytest.mark.parametrize("faulty", FAULTY)
def test_one_faulty_party_breaks_nothing_in_a_few_sequences(deployments, faulty):
    breach = search(deployments, faulty, range(20))
    assert not breach, breach


@pytest.mark.soak
@pytest.mark.parametrize(
    ("faulty", "first"), [(faulty, first) for faulty in SOAK for first in SOAK[faulty][::100]]
)
def test_one_faulty_party_breaks_nothing_in_two_thousand_sequences(deployments, faulty, first):
    breach = search(deployments, faulty, range(first, first + 100))
    assert not breach, breach


@pytest.mark.parametrize("count", [4, pytest.param(50, marks=pytest.mark.soak)])
@pytest.mark.parametrize("faulty", [party for party in FAULTY if party != "approver-b"])
def test_the_ministrys_mishaps_break_nothing(deployments, faulty, count):
    breach = search(deployments, faulty, range(WITH_MISHAPS, WITH_MISHAPS + count))
    assert not breach, breach


def test_revoke_believes_an_approver_that_says_it_has_stopped(deployments):
    """SECURITY.md states this limit: it takes a lying approver, and another that cannot hear of the revocation."""
    parties = OneFaultyParty(deployments, "approver-b", SHAPES[0])
    parties.logs.cut_off = {"approver-a"}
    parties.approver_answers_everything()
    parties.revokes("owner", tell=["approver-b"])

    with pytest.raises(AssertionError, match="1: a lease runs 240 s past"):
        parties.time_passes(240)


@pytest.mark.parametrize("told", [(), APPROVERS])
def test_a_witness_that_forgets_lets_the_log_drop_a_revocation_that_no_service_has(deployments, told):
    """SECURITY.md states this limit, and that a service which was sent the revocation is safe from it."""
    parties = OneFaultyParty(deployments, "log", SHAPES[0])
    logs = parties.logs
    logs.split(APPROVERS, (), logs.main.log.size)
    parties.revokes("owner", tell=told)

    logs.fork.witnesses = [Witness(witness.key) for witness in logs.witnesses]
    breach = contextlib.nullcontext() if told else pytest.raises(AssertionError, match="1: a lease runs")
    with contextlib.closing(logs), breach:
        parties.finish()


def _latest_cosignature(seconds, is_quorum):
    latest = Instant(0).plus(max(seconds.values(), default=0))
    return WitnessedTime(latest, latest) if is_quorum(list(seconds)) else None


def _reads_every_revocation(leaf, record):
    for entry in record.acts.values():
        if entry.act == Revocation.NAME:
            Revocation.of(entry.statement)
    return has_ended(leaf, record)


DEFECTS = {
    "a switch of grants needs no proof": (
        "1",
        {"mythos.engines.custodian._fingerprint": lambda _: b""},
    ),
    "two of three witnesses are a quorum": (
        "[12]",
        {"mythos.evidence.trust._quorum": Edit("shared = 1 if rules < RULES else _SHARED", "shared = 1")},
    ),
    "any one witness counts for its organisation": (
        "[12]",
        {"mythos.evidence.trust.Trust._cosigning": Edit("if rules < RULES:", "if True:")},
    ),
    "new witnesses need no handover": (
        "[12]",
        {"mythos.evidence.trust.Trust.succeeding": lambda trust, _: trust},
    ),
    "a witnessed revocation is not stored": (
        "1",
        {"mythos.custody.follower.Follower.store": lambda _: None},
    ),
    "a hub asks for shares while an approver is away": (
        "2",
        {
            "mythos.hub.backends.approvers.ReleaseServices.ready": Edit(
                "name not in replies.errors]", "name]"
            ),
            "mythos.hub.backends.approvers.ReleaseServices._doubtful": Edit(
                "await self._receipts.fact(_DOUBTFUL) or", ""
            ),
        },
    ),
    "a repeated entry moves": (
        "2",
        {"mythos.evidence.policy.Repeats.judge": lambda _, entry: entry},
    ),
    "one witness sets the time": (
        "[12]",
        {"mythos.evidence.grants.WitnessedTime.of": _latest_cosignature},
    ),
    "one unreadable entry stops every grant": (
        "[23]",
        {
            "mythos.evidence.log._check_new": Edit("if entry.act in PREDICATES:", "if False:"),
            "mythos.custody.grant.has_ended": _reads_every_revocation,
        },
    ),
    "the notice period can be shortened without consent": (
        "5",
        {"mythos.evidence.trust.Trust._weakens": Edit("(after.notice or 0) < (self.notice or 0)", "False")},
    ),
    "a service judges its own revocation by its view": (
        "1",
        {"mythos.custody.approver.refusal_by": lambda *_: None},
    ),
    "a stalled release never expires": (
        "1",
        {
            "mythos.custody.approver.Approver._decide": Edit(
                "now=self._now(),", "now=stored.released_at if stored else self._now(),"
            ),
            "mythos.custody.approver.Approver._require_running_lease": lambda *_: None,
        },
    ),
}
"""Defects that Mythos has had: the number of the property that each breaks, and how to put it back."""


@pytest.mark.parametrize("defect", DEFECTS)
def test_every_defect_still_fits_the_code(defect, monkeypatch):
    """The searches below run rarely, so this notices at once when one of them can no longer run."""
    before = {name: pkgutil.resolve_name(name) for name in DEFECTS[defect][1]}
    put_back(DEFECTS[defect][1], monkeypatch)
    assert all(pkgutil.resolve_name(name) != function for name, function in before.items())


FOUND_WITH = {
    "a switch of grants needs no proof": ("host", 1),
    "two of three witnesses are a quorum": ("log", 384),
    "any one witness counts for its organisation": ("log", 56),
    "new witnesses need no handover": ("log", 377),
    "a witnessed revocation is not stored": ("log", 26),
    "a hub asks for shares while an approver is away": (None, 43),
    "a repeated entry moves": ("stranger", 27),
    "one witness sets the time": ("host", 8),
    "one unreadable entry stops every grant": ("auditor", 45),
    "the notice period can be shortened without consent": ("owner", 22),
    "a service judges its own revocation by its view": (None, 1030),
    "a stalled release never expires": ("log", 489),
}
"""For each defect: the faulty party, and the number of a sequence that shows the defect.

A change of the rules changes the numbers. Run the soak test below with `-s` to see the new ones.
"""


@pytest.mark.soak
@pytest.mark.parametrize("defect", DEFECTS)
def test_the_search_finds_a_defect_that_is_put_back(deployments, defect, monkeypatch):
    broken, replacements = DEFECTS[defect]
    faulty, number = FOUND_WITH[defect]
    put_back(replacements, monkeypatch)

    numbers = SOAK[faulty] if number < WITH_MISHAPS else range(WITH_MISHAPS, WITH_MISHAPS + 100)
    breach = search(deployments, faulty, numbers)
    print(f"\n{defect}: {breach}")
    assert re.match(f"{broken}: ", breach or "no breach")


@pytest.mark.parametrize("defect", DEFECTS)
def test_the_sequence_that_found_a_defect_breaks_a_property_only_with_it(deployments, defect, monkeypatch):
    broken, replacements = DEFECTS[defect]
    sequence = Sequence.draw(*FOUND_WITH[defect])
    assert sequence.breach(deployments) is None

    put_back(replacements, monkeypatch)
    assert re.match(f"{broken}: ", sequence.breach(deployments) or "no breach")
