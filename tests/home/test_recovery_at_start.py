"""A restored log or hub reads the replica that the restore found, however it is started."""

import os
import shutil
from collections import Counter
from contextlib import closing
from unittest.mock import Mock

import pytest

from mythos.errors import InputError
from mythos.evidence.log import Log
from mythos.evidence.note import Checkpoint, SigningKey
from mythos.evidence.replica import Replica as LogReplica
from mythos.home.backup import back_up
from mythos.home.hubs import record_start
from mythos.home.layout import Home, hub_folder
from mythos.home.party import Party
from mythos.home.restore import restore
from mythos.home.services import ServiceStart, record_service_start, replica_to_recover
from mythos.home.settings import HomeSettings
from mythos.hub import open_store
from mythos.hub.storage.replica import Replica
from mythos.operations import log_service
from mythos.operations.serve import run
from mythos.operations.status.restored import left_to_do
from mythos.units import Instant


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A home whose services stop just before they would be assembled."""
    monkeypatch.setattr(os, "sync", lambda: None)
    monkeypatch.setattr(run.backend, "sealed_model", Mock())
    monkeypatch.setattr(run, "_wire", Mock(side_effect=InterruptedError))
    monkeypatch.setattr(log_service, "remember_peers", Mock(side_effect=InterruptedError))
    (tmp_path / "old").mkdir(mode=0o700)
    return Home(tmp_path / "home")


def restore_from_moved(home, tmp_path, part=""):
    shutil.rmtree(home.path)
    restore(tmp_path / "backups", home, replica=(tmp_path / "old").rename(tmp_path / "moved") / part)


def revoke_after_backup(home, tmp_path, name):
    hub, replica = home.party("host"), tmp_path / "old" / name
    record_start(hub, replica=str(replica))

    with open_store(hub, exclusive=True) as store, Replica(hub / "hub.db", replica) as copy:
        key = store.add_key("acme", "use", Instant(1))
        back_up(home, tmp_path / "backups")
        store.revoke_key(key.split("-")[1], Instant(2))
        copy.copy()
    (replica / "signals.jsonl").write_text("later\n")


def revoked_at_start(home, replica=None, hub=None):
    with pytest.raises(InterruptedError):
        run.serve_hub(home, "host", HomeSettings(replica=replica), Mock(), hub=hub)

    with open_store(hub_folder(home, "host", hub), exclusive=True) as store:
        return [bool(key.revoked) for key in store.issued_keys()]


@pytest.mark.parametrize(
    ("name", "part", "other"), [("hub", "", None), ("tokyo", "", "new"), ("a", "a", None)]
)
def test_a_hub_reads_the_moved_replica_once(home, tmp_path, name, part, other):
    revoke_after_backup(home, tmp_path, name)
    restore_from_moved(home, tmp_path, part)

    assert revoked_at_start(home, other and tmp_path / other) == [True]
    assert (home.party("host") / "directives/signals.jsonl").read_text() == "later\n"

    shutil.rmtree(tmp_path / "moved")
    assert revoked_at_start(home) == [True]


def test_a_hub_does_not_start_while_that_replica_is_gone(home, tmp_path):
    revoke_after_backup(home, tmp_path, "hub")
    restore_from_moved(home, tmp_path)
    shutil.rmtree(tmp_path / "moved")

    with pytest.raises(InputError, match="is gone"):
        revoked_at_start(home)


@pytest.mark.parametrize("size", [9999, 0])
def test_the_advice_for_a_damaged_replica_lets_the_hub_start(home, tmp_path, size):
    revoke_after_backup(home, tmp_path, "hub")
    restore_from_moved(home, tmp_path)
    (tmp_path / "moved/hub/hub.db").write_bytes(b"x" * size)

    with pytest.raises(InputError, match="move the replica aside"):
        revoked_at_start(home)

    shutil.rmtree(tmp_path / "moved")
    shutil.rmtree(home.path)
    assert restore(tmp_path / "backups", home, accept_loss=True).may_lack_revocations
    assert revoked_at_start(home) == [False]


def test_a_hubs_last_replica_counts_before_a_stale_one_in_the_settings(home, tmp_path):
    hub = home.party("host")
    with open_store(hub, exclusive=True), Replica(hub / "hub.db", tmp_path / "stale/hub") as copy:
        copy.copy()
    (home.path / "mythos.toml").write_text(f'replica = "{tmp_path}/stale"')

    revoke_after_backup(home, tmp_path, "hub")
    shutil.rmtree(home.path)
    restore(tmp_path / "backups", home)

    assert revoked_at_start(home) == [True]


@pytest.mark.parametrize("part", ["", "hub"])
def test_a_hub_gets_no_keys_from_the_replica_of_another(home, tmp_path, part):
    assert revoked_at_start(home, hub="second") == []
    revoke_after_backup(home, tmp_path, "hub")
    restore_from_moved(home, tmp_path, part)

    assert revoked_at_start(home, hub="second") == []
    assert revoked_at_start(home) == [True]


def test_a_log_with_a_new_replica_reads_the_moved_one_first(home, tmp_path, monkeypatch):
    monkeypatch.setattr(log_service, "acts_of", Counter)
    key = SigningKey.generate("log")
    with closing(Log.open(home.log, key, policy=None)) as log:
        (home.path / "services/log").mkdir(parents=True)
        record_service_start(home, "log", ServiceStart("log", "unix:log"))
        back_up(home, tmp_path / "backups")
        log.append([b"later"])
        with closing(LogReplica(tmp_path / "old/log", log)) as copy:
            copy.copy()
    restore_from_moved(home, tmp_path)

    with closing(Log.open(home.log, key, policy=None)) as log:
        with pytest.raises(InterruptedError):
            log_service.log_service(Party(home, "owner"), log, [], tmp_path / "new")

        assert log.entries(0, 9) == [b"later"]


def test_a_restored_log_does_not_replace_a_vanished_replica_with_an_empty_one(home, tmp_path):
    replica = tmp_path / "unmounted"
    with closing(Log.open(home.log, SigningKey.generate("log"), policy=None)) as log:
        (home.path / "services/log").mkdir(parents=True)
        start = ServiceStart("log", "unix:log", replica=str(replica), is_restored=True)
        record_service_start(home, "log", start)

        with pytest.raises(InputError, match="is gone"):
            log_service.log_service(Party(home, "owner"), log, [], replica)


def log_after_backup(home, tmp_path):
    """Log an entry after the backup, and lose the home. The replica `old/log` has it, and `stale/log` not."""
    key = SigningKey.generate("log")
    with closing(Log.open(home.log, key, policy=None)) as log:
        (home.path / "services/log").mkdir(parents=True)
        record_service_start(home, "log", ServiceStart("log", "unix:log", replica=str(tmp_path / "old/log")))

        for name in ("stale", "old"):
            if name == "old":
                back_up(home, tmp_path / "backups")
            log.append([name.encode()])
            with closing(LogReplica(tmp_path / name / "log", log)) as copy:
                copy.copy()

    shutil.rmtree(home.path)
    return key


@pytest.mark.parametrize("is_swapped", [False, True])
def test_a_log_reads_the_longer_of_its_last_replica_and_that_in_the_settings(home, tmp_path, is_swapped):
    home.party("owner")
    (home.path / "mythos.toml").write_text(f'replica = "{tmp_path}/stale"')
    log_after_backup(home, tmp_path)
    if is_swapped:
        for old, new in (("old", "spare"), ("stale", "old"), ("spare", "stale")):
            (tmp_path / old).rename(tmp_path / new)

    restore(tmp_path / "backups", home)

    assert replica_to_recover(home) == tmp_path / ("stale" if is_swapped else "old") / "log"


@pytest.mark.parametrize(("named", "read"), [("stale", "stale/log"), ("backups", "old/log")])
def test_a_log_reads_its_last_replica_only_if_the_named_folder_has_none(home, tmp_path, named, read):
    log_after_backup(home, tmp_path)

    restore(tmp_path / "backups", home, replica=tmp_path / named)

    assert replica_to_recover(home) == tmp_path / read


@pytest.mark.parametrize("damage", ["emptied", "of another log"])
def test_a_restored_log_does_not_overwrite_a_replica_that_it_cannot_read(home, tmp_path, damage):
    key = log_after_backup(home, tmp_path)
    checkpoint = tmp_path / "old/log/checkpoint"
    other = Checkpoint("log", 1, bytes(32)).sign(SigningKey.generate("log"))
    checkpoint.write_text(text := "" if damage == "emptied" else str(other))
    restore(tmp_path / "backups", home)

    with (
        closing(Log.open(home.log, key, policy=None)) as log,
        pytest.raises(InputError, match="move the replica aside"),
    ):
        log_service.log_service(Party(home, "owner"), log, [], tmp_path / "old/log")

    assert checkpoint.read_text() == text


@pytest.mark.parametrize("lacking", [None, "log", "hub"])
def test_a_restore_names_the_service_for_which_it_found_no_replica(home, tmp_path, caplog, lacking):
    hub = home.party("host")
    with open_store(hub, exclusive=True), Replica(hub / "hub.db", tmp_path / "old/hub") as copy:
        copy.copy()
    log_after_backup(home, tmp_path)
    if lacking:
        shutil.rmtree(tmp_path / "old" / lacking)

    restored = restore(tmp_path / "backups", home, replica=tmp_path / "old")

    assert restored.may_lack_revocations == bool(lacking)
    assert [name for name in ("log", "hub") if f"no replica of the {name}" in caplog.text] == [
        lacking
    ] * bool(lacking)


@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.parametrize("lost", [None, "log", "hub"])
def test_a_replica_in_the_settings_is_doubted_if_the_last_one_is_gone(home, tmp_path, caplog, lost, is_named):
    hub = home.party("host")
    for name in ("stale", "old"):
        with open_store(hub, exclusive=True), Replica(hub / "hub.db", tmp_path / name / "hub") as copy:
            copy.copy()
    record_start(hub, replica=str(tmp_path / "old/hub"))
    (home.path / "mythos.toml").write_text(f'replica = "{tmp_path}/stale"')
    log_after_backup(home, tmp_path)
    if lost:
        shutil.rmtree(tmp_path / "old" / lost)

    restored = restore(tmp_path / "backups", home, replica=tmp_path / "stale" if is_named else None)

    doubted = [lost] if lost and not is_named else []
    assert [name for name in ("log", "hub") if f"old/{name}, which is gone" in caplog.text] == doubted
    assert restored.may_lack_revocations == bool(doubted)
    assert any("Repeat every revocation" in step for step in left_to_do(home, restored)) == bool(doubted)
