"""Convert a Hugging Face folder to one GGUF file that the hub's engine can serve.

Three families are supported: `LlamaForCausalLM`, `Qwen2ForCausalLM` and `Qwen3ForCausalLM`. Every setting
that their Hugging Face code reads is either carried over or must have its default value. Anything else is
rejected with an error that names it, because an engine that ignores a setting gives fluent but wrong answers.
The same folder, name and precision always give the same bytes.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, cast

import numpy as np
from numpy.typing import NDArray

from mythos.errors import FormatError, InputError, WeightsError
from mythos.model.folder import Folder, as_list, as_object, open_folder
from mythos.model.gguf import Precision, Stored, Value, stored_as, write_gguf
from mythos.model.vocabulary import vocabulary
from mythos.units import Digest
from mythos.weights import identify
from mythos.weights.tensor_names import gguf_name, interleaved

THETA: Final = 10_000.0
"""The default RoPE base (Su et al. 2021, and the default of transformers)."""

_F32_MIN, _F32_MAX = float(np.finfo(np.float32).tiny), float(np.finfo(np.float32).max)
_HEAD: Final = "lm_head.weight"
_EMBEDDING: Final = "model.embed_tokens.weight"
_ROPE_FREQS: Final = "rope_freqs.weight"


@dataclass(frozen=True, slots=True)
class Family:
    """What distinguishes an architecture.

    Attributes:
        name: the name in GGUF and in the configuration's `model_type`.
        biased: projections that have a bias.
        normed: each head's queries and keys have a norm.
        paired: llama.cpp rotates adjacent query and key dimensions, so their rows must be interleaved.
    """

    name: str
    biased: tuple[str, ...] = ()
    normed: bool = False
    paired: bool = False


FAMILIES: Final = {
    "LlamaForCausalLM": Family("llama", paired=True),
    "Qwen2ForCausalLM": Family("qwen2", biased=("q_proj", "k_proj", "v_proj")),
    "Qwen3ForCausalLM": Family("qwen3", normed=True),
}
_NEUTRAL: Final[Mapping[str, tuple[object, ...]]] = {
    "hidden_act": ("silu",),
    "attention_bias": (False,),
    "mlp_bias": (False,),
    "use_sliding_window": (False,),
    "partial_rotary_factor": (1.0,),
    "quantization_config": (),
}
"""Settings that must be absent or have one of these values."""


@dataclass(frozen=True, slots=True)
class Sizes:
    """The sizes of a decoder, as its configuration states them."""

    layers: int
    width: int
    inner: int
    heads: int
    kv_heads: int
    head: int
    vocab: int
    context: int


@dataclass(frozen=True, slots=True)
class Plan:
    """A folder that can be exported, and how.

    Attributes:
        weights: the folder's root digest, which is the exported file's parent.
        notes: warnings tokenizer_config where the engine will behave differently.
    """

    path: Path
    weights: Digest
    metadata: Mapping[str, Value]
    tensors: Mapping[str, Stored]
    notes: tuple[str, ...]


def plan_export(path: Path, *, name: str, licence: str | None = None) -> Plan:
    """Decide how a folder becomes a GGUF file; its tensors are not read yet.

    Args:
        path: the folder.
        name: the model's name.
        licence: the SPDX identifier of its licence, if known.

    Raises:
        InputError: an architecture, tokenizer or setting that is not supported; the message names it.
        FormatError, WeightsError: a folder that is inconsistent or incomplete; see `open_folder`.
    """
    if not name.strip() or not name.isprintable() or len(name) > 200:
        raise InputError(
            "invalid model name", expected="1 to 200 printable characters", found=ascii(name)[:60]
        )
    folder = open_folder(path)
    family = _family(folder.config)
    sizes = _sizes(folder)
    tensors = _tensors(folder, family, sizes)  # verifies the declared sizes before they size an allocation
    metadata, rope_freqs = _metadata(family, sizes, folder.config)
    if rope_freqs is not None:
        if not family.paired:
            raise InputError(f"llama3 RoPE scaling is not supported for {family.name}")
        tensors[_ROPE_FREQS] = Stored(rope_freqs.shape, lambda: rope_freqs)
    if not (path / "tokenizer.json").exists():
        raise InputError(
            f"no tokenizer.json in {path}",
            expected="a tokenizer of the tokenizers library",
            advice="Save it with transformers: AutoTokenizer.from_pretrained(…).save_pretrained(…).",
        )
    vocab = vocabulary(
        folder.document("tokenizer.json"),
        tokenizer_config := folder.document("tokenizer_config.json"),
        folder.config,
        folder.document("generation_config.json"),
        _chat_template(path, tokenizer_config),
        size=sizes.vocab,
    )
    head: dict[str, Value] = {"general.architecture": family.name, "general.name": name}
    if licence:
        head["general.license"] = licence
    return Plan(path, folder.manifest.root, {**head, **metadata, **vocab.metadata}, tensors, vocab.notes)


def write_export(plan: Plan, out: Path, *, precision: Precision = "f16") -> None:
    """Write the planned file atomically, replacing any file at `out`.

    Raises:
        InputError: a value is too large for `precision`, or a row does not divide into its blocks.
        WeightsError: a tensor with NaN or infinity, a folder that changed since planning.
    """
    if out.resolve().is_relative_to(plan.path.resolve()):
        raise InputError(f"{out} is inside the folder being exported", advice="Write it beside the folder.")
    metadata = {**plan.metadata, **stored_as(precision)}

    def unchanged() -> None:
        if identify(plan.path).root != plan.weights:
            raise WeightsError(
                f"{plan.path} changed while it was read", advice="Stop whatever writes to it and try again."
            )

    write_gguf(out, metadata, plan.tensors, precision, check=unchanged)


def export_outlook(path: Path) -> str:
    """Tell the user, before training, whether a model adapted from this folder can be exported."""
    try:
        plan_export(path, name="model")
    except (InputError, WeightsError) as error:
        return f"the result cannot be exported as GGUF: {error}"
    return "the result can be exported as GGUF with `mythos model export`"


def _family(config: Mapping[str, Any]) -> Family:
    stated = as_list(config.get("architectures"))
    name = str(stated[0]) if len(stated) == 1 else str(stated)
    family = FAMILIES.get(name)
    if family is None or config.get("model_type", family.name) != family.name:
        raise InputError(
            "the architecture is not supported",
            expected=", ".join(FAMILIES),
            found=f"{name}, model_type {config.get('model_type')}"[:200],
            advice="Serve the folder with vLLM, or convert it with llama.cpp's own tools.",
        )
    for key, neutral in _NEUTRAL.items():
        value = config.get(key)
        if value is not None and value not in neutral:
            raise InputError(
                f"{key} is not supported",
                expected=f"{neutral[0]} or nothing" if neutral else "nothing",
                found=str(value)[:200],
            )
    kinds: Any = config.get("layer_types") or []
    if not isinstance(kinds, list) or any(kind != "full_attention" for kind in as_list(cast("Any", kinds))):
        raise InputError("sliding-window attention is not supported", expected="full_attention")
    return family


def _sizes(folder: Folder) -> Sizes:
    config = folder.config
    width, heads = _positive_int(config, "hidden_size"), _positive_int(config, "num_attention_heads")
    sizes = Sizes(
        layers=_positive_int(config, "num_hidden_layers"),
        width=width,
        inner=_positive_int(config, "intermediate_size"),
        heads=heads,
        kv_heads=_positive_int(config, "num_key_value_heads", heads),
        head=_positive_int(config, "head_dim", width // heads),
        vocab=_positive_int(config, "vocab_size"),
        context=_positive_int(config, "max_position_embeddings"),
    )
    if sizes.heads % sizes.kv_heads or sizes.head % 2 or sizes.layers > len(folder.tensors):
        raise FormatError(
            "config.json has inconsistent sizes",
            expected="whole groups of heads, an even head_dim, no more layers than tensors",
            found=f"{sizes.heads} heads, {sizes.kv_heads} key-value heads, head_dim {sizes.head}, "
            f"{sizes.layers} layers, {len(folder.tensors)} tensors",
        )
    return sizes


def _positive_int(config: Mapping[str, Any], key: str, default: int | None = None) -> int:
    value = config.get(key)
    value = default if value is None else value
    if type(value) is not int or not 1 <= value < 1 << 31:
        raise FormatError(f"config.json: {key} is wrong", expected="a whole number", found=str(value)[:40])
    return value


def _positive_float(where: Mapping[str, Any], key: str) -> float:
    value = where.get(key)
    # GGUF stores these settings as 32-bit floats.
    if type(value) not in {int, float} or not _F32_MIN <= cast("float", value) <= _F32_MAX:
        raise FormatError(
            f"config.json: {key} is wrong",
            expected="a number that is positive and fits in 32 bits",
            found=str(value)[:40],
        )
    return float(cast("float", value))


def _metadata(
    family: Family, sizes: Sizes, config: Mapping[str, Any]
) -> tuple[dict[str, Value], NDArray[np.float32] | None]:
    """The sizes as GGUF metadata, and per-frequency RoPE divisors if the scaling needs them."""
    rope = _rope_settings(config)
    sources = [where for where in (config, rope) if where.get("rope_theta") is not None]
    stated = {_positive_float(where, "rope_theta") for where in sources}
    if len(stated) > 1:
        raise FormatError("config.json has two different values of rope_theta", found=str(sorted(stated)))
    kind = rope.get("rope_type", rope.get("type", "default")) or "default"
    theta = stated.pop() if stated else THETA
    values: dict[str, Value] = {
        "block_count": sizes.layers,
        "context_length": sizes.context,
        "embedding_length": sizes.width,
        "feed_forward_length": sizes.inner,
        "attention.head_count": sizes.heads,
        "attention.head_count_kv": sizes.kv_heads,
        "attention.key_length": sizes.head,
        "attention.value_length": sizes.head,
        "attention.layer_norm_rms_epsilon": _positive_float(config, "rms_norm_eps"),
        "rope.dimension_count": sizes.head,
        "rope.freq_base": theta,
        "vocab_size": sizes.vocab,
    }
    rope_freqs = None
    if kind not in ("default", "linear", "llama3") or rope.get("partial_rotary_factor", 1.0) != 1.0:
        raise InputError(
            "this kind of RoPE scaling is not supported",
            expected="default, linear or llama3, of whole heads",
            found=str(rope)[:200],
        )
    if kind == "linear":
        values |= {"rope.scaling.type": "linear", "rope.scaling.factor": _positive_float(rope, "factor")}
    elif kind == "llama3":
        rope_freqs = _llama3(rope, theta, sizes.head)
    return {f"{family.name}.{key}": value for key, value in values.items()}, rope_freqs


def _rope_settings(config: Mapping[str, Any]) -> dict[str, Any]:
    """The RoPE settings, from `rope_scaling` or the newer `rope_parameters`. The two must agree."""
    settings: list[dict[str, Any]] = []
    for key in ("rope_scaling", "rope_parameters"):
        value: Any = config.get(key)
        if value is not None and not isinstance(value, dict):
            raise FormatError(f"config.json: {key} is wrong", expected="an object", found=str(value)[:40])
        settings.append(as_object(value))
    older, newer = settings
    # Versions of transformers differ in which of the two takes precedence.
    if older and newer and {**older, "rope_theta": 0} != {**newer, "rope_theta": 0}:
        raise FormatError(
            "config.json: rope_scaling and rope_parameters differ", found=f"{older} and {newer}"[:200]
        )
    return older | newer


def _llama3(rope: Mapping[str, Any], theta: float, head: int) -> NDArray[np.float32]:
    """The divisor of each RoPE frequency (the technical report of Llama 3.1, and its reference code)."""
    factor, old = _positive_float(rope, "factor"), _positive_float(rope, "original_max_position_embeddings")
    low, high = _positive_float(rope, "low_freq_factor"), _positive_float(rope, "high_freq_factor")
    if low >= high:
        raise FormatError(
            "config.json: low_freq_factor is not below high_freq_factor", found=f"{low}, {high}"
        )
    turns = old * theta ** (-np.arange(0, head, 2) / head) / (2 * math.pi)
    kept = np.clip((turns - low) / (high - low), 0, 1)
    return (1 / ((1 - kept) / factor + kept)).astype(np.float32)


def _tensors(folder: Folder, family: Family, sizes: Sizes) -> dict[str, Stored]:
    """Map every tensor to its GGUF name, rejecting missing, unexpected and misshapen ones."""
    wanted = _shapes(family, sizes)
    # Older versions of transformers saved the RoPE frequencies; the configuration determines them anyway.
    actual = {n: t.shape for n, (_, t) in folder.tensors.items() if not n.endswith("rotary_emb.inv_freq")}
    tied = bool(folder.config.get("tie_word_embeddings", False))
    if tied and _HEAD not in actual:
        del wanted[_HEAD]
    wrong = sorted(name for name in actual.keys() | wanted.keys() if actual.get(name) != wanted.get(name))
    if wrong:
        first = wrong[0]
        raise FormatError(
            f"config.json and the tensors disagree about {first[:100]}",
            expected=str(wanted.get(first, "no such tensor")),
            found=f"{actual.get(first, 'no such tensor')}, and {len(wrong) - 1} more",
        )
    if tied and wanted.pop(_HEAD, None) and not np.array_equal(folder.read(_HEAD), folder.read(_EMBEDDING)):
        raise FormatError(
            "config.json ties the head to the embedding, but they differ",
            advice="Correct tie_word_embeddings.",
        )
    converted: dict[str, Stored] = {}
    for name, shape in wanted.items():
        heads = sizes.heads if "q_proj" in name else sizes.kv_heads if "k_proj" in name else 0
        converted[gguf_name(name)] = _stored(folder, name, shape, heads if family.paired else 0)
    return converted


def _stored(folder: Folder, name: str, shape: tuple[int, ...], heads: int) -> Stored:
    def read() -> NDArray[np.float32]:
        return interleaved(folder.read(name), heads) if heads else folder.read(name)

    return Stored(shape, read)


def _shapes(family: Family, sizes: Sizes) -> dict[str, tuple[int, ...]]:
    """The tensors of an architecture with these sizes, rows first."""
    width, inner = sizes.width, sizes.inner
    queries, keys = sizes.heads * sizes.head, sizes.kv_heads * sizes.head
    layer: dict[str, tuple[int, ...]] = {
        "input_layernorm.weight": (width,),
        "self_attn.q_proj.weight": (queries, width),
        "self_attn.k_proj.weight": (keys, width),
        "self_attn.v_proj.weight": (keys, width),
        "self_attn.o_proj.weight": (width, queries),
        "post_attention_layernorm.weight": (width,),
        "mlp.gate_proj.weight": (inner, width),
        "mlp.up_proj.weight": (inner, width),
        "mlp.down_proj.weight": (width, inner),
    }
    for name in family.biased:
        layer[f"self_attn.{name}.bias"] = layer[f"self_attn.{name}.weight"][:1]
    if family.normed:
        layer |= {"self_attn.q_norm.weight": (sizes.head,), "self_attn.k_norm.weight": (sizes.head,)}
    return {
        _EMBEDDING: (sizes.vocab, width),
        **{f"model.layers.{n}.{name}": shape for n in range(sizes.layers) for name, shape in layer.items()},
        "model.norm.weight": (width,),
        _HEAD: (sizes.vocab, width),
    }


def _chat_template(path: Path, tokenizer_config: Mapping[str, Any]) -> str | None:
    """The model's chat template, if it has one."""
    if (path / "chat_template.jinja").exists():
        try:
            return (path / "chat_template.jinja").read_bytes().decode()
        except UnicodeDecodeError as error:
            raise FormatError("chat_template.jinja is not UTF-8", found=f"byte {error.start}") from error
    template: Any = tokenizer_config.get("chat_template")
    if isinstance(template, list):  # a list of named templates
        named = {
            one.get("name"): one.get("template") for one in map(as_object, as_list(cast("Any", template)))
        }
        template = named.get("default")
    if template is not None and not isinstance(template, str):
        raise FormatError("tokenizer_config.json: the chat template is not text")
    return template
