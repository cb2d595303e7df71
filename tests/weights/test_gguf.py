"""The values, tokens, limits and parts of GGUF files, and the names that llama.cpp gives to tensors."""

import io
import struct

import numpy as np
import pytest
from tests.weights.made import gguf, text

from mythos.errors import FormatError, WeightsError
from mythos.weights.gguf import read_gguf, read_tokens, tokenizer_of
from mythos.weights.gguf_parts import join_parts
from mythos.weights.tensor_names import gguf_name, interleaved

TOKENS = (
    "tokenizer.ggml.tokens",
    9,
    struct.pack("<IQ", 8, 3) + text("a") + text("<s>") + struct.pack("<QB", 1, 255),
)
TYPES = ("tokenizer.ggml.token_type", 9, struct.pack("<IQ2i", 5, 2, 1, 3))


@pytest.fixture
def write(tmp_path):
    def write(data, name="m.gguf"):
        (tmp_path / name).write_bytes(data)
        return tmp_path / name

    return write


def number(key, value):
    return key, 4, struct.pack("<I", value)


def test_each_type_of_value_has_the_width_and_sign_of_the_specification(write):
    widths = {0: 1, 1: 1, 2: 2, 3: 2, 4: 4, 5: 4, 10: 8, 11: 8}
    keys = [(str(kind), kind, b"\xff" * width) for kind, width in widths.items()]
    keys += [("f32", 6, struct.pack("<f", 0.5)), ("f64", 12, struct.pack("<d", 0.1))]

    header = read_gguf(write(gguf([], keys).replace(b"GGUF\3", b"GGUF\2")))

    assert list(header.metadata.values()) == [2, 255, -1, 65535, -1, 2**32 - 1, -1, 2**64 - 1, -1, 0.5, 0.1]


@pytest.mark.parametrize("alignment", [8, 64, 256])
def test_tensor_data_begins_at_the_alignment_that_the_file_states(write, alignment):
    tensors = [("a", (1,), 0, 0), ("b", (1,), 0, alignment)]

    header = read_gguf(write(gguf(tensors, [number("general.alignment", alignment)])))

    start = {8: 128, 64: 128, 256: 256}[alignment]  # the header has 24 + 33 + 2 * 33 bytes
    assert [tensor.offset for tensor in header.tensors] == [start, start + alignment]


@pytest.mark.parametrize(
    "key",
    [
        number("general.alignment", 4),
        number("general.alignment", 1 << 21),
        ("general.alignment", 8, text("32")),
    ],
)
def test_an_alignment_outside_the_limits_is_refused(write, key):
    with pytest.raises(FormatError, match="alignment"):
        read_gguf(write(gguf([], [key])))


def test_a_file_at_every_limit_is_accepted(write):
    tensors = [("n" * 64, (1, 2, 1, 4), 0, 0), ("unknown", (3,), 999, 32)]
    header = read_gguf(write(gguf(tensors, [("k" * 65535, 0, b"\1")], data=50)))
    assert [tensor.size for tensor in header.tensors] == [32, 18]


def test_a_file_of_metadata_alone_may_end_with_its_header(write):
    assert read_gguf(write(gguf([], [number("k", 1 << 24)], data=0)[:41])).metadata["k"] == 1 << 24


def test_a_header_beyond_the_limit_is_refused_though_the_file_holds_it(write, monkeypatch):
    monkeypatch.setattr("mythos.weights.gguf.HEADER_LIMIT", 40)
    with pytest.raises(WeightsError, match="too long"):
        read_gguf(write(gguf([], [number("k", 1)])))


def test_tokens_come_with_their_types_and_every_chat_template(write):
    templates = [
        ("tokenizer.chat_template", 8, text("plain")),
        ("tokenizer.chat_template.tool_use", 8, text("tools")),
    ]
    data = gguf([], [number("other", 1), TYPES, TOKENS, *templates])
    tokens = [("a", 1), ("<s>", 3), ("\ufffd", 0)]

    assert tokenizer_of(io.BytesIO(data), len(data), "m") == (tokens, ["plain", "tools"])
    assert read_tokens(write(data)) == tokens


@pytest.mark.parametrize(
    "key", [(TOKENS[0], 9, TYPES[2]), (TYPES[0], 9, TOKENS[2]), (TOKENS[0], 4, TOKENS[2])]
)
def test_tokens_and_types_of_another_type_are_refused(write, key):
    with pytest.raises(FormatError, match="are not"):
        read_tokens(write(gguf([], [key])))


def part(place, tensors, data, keys=(), *, count=3, total=3):
    split = [number("split.no", place), number("split.count", count), number("split.tensors.count", total)]
    return gguf(tensors, [*keys, *split], data=0) + data


def test_joined_parts_are_the_file_that_was_split(write, tmp_path, monkeypatch):
    monkeypatch.setattr("mythos.weights.gguf_parts._CHUNK", 16)
    first, second, third = bytes(range(36)) + bytes(28), b"b" * 32, b"c" * 4 + bytes(28)
    parts = [
        write(part(0, [], b"", [TOKENS, number("k", 7)]), "0"),
        write(part(1, [("a", (9,), 0, 32), ("b", (8,), 0, 0)], second + first[:36] + b"junk"), "1"),
        write(part(2, [("c", (2,), 1, 0)], third[:4], [number("ignored", 1)]), "2"),
    ]

    joined = join_parts(parts, tmp_path / "joined")

    tensors = [("a", (9,), 0, 0), ("b", (8,), 0, 64), ("c", (2,), 1, 96)]
    assert joined.read_bytes() == gguf(tensors, [TOKENS, number("k", 7)], data=0) + first + second + third


@pytest.mark.parametrize(
    ("places", "count", "total"), [((1, 0), 2, 2), ((0, 0), 2, 2), ((0, 1), 3, 2), ((0, 1), 2, 3)]
)
def test_parts_that_are_not_one_model_are_not_joined(write, tmp_path, places, count, total):
    parts = [
        write(part(place, [(name, (1,), 0, 0)], bytes(4), count=count, total=total), name)
        for name, place in zip("ab", places, strict=True)
    ]
    with pytest.raises(WeightsError, match="one model"):
        join_parts(parts, tmp_path / "joined")


def test_tensors_have_the_names_of_llama_cpp():
    names = {
        "model.embed_tokens.weight": "token_embd.weight",
        "model.norm.weight": "output_norm.weight",
        "lm_head.weight": "output.weight",
        "model.layers.12.self_attn.k_proj.bias": "blk.12.attn_k.bias",
        "model.layers.0.self_attn.o_proj.weight": "blk.0.attn_output.weight",
        "model.layers.3.post_attention_layernorm.weight": "blk.3.ffn_norm.weight",
    }
    assert {name: gguf_name(name) for name in names} == names


def test_the_two_halves_of_each_head_are_interleaved():
    rows = np.arange(12, dtype=np.float32).reshape(12, 1)
    assert interleaved(rows, 2).ravel().tolist() == [0, 3, 1, 4, 2, 5, 6, 9, 7, 10, 8, 11]
