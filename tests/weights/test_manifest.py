"""The OMS manifest agrees with the specification's vectors and with the reference implementation."""

import base64
import json
import os
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from model_signing import hashing

from mythos.errors import FormatError, WeightsError
from mythos.units import Digest
from mythos.weights import Manifest, Resource, check_names, identify


def reference(path: Path) -> tuple[str, list[tuple[str, str]]]:
    found = hashing.Config().hash(path)
    pairs = [(d.identifier, d.digest.digest_hex) for d in found.resource_descriptors()]
    return str(Digest.of(b"".join(bytes.fromhex(digest) for _, digest in pairs))), pairs


def folder(tmp_path: Path, files: dict[str, bytes]) -> Path:
    model = tmp_path / "model"
    for name, data in files.items():
        (model / name).parent.mkdir(parents=True, exist_ok=True)
        (model / name).write_bytes(data)
    return model


@pytest.mark.attack("owner", "names a folder differently from the OMS reference tool", "both agree")
def test_a_folder_gets_the_same_digest_as_from_the_oms_reference_tool(tmp_path: Path) -> None:
    model = folder(
        tmp_path,
        {
            "a.txt": b"sorted after a/b by component, before it by byte",
            "a/b": b"1",
            "a-b": b"2",
            "config.json": b"",
            ".gitattributes": b"left out",
            ".git/HEAD": b"left out",
            "sub/.gitignore": b"kept: only the top folder's git files are left out",
            "日本語.txt": b"3",
        },
    )
    root, pairs = reference(model)
    mine = identify(model)
    assert str(mine.root) == root
    assert [(r.name, r.digest.hex) for r in mine.resources] == pairs
    assert mine.resources[0].name == "a/b"
    assert mine.size == sum(len(p.read_bytes()) for p in model.rglob("*") if p.is_file()) - 16


def test_the_same_model_has_one_name_after_every_download(tmp_path: Path) -> None:
    """`hf download --local-dir` leaves the time of the download beside the files."""
    plain = identify(folder(tmp_path / "plain", {"config.json": b"{}", ".cache/own": b"of the model"}))
    for time in (b"1700000000.1", b"1700000000.2"):
        note = {
            ".cache/huggingface/download/config.json.metadata": time,
            ".cache/huggingface/.gitignore": b"*",
        }
        model = folder(
            tmp_path / time.decode(), {"config.json": b"{}", ".cache/own": b"of the model", **note}
        )
        found = identify(model)
        assert (found.root, found.resources) == (plain.root, plain.resources)
        assert ".cache/huggingface" in found.to_predicate()["serialization"]["ignore_paths"]
        assert (
            Manifest.from_predicate(found.name, found.to_predicate()).to_predicate() == found.to_predicate()
        )
    assert ".cache/huggingface" not in plain.to_predicate()["serialization"]["ignore_paths"]


@pytest.mark.parametrize("name", [".msc", ".mdl", ".mv", "model.sig"])
def test_notes_of_other_tools_and_a_signature_change_no_name(tmp_path: Path, name: str) -> None:
    """ModelScope's `.msc` has other bytes after each download; `model.sig` is what the reference tool signs to."""
    plain = identify(folder(tmp_path / "plain", {"config.json": b"{}", f"sub/{name}": b"of the model"}))
    found = identify(
        folder(
            tmp_path / "noted", {"config.json": b"{}", f"sub/{name}": b"of the model", name: os.urandom(9)}
        )
    )
    assert (found.root, found.resources) == (plain.root, plain.resources)
    assert (found.left_out, plain.left_out) == ((name,), ())
    assert Manifest.from_predicate(found.name, found.to_predicate()).to_predicate() == found.to_predicate()


def test_a_manifest_in_the_order_of_the_specifications_text_is_read() -> None:
    """By code point of the whole name, where the reference tool goes by path components."""
    names = ("a-b/x", "a.txt", "a/x")
    resources = tuple(Resource(name, Digest.of(name.encode())) for name in names)
    manifest = Manifest("m", resources)
    assert manifest.root == Digest.of(b"".join(r.digest.value for r in resources))
    assert Manifest.from_predicate("m", manifest.to_predicate(), root=manifest.root) == manifest
    assert Manifest("m", (resources[2], *resources[:2])).root != manifest.root
    with pytest.raises(FormatError, match="not sorted"):
        Manifest("m", (resources[1], resources[0], resources[2]))


def test_a_file_and_a_folder_with_only_it_have_one_root(tmp_path: Path) -> None:
    model = folder(tmp_path, {"weights.gguf": os.urandom(9 << 20)})
    single = identify(model / "weights.gguf")
    assert single.root == identify(model).root
    assert str(single.root) == reference(model / "weights.gguf")[0]
    assert single.resources[0].name == "weights.gguf"


def test_progress_ends_at_the_whole(tmp_path: Path) -> None:
    model = folder(tmp_path, {"a": bytes(5 << 20), "b": b"x"})
    seen: list[tuple[int, int]] = []
    identify(model, progress=lambda done, total: seen.append((done, total)))
    assert seen[-1] == ((5 << 20) + 1, (5 << 20) + 1)
    assert seen == sorted(seen)


