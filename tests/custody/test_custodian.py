"""The engine believes nothing that its front sends without proof."""

import re
from pathlib import Path
from types import SimpleNamespace

import pytest
from tests.deployment import memory_deployment, seal_model

from mythos.custody import owner
from mythos.engines import custodian as module
from mythos.engines.custodian import ServingCustodian
from mythos.errors import CustodyError, LeaseError, NotTrustedError
from mythos.evidence.canonical_json import canonical
from mythos.evidence.note import SigningKey
from mythos.units import Digest

from .forger import forge_answers, release_frame
from .world import KEYS, NOW, refused

REPOSITORY = Path(__file__).parents[2]
LEASE = 3600


@pytest.fixture
def deployment(tmp_path):
    built = memory_deployment(tmp_path, max_opens=10)
    built.deposit()
    return built


def real_frame(deployment, engine_key):
    request = deployment.ask(SimpleNamespace(public=engine_key))
    answers = [approver.release(request) for approver in deployment.approvers.values()]
    return release_frame(deployment.folder.parent / "sealed", request, answers)


def forged_frame(deployment, engine_key, **options):
    answers = forge_answers(b"request", engine_key, deployment.manifest, NOW, **options)
    return release_frame(deployment.folder.parent / "sealed", b"request", answers)


def own_folder_frame(deployment, engine_key, **options):
    """The front seals a file itself, so it knows the keys that the seal commits to."""
    home = deployment.folder.parent / "front"
    home.mkdir(mode=0o700)
    (home / "own.bin").write_bytes(b"the front's own weights")
    manifest = seal_model(home, home / "own.bin", home / "sealed", NOW)
    data_keys = owner.data_keys(home, manifest.digest)
    answers = forge_answers(b"request", engine_key, manifest, NOW, data_keys=data_keys, **options)
    return release_frame(home / "sealed", b"request", answers)


def open_engine(deployment):
    engine = ServingCustodian()
    engine.open_files(real_frame(deployment, engine.hello()["publicKey"]))
    return engine


def next_key(engine):
    return engine.new_release_key({"part": 0})["publicKey"]


@pytest.mark.attack("host", "switches an open engine to a lease from keys that it made up", "seal_key")
@pytest.mark.parametrize("data_keys", [None, {}, {"another id": bytes(32)}])
def test_a_switch_of_grants_with_forged_keys_is_refused_and_does_not_extend_the_lease(deployment, data_keys):
    engine = open_engine(deployment)

    with refused("seal_key"):
        engine.switch_grant(forged_frame(deployment, next_key(engine), data_keys=data_keys))

    assert engine.grant == deployment.grant
    assert 0 < engine.remaining() <= LEASE


def test_a_switch_with_real_shares_works_after_a_refused_one_and_reads_no_file(deployment):
    engine = open_engine(deployment)
    before = engine.held()
    with refused("seal_key"):
        engine.switch_grant(forged_frame(deployment, next_key(engine)))

    engine.switch_grant({**real_frame(deployment, next_key(engine)), "folder": "/nowhere"})

    assert engine.held() != before


def test_a_switch_takes_no_keys_of_another_folder(deployment):
    engine = open_engine(deployment)
    with refused("seal"):
        engine.switch_grant(own_folder_frame(deployment, next_key(engine)))


def test_a_key_serves_one_switch(deployment):
    engine = open_engine(deployment)
    frame = real_frame(deployment, next_key(engine))
    engine.switch_grant(frame)
    with pytest.raises(CustodyError, match="no key was asked for"):
        engine.switch_grant(frame)


def test_a_switch_does_not_revive_an_ended_lease(deployment, monkeypatch):
    engine = open_engine(deployment)
    later = module.boot_seconds() + LEASE
    monkeypatch.setattr(module, "boot_seconds", lambda: later)
    deployment.now = NOW.plus(LEASE)

    with pytest.raises(LeaseError, match="13:00:00"):
        engine.switch_grant(real_frame(deployment, next_key(engine)))


