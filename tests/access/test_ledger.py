"""One fold over the log: the set, who acknowledged it, what models are called, and what nobody trusted."""

from dataclasses import replace

import pytest
from click.testing import CliRunner
from tests import estate
from tests.estate import KEYS, first_entry

from mythos._base.files import private_folder, write_private
from mythos.access.ledger import Ledger, status
from mythos.cli import cli
from mythos.errors import EvidenceError
from mythos.evidence.client import LogClient
from mythos.evidence.predicates import DecisionRoot
from mythos.home.layout import Home
from mythos.units import Digest

from . import acts
from .made import at, directive

A, B = directive("a"), directive("b")
NOON = at("2026-06-12T12:00:00Z")


def covered(*entries, name="a", now=NOON):
    found = status(acts.log(*entries), name, now)
    assert found is not None
    return found


def hubs(*entries, **more):
    return {row["hub"]: row["state"] for row in covered(*entries, **more)["hubs"]}


def test_the_fold_gives_every_reader_the_same_set():
    ledger = acts.log(acts.leaf(A), acts.grant(), acts.leaf(B))
    assert ledger.problems == []
    assert ledger.held == _held((1, A), (3, B))
    assert (ledger.size, ledger.held.size) == (4, 4)


def _held(*placed):
    from mythos.access.follow import DirectiveSet

    held = DirectiveSet()
    for index, one in placed:
        held = held.apply(acts.link(held, one, index), acts.TRUST).after
    return held


def test_what_nobody_trusted_signed_changes_nothing_but_the_problems():
    ledger = acts.log(acts.leaf(A, by=("stranger",)), b"not an envelope", acts.leaf(B, by=("host",)))
    assert len(ledger.held.law) == 0
    assert [problem.split(":")[0] for problem in ledger.problems] == ["entry 1", "entry 2", "entry 3"]


def test_a_log_without_a_trust_root_gives_nothing():
    ledger = Ledger.read(acts.POLICY, [acts.leaf(A)])
    assert len(ledger.held.law) == 0
    with pytest.raises(EvidenceError, match="no trust root"):
        ledger.trust_at(0)


def test_a_void_link_is_told():
    ledger = acts.log(acts.leaf(A), acts.leaf(directive("a", cite="other")))
    assert [index for index, _ in ledger.held.void] == [2]
    assert "other content" in ledger.problems[0]


def test_a_document_known_by_digest_is_found_where_the_reader_keeps_it():
    entry = acts.leaf(A, inline=False)
    assert len(acts.log(entry).held.law) == 0
    first = first_entry(acts.ROOT)
    found = Ledger.read(acts.POLICY, [first, entry], {A.digest: A.document}.get)
    assert list(found.held.law) == [A]


def test_names_and_parents_as_a_part_of_the_log_tells_them():
    one, two = Digest(b"1" * 32), Digest(b"2" * 32)
    ledger = acts.log(acts.identity("m", one), acts.derivation(two, one))
    assert ledger.lineage_at(3).model(str(two)).reached_by(frozenset(["m"]))
    assert not ledger.lineage_at(2).model(str(two)).reached_by(frozenset(["m"]))
    assert not ledger.lineage_at(1).model(str(one)).reached_by(frozenset(["m"]))


def test_status_of_what_the_log_does_not_hold():
    assert status(acts.log(acts.leaf(A)), "nothing", NOON) is None


def test_a_hub_is_red_until_it_acknowledged():
    grant = acts.grant()
    held = _held((1, A))
    assert hubs(acts.leaf(A), grant) == {"tokyo": "red"}
    document = covered(acts.leaf(A), grant, acts.acknowledgement(held, 1, cut=4, refused=3))
    assert document == {
        "issued_at": "2026-06-12T00:00:00Z",
        "hubs": [
            {
                "hub": "tokyo",
                "acknowledged_at": "2026-06-12T00:00:00Z",
                "streams_cut": 4,
                "persons_refused": 3,
                "state": "green",
            }
        ],
        "complete": True,
        "index": 1,
        "superseded": None,
    }


