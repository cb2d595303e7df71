"""The directive drill sets up its hubs as asked, and counts who is wrongly cut or served."""

import asyncio
import contextlib
import itertools
import json
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.estate import MemoryLog

from mythos.access.ledger import Ledger
from mythos.drills import directive_deployment, directives
from mythos.errors import HubError, ProcessError
from mythos.evidence.policy import Policy
from mythos.units import Instant

ALLOWED = {"order": {"citizen"}, "relief": {"citizen", "staff"}, "lifting": set(directive_deployment.KINDS)}


@pytest.fixture
def machine(home, clock, monkeypatch):
    """The child processes and peers of a directive drill. Hubs are ready at once, unless they have a status."""

    def start_hubs(argv, **_streams):
        machine.config = json.loads(Path(argv[-1]).read_text())
        for hub, people in machine.config["hubs"].items():
            ready = Path(machine.config["folder"], hub, "ready.json")
            ready.parent.mkdir(parents=True)
            if machine.process.poll() is None:
                ready.write_text(json.dumps({"port": int(hub[-2:]), "keys": {name: name for name in people}}))
        return machine.process

    machine = SimpleNamespace(supervisor=Mock(), log=MemoryLog([]), service=Mock(), process=Mock())
    machine.process.poll.return_value = None

    deployment = contextlib.nullcontext((home, machine.supervisor))
    monkeypatch.setattr(directive_deployment, "temporary_deployment", lambda: deployment)
    monkeypatch.setattr(directive_deployment, "LogClient", lambda _: machine.log)
    monkeypatch.setattr(directive_deployment, "Peer", lambda _: contextlib.nullcontext(machine.service))
    monkeypatch.setattr(directive_deployment.subprocess, "Popen", start_hubs)
    return machine


def test_the_service_gets_the_lease_and_every_hub_a_grant_and_its_share_of_people(machine, home):
    with directive_deployment.with_hubs(2, 7, rate=3.0, real=None, lease=42.0) as running:
        issued = [running.issue(name)[0] for name in ALLOWED]
        machine.process.terminate.assert_not_called()

    started = dict(call.args for call in machine.supervisor.start.call_args_list)
    assert started.keys() == {"directives", "witness", "log"}
    assert started["directives"] == ["directive", "serve", "--lease", "42.0", "--home", str(home.path)]
    assert started["log"].count("--witness") == 1
    machine.process.terminate.assert_called_once()

    ledger = Ledger.read(Policy.parse(home.policy.read_bytes()), machine.log.held)
    assert (list(ledger.hubs), ledger.problems) == (["hub-00", "hub-01"], [])
    assert all(hub.serves(Instant.now()) for hub in ledger.hubs.values())
    assert {hub.key for hub in ledger.hubs.values()} <= set(ledger.trust_at(1).keys)
    assert [directive.id for directive in ledger.held.law] == issued == [f"drill-{name}" for name in ALLOWED]
    assert [call.args for call in machine.service.request.call_args_list] == [("POST", "/v1/read")] * 3

    config = machine.config
    assert (config["rate"], config["real"], config["slots"]) == (3.0, None, 4 + 4)
    assert [running.kinds[name] for name in config["hubs"]["hub-00"]] == [
        "citizen",
        "foreign",
        "staff",
        "stranger",
    ]
    assert config["hubs"]["hub-01"] == ["p-001", "p-003", "p-005"]

    persons = map(json.loads, Path(config["persons"]).read_text().splitlines()[::2])
    facts = [(person.get("citizenships"), person.get("entity")) for person in persons]
    assert facts == [(["US"], "none"), (["JP"], "none"), (["JP"], "acme"), (None, None)]


def test_hubs_that_exit_before_they_are_ready_end_the_drill_at_once(machine, clock):
    machine.process.poll.return_value = 1
    began = clock.now

    with pytest.raises(ProcessError, match="did not start"):
        directives.rehearse(1, 4, rate=1, real=None, told=print)

    assert clock.now == began


@pytest.mark.parametrize(("answers", "complete"), [([False, False, True], True), ([False] * 30, False)])
def test_coverage_is_polled_until_it_is_complete_or_the_time_is_over(clock, answers, complete):
    service = Mock()
    service.request.side_effect = [SimpleNamespace(body=json.dumps({"complete": one})) for one in answers]
    running = directive_deployment.DirectiveDeployment(None, None, None, service, {}, {})

    assert running.coverage("d-1", seconds=1) == {"complete": complete}
    service.request.assert_called_with("GET", "/v1/status/d-1")


