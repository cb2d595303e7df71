"""`mythos access accept`: verifies an ID token or a credential and records the person's facts."""

from __future__ import annotations

import json
import os
import secrets
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

import click

from mythos._base.files import locked_folder, private_folder, sync_folder, write_private
from mythos.cli._options import json_option
from mythos.cli._output import emit, say
from mythos.errors import AccessError, MythosError

if TYPE_CHECKING:
    from cryptography.x509 import Certificate

    from mythos.access.identity.oidc import Issuer
    from mythos.units import Digest, Instant

_FILE = click.Path(path_type=Path, exists=True, dir_okay=False)


@click.command()
@click.argument("token", type=click.Path(path_type=Path, exists=True, dir_okay=False, allow_dash=True))
@click.option(
    "--issuer",
    "provider",
    type=_FILE,
    required=True,
    help="The issuer's settings (JSON): issuer, audience, mapping, and jwks or certificates.",
)
@click.option("--nonce", required=True, help="The nonce sent with this sign-in; the token must contain it.")
@click.option(
    "--used",
    type=click.Path(path_type=Path, file_okay=False),
    required=True,
    help="A private folder that remembers accepted tokens until they expire.",
)
@click.option(
    "--out",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Add or update the person in this JSONL file.",
)
@click.option("--status-list", type=_FILE, help="Use this status list token instead of fetching it.")
@json_option
def accept(
    token: Path,
    provider: Path,
    nonce: str,
    used: Path,
    out: Path | None,
    status_list: Path | None,
    as_json: bool,
) -> None:
    r"""Verify TOKEN (an ID token or an SD-JWT presentation; - reads standard input) and print the person.

    Exits with status 1 and a reason if the token is rejected. The reason `unknown_key` usually means that the
    issuer has rotated its keys: copy its current JWKS into the issuer file.

    \b
    mythos access accept token.jwt --issuer issuer.json --nonce n-0S6 --used used/ --out persons.jsonl
    """
    from mythos.access.identity.oidc import verify_id_token
    from mythos.access.identity.sdjwt import verify_sd_jwt
    from mythos.access.identity.tokens import TOKEN_LIMIT, Rejected
    from mythos.units import Instant

    with sys.stdin.buffer if str(token) == "-" else token.open("rb") as file:
        text = file.read(TOKEN_LIMIT + 1).decode("ascii", "replace").rstrip("\r\n")
    issuer, jwks, origins = _issuer(provider)
    used_tokens, now = _UsedTokens(private_folder(used)), Instant.now()
    check = verify_id_token
    if "~" in text:
        check = partial(verify_sd_jwt, status_lists=partial(_status_list, status_list, origins))
        if not issuer.credential_types:
            say(f'warning: {provider.name} sets no "vct", so any credential type of this issuer is accepted')
    result = check(text, issuer, jwks, now, nonce=nonce, used=used_tokens)
    with locked_folder(used):
        if not isinstance(result, Rejected) and not used_tokens.add(result.token, result.expires, now):
            result = Rejected("replayed")
    if isinstance(result, Rejected):
        emit(
            {"verified": False, "reason": result.reason},
            as_json=as_json,
            line=f"rejected: {result.reason}",
        )
        sys.exit(1)
    if out is not None:
        with locked_folder(out.parent):
            _save_person(
                out,
                result.person.to_dict()
                | {"attested_at": str(now)}
                | ({"email": result.email} if result.email else {}),
            )
    document = {"verified": True, "person": result.person.to_dict(), "assurance": result.assurance}
    emit(document, as_json=as_json, line=json.dumps(document["person"], ensure_ascii=False))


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
    from mythos._base.http import Peer, where
    from mythos.access.identity.tokens import LIST_LIMIT

    if file is not None:
        with file.open("rb") as stream:
            return stream.read(LIST_LIMIT + 1).decode("ascii", "replace").strip()
    try:
        parts = where(uri)
        origin = f"{parts.scheme}://{parts.netloc}"
        if not any(f"{allowed}/".startswith(f"{origin}/") for allowed in origins):
            say(f'the status list is at {origin}: add that to "status_origins", or pass --status-list')
            return None
        with Peer(origin, timeout=10) as server:
            path = parts.path + (f"?{parts.query}" if parts.query else "")
            reply = server.request("GET", path, headers={"Accept": "application/statuslist+jwt"})
    except (MythosError, UnicodeError) as error:
        say(f"could not fetch the status list: {error}")
        return None
    if reply.status != 200:
        say(f"could not fetch the status list: HTTP {reply.status} from {origin}")
        return None
    return reply.body.decode("ascii", "replace").strip()


def _issuer(path: Path) -> tuple[Issuer, dict[str, Any], tuple[str, ...]]:
    """The issuer, its keys, and the origins that serve its status lists."""
    from mythos.access.identity.claims import ClaimsMapping
    from mythos.access.identity.oidc import Issuer
    from mythos.access.people import read_object

    settings = read_object(path.read_bytes(), where=path.name)

    def strings(key: str) -> tuple[str, ...]:
        value = settings.get(key, [])
        values = cast("list[Any]", value) if isinstance(value, list) else [value]
        if not all(isinstance(item, str) and item for item in values):
            raise AccessError(f"{path.name}: {key} must be a string or a list of strings")
        return tuple(values)

    anchors = tuple(root for file in strings("certificates") for root in _certificates(path.parent / file))
    name, audience, mapping = (settings.get(key) for key in ("issuer", "audience", "mapping"))
    jwks = settings.get("jwks", dict[str, Any]() if anchors else None)
    named = all(isinstance(value, str) and value for value in (name, audience))
    if not (named and isinstance(jwks, dict) and isinstance(mapping, dict)):
        raise AccessError(
            f"{path.name} is not a valid issuer file",
            expected="issuer, audience, mapping, and jwks or certificates",
            found=", ".join(settings)[:120],
        )
    claims = ClaimsMapping.of(cast("dict[str, Any]", mapping))
    issuer = Issuer(str(name), str(audience), claims, strings("trusted_audiences"), strings("vct"), anchors)
    return issuer, cast("dict[str, Any]", jwks), (issuer.issuer, *strings("status_origins"))


def _certificates(path: Path) -> list[Certificate]:
    from cryptography.x509 import load_pem_x509_certificates

    try:
        return load_pem_x509_certificates(path.read_bytes())
    except (OSError, ValueError) as error:
        raise AccessError(f"could not read PEM certificates from {path}") from error


def _save_person(path: Path, person: dict[str, Any]) -> None:
    """Add or update a person's line, keeping fields that tokens do not set, such as the tenant."""
    from mythos.access.people import json_lines
    from mythos.units import Instant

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
