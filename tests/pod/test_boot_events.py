"""What firmware and stub hash while a guest boots, as UEFI, Authenticode and the cpio format define it."""

import struct
from hashlib import sha384

from mythos.custody.pod import boot


def test_the_stub_measures_each_name_with_its_terminator_before_the_content():
    events = boot.stub_events(bytes([number]) for number in range(6))

    assert events[:4] == [sha384(b".linux\0").digest(), b"\0", sha384(b".osrel\0").digest(), b"\1"]


def test_the_firmware_measures_a_separator_the_table_and_then_the_programs():
    events = boot.firmware_events(b"table", [b"stub", b"linux"])

    assert events[1:-2] == [sha384(bytes(4)).digest(), sha384(b"table").digest(), b"stub", b"linux"]


def test_only_the_header_and_the_used_entries_of_a_partition_table_are_measured():
    header = b"EFI PART".ljust(92, b"h")
    used, unused = bytes(15) + b"u" * 113, bytes(16) + b"x" * 112

    event = boot.partition_event(b"m" * 512 + header.ljust(512, b"p") + used + unused + used)

    assert event == header + struct.pack("<Q", 2) + used + used


def test_a_programs_digest_leaves_out_the_checksum_the_signature_and_its_entry():
    start = b"MZ".ljust(0x3C, b"d") + struct.pack("<I", 0x40) + b"h" * (24 + 64)
    program = start + b"SUM!" + b"m" * 76 + struct.pack("<II", 0, 3) + b"code" + b"SIG"

    assert boot.authenticode(program) == sha384(start + b"m" * 76 + b"code").digest()


def test_the_release_file_is_archived_with_aligned_names_and_contents():
    _, _, file, trailer = boot._os_release_archive(b"ID=ab").split(b"070701")

    assert struct.unpack(">13I", bytes.fromhex(file[:104].decode())) == (
        2,
        0o100444,
        0,
        0,
        1,
        0,
        5,
        0,
        0,
        0,
        0,
        18,
        0,
    )
    assert file[104:] == b".extra/os-release\0ID=ab\0\0\0"
    assert trailer.endswith(b"0000000B00000000TRAILER!!!\0\0\0\0")
