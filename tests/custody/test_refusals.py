"""Refusals in `custody` that no other quick test needs. bench/refusals.py finds them."""

import os
import struct
import sys
from dataclasses import replace
from types import SimpleNamespace

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from tests.custody import makers
from tests.custody.makers import Amd, Guest, Nvidia, board
from tests.custody.test_checkpoint import SHARDED, reader_of, sealed
from tests.custody.test_platforms import listing, verdict
from tests.custody.test_release import DEKS, KEK, RING, ROOT_DIGEST, SEAL, ask, decide
from tests.custody.world import KEYS, NOW, POLICY, ROOT, World, refused
from tests.estate import HPKE, LOG, ZERO, key
from tests.protocol.scenario import Scenario

from mythos.custody import Approver, EngineRelease, Follower, Record, SealedCheckpoint, checkpoint, copy
from mythos.custody.approval import check_country_and_release, request_digest
from mythos.custody.grant import approvals_of, check, check_approvals
from mythos.custody.hardware import certificates, evidence, machine, nscq, nvidia, snp, tdx
from mythos.custody.inside import signing_organisation
from mythos.custody.keys import HpkePrivateKey, Keyring
from mythos.custody.messages import Renewers
from mythos.custody.plaintext import PlainFile
from mythos.custody.release import answer
from mythos.custody.seal import seal
from mythos.custody.sharing import Organisation, split
from mythos.custody.sources import FsspecSource, open_source
from mythos.custody.stream import HEADER, SUITE, Layout, check_header
from mythos.errors import (
    AttestationError,
    MachineError,
    MythosError,
    NetworkError,
    NotTrustedError,
    SealError,
    WeightsError,
)
from mythos.evidence.note import Checkpoint, Note, cosign, encode64
from mythos.evidence.predicates import Leg, Pod, Role
from mythos.evidence.statement import Envelope, Subject
from mythos.units import Digest

DATA = bytes(64)


# --- grants and the log


def test_a_request_of_version_1_is_not_approved_today_for_a_hub_off_its_route():
    world = World()
    request = replace(world.request(), legs=(Leg("US", "DE", "transfer"),))
    assert check_country_and_release(request, world.record()).code == "other_country"


def test_an_approval_counts_only_in_a_role_that_its_signer_holds():
    world = World()
    roles = ROOT.roles | {"minister": Role(1, (KEYS["approver-b"].id,), ("approval",))}
    signers = [KEYS[name] for name in ("root", "approver-a", "approver-b")]
    world.append([Envelope.sign(replace(ROOT, version=2, roles=roles).statement(), *signers).to_bytes()])
    request = world.request()
    leaves = [world.approve(request, name, role="minister") for name in ("approver-a", "approver-b")]
    assert check(world.grant(request, *leaves), world.record(), NOW).code == "other_role"


def test_approvals_make_no_quorum_outside_the_requests_window_or_after_its_withdrawal():
    world = World()
    request = world.request()
    for name in ("approver-a", "approver-b"):
        world.approve(request, name, not_after=request.not_after.plus(60))
    approvals = approvals_of(request, world.record(), NOW)
    assert check_approvals(request, approvals, world.record(), NOW).not_after == request.not_after
    assert check_approvals(request, approvals, world.record(), request.not_after).code == "expired"
    world.revoke(request_digest(request))
    assert check_approvals(request, approvals, world.record(), NOW).code == "revoked"


def test_a_grant_ends_when_another_replaces_it():
    world = World()
    old = world.granted()
    request = world.modern(replaces=old)
    approvals = [world.approve(request, name) for name in ("approver-a", "approver-b")]

    world.grant(request, *approvals)

    assert check(old, world.record(), NOW).code == "replaced"


def test_a_share_that_was_lost_beside_its_keyring_is_named(tmp_path):
    s = Scenario("", "")
    grant = s.grant()
    approver = Approver(tmp_path, s.signer, HPKE["approver-b"], s.log, Follower(s.log, POLICY), lambda: NOW)
    approver.deposit(s.deposit_message(grant))
    next(tmp_path.rglob("*.share")).unlink()
    with refused("no_share"):
        approver.release(s.release_request(grant))


