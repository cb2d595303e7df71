"""`mythos units --set-up` finds a machine's services in its data directory. `tests/e2e` runs them under systemd."""

import shutil

import pytest
from tests.home.test_peers import machines  # noqa: F401 (a fixture)

from mythos.errors import MachineError
from mythos.home import system_setup
from mythos.home.services import ServiceStart, record_service_start


@pytest.fixture
def set_up(machines, tmp_path, monkeypatch):  # noqa: F811
    """Return a function that sets a machine up in a folder, and returns its settings and the units that it starts."""
    machines.agree()
    started = []
    settings = tmp_path / "etc"
    settings.mkdir()
    monkeypatch.setattr(system_setup, "SETTINGS", settings)
    monkeypatch.setattr(system_setup, "WORKING_FOLDER", tmp_path / "lib")
    monkeypatch.setattr(system_setup, "_run", lambda *command: started.extend(command[3:]))
    for step in ("_make_user", "_link_program", "_make_folders"):
        monkeypatch.setattr(system_setup, step, tuple)

    def run(machine):
        shutil.copytree(machine, tmp_path / "lib" / ".mythos", dirs_exist_ok=True)
        steps = "\n".join(system_setup.set_up())
        return steps, {path.stem: path.read_text().strip() for path in settings.iterdir()}, started

    return run


def test_the_ministry_gets_its_two_services_and_keeps_settings_that_it_has(set_up, tmp_path):
    (tmp_path / "etc" / "witness.conf").write_text("ARGUMENTS=witness serve --policy mine")

    _, settings, started = set_up("ministry")

    assert started == ["mythos-backup.timer", "mythos@release", "mythos@witness"]
    assert settings["release"] == "ARGUMENTS=release serve --as approver-b"
    assert settings["witness"] == "ARGUMENTS=witness serve --policy mine"


def test_a_hub_waits_until_it_is_clear_what_it_serves(set_up, tmp_path):
    steps, settings, started = set_up("hub")
    assert "the hub was not started" in steps
    assert "hub" not in settings

    (tmp_path / "hub" / "mythos.toml").write_text('grant = "my-model"\nsealed = "../sealed"\n')
    set_up("hub")
    assert started[-1] == "mythos@hub"


@pytest.mark.parametrize(
    "start",
    [
        ServiceStart("directive", "https://0.0.0.0:7004\nLD_PRELOAD=/tmp/x", unit="mythos@directives"),
        ServiceStart("directive", "https://0.0.0.0:7004", unit="mythos@../../etc/passwd"),
    ],
)
def test_the_services_user_cannot_make_root_write_what_it_likes(set_up, machines, start):  # noqa: F811
    home = machines.home("developer")
    (home.path / "services" / "directives").mkdir(parents=True)
    record_service_start(home, "directives", start)

    with pytest.raises(MachineError):
        set_up("developer")
