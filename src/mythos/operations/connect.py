"""Run the local proxy of `mythos connect`, which verifies a hub's answers, until SIGINT or SIGTERM."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
import ssl
import time
from collections.abc import Callable, Generator, Sequence
from pathlib import Path

from mythos._base.files import lock
from mythos._base.http import where
from mythos._base.http_async import AsyncPeer
from mythos._base.http_server import serving
from mythos._base.proxy import authority
from mythos.client.attested import AttestedConnection
from mythos.client.checker import ReceiptChecker
from mythos.client.connection import HubConnection, Requirements
from mythos.client.preflight import Preflight
from mythos.client.proofs import ProofStore
from mythos.client.proxy import Proxy
from mythos.client.receipts import VerifiedAnswer
from mythos.custody import Follower
from mythos.custody.hardware import Proven, platforms
from mythos.errors import EvidenceError, HomeError, InputError, MythosError
from mythos.evidence.addresses import Service
from mythos.evidence.client import LogClient
from mythos.evidence.note import decode64
from mythos.evidence.predicates import Platform
from mythos.hub import listen
from mythos.wording import hardware

_LOG = logging.getLogger(__name__)
_LOOK_SECONDS = 1.0


def find_hub(target: str, services: Sequence[Service]) -> tuple[str, ssl.SSLContext | None]:
    """Return a hub's URL and, if the trust root lists its host, a TLS context that trusts its issuer too.

    Args:
        target: a URL, or the name of the hub's key.
        services: what the trust policy lists.
    """
    hubs = [service for service in services if service.kind == "hub"]
    url = next((hub.address for hub in hubs if hub.name == target), target)
    url = url.rstrip("/").removesuffix("/v1")
    if hubs and ":" not in url:
        expected = f"a URL, or one of {', '.join(hub.name for hub in hubs)}"
        raise InputError("the trust policy lists no such hub", expected=expected, found=target[:80])

    issuers = [hub.issuer for hub in hubs if url.startswith("https:") and hub.host == where(url).hostname]
    if not issuers:
        return url, None
    context = ssl.create_default_context()
    context.load_verify_locations(cadata=decode64(issuers[0]))
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # an issuer need not be a root
    return url, context


class ListedHubConnection(HubConnection):
    """A connection that follows a hub's address and TLS issuer in the trust policy.

    Args:
        target: a URL, with or without /v1, or the name of the hub's key.
        read_services: returns what the trust policy lists now.
    """

    def __init__(self, target: str, read_services: Callable[[], Sequence[Service]]) -> None:
        self._target = target
        self._read_services = read_services
        self._services = read_services()
        self._next_look = 0.0
        super().__init__(*find_hub(target, self._services))

    async def peer(self, *, anew: bool = False) -> AsyncPeer:
        """Return the connection pool for the hub as it is listed now."""
        if anew or time.monotonic() >= self._next_look:
            self._next_look = time.monotonic() + _LOOK_SECONDS
            with contextlib.suppress(OSError, MythosError):  # somebody may be replacing the policy's file
                await self._follow(self._read_services())

        return self._peer

    async def _follow(self, services: Sequence[Service]) -> None:
        if services == self._services:
            return

        former = self._peer
        address, tls = find_hub(self._target, services)
        self._peer = AsyncPeer(address, tls=tls)
        self.address = address
        self._services = services
        await former.close()


@contextlib.contextmanager
def open_connection(
    target: str, demands: Requirements, log: str | None, read_services: Callable[[], Sequence[Service]]
) -> Generator[HubConnection]:
    """Connect to a hub; see `ListedHubConnection`. With a `log`, require remote attestation."""
    if log is None:
        yield ListedHubConnection(target, read_services)
        return

    address, _ = find_hub(target, read_services())
    with LogClient(log) as client:
        yield AttestedConnection(address, demands, Follower(client, demands.policy), _log_attestation)


def _log_attestation(proven: Proven, platform: Platform) -> None:
    machine = platforms.listed_machine(platform, proven.quote.chip)
    place = f", {hardware.location(machine).text('en')}" if machine else ""
    _LOG.info("attested, and its TLS key pinned: %s (%s)%s", proven.platform, platform.kind, place)
    for weakness in hardware.weaknesses(platform):
        _LOG.warning("WEAKER: %s", weakness.text("en"))


async def connect(
    connection: HubConnection,
    demands: Requirements,
    folder: Path,
    port: int,
    ready: Callable[[str], None],
    verified: Callable[[VerifiedAnswer], None],
    stop: asyncio.Event | None = None,
    *,
    host: str = "127.0.0.1",
) -> None:
    """Proxy on `host` until `stop` is set or a signal arrives, then wait for outstanding receipts.

    Raises:
        EvidenceError: an answer failed verification, in this run or an earlier one, or a receipt is missing.
    """
    proofs = ProofStore(folder)
    if proofs.alarm.exists():
        raise EvidenceError(
            f"a check of this hub has failed: {proofs.alarm.read_text(errors='replace').strip()}",
            advice=f"After you have resolved this with the hub's operator, delete {proofs.alarm}.",
            code="verification_failed",
        )
    with contextlib.ExitStack() as stack:
        stack.callback(os.close, _lock(proofs.folder))
        sock = stack.enter_context(listen(host, port))
        await connection.peer()
        checker = ReceiptChecker(connection, demands, proofs, verified, _LOG)
        stop = stop or _stop_event()
        proxy = Proxy(connection, Preflight(connection, demands, _LOG), checker, _LOG)
        async with serving(proxy, sock, stop):
            ready(f"http://{authority(host, sock.getsockname()[1])}")
            await stop.wait()
        try:
            await checker.finish()
        finally:
            await connection.close()


def _lock(folder: Path) -> int:
    try:
        return lock(folder / "lock")
    except BlockingIOError as error:
        raise HomeError(
            f"another proxy keeps its proofs in {folder}", advice="Add --proofs FOLDER."
        ) from error


def _stop_event() -> asyncio.Event:
    """Return an event that the first signal sets. A second one ends the process without waiting."""
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()

    def first() -> None:
        stop.set()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.remove_signal_handler(number)

    for number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(number, first)
    return stop
