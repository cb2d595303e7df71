"""Folders written by hand, without torch: what is read from them, planned for GGUF, and refused."""

import json
import struct

import numpy as np
import pytest

from mythos.errors import FormatError, InputError, WeightsError
from mythos.model.convert import export_outlook, plan_export, write_export
from mythos.model.encoder import export_encoder
from mythos.model.folder import open_folder
from mythos.weights import identify, read_gguf

LLAMA = {
    "architectures": ["LlamaForCausalLM"],
    "num_hidden_layers": 1,
    "hidden_size": 16,
    "intermediate_size": 24,
    "num_attention_heads": 4,
    "num_key_value_heads": 2,
    "vocab_size": 5,
    "max_position_embeddings": 64,
    "rms_norm_eps": 0.25,
}
BYTES = {"type": "ByteLevel", "add_prefix_space": False}
BPE = {"vocab": {"a": 0, "b": 1, "ab": 2}, "merges": ["a b"]}
LAYER = "model.layers.0."
SHAPES = {
    "model.embed_tokens.weight": (5, 16),
    "model.norm.weight": (16,),
    "lm_head.weight": (5, 16),
    LAYER + "input_layernorm.weight": (16,),
    LAYER + "post_attention_layernorm.weight": (16,),
    LAYER + "self_attn.q_proj.weight": (16, 16),
    LAYER + "self_attn.k_proj.weight": (8, 16),
    LAYER + "self_attn.v_proj.weight": (8, 16),
    LAYER + "self_attn.o_proj.weight": (16, 16),
    LAYER + "mlp.gate_proj.weight": (24, 16),
    LAYER + "mlp.up_proj.weight": (24, 16),
    LAYER + "mlp.down_proj.weight": (16, 24),
}
BIASES = {f"{LAYER}self_attn.{name}_proj.bias": (rows,) for name, rows in (("q", 16), ("k", 8), ("v", 8))}
NORMS = {f"{LAYER}self_attn.{name}_norm.weight": (4,) for name in "qk"}
QWEN3 = {"architectures": ["Qwen3ForCausalLM"]}
LLAMA3 = {
    "rope_type": "llama3",
    "factor": 8,
    "original_max_position_embeddings": 16,
    "low_freq_factor": 1,
    "high_freq_factor": 4,
}
INDEX = "model.safetensors.index.json"


def safetensors(tensors, dtype="F32"):
    header = {}
    data = b""
    for name, tensor in tensors.items():
        offsets = [len(data), len(data) + tensor.nbytes]
        header[name] = {"dtype": dtype, "shape": tensor.shape, "data_offsets": offsets}
        data += tensor.tobytes()

    text = json.dumps(header).encode()
    return struct.pack("<Q", len(text)) + text + data


def numbered(shapes):
    """Tensors in which each number is that of its row."""
    return {name: np.indices(shape)[0].astype("<f4") for name, shape in shapes.items() if shape}


