"""The auditor's copy of the model. It builds each prompt itself, so a hub cannot add to one unseen."""

from __future__ import annotations

import contextlib
from collections.abc import Generator, Iterator, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any, Protocol

import numpy as np

from mythos._base.resources import cores
from mythos.engines import native
from mythos.engines.contract import Logits, Sampling
from mythos.engines.decoding import Vocabulary
from mythos.engines.libraries import TRANSFORMERS, library_for
from mythos.engines.reasoning import Prompt
from mythos.engines.templates import ChatTemplate
from mythos.weights.gguf import read_gguf
from mythos.weights.manifest import model_files


class Model(Protocol):
    """What computes logits."""

    def logits(self, prompt: Sequence[int], answer: Sequence[int]) -> Iterator[Logits]:
        """Yield the logits from which each token of `answer` was chosen."""
        ...


class Reference(Protocol):
    """The original weights, loaded by `open_reference`. `defaults` fill a request's sampling fields."""

    context: int
    defaults: dict[str, Any]
    template: ChatTemplate

    @property
    def model(self) -> Model:
        """Return what computes the logits."""
        ...

    @property
    def vocabulary(self) -> Vocabulary:
        """Return the model's tokens."""
        ...

    @property
    def exact(self) -> bool:
        """Whether an honest hub computes the same logits."""
        ...

    def prompt(self, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        """Make a request's prompt and its tokens, as an engine does, or raise `InputError` as it does."""
        ...


class _GgufReference:
    def __init__(self, path: Path, model: native.Model, context: int) -> None:
        self.model = model
        self.context = context
        self.defaults = asdict(Sampling.of({}, read_gguf(path).metadata))
        self.vocabulary = native.Vocabulary(path)
        self.template = ChatTemplate.of_gguf(path)

    def prompt(self, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        prompt = Prompt("") if "prompt" in body else self.template.render(body)
        return prompt, self.vocabulary.prompt_tokens(prompt.text, body)

    @property
    def exact(self) -> bool:
        """Whether logits are the same in a batch as one by one. That depends on the weights' quantisation."""
        first, *answer = [self.model.size * step // 17 for step in range(17)]  # spread over the vocabulary

        in_one_batch = list(self.model.logits([first], answer, len(answer)))
        one_by_one = list(self.model.logits([first], answer, 1))
        return np.array_equal(in_one_batch, one_by_one)


@contextlib.contextmanager
def open_reference(original: Path, *, context: int = 4096, threads: int = 0) -> Generator[Reference]:
    """Load a file or folder as a hub would, for answers of up to `context` tokens, prompt included.

    Raises:
        WeightsError, MachineError: as `library_for`.
    """
    files = dict(model_files(original))
    ggufs = [name for name in files if name.endswith(".gguf") or original.is_file()]
    formats = {name: "gguf" if name in ggufs else "" for name in files}

    if library_for(formats) == TRANSFORMERS:
        from mythos.watch.folder_reference import FolderReference  # an extra

        yield FolderReference(original, context, threads or cores())
        return

    [gguf] = ggufs
    path = files[gguf]
    read_gguf(path)  # explains what is wrong with a file, which llama.cpp does not

    context += -context % 256  # as the library rounds it at the hub
    with contextlib.closing(native.Model(path, context, threads or cores())) as model:
        yield _GgufReference(path, model, context)
