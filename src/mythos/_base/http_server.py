"""The one way to serve an ASGI application: uvicorn, with the same limits on every port.

HttpServer(app, tls).run([sock])                    # until SIGINT or SIGTERM
async with serving(app, sock, stop, tls): ...       # beside other work, which handles the signals
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import resource
import socket
import ssl
import traceback
from collections.abc import AsyncGenerator, Generator
from typing import Any, Final

import httptools
import uvicorn
from starlette.types import ASGIApp, Receive, Scope, Send
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle

from mythos._base.tls import FolderContext

CONNECTIONS: Final = 4096
_MAX_OPEN_FILES: Final = 2 * CONNECTIONS
"""The limit on file descriptors: one for each connection, and as many again for everything else."""

_MAX_HEADER_BYTES: Final = 64 << 10
_HEADER_SECONDS: Final = 10.0
"""The time from a connection, or from the first byte of a later request, until its headers are complete."""

_STALL_SECONDS: Final = 60.0
"""A client is dropped if what is waiting to be sent to it has not changed for this long."""

_MAX_PIPELINED_REQUESTS: Final = 32
_IDLE_SECONDS: Final = 75
"""An idle connection stays open for longer than clients and load balancers reuse one."""

_TICKS_BETWEEN_ADMISSIONS: Final = 30  # uvicorn ticks ten times a second
_SHUTDOWN_SECONDS: Final = 5
_LOG: Final = logging.getLogger("mythos.http")


class LimitedProtocol(HttpToolsProtocol):
    """Uvicorn's protocol with limits that it lacks: on headers, pipelining, and clients that do not read.

    The `on_` methods are callbacks of the parser, which turns their exceptions into a 400.
    """

    def connection_made(self, transport: asyncio.Transport) -> None:
        """Start the deadline of the first request."""
        super().connection_made(transport)
        self._unanswered: list[RequestResponseCycle] = []
        self._header_bytes = 0
        self._in_body = False

        self._deadline: asyncio.TimerHandle | None = None
        self._start_deadline()
        self._stall_check = self.loop.call_later(_STALL_SECONDS, self._abort_if_stalled, 0)

    def _abort_if_stalled(self, unsent_before: int) -> None:
        """Drop a client that does not read. Closing would wait for it to read what is buffered.

        `unsent_before` is the number of bytes that were buffered at the previous check.
        """
        unsent = self.transport.get_write_buffer_size()
        if unsent > 0 and unsent == unsent_before:
            self.transport.abort()
        else:
            self._stall_check = self.loop.call_later(_STALL_SECONDS, self._abort_if_stalled, unsent)

    def data_received(self, data: bytes) -> None:
        """Parse bytes. Any bytes on an idle connection start the deadline for the next request's headers."""
        self._unset_keepalive_if_required()  # This stops uvicorn's timer for an idle connection.

        # All bytes count as headers, until a callback sees their end or a body and resets the count.
        self._header_bytes += len(data)

        try:
            self._parse(data)
        except httptools.HttpParserError:
            self.send_400_response("Invalid HTTP request received.")
            return

        if self._header_bytes > _MAX_HEADER_BYTES:
            self.send_400_response("The request's headers are too large.")
        elif self._deadline is None and self.cycle.response_complete:
            # `cycle` is uvicorn's latest request. There is one, since its headers ended the first deadline.
            self._start_deadline()

    def _parse(self, data: bytes) -> None:
        """Feed bytes to the parser. A request that offers an upgrade is parsed again without that offer."""
        while data:
            try:
                self.parser.feed_data(data)
                return
            except httptools.HttpParserUpgrade as upgrade:
                end_of_head = upgrade.args[0]
                data = self._head_without_upgrade() + data[end_of_head:]

    def _head_without_upgrade(self) -> bytes:
        """Decline an upgrade, which Java and `curl --http2` offer. The parser would skip the body."""
        header_lines = [b"%s: %s" % (name, value) for name, value in self.headers if name != b"upgrade"]

        # The parser also reports CONNECT as an upgrade. Parsing that again would never end.
        if len(header_lines) == len(self.headers):
            raise httptools.HttpParserError("a tunnel was asked for")

        method = self.parser.get_method()
        version = self.parser.get_http_version().encode()
        request_line = b"%s %s HTTP/%s" % (method, self.url, version)

        self.parser = httptools.HttpRequestParser(self)
        return b"\r\n".join([request_line, *header_lines, b"\r\n"])

    def on_header(self, name: bytes, value: bytes) -> None:
        """Keep a header, but not a trailer: a proxy in front has checked only the headers."""
        if not self._in_body:
            super().on_header(name, value)

    def on_headers_complete(self) -> None:
        """Start or queue the request, unless it has to be parsed again."""
        self._unanswered = [cycle for cycle in self._unanswered if not cycle.response_complete]
        header_names = [name for name, _ in self.headers]

        # Each queued request takes memory, and RFC 9112 section 3.2 forbids a second Host header.
        if len(self._unanswered) > _MAX_PIPELINED_REQUESTS or header_names.count(b"host") > 1:
            raise ValueError("too many requests or hosts")

        # Each header also takes a colon, a space and a line end of two bytes.
        header_bytes = sum(len(name) + len(value) + 4 for name, value in self.headers)
        if len(self.url) + header_bytes > _MAX_HEADER_BYTES:
            raise ValueError("the headers are too large")

        # `_parse` feeds this request again without its offer of an upgrade, and it starts then.
        if self.parser.should_upgrade():
            return

        super().on_headers_complete()
        self._unanswered.append(self.cycle)
        self._header_bytes = 0
        self._in_body = True
        self._cancel_deadline()

    def on_body(self, body: bytes) -> None:
        """Pass on a piece of the body, whose limits are the application's."""
        self._header_bytes = 0  # `data_received` has counted these bytes as headers.
        super().on_body(body)

    def on_message_complete(self) -> None:
        """End the body, unless the request offered an upgrade and so has not been started."""
        if self._in_body:
            self._in_body = False
            super().on_message_complete()

    def connection_lost(self, exc: Exception | None) -> None:
        """Tell every unanswered request that its client has left. Uvicorn tells only the last one."""
        self._cancel_deadline()
        self._stall_check.cancel()

        for cycle in self._unanswered:
            cycle.disconnected = True
            cycle.message_event.set()

        super().connection_lost(exc)

    def _start_deadline(self) -> None:
        """Close the connection unless the next request's headers are complete in time."""
        self._deadline = self.loop.call_later(_HEADER_SECONDS, self.transport.close)

    def _cancel_deadline(self) -> None:
        """Stop the timer that would close this connection, if it runs."""
        if self._deadline is not None:
            self._deadline.cancel()
            self._deadline = None


