"""A grant for hardware that proves itself: real release services, and every way to prove something else."""

from __future__ import annotations

import contextlib
import os
import random
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import cache, partial
from pathlib import Path
from typing import Any

import pytest
from starlette.testclient import TestClient
from tests.deployment import KEYS, NAMES, MemoryDeployment, memory_deployment

from mythos.custody.engine_release import EngineRelease
from mythos.custody.hardware import Examiner, Makers, nvidia
from mythos.custody.hardware.evidence import gpu_nonce, judge, read, report_data
from mythos.custody.messages import (
    ReleaseRequest,
    Renewal,
    RenewalRequest,
    release_about,
    renewal_about,
    sign_message,
    with_evidence,
)
from mythos.custody.release import decide_release, decide_renewal
from mythos.errors import GrantError, MythosError, NetworkError
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import InspectedMachine, Inspection, Leg, Platform, Release
from mythos.evidence.statement import Envelope
from mythos.services.release import release_app
from mythos.units import Digest, Instant

from .makers import IMAGE, NOW, TD_IMAGE, Amd, Guest, Intel, Nvidia, der
from .world import ZERO, World, refused

GPUS = cache(lambda: (Nvidia("GH100 1"), Nvidia("GH100 2")))
MAKERS: dict[str, Callable[[], Amd | Intel]] = {
    "milan": lambda: Amd("sev-snp-milan"),
    "genoa": Amd,
    "genoa by its cloud provider's key": lambda: Amd(loaded=True),
    "turin": lambda: Amd("sev-snp-turin"),
    "tdx": Intel,
}


@cache
def made(name):
    if name == "tdx":  # the approver reports the missing library as a refusal, which no hook can tell apart
        pytest.importorskip("dcap_qvl", reason="extra missing: pip install 'mythos-hub[attestation]'")
    return MAKERS[name]()


class Room:
    """Approvers behind their services, and a hub on hardware that may lie."""

    def __init__(self, folder: Path, guest: Guest, platform: Platform | None = None, **changes: Any) -> None:
        self.guest = guest
        self.built: MemoryDeployment = memory_deployment(
            folder, platform=platform or guest.processor.platform(), **changes
        )
        self.built.deposit()
        self.makers = guest.makers
        self.serve()

    def serve(self, **changes: Any) -> None:
        examiner = Examiner(**({"makers": self.makers} | changes))
        self.services = [
            TestClient(release_app(replace(one, examiner=examiner))) for one in self.built.approvers.values()
        ]

    def nonces(self) -> list[str]:
        return [one.get("/v1/nonce").json()["nonce"] for one in self.services]

    def post(self, path: str, message: Any, evidence: bytes | None) -> list[Any]:
        signed = sign_message(message, self.built.grant, KEYS["host"])
        self.signed = signed
        return [one.post(path, content=with_evidence(signed, evidence or b"")) for one in self.services]

    def release(
        self, guest: Guest | None = None, *, about: Any = None, nonces: list[str] | None = None,
        change: Callable[[Any], Any] = lambda evidence: evidence, evidence: bytes | None = None,
        engine: EngineRelease | None = None,
    ) -> str:  # fmt: skip
        """Ask for a release with evidence; what the first approver says to it."""
        engine, nonce = engine or EngineRelease(boot=lambda: 0.0), os.urandom(16).hex()
        meant = release_about(self.built.grant, engine.public, nonce)
        if evidence is None:
            shown = (guest or self.guest).prove(about or meant, self.nonces() if nonces is None else nonces)
            evidence = change(read(shown)).to_bytes()
        message = ReleaseRequest(
            grant=self.built.grant, hub="host", engine_key=engine.public, nonce=nonce,
            evidence=str(Digest.of(evidence)) if evidence else None, requested_at=self.built.now,
        )  # fmt: skip
        self.replies = self.post("/v1/release", message, evidence)
        return said(self.replies[0])

    def renew(self, number: int = 1, evidence: bytes | None = None) -> str:
        """Ask for a renewal of the engine that was released to last, by default with fresh evidence."""
        released = self.released = getattr(self, "released", None) or Digest.of(self.signed)
        about = renewal_about(self.built.grant, released, number)
        shown = self.guest.prove(about, self.nonces()) if evidence is None else evidence
        message = RenewalRequest(
            self.built.grant, released, number, self.built.now, str(Digest.of(shown)) if shown else None
        )
        self.renewals = self.post("/v1/renew", message, shown)
        self.shown = shown
        return said(self.renewals[0])


