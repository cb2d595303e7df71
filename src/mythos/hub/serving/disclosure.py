"""Enforces a grant's limits on what answers reveal, which hinder copying a model through its answers.

Raw reasoning and log probabilities can be withheld. Output can be limited for each ultimate parent company,
over all its tenants and their keys. Tenants whose parent is unknown share one limit, so that opening new
accounts gains nothing.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Final

from mythos.engines.client import Ended
from mythos.engines.frames import AnswerFrame, Body, DeltaFrame, pieces_of
from mythos.engines.generation import top_logprobs
from mythos.errors import MythosError
from mythos.evidence.predicates import Refused
from mythos.evidence.statement import Statement, Subject
from mythos.hub.backends.lifecycle import Serving
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.storage.usage import hour_of
from mythos.units import Digest, Instant

HOURS: Final = 24
_LOG: Final = logging.getLogger("mythos.hub")
_REREAD_SECONDS: Final = 10  # seconds after which the tenants' parents are read again
_UNKNOWN: Final = ""


class DisclosureGuard:
    """Enforces a grant's `withheld` and `parent_tokens` terms. All methods belong to one event loop.

    Args:
        used: hour, tenant and tokens of answers, for the last `HOURS`.
        parents: reads each tenant's ultimate parent; it may block.
        post: logs statements.
        pseudonym: returns a tenant's name for the log.
        clock: returns the current time.
    """

    def __init__(
        self,
        used: Iterable[tuple[int, str, int]],
        parents: Callable[[], Mapping[str, str]],
        post: Callable[[list[Statement]], Awaitable[None]],
        pseudonym: Callable[[str], str],
        clock: Callable[[], Instant] = Instant.now,
    ) -> None:
        self._read = parents
        self._post = post
        self._pseudonym = pseudonym
        self._clock = clock
        self._used: Counter[tuple[int, str]] = Counter()
        for hour, tenant, tokens in used:
            self._used[hour, tenant] += tokens
        self._parents = parents()
        self._read_at = clock()
        self._logged_at: dict[tuple[str, str, str], int] = {}
        self._add_up()

    def _add_up(self) -> None:
        self._hour = hour_of(self._clock())
        self._used = Counter({key: n for key, n in self._used.items() if key[0] > self._hour - HOURS})
        self._sums: Counter[str] = Counter()
        for (_, tenant), tokens in self._used.items():
            self._sums[self._parents.get(tenant, _UNKNOWN)] += tokens

    async def _refresh(self) -> None:
        now = self._clock()
        before = self._parents
        if abs(now.since(self._read_at)) >= _REREAD_SECONDS:
            self._read_at = now
            try:
                self._parents = await asyncio.to_thread(self._read)
            except (MythosError, OSError):  # the details can quote a row
                _LOG.warning("the table of owners cannot be read; the last one stands")
        if self._parents is not before or hour_of(now) != self._hour:
            self._add_up()

    async def admit(self, serving: Serving, tenant: str, body: Body) -> None:
        """Raise `ApiError` for a request that asks for what is withheld, or whose parent is at its limit."""
        if (asked := _revealing(body, serving.withheld)) is not None:
            param, what = asked
            await self._log_refusal(serving, tenant, "withheld", f"asked for {what}")
            message = f"The grant of this model withholds {what}, which this use of '{param}' would reveal."
            raise ApiError(Problem(403, message, "withheld", kind="permission_error", param=param))
        if serving.parent_tokens is not None:
            await self._refresh()
            if self._sums[self._parents.get(tenant, _UNKNOWN)] >= serving.parent_tokens:
                raise await self.over(serving, tenant)

    def spend(self, tenant: str, tokens: int) -> int:
        """Count tokens of an answer, and return the total of the tenant's parent in the last `HOURS`."""
        parent = self._parents.get(tenant, _UNKNOWN)
        self._used[self._hour, tenant] += tokens
        self._sums[parent] += tokens
        return self._sums[parent]

    async def over(self, serving: Serving, tenant: str) -> ApiError:
        """Log that a tenant's parent is at its limit, and return the refusal."""
        whose = "its ultimate parent" if tenant in self._parents else "the tenants without a known parent"
        limit = f"{serving.parent_tokens:,} tokens in {HOURS} hours"
        await self._log_refusal(serving, tenant, "parent_limit", f"reached the limit of {whose}, {limit}")
        message = f"Under this model's grant, the accounts of one ultimate parent together get {limit} here."
        wait = math.ceil(Instant(0).plus(3600 * (self._hour + 1)).since(self._clock()))
        return ApiError(Problem(429, message, "parent_limit", kind="rate_limit_error", retry=max(wait, 1)))

    async def _log_refusal(self, serving: Serving, tenant: str, code: str, what: str) -> None:
        """Tell the model's owner through the log; at most once a day for each parent, to prevent flooding."""
        key = serving.lease["grant"], code, self._parents.get(tenant, _UNKNOWN)
        now = self._clock()
        hour = hour_of(now)

        last_logged = self._logged_at.get(key)
        if last_logged is None or hour - last_logged >= HOURS:
            self._logged_at[key] = hour
            refused = Refused(Digest.parse(key[0]), f"the tenant {self._pseudonym(tenant)} {what}", code, now)
            await self._post([refused.statement(Subject(serving.model, serving.weights))])

    def guarding(self, serving: Serving) -> Serving:
        """Return `serving` with an engine that keeps to its grant's terms."""
        return replace(serving, engine=_GuardedEngine(self, serving, serving.engine.ended))


