"""The owner's secret, the records of marked copies, and what the log says about a copy."""

import hashlib
from dataclasses import replace

import pytest

from mythos.errors import FormatError, InputError
from mythos.evidence.predicates import Derivation, ModelIdentity
from mythos.evidence.predicates.weights import Parent
from mythos.evidence.statement import Subject
from mythos.marks.code import Code
from mythos.marks.registry import Copy, Registry, key_id
from mythos.marks.statements import statements_about
from mythos.units import Digest, Instant
from mythos.weights import Manifest, Resource

ORIGINAL, TENSORS, FINGERPRINT, OTHER = (Digest.of(bytes([number])) for number in range(4))
NOW = Instant.parse("2026-01-02T03:04:05Z")
MANIFEST = Manifest("m", (Resource("m", OTHER),)).to_predicate()


@pytest.fixture
def registry(tmp_path):
    registry = Registry(tmp_path)
    registry.prepare()
    return registry


def record(registry, hub="tokyo", name="m", fingerprint=FINGERPRINT, original=ORIGINAL):
    key = key_id(registry.code(TENSORS))
    copy = Copy(hub, name, Digest.of(f"{name}@{hub}".encode()), original, TENSORS, key, drafts=True)
    registry.add(copy, fingerprint)
    return copy


def test_the_secret_is_made_once_and_only_its_owner_reads_it(registry, tmp_path):
    code = registry.code(TENSORS)
    (tmp_path / "marks/run/plain").mkdir(parents=True)

    registry.prepare()

    assert registry.code(OTHER) == Code(code.secret, OTHER)
    assert len(code.secret) == 32
    assert (tmp_path / "marks/secret").stat().st_mode & 0o077 == 0
    assert not (tmp_path / "marks/run").exists()
    assert key_id(code).value == hashlib.sha256(b"mythos-mark-v1" + code.secret).digest()


def test_a_lost_secret_is_not_replaced_while_there_are_copies(registry, tmp_path):
    record(registry)
    (tmp_path / "marks/secret").unlink()

    registry.prepare()

    with pytest.raises(InputError, match="no secret"):
        registry.code(TENSORS)


@pytest.mark.parametrize("length", [31, 33])
def test_a_secret_of_another_length_is_refused(registry, tmp_path, length):
    (tmp_path / "marks/secret").write_bytes(bytes(length))
    with pytest.raises(FormatError, match="not the secret"):
        registry.code(TENSORS)


def test_one_copy_under_another_secret_makes_the_secret_wrong(registry):
    copy = record(registry)
    registry.add(replace(copy, weights=OTHER, key=OTHER), FINGERPRINT)
    with pytest.raises(FormatError, match="not the secret"):
        registry.code(TENSORS)


def test_copies_are_listed_by_model_and_hub_and_found_by_their_originals_fingerprint(registry):
    third = record(registry, "berlin", "z", OTHER, original=OTHER)
    second = record(registry, "tokyo")
    first = record(registry, "osaka")

    assert registry.copies() == [first, second, third]
    assert registry.copies_from(FINGERPRINT) == [first, second]
    assert registry.copies_from(OTHER) == [third]
    assert registry.copies_from(TENSORS) == []


def test_a_damaged_record_is_named_and_not_passed_over(registry, tmp_path):
    copy = record(registry)
    (tmp_path / "marks" / f"{copy.weights.hex}.json").write_bytes(b"{}")
    with pytest.raises(FormatError, match=copy.weights.hex):
        registry.copies()


def identity(name, weights):
    manifest = Manifest(name, (Resource("m", weights),)).to_predicate()
    predicate = ModelIdentity(name, "1", manifest, "gguf", "MIT", None, None, None, NOW.plus(-60))
    return predicate.statement(Subject(name, weights))


def test_a_copy_of_an_unidentified_model_gets_a_derivation_alone(registry):
    copy = record(registry)

    [statement] = statements_about(copy, MANIFEST, [identity("other", OTHER)], NOW)

    derivation = Derivation.of(statement)
    assert list(statement.subjects) == [Subject("m", copy.weights)]
    assert (derivation.kind, derivation.parents, derivation.derived_at) == (
        "mark",
        (Parent(ORIGINAL, "original"),),
        NOW,
    )
    assert "hub tokyo (mythos-mark-v1)" in derivation.description


def test_a_copy_inherits_the_latest_identity_of_its_original_under_a_name_of_its_own(registry):
    copy = record(registry)
    log = [identity("old", ORIGINAL), identity("new", ORIGINAL), identity("other", OTHER)]

    derivation, own = statements_about(copy, MANIFEST, log, NOW)

    assert list(derivation.subjects) == [Subject("new", copy.weights)]
    assert list(own.subjects) == [Subject("new@tokyo", copy.weights)]
    assert ModelIdentity.of(own) == ModelIdentity(
        "new@tokyo", "1", MANIFEST, "gguf", "MIT", None, None, None, NOW
    )
