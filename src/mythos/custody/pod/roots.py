"""The root of a pod's state: the record on its disk that names one saved version and holds its top pointer.

    disk    label | slot 0 | slot 1 | blocks (see `blocks`)
    slot    first sector: magic | length of the header | salt | top pointer (AES-256-GCM, over the header too)
            from the second block on: header (JSON)

A new root goes into the unused slot, and counts once its first sector is written. The old root is erased
after that, and with it the only way to the keys of the blocks that were replaced.
"""

from __future__ import annotations

import contextlib
import hmac
import os
import struct
from dataclasses import dataclass
from typing import Final, Self

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos.custody.pod.blocks import BLOCK, EMPTY, RESERVED
from mythos.custody.pod.disk import Disk
from mythos.errors import CustodyError, EvidenceError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.predicates import Record
from mythos.units import Digest

_MAGIC: Final = b"mythos-state/v2\n"
_PREFIX: Final = struct.Struct(f">16sI32s{len(EMPTY) + 16}s")
_SLOT: Final = (RESERVED - BLOCK) // 2
_STARTS: Final = (BLOCK, BLOCK + _SLOT)
_HEADER_LIMIT: Final = _SLOT - BLOCK
_NONCE: Final = bytes(12)  # each root has a salt, and so a key, of its own


@dataclass(frozen=True, slots=True)
class Header(Record):
    """The part of a root that is not secret.

    Attributes:
        number: counts the saves.
        locks: the state's key, wrapped for each pair of approvers (see `state_key`).
        log_size, frontier: the log at a time before any head with this number was logged.
        half: see `blocks.Layout`.
        blocks: the number of blocks in use.
        snapshot: the digest of the snapshot that was converted to this root, and whose head it takes over.
    """

    number: int
    locks: dict[str, str]
    log_size: int
    frontier: str
    half: int
    blocks: int
    snapshot: Digest | None = None


@dataclass(frozen=True, slots=True)
class Root:
    """What a slot holds. None of it is authentic until `decrypt` has accepted it."""

    slot: int
    header: Header
    salt: bytes
    encrypted_top: bytes

    @classmethod
    def encrypt(cls, slot: int, header: Header, top: bytes, state_key: bytes) -> Self:
        """Make the root for a top pointer."""
        salt = os.urandom(32)
        return cls(
            slot, header, salt, _cipher(state_key, salt).encrypt(_NONCE, top, canonical(header.to_dict()))
        )

    def decrypt(self, state_key: bytes) -> bytes | None:
        """Return the top pointer, or None if the root is damaged."""
        try:
            return _cipher(state_key, self.salt).decrypt(_NONCE, self.encrypted_top, self._text)
        except InvalidTag:
            return None

    @property
    def digest(self) -> Digest:
        """The digest under which this version is logged."""
        return self.header.snapshot or Digest.of(self._text + self.salt + self.encrypted_top)

    def write(self, disk: Disk) -> None:
        """Make this root durable, after all earlier writes, and then erase the other one."""
        text = self._text
        if len(text) > _HEADER_LIMIT:
            disk.failure = CustodyError("too many keys of approvers lock the state", code="state_locked")
            raise disk.failure

        disk.write(_STARTS[self.slot] + BLOCK, text)
        disk.sync()

        disk.write(_STARTS[self.slot], _PREFIX.pack(_MAGIC, len(text), self.salt, self.encrypted_top))
        disk.sync()

        disk.write(_STARTS[1 - self.slot], bytes(_PREFIX.size))
        disk.sync()

    @property
    def _text(self) -> bytes:
        return canonical(self.header.to_dict())


def is_marked(disk: Disk) -> bool:
    """Whether a slot holds a root, even a damaged one."""
    return any(disk.read(start, len(_MAGIC)) == _MAGIC for start in _STARTS)


def find(disk: Disk) -> list[Root]:
    """Return the roots that a disk claims to hold, newest first."""
    roots: list[Root] = []
    for slot, start in enumerate(_STARTS):
        magic, length, salt, encrypted_top = _PREFIX.unpack(disk.read(start, _PREFIX.size))
        if magic != _MAGIC or length > _HEADER_LIMIT:
            continue

        with contextlib.suppress(EvidenceError):
            header = Header.from_dict(parse_canonical(disk.read(start + BLOCK, length), _HEADER_LIMIT))
            roots.append(Root(slot, header, salt, encrypted_top))

    return sorted(roots, key=lambda root: -root.header.number)


def _cipher(state_key: bytes, salt: bytes) -> AESGCM:
    return AESGCM(hmac.digest(state_key, _MAGIC + salt, "sha256"))
