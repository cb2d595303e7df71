"""What the fields of the vendors' reports mean, and for how long a nonce or a certificate counts."""

from dataclasses import replace

import pytest

from mythos.custody.hardware import manifests, platforms, snp, tdx
from mythos.custody.hardware.certificates import chain, refuse_revoked, valid_until
from mythos.custody.hardware.examiner import Examiner
from mythos.custody.hardware.nvidia import GpuReport
from mythos.units import Digest

from .makers import Amd, Intel
from .world import NOW, ZERO, refused

DAY = 86_400
GPU = GpuReport("550.9", "96.0a", ZERO, measurement_record=b"\x01\x01\x04\x00...a" + b"\x24\x01\x05\x00...bc")
SWITCH = replace(GPU, driver="", bios="96.01", gpus=frozenset())


@pytest.fixture(scope="module")
def amd():
    return Amd()


def verified(amd, report):
    return snp.verify(report, amd.certificates, amd.lists, NOW, {Digest.of(amd.root.der): amd.kind})


@pytest.mark.parametrize(("age", "counts"), [(-2, False), (-1, True), (300, True), (301, False)])
def test_a_nonce_counts_for_five_minutes_and_only_for_its_examiner(age, counts):
    examiner = Examiner()
    nonce = examiner.nonce(NOW)

    assert examiner.asked(nonce, NOW.plus(age)) is counts
    assert not Examiner().asked(nonce, NOW.plus(age))


def test_certificates_and_lists_count_from_their_first_second_until_before_their_last():
    intel = Intel()
    certificates, roots = [intel.above.der, intel.root.der], {Digest.of(intel.root.der)}

    assert valid_until(intel.root.der) == NOW.plus(3650 * DAY)
    refuse_revoked(chain(certificates, roots, NOW.plus(-400 * DAY)), [intel.root.revoke()], NOW.plus(-DAY))
    with refused("certificate"):
        chain(certificates, roots, NOW.plus(3650 * DAY))
    for seconds in (-DAY - 1, 365 * DAY):
        with refused("revocations_expired"):
            refuse_revoked(chain(certificates, roots, NOW), [intel.root.revoke()], NOW.plus(seconds))
    with refused("revocations_missing"):
        refuse_revoked(chain(certificates, roots, NOW), [intel.root.revoke()], NOW, needed=2)


@pytest.mark.parametrize("field", ["current", "committed", "launch"])
def test_amds_firmware_is_the_oldest_that_the_guest_ran_under_or_can_return_to(amd, field):
    quote = verified(amd, amd.report(bytes(64), **{field: bytes([10, 0, 0, 0, 0, 0, 22, 84])}))

    assert quote.firmware == {"bootloader": 9, "tee": 0, "snp": 22, "microcode": 84}


@pytest.mark.parametrize(("version", "features"), [(4, ()), (5, ("mitigation-1",))])
def test_a_mitigation_counts_from_version_5_if_it_held_at_launch_and_still_does(amd, version, features):
    report = amd.report(bytes(64), version, launch_mitigations=0b011, mitigations=0b110)

    assert verified(amd, report).features == features


@pytest.mark.parametrize(
    ("cpuid", "product", "chip_bytes", "query"),
    [
        ((0x19, 0x0F), "Milan", 64, "blSPL=01&teeSPL=02&snpSPL=07&ucodeSPL=08"),
        ((0x19, 0x10), "Genoa", 64, "blSPL=01&teeSPL=02&snpSPL=07&ucodeSPL=08"),
        ((0x1A, 0x00), "Turin", 8, "fmcSPL=01&blSPL=02&teeSPL=03&snpSPL=04&ucodeSPL=08"),
    ],
)
def test_a_certificates_address_names_the_generation_the_chip_and_its_firmware(
    amd, cpuid, product, chip_bytes, query
):
    report = amd.report(bytes(64), cpuid=cpuid, reported=bytes(range(1, 9)))

    assert (
        snp.certificate_url(report)
        == f"https://kdsintf.amd.com/vcek/v1/{product}/{amd.chip[:chip_bytes].hex()}?{query}"
    )


@pytest.mark.parametrize(("smt", "features"), [("False", ("smt-off",)), ("True", ())])
def test_intels_claims_give_the_older_firmware_and_the_registers_that_are_set(smt, features):
    base = {
        "td_attributes": "00000010",
        "tee_tcb_svn": "050109",
        "report_data": "07",
        "mr_td": "aa",
        "rt_mr3": "00",
    }
    claims = {
        "header": {"tee_type": 0x81},
        "report": {"TD15": {"base": base, "tee_tcb_svn2": "040208"}},
        "tcb": {"eval_data_number": 18, "status": "OutOfDate", "advisory_ids": ["SA-1"]},
        "platform": {"pck": {"smt_enabled": smt, "ppid": [1, 2]}},
    }
    firmware = {"module": 4, "moduleMajor": 1, "microcode": 8, "evaluation": 18}

    expected = tdx.Quote(
        "tdx", {"mrtd": "aa"}, firmware, b"\7", "OutOfDate", ("SA-1",), chip="0102", features=features
    )
    assert tdx._to_quote(claims) == expected


@pytest.mark.parametrize("version", [4, 5])
def test_a_quote_of_either_version_carries_the_chain_of_its_processor(version):
    intel = Intel()

    relied_on = tdx.signers(intel.quote(bytes(64), version), intel.collateral())

    assert set(relied_on) == {intel.signer.der, intel.above.der, intel.root.der, intel.publisher.der}


def test_the_oldest_versions_are_found_by_number_and_for_switches_apart():
    devices = [replace(GPU, driver="550.10"), replace(GPU, bios="96.10"), SWITCH]

    assert platforms.gpu_versions(devices) == {"driver": "550.9", "bios": "96.0a", "switchBios": "96.01"}


def test_a_device_needs_one_fitting_manifest_for_each_part_that_it_has():
    bios = manifests.Manifest("96.0a", {0: {b"a", b"z"}})
    driver = manifests.Manifest("550.9", {35: {b"bc"}})
    other_bios, other_driver = replace(bios, allowed={1: {b"a"}}), replace(driver, allowed={35: {b"b"}})

    manifests.compare(GPU, [other_bios, bios, driver])
    manifests.compare(SWITCH, [replace(bios, version="96.01")])
    manifests.compare(replace(GPU, is_decoder_off=True), [bios, other_driver])
    for given, code in [
        ([bios], "gpu_manifest"),
        ([other_bios, driver], "gpu_measurement"),
        ([bios, other_driver], "gpu_measurement"),
    ]:
        with refused(code):
            manifests.compare(GPU, given)


@pytest.mark.parametrize(
    ("fields", "code"),
    [
        ({"policy": 0x30000 | 1 << 18}, "migration"),
        ({"policy": 0x30000 | 1 << 30}, "policy"),
        ({"reported": bytes([9, 0, 0, 0, 0, 0, 23, 85])}, "other_firmware"),
        ({"chip": bytes([7]) * 64}, "other_chip"),
        ({"cpuid": (0x19, 0x01)}, "report_version"),
    ],
)
def test_a_signed_report_needs_a_closed_policy_and_must_agree_with_its_certificate(amd, fields, code):
    with refused(code):
        verified(amd, amd.report(bytes(64), **fields))


def test_amds_report_needs_a_list_that_does_not_revoke_its_chain(amd):
    roots = {Digest.of(amd.root.der): amd.kind}

    for lists, code in [([], "revocations_missing"), ([amd.root.revoke(amd.above)], "revoked_certificate")]:
        with refused(code):
            snp.verify(amd.report(bytes(64)), amd.certificates, lists, NOW, roots)
