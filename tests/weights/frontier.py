"""Write a folder with the files, tensors and number types of a frontier mixture of experts, at any width."""

import json
import math
import os
import struct
from dataclasses import dataclass

import numpy as np

BYTES = {"F8_E4M3": 1, "U8": 1, "BF16": 2, "F32": 4}
OTHER_FILES = ("LICENSE", "README.md", "modeling_own.py", "figures/benchmark.png", "inference/generate.py")


@dataclass(frozen=True)
class Shape:
    """The defaults give DeepSeek-V3's layout, with about 92,000 tensors.

    `experts_as` is `F8_E4M3`, `BF16`, or `U8` for experts that are packed in 4 bits.
    """

    hidden: int = 128
    expert: int = 96
    layers: int = 59
    experts: int = 256
    shards: int = 163
    experts_as: str = "F8_E4M3"

    def tensors(self):
        """Yield the name, type and shape of each tensor."""
        for name in ("model.embed_tokens", "lm_head"):
            yield f"{name}.weight", "BF16", (1024, self.hidden)
        for layer in range(self.layers):
            yield from self._layer(f"model.layers.{layer}")

    def _layer(self, layer):
        attention_as = "F8_E4M3" if self.experts_as == "F8_E4M3" else "BF16"
        for name in ("q_a_proj", "q_b_proj", "kv_a_proj_with_mqa", "kv_b_proj", "o_proj"):
            yield from linear(f"{layer}.self_attn.{name}", attention_as, self.expert, self.hidden)
        for name in ("input", "post_attention", "self_attn.q_a", "self_attn.kv_a"):
            yield f"{layer}.{name}_layernorm.weight", "BF16", (self.hidden,)
        yield f"{layer}.mlp.gate.weight", "BF16", (self.experts, self.hidden)

        for number in range(self.experts):
            expert = f"{layer}.mlp.experts.{number}"
            yield from linear(f"{expert}.gate_proj", self.experts_as, self.expert, self.hidden)
            yield from linear(f"{expert}.up_proj", self.experts_as, self.expert, self.hidden)
            yield from linear(f"{expert}.down_proj", self.experts_as, self.hidden, self.expert)


def linear(name, dtype, rows, columns):
    if dtype == "U8":
        yield f"{name}.weight", "U8", (rows, columns // 2)
        yield f"{name}.weight_scale", "U8", (rows, -(-columns // 32))
    else:
        yield f"{name}.weight", dtype, (rows, columns)
    if dtype == "F8_E4M3":
        yield f"{name}.weight_scale_inv", "F32", (-(-rows // 128), -(-columns // 128))


def write_frontier(folder, shape, seed=0):
    """Write the folder. Each tensor is a random stretch of one pool of numbers, which is quick."""
    random = np.random.default_rng(seed)
    count = 2 * shape.hidden * max(1024, shape.expert, shape.experts) + (1 << 20)
    codes = random.integers(0, 256, count, dtype=np.uint8) & 0x9F | 0x40
    floats = random.standard_normal(count, dtype=np.float32) * 0.02
    halves = (floats.view("u4") >> 16).astype("u2")
    pools = {"F8_E4M3": codes, "U8": codes, "F32": abs(floats), "BF16": halves}

    folder.mkdir(parents=True)
    tensors = list(shape.tensors())
    index = {}
    for number in range(shape.shards):
        part = tensors[number * len(tensors) // shape.shards : (number + 1) * len(tensors) // shape.shards]
        name = f"model-{number + 1:05}-of-{shape.shards:06}.safetensors"
        write_shard(folder / name, part, pools, random)
        index |= {tensor: name for tensor, _, _ in part}

    config = {"model_type": "deepseek_v3", "num_attention_heads": 128, "hidden_size": shape.hidden}
    (folder / "config.json").write_text(json.dumps(config))
    (folder / "model.safetensors.index.json").write_text(json.dumps({"weight_map": index}, indent=2))
    for name in OTHER_FILES:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(f"# {name}\n")
    return folder


def write_shard(path, tensors, pools, random):
    header = {"__metadata__": {"format": "pt"}}
    end = 0
    for name, dtype, shape in tensors:
        start = end
        end += math.prod(shape) * BYTES[dtype]
        header[name] = {"dtype": dtype, "shape": shape, "data_offsets": [start, end]}
    text = json.dumps(header, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 8)

    with path.open("wb") as file:
        file.write(struct.pack("<Q", len(text)) + text)
        for (_, dtype, shape), place in zip(tensors, random.random(len(tensors)), strict=True):
            start = int(place * (len(pools[dtype]) - math.prod(shape)))
            file.write(pools[dtype][start : start + math.prod(shape)])


def into_cache(folder, cache):
    """Move a folder into the layout of the Hugging Face cache, and return its snapshot.

    As in a current cache, weight files lie in a store that all repositories share, behind a second link.
    """
    repository = cache / f"models--example--{folder.name}"
    snapshot = repository / "snapshots" / ("0123456789" * 4)
    (repository / "blobs").mkdir(parents=True)

    for number, path in enumerate(sorted(path for path in folder.rglob("*") if path.is_file())):
        blob = path.rename(repository / "blobs" / f"{number:064x}")
        if path.suffix == ".safetensors":
            shared = cache / "blobs" / f"{number % 256:02x}" / f"{folder.name}-{number}"
            shared.parent.mkdir(parents=True, exist_ok=True)
            blob.rename(shared)
            blob.symlink_to(os.path.relpath(shared, blob.parent))

        link = snapshot / path.relative_to(folder)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(os.path.relpath(blob, link.parent))
    return snapshot
