"""What drills are made of: the host's requests, waiting, the small disk, the shifted clock and the engines."""

import asyncio
import errno
import json
import os
import signal
import sys
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock, call

import pytest
from tests.estate import KEYS, POLICY_TEXT, WEIGHTS, WHEN, ZERO, MemoryLog

from mythos._base.files import write_private
from mythos._base.http import Reply
from mythos.drills import deployment, disk, hubs, idle_engine, later
from mythos.drills.deployment import BackgroundCall, DrillDeployment, RunningEngine
from mythos.engines.frames import Decoder, encode
from mythos.errors import LeaseError, MachineError
from mythos.evidence.statement import Envelope
from mythos.home import supervisor
from mythos.units import Digest, Instant


@pytest.fixture
def parties(home, clock, monkeypatch):
    monkeypatch.setattr(Instant, "now", lambda: WHEN.plus(clock.now - 1_800_000_000))
    write_private(home.key("host"), KEYS["host"].to_text().encode())

    with asyncio.Runner() as loop:
        yield DrillDeployment(home, Mock(), loop, MemoryLog(), WEIGHTS)


def test_both_approvers_shares_and_renewals_are_relayed_to_the_engine(parties, monkeypatch):
    def ask(_self, approver, path, message):
        asked.append(Envelope.parse(message).statement().predicate | {"path": path})
        return Reply(200, "", approver[-1].encode())

    asked = []
    engine = AsyncMock(hello={"publicKey": "engine key"})
    engine.open.return_value = {"until": str(WHEN.plus(3))}
    engine.renew.return_value = {"until": str(WHEN.plus(6))}
    monkeypatch.setattr(DrillDeployment, "ask", ask)
    monkeypatch.setattr(deployment.Engine, "launch", AsyncMock(return_value=engine))
    monkeypatch.setattr(deployment, "open_process", lambda _: os.open(os.devnull, os.O_RDONLY))

    running = parties.open(ZERO, shift=-5.0)
    assert (running.until, running.gone.wait(60), running.alive) == (WHEN.plus(3), WHEN, False)
    assert deployment.Engine.launch.call_args.kwargs["command"][-2:] == ("mythos.drills.idle_engine", "-5.0")
    assert engine.open.call_args.args[0]["answers"] == ["YQ==", "Yg=="]
    assert (asked[0]["path"], asked[0]["grant"], asked[0]["engineKey"]) == (
        "/v1/release",
        str(ZERO),
        "engine key",
    )

    assert parties.renew(running) == parties.renew(running) == [b"a", b"b"]
    assert [request["renewal"] for request in asked[2:]] == [1, 1, 2, 2]
    assert asked[2]["releaseRequest"] == str(Digest.of(running.request))
    assert running.until == WHEN.plus(6)


@pytest.mark.parametrize(
    ("until", "gone", "expected"),
    [(3, 4.0, ("lease_ended", 0.5)), (3, 2.0, ("lease_ended", -1.5)), (-2, -1.0, ("lease_ended", 1)), (3, None, ("alive", 0))],
)  # fmt: skip
def test_an_engines_lateness_is_corrected_for_the_delay_of_the_drills_own_timer(
    parties, clock, until, gone, expected
):
    clock.sleep = lambda seconds: setattr(clock, "now", clock.now + seconds + 0.5)
    ended = parties.loop.get_loop().create_future()
    ended.set_result(SimpleNamespace(code="lease_ended"))
    exit_time = BackgroundCall(list, answer=gone and WHEN.plus(gone))

    assert (
        parties.ends(RunningEngine(Mock(ended=ended), ZERO, b"", WHEN.plus(until), exit_time), 5) == expected
    )


@pytest.mark.parametrize(("pace", "lease"), [(2.9, 3), (3.1, 4)])
def test_no_lease_is_shorter_than_the_setup_took_and_both_approvers_sign(parties, monkeypatch, pace, lease):
    grants = Mock(Terms=deployment.grants.Terms)  # each of its acts waits for the served log
    monkeypatch.setattr(deployment, "grants", grants)
    parties.pace = pace
    parties.law = 5

    parties.approved(3, opens=7)

    owner, terms, _ = grants.request.call_args.args
    assert (owner.name, terms.lease, terms.opens, terms.determination) == ("owner", lease, 7, 5)
    assert [approval.args[0].name for approval in grants.approve.call_args_list] == [
        "approver-a",
        "approver-b",
    ]


def test_every_usage_entry_is_new_and_a_size_is_reached_exactly(parties):
    assert parties.append(parties.usage(), parties.usage()).index == 2
    assert len(set(parties.log.held)) == 3
    assert [parties.reaches(size, "acknowledged", 1) for size in (3, 4)] == [True, False]


