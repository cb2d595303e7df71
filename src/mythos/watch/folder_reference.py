"""The auditor's copy of a Hugging Face folder (extra `transformers`)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch

from mythos._base import strict_json
from mythos.engines.contract import Logits
from mythos.engines.generation import LoadOptions
from mythos.engines.hf.engine import TransformersEngine
from mythos.engines.hf.loader import architecture
from mythos.engines.hf.vocabulary import Vocabulary
from mythos.engines.reasoning import Prompt
from mythos.errors import WeightsError


@dataclass(frozen=True, slots=True)
class _PlainFiles:
    folder: Path

    def __contains__(self, file: str) -> bool:
        return (self.folder / file).is_file()

    def read_text(self, file: str) -> str:
        return (self.folder / file).read_bytes().decode("utf-8-sig")

    def read_json(self, file: str, *, optional: bool = False) -> dict[str, Any]:
        if optional and file not in self:
            return {}
        return strict_json.loads(self.read_text(file), duplicates=True)


def vocabulary_of(folder: Path) -> Vocabulary:
    """Load a folder's tokenizer alone, whatever the architecture and quantisation."""
    files = _PlainFiles(folder)
    config = files.read_json("config.json")

    size = config.get("text_config", config).get("vocab_size")
    if not isinstance(size, int):
        raise WeightsError("config.json states no vocab_size")
    return Vocabulary(files, size, [0])  # nothing is generated, so no end token matters


def _load_model(folder: Path, threads: int) -> Any:
    torch.set_num_threads(threads)
    config, model_class = architecture(_PlainFiles(folder).read_json("config.json"))
    return model_class.from_pretrained(
        folder, config=config, dtype="auto", use_safetensors=True, local_files_only=True
    )


class FolderModel:
    """An unencrypted model that scores an answer in one pass: much faster than the hub, but not exact."""

    def __init__(self, folder: Path, threads: int) -> None:
        self._model = _load_model(folder, threads)

    def logits(self, prompt: Sequence[int], answer: Sequence[int]) -> Iterator[Logits]:
        """Yield the logits from which each token of `answer` was chosen."""
        tokens = torch.tensor([[*prompt, *answer[:-1]]])
        with torch.inference_mode():
            output = self._model(input_ids=tokens, use_cache=False, logits_to_keep=len(answer))
        return (row.float().numpy() for row in output.logits[0, -len(answer) :])


class FolderReference:
    """An unencrypted Hugging Face folder as a `Reference`, computed with the hub's own decoding loop."""

    def __init__(self, folder: Path, context: int, threads: int) -> None:
        model = _load_model(folder, threads)
        self.model = TransformersEngine(model, _PlainFiles(folder), LoadOptions(context))
        self.context = context
        self.defaults = self.model.defaults
        self.vocabulary = self.model.vocabulary
        self.template = self.model.vocabulary.template

        # In 16 bits, another processor or number of threads rounds by more than an exact audit allows.
        self.exact: bool = model.dtype == torch.float32

    def prompt(self, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        """Make a request's prompt and its tokens, or raise `InputError`."""
        return self.model.prompt("text" if "prompt" in body else "chat", body)
