"""What NVIDIA's devices report about themselves, how a board is wired, and how long NVIDIA vouches for one."""

from dataclasses import replace
from datetime import timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.ocsp import OCSPCertStatus, OCSPResponderEncoding, OCSPResponseBuilder

from mythos.custody.hardware import nvidia, ocsp
from mythos.errors import AttestationError
from mythos.units import Digest, Instant

from .makers import FWID, NOW, Nvidia, der, issue, oid

KEY = ec.generate_private_key(ec.SECP384R1())
ROOT = Nvidia.root
FAMILY = ROOT.issue("family", KEY, authority=True)
CHIP = FAMILY.issue("chip", ec.generate_private_key(ec.SECP384R1()), authority=True)
SHORT_CHAIN = [b"the device's own", FAMILY.der, ROOT.der]
LONG_CHAIN = [b"the device's own", CHIP.der, FAMILY.der, ROOT.der]
DAY = 86_400


def reported(name, facts):
    device = Nvidia(name, facts)
    chain = [device.signer.der, device.device.der, ROOT.der]
    return nvidia.verify(device.report(bytes(32)), chain, bytes(32), Instant.of(NOW), {Digest.of(ROOT.der)})


def test_a_gpu_reports_its_versions_its_mode_and_its_switches_in_their_own_byte_order():
    gpu = reported("GH100 1", {22: b"1hctiws_" + bytes(8) + b"2hctiws_", 36: b"\2\0", 11: b"\x55"})

    assert (gpu.driver, gpu.bios) == ("580.95.05", "96.00.74.00.1a")
    assert (gpu.switches, gpu.gpus) == ({b"_switch1", b"_switch2"}, None)
    assert (gpu.hopper, gpu.protected_pcie, gpu.is_decoder_off, gpu.vouched) == (True, True, True, False)
    assert gpu.measured == Digest.of(bytes(64))


def test_a_blackwell_in_another_mode_with_its_decoder_on_says_so():
    gpu = reported("GB100 1", {36: b"\1\0", 11: b"\xaa"})

    assert (gpu.hopper, gpu.protected_pcie, gpu.is_decoder_off, gpu.is_switch) == (False,) * 4


def test_a_switch_lists_eight_gpus_and_is_no_hopper():
    gpus = [b"hopper_%d" % number for number in range(9)]

    switch = reported("GH100 LS", {6: b"96.10.5A\0", 22: b"_switch1", 26: b"".join(gpus)})

    assert (switch.bios, switch.switches, switch.gpus) == ("96.10.5a", {b"_switch1"}, set(gpus[:8]))
    assert (switch.is_switch, switch.hopper) == (True, False)


@pytest.mark.parametrize("facts", [{20: b""}, {20: FWID[:47]}, {20: bytes(48), 26: b""}])
def test_a_stated_firmware_has_to_be_the_whole_certified_digest(facts):
    with pytest.raises(AttestationError) as refusal:
        reported("GH100 1", facts)

    assert refusal.value.code == "gpu_firmware"


def test_a_board_has_eight_different_gpus_and_four_different_switches_that_see_only_each_other():
    links = frozenset(b"%d" % number for number in range(4))
    wired = frozenset(b"%d" % number for number in range(8))
    device = nvidia.GpuReport("", "", Digest.of(b""))
    gpus = [replace(device, serial=str(number), switches=links) for number in range(8)]
    switches = [replace(device, switches=frozenset({link}), gpus=wired) for link in links]

    nvidia.check_board(gpus, switches)

    for code, shown_gpus, shown_switches in (
        ("switch_missing", gpus, [*switches[:3], switches[0]]),
        ("switch_missing", gpus, [*switches, replace(switches[0], switches=frozenset({b"fifth"}))]),
        ("gpu_missing", [*gpus[:7], gpus[0]], switches),
        ("gpu_missing", [*gpus, replace(gpus[0], serial="ninth")], switches),
        ("gpu_wiring", [*gpus[:7], replace(gpus[7], switches=links | {b"fifth"})], switches),
        ("gpu_wiring", [*gpus[:7], replace(gpus[7], switches=links - {b"0"})], switches),
        ("gpu_wiring", gpus, [replace(switch, gpus=wired - {b"0"}) for switch in switches]),
    ):
        with pytest.raises(AttestationError) as refusal:
            nvidia.check_board(shown_gpus, shown_switches)
        assert refusal.value.code == code


def status(subject=FAMILY, issuer=ROOT, *, by=None, lasts=DAY, reason=None):
    by = by or issuer
    said = OCSPCertStatus.REVOKED if reason else OCSPCertStatus.GOOD
    until = lasts and NOW + timedelta(seconds=lasts)

    response = OCSPResponseBuilder().add_response(
        subject.certificate, issuer.certificate, hashes.SHA256(), said, NOW, until, reason and NOW, reason
    )
    response = response.responder_id(OCSPResponderEncoding.HASH, by.certificate)
    return response.certificates([by.certificate]).sign(by.key, hashes.SHA384()).public_bytes(Encoding.DER)


@pytest.mark.parametrize(("lasts", "end"), [(DAY, DAY), (None, 3600), (30 * DAY, 7 * DAY)])
def test_a_response_counts_from_five_minutes_early_until_its_end_and_at_most_a_week(lasts, end):
    responses = [status(lasts=lasts)]
    moments = [Instant.of(NOW).plus(seconds) for seconds in (-301, -300, end - 1, end)]

    assert [ocsp.is_good(SHORT_CHAIN, responses, now) for now in moments] == [False, True, True, False]


def test_every_certificate_that_nvidia_issued_needs_a_response():
    now = Instant.of(NOW)
    of_chip = status(CHIP, FAMILY)

    assert list(ocsp.ocsp_requests(LONG_CHAIN)) == [
        f"{c.certificate.serial_number:x}" for c in (CHIP, FAMILY)
    ]
    assert ocsp.is_good(LONG_CHAIN, [of_chip, status()], now)
    assert not ocsp.is_good(LONG_CHAIN, [of_chip], now)
    assert not ocsp.is_good(LONG_CHAIN, [status()], now)
    assert not ocsp.is_good(LONG_CHAIN[:2], [of_chip], now)
    with pytest.raises(AttestationError, match="revoked"):
        ocsp.is_good(LONG_CHAIN, [status(reason=x509.ReasonFlags.key_compromise)], now)


def test_a_response_about_the_same_serial_number_of_another_issuer_does_not_count():
    other_root = issue("other root", KEY, None, authority=True, extensions=None)

    assert not ocsp.is_good(SHORT_CHAIN, [status(FAMILY, other_root, by=ROOT)], Instant.of(NOW))


@pytest.mark.parametrize(("usage", "counts"), [("1.3.6.1.5.5.7.3.9", True), ("1.3.6.1.5.5.7.3.1", False)])
def test_a_responder_has_to_be_appointed_for_ocsp(usage, counts):
    responder = ROOT.issue("responder", KEY, extensions={"2.5.29.37": der(48, oid(usage))})

    assert ocsp.is_good(SHORT_CHAIN, [status(by=responder)], Instant.of(NOW)) is counts
