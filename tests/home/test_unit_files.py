"""The text of the units, and of the files that hold their arguments."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from mythos.errors import MachineError
from mythos.evidence.addresses import Service
from mythos.home import system_setup, systemd
from mythos.home.layout import Home


@pytest.mark.parametrize(("installed", "is_mounted"), [("/home/ann/venv", True), ("/homes/venv", False)])
def test_only_an_installation_in_a_users_home_is_mounted(tmp_path, monkeypatch, installed, is_mounted):
    python = Path(installed, "bin", "python")
    monkeypatch.setattr(systemd, "sys", SimpleNamespace(executable=str(python)))
    monkeypatch.setattr(systemd, "_installation", lambda _: [python.parents[1]])
    monkeypatch.setattr(systemd, "_is_readable", lambda _: True)

    written, mounted = systemd.write_units(tmp_path)

    text = (tmp_path / "mythos@.service").read_text()
    assert mounted == [python.parents[1]] * is_mounted
    assert (f"ProtectHome=tmpfs\nBindReadOnlyPaths={installed}\n" in text) == is_mounted
    assert f"{python} -m mythos" in text
    assert {path.stat().st_mode & 0o777 for path in written} == {0o644}


def test_folders_above_a_mounted_one_need_not_be_readable(tmp_path, monkeypatch):
    closed = tmp_path.stat().st_ino
    monkeypatch.setattr(systemd, "_is_readable", lambda status: status.st_ino != closed)
    python = tmp_path / "venv" / "python"

    systemd._require_readable(python, [python.parent])
    with pytest.raises(MachineError, match="cannot read"):
        systemd._require_readable(python, [tmp_path])


def test_existing_settings_are_kept_and_new_ones_have_only_plain_words(tmp_path, monkeypatch):
    monkeypatch.setattr(system_setup, "SETTINGS", tmp_path)
    (tmp_path / "log.conf").write_text("mine")

    list(system_setup._write_settings("log", ("log", "serve")))
    with pytest.raises(MachineError, match="quoting"):
        list(system_setup._write_settings("hub", ("serve", "two words")))

    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {"log.conf": "mine"}


@pytest.mark.parametrize("name", ["", ".hidden", "a/b", "a b", "é"])
def test_a_unit_has_a_plain_name(name):
    with pytest.raises(MachineError):
        system_setup._unit_name(name)


@pytest.mark.parametrize(
    ("folders", "options"), [("", ()), ("a", ("--grant", "tiny", "--sealed", "a")), ("ab", ())]
)
def test_a_hub_without_settings_serves_the_only_sealed_folder(tmp_path, monkeypatch, folders, options):
    manifest = SimpleNamespace(weights=SimpleNamespace(name="tiny"))
    monkeypatch.setattr(system_setup, "WORKING_FOLDER", tmp_path)
    monkeypatch.setattr(system_setup, "read_manifest", lambda _: manifest)
    for name in folders:
        (tmp_path / name).mkdir()
        (tmp_path / name / "seal.json").touch()

    arguments = system_setup._arguments(Home(tmp_path), Service("hub", "tokyo", "own.example", 1, "AAAA"))

    assert arguments[-4:] == options
