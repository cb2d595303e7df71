"""`GET /readyz`: whether a load balancer should send requests to this hub.

A hub on its own is ready while it can answer. For a replica, "not ready" means "ask another replica". When
no other replica can answer either, as after a revocation, it stays ready. Otherwise the load balancer would
have no endpoint left, and tenants would get neither the reason nor their receipts.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import asdict
from functools import partial
from typing import Any, Final, Protocol

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos.hub.backends.lifecycle import Serving
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.serving.answer import DISK_FULL, EngineState
from mythos.hub.storage.store import Store

STOPPING: Final = Problem(503, "The hub is stopping.", "stopping", kind="service_unavailable")
_TRANSIENT_CODES: Final = frozenset({"starting", "stopping", "stopped"})


class Replicas(Protocol):
    """The other replicas of a hub (see `mythos.hub.replicas.peers`)."""

    handlers: dict[str, Callable[[Any], Awaitable[Any]]]

    async def poll(self, subject: str) -> list[Any]:
        """Ask each of the other replicas about `subject`, and return their answers."""
        ...


async def readiness(
    keeper: EngineState, store: Store, unready: Callable[[], Problem | None]
) -> Serving | Problem:
    """Return the model that this hub serves now, or the reason why it serves nobody."""
    model = keeper.state
    obstacle = DISK_FULL if await store.is_full() else unready()
    if obstacle and (isinstance(model, Serving) or obstacle.code == "stopping"):
        return obstacle
    return model


def readiness_route(
    keeper: EngineState, store: Store, unready: Callable[[], Problem | None], peers: Replicas | None = None
) -> Route:
    """Make the route. `unready` says why nobody is served although a model is open."""
    state = partial(readiness, keeper, store, unready)

    async def serves(_document: None) -> bool:
        return isinstance(await state(), Serving)

    async def ready(_request: Request) -> Response:
        found = await state()
        if isinstance(found, Serving):
            until = str(found.until) if found.sealed else None
            document: dict[str, Any] = {"status": "ready", "model": found.model, "lease_until": until}
            if not_renewing := getattr(keeper, "not_renewing", ()):
                document["not_renewing"] = [asdict(absence) for absence in not_renewing]
            return JSONResponse(document)
        if peers is None or found.code in _TRANSIENT_CODES or any(await peers.poll("serves")):
            raise ApiError(found)
        return JSONResponse({"status": "refusing", "model": None, "lease_until": None, **found.to_dict()})

    if peers:
        peers.handlers["serves"] = serves
    return Route("/readyz", ready)
