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
from mythos.custody.record import Record
from mythos.errors import AttestationError, GrantError, InputError, NetworkError
from mythos.evidence.predicates import GrantRequest, Platform
from mythos.hub.http.attestation import PATH
from mythos.texts import clean
from mythos.units import Digest, Instant

AGAIN: Final = 600.0
"""Seconds after which a key is attested again, so that a revocation or a stricter platform takes effect."""
_EVIDENCE_SECONDS: Final = 60.0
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

        self._demands = demands
        self._follower = follower
        self._on_attested = attested
        self._makers = makers

        self._lock = asyncio.Lock()
        self._valid_until = 0.0  # in seconds of CLOCK_BOOTTIME; zero while no key is attested
        self._certificate = b""  # the last one that was attested

    async def peer(self, *, anew: bool = False) -> AsyncPeer:
        """Return connections to the attested key. It is attested again after `AGAIN` seconds, or if `anew`.

        Raises:
            AttestationError, GrantError: the hub does not prove what is demanded; nothing was sent to it.
        """
        # This is read before the lock, so that requests which fail together cause only one attestation.
        rejected_peer = self._peer if anew else None

        async with self._lock:
            # CLOCK_BOOTTIME keeps counting while a laptop sleeps.
            now = time.clock_gettime(time.CLOCK_BOOTTIME)
            if now >= self._valid_until or self._peer is rejected_peer:
                self._valid_until = 0.0
                await self._peer.close()

                self._peer = await self._attest()
                self._valid_until = now + AGAIN

            return self._peer

    async def _attest(self) -> AsyncPeer:
        """Pin the certificate that the hub shows, and return connections to it if evidence covers it.

        The callback `attested` is called if it is another certificate than the last one.
        """
        try:
            certificate = await asyncio.to_thread(_fetch_certificate, self.address)
            pinned = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            pinned.check_hostname = False
            pinned.load_verify_locations(cadata=certificate)
        except OSError as error:
            raise self._peer.unanswered(error) from error

        nonce = secrets.token_hex(32)
        peer = AsyncPeer(self.address, tls=pinned)
        try:
            grant, evidence = await _fetch_evidence(peer, nonce)
            proven, platform = await asyncio.to_thread(self._judge, grant, evidence, certificate, nonce)
        except BaseException:
            await peer.close()
            raise

        if certificate != self._certificate:
            self._certificate = certificate
            self._on_attested(proven, platform)
        return peer

    def _judge(
        self, grant: Digest, evidence: bytes, certificate: bytes, nonce: str
    ) -> tuple[Proven, Platform]:
        """Verify that the certificate's key is on a platform that an acceptable grant names.

        The grant must be in force, and for weights and countries that the tenant accepts. The evidence must
        answer `nonce`. The result is what it proves, with the trust root's entry for that platform.
        """
        record = self._follower.update()
        now = Instant.now()

        request = _request_in_force(grant, record, now)
        countries = {request.hub.country} if request.hub.country else set(hub_places(request))
        self._check_demands(request.weights, countries)

        trusted = (record.root.platforms if record.root else None) or {}
        platforms = {name: trusted[name] for name in request.hardware if name in trusted}

        about = front_about(grant, certificate)
        proven = judge(
            evidence, about, platforms, now, asked=nonce.__eq__, makers=self._makers, countries=countries
        )
        return proven, platforms[proven.platform]

    def _check_demands(self, weights: Digest, countries: set[str]) -> None:
        """Raise `GrantError` unless the tenant accepts a grant's weights and all of its countries."""
        allowed_weights = AllowedWeights.parse(self._demands.weights).digests
        if allowed_weights and str(weights) not in allowed_weights:
            raise GrantError("the hub's grant is for other weights", found=str(weights), code="other_model")

        allowed_countries = self._demands.countries
        if allowed_countries and not countries.issubset(allowed_countries):
            granted = ", ".join(sorted(countries))
            raise GrantError("the hub's grant is for another country", found=granted, code="other_country")


def _request_in_force(grant: Digest, record: Record, now: Instant) -> GrantRequest:
    """Return what was granted, or raise `GrantError` unless a recent log shows that it still holds."""
    granted = check(grant, record, now)
    if isinstance(granted, Refused):
        raise GrantError(f"the hub's grant does not hold: {granted.reason}", code=granted.code)

    if now.since(record.time) > head_seconds(granted.request):
        raise GrantError("the log is too old to show that the grant still holds", code="stale_head")
    return granted.request


def _fetch_certificate(address: str) -> bytes:
    """Fetch the certificate (DER) that a server shows, and send nothing."""
    url = where(address)
    host = url.hostname or ""
    port = url.port or 443

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE

    if proxy := proxy_for(url):
        plain = proxy.tunnel(host, port, _EVIDENCE_SECONDS)
    else:
        plain = socket.create_connection((host, port), _EVIDENCE_SECONDS)

    with plain, context.wrap_socket(plain, server_hostname=host) as connection:
        return connection.getpeercert(binary_form=True) or b""


async def _fetch_evidence(peer: AsyncPeer, nonce: str) -> tuple[Digest, bytes]:
    """Fetch the attestation evidence, and the grant that the hub says it is about."""
    advice = "Its operator needs a grant for attested hardware, and attested_tls = true in mythos.toml."
    try:
        status, body = await peer.request("GET", f"{PATH}?nonce={nonce}", b"", seconds=_EVIDENCE_SECONDS)
    except NetworkError as error:  # also for a certificate signed by a CA, which cannot be pinned
        raise AttestationError(
            "the hub gives no evidence", found=error.found, advice=advice, code="evidence_missing"
        ) from error

    match status, json_object(body):
        case 200, {"grant": str(grant), "evidence": str(evidence)}:
            return Digest.parse(grant), evidence.encode(errors="replace")
        case 429 | 503, {"error": {"message": str(reason)}}:
            cause = clean(reason[:200])
            advice = "The hub is busy, or does not serve now. Try again later."
        case _:
            cause = f"HTTP {status}"

    raise AttestationError("the hub gives no evidence", found=cause, advice=advice, code="evidence_missing")
