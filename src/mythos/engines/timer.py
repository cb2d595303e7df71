"""The kernel timers that end an engine with its lease, whatever it is doing then.

Both count CLOCK_BOOTTIME, which runs on while the machine is suspended. SIGALRM ends a running process, and
its exit status tells the front why. It stays pending in a stopped one (signal(7)), so SIGKILL follows.
"""

from __future__ import annotations

import ctypes
import functools
import os
import signal
import struct
import time
from typing import Final

from mythos._base import linux
from mythos.errors import EngineError

_KILL_AFTER: Final = 0.05
"""Seconds between the two signals: enough for the first to be the one that ends a running process."""
_NANOS: Final = 1_000_000_000
_SIGEVENT: Final = struct.Struct("=qii48x")  # value, signal, SIGEV_SIGNAL
_ITIMERSPEC: Final = struct.Struct("=16xqq")  # no interval; seconds and nanoseconds


def arm(seconds: float) -> None:
    """End this process in `seconds`, also inside a native call and while it is stopped.

    Raises:
        EngineError: no time is left.
    """
    if seconds <= 0:
        raise EngineError("the lease has ended", code="lease_ended")
    for number, delay in ((signal.SIGKILL, _KILL_AFTER), (signal.SIGALRM, 0)):
        nanos = max(1, int((seconds + delay) * _NANOS))  # zero would disarm it
        linux.call(
            "timer_settime", _timer(os.getpid(), number), 0, _ITIMERSPEC.pack(*divmod(nanos, _NANOS)), None
        )


def remaining() -> float:
    """Return the seconds until the timer ends this process; 0 if it is not armed."""
    state = ctypes.create_string_buffer(_ITIMERSPEC.size)
    linux.call("timer_gettime", _timer(os.getpid(), signal.SIGALRM), state)
    seconds, nanos = _ITIMERSPEC.unpack(state.raw)
    return seconds + nanos / _NANOS


@functools.cache
def _timer(_pid: int, number: int) -> int:
    """Create the timer for a signal, once in each process: a forked child inherits none."""
    timer = ctypes.c_int()
    linux.call("timer_create", time.CLOCK_BOOTTIME, _SIGEVENT.pack(0, number, 0), ctypes.byref(timer))
    return timer.value
