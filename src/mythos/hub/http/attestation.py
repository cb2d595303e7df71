"""`GET /v1/attestation?nonce=HEX`: fresh evidence that this hub's TLS key is held by the granted machine.

The key is made in this process and never leaves its memory. Evidence over a key from a file would prove
nothing, since whoever gave the file has the key.
"""

from __future__ import annotations

import asyncio
import os
import re
import ssl
from datetime import UTC, datetime
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base.linux import memory_file
from mythos.custody import Follower
from mythos.custody.grant import Granted, check
from mythos.custody.hardware.evidence import Prover, front_about
from mythos.errors import MythosError
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.answer import Parts
from mythos.units import Digest, Instant

PATH: Final = "/v1/attestation"
_MAX_WAITING: Final = 512
"""How many requests may wait for one report. The route needs no key, and each makes it longer."""


def new_context() -> tuple[ssl.SSLContext, bytes]:
    """Return a server context with a new key, and its self-signed certificate (DER)."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name.from_rfc4514_string("CN=Mythos hub")
    # Evidence says how fresh the key is, so the dates must not depend on the guest's clock.
    dates = datetime(2020, 1, 1, tzinfo=UTC), datetime(9999, 1, 1, tzinfo=UTC)
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), *dates)
    certificate = builder.sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    pkcs8 = serialization.PrivateFormat.PKCS8
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    with os.fdopen(memory_file("tls"), "wb", buffering=0) as file:  # OpenSSL reads a key only from a path
        file.write(
            key.private_bytes(pem, pkcs8, serialization.NoEncryption()) + certificate.public_bytes(pem)
        )
        context.load_cert_chain(f"/proc/self/fd/{file.fileno()}")
    return context, certificate.public_bytes(serialization.Encoding.DER)


class AttestationEndpoint:
    """Makes evidence over a certificate from `new_context` and the grant that is served.

    A processor takes about a second for a report, and lease renewals need it too. So it makes one report at a
    time, and the next one carries the nonces of everybody who has asked meanwhile.
    """

    def __init__(self, certificate: bytes, machine: Prover, follower: Follower) -> None:
        self._certificate = certificate
        self._machine = machine
        self._follower = follower

        self._processor = asyncio.Lock()
        self._waiting_nonces: list[str] = []
        self._next_evidence: asyncio.Task[dict[str, str]] | None = None

    def routes(self, parts: Parts) -> list[Route]:
        """Return the route. It takes no API key, which a tenant must not send before this check."""

        async def answer(request: Request) -> Response:
            nonce = request.query_params.get("nonce", "")
            if not re.fullmatch("[0-9a-f]{32,128}", nonce):
                raise ApiError(Problem(400, "Give 16 to 64 bytes in hex.", "invalid_value", param="nonce"))

            state = parts.keeper.state
            if isinstance(state, Problem):
                raise ApiError(state)

            document = await self._evidence_with(nonce, Digest.parse(state.lease["grant"]))
            return JSONResponse(document, headers={"cache-control": "no-store"})

        return [Route(PATH, answer)]

    async def _evidence_with(self, nonce: str, grant: Digest) -> dict[str, str]:
        """Add a nonce to the next report, and wait for it."""
        if len(self._waiting_nonces) >= _MAX_WAITING:
            raise ApiError(Problem(429, "Too many wait for evidence.", "rate_limit_exceeded", retry=2))

        self._waiting_nonces.append(nonce)
        if self._next_evidence is None:
            self._next_evidence = asyncio.create_task(self._make_evidence(grant))

        return await asyncio.shield(self._next_evidence)  # one who hangs up must not cancel it for the others

    async def _make_evidence(self, grant: Digest) -> dict[str, str]:
        async with self._processor:
            nonces = self._waiting_nonces
            self._waiting_nonces = []
            self._next_evidence = None

            try:
                evidence = await asyncio.to_thread(self._prove, grant, nonces)
            except MythosError as error:  # its text names paths of this machine
                message = f"This hub cannot attest now ({error.code})."
                raise ApiError(Problem(503, message, "attestation_unavailable", retry=30)) from error

        return {"grant": str(grant), "evidence": evidence.decode()}

    def _prove(self, grant: Digest, nonces: list[str]) -> bytes:
        record = self._follower.latest()
        now = Instant.now()
        granted = check(grant, record, now)
        known = (record.root.platforms if record.root else None) or {}
        names = granted.request.hardware if isinstance(granted, Granted) else ()
        if not names:
            raise ApiError(
                Problem(501, "This hub has no grant for attested hardware.", "attestation_unavailable")
            )
        gpus = any(known[name].gpus for name in names if name in known)
        return self._machine.prove(front_about(grant, self._certificate), nonces, gpus=gpus, now=now)
