"""Serves `/scim/v2`. A change is on disk, and in force at the hub, before it is answered.

The bearer token selects the tenant. The protocol itself is implemented by `scim2_server`.
"""

from __future__ import annotations

import asyncio
import json
import logging
import re
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any, Final, cast

from scim2_models import Error, InvalidSyntaxException, SCIMException, UnauthorizedException
from scim2_server.handler import ScimHandler
from scim2_server.requests import ScimRequest
from scim2_server.responses import SCIM_MEDIA_TYPE, ScimResponse
from scim2_server.service import ScimService
from starlette.requests import ClientDisconnect, Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base import strict_json
from mythos._base.http_body import read_body
from mythos.access.identity.directory import Directory, Tenant, open_directory
from mythos.access.identity.scim import ENTERPRISE, PERSON, PERSON_TEXT
from mythos.errors import HubError, QuotaError
from mythos.hub.scim.schema import provider
from mythos.hub.scim.storage import TenantStorage
from mythos.units import Instant

PREFIX: Final = "/scim/v2"
MAX_BODY: Final = 1 << 20
_BODY_SECONDS: Final = 30.0
_MANAGER: Final = ("manager", f"{ENTERPRISE}:manager")
_LOG: Final = logging.getLogger("mythos.hub.scim")


class ScimEndpoint:
    """The endpoint over the directory file at `path`; `apply` puts its changes into force."""

    def __init__(
        self, path: Path, apply: Callable[[], Awaitable[None]], now: Callable[[], Instant] = Instant.now
    ) -> None:
        self._path = path
        self._apply = apply
        self._now = now
        self._service = ScimService(provider())
        # Together they keep a busy directory from taking more than two of the hub's threads.
        self._authenticating = asyncio.Lock()
        self._working = asyncio.Lock()
        with open_directory(path, write=True):
            pass  # creates the file, so that tenants can be connected while the hub runs

    def routes(self) -> Sequence[Route]:
        """The routes to add to the hub."""
        return [
            Route(PREFIX + "/{path:path}", self._respond, methods=["GET", "POST", "PUT", "PATCH", "DELETE"])
        ]

    async def _respond(self, http: Request) -> Response:
        try:
            response = await self._serve(http)
        except SCIMException as error:
            response = self._service.error_response(error)
        except UnicodeError:
            return _error(400, "The request contains text that is not valid Unicode.")
        except QuotaError:
            return _error(413, f"A request can have at most {MAX_BODY} bytes.")
        except (TimeoutError, ClientDisconnect):
            return _error(408, "The request body did not arrive in time.")
        except HubError as error:
            _LOG.error("%s", error)
            return _error(503, "The hub cannot use its storage at the moment. Try again later.")
        headers = response.headers | {"Cache-Control": "no-store"}
        if response.body is None:
            return Response(status_code=response.status, headers=headers)
        return JSONResponse(response.body, response.status, headers)

    async def _serve(self, http: Request) -> ScimResponse:
        base = str(http.base_url).rstrip("/") + PREFIX
        path = "/" + http.path_params["path"]
        request = ScimRequest(http.method, base, path, dict(http.query_params), http.headers.items())
        async with self._authenticating:
            await asyncio.to_thread(self._authenticate, request)
        async with asyncio.timeout(_BODY_SECONDS):
            request.body = await read_body(http, MAX_BODY)
        async with self._working:
            response = await asyncio.to_thread(self._handle, request)
            if http.method != "GET":
                await self._apply()
        return response

    def _authenticate(self, request: ScimRequest) -> None:
        with open_directory(self._path) as directory:
            _tenant(directory, request)

    def _handle(self, request: ScimRequest) -> ScimResponse:
        _normalise(request)
        with open_directory(self._path, write=request.method != "GET") as directory:
            # Checked again: the token may have been revoked while the request waited.
            storage = TenantStorage(
                directory, _tenant(directory, request), self._service.provider, self._now()
            )
            return ScimHandler(self._service, storage).handle(request)


def _normalise(request: ScimRequest) -> None:
    """Rewrite the forms of Entra ID that `scim2_server` does not accept."""
    if "filter" in request.query:
        pattern = r'^(id eq "[^"]*" and) manager eq'
        condition = re.sub(pattern, rf"\1 {ENTERPRISE}:manager.value eq", request.query["filter"])
        request.query = {**request.query, "filter": condition}
    if request.body:
        try:
            request.body = json.dumps(_repair_managers(strict_json.loads(request.body))).encode()
        except ValueError as error:
            raise InvalidSyntaxException(detail="The body is not valid JSON.") from error
    # Unknown extensions are ignored, but this one would lose facts silently. Its URN is no valid PATCH path.
    if f'"{PERSON}":'.encode() in request.body:
        raise InvalidSyntaxException(detail=f"{PERSON} is for imported files. Push facts in {PERSON_TEXT}.")


def _repair_managers(value: Any) -> Any:
    """Apply `_repair_manager` to every object of a document, from the inside out."""
    if isinstance(value, dict):
        members = cast("dict[str, Any]", value)
        return _repair_manager({key: _repair_managers(inner) for key, inner in members.items()})
    return list(map(_repair_managers, cast("list[Any]", value))) if isinstance(value, list) else value


def _repair_manager(item: dict[str, Any]) -> dict[str, Any]:
    """Entra ID sends a user's manager as a bare id, or in an array, where the RFC has an object."""
    keys = _MANAGER
    if item.get("path") in _MANAGER:
        item["path"] = _MANAGER[1]
        keys = ("value",)
        if str(item.get("op")).lower() == "remove":
            item.pop("value", None)
    for key in keys:
        match item.get(key):
            case str(manager) | [{"value": str(manager)}]:
                item[key] = {"value": manager}
            case _:
                pass
    return item


def _tenant(directory: Directory, request: ScimRequest) -> Tenant:
    scheme, _, token = (request.header("authorization") or "").partition(" ")
    tenant = directory.authenticate(token.strip()) if scheme.lower() == "bearer" else None
    if tenant is None:
        raise UnauthorizedException(detail="Send the directory's token as Authorization: Bearer TOKEN.")
    return tenant


def _error(status: int, detail: str) -> Response:
    return JSONResponse(Error(status=status, detail=detail).model_dump(), status, media_type=SCIM_MEDIA_TYPE)
