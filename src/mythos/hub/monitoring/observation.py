"""What is measured of each request, for the metrics, the request log and traces.

These records hold numbers and values that the hub chose. Text from a client, paths and tenant names stay out,
so an observer cannot leak them.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from http import HTTPMethod
from typing import Final

from starlette.types import ASGIApp, Receive, Scope, Send

from mythos.hub.protocol.openai_replies import Usage

# Entries of the ASGI scope. Inner layers fill them in, so that no wrapper runs for every token.
ANSWER: Final = "mythos.answer"
KEY: Final = "mythos.key"
STATUS: Final = "mythos.status"

_LOG: Final = logging.getLogger("mythos.hub")
_METHODS: Final = frozenset(HTTPMethod.__members__)
_CLIENT_LEFT: Final = 499


@dataclass(slots=True)
class AnswerStats:
    """Measurements of one answer. Times are seconds since its request was read; None if never reached."""

    id: str
    api: str
    model: str
    stream: bool
    outcome: str = "internal_error"
    queue: float | None = None
    first_token: float | None = None
    duration: float = 0.0
    usage: Usage | None = None
    finish_reasons: tuple[str, ...] = ()


@dataclass(slots=True)
class Exchange:
    """A finished HTTP request.

    Attributes:
        route: the pattern of the route, such as `/v1/receipts/{name}`, or `unmatched`.
        started: nanoseconds since 1970.
        key: the public ID of the caller's API key.
        traceparent: the client's W3C header, to be parsed and never written as it is.
    """

    method: str
    route: str
    status: int
    started: int
    duration: float
    key: str | None = None
    answer: AnswerStats | None = None
    traceparent: str = ""


Observer = Callable[[Exchange], None]


@dataclass(frozen=True, slots=True)
class ObservationMiddleware:
    """ASGI middleware that reports every finished request to the observers."""

    app: ASGIApp
    observers: Sequence[Observer]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request, then report it."""
        started = time.time_ns()
        clock = time.monotonic()
        try:
            await self.app(scope, receive, send)
        finally:
            if scope["type"] == "http":
                self._report(scope, started, time.monotonic() - clock)

    def _report(self, scope: Scope, started: int, duration: float) -> None:
        exchange = Exchange(
            method=scope["method"] if scope["method"] in _METHODS else "_OTHER",
            route=getattr(scope.get("route"), "path", "unmatched"),
            status=scope.get(STATUS, _CLIENT_LEFT),
            started=started,
            duration=duration,
            key=scope.get(KEY),
            answer=scope.get(ANSWER),
            traceparent=dict(scope["headers"]).get(b"traceparent", b"").decode("latin-1"),
        )
        for observer in self.observers:
            try:
                observer(exchange)
            except Exception as error:  # noqa: BLE001 (monitoring must not close the client's connection)
                _LOG.error("could not record a request: %s", type(error).__name__)
