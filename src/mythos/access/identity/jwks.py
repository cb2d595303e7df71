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
    uri = settings.get("jwks_uri")
    if uri is None:
        return None

    if isinstance(uri, str):
        url = where(uri)
        if url.scheme == "https" or is_local(url):
            return uri
    raise AccessError(f"{file}: jwks_uri must be an https address")


def fetch_jwks(uri: str) -> dict[str, Any]:
    """Fetch a key set.

    Raises:
        MythosError: there is no answer, or it holds no keys.
    """
    url = where(uri)
    target = url.path or "/"
    if url.query:
        target += f"?{url.query}"

    with Peer(f"{url.scheme}://{url.netloc}", timeout=_TIMEOUT) as provider:
        reply = provider.request("GET", target, headers={"Accept": "application/json"})
    if reply.status != 200:
        raise NetworkError(f"no keys at {uri}", found=f"HTTP {reply.status}")

    jwks = read_object(reply.body, where=uri)
    if not isinstance(jwks.get("keys"), list) or not jwks["keys"]:
        raise AccessError(f"no keys at {uri}", expected='{"keys": […]}')
    return jwks
