"""Memory for plaintext: allocating and wiping it."""

from __future__ import annotations

import contextlib
import ctypes
import mmap
from typing import Final

_HUGE_PAGE: Final = 2 << 20
_WIPE_CHUNK: Final = 1 << 20
_PRIVATE: Final = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS
_MADV_POPULATE_WRITE: Final = 23  # Linux 5.14; Python has no name for it


def allocate(size: int) -> memoryview:
    """Return private, page-aligned memory that is left out of core dumps and unmapped with its last view.

    Faulting in 4 KiB pages one by one costs more than decrypting them, so this asks for huge pages and has
    the remainder mapped in one call. Both are hints that a kernel may refuse.
    """
    huge_bytes = size - size % _HUGE_PAGE

    # A huge page begins at a multiple of its size, so the mapping gets room to move the start there.
    padding = _HUGE_PAGE if huge_bytes else 0
    mapped_bytes = max(size, 1) + padding  # A mapping cannot be empty.
    memory = mmap.mmap(-1, mapped_bytes, flags=_PRIVATE)

    start = 0
    if huge_bytes:
        address = ctypes.addressof(ctypes.c_char.from_buffer(memory))
        start = -address % _HUGE_PAGE  # This is the distance to the next multiple.

    _advise(memory, mmap.MADV_DONTDUMP)
    _advise(memory, mmap.MADV_HUGEPAGE, start, huge_bytes)
    _advise(memory, _MADV_POPULATE_WRITE, start + huge_bytes, size - huge_bytes)

    return memoryview(memory)[start : start + size]


def _advise(memory: mmap.mmap, advice: int, *start_and_length: int) -> None:
    """Give the kernel a hint about a mapping, or a part of it, and ignore a refusal."""
    with contextlib.suppress(OSError, ValueError):
        memory.madvise(advice, *start_and_length)


def wipe(memory: bytearray | memoryview) -> None:
    """Overwrite memory with zeroes. CPython may hold copies, so the process is the real boundary."""
    view = memoryview(memory).cast("B")

    # Wiping goes in chunks, so that it needs no second buffer of the same size.
    zeroes = bytes(min(len(view), _WIPE_CHUNK))

    for start in range(0, len(view), _WIPE_CHUNK):
        chunk = view[start : start + _WIPE_CHUNK]
        chunk[:] = zeroes[: len(chunk)]
