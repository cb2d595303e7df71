"""Verify certificate chains to a vendor's root. A certificate is parsed only after its signature verifies.

A chain is a list of DER certificates, the one that signs evidence first and the vendor's root last. The root
is pinned by its digest, so a host cannot supply a root of its own.

The verifier of `cryptography` does not fit here. It validates the Web PKI's profile, and AMD's chip
certificates break that profile: their serial number is 0, which the library is about to refuse to load. This
module checks signatures, dates and the right to issue. It does not enforce path lengths or unknown critical
extensions, so it relies on the pinned roots to issue only what their makers intend.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Annotated, Final, cast

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat import asn1
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.serialization import load_der_public_key

from mythos.errors import AttestationError
from mythos.units import Digest, Instant

_BASIC_CONSTRAINTS_OID: Final = "2.5.29.19"
_MIN_CHAIN_LENGTH: Final = 2
_MAX_CHAIN_LENGTH: Final = 8
_PSS_SALT_BYTES: Final = 48
_DER_SEQUENCE_TAG: Final = b"\x30"
_PEM: Final = re.compile(rb"-----BEGIN (?:CERTIFICATE|X509 CRL)-----(.+?)-----END", re.DOTALL)


@asn1.sequence
class _SignedStructure:
    """The outer structure that certificates and revocation lists share."""

    body: asn1.TLV
    algorithm: asn1.TLV
    signature: asn1.BitString


@asn1.sequence
class _Extension:
    name: x509.ObjectIdentifier
    critical: Annotated[bool, asn1.Default(False)]
    value: bytes


@asn1.sequence
class _Validity:
    begins: asn1.UTCTime | asn1.GeneralizedTime
    ends: asn1.UTCTime | asn1.GeneralizedTime


@asn1.sequence
class _Body:
    """The signed part of a certificate, which RFC 5280 calls TBSCertificate."""

    version: Annotated[int, asn1.Explicit(0)]
    serial: int
    algorithm: asn1.TLV
    issuer: asn1.TLV
    validity: _Validity
    subject: asn1.TLV
    key: asn1.TLV
    extensions: Annotated[list[_Extension] | None, asn1.Explicit(3)]


@asn1.sequence
class _Constraints:
    """The extension BasicConstraints, which says whether a certificate may issue others."""

    authority: Annotated[bool, asn1.Default(False)]
    length: int | None


@dataclass(frozen=True, slots=True)
class Certificate:
    """A certificate with a verified signature. `extensions` maps object identifiers to DER."""

    serial: int
    subject: bytes
    issuer: bytes
    key: ec.EllipticCurvePublicKey | rsa.RSAPublicKey
    extensions: Mapping[str, bytes]

    @property
    def authority(self) -> bool:
        """Whether it may issue certificates."""
        value = self.extensions.get(_BASIC_CONSTRAINTS_OID)
        return value is not None and asn1.decode_der(_Constraints, value).authority


def blocks(data: bytes) -> list[bytes]:
    """Return the DER blocks of a DER or PEM file; none for any other file."""
    if data.startswith(_DER_SEQUENCE_TAG):
        return [data]

    decoded: list[bytes] = []
    for pem_body in _PEM.findall(data):
        without_white_space = b"".join(pem_body.split())
        try:
            decoded.append(base64.b64decode(without_white_space, validate=True))
        except ValueError:
            return []

    return decoded


def valid_until(certificate: bytes) -> Instant:
    """Read when a certificate of this machine's own files ends. Nothing is verified; raises `ValueError`."""
    outer = asn1.decode_der(_SignedStructure, certificate)
    body = cast("_Body", outer.body.parse(_Body))  # pyright: ignore[reportUnknownMemberType]
    return _instant(body.validity.ends.as_datetime())