def written(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        if content is not None:
            (folder / name).write_bytes(
                content if isinstance(content, bytes) else json.dumps(content).encode()
            )
    return folder


def decoder(tmp_path, config=(), shapes=(), files=()):
    usual = {
        "config.json": LLAMA | dict(config),
        "generation_config.json": {"eos_token_id": 2},
        "tokenizer.json": {"model": BPE, "decoder": BYTES, "pre_tokenizer": BYTES},
        "model.safetensors": safetensors(numbered(SHAPES | dict(shapes))),
    }
    return written(tmp_path / "model", usual | dict(files))


def planned(tmp_path, **change):
    return plan_export(decoder(tmp_path, **change), name="small", licence="MIT")


def test_every_size_has_its_key(tmp_path):
    plan = planned(tmp_path)

    assert plan.weights == identify(tmp_path / "model").root
    assert {key: value for key, value in plan.metadata.items() if not key.startswith("tokenizer")} == {
        "general.architecture": "llama",
        "general.name": "small",
        "general.license": "MIT",
        "llama.block_count": 1,
        "llama.context_length": 64,
        "llama.embedding_length": 16,
        "llama.feed_forward_length": 24,
        "llama.attention.head_count": 4,
        "llama.attention.head_count_kv": 2,
        "llama.attention.key_length": 4,
        "llama.attention.value_length": 4,
        "llama.attention.layer_norm_rms_epsilon": 0.25,
        "llama.rope.dimension_count": 4,
        "llama.rope.freq_base": 10_000,
        "llama.vocab_size": 5,
    }


@pytest.mark.parametrize(
    ("family", "shapes", "head"),
    [("Llama", {}, [0, 2, 1, 3]), ("Qwen2", BIASES, [0, 1, 2, 3]), ("Qwen3", NORMS, [0, 1, 2, 3])],
)
def test_only_llamas_queries_and_keys_are_interleaved(tmp_path, family, shapes, head):
    tensors = planned(tmp_path, config={"architectures": [f"{family}ForCausalLM"]}, shapes=shapes).tensors

    rows = {name: tensors[f"blk.0.attn_{name}.weight"].read()[:, 0].tolist() for name in "qkv"}
    order = [start + row for start in (0, 4, 8, 12) for row in head]
    assert rows == {"q": order, "k": order[:8], "v": list(range(8))}
    assert len(tensors) == len(SHAPES | shapes)


@pytest.mark.parametrize("head", [None, (5, 16)])
def test_a_tied_head_and_saved_frequencies_are_not_exported(tmp_path, head):
    shapes = {"lm_head.weight": head, LAYER + "self_attn.rotary_emb.inv_freq": (2,)}

    tensors = planned(tmp_path, config={"tie_word_embeddings": True}, shapes=shapes).tensors

    assert "output.weight" not in tensors
    assert len(tensors) == len(SHAPES) - 1


def test_rope_scaling_is_carried_over(tmp_path):
    linear = planned(tmp_path, config={"rope_parameters": {"type": "linear", "factor": 2, "rope_theta": 500}})
    llama3 = planned(tmp_path, config={"rope_scaling": LLAMA3})

    assert linear.metadata["llama.rope.scaling.factor"] == 2
    assert linear.metadata["llama.rope.freq_base"] == 500
    # The first frequency turns 16 / 2π = 2.546 times, so 0.5155 of it is kept. The second is slowed fully.
    assert llama3.tensors["rope_freqs.weight"].read().tolist() == pytest.approx([1.7359, 8], abs=1e-3)


@pytest.mark.parametrize(
    ("config", "error", "says"),
    [
        ({"model_type": "qwen2"}, InputError, "architecture"),
        ({"architectures": ["LlamaForCausalLM"] * 2}, InputError, "architecture"),
        ({"hidden_act": "gelu"}, InputError, "hidden_act"),
        ({"mlp_bias": True}, InputError, "mlp_bias"),
        ({"quantization_config": {}}, InputError, "quantization_config"),
        ({"layer_types": ["full_attention", "sliding_attention"]}, InputError, "sliding"),
        ({"rope_scaling": {"type": "yarn"}}, InputError, "RoPE"),
        ({"rope_parameters": {"partial_rotary_factor": 0.5}}, InputError, "RoPE"),
        ({"rope_parameters": LLAMA3 | {"partial_rotary_factor": 0.5}}, InputError, "RoPE"),
        ({"rope_scaling": {"type": "linear", "factor": 2, "partial_rotary_factor": 0.5}}, InputError, "RoPE"),
        ({"auto_map": {}}, InputError, "custom code"),
        ({"num_key_value_heads": 3}, FormatError, "inconsistent"),
        ({"head_dim": 3}, FormatError, "inconsistent"),
        ({"num_hidden_layers": 13}, FormatError, "inconsistent"),
        ({"num_hidden_layers": True}, FormatError, "num_hidden_layers"),
        ({"max_position_embeddings": 0}, FormatError, "max_position"),
        ({"max_position_embeddings": 1 << 31}, FormatError, "max_position"),
        ({"rms_norm_eps": 0}, FormatError, "rms_norm_eps"),
        ({"rope_theta": 1e39}, FormatError, "rope_theta"),
        ({"rope_theta": 5, "rope_parameters": {"rope_theta": 6}}, FormatError, "two different"),
        ({"rope_scaling": LLAMA3, "rope_parameters": LLAMA3 | {"factor": 2}}, FormatError, "differ"),
        ({"rope_scaling": LLAMA3 | {"low_freq_factor": 4}}, FormatError, "not below"),
        ({"rope_scaling": "linear"}, FormatError, "rope_scaling"),
        ({"intermediate_size": 25}, FormatError, "down_proj"),
        (QWEN3, FormatError, "k_norm"),
        ({"layer_types": "sliding_attention"}, InputError, "sliding"),
        ({"rms_norm_eps": "small"}, FormatError, "rms_norm_eps"),
    ],
)
def test_a_setting_that_would_be_lost_or_cannot_be_true_is_named(tmp_path, config, error, says):
    with pytest.raises(error, match=says):
        planned(tmp_path, config=config)


ONE = safetensors(numbered({"one": (1,)}))
UNTIED = safetensors(numbered(SHAPES) | {"lm_head.weight": np.ones((5, 16), "<f4")})
NO_WEIGHTS = {"model.safetensors": None}


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ({"shapes": BIASES}, "k_proj.bias"),
        ({"shapes": {"lm_head.weight": None}}, "lm_head"),
        ({"shapes": NORMS, "config": QWEN3 | {"rope_scaling": LLAMA3}}, "not supported for qwen3"),
        ({"config": {"tie_word_embeddings": True}, "files": {"model.safetensors": UNTIED}}, "ties the head"),
        ({"files": {"tokenizer.json": None}}, "no tokenizer.json"),
        ({"files": {"config.json": []}}, "not a JSON object"),
        ({"files": {"adapter_config.json": {}}}, "holds an adapter"),
        ({"files": {"tokenizer_config.json": {"auto_map": {}}}}, "custom code"),
        ({"files": {"generation_config.json": {"auto_map": {}}}}, "custom code"),
        ({"files": {"tokenizer_config.json": {"chat_template": 7}}}, "not text"),
        ({"files": NO_WEIGHTS | {"weights.bin": b"x"}}, "runs code"),
        ({"files": {"model.safetensors": safetensors(numbered({"one": (1,)}), "I32")}}, "data type"),
        ({"files": {INDEX: {"weight_map": {"one": "a"}}, "a": ONE}}, "other files"),
        ({"files": NO_WEIGHTS | {INDEX: {"weight_map": {"one": "a"}}}}, "not in the folder"),
        ({"files": NO_WEIGHTS | {INDEX: {"weight_map": {"one": "a/b"}}, "a/b": ONE}}, "not in the folder"),
        (
            {"files": NO_WEIGHTS | {INDEX: {"weight_map": {"1": "a", "2": "b"}}, "a": ONE, "b": ONE}},
            "two files",
        ),
    ],
)
def test_a_folder_that_is_incomplete_ambiguous_or_unsafe_is_refused(tmp_path, change, says):
    with pytest.raises((InputError, FormatError), match=says):
        planned(tmp_path, **change)


