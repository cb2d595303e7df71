"""Choose the layers of a base that LoRA trains, by their shapes and by what PEFT does with them.

PEFT's own `all-linear` is not enough. It misses most stacks of experts, and in other mixtures of experts it
takes the dense and shared feed-forward layers for routed ones. So each kind of matrix is tried on a copy of
the model that has no weights: first as a module, which costs fewer operations, and then as a parameter.
"""
# transformers, peft and torch annotate themselves only in part
# pyright: reportUnknownMemberType=false, reportUnknownVariableType=false, reportUnknownArgumentType=false
# pyright: reportMissingTypeStubs=false

from __future__ import annotations

import copy
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Any, Final

import torch
from peft import LoraConfig, get_peft_model
from peft.tuners.lora import LoraLayer
from torch import nn
from transformers.pytorch_utils import Conv1D

from mythos.errors import InputError
from mythos.train.base import Base, quiet
from mythos.train.matrices import kind_of, list_kinds, matrices_of, module_of
from mythos.train.merge import unwritable

_USE_A_FOLDER: Final = "Adapt the model's Hugging Face folder instead, with `mythos adapt`."
_PLAIN_PRODUCTS: Final = (nn.Linear.forward, Conv1D.forward)


@dataclass(frozen=True, slots=True)
class Layers:
    """What an adapter trains, as PEFT's `target_modules` and `target_parameters`."""

    modules: tuple[str, ...]
    parameters: tuple[str, ...] = ()

    def wrap(self, model: Any, rank: int) -> Any:
        """Add LoRA matrices to these layers of a model, in place. PEFT refuses with `ValueError`."""
        config = LoraConfig(
            r=rank,
            lora_alpha=2 * rank,
            target_modules=list(self.modules),
            target_parameters=list(self.parameters) or None,
            task_type="CAUSAL_LM",
        )
        with quiet():
            return get_peft_model(model, config)

    def tried_on(self, model: Any, rank: int) -> Any:
        """Return a copy of a model without weights, with these layers wrapped. None if PEFT refuses them."""
        with torch.random.fork_rng(devices=[]), torch.device("meta"), quiet():
            empty = type(model)(copy.deepcopy(model.config))
            try:
                return self.wrap(empty, rank)
            except ValueError:
                return None


EARLIER_LAYERS: Final = Layers(("q_proj", "k_proj", "v_proj", "o_proj", "gate_proj", "up_proj", "down_proj"))
"""What releases up to 0.6.0 asked of PEFT. Their unfinished runs do not record it."""


def choose_layers(base: Base) -> Layers:
    """Choose every matrix that PEFT can adapt, and that the base's format can take back.

    Raises:
        InputError: there is none.
    """
    matrices = matrices_of(base.model)
    lost = _lost_in_export(base, matrices)
    shared = _shared_in(base.model)

    by_kind: dict[tuple[str, type], list[str]] = defaultdict(list)
    for name in matrices:
        if name not in lost and name not in shared:
            by_kind[kind_of(name), type(base.model.get_submodule(module_of(name)))].append(name)

    modules: list[str] = []
    parameters: list[str] = []
    for (_, module_class), names in by_kind.items():
        example = names[0]
        is_plain = module_class.forward in _PLAIN_PRODUCTS
        if is_plain and _adapts_only(example, Layers((module_of(example),)), base.model):
            modules += map(module_of, names)
        elif _adapts_only(example, Layers((), (example,)), base.model):
            parameters += names

    if not modules and not parameters:
        advice = _USE_A_FOLDER if lost else "Train every weight instead, with --full."
        raise InputError("the base has no layer that LoRA can train and Mythos can write back", advice=advice)
    return Layers(_shortened(modules, base.model), tuple(parameters))


def _shared_in(model: Any) -> set[str]:
    """Name the tensors that several layers share. Merging would give each layer the changes of all."""
    parameters = dict(model.named_parameters(remove_duplicate=False))
    uses = Counter(parameters.values())
    return {name for name, parameter in parameters.items() if uses[parameter] > 1}


def _adapts_only(name: str, layers: Layers, model: Any) -> bool:
    wrapped = layers.tried_on(model, rank=1)
    return wrapped is not None and list(adapted_in(wrapped)) == [name]


def _shortened(modules: Collection[str], model: Any) -> tuple[str, ...]:
    """Name each module by the last part of its name, as is usual, unless that also names another."""
    others = {name for name, _ in model.named_modules()}.difference(modules)
    ambiguous = {name.rpartition(".")[2] for name in others}

    names: set[str] = set()
    for name in modules:
        last = name.rpartition(".")[2]
        names.add(name if last in ambiguous else last)
    return tuple(sorted(names))


def adapted_in(wrapped: Any) -> dict[str, Any]:
    """Return PEFT's LoRA layers in a model, each under the name of the base's tensor that it changes."""
    layers: dict[str, Any] = {}
    for name, module in wrapped.get_base_model().named_modules():
        if isinstance(module, LoraLayer):
            parameter = getattr(module, "parameter_name", "weight")
            layers[f"{name.replace('.base_layer', '')}.{parameter}"] = module
    return layers


def require_exportable(base: Base, names: Iterable[str]) -> None:
    """Refuse to change tensors that the base's format could not take back. The model must be unchanged.

    Raises:
        InputError: there are some.
    """
    if lost := _lost_in_export(base, names):
        raise InputError(
            "Mythos cannot write all trained tensors back into this GGUF file",
            found=list_kinds(lost),
            advice=_USE_A_FOLDER,
        )


def _lost_in_export(base: Base, names: Iterable[str]) -> set[str]:
    if not base.path.is_file():
        return set()

    weights = {name: base.model.get_parameter(name).detach().cpu().numpy() for name in names}
    return unwritable(base.path, weights)


def describe_layers(wrapped: Any) -> str:
    """Say which kinds of tensors an adapter trains, and which it leaves alone."""
    adapted = adapted_in(wrapped)

    frozen: set[str] = set()
    for name, parameter in wrapped.get_base_model().named_parameters(remove_duplicate=False):
        if not parameter.requires_grad and parameter.ndim > 1:
            frozen.add(name.replace(".base_layer", ""))

    trained = list_kinds(adapted)
    left = list_kinds(frozen.difference(adapted))
    return f"LoRA trains {trained}. It leaves alone {left}, and all vectors, such as norms and biases."


def describe_unreached(wrapped: Any) -> str:
    """Name the adapted layers that training did not change, such as an image encoder's. Empty if none."""
    unchanged = [name for name, layer in adapted_in(wrapped).items() if not layer.lora_B.default.weight.any()]
    return f"No gradient reached {list_kinds(unchanged)}, so these are unchanged too." if unchanged else ""
