"""A failure drill reports every promise as kept by sound services, and just the one that a faulty one breaks."""

import contextlib
import json
import os
import signal
from dataclasses import dataclass, field
from functools import cache
from types import SimpleNamespace

import pytest
from tests.estate import LOG, POLICY, WEIGHTS, WHEN, MemoryLog, grant_request, key, signed

from mythos._base.http import Reply
from mythos.drills import deployment, disk_full, drill, restored_backup, time_withheld, witness_down
from mythos.drills.report import Report
from mythos.errors import MythosError, ProcessError
from mythos.evidence.log import Log
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.note import Checkpoint, decode64
from mythos.evidence.predicates import Grant, Usage
from mythos.evidence.publish import Publisher
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.tiles import Projection
from mythos.evidence.witness import AddCheckpoint, Witness
from mythos.operations.deployment import WITNESSES
from mythos.operations.grants import IssuedGrant
from mythos.units import Digest, Instant

MODEL = Subject("random", WEIGHTS)
GRANT = signed(Grant(grant_request(), (), (), 1, WHEN), MODEL)
COSIGNERS = [key(name, cosigner=True) for name in WITNESSES]
usage = cache(lambda number: signed(Usage("host", WHEN, WHEN, number, number, None), MODEL, by=["host"]))


def refusal(code, status=403):
    return Reply(status, "", json.dumps({"message": "no", "found": "", "code": code}).encode())


class UnansweredError(Exception):
    """The call waits for a witness."""


class Pending:
    """A background call without a thread: it is tried again whenever its answer is asked for."""

    def __init__(self, act):
        self.act = act
        self.answer = None

    def begin(self):
        self.wait(0)
        return self

    def wait(self, _seconds):
        with contextlib.suppress(UnansweredError):
            self.answer = self.answer or self.act()
        return self.answer


@dataclass
class FaultyLog(MemoryLog):
    fault: str = ""
    is_full: bool = False

    def append(self, entries, key=""):
        if self.is_full:
            if self.fault == "keeps a refused entry" and len(entries) > 1:
                super().append(entries[:1])
            raise MythosError(
                "full", code="other" if self.fault == f"misnames {len(entries)}" else "log_full"
            )
        return super().append(entries, key)

    def status(self):
        size = len(self.held)
        published = 0 if self.fault == "publishes nothing" else size
        return {"acknowledged": size, "published": published, "witnessed": self.witnessed or size}

    def wait(self, size, state="witnessed", timeout=0):
        return "" if self.fault == "hides the timeout" else super().wait(size, state)

    def consistency(self, old, new):
        return [] if self.fault == "forks" else super().consistency(old, new)


@dataclass
class Engine:
    fault: str
    shift: float
    hello = {"publicKey": "key"}  # noqa: RUF012
    taken: list = field(default_factory=list)

    def audit(self):
        return {"wallClock": str(WHEN.plus(self.shift))}

    def renew(self, frame):
        tokens = list(map(decode64, frame["renewals"]))
        is_forged = not tokens[0].startswith(b"approver") and self.fault != "takes a forgery"
        if is_forged or (tokens in self.taken and self.fault != "takes a replay"):
            raise MythosError("no", code="lease")
        self.taken.append(tokens)
        return {"until": str(WHEN)}

    def close(self):
        pass