@pytest.fixture(scope="module")
def room_of(tmp_path_factory: pytest.TempPathFactory) -> Callable[..., Room]:
    """One estate for all that is refused: a refusal spends nothing, and each test finds it as it was."""
    held: dict[str, Room] = {}

    def room(maker: str, gpus: int = 0) -> Room:
        name = f"{maker} {gpus}"
        if name not in held:
            guest = Guest(made(maker), GPUS()[:gpus])
            platform = guest.processor.platform(gpus=gpus)
            held[name] = Room(tmp_path_factory.mktemp("room"), guest, platform, max_opens=1000)
        found = held[name]
        found.built.now = Instant.of(NOW)
        found.serve()
        return found

    return room


def said(reply: Any) -> str:
    return "yes" if reply.status_code == 200 else f"{reply.json()['code']}"


@pytest.mark.parametrize("maker", MAKERS)
def test_genuine_hardware_opens_and_renews(tmp_path: Path, maker: str) -> None:
    room, engine = Room(tmp_path, Guest(made(maker))), EngineRelease(boot=lambda: 0.0)
    assert room.release(engine=engine) == "yes"
    answers = [one.content for one in room.replies]
    _, lease = engine.combine(answers, request=room.signed, manifest=room.built.manifest.to_bytes())
    [one, *_] = [act for _, act in room.built.world.every(Release)]
    assert (one.platform, one.evidence is None) == ("vault", False), "the log says what was proved"
    assert room.renew() == "yes"
    tokens = [one.content for one in room.renewals]
    assert Renewal.of(Envelope.parse(tokens[0]).statement()).renewal == 1
    for token in tokens:
        lease = lease.renewed(token, 1.0)


def attack(who: str, what: str, code: str, act: Callable[[Room], str]) -> Any:
    return pytest.param(act, code, id=what, marks=pytest.mark.attack(who, what, code))


def elsewhere(room: Room) -> str:
    """Evidence for the key of one engine, with the request of another."""
    return room.release(about=release_about(room.built.grant, EngineRelease().public, "01" * 16))


def yesterday(room: Room) -> str:
    nonces = room.nonces()
    room.built.now = room.built.now.plus(301)
    return room.release(nonces=nonces)


def relisted(room: Room, *lists: bytes) -> str:
    return room.release(change=lambda e: replace(e, revocations=tuple(map(encode64, lists))))


def outdated(room: Room) -> str:
    amd: Any = room.guest.processor
    return relisted(room, amd.root.revoke(until=NOW - timedelta(hours=1)))


def revoked(room: Room) -> str:
    amd: Any = room.guest.processor
    return relisted(room, amd.root.revoke(amd.above))


def unbelieved(room: Room) -> str:
    """The approver as it really is: it believes the makers, and no test."""
    room.serve(makers=Makers())
    return room.release()


def report_of(**says: Any) -> Callable[[Room], str]:
    return lambda room: room.release(Guest(room.guest.processor, says=says))


def changed_report(change: Callable[[bytes], bytes]) -> Callable[[Room], str]:
    return lambda room: room.release(
        change=lambda e: replace(e, report=encode64(change(decode64(e.report, what="report"))))
    )


def under_another_name(room: Room) -> str:
    return room.release(change=lambda e: replace(e, kind="tdx", collateral=made("tdx").collateral()))


def of_older_firmware(room: Room) -> str:
    amd: Any = room.guest.processor
    old = bytes([8, 0, 0, 0, 0, 0, 23, 84])
    return room.release(Guest(amd, says={"launch": old}))


def signed_for_other_evidence(room: Room) -> str:
    nonce, engine = os.urandom(16).hex(), EngineRelease()
    about = release_about(room.built.grant, engine.public, nonce)
    shown = room.guest.prove(about, room.nonces())
    message = ReleaseRequest(
        room.built.grant, "host", engine.public, nonce, str(Digest.of(b"")), room.built.now
    )  # fmt: skip
    return said(room.post("/v1/release", message, shown)[0])