class Hub:
    """One hub with a person of each kind, named after it. It cuts a stream a second after the one before."""

    def __init__(self, clock, *, spares="", cuts="", admits="", refuses="", late=0.0):
        self.clock = clock
        self.faults = SimpleNamespace(spares=spares, cuts=cuts, admits=admits, refuses=refuses, late=late)
        self.kinds = {kind: kind for kind in directive_deployment.KINDS}
        self.hubs = {"hub": {"port": 1, "keys": self.kinds}}
        self.allowed = ALLOWED["lifting"]
        self.streams = {}

    async def connect(self, _host, _port):
        def answer(request):
            kind = request.decode().partition("Bearer ")[2].split()[0]
            if kind in (self.allowed | {self.faults.admits}) - {
                self.faults.refuses * (len(self.allowed) == 2)
            }:
                token = {"choices": [{"delta": {"content": f"{self.clock.now + self.faults.late:.6f} "}}]}
                reader.feed_data(f"HTTP/1.1 200 OK\r\n\r\n: ping\ndata: {json.dumps(token)}\n".encode())
                self.streams[kind] = reader
            else:
                reader.feed_data(b'HTTP/1.1 451 No\r\nContent-Length: 26\r\n\r\n{"error": {"code": "law"}}')

        reader = asyncio.StreamReader()
        return reader, SimpleNamespace(write=answer, close=list)

    async def issue(self, name):
        self.logged = self.clock.now
        self.allowed = ALLOWED[name]
        ended = (self.streams.keys() - self.allowed - {self.faults.spares}) | (
            {self.faults.cuts} & self.streams.keys()
        )

        for kind in sorted(ended):
            self.clock.now += 1
            code = "needs_fact" if kind == "stranger" else "refused_by_directive"
            self.streams.pop(kind).feed_data(f"data: {json.dumps({'error': {'code': code}})}\n".encode())
            await asyncio.sleep(0)
        return f"drill-{name}", self.logged

    async def coverage(self, _identity, seconds):
        at = str(Instant(round(self.clock.now * 1e6)))
        return {"complete": True, "hubs": [{"hub": "hub", "acknowledged_at": at, "streams_cut": 7}]}


@pytest.fixture
def rehearse(clock, monkeypatch):
    def run(hub, real=None):
        at_once = {
            "open_connection": hub.connect, "sleep": lambda _: asyncio.sleep(0),
            "to_thread": lambda call, *arguments, **options: call(*arguments, **options),
        }  # fmt: skip
        monkeypatch.setattr(directives, "asyncio", SimpleNamespace(**vars(asyncio) | at_once))
        monkeypatch.setattr(directives, "_END_TIMEOUT", 0)
        monkeypatch.setattr(directives, "with_hubs", Mock(return_value=contextlib.nullcontext(hub)))
        return directives.rehearse(1, 4, rate=2.5, real=real, told=print, lease=9)

    return run


def test_the_order_keeps_citizens_the_relief_lets_staff_back_and_the_lifting_everybody(rehearse, clock):
    report = rehearse(Hub(clock))

    directives.with_hubs.assert_called_once_with(1, 4, rate=2.5, real=None, lease=9)
    columns = ("cut", "kept", "answered_again", "refused_again")
    assert [[phase[name] for name in columns] for phase in report["phases"]] == [
        [3, 1, 0, 3],
        [0, 1, 1, 2],
        [0, 2, 2, 0],
    ]
    assert report["phases"][0]["hubs"] == [{"hub": "hub", "acknowledged_s": 3, "streams_cut": 7}]
    assert [report[name] for name in ("refused_streams", "p50_s", "p99_s", "max_s")] == [3, 2, 3, 3]
    assert [report[name] for name in ("hubs", "streams", "wrongly_cut", "wrongly_served")] == [1, 4, 0, 0]


@pytest.mark.parametrize("people", list(itertools.permutations(["foreign", "staff", "stranger"])))
def test_the_latencies_do_not_depend_on_the_order_of_the_streams(rehearse, clock, people):
    hub = Hub(clock)
    hub.hubs["hub"]["keys"] = {person: person for person in ("citizen", *people)}

    report = rehearse(hub)

    assert [report[name] for name in ("p50_s", "p99_s", "max_s")] == [2, 3, 3]


@pytest.mark.parametrize(
    ("fault", "real", "cut", "served"),
    [
        ({"cuts": "citizen"}, None, 3, 0),  # by each of the three directives
        ({"refuses": "staff"}, None, 1, 0),
        ({"spares": "staff"}, None, 0, 1),
        ({"admits": "foreign"}, None, 0, 2),
        ({"late": 3}, None, 0, 0),  # the hub acknowledges after three seconds
        ({"late": 3.05}, None, 0, 3),
        ({"late": 3.05}, Path("model.gguf"), 0, 0),
        ({"late": 3.15}, Path("model.gguf"), 0, 3),
    ],
)
def test_each_wrong_cut_and_each_token_after_the_acknowledgement_counts(
    rehearse, clock, fault, real, cut, served
):
    report = rehearse(Hub(clock, **fault), real)

    assert (report["wrongly_cut"], report["wrongly_served"]) == (cut, served)


def test_a_refusal_before_any_order_ends_the_drill(rehearse, clock):
    hub = Hub(clock)
    hub.allowed = {"citizen"}

    with pytest.raises(HubError, match="before any order"):
        rehearse(hub)
