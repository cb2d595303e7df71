"""Sends an answer's headers and bytes to the client, with one timer for slow clients and stalled engines."""

from __future__ import annotations

import asyncio
import json
import math
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any, Final

import msgspec
from starlette.types import Message, Receive, Send

from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.openai_replies import Event
from mythos.hub.storage.responses import ResponseRecord

KEEP_ALIVE: Final = 10.0
"""Seconds of silence after which a stream pings. The margin keeps a busy hub within the documented 15."""

LEFT_OUT: Final = "x-mythos-left-out"
CLIENT_LEFT: Final = Problem(499, "The client left.", "client_left")
CLIENT_SLOW: Final = Problem(499, "The client does not read.", "client_slow")
TOO_LONG: Final = Problem(504, "The answer took too long.", "time_limit", kind="service_unavailable")
STALLED: Final = Problem(504, "The model stopped answering.", "time_limit", kind="service_unavailable")

RESERVE: Final = "mythos.reserve"
"""The key in the ASGI scope of a coroutine function that counts messages against the egress limit before they
are sent, or raises `ApiError`. Sending them afterwards is never refused."""

Header = tuple[bytes, bytes]

_JSON: Final = (b"content-type", b"application/json")
_EVENTS: Final = (b"content-type", b"text/event-stream; charset=utf-8")
_NO_STORE: Final = (b"cache-control", b"no-store")
_UNBUFFERED: Final = (b"x-accel-buffering", b"no")  # or nginx holds the events back
_NOT_RUNNING: Final = frozenset({"starting", "stopping", "stopped"})
_LINE_BREAKS: Final = "\x85\u2028\u2029"
"""JSON allows these in a string, but clients that use Python's `splitlines` end an event's line at them."""


