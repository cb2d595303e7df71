"""Verifies untrusted tokens: size, algorithm, key and signature are checked before claims are parsed.

Only public-key algorithms are allowed, which rules out `none` and an HMAC keyed with a public key. Signatures
are verified by joserfc (extra `oidc`). `TokenRejection.reason` is for the operator; clients get `PUBLIC`, so
that they cannot probe for accounts.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final, cast

from mythos.access.people import json_object
from mythos.errors import AccessError, TokenError
from mythos.units import Digest, Instant

ALGORITHMS: Final = (
    "ES256",
    "ES384",
    "ES512",
    "EdDSA",
    "Ed25519",
    "PS256",
    "PS384",
    "PS512",
    "RS256",
    "RS384",
    "RS512",
)
PUBLIC: Final = "invalid_token"
TOKEN_LIMIT: Final = 64 * 1024
LIST_LIMIT: Final = 8 << 20
"""Size of a status list token, which covers many credentials."""
_HEADER_LIMIT: Final = 16 * 1024
LEEWAY: Final = 60
"""Seconds an issuer's clock may differ from ours."""
_YEAR_10000: Final = 253_402_300_800


@dataclass(frozen=True, slots=True)
class TokenRejection:
    """A rejected token, with the reason."""

    reason: str


def reject(reason: str) -> TokenError:
    """Return the exception for a rejection with this reason."""
    return TokenError("the token is invalid", code=reason)


def digest_of(token: str) -> Digest:
    """Identify a token by its signed part only, because ECDSA signatures are malleable."""
    return Digest.of(token.rpartition(".")[0].encode(errors="surrogatepass"))


def decode64url(text: str) -> bytes:
    """Decode canonical, unpadded base64url (RFC 7515 section 2); raises `TokenError`."""
    try:
        data = base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)
    except (binascii.Error, ValueError) as error:
        raise reject("not_base64url") from error
    if encode64url(data) != text:
        raise reject("not_base64url")
    return data


def encode64url(data: bytes) -> str:
    """Base64url without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def header_of(token: str) -> dict[str, Any]:
    """The header of a compact JWS. It is unverified: use it only to choose a key."""
    header = token[: TOKEN_LIMIT + 1].partition(".")[0]
    if len(header) > TOKEN_LIMIT:
        raise reject("too_large")
    return _object(decode64url(header))


def open_jws(
    token: str, jwks: Mapping[str, Any], *, types: Collection[str] = (), limit: int = TOKEN_LIMIT
) -> dict[str, Any]:
    """The claims of a compact JWS that one of `jwks` signed.

    Args:
        token: three parts of base64url.
        jwks: the issuer's keys (RFC 7517 section 5); symmetric and encryption keys in it are ignored.
        types: accepted values of the header's `typ`; any when empty.
        limit: the largest token accepted, in characters.

    Raises:
        TokenError: malformed, too large, another algorithm, type or key, or a bad signature.
    """
    from joserfc.errors import JoseError
    from joserfc.jws import deserialize_compact

    if len(token) > limit:
        raise reject("too_large")
    if token.count(".") != 2:
        raise reject("not_a_jws")

    header = header_of(token)
    if header.get("alg") not in ALGORITHMS:
        raise reject("algorithm")
    if types and header.get("typ") not in types:
        raise reject("type")

    key = _key(header, jwks)
    try:
        opened = deserialize_compact(token, key, registry=_registry())
    except (JoseError, ValueError, TypeError) as error:
        raise reject("signature") from error
    return _object(opened.payload or b"")


def _key(header: Mapping[str, Any], jwks: Mapping[str, Any]) -> Any:
    """Import the one signing key that fits a header. A key without a `kid` or an `alg` fits any."""
    from joserfc.errors import JoseError
    from joserfc.jwk import import_key

    candidates = _signing_keys_in(jwks)
    key_id = header.get("kid")
    if key_id is not None:
        candidates = [key for key in candidates if key.get("kid", key_id) == key_id]
    if len(candidates) != 1:
        raise reject("unknown_key" if key_id else "no_key")
    [key] = candidates

    if key.get("alg", header["alg"]) != header["alg"]:
        raise reject("algorithm")
    try:
        return import_key(key)
    except (JoseError, ValueError, TypeError) as error:
        raise reject("key") from error


def _signing_keys_in(jwks: Mapping[str, Any]) -> list[dict[str, Any]]:
    """List the public keys of a key set that may verify signatures."""
    if not isinstance(jwks.get("keys"), list):
        return []

    keys = [cast("dict[str, Any]", key) for key in jwks["keys"] if isinstance(key, dict)]
    return [key for key in keys if key.get("kty") in ("EC", "RSA", "OKP") and key.get("use", "sig") == "sig"]


@cache
def _registry() -> Any:
    from joserfc.errors import UnsupportedAlgorithmError
    from joserfc.jws import JWSRegistry

    class Registry(JWSRegistry):
        """Allows only `ALGORITHMS`, and headers large enough for a certificate chain."""

        max_header_length = _HEADER_LIMIT
        max_payload_length = LIST_LIMIT

        def get_alg(self, name: str) -> Any:
            if name not in ALGORITHMS:
                raise UnsupportedAlgorithmError
            return self.algorithms[name]

    return Registry(strict_check_header=False)


def _object(data: bytes) -> dict[str, Any]:
    try:
        return json_object(data.decode(), where="token")
    except (AccessError, UnicodeDecodeError) as error:
        raise reject("not_json") from error


def check_times(claims: Mapping[str, Any], now: Instant, *, needs_end: bool) -> None:
    """Check `exp`, `nbf` and `iat` (RFC 7519 section 4.1); raises `TokenError`."""
    seconds = now.micros / 1e6
    end = seconds_of(claims, "exp")
    start = seconds_of(claims, "nbf") or 0.0
    issued = seconds_of(claims, "iat") or 0.0

    if end is None and needs_end:
        raise reject("no_expiry")
    if end is not None and seconds >= end + LEEWAY:
        raise reject("expired")
    if max(start, issued) > seconds + LEEWAY:
        raise reject("not_yet")


def seconds_of(claims: Mapping[str, Any], name: str) -> float | None:
    """A NumericDate; `None` when absent. Raises `TokenError` for any other type."""
    value = claims.get(name)
    if value is None:
        return None

    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if not is_number or not 0 <= value < _YEAR_10000:
        raise reject("claim_type")
    return float(value)


def audiences_in(claims: Mapping[str, Any]) -> list[Any]:
    """The value of `aud` as a list; a token may name one audience without a list."""
    value = claims.get("aud")
    return cast("list[Any]", value) if isinstance(value, list) else [value]


def check_audience(claims: Mapping[str, Any], audience: str, trusted: Collection[str] = ()) -> None:
    """`aud` includes us and otherwise only `trusted` audiences; `azp`, if present, is us.

    See OpenID Connect Core 1.0 with errata set 2, section 3.1.3.7.
    """
    named = audiences_in(claims)
    if audience not in named or claims.get("azp", audience) != audience:
        raise reject("audience")
    if any(name not in (audience, *trusted) for name in named):
        raise reject("audience")


def check_nonce(claims: Mapping[str, Any], nonce: str) -> None:
    """Raise `TokenError` unless the token contains the expected nonce."""
    if not nonce or claims.get("nonce") != nonce:
        raise reject("unbound")
