"""An approver and an owner over one log: one answer for a request, and kills that double nothing."""

import contextlib
import json
import random
import threading
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.deployment import NAMES, SECRET, MemoryDeployment, approver, memory_deployment

import mythos.custody.approver as module
from mythos.custody import approver_files, owner
from mythos.custody.engine_release import EngineRelease
from mythos.custody.follower import Follower
from mythos.custody.grant import Quorum, approvals_of, check_approvals
from mythos.custody.keys import HpkePrivateKey, KeyPair, Keyring
from mythos.custody.messages import ReleaseRequest, Renewal, RenewalRequest, ShareDeposit, sign_message
from mythos.custody.presence import PresenceMessage
from mythos.errors import (
    CustodyError,
    FormatError,
    GrantError,
    InputError,
    LeaseError,
    LogError,
    MachineError,
    NetworkError,
    QuorumError,
)
from mythos.evidence.index import Index
from mythos.evidence.note import SigningKey, decode64, encode64
from mythos.evidence.predicates import Grant, Refused, Release, Revocation
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant

from .world import HPKE, KEYS, NOW, POLICY, SUBJECT, signed


def code(act: Callable[[], object]) -> str:
    with pytest.raises(GrantError) as caught:
        act()
    return caught.value.code


def test_the_whole_way_from_seal_to_lease(tmp_path: Path) -> None:
    built, engine = memory_deployment(tmp_path), EngineRelease(boot=lambda: 0.0)
    built.deposit()
    data = built.ask(engine)
    answers = [one.release(data) for one in built.approvers.values()]
    assert built.released() == list(NAMES)
    deks, lease = engine.combine(answers, request=data, manifest=built.manifest.to_bytes())
    assert list(deks) == ["1.0"]
    renewal = RenewalRequest(built.grant, lease.release_request, 1, NOW)
    message = sign_message(renewal, built.grant, KEYS["host"])
    built.now = NOW.plus(60)
    for one in built.approvers.values():
        token = one.renew(message)
        assert Renewal.of(Envelope.parse(token).statement()).signed_at == NOW.plus(60)
        lease = lease.renewed(token, 60.0)
    assert lease.until == NOW.plus(3660)