@pytest.mark.parametrize(
    ("act", "code"),
    [
        attack("host", "shows the proof of another engine's key", "report_data", elsewhere),
        attack("host", "answers an approver's question of earlier", "stale_nonce", yesterday),
        attack("host", "answers a question that no approver asked", "stale_nonce", lambda r: r.release(nonces=["00" * 56])),
        attack("host", "proves nothing where the grant asks for hardware", "evidence_missing", lambda r: r.release(evidence=b"")),
        attack("network", "exchanges the evidence beside a signed request", "other_evidence", signed_for_other_evidence),
        attack("host", "starts the machine so that it can be debugged", "debug", report_of(policy=0xB0000)),
        attack("host", "starts the machine so that a migration agent can move it", "migration", report_of(policy=0x70000)),
        attack("host", "starts the machine under a policy that is not known", "policy", report_of(policy=1 << 30 | 0x30000)),
        attack("host", "runs another image than the trust root allows", "other_measurement", report_of(measurement=bytes(48))),
        attack("host", "passes the machine a file that is not among its measurements", "other_measurement", report_of(host_data=b"x")),
        attack("host", "starts the machine on firmware that is too old", "old_firmware", of_older_firmware),
        attack("host", "makes a root certificate of its own for the processor", "unknown_root", unbelieved),
        attack("host", "leaves out the list of revoked certificates", "revocations_missing", lambda r: relisted(r)),
        attack("host", "shows a list of revoked certificates that is out of date", "revocations_expired", outdated),
        attack("host", "uses a processor whose certificate was revoked", "revoked_certificate", revoked),
        attack("host", "passes off AMD's report as Intel's quote", "quote_signature", under_another_name),
        attack("host", "turns the numbers of a signature round", "report_signature", report_of(order="big")),
        attack("host", "cuts a report, or makes it longer", "report_signature", changed_report(lambda r: r + b"\0")),
        attack("host", "shows the certificate of another chip", "other_chip", report_of(chip=bytes([7]) * 64)),
        attack("host", "names firmware that the certificate is not for", "other_firmware", report_of(reported=bytes([9] * 8))),
        attack("host", "calls one generation of processors another", "report_version", report_of(cpuid=(0x19, 0x01))),
    ],
)  # fmt: skip
def test_an_sev_snp_host_whose_attestation_fails_any_check_gets_no_share(
    room_of: Any, act: Any, code: str
) -> None:
    room = room_of("genoa")
    before = room.built.released()
    assert act(room) == code
    assert room.built.released() == before
    room.serve()
    assert room.release() == "yes", "the honest host opens all the same"


def intel(what: str, **says: Any) -> Callable[[Room], str]:
    return lambda room: room.release(Guest(room.guest.processor, says=says))


def told(**changes: Any) -> Callable[[Room], str]:
    """With other statements of Intel's."""
    return lambda room: room.release(
        change=lambda e: replace(e, collateral=room.guest.processor.collateral(**changes))  # type: ignore[union-attr]
    )


def pck_revoked(room: Room) -> str:
    maker: Any = room.guest.processor
    return told(pck_crl=maker.above.revoke(maker.signer).hex())(room)


@pytest.mark.parametrize(
    ("act", "code"),
    [
        attack("host", "shows Intel's statements of last month", "collateral_expired", told(issued=NOW - timedelta(days=31))),
        attack("host", "leaves out Intel's list of revoked certificates", "revocations_missing", told(pck_crl="")),
        attack("host", "uses an Intel processor whose certificate was revoked", "revoked_certificate", pck_revoked),
        attack("host", "runs firmware that Intel calls out of date", "old_firmware", told(verdict="OutOfDate")),
        attack("host", "can debug a TDX machine", "debug", intel("", attributes=1 << 28 | 1)),
        attack("host", "can move a TDX machine", "migration", intel("", attributes=1 << 28 | 1 << 29)),
        attack("host", "can make a TDX machine fault where it likes", "policy", intel("", attributes=0)),
        attack("host", "runs another TDX image", "other_measurement", intel("", rtmr2="09" * 48)),
        attack("host", "measures more into a TDX machine than is allowed", "other_measurement", intel("", rtmr3="09" * 48)),
        attack("host", "makes a root of its own for an Intel processor", "unknown_root", unbelieved),
    ],
)  # fmt: skip
def test_a_tdx_host_whose_attestation_fails_any_check_gets_no_share(
    room_of: Any, act: Any, code: str
) -> None:
    room = room_of("tdx")
    before = room.built.released()
    assert act(room) == code
    assert room.built.released() == before


