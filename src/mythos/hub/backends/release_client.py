"""The messages that a hub signs for the approvers: presence, and the requests for a release and a renewal.

Sections 10, 11 and 13 of docs/reference/protocol.md specify them. `approvers.py` delivers them, and decides
whom to ask and for how long.
"""

from __future__ import annotations

import asyncio
import functools
import secrets
from dataclasses import dataclass
from typing import Final

from mythos.custody import Follower, Granted, Record, ReleaseRequest, RenewalRequest, sign_message
from mythos.custody.messages import release_about, renewal_about, with_evidence
from mythos.custody.presence import PresenceMessage
from mythos.engines import Ended, Frame
from mythos.errors import GrantError, HubError, NetworkError
from mythos.evidence import predicates
from mythos.evidence.canonical_json import Json
from mythos.evidence.note import SigningKey, encode64
from mythos.evidence.statement import Subject
from mythos.hub.backends.approvers import (
    ReleaseServices,
    Replies,
    ask_for_nonces,
    ask_for_renewals,
    holders,
    suffice,
)
from mythos.hub.backends.revocation import announce_presence
from mythos.hub.backends.site import Site
from mythos.hub.storage.receipts import Receipts
from mythos.units import Digest, Instant

_SESSION_BYTES: Final = 16
_NONCE_BYTES: Final = 32


@dataclass(slots=True)
class ReleasedPart:
    """A base model or an adapter whose shares were released.

    Attributes:
        signed_request: the release request, exactly as the hub signed it.
        answers: each approver's answer, by its name. The shares in them are encrypted to the engine.
    """

    site: Site
    granted: Granted
    signed_request: bytes
    answers: dict[str, bytes]

    @property
    def subject(self) -> Subject:
        """The model's name and weights, as the subject of the hub's statements."""
        return _subject_of(self.granted)

    @property
    def release_request(self) -> Digest:
        """The digest by which approvers and the engine know this opening."""
        return Digest.of(self.signed_request)

    def to_frame(self) -> Frame:
        """Return the fields with which the engine opens this part."""
        return {
            "folder": str(self.site.folder.resolve()),
            "request": encode64(self.signed_request),
            "answers": [encode64(answer) for answer in self.answers.values()],
            "quorums": self.smaller_quorums(),
        }

    def smaller_quorums(self) -> list[list[int]]:
        """List the positions of the answers that are left without each organisation that is not needed."""
        organisations = holders(self.granted)
        names = list(self.answers)

        quorums: list[list[int]] = []
        for left_out in dict.fromkeys(organisations[name] for name in names):
            others = [name for name in names if organisations[name] != left_out]
            if suffice(self.granted, others):
                quorums.append([names.index(name) for name in others])

        return quorums


