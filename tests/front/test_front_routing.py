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
from mythos.hub.front.model_hub import ModelHub, closing_hubs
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
        app = FrontRoutes(hubs, store, Limits(), FrontMetrics(hubs, tuple), asyncio.Event()).app({"front"})
        headers = {"x-api-key": store.add_key("acme", "use", Instant.now())}
        tenant = httpx.AsyncClient(
            transport=httpx.ASGITransport(app), base_url="http://front", headers=headers
        )
        yield SimpleNamespace(hubs=hubs, store=store, tenant=tenant)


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


@pytest.mark.slow
@pytest.mark.parametrize("table", [[1], [["a column"] * 40]])
def test_a_hub_with_unreadable_keys_is_named_and_does_not_end_the_front(front, caplog, table):
    handlers = {"key-digest": replying(b""), "keys": replying(table)}
    watch_until(front, lambda: "gets no API keys: " in caplog.text, **handlers)
    assert len(front.store.issued_keys()) == 1
