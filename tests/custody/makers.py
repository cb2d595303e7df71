"""Hardware of our own making: processors whose maker's keys the tests hold, so that they can say anything.

Their reports have the real layout, under roots that only a test believes. What real processors say is in
the vectors that `make vectors` downloads.
"""

from __future__ import annotations

import hashlib
import json
import struct
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509 import ocsp

from mythos.custody.hardware import Makers
from mythos.custody.hardware.evidence import Evidence, GpuEvidence, encoded, gpu_nonce, report_data
from mythos.evidence.canonical_json import Json
from mythos.evidence.note import encode64
from mythos.evidence.predicates import Platform
from mythos.units import Digest, Instant

NOW = datetime(2026, 6, 12, 12, tzinfo=UTC)
AMD = "1.3.6.1.4.1.3704.1."
INTEL = "1.2.840.113741.1.13.1"
FWID = bytes(range(48))
Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


def der(tag: int, *parts: bytes) -> bytes:
    body = b"".join(parts)
    size = bytes([len(body)]) if len(body) < 128 else b"\x82" + struct.pack(">H", len(body))
    return bytes([tag]) + size + body


def number(value: int, tag: int = 2) -> bytes:
    return der(tag, value.to_bytes(value.bit_length() // 8 + 1, "big"))


def oid(dotted: str) -> bytes:
    first, second, *rest = map(int, dotted.split("."))
    out = bytearray([first * 40 + second])
    for part in rest:
        groups = [part & 0x7F]
        while part := part >> 7:
            groups.append(part & 0x7F | 0x80)
        out += bytes(reversed(groups))
    return der(6, bytes(out))


@dataclass
class Issuer:
    """A certificate and its private key."""

    key: Any
    certificate: x509.Certificate

    @property
    def der(self) -> bytes:
        return self.certificate.public_bytes(Encoding.DER)

    @property
    def pem(self) -> str:
        return self.certificate.public_bytes(Encoding.PEM).decode()

    def issue(
        self, name: str, key: Key, *, authority: bool = False, extensions: dict[str, bytes] | None = None,
        days: int = 3650,
    ) -> Issuer:  # fmt: skip
        return issue(name, key, self, authority=authority, extensions=extensions, days=days)

    def revoke(self, *revoked: Issuer, until: datetime = NOW + timedelta(days=365)) -> bytes:
        made = x509.CertificateRevocationListBuilder().issuer_name(self.certificate.subject)
        made = made.last_update(NOW - timedelta(days=1)).next_update(until)
        made = made.add_extension(x509.CRLNumber(1), critical=False)
        made = made.add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(self.key.public_key()), critical=False
        )
        for one in revoked:
            entry = x509.RevokedCertificateBuilder().serial_number(one.certificate.serial_number)
            made = made.add_revoked_certificate(entry.revocation_date(NOW - timedelta(days=1)).build())
        return _signed(made, self.key).public_bytes(Encoding.DER)


def issue(
    name: str, key: Key, above: Issuer | None, *, authority: bool, extensions: dict[str, bytes] | None,
    days: int = 3650,
) -> Issuer:  # fmt: skip
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    made = x509.CertificateBuilder().subject_name(subject).public_key(key.public_key())
    made = made.issuer_name(above.certificate.subject if above else subject)
    made = made.serial_number(int.from_bytes(hashlib.sha256(name.encode()).digest()[:8], "big") >> 1)
    made = made.not_valid_before(NOW - timedelta(days=400)).not_valid_after(NOW + timedelta(days=days))
    if authority:
        made = made.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        usage = dict.fromkeys(
            ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement",
             "encipher_only", "decipher_only"), False,
        )  # fmt: skip
        made = made.add_extension(x509.KeyUsage(key_cert_sign=True, crl_sign=True, **usage), critical=True)
    for dotted, value in (extensions or {}).items():
        made = made.add_extension(
            x509.UnrecognizedExtension(x509.ObjectIdentifier(dotted), value), critical=False
        )
    return Issuer(key, _signed(made, above.key if above else key))


