"""Several engines behind one API server, as replicas of a Ray Serve deployment. Needs the extra `cluster`.

Ray carries prompts and answers, never keys or weights: each replica gets its own release and lease on its own
node (`cluster_node`). The front keeps admission, receipts and the egress limit for all of them.
"""

from __future__ import annotations

import asyncio
import contextlib
import importlib
import logging
import secrets
from collections.abc import AsyncGenerator, Callable, Generator
from dataclasses import replace
from typing import Any, Final

from mythos.engines import Ended
from mythos.engines.frames import AnswerFrame, Body
from mythos.errors import EngineError, InputError, NetworkError
from mythos.hub.backends.cluster_node import NAMESPACE, ClusterStatus, EngineReplica, Node, StatusCollector
from mythos.hub.backends.lifecycle import Serving

ray: Any = importlib.import_module("ray")
serve: Any = importlib.import_module("ray.serve")

RESOURCE: Final = "mythos-engine"
"""The Ray resource with which an operator marks the nodes that may open weights; one unit for each engine."""

_POLL: Final = 0.5
_RETRY: Final = 0.1
_RAY_ERRORS: Final[tuple[type[Exception], ...]] = (
    ray.exceptions.RayError,
    serve.exceptions.RayServeException,
)


@contextlib.contextmanager
def connected(address: str) -> Generator[None]:
    """Join a running Ray cluster.

    Raises:
        NetworkError: there is none at this address.
    """
    # Serve keeps resetting its logger's level, but leaves filters in place.
    logging.getLogger("ray.serve").addFilter(lambda record: record.levelno >= logging.WARNING)
    try:
        ray.init(address=address, log_to_driver=False, logging_level="error")
    except (ConnectionError, ValueError, *_RAY_ERRORS) as error:
        raise NetworkError(
            f"cannot join a Ray cluster at {address}",
            advice="Run `ray start` on this machine first. If it uses a token, set RAY_AUTH_MODE=token.",
        ) from error
    try:
        yield
    finally:
        ray.shutdown()


