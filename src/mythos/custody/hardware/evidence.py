"""Attestation evidence: its format, its binding to a request, and its verification.

The processor's report carries 64 bytes that the machine chose: a digest of everything it says beside.

    about       the grant and the engine's key; for a renewal the lease that is to run on
    nonces      what each approver asked just now, so that no old report will do
    gpus        the reports of the graphics processors, so that those of another machine do not fit

A graphics processor's report answers a nonce made of `about` and `nonces`. `judge` verifies all of it against
one of the platforms that the trust root names (`mythos.evidence.predicates.Platform`).
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Protocol

from mythos.custody.hardware import nvidia, snp, tdx
from mythos.custody.hardware.quote import Quote
from mythos.errors import AttestationError
from mythos.evidence.note import decode64, encode64
from mythos.evidence.predicates import Platform
from mythos.evidence.predicates.codec import Record
from mythos.evidence.statement import Json, canonical, parse_canonical
from mythos.units import Digest, Instant

LIMIT: Final = 1 << 20
"""The size limit for evidence, large enough for eight GPUs and Intel's collateral."""

ON: Final = "on"
UP_TO_DATE: Final = "UpToDate"
_TDX: Final = "tdx"


@dataclass(frozen=True, slots=True)
class Gpu(Record):
    """A GPU's report and its certificates, in base64.

    `mode` is what the machine reads from it: whether it keeps its memory from the host. The processor's own
    report does not say that; the measured machine answers for it.
    """

    report: str
    certificates: tuple[str, ...]
    mode: str


@dataclass(frozen=True, slots=True)
class Evidence(Record):
    """The evidence that a machine sends, with binary parts in base64.

    Attributes:
        kind: `sev-snp` or `tdx`.
        report: of the processor.
        certificates: those that lead from it to its maker, DER, where the report does not hold them.
        revocations: the maker's lists, DER.
        collateral: Intel's statements about the platform; empty for others.
    """

    version: int
    kind: str
    nonces: tuple[str, ...]
    report: str
    certificates: tuple[str, ...]
    revocations: tuple[str, ...]
    collateral: str
    gpus: tuple[Gpu, ...]

    def to_bytes(self) -> bytes:
        """Canonical JSON."""
        return canonical(self.to_dict())


class Prover(Protocol):
    """A source of evidence, such as `machine.Machine`."""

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
    gpus: tuple[nvidia.Graphics, ...]


@dataclass(frozen=True, slots=True)
class Proven(Examined):
    """The platform that a machine was attested as."""

    platform: str


def release_about(grant: Digest, engine_key: str, nonce: str) -> Json:
    """Return the data that evidence for a release is bound to."""
    return {"act": "release", "grant": str(grant), "engineKey": engine_key, "nonce": nonce}


def renewal_about(grant: Digest, release_request: Digest, renewal: int) -> Json:
    """Return the data that evidence for a renewal is bound to; the request covers the engine's key."""
    return {"act": "renewal", "grant": str(grant), "releaseRequest": str(release_request), "renewal": renewal}


def gpu_nonce(about: Json, nonces: Sequence[str]) -> bytes:
    """Return the 32-byte nonce for a GPU report."""
    return hashlib.sha256(canonical({"about": about, "nonces": list(nonces)})).digest()


def report_data(about: Json, nonces: Sequence[str], gpus: Sequence[Gpu]) -> bytes:
    """The 64 bytes that the processor is to put into its report."""
    shown = [str(Digest.of(canonical(gpu.to_dict()))) for gpu in gpus]
    return hashlib.sha512(canonical({"about": about, "gpus": shown, "nonces": list(nonces)})).digest()


def read(data: bytes) -> Evidence:
    """Parse canonical evidence without verifying it.

    Raises:
        MalformedError: another form, or over `LIMIT` bytes.
    """
    return Evidence.from_dict(parse_canonical(data, LIMIT))


def quote_of(shown: Evidence, now: Instant, makers: Makers, lists: Sequence[bytes] = ()) -> Quote:
    """Verify and return the processor's quote; `lists` are additional revocation lists.

    Raises:
        AttestationError: as `snp.verify` and `tdx.verify`; `other_hardware` for a kind that is not known.
    """
    report = decode64(shown.report, what="the report")
    if shown.kind == _TDX:
        return tdx.verify(report, shown.collateral, now, makers.intel)
    if shown.kind != "sev-snp":
        raise AttestationError(
            "unknown kind of hardware",
            expected="sev-snp or tdx",
            found=shown.kind[:40],
            code="other_hardware",
        )
    certificates = [decode64(one, what="a certificate") for one in shown.certificates]
    sent = [decode64(one, what="a revocation list") for one in shown.revocations]
    return snp.verify(report, certificates, [*sent, *lists], now, makers.amd)


SHOW: Final[Json] = {"act": "show"}
"""The binding of evidence that is made for inspection. Such evidence cannot open weights."""


