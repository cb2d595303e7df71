"""The warden's reports, and the stage and limits of a sandbox, on a simulated kernel."""

import json
import os
import resource
import select
import signal
import struct
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest
from tests.engines.fronts import Front

from mythos.engines.cell import stage, warden
from mythos.engines.cell.walls import IsolationSupport
from mythos.errors import GrantError


@pytest.fixture(autouse=True)
def kernel(monkeypatch):
    kernel = Mock()
    kernel.os = Mock(O_NONBLOCK=0, O_CLOEXEC=0, W_OK=os.W_OK, ST_NOEXEC=os.ST_NOEXEC, getpid=lambda: 7)
    kernel.os.configure_mock(pipe2=lambda _: (3, 4), waitstatus_to_exitcode=os.waitstatus_to_exitcode)
    kernel.os._exit.side_effect = GeneratorExit
    kernel.signal.SIGKILL = signal.SIGKILL
    kernel.select.PIPE_BUF = select.PIPE_BUF

    for name in "os linux select signal shutil silence_standard_streams make_stage run_custodian".split():
        monkeypatch.setattr(warden, name, getattr(kernel, name))
    for name in "os linux shutil tempfile enter mount_memory read_setting".split():
        monkeypatch.setattr(stage, name, getattr(kernel, name))
    monkeypatch.setattr(warden, "process_space", lambda: ["boot", "namespace"])
    return kernel


@pytest.mark.parametrize(
    ("pipe", "said"), [(BlockingIOError(), {}), (b'{"code": "stalled"}', {"code": "stalled"})]
)
def test_a_cell_has_ended_with_its_custodian_and_is_empty_only_after_the_last_orphan(
    kernel, monkeypatch, pipe, said
):
    def wait():
        sent_when_waiting.append(len(front.sent))
        if len(sent_when_waiting) == 3:
            raise ChildProcessError

    front = Front()
    sent_when_waiting = []
    monkeypatch.setattr(warden, "Channel", lambda _: front)
    kernel.os.configure_mock(fork=lambda: 8, waitpid=lambda *_: (8, signal.SIGALRM), wait=wait)
    kernel.os.read.side_effect = [pipe]

    with pytest.raises(GeneratorExit):
        warden.guard(Mock())

    assert front.sent == [
        {"kind": "ended", "status": -signal.SIGALRM, "fresh": True} | said,
        {"kind": "empty"},
    ]
    assert sent_when_waiting == [1, 1, 1]
    assert kernel.linux.mock_calls == [
        call.call("prctl", 36, 1, 0, 0, 0),  # PR_SET_CHILD_SUBREAPER
        call.open_process(8),
        call.signal_process(kernel.linux.open_process.return_value, signal.SIGKILL),
    ]
    assert kernel.shutil.rmtree.call_args.args == (kernel.make_stage.return_value,)


@pytest.mark.parametrize("parent", [7, 1])
def test_the_custodian_runs_for_the_fronts_user_and_only_below_its_warden(kernel, parent):
    kernel.os.configure_mock(fork=lambda: 0, getppid=lambda: parent)
    kernel.run_custodian.side_effect = GrantError("x" * 5000, code="recipe")
    sock = Mock(getsockopt=lambda *_: struct.pack("3I", 99, 1000, 2000))

    with pytest.raises(GeneratorExit):
        warden.guard(sock, lambda _: "channel")

    assert kernel.linux.call.call_args == call("prctl", 1, signal.SIGKILL, 0, 0, 0)  # PR_SET_PDEATHSIG
    assert kernel.run_custodian.called == (parent == 7)
    if parent == 7:
        channel, user, _, trace, _ = kernel.run_custodian.call_args.args
        assert (channel, user, trace["groups"]) == ("channel", 1000, [7])
        pipe, report = kernel.os.write.call_args.args
        assert (pipe, json.loads(report)["code"], len(report) < select.PIPE_BUF) == (4, "recipe", True)


@pytest.mark.parametrize(
    ("mounted", "writable", "noexec", "parent"),
    [
        ("tmpfs", "shm tmp", "", "shm"),
        ("ext4 tmpfs", "shm tmp", "shm", "tmp"),
        ("tmpfs ext4", "shm tmp", "shm", "shm"),
        ("tmpfs", "shm tmp", "shm tmp", "shm"),
        ("tmpfs", "tmp", "", "tmp"),
        ("ext4", "tmp", "", None),
    ],
)
def test_the_stage_is_in_memory_and_if_possible_where_programs_run(kernel, mounted, writable, noexec, parent):
    lines = [f"none /tmp {kind} rw 0 0" for kind in mounted.split()]
    kernel.read_setting.return_value = "\n".join([*lines, "none /tmp/below tmpfs rw 0 0"])
    kernel.os.access = lambda folder, _: Path(folder).name in writable
    kernel.os.statvfs = lambda folder: SimpleNamespace(f_flag=os.ST_NOEXEC * (Path(folder).name in noexec))
    kernel.tempfile.mkdtemp.return_value = "made"

    assert stage.make_stage() == Path("made")

    folder = kernel.tempfile.mkdtemp.call_args.kwargs["dir"]
    assert (folder and Path(folder).name) == parent


@pytest.mark.parametrize(("bubblewrap", "hard_core", "core"), [("bwrap", -1, 1), (None, 0, 0)])
def test_a_server_gets_no_core_dumps_and_all_the_files_and_locked_memory_allowed(
    kernel, monkeypatch, tmp_path, bubblewrap, hard_core, core
):
    def setrlimit(kind, values):
        if values[1] == resource.RLIM_INFINITY:
            raise ValueError
        limits[kind] = values

    limits = {"core": (0, hard_core), "files": (10, 99), "locked": (8, 64)}
    kinds = {"RLIMIT_CORE": "core", "RLIMIT_NOFILE": "files", "RLIMIT_MEMLOCK": "locked"}
    simulated = Mock(getrlimit=limits.get, setrlimit=setrlimit, RLIM_INFINITY=resource.RLIM_INFINITY, **kinds)
    monkeypatch.setattr(stage, "resource", simulated)
    monkeypatch.setattr(stage, "Path", lambda path: tmp_path / Path(path).name)

    stage.enter_sandbox(IsolationSupport(bubblewrap, processes=True, user=None), tmp_path)

    assert limits == {"core": (core, core), "files": (99, 99), "locked": (64, 64)}
    assert (tmp_path / "coredump_filter").read_text() == "0"
    namespaces = [call.enter(), call.mount_memory(tmp_path, 1 << 20, 0o700)] if bubblewrap else []
    assert kernel.mock_calls == [call.os.umask(0o022), *namespaces]
