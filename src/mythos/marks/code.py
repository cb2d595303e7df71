"""The watermark's fingerprinting code: which carriers (weights or blocks) each hub's copy changes.

All copies of a model share the carriers, each with a secret direction and a secret probability. A hub's key
decides with that probability whether its copy moves the carrier. This is a Tardos code whose probabilities
are the four Gauss-Legendre nodes. If up to eight hubs collude, the carriers on which their copies agree keep
the expected sum of their scores, whatever they write elsewhere. With plain random signs, three hubs could
cancel their marks by always taking the minority's value.

Copies are regenerated from this file's constants and streams, so changing one needs a new `SCHEME`.
"""

from __future__ import annotations

import hmac
import json
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from numpy.typing import NDArray

from mythos.marks.matrices import Floats, Indices, Raw
from mythos.units import Digest

SCHEME: Final = "mythos-mark-v1"
SPACING: Final = 8
"""One in this many consecutive weights is a carrier."""

# In 256ths; the other two nodes are the opposite direction.
_RARE = np.uint8(18)
_FREQUENT = np.uint8(84)
_FREQUENT_SHARE: Final = 936  # in 4096ths
_DIRECTIONS: Final = np.array([-1, 1], np.float32)
_AES_BLOCK: Final = 16


Part = tuple[str, range]
"""A matrix's name, and a range of its carriers."""


@dataclass(frozen=True, slots=True)
class Pattern:
    """What all copies share, for the carriers of these `parts`, one part after another.

    Attributes:
        words: sixteen secret bits for each carrier. The methods take indices into them.
    """

    parts: Sequence[Part]
    words: NDArray[np.uint16]

    @property
    def odds(self) -> Raw:
        """How many of 256 hubs move each carrier."""
        is_frequent = self.words < _FREQUENT_SHARE << 4
        return is_frequent.view(np.uint8) * (_FREQUENT - _RARE) + _RARE

    def positions(self, chosen: Indices) -> NDArray[np.uint16]:
        """Which of its `SPACING` weights each of these carriers is, in an unquantised matrix."""
        return self.words.take(chosen) & np.uint16(SPACING - 1)

    def directions(self, chosen: Indices) -> Floats:
        """1 or -1 for each of these carriers."""
        return _DIRECTIONS.take(self.words.take(chosen) >> 3 & 1)


@dataclass(frozen=True, slots=True)
class Code:
    """The marks of one original, given by the digest of its weight files, under one owner's secret."""

    secret: bytes = field(repr=False)
    tensors: Digest

    def pattern(self, parts: Sequence[Part]) -> Pattern:
        """The pattern of these carriers."""
        return Pattern(parts, self._streams(["pattern"], parts, bytes_each=2).view("<u2"))

    def moves(self, pattern: Pattern, hub: str) -> NDArray[np.bool_]:
        """Which carriers this hub's copy moves."""
        return self._streams(["hub", hub], pattern.parts) < pattern.odds

    def sampler(self) -> np.random.Generator:
        """A generator that chooses what a search examines first. A thief cannot predict it."""
        return np.random.default_rng(self._streams(["sample"], [("seed", range(32))]))

    def _streams(self, purpose: list[str], parts: Sequence[Part], bytes_each: int = 1) -> Raw:
        """Join a stretch of the AES-CTR key stream that each part's matrix has for this purpose."""
        labels = [SCHEME, str(self.tensors), *purpose]
        keys = [hmac.digest(self.secret, json.dumps([*labels, name]).encode(), "sha256") for name, _ in parts]

        stretches: list[bytes] = []
        for key, (_, carriers) in zip(keys, parts, strict=True):
            block, skipped = divmod(carriers.start * bytes_each, _AES_BLOCK)
            cipher = Cipher(algorithms.AES(key), modes.CTR(block.to_bytes(_AES_BLOCK)))
            zeros = bytes(skipped + len(carriers) * bytes_each)
            stretches.append(cipher.encryptor().update(zeros)[skipped:])
        return np.frombuffer(b"".join(stretches), np.uint8)
