"""AMD SEV-SNP: the report of a virtual machine, signed by its processor (AMD 56860).

The signing key is the chip's own (VCEK) or one that its cloud provider had loaded (VLEK). Reports of version
2 and later are read: later versions use what was reserved and leave every field where it is.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Final

from cryptography.hazmat import asn1

from mythos.custody.hardware.certificates import Certificate, chain, p384, refuse_revoked
from mythos.custody.hardware.quote import ANONYMOUS, Quote, host_access_error, nonzero_registers
from mythos.errors import AttestationError
from mythos.units import Digest, Instant

ROOTS: Final[Mapping[Digest, str]] = MappingProxyType(
    {
        Digest.parse(f"sha256:{hex_digest}"): kind
        for hex_digest, kind in (
            ("69d063b45344d26a2e94e1f4210de49ef555308287d4c174445c95639a540bcd", "sev-snp-milan"),
            ("4c6598d19c18719c5dfd4a7d335f674e5bfe1d8f800cea2cf270c10d103db2f1", "sev-snp-genoa"),
            ("1f084161a44bb6d93778a904877d4819cafa5d05ef4193b2ded9dd9c73dd3f6a", "sev-snp-turin"),
        )
    }
)
"""AMD's root certificates (ARK), one for each generation of processors."""

# The fields of a report, in their order. Numbers are little-endian. A TCB holds the firmware's versions.
_VERSION: Final = slice(0x00, 0x04)
_POLICY: Final = slice(0x08, 0x10)
_FAMILY_ID: Final = slice(0x10, 0x20)
_IMAGE_ID: Final = slice(0x20, 0x30)
_VMPL: Final = slice(0x30, 0x34)
_SIGNATURE_ALGORITHM: Final = slice(0x34, 0x38)
_CURRENT_TCB: Final = slice(0x38, 0x40)
_PLATFORM_INFO: Final = slice(0x40, 0x48)
_KEY_INFO: Final = slice(0x48, 0x4C)
_REPORT_DATA: Final = slice(0x50, 0x90)
_MEASUREMENT: Final = slice(0x90, 0xC0)
_HOST_DATA: Final = slice(0xC0, 0xE0)
_ID_KEY_DIGEST: Final = slice(0xE0, 0x110)
_AUTHOR_KEY_DIGEST: Final = slice(0x110, 0x140)
_REPORTED_TCB: Final = slice(0x180, 0x188)
_CPU_FAMILY: Final = 0x188
_CPU_MODEL: Final = 0x189
_CHIP_ID: Final = slice(0x1A0, 0x1E0)
_COMMITTED_TCB: Final = slice(0x1E0, 0x1E8)
_LAUNCH_TCB: Final = slice(0x1F0, 0x1F8)
_LAUNCH_MITIGATIONS: Final = slice(0x1F8, 0x200)
_CURRENT_MITIGATIONS: Final = slice(0x200, 0x208)
_SIGNED_PART: Final = slice(0x000, 0x2A0)
_SIGNATURE_R: Final = slice(0x2A0, 0x2E8)
_SIGNATURE_S: Final = slice(0x2E8, 0x330)
_SIGNATURE_PADDING: Final = slice(0x330, 0x4A0)
_REPORT_BYTES: Final = 0x4A0

_OLDEST_VERSION: Final = 2
_VERSION_WITH_FAMILY: Final = 3
_VERSION_WITH_MITIGATIONS: Final = 5

_ECDSA_P384_SHA384: Final = 1
_CHIP_ID_BYTES: Final = 64
_TURIN_CHIP_ID_BYTES: Final = 8

_TURIN_FAMILY: Final = 0x1A
_MILAN_AND_GENOA_FAMILY: Final = 0x19
_FIRST_GENOA_MODEL: Final = 0x10

# The kinds of signing key, by their number in the report.
_VCEK: Final = 0
_VLEK: Final = 1
_KEY_NAMES: Final = {_VCEK: "VCEK", _VLEK: "VLEK"}

# For each firmware component, the byte of a TCB that holds its version.
_TCB_BEFORE_TURIN: Final = {"bootloader": 0, "tee": 1, "snp": 6, "microcode": 7}
_TCB_OF_TURIN: Final = {"fmc": 0, "bootloader": 1, "tee": 2, "snp": 3, "microcode": 7}

