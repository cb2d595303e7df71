"""The auditor's copy of the model. It builds each prompt itself, so a hub cannot add to one unseen."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Generator, Mapping
from pathlib import Path
from typing import Any

import numpy as np

from mythos._base.resources import cores
from mythos.engines.native import Model, Vocabulary
from mythos.engines.reasoning import Prompt
from mythos.engines.templates import ChatTemplate
from mythos.errors import InputError
from mythos.weights.gguf import read_gguf
from mythos.weights.manifest import model_files


class Reference:
    """The original weights, loaded by `open_reference`."""

    def __init__(self, path: Path, model: Model, context: int) -> None:
        self.model, self.context = model, context
        self.metadata = read_gguf(path).metadata
        self.vocabulary, self.template = Vocabulary(path), ChatTemplate.of_gguf(path)

    def prompt(self, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        """Make a request's prompt and its tokens, as an engine does, or raise `InputError` as it does."""
        prompt = Prompt("") if "prompt" in body else self.template.render(body)
        return prompt, self.vocabulary.prompt_tokens(prompt.text, body)

    @functools.cached_property
    def batch_invariant(self) -> bool:
        """Whether logits are the same in a batch as one by one. That depends on the weights' quantisation."""
        tokens = [self.model.size * step // 17 for step in range(17)]
        together, alone = (list(self.model.logits(tokens[:1], tokens[1:], batch)) for batch in (16, 1))
        return np.array_equal(together, alone)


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
    """Load a GGUF file for answers of up to `context` tokens, prompt included."""
    context += -context % 256  # as the library rounds it at the hub
    with contextlib.closing(Model(path, context, threads or cores())) as model:
        yield Reference(path, model, context)
