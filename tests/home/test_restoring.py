"""Which replica a restored data directory reads, and when it is only a copy."""

import json
import os
import shutil
import sqlite3
from contextlib import closing

import pytest

from mythos.errors import FormatError, HomeError, InputError
from mythos.evidence.note import Checkpoint, SigningKey
from mythos.home.backup import Backup, back_up
from mythos.home.layout import Home, state_folder
from mythos.home.party import Party
from mythos.home.replicas import writable_replica
from mythos.home.restore import restore
from mythos.home.services import ServiceStart, record_service_start, replica_to_recover
from mythos.operations import keys


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "sync", lambda: None)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    made = Home(tmp_path / "home")
    made.key("owner", "log").with_suffix(".pub").write_text("the log's key")
    (made.path / "services/log").mkdir(parents=True)
    return made


def with_checkpoint(folder):
    folder.mkdir(parents=True)
    (folder / "checkpoint").write_text("newest")
    return folder


@pytest.mark.parametrize("known", [["default"], ["default", "used"], ["used", "set"], ["set", "given"]])
def test_the_restored_log_reads_the_replica_that_is_named_most_directly(home, tmp_path, known):
    folders = {"default": state_folder(home)} | {name: tmp_path / name for name in ("used", "set", "given")}
    for name in known:
        with_checkpoint(folders[name] / "log")
    used = folders["used"] if "used" in known else folders["default"] / "log"
    record_service_start(home, "log", ServiceStart("log", "unix:log", replica=str(used)))
    (home.path / "mythos.toml").write_text(f'replica = "{folders["set"]}"' if "set" in known else "")
    back_up(home, tmp_path / "backups")

    again = Home(tmp_path / "again")
    restored = restore(tmp_path / "backups", again, replica=folders["given"] if "given" in known else None)

    assert restored.replica == folders[known[-1]]
    assert replica_to_recover(again) == folders[known[-1]] / "log"
    assert replica_to_recover(home) is None


@pytest.mark.parametrize(("key", "is_copy"), [("the log's key", True), ("a later home's key", False)])
def test_a_home_is_a_copy_while_its_original_has_the_same_keys(home, tmp_path, key, is_copy):
    back_up(home, tmp_path / "backups")
    home.key("owner", "log").with_suffix(".pub").write_text(key)

    assert restore(tmp_path / "backups", Home(tmp_path / "again")).original == (
        home.path if is_copy else None
    )


def test_the_original_is_the_home_that_wrote_the_replica_last(home, tmp_path):
    back_up(home, tmp_path / "backups")
    moved = shutil.move(home.path, tmp_path / "moved")
    (with_checkpoint(tmp_path / "replica") / "home").write_text(str(moved))

    assert restore(tmp_path / "backups", home, replica=tmp_path / "replica").original == moved


def test_a_copy_duplicates_each_replica_once(home, tmp_path):
    first, second = with_checkpoint(tmp_path / "first"), with_checkpoint(tmp_path / "second")
    (home.path / "copy-of").write_text("/original")

    own = writable_replica(home, first)
    (first / "checkpoint").write_text("later")

    assert writable_replica(home, first) == own != writable_replica(home, second)
    assert (own / "checkpoint").read_text() == "newest"


def test_a_change_that_keeps_a_files_size_and_time_is_backed_up(home, tmp_path):
    for text in ("one", "two"):
        (home.path / "notes").write_text(text)
        os.utime(home.path / "notes", ns=(0, 0))
        backup, _ = back_up(home, tmp_path / "backups")

    assert (backup.folder / "notes").read_text() == "two"


def test_a_backup_counts_the_tls_keys_that_are_not_encrypted(home, tmp_path):
    home.tls.mkdir()
    for name, text in (
        ("a.key", "PRIVATE KEY"),
        ("b.key", "PRIVATE KEY"),
        ("c.key", "ENCRYPTED PRIVATE KEY"),
    ):
        (home.tls / name).write_text(text)

    assert back_up(home, tmp_path / "backups")[0].plain_keys == 2


def test_only_the_newest_backups_are_kept(home, tmp_path):
    first, second = (back_up(home, tmp_path / "backups", keep=2)[0] for _ in range(2))

    third, removed = back_up(home, tmp_path / "backups", keep=2)

    assert removed == [first.folder]
    assert sorted((tmp_path / "backups").iterdir()) == [second.folder, third.folder]


