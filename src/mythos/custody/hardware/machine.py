"""Collect attestation reports from this machine's processor and GPUs.

    configfs-tsm        /sys/kernel/config/tsm/report, of Linux 6.7 or newer: AMD SEV-SNP and Intel TDX
    /dev/sev-guest      AMD SEV-SNP, of Linux 5.19 or newer
    NVML, NSCQ          NVIDIA's own libraries, for GPUs and for their switches

The vendors' files are read from a folder: certificates and revocation lists (PEM or DER, under any name),
Intel's `collateral.json` and NVIDIA's responses `*.ocsp`. Certificates that the host's firmware returns with
the report are used too. A report without the vendors' files is called bare.
"""

from __future__ import annotations

import ctypes
import fcntl
import itertools
import os
import secrets
import struct
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from cryptography import x509

from mythos._base.extras import install_command
from mythos._base.files import locked_folder
from mythos.custody.hardware import nscq, snp
from mythos.custody.hardware.certificates import blocks, chain
from mythos.custody.hardware.evidence import (
    ON,
    PROTECTED_PCIE,
    Evidence,
    GpuEvidence,
    Makers,
    encoded,
    gpu_nonce,
    report_data,
)
from mythos.custody.hardware.evidence import read as read_evidence
from mythos.errors import AttestationError, InputError, MachineError
from mythos.evidence.canonical_json import Json
from mythos.evidence.hardware_kinds import SEV_SNP, TDX
from mythos.evidence.note import decode64, encode64
from mythos.units import Digest, Instant

COLLATERAL: Final = "collateral.json"
PUBLISHED: Final = "hardware.evidence"
"""Complete evidence of this machine. It carries all the vendors' files into a guest as one download."""
ENTRY: Final = "mythos"
"""The configfs entry that root creates and chowns to the hub's user. A new entry's files belong to root."""
_PROVIDERS: Final = {"sev_guest": SEV_SNP, "tdx_guest": TDX}
_TABLE: Final = struct.Struct("<16sII")

_GET_REPORT: Final = 0xC0205302
"""SNP_GET_EXT_REPORT of linux/sev-guest.h: _IOWR('S', 2, struct snp_guest_request_ioctl)."""
_REQUEST: Final = struct.Struct("<64sI28sQI4x")
_CALL: Final = struct.Struct("<B7xQQQ")
_ANSWER: Final = 4000
_REPORT: Final = 32
_CERTIFICATES: Final = 1 << 14
"""The largest buffer that the driver accepts, a multiple of the page size."""


