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

_KILL_DELAY_SECONDS: Final = 0.05
"""Seconds between the two signals: enough for the first to be the one that ends a running process."""
_NANOSECONDS_PER_SECOND: Final = 1_000_000_000
_SIGEVENT: Final = struct.Struct("=qii48x")  # value, signal, SIGEV_SIGNAL
_ITIMERSPEC: Final = struct.Struct("=16xqq")  # no interval; seconds and nanoseconds


def arm(seconds: float) -> None:
    """End this process in `seconds`, also inside a native call and while it is stopped.

    Raises:
        EngineError: no time is left.
    """
    if seconds <= 0:
        raise EngineError("the lease has ended", code="lease_ended")

    _set_timer(signal.SIGKILL, seconds + _KILL_DELAY_SECONDS)
    _set_timer(signal.SIGALRM, seconds)


def remaining() -> float:
    """Return the seconds until the timer ends this process; 0 if it is not armed."""
    timer_id = _timer_id(os.getpid(), signal.SIGALRM)
    setting = ctypes.create_string_buffer(_ITIMERSPEC.size)
    linux.call("timer_gettime", timer_id, setting)

    seconds, nanoseconds = _ITIMERSPEC.unpack(setting.raw)
    return seconds + nanoseconds / _NANOSECONDS_PER_SECOND


def _set_timer(signal_number: int, seconds: float) -> None:
    """Have the kernel send this signal in `seconds`, in place of any time that was set before."""
    nanoseconds = max(1, int(seconds * _NANOSECONDS_PER_SECOND))  # zero would disarm the timer
    setting = _ITIMERSPEC.pack(*divmod(nanoseconds, _NANOSECONDS_PER_SECOND))

    timer_id = _timer_id(os.getpid(), signal_number)
    linux.call("timer_settime", timer_id, 0, setting, None)  # without flags, the time counts from now


@functools.cache
def _timer_id(_pid: int, signal_number: int) -> int:
    """Create the timer for a signal. The cache is keyed by process, because a forked child inherits none."""
    event = _SIGEVENT.pack(0, signal_number, 0)  # no value is passed along, and SIGEV_SIGNAL is 0
    timer_id = ctypes.c_int()
    linux.call("timer_create", time.CLOCK_BOOTTIME, event, ctypes.byref(timer_id))
    return timer_id.value
