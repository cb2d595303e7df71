"""Passes one request to a hub and its response back, with both bodies unchanged."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

from starlette.datastructures import Headers
from starlette.types import Receive, Scope, Send

from mythos._base.http_async import Response
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.front.receipts import ReceiptFinder
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.outlet import CLIENT_LEFT

_SENT: Final = (
    b"authorization",
    b"x-api-key",
    b"content-type",
    b"anthropic-",
    b"mcp-",
    b"x-mythos-",
    b"traceparent",
)
_RETURNED: Final = (
    "content-",
    "cache-control",
    "retry-after",
    "x-should-retry",
    "x-accel-buffering",
    "x-mythos-",
)
"""The beginnings of the headers that pass. One owner's hub must not set a cookie for all, or redirect."""


@dataclass(slots=True)
class Relay:
    """An ASGI response that comes from a hub. It raises `ApiError` if none begins."""

    hub: ModelHub
    body: bytes
    receipts: ReceiptFinder
    _has_begun: bool = False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Relay until the response ends, the client leaves, or the hub is found to be silent."""
        if self.hub.api_fault and self.hub.api_fault.kind == "wrong":
            raise self._unavailable("is not at the address that the operator has set")
        if self.hub.is_silent:
            raise self._unavailable("does not answer")

        deadline = asyncio.timeout(None)
        leaving = asyncio.create_task(_cut_when_client_leaves(receive, deadline))
        self.hub.running.add(deadline)
        try:
            async with deadline:
                await self._exchange(scope, send)
        except OSError as error:
            if not (leaving.done() and self._has_begun):  # a client may have given up on a silent hub
                self.hub.doubt()

            # A response that has begun stays incomplete, and so the server breaks its connection.
            if not self._has_begun:
                raise ApiError(CLIENT_LEFT) if leaving.done() else self._unavailable(_cause(error)) from None
        finally:
            self.hub.running.remove(deadline)
            leaving.cancel()

    async def _exchange(self, scope: Scope, send: Send) -> None:
        target = b"?".join(filter(None, (scope["raw_path"], scope["query_string"]))).decode("latin-1")
        # A repeated header stays repeated, since each `x-mythos-country` is a demand of its own.
        headers = Headers(raw=[header for header in scope["headers"] if header[0].startswith(_SENT)])
        method = "GET" if scope["method"] == "HEAD" else scope["method"]  # the server drops the body

        async with self.hub.api.stream(method, target, self.body, headers) as response:
            await self._begin(response, send)

            while True:
                data = await response.read()
                is_last = response.complete
                await send({"type": "http.response.body", "body": data, "more_body": not is_last})
                if is_last:
                    return

    async def _begin(self, response: Response, send: Send) -> None:
        # The front has accepted the key, so this hub's table is behind. A client would give up after a 401.
        if response.status == HTTPStatus.UNAUTHORIZED:
            raise self._unavailable("has not received this API key yet")

        if receipt := response.headers.get("x-mythos-receipt"):
            self.receipts.remember(receipt, self.hub)

        headers = [
            (name.encode("latin-1"), value.encode("latin-1"))
            for name, value in response.headers.items()
            if name.startswith(_RETURNED)
        ]
        self._has_begun = True
        await send({"type": "http.response.start", "status": response.status, "headers": headers})

    def _unavailable(self, cause: str) -> ApiError:
        message = f"The hub of the model {self.hub.name!r} {cause}."
        return ApiError(Problem(503, message, "hub_unreachable", kind="service_unavailable", retry=2))


def cut(deadline: asyncio.Timeout) -> None:
    """End a relay now. That closes its connection to the hub, which then stops the answer."""
    if not deadline.expired():
        deadline.reschedule(0)


async def _cut_when_client_leaves(receive: Receive, deadline: asyncio.Timeout) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass
    cut(deadline)


def _cause(error: OSError) -> str:
    """Say why a hub gave no response. The error's own text would show a tenant the internal address."""
    return "is not running" if isinstance(error, ConnectionRefusedError) else "does not answer"
