"""`GET /metrics` of the log, a witness and a release service."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from mythos._base.prometheus import CONTENT_TYPE, Gauge, exposition


def metrics_route(*sources: Callable[[], Iterable[Gauge]]) -> Route:
    """Make the route. The sources are asked at each request, in a thread, so they may read files."""

    def metrics(_request: Request) -> Response:
        gauges: list[Gauge] = []
        for source in sources:
            gauges.extend(source())

        return Response(exposition(gauges), media_type=CONTENT_TYPE)

    return Route("/metrics", metrics)
