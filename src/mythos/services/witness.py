"""A witness over HTTP (C2SP tlog-witness): POST /add-checkpoint, and what it last cosigned, for monitors."""

from __future__ import annotations

import hashlib
import time
from collections.abc import Callable

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route

from mythos._base.http import Reply
from mythos._base.http_body import read_body
from mythos.errors import MythosError, QuotaError
from mythos.evidence.witness import MAX_BODY, Witness


def witness_app(witness: Witness, clock: Callable[[], float] = time.time) -> Starlette:
    """Create the witness app.

    `clock` returns the POSIX time for cosignatures. If it raises `ClockError`, nothing is cosigned.
    """
    endpoints = _Endpoints(witness, clock)

    return Starlette(
        routes=[
            Route("/add-checkpoint", endpoints.add_checkpoint, methods=["POST"]),
            Route("/checkpoint", endpoints.checkpoint),
            Route("/{log}/checkpoint", endpoints.checkpoint),
            Route("/key", endpoints.key),
        ]
    )


class _Endpoints:
    """A witness's routes, which the end of section 6.1 of the protocol lists."""

    def __init__(self, witness: Witness, clock: Callable[[], float]) -> None:
        self._witness = witness
        self._clock = clock

    async def add_checkpoint(self, request: Request) -> Response:
        """Answer the log's request to cosign a checkpoint."""
        try:
            body = await read_body(request, MAX_BODY)
        except QuotaError:
            return PlainTextResponse("the request is too large\n", 400)

        reply = await run_in_threadpool(self._cosign, body)
        return Response(reply.body, reply.status, {"content-type": reply.content_type})

    def _cosign(self, body: bytes) -> Reply:
        """Have the witness decide now. A fault of its own gets the status 503."""
        try:
            return self._witness.add_checkpoint(body, seconds=int(self._clock()))
        except MythosError as error:  # The clock is wrong, or the PKCS#11 token is missing.
            return Reply(503, "text/plain", f"{error}\n".encode())

    async def checkpoint(self, request: Request) -> Response:
        """Answer with the last cosigned checkpoint of a log, named by its origin or by that origin's hash."""
        if origin_hash := request.path_params.get("log"):
            try:
                origin = await run_in_threadpool(self._origin_with_hash, origin_hash)
            except MythosError as error:  # The policy's file cannot be read just now.
                return PlainTextResponse(f"{error}\n", 503)
        else:
            origin = request.query_params.get("origin", "")

        note = await run_in_threadpool(self._witness.seen, origin)
        if note is None:
            return PlainTextResponse("no such log\n", 404)

        return PlainTextResponse(str(note))

    def _origin_with_hash(self, origin_hash: str) -> str:
        """Return the origin with this SHA-256 among the logs that the policy lists now, or an empty text."""
        for origin in self._witness.origins:
            if hashlib.sha256(origin.encode()).hexdigest() == origin_hash:
                return origin

        return ""

    async def key(self, _request: Request) -> Response:
        """Answer with the witness's verifier key."""
        return PlainTextResponse(f"{self._witness.key.verify_key}\n")
