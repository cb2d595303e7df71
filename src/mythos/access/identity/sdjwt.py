"""Verifies presentations of SD-JWT credentials with key binding (RFC 9901).

    ISSUER-SIGNED-JWT ~ DISCLOSURE ~ … ~ KEY-BINDING-JWT

The issuer signs digests of salted claims, and each disclosure reveals one claim. The last part, signed by the
holder's key in `cnf`, binds the presentation to our nonce. It is required, because otherwise anyone with a
copy could present the credential.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Container, Mapping
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.access.identity.certificates import signing_keys
from mythos.access.identity.oidc import Issuer, VerifiedIdentity, verified
from mythos.access.identity.status import StatusLists, check_status
from mythos.access.identity.tokens import (
    LEEWAY,
    TOKEN_LIMIT,
    TokenRejection,
    check_nonce,
    check_times,
    decode64url,
    digest_of,
    encode64url,
    open_jws,
    reject,
    seconds_of,
)
from mythos.errors import TokenError
from mythos.units import Digest, Instant

TYPES: Final = ("dc+sd-jwt", "vc+sd-jwt")
BINDING_TYPE: Final = "kb+jwt"
BINDING_SECONDS: Final = 300
"""How old a key binding may be."""

_HASHES: Final = {"sha-256": hashlib.sha256, "sha-384": hashlib.sha384, "sha-512": hashlib.sha512}
_DEPTH: Final = 32
_ITEM_PARTS: Final = 2
"""The disclosure of a list's item is [salt, value]."""
_CLAIM_PARTS: Final = 3
"""The disclosure of a claim is [salt, name, value]."""
_ALWAYS_VISIBLE: Final = ("iss", "nbf", "exp", "cnf", "vct", "status")
"""Claims that SD-JWT VC forbids in disclosures, because a holder could withhold them."""


def verify_sd_jwt(
    presentation: str,
    issuer: Issuer,
    jwks: Mapping[str, Any],
    now: Instant,
    *,
    nonce: str,
    used: Container[Digest],
    types: Collection[str] = TYPES,
    status_lists: StatusLists | None = None,
) -> VerifiedIdentity | TokenRejection:
    """Verify a presentation, and return the person that it proves, or the reason for its rejection.

    Args:
        presentation: as the holder sent it.
        issuer: the trusted issuer; `audience` is what the key binding must name.
        jwks: the issuer's keys.
        now: the time.
        nonce: what we sent to this holder.
        used: digests of presentations that were accepted before.
        types: accepted `typ` of the issuer's JWT.
        status_lists: fetches a status list. Without it, a credential with a `status` is rejected.
    """
    digest = digest_of(presentation[: TOKEN_LIMIT + 1])
    issuers_jwt = presentation.partition("~")[0]

    try:
        keys = signing_keys(presentation, issuer, jwks, now) if issuer.anchors else jwks

        # `gaps` marks withheld list items, so that a partial list of citizenships counts as unknown.
        claims = open_sd_jwt(
            presentation, keys, now, audience=issuer.audience, nonce=nonce, types=types, gaps=True
        )
        _check_credential(claims, open_jws(issuers_jwt, keys), issuer)

        # `iss` is optional: the configured key or the certificate has already identified the issuer.
        identity = verified({"iss": issuer.issuer} | claims, issuer, now, digest, used)

        # This comes last, so that an invalid credential causes no request.
        if "status" in claims:
            check_status(claims["status"], status_lists, issuer, jwks, now)
    except TokenError as error:
        return TokenRejection(error.code)

    return identity


def _check_credential(claims: Mapping[str, Any], signed: Mapping[str, Any], issuer: Issuer) -> None:
    """Reject a credential of a type that is not accepted, or one that hides a claim of `_ALWAYS_VISIBLE`.

    `claims` include what the holder disclosed, and `signed` is the issuer's payload without that.
    """
    if any(claims.get(name) != signed.get(name) for name in _ALWAYS_VISIBLE):
        raise reject("reserved_name")

    credential_type = claims.get("vct")
    if not isinstance(credential_type, str) or not credential_type:
        raise reject("credential_type")
    if issuer.credential_types and credential_type not in issuer.credential_types:
        raise reject("credential_type")


def open_sd_jwt(
    presentation: str,
    jwks: Mapping[str, Any],
    now: Instant,
    *,
    audience: str,
    nonce: str,
    types: Collection[str] = TYPES,
    gaps: bool = False,
) -> dict[str, Any]:
    """The claims that were disclosed (section 7.1), with the key binding checked (section 7.3).

    With `gaps`, withheld list items become `None`, so that a partial list of citizenships cannot pass as
    complete.

    Raises:
        TokenError: anything the RFC tells a verifier to reject.
    """
    if len(presentation) > TOKEN_LIMIT:
        raise reject("too_large")

    signed, *disclosures = presentation.split("~")
    binding = disclosures.pop() if disclosures else ""
    if not binding:
        raise reject("unbound")
    claims, algorithm = open_disclosed(signed, disclosures, jwks, now, types=types, gaps=gaps)

    binding_claims = open_jws(binding, {"keys": [_holders_key(claims)]}, types=(BINDING_TYPE,))
    check_nonce(binding_claims, nonce)
    if binding_claims.get("aud") != audience:
        raise reject("audience")

    age = now.micros / 1e6 - (seconds_of(binding_claims, "iat") or 0)
    if abs(age) > BINDING_SECONDS + LEEWAY:
        raise reject("binding_time")
    if binding_claims.get("sd_hash") != _hash(algorithm, presentation.removesuffix(binding)):
        raise reject("binding_hash")

    return claims


