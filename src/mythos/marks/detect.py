"""Score how strongly each hub's watermark is present in a model that may have leaked (the *suspect*).

Every carrier (a weight or block that a copy may have changed) yields a number that tends to be larger if it
was moved, computed without any hub's key. A hub's score correlates those numbers with its own moves. An
innocent hub's moves are independent of them whatever was done to the file, so its score has mean 0 and
variance 1, and Bernstein's inequality bounds the tail.

There are two such tests, and the stronger counts. `difference` treats every change as noise. `rounding` looks
only at carriers whose move shows through quantisation, and is several times stronger if nothing else changed.

A search looks at a sample first, and then at whole matrices until the result is beyond doubt. Every look has
its own share of the probability of a false accusation, so stopping early does not raise that probability.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from mythos.errors import InputError
from mythos.marks.align import Pair, pairs
from mythos.marks.carriers import Carriers, carriers_of
from mythos.marks.code import Code
from mythos.marks.matrices import BLOCK_BYTES, Floats, Matrix, matrices_of
from mythos.marks.original import Original
from mythos.marks.sample import SAMPLE_WEIGHTS, sample_pairs, spread
from mythos.weights import format_of
from mythos.weights.manifest import Progress

FALSE_ACCUSATION: Final = 1e-9
"""The largest probability that one search names any innocent hub."""

_EARLY_SHARE: Final = 1 / 400
"""The share of `FALSE_ACCUSATION` for each early look. Looks come at doubling sizes, so fewer than 40 do."""
_LAST_SHARE: Final = 0.9
_CONCLUSIVE_Z: Final = 50
"""Below this score a search goes on, since a hub that contributed less might not have shown yet."""
_FEWEST_MATRICES: Final = 32  # before a search of whole matrices may stop
_SUSPICIOUS: Final = 0.01  # the chance below which a hub that is not named keeps a search going
_SUSPICIOUS_IN_A_MATRIX: Final = 1e-6

_TESTS: Final = ("difference", "rounding")
_GROUPS_OF_16: Final = frozenset({"Q2_K", "Q3_K", "Q6_K", "NVFP4"})
_CHUNK: Final = 1 << 13


@dataclass(frozen=True, slots=True)
class Score:
    """A hub's score `z` in the stronger `test`. `chance` bounds the false-positive probability."""

    hub: str
    z: float
    test: str
    chance: float

    @property
    def found(self) -> bool:
        """Whether the suspect carries this hub's mark."""
        return self.chance < FALSE_ACCUSATION


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of a search.

    Attributes:
        scores: one for each hub, the highest first.
        compared: how many matrices were compared.
        undone: in how many of them each kind of change was undone.
        sampled: whether the search stopped early, because the result was beyond doubt.
    """

    scores: tuple[Score, ...]
    compared: int
    undone: Mapping[str, int]
    sampled: bool

    @property
    def hubs(self) -> list[str]:
        """The hubs whose marks were found."""
        return [score.hub for score in self.scores if score.found]


def open_suspect(path: Path) -> list[Matrix]:
    """List the matrices of a file or folder. Any part of a model will do."""
    files = [path]
    if path.is_dir():
        files = [file for file in sorted(path.rglob("*")) if _holds_weights(file)]
    matrices = matrices_of(files)
    projections = [matrix for matrix in matrices if matrix.is_projection]
    if not projections:
        raise InputError(
            f"{path} holds no weight matrices of a model's layers", expected="unsealed GGUF or safetensors"
        )
    if not any(matrix.readable for matrix in projections):
        _refuse_packed(matrices)
    return matrices


def _holds_weights(file: Path) -> bool:
    return file.is_file() and (file.suffix in {".gguf", ".safetensors"} or format_of(file) != "other")


def find_marks(
    suspect: Sequence[Matrix],
    original: Original,
    code: Code,
    hubs: Sequence[str],
    progress: Progress | None = None,
    *,
    everything: bool = False,
) -> Finding:
    """Score these hubs. Unless `everything` is to be compared, stop as soon as the result is beyond doubt.

    Raises:
        InputError: the suspect has nothing in common with the original, or the marked part cannot be read.
    """
    random = code.sampler()
    readable = spread([matrix for matrix in suspect if matrix.readable], random)

    sample = _Tally(code, hubs)
    if not everything:
        for pair in sample_pairs(original, readable, random):
            sample.add(pair)
        if sample.is_conclusive():
            return sample.finding(early=True)

    tally = _Tally(code, hubs)
    tally.suspected = sample.suspected
    next_look = math.inf if everything else SAMPLE_WEIGHTS
    for pair in pairs(original, readable, progress):
        tally.add(pair)
        if tally.weights > next_look and tally.compared >= _FEWEST_MATRICES:
            if tally.is_conclusive():
                return tally.finding(early=True)
            next_look = 2 * tally.weights

    finding = tally.finding(early=False)
    if not finding.hubs and 2 * finding.compared < len(original.marked):
        _refuse_packed(suspect)
    if not finding.compared:
        raise InputError(
            "no matrix of the suspect resembles one of the original",
            advice="Check --original. A model that was distilled or trained anew carries no mark.",
        )
    return finding


def _refuse_packed(suspect: Sequence[Matrix]) -> None:
    """Refuse a suspect that is mostly unreadable, rather than report that it has no mark."""
    projections = [matrix for matrix in suspect if matrix.is_projection]
    packed = [matrix for matrix in projections if not matrix.readable]
    if 2 * sum(matrix.size for matrix in packed) > sum(matrix.size for matrix in projections):
        raise InputError(
            "most weights of the suspect are packed in a way that cannot be read, and the rest shows no mark",
            found=", ".join(sorted({matrix.dtype for matrix in packed})),
            advice="Dequantise the model with the library that packed it, and save it as safetensors.",
        )


@dataclass(frozen=True, slots=True)
class _Sums:
    """The evidence of some carriers, with a column for each test.

    Attributes:
        totals: a row for each hub.
        variances: those of an innocent hub's totals.
        largest: the largest term in a total.
    """

    totals: NDArray[Any]
    variances: NDArray[Any]
    largest: NDArray[Any]

    def plus(self, other: _Sums) -> _Sums:
        largest = np.maximum(self.largest, other.largest)
        return _Sums(self.totals + other.totals, self.variances + other.variances, largest)

    def scores(self, hubs: Sequence[str], share: float = 1) -> list[Score]:
        """Score each hub, with this share of the probability of a false accusation."""
        deviations = np.sqrt(np.maximum(self.variances, 1e-12))
        terms = (self.largest / deviations).tolist()

        scores: list[Score] = []
        for hub, row in zip(hubs, (self.totals / deviations).tolist(), strict=True):
            results = [
                Score(hub, z, test, min(1.0, self.totals.size * _tail(z, term) / share))
                for test, z, term in zip(_TESTS, row, terms, strict=True)
            ]
            scores.append(max(results, key=lambda score: (score.found, score.z)))
        return scores


class _Tally:
    """The evidence of the matrices that were compared so far.

    Attributes:
        suspected: the hubs that stood out in a single matrix, as they do if files of two copies were mixed.
    """

    def __init__(self, code: Code, hubs: Sequence[str]) -> None:
        self.compared = 0
        self.weights = 0
        self.suspected: set[str] = set()
        self._code = code
        self._hubs = hubs
        self._undone = Counter[str]()
        self._sums = _Sums(np.zeros((len(hubs), len(_TESTS))), np.zeros(len(_TESTS)), np.zeros(len(_TESTS)))

    def add(self, pair: Pair) -> None:
        carriers = carriers_of(pair.original, self._code)
        probability = carriers.pattern.odds / np.float32(256)
        evidence = _evidence(pair, carriers)
        terms = evidence / np.sqrt(probability * (1 - probability))

        totals = [terms @ (self._code.moves(carriers.pattern, hub) - probability) for hub in self._hubs]
        variances = np.square(evidence, dtype=np.float64).sum(axis=1)
        sums = _Sums(np.array(totals), variances, np.abs(terms).max(axis=1, initial=0))
        scores = sums.scores(self._hubs)

        self._sums = self._sums.plus(sums)
        self._undone.update(pair.undone)
        self.suspected.update(score.hub for score in scores if score.chance < _SUSPICIOUS_IN_A_MATRIX)
        self.compared += 1
        self.weights += pair.original.elements

    def is_conclusive(self) -> bool:
        """Whether a hub is named overwhelmingly, and every other is either named or shows no trace."""
        finding = self.finding(early=True)
        suspicious = {score.hub for score in self._sums.scores(self._hubs) if score.chance < _SUSPICIOUS}
        is_strong = any(score.found and score.z >= _CONCLUSIVE_Z for score in finding.scores)
        return is_strong and suspicious | self.suspected <= set(finding.hubs)

    def finding(self, *, early: bool) -> Finding:
        scores = self._sums.scores(self._hubs, _EARLY_SHARE if early else _LAST_SHARE)
        scores.sort(key=lambda score: -score.z)
        return Finding(tuple(scores), self.compared, dict(sorted(self._undone.items())), sampled=early)


def _tail(z: float, largest_term: float) -> float:
    """Bernstein's bound for a sum of independent terms with mean 0 and total variance 1; never zero."""
    return max(1e-300, math.exp(-z * z / (2 + 2 * largest_term * z / 3))) if z > 0 else 1.0


