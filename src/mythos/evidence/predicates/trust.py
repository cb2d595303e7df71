"""The predicate of the trust root, which says which keys may sign which statements."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass, field
from typing import ClassVar

from mythos.evidence.predicates.codec import Predicate, Record
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class LogIdentity(Record):
    """The log this trust root governs: its origin line and its verifier key."""

    origin: str
    key: str


@dataclass(frozen=True, slots=True)
class Role(Record):
    """`threshold` of `keys` (by `NAME+HASH`) together may make the statements named in `acts`."""

    threshold: int
    keys: tuple[str, ...]
    acts: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HpkeKey(Record):
    """A public key to which key shares are wrapped (RFC 9180); `public_key` is base64."""

    suite: str
    public_key: str


@dataclass(frozen=True, slots=True)
class TrustedKey(Record):
    """A signing key, the organisation responsible for it, and the HPKE key that its shares are wrapped to.

    `country` (ISO 3166-1 alpha-2) says where the hub with this key is.
    """

    vkey: str
    organisation: str
    hpke: HpkeKey | None
    country: str | None = None


@dataclass(frozen=True, slots=True)
class Host(Record):
    """A machine of an organisation: where the other parties reach it, and how they recognise it.

    Attributes:
        name: its DNS name in lower case, or its IP address.
        organisation: the organisation that runs it.
        issuer: the X.509 certificate (DER, in base64) that signs its TLS certificates.
        ports: the port of each service, by the name of the service's key. The log's service is `log`.
    """

    name: str
    organisation: str
    issuer: str
    ports: dict[str, int]


@dataclass(frozen=True, slots=True)
class Signed(Record):
    """A signature of an envelope: who, and the 64 bytes in base64."""

    keyid: str
    sig: str


@dataclass(frozen=True, slots=True)
class Notice(Record):
    """Proof that everybody could see a change for long enough before it came into force.

    The announcement is this same trust root without its notice, signed by `signatures`. It is at `index` in
    the log, and `hashes` is its inclusion proof for the cosigned checkpoint `since`. `until` is a later one.
    """

    signatures: tuple[Signed, ...]
    index: int
    hashes: tuple[str, ...]
    since: str
    until: str


@dataclass(frozen=True, slots=True)
class Inspection(Record):
    """A machine's location (`country`: ISO 3166-1 alpha-2), the organisation that inspected it, and when."""

    site: str
    country: str
    inspector: str
    date: str


@dataclass(frozen=True, slots=True)
class InspectedMachine(Record):
    """A machine of a platform: its processor, and the serial numbers of its GPUs and switches, in hex.

    `chip` is AMD's CHIP_ID or Intel's PPID, or `vlek:` and the name of the cloud provider whose key signs.
    Without an `inspection` the chip is known, but its location is not.
    """

    chip: str
    gpus: tuple[str, ...] = ()
    switches: tuple[str, ...] = ()
    inspection: Inspection | None = None


@dataclass(frozen=True, slots=True)
class DevicePin(Record):
    """The digest of what a GPU or a switch measures, and whether it was compared with NVIDIA's manifests."""

    digest: Digest
    compared: bool = False


@dataclass(frozen=True, slots=True)
class Pod(Record):
    """A confidential pod that may decrypt `hub`'s state.

    Attributes:
        init_data: the digest of its configuration. Under Kata, HOST_DATA or MRCONFIGID holds it.
        registers: for a guest that holds its configuration on its own verified disk, the registers that
            measure that disk, and `mrtd` if it was computed from the firmware. They then identify the pod.
    """

    init_data: Digest
    hub: str
    country: str
    containers: tuple[str, ...]
    recipe: Digest
    registers: dict[str, str] | None = field(default=None, hash=False)


@dataclass(frozen=True, slots=True)
class Platform(Record):
    """The machines that may decrypt weights after attestation. Grants refer to it by name.

    Attributes:
        kind: `sev-snp-milan`, `sev-snp-genoa`, `sev-snp-turin` or `tdx`.
        images: the allowed images, as measurement registers in hex. Omitted registers must be zero.
        least: the minimum version of each firmware component.
        gpus: the number of NVIDIA GPUs that must also be attested.
        tolerated: Intel firmware statuses that are accepted in addition to `UpToDate`.
        machines: the permitted machines. With None any machine is permitted, and the fields below do not
            apply.
        required: the protections that must be in force.
        least_gpu: the minimum `driver`, `bios` and `switchBios`.
        allowed: the accepted weaknesses, by name (`mythos.custody.hardware.platforms.WEAKNESSES`).
        pods: details of the images that are Confidential Containers pods.
        pins: what each GPU and switch may measure, by its serial number.
    """

    kind: str
    images: tuple[dict[str, str], ...]
    least: dict[str, int]
    gpus: int = 0
    tolerated: tuple[str, ...] = ()
    _: KW_ONLY
    machines: tuple[InspectedMachine, ...] | None = None
    required: tuple[str, ...] = ()
    least_gpu: dict[str, str] | None = None
    allowed: tuple[str, ...] = ()
    pods: tuple[Pod, ...] = ()
    pins: dict[str, tuple[DevicePin, ...]] | None = None


@dataclass(frozen=True, slots=True)
class TrustRoot(Predicate):
    """Roles, keys, organisations and witnesses, from here until the next version.

    Signed by the `root` role's threshold of the version before and of this one. `verifier` is the digest of
    the `mythos-verify.pyz` that the signers reviewed.

    Format 2 has `notice_seconds`, and its thresholds count organisations. An organisation's keys change only
    with its own signature or, if it is listed in `without`, after the notice period. `witness_organisations`
    maps each witness's key ID to its organisation. `platforms` defines, by name, the machines that may
    decrypt weights under grants that require attestation. `hosts` says where the parties' services listen.

    `veto` names the organisations that every grant needs, and that may revoke any grant.
    """

    NAME: ClassVar[str] = "trust-root"

    version: int
    issued_at: Instant
    log: LogIdentity
    roles: dict[str, Role]
    keys: dict[str, TrustedKey]
    witnesses: tuple[str, ...]
    verifier: Digest | None
    notice_seconds: int | None = None
    witness_organisations: dict[str, str] | None = None
    without: tuple[str, ...] = ()
    notice: Notice | None = None
    platforms: dict[str, Platform] | None = None
    hosts: tuple[Host, ...] = ()
    veto: tuple[str, ...] = ()

    def type_version(self) -> int:
        """Return the trust root's format, 1 or 2."""
        return 1 if self.notice_seconds is None else 2
