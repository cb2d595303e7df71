"""Compute what a TDX machine measures when it boots the guest of deploy/guest, from the built files alone.

The guest is a disk with a unified kernel image: one EFI program that holds systemd's stub, Linux, the initrd
and the command line with the root's hash. The firmware extends RTMR1 with the partition table and with each
program that it starts. The stub and Linux extend RTMR2 with the parts of the image.

Sources: UEFI 2.10, chapter 38; the TCG PC Client Platform Firmware Profile 1.06; Microsoft's Authenticode
format; systemd's TPM2_PCR_MEASUREMENTS.md; the EFI stub of Linux 6.12.
"""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos.errors import InputError

STUB_VERSION: Final = b"systemd-stub 257"
"""Other versions of the stub measure other things."""
MEASURED_SECTIONS: Final = (".linux", ".osrel", ".cmdline", ".initrd", ".uname", ".sbat")
"""The parts of the image, in the order in which the stub measures them."""

_SECTOR: Final = 512
_TABLE_SECTORS: Final = 34
_TABLE_HEADER: Final = 92
_TABLE_ENTRY: Final = 128

_SECTION: Final = struct.Struct("<8sI4xII16x")
"""A section's header in an EFI program: its name, its size, its size in the file, and its offset."""
_CHECKSUM: Final = 64
_SIGNATURE_ENTRY: Final = 144
"""Offsets in an EFI program's optional header."""


@dataclass(frozen=True, slots=True)
class Boot:
    """What a boot measures.

    Attributes:
        registers: RTMR1 and RTMR2, in hex.
        command_line: the words of the kernel's command line, which both registers cover.
    """

    registers: dict[str, str]
    command_line: list[str]


def measure(disk: Path, kernel_image: Path) -> Boot:
    """Compute the registers for a disk and the unified kernel image that it holds.

    Raises:
        InputError: the files are not those of one build of the guest.
    """
    with disk.open("rb") as file:
        table = partition_event(file.read(_TABLE_SECTORS * _SECTOR))
    image = kernel_image.read_bytes()

    try:
        sections = read_sections(image)
        _require_known_stub(sections)
        program_digests = [authenticode(image), authenticode(sections[".linux"])]
        command_line = sections[".cmdline"].decode().rstrip("\0 \n")
        section_digests = [_sha384(sections[name]) for name in MEASURED_SECTIONS]
    except (struct.error, KeyError, ValueError) as error:
        raise InputError(f"{kernel_image} is not a unified kernel image") from error

    _require_same_build(table, command_line)

    initrd = _padded(sections[".initrd"]) + _os_release_archive(sections[".osrel"])
    linux_events = [_sha384(f"{command_line}\0".encode("utf-16-le")), _sha384(initrd)]
    registers = {
        "rtmr1": extended(firmware_events(table, program_digests)),
        "rtmr2": extended([*stub_events(section_digests), *linux_events]),
    }
    return Boot(registers, command_line.split())


def extended(digests: Iterable[bytes]) -> str:
    """Return the value of a register that began as zeros and was extended with these digests."""
    register = bytes(48)
    for digest in digests:
        register = _sha384(register + digest)

    return register.hex()


def firmware_events(table: bytes, program_digests: Iterable[bytes]) -> list[bytes]:
    """List the digests with which the firmware extends RTMR1 when it boots programs from a disk."""
    separator = bytes(4)
    return [
        _sha384(b"Calling EFI Application from Boot Option"),
        _sha384(separator),
        _sha384(table),
        *program_digests,
        _sha384(b"Exit Boot Services Invocation"),
        _sha384(b"Exit Boot Services Returned with Success"),
    ]


def stub_events(section_digests: Iterable[bytes]) -> list[bytes]:
    """List the digests with which the stub extends RTMR2: each section's name, and then its content."""
    events: list[bytes] = []
    for name, digest in zip(MEASURED_SECTIONS, section_digests, strict=True):
        events += [_sha384(f"{name}\0".encode()), digest]

    return events


def partition_event(start: bytes) -> bytes:
    """Return what the firmware hashes of a disk that starts so: the table's header and its used entries."""
    header = start[_SECTOR : _SECTOR + _TABLE_HEADER]
    if not header.startswith(b"EFI PART"):
        raise InputError("the guest's disk has no partition table", expected="guest.raw from `make guest`")

    entries = [start[at : at + _TABLE_ENTRY] for at in range(2 * _SECTOR, len(start), _TABLE_ENTRY)]
    used = [entry for entry in entries if any(entry[:16])]  # an entry begins with its partition's type
    return header + struct.pack("<Q", len(used)) + b"".join(used)


def read_sections(program: bytes) -> dict[str, bytes]:
    """Return the sections of an EFI program by name."""
    optional_header = _optional_header(program)
    count, header_size = struct.unpack_from("<H12xH", program, optional_header - 18)

    sections: dict[str, bytes] = {}
    for number in range(count):
        at = optional_header + header_size + number * _SECTION.size
        name, size, _, offset = _SECTION.unpack_from(program, at)
        sections[name.rstrip(b"\0").decode()] = program[offset : offset + size]

    return sections


def authenticode(program: bytes) -> bytes:
    """Hash an EFI program whose sections have no gaps, as the firmware does.

    The digest leaves out the checksum, the signature at the end, and the entry that locates the signature.
    """
    checksum = _optional_header(program) + _CHECKSUM
    entry = _optional_header(program) + _SIGNATURE_ENTRY
    _, signature_size = struct.unpack_from("<II", program, entry)
    end = len(program) - signature_size

    return _sha384(program[:checksum] + program[checksum + 4 : entry] + program[entry + 8 : end])


def _optional_header(program: bytes) -> int:
    """Return the offset of the optional header, which follows the 24 bytes of the file header."""
    (file_header,) = struct.unpack_from("<I", program, 0x3C)
    return file_header + 24


def _require_known_stub(sections: Mapping[str, bytes]) -> None:
    marker = sections.get(".sdmagic", b"")
    if STUB_VERSION not in marker:
        raise InputError(
            "Mythos does not know what this version of systemd's stub measures",
            expected=STUB_VERSION.decode(),
            found=marker.decode(errors="replace").strip("#\0 ")[:80] or "no stub",
        )


def _require_same_build(table: bytes, command_line: str) -> None:
    """The root partition's identifier is the first half of the root's hash, with three fields reversed."""
    root_hash = command_line.partition("roothash=")[2][:32]
    try:
        identifier = struct.pack("<IHH8s", *struct.unpack(">IHH8s", bytes.fromhex(root_hash)))
    except (struct.error, ValueError) as error:
        raise InputError("the guest's command line names no hash of its root file system") from error

    if identifier not in table:
        raise InputError("the guest's disk and its kernel image come from different builds")


def _os_release_archive(text: bytes) -> bytes:
    """Return the cpio archive that the stub appends to the initrd. Linux measures both together."""
    folder = _archive_member(1, 0o40555, b".extra")
    file = _archive_member(2, 0o100444, b".extra/os-release", text)
    trailer = _archive_member(0, 0, b"TRAILER!!!").replace(b"0b", b"0B")  # the stub writes this in capitals
    return folder + file + trailer


def _archive_member(inode: int, mode: int, name: bytes, content: bytes = b"") -> bytes:
    numbers = (inode, mode, 0, 0, 1, 0, len(content), 0, 0, 0, 0, len(name) + 1, 0)
    header = b"070701" + b"".join(b"%08x" % number for number in numbers)
    return _padded(header + name + b"\0") + _padded(content)


def _padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % 4)


def _sha384(data: bytes) -> bytes:
    return hashlib.sha384(data).digest()
