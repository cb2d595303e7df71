"""Nothing that is signed or sent outgrows its limit with the number of files, and a refusal comes first."""

import shutil
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.custody.world import KEYS, NOW
from tests.estate import Notes, settled
from tests.marks.models import llama, write_shards

from mythos.custody.keys import Keyring
from mythos.custody.messages import ShareDeposit, sign_message
from mythos.custody.reader import readers_of
from mythos.custody.seal import MAX_FILES, check_limits, seal
from mythos.custody.sealed import DATA_KEYS, LIMIT, read_manifest
from mythos.errors import InputError, MachineError
from mythos.evidence.canonical_json import MAX_ENTRY
from mythos.evidence.note import encode64
from mythos.evidence.statement import Envelope, Subject
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.operations import sealing
from mythos.operations.models import manifest_for_log, manifest_from_log
from mythos.operations.up.journal import Journal
from mythos.operations.up.model import fetch
from mythos.units import Digest
from mythos.weights import Manifest, Resource, identify
from mythos.weights.manifest import NAME_BYTES


@pytest.fixture(scope="module")
def many(tmp_path_factory):
    """A sealed folder with more files than data keys."""
    folder = tmp_path_factory.mktemp("many")
    (folder / "model").mkdir()
    for number in range(DATA_KEYS + 30):
        (folder / "model" / f"{number:03}").write_text(str(number))
    identity = identify(folder / "model")
    result = seal(folder / "model", folder / "out", identity=identity, release=1, keep=id, now=NOW)
    return folder / "out", result


def test_files_that_share_a_data_key_open_and_cannot_be_exchanged(many, tmp_path):
    out, result = many
    manifest = read_manifest(out)
    readers = readers_of(out, manifest, result.deks)
    assert all(reader.read(0, 9) == str(int(name)).encode() for name, reader in readers.items())

    first = manifest.files[10]
    second = manifest.files[DATA_KEYS + 10]
    assert first.dek_id == second.dek_id
    exchanged = shutil.copytree(out, tmp_path / "exchanged")
    with first.within(exchanged).open("r+b") as file:
        file.write(second.within(out).read_bytes()[: first.sealed_bytes])
    with pytest.raises(Exception, match="not the one that the manifest commits to"):
        readers_of(exchanged, manifest, result.deks)


def test_the_keyring_leaves_room_in_a_message_for_the_share(many):
    _, result = many
    keyring = Keyring.wrap(result.deks, bytes(32), manifest=Digest(bytes(32)), hub="h" * 100, epoch=1)
    deposit = ShareDeposit(
        Digest(bytes(32)), "approver", encode64(bytes(10_000)), encode64(keyring.to_bytes())
    )
    assert len(sign_message(deposit, deposit.grant, KEYS["owner"])) <= MAX_ENTRY


@pytest.mark.parametrize("name_length", [1, 100, NAME_BYTES])
@pytest.mark.parametrize("count", [1, 30, 150, 175, 200, 250])
def test_the_seal_statement_fits_into_the_log(many, count, name_length):
    _, result = many
    files = tuple(replace(file, path="n" * name_length) for file in result.manifest.files[:count])
    predicate = replace(result.manifest, files=files).predicate()
    statement = predicate.statement(Subject("m" * 1000, Digest(bytes(32))))
    assert len(Envelope.sign(statement, KEYS["owner"]).to_bytes()) <= MAX_ENTRY
    assert len(predicate.files) in ({count} if count <= 30 else {count, 0})


def test_the_manifest_of_the_largest_model_can_be_read(many):
    _, result = many
    name = '"' * NAME_BYTES  # JSON doubles it
    weights = Manifest("model", (Resource(name, Digest(bytes(32))),))
    single = replace(result.manifest, weights=weights, files=(replace(result.manifest.files[0], path=name),))
    assert len(single.to_bytes()) * MAX_FILES < LIMIT


def test_a_long_list_of_files_is_logged_by_digest_and_kept_by_the_owner(tmp_path):
    owner = Home(tmp_path / "owner")
    resources = tuple(Resource(f"{number:04}", Digest(bytes(32))) for number in range(1000))
    short = Manifest("model", resources[:100])
    long = Manifest("model", resources)
    assert manifest_for_log(owner, short) == short.to_predicate()

    logged = manifest_for_log(owner, long)
    assert logged.keys() == {"digest"}
    assert manifest_from_log(owner, logged) == long.to_predicate()
    with pytest.raises(InputError, match="not in this home"):
        manifest_from_log(Home(tmp_path / "other"), logged)


def test_the_limits_are_exact():
    check_limits(dict.fromkeys(map(str, range(MAX_FILES))))
    check_limits({"n" * 248: None})
    with pytest.raises(InputError, match="too many files"):
        check_limits(dict.fromkeys(map(str, range(MAX_FILES + 1))))
    with pytest.raises(InputError, match="name is too long"):
        check_limits({"n" * 249: None})


@pytest.mark.parametrize("fault", ["too many files", "too little room"])
def test_a_refusal_comes_before_any_hashing(tmp_path, monkeypatch, fault):
    def stages(name):
        assert name == "fetching", f"{name} began"
        return nullcontext(lambda *_: None)

    progress = Notes()
    progress.bytes_bar = stages

    model = write_shards(tmp_path / "model", llama())
    if fault == "too many files":
        monkeypatch.setattr("mythos.custody.seal.MAX_FILES", 3)
    else:
        monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=100_000))

    with settled() as estate, Party(estate.home, "owner") as owner:
        for mark in (False, True):
            with pytest.raises((InputError, MachineError), match=fault):
                sealing.seal(owner, model, tmp_path / "a/b", hub="host", mark=mark, stages=stages)
        with pytest.raises((InputError, MachineError), match=fault):
            fetch(Journal.of(estate.home, progress), str(model))
