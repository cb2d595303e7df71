"""The routes for a hub's auditor: deliver seed keys, and open the transcript of a logged receipt.

API keys do not work here. A request is signed with the auditor's key from the trust root, and a transcript is
encrypted to the auditor's HPKE key, so replaying a request reveals nothing.
"""

from __future__ import annotations

import asyncio
import hmac
import logging
import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base import strict_json
from mythos._base.http_body import read_body
from mythos.custody.keys import HpkePublicKey
from mythos.custody.record import Record as LogRecord
from mythos.errors import EvidenceError, InputError, MythosError, NotTrustedError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.note import SigningKey, VerifyKey, decode64, encode64
from mythos.evidence.predicates import Audit
from mythos.evidence.predicates.codec import Record
from mythos.evidence.receipt import RESPONSE
from mythos.evidence.stores import secret_of
from mythos.hub.backends.seeds import SeedKeys
from mythos.hub.protocol.errors import Problem
from mythos.hub.storage.receipts import CLOSED, Receipts
from mythos.units import Instant

PATH: Final = "/v1/audit"
SIGNATURE: Final = "x-mythos-signature"
DOMAIN: Final = b"mythos-audit-v1\0"
"""The domain separator: prefixed to signed requests, and used as the HPKE info of a transcript."""

OPENED: Final = ("request", "answer", "weights", "engine")
"""The parts of a receipt that an auditor sees, beside the response, which travels in gzip. The decision,
which names the caller, is not revealed."""

_LOG: Final = logging.getLogger("mythos.hub")
_MAX_BODY: Final = 60_000
_BODY_SECONDS: Final = 30
_CLOCK_SKEW: Final = 300
_KEY_SECONDS: Final = 5


@dataclass(frozen=True, slots=True)
class AuditRequest(Record):
    """Seed keys in base64 for the hours from `epoch` on; or, without keys, the receipt to open.

    `tenant` asks for the pseudonym of that receipt's tenant too.
    """

    hub: str
    sent_at: Instant
    epoch: int = 0
    keys: tuple[str, ...] = ()
    batch: int = 0
    place: int = 0
    tenant: bool = False


@dataclass(frozen=True, slots=True)
class ReceiptOpening(Record):
    """A receipt's leaf, its Merkle path in the batch, and salts and data by label; all in base64."""

    leaf: str
    path: tuple[str, ...]
    salts: dict[str, str]
    data: dict[str, str]
    tenant: str = ""  # a pseudonym, if asked for


@dataclass(frozen=True, slots=True)
class AuditorKeys:
    """The public keys of the party that may audit a hub."""

    signing: VerifyKey
    encryption: HpkePublicKey


def pseudonym(signer: SigningKey, tenant: str) -> str:
    """Return a tenant's pseudonym for the auditor. Only the holder of the hub's key can link the two."""
    return "t-" + hmac.digest(secret_of(signer), b"mythos-tenant-v1\0" + tenant.encode(), "sha256")[:8].hex()


def find_auditor(record: LogRecord, name: str) -> AuditorKeys:
    """Look up an auditor by key name in the current trust root.

    Raises:
        InputError: no key of that name may sign audits and has an HPKE key.
    """
    trust = record.trust
    auditors = {
        trust.keys[keyid].name: AuditorKeys(trust.keys[keyid], HpkePublicKey.parse(key.hpke.public_key))
        for keyid, key in record.keys.items()
        if trust and key.hpke and trust.may([keyid], Audit.NAME)
    }
    if name not in auditors:
        raise InputError(f"the trust root has no auditor {name!r}", expected=" or ".join(sorted(auditors)))
    return auditors[name]


class AuditRoute:
    """Answers the auditor of the hub with the key `hub`. `auditor` may block to read the log."""

    def __init__(
        self, hub: SigningKey, auditor: Callable[[], AuditorKeys], keys: SeedKeys, receipts: Receipts
    ) -> None:
        self._hub = hub
        self._find = auditor
        self._keys = keys
        self._receipts = receipts
        self._auditor: AuditorKeys | None = None
        self._looked_up = -math.inf
        self._lock = asyncio.Lock()
        self.route = Route(PATH, self._answer, methods=["POST"])

    async def _current_auditor(self) -> AuditorKeys | None:
        """Return the auditor's keys, cached so that unsigned requests cannot each cause a log read."""
        async with self._lock:
            if time.monotonic() - self._looked_up > _KEY_SECONDS:
                try:
                    self._auditor = await asyncio.to_thread(self._find)
                except MythosError as error:
                    self._auditor = None
                    _LOG.warning("audits are refused: %s", error)
                self._looked_up = time.monotonic()
            return self._auditor

    async def _authenticate(self, http: Request) -> tuple[AuditorKeys, AuditRequest]:
        async with asyncio.timeout(_BODY_SECONDS):
            body = await read_body(http, _MAX_BODY)
        auditor = await self._current_auditor()
        if auditor is None or not auditor.signing.verify(
            decode64(http.headers.get(SIGNATURE, "")), DOMAIN + body
        ):
            raise NotTrustedError("the request is not signed by this hub's auditor")
        request = AuditRequest.from_dict(parse_canonical(body))
        if request.hub != self._hub.name:
            raise NotTrustedError(
                "the request is for another hub", expected=self._hub.name, found=request.hub
            )
        if abs(Instant.now().since(request.sent_at)) > _CLOCK_SKEW:
            raise NotTrustedError("the request's time is more than five minutes from this hub's clock")
        return auditor, request

    async def _answer(self, http: Request) -> Response:
        try:
            auditor, request = await self._authenticate(http)
            keys = {epoch: decode64(key) for epoch, key in enumerate(request.keys, request.epoch)}
        except (EvidenceError, TimeoutError) as error:
            return _refusal(Problem(403, str(error) or "the body did not arrive in time", "audit_refused"))
        if keys:
            async with self._lock:
                await asyncio.to_thread(self._keys.add, keys, Instant.now())
            return Response(status_code=204)
        transcript = await self._receipts.transcript(request.batch, request.place)
        if transcript is None:
            return _refusal(Problem(410, "This hub has no transcript of that receipt.", "receipt_erased"))
        leaf, path, salts, data = transcript
        opened_salts = {label: encode64(salts[label]) for label in (*OPENED, RESPONSE) if label in salts}
        opened_data = {label: encode64(data[label]) for label in (*OPENED, RESPONSE, CLOSED) if label in data}
        tenant = (
            pseudonym(self._hub, strict_json.loads(data["decision"])["principals"][1])
            if request.tenant
            else ""
        )
        opened = ReceiptOpening(
            encode64(leaf),
            tuple(map(encode64, path)),
            opened_salts,
            opened_data,
            tenant,
        )
        _LOG.warning(
            "opened receipt %d of batch %d for the auditor %s",
            request.place,
            request.batch,
            auditor.signing.name,
        )
        return Response(
            auditor.encryption.wrap(canonical(opened.to_dict()), DOMAIN),
            media_type="application/octet-stream",
        )


def _refusal(problem: Problem) -> Response:
    return JSONResponse(problem.to_dict(), problem.status)
