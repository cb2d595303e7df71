"""Hands the receipts of a replica that stops to one that goes on, so that tenants still reach them.

The stopping replica erases a transcript as soon as the other has stored it. So a tenant's later erasure has
only one place to reach. A large request stays in the first replica's files, unreadable, since its key moves.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec

from mythos.errors import HubError, NetworkError
from mythos.hub.replicas.peers import Handler, ReplicaPeers
from mythos.hub.storage.receipt_transfer import Holding, Leaf, Leaves
from mythos.hub.storage.receipts import Vault
from mythos.hub.storage.store import Store

SECONDS: Final = 60.0
"""How long a stopping replica tries. The newest receipts go first."""

_LOG: Final = logging.getLogger("mythos.hub")
_MESSAGE_BYTES: Final = 1 << 20
_LEAVES_AT_ONCE: Final = 1000
_RECEIPTS_AT_ONCE: Final = 50_000


@dataclass(slots=True)
class _Message:
    """What is sent at once, and stored in one transaction."""

    batches: list[Leaves] = field(default_factory=list[Leaves])
    names: list[str] = field(default_factory=list[str])
    size: int = 0


class Handover:
    """Both sides of a handover.

    Args:
        adopted: called after receipts have come, some of which may not be witnessed yet.

    Attributes:
        moving: is held while transcripts are on their way. Whoever erases one must hold it.
    """

    def __init__(
        self,
        store: Store,
        vault: Vault,
        peers: ReplicaPeers,
        stop: asyncio.Event,
        adopted: Callable[[], None],
    ) -> None:
        self._store = store
        self._vault = vault
        self._peers = peers
        self._stop = stop
        self._adopted = adopted
        self._ticket = secrets.token_bytes(16)  # so that a replayed message cannot bring a transcript back
        self.moving = asyncio.Lock()

    @property
    def handlers(self) -> dict[str, Handler]:
        """The handlers for a stopping replica's requests."""
        return {"handover-ticket": self._give_ticket, "handover": self._adopt}

    async def run(self) -> None:
        """Give all receipts to the lowest replica that takes them, and report those that stay."""
        cause = "no other replica is running"
        try:
            async with asyncio.timeout(SECONDS):
                tickets = await self._peers.poll("handover-ticket")
                for number, ticket in zip(self._peers.others, tickets, strict=True):
                    if ticket is not None:
                        cause = await self._give_to(number, ticket)
        except TimeoutError:
            cause = f"handing them over took more than {SECONDS:g} s"

        if count := await self._store.run(self._store.moves.count_kept):
            _LOG.warning("%d receipts are out of reach until this replica runs again: %s", count, cause)

    async def _give_to(self, number: int, ticket: bytes) -> str:
        """Send what is still here to one replica. Return why something stays, if it does."""
        try:
            while held := await self._store.run(self._store.moves.newest_held, _RECEIPTS_AT_ONCE):
                await self._give_batches(number, ticket, held)
        except (NetworkError, HubError) as error:
            return str(error)
        return "they are in no batch yet"

    async def _give_batches(self, number: int, ticket: bytes, held: dict[int, dict[str, int]]) -> None:
        message = _Message()

        async def add(size: int) -> None:
            """Count the next item's bytes, after sending the message if it has no room for them."""
            nonlocal message
            if message.size and message.size + size > _MESSAGE_BYTES:
                await self._send(number, ticket, message)
                message = _Message()
            message.size += size

        for batch, sizes in held.items():
            whole = await self._store.run(self._store.moves.leaves, batch)
            for start in range(0, len(whole.leaves), _LEAVES_AT_ONCE):
                part = whole._replace(leaves=whole.leaves[start : start + _LEAVES_AT_ONCE])
                await add(len(part.proof or b"") + sum(len(leaf.leaf) for leaf in part.leaves))
                message.batches.append(part)

            for name, size in sizes.items():
                await add(size)
                message.names.append(name)
        await self._send(number, ticket, message)

    async def _send(self, number: int, ticket: bytes, message: _Message) -> None:
        def read() -> list[Holding]:
            return [self._unlocked(self._store.moves.holding(name)) for name in message.names]

        async with self.moving:
            holdings = await self._store.run(read)
            if not await self._peers.ask(number, "handover", [ticket, message.batches, holdings]):
                raise NetworkError(f"replica {number} is stopping too")
            await self._store.run(self._store.moves.give_up, message.names)

    async def _give_ticket(self, _document: None) -> bytes | None:
        return None if self._stop.is_set() else self._ticket

    async def _adopt(self, document: list[Any]) -> bool:
        ticket, sent_batches, sent_holdings = document
        if self._stop.is_set() or ticket != self._ticket:
            return False

        batches = [
            Leaves(first, entry, proof, [Leaf(*leaf) for leaf in leaves])
            for first, entry, proof, leaves in sent_batches
        ]
        holdings = [self._locked(Holding(*holding)) for holding in sent_holdings]
        await self._store.run(self._store.moves.adopt, batches, holdings)
        self._adopted()
        return True

    def _unlocked(self, holding: Holding) -> Holding:
        """Decrypt a transcript for the channel, because each replica has a key of its own for them."""
        if holding.transcript is None:
            return holding
        transcript = self._vault.unlock(holding.id, holding.transcript)
        return holding._replace(transcript=msgspec.json.encode(transcript))

    def _locked(self, holding: Holding) -> Holding:
        if holding.transcript is None:
            return holding
        return holding._replace(transcript=self._vault.lock(holding.id, msgspec.Raw(holding.transcript)))
