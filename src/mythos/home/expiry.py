"""Find when the certificates and the hardware makers' files of a data directory expire."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

from cryptography import x509
from cryptography.x509 import ocsp
from cryptography.x509.oid import NameOID

from mythos._base import strict_json
from mythos.home.layout import Home
from mythos.home.peers import find_peers
from mythos.home.self_check import disk_error
from mythos.units import Instant

CERTIFICATE: Final = "certificate"
MAKERS_FILE: Final = "makers-file"
OCSP_RESPONSE: Final = "ocsp-response"

NOTICE: Final = {
    CERTIFICATE: timedelta(days=30),
    MAKERS_FILE: timedelta(days=7),
    OCSP_RESPONSE: timedelta(hours=6),
}
"""How long before its end each kind of file is warned of. The shipped alert rules have the same times."""

_FETCH_AGAIN: Final = (
    "After that this hub's attestation fails. Fetch the file again from the hardware's maker."
)


@dataclass(frozen=True, slots=True)
class Expiry:
    """Something that stops working at a known time.

    Attributes:
        name: the file, and which of its certificates if it holds those of several parties.
        kind: a key of `NOTICE`.
        until: its end.
        remedy: what happens then, and what to do before.
    """

    name: str
    kind: str
    until: Instant
    remedy: str

    @property
    def title(self) -> str:
        """What a sentence calls it."""
        return f"the {'certificate' if self.kind == CERTIFICATE else 'file'} {self.name}"

    def is_due(self, now: Instant) -> bool:
        """Whether somebody must act."""
        return self.until.since(now) < NOTICE[self.kind].total_seconds()


def expiring_files(home: Home, *hub_certificates: Path) -> list[Expiry]:
    """List what expires in a data directory, and its hub's own certificates, soonest first."""
    expiries = [
        *_own_certificates(home.tls / "tls.crt", *hub_certificates),
        *_trusted_certificates(home),
        *_makers_files(home),
    ]
    return sorted(expiries, key=lambda expiry: expiry.until)


def has_expired_certificate(home: Home, now: Instant) -> bool:
    """Tell whether the certificate that a data directory shows to the other parties has ended."""
    chain = _certificates_in(home.tls / "tls.crt")
    return any(certificate.not_valid_after_utc <= now.datetime for certificate in chain)


def _own_certificates(*paths: Path) -> Iterator[Expiry]:
    """A chain ends with the first of its certificates."""
    for path in dict.fromkeys(path.absolute() for path in paths):
        if chain := _certificates_in(path):
            end = min(certificate.not_valid_after_utc for certificate in chain)
            remedy = f"After that nobody accepts its connections. {_renewal_of(path, chain[0])}"
            yield Expiry(str(path), CERTIFICATE, Instant.of(end), remedy)


def _renewal_of(path: Path, certificate: x509.Certificate) -> str:
    """Say how to renew a certificate without being locked out."""
    if certificate.issuer == certificate.subject:
        return (
            "The others trust this very certificate. Make a new one in another folder, and replace tls.crt "
            "and tls.key only after every party has appended the new tls.crt to its own tls/ca.crt."
        )

    if not path.with_name("issuer.crt").exists():
        return "Replace it with a new one from the same authority; no service needs a restart."

    if not path.with_name("issuer.key").exists():
        return "Mythos renews it as soon as it has issuer.key, so bring back that file."

    if os.statvfs(path.parent).f_flag & os.ST_RDONLY:
        return (
            f"Mythos cannot renew it, because {path.parent} is read-only. Make that folder writable. On "
            "Kubernetes, restart the pods with the chart of this release, which renews it outside the Secret."
        )

    if error := disk_error(path.parent, "the folder"):
        return f"Mythos cannot renew it, because {error}"

    return (
        "Mythos renews it at its next connection to another party. If this warning stays, it cannot use "
        "issuer.key, so bring back its key store or restore that file."
    )