def test_a_checkpoint_needs_a_trust_root_and_the_log_key_that_it_names():
    empty, world, former = World(held=[]), World(), key(LOG.name, family="former")
    with refused("not_trusted"):
        empty.record()
    head = Checkpoint.parse(Note.parse(world.checkpoint()).text)
    note = head.sign(former).with_signatures(
        [cosign(one, head.text, world.seconds) for one in world.cosigners]
    )
    with refused("not_trusted"):
        Record.empty(replace(POLICY, logs=(*POLICY.logs, former.verify_key))).advance(str(note), world.held)


def test_a_checkpoint_needs_a_log_key_that_the_policy_names():
    world = World()
    with refused("not_trusted"):
        Record.empty(replace(POLICY, logs=())).advance(world.checkpoint(), world.held)


def test_an_engine_does_not_take_one_signer_for_a_role_that_needs_two():
    role = Role(2, (KEYS["owner"].id, KEYS["root"].id), ("seal",))
    root = replace(
        ROOT, roles={name: one for name, one in ROOT.roles.items() if name != "owner"} | {"owner": role}
    )
    act = Envelope.sign(SEAL.predicate().statement(Subject("model", ZERO)), KEYS["owner"]).to_bytes()
    assert signing_organisation(act, "seal", ZERO, ROOT) == "Owner"
    with pytest.raises(NotTrustedError, match="no authorised key"):
        signing_organisation(act, "seal", ZERO, root)


def test_a_key_file_and_a_manifest_must_name_their_format():
    with refused("malformed"):
        HpkePrivateKey.parse(encode64(bytes(96)))
    with pytest.raises(SealError, match="unsupported version"):
        type(SEAL).parse(SEAL.to_bytes().replace(b'"v":1', b'"v":2'))


def test_no_approver_alone_decides_who_renews():
    world, engine = World(), EngineRelease()
    request = ask(world.granted(), engine)
    shares = split(KEK, [Organisation("A", 1, ("approver-a",)), Organisation("B", 1, ("approver-b",))], 2)
    answers = [
        answer(
            decide(request, world),
            shares[name],
            RING.to_bytes(),
            KEYS[name],
            ROOT_DIGEST,
            Renewers(needed, (), ()),
        )
        for name, needed in (("approver-a", 2), ("approver-b", 1))
    ]
    with refused("quorum_split"):
        engine.combine(answers, request=request, manifest=SEAL.to_bytes())


def combine_answers(keyrings=(RING, RING), trust_roots=(ROOT_DIGEST, ROOT_DIGEST)):
    """Give an engine two approvers' answers, each with its own keyring and trust root. Return the keys."""
    world, engine = World(), EngineRelease()
    request = ask(world.granted(), engine)
    decision = decide(request, world)
    shares = split(KEK, [Organisation("A", 1, ("approver-a",)), Organisation("B", 1, ("approver-b",))], 2)
    answers = [
        answer(decision, shares[name], keyring.to_bytes(), KEYS[name], trust_root)
        for name, keyring, trust_root in zip(("approver-a", "approver-b"), keyrings, trust_roots, strict=True)
    ]
    data_keys, _ = engine.combine(answers, request=request, manifest=SEAL.to_bytes())
    return data_keys


def test_no_approver_alone_decides_which_trust_root_an_engine_follows():
    assert combine_answers() == DEKS

    with refused("quorum_split"):
        combine_answers(trust_roots=(Digest.of(b"another trust root"), ROOT_DIGEST))


def test_no_approver_alone_decides_which_keyring_an_engine_opens():
    other = Keyring.wrap(DEKS, KEK, manifest=SEAL.digest, hub="host", epoch=2)

    with refused("quorum_split"):
        combine_answers(keyrings=(other, RING))


def test_a_keyring_holds_a_key_for_every_sealed_file():
    partial = replace(RING, wrapped=RING.wrapped[:1])

    with refused("seal_key"):
        combine_answers(keyrings=(partial, partial))