def _signed(made: Any, key: Key) -> Any:
    if isinstance(key, rsa.RSAPrivateKey):
        return made.sign(key, hashes.SHA384(), rsa_padding=padding.PSS(padding.MGF1(hashes.SHA384()), 48))
    return made.sign(key, hashes.SHA256() if key.key_size == 256 else hashes.SHA384())


@cache
def rsa_key(_name: str) -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


def numbers(key: ec.EllipticCurvePrivateKey, data: bytes, order: Any = "big") -> tuple[bytes, bytes]:
    size = key.key_size // 8
    digest = hashes.SHA384() if size == 48 else hashes.SHA256()
    r, s = decode_dss_signature(key.sign(data, ec.ECDSA(digest)))
    return r.to_bytes(size, order), s.to_bytes(size, order)


PLACES = {
    "sev-snp-milan": {"bootloader": 0, "tee": 1, "snp": 6, "microcode": 7},
    "sev-snp-genoa": {"bootloader": 0, "tee": 1, "snp": 6, "microcode": 7},
    "sev-snp-turin": {"fmc": 0, "bootloader": 1, "tee": 2, "snp": 3, "microcode": 7},
}
SPL = {"bootloader": 1, "tee": 2, "snp": 3, "microcode": 8, "fmc": 9}
CPUID = {"sev-snp-milan": (0x19, 0x01), "sev-snp-genoa": (0x19, 0x11), "sev-snp-turin": (0x1A, 0x02)}
FIRMWARE = {"fmc": 1, "bootloader": 9, "tee": 0, "snp": 23, "microcode": 84}
IMAGE = {"measurement": "ab" * 48}


@dataclass
class Amd:
    """A processor of AMD's, of any generation, whose report says what a test wants."""

    kind: str = "sev-snp-genoa"
    loaded: bool = False
    """Whether the cloud provider's key (VLEK) signs instead of the chip's (VCEK)."""
    firmware: dict[str, int] = field(default_factory=lambda: dict(FIRMWARE))

    def __post_init__(self) -> None:
        self.root = issue(f"ARK-{self.kind}", rsa_key("ark"), None, authority=True, extensions=None)
        name = "SEV-VLEK" if self.loaded else "SEV"
        self.above = self.root.issue(f"{name}-{self.kind}", rsa_key("ask"), authority=True)
        self.chip = hashlib.sha512(self.kind.encode()).digest()
        if self.kind.endswith("turin"):
            self.chip = self.chip[:8] + bytes(56)
        stated = {f"{AMD}3.{SPL[part]}": number(self.firmware[part]) for part in PLACES[self.kind]}
        stated |= {f"{AMD}5": der(22, b"cloud")} if self.loaded else {f"{AMD}4": self.chip.rstrip(b"\0")}
        self.signer = self.above.issue("SEV-VCEK", ec.generate_private_key(ec.SECP384R1()), extensions=stated)
        self.lists = [self.root.revoke()]

    @property
    def certificates(self) -> list[bytes]:
        return [self.signer.der, self.above.der, self.root.der]

    def report(self, data: bytes, version: int = 3, policy: int = 0x30000, **fields: Any) -> bytes:
        out = bytearray(0x4A0)
        tcb = bytearray(8)
        for part, at in PLACES[self.kind].items():
            tcb[at] = self.firmware[part]
        struct.pack_into("<IIQ", out, 0, version, 0, policy)
        struct.pack_into("<I", out, 0x34, 1)
        struct.pack_into("<I", out, 0x48, self.loaded << 2)
        for name, at in {"platform": 0x40, "launch_mitigations": 0x1F8, "mitigations": 0x200}.items():
            struct.pack_into("<Q", out, at, fields.get(name, 1 if name == "platform" else 0))
        out[0x50:0x90] = data
        for name, at in {"measurement": 0x90, "host_data": 0xC0, "id_key": 0xE0}.items():
            value = fields.get(name, bytes.fromhex(IMAGE["measurement"]) if name == "measurement" else b"")
            out[at : at + len(value)] = value
        for name, at in {"reported": 0x180, "current": 0x38, "committed": 0x1E0, "launch": 0x1F0}.items():
            out[at : at + 8] = fields.get(name, tcb)
        if version > 2:
            out[0x188:0x18A] = bytes(fields.get("cpuid", CPUID[self.kind]))
        out[0x1A0:0x1E0] = fields.get("chip", self.chip)
        order = fields.get("order", "little")
        r, s = numbers(self.signer.key, bytes(out[:0x2A0]), order)
        out[0x2A0:0x2D0], out[0x2E8:0x318] = r, s
        return bytes(out)

    def platform(self, **changes: Any) -> Platform:
        least = {part: self.firmware[part] for part in PLACES[self.kind]}
        return Platform(**({"kind": self.kind, "images": (IMAGE,), "least": least} | changes))  # type: ignore[arg-type]


