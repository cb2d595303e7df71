"""Which files make a model, what they are called, and which of them a loader reads."""

import hashlib
import os

import pytest
from tests.weights.made import gguf
from tests.weights.test_contents import EIGHT, INDEX, POINTER, REST, SPLIT, folder, index, weights

from mythos.errors import FormatError, WeightsError
from mythos.units import Bytes, Digest
from mythos.weights import Manifest, Resource, check_names, identify, read_contents
from mythos.weights.adapter import Lineage
from mythos.weights.manifest import file_digest, model_files, model_name, read_stable
from mythos.weights.placeholders import refuse_page, refuse_unfinished


def test_a_file_in_nested_folders_is_named_by_its_whole_path(tmp_path):
    files = {"a/b/c/x": b"1", "a/b/x": b"22", "b/x": b"333", "x": b"4444"}

    manifest = identify(folder(tmp_path, files))

    assert manifest.resources == tuple(
        Resource(name, Digest.of(data), len(data)) for name, data in files.items()
    )
    assert manifest.root == Digest.of(b"".join(hashlib.sha256(data).digest() for data in files.values()))


def test_lock_files_are_left_out_everywhere_and_git_files_only_at_the_top(tmp_path):
    kept = {"w", "sub/.git/HEAD", "sub/.cache/huggingface/x"}
    left_out = {".git/HEAD", ".github/ci.yml", ".gitignore", "out.mythos-lock", "sub/out.mythos-lock"}

    files = dict(model_files(folder(tmp_path, dict.fromkeys(kept | left_out, b""))))

    assert files == {name: tmp_path / name for name in kept}


@pytest.mark.parametrize("name", ["blobs", "snapshots"])
def test_one_folder_of_a_caches_name_does_not_make_a_cache(tmp_path, name):
    assert list(dict(model_files(folder(tmp_path, {f"{name}/w": b""})))) == [f"{name}/w"]


@pytest.mark.parametrize(
    ("path", "name"),
    [
        ("models--org--small/snapshots/abc", "small"),
        ("org--small/snapshots/abc", "abc"),
        ("models--org--small/refs/abc", "abc"),
    ],
)
def test_only_a_snapshot_of_the_cache_is_named_after_its_repository(tmp_path, path, name):
    assert model_name(tmp_path / path) == name


@pytest.mark.parametrize("place", ["repository/other/abc", "repository/snapshots/abc"])
def test_a_link_to_a_folder_is_not_followed_even_into_the_blobs(tmp_path, place):
    folder(tmp_path, {"repository/blobs/folder/w": b"1", f"{place}/config.json": b"{}"})
    (tmp_path / place / "link").symlink_to(tmp_path / "repository/blobs/folder")

    with pytest.raises(WeightsError, match="a symlink"):
        identify(tmp_path / place)


def test_a_link_into_the_blobs_is_followed_only_from_a_snapshot(tmp_path):
    blob = folder(tmp_path, {"repository/blobs/0a": b"1"}) / "repository/blobs/0a"
    for place in ("snapshots", "other"):
        (tmp_path / "repository" / place / "abc").mkdir(parents=True)
        (tmp_path / "repository" / place / "abc/m.gguf").symlink_to(blob)

    manifest = identify(tmp_path / "repository/snapshots/abc/m.gguf")

    assert manifest == Manifest("m.gguf", (Resource("m.gguf", Digest.of(b"1"), Bytes(1)),))
    with pytest.raises(WeightsError, match="cannot read"):
        file_digest(tmp_path / "repository/other/abc/m.gguf")


