"""The calculation of MRTD, against the example firmware and the value that Google publishes for its own calculator."""

import random
import struct
import uuid

import pytest

from mythos.custody.pod.firmware import mrtd
from mythos.errors import InputError

PUBLISHED = "6e540be4917f24f74cc3292b59803d06dc7c38eb4a3c1fd6be9c735ba74bb7a23e25f98da94779d17508b243e4fb582b"
"""`CleanTdxExampleMeasurement` of google/gce-tcb-verifier at 74582c07, for its firmware `CleanExample` of 2 MiB."""

SIZE = 2 << 20
METADATA = 0x110
SECTIONS = [
    (0x20000, 0x1E0000, 0xFFE20000, 0x1E0000, 0, 1),
    (0, 0x20000, 0xFFE00000, 0x20000, 1, 0),
    (0, 0, 0x810000, 0x10000, 3, 0),
    (0, 0, 0x80B000, 0x2000, 3, 0),
    (0, 0, 0x809000, 0x2000, 2, 0),
    (0, 0, 0x800000, 0x6000, 3, 0),
]


def example_firmware():
    """Lay out the parts of that firmware that MRTD covers: its list of sections, and the table at its end."""
    metadata = struct.pack("<4sIII", b"TDVF", 208, 1, len(SECTIONS))
    metadata += b"".join(struct.pack("<IIQQII", *section) for section in SECTIONS)

    entries = {
        "e47a6535-984a-4798-865e-4685a7bf8ec2": SIZE - METADATA,
        "dc886566-984a-4798-a75e-5585a7bf67cc": SIZE,
        "00f771de-1a7e-4fcb-890e-68c77e2fb44e": 0xFF0000FF,
    }
    table = b"".join(
        struct.pack("<IH16s", value, 22, uuid.UUID(name).bytes_le) for name, value in entries.items()
    )
    table += struct.pack("<H16s", len(table) + 18, uuid.UUID("96b582de-1fb2-45f7-baea-a366c55a082d").bytes_le)

    return (bytes(METADATA) + metadata).ljust(SIZE - len(table) - 32, b"\0") + table + bytes(32)


def changed(firmware, position):
    return firmware[:position] + bytes([firmware[position] ^ 1]) + firmware[position + 1 :]


def test_the_register_is_the_published_one():
    assert mrtd(example_firmware()) == PUBLISHED


def test_the_register_covers_the_code_and_not_the_stored_variables():
    assert mrtd(changed(example_firmware(), 0x30000)) != PUBLISHED
    assert mrtd(changed(example_firmware(), 0x1000)) == PUBLISHED


@pytest.mark.parametrize("file", [b"", bytes(4096), example_firmware()[4096:]], ids=["empty", "zeros", "cut"])
def test_a_file_that_is_no_firmware_for_tdx_is_refused(file):
    with pytest.raises(InputError, match="not a firmware for Intel TDX"):
        mrtd(file)


def test_damaged_metadata_gives_a_register_or_a_refusal():
    draw = random.Random(1)
    places = [*range(METADATA, METADATA + 208), *range(SIZE - 116, SIZE - 32)]

    refused = 0
    for position in draw.sample(places, 25):
        try:
            assert len(mrtd(changed(example_firmware(), position))) == 96
        except InputError:
            refused += 1

    assert refused
