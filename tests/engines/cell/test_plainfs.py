"""The replies of the decrypting file system to the kernel's requests, laid out as in `fuse.h`."""

import errno
import os
import struct
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from mythos.engines.cell import plainfs
from mythos.errors import SealError

LOOKUP, FORGET, GETATTR, WRITE, READ, READDIR = 1, 2, 3, 16, 15, 28
ROOT, MODEL, FIRST, SECOND = 1, 2, 3, 4
DATA = b"0123456789" * 60


@pytest.fixture
def kernel(monkeypatch):
    """Stands in for /dev/fuse. `ask` makes one request and returns its replies, each an error and a body."""

    def borrow(reader, start, end):
        if reader.changed:
            raise SealError("a segment was changed")
        return nullcontext([DATA[start:end]])

    def readv(_device, buffers):
        if not requests:
            raise OSError(errno.ENODEV, "unmounted")
        request = requests.pop()
        buffers[0][: len(request)] = request

    def writev(_device, parts):
        reply = b"".join(parts)
        length, error, request_id = struct.unpack_from("=IiQ", reply)
        assert (length, request_id) == (len(reply), 77)
        replies.append((-error, reply[16:]))

    def ask(operation, node, body=b""):
        replies.clear()
        requests.append(struct.pack("=IIQQ16x", 40 + len(body), operation, 77, node) + body)
        files._serve()
        return replies

    requests, replies = [], []
    monkeypatch.setattr(plainfs, "os", SimpleNamespace(**vars(os) | {"readv": readv, "writev": writev}))
    monkeypatch.setattr(plainfs, "threading", SimpleNamespace(Thread=lambda **_: SimpleNamespace(start=int)))
    monkeypatch.setattr(plainfs, "Pieces", lambda _: SimpleNamespace(borrow=borrow))
    file = SimpleNamespace(plaintext_bytes=len(DATA))
    readers = {f"model/{name}": SimpleNamespace(file=file, changed=name == "bb") for name in ("bb", "a")}
    files = plainfs.PlainFiles(-1, readers, 1)
    return SimpleNamespace(ask=ask, files=files)


def span(offset, size):
    return struct.pack("=QQI", 0, offset, size)


@pytest.mark.parametrize(
    ("folder", "name", "attributes"),
    [(ROOT, b"model\0", (MODEL, 0, 0, 0o040555)), (MODEL, b"a\0", (FIRST, 600, 2, 0o100444))],
)
def test_a_name_leads_to_a_node_that_nobody_may_write(kernel, folder, name, attributes):
    [(_, entry)] = kernel.ask(LOOKUP, folder, name)
    [(_, status)] = kernel.ask(GETATTR, *struct.unpack_from("=Q", entry))
    assert (
        struct.unpack_from("=QQQ36xI", entry, 40) == struct.unpack_from("=QQQ36xI", status, 16) == attributes
    )


@pytest.mark.parametrize(("offset", "data"), [(3, b"3456"), (598, b"89"), (700, b"")])
def test_a_read_ends_with_the_file_and_is_counted(kernel, offset, data):
    assert kernel.ask(READ, FIRST, span(offset, 4)) == [(0, data)]
    assert kernel.files.served == len(data)


def test_a_listing_holds_what_fits_and_goes_on_where_it_ended(kernel):
    first = struct.pack("=QQII8s", FIRST, 1, 1, 8, b"a")
    second = struct.pack("=QQII8s", SECOND, 2, 2, 8, b"bb")

    assert kernel.ask(READDIR, MODEL, span(0, 64)) == [(0, first + second)]
    assert kernel.ask(READDIR, MODEL, span(0, 63)) == [(0, first)]
    assert kernel.ask(READDIR, MODEL, span(1, 64)) == [(0, second)]


def test_an_unknown_name_a_write_and_a_changed_file_each_get_their_error(kernel):
    assert kernel.ask(FORGET, FIRST) == []
    assert kernel.ask(LOOKUP, ROOT, b"a\0") == [(errno.ENOENT, b"")]
    assert kernel.ask(WRITE, FIRST) == [(errno.ENOSYS, b"")]
    assert kernel.ask(READ, SECOND, span(0, 4)) == [(errno.EIO, b"")]
    assert isinstance(kernel.files.failure, SealError)
