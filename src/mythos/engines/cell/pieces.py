"""Decrypt each segment of a sealed file once, and keep its pieces until the kernel has asked for them.

Only a whole segment can be authenticated, but the kernel asks for less at a time, and does so for all readers
in turn. What it has been sent is in the page cache, so only the rest of a segment needs memory here.
"""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from collections import Counter, OrderedDict
from collections.abc import Generator, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Final

from mythos._base.resources import free_memory
from mythos.custody.memory import allocate
from mythos.custody.reader import SealedReader

IDLE_SECONDS: Final = 60.0
"""A piece that nobody has asked for during this time may be dropped."""

_PIECE_BYTES: Final = 512 << 10
_PIECES_AT_ONCE: Final = 8  # they are allocated together, so that they get huge pages

_MIN_PIECES: Final = 256
_MAX_PIECES: Final = 8192
"""Enough for about a thousand readers. With more, or with little memory, a segment may be decrypted twice."""
_MAX_MEMORY_SHARE: Final = 0.25

_ACTIVE_SECONDS: Final = 2.0
"""For this time after a reader has begun a segment, it counts as keeping a thread busy."""

_SegmentKey = tuple[SealedReader, int]
"""A file, and the index of one of its segments."""

_PieceKey = tuple[SealedReader, int, int]
"""A segment, and the offset in it at which a piece begins."""


@dataclass(slots=True)
class _Piece:
    """A part of a segment, in plaintext.

    Attributes:
        buffer: holds the plaintext once `decrypted` is done.
        decrypted: raises if the segment did not decrypt.
        unread_bytes: how much of it the kernel has not been sent yet.
        made_at: in monotonic seconds.
        users: how many requests are using the buffer now.
    """

    buffer: memoryview
    decrypted: Future[None]
    unread_bytes: int
    made_at: float
    users: int = 0

    @property
    def is_idle(self) -> bool:
        """Whether the buffer is neither being filled nor being sent."""
        return not self.users and self.decrypted.done()


