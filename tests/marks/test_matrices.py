"""Tensors as matrices: their kinds, bands, stacks, scales, number types and carriers."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from tests.marks.attacks import save
from tests.marks.test_fp8 import write

from mythos.errors import WeightsError
from mythos.marks.carriers import band_around, carrier_numbers, carriers_of
from mythos.marks.code import Code, Pattern
from mythos.marks.matrices import Matrix, matrices_in, matrices_of, to_floats, to_raw
from mythos.units import Digest
from mythos.weights import Header, Tensor

CODE = Code(bytes(32), Digest(bytes(32)))


def matrix(name="w", dtype="F32", rows=16, columns=16, row_bytes=64):
    return Matrix(Path("m"), name, dtype, rows, columns, 1000, rows * row_bytes)


def test_only_the_matrices_of_layers_are_projections():
    layers = ["mlp.gate_proj.weight", "blk.0.attn_output.weight", "blk.0.ffn_gate.weight"]
    others = "token_embd.weight wpe.weight lm_head.weight output.weight router.weight ffn_gate_inp mlp.gate.weight conv1d".split()

    assert [name for name in layers + others if matrix(name).is_projection] == layers
    assert not matrix(rows=15).is_projection
    assert not matrix(columns=15).is_projection


def test_an_expert_has_the_name_of_its_place_in_a_gguf_stack():
    assert matrix("model.layers.3.mlp.experts.7.up_proj.weight").common_name == "blk.3.ffn_up_exps.weight[7]"


def test_a_band_of_a_band_knows_its_place_in_the_matrix():
    band = matrix().band(4, 12).band(1, 3)
    assert (band.first_row, band.rows, band.offset, band.size) == (5, 2, 1000 + 5 * 64, 128)


@pytest.mark.parametrize(
    ("columns", "asked", "rows"),
    [
        (64, (3, 5), (3, 5)),
        (16, (5, 6), (4, 8)),
        (48, (4, 8), (4, 8)),
        (16, (13, 99), (12, 16)),
        (24, (7, 9), (0, 16)),
    ],
)
def test_a_band_is_widened_to_whole_groups_of_64_weights(columns, asked, rows):
    band = band_around(matrix(columns=columns), *asked)
    assert (band.first_row, band.first_row + band.rows) == rows


@pytest.mark.parametrize(
    ("dtype", "row_bytes", "in_a_row"), [("BF16", 256, 16), ("F8_E4M3", 128, 2), ("Q8_0", 136, 4)]
)
def test_a_band_continues_the_count_of_carriers(dtype, row_bytes, in_a_row):
    band = matrix(dtype=dtype, columns=128, row_bytes=row_bytes).band(3, 5)
    assert carrier_numbers(band) == range(3 * in_a_row, 5 * in_a_row)


@pytest.mark.parametrize(
    ("form", "name", "dtype", "shape", "expected"),
    [
        ("safetensors", "w", "I8", (2, 16, 32), [("w[0]", 16, 32, 8), ("w[1]", 16, 32, 520)]),
        ("gguf", "w", "I8", (32, 16, 2), [("w[0]", 16, 32, 8), ("w[1]", 16, 32, 520)]),
        ("safetensors", "w", "U8", (2, 16, 32), [("w", 32, 32, 8)]),
        ("safetensors", "conv", "I8", (2, 16, 32), [("conv", 32, 32, 8)]),
        ("safetensors", "w", "I8", (16, 8, 8), [("w", 1, 1024, 8)]),
        ("safetensors", "w", "I8", (0, 16), []),
    ],
)
def test_a_stack_is_divided_only_if_its_matrices_can_be_compared(form, name, dtype, shape, expected):
    header = Header(form, {}, (Tensor(name, dtype, shape, 8, 1024),), 8)
    matrices = matrices_in({Path("m"): header})
    assert [(part.name, part.rows, part.columns, part.offset) for part in matrices] == expected


def test_each_block_of_each_fp8_expert_is_multiplied_by_its_own_scale(tmp_path):
    scales = np.arange(1, 13, dtype=np.float32).reshape(2, 3, 2)
    write(tmp_path / "m", {"w": np.full((2, 20, 24), 0x38, np.uint8), "w_scale_inv": scales})  # 0x38 is 1
    expected = scales[1].repeat(8, 0).repeat(16, 1)[:20, :24]

    expert = matrices_of([tmp_path / "m"])[1]

    assert np.array_equal(expert.read(), expected)
    assert np.array_equal(expert.band(6, 20).read(3, 12), expected[9:18])


@pytest.mark.parametrize("shape", [(3, 1), (2, 2, 2)])
def test_scales_that_form_no_grid_over_the_matrix_are_not_applied(tmp_path, shape):
    write(tmp_path / "m", {"w": np.full((16, 16), 0x38, np.uint8), "w_scale": np.full(shape, 2, np.float32)})
    assert (matrices_of([tmp_path / "m"])[0].read() == 1).all()


def test_small_floats_are_decoded_and_rounded_as_their_standards_say():
    fp8 = to_floats(np.array([0x01, 0x08, 0xB8, 0x7E], np.uint8), "F8_E4M3")
    powers = to_floats(np.array([126, 127, 130], np.uint8), "F8_E8M0")
    ties = np.array([1 + 2**-8, 1 + 3 * 2**-8, 1 + 2**-8 + 2**-23], np.float32)

    assert fp8.tolist() == [2**-9, 2**-6, -1, 448]
    assert powers.tolist() == [0.5, 1, 8]
    assert to_floats(to_raw(ties, "BF16"), "BF16").tolist() == [1, 1 + 2**-6, 1 + 2**-7]


def test_absurd_numbers_read_as_zero_and_a_shortened_file_is_refused(tmp_path):
    [stored] = matrices_of([save(tmp_path / "m", {"w": np.array([np.nan, np.inf, -1e9, -1e8])})])

    assert stored.read().tolist() == [[0, 0, 0, -1e8]]
    with pytest.raises(WeightsError, match="changed while"):
        replace(stored, offset=stored.offset + 1).read()


def test_a_weight_moves_by_a_hundredth_of_its_rows_upper_quartile(tmp_path):
    row = np.repeat([-1.0, 2, 3, -4], 16)
    rows = np.stack([row, 10 * row, np.r_[row[:48], [1e10] * 16], *[np.r_[[0] * 48, row[48:]]] * 13])
    [stored] = matrices_of([save(tmp_path / "m", {"w": rows})])
    carriers = carriers_of(stored, CODE)

    moved = stored.decode(carriers.apply(np.ones(128, bool)))

    steps = np.abs(moved - stored.read())
    assert (carriers.index // 8).tolist() == list(range(128))
    assert steps.max(axis=1)[:4] == pytest.approx([0.04, 0.4, 0.03, 0.04], rel=1e-3)
    assert not moved[3:, :48].any()


def test_a_weight_that_would_overflow_stays(tmp_path):
    [stored] = matrices_of([save(tmp_path / "m", {"w": np.full((16, 16), 65504.0)}, "F16")])
    moved = carriers_of(stored, CODE).moved
    assert set(to_floats(moved, "F16").ravel().tolist()) == {65504, 64864}


@pytest.mark.parametrize(
    ("code", "moved"), [(0x81, {0x81}), (0x02, {0x01, 0x03}), (0xF5, {0xF4, 0xF6}), (0x76, {0x76})]
)
def test_an_fp8_weight_moves_by_one_code_unless_it_is_tiny_or_an_outlier(tmp_path, code, moved):
    write(tmp_path / "m", {"w": np.full((32, 64), code, np.uint8)})
    [stored] = matrices_of([tmp_path / "m"])
    assert set(carriers_of(stored, CODE).moved.ravel().tolist()) == moved


def test_the_bits_of_a_word_give_a_carriers_position_direction_and_odds():
    pattern = Pattern([], np.array([0b0101, 0b1010, 936 * 16 - 1, 936 * 16], np.uint16))
    chosen = np.arange(4)

    assert pattern.positions(chosen).tolist() == [5, 2, 7, 0]
    assert pattern.directions(chosen).tolist() == [-1, 1, 1, -1]
    assert pattern.odds.tolist() == [84, 84, 84, 18]


def test_any_range_of_carriers_has_the_pattern_and_the_moves_that_it_has_in_the_whole():
    whole = CODE.pattern([("w", range(200))])
    parts = CODE.pattern([("w", range(19, 70)), ("w", range(70, 200))])

    assert np.array_equal(parts.words, whole.words[19:])
    assert np.array_equal(CODE.moves(parts, "a"), CODE.moves(whole, "a")[19:])


def test_the_sample_follows_from_the_secret_and_the_model():
    codes = [CODE, CODE, replace(CODE, secret=b"x" * 32), replace(CODE, tensors=Digest.of(b""))]
    first, again, *others = (code.sampler().bytes(16) for code in codes)

    assert first == again
    assert len({first, *others}) == 3