def chain(certificates: Sequence[bytes], roots: Collection[Digest], now: Instant) -> list[Certificate]:
    """Verify a chain from its root down, and return its certificates in the order given.

    Args:
        certificates: DER, the leaf first, the root last.
        roots: digests of the trusted roots.
        now: when all of them must be valid.

    Raises:
        AttestationError: `unknown_root`, `certificate` (a signature, a date or the form is wrong).
    """
    if not _MIN_CHAIN_LENGTH <= len(certificates) <= _MAX_CHAIN_LENGTH:
        expected = "a chain from the signing key to the vendor's root"
        raise _invalid_certificate(expected, f"{len(certificates)} certificates")

    *below_root, root = certificates
    if Digest.of(root) not in roots:
        raise AttestationError(
            "the certificates do not lead to a hardware vendor's root",
            found=str(Digest.of(root)),
            code="unknown_root",
            advice="Give the vendor's own chain, with its root last.",
        )

    verified = [read(root, now)]
    for der in reversed(below_root):
        issuer = verified[0]
        if not signed_by(issuer.key, der) or not issuer.authority:
            raise _invalid_certificate("a certificate signed by its issuer", "another signature")

        certificate = read(der, now)
        if certificate.issuer != issuer.subject:
            raise _invalid_certificate("a certificate that names its issuer", "another issuer")

        verified.insert(0, certificate)

    return verified


def signed_by(key: ec.EllipticCurvePublicKey | rsa.RSAPublicKey, data: bytes) -> bool:
    """Tell whether a key signed a certificate or a revocation list (DER). The signed body is not parsed."""
    try:
        outer = asn1.decode_der(_SignedStructure, data)
    except ValueError as error:
        raise _invalid_certificate("DER", str(error)[:120]) from error

    return verify_signature(key, outer.signature.as_bytes(), asn1.encode_der(outer.body))


def verify_signature(
    key: ec.EllipticCurvePublicKey | rsa.RSAPublicKey, signature: bytes, data: bytes
) -> bool:
    """Verify a signature with the algorithm that vendors use for this key type."""
    try:
        if isinstance(key, rsa.RSAPublicKey):
            scheme = padding.PSS(padding.MGF1(hashes.SHA384()), _PSS_SALT_BYTES)
            key.verify(signature, data, scheme, hashes.SHA384())
        else:
            digest = hashes.SHA256() if key.key_size == 256 else hashes.SHA384()
            key.verify(signature, data, ec.ECDSA(digest))
    except InvalidSignature:
        return False

    return True


def p384(key: object, r: bytes, s: bytes, data: bytes) -> bool:
    """Verify a P-384 signature given as two big-endian integers."""
    if not isinstance(key, ec.EllipticCurvePublicKey) or not isinstance(key.curve, ec.SECP384R1):
        return False

    signature = encode_dss_signature(int.from_bytes(r, "big"), int.from_bytes(s, "big"))
    return verify_signature(key, signature, data)


def refuse_revoked(
    certificates: Sequence[Certificate], lists: Iterable[bytes], now: Instant, *, needed: int = 1
) -> None:
    """Refuse a chain if a certificate is revoked or its revocation status is unknown.

    Args:
        certificates: as `chain` returns them.
        lists: revocation lists (DER); every list that an issuer in this chain signed is used.
        now: the time at which the lists must be valid.
        needed: how many issuers, from the root down, must have a valid list.

    Raises:
        AttestationError: `revoked_certificate`, `revocations_expired`, `revocations_missing`.
    """
    # Both are by the issuer's name.
    revoked_serials: dict[bytes, set[int]] = {}
    outdated_until: dict[bytes, Instant] = {}

    for der in lists:
        issuer = _signer_of(der, certificates[1:])
        if issuer is None:
            continue

        revocation_list = _read_revocation_list(der)
        if revocation_list.begins <= now < revocation_list.ends:
            revoked_serials.setdefault(issuer.subject, set()).update(revocation_list.serials)
        else:
            outdated_until[issuer.subject] = revocation_list.ends

    for certificate in certificates:
        if certificate.serial in revoked_serials.get(certificate.issuer, ()):
            raise _revoked(certificate)

    for issuer in certificates[-needed:]:
        if issuer.subject not in revoked_serials:
            raise _no_current_list(outdated_until.get(issuer.subject), now)


