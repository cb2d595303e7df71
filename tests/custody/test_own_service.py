"""A release service obeys its own revocations whatever it has read, and only its records make one binding."""

import errno
import json
import os
import shutil
from dataclasses import replace

import pytest
from click.testing import CliRunner
from starlette.testclient import TestClient
from tests.tiers import need_root

from mythos.cli import cli
from mythos.errors import GrantError
from mythos.evidence.predicates import Refused, Revocation
from mythos.evidence.statement import Envelope, Subject
from mythos.home.backup import back_up
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import release_service, revocation
from mythos.services.release import release_app
from mythos.units import Digest

from .parties import APPROVERS, LEASE, stage

MINISTRY = "approver-b"


@pytest.fixture(scope="module")
def made():
    with stage() as made:
        yield made


@pytest.fixture
def estate(made):
    return made.estate(auditor=True)


def serving(estate, *approvers, **terms):
    return estate.open(estate.grant(*approvers, **terms))[1]


def home_of(estate):
    return estate.party(MINISTRY).home.path


def copy_of_home(estate):
    return Party(Home(shutil.copytree(home_of(estate), estate.folder / "copy")), MINISTRY, "log")


def lagging_service(estate):
    """Return a service of the ministry that reads no more of the log. Another takes its place for now."""
    estate.restart(MINISTRY, log="service")
    service = estate.services[MINISTRY]
    service.catch_up()
    estate.network.cut = {"service"}
    estate.restart(MINISTRY)
    return service


def signed(estate, target, *keys):
    statement = Revocation(target, "ended", estate.now, True).statement(Subject("model", estate.weights))
    return Envelope.sign(statement, *keys).to_bytes()


@pytest.mark.parametrize("is_of_earlier_release", [False, True])
def test_a_service_obeys_its_new_key_which_the_log_has_hidden(estate, is_of_earlier_release):
    engine = serving(estate)
    service = lagging_service(estate)
    estate.replace_key(MINISTRY, lost=False)
    estate.wait(0)
    estate.services[MINISTRY] = service

    assert estate.revoke(MINISTRY, "model", tell=[] if is_of_earlier_release else [MINISTRY]).binding
    if is_of_earlier_release:
        next(home_of(estate).glob("revocations/*.request")).unlink()
    assert MINISTRY not in estate.renew(engine)


@pytest.mark.parametrize("is_typed_elsewhere", [False, True])
def test_a_hidden_grant_is_revoked_with_its_predecessor_or_the_result_is_not_binding(
    estate, is_typed_elsewhere
):
    estate.add_hub("osaka", "Operator")
    _, other_hub = estate.open(estate.grant(hub="osaka"), hub="osaka")
    engine = serving(estate)
    service = lagging_service(estate)
    hidden = estate.grant(replaces=str(engine.grant))
    estate.services[MINISTRY] = service

    party = copy_of_home(estate) if is_typed_elsewhere else estate.party(MINISTRY)
    result = revocation.revoke(party, str(hidden), "ended", releases={MINISTRY: MINISTRY})

    assert result.binding != is_typed_elsewhere
    assert (MINISTRY not in estate.renew(engine)) == result.binding
    assert MINISTRY in estate.renew(other_hub)


def test_a_retired_key_ends_nothing_over_the_network(estate):
    retired = estate.party(MINISTRY).key
    estate.replace_key(MINISTRY, lost=False)
    engine = serving(estate)

    for keys in ([retired], [retired, estate.party("auditor").key]):
        with pytest.raises(GrantError):
            estate.services[MINISTRY].revoke(signed(estate, engine.grant, *keys))
    assert MINISTRY in estate.renew(engine)


def test_a_later_grant_serves_if_it_answered_the_logs_copy_of_the_revocation(estate):
    grant = estate.grant()
    estate.network.away = True
    estate.revoke(MINISTRY, grant)
    estate.network.away = False

    [stored] = home_of(estate).glob("revocations/*.dsse")
    copy = Envelope.parse(stored.read_bytes()).add_signature(estate.party("auditor").key)
    estate.network.append([copy.to_bytes()])
    assert MINISTRY in estate.renew(serving(estate))


