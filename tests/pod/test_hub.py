"""A pod's life on a simulated processor: the chart's two commands, a real cell, approvers, log and tenant."""

import contextlib
import json
import os
import runpy
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from dataclasses import replace
from datetime import date
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import httpx
import pytest
import uvicorn
from click.testing import CliRunner
from starlette.staticfiles import StaticFiles
from tests import deployment
from tests.client.conftest import log, proxied  # noqa: F401 (fixtures)
from tests.custody.makers import FIRMWARE
from tests.deployment import served_deployment
from tests.engines.cell.cells import stand_in
from tests.estate import KEYS, free_port, grant_request, signed
from tests.pod.pods import SNP, rendered, written
from tests.tiers import need_root
from tests.waiting import EVER, wait_until

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.client.attested import AttestedConnection
from mythos.client.connection import Requirements
from mythos.custody.hardware import Makers
from mythos.custody.hardware import evidence as examining
from mythos.custody.hardware.machine import LocalProver
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import release_about
from mythos.custody.pod.attester import Attester
from mythos.engines.cell.walls import probe
from mythos.errors import MythosError
from mythos.evidence.estate import next_root, policy_text
from mythos.evidence.predicates import HubIdentity, InspectedMachine, Inspection, Leg, Revocation
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.hub import open_store
from mythos.operations.keys import read_card
from mythos.operations.pod import manage
from mythos.operations.trust import platforms
from mythos.units import Digest, Instant

pytestmark = [pytest.mark.long, pytest.mark.extra("attestation")]
ASKED = {"messages": [{"role": "user", "content": "seen"}]}


class Pod:
    """The containers of one pod, with `root` in the place of their file systems."""

    def __init__(self, root, stack):
        self.root, self.stack, self.port = root, stack, free_port()
        self.url, self.disk = f"https://127.0.0.1:{self.port}", root / "dev/mythos-state"
        for name in ("var/lib/mythos", "var/run/cdi", "run/mythos", "etc/mythos/sealed", "dev"):
            (root / name).mkdir(parents=True)
        os.chown(root / "run/mythos", 0, 10001)
        (root / "run/mythos").chmod(0o770)
        self.disk.write_bytes(bytes(2 << 20))

    def start(self, container):
        command = [sys.executable, Path(__file__).with_name("guest.py"), *container["command"][2:]]
        process = subprocess.Popen(command, cwd=self.root, stderr=subprocess.PIPE, text=True, process_group=0)
        self.stack.callback(self.end, process)
        return process

    @staticmethod
    def end(process, number=signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)
        return process.stderr.closed or process.communicate()[1]

    def boot(self, folder, grant=""):
        """Start the front, and have the processor report the registers of this pod."""
        registers = json.loads((folder / "pod/expected.json").read_text())["registers"]
        says = {"measurement": registers["measurement"], "host_data": registers["hostData"]}
        (self.root / "says").write_text(json.dumps(says))
        return self.start(rendered(folder, "--set", f"grant={grant}")["spec"]["containers"][0])

    def status(self):
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(f"http://127.0.0.1:{self.port - 1}", trust_env=False, verify=False).json()
        return {}

    def reach(self, front, stage, code=None):
        """Wait until the front is in a stage, for the reason with this code if one is given."""
        shown = {}

        def there():
            assert front.poll() is None, front.stderr.read()
            time.sleep(0.1)
            shown.clear()
            shown.update(self.status())
            return shown.get("stage") == stage and code in {None, shown.get("code")}

        try:
            wait_until(there)
        finally:
            print(shown)
        return shown

    def refusal(self, folder, grant=""):
        front = self.boot(folder, grant)
        said = front.communicate()[1]
        assert front.returncode
        return said


@contextlib.contextmanager
def web_server(folder):
    """Serve a folder, and yield its address."""
    app = StaticFiles(directory=folder)
    web = uvicorn.Server(uvicorn.Config(app, port=free_port(), log_level="error", ws="none", lifespan="off"))
    thread = threading.Thread(target=web.run)
    thread.start()
    try:
        yield f"http://127.0.0.1:{web.config.port}"
    finally:
        web.should_exit = True
        thread.join()


