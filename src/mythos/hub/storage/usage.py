"""Records a hub's usage, and computes how many bytes its grant still allows it to send (the egress limit).

For every hour, model and tenant it counts bytes sent, tokens in and out, and the engine's compute seconds. It
is the only source for the metrics, the log's `usage` statements and the limit.

    usage.add(tenant, prompt=12, completion=40, compute=1.5)
    usage.left                             # bytes until the grant's limit for the last 24 hours
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass
from typing import Final, Protocol

from mythos._base import strict_json
from mythos._base.periodic import FailureLog, repeat
from mythos.errors import HubError
from mythos.evidence import predicates
from mythos.evidence.statement import Statement, Subject
from mythos.hub.protocol.errors import Problem
from mythos.hub.storage.store import Store
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger("mythos.hub")
_HOUR: Final = 3600
_DAY: Final = 24
_WRITE: Final = 1.0
_RESERVED: Final = "egress reserved"
_RESERVES: Final = 1000
"""The limit is reserved on disk in this many pieces, so a kill costs at most a thousandth of it."""


@dataclass(slots=True)
class HourlyUsage:
    """What one tenant used of one model in one hour. The `cached` tokens are among the `prompt`'s."""

    bytes: int = 0
    prompt: int = 0
    completion: int = 0
    compute: float = 0.0
    cached: int = 0

    def add(self, other: HourlyUsage) -> None:
        """Add another's counts to these."""
        self.bytes += other.bytes
        self.prompt += other.prompt
        self.completion += other.completion
        self.compute += other.compute
        self.cached += other.cached


class StatementPoster(Protocol):
    """Logs statements of this hub and stores facts with them (see `Receipts.post`)."""

    def __call__(self, statements: list[Statement], /, **facts: bytes) -> Awaitable[None]:
        """Store the statements and facts atomically."""
        ...


Served = tuple[str, str, int | None]
"""A model's name, its weights' digest, and its grant's daily egress limit in bytes."""

Key = tuple[int, str, str, str]
"""The hour (since 1970), the model's name, its weights, the tenant."""