TD_IMAGE = {"mrtd": "01" * 48, "rtmr0": "02" * 48, "rtmr1": "03" * 48, "rtmr2": "04" * 48}


class Intel:
    """A processor of Intel's, its quoting enclave, and what Intel publishes about them."""

    def __init__(self) -> None:
        key = lambda: ec.generate_private_key(ec.SECP256R1())  # noqa: E731
        self.root = issue("Intel SGX Root CA", key(), None, authority=True, extensions=None)
        self.above = self.root.issue("Intel SGX PCK Platform CA", key(), authority=True)
        svns = [der(48, oid(f"{INTEL}.2.{at}"), number(2)) for at in range(1, 17)]
        svns += [
            der(48, oid(f"{INTEL}.2.17"), number(11)),
            der(48, oid(f"{INTEL}.2.18"), der(4, bytes([2] * 16))),
        ]
        told = der(
            48,
            der(48, oid(f"{INTEL}.1"), der(4, bytes(16))),
            der(48, oid(f"{INTEL}.2"), der(48, *svns)),
            der(48, oid(f"{INTEL}.3"), der(4, bytes(2))),
            der(48, oid(f"{INTEL}.4"), der(4, bytes.fromhex("90c06f000000"))),
            der(48, oid(f"{INTEL}.5"), number(0, 10)),
        )
        self.signer = self.above.issue("Intel SGX PCK Certificate", key(), extensions={INTEL: told})
        self.publisher = self.root.issue("Intel SGX TCB Signing", key())
        self.quoting = key()

    def collateral(
        self, *, issued: datetime = NOW - timedelta(days=2), verdict: str = "UpToDate", **changes: Any
    ) -> str:
        """Intel's statements, valid for thirty days from `issued`."""
        times = {
            "issueDate": issued.strftime("%Y-%m-%dT%H:%M:%SZ"),
            "nextUpdate": (issued + timedelta(days=30)).strftime("%Y-%m-%dT%H:%M:%SZ"),
        }
        level = {
            "tcb": {"sgxtcbcomponents": [{"svn": 2}] * 16, "pcesvn": 11, "tdxtcbcomponents": [{"svn": 3}] + [{"svn": 0}] * 15},
            "tcbDate": "2026-01-01T00:00:00Z", "tcbStatus": verdict,
        }  # fmt: skip
        info = {
            "id": "TDX", "version": 3, **times, "fmspc": "90C06F000000", "pceId": "0000", "tcbType": 0,
            "tcbEvaluationDataNumber": 18,
            "tdxModule": {"mrsigner": "00" * 48, "attributes": "00" * 8, "attributesMask": "FF" * 8},
            "tcbLevels": [level],
        }  # fmt: skip
        enclave = {
            "id": "TD_QE", "version": 2, **times, "tcbEvaluationDataNumber": 18, "miscselect": "00000000",
            "miscselectMask": "FFFFFFFF", "attributes": "11" + "00" * 15, "attributesMask": "FB" + "FF" * 7 + "00" * 8,
            "mrsigner": "DC" * 32, "isvprodid": 2,
            "tcbLevels": [{"tcb": {"isvsvn": 4}, "tcbDate": "2026-01-01T00:00:00Z", "tcbStatus": "UpToDate"}],
        }  # fmt: skip
        texts = [json.dumps(told, separators=(",", ":")) for told in (info, enclave)]
        signatures = [b"".join(numbers(self.publisher.key, text.encode())).hex() for text in texts]
        made = {
            "pck_crl_issuer_chain": self.above.pem + self.root.pem,
            "root_ca_crl": self.root.revoke().hex(), "pck_crl": self.above.revoke().hex(),
            "tcb_info_issuer_chain": self.publisher.pem + self.root.pem, "tcb_info": texts[0],
            "tcb_info_signature": signatures[0], "qe_identity_issuer_chain": self.publisher.pem + self.root.pem,
            "qe_identity": texts[1], "qe_identity_signature": signatures[1],
        }  # fmt: skip
        return json.dumps(made | changes)

    def quote(self, data: bytes, version: int = 4, attributes: int = 1 << 28, **registers: str) -> bytes:
        held = TD_IMAGE | registers
        at = lambda name: bytes.fromhex(held.get(name, "00" * 48))  # noqa: E731
        body = bytes([3]) + bytes(15) + bytes(48 + 48 + 8) + struct.pack("<Q", attributes) + bytes(8)
        body += b"".join(
            map(at, ("mrtd", "mrConfigId", "mrOwner", "mrOwnerConfig", "rtmr0", "rtmr1", "rtmr2", "rtmr3"))
        )
        body += data
        vendor = bytes.fromhex("939a7233f79c4ca9940a0db3957f0607")
        head = struct.pack("<HHIHH", version, 2, 0x81, 0, 0) + vendor + bytes(20)
        if version == 5:
            body += bytes([3]) + bytes(15) + at("mrServiceTd")
            head += struct.pack("<HI", 3, len(body))
        public = self.quoting.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)[1:]
        extra = bytes(32)
        enclave = bytearray(384)
        enclave[48] = 0x11
        enclave[128:160] = bytes([0xDC] * 32)
        struct.pack_into("<HH", enclave, 256, 2, 4)
        enclave[320:352] = hashlib.sha256(public + extra).digest()
        chain = (self.signer.pem + self.above.pem + self.root.pem).encode()
        inner = bytes(enclave) + b"".join(numbers(self.signer.key, bytes(enclave)))
        inner += struct.pack("<H", len(extra)) + extra + struct.pack("<HI", 5, len(chain)) + chain
        signed = (
            b"".join(numbers(self.quoting, head + body)) + public + struct.pack("<HI", 6, len(inner)) + inner
        )
        return head + body + struct.pack("<I", len(signed)) + signed

    def platform(self, **changes: Any) -> Platform:
        return Platform(
            **({"kind": "tdx", "images": (TD_IMAGE,), "least": {"evaluation": 18, "module": 3}} | changes)
        )  # type: ignore[arg-type]


