"""Reads the body of a tenant's request, within the limits on its size, its time and its memory."""

from __future__ import annotations

import asyncio
from typing import Final

from starlette.requests import Request
from starlette.types import Scope

from mythos.hub.http.memory import HeldMemory
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.answer import Limits
from mythos.hub.serving.outlet import CLIENT_LEFT

_HELD: Final = "mythos.memory"
"""The key in the ASGI scope of the memory that a request with a body holds."""


async def read_body(http: Request, held: HeldMemory, limits: Limits) -> bytes:
    """Return the body, whose memory counts until `release_body`. Raises `ApiError` at a limit.

    Bytes are counted as they arrive, because `Content-Length` may be absent.
    """
    http.scope[_HELD] = held
    announced = dict(http.scope["headers"]).get(b"content-length", 0)
    _make_room(held, int(announced), limits.body)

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
    return body


def release_body(scope: Scope) -> None:
    """Give back the memory that was counted for a request."""
    if _HELD in scope:
        scope[_HELD].release()


def _make_room(held: HeldMemory, size: int, limit: int) -> None:
    if size > limit:
        raise ApiError(Problem(413, f"The body is over {limit} bytes.", "body_too_large"))
    held.expect(size)
