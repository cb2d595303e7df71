"""A clock for signing timestamps that rejects sudden jumps forward.

A cosigned time cannot be withdrawn: readers take it as the present, and the witness refuses every earlier
time. So if the wall clock advances further than the kernel's boot clock, the witness signs nothing. An
operator confirms the new time by restarting the witness. At startup the witness can only compare the clock
with the last time it signed, and it prints how long ago that was.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Final

from mythos.errors import ClockError
from mythos.units import Instant

LEAP: Final = 300.0
"""The largest jump forward that is accepted, in seconds, as when the clock is synchronised.

The verifier accepts a timestamp just as far ahead (`mythos.evidence.verify_common.MAX_SECONDS_AHEAD`).
"""


def _seconds_since_boot() -> float:
    """Read the kernel's boot clock, which cannot be set and keeps counting during a suspend."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def span(seconds: float) -> str:
    """Format a duration in at most two units, such as `3 days 4 hours` or `5 minutes`."""
    total_minutes = round(abs(seconds) / 60)
    hours, minutes = divmod(total_minutes, 60)
    days, hours = divmod(hours, 24)

    if days:
        return f"{_quantity(days, 'day')} {_quantity(hours, 'hour')}"
    if hours:
        return f"{_quantity(hours, 'hour')} {_quantity(minutes, 'minute')}"
    return _quantity(minutes, "minute")


def _quantity(count: int, unit: str) -> str:
    """Write a count with its unit in the singular or the plural."""
    return f"{count} {unit}" if count == 1 else f"{count} {unit}s"


class SteadyClock:
    """A wall clock, in POSIX seconds, that raises an error if it jumps forward.

    A witness signs with it. A cosigned time cannot be withdrawn, and readers take it as the present.

    Args:
        since: the last time signed before startup. Jumps are not checked until the clock has reached it.
        wall: the wall clock.
        boot: seconds since boot, including suspend.
    """

    def __init__(
        self,
        since: float,
        *,
        wall: Callable[[], float] = time.time,
        boot: Callable[[], float] = _seconds_since_boot,
    ) -> None:
        self._since = since
        self._wall = wall
        self._boot = boot
        self._lock = threading.Lock()

        # What the wall clock and the boot clock showed at the last reading that was accepted.
        self._accepted: tuple[float, float] | None = None

    def __call__(self) -> float:
        """Return the current time.

        Raises:
            ClockError: the wall clock jumped ahead since the last accepted reading.
        """
        with self._lock:
            wall = self._wall()
            boot = self._boot()

            # A clock that starts behind the last signed time is wrong, so its correction must pass.
            if self._accepted is None:
                if wall >= self._since:
                    self._accepted = (wall, boot)
                return wall

            # Nobody can set the boot clock, so it tells how much time has really passed.
            accepted_wall, accepted_boot = self._accepted
            expected = accepted_wall + boot - accepted_boot
            if wall - expected > LEAP:
                raise ClockError(
                    f"the clock leapt ahead by {span(wall - expected)}",
                    expected=f"about {_format_time(expected)}",
                    found=_format_time(wall),
                    advice="Set the clock; if the new time is right, start the witness again.",
                )

            self._accepted = (wall, boot)
            return wall


def _format_time(seconds: float) -> str:
    """Write a POSIX time in UTC, to the second."""
    return str(Instant(0).plus(int(seconds)))
