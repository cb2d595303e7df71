"""Where a service listens, and what it answers for its metrics."""

from unittest.mock import Mock

import pytest
from starlette.applications import Starlette
from starlette.testclient import TestClient

from mythos._base import http_server, tls
from mythos._base.prometheus import CONTENT_TYPE, Gauge
from mythos.services import serve
from mythos.services.metrics import metrics_route


@pytest.mark.parametrize(
    ("address", "context", "place"),
    [
        ("unix:log.sock", None, {"uds": "log.sock"}),
        ("http://log.example:7001", None, {"uds": None, "host": "log.example", "port": 7001}),
        ("https://log.example:7002", "certificates", {"uds": None, "host": "log.example", "port": 7002}),
    ],
)
def test_a_service_listens_at_its_address_and_with_certificates_over_https(
    monkeypatch, address, context, place
):
    server = Mock()
    monkeypatch.setattr(http_server, "HttpServer", server)
    monkeypatch.setattr(tls, "listening", lambda: "certificates")
    app = Starlette()

    serve(app, address)

    assert server.call_args.args == (app, context)
    assert server.call_args.kwargs.items() >= (place | {"lifespan": "auto"}).items()
    assert app.state.leaving is server.return_value.stopping
    server.return_value.run.assert_called_once()


def test_every_source_of_metrics_is_asked_at_each_request():
    sizes = iter([3, 4])
    route = metrics_route(lambda: [Gauge("size", "Entries.", next(sizes))], lambda: [Gauge("up", "Runs.", 1)])
    client = TestClient(Starlette(routes=[route]))

    for size in (3, 4):
        reply = client.get("/metrics")
        assert reply.headers["content-type"] == CONTENT_TYPE
        assert [line for line in reply.text.splitlines() if line[0] != "#"] == [f"size {size}", "up 1"]
