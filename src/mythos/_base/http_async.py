"""The asyncio counterpart of `mythos._base.http.Peer`: HTTP/1.1 to one server over kept-alive connections.

httptools does the parsing. A general client took a fifth of a relay's CPU, and the hub wants none of its
redirects, cookies, retries or decompression.
"""

from __future__ import annotations

import asyncio
import contextlib
import ssl
import time
from collections.abc import AsyncGenerator, Awaitable, Mapping
from http import HTTPStatus
from typing import Final, cast
from urllib.parse import quote

import httptools

from mythos import __version__
from mythos._base.http import unanswered, where
from mythos._base.proxy import ProxyRefusedError, authority, header_lines, proxy_for
from mythos.errors import NetworkError

_CONNECT_SECONDS: Final = 30.0
_IDLE_SECONDS: Final = 2.0
"""How long a connection is reused. Servers close idle ones after 5 s, and a POST on one of those fails."""

_BUFFER_BYTES: Final = 64 << 10
"""The limit on a response's headers, and on the unread part of its body before reading pauses."""

_LENGTH_HEADERS: Final = frozenset({"content-length", "transfer-encoding"})
_MAX_BODY: Final = 256 << 20


class Response:
    """One response while it arrives. The `on_` methods are the parser's callbacks."""

    def __init__(self, transport: asyncio.Transport) -> None:
        self.status = 0
        self.headers: dict[str, str] = {}
        self.complete = False
        self.reusable = False

        self._closed = False
        self._transport = transport
        self._parser = httptools.HttpResponseParser(self)
        self._body = bytearray()
        self._bytes_since_body = 0
        self._changed: asyncio.Future[None] | None = None

    async def read(self) -> bytes:
        """Return the next piece of the body, or nothing at its end. Raises `OSError` if it is cut short."""
        while not self._body and not self.complete:
            await self.wait()

        data = bytes(self._body)
        self._body = bytearray()

        # A piece of this size has made `feed` pause the connection.
        if len(data) > _BUFFER_BYTES and not self._transport.is_closing():
            self._transport.resume_reading()
        return data

    async def body(self, limit: int) -> bytes:
        """Return the rest of the body. Raises `OSError` if it is cut short or longer than `limit` bytes."""
        body = bytearray()
        while data := await self.read():
            body += data
            if len(body) > limit:
                raise ConnectionError("the response is too large")
        return bytes(body)

    def wait(self) -> Awaitable[None]:
        """Wait for more bytes. Raises `OSError` if none can come."""
        if self._closed:
            raise ConnectionError("the response is incomplete or is not HTTP")
        self._changed = asyncio.get_running_loop().create_future()
        return self._changed

    def feed(self, data: bytes) -> None:
        """Parse bytes from the server; empty ones mean that it has closed the connection."""
        self._bytes_since_body += len(data)
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade):
            self._transport.abort()

        # A response that states no length ends when the connection does.
        self._closed = not data
        if self._closed and self.status and _LENGTH_HEADERS.isdisjoint(self.headers):
            self.complete = True
        elif self._bytes_since_body > _BUFFER_BYTES:
            # These bytes are headers or trailers, which would otherwise be kept without a limit.
            self._transport.abort()

        # Wake the reader, and let the server wait if the reader is behind.
        if self._changed is not None and not self._changed.done():
            self._changed.set_result(None)
        if len(self._body) > _BUFFER_BYTES and not self.complete and not self._transport.is_closing():
            self._transport.pause_reading()

    def on_message_begin(self) -> None:
        """Refuse a second response: it could be mistaken for the response to another tenant's request."""
        if self.complete:
            raise ValueError("a response without a request")

    def on_header(self, name: bytes, value: bytes) -> None:
        """Keep a header under its name in lower case."""
        self.headers[name.decode("latin-1").lower()] = value.decode("latin-1")

    def on_headers_complete(self) -> None:
        """Take the status, unless it is an interim one (1xx), which the real response follows."""
        status = self._parser.get_status_code()
        if status >= 200:
            self.status = status

    def on_body(self, body: bytes) -> None:
        """Keep a piece for `read`, and restart the count by which `feed` limits all other bytes."""
        self._body += body
        self._bytes_since_body = 0

    def on_message_complete(self) -> None:
        """End the body. An interim response has set no status, and ends nothing."""
        if self.status:
            self.complete = True
            self.reusable = self._parser.should_keep_alive()

    def close(self) -> None:
        """Drop the parser. It refers to this object, so only a garbage collection would free either."""
        del self._parser


class _Connection(asyncio.Protocol):
    """Passes a server's bytes to the response that is awaited. Bytes at any other time end the connection."""

    transport: asyncio.Transport
    response: Response | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        """Pass bytes to the response that is awaited. A server that sends unasked is disconnected."""
        if self.response is None:
            self.transport.abort()
        else:
            self.response.feed(data)

    def connection_lost(self, exc: Exception | None) -> None:  # noqa: ARG002 (asyncio's signature)
        """Tell the response that is awaited that no more bytes will come."""
        if self.response is not None:
            self.response.feed(b"")


