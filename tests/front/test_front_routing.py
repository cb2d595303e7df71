"""A front's routes and its exchange of keys, in one process. Its errors show which hub it chose."""

import asyncio
from types import SimpleNamespace

import httpx
import pytest
from tests.estate import KEYS, free_port
from tests.front.servers import refusal
from tests.waiting import until

from mythos._base.http_server import serving
from mythos.hub import Limits, listen, open_store
from mythos.hub.front.addresses import hub_addresses
from mythos.hub.front.metrics import FrontMetrics
from mythos.hub.front.model_hub import ApiFault, ModelHub, closing_hubs
from mythos.hub.front.routes import FrontRoutes
from mythos.hub.front.watch import HubWatch
from mythos.hub.http.readiness import STOPPING
from mythos.hub.policy.directives import DEPROVISIONED
from mythos.hub.replicas.peers import ReplicaPeers
from mythos.hub.replicas.reports import Reporter
from mythos.hub.storage.publishing import background
from mythos.units import Instant


@pytest.fixture
def front(tmp_path):
    """A front whose three hubs do not run."""
    urls = {name: f"http://127.0.0.1:{free_port()}" for name in ("large", "small", "tiny")}
    peers = [f"{name}=127.0.0.1:{free_port()}" for name in urls]
    urls |= {"ask:sales": urls["small"], "ask:staff": urls["tiny"]}
    addresses = hub_addresses([f"{name}={url}" for name, url in urls.items()], peers)
    hubs = [ModelHub(address, KEYS["host"]) for address in addresses]

    with open_store(tmp_path, exclusive=True) as store:
        stop = asyncio.Event()
        app = FrontRoutes(hubs, store, Limits(), FrontMetrics(hubs, tuple), stop).app({"front"})
        headers = {"x-api-key": store.add_key("acme", "use", Instant.now())}
        tenant = httpx.AsyncClient(
            transport=httpx.ASGITransport(app), base_url="http://front", headers=headers
        )
        yield SimpleNamespace(hubs=hubs, store=store, tenant=tenant, stop=stop)


def replying(document):
    async def reply(*_):
        return document

    return reply


def watch_until(front, reached, enforcement=None, **handlers):
    """Run the channel of the hub `small`, and let the front watch it until a condition holds."""
    hub = front.hubs[1]
    peers = ReplicaPeers(0, hub.address.channels, KEYS["host"])
    parts = SimpleNamespace(hub="host", keeper=SimpleNamespace(state=STOPPING))
    app = peers.app(Reporter(parts, front.store, peers, replying(STOPPING), enforcement).handlers | handlers)

    async def run(sock):
        stop = asyncio.Event()
        async with (
            serving(app, sock, stop),
            closing_hubs([hub]),
            background(HubWatch([hub], front.store).run(), stop),
        ):
            await until(reached)

    with listen("127.0.0.1", peers.port) as sock:
        asyncio.run(run(sock))


@pytest.mark.parametrize(
    ("path", "body", "hub"),
    [
        ("/v1/ask", {"data": "staff"}, "tiny"),
        ("/v1/ask", {}, "small"),
        ("/v1/mcp", {}, "small"),
        ("/v1/chat/completions", {"model": "ask:staff"}, "tiny"),
        ("/v1/messages/count_tokens", {"model": "small"}, "small"),
        ("/v1/embeddings", {}, "large"),
    ],
)
def test_a_request_goes_to_the_hub_of_its_data_or_its_model(front, path, body, hub):
    assert f"'{hub}' is not running" in asyncio.run(front.tenant.post(path, json=body)).text


def test_a_person_whom_one_hubs_directory_deactivates_loses_all_models(front):
    directory = SimpleNamespace(key_refusal={"acme": DEPROVISIONED}.get)
    watch_until(front, lambda: front.hubs[1].reports, directory)

    reply = asyncio.run(front.tenant.post("/v1/responses", json={"model": "large"}))
    assert refusal(reply) == (403, DEPROVISIONED.code)


@pytest.mark.parametrize("table", [[1], [["a column"] * 40]])
def test_a_hub_with_unreadable_keys_is_named_and_does_not_end_the_front(front, caplog, table):
    handlers = {"key-digest": replying(b""), "keys": replying(table)}
    watch_until(front, lambda: "gets no API keys: " in caplog.text, **handlers)
    assert len(front.store.issued_keys()) == 1


def test_each_route_takes_only_its_kind_of_key_and_a_stopping_front_takes_no_prompt(front):
    watcher = {"x-api-key": front.store.add_key("watch", "metrics", Instant.now())}
    for hub in front.hubs:
        hub.api_fault = ApiFault("wrong", "")
        hub.replicas.ask = replying(document=False)

    async def scenario():
        for path in ("/v1/models", "/v1/models/small", "/v1/receipts/r"):
            assert (await front.tenant.get(path, headers=watcher)).status_code in {401, 403}
        assert (await front.tenant.get("/metrics")).status_code in {401, 403}
        for path in ("/metrics", "/readyz", "/healthz"):
            assert (await front.tenant.get(path, headers=watcher)).status_code == 200

        front.stop.set()
        assert refusal(await front.tenant.get("/readyz")) == (503, STOPPING.code)
        assert refusal(await front.tenant.post("/v1/responses", json={})) == (503, STOPPING.code)

    asyncio.run(scenario())


def test_the_front_lists_all_models_and_leaves_a_single_one_to_its_hub(front):
    front.hubs[1].entries = {"small": {"context": 9}}
    for hub in front.hubs:
        hub.api_fault = ApiFault("wrong", "")

    async def scenario():
        entries = {entry["id"]: entry for entry in (await front.tenant.get("/v1/models")).json()["data"]}
        assert entries.keys() == {"large", "small", "tiny", "ask:sales", "ask:staff"}
        assert entries["small"]["context"] == 9

        for path in ("/v1/models/tiny", "/v1/models?model=tiny"):
            assert "'tiny'" in (await front.tenant.get(path)).json()["error"]["message"]
        assert refusal(await front.tenant.get("/v1/models/other")) == (404, "model_not_found")

    asyncio.run(scenario())
