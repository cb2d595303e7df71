"""A record believes only what two witnesses cosigned, and never goes back."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.estate import ZERO

from mythos.custody.approval import check_request
from mythos.custody.follower import Follower
from mythos.custody.grant import Granted, approvals_of, check, has_ended, platforms_of
from mythos.custody.record import Record
from mythos.errors import InconsistentError, NotTrustedError, QuorumError, QuotaError
from mythos.evidence.merkle import leaf_hash
from mythos.evidence.merkle import root as merkle_root
from mythos.evidence.note import Checkpoint, Note, SigningKey, cosign
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import Approval, Approved, Grant, Release, Revocation, Seal
from mythos.evidence.statement import Envelope
from mythos.units import Digest

from .world import KEYS, LOG, NOW, POLICY, WITNESSES, World, signed


def test_acts_are_found_by_leaf_and_kind() -> None:
    world = World()
    seal = world.seal()
    request = world.request(seal=seal)
    approval = world.approve(request, "approver-a")
    record = world.record()
    found = record.act(seal, Seal)
    assert found is not None
    assert found[0].index == 1
    assert record.act(seal, Approval) is None
    assert record.act(approval, Seal) is None
    assert [e.index for e, _ in record.all(Approval)] == [3]
    assert record.all(Grant) == []
    assert record.cosigners == ("host-witness", "owner-witness", "regulator-witness")
    assert record.time.micros // 1_000_000 == world.seconds
    assert record.organisation(KEYS["approver-b"].id) == "B"
    assert record.organisation("stranger+00000000") == ""


def test_advancing_in_steps_is_advancing_at_once() -> None:
    world = World()
    record = Record.empty(POLICY).advance(world.checkpoint(), world.held)
    world.granted()
    world.seconds -= 30
    later = record.advance(world.checkpoint(), world.held[record.size :])
    assert later.acts == world.record().acts
    assert later.time == record.time, "an older cosignature does not turn the clock back"
    assert later.advance(world.checkpoint(), []).acts == later.acts


def test_one_witness_is_not_two_parties() -> None:
    world = World(cosigners=WITNESSES[:1])
    with pytest.raises(QuorumError, match="too few parties"):
        world.record()
    world.cosigners = (WITNESSES[0], SigningKey(WITNESSES[0].name, bytes(32), WITNESSES[0].kind))
    with pytest.raises(QuorumError):
        world.record()
    world.cosigners = ()
    with pytest.raises(QuorumError):
        world.record()


@pytest.mark.attack("host", "lends its own witness to a head that one other party cosigned", "quorum")
def test_the_hosts_witness_is_neither_needed_nor_counted_for_a_quorum() -> None:
    """It can neither hold a head back nor lend its name to one."""
    owner, regulator, host = WITNESSES
    World(cosigners=(owner, regulator)).record()
    for with_host in ((owner, host), (regulator, host)):
        with pytest.raises(QuorumError, match="too few parties"):
            World(cosigners=with_host).record()


def test_the_readers_quorum_counts_too() -> None:
    """Cosigners whom the trust root names are not enough for a reader who asks for another."""
    world = World()
    third = SigningKey.generate("third", cosigner=True)
    lines = [
        f"log {LOG.verify_key}",
        *(f"witness {w.name} {w.verify_key}" for w in (*WITNESSES, third)),
        "group everybody all owner-witness regulator-witness host-witness third",
        "quorum everybody",
        *(f"root {KEYS[n].verify_key}" for n in ("root", "approver-a", "approver-b")),
        "threshold 2",
    ]
    policy = Policy.parse("\n".join(lines) + "\n")
    with pytest.raises(QuorumError):
        Record.empty(policy).advance(world.checkpoint(), world.held)


@pytest.mark.attack("log", "rolls back, forks, or swaps entries", "inconsistent")
def test_forks_rollbacks_and_swapped_entries_are_refused() -> None:
    world = World()
    world.seal()
    record = world.record()
    with pytest.raises(InconsistentError, match="does not extend"):
        record.advance(World().checkpoint(), [])
    fork = World()
    fork.determination()
    with pytest.raises(InconsistentError, match="do not match its checkpoint"):
        record.advance(fork.checkpoint(), [])
    with pytest.raises(InconsistentError, match="do not match its checkpoint"):
        Record.empty(POLICY).advance(world.checkpoint(), fork.held)


def test_a_head_of_another_log_or_unsigned_is_refused() -> None:
    world = World()
    head = Checkpoint(LOG.name, len(world.held), merkle_root(map(leaf_hash, world.held)))
    for origin, signer in ((LOG.name, SigningKey(LOG.name, bytes(32))), ("other.test", LOG)):
        note = Checkpoint(origin, head.size, head.root).sign(signer)
        note = note.with_signatures([cosign(w, note.text, world.seconds) for w in WITNESSES])
        with pytest.raises(NotTrustedError):
            Record.empty(POLICY).advance(str(note), world.held)


@pytest.mark.attack("log", "takes in an act by somebody who may not say it", "approval_unknown")
def test_a_log_entry_from_an_unauthorised_signer_is_ignored_and_reported(caplog) -> None:
    world = World()
    request = world.request()
    approval = Approval(
        request=world.seal(), role="approver", organisation="Owner", not_before=request.not_before,
        not_after=request.not_after, max_lease_seconds=1, override=None, approved_at=request.not_before,
    )  # fmt: skip
    [place] = world.append([signed(approval, "owner")])
    grant = world.act(Grant(request, (Approved(Digest(place.leaf_hash), "", "Owner"),), (), 1, NOW))

    assert check(grant, world.record(), NOW).code == "approval_unknown"
    assert "not authorised to sign approval" in caplog.text


def damaged(data: bytes, draw) -> bytes:
    """An entry that any one key could make from a logged one: repeated, signed again, or with a field changed."""
    envelope = Envelope.parse(data)
    signer = KEYS[draw(st.sampled_from(["approver-d", "host"]))]
    statement = envelope.statement()
    field = draw(st.sampled_from([*statement.predicate, "unknown"]))
    value = draw(st.sampled_from([None, 0, "", "2026-06-12T12:00:00.000Z", [], {}, [{}], True]))
    changed = replace(statement, predicate=statement.predicate | {field: value})
    made = [envelope.add_signature(signer), Envelope.sign(statement, signer), Envelope.sign(changed, signer)]
    return draw(st.sampled_from([data, data[:-1], *(each.to_bytes() for each in made)]))


@settings(max_examples=150)
@given(st.data())
def test_nothing_that_an_outsider_and_the_log_add_changes_the_state_of_a_grant(data) -> None:
    world = World()
    revoked = world.granted(nonce="cd" * 16)
    revocation = world.act(Revocation(revoked, "contract ended", NOW, binds_hub=True))
    request = world.request()
    approvals = [
        world.approve(request, name, revocations=(revocation,)) for name in ("approver-a", "approver-b")
    ]
    granted = world.grant(request, *approvals)

    originals = list(world.held)
    for _ in range(3):
        world.held.append(damaged(data.draw(st.sampled_from(originals)), data.draw))

    record = world.record()
    assert isinstance(check(granted, record, NOW), Granted)
    assert check(revoked, record, NOW).code == "revoked"
    assert record.status(granted).state == "granted"
    assert len(record.trusts) == 1


@pytest.mark.parametrize("ahead", [5 * 3600, 2**62])
@pytest.mark.parametrize("witness", WITNESSES, ids=lambda key: key.name)
def test_one_fast_witness_moves_no_clock_and_shortens_no_promise(witness, ahead) -> None:
    world = World()
    grant = world.granted(not_after=NOW.plus(10 * 86_400))
    world.act(Release(grant, ZERO, "host", 1, NOW, NOW), "approver-a")
    world.revoke(grant)
    honest = world.record()

    note = Note.parse(world.checkpoint())
    skewed = note.with_signatures([cosign(witness, note.text, world.seconds + ahead)])
    record = Record.empty(POLICY).advance(str(skewed), world.held)
    assert record.time == honest.time
    assert check(grant, record, NOW).code == "revoked"
    assert record.status(grant).last_lease_end >= honest.status(grant).last_lease_end

    mended = record.advance(world.checkpoint(), [])
    assert mended.status(grant).last_lease_end == honest.status(grant).last_lease_end


def test_a_grant_that_the_log_lacks_has_no_revoker_no_end_and_no_platform() -> None:
    record = World().record()

    assert not record.may_revoke([KEYS["owner"].id], ZERO)
    assert has_ended(ZERO, record) is None
    assert platforms_of(ZERO, record) == {}
    assert Record.empty(POLICY).approvers_of("A") == ()


def test_a_removed_key_has_no_successor_and_its_approval_makes_no_grant() -> None:
    world = World()
    request = world.request()
    world.approve(request, "approver-c")
    usable = world.approve(request, "approver-b")
    world.rotate("approver-c", None)
    record = world.record()

    assert record.successor(KEYS["approver-c"].verify_key) is None
    assert [Digest(entry.leaf) for entry in approvals_of(request, record, NOW)] == [usable]


def test_a_request_with_a_misspelt_key_is_for_no_hub_of_the_record() -> None:
    world = World()
    request = world.request()

    assert (
        check_request(replace(request, hub=replace(request.hub, key="host")), world.record()).code
        == "other_hub"
    )


def test_the_limit_on_pending_revocations_is_per_signer_and_spares_one_that_ends_a_grant(monkeypatch) -> None:
    monkeypatch.setattr("mythos.custody.follower._MAX_PENDING", 1)
    world = World()
    grant = world.granted()
    follower = Follower(world, POLICY)
    follower.update()

    for signer in ("approver-a", "owner", "owner"):
        follower.keep(signed(Revocation(ZERO, "first", NOW), signer))
    with pytest.raises(QuotaError):
        follower.keep(signed(Revocation(ZERO, "second", NOW), "owner"))

    record = follower.keep(signed(Revocation(grant, "seized", NOW), "owner"))
    assert check(grant, record, NOW).code == "revoked"
