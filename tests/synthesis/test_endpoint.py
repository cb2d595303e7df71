"""Endpoints differ in the options that they take."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

pytest.importorskip("sqlglot", reason="extra missing: pip install 'mythos-hub[synthesis]'")
from tests.network import origin

from mythos.synthesis.readers.endpoint import endpoint, first_model


def test_an_option_that_is_refused_by_name_is_dropped() -> None:
    heard: list[set[str]] = []

    class Reasoner(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            heard.append(set(json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
            refused = min(heard[-1] & {"max_tokens", "temperature"}, default=None)
            reply = {"choices": [{"message": {"content": "{}"}}]}
            body = json.dumps({"error": f"Unsupported parameter: {refused}"} if refused else reply).encode()
            self.send_response(400 if refused else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Reasoner) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            assert endpoint(f"http://127.0.0.1:{server.server_port}", "reasoner")([], {}) == "{}"
        finally:
            server.shutdown()
    assert heard[-1] == {"messages", "model", "response_format"}


@pytest.mark.parametrize(
    ("base", "path"),
    [
        ("", "/v1"),
        ("/v1/", "/v1"),
        ("/v1beta/openai/", "/v1beta/openai"),
        ("/llm", "/llm/v1"),
        ("/llm/v1", "/llm/v1"),
    ],
)
def test_a_base_url_is_taken_as_openais_client_takes_it_and_a_hubs_may_lack_v1(base, path):
    with origin({f"{path}/models": b'{"data": [{"id": "m"}]}'}) as server:
        assert first_model(server.address + base) == "m"
