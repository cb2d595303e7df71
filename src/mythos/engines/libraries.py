"""Which library serves a model: llama.cpp for a GGUF file, Transformers for a folder of safetensors."""

from __future__ import annotations

import os
import re
import sys
import tempfile
from collections.abc import Mapping
from types import ModuleType
from typing import Final, cast

from mythos._base import extras
from mythos.errors import MachineError, WeightsError
from mythos.weights.safetensors import INDEX, SINGLE

LLAMA_CPP: Final = "xllamacpp"
TRANSFORMERS: Final = "transformers"
_NOWHERE: Final = "/"
_MISSING_LIBRARY: Final = re.compile(r"\b(lib[\w+.-]{1,60}): cannot open shared object file")
_OLD_LIBRARY: Final = re.compile(r"\b(lib[\w+.-]{1,60}): version `([A-Z]{1,10}_[\d.]{1,10})' not found")
_MISSING_MODULE: Final = re.compile(r"No module named '([\w.]{1,80})'")
_PACKAGES: Final = {
    "libgomp.so.1": "libgomp1 on Debian and Ubuntu, libgomp on RHEL",
    "libstdc++.so.6": "libstdc++6 on Debian and Ubuntu, libstdc++ on RHEL",
}


def library_for(formats: Mapping[str, str], *, adapter: bool = False) -> str:
    """Name the package that serves a model. This needs only file names, and so no key.

    Args:
        formats: the format of each of the model's files, by name.
        adapter: whether a sealed adapter is to be applied.

    Raises:
        WeightsError: no engine serves these files.
        MachineError: the library is not installed.
    """
    gguf_count = list(formats.values()).count("gguf")
    if gguf_count == 1:
        return LLAMA_CPP

    if SINGLE not in formats and INDEX not in formats:
        if gguf_count:
            present = f"{gguf_count} GGUF files"
            advice = "Choose one; for the parts of a split file use --engine llama-server."
        else:
            present = "neither"
            advice = "Save the model with save_pretrained()."
        raise WeightsError(
            "this model cannot be served",
            expected=f"one GGUF file, or a folder with {SINGLE} or {INDEX}",
            found=present,
            advice=advice,
        )

    for name in ("config.json", "tokenizer.json"):
        if name not in formats:
            raise WeightsError(
                f"the model's folder has no {name}",
                advice="Save both the model and its tokenizer there with save_pretrained().",
            )

    if adapter:
        raise WeightsError(
            "a sealed adapter needs a GGUF base", advice="Convert the base: mythos model export"
        )

    extras.require("transformers", "serving a safetensors folder")
    return TRANSFORMERS


def refuse_quantised(config: Mapping[str, object]) -> None:
    """Raise `WeightsError` if this config.json describes quantised weights."""
    if config.get("quantization_config"):
        raise WeightsError(
            "quantised safetensors cannot be served by the built-in engine",
            advice="Serve it with a stock engine: --engine vllm.",
        )


def explain_import_failure(text: str) -> MachineError | None:
    """Name what the loader or Python did not find. No other part of `text` is repeated: it may be secret."""
    if match := _MISSING_LIBRARY.search(text):
        package = _PACKAGES.get(match[1], "the one that has this file")
        advice = f"Install the system's package: {package}."
        return MachineError(f"the built-in engine lacks the library {match[1]}", advice=advice)

    if match := _OLD_LIBRARY.search(text):
        message = f"the system's {match[1]} is too old for the built-in engine"
        return MachineError(message, expected=match[2], advice="Use a newer release of the distribution.")

    if match := _MISSING_MODULE.search(text):
        message = f"the built-in engine lacks the Python module {match[1]}"
        return MachineError(message, advice="Install Mythos again, with its dependencies.")
    return None


def prepare_library() -> None:
    """Keep PyTorch and Transformers from looking for caches or the network. Call before importing them."""
    os.environ.update(TORCHINDUCTOR_CACHE_DIR=_NOWHERE, HF_HOME=_NOWHERE, HF_HUB_OFFLINE="1")
    tempfile.tempdir = _NOWHERE  # the libraries ask where files could be written, and write none
    # torch imports dill if it is installed, and dill opens a file for writing, which the engine may not.
    sys.modules.setdefault("dill", cast("ModuleType", None))