@np.errstate(all="ignore")
def _evidence(pair: Pair, carriers: Carriers) -> Floats:
    """A row for each test and a column for each carrier; zero where nothing can be said."""
    matrix = pair.original
    original = matrix.decode(carriers.units.ravel())
    before = carriers.select(original)
    step = carriers.select(matrix.decode(carriers.apply(np.ones(len(before), bool)))) - before
    if matrix.dtype in BLOCK_BYTES:
        rounding = _moved_peaks(carriers.select(pair.values), before, step)
    else:
        rounding = _crossed_edges(pair, carriers, before[:, 0], step[:, 0])
    difference = _difference(pair.values, original, carriers, step)
    return np.nan_to_num(np.stack([difference, rounding]), posinf=0, neginf=0)


def _difference(suspect: Floats, original: Floats, carriers: Carriers, step: Floats) -> Floats:
    """The change along each carrier's step, over the noise of its row and column. Zeros count as pruned."""
    present = suspect != 0
    original = original * present
    residual = _rescaled(suspect, original) - original
    squares = residual * residual
    rows = _ratio(squares.sum(axis=1), present.sum(axis=1, dtype=np.float32))
    columns = _ratio(_ratio(np.ones_like(rows), rows) @ squares, present.sum(axis=0, dtype=np.float32))
    noise = carriers.select(np.outer(rows, columns)) + np.mean(step * step, axis=1, keepdims=True)
    limit = 4 * np.sqrt(noise)
    return _ratio(np.clip(carriers.select(residual), -limit, limit) * step, noise).sum(axis=1)