class Simulated(deployment.DrillDeployment):
    """The services and engines of a drill in memory, with at most one fault."""

    def __init__(self, home, fault):
        log = FaultyLog(fault=fault, cosigners=COSIGNERS)
        super().__init__(home, SimpleNamespace(stop=list), SimpleNamespace(run=lambda answer: answer), log)
        self.fault = fault
        self.signals = {}
        self.has_waited = False

    def key(self, party, name=None):
        return LOG if name == "log" else key(party)

    def usage(self):
        return usage(0)

    def approved(self, lease):
        return self.home.path / "request.json"

    def granted(self, lease):
        return Digest(self.append(usage(lease)).leaf_hash)

    def launch(self, shift=0.0):
        return Engine(self.fault, shift)

    def opened(self, engine, grant, request, answers):
        for answer in answers:
            deployment.expect(answer)
        gone = Pending(lambda: self.fault == "dies at once" or None)
        return deployment.RunningEngine(engine, grant, request, WHEN, gone)

    def ends(self, running, seconds):
        return {"ends late": ("lease_ended", 0.25), "crashes": ("crashed", 0)}.get(
            self.fault, ("lease_ended", 0.24)
        )

    def signal(self, name, number):
        self.signals[name] = number

    def stop(self, name, number=None):
        if name == "witness":
            self.log.witnessed = len(self.log.held)
        elif (number, self.fault) == (signal.SIGKILL, "loses an entry"):
            self.log.held.pop()

    def start(self, name):

        self.log.witnessed = None
        if self.fault == "cosigns alone":
            self.log.cosigners = COSIGNERS[:1]

    def ask(self, approver, path, message, *, seconds=60.0):
        if self.signals.get(f"release-{approver}") == signal.SIGSTOP and self.fault != "never hangs":
            raise MythosError("no answer", code="network")

        asked = Envelope.parse(message).statement().predicate
        if path == "/v1/release":
            return self.release(asked["grant"])
        if self.fault == "queues renewals" and self.has_waited and seconds < 1:
            raise MythosError("no answer", code="network")

        if (
            abs(Instant.parse(asked["requestedAt"]).since(Instant.now())) > 86_400
            and self.fault != f"{approver} takes any date"
        ):
            return refusal("stale_request")
        last = Envelope.parse(self.log.held[-1]).statement().predicate
        if last.get("grant") == asked["grant"] and self.fault != "ignores revocations":
            return refusal("revoked")
        return Reply(200, "", f"{approver} {asked['renewal']}".encode())

    def release(self, grant):
        if self.fault != "releases too early":
            if self.log.is_full:
                return refusal("log_full", 503)
            if grant == str(Digest(leaf_hash(GRANT))):
                return refusal("not_witnessed")
            if self.log.witnessed:
                self.has_waited = True
                raise UnansweredError
        if self.has_waited and self.fault == "gives up the release":
            return refusal("timeout")
        return Reply(200, "", b"share")

    def issue(self, _owner, _request):
        self.log.append([GRANT], "grant")
        if self.log.witnessed:
            raise UnansweredError
        return MythosError("timeout") if self.fault == "gives up the grant" else IssuedGrant(None, 0)

    def fill(self, folder):
        self.log.is_full = True
        return SimpleNamespace(stat=folder.stat, unlink=lambda: setattr(self.log, "is_full", False))

    def approver(self, *_parts, clock):
        def renew(message):
            hours = clock().since(Instant.now()) / 3600
            if hours > (8 if self.fault == "renews for too long" else 6):
                raise MythosError("the head is too old", code="stale_head")

        return SimpleNamespace(renew=renew)

    def peer(self, address, timeout=0):
        status = 500 if self.fault == "answers 500" else 507
        return contextlib.nullcontext(SimpleNamespace(request=lambda *_, **__: refusal("log_full", status)))


