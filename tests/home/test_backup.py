"""Backups of a home that is at work, and homes made from them."""

import json
import os
import shutil
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest
from click.testing import CliRunner, Result

from mythos.cli import cli
from mythos.errors import MythosError
from mythos.evidence.log import Log
from mythos.evidence.note import SigningKey
from mythos.home.backup import back_up
from mythos.home.layout import Home, state_folder
from mythos.home.party import Party
from mythos.home.replicas import writable_replica
from mythos.home.restore import restore
from mythos.hub import open_store
from mythos.hub.storage.replica import Replica, note_replica
from mythos.operations.keys import own_witness
from mythos.operations.log_service import _lost_keys
from mythos.operations.serve.config import hub_settings
from mythos.units import Instant

RUNNER = CliRunner()


def run(*argv: object) -> Result:
    done = RUNNER.invoke(cli, [str(part) for part in argv])
    if isinstance(done.exception, MythosError):
        raise done.exception
    assert done.exit_code == 0, done.output
    return done


def document(*argv: object) -> dict[str, Any]:
    return json.loads(run(*argv, "--json").stdout)


def key(home: Home) -> SigningKey:
    return SigningKey.parse(home.key("owner", "log").read_text())


@pytest.fixture
def home(tmp_path: Path) -> Home:
    made = Home(tmp_path / "home")
    run("keys", "new", "--as", "owner", "--name", "log", "--home", made.path)
    with closing(Log.open(made.log, key(made), policy=None)) as log:
        log.append([b"first"])
    (made.party("host") / "sealed").mkdir()
    (made.party("host") / "sealed" / "weights").write_bytes(b"w" * 99_999)
    with open_store(made.party("host"), exclusive=True) as store:
        store.add_key("acme", "use", Instant(1))
    return made


def later(monkeypatch: pytest.MonkeyPatch, seconds: int) -> None:
    """Let the next backup be taken at another second."""
    monkeypatch.setattr(
        Instant, "now", classmethod(lambda cls: cls(1_797_854_400_000_000 + seconds * 1_000_000))
    )


def test_a_home_at_work_is_copied_whole_and_comes_back(home: Home, tmp_path: Path) -> None:
    with (
        closing(Log.open(home.log, key(home), policy=None)) as log,
        open_store(home.party("host"), exclusive=True),
    ):
        log.append([b"second"])
        made = document("backup", tmp_path / "backups", "--home", home.path)
        log.append([b"third"])
    assert made["entries"] == 2
    (state_folder(home) / "log").mkdir(parents=True)
    again = Home(tmp_path / "again")
    assert document("restore", tmp_path / "backups", "--home", again.path)["entries"] == 2
    with closing(Log.open(again.log, key(again), policy=None)) as log:
        assert log.entries(0, 9) == [b"first", b"second"]
    with open_store(again.party("host"), exclusive=True) as store:
        assert store.has_keys()
    kept = [path for path in again.path.rglob("*") if path.is_dir() or path.suffix == ".key"]
    assert {path.stat().st_mode & 0o077 for path in kept} == {0}


