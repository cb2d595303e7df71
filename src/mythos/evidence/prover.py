"""Build the proofs that `mythos.evidence.merkle` verifies. Code that only verifies does not need this.

`Tree` keeps the hash of every complete subtree in memory, so that a proof costs a handful of look-ups. The
tree of a log is stored on disk: see `mythos.evidence.tree`.

    >>> leaves = [leaf_hash(b"a"), leaf_hash(b"b"), leaf_hash(b"c")]
    >>> len(Tree(leaves).inclusion(2, 3))
    1
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from hashlib import sha256
from typing import Final

from mythos.evidence.completeness import IndexProof
from mythos.evidence.index import Index, index_leaf
from mythos.evidence.merkle import (
    EMPTY_ROOT,
    SIZE,
    describe_values,
    left_size,
    node_hash,
    subtrees_between,
)
from mythos.proof_errors import InputError

_MAX_CACHED_RANGES: Final = 4096
"""How many hashes of incomplete subtrees a tree keeps before it forgets them all."""


class ProofBuilder:
    """Roots and proofs of a tree, for any size up to its own, from the hashes of its complete subtrees."""

    __slots__ = ("_incomplete_subtrees", "size")

    def __init__(self) -> None:
        self._incomplete_subtrees: dict[tuple[int, int], bytes] = {}
        self.size = 0

    def _node(self, level: int, index: int) -> bytes:
        """Return the hash of the complete subtree of 2**level leaves at `index` of its level."""
        raise NotImplementedError

    def leaf(self, index: int) -> bytes:
        """Return the leaf hash at `index`."""
        return self._node(0, index)

    def root(self, size: int | None = None) -> bytes:
        """Return the root of the first `size` leaves, or by default of all."""
        if size is None:
            size = self.size
        self._check_size(size)

        return self._range_hash(0, size) if size else EMPTY_ROOT

    def inclusion(self, index: int, size: int) -> list[bytes]:
        """Return the audit path of leaf `index` in the tree of `size` leaves (RFC 6962 section 2.1.1)."""
        self._check_size(size)
        if not 0 <= index < size:
            raise InputError("no such leaf", expected=f"an index below {size}", found=str(index))

        # Walk down from the root to the leaf, and collect the subtree that is left aside at each step.
        path: list[bytes] = []
        start = 0
        end = size
        while end - start > 1:
            middle = start + left_size(end - start)
            if index < middle:
                path.append(self._range_hash(middle, end))
                end = middle
            else:
                path.append(self._range_hash(start, middle))
                start = middle

        path.reverse()
        return path

    def joint(self, indices: Sequence[int], size: int) -> list[bytes]:
        """Return one proof for several leaves of the tree of `size`: the hashes of what lies between them.

        These are the largest subtrees without any of the leaves, from left to right. A dossier carries this
        proof in place of an audit path for each entry.
        """
        self._check_size(size)
        ordered = sorted(set(indices))
        if not all(0 <= index < size for index in ordered):
            raise InputError(
                "no such leaf", expected=f"indices below {size}", found=describe_values(ordered[-1])
            )

        return [self._range_hash(start, end) for start, end in subtrees_between(ordered, 0, size)]

    def consistency(self, size1: int, size2: int) -> list[bytes]:
        """Prove that the first `size1` of `size2` leaves are the older tree (RFC 6962 section 2.1.2)."""
        self._check_size(size2)
        if not 0 < size1 <= size2:
            raise InputError("no such pair of sizes", expected=f"1 to {size2}", found=str(size1))

        # Walk down to the subtree that ends where the older tree ends, and collect what is left aside.
        proof: list[bytes] = []
        start = 0
        end = size2
        while end != size1:
            middle = start + left_size(end - start)
            if size1 <= middle:
                proof.append(self._range_hash(middle, end))
                end = middle
            else:
                proof.append(self._range_hash(start, middle))
                start = middle

        # That subtree is part of the proof, unless it is the whole older tree, whose root the verifier has.
        if start > 0:
            proof.append(self._range_hash(start, end))

        proof.reverse()
        return proof

    def _check_size(self, size: int) -> None:
        """Refuse a size that this tree has never had."""
        if not 0 <= size <= self.size:
            raise InputError("no such tree size", expected=f"at most {self.size}", found=str(size))

    def _range_hash(self, start: int, end: int) -> bytes:
        """Return the root hash of the subtree over the leaves `start` to `end` - 1.

        The range must be one that RFC 6962's splitting of a tree gives. If its width is a power of two, it is
        then a complete subtree, whose hash is stored.
        """
        width = end - start
        is_power_of_two = width & (width - 1) == 0
        if is_power_of_two:
            level = width.bit_length() - 1
            return self._node(level, start >> level)

        # Leaves are only appended, so the hash of a range never changes.
        cached = self._incomplete_subtrees.get((start, end))
        if cached is not None:
            return cached

        middle = start + left_size(width)
        computed = node_hash(self._range_hash(start, middle), self._range_hash(middle, end))
        if len(self._incomplete_subtrees) > _MAX_CACHED_RANGES:
            self._incomplete_subtrees.clear()
        self._incomplete_subtrees[start, end] = computed
        return computed


class Tree(ProofBuilder):
    """A tree in memory: every complete subtree's hash, 64 bytes an entry."""

    __slots__ = ("_levels",)

    def __init__(self, leaf_hashes: Iterable[bytes] = ()) -> None:
        super().__init__()
        self._levels: list[bytearray] = [bytearray()]
        self.extend(leaf_hashes)

    def extend(self, leaf_hashes: Iterable[bytes]) -> None:
        """Append leaf hashes; proofs for earlier sizes stay what they were."""
        levels = self._levels
        for leaf in leaf_hashes:
            if len(leaf) != SIZE:
                raise InputError("not a leaf hash", expected="32 bytes", found=f"{len(leaf)} bytes")
            levels[0] += leaf

        # On each level, every complete pair that has no parent yet gets one on the level above.
        pair_bytes = 2 * SIZE
        level = 0
        while len(levels[level]) >= pair_bytes:
            if level + 1 == len(levels):
                levels.append(bytearray())
            children = levels[level]
            parents = levels[level + 1]

            # These are offsets in bytes. The byte 0x01 marks an inner node, as in `node_hash`.
            first_new_pair = 2 * len(parents)
            last_pair = len(children) - pair_bytes
            for start in range(first_new_pair, last_pair + 1, pair_bytes):
                parents += sha256(b"\x01" + children[start : start + pair_bytes]).digest()
            level += 1

        # The size is set last, so that other threads never see a size whose levels are incomplete.
        self.size = len(levels[0]) // SIZE

    def subtree(self, level: int, start: int, end: int) -> bytes:
        """Return the joined hashes of the complete subtrees of 2**level leaves, `start` to `end` - 1.

        This is what a tile of C2SP tlog-tiles holds.
        """
        if level >= len(self._levels):
            return b""
        return bytes(self._levels[level][start * SIZE : end * SIZE])

    def _node(self, level: int, index: int) -> bytes:
        """Return the stored hash at this position. Level 0 holds the leaves."""
        return bytes(self._levels[level][index * SIZE : (index + 1) * SIZE])