def test_a_background_call_answers_with_its_refusal():
    error = LeaseError("ended")

    assert BackgroundCall(Mock(side_effect=error)).begin().wait(60) is error


@pytest.mark.parametrize("is_root", [True, False])
def test_a_small_disk_is_mounted_privately_and_removed_after_a_failure(monkeypatch, tmp_path, is_root):
    libc = Mock(
        **{
            "unshare.side_effect": [0] if is_root else [-1, 0],
            "mount.return_value": 0,
            "umount2.return_value": 0,
        }
    )
    monkeypatch.setattr(disk, "_LIBC", libc)
    monkeypatch.setattr(disk, "Path", lambda name: tmp_path / name.rpartition("/")[2])
    monkeypatch.setattr(disk, "os", Mock(getuid=lambda: 7, getgid=lambda: 8, fsencode=os.fsencode))

    with pytest.raises(KeyError), disk.small_disk(tmp_path, 4096):
        raise KeyError

    assert libc.mock_calls[-4:] == [
        call.unshare(0x20000 if is_root else 0x10020000),  # CLONE_NEWNS, CLONE_NEWUSER
        call.mount(None, b"/", None, 0x44000, None),  # MS_REC, MS_PRIVATE
        call.mount(b"drill", bytes(tmp_path), b"tmpfs", 0, b"size=4096,mode=0700"),
        call.umount2(bytes(tmp_path), 2),
    ]
    maps = {} if is_root else {"setgroups": "deny", "gid_map": "0 8 1", "uid_map": "0 7 1"}
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == maps


def test_without_a_namespace_nothing_is_mounted(monkeypatch, tmp_path):
    monkeypatch.setattr(disk, "_LIBC", Mock(["unshare"], unshare=lambda _: -1))
    monkeypatch.setattr(disk, "Path", None)

    with pytest.raises(MachineError, match="unshare"), disk.small_disk(tmp_path, 4096):
        pass


def test_the_filler_grows_until_the_disk_refuses(monkeypatch, tmp_path):
    write = Mock(side_effect=[4096, 100, OSError(errno.ENOSPC, "full")])
    monkeypatch.setattr(disk, "os", SimpleNamespace(**vars(os) | {"write": write}))

    assert (disk.fill(tmp_path), write.call_count) == (tmp_path / "filler", 3)


def test_a_shifted_command_has_both_clocks_shifted_and_passes_the_shift_on(monkeypatch):
    monkeypatch.setattr(later, "time", clock := Mock(time=lambda: 100.0))
    monkeypatch.setattr(Instant, "now", lambda: WHEN)
    monkeypatch.setattr(supervisor, "command_line", None)
    monkeypatch.setattr(later, "runpy", Mock())
    monkeypatch.setattr(sys, "argv", ["later", "-60", "up"])

    later.main()

    assert (clock.time(), Instant.now(), sys.argv) == (40, WHEN.plus(-60), ["later", "up"])
    assert supervisor.command_line(["log"])[1:] == ["-m", "mythos.drills.later", "-60", "log"]
    later.runpy.run_module.assert_called_once_with("mythos", run_name="__main__")


def test_the_idle_engine_arms_its_timer_when_it_opens_and_only_for_a_valid_renewal(monkeypatch, tmp_path):
    kinds = ("open", "renew", "renew", "audit", "open")
    process = Mock(**{"hello.return_value": {}, "remaining.side_effect": [3, 6, 5], "getpid.return_value": 1})
    process.recv.side_effect = [encode({"kind": kind, "id": number}) for number, kind in enumerate(kinds)]
    process.renew.side_effect = [LeaseError("replayed"), {"until": "later"}]
    process.socket.return_value = process
    for name in ("timer", "socket", "os"):
        monkeypatch.setattr(idle_engine, name, process)
    for name in ("shift_clock", "confine_before_library"):
        monkeypatch.setattr(idle_engine, name, getattr(process, name))
    monkeypatch.setattr(idle_engine, "SealedCustodian", lambda: process)
    monkeypatch.setattr(sys, "argv", ["idle_engine", "-60", "9"])

    with (tmp_path / "weights").open("w") as weights:
        process.open_gguf.side_effect = [Mock(descriptor=weights.fileno(), facts={}), LeaseError("ended")]
        idle_engine.main()

    sent = list(Decoder().feed(b"".join(one.args[0] for one in process.sendall.call_args_list)))
    assert [frame["kind"] for frame in sent] == [
        "hello",
        "opened",
        "ready",
        "failed",
        "renewed",
        "audited",
        "ended",
    ]
    assert (sent[3]["code"], sent[4]["id"], sent[4]["until"], sent[5]["seconds"]) == ("lease", 2, "later", 5)
    assert sent[5]["holds"] == str((tmp_path / "weights").resolve())
    assert process.mock_calls[:3] == [
        call.shift_clock(-60),
        call.socket(fileno=9),
        call.confine_before_library(),
    ]
    assert process.arm.call_args_list == [call(3), call(6)]


