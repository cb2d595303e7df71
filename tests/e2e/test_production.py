"""The pilot and "From pilot to production", typed as they are printed, on machines that boot the real systemd.

The ministry runs from the small wheel (see `test_pilot`).
"""

import contextlib
import faulthandler
import itertools
import json
import re
import shutil
import tempfile
import time
from functools import partial
from pathlib import Path

import pytest
from tests.e2e.machines import machines
from tests.e2e.test_pilot import (
    MACHINES,
    RELEASED_0_5_0,
    check_answer,
    check_small_wheel,
    explain_refused_connections,
    follow,
    machines_for,
    prepare_model,
)
from tests.e2e.test_pilot import PAGE as PILOT
from tests.manual import ROOT, commands, shown_file
from tests.release.party import build
from tests.searching import contents

from mythos import __version__

pytestmark = pytest.mark.long

PAGE = ROOT / "docs" / "operator" / "from-pilot-to-production.md"
UPGRADE = PAGE.with_name("back-up-restore-upgrade.md")
PATIENCE = 600


def eventually(check):
    """Repeat a check until it passes, and return its value. It pauses, because each try starts programs."""
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            return check()
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(3)


class Deployment:
    def __init__(self, booted):
        self.machines = booted
        self.ministry_host = "ministry.example"

    def type(self, machine, command, user="mythos"):
        command = command.replace("--host ministry.example", f"--host {self.ministry_host}")
        if machine != "ministry":  # only the ministry installs a wheel
            command = command.replace("/opt/mythos/bin/mythos ", "mythos ")

        printed = self.machines[machine].shell(user).type(command)
        print(f"{machine} ({user})$ {command}\n{printed}")
        return printed

    def follow(self, heading, part=slice(None), page=PAGE):
        """Type the commands below a heading, and return what each printed."""
        return [
            self.type(machine, command.text, command.user)
            for command in commands(page, heading)[part]
            for machine in machines_for(command.machine, command.text)
        ]

    def pilot(self, *headings):
        """Type these steps of the pilot, and return all that they printed."""
        return "\n".join(printed for heading in headings for printed in self.follow(heading, page=PILOT))

    def folder(self, machine):
        return self.machines[machine].disk / "var" / "lib" / "mythos"

    def write(self, machine, name):
        """Save the file that the page shows under this name."""
        (self.folder(machine) / name).write_text(shown_file(PAGE, name), encoding="utf-8")

    def status(self, machine):
        return json.loads(self.machines[machine].shell("mythos").type("mythos status --json 2> /dev/null"))

    def wait_until_well(self):
        def has_no_warning(machine):
            assert self.status(machine)["warnings"] == []

        for machine in MACHINES:
            eventually(partial(has_no_warning, machine))

    def follow_advice(self):
        """Type the commands with which warnings end, until nobody is warned."""

        def nobody_is_warned():
            warned = ((machine, text) for machine in MACHINES for text in self.status(machine)["warnings"])
            for machine, text in warned:
                advice = re.search(r": (mythos [^`]*)$", text)
                if advice and (machine, advice[1]) not in typed:
                    typed.add((machine, advice[1]))
                    self.type(machine, advice[1])
                    raise AssertionError(text)
            for machine in MACHINES:
                assert self.status(machine)["warnings"] == []

        typed = set()
        eventually(nobody_is_warned)

    def ask(self, key="api.key", machine="hub", tokens=5):
        """Type the commands of step 2, and return the question's HTTP status."""
        waiting, question = (
            command.replace("//hub.", f"//{machine}.") for _, _, command in commands(PAGE, "2.")
        )
        question = question.replace("api.key", key).replace('"max_tokens": 150', f'"max_tokens": {tokens}')
        self.type(machine, waiting)

        # On a busy machine a hub can miss the directive service's short lease, and then answers 503.
        options = "--silent --retry 30 --retry-delay 2 --output answer.json --write-out '%{http_code}'"
        return int(self.type(machine, f"{question} {options}"))

    def grants(self):
        return json.loads(self.type("developer", "mythos grant list --json"))["grants"]

    def serves_newest_grant(self):
        [newest] = [row for row in self.grants() if (row["hub"], row["state"]) == ("host", "granted")]

        def has_taken_it():
            assert self.status("hub")["grant"]["digest"] == newest["grant"]

        eventually(has_taken_it)

    def restarts(self, machine, unit):
        return int(self.type(machine, f"systemctl show --value --property NRestarts mythos@{unit}", "root"))

    def renew(self):
        for machine, _, command in commands(PAGE, "4."):
            self.type(machine, command.replace("--replaces my-model", "--replaces my-model --hub host"))
        self.serves_newest_grant()


