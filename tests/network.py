"""Servers on the loopback interface that stand for other parties."""

import base64
import contextlib
import select
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit


class Quiet(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(body)


@contextlib.contextmanager
def serving(handler, tls=None):
    """Run a handler. The server has an `address`, and a list `requests` for the handler to fill."""
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.address, server.requests = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}", []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def origin(files, tls=None):
    """Serve the bytes in `files` by their paths."""

    class Handler(Quiet):
        def do_GET(self):
            self.server.requests.append((self.path, self.headers))
            self.answer(200 if self.path in files else 404, files.get(self.path, b""))

    return serving(Handler, tls)


def proxy(password=None):
    """Pass requests and tunnels on, to this machine's loopback alone, whatever host they name."""

    class Handler(Quiet):
        def admitted(self):
            self.server.requests.append(f"{self.command} {self.path}")
            expected = password and "Basic " + base64.b64encode(password.encode()).decode()
            if not (allowed := self.headers["Proxy-Authorization"] == expected):
                self.answer(407, Connection="close")
            return allowed

        def do_CONNECT(self):
            if self.admitted():
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                self.relay(int(self.path.rpartition(":")[2]), b"")

        def do_GET(self):
            if self.admitted():
                url = urlsplit(self.path)
                fields = [
                    f"{name}: {value}"
                    for name, value in self.headers.items()
                    if not name.startswith("Proxy-")
                ]
                lines = [
                    f"{self.command} {self.path.partition(url.netloc)[2]} HTTP/1.1",
                    *fields,
                    "Connection: close",
                ]
                body = self.rfile.read(int(self.headers["Content-Length"] or 0))
                self.relay(url.port, "\r\n".join([*lines, "", ""]).encode() + body)

        do_POST = do_HEAD = do_GET  # noqa: N815

        def relay(self, port, first):
            self.close_connection = True
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as server:
                server.sendall(first)
                other = {server: self.connection, self.connection: server}
                for end in other:  # or else each exchange waits for a delayed acknowledgement
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while data := (source := select.select(other, [], [])[0][0]).recv(1 << 16):
                    other[source].sendall(data)

    return serving(Handler)
