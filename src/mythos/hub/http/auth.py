"""Authenticates requests, by an API key in a header or by a browser's session cookie."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Callable
from typing import Final

from starlette.requests import Request

from mythos.hub.http.egress import TENANT
from mythos.hub.http.sessions import Sessions
from mythos.hub.monitoring.observation import KEY
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.storage.store import Caller, KeyRow, Scope, Store
from mythos.hub.storage.usage import HourlyUsage
from mythos.units import Instant

_HOUR: Final = 3_600_000_000
NO_KEY: Final = Problem(401, "A valid API key is needed: Authorization: Bearer KEY.", "invalid_api_key")
WRONG_SCOPE: Final = Problem(
    403, "This API key's scope does not allow this request.", "wrong_scope", kind="permission_error"
)


class Authenticator:
    """Identifies the caller of a request. `sessions` holds the browser sessions.

    `refusal` returns the problem for a key name that may use no route, such as a deactivated user's.
    """

    def __init__(self, store: Store, refusal: Callable[[str], Problem | None] | None = None) -> None:
        self._store = store
        self._refusal = refusal
        self.sessions = Sessions()
        self._just_read: dict[bytes, Caller | None] = {}

    async def require(self, request: Request, scope: Scope) -> Caller:
        """Do as `find`, but raise `ApiError`."""
        if isinstance(caller := await self.find(request, scope), Problem):
            raise ApiError(caller)
        return caller

    async def find(self, request: Request, scope: Scope) -> Caller | Problem:
        """Return the caller if their key has this scope (an operator's has all), or else the problem."""
        given = list[str]()
        key = ""
        for name, value in request.scope["headers"]:
            if name == b"authorization":
                given.append(value.decode("latin-1"))
            elif name == b"x-api-key" and not key:
                key = value.decode("latin-1")
        if key and not given:  # as Anthropic's clients send it
            caller = await self.of_key(key.strip())
        elif given:
            kind, _, key = given[0].partition(" ") if len(given) == 1 else ("", "", "")
            caller = await self.of_key(key.strip()) if kind.lower() == "bearer" else None
        else:
            caller = await self.of_key(await self.sessions.key(request) or "")
        if caller is None:
            return NO_KEY
        request.scope[TENANT] = caller.tenant
        request.scope[KEY] = caller.key
        if self._refusal and (problem := self._refusal(caller.tenant)):
            return problem
        return caller if caller.scope in {scope, "operate"} else WRONG_SCOPE

    async def of_key(self, key: str) -> Caller | None:
        """Return the holder of an API key, or None if this hub does not know the key.

        Requests that have already arrived share a lookup. One sent after a revocation never does.
        """
        if not key:
            return None
        digest = hashlib.sha256(key.encode(errors="replace")).digest()  # a dict compares in variable time
        if digest not in self._just_read:
            with self._store.named():
                self._just_read[digest] = self._store.caller(key)
            asyncio.get_running_loop().call_soon(self._just_read.pop, digest)
        return self._just_read[digest]

    async def seen(self, now: Instant) -> tuple[dict[str, HourlyUsage], list[KeyRow]]:
        """Return each tenant's usage in the last 24 hours, and all issued keys, for operators."""
        used: dict[str, HourlyUsage] = {}
        for row in await self._store.run(self._store.usage, now.micros // _HOUR - 24):
            used.setdefault(row[3], HourlyUsage()).add(HourlyUsage(*row[4:]))
        return used, await self._store.run(self._store.issued_keys)
