"""Load an open-weight model for training: 32-bit weights, tokenizer and digest."""
# transformers and torch annotate themselves only in part
# pyright: reportUnknownMemberType=false, reportUnknownVariableType=false, reportUnknownArgumentType=false
# pyright: reportMissingTypeStubs=false

from __future__ import annotations

import contextlib
import io
import warnings
from collections import Counter
from collections.abc import Generator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final, cast

import numpy as np
import torch
import transformers
from torch import Tensor, nn

from mythos.errors import DigestError, InputError
from mythos.model.folder import open_folder, read_object
from mythos.train.documents import Document, Tokens
from mythos.train.preference import Pairs
from mythos.units import Digest
from mythos.weights import identify, read_gguf

_DTYPES: Final = {"F32": torch.float32, "F16": torch.float16, "BF16": torch.bfloat16}


@dataclass(frozen=True, slots=True)
class Base:
    """An open-weight model, ready to be trained on.

    Attributes:
        dtypes: those of a folder's stored tensors, also under the names that they have in `model`.
        changed: the tensors of `model` that training has changed, so that `weights` no longer names them.
    """

    path: Path
    weights: Digest
    model: Any
    tokenizer: Any
    dtypes: Mapping[str, torch.dtype] = field(default_factory=dict[str, torch.dtype])
    changed: set[str] = field(default_factory=set[str])

    def undo_changes(self) -> None:
        """Read the weights again if an earlier run changed them, since the next will name them as its parent.

        Raises:
            DigestError: the files have changed too.
        """
        if not self.changed:
            return

        stored = load_base(self.path)
        if stored.weights != self.weights:
            raise DigestError(
                f"{self.path} has changed since it was loaded",
                expected=str(self.weights),
                found=str(stored.weights),
            )

        nn.Module.float(self.model)  # Transformers' own method refuses a model from a GGUF file.
        self.model.load_state_dict(stored.model.state_dict())
        self.model.zero_grad()
        for name, parameter in stored.model.named_parameters():
            self.model.get_parameter(name).requires_grad_(parameter.requires_grad)
        self.changed.clear()

    def tokens(self, documents: Sequence[Document]) -> list[Tokens]:
        """Tokenise each document, end token first. Prompt tokens are stored as `~token`, to mask their loss.

        Raises:
            InputError: a document has a prompt, but the base has no chat template.
        """
        end = self.tokenizer.eos_token_id
        texts = [f"{self._prompt(document)}{document.text}" for document in documents]
        encoded = self.tokenizer(texts, add_special_tokens=False)["input_ids"] if texts else []
        sequences: list[Tokens] = []
        for document, ids in zip(documents, encoded, strict=True):
            if not document.given:
                sequences.append(np.array([end, *ids], dtype=np.int64))
                continue
            given = self.tokenizer(self._prompt(document), add_special_tokens=False)["input_ids"]
            answer = ids[len(given) :]
            if ids[: len(given)] != given:  # a token spans the end of the prompt and the answer's beginning
                answer = self.tokenizer(document.text, add_special_tokens=False)["input_ids"]
            sequences.append(np.array([~end, *(~i for i in given), *answer, end], dtype=np.int64))
        return sequences

    def pairs(self, documents: Sequence[Document]) -> Pairs:
        """Tokenise each preference example twice: with its preferred answer and with its rejected one.

        Raises:
            InputError: as `tokens`.
        """
        worse = [replace(document, text=document.rejected or "") for document in documents]
        return list(zip(self.tokens(documents), self.tokens(worse), strict=True))

    def restore_precision(self, trained: nn.Module) -> None:
        """Convert a model that was trained from this folder back to the folder's number formats."""
        for name, tensor in trained.state_dict(keep_vars=True).items():
            if self.dtypes and tensor.is_floating_point():
                tensor.data = tensor.data.to(self.dtypes.get(name) or _most_common(self.dtypes))

    def _prompt(self, document: Document) -> str:
        """The messages before the answer, rendered with the base's chat template."""
        if not document.given:
            return ""
        if not getattr(self.tokenizer, "chat_template", None):
            raise InputError("the base has no chat template", advice="Give plain text, or another base.")
        turns = [{"role": speaker, "content": words} for speaker, words in document.given]
        return str(self.tokenizer.apply_chat_template(turns, tokenize=False, add_generation_prompt=True))


