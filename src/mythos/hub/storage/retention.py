"""How long a hub keeps a tenant's transcripts, and how they are erased."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from mythos.errors import InputError
from mythos.hub.storage import segments
from mythos.hub.storage.medium import Database
from mythos.units import Instant

SWEEP_SECONDS: Final = 3600
_DAY: Final = 86_400
_ERASED_AT_ONCE: Final = 256  # a pod keeps the journal of a transaction in memory


@dataclass(frozen=True, slots=True)
class RetentionTerms:
    """What is kept of one answer.

    Attributes:
        transcript: whether request and answer are kept; if not, only the digests that the receipt needs.
        at_least: before this, nobody may erase it.
        at_most: the first sweep from this time on erases it.
    """

    transcript: bool
    at_least: Instant
    at_most: Instant

    @property
    def erase_by(self) -> str:
        """The day, in UTC, by whose end a running hub has erased it."""
        return _date((self.at_most.micros // 1_000_000 + SWEEP_SECONDS) // _DAY)


@functools.lru_cache(maxsize=64)
def _date(day: int) -> str:
    return Instant(0).plus(day * _DAY).datetime.date().isoformat()


@dataclass(frozen=True, slots=True)
class Retention:
    """The operator's retention terms, in days. A grant can shorten them, but not below a minimum.

    Attributes:
        tenants: the minimum and maximum days of each tenant that has terms of its own.
        audited: an auditor may sample any transcript, so none may be erased before the others.

    Raises:
        InputError: the terms contradict each other, or the audit.
    """

    most: int = 7
    least: int = 0
    tenants: Mapping[str, tuple[int, int]] = field(default_factory=dict[str, tuple[int, int]])
    audited: bool = False

    def __post_init__(self) -> None:
        for tenant, (least, most) in {"the hub": (self.least, self.most), **self.tenants}.items():
            if max(least, self.least) > most:
                raise InputError(
                    f"{tenant} would have to keep transcripts longer than it may",
                    expected=f"a retention of at least {max(least, self.least)} days",
                    found=str(most),
                )
            if self.audited and most < self.most:
                raise InputError(
                    f"an auditor needs the transcripts of {tenant} as long as everybody's",
                    expected=f"at least {self.most} days",
                    found=str(most),
                    advice="Serve this tenant from a hub without an auditor.",
                )

    def longest(self, granted: int) -> int:
        """Return the days for which anything of any answer is kept under a grant that allows `granted`."""
        return max(1, min(granted, max([self.most, *(most for _, most in self.tenants.values())])))

    def of(self, tenant: str, granted: int, now: Instant) -> RetentionTerms | None:
        """Decide what is kept of an answer now; None if the grant allows less than the tenant's minimum."""
        least, most = self.tenants.get(tenant, (0, self.most))
        least = max(least, self.least)
        most = min(most, granted)
        if least > most:
            return None
        if not most and not self.audited:
            return RetentionTerms(
                False, now, now.plus(_DAY)
            )  # the tenant needs some time to fetch the receipt
        return RetentionTerms(True, now.plus(least * _DAY), now.plus(most * _DAY))


def erase_due(db: Database, schema: str, requests: Path, before: int) -> int:
    """Erase transcripts that are due, or older than `before` (microseconds) and past their minimum."""
    update = f"""UPDATE {schema}.receipts SET transcript = NULL, erased = :now
        WHERE rowid IN (SELECT rowid FROM {schema}.receipts
            WHERE transcript IS NOT NULL AND leaf IS NOT NULL AND {{}} LIMIT {_ERASED_AT_ONCE})"""  # noqa: S608 (ours)
    times = {"now": Instant.now().micros, "before": before}
    due = ("erase_at <= :now", "opened < :before AND coalesce(keep_until, 0) <= :now")

    erased = 0
    for condition in due:
        while count := db.execute(update.format(condition), times).rowcount:
            erased += count
    if erased:
        empty_journal(db, schema)

    # A transcript that moved to another replica has left its large request here.
    needed = f"""SELECT min(opened) FROM (
        SELECT min(opened) AS opened FROM {schema}.receipts WHERE transcript IS NOT NULL
        UNION ALL SELECT min(opened) FROM {schema}.moves JOIN {schema}.receipts USING(id)
        WHERE elsewhere AND erase_at > :now)"""  # noqa: S608 (ours)
    oldest = db.execute(needed, times)
    with contextlib.suppress(OSError):  # without their transcripts nobody can read these files
        segments.erase(requests, oldest.fetchone()[0] or max(times.values()))
    return erased


def empty_journal(db: Database, schema: str) -> None:
    """Truncate the write-ahead log, in which earlier versions of an erased row would stay."""
    db.execute(f"PRAGMA {schema}.wal_checkpoint(TRUNCATE)").fetchall()
