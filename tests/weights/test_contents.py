"""What a model's folder is said to hold: the weights that a loader reads, each once, or that some are missing."""

import json
import struct
from pathlib import Path

import pytest

from mythos.errors import FormatError, WeightsError
from mythos.weights import read_contents

from .made import gguf, safetensors


def weights(*names: str, dtype: str = "BF16") -> bytes:
    """Four numbers in every tensor."""
    at = {name: [8 * i, 8 * i + 8] for i, name in enumerate(names)}
    header = {name: {"dtype": dtype, "shape": [2, 2], "data_offsets": ends} for name, ends in at.items()}
    return safetensors(header, 8 * len(names))


def index(**parts: str) -> bytes:
    return json.dumps({"metadata": {}, "weight_map": parts}).encode()


def folder(path: Path, files: dict[str, bytes]) -> Path:
    for name, data in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(data)
    return path


POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"0" * 64 + b"\nsize 4976698672\n"
ONE, TWO = "model-00001-of-00002.safetensors", "model-00002-of-00002.safetensors"
INDEX = "model.safetensors.index.json"
SPLIT = [("split.no", 2, struct.pack("<H", 0)), ("split.count", 2, struct.pack("<H", 2))]
REST = [("split.no", 2, struct.pack("<H", 1)), ("split.count", 2, struct.pack("<H", 2))]
EIGHT = ("blk.0.w", (8,), 0, 0)


@pytest.mark.parametrize(
    ("files", "parameters"),
    [
        ({"model.safetensors": weights("w")}, 4),
        ({"model.safetensors": weights("w"), "consolidated.safetensors": weights("layers.w")}, 4),
        ({ONE: weights("w"), TWO: weights("v", "u"), INDEX: index(w=ONE, v=TWO, u=TWO)}, 12),
        ({ONE: weights("w"), TWO: weights("v"), INDEX: index(w=ONE, v=TWO), "original/model.safetensors": weights("x")}, 8),
        ({ONE: weights("w"), TWO: weights("v")}, 8),
        ({"model.safetensors": weights("w"), "pytorch_model.bin.index.json": index(w="pytorch_model-00001-of-00002.bin")}, 4),
        ({"unet/model.safetensors": weights("w"), "text/model.safetensors": weights("w"), "unet/model.fp16.safetensors": weights("w")}, 8),
        ({"consolidated.safetensors": weights("layers.w"), "params.json": b"{}"}, 4),
        ({"m.F32.gguf": gguf([EIGHT]), "m.F16.gguf": gguf([("blk.0.w", (8,), 1, 0)])}, 8),
        ({"Q4/m.gguf": gguf([EIGHT]), "Q8/m.gguf": gguf([EIGHT]), "mmproj.gguf": gguf([("v.w", (4,), 0, 0)])}, 12),
        ({"m-00001-of-00002.gguf": gguf([EIGHT], SPLIT), "m-00002-of-00002.gguf": gguf([("blk.1.w", (8,), 0, 0)], REST)}, 16),
        ({"pytorch_model.bin": b"PK\3\4"}, 0),
    ],
)  # fmt: skip
def test_weights_are_counted_as_the_loader_reads_them(
    tmp_path: Path, files: dict[str, bytes], parameters: int
) -> None:
    contents = read_contents(folder(tmp_path, {"config.json": b"{}", **files}))
    assert contents.parameters == parameters