class CausalNet(nn.Module):
    """Wraps a Hugging Face model in the interface that the training loop uses: tokens in, logits out."""

    def __init__(self, inner: nn.Module) -> None:
        super().__init__()
        self.inner = inner

    def forward(self, tokens: Tensor) -> Tensor:
        """Logits (B, T, V) of `tokens` (B, T)."""
        return cast("Tensor", self.inner(input_ids=tokens, use_cache=False).logits).float()


@contextlib.contextmanager
def quiet() -> Generator[None]:
    """Suppress the libraries' progress bars and warnings."""
    with warnings.catch_warnings(), contextlib.redirect_stderr(io.StringIO()):
        warnings.simplefilter("ignore")
        yield


def load_base(path: Path, weights: Digest | None = None) -> Base:
    """Read a GGUF file or a Hugging Face folder into 32-bit weights.

    Args:
        path: the file or folder.
        weights: their root digest if it is already verified, such as for a sealed file's memfd.

    Raises:
        InputError: neither GGUF nor a model folder, pickled weights, or a model that needs custom code.
        WeightsError: a folder with links in it, or weights that are cut short.
    """
    options: dict[str, Any] = {}
    dtypes: dict[str, torch.dtype] = {}
    folder = path
    if path.is_file():
        header = read_gguf(path).metadata
        folder, options = path.parent, {"gguf_file": path.name}
        config: Any = transformers.AutoConfig.from_pretrained(folder, **options)
        head = header.get(f"{header['general.architecture']}.attention.key_length")
        if head is not None:
            config.head_dim = head  # transformers assumes 128 for some architectures
        expert_width = header.get(f"{header['general.architecture']}.expert_feed_forward_length")
        if expert_width is not None:
            config.moe_intermediate_size = expert_width  # transformers does not read this either
        options["config"] = config
    else:  # checked first: transformers would follow links, unpickle, and offer to run the folder's code
        opened = open_folder(path)
        weights = weights or opened.manifest.root
        dtypes = {name: _DTYPES[tensor.dtype] for name, (_, tensor) in opened.tensors.items()}
    with quiet():
        model: Any = transformers.AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32, **options)
        options.pop("config", None)
        tokenizer: Any = transformers.AutoTokenizer.from_pretrained(folder, **options)

    if dtypes:
        dtypes |= _dtypes_of_renamed(model, dtypes)
    return Base(path, weights or identify(path).root, model, tokenizer, dtypes)


def describe_dropped(base: Base) -> str:
    """Say that Transformers has loaded only the language model of a larger one. Empty if it has not."""
    if base.path.is_file():
        return ""

    stored = read_object(base.path / "config.json")
    if "text_config" not in stored or stored.get("model_type") == base.model.config.model_type:
        return ""
    return "The result is the language model alone, without the base's encoders of images or sound."


def _dtypes_of_renamed(model: nn.Module, stored: Mapping[str, torch.dtype]) -> dict[str, torch.dtype]:
    """Give each tensor that Transformers renamed the folder's usual format, unless that would round it."""
    usual = _most_common(stored)

    dtypes: dict[str, torch.dtype] = {}
    for name, tensor in model.state_dict().items():
        if name not in stored and tensor.is_floating_point():
            is_exact = tensor.to(usual).to(tensor.dtype).equal(tensor)
            dtypes[name] = usual if is_exact else torch.float32
    return dtypes


def _most_common(dtypes: Mapping[str, torch.dtype]) -> torch.dtype:
    return Counter(dtypes.values()).most_common(1)[0][0]
