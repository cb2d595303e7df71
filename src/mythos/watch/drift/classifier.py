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

_PENALTY: Final = 3e-4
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
        rows = np.concatenate([*expected, *unexpected])
        rows = np.column_stack([rows, np.ones(len(rows))])
        labels = np.arange(len(rows)) >= sum(map(len, expected))
        shares = np.concatenate(
            [np.full(len(one), 0.5 / len(side) / len(one)) for side in (expected, unexpected) for one in side]
        )
        weights = np.zeros(rows.shape[1])
        for _ in range(_NEWTON_STEPS):
            chance = 1 / (1 + np.exp(-rows @ weights))
            gradient = rows.T @ (shares * (chance - labels)) + _PENALTY * weights
            hessian = (rows.T * (shares * chance * (1 - chance))) @ rows + _PENALTY * np.eye(len(weights))
            weights -= np.linalg.solve(hessian, gradient)
        scores = scale @ weights[:-1]
        topic_weight = 0.0
        if topics:
            nearness = np.array([topics.sensitivity(vector) for vector in scale])
            topic_weight = float(_TOPIC_SPREAD * scores.std() / nearness.std())
            scores += topic_weight * nearness
        low, high = map(float, np.quantile(scores, [0.8, 0.99]))
        if high - low < 1e-6:
            raise InputError("the embedding model does not tell these requests apart")
        factor = FLAGGED / (high - low)
        scaled = tuple(round(float(one) * factor, 1) for one in weights[:-1])
        return cls(
            "mythos-drift-classifier/1",
            str(encoder),
            round(-low * factor, 1),
            round(topic_weight * factor, 1),
            scaled,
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
        return round(
            float(vector @ self._vector) + self.topic_weight * topics.sensitivity(vector) + self.bias
        )

    @functools.cached_property
    def _vector(self) -> Floats:
        return np.array(self.weights)


def _number(value: Any) -> float:
    if type(value) not in {int, float} or not abs(value) < 1e12:
        raise misread("a finite number", value)
    return float(value)


_READER: Final = Reader({str: exactly(str, "text"), float: _number}, FormatError)
