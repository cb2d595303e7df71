"""Servers on the loopback interface that stand for other parties."""

import contextlib
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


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
