"""One model's hub as its front knows it: the connections to it, and what it last reported."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncGenerator, Iterable
from dataclasses import dataclass
from typing import Any, Final, Literal, TypeVar

import msgspec

from mythos._base import strict_json
from mythos._base.http_async import AsyncPeer
from mythos._base.tls import PARTIES
from mythos.errors import FormatError, NetworkError
from mythos.evidence.note import SigningKey
from mythos.hub.front.addresses import HubAddress
from mythos.hub.protocol.fields import Json
from mythos.hub.replicas.peers import ISSUER, ReplicaPeers
from mythos.hub.replicas.reports import StateReport

_PROBE_SECONDS: Final = 10.0
_PROBE_BYTES: Final = 1 << 16
_PROBE_PAUSE: Final = 10.0
"""Seconds between probes of a hub that is in doubt. An answered probe counts as egress, so a sound hub gets
one only when its state has changed."""

_Reply = TypeVar("_Reply")


@dataclass(frozen=True, slots=True)
class ApiFault:
    """What is wrong at a hub's URL: connections fail, or get no answer, or lead to something else."""

    kind: Literal["closed", "silent", "wrong"]
    cause: str


class ModelHub:
    """A hub behind a front.

    Attributes:
        reports: the last report of each replica that answered, by number.
        missed: why each of the others did not.
        entries: the last known entries of `/v1/models`. They outlast an outage, since a tenant's proxy pins
            the first list that it sees.
        deactivated: the persons whom its directory last had as not active.
        key_failures: why the last exchange of API keys failed, by replica; empty if it did not.
        running: a deadline for each request that is under way.
    """

    def __init__(self, address: HubAddress, issuer_key: SigningKey) -> None:
        self.address = address
        self.name = address.names[0]
        self.api = AsyncPeer(address.url, direct=True, tls=PARTIES)
        self.replicas = ReplicaPeers(ISSUER, address.channels, issuer_key)

        self.reports: dict[int, StateReport] = {}
        self.missed: dict[int, str] = {}
        self.entries: dict[str, Json] = {}
        self.deactivated: frozenset[str] = frozenset()
        self.key_failures: dict[int, str] = {}
        self.api_fault: ApiFault | None = None
        self.running: set[asyncio.Timeout] = set()

        self._probed_state: object = None
        self._probed_at = 0.0

    @property
    def serves(self) -> bool:
        """Whether the hub answers requests, as far as is known."""
        return self.api_fault is None and any(report.problem is None for report in self.reports.values())

    @property
    def is_silent(self) -> bool:
        """Whether the hub answers on no port, so that a request would wait for ever."""
        return not self.reports and self.api_fault is not None and self.api_fault.kind == "silent"

    async def ask(self, number: int, subject: str, document: Any, kind: type[_Reply]) -> _Reply:
        """Ask one replica. Raises `NetworkError` unless it gives a reply of this kind."""
        try:
            return msgspec.convert(await self.replicas.ask(number, subject, document), kind)
        except msgspec.DecodeError as error:
            raise NetworkError(
                f"replica {number} gave no answer", found="its reply cannot be read"
            ) from error

    async def refresh(self) -> None:
        """Ask every replica for its state, and probe the API if that is due."""
        await asyncio.gather(*map(self._refresh_replica, self.replicas.others))

        state = {
            (report.process, report.problem is None, *report.entries) for report in self.reports.values()
        }
        if state != self._probed_state or self._is_probe_due():
            self._probed_state = state
            self.api_fault = await self._probe()
            self._probed_at = time.monotonic()

    def doubt(self) -> None:
        """Have the API probed again, because a request to it has failed."""
        self._probed_state = None

    async def _refresh_replica(self, number: int) -> None:
        try:
            self.reports[number] = await self.ask(number, "state", None, StateReport)
        except NetworkError as error:
            self.reports.pop(number, None)
            self.missed[number] = error.found or error.message
            return

        self.missed.pop(number, None)
        self.deactivated = self.reports[number].deactivated
        if entries := self.reports[number].entries:
            # MessagePack has values that JSON lacks, and one of those would break the list of all models.
            self.entries = msgspec.json.decode(msgspec.json.encode(entries))

    def _is_probe_due(self) -> bool:
        if self.api_fault and self.api_fault.kind != "wrong":
            return True

        is_in_doubt = self.api_fault is not None or not self.reports
        return is_in_doubt and time.monotonic() - self._probed_at > _PROBE_PAUSE

    async def _probe(self) -> ApiFault | None:
        """Check that the URL leads to a hub, and that this has the model which the settings name."""
        try:
            status, body = await self.api.request(
                "GET", "/readyz", b"", seconds=_PROBE_SECONDS, limit=_PROBE_BYTES
            )
        except NetworkError as error:
            kind = "silent" if isinstance(error.__cause__, TimeoutError) else "closed"
            return ApiFault(kind, f"does not answer ({error.found}). {error.advice}")

        try:
            document = strict_json.loads(body)
        except (ValueError, FormatError):
            document = None

        match document:
            case {"error": {"code": "wrong_host"}}:
                return ApiFault("wrong", "does not accept that host name. Add it to the hub's setting names.")
            case {"status": "ready", "model": str(model)} if not self._may_serve(model):
                return ApiFault("wrong", f"serves {model[:100]!r}. Correct the front's setting models.")
            case {"status": "ready" | "refusing"}:
                return None
            case {"error": {"code": str(code)}} if code != "not_found":
                return None
            case _:
                kind = "closed" if status >= 500 else "wrong"  # a load balancer may have no replica now
                return ApiFault(kind, f"answers HTTP {status}, and not as a hub's API does. Check the URL.")

    def _may_serve(self, model: str) -> bool:
        """Tell whether the hub that calls its model so can be this one, which may have a newer name."""
        reported = {name for report in self.reports.values() for name in report.entries}
        if model in self.address.names or not reported:
            return True
        return model in reported and not reported.isdisjoint(self.address.names)


@contextlib.asynccontextmanager
async def closing_hubs(hubs: Iterable[ModelHub]) -> AsyncGenerator[None]:
    """Close the connections to the hubs after the block."""
    try:
        yield
    finally:
        for hub in hubs:
            await hub.api.close()
            await hub.replicas.close()
        await asyncio.sleep(0)  # a socket closes in the loop's next turn
