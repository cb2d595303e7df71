"""Let a running service find out whether it can do its work, and tell `mythos status`.

A service has its own user, proxy and key store, so what `mythos status` can reach says little about it.

    HOME/run/checks/NAME/problem    why the last check failed; absent if it passed
    HOME/run/checks/NAME/lock       held for as long as the service runs
"""

from __future__ import annotations

import contextlib
import fcntl
import threading
from collections.abc import Callable, Generator
from pathlib import Path
from typing import Final

from mythos._base.files import private_folder, write_atomic
from mythos.errors import MythosError
from mythos.home.layout import Home

CHECKS: Final = "run/checks"
PROBLEM: Final = "problem"
LOCK: Final = "lock"

RETRY_SECONDS: Final = 1.0
_PAUSE_SECONDS: Final = 5.0


@contextlib.contextmanager
def checking_itself(home: Home, name: str, check: Callable[[], object]) -> Generator[None]:
    """Call `check` every few seconds during the block, and keep the error that it raises for `status`."""
    folder = home.path.absolute() / CHECKS / name
    stop = threading.Event()

    def run() -> None:
        while not stop.is_set():
            problem = _problem_of(check)
            _keep(folder / PROBLEM, problem)
            stop.wait(RETRY_SECONDS if problem else _PAUSE_SECONDS)

    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):  # a full disk must not keep a service from starting
            for part in (folder.parents[1], folder.parent, folder):
                private_folder(part)
            (folder / PROBLEM).unlink(missing_ok=True)
            fcntl.flock(stack.enter_context((folder / LOCK).open("ab")), fcntl.LOCK_SH)

        # It is a daemon thread, because a peer that never answers must not hold up the service's end.
        threading.Thread(target=run, name="self check", daemon=True).start()
        stack.callback(stop.set)
        yield


def _problem_of(check: Callable[[], object]) -> str:
    try:
        check()
    except (MythosError, OSError) as error:
        return str(error)

    return ""


def _keep(path: Path, problem: str) -> None:
    with contextlib.suppress(OSError):  # `status` warns of a full disk itself
        if problem:
            write_atomic(path, problem.encode(), mode=0o600, durable=False)
        else:
            path.unlink(missing_ok=True)
