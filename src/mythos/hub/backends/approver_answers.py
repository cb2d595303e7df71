"""Tell a release service's answer from other bytes, before the hub counts it towards a quorum.

A status of 200 proves nothing: a proxy's page has it too. The engine verifies every answer again, and only it
can read a share. These checks keep one service from spoiling what a quorum of the others has given.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Final, TypeVar

from mythos._base import strict_json
from mythos.custody import Granted
from mythos.custody.messages import ReleaseAnswer, Renewal, RenewalRequest, without_evidence
from mythos.errors import EvidenceError, GrantError, HubError, MythosError
from mythos.evidence.note import VerifyKey
from mythos.evidence.statement import Envelope
from mythos.units import Digest

_Answer = TypeVar("_Answer", ReleaseAnswer, Renewal)

_REASON_CHARACTERS: Final = 300
_CODE_CHARACTERS: Final = 64
_NONCE_CHARACTERS: Final = 256


def error_in(status: int, body: bytes, address: str) -> MythosError:
    """Return the error that an answer with another status than 200 stands for."""
    try:
        document = strict_json.loads(body)
        reason = _clipped(document["message"], _REASON_CHARACTERS)
        cite = _clipped(document["found"], _REASON_CHARACTERS)
        code = _clipped(document["code"], _CODE_CHARACTERS)
    except (ValueError, KeyError, TypeError):
        return HubError(f"the release service answered {status}", found=address)

    if status == 403:
        return GrantError(reason, found=cite, code=code)
    if code == "network":
        return HubError("the release service cannot reach the log", found=f"{address}: {reason}", code="log")
    return HubError(reason, found=f"{cite} at {address}".strip(), code=code)


def _clipped(value: object, length: int) -> str:
    """Return text that fits into a statement of the log."""
    return str(value)[:length].encode(errors="replace").decode()


def require_identity(name: str, status: bytes) -> None:
    """Refuse the status of anything but this approver's release service, as behind a mistyped address."""
    try:
        stated_name, _, _ = strict_json.loads(status)["approver"].partition("+")
    except (ValueError, KeyError, TypeError, AttributeError):
        stated_name = None

    if stated_name != name:
        raise HubError(f"what answers is not the release service of {name}", advice="Check its address.")


def read_nonce(answer: bytes) -> str:
    """Return the nonce in a service's answer. It goes into the evidence that all services get."""
    try:
        nonce = strict_json.loads(answer)["nonce"]
    except (ValueError, KeyError, TypeError):
        nonce = None

    if not isinstance(nonce, str) or not nonce.isascii() or not 0 < len(nonce) <= _NONCE_CHARACTERS:
        raise HubError("the release service gave no nonce")
    return nonce


def require_share(name: str, answer: bytes, request: bytes) -> None:
    """Refuse anything but this approver's signed answer to this release request."""
    message, _ = without_evidence(request)
    if _signed_by(name, answer, ReleaseAnswer).release_request != Digest.of(message):
        raise HubError("the release service answered another request")


def require_renewal(name: str, answer: bytes, request: RenewalRequest) -> None:
    """Refuse anything but this approver's signed answer to this renewal request."""
    renewal = _signed_by(name, answer, Renewal)
    answered = (renewal.grant, renewal.release_request, renewal.renewal)
    if answered != (request.grant, request.release_request, request.renewal):
        raise HubError("the release service answered another request")


def _signed_by(name: str, answer: bytes, kind: type[_Answer]) -> _Answer:
    try:
        envelope = Envelope.parse(answer)
        message = kind.of(envelope.statement())
        key = VerifyKey.parse(message.approver)
        is_signed = envelope.verify([key]) == (key.id,)
    except EvidenceError as error:
        raise HubError(f"the release service's answer is no {kind.NAME}") from error

    if not is_signed or key.name != name:
        raise HubError(f"the release service's answer is not signed by {name}")
    return message


def timely_quorum(
    granted: Granted, answers: Mapping[str, bytes], suffice: Callable[[Collection[str]], bool]
) -> list[str]:
    """Return the approvers whose renewals together give at least half a lease, or none if no quorum does.

    The engine takes the latest time that any renewal states as the present. So one whose clock is far ahead
    would end the lease that the others have just renewed, and is left out where they suffice.
    """
    renewals = {name: Renewal.of(Envelope.parse(answer).statement()) for name, answer in answers.items()}

    for time in sorted(renewal.signed_at for renewal in renewals.values()):
        needed_seconds = min(granted.lease_seconds / 2, granted.not_after.since(time))
        lasting = [name for name in renewals if renewals[name].lease_until.since(time) >= needed_seconds]
        lead = {name: renewals[name].signed_at.since(time) for name in lasting}

        if suffice([name for name in lasting if lead[name] <= 0]):
            return [name for name in lasting if lead[name] <= granted.lease_seconds / 8]

    return []


def is_dated_ahead(answer: bytes, request: RenewalRequest, granted: Granted) -> bool:
    """Tell whether a renewal would take more than an eighth of the lease by advancing the engine's time."""
    renewal = Renewal.of(Envelope.parse(answer).statement())
    return renewal.signed_at.since(request.requested_at) > granted.lease_seconds / 8
