"""The calculation of a guest's registers, against the published event logs of real TDX machines."""

import random

import pytest
from tests.guest.events import LOADER, PARTITION_TABLE, PROGRAM, SEPARATOR, TAGGED, read_events
from tests.guest.files import ROOT_HASH, built, disk_start, expected, program

from mythos.custody.pod import boot
from mythos.errors import InputError

RTMR0, RTMR1, RTMR2 = 1, 2, 3  # a TDX log numbers MRTD as 0


@pytest.fixture
def published(vectors):
    """Read the events of one register from a log that the project Trustee publishes."""

    def read(name, register):
        path = vectors / "attestation/trustee/deps/eventlog/test_data" / name
        if not path.exists():
            pytest.skip("outside vectors missing: run `make vectors` to download them")
        return [event for event in read_events(path.read_bytes()) if event.register == register]

    return read


@pytest.mark.parametrize("name", ["CCEL_data_gcp", "CCEL_data_grub_gke"])
def test_rtmr1_is_that_of_a_google_machine_that_booted_a_unified_kernel_image(published, name):
    events = published(name, RTMR1)
    [table] = [event.data for event in events if event.kind == PARTITION_TABLE]
    disk = disk_start(table[:92], table[100:])
    programs = [event.digest for event in events if event.kind == PROGRAM]

    assert len(programs) == 2
    assert boot.firmware_events(boot.partition_event(disk), programs) == [event.digest for event in events]


def test_the_stub_of_a_real_machine_measured_these_sections_into_rtmr2(published):
    events = [event.digest for event in published("CCEL_data_grub_gke", RTMR2) if event.kind == LOADER]
    assert boot.stub_events(events[1::2]) == events


def test_linux_on_a_real_machine_measured_its_command_line_and_then_its_initrd_into_rtmr2(published):
    command_line, initrd = published("CCEL_data_ovmf", RTMR2)
    assert (command_line.kind, initrd.kind) == (TAGGED, TAGGED)
    assert b"LoadOptions" in command_line.data
    assert b"Linux initrd" in initrd.data


def test_an_older_ovmf_puts_both_separators_into_rtmr0_as_the_page_warns(published):
    assert [event.kind for event in published("CCEL_data_grub", RTMR0)].count(SEPARATOR) == 2
    assert SEPARATOR not in [event.kind for event in published("CCEL_data_grub", RTMR1)]


@pytest.mark.parametrize("section", ["sbat", "osrel", "uname", "initrd", "linux"])
def test_every_section_changes_both_registers(tmp_path, section):
    usual = expected(tmp_path / "usual").registers
    changed = expected(tmp_path / "changed", **{section: program({".text": b"other"})}).registers
    assert not usual.items() & changed.items()


@pytest.mark.parametrize(
    ("sections", "message"),
    [
        ({"sdmagic": b"#### LoaderInfo: systemd-stub 258 ####"}, "does not know what this version"),
        ({"cmdline": b"ro"}, "names no hash of its root"),
        ({"cmdline": f"roothash={ROOT_HASH[::-1]}".encode()}, "different builds"),
        ({"cmdline": f"roothash={ROOT_HASH}".encode()}, "built from other values"),
        ({"linux": b"short"}, "not a unified kernel image"),
    ],
)
def test_files_of_another_build_are_refused_with_the_cause(tmp_path, sections, message):
    with pytest.raises(InputError, match=message):
        expected(tmp_path, **sections)


def test_a_disk_without_a_partition_table_is_not_measured(tmp_path):
    disk = built(tmp_path)
    disk.write_bytes(disk.read_bytes().replace(b"EFI PART", bytes(8)))

    with pytest.raises(InputError, match="no partition table"):
        boot.measure(disk, disk.with_suffix(".efi"))


def test_a_damaged_image_is_refused_or_gives_another_rtmr1(tmp_path):
    disk = built(tmp_path)
    image = disk.with_suffix(".efi")
    whole = image.read_bytes()
    usual = boot.measure(disk, image).registers["rtmr1"]
    unmeasured = {
        *range(88 + 64, 88 + 68),
        *range(88 + 144, 88 + 152),
    }  # the checksum and the signature's entry

    chance = random.Random(1)
    for at in chance.sample(sorted(set(range(len(whole))) - unmeasured), 300):
        changed = whole[:at] + bytes([whole[at] ^ chance.randrange(1, 256)]) + whole[at + 1 :]
        image.write_bytes(chance.choice([changed, whole[:at]]))
        try:
            register = boot.measure(disk, image).registers["rtmr1"]
        except InputError:
            continue
        assert register != usual
