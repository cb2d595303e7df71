"""A device's measurements are compared with the manifests of its own BIOS and driver."""

from dataclasses import replace
from xml.etree import ElementTree as ET

import pytest

from mythos.custody.hardware import manifests
from mythos.custody.hardware.manifests import Manifest, compare
from mythos.custody.hardware.nvidia import GpuReport
from mythos.errors import AttestationError
from mythos.units import Digest

from .world import NOW

MEASURED = {0: b"boot", 1: b"fuses", 2: b"driver", 35: b"decoder"}
RECORD = b"".join(
    bytes([number + 1, 1, len(value) + 3, 0, 0, len(value), 0]) + value for number, value in MEASURED.items()
)
GPU = GpuReport("580", "96.00", Digest.of(b"chip"), measurement_record=RECORD)


def manifest(version, allowed):
    return Manifest(version, {number: frozenset(values.split()) for number, values in allowed.items()})


BIOS = manifest("96.00", {0: b"boot other", 1: b"fuses"})
DRIVER = manifest("580", {2: b"driver", 35: b"decoder"})
OTHER_BOARD = manifest("96.00", {0: b"other", 1: b"other"})
OTHER_DECODER = manifest("580", {2: b"driver", 35: b"other"})


def verdict(device, given):
    try:
        compare(device, given)
    except AttestationError as error:
        return error.found if error.code == "gpu_measurement" else error.code
    return "allowed"


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ([BIOS, DRIVER], "allowed"),
        ([OTHER_BOARD, BIOS, OTHER_DECODER, DRIVER], "allowed"),
        ([BIOS, OTHER_BOARD, DRIVER, OTHER_DECODER], "allowed"),
        ([OTHER_BOARD, DRIVER], "measurements 0, 1"),
        ([OTHER_BOARD, manifest("96.00", {0: b"boot", 1: b"other"}), DRIVER], "measurements 1"),
        ([manifest("96.00", {9: b"absent"}), DRIVER], "measurements 9"),
        ([BIOS, OTHER_DECODER], "measurements 35"),
        ([BIOS], "gpu_manifest"),
        ([replace(BIOS, version="96.01"), DRIVER], "gpu_manifest"),
    ],
)
def test_one_manifest_of_each_version_has_to_allow_every_measurement(given, expected):
    assert verdict(GPU, given) == expected


def test_a_decoder_that_is_off_excuses_only_its_own_measurement():
    off = replace(GPU, is_decoder_off=True)

    assert verdict(off, [BIOS, OTHER_DECODER]) == "allowed"
    assert verdict(off, [BIOS, manifest("580", {2: b"other", 35: b"other"})]) == "measurements 2"
    assert verdict(GPU, [BIOS, OTHER_DECODER]) == "measurements 35"


def test_a_switch_needs_only_the_manifest_of_its_bios():
    switch = replace(GPU, driver="", gpus=frozenset())

    assert (verdict(switch, [BIOS]), verdict(switch, [DRIVER])) == ("allowed", "gpu_manifest")


def test_a_manifest_needs_a_version_and_allows_the_hashes_of_its_active_resources(monkeypatch):
    meta = ET.Element("{swid}Meta", colloquialVersion="96.0A")
    hashes = {"{sha}Hash0": "0a", "{sha}Hash1": "0b"}
    active = ET.Element("{swid}Resource", hashes, index="7", active="True")
    inactive = ET.Element("{swid}Resource", hashes, index="8", active="False")

    # Outside lxml, `iter` takes no wildcard for the namespace.
    class Signed(ET.Element):
        def iter(self, tag=None):
            return self.iterfind(tag)

    def read(*children):
        signed = Signed("SoftwareIdentity")
        signed.extend(children)
        monkeypatch.setattr(manifests, "_signed_part", lambda *_: signed)
        return manifests.verify(b"", NOW)

    assert read(meta, active, inactive) == Manifest("96.0a", {7: frozenset({b"\x0a", b"\x0b"})})
    for children in ([meta, inactive], [active]):
        with pytest.raises(AttestationError, match="not a manifest"):
            read(*children)