@contextlib.contextmanager
def booted_with(dist, *more_machines):
    """Yield the pilot's machines and some more, on which nothing is installed yet."""
    faulthandler.dump_traceback_later(3600, exit=True)  # the usual limit is too short on a busy machine

    with (
        tempfile.TemporaryDirectory(prefix="mythos-production-") as folder,
        machines(Path(folder), *MACHINES, *more_machines) as booted,
    ):
        shutil.copytree(dist, booted["ministry"].disk / "home" / "admin" / "dist")
        try:
            yield Deployment(booted)
        finally:
            for machine in booted.values():
                print(machine.journal())


def serve_as_in_the_pilot(deployment, model):
    install_as_in_the_pilot(deployment, model)
    agree_and_serve(deployment)


def install_as_in_the_pilot(deployment, model):
    installed = deployment.pilot("Install")
    assert installed.count("made the user mythos") == installed.count("no service was started") == 3
    check_small_wheel(deployment.machines["ministry"].shell("mythos"))

    prepare_model(deployment.folder("developer"), model, PILOT)
    deployment.type("developer", "chown -R mythos: /var/lib/mythos", "root")


def agree_and_serve(deployment):
    words = re.findall(r"compare by telephone: ((?:[a-z]+\s+){16})", deployment.pilot("2."))
    assert len(words) == 3
    assert len({" ".join(sixteen.split()) for sixteen in words}) == 1

    assert "mythos@witness is started" in deployment.pilot("3.")
    deployment.wait_until_well()
    deployment.pilot("4.")
    assert deployment.pilot("5.").count("No bar in the law examined") >= 2
    check_answer(deployment.pilot("6."))


def build_next_release(folder):
    """Build this checkout under a higher version, and return the release's folder."""
    source = folder / "source"
    shutil.copytree(
        ROOT, source, ignore=shutil.ignore_patterns(".*", "__pycache__", "tests", "build", "dist")
    )

    package = source / "src/mythos/__init__.py"
    package.write_text(package.read_text().replace(__version__, "99.0.0"))

    build.build_release(source, folder / "dist")
    return folder / "dist"


def upgrade(deployment, release):
    """Only the ministry runs from a wheel, so the others type every command but the installation."""
    shutil.copytree(release, deployment.machines["ministry"].disk / "home/admin/dist", dirs_exist_ok=True)

    for machine in MACHINES:
        for command in commands(UPGRADE, "Upgrade"):
            if "pip install" not in command.text:
                deployment.type(machine, command.text, command.user)
            elif machine == "ministry":
                deployment.type(machine, command.text.replace("mythos-hub", "mythos-party"), command.user)
                assert "service_outdated" in deployment.status(machine)["warningCodes"]

    assert "99.0.0" in deployment.type("ministry", "mythos --version")
    assert deployment.ask() == 200
    deployment.wait_until_well()


@pytest.mark.page("operator/back-up-restore-upgrade.md", "Upgrade")
@pytest.mark.page(
    "start/pilot.md", "Install", "1.", "2.", "3.", "4.", "5.", "6.", "7.", "Serve again", "Stop"
)
def test_the_pilot_and_an_upgrade_run_as_printed(dist, smollm2, tmp_path):
    next_release = build_next_release(tmp_path)

    with booted_with(dist) as deployment:
        serve_as_in_the_pilot(deployment, smollm2)
        assert "the recipe works" in deployment.pilot("1.")
        explain_refused_connections(deployment.machines["hub"].shell("mythos"))

        start = smollm2.read_bytes()[:4096]
        assert not [path for path, data in contents(deployment.folder("hub")) if start in data]
        deployment.type("developer", "mythos verify proofs/*.json")
        deployment.wait_until_well()

        repeated = deployment.type("ministry", "mythos units --set-up", "root")
        assert "kept /etc/mythos/release.conf" in repeated
        assert "made" not in repeated

        upgrade(deployment, next_release)

        assert "verified: dossier" in deployment.pilot("7.")
        assert "the pilot is over" in (deployment.folder("ministry") / "dossier/dossier.html").read_text()
        [question] = [command for _, _, command in commands(PILOT, "6.") if command.startswith("curl")]
        assert "revoked" in deployment.type(
            "developer", re.sub(r"--fail .* --retry-all-errors", "", question)
        )

        deployment.pilot("5.", "Serve again")
        assert "choices" in deployment.type("developer", question)
        deployment.pilot("Stop")


def test_a_pilot_of_release_0_5_0_still_moves_into_units(dist, smollm2):
    with booted_with(dist) as deployment:
        shells = {name: deployment.machines[name].shell("admin") for name in MACHINES}
        follow(shells, "Before you start", page=RELEASED_0_5_0)
        prepare_model(deployment.machines["developer"].disk / "home/admin/pilot", smollm2, RELEASED_0_5_0)
        follow(shells, "2.", "3.", "4.", "5.", "6.", "Stop", page=RELEASED_0_5_0)

        deployment.follow("Move into services", page=RELEASED_0_5_0)
        assert deployment.ask() == 200
        assert "wrote /etc/mythos" not in deployment.type("hub", "mythos units --set-up", "root")


