"""What `mythos doctor` finds in a data directory and an installation, and what `--fix` mends."""

from datetime import date
from importlib import metadata
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mythos.engines.machine import Finding
from mythos.errors import ClockError, HomeError, InputError
from mythos.home import doctor
from mythos.home.layout import Home


@pytest.fixture
def home(tmp_path):
    made = Home(tmp_path / "home")
    for file in (made.key("host"), made.path / "host/notes.txt"):
        file.touch(mode=0o600)
    for folder in ("host/sealed", "host/log", "notes"):
        (made.path / folder).mkdir(mode=0o700)
    return made


def verdicts(home):
    return {finding.name: finding.verdict for finding in doctor.examine_home(home)}


@pytest.mark.parametrize(
    ("name", "mode", "verdict"),
    [(".", 0o710, "lacking"), ("host", 0o701, "lacking"), ("host/keys/host.key", 0o640, "lacking"),
     ("host/log", 0o750, "weaker"), ("notes", 0o705, "weaker"), ("host/sealed", 0o755, "ok"),
     ("host/notes.txt", 0o644, "ok")],
)  # fmt: skip
def test_what_others_can_access_is_found_and_made_private(home, name, mode, verdict):
    (home.path / name).chmod(mode)
    assert verdicts(home) == {"home": "ok", "permissions": verdict}

    assert doctor.make_private(home.path) == (verdict != "ok")
    assert (home.path / name).stat().st_mode & 0o777 == (mode if verdict == "ok" else mode & 0o700)


def test_fixing_ends_writing_by_others_and_follows_no_link(home, tmp_path):
    for file in (home.path / "host/notes.txt", tmp_path / "outside"):
        file.touch()
        file.chmod(0o666)
    (home.path / "linked.key").symlink_to(tmp_path / "outside")

    assert doctor.make_private(home.path) == 0
    assert (home.path / "host/notes.txt").stat().st_mode & 0o777 == 0o644
    assert (tmp_path / "outside").stat().st_mode & 0o777 == 0o666


@pytest.mark.parametrize(("count", "end"), [(6, "5.key"), (7, "5.key and 1 more")])
def test_six_exposed_keys_are_named_and_the_rest_counted(home, count, end):
    for number in range(count):
        (home.path / f"{number}.key").touch()
        (home.path / f"{number}.key").chmod(0o644)

    assert doctor.examine_home(home)[1].found.endswith(end)


@pytest.mark.parametrize(
    ("mark", "name", "verdict"), [(".restoring", "restore", "lacking"), ("copy-of", "replica", "weaker")]
)
def test_an_unfinished_restore_and_a_copy_are_named(home, mark, name, verdict):
    (home.path / mark).write_text("/original")
    assert verdicts(home) == {"home": "ok", "permissions": "ok", name: verdict}


def test_a_damaged_pack_of_law_is_a_fault(home):
    (home.path / "installed-law").write_text("damaged")
    assert doctor.examine_law(date(2026, 6, 1), home).verdict == "lacking"


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("port", "lacking", "ok"),
        ("memory", "lacking", "weaker"),
        ("memory", "ok", "ok"),
        ("disk", "lacking", "lacking"),
    ],
)
def test_a_running_hub_excuses_only_its_port_and_its_memory(name, before, after):
    assert doctor._while_serving(Finding(name, before, ""), 8642).verdict == after


@pytest.mark.parametrize(
    ("requirement", "verdict"),
    [
        ("a>=1.10", "ok"),
        ("a>=1.11", "lacking"),
        ("a>=2; extra == 'scim'", "weaker"),
        ("a>=2; extra == 'torch'", "ok"),
    ],
)
def test_an_old_package_counts_if_mythos_or_an_installed_extra_needs_it(monkeypatch, requirement, verdict):
    monkeypatch.setattr(metadata, "requires", lambda _: [requirement])
    monkeypatch.setattr(metadata, "version", lambda _: "1.10")
    monkeypatch.setattr(doctor.extras, "is_installed", lambda extra: extra == "scim")

    assert doctor._packages().verdict == verdict


