"""Find the matrices of the original that a suspect's matrix resembles, without relying on any name.

A mixture of experts has too many matrices to align each with each. So the signs of three rows of every matrix
are kept, and looked for among the suspect's rows. No hub's key is used here.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from mythos.marks.matrices import Floats, Matrix

SIMILAR: Final = 0.55
"""Two rows are the same if their share of equal signs, minus that of opposite signs, is above this."""

_SKETCH_COLUMNS: Final = 256
_ROWS: Final = 3
_MOST_RETURNED: Final = 8  # a fused matrix holds several
_CHUNK_MATRICES: Final = 1024

_MOST_IN_VAIN: Final = 1e13
"""The multiplications, a few minutes' worth, after which a search that finds nothing more gives up."""


def sketch(values: Floats) -> Floats:
    """Return the signs of evenly spaced columns."""
    stride = max(1, values.shape[1] // _SKETCH_COLUMNS)
    sample = np.ascontiguousarray(values[:, ::stride][:, :_SKETCH_COLUMNS])
    return (sample > 0).astype(np.float32) - (sample < 0)


class Lookalikes:
    """An index of matrices. The rows of those of one width are read when that width is first looked for."""

    def __init__(self, matrices: Iterable[Matrix]) -> None:
        self._by_width: dict[int, list[Matrix]] = {}
        for matrix in matrices:
            self._by_width.setdefault(matrix.columns, []).append(matrix)

        self._signs: dict[int, NDArray[np.int8]] = {}
        self._in_vain = 0

    def of(self, rows: Floats, width: int, wanted: Collection[Matrix]) -> list[Matrix]:
        """Return the `wanted` matrices whose rows occur in a suspect's matrix, the most similar first.

        Args:
            rows: the sketch of the suspect's matrix, scaled so that equal signs give a product of 1.
            width: the number of its columns.
            wanted: the matrices that have no partner yet.
        """
        matrices = self._by_width.get(width)
        if not matrices or self._in_vain > _MOST_IN_VAIN:
            return []

        if width not in self._signs:
            self._signs[width] = np.stack([_signs_of(matrix) for matrix in matrices])
        signs = self._signs[width]

        chunks = (signs[start : start + _CHUNK_MATRICES] for start in range(0, len(signs), _CHUNK_MATRICES))
        similarity = np.concatenate([_similarity(chunk, rows) for chunk in chunks])
        ranked: Sequence[int] = np.argsort(-similarity)[: np.count_nonzero(similarity > SIMILAR)].tolist()
        similar = [matrices[index] for index in ranked if matrices[index] in wanted]

        self._in_vain = 0 if similar else self._in_vain + signs.size * len(rows)
        return similar[:_MOST_RETURNED]


def _signs_of(matrix: Matrix) -> NDArray[np.int8]:
    numbers = (part * matrix.rows // _ROWS for part in range(_ROWS))
    rows = np.concatenate([matrix.read(number, number + 1) for number in numbers])
    return sketch(rows).astype(np.int8)


def _similarity(signs: NDArray[np.int8], rows: Floats) -> Floats:
    """Say for each matrix how well the median of its kept rows occurs among `rows`."""
    products = signs.reshape(-1, signs.shape[-1]).astype(np.float32) @ rows.T
    best = np.abs(products).max(axis=1).reshape(len(signs), _ROWS)
    return np.median(best, axis=1).astype(np.float32)
