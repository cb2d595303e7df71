"""Measures each token's margin: how far, in logits, it is from the token that the answer's seed prescribes.

The margin follows Token-DiFR (arXiv 2511.20621): the winner's score less the token's, under the same noise.
There, a token just outside top-k or top-p has an infinite margin, which rounding alone can cause. Here the
distance to the filter's edge counts instead: a token needs to get inside the filter, and each rival needs to
be either outscored or pushed out.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from mythos.engines.contract import GumbelNoise, Logits, Sampling, mass_before, ranked

Floats = NDArray[np.float64]

MAX_MARGIN: Final = 10.0
TOLERANCE: Final = 1e-3
"""A token with a margin up to this counts as the prescribed one."""

SLOPES: Final = np.geomspace(2, 2000, 31)
"""Where the bound on the number of accepted answers is evaluated; see `Calibration.bits`."""

ALTERNATIVES: Final[dict[str, Callable[[Sampling], Sampling]]] = {
    "a higher temperature": lambda asked: replace(asked, temperature=asked.temperature * 1.1),
    "a lower temperature": lambda asked: replace(asked, temperature=asked.temperature * 0.9),
    "a lower top-p": lambda asked: replace(asked, top_p=asked.top_p * 0.93),
}
"""Settings that a hub might use in place of those of the request."""

_BEYOND_TOP_K: Final = 64
_NEAREST: Final = 4


@dataclass(frozen=True, slots=True)
class Scores:
    """The measurements of a sequence of tokens.

    Attributes:
        margins: of each token; 0 for the prescribed one.
        ranks: how many candidates had a smaller margin.
        noise: what the seed added to each token.
        likeliest: how many of the tokens had the highest logit.
        tie_bits: log2 of the number of candidates within `TOLERANCE`, summed over positions.
        partition: for each of `SLOPES`, log(sum(exp(-slope * margin))) over candidates, summed likewise.
        contests: for each token, under the request's settings and each of `ALTERNATIVES`: its margin, then
            the smallest margins of other candidates.
    """

    margins: Floats
    ranks: tuple[int, ...]
    noise: tuple[float, ...]
    likeliest: int
    tie_bits: float
    partition: Floats
    contests: Logits

    @property
    def mismatches(self) -> Floats:
        """The margins of tokens that are not the prescribed one."""
        return self.margins[self.margins > TOLERANCE]


def pooled(parts: Sequence[Scores]) -> Scores:
    """Several sequences as one."""
    return Scores(
        np.concatenate([np.empty(0), *(part.margins for part in parts)]),
        tuple(rank for part in parts for rank in part.ranks),
        tuple(value for part in parts for value in part.noise),
        sum(part.likeliest for part in parts),
        sum(part.tie_bits for part in parts),
        sum((part.partition for part in parts), np.zeros_like(SLOPES)),
        np.concatenate(
            [np.empty((0, 1 + len(ALTERNATIVES), _NEAREST), np.float32), *(part.contests for part in parts)]
        ),
    )


def score(rows: Iterable[Logits | None], tokens: Sequence[int], sampling: Sampling, seed: bytes) -> Scores:
    """Measure the tokens of one answer, given the reference's logits for each that was a choice."""
    noise = GumbelNoise(seed)
    parts = list[Scores]()
    for logits, token in zip(rows, tokens, strict=True):
        if logits is not None:
            parts.append(score_token(logits, token, sampling, noise))
        noise.advance(token)
    return pooled(parts)


def score_token(logits: Logits, token: int, sampling: Sampling, noise: GumbelNoise) -> Scores:
    """Measure one token at the noise's current position."""
    ids = ranked(logits, sampling.top_k + _BEYOND_TOP_K if sampling.top_k > 0 else 0)
    ids = ids if token in ids else np.append(ids, token)
    ids = ids[np.isfinite(logits[ids])]
    gumbel = noise.at(ids)
    table = _margins(logits[ids], gumbel, [sampling, *(change(sampling) for change in ALTERNATIVES.values())])
    contest = np.full((len(table), _NEAREST), np.inf, np.float32)
    contest[:, 0] = table[:, ids == token].min(axis=1, initial=MAX_MARGIN)
    others = np.sort(table[:, ids != token])[:, : _NEAREST - 1]
    contest[:, 1 : 1 + others.shape[1]] = others
    margins = table[0]
    own = margins[ids == token].min(initial=MAX_MARGIN)
    near = margins[margins < MAX_MARGIN]
    partition = np.log(np.exp(-np.outer(SLOPES, np.where(near > TOLERANCE, near, 0))).sum(axis=1))
    ties = math.log2((margins <= TOLERANCE).sum())
    return Scores(
        margins=np.array([own]),
        ranks=(int((margins < own).sum()),),
        noise=(float(gumbel[ids == token].sum()),),
        likeliest=int(token == ids[0]),
        tie_bits=ties,
        partition=partition,
        contests=contest[None],
    )


def _margins(descending: Logits, noise: Logits, settings: Sequence[Sampling]) -> Floats:
    """The margin of every candidate, in a row for each of `settings`, whose top-k and min-p are the same."""
    temperatures = np.array([[one.temperature] for one in settings], np.float32)
    scores = (descending + temperatures * noise).astype(np.float64)
    depth = _depths(descending, settings)
    # Depth falls with rank, so a rival matters only if it outscores every likelier token.
    rivals = ((depth > 0) & (scores == np.maximum.accumulate(scores, axis=1))).any(axis=0)
    to_win = np.minimum(scores[:, rivals, None] - scores[:, None], depth[:, rivals, None])
    return np.maximum(to_win.max(axis=1, initial=0), -depth)


def _depths(descending: Logits, settings: Sequence[Sampling]) -> Floats:
    """How far each candidate is inside the filters (positive) or outside them (negative)."""
    logits = descending.astype(np.float64)
    sampling = settings[0]
    top = descending[: sampling.top_k] if sampling.top_k > 0 else descending
    depth = _depth_by_rank(logits, len(top))
    if sampling.min_p > 0:
        best_other = np.full_like(logits, logits[0])
        best_other[0] = logits[1:].max(initial=-np.inf)
        depth = np.minimum(depth, logits - best_other - math.log(sampling.min_p))
    mass = mass_before(top)
    odds = np.full_like(logits, np.inf)
    odds[: len(top)] = _log_odds(mass)
    odds[0] = -np.inf

    def within(top_p: float) -> Floats:
        by_mass = _log_odds(np.array(top_p)) - odds
        by_rank = _depth_by_rank(logits, max(1, int((mass < top_p).sum())))
        return np.minimum(depth, np.where(abs(by_mass) < abs(by_rank), by_mass, by_rank))

    depths = {top_p: within(top_p) if top_p < 1 else depth for top_p in {one.top_p for one in settings}}
    return np.array([depths[one.top_p] for one in settings])


def _depth_by_rank(logits: Floats, count: int) -> Floats:
    """The distance to changing places with a token on the other side of the first `count`."""
    if count >= len(logits):
        return np.full_like(logits, np.inf)
    return np.concatenate([logits[:count] - logits[count], logits[count:] - logits[count - 1]])


def _log_odds(probability: Floats) -> Floats:
    clipped = np.clip(probability, 1e-15, 1 - 1e-15)
    return np.log(clipped / (1 - clipped))
