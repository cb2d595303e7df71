"""A real llama-server on a loopback port, with the options of the recipe, but outside a cell."""

import contextlib
import http.client
import socket
import subprocess

from tests.engines.cell.cells import need
from tests.waiting import wait_until


def _is_ready(port):
    with (
        contextlib.suppress(OSError),
        contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as peer,
    ):
        peer.request("GET", "/health")
        return peer.getresponse().status == 200
    return False


@contextlib.contextmanager
def llama_server(model, *, slots=1, context=2048):
    """Yield the port of a server of this GGUF file."""
    need("llama-server")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]

    options = f"--host 127.0.0.1 --port {port} --parallel {slots} --ctx-size {slots * context} --threads 1"
    command = ["llama-server", "--model", str(model), *options.split(), "--cache-ram", "0", "--no-webui"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_until(lambda: _is_ready(port))
            yield port
        finally:
            server.kill()