class Restored(Simulated):
    """A real log and real witnesses, which are called without processes or sockets."""

    def __init__(self, home, fault):
        super().__init__(home, fault)
        logs = {LOG.name: [LOG.verify_key]}
        self.witnesses = {one.name: Witness(home.path / one.name, one, logs) for one in COSIGNERS}
        self.log = SimpleNamespace(append=self.publish, status=self.status, wait=self.checkpoint)
        self.log.checkpoint = self.checkpoint
        self.start("log")
        self.append(self.usage(), self.usage())

    def usage(self):
        self.used += 1
        return usage(self.used)

    def start(self, name, witnesses=WITNESSES):
        self.store = Log.open(self.home.log, LOG, policy=None)
        self.log.entries = self.store.entries
        if self.fault == "reorders" and self.store.size == 10:
            self.log.entries = lambda *span: self.store.entries(*span)[::-1]
        self.asked = witnesses
        try:
            Publisher(self.store, Projection(self.home.log), POLICY)
        except MythosError as error:
            self.store.close()
            raise ProcessError("it failed" if self.fault == "gives no reason" else str(error)) from error

    def stop(self, name):
        self.store.close()

    def status(self):
        return {
            "acknowledged": self.store.size,
            "witnessed": 3 if self.fault == "witnesses the branch" else 2,
        }

    def checkpoint(self, *_size, **_timeout):
        return str(self.store.checkpoint)

    def witnessed_by(self, name):
        note = self.witnesses[name].seen(LOG.name)
        return note and Checkpoint.parse(note.text)

    def publish(self, entries):
        appended = self.store.append(entries)
        Publisher(self.store, Projection(self.home.log), POLICY)

        for name in self.asked:
            if (self.fault, name, self.store.size) == ("recovers with one witness", WITNESSES[1], 11):
                continue
            old = getattr(self.witnessed_by(name), "size", 0)
            if old > self.store.size:
                reason = "" if self.fault == "gives no reason" else f": it saw {old} entries"
                self.store.stop(f"the witness {name} contradicts it{reason}")
                continue
            proof = tuple(self.store.consistency(old, self.store.size)) if old else ()
            self.witnesses[name].add_checkpoint(
                AddCheckpoint(old, proof, self.store.checkpoint).to_bytes(), seconds=1
            )
        return appended

    def peer(self, address, timeout):
        def request(_method, _path, body):
            witness = self.witnesses[address.rpartition("/")[2].removesuffix(".sock")]
            is_careless = self.fault == "cosigns anything" and "host-witness" in address
            return Reply(200, "", b"") if is_careless else witness.add_checkpoint(body, seconds=1)

        return contextlib.nullcontext(SimpleNamespace(request=request))


@pytest.fixture
def rehearse(home, clock, monkeypatch):
    def run(name, fault=""):
        world = (Restored if name == "restored-backup" else Simulated)(home, fault)
        if name == "restored-backup":
            stack.callback(lambda: world.store.close())
            for witness in world.witnesses.values():
                stack.callback(witness.close)

        stand_ins = {
            "drill_deployment": lambda: contextlib.nullcontext(world), "set_up_deployment": id,
            "small_disk": lambda *_: contextlib.nullcontext(), "fill": world.fill, "Peer": world.peer,
            "BackgroundCall": Pending, "issue_grant": world.issue, "Approver": world.approver,
            "LogClient": lambda _: world.log, "follower": lambda *_: None, "hpke_key": lambda *_: None,
        }  # fmt: skip
        for module in (deployment, disk_full, restored_backup, time_withheld, witness_down):
            for attribute in stand_ins.keys() & vars(module).keys():
                monkeypatch.setattr(module, attribute, stand_ins[attribute])
        return drill(name, run.lines.append)

    run.lines = []
    monkeypatch.setattr(os, "fsync", id)
    with contextlib.ExitStack() as stack:
        yield run


HOURS = [
    {"hour": hour, "renewalGiven": hour < 6, "leaseWithoutRenewal": hour < 12} for hour in (0, 5, 7, 13, 24)
]
SOUND = {
    "witness-down": (10, {"witnessed": 4, "acknowledgedInOutage": 9, "hours": HOURS, "caughtUp": 11,
                          "renewalBehindRelease": "given", "late": 0.24, "caughtUpSeconds": 0}),
    "disk-full": (7, {"appendStatus": 507, "appendCodes": ["log_full"] * 2, "entries": 52, "entriesAfter": 53}),
    "restored-backup": (7, {"copied": 2, "witnessed": 10, "witnessStatus": [409, 409],
                            "grownForkStatus": [422, 422], "acknowledgedOnBranch": 1}),
    "time-withheld": (5, {"wallClocks": ["2025-06-12T17:21:00Z", "2027-06-12T17:21:00Z"], "asked": "network",
                          "replayed": "lease", "forged": "lease", "late, a year back": 0.24}),
}  # fmt: skip