class ReleaseClient:
    """Signs a hub's requests to the release services, and logs it when they refuse.

    Attributes:
        services: sends the requests, and knows which approvers are away.
    """

    def __init__(self, signer: SigningKey, follower: Follower, receipts: Receipts) -> None:
        self.services = ReleaseServices(receipts)

        self._signer = signer
        self._follower = follower
        self._receipts = receipts
        self._session = secrets.token_hex(_SESSION_BYTES)
        self._last_refusal_code = ""

    async def ready_approvers(self, site: Site, granted: Granted) -> list[str]:
        """Return a quorum of approvers who would release now. If they refuse, log a `refused` statement."""
        # Protocol 10, Waiting for a quorum: the hub asks with a `present` message, which spends no opening.
        presence = self._sign_presence(site, granted)

        try:
            return await self.services.ready(site.approvers, granted, presence)
        except GrantError as error:
            await self._log_refusal(granted, error)
            raise

    async def request_release(
        self, site: Site, granted: Granted, ready: list[str], engine_key: str, now: Instant
    ) -> ReleasedPart:
        """Ask the `ready` approvers for their shares. If they refuse, log a `refused` statement."""
        nonce = secrets.token_hex(_NONCE_BYTES)

        try:
            evidence = await self._attest(site, granted, release_about(site.grant, engine_key, nonce))
            request = ReleaseRequest(
                grant=site.grant,
                hub=granted.request.hub.name,
                engine_key=engine_key,
                nonce=nonce,
                evidence=_evidence_digest(evidence),
                requested_at=now,
                instance=site.instance,
                session=self._session,
                boot=site.boot,
                replica=site.replica,
            )
            signed_request = sign_message(request, granted.request.weights, self._signer)

            # Protocol 1, step 4: the front sends the same request, with the engine's key, to each service.
            body = with_evidence(signed_request, evidence)
            answers = await self.services.shares(site.approvers, granted, ready, body)
        except GrantError as error:
            await self._log_refusal(granted, error)
            raise

        return ReleasedPart(site, granted, signed_request, answers)

    async def request_renewals(
        self, part: ReleasedPart, number: int, now: Instant, until: Instant
    ) -> Replies:
        """Ask to renew a lease that runs to `until`. Return the renewals, and why the others gave none."""
        site = part.site
        approvers = [name for name in holders(part.granted) if name in part.answers or name in site.approvers]

        about = renewal_about(site.grant, part.release_request, number)
        try:
            evidence = await self._attest(site, part.granted, about)
        except (NetworkError, HubError) as error:  # Nobody gave a nonce.
            return Replies({}, dict.fromkeys(approvers, error))

        # Protocol 1, step 6: the front asks each service for a renewal of the lease.
        request = RenewalRequest(site.grant, part.release_request, number, now, _evidence_digest(evidence))
        signed_request = sign_message(request, part.subject.digest, self._signer)
        body = with_evidence(signed_request, evidence)
        return await ask_for_renewals(
            site.approvers, part.granted, approvers, request, body, until.since(now)
        )

    async def stay_present(self, part: ReleasedPart) -> Ended:
        """Keep a request pending at each service that holds a share, until refusals end the engine."""
        known = part.site.approvers
        addresses = {name: known[name] for name in holders(part.granted) if name in known}
        sign_presence = functools.partial(self._sign_presence, part.site, part.granted)
        return await announce_presence(addresses, sign_presence, functools.partial(suffice, part.granted))

    def forget_refusal(self) -> None:
        """Note that the weights were opened, so that the next refusal is logged whatever its code is."""
        self._last_refusal_code = ""

    def _sign_presence(self, site: Site, granted: Granted) -> bytes:
        """Sign a message that says which hub this is."""
        message = PresenceMessage(
            grant=site.grant,
            instance=site.instance,
            session=self._session,
            said_at=Instant.now(),
            boot=site.boot,
            replica=site.replica,
        )
        return sign_message(message, granted.request.weights, self._signer)

    async def _attest(self, site: Site, granted: Granted, about: Json) -> bytes:
        """Return this machine's evidence, bound to `about`. It is empty if the grant requires none."""
        if not granted.request.hardware:
            return b""

        if site.machine is None:
            raise GrantError(
                "the grant requires attestation, and this hub has no attestation device",
                code="no_hardware",
            )

        # Protocol 13: the hub asks each service for a nonce, and then has its processor sign a report.
        nonces = await ask_for_nonces(site.approvers, granted)
        record = await asyncio.to_thread(self._follower.latest)
        needs_gpus = _needs_gpus(granted, record)

        return await asyncio.to_thread(site.machine.prove, about, nonces, gpus=needs_gpus, now=Instant.now())

    async def _log_refusal(self, granted: Granted, error: GrantError) -> None:
        """Log a `refused` statement, unless the last one had the same code. A hub tries again and again."""
        if error.code == self._last_refusal_code:
            return
        self._last_refusal_code = error.code

        refused = predicates.Refused(granted.leaf, error.message, error.code, Instant.now())
        await self._receipts.post([refused.statement(_subject_of(granted))])


def _needs_gpus(granted: Granted, record: Record) -> bool:
    """Tell whether any of a grant's platforms asks for attested GPUs."""
    if record.root is None or not record.root.platforms:
        return False

    platforms = record.root.platforms
    return any(platforms[name].gpus for name in granted.request.hardware if name in platforms)


def _evidence_digest(evidence: bytes) -> str | None:
    """Return the field `evidence` of a request that this evidence follows."""
    return str(Digest.of(evidence)) if evidence else None


def _subject_of(granted: Granted) -> Subject:
    return Subject(granted.request.model, granted.request.weights)
