"""Background work that is repeated until its task is cancelled, and that outlives expected failures.

For example: `await repeat(copy, 1.0, FailureLog(log, "the copy is not written", sqlite3.Error))`.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Awaitable, Callable


class FailureLog:
    """A reusable context that suppresses the given errors and logs them as "MESSAGE: ERROR".

    An error is logged once. It is logged again only after a success or a different error, so that work which
    is retried every second does not fill the log.
    """

    def __init__(
        self, log: logging.Logger, message: str, *errors: type[Exception], level: int = logging.WARNING
    ) -> None:
        self._log = log
        self._message = message
        self._errors = errors
        self._level = level
        self._last_error: str | None = None

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        if not isinstance(error, self._errors):
            self._last_error = None
            return False

        if str(error) != self._last_error:
            self._log.log(self._level, "%s: %s", self._message, error)
        self._last_error = str(error)
        return True


async def repeat(
    work: Callable[[], Awaitable[object]],
    seconds: float,
    failures: FailureLog | None = None,
    *,
    wait_first: bool = False,
) -> None:
    """Call `work` again and again, with a pause of `seconds` between the calls.

    An error that `failures` does not name ends the repetition and is raised.
    """
    if wait_first:
        await asyncio.sleep(seconds)

    while True:
        with failures or contextlib.nullcontext():
            await work()
        await asyncio.sleep(seconds)
