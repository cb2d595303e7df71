"""Build a Transformers model from a sealed checkpoint. Code that comes with a model is never run."""

from __future__ import annotations

from typing import Any, cast

import torch
import transformers

from mythos.custody import SealedCheckpoint
from mythos.engines.libraries import refuse_quantised
from mythos.engines.tensors import LazyTensor
from mythos.errors import WeightsError

_library = cast("Any", transformers)


def load_model(checkpoint: SealedCheckpoint) -> Any:
    """The causal language model of a checkpoint. Each tensor is decrypted when Transformers asks for it.

    Raises:
        SealError: a segment was changed.
        WeightsError: the architecture is not supported, or the tensors do not match config.json.
    """
    settings = checkpoint.read_json("config.json")
    config, model_class = architecture(settings)
    generation = checkpoint.read_json("generation_config.json", optional=True)
    model, report = model_class.from_pretrained(
        None,
        config=config,
        state_dict={name: LazyTensor(checkpoint, name) for name in checkpoint.tensors},
        generation_config=_library.GenerationConfig.from_dict(generation)
        if generation
        else _library.GenerationConfig.from_model_config(config),
        dtype="auto",
        ignore_mismatched_sizes=True,  # so that they are reported, and refused below by name
        output_loading_info=True,
    )
    # Transformers fills these with random numbers and only warns.
    if wrong := sorted({*report["missing_keys"], *(name for name, *_ in report["mismatched_keys"])}):
        raise WeightsError(
            "the weights do not match config.json",
            found=f"{len(wrong)} tensors missing or of another shape, such as {wrong[0]}",
        )
    # Layers for speculative decoding follow the ordinary ones, and the model is complete without them.
    owners = (
        (torch.nn.Linear,)
        if settings.get("num_nextn_predict_layers")
        else (torch.nn.Linear, torch.nn.ModuleList)
    )
    if unused := sorted(
        name for name in report["unexpected_keys"] if isinstance(_owner(model, name), owners)
    ):
        raise WeightsError(
            "the weights do not match config.json",
            found=f"{len(unused)} tensors that the model would ignore, such as {unused[0][:100]!r}",
        )
    return model.requires_grad_(False)


def _owner(module: Any, tensor: str) -> Any:
    """Return the innermost existing module on a tensor's path.

    This tells a dropped layer, bias or scale from a part that text does not need, such as an image encoder.
    """
    name, _, rest = tensor.partition(".")
    child = dict(module.named_children()).get(name)
    return module if child is None else _owner(child, rest)


def architecture(settings: dict[str, Any]) -> tuple[Any, Any]:
    """Return the configuration and the class. A model that also reads images is served for text alone."""
    kind = str(settings.get("model_type"))
    if kind not in _library.CONFIG_MAPPING:
        raise WeightsError(
            f"Transformers {transformers.__version__} does not know models of type {kind[:80]!r}",
            advice="Upgrade Transformers. Code in the model's folder is never run.",
        )
    refuse_quantised(settings)
    config = _library.CONFIG_MAPPING[kind].from_dict(settings)
    if type(config) in _library.MODEL_FOR_CAUSAL_LM_MAPPING:
        model_class = _library.MODEL_FOR_CAUSAL_LM_MAPPING[type(config)]
        text_alone = model_class.config_class is config.sub_configs.get("text_config")
        return config.get_text_config() if text_alone else config, model_class
    if type(config) in _library.MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING and not config.is_encoder_decoder:
        return config, _library.MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING[type(config)]
    raise WeightsError(f"a model of type {kind!r} is no causal language model, and cannot be served")
