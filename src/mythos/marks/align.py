"""Pair a suspected leak's matrices with the original's, undoing changes that preserve a model's output.

Rows are recognised by the signs of their weights, which rescaling, quantising and pruning mostly keep. That
undoes permuted neurons and heads, and llama.cpp's order of query and key rows, without knowing the
architecture. A rotation or permutation of the residual stream is recovered from the token embeddings.

No hub's key is used here, so a wrong pairing can weaken the evidence but cannot point at an innocent hub.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from mythos.marks.lookalikes import SIMILAR, Lookalikes, sketch
from mythos.marks.matrices import Floats, Matrix
from mythos.marks.original import Original
from mythos.weights.manifest import Progress

_PROBE_ROWS: Final = 8
_CHUNK_ROWS: Final = 1024
_SEARCHED: Final = 128  # how many matrices of the nearest layers a renamed one is compared with
_SAME: Final = 0.9
_NORMED: Final = re.compile(r"(blk\.\d+\.(?:attn|ffn))_(?:q|k|v|qkv|gate|up)(?:_exps)?\.weight")


@dataclass(frozen=True, slots=True)
class Pair:
    """A matrix of the original, and the suspect's values in its order: zero where missing, at any scale."""

    original: Matrix
    suspect: Matrix
    values: Floats
    undone: frozenset[str]


@dataclass(frozen=True, slots=True)
class _Probe:
    """The signs of a few rows of an original matrix, or of its transpose, times `signs` for each column."""

    matrix: Matrix
    transposed: bool
    signs: Floats
    sketch: Floats


@dataclass(frozen=True, slots=True)
class _View:
    """A suspect matrix or its transpose, perhaps with its norm folded in and rotated back."""

    values: Floats
    sketch: Floats
    rotated: bool


def pairs(original: Original, suspect: Sequence[Matrix], progress: Progress | None = None) -> Iterator[Pair]:
    """Pair each marked matrix at most once: by name where the contents agree, then by contents alone."""
    aligner = _Aligner(original.matrices, suspect)
    unpaired = Unpaired(original.marked)
    lookalikes = Lookalikes(original.marked)

    def by_name(matrix: Matrix) -> Iterator[Pair]:
        return aligner.match(matrix, unpaired.namesakes(matrix))

    def by_contents(matrix: Matrix) -> Iterator[Pair]:
        candidates = _nearest(matrix, list(unpaired.matrices))
        if len(unpaired.matrices) > len(candidates):
            candidates += aligner.lookalikes(matrix, lookalikes, unpaired.matrices)
        return aligner.match(matrix, list(dict.fromkeys(candidates)))

    remaining = [matrix for matrix in suspect if matrix.is_projection]
    total = sum(matrix.size for matrix in remaining)
    done = 0

    for search in (by_name, by_contents):
        unrecognised: list[Matrix] = []
        for matrix in remaining:
            before = len(unpaired.matrices)
            for pair in search(matrix):
                unpaired.remove(pair.original)
                yield pair

            if search is by_name and len(unpaired.matrices) == before:
                unrecognised.append(matrix)
            else:
                done += matrix.size
            if progress:
                progress(done, total)

        # Neighbours in a file have nearly the same candidates, whose probes are then still in the cache.
        remaining = sorted(unrecognised, key=lambda matrix: (matrix.path, matrix.offset))


class Unpaired:
    """The marked matrices that have no partner in the suspect yet, in their order."""

    def __init__(self, marked: Sequence[Matrix]) -> None:
        self.matrices = dict.fromkeys(marked)
        self._by_name: dict[str, list[Matrix]] = {}
        for matrix in marked:
            self._by_name.setdefault(matrix.common_name, []).append(matrix)

    def namesakes(self, other: Matrix) -> list[Matrix]:
        """Return the matrix of the same name, or else those that have this name in the other format."""
        alike = [matrix for matrix in self._by_name.get(other.common_name, ()) if matrix in self.matrices]
        return [matrix for matrix in alike if matrix.name == other.name] or alike

    def remove(self, matrix: Matrix) -> None:
        """Note that a matrix has found its partner."""
        del self.matrices[matrix]


class _Aligner:
    def __init__(self, original: Sequence[Matrix], suspect: Sequence[Matrix]) -> None:
        self._original_norm = _norms(original)
        self._suspect_norm = _norms(suspect)
        self._rotation = _rotation(_embedding(original), _embedding(suspect))
        self._probes = functools.lru_cache(8 * _SEARCHED)(self._read_probes)

    def match(self, matrix: Matrix, candidates: list[Matrix]) -> Iterator[Pair]:
        """Find the candidates that `matrix` holds: one, or several if it is their concatenation."""
        probes = [probe for candidate in candidates for probe in self._probes(candidate)]
        scored: list[tuple[float, _Probe, _View]] = []
        if probes:
            for view in self._views(matrix):
                fitting = [probe for probe in probes if len(probe.signs) == view.values.shape[1]]
                scored += [(score, probe, view) for probe, score in _recognised(fitting, view)]
        room = matrix.elements
        taken = set[Matrix]()
        for _, probe, view in sorted(scored, key=lambda item: -item[0]):
            if room > 0 and probe.matrix not in taken:
                room -= probe.matrix.elements
                taken.add(probe.matrix)
                yield _pair(matrix, probe, view)

    def lookalikes(self, matrix: Matrix, index: Lookalikes, wanted: Collection[Matrix]) -> list[Matrix]:
        """Find the `wanted` matrices that have rows in common with `matrix`."""
        views = self._views(matrix)
        return [other for view in views for other in index.of(view.sketch, view.values.shape[1], wanted)]

    def _read_probes(self, matrix: Matrix) -> list[_Probe]:
        values = matrix.read()
        variants = [(False, np.ones(matrix.columns, np.float32)), (True, np.ones(matrix.rows, np.float32))]
        if (norm := self._original_norm(matrix)) is not None and (norm < 0).any():
            variants.append((False, np.sign(norm)))
        probes: list[_Probe] = []
        for transposed, signs in variants:
            rows = values.T if transposed else values
            sample = rows[np.linspace(0, len(rows) - 1, _PROBE_ROWS).astype(int)]
            probes.append(_Probe(matrix, transposed, signs, sketch(sample * signs)))
        return probes

    def _views(self, matrix: Matrix) -> Iterator[_View]:
        values = matrix.read()
        variants = [values, values.T]
        if (norm := self._suspect_norm(matrix)) is not None and (norm != 1).any():
            variants.append(values * norm)
        for variant in variants:
            yield _view(variant, rotated=False)
            if self._rotation is not None and variant.shape[1] == len(self._rotation):
                yield _view(variant @ self._rotation, rotated=True)