@pytest.fixture
def world(log, monkeypatch):  # noqa: F811
    need_root("to be a pod's users")
    if probe().bubblewrap is None:
        pytest.skip("hardware missing: namespaces")

    with contextlib.ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="mythos-test-")))
        root.chmod(0o755)
        (root / "model").mkdir()
        (root / "model/config.json").write_text("{}")
        monkeypatch.setattr(deployment, "ROUTE", (Leg("US", "JP", "weights"),))
        estate = stack.enter_context(served_deployment(log, root / "model", root))
        files = stack.enter_context(web_server(estate.sealed))
        pod, recipe = Pod(root, stack), replace(stand_in(root), walls="full")
        policy = policy_text(estate.view.update().root)
        releases = json.dumps([f"{name}={address}" for name, address in estate.approvers.items()])
        settings = f'log = "{log.log}"\nreleases = {releases}\nport = {pod.port}\n'
        values = {"policy": policy, "settings": settings, "sealed": files}
        home = Home(root / "operator")
        write_private(home.key("host"), KEYS["host"].to_text().encode())
        write_private(home.policy, policy.encode())
        operator = stack.enter_context(Party(home, "host", log.log))
        stack.callback(shutil.rmtree, Home(root / "var/lib/mythos/.mythos").runtime, ignore_errors=True)

        def publish(draft, *more):
            in_force = estate.view.update().root
            entry = signed(
                replace(draft, version=in_force.version + 1), by=("root", "approver-a", "approver-b", *more)
            )
            log.client.wait(log.client.append([entry])[0].index + 1)

        yield SimpleNamespace(**locals())


