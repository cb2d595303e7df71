import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.estate import free_port
from tests.waiting import wait_until

from mythos.errors import InputError, ProcessError
from mythos.home import supervisor as processes
from mythos.home.supervisor import Supervisor, answers, run


@pytest.mark.slow
def test_a_command_gives_its_document(tmp_path: Path) -> None:
    document = run(["doctor", "--home", str(tmp_path), "--port", str(free_port())])
    assert "ready" in document


@pytest.mark.slow
def test_a_command_that_fails_carries_its_words_and_its_status(tmp_path: Path) -> None:
    with pytest.raises(ProcessError, match=r"no keys in .*Make one: mythos keys new") as caught:
        run(["keys", "list", "--home", str(tmp_path / "none")])
    assert caught.value.exit_status == 2


@pytest.mark.slow
def test_a_service_that_ends_at_once_is_said_with_its_last_words(tmp_path: Path) -> None:
    supervisor = Supervisor(tmp_path / "run")
    supervisor.start("log", ["log", "serve", "--home", str(tmp_path / "home")])
    with pytest.raises(ProcessError, match="there is no Mythos home"):
        supervisor.await_ready("log", f"unix:{tmp_path}/none.sock")
    supervisor.stop()
    assert (tmp_path / "run" / "log.log").stat().st_mode & 0o777 == 0o600


LISTEN = """
import socket, sys
listener = socket.socket(socket.AF_UNIX)
try:
    listener.bind({path!r})
except OSError:
    __import__("os").unlink({path!r}); listener.bind({path!r})
listener.listen()
print("greeting", flush=True)
"""


@pytest.fixture
def supervisor(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Supervisor]:
    """A supervisor whose services are scripts, given as their only argument."""
    monkeypatch.setattr(processes, "command_line", lambda argv: [sys.executable, "-c", *argv])
    made = Supervisor(tmp_path / "run")
    yield made
    made.stop()


def watched(supervisor: Supervisor, done: str) -> list[str]:
    """Look after the services until a line with `done` is told; all the lines."""
    told: list[str] = []

    def look() -> bool:
        supervisor.watch(told.append)
        return any(done in line for line in told)

    wait_until(look)
    return told


@pytest.mark.slow
def test_a_killed_service_is_started_again_and_its_log_says_why(
    supervisor: Supervisor, tmp_path: Path
) -> None:
    path = str(tmp_path / "s.sock")
    supervisor.start("witness", [LISTEN.format(path=path) + "import time; time.sleep(60)"])
    supervisor.await_ready("witness", f"unix:{path}")
    first = supervisor.running["witness"]
    first.kill()
    first.wait()
    told = watched(supervisor, "answers again")
    assert told == ["witness ended by signal 9 (SIGKILL). Starting it again", "witness answers again"]
    assert supervisor.running["witness"].pid != first.pid
    log = (tmp_path / "run" / "witness.log").read_text()
    assert log.count("greeting") == 2
    assert "Z witness ended by signal 9 (SIGKILL)" in log


@pytest.mark.slow
def test_the_next_process_of_a_service_gets_what_a_killed_one_left(
    supervisor: Supervisor, tmp_path: Path
) -> None:
    """A line to somebody else, who hears both; nobody else holds an end of it."""
    path = str(tmp_path / "s.sock")
    script = f"""
import os, socket, time
from mythos.home.descriptors import descriptor_sender, left
found = left("line")
if found is None:
    found, other = (end.detach() for end in socket.socketpair())
    if not os.fork():
        os.close(found)
        with socket.socket(fileno=other) as end, open({str(tmp_path / "heard")!r}, "wb", 0) as file:
            while data := end.recv(9): file.write(data)
            file.write(b".")
        os._exit(0)
    os.close(other)
    descriptor_sender("line")(found)
socket.socket(fileno=found).send(b"x")
""" + LISTEN.format(path=path)
    supervisor.start("hub", [script + "time.sleep(60)"], sockets=tmp_path)
    supervisor.await_ready("hub", f"unix:{path}")
    supervisor.running["hub"].kill()
    watched(supervisor, "answers again")
    supervisor.end("hub")
    assert wait_until(lambda: (tmp_path / "heard").read_bytes().partition(b".")[1])
    assert (tmp_path / "heard").read_bytes() == b"xx."


