"""The directive lease, which proves to a hub that no newer directive is being withheld from it.

A hub cannot tell a blocked connection from one with nothing to report. So four times per lease it sends the
model's owner a fresh nonce, and the owner signs `{nonce, hub, boot, size, head, time, milliseconds}`. `size`
and `head` identify the chain of directives, and must match the hub's own. The lease runs from the moment of
*sending*, on a clock that also counts suspended time. Without a lease the hub serves nobody.

The reply also gives the time. The owner's clock read `time` at some point between sending and receiving,
which bounds the true time at any later moment, whatever the hub's wall clock says.

Both sides are immutable and do no I/O. Readings of the hub's clock are seconds; the caller supplies nonces.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Final, Literal, cast

from mythos.access.follow import DirectiveSet
from mythos.errors import EvidenceError, InputError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.note import SigningKey, VerifyKey, decode64, encode64
from mythos.evidence.statement import pae
from mythos.units import Digest, Instant

REPLY_TYPE: Final = "application/vnd.mythos.directive-lease+json"
DRIFT: Final = 0.001
"""Tolerated drift between the hub's clock and the owner's: 0.0001 for a crystal, plus margin."""
MARGIN: Final = 1.0
"""Seconds the owner waits beyond a lease before a silent hub counts as stopped."""
_MAX_PENDING: Final = 8
_MIN_NONCE_LENGTH: Final = 22
"""128 bits in base64."""
_REPLY_LIMIT: Final = 4096


@dataclass(frozen=True, slots=True)
class Challenge:
    """A hub's request for a lease. `boot` is a random id chosen at each start of the hub."""

    hub: str
    boot: str
    nonce: str
    size: int
    head: Digest

    def to_dict(self) -> dict[str, Any]:
        """The JSON object."""
        return {
            "hub": self.hub,
            "boot": self.boot,
            "nonce": self.nonce,
            "size": self.size,
            "head": str(self.head),
        }


@dataclass(frozen=True, slots=True)
class Term:
    """A lease that was granted: from `sent` for `seconds`, both on the hub's clock.

    `received` is when the reply arrived, also on the hub's clock. `time` is the owner's clock in that reply.
    """

    sent: float
    received: float
    time: Instant
    seconds: float

    def until(self) -> float:
        """When it expires on the hub's clock, assuming that the clock runs slow."""
        return self.sent + self.seconds * (1 - DRIFT)

    def interval(self, now: float) -> tuple[Instant, Instant]:
        """The bounds of the owner's clock at `now`, given that it read `time` between send and receive."""
        lo = self.time.plus((now - self.received) / (1 + DRIFT))
        hi = self.time.plus((now - self.sent) / (1 - DRIFT))
        return lo, hi


@dataclass(frozen=True, slots=True)
class HubLease:
    """The hub's side of the lease. It starts without one, so a new hub serves nothing."""

    hub: str
    boot: str
    pending: tuple[tuple[Challenge, float], ...] = ()
    term: Term | None = None
    halted: str = ""
    """Why the hub must not serve until an operator has checked it: the owner showed another history."""

    def ask(self, held: DirectiveSet, nonce: str, now: float) -> tuple[HubLease, Challenge]:
        """Return the next state and a new challenge. Call it right before sending: a lease runs from `now`.

        The state remembers the challenge until it is answered, or is no longer among the latest few.
        """
        is_pending = any(nonce == earlier.nonce for earlier, _ in self.pending)
        if len(nonce) < _MIN_NONCE_LENGTH or is_pending:
            raise InputError(
                "not a fresh nonce", expected="at least 128 random bits", found=f"{len(nonce)} characters"
            )

        challenge = Challenge(self.hub, self.boot, nonce, held.size, held.head)
        pending = (*self.pending, (challenge, now))
        return replace(self, pending=pending[-_MAX_PENDING:]), challenge

    def receive(self, reply: bytes, key: VerifyKey, held: DirectiveSet, now: float) -> tuple[HubLease, str]:
        """Verify the owner's reply, and take its lease if the owner has the same directives as `held`.

        Returns:
            The next state and the outcome: `granted`; `behind` (pull, then ask again); `stale` (replayed,
            too late, or the set has changed since the challenge); `forged`; `fork` (the state is halted).
        """
        try:
            payload = _verify_reply(reply, key)
        except EvidenceError:
            return self, "forged"

        answered = self._answered_by(payload)
        if answered is None:
            return self, "stale"
        challenge, sent = answered
        if now < sent:
            return self, "stale"

        state = replace(self, pending=tuple(other for other in self.pending if other is not answered))
        if challenge.head != held.head:
            return state, "stale"
        if payload["size"] > held.size:
            return state, "behind"
        if payload["size"] != held.size or payload["head"] != str(held.head):
            return state.halt("the owner holds another history"), "fork"

        # Replies can arrive out of order, and an earlier one must not shorten the lease.
        term = Term(sent, now, Instant.parse(payload["time"]), payload["milliseconds"] / 1000)
        if self.term is None or term.until() > self.term.until():
            state = replace(state, term=term)
        return state, "granted"

    def _answered_by(self, payload: dict[str, Any]) -> tuple[Challenge, float] | None:
        """Return the pending challenge that a reply answers, with the time at which it was sent."""
        if payload["hub"] != self.hub or payload["boot"] != self.boot:
            return None

        for pending in self.pending:
            challenge, _ = pending
            if challenge.nonce == payload["nonce"]:
                return pending
        return None

    def halt(self, reason: str) -> HubLease:
        """Stop serving for good: `DirectiveSet.apply` found a fork."""
        return replace(self, halted=reason, term=None)

    def serving(self, now: float) -> tuple[Instant, Instant] | None:
        """Return the bounds of the current time; `None` without a lease, when the hub must stop serving."""
        if self.halted or self.term is None:
            return None
        if not self.term.received <= now < self.term.until():
            return None
        return self.term.interval(now)


