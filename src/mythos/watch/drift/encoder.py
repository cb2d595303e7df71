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

    if len(text) <= limit:
        return text
    return f"{text[: limit // 2]} {text[-limit // 2 :]}"


@contextlib.contextmanager
def open_encoder(path: Path, threads: int = 0) -> Generator[Encoder]:
    """Load a GGUF embedding model."""
    if not any(key.endswith(".pooling_type") for key in read_gguf(path).metadata):
        raise InputError(f"{path} is not an embedding model", expected="a GGUF file with a pooling type")

    with tempfile.TemporaryDirectory(prefix="mythos-") as folder:
        server = _start_server(path, f"{folder}/llama.sock", threads or cores())
        digest = identify(path).resources[0].digest
        yield Encoder(digest, lambda text: _embed(server, text, path))


def _start_server(model: Path, socket: str, threads: int) -> Any:
    """Load a model into llama.cpp's server, within this process. Nobody gets the key to its socket."""
    library = cast("Any", importlib.import_module("xllamacpp"))
    params = library.CommonParams()
    params.model.path = str(model)
    params.embedding = True

    params.hostnames = [socket]
    params.api_keys = [secrets.token_hex(32)]
    params.offline = True
    params.ui = False
    params.verbosity = 0

    params.warmup = False
    params.fit_params = False
    params.cache_ram_mib = 0
    params.cpuparams.n_threads = threads
    params.n_parallel = 1
    params.n_ctx = params.n_batch = params.n_ubatch = _CONTEXT

    try:
        return library.Server(params)
    except (RuntimeError, ValueError) as error:
        raise EngineError(f"llama.cpp could not load {model.name}", found=str(error)[:300]) from error


def _embed(server: Any, text: str, model: Path) -> Floats:
    """Return the vector of a text's excerpt. If the model refuses it, a shorter excerpt is tried."""
    # Some tokenizers need up to four tokens for a character.
    for limit in (_CHARACTERS, _CHARACTERS // 4):
        reply = server.handle_embeddings({"input": [excerpt(text, limit) or "."]})
        if "data" in reply:
            return np.array(reply["data"][0]["embedding"], np.float64)

    raise EngineError(f"{model.name} could not embed a request")
