"""The hub's HTTP routes: authentication, request parsing and the responses that need no engine.

Every route but `/healthz` and `/readyz` needs a key. The Host header must name this hub, or a web page that a
person visits could speak to a hub on their own machine (DNS rebinding). Nothing a person wrote is logged.
"""

from __future__ import annotations

import asyncio
import functools
import logging
import time
from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from typing import Any, Final, cast

from starlette.applications import Starlette
from starlette.requests import Request as HttpRequest
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from mythos._base import strict_json
from mythos._base.http_server import describe_error
from mythos.errors import HubError
from mythos.hub.asking.requests import ASK, as_question, tool
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.backends.upstream import RemoteEngine
from mythos.hub.http.auth import Authenticator
from mythos.hub.http.memory import HeldMemory, RequestMemory
from mythos.hub.http.openapi import openapi_document
from mythos.hub.http.readiness import readiness_route
from mythos.hub.monitoring.gateway import GatewayGauges
from mythos.hub.protocol.anthropic import read_count
from mythos.hub.protocol.conversation import Asked, Request
from mythos.hub.protocol.dialects import DIALECTS, Dialect, dialect_at
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.fields import Json, ParseContext, parse_json
from mythos.hub.protocol.fitting import fit
from mythos.hub.serving.answer import (
    Answer,
    Parts,
    count_tokens,
    problem_of,
    send_problem,
)
from mythos.hub.serving.outlet import CLIENT_LEFT, left_out_header
from mythos.hub.serving.residency import COUNTRY, demanded_weights, require_weights
from mythos.hub.storage.receipts import Erased, Held, Pending
from mythos.hub.storage.store import Caller, Store
from mythos.units import Instant

__all__ = ["create_app"]

_HELD: Final = "mythos.memory"
"""The key in the ASGI scope of the memory that a request with a body holds."""

_COUNTRY: Final = COUNTRY.encode()
_LOG: Final = logging.getLogger("mythos.hub")
_NO_EMBEDDINGS: Final = Problem(
    501,
    "This hub makes no embeddings: its operator can add a model for them (mythos serve --embeddings).",
    "embeddings_not_available",
    kind="not_implemented",
)
_NO_RECEIPT: Final = Problem(404, "You have no such receipt.", "receipt_not_found")
_NO_DATA: Final = Problem(
    501,
    "This hub has no data to answer from (mythos serve --data).",
    "data_not_available",
    kind="not_implemented",
)


def create_app(
    parts: Parts,
    store: Store,
    hosts: Container[str],
    more: Sequence[Route] = (),
    *,
    callers: Authenticator | None = None,
    unready: Callable[[], Problem | None] = lambda: None,
    open_load: bool = False,
) -> ASGIApp:
    """The ASGI application.

    Args:
        parts: the hub's components that produce an answer.
        store: holds the API keys.
        hosts: the names under which this hub may be called, lower case and without port.
        more: further routes, which do their own authorisation.
        callers: authenticates callers, if `more` shares it. Default: one over `store`.
        unready: returns the reason, if any, why nobody is served although a model is open.
        open_load: answer /metrics without a key, with only the load gauges.
    """
    front = _Routes(parts, callers or Authenticator(store))
    answering = {
        dialect.path: Route(dialect.path, _GenerationRoute(front, dialect), methods=["POST"])
        for dialect in DIALECTS.values()
    }
    routes = [
        *answering.values(),
        Route("/v1/messages/count_tokens", front.count, methods=["POST"]),
        Route("/v1/ask", front.tools, methods=["GET"]),
        Route("/v1/mcp", front.mcp, methods=["POST"]),
        Route("/v1/models", front.models),
        Route("/v1/models/{name:path}", front.model),
        Route("/v1/receipts/{name}", front.receipt),
        Route("/v1/receipts/{name}", front.erase, methods=["DELETE"]),
        Route("/openapi.json", front.openapi),
        Route("/healthz", front.health),
        Route("/metrics", front.load if open_load else front.metrics),
        *more,
        readiness_route(parts.keeper, store, unready),  # last, because a replica brings its own
    ]
    handlers: Any = {404: _not_found, 405: _not_found, ApiError: _refused, Exception: _server_error}
    return _guard(Starlette(routes=routes, exception_handlers=handlers), answering, hosts)