@pytest.mark.parametrize(
    ("files", "said"),
    [
        ({ONE: weights("w"), INDEX: index(w=ONE, v=TWO)}, TWO),
        ({INDEX: index(w=ONE, v=TWO)}, f"{ONE} and 1 more"),
        ({ONE: weights("w")}, TWO),
        ({TWO: weights("w")}, ONE),
        ({"pytorch_model.bin.index.json": index(w="pytorch_model-00001-of-00001.bin")}, "pytorch_model-00001"),
        ({"m-00001-of-00002.gguf": gguf([EIGHT], SPLIT)}, "m-00002-of-00002.gguf"),
        ({"renamed.gguf": gguf([EIGHT], SPLIT)}, "2 parts, as renamed.gguf says"),
        ({"model.safetensors": POINTER}, "model.safetensors is a Git LFS pointer to 4,976,698,672 bytes"),
        ({"model.safetensors": weights("w"), "tokenizer.json": POINTER}, "tokenizer.json is a Git LFS pointer"),
        ({"pytorch_model.bin": POINTER}, "pytorch_model.bin is a Git LFS pointer"),
        ({"model.safetensors": b"<!DOCTYPE html>\n<html><title>Sign in"}, "model.safetensors is a web page"),
        ({"m.gguf": b"\n <html lang=en>"}, "m.gguf is a web page"),
        ({"model.safetensors": weights("w"), "tokenizer.json": b"<!DOCTYPE html>504 Gateway"}, "tokenizer.json is a web"),
        ({"model.safetensors": weights("w"), "model.safetensors.aria2": b"\0\1"}, "aria2 belongs to an unfinished download"),
        ({"pytorch_model.bin": b"<?xml version='1.0'?><Error>"}, "pytorch_model.bin is a web page"),
        ({"m.gguf": b"Invalid username or password."}, "m.gguf is not GGUF"),
        ({"model.safetensors": b'{"error":"Repository not found"}'}, "the header length is impossible"),
        ({"model.safetensors": weights("w")[:-1]}, "model.safetensors is cut short"),
        ({"m.gguf": gguf([EIGHT], data=31)}, "m.gguf is cut short"),
        ({"m.gguf": b""}, "m.gguf"),
    ],
)  # fmt: skip
def test_what_is_not_a_whole_model_is_refused_and_the_file_named(
    tmp_path: Path, files: dict[str, bytes], said: str
) -> None:
    with pytest.raises((WeightsError, FormatError)) as caught:
        read_contents(folder(tmp_path, {"config.json": b"{}", **files}))
    assert said in str(caught.value)


@pytest.mark.parametrize("name", ["download", "m.bin", "m.gguf"])
def test_a_single_file_is_taken_for_weights_whatever_its_name(tmp_path: Path, name: str) -> None:
    with pytest.raises(WeightsError, match="web page"):
        read_contents(folder(tmp_path, {name: b"<html><head>"}) / name)
    with pytest.raises(WeightsError, match="LFS pointer"):
        read_contents(folder(tmp_path, {name: POINTER}) / name)


def test_one_part_alone_is_no_model(tmp_path: Path) -> None:
    whole = folder(tmp_path, {ONE: weights("w"), TWO: weights("v")})
    with pytest.raises(WeightsError, match="give the folder that contains all parts"):
        read_contents(whole / ONE)


@pytest.mark.parametrize(
    "data", [b"[]", b"{", index(w="x")[:-1], b'{"weight_map": []}', b'{"weight_map": {"w": 1}}']
)
def test_an_index_that_is_none_is_refused(tmp_path: Path, data: bytes) -> None:
    with pytest.raises(FormatError, match=r"index\.json"):
        read_contents(folder(tmp_path, {INDEX: data}))


def test_an_index_reaches_no_file_outside_the_model(tmp_path: Path) -> None:
    folder(tmp_path, {"secret.safetensors": weights("w"), f"m/{INDEX}": index(w="../secret.safetensors")})
    with pytest.raises(WeightsError, match="incomplete"):
        read_contents(tmp_path / "m")


@pytest.mark.parametrize(("count", "more"), [(2, ""), (3, " and 1 more")])
def test_an_incomplete_model_names_its_first_missing_part_and_counts_the_rest(tmp_path, count, more):
    with pytest.raises(WeightsError) as refusal:
        read_contents(folder(tmp_path, {f"model-00001-of-0000{count}.safetensors": weights("w")}))

    assert refusal.value.expected.startswith(f"model-00002-of-0000{count}.safetensors{more}: ")
    assert refusal.value.found == "1 of them"


CONSOLIDATED = "consolidated-00001-of-00001.safetensors"
TWO_INDICES = {INDEX: index(w=ONE, v=TWO), "consolidated.safetensors.index.json": index(u=CONSOLIDATED)}


@pytest.mark.parametrize(
    ("present", "read"),
    [
        ([ONE, TWO], [ONE, TWO]),
        ([CONSOLIDATED], [CONSOLIDATED]),
        ([CONSOLIDATED, ONE, TWO], [CONSOLIDATED]),  # watermarks that were sealed depend on this choice
    ],
)
def test_of_two_indexed_sets_of_weights_either_may_be_left_out(tmp_path, present, read):
    files = TWO_INDICES | {name: weights(name) for name in present}
    assert list(read_contents(folder(tmp_path, files)).headers) == read


@pytest.mark.parametrize(("present", "missing"), [([CONSOLIDATED, ONE], TWO), ([], CONSOLIDATED)])
def test_two_indexed_sets_are_incomplete_if_one_is_half_there_or_neither_is(tmp_path, present, missing):
    files = TWO_INDICES | {name: weights(name) for name in present}
    with pytest.raises(WeightsError, match=f"incomplete.*{missing}"):
        read_contents(folder(tmp_path, files))