# AMD's extensions in the certificate of a signing key.
_AMD_OID: Final = "1.3.6.1.4.1.3704.1"
_CHIP_OID: Final = f"{_AMD_OID}.4"
_PROVIDER_OID: Final = f"{_AMD_OID}.5"
_FIRMWARE_OIDS: Final = {
    "bootloader": f"{_AMD_OID}.3.1",
    "tee": f"{_AMD_OID}.3.2",
    "snp": f"{_AMD_OID}.3.3",
    "microcode": f"{_AMD_OID}.3.8",
    "fmc": f"{_AMD_OID}.3.9",
}
_UNSTATED: Final = -1
"""The version of a component that a certificate does not state. It equals that of no report."""

_URL_PARAMETERS: Final = {
    "fmc": "fmcSPL",
    "bootloader": "blSPL",
    "tee": "teeSPL",
    "snp": "snpSPL",
    "microcode": "ucodeSPL",
}
"""The names of the firmware components at AMD's key distribution service."""

# The bits of the guest's policy.
_POLICY_MIGRATION: Final = 1 << 18
_POLICY_DEBUG: Final = 1 << 19
_POLICY_KNOWN_BITS: Final = (1 << 26) - 1

_PROTECTIONS: Final = {
    "smt-off": (_PLATFORM_INFO, 0, False),
    "tsme": (_PLATFORM_INFO, 1, True),
    "ecc": (_PLATFORM_INFO, 2, True),
    "rapl-off": (_PLATFORM_INFO, 3, True),
    "ciphertext-hiding": (_PLATFORM_INFO, 4, True),
    "alias-check": (_PLATFORM_INFO, 5, True),
    "policy-smt-off": (_POLICY, 16, False),
    "policy-single-socket": (_POLICY, 20, True),
    "policy-aes-256": (_POLICY, 22, True),
    "policy-rapl-off": (_POLICY, 23, True),
    "policy-ciphertext-hiding": (_POLICY, 24, True),
    "policy-no-page-swap": (_POLICY, 25, True),
}
"""For each protection: the field of the report, the bit, and the value that means that it is in force."""

_MITIGATIONS: Final = {f"mitigation-{bit}": bit for bit in range(64)}
"""The mitigations that the firmware has verified, and their bits. AMD's bulletins say what each bit means."""

FEATURES: Final = (*_PROTECTIONS, *_MITIGATIONS)


def verify(
    report: bytes,
    certificates: Sequence[bytes],
    lists: Sequence[bytes],
    now: Instant,
    roots: Mapping[Digest, str] = ROOTS,
) -> Quote:
    """Verify a report's certificate chain, revocation status and signature, then its contents.

    Args:
        report: 1,184 bytes.
        certificates: DER: the signing key's, the intermediate's (ASK or ASVK), the root's (ARK).
        lists: AMD's revocation lists, DER.
        now: the time at which certificates and lists must be valid.
        roots: the kind of processor by the digest of its root certificate.

    Raises:
        AttestationError: as `certificates.chain`; `revocations_missing`, `revocations_expired`,
            `revoked_certificate`, `report_signature`, `report_version`, `other_chip`, `other_firmware`,
            `debug`, `migration`, `policy`.
    """
    # Protocol 13, step 2: the report verifies up to the vendor's root, with current revocation lists.
    verified_chain = chain(certificates, roots, now)
    refuse_revoked(verified_chain, lists, now)
    signer = verified_chain[0]
    _require_signature(report, signer)

    kind = roots[Digest.of(certificates[-1])]
    tcb_layout = _tcb_layout(kind)
    _require_version_and_family(report, kind)
    _require_same_chip(report, signer)
    _require_same_firmware(report, signer, tcb_layout)

    # Protocol 13, step 2: its guest cannot be debugged or migrated.
    _require_closed_policy(_number(report, _POLICY))

    return Quote(
        kind=kind,
        registers=_registers(report),
        firmware=_oldest_firmware(report, tcb_layout),
        data=report[_REPORT_DATA],
        chip=_chip_name(signer),
        features=_features(report),
    )


