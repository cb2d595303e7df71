"""Verifies Shared Signals: events that an identity provider reports after a person has signed in.

A security event token (RFC 8417) names one subject (RFC 9493) and one event of OpenID CAEP 1.0 or RISC 1.0.
Every event in `EVENTS` has the same effect: the person's facts are unknown until they are verified again.
This module does no I/O: keys, the time and earlier tokens are arguments.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, cast

from mythos.access.identity.tokens import LEEWAY, TokenRejection, audiences_in, open_jws, reject, seconds_of
from mythos.access.people import UNKNOWN, Person
from mythos.errors import TokenError
from mythos.units import Digest, Instant

_CAEP: Final = "https://schemas.openid.net/secevent/caep/event-type/"
_RISC: Final = "https://schemas.openid.net/secevent/risc/event-type/"
_SSF: Final = "https://schemas.openid.net/secevent/ssf/event-type/"
EVENTS: Final = frozenset(
    {
        f"{_CAEP}assurance-level-change",
        f"{_CAEP}credential-change",
        f"{_CAEP}device-compliance-change",
        f"{_CAEP}risk-level-change",
        f"{_CAEP}session-revoked",
        f"{_CAEP}token-claims-change",
        f"{_RISC}account-credential-change-required",
        f"{_RISC}account-disabled",
        f"{_RISC}account-purged",
        f"{_RISC}credential-compromise",
        f"{_RISC}identifier-changed",
        f"{_RISC}identifier-recycled",
        f"{_RISC}sessions-revoked",
    }
)
"""Events that withdraw a person's facts."""
STREAM_UPDATED: Final = f"{_SSF}stream-updated"
NOTICES: Final = frozenset(
    {
        f"{_CAEP}session-established",
        f"{_CAEP}session-presented",
        f"{_RISC}account-enabled",
        f"{_RISC}opt-in",
        f"{_RISC}opt-out-cancelled",
        f"{_RISC}opt-out-effective",
        f"{_RISC}opt-out-initiated",
        f"{_RISC}recovery-activated",
        f"{_RISC}recovery-information-changed",
        f"{_SSF}verification",
    }
)
"""Events accepted without effect: a transmitter that sees errors may pause the whole stream."""
_HARMLESS: Final = {
    f"{_CAEP}risk-level-change": ("current_level", "low"),
    f"{_CAEP}device-compliance-change": ("current_status", "compliant"),
}


@dataclass(frozen=True, slots=True)
class Transmitter:
    """The issuer that may send signals, and the audience that identifies this hub.

    Attributes:
        jwks_uri: where its current keys are published.
        file: the configuration, from which keys are read again where there is no `jwks_uri`.
    """

    issuer: str
    audience: str
    jwks_uri: str | None = field(default=None, kw_only=True)
    file: Path | None = field(default=None, kw_only=True, compare=False)


@dataclass(frozen=True, slots=True)
class Signal:
    """One event about one person.

    Attributes:
        subjects: whose facts it withdraws, as `ISSUER|SUBJECT` or `mailto:ADDRESS`; may be empty.
        event: the event's type.
        at: when the transmitter issued it.
        token: a digest of its issuer and `jti`, for detecting replays.
        stream_status: `enabled`, `paused` or `disabled`, if the event is a stream update.
    """

    subjects: tuple[str, ...]
    event: str
    at: Instant
    token: Digest
    stream_status: str | None = None


def email_subject(address: str) -> str:
    """The subject that stands for an e-mail address. Case is ignored, as directories ignore it."""
    return f"mailto:{address.strip().lower()}"


