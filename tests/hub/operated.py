"""`mythos serve` as an operator runs it, and the servers around it. Everything listens on the loopback."""

import base64
import contextlib
import json
import shutil
import subprocess
import sys
import threading
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from pathlib import Path

import httpx
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tests.estate import KEYS, POLICY_TEXT
from tests.waiting import EVER, wait_until

from mythos._base.files import write_private
from mythos.home.layout import Home
from mythos.hub import open_store
from mythos.units import Instant

USAGE = {"choices": [], "usage": {"prompt_tokens": 7, "completion_tokens": 2}}


def program(name):
    """The path of a program that a test needs."""
    return shutil.which(name) or pytest.skip(f"program missing: {name}")


def delta(finish=None, **fields):
    return {"choices": [{"index": 0, "delta": fields, "finish_reason": finish}]}


def events(*chunks):
    return b"".join(f"data: {json.dumps(chunk, ensure_ascii=False)}\n\n".encode() for chunk in chunks)


HELLO = events(delta(content="Private"), delta(content=" 東京"), delta("stop"), USAGE) + b"data: [DONE]\n\n"


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        found = self.path == "/v1/models"
        self.reply(*((200, b'{"data": [{"id": "far", "owned_by": "vllm"}]}') if found else (404, b"")))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        self.server.received.append((self.path, self.headers, body))
        if not self.path.endswith("completions"):
            self.reply(200, b"")
        elif b"hang" in body:
            self.reply(200, events(delta(content="first")))
            with contextlib.suppress(ConnectionError):
                self.rfile.read()
            self.server.disconnected.set()
        else:
            self.reply(*(self.server.replies.pop(0) if self.server.replies else (200, HELLO)))

    def reply(self, status, body):
        self.send_response(status)
        self.send_header("location", "/v1/elsewhere")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def mock_server():
    """Stands in for a model server or an OTLP collector: records `received`, and sends the queued `replies`."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        server.received, server.replies, server.disconnected = [], [], threading.Event()
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            yield server
        finally:
            server.shutdown()


def host_home(path):
    """A home with the host's key and the policy."""
    home = Home(path)
    write_private(home.key("host"), KEYS["host"].to_text().encode())
    write_private(home.policy, POLICY_TEXT.encode())
    return home


@dataclass
class Operated:
    home: Home
    process: subprocess.Popen
    client: httpx.Client
    key: str
    stderr: Path

    def chat(self, content="What is the capital of Japan?", headers=None, **fields):
        body = {"messages": [{"role": "user", "content": content}], "temperature": 0, "max_tokens": 8}
        return self.client.post("/v1/chat/completions", json=body | fields, headers=headers)

    def receipt(self, answer):
        path = f"/v1/receipts/{answer.headers['x-mythos-receipt']}"
        return wait_until(lambda: (reply := self.client.get(path)).status_code != 202 and reply)


def opening(receipt, label):
    return json.loads(base64.b64decode(receipt.json()["openings"][label]["data"]))


@contextlib.contextmanager
def operated(home, *options, verify=True):
    """Run `mythos serve` until it is ready; the client has an operator's key of the tenant acme."""
    with open_store(home.party("host"), exclusive=False) as store:
        key = store.add_key("acme", "operate", Instant.now())
    fixed = ["--home", home.path, "--host", "127.0.0.1", "--port", "0", "--wait", str(EVER), "--json"]
    command, stderr = [sys.executable, "-m", "mythos", "serve", *options, *fixed], home.path / "stderr"
    with stderr.open("w") as file, subprocess.Popen(command, stdout=subprocess.PIPE, stderr=file) as process:
        try:
            ready = process.stdout.readline()
            assert ready, stderr.read_text()
            url, headers = json.loads(ready)["url"], {"authorization": f"Bearer {key}", "connection": "close"}
            with httpx.Client(
                base_url=url, headers=headers, timeout=EVER, verify=verify, trust_env=False
            ) as client:
                yield Operated(home, process, client, key, stderr)
        finally:
            process.terminate()
    shutil.rmtree(home.runtime)


def certificate(serial):
    """A self-signed certificate for 127.0.0.1 and its key, in PEM."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string(f"CN=hub {serial}")
    builder = x509.CertificateBuilder(
        name, name, key.public_key(), serial, now - timedelta(1), now + timedelta(1)
    )
    names = x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))])
    signed = builder.add_extension(names, critical=False).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    return signed.public_bytes(pem), key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