class ClusterOpener:
    """Deploys the engines and follows their state (a `lifecycle.Opener`).

    Args:
        name: of the Serve application; a restarted hub replaces the one it left behind.
        node: what each replica needs to open the model.
        engines: the number of replicas.
        slots: concurrent requests for each.
        check_grant: raises if the grant is no longer valid, so that nothing is deployed in vain.
    """

    def __init__(
        self, name: str, node: Node, *, engines: int, slots: int, check_grant: Callable[[], object]
    ) -> None:
        self._name = name
        self._node = node
        self._engines = engines
        self._slots = slots
        self._check_grant = check_grant
        self._registry: Any = None

    async def open(self) -> Serving:
        """Deploy the replicas and wait until all of them serve.

        Raises:
            InputError: the cluster has too few places for engines.
            MythosError: the reason why a replica could not open the model.
        """
        await asyncio.to_thread(self._check_grant)
        try:
            handle = await asyncio.to_thread(self._deploy)
            while len((status := await self._status()).engines) < self._engines:
                if status.error is not None:
                    raise status.error
                await asyncio.to_thread(self._check_deployment)
                await asyncio.sleep(_POLL)
        except BaseException as error:
            await self._remove()
            if isinstance(error, _RAY_ERRORS):
                raise EngineError("Ray could not start the engines", found=str(error)[-300:]) from error
            raise
        return Serving(_Replicas(handle, self._remove), **_combined(status))

    def _deploy(self) -> Any:
        if (places := ray.cluster_resources().get(RESOURCE, 0)) < self._engines:
            raise InputError(
                f"the Ray cluster has room for {places:g} of {self._engines} engines",
                advice=f"""Start each node with: ray start --resources '{{"{RESOURCE}": 1}}'""",
            )
        # Serve's HTTP proxy would let clients reach the model without keys, directives or receipts.
        serve.start(proxy_location="Disabled")
        serve.delete(self._name)
        registry = f"{self._name}-{secrets.token_hex(8)}"
        here = {"ray.io/node-id": ray.get_runtime_context().get_node_id()}
        actor = ray.remote(StatusCollector).options(
            name=registry, namespace=NAMESPACE, num_cpus=0, label_selector=here
        )
        self._registry = actor.remote()
        deployment = serve.deployment(
            EngineReplica,
            num_replicas=self._engines,
            max_ongoing_requests=self._slots,
            health_check_period_s=1,
            graceful_shutdown_wait_loop_s=0.1,
            ray_actor_options={"num_cpus": 0, "resources": {RESOURCE: 1}},
            logging_config={"enable_access_log": False},
        )
        target = serve.RunTarget(deployment.bind(self._node, registry), name=self._name, route_prefix=None)
        [handle] = serve.run_many([target], wait_for_applications_running=False)
        return handle.options(stream=True, method_name="generate")

    def _check_deployment(self) -> None:
        application = serve.status().applications.get(self._name)
        if application is None or application.status == "DEPLOY_FAILED":
            raise EngineError(
                "Ray could not start the engines",
                advice="Install the same version of Mythos on every node. Ray Serve's log has the cause.",
            )

    async def _status(self) -> ClusterStatus:
        return await self._registry.status.remote()

    async def _remove(self) -> None:
        if self._registry is not None:
            registry, self._registry = self._registry, None
            with contextlib.suppress(*_RAY_ERRORS, TimeoutError):
                await asyncio.to_thread(serve.delete, self._name)
            ray.kill(registry)

    async def watch(self, serving: Serving, /) -> Ended | Serving:
        """Return when the number of engines or their lease changes, or when none is left."""
        while True:
            await asyncio.sleep(_POLL)
            try:
                status = await self._status()
            except _RAY_ERRORS:
                return Ended("broken", "lost the connection to the Ray cluster")
            if not status.engines:
                return status.ended
            if (current := replace(serving, **_combined(status))) != serving:
                return current

    async def renew(self, serving: Serving, /) -> Serving:
        """Change nothing; each replica renews its own lease."""
        return serving

    async def wiped(self, _serving: Serving, _ended: Ended, /) -> None:
        """Log nothing; each replica logs the end of its own engine."""


def _combined(status: ClusterStatus) -> dict[str, Any]:
    """The fields of `Serving` for all engines together: the hub serves until the last lease ends."""
    last = max(status.engines, key=lambda engine: engine["until"])
    shared = {
        name: last["lease"][name]
        for name in ("grant", "adapterGrant", "base", "until")
        if name in last["lease"]
    }
    return last | {"lease": shared | {"engines": len(status.engines)}}


class _Replicas:
    def __init__(self, handle: Any, remove: Callable[[], Any]) -> None:
        self._handle = handle
        self._remove = remove
        self.ended: asyncio.Future[Ended] = asyncio.get_running_loop().create_future()

    async def generate(self, api: str, body: Body) -> AsyncGenerator[AnswerFrame]:
        """Stream an answer from a free replica. One that has lost its engine passes the request back."""
        started = False
        while not started and not self.ended.done():
            response = self._handle.remote(api, body)
            try:
                while frame := await self._next(response):
                    started = True
                    yield frame
                    if frame["kind"] in {"done", "failed"}:
                        return
            finally:
                response.cancel()
            await asyncio.sleep(_RETRY)
        raise EngineError("the engine has ended", code="engine_ended")

    async def _next(self, response: Any) -> AnswerFrame | None:
        """The next frame. Serve would keep a request waiting for a replica even after the last is gone."""
        reading: asyncio.Future[Any] = asyncio.ensure_future(anext(response, None))
        try:
            await asyncio.wait({reading, self.ended}, return_when=asyncio.FIRST_COMPLETED)
            return reading.result() if reading.done() else None
        except ray.exceptions.RayActorError:
            return None  # another replica takes the request if nothing was sent yet
        except _RAY_ERRORS as error:
            raise EngineError("the engine has ended", code="engine_ended") from error
        finally:
            reading.cancel()

    async def close(self) -> Ended:
        if not self.ended.done():
            self.ended.set_result(Ended("closed", "the engines were stopped"))
        await self._remove()
        return self.ended.result()