def read_signal(
    token: str, transmitter: Transmitter, jwks: Mapping[str, Any], now: Instant, *, heard: Container[Digest]
) -> Signal | TokenRejection:
    """Verify a security event token, and return its signal or the reason for its rejection.

    The caller withdraws the facts of the signal's subjects. A harmless event has no subjects.

    Args:
        token: as it was pushed (RFC 8935).
        transmitter: the expected issuer and audience.
        jwks: the transmitter's keys.
        now: the time.
        heard: the `token` of signals that were already accepted.

    A signal grants nothing, so further audiences are allowed and `azp` is not checked. A signal dated in the
    future is accepted too: withdrawing facts is safe, and our clock may be slow.
    """
    try:
        claims = open_jws(token, jwks, types=("secevent+jwt",))
        _check_parties(claims, transmitter)
        issued_at, token_id = _identify(claims, transmitter, now)
        if token_id in heard:
            raise reject("replayed")

        event, details = _event(claims)
        subjects = _subjects(claims, details) if _withdraws(event, details) else ()
    except TokenError as error:
        return TokenRejection(error.code)

    stream_status = details["status"] if event == STREAM_UPDATED else None
    return Signal(subjects, event, issued_at, token_id, stream_status)


def _check_parties(claims: Mapping[str, Any], transmitter: Transmitter) -> None:
    if claims.get("iss") != transmitter.issuer:
        raise reject("issuer")
    if transmitter.audience not in audiences_in(claims):
        raise reject("audience")


def _identify(claims: Mapping[str, Any], transmitter: Transmitter, now: Instant) -> tuple[Instant, Digest]:
    """Return when a token was issued, and the digest by which a replay is known.

    A token that has expired, or that lacks `jti` or `iat`, is rejected.
    """
    end = seconds_of(claims, "exp")
    issued = seconds_of(claims, "iat")
    if end is not None and now.micros / 1e6 >= end + LEEWAY:
        raise reject("expired")

    jwt_id = claims.get("jti")
    has_id = isinstance(jwt_id, str) and jwt_id != ""
    if not has_id or issued is None:
        raise reject("no_identity")

    token_id = Digest.of(f"{transmitter.issuer} {jwt_id}".encode(errors="surrogatepass"))
    return Instant(int(issued * 1_000_000)), token_id


def forget(person: Person) -> Person:
    """Return the person with all facts unknown."""
    return Person(person.id, UNKNOWN)


def _object(value: Any) -> dict[str, Any]:
    return cast("dict[str, Any]", value) if isinstance(value, dict) else {}


def _event(claims: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Return the type and details of a token's only event; reject any other number, or an unknown type."""
    events = _object(claims.get("events"))
    if len(events) != 1:
        raise reject("events")
    [event] = events
    details = _object(events[event])

    if event == STREAM_UPDATED:
        is_known = details.get("status") in ("enabled", "paused", "disabled")
    else:
        is_known = event in EVENTS or event in NOTICES
    if not is_known:
        raise reject("event")

    return event, details


def _withdraws(event: str, details: Mapping[str, Any]) -> bool:
    """Whether an event withdraws a person's facts. A change to low risk or a compliant device does not."""
    if event in _HARMLESS:
        name, harmless = _HARMLESS[event]
        return str(details.get(name)).lower() != harmless
    return event in EVENTS


def _subjects(claims: Mapping[str, Any], details: Mapping[str, Any]) -> tuple[str, ...]:
    """Name whom an event is about, by e-mail address or as a subject of the token's own issuer.

    The identifiers are in `sub_id`; drafts of CAEP put the same object into the event as `subject`. A token
    without a usable one is rejected.
    """
    subject = _object(claims.get("sub_id") or details.get("subject"))
    subject = _object(subject.get("user", subject))

    identifiers: list[Any] = [subject]
    if subject.get("format") == "aliases" and isinstance(subject.get("identifiers"), list):
        identifiers = subject["identifiers"]

    names = list(filter(None, (_identifier(_object(item)) for item in identifiers)))
    if not names:
        raise reject("subject")

    # A transmitter may not speak for the subjects of another issuer.
    usable = tuple(name for name in names if name.startswith(("mailto:", f"{claims['iss']}|")))
    if not usable:
        raise reject("issuer")
    return usable


def _identifier(subject: dict[str, Any]) -> str | None:
    # The drafts call the format `subject_type`.
    with_format = {"format": subject.get("subject_type", "iss_sub")} | subject

    match with_format:
        case {"format": "email", "email": str(address)} if "@" in address and len(address) <= 320:
            return email_subject(address)
        case {"format": "iss_sub" | "iss-sub", "iss": str(issuer), "sub": str(name)} if 0 < len(name) <= 255:
            return f"{issuer}|{name}"
        case _:
            return None