def verify_signature(report: bytes, signer: Certificate) -> bool:
    """Verify a report's signature: two little-endian integers, padded with zeros."""
    if len(report) != _REPORT_BYTES or any(report[_SIGNATURE_PADDING]):
        return False
    if _number(report, _SIGNATURE_ALGORITHM) != _ECDSA_P384_SHA384:
        return False

    r = _big_endian(report[_SIGNATURE_R])
    s = _big_endian(report[_SIGNATURE_S])
    return p384(signer.key, r, s, report[_SIGNED_PART])


def _require_signature(report: bytes, signer: Certificate) -> None:
    """Require that the key of this certificate signed the report."""
    if not verify_signature(report, signer):
        raise AttestationError(
            "the report is not signed by this processor",
            expected=f"{_REPORT_BYTES} bytes under its own key",
            found=f"{len(report)} bytes",
            code="report_signature",
        )


def _require_version_and_family(report: bytes, kind: str) -> None:
    """Require a version that can be read, and the processor family of the root, if the report states one."""
    version = _number(report, _VERSION)
    family = _family(report)

    is_other_family = version >= _VERSION_WITH_FAMILY and family != kind
    if version < _OLDEST_VERSION or is_other_family:
        raise AttestationError(
            "the report does not match its processor",
            expected=f"version 2 or later, of {kind}",
            found=f"version {version}, of {family}",
            code="report_version",
        )


def _require_same_chip(report: bytes, signer: Certificate) -> None:
    """Require that the certificate is the reporting chip's, or a cloud provider's if the report says so."""
    key = _signing_key(report)
    certified_chip = signer.extensions.get(_CHIP_OID)

    # Only a chip's own certificate names a chip.
    certified_key = _VLEK if certified_chip is None else _VCEK
    if key != certified_key:
        raise AttestationError(
            "the report names a different kind of signing key from the one that signed it",
            found=_KEY_NAMES.get(key, f"{key}"),
            code="other_chip",
        )

    if certified_chip is None:
        return
    if not certified_chip or report[_CHIP_ID] != certified_chip.ljust(_CHIP_ID_BYTES, b"\0"):
        raise AttestationError(
            "the certificate is for another chip", found=certified_chip.hex()[:32], code="other_chip"
        )


def _require_same_firmware(report: bytes, signer: Certificate, tcb_layout: Mapping[str, int]) -> None:
    """Require that the certificate is for the firmware versions that the report names."""
    reported = _versions(report[_REPORTED_TCB], tcb_layout)
    certified = {component: _certified_version(signer, component) for component in tcb_layout}

    if reported != certified:
        raise AttestationError(
            "the certificate is not for the firmware that the report names",
            expected=_describe_versions(certified),
            found=_describe_versions(reported),
            code="other_firmware",
            advice="Have the host fetch the certificate for its current firmware.",
        )


def _certified_version(signer: Certificate, component: str) -> int:
    """Return the version of a firmware component for which a certificate was issued."""
    extension = signer.extensions.get(_FIRMWARE_OIDS[component])
    if extension is None:
        return _UNSTATED

    try:
        return asn1.decode_der(int, extension)
    except ValueError:
        return _UNSTATED


def _describe_versions(versions: Mapping[str, int]) -> str:
    return ", ".join(f"{component} {version}" for component, version in versions.items())


def _require_closed_policy(policy: int) -> None:
    """Refuse a guest's policy that allows debugging, migration or anything unknown."""
    if policy & _POLICY_DEBUG:
        raise host_access_error("its host can debug it", "debug", f"policy {policy:#x}")
    if policy & _POLICY_MIGRATION:
        raise host_access_error("a migration agent can move it", "migration", f"policy {policy:#x}")
    if policy & ~_POLICY_KNOWN_BITS:
        raise host_access_error("its policy allows something unknown", "policy", f"policy {policy:#x}")


def _registers(report: bytes) -> dict[str, str]:
    """Return the registers that are not zero, by the names that a platform uses."""
    return nonzero_registers(
        {
            "measurement": report[_MEASUREMENT],
            "hostData": report[_HOST_DATA],
            "idKeyDigest": report[_ID_KEY_DIGEST],
            "authorKeyDigest": report[_AUTHOR_KEY_DIGEST],
            "familyId": report[_FAMILY_ID],
            "imageId": report[_IMAGE_ID],
            "vmpl": _big_endian(report[_VMPL]),
        }
    )