def refuse_listed(verified: Sequence[bytes], lists: Iterable[bytes], now: Instant) -> None:
    """Refuse a certificate that its issuer has put on one of a verifier's own lists, however old the list is.

    Args:
        verified: certificates whose signatures are verified, with their issuers, in DER.
        lists: revocation lists in DER. Those of other issuers are ignored.
        now: when the certificates are valid.

    Raises:
        AttestationError: `revoked_certificate`.
    """
    for der in lists:
        certificates = [read(certificate, now) for certificate in verified]
        issuer = _signer_of(der, certificates)
        if issuer is None:
            continue

        revoked_serials = _read_revocation_list(der).serials
        for certificate in certificates:
            if certificate.issuer == issuer.subject and certificate.serial in revoked_serials:
                raise _revoked(certificate)


def _revoked(certificate: Certificate) -> AttestationError:
    return AttestationError(
        "the vendor has revoked a certificate of this hardware",
        found=f"serial number {certificate.serial:x}",
        code="revoked_certificate",
    )


@dataclass(frozen=True, slots=True)
class _RevocationList:
    """The serial numbers that an issuer has revoked, and the time for which it says so."""

    serials: set[int]
    begins: Instant
    ends: Instant


def _signer_of(revocation_list: bytes, issuers: Sequence[Certificate]) -> Certificate | None:
    """Return the issuer who signed a revocation list, or None if the list belongs to another chain."""
    for issuer in issuers:
        if signed_by(issuer.key, revocation_list):
            return issuer

    return None


def _read_revocation_list(der: bytes) -> _RevocationList:
    """Read a list whose signature is verified. One that names no next update is never current."""
    try:
        parsed = x509.load_der_x509_crl(der)
        begins = _instant(parsed.last_update_utc)
        ends = _instant(parsed.next_update_utc or parsed.last_update_utc)
        serials = {revoked.serial_number for revoked in parsed}
    except ValueError as error:  # A part that the signature does not cover was changed.
        raise _invalid_certificate("a revocation list", str(error)[:120]) from error

    return _RevocationList(serials, begins, ends)


def _no_current_list(outdated_until: Instant | None, now: Instant) -> AttestationError:
    """Return the error for an issuer that has only an outdated revocation list, or none."""
    if outdated_until is not None:
        return AttestationError(
            "the certificate revocation list is out of date",
            expected=f"one in force at {now}",
            found=f"until {outdated_until}",
            code="revocations_expired",
            advice="Give the vendor's newest list.",
        )

    return AttestationError(
        "there is no certificate revocation list for this hardware",
        expected="the maker's, in DER",
        code="revocations_missing",
        advice="Give the revocation lists along with the certificates.",
    )


def read(data: bytes, now: Instant) -> Certificate:
    """Read a certificate that is known to be genuine, and require that it is valid now."""
    try:
        outer = asn1.decode_der(_SignedStructure, data)
        body = cast("_Body", outer.body.parse(_Body))  # pyright: ignore[reportUnknownMemberType]

        # The outer algorithm is not signed, so it has to equal the inner one.
        if asn1.encode_der(outer.algorithm) != asn1.encode_der(body.algorithm):
            raise ValueError("two algorithms for one signature")

        key = load_der_public_key(asn1.encode_der(body.key))
    except (ValueError, UnsupportedAlgorithm) as error:
        raise _invalid_certificate("a certificate", str(error)[:120]) from error

    if not isinstance(key, ec.EllipticCurvePublicKey | rsa.RSAPublicKey):
        raise _invalid_certificate("an RSA or elliptic-curve key", type(key).__name__)

    begins = _instant(body.validity.begins.as_datetime())
    ends = _instant(body.validity.ends.as_datetime())
    if not begins <= now < ends:
        raise _invalid_certificate(f"valid at {now}", f"from {begins} to {ends}")

    return Certificate(
        serial=body.serial,
        subject=asn1.encode_der(body.subject),
        issuer=asn1.encode_der(body.issuer),
        key=key,
        extensions={extension.name.dotted_string: extension.value for extension in body.extensions or ()},
    )


def _instant(time: datetime) -> Instant:
    """Convert a certificate's time, which is UTC if it names no zone."""
    return Instant.of(time.replace(tzinfo=time.tzinfo or UTC))


def _invalid_certificate(expected: str, found: str) -> AttestationError:
    return AttestationError(
        "a hardware certificate is invalid", expected=expected, found=found, code="certificate"
    )
