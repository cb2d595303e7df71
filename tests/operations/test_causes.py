"""A failing disk, clock or certificate is warned of where it is, with the advice for that cause and no other."""

import errno
import json
import os
import shutil
import subprocess
import sys
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from tests.home.test_peers import HOSTS, machines  # noqa: F401 (a fixture)
from tests.hub.operated import mock_server
from tests.operations.test_warnings import deployment  # noqa: F401 (a fixture)
from tests.tiers import need_root
from tests.waiting import wait_until

from mythos.errors import ClockError, HomeError, MachineError
from mythos.evidence.witness import Witness
from mythos.home import certificates
from mythos.home.hubs import record_start
from mythos.home.keys import signing_key
from mythos.home.replica_disk import ReplicaDisk
from mythos.home.self_check import checking_itself
from mythos.home.services import ServiceStart, running_service
from mythos.home.settings import TABLE
from mythos.hub.storage.store import open_store
from mythos.operations.serve.config import hub_settings
from mythos.operations.serve.needed_files import files_in_use
from mythos.operations.witness_service import watched_clock

DAY = 86_400
SERVICES = {
    "log": ("developer", "log serve"),
    "directives": ("developer", "directive serve"),
    "witness": ("ministry", "witness serve"),
    "release": ("ministry", "release serve"),
    "hub": ("hub", "serve --upstream unix:engine"),
    "hub that mythos.toml describes": ("hub", "serve --as host --replica replica"),
}
WITH_A_SHIFTED_CLOCK = """
import os, sys, time
shift, real = sys.argv.pop(1), time.time_ns
time.time_ns = lambda: real() + int(os.readlink(shift)) * 10**9
time.time = lambda: time.time_ns() / 1e9
from mythos.cli import main
main()
"""


@pytest.fixture
def parties(deployment):  # noqa: F811
    for machine in HOSTS:
        set_clock(machine, 0)
    return deployment


def set_clock(machine, seconds_ahead):
    Path("shift").symlink_to(str(seconds_ahead))
    Path("shift").replace(f"{machine}.clock")


def start(parties, machine, line):
    command = [
        sys.executable,
        "-c",
        WITH_A_SHIFTED_CLOCK,
        f"{machine}.clock",
        *line.split(),
        "--home",
        machine,
    ]
    process = parties.machines.stack.enter_context(subprocess.Popen(command))
    parties.machines.stack.callback(process.kill)
    return process


def stop(process):
    process.terminate()
    process.wait()


def await_words(parties, machine, words):
    """Wait for a warning, and require that none beside it sends its reader to the network or the trust root."""

    def status_with_words():
        time.sleep(0.5)  # Each try makes a dozen TLS connections.
        text = parties.type(machine, "status")
        return words in text and text

    said = wait_until(status_with_words)
    assert not [advice for advice in ("Open port", "new card", "its proxy") if advice in said], said


def fail_writes(patch, folder, number):
    """Let the disk of a folder refuse every new file and folder."""

    def failing(real, is_write):
        def call(path, *arguments, **options):
            if Path(path).absolute().is_relative_to(folder) and is_write(*arguments):
                raise OSError(number, os.strerror(number), str(path))
            return real(path, *arguments, **options)

        return call

    patch.setattr(os, "open", failing(os.open, lambda flags, *_: flags & os.O_ACCMODE))
    patch.setattr(os, "mkdir", failing(os.mkdir, lambda *_: True))


@pytest.mark.parametrize(
    ("number", "code", "advice"),
    [
        (errno.ENOSPC, "disk_low", "Free space"),
        (errno.EDQUOT, "disk_low", "Free space"),
        (errno.EROFS, "disk_failing", "mount it writable"),
        (errno.EIO, "disk_failing", "for errors"),
    ],
)
def test_a_disk_that_takes_no_writes_is_named_and_lets_the_unit_start_again(
    parties, monkeypatch, number, code, advice
):
    fail_writes(monkeypatch, parties.machines.home("developer").path, number)

    error = parties.attempt("developer", "log serve").exception
    assert (error.exit_status, advice in error.advice) == (3, True)
    assert advice in parties.warnings("developer")[code]


