"""The parties and services of a deployment on one machine, as `mythos up` and the drills build it."""

from __future__ import annotations

import shutil
import signal
import tempfile
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from mythos.home.layout import Home
from mythos.home.supervisor import Supervisor

APPROVERS: Final = ("approver-a", "approver-b")
WITNESSES: Final = ("witness", "host-witness")
RELEASE_SERVICES: Final = tuple(f"release-{name}" for name in APPROVERS)

PARTY_KEYS: Final = (
    ("owner", "owner", False),
    ("owner", "log", False),
    ("owner", "root", False),
    ("approver-a", "approver-a", True),
    ("approver-b", "approver-b", True),
    ("host", "host", False),
    ("host", "host-witness", False),
    ("witness", "witness", False),
)
"""Each key's party and name, and whether it also receives key shares."""


def service_command(home: Home, name: str, witnesses: Sequence[str] = WITNESSES) -> list[str]:
    """Return the `mythos` arguments that start a witness, the log, or a release service (`release-PARTY`)."""
    if name == "log":
        addresses = (part for witness in witnesses for part in ("--witness", home.address(witness)))
        return ["log", "serve", "--as", "owner", *addresses]
    if name == "host-witness":
        return ["witness", "serve", "--as", "host", "--name", name]
    if name == "witness":
        return ["witness", "serve", "--as", name]
    return ["release", "serve", "--as", name.removeprefix("release-")]


def start_services(
    home: Home, supervisor: Supervisor, *names: str, witnesses: Sequence[str] = WITNESSES
) -> None:
    """Start services side by side, and wait until all of them answer. The log asks `witnesses`."""
    for name in names:
        Path(home.address(name).removeprefix("unix:")).unlink(missing_ok=True)
        supervisor.start(name, [*service_command(home, name, witnesses), "--home", str(home.path)])
    for name in names:
        supervisor.await_ready(name, home.address(name))


@contextmanager
def temporary_deployment() -> Generator[tuple[Home, Supervisor]]:
    """Yield an empty data directory and a supervisor. Its services and files are gone afterwards."""
    folder = Path(tempfile.mkdtemp(prefix="mythos-drill-"))
    home = Home(folder / "home")
    supervisor = Supervisor(folder / "run")
    try:
        yield home, supervisor
    finally:
        for process in supervisor.running.values():
            if process.poll() is None:
                process.send_signal(signal.SIGCONT)  # a drill may have stopped it
        supervisor.stop()
        shutil.rmtree(home.runtime, ignore_errors=True)
        shutil.rmtree(folder, ignore_errors=True)
