"""Choose what a search examines first: a few rows of many matrices, from every file of the suspect.

No hub's key is used here, so the choice cannot point at an innocent hub.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import numpy as np

from mythos.marks.align import Pair, Unpaired
from mythos.marks.carriers import band_around
from mythos.marks.matrices import Matrix
from mythos.marks.original import Original

SAMPLE_WEIGHTS: Final = 1 << 23
_MOST_BANDS: Final = 512
_FEWEST_ROWS: Final = 8  # the search estimates a factor and the noise of each column from them


def spread(matrices: Sequence[Matrix], random: np.random.Generator) -> list[Matrix]:
    """Shuffle matrices so that the files take turns."""
    by_file: dict[Path, list[Matrix]] = {}
    order: list[int] = random.permutation(len(matrices)).tolist()
    for index in order:
        by_file.setdefault(matrices[index].path, []).append(matrices[index])

    turns = itertools.zip_longest(*by_file.values())
    return [matrix for turn in turns for matrix in turn if matrix is not None]


def sample_pairs(
    original: Original, suspect: Sequence[Matrix], random: np.random.Generator
) -> Iterator[Pair]:
    """Pair the same rows of matrices that have the same name and shape, in the suspect's order.

    The sample has about `SAMPLE_WEIGHTS` weights, and undoes no change. A model that has no more than that is
    not sampled.
    """
    if sum(matrix.elements for matrix in original.marked) <= SAMPLE_WEIGHTS:
        return

    namesakes = list(itertools.islice(_namesakes(original, suspect), _MOST_BANDS))
    weights = 0
    for matrix, other in namesakes:
        rows = max(_FEWEST_ROWS, SAMPLE_WEIGHTS // len(namesakes) // matrix.columns)
        start = int(random.integers(max(0, matrix.rows - rows) + 1))
        band = band_around(matrix, start, start + rows)
        other_band = other.band(band.first_row, band.first_row + band.rows)
        yield Pair(band, other_band, other_band.read(), frozenset())

        weights += band.elements
        if weights >= SAMPLE_WEIGHTS:
            return


def _namesakes(original: Original, suspect: Sequence[Matrix]) -> Iterator[tuple[Matrix, Matrix]]:
    """Yield each marked matrix at most once, with the suspect's matrix of the same name and shape."""
    unpaired = Unpaired(original.marked)
    for other in suspect:
        namesakes = unpaired.namesakes(other)
        if len(namesakes) == 1 and (namesakes[0].rows, namesakes[0].columns) == (other.rows, other.columns):
            unpaired.remove(namesakes[0])
            yield namesakes[0], other
