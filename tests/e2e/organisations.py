"""Organisations with a data directory each, whose people do nothing but what `mythos status` tells them.

The services are real processes with TLS. Commands run in the test's process, which saves their start. Host names
are resolved by an HTTP proxy, so a machine can be renamed while everything stays on the loopback interface.
"""

import contextlib
import json
import os
import random
import re
import shlex
import shutil
import socket
import subprocess
import sys
import time
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.custody.tokens import softhsm
from tests.network import proxy
from tests.waiting import wait_until
from tests.watch.models import write_model

from mythos._base.http import Peer
from mythos._base.tls import PARTIES
from mythos.cli import cli
from mythos.errors import MythosError
from mythos.evidence import verifier
from mythos.evidence.note import VerifyKey
from mythos.evidence.statement import Envelope, Statement
from mythos.home.hubs import last_start, version_in_use
from mythos.home.layout import Home
from mythos.home.peers import find_peers
from mythos.operations.status import status
from mythos.units import Digest, Instant

FACTS = Path(__file__).parents[2] / "src" / "mythos" / "cli" / "presets" / "tiny.yaml"
CARDS = {
    "developer": "--as approver-a --organisation Developer",
    "ministry": "--as approver-b --organisation Ministry",
    "hub": "--as host --organisation Operator --country JP",
    "auditor": "--as auditor --organisation Auditor",
}
PARTY = {machine: card.split()[1] for machine, card in CARDS.items()}
SERVICES = {
    "log": ("developer", "log serve --replica log-replica", -2),
    "release-approver-a": ("developer", "release serve", 0),
    "witness": ("ministry", "witness serve", -1),
    "release-approver-b": ("ministry", "release serve", 0),
    "hub": ("hub", "serve --grant my-model --sealed sealed --threads 1 --replica hub-replica", 0),
    "release-auditor": ("auditor", "release serve", 0),
}
"""The machine and the command of each service, and its port relative to the one on that machine's card."""

PATIENCE = 75.0
"""Seconds for which a deployment may be unwell while no advice is new."""

_PASSING = {"log_empty", "grant_invalid"}
"""Warnings that end by themselves here: a service publishes the first trust root, and a hub takes a renewal."""

_ADVISED_COMMANDS = re.compile(r": (mythos [^`]*?)$")


@dataclass(frozen=True)
class Warned:
    machine: str
    code: str
    text: str


def free_ports(count):
    """Return the first of some consecutive free ports, below those that the kernel hands out."""
    while True:
        first = random.SystemRandom().randrange(10_000, 20_000)
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            for port in range(first, first + count):
                stack.enter_context(socket.create_server(("127.0.0.1", port)))
            return first


