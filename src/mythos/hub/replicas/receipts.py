"""Lets any replica fetch or erase a receipt, wherever it is kept.

That is at the replica whose number ends its id, until that one stops and hands it over (see `handover`).
"""

from __future__ import annotations

import asyncio
import contextlib
import re
from typing import Any, Final

from mythos.errors import HubError, NetworkError
from mythos.evidence.monitor import Monitor
from mythos.evidence.note import SigningKey
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.replicas.handover import Handover
from mythos.hub.replicas.peers import Handler, ReplicaPeers
from mythos.hub.storage.receipts import Erased, Held, Pending, Receipts, Vault
from mythos.hub.storage.store import Store
from mythos.units import Instant

_SUFFIX: Final = re.compile(r"-r([0-9]{1,3})\Z")


class _Elsewhere:
    """A replica's answer that it knows a receipt, but has not got its transcript; or no answer at all."""


_Outcome = bytes | Pending | Erased | Held | _Elsewhere | None


class SharedReceipts(Receipts):
    """The receipts of one replica, with forwarding for those of the others."""

    def __init__(
        self,
        store: Store,
        vault: Vault,
        signer: SigningKey,
        log: str,
        monitor: Monitor | None,
        peers: ReplicaPeers,
        stop: asyncio.Event,
    ) -> None:
        super().__init__(store, vault, signer, log, monitor)
        self._peers = peers
        self._handover = Handover(store, vault, peers, stop, self._has_work.set)
        self.replica = peers.number
        self.suffix = f"-r{peers.number}"

    @property
    def handlers(self) -> dict[str, Handler]:
        """The handlers for the other replicas' requests. The asking replica has checked the tenant's key."""

        def handler(subject: str) -> Handler:
            async def handle(asked: list[str]) -> list[Any]:
                return _encode(await self._here(subject, *asked))

            return handle

        subjects = ("fetch", "fetch-with-answer", "erase")
        return {subject: handler(subject) for subject in subjects} | self._handover.handlers

    async def hand_over(self) -> None:
        """Give the receipts to a replica that goes on. It gets those witnessed that the log did not take."""
        if self._held or not self._peers.others:
            return

        with contextlib.suppress(HubError):  # on a full disk, the earlier batches can still go
            while await self._close_batch():
                pass
        await self._handover.run()

    async def fetch(self, name: str, tenant: str, *, answer: bool = False) -> bytes | Pending | Erased | None:
        """Fetch a receipt from the replica that has it. Raises `ApiError` while that replica is down."""
        return await self._search("fetch-with-answer" if answer else "fetch", name, tenant)

    async def erase(self, name: str, tenant: str) -> Erased | Pending | Held | None:
        """Erase a transcript at the replica that has it. Raises `ApiError` while that replica is down."""
        outcome = await self._search("erase", name, tenant)
        if isinstance(outcome, Erased):  # a handover that was interrupted may have left a second copy
            await self._ask_all("erase", name, tenant)
        return outcome

    async def _search(self, subject: str, name: str, tenant: str) -> Any:
        """Ask this replica, then the one that made the receipt, and then all of them."""
        outcomes = [await self._here(subject, name, tenant)]
        if _is_answer(outcomes[0]):
            return outcomes[0]

        # Replica 0 has made the receipts from before there were several.
        maker = int(suffix[1]) if (suffix := _SUFFIX.search(name)) else 0
        if maker in self._peers.others:
            outcomes.append(await self._ask(maker, subject, name, tenant))
            if _is_answer(outcomes[-1]):
                return outcomes[-1]

        for outcome in await self._ask_all(subject, name, tenant, but=maker):
            if _is_answer(outcome):
                return outcome

        if any(isinstance(outcome, _Elsewhere) for outcome in outcomes):
            message = "This receipt is kept by a replica that does not answer now."
            raise ApiError(Problem(503, message, "replica_unreachable", kind="service_unavailable", retry=5))
        return None

    async def _ask_all(self, subject: str, name: str, tenant: str, but: int | None = None) -> list[_Outcome]:
        """Ask the other replicas at once, and then this one, to which the receipt may just have moved."""
        others = [self._ask(number, subject, name, tenant) for number in self._peers.others if number != but]
        return [*await asyncio.gather(*others), await self._here(subject, name, tenant)]

    async def _here(self, subject: str, name: str, tenant: str) -> _Outcome:
        if subject == "erase":
            async with self._handover.moving:
                outcome = await self._erase_here(name, tenant)
        else:
            outcome = await self._fetch_here(name, tenant, answer=subject == "fetch-with-answer")
        if outcome is not None:
            return outcome

        with self._store.named():
            row, _ = self._store.receipt_with_batch(name)
        return _Elsewhere() if row is not None and row.tenant == tenant else None

    async def _ask(self, number: int, subject: str, name: str, tenant: str) -> _Outcome:
        try:
            return _decode(*await self._peers.ask(number, subject, [name, tenant]))
        except NetworkError:
            return _Elsewhere()


def _is_answer(outcome: _Outcome) -> bool:
    return outcome is not None and not isinstance(outcome, _Elsewhere)


def _encode(outcome: _Outcome) -> list[Any]:
    match outcome:
        case Pending(seconds):
            return ["pending", seconds]
        case Erased(statement):
            return ["erased", statement]
        case Held(until):
            return ["held", until.micros]
        case _Elsewhere():
            return ["elsewhere", None]
        case _:
            return ["receipt", outcome]


def _decode(kind: str, value: Any) -> _Outcome:
    match kind:
        case "pending":
            return Pending(value)
        case "erased":
            return Erased(value)
        case "held":
            return Held(Instant(value))
        case "elsewhere":
            return _Elsewhere()
        case _:
            return value
