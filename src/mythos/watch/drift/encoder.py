"""Embed request texts on the auditor's machine, with llama.cpp."""

from __future__ import annotations

import contextlib
import importlib
import secrets
import tempfile
import unicodedata
from collections.abc import Callable, Generator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, cast

import numpy as np
from numpy.typing import NDArray

from mythos._base.resources import cores
from mythos.errors import EngineError, InputError
from mythos.units import Digest
from mythos.weights import identify
from mythos.weights.gguf import read_gguf

Floats = NDArray[np.float64]

_CONTEXT: Final = 512
_CHARACTERS: Final = 480


@dataclass(frozen=True, slots=True)
class Encoder:
    """The digest of an embedding model's file, and the function from a text to its unit vector."""

    digest: Digest
    embed: Callable[[str], Floats]


def excerpt(text: str, limit: int = _CHARACTERS) -> str:
    """The text without invisible characters; of a long one the beginning and end, where instructions are."""
    text = " ".join(unicodedata.normalize("NFKC", text).split())
    if not text.isprintable():
        text = "".join(filter(str.isprintable, text))
    return text if len(text) <= limit else f"{text[: limit // 2]} {text[-limit // 2 :]}"


@contextlib.contextmanager
def open_encoder(path: Path, threads: int = 0) -> Generator[Encoder]:
    """Load a GGUF embedding model."""
    if not any(key.endswith(".pooling_type") for key in read_gguf(path).metadata):
        raise InputError(f"{path} is not an embedding model", expected="a GGUF file with a pooling type")
    library = cast("Any", importlib.import_module("xllamacpp"))
    with tempfile.TemporaryDirectory(prefix="mythos-") as folder:
        params = library.CommonParams()
        params.model.path = str(path)
        params.hostnames = [f"{folder}/llama.sock"]
        params.api_keys = [secrets.token_hex(32)]
        params.ui = params.warmup = params.fit_params = False
        params.offline = params.embedding = True
        params.verbosity = params.cache_ram_mib = 0
        params.cpuparams.n_threads = threads or cores()
        params.n_parallel = 1
        params.n_ctx = params.n_batch = params.n_ubatch = _CONTEXT
        try:
            server = library.Server(params)
        except (RuntimeError, ValueError) as error:
            raise EngineError(f"llama.cpp could not load {path.name}", found=str(error)[:300]) from error

        def embed(text: str) -> Floats:
            # Some tokenizers need up to four tokens for a character.
            for limit in (_CHARACTERS, _CHARACTERS // 4):
                reply = server.handle_embeddings({"input": [excerpt(text, limit) or "."]})
                if "data" in reply:
                    return np.array(reply["data"][0]["embedding"], np.float64)
            raise EngineError(f"{path.name} could not embed a request")

        yield Encoder(identify(path).resources[0].digest, embed)