class ResponseSender:
    """Sends one response. `patience` is the seconds for which the client may leave a piece unread."""

    _cut: Callable[[Problem], object]

    def __init__(self, send: Send, patience: float) -> None:
        self._send = send
        self._patience = patience
        self._loop = asyncio.get_running_loop()
        self.headers: list[Header] = []
        self.started = False
        self._deadline = self._last = 0.0
        self._stalls_at = math.inf
        self._writing = False
        self._ping: Callable[[], list[Event]] | None = None
        self._pinging: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._listening: asyncio.Task[None] | None = None
        self._record: ResponseRecord | None = None
        self._keep_alives: Collection[str] = ()

    def record_in(self, record: ResponseRecord, keep_alives: Collection[str]) -> None:
        """Add every event to `record` once it is sent, except comments and the events in `keep_alives`."""
        self._record = record
        self._keep_alives = keep_alives

    def watch(self, seconds: float, receive: Receive, cut: Callable[[Problem], object]) -> None:
        """Call `cut` after `seconds`, or when the client disconnects or stops reading.

        All writes share the timer: one for each token would be costly.
        """
        self._cut = cut
        self._last = self._loop.time()
        self._deadline = self._last + seconds
        self._timer = self._loop.call_later(min(seconds, self._patience, KEEP_ALIVE), self._check_timers)
        self._listening = asyncio.create_task(self._listen(receive))

    async def _listen(self, receive: Receive) -> None:
        while (await receive())["type"] != "http.disconnect":
            continue
        self._cut(CLIENT_LEFT)

    def keep_alive(self, ping: Callable[[], list[Event]]) -> None:
        """Send the events of `ping` during every long silence. They begin the stream if it has not begun."""
        self._ping = ping
        self._last = self._loop.time()

    def expect_frame(self, seconds: float) -> None:
        """Cut the answer if no frame comes in `seconds`. Pings keep the client's own timeout from firing."""
        self._stalls_at = self._loop.time() + seconds
        if self._timer is not None and self._stalls_at < self._timer.when():
            self._timer.cancel()
            self._timer = self._loop.call_at(self._stalls_at, self._check_timers)

    def stop_watching(self) -> None:
        """Stop the timer and its pings."""
        for watching in (self._timer, self._pinging, self._listening):
            if watching is not None:
                watching.cancel()
        self._listening = None  # once cancelled, it would form a reference cycle with this object

    def _check_timers(self) -> None:
        now = self._loop.time()
        if now >= self._deadline:
            self._cut(TOO_LONG)
            return
        if self._writing and now >= self._last + self._patience:
            self._cut(CLIENT_SLOW)
            return
        if now >= self._stalls_at:
            self._cut(STALLED)
            return
        if self._ping is not None and not (self._writing or self._pinging) and now >= self._last + KEEP_ALIVE:
            self._last = now
            self._pinging = asyncio.create_task(self._send_ping(self._ping()))
        waits = (self._last + wait - now for wait in (self._patience, KEEP_ALIVE))
        end = min(self._deadline, self._stalls_at)
        due = min(end - now, self._patience, KEEP_ALIVE, *(wait for wait in waits if wait > 0))
        self._timer = self._loop.call_later(max(due, 0.001), self._check_timers)

    async def _send_ping(self, events: list[Event]) -> None:
        data = encode(events)
        try:
            await self._write(data, is_recorded=data[:1] != b":" and data.decode() not in self._keep_alives)
        except ApiError as error:  # the egress limit is reached
            self._cut(error.problem)
        finally:
            self._pinging = None

    async def stream(self, events: Sequence[Event] = ()) -> None:
        """Send events in one write; with none, only begin the stream."""
        if self._pinging is not None:
            await asyncio.wait([self._pinging])
        if events or not self.started:
            await self._write(encode(events))

    async def finish_pings(self) -> None:
        """Send no further ping, and wait for one that is on its way."""
        self._ping = None
        if self._pinging is not None:
            await asyncio.wait([self._pinging])

    def cancel_pings(self) -> None:
        """Send no further ping, not even one that waits for the client to read."""
        self._ping = None
        if self._pinging is not None:
            self._pinging.cancel()

    async def _write(self, data: bytes, *, is_recorded: bool = True) -> None:
        self._writing = True
        self._last = self._loop.time()
        try:
            if not self.started:
                await self._start(self._head(200, _EVENTS, _UNBUFFERED))
            if data:
                await self._send({"type": "http.response.body", "body": data, "more_body": True})
                if is_recorded and self._record is not None:
                    self._record.add(data)
        finally:
            self._writing = False

    def last_events(self, data: bytes) -> list[Message]:
        """Return the messages that end a stream with these events."""
        head = [] if self.started else [self._head(200, _EVENTS, _UNBUFFERED)]
        return [*head, _last_message(data)]

    def document(self, status: int, data: bytes, *more: Header) -> list[Message]:
        """Return the messages of a response that is one JSON document."""
        return [self._head(status, _JSON, (b"content-length", b"%d" % len(data)), *more), _last_message(data)]

    async def end(self, messages: Sequence[Message]) -> None:
        """Send the messages of `last_events` or `document`."""
        *heads, last = messages
        for head in heads:
            await self._start(head)

        try:
            async with asyncio.timeout(self._patience):
                await self._send(last)
        except TimeoutError:
            raise ApiError(CLIENT_SLOW) from None

    async def refuse(self, problem: Problem, write: Callable[[Problem], dict[str, Any]]) -> None:
        """Send a refusal in the place of an answer."""
        headers: list[Header] = [] if problem.retry is None else [(b"retry-after", b"%d" % problem.retry)]
        if problem.status == 401:
            headers.append((b"www-authenticate", b"Bearer"))
        if problem.status == 501:  # the official clients would otherwise ask twice more
            headers.append((b"x-should-retry", b"false"))
        if problem.code in _NOT_RUNNING:  # another replica can answer at once
            headers.append((b"x-should-retry", b"true"))
        await self.end(self.document(problem.status, json.dumps(write(problem)).encode(), *headers))

    def _head(self, status: int, *own: Header) -> Message:
        return {"type": "http.response.start", "status": status, "headers": [*own, _NO_STORE, *self.headers]}

    async def _start(self, head: Message) -> None:
        await self._send(head)
        self.started = True


def _last_message(data: bytes) -> Message:
    return {"type": "http.response.body", "body": data, "more_body": False}


def left_out_header(names: Iterable[str]) -> list[Header]:
    """Name the fields of a request that did not reach the model, if there are any."""
    return [(LEFT_OUT.encode(), listed.encode())] if (listed := ", ".join(sorted(names))) else []


def encode(events: Sequence[Event]) -> bytes:
    """Write server-sent events."""
    written = ""
    for name, payload in events:
        data = payload if isinstance(payload, str) else msgspec.json.encode(payload).decode()
        if not name:
            written += f"data: {data}\n\n"
        else:
            written += f": {data}\n\n" if name == ":" else f"event: {name}\ndata: {data}\n\n"
    if not written.isascii():
        for character in _LINE_BREAKS:
            written = written.replace(character, f"\\u{ord(character):04x}")
    return written.encode()
