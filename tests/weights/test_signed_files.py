"""How a model's files are compared with what a signature lists, once a library has verified it."""

import hashlib
import json
import os
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.weights.made import gguf

from mythos.errors import DigestError, InputError, WeightsError
from mythos.weights import identify, signature
from mythos.weights.signature import Signer, identify_signed

FILES = {"model.gguf": gguf([]), "a:b.txt": b"notes"}


def listing(files, method="files", hash_type="sha256", **more):
    resources = [
        SimpleNamespace(identifier=name, digest=SimpleNamespace(digest_hex=hashlib.sha256(data).hexdigest()))
        for name, data in files.items()
    ]
    serialization = {"method": method, "hash_type": hash_type, **more}
    return SimpleNamespace(serialization_type=serialization, resource_descriptors=lambda: resources)


@pytest.fixture
def check(tmp_path, monkeypatch):
    for name, data in {**FILES, "model.sig": b""}.items():
        (tmp_path / name).write_bytes(data)
    monkeypatch.setattr(signature, "extras", Mock())

    def check(signed, path=tmp_path, file=None, **options):
        monkeypatch.setattr(signature, "_verified", lambda *_: signed)
        return identify_signed(path, Signer("key", signature=file), **options)

    return check


@pytest.mark.parametrize(
    ("signed", "found"),
    [
        (FILES | {"a:b.txt": b"other"}, "changed: a:b.txt"),
        ({"a:b.txt": b"notes"}, "not signed: model.gguf"),
        (FILES | {".gitlab": b"", "sub/model.sig": b""}, "missing: .gitlab, sub/model.sig"),
    ],
)
def test_any_one_difference_is_refused(check, signed, found):
    with pytest.raises(DigestError) as refusal:
        check(listing(signed))
    assert refusal.value.found == found


def test_files_that_are_no_part_of_a_model_need_not_be_there_and_a_signature_need_not_sign_itself(
    check, tmp_path
):
    (own := tmp_path / "claims.txt").write_text("signature")
    signed = listing(FILES | {".git/HEAD": b"", ".gitignore": b"", ".cache/huggingface/x": b""})
    assert check(signed, file=own) == identify(tmp_path)


def test_a_single_file_has_its_signature_beside_it(check, tmp_path):
    file = tmp_path / "model.gguf"
    signed = listing({".": FILES["model.gguf"]})
    assert check(signed, file) == identify(file)

    (tmp_path / "model.sig").unlink()
    with pytest.raises(WeightsError, match="no signature"):
        check(signed, file)


def test_a_model_that_is_replaced_while_it_is_read_is_refused(check, tmp_path, monkeypatch):
    def identify_then_replace(path, progress):
        manifest = identify(path)
        (path / "new").write_bytes(b"other")
        (path / "new").replace(path / "a:b.txt")
        return manifest

    monkeypatch.setattr(signature, "identify", identify_then_replace)
    with pytest.raises(WeightsError, match="while it was read"):
        check(listing(FILES))


def test_shards_are_hashed_as_the_signer_did_and_every_one_must_agree(check, tmp_path, monkeypatch):
    shards = {"a:b.txt:0:5": b"notes", "model.gguf:0:64": b"first", "model.gguf:64:99": b"second"}
    method = {"method": "shards", "hash_type": "blake2b-sharded-64", "shard_size": 64}
    config = Mock(hash=lambda _: listing(shards, **method))
    monkeypatch.setattr(signature, "_library", lambda _: SimpleNamespace(Config=lambda: config))

    assert check(listing(shards, **method)) == identify(tmp_path)
    asked = config.use_shard_serialization.call_args.kwargs
    assert (asked["hashing_algorithm"], asked["shard_size"]) == ("blake2", 64)

    with pytest.raises(DigestError, match=r"changed: model\.gguf"):
        check(listing(shards | {"model.gguf:0:64": b"other"}, **method))


def test_a_signature_that_is_too_large_is_not_read(check, tmp_path):
    os.truncate(tmp_path / "model.sig", (256 << 20) + 1)

    with pytest.raises(WeightsError, match="no signature"):
        check(listing(FILES))


@pytest.mark.usefixtures("check")
def test_a_signer_without_an_issuer_must_be_a_file(tmp_path):
    with pytest.raises(InputError, match="needs --issuer"):
        identify_signed(tmp_path, Signer("maker@a.example"))


@pytest.mark.usefixtures("check")
def test_an_identity_is_verified_offline_and_must_have_signed_a_statement(tmp_path, monkeypatch, caplog):
    caplog.set_level("ERROR", "sigstore")  # so that the level is restored afterwards
    library = Mock(dsse_payload_to_manifest=lambda names: listing({name: FILES[name] for name in names}))
    library.policy.Identity = dict
    library.Bundle.from_json = bytes
    verify = library.Verifier.production.return_value.verify_dsse
    monkeypatch.setattr(signature, "import_module", lambda _: library)
    signer = Signer("maker@a.example", "https://issuer.example")
    payload = json.dumps(list(FILES)).encode()

    verify.return_value = ("application/vnd.in-toto+json", payload)
    assert identify_signed(tmp_path, signer) == identify(tmp_path)
    verify.assert_called_once_with(b"", {"identity": signer.name, "issuer": signer.issuer})
    library.Verifier.production.assert_called_once_with(offline=True)

    verify.return_value = ("text/plain", payload)
    with pytest.raises(WeightsError, match="not an in-toto statement"):
        identify_signed(tmp_path, signer)