def _holders_key(claims: Mapping[str, Any]) -> dict[str, Any]:
    """Return the key in `cnf`. It is the only one that counts, so its name and its stated use are dropped."""
    match claims:
        case {"cnf": {"jwk": dict()}}:
            key: dict[str, Any] = claims["cnf"]["jwk"]
            return {name: value for name, value in key.items() if name not in {"kid", "use"}}
        case _:
            raise reject("unbound")


def open_disclosed(
    signed: str,
    disclosures: list[str],
    jwks: Mapping[str, Any],
    now: Instant,
    *,
    types: Collection[str],
    gaps: bool = False,
) -> tuple[dict[str, Any], str]:
    """Verify the issuer's JWT and its times, and return the disclosed claims and the hash algorithm.

    Key binding is not checked (section 7.1). With `gaps`, a withheld list item becomes `None` instead of
    being left out.
    """
    payload = open_jws(signed, jwks, types=types)
    algorithm = payload.pop("_sd_alg", "sha-256")
    if not isinstance(algorithm, str) or algorithm not in _HASHES:
        raise reject("hash")

    opened = _Disclosures(algorithm, disclosures, gaps)
    claims = cast("dict[str, Any]", opened.reveal(payload, 0))
    opened.check_all_used()
    check_times(claims, now, needs_end=False)
    return claims, algorithm


def _hash(algorithm: str, text: str) -> str:
    return encode64url(_HASHES[algorithm](text.encode("ascii", errors="replace")).digest())


class _Disclosures:
    """The disclosures by digest; each must be referenced exactly once."""

    def __init__(self, algorithm: str, disclosures: list[str], gaps: bool) -> None:
        self._marks_withheld_items = gaps
        self._by_digest: dict[str, list[Any]] = {}
        self._referenced_digests: set[str] = set()
        for disclosure in disclosures:
            digest = _hash(algorithm, disclosure)
            if digest in self._by_digest:
                raise reject("disclosure_twice")
            self._by_digest[digest] = _disclosure(disclosure)

    def reveal(self, value: Any, depth: int) -> Any:
        """`value` with every digest replaced by what was disclosed for it, or left out."""
        if depth > _DEPTH:
            raise reject("too_deep")

        if isinstance(value, list):
            return self._reveal_list(cast("list[Any]", value), depth)
        if isinstance(value, dict):
            return self._reveal_object(cast("dict[str, Any]", value), depth)
        return value

    def _reveal_object(self, document: dict[str, Any], depth: int) -> dict[str, Any]:
        """Replace an object's `_sd` digests with the disclosed claims. Withheld ones are left out."""
        if "..." in document or "_sd_alg" in document:
            raise reject("reserved_name")
        revealed = {name: self.reveal(child, depth + 1) for name, child in document.items() if name != "_sd"}

        digests = document.get("_sd", [])
        if not isinstance(digests, list):
            raise reject("digests")

        for digest in cast("list[Any]", digests):
            disclosed = self._consume(digest, _CLAIM_PARTS)
            if disclosed is None:
                continue

            _salt, name, value = disclosed
            if name in revealed or name in {"_sd", "...", "_sd_alg"}:
                raise reject("claim_twice")
            revealed[name] = self.reveal(value, depth + 1)

        return revealed

    def _reveal_list(self, items: list[Any], depth: int) -> list[Any]:
        """Fill in a list's disclosed items. A withheld one is left out, or marked by `None`."""
        revealed: list[Any] = []
        for item in items:
            if not (isinstance(item, dict) and "..." in item):
                revealed.append(self.reveal(item, depth + 1))
                continue

            placeholder = cast("dict[str, Any]", item)
            if len(placeholder) != 1:
                raise reject("reserved_name")

            disclosed = self._consume(placeholder["..."], _ITEM_PARTS)
            if disclosed is not None:
                _salt, value = disclosed
                revealed.append(self.reveal(value, depth + 1))
            elif self._marks_withheld_items:
                revealed.append(None)

        return revealed

    def _consume(self, digest: Any, parts: int) -> list[Any] | None:
        """Mark a digest as referenced, and return its disclosure, or None if the holder withheld that.

        A digest may be referenced only once, and its disclosure must have `parts` items.
        """
        if not isinstance(digest, str):
            raise reject("digests")
        if digest in self._referenced_digests:
            raise reject("digest_twice")
        self._referenced_digests.add(digest)

        disclosed = self._by_digest.get(digest)
        if disclosed is not None and len(disclosed) != parts:
            raise reject("disclosure_kind")
        return disclosed

    def check_all_used(self) -> None:
        """Reject disclosures that no digest refers to."""
        if not self._by_digest.keys() <= self._referenced_digests:
            raise reject("disclosure_unused")


def _disclosure(text: str) -> list[Any]:
    try:
        parts: Any = strict_json.loads(decode64url(text))
    except ValueError as error:
        raise reject("disclosure") from error

    match parts:
        case [str(), _] | [str(), str(), _]:
            return cast("list[Any]", parts)
        case _:
            raise reject("disclosure")