class Pieces:
    """The plaintext that the kernel is about to read. It is decrypted by `threads` threads."""

    def __init__(self, threads: int) -> None:
        self._threads = threads
        self._pool = ThreadPoolExecutor(threads)

        affordable = int(free_memory() * _MAX_MEMORY_SHARE) // _PIECE_BYTES
        self._capacity = max(_MIN_PIECES, min(affordable, _MAX_PIECES))
        self._discarded = allocate(_PIECE_BYTES)  # takes the parts of a segment that are here already

        self._lock = threading.Lock()
        self._pieces: OrderedDict[_PieceKey, _Piece] = OrderedDict()  # the oldest first
        self._free_buffers: list[memoryview] = []

        self._times_decrypted = Counter[_SegmentKey]()
        self._ahead: set[_SegmentKey] = set()  # decrypted, and not asked for yet
        self._begun: dict[
            _SegmentKey, float
        ] = {}  # the segment in which each active reader is, and since when

    @contextlib.contextmanager
    def borrow(self, reader: SealedReader, start: int, end: int) -> Generator[list[memoryview]]:
        """Lend a range of a file's plaintext, which the caller sends to the kernel.

        Raises:
            SealError: a segment did not decrypt.
        """
        with self._lock:
            parts = [
                (key, self._take(key), first, last) for key, first, last in _covering(reader, start, end)
            ]

        try:
            for _, piece, _, _ in parts:
                piece.decrypted.result()
            yield [piece.buffer[first:last] for _, piece, first, last in parts]
        finally:
            with self._lock:
                for key, piece, first, last in parts:
                    self._give_back(key, piece, last - first)

    def release_idle(self) -> None:
        """Return to the system the memory that nobody has needed lately, as when a server has loaded."""
        with self._lock:
            long_ago = time.monotonic() - IDLE_SECONDS
            for key, piece in list(self._pieces.items()):
                if piece.made_at <= long_ago and piece.is_idle:
                    self._free(key)

            self._free_buffers.clear()

    # The caller of each of the following methods holds the lock.

    def _take(self, key: _PieceKey) -> _Piece:
        reader, index, _ = key
        is_first_request = key not in self._pieces or (reader, index) in self._ahead
        self._ahead.discard((reader, index))

        if key not in self._pieces:
            self._start_decrypting(reader, index)
        piece = self._pieces[key]
        piece.users += 1

        if is_first_request:
            self._read_ahead(reader, index)
        return piece

    def _give_back(self, key: _PieceKey, piece: _Piece, bytes_read: int) -> None:
        """Reuse a buffer as soon as the kernel has all of it, while it is still in the processor's cache."""
        piece.users -= 1
        piece.unread_bytes -= bytes_read
        if piece.unread_bytes <= 0 and piece.is_idle:
            self._free(key)

    def _read_ahead(self, reader: SealedReader, index: int) -> None:
        """Give the threads that no reader keeps busy the next segments of a file that is read in order."""
        now = time.monotonic()
        self._begun.pop((reader, index - 1), None)
        self._begun = {key: since for key, since in self._begun.items() if now - since < _ACTIVE_SECONDS}
        if index + 1 == reader.file.layout.segments:
            return
        self._begun[reader, index] = now

        # A file can be read again after the kernel has dropped it, so it is the counts that are compared.
        times = self._times_decrypted[reader, index]
        if self._times_decrypted[reader, index - 1] < times:
            return

        share = self._threads // len(self._begun)
        for following in range(index + 1, min(index + 1 + share, reader.file.layout.segments)):
            if (reader, following) in self._ahead:
                continue

            has_another_reader = self._times_decrypted[reader, following] >= times
            is_crowded = len(self._ahead) >= self._threads or len(self._pieces) >= self._capacity // 2
            if has_another_reader or is_crowded:
                return

            self._start_decrypting(reader, following)
            self._ahead.add((reader, following))

    def _start_decrypting(self, reader: SealedReader, index: int) -> None:
        """Give a buffer to each piece of a segment that is not here, and have a thread fill them."""
        _, length = reader.file.layout.plain(index)
        sizes = {offset: min(_PIECE_BYTES, length - offset) for offset in range(0, length, _PIECE_BYTES)}

        self._make_room(len(sizes))
        buffers = {
            offset: self._new_buffer() for offset in sizes if (reader, index, offset) not in self._pieces
        }
        targets = [buffers.get(offset, self._discarded)[:size] for offset, size in sizes.items()]

        decrypted = self._pool.submit(reader.read_segment, index, *targets)
        self._times_decrypted[reader, index] += 1
        for offset, buffer in buffers.items():
            self._pieces[reader, index, offset] = _Piece(buffer, decrypted, sizes[offset], time.monotonic())

    def _make_room(self, count: int) -> None:
        """Drop the oldest idle pieces, as far as `count` more would exceed the capacity."""
        excess = len(self._pieces) + count - self._capacity
        idle = (key for key, piece in self._pieces.items() if piece.is_idle)
        for key in list(itertools.islice(idle, max(excess, 0))):
            self._free(key)

    def _new_buffer(self) -> memoryview:
        if not self._free_buffers:
            memory = allocate(_PIECES_AT_ONCE * _PIECE_BYTES)
            self._free_buffers += (
                memory[start : start + _PIECE_BYTES] for start in range(0, len(memory), _PIECE_BYTES)
            )
        return self._free_buffers.pop()

    def _free(self, key: _PieceKey) -> None:
        reader, index, _ = key
        self._ahead.discard((reader, index))
        self._free_buffers.append(self._pieces.pop(key).buffer)


def _covering(reader: SealedReader, start: int, end: int) -> Iterator[tuple[_PieceKey, int, int]]:
    """Yield the pieces that hold a range of a file, each with the start and the end of the range in it."""
    layout = reader.file.layout
    for index in layout.covering(start, end):
        segment_start, length = layout.plain(index)
        first = max(start - segment_start, 0)
        last = min(end - segment_start, length)

        for offset in range(first - first % _PIECE_BYTES, last, _PIECE_BYTES):
            yield (reader, index, offset), max(first - offset, 0), min(last - offset, _PIECE_BYTES)
