"""Counters and histograms in Prometheus's text format. No label holds a tenant's name or a client's text."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import accumulate
from typing import Final

from mythos._base.prometheus import Gauge, exposition
from mythos.hub.monitoring.observation import Exchange
from mythos.hub.storage.usage import UsageRecord

__all__ = ["Metrics", "Percentiles"]

_COUNTERS: Final = {
    "mythos_http_requests_total": "HTTP requests, by route and status.",
    "mythos_requests_total": "Requests for an answer, by API and outcome.",
    "mythos_tokens_total": "Tokens, by direction.",
    "mythos_answer_bytes_total": "Bytes sent to clients.",
    "mythos_compute_seconds_total": "Seconds that the engine worked on answers.",
    "mythos_cut_total": "Answers that were ended early, by reason.",
}
_HISTOGRAMS: Final = {
    "queue": ("mythos_queue_seconds", "Time that a request waited for a slot."),
    "first_token": ("mythos_time_to_first_token_seconds", "Time to the first token, including the queue."),
    "duration": ("mythos_request_duration_seconds", "Time to the last byte of a complete answer."),
}
_GAUGES: Final = {
    "mythos_serving": "1 while a model is being served.",
    "mythos_live_requests": "Requests that are running or waiting.",
    "mythos_waiting_requests": "Requests that are waiting for a slot.",
    "mythos_oldest_unwitnessed_receipt_seconds": "Age of the oldest receipt that is not witnessed yet, or 0.",
    "mythos_lease_left_seconds": "Time until the lease expires unless it is renewed.",
    "mythos_grant_left_seconds": "Time until the grant ends; no lease runs beyond it.",
    "mythos_egress_left_bytes": "Bytes that the grant still allows in the current 24 hours.",
}
_BOUNDS: Final = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 20, 40, 80, 160, 320, 640)
_RECENT: Final = 1000


@dataclass(frozen=True, slots=True)
class Percentiles:
    """The median and the 95th percentile of `count` times, in seconds."""

    count: int
    median: float
    p95: float


class _Histogram:
    def __init__(self) -> None:
        self._buckets = [0] * (len(_BOUNDS) + 1)
        self._sum = 0.0

    def observe(self, seconds: float) -> None:
        self._buckets[bisect_left(_BOUNDS, seconds)] += 1
        self._sum += seconds

    def lines(self, name: str, labels: str) -> Iterator[str]:
        for bound, count in zip((*_BOUNDS, "+Inf"), accumulate(self._buckets), strict=True):
            yield f'{name}_bucket{{{labels},le="{bound}"}} {count}'
        yield f"{name}_sum{{{labels}}} {self._sum:.6f}"
        yield f"{name}_count{{{labels}}} {sum(self._buckets)}"


class Metrics:
    """Measurements since this process started. Tokens, bytes and engine time come from the usage record.

    Attributes:
        sources: further gauges, which whoever runs the hub measures at each scrape.
    """

    def __init__(self, usage: UsageRecord | None = None) -> None:
        self.usage = usage or UsageRecord()
        self.sources: list[Callable[[], Iterable[Gauge]]] = []
        self._counts: Counter[tuple[str, str]] = Counter()
        self._histograms = {phase: defaultdict[str, _Histogram](_Histogram) for phase in _HISTOGRAMS}
        self._recent = {phase: deque[float](maxlen=_RECENT) for phase in _HISTOGRAMS}

    def add(self, name: str, labels: str = "", amount: int = 1) -> None:
        """Increase a counter; `labels` is the text between the braces."""
        self._counts[name, labels] += amount

    def observe(self, exchange: Exchange) -> None:
        """Count a finished request and record its times."""
        self.add("mythos_http_requests_total", f'route="{exchange.route}",status="{exchange.status}"')
        if (answer := exchange.answer) is None:
            return
        # Quick refusals would make an overloaded hub look fast.
        duration = answer.duration if answer.outcome == "answered" else None
        times = {"queue": answer.queue, "first_token": answer.first_token, "duration": duration}
        for phase, seconds in times.items():
            if seconds is not None:
                self._histograms[phase][answer.api].observe(seconds)
                self._recent[phase].append(seconds)

    def recent(self) -> dict[str, Percentiles]:
        """Percentiles of the last 1,000 times of each phase: `queue`, `first_token` and `duration`."""
        return {phase: _percentiles(sorted(times)) for phase, times in self._recent.items() if times}

    def text(self, gauges: Mapping[str, float]) -> str:
        """All measurements and the given gauges, as `text/plain; version=0.0.4`."""
        lines: list[str] = []
        total = self.usage.total
        left = self.usage.left
        used = {
            ("mythos_tokens_total", 'direction="in"'): total.prompt,
            ("mythos_tokens_total", 'direction="out"'): total.completion,
            ("mythos_answer_bytes_total", ""): total.bytes,
            ("mythos_compute_seconds_total", ""): round(total.compute, 3),
        }
        counts = {**self._counts, **used}
        for name, help_ in _COUNTERS.items():
            lines += [f"# HELP {name} {help_}", f"# TYPE {name} counter"]
            counted = sorted((labels, n) for (other, labels), n in counts.items() if other == name)
            lines += [f"{name}{{{labels}}} {n}" if labels else f"{name} {n}" for labels, n in counted]
        for phase, (name, help_) in _HISTOGRAMS.items():
            lines += [f"# HELP {name} {help_}", f"# TYPE {name} histogram"]
            for api, histogram in self._histograms[phase].items():
                lines += histogram.lines(name, f'api="{api}"')
        more = {} if left is None else {"mythos_egress_left_bytes": left}
        for name, value in {**gauges, **more}.items():
            lines += [
                f"# HELP {name} {_GAUGES.get(name, name)}",
                f"# TYPE {name} gauge",
                f"{name} {value:.15g}",
            ]
        return "\n".join(lines) + "\n" + exposition(gauge for source in self.sources for gauge in source())


def _percentiles(ordered: list[float]) -> Percentiles:
    median, p95 = (ordered[math.ceil(share * len(ordered)) - 1] for share in (0.5, 0.95))
    return Percentiles(len(ordered), median, p95)
