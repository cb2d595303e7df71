"""The asyncio HTTP client against a scripted server on the loopback, on both event loops."""

import asyncio
import contextlib
import ssl

import pytest
from tests.hub.operated import certificate
from tests.waiting import EVER

from mythos._base.http_async import AsyncPeer
from mythos.errors import NetworkError
from mythos.hub.http.tls import reloading_context
from mythos.hub.server import new_loop

OK = b"HTTP/1.1 200 OK\r\n"
SIZED = OK + b"Content-Length: 2\r\n\r\nhi"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\nh\r\n1\r\ni\r\n"


@pytest.fixture(params=["asyncio", "uvloop", "asyncio TLS", "uvloop TLS"])
def fetch(request, tmp_path, monkeypatch):
    """Sends two requests; returns their bodies and the number of connections."""
    monkeypatch.setattr("mythos._base.http_async._IDLE_SECONDS", EVER)
    files = tmp_path / "tls.crt", tmp_path / "tls.key"
    for file, data in zip(files, certificate(1), strict=True):
        file.write_bytes(data)
    monkeypatch.setenv("SSL_CERT_FILE", str(files[0]))

    async def scenario(reply, *, closes=False):
        tls = "TLS" in request.param
        handlers, bodies = [], [b"", b""]

        async def answer(reader, writer):
            handlers.append(asyncio.current_task())
            with contextlib.suppress(EOFError, OSError):
                while await reader.readuntil(b"\r\n\r\n"):
                    writer.write(reply)
                    if closes:
                        break
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()

        context = reloading_context(*files) if tls else None
        async with await asyncio.start_server(answer, "127.0.0.1", 0, ssl=context) as server:
            client = AsyncPeer(
                f"{'https' if tls else 'http'}://127.0.0.1:{server.sockets[0].getsockname()[1]}"
            )
            try:
                for number in range(2):
                    async with client.stream("GET", "/models") as response:
                        while data := await response.read():
                            bodies[number] += data
            finally:
                await client.close()
                await asyncio.gather(*handlers)
        return bodies, len(handlers)

    with asyncio.Runner(loop_factory=lambda: new_loop(upstream="uvloop" in request.param)) as runner:
        yield lambda reply, **options: runner.run(scenario(reply, **options))


def test_a_connection_is_used_again_only_after_exactly_one_response(fetch):
    for reply in (SIZED, CHUNKED + b"0\r\n\r\n", b"HTTP/1.1 103 Early Hints\r\n\r\n" + SIZED):
        assert fetch(reply) == ([b"hi"] * 2, 1)
    assert fetch(SIZED + SIZED.replace(b"hi", b"no")) == ([b"hi"] * 2, 2)


def test_a_large_body_arrives_whole(fetch):
    body = bytes(range(256)) * 4000
    assert fetch(OK + b"Content-Length: 1024000\r\n\r\n" + body) == ([body] * 2, 1)
    assert fetch(OK + b"\r\n" + body, closes=True) == ([body] * 2, 2)


def test_a_broken_response_is_an_error(fetch):
    for reply in (b"", OK, SIZED[:-1], CHUNKED):
        with pytest.raises(ConnectionError):
            fetch(reply, closes=True)
    for reply in (b"SSH-2.0\r\n", OK + b"A: " + b"x" * 70_000):
        with pytest.raises(ConnectionError):
            fetch(reply)


@pytest.mark.parametrize("fetch", ["uvloop TLS"], indirect=True)
def test_an_unknown_certificate_is_refused(fetch, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with pytest.raises(ssl.SSLCertVerificationError):
        fetch(SIZED)


async def _echo_target(reader, writer):
    target = (await reader.readuntil(b"\r\n\r\n")).split()[1]
    writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(target), target))
    writer.close()


@pytest.mark.parametrize(
    ("prefix", "target"), [("", b"/wait"), ("/", b"/wait"), ("/log", b"/log/wait"), ("/log/", b"/log/wait")]
)
def test_requests_keep_the_path_prefix_of_the_address(prefix, target):
    async def request():
        async with await asyncio.start_server(_echo_target, "127.0.0.1", 0) as server:
            peer = AsyncPeer(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}{prefix}")
            try:
                return await peer.request("GET", "/wait", b"", seconds=EVER)
            finally:
                await peer.close()

    assert asyncio.run(request()) == (200, target)


def test_a_request_is_repeated_once_where_a_kept_connection_ends(tmp_path, monkeypatch):
    monkeypatch.setattr("mythos._base.http_async._IDLE_SECONDS", EVER)
    replies = [SIZED, b"", SIZED, b"", b""]

    async def answer(reader, writer):
        while await reader.readuntil(b"\r\n\r\n") and (reply := replies.pop(0)):
            writer.write(reply)
        writer.close()

    async def scenario():
        async with await asyncio.start_unix_server(answer, tmp_path / "s"):
            peer = AsyncPeer(f"unix:{tmp_path / 's'}")
            for _ in range(2):
                assert await peer.post("/", b"", seconds=EVER) == (200, b"hi")
            with pytest.raises(NetworkError, match="no answer"):
                await peer.post("/", b"", seconds=EVER)

    asyncio.run(scenario())
    assert not replies