@pytest.mark.parametrize("name", [" ", "a\nb", "a" * 201])
def test_a_name_has_up_to_200_printable_characters(tmp_path, name):
    folder = decoder(tmp_path)

    assert plan_export(folder, name="a" * 200).metadata["general.name"] == "a" * 200
    with pytest.raises(InputError, match="model name"):
        plan_export(folder, name=name)


@pytest.mark.parametrize(("file", "template"), [(None, "usual"), (b"own", "own")])
def test_the_chat_template_is_that_of_its_own_file_or_else_the_default(tmp_path, file, template):
    named = [{"name": "default", "template": "usual"}, {"name": "tools", "template": "other"}]
    files = {"tokenizer_config.json": {"chat_template": named}, "chat_template.jinja": file}

    assert planned(tmp_path, files=files).metadata["tokenizer.chat_template"] == template


def test_an_export_is_written_beside_a_folder_that_has_not_changed(tmp_path):
    plan = planned(tmp_path)
    write_export(plan, tmp_path / "out", precision="f32")

    header = read_gguf(tmp_path / "out")
    assert {tensor.dtype for tensor in header.tensors} == {"F32"}
    assert header.metadata["general.file_type"] == 0
    assert "can be exported" in export_outlook(plan.path)
    assert "cannot be exported" in export_outlook(tmp_path)
    with pytest.raises(InputError, match="inside"):
        write_export(plan, plan.path / "out")

    written(plan.path, {"README.md": b"new"})
    with pytest.raises(WeightsError, match="changed"):
        write_export(plan, tmp_path / "late")
    assert not (tmp_path / "late").exists()


@pytest.mark.parametrize(("dtype", "bits"), [("BF16", [0xBFC0, 0x7F80]), ("F16", [0xBE00, 0x7C00])])
def test_half_precision_is_widened_and_infinity_refused(tmp_path, dtype, bits):
    tensors = {"finite": np.array(bits[:1], "<u2"), "infinite": np.array(bits, "<u2")}

    folder = open_folder(decoder(tmp_path, files={"model.safetensors": safetensors(tensors, dtype)}))

    assert folder.read("finite").tolist() == [-1.5]
    with pytest.raises(WeightsError, match="non-finite"):
        folder.read("infinite")


BERT = LLAMA | {
    "architectures": ["BertModel"],
    "hidden_act": "gelu",
    "layer_norm_eps": 0.5,
    "type_vocab_size": 2,
}
PRECOMPILED = {"type": "Precompiled", "precompiled_charsmap": "bWFw"}
PIECES = [["<s>", 0], ["<pad>", 0], ["</s>", 0], ["<unk>", 0], ["a", -2.5]]
MEAN = "pooling_mode_mean_tokens"
FIRST = "pooling_mode_cls_token"


