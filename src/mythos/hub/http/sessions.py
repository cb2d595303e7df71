"""Browser sessions: a cookie maps to an API key, in this process's memory only.

A request without an `Authorization` header may use the cookie, but only from this hub's own pages: it is
`SameSite=Strict`, and a request that changes state must come from the same origin.
"""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable
from typing import Final
from urllib.parse import urlsplit

from starlette.requests import Request

COOKIE: Final = "mythos-session"
LASTS: Final = 12 * 3600.0
"""Seconds after which a browser signs in again."""

_MAX_SESSIONS: Final = 10_000
_SAFE_METHODS: Final = frozenset({"GET", "HEAD"})


class Sessions:
    """The sessions of one hub. All methods belong to its event loop."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._sessions: dict[str, tuple[str, float]] = {}

    def begin(self, key: str) -> str:
        """Start a session for a verified key and return the cookie value. Evicts the oldest when full."""
        while len(self._sessions) >= _MAX_SESSIONS:
            del self._sessions[next(iter(self._sessions))]
        name = secrets.token_urlsafe(32)
        self._sessions[name] = (key, self._clock() + LASTS)
        return name

    def end(self, request: Request) -> None:
        """Sign out."""
        self._sessions.pop(request.cookies.get(COOKIE, ""), None)

    def key(self, request: Request) -> str | None:
        """The session's API key; None if it is unknown or expired, or for a cross-origin write."""
        key, until = self._sessions.get(request.cookies.get(COOKIE, ""), ("", 0.0))
        if not key or until <= self._clock():
            return None
        return key if request.method in _SAFE_METHODS or same_origin(request) else None


def same_origin(request: Request) -> bool:
    """Whether the browser reports that the request came from one of this hub's pages."""
    site = request.headers.get("sec-fetch-site")
    if site is not None:
        return site == "same-origin"
    origin = request.headers.get("origin", "")
    return bool(origin) and urlsplit(origin).netloc == request.headers.get("host")
