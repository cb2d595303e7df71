"""Decrypt any byte range of a sealed file, touching only the segments that hold it.

Ciphertext is read with pread into private memory, never mapped: a host that changes a mapped file between
GHASH and decryption would get unauthenticated plaintext accepted.
"""

from __future__ import annotations

import io
import os
import threading
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from mythos._base.linux import freeze, memory_file
from mythos._base.resources import cores
from mythos.custody.memory import allocate, wipe
from mythos.custody.sealed import (
    SealedFile,
    SealManifest,
)
from mythos.custody.stream import (
    HEADER,
    TAG,
    InvalidTag,
    SegmentCipher,
    check_commitment,
    check_header,
)
from mythos.errors import InputError, SealError

_CHUNK_BYTES: Final = 512 << 10
"""So much ciphertext is read at a time, so that it is still in the CPU's cache when it is decrypted."""


class ThreadBuffers(threading.local):
    """Each thread's buffers. The readers of a model's shards share them.

    Attributes:
        sealed: takes one chunk of ciphertext.
        plain: takes the plaintext of a segment that the caller did not ask for.
        cached: the file and index of the last segment that was opened. `plain` holds its bytes from
            `cached_from` on, which is usually where the next tensor begins.
    """

    def __init__(self, size: int) -> None:
        self.sealed = allocate(min(size, _CHUNK_BYTES))
        self.plain = allocate(size)
        self.cached: tuple[SealedFile, int] | None = None
        self.cached_from = 0


class SealedReader:
    """Random access to one sealed file. Threads may share it.

    Args:
        path: the sealed file (`file.within(folder)`).
        file: its entry in the manifest.
        dek: its data key, which the caller may wipe afterwards.
        scratch: buffers to share with other readers.

    Raises:
        SealError: the file is missing, has the wrong size, or was not sealed with this key.
    """

    def __init__(
        self, path: Path, file: SealedFile, dek: bytes | bytearray, scratch: ThreadBuffers | None = None
    ) -> None:
        self.file = file
        self._path = path
        self._layout = file.layout

        with self._open() as descriptor:
            header = os.pread(descriptor, HEADER, 0)
        check_header(header, file.path)

        # Protocol 10, Opening, step 5: nothing is decrypted with a key that the manifest does not commit to.
        check_commitment(dek, file.associated_data, header, file.key_commitment, file.path)

        self._cipher = SegmentCipher(dek, file.associated_data, header, self._layout)

        # A file that is smaller than a segment needs no buffer for a whole one.
        self._scratch = scratch or ThreadBuffers(min(file.segment_bytes, file.sealed_bytes))

    def read(self, offset: int, length: int) -> bytes:
        """Return `length` bytes of plaintext from `offset`, or fewer at the end of the file."""
        available = min(length, self._layout.plaintext - offset)
        buffer = bytearray(max(0, available))

        self.read_into(offset, memoryview(buffer))
        return bytes(buffer)

    def read_into(self, offset: int, target: memoryview) -> None:
        """Fill `target` with the plaintext from `offset`.

        Raises:
            SealError: a segment failed authentication; `target` was wiped.
        """
        end = offset + len(target)
        if offset < 0 or end > self._layout.plaintext:
            raise InputError(f"{self.file.path} has no bytes {offset} to {end}")

        try:
            with self._open() as descriptor:
                for index in self._layout.covering(offset, end):
                    segment_start, segment_length = self._layout.plain(index)

                    # These are the positions in the plain file where the segment and the target overlap.
                    overlap_start = max(segment_start, offset)
                    overlap_end = min(segment_start + segment_length, end)

                    part = target[overlap_start - offset : overlap_end - offset]
                    self._read_part(descriptor, index, overlap_start - segment_start, part)
        except BaseException:
            wipe(target)
            raise

    def read_segment(self, index: int, *targets: memoryview) -> None:
        """Fill consecutive buffers with a whole segment, and leave none of its ciphertext in the page cache.

        This is for a caller that keeps the plaintext, with which the ciphertext would compete for memory.

        Raises:
            SealError: the segment failed authentication; the buffers were wiped.
        """
        segment_bytes = self._layout.segment
        try:
            with self._open() as descriptor:
                # The kernel would read ahead into the next segment, which another thread may have finished.
                _advise(descriptor, 0, 0, os.POSIX_FADV_RANDOM)
                _advise(descriptor, index * segment_bytes, segment_bytes, os.POSIX_FADV_WILLNEED)

                self._decrypt(descriptor, index, *targets)
                _advise(descriptor, index * segment_bytes, segment_bytes, os.POSIX_FADV_DONTNEED)
        except BaseException:
            for target in targets:
                wipe(target)
            raise

    def _read_part(self, descriptor: int, index: int, start: int, target: memoryview) -> None:
        """Fill `target` from byte `start` of one segment."""
        scratch = self._scratch
        end = start + len(target)
        _, segment_length = self._layout.plain(index)
        plain = scratch.plain[:segment_length]

        # Reads usually follow each other, so the last one may have decrypted these bytes already.
        if scratch.cached == (self.file, index) and start >= scratch.cached_from:
            target[:] = plain[start:end]
            return

        # A failed decryption leaves unauthenticated bytes in the buffer, so it counts as empty meanwhile.
        scratch.cached = None

        # The tag covers the whole segment. What lies before and after the target goes to the thread's buffer.
        self._decrypt(descriptor, index, plain[:start], target, plain[end:])

        scratch.cached = (self.file, index)
        scratch.cached_from = end

    def _decrypt(self, descriptor: int, index: int, *targets: memoryview) -> None:
        """Decrypt and authenticate a whole segment into consecutive buffers.

        The buffers hold unauthenticated bytes until this returns, so the caller must discard them if it
        raises.
        """
        position, _ = self._layout.cipher(index)
        decryptor = self._cipher.decryptor(index)
        buffer = self._scratch.sealed

        try:
            for target in targets:
                for start in range(0, len(target), _CHUNK_BYTES):
                    plain_chunk = target[start : start + _CHUNK_BYTES]
                    sealed_chunk = _read_exactly(descriptor, position, buffer[: len(plain_chunk)])
                    decryptor.update_into(sealed_chunk, plain_chunk)
                    position += len(plain_chunk)

            tag = _read_exactly(descriptor, position, buffer[:TAG])
            decryptor.finalize_with_tag(bytes(tag))
        except InvalidTag:
            raise SealError(
                f"{self.file.path}: segment {index} of {self._layout.segments} cannot be decrypted",
                expected="the bytes that were sealed",
                found="bytes that were changed, moved or taken from another file",
                advice="Repair the folder with `mythos custody copy`.",
                code="seal_segment",
            ) from None

    @contextmanager
    def _open(self) -> Generator[int]:
        """Open the sealed file for one read. A model can have more shards than a process may keep open."""
        # If the host has swapped the file, a link is refused, and a named pipe cannot block the call.
        flags = os.O_RDONLY | os.O_CLOEXEC | os.O_NOFOLLOW | os.O_NONBLOCK
        try:
            descriptor = os.open(self._path, flags)
        except OSError as error:
            raise SealError(
                f"{self.file.path}: no sealed file", found=error.strerror or str(error), code="seal_missing"
            ) from error

        try:
            size = os.fstat(descriptor).st_size
            if size != self._layout.sealed:
                raise SealError(
                    f"{self.file.path}: the sealed file was truncated or extended",
                    expected=f"{self._layout.sealed} bytes",
                    found=f"{size}",
                    advice="Repair the folder with `mythos custody copy`.",
                    code="seal_size",
                )

            yield descriptor
        finally:
            os.close(descriptor)


