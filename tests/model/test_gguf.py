"""A GGUF file has the bytes that the specification and ggml's block formats prescribe."""

import struct

import numpy as np
import pytest

from mythos.errors import FormatError, InputError
from mythos.model.gguf import stored_as, write_gguf
from mythos.weights import read_gguf


def tensor_bytes(path):
    data = path.read_bytes()
    return {tensor.name: data[tensor.offset :][: tensor.size] for tensor in read_gguf(path).tensors}


@pytest.mark.parametrize(
    ("value", "encoded"),
    [
        (True, struct.pack("<IB", 7, 1)),
        (3_000_000_000, struct.pack("<II", 4, 3_000_000_000)),
        (0.5, struct.pack("<If", 6, 0.5)),
        ("あ", struct.pack("<IQ", 8, 3) + "あ".encode()),
        (b"ab", struct.pack("<IIQ", 9, 0, 2) + b"ab"),
        (["a"], struct.pack("<IIQQ", 9, 8, 1, 1) + b"a"),
        ([-1, 2], struct.pack("<IIQii", 9, 5, 2, -1, 2)),
        ([0.5], struct.pack("<IIQf", 9, 6, 1, 0.5)),
    ],
)
def test_a_value_is_written_with_the_tag_of_its_type(tmp_path, value, encoded):
    write_gguf(tmp_path / "m", {"k": value}, {}, "f32")

    header = b"GGUF" + struct.pack("<IQQQ", 3, 0, 1, 1) + b"k" + encoded
    assert (tmp_path / "m").read_bytes() == header.ljust(64, b"\0")


@pytest.mark.parametrize(("precision", "file_type"), [("f32", 0), ("f16", 1), ("q8_0", 7), ("q4_0", 2)])
def test_only_matrices_that_need_not_be_exact_take_the_precision(tmp_path, precision, file_type):
    matrix = np.ones((3, 32), np.float32)
    vector = np.arange(3, dtype=np.float32)
    tensors = {"matrix": matrix, "vector": vector, "exact": matrix}

    write_gguf(tmp_path / "m", stored_as(precision), tensors, precision, exact=["exact"])

    header = read_gguf(tmp_path / "m")
    described = [(tensor.dtype, tensor.shape) for tensor in header.tensors]
    assert described == [(precision.upper(), (32, 3)), ("F32", (3,)), ("F32", (32, 3))]
    assert tensor_bytes(tmp_path / "m")["vector"] == vector.tobytes()
    assert tensor_bytes(tmp_path / "m")["exact"] == matrix.tobytes()
    assert header.metadata["general.file_type"] == file_type
    assert header.metadata.get("general.quantization_version") == (2 if "q" in precision else None)


@pytest.mark.parametrize(
    ("precision", "start", "block"),
    [
        ("q8_0", [-254, 3.2, -3.2, 0.8], struct.pack("<e32b", 2, -127, 2, -2, *[0] * 29)),
        ("q8_0", [], bytes(34)),
        ("q4_0", [-16, 16, 3.2, -3.2], struct.pack("<e16B", 2, 0x80, 0x8F, 0x8A, 0x86, *[0x88] * 12)),
        ("q4_0", [16, -4], struct.pack("<e16B", -2, 0x80, 0x8A, *[0x88] * 14)),
    ],
)
def test_a_block_is_a_scale_and_the_nearest_steps(tmp_path, precision, start, block):
    row = np.array([start + [0] * (32 - len(start))], np.float32)

    write_gguf(tmp_path / "m", {}, {"row": row}, precision)

    assert tensor_bytes(tmp_path / "m") == {"row": block}


@pytest.mark.parametrize(("precision", "most"), [("f16", 65504), ("q8_0", 65504 * 127), ("q4_0", 65504 * 8)])
def test_a_number_beyond_16_bits_is_refused_and_the_old_file_stays(tmp_path, precision, most):
    path = tmp_path / "m"
    write_gguf(path, {}, {"row": np.full((1, 32), most, np.float32)}, precision)
    before = path.read_bytes()

    with pytest.raises(InputError, match="16 bits"):
        write_gguf(path, {}, {"row": np.full((1, 32), -most - 1, np.float32)}, precision)

    assert [file.read_bytes() for file in tmp_path.iterdir()] == [before]


def test_rows_without_whole_blocks_and_broken_texts_are_refused(tmp_path):
    with pytest.raises(InputError, match="multiple of 32"):
        write_gguf(tmp_path / "m", {}, {"matrix": np.ones((32, 48), np.float32)}, "q8_0")
    with pytest.raises(FormatError, match="Unicode"):
        write_gguf(tmp_path / "m", {"k": "\ud800"}, {}, "f32")
