"""A read-only FUSE file system that decrypts sealed files as they are read.

Plaintext then lives in the page cache alone: it needs no memory of its own, is never swapped, and goes with
the mount. This speaks the kernel's protocol (`include/uapi/linux/fuse.h`, version 7.31) itself, because
libfuse mounts through a setuid helper and its Python bindings copy every byte once more.
"""

from __future__ import annotations

import contextlib
import errno
import os
import stat
import struct
import threading
from collections import OrderedDict
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Final

from mythos.custody.memory import allocate
from mythos.custody.reader import SealedReader
from mythos.errors import MythosError

# The kernel's operations.
_LOOKUP: Final = 1
_GETATTR: Final = 3
_OPEN: Final = 14
_READ: Final = 15
_STATFS: Final = 17
_RELEASE: Final = 18
_INIT: Final = 26
_OPENDIR: Final = 27
_READDIR: Final = 28
_RELEASEDIR: Final = 29
_UNANSWERED: Final = frozenset({2, 36, 42})  # FORGET, INTERRUPT, BATCH_FORGET

# The kernel's structures, under their names in `fuse.h`. The fields that are not used here are padding.
_IN_HEADER: Final = struct.Struct("=IIQQ16x")  # length, operation, request id, node id
_OUT_HEADER: Final = struct.Struct("=IiQ")  # length, negated error number, request id
_READ_IN: Final = struct.Struct("=8xQI")  # offset, size
_INIT_OUT: Final = struct.Struct("=IIIIHHIIH34x")  # see `_init_reply`
_ENTRY_OUT: Final = struct.Struct("=QQQQ8x")  # node id, generation, seconds to cache the name and attributes
_ATTR_OUT: Final = struct.Struct("=Q8x")  # seconds to cache the attributes
_ATTR: Final = struct.Struct("=QQQ36xIIIIII4x")  # node id, size, blocks, mode, links, ids, device, block size
_OPEN_OUT: Final = struct.Struct("=QI4x")  # file handle, flags
_STATFS_OUT: Final = struct.Struct("=40xIII28x")  # block size, longest name, fragment size
_DIRENT: Final = struct.Struct("=QQII")  # node id, offset of the next entry, length of the name, type

_PROTOCOL_VERSION: Final = (7, 31)
_FEATURES: Final = 1 | 1 << 22  # FUSE_ASYNC_READ, FUSE_MAX_PAGES
_KEEP_CACHE: Final = 2  # FOPEN_KEEP_CACHE
_CACHE_SECONDS: Final = 1 << 30  # nothing here ever changes
_ROOT_ID: Final = 1
_PAGE_BYTES: Final = 4096
_BLOCK_BYTES: Final = 512
_DIRENT_ALIGNMENT: Final = 8
_MAX_NAME_BYTES: Final = 255
_MAX_REQUEST_BYTES: Final = 16 << 10
_MAX_READ_BYTES: Final = 1 << 20
_MAX_THREADS: Final = 32
"""More threads would exceed the memory bandwidth, and each needs a few segments of buffer."""
READ_AHEAD: Final = 4 << 20

_SegmentKey = tuple[SealedReader, int]
"""A file, and the index of one of its segments."""


@dataclass(slots=True)
class _Node:
    """A file, which has a `reader`, or a folder, which has the node id of each name in it."""

    reader: SealedReader | None = None
    children: dict[bytes, int] = field(default_factory=dict[bytes, int])


@dataclass(slots=True)
class _Segment:
    """One segment of a file, in plaintext.

    Attributes:
        buffer: holds the plaintext once `decrypted` is done.
        unread_bytes: how much of it the kernel has not been sent yet.
        decrypted: raises if the segment did not decrypt.
        users: how many requests are using the buffer now.
    """

    buffer: memoryview
    unread_bytes: int
    decrypted: Future[None]
    users: int = 0