@dataclass(frozen=True, slots=True)
class LocalProver:
    """Collects evidence from the local hardware.

    Attributes:
        files: the folder with the vendors' certificates, revocation lists and collateral.
        reports: the kernel's configfs folder for reports.
        device: the device that older kernels provide instead.
        makers: the trusted vendor roots.
    """

    files: Path
    reports: Path = Path("/sys/kernel/config/tsm/report")
    device: Path = Path("/dev/sev-guest")
    makers: Makers = field(default_factory=Makers)

    def prove(self, about: Json, nonces: Sequence[str], *, gpus: bool, now: Instant) -> bytes:
        """Return evidence bound to `about` and the approvers' nonces.

        Args:
            about: the data to bind it to (`mythos.custody.messages.release_about` or `renewal_about`).
            nonces: one from each approver that will verify it.
            gpus: whether to include reports from the GPUs.
            now: when certificates must be valid.

        Raises:
            MachineError: there is no such hardware, it gives no report, or a file is missing.
        """
        report = self.report(about, nonces, gpus=gpus)
        return VendorFiles.read(self.files).complete(report, self.makers, now).to_bytes()

    def report(self, about: Json, nonces: Sequence[str], *, gpus: bool) -> Evidence:
        """Return the bare report: evidence with only those of the vendors' files that the hardware gave.

        Raises:
            MachineError: there is no such hardware, or it gives no report.
        """
        nonce = gpu_nonce(about, nonces)
        devices = _graphics(nonce) if gpus else []
        if any(gpu.mode == PROTECTED_PCIE for gpu in devices):
            devices += nscq.switches(nonce)

        kind, report, table = self._report(report_data(about, nonces, devices))
        certificates, lists = read_certificates(_table(table) if kind == SEV_SNP else ())
        return Evidence(
            version=1,
            kind=kind,
            nonces=tuple(nonces),
            report=encode64(report),
            certificates=encoded(certificates),
            revocations=encoded(lists),
            collateral="",
            gpus=tuple(devices),
        )

    def probe(self) -> str:
        """Have the processor make a report, and return its kind.

        Raises:
            MachineError: there is no such processor, or it gives this user no report.
        """
        return self._report(bytes(64))[0]

    def _report(self, data: bytes) -> tuple[str, bytes, bytes]:
        """Return the processor's kind, its report over these 64 bytes, and the host's certificate table."""
        failures: list[Exception] = []
        if self.reports.is_dir():
            try:
                return self._configfs_report(data)
            except OSError as error:
                failures.append(error)
        if self.device.exists():
            try:
                return SEV_SNP, *self._device_report(data)
            except (OSError, struct.error) as error:
                failures.append(error)
        if not failures:
            raise MachineError(
                "this machine has no attestation hardware",
                expected=f"{self.reports} or {self.device}",
                code="no_hardware",
                advice="Run the hub in a confidential machine, or have it granted as --software-only.",
            )
        entry = self.reports / ENTRY
        rights = f"As root: mkdir {entry} && chown -R USER {entry}; or give USER {self.device}."
        raise MachineError(
            "could not get an attestation report from the processor",
            found="; ".join(map(str, failures)),
            advice=rights if any(isinstance(error, PermissionError) for error in failures) else "",
        ) from failures[0]

    def _configfs_report(self, data: bytes) -> tuple[str, bytes, bytes]:
        """Have the kernel make a report (Documentation/ABI/testing/configfs-tsm-report)."""
        with self._entry() as entry:
            # Under a secure VM service module (SVSM), the kernel refuses the default privilege level, 0.
            floor = entry / "privlevel_floor"
            if floor.exists() and int(floor.read_text()):
                (entry / "privlevel").write_bytes(floor.read_bytes())

            begun = int((entry / "generation").read_text())
            (entry / "inblob").write_bytes(data)
            report = (entry / "outblob").read_bytes()
            provider = (entry / "provider").read_text().strip()
            extra = entry / "auxblob"
            table = extra.read_bytes() if extra.exists() else b""
            if int((entry / "generation").read_text()) != begun + 1:
                raise OSError("another process requested a report at the same time")

        if provider not in _PROVIDERS:
            raise OSError(f"a report by {provider!r}")

        if not report:
            raise MachineError(
                "the kernel returned an empty attestation report",
                found="no bytes, as when the host's quote generation service is not connected",
                advice="On the host, start Intel's quote generation service (qgsd), and give QEMU its "
                "address in the option quote-generation-socket.",
            )

        return _PROVIDERS[provider], report, table

    @contextmanager
    def _entry(self) -> Generator[Path]:
        """Lock the configfs entry that root prepared. If there is none, create a temporary entry."""
        if (entry := self.reports / ENTRY).is_dir():
            with locked_folder(entry):
                yield entry
            return
        entry = self.reports / f"{ENTRY}-{secrets.token_hex(8)}"
        entry.mkdir()
        try:
            yield entry
        finally:
            entry.rmdir()

    def _device_report(self, data: bytes) -> tuple[bytes, bytes]:
        """Ask the firmware through /dev/sev-guest."""
        certificates = ctypes.create_string_buffer(_CERTIFICATES)
        answer = ctypes.create_string_buffer(_ANSWER)
        request = ctypes.create_string_buffer(
            _REQUEST.pack(data, 0, b"", ctypes.addressof(certificates), _CERTIFICATES), _REQUEST.size
        )
        call = bytearray(_CALL.pack(1, ctypes.addressof(request), ctypes.addressof(answer), 0))
        descriptor = os.open(self.device, os.O_RDWR | os.O_CLOEXEC)
        try:
            fcntl.ioctl(descriptor, _GET_REPORT, call, True)
        finally:
            os.close(descriptor)
        status, size = struct.unpack_from("<II", answer.raw)
        if status:
            raise OSError(f"the firmware answered {status:#x}")
        return answer.raw[_REPORT : _REPORT + size], certificates.raw


