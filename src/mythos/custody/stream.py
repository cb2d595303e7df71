"""The body of a sealed file: Tink's AES256-GCM-HKDF streaming wire format, segment by segment.

    header    1 byte length (40) | 32 bytes salt | 7 bytes nonce prefix
    key       HKDF-SHA256(DEK, salt, info = associated data), 32 bytes
    nonce     prefix | segment index, 4 bytes big-endian | 1 when it is the last segment, else 0
    segments  AES-256-GCM; in the file, segment i starts at i x segment size; the first shares its space
              with the header

Source: Tink, "AES-GCM-HKDF streaming AEAD" wire format; analysed by Hoang and Shen (eprint 2020/1019).
Unmodified Tink decrypts what this writes, and the reverse. The derived key is fresh for each salt, so no
nonce is ever used twice under one key; order, number and end of the segments are in the nonce, so none can be
moved, dropped, repeated or appended.

GCM does not commit to its key. `commitment` does: it goes into the manifest that approvers sign.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers import AEADDecryptionContext, Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from mythos.errors import InputError, SealError
from mythos.units import Digest

SUITE: Final = "AES256_GCM_HKDF_4MB"

# These are lengths in bytes.
SEGMENT: Final = 4 << 20
HEADER: Final = 40
SALT: Final = 32
PREFIX: Final = 7
TAG: Final = 16
KEY: Final = 32

_MAX_SEGMENTS: Final = 1 << 32
_COMMITMENT_LABEL: Final = b"mythos-commit/v1\x00"

Buffer = bytes | bytearray | memoryview


@dataclass(frozen=True, slots=True)
class Layout:
    """The positions of the segments in one file. All numbers are bytes.

    Attributes:
        plaintext: length of the plain file.
        segment: length of a full ciphertext segment; the first holds the header too.
    """

    plaintext: int
    segment: int = SEGMENT

    def __post_init__(self) -> None:
        """Refuse sizes that no sealed file can have. A nonce has only four bytes for a segment's index."""
        has_room_for_plaintext = self.segment > HEADER + TAG
        if not has_room_for_plaintext or self.plaintext < 0 or self.segments > _MAX_SEGMENTS:
            raise InputError(
                "no such stream", expected="at most 2^32 segments", found=f"{self.plaintext} bytes"
            )

    @property
    def first(self) -> int:
        """The bytes of plaintext in the first segment when it is full."""
        return self.segment - HEADER - TAG

    @property
    def full(self) -> int:
        """The bytes of plaintext in every later segment that is full."""
        return self.segment - TAG

    @property
    def segments(self) -> int:
        """The number of segments. An empty file has one."""
        after_first = max(0, self.plaintext - self.first)
        later_segments = (after_first + self.full - 1) // self.full  # rounded up
        return 1 + later_segments

    @property
    def sealed(self) -> int:
        """The length of the sealed file."""
        return HEADER + self.plaintext + TAG * self.segments

    def plain(self, index: int) -> tuple[int, int]:
        """Return where a segment's plaintext begins in the plain file, and its length."""
        if index == 0:
            return 0, min(self.first, self.plaintext)

        start = self.first + (index - 1) * self.full
        return start, min(self.full, self.plaintext - start)

    def covering(self, start: int, end: int) -> range:
        """Return the indices of the segments that hold the plaintext from `start` up to `end`."""
        # If the header is counted as plaintext, all segments hold the same amount.
        first_index = (start + HEADER) // self.full
        last_index = (end - 1 + HEADER) // self.full
        return range(first_index, last_index + 1)

    def cipher(self, index: int) -> tuple[int, int]:
        """Return where a segment begins in the sealed file, and its length, both without the header."""
        start = HEADER if index == 0 else index * self.segment
        _, plain_length = self.plain(index)
        return start, plain_length + TAG


def new_header(random: Callable[[int], bytes]) -> bytes:
    """Return a header: its own length in one byte, then a fresh salt and nonce prefix."""
    return bytes([HEADER]) + random(SALT) + random(PREFIX)