def encoder(tmp_path, config=(), normalizers=(PRECOMPILED,), pooling=(MEAN,), tensor="attention.self.key"):
    stems = ("embeddings.word_embeddings", "embeddings.position_embeddings", f"encoder.layer.3.{tensor}")
    shapes = {f"{stem}.weight": (6, 32) for stem in (*stems, "pooler.dense")} | {
        "embeddings.position_ids": (6,)
    }
    files = {
        "config.json": BERT | {"vocab_size": 6} | dict(config),
        "1_Pooling/config.json": {MEAN: False, "include_prompt": True} | dict.fromkeys(pooling, True),
        "model.safetensors": safetensors(numbered(shapes)),
        "tokenizer.json": {
            "model": {"type": "Unigram", "vocab": PIECES},
            "normalizer": {"type": "Sequence", "normalizers": normalizers},
            "added_tokens": [{"content": piece} for piece, _ in PIECES[:4]],
        },
    }
    export_encoder(written(tmp_path / "model", files), tmp_path / "out", name="small", licence="MIT")
    return tmp_path / "out"


@pytest.mark.parametrize(("pooling", "number"), [(MEAN, 1), (FIRST, 2)])
def test_an_encoder_keeps_its_pooling_pieces_and_exact_positions(tmp_path, pooling, number):
    path = encoder(tmp_path, pooling=[pooling])

    header = read_gguf(path)
    types = {tensor.name.removesuffix(".weight"): tensor.dtype for tensor in header.tensors}
    special = [
        header.metadata[f"tokenizer.ggml.{key}_token_id"] for key in ("bos", "padding", "eos", "unknown")
    ]
    assert types == {"token_embd": "Q8_0", "position_embd": "F32", "blk.3.attn_k": "Q8_0"}
    assert special == [0, 1, 2, 3]
    assert header.metadata["bert.pooling_type"] == number
    assert header.metadata["bert.attention.causal"] is False
    assert header.metadata["bert.context_length"] == 64
    assert header.metadata["tokenizer.ggml.token_type_count"] == 2
    assert struct.pack("<Q6i", 6, 3, 3, 3, 2, 1, 5) in path.read_bytes()
    assert struct.pack("<Q6f", 6, 0, 0, 0, 0, -2.5, -1000) in path.read_bytes()
    assert struct.pack("<Q", 3) + b"map" in path.read_bytes()


@pytest.mark.parametrize(
    ("change", "says"),
    [
        ({"config": {"hidden_act": "relu"}}, "hidden_act"),
        ({"config": {"position_embedding_type": "relative_key"}}, "position_embedding_type"),
        ({"config": {"vocab_size": 4}}, "more tokens"),
        ({"config": {"type_vocab_size": 0}}, "type_vocab_size"),
        ({"normalizers": [PRECOMPILED, {"type": "Lowercase"}]}, "tokenizer is not"),
        ({"pooling": [MEAN, FIRST]}, "pooling is not"),
        ({"pooling": ["pooling_mode_max_tokens"]}, "pooling is not"),
        ({"tensor": "crossattention"}, "not a tensor"),
    ],
)
def test_an_encoder_that_would_give_other_vectors_is_refused(tmp_path, change, says):
    with pytest.raises((InputError, FormatError), match=says):
        encoder(tmp_path, **change)


@pytest.mark.parametrize(
    "change",
    [
        {"config": {"hidden_act": "silu", "mlp_bias": False, "rope_scaling": {"rope_type": None}}},
        {
            "config": {
                "rope_scaling": {"type": "default"},
                "rope_parameters": {"type": "default", "rope_theta": 1e4},
            }
        },
        {"files": {INDEX: {"weight_map": dict.fromkeys(SHAPES, "model.safetensors")}}},
    ],
)
def test_a_folder_may_spell_out_what_is_usual(tmp_path, change):
    plan = planned(tmp_path, **change)

    assert (len(plan.tensors), plan.metadata["llama.rope.freq_base"]) == (len(SHAPES), 10_000)


@pytest.mark.parametrize(
    ("files", "says"),
    [
        (NO_WEIGHTS, "none"),
        (NO_WEIGHTS | {"weights.bin": b"x"}, "(?s)weights.bin, which.*Save the model"),
        (NO_WEIGHTS | {INDEX: {"weight_map": {}}}, "not in the folder"),
        (NO_WEIGHTS | {INDEX: {"weight_map": {"1": "a", "2": "b"}}, "a": ONE}, "not in the folder"),
        ({"chat_template.jinja": b"\xff"}, "not UTF-8"),
    ],
)
def test_a_refusal_says_what_is_wrong_with_the_files(tmp_path, files, says):
    with pytest.raises((InputError, FormatError), match=says):
        planned(tmp_path, files=files)


@pytest.mark.parametrize("size", [5, 7])
def test_an_encoders_pieces_are_padded_to_the_size_of_its_vocabulary(tmp_path, size):
    data = encoder(tmp_path, config={"vocab_size": size}).read_bytes()

    for key in (b"tokens", b"scores", b"token_type"):
        # An array begins with its type, which is 9, that of its items, and its length.
        array = data.partition(b"tokenizer.ggml." + key + struct.pack("<I", 9))[2]
        assert struct.unpack_from("<4xQ", array) == (size,)
