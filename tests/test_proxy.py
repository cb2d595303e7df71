"""Both HTTP clients behind a proxy and a private CA, all on the loopback."""

import asyncio
import base64
import os
import ssl
import urllib.request
from urllib.parse import urlsplit

import pytest
from tests import network
from tests.hub.operated import certificate
from tests.waiting import EVER

from mythos._base.http import Peer
from mythos._base.http_async import AsyncPeer
from mythos._base.proxy import notice, proxy_for
from mythos.errors import InputError, NetworkError
from mythos.home.supervisor import answers
from mythos.hub.server import new_loop


@pytest.fixture(autouse=True)
def no_proxies(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


def by_sync(address):
    with Peer(address) as peer:
        return [peer.request("GET", "/a").body for _ in range(2)]


def by_async(address, loop=None, **options):
    async def twice():
        peer = AsyncPeer(address, **options)
        try:
            return [(await peer.request("GET", "/a", b"", seconds=EVER))[1] for _ in range(2)]
        finally:
            await peer.close()

    with asyncio.Runner(loop_factory=loop) as runner:
        return runner.run(twice())


CLIENTS = pytest.mark.parametrize(
    "get", [by_sync, by_async, lambda address: by_async(address, lambda: new_loop(upstream=True))]
)


@pytest.fixture(params=["http", "https"])
def server(request, tmp_path, monkeypatch):
    tls = None
    if request.param == "https":
        chain, key = certificate(1)
        (tmp_path / "ca.pem").write_bytes(chain)
        (tmp_path / "own.pem").write_bytes(chain + key)
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(tmp_path / "own.pem")
    with network.origin({"/base/a": b"hi"}, tls) as running:
        running.variable = f"{request.param.upper()}_PROXY"
        yield running


@CLIENTS
def test_requests_go_through_the_proxy_which_alone_sees_its_password(server, get, monkeypatch):
    with network.proxy("me:p@ss") as proxy:
        monkeypatch.setenv(server.variable, proxy.address.replace("//", "//me:p%40ss@"))
        assert get(f"{server.address}/base") == [b"hi"] * 2
        assert set(proxy.requests) <= {
            f"GET {server.address}/base/a",
            f"CONNECT {urlsplit(server.address).netloc}",
        }
        assert proxy.requests.pop()
        assert {headers["Proxy-Authorization"] for _, headers in server.requests} == {None}
        assert {headers["Host"] for _, headers in server.requests} == {urlsplit(server.address).netloc}
        monkeypatch.setenv(server.variable, proxy.address.replace("//", "//me:wrong@"))
        with pytest.raises(NetworkError, match=r"through the proxy 127.*407.*NO_PROXY") as refused:
            get(server.address)
        assert "wrong" not in str(refused.value) + notice()
        assert urlsplit(proxy.address).netloc in notice()


@CLIENTS
@pytest.mark.parametrize("server", ["https"], indirect=True)
def test_an_unknown_ca_is_refused_with_advice_also_in_a_tunnel(server, get, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with network.proxy() as proxy:
        for value in ("", proxy.address):
            monkeypatch.setenv("HTTPS_PROXY", value)
            with pytest.raises(NetworkError, match="SSL_CERT_FILE"):
                get(server.address)
    assert not server.requests


def test_a_service_that_mythos_started_is_asked_directly(server, monkeypatch):
    with network.proxy() as proxy:
        monkeypatch.setenv(server.variable, proxy.address)
        assert answers(f"{server.address}/base/a")
        assert by_async(f"{server.address}/base", direct=True) == [b"hi"] * 2
    assert not proxy.requests


@pytest.mark.parametrize(
    "exceptions",
    ["", "*", "a.example", ".a.example", "x, A.example", "a.example:8080", "example", "10.1.2.3"],
)
@pytest.mark.parametrize(
    "host", ["a.example", "b.a.example", "ba.example", "a.example:8080", "a.example:81", "10.1.2.3:80"]
)
def test_no_proxy_means_what_it_means_to_urllib(exceptions, host, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", "proxy.example:3128")
    monkeypatch.setenv("NO_PROXY", exceptions)
    assert (proxy_for(urlsplit(f"http://{host}")) is None) == bool(
        urllib.request.proxy_bypass_environment(host)
    )


@pytest.mark.parametrize(
    ("exceptions", "host"), [("10.0.0.0/8", "10.1.2.3"), ("::1", "[::1]:7"), ("*.a.example", "b.a.example")]
)
def test_no_proxy_also_takes_networks_and_stars(exceptions, host, monkeypatch):
    monkeypatch.setenv("http_proxy", "http://proxy.example:3128")
    assert str(proxy_for(urlsplit(f"http://{host}"))) == "proxy.example:3128"
    monkeypatch.setenv("no_proxy", exceptions)
    assert proxy_for(urlsplit(f"http://{host}")) is None


@pytest.mark.parametrize(
    "value",
    [
        "socks5://me:secret@p:1",
        "https://me:secret@p",
        "http://me:secret@p:x",
        "http://me:secret/1@p",
        "http://",
    ],
)
def test_a_proxy_that_cannot_be_used_is_never_passed_by(value, monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", value)
    with pytest.raises(InputError, match="HTTPS_PROXY") as refused:
        Peer("https://a.example")
    assert "secret" not in str(refused.value) + notice()


def test_the_user_and_password_of_a_proxy_are_percent_decoded(monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", "http://me%40work:p%40ss@proxy.example:3128")
    login = base64.b64encode(b"me@work:p@ss").decode()

    assert proxy_for(urlsplit("http://a.example")).headers == {"Proxy-Authorization": f"Basic {login}"}
