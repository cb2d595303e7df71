"""The engine's end of its socket to the API server (the *front*), over which the two exchange frames."""

from __future__ import annotations

import socket
import struct
import threading
import time
from collections.abc import Callable
from typing import Final

from mythos.engines.frames import FRESH, Decoder, Frame, encode

_READ_BYTES: Final = 256 << 10
_SECONDS_BETWEEN_REPORTS: Final = 0.25
_TIMEVAL: Final = struct.Struct("@ll")  # seconds and microseconds


class Channel:
    """The engine's connection to the front. Many threads write to it, and one reads."""

    def __init__(self, sock: socket.socket) -> None:
        self._sock = sock
        self._decoder = Decoder()
        self._send_lock = threading.Lock()
        self._unread_frames: list[Frame] = []

    def send(self, frame: Frame, *, fresh: bool = False) -> None:
        """Send a frame to the front; `fresh` marks the first frame for a new front.

        A killed front may have read half a frame, so its successor discards everything before that mark.
        """
        data = encode(frame)
        if fresh:
            data = FRESH + data

        with self._send_lock:
            self._sock.sendall(data)

    def progress(self, stage: str) -> Callable[[int, int], None]:
        """Make a callback that tells the front how far a stage of loading has come, a few times a second."""
        next_report_at = 0.0

        def report(done: int, total: int) -> None:
            nonlocal next_report_at
            if time.monotonic() >= next_report_at:
                next_report_at = time.monotonic() + _SECONDS_BETWEEN_REPORTS
                self.send({"kind": "loading", "stage": stage, "done": done, "total": total})

        return report

    def expect(self, seconds: float) -> None:
        """Treat the front as gone once it has been silent for this long. Zero means no limit.

        `receive` then returns None and the engine exits, so that it does not hold weights that no front uses.
        """
        microseconds = int(seconds % 1 * 1e6)
        timeout = _TIMEVAL.pack(int(seconds), microseconds)
        self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeout)

    def receive(self) -> Frame | None:
        """Wait for the next frame. Return None if the front has closed its end, or was silent too long."""
        while not self._unread_frames:
            try:
                data = self._sock.recv(_READ_BYTES)
            except BlockingIOError:  # the timeout that `expect` set has passed
                return None
            if not data:
                return None

            self._unread_frames = self._decoder.feed(data)

        return self._unread_frames.pop(0)
