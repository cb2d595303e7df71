"""The sampler contract: how a token follows from the logits and a seed, so that an auditor can repeat it.

    seed  = HMAC-SHA256(key of the hour, canonical JSON of [NAME, weights, receipt, request digest, choice])
    seed  = SHA-256 of "mythos-seed " and the number in decimal instead, if the request has a `seed`
    key   = first 16 bytes of HMAC-SHA256(seed, the answer's tokens so far as little-endian uint32)
    x[i]  = the i-th 32-bit word of Philox4x64-10 under that key, with the counter starting at 1
    g[i]  = -log(-log((x[i] + 0.5) / 2**32)), rounded to float32
    token = argmax of logit[i] + temperature * g[i] in float32, over what top-k, top-p and min-p keep

The logits are the model's, after the request's bias, then its penalties, and without the tokens that its
grammar excludes. Ties go to the lowest id. The filters apply in that order and before the temperature, as in
llama.cpp, so tokens have the same distribution as with its own sampler.
"""

from __future__ import annotations

import hashlib
import hmac
import math
import secrets
from collections import Counter, deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Self

import numpy as np
from numpy.random import Philox
from numpy.typing import NDArray

from mythos.errors import EngineError, InputError

Logits = NDArray[np.float32]
Ids = NDArray[np.intp]

_METADATA_KEYS: Final = {"temperature": "temp", "top_k": "top_k", "top_p": "top_p", "min_p": "min_p"}
_PENALTY_WINDOW: Final = 64
"""Tokens that penalties look back on, those of the prompt included, as in llama.cpp."""


@dataclass(frozen=True, slots=True)
class Sampling:
    """The settings of one answer, with llama.cpp's defaults. A `top_k` of 0 keeps every token."""

    temperature: float = 0.8
    top_k: int = 40
    top_p: float = 0.95
    min_p: float = 0.05

    @classmethod
    def of(cls, body: Mapping[str, Any], metadata: Mapping[str, Any]) -> Self:
        """Take each setting from the request, or else from the model's GGUF metadata."""
        settings: dict[str, Any] = {}
        for name, key in _METADATA_KEYS.items():
            model_default = metadata.get(f"general.sampling.{key}")
            value = body.get(name, model_default)
            if value is not None:
                settings[name] = value
        return cls(**settings)


def read_bias(body: Mapping[str, Any], size: int) -> list[tuple[int, float]]:
    """Return a request's `logit_bias`, or raise `InputError` if a token is beyond the model's `size`."""
    bias: list[tuple[int, float]] = body.get("logit_bias", [])
    highest_token = max((token for token, _ in bias), default=0)
    if highest_token >= size:
        raise InputError(f"'logit_bias' names token {highest_token}; this model has {size} tokens.")
    return bias


class Penalties:
    """The bias and the penalties of one answer, position by position.

    Raises:
        InputError: `logit_bias` names a token that is not among the model's `size`.
    """

    def __init__(self, body: Mapping[str, Any], prompt: Sequence[int], size: int) -> None:
        self._bias = read_bias(body, size)
        self._repeat: float = body.get("repeat_penalty", 1)
        self._frequency: float = body.get("frequency_penalty", 0)
        self._presence: float = body.get("presence_penalty", 0)

        # Without a penalty no token is remembered, so that `apply` has nothing to do.
        has_penalty = self._repeat != 1 or self._frequency != 0 or self._presence != 0
        self._recent = deque(prompt[-_PENALTY_WINDOW:], maxlen=_PENALTY_WINDOW if has_penalty else 0)

    def apply(self, logits: Logits, allowed: NDArray[np.bool_] | None) -> Logits:
        """Return the logits from which the next token is chosen."""
        if allowed is None and not self._bias and not self._recent:
            return logits

        adjusted = logits.copy() if allowed is None else np.where(allowed, logits, np.float32(-np.inf))

        for token, bias in self._bias:
            adjusted[token] = float(adjusted[token]) + bias

        for token, count in Counter(self._recent).items():
            logit = float(adjusted[token])
            # Dividing a negative logit would raise it, so that is multiplied instead, as in llama.cpp.
            logit = logit * self._repeat if logit <= 0 else logit / self._repeat
            adjusted[token] = logit - count * self._frequency - self._presence

        return adjusted

    def advance(self, token: int) -> None:
        """Move to the position after `token`."""
        self._recent.append(token)


def noise_seed(body: Mapping[str, Any], drawn: bytes) -> bytes:
    """Return the seed of an answer's noise: from the request's `seed` if it has one, or else `drawn`.

    A client's `seed` takes precedence, so that the client can get the same answer again.
    """
    if "seed" not in body:
        return drawn
    return hashlib.sha256(b"mythos-seed %d" % body["seed"]).digest()