@dataclass(slots=True)
class _GuardedEngine:
    """Wraps an engine to count its tokens and strip withheld reasoning, before anything records them."""

    disclosure: DisclosureGuard
    serving: Serving
    ended: asyncio.Future[Ended]

    async def close(self) -> Ended:
        return await self.serving.engine.close()

    async def generate(self, api: str, body: Body) -> AsyncGenerator[AnswerFrame]:
        disclosure = self.disclosure
        serving = self.serving
        tenant = body.get("tenant", "")
        await disclosure.admit(serving, tenant, body)  # check again after the wait in the queue
        limit = serving.parent_tokens
        hides = "reasoning" in serving.withheld
        counted = 0
        async with contextlib.aclosing(serving.engine.generate(api, body)) as frames:
            async for frame in frames:
                if frame["kind"] == "done" and limit is not None:
                    disclosure.spend(tenant, max(frame["completionTokens"] - counted, 0))
                elif frame["kind"] == "delta" and limit is not None:
                    tokens = max(frame.get("generated", counted + 1) - counted, len(frame.get("claims", ())))
                    counted += tokens
                    if disclosure.spend(tenant, tokens) > limit:
                        raise await disclosure.over(serving, tenant)
                yield _without_reasoning(frame) if hides and frame["kind"] == "delta" else frame


def _without_reasoning(frame: DeltaFrame) -> DeltaFrame:
    return {
        **frame,
        "reasoning": "",
        "events": [piece for piece in pieces_of(frame) if piece[0] != "reasoning"],
    }


def _revealing(body: Body, withheld: frozenset[str]) -> tuple[str, str] | None:
    """Name a field that would reveal something withheld, and that thing."""
    scored = top_logprobs(body) is not None
    if "logprobs" in withheld and (scored or "logit_bias" in body):  # a bias finds a logit by bisection
        return "logprobs" if scored else "logit_bias", "log probabilities"
    if "reasoning" in withheld:
        # Logprobs spell out their tokens, and a client that writes the start of a turn can start reasoning.
        begun = any(message["role"] == "assistant" for message in body.get("messages", [])[-1:])
        ways = {"logprobs": scored, "prompt": "prompt" in body, "messages": begun}
        return next(((param, "raw reasoning") for param, used in ways.items() if used), None)
    return None