def test_a_failed_backup_leaves_nothing_and_removes_no_older_one(home, tmp_path):
    def fail(*_):
        raise OSError(28, "No space left")

    first, _ = back_up(home, tmp_path / "backups")
    with pytest.raises(HomeError, match=r"no backup was made.*No space left"):
        back_up(home, tmp_path / "backups", keep=1, progress=fail)
    with pytest.raises(InputError, match="no home"):
        back_up(Home(tmp_path / "mistyped"), tmp_path / "backups", keep=1)

    assert list((tmp_path / "backups").iterdir()) == [first.folder]


def test_a_backup_leaves_out_half_written_files_and_those_removed_meanwhile(home, tmp_path):
    for name in (".half.tmp", ".hidden", "notes.tmp", "removed"):
        (home.path / name).write_text("text")

    backup, _ = back_up(
        home, tmp_path / "backups", progress=lambda *_: (home.path / "removed").unlink(missing_ok=True)
    )

    assert backup.files.keys() == {".hidden", "format", "notes.tmp", "owner/keys/log.pub"}


@pytest.mark.parametrize(
    ("version", "name", "told"),
    [
        (2, "notes", "newer"),
        (1, "/notes", "damaged"),
        (1, "a/../../notes", "damaged"),
        (None, "notes", "damaged"),
    ],
)
def test_a_manifest_of_a_later_release_or_with_a_path_outside_is_refused(tmp_path, version, name, told):
    files = {name: {"digest": "", "mode": 0o600, "changed": 0}}
    manifest = {"format": version, "at": "2026-06-12T00:00:00Z", "entries": 0, "files": files}
    (tmp_path / "backup.json").write_text(json.dumps(manifest))

    with pytest.raises(FormatError, match=told):
        Backup.read(tmp_path)


def test_a_replica_that_is_the_logs_own_folder_is_read_too(home, tmp_path):
    replica = with_checkpoint(tmp_path / "replica")
    record_service_start(home, "log", ServiceStart("log", "unix:log", replica=str(replica)))
    back_up(home, tmp_path / "backups")

    restore(tmp_path / "backups", Home(tmp_path / "again"))

    assert replica_to_recover(Home(tmp_path / "again")) == replica


def test_the_newest_backup_is_restored_and_inherits_no_damage_from_an_earlier_one(home, tmp_path):
    (home.path / "notes").write_text("good")
    (home.path / "notes").chmod(0o700)
    first, _ = back_up(home, tmp_path / "backups")
    (first.folder / "notes").write_text("evil")
    back_up(home, tmp_path / "backups")

    with pytest.raises(FormatError, match="notes is damaged"):
        restore(first.folder, Home(tmp_path / "again"))
    restore(tmp_path / "backups", Home(tmp_path / "again"))

    assert (tmp_path / "again/notes").read_text() == "good"
    assert (tmp_path / "again/notes").stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("name", ["host.key", "hub.db"])
def test_a_disk_that_is_not_mounted_costs_no_backup(home, tmp_path, name):
    (disk := home.path / "disk").mkdir()
    (disk / name).write_text("text")
    first, _ = back_up(home, tmp_path / "backups")

    (disk / name).unlink()
    with pytest.raises(HomeError, match="is empty"):
        back_up(home, tmp_path / "backups", keep=1)

    disk.rmdir()
    disk.symlink_to(tmp_path / "unmounted")
    with pytest.raises(HomeError, match="leads nowhere"):
        back_up(home, tmp_path / "backups", keep=1)
    assert (first.folder / "disk" / name).exists()


def test_no_backup_goes_into_a_backup_or_through_a_link_into_the_home(home, tmp_path):
    (home.path / "disk").symlink_to(with_checkpoint(tmp_path / "disk"))
    (tmp_path / "alias").symlink_to(home.path)
    first, _ = back_up(home, tmp_path / "backups")

    for folder in (first.folder, tmp_path / "disk/backups", tmp_path / "alias/backups"):
        with pytest.raises(InputError, match=r"itself a backup|lost with it"):
            back_up(home, folder, keep=1)


