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
_CONTEST_SIZE: Final = 4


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
    margins = [part.margins for part in parts]
    ranks = tuple(rank for part in parts for rank in part.ranks)
    noise = tuple(value for part in parts for value in part.noise)
    contests = [part.contests for part in parts]

    likeliest = sum(part.likeliest for part in parts)
    tie_bits = sum(part.tie_bits for part in parts)
    partition = sum((part.partition for part in parts), np.zeros_like(SLOPES))

    # NumPy cannot concatenate an empty list.
    margins.append(np.empty(0))
    contests.append(np.empty((0, 1 + len(ALTERNATIVES), _CONTEST_SIZE), np.float32))
    return Scores(
        np.concatenate(margins), ranks, noise, likeliest, tie_bits, partition, np.concatenate(contests)
    )


def score(rows: Iterable[Logits | None], tokens: Sequence[int], sampling: Sampling, seed: bytes) -> Scores:
    """Measure the tokens of one answer by the reference's logits. A row of None skips a dictated token."""
    noise = GumbelNoise(seed)
    parts: list[Scores] = []

    for logits, token in zip(rows, tokens, strict=True):
        if logits is not None:
            parts.append(score_token(logits, token, sampling, noise))
        noise.advance(token)
    return pooled(parts)


def score_token(logits: Logits, token: int, sampling: Sampling, noise: GumbelNoise) -> Scores:
    """Measure how far a token is from the one that these logits and the noise's current position prescribe.

    It is also measured under each of `ALTERNATIVES`, so that an audit can recognise a changed setting.
    """
    candidates = _candidates(logits, token, sampling.top_k)
    is_chosen = candidates == token
    gumbel = noise.at(candidates)

    other_settings = [change(sampling) for change in ALTERNATIVES.values()]
    margins_by_setting = _margins(logits[candidates], gumbel, [sampling, *other_settings])
    margins = margins_by_setting[0]
    chosen_margin = margins[is_chosen].min(initial=MAX_MARGIN)

    return Scores(
        margins=np.array([chosen_margin]),
        ranks=(int((margins < chosen_margin).sum()),),
        noise=(float(gumbel[is_chosen].sum()),),
        likeliest=int(token == candidates[0]),
        tie_bits=math.log2((margins <= TOLERANCE).sum()),
        partition=_log_partition(margins),
        contests=_contest(margins_by_setting, is_chosen)[np.newaxis],
    )


def _candidates(logits: Logits, chosen: int, top_k: int) -> NDArray[np.intp]:
    """List the tokens in or near the top k, likeliest first, and the chosen one. Banned ones are left out."""
    candidates = ranked(logits, top_k + _BEYOND_TOP_K if top_k > 0 else 0)
    if chosen not in candidates:
        candidates = np.append(candidates, chosen)

    return candidates[np.isfinite(logits[candidates])]


def _log_partition(margins: Floats) -> Floats:
    """Return log(sum(exp(-slope * margin))) for each of `SLOPES`. A tolerated margin counts as zero."""
    near = margins[margins < MAX_MARGIN]
    costs = np.where(near > TOLERANCE, near, 0)

    terms = np.exp(-np.outer(SLOPES, costs))
    return np.log(terms.sum(axis=1))


def _contest(margins_by_setting: Floats, is_chosen: NDArray[np.bool_]) -> Logits:
    """Return a row for each setting: the chosen token's margin, and then those of its nearest rivals."""
    contest = np.full((len(margins_by_setting), _CONTEST_SIZE), np.inf, np.float32)
    contest[:, 0] = margins_by_setting[:, is_chosen].min(axis=1, initial=MAX_MARGIN)

    rivals = np.sort(margins_by_setting[:, ~is_chosen])
    nearest = rivals[:, : _CONTEST_SIZE - 1]
    contest[:, 1 : 1 + nearest.shape[1]] = nearest
    return contest


def _margins(descending: Logits, noise: Logits, settings: Sequence[Sampling]) -> Floats:
    """The margin of every candidate, in a row for each of `settings`, whose top-k and min-p are the same.

    `descending` holds the candidates' logits, likeliest first.
    """
    temperatures = np.array([[setting.temperature] for setting in settings], np.float32)
    scores = (descending + temperatures * noise).astype(np.float64)
    depth = _depths(descending, settings)

    # Depth falls with rank, so a rival matters only if it outscores every likelier token.
    is_best_so_far = scores == np.maximum.accumulate(scores, axis=1)
    is_rival = ((depth > 0) & is_best_so_far).any(axis=0)

    # The axes are setting, rival and candidate.
    to_outscore = scores[:, is_rival, np.newaxis] - scores[:, np.newaxis]
    to_push_out = depth[:, is_rival, np.newaxis]
    to_beat_all_rivals = np.minimum(to_outscore, to_push_out).max(axis=1, initial=0)

    to_get_inside = -depth
    return np.maximum(to_beat_all_rivals, to_get_inside)


def _depths(descending: Logits, settings: Sequence[Sampling]) -> Floats:
    """Return how far each candidate is inside top-k, min-p and top-p, in a row for each of `settings`.

    The filter that is tightest for a candidate counts. A negative depth means that it is outside.
    """
    logits = descending.astype(np.float64)
    top_k = settings[0].top_k
    min_p = settings[0].min_p

    within_top_k = descending[:top_k] if top_k > 0 else descending
    depth = _depth_by_rank(logits, len(within_top_k))
    if min_p > 0:
        depth = np.minimum(depth, _depth_in_min_p(logits, min_p))

    mass = mass_before(within_top_k)
    top_ps = [setting.top_p for setting in settings]
    by_top_p = {top_p: np.minimum(depth, _depth_in_top_p(logits, mass, top_p)) for top_p in set(top_ps)}
    return np.array([by_top_p[top_p] for top_p in top_ps])


def _depth_in_min_p(logits: Floats, min_p: float) -> Floats:
    """The distance to being `min_p` times as likely as the best of the other tokens."""
    best_other = np.full_like(logits, logits[0])
    best_other[0] = logits[1:].max(initial=-np.inf)
    return logits - best_other - math.log(min_p)


def _depth_in_top_p(logits: Floats, mass: Floats, top_p: float) -> Floats:
    """The distance to the edge of top-p. `mass` is the probability of all likelier tokens, within top-k."""
    if top_p >= 1:
        return np.full_like(logits, np.inf)

    odds = np.full_like(logits, np.inf)
    odds[: len(mass)] = _log_odds(mass)
    odds[0] = -np.inf  # the likeliest token is always inside

    # A token crosses the edge when the mass before it shifts, or when it changes places with another.
    by_mass = _log_odds(np.array(top_p)) - odds
    inside_count = max(1, int((mass < top_p).sum()))
    by_rank = _depth_by_rank(logits, inside_count)
    return np.where(abs(by_mass) < abs(by_rank), by_mass, by_rank)


def _depth_by_rank(logits: Floats, count: int) -> Floats:
    """The distance to changing places with a token on the other side of the first `count`."""
    if count >= len(logits):
        return np.full_like(logits, np.inf)

    inside = logits[:count]
    outside = logits[count:]
    return np.concatenate([inside - outside[0], outside - inside[-1]])


def _log_odds(probability: Floats) -> Floats:
    clipped = np.clip(probability, 1e-15, 1 - 1e-15)
    return np.log(clipped / (1 - clipped))