def test_what_is_unchanged_takes_no_space_again_and_old_backups_go(
    home: Home, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    found = []
    for seconds in range(4):
        later(monkeypatch, seconds)
        found.append(document("backup", tmp_path / "b", "--keep", 2, "--home", home.path))
    assert [len(one["removed"]) for one in found] == [0, 0, 1, 1]
    left = sorted(path.name for path in (tmp_path / "b").iterdir())
    assert left == ["2026-12-21T120002Z", "2026-12-21T120003Z"]
    weights = [(tmp_path / "b" / name / "host/sealed/weights").stat() for name in left]
    assert weights[0].st_ino == weights[1].st_ino
    (home.path / "host/sealed/weights").write_bytes(b"x" * 99_999)
    later(monkeypatch, 9)
    newest = Path(document("backup", tmp_path / "b", "--home", home.path)["backup"])
    assert (newest / "host/sealed/weights").read_bytes() == b"x" * 99_999
    assert (tmp_path / "b" / left[1] / "host/sealed/weights").read_bytes() == b"w" * 99_999


def test_a_backup_and_a_restore_report_their_progress_within_a_large_file(home, tmp_path):
    (home.party("host") / "sealed" / "weights").write_bytes(bytes(8 << 20))
    first, unchanged, restored = [], [], []

    back_up(home, tmp_path / "b", progress=lambda *report: first.append(report))
    back_up(home, tmp_path / "b", progress=lambda *report: unchanged.append(report))
    restore(
        tmp_path / "b",
        Home(tmp_path / "again"),
        accept_loss=True,
        progress=lambda *report: restored.append(report),
    )

    for reports in (first, unchanged, restored):
        done, total = reports[-1]
        assert done == total > 8 << 20
    for reports in (first, restored):
        assert {done >> 20 for done, _ in reports} == set(range(9))


def test_a_slow_backup_says_how_far_it_is(home, tmp_path, monkeypatch):
    monkeypatch.setattr("mythos.cli._progress.LINE_EVERY", 0)

    done = run("backup", tmp_path / "b", "--home", home.path, "--json")

    assert "(100 %)" in done.stderr
    assert json.loads(done.stdout)["entries"] == 1


def test_a_backup_that_was_cut_short_is_none(
    home: Home, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    later(monkeypatch, 0)
    with monkeypatch.context() as killed:
        killed.setattr("os.sync", lambda: (_ for _ in ()).throw(KeyboardInterrupt))
        RUNNER.invoke(cli, ["backup", str(tmp_path / "b"), "--home", str(home.path)])
    with pytest.raises(MythosError, match="no complete backup"):
        run("restore", tmp_path / "b", "--home", tmp_path / "again")
    later(monkeypatch, 1)
    run("backup", tmp_path / "b", "--home", home.path)
    assert [path.name for path in (tmp_path / "b").iterdir()] == ["2026-12-21T120001Z"]


def test_a_restore_never_goes_over_a_home_nor_takes_damage(home: Home, tmp_path: Path) -> None:
    backup = Path(document("backup", tmp_path / "b", "--home", home.path)["backup"])
    with pytest.raises(MythosError, match=r"already exists.*mv "):
        run("restore", backup, "--home", home.path)
    (backup / "host/sealed/weights").write_bytes(b"w" * 99_998)
    with pytest.raises(MythosError, match="weights is damaged"):
        run("restore", backup, "--accept-loss", "--home", tmp_path / "again")
    assert sorted(path.name for path in tmp_path.iterdir()) == ["b", "home"]


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"format": 2}, "a newer mythos made"),
        ({"files": {"../out": {"digest": "", "mode": 384, "changed": 0}}}, "damaged"),
        ({"files": []}, "damaged"),
        ({"at": None}, "damaged"),
    ],
)
def test_a_list_that_cannot_be_trusted_is_refused(
    home: Home, tmp_path: Path, change: dict[str, Any], said: str
) -> None:
    backup = Path(document("backup", tmp_path / "b", "--home", home.path)["backup"])
    path = backup / "backup.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | change))
    with pytest.raises(MythosError, match=said):
        run("restore", backup, "--accept-loss", "--home", tmp_path / "again")
    assert not (tmp_path / "again").exists()


def test_without_anything_outside_a_restore_asks_first(home: Home, tmp_path: Path) -> None:
    backup = document("backup", tmp_path / "b", "--home", home.path)["backup"]
    again = tmp_path / "again"
    with pytest.raises(MythosError, match=r"revocations after .*--accept-loss"):
        run("restore", backup, "--home", again)
    assert not again.exists()
    assert document("restore", backup, "--accept-loss", "--home", again)["laterKnown"] is False


def test_a_backup_does_not_lie_in_its_home(home: Home) -> None:
    with pytest.raises(MythosError, match="lost with it"):
        run("backup", home.path / "backups", "--home", home.path)


def test_a_home_of_a_newer_release_is_left_alone(home: Home) -> None:
    assert (home.path / "format").read_text() == "1\n"
    (home.path / "format").write_text("2\n")
    with pytest.raises(MythosError, match=r"a newer mythos made .*format"):
        run("keys", "list", "--home", home.path)
    shutil.rmtree(home.path)


