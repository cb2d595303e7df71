"""A relay between the proxy and a real hub. It can have a bad day, or change what passes."""

import contextlib
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import httpx
from tests.hub.operated import delta
from tests.hub.relayed import call
from tests.waiting import EVER

from mythos.units import Digest

OTHER = Digest.of(b"other weights")
HI = [{"role": "user", "content": "Kyoto?"}]
FUNCTION = {"name": "files", "parameters": {"type": "object"}}
REQUESTS = {
    "/v1/chat/completions": {
        "messages": HI,
        "tools": [{"type": "function", "function": FUNCTION}],
    },
    "/v1/responses": {"input": "Kyoto?", "tools": [{"type": "function", **FUNCTION}]},
    "/v1/messages": {
        "messages": HI,
        "max_tokens": 99,
        "tools": [{"name": "files", "input_schema": FUNCTION["parameters"]}],
    },
}
COUNTED = {
    "choices": [],
    "usage": {"prompt_tokens": 1000, "completion_tokens": 9, "prompt_tokens_details": {"cached_tokens": 70}},
}


def post(proxy, hub, path="/v1/chat/completions", **more):
    body, headers = {"model": "m", "messages": HI} | more, {"authorization": f"Bearer {hub.key}"}
    return httpx.post(proxy.url + path, json=body, headers=headers, timeout=EVER, trust_env=False)


def request_for(path, *, stream):
    usage = {"stream_options": {"include_usage": True}} if stream and "chat" in path else {}
    return {"model": "m", "stream": stream} | REQUESTS[path] | usage


def agent(_request):
    """A model that reasons, speaks and calls two functions."""
    return [
        delta(reasoning_content="Hm."),
        delta(content="One "),
        delta(content="moment."),
        call(0, "files", '{"do": ', id="a"),
        call(0, None, '"list"}'),
        call(1, "files", '{"do":  "read"}', id="b"),
        delta("tool_calls"),
        COUNTED,
    ]


def _same(value):
    return value


@contextlib.contextmanager
def relay(hub, **behaviour):
    """Yield the relay's settings, which a test may change at any time.

    `request`, `response` and `models` change a body, `name` the id of the promised receipt, and `receipt` the
    status and body of a reply about a receipt. With `breaks`, the connection ends inside a response. Without
    `opens` it drops the request to open an answer, and without `obeys` the tenant's demands. `headers` are
    added to an answer.
    """
    usual = dict.fromkeys(("request", "response", "models", "name", "receipt"), _same)
    state = SimpleNamespace(
        **usual
        | {"breaks": False, "down": False, "opens": True, "obeys": True, "prompts": 0, "headers": {}}
        | {"paths": []}
        | behaviour
    )

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = state.request(self.rfile.read(int(self.headers.get("content-length", 0))))
            state.paths.append(self.path)
            state.prompts += self.command == "POST"
            if state.down:
                self.connection.shutdown(socket.SHUT_RDWR)
                return
            sent = {
                name: value
                for name, value in self.headers.items()
                if name.startswith(("x-" if state.obeys else "auth", "auth"))
            }
            path = self.path if state.opens else self.path.partition("?")[0]
            reply = hub.client.request(self.command, path, content=body or None, headers=sent)
            status, content, missing = reply.status_code, reply.content, 0
            headers = {"content-type": reply.headers["content-type"]}
            if "x-mythos-receipt" in reply.headers:
                headers["x-mythos-receipt"] = state.name(reply.headers["x-mythos-receipt"])
                headers |= state.headers
                content, missing = state.response(content), state.breaks
            elif self.path.partition("?")[0] == "/v1/models":
                content = state.models(content)
            elif self.path.startswith("/v1/receipts/") and self.command == "GET":
                status, content = state.receipt((status, content))
            self.send_response(status)
            for header in (headers | {"content-length": len(content) + missing}).items():
                self.send_header(*header)
            with contextlib.suppress(ConnectionError):
                self.end_headers()
                self.wfile.write(content)

        do_GET = do_DELETE = do_POST  # noqa: N815

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        state.url = f"http://127.0.0.1:{server.server_port}"
        try:
            yield state
        finally:
            server.shutdown()


def swapped(old, new):
    return lambda body: body.replace(old, new)