def test_the_log_is_copied_after_everything_that_refers_to_it(home, tmp_path):
    (home.log / "entries").write_text("text")

    assert list(back_up(home, tmp_path / "backups")[0].files)[-1] == "log/entries"


@pytest.mark.parametrize("name", ["log/log.db", "host/hub.db", "host/hubs/b/hub.db"])
def test_a_log_or_a_hub_alone_is_not_restored_from_an_empty_replica(home, tmp_path, name):
    (home.path / name).parent.mkdir(parents=True)
    with closing(sqlite3.connect(home.path / name)) as database:
        database.execute("CREATE TABLE head(size)")
    (tmp_path / "replica/lost+found").mkdir(parents=True)
    back_up(home, tmp_path / "backups")

    with pytest.raises(InputError, match="no replica found"):
        restore(tmp_path / "backups", Home(tmp_path / "again"), replica=tmp_path / "replica")


def test_a_copy_stays_one_after_its_original_rotated_a_key_and_takes_the_given_replica(home, tmp_path):
    (home.path / "mythos.toml").write_text(f'replica = "{with_checkpoint(tmp_path / "set")}"')
    home.key("owner").with_suffix(".pub").write_text("old")
    back_up(home, tmp_path / "backups")
    home.key("owner").with_suffix(".pub").write_text("new")

    restored = restore(
        tmp_path / "backups", Home(tmp_path / "again"), replica=with_checkpoint(tmp_path / "given")
    )

    assert (restored.original, restored.replica) == (home.path, tmp_path / "given")


@pytest.mark.parametrize("name", ["other", "home"])
def test_the_backups_of_another_party_are_kept_even_if_it_has_the_same_path(home, tmp_path, name):
    back_up(home, tmp_path / "backups")
    shutil.rmtree(home.path)
    other = Home(tmp_path / name)
    other.key("ministry").with_suffix(".pub").write_text("another key")

    assert back_up(other, tmp_path / "backups", keep=1)[1] == []


@pytest.mark.parametrize(("transfer", "removed"), [(shutil.move, 1), (shutil.copytree, 0)])
def test_a_moved_home_removes_its_earlier_backups_and_a_copy_does_not(home, tmp_path, transfer, removed):
    back_up(home, tmp_path / "backups")
    transfer(home.path, tmp_path / "elsewhere")

    assert len(back_up(Home(tmp_path / "elsewhere"), tmp_path / "backups", keep=1)[1]) == removed


@pytest.mark.parametrize(("is_rotated", "removed"), [(True, 1), (False, 0)])
def test_a_party_with_the_same_name_and_path_is_the_same_only_by_a_key(
    tmp_path, monkeypatch, is_rotated, removed
):
    monkeypatch.setattr(os, "sync", lambda: None)
    host = Party(Home(tmp_path / "home"), "host")
    keys.new(host)
    back_up(host.home, tmp_path / "backups")

    if is_rotated:
        keys.rotate(host)
    else:
        shutil.rmtree(host.home.path)
        keys.new(host)

    assert len(back_up(host.home, tmp_path / "backups", keep=1)[1]) == removed


def test_another_homes_backup_does_not_hide_a_disk_that_is_not_mounted(home, tmp_path):
    (disk := home.path / "disk").mkdir()
    (disk / "host.key").write_text("text")
    back_up(home, tmp_path / "backups")
    other = Home(tmp_path / "other")
    other.party("witness")
    back_up(other, tmp_path / "backups")

    (disk / "host.key").unlink()
    with pytest.raises(HomeError, match="is empty"):
        back_up(home, tmp_path / "backups", keep=1)


def test_a_damaged_last_replica_is_not_passed_over_for_one_in_the_settings(home, tmp_path):
    used, stale = with_checkpoint(tmp_path / "used"), with_checkpoint(tmp_path / "set/log")
    (stale / "checkpoint").write_text(str(Checkpoint("log", 9, bytes(32)).sign(SigningKey.generate("log"))))
    record_service_start(home, "log", ServiceStart("log", "unix:log", replica=str(used)))
    (home.path / "mythos.toml").write_text(f'replica = "{stale.parent}"')
    back_up(home, tmp_path / "backups")

    restore(tmp_path / "backups", Home(tmp_path / "again"))

    assert replica_to_recover(Home(tmp_path / "again")) == used