def examined(data: bytes, now: Instant, makers: Makers | None = None) -> Examined:
    """Verify evidence that was made for inspection (`SHOW`) rather than for a release.

    Raises:
        AttestationError: it is not genuine, or speaks of something else.
    """
    makers, shown = makers or Makers(), read(data)
    quote = quote_of(shown, now, makers)
    return Examined(Digest.of(data), quote, _check_binding(shown, quote, SHOW, now, makers))


def judge(
    data: bytes,
    about: Json,
    platforms: Mapping[str, Platform],
    now: Instant,
    *,
    asked: Callable[[str], bool],
    makers: Makers | None = None,
    lists: Sequence[bytes] = (),
) -> Proven:
    """Verify that evidence is fresh, is bound to `about`, and matches one of the platforms.

    Args:
        data: the evidence, as `Evidence.to_bytes`.
        about: what it has to speak of.
        platforms: those that will do, by name.
        now: when certificates and lists must hold.
        asked: whether a nonce is one that the judge gave out just now.
        makers: whose hardware counts.
        lists: revocation lists that the judge holds itself, DER.

    Raises:
        AttestationError: with a code for every reason.
    """
    makers, shown = makers or Makers(), read(data)
    if not any(map(asked, shown.nonces)):
        raise AttestationError(
            "the evidence does not contain a current nonce of this approver",
            found=f"{len(shown.nonces)} nonces",
            code="stale_nonce",
            advice="Ask the approver for a new nonce, and attest again.",
        )
    quote = quote_of(shown, now, makers, lists)
    gpus = _check_binding(shown, quote, about, now, makers)
    name = _platform(quote, platforms)
    if (gpu_count := len({gpu.processor for gpu in gpus})) < platforms[name].gpus:
        raise AttestationError(
            "too few GPUs are attested",
            expected=f"{platforms[name].gpus}",
            found=f"{gpu_count}",
            code="gpu_missing",
        )
    return Proven(Digest.of(data), quote, gpus, name)


def _check_binding(
    shown: Evidence, quote: Quote, about: Json, now: Instant, makers: Makers
) -> tuple[nvidia.Graphics, ...]:
    """Check that the report is bound to this request and to the GPU reports, and return the GPUs."""
    if quote.data != report_data(about, shown.nonces, shown.gpus):
        raise AttestationError(
            "the report is not bound to this engine, this grant and these nonces",
            found=quote.data.hex()[:32],
            code="report_data",
        )
    nonce = gpu_nonce(about, shown.nonces)
    return tuple(_graphics(gpu, nonce, now, makers) for gpu in shown.gpus)


def _graphics(gpu: Gpu, nonce: bytes, now: Instant, makers: Makers) -> nvidia.Graphics:
    if gpu.mode != ON:
        raise AttestationError(
            "a GPU does not protect its memory from the host",
            expected="confidential computing on",
            found=gpu.mode[:40],
            code="gpu_open",
        )
    certificates = [decode64(one, what="a certificate") for one in gpu.certificates]
    return nvidia.verify(decode64(gpu.report, what="a report"), certificates, nonce, now, roots=makers.nvidia)


def _platform(quote: Quote, platforms: Mapping[str, Platform]) -> str:
    """Return the first platform that a quote matches; if none does, report the last mismatch."""
    problem = AttestationError(
        "no platform of this kind may open these weights",
        expected=" or ".join(sorted({one.kind for one in platforms.values()}))
        or "a platform in the trust root",
        found=quote.kind,
        code="other_hardware",
    )
    for name, platform in platforms.items():
        if platform.kind != quote.kind:
            continue
        refused = _mismatch(quote, name, platform)
        if refused is None:
            return name
        problem = refused
    raise problem


def _mismatch(quote: Quote, name: str, platform: Platform) -> AttestationError | None:
    if dict(quote.registers) not in [dict(image) for image in platform.images]:
        return AttestationError(
            f"the measured image is not one that the trust root allows for {name!r}",
            expected=f"one of {len(platform.images)} images",
            found=", ".join(f"{register} {value[:16]}…" for register, value in quote.registers.items()),
            code="other_measurement",
            advice="Compare: mythos custody examine",
        )
    old = {part: quote.firmware.get(part, -1) for part in platform.least}
    if late := [part for part, least in platform.least.items() if old[part] < least]:
        return AttestationError(
            f"the firmware is older than the trust root allows for {name!r}",
            expected=", ".join(f"{part} {platform.least[part]}" for part in late),
            found=", ".join(f"{part} {old[part]}" for part in late),
            code="old_firmware",
            advice="Update the machine's firmware, and restart the virtual machine.",
        )
    if quote.verdict not in {"", UP_TO_DATE, *platform.tolerated}:
        return AttestationError(
            "the vendor rates this firmware as unsafe",
            expected=" or ".join((UP_TO_DATE, *platform.tolerated)),
            found=f"{quote.verdict} ({', '.join(quote.advisories) or 'no advisory'})",
            code="old_firmware",
        )
    return None


def encoded(parts: Sequence[bytes]) -> tuple[str, ...]:
    """Encode binary parts as base64."""
    return tuple(map(encode64, parts))