def test_keys_that_were_made_after_the_backup_are_named(home: Home) -> None:
    run("keys", "new", "--as", "host", "--home", home.path)
    own = SigningKey.parse(home.key("host").read_text()).verify_key
    later, others = SigningKey.generate("host").verify_key, SigningKey.generate("approver-b").verify_key
    trust = SimpleNamespace(keys={key.id: key for key in (own, later, others)})
    assert _lost_keys(home, cast("Any", SimpleNamespace(trust=trust))) == [later.id]


def test_a_backup_into_a_backup_is_refused_and_removes_nothing(home: Home, tmp_path: Path) -> None:
    backup = Path(document("backup", tmp_path / "b", "--home", home.path)["backup"])
    files = sorted(backup.rglob("*"))
    result = RUNNER.invoke(cli, ["backup", str(backup), "--keep", "1", "--home", str(home.path)])
    assert sorted(backup.rglob("*")) == files
    assert "is itself a backup" in str(result.exception)


def test_a_restored_file_keeps_its_modification_time(home: Home, tmp_path: Path) -> None:
    (home.path / "persons.jsonl").touch()
    os.utime(home.path / "persons.jsonl", (7, 7))
    run("backup", tmp_path / "backups", "--home", home.path)
    run("restore", tmp_path / "backups", "--home", tmp_path / "again", "--accept-loss")
    assert (tmp_path / "again" / "persons.jsonl").stat().st_mtime == 7


