"""The owner's directive service: pushes directives to hubs and grants them leases to serve.

POST /v1/follow        long poll: a hub's signed request; returns a signed update as soon as there is one
POST /v1/lease         a hub's signed challenge; returns a signed lease, or 403 with the reason
POST /v1/acknowledge   a hub's signed acknowledgement, the same bytes that it logs
POST /v1/read          read the log now, so that a new directive is pushed without delay
POST /v1/issue         sign and log a directive; only if the service was started with --sign
POST /v1/revoke/GRANT  revoke a grant for the reason in the body; only with --sign
GET  /v1/status/ID     a directive's live status at each hub
GET  /healthz

All state comes from the log, except for the leases granted. After a restart the service therefore assumes
that every hub with a grant may still hold a lease. It grants none while it cannot read the log, since it
might vouch for an outdated set of directives.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse, Response
from starlette.routing import Route

from mythos._base.http_body import read_body
from mythos.access.hub_state import FOLLOWED
from mythos.access.lease import MARGIN, Challenge, HubView
from mythos.access.ledger import Documents, Hub, Ledger, status
from mythos.access.sync import News, read_question, tell
from mythos.errors import (
    AccessError,
    EvidenceError,
    InputError,
    LogError,
    MythosError,
    NetworkError,
    QuotaError,
)
from mythos.evidence.canonical_json import MAX_ENTRY
from mythos.evidence.client import LogClient
from mythos.evidence.monitor import Monitor, Reading, act_of
from mythos.evidence.note import SigningKey, VerifyKey
from mythos.evidence.policy import Policy
from mythos.evidence.predicates import DirectiveAcknowledgement
from mythos.evidence.statement import Envelope
from mythos.services import while_serving
from mythos.services.refusals import Statuses, error_handler
from mythos.units import Digest, Instant

__all__ = ["Board", "directives_app"]

LEASE: Final = 5.0
"""The lease length in seconds: the longest that a hub keeps serving without contact."""

_MAX_WAIT: Final = 30.0
_POLL_TIMEOUT: Final = 1.0
"""The timeout of one long poll of the log, in seconds. It bounds how long shutdown takes."""
_STATUS: Final[Statuses] = {
    QuotaError: 413,
    EvidenceError: 403,
    InputError: 400,
    AccessError: 404,
    LogError: 503,
    NetworkError: 503,
}


class Board:
    """The service's state: the directives in the log and each hub's lease. Use from one event loop only.

    Args:
        log: the log's address.
        key: the owner's key, which signs leases and updates.
        policy: the owner's trust policy.
        documents: looks up the text of directives that were logged by digest only.
        lease: the lease length in seconds.
        readmit: hubs whose earlier acknowledgements are ignored because their disk was lost or rolled back.
        memory: a file that caches what was read from the log, or `None` for no cache.
        now: the owner's clock.
    """

    def __init__(
        self,
        log: str,
        key: SigningKey,
        policy: Policy,
        documents: Documents = lambda _digest: None,
        *,
        lease: float = LEASE,
        readmit: frozenset[str] = frozenset(),
        memory: Path | None = None,
        now: Callable[[], Instant] = Instant.now,
    ) -> None:
        self.log = LogClient(log)
        self.key = key
        self.lease = lease
        self._reader = LogClient(log)
        self._monitor = Monitor(self.log, policy, memory, witnessed=False)
        self._acts_read = 0
        self.ledger = Ledger(policy, documents)
        self._related: list[tuple[int, bytes]] = []
        self._now = now
        self._readmit = readmit
        self._views: dict[str, HubView] = {}
        self._grants_when_heard: dict[str, dict[Digest, Instant]] = {}
        self._acknowledgements: dict[str, list[DirectiveAcknowledgement]] = {}
        self._started = now()
        self._read_at = float("-inf")
        self._reading = asyncio.Lock()
        self._changed = asyncio.Event()
        self._bodies: dict[tuple[int, int], bytes] = {}

    async def run(self) -> None:
        """Follow the log until cancelled."""
        while True:
            try:
                await self.read()
                await run_in_threadpool(self._wait)
            except MythosError:
                await asyncio.sleep(0.25)  # no lease is given meanwhile

    async def read(self) -> None:
        """Read the log to its acknowledged end.

        Raises:
            NetworkError, LogError: the log is unavailable.
        """
        async with self._reading:
            began = time.monotonic()
            before = (len(self.ledger.held.links), len(self._related))
            reading = await run_in_threadpool(self._read_new)
            accepted = self.ledger.follow(reading)
            self._acts_read += len(reading.acts)
            self._related += [item for item in accepted if act_of(item[1]) in FOLLOWED]
            self._read_at = began
            if before != (len(self.ledger.held.links), len(self._related)):
                self._bodies.clear()
                self._changed.set()
                self._changed = asyncio.Event()

    def _read_new(self) -> Reading:
        return self._monitor.read(self.log.checkpoint("acknowledged"), self._acts_read)

    def _wait(self) -> None:
        try:
            self._reader.wait(self.ledger.size + 1, "published", min(self.lease / 4, _POLL_TIMEOUT))
        except LogError as error:
            if error.code != "timeout":
                raise

    def key_of(self, hub: str) -> VerifyKey | None:
        """Return the key of a hub that has a grant, if the trust root still lists it."""
        known = self.ledger.hubs.get(hub)
        trust = self.ledger.trust_at(self.ledger.size) if self.ledger.size else None
        return None if known is None or trust is None else trust.keys.get(known.key)

    def view(self, hub: str) -> HubView:
        """Return a hub's state. A hub not seen since startup is assumed to still hold a lease."""
        view = self._views.get(hub)
        if view is None:
            signed = self.ledger.hubs[hub].acknowledged if hub in self.ledger.hubs else []
            acknowledged = 0 if hub in self._readmit else max((act.index + 1 for act in signed), default=0)
            view = HubView(acknowledged, "", self._started.plus(self.lease + MARGIN))
            self._views[hub] = view
        return view

    async def follow(self, hub: str, about: dict[str, Any]) -> bytes:
        """Return a signed update for a hub, once there is something new or its timeout expires."""
        nonce = str(about["nonce"])
        after = int(about["after"])
        links = int(about["links"])
        deadline = time.monotonic() + min(_MAX_WAIT, int(about["wait"]) / 1000)
        while not self._has_update(after, links) and (remaining := deadline - time.monotonic()) > 0:
            changed = self._changed
            try:
                async with asyncio.timeout(remaining):
                    await changed.wait()
            except TimeoutError:
                break
        body = self._bodies.get((after, links))
        if body is None:
            related = [item for item in self._related if item[0] >= after]
            new_links = [link.to_dict() for link in self.ledger.held.links[links:]]
            body = News(self.ledger.size, new_links, related).to_bytes()
            self._bodies[after, links] = body
        return tell(hub, nonce, body, self.key)

    def _has_update(self, after: int, links: int) -> bool:
        related = bool(self._related) and self._related[-1][0] >= after
        return related or len(self.ledger.held.links) > links

    def answer(self, hub: str, about: dict[str, Any]) -> bytes:
        """Answer a hub's challenge with a signed lease.

        Raises:
            EvidenceError: denied; the code says why.
            LogError: the log has not been read recently.
        """
        fields = about["challenge"]
        challenge = Challenge(
            hub, fields["boot"], fields["nonce"], int(fields["size"]), Digest.parse(fields["head"])
        )
        if time.monotonic() - self._read_at > self.lease:
            raise LogError("the owner cannot read the log", code="log_unread")
        view = self.view(hub)
        after, reply, reason = view.answer(challenge, self.ledger.held, self.key, self._now(), self.lease)
        self._views[hub] = after
        self._grants_when_heard[hub] = dict(self.ledger.hubs[hub].grants)
        if reply is None:
            raise EvidenceError("no lease for this hub", found=reason, code=reason)
        return reply

    def acknowledged(self, data: bytes) -> None:
        """Record an acknowledgement that may not have reached the log yet.

        Raises:
            EvidenceError: it is not signed by the hub it names, or refers to a different directive history.
        """
        envelope = Envelope.parse(data)
        statement = envelope.statement()
        if statement.act != DirectiveAcknowledgement.NAME:
            raise EvidenceError("not an acknowledgement", found=str(statement.act)[:80])
        act = DirectiveAcknowledgement.of(statement)
        key = self.key_of(act.hub)
        if key is None or key.id not in envelope.verify([key]):
            raise EvidenceError("not signed by the hub that it names", found=act.hub[:80])
        self._acknowledgements.setdefault(act.hub, []).append(act)
        heads = {link.index: link.head for link in self.ledger.held.links}
        if heads.get(act.index) != act.head:
            raise EvidenceError(
                "the acknowledgement refers to a different directive history",
                found=act.hub[:80],
                code="other_head",
            )
        view = self.view(act.hub)
        self._views[act.hub] = replace(view, acknowledged=max(view.acknowledged, act.index + 1))

    def status(self, directive: str) -> dict[str, Any] | None:
        """Report a directive's status at each hub.

        A silent hub that depends on this service is `stopped` once its last lease has expired. Any other hub
        may be serving without directives, so it stays `red`.
        """
        hubs = {
            name: replace(hub, acknowledged=[*hub.acknowledged, *self._acknowledgements.get(name, [])])
            for name, hub in self.ledger.hubs.items()
        }
        document = status(replace(self.ledger, hubs=hubs), directive, self._now())
        if document is None:
            return None
        size = document["index"] + 1
        for row in document["hubs"]:
            name = row["hub"]
            is_silent = not any(act.index >= size - 1 for act in hubs[name].acknowledged)
            is_out_of_lease = self.view(name).colour(size, self._now()) == "stopped"
            if is_silent and is_out_of_lease and self._needs_lease(name, hubs[name]):
                row["state"] = "stopped"

        return document | {"complete": all(row["state"] != "red" for row in document["hubs"]), "live": True}

    def _needs_lease(self, name: str, hub: Hub) -> bool:
        """Whether a hub is known to serve nobody without a lease from this service.

        A hub that has acknowledged a directive refuses to start without the service. Any other hub can be
        restarted without it, and the log then shows a newer lease for its grant than at the last contact.
        """
        return bool(hub.acknowledged) or self._grants_when_heard.get(name) == hub.grants

    def close(self) -> None:
        """Close the connections to the log."""
        self.log.close()
        self._reader.close()


