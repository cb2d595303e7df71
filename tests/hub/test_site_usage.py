"""What a site reads from a hub's database at the edges of a period, and what the second copy keeps."""

import contextlib
from unittest.mock import Mock

import pytest
from tests.estate import WEIGHTS, ZERO, signed
from tests.waiting import without_waiting

from mythos.evidence.predicates import ReceiptBatch
from mythos.evidence.statement import Subject
from mythos.hub.storage.receipts import Vault
from mythos.hub.storage.replica import Replica, forget_replica, note_replica, replica_of
from mythos.hub.storage.site_usage import SiteMonitor, UsageDatabase
from mythos.hub.storage.store import Store
from mythos.units import Instant


def hour(number):
    return Instant(round(number * 3_600_000_000))


@pytest.fixture
def store(tmp_path):
    with contextlib.closing(Store(tmp_path / "hub.db")) as store:
        yield store


@pytest.fixture
def database(store, tmp_path):
    with UsageDatabase(tmp_path / "hub.db") as database:
        yield database


def test_a_period_has_its_first_hour_and_not_that_of_its_end(store, database):
    assert database.last() is None

    store.use([(at, f"m{at}", str(WEIGHTS), "acme", 1, 10, 2, 0.5) for at in (23, 24, 47, 48, 72)])
    store.use([(30, "", "", "idle", 900, 0, 0, 0.0)])

    assert list(database.uses(hour(24), hour(72))) == [(1, "acme", 24, 1.0), (2, "acme", 12, 0.5)]
    assert database.models(hour(24), hour(48)) == {Subject("m24", WEIGHTS), Subject("m47", WEIGHTS)}
    assert database.last() == hour(73)


def test_a_tenant_is_open_while_it_has_any_key_for_the_api(store, database):
    store.add_key("monitor", "metrics", hour(0))
    store.add_key("renewed", "use", hour(0))
    for tenant in ("gone", "renewed"):
        store.revoke_key(store.add_key(tenant, "use", hour(0)).split("-")[1], hour(1))

    assert database.tenants() == {"monitor": False, "renewed": True, "gone": False}


def test_an_hour_is_missing_if_a_whole_batch_lies_in_it_and_no_compute(store, database):
    for number, (since, until) in enumerate([(0, 1), (1.5, 2.5), (3.1, 3.2), (4.1, 4.2), (6.1, 6.2)], 1):
        store.add_batch(number, signed(ReceiptBatch("hub", number, ZERO, 1, hour(since), hour(until))), [])
    store.use([(3, "m", "", "acme", 1, 1, 1, 0.5), (4, "m", "", "acme", 1, 0, 0, 0.0)])

    assert database.missing(hour(0), hour(8)) == [hour(0), hour(4), hour(6)]


def test_a_recount_takes_an_answer_on_the_day_on_which_it_ended(store, database):
    vault = Vault(bytes(32))
    for name, began, ended in (("before", 23.5, 23.9), ("into", 23.5, 24), ("out of", 47.5, 48)):
        clocks = {"ended": str(hour(ended)), "beganMonotonicMicros": 7, "endedMonotonicMicros": 2_500_007}
        facts = {"engine": {"promptTokens": 10, "completionTokens": 2}, "clocks": clocks}
        store.begin(name, name, "m", str(WEIGHTS), b"", hour(began))
        store.finish(name, vault.lock(name, {"facts": facts}), b"leaf")

    assert list(database.recount(vault, hour(24), hour(48))) == [(1, "into", 12, 2.5)]


@pytest.mark.parametrize("enforces", [True, False])
def test_a_site_that_enforces_refuses_from_the_start(enforces):
    monitor = SiteMonitor(lambda: ({}, frozenset({"studio"})), "§ 1", enforces=enforces)
    without_waiting(monitor.start())

    assert (monitor.refusal("studio") is not None, monitor.refusal("clinic")) == (enforces, None)


def test_a_clone_does_not_get_the_replica_but_a_moved_hub_does(store, database, tmp_path):
    outside = tmp_path.resolve() / "outside"
    note_replica(store, tmp_path, outside)
    assert (replica_of(store, tmp_path), replica_of(store, tmp_path / "clone")) == (outside, None)
    assert database.copy() == outside / "hub.db"

    note_replica(store, tmp_path / "gone", outside)
    assert replica_of(store, tmp_path) == outside


@pytest.mark.parametrize(("folder", "is_kept"), [("outside", True), ("out", False), (None, False)])
def test_a_restored_hub_keeps_its_replica_only_under_the_given_folder(store, tmp_path, folder, is_kept):
    note_replica(store, tmp_path, tmp_path / "outside" / "host")

    forget_replica(tmp_path / "hub.db", unless_in=folder and tmp_path / folder)

    assert (replica_of(store, tmp_path) is not None) == is_kept


def test_the_copy_follows_each_count_of_the_last_hour_and_each_erasure(store, tmp_path):
    store.begin("r", "acme", "m", str(WEIGHTS), b"locked", hour(1))
    store.use([(4, "m", "", "acme", 1, 1, 1, 1.0)])

    with (
        Replica(tmp_path / "hub.db", tmp_path / "outside") as replica,
        contextlib.closing(Store(tmp_path / "outside" / "hub.db")) as copy,
    ):
        for counts in ((1, 1, 1, 1.0, 1), (1, 0, 0, 0.0, 0), (0, 2, 0, 0.0, 2), (0, 0, 3, 4.0, 0)):
            store.use([(5, "m", "", "acme", *counts)])
            replica.copy()
            assert copy.usage(0) == store.usage(0)

        store.erase_one("r", hour(2))
        replica.copy()
        assert (copy.receipt("r").transcript, copy.was_asked_to_erase("r")) == (None, True)

        replica.forget_usage(5)
        assert [row[0] for row in copy.usage(0)] == [4]


def test_a_failed_check_lifts_no_refusal_and_a_successful_one_does():
    monitor = SiteMonitor(Mock(side_effect=[({}, {"studio"}), OSError(), ({}, set())]), "§ 1", enforces=True)

    for is_refused in (True, True, False):
        without_waiting(monitor.once())
        assert (monitor.refusal("studio") is not None) == is_refused
