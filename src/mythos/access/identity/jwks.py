"""Fetch an identity provider's keys from its `jwks_uri`. Providers replace them without notice."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from mythos._base.http import Peer, is_local, where
from mythos.access.people import read_object
from mythos.errors import AccessError, NetworkError

_TIMEOUT: Final = 10.0


def jwks_uri(settings: Mapping[str, Any], file: str) -> str | None:
    """Return the `jwks_uri` of a provider's settings, if they have one.

    Raises:
        MythosError: it is no address, or whoever is on the way could replace the keys.
    """
    if (uri := settings.get("jwks_uri")) is None:
        return None
    if not isinstance(uri, str) or not ((url := where(uri)).scheme == "https" or is_local(url)):
        raise AccessError(f"{file}: jwks_uri must be an https address")
    return uri


def fetch_jwks(uri: str) -> dict[str, Any]:
    """Fetch a key set.

    Raises:
        MythosError: there is no answer, or it holds no keys.
    """
    url = where(uri)
    with Peer(f"{url.scheme}://{url.netloc}", timeout=_TIMEOUT) as provider:
        target = (url.path or "/") + (f"?{url.query}" if url.query else "")
        reply = provider.request("GET", target, headers={"Accept": "application/json"})
    if reply.status != 200:
        raise NetworkError(f"no keys at {uri}", found=f"HTTP {reply.status}")
    jwks = read_object(reply.body, where=uri)
    if not (isinstance(jwks.get("keys"), list) and jwks["keys"]):
        raise AccessError(f"no keys at {uri}", expected='{"keys": […]}')
    return jwks
