"""The race's reference: what counting reaches on the same text, in seconds and without training.

Interpolated modified Kneser-Ney counts (Chen and Goodman, 1998) of the training text, mixed with a cache of
what followed the same tokens earlier in the row. It sees what a model sees: the same tokens, row by row.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from mythos.train.documents import Tokens
from mythos.train.evaluate import HeldOut

ORDER: Final = 5
CACHE: Final = (0.1, 0.25, 0.35)
"""The cache's weight after 0, 1 and 2 equal tokens. They were fixed beforehand, not fitted to any text."""
_WARM: Final = 32
"""The tokens of a row from which its own word counts have their whole weight."""
_ODD: Final = np.uint64(0x9E3779B97F4A7C15)

_Keys = NDArray[np.uint64]
_Floats = NDArray[np.float64]


def bits_per_byte(training: Sequence[Tokens], parts: Sequence[HeldOut], vocab: int) -> dict[str, float]:
    """Return the reference's cross-entropy on held-out text, in bits per UTF-8 byte, by language."""
    rows = [(part.language, row[row >= 0]) for part in parts for row in part.rows]
    chances = probabilities(np.concatenate(training), [row for _, row in rows], vocab)
    bits = dict.fromkeys((part.language for part in parts), 0.0)
    for (language, _), chance in zip(rows, chances, strict=True):
        bits[language] -= float(np.log2(chance[1:]).sum())  # a row's first token is given, as for a model
    return {part.language: bits[part.language] / part.bytes for part in parts}


def probabilities(training: NDArray[Any], rows: Sequence[NDArray[Any]], vocab: int) -> list[_Floats]:
    """Return, for each token of each row, its probability after the tokens before it in that row."""
    seen, asked = _grams(training), _grams(np.concatenate(rows))
    position = np.concatenate([np.arange(len(row)) for row in rows])
    chance = np.full(len(position), 1 / vocab)
    for n in range(1, ORDER + 1):
        # Below the highest order, Kneser-Ney counts the different tokens that came before, not occurrences.
        at = np.arange(len(training)) if n == ORDER else np.unique(seen[n + 1], return_index=True)[1]
        grams, first, counts = np.unique(seen[n][at], return_index=True, return_counts=True)
        discounts = _discounts(counts)
        contexts, context_of = np.unique(_before(seen[n - 1])[at][first], return_inverse=True)
        context = _before(asked[n - 1])
        total = _look_up(contexts, np.bincount(context_of, counts), context)
        freed = _look_up(contexts, np.bincount(context_of, discounts), context)
        mixed = (_look_up(grams, counts - discounts, asked[n]) + freed * chance) / np.maximum(total, 1)
        chance = np.where((total > 0) & (position >= n - 1), mixed, chance)
    by_row = np.split(chance, np.cumsum([len(row) for row in rows])[:-1])
    return [_with_cache(row.tolist(), counted) for row, counted in zip(rows, by_row, strict=True)]


def _grams(tokens: NDArray[Any]) -> list[_Keys]:
    """Hash the n-gram that ends at each token, for n from 0 to `ORDER`."""
    hashes = [np.zeros(len(tokens), np.uint64)]
    for _ in range(ORDER):
        context = _before(hashes[-1])
        hashes.append((context ^ (context >> np.uint64(29))) * _ODD + tokens.astype(np.uint64) + np.uint64(1))
    return hashes


def _before(hashes: _Keys) -> _Keys:
    return np.concatenate([np.zeros(1, np.uint64), hashes[:-1]])


def _discounts(counts: NDArray[Any]) -> _Floats:
    """Return what each count gives up to shorter contexts; kept positive, so that nothing is impossible."""
    n1, n2, n3, n4 = (max(int((counts == times).sum()), 1) for times in (1, 2, 3, 4))
    y = n1 / (n1 + 2 * n2)
    estimates = [1 - 2 * y * n2 / n1, 2 - 3 * y * n3 / n2, 3 - 4 * y * n4 / n3]
    return np.clip(estimates, 0.01, [0.99, 1.9, 2.9])[np.minimum(counts, 3) - 1]


def _look_up(keys: _Keys, values: NDArray[Any], wanted: _Keys) -> _Floats:
    at = np.minimum(np.searchsorted(keys, wanted), len(keys) - 1)
    return np.where(keys[at] == wanted, values[at], 0.0)


def _with_cache(row: list[int], counted: _Floats) -> _Floats:
    followers: defaultdict[tuple[int, ...], Counter[int]] = defaultdict(Counter)
    chance = counted.copy()
    for at, token in enumerate(row):
        for length, weight in enumerate(CACHE[: at + 1]):
            after = followers[tuple(row[at - length : at])]
            if after:
                share = weight if length else weight * min(1, at / _WARM)
                chance[at] += share * (after[token] / after.total() - chance[at])
            after[token] += 1
    return chance