@pytest.mark.parametrize("name", SOUND)
def test_sound_services_keep_every_promise(rehearse, name):
    promises, facts = SOUND[name]

    report = rehearse(name).document()

    assert [promise["kept"] for promise in report["promises"]] == [True] * promises
    assert (report["drill"], report["kept"]) == (name, True)
    assert {fact: report["facts"][fact] for fact in facts} == facts
    assert {"ready", "broke", "stopped", "returned"} <= {event["what"] for event in report["events"]}
    assert len(rehearse.lines) == promises + len(report["events"])


FAULTS = {
    "witness-down": {
        "publishes nothing": [0], "hides the timeout": [1], "renews for too long": [2], "ignores revocations": [4],
        "releases too early": [5, 7], "ends late": [6], "crashes": [6], "forks": [8], "cosigns alone": [8],
        "gives up the grant": [9], "gives up the release": [9],
    },
    "disk-full": {
        "misnames 1": [0, 1], "misnames 300": [0], "answers 500": [0], "dies at once": [1, 5],
        "releases too early": [2], "ends late": [3], "crashes": [3], "loses an entry": [6],
    },
    "restored-backup": {"gives no reason": [0, 2], "cosigns anything": [1, 4], "witnesses the branch": [3]},
    "time-withheld": {
        "approver-b takes any date": [0], "never hangs": [1], "takes a replay": [1], "takes a forgery": [1],
        "ends late": [2, 3], "crashes": [2, 3], "dies at once": [4],
    },
}  # fmt: skip


@pytest.mark.parametrize(("name", "fault"), [(name, fault) for name in FAULTS for fault in FAULTS[name]])
def test_a_fault_breaks_the_promises_that_concern_it_and_no_other(rehearse, name, fault):
    report = rehearse(name, fault)

    assert [place for place, promise in enumerate(report.promises) if not promise["kept"]] == FAULTS[name][
        fault
    ]
    assert not report.kept


def test_a_full_log_must_keep_nothing_of_what_it_refused(rehearse):
    assert not rehearse("disk-full", "keeps a refused entry").promises[0]["kept"]


def test_a_report_counts_its_times_from_the_start_and_marks_a_broken_promise(clock):
    lines = []
    report = Report("name", "title", clock.now, lines.append)

    clock.sleep(1.5)
    report.event("broke", "disk")
    report.promise("first", kept=True, found=1)
    report.promise("second", kept=False, found=2)

    assert [" ".join(line.split()) for line in lines] == [
        "1.50 s broke disk",
        "1.50 s kept first (1)",
        "1.50 s BROKEN second (2)",
    ]
    assert report.document()["seconds"] == report.events[0]["at"] == 1.5


def test_a_recovery_counts_only_if_both_witnesses_cosign_again(rehearse):
    report = rehearse("restored-backup", "recovers with one witness")

    assert [promise["kept"] for promise in report.promises] == [True] * 6 + [False]


def test_a_recovery_counts_only_if_the_entries_keep_their_order(rehearse):
    report = rehearse("restored-backup", "reorders")

    assert [promise["kept"] for promise in report.promises] == [True] * 6 + [False]


def test_a_renewal_that_waits_behind_a_release_is_reported(rehearse):
    report = rehearse("witness-down", "queues renewals")

    assert report.facts["renewalBehindRelease"] == "network"
    assert [event["what"] for event in report.events if "waits behind" in event["text"]] == ["stopped"]


def test_appends_that_are_slow_without_the_witness_break_the_promise(rehearse, clock, monkeypatch):
    def append(*arguments):
        clock.sleep(witness_down.SLOW / 4)
        return deployment.DrillDeployment.append(*arguments)

    monkeypatch.setattr(Simulated, "append", append)

    assert not rehearse("witness-down").promises[0]["kept"]
