"""Choosing the next token as a request asks."""

from __future__ import annotations

import secrets
from typing import Any, Final

import numpy as np
import torch
from numpy.typing import NDArray
from transformers import MinPLogitsWarper, TopKLogitsWarper, TopPLogitsWarper

from mythos.engines.contract import Logits, read_bias

_GREEDY_BELOW: Final = 1e-5
"""Dividing by a smaller temperature could overflow."""


class Sampler:
    """Draws the tokens of one answer, with a random generator of its own.

    Args:
        options: the request's sampling fields.
        prompt: the prompt's tokens, which `repeat_penalty` counts too.
        size: how many tokens the model scores.

    Raises:
        InputError: `logit_bias` names an unknown token.
    """

    def __init__(self, options: dict[str, Any], prompt: list[int], size: int) -> None:
        self._options = options
        seed = options.get("seed", secrets.randbits(63))
        self._random = torch.Generator().manual_seed(seed)

        # `repeat_penalty` counts the prompt's tokens too. The other penalties count only the answer's.
        self._generated: set[int] = set()
        self._seen = torch.zeros(size, dtype=torch.bool)
        self._seen[prompt] = True

        self._bias = torch.zeros(size)
        for token, bias in read_bias(options, size):
            self._bias[token] += bias

        self._filters: list[Any] = []
        if options.get("top_k", 0) > 0:
            self._filters.append(TopKLogitsWarper(options["top_k"]))
        if options.get("top_p", 1) < 1:
            self._filters.append(TopPLogitsWarper(options["top_p"]))
        if options.get("min_p", 0) > 0:
            self._filters.append(MinPLogitsWarper(options["min_p"]))

    def draw(self, scores: Logits, allowed: NDArray[np.bool_] | None = None) -> int:
        """Draw the next token from those `allowed`, given the model's scores."""
        logits = torch.tensor(scores)

        penalty = self._options.get("repeat_penalty", 1)
        if penalty != 1:
            penalised = torch.where(logits < 0, logits * penalty, logits / penalty)
            logits = torch.where(self._seen, penalised, logits)

        logits = logits + self._bias
        if allowed is not None:
            logits[torch.tensor(~allowed)] = -torch.inf

        token = self._choose(logits)
        self._penalise(token)
        return token

    def _penalise(self, token: int) -> None:
        """Make a token that was just drawn less likely from now on."""
        self._bias[token] -= self._options.get("frequency_penalty", 0)
        if token not in self._generated:
            self._bias[token] -= self._options.get("presence_penalty", 0)

        self._generated.add(token)
        self._seen[token] = True

    def _choose(self, logits: torch.Tensor) -> int:
        """Draw the next token from the filtered logits, or take the likeliest at a temperature near 0."""
        temperature = self._options.get("temperature", 1)
        if temperature < _GREEDY_BELOW:
            return int(logits.argmax())

        scores = logits[None] / temperature  # the filters take a batch
        for apply_filter in self._filters:
            scores = apply_filter(None, scores)

        probabilities = scores.softmax(-1)
        return int(torch.multinomial(probabilities, 1, generator=self._random))
