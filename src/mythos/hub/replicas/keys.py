"""Keeps the API keys of all replicas of a hub in sync.

Keys are only added and revoked, so two tables merge in any order, and there is no leader. Whoever changes a
key notifies all the others at once. Each replica also compares its table with each other one in turn, which
updates those that were down.
"""

from __future__ import annotations

import asyncio
import hashlib
import itertools
import logging
from typing import Any, Final

from msgspec import DecodeError, convert, msgpack

from mythos.errors import HubError, NetworkError
from mythos.hub.replicas.peers import Handler, ReplicaPeers
from mythos.hub.storage.store import Store

_LOG: Final = logging.getLogger("mythos.hub")
_TURN_SECONDS: Final = 1.0


class SharedKeys:
    """One replica's part in the exchange of keys."""

    def __init__(self, store: Store, peers: ReplicaPeers) -> None:
        self._store = store
        self._peers = peers

    @property
    def handlers(self) -> dict[str, Handler]:
        """The handlers for the other replicas' requests, by subject."""
        return {"key-digest": self._digest, "keys": self._merge}

    async def exchange(self) -> dict[int, str]:
        """Merge keys with all other replicas. Return the error for each one that could not be reached."""
        others = self._peers.others
        causes = await asyncio.gather(*map(self.exchange_with, others))
        return {number: cause for number, cause in zip(others, causes, strict=True) if cause}

    async def run(self) -> None:
        """Merge keys with one replica after the other until cancelled. Report each outage once."""
        away: set[int] = set()
        # Each replica starts after its own number, so that not all ask the same one at once.
        for number in itertools.cycle(sorted(self._peers.others, key=lambda n: n < self._peers.number)):
            await asyncio.sleep(_TURN_SECONDS)
            cause = await self.exchange_with(number)
            if cause and number not in away:
                _LOG.warning("API keys are not exchanged with replica %d: %s", number, cause)
            away = away | {number} if cause else away - {number}

    async def exchange_with(self, number: int) -> str:
        """Merge keys with one replica. Return the error if it could not be reached."""
        try:
            if await self._peers.ask(number, "key-digest", None) != await self._digest():
                own = await self._store.run(self._store.key_table)
                reply = await self._peers.ask(number, "keys", own)
                await self._merge(convert(reply, list[list[Any]]))
        except (NetworkError, HubError, DecodeError, OverflowError) as error:
            return str(error)
        return ""

    async def _digest(self, _document: None = None) -> bytes:
        return await self._store.run(lambda: hashlib.sha256(msgpack.encode(self._store.key_table())).digest())

    async def _merge(self, rows: list[Any]) -> list[Any]:
        await self._store.run(self._store.merge_keys, rows)
        return await self._store.run(self._store.key_table)