@pytest.mark.parametrize(
    ("lacking", "fuse", "problem", "verdict", "passing"),
    [("", True, "", "ok", 2), ("no user", True, "", "weaker", 2), ("", False, "", "weaker", 2),
     ("", True, "denied", "weaker", 1)],
)  # fmt: skip
def test_a_sandbox_is_fine_only_with_all_walls_fuse_and_checks(
    monkeypatch, lacking, fuse, problem, verdict, passing
):
    offered = SimpleNamespace(level=lambda _: ("full", lacking), bubblewrap="bwrap")
    monkeypatch.setattr(doctor, "os", SimpleNamespace(geteuid=int, access=lambda *_: fuse, R_OK=4, W_OK=2))
    monkeypatch.setattr(doctor.walls, "probe", lambda: offered)
    monkeypatch.setattr(
        doctor, "devices", SimpleNamespace(default_names=list, resolve=lambda _: SimpleNamespace(gpus=1))
    )
    monkeypatch.setattr(doctor, "run_probe", lambda: {"threads": "", "memory": problem})

    finding = doctor._cell(None, probe=True)
    assert finding.verdict == verdict
    assert f"{passing} of 2" in finding.found
    assert "checks" not in doctor._cell(None, probe=False).found


@pytest.fixture
def examine(home, monkeypatch):
    """Examine the data directory, with a sandbox service in its settings, on a machine that has no findings."""

    def run(settings="", **options):
        (home.path / "mythos.toml").write_text(f'cell = "cell.sock"\n{settings}')
        return {finding.name: finding for finding in doctor.examine(home, **options)}

    monkeypatch.setattr(doctor.machine, "examine", lambda _, port: [Finding("port", "ok", str(port))])
    monkeypatch.setattr(doctor.machine, "examine_built_in_engine", lambda: Finding("engine", "ok", ""))
    monkeypatch.setattr(doctor, "read_setting", lambda _: "")
    monkeypatch.setattr(doctor, "examine_law", lambda *_: Finding("law", "ok", ""))
    monkeypatch.setattr(metadata, "requires", lambda _: [])
    monkeypatch.setattr(doctor.extras, "is_installed", lambda _: True)
    return run


@pytest.mark.parametrize(
    ("settings", "probe", "is_loaded"),
    [
        ("", True, True),
        ('engine = "builtin"', True, True),
        ('engine = "builtin"', False, False),
        ('engine = "vllm"', True, False),
        ('engine = "builtin"\nupstream = "u"', True, False),
    ],
)
def test_the_built_in_engine_is_probed_only_where_it_would_serve(examine, settings, probe, is_loaded):
    assert ("engine" in examine(settings, probe=probe)) is is_loaded


def test_the_port_and_the_sandbox_service_come_from_the_settings(examine, monkeypatch):
    findings = examine("port = 9")
    assert (findings["port"].found, findings["cell"].verdict) == ("9", "lacking")

    monkeypatch.setattr(Path, "is_socket", lambda path: path.name == "cell.sock")
    findings = examine("port = 9", port=0)
    assert (findings["port"].found, findings["cell"].verdict) == ("0", "weaker")


@pytest.mark.parametrize(
    ("call", "error", "name", "verdict"),
    [
        ("check_clock", ClockError("the cause"), "home's time", "lacking"),
        ("check_clock", InputError("the cause"), "home's time", "weaker"),
        ("check_clock", OSError("the cause"), "home's time", "weaker"),
        ("tempfile.TemporaryFile", OSError(30, "the cause"), "home", "lacking"),
        ("proxy.proxy_for", InputError("the cause"), "network", "weaker"),
    ],
)
def test_a_check_that_fails_becomes_a_finding_with_its_cause(
    examine, monkeypatch, call, error, name, verdict
):
    with monkeypatch.context() as failing:
        failing.delenv("SSL_CERT_FILE", raising=False)
        failing.setattr(f"mythos.home.doctor.{call}", Mock(side_effect=error))
        finding = examine()[name]

    assert (finding.verdict, "the cause" in finding.found) == (verdict, True)


def test_a_missing_bundle_of_certificates_is_named(examine, tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "absent.pem"))

    finding = examine()["network"]

    assert (finding.verdict, "absent.pem" in finding.found) == ("weaker", True)


def test_fixing_fails_on_a_file_system_without_permissions(home, monkeypatch):
    home.key("host").chmod(0o644)
    monkeypatch.setattr(Path, "chmod", lambda *_: None)

    with pytest.raises(HomeError, match=r"still access .*host\.key"):
        doctor.make_private(home.path)
