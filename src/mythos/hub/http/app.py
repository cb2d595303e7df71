"""The front's HTTP routes: authentication, request parsing and the responses that need no engine.

Every route but `/healthz` and `/readyz` needs a key. The Host header must name this hub, or a web page that a
person visits could speak to a hub on their own machine (DNS rebinding). Nothing a person wrote is logged.
"""

from __future__ import annotations

import asyncio
import json
import logging
import secrets
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from importlib.resources import files
from typing import Any, Final, cast

from starlette.applications import Starlette
from starlette.requests import ClientDisconnect
from starlette.requests import Request as HttpRequest
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import ASGIApp, Receive, Scope, Send

from mythos._base.http_body import read_body
from mythos.errors import HubError, QuotaError
from mythos.hub.asking.requests import ASK, question_of, read_question, tool
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.http.auth import Callers
from mythos.hub.protocol.anthropic import error_of, read_messages
from mythos.hub.protocol.fields import Json, Problem
from mythos.hub.protocol.openai_requests import Api, Request, read_request
from mythos.hub.protocol.openai_responses import read_response
from mythos.hub.serving.admission import Refused
from mythos.hub.serving.answer import Answer, Parts, count_tokens, send_problem
from mythos.hub.serving.embeddings import read_embeddings
from mythos.hub.storage.quotas import OverError
from mythos.hub.storage.receipts import Erased, Pending
from mythos.hub.storage.store import Caller, Store
from mythos.units import Instant

__all__ = ["create_app"]

_READERS: Final[dict[Api, Callable[[bytes], Request | Problem]]] = {
    "chat": lambda raw: read_request("chat", raw),
    "text": lambda raw: read_request("text", raw),
    "messages": read_messages,
    "responses": read_response,
}
_PREFIXES: Final[dict[Api, str]] = {
    "chat": "chatcmpl-",
    "text": "cmpl-",
    "ask": "ask-",
    "messages": "msg_",
    "responses": "resp_",
    "embeddings": "embd-",
}

_LOG: Final = logging.getLogger("mythos.hub")
_NO_EMBEDDINGS: Final = Problem(
    501,
    "This hub makes no embeddings: its operator can add a model for them (mythos serve --embeddings).",
    "embeddings_not_available",
    kind="not_implemented",
)
_DISK_FULL: Final = Problem(
    503,
    "The disk of this hub's home is full; its operator has to free space.",
    "disk_full",
    kind="service_unavailable",
    retry=30,
)
_NO_DATA: Final = Problem(
    501,
    "This hub has no data to answer from (mythos serve --data).",
    "data_not_available",
    kind="not_implemented",
)


def create_app(
    parts: Parts,
    store: Store,
    hosts: frozenset[str],
    more: Sequence[Route] = (),
    *,
    callers: Callers | None = None,
) -> ASGIApp:
    """The ASGI application.

    Args:
        parts: what answers are made with.
        store: has the keys of those who may call.
        hosts: the names under which this hub may be called, lower case and without port.
        more: further routes, which do their own authorisation.
        callers: authenticates callers, if `more` shares it. Default: one over `store`.
    """
    front = _Front(parts, callers or Callers(store))
    routes = [
        Route("/v1/chat/completions", front.chat, methods=["POST"]),
        Route("/v1/completions", front.text, methods=["POST"]),
        Route("/v1/ask", front.ask, methods=["POST"]),
        Route("/v1/ask", front.tools, methods=["GET"]),
        Route("/v1/embeddings", front.embeddings, methods=["POST"]),
        Route("/v1/messages", front.messages, methods=["POST"]),
        Route("/v1/messages/count_tokens", front.count, methods=["POST"]),
        Route("/v1/responses", front.responses, methods=["POST"]),
        Route("/v1/models", front.models),
        Route("/v1/models/{name:path}", front.model),
        Route("/v1/receipts/{name}", front.receipt),
        Route("/openapi.json", _openapi),
        Route("/healthz", front.health),
        Route("/readyz", front.ready),
        Route("/metrics", front.metrics),
        *more,
    ]
    return _guard(
        Starlette(
            routes=routes, exception_handlers={404: _not_found, 405: _not_found, Exception: _server_error}
        ),
        hosts,
    )