def check_header(header: Buffer, where: str) -> None:
    """Refuse a header that does not have Tink's length, or does not state that length in its first byte."""
    if len(header) != HEADER or header[0] != HEADER:
        raise SealError(
            f"{where}: not a sealed file",
            expected="a header of 40 bytes",
            found="another one",
            code="seal_header",
        )


def commitment(dek: Buffer, associated_data: bytes, header: Buffer) -> Digest:
    """Return the key commitment for the manifest, which only this key matches.

    The commitment is public. Its label makes it independent of the file's AES key, which is derived alike.
    """
    return Digest(_derive_key(dek, header, _COMMITMENT_LABEL + associated_data))


def check_commitment(
    dek: Buffer, associated_data: bytes, header: Buffer, expected: Digest, where: str
) -> None:
    """Refuse a key (or a header) that is not the one the manifest commits to.

    Raises:
        SealError: the key, the salt or the associated data differs.
    """
    # Protocol 10, Opening, step 5: the file's data key matches its `keyCommitment`.
    actual = commitment(dek, associated_data, header)
    if not hmac.compare_digest(actual.value, expected.value):
        raise SealError(
            f"{where}: the key is not the one that the manifest commits to",
            expected=str(expected),
            found="another key, header or manifest",
            code="seal_key",
        )


class SegmentCipher:
    """Encrypts and decrypts the segments of one file, in any order, into the caller's buffers.

    Decryption writes into the caller's memory before the tag is checked (as every streaming AES-GCM does);
    when `open_into` raises, what it wrote must be wiped and never used.
    """

    __slots__ = ("_aead", "_key", "_last_index", "_nonce_prefix")

    def __init__(self, dek: Buffer, associated_data: bytes, header: Buffer, layout: Layout) -> None:
        if len(dek) != KEY:
            raise InputError("not a data key", expected="32 bytes", found=f"{len(dek)} bytes")

        self._key = _derive_key(dek, header, associated_data)
        self._aead = AESGCM(self._key)
        self._nonce_prefix = bytes(header[1 + SALT :])
        self._last_index = layout.segments - 1

    def _nonce(self, index: int) -> bytes:
        """Return a segment's nonce, which fixes its place in the file and says whether it is the last."""
        last_flag = b"\x01" if index == self._last_index else b"\x00"
        return self._nonce_prefix + index.to_bytes(4, "big") + last_flag

    def seal_into(self, index: int, plain: Buffer, target: Buffer) -> None:
        """Encrypt one segment; `target` takes 16 bytes more than `plain` has."""
        self._aead.encrypt_into(self._nonce(index), plain, None, target)

    def open_into(self, index: int, sealed: Buffer, target: Buffer) -> None:
        """Decrypt and authenticate one segment; `target` takes 16 bytes fewer.

        Raises:
            InvalidTag: the segment was altered, moved or taken from another file, or the key is wrong.
        """
        self._aead.decrypt_into(self._nonce(index), sealed, None, target)

    def decryptor(self, index: int) -> AEADDecryptionContext:
        """Begin to decrypt a segment in pieces. None is authentic until `finalize_with_tag` returns."""
        mode = modes.GCM(self._nonce(index))
        return Cipher(algorithms.AES(self._key), mode).decryptor()


def _derive_key(dek: Buffer, header: Buffer, info: bytes) -> bytes:
    """Derive 32 bytes from a data key with HKDF-SHA256, salted by the file's header."""
    salt = bytes(header[1 : 1 + SALT])
    return HKDF(algorithm=SHA256(), length=KEY, salt=salt, info=info).derive(dek)


__all__ = [
    "HEADER",
    "SEGMENT",
    "SUITE",
    "TAG",
    "InvalidTag",
    "Layout",
    "SegmentCipher",
    "check_commitment",
    "check_header",
    "commitment",
    "new_header",
]
