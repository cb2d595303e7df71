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
    """Load a checkpoint's causal language model. Each tensor is decrypted when Transformers asks for it.

    Raises:
        SealError: a segment was changed.
        WeightsError: the architecture is not supported, or the tensors do not match config.json.
    """
    settings = checkpoint.read_json("config.json")
    config, model_class = architecture(settings)

    generation_settings = checkpoint.read_json("generation_config.json", optional=True)
    if generation_settings:
        generation_config = _library.GenerationConfig.from_dict(generation_settings)
    else:
        generation_config = _library.GenerationConfig.from_model_config(config)

    model, report = model_class.from_pretrained(
        None,
        config=config,
        state_dict={name: LazyTensor(checkpoint, name) for name in checkpoint.tensors},
        generation_config=generation_config,
        dtype="auto",
        ignore_mismatched_sizes=True,  # so that they are reported, and refused below by name
        output_loading_info=True,
    )
    _refuse_missing_tensors(report)
    _refuse_ignored_tensors(report, model, settings)

    return model.requires_grad_(False)


def _refuse_missing_tensors(report: Any) -> None:
    """Refuse tensors that are absent or misshapen. Transformers fills them at random, and only warns."""
    misshapen = [name for name, *_shapes in report["mismatched_keys"]]
    names = sorted({*report["missing_keys"], *misshapen})
    if names:
        raise WeightsError(
            "the weights do not match config.json",
            found=f"{len(names)} tensors missing or of another shape, such as {names[0]}",
        )


def _refuse_ignored_tensors(report: Any, model: Any, settings: dict[str, Any]) -> None:
    """Refuse tensors that the model drops from a linear layer, and whole layers that it drops."""
    # Layers for speculative decoding follow the ordinary ones, and the model is complete without them.
    if settings.get("num_nextn_predict_layers"):
        strict_modules = (torch.nn.Linear,)
    else:
        strict_modules = (torch.nn.Linear, torch.nn.ModuleList)

    names = sorted(
        name for name in report["unexpected_keys"] if isinstance(_owner(model, name), strict_modules)
    )
    if names:
        raise WeightsError(
            "the weights do not match config.json",
            found=f"{len(names)} tensors that the model would ignore, such as {names[0][:100]!r}",
        )


def _owner(module: Any, tensor: str) -> Any:
    """Return the innermost existing module on a tensor's path.

    This tells a dropped layer, bias or scale from a part that text does not need, such as an image encoder.
    """
    name, _, rest = tensor.partition(".")
    child = dict(module.named_children()).get(name)
    return module if child is None else _owner(child, rest)


def architecture(settings: dict[str, Any]) -> tuple[Any, Any]:
    """Return the configuration and the class. A model that also reads images is served for text alone."""
    model_type = str(settings.get("model_type"))
    if model_type not in _library.CONFIG_MAPPING:
        raise WeightsError(
            f"Transformers {transformers.__version__} does not know models of type {model_type[:80]!r}",
            advice="Upgrade Transformers. Code in the model's folder is never run.",
        )
    refuse_quantised(settings)
    config = _library.CONFIG_MAPPING[model_type].from_dict(settings)

    if type(config) in _library.MODEL_FOR_CAUSAL_LM_MAPPING:
        model_class = _library.MODEL_FOR_CAUSAL_LM_MAPPING[type(config)]
        is_text_part = model_class.config_class is config.sub_configs.get("text_config")
        if is_text_part:
            config = config.get_text_config()
        return config, model_class

    if type(config) in _library.MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING and not config.is_encoder_decoder:
        return config, _library.MODEL_FOR_IMAGE_TEXT_TO_TEXT_MAPPING[type(config)]

    raise WeightsError(f"a model of type {model_type!r} is no causal language model, and cannot be served")