def _view(values: Floats, *, rotated: bool) -> _View:
    """Scale the sketch so that equal signs give a product of 1, however many weights were pruned."""
    signs = sketch(values)
    signs /= np.maximum(np.abs(signs).sum(axis=1, keepdims=True), min(32, signs.shape[1]))
    return _View(values, signs, rotated)


def _recognised(probes: list[_Probe], view: _View) -> Iterator[tuple[_Probe, float]]:
    """The probes of which at least three rows occur in the view, each with its similarity."""
    if not probes:
        return
    sketches = np.concatenate([probe.sketch for probe in probes])
    best: Floats = np.abs(sketches @ view.sketch.T).max(axis=1).reshape(len(probes), -1)
    best.sort(axis=1)
    for probe, rows in zip(probes, best, strict=True):
        if rows[-3] > SIMILAR:
            # On a near tie keep the stored orientation, and with it the quantiser's groups.
            yield probe, round(float(rows.mean()), 4) - 0.01 * probe.transposed


def _pair(matrix: Matrix, probe: _Probe, view: _View) -> Pair:
    """Put the view's rows into the original's order."""
    original = probe.matrix.read()
    wanted = sketch((original.T if probe.transposed else original) * probe.signs)
    in_place = np.arange(len(wanted)) % len(view.sketch)
    order = in_place.copy()
    similarity = (wanted * view.sketch[in_place]).sum(axis=1)
    misplaced = np.flatnonzero(np.abs(similarity) < _SAME)
    for start in range(0, len(misplaced), _CHUNK_ROWS):
        rows = misplaced[start : start + _CHUNK_ROWS]
        products = wanted[rows] @ view.sketch.T
        order[rows] = np.abs(products).argmax(axis=1)
        similarity[rows] = products[np.arange(len(rows)), order[rows]]
    present = np.abs(similarity) > SIMILAR
    values = view.values[order]
    values *= (np.sign(similarity) * present)[:, None]
    values *= probe.signs
    changes = {
        "rotated": view.rotated,
        "reordered": 10 * len(np.flatnonzero((order - in_place)[present])) > len(order),
        "renamed": matrix.common_name != probe.matrix.common_name
        and not probe.matrix.name.endswith(f":{matrix.name}"),
    }
    undone = frozenset(name for name, happened in changes.items() if happened)
    return Pair(probe.matrix, matrix, np.ascontiguousarray(values.T if probe.transposed else values), undone)


def _nearest(matrix: Matrix, candidates: list[Matrix]) -> list[Matrix]:
    """Choose the candidates whose names have the same numbers, and then those of the nearest layers."""
    own = _numbers(matrix.name)

    def distance(candidate: Matrix) -> tuple[bool, int]:
        numbers = _numbers(candidate.name)
        return numbers[:2] != own[:2], abs(numbers[0] - own[0])

    return sorted(candidates, key=distance)[:_SEARCHED]


def _numbers(name: str) -> list[int]:
    """Return the numbers in a name, which are usually those of the layer and of the expert."""
    return [int(number) for number in re.findall(r"\d{1,6}", name)] or [0]


def _norms(matrices: Sequence[Matrix]) -> Callable[[Matrix], Floats | None]:
    """Return a function that reads the weights of the norm in front of a matrix, if there is one."""
    vectors = {one.common_name: one for one in matrices if one.rows == 1 and one.readable}

    def read(matrix: Matrix) -> Floats | None:
        normed = _NORMED.match(matrix.common_name)
        norm = vectors.get(f"{normed[1]}_norm.weight") if normed else None
        return norm.read()[0] if norm and norm.columns == matrix.columns else None

    return read


def _embedding(matrices: Sequence[Matrix]) -> Matrix:
    return max((one for one in matrices if one.readable), key=lambda one: (one.is_embedding, one.rows))


def _rotation(original: Matrix, suspect: Matrix) -> Floats | None:
    """The orthogonal map from the suspect's embeddings to the original's (Procrustes), if they differ."""
    rows = min(original.rows, suspect.rows, 64 * original.columns)
    if rows < max(original.columns, suspect.columns):
        return None
    if original.columns == suspect.columns:
        first = min(rows, _CHUNK_ROWS)
        signs = np.sign(original.read(0, first)) * np.sign(suspect.read(0, first))
        if signs.sum() >= 0.98 * np.abs(signs).sum():
            return None
    product = np.zeros((suspect.columns, original.columns))
    for start in range(0, rows, _CHUNK_ROWS):
        stop = min(rows, start + _CHUNK_ROWS)
        product += suspect.read(start, stop).T @ original.read(start, stop)
    left, _, right = np.linalg.svd(product, full_matrices=False)
    rotation = (left @ right).astype(np.float32)
    unchanged = original.columns == suspect.columns and rotation.diagonal().mean() > 0.995
    return None if unchanged else rotation
