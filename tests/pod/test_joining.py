"""A pod's front beside services that were set up as the pilot page says: https, with client certificates."""

import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
from dataclasses import replace
from pathlib import Path

import httpx
import pytest
from click.testing import CliRunner
from tests.custody.makers import Intel
from tests.pod.pods import written
from tests.pod.test_hub import Pod, web_server
from tests.tiers import need_root

from mythos._base.tls import PARTIES
from mythos.cli import cli
from mythos.custody.hardware.evidence import read
from mythos.custody.hardware.machine import LocalProver
from mythos.custody.pod import attester
from mythos.operations.pod.custodian import ATTESTER, CELL
from mythos.operations.pod.front import IDENTITY
from mythos.operations.pod.write import HARDWARE

pytestmark = [pytest.mark.long, pytest.mark.extra("attestation")]
INTEL = Intel()


class Simulated(LocalProver):
    def _report(self, data):
        return "tdx", INTEL.quote(data), b""


def typed(home, line):
    result = CliRunner().invoke(cli, [*line.split(), "--home", home], catch_exceptions=False)
    assert result.exit_code == 0, result.output


def start_pilot(stack):
    """The ports are fixed, so each run has its own addresses on the loopback interface."""
    network = f"127.{os.getpid() // 256 % 250 + 1}.{os.getpid() % 256}"
    typed(
        "developer",
        f"keys card --new --as approver-a --organisation Developer --host {network}.1 --out a.json",
    )
    typed(
        "ministry", f"keys card --new --as approver-b --organisation Ministry --host {network}.2 --out b.json"
    )
    typed("hub", f"keys card --new --as host --organisation Operator --country JP --host {network}.3 --out h")
    typed("developer", "trust init --card a.json --card b.json --card h")
    typed("ministry", "trust sign developer/owner/trust/1.dsse --yes")
    typed("hub", "trust accept developer/owner/trust/1.dsse")

    for home, service in (("developer", "log"), ("ministry", "witness"), ("ministry", "release")):
        command = [sys.executable, "-m", "mythos", service, "serve", "--home", home]
        process = stack.enter_context(subprocess.Popen(command))
        stack.callback(process.terminate)


def start_attester(stack, machine):
    listener = stack.enter_context(socket.socket(socket.AF_UNIX))
    listener.bind(str(ATTESTER))
    listener.listen()
    line, _cell = map(stack.enter_context, socket.socketpair(type=socket.SOCK_SEQPACKET))
    CELL.touch()

    def serve():
        with contextlib.suppress(OSError):
            attester.serve(listener, line, machine)

    thread = threading.Thread(target=serve)
    thread.start()
    stack.callback(thread.join)
    stack.callback(listener.shutdown, socket.SHUT_RDWR)


@pytest.fixture
def stack(monkeypatch):
    need_root("to give a pod's folders to its group")

    monkeypatch.setattr(PARTIES, "folder", None)
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="mythos-test-"))
        stack.enter_context(contextlib.chdir(folder))
        yield stack


def test_a_pod_joins_the_pilot_without_a_restart_and_without_an_address(stack):
    pod = Pod(Path.cwd(), stack)
    for folder in (HARDWARE, IDENTITY.parent, Path("www")):
        folder.mkdir()
    start_pilot(stack)
    start_attester(stack, Simulated(HARDWARE))

    files = stack.enter_context(web_server(Path("www")))
    policy = Path("hub/trust.policy").read_text()
    written(Path("values"), policy=policy, settings=f"port = {pod.port}\n", sealed=f"{files}/my-model")
    argument = json.loads(Path("values/pod/values.json").read_text())["written"]["argument"]
    front = pod.start({"command": ["mythos", "pod", "front", argument]})
    assert "this pod has none" in pod.reach(front, "log", "network")["advice"]

    identity = Path("hub/tls/tls.crt").read_bytes() + Path("hub/tls/tls.key").read_bytes()
    IDENTITY.write_bytes(identity.ljust(1 << 20, b"\0"))
    assert f"{files}/tokyo.evidence" in pod.reach(front, "makers", "machine")["advice"]

    bare = read(httpx.get(f"http://127.0.0.1:{pod.port - 1}/evidence", trust_env=False).content)
    assert (bare.kind, bare.collateral) == ("tdx", "")
    Path("www/tokyo.evidence").write_bytes(replace(bare, collateral=INTEL.collateral()).to_bytes())
    pod.reach(front, "platform", "other_measurement")

    machines = [{"chip": "00" * 16, "site": "A", "country": "JP", "inspector": "B", "date": "2026-06-01"}]
    Path("machines.yaml").write_text(json.dumps(machines))
    least = "--least module=3 --least moduleMajor=0 --least microcode=0 --least evaluation=18"
    options = f"--machines machines.yaml {least} --allow guest-policy-unchecked --out next.json"
    typed("developer", f"trust platform tokyo --pod values/pod/expected.json {options}")
    typed("developer", "trust sign next.json --as owner --yes --out next.dsse")
    typed("developer", "trust sign next.dsse --as approver-a --yes")
    typed("ministry", "trust sign next.dsse --as approver-b --yes --publish")

    # The ministry's service admits the pod and reads its evidence, which no real processor has signed.
    pod.reach(front, "approvers", "unknown_root")