@pytest.mark.slow
def test_a_service_that_breaks_is_said_with_its_last_error(supervisor: Supervisor, tmp_path: Path) -> None:
    path, mark = str(tmp_path / "s.sock"), tmp_path / "broken"
    breaks = f"""
import pathlib, sys
if pathlib.Path({str(mark)!r}).exists():
    pathlib.Path({str(mark)!r}).unlink()
    print("mythos: the disk vanished\\nmore words", flush=True); sys.exit(3)
"""
    supervisor.start("log", [breaks + LISTEN.format(path=path) + "import time; time.sleep(60)"])
    supervisor.await_ready("log", f"unix:{path}")
    mark.touch()
    supervisor.running["log"].kill()
    told = watched(supervisor, "the disk vanished")
    assert (
        told[-1]
        == "log ended with exit status 3; its last error: the disk vanished. Starting it again in 1 s"
    )


@pytest.mark.slow
def test_only_what_cannot_come_back_is_given_up(
    supervisor: Supervisor, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    refused = 'import sys; print("mythos: revoked: moved"); sys.exit(1)'
    supervisor.start("hub", [refused])
    supervisor.running["hub"].wait()
    with monkeypatch.context() as full:
        full.setattr(processes, "disk_is_full", lambda *_: True)
        [told] = watched(supervisor, "free space")
        assert f"The disk of {tmp_path} is full" in told
    with pytest.raises(ProcessError, match=r"hub cannot be restarted: .*revoked: moved") as caught:
        watched(supervisor, "never")
    assert caught.value.exit_status == 1


@pytest.mark.slow
def test_time_counts_only_while_nothing_moves(supervisor: Supervisor, tmp_path: Path) -> None:
    supervisor.patience = 2
    path = str(tmp_path / "s.sock")
    busy = "import time\nwhile time.process_time() < 2.5: pass\n"
    supervisor.start("hub", [busy + LISTEN.format(path=path) + "time.sleep(60)"])
    supervisor.await_ready("hub", f"unix:{path}")
    supervisor.start("idle", ["import time; time.sleep(60)"])
    with pytest.raises(ProcessError, match=r"all services were idle for 2 s"):
        supervisor.await_ready("idle", f"unix:{tmp_path}/none.sock")


@pytest.mark.slow
def test_children_end_with_their_parent_even_by_sigkill(tmp_path: Path) -> None:
    script = (
        "import sys, time\n"
        "from pathlib import Path\n"
        "from mythos.home import supervisor as processes\n"
        "processes.command_line = lambda argv: [sys.executable, '-c', 'import time; time.sleep(60)']\n"
        f"supervisor = processes.Supervisor(Path({str(tmp_path / 'run')!r}))\n"
        "supervisor.start('sleeper', [])\n"
        "print(supervisor.running['sleeper'].pid, flush=True)\n"
        "time.sleep(60)\n"
    )
    parent = subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True)
    assert parent.stdout is not None
    child = int(parent.stdout.readline())
    parent.send_signal(signal.SIGKILL)
    parent.wait()
    parent.stdout.close()
    wait_until(lambda: _state(child) == "Z")


def _state(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[0]
    except OSError:
        return "Z"


def test_who_answers_at_an_address(tmp_path: Path) -> None:
    path = tmp_path / "s.sock"
    assert not answers(f"unix:{path}")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen()
        assert answers(f"unix:{path}")
    assert not answers("http://127.0.0.1:1/readyz")


def test_a_shadowing_distribution_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    import importlib.metadata

    monkeypatch.setattr(
        importlib.metadata, "packages_distributions", lambda: {"mythos": ["mythos-hub", "mythos"]}
    )
    with pytest.raises(InputError, match="shadows"):
        processes.refuse_shadowed_package()
    monkeypatch.setattr(importlib.metadata, "packages_distributions", lambda: {"mythos": ["mythos-hub"]})
    processes.refuse_shadowed_package()


@pytest.mark.slow
def test_a_hub_that_says_it_is_loading_is_waited_for_however_idle_it_looks(tmp_path, monkeypatch):
    loading = b'{"error": {"loading": {"stage": "decrypting", "done": 1000, "total": 2000}}}'
    supervisor, shown = Supervisor(tmp_path, patience=0.3), []
    monkeypatch.setattr(processes, "command_line", lambda _: ["sleep", "86400"])
    monkeypatch.setattr(processes, "_total_activity", lambda _: 0)
    monkeypatch.setattr(processes, "_get", lambda _: (200, b"") if len(shown) > 10 else (503, loading))
    supervisor.start("hub", [])
    try:
        supervisor.await_ready("hub", "http://hub.invalid/readyz", show=shown.append)
    finally:
        supervisor.stop()
    assert shown[0].bar() == "[##########          ] decrypting, 1.0 kB of 2.0 kB"
