"""What real processors reported: their signatures hold, and no byte of it can be changed.

The files are public test data beside the checkout. Files of Intel's collateral are looked for there too: with
them a real quote is judged whole.
"""

import base64
import json
import random
import struct
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from mythos.custody.hardware import nvidia, platforms, snp, tdx
from mythos.custody.hardware.certificates import blocks, chain
from mythos.errors import AttestationError
from mythos.evidence.predicates import InspectedMachine, Inspection, Platform
from mythos.units import Digest, Instant

NOW = Instant.parse("2026-06-12T12:00:00Z")
FOLDER = "attestation"
SERIAL = "ignore:Parsed a serial number which wasn't positive"
"""Every certificate of AMD's chips has the serial number 0; the second opinion reads them with a library that minds."""


@pytest.fixture(params=["some bytes", pytest.param("every byte", marks=pytest.mark.soak)])
def changed(request):
    """Yield copies of a report with one byte changed: at so many seeded places, or at every place."""

    def copies(report: bytes, most: int) -> Iterator[tuple[int, bytes]]:
        chance, places = random.Random(report[:64]), range(len(report))
        if request.param == "some bytes":
            places = sorted(chance.sample(places, min(most, len(report))))
        for at in places:
            yield at, report[:at] + bytes([report[at] ^ chance.randrange(1, 256)]) + report[at + 1 :]

    return copies


def milan(vectors: Path) -> tuple[bytes, list[bytes]]:
    data = vectors / FOLDER / "go-sev-guest" / "verify" / "testdata"
    certificates = [(data / "vcek.testcer").read_bytes(), *blocks((data / "milan.testcer").read_bytes())]
    return (data / "attestation.bin").read_bytes(), certificates