class _Segments:
    """Decrypts segments on all cores, with read-ahead, in a bounded number of buffers."""

    def __init__(self, segment_bytes: int, threads: int) -> None:
        self._segment_bytes = segment_bytes
        self._segments_ahead = threads
        self._capacity = 16 + 4 * threads  # eight workers of a server may each read another shard
        self._history_length = 4 * self._capacity
        self._pool = ThreadPoolExecutor(threads)

        self._lock = threading.Lock()
        self._buffered: OrderedDict[_SegmentKey, _Segment] = OrderedDict()  # the oldest first
        self._recently_read: OrderedDict[_SegmentKey, None] = OrderedDict()
        self._free_buffers: list[memoryview] = []

    def take(self, reader: SealedReader, index: int) -> _Segment:
        """Return a segment, whose buffer is valid once it is `decrypted`, and until it is given back."""
        key = (reader, index)
        with self._lock:
            segment = self._buffered.get(key) or self._start_decrypting(reader, index)
            segment.users += 1

            if key not in self._recently_read:
                self._remember(key)
                is_sequential = (reader, index - 1) in self._recently_read
                if is_sequential:
                    self._read_ahead(reader, index + 1)

        return segment

    def give_back(self, key: _SegmentKey, segment: _Segment, bytes_read: int) -> None:
        """Reuse a buffer as soon as the kernel has all of it, while it is still in the processor's cache."""
        with self._lock:
            segment.users -= 1
            segment.unread_bytes -= bytes_read
            if segment.unread_bytes <= 0 and not segment.users:
                self._free(key)

    def _remember(self, key: _SegmentKey) -> None:
        """Note that a segment was read, so that `take` recognises sequential reading. Drop old notes."""
        self._recently_read[key] = None
        if len(self._recently_read) > self._history_length:
            self._recently_read.popitem(last=False)

    def _read_ahead(self, reader: SealedReader, first_index: int) -> None:
        """Start to decrypt the next segments of a file, except those that are buffered or were just read."""
        end_index = min(first_index + self._segments_ahead, reader.file.layout.segments)
        for index in range(first_index, end_index):
            key = (reader, index)
            if key not in self._buffered and key not in self._recently_read:
                self._start_decrypting(reader, index)

    def _start_decrypting(self, reader: SealedReader, index: int) -> _Segment:
        """Give a segment a buffer, and have a thread decrypt it there. The caller holds the lock."""
        if len(self._buffered) >= self._capacity:
            self._free_oldest_idle()
        buffer = self._free_buffers.pop() if self._free_buffers else allocate(self._segment_bytes)

        start, length = reader.file.layout.plain(index)
        decrypted = self._pool.submit(reader.read_into, start, buffer[:length])

        segment = _Segment(buffer, unread_bytes=length, decrypted=decrypted)
        self._buffered[reader, index] = segment
        return segment

    def _free_oldest_idle(self) -> None:
        """Free the oldest buffer that is neither being filled nor being sent, if there is one."""
        for key, segment in self._buffered.items():
            if not segment.users and segment.decrypted.done():
                self._free(key)
                return

    def _free(self, key: _SegmentKey) -> None:
        """Drop a segment, and keep its buffer for the next one."""
        segment = self._buffered.pop(key)
        self._free_buffers.append(segment.buffer)