@dataclass(frozen=True, slots=True)
class SavedReport(LocalProver):
    """Completes the bare report that another machine made for inspection, instead of asking the hardware."""

    saved: Evidence = field(kw_only=True)

    def report(self, about: Json, nonces: Sequence[str], *, gpus: bool) -> Evidence:  # noqa: ARG002
        """Return the saved report without the collateral and OCSP responses that it may have had."""
        if gpus and not self.saved.gpus:
            raise InputError("the report includes no GPU", advice="Save the pod's /evidence?gpus instead.")
        return replace(self.saved, collateral="", statuses=())


@dataclass(frozen=True, slots=True)
class VendorFiles:
    """What the vendors publish about a machine: certificates, revocation lists and OCSP responses in DER.

    Attributes:
        place: where they came from, for messages.
    """

    place: str
    certificates: Sequence[bytes]
    lists: Sequence[bytes]
    collateral: str
    statuses: Sequence[bytes]

    @classmethod
    def read(cls, folder: Path) -> VendorFiles:
        """Read a folder's files, or else those inside its file `PUBLISHED`, if it has no others."""
        paths = sorted(folder.iterdir()) if folder.is_dir() else []
        paths = [path for path in paths if not _is_unfinished(path) and path.is_file()]
        if paths == [folder / PUBLISHED]:
            return cls.of(read_evidence(paths[0].read_bytes()))

        certificates, lists = read_certificates(path.read_bytes() for path in paths if path.suffix != ".ocsp")
        statuses = [path.read_bytes() for path in paths if path.suffix == ".ocsp"]
        collateral = (folder / COLLATERAL).read_bytes() if folder / COLLATERAL in paths else b""
        return cls(str(folder), certificates, lists, collateral.decode(errors="replace"), statuses)

    @classmethod
    def of(cls, evidence: Evidence) -> VendorFiles:
        """Take the files out of complete evidence. Nothing is verified."""
        return cls(
            PUBLISHED,
            _decoded(evidence.certificates),
            _decoded(evidence.revocations),
            evidence.collateral,
            _decoded(evidence.statuses),
        )

    def complete(self, report: Evidence, makers: Makers, now: Instant) -> Evidence:
        """Add to a bare report the files that verifying it needs.

        Raises:
            MachineError: one of them is missing.
        """
        report = replace(report, statuses=encoded(self.statuses) if report.gpus else ())
        if report.kind == SEV_SNP:
            lists = dict.fromkeys([*self.lists, *_decoded(report.revocations)])
            certificates = self._chain_for(report, makers, now)
            return replace(report, certificates=encoded(certificates), revocations=encoded([*lists]))

        if not self.collateral:
            raise MachineError(
                f"no {self.place}/{COLLATERAL}",
                expected="Intel's collateral for this platform",
                advice="docs/operator/remote-attestation.md says how to get them.",
            )
        return replace(report, collateral=self.collateral)

    def _chain_for(self, evidence: Evidence, makers: Makers, now: Instant) -> list[bytes]:
        """Return the certificate chain from a report of AMD's to its vendor, in order."""
        report = decode64(evidence.report, what="the report")
        certificates = dict.fromkeys([*self.certificates, *_decoded(evidence.certificates)])
        roots = [certificate for certificate in certificates if Digest.of(certificate) in makers.amd]
        others = [certificate for certificate in certificates if certificate not in roots]

        for root, (above, leaf) in itertools.product(roots, itertools.permutations(others, 2)):
            with suppress(AttestationError):
                signer = chain([leaf, above, root], makers.amd, now)[0]
                if snp.verify_signature(report, signer):
                    return [leaf, above, root]

        raise MachineError(
            "there is no certificate chain from this processor to AMD",
            expected=f"its own, ASK, ARK in {self.place}",
            found=f"{len(certificates)} certificates, {len(roots)} of them AMD's root",
            advice=f"Fetch the processor's certificate from {snp.certificate_url(report)}, and the others as "
            "docs/operator/remote-attestation.md describes.",
        )