def directives_app(
    make: Callable[[], Board],
    issue: Callable[[bytes], dict[str, Any]] | None = None,
    revoke: Callable[[str, str], dict[str, Any]] | None = None,
) -> Starlette:
    """Create the directive service app.

    Args:
        make: creates the service's state; called on the event loop that serves the app.
        issue: signs and logs a posted directive. Without it, `/v1/issue` is refused.
        revoke: likewise for `/v1/revoke`; takes the grant and the reason.
    """
    boards: list[Board] = []

    @asynccontextmanager
    async def lifespan(_app: Starlette) -> AsyncGenerator[None]:
        board = make()
        boards.append(board)
        following = asyncio.create_task(board.run())
        try:
            yield
        finally:
            following.cancel()
            board.close()

    async def follow(request: Request) -> Response:
        hub, payload = read_question(await read_body(request, MAX_ENTRY), "/v1/follow", boards[0].key_of)
        news = await while_serving(request, boards[0].follow(hub, payload), b"")
        return Response(
            news or await boards[0].follow(hub, payload | {"wait": 0}), media_type="application/json"
        )

    async def lease(request: Request) -> Response:
        hub, payload = read_question(await read_body(request, MAX_ENTRY), "/v1/lease", boards[0].key_of)
        return Response(boards[0].answer(hub, payload), media_type="application/json")

    async def acknowledge(request: Request) -> Response:
        boards[0].acknowledged(await read_body(request, MAX_ENTRY))
        return JSONResponse({})

    async def read(_request: Request) -> Response:
        await boards[0].read()
        return JSONResponse({"size": boards[0].ledger.size})

    async def coverage(request: Request) -> Response:
        name = request.path_params["name"]
        document = boards[0].status(name)
        if document is None:
            raise AccessError(f"the log has no directive {name!r}")
        return JSONResponse(document)

    async def health(_request: Request) -> Response:
        return PlainTextResponse("ok\n")

    return Starlette(
        routes=[
            Route("/v1/follow", follow, methods=["POST"]),
            Route("/v1/lease", lease, methods=["POST"]),
            Route("/v1/acknowledge", acknowledge, methods=["POST"]),
            Route("/v1/read", read, methods=["POST"]),
            *_signing_routes(issue, revoke),
            Route("/v1/status/{name}", coverage),
            Route("/healthz", health),
        ],
        exception_handlers=dict.fromkeys(
            (MythosError, KeyError, TypeError, ValueError), error_handler(_STATUS)
        ),
        lifespan=lifespan,
    )


def _signing_routes(
    issue: Callable[[bytes], dict[str, Any]] | None, revoke: Callable[[str, str], dict[str, Any]] | None
) -> list[Route]:
    async def sign(request: Request) -> Response:
        if issue is None:
            raise AccessError(
                "this service does not sign directives", advice="Issue it: mythos directive issue"
            )
        return JSONResponse(await run_in_threadpool(issue, await read_body(request, MAX_ENTRY)))

    async def end_grant(request: Request) -> Response:
        if revoke is None:
            raise AccessError("this service does not sign revocations", advice="Run: mythos grant revoke")
        reason = (await read_body(request, MAX_ENTRY)).decode()
        return JSONResponse(await run_in_threadpool(revoke, request.path_params["grant"], reason))

    return [
        Route("/v1/issue", sign, methods=["POST"]),
        Route("/v1/revoke/{grant}", end_grant, methods=["POST"]),
    ]
