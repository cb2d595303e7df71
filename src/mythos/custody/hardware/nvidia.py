"""NVIDIA Hopper: verify a GPU's signed report (the SPDM 1.1 GET_MEASUREMENTS request and response).

Checked are the chain up to NVIDIA's root, the signature, the nonce, and that the certificate is of the
firmware that reports. What the processor measured is NOT EVALUATED: no reference values are held. Nor is it
asked whether NVIDIA revoked the certificates (it answers that online alone).
"""

from __future__ import annotations

import struct
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

from mythos.custody.hardware.certificates import chain, p384
from mythos.errors import AttestationError
from mythos.units import Digest, Instant

ROOTS: Final = frozenset(
    {Digest.parse("sha256:102bf659d5419614c9d8e6aecebc80454eb26b1df6a769ac720b9a690b167b48")}
)
"""NVIDIA Device Identity CA."""

NOT_EVALUATED: Final = "not evaluated"

_REQUEST: Final = 37
_NONCE: Final = slice(4, 36)
_SIGNATURE: Final = 96
_IDENTITY: Final = "2.23.133.5.4.1"
"""TCG DICE TcbInfo: the digest of the firmware that a certificate is for."""
_FIRMWARE: Final = 20
_DRIVER: Final = 3
_BIOS: Final = 6


@dataclass(frozen=True, slots=True)
class Graphics:
    """The contents of a verified report: driver version, video BIOS version and GPU identity."""

    driver: str
    bios: str
    processor: Digest
    measurements: str = NOT_EVALUATED


def verify(
    report: bytes,
    certificates: Sequence[bytes],
    nonce: bytes,
    now: Instant,
    roots: Collection[Digest] = ROOTS,
) -> Graphics:
    """Verify a report.

    Args:
        report: the request, the answer to it, its signature.
        certificates: DER, the one that signs reports first.
        nonce: 32 bytes that the report must answer.
        now: when the certificates must be valid.
        roots: digests of the root certificates that count.

    Raises:
        AttestationError: as `certificates.chain`; `gpu_signature`, `gpu_nonce`, `gpu_firmware`.
    """
    validated = chain(certificates, roots, now)
    try:
        start = _REQUEST + 8 + int.from_bytes(report[_REQUEST + 5 : _REQUEST + 8], "little") + 32
        (length,) = struct.unpack_from("<H", report, start)
    except struct.error as error:
        raise _refused("the GPU's report is truncated", f"{len(report)} bytes") from error
    end = start + 2 + length
    signature, rest = report[end : end + _SIGNATURE], report[end + _SIGNATURE :]
    if any(rest) or not p384(validated[0].key, signature[:48], signature[48:], report[:end]):
        raise _refused("the report is not signed by this GPU", f"{len(report)} bytes")
    if report[_NONCE] != nonce:
        raise AttestationError(
            "the GPU's report contains another nonce",
            expected=nonce.hex(),
            found=report[_NONCE].hex(),
            code="gpu_nonce",
        )
    facts = _facts(report[start + 2 : end])
    firmware = facts.get(_FIRMWARE, b"")
    if len(firmware) != 48 or firmware not in validated[0].extensions.get(_IDENTITY, b""):
        raise AttestationError(
            "the certificate is not for the firmware that the GPU runs",
            found=firmware.hex()[:32],
            code="gpu_firmware",
        )
    bios = facts.get(_BIOS, b"").ljust(5, b"\0")
    return Graphics(
        driver=facts.get(_DRIVER, b"").rstrip(b"\0").decode("ascii", "replace"),
        bios=(bios[3::-1] + bios[4:5]).hex("."),
        processor=Digest.of(validated[1].subject),
    )


def _facts(data: bytes) -> dict[int, bytes]:
    """The fields beside the measurements, by their number."""
    fields: dict[int, bytes] = {}
    at = 0
    while at + 4 <= len(data):
        kind, length = struct.unpack_from("<HH", data, at)
        fields[kind] = data[at + 4 : at + 4 + length]
        at += 4 + length
    return fields


def _refused(message: str, found: str) -> AttestationError:
    return AttestationError(message, found=found, code="gpu_signature")