def _advise(descriptor: int, start: int, length: int, advice: int) -> None:
    """Give the kernel a hint about a part of a file, and ignore a refusal."""
    with suppress(OSError):
        os.posix_fadvise(descriptor, start, length, advice)


def _read_exactly(descriptor: int, position: int, buffer: memoryview) -> memoryview:
    """Fill and return a buffer. A file that was cut short meanwhile fails like any other changed segment."""
    if os.preadv(descriptor, [buffer], position) != len(buffer):
        raise InvalidTag
    return buffer


def readers_of(
    folder: Path, manifest: SealManifest, deks: Mapping[str, bytes | bytearray]
) -> dict[str, SealedReader]:
    """Return a reader for every file of a sealed folder. The caller may wipe the keys afterwards."""
    scratch = ThreadBuffers(min(manifest.segment_bytes, manifest.sealed_bytes))
    return {
        file.path: SealedReader(file.within(folder), file, deks[file.dek_id], scratch)
        for file in manifest.files
    }


class PlainStream(io.RawIOBase):
    """A sealed file as a stream of its plaintext, for parsers of headers."""

    def __init__(self, reader: SealedReader) -> None:
        self._reader = reader
        self._position = 0

    def readable(self) -> bool:
        """Say that it can be read."""
        return True

    def readinto(self, buffer: Any) -> int:
        """Fill `buffer` with the next bytes, and return how many there were."""
        data = self._reader.read(self._position, len(buffer))
        buffer[: len(data)] = data
        self._position += len(data)
        return len(data)