def put_recovery_keys_away(deployment):
    [(_, _, list_recovery_keys)] = commands(PAGE, "1.")
    for machine in MACHINES:
        assert deployment.type(machine, f"{list_recovery_keys} -print -delete")


def boot_in_every_order(deployment):
    for order in itertools.permutations(MACHINES):
        for name in order:
            deployment.machines[name].switch_off()

        for name in order:
            deployment.machines[name].boot()
            deployment.type(name, "mythos status")  # its services begin before the next machine is there

        assert deployment.ask() == 200, order
        assert deployment.restarts("hub", "hub") == 0, order


def notice_an_outage(deployment):
    deployment.wait_until_well()
    _, at_ministry, at_hub, _ = deployment.follow("3.")
    assert re.search(r"warning +the release service of approver-b is not running", at_ministry)
    assert "Start it: sudo systemctl start mythos@release" in at_ministry
    assert re.search(r"warning +the release service of approver-b does not answer", at_hub)
    deployment.wait_until_well()


def serve_a_new_version(deployment):
    new_version = deployment.folder("developer") / "my-model-2"
    shutil.copytree(new_version.with_name("my-model"), new_version)
    (new_version / "README.md").write_text("The second version, which has another digest.\n")

    deployment.follow("5.")
    deployment.type("hub", "systemctl restart mythos@hub", "root")
    assert deployment.ask() == 200
    deployment.serves_newest_grant()


def obey_a_directive(deployment):
    deployment.write("hub", "persons.jsonl")
    deployment.write("developer", "order.yaml")
    deployment.follow("7.")

    def is_acknowledged():
        [shown] = deployment.follow("7.", slice(-1, None))
        assert "host: green" in shown
        assert "osaka: red" in shown  # it serves, and was not connected to the directive service

    eventually(is_acknowledged)
    assert deployment.ask() == 200
    assert deployment.ask("visitor.key") == 451
    assert "directives" in deployment.status("developer")["running"]


def audit(deployment):
    deployment.follow("8.", slice(-1))
    for _ in range(4):
        assert deployment.ask(tokens=150) == 200
    deployment.type("developer", "sleep 65")
    assert "The licensed model answered." in deployment.follow("8.", slice(-1, None))[0]


def restore_every_disk(deployment):
    """The backups are older than a grant, than the revocation of another, and than that of an API key."""
    deployment.follow("9.")
    deployment.renew()
    [osaka] = [row["grant"] for row in deployment.grants() if row["hub"] == "osaka"]
    deployment.type("ministry", f"mythos grant revoke {osaka} --reason closed")
    deployment.type("hub", "mythos serve-key revoke $(cut -d- -f2 visitor.key)")

    def hub_serves_after_a_restart():
        deployment.type("hub", "systemctl restart mythos@hub", "root")
        assert deployment.ask() == 200
        deployment.wait_until_well()

    def remedy(command):
        warnings = str(deployment.status("developer")["warnings"])
        advice = re.search(rf"mythos grant {command} [0-9a-f]+", warnings)
        assert advice, warnings
        return advice[0]

    assert "systemctl start mythos@witness" in deployment.follow("The ministry")[1]
    deployment.type("developer", eventually(partial(remedy, "issue")))
    hub_serves_after_a_restart()

    deployment.follow("The developer")
    eventually(partial(remedy, "request --replaces"))
    deployment.renew()
    hub_serves_after_a_restart()

    assert "systemctl start mythos@hub" in deployment.follow("The hub")[1]
    hub_serves_after_a_restart()
    assert deployment.ask("visitor.key") == 401
    assert [row["state"] for row in deployment.grants() if row["hub"] == "osaka"] == ["revoked"]


@pytest.mark.page(
    "operator/from-pilot-to-production.md", "1.", "2.", "3.", "4.", "5.", "6.", "7.", "8.", "9."
)
@pytest.mark.page("operator/from-pilot-to-production.md", "The ministry", "The developer", "The hub")
def test_the_following_weeks_run_as_printed(dist, smollm2):
    with booted_with(dist, "osaka") as deployment:
        serve_as_in_the_pilot(deployment, smollm2)
        put_recovery_keys_away(deployment)
        assert '"choices"' in deployment.follow("2.")[-1]
        boot_in_every_order(deployment)
        notice_an_outage(deployment)

        deployment.follow("4.")
        deployment.serves_newest_grant()
        serve_a_new_version(deployment)

        deployment.follow("6.")
        assert deployment.ask(machine="osaka") == 200

        obey_a_directive(deployment)
        audit(deployment)
        restore_every_disk(deployment)
