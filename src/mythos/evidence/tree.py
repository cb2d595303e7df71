"""The log's Merkle tree, with full tiles in the database and the right edge in memory.

Opening a log or making a proof needs memory for only a few tiles, whatever its size. Each tile read is
checked against its parent, up to the edge, whose root the log signed. A damaged tile never ends up in a
proof.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from mythos.errors import LogCorruptError
from mythos.evidence.merkle import SIZE, TILE, node_hash, root
from mythos.evidence.prover import ProofBuilder
from mythos.evidence.store import Store, Tile

HEIGHT: Final = 8
"""Levels of a tile: 2**8 hashes."""

_TILE_BYTES: Final = TILE * SIZE
_MAX_CACHED_TILES: Final = 1_024
_PAGE: Final = 256 * TILE


@dataclass(frozen=True, slots=True)
class TreeUpdate:
    """A tree after an append: its size, the hashes at its right edge for each row of tiles, new full tiles.

    `full` maps (row, index) to a tile's levels: 256 hashes, 128, and so on up to its root.
    """

    size: int
    edges: tuple[bytes, ...]
    full: Mapping[tuple[int, int], Sequence[bytes]]

    @property
    def tiles(self) -> list[Tile]:
        """The new full tiles as the database keeps them."""
        return [Tile(row, index, levels[0], levels[-1]) for (row, index), levels in self.full.items()]


class StoredTree(ProofBuilder):
    """The tree over a log's entries. One thread appends (`grown`, then `adopt`); any thread may read."""

    __slots__ = ("_full", "_state", "_store")

    def __init__(self, store: Store, size: int) -> None:
        """Open the tree of the first `size` entries; tiles that the database lacks are made and kept."""
        super().__init__()
        self._store = store
        self._full: dict[tuple[int, int], Sequence[bytes]] = {}
        self._state = TreeUpdate(0, (), {})
        stored = min(store.count_tiles(), size // TILE) * TILE
        edges = [b""]
        row = 1
        while stored >> HEIGHT * row:
            count = stored >> HEIGHT * row
            edges.append(b"".join(store.tile_roots(row - 1, count // TILE * TILE, count)))
            row += 1
        self.adopt(TreeUpdate(stored, tuple(edges), {}))
        while self.size < size and (leaves := store.leaves(self.size, min(size, self.size + _PAGE))):
            growth = self.grown(leaves)
            store.add_tiles(growth.tiles)
            self.adopt(growth)

    def grown(self, leaf_hashes: Sequence[bytes]) -> TreeUpdate:
        """Return the state after appending these leaf hashes, without changing this tree."""
        state = self._state
        full = dict[tuple[int, int], Sequence[bytes]]()
        edges = list[bytes]()
        pending = b"".join(leaf_hashes)
        row = 0
        while pending or row < len(state.edges):
            hashes = (state.edges[row] if row < len(state.edges) else b"") + pending
            first = (state.size >> HEIGHT * row) // TILE
            whole = len(hashes) // _TILE_BYTES
            tiles = [_levels(hashes[i * _TILE_BYTES : (i + 1) * _TILE_BYTES]) for i in range(whole)]
            full |= {(row, first + i): levels for i, levels in enumerate(tiles)}
            edges.append(hashes[whole * _TILE_BYTES :])
            pending = b"".join(levels[-1] for levels in tiles)
            row = row + 1
        return TreeUpdate(state.size + len(leaf_hashes), tuple(edges), full)

    def adopt(self, growth: TreeUpdate) -> None:
        """Apply a result of `grown`, once its tiles are in the database."""
        if len(self._full) > _MAX_CACHED_TILES:
            self._full = {}
        self._full |= growth.full
        self._state = TreeUpdate(growth.size, growth.edges, {})
        self.size = growth.size  # set last, so that other threads never see a size without its hashes

    def subtree(self, level: int, start: int, end: int) -> bytes:
        """The hashes of the complete subtrees of 2**level leaves, `start` to `end` (exclusive), joined."""
        row, height = divmod(level, HEIGHT)
        if height:
            return b"".join(self._node(level, index) for index in range(start, end))
        return b"".join(self._hashes(row, tile, start, end) for tile in range(start // TILE, -(-end // TILE)))

    def _hashes(self, row: int, tile: int, start: int, end: int) -> bytes:
        """Return those of a tile's hashes that lie between positions `start` and `end` of its row."""
        state = self._state
        first = tile * TILE
        full = tile < (state.size >> HEIGHT * row) // TILE
        hashes = self._tile(row, tile)[0] if full else state.edges[row] if row < len(state.edges) else b""
        return hashes[max(0, start - first) * SIZE : max(0, end - first) * SIZE]

    def _node(self, level: int, index: int) -> bytes:
        row, height = divmod(level, HEIGHT)
        tile, offset = divmod(index << height, TILE)
        state = self._state
        if tile < (state.size >> HEIGHT * row) // TILE:
            at = (offset >> height) * SIZE
            return self._tile(row, tile)[height][at : at + SIZE]
        hashes = state.edges[row]
        return root(hashes[i * SIZE : (i + 1) * SIZE] for i in range(offset, offset + (1 << height)))

    def _tile(self, row: int, index: int) -> Sequence[bytes]:
        levels = self._full.get((row, index))
        if levels is None:
            levels = _levels(self._store.tile(row, index))
            if levels[-1] != self._node(HEIGHT * (row + 1), index):
                raise LogCorruptError(
                    f"tile {index} of row {row} is not what was committed",
                    advice="Stop the log; restore log.db from a backup no older than the last cosigned head.",
                )
            if len(self._full) > _MAX_CACHED_TILES:
                self._full = {}
            self._full[row, index] = levels
        return levels


def _levels(hashes: bytes) -> Sequence[bytes]:
    """The levels of a full tile, from its 256 hashes up to its root."""
    levels = [hashes]
    while len(levels[-1]) > SIZE:
        below = levels[-1]
        pairs = range(0, len(below), 2 * SIZE)
        levels.append(b"".join(node_hash(below[i : i + SIZE], below[i + SIZE : i + 2 * SIZE]) for i in pairs))
    return levels