class PlainFiles:
    """Serves sealed files on a mounted `/dev/fuse`, in threads, until the process ends.

    Args:
        device: the descriptor that was mounted.
        readers: by the path at which each file appears.
        threads: how many segments are decrypted at once.

    Attributes:
        served: the bytes that the kernel has read.
        failure: why a read failed, if one did; the reader only gets EIO.
    """

    def __init__(self, device: int, readers: Mapping[str, SealedReader], threads: int) -> None:
        self.served = 0
        self.failure: MythosError | None = None
        self._device = device
        self._nodes = _build_tree(readers)

        threads = min(threads, _MAX_THREADS)
        segment_bytes = max(reader.file.segment_bytes for reader in readers.values())
        self._segments = _Segments(segment_bytes, threads)

        for _ in range(threads):
            threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self) -> None:
        """Read the kernel's requests and answer them, until the file system is unmounted."""
        request = bytearray(_MAX_REQUEST_BYTES)
        while True:
            try:
                os.readv(self._device, [request])
            except FileNotFoundError:  # the process that asked was killed
                continue
            except OSError:  # unmounted
                return

            length, operation, request_id, node_id = _IN_HEADER.unpack_from(request)
            body = request[_IN_HEADER.size : length]
            try:
                self._handle(operation, request_id, node_id, body)
            except MythosError as error:
                self.failure = error
                self._reply(request_id, [], errno.EIO)
            except OSError as error:
                self._reply(request_id, [], error.errno or errno.EIO)

    def _handle(self, operation: int, request_id: int, node_id: int, body: bytearray) -> None:
        """Answer one FUSE request of the kernel. Only the read of a file decrypts anything."""
        if operation in _UNANSWERED:  # the kernel expects no reply to these
            return

        reader = self._nodes[node_id].reader if operation == _READ else None
        if reader is not None:
            offset, size = _READ_IN.unpack_from(body)
            self._read(request_id, reader, offset, size)
        else:
            self._reply(request_id, [self._answer(operation, node_id, bytes(body))])

    def _reply(self, request_id: int, parts: list[bytes | memoryview], error: int = 0) -> None:
        """Send the kernel the answer to a FUSE request: these bytes, or the `errno` in `error`."""
        length = _OUT_HEADER.size + sum(map(len, parts))
        header = _OUT_HEADER.pack(length, -error, request_id)

        with contextlib.suppress(OSError):  # the process that asked was killed
            os.writev(self._device, [header, *parts])

    def _read(self, request_id: int, reader: SealedReader, offset: int, size: int) -> None:
        """Reply with a range of a file, straight from the buffers of the segments that cover it."""
        layout = reader.file.layout
        end = min(offset + size, layout.plaintext)
        if end <= offset:
            self._reply(request_id, [])
            return

        borrowed: list[tuple[int, _Segment, int]] = []
        parts: list[bytes | memoryview] = []
        try:
            for index in layout.covering(offset, end):
                segment_start, segment_length = layout.plain(index)
                part_start = max(offset - segment_start, 0)
                part_end = min(end - segment_start, segment_length)

                segment = self._segments.take(reader, index)
                borrowed.append((index, segment, part_end - part_start))

                segment.decrypted.result()
                parts.append(segment.buffer[part_start:part_end])

            self._reply(request_id, parts)
            self.served += end - offset
        finally:
            for index, segment, bytes_read in borrowed:
                self._segments.give_back((reader, index), segment, bytes_read)

    def _answer(self, operation: int, node_id: int, body: bytes) -> bytes:
        """Return the reply to any operation but the reading of a file. A refusal is an `OSError`."""
        if operation == _INIT:
            return _init_reply()

        if operation == _LOOKUP:
            name = body.rstrip(b"\0")
            child_id = self._nodes[node_id].children.get(name)
            if child_id is None:
                raise FileNotFoundError(errno.ENOENT, "")
            return _ENTRY_OUT.pack(child_id, 0, _CACHE_SECONDS, _CACHE_SECONDS) + self._attributes(child_id)

        if operation == _GETATTR:
            return _ATTR_OUT.pack(_CACHE_SECONDS) + self._attributes(node_id)

        if operation == _OPEN:
            return _OPEN_OUT.pack(0, _KEEP_CACHE)

        if operation == _OPENDIR:
            return _OPEN_OUT.pack(0, 0)

        if operation == _READDIR:
            first_entry, max_bytes = _READ_IN.unpack_from(body)
            return self._listing(self._nodes[node_id], first_entry, max_bytes)

        if operation == _STATFS:
            return _STATFS_OUT.pack(_PAGE_BYTES, _MAX_NAME_BYTES, _PAGE_BYTES)

        if operation in {_RELEASE, _RELEASEDIR}:
            return b""

        raise OSError(errno.ENOSYS, "")

    def _listing(self, folder: _Node, first_entry: int, max_bytes: int) -> bytes:
        """List as many of a folder's entries as fit. The kernel asks again for the rest."""
        children = list(folder.children.items())

        listing = bytearray()
        for index in range(first_entry, len(children)):
            name, node_id = children[index]
            mode = stat.S_IFREG if self._nodes[node_id].reader else stat.S_IFDIR
            entry_type = mode >> 12  # IFTODT in dirent.h
            padding = bytes(-len(name) % _DIRENT_ALIGNMENT)
            next_entry = index + 1  # the kernel sends this back as `first_entry`
            header = _DIRENT.pack(node_id, next_entry, len(name), entry_type)
            entry = header + name + padding

            if len(listing) + len(entry) > max_bytes:
                break
            listing += entry

        return bytes(listing)

    def _attributes(self, node_id: int) -> bytes:
        """Describe a node as `stat` shows it: everybody may read it, and nobody may write."""
        reader = self._nodes[node_id].reader
        if reader is None:
            size = 0
            mode = stat.S_IFDIR | 0o555
        else:
            size = reader.file.plaintext_bytes
            mode = stat.S_IFREG | 0o444

        blocks = (size + _BLOCK_BYTES - 1) // _BLOCK_BYTES
        return _ATTR.pack(
            node_id,
            size,
            blocks,
            mode,
            1,  # the number of hard links
            os.getuid(),
            os.getgid(),
            0,  # the device number, which only a device node has
            _MAX_READ_BYTES,  # the preferred size of a read
        )


def _build_tree(readers: Mapping[str, SealedReader]) -> dict[int, _Node]:
    """Make a node for each file and for each folder above it, and return them by their ids.

    The kernel looks a path up one name at a time, and afterwards refers to the node only by its id.
    """
    nodes = {_ROOT_ID: _Node()}
    for path, reader in sorted(readers.items()):
        node = nodes[_ROOT_ID]
        for name in os.fsencode(path).split(b"/"):
            if name not in node.children:
                new_id = _ROOT_ID + len(nodes)
                nodes[new_id] = _Node()
                node.children[name] = new_id
            node = nodes[node.children[name]]

        node.reader = reader
    return nodes


def _init_reply() -> bytes:
    """Tell the kernel which version and limits this file system has."""
    return _INIT_OUT.pack(
        *_PROTOCOL_VERSION,
        READ_AHEAD,
        _FEATURES,
        64,  # the most requests in the background
        48,  # how many of them count as congestion
        _PAGE_BYTES,  # the largest write, of which there are none
        1,  # the granularity of times, in nanoseconds
        _MAX_READ_BYTES // _PAGE_BYTES,  # the most pages in one request
    )