def test_shares_are_taken_only_as_the_grant_names_them(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    a, b = (built.approvers[name] for name in NAMES)
    mine, theirs = (built.deposits[KEYS[name].id] for name in NAMES)
    assert code(lambda: a.deposit(theirs)) == "no_share"
    read = ShareDeposit.of(Envelope.parse(mine).statement())
    for wrong in (
        replace(read, grant=Digest(bytes(32))),
        replace(read, wrapped="AAAA"),
    ):
        message = sign_message(wrong, built.grant, KEYS["owner"])
        assert code(lambda message=message: a.deposit(message)) == "no_share"
    for manifest, hub in ((Digest(bytes(32)), "host"), (built.manifest.digest, "elsewhere")):
        ring = Keyring(manifest, hub, 1, ()).to_bytes()
        other = sign_message(replace(read, keyring=encode64(ring)), built.grant, KEYS["owner"])
        assert code(lambda other=other: a.deposit(other)) == "other_keyring"
    assert a.deposit(mine) == Digest.of(decode64(read.wrapped))
    assert a.deposit(mine) == Digest.of(decode64(read.wrapped)), "again is the same"
    assert code(lambda: b.release(built.ask(EngineRelease()))) == "no_share"
    assert built.released() == []


@pytest.mark.attack(
    "thief", "searches the disks of approvers and hosts for weights and keys", "nothing found"
)
def test_a_release_leaves_no_plaintext_weights_or_data_keys_on_disk(tmp_path: Path) -> None:
    built, engine = memory_deployment(tmp_path), EngineRelease()
    built.deposit()
    data = built.ask(engine)
    answers = [one.release(data) for one in built.approvers.values()]
    deks, _ = engine.combine(answers, request=data, manifest=built.manifest.to_bytes())
    secrets = [SECRET[:40], *(bytes(dek) for dek in deks.values())]
    for path in tmp_path.rglob("*"):
        if path.is_file() and path.name != "weights.bin":
            found = path.read_bytes()
            assert not any(secret in found for secret in secrets), path
            assert path.stat().st_mode & 0o077 == 0 or "sealed" in path.parts, path


@pytest.mark.parametrize("part", ["share", "keyring"])
@pytest.mark.parametrize("left", [0.0, 0.5])
def test_half_a_file_is_said_and_spends_no_open(tmp_path: Path, part: str, left: float) -> None:
    built = memory_deployment(tmp_path, max_opens=1)
    built.deposit()
    a, deposited = built.approvers["approver-a"], built.deposits[KEYS["approver-a"].id]
    [path] = (a.folder / "shares").glob(f"*.{part}")
    path.write_bytes(path.read_bytes()[: int(path.stat().st_size * left)])
    expected = "no_share" if part == "share" else "other_keyring"
    assert code(lambda: a.release(built.ask(EngineRelease()))) == expected
    a.deposit(deposited)
    assert a.release(built.ask(EngineRelease())), "the owner deposited it again"


@pytest.mark.parametrize("place", ["seals", "grants"])
def test_half_a_keyring_of_the_owner_is_named(tmp_path: Path, place: str) -> None:
    built = memory_deployment(tmp_path)
    for path in (tmp_path / "owner" / "grants").iterdir():
        if place == "seals":
            path.unlink()
    [path] = (tmp_path / "owner" / place).iterdir()
    path.write_bytes(path.read_bytes()[:100])
    record = built.world.record()
    quorum = check_approvals(built.request, approvals_of(built.request, record, NOW), record, NOW)
    assert isinstance(quorum, Quorum)
    with pytest.raises(FormatError, match=rf"{path.name} is damaged.*Restore it"):
        owner.prepare(tmp_path / "owner", built.request, quorum, record.keys, epoch=1)


@pytest.mark.parametrize("at", ["before the act", "before the log", "after the log", "before done"])
def test_a_killed_service_continues_with_the_same_act(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, at: str
) -> None:
    built, engine = memory_deployment(tmp_path), EngineRelease()
    built.deposit()
    data = built.ask(engine)
    a = built.approvers["approver-a"]

    class Killed(BaseException):
        pass

    def killed(*_: object, **__: object) -> None:
        raise Killed

    real = approver_files.write_private

    def write(path: Path, content: bytes) -> None:
        if (at == "before the act" and path.suffix == ".dsse") or (
            at == "before done" and path.suffix == ".done"
        ):
            raise Killed
        real(path, content)

    with monkeypatch.context() as patch:
        patch.setattr(approver_files, "write_private", write)
        if at == "before the log":
            patch.setattr(built.world, "append", killed)
        if at == "after the log":
            patch.setattr(module, "answer", killed)
        with pytest.raises(Killed):
            a.release(data)
    built.now = NOW.plus(30)
    restarted = approver(a.folder, "approver-a", built)
    answer = restarted.release(data)
    assert built.released() == ["approver-a"], "one act, however often it was killed"
    other = built.approvers["approver-b"].release(data)
    deks, _ = engine.combine([answer, other], request=data, manifest=built.manifest.to_bytes())
    assert deks
    assert code(lambda: restarted.release(data)) == "replayed"


@pytest.mark.attack(
    "host", "asks again with an old request, also after the approver's disk was restored", "replayed"
)
def test_a_replayed_release_request_is_refused_even_after_the_approvers_disk_is_restored(
    tmp_path: Path,
) -> None:
    built, engine = memory_deployment(tmp_path), EngineRelease()
    built.deposit()
    data = built.ask(engine)
    a = built.approvers["approver-a"]
    a.release(data)
    assert code(lambda: a.release(data)) == "replayed"
    same_nonce = ReleaseRequest.of(Envelope.parse(data).statement()).nonce
    assert code(lambda: a.release(built.ask(EngineRelease(), nonce=same_nonce))) == "replayed"
    for path in (a.folder / "releases").iterdir():
        path.unlink()
    assert code(lambda: a.release(data)) == "replayed", "the log remembers what a restored disk forgot"


@pytest.mark.attack("host", "opens more often than was granted", "opens_spent")
@pytest.mark.parametrize("seed", range(4))
def test_no_more_requests_get_a_quorum_of_shares_than_max_opens_allows(tmp_path: Path, seed: int) -> None:
    """The host sends its requests to two of three approvers in any order."""
    built = memory_deployment(tmp_path, ("approver-a", "approver-b", "approver-d"), max_opens=2)
    built.deposit()
    requests = [built.ask(EngineRelease()) for _ in range(4)]
    calls = [(request, name) for request in requests for name in built.approvers]
    random.Random(seed).shuffle(calls)

    answered = []
    for request, name in calls:
        with contextlib.suppress(GrantError):
            built.approvers[name].release(request)
            answered.append((request, name))

    shares = Counter(request for request, _ in answered)
    assert sum(count >= 2 for count in shares.values()) <= 2
    assert max(Counter(name for _, name in answered).values()) == 2
    for service in built.approvers.values():
        assert code(lambda service=service: service.release(built.ask(EngineRelease()))) == "opens_spent"


@pytest.mark.attack("approver", "logs releases that never happened to use up a grant", "not counted")
@pytest.mark.parametrize("signer", ["approver-b", "approver-d"])
def test_false_release_statements_of_one_approver_do_not_use_up_a_grants_openings(
    tmp_path: Path, signer: str
) -> None:
    built = memory_deployment(tmp_path, max_opens=1)
    built.deposit()
    built.world.act(Release(built.grant, Digest.of(b"never asked"), "host", 1, NOW.plus(60), NOW), signer)

    assert built.approvers["approver-a"].release(built.ask(EngineRelease()))


@pytest.mark.attack(
    "log", "stalls a release, and lets it go on after a revocation that it hides", "stale_request"
)
@pytest.mark.parametrize(("lease", "delay"), [(3600, 301), (60, 60)])
def test_a_release_request_that_the_log_stalled_cannot_be_completed_later(
    tmp_path: Path, lease: int, delay: int
) -> None:
    built = memory_deployment(tmp_path, lease_seconds=lease)
    built.deposit()
    service = built.approvers["approver-a"]
    request = built.ask(EngineRelease())
    built.world.witnessed = len(built.world.held)
    with pytest.raises(LogError):
        service.release(request)

    built.world.witnessed = None
    built.now = NOW.plus(delay)

    assert code(lambda: service.release(request)) == "stale_request"


def test_a_missing_share_is_reported_before_the_ended_lease_of_a_stalled_release(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path, lease_seconds=60)
    built.deposit()
    service = built.approvers["approver-a"]
    request = built.ask(EngineRelease())

    built.world.witnessed = len(built.world.held)
    with pytest.raises(LogError):
        service.release(request)

    built.world.witnessed = None
    built.now = NOW.plus(100)
    [share] = (service.folder / "shares").glob("*.share")
    share.unlink()

    assert code(lambda: service.release(request)) == "no_share"


def test_a_release_expires_while_the_log_keeps_it_waiting(tmp_path: Path, monkeypatch) -> None:
    built = memory_deployment(tmp_path, lease_seconds=60)
    built.deposit()
    monkeypatch.setattr(built.world, "wait", lambda _size: setattr(built, "now", NOW.plus(60)))

    assert code(lambda: built.approvers["approver-a"].release(built.ask(EngineRelease()))) == "stale_request"


def with_storage(built, name):
    """Start a service that stores its view, as `mythos release serve` does."""
    folder = built.approvers[name].folder
    follower = Follower(built.world, POLICY, folder / "view.json", revocations=folder / "revocations")
    return replace(built.approvers[name], follower=follower)


def renewal_request(built, request):
    return sign_message(
        RenewalRequest(built.grant, Digest.of(request), 1, built.now), built.grant, KEYS["host"]
    )


@pytest.mark.attack("log", "shows a restarted service the log as it was before a revocation", "revoked")
@pytest.mark.parametrize("cache", ["kept", "lost"])
def test_a_restarted_release_service_obeys_a_revocation_that_the_log_now_hides(
    tmp_path: Path, cache: str
) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    service = with_storage(built, "approver-a")
    service.release(request := built.ask(EngineRelease()))
    size = len(built.world.held)
    built.world.revoke(built.grant)
    assert code(lambda: service.renew(renewal_request(built, request))) == "revoked"

    if cache == "lost":
        (service.folder / "view.json").unlink()
        del built.world.held[size:]
    built.world.witnessed = size

    assert code(lambda: with_storage(built, "approver-a").renew(renewal_request(built, request))) == "revoked"


@pytest.mark.attack(
    "log", "strands a service on a fork that only its own and the host's witness cosigned", "quorum"
)
def test_a_release_service_does_not_follow_a_fork_that_lacks_a_witness_quorum(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    world = built.world
    service = with_storage(built, "approver-a")
    service.release(request := built.ask(EngineRelease()))
    witnesses = world.cosigners

    world.seal()
    world.cosigners = witnesses[::2]
    assert service.renew(renewal_request(built, request)), "it goes on with its last view"
    with pytest.raises(QuorumError):
        service.follower.update()

    world.held.pop()
    world.determination(barred=True)
    world.cosigners = witnesses
    assert service.follower.update().size == len(world.held)
    assert with_storage(built, "approver-a").renew(renewal_request(built, request))


def test_a_service_that_restarts_without_the_log_renews_until_its_view_is_too_old(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path, head_seconds=1000)
    built.deposit()
    with_storage(built, "approver-a").release(request := built.ask(EngineRelease()))
    built.world.silent = True

    assert with_storage(built, "approver-a").renew(renewal_request(built, request))

    built.now = NOW.plus(1000)
    assert (
        code(lambda: with_storage(built, "approver-a").renew(renewal_request(built, request))) == "stale_head"
    )


def test_a_service_that_cannot_store_a_revocation_obeys_it_and_promises_nothing(
    tmp_path: Path, monkeypatch
) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    service = with_storage(built, "approver-a")
    service.release(request := built.ask(EngineRelease()))
    built.world.revoke(built.grant)
    size = len(built.world.held)

    def disk_is_full(*_):
        raise OSError("No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("mythos.custody.heard.write_private", disk_is_full)
        patch.setattr("mythos.evidence.monitor.write_private", disk_is_full)
        assert code(lambda: service.renew(renewal_request(built, request))) == "revoked"
        with pytest.raises(MachineError):
            service.catch_up()
        assert len(built.world.held) == size

    service.catch_up()
    assert len(built.world.held) == size + 1


def test_a_service_confirms_a_revocation_only_once_it_is_witnessed(tmp_path: Path) -> None:
    """Before that, no witness's time keeps a slow clock from dating the confirmation too early."""
    built = memory_deployment(tmp_path)
    service = built.approvers["approver-a"]
    built.world.witnessed = len(built.world.held)
    built.world.revoke(built.grant)

    service.catch_up()
    assert built.world.every(Refused) == []

    built.world.witnessed = None
    service.catch_up()
    assert [refused.code for _, refused in built.world.every(Refused)] == ["revoked"]


@pytest.mark.attack("host", "opens in the moment of the revocation", "revoked")
def test_no_share_is_released_if_a_revocation_is_logged_during_the_release(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    a = built.approvers["approver-a"]
    built.world.on_append = [signed(Revocation(built.grant, "stop", NOW), "owner")]
    assert code(lambda: a.release(built.ask(EngineRelease()))) == "revoked"
    assert code(lambda: a.release(built.ask(EngineRelease()))) == "revoked"


@pytest.mark.attack("host", "opens before the release stands in the witnessed log", "log")
def test_no_share_is_released_until_the_release_is_witnessed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    a = built.approvers["approver-a"]
    built.world.witnessed = len(built.world.held)
    with pytest.raises(LogError):
        a.release(built.ask(EngineRelease()))
    built.world.witnessed = None
    silence(built, monkeypatch)
    with pytest.raises(NetworkError):
        a.release(built.ask(EngineRelease()))


def silence(built: MemoryDeployment, monkeypatch: pytest.MonkeyPatch) -> None:
    """The log's service answers nobody any more."""

    def silent(*_: object, **__: object) -> str:
        raise NetworkError("no answer")

    for name in ("checkpoint", "entries", "append", "wait"):
        monkeypatch.setattr(built.world, name, silent)


def opened(built: MemoryDeployment) -> tuple[bytes, Any]:
    """An engine that both approvers released to: the signed request, and its lease."""
    built.deposit()
    engine = EngineRelease(boot=lambda: 0.0)
    data = built.ask(engine)
    answers = [one.release(data) for one in built.approvers.values()]
    return data, engine.combine(answers, request=data, manifest=built.manifest.to_bytes())[1]


def renewal(built: MemoryDeployment, data: bytes, number: int = 1) -> bytes:
    message = RenewalRequest(built.grant, Digest.of(data), number, built.now)
    return sign_message(message, built.grant, KEYS["host"])


HOUR = 3600


@pytest.mark.parametrize("limit", [None, 2 * HOUR])
@pytest.mark.attack("log", "answers nobody, so that no revocation can be read", "stale_head")
def test_renewals_stop_when_the_log_has_been_unreachable_for_longer_than_the_grant_allows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, limit: int | None
) -> None:
    built = memory_deployment(tmp_path, head_seconds=limit)
    data, _ = opened(built)
    silence(built, monkeypatch)
    seen, allowed = built.world.seconds * 1_000_000, limit or 6 * HOUR
    for number, later in enumerate((HOUR, allowed), 1):
        built.now = Instant(seen).plus(later)
        for one in built.approvers.values():
            assert one.renew(renewal(built, data, number))
    built.now = Instant(seen).plus(allowed + 1)
    assert code(lambda: built.approvers["approver-a"].renew(renewal(built, data, 3))) == "stale_head"


@pytest.mark.attack("witness", "cosigns no more, so that a revocation is never witnessed", "revoked")
@pytest.mark.parametrize("revoker", ["owner", "approver-b"])
def test_a_revocation_stops_releases_and_renewals_before_it_is_witnessed(
    tmp_path: Path, revoker: str
) -> None:
    built = memory_deployment(tmp_path, approvers_revoke=True)
    data, _ = opened(built)
    built.world.witnessed = len(built.world.held)
    a = built.approvers["approver-a"]
    assert a.renew(renewal(built, data))
    built.world.append([signed(Revocation(built.grant, "seized", NOW), revoker)])
    assert code(lambda: a.renew(renewal(built, data, 2))) == "revoked"
    assert code(lambda: a.release(built.ask(EngineRelease()))) == "revoked"
    built.world.witnessed = None
    assert code(lambda: a.renew(renewal(built, data, 3))) == "revoked"


def test_a_revocation_is_heard_in_a_log_that_was_restored_to_fewer_entries(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    service = built.approvers["approver-a"]
    witnessed = built.world.witnessed = len(built.world.held)

    built.world.append(
        [signed(Revocation(Digest.of(name), "unrelated", NOW), "owner") for name in (b"a", b"b")]
    )
    assert service.renew(renewal(built, data))

    built.world.held[witnessed:] = [signed(Revocation(built.grant, "seized", NOW), "owner")]
    assert code(lambda: service.renew(renewal(built, data, 2))) == "revoked"


@pytest.mark.parametrize(("revoker", "allowed"), [("approver-b", False), ("approver-d", True)])
def test_a_revocation_by_somebody_else_changes_nothing(tmp_path: Path, revoker: str, allowed: bool) -> None:
    """Where the grant leaves it to the owner, and by an organisation that approved nothing."""
    built = memory_deployment(tmp_path, approvers_revoke=allowed)
    data, _ = opened(built)
    built.world.append([signed(Revocation(built.grant, "envy", NOW), revoker)])
    assert built.approvers["approver-a"].renew(renewal(built, data))


def test_an_approvers_new_key_keeps_its_grants_and_its_engines(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    data, lease = opened(built)
    new = KeyPair(SigningKey("approver-b", bytes(range(32))), HpkePrivateKey.generate())
    old = KeyPair(KEYS["approver-b"], HPKE["approver-b"])
    built.world.rotate("approver-b", new.key)
    b = replace(built.approvers["approver-b"], key=new.key, hpke=new.hpke, every=lambda: [new, old])
    assert lease.renewed(b.renew(renewal(built, data)), 1.0), "the engine knows the key that released to it"
    engine = EngineRelease(boot=lambda: 0.0)
    asked = built.ask(engine)
    answers = [built.approvers["approver-a"].release(asked), b.release(asked)]
    _, second = engine.combine(answers, request=asked, manifest=built.manifest.to_bytes())
    assert {term.approver for term in second.terms} == {KEYS["approver-a"].verify_key, new.key.verify_key}
    assert second.renewed(b.renew(renewal(built, asked)), 1.0)


@pytest.mark.attack("insider", "goes on approving after it left the trust root", "left")
def test_a_grant_is_not_renewed_after_an_approving_organisation_left_the_trust_root(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    built.world.rotate("approver-b", None)
    assert code(lambda: built.approvers["approver-a"].renew(renewal(built, data))) == "left"


def test_one_that_was_away_at_the_release_renews_all_the_same(tmp_path: Path) -> None:
    """Three organisations hold shares, two are needed: any two of them keep the engine open."""
    built = memory_deployment(tmp_path, names=(*NAMES, "approver-d"))
    built.deposit()
    engine = EngineRelease(boot=lambda: 0.0)
    data = built.ask(engine)
    a, b, d = built.approvers.values()
    answers = [a.release(data), b.release(data)]
    _, lease = engine.combine(answers, request=data, manifest=built.manifest.to_bytes())
    built.now = NOW.plus(1800)
    message = renewal(built, data)
    assert lease.renewed(a.renew(message), 1800.0).until == lease.until
    assert lease.renewed(a.renew(message), 1800.0).renewed(d.renew(message), 1800.0).until == NOW.plus(5400)


@pytest.mark.attack("host", "starts a second hub from a copy of its disk", "second_host")
def test_a_second_copy_of_a_hub_gets_no_share_while_the_first_is_running(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path, max_opens=9)
    opened(built)
    a = built.approvers["approver-a"]
    said = PresenceMessage(built.grant, "", "first", NOW)
    with a.presence.hold(a.hear(sign_message(said, built.grant, KEYS["host"]))):
        assert code(lambda: a.release(built.ask(EngineRelease(), session="copy"))) == "second_host"
        assert code(lambda: a.release(built.ask(EngineRelease(), session="copy"))) == "second_host"
        told = [act for _, act in built.world.every(Refused) if act.code == "second_host"]
        assert [act.grant for act in told] == [built.grant], "the log says so, once"
        copied = sign_message(replace(said, session="copy"), built.grant, KEYS["host"])
        assert code(lambda: a.hear(copied)) == "second_host", "nor is it present beside the first"
        assert a.release(built.ask(EngineRelease(), session="first")), "its own next engine opens"
        assert a.release(built.ask(EngineRelease(), session="other", instance="b")), "so does another hub"
    assert a.release(built.ask(EngineRelease(), session="restarted")), "and a start after a crash"
    stranger = sign_message(said, built.grant, KEYS["owner"])
    assert code(lambda: a.hear(stranger)) == "other_hub"


def test_a_service_whose_clock_is_slow_judges_presence_by_the_time_of_its_view(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    a = built.approvers["approver-a"]
    renewal_request = renewal(built, data)
    said = PresenceMessage(built.grant, "", "first", NOW)

    built.now = NOW.plus(-3600)

    assert a.renew(renewal_request)
    assert a.hear(sign_message(said, built.grant, KEYS["host"])) == said


def test_hubs_with_different_names_share_a_grant_only_on_one_machine(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path, max_opens=9)
    opened(built)
    a = built.approvers["approver-a"]
    first = PresenceMessage(built.grant, "", "first", NOW, boot="here")

    def release(boot: str) -> bytes:
        return a.release(built.ask(EngineRelease(), instance="b", session="second", boot=boot))

    with a.presence.hold(first):
        assert code(lambda: release("elsewhere")) == code(lambda: release("")) == "second_host"
        copy = replace(first, instance="b", session="second", boot="elsewhere")
        assert code(lambda: a.hear(sign_message(copy, built.grant, KEYS["host"]))) == "second_host"
        assert release("here")
    with a.presence.hold(replace(first, grant=Digest(bytes(32)))):
        assert release("elsewhere"), "a hub under another grant is no obstacle"


@pytest.mark.attack("host", "starts more replicas than were granted", "too_many_replicas")
@pytest.mark.parametrize("replicas", [1, 3])
def test_no_more_replicas_get_a_share_than_the_grant_allows(tmp_path: Path, replicas: int) -> None:
    built = memory_deployment(tmp_path, max_opens=9, replicas=replicas)
    built.deposit()
    a = built.approvers["approver-a"]

    def start(number: int, session: str, instance: str = "") -> PresenceMessage:
        said = {"instance": instance, "session": session, "boot": f"node {number}", "replica": number}
        a.release(built.ask(EngineRelease(), **said))
        return a.hear(
            sign_message(PresenceMessage(built.grant, said_at=NOW, **said), built.grant, KEYS["host"])
        )

    with contextlib.ExitStack() as running:
        for number in range(replicas):
            running.enter_context(a.presence.hold(start(number, "first")))
            assert code(lambda n=number: start(n, "copy")) == "second_host"
        assert code(lambda: start(replicas, "first")) == "too_many_replicas"
        extra = sign_message(
            PresenceMessage(built.grant, "", "x", NOW, replica=replicas), built.grant, KEYS["host"]
        )
        assert code(lambda: a.hear(extra)) == "too_many_replicas"
        if replicas > 1:
            assert code(lambda: start(1, "named", instance="b")) == "second_host", (
                "it would have its own egress"
            )
    assert start(replicas - 1, "restarted")
    assert {act.code for _, act in built.world.every(Refused)} == {"second_host", "too_many_replicas"}


def test_renewals_are_for_engines_that_got_a_share(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    a = built.approvers["approver-a"]
    stranger = RenewalRequest(built.grant, Digest(bytes(32)), 1, NOW)
    assert code(lambda: a.renew(sign_message(stranger, built.grant, KEYS["host"]))) == "not_released"


def test_the_owner_keeps_what_reissues_and_nothing_of_a_grant(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    record = built.world.record()
    found = record.act(built.grant, Grant)
    assert found is not None
    second = replace(built.request, nonce="cd" * 16)
    for name in NAMES:
        built.world.approve(second, name)
    record = built.world.record()
    quorum = check_approvals(second, approvals_of(second, record, NOW), record, NOW)
    assert isinstance(quorum, Quorum)
    issue = owner.prepare(built.folder, second, quorum, record.keys or {}, epoch=2)
    assert owner.prepare(built.folder, second, quorum, record.keys or {}, epoch=2) == issue
    first = owner.prepare(built.folder, built.request, quorum, {}, epoch=1)
    assert issue.keyring != first.keyring
    assert issue.epoch == 2
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir(mode=0o700)
    with pytest.raises(InputError, match="not in the owner's home"):
        owner.prepare(elsewhere, second, quorum, record.keys or {}, epoch=2)
    bare = {name: replace(one, hpke=None) for name, one in (record.keys or {}).items()}
    third = replace(second, nonce="ef" * 16)
    with pytest.raises(GrantError, match="no HPKE key"):
        owner.prepare(built.folder, third, quorum, bare, epoch=3)
    assert owner.has_keys(built.folder, built.manifest.digest)
    assert not owner.has_keys(built.folder, Digest(bytes(32)))


def test_a_share_wrapped_for_another_request_is_refused(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    a = built.approvers["approver-a"]
    read = ShareDeposit.of(Envelope.parse(built.deposits[KEYS["approver-a"].id]).statement())
    foreign = HPKE["approver-a"].public.wrap(b"share", b"another purpose")
    found = built.world.record().act(built.grant, Grant)
    assert found is not None
    shares = tuple(
        replace(s, digest=Digest.of(foreign)) if s.approver == a.key.id else s for s in found[1].shares
    )
    grant = built.world.act(replace(found[1], shares=shares), subject=SUBJECT)
    deposit = replace(read, grant=grant, wrapped=encode64(foreign))
    with pytest.raises(CustodyError, match="decrypt"):
        a.deposit(sign_message(deposit, grant, KEYS["owner"]))


def test_an_index_is_made_once_for_a_head(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made: list[int] = []
    head = Index.head
    monkeypatch.setattr(Index, "head", lambda self, log: made.append(log.size) or head(self, log))
    built = memory_deployment(tmp_path)
    a = built.approvers["approver-a"]
    assert a.judge() == a.judge()
    assert len(made) == 1
    built.world.revoke(built.grant)
    assert json.loads(a.judge())["index"]
    assert made[1] == made[0] + 1


@pytest.mark.attack(
    "insider", "answers with an invalid renewal to block the other approvers", "the quorum renews"
)
def test_one_invalid_renewal_does_not_block_a_quorum(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path, names=(*NAMES, "approver-d"))
    data, lease = opened(built)
    built.now = NOW.plus(1800)
    a, b, d = (one.renew(renewal(built, data)) for one in built.approvers.values())
    for invalid in (b"<html>", b"", a[:-9], b):
        assert lease.renewed_by_any([invalid, b, d], 1800.0).until == NOW.plus(5400)
        with pytest.raises(LeaseError):
            lease.renewed_by_any([invalid, b], 1800.0)


@pytest.mark.parametrize(("answers", "attempts"), [(False, 1), (True, 2)])
@pytest.mark.attack(
    "log", "accepts connections and never answers, so that renewals queue", "one timeout for all"
)
def test_renewals_do_not_wait_for_a_slow_log_one_after_another(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, answers: bool, attempts: int
) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    a, checkpoint, calls = built.approvers["approver-a"], built.world.checkpoint, []
    lock, arrived = threading.Lock(), threading.Semaphore(0)
    reading, timed_out = threading.Event(), threading.Event()

    class CountingLock:
        def __enter__(self):
            arrived.release()
            lock.acquire()

        def __exit__(self, *_):
            lock.release()

    def slow(state):
        calls.append(state)
        reading.set()
        timed_out.wait()
        if not answers:
            raise NetworkError("timed out")
        return checkpoint(state)

    monkeypatch.setattr(a.follower, "_lock", CountingLock())
    monkeypatch.setattr(built.world, "checkpoint", slow)
    with ThreadPoolExecutor(5) as pool:
        renewals = []
        for _ in range(5):
            renewals.append(pool.submit(a.renew, renewal(built, data)))
            arrived.acquire()
            reading.wait()
        timed_out.set()
        assert all(one.result() for one in renewals)
    assert calls.count("witnessed") == attempts


@pytest.mark.parametrize("days", [-1, 1])
@pytest.mark.attack("clock", "is a day off at the hub", "stale_request")
def test_a_hub_whose_clock_is_a_day_off_gets_no_share_and_no_renewal(tmp_path: Path, days: int) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    a, wrong = built.approvers["approver-a"], replace(built, now=NOW.plus(days * 86_400))
    assert code(lambda: a.release(wrong.ask(EngineRelease()))) == "stale_request"
    assert code(lambda: a.renew(renewal(wrong, data))) == "stale_request"


def test_a_missing_keyring_is_refused_and_spends_no_open(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    built.deposit()
    a = built.approvers["approver-a"]
    next(a.folder.glob("shares/*.keyring")).unlink()
    assert code(lambda: a.release(built.ask(EngineRelease()))) == "no_share"
    assert built.released() == []


@pytest.mark.attack("log", "is restored from a backup made just before a revocation", "revoked")
def test_a_revocation_is_still_obeyed_after_the_log_has_lost_it(tmp_path: Path) -> None:
    built = memory_deployment(tmp_path)
    data, _ = opened(built)
    a, world = built.approvers["approver-a"], built.world
    world.witnessed = len(world.held)
    world.revoke(built.grant)
    assert code(lambda: a.renew(renewal(built, data))) == "revoked"
    world.held.pop()
    world.witnessed = None
    world.determination(barred=True)
    assert world.record().revocation(built.grant) is None
    assert code(lambda: a.renew(renewal(built, data))) == "revoked"
