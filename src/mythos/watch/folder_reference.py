"""The auditor's copy of a Hugging Face folder, computed by the hub's own loop (extra `transformers`)."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch

from mythos.engines.generation import LoadOptions
from mythos.engines.hf.engine import TransformersEngine
from mythos.engines.hf.loader import architecture
from mythos.engines.reasoning import Prompt


@dataclass(frozen=True, slots=True)
class _PlainFiles:
    folder: Path

    def __contains__(self, file: str) -> bool:
        return (self.folder / file).is_file()

    def read_text(self, file: str) -> str:
        return (self.folder / file).read_bytes().decode("utf-8-sig")

    def read_json(self, file: str, *, optional: bool = False) -> dict[str, Any]:
        return {} if optional and file not in self else json.loads(self.read_text(file))


class FolderReference:
    """A plain folder as a `Reference`."""

    def __init__(self, folder: Path, context: int, threads: int) -> None:
        torch.set_num_threads(threads)
        files = _PlainFiles(folder)
        config, model_class = architecture(files.read_json("config.json"))
        model = model_class.from_pretrained(
            folder, config=config, dtype="auto", use_safetensors=True, local_files_only=True
        )
        self.model = TransformersEngine(model, files, LoadOptions(context))
        self.context, self.defaults = context, self.model.defaults
        self.vocabulary, self.template = self.model.vocabulary, self.model.vocabulary.template
        # In 16 bits, another processor or number of threads rounds by more than an exact audit allows.
        self.exact: bool = model.dtype == torch.float32

    def prompt(self, body: Mapping[str, Any]) -> tuple[Prompt, list[int]]:
        """Make a request's prompt and its tokens, or raise `InputError`."""
        return self.model.prompt("text" if "prompt" in body else "chat", body)
