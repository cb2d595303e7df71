"""Who stands behind a key once directories and signals have spoken, and what the replica brings back."""

import asyncio
import json
import os

import pytest
from tests.estate import ZERO
from tests.hub.orders import KNOWN, NOW, people
from tests.waiting import without_waiting

from mythos.access.identity.directory import Member
from mythos.access.identity.signals import Transmitter, email_subject
from mythos.errors import AccessError
from mythos.hub.policy.people import People
from mythos.hub.policy.people_replica import PeopleReplica
from mythos.hub.policy.people_sync import PeopleSync
from mythos.hub.policy.signals import Signals
from mythos.units import Instant

CITIZEN = people().persons["citizen"]


def member(name, *, tenant="company", is_active=True, subjects=(), confirmed=NOW):
    return Member(CITIZEN._replace(id=name), tenant, name, is_active, subjects, confirmed)


def signals_about_the_citizen(folder):
    line = {"person": "other", "also": ["citizen"], "heard": str(NOW), "token": str(ZERO)}
    earlier = line | {"heard": str(NOW.plus(-60))}
    (folder / "signals").write_text(f"{json.dumps(line)}\n{json.dumps(earlier)}\n")
    return Signals(folder / "signals", Transmitter("issuer", "hub"), {}, lambda: NOW.plus(1000))


@pytest.mark.parametrize(
    ("name", "is_refused"),
    [
        ("company/ann", False),
        ("company/bob", True),
        ("company/misspelt", True),
        ("robot", True),
        ("elsewhere/ann", False),
        ("company", False),
    ],
)
def test_a_key_ends_with_anybody_behind_it_whom_a_directory_does_not_have_active(name, is_refused):
    members = [member("company/ann"), member("company/bob", is_active=False)]

    everyone = people(robot={"accountable": "company/bob"}).provisioned(frozenset({"company"}), members)

    assert everyone.is_deprovisioned(name) == is_refused


def test_a_provisioned_user_gets_a_listed_tenant_once():
    members = [member("company/ann"), member("other/bob", tenant="other")]

    everyone = people().provisioned(frozenset(), members).provisioned(frozenset(), members)

    assert everyone.chain("company/ann") == (("person", "company/ann"), ("tenant", "company"))
    assert everyone.chain("other/bob") == (("person", "other/bob"),)


def test_any_address_of_the_file_or_the_directory_names_a_person():
    subject = email_subject("a@example.com")
    listed = people(staff={"email": ["b@example.com", "a@example.com"]}, robot={"email": "c@example.com"})

    everyone = listed.provisioned(frozenset(), [member("ann", subjects=("x", subject)), member("bob")])

    assert everyone.named_by([subject, "y"]) == ["staff", "ann"]


@pytest.mark.parametrize("line", [{"id": "citizen"}, {"tenant": ""}, {"accountable": "none"}, {"tenant": 7}])
def test_a_second_line_for_an_id_and_a_principal_that_is_no_id_are_refused(line):
    with pytest.raises(AccessError):
        people(staff=line)


@pytest.mark.parametrize(
    ("written", "attested", "confirmed", "is_known"),
    [
        (0, None, None, False),
        (1, None, None, True),
        (1, 0, None, False),
        (0, 1, None, False),
        (1, 1, None, True),
        (1, None, 0, False),
        (0, None, 1, True),
    ],
)
def test_facts_return_only_if_they_are_newer_than_the_last_signal(
    tmp_path, written, attested, confirmed, is_known
):
    everyone = people(citizen={"attested_at": None if attested is None else str(NOW.plus(attested))})
    if confirmed is not None:
        everyone = everyone.provisioned(frozenset(), [member("citizen", confirmed=NOW.plus(confirmed))])

    known = signals_about_the_citizen(tmp_path).known(everyone, NOW.plus(written))

    assert (known.persons["citizen"] == CITIZEN) == is_known


@pytest.mark.parametrize(("seconds", "is_known"), [(-1, False), (10, True), (11, False)])
def test_the_time_of_the_persons_file_counts_unless_it_lay_ahead(tmp_path, monkeypatch, seconds, is_known):
    monkeypatch.setattr(Instant, "now", lambda: NOW.plus(10))
    persons = tmp_path / "persons"
    persons.write_text(json.dumps(KNOWN | {"id": "citizen", "citizenships": ["US"]}))
    os.utime(persons, ns=(0, NOW.plus(seconds).micros * 1000))

    sync = PeopleSync(persons, None, tmp_path / "directory", signals_about_the_citizen(tmp_path))

    assert (sync.people.persons["citizen"] == CITIZEN) == is_known


def test_forgetting_an_unlisted_id_adds_nobody():
    assert People().without(["stranger"]).persons == {}


def test_a_restored_hub_gets_back_each_signal_once(tmp_path):
    signals = tmp_path / "signals"
    replica = PeopleReplica(tmp_path / "directory", signals, tmp_path / "outside")
    for lines in (b"first\n", b"first\nsecond\nthi"):
        signals.write_bytes(lines)
        replica.copy()

    signals.write_bytes(b"first\nown\n")

    assert (replica.recover(), replica.recover()) == (True, False)
    assert signals.read_bytes() == b"first\nown\nsecond\n"


def test_signals_are_copied_when_they_change_and_once_more_at_the_stop(tmp_path):
    signals = tmp_path / "signals"
    copy = tmp_path / "outside" / "signals"
    replica = PeopleReplica(tmp_path / "directory", signals, copy.parent)

    async def serve():
        signals.write_bytes(b"first\n")
        replica.start_copying()
        await asyncio.sleep(0.5)
        assert copy.read_bytes() == b"first\n"

        inode = copy.stat().st_ino
        replica.copy()
        assert copy.stat().st_ino == inode
        signals.write_bytes(b"first\nlast\n")

    without_waiting(serve())

    restored = tmp_path / "restored" / "signals"
    assert PeopleReplica(tmp_path / "directory", restored, copy.parent).recover()
    assert restored.read_bytes() == b"first\nlast\n"
