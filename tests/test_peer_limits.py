"""A request to another party ends in time and within a size, whatever that party sends."""

import asyncio
import contextlib
import itertools
import socket
import threading
import time

import pytest
from starlette.requests import Request

from mythos._base import http, http_body
from mythos._base.http import Peer, time_limit
from mythos.errors import LogError, NetworkError, QuotaError
from mythos.evidence.client import LogClient

OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"


@contextlib.contextmanager
def server(start, rest=b"", pause=0.0):
    """Answer one request with `start`, and then with `rest` again and again."""

    def answer():
        with contextlib.suppress(OSError), listener.accept()[0] as connection:
            connection.recv(1 << 16)
            for piece in itertools.chain([start], itertools.repeat(rest) if rest else ()):
                connection.sendall(piece)
                time.sleep(pause)

            # Closing with a part of the request unread would reset the connection.
            connection.shutdown(socket.SHUT_WR)
            while connection.recv(1 << 16):
                pass

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=answer, daemon=True).start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"


def failure_of(peer):
    with pytest.raises(NetworkError) as refusal:
        peer.request("GET", "/")
    return str(refusal.value)


@pytest.mark.parametrize(
    ("start", "rest"),
    [
        (b"HTTP/1.1 2", b"0"),
        (OK + b"Server: ", b"x"),
        (b"", b"HTTP/1.1 100 Continue\r\n\r\n"),
        (OK + b"Content-Length: 100000\r\n\r\n", b"x"),
        (OK + b"\r\n", b"x"),
        (CHUNKED, b"1\r\nx\r\n"),
        (CHUNKED + b"0\r\n", b"Trailer: x\r\n"),
    ],
)
def test_an_answer_that_trickles_ends_with_the_timeout(start, rest):
    with server(start, rest, pause=0.01) as address, Peer(address, timeout=0.05, direct=True) as peer:
        assert "timed out" in failure_of(peer)


@pytest.mark.parametrize("start", [OK + b"\r\n", CHUNKED + b"-1\r\n", CHUNKED + b"fffffffff\r\n"])
def test_an_endless_answer_ends_at_the_largest_size(start, monkeypatch):
    monkeypatch.setattr(http, "MAX_ANSWER", 1 << 20)
    with server(start, bytes(1 << 16)) as address, Peer(address, direct=True) as peer:
        assert "timed out" not in failure_of(peer)


def test_a_web_page_in_place_of_a_checkpoint_counts_as_an_unreachable_log():
    page = server(OK + b"\r\n<html>Sign in</html>")
    with page as address, LogClient(address, direct=True) as log, pytest.raises(LogError):
        log.checkpoint("witnessed")


def test_an_infinite_index_is_no_answer_of_a_log():
    answer = server(OK + b'\r\n{"first":1e999}')
    with answer as address, LogClient(address, direct=True) as log, pytest.raises(LogError):
        log.append([b"entry"])


def test_a_server_gives_up_on_a_request_that_trickles(monkeypatch):
    async def receive():
        await asyncio.sleep(0.001)
        return {"type": "http.request", "body": b"x", "more_body": True}

    monkeypatch.setattr(http_body, "_SECONDS", 0.01)
    with pytest.raises(QuotaError, match="took too long"):
        asyncio.run(http_body.read_body(Request({"type": "http"}, receive), 1 << 20))


def test_a_time_limit_holds_for_all_requests_in_its_block():
    with (
        server(OK + b"\r\n", b"x", pause=0.01) as address,
        Peer(address, direct=True) as peer,
        time_limit(0.05),
    ):
        assert "timed out" in failure_of(peer)
        assert "timed out" in failure_of(peer)


def test_a_request_follows_a_party_that_has_moved():
    class Moved(Peer):
        def _present_address(self):
            return present

    answer = OK + b"Content-Length: 3\r\n\r\n"
    with server(answer + b"old") as old, server(answer + b"new") as new, Moved(old) as peer:
        present = old
        assert peer.request("GET", "/").body == b"old"
        present = new
        assert peer.request("GET", "/").body == b"new"


@pytest.mark.parametrize(("error", "is_dns"), [(socket.gaierror(), True), (ConnectionRefusedError(), False)])
def test_only_a_name_that_does_not_resolve_is_blamed_on_dns(error, is_dns):
    assert ("Check DNS" in http.unanswered("http://log.example", error).advice) is is_dns
