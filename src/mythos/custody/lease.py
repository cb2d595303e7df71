"""The lease: how long an engine may hold plain weights, and how it knows the time without trusting its host.

Each approver signs its own expiry time and its own renewals. The lease lasts while a quorum's times allow it,
and never beyond the grant. A quorum is as many organisations as had to approve, including any that the grant
requires. So an approver can be offline, or be replaced, while the same engine runs. The engine verifies the
renewals itself; the API server that relays them cannot forge one.

The host's wall clock is not used. The current time is taken to be the latest time that an approver signed,
plus the CLOCK_BOOTTIME seconds (suspend included) since the earliest moment at which it could have signed.
That is never earlier than the true time if the kernel is honest, which on an unattested host it may not be.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from mythos.custody.messages import NEVER, Renewal, Renewers
from mythos.errors import EvidenceError, LeaseError
from mythos.evidence.note import VerifyKey
from mythos.evidence.statement import Envelope
from mythos.units import Digest, Instant


@dataclass(frozen=True, slots=True)
class LeaseClock:
    """A time that an approver signed, and the CLOCK_BOOTTIME reading from which the time since is counted."""

    signed: Instant
    boot: float

    def now(self, boot: float) -> Instant:
        """Return an upper bound on the current time; `boot` is CLOCK_BOOTTIME in seconds."""
        elapsed = max(0.0, boot - self.boot)
        return self.signed.plus(elapsed)

    def seen(self, signed: Instant, boot: float) -> LeaseClock:
        """Return the clock after a newly signed time was seen. It moves forward to that time, never back."""
        if signed > self.now(boot):
            # The new clock is ahead of the old one, so it is still an upper bound.
            return LeaseClock(signed, boot)
        return self


@dataclass(frozen=True, slots=True)
class LeaseTerm:
    """One approver's term: its expiry, and the renewal that set it (0 for the release itself)."""

    approver: VerifyKey
    until: Instant
    renewal: int = 0


@dataclass(frozen=True, slots=True)
class Live:
    """The lease runs for `seconds` more."""

    until: Instant
    seconds: float


@dataclass(frozen=True, slots=True)
class Ended:
    """The lease is over: the engine must end."""

    code: str
    reason: str


@dataclass(frozen=True, slots=True)
class Lease:
    """The lease of one engine under one grant.

    `terms` are the expiry times that approvers have signed. Without `renewers` every approver has to renew.
    """

    grant: Digest
    release_request: Digest
    not_after: Instant
    terms: tuple[LeaseTerm, ...]
    clock: LeaseClock
    renewers: Renewers | None = None

    @property
    def until(self) -> Instant:
        """The expiry: when too few approvers' terms remain, and never after the grant ends."""
        # Protocol 10, What the engine does: without renewers, the lease ends with the earliest term.
        if self.renewers is None:
            ends = [term.until for term in self.terms]
            return min(self.not_after, *ends)

        ends_by_approver = {str(term.approver): term.until for term in self.terms}
        return min(self.not_after, self.renewers.until(ends_by_approver))

    def now(self, boot: float) -> Instant:
        """Return the current time by this lease's clock; `boot` is CLOCK_BOOTTIME in seconds."""
        return self.clock.now(boot)

    def check(self, now: Instant) -> Live | Ended:
        """Tell whether the lease runs at `now`, and for how long or why not."""
        if now >= self.not_after:
            return Ended("grant_ended", f"the grant ended at {self.not_after}")

        until = self.until
        if now >= until:
            lapsed = sorted(term.approver.name for term in self.terms if term.until <= now)
            return Ended("lease_ended", f"the lease ended at {until}: {', '.join(lapsed)} did not renew")

        return Live(until, until.since(now))

    def renewed(self, token: bytes, boot: float) -> Lease:
        """Return the lease after a renewal.

        Args:
            token: the signed renewal (`Envelope` bytes) as an approver answered it.
            boot: CLOCK_BOOTTIME in seconds, now.

        Raises:
            LeaseError: not signed by an approver of this lease, for another grant or engine, or not newer
                than the renewal before; the lease is unchanged. Also when the lease has ended already.
        """
        # Protocol 10, Renewing: the lease is not over.
        state = self.check(self.now(boot))
        if isinstance(state, Ended):
            raise LeaseError("an expired lease cannot be renewed", found=state.reason)

        # Protocol 10, Renewing: the signer gave a share, or is among the renewers.
        renewal, old_term = self._verify_renewal(token)

        # Protocol 10, Renewing: it names this lease's grant and release request.
        if renewal.grant != self.grant or renewal.release_request != self.release_request:
            raise LeaseError("the renewal is for another engine", expected=str(self.release_request))

        # Protocol 10, Renewing: its number is above that approver's last.
        if renewal.renewal <= old_term.renewal:
            raise LeaseError(
                "the renewal is not newer than the last one",
                expected=f"a number above {old_term.renewal}",
                found=f"{renewal.renewal}",
            )

        # Protocol 10, Renewing: it replaces that approver's term, and may move the engine's time forward.
        new_term = LeaseTerm(old_term.approver, renewal.lease_until, renewal.renewal)
        terms = [new_term if term is old_term else term for term in self.terms]
        if new_term not in terms:  # The approver missed the release, and renews for the first time.
            terms.append(new_term)

        clock = self.clock.seen(renewal.signed_at, boot)
        return replace(self, terms=tuple(terms), clock=clock)

    def renewed_by_any(self, tokens: Iterable[bytes], boot: float) -> Lease:
        """Return the lease after every valid renewal, so that one bad answer cannot block a quorum.

        Raises:
            LeaseError: a renewal is invalid, and the others do not move the end of the lease.
        """
        lease = self
        errors: list[LeaseError] = []
        for token in tokens:
            try:
                lease = lease.renewed(token, boot)
            except LeaseError as error:
                errors.append(error)

        if errors and lease.until == self.until:
            raise errors[0]
        return lease

    def _verify_renewal(self, token: bytes) -> tuple[Renewal, LeaseTerm]:
        """Return a renewal that an approver of this lease signed, and that approver's present term."""
        try:
            envelope = Envelope.parse(token)
            renewal = Renewal.of(envelope.statement())

            term = self._term_of(renewal.approver)
            if term is not None and envelope.verify([term.approver]) == (term.approver.id,):
                return renewal, term
        except EvidenceError as error:
            raise LeaseError("not a renewal", found=str(error)[:300]) from error

        raise LeaseError(
            "the renewal is not signed by an approver of this lease", found=renewal.approver[:100]
        )

    def _term_of(self, approver: str) -> LeaseTerm | None:
        """Return an approver's term, which is empty if it missed the release. None if it may not renew."""
        for term in self.terms:
            if str(term.approver) == approver:
                return term

        quorums = self.renewers.voices if self.renewers else ()
        if any(approver in quorum.approvers for quorum in quorums):
            return LeaseTerm(VerifyKey.parse(approver), NEVER)

        return None
