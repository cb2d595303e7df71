"""The systemd units that a machine gets, and the command line of each."""

import os
import pwd
import stat
from pathlib import Path
from types import SimpleNamespace

import pytest

from mythos.errors import MachineError
from mythos.evidence.addresses import Addresses, Service
from mythos.home import system_setup, systemd
from mythos.home.layout import Home
from mythos.home.services import ServiceStart, record_service_start

HUB_REPLICA = "--replica /var/backups/mythos/replica/tokyo"


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setattr(system_setup, "SETTINGS", tmp_path)
    monkeypatch.setattr(system_setup, "WORKING_FOLDER", tmp_path)
    monkeypatch.setattr(system_setup, "_run", lambda *_: None)
    for step in ("_make_user", "_link_program", "_make_folders"):
        monkeypatch.setattr(system_setup, step, tuple)

    made = Home(tmp_path / ".mythos")
    made.party("owner")
    return made


def set_up(home, **kinds):
    """Set up a machine whose keys run these kinds of service, and return the arguments of each unit."""
    if kinds:
        services = tuple(Service(kind, name, "own.example", 1, "AAAA") for name, kind in kinds.items())
        home.policy.write_text("\n".join(Addresses(1, services).lines()))
    for name in kinds:
        home.key("owner", name).touch()

    list(system_setup.set_up())
    files = home.path.parent.glob("*.conf")
    return {file.stem: file.read_text().strip().removeprefix("ARGUMENTS=") for file in files}


def test_each_service_gets_one_unit_and_keeps_the_one_that_ran_it(home):
    for name, unit in (("release-b", "mythos@mine"), ("directives", "mythos@orders")):
        (home.path / "services" / name).mkdir(parents=True)
        record_service_start(home, name, ServiceStart("", "https://[::]:7004", unit=unit))

    assert set_up(home, log="log", a="release", b="release", officer="client") == {
        "backup": "/var/backups/mythos/backup --keep 30",
        "log": "log serve --replica /var/backups/mythos/replica/log",
        "release-a": "release serve --as a",
        "mine": "release serve --as b",
        "orders": "directive serve --address https://[::]:7004",
    }
    assert (home.path.parent / "log.conf").stat().st_mode & 0o077 == 0


@pytest.mark.parametrize(
    ("settings", "arguments"),
    [
        ('grant = "m"', f"serve --as tokyo {HUB_REPLICA}"),
        ('upstream = "u"\nreplica = "r"', "serve --as tokyo"),
    ],
)
def test_a_hub_gets_a_replica_unless_its_settings_name_one(home, settings, arguments):
    (home.path / "mythos.toml").write_text(settings)
    assert set_up(home, tokyo="hub")["hub"] == arguments


def test_without_a_trust_root_only_a_front_is_started(home):
    assert set_up(home) == {}

    (home.path / "mythos.toml").write_text('models = ["m=http://hub.example"]')
    assert set_up(home)["front"] == "serve"


@pytest.mark.parametrize(
    ("owner", "group", "mode", "is_readable"),
    [(5, 0, stat.S_IFREG | 0o400, True), (5, 6, stat.S_IFREG | 0o044, False), (0, 6, stat.S_IFREG | 0o040, True),
     (0, 0, stat.S_IFREG | 0o440, False), (0, 0, stat.S_IFDIR | 0o701, True), (0, 0, stat.S_IFDIR | 0o704, False)],
)  # fmt: skip
def test_the_services_user_reads_as_owner_group_or_other(monkeypatch, owner, group, mode, is_readable):
    monkeypatch.setattr(pwd, "getpwnam", lambda _: SimpleNamespace(pw_uid=5, pw_gid=6))
    monkeypatch.setattr(os, "getgrouplist", lambda _, own: [own])

    assert systemd._is_readable(SimpleNamespace(st_uid=owner, st_gid=group, st_mode=mode)) == is_readable


def test_a_path_is_quoted_for_systemd_or_refused():
    assert systemd._quoted(Path("/opt/100% mine")) == '"/opt/100%% mine"'
    with pytest.raises(MachineError):
        systemd._quoted(Path("/opt/$HOME"))
