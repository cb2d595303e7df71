"""The hash tree of RFC 6962 section 2.1 with SHA-256: compute roots, and verify proofs.

Every function takes and returns 32-byte hashes. `Frontier` keeps only the right edge of a tree, which is
enough to append to it. `mythos.evidence.prover` builds the proofs.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from typing import Any, Final, cast

from mythos.proof_errors import InconsistentError, InputError, MalformedError, NotIncludedError

EMPTY_ROOT: Final = sha256(b"").digest()
"""The root of a tree without leaves."""

SIZE: Final = 32
"""The length of a hash, in bytes."""

TILE: Final = 256
"""The number of hashes in a full tile, and of entries in a full bundle (C2SP tlog-tiles 0.1.0)."""

_ENTRY_LENGTH_BYTES: Final = 2
"""How many bytes give the length of an entry in a bundle."""


def leaf_hash(data: bytes) -> bytes:
    """Return the hash of an entry: SHA-256 over 0x00 and its bytes.

    Inner nodes begin with 0x01, so no entry can pass for one.
    """
    return sha256(b"\x00" + data).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return the hash of an inner node: SHA-256 over 0x01 and both children."""
    return sha256(b"\x01" + left + right).digest()


def split_hashes(packed: bytes) -> list[bytes]:
    """Cut concatenated hashes apart."""
    return [packed[start : start + SIZE] for start in range(0, len(packed), SIZE)]


def root(leaf_hashes: Iterable[bytes]) -> bytes:
    """Return the root over leaf hashes in order, or `EMPTY_ROOT` if there are none."""
    level = list(leaf_hashes)
    if not level:
        return EMPTY_ROOT

    # Here and in the other inner loops, `node_hash` is written out to save a call for each node.
    while len(level) > 1:
        pairs = zip(level[::2], level[1::2], strict=False)
        parents = [sha256(b"\x01" + left + right).digest() for left, right in pairs]
        if len(level) % 2:
            parents.append(level[-1])  # A last node without a sibling moves up unchanged.
        level = parents

    return level[0]


class Frontier:
    """The right edge of a tree: one hash for every set bit of its size, largest subtree first.

    Appending is amortised constant; `pack` and `unpack` give it a durable form.
    """

    __slots__ = ("_edge", "size")

    def __init__(self, size: int = 0, edge: Sequence[bytes] = ()) -> None:
        if size < 0 or len(edge) != size.bit_count() or any(len(node) != SIZE for node in edge):
            raise InputError(
                "not a valid frontier for a tree of this size",
                expected=f"{max(size, 0).bit_count()} hashes of 32 bytes",
                found=f"{len(edge)} hashes for size {size}",
            )

        self.size = size
        self._edge = list(edge)

    @classmethod
    def unpack(cls, size: int, packed: bytes) -> Frontier:
        """Read the edge from its concatenated hashes."""
        return cls(size, split_hashes(packed))

    def pack(self) -> bytes:
        """Return the edge as concatenated hashes, largest subtree first."""
        return b"".join(self._edge)

    def copy(self) -> Frontier:
        """Return an independent copy."""
        return Frontier(self.size, self._edge)

    def append(self, leaf: bytes) -> None:
        """Add one leaf hash."""
        edge = self._edge
        subtree = leaf

        # Adding a leaf is like adding 1 to the size. Each trailing 1 bit stands for a subtree as large as
        # the new one, and the two merge as in a carry.
        size_bits = self.size
        while size_bits & 1:
            subtree = sha256(b"\x01" + edge.pop() + subtree).digest()
            size_bits >>= 1

        edge.append(subtree)
        self.size += 1

    def root(self) -> bytes:
        """Return the root of what was appended so far."""
        if not self._edge:
            return EMPTY_ROOT

        computed = self._edge[-1]
        for left in reversed(self._edge[:-1]):
            computed = node_hash(left, computed)
        return computed


def verify_inclusion(leaf_hash: bytes, index: int, size: int, proof: list[bytes], root: bytes) -> None:
    """Check that the leaf is at `index` in the tree with this size and root (RFC 9162 section 2.1.3.2).

    Raises:
        NotIncludedError: the proof is invalid or has the wrong length, a hash is not 32 bytes, or an argument
            has the wrong type.
    """
    if not (_are_sizes(index, size) and index < size):
        raise NotIncludedError(
            "no such leaf", expected="an index below the size", found=describe_values(index, size)
        )
    if not _are_hashes(proof) or not _are_hashes([leaf_hash]):
        raise NotIncludedError("a hash of the proof is not SHA-256", expected="32 bytes each")

    inner_length, border_length = _path_lengths(index, size - 1)
    if len(proof) != inner_length + border_length:
        raise NotIncludedError(
            "the inclusion proof has the wrong length",
            expected=f"{inner_length + border_length} hashes",
            found=f"{len(proof)}",
        )

    computed = leaf_hash
    for level, sibling in enumerate(proof):
        sibling_is_left = level >= inner_length or (index >> level) & 1
        if sibling_is_left:
            computed = sha256(b"\x01" + sibling + computed).digest()
        else:
            computed = sha256(b"\x01" + computed + sibling).digest()

    if computed != root:
        raise NotIncludedError(
            "the inclusion proof leads to another root", expected=describe_values(root), found=computed.hex()
        )