def test_an_opening_without_the_real_keys_leaves_no_lease_and_nothing_to_switch(deployment):
    engine = ServingCustodian()
    with refused("seal_key"):
        engine.open_files(forged_frame(deployment, engine.hello()["publicKey"]))

    with pytest.raises(LeaseError, match="no lease"):
        engine.remaining()
    with pytest.raises(CustodyError, match="nothing is open"):
        engine.switch_grant(forged_frame(deployment, next_key(engine)))


@pytest.mark.attack("host", "stalls the decryption to keep the keys beyond the lease", "the timer ends it")
def test_the_lease_timer_is_set_before_any_sealed_file_is_read(deployment, monkeypatch):
    events = []
    monkeypatch.setattr(module, "readers_of", lambda *_: events.append("read") or {})
    engine = ServingCustodian(arm=events.append)

    engine.open_files(real_frame(deployment, engine.hello()["publicKey"]))

    assert events == [pytest.approx(LEASE, abs=60), "read"]


@pytest.mark.attack(
    "host", "pairs real weights with a base or an adapter that it sealed itself", "not_trusted"
)
@pytest.mark.parametrize("own_part", ["base", "adapter"])
@pytest.mark.parametrize(
    "signers", [(), ("host", "owner"), ("host", "approver-a"), ("approver-a", "approver-c")]
)
def test_base_and_adapter_both_need_approvers_of_two_organisations(deployment, own_part, signers):
    armed = []
    engine = ServingCustodian(arm=armed.append)
    record = deployment.world.record()
    keys = {"base": engine.hello()["publicKey"], "adapter": engine.hello()["adapterKey"]}
    own_key = keys.pop(own_part)
    frames = {part: real_frame(deployment, key) for part, key in keys.items()}
    frames[own_part] = own_folder_frame(
        deployment, own_key, signers=[KEYS[name] for name in signers], trust_root=record.root_digest
    )

    with pytest.raises(NotTrustedError, match=f"the {own_part} was not released by approvers"):
        engine.open_files(
            {**frames["base"], "adapter": [frames["adapter"]], "trustRoot": record.root.to_dict()}
        )

    assert armed[-1] <= LEASE


def test_a_trust_root_that_the_front_wrote_vouches_for_no_adapter(deployment):
    engine = ServingCustodian()
    signers = [SigningKey.generate("first"), SigningKey.generate("second")]
    root = {
        "roles": {"approver": {"acts": ["approval"], "keys": [key.id for key in signers]}},
        "keys": {key.id: {"vkey": str(key.verify_key), "organisation": key.name} for key in signers},
    }
    digest = Digest.of(canonical(root))
    base = real_frame(deployment, engine.hello()["publicKey"])
    adapter = own_folder_frame(deployment, engine.hello()["adapterKey"], signers=signers, trust_root=digest)

    with refused("not_trusted"):
        engine.open_files({**base, "adapter": [adapter], "trustRoot": root})


def test_a_real_adapter_opens_beside_a_real_base(deployment):
    engine = ServingCustodian()
    base = real_frame(deployment, engine.hello()["publicKey"])
    adapter = real_frame(deployment, engine.hello()["adapterKey"])
    root = deployment.world.record().root.to_dict()

    readers, _ = engine.open_files({**base, "adapter": [adapter], "trustRoot": root})

    assert sorted(readers) == ["adapter/weights.bin", "model/weights.bin"]


def test_the_specification_lists_every_frame_that_an_engine_takes():
    page = (REPOSITORY / "docs" / "reference" / "protocol.md").read_text(encoding="utf-8")
    table = page.partition("### Messages to the engine")[2].partition("**Opening.**")[0]
    specified = set(re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE))

    taken = {"prepare"}  # a cell reads its first frame whatever its kind
    for name in ("process.py", "sandbox.py", "cell/custodian.py"):
        source = (REPOSITORY / "src" / "mythos" / "engines" / name).read_text(encoding="utf-8")
        for condition in re.findall(
            r'^ +case (".+"):|frame\["kind"\] (?:==|!=|in) (.+?):', source, re.MULTILINE
        ):
            taken.update(re.findall(r'"(\w+)"', "".join(condition).partition(" else ")[0]))

    assert specified == taken
