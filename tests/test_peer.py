"""Where a request goes, what it carries, and when it is repeated. Scripted sockets stand in for the network."""

import asyncio
import io
import socket
import ssl
from unittest.mock import Mock
from urllib.parse import urlsplit

import pytest
from starlette.requests import Request

from mythos._base import http, proxy
from mythos._base.http import Peer, Reply
from mythos._base.http_async import AsyncPeer, Response
from mythos._base.http_body import read_body
from mythos.errors import InputError, NetworkError, QuotaError

OK = b"HTTP/1.1 200 OK\r\nContent-Type: text/x; charset=utf-8\r\nContent-Length: 2\r\n\r\nhi"
PROXY = proxy.Proxy("proxy.example", 3128, {})


@pytest.fixture(autouse=True)
def variables(monkeypatch):
    """The environment from which proxies are read."""
    monkeypatch.setattr(proxy, "os", Mock(environ={}))
    return proxy.os.environ


@pytest.fixture
def network(monkeypatch):
    """Notes each connection, and answers each request with the next of its `replies`."""
    network = Mock(replies=[], targets=[], sent=[])

    def makefile(*_, **__):
        return Mock(wraps=io.BytesIO(), readinto=readinto)

    def readinto(buffer):
        reply = network.replies.pop(0)
        if isinstance(reply, Exception):
            raise reply
        buffer[: len(reply)] = reply
        return len(reply)

    def create_connection(target, *_):
        network.targets.append(target)
        return Mock(sendall=network.sent.append, makefile=makefile)

    monkeypatch.setattr(socket, "create_connection", create_connection)
    return network


def test_requests_share_a_connection_and_carry_prefix_headers_and_body(network):
    network.replies = [OK, OK]

    with Peer("http://hub.example/log/") as peer:
        peer.request("GET", "/")
        reply = peer.request("POST", "/a?b", b"body", headers={"Key": "7"})

    assert reply == Reply(200, "text/x", b"hi")
    assert network.targets == [("hub.example", 80)]
    assert network.sent[1].startswith(b"POST /log/a?b HTTP/1.1\r\n")
    assert b"".join(network.sent).endswith(b"Key: 7\r\n\r\nbody")


@pytest.mark.parametrize(
    ("replies", "connections"),
    [([b""], 1), ([OK, TimeoutError()], 1), ([OK, b"", b""], 2), ([OK[:-1], b"", b""], 1)],
    ids=["fresh", "slow", "stale", "cut short"],
)
def test_a_request_is_repeated_only_once_and_only_on_a_stale_connection(network, replies, connections):
    network.replies = [*replies, OK]

    with Peer("http://hub.example") as peer:
        if replies[0] == OK:
            peer.request("GET", "/")
        with pytest.raises(NetworkError, match="no answer"):
            peer.request("GET", "/")

    assert len(network.targets) == connections


def test_an_answer_may_have_exactly_the_largest_size(network, monkeypatch):
    monkeypatch.setattr(http, "MAX_ANSWER", 2)
    network.replies = [OK, OK.replace(b"Length: 2", b"Length: 3") + b"!"]

    with Peer("http://hub.example") as peer:
        assert peer.request("GET", "/").body == b"hi"
        with pytest.raises(NetworkError, match="too large"):
            peer.request("GET", "/")


def test_an_inner_time_limit_cannot_extend_the_outer_and_both_end_with_their_block(network):
    network.replies = [OK]

    with Peer("http://hub.example") as peer:
        with http.time_limit(0), http.time_limit(600), pytest.raises(NetworkError, match="timed out"):
            peer.request("GET", "/")
        with pytest.raises(NetworkError, match="timed out"):
            peer.request("GET", "/", timeout=0)

        assert peer.request("GET", "/").status == 200


@pytest.mark.parametrize(("direct", "target"), [(True, ("hub.example", 81)), (False, ("proxy.example", 80))])
def test_a_second_connection_takes_the_same_way_and_has_the_same_timeout(network, variables, direct, target):
    variables["HTTP_PROXY"] = "proxy.example"
    network.replies = [OK]

    with Peer("http://hub.example:81", direct=direct).another() as peer:
        peer.request("GET", "/")
    with Peer("http://hub.example", timeout=0).another() as peer, pytest.raises(NetworkError):
        peer.request("GET", "/")

    assert network.targets == [target]


