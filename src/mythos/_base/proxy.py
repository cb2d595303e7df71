"""Read a company network's proxy from the environment, as Python's own clients do.

`HTTP_PROXY` and `HTTPS_PROXY` name it, `NO_PROXY` the exceptions; the lower-case spelling wins.
"""

from __future__ import annotations

import base64
import contextlib
import http.client
import ipaddress
import logging
import os
import socket
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import SplitResult, unquote, urlsplit

from mythos.errors import InputError


@dataclass(frozen=True, slots=True)
class Proxy:
    """An HTTP proxy. `headers` hold its password, and are sent to the proxy alone."""

    host: str
    port: int
    headers: dict[str, str] = field(repr=False)

    def __str__(self) -> str:
        return authority(self.host, self.port)

    def tunnel(self, host: str, port: int, timeout: float | None) -> socket.socket:
        """Open a tunnel to a server (RFC 9110 section 9.3.6).

        Raises:
            OSError: the proxy cannot be reached, or refuses.
        """
        target = authority(host, port)
        headers = {"Host": target, **self.headers}
        request = f"CONNECT {target} HTTP/1.1\r\n{header_lines(headers)}\r\n"

        with socket.create_connection((self.host, self.port), timeout) as sock:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sock.sendall(request.encode())

            try:
                with http.client.HTTPResponse(sock, method="CONNECT") as response:
                    response.begin()
            except http.client.HTTPException as error:
                raise ConnectionError("the proxy does not answer in HTTP") from error
            if not 200 <= response.status < 300:
                raise ProxyRefusedError(response.status)

            # The block closes the socket on any error. The duplicate keeps the connection open on success.
            return sock.dup()


class ProxyRefusedError(ConnectionError):
    """The proxy did not pass a request on."""

    def __init__(self, status: int) -> None:
        super().__init__(f"the proxy answered HTTP {status}")


def header_lines(headers: Mapping[str, str]) -> str:
    """Write headers as the lines of an HTTP/1.1 request."""
    return "".join(f"{name}: {value}\r\n" for name, value in headers.items())


def authority(host: str, port: int | None) -> str:
    """Spell a host and its port for a request line or a Host header."""
    if ":" in host:
        name = f"[{host}]"  # It is an IPv6 address.
    elif host.isascii():
        name = host
    else:
        name = host.encode("idna").decode()

    return name if port is None else f"{name}:{port}"


def proxy_for(url: SplitResult) -> Proxy | None:
    """Return the proxy through which an address is reached, if any.

    Raises:
        InputError: the variable names no HTTP proxy.
    """
    setting = _proxy_variable(url.scheme)
    if not setting or _is_exempt(url):
        return None

    # The parser's own error is dropped, because its text could show the password.
    with contextlib.suppress(ValueError):
        proxy_url = urlsplit(setting if "://" in setting else f"http://{setting}")
        if proxy_url.scheme == "http" and proxy_url.hostname:
            return Proxy(proxy_url.hostname, proxy_url.port or 80, _login_headers(proxy_url))

    raise InputError(
        f"{url.scheme.upper()}_PROXY names no proxy that Mythos can use",
        expected="http://[USER:PASSWORD@]HOST:PORT, also for https addresses",
    )


def _login_headers(proxy_url: SplitResult) -> dict[str, str]:
    """Return the header for the user and password in a proxy's address, or nothing if it has no user."""
    user = unquote(proxy_url.username or "")
    password = unquote(proxy_url.password or "")
    credentials = base64.b64encode(f"{user}:{password}".encode()).decode()

    return {"Proxy-Authorization": f"Basic {credentials}"} if proxy_url.username else {}


def notice() -> str:
    """Say which proxies are in use, without their passwords; nothing if there are none."""
    descriptions: list[str] = []
    for scheme in ("http", "https"):
        try:
            # An address without a host stands for any that `NO_PROXY` does not name.
            proxy = proxy_for(urlsplit(f"{scheme}://"))
        except InputError as error:
            return str(error)
        if proxy:
            descriptions.append(f"{proxy} for {scheme}")
    if not descriptions:
        return ""

    exempt_hosts = _proxy_variable("no")
    exceptions = f", except to {exempt_hosts}" if exempt_hosts else ""
    return f"using the proxy {' and '.join(descriptions)}{exceptions}"


def announce(log: logging.Logger) -> None:
    """Say at a service's start which proxies it uses, if any."""
    if proxies := notice():
        log.warning("%s", proxies)


def _proxy_variable(prefix: str) -> str:
    """Read the environment variable `PREFIX_proxy` in lower case, or else in upper case."""
    upper_case_value = os.environ.get(f"{prefix.upper()}_PROXY", "")
    return os.environ.get(f"{prefix}_proxy", upper_case_value).strip()


def _is_exempt(url: SplitResult) -> bool:
    """Match `NO_PROXY`: `*`, a domain with all below it, an address or a network; each may have a port."""
    host = (url.hostname or "").rstrip(".")
    default_port = 443 if url.scheme == "https" else 80
    port = url.port or default_port

    # An exception may name the host as it is, in its form for a Host header, or in that form with the port.
    spellings = (host, authority(host, None), authority(host, port))

    for exception in _proxy_variable("no").lower().replace(",", " ").split():
        if exception == "*" or _is_in_network(host, exception):
            return True

        domain = exception.lstrip("*.")
        is_within = any(name == domain or name.endswith(f".{domain}") for name in spellings)
        if domain and is_within:
            return True

    return False


def _is_in_network(host: str, network: str) -> bool:
    """Tell whether a host is an IP address in this network. It is not if either of them is a name."""
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(network, strict=False)
    except ValueError:
        return False
