"""Each byte is decrypted once, however many readers there are, and every reader gets the right bytes."""

import itertools
import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.custody.world import NOW

from mythos.custody.reader import SealedReader, readers_of
from mythos.custody.seal import seal
from mythos.engines.cell import pieces
from mythos.engines.cell.pieces import Pieces
from mythos.errors import SealError
from mythos.weights import identify

SEGMENT, PIECE, REQUEST = 1024, 128, 256
PLAIN = random.Random(0).randbytes(300 * SEGMENT + 7)


@pytest.fixture
def reader(tmp_path, monkeypatch):
    monkeypatch.setattr(pieces, "_PIECE_BYTES", PIECE)
    model, out = tmp_path / "model.bin", tmp_path / "sealed"
    model.write_bytes(PLAIN)

    made = seal(
        model, out, identity=identify(model), release=1, now=NOW, segment=SEGMENT, keep=lambda _: None
    )
    return readers_of(out, made.manifest, made.deks)["model.bin"]


@pytest.fixture
def decrypted(monkeypatch):
    """The index of each segment that is decrypted."""
    indices, read_segment = [], SealedReader.read_segment

    def counting(self, index, *targets):
        indices.append(index)
        read_segment(self, index, *targets)

    monkeypatch.setattr(SealedReader, "read_segment", counting)
    return indices


def read(store, reader, start, end):
    with store.borrow(reader, start, end) as parts:
        assert b"".join(parts) == PLAIN[start:end]


def requests_of(readers):
    """The kernel's requests when each reader reads a range of its own, and they take turns."""
    edges = [len(PLAIN) * number // readers for number in range(readers + 1)]
    ranges = [
        [(at, min(at + REQUEST, end)) for at in range(start, end, REQUEST)]
        for start, end in itertools.pairwise(edges)
    ]
    return [request for turn in itertools.zip_longest(*ranges) for request in turn if request]


@pytest.mark.parametrize("threads", [2, 32])
@pytest.mark.parametrize("readers", [1, 8, 64, 256])
def test_each_segment_is_decrypted_once(readers, threads, reader, decrypted):
    store = Pieces(threads)
    for start, end in requests_of(readers):
        read(store, reader, start, end)

    assert sorted(decrypted) == list(range(reader.file.layout.segments))


def test_one_reader_keeps_all_threads_busy_also_when_it_reads_a_file_again(reader, decrypted):
    store = Pieces(8)
    for _ in range(2):
        decrypted.clear()
        read(store, reader, 0, SEGMENT)
        assert len(store._ahead) == 8

        for start in range(SEGMENT, len(PLAIN), REQUEST):
            read(store, reader, start, min(start + REQUEST, len(PLAIN)))
        assert len(decrypted) == reader.file.layout.segments


def test_overlapping_reads_with_little_memory_get_the_right_bytes_and_leave_nothing(reader, monkeypatch):
    monkeypatch.setattr(pieces, "free_memory", lambda: 0)
    monkeypatch.setattr(pieces, "IDLE_SECONDS", 0)
    store, chance = Pieces(4), random.Random(1)
    starts = [chance.randrange(len(PLAIN)) for _ in range(1000)]
    ends = [min(len(PLAIN), start + chance.randrange(1, 2 * SEGMENT)) for start in starts]

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda start, end: read(store, reader, start, end), starts, ends))
    assert len(store._pieces) < 2 * pieces._MIN_PIECES

    store._pool.shutdown()
    store.release_idle()
    assert not store._pieces


def test_no_piece_of_a_changed_segment_is_lent(reader, tmp_path):
    with (tmp_path / "sealed/model.bin.sealed").open("r+b") as file:
        file.seek(3 * SEGMENT - 40)
        file.write(b"changed!")

    store = Pieces(2)
    start, length = reader.file.layout.plain(2)
    for offset in (*range(0, length, PIECE), 0):
        with pytest.raises(SealError, match="segment 2"):
            read(store, reader, start + offset, start + min(offset + PIECE, length))
    read(store, reader, 0, start)
