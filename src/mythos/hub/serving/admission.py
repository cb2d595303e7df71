"""Admission control: the one place where a request is admitted, refused, queued, or cut (ended early).

    async with admission.enter(asking) as live:        # decided; raises ApiError
        await admission.slot(live)                      # waits for its turn; raises ApiError
        live.decision = admission.decide(asking_routed) # again, now that the weights are known
        ...                                             # the answer

Every wait of a request happens inside `enter`, in the task that called `enter`. `cut` cancels that task, so
the request at once stops waiting for a slot, the prompt, the next token or a slow client. `enter` turns the
cancellation into a `Cut` with the reason, so that the caller can end the answer with a last event. The
engine's slot is freed afterwards.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, replace
from typing import Final, Literal

from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.fair_queue import FairQueue
from mythos.units import Digest, Instant

__all__ = ["Admission", "Asking", "Cut", "Decider", "Decision", "Live", "Refused", "allow", "in_turn"]


@dataclass(frozen=True, slots=True)
class Asking:
    """What is known of a request when it is decided.

    Attributes:
        request: the receipt's id.
        principals: who is asking, the nearest first: the API key, then its tenant.
        model: the name that was asked for.
        weights: the weights it was routed to; None before routing.
        located_in: the country this request shows, if any.
        earliest: the start of the time interval for which the decision must hold.
        latest: its end.
    """

    request: str
    principals: tuple[str, ...]
    model: str
    weights: Digest | None
    located_in: str | None
    earliest: Instant
    latest: Instant


@dataclass(frozen=True, slots=True)
class Decision:
    """Whether a request may be answered, and why."""

    effect: Literal["allow", "refuse"]
    reason: Literal["no_directive", "exempt", "refused", "needs_fact"]
    directive: str | None = None
    cite: str | None = None
    needs: tuple[str, ...] = ()

    def problem(self) -> Problem:
        """Return the refusal as HTTP 451 (RFC 7725)."""
        unknown = self.reason == "needs_fact"
        message = "A directive does not allow this answer."
        if unknown:
            message = (
                f"A directive may forbid this answer. To decide, the hub needs: {', '.join(self.needs)}."
            )
        code = "needs_fact" if unknown else "refused_by_directive"
        more = (("directive", self.directive), ("cite", self.cite), ("needs", list(self.needs)))
        return Problem(451, message, code, kind="access_error", more=more)


Decider = Callable[[Asking], Decision]
_ALLOWED: Final = Decision("allow", "no_directive")


def allow(asking: Asking) -> Decision:  # noqa: ARG001 (a Decider)
    """The decision where no directive is known."""
    return _ALLOWED


Refused = ApiError
"""The name under which earlier releases exported `ApiError`."""


class Cut(ApiError):  # noqa: N818 (released under this name)
    """The request was let in and is ended from outside before its answer was complete."""


@dataclass(slots=True)
class Live:
    """A request that was let in and is not finished."""

    asking: Asking
    decision: Decision
    task: asyncio.Task[object]
    cut: Problem | None = None
    over: bool = False

    def finish(self) -> None:
        """Mark the answer as complete, so that it can no longer be cut."""
        self.over = True


@dataclass(slots=True)
class _RunningRequest:
    """Holds a request among the `running`, and turns the cancellation of one that was cut into `Cut`."""

    running: dict[str, Live]
    live: Live

    async def __aenter__(self) -> Live:
        self.running[self.live.asking.request] = self.live
        return self.live

    async def __aexit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        live = self.live
        try:
            if live.cut is not None and error is None:
                await asyncio.sleep(0)  # the cancellation was asked for and has not arrived yet
        except asyncio.CancelledError as cancelled:
            error = cancelled
        finally:
            del self.running[live.asking.request]
        if live.cut is not None and isinstance(error, asyncio.CancelledError):
            live.task.uncancel()
            raise Cut(live.cut) from None


class Admission:
    """Lets requests in. All methods belong to one event loop.

    Args:
        decider: decides about access; pure.
        slots: requests answered at once.
        queue: requests of one tenant that may wait for a slot.
        patience: seconds a request may wait for one.
        gate: returns the problem for a tenant who is blocked whatever `decider` says, or None.
        share: the fraction of the slots that one tenant may hold while there are other tenants.
        tenants: returns the names of all tenants.
    """

    def __init__(
        self,
        decider: Decider,
        *,
        slots: int,
        queue: int,
        patience: float,
        gate: Callable[[str], Problem | None] = lambda _tenant: None,
        share: float = 1,
        tenants: Callable[[], Collection[str]] = tuple,
    ) -> None:
        self._decider = decider
        self._gate = gate
        self._turns = FairQueue(slots, queue, share, tenants)
        self._patience = patience
        self._live: dict[str, Live] = {}
        self._closed: Problem | None = None

    @property
    def live(self) -> dict[str, Live]:
        """The requests that are let in, by id."""
        return dict(self._live)

    @property
    def waiting(self) -> int:
        """Requests that wait for a slot."""
        return self._turns.waiting

    def enter(self, asking: Asking) -> AbstractAsyncContextManager[Live]:
        """Decide about a request before routing, and register it so that it can be cut.

        Raises:
            ApiError: it is not let in.
            Cut: it was ended from outside.
        """
        if self._closed is not None:
            raise ApiError(self._closed)
        if (shut := self._gate(asking.principals[-1])) is not None:
            raise ApiError(shut)
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("a request belongs to a task")
        return _RunningRequest(self._live, Live(asking, self._check(asking), task))

    def route(self, live: Live, weights: Digest, earliest: Instant, latest: Instant) -> None:
        """Decide again, now that the weights are known.

        Raises:
            ApiError: this caller may not use these weights.
        """
        was = live.asking
        live.asking = Asking(
            was.request, was.principals, was.model, weights, was.located_in, earliest, latest
        )
        live.decision = self._check(live.asking)

    def slot(self, tenant: str = "", key: str = "") -> AbstractAsyncContextManager[None]:
        """Wait for a slot at the engine, and hold it during the block; see `in_turn`."""
        return self._turns.take(tenant, key, self._patience)

    async def drain(self, why: Problem, seconds: float) -> None:
        """Stop admitting requests, wait up to `seconds` for running answers, and cut the rest."""
        self._closed = why
        tasks = {live.task for live in self._live.values()}
        if tasks and seconds > 0:
            await asyncio.wait(tasks, timeout=seconds)
        for name in self.live:
            self.cut(name, why)

    def cut(self, request: str, problem: Problem) -> bool:
        """End a request now; false when there is no such request or its answer is complete."""
        live = self._live.get(request)
        if live is None or live.over or live.cut is not None:
            return False
        live.cut = problem
        live.task.cancel()
        return True

    def redecide(self, decider: Decider, earliest: Instant, latest: Instant) -> list[str]:
        """Switch to another decider, cut the requests that it refuses, and return their ids."""
        self._decider = decider
        cut: list[str] = []
        for name, live in self._live.items():
            decision = decider(replace(live.asking, earliest=earliest, latest=latest))
            if decision.effect == "refuse" and self.cut(name, decision.problem()):
                cut.append(name)
        return cut

    def _check(self, asking: Asking) -> Decision:
        decision = self._decider(asking)
        if decision.effect == "refuse":
            raise ApiError(decision.problem())
        return decision


def in_turn(turns: FairQueue, tenant: str, key: str, patience: float) -> AbstractAsyncContextManager[None]:
    """A turn at an engine, shared fairly between tenants and their keys.

    Raises:
        ApiError: too many of this tenant wait already, or the turn did not come in time.
    """
    return turns.take(tenant, key, patience)
