"""A tenant's usage in one month, computed from the usage record and signed by the hub.

The statement names the tenant, so it is handed to the tenant and never logged. The log's hourly `usage`
statements are sums of the same record over all tenants.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import ClassVar, Final

from mythos.errors import InputError, NotTrustedError
from mythos.evidence.note import SigningKey, VerifyKey
from mythos.evidence.predicates.codec import Predicate, Record
from mythos.evidence.statement import Envelope
from mythos.hub.storage.store import Store, UsageRow
from mythos.units import Instant

_HOUR: Final = 3_600_000_000
_SETTLE: Final = 60
"""Seconds after the end of a month in which a running hub may still write its last counts."""


@dataclass(frozen=True, slots=True)
class Amounts(Record):
    """Tokens, bytes sent to the tenant, and the time for which its requests held a slot.

    `cached_input_tokens` are those of the `input_tokens` that the engine did not have to compute again.
    """

    input_tokens: int
    output_tokens: int
    bytes_out: int
    compute_milliseconds: int
    cached_input_tokens: int = 0


@dataclass(frozen=True, slots=True)
class TenantUsage(Predicate):
    """What one tenant used; `days` (UTC) and `models` each add up to `total`.

    `instance` tells apart hubs that share one data directory and key. A front names its hubs there.
    """

    NAME: ClassVar[str] = "tenant-usage"

    instance: str
    tenant: str
    from_: Instant
    until: Instant
    total: Amounts
    days: dict[str, Amounts]
    models: dict[str, Amounts]


def daily_rows(store: Store, start: Instant, end: Instant) -> list[UsageRow]:
    """Return a hub's usage in a period, summed by day."""
    return store.daily_usage(start.micros // _HOUR, end.micros // _HOUR)


def summarise(
    store: Store, start: Instant, end: Instant, instance: str = "", collected: Iterable[UsageRow] = ()
) -> list[TenantUsage]:
    """The usage of every tenant that had a key before `end`, by name, including those that used nothing.

    `collected` has the `daily_rows` of the hubs behind a front.
    """
    tenants = {key.caller.tenant: list[UsageRow]() for key in store.issued_keys() if key.created < end}
    for row in sorted([*daily_rows(store, start, end), *collected]):
        if row[3]:  # requests without a key belong to nobody
            tenants.setdefault(row[3], []).append(row)
    return [
        TenantUsage(instance, tenant, start, end, _sum(rows), _by(_day, rows), _by(_model, rows))
        for tenant, rows in sorted(tenants.items())
    ]


def sign(usage: TenantUsage, key: SigningKey, now: Instant) -> bytes:
    """The statement as a DSSE envelope. Signing the same month again gives the same bytes.

    Raises:
        InputError: the month is not over.
    """
    if now < (settled := usage.until.plus(_SETTLE)):
        raise InputError(
            "this month is not over yet",
            advice=f"Sign it after {settled}; `mythos serve-usage show` has the figures so far.",
        )
    return Envelope.sign(usage.statement(), key).to_bytes()


def verify(data: bytes, key: VerifyKey) -> TenantUsage:
    """Check the signature, then read the statement.

    Raises:
        EvidenceError: it was changed, is signed by another key, or is not a usage statement.
    """
    envelope = Envelope.parse(data.strip())
    if not envelope.verify([key]):
        raise NotTrustedError("the statement is not signed by this key", expected=key.id)
    return TenantUsage.of(envelope.statement())


def _day(row: UsageRow) -> str:
    return Instant(row[0] * 24 * _HOUR).datetime.date().isoformat()


def _model(row: UsageRow) -> str:
    return f"{row[1]}@{row[2]}" if row[2] else "none"


def _by(label: Callable[[UsageRow], str], rows: Iterable[UsageRow]) -> dict[str, Amounts]:
    groups = defaultdict[str, list[UsageRow]](list)
    for row in rows:
        groups[label(row)].append(row)
    return {name: _sum(group) for name, group in groups.items()}


def _sum(rows: Sequence[UsageRow]) -> Amounts:
    return Amounts(
        input_tokens=sum(row[5] for row in rows),
        output_tokens=sum(row[6] for row in rows),
        bytes_out=sum(row[4] for row in rows),
        compute_milliseconds=sum(round(row[7] * 1000) for row in rows),
        cached_input_tokens=sum(row[8] for row in rows),
    )
