"""The times at which a lease's signals are due, with a stand-in for the kernel's timers."""

import signal
import struct
import sys
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mythos.engines import timer
from mythos.errors import EngineError


@pytest.mark.parametrize(
    ("seconds", "alarm", "kill"),
    [(2.5, (2, 500_000_000), (2, 550_000_000)), (1e-12, (0, 1), (0, 50_000_000))],
)
def test_the_alarm_comes_at_the_leases_end_and_the_kill_just_after(monkeypatch, seconds, alarm, kill):
    settings = {}

    def call(name, timer_id, *arguments):
        if name == "timer_settime":
            settings[timer_id] = arguments[1]
        else:
            arguments[0].raw = settings[timer_id]

    monkeypatch.setattr(timer, "linux", SimpleNamespace(call=call))
    monkeypatch.setattr(timer, "_timer_id", lambda _pid, number: number)  # its cache would outlast the test

    timer.arm(seconds)
    with pytest.raises(EngineError, match="lease has ended"):
        timer.arm(0)

    assert struct.unpack("=4q", settings[signal.SIGALRM]) == (0, 0, *alarm)
    assert struct.unpack("=4q", settings[signal.SIGKILL]) == (0, 0, *kill)
    assert timer.remaining() == pytest.approx(seconds, abs=1e-6)


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
def test_a_leases_timers_count_the_time_in_which_the_machine_is_suspended(monkeypatch):
    monkeypatch.setattr(timer, "linux", kernel := Mock())
    monkeypatch.setattr(timer, "_timer_id", timer._timer_id.__wrapped__)  # its cache would outlast the test
    timer.arm(1)

    clocks = [call.args[1] for call in kernel.call.mock_calls if call.args[0] == "timer_create"]
    assert clocks == [time.CLOCK_BOOTTIME] * 2