def test_no_replica_speaks_for_another():
    grant, held = acts.grant(replicas=3), _held((1, A))
    entries = (acts.leaf(A), grant, acts.acknowledgement(held, 1, "tokyo+1"), acts.wiped(grant, replica=2))
    assert hubs(*entries) == {"tokyo": "red", "tokyo+1": "green", "tokyo+2": "stopped"}
    assert not covered(*entries)["complete"]
    assert covered(*entries, acts.acknowledgement(held, 1))["complete"]


def test_an_acknowledgement_of_a_later_directive_covers_the_earlier():
    held = _held((1, A), (3, B))
    entries = (acts.leaf(A), acts.grant(), acts.leaf(B))
    assert hubs(*entries, acts.acknowledgement(held, 3)) == {"tokyo": "green"}
    assert hubs(*entries, acts.acknowledgement(held, 1), name="b") == {"tokyo": "red"}


def test_an_acknowledgement_of_another_head_is_an_alarm():
    held, other = _held((1, A)), Digest(b"x" * 32)
    entries = (acts.leaf(A), acts.grant())
    assert hubs(*entries, acts.acknowledgement(held, 1, head=other)) == {"tokyo": "red"}
    ended = acts.lease(entries[1], "2026-06-12T01:00:00Z")
    assert hubs(*entries, acts.acknowledgement(held, 1, head=other), ended) == {"tokyo": "red"}
    both = (acts.acknowledgement(held, 1), acts.acknowledgement(held, 1, head=other))
    assert hubs(*entries, *both) == {"tokyo": "red"}


def test_only_the_hubs_own_key_acknowledges_for_it():
    root = acts.trust_root(roles={"hub": acts.Role(1, (KEYS["owner"].id,), ("directive-acknowledgement",))})
    held = _held((1, A))
    ledger = acts.log(acts.leaf(A), acts.grant(), acts.acknowledgement(held, 1, by="owner"), root=root)
    assert "not signed by the hub" in ledger.problems[0]
    told = status(ledger, "a", NOON)
    assert told is not None
    assert told["complete"] is False


def test_a_silent_hub_counts_as_stopped_when_its_lease_has_ended():
    grant = acts.grant()
    entries = (acts.leaf(A), grant, acts.lease(grant, "2026-06-12T13:00:00Z"))
    assert hubs(*entries, now=at("2026-06-12T12:59:59Z")) == {"tokyo": "red"}
    assert hubs(*entries, now=at("2026-06-12T13:00:00Z")) == {"tokyo": "stopped"}
    renewed = acts.lease(grant, "2026-06-12T14:00:00Z", renewal=1)
    assert hubs(*entries, renewed, now=at("2026-06-12T13:00:00Z")) == {"tokyo": "red"}
    assert covered(*entries, now=at("2026-06-12T13:00:00Z"))["complete"] is True


def test_revoking_ends_renewals_and_not_what_is_open():
    grant = acts.grant()
    entries = (acts.leaf(A), grant, acts.lease(grant, "2026-06-12T13:00:00Z"), acts.revocation(grant))
    assert hubs(*entries) == {"tokyo": "red"}
    assert hubs(*entries, now=at("2026-06-12T13:00:00Z")) == {"tokyo": "stopped"}


def test_a_hub_that_wiped_its_weights_has_stopped_and_only_its_own_word_counts():
    grant, other = acts.grant(), acts.grant("osaka", "approver-a")
    assert hubs(acts.leaf(A), grant, acts.wiped(grant)) == {"tokyo": "stopped"}
    assert hubs(acts.leaf(A), other, acts.wiped(other)) == {"osaka": "red"}
    assert hubs(acts.leaf(A), other, acts.lease(other, "2026-06-12T01:00:00Z")) == {"osaka": "red"}


def test_a_hub_with_two_grants_serves_until_the_later_ends():
    short, long = acts.grant(until="2026-06-12T01:00:00Z"), acts.grant(until="2026-12-31T00:00:00Z")
    assert hubs(acts.leaf(A), short, long) == {"tokyo": "red"}
    assert hubs(acts.leaf(A), long, short, acts.wiped(short)) == {"tokyo": "red"}
    assert hubs(acts.leaf(A), short) == {"tokyo": "stopped"}


