"""A front's metrics. They have the names of a hub's, and the label `model`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from mythos._base.prometheus import Gauge, exposition
from mythos.hub.front.model_hub import ModelHub
from mythos.hub.monitoring.observation import STATUS

MODEL: Final = "mythos.model"
"""The key in the ASGI scope that names the hub to which a request went."""


class FrontMetrics:
    """Counts responses, and shows the state of each hub beside the gauges of the front's machine."""

    def __init__(self, hubs: Sequence[ModelHub], machine_gauges: Callable[[], Iterable[Gauge]]) -> None:
        self._hubs = hubs
        self._machine_gauges = machine_gauges
        self._responses: Counter[tuple[str, str, int]] = Counter()

    def counting(self, app: ASGIApp) -> ASGIApp:
        """Wrap an application, so that the status of each response is counted, and noted for the log."""

        def counted(scope: Scope, receive: Receive, send: Send) -> Awaitable[None]:
            def count(message: Message) -> Awaitable[None]:
                if "status" in message:
                    scope[STATUS] = message["status"]
                    route = getattr(scope.get("route"), "path", "unmatched")
                    self._responses[scope.get(MODEL, ""), route, message["status"]] += 1
                return send(message)

            return app(scope, receive, count)

        return counted

    def text(self) -> str:
        """Return all measurements in Prometheus's text format."""
        return exposition(self._counters(), "counter") + exposition(self._gauges())

    def _counters(self) -> Iterator[Gauge]:
        for (model, route, status), count in sorted(self._responses.items()):
            labels = {"model": model, "route": route, "status": str(status)}
            yield Gauge("mythos_http_requests_total", "HTTP requests, by route and status.", count, labels)

    def _gauges(self) -> Iterator[Gauge]:
        for hub in self._hubs:
            labels = {"model": hub.name}
            yield Gauge("mythos_serving", "1 while a model is being served.", hub.serves, labels)
            yield Gauge(
                "mythos_live_requests", "Requests that are running or waiting.", len(hub.running), labels
            )

        yield from self._machine_gauges()
