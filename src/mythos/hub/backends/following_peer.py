"""Asynchronous requests to another party's service, wherever the trust root has it at that moment."""

from __future__ import annotations

from mythos._base.http_async import AsyncPeer
from mythos._base.tls import PARTIES
from mythos.evidence.addresses import present_address


class FollowingPeer:
    """Looks up a listed address before each request. A typed address never moves."""

    def __init__(self, address: str) -> None:
        self._peer = AsyncPeer(address, tls=PARTIES)

    @property
    def address(self) -> str:
        """Where the last request went."""
        return self._peer.address

    async def post(self, path: str, body: bytes, *, seconds: float) -> tuple[int, bytes]:
        """Send a POST request, as `AsyncPeer.post` does."""
        peer = await self._present_peer()
        return await peer.post(path, body, seconds=seconds)

    async def request(
        self, method: str, path: str, body: bytes, *, seconds: float, limit: int
    ) -> tuple[int, bytes]:
        """Send a request, as `AsyncPeer.request` does."""
        peer = await self._present_peer()
        return await peer.request(method, path, body, seconds=seconds, limit=limit)

    async def close(self) -> None:
        """Close the idle connections."""
        await self._peer.close()

    async def _present_peer(self) -> AsyncPeer:
        former = self._peer
        address = present_address(former.address)
        if address != former.address:
            self._peer = AsyncPeer(address, tls=PARTIES)
            await former.close()

        return self._peer
