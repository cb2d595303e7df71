"""The shapes, sizes and places that GGUF and safetensors allow a tensor."""

import struct

import pytest
from tests.weights.made import gguf, safetensors

from mythos.errors import FormatError, WeightsError
from mythos.weights.gguf import read_gguf
from mythos.weights.safetensors import parse_safetensors


@pytest.fixture
def read(tmp_path):
    def read(*tensors, **options):
        (tmp_path / "m.gguf").write_bytes(gguf(list(tensors), **options))
        return read_gguf(tmp_path / "m.gguf")

    return read


@pytest.mark.parametrize(
    ("kind", "name", "block", "bits"),
    [
        (2, "Q4_0", 32, 4.5),
        (6, "Q5_0", 32, 5.5),
        (8, "Q8_0", 32, 8.5),
        (10, "Q2_K", 256, 2.625),
        (11, "Q3_K", 256, 3.4375),
        (12, "Q4_K", 256, 4.5),
        (13, "Q5_K", 256, 5.5),
        (14, "Q6_K", 256, 6.5625),
        (23, "IQ4_XS", 256, 4.25),
    ],
)
def test_each_row_is_whole_blocks_with_the_published_bits_per_weight(read, kind, name, block, bits):
    [tensor] = read(("a", (2 * block, 3), kind, 0)).tensors
    assert (tensor.dtype, tensor.size) == (name, 6 * block * bits / 8)

    for shape in ((block // 2, 2), (1, block), (block, 0)):
        with pytest.raises(FormatError, match="impossible shape"):
            read(("a", shape, kind, 0))


def test_gguf_tensors_may_touch_each_other_and_the_end_of_the_file(read):
    tensors = ("last", (8,), 0, 96), ("first", (16,), 0, 0), ("middle", (16,), 30, 64)

    header = read(*tensors, data=128)

    places = [(tensor.name, tensor.offset - header.data) for tensor in header.tensors]
    assert places == [("last", 96), ("first", 0), ("middle", 64)]
    with pytest.raises(WeightsError, match="cut short"):
        read(*tensors, data=127)


@pytest.mark.parametrize(("extent", "kind", "offset"), [(33, 24, 64), (1, 999, 32), (1, 24, 80)])
def test_a_later_gguf_tensor_may_not_share_a_byte_or_leave_the_alignment(read, extent, kind, offset):
    keys = [("general.alignment", 4, struct.pack("<I", 32))]
    with pytest.raises(FormatError, match="overlaps"):
        read(("a", (1,), 0, 0), ("b", (extent,), kind, 32), ("c", (1,), 0, offset), keys=keys)


def parse(header, data):
    raw = safetensors(header, data)
    return parse_safetensors(lambda offset, length: raw[offset : offset + length], len(raw), "m")


def entry(dtype, shape, begin, end):
    return {"dtype": dtype, "shape": shape, "data_offsets": [begin, end]}


@pytest.mark.parametrize(
    ("dtype", "shape", "size"),
    [("F4", [2, 3], 3), ("F6_E2M3", [4], 3), ("BF16", [], 2), ("F8_E4M3", [3], 3), ("I64", [2], 16), ("C64", [1], 8)],
)  # fmt: skip
def test_a_safetensors_shape_fills_its_range_exactly(dtype, shape, size):
    assert parse({"a": entry(dtype, shape, 0, size)}, size).tensors[0].size == size

    for wrong in (size - 1, size + 1):
        with pytest.raises(FormatError, match="does not fill"):
            parse({"a": entry(dtype, shape, 0, wrong)}, wrong)


def test_safetensors_are_ordered_by_place_and_an_empty_one_overlaps_nothing():
    header = parse({"a": entry("U8", [3], 2, 5), "b": entry("U8", [0], 2, 2), "c": entry("U8", [2], 0, 2)}, 5)
    places = [(tensor.name, tensor.offset - header.data, tensor.size) for tensor in header.tensors]
    assert places == [("c", 0, 2), ("b", 2, 0), ("a", 2, 3)]


@pytest.mark.parametrize(
    ("header", "data", "error", "message"),
    [
        ({"a": entry("F4", [3], 0, 1)}, 1, FormatError, "does not fill"),
        ({"a": entry("U8", [1], 1, 2)}, 2, FormatError, "gap"),
        ({"a": entry("U8", [2], 0, 2), "b": entry("U8", [2], 1, 3)}, 4, FormatError, "overlaps"),
        ({"a": entry("U8", [2], 0, 2)}, 1, WeightsError, "cut short"),
        ({"a": entry("NEW", [1], 1, 0)}, 0, FormatError, "impossible shape"),
        ({"a": entry("U8", [0, 1 << 63], 0, 0)}, 0, FormatError, "impossible shape"),
        ({"a": entry("U8\n", [0], 0, 0)}, 0, FormatError, "impossible type"),
        ({"__metadata__": {"a": "text", "b": 1}}, 0, FormatError, "text to text"),
        ({"__metadata__": []}, 0, FormatError, "text to text"),
    ],
)
def test_each_fault_of_a_safetensors_header_is_refused_as_what_it_is(header, data, error, message):
    with pytest.raises(error, match=message):
        parse(header, data)


def test_a_safetensors_header_may_be_as_long_as_the_limit(monkeypatch):
    monkeypatch.setattr("mythos.weights.safetensors.HEADER_LIMIT", 3)
    assert parse(b"{} ", 0).data == 11

    with pytest.raises(FormatError, match=r"length.*at most 3 bytes"):
        parse(b"{}  ", 0)


def test_a_gguf_file_that_is_cut_short_is_told_how_long_it_should_be(read):
    tensor = ("a", (8,), 0, 0)
    size = read(tensor, data=32).data + 32

    with pytest.raises(WeightsError) as refusal:
        read(tensor, data=31)
    assert (refusal.value.expected, refusal.value.found) == (f"{size} bytes", f"{size - 1}")
