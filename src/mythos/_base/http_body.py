"""Reads the body of an HTTP request within a size and a time, for every server."""

from __future__ import annotations

import asyncio
from typing import Final

from starlette.requests import Request

from mythos.errors import QuotaError

_SECONDS: Final = 300.0


async def read_body(request: Request, limit: int) -> bytes:
    """Return the whole body.

    The bytes are counted as they arrive, because `Content-Length` can be absent or false.

    Raises:
        QuotaError: the body is longer than `limit` bytes, or does not end in time.
    """
    body = bytearray()
    try:
        async with asyncio.timeout(_SECONDS):
            async for chunk in request.stream():
                body += chunk
                if len(body) > limit:
                    raise QuotaError("the request is too large", expected=f"at most {limit} bytes")
    except TimeoutError as error:
        raise QuotaError("the request took too long", expected=f"at most {_SECONDS:.0f} seconds") from error

    return bytes(body)
