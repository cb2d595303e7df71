"""A sealed folder's tokenizer: text to tokens and tokens to bytes. And its chat template."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from typing import Any, Final, Protocol, cast

import tokenizers
import transformers
from llguidance import LLTokenizer

from mythos._base import strict_json
from mythos.engines.templates import ChatTemplate
from mythos.errors import WeightsError

_TEMPLATE_FILE: Final = "chat_template.jinja"
_TAG: Final = re.compile(r"<[!-~]+>")


class Files(Protocol):
    """The text files of a model's folder, sealed or plain."""

    def __contains__(self, file: str) -> bool: ...

    def read_text(self, file: str) -> str:
        """Read a UTF-8 file."""
        ...

    def read_json(self, file: str, *, optional: bool = False) -> dict[str, Any]:
        """Read a JSON object; an empty one if the file is `optional` and absent."""
        ...


class Vocabulary:
    """The tokenizer and chat template of a checkpoint. Threads may share it.

    Args:
        checkpoint: holds tokenizer.json.
        size: how many tokens the model scores.
        end_tokens: the tokens that end an answer, besides the tokenizer's own.
    """

    def __init__(self, checkpoint: Files, size: int, end_tokens: Iterable[int]) -> None:
        self.size = size

        settings = checkpoint.read_json("special_tokens_map.json", optional=True)
        settings |= checkpoint.read_json("tokenizer_config.json", optional=True)
        tokenizer = _load_tokenizer(checkpoint, settings)
        self._tokenizer = tokenizer

        candidates = (*end_tokens, tokenizer.eos_token_id)
        self.end_tokens: set[int] = {token for token in candidates if token is not None}
        if not self.end_tokens:
            raise WeightsError("the model names no end token", expected="eos_token_id in config.json")

        added_tokens = tokenizer.added_tokens_decoder.values()
        control = [token.content for token in added_tokens if token.special]
        unflagged = [token.content for token in added_tokens if not token.special]
        source = _template_of(checkpoint, settings)
        self.template = ChatTemplate(source, control, tokenizer.special_tokens_map, unflagged)

        self.table = LLTokenizer(
            _tags_as_text(tokenizer.backend_tokenizer.to_str()),
            n_vocab=max(size, len(tokenizer)),
            eos_token=sorted(self.end_tokens),
        )

    def encode(self, text: str, *, start: bool = False) -> list[int]:
        """Tokenise a text with its control words; with `start`, after the model's start token, if any."""
        # The batch call releases the GIL, so a long prompt does not hold up renewals.
        [encoding] = self._tokenizer.backend_tokenizer.encode_batch([text], add_special_tokens=start)
        return encoding.ids

    def token_bytes(self, token: int) -> bytes:
        """Return the bytes of a token, which may be part of a character. Control tokens have none."""
        return b"" if self.table.is_special_token(token) else self.table.decode_bytes([token])


def _template_of(checkpoint: Files, settings: dict[str, Any]) -> str:
    """Find the chat template in any of the places where Transformers has kept it."""
    if _TEMPLATE_FILE in checkpoint:
        return checkpoint.read_text(_TEMPLATE_FILE)

    if not settings.get("chat_template"):
        settings = checkpoint.read_json("chat_template.json", optional=True)

    template: str | list[dict[str, str]] = settings.get("chat_template", "")
    if isinstance(template, str):
        return template

    templates_by_name = {entry["name"]: entry["template"] for entry in template}
    default = templates_by_name.get("default")
    if default is None:
        raise WeightsError("none of the model's chat templates is named default")
    return default


def _load_tokenizer(checkpoint: Files, settings: dict[str, Any]) -> Any:
    """Build the tokenizer in memory: `AutoTokenizer` can only read a folder on disk."""
    library = cast("Any", tokenizers)
    backend = library.Tokenizer.from_str(checkpoint.read_text("tokenizer.json"))
    backend.no_truncation()
    backend.no_padding()

    added_tokens = settings.get("added_tokens_decoder", {})
    for token_id in sorted(added_tokens, key=int):
        backend.add_tokens([library.AddedToken(**added_tokens[token_id])])

    named: dict[str, str] = {}
    for name in ("bos_token", "eos_token", "unk_token", "pad_token"):
        if token := settings.get(name):
            named[name] = token if isinstance(token, str) else token["content"]

    return cast("Any", transformers).PreTrainedTokenizerFast(tokenizer_object=backend, **named)


def _tags_as_text(tokenizer: str) -> str:
    """Make added tokens such as `<tool_call>` ordinary ones.

    llguidance takes every added token in angle brackets for a control token, and would not let a model begin
    a call with the token that it was trained on.
    """
    document = strict_json.loads(tokenizer, duplicates=True)
    if document["model"]["type"] == "BPE":
        added_tokens = document["added_tokens"]
        document["model"]["vocab"] |= {token["content"]: token["id"] for token in added_tokens}
        document["added_tokens"] = [
            token for token in added_tokens if token["special"] or not _TAG.fullmatch(token["content"])
        ]
    return json.dumps(document)
