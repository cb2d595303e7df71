"""Collect a model's control tokens from the tokenizer files and chat templates in its sealed folder."""

from __future__ import annotations

import io
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.custody.reader import PlainStream, SealedReader
from mythos.engines.generation import ControlTokens
from mythos.engines.turns import turn_markers
from mythos.errors import FormatError
from mythos.weights.gguf import CONTROL, USER_DEFINED, tokenizer_of

_ADDED_TOKENS: Final = "added_tokens.json"
_JSON_FILES: Final = frozenset(
    {
        "tokenizer.json",
        "tokenizer_config.json",
        "special_tokens_map.json",
        "chat_template.json",
        "tekken.json",
        _ADDED_TOKENS,
    }
)
_SPECIAL_KEYS: Final = (
    "bos_token",
    "eos_token",
    "additional_special_tokens",
    "extra_special_tokens",
    "special_tokens",
)
"""The keys whose tokens are special without a flag. The last is Mistral's."""


@dataclass(slots=True)
class _Tokenizer:
    """What the files of one model say about its tokens and its templates.

    Attributes:
        flagged: the tokens that the tokenizer marks as special.
        unflagged: its other added tokens. Some models delimit turns with these, which the templates show.
        templates: the sources of the chat templates.
    """

    flagged: set[str] = field(default_factory=set[str])
    unflagged: set[str] = field(default_factory=set[str])
    templates: set[str] = field(default_factory=set[str])

    def add_gguf(self, reader: SealedReader, path: str) -> None:
        """Add the tokens and templates in the header of a GGUF file."""
        stream = io.BufferedReader(PlainStream(reader), buffer_size=1 << 20)
        tokens, templates = tokenizer_of(stream, reader.file.plaintext_bytes, path)

        self.flagged.update(word for word, kind in tokens if kind == CONTROL)
        self.unflagged.update(word for word, kind in tokens if kind == USER_DEFINED)
        self.templates.update(templates)

    def add_json(self, name: str, document: Mapping[str, Any]) -> None:
        """Add the tokens and templates in one of a tokenizer's JSON files."""
        if name == _ADDED_TOKENS:
            self.unflagged.update(document.keys())
            return

        added: list[Any] = list(document.get("added_tokens", ()))  # as in tokenizer.json
        added += document.get("added_tokens_decoder", {}).values()  # as in tokenizer_config.json
        for token in added:
            words = self.flagged if token.get("special") else self.unflagged
            words.update(_texts(token))

        for key in _SPECIAL_KEYS:
            self.flagged.update(_texts(document.get(key)))
        self.templates.update(_texts(document.get("chat_template")))


def control_words(readers: Mapping[str, SealedReader]) -> ControlTokens:
    """Collect the special tokens and the turn markers of every tokenizer among a model's files.

    The relay escapes these words in requests, so that the text of a message cannot open a turn of its own.

    Raises:
        FormatError: a tokenizer's file is malformed.
    """
    tokenizer = _Tokenizer()
    for path, reader in readers.items():
        name = path.rpartition("/")[2]
        size = reader.file.plaintext_bytes
        if reader.file.format == "gguf":
            tokenizer.add_gguf(reader, path)
        elif name.endswith(".jinja"):
            tokenizer.templates.add(bytes(reader.read(0, size)).decode(errors="replace"))
        elif name in _JSON_FILES:
            try:
                document = strict_json.loads(reader.read(0, size), duplicates=True)
                tokenizer.add_json(name, document)
            except (ValueError, LookupError, TypeError, AttributeError):
                raise FormatError(f"{path} is not a tokenizer", code="cannot_load") from None

    markers = turn_markers(tokenizer.unflagged, tokenizer.templates)
    return ControlTokens(tokenizer.flagged | markers)


def _texts(value: Any) -> Iterator[str]:
    """Yield the tokens or templates of a setting: a text, an object that holds one, or several of those."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        for item in cast("list[Any]", value):
            yield from _texts(item)
    elif isinstance(value, dict):
        entry = cast("dict[str, Any]", value)
        texts = [entry[key] for key in ("content", "token_str", "template") if key in entry]
        yield from _texts(texts or list(entry.values()))
