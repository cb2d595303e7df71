"""Run `mythos`, and the commands that it starts, with a shifted wall clock.

    python -m mythos.drills.later 172800 up --home H      # two days ahead

The machine's own clock is never touched, nor is the kernel's boot clock, by which engines end their leases.
"""

from __future__ import annotations

import runpy
import sys
import time
from typing import Any

from mythos.units import Instant


def shift_clock(seconds: float) -> None:
    """Shift `time.time` and `Instant.now` in this process."""
    real_time = time.time
    now = Instant.now
    patches: Any = {
        time: ("time", lambda: real_time() + seconds),
        Instant: ("now", lambda: now().plus(seconds)),
    }
    for owner, (name, clock) in patches.items():
        setattr(owner, name, clock)


def main() -> None:
    """Run `mythos ARGV` with the clock shifted by the first argument, in seconds."""
    seconds = sys.argv.pop(1)
    shift_clock(float(seconds))  # before importing modules that keep a reference to the clock
    from mythos.home import supervisor as processes

    def command_line(argv: Any) -> list[str]:
        return [sys.executable, "-m", "mythos.drills.later", seconds, *argv]

    processes.command_line = command_line
    runpy.run_module("mythos", run_name="__main__")


if __name__ == "__main__":
    main()
