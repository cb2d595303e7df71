"""Attestation evidence: its format, its binding to a request, and its verification.

The processor's report carries 64 bytes that the machine chose: a digest of these other parts of the evidence:

    about       the grant and the engine's key; for a renewal, the lease that is to be extended
    nonces      a fresh challenge from each approver, so that an old report cannot be replayed
    gpus        the GPUs' reports, so that those of another machine cannot be substituted

A GPU's report contains a nonce derived from `about` and `nonces`. `judge` verifies all of it against
one of the platforms that the trust root names (`mythos.evidence.predicates.Platform`).
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Protocol

from mythos.custody.hardware import nvidia, ocsp, snp, tdx
from mythos.custody.hardware.certificates import refuse_listed
from mythos.custody.hardware.platforms import match
from mythos.custody.hardware.quote import Quote
from mythos.custody.messages import LIMIT
from mythos.errors import AttestationError, MalformedError
from mythos.evidence.canonical_json import Json, canonical, parse_canonical
from mythos.evidence.hardware_kinds import SEV_SNP, TDX
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import Platform
from mythos.evidence.predicates.codec import Record
from mythos.units import Digest, Instant

ON: Final = "on"
PROTECTED_PCIE: Final = "protected-pcie"


@dataclass(frozen=True, slots=True)
class GpuEvidence(Record):
    """A GPU's or a switch's report and its certificates, in base64.

    `mode` is the device's confidential computing mode, as the attested guest read it. Older drivers do not
    sign the mode in the device's own report, so it rests on the guest's attestation.
    """

    report: str
    certificates: tuple[str, ...]
    mode: str


@dataclass(frozen=True, slots=True)
class Evidence(Record):
    """The evidence that a machine sends, with binary parts in base64.

    Attributes:
        kind: `sev-snp` or `tdx`.
        report: the processor's attestation report.
        certificates: the chain from the processor to its vendor, DER, unless the report contains it.
        revocations: the vendor's certificate revocation lists, DER.
        collateral: Intel's statements about the platform; empty for others.
        gpus: the GPUs, then their switches.
        statuses: NVIDIA's OCSP responses about their certificates, DER.
    """

    version: int
    kind: str
    nonces: tuple[str, ...]
    report: str
    certificates: tuple[str, ...]
    revocations: tuple[str, ...]
    collateral: str
    gpus: tuple[GpuEvidence, ...]
    statuses: tuple[str, ...] = ()

    def to_bytes(self) -> bytes:
        """Return the canonical JSON that a machine sends."""
        return canonical(self.to_dict())


class Prover(Protocol):
    """A source of evidence, such as `machine.LocalProver`."""

    def prove(self, about: Json, nonces: Sequence[str], *, gpus: bool, now: Instant) -> bytes:
        """Return evidence bound to `about` and the approvers' nonces, optionally with GPU reports."""
        ...


@dataclass(frozen=True, slots=True)
class Makers:
    """The trusted vendor roots. Tests substitute their own."""

    amd: Mapping[Digest, str] = field(default_factory=lambda: snp.ROOTS)
    intel: bytes | None = None
    nvidia: Collection[Digest] = nvidia.ROOTS


@dataclass(frozen=True, slots=True)
class Examined:
    """The contents of authentic evidence, not checked for freshness."""

    evidence: Digest
    quote: Quote
    gpus: tuple[nvidia.GpuReport, ...]
    switches: tuple[nvidia.GpuReport, ...] = field(default=(), kw_only=True)


@dataclass(frozen=True, slots=True)
class Proven(Examined):
    """The platform that a machine was attested as."""

    platform: str


def front_about(grant: Digest, certificate: bytes) -> Json:
    """Return the data that evidence for a tenant is bound to; the certificate (DER) holds the TLS key."""
    return {"act": "front", "grant": str(grant), "tlsCertificate": str(Digest.of(certificate))}


def gpu_nonce(about: Json, nonces: Sequence[str]) -> bytes:
    """Return the 32-byte nonce for a GPU report."""
    return hashlib.sha256(canonical({"about": about, "nonces": list(nonces)})).digest()


def report_data(about: Json, nonces: Sequence[str], gpus: Sequence[GpuEvidence]) -> bytes:
    """Return the 64 bytes that the processor is to put into its report."""
    gpu_digests = [str(Digest.of(canonical(gpu.to_dict()))) for gpu in gpus]
    bound_data = canonical({"about": about, "gpus": gpu_digests, "nonces": list(nonces)})
    return hashlib.sha512(bound_data).digest()


def read(data: bytes) -> Evidence:
    """Parse canonical evidence without verifying it.

    Raises:
        MalformedError: another form, or over `LIMIT` bytes.
    """
    return Evidence.from_dict(parse_canonical(data, LIMIT))


def quote_of(evidence: Evidence, now: Instant, makers: Makers, lists: Sequence[bytes] = ()) -> Quote:
    """Verify and return the processor's quote; `lists` are the verifier's own revocation lists.

    Raises:
        AttestationError: as `snp.verify` and `tdx.verify`; `other_hardware` for a kind that is not known.
    """
    report = decode64(evidence.report, what="the report")

    if evidence.kind == TDX:
        quote = tdx.verify(report, evidence.collateral, now, makers.intel)
        if lists:
            refuse_listed(tdx.signers(report, evidence.collateral), lists, now)
        return quote

    if evidence.kind == SEV_SNP:
        certificates = [decode64(text, what="a certificate") for text in evidence.certificates]
        sent_lists = [decode64(text, what="a revocation list") for text in evidence.revocations]
        quote = snp.verify(report, certificates, [*sent_lists, *lists], now, makers.amd)
        refuse_listed(certificates, lists, now)
        return quote

    raise AttestationError(
        "unknown kind of hardware", expected="sev-snp or tdx", found=evidence.kind[:40], code="other_hardware"
    )


