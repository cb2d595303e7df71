"""Verify an ID token or a credential, and record what it says about a person. Needs the extra `oidc`."""

from __future__ import annotations

import json
import logging
import os
import secrets
from functools import partial
from pathlib import Path
from typing import Any, Final, cast

from cryptography.x509 import Certificate, load_pem_x509_certificates

from mythos._base.files import locked_folder, private_folder, sync_folder, write_private
from mythos._base.http import Peer, where
from mythos.access.identity.claims import ClaimsMapping
from mythos.access.identity.jwks import fetch_jwks, jwks_uri
from mythos.access.identity.oidc import Issuer, VerifiedIdentity, verify_id_token
from mythos.access.identity.sdjwt import verify_sd_jwt
from mythos.access.identity.tokens import LIST_LIMIT, TokenRejection
from mythos.access.people import json_lines, read_object
from mythos.errors import AccessError, MythosError
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger(__name__)


def accept(
    token: str, provider: Path, *, nonce: str, used: Path, out: Path | None, status_list: Path | None
) -> VerifiedIdentity | TokenRejection:
    """Verify a token, which is accepted only once.

    Args:
        token: an ID token or an SD-JWT presentation.
        provider: the issuer's settings.
        nonce: what was sent with this sign-in.
        used: a private folder that remembers accepted tokens until they expire.
        out: a persons file in which to add or update the person.
        status_list: a status list to use instead of fetching it.
    """
    issuer, jwks, origins = _issuer(provider)
    used_tokens = _UsedTokens(private_folder(used))
    now = Instant.now()
    check = verify_id_token
    if "~" in token:
        check = partial(verify_sd_jwt, status_lists=partial(_status_list, status_list, origins))
        if not issuer.credential_types:
            _LOG.warning(
                f'warning: {provider.name} sets no "vct", so any credential type of this issuer is accepted'
            )
    result = check(token, issuer, jwks, now, nonce=nonce, used=used_tokens)
    if isinstance(result, TokenRejection):
        return result
    with locked_folder(used):
        if not used_tokens.add(result.token, result.expires, now):
            return TokenRejection("replayed")
    if out is not None:
        email = {"email": result.email} if result.email else {}
        with locked_folder(out.parent):
            _save_person(out, result.person.to_dict() | {"attested_at": str(now)} | email)
    return result


class _UsedTokens:
    """Accepted tokens, one file each, created atomically so that concurrent attempts accept only one."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def __contains__(self, token: object) -> bool:
        return (self._folder / f"{getattr(token, 'hex', '')}.used").exists()

    def add(self, token: Digest, expires: Instant, now: Instant) -> bool:
        """Remember a token until it expires; false when it is remembered already."""
        for old in self._folder.glob("*.used"):
            if now.micros >= int(old.read_bytes() or b"0"):
                old.unlink(missing_ok=True)
        path = self._folder / f"{token.hex}.used"
        staged = self._folder / f".{token.hex}.{secrets.token_hex(8)}"
        write_private(staged, str(expires.micros).encode())
        try:
            os.link(staged, path)  # the file never appears without its expiry
        except FileExistsError:
            return False
        finally:
            staged.unlink()
        sync_folder(self._folder)
        return True


def _status_list(file: Path | None, origins: tuple[str, ...], uri: str) -> str | None:
    """The status list at `uri`. Only origins that the operator configured are contacted."""
    if file is not None:
        with file.open("rb") as stream:
            return stream.read(LIST_LIMIT + 1).decode("ascii", "replace").strip()
    try:
        parts = where(uri)
        origin = f"{parts.scheme}://{parts.netloc}"
        if not any(f"{allowed}/".startswith(f"{origin}/") for allowed in origins):
            _LOG.warning(
                f'the status list is at {origin}: add that to "status_origins", or pass --status-list'
            )
            return None
        with Peer(origin, timeout=10) as server:
            path = parts.path + (f"?{parts.query}" if parts.query else "")
            reply = server.request("GET", path, headers={"Accept": "application/statuslist+jwt"})
    except (MythosError, UnicodeError) as error:
        _LOG.warning(f"could not fetch the status list: {error}")
        return None
    if reply.status != 200:
        _LOG.warning(f"could not fetch the status list: HTTP {reply.status} from {origin}")
        return None
    return reply.body.decode("ascii", "replace").strip()


def _issuer(path: Path) -> tuple[Issuer, dict[str, Any], tuple[str, ...]]:
    """The issuer, its keys, and the origins that serve its status lists."""
    settings = read_object(path.read_bytes(), where=path.name)

    def strings(key: str) -> tuple[str, ...]:
        value = settings.get(key, [])
        values = cast("list[Any]", value) if isinstance(value, list) else [value]
        if not all(isinstance(item, str) and item for item in values):
            raise AccessError(f"{path.name}: {key} must be a string or a list of strings")
        return tuple(values)

    anchors = tuple(root for file in strings("certificates") for root in _certificates(path.parent / file))
    name, audience, mapping = (settings.get(key) for key in ("issuer", "audience", "mapping"))
    uri = jwks_uri(settings, path.name)
    jwks = fetch_jwks(uri) if uri else settings.get("jwks", dict[str, Any]() if anchors else None)
    named = all(isinstance(value, str) and value for value in (name, audience))
    if not (named and isinstance(jwks, dict) and isinstance(mapping, dict)):
        raise AccessError(
            f"{path.name} is not a valid issuer file",
            expected="issuer, audience, mapping, and jwks_uri, jwks or certificates",
            found=", ".join(settings)[:120],
        )
    claims = ClaimsMapping.of(cast("dict[str, Any]", mapping))
    issuer = Issuer(str(name), str(audience), claims, strings("trusted_audiences"), strings("vct"), anchors)
    return issuer, cast("dict[str, Any]", jwks), (issuer.issuer, *strings("status_origins"))


def _certificates(path: Path) -> list[Certificate]:
    try:
        return load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError) as error:
        raise AccessError(f"could not read PEM certificates from {path}") from error


def _save_person(path: Path, person: dict[str, Any]) -> None:
    """Add or update a person's line, keeping fields that tokens do not set, such as the tenant."""
    lines: list[dict[str, Any]] = []
    if path.exists():
        # Rewriting the file must not count as a new attestation of everyone else: that would undo signals.
        written = {"attested_at": str(Instant(path.stat().st_mtime_ns // 1_000))}
        lines = [
            line if line.get("attested_at") else line | written
            for line, _ in json_lines(path.read_bytes(), where=path.name)
        ]
    old = next((line for line in lines if line.get("id") == person["id"]), dict[str, Any]())
    kept = [line for line in lines if line.get("id") != person["id"]]
    text = "".join(json.dumps(line, ensure_ascii=False) + "\n" for line in [*kept, old | person])
    write_private(path, text.encode())
