"""Reads the first format of a pod's disk, in which each half holds a snapshot of the whole state.

half    magic | lengths of header and body | tag | header (JSON) | body (AES-256-GCM, over the header too)
body    for each file: the length of its label | label (MessagePack: name and length) | content
"""

from __future__ import annotations

import contextlib
import hmac
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from msgspec import msgpack

from mythos.custody.pod.disk import Disk
from mythos.errors import EvidenceError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.predicates import Record
from mythos.units import Digest

_MAGIC: Final = b"mythos-state/v1\n"
_PREFIX: Final = struct.Struct(">16sIQ16s")
_HEADER_LIMIT: Final = 1 << 20
_CHUNK: Final = 1 << 20

LABEL: Final = _PREFIX.pack(_MAGIC, _HEADER_LIMIT + 1, 0, b"")
"""A release that knows only snapshots takes this for a damaged one, so it does not overwrite the disk."""


@dataclass(frozen=True, slots=True)
class _Header(Record):
    number: int
    salt: str
    locks: dict[str, str]
    log_size: int
    frontier: str


@dataclass(frozen=True, slots=True)
class Snapshot:
    """What one half of a disk claims to hold. None of it is authentic until `decrypt` has accepted it."""

    header: _Header
    tag: bytes
    start: int
    body_start: int
    end: int

    @property
    def digest(self) -> Digest:
        """The digest under which the snapshot is logged."""
        return Digest.of(canonical(self.header.to_dict()) + self.tag)

    def decrypt(self, disk: Disk, state_key: bytes) -> bytearray | None:
        """Return the body, or None if the snapshot is damaged."""
        key = hmac.digest(state_key, self.header.salt.encode(), "sha256")
        cipher = Cipher(algorithms.AES(key), modes.GCM(bytes(12), self.tag)).decryptor()
        cipher.authenticate_additional_data(canonical(self.header.to_dict()))

        body = bytearray()
        for chunk in _chunks(disk, self.body_start, self.end):
            body += cipher.update(chunk)

        try:
            cipher.finalize()
        except InvalidTag:
            return None
        return body

    def copy_to(self, disk: Disk, start: int) -> Snapshot:
        """Make sure that the half which begins at `start` holds this snapshot, and return it there."""
        shift = start - self.start
        if shift:
            offset = start
            for chunk in _chunks(disk, self.start, self.end):
                disk.write(offset, chunk)
                offset += len(chunk)
            disk.sync()

        return Snapshot(self.header, self.tag, start, self.body_start + shift, self.end + shift)


def halves(disk: Disk) -> tuple[int, int]:
    """Return where snapshots can begin."""
    return 0, disk.size // 2


def is_marked(disk: Disk) -> bool:
    """Whether a half begins with a snapshot, even a damaged one, or with `LABEL`."""
    return any(disk.read(start, len(_MAGIC)) == _MAGIC for start in halves(disk))


def find(disk: Disk) -> list[Snapshot]:
    """Return the snapshots that a disk claims to hold, newest first."""
    snapshots: list[Snapshot] = []
    for start in halves(disk):
        magic, header_length, body_length, tag = _PREFIX.unpack(disk.read(start, _PREFIX.size))
        body_start = start + _PREFIX.size + header_length
        end = body_start + body_length
        if magic != _MAGIC or header_length > _HEADER_LIMIT or end - start > disk.size // 2:
            continue

        with contextlib.suppress(EvidenceError):
            text = disk.read(start + _PREFIX.size, header_length)
            header = _Header.from_dict(parse_canonical(text, _HEADER_LIMIT))
            snapshots.append(Snapshot(header, tag, start, body_start, end))

    return sorted(snapshots, key=lambda snapshot: -snapshot.header.number)


def files_in(body: bytearray) -> Iterator[tuple[str, memoryview]]:
    """Yield the name and the content of each file in a decrypted body."""
    rest = memoryview(body)
    while rest:
        label_end = 2 + int.from_bytes(rest[:2])
        name, length = msgpack.decode(rest[2:label_end])
        yield name, rest[label_end : label_end + length]
        rest = rest[label_end + length :]


def _chunks(disk: Disk, start: int, end: int) -> Iterator[bytes]:
    for offset in range(start, end, _CHUNK):
        yield disk.read(offset, min(_CHUNK, end - offset))