@pytest.mark.parametrize("version", [4, 5])
def test_quotes_of_both_versions_hold(tmp_path: Path, version: int) -> None:
    room = Room(tmp_path, Guest(made("tdx"), says={"version": version}))
    assert room.release() == "yes"


def test_intels_reservations_can_be_tolerated(tmp_path: Path) -> None:
    processor: Any = made("tdx")
    room = Room(tmp_path, Guest(processor), processor.platform(tolerated=("SWHardeningNeeded",)))
    assert told(verdict="SWHardeningNeeded")(room) == "yes"
    assert told(verdict="OutOfDate")(room) == "old_firmware"


def graphics(room: Room, change: Callable[[list[Any], bytes], list[Any]]) -> str:
    """With other reports of graphics processors than the machine would show."""
    engine, nonce, nonces = EngineRelease(), os.urandom(16).hex(), room.nonces()
    about = release_about(room.built.grant, engine.public, nonce)
    asked = gpu_nonce(about, nonces)
    shown = change([one.shown(asked) for one in GPUS()], asked)
    evidence = room.guest.evidence(report_data(about, nonces, shown), nonces, shown).to_bytes()
    message = ReleaseRequest(
        room.built.grant, "host", engine.public, nonce, str(Digest.of(evidence)), room.built.now
    )  # fmt: skip
    return said(room.post("/v1/release", message, evidence)[0])


def of_another_machine(room: Room) -> str:
    """The reports are genuine and answer the very nonce, and the processor beside them names others."""

    def exchange(evidence: Any) -> Any:
        nonce = gpu_nonce({}, evidence.nonces)
        return replace(evidence, gpus=tuple(one.shown(nonce) for one in GPUS()))

    return room.release(change=exchange)


@pytest.mark.parametrize(
    ("act", "code"),
    [
        attack("host", "shows no report of a graphics processor", "gpu_missing", lambda r: graphics(r, lambda _, __: [])),
        attack("host", "shows one graphics processor twice", "gpu_missing", lambda r: graphics(r, lambda s, _: [s[0], s[0]])),
        attack("host", "shows a graphics processor's report of earlier", "gpu_nonce",
               lambda r: graphics(r, lambda s, _: [s[0], GPUS()[1].shown(bytes(32))])),
        attack("host", "leaves a graphics processor's memory open", "gpu_open",
               lambda r: graphics(r, lambda s, n: [s[0], GPUS()[1].shown(n, "off")])),
        attack("host", "runs a graphics processor in the mode for developers", "gpu_open",
               lambda r: graphics(r, lambda s, n: [s[0], GPUS()[1].shown(n, "devtools")])),
        attack("host", "runs other firmware on a graphics processor than its certificate names", "gpu_firmware",
               lambda r: graphics(r, lambda s, n: [s[0], GPUS()[1].shown(n, firmware=bytes(48))])),
        attack("host", "shows the graphics processors of another machine", "report_data", of_another_machine),
    ],
)  # fmt: skip
def test_a_host_whose_gpu_attestation_fails_any_check_gets_no_share(
    room_of: Any, act: Any, code: str
) -> None:
    room = room_of("genoa", 2)
    assert act(room) == code
    assert room.release() == "yes"


@pytest.mark.attack("host", "renews with the proof of the release, or of the renewal before", "report_data")
@pytest.mark.attack("host", "renews without a proof", "evidence_missing")
def test_every_renewal_needs_a_fresh_attestation(tmp_path: Path) -> None:
    room = Room(tmp_path, Guest(made("genoa")))
    assert room.release() == "yes"
    assert room.renew(1, b"") == "evidence_missing"
    assert room.renew(1) == "yes"
    before = room.shown
    assert room.renew(2, before) == "report_data"
    room.built.now = room.built.now.plus(301)
    assert room.renew(2, before) == "stale_nonce"
    assert room.renew(2) == "yes"


def test_a_platform_that_the_trust_root_drops_renews_no_more(tmp_path: Path) -> None:
    room = Room(tmp_path, Guest(made("genoa")))
    assert room.release() == "yes"
    assert room.renew(1) == "yes"
    safer = room.guest.processor.platform(least={"microcode": 85})
    room.built.world.allow(vault=safer)
    assert room.renew(2) == "old_firmware", "a new least version counts for grants that run"
    room.built.world.allow(vault=None)
    assert room.renew(3) == "platform_unknown"