SHOW: Final[Json] = {"act": "show"}
"""The binding of evidence that is made for inspection. Such evidence cannot open weights."""


def examined(data: bytes, now: Instant, makers: Makers | None = None) -> Examined:
    """Verify evidence that was made for inspection (`SHOW`) rather than for a release.

    Raises:
        AttestationError: it is not genuine, or is bound to something else.
    """
    makers = makers or Makers()
    evidence = read(data)

    quote = quote_of(evidence, now, makers)
    _require_binding(quote, evidence, SHOW)
    devices = _verify_devices(evidence, SHOW, now, makers)

    gpus, switches = _split_devices(devices)
    return Examined(Digest.of(data), quote, gpus, switches=switches)


def judge(
    data: bytes,
    about: Json,
    platforms: Mapping[str, Platform],
    now: Instant,
    *,
    asked: Callable[[str], bool],
    makers: Makers | None = None,
    lists: Sequence[bytes] = (),
    statuses: Sequence[bytes] = (),
    countries: Collection[str] = (),
) -> Proven:
    """Verify that evidence is fresh, is bound to `about`, and matches one of the platforms.

    Args:
        data: the evidence, as `Evidence.to_bytes`.
        about: the data that the evidence must be bound to.
        platforms: the acceptable platforms, by name.
        now: the time at which certificates and revocation lists must be valid.
        asked: tells whether the caller issued a nonce recently.
        makers: the trusted vendor roots.
        lists: the caller's own revocation lists, DER.
        statuses: the caller's own OCSP responses, DER.
        countries: where an inspected machine may be located.

    Raises:
        AttestationError: with a code for every reason.
    """
    makers = makers or Makers()
    evidence = read(data)

    # Protocol 13, step 1: one of the nonces is a current nonce of this service.
    if not any(asked(nonce) for nonce in evidence.nonces):
        raise AttestationError(
            "the evidence does not contain a current nonce of this approver",
            found=f"{len(evidence.nonces)} nonces",
            code="stale_nonce",
            advice="Ask the approver for a new nonce, and attest again.",
        )

    # Protocol 13, step 2: the report verifies up to the vendor's root, and its guest is closed to the host.
    quote = quote_of(evidence, now, makers, lists)

    # Protocol 13, step 3: the report's user data binds it to the request, the nonces and the GPUs' reports.
    _require_binding(quote, evidence, about)

    # Protocol 13, step 4: each GPU report verifies up to NVIDIA's root, and has the right nonce.
    devices = _verify_devices(evidence, about, now, makers, statuses)
    for gpu in evidence.gpus:
        refuse_listed(_certificates_of(gpu), lists, now)

    # Protocol 13, step 5: the machine matches one of the platforms.
    platform = match(quote, devices, platforms, countries)

    gpus, switches = _split_devices(devices)
    return Proven(Digest.of(data), quote, gpus, platform, switches=switches)


def _require_binding(quote: Quote, evidence: Evidence, about: Json) -> None:
    """Require that the processor's report covers `about`, and the nonces and GPU reports of the evidence."""
    if quote.data != report_data(about, evidence.nonces, evidence.gpus):
        raise AttestationError(
            "the report is not bound to this engine, this grant and these nonces",
            found=quote.data.hex()[:32],
            code="report_data",
        )


def _verify_devices(
    evidence: Evidence, about: Json, now: Instant, makers: Makers, own_statuses: Sequence[bytes] = ()
) -> list[nvidia.GpuReport]:
    """Verify the report of each GPU and switch, with the host's OCSP responses and the verifier's own."""
    if len(evidence.statuses) > ocsp.MAX_RESPONSES:
        raise MalformedError(
            "the evidence has too many OCSP responses",
            expected=f"at most {ocsp.MAX_RESPONSES}",
            advice="Delete the hub's *.ocsp files of GPUs that it no longer has.",
        )

    nonce = gpu_nonce(about, evidence.nonces)
    sent_statuses = [decode64(text, what="an OCSP response") for text in evidence.statuses]
    statuses = [*sent_statuses, *own_statuses]

    return [_verify_device(gpu, nonce, now, makers, statuses) for gpu in evidence.gpus]


def _verify_device(
    gpu: GpuEvidence, nonce: bytes, now: Instant, makers: Makers, statuses: Sequence[bytes]
) -> nvidia.GpuReport:
    """Verify that one GPU or switch is in a confidential mode, and verify its report."""
    if gpu.mode not in {ON, PROTECTED_PCIE}:
        raise AttestationError(
            "a GPU or a switch does not protect its memory from the host",
            expected="confidential computing on",
            found=gpu.mode[:40],
            code="gpu_open",
        )

    report = decode64(gpu.report, what="a report")
    device = nvidia.verify(report, _certificates_of(gpu), nonce, now, makers.nvidia, statuses)

    # Older drivers do not sign the mode; then the mode that the attested guest reported is used.
    return replace(device, protected_pcie=device.protected_pcie or gpu.mode == PROTECTED_PCIE)


def _certificates_of(gpu: GpuEvidence) -> list[bytes]:
    return [decode64(text, what="a certificate") for text in gpu.certificates]


def _split_devices(
    devices: Sequence[nvidia.GpuReport],
) -> tuple[tuple[nvidia.GpuReport, ...], tuple[nvidia.GpuReport, ...]]:
    """Return the GPUs and the switches."""
    gpus = tuple(device for device in devices if not device.is_switch)
    switches = tuple(device for device in devices if device.is_switch)
    return gpus, switches


def encoded(parts: Sequence[bytes]) -> tuple[str, ...]:
    """Encode binary parts as base64."""
    return tuple(map(encode64, parts))
