"""The encrypted channel between the replicas of one hub, on a port of its own.

    POST /SUBJECT    a nonce, then MessagePack under AES-256-GCM; the reply likewise

The key is derived from the hub's signing key, which all replicas have and nobody else. A request is bound to
its subject and its addressee, a reply to its request. A request can be replayed, so each must be idempotent.

A key issuer (a process that issues API keys, such as a front) is not a replica and does not have the hub's
key. It shares another secret with the replicas, which is accepted only for API keys and for `reports`.
"""

from __future__ import annotations

import asyncio
import hashlib
import secrets
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from msgspec import msgpack
from starlette.applications import Starlette
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Route

from mythos._base.http_async import AsyncPeer
from mythos._base.http_body import read_body
from mythos.errors import HomeError, HubError, NetworkError, QuotaError
from mythos.evidence.note import SigningKey

_LABEL: Final = b"mythos replicas v1"  # no DSSE envelope or signed note has these bytes
_NONCE: Final = 12
_MAX_BYTES: Final = 64 << 20  # the transcript of the largest answer, or about 600,000 API keys
_SECONDS: Final = 5.0
_POLL_SECONDS: Final = 2.0  # shorter than a load balancer waits for /readyz
_FOR_ISSUERS: Final = frozenset({"key-digest", "keys", "state", "usage", "knows-receipt"})
_CAUSES: Final = {
    403: "it has another hub key or number",
    404: "it is starting, or runs an earlier version, or this is not the port of its `peers`",
    413: "the message is too large",
}
_ISSUERS_CAUSES: Final = _CAUSES | {403: "it has another replica_number, or not the same issuer.secret"}

ISSUER: Final = -1

Handler = Callable[[Any], Awaitable[Any]]


class ReplicaPeers:
    """The replicas of a hub, as the one with `number` sees them.

    Args:
        number: `ISSUER` for a key issuer, which asks all replicas and does not listen.
        addresses: HOST:PORT of every replica's channel, by number.
        key: the hub's, or the issuer's.
        issuer: returns the issuer's key as it is now, if there is one.

    Attributes:
        handlers: what the other replicas may ask, by subject.
    """

    def __init__(
        self,
        number: int,
        addresses: Sequence[str],
        key: SigningKey,
        issuer: Callable[[], SigningKey | None] = lambda: None,
    ) -> None:
        self.number = number
        self._key = key
        self._issuer = issuer
        self.handlers: dict[str, Handler] = {}
        self._ciphers: dict[str, AESGCM] = {}
        self.port = int(addresses[number].rpartition(":")[2])
        self._clients = {
            other: AsyncPeer(f"http://{address}", direct=True)
            for other, address in enumerate(addresses)
            if other != number
        }

    @property
    def others(self) -> list[int]:
        """The numbers of the other replicas."""
        return list(self._clients)

    async def ask(self, number: int, subject: str, document: Any) -> Any:
        """Send a document to another replica's handler of `subject`, and return what that returns.

        Raises:
            NetworkError: no answer came from that replica.
        """
        request = self._seal(self._key, document, f"{number} {subject}".encode())
        status, reply = await self._clients[number].post(f"/{subject}", request, seconds=_SECONDS)
        try:
            return self._open(self._key, reply, request[:_NONCE])
        except InvalidTag:
            causes = _ISSUERS_CAUSES if self.number == ISSUER else _CAUSES
            found = causes.get(status, f"HTTP {status}")
            raise NetworkError(f"replica {number} gave no answer", found=found) from None

    async def poll(self, subject: str) -> list[Any]:
        """Ask all the others at once. None stands for each that does not answer in time."""

        async def answer_of(number: int) -> Any:
            try:
                return await asyncio.wait_for(self.ask(number, subject, None), _POLL_SECONDS)
            except (NetworkError, TimeoutError):
                return None

        return await asyncio.gather(*map(answer_of, self._clients))

    def app(self, handlers: Mapping[str, Handler]) -> Starlette:
        """Make the application that answers the other replicas, with these handlers and later ones."""
        self.handlers |= handlers

        async def answer(http: Request) -> Response:
            subject = http.path_params["subject"]
            try:
                request = await read_body(http, _MAX_BYTES)
                key, document = self._open_request(request, subject)
                if subject not in self.handlers:  # the request comes from a newer version of Mythos
                    return Response(status_code=404)
                return Response(self._seal(key, await self.handlers[subject](document), request[:_NONCE]))
            except (InvalidTag, ClientDisconnect, HomeError):
                return Response(status_code=403)
            except QuotaError:
                return Response(status_code=413)
            except HubError:
                return Response(status_code=503)

        return Starlette(routes=[Route("/{subject}", answer, methods=["POST"])])

    async def close(self) -> None:
        """Close the connections to the others."""
        for client in self._clients.values():
            await client.close()

    def _open_request(self, request: bytes, subject: str) -> tuple[SigningKey, Any]:
        """Decrypt a request, and return the key under which it was sent too."""
        context = f"{self.number} {subject}".encode()
        try:
            return self._key, self._open(self._key, request, context)
        except InvalidTag:
            if subject not in _FOR_ISSUERS or (issuer := self._issuer()) is None:
                raise
            return issuer, self._open(issuer, request, context)

    def _cipher(self, key: SigningKey) -> AESGCM:
        """Derive the cipher key from a secret signature, since the signing key may be in a hardware token."""
        if key.id not in self._ciphers:
            self._ciphers[key.id] = AESGCM(hashlib.sha256(key.sign(_LABEL)).digest())
        return self._ciphers[key.id]

    def _seal(self, key: SigningKey, document: Any, context: bytes) -> bytes:
        nonce = secrets.token_bytes(_NONCE)
        return nonce + self._cipher(key).encrypt(nonce, msgpack.encode(document), context)

    def _open(self, key: SigningKey, message: bytes, context: bytes) -> Any:
        if len(message) < _NONCE:
            raise InvalidTag
        return msgpack.decode(self._cipher(key).decrypt(message[:_NONCE], message[_NONCE:], context))
