"""A connection that sends no request until remote attestation shows that the hub's TLS key is genuine.

No certificate authority takes part. The hub's certificate is fetched unverified and then pinned. The pinned
connection is used first to ask for attestation evidence about that certificate, and once the evidence is
verified, for requests.
"""

from __future__ import annotations

import asyncio
import secrets
import socket
import ssl
import time
from collections.abc import Callable
from typing import Final

from mythos._base.http import where
from mythos._base.http_async import AsyncPeer
from mythos._base.proxy import proxy_for
from mythos.client.connection import HubConnection, Requirements
from mythos.client.receipts import json_object
from mythos.client.weights import AllowedWeights
from mythos.custody import Follower
from mythos.custody.approval import Refused, head_seconds, hub_places
from mythos.custody.grant import check
from mythos.custody.hardware import Makers, Proven
from mythos.custody.hardware.evidence import front_about, judge
from mythos.errors import AttestationError, GrantError, InputError, NetworkError
from mythos.evidence.predicates import Platform
from mythos.hub.http.attestation import PATH
from mythos.texts import clean
from mythos.units import Digest, Instant

AGAIN: Final = 600.0
"""Seconds after which a key is attested again, so that a revocation or a stricter platform takes effect."""
_SECONDS: Final = 60.0
"""The timeout for evidence. It is long because eight GPUs and their switches report one after the other."""


class AttestedConnection(HubConnection):
    """Pins a TLS key that fresh evidence covers. `attested` is called for each new key and its platform."""

    def __init__(
        self,
        address: str,
        demands: Requirements,
        follower: Follower,
        attested: Callable[[Proven, Platform], None],
        makers: Makers | None = None,
    ) -> None:
        super().__init__(address)
        if where(address).scheme != "https":
            raise InputError("only an https:// address can be attested", found=address)
        self._demands, self._follower, self._attested, self._makers = demands, follower, attested, makers
        self._lock, self._until, self._certificate = asyncio.Lock(), 0.0, b""

    async def peer(self, *, anew: bool = False) -> AsyncPeer:
        """Return connections to the attested key.

        Raises:
            AttestationError, GrantError: the hub does not prove what is demanded; nothing was sent to it.
        """
        before = self._peer
        async with self._lock:
            # CLOCK_BOOTTIME keeps counting while a laptop sleeps.
            now = time.clock_gettime(time.CLOCK_BOOTTIME)
            if now >= self._until or (anew and self._peer is before):
                self._until = 0.0
                await self._peer.close()
                self._peer = await self._attest()
                self._until = now + AGAIN
            return self._peer

    async def _attest(self) -> AsyncPeer:
        nonce = secrets.token_hex(32)
        try:
            certificate = await asyncio.to_thread(_certificate, self.address)
            pinned = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            pinned.check_hostname = False
            pinned.load_verify_locations(cadata=certificate)
        except OSError as error:
            raise self._peer.unanswered(error) from error
        peer = AsyncPeer(self.address, tls=pinned)
        try:
            grant, evidence = await _evidence(peer, nonce)
            proven, platform = await asyncio.to_thread(self._judge, grant, evidence, certificate, nonce)
        except BaseException:
            await peer.close()
            raise
        if certificate != self._certificate:
            self._certificate = certificate
            self._attested(proven, platform)
        return peer

    def _judge(
        self, grant: Digest, evidence: bytes, certificate: bytes, nonce: str
    ) -> tuple[Proven, Platform]:
        record, now, demands = self._follower.update(), Instant.now(), self._demands
        granted = check(grant, record, now)
        if isinstance(granted, Refused):
            raise GrantError(f"the hub's grant does not hold: {granted.reason}", code=granted.code)
        request = granted.request
        if now.since(record.time) > head_seconds(request):
            raise GrantError("the log is too old to show that the grant still holds", code="stale_head")
        if demands.weights and str(request.weights) not in AllowedWeights.parse(demands.weights).digests:
            raise GrantError(
                "the hub's grant is for other weights", found=str(request.weights), code="other_model"
            )
        countries = {request.hub.country} if request.hub.country else set(hub_places(request))
        if demands.countries and not countries <= set(demands.countries):
            found = ", ".join(sorted(countries))
            raise GrantError("the hub's grant is for another country", found=found, code="other_country")
        known = (record.root.platforms if record.root else None) or {}
        platforms = {name: known[name] for name in request.hardware if name in known}
        about = front_about(grant, certificate)
        proven = judge(
            evidence, about, platforms, now, asked=nonce.__eq__, makers=self._makers, countries=countries
        )
        return proven, platforms[proven.platform]


def _certificate(address: str) -> bytes:
    """Fetch the certificate (DER) that a server shows, and send nothing."""
    url, context = where(address), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    host, port, proxy = url.hostname or "", url.port or 443, proxy_for(url)
    plain = proxy.tunnel(host, port, _SECONDS) if proxy else socket.create_connection((host, port), _SECONDS)
    with plain, context.wrap_socket(plain, server_hostname=host) as connection:
        return connection.getpeercert(binary_form=True) or b""


async def _evidence(peer: AsyncPeer, nonce: str) -> tuple[Digest, bytes]:
    """Fetch the attestation evidence, and the grant that the hub says it is about."""
    advice = "Its operator needs a grant for attested hardware, and attested_tls = true in mythos.toml."
    try:
        status, body = await peer.request("GET", f"{PATH}?nonce={nonce}", b"", seconds=_SECONDS)
    except NetworkError as error:  # also for a certificate signed by a CA, which cannot be pinned
        raise AttestationError(
            "the hub gives no evidence", found=error.found, advice=advice, code="evidence_missing"
        ) from error

    match status, json_object(body):
        case 200, {"grant": str(grant), "evidence": str(evidence)}:
            return Digest.parse(grant), evidence.encode(errors="replace")
        case 429 | 503, {"error": {"message": str(reason)}}:
            found = clean(reason[:200])
            advice = "The hub is busy, or does not serve now. Try again later."
        case _:
            found = f"HTTP {status}"

    raise AttestationError("the hub gives no evidence", found=found, advice=advice, code="evidence_missing")