def _guard(app: ASGIApp, hosts: frozenset[str]) -> ASGIApp:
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
            await app(scope, receive, send)
        except Exception as error:  # noqa: BLE001 (answered by `_server_error`; may quote user content)
            cause = str(error) if isinstance(error, HubError) else type(error).__name__
            _LOG.error("a request broke: %s at %s", cause, _error_location(error))

    return guarded


def _without_port(host: str) -> str:
    if host.startswith("["):
        return host.partition("]")[0] + "]"
    return host.partition(":")[0]


def _error_location(error: BaseException) -> str:
    trace = error.__traceback__
    while trace is not None and trace.tb_next is not None:
        trace = trace.tb_next
    return "?" if trace is None else f"{trace.tb_frame.f_code.co_qualname}:{trace.tb_lineno}"


async def _not_found(request: HttpRequest, error: Exception) -> Response:
    status = getattr(error, "status_code", 404)
    message = "There is nothing here for this method and path."
    if status == 404 and request.scope["path"].count("/v1") != 1:
        message += " The base URL ends in /v1 for OpenAI's clients, and has no /v1 for Anthropic's."
    return _problem(Problem(status, message, "not_found"))


async def _server_error(_request: HttpRequest, error: Exception) -> Response:
    if isinstance(error, HubError) and error.code == "disk_full":
        return _problem(_DISK_FULL)
    return _problem(Problem(500, "The hub failed.", "internal_error", kind="server_error"))


async def _openapi(_request: HttpRequest) -> Response:
    """The OpenAPI document. It is static and reveals nothing about this hub."""
    return Response(files("mythos.hub").joinpath("openapi.json").read_bytes(), media_type="application/json")


def _problem(problem: Problem, serialise: Callable[[Problem], Json] = Problem.to_dict) -> Response:
    headers = {"retry-after": str(problem.retry)} if problem.retry is not None else {}
    if problem.status == 401:
        headers["www-authenticate"] = "Bearer"
    if problem.status == 501:  # the official clients would otherwise ask twice more
        headers["x-should-retry"] = "false"
    return JSONResponse(serialise(problem), problem.status, headers)


def _anthropic(problem: Problem) -> Response:
    """An error response in Anthropic's format."""
    return _problem(problem, error_of)


def _answer_id(api: Api) -> str:
    """A new id for an answer and its receipt, with the prefix that the API's clients expect."""
    return f"{_PREFIXES[api]}{secrets.token_hex(12)}"