def contents(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_linked_folders_and_files_with_unlucky_names_are_in_the_backup(home, tmp_path):
    for name in ("log", "host"):
        (home.path / name).symlink_to((home.path / name).rename(tmp_path / f"disk-{name}"))
    names = ["host/hubs/run/a", "data/lock", "data/sales-journal", "data/a.tmp", "data/lock.d/tile"]
    for name in [*names, "owner/marks/run/plain.gguf"]:
        (home.path / name).parent.mkdir(parents=True, exist_ok=True)
        (home.path / name).write_text(name)
    made = document("backup", tmp_path / "b", "--home", home.path)
    assert made["entries"] == 1
    assert all(Path(made["backup"], name).exists() for name in [*names, "host/hub.db"])
    assert not Path(made["backup"], "owner/marks").exists(), "plain weights stay out"


@pytest.mark.parametrize(
    ("harm", "said"),
    [
        (lambda home: (home / "big").symlink_to("/nowhere/disk"), "leads nowhere"),
        (lambda home: (home / "host/up").symlink_to(home), "contains it"),
        (lambda home: (home / "b").symlink_to(home.parent / "b"), "lost with it"),
        (lambda home: (shutil.rmtree(home / "log"), (home / "log").mkdir()), "Mount its disk"),
        (lambda home: (home / "host/hub.db").write_bytes(b"SQLite format 3\0" + b"x" * 999), "cannot copy"),
    ],
)
def test_a_backup_that_cannot_be_whole_fails_and_removes_nothing(home, tmp_path, harm, said):
    run("backup", tmp_path / "b", "--home", home.path)
    before = contents(tmp_path / "b")
    harm(home.path)
    with pytest.raises(MythosError, match=said):
        run("backup", tmp_path / "b", "--keep", 1, "--home", home.path)
    assert contents(tmp_path / "b") == before


def test_damage_to_one_backup_is_not_passed_on_to_the_next(home, tmp_path):
    first = document("backup", tmp_path / "b", "--home", home.path)["backup"]
    Path(first, "host/sealed/weights").write_bytes(b"x" * 99_999)
    run("backup", tmp_path / "b", "--home", home.path)
    run("restore", tmp_path / "b", "--home", tmp_path / "again", "--accept-loss")


@pytest.mark.parametrize("name", ["volume", "link"])
def test_a_new_volume_is_filled(home, tmp_path, name):
    (tmp_path / "volume/lost+found").mkdir(parents=True)
    (tmp_path / "link").symlink_to(tmp_path / "volume")
    run("backup", tmp_path / "b", "--home", home.path)
    with pytest.raises(MythosError, match="no replica"):
        run("restore", tmp_path / "b", "--home", tmp_path / name)
    assert os.listdir(tmp_path / "volume") == ["lost+found"]  # noqa: PTH208
    run("restore", tmp_path / "b", "--home", tmp_path / name, "--accept-loss")
    run("keys", "new", "--as", "host", "--home", tmp_path / name)
    assert (tmp_path / "volume/host/hub.db").exists()


@pytest.fixture
def replica(home, tmp_path):
    """The replica that the home's settings name, in use by its hub."""
    (home.path / "mythos.toml").write_text('replica = "../outside"\n')
    folder, hub = tmp_path / "outside/hub", home.party("host")
    with open_store(hub, exclusive=True) as store, Replica(hub / "hub.db", folder) as copy:
        note_replica(store, hub, folder)
        copy.copy()
    run("backup", tmp_path / "b", "--home", home.path)
    return folder


@pytest.mark.parametrize("how", ["restore", "cp"])
def test_a_drill_writes_nothing_outside_itself(home, tmp_path, replica, how):
    run("serve-key", "new", "--name", "later", "--home", home.path)
    drill, before = Home(tmp_path / "drill"), contents(replica)[replica / "hub.db"]
    if how == "cp":
        shutil.copytree(home.path, drill.path)
    else:
        assert "is a copy" in run("restore", tmp_path / "b", "--home", drill.path).stderr
        with Replica(drill.path / "host/hub.db", writable_replica(drill, replica)) as own:
            assert own.restore_missing() == {"keys made later": 1}
    run("serve-key", "new", "--name", "drill", "--home", drill.path)
    assert (replica / "hub.db").read_bytes() == before


@pytest.mark.parametrize("name", ["home", "elsewhere"])
def test_a_home_that_replaces_its_original_takes_over_the_replica(home, tmp_path, replica, name):
    home.path.rename(tmp_path / "home.before")
    assert document("restore", tmp_path / "b", "--home", tmp_path / name)["laterKnown"]
    assert writable_replica(Home(tmp_path / name), replica) == replica
    run("serve-key", "new", "--name", "later", "--home", tmp_path / name)
    with open_store(replica, exclusive=False) as store:
        assert len(store.issued_keys()) == 2


def test_a_backup_from_before_the_owners_witness_gives_the_same_key(home, tmp_path):
    run("backup", tmp_path / "b", "--home", home.path)
    run("restore", tmp_path / "b", "--home", tmp_path / "again", "--accept-loss")
    keys = [own_witness(Party(Home(tmp_path / name), "owner")).verify_key for name in ("home", "again")]
    assert keys[0] == keys[1]
    assert keys[0].cosigns


def test_a_copy_does_not_call_the_services_that_its_original_remembered(home, tmp_path):
    (home.path / "mythos.toml").write_text('log = "https://log.example"\n')
    run("backup", tmp_path / "b", "--home", home.path)
    run("restore", tmp_path / "b", "--home", tmp_path / "drill", "--accept-loss")
    with pytest.raises(MythosError, match="a service of its original"):
        hub_settings(Home(tmp_path / "drill"), "host", None, {})
    assert hub_settings(Home(tmp_path / "drill"), "host", None, {"log": "unix:own"}).log == "unix:own"


def test_settings_with_a_mistake_are_restored_too(home, tmp_path):
    (home.path / "mythos.toml").write_text("replica = \n")
    run("backup", tmp_path / "b", "--home", home.path)
    assert not document("restore", tmp_path / "b", "--home", tmp_path / "again", "--accept-loss")[
        "laterKnown"
    ]


def test_a_large_database_is_copied_again_if_only_its_write_ahead_log_changed(home, tmp_path, monkeypatch):
    monkeypatch.setattr("mythos.home.backup._REHASH", 0)  # every file counts as large

    with open_store(home.party("host"), exclusive=True) as store:
        later(monkeypatch, 0)
        back_up(home, tmp_path / "backups")

        store.add_key("newcomer", "use", Instant(2))
        later(monkeypatch, 1)
        second, _ = back_up(home, tmp_path / "backups")

    with open_store(second.folder / "host", exclusive=False) as copy:
        assert copy.tenants() == ["acme", "newcomer"]
