"""An encrypted array of blocks on a host's disk, in which a change costs only the blocks that it touches.

The blocks are the leaves of a tree. Each inner node is a block that holds a *pointer* to each child:
the child's key, its AES-256-GCM tag, and where it lies. Every write draws a new key, so a pointer accepts
exactly one content, and the top pointer vouches for the whole array. A block that the host has changed, moved
or replaced by an older version is noticed when it is read. An older version cannot be decrypted any more once
the top pointer of its time is gone.

Each node has two places on the disk, its *sides*. Changes go to the side that the last saved version does not
use, so a crash leaves that version whole. This halves the capacity, but needs no list of free blocks, and
overwriting a block never needs more room.
"""

from __future__ import annotations

import bisect
import os
import struct
from dataclasses import dataclass
from typing import Final, NamedTuple

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from mythos.custody.pod.disk import Disk
from mythos.errors import HubError
from mythos.units import Bytes

BLOCK: Final = 4096
RESERVED: Final = 65 * BLOCK
"""The bytes at the start of each half of the disk that hold no blocks."""

_POINTER: Final = struct.Struct(">32s16sQB")
_CHILDREN: Final = BLOCK // _POINTER.size
_HEIGHT: Final = 6  # enough for 477 TiB
_CACHED_NODES: Final = 64
_NONCE: Final = bytes(12)  # no key is used twice

EMPTY: Final = bytes(_POINTER.size)
"""The pointer to a node that was never written, which reads as zeros."""


class _Pointer(NamedTuple):
    key: bytes
    tag: bytes
    generation: int
    side: int


class _Node(NamedTuple):
    """A node of the tree. Level 0 has the array's blocks, and `number` counts within a level."""

    level: int
    number: int

    @property
    def parent(self) -> _Node:
        return _Node(self.level + 1, self.number // _CHILDREN)

    @property
    def rank(self) -> int:
        """Count the nodes before this one in pre-order. That does not depend on the size of the disk."""
        ancestors = _HEIGHT - self.level
        rank = ancestors
        earlier = self.number * _CHILDREN**self.level
        while earlier:
            rank += earlier
            earlier //= _CHILDREN
        return rank


@dataclass(frozen=True, slots=True)
class Layout:
    """Where the two sides of each node lie.

    Each side fills one half of the disk as it was at first. If the disk has been enlarged since, the further
    nodes follow after both halves, with their sides next to each other.
    """

    half: int

    def offset(self, rank: int, side: int) -> int:
        """Return where a side of a node begins."""
        if RESERVED + rank * BLOCK < self.half:
            return side * self.half + RESERVED + rank * BLOCK
        return 2 * (RESERVED + rank * BLOCK) + side * BLOCK

    def capacity(self, size: int) -> int:
        """Count the blocks of the array that fit on a disk of this size, beside the inner nodes."""
        if size < 2 * self.half:
            return 0

        nodes = (size // 2 - RESERVED) // BLOCK
        return bisect.bisect_left(range(_CHILDREN**_HEIGHT), nodes, key=lambda number: _Node(0, number).rank)


class Blocks:
    """The array. Use it from one thread at a time.

    Attributes:
        count: the number of blocks in use.
        capacity: the number of blocks that fit on the disk.
        changed: whether anything was written since `finish_version`.
    """

    def __init__(self, disk: Disk, layout: Layout, top: bytes = EMPTY, count: int = 0) -> None:
        self.disk = disk
        self.layout = layout
        self.count = count
        self.capacity = layout.capacity(disk.size)
        self.changed = False

        self._top = bytearray(top)
        self._generation = _Pointer(*_POINTER.unpack(top)).generation + 1
        self._cached: dict[_Node, bytearray] = {}
        self._unwritten: set[_Node] = set()

    def read(self, number: int) -> bytes:
        """Return a block.

        Raises:
            CustodyError: the disk does not have what was written last (`state_damaged`).
        """
        self._limit_cache()
        return self._load(_Node(0, number)) if number < self.count else bytes(BLOCK)

    def write(self, number: int, data: bytes) -> None:
        """Replace a block. The last finished version stays as it is."""
        if number >= self.capacity:
            raise too_small(self.disk)

        self._limit_cache()
        self._store(_Node(0, number), data)
        self.count = max(self.count, number + 1)
        self.changed = True

    def finish_version(self) -> bytes:
        """Return the top pointer of the present content.

        The caller must make the disk and this pointer durable before the next write, which may overwrite a
        block of the version before.
        """
        self._write_inner_nodes()
        self._generation += 1
        self.changed = False
        return bytes(self._top)

    def _limit_cache(self) -> None:
        if len(self._cached) > _CACHED_NODES:
            self._write_inner_nodes()
            self._cached.clear()

    def _write_inner_nodes(self) -> None:
        for level in range(1, _HEIGHT + 1):
            for node in sorted(node for node in self._unwritten if node.level == level):
                self._store(node, bytes(self._cached[node]))
        self._unwritten.clear()

    def _pointer_to(self, node: _Node) -> memoryview:
        """Return the bytes in the parent that point to a node."""
        if node.level == _HEIGHT:
            return memoryview(self._top)

        parent = node.parent
        if parent not in self._cached:
            self._cached[parent] = bytearray(self._load(parent))

        start = node.number % _CHILDREN * _POINTER.size
        return memoryview(self._cached[parent])[start : start + _POINTER.size]

    def _load(self, node: _Node) -> bytes:
        pointer = _Pointer(*_POINTER.unpack(self._pointer_to(node)))
        if not pointer.generation:
            return bytes(BLOCK)

        encrypted = self.disk.read(self.layout.offset(node.rank, pointer.side), BLOCK)
        try:
            return AESGCM(pointer.key).decrypt(_NONCE, encrypted + pointer.tag, None)
        except InvalidTag:
            self.disk.refuse("a block of the state's disk was changed, or replaced by an older one")

    def _store(self, node: _Node, data: bytes) -> None:
        place = self._pointer_to(node)
        before = _Pointer(*_POINTER.unpack(place))
        belongs_to_finished_version = 0 < before.generation < self._generation
        side = 1 - before.side if belongs_to_finished_version else before.side

        key = os.urandom(32)
        encrypted = AESGCM(key).encrypt(_NONCE, data, None)
        self.disk.write(self.layout.offset(node.rank, side), encrypted[:BLOCK])

        place[:] = _POINTER.pack(key, encrypted[BLOCK:], self._generation, side)
        self._unwritten.add(node.parent)


def too_small(disk: Disk) -> HubError:
    """Return the error for a state that needs a larger disk."""
    return HubError(
        "the state does not fit on its disk",
        found=f"a disk of {Bytes(disk.size).human}, of which half holds data",
        advice="Enlarge the volume, and start the pod again.",
        code="disk_full",
    )