class Nvidia:
    """A GPU or a switch of NVIDIA's; `facts` are further fields of its report, by their number."""

    root = issue(
        "NVIDIA Device Identity CA",
        ec.generate_private_key(ec.SECP384R1()),
        None,
        authority=True,
        extensions=None,
    )

    def __init__(self, name: str = "GH100 1", facts: dict[int, bytes] | None = None) -> None:
        self.facts = facts or {}
        key = lambda: ec.generate_private_key(ec.SECP384R1())  # noqa: E731
        self.device = self.root.issue(name, key(), authority=True)
        self.signer = self.device.issue(
            f"{name} LF", key(), extensions={"2.23.133.5.4.1": der(48, der(4, FWID))}
        )

    def report(self, nonce: bytes, firmware: bytes = FWID) -> bytes:
        usual = {3: b"580.95.05\0", 6: bytes.fromhex("007400961a000000"), 20: firmware}
        fields = ({} if 26 in self.facts else usual) | self.facts
        facts = b"".join(struct.pack("<HH", kind, len(value)) + value for kind, value in fields.items())
        measured = bytes(64)
        said = b"\x11\xe0\x01\xff" + nonce + b"\0" + b"\x11\x60\0\0\x40" + len(measured).to_bytes(3, "little")
        said += measured + bytes(32) + struct.pack("<H", len(facts)) + facts
        return said + b"".join(numbers(self.signer.key, said))

    @property
    def serial(self) -> str:
        return f"{self.device.certificate.serial_number:x}"

    def status(self, reason=None, *, by=None, since=NOW, days=1, said=None) -> bytes:
        """An OCSP response about this chip: good, or revoked for a reason."""
        by = by or self.root
        said = said or (ocsp.OCSPCertStatus.REVOKED if reason else ocsp.OCSPCertStatus.GOOD)
        made = ocsp.OCSPResponseBuilder().add_response(
            self.device.certificate, self.root.certificate, hashes.SHA384(), said, since,
            since + timedelta(days=days), since if reason else None, reason,
        )  # fmt: skip
        made = made.responder_id(ocsp.OCSPResponderEncoding.HASH, by.certificate).certificates(
            [by.certificate]
        )
        return made.sign(by.key, hashes.SHA384()).public_bytes(Encoding.DER)

    def shown(self, nonce: bytes, mode: str = "on", **changes: Any) -> GpuEvidence:
        certificates = [self.signer.der, self.device.der, self.root.der]
        return GpuEvidence(encode64(self.report(nonce, **changes)), encoded(certificates), mode)