def _verify_reply(reply: bytes, key: VerifyKey) -> dict[str, Any]:
    """Return the payload of a reply that the owner's `key` signed; raises `EvidenceError` for any other."""
    document = cast("dict[str, Any]", parse_canonical(reply, _REPLY_LIMIT))
    try:
        payload = decode64(document["payload"])
        if not key.verify(decode64(document["sig"]), pae(REPLY_TYPE, payload)):
            raise EvidenceError("the lease is not signed by the owner")
    except (KeyError, TypeError) as error:
        raise EvidenceError("not a lease") from error
    return cast("dict[str, Any]", parse_canonical(payload, _REPLY_LIMIT))


Colour = Literal["green", "red", "stopped"]


@dataclass(frozen=True, slots=True)
class HubView:
    """The owner's state for one hub. `acknowledged` is the highest version that the hub has signed for."""

    acknowledged: int = 0
    boot: str = ""
    until: Instant | None = None

    def answer(
        self, challenge: Challenge, held: DirectiveSet, key: SigningKey, now: Instant, seconds: float
    ) -> tuple[HubView, bytes | None, str]:
        """Answer a challenge that arrived over the hub's authenticated channel.

        The hub gets a lease of `seconds` only if it has exactly the directives in `held`, the owner's set.

        Returns:
            The next state, the signed reply (`None`: denied) and why: `granted`; `behind` (the reply says
            how far); `rolled_back` (it reports less than it acknowledged, as after a restore; enrol it
            again); `cloned` (another start of this hub still holds a lease); `ahead` (an unknown head).
        """
        if challenge.size < self.acknowledged:
            return self, None, "rolled_back"

        is_other_start = self.boot not in {"", challenge.boot}
        if is_other_start and self._holds_lease(now):
            return self, None, "cloned"

        has_other_head = challenge.size == held.size and challenge.head != held.head
        if challenge.size > held.size or has_other_head:
            return self, None, "ahead"

        reply = _sign_reply(challenge, held, key, now, seconds)
        if challenge.size < held.size:
            return self, reply, "behind"
        return replace(self, boot=challenge.boot, until=now.plus(seconds + MARGIN)), reply, "granted"

    def colour(self, size: int, now: Instant) -> Colour:
        """The hub's status for version `size`: green if acknowledged, stopped if out of lease, else red."""
        if self.acknowledged >= size:
            return "green"
        return "red" if self._holds_lease(now) else "stopped"

    def _holds_lease(self, now: Instant) -> bool:
        return self.until is not None and now < self.until


def _sign_reply(
    challenge: Challenge, held: DirectiveSet, key: SigningKey, now: Instant, seconds: float
) -> bytes:
    owners_view = {
        "size": held.size,
        "head": str(held.head),
        "time": str(now),
        "milliseconds": round(seconds * 1000),
    }
    payload = canonical(challenge.to_dict() | owners_view)

    signature = key.sign(pae(REPLY_TYPE, payload))
    return canonical({"payload": encode64(payload), "sig": encode64(signature)})