def test_the_debug_log_has_the_route_without_prefix_or_query(network, caplog):
    network.replies = [OK]

    with caplog.at_level("DEBUG", "mythos.peer"), Peer("http://hub.example/secret") as peer:
        peer.request("GET", "/a?secret")

    assert "GET hub.example:80 /a: 200" in caplog.text
    assert "secret" not in caplog.text


@pytest.mark.parametrize("through", [None, PROXY])
@pytest.mark.parametrize(("address", "port"), [("https://a.example/b/", 443), ("https://a.example:8/b", 8)])
def test_https_has_its_own_default_port(through, address, port):
    link, prefix = http.connection(address, 7, through, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))

    assert (link.host, link.port, link.timeout, prefix) == ("a.example", port, 7, "/b")


@pytest.mark.parametrize(
    "address", ["ftp://a", "http://", "http://a:0", "http://a:65536", "http://[", "unix:/a"]
)
def test_an_address_needs_a_web_scheme_a_host_and_a_usable_port(address):
    with pytest.raises(InputError) as refusal:
        http.where(address)

    assert ("unix:" in refusal.value.expected) != address.startswith("unix:")


@pytest.mark.parametrize(
    ("host", "is_local"),
    [
        ("localhost", True), ("127.8.0.1", True), ("[::1]", True), ("10.0.0.1", False), ("0.0.0.0", False),
        ("localhost.example", False),
    ],
)  # fmt: skip
def test_only_the_loopback_is_local(host, is_local):
    assert http.is_local(urlsplit(f"http://{host}:1")) is is_local


def unverified(code):
    error = ssl.SSLCertVerificationError()
    error.verify_code = code
    return error


@pytest.mark.parametrize(
    ("address", "error", "through", "topics"),
    [
        ("unix:/a", FileNotFoundError(), None, ["--home"]), ("http://a", socket.gaierror(), None, ["DNS"]),
        ("http://a", socket.gaierror(), PROXY, ["NO_PROXY"]),
        ("https://a", unverified(9), None, ["not valid yet"]),
        ("https://a", unverified(10), None, ["expired"]),
        ("https://a", unverified(62), None, ["another name"]),
        ("https://a", unverified(20), None, ["SSL_CERT_FILE"]),
        ("https://a", ConnectionResetError(), PROXY, ["tls.crt"]),
        ("https://a", BrokenPipeError(), None, ["tls.crt"]), ("https://a", TimeoutError(), None, []),
        ("http://a", ConnectionResetError(), None, []),
    ],
)  # fmt: skip
def test_the_advice_fits_the_cause(address, error, through, topics):
    every_topic = (
        "--home",
        "DNS",
        "NO_PROXY",
        "not valid yet",
        "expired",
        "another name",
        "SSL_CERT_FILE",
        "tls.crt",
    )

    advice = http.unanswered(address, error, through).advice

    assert [topic for topic in every_topic if topic in advice] == topics


@pytest.mark.parametrize(
    ("settings", "address", "expected"),
    [
        ({"HTTP_PROXY": "upper:1", "http_proxy": " lower:2 "}, "http://a", "lower:2"),
        ({"HTTP_PROXY": "upper:1", "http_proxy": ""}, "http://a", "None"),
        ({"HTTP_PROXY": "p:1"}, "https://a", "None"),
        ({"HTTPS_PROXY": "p:1", "NO_PROXY": "a:443"}, "https://a", "None"),
        ({"HTTPS_PROXY": "p:1", "NO_PROXY": "a:80"}, "https://a", "p:1"),
        ({"HTTP_PROXY": "p:1", "NO_PROXY": "a"}, "http://a.", "None"),
        ({"HTTP_PROXY": "p:1", "NO_PROXY": "xn--bcher-kva.example"}, "http://bücher.example", "None"),
        ({"HTTP_PROXY": "[::1]:1", "NO_PROXY": "10.0.0.1/8"}, "http://11.0.0.1", "[::1]:1"),
        ({"HTTP_PROXY": "p:1", "NO_PROXY": "10.0.0.1/8"}, "http://10.9.9.9", "None"),
    ],
)
def test_a_proxy_is_chosen_by_scheme_spelling_and_exceptions(variables, settings, address, expected):
    variables |= settings

    assert str(proxy.proxy_for(urlsplit(address))) == expected