def test_a_newer_list_that_the_approver_holds_counts(tmp_path: Path) -> None:
    """A host that withholds a revocation does not hold it up."""
    room, held = Room(tmp_path, Guest(made("genoa"))), tmp_path / "lists"
    amd: Any = room.guest.processor
    held.mkdir()
    (held / "newest.crl").write_bytes(amd.root.revoke(amd.above))
    room.serve(lists=held)
    assert room.release() == "revoked_certificate"


def test_registers_that_an_image_does_not_name_are_zero(tmp_path: Path) -> None:
    processor: Any = made("tdx")
    named = processor.platform(images=({**TD_IMAGE, "mrConfigId": "05" * 48}, TD_IMAGE))
    room = Room(tmp_path, Guest(processor), named)
    assert room.release(Guest(processor, says={"mrConfigId": "05" * 48})) == "yes"
    assert room.release(Guest(processor, says={"mrConfigId": "06" * 48})) == "other_measurement"
    assert IMAGE.keys() == {"measurement"}
    assert der(2, b"\1") == b"\2\1\1"


@pytest.mark.parametrize("away", [False, True])
def test_the_hub_asks_for_nonces_and_proves_itself_each_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, away: bool
) -> None:
    """The front of a hub as it is, between an engine and approvers of which one may be away."""
    import asyncio

    from mythos.custody.grant import check
    from mythos.hub.backends import approvers
    from mythos.hub.backends.release_client import ReleaseClient
    from mythos.hub.backends.site import Site

    guest = Guest(made("genoa"), GPUS())
    room = Room(tmp_path, guest, guest.processor.platform(gpus=2), names=(*NAMES, "approver-d"))
    services, asked = dict(zip(room.built.approvers, room.services, strict=True)), list[str]()

    async def post(address: str, path: str, message: bytes) -> bytes:
        asked.append(f"{address}{path}")
        if away and address == "approver-a":
            raise NetworkError("no answer")
        reply = services[address].post(path, content=message) if message else services[address].get(path)
        if reply.status_code != 200:
            raise GrantError(reply.json()["message"], code=reply.json()["code"])
        return reply.content

    monkeypatch.setattr(approvers, "_post", post)
    monkeypatch.setattr(Instant, "now", lambda: room.built.now)
    site = Site(room.built.grant, tmp_path, {name: name for name in services}, tmp_path, machine=guest)
    follower = room.built.approvers["approver-b"].follower
    front = ReleaseClient(KEYS["host"], follower, Silent())  # type: ignore[arg-type]
    granted: Any = check(room.built.grant, follower.update(), room.built.now)
    engine = EngineRelease(boot=lambda: 0.0)
    ready = asyncio.run(front.ready_approvers(site, granted))
    part = asyncio.run(front.request_release(site, granted, ready, engine.public, room.built.now))
    _, lease = engine.combine(
        [*part.answers.values()], request=part.signed_request, manifest=room.built.manifest.to_bytes()
    )
    room.built.now = room.built.now.plus(600)
    replies = asyncio.run(front.request_renewals(part, 1, room.built.now, lease.until))
    assert (len(replies.answers), len(replies.errors)) == ((2, 1) if away else (3, 0))
    for token in replies.answers.values():
        lease = lease.renewed(token, 600.0)
    assert lease.until == room.built.now.plus(3600)
    assert asked.count("approver-b/v1/nonce") == 2
    without = replace(site, machine=None)
    with pytest.raises(GrantError) as refusal:
        asyncio.run(front.request_release(without, granted, ready, engine_key(), room.built.now))
    assert refusal.value.code == "no_hardware"


def engine_key() -> str:
    return EngineRelease().public


class Silent:
    """Stands for the hub's statements."""

    async def post(self, *_: object, **__: object) -> None:
        pass

    async def fact(self, _name: str) -> None:
        pass


def bent(text: str, chance: random.Random) -> str:
    """A binary part with bytes changed, cut out, repeated or exchanged."""
    data = bytearray(decode64(text, what="a part"))
    at, end = sorted(chance.randrange(len(data)) for _ in range(2))
    part = data[at : end + 1]
    other = chance.choice([b"", part * 2, chance.randbytes(len(part)), bytes([part[0] ^ 1]) + part[1:]])
    data[at : end + 1] = other
    return encode64(bytes(data))


def one_bent(parts: tuple[str, ...], chance: random.Random) -> tuple[str, ...]:
    at = chance.randrange(len(parts))
    return (*parts[:at], bent(parts[at], chance), *parts[at + 1 :])