def _path_lengths(index: int, last_index: int) -> tuple[int, int]:
    """Count the siblings on the way from a node up to the root, in the two parts of that way.

    `last_index` is the index of the last node on the same level. The *inner* part ends where the way meets
    that of the last node. It has a sibling on each level, which is on the left if that bit of `index` is set.
    The rest follows the tree's right *border*, where only set bits have a sibling, always on the left.
    """
    inner_length = (index ^ last_index).bit_length()
    border_length = (index >> inner_length).bit_count()
    return inner_length, border_length


def joint_root(leaves: Mapping[int, bytes], size: int, proof: Sequence[bytes]) -> bytes:
    """Compute the root of a tree of `size` from some of its leaf hashes and their joint proof.

    A joint proof is one inclusion proof for several leaves. The caller checks the resulting root.

    Raises:
        NotIncludedError: an index is beyond the size, or the proof has the wrong number of hashes.
    """
    indices = sorted(leaves)
    if not _are_sizes(size) or not _are_hashes(proof) or not all(0 <= index < size for index in indices):
        raise NotIncludedError(
            "not a joint proof", expected=f"leaves below {describe_values(size)}, SHA-256 hashes"
        )

    # The proof has one hash for each subtree between the given leaves, so together they cover the tree.
    gaps = subtrees_between(indices, 0, size)
    if len(gaps) != len(proof):
        raise NotIncludedError("the joint proof has the wrong length", expected=f"{len(gaps)} hashes")

    hashes_by_range = {(index, index + 1): leaf for index, leaf in leaves.items()}
    hashes_by_range.update(zip(gaps, proof, strict=True))

    def subtree_hash(start: int, end: int) -> bytes:
        if (start, end) in hashes_by_range:
            return hashes_by_range[start, end]
        middle = start + left_size(end - start)
        return node_hash(subtree_hash(start, middle), subtree_hash(middle, end))

    return subtree_hash(0, size) if size else EMPTY_ROOT


def verify_consistency(size1: int, size2: int, proof: list[bytes], root1: bytes, root2: bytes) -> None:
    """Check that the tree of `size2` only appends to the tree of `size1` (RFC 9162 section 2.1.4.2).

    Raises:
        InconsistentError: the proof is invalid or starts from an empty tree (which proves nothing), or an
            argument has the wrong type.
    """
    if not _are_hashes(proof):
        raise InconsistentError("a hash of the proof is not SHA-256", expected="32 bytes each")
    if not (_are_sizes(size1, size2) and 0 < size1 <= size2):
        raise InconsistentError(
            "the tree sizes are out of order", expected="1 to the newer", found=describe_values(size1, size2)
        )
    if not _is_nonempty_bytes(root1) or not _is_nonempty_bytes(root2):
        raise InconsistentError(
            "a root is not a hash", expected="32 bytes", found=describe_values(root1, root2)
        )

    if size1 == size2:
        if proof or root1 != root2:
            raise InconsistentError(
                "two checkpoints of equal size differ", expected=root1.hex(), found=root2.hex()
            )
        return

    old_root, new_root = _roots_from_consistency_proof(size1, size2, proof, root1)
    if old_root != root1:
        raise InconsistentError(
            "the older checkpoint is not part of the log", expected=root1.hex(), found=old_root.hex()
        )
    if new_root != root2:
        raise InconsistentError(
            "the newer checkpoint does not extend the older one", expected=root2.hex(), found=new_root.hex()
        )


