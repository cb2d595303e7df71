"""A logistic classifier on embeddings: how much a request resembles those outside a civil use."""

from __future__ import annotations

import functools
import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final, Literal, Self

import numpy as np

from mythos._base import strict_json
from mythos._base.records import Reader, exactly, misread
from mythos.errors import FormatError, InputError
from mythos.units import Digest
from mythos.watch.drift.encoder import Encoder, Floats
from mythos.watch.drift.topics import Topics

SHIPPED: Final = Path(__file__).with_name("classifier.json")
"""Written by `bench/drift.py --write`."""

ELEVATED: Final = 0
FLAGGED: Final = 1000
"""Scores are scaled so that 20 % of ordinary requests are above `ELEVATED`, and 1 % above `FLAGGED`."""

_L2_PENALTY: Final = 3e-4
_TOPIC_SPREAD: Final = 0.75
_NEWTON_STEPS: Final = 10
_MAX_BYTES: Final = 1 << 20


@dataclass(frozen=True)
class Classifier:
    """A linear score on the vectors of the embedding model whose digest is `encoder`."""

    format: Literal["mythos-drift-classifier/1"]
    encoder: str
    bias: float
    topic_weight: float
    weights: tuple[float, ...]

    @classmethod
    def fit(
        cls,
        encoder: Digest,
        expected: Sequence[Floats],
        unexpected: Sequence[Floats],
        scale: Floats,
        topics: Topics | None = None,
    ) -> Self:
        """Fit on one matrix of vectors for each source. Both classes weigh the same, as do their sources.

        `scale` holds further expected requests, which only set the scale of the scores. With `topics`,
        nearness to a sensitive topic counts too, which carries over better to soberly worded requests.
        """
        weights = _logistic_regression(expected, unexpected)
        scores = scale @ weights

        topic_weight = 0.0
        if topics:
            nearness = np.array([topics.sensitivity(vector) for vector in scale])
            topic_weight = float(_TOPIC_SPREAD * scores.std() / nearness.std())
            scores += topic_weight * nearness

        elevated, flagged = map(float, np.quantile(scores, [0.8, 0.99]))
        if flagged - elevated < 1e-6:
            raise InputError("the embedding model does not tell these requests apart")

        factor = FLAGGED / (flagged - elevated)
        return cls(
            format="mythos-drift-classifier/1",
            encoder=str(encoder),
            bias=round(-elevated * factor, 1),
            topic_weight=round(topic_weight * factor, 1),
            weights=tuple(round(float(weight) * factor, 1) for weight in weights),
        )

    @classmethod
    def load(cls, path: Path) -> Self:
        """Read a file that `to_bytes` made."""
        try:
            with path.open("rb") as file:
                return _READER.read(cls, strict_json.loads(file.read(_MAX_BYTES)), path.name)
        except (ValueError, FormatError) as error:
            raise FormatError(f"{path} is not a classifier", advice="Make one: mythos watch fit") from error

    def to_bytes(self) -> bytes:
        """The classifier as JSON."""
        return json.dumps(asdict(self)).encode() + b"\n"

    def check(self, encoder: Encoder) -> None:
        """Raise `InputError` unless the classifier was fitted on this encoder's vectors."""
        if self.encoder != str(encoder.digest) or len(self.weights) != len(encoder.embed("")):
            raise InputError(
                "the classifier was fitted with another embedding model",
                expected=self.encoder[:80],
                found=str(encoder.digest),
                advice="Pass that model as --embeddings, or fit again: mythos watch fit",
            )

    def score(self, vector: Floats, topics: Topics) -> int:
        """The score of an embedded request. It is no probability, and says little about one request."""
        linear_score = float(vector @ self._weight_vector)
        topic_score = self.topic_weight * topics.sensitivity(vector)
        return round(linear_score + topic_score + self.bias)

    @functools.cached_property
    def _weight_vector(self) -> Floats:
        return np.array(self.weights)


def _logistic_regression(expected: Sequence[Floats], unexpected: Sequence[Floats]) -> Floats:
    """Fit by Newton's method, and return the weights without the intercept."""
    vectors = np.concatenate([*expected, *unexpected])
    rows = np.column_stack([vectors, np.ones(len(vectors))])
    is_unexpected = np.arange(len(rows)) >= sum(len(source) for source in expected)
    shares = np.concatenate([_row_shares(expected), _row_shares(unexpected)])

    weights = np.zeros(rows.shape[1])
    for _ in range(_NEWTON_STEPS):
        chance = 1 / (1 + np.exp(-rows @ weights))
        gradient = rows.T @ (shares * (chance - is_unexpected)) + _L2_PENALTY * weights

        curvature = shares * chance * (1 - chance)
        hessian = (rows.T * curvature) @ rows + _L2_PENALTY * np.eye(len(weights))
        weights -= np.linalg.solve(hessian, gradient)

    return weights[:-1]


def _row_shares(sources: Sequence[Floats]) -> Floats:
    """Divide one class's half of the loss evenly among its sources, and each source's part among its rows."""
    source_share = 0.5 / len(sources)
    return np.concatenate([np.full(len(source), source_share / len(source)) for source in sources])


def _read_finite_number(value: Any) -> float:
    if type(value) not in {int, float} or not abs(value) < 1e12:
        raise misread("a finite number", value)
    return float(value)


_READER: Final = Reader({str: exactly(str, "text"), float: _read_finite_number}, FormatError)
