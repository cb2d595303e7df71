"""Intel TDX: verify a virtual machine's quote (version 4 or 5) against Intel's collateral at a given time.

`dcap-qvl` verifies the signatures, the collateral and Intel's verdict on the firmware. This module first
checks the chain inside the quote, so that a revocation gets its own error code. It also requires the unsigned
parts (padding, line ends) to be in canonical form.
"""

from __future__ import annotations

import json
import re
import ssl
import struct
from collections.abc import Mapping
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos._base.extras import install_command
from mythos.custody.hardware.certificates import blocks, chain, refuse_revoked
from mythos.custody.hardware.quote import Quote, host_access_error, nonzero_registers
from mythos.errors import AttestationError, MachineError
from mythos.units import Digest, Instant

ROOT: Final = Digest.parse("sha256:44a0196b2b99f889b8e149e95b807a350e7424964399e885a7cbb8ccfab674d3")
"""Intel's root certificate."""

# The lengths in bytes of a quote's fixed parts.
_HEADER_BYTES: Final = 48
_VERSION_4_BODY_BYTES: Final = 584
_SIGNATURE_AND_KEY_BYTES: Final = 128
_ENCLAVE_REPORT_AND_SIGNATURE_BYTES: Final = 448

# The fields that say how much follows them.
_SHORT_LENGTH: Final = struct.Struct("<H")
_LENGTH: Final = struct.Struct("<I")
_TYPE_AND_LENGTH: Final = struct.Struct("<HI")

# The types of certification data.
_PCK_CHAIN_TYPE: Final = 5
_ENCLAVE_REPORT_TYPE: Final = 6

_TDX_TEE_TYPE: Final = 0x81

_REGISTERS: Final = {
    "mr_td": "mrtd",
    "rt_mr0": "rtmr0",
    "rt_mr1": "rtmr1",
    "rt_mr2": "rtmr2",
    "rt_mr3": "rtmr3",
    "mr_config_id": "mrConfigId",
    "mr_owner": "mrOwner",
    "mr_owner_config": "mrOwnerConfig",
    "mr_service_td": "mrServiceTd",
    "mr_signer_seam": "mrSignerSeam",
    "seam_attributes": "seamAttributes",
}
"""The names that a platform gives the registers, by the library's names."""

_FIRMWARE_COMPONENTS: Final = ("module", "moduleMajor", "microcode")
"""The versions in the first bytes of TEE_TCB_SVN."""

# The bits of a machine's attributes.
_DEBUG: Final = 0xFF
_MIGRATION: Final = 1 << 29
_SEPT_VE_DISABLE: Final = 1 << 28
"""Without this attribute the host can make the machine fault at an address of its choice."""
_PROCESSOR_FEATURES: Final = 1 << 27 | 1 << 30 | 1 << 31 | 1 << 63  # LASS, PKS, KL and PERFMON
_KNOWN_ATTRIBUTES: Final = _SEPT_VE_DISABLE | _PROCESSOR_FEATURES

_CERTIFICATE: Final = re.compile(rb"-----BEGIN CERTIFICATE-----\n.+?\n-----END CERTIFICATE-----\n", re.DOTALL)

_ISSUER_CHAINS: Final = ("tcb_info_issuer_chain", "qe_identity_issuer_chain")

_CODES: Final = (
    ("Debug mode", "debug"),
    ("migration", "migration"),
    ("service TD", "migration"),
    ("SEPT_VE_DISABLE", "policy"),
    ("Reserved bits", "policy"),
    ("expired", "collateral_expired"),
    ("is in the future", "collateral_expired"),
    ("Revoked", "revoked_certificate"),
    ("No matching TCB", "other_firmware"),
    ("mismatch", "other_firmware"),
    ("TCB", "collateral"),
    ("QE Identity", "collateral"),
    ("qe_identity", "collateral"),
    ("tcb_info", "collateral"),
)
"""Error codes by a phrase in the library's message; the default is `quote_signature`."""


