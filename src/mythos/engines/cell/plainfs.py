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
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from mythos.custody.reader import SealedReader
from mythos.engines.cell.pieces import IDLE_SECONDS, Pieces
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


@dataclass(slots=True)
class _Node:
    """A file, which has a `reader`, or a folder, which has the node id of each name in it."""

    reader: SealedReader | None = None
    children: dict[bytes, int] = field(default_factory=dict[bytes, int])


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
        self._pieces = Pieces(threads)

        for _ in range(threads):
            threading.Thread(target=self._serve, daemon=True).start()
        threading.Thread(target=self._release_memory, daemon=True).start()

    def _release_memory(self) -> None:
        while True:
            time.sleep(IDLE_SECONDS)
            self._pieces.release_idle()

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

    def _reply(self, request_id: int, parts: Sequence[bytes | memoryview], error: int = 0) -> None:
        """Send the kernel the answer to a FUSE request: these bytes, or the `errno` in `error`."""
        length = _OUT_HEADER.size + sum(map(len, parts))
        header = _OUT_HEADER.pack(length, -error, request_id)

        with contextlib.suppress(OSError):  # the process that asked was killed
            os.writev(self._device, [header, *parts])

    def _read(self, request_id: int, reader: SealedReader, offset: int, size: int) -> None:
        """Reply with a range of a file, straight from the buffers into which it was decrypted."""
        end = min(offset + size, reader.file.plaintext_bytes)
        if end <= offset:
            self._reply(request_id, [])
            return

        with self._pieces.borrow(reader, offset, end) as parts:
            self._reply(request_id, parts)
        self.served += end - offset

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