class HttpServer(uvicorn.Server):
    """Serves one application.

    Args:
        app: the application.
        tls: serve HTTPS with this context.
        options: uvicorn's `host`, `port` or `uds` if `run` gets no socket, and its `lifespan`.

    Attributes:
        stopping: is set when the shutdown begins, so that long polls can end.
    """

    def __init__(self, app: ASGIApp, tls: ssl.SSLContext | None = None, **options: Any) -> None:
        config = uvicorn.Config(
            _guarded(app),
            http=LimitedProtocol,
            limit_concurrency=CONNECTIONS,
            timeout_keep_alive=_IDLE_SECONDS,
            timeout_graceful_shutdown=_SHUTDOWN_SECONDS,
            loop="asyncio",  # the same whether or not an extra has installed uvloop
            ws="none",
            log_config=None,  # its messages go through the same handlers as ours
            log_level="warning",
            access_log=False,
            server_header=False,
            lifespan=options.pop("lifespan", "off"),
            **options,
        )
        config.load()
        config.ssl = tls  # This must follow `load`, which would overwrite it.

        super().__init__(config)
        self.stopping = asyncio.Event()
        _raise_open_file_limit()

    async def on_tick(self, counter: int) -> bool:
        """Every few seconds, end the connections that were admitted by certificates that have changed since.

        Otherwise a client whose issuer has left the trust root could keep its connection for ever.
        """
        tls = self.config.ssl
        if isinstance(tls, FolderContext) and counter % _TICKS_BETWEEN_ADMISSIONS == 0:
            current = tls.current()
            for connection in list(self.server_state.connections):
                if connection.transport.is_closing():
                    continue

                secured = connection.transport.get_extra_info("ssl_object")
                if secured and secured.context is not current:
                    connection.shutdown()  # after its present answer; an admitted client connects again

        return await super().on_tick(counter)

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        """Take no more connections, and give the open ones a few seconds to end."""
        self.stopping.set()
        await super().shutdown(sockets)


def _raise_open_file_limit() -> None:
    """Let this process open `_MAX_OPEN_FILES` files, as far as its hard limit allows.

    Each connection takes one, and the usual soft limit of 1,024 is below `CONNECTIONS`.
    """
    soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft_limit == resource.RLIM_INFINITY or soft_limit >= _MAX_OPEN_FILES:
        return

    new_limit = _MAX_OPEN_FILES if hard_limit == resource.RLIM_INFINITY else min(_MAX_OPEN_FILES, hard_limit)
    resource.setrlimit(resource.RLIMIT_NOFILE, (new_limit, hard_limit))


class _EmbeddedServer(HttpServer):
    """A server that runs beside other work in its process."""

    @contextlib.contextmanager
    def capture_signals(self) -> Generator[None]:
        """Leave the signals to the caller, who has work to finish after the server has ended."""
        yield


@contextlib.asynccontextmanager
async def serving(
    app: ASGIApp, sock: socket.socket, stop: asyncio.Event, tls: ssl.SSLContext | None = None
) -> AsyncGenerator[None]:
    """Serve on a listening socket during the block. If the server ends by itself, `stop` is set."""
    server = _EmbeddedServer(app, tls)
    running = asyncio.create_task(server.serve([sock]))
    running.add_done_callback(lambda _: stop.set())

    try:
        yield
    finally:
        server.should_exit = True
        await running


def describe_error(error: BaseException) -> str:
    """Name an unexpected exception and its place. Its message is left out, because it may quote a request."""
    frames = traceback.walk_tb(error.__traceback__)
    places = [f"{frame.f_code.co_qualname}:{line}" for frame, line in frames]
    innermost = places[-1] if places else "?"
    return f"{type(error).__name__} at {innermost}"


def _guarded(app: ASGIApp) -> ASGIApp:
    """Wrap an application, so that an unexpected exception is logged without its message.

    The message may quote a request, such as a tenant's prompt.
    """

    async def guarded(scope: Scope, receive: Receive, send: Send) -> None:
        try:
            await app(scope, receive, send)
        except Exception as error:
            # The other kind of call is the lifespan, and uvicorn must learn that a start has failed.
            if scope["type"] != "http":
                raise
            _LOG.error("a request broke: %s", describe_error(error))  # uvicorn would log its message

    return guarded
