"""Count a model's active parameters in Transformers' own model, which is built without weights.

A parameter is active if a token's computation uses it. Of routed experts, that is the share that a router
chooses. A table that is only looked up, such as an embedding of tokens or of n-grams, is counted apart.
"""
# transformers and torch annotate themselves only in part
# pyright: reportUnknownMemberType=false, reportUnknownVariableType=false, reportUnknownArgumentType=false
# pyright: reportMissingTypeStubs=false

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from torch import nn

from mythos.compute.empty_model import build_empty, is_routed_experts, language_model_in, quietly
from mythos.compute.estimate import ACTIVE_ADVICE
from mythos.errors import InputError

_CHOSEN: Final = ("top_k", "num_experts_per_tok", "top_k_experts")
"""What Transformers' routers and configurations call the number of experts for one token."""


@dataclass(frozen=True, slots=True)
class ParameterCount:
    """The parameters of a language model.

    Attributes:
        active: those that one token is computed with, including the head.
        looked_up: those in tables, unless the head shares them.
        assumed: the sizes that bear on the count and that the file leaves to Transformers' defaults.
    """

    active: int
    looked_up: int
    assumed: str


def count_parameters(document: Mapping[str, Any]) -> ParameterCount:
    """Count the parameters of the language model that a config.json describes.

    Raises:
        InputError: Transformers cannot build it, or a size or the number of chosen experts is not clear.
    """
    try:
        return _count(document)
    except InputError as error:
        message = f"this config.json does not say enough to count its parameters: {error.message}"
        raise InputError(message, found=error.found, advice=ACTIVE_ADVICE) from error


def _count(document: Mapping[str, Any]) -> ParameterCount:
    with quietly():
        config_class, keys = language_model_in(document)
        model = build_empty(config_class, keys)
        if hasattr(model.config, "H_cycles"):
            raise InputError("a token passes through its layers several times, and each pass counts")

        active = _active_in(model)
        defaults = _assumed(config_class, keys, active)

    # Transformers leaves defaults out of the files that it writes. In any other, a missing size is unknown.
    assumed = ", ".join(f"{name} = {size}" for name, size in defaults.items())
    if defaults and "transformers_version" not in document:
        raise InputError(f"it lacks {', '.join(defaults)}")

    head = model.get_output_embeddings()
    tables = {module.weight for module in model.modules() if isinstance(module, nn.Embedding)}
    looked_up = sum(table.numel() for table in tables if table is not head.weight)
    return ParameterCount(active, looked_up, assumed)


def _active_in(module: Any, config: Any = None) -> int:
    """Count a module's active parameters. A layer that stands in several places counts in each."""
    config = config or module.config
    if isinstance(module, nn.Embedding):
        return 0

    active = sum(parameter.numel() for parameter in module.parameters(recurse=False))
    for name, child in module.named_children():
        if is_routed_experts(name, child):
            active += _active_in_experts(child, module, config)
        else:
            active += _active_in(child, config)
    return active


def _active_in_experts(experts: Any, block: Any, config: Any) -> int:
    """Count the share of a block's routed experts that one token passes through."""
    if getattr(config, "zero_expert_num", 0):
        raise InputError("some of its experts compute nothing, so the count depends on the trained router")

    total = len(experts) if isinstance(experts, nn.ModuleList) else getattr(experts, "num_experts", None)
    stated = (getattr(part, name, None) for part in (block, *block.children(), config) for name in _CHOSEN)
    chosen = next((number for number in stated if number is not None), None)
    if not (isinstance(total, int) and isinstance(chosen, int) and 0 < chosen <= total):
        raise InputError(
            "it is not clear how many experts a token passes through", found=f"{chosen} of {total}"
        )

    return sum(parameter.numel() for parameter in experts.parameters()) * chosen // total


def _assumed(config_class: Any, keys: Mapping[str, Any], active: int) -> dict[str, int]:
    """Find the sizes that a file leaves out, and with another value of which the count would differ."""
    aliases = config_class.attribute_map
    stated = {aliases.get(name, name) for name in keys}

    assumed: dict[str, int] = {}
    for field in dataclasses.fields(config_class):
        default = field.default if type(field.default) is int else 0
        is_size = default > 0 and not field.name.endswith("_id")
        if not is_size or aliases.get(field.name, field.name) in stated:
            continue

        try:
            matters = _active_in(build_empty(config_class, {**keys, field.name: 2 * default})) != active
        except InputError:
            matters = True
        if matters:
            assumed[field.name] = default

    return assumed