@pytest.mark.parametrize("name", ["certificate", "key", "sigstore"])
def test_reads_the_specification_vectors(vectors: Path, name: str) -> None:
    bundle = json.loads(
        (vectors / "model-signing" / f"test-vectors/v1.0/valid/{name}.bundle.json").read_text()
    )
    statement = json.loads(base64.b64decode(bundle["dsseEnvelope"]["payload"]))
    subject = statement["subject"][0]
    root = Digest.parse("sha256:" + subject["digest"]["sha256"])
    manifest = Manifest.from_predicate(subject["name"], statement["predicate"], root=root)
    assert manifest.root == root
    other = Digest(bytes(32))
    with pytest.raises(WeightsError, match="inconsistent"):
        Manifest.from_predicate(subject["name"], statement["predicate"], root=other)


def test_predicate_follows_the_specification_schema(vectors: Path, tmp_path: Path) -> None:
    import jsonschema

    schema = json.loads((vectors / "model-signing" / "schemas/v1.0/predicate.schema.json").read_text())
    manifest = identify(folder(tmp_path, {"a": b"1", "b/c": b"2"}))
    jsonschema.validate(manifest.to_predicate(), schema)
    again = Manifest.from_predicate(manifest.name, manifest.to_predicate(), root=manifest.root)
    assert again.to_predicate() == manifest.to_predicate()


@pytest.mark.parametrize(
    "names",
    [
        ["/etc/passwd"],
        ["../up"],
        ["a/../b"],
        ["a//b"],
        ["./a"],
        [""],
        ["a\\b"],
        ["a\nb"],
        ["a\x00"],
        ["Weights", "weights"],
        ["stra\u00dfe", "STRASSE"],
        ["e\u0301"],
        ["x" * 1025],
        ["\udcff"],
        ["same", "same"],
    ],
)
def test_refuses_names_that_mean_two_things(names: list[str]) -> None:
    with pytest.raises(FormatError):
        check_names(names)


def test_refuses_what_is_not_a_plain_file(tmp_path: Path) -> None:
    model = folder(tmp_path, {"a": b"1"})
    (model / "link").symlink_to(model / "a")
    with pytest.raises(WeightsError, match="neither a plain file"):
        identify(model)
    (model / "link").unlink()
    os.mkfifo(model / "pipe")
    with pytest.raises(WeightsError, match="neither a plain file"):
        identify(model)
    (model / "pipe").unlink()
    (tmp_path / "alias").symlink_to(model)
    with pytest.raises(WeightsError, match="symlink"):
        identify(tmp_path / "alias")
    with pytest.raises(WeightsError, match="found nothing"):
        identify(tmp_path / "absent")
    (tmp_path / "empty").mkdir()
    with pytest.raises(WeightsError, match="without files"):
        identify(tmp_path / "empty")


@pytest.mark.attack("carrier", "names two files so that one system takes them for one", "format")
def test_file_names_that_differ_only_in_case_are_refused(tmp_path: Path) -> None:
    with pytest.raises(FormatError, match="would collide"):
        identify(folder(tmp_path, {"Config.json": b"1", "config.json": b"2"}))


def test_refuses_a_file_that_grows_while_read(tmp_path: Path) -> None:
    model = folder(tmp_path, {"a": bytes(9 << 20)})

    def grow(done: int, total: int) -> None:
        with open(model / "a", "ab") as file:
            file.write(b"x")

    with pytest.raises(WeightsError, match="changed while"):
        identify(model, progress=grow)


def test_refuses_manifests_out_of_order_or_of_another_kind() -> None:
    a, b = Resource("a", Digest(bytes(32))), Resource("b", Digest(bytes(32)))
    with pytest.raises(FormatError, match="not sorted"):
        Manifest("m", (b, a))
    good = Manifest("m", (a, b)).to_predicate()
    for change in ({"method": "shards"}, {"hash_type": "blake3"}, {"allow_symlinks": True}):
        bad = {**good, "serialization": {**good["serialization"], **change}}
        with pytest.raises(FormatError):
            Manifest.from_predicate("m", bad)
    for bad in ([], {}, {"resources": []}, {**good, "resources": [{"name": "a"}]}, {**good, "resources": 7}):
        with pytest.raises(FormatError):
            Manifest.from_predicate("m", bad)


@given(st.lists(st.tuples(st.from_regex(r"[a-c.\-]{1,3}(/[a-c.\-]{1,3}){0,2}", fullmatch=True), st.binary())))
def test_any_accepted_manifest_round_trips(files: list[tuple[str, bytes]]) -> None:
    resources = sorted(
        (Resource(name, Digest.of(data)) for name, data in dict(files).items()),
        key=lambda r: r.name.split("/"),
    )
    try:
        manifest = Manifest("m", tuple(resources))
    except (FormatError, WeightsError):
        return
    parsed = Manifest.from_predicate("m", json.loads(json.dumps(manifest.to_predicate())))
    assert parsed == manifest