def _rescaled(suspect: Floats, original: Floats) -> Floats:
    """Divide out a factor for each row and each column, fitted in turns."""
    products = suspect * original
    squares = original * original
    row_energy = squares.sum(axis=1)
    column_energy = squares.sum(axis=0)
    rows = _ratio(row_energy, products.sum(axis=1))
    for _ in range(4):
        rows = _ratio(row_energy, products @ _ratio(column_energy, rows @ products))
    return suspect * rows[:, None] * _ratio(column_energy, rows @ products)


def _ratio(numerator: NDArray[Any], denominator: NDArray[Any]) -> Floats:
    return np.divide(numerator, denominator, out=np.zeros_like(numerator), where=denominator != 0)


def _moved_peaks(suspect: Floats, before: Floats, step: Floats) -> Floats:
    """How far each block's largest weight moved, in steps. Most quantisers store that weight exactly."""
    peak = np.arange(len(before)), np.abs(before).argmax(axis=1)
    moved = _ratio(suspect[peak] - before[peak], step[peak])
    return moved * (np.abs(moved) < 1.5)


def _crossed_edges(pair: Pair, carriers: Carriers, before: Floats, step: Floats) -> Floats:
    """1 where a weight was rounded to a level that is the nearest only if it had moved.

    The levels are read from the weight's neighbours, so the quantiser need not be known.
    """
    crossed = np.zeros_like(before)
    size = 16 if pair.suspect.dtype in _GROUPS_OF_16 else 32
    if pair.original.columns % size:
        return crossed
    groups = pair.values.reshape(-1, size)
    stored = carriers.select(pair.values)[:, 0]
    candidates = np.flatnonzero((stored - before) * step > step * step)
    for start in range(0, len(candidates), _CHUNK):
        chosen = candidates[start : start + _CHUNK]
        levels = groups[carriers.index[chosen] // size]
        nearest = np.abs(levels - before[chosen, None]).min(axis=1)
        excess = np.abs(stored[chosen] - before[chosen]) - nearest
        crossed[chosen] = (excess > 0) & (excess <= 2 * np.abs(step[chosen]))
    return crossed
