"""The log service's inbox: signed messages that parties pass each other before anything is logged.

POST /v1/inbox      a message, signed by a key of the trust root: a request, a decline, a next trust root
GET  /v1/inbox      all of them, as an entry bundle

The inbox proves nothing. Its operator can withhold a message, and readers check every signature themselves.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from pathlib import Path
from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base.files import private_folder, write_atomic
from mythos._base.http_body import read_body
from mythos.errors import NotTrustedError
from mythos.evidence.canonical_json import MAX_ENTRY
from mythos.evidence.client import BUNDLE
from mythos.evidence.merkle import pack
from mythos.evidence.statement import Envelope
from mythos.evidence.trust import Trust
from mythos.units import Digest

KEPT: Final = 100
"""The most messages kept per signer. A new one displaces that signer's oldest, never another signer's."""


def inbox_routes(folder: Path, trust: Callable[[], Trust | None]) -> list[Route]:
    """Make the routes of an inbox that keeps its messages in `folder`."""
    lock = threading.Lock()

    def keep(data: bytes) -> Digest:
        current = trust()
        signers = Envelope.parse(data).verify(current.keys.values() if current else ())
        if not signers:
            raise NotTrustedError("no key of the trust root signed this message")
        own = private_folder(private_folder(folder) / Digest.of(signers[0].encode()).hex)
        with lock:
            write_atomic(own / f"{Digest.of(data).hex}.dsse", data)
            for old in _oldest_first(own)[:-KEPT]:
                old.unlink()
        return Digest.of(data)

    def read() -> bytes:
        with lock:
            return pack([path.read_bytes() for path in _oldest_first(folder)])

    async def receive(request: Request) -> Response:
        digest = await run_in_threadpool(keep, await read_body(request, MAX_ENTRY))
        return JSONResponse({"digest": str(digest)})

    async def send(_request: Request) -> Response:
        return Response(await run_in_threadpool(read), media_type=BUNDLE)

    return [Route("/v1/inbox", receive, methods=["POST"]), Route("/v1/inbox", send)]


def _oldest_first(folder: Path) -> list[Path]:
    return sorted(folder.rglob("*.dsse"), key=lambda path: path.stat().st_mtime_ns)