def test_a_service_announces_each_proxy_and_its_exceptions_or_nothing(variables):
    log = Mock()
    proxy.announce(log)
    log.warning.assert_not_called()

    variables |= {"HTTP_PROXY": "a:1", "HTTPS_PROXY": "b:2", "NO_PROXY": "c.example"}
    proxy.announce(log)

    assert all(
        part in log.warning.call_args.args[1] for part in ("a:1 for http ", "b:2 for https", "c.example")
    )
    assert proxy.proxy_for(urlsplit("http://d")).headers == {}


def test_a_request_body_may_have_exactly_the_limit():
    def body(limit):
        pieces = [{"body": b"ab", "more_body": True}, {"body": b"c"}]

        async def receive():
            return {"type": "http.request", **pieces.pop(0)}

        return asyncio.run(read_body(Request({"type": "http"}, receive), limit))

    assert body(3) == b"abc"
    with pytest.raises(QuotaError, match="too large"):
        body(2)


def asked_twice(reply, limit=2):
    """Send two requests from an event loop, and return the transport of each connection."""
    transports = []

    async def create_connection(protocol, *target, **_):
        connection = protocol()
        transport = Mock(target=target, is_closing=lambda: False)
        transport.writelines.side_effect = lambda _: connection.data_received(reply)
        connection.connection_made(transport)
        transports.append(transport)
        return transport, connection

    async def scenario():
        asyncio.get_running_loop().create_connection = create_connection
        peer = AsyncPeer("http://hub.example", {"key": "7"})
        async with peer.stream("POST", "/a", b"body", {"range": "1"}) as response:
            assert await response.body(2) == b"hi"
        await peer.request("GET", "/", b"", seconds=60, limit=limit)
        await peer.close()

    asyncio.run(scenario())
    return transports


@pytest.mark.parametrize(
    ("head", "idle_seconds", "connections"),
    [
        (b"299 OK", 600, 1), (b"200 OK", 0, 2), (b"300 Moved", 600, 2),
        (b"200 OK\r\nServer: llama.cpp", 600, 2), (b"200 OK\r\nConnection: close", 600, 2),
    ],
)  # fmt: skip
def test_an_event_loop_keeps_only_a_fresh_connection_that_will_stay_open(
    monkeypatch, head, idle_seconds, connections
):
    monkeypatch.setattr("mythos._base.http_async._IDLE_SECONDS", idle_seconds)

    transports = asked_twice(OK.replace(b"200 OK", head))

    assert [transport.target for transport in transports] == [("hub.example", 80)] * connections
    assert all(transport.abort.called for transport in transports)


def test_an_event_loop_sends_both_kinds_of_header_and_keeps_to_the_limit():
    request = b"".join(asked_twice(OK)[0].writelines.call_args_list[0].args[0])

    assert {b"host: hub.example", b"key: 7", b"range: 1", b"content-length: 4", b"body"} <= set(
        request.split(b"\r\n")
    )
    with pytest.raises(NetworkError, match="too large"):
        asked_twice(OK, limit=1)


@pytest.mark.parametrize(("size", "pauses"), [(65_536, False), (65_537, True)])
def test_a_server_waits_while_more_than_a_buffer_is_unread(size, pauses):
    transport = Mock(is_closing=lambda: False)
    response = Response(transport)

    response.feed(b"HTTP/1.1 200 OK\r\n\r\n" + bytes(size))
    assert transport.pause_reading.called is pauses

    assert asyncio.run(response.read()) == bytes(size)
    assert transport.resume_reading.called is pauses