def verify(quote: bytes, collateral: str, now: Instant, root: bytes | None = None) -> Quote:
    """Verify a quote and return its contents.

    Args:
        quote: as the machine's firmware gave it.
        collateral: Intel's statements about the platform, as JSON (`dcap_qvl.QuoteCollateralV3`).
        now: the time at which certificates and collateral must be valid.
        root: a root certificate to use instead of Intel's, in DER; for tests.

    Raises:
        AttestationError: as `certificates.chain` and `refuse_revoked`; `quote_signature`, `collateral`,
            `collateral_expired`, `other_firmware`, `debug`, `migration`, `policy`.
        MachineError: the library is not installed.
    """
    try:
        import dcap_qvl
    except ImportError as error:
        raise MachineError(
            "Intel TDX quotes cannot be verified by this installation",
            expected="dcap-qvl",
            advice=f"Install it: {install_command('attestation')}",
        ) from error

    # Protocol 13, step 2: the quote verifies up to the vendor's root, with current revocation lists.
    root_digest = ROOT if root is None else Digest.of(root)
    verified_chain = chain(certificates(quote), {root_digest}, now)

    try:
        parsed_collateral = dcap_qvl.QuoteCollateralV3.from_json(_unambiguous(collateral))
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise _refused("Intel's collateral cannot be read", "collateral", str(error)) from error

    # Both the root and the intermediate issue a list.
    lists = [der for der in (parsed_collateral.root_ca_crl, parsed_collateral.pck_crl) if der]
    refuse_revoked(verified_chain, lists, now, needed=2)

    seconds = now.micros // 1_000_000
    try:
        verifier = dcap_qvl.QuoteVerifier(root)
        policy = dcap_qvl.QuotePolicy.claims_only(seconds)
        claims = verifier.verify_with_policy(quote, parsed_collateral, seconds, policy)
    except ValueError as error:
        raise _refused("the quote is invalid", _code_for(str(error)), str(error)) from error

    return _to_quote(strict_json.loads(claims.to_json()))


def _unambiguous(collateral: str) -> str:
    """Rewrite collateral so that the library relies on the very certificates that `signers` returns.

    The library would prefer a chip's chain in the collateral to the quote's, and reads PEM more leniently.
    """
    document = strict_json.loads(collateral)
    document.pop("pck_certificate_chain", None)

    for name in _ISSUER_CHAINS:
        document[name] = "".join(map(ssl.DER_cert_to_PEM_cert, blocks(document[name].encode())))

    return json.dumps(document)


def signers(quote: bytes, collateral: str) -> list[bytes]:
    """Return what a verified quote rests on, in DER: its chain, and the certificates of the collateral."""
    document = strict_json.loads(collateral)

    relied_on = certificates(quote)
    for name in _ISSUER_CHAINS:
        relied_on += blocks(document[name].encode())[:1]

    return relied_on


def _code_for(library_message: str) -> str:
    """Return the error code for the library's reason to refuse a quote."""
    for phrase, code in _CODES:
        if phrase in library_message:
            return code

    return "quote_signature"


def _to_quote(claims: Mapping[str, Any]) -> Quote:
    """Check the claims of a verified quote, as the library returns them, and convert them."""
    tee_type = claims["header"]["tee_type"]
    if tee_type != _TDX_TEE_TYPE:
        raise _refused("not an Intel TDX quote", "quote_signature", f"{tee_type}")

    # The library puts the report under one key, which names its version.
    versioned_report = next(iter(claims["report"].values()))
    report = _flat(versioned_report)

    # Protocol 13, step 2: its guest cannot be debugged or migrated.
    attributes = int.from_bytes(bytes.fromhex(report["td_attributes"]), "little")
    _require_closed_attributes(attributes)

    firmware = _oldest_firmware(report)
    firmware["evaluation"] = claims["tcb"]["eval_data_number"]

    registers = {name: bytes.fromhex(report[field]) for field, name in _REGISTERS.items() if field in report}
    chip_certificate = claims["platform"]["pck"]
    is_smt_off = chip_certificate["smt_enabled"] == "False"

    return Quote(
        kind="tdx",
        registers=nonzero_registers(registers),
        firmware=firmware,
        data=bytes.fromhex(report["report_data"]),
        verdict=claims["tcb"]["status"],
        advisories=tuple(claims["tcb"]["advisory_ids"]),
        chip=bytes(chip_certificate["ppid"]).hex(),
        features=("smt-off",) if is_smt_off else (),
    )