@pytest.mark.parametrize("name", ["revocations", f"revocations/{'0' * 64}.dsse"])
def test_a_service_refuses_only_while_it_cannot_read_its_revocations(estate, name):
    engine = serving(estate)
    damaged = home_of(estate) / name
    damaged.parent.mkdir(exist_ok=True)
    damaged.write_bytes(b"damaged")
    assert MINISTRY not in estate.renew(engine)

    damaged.unlink()
    assert MINISTRY in estate.renew(engine)


@pytest.mark.long
def test_what_root_revokes_belongs_to_the_homes_owner(estate):
    need_root("to write for another user")
    grant = estate.grant()
    os.chown(home_of(estate), 1234, 1234)
    estate.revoke(MINISTRY, grant)

    folder = home_of(estate) / "revocations"
    assert {path.stat().st_uid for path in (folder, *folder.iterdir())} == {1234}


@pytest.mark.parametrize("is_rehearsed", [False, True])
def test_a_copy_of_the_home_says_what_would_bind(estate, is_rehearsed):
    serving(estate)
    copy = copy_of_home(estate)
    if is_rehearsed:
        (copy.home.path / "copy-of").write_text(str(home_of(estate)))
        release_service.service(copy.home, release_service.approver(copy))

    result = revocation.revoke(copy, "model", "ended")
    assert (result.binding, result.unconfirmed) == (False, (MINISTRY,))
    assert "Stopping that service binds at once" in estate.warnings[-1]


def test_another_services_answer_is_not_taken_for_the_own(estate):
    serving(estate)
    assert not revocation.revoke(
        copy_of_home(estate), "model", "ended", releases={MINISTRY: "auditor"}
    ).binding


@pytest.mark.parametrize("is_typed_elsewhere", [False, True])
def test_the_time_covers_a_longer_lease_that_the_commands_view_lacks(estate, is_typed_elsewhere):
    short = estate.grant(lease=600)
    copy = copy_of_home(estate)
    engine = serving(estate)
    estate.network.away = True

    if is_typed_elsewhere:
        result = revocation.revoke(copy, str(short), "ended", releases={MINISTRY: MINISTRY})
    else:
        for view in copy.home.path.rglob("judged-log.json"):
            view.replace(home_of(estate) / view.relative_to(copy.home.path))
        result = estate.revoke(MINISTRY, short)
    assert (result.binding, result.readable_until) == (True, engine.lease.until)


def test_the_time_covers_a_lease_from_before_the_clock_was_set_back(estate):
    estate.skew = {MINISTRY: 200}
    serving(estate)
    estate.skew = {}

    assert estate.revoke(MINISTRY, "model", tell=[MINISTRY]).readable_until == estate.now.plus(200 + LEASE)


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("stops_first", [False, True])
def test_a_clock_that_was_set_back_hides_no_lease_of_a_stopped_service(estate, stops_first, is_restarted):
    estate.skew = {MINISTRY: 200}
    serving(estate)
    service = estate.services.pop(MINISTRY)

    if stops_first:
        with TestClient(release_app(service)):
            pass
    estate.skew = {}
    if not stops_first:
        service.catch_up()
    if is_restarted:
        estate.restart(MINISTRY)

    result = estate.revoke(MINISTRY, "model", tell=[MINISTRY])
    assert (result.binding, result.readable_until) == (True, estate.now.plus(200 + LEASE))


def moved_service(estate):
    copy = replace(copy_of_home(estate), log="log of moved")
    service = replace(release_service.approver(copy), clock=lambda: estate.now)
    release_service.record_start(copy.home, service)
    return service


