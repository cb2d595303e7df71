"""GGUF and safetensors headers: what is accepted adds up, what is hostile is refused before it is read."""

import json
import struct
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from mythos.errors import FormatError, MythosError, WeightsError
from mythos.weights import format_of, read_gguf, read_header, read_safetensors

from .made import gguf, safetensors, text

BAD = Path(__file__).parents[1] / "bad" / "weights"


def write(tmp_path: Path, data: bytes) -> Path:
    path = tmp_path / "file"
    path.write_bytes(data)
    return path


GOOD = gguf(
    [("a", (64, 2), 3, 0), ("b", (8,), 0, 96)],
    [
        ("general.architecture", 8, text("llama")),
        ("llama.block_count", 4, struct.pack("<I", 2)),
        ("f", 6, struct.pack("<f", 0.5)),
        ("ok", 7, b"\x01"),
        ("tokens", 9, struct.pack("<IQ", 8, 2) + text("x") + text("y")),
        ("scores", 9, struct.pack("<IQ", 6, 3) + bytes(12)),
    ],
    data=128,
)


def test_reads_gguf(tmp_path: Path) -> None:
    header = read_header(write(tmp_path, GOOD))
    assert header.format == "gguf"
    assert header.metadata["general.architecture"] == "llama"
    assert header.metadata["llama.block_count"] == 2
    assert header.metadata["ok"] is True
    assert header.metadata["tokens"] == "text[2]"
    assert header.metadata["scores"] == "f32[3]"
    assert [(t.name, t.dtype, t.shape, t.size) for t in header.tensors] == [
        ("a", "Q4_1", (64, 2), 80),
        ("b", "F32", (8,), 32),
    ]
    assert header.tensors[1].offset == header.data + 96
    assert header.parameters == 136


BAD_GGUF = {
    "big endian": b"GGUF" + struct.pack(">IQQ", 3, 0, 0),
    "version 1": b"GGUF" + struct.pack("<IQQ", 1, 0, 0),
    "tensor count bomb": gguf([], counts=(1 << 63, 0)),
    "key count bomb": gguf([], counts=(0, 1 << 40)),
    "key length bomb": b"GGUF" + struct.pack("<IQQQ", 3, 0, 1, 1 << 62),
    "array of texts bomb": gguf([], [("k", 9, struct.pack("<IQ", 8, 1 << 61))]),
    "array of numbers bomb": gguf([], [("k", 9, struct.pack("<IQ", 10, 1 << 61))]),
    "nested array": gguf([], [("k", 9, struct.pack("<IQ", 9, 1))]),
    "unknown metadata type": gguf([], [("k", 13, b"")]),
    "key twice": gguf([], [("k", 0, b"1"), ("k", 0, b"2")]),
    "key not UTF-8": b"GGUF" + struct.pack("<IQQQ", 3, 0, 1, 1) + b"\xff" + bytes(64),
    "five dimensions": gguf([("a", (1, 1, 1, 1, 1), 0, 0)]),
    "no dimensions": gguf([("a", (), 0, 0)]),
    "zero extent": gguf([("a", (0,), 0, 0)]),
    "product over 2^63": gguf([("a", (1 << 32, 1 << 32), 0, 0)]),
    "unknown tensor type without room": gguf([("a", (8,), 31, 4096)]),
    "part of a block": gguf([("a", (33,), 3, 0)]),
    "name too long": gguf([("a" * 65, (8,), 0, 0)]),
    "name twice": gguf([("a", (8,), 0, 0), ("a", (8,), 0, 32)]),
    "overlap": gguf([("a", (16,), 0, 0), ("b", (8,), 0, 32)]),
    "not aligned": gguf([("a", (8,), 0, 4)]),
    "past the end": gguf([("a", (8,), 0, 1 << 40)]),
    "cut": gguf([("a", (1024,), 0, 0)], data=4095),
    "alignment not a power of two": gguf([], [("general.alignment", 4, struct.pack("<I", 48))]),
    "alignment zero": gguf([], [("general.alignment", 4, struct.pack("<I", 0))]),
    "empty": b"",
    "only the magic": b"GGUF",
}


