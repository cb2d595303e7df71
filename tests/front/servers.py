"""Two owners' sealed models, their hubs, a front and a tenant's proxy, as real processes on the loopback."""

import contextlib
import json
import shutil
import subprocess
import sys
import time
from dataclasses import replace

import httpx
from click.testing import CliRunner
from tests.deployment import served_deployment
from tests.estate import free_port, holder, key, served, trust_root
from tests.waiting import PATIENCE, wait_until

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.evidence.estate import next_root, policy_text
from mythos.home.layout import Home
from mythos.units import Instant

SECRET = b"s" * 32
HUB_KEYS = {"large": "host", "small": "osaka"}


def soon(reached):
    """Wait as `wait_until` does, for a condition that is costly to check."""
    return wait_until(lambda: reached() or time.sleep(0.2))


def two_owners_root():
    """Return a trust root with a second owner, its approver, and a second hub."""
    root = trust_root(now=Instant.now())
    newcomers = {
        "second-owner": ("Small Inc.", ["owner", "compliance"]),
        "approver-c": ("Small Inc.", ["approver"]),
        "osaka": ("Hub KK", ["host", "hub"]),
    }
    for name, (organisation, roles) in newcomers.items():
        root = next_root(root, holder(name, organisation), roles, version=1, now=root.issued_at)
    return replace(root, version=1)


@contextlib.contextmanager
def two_owners(folder, models):
    """Seal the models `large` and `small`, each under its own quorum. Yield their deployments by name."""
    root = two_owners_root()
    (folder / "trust.policy").write_text(policy_text(root))
    parties = {"large": ("owner", "approver-a"), "small": ("second-owner", "approver-c")}

    with contextlib.ExitStack() as stack:
        world = stack.enter_context(served(folder, root=root))
        deployments = {}
        for name, (owner, approver) in parties.items():
            (folder / name).mkdir()
            deployment = served_deployment(
                world, models[name], folder / name, (approver, "approver-b"), owner, name
            )
            deployments[name] = stack.enter_context(deployment)
        yield deployments


def granted(deployment, **terms):
    """Grant a model to its hub, and return that hub's settings."""
    party = HUB_KEYS[deployment.name]
    return {
        "grant": str(deployment.grant(hub=party, holder=party, **terms)),
        "sealed": str(deployment.sealed),
        "log": deployment.world.log,
        "releases": [f"{name}={address}" for name, address in deployment.approvers.items()],
    }


def toml(settings):
    return "".join(f"{name} = {json.dumps(value)}\n" for name, value in settings.items())


class Server:
    """The data directory of a hub or a front, and its `mythos serve`. A hub is given a trust policy."""

    def __init__(self, folder, party="host", policy=None, **settings):
        self.home = Home(folder)
        self.party = party
        self.settings = {"port": free_port(), **settings}
        self.url = f"http://127.0.0.1:{self.settings['port']}"
        self.process = None

        write_private(self.home.key(party).with_name("issuer.secret"), SECRET)
        if policy:
            write_private(self.home.key(party), key(party).to_text().encode())
            write_private(self.home.policy, policy.read_bytes())
        self.configure()

    def configure(self, **settings):
        self.settings |= settings
        (self.home.path / "mythos.toml").write_text(toml(self.settings))

    def start(self):
        command = [sys.executable, "-m", "mythos", "serve", "--home", self.home.path, "--as", self.party]
        with (self.home.path / "output").open("w") as output:
            self.process = subprocess.Popen(command, stdout=output, stderr=output)

        soon(lambda: f"{self.url}/v1" in self.output or self.process.poll() is not None)
        assert self.process.poll() is None, self.output
        return self

    @property
    def output(self):
        return (self.home.path / "output").read_text()

    def run(self, *words):
        """Run a command in this data directory, and return its document or raise its error."""
        arguments = [*map(str, words), "--home", str(self.home.path), "--as", self.party, "--json"]
        result = CliRunner().invoke(cli, arguments, catch_exceptions=False)
        assert result.exit_code == 0, result.output
        return json.loads(result.stdout)

    def new_key(self, tenant, *options):
        return self.run("serve-key", "new", "--name", tenant, *options)["key"]

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.home.runtime)


def client(url, api_key):
    headers = {"authorization": f"Bearer {api_key}"}
    return httpx.Client(base_url=url, headers=headers, timeout=PATIENCE, trust_env=False)


def chat(tenant, model, text="hello", **fields):
    body = {"messages": [{"role": "user", "content": text}], **fields, "model": model}
    return tenant.post("/v1/chat/completions", json=body)


def refusal(reply):
    return reply.status_code, None if reply.is_success else reply.json()["error"]["code"]


@contextlib.contextmanager
def connected(url, policy, folder, *options):
    """Run `mythos connect`. Yield its URL, and a function that counts the answers verified so far."""
    port = free_port()
    output = folder / "connect"
    command = [
        sys.executable,
        "-m",
        "mythos",
        "connect",
        url,
        f"--policy={policy}",
        f"--port={port}",
        *options,
    ]

    with output.open("w") as file, subprocess.Popen(command, stdout=file, stderr=file, cwd=folder) as process:
        try:
            soon(lambda: "relaying" in output.read_text() or process.poll() is not None)
            yield f"http://127.0.0.1:{port}", lambda: output.read_text().count("verified: ")
        finally:
            process.terminate()
    assert process.returncode == 0, output.read_text()


@contextlib.contextmanager
def behind_a_front(folder, upstream):
    """Run a log, a hub before a server whose model is `m`, and a front. Yield the front and the hub."""
    policy = folder / "trust.policy"
    policy.write_text(policy_text(trust_root()))
    channel = f"127.0.0.1:{free_port()}"

    with (
        served(folder) as world,
        Server(
            folder / "hub", policy=policy, log=world.log, upstream=upstream, peers=[channel], slots=64
        ) as hub,
        Server(folder / "front", models=[f"m={hub.start().url}"], peers=[f"m={channel}"]) as front,
    ):
        yield front.start(), hub