class GumbelNoise:
    """The Gumbel noise of one answer, position by position.

    Taking the highest logit after adding this noise is a draw from the model's distribution. The noise
    depends only on the seed and the tokens so far, so an auditor can repeat every draw.
    """

    def __init__(self, seed: bytes) -> None:
        self._prefix = hmac.new(seed, digestmod="sha256")

    def at(self, ids: Ids) -> Logits:
        """Return the noise of these tokens at the current position, by the formulas of the contract."""
        key = int.from_bytes(self._prefix.digest()[:16], "little")

        # The generator gives 64 bits at a time, which are the words of two tokens.
        draws = int(ids.max()) // 2 + 1
        words = Philox(key=key).random_raw(draws).view("<u4")

        # The half keeps the value above 0 and below 1, where both logarithms are finite.
        uniform = (words[ids] + 0.5) / 2**32
        gumbel = -np.log(-np.log(uniform))
        return gumbel.astype(np.float32)

    def advance(self, token: int) -> None:
        """Move to the position after `token`."""
        self._prefix.update(token.to_bytes(4, "little"))


class TokenSampler:
    """Chooses the tokens of one answer. Without a `contract_seed` or a `seed`, its noise is random.

    Args:
        body: the request.
        prompt: its tokens.
        size: how many tokens the model scores.
        metadata: the GGUF file's metadata, for the settings that the request leaves open.
    """

    def __init__(
        self, body: Mapping[str, Any], prompt: Sequence[int], size: int, metadata: Mapping[str, Any]
    ) -> None:
        self._penalties = Penalties(body, prompt, size)
        self._sampling = Sampling.of(body, metadata)

        drawn_seed = bytes.fromhex(body.get("contract_seed", secrets.token_hex()))
        self._noise = GumbelNoise(noise_seed(body, drawn_seed))

    def draw(self, logits: Logits, allowed: NDArray[np.bool_] | None) -> int:
        """Choose the next token from those `allowed`, and move on."""
        adjusted = self._penalties.apply(logits, allowed)
        token = choose(adjusted, self._sampling, self._noise)

        self._noise.advance(token)
        self._penalties.advance(token)
        return token


def ranked(logits: Logits, count: int) -> Ids:
    """List the `count` likeliest tokens (0: all), likeliest first; impossible ones may be left out.

    Raises:
        EngineError: a logit is NaN or positive infinity, or none is finite.
    """
    if not math.isfinite(logits.max()):
        raise EngineError("the model computed logits that are not finite numbers")
    if not 0 < count < len(logits):
        return np.argsort(-logits, kind="stable")

    # The `count`-th largest group maximum is a lower bound, and cheaper than a partition of all logits.
    # More groups make the bound tighter. The factor 8 affects only the speed, and not the result.
    groups = min(8 * count, len(logits))
    grouped_length = len(logits) // groups * groups
    group_in_each_column = logits[:grouped_length].reshape(-1, groups)
    maxima = group_in_each_column.max(axis=0)
    lower_bound = np.partition(maxima, -count)[-count]

    # A grammar may leave fewer than `count` tokens possible.
    lower_bound = max(lower_bound, np.finfo(np.float32).min)

    candidates = np.flatnonzero(logits >= lower_bound)
    order = np.argsort(-logits[candidates], kind="stable")
    return candidates[order[:count]]


def mass_before(descending: Logits) -> NDArray[np.float64]:
    """Return for each of these logits the probability of all that come before it.

    Top-p keeps a token while this is below its limit. The highest logit is subtracted so that no exponential
    overflows.
    """
    weights = np.exp(descending.astype(np.float64) - float(descending[0]))
    total = np.cumsum(weights)
    return (total - weights) / total[-1]


def count_passing(descending: Logits, sampling: Sampling) -> int:
    """Count how many of the top-k logits pass top-p and min-p. At least one does."""
    keep = np.isfinite(descending)
    if sampling.top_p < 1:
        keep &= mass_before(descending) < sampling.top_p
    if sampling.min_p > 0:
        # At this logit a token is `min_p` times as likely as the likeliest.
        lowest_logit = descending[0] + np.float32(math.log(sampling.min_p))
        keep &= descending >= lowest_logit
    return max(1, int(keep.sum()))


def choose(logits: Logits, sampling: Sampling, noise: GumbelNoise) -> int:
    """Return the token that the contract prescribes at the noise's current position."""
    top_k = ranked(logits, sampling.top_k)
    passing = count_passing(logits[top_k], sampling)
    candidates = np.sort(top_k[:passing])  # by id, so that a tie goes to the lowest
    if len(candidates) == 1:
        return int(candidates[0])

    scores = logits[candidates] + np.float32(sampling.temperature) * noise.at(candidates)
    return int(candidates[np.argmax(scores)])