@pytest.mark.parametrize("name", BAD_GGUF)
@pytest.mark.attack("carrier", "hides lengths, counts or offsets that run away in a GGUF header", "format")
def test_a_gguf_header_with_impossible_lengths_counts_or_offsets_is_refused(
    name: str, tmp_path: Path
) -> None:
    with pytest.raises((FormatError, WeightsError)):
        read_gguf(write(tmp_path, BAD_GGUF[name]))


@given(st.data())
@settings(max_examples=2 * settings.default.max_examples)
def test_no_change_to_a_gguf_escapes_the_error_tree(
    tmp_path_factory: pytest.TempPathFactory, data: st.DataObject
) -> None:
    raw = bytearray(GOOD)
    for _ in range(data.draw(st.integers(1, 3))):
        raw[data.draw(st.integers(0, len(raw) - 1))] = data.draw(st.integers(0, 255))
    path = write(tmp_path_factory.mktemp("g"), bytes(raw[: data.draw(st.integers(0, len(raw)))]))
    try:
        header = read_gguf(path)
    except MythosError:
        return
    assert all(t.offset + t.size <= path.stat().st_size for t in header.tensors)


def test_reads_safetensors_of_another_writer(tmp_path: Path) -> None:
    array = np.arange(12, dtype=np.float16)
    raw = safetensors(
        {
            "__metadata__": {"format": "pt"},
            "w": {"dtype": "F16", "shape": [3, 4], "data_offsets": [0, 24]},
            "empty": {"dtype": "F32", "shape": [0], "data_offsets": [24, 24]},
        },
        0,
    )
    header = read_header(write(tmp_path, raw + array.tobytes()))
    assert header.format == "safetensors"
    assert header.metadata == {"format": "pt"}
    assert header.parameters == 12
    assert header.tensors[0].offset == header.data


def entry(begin: int, end: int, shape: object = None, dtype: object = "U8") -> dict[str, object]:
    return {"dtype": dtype, "shape": [end - begin] if shape is None else shape, "data_offsets": [begin, end]}


BAD_SAFETENSORS = {
    "length bomb": safetensors({}, 0, length=1 << 63),
    "length over the file": safetensors({}, 0, length=3),
    "too short": b"\x02\0\0\0",
    "not JSON": safetensors(b"{nope", 0),
    "not an object": safetensors(b"[]", 0),
    "leading space": safetensors(b" {}", 0),
    "key twice": safetensors(b'{"a":{"dtype":"U8","shape":[1],"data_offsets":[0,1]},"a":{"dtype":"U8","shape":[1],"data_offsets":[0,1]}}', 1),
    "nesting bomb": safetensors(b"{" + b'"a":{' * 50_000, 0),
    "negative begin": safetensors({"a": entry(-1, 1, [2])}, 2),
    "begin after end": safetensors({"a": entry(2, 0, [2])}, 2),
    "huge offset": safetensors({"a": entry(0, 1 << 64)}, 2),
    "negative shape": safetensors({"a": entry(0, 1, [-1, -1])}, 1),
    "boolean shape": safetensors({"a": entry(0, 1, [True])}, 1),
    "float shape": safetensors({"a": entry(0, 1, [1.0])}, 1),
    "shape does not fill": safetensors({"a": entry(0, 4, [3])}, 4),
    "impossible type": safetensors({"a": entry(0, 1, [1], "q 8")}, 1),
    "type not text": safetensors({"a": entry(0, 1, [1], 8)}, 1),
    "extra key": safetensors({"a": {**entry(0, 1), "more": 1}}, 1),
    "missing key": safetensors({"a": {"dtype": "U8", "shape": [1]}}, 1),
    "not a tensor": safetensors({"a": 3}, 1),
    "hole": safetensors({"a": entry(0, 1), "b": entry(2, 3)}, 3),
    "overlap": safetensors({"a": entry(0, 2), "b": entry(1, 3)}, 3),
    "bytes without owner": safetensors({"a": entry(0, 1)}, 2),
    "cut": safetensors({"a": entry(0, 8)}, 7),
    "metadata not text": safetensors({"__metadata__": {"a": 1}}, 0),
}  # fmt: skip