@pytest.mark.parametrize("maker", ["genoa", "tdx"])
def test_whatever_a_host_sends_is_a_proof_or_a_named_problem(maker: str) -> None:
    """Seeded: no change of a part passes, and nothing breaks in another way than by an error with a name."""
    chance, guest, about = random.Random(maker), Guest(made(maker)), {"act": "show"}
    whole, now = read(guest.prove(about, ["aa"])), Instant.of(NOW)
    platforms = {"vault": guest.processor.platform()}

    def judged(**changes: Any) -> str:
        data = replace(whole, **changes).to_bytes()
        return judge(data, about, platforms, now, asked=lambda _: True, makers=guest.makers).platform

    assert judged() == "vault"
    for _ in range(60):
        changes: list[dict[str, Any]] = [{"report": bent(whole.report, chance)}]
        if maker == "genoa":
            changes += [
                {name: one_bent(getattr(whole, name), chance)} for name in ("certificates", "revocations")
            ]
        for change in changes:
            if replace(whole, **change) != whole:
                with pytest.raises(MythosError):
                    judged(**change)
        at = chance.randrange(len(whole.collateral) + 1)
        with contextlib.suppress(MythosError):  # a space more or less in Intel's JSON changes nothing
            judged(
                collateral=whole.collateral[:at] + chance.choice(["", " ", "}"]) + whole.collateral[at + 1 :]
            )


def test_whatever_a_graphics_processor_sends_is_a_proof_or_a_named_problem() -> None:
    chance, nonce, now = random.Random(8), bytes(range(32)), Instant.of(NOW)
    shown, roots = GPUS()[0].shown(nonce), {Digest.of(Nvidia.root.der)}

    def judged(gpu: Any) -> str:
        certificates = [decode64(one, what="a certificate") for one in gpu.certificates]
        return nvidia.verify(decode64(gpu.report, what="a report"), certificates, nonce, now, roots).driver

    assert judged(shown) == "580.95.05"
    for _ in range(60):
        other = replace(shown, report=bent(shown.report, chance))
        for gpu in (other, replace(shown, certificates=one_bent(shown.certificates, chance))):
            if gpu != shown:
                with pytest.raises(MythosError):
                    judged(gpu)


def test_evidence_counts_for_one_engine_or_renewal_while_it_is_fresh_and_in_the_hubs_country() -> None:
    now = Instant.of(NOW)
    guest = Guest(made("genoa"))
    examiner = Examiner(makers=guest.makers)
    world = World()

    def inspect_in(country):
        inspection = Inspection("Hall 1", country, "Ministry", "2026-06-01")
        machine = InspectedMachine(guest.processor.chip.hex(), inspection=inspection)
        world.allow(vault=guest.processor.platform(machines=(machine,)))
        return world.record()

    def decide(decision, message, about, age=0, **known):
        evidence = guest.prove(about, ["of another approver", examiner.nonce(now.plus(-age))])
        data = sign_message(replace(message, evidence=str(Digest.of(evidence))), grant, KEYS["host"])
        return decision(data, record, now=now, evidence=evidence, examiner=examiner, **known)

    inspect_in("JP")
    legs = (Leg("US", "SG", "transfer"), Leg("SG", "JP", "transfer"))
    request = world.modern(
        version=3, hardware=("vault",), legs=legs, determination=world.determination(legs=legs)
    )
    grant = world.grant(request, *(world.approve(request, name) for name in NAMES))
    record = world.record()

    release = ReleaseRequest(grant, "host", engine_key(), "01" * 16, None, now)
    with refused("report_data"):
        decide(
            decide_release, release, release_about(grant, engine_key(), release.nonce), nonces=(), opens=()
        )

    renew = partial(decide, decide_renewal, RenewalRequest(grant, ZERO, 2, now), answered=[ZERO])
    assert renew(renewal_about(grant, ZERO, 2))[1] == now.plus(3600)
    for other in [(grant, ZERO, 1), (grant, grant, 2), (ZERO, ZERO, 2)]:
        with refused("report_data"):
            renew(renewal_about(*other))
    with refused("stale_nonce"):
        renew(renewal_about(grant, ZERO, 2), age=301)

    record = inspect_in("SG")
    with refused("other_country"):
        renew(renewal_about(grant, ZERO, 2))