def _is_unfinished(path: Path) -> bool:
    """Whether `write_atomic` is still writing this file, which will then vanish."""
    return path.name.startswith(".") and path.suffix == ".tmp"


def _decoded(texts: Iterable[str]) -> list[bytes]:
    return [decode64(text, what="a vendor's file") for text in texts]


def read_certificates(files: Iterable[bytes]) -> tuple[list[bytes], list[bytes]]:
    """Every certificate and every revocation list (DER) in files of DER or PEM."""
    certificates: list[bytes] = []
    lists: list[bytes] = []
    for data in files:
        for block in blocks(data):
            try:
                x509.load_der_x509_crl(block)
            except ValueError:
                certificates.append(block)
            else:
                lists.append(block)
    return list(dict.fromkeys(certificates)), list(dict.fromkeys(lists))


def _table(data: bytes) -> Iterator[bytes]:
    """Parse the certificate table that comes with a report (AMD 56421): offsets, then contents."""
    for place in range(0, len(data) - _TABLE.size + 1, _TABLE.size):
        name, at, length = _TABLE.unpack_from(data, place)
        if not any(name):
            return
        yield data[at : at + length]


def _graphics(nonce: bytes) -> list[GpuEvidence]:
    """Collect a report from every NVIDIA GPU; it is empty for a GPU that does not protect its memory."""
    try:
        import pynvml
    except ImportError as error:
        raise MachineError(
            "no GPU can be attested on this machine",
            expected="nvidia-ml-py",
            advice=f"Install it: {install_command('attestation')}",
        ) from error
    library: Any = pynvml
    try:
        library.nvmlInit()
        try:
            mode = _mode(library)
            every = map(library.nvmlDeviceGetHandleByIndex, range(library.nvmlDeviceGetCount()))
            return [_gpu(library, device, nonce, mode) for device in every]
        finally:
            library.nvmlShutdown()
    except library.NVMLError as error:
        raise MachineError("could not get an attestation report from a GPU", found=str(error)) from error


def _mode(library: Any) -> str:
    state = library.nvmlSystemGetConfComputeState()
    if state.devToolsMode != library.NVML_CC_SYSTEM_DEVTOOLS_MODE_OFF:
        return "devtools"
    if state.ccFeature == library.NVML_CC_SYSTEM_FEATURE_ENABLED:
        return ON
    # In Protected PCIe mode (eight Hopper GPUs together), the state above says that the feature is off.
    settings = library.c_nvmlSystemConfComputeSettings_v1_t()
    try:
        library.nvmlSystemGetConfComputeSettings(ctypes.byref(settings))
    except library.NVMLError:  # a driver from before that mode
        return "off"
    return (
        PROTECTED_PCIE if settings.multiGpuMode == library.NVML_CC_SYSTEM_MULTIGPU_PROTECTED_PCIE else "off"
    )


def _gpu(library: Any, device: Any, nonce: bytes, mode: str) -> GpuEvidence:
    if mode not in {ON, PROTECTED_PCIE}:
        return GpuEvidence("", (), mode)
    attestation = library.nvmlDeviceGetConfComputeGpuAttestationReport(device, nonce)
    certificate_info = library.nvmlDeviceGetConfComputeGpuCertificate(device)
    report = bytes(attestation.attestationReport[: attestation.attestationReportSize])
    text = bytes(certificate_info.attestationCertChain[: certificate_info.attestationCertChainSize])
    return GpuEvidence(encode64(report), encoded(blocks(text)), mode)