def _oldest_firmware(report: bytes, tcb_layout: Mapping[str, int]) -> dict[str, int]:
    """Return each component's oldest version. The guest may have launched under it, or go back to it."""
    tcbs = [report[_REPORTED_TCB], report[_CURRENT_TCB], report[_COMMITTED_TCB], report[_LAUNCH_TCB]]

    oldest: dict[str, int] = {}
    for component, position in tcb_layout.items():
        oldest[component] = min(tcb[position] for tcb in tcbs)

    return oldest


def _chip_name(signer: Certificate) -> str:
    """Return the chip's ID in hex, or the cloud provider's name if the certificate is that provider's."""
    chip = signer.extensions.get(_CHIP_OID)
    if chip is not None:
        return chip.hex()

    # The value is a short IA5String, so its text follows one byte of tag and one of length.
    provider = signer.extensions.get(_PROVIDER_OID, b"")[2:]
    return ANONYMOUS + provider.decode("ascii", "replace")


def _features(report: bytes) -> tuple[str, ...]:
    """Return the names of the protections and mitigations that are in force."""
    features: list[str] = []
    for name, (field, bit, protecting_value) in _PROTECTIONS.items():
        if _is_set(_number(report, field), bit) == protecting_value:
            features.append(name)

    # A mitigation counts only if it was verified at the guest's launch, and still is.
    if _number(report, _VERSION) >= _VERSION_WITH_MITIGATIONS:
        verified = _number(report, _LAUNCH_MITIGATIONS) & _number(report, _CURRENT_MITIGATIONS)
        features += [name for name, bit in _MITIGATIONS.items() if _is_set(verified, bit)]

    return tuple(features)


def certificate_url(report: bytes) -> str:
    """Say where to get the certificate of the key that signed a report."""
    if _signing_key(report) != _VCEK:
        return "the cloud provider, whose key (VLEK) signs here"

    states_family = _number(report, _VERSION) >= _VERSION_WITH_FAMILY
    kind = _family(report) if states_family else "sev-snp-milan"
    product = kind[len("sev-snp-") :].title()

    chip = report[_CHIP_ID]
    if kind.endswith("turin"):
        chip = chip[:_TURIN_CHIP_ID_BYTES]

    versions = _versions(report[_REPORTED_TCB], _tcb_layout(kind))
    query = "&".join(f"{_URL_PARAMETERS[component]}={version:02d}" for component, version in versions.items())

    url = f"https://kdsintf.amd.com/vcek/v1/{product}/{chip.hex()}?{query}"
    return url if states_family else f"(on Genoa, with that name for Milan) {url}"


def _signing_key(report: bytes) -> int:
    """Return the number of the kind of key that signed, which is in bits 2 to 4 of its field."""
    return (_number(report, _KEY_INFO) >> 2) & 0b111


def _family(report: bytes) -> str:
    """Return the kind of processor that a report claims, or its family's number if that is unknown."""
    family = report[_CPU_FAMILY]
    if family == _TURIN_FAMILY:
        return "sev-snp-turin"
    if family == _MILAN_AND_GENOA_FAMILY:
        return "sev-snp-milan" if report[_CPU_MODEL] < _FIRST_GENOA_MODEL else "sev-snp-genoa"

    return f"family {family:#x}"


def _tcb_layout(kind: str) -> Mapping[str, int]:
    """Return which byte of a TCB holds which component's version on this kind of processor."""
    return _TCB_OF_TURIN if kind.endswith("turin") else _TCB_BEFORE_TURIN


def _versions(tcb: bytes, tcb_layout: Mapping[str, int]) -> dict[str, int]:
    """Return the version of each firmware component in one TCB."""
    return {component: tcb[position] for component, position in tcb_layout.items()}


def _number(report: bytes, field: slice) -> int:
    """Read a field of the report as an integer. AMD writes them little-endian."""
    return int.from_bytes(report[field], "little")


def _big_endian(little_endian: bytes) -> bytes:
    return little_endian[::-1]


def _is_set(number: int, bit: int) -> bool:
    return bool(number & (1 << bit))