def decrypt_files(
    targets: Mapping[SealedReader, int], progress: Callable[[int, int], None] | None = None
) -> None:
    """Decrypt sealed files on all cores, each into the descriptor of a file in memory.

    Args:
        targets: the descriptor for each reader.
        progress: called from any thread with the plaintext bytes written and the total.

    Raises:
        SealError: names the file and the segment. Only authentic segments were written.
    """
    for reader, descriptor in targets.items():
        os.ftruncate(descriptor, reader.file.plaintext_bytes)

    queue = _SegmentQueue(targets.keys(), progress)
    segment_count = sum(reader.file.layout.segments for reader in targets)
    thread_count = min(cores(), segment_count)

    with ThreadPoolExecutor(thread_count) as pool:
        workers = [pool.submit(_decrypt_segments, queue, targets) for _ in range(thread_count)]
        for worker in workers:
            worker.result()


class _SegmentQueue:
    """Hands the segments of some files to threads, and reports how much they have written."""

    def __init__(
        self, readers: Collection[SealedReader], progress: Callable[[int, int], None] | None
    ) -> None:
        self._segments = _interleaved_segments(readers)
        self._progress = progress
        self._lock = threading.Lock()
        self._stopped = threading.Event()
        self._written_bytes = 0
        self._total_bytes = sum(reader.file.plaintext_bytes for reader in readers)

    def take(self, written_bytes: int) -> tuple[SealedReader, int] | None:
        """Count the bytes of a thread's last segment, and return the reader and index of its next, if any."""
        if self._stopped.is_set():
            return None

        with self._lock:
            self._written_bytes += written_bytes
            segment = next(self._segments, None)

        if self._progress is not None:
            self._progress(self._written_bytes, self._total_bytes)
        return segment

    def stop(self) -> None:
        """Hand out no more segments, because one has failed."""
        self._stopped.set()


def _interleaved_segments(readers: Collection[SealedReader]) -> Iterator[tuple[SealedReader, int]]:
    """Yield segment 0 of every file, then segment 1 of every file, and so on.

    A file takes one write at a time, so threads that run together should work on different files.
    """
    unfinished = list(readers)
    index = 0
    while unfinished:
        for reader in unfinished:
            yield reader, index

        index += 1
        unfinished = [reader for reader in unfinished if index < reader.file.layout.segments]


def _decrypt_segments(queue: _SegmentQueue, targets: Mapping[SealedReader, int]) -> None:
    """Decrypt segments from the queue in this thread, and write each to its file once it is authentic."""
    buffer = allocate(max(reader.file.segment_bytes for reader in targets))
    length = 0

    try:
        while segment := queue.take(written_bytes=length):
            reader, index = segment
            start, length = reader.file.layout.plain(index)

            plaintext = buffer[:length]
            reader.read_segment(index, plaintext)
            _write_all(targets[reader], start, plaintext)
    except BaseException:
        queue.stop()
        raise
    finally:
        wipe(buffer)


def _write_all(descriptor: int, position: int, data: memoryview) -> None:
    """Write all of `data` at a position, also if the kernel takes only a part at a time."""
    written = 0
    while written < len(data):
        written += os.pwrite(descriptor, data[written:], position + written)


def open_into_memfd(
    sealed: Path,
    file: SealedFile,
    dek: bytes | bytearray,
    *,
    progress: Callable[[int, int], None] | None = None,
) -> int:
    """Decrypt one file into a sealed memfd: anonymous memory that nobody can change, given as a descriptor.

    Args:
        sealed: the sealed file (`file.within(folder)`).
        file: its entry in the manifest.
        dek: its data key.
        progress: called with the plaintext bytes written and the total.

    Returns:
        A descriptor at offset 0 with F_SEAL_WRITE, GROW, SHRINK and SEAL; `/proc/self/fd/N` is its path.

    Raises:
        SealError: names the file and the segment; nothing was handed out.
    """
    descriptor = memory_file("weights")

    try:
        reader = SealedReader(sealed, file, dek)
        decrypt_files({reader: descriptor}, progress)
        freeze(descriptor)
    except BaseException:
        os.ftruncate(descriptor, 0)
        os.close(descriptor)
        raise

    return descriptor


def open_into(sealed: Path, file: SealedFile, dek: bytes | bytearray, buffer: memoryview) -> None:
    """Decrypt one file into the caller's buffer. Touch its pages first: page faults cost more than AES.

    Args:
        sealed: the sealed file (`file.within(folder)`).
        file: its entry in the manifest.
        dek: its data key.
        buffer: writable, exactly `file.plaintext_bytes` long.

    Raises:
        SealError: names the file and the segment; the whole buffer was wiped.
    """
    if len(buffer) != file.plaintext_bytes or buffer.readonly:
        raise InputError("the buffer has the wrong size", expected=f"{file.plaintext_bytes} writable bytes")

    try:
        SealedReader(sealed, file, dek).read_into(0, buffer)
    except BaseException:
        wipe(buffer)  # `read_into` wipes too, but the reader can fail before that is called.
        raise
