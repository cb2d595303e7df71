"""A copy differs from its original a little, in every number type, and always in the same way."""

import contextlib
import os
import tracemalloc

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.marks.attacks import load, save
from tests.marks.models import llama, write_quantised

from mythos.custody.plaintext import FilePass
from mythos.errors import InputError, WeightsError
from mythos.marks.carriers import MARKABLE
from mythos.marks.code import Code
from mythos.marks.detect import find_marks, open_suspect
from mythos.marks.embed import marked_files, write_copy
from mythos.marks.matrices import BLOCK_BYTES, FP8
from mythos.marks.original import Original
from mythos.units import Digest
from mythos.weights import read_header
from mythos.weights.gguf import BLOCKS

CODE = Code(bytes(32), Digest(bytes(32)))


def marked(path):
    write_copy(Original.open(path), CODE, "a", path.with_name("copy"))
    return path.with_name("copy")


@pytest.mark.parametrize("dtype", [dtype for dtype in MARKABLE if dtype != FP8])
def test_every_type_carries_a_small_mark(tmp_path, dtype):
    path = write_quantised(
        tmp_path / "model", {"w": np.random.default_rng(0).normal(size=(256, 1024))}, dtype
    )
    copy = marked(path)
    assert read_header(copy) == read_header(path)
    assert 0.001 < (load(copy)["w"] - load(path)["w"]).std() < 0.002
    assert find_marks(open_suspect(copy), Original.open(path), CODE, ["a", "b"]).hubs == ["a"]


@pytest.mark.parametrize(("dtype", "digest"), [("BF16", "afd2bc4e62d48d11"), ("Q8_0", "e93710cf8fd34b85")])
def test_copies_that_were_sealed_can_still_be_regenerated(tmp_path, dtype, digest):
    values = (np.arange(1 << 15) * 7919 % 255 - 127).reshape(128, -1) / 128
    values[:, ::32] = 127 / 128  # so that quantising rounds nothing
    copy = marked(write_quantised(tmp_path / "model", {"w": values}, dtype))
    assert Digest.of(copy.read_bytes()).hex[:16] == digest


def test_zeros_extremes_norms_and_embeddings_stay(tmp_path):
    model = llama() | {"edge": np.tile([0, 65504, -65504, np.inf], (64, 16))}
    path = save(tmp_path / "model", model, "F16")
    before, after = load(path), load(marked(path))
    assert np.array_equal(before["edge"] == 0, after["edge"] == 0)
    for name in llama():
        assert np.array_equal(before[name], after[name]) == ("proj" not in name)


def test_originals_that_cannot_be_marked(tmp_path):
    (tmp_path / "model.bin").write_bytes(b"pickle")
    with pytest.raises(InputError, match="no weights that can be marked"):
        Original.open(tmp_path)
    with pytest.raises(InputError, match="too small"):
        Original.open(save(tmp_path / "small", {"w": np.ones((16, 16))}))
    packed = save(tmp_path / "packed", {"w": np.ones((128, 128), "i4")}, "I32")
    with pytest.raises(InputError, match="type that cannot be marked"):
        Original.open(packed)
    with pytest.raises(InputError, match="packed"):
        open_suspect(packed)
    with pytest.raises(InputError, match="more than one model"):
        Original.open(tmp_path)


def test_an_original_that_changes_after_hashing(tmp_path):
    original = Original.open(save(tmp_path / "model", llama(layers=1)))
    os.utime(original.path, (1, 1))
    with pytest.raises(WeightsError, match="changed while"):
        write_copy(original, CODE, "a", tmp_path / "copy")


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return Original.open(save(tmp_path_factory.mktemp("original") / "model", llama(32, 1, 64)))


@settings(max_examples=40)
@given(
    st.sampled_from([kind for kind in BLOCKS if BLOCKS[kind][0] in {*BLOCK_BYTES, *MARKABLE}]),
    st.integers(0, 99),
)
def test_random_bytes_of_any_type_name_nobody(original, kind, seed):
    name = "blk.0.attn_q.weight"
    path = write_quantised(original.path.with_name("junk"), {name: np.ones((32, 256))}, "F32")
    header = bytearray(path.read_bytes()[: read_header(path).data])
    header[header.index(name.encode()) + len(name) + 20] = kind
    path.write_bytes(header + np.random.default_rng(seed).bytes(4 * 32 * 256))
    suspect = open_suspect(path)
    with contextlib.suppress(InputError):
        assert find_marks(suspect, original, CODE, ["a"]).hubs == []


def test_memory_follows_the_largest_matrix_not_the_model(tmp_path):
    def peak(layers):
        original = Original.open(save(tmp_path / "model", llama(256, layers, 1024), "BF16"))
        write_copy(original, CODE, "a", tmp_path / "copy")
        tracemalloc.start()
        try:
            hash_in_one_thread = FilePass(marked_files(original, CODE, "a")["model"], 1 << 20)
            assert sum(hash_in_one_thread.run()) == original.files["model"].size
            assert find_marks(open_suspect(tmp_path / "copy"), original, CODE, ["a"]).hubs == ["a"]
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak(10) < 1.3 * peak(1)