def _guard(app: ASGIApp, answering: Mapping[str, Route], hosts: Container[str]) -> ASGIApp:
    """Check the Host header, and route generation requests around Starlette, which adds a cost per token."""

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
            if _HELD in scope:
                scope[_HELD].release()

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


@dataclass(frozen=True, slots=True)
class _GenerationRoute:
    """The route of one dialect (an API format, such as OpenAI's chat completions)."""

    front: _Routes
    dialect: Dialect

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        answer = None
        try:
            answer = await self.front.read(HttpRequest(scope, receive), self.dialect)
            await answer(scope, receive, send)
        except ApiError as error:
            await send_problem(error.problem, send, self.dialect)
        except Exception as error:
            if answer is None or not answer.started:
                await send_problem(problem_of(error), send, self.dialect)
            raise


class _Routes:
    """The route handlers. They raise `ApiError`, and one handler renders it in the client's API format."""

    def __init__(self, parts: Parts, callers: Authenticator) -> None:
        self._parts = parts
        self._callers = callers
        self._since = int(time.time())
        self._gateway = GatewayGauges()
        self._memory = RequestMemory(parts.limits.body)

    async def read(self, http: HttpRequest, dialect: Dialect) -> Answer:
        """Authenticate and parse a generation request, and return the `Answer` that will run it."""
        caller = await self._callers.require(http, "use")
        context = await self._read_body(http, caller)
        state = self._parts.keeper.state
        if dialect.api == "embeddings":
            return self._embed(caller, context, dialect)
        request = dialect.parse(context)
        if dialect.api == "chat" and (request.model or "").startswith(ASK):
            request = as_question(request)
        if request.ask is not None:
            return self._ask(caller, request, request.ask, self._new_id(dialect))
        serving = _serving(state, request.model)
        request = await _fit_to_engine(request, serving)
        return Answer(self._parts, caller, request, serving.model, self._new_id(dialect))

    def _new_id(self, dialect: Dialect) -> str:
        return dialect.new_id() + self._parts.receipts.suffix

    async def _read_body(self, http: HttpRequest, caller: Caller) -> ParseContext:
        """Read the body. Bytes are counted as they arrive, because `Content-Length` may be absent."""
        headers = dict(http.scope["headers"])
        if caller.countries or _COUNTRY in headers:
            self._parts.residency.require(caller.countries, http.headers.getlist(COUNTRY))

        limits = self._parts.limits
        held = http.scope[_HELD] = HeldMemory(self._memory, caller.tenant)
        _make_room(held, int(headers.get(b"content-length", 0)), limits.body)

        chunks: list[bytes] = []
        size = 0
        try:
            async with asyncio.timeout(limits.body_seconds):
                while True:
                    message = await http.receive()
                    if message["type"] == "http.disconnect":
                        raise ApiError(CLIENT_LEFT)
                    chunks.append(message.get("body", b""))
                    size += len(chunks[-1])
                    _make_room(held, size, limits.body)
                    if not message.get("more_body"):
                        break
        except TimeoutError:
            message = f"The body did not arrive within {limits.body_seconds:g} s."
            raise ApiError(Problem(408, message, "body_timeout")) from None

        body = b"".join(chunks)
        held.expect_values(body)
        return ParseContext(body, limits.messages, limits.tools)

    async def count(self, http: HttpRequest) -> Response:
        """Say how many tokens a message would have."""
        caller = await self._callers.require(http, "use")
        context = await self._read_body(http, caller)
        request = read_count(parse_json(context.raw), context)
        serving = _serving(self._parts.keeper.state, request.model)
        require_weights(demanded_weights(http.scope), serving)
        request = await _fit_to_engine(request, serving)
        response = JSONResponse({"input_tokens": await count_tokens(self._parts, caller, request, serving)})
        response.raw_headers += left_out_header(request.left_out)
        return response

    async def tools(self, http: HttpRequest) -> Response:
        """Give the tool definition with which a model can call `POST /v1/ask`."""
        await self._callers.require(http, "use")
        if self._parts.desk is None:
            raise ApiError(_NO_DATA)
        return JSONResponse({"tools": [tool(self._parts.desk.data)]}, headers={"cache-control": "no-store"})

    async def mcp(self, http: HttpRequest) -> Response:
        """Answer a message of an agent's MCP client."""
        caller = await self._callers.require(http, "use")
        dialect = DIALECTS["ask"]
        if self._parts.desk is None:
            raise ApiError(_NO_DATA)
        context = await self._read_body(http, caller)
        try:  # importing the SDK takes a second, so a thread does it
            agents = await asyncio.to_thread(import_module, "mythos.hub.asking.agents")
        except ModuleNotFoundError:
            raise ApiError(replace(_NO_DATA, message="This hub lacks the extra mcp.")) from None

        def ask(raw: bytes) -> Answer:
            request = dialect.parse(ParseContext(raw))
            return self._ask(caller, request, cast("Asked", request.ask), self._new_id(dialect))

        return await agents.exchange(http, context.raw, list(self._parts.desk.data), ask)

    def _ask(self, caller: Caller, request: Request, question: Asked, receipt: str) -> Answer:
        """Answer a question to data; the person is the caller."""
        if (desk := self._parts.desk) is None:
            raise ApiError(_NO_DATA)
        serving = _serving(self._parts.keeper.state)
        words = request.api == "chat"
        name = question.data if question.data is not None or len(desk.data) > 1 else next(iter(desk.data))
        data = desk.data.get(name or "")
        if data is None:
            message = f"There is no data {name[:100]!r} here." if name else "Say which data to use."
            message += f" There is: {', '.join(desk.data)}."
            param = "model" if words else "data"
            raise ApiError(Problem(404 if name else 400, message, "data_not_found", param=param))
        source = desk.source(data, question, caller.tenant, self._parts.admission, words=words)
        return Answer(self._parts, caller, request, serving.model, receipt, source)

    def _embed(self, caller: Caller, context: ParseContext, dialect: Dialect) -> Answer:
        if (embedder := self._parts.embedder) is None:
            raise ApiError(_NO_EMBEDDINGS)
        request = dialect.parse(context)
        serving = _serving(embedder.keeper.state, request.model)
        request = fit(request, serving.abilities)
        parts = replace(self._parts, keeper=embedder.keeper)
        return Answer(
            parts, caller, request, serving.model, self._new_id(dialect), embedder.source(request, caller)
        )

    async def openapi(self, _http: HttpRequest) -> Response:
        """Give the OpenAPI document, which reveals nothing about this hub but its limits."""
        return Response(self._openapi, media_type="application/json")

    @functools.cached_property
    def _openapi(self) -> bytes:
        return openapi_document(self._parts.limits)

    async def models(self, http: HttpRequest) -> Response:
        listed = await self._models(http)
        page = {"has_more": False, "first_id": listed[0]["id"], "last_id": listed[-1]["id"]}
        return JSONResponse({"object": "list", "data": listed, **(page if "type" in listed[0] else {})})

    async def model(self, http: HttpRequest) -> Response:
        name = http.path_params["name"]
        for entry in await self._models(http):
            if entry["id"] == name:
                return JSONResponse(entry)
        raise ApiError(
            Problem(404, f"There is no model {name[:100]!r} here.", "model_not_found", param="model")
        )

    async def _models(self, http: HttpRequest) -> list[Json]:
        """List the models, with Anthropic's extra fields if an Anthropic client asks."""
        await self._callers.require(http, "use")
        serving = _serving(self._parts.keeper.state)
        embedder = self._parts.embedder
        desk = self._parts.desk
        extra = {
            "weights": str(serving.weights),
            "lease_until": _lease_end(serving),
            "sealed": serving.sealed,
            "country": self._parts.residency.country,
        }
        about = {"object": "model", "created": self._since, "owned_by": "mythos"}
        context = {"context_length": serving.abilities.context} if serving.abilities.context else {}
        listed: list[Json] = [{"id": serving.model, **about, **context, "mythos": extra}]
        if embedder is not None and isinstance(public := embedder.keeper.state, Serving):
            listed.append(
                {"id": public.model, **about, "mythos": {"weights": str(public.weights), "embeddings": True}}
            )
        listed += [
            {"id": ASK + name, **about, "mythos": {"data": name}} for name in (desk.data if desk else ())
        ]
        if "anthropic-version" not in http.headers:
            return listed
        created = str(Instant(self._since * 1_000_000))
        return [
            {**entry, "type": "model", "display_name": entry["id"], "created_at": created} for entry in listed
        ]

    async def receipt(self, http: HttpRequest) -> Response:
        caller = await self._callers.require(http, "use")
        name = http.path_params["name"]
        answer = b"answer=true" in http.scope["query_string"].split(b"&")
        match await self._parts.receipts.fetch(name, caller.tenant, answer=answer):
            case None:
                raise ApiError(_NO_RECEIPT)
            case Pending(seconds):
                return JSONResponse({"id": name, "state": "pending"}, 202, {"retry-after": str(seconds)})
            case Erased(statement):
                message = "The openings of this receipt are erased; its leaf still stands in the log."
                more = (("erasure", strict_json.loads(statement)),)
                raise ApiError(Problem(410, message, "receipt_erased", more=more))
            case receipt:
                return Response(receipt, media_type="application/json")

    async def erase(self, http: HttpRequest) -> Response:
        """Erase a transcript, and answer with the signed statement of that."""
        caller = await self._callers.require(http, "use")
        name = http.path_params["name"]
        if self._parts.residency.retention.audited:
            message = "An auditor may draw any transcript of this hub, so none is erased before its time."
            raise ApiError(Problem(409, message, "retention_minimum"))
        match await self._parts.receipts.erase(name, caller.tenant):
            case None:
                raise ApiError(_NO_RECEIPT)
            case Pending(seconds):
                message = "The receipt is not witnessed yet. Fetch it first: erasing takes its openings."
                raise ApiError(Problem(409, message, "receipt_pending", retry=seconds))
            case Held(until):
                raise ApiError(
                    Problem(409, f"This transcript must be kept until {until}.", "retention_minimum")
                )
            case Erased(statement):
                return Response(statement, media_type="application/json")

    async def health(self, _http: HttpRequest) -> Response:
        return JSONResponse({"status": "ok"})

    async def load(self, http: HttpRequest) -> Response:
        """Serve the load gauges that an inference gateway routes by; with a key, serve all metrics."""
        if "authorization" in http.headers or "x-api-key" in http.headers:
            return await self.metrics(http)
        admission = self._parts.admission
        state = self._parts.keeper.state
        engine = state.engine if isinstance(state, Serving) else None
        text = await self._gateway.text(engine, live=len(admission.live), waiting=admission.waiting)
        return PlainTextResponse(text)

    async def metrics(self, http: HttpRequest) -> Response:
        await self._callers.require(http, "metrics")
        admission = self._parts.admission
        serving = self._parts.keeper.state
        gauges = {
            "mythos_serving": float(not isinstance(serving, Problem)),
            "mythos_live_requests": len(admission.live),
            "mythos_waiting_requests": admission.waiting,
            "mythos_oldest_unwitnessed_receipt_seconds": round(self._parts.receipts.unwitnessed_seconds(), 3),
        }
        if isinstance(serving, Serving) and serving.sealed:
            gauges["mythos_lease_left_seconds"] = round(serving.until.since(Instant.now()))
            if serving.grant_until:
                gauges["mythos_grant_left_seconds"] = round(serving.grant_until.since(Instant.now()))
        return PlainTextResponse(
            self._parts.metrics.text(gauges), media_type="text/plain; version=0.0.4; charset=utf-8"
        )


def _lease_end(serving: Serving) -> str | None:
    return str(serving.until) if serving.sealed else None


async def _fit_to_engine(request: Request, serving: Serving) -> Request:
    if isinstance(serving.engine, RemoteEngine):
        await serving.engine.examine_for(request)
    return fit(request, serving.abilities)


def _serving(state: Serving | Problem, model: str | None = None) -> Serving:
    """Return the serving engine if it has the requested model; otherwise raise `ApiError`."""
    if isinstance(state, Problem):
        raise ApiError(state)
    if model not in (None, state.model, *state.former_names) and model != str(state.weights):
        message = f"There is no model {str(model)[:100]!r} here; there is {state.model!r}."
        raise ApiError(Problem(404, message, "model_not_found", param="model"))
    return state


def _make_room(held: HeldMemory, size: int, limit: int) -> None:
    if size > limit:
        raise ApiError(Problem(413, f"The body is over {limit} bytes.", "body_too_large"))
    held.expect(size)
