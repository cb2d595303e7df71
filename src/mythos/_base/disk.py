"""Prepare the place of a result: enough room on its disk, and no other command that writes there."""

from __future__ import annotations

import contextlib
import errno
import fcntl
import logging
import os
import shutil
import threading
from collections.abc import Generator
from pathlib import Path
from typing import Final

from mythos.errors import MachineError
from mythos.units import Bytes

_LOCK_SUFFIX: Final = ".mythos-lock"
"""Ends the name of the file that lies beside a result while a command writes that."""

_LOG: Final = logging.getLogger(__name__)
_NO_LOCKS: Final = frozenset({errno.EBADF, errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP})
"""How a file system says that it cannot lock this kind of file."""

_held: Final = set[tuple[int, Path]]()
"""Each thread that is inside `sole_writer`, with its place."""


def require_room(path: Path, needed: int, purpose: str) -> None:
    """Raise `MachineError` unless `needed` bytes are free at `path`, which need not exist yet."""
    path = path.absolute()
    existing = next(place for place in (path, *path.parents) if place.exists())
    free = shutil.disk_usage(existing).free
    if free < needed:
        raise MachineError(
            f"the disk of {existing} has too little room for {purpose}",
            expected=f"{Bytes(needed).human} free",
            found=Bytes(free).human,
            advice="Free some space, or choose a folder on another disk.",
        )


@contextlib.contextmanager
def sole_writer(out: Path) -> Generator[None]:
    """Wait until no other command writes the file or folder `out`, and keep the others out meanwhile.

    `out` need not exist, and may be replaced by a rename. Whatever the caller has learnt about it before may
    have changed by the time the block begins. A thread may nest these blocks.
    """
    place = out.resolve()
    holder = (threading.get_ident(), place)
    if holder in _held:
        yield
        return

    with contextlib.ExitStack() as locks:
        place.parent.mkdir(parents=True, exist_ok=True)
        if os.access(place.parent, os.W_OK):
            locks.enter_context(_lock_beside(place))

        # A mounted volume has another parent in each container, so only the folder itself is shared.
        if place.is_dir():
            descriptor = os.open(place, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
            locks.callback(os.close, descriptor)
            _wait_for_lock(descriptor, place)

        _held.add(holder)
        locks.callback(_held.remove, holder)
        yield


@contextlib.contextmanager
def _lock_beside(place: Path) -> Generator[None]:
    """Lock a file beside `place`, and remove it afterwards. One that a killed command left is used again."""
    path = place.parent / f".{place.name[:60]}{_LOCK_SUFFIX}"
    descriptor = _open_locked(path, place)
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            path.unlink()
        os.close(descriptor)


def _open_locked(path: Path, place: Path) -> int:
    while True:
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC | os.O_NOFOLLOW, 0o666)
        try:
            _wait_for_lock(descriptor, place)

            # The last holder removes the file, and a lock on a removed file keeps nobody out.
            with contextlib.suppress(FileNotFoundError):
                if os.path.samestat(os.fstat(descriptor), path.stat()):
                    return descriptor
        except BaseException:
            os.close(descriptor)
            raise
        os.close(descriptor)


def _wait_for_lock(descriptor: int, place: Path) -> None:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        _LOG.warning("another command is writing %s, so this one waits until that has ended", place)
        fcntl.flock(descriptor, fcntl.LOCK_EX)
    except OSError as error:
        if error.errno not in _NO_LOCKS:
            raise
        _LOG.warning("the file system of %s has no locks, so let no other command write there", place)