def test_a_keyring_names_its_manifest_by_a_digest():
    with refused("malformed"):
        Keyring.parse(RING.to_bytes().replace(b"sha256:", b"sha512:"))


# --- sealed files


def test_a_reader_gives_nothing_outside_its_file_or_from_a_file_that_shrank(tmp_path, monkeypatch):
    reader = reader_of(*sealed(tmp_path, {"a.bin": bytes(100)}))
    for offset in (-1, 91):
        with refused("input"):
            reader.read_into(offset, memoryview(bytearray(10)))
    read = os.preadv
    monkeypatch.setattr(os, "preadv", lambda *arguments: read(*arguments) - 1)
    with pytest.raises(SealError):
        reader.read(0, 100)


def test_impossible_streams_and_oversized_texts_are_refused(tmp_path, monkeypatch):
    with refused("input"):
        Layout(-1)
    with pytest.raises(SealError, match="not a sealed file"):
        check_header(bytes([HEADER]), "a.bin")
    folder = SealedCheckpoint(*sealed(tmp_path, SHARDED | {"config.json": b"{ }"}))
    monkeypatch.setattr(checkpoint, "TEXT_LIMIT", 3)
    assert folder.read_text("config.json") == "{ }"
    monkeypatch.setattr(checkpoint, "TEXT_LIMIT", 2)
    with refused("format"):
        folder.read_text("config.json")


def test_a_seal_is_not_written_through_a_symbolic_link(tmp_path):
    (tmp_path / "a.bin").write_bytes(b"a")
    (tmp_path / "out").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(Exception, match="is not empty"):
        seal(tmp_path / "a.bin", tmp_path / "out", identity=ZERO, release=1, keep=print, now=NOW)


def test_a_copy_fails_with_the_cause_when_its_source_or_its_disk_does(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "fsspec", None)
    with refused("machine"):
        open_source("memory://bucket")
    there, _, _ = sealed(tmp_path, {"a.bin": bytes(100)})
    monkeypatch.setattr(os, "pwrite", lambda *_: 0)
    with pytest.raises(OSError, match="could not write all bytes"):
        copy.copy(open_source(str(there)), tmp_path / "copy")


def test_a_seal_with_an_unknown_cipher_is_called_unsupported_rather_than_damaged():
    manifest = SEAL.to_bytes().replace(SUITE.encode(), b"ANOTHER_CIPHER")

    with pytest.raises(SealError, match="unsupported version"):
        type(SEAL).parse(manifest)


def test_a_file_that_is_rewritten_at_the_same_size_counts_as_changed(tmp_path):
    path = tmp_path / "a.bin"
    path.write_bytes(b"old")
    os.utime(path, (0, 0))  # Two writes in quick succession can get the same time.
    file = PlainFile(path)
    file.check_unchanged()

    path.write_bytes(b"new")

    with pytest.raises(WeightsError, match="changed while it was read"):
        file.check_unchanged()


def test_a_store_that_denies_access_is_a_refusal_and_not_a_lost_connection():
    def deny(*_, **__):
        raise PermissionError("access denied")

    source = FsspecSource(SimpleNamespace(cat_file=deny), "bucket")

    with pytest.raises(NetworkError, match="refuses to send"):
        source.read("seal.json", 0, 1)


# --- attestation


def test_evidence_that_was_made_for_something_else_is_not_accepted_for_inspection():
    guest = Guest(Amd())
    assert evidence.examined(guest.prove(evidence.SHOW, []), NOW, guest.makers).quote.kind == "sev-snp-genoa"

    with refused("report_data"):
        evidence.examined(guest.prove({"act": "release"}, []), NOW, guest.makers)


def test_a_certificate_with_an_empty_chip_id_does_not_match_a_report_that_hides_its_chip():
    amd = Amd()
    stated = {one.oid.dotted_string: one.value.value for one in amd.signer.certificate.extensions}
    amd.signer = amd.above.issue("SEV-VCEK", amd.signer.key, extensions=stated | {f"{makers.AMD}4": b""})
    report = amd.report(DATA, chip=bytes(64))

    with refused("other_chip"):
        snp.verify(report, amd.certificates, amd.lists, NOW, Guest(amd).makers.amd)