@pytest.mark.parametrize("tell", [(), (MINISTRY,)])
def test_a_service_that_has_released_elsewhere_binds_only_if_it_is_told(estate, tell):
    grant = estate.grant()
    estate.services[MINISTRY] = moved_service(estate)
    _, engine = estate.open(grant)
    estate.network.cut = {"moved"}

    result = estate.revoke(MINISTRY, grant, tell=tell)
    assert (result.binding, result.told) == (bool(tell), tell)
    assert (MINISTRY not in estate.renew(engine)) == result.binding


def test_a_moved_services_answer_prevails_over_the_directory_that_it_left(estate):
    engine = serving(estate)
    service = moved_service(estate)
    service.catch_up()
    estate.network.cut = {"moved"}
    hidden = estate.grant(replaces=str(engine.grant))
    estate.services[MINISTRY] = service

    assert not estate.revoke(MINISTRY, hidden, tell=[MINISTRY]).binding
    assert MINISTRY in estate.renew(engine)


def test_a_restored_home_lists_its_revocations_and_binds_once_it_has_read_the_log(estate):
    short = estate.grant(lease=600)
    backups = estate.folder / "backups"
    back_up(estate.party(MINISTRY).home, backups)
    engine = serving(estate)
    estate.wait(10)

    shutil.rmtree(home_of(estate))
    restored = CliRunner().invoke(cli, ["restore", str(backups), "--home", str(home_of(estate)), "--json"])
    assert any("repeat your revocations" in step for step in json.loads(restored.stdout)["leftToDo"])

    estate.network.away = True
    estate.restart(MINISTRY)
    assert not estate.revoke(MINISTRY, short, tell=[MINISTRY]).binding

    estate.network.away = False
    estate.wait(0)
    result = estate.revoke(MINISTRY, short, tell=[MINISTRY])
    assert result.binding
    assert result.readable_until >= engine.lease.until


@pytest.mark.parametrize(("approvers", "is_binding"), [(APPROVERS[:2], True), (APPROVERS, False)])
def test_another_partys_dates_hide_no_earlier_lease(estate, approvers, is_binding):
    engine = serving(estate, approvers)
    estate.log(Refused(engine.grant, "renews no more", "replaced", estate.now.plus(-(10**6))), "approver-a")
    estate.grant(lease=600, replaces=str(engine.grant))
    estate.wait(0)

    result = estate.revoke(MINISTRY, "model")
    assert (result.binding, result.readable_until) == (is_binding, engine.lease.until)


def test_with_a_full_disk_a_revocation_is_logged_once_and_binds_when_it_is_stored(estate, monkeypatch):
    def no_space(_descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    engine = serving(estate)
    estate.services = {}
    results = []
    for fsync in (no_space, no_space, os.fsync):
        monkeypatch.setattr(os, "fsync", fsync)
        results.append(estate.revoke(MINISTRY, "model"))
        estate.wait(1)

    assert [result.binding for result in results] == [False, False, True]
    assert {result.index for result in results} == {estate.network.log.size - 1}
    assert estate.state(engine.grant) == "revoked"


def test_a_flood_of_unwitnessed_revocations_fills_no_disk_and_hides_no_real_one(estate):
    engine = serving(estate, APPROVERS)
    estate.cosigners = list
    key = estate.party("auditor").key

    for numbers in (range(70), range(70, 80)):
        estate.network.append([signed(estate, Digest.of(bytes(number)), key) for number in numbers])
        estate.restart(MINISTRY)
        assert MINISTRY in estate.renew(engine)
        assert len(list(home_of(estate).glob("revocations/*"))) == 64

    estate.network.append([signed(estate, engine.grant, key)])
    assert not estate.renew(engine)


def test_a_service_states_the_end_of_its_leases_only_for_a_revoked_grant(estate):
    grant = estate.grant()
    client = TestClient(release_app(estate.services[MINISTRY]))
    assert client.get(f"/v1/revoke/{grant.hex}").json()["leaseUntil"] is None
    assert client.get("/v1/revoke/nonsense").status_code == 400

    estate.revoke(MINISTRY, grant)
    assert client.get(f"/v1/revoke/{grant.hex}").json()["leaseUntil"] == str(estate.now.plus(LEASE))