class UsageRecord:
    """Counts usage in memory; `run` writes it to disk. All methods belong to one event loop.

    Args:
        store: the database; None keeps the counts only in memory.
        served: returns the model under which usage is counted now.
        clock: returns the current time.
        replica: this hub's replica number, for its statements.
    """

    def __init__(
        self, store: Store | None = None, served: Callable[[], Served] = lambda: ("", "", None),
        clock: Callable[[], Instant] = Instant.now, *, replica: int = 0,
    ) -> None:  # fmt: skip
        self._replica = replica
        self._store = store
        self._served = served
        self._clock = clock
        self._new: dict[Key, HourlyUsage] = {}
        self._total = HourlyUsage(*store.used()) if store else HourlyUsage()
        # Bytes by hour, for each model's weights and for callers with and without a key.
        self._day: defaultdict[tuple[str, bool], Counter[int]] = defaultdict(Counter)
        if store:
            for hour, _, weights, tenant, sent, *_ in store.usage(self._hour() - _DAY):
                self._day[weights, bool(tenant)][hour] += sent
        self._reserved = 0
        self._reserving = asyncio.Lock()
        if reserved := store and store.fact(
            _RESERVED
        ):  # the hub was killed, so count all that it had reserved as sent
            model, weights, total = strict_json.loads(reserved)
            if (lost := total - self._total.bytes) > 0:
                self._new[self._hour(), model, weights, ""] = HourlyUsage(lost)
                self._day[weights, False][self._hour()] += lost
                self._total.bytes = total

    def add(
        self, tenant: str, *, sent: int = 0, prompt: int = 0, completion: int = 0, compute: float = 0.0,
        cached: int = 0, served: Served | None = None,
    ) -> None:  # fmt: skip
        """Count for the model in `served`, or else for the one that is served now."""
        model, weights, _ = served or self._served()
        hour = self._hour()
        key = hour, model, weights, tenant
        if (used := self._new.get(key)) is None:
            used = self._new[key] = HourlyUsage()
        used.cached += cached
        for one in (used, self._total):
            one.bytes += sent
            one.prompt += prompt
            one.completion += completion
            one.compute += compute
        self._day[weights, bool(tenant)][hour] += sent

    @property
    def total(self) -> HourlyUsage:
        """Everything since this hub's database was made, without the share of cached tokens."""
        return self._total

    @property
    def left(self) -> int | None:
        """Bytes that may still go to callers with a key; None without a limit."""
        return self.allowance(keyed=True)

    def allowance(self, *, keyed: bool) -> int | None:
        """Return the bytes that may still be sent, given the last 24 hours; None without a limit.

        Callers without a key share half of the limit. Beyond it they get only refusals and health checks.
        Those are recorded but do not reduce the tenants' allowance, or any stranger could silence the hub.
        """
        _, weights, limit = self._served()
        if limit is None:
            return None
        share = limit // 2
        anonymous = min(share, self._last_day(self._day[weights, False]))
        left = max(0, limit - anonymous - self._last_day(self._day[weights, True]))
        return left if keyed else min(left, share - anonymous)

    @property
    def overdrawn(self) -> bool:
        """Whether the count exceeds the reservation on disk. If so, call `reserve` before sending."""
        return self._total.bytes > self._reserved

    async def reserve(self) -> None:
        """Reserve bytes on disk, so that a restart after a crash cannot forget bytes that were sent."""
        needed = self._total.bytes
        async with self._reserving:  # all streams that wait share one write
            if needed <= self._reserved:
                return
            model, weights, limit = self._served()
            total = self._total.bytes + (limit or 0) // _RESERVES
            with contextlib.suppress(HubError):  # on a full disk, let running answers finish
                await self.write()
                await self._note_reserved(json.dumps([model, weights, total]).encode())
            self._reserved = total

    async def close(self) -> None:
        """Write the counts to disk, and release the reservation."""
        await self.write()
        if self._reserved:
            await self._note_reserved(b"")

    async def _note_reserved(self, value: bytes) -> None:
        if self._store is not None:
            await self._store.run(self._store.set_fact, _RESERVED, value)

    def _last_day(self, sent: Counter[int]) -> int:
        since = self._hour() - _DAY
        for hour in [hour for hour in sent if hour <= since]:
            del sent[hour]
        return sent.total()

    def refusal(self, *, keyed: bool = True) -> Problem:
        """Return the error for a reached egress limit, with the time after which to retry."""
        _, _, limit = self._served()
        wait = _HOUR - self._clock().micros // 1_000_000 % _HOUR
        message = f"This hub has sent the {limit} bytes that its grant allows in a day."
        if not keyed:
            message = "This hub has sent what its grant allows in a day to callers without a key."
        return Problem(429, message, "egress_limit", kind="rate_limit_error", retry=wait)

    async def run(self, post: StatementPoster, hub: str) -> None:
        """Save the counts every second, and log each finished hour, until cancelled."""

        async def save() -> None:
            await self.write()
            await self.state(post, hub)

        # On a full disk what was counted stays in memory, and is written later.
        await repeat(save, _WRITE, FailureLog(_LOG, "usage is not written yet", HubError), wait_first=True)

    async def write(self) -> None:
        """Make what was counted durable."""
        new, self._new = self._new, {}
        if not new or self._store is None:
            return
        try:
            rows = [(*key, u.bytes, u.prompt, u.completion, u.compute, u.cached) for key, u in new.items()]
            await self._store.run(self._store.use, rows)
        except HubError:
            for key, used in new.items():
                self._new.setdefault(key, HourlyUsage()).add(used)
            raise

    async def state(self, post: StatementPoster, hub: str) -> None:
        """Log the usage of finished hours: one signed statement for each model and hour."""
        if self._store is None:
            return
        now = self._hour()
        stated = int(await self._store.run(self._store.fact, _STATED) or now - _DAY * 30)
        if stated >= now - 1:
            return
        rows = await self._store.run(self._store.usage, stated)
        used = [(row[:4], HourlyUsage(*row[4:])) for row in rows if row[0] < now]
        statements = _statements(used, hub, self._served()[2], self._replica)
        await post(list(statements), **{_STATED: str(now - 1).encode()})

    def _hour(self) -> int:
        return hour_of(self._clock())


_STATED: Final = "usage stated"


def hour_of(time: Instant) -> int:
    """Return the hours since 1970, by which usage is recorded."""
    return time.micros // 1_000_000 // _HOUR


def has_future_usage(store: Store, hour: int) -> bool:
    """Whether usage was recorded or logged by a clock that was ahead of this hour."""
    return int(store.fact(_STATED) or 0) >= hour or bool(store.usage(hour))


def redate_future_usage(store: Store, hour: int) -> int:
    """Move usage that is dated in the future to the present, keeping every sum. Return the number of rows.

    Usage that is already logged goes into the hour before, so that it is not logged a second time.
    """
    stated = int(store.fact(_STATED) or 0)
    rows = store.usage(hour - 1)
    moved = [(hour - 1 if row[0] <= stated else hour, *row[1:]) for row in rows]
    store.redate_usage(hour, moved, {_STATED: str(hour - 1).encode()} if stated >= hour else {})
    return sum(old != new for old, new in zip(rows, moved, strict=True))


def _statements(
    rows: list[tuple[Key, HourlyUsage]], hub: str, limit: int | None, replica: int
) -> Iterator[Statement]:
    """Build the statements. Each has the sum over all tenants, because the log must not name them."""
    sums: dict[tuple[int, str, str], HourlyUsage] = {}
    for (hour, model, weights, _), used in rows:
        if weights:
            sums.setdefault((hour, model, weights), HourlyUsage()).add(used)
    for (hour, model, weights), used in sorted(sums.items(), key=lambda item: item[0]):
        start = Instant(hour * _HOUR * 1_000_000)
        act = predicates.Usage(
            hub=hub, from_=start, until=start.plus(_HOUR), bytes_out=used.bytes,
            tokens=used.prompt + used.completion, energy_watt_hours=None,
            compute_milliseconds=round(used.compute * 1000), bytes_allowed_per_day=limit, replica=replica,
        )  # fmt: skip
        yield act.statement(Subject(model, Digest.parse(weights)))
