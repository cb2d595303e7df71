"""Compute MRTD, the register in which Intel TDX measures a guest's firmware before it runs.

The firmware's file lists the memory that the host has to add to the guest. The TDX module hashes the address
of each added page, and the content of those pages that hold code.

Sources: the TDX Virtual Firmware Design Guide, chapter 11, as QEMU and dstack's calculator implement it.
"""

from __future__ import annotations

import hashlib
import struct
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from mythos.errors import InputError

_PAGE: Final = 4096
_CHUNK: Final = 256
_OPERATION_BYTES: Final = 128
_LARGEST_SECTION: Final = 1 << 28

# The file ends with a table, which is read backwards. Each entry ends with its length and its identifier.
_TABLE_END: Final = 32
_ENTRY_END: Final = struct.Struct("<H16s")
_TABLE: Final = uuid.UUID("96b582de-1fb2-45f7-baea-a366c55a082d").bytes_le
_METADATA_OFFSET: Final = uuid.UUID("e47a6535-984a-4798-865e-4685a7bf8ec2").bytes_le

_METADATA_HEADER: Final = struct.Struct("<4s4xII")
_SECTION: Final = struct.Struct("<IIQQ4xI")

# The bits of a section's attributes.
_CONTENT_IS_MEASURED: Final = 1
_ADDED_AFTER_THE_START: Final = 2


@dataclass(frozen=True, slots=True)
class _Section:
    """A range of the guest's memory, and the part of the file that fills it."""

    file_offset: int
    file_size: int
    address: int
    memory_size: int
    attributes: int


def mrtd(firmware: bytes) -> str:
    """Return the register in hex, for a host that measures each page as it adds it, as Linux 6.16 does.

    Raises:
        InputError: the file is no firmware for TDX.
    """
    register = hashlib.sha384()
    try:
        for section in _sections(firmware):
            for hashed in _measured_bytes(section, firmware):
                register.update(hashed)
    except (struct.error, ValueError) as error:
        raise InputError("the file is not a firmware for Intel TDX", found=str(error)) from error

    return register.hexdigest()


def _measured_bytes(section: _Section, firmware: bytes) -> Iterator[bytes]:
    if section.attributes & _ADDED_AFTER_THE_START:
        return

    content = firmware[section.file_offset : section.file_offset + section.file_size]
    if section.memory_size > _LARGEST_SECTION or len(content) != section.file_size:
        raise ValueError("a section of impossible size")
    content = content.ljust(section.memory_size, b"\0")

    for page in range(0, section.memory_size, _PAGE):
        yield _operation(b"MEM.PAGE.ADD", section.address + page)

        if section.attributes & _CONTENT_IS_MEASURED:
            for chunk in range(page, page + _PAGE, _CHUNK):
                yield _operation(b"MR.EXTEND", section.address + chunk)
                yield content[chunk : chunk + _CHUNK]


def _operation(name: bytes, address: int) -> bytes:
    return struct.pack("<16sQ", name, address).ljust(_OPERATION_BYTES, b"\0")


def _sections(firmware: bytes) -> list[_Section]:
    start = _metadata_start(firmware)
    signature, version, count = _METADATA_HEADER.unpack_from(firmware, start)
    if (signature, version) != (b"TDVF", 1):
        raise ValueError("no metadata of version 1")

    first = start + _METADATA_HEADER.size
    offsets = range(first, first + count * _SECTION.size, _SECTION.size)
    return [_Section(*_SECTION.unpack_from(firmware, offset)) for offset in offsets]


def _metadata_start(firmware: bytes) -> int:
    """Find the table's entry that says how far from the file's end the metadata begins."""
    table_end = len(firmware) - _TABLE_END
    position = table_end - _ENTRY_END.size
    table_length, identifier = _ENTRY_END.unpack_from(firmware, position)
    if identifier != _TABLE:
        raise ValueError("no table at its end")

    while position > table_end - table_length:
        length, identifier = _ENTRY_END.unpack_from(firmware, position - _ENTRY_END.size)
        if identifier == _METADATA_OFFSET:
            (distance,) = struct.unpack_from("<I", firmware, position - length)
            return len(firmware) - distance

        position -= max(length, _ENTRY_END.size)

    raise ValueError("no metadata for TDX")
