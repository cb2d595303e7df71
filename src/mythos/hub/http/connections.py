"""The front's HTTP connections: uvicorn's fast parser, with the limits that it does not set itself."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

import httptools
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle

_HEADERS: Final = 10.0
"""Seconds from a connection, or from the first byte of a later request, until its headers are there."""

_HEADER_BYTES: Final = 64 << 10
_PIPELINED: Final = 32


class Connection(HttpToolsProtocol):
    """Limits the time and size of headers and the number of pipelined requests, and ignores `Upgrade`."""

    _late: asyncio.TimerHandle | None = None
    _unparsed = 0
    _cycles: Sequence[RequestResponseCycle] = ()

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Begin to wait for the first request."""
        super().connection_made(transport)
        self._expect_headers()

    def data_received(self, data: bytes) -> None:
        """Parse bytes, and start the requests that they complete."""
        self._unset_keepalive_if_required()
        self._unparsed += len(data)
        try:
            self._parse(data)
        except httptools.HttpParserError:
            self._refuse("Invalid HTTP request received.")
            return
        if self._unparsed > _HEADER_BYTES:
            self._refuse("The request's headers are too large.")
        elif self._late is None and not self._unanswered():
            self._expect_headers()

    def _parse(self, data: bytes) -> None:
        """Java and `curl --http2` offer an upgrade, and the parser then skips the body: read those again."""
        while True:
            try:
                self.parser.feed_data(data)
                return
            except httptools.HttpParserUpgrade as upgrade:
                headers = [header for header in self.headers if header[0] != b"upgrade"]
                if headers == self.headers:
                    raise httptools.HttpParserError("a tunnel was asked for") from upgrade
                version = self.parser.get_http_version().encode()
                lines = [b"%s %s HTTP/%s" % (self.parser.get_method(), self.url, version)]
                lines += [b"%s: %s" % header for header in headers]
                data = b"\r\n".join([*lines, b"", data[upgrade.args[0] :]])
                self.parser = httptools.HttpRequestParser(self)

    def on_headers_complete(self) -> None:
        """Start or queue a request. The parser turns an exception into its own error."""
        hosts = [name for name, _ in self.headers].count(b"host")
        if hosts > 1 or len(self.pipeline) >= _PIPELINED:
            raise ValueError("unsupported request")
        if self.parser.should_upgrade():
            return
        super().on_headers_complete()
        self.headers = []  # trailers must not join the request's headers
        self._cycles, self._unparsed = [*self._unanswered(), self.cycle], 0
        self._stop_waiting()

    def on_body(self, body: bytes) -> None:
        """Pass on a piece of the body, which has a limit of its own."""
        self._unparsed = 0
        super().on_body(body)

    def on_message_complete(self) -> None:
        """End the body, unless the request is to be read again."""
        if not self.parser.should_upgrade():
            super().on_message_complete()

    def connection_lost(self, exc: Exception | None) -> None:
        """Tell every unanswered request; uvicorn tells only the last."""
        self._stop_waiting()
        for cycle in self._unanswered():
            cycle.disconnected = True
            cycle.message_event.set()
        super().connection_lost(exc)

    def _unanswered(self) -> list[RequestResponseCycle]:
        return [cycle for cycle in self._cycles if not cycle.response_complete]

    def _refuse(self, message: str) -> None:
        if any(cycle.response_started for cycle in self._unanswered()):
            self.transport.close()
        else:
            self.send_400_response(message)

    def _expect_headers(self) -> None:
        self._late = self.loop.call_later(_HEADERS, self.transport.close)

    def _stop_waiting(self) -> None:
        if self._late is not None:
            self._late.cancel()
            self._late = None