def test_canned_tokens_are_the_times_at_which_they_were_made_at_the_given_rate(clock, monkeypatch, tmp_path):
    async def stream():
        config = {"real": None, "rate": 4, "model": "m", "weights": str(WEIGHTS)}
        serving = await hubs._Opener(config, tmp_path).open()
        frames = serving.engine.generate("chat", {})
        texts = [(await anext(frames)).get("text") for _ in range(4)]
        return texts, serving.model, serving.weights, (await serving.engine.close()).code

    monkeypatch.setattr(hubs, "time", clock)
    monkeypatch.setattr(
        hubs, "asyncio", SimpleNamespace(**vars(asyncio) | {"sleep": AsyncMock(side_effect=clock.sleep)})
    )

    texts = [None, "1800000000.000000 ", "1800000000.250000 ", "1800000000.500000 "]
    assert asyncio.run(stream()) == (texts, "m", WEIGHTS, "stopped")


def test_a_plain_model_is_copied_whole_into_memory_that_cannot_be_changed(tmp_path):
    (tmp_path / "model").write_bytes(b"weights")
    custodian = hubs._PlainCustodian()
    assert custodian.remaining() <= 0

    opened = custodian.open({"plain": str(tmp_path / "model")})

    with open(opened.descriptor, "rb") as memory, pytest.raises(PermissionError):
        os.pwrite(memory.fileno(), b"W", 0)
    assert (opened.facts, custodian.remaining() > 0) == ({"bytes": 7}, True)


def test_every_hub_gets_a_process_and_is_stopped_even_if_another_is_gone(monkeypatch):
    system = Mock(
        SIGTERM=signal.SIGTERM,
        **{"fork.side_effect": [11, 12], "kill.side_effect": [ProcessLookupError, None]},
    )
    for name in ("os", "signal", "importlib"):
        monkeypatch.setattr(hubs, name, system)

    hubs._hubs({"hubs": ["a", "b"]})
    system.signal.call_args.args[1]()

    assert system.waitpid.call_args_list == [call(11, 0), call(12, 0)]
    assert system.kill.call_args_list == [call(11, signal.SIGTERM), call(12, signal.SIGTERM)]


def test_a_hub_gives_its_people_keys_only_once_it_has_a_lease(monkeypatch, tmp_path):
    async def serve(settings, _socket, _opener, on_ready, _stop):
        settings.enforce(None, None)
        for step in (lambda: on_ready(None), enforcement.leased.set):
            assert not ready.exists()
            step()
            await asyncio.sleep(0)
            await asyncio.sleep(0)
        assert (settings.log, settings.signer.id, settings.slots) == ("unix:log", KEYS["host"].id, 5)

    files = {"policy": POLICY_TEXT, "persons": "", "entities": "", "host.key": KEYS["host"].to_text()}
    for name, text in files.items():
        write_private(tmp_path / name, text.encode())
    config = {name: str(tmp_path / name) for name in files} | {"folder": tmp_path, "keys": tmp_path}
    config |= {"log": "unix:log", "directives": "unix:d", "slots": 5, "hubs": {"host": ["p"], "other": ["q"]}}

    ready = tmp_path / "host" / "ready.json"
    enforcement = SimpleNamespace(leased=asyncio.Event())
    monkeypatch.setattr("mythos.hub.serve", serve)
    monkeypatch.setattr("mythos.hub.listen", lambda *_: Mock(getsockname=lambda: ("", 7)))
    monkeypatch.setattr("mythos.hub.policy.directives.Enforcement", lambda *_: enforcement)
    monkeypatch.setattr(supervisor, "die_with_parent", Mock())

    with asyncio.Runner() as runner:
        monkeypatch.setattr(runner.get_loop(), "add_signal_handler", Mock())
        runner.run(hubs._serve(config, "host"))

    announced = json.loads(ready.read_text())
    assert (announced["port"], list(announced["keys"])) == (7, ["p"])


@pytest.mark.parametrize(("needed", "is_reached"), [(0.5, True), (1.5, False)])
def test_a_condition_is_awaited_for_the_given_time_and_no_longer(clock, needed, is_reached):
    start = clock.now

    assert deployment.until(lambda: clock.now >= start + needed, 1) is is_reached
    assert clock.now - start == pytest.approx(min(needed, 1), abs=0.05)