class AsyncPeer:
    """Requests to one server; each that is under way has a connection of its own.

    Args:
        address: `unix:PATH`, `http://HOST:PORT[/PREFIX]` or https.
        headers: sent with every request.
        tls: whom to trust over https. Default: the system's authorities.
        direct: use no proxy, because Mythos itself started the server.
    """

    def __init__(
        self,
        address: str,
        headers: Mapping[str, str] | None = None,
        *,
        direct: bool = False,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self.address = address
        is_unix = address.startswith("unix:")
        url = where("http://localhost" if is_unix else address)
        host = authority(url.hostname or "", url.port)

        self._url = url
        self._tls: ssl.SSLContext | None = None
        if url.scheme == "https":
            self._tls = tls or ssl.create_default_context()
        self._proxy = None if direct or is_unix else proxy_for(url)

        self._prefix = quote(url.path.rstrip("/"), safe="/%:+,;=")
        common_headers = {
            "host": host,
            "user-agent": f"mythos/{__version__}",
            "accept": "*/*",
            "accept-encoding": "identity",
            **(headers or {}),
        }

        # A proxy tunnels HTTPS. It forwards plain HTTP, and for that it needs the whole URL and its login.
        self._forwarded = False
        if self._proxy and not self._tls:
            self._forwarded = True
            self._prefix = f"http://{host}{self._prefix}"
            common_headers |= self._proxy.headers
        self._headers = header_lines(common_headers)

        # Each idle connection stands beside the time since which it is idle.
        self._idle: list[tuple[_Connection, float]] = []

    async def post(self, path: str, body: bytes, *, seconds: float) -> tuple[int, bytes]:
        """Send a POST request; see `request`."""
        return await self.request("POST", path, body, seconds=seconds)

    async def request(
        self, method: str, path: str, body: bytes, *, seconds: float, limit: int = _MAX_BODY
    ) -> tuple[int, bytes]:
        """Send a request that is safe to repeat, and return the response's status and body.

        Raises:
            NetworkError: there was no whole response within `seconds`, or it had more than `limit` bytes.
        """

        async def exchange() -> tuple[int, bytes]:
            async with self.stream(method, path, body) as response:
                return response.status, await response.body(limit)

        try:
            async with asyncio.timeout(seconds):
                if self._idle:
                    with contextlib.suppress(OSError):  # the server may just have closed that connection
                        return await exchange()
                return await exchange()
        except OSError as error:
            raise self.unanswered(error) from error

    def unanswered(self, error: OSError) -> NetworkError:
        """Explain an error of `stream`."""
        return unanswered(self.address, error, self._proxy)

    @contextlib.asynccontextmanager
    async def stream(
        self, method: str, path: str, body: bytes = b"", headers: Mapping[str, str] | None = None
    ) -> AsyncGenerator[Response]:
        """Yield the response once its status is known. Leaving before its end closes the connection.

        Raises:
            OSError: the server cannot be reached, or does not answer in HTTP.
        """
        connection = await self._connect()
        response = Response(connection.transport)
        connection.response = response
        head = self._request_head(method, path, len(body), headers)

        try:
            if connection.transport.is_closing():
                raise ConnectionError("the server closed the connection")
            connection.transport.writelines([head.encode(), body] if body else [head.encode()])

            while not response.status:
                await response.wait()
            if self._forwarded and response.status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
                raise ProxyRefusedError(response.status)

            yield response
        finally:
            connection.response = None
            response.close()
            if _allows_reuse(response):
                self._idle.append((connection, time.monotonic()))
            else:
                connection.transport.abort()

    def _request_head(self, method: str, path: str, length: int, headers: Mapping[str, str] | None) -> str:
        """Write the request line and the headers of a request whose body has this length."""
        all_headers = self._headers
        if headers:
            all_headers += header_lines(headers)
        return f"{method} {self._prefix}{path} HTTP/1.1\r\n{all_headers}content-length: {length}\r\n\r\n"

    async def _connect(self) -> _Connection:
        """Return an idle connection that is still fresh, or else a new one.

        The server may be about to close one that has been idle for longer, and a request on it would fail.
        """
        while self._idle:
            connection, idle_since = self._idle.pop()
            is_fresh = time.monotonic() - idle_since < _IDLE_SECONDS
            if is_fresh and not connection.transport.is_closing():
                return connection
            connection.transport.abort()

        async with asyncio.timeout(_CONNECT_SECONDS):
            _, connection = await self._open_connection()
        return connection

    async def _open_connection(self) -> tuple[asyncio.Transport, _Connection]:
        """Connect to the server's socket, to its port, or to the proxy that stands before it."""
        loop = asyncio.get_running_loop()
        if self.address.startswith("unix:"):
            return await loop.create_unix_connection(_Connection, self.address.removeprefix("unix:"))

        host = self._url.hostname or ""
        port = self._url.port or (443 if self._tls else 80)
        if not self._proxy:
            return await loop.create_connection(_Connection, host, port, ssl=self._tls)
        if self._forwarded:
            return await loop.create_connection(_Connection, self._proxy.host, self._proxy.port)

        # The block closes its socket in every case, so the event loop gets a duplicate to keep.
        tunnel = await asyncio.to_thread(self._proxy.tunnel, host, port, _CONNECT_SECONDS)
        with tunnel:
            return await loop.create_connection(
                _Connection, sock=tunnel.dup(), ssl=self._tls, server_hostname=host
            )

    async def close(self) -> None:
        """Close the idle connections; the next request opens another."""
        while self._idle:
            connection, _ = self._idle.pop()
            connection.transport.abort()


def _allows_reuse(response: Response) -> bool:
    """Tell whether another request may follow on the connection of this response."""
    # llama-server closes the connection after a stream, though it has announced keep-alive.
    stays_open = response.reusable and response.headers.get("server") != "llama.cpp"

    # A server that refused a request may not have read all of it.
    return stays_open and response.status < 300