def test_a_chain_is_refused_unless_each_link_is_an_authority_that_is_named_and_valid():
    def issued(by, name="leaf", key=None, **changes):
        return by.issue(
            name, key or ec.generate_private_key(ec.SECP384R1()), extensions={"1.2.3": b""}, **changes
        )

    root = makers.issue(
        "root", ec.generate_private_key(ec.SECP384R1()), None, authority=True, extensions=None
    )
    renamed = makers.issue("another name", root.key, None, authority=True, extensions=None)
    leaf, roots = issued(root), {Digest.of(root.der)}
    assert len(certificates.chain([leaf.der, root.der], roots, NOW)) == 2
    for below in (
        [],
        [issued(leaf, "below a leaf"), leaf],
        [issued(renamed)],
        [issued(root, key=ed25519.Ed25519PrivateKey.generate())],
        [issued(root, days=-1)],
    ):
        with refused("certificate"):
            certificates.chain([one.der for one in (*below, root)], roots, NOW)


def test_a_report_of_amds_is_refused_if_it_is_too_old_or_names_another_kind_of_key():
    amd = Amd()

    def verified(report):
        return snp.verify(report, amd.certificates, amd.lists, NOW, Guest(amd).makers.amd)

    with refused("report_version"):
        verified(amd.report(DATA, version=1))
    for amd.loaded in (1, 7):  # only the report changes: the chip's own key still signs
        with refused("other_chip"):
            verified(amd.report(DATA))
    with refused("other_hardware"):
        evidence.quote_of(replace(Guest(amd).evidence(DATA, []), kind="sgx"), NOW, Guest(amd).makers)


@pytest.mark.parametrize(
    ("tee", "attributes", "code"),
    [
        (0, 1 << 28, "quote_signature"),
        (0x81, 1 << 28 | 1, "debug"),
        (0x81, 1 << 28 | 1 << 29, "migration"),
        (0x81, 1 << 28 | 1 << 40, "policy"),
        (0x81, 0, "policy"),
    ],
)
def test_a_quote_of_intels_is_refused_even_if_the_library_let_it_pass(tee, attributes, code):
    report = {"td_attributes": attributes.to_bytes(8, "little").hex()}
    with refused(code):
        tdx._to_quote({"header": {"tee_type": tee}, "report": {"TD10": report}})


def test_no_unsigned_byte_of_a_quote_or_a_gpu_report_is_free():
    quote, gpu = makers.Intel().quote(DATA), Nvidia()
    assert len(tdx.certificates(quote)) == 3
    kind = 48 + 584 + 4 + 128
    for changed in (quote[:kind] + b"\7" + quote[kind + 1 :], quote[:-2] + b"x\n"):
        with refused("quote_signature"):
            tdx.certificates(changed)
    chain = [gpu.signer.der, gpu.device.der, gpu.root.der]
    with pytest.raises(AttestationError, match="not signed by this GPU"):
        nvidia.verify(gpu.report(bytes(32)) + b"x", chain, bytes(32), NOW, {Digest.of(gpu.root.der)}, ())


def test_a_pod_passes_only_where_the_platform_allows_its_unchecked_guest():
    pod = Pod(Digest.of(b"init-data"), "tokyo", "JP", (), ZERO)
    guest = Guest(Amd(), says={"host_data": pod.init_data.value})
    platform = listing(guest, images=(makers.IMAGE | {"hostData": pod.init_data.hex},), pods=(pod,))
    assert verdict(guest, platform) == "guest_policy_unchecked"