@pytest.mark.long
@pytest.mark.parametrize("service", ["log", "hub"])
def test_a_database_that_a_really_full_disk_keeps_closed_is_blamed_on_the_disk(parties, service):
    """SQLite calls this an I/O error, and fails even to read, because it cannot make its shared memory."""
    need_root("to mount a small disk")
    machine, line = SERVICES[service]
    hub = parties.machines.home("hub").party("host")
    with open_store(hub, exclusive=True):
        record_start(hub, sealed="sealed")

    home = Path(machine).absolute()
    shutil.copytree(home, "copy")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", home], check=True)
    parties.machines.stack.callback(subprocess.run, ["umount", "--lazy", home], check=True)
    shutil.copytree("copy", home, dirs_exist_ok=True)
    (home / "filler").write_bytes(bytes(shutil.disk_usage(home).free))

    error = parties.attempt(machine, line).exception
    assert (error.exit_status, error.code) == (3, "disk_full")
    assert "Free space" in parties.warnings(machine)["disk_low"]


def test_a_wrong_pin_stays_final_on_a_full_disk(parties, monkeypatch):
    home = parties.machines.home("ministry")
    fail_writes(monkeypatch, home.path, errno.ENOSPC)

    with pytest.raises(HomeError), checking_itself(home, "witness"):
        raise HomeError("the token refused the PIN", code="wrong_pin")


@pytest.mark.parametrize("service", SERVICES)
def test_a_service_leaves_an_empty_mount_point_empty_and_may_start_again(parties, service):
    machine, line = SERVICES[service]
    shutil.rmtree(machine)
    Path(machine).mkdir(mode=0o700)

    assert parties.attempt(machine, line).exception.exit_status == 3
    assert "mount" in parties.attempt(machine, "status").exception.advice
    assert not list(Path(machine).iterdir())


@pytest.mark.parametrize("sealed", ["disk", "disk/sealed"])
def test_a_hub_may_start_again_if_the_disk_of_its_model_is_missing(parties, sealed):
    Path("disk").mkdir()
    record_start(parties.machines.home("hub").party("host"), sealed=str(Path(sealed).absolute()))
    serve = "serve --log unix:log --grant my-model --sealed"

    assert parties.attempt("hub", f"{serve} mistyped").exception.exit_status == 2

    error = parties.attempt("hub", f"{serve} {sealed}").exception
    assert (error.exit_status, error.code) == (3, "sealed_missing")
    assert "mount it" in parties.warnings("hub")["sealed_missing"]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("adapter", "DISK"),
        ("persons", "DISK/file"),
        ("tls_key", "DISK/file"),
        ("embeddings", "DISK/file"),
        ("data", ["company=DISK/file"]),
    ],
)
def test_a_hub_may_start_again_if_the_disk_of_another_of_its_files_is_missing(parties, name, value):
    home = parties.machines.home("hub")
    disk = Path("disk").absolute()
    disk.mkdir()
    (disk / "file").touch()
    (disk / "seal.json").touch()

    (home.path / "mythos.toml").write_text(f"{name} = {json.dumps(value)}".replace("DISK", str(disk)))
    record_start(home.party("host"), files=files_in_use(home, hub_settings(home, "host", None, {})))
    assert "disk_failing" not in parties.warnings("hub")

    mistyped = parties.attempt("hub", "serve --tls-cert absent").exception
    assert (mistyped.exit_status, mistyped.message) == (2, "--tls-cert names a file that does not exist")

    disk.rename("unmounted")
    disk.mkdir()
    assert str(disk) in parties.warnings("hub")["disk_failing"]

    option = f"{TABLE[name].option} {''.join(value).replace('DISK', 'disk')}"
    for line in ("serve", f"serve {option}"):
        error = parties.attempt("hub", line).exception
        assert (error.exit_status, error.code) == (3, "disk_failing")


def test_an_idle_witness_goes_on_once_its_slow_clock_is_corrected(parties, monkeypatch):
    home = parties.machines.home("ministry")
    problem = home.path / "run/checks/witness/clock"
    real_time = time.time
    monkeypatch.setattr(time, "time", lambda: real_time() + int(Path("ministry.clock").readlink().name))

    witness = Witness(Path("idle.db"), signing_key(home, "witness"), {})
    with closing(witness), checking_itself(home, "witness") as checks:
        clock = watched_clock(home, witness, checks)

        set_clock("ministry", 7200)
        wait_until(problem.exists)
        with pytest.raises(ClockError, match="leapt ahead"):
            clock()

        set_clock("ministry", -7200)
        wait_until(lambda: not problem.exists())

        set_clock("ministry", 0)
        assert clock() == pytest.approx(real_time(), abs=60)


def test_a_replica_that_was_exchanged_or_is_not_copied_is_no_replica(tmp_path):
    disk = ReplicaDisk(tmp_path / "replica")
    disk.note_copy("database disk image is malformed")
    with pytest.raises(MachineError, match=r"malformed.* aside"):
        disk.check()

    (tmp_path / "replica").rename(tmp_path / "hidden")
    (tmp_path / "replica").mkdir()
    with pytest.raises(MachineError, match="restart the service"):
        disk.check()