def _roots_from_consistency_proof(
    old_size: int, new_size: int, proof: list[bytes], stated_old_root: bytes
) -> tuple[bytes, bytes]:
    """Compute the roots of the old and the new tree to which a consistency proof leads.

    The proof is the hash of the old tree's last complete subtree, and then that subtree's inclusion proof in
    the new tree. The siblings on the left alone make up the old tree.

    The caller ensures that 0 < `old_size` < `new_size`, and compares both results with the roots it holds.
    """
    subtree_size = old_size & -old_size  # This is the lowest set bit.
    subtree_index = (old_size - 1) // subtree_size
    last_index = (new_size - 1) // subtree_size
    inner_length, border_length = _path_lengths(subtree_index, last_index)

    # If that subtree is the whole old tree, the proof leaves its hash out, because the verifier has it.
    hashes = [stated_old_root, *proof] if subtree_size == old_size else proof
    if len(hashes) != 1 + inner_length + border_length:
        raise InconsistentError("the consistency proof has the wrong length", found=f"{len(proof)} hashes")

    subtree_hash, *siblings = hashes
    old_root = subtree_hash
    new_root = subtree_hash
    for level, sibling in enumerate(siblings):
        sibling_is_left = level >= inner_length or (subtree_index >> level) & 1
        if sibling_is_left:
            old_root = node_hash(sibling, old_root)
            new_root = node_hash(sibling, new_root)
        else:
            new_root = node_hash(new_root, sibling)

    return old_root, new_root


def tile_path(level: int | None, index: int, width: int = TILE) -> str:
    """Return the path of a tile, such as `tile/0/x001/234.p/5`. The level `None` means an entry bundle."""
    # The index is written in groups of three digits, and each group but the last begins with an x.
    remaining, group = divmod(index, 1000)
    index_path = f"{group:03d}"
    while remaining:
        remaining, group = divmod(remaining, 1000)
        index_path = f"x{group:03d}/{index_path}"

    level_name = "entries" if level is None else level
    partial_suffix = "" if width == TILE else f".p/{width}"
    return f"tile/{level_name}/{index_path}{partial_suffix}"


def pack(entries: Sequence[bytes]) -> bytes:
    """Write a bundle, in which each entry follows its length (protocol 6.1, and C2SP tlog-tiles)."""
    return b"".join(len(entry).to_bytes(_ENTRY_LENGTH_BYTES, "big") + entry for entry in entries)


def unpack(data: bytes) -> list[bytes]:
    """Return the entries of a bundle.

    Raises:
        MalformedError: the last entry is truncated.
    """
    entries: list[bytes] = []
    offset = 0
    while offset < len(data):
        entry_start = offset + _ENTRY_LENGTH_BYTES
        entry_length = int.from_bytes(data[offset:entry_start], "big")
        offset = entry_start + entry_length
        entries.append(data[entry_start:offset])

    if offset != len(data):
        raise MalformedError("an entry bundle is truncated", found=f"{len(data)} bytes")
    return entries


def _are_sizes(*values: Any) -> bool:
    """Tell whether these are valid tree sizes (unsigned 64-bit integers)."""
    return all(isinstance(value, int) and 0 <= value < 1 << 64 for value in values)


def _is_nonempty_bytes(value: Any) -> bool:
    """Tell whether this can be a root in a consistency proof.

    The length is not checked, because a published test vector requires two equal roots of 12 bytes to pass.
    """
    return isinstance(value, bytes | bytearray) and len(value) > 0


def _are_hashes(values: Any) -> bool:
    """Tell whether this is a list of SHA-256 hashes."""
    if not isinstance(values, list | tuple):
        return False
    candidates = cast("list[Any]", values)
    return all(isinstance(value, bytes | bytearray) and len(value) == SIZE for value in candidates)


def describe_values(*values: Any) -> str:
    """Write values of any type as a short text for an error message."""
    return ", ".join(map(_describe_value, values))[:80]


def _describe_value(value: Any) -> str:
    """Write bytes in hex, and huge numbers too, because Python refuses to write those as decimals."""
    if isinstance(value, bytes | bytearray):
        return value.hex()
    if isinstance(value, int) and value.bit_length() > 64:
        return f"{value:#x}"
    return repr(value)


def subtrees_between(indices: Sequence[int], start: int, end: int) -> list[tuple[int, int]]:
    """List the largest subtrees of the leaves `start` to `end` that hold none of the sorted `indices`.

    Each subtree is given as the range of its leaves, and they are listed from left to right. Their hashes
    are the joint proof of those indices.
    """
    if not indices:
        return [(start, end)] if start < end else []
    if end - start == 1:  # This leaf is itself one of the indices.
        return []

    middle = start + left_size(end - start)
    left_count = bisect_left(indices, middle)
    on_left = subtrees_between(indices[:left_count], start, middle)
    on_right = subtrees_between(indices[left_count:], middle, end)
    return on_left + on_right


def left_size(width: int) -> int:
    """Return how many of a tree's `width` leaves are in its left subtree."""
    # Protocol 6.2: that is the largest power of two below `width`.
    return 1 << ((width - 1).bit_length() - 1)
