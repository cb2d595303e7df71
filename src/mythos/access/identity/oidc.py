"""Verifies OpenID Connect ID tokens (OpenID Connect Core 1.0 section 3.1.3.7).

A token is accepted once, and only with the `nonce` of the session that requested it. This module does no I/O:
the issuer's keys, the time and the used tokens are arguments.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from mythos.access.identity.claims import ClaimsMapping
from mythos.access.identity.tokens import (
    LEEWAY,
    TOKEN_LIMIT,
    TokenRejection,
    check_audience,
    check_nonce,
    check_times,
    digest_of,
    open_jws,
    reject,
)
from mythos.access.people import Person
from mythos.errors import TokenError
from mythos.units import Digest, Instant

if TYPE_CHECKING:
    from cryptography.x509 import Certificate


@dataclass(frozen=True, slots=True)
class Issuer:
    """An identity provider as configured.

    Attributes:
        trusted_audiences: further audiences that an ID token may name.
        credential_types: accepted `vct` values of an SD-JWT credential; any when empty.
        anchors: root certificates for credentials that carry an `x5c` chain.
    """

    issuer: str
    audience: str
    mapping: ClaimsMapping
    trusted_audiences: tuple[str, ...] = ()
    credential_types: tuple[str, ...] = ()
    anchors: tuple[Certificate, ...] = ()


@dataclass(frozen=True, slots=True)
class VerifiedIdentity:
    """A verified token or credential. To detect replays, remember `token` until `expires`."""

    person: Person
    assurance: str | None
    source: str
    token: Digest
    expires: Instant
    email: str | None = None


def verify_id_token(
    token: str,
    issuer: Issuer,
    jwks: Mapping[str, Any],
    now: Instant,
    *,
    nonce: str,
    used: Container[Digest],
) -> VerifiedIdentity | TokenRejection:
    """Verify an ID token, and return the person that it proves, or the reason for its rejection.

    Args:
        token: as the provider sent it.
        issuer: the expected issuer.
        jwks: the provider's keys. The reason `unknown_key` can mean that it has rotated them.
        now: the time.
        nonce: the nonce that this session sent; the token must contain it.
        used: digests of tokens that were accepted before and have not expired.
    """
    digest = digest_of(token[: TOKEN_LIMIT + 1])
    try:
        claims = open_jws(token, jwks)
        check_audience(claims, issuer.audience, issuer.trusted_audiences)
        check_times(claims, now, needs_end=True)
        check_nonce(claims, nonce)
        return verified(claims, issuer, now, digest, used)
    except TokenError as error:
        return TokenRejection(error.code)


def verified(
    claims: Mapping[str, Any], issuer: Issuer, now: Instant, token: Digest, used: Container[Digest]
) -> VerifiedIdentity:
    """Check the issuer and that the token is unused, and map its signed claims to a person.

    The facts are valid for the time that the mapping sets, from their stated verification or else from `now`.

    Raises:
        TokenError: the issuer is wrong, the token was already used, it has no subject or no facts, or they
            were verified in the future.
    """
    if claims.get("iss") != issuer.issuer:
        raise reject("issuer")
    if token in used:
        raise reject("replayed")

    subject = claims.get("sub")
    if not _is_subject(subject):
        raise reject("subject")

    mapped = issuer.mapping.apply(claims)
    if mapped is None:
        raise reject("no_facts")

    verified_at = mapped.verified_at or now
    if verified_at > now.plus(LEEWAY):
        raise reject("not_yet")
    verified_until = verified_at.plus(issuer.mapping.seconds)
    person = Person(f"{issuer.issuer}|{subject}", mapped.facts, verified_until)

    # A token without an end can be replayed for as long as its facts are valid.
    end = claims.get("exp")
    expires = verified_until if end is None else Instant(int(float(end) * 1_000_000))
    return VerifiedIdentity(
        person, mapped.assurance, issuer.issuer, token, expires.plus(LEEWAY), mapped.email
    )


def _is_subject(value: Any) -> bool:
    if not isinstance(value, str):
        return False
    return 0 < len(value) <= 255 and value.isprintable()