@pytest.mark.parametrize("name", BAD_SAFETENSORS)
@pytest.mark.attack(
    "carrier", "hides lengths, shapes or offsets that run away in a safetensors header", "format"
)
def test_a_safetensors_header_with_impossible_lengths_shapes_or_offsets_is_refused(
    name: str, tmp_path: Path
) -> None:
    with pytest.raises((FormatError, WeightsError)):
        read_safetensors(write(tmp_path, BAD_SAFETENSORS[name]))


@pytest.mark.parametrize("path", sorted(BAD.glob("*")), ids=lambda p: p.name)
def test_refuses_the_museum(path: Path) -> None:
    with pytest.raises((FormatError, WeightsError)):
        (read_gguf if path.suffix == ".gguf" else read_safetensors)(path)


def test_types_that_are_not_known_yet_are_read_with_the_room_they_have(tmp_path: Path) -> None:
    """What is new today must be named, sealed and shown before this reader knows it."""
    header = read_gguf(write(tmp_path, gguf([("b", (8,), 0, 64), ("a", (5, 3), 4_000, 0)], data=96)))
    assert [(t.name, t.dtype, t.elements, t.size) for t in header.tensors] == [
        ("b", "F32", 8, 32),
        ("a", "type 4000", 15, 64),
    ]
    new = {"a": entry(0, 3, [2, 2], "F6_NEXT"), "b": entry(3, 7, [4], "F8_E4M3FNUZ")}
    found = read_safetensors(write(tmp_path, safetensors(new, 7)))
    assert [(t.dtype, t.elements, t.size) for t in found.tensors] == [
        ("F6_NEXT", 4, 3),
        ("F8_E4M3FNUZ", 4, 4),
    ]


@pytest.mark.parametrize(("kind", "block", "size"), [(39, 32, 17), (40, 64, 36), (41, 128, 18), (42, 64, 18)])
def test_blocks_of_the_newest_types_have_the_size_of_ggml(
    tmp_path: Path, kind: int, block: int, size: int
) -> None:
    tensors = [("a", (2 * block, 3), kind, 0), ("b", (8,), 0, -(-6 * size // 32) * 32)]
    assert read_gguf(write(tmp_path, gguf(tensors))).tensors[0].size == 6 * size


def test_a_header_length_that_looks_like_a_tag_is_a_length(tmp_path: Path) -> None:
    raw = json.dumps({"a": entry(0, 1)}).encode()
    for length in (0x3C, 0x213C):  # `<` and `<!`
        assert read_header(write(tmp_path, safetensors(raw.ljust(length), 1))).parameters == 1


def test_tells_formats_by_content(tmp_path: Path) -> None:
    assert format_of(write(tmp_path, GOOD)) == "gguf"
    assert format_of(write(tmp_path, safetensors({"a": entry(0, 1)}, 1))) == "safetensors"
    assert format_of(write(tmp_path, b'{"model_type": "llama"}')) == "other"
    assert format_of(write(tmp_path, b"")) == "other"
    with pytest.raises(FormatError, match="GGUF or safetensors"):
        read_header(write(tmp_path, b"hello"))


def test_null_metadata_is_read_as_none(tmp_path):
    tensors = {"__metadata__": None, "w": {"dtype": "U8", "shape": [4], "data_offsets": [0, 4]}}
    (tmp_path / "model.safetensors").write_bytes(safetensors(tensors, 4))
    assert read_header(tmp_path / "model.safetensors").metadata == {}
