"""HTTP as clients send it, in pieces of any size, to a connection without a socket."""

import asyncio
import re
import resource
from unittest.mock import Mock

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st
from starlette.requests import Request
from starlette.responses import Response
from tests.waiting import without_waiting

from mythos._base.http_server import CONNECTIONS, HttpServer, LimitedProtocol

HEAD = b"POST / HTTP/1.1\r\nHost: hub\r\n"
UPGRADE = b"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n"
SIZED = b"Content-Length: 2\r\n\r\nhi"
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n"


async def echo(scope, receive, send):
    body = await Request(scope, receive).body()
    await Response(b"<%s %s>" % (dict(scope["headers"])[b"host"], body))(scope, receive, send)


def connect(app, transport):
    server = HttpServer(app)
    connection = LimitedProtocol(server.config, server.server_state, {})
    connection.connection_made(transport)
    return connection, server.server_state


async def exchange(data, size=4096, app=echo, *, leaves=False):
    """What the server writes in response to `data`."""
    transport = Mock(get_extra_info=lambda *_: None)
    transport.is_closing = lambda: transport.close.called
    connection, state = connect(app, transport)
    for start in range(0, len(data), size):
        if not transport.is_closing():
            connection.data_received(data[start : start + size])
    if leaves or transport.is_closing():
        connection.connection_lost(None)
    while state.tasks:
        await asyncio.wait(state.tasks)
    return b"".join(call.args[0] for call in transport.write.call_args_list)


REQUESTS = [
    HEAD + offer + body for offer in (b"", UPGRADE) for body in (SIZED, CHUNKED + b"Host: trailer\r\n\r\n")
]


@seed(1)
@given(st.lists(st.sampled_from(REQUESTS), min_size=1, max_size=4), st.integers(1, 400))
def test_every_request_keeps_its_body_and_headers(requests, size):
    written = asyncio.run(exchange(b"".join(requests), size))
    assert re.findall(b"<.*?>", written) == [b"<hub hi>"] * len(requests)


REFUSED = {
    "long header": HEAD + b"Cookie: " + b"x" * 80_000,
    "many headers": HEAD + b"A: b\r\n" * 14_000,
    "long trailer": HEAD + CHUNKED + b"A: " + b"x" * 80_000,
    "two hosts": HEAD + b"Host: other\r\n" + SIZED,
    "two lengths": HEAD + b"Content-Length: 2\r\n" + CHUNKED,
    "long pipeline": (HEAD + SIZED) * 40,
    "tunnel": b"CONNECT hub:1 HTTP/1.1\r\n\r\n",
    "TLS": b"\x16\x03\x01\x02\x00",
}


@pytest.mark.parametrize("name", REFUSED)
def test_a_malformed_or_oversized_request_is_refused(name, caplog):
    assert asyncio.run(exchange(REFUSED[name])).startswith(b"HTTP/1.1 400")
    assert not [record for record in caplog.records if record.levelname == "WARNING"]


def test_long_headers_are_refused_also_if_they_arrive_at_once():
    request = HEAD + b"Cookie: " + b"x" * 70_000 + b"\r\n" + SIZED
    assert asyncio.run(exchange(request, size=len(request))).startswith(b"HTTP/1.1 400")


@pytest.mark.parametrize(("unsent", "seconds"), [([9, 9], 120), ([0, 0, 9, 5, 5], 300)])
def test_a_client_is_dropped_once_it_stops_reading(unsent, seconds):
    async def scenario():
        loop, transport = asyncio.get_running_loop(), Mock(get_extra_info=lambda *_: None)
        aborted, transport.get_write_buffer_size = loop.create_future(), iter(unsent).__next__
        transport.abort = lambda: aborted.set_result(loop.time())
        connect(echo, transport)
        return await aborted

    assert without_waiting(scenario()) == pytest.approx(seconds)


def test_a_body_may_be_larger_than_headers():
    assert b"x" * 200_000 in asyncio.run(exchange(HEAD + b"Content-Length: 200000\r\n\r\n" + b"x" * 200_000))


def test_a_request_with_another_behind_it_learns_that_the_client_left():
    seen = []

    async def app(_scope, receive, _send):
        seen.append((await receive())["type"])

    asyncio.run(exchange((HEAD + SIZED) * 2, app=app, leaves=True))
    assert seen == ["http.disconnect"]


def test_an_exception_is_logged_without_its_message(caplog):
    async def app(_scope, receive, _send):
        raise ValueError((await receive())["body"].decode().upper())

    assert asyncio.run(exchange(HEAD + b"Content-Length: 6\r\n\r\nsecret", app=app)).startswith(
        b"HTTP/1.1 500"
    )
    assert "ValueError at" in caplog.text
    assert "SECRET" not in caplog.text


def test_the_body_of_a_request_that_was_answered_early_is_no_request():
    smuggled = b"Content-Length: %d\r\n\r\n%s" % (len(HEAD + SIZED), HEAD + SIZED)
    assert asyncio.run(exchange(HEAD + smuggled + HEAD + SIZED, app=Response())).count(b" 200 ") == 2


def test_a_client_that_asks_is_told_to_go_on_only_by_one_who_reads():
    asked = HEAD + b"Expect: 100-continue\r\n" + SIZED
    assert asyncio.run(exchange(asked)).startswith(b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200")
    assert asyncio.run(exchange(asked, app=Response(status_code=413))).startswith(b"HTTP/1.1 413")


@pytest.mark.parametrize(
    ("sent", "seconds"),
    [([], 10), ([b"G", b"E", b"T"], 10), ([HEAD + SIZED], 75), ([HEAD + SIZED, b"G", b"E"], 13)],
)
def test_a_connection_without_a_request_is_closed_in_time(sent, seconds):
    async def scenario():
        loop, transport = asyncio.get_running_loop(), Mock(get_extra_info=lambda *_: None)
        closed, transport.is_closing = loop.create_future(), lambda: False
        transport.close = lambda: closed.done() or closed.set_result(loop.time())
        connection, _ = connect(echo, transport)
        for data in sent:
            connection.data_received(data)
            await asyncio.sleep(3)
        return await closed

    assert without_waiting(scenario()) == pytest.approx(seconds)


@pytest.mark.parametrize(
    ("soft", "hard", "expected"),
    [
        (256, 1000, 1000),
        (256, 10**7, 2 * CONNECTIONS),
        (256, resource.RLIM_INFINITY, 2 * CONNECTIONS),
        (10**6, 10**7, 10**6),
        (resource.RLIM_INFINITY,) * 3,
    ],
)
def test_a_server_raises_its_limit_of_open_files_as_far_as_it_needs_and_may(
    monkeypatch, soft, hard, expected
):
    limits = {resource.RLIMIT_NOFILE: (soft, hard)}
    monkeypatch.setattr(resource, "getrlimit", limits.get)
    monkeypatch.setattr(resource, "setrlimit", limits.__setitem__)

    HttpServer(echo)

    assert limits == {resource.RLIMIT_NOFILE: (expected, hard)}


def test_a_failed_start_is_not_swallowed_like_a_failed_request():
    async def broken(scope, receive, send):
        raise RuntimeError("no database")

    with pytest.raises(RuntimeError, match="no database"):
        asyncio.run(HttpServer(broken).config.loaded_app({"type": "lifespan"}, None, None))