@pytest.mark.attack("host", "changes any byte of a real report of AMD's", "report_signature")
def test_the_signature_of_a_real_amd_report_verifies_and_fails_after_any_change(
    vectors: Path, changed, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The machine was started so that it can be debugged. There is no revocation list of AMD's here."""
    report, certificates = milan(vectors)
    assert refused(partial(snp.verify, report, certificates, [], NOW)) == "revocations_missing"
    monkeypatch.setattr(snp, "refuse_revoked", lambda *_: None)
    assert refused(partial(snp.verify, report, certificates, [], NOW)) == "debug"
    for at, other in changed(report, 400):
        assert refused(partial(snp.verify, other, certificates, [], NOW)) == "report_signature", at
    for other in (b"", report[:-1], report + b"\0", report * 2):
        assert refused(partial(snp.verify, other, certificates, [], NOW)) == "report_signature"
    assert snp.certificate_url(report).endswith("blSPL=02&teeSPL=00&snpSPL=05&ucodeSPL=68")


@pytest.mark.filterwarnings(SERIAL)
@pytest.mark.attack("host", "shows a report that a second verifier judges differently", "both agree")
def test_an_independent_verifier_agrees_on_a_real_amd_report_and_on_altered_copies(
    vectors: Path, changed
) -> None:
    import omne_attest

    report, certificates = milan(vectors)
    policy, root = omne_attest.Policy(reject_debug=False), Digest.of(certificates[-1]).value
    omne_attest.verify(report, *certificates, root, policy)
    [signer, *_] = chain(certificates, snp.ROOTS, NOW)
    for at, other in changed(report[:0x2A0], 40):  # of the rest it does not read the padding
        with pytest.raises(omne_attest.Fail):
            omne_attest.verify(other + report[0x2A0:], *certificates, root, policy)
        assert not snp.verify_signature(other + report[0x2A0:], signer), at


@pytest.mark.parametrize("generation", ["milan", "genoa", "turin"])
def test_amds_own_chains_are_known(vectors: Path, generation: str) -> None:
    files = sorted(
        (vectors / FOLDER / "go-sev-guest" / "verify" / "trust").glob(f"ask_ark_{generation}*.pem")
    )
    assert len(files) == 2, "for the keys of chips, and for those of cloud providers"
    for path in files:
        certificates = blocks(path.read_bytes())
        assert len(chain(certificates, snp.ROOTS, NOW)) == 2
        assert snp.ROOTS[Digest.of(certificates[-1])] == f"sev-snp-{generation}"
        other = certificates[0][:-1] + bytes([certificates[0][-1] ^ 1])
        with pytest.raises(AttestationError):
            chain([other, certificates[-1]], snp.ROOTS, NOW)


HOPPER = (
    ("hopperAttestationReport.txt", "hopper_cert_chain_case1.txt"),
    ("hopper_coco_report1.txt", "hopper_coco_certs1.txt"),
)


@pytest.mark.parametrize(("name", "certificates"), HOPPER)
@pytest.mark.attack("host", "changes any byte of a real report of NVIDIA's", "gpu_signature")
def test_real_nvidia_reports_verify_and_fail_after_any_change(
    vectors: Path, changed, name: str, certificates: str
) -> None:
    data = vectors / FOLDER / "trustee" / "deps" / "verifier" / "test_data" / "nvidia"
    report, leading = bytes.fromhex((data / name).read_text()), blocks((data / certificates).read_bytes())
    found = nvidia.verify(report, leading, report[4:36], NOW)
    assert (found.driver, found.measurements) in {
        ("550.90.07", "not evaluated"),
        ("580.95.05", "not evaluated"),
    }
    for at, other in changed(report, 100):
        assert (
            refused(lambda other=other: nvidia.verify(other, leading, report[4:36], NOW)) == "gpu_signature"
        ), at
    assert refused(lambda: nvidia.verify(report, leading, bytes(32), NOW)) == "gpu_nonce"
    assert refused(lambda: nvidia.verify(report, leading[1:], report[4:36], NOW)) == "gpu_signature"
    assert (
        refused(lambda: nvidia.verify(report, [leading[0], *leading[2:]], report[4:36], NOW)) == "certificate"
    )


def refused(act: Callable[[], object]) -> str:
    with pytest.raises(AttestationError) as caught:
        act()
    return caught.value.code


def test_a_real_quote_of_intels_leads_to_intel(vectors: Path) -> None:
    data = vectors / FOLDER / "go-tdx-guest" / "testing" / "testdata" / "tdx_prod_quote_SPR_E4.dat"
    quote = data.read_bytes()
    whole = quote[: 636 + int.from_bytes(quote[632:636], "little")]
    assert quote[len(whole) :].startswith(b"\nextra bytes"), "the file says so itself"
    assert len(chain(tdx.certificates(whole), {tdx.ROOT}, NOW)) == 3
    assert refused(lambda: tdx.certificates(quote)) == "quote_signature"
    assert refused(lambda: tdx.verify(whole, "{}", NOW)) == "collateral"


def test_real_quotes_with_intels_collateral_and_every_change_of_them(vectors: Path, changed) -> None:
    """QUOTE and QUOTE_collateral.json beside each other, judged three days after Intel said so."""
    pairs = [
        (path, path.with_name(path.name.removesuffix("_collateral.json")))
        for path in sorted((vectors / FOLDER).rglob("*_collateral.json"))
    ]
    if not pairs:
        pytest.fail("the vectors have no collateral of Intel's")
    for collateral, quote in pairs:
        told, report = collateral.read_text(), quote.read_bytes()
        now = Instant.parse(json.loads(json.loads(told)["tcb_info"])["issueDate"]).plus(3 * 86_400)
        assert tdx.verify(report, told, now).verdict == "UpToDate"
        for at, other in changed(report, 300):
            assert refused(partial(tdx.verify, other, told, now)), at
        later = refused(partial(tdx.verify, report, told, now.plus(60 * 86_400)))
        assert later in {"collateral_expired", "revocations_expired"}


def genoa(vectors: Path):
    """Trustee's sample holds the report as parsed fields; its signature shows that these are the bytes."""
    sample = json.loads(
        (vectors / FOLDER / "trustee/attestation-service/tests/e2e/evidence.json").read_text()
    )
    said = sample["attestation_report"]

    def raw(*names):
        return b"".join(bytes(said[name]) for name in names)

    def tcb(name):
        return struct.pack(
            "<BB4xBB", *(said[name][part] for part in ("bootloader", "tee", "snp", "microcode"))
        )

    def version(name):
        return struct.pack("<BBBx", *(said[name][part] for part in ("build", "minor", "major")))

    report = struct.pack("<IIQ", said["version"], said["guest_svn"], said["policy"]) + raw(
        "family_id", "image_id"
    )
    report += struct.pack(
        "<II8sQI4x", said["vmpl"], 1, tcb("current_tcb"), said["plat_info"], said["key_info"]
    )
    report += raw("report_data", "measurement", "host_data", "id_key_digest", "author_key_digest")
    report += raw("report_id", "report_id_ma") + tcb("reported_tcb")
    report += struct.pack("<BBB21x", said["cpuid_fam_id"], said["cpuid_mod_id"], said["cpuid_step"])
    report += (
        raw("chip_id") + tcb("committed_tcb") + version("current") + version("committed") + tcb("launch_tcb")
    )
    report = report.ljust(0x2A0, b"\0") + bytes(said["signature"]["r"] + said["signature"]["s"])
    above = blocks((vectors / FOLDER / "go-sev-guest/verify/trust/ask_ark_genoa.pem").read_bytes())
    return snp.verify(report.ljust(0x4A0, b"\0"), [bytes(sample["cert_chain"][0]["data"]), *above], [], NOW)


def intel(vectors: Path):
    pytest.importorskip("dcap_qvl", reason="extra missing: pip install 'mythos-hub[attestation]'")
    quote = vectors / FOLDER / "dcap-qvl/sample/tdx_quote"
    collateral = quote.with_name("tdx_quote_collateral.json").read_text()
    return tdx.verify(quote.read_bytes(), collateral, Instant.parse("2025-06-22T12:00:00Z"))


def admitting(quote, *devices, **changes) -> Platform:
    serials = tuple(device.serial for device in devices)
    machine = InspectedMachine(quote.chip, serials, (), Inspection("Hall 1", "JP", "Ministry", "2026-06-01"))
    rules = {"machines": (machine,), "required": quote.features} | changes
    return Platform(quote.kind, (dict(quote.registers),), dict(quote.firmware), len(devices), **rules)


def verdict(quote, platform, *devices, country="JP") -> str:
    try:
        return platforms.match(quote, devices, {"yes": platform}, {country})
    except AttestationError as error:
        return error.code


@pytest.mark.parametrize(
    ("real", "chip", "features"),
    [(genoa, 128, ("ecc", "alias-check")), (intel, 32, ())],
    ids=["genoa", "tdx"],
)
def test_a_real_chip_passes_only_where_it_is_listed(vectors, monkeypatch, real, chip, features) -> None:
    monkeypatch.setattr(snp, "refuse_revoked", lambda *_: None)  # there is no list of AMD's here
    quote = real(vectors)
    assert (len(quote.chip), quote.features) == (chip, features)
    assert verdict(quote, admitting(quote)) == "yes"
    assert verdict(quote, admitting(replace(quote, chip="1" * chip))) == "chip_unlisted"
    assert verdict(quote, admitting(quote), country="SG") == "other_country"
    assert verdict(quote, admitting(quote, required=("ciphertext-hiding",))) == "protection_missing"


def nvidias(vectors: Path, changed, name: str) -> list[nvidia.GpuReport]:
    folder = vectors / FOLDER / "nvidia-attestation-sdk"
    if name == "blackwell":
        report = bytes.fromhex((folder / "blackwellAttestationReport.txt").read_text())
        pairs = [(report, (folder / "blackwellCertChain.txt").read_bytes())]
    else:
        entries = json.loads((folder / f"{name}.json").read_text())
        pairs = [(base64.b64decode(e["evidence"]), base64.b64decode(e["certificate"])) for e in entries]
    for report, text in pairs[:1]:
        for at, other in changed(report, 10):
            assert (
                refused(partial(nvidia.verify, other, blocks(text), report[4:36], NOW)) == "gpu_signature"
            ), at
    return [nvidia.verify(report, blocks(text), report[4:36], NOW) for report, text in pairs]


def test_nvidias_samples_get_their_verdicts(vectors, changed, monkeypatch) -> None:
    monkeypatch.setattr(snp, "refuse_revoked", lambda *_: None)
    quote, gpu_rules = genoa(vectors), ("gpu-measurements-not-evaluated", "gpu-revocation-not-asked")

    def judged(devices, **changes):
        return verdict(quote, admitting(quote, *devices, **({"allowed": gpu_rules} | changes)), *devices)

    [blackwell] = nvidias(vectors, changed, "blackwell")
    assert (blackwell.serial, blackwell.driver, blackwell.hopper) == ("41e6de55c3bdc14277", "575.32", False)
    assert judged([blackwell]) == "yes"
    assert judged([blackwell], allowed=()) == "gpu_unevaluated"
    [switch] = nvidias(vectors, changed, "switch_evidence_ls10")
    assert (switch.is_switch, switch.bios) == (True, "96.10.55.00.01")
    assert verdict(quote, replace(admitting(quote, machines=None), gpus=1), switch) == "gpu_missing"
    for name in ("hopper_evidence", "multi_gpu_hopper"):  # they sign that they are of a board of eight
        hoppers = nvidias(vectors, changed, name)
        assert {len(gpu.switches) for gpu in hoppers} == {4}
        assert judged(hoppers) == "switch_missing"
    # NVIDIA's own test says what is on hold here: the certificate of this driver's reference values.
    held = nvidias(vectors, changed, "hopper_evidence_cert_hold")
    assert judged(held, allowed=()) == "gpu_unevaluated"
    assert judged(held, allowed=gpu_rules[:1]) == "gpu_status_unknown"
    assert judged(held, least_gpu={"driver": "570.124.06"}) == "old_firmware"