@pytest.mark.parametrize("cause", ["lost key", "full disk"])
@pytest.mark.parametrize("age", [345, 366])
def test_a_certificate_that_cannot_be_renewed_says_why(parties, monkeypatch, cause, age):
    folder = parties.machines.home("hub").tls
    certificates.identity_for(folder, HOSTS["hub"], datetime.now(UTC) - timedelta(days=age))

    with monkeypatch.context() as patch:
        if cause == "lost key":
            (folder / "issuer.key").unlink()
        else:
            fail_writes(patch, folder, errno.ENOSPC)
        warnings = parties.warnings("hub")

    assert ("issuer.key" in warnings["file_expiring"]) == (cause == "lost key")
    assert ("Free space" in warnings["file_expiring"]) == (cause == "full disk")
    assert ("file_expiring" in warnings["log_unreachable"]) == (age > 365)


def test_a_service_that_does_not_run_the_installed_release_is_to_be_restarted(parties):
    home = parties.machines.home("ministry")

    with running_service(home, "witness", ServiceStart("witness", "unix:witness")):
        with checking_itself(home, "witness"):
            assert "service_outdated" not in parties.warnings("ministry")

            [mark] = home.path.glob("run/checks/witness/release-*")
            mark.rename(mark.with_name("release-0.0.9"))
            assert "runs release 0.0.9. Restart it" in parties.warnings("ministry")["service_outdated"]

        assert "does not say which release" in parties.warnings("ministry")["service_outdated"]

    assert "service_outdated" not in parties.warnings("ministry")


@pytest.mark.slow
def test_a_console_behind_a_sign_in_is_missed_when_it_stops(parties):
    Path("proxy").mkdir(mode=0o750)
    console = start(parties, "ministry", "approve --socket proxy/socket")
    wait_until(lambda: "running     console-approver-b" in parties.type("ministry", "status"))

    stop(console)
    await_words(parties, "ministry", "Start it: mythos approve --as approver-b --socket")


@pytest.mark.slow
def test_running_services_name_a_missing_replica_and_a_wrong_clock_and_recover(parties):
    engine = parties.machines.stack.enter_context(mock_server())
    lines = {
        "developer": "log serve --replica disk/log",
        "hub": f"serve --upstream {engine.url}/v1 --replica disk/hub",
    }
    log = start(parties, "developer", lines["developer"])
    witness = start(parties, "ministry", "witness serve")
    for machine in ("developer", "ministry"):
        start(parties, machine, "release serve")
    parties.await_calm()
    hub = start(parties, "hub", lines["hub"])
    wait_until(lambda: Path("hub/host/relayed").exists() or hub.poll(), seconds=180)
    assert hub.poll() is None

    # No folder can be made here, as on an empty mount point that belongs to root.
    Path("disk").rename("unmounted")
    Path("disk").touch()
    for machine in lines:
        await_words(parties, machine, "Mount its disk")

    stop(log)
    assert start(parties, "developer", lines["developer"]).wait() == 3
    assert "Mount its disk" in parties.warnings("developer")["service_stopped"]

    Path("disk").unlink()
    Path("unmounted").rename("disk")
    start(parties, "developer", lines["developer"])
    parties.await_calm()
    wait_until(lambda: not parties.warnings("hub"))

    for machine in HOSTS:
        for leap, direction in ((7200, "ahead of"), (-7200, "behind")):
            set_clock(machine, leap)
            await_words(parties, machine, f"{direction} that of")

        for other in HOSTS.keys() - {machine}:
            assert "clock_differs" not in parties.warnings(other)

        set_clock(machine, 0)
        wait_until(lambda machine=machine: parties.warnings(machine).keys() <= {"clock_behind"})

    # The hub has counted its answers to `status` under the wrong hour.
    stop(hub)
    parties.take_advice("hub", "clock_behind")
    assert parties.warnings("hub") == {}

    stop(witness)
    set_clock("ministry", 3 * DAY)
    start(parties, "ministry", "witness serve")
    size = append_entry(parties, "first")
    wait_until(lambda: parties.machines.witnessed("developer") >= size)

    set_clock("ministry", 0)
    await_words(parties, "ministry", "mythos clock --mend")
    parties.take_advice("ministry", "service_failing")
    size = append_entry(parties, "second")
    wait_until(lambda: parties.machines.witnessed("developer") >= size)


def append_entry(parties, name):
    """Log a statement, and return the log's size."""
    Path(name).write_text(name)
    parties.type("developer", f"model identify {name} --name {name}")
    return json.loads(parties.type("developer", "log status --json"))["acknowledged"]
