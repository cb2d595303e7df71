"""What all inference libraries share: load options, the pieces of an answer, and control words."""

from __future__ import annotations

import functools
import itertools
import os
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Literal, Protocol

import msgspec

from mythos.engines.frames import Abilities

# The library's spinning barriers starve a machine whose cores are shared: 0.2 instead of 8.3 tokens a second.
_OPENMP: Final = {"GOMP_SPINCOUNT": "0", "OMP_WAIT_POLICY": "passive"}
_NEVER_MATCHES: Final = r"(?!)"
JOINER: Final = "\u2060"
"""An invisible character. Inside a control word, it makes a tokenizer read that word as plain text."""


def set_environment() -> None:
    """Set what the OpenMP runtime reads once, when llama.cpp is loaded.

    Its threads then sleep while they wait. By default they spin, which starves a machine with shared cores.
    """
    os.environ.update(_OPENMP)


@dataclass(frozen=True, slots=True)
class LoadOptions:
    """How the model is loaded.

    Attributes:
        context: tokens of one request, prompt and answer together.
        slots: requests generated at once; memory for `context * slots` tokens is taken at the start.
        threads: computing threads; 0 means one for each core this process may use.
        batch: how many prompt tokens are computed between two checks for cancellation.
        embeds: the model computes embeddings instead of text. Each input is computed in one batch, so it is
            limited to `context` tokens, or to the model's own context length if that is lower.
        seeded: sample under the contract of `mythos.engines.contract` when a request brings a seed.
    """

    context: int = 4096
    slots: int = 2
    threads: int = 0
    batch: int = 256
    embeds: bool = False
    seeded: bool = False


@dataclass(frozen=True, slots=True)
class Delta:
    """A piece of the answer: text, and the log probabilities of its tokens when asked for."""

    text: str
    logprobs: list[Any] | None = None
    tokens: list[int] | None = None  # under the sampler contract: the ids chosen since the last piece
    generated: int | None = None  # tokens of the answer so far; a character can take several
    reasoning: str = field(default="", kw_only=True)  # comes before `text`


@dataclass(frozen=True, slots=True)
class Reading:
    """A progress event without text, with the prompt's length in tokens."""

    tokens: int = 0


@dataclass(frozen=True, slots=True)
class Finish:
    """Why generation ended, with the counts of prompt, completion and cached tokens."""

    reason: Literal["stop", "length", "cancelled"]
    prompt_tokens: int
    completion_tokens: int
    cached_tokens: int = 0
    stop: str | None = None  # the stop sequence that ended it
    reasoning_tokens: int = field(default=0, kw_only=True)  # among the completion's


@dataclass(frozen=True, slots=True)
class Failure:
    """The library rejected this request; the engine keeps running."""

    code: Literal["invalid_request", "context_length_exceeded", "engine_failure"]
    message: str


Emit = Callable[[Delta | Reading], bool]


class Generator(Protocol):
    """A loaded model."""

    abilities: Abilities

    def generate(self, kind: str, body: dict[str, Any], emit: Emit) -> Finish | Failure:
        """Generate one answer, blocking.

        Args:
            kind: `chat` (with `messages`), `text` (with `prompt`), `count` or `embed`. `count` is like
                `chat`, but only counts the prompt's tokens. `embed` (with `input`, a list of texts or tokens)
                emits one line for each input: its vector, as 32-bit numbers in base64.
            body: the request, already checked by the front.
            emit: called while the prompt is computed, then with each piece; true stops generation.

        Returns:
            How it finished, or why the library would not do it.
        """
        ...


class ControlTokens:
    """The special tokens and turn markers ("control words") that structure a conversation.

    A client's text must not be read as one of them, or it could forge a turn of the system or the model.
    """

    def __init__(self, words: Iterable[str]) -> None:
        # A word of one character has no inside into which `escape` could put the joiner.
        self._words = sorted(word for word in words if len(word) > 1)

        # Only a word's first character is consumed, so words that overlap are all found, as in `[e~[e~[`.
        patterns: list[str] = []
        for first_character, group in itertools.groupby(self._words, lambda word: word[0]):
            endings = "|".join(re.escape(word[1:]) for word in group)
            patterns.append(f"{re.escape(first_character)}(?={endings})")

        self._pattern = re.compile("|".join(patterns) or _NEVER_MATCHES)

    @functools.cached_property
    def _json_patterns(self) -> list[tuple[int, re.Pattern[bytes]]]:
        """Patterns for the JSON-escaped words, grouped by first byte, which is much faster to search for."""
        spellings = sorted(msgspec.json.encode(word)[1:-1] for word in self._words)  # without the quotes

        patterns: list[tuple[int, re.Pattern[bytes]]] = []
        for first_byte, group in itertools.groupby(spellings, lambda spelling: spelling[0]):
            alternatives = b"|".join(map(re.escape, group))
            patterns.append((first_byte, re.compile(alternatives)))
        return patterns

    def may_occur_in(self, data: bytes) -> bool:
        """Tell quickly whether JSON that msgspec wrote may hold a control word.

        If it holds none, the caller need not escape each text of a request and serialise it again.
        """
        return any(first_byte in data and pattern.search(data) for first_byte, pattern in self._json_patterns)

    def escape(self, text: str) -> str:
        """Put an invisible joiner into each control word, so that the tokenizer reads it as plain text."""
        return self._pattern.sub(lambda match: match[0] + JOINER, text)


def top_logprobs(body: Mapping[str, Any]) -> int | None:
    """Return how many alternatives a request wants beside a token's log probability; None for no scores."""
    if "prompt" in body:  # in a text completion, `logprobs` is itself the number
        return body.get("logprobs")

    if not body.get("logprobs"):
        return None
    return body.get("top_logprobs", 0)