def test_the_trust_root_in_force_when_an_entry_came_counts():
    rotated = acts.trust_root(
        version=2, roles={"authority": acts.Role(1, (KEYS["approver-a"].id,), ("directive",))}
    )
    rotation = first_entry(rotated)
    ledger = acts.log(acts.leaf(A), rotation, acts.leaf(B), acts.leaf(B, by=("approver-a",)))
    assert [known.id for known in ledger.held.law] == ["a", "b"]
    assert len(ledger.problems) == 1
    assert ledger.trust_at(1).version == 1
    assert ledger.trust_at(2).version == 2


def test_the_status_names_the_directive_that_supersedes_first(monkeypatch, tmp_path):
    days = {"late": 20, "soon": 15, "withdrawn": 14}
    later = [
        directive(name, supersedes=["a"], effective=f"2026-06-{day}T00:00:00Z") for name, day in days.items()
    ]
    entries = [*map(acts.leaf, (A, *later, directive("b", supersedes=["withdrawn"])))]
    assert covered(*entries, name="soon")["superseded"] is None

    home = Home(tmp_path / "home")
    write_private(private_folder(home.path) / home.policy.name, estate.POLICY_TEXT.encode())
    log = estate.MemoryLog([first_entry(acts.ROOT), *entries])
    for name in ("status", "checkpoint", "entries"):
        monkeypatch.setattr(LogClient, name, getattr(log, name))

    done = CliRunner().invoke(
        cli, ["directive", "status", "a", "--home", str(home.path)], catch_exceptions=False
    )
    assert "superseded by soon from 2026-06-15T00:00:00Z" in done.stdout


@pytest.mark.parametrize(("signer", "state"), [("host", "green"), ("owner", "red")])
def test_an_acknowledgement_before_the_grant_counts_only_from_the_granted_key(signer, state):
    root = acts.trust_root(roles={"hub": acts.Role(1, (KEYS[signer].id,), ("directive-acknowledgement",))})
    early = acts.acknowledgement(_held((1, A)), 1, by=signer)
    ledger = acts.log(acts.leaf(A), early, acts.grant(), root=root)

    assert [hub["state"] for hub in status(ledger, "a", NOON)["hubs"]] == [state]


def test_a_lease_under_another_hubs_grant_does_not_keep_a_hub_serving():
    ended = acts.grant(until="2026-06-12T01:00:00Z")
    other = acts.grant("osaka")
    lease = acts.lease(other, "2026-06-12T13:00:00Z")

    assert hubs(acts.leaf(A), ended, other, lease) == {"osaka": "red", "tokyo": "stopped"}


def test_a_new_holder_of_a_name_keeps_only_the_decisions_made_under_a_grant():
    minute = DecisionRoot("tokyo", NOON, NOON.plus(60), Digest(b"r" * 32), 1)
    entries = (acts.sign(minute, by=("host",)), acts.grant(holder="approver-a"))

    assert acts.log(*entries).hubs["tokyo"].roots == []
    assert acts.log(acts.grant(), *entries).hubs["tokyo"].roots == [minute]


@pytest.mark.parametrize("is_granted_first", [True, False])
def test_a_hub_is_known_by_its_new_key_after_a_rotation(monkeypatch, is_granted_first):
    grant = acts.grant()
    new_key = estate.key("host", family="rotated")
    with monkeypatch.context() as patch:
        patch.setattr(estate, "key", (KEYS | {"host": new_key}).get)
        root = acts.trust_root(version=2)
    rotation = estate.signed(root, by=tuple(KEYS))

    ledger = acts.log(grant, rotation) if is_granted_first else acts.log(rotation, grant)

    assert ledger.problems == []
    assert ledger.hubs["tokyo"].key == new_key.id


def test_the_decisions_of_a_replica_are_kept_under_its_own_name():
    minute = DecisionRoot("tokyo", NOON, NOON.plus(60), Digest(b"r" * 32), 1)
    ledger = acts.log(acts.grant(replicas=2), acts.sign(replace(minute, replica=1), by=("host",)))

    assert ledger.hubs["tokyo"].roots == []
    assert ledger.hubs["tokyo+1"].roots == [replace(minute, hub="tokyo+1")]
