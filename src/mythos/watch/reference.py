"""The auditor's copy of the model. It builds each prompt itself, so a hub cannot add to one unseen."""

from __future__ import annotations

import contextlib
import functools
import importlib
import json
import secrets
import tempfile
from collections.abc import Generator, Sequence
from pathlib import Path
from typing import Any, cast

import numpy as np

from mythos._base.http import Peer
from mythos._base.resources import cores
from mythos.engines.generation import ControlWords, Delta, Failure, Finish, Reading
from mythos.engines.llama import Llama
from mythos.engines.native import Model, sampler_hook
from mythos.errors import EngineError, InputError
from mythos.weights.gguf import control_words, read_gguf
from mythos.weights.manifest import model_files


class Reference:
    """The original weights, loaded by `open_reference`."""

    def __init__(self, path: Path, model: Model, server: Any, peer: Peer, key: str, context: int) -> None:
        self.model, self.context = model, context
        self.metadata = read_gguf(path).metadata
        words = control_words(path)
        self._llama, self._peer, self._key = Llama(server, words), peer, key
        self._control = ControlWords(words)

    def prompt(self, body: dict[str, Any]) -> list[int]:
        """The tokens of a request's prompt; none if the model cannot read it."""
        prompt: str | list[int] | None = body.get("prompt")
        if isinstance(prompt, list):
            return prompt if all(token < self.model.size for token in prompt) else []
        if prompt is None:
            messages = [one | {"content": self._control.escape(one["content"])} for one in body["messages"]]
            prompt = self._call("/apply-template", messages=messages).get("prompt")
        return [] if prompt is None else self._call("/tokenize", content=prompt, add_special=True)["tokens"]

    def replay(self, body: dict[str, Any], tokens: Sequence[int]) -> tuple[str, Finish | Failure]:
        """The text and the ending that llama.cpp makes of these tokens. As slow as generating them."""
        remaining, pieces = iter(tokens), list[str]()

        def collect(event: Delta | Reading) -> bool:
            if isinstance(event, Delta):
                pieces.append(event.text)
            return False

        with sampler_hook().choosing(lambda _: next(remaining, 0)) as fields:
            kind = "text" if "prompt" in body else "chat"
            outcome = self._llama.generate(kind, body | fields | {"max_tokens": len(tokens)}, collect)
        return "".join(pieces), outcome

    @functools.cached_property
    def batch_invariant(self) -> bool:
        """Whether logits are the same in a batch as one by one. That depends on the weights' quantisation."""
        tokens = [self.model.size * step // 17 for step in range(17)]
        together, alone = (list(self.model.logits(tokens[:1], tokens[1:], batch)) for batch in (16, 1))
        return np.array_equal(together, alone)

    def _call(self, path: str, **body: Any) -> dict[str, Any]:
        headers = {"Authorization": f"Bearer {self._key}", "Content-Type": "application/json"}
        return json.loads(self._peer.request("POST", path, json.dumps(body).encode(), headers=headers).body)


def gguf_of(original: Path) -> Path:
    """The model file: `original` itself, or the one GGUF file in that folder."""
    files = [path for name, path in model_files(original) if name.endswith(".gguf") or original.is_file()]
    if len(files) != 1:
        raise InputError(
            "only a model in one GGUF file can be re-checked", found=f"{len(files)} GGUF files in {original}"
        )
    read_gguf(files[0])
    return files[0]


@contextlib.contextmanager
def open_reference(path: Path, *, context: int = 4096, threads: int = 0) -> Generator[Reference]:
    """Load a GGUF file for answers of up to `context` tokens, prompt included.

    The library offers its chat templates only over HTTP, so its server listens on a private Unix socket.
    """
    sampler_hook()
    library = cast("Any", importlib.import_module("xllamacpp"))
    threads, key = threads or cores(), secrets.token_hex(32)
    context += -context % 256  # as the library rounds it at the hub
    with tempfile.TemporaryDirectory(prefix="mythos-") as folder:
        params = library.CommonParams()
        params.model.path = str(path)
        params.hostnames, params.api_keys = [f"{folder}/llama.sock"], [key]
        params.ui = params.warmup = params.fit_params = False
        params.offline = params.no_extra_bufts = True  # so that it maps the weights and makes no second copy
        params.verbosity = params.enable_reasoning = params.cache_ram_mib = 0
        params.reasoning_format = library.common_reasoning_format.COMMON_REASONING_FORMAT_NONE
        params.cpuparams.n_threads, params.n_ctx, params.n_parallel = threads, context, 1
        try:
            server = library.Server(params)
        except (RuntimeError, ValueError) as error:
            raise EngineError(f"llama.cpp could not load {path.name}", found=str(error)[:300]) from error
        with (
            contextlib.closing(Model(path, context, threads)) as model,
            Peer(f"unix:{folder}/llama.sock", timeout=600) as peer,
        ):
            yield Reference(path, model, server, peer, key, context)
