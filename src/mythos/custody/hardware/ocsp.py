"""Check the revocation status of an NVIDIA device's certificates (OCSP, RFC 6960): good, on hold or revoked.

The host fetches the responses and sends them with its evidence, as a TLS server staples them. A response
counts only if the certificate's issuer signed it, or a responder that this issuer appointed.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import ocsp
from cryptography.x509.oid import ExtendedKeyUsageOID

from mythos.custody.hardware.certificates import Certificate, chain, read, verify_signature
from mythos.errors import AttestationError
from mythos.units import Digest, Instant

MAX_RESPONSES: Final = 64
"""The most responses in one piece of evidence. Eight GPUs and four switches need about 16."""

LONGEST: Final = 7 * 86_400
"""The maximum age of a response in seconds, whatever it says. A host can hide a revocation for this long."""

_UNDATED_LIFETIME_SECONDS: Final = 3600
"""The lifetime of a response that states no expiry."""

_MAX_CLOCK_SKEW_SECONDS: Final = 300
"""How far a responder's clock may be ahead."""

_MAX_RESPONDER_CERTIFICATES: Final = 2


def ocsp_requests(certificates: Sequence[bytes]) -> dict[str, bytes]:
    """Return the requests (DER) to ask about a device's chain, by the certificate's serial number."""
    requests: dict[str, bytes] = {}
    for subject, issuer in _with_issuers(certificates):
        request = _request(subject, issuer, hashes.SHA384())
        requests[f"{request.serial_number:x}"] = request.public_bytes(Encoding.DER)

    return requests


def is_answer(data: bytes) -> bool:
    """Tell whether a responder answered the question, rather than with an error."""
    try:
        return ocsp.load_der_ocsp_response(data).response_status is ocsp.OCSPResponseStatus.SUCCESSFUL
    except ValueError:
        return False


def is_good(certificates: Sequence[bytes], responses: Sequence[bytes], now: Instant) -> bool:
    """Tell whether current responses vouch for every certificate of a verified chain.

    Raises:
        AttestationError: `revoked_certificate`, `certificate_on_hold`.
    """
    # Every certificate is checked, also after one without an answer, because a later one may be revoked.
    verdicts = [
        _is_vouched_for(subject, issuer, responses, now) for subject, issuer in _with_issuers(certificates)
    ]
    return bool(verdicts) and all(verdicts)


def _is_vouched_for(subject: bytes, issuer: bytes, responses: Sequence[bytes], now: Instant) -> bool:
    """Tell whether a current response says that a certificate is good. Raise if any says that it is not."""
    answers: list[ocsp.OCSPSingleResponse] = []
    for response in responses:
        answers += _answers_about(response, subject, issuer, now)

    # Every answer is checked, because one that says "revoked" outweighs any that say "good".
    verdicts = [_vouches(answer, now) for answer in answers]
    return any(verdicts)


def _with_issuers(certificates: Sequence[bytes]) -> Iterator[tuple[bytes, bytes]]:
    """Pair each certificate with its issuer, except the first, which the device issues itself."""
    return pairwise(certificates[1:])


def _request(subject: bytes, issuer: bytes, algorithm: hashes.HashAlgorithm) -> ocsp.OCSPRequest:
    """Build the request about one certificate, which identifies its issuer by hashes of this algorithm."""
    subject_certificate = x509.load_der_x509_certificate(subject)
    issuer_certificate = x509.load_der_x509_certificate(issuer)

    builder = ocsp.OCSPRequestBuilder().add_certificate(subject_certificate, issuer_certificate, algorithm)
    return builder.build()


def _answers_about(data: bytes, subject: bytes, issuer: bytes, now: Instant) -> list[ocsp.OCSPSingleResponse]:
    """Return what a response says about one certificate; nothing if it is not authentic."""
    try:
        response = ocsp.load_der_ocsp_response(data)
        answers = [answer for answer in response.responses if _is_about(answer, subject, issuer)]
        if not answers:
            return []

        for signer in _allowed_signers(response, issuer, now):
            if verify_signature(signer.key, response.signature, response.tbs_response_bytes):
                return answers
    except (ValueError, UnsupportedAlgorithm, x509.InvalidVersion, AttestationError):
        return []

    return []


def _is_about(answer: ocsp.OCSPSingleResponse, subject: bytes, issuer: bytes) -> bool:
    """Tell whether an answer names this certificate's serial number and its issuer's key."""
    request = _request(subject, issuer, answer.hash_algorithm)
    return answer.serial_number == request.serial_number and answer.issuer_key_hash == request.issuer_key_hash


def _allowed_signers(response: ocsp.OCSPResponse, issuer: bytes, now: Instant) -> list[Certificate]:
    """Return the issuer, and the responder that it appointed if the response brings one."""
    signers = [read(issuer, now)]

    for responder in response.certificates[:_MAX_RESPONDER_CERTIFICATES]:
        responder_der = responder.public_bytes(Encoding.DER)
        try:
            appointed, _ = chain([responder_der, issuer], {Digest.of(issuer)}, now)
            key_usages = responder.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
        except (AttestationError, x509.ExtensionNotFound):
            continue

        if ExtendedKeyUsageOID.OCSP_SIGNING in key_usages:
            signers.append(appointed)

    return signers


def _vouches(answer: ocsp.OCSPSingleResponse, now: Instant) -> bool:
    """Tell whether an answer is current and says "good". Raise if it says "revoked", or "on hold" for now."""
    is_current = _is_current(answer, now)
    if answer.certificate_status is not ocsp.OCSPCertStatus.REVOKED:
        return is_current and answer.certificate_status is ocsp.OCSPCertStatus.GOOD

    # A revocation is for ever, so even an old answer proves it.
    serial = f"serial number {answer.serial_number:x}"
    if answer.revocation_reason is not x509.ReasonFlags.certificate_hold:
        raise AttestationError(
            "NVIDIA has revoked a certificate of this device", found=serial, code="revoked_certificate"
        )

    # A hold can be lifted, so only a current answer proves it.
    if is_current:
        raise AttestationError(
            "NVIDIA has put a certificate of this device on hold", found=serial, code="certificate_on_hold"
        )

    return False


def _is_current(answer: ocsp.OCSPSingleResponse, now: Instant) -> bool:
    """Tell whether an answer is in force now, by its own dates and by the limit on its age."""
    issued = Instant.of(answer.this_update_utc)
    if answer.next_update_utc:
        stated_end = Instant.of(answer.next_update_utc)
    else:
        stated_end = issued.plus(_UNDATED_LIFETIME_SECONDS)

    begins = issued.plus(-_MAX_CLOCK_SKEW_SECONDS)
    ends = min(stated_end, issued.plus(LONGEST))
    return begins <= now < ends
