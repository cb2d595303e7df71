"""The HTTP services of the log, witnesses, approvers and the directive issuer, as thin ASGI apps.

Each parses a request, calls one package and writes the response. An app is built from the objects it serves,
so tests can call it without a socket, and commands run it with uvicorn on a Unix socket or a loopback port:

    app = log_app(log, projection, publisher)
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Coroutine
from typing import Any, TypeVar

from starlette.applications import Starlette
from starlette.requests import Request

from mythos._base import proxy, tls

__all__ = ["serve", "while_serving"]

_T = TypeVar("_T")


async def while_serving(request: Request, work: Coroutine[Any, Any, _T], otherwise: _T) -> _T:
    """Await `work`, but return `otherwise` on shutdown so that long polls do not delay it."""
    shutting_down: asyncio.Event = getattr(request.app.state, "leaving", None) or asyncio.Event()
    working = asyncio.ensure_future(work)
    stopping = asyncio.ensure_future(shutting_down.wait())

    try:
        await asyncio.wait({working, stopping}, return_when=asyncio.FIRST_COMPLETED)
        return working.result() if working.done() else otherwise
    finally:
        working.cancel()
        stopping.cancel()


def serve(app: Starlette, address: str) -> None:
    """Serve an app on `unix:PATH`, `http://HOST:PORT` or https until SIGINT or SIGTERM.

    Over https it presents the party's certificate, and requires a client certificate (`mythos._base.tls`).

    Raises:
        InputError: the address has none of these forms, or the certificates do not load.
    """
    from urllib.parse import urlsplit

    from mythos._base.http_server import HttpServer
    from mythos.errors import InputError

    parts = urlsplit(address)
    socket = address.removeprefix("unix:") if address.startswith("unix:") else None
    is_tcp = parts.scheme in {"http", "https"} and parts.hostname and parts.port
    if socket is None and not is_tcp:
        raise InputError("invalid listen address", expected="unix:PATH or http[s]://HOST:PORT", found=address)

    context = tls.listening() if parts.scheme == "https" else None
    host = parts.hostname or "127.0.0.1"
    server = HttpServer(app, context, uds=socket, host=host, port=parts.port or 0, lifespan="auto")
    app.state.leaving = server.stopping  # `while_serving` waits for this event.

    proxy.announce(logging.getLogger(__name__))
    server.run()