def test_gpus_are_refused_with_a_partial_firmware_digest_or_switches_that_see_others():
    def verified(device, **changes):
        chain = [device.signer.der, device.device.der, device.root.der]
        return nvidia.verify(
            device.report(bytes(32), **changes), chain, bytes(32), NOW, Guest(Amd()).makers.nvidia, ()
        )

    with refused("gpu_firmware"):
        verified(Nvidia(), firmware=makers.FWID[:8])
    *gpus, first, second, third, fourth = map(verified, board())
    nvidia.check_board(gpus, [first, second, third, fourth])
    with refused("gpu_wiring"):
        nvidia.check_board(gpus, [first, second, third, replace(fourth, gpus=fourth.gpus | {b"ninth"})])


def test_a_missing_or_failing_library_is_a_refusal_with_its_cause(monkeypatch):
    monkeypatch.setitem(sys.modules, "dcap_qvl", None)
    with pytest.raises(MachineError, match="dcap-qvl"):
        tdx.verify(b"", "", NOW, None)
    monkeypatch.setitem(sys.modules, "pynvml", None)
    with pytest.raises(MachineError, match="nvidia-ml-py"):
        machine._graphics(bytes(32))
    monkeypatch.setitem(
        sys.modules, "pynvml", SimpleNamespace(NVMLError=ValueError, nvmlInit=lambda: int("no driver"))
    )
    with pytest.raises(MachineError, match="no driver"):
        machine._graphics(bytes(32))


def test_an_error_of_amds_firmware_is_no_report(tmp_path, monkeypatch):
    def ioctl(_descriptor, _number, call, _mutate):
        machine.ctypes.memmove(struct.unpack("<B7xQQQ", call)[2], b"\x16", 1)

    monkeypatch.setattr(machine.fcntl, "ioctl", ioctl)
    (tmp_path / "device").touch()
    with pytest.raises(OSError, match="0x16"):
        machine.LocalProver(tmp_path, tmp_path, tmp_path / "device")._device_report(DATA)


@pytest.mark.parametrize("failing", ["a session", "uuid", "the nonce"])
def test_an_error_of_the_switches_library_is_no_report(monkeypatch, failing):
    def observe(_session, _path, receive, *_):
        receive(0, 0, 1, 0)
        return 9 * (failing == "uuid")

    library = SimpleNamespace(
        nscq_session_create=lambda _: SimpleNamespace(status=9 * (failing == "a session"), handle=1),
        nscq_session_path_observe=observe,
        nscq_uuid_to_label=lambda *_: 0,
        nscq_session_set_input=lambda *_: 9,
        nscq_session_destroy=lambda _: 0,
    )
    monkeypatch.setattr(nscq.ctypes, "CDLL", lambda _: library)
    with pytest.raises(MachineError, match=f"{failing}: 9"):
        nscq.switches(bytes(32))


@pytest.mark.attack(
    "network", "repeats a deposit that it saw, with a keyring that opens nothing", "other_role"
)
def test_only_the_owner_can_replace_a_deposited_keyring(tmp_path):
    s = Scenario("", "")
    grant = s.grant()
    approver = Approver(tmp_path, s.signer, HPKE["approver-b"], s.log, Follower(s.log, POLICY))
    approver.deposit(s.deposit_message(grant))
    useless = Keyring.wrap({}, KEK, manifest=grant.request.manifest, hub="host", epoch=1).to_bytes()
    statement = Envelope.parse(s.deposit_message(grant, keyring=encode64(useless))).statement()
    for signer in (KEYS["host"], key("stranger")):
        with refused("other_role"):
            approver.deposit(Envelope.sign(statement, signer).to_bytes())
    assert [path.read_bytes() for path in tmp_path.rglob("*.keyring")] == [grant.keyring]


def test_a_checkpoint_of_one_file_needs_no_index_and_may_lack_only_optional_files(tmp_path):
    shard = next(data for name, data in SHARDED.items() if name.endswith(".safetensors"))
    folder = SealedCheckpoint(*sealed(tmp_path, {"model.safetensors": shard, "config.json": b'{"a": 1}'}))

    assert folder.tensors
    assert folder.read_json("config.json", optional=True) == {"a": 1}
    assert folder.read_json("absent.json", optional=True) == {}
    with pytest.raises(MythosError, match="absent"):
        folder.read_json("absent.json")
