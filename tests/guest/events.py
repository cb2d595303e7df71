"""Read a firmware's event log, in the format that a TPM and TDX share (TCG PC Client Platform Firmware Profile)."""

import struct
from typing import NamedTuple

NO_ACTION, SEPARATOR, TAGGED, LOADER = 3, 4, 6, 0xD
PROGRAM, PARTITION_TABLE = 0x80000003, 0x80000006

_DIGEST_SIZES = {4: 20, 11: 32, 12: 48, 13: 64}
_END = 0xFFFFFFFF


class Event(NamedTuple):
    register: int
    kind: int
    digest: bytes
    data: bytes


def read_events(log):
    """List the events that extend a register, with their SHA-384 digests."""
    events = []
    at = 32 + struct.unpack_from("<I", log, 28)[0]  # the first event describes the log

    while at < len(log):
        register, kind, count = struct.unpack_from("<III", log, at)
        if register == _END or not count:
            break
        at += 12

        digests = {}
        for _ in range(count):
            size = _DIGEST_SIZES[log[at]]
            digests[size] = log[at + 2 : at + 2 + size]
            at += 2 + size

        (size,) = struct.unpack_from("<I", log, at)
        if kind != NO_ACTION:
            events.append(Event(register, kind, digests[48], log[at + 4 : at + 4 + size]))
        at += 4 + size

    return events
