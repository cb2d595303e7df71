"""A receipt commits to every byte of a response, however long it is."""

from hashlib import sha256

import pytest

from mythos.evidence.receipt import RESPONSE
from mythos.hub.storage.responses import ResponseRecord, decompress


@pytest.mark.parametrize("keep", [True, False])
def test_a_response_of_several_blocks_is_committed_whole_with_either_ending(keep):
    pieces = [bytes([letter]) * 20_000 for letter in b"abcde"]
    record = ResponseRecord(keep=keep)
    for piece in pieces:
        record.add(piece)

    for ending in (b"done", b"cut"):
        committed = record.ending_with(ending)
        sent = b"".join(pieces) + ending

        assert committed.commitment == sha256(committed.salt + RESPONSE.encode() + b"\0" + sent).digest()
        assert (committed.compressed and decompress(committed.compressed)) == (sent if keep else None)