def _require_closed_attributes(attributes: int) -> None:
    """Refuse a machine whose attributes allow debugging, migration or anything unknown."""
    if attributes & _DEBUG:
        raise host_access_error("its host can debug it", "debug", f"attributes {attributes:#x}")
    if attributes & _MIGRATION:
        raise host_access_error("it can be migrated", "migration", f"attributes {attributes:#x}")
    if attributes & ~_KNOWN_ATTRIBUTES or not attributes & _SEPT_VE_DISABLE:
        raise host_access_error("its attributes allow something unknown", "policy", f"{attributes:#x}")


def _oldest_firmware(report: Mapping[str, str]) -> dict[str, int]:
    """Return each component's version at the guest's launch or now, whichever is older."""
    launch_versions = bytes.fromhex(report["tee_tcb_svn"])
    current_versions = bytes.fromhex(report.get("tee_tcb_svn2", report["tee_tcb_svn"]))

    return {
        component: min(at_launch, current)
        for component, at_launch, current in zip(
            _FIRMWARE_COMPONENTS, launch_versions, current_versions, strict=False
        )
    }


def _flat(report: Mapping[str, Any]) -> dict[str, str]:
    """Flatten a report's fields; newer versions nest the older ones under `base`."""
    fields: dict[str, str] = {}
    for name, value in report.items():
        if isinstance(value, Mapping):
            fields |= _flat(cast("Mapping[str, Any]", value))
        elif isinstance(value, str):
            fields[name] = value
    return fields


def certificates(quote: bytes) -> list[bytes]:
    """Return a quote's certificate chain (DER), checking that the unsigned parts are canonical."""
    try:
        pem, is_framed_exactly = _find_chain(quote)
        chain_der = [ssl.PEM_cert_to_DER_cert(block.decode("ascii")) for block in _CERTIFICATE.findall(pem)]
        canonical_pem = "".join(ssl.DER_cert_to_PEM_cert(der) for der in chain_der).encode()
    except (struct.error, ValueError) as error:
        raise _refused("not a quote of version 4 or 5", "quote_signature", quote[:4].hex()) from error

    if not is_framed_exactly or pem not in {canonical_pem, canonical_pem + b"\0"}:
        raise _refused("the quote is not in canonical form", "quote_signature", f"{len(quote)} bytes")

    return chain_der


def _find_chain(quote: bytes) -> tuple[bytes, bool]:
    """Return the PEM text of a quote's chain, and whether all types, lengths and padding around it are right.

    After the quote's header and body come these parts. All of them end at the same place:

        signature data        length | the quote's signature and key | certification data of type 6
        type 6                type, length | the quoting enclave's report and its signature
                              | length, authentication data | certification data of type 5
        type 5                type, length | the chain
    """
    position = _end_of_body(quote)
    (signature_data_length,) = _LENGTH.unpack_from(quote, position)
    position += _LENGTH.size
    end = position + signature_data_length

    position += _SIGNATURE_AND_KEY_BYTES
    outer_type, outer_length = _TYPE_AND_LENGTH.unpack_from(quote, position)
    position += _TYPE_AND_LENGTH.size
    is_outer_exact = outer_type == _ENCLAVE_REPORT_TYPE and position + outer_length == end

    position += _ENCLAVE_REPORT_AND_SIGNATURE_BYTES
    (authentication_length,) = _SHORT_LENGTH.unpack_from(quote, position)
    position += _SHORT_LENGTH.size + authentication_length

    inner_type, inner_length = _TYPE_AND_LENGTH.unpack_from(quote, position)
    position += _TYPE_AND_LENGTH.size
    pem = quote[position:end]
    is_inner_exact = inner_type == _PCK_CHAIN_TYPE and inner_length == len(pem)

    is_padding_zero = not any(quote[end:])
    return pem, is_outer_exact and is_inner_exact and is_padding_zero


def _end_of_body(quote: bytes) -> int:
    """Return where a quote's body ends. Version 4 has a fixed length, and version 5 states it."""
    version = int.from_bytes(quote[:2], "little")
    if version == 4:
        return _HEADER_BYTES + _VERSION_4_BODY_BYTES

    if version == 5:
        _, body_length = _TYPE_AND_LENGTH.unpack_from(quote, _HEADER_BYTES)
        return _HEADER_BYTES + _TYPE_AND_LENGTH.size + body_length

    raise ValueError(f"version {version}")


def _refused(message: str, code: str, found: str) -> AttestationError:
    return AttestationError(message, found=found[:300], code=code)