@pytest.mark.attack("host", "starts a pod on an older copy of its disk", "state_rolled_back")
def test_a_pod_serves_restores_its_state_and_refuses_a_rolled_back_disk(world, proxied, monkeypatch):  # noqa: F811
    pod, estate, folder, operator = world.pod, world.estate, world.root / "first", world.operator

    # The trust root allows the pod before anything has run.
    expected = written(folder, world.recipe, SNP, **world.values)
    pod.reach(front := pod.boot(folder), "custodian", "machine")
    pod.start(rendered(folder)["spec"]["initContainers"][0])
    assert "mythos trust platform" in pod.reach(front, "platform", "other_measurement")["advice"]
    processor = json.loads((world.root / "processor").read_text())
    machine = InspectedMachine(
        processor["chip"], inspection=Inspection("Tokyo 1", "JP", "Ministry", str(date(2026, 6, 1)))
    )
    least = {part: str(version) for part, version in FIRMWARE.items() if part != "fmc"}
    change = platforms.PlatformChange(
        pod=expected, machines=(machine,), least=least, allowed=["guest-policy-unchecked"]
    )
    world.publish(platforms.define(estate.view.update().root, "vault", change).root)

    # Outside tests, that processor is nobody's.
    pod.reach(front, "approvers", "unknown_root")
    assert not any(pod.disk.read_bytes())
    makers = Makers({Digest.of(bytes.fromhex(processor["root"])): "sev-snp-genoa"})
    judge = examining.judge
    monkeypatch.setattr(examining, "judge", lambda *data, **more: judge(*data, **more | {"makers": makers}))

    # It makes its key, which is listed on its evidence, and granted the weights.
    pod.reach(front, "unlisted")
    status, card = f"http://127.0.0.1:{pod.port - 1}", world.root / "card.json"
    with pytest.raises(MythosError, check=lambda error: error.code == "unknown_root"):
        manage.card(operator, status, "Hub KK", card)
    first_day = runpy.run_path(str(Path(__file__).parents[2] / "bench/hardware.py"))["main"]
    options = [str(folder / "pod"), "--pod", status, "--out", str(world.root / "vectors")]
    assert first_day(options, lambda files: LocalProver(files, makers=makers)) == 0

    def typed(*argv):
        where = ["--home", str(operator.home.path), "--log", operator.log]
        return CliRunner().invoke(cli, ["pod", *argv, *where], catch_exceptions=False).stdout

    for name in ("card", "send_keys"):  # no option makes a command believe the simulated processor
        monkeypatch.setattr(manage, name, partial(getattr(manage, name), makers=makers))
    assert "attested pod in JP" in typed("card", status, "--organisation", "Hub KK", "--out", str(card))
    holder = read_card(card).holder("tokyo")
    world.publish(
        next_root(estate.view.update().root, holder, ["host", "hub"], version=0, now=Instant.now()), "host"
    )
    pod.reach(front, "grant", "no_grant")
    pod.end(front)
    front = pod.boot(folder, estate.name)
    assert "--hub tokyo" in pod.reach(front, "grant", "no_grant")["advice"]
    hub = HubIdentity("tokyo", str(holder.key), "Hub KK", "JP")
    monkeypatch.setattr(deployment, "grant_request", lambda **terms: replace(grant_request(**terms), hub=hub))
    terms = {"version": 3, "release": 1, "hardware": ("vault",), "recipe": world.recipe}
    grant = estate.grant(**terms)

    # It serves a tenant who checks it first, and renews.
    pod.reach(front, "serving")
    with open_store(operator.home.party("host"), exclusive=False) as store:
        kept, revoked = (store.add_key("acme-holdings", "use", Instant.now()) for _ in range(2))
        assert typed("keys", "tokyo", pod.url) == "tokyo has saved 2 keys\n"
        earlier = pod.disk.read_bytes()
        store.revoke_key(revoked.split("-")[1], Instant.now())
    with pytest.raises(MythosError, match="not signed"):
        typed("keys", "osaka", pod.url)
    typed("keys", "tokyo", pod.url)

    def ask(url, key, path="/v1/chat/completions", **more):
        headers = {"authorization": f"Bearer {key}"}
        return httpx.request("POST" if more else "GET", url + path, headers=headers, timeout=EVER, trust_env=False, verify=False, **more)  # fmt: skip

    def converse():
        line = AttestedConnection(
            pod.url,
            Requirements(policy=world.log.policy, countries=("JP",)),
            estate.view,
            lambda *_: None,
            makers,
        )
        with proxied(line) as proxy:
            assert [ask(proxy.url, key, json=ASKED).status_code for key in (kept, revoked)] == [200, 401]
        assert proxy.error is None
        return proxy.verified[0].id

    receipt = converse()
    wait_until(lambda: estate.acts(grant).count("lease") > 1)

    # A broken front gets no evidence over a key of its own.
    about = release_about(grant, str(HpkePrivateKey.generate().public), "ab" * 32)
    with pytest.raises(MythosError, check=lambda error: error.code == "foreign_key"):
        Attester(world.root / "run/mythos/attester").prove(about, [], gpus=False, now=Instant.now())

    # After a kill it has its key, its API keys and its receipts, none of which the disk shows.
    private = (world.root / "var/lib/mythos/.mythos/host/keys/host.key").read_bytes()
    pod.end(front)
    assert not any(secret in pod.disk.read_bytes() for secret in (private, b"acme-holdings", b"SQLite"))
    pod.reach(front := pod.boot(folder, estate.name), "serving")
    wait_until(lambda: ask(pod.url, kept, f"/v1/receipts/{receipt}").status_code == 200)
    converse()

    # Without a restart it takes a renewed grant, reports a revocation, and opens again under a new grant.
    renewed = estate.grant(**terms, replaces=grant)
    wait_until(lambda: "lease" in estate.acts(renewed))
    assert pod.status()["stage"] == "serving"

    estate.append(Revocation(renewed, "a private reason", Instant.now()), "owner")
    assert "private" not in json.dumps(pod.reach(front, "revoked"))
    assert ask(pod.url, kept, f"/v1/receipts/{receipt}").status_code == 200

    grant = estate.grant(**terms)
    pod.reach(front, "serving")
    pod.end(front, signal.SIGTERM)
    assert (front.returncode, estate.acts(grant)[-1]) == (0, "wiped")

    # Another argument or image is another pod, and an older disk is refused.
    releases = estate.acts(grant).count("release")
    written(
        other := world.root / "other",
        world.recipe,
        SNP,
        **world.values | {"settings": world.settings + 'auditor = "host"\n'},
    )
    pod.reach(front := pod.boot(other, grant), "approvers", "other_measurement")
    pod.end(front)
    pod.disk.write_bytes(earlier)
    assert "state_rolled_back" in pod.refusal(folder, grant)
    assert estate.acts(grant).count("release") == releases
