"""Marks in block-wise FP8, laid out as DeepSeek-V3's and Qwen3's checkpoints are."""

import json

import numpy as np
import pytest
from tests.marks.attacks import add_noise, load, prune, quantise, save
from tests.marks.models import as_llama_cpp, llama, write_quantised
from tests.marks.test_attacks import Case

from mythos.marks.matrices import to_floats
from mythos.marks.original import Original
from mythos.units import Digest

LEVELS = to_floats(np.arange(127, dtype=np.uint8), "F8_E4M3")


def write(path, tensors):
    header, at = {}, 0
    for name, values in tensors.items():
        kind = "F32" if values.dtype == np.float32 else "F8_E8M0" if "scale" in name else "F8_E4M3"
        header[name] = {"dtype": kind, "shape": values.shape, "data_offsets": [at, at := at + values.nbytes]}
    text = json.dumps(header).encode()
    path.write_bytes(len(text).to_bytes(8, "little") + text + b"".join(v.tobytes() for v in tensors.values()))


def write_fp8(folder, model, block=(128, 128), suffix=".weight_scale_inv"):
    """Quantise the layers' matrices; their scales go into another shard."""
    weights, scales = dict(model), {}
    for name, values in ((name, values) for name, values in model.items() if "proj" in name):
        starts = [np.arange(0, length, step) for length, step in zip(values.shape[-2:], block, strict=True)]
        grid = np.maximum.reduceat(np.maximum.reduceat(np.abs(values), starts[0], -2), starts[1], -1) / 448
        stored = grid = grid.astype(np.float32)
        if suffix == ".scale":  # a power of two
            stored = (np.ceil(np.log2(grid)) + 127).astype(np.uint8)
            grid = 2.0 ** (stored - 127.0)
        spread = grid.repeat(block[0], -2).repeat(block[1], -1)[..., : values.shape[-2], : values.shape[-1]]
        codes = np.searchsorted((LEVELS[1:] + LEVELS[:-1]) / 2, np.abs(values / spread)) | (values < 0) << 7
        weights[name], scales[name.removesuffix(".weight") + suffix] = codes.astype(np.uint8), stored
    folder.mkdir()
    files = {"model-00001-of-00002.safetensors": weights, "model-00002-of-00002.safetensors": scales}
    for file, tensors in files.items():
        write(folder / file, tensors)
    index = {"weight_map": {name: file for file, tensors in files.items() for name in tensors}}
    (folder / "model.safetensors.index.json").write_text(json.dumps(index))
    (folder / "config.json").write_text("{}")
    return folder


def uneven(model):
    """Give each block a size of its own, which no factors for rows and columns undo."""
    random = np.random.default_rng(1)
    for name, values in model.items():
        if "proj" in name:
            sizes = random.uniform(0.5, 2, (4, 4)).repeat(128, 0).repeat(128, 1)
            values *= sizes[: len(values), : values.shape[1]]
    return model


def weights_of(path):
    return {name: values for name, values in load(path).items() if "scale" not in name}


@pytest.fixture(scope="module")
def case(tmp_path_factory):
    return Case(write_fp8(tmp_path_factory.mktemp("fp8") / "model", uneven(llama(256, 1, 512))))


@pytest.mark.parametrize(
    ("shape", "block", "suffix"),
    [
        ((576, 200), (128, 128), ".weight_scale_inv"),
        ((3, 192, 256), (128, 128), ".weight_scale_inv"),
        ((256, 300), (1, 300), ".weight_scale"),
        ((256, 300), (256, 300), ".weight_scale"),
        ((256, 1024), (1, 32), ".scale"),
    ],
)
def test_a_copy_moves_few_weights_by_one_step_and_no_scale(tmp_path, shape, block, suffix):
    random = np.random.default_rng(0)
    values = random.normal(size=shape) * random.uniform(0.5, 2, (shape[-2], 1))
    made = Case(write_fp8(tmp_path / "model", {"up_proj.weight": values}, block, suffix))
    before, after = (
        np.concatenate([*weights_of(path).values()]) for path in (made.original.path, made.copy())
    )
    assert (before - values.reshape(before.shape)).std() < 0.03 * values.std()
    assert 0.001 < (after - before).std() / before.std() < 0.005
    assert np.allclose(after, before, rtol=0.13, atol=1e-3)
    scales = "model-00002-of-00002.safetensors"
    assert (made.copy() / scales).read_bytes() == (made.original.path / scales).read_bytes()
    assert made.trace(made.copy()).hubs == ["a"]


def test_scales_that_are_stored_as_bytes_are_read_as_exponents(tmp_path):
    model = uneven(llama(256, 1, 512))
    typed = write_fp8(tmp_path / "typed", model, (1, 32), ".scale")
    as_bytes = write_fp8(tmp_path / "bytes", model, (1, 32), ".scale")
    scales = as_bytes / "model-00002-of-00002.safetensors"
    scales.write_bytes(scales.read_bytes().replace(b'"F8_E8M0"', b'"U8"     '))

    expected = weights_of(typed)
    marked = Original.open(as_bytes).marked
    assert len(marked) == 7
    for matrix in marked:
        assert np.array_equal(matrix.read(), expected[matrix.name])


def test_copies_that_were_sealed_can_still_be_regenerated(tmp_path):
    write(tmp_path / "model", {"w": (np.arange(1 << 16) * 7919 % 127).astype(np.uint8).reshape(256, -1)})
    assert Digest.of(Case(tmp_path / "model").copy().read_bytes()).hex[:16] == "8469cb074ba1e693"


LEAKS = {
    "FP8 again": write_fp8,
    "FP8 by rows": lambda path, model: write_fp8(path, model, (1, 512), ".weight_scale"),
    "BF16": lambda path, model: save(path, model, "BF16"),
    "4 bits": lambda path, model: save(path, quantise(model, 4)),
    "pruned": lambda path, model: save(path, prune(model, 0.5)),
    "noise": lambda path, model: save(path, add_noise(model, 0.1)),
    **{
        kind: lambda path, model, kind=kind: write_quantised(path, as_llama_cpp(model), kind)
        for kind in ("Q8_0", "Q4_K", "Q4_0", "Q3_K")
    },
}


@pytest.mark.parametrize("leak", LEAKS)
def test_a_copy_that_is_quantised_again_names_its_hub_alone(case, tmp_path, leak):
    for source, hubs in ((case.copy("c"), ["c"]), (case.original.path, [])):
        path = tmp_path / str(len(hubs))
        LEAKS[leak](path, weights_of(source))
        assert case.trace(path).hubs == hubs


def test_three_copies_that_are_averaged_name_all_three(case):
    copies = [weights_of(case.copy(hub)) for hub in "abc"]
    averaged = {name: sum(copy[name] for copy in copies) / 3 for name in copies[0]}
    assert sorted(case.trace(quantise(averaged, 8)).hubs) == ["a", "b", "c"]