def test_a_pipe_is_refused_without_waiting_for_a_writer(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with pytest.raises(WeightsError, match="not a plain file"):
        file_digest(tmp_path / "pipe")


@pytest.mark.parametrize(("data", "modified"), [(b"abcd", 2), (b"123", 1), (b"12345", 1)])
def test_a_file_whose_time_or_size_changes_while_it_is_read_is_refused(tmp_path, data, modified):
    path = folder(tmp_path, {"w": b"1234"}) / "w"
    os.utime(path, (1, 1))
    chunks = read_stable(path)
    assert bytes(next(chunks)) == b"1234"

    path.write_bytes(data)
    os.utime(path, (1, modified))

    with pytest.raises(WeightsError, match="changed while"):
        list(chunks)


def test_names_are_limited_in_bytes_and_in_number(monkeypatch):
    monkeypatch.setattr("mythos.weights.manifest.NAMES", 2)
    check_names(["é" * 512, "a..b/.c"])

    with pytest.raises(FormatError, match="too long"):
        check_names(["é" * 512 + "x"])
    with pytest.raises(FormatError, match="too many"):
        check_names("abc")


def test_a_manifest_has_a_size_only_if_every_file_has_one():
    empty = Resource("a", Digest.of(b""), Bytes(0))
    assert Manifest("m", (empty, Resource("b", Digest.of(b"b"), Bytes(3)))).size == 3
    assert Manifest("m", (empty, Resource("b", Digest.of(b"b")))).size is None


def test_a_predicate_with_another_root_another_hash_or_an_outside_name_is_refused():
    predicate = Manifest("m", (Resource("a", Digest.of(b"a")),)).to_predicate()
    [resource] = predicate["resources"]

    with pytest.raises(WeightsError, match="inconsistent"):
        Manifest.from_predicate("m", predicate, root=Digest.of(b"a"))
    for change in ({"algorithm": "blake3"}, {"name": "../a"}):
        with pytest.raises(FormatError):
            Manifest.from_predicate("m", predicate | {"resources": [resource | change]})


def test_a_lineage_is_stored_under_the_names_of_its_fields():
    base, data, settings = (Digest.of(word) for word in (b"base", b"data", b"settings"))
    stored = f'{{"base":"{base}","configuration":"{settings}","data":"{data}","name":"n"}}'.encode()

    assert Lineage("n", base, data, settings).to_bytes() == stored
    with pytest.raises(FormatError):
        Lineage.parse(stored.replace(b"sha256:", b"md5:"))


@pytest.mark.parametrize(
    ("files", "read"),
    [
        ({"model.safetensors": weights("w"), "sub/model.safetensors": weights("v")}, ["model.safetensors"]),
        ({"a/b/x.safetensors": weights("w"), "a/b/y.safetensors": weights("w"), f"a/b/{INDEX}": index(w="x.safetensors")}, ["a/b/x.safetensors"]),
        ({"a.bin.index.json": index(w="absent.bin"), INDEX: index(w="x.safetensors"), "x.safetensors": weights("w")}, ["x.safetensors"]),
        ({"m.bin.index.json": index(w="m.bin"), "m.bin": b"PK"}, []),
        ({"download": weights("w"), "README.md": b"<div align=center>"}, ["download"]),
    ],
)  # fmt: skip
def test_the_loader_reads_one_set_of_weights_in_a_folder(tmp_path, files, read):
    assert list(read_contents(folder(tmp_path, files)).headers) == read


@pytest.mark.parametrize(
    "files",
    [
        {"a/one.gguf": gguf([EIGHT], SPLIT), "b/two.gguf": gguf([EIGHT], REST)},
        {"one.gguf": gguf([EIGHT], SPLIT), "again.gguf": gguf([EIGHT], SPLIT)},
        {"a-00001-of-00001.safetensors": weights("w"), "a-00001-of-00002.safetensors": weights("v")},
        {f"{name}-of-00002.safetensors": weights(name) for name in ("a-00001", "a-00002", "b-00002")},
    ],
)
def test_the_parts_of_another_model_do_not_complete_one(tmp_path, files):
    with pytest.raises(WeightsError, match="incomplete"):
        read_contents(folder(tmp_path, files))


def test_contents_join_the_formats_metadata_and_tensors_of_all_files(tmp_path):
    files = {
        "a.safetensors": weights("w"),
        "b.gguf": gguf([("w", (8,), 0, 0)], [("k", 0, b"\7")]),
        "c.gguf": gguf([EIGHT]),
    }

    contents = read_contents(folder(tmp_path, files))

    assert contents.formats == ["gguf", "safetensors"]
    assert contents.metadata == {"GGUF.version": 3, "k": 7}
    assert (contents.tensors, contents.parameters) == (3, 20)


@pytest.mark.parametrize("suffix", [".aria2", ".crdownload", ".incomplete", ".part", ".partial"])
def test_the_marker_of_each_download_tool_is_known(tmp_path, suffix):
    refuse_unfinished(tmp_path / f"m{suffix}.gguf")
    with pytest.raises(WeightsError, match="unfinished"):
        refuse_unfinished(tmp_path / f"m.gguf{suffix}")


@pytest.mark.parametrize(
    ("data", "kind"), [(b"\xef\xbb\xbf<html><head>", "web page"), (POINTER[:43], "LFS pointer")]
)
def test_a_page_with_a_byte_order_mark_and_a_pointer_without_a_size_are_known(tmp_path, data, kind):
    with pytest.raises(WeightsError, match=kind):
        refuse_page(folder(tmp_path, {"m": data}) / "m")


def test_a_whole_cached_repository_is_refused_with_the_snapshot_to_give(tmp_path):
    with pytest.raises(WeightsError, match="whole repository") as refusal:
        identify(folder(tmp_path, {"blobs/a": b"", "snapshots/first/w": b""}))

    assert refusal.value.advice == f"Give {tmp_path}/snapshots/first."


@pytest.mark.parametrize(
    ("name", "found"), [("absent", "nothing"), ("link", "a symlink"), ("model", "a special file")]
)
def test_a_refusal_says_what_stands_in_a_models_place(tmp_path, name, found):
    (tmp_path / "model").mkdir()
    os.mkfifo(tmp_path / "model" / "pipe")
    (tmp_path / "link").symlink_to("model")

    with pytest.raises(WeightsError) as refusal:
        list(model_files(tmp_path / name))
    assert refusal.value.found == found


@pytest.mark.parametrize(
    "target", ["notes", "repository/blobs-old/0a", "other/blobs/0a", "repository/refs/main"]
)
def test_a_snapshots_link_must_end_in_its_own_or_the_shared_blobs(tmp_path, target):
    folder(tmp_path, {"blobs/0a": b"1", target: b"2"})
    snapshot = tmp_path / "repository/snapshots/abc"
    snapshot.mkdir(parents=True)
    (snapshot / "w").symlink_to(tmp_path / "blobs/0a")
    assert list(dict(model_files(snapshot))) == ["w"]

    (tmp_path / "blobs/0a").unlink()
    (tmp_path / "blobs/0a").symlink_to(tmp_path / target)

    with pytest.raises(WeightsError, match="a symlink"):
        identify(snapshot)