class Organisations:
    def __init__(self, folder, tokens):
        self.folder = folder
        self.tokens = tokens
        self.machines = ["developer", "ministry", "hub"]
        first = free_ports(3 * len(CARDS))
        self.ports = {machine: first + 3 * number + 2 for number, machine in enumerate(CARDS)}
        self.processes = {}
        self.days_ahead = 0
        self.api_key = None
        self.codes_seen = set()

    def home(self, machine):
        return Home(self.folder / machine)

    def attempt(self, machine, line):
        """Type a command, and answer yes if it asks."""
        arguments = shlex.split(line.removeprefix("mythos "))
        if arguments[:2] in (["grant", "approve"], ["trust", "sign"]):
            arguments.append("--yes")

        with pytest.MonkeyPatch.context() as patch:
            if arguments[:2] == ["keys", "card"]:  # OpenSSL judges a certificate by the real clock
                patch.setattr(self, "days_ahead", 0)
            done = CliRunner().invoke(cli, [*arguments, "--home", machine])

        print(f"{machine}$ {line}", done.exception or "")
        return done

    def type(self, machine, line):
        done = self.attempt(machine, line)
        assert done.exit_code == 0, f"{machine}$ {line}\n{done.exception!r}\n{done.output}"
        return done.stdout

    def card(self, machine, name):
        host = f"{name}.example:{self.ports[machine]}"
        self.type(machine, f"keys card --new {CARDS[machine]} --host {host} --out {machine}.json")

    def put_recovery_keys_away(self):
        for path in self.folder.glob("*/*/keys/*-recovery.key"):
            path.rename(self.folder / path.name)

    def services_of(self, machine):
        return [name for name, (place, _, _) in SERVICES.items() if place == machine]

    def start(self, *names):
        for name in names:
            machine, line, offset = SERVICES[name]
            port = self.ports[machine] + offset
            if name == "hub":
                line += (
                    f" --host 127.0.0.1 --port {port} --tls-cert hub/tls/tls.crt --tls-key hub/tls/tls.key"
                )
            else:
                line += f" --address https://127.0.0.1:{port}"

            program = [sys.executable, "-m", "mythos.drills.later", str(self.days_ahead * 86_400)]
            print(f"{machine}$ {line} &")
            # Each gets a session, as under systemd, since an engine yields to all else in its own.
            command = [*program, *shlex.split(line), "--home", machine]
            self.processes[name] = subprocess.Popen(command, start_new_session=True)

        for name in set(names) - {"hub"}:  # a hub does not listen until it has read the log
            wait_until(partial(self.listens, name))

    def listens(self, name):
        assert self.is_running(name), f"{name} has ended by itself"
        machine, _, offset = SERVICES[name]
        time.sleep(0.2)
        with (
            contextlib.suppress(ConnectionError),
            socket.create_connection(("127.0.0.1", self.ports[machine] + offset)),
        ):
            return True
        return False

    def stop(self, *names):
        processes = [self.processes.pop(name) for name in names if name in self.processes]
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait()

    def restart(self, *names):
        self.stop(*names)
        self.start(*names)

    def is_running(self, name):
        return name in self.processes and self.processes[name].poll() is None

    def status(self, machine):
        return status(self.home(machine), find_peers(self.home(machine)).party("host"))

    def warnings(self, machine):
        report = self.status(machine)
        self.codes_seen.update(report.warning_codes)
        return list(map(partial(Warned, machine), report.warning_codes, report.warnings))

    def hub_answers(self):
        """Ask a question as a tenant would, under the name and the certificate that the trust root lists."""
        home = self.home("ministry")
        home.use_tls()
        question = {"model": "my-model", "max_tokens": 1, "messages": [{"role": "user", "content": "a"}]}
        headers = {"Authorization": f"Bearer {self.api_key}", "Content-Type": "application/json"}

        with contextlib.suppress(MythosError), Peer(home.address("host"), tls=PARTIES) as hub:
            reply = hub.request(
                "POST", "/v1/chat/completions", json.dumps(question).encode(), headers=headers
            )
            return reply.status == 200
        return False

    def settle(self, *, until=lambda: True):
        """Follow advice until nobody is warned and the hub answers. Fail on silence, or on advice that fails."""
        followed = {machine: set() for machine in self.machines}
        deadline = time.monotonic() + PATIENCE
        while True:
            # A hub exits when it is refused, as with a key that no longer counts, and its operator is warned.
            assert all(map(self.is_running, self.processes.keys() - {"hub"})), "a service has ended by itself"

            warned = []
            has_acted = False
            for machine in reversed(self.machines):  # a new approver answers before the grant is issued
                warnings = self.warnings(machine)
                warned += warnings
                has_acted |= self.follow_first(warnings, followed[machine])

            if has_acted:
                deadline = time.monotonic() + PATIENCE
            elif not warned and until() and (self.api_key is None or self.hub_answers()):
                return
            else:
                assert time.monotonic() < deadline, warned or "a silent stop"
                time.sleep(2)

    def follow_first(self, warnings, followed):
        """Follow a party's first advice that is not among those `followed`, and return whether there was one."""
        # Times and counts in a warning change, and make no new advice.
        by_text = {
            re.sub(r"\d+ (second|minute|hour|day)s?", "", warning.text): warning for warning in warnings
        }
        followed.intersection_update(by_text)

        for text, warning in by_text.items():
            if text not in followed and self.follow(warning):
                followed.add(text)
                return True

        return False

    def follow(self, warning):
        """Do what a warning says. Return False if it gives this party nothing to do now."""
        machine, text = warning.machine, warning.text
        if "That will work only once" in text:
            return False

        if warning.code in {"service_stopped", "hub_stopped"}:
            stopped = [name for name in self.services_of(machine) if not self.is_running(name)]
            self.start(*stopped)
            return bool(stopped)

        if "`mythos trust accept FILE`" in text:
            return self.send_policy(machine)

        advised = _ADVISED_COMMANDS.search(text)
        if advised is None or warning.code in _PASSING:
            return False

        print(f"{machine}: {text} [{warning.code}]")
        if folder := re.search(r"Copy the recovery key back into (\S+),", text):
            shutil.copy(self.folder / f"{Path(folder[1]).parent.name}-recovery.key", folder[1])
        for command in advised[1].split(" && "):
            self.type(machine, command)
        self.put_recovery_keys_away()

        if "Write the card" in text:
            shutil.copy("card.json", f"{machine}.json")
            self.register_card_without_the_log(machine)
        return True

    def send_policy(self, machine):
        """Ask the log's operator for a policy, if the log really is not where this machine looks for it."""
        has_moved = find_peers(self.home(machine)).listed("log") != find_peers(self.home("developer")).listed(
            "log"
        )
        if not has_moved or self.attempt("developer", "trust policy --out sent.policy").exit_code:
            return False

        self.type(machine, "trust accept sent.policy")
        return True

    def register_card_without_the_log(self, machine):
        """Do what the manual says for a party that the log does not admit."""
        Path("moved.dsse").unlink(missing_ok=True)
        self.type("developer", f"trust add {PARTY[machine]} --card {machine}.json --out moved.json")
        self.type("developer", "trust sign moved.json --out moved.dsse")
        for signer in dict.fromkeys([machine, "ministry"]):
            self.type(signer, "trust sign moved.dsse")
        self.type("developer", "trust sign moved.dsse --publish")

    def grant(self, options):
        self.type("developer", f"grant request {options}")
        for machine in self.machines:
            if machine != "hub":
                self.type(machine, "grant approve my-model")
        self.type("developer", "grant issue my-model")

    def renew(self):
        """Have the running hub take a renewal, for which it needs the log, the witness and every approver."""
        folder = self.home("hub").path / "host"
        before = version_in_use(folder, Digest.parse(last_start(folder)["grant"]))

        self.grant("--replaces my-model")

        def has_taken_it():
            time.sleep(0.3)
            return version_in_use(folder, Digest.parse(last_start(folder)["grant"])) != before

        wait_until(has_taken_it)
        wait_until(self.hub_answers)

    def found(self):
        """Run the pilot, up to a first answer."""
        for machine in self.machines:
            self.card(machine, machine)
        self.type(
            "developer",
            "trust init --card developer.json --card ministry.json --card hub.json --veto Ministry",
        )
        self.type("ministry", "trust sign developer/owner/trust/1.dsse --out first.dsse")
        self.type("hub", "trust accept developer/owner/trust/1.dsse")
        self.put_recovery_keys_away()
        self.start("log", "release-approver-a", "witness", "release-approver-b")
        self.settle(until=lambda: (self.status("hub").log or {}).get("witnessed"))

        write_model(self.folder / "model.gguf")
        self.type("developer", "seal model.gguf --name my-model --out sealed")
        self.grant(f"--sealed sealed --facts {FACTS} --software-only")

        self.api_key = self.type("hub", "serve-key new --name tenant").strip()
        self.start("hub")
        self.settle()


@contextlib.contextmanager
def organisations(folder):
    """Yield a deployment that serves. The test's clock is as far ahead as that of its services."""
    with softhsm(folder / "tokens") as tokens, proxy() as resolver, pytest.MonkeyPatch.context() as patch:
        made = Organisations(folder, tokens)
        real_now = Instant.now
        patch.setattr(Instant, "now", lambda: real_now().plus(made.days_ahead * 86_400))
        patch.setattr(verifier, "build", partial(bytes, verifier.build()))  # each status would build it again
        # Every command verifies the log and the inbox again, and here they all run in one process.
        patch.setattr(Statement, "parse", cache(Statement.parse))
        patch.setattr(Envelope, "parse", cache(Envelope.parse))
        patch.setattr(VerifyKey, "verify", cache(VerifyKey.verify))
        patch.setenv("https_proxy", resolver.address)
        patch.setenv("no_proxy", "127.0.0.1")
        patch.setenv("SSL_CERT_FILE", os.devnull)  # each process would parse the public authorities
        patch.chdir(folder)

        try:
            made.found()
            yield made
        finally:
            made.stop(*made.processes)
