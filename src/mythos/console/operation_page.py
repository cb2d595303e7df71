"""The operator's page: what this hub is doing now, and its usage in the last 24 hours."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from mythos.console.directive_pages import DirectiveOutage
from mythos.console.page import render
from mythos.console.visitor import Visitor
from mythos.custody.in_force import GRANT_NOTICE
from mythos.hub import Serving
from mythos.hub.monitoring.metrics import Percentiles
from mythos.hub.protocol.errors import Problem
from mythos.hub.storage.store import KeyRow
from mythos.hub.storage.usage import HourlyUsage
from mythos.units import Bytes, Instant


@dataclass(frozen=True, slots=True)
class Operation:
    """A snapshot of a hub's state, for the operator's page.

    Attributes:
        live: the admitted requests that have not ended; `waiting` of them are in the queue.
        restarts: engines that had to be replaced.
        left: the bytes that the grant still allows the hub to send today, if it has a limit.
        weights: the size of the decrypted weights in bytes, if known.
        used: by tenant, in the last 24 hours.
        keys: every key that was made.
        now: the time.
        state: what is served, or why nothing is.
        log: the status of the log and its witnesses (`LogClient.status`); None if it does not answer.
        times: of recent answers, by phase (`Metrics.recent`).
    """

    live: int
    waiting: int
    restarts: int
    left: int | None
    weights: int | None
    used: dict[str, HourlyUsage]
    keys: Sequence[KeyRow]
    now: Instant
    state: Serving | Problem
    log: Mapping[str, Any] | None
    times: Mapping[str, Percentiles] = field(default_factory=dict[str, Percentiles])


def operation_page(seen: Operation, visitor: Visitor, trouble: DirectiveOutage | None = None) -> bytes:
    """Render the page, which refreshes itself while it is open."""
    sent = sum(used.bytes for used in seen.used.values())
    serves = isinstance(seen.state, Serving)
    end = seen.state.grant_until if isinstance(seen.state, Serving) else None
    ending = end if end and end.since(seen.now) <= GRANT_NOTICE else None
    loading = dict(seen.state.more).get("loading") if isinstance(seen.state, Problem) else None
    return render(
        "operation",
        visitor,
        seen=seen,
        loading=loading,
        trouble=trouble,
        sent=sent,
        serves=serves,
        ending=ending,
        Bytes=Bytes,
    )