class _Front:
    def __init__(self, parts: Parts, callers: Callers) -> None:
        self._parts = parts
        self._callers = callers
        self._since = int(time.time())

    async def chat(self, http: HttpRequest) -> Any:
        return await self._complete("chat", http)

    async def text(self, http: HttpRequest) -> Any:
        return await self._complete("text", http)

    async def messages(self, http: HttpRequest) -> Any:
        return await self._complete("messages", http)

    async def responses(self, http: HttpRequest) -> Any:
        return await self._complete("responses", http)

    async def _complete(self, api: Api, http: HttpRequest) -> Any:
        error_response = _anthropic if api == "messages" else _problem
        caller, request = await self._request(http, _READERS[api])
        if isinstance(caller, Problem):
            return error_response(caller)
        if isinstance(request, Problem):
            return error_response(request)
        if api == "chat" and request.model is not None and request.model.startswith(ASK):
            return self._answer_from_data(caller, question_of(request))
        serving = self._serving(request.model)
        if isinstance(serving, Problem):
            return error_response(serving)
        return Answer(self._parts, caller, request, serving.model, _answer_id(api))

    async def _request(
        self, http: HttpRequest, read: Callable[[bytes], Request | Problem]
    ) -> tuple[Caller | Problem, Request | Problem]:
        caller = await self._callers.find(http, "use")
        if isinstance(caller, Problem):
            return caller, caller
        raw = await _body(http, self._parts.limits.body, self._parts.limits.body_seconds)
        return caller, raw if isinstance(raw, Problem) else read(raw)

    def _serving(self, model: str | None) -> Serving | Problem:
        """What serves the model that was asked for."""
        return _match_model(self._parts.keeper.state, model)

    async def count(self, http: HttpRequest) -> Response:
        """How many tokens a message would have."""
        caller, request = await self._request(http, lambda raw: read_messages(raw, count=True))
        if isinstance(caller, Problem) or isinstance(request, Problem):
            return _anthropic(caller if isinstance(caller, Problem) else cast("Problem", request))
        serving = self._serving(request.model)
        if isinstance(serving, Problem):
            return _anthropic(serving)
        try:
            return JSONResponse({"input_tokens": await count_tokens(self._parts, caller, request, serving)})
        except (Refused, OverError) as refused:
            return _anthropic(refused.problem)

    async def ask(self, http: HttpRequest) -> Any:
        caller = await self._callers.find(http, "use")
        if isinstance(caller, Problem):
            return _problem(caller)
        raw = await _body(http, self._parts.limits.body, self._parts.limits.body_seconds)
        return self._answer_from_data(caller, raw if isinstance(raw, Problem) else read_question(raw))

    async def tools(self, http: HttpRequest) -> Response:
        """The tool definition with which a model can call `POST /v1/ask`."""
        caller, desk = await self._callers.find(http, "use"), self._parts.desk
        if isinstance(caller, Problem) or desk is None:
            return _problem(caller if isinstance(caller, Problem) else _NO_DATA)
        return JSONResponse({"tools": [tool(desk.data)]}, headers={"cache-control": "no-store"})

    def _answer_from_data(self, caller: Caller, request: Request | Problem) -> Any:
        """Answer a question to data; the person is the caller."""
        if isinstance(request, Problem) or request.ask is None:
            return _problem(request if isinstance(request, Problem) else _NO_DATA)
        desk, question, serving = self._parts.desk, request.ask, self._parts.keeper.state
        if desk is None:
            return _problem(_NO_DATA)
        if isinstance(serving, Problem):
            return _problem(serving)
        name = question.data if question.data is not None or len(desk.data) > 1 else next(iter(desk.data))
        data = desk.data.get(name or "")
        if data is None:
            message = f"There is no data {name[:100]!r} here." if name else "Say which data to use."
            param = "model" if request.api == "chat" else "data"
            message += f" There is: {', '.join(desk.data)}."
            return _problem(Problem(404 if name else 400, message, "data_not_found", param=param))
        words = request.api == "chat"
        source = desk.source(data, question, caller.tenant, self._parts.admission, words=words)
        return Answer(self._parts, caller, request, serving.model, _answer_id(request.api), source)

    async def embeddings(self, http: HttpRequest) -> Any:
        embedder = self._parts.embedder
        caller, request = await self._request(http, read_embeddings)
        if isinstance(caller, Problem) or embedder is None:
            return _problem(caller if isinstance(caller, Problem) else _NO_EMBEDDINGS)
        if isinstance(request, Problem):
            return _problem(request)
        serving = _match_model(embedder.keeper.state, request.model)
        if isinstance(serving, Problem):
            return _problem(serving)
        parts, name = replace(self._parts, keeper=embedder.keeper), _answer_id("embeddings")
        return Answer(parts, caller, request, serving.model, name, embedder.source(request, caller))

    async def models(self, http: HttpRequest) -> Response:
        caller = await self._callers.find(http, "use")
        serving = self._parts.keeper.state
        if isinstance(caller, Problem):
            return _problem(caller)
        if isinstance(serving, Problem):
            return _problem(serving)
        extra = {
            "weights": str(serving.weights),
            "lease_until": _lease_end(serving),
            "sealed": serving.sealed,
        }
        about = {"object": "model", "created": self._since, "owned_by": "mythos"}
        data = () if self._parts.desk is None else self._parts.desk.data
        listed = [{"id": serving.model, **about, "mythos": extra}]
        embedder = self._parts.embedder
        if embedder is not None and isinstance(public := embedder.keeper.state, Serving):
            listed.append(
                {"id": public.model, **about, "mythos": {"weights": str(public.weights), "embeddings": True}}
            )
        listed += [{"id": ASK + name, **about, "mythos": {"data": name}} for name in data]
        if "anthropic-version" not in http.headers:
            return JSONResponse({"object": "list", "data": listed})
        created = str(Instant(self._since * 1_000_000))
        named = [{**one, "type": "model", "display_name": one["id"], "created_at": created} for one in listed]
        page = {"has_more": False, "first_id": listed[0]["id"], "last_id": listed[-1]["id"]}
        return JSONResponse({"object": "list", "data": named, **page})

    async def model(self, http: HttpRequest) -> Response:
        """One entry of the list of models."""
        listed = await self.models(http)
        if listed.status_code != 200:
            return listed
        name = http.path_params["name"]
        for one in json.loads(bytes(listed.body))["data"]:
            if name == one["id"]:
                return JSONResponse(one)
        message = f"There is no model {name[:100]!r} here."
        return _problem(Problem(404, message, "model_not_found", param="model"))

    async def receipt(self, http: HttpRequest) -> Response:
        caller = await self._callers.find(http, "use")
        if isinstance(caller, Problem):
            return _problem(caller)
        name = http.path_params["name"]
        receipt = await self._parts.receipts.fetch(name, caller.tenant)
        match receipt:
            case None:
                return _problem(Problem(404, "You have no such receipt.", "receipt_not_found"))
            case Pending(seconds):
                return JSONResponse({"id": name, "state": "pending"}, 202, {"retry-after": str(seconds)})
            case Erased():
                message = "The openings of this receipt are erased; its leaf still stands in the log."
                return _problem(Problem(410, message, "receipt_erased"))
            case _:
                return Response(receipt, media_type="application/json")

    async def health(self, _http: HttpRequest) -> Response:
        return JSONResponse({"status": "ok"})

    async def ready(self, _http: HttpRequest) -> Response:
        serving = self._parts.keeper.state
        if isinstance(serving, Problem):
            return _problem(serving)
        return JSONResponse({"status": "ready", "model": serving.model, "lease_until": _lease_end(serving)})

    async def metrics(self, http: HttpRequest) -> Response:
        caller = await self._callers.find(http, "metrics")
        if isinstance(caller, Problem):
            return _problem(caller)
        admission, serving = self._parts.admission, self._parts.keeper.state
        gauges = {
            "mythos_serving": float(not isinstance(serving, Problem)),
            "mythos_live_requests": len(admission.live),
            "mythos_waiting_requests": admission.waiting,
        }
        if isinstance(serving, Serving) and serving.sealed:
            gauges["mythos_lease_left_seconds"] = round(serving.until.since(Instant.now()))
        return PlainTextResponse(
            self._parts.metrics.text(gauges), media_type="text/plain; version=0.0.4; charset=utf-8"
        )


def _lease_end(serving: Serving) -> str | None:
    return str(serving.until) if serving.sealed else None


def _match_model(serving: Serving | Problem, model: str | None) -> Serving | Problem:
    if isinstance(serving, Serving) and model not in {None, serving.model, str(serving.weights)}:
        message = f"There is no model {str(model)[:100]!r} here; there is {serving.model!r}."
        return Problem(404, message, "model_not_found", param="model")
    return serving


async def _body(http: HttpRequest, limit: int, seconds: float) -> bytes | Problem:
    """Read the body, buffering at most `limit` bytes, or return the problem."""
    try:
        async with asyncio.timeout(seconds):
            return await read_body(http, limit)
    except QuotaError:
        return Problem(413, f"The body is over {limit} bytes.", "body_too_large")
    except TimeoutError:
        return Problem(408, "The body did not arrive in time.", "body_timeout")
    except ClientDisconnect:
        return Problem(499, "The client left.", "client_left")