@cache
def board(name: str = "a") -> tuple[Nvidia, ...]:
    """Eight Hoppers in Protected PCIe mode, then their four switches."""
    switches = [f"switch{name}{n}".encode() for n in range(4)]
    links = b"".join(switch[::-1] * 4 for switch in switches) + bytes(16)
    wired = b"".join(f"hopper{name}{n}".encode() for n in range(8)) + bytes(16)
    return (
        *(Nvidia(f"GH100 {name}{n}", {22: links, 36: b"\2\0"}) for n in range(8)),
        *(Nvidia(f"LS_10 {switch}", {6: b"96.10.55.00.01", 22: switch, 26: wired}) for switch in switches),
    )


@dataclass
class Guest:
    """A virtual machine on such hardware: stands for `hardware.machine.Machine`."""

    processor: Amd | Intel
    graphics: Sequence[Nvidia] = ()
    says: dict[str, Any] = field(default_factory=dict[str, Any])
    """What its report says besides the usual."""

    def prove(
        self, about: Json, nonces: Sequence[str], *, gpus: bool = True, now: Instant | None = None
    ) -> bytes:
        shown = [one.shown(gpu_nonce(about, nonces)) for one in self.graphics] if gpus else []
        return self.evidence(report_data(about, nonces, shown), nonces, shown).to_bytes()

    def evidence(self, data: bytes, nonces: Sequence[str], gpus: Sequence[GpuEvidence] = ()) -> Evidence:
        amd = self.processor if isinstance(self.processor, Amd) else None
        report = amd.report(data, **self.says) if amd else self.processor.quote(data, **self.says)  # type: ignore[union-attr]
        return Evidence(
            version=1, kind="sev-snp" if amd else "tdx", nonces=tuple(nonces), report=encode64(report),
            certificates=encoded(amd.certificates) if amd else (),
            revocations=encoded(amd.lists) if amd else (),
            collateral="" if amd else self.processor.collateral(), gpus=tuple(gpus),  # type: ignore[union-attr]
        )  # fmt: skip

    @property
    def makers(self) -> Makers:
        """Believes the makers of this guest's hardware, and no real one."""
        amd = (
            {Digest.of(self.processor.root.der): self.processor.kind}
            if isinstance(self.processor, Amd)
            else {}
        )
        intel = self.processor.root.der if isinstance(self.processor, Intel) else None
        return Makers(amd, intel, frozenset({Digest.of(Nvidia.root.der)}))