def _trusted_certificates(home: Home) -> Iterator[Expiry]:
    """Of several trusted certificates with one subject, the last to end is the renewed one."""
    path = home.tls / "ca.crt"
    own = {certificate.subject for certificate in _certificates_in(home.tls / "tls.crt")[:1]}
    ends: dict[x509.Name, datetime] = {}
    for certificate in sorted(
        _certificates_in(path), key=lambda certificate: certificate.not_valid_after_utc
    ):
        ends[certificate.subject] = certificate.not_valid_after_utc

    for subject in ends.keys() - own:
        remedy = (
            "After that its holder cannot be reached. Ask for its new certificate, and append it to the file."
        )
        yield Expiry(f"{_short_name(subject)} in {path}", CERTIFICATE, Instant.of(ends[subject]), remedy)

    for host, issuer in find_peers(home).issuers.items():
        with contextlib.suppress(ValueError):
            end = x509.load_der_x509_certificate(issuer).not_valid_after_utc
            remedy = "After that the host cannot be reached. Its organisation must send a new card."
            if end.year < datetime.max.year:  # noqa: DTZ901 (the year 9999 means no end)
                yield Expiry(
                    f"of the issuer for {host} in the trust root", CERTIFICATE, Instant.of(end), remedy
                )


def _makers_files(home: Home) -> Iterator[Expiry]:
    """Only a hub sends these files. An approver's own files revoke, which they also do when they are old."""
    for path in sorted(home.path.glob("*/hardware/*")):
        party = path.parents[1]
        is_approver = (party / "keys" / f"{party.name}.hpke").exists()

        # The hub passes over a file that it cannot read, such as a note.
        with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
            if not is_approver:
                yield _makers_file(path)


def _makers_file(path: Path) -> Expiry:
    from mythos.custody.hardware.machine import COLLATERAL

    data = path.read_bytes()
    if path.suffix == ".ocsp":
        return Expiry(str(path), OCSP_RESPONSE, Instant.of(min(ocsp_ends(data))), _FETCH_AGAIN)

    ends = collateral_ends(data).values() if path.name == COLLATERAL else _x509_ends(data)
    return Expiry(str(path), MAKERS_FILE, Instant.of(min(ends)), _FETCH_AGAIN)


def ocsp_ends(data: bytes) -> Iterator[datetime]:
    """Yield the times at which an OCSP response stops counting. Nothing is verified."""
    from mythos.custody.hardware.ocsp import LONGEST

    for answer in ocsp.load_der_ocsp_response(data).responses:
        yield answer.this_update_utc + timedelta(seconds=LONGEST)
        if answer.next_update_utc:
            yield answer.next_update_utc


def collateral_ends(data: bytes) -> dict[str, datetime]:
    """Return the end of each part of Intel's collateral. Nothing is verified."""
    collateral = strict_json.loads(data)
    ends: dict[str, datetime] = {}
    for part in ("tcb_info", "qe_identity"):
        end = datetime.fromisoformat(strict_json.loads(collateral[part])["nextUpdate"])
        ends[f"Intel's {part}"] = end.astimezone(UTC)

    for part in ("root_ca_crl", "pck_crl"):
        for end in list_ends([bytes.fromhex(collateral[part])]):
            ends[f"Intel's {part}"] = end
    return ends


def _x509_ends(data: bytes) -> Iterator[datetime]:
    from mythos.custody.hardware.certificates import valid_until
    from mythos.custody.hardware.machine import read_certificates

    certificates, revocation_lists = read_certificates([data])
    yield from list_ends(revocation_lists)
    yield from (valid_until(certificate).datetime for certificate in certificates)


def list_ends(revocation_lists: Iterable[bytes]) -> Iterator[datetime]:
    """Yield the end of each revocation list (DER) that has one. Nothing is verified."""
    return filter(None, (x509.load_der_x509_crl(data).next_update_utc for data in revocation_lists))


def _certificates_in(path: Path) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError):
        return []


def _short_name(subject: x509.Name) -> str:
    common_names = subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    return repr(str(common_names[0].value) if common_names else subject.rfc4514_string())
