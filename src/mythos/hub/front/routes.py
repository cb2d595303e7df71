"""A front's HTTP routes: they authenticate a request, and choose the hub that answers it."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Container, Sequence
from dataclasses import dataclass

import msgspec
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from mythos._base.prometheus import CONTENT_TYPE
from mythos.errors import HubError
from mythos.hub.front.metrics import MODEL, FrontMetrics
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.front.receipts import ReceiptFinder
from mythos.hub.front.relay import Relay
from mythos.hub.http.auth import Authenticator
from mythos.hub.http.body import read_body
from mythos.hub.http.guard import guarded_app
from mythos.hub.http.memory import HeldMemory, RequestMemory
from mythos.hub.http.openapi import openapi_document
from mythos.hub.http.readiness import STOPPING
from mythos.hub.policy.directives import DEPROVISIONED
from mythos.hub.protocol.dialects import DIALECTS, dialect_at
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.fields import parse_json, text
from mythos.hub.protocol.questions import ASK
from mythos.hub.serving.answer import Limits, problem_of, send_problem
from mythos.hub.serving.model_list import for_client, model_entry, model_page
from mythos.hub.storage.store import Store


class _Named(msgspec.Struct):
    """The one field of a request that a front reads. The decoder builds none of the others."""

    model: str | None = None


@dataclass(frozen=True, slots=True)
class _DirectRoute:
    """Runs a handler without Starlette's wrappers, which add a cost per token."""

    handler: Callable[[Request], Awaitable[ASGIApp]]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        try:
            response = await self.handler(Request(scope, receive))
            await response(scope, receive, send)
        except ApiError as error:
            await send_problem(error.problem, send, dialect_at(scope["path"]))
        except HubError as error:  # the table of keys cannot be read
            await send_problem(problem_of(error), send, dialect_at(scope["path"]))
            raise


class FrontRoutes:
    """The route handlers. Once `stop` is set, they take no more prompts."""

    def __init__(
        self,
        hubs: Sequence[ModelHub],
        store: Store,
        limits: Limits,
        metrics: FrontMetrics,
        stop: asyncio.Event,
    ) -> None:
        self._hubs = hubs
        self._hubs_by_model = {name: hub for hub in hubs for name in hub.address.names}
        self._receipts = ReceiptFinder(hubs)
        self._callers = Authenticator(store, self._refusal)

        self._limits = limits
        self._memory = RequestMemory(limits.body)
        self._openapi = openapi_document(limits)
        self._metrics = metrics
        self._stop = stop
        self._since = int(time.time())

    def app(self, hosts: Container[str]) -> ASGIApp:
        """Make the application, which answers under these host names."""
        paths = ["/v1/messages/count_tokens", *(dialect.path for dialect in DIALECTS.values())]
        prompts = {path: Route(path, _DirectRoute(self._prompt), methods=["POST"]) for path in paths}
        prompts["/v1/ask"] = Route("/v1/ask", _DirectRoute(self._question), methods=["POST"])
        routes = [
            *prompts.values(),
            Route("/v1/ask", self._about_data),
            Route("/v1/mcp", self._about_data, methods=["POST"]),
            Route("/v1/models", self._models),
            Route("/v1/models/{name:path}", self._model),
            Route("/v1/receipts/{name}", self._receipt, methods=["GET", "DELETE"]),
            Route("/openapi.json", self._describe),
            Route("/healthz", self._health),
            Route("/readyz", self._readiness),
            Route("/metrics", self._scrape),
        ]
        return guarded_app(routes, prompts, hosts)

    async def _prompt(self, http: Request) -> ASGIApp:
        body = await self._read(http)
        return self._relay(http, self._hub_of(model_named_in(body)), body)

    async def _question(self, http: Request) -> ASGIApp:
        body = await self._read(http)
        named_hub = self._hubs_by_model.get(f"{ASK}{parse_json(body).get('data')}")
        return self._relay(http, named_hub or self._first_with_data(), body)

    async def _about_data(self, http: Request) -> ASGIApp:
        return self._relay(http, self._first_with_data(), await self._read(http))

    def _first_with_data(self) -> ModelHub:
        with_data = (hub for name, hub in self._hubs_by_model.items() if name.startswith(ASK))
        return next(with_data, self._hubs[0])

    def _refusal(self, tenant: str) -> Problem | None:
        """Refuse a person whom any hub's directory has deactivated, since their key is valid at all hubs."""
        return DEPROVISIONED if any(tenant in hub.deactivated for hub in self._hubs) else None

    async def _read(self, http: Request) -> bytes:
        caller = await self._callers.require(http, "use")  # before a stranger's body takes any memory
        if self._stop.is_set():
            raise ApiError(STOPPING)
        return await read_body(http, HeldMemory(self._memory, caller.tenant), self._limits)

    async def _models(self, http: Request) -> ASGIApp:
        """List all models from the hubs' last reports. With `?model=`, that model's hub answers itself."""
        await self._callers.require(http, "use")
        if "model" in http.query_params:
            return self._relay(http, self._hub_of(http.query_params["model"] or None))

        entries = [
            hub.entries.get(name, {}) | model_entry(name, self._since)
            for name, hub in self._hubs_by_model.items()
        ]
        return JSONResponse(model_page(for_client(entries, http.headers)))

    async def _model(self, http: Request) -> ASGIApp:
        await self._callers.require(http, "use")
        return self._relay(http, self._hub_of(http.path_params["name"]))

    async def _receipt(self, http: Request) -> ASGIApp:
        caller = await self._callers.require(http, "use")
        return self._relay(http, await self._receipts.find(http.path_params["name"], caller.tenant))

    async def _describe(self, _http: Request) -> Response:
        return Response(self._openapi, media_type="application/json")

    async def _health(self, _http: Request) -> Response:
        return JSONResponse({"status": "ok"})

    async def _readiness(self, _http: Request) -> Response:
        """Be ready whatever the hubs' state, or tenants would get neither the cause nor their receipts."""
        if self._stop.is_set():
            raise ApiError(STOPPING)
        return JSONResponse({"status": "ready", "model": None, "lease_until": None})

    async def _scrape(self, http: Request) -> Response:
        await self._callers.require(http, "metrics")
        return Response(self._metrics.text(), media_type=CONTENT_TYPE)

    def _hub_of(self, model: str | None) -> ModelHub:
        if model is None:
            return self._hubs[0]
        if model in self._hubs_by_model:
            return self._hubs_by_model[model]

        known = ", ".join(map(repr, self._hubs_by_model))
        message = f"There is no model {model[:100]!r} here; there is {known}."
        raise ApiError(Problem(404, message, "model_not_found", param="model"))

    def _relay(self, http: Request, hub: ModelHub, body: bytes = b"") -> Relay:
        http.scope[MODEL] = hub.name
        return Relay(hub, body, self._receipts)


def model_named_in(body: bytes) -> str | None:
    """Return a request's `model` as a hub reads it. Raises `ApiError` only for what no hub would accept."""
    try:
        return msgspec.json.decode(body, type=_Named).model
    except (ValueError, RecursionError):
        # The hub's parser is slower. It accepts a little more, and says what is wrong with the rest.
        model = parse_json(body).get("model")
        return None if model is None else text(model, "model")
