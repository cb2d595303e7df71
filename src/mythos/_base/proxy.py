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
        fields = "".join(f"{name}: {value}\r\n" for name, value in {"Host": target, **self.headers}.items())
        with socket.create_connection((self.host, self.port), timeout) as sock:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sock.sendall(f"CONNECT {target} HTTP/1.1\r\n{fields}\r\n".encode())
            try:
                with http.client.HTTPResponse(sock, method="CONNECT") as response:
                    response.begin()
            except http.client.HTTPException as error:
                raise ConnectionError("the proxy does not answer in HTTP") from error
            if response.status // 100 != 2:
                raise ProxyRefusedError(response.status)
            return sock.dup()


class ProxyRefusedError(ConnectionError):
    """The proxy did not pass a request on."""

    def __init__(self, status: int) -> None:
        super().__init__(f"the proxy answered HTTP {status}")


def authority(host: str, port: int | None) -> str:
    """Spell a host and its port for a request line or a Host header."""
    name = f"[{host}]" if ":" in host else host if host.isascii() else host.encode("idna").decode()
    return name if port is None else f"{name}:{port}"


def proxy_for(url: SplitResult) -> Proxy | None:
    """Return the proxy through which an address is reached, if any.

    Raises:
        InputError: the variable names no HTTP proxy.
    """
    if not (setting := _variable(url.scheme)) or _is_exempt(url):
        return None
    try:
        parts = urlsplit(setting if "://" in setting else f"http://{setting}")
        if parts.scheme == "http" and parts.hostname:
            secret = f"{unquote(parts.username or '')}:{unquote(parts.password or '')}".encode()
            login = {"Proxy-Authorization": f"Basic {base64.b64encode(secret).decode()}"}
            return Proxy(parts.hostname, parts.port or 80, login if parts.username else {})
    except ValueError:
        pass  # its text could show the password
    raise InputError(
        f"{url.scheme.upper()}_PROXY names no proxy that Mythos can use",
        expected="http://[USER:PASSWORD@]HOST:PORT, also for https addresses",
    )


def notice() -> str:
    """Say which proxies are in use, without their passwords; nothing if there are none."""
    try:
        used = [
            f"{proxy} for {scheme}"
            for scheme in ("http", "https")
            if (proxy := proxy_for(urlsplit(f"{scheme}://")))
        ]
    except InputError as error:
        return str(error)
    exceptions = f", except to {hosts}" if (hosts := _variable("no")) else ""
    return f"using the proxy {' and '.join(used)}{exceptions}" if used else ""


def announce(log: logging.Logger) -> None:
    """Say at a service's start which proxies it uses, if any."""
    if proxies := notice():
        log.warning("%s", proxies)


def _variable(name: str) -> str:
    return os.environ.get(f"{name}_proxy", os.environ.get(f"{name.upper()}_PROXY", "")).strip()


def _is_exempt(url: SplitResult) -> bool:
    """Match `NO_PROXY`: `*`, a domain with all below it, an address or a network; each may have a port."""
    host = (url.hostname or "").rstrip(".")
    names = (host, authority(host, None), authority(host, url.port or (443 if url.scheme == "https" else 80)))
    for entry in _variable("no").lower().replace(",", " ").split():
        domain = entry.lstrip("*.")
        if entry == "*" or (domain and any(name == domain or name.endswith(f".{domain}") for name in names)):
            return True
        with contextlib.suppress(ValueError):
            if ipaddress.ip_address(host) in ipaddress.ip_network(entry, strict=False):
                return True
    return False
