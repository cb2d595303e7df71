"""Reads the body of an HTTP request within a size limit, for every server."""

from __future__ import annotations

from starlette.requests import Request

from mythos.errors import QuotaError


async def read_body(request: Request, limit: int) -> bytes:
    """Return the whole body.

    The bytes are counted as they arrive, because `Content-Length` can be absent or false.

    Raises:
        QuotaError: the body is longer than `limit` bytes.
    """
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > limit:
            raise QuotaError("the request is too large", expected=f"at most {limit} bytes")
    return bytes(body)
