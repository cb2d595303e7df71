"""Let a service find out why it cannot do its work, and tell `mythos status`.

A service has its own user, proxy and key store, so what `mythos status` can reach says little about it.

    HOME/run/checks/NAME/lock               held for as long as the service runs
    HOME/run/checks/NAME/release-VERSION    held likewise, by a service of that release
    HOME/run/checks/NAME/CAUSE              why the last check for that cause failed; absent if it passed
    HOME/run/checks/NAME/exit               the error that ended the service
"""

from __future__ import annotations

import contextlib
import enum
import errno
import fcntl
import os
import shutil
import sqlite3
import tempfile
import threading
from collections.abc import Callable, Generator
from pathlib import Path
from typing import Final

from mythos import __version__
from mythos._base.files import lock, private_folder, write_atomic
from mythos.errors import HomeError, MachineError, MythosError
from mythos.home.paths import HomePaths

CHECKS: Final = "run/checks"
LOCK: Final = "lock"
RELEASE_PREFIX: Final = "release-"
EXIT: Final = "exit"

RETRY_SECONDS: Final = 1.0
_PAUSE_SECONDS: Final = 5.0

_MIN_FREE_BYTES: Final = 256 << 10
"""With less, a probe of one byte may still fit, and a database's next transaction does not."""

MOUNT_ADVICE: Final = "Mount its disk, and see that the service's user may write there."


class Cause(enum.StrEnum):
    """What a service checks. A value is the name of the file that holds the failure."""

    SETTINGS = "problem"
    REPLICA = "replica"
    CLOCK = "clock"


class SelfChecks:
    """The checks of one running service."""

    def __init__(self, home: HomePaths, folder: Path, stop: threading.Event) -> None:
        self._home = home
        self._folder = folder
        self._stop = stop

    def watch(self, cause: Cause, check: Callable[[], object]) -> None:
        """Call `check` every few seconds, and keep the error that it raises, with its advice."""
        # It is a daemon thread, because a peer that never answers must not hold up the service's end.
        threading.Thread(target=self._repeat, args=(cause, check), name="self check", daemon=True).start()

    def watch_settings(self, address: str, check: Callable[[], object]) -> None:
        """Watch a service's key store and its way to the log. One on a socket serves this home alone."""
        if not address.startswith("unix:"):
            self.watch(Cause.SETTINGS, check)

    def _repeat(self, cause: Cause, check: Callable[[], object]) -> None:
        while not self._stop.is_set():
            problem = ""
            try:
                require_home(self._home)  # A check would make a new one on the empty mount point.
                check()
            except (MythosError, OSError) as error:
                problem = str(error)

            _keep(self._folder / cause, problem)
            self._stop.wait(RETRY_SECONDS if problem else _PAUSE_SECONDS)


@contextlib.contextmanager
def checking_itself(home: HomePaths, name: str) -> Generator[SelfChecks]:
    """Record the release of the service that the block starts and runs, its checks, and why it ends.

    Raises:
        MachineError: the home's disk is missing or takes no writes. That can pass, so a unit starts again.
    """
    require_home(home)
    folder = home.path.absolute() / CHECKS / name
    stop = threading.Event()

    try:
        with _blaming_the_disk(home), _marked_as_running(folder):
            yield SelfChecks(home, folder, stop)
    except (MythosError, OSError) as error:
        if _is_vacant(folder):  # A second copy that was refused says nothing about the first.
            _keep(folder / EXIT, str(error))
        raise
    finally:
        stop.set()


def hub_service_name(party: str, hub: str | None = None) -> str:
    """Return the name under which a hub or a front checks itself."""
    if hub:
        return f"hub-{party}-{hub}"
    return "hub" if party == "host" else f"hub-{party}"


def disk_error(folder: Path, title: str) -> MachineError | None:
    """Try to write into a folder. If that fails, return the cause with its advice."""
    try:
        with tempfile.TemporaryFile(dir=folder, buffering=0) as probe:
            probe.write(b"\0")

        usage = shutil.disk_usage(folder)
        if usage.total and usage.free < _MIN_FREE_BYTES:  # Some file systems state no size.
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
    except OSError as error:
        return unwritable(folder, title, error)

    return None


def unwritable(folder: Path, title: str, error: OSError) -> MachineError:
    """Explain a failed write into a folder, which a sentence calls `title`."""
    message = f"{title} {folder} cannot be written ({error.strerror})"
    if error.errno in {errno.ENOSPC, errno.EDQUOT}:
        return MachineError(message, advice="Free space on its disk, which is full.", code="disk_full")

    is_faulty = error.errno in {errno.EROFS, errno.EIO}
    advice = "Check its disk for errors, and mount it writable." if is_faulty else MOUNT_ADVICE
    return MachineError(message, advice=advice, code="disk_failing")


def require_home(home: HomePaths) -> None:
    """Raise `MachineError` if a home is missing or empty, as it is while its disk is not mounted."""
    if not home.path.is_dir() or not any(home.path.iterdir()):
        raise MachineError(
            f"there is no Mythos home at {home.path}",
            advice="If it is on a disk of its own, mount that. Otherwise check the path.",
            code="disk_failing",
        )


def disk_cause(home: HomePaths, error: Exception) -> MachineError | None:
    """Return the failure of the home's disk, if that can explain an error."""
    if isinstance(error, MythosError):
        is_about_a_file = error.code == "home" or isinstance(error.__cause__, sqlite3.OperationalError)
        if not is_about_a_file:
            return None  # It stays final. A token, for example, locks itself if a wrong PIN is tried again.

    return disk_error(home.path, "the data directory")


@contextlib.contextmanager
def _blaming_the_disk(home: HomePaths) -> Generator[None]:
    """Replace the many errors with which a folder or a database reports a disk that takes no writes."""
    try:
        yield
    except Exception as error:
        if cause := disk_cause(home, error):
            raise cause from error
        raise


@contextlib.contextmanager
def _marked_as_running(folder: Path) -> Generator[None]:
    """Hold the locks, which the kernel frees even after a kill. Their files take no space."""
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError, HomeError):  # A full disk must not keep a service from starting.
            for part in (folder.parents[1], folder.parent, folder):
                private_folder(part)

            if _is_vacant(folder):
                for outdated in set(folder.iterdir()) - {folder / LOCK}:
                    outdated.unlink(missing_ok=True)

            for name in (LOCK, RELEASE_PREFIX + __version__):
                fcntl.flock(stack.enter_context((folder / name).open("ab")), fcntl.LOCK_SH)

        yield


def _is_vacant(folder: Path) -> bool:
    """Tell whether no service runs under this folder's name."""
    try:
        os.close(lock(folder / LOCK))
    except OSError:
        return False
    return True


def _keep(path: Path, problem: str) -> None:
    with contextlib.suppress(OSError):  # `status` examines the home's disk itself.
        if problem:
            write_atomic(path, problem.encode(errors="replace"), mode=0o600, durable=False)
        else:
            path.unlink(missing_ok=True)
