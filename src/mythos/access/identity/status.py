"""Checks whether a credential was revoked or suspended (IETF Token Status List, JWT format)."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Mapping
from typing import Any, Final

from mythos.access.identity.certificates import signing_keys
from mythos.access.identity.oidc import Issuer
from mythos.access.identity.tokens import LIST_LIMIT, check_times, decode64url, open_jws, reject, seconds_of
from mythos.errors import TokenError
from mythos.units import Instant

StatusLists = Callable[[str], str | None]
"""Returns the status list token published at a URI, or `None` if it cannot be fetched."""

MAX_BYTES: Final = 32 << 20
"""Size of a decompressed list."""
MAX_AGE: Final = 86_400
"""Seconds for which a list without `exp` is accepted, unless its `ttl` is longer."""
_VALID: Final = 0


def check_status(
    status: Any, lists: StatusLists | None, issuer: Issuer, jwks: Mapping[str, Any], now: Instant
) -> None:
    """Check the `status` claim of a credential whose signature has been verified.

    Raises:
        TokenError: the credential is revoked or suspended, or its status cannot be established.
    """
    uri, index = _reference_in(status)
    token = lists(uri) if lists else None
    if token is None:
        raise reject("status_unavailable")

    try:
        keys = signing_keys(token, issuer, jwks, now)
        claims = open_jws(token, keys, types=("statuslist+jwt",), limit=LIST_LIMIT)
        _check_fresh(claims, now)
        value = _status_at(claims.get("status_list"), index)
    except (TokenError, zlib.error) as error:
        raise reject("status_list") from error

    if claims.get("sub") != uri or claims.get("iss", issuer.issuer) != issuer.issuer:
        raise reject("status_list")
    if value != _VALID:
        raise reject("credential_revoked")


def _reference_in(status: Any) -> tuple[str, int]:
    """Return the address of a credential's status list, and the credential's index in it."""
    match status:
        case {"status_list": {"idx": int(index), "uri": str(uri)}} if type(index) is int and index >= 0:
            return uri, index
        case _:
            raise reject("status_unavailable")


def _check_fresh(claims: Mapping[str, Any], now: Instant) -> None:
    """Reject a status list that is not valid now, lacks `iat`, or has no `exp` and is too old."""
    check_times(claims, now, needs_end=False)

    issued = seconds_of(claims, "iat")
    lifetime = max(MAX_AGE, seconds_of(claims, "ttl") or 0)
    if issued is None:
        raise reject("expired")

    age = now.micros / 1e6 - issued
    if claims.get("exp") is None and age > lifetime:
        raise reject("expired")


def _status_at(status_list: Any, index: int) -> int:
    """Return a credential's status from a compressed list with `bits` bits for each, the lowest first."""
    match status_list:
        case {"bits": int(bits), "lst": str(packed)} if bits in {1, 2, 4, 8}:
            inflater = zlib.decompressobj()
            data = inflater.decompress(decode64url(packed), MAX_BYTES)

            byte, shift = divmod(index * bits, 8)
            if not inflater.eof or byte >= len(data):
                raise reject("status_list")
            return (data[byte] >> shift) & ((1 << bits) - 1)
        case _:
            raise reject("status_list")
