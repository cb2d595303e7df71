"""Folders with the file names, tensor names, ranks and packings of published models, and tiny random weights."""

import json
from math import prod

import numpy as np

WIDTH, INNER, LAYERS, EXPERTS = 256, 128, 2, 4
_ITEM_BYTES = {"BF16": 2, "F32": 4, "I32": 4}


def write_tensors(path, tensors, random):
    """Write a safetensors file. `tensors` gives each name its type and its shape."""
    header, data = {}, bytearray()
    for name, (dtype, *shape) in tensors.items():
        start = len(data)
        data += _values(dtype, prod(shape), random)
        header[name] = {"dtype": dtype, "shape": shape, "data_offsets": [start, len(data)]}

    text = json.dumps(header).encode()
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(len(text).to_bytes(8, "little") + text + data)


def _values(dtype, count, random):
    if dtype == "F32":  # only scales have this type
        return random.uniform(0.01, 0.02, count).astype("<f4").tobytes()
    if dtype == "BF16":
        floats = random.standard_normal(count, np.float32) / 50
        return (floats.view(np.uint32) >> 16).astype("<u2").tobytes()
    if dtype == "F8_E4M3":
        signs = random.integers(0, 2, count, np.uint8) << 7
        return (random.integers(0x40, 0x70, count, np.uint8) | signs).tobytes()
    return random.bytes(count * _ITEM_BYTES.get(dtype, 1))


def _linear(name, rows, columns, packing="bf16"):
    weight, scale = f"{name}.weight", f"{name}.weight_scale"
    return {
        "bf16": {weight: ("BF16", rows, columns)},
        "fp8": {weight: ("F8_E4M3", rows, columns), f"{scale}_inv": ("F32", rows // 128, columns // 128)},
        "int4": {f"{weight}_packed": ("I32", rows, columns // 8), scale: ("BF16", rows, columns // 32)},
        "nvfp4": {
            weight: ("U8", rows, columns // 2),
            scale: ("F8_E4M3", rows, columns // 16),
            f"{scale}_2": ("F32",),
        },
    }[packing]


def _layer(prefix, attention="bf16", experts="bf16", count=EXPERTS):
    tensors = {
        f"{prefix}.input_layernorm.weight": ("BF16", WIDTH),
        f"{prefix}.mlp.gate.weight": ("BF16", 16, WIDTH),
    }
    for part in "qo":
        tensors |= _linear(f"{prefix}.self_attn.{part}_proj", WIDTH, WIDTH, attention)
    for number in range(count):
        expert = f"{prefix}.mlp.experts.{number}"
        tensors |= _linear(f"{expert}.up_proj", INNER, WIDTH, experts)
        tensors |= _linear(f"{expert}.down_proj", WIDTH, INNER, experts)
    return tensors


def _model(prefix, **options):
    tensors = {f"{prefix}.embed_tokens.weight": ("BF16", 256, WIDTH), "lm_head.weight": ("BF16", 256, WIDTH)}
    for number in range(LAYERS):
        tensors |= _layer(f"{prefix}.layers.{number}", **options)
    return tensors


def _write(folder, tensors, random, files, shard="model-{:05}-of-00002.safetensors", first=1):
    names, weight_map = list(tensors), {}
    for number, part in enumerate((names[: len(names) // 2], names[len(names) // 2 :]), first):
        write_tensors(folder / shard.format(number), {name: tensors[name] for name in part}, random)
        weight_map |= dict.fromkeys(part, shard.format(number))

    index = "consolidated" if shard.startswith("consolidated") else "model"
    for name, content in (files | {f"{index}.safetensors.index.json": {"weight_map": weight_map}}).items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(json.dumps(content))


def _config(model_type):
    return {"config.json": {"model_type": model_type, "num_attention_heads": 4, "vocab_size": 256}}


def kimi(folder, random):
    """Experts in INT4, a vision tower, and a tokenizer that is a program."""
    tensors = _model("language_model.model", experts="int4", count=16)
    tensors["vision_tower.patch_embed.proj.weight"] = ("BF16", 64, 3, 14, 14)
    files = _config("kimi_k25") | {"tiktoken.model": "", "tokenization_kimi.py": ""}
    _write(folder, tensors, random, files, "model-{:05}-of-000002.safetensors")


def glm(folder, random):
    """Experts in NVFP4, and an MTP head that is one more layer."""
    tensors = _model("model", experts="nvfp4", count=16) | _layer(f"model.layers.{LAYERS}")
    _write(folder, tensors, random, _config("glm_moe_dsa"))


def qwen(folder, random):
    """FP8, with an MTP head whose experts end in the same names as the model's."""
    tensors = _model("model.language_model", attention="fp8", experts="fp8") | _layer(
        "mtp.layers.0", "fp8", "fp8"
    )
    _write(folder, tensors, random, _config("qwen3_5_moe"), "model.safetensors-{:05}-of-00002.safetensors")


def llama(folder, random):
    """Stacked experts, and a draft model that repeats the model's tensor names."""
    tensors = _model("language_model.model", count=0)
    for number in range(LAYERS):
        tensors[f"language_model.model.layers.{number}.feed_forward.experts.gate_up_proj"] = (
            "BF16",
            EXPERTS,
            WIDTH,
            2 * INNER,
        )

    _write(folder, tensors, random, _config("llama4") | {"draft/config.json": {"model_type": "llama"}})
    write_tensors(
        folder / "draft/model.safetensors", _layer("language_model.model.layers.0", count=0), random
    )


def gpt_oss(folder, random):
    """MXFP4 in four dimensions, shards that count from 0, and two more copies of the weights."""
    tensors = _model("model", count=0)
    for number in range(LAYERS):
        experts = f"model.layers.{number}.mlp.experts.gate_up_proj"
        tensors[f"{experts}_blocks"] = ("U8", 16, WIDTH, 16, 16)
        tensors[f"{experts}_scales"] = ("U8", 16, WIDTH, 16)
        tensors[f"{experts}_bias"] = ("BF16", 16, WIDTH)

    _write(
        folder,
        tensors,
        random,
        _config("gpt_oss") | {"metal/model.bin": "", "original/config.json": {}},
        first=0,
    )
    write_tensors(folder / "original/model.safetensors", _linear("block.0.attn.qkv", WIDTH, WIDTH), random)


def mistral(folder, random):
    """Mistral's own format, without config.json and tokenizer.json, and a draft model in that format."""

    def layers(count):
        tensors = {"tok_embeddings.weight": ("BF16", 256, WIDTH)}
        for number in range(count):
            for name in ("attention.wq_a", "attention.wo", "experts.0.w1", "experts.1.w1"):
                tensors |= _linear(f"layers.{number}.{name}", WIDTH, WIDTH, "fp8")
        return tensors

    files = {"params.json": {"n_heads": 4}, "tekken.json": {}, "draft/params.json": {}}
    _write(folder, layers(LAYERS), random, files, "consolidated-{:05}-of-00002.safetensors")
    write_tensors(folder / "draft/consolidated.safetensors", layers(1), random)


FAMILIES = {family.__name__: family for family in (kimi, glm, qwen, llama, gpt_oss, mistral)}


def write_family(name, parent):
    """Write a family's folder below `parent`, and return it."""
    FAMILIES[name](parent / name, np.random.default_rng(0))
    return parent / name
