"""Finds an issuer's signing key in the X.509 chain of a token's `x5c` header (RFC 7515 section 4.1.6)."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final, cast

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509 import verification

from mythos.access.identity.oidc import Issuer
from mythos.access.identity.tokens import header_of, reject
from mythos.units import Instant

MAX_CHAIN: Final = 6


def signing_keys(token: str, issuer: Issuer, jwks: Mapping[str, Any], now: Instant) -> Mapping[str, Any]:
    """The JWKS to verify `token` with: the key of the certificate in its header.

    If the token has no certificate, or the issuer has no trust anchors, the result is `jwks`.

    Raises:
        TokenError: the chain does not lead to a trust anchor, or the certificate is another issuer's.
    """
    from joserfc.errors import JoseError

    chain = header_of(token).get("x5c")
    if chain is None or not issuer.anchors:
        return jwks
    if not isinstance(chain, list) or len(cast("list[Any]", chain)) > MAX_CHAIN:
        raise reject("issuer_certificate")

    try:
        leaf = _verified_leaf(cast("list[Any]", chain), issuer, now)
        names = _names(leaf)
        key = _jwk(leaf)
    except (
        verification.VerificationError,
        x509.InvalidVersion,
        x509.UnsupportedGeneralNameType,
        UnsupportedAlgorithm,
        JoseError,
        TypeError,
        ValueError,
    ) as error:
        raise reject("issuer_certificate") from error

    # One authority certifies many issuers, so a valid chain alone is not enough.
    if issuer.issuer not in names:
        raise reject("issuer")
    return {"keys": [key]}


def _verified_leaf(chain: list[Any], issuer: Issuer, now: Instant) -> x509.Certificate:
    """Return a chain's first certificate, after verifying that it leads to one of the issuer's anchors."""
    certificates = [x509.load_der_x509_certificate(base64.b64decode(der, validate=True)) for der in chain]
    leaf, *intermediates = certificates

    # These are not TLS certificates: the web's rules on names and extended key usage do not apply.
    critical_or_not = verification.Criticality.AGNOSTIC
    authority_policy = (
        verification.ExtensionPolicy.permit_all()
        .require_present(x509.BasicConstraints, critical_or_not, None)
        .may_be_present(x509.KeyUsage, critical_or_not, _signs_certificates)
    )
    signer_policy = verification.ExtensionPolicy.permit_all().may_be_present(
        x509.KeyUsage, critical_or_not, _signs_data
    )

    policy = (
        verification.PolicyBuilder()
        .store(verification.Store(list(issuer.anchors)))
        .time(datetime.fromtimestamp(now.micros // 1_000_000, UTC))
        .extension_policies(ca_policy=authority_policy, ee_policy=signer_policy)
    )
    policy.build_client_verifier().verify(leaf, intermediates)
    return leaf


def _signs_certificates(_policy: object, _certificate: object, usage: x509.KeyUsage | None) -> None:
    if usage is not None and not usage.key_cert_sign:
        raise ValueError("the key may not sign certificates")


def _signs_data(_policy: object, _certificate: object, usage: x509.KeyUsage | None) -> None:
    if usage is not None and not (usage.digital_signature or usage.content_commitment):
        raise ValueError("the key may not sign")


def _names(leaf: x509.Certificate) -> set[str]:
    """The issuers for which a certificate speaks."""
    names = {leaf.subject.rfc4514_string()}
    try:
        alternatives = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return names

    names.update(alternatives.get_values_for_type(x509.UniformResourceIdentifier))
    names.update(f"https://{host}" for host in alternatives.get_values_for_type(x509.DNSName))
    return names


def _jwk(leaf: x509.Certificate) -> Mapping[str, Any]:
    from joserfc.jwk import ECKey, OKPKey, RSAKey

    key = leaf.public_key()
    pem = key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    if isinstance(key, ec.EllipticCurvePublicKey):
        return ECKey.import_key(pem).as_dict()
    if isinstance(key, rsa.RSAPublicKey):
        return RSAKey.import_key(pem).as_dict()
    return OKPKey.import_key(pem).as_dict()