def inclusion_proof(leaf_hashes: Sequence[bytes], index: int, size: int | None = None) -> list[bytes]:
    """Return the audit path for one leaf. For many proofs over the same leaves keep a `Tree`."""
    return Tree(leaf_hashes).inclusion(index, len(leaf_hashes) if size is None else size)


def consistency_proof(leaf_hashes: Sequence[bytes], size1: int, size2: int | None = None) -> list[bytes]:
    """Return the consistency proof between two sizes. For many over the same leaves keep a `Tree`."""
    return Tree(leaf_hashes).consistency(size1, len(leaf_hashes) if size2 is None else size2)


def prove_keys(index: Index, keys: Iterable[str] = ()) -> IndexProof:
    """Prove what is listed under these keys: by the key itself, or by its neighbours if it is absent.

    The index is a Merkle tree over its sorted keys, so two adjacent leaves prove that no key lies between
    them. With this proof a dossier shows that it leaves out no entry (protocol 14).
    """
    rows = sorted(index.listed.items())
    listed_keys = [key for key, _ in rows]

    needed_places: set[int] = set()
    for key in keys:
        place = bisect_left(listed_keys, key)
        if key in index.listed:
            needed_places.add(place)
        else:
            neighbours = (place - 1, place)
            needed_places.update(neighbour for neighbour in neighbours if 0 <= neighbour < len(rows))

    places = sorted(needed_places)
    tree = Tree(index_leaf(key, summary) for key, summary in rows)
    shown = {place: rows[place] for place in places}
    hashes_between = tree.joint(places, len(rows))
    return IndexProof(len(rows), shown, tuple(hashes_between))
