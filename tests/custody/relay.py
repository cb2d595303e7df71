"""A relay on the loopback interface that stands before one party, and spoils the bytes of its answers.

with Relay(forward_to(port)) as relay:
    relay.spoil(["late", "page"], seed=1)     # from now on, each answer suffers one of these
    relay.mend()
"""

import contextlib
import copy
import http.client
import json
import random
import socket
import socketserver
import threading
from dataclasses import dataclass

FAULTS = ("late", "trickling", "cut off", "endless", "garbled", "repeated", "page", "refusal")
STATUSES = (200, 200, 204, 301, 400, 403, 403, 404, 407, 429, 500, 502, 503)
CODES = (
    "revoked",
    "revoked",
    "revoked",
    "second_host",
    "opens_spent",
    "replayed",
    "not_found",
    "network",
    "x" * 70_000,
    "\ud800",
    7,
)
PAGE = b"<html><body><h1>Access denied</h1>Ask your administrator.</body></html>"


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes

    @property
    def route(self):
        return self.path.partition("?")[0]


def forward_to(port):
    """Return a function that passes a request to the service on this port, and returns status and body."""

    def forward(request):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=70)) as connection:
            connection.request(request.method, request.path, request.body or None)
            response = connection.getresponse()
            return response.status, response.read()

    return forward


def response(status, body):
    head = b"HTTP/1.1 %d -\r\nConnection: close\r\nContent-Length: %d\r\n" % (status, len(body))
    if status == 409:  # Only by this type does a log that missed an answer learn the witness's size.
        head += b"Content-Type: text/x.tlog.size\r\n"
    return head + b"\r\n" + body


class Relay(socketserver.ThreadingTCPServer):
    """Passes each request to `upstream`."""

    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 64

    def __init__(self, upstream, port=0):
        super().__init__(("127.0.0.1", port), _Handler)
        self.upstream = upstream
        self.address = f"http://127.0.0.1:{self.server_address[1]}"
        self.spoilt = 0
        self.mend()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def spoil(self, faults, seed, share=1.0, route=""):
        """Spoil this share of the answers whose path begins with `route`, each by one of these faults."""
        self._route = route
        self._faults = faults
        self._share = share
        self.chance = random.Random(seed)

    def mend(self):
        self.earlier = {}
        self.spoil((), 0, share=0)

    def next_fault(self, request):
        fault = self._draw(request.route, self.chance)
        self.spoilt += fault is not None
        return fault

    def will_stall(self, path):
        """Tell whether the next answer never ends, so that a client need not wait long for it."""
        return self._draw(path, copy.copy(self.chance)) in {"late", "trickling"}

    def _draw(self, path, chance):
        if not path.startswith(self._route) or chance.random() >= self._share:
            return None
        return chance.choice(self._faults)


class _Handler(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
            method, path, _ = self.rfile.readline().decode().split(" ")
            length = int(http.client.parse_headers(self.rfile).get("Content-Length", 0))
            self._answer(Request(method, path, self.rfile.read(length)))

    def _answer(self, request):
        relay = self.server
        fault = relay.next_fault(request)
        chance = random.Random(relay.chance.random())

        # The party behind the relay may have acted on the request, or may never have seen it.
        status, body = (200, b"")
        if fault in {None, "garbled", "cut off", "repeated"} or chance.random() < 0.5:
            status, body = relay.upstream(request)
        earlier = relay.earlier.setdefault(request.route, [])
        earlier.append((status, body))
        whole = response(status, body)

        match fault:
            case None:
                self.wfile.write(whole)
            case "late":
                self.rfile.read(1)  # until the client gives up
            case "trickling":
                self._trickle(response(200, bytes(100_000)), start=chance.choice((0, 70)))
            case "cut off":
                self.wfile.write(whole[: chance.randrange(len(whole))])
            case "endless":
                self._flood(
                    chance.choice((b"\r\n", b"Transfer-Encoding: chunked\r\n\r\nffffffffff\r\n", b"X: "))
                )
            case "garbled":
                is_whole = not body or chance.random() < 0.2
                self.wfile.write(
                    _garbled(whole, chance) if is_whole else response(status, _garbled(body, chance))
                )
            case "repeated":
                self.wfile.write(response(*chance.choice(earlier)) * chance.choice((1, 1, 2)))
            case "page":
                self.wfile.write(response(chance.choice(STATUSES), PAGE))
            case "refusal":
                self.wfile.write(response(chance.choice((403, 403, 400, 503)), _refusal(chance)))

    def _trickle(self, data, start):
        self.wfile.write(data[:start])
        self.connection.settimeout(0.01)
        for byte in data[start:]:
            self.wfile.write(bytes([byte]))
            with contextlib.suppress(TimeoutError):
                if not self.connection.recv(1, socket.MSG_PEEK):
                    return

    def _flood(self, rest_of_head):
        self.wfile.write(b"HTTP/1.1 200 -\r\n" + rest_of_head)
        while True:
            self.wfile.write(b"x" * (1 << 16))


def _garbled(data, chance):
    position = chance.randrange(len(data))
    match chance.choice(("bit", "bit", "gap", "other JSON")):
        case "bit":
            return data[:position] + bytes([data[position] ^ 1 << chance.randrange(8)]) + data[position + 1 :]
        case "gap":
            return data[:position] + data[position + chance.randint(1, 40) :]
    return chance.choice((b"[]", b"null", b"7", b'"text"', b"{}", b"[" * 5000, b'{"first":1e999}'))


def _refusal(chance):
    """Return an error in the protocol's form, with any class and code."""
    kind = chance.choice(
        ("GrantError", "InconsistentError", "NotTrustedError", "QuotaError", "KeyReusedError")
    )
    code = chance.choice(CODES)
    fields = {"error": kind, "code": code, "message": code, "expected": "", "found": code, "advice": ""}
    return json.dumps(fields).encode()
