"""Reads the usage of a site's hubs from their databases, and refuses the tenants that a site rule bars.

    with UsageDatabase(home / "host" / "hub.db") as record:
        for use in record.uses(since, until): ...       # a day and a tenant each, from the record of use
        record.missing(since, until)                    # hours with answers and without a record
        record.recount(vault, since, until)             # the same from receipts that can still be opened

A database is opened read-only, so its hub can keep running. A copy on another disk works too.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sqlite3
from collections.abc import Callable, Generator, Iterator, Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

from mythos._base.periodic import repeat
from mythos.access.served import Use
from mythos.errors import HubError, MythosError
from mythos.evidence.predicates import ReceiptBatch
from mythos.evidence.statement import Envelope, Subject
from mythos.hub.protocol.errors import Problem
from mythos.hub.storage.receipts import Vault
from mythos.units import Digest, Instant

_LOG: Final = logging.getLogger("mythos.hub")
_HOUR: Final = 3_600_000_000
_HOURS: Final = 24
_DAY: Final = _HOUR * _HOURS
_EVERY: Final = 60.0
# The index usage_by_day avoids a sort. The range of hours is for older databases, which lack that index.
_USES: Final = """
    SELECT ?, tenant, sum(prompt + completion), sum(compute) FROM usage
    WHERE hour / 24 = ? AND hour >= ? AND hour < ? GROUP BY tenant HAVING sum(compute) > 0"""


class UsageDatabase:
    """The database of one hub, open for reading. Use it as a context."""

    def __init__(self, path: Path) -> None:
        self._path = path
        with self._translate_errors():
            self._db = sqlite3.connect(
                f"{path.absolute().as_uri()}?mode=ro", uri=True, check_same_thread=False
            )

    @contextlib.contextmanager
    def _translate_errors(self) -> Generator[None]:
        try:
            yield
        except sqlite3.Error as error:
            raise HubError(
                f"cannot read {self._path}",
                found=str(error),
                advice="Name a hub's database: HOME/host/hub.db.",
                code="database_failed",
            ) from error

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._db.close()

    def uses(self, since: Instant, until: Instant) -> Iterator[Use]:
        """What each tenant used on each day; both times are the beginnings of days."""
        with self._translate_errors():
            for day in range(since.micros // _DAY, until.micros // _DAY):
                yield from map(
                    Use._make, self._db.execute(_USES, (day, day, day * _HOURS, (day + 1) * _HOURS))
                )

    def last(self) -> Instant | None:
        """The end of the last hour with a record."""
        with self._translate_errors():
            (hour,) = self._db.execute("SELECT max(hour) FROM usage").fetchone()
        return None if hour is None else Instant((hour + 1) * _HOUR)

    def copy(self) -> Path | None:
        """Where this hub keeps the second copy of its database, if it does."""
        with self._translate_errors():
            row = self._db.execute("SELECT value FROM facts WHERE name='replica'").fetchone()
        return None if row is None else Path(row[0].decode()) / "hub.db"

    def tenants(self) -> dict[str, bool]:
        """Return every tenant that has ever had a key, and whether it has an unrevoked API key now."""
        sql = "SELECT tenant, max(revoked IS NULL AND scope != 'metrics') FROM keys GROUP BY tenant"
        with self._translate_errors():
            return {tenant: bool(open_) for tenant, open_ in self._db.execute(sql)}

    def models(self, since: Instant, until: Instant) -> set[Subject]:
        """The weights that were served, by name and digest."""
        sql = "SELECT DISTINCT model, weights FROM usage WHERE hour >= ? AND hour < ? AND weights != ''"
        with self._translate_errors():
            rows = self._db.execute(sql, (since.micros // _HOUR, until.micros // _HOUR))
            return {Subject(model, Digest.parse(weights)) for model, weights in rows}

    def missing(self, since: Instant, until: Instant) -> list[Instant]:
        """List the hours that have receipts but no recorded usage, as after a kill on a full disk."""
        instants: list[Instant] = []
        for hour in range(since.micros // _HOUR, until.micros // _HOUR):
            with self._translate_errors():
                sql = "SELECT 1 FROM usage WHERE hour=? AND compute > 0 LIMIT 1"
                recorded = self._db.execute(sql, (hour,)).fetchone()
            if not recorded and self._answered(Instant(hour * _HOUR), Instant((hour + 1) * _HOUR)):
                instants.append(Instant(hour * _HOUR))
        return instants

    def _answered(self, since: Instant, until: Instant) -> bool:
        """Whether a batch of receipts lies within these times. Batches are numbered in time order."""
        with self._translate_errors():
            low, high = self._db.execute("SELECT min(number), max(number) + 1 FROM batches").fetchone()
        if low is None:
            return False
        end = high
        while low < high:
            middle = (low + high) // 2
            batch = self._batch(middle)
            if batch is not None and batch.from_ < since:
                low = middle + 1
            else:
                high = middle
        batch = self._batch(low) if low < end else None
        return batch is not None and since <= batch.from_ and batch.until <= until

    def _batch(self, number: int) -> ReceiptBatch | None:
        with self._translate_errors():
            row = self._db.execute("SELECT entry FROM batches WHERE number=?", (number,)).fetchone()
        return None if row is None else ReceiptBatch.of(Envelope.parse(row[0]).statement())

    def recount(self, vault: Vault, since: Instant, until: Instant) -> Iterator[Use]:
        """Yield the usage that each receipt records, for the receipts whose transcripts are still kept."""
        sql = """SELECT id, tenant, transcript FROM receipts
            WHERE transcript IS NOT NULL AND leaf IS NOT NULL AND opened >= ? AND opened < ?
            AND coalesce(batch, 0) >= 0"""  # another replica's usage is in its own record
        with self._translate_errors():
            for name, tenant, locked in self._db.execute(sql, (since.micros - _HOUR, until.micros)):
                use = use_of(tenant, vault.unlock(name, locked)["facts"])
                if use is not None and since.micros <= use.day * _DAY < until.micros:
                    yield use


def use_of(tenant: str, facts: Mapping[str, Any]) -> Use | None:
    """The use that a receipt records, on the day on which the answer ended."""
    engine = facts["engine"]
    clocks = facts["clocks"]
    if clocks["ended"] is None:
        return None
    tokens = engine.get("promptTokens", 0) + engine.get("completionTokens", 0)
    seconds = (clocks["endedMonotonicMicros"] - clocks["beganMonotonicMicros"]) / 1_000_000
    return Use(Instant.parse(clocks["ended"]).micros // _DAY, tenant, tokens, seconds)


class SiteMonitor:
    """Checks a site's usage every minute, logs its alerts, and refuses the tenants that the check names.

    Args:
        look: returns the alerts for a compliance officer and the tenants to refuse; it may take a second.
        cite: the legal rule under which they are refused.
        enforces: whether the site file asks for refusals.
    """

    def __init__(
        self,
        look: Callable[[], tuple[Mapping[str, str], frozenset[str]]],
        cite: str,
        *,
        enforces: bool = False,
    ) -> None:
        self._look = look
        self._cite = cite
        self._enforces = enforces
        self._refused: frozenset[str] = frozenset()
        self._alerts: Mapping[str, str] = {}

    def refusal(self, tenant: str) -> Problem | None:
        """Why a tenant's requests are not answered now; None where they are."""
        if tenant not in self._refused:
            return None
        message = (
            f"This hub answers no further requests of this customer for now ({self._cite}): ask its operator."
        )
        return Problem(451, message, "main_user", kind="access_error", more=(("cite", self._cite),))

    async def start(self) -> None:
        """Find out whom to refuse before the first request, so that a restart lifts no refusal.

        Raises:
            MythosError: the site asks for refusals, and its usage cannot be read.
        """
        if self._enforces:
            _, self._refused = await asyncio.to_thread(self._look)

    async def run(self) -> None:
        """Check every minute until cancelled. If a check fails, the previous result stays in force."""
        await repeat(self.once, _EVERY)

    async def once(self) -> None:
        """Check now, and report each new alert once."""
        try:
            alerts, self._refused = await asyncio.to_thread(self._look)
        except (MythosError, OSError) as error:
            # The details of an error can quote a row of the table of owners.
            cause = error.message if isinstance(error, MythosError) else error
            alerts = {**self._alerts, "": f"could not check who this site serves: {cause}"}
        for text in sorted({text for key, text in alerts.items() if self._alerts.get(key) != text}):
            _LOG.warning("%s", text)
        self._alerts = alerts
