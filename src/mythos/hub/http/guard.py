"""What surrounds the routes of a hub or a front: the checks of Host and Origin, and the error responses.

The Host header must name this server, or a web page that a person visits could speak to a hub on their own
machine (DNS rebinding).
"""

from __future__ import annotations

import logging
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from starlette.applications import Starlette
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import Request as HttpRequest
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from mythos._base.http_server import describe_error
from mythos.errors import HubError
from mythos.hub.http.body import release_body
from mythos.hub.protocol.dialects import dialect_at
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.answer import problem_of, send_problem

_LOG: Final = logging.getLogger("mythos.hub")
_LOOPBACK: Final = frozenset({"127.0.0.1", "localhost", "[::1]"})
_METHODS: Final = ("GET", "POST", "DELETE")
_EXPOSED_HEADERS: Final = ("x-mythos-receipt", "x-mythos-left-out", "retry-after")


@dataclass(frozen=True, slots=True)
class WithLoopback:
    """The loopback's host names, and others that may change while the hub runs."""

    others: Container[str]

    def __contains__(self, name: object) -> bool:
        return isinstance(name, str) and (name in _LOOPBACK or name in self.others)


def with_origins(app: ASGIApp, origins: Sequence[str]) -> ASGIApp:
    """Let web pages from these origins call the API. They send no cookies, which are only for the console."""
    if not origins:
        return app

    return CORSMiddleware(
        app, origins, _METHODS, allow_headers=["*"], expose_headers=_EXPOSED_HEADERS, max_age=86_400
    )


def guarded_app(routes: Sequence[Route], answering: Mapping[str, Route], hosts: Container[str]) -> ASGIApp:
    """Check the Host header, and route generation requests around Starlette, which adds a cost per token."""
    handlers: Any = {404: _not_found, 405: _not_found, ApiError: _refused, Exception: _server_error}
    app = Starlette(routes=routes, exception_handlers=handlers)

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await app(scope, receive, send)
            return
        host = dict(scope["headers"]).get(b"host", b"").decode("latin-1").lower()
        if _without_port(host) not in hosts:
            problem = Problem(421, "Unknown host name. The operator can allow it with --name.", "wrong_host")
            await send_problem(problem, send)
            return
        try:
            if scope["method"] == "POST" and scope["path"] in answering:
                route = scope["route"] = answering[scope["path"]]
                await route.app(scope, receive, send)
            else:
                await app(scope, receive, send)
        except ApiError:
            raise  # the egress limit blocked even the error response
        except Exception as error:  # noqa: BLE001 (it is answered already; may quote user content)
            _LOG.error("a request broke: %s", error if isinstance(error, HubError) else describe_error(error))
        finally:
            release_body(scope)

    return guarded


def _without_port(host: str) -> str:
    if host.startswith("["):
        return host.partition("]")[0] + "]"
    return host.partition(":")[0]


async def _not_found(request: HttpRequest, error: Exception) -> ASGIApp:
    status = getattr(error, "status_code", 404)
    message = "There is nothing here for this method and path."
    if status == 404 and request.scope["path"].count("/v1") != 1:
        message += " The base URL ends in /v1 for OpenAI's clients, and has no /v1 for Anthropic's."
    return _refusal(request, Problem(status, message, "not_found"))


async def _refused(request: HttpRequest, error: ApiError) -> ASGIApp:
    return _refusal(request, error.problem)


async def _server_error(request: HttpRequest, error: Exception) -> ASGIApp:
    return _refusal(request, problem_of(error))


def _refusal(request: HttpRequest, problem: Problem) -> ASGIApp:
    """Return an error response in the format of the API that the request's path belongs to."""

    async def respond(_scope: Scope, _receive: Receive, send: Send) -> None:
        await send_problem(problem, send, dialect_at(request.scope["path"]))

    return respond
