"""The raw disk that a pod's host provides. Nothing that is read from it can be believed as it is."""

from __future__ import annotations

import contextlib
import errno
import os
from collections.abc import Generator
from pathlib import Path
from typing import NoReturn

from mythos.errors import CustodyError, HubError, MythosError


class Disk:
    """An open disk. After its first failure it refuses all further use.

    A failed write cannot be repeated safely, because Linux then drops the data and lets the next `fsync`
    succeed. A host that could make single reads fail could also choose which changes the hub records.
    """

    def __init__(self, path: Path) -> None:
        self.failure: MythosError | None = None
        with self._using():
            self._descriptor = os.open(path, os.O_RDWR)
            self.size = os.lseek(self._descriptor, 0, os.SEEK_END)
        self.sync()  # what a killed process has written must be durable before anything builds on it

    def read(self, offset: int, length: int) -> bytes:
        """Return `length` bytes. Those beyond the disk's end are zeros."""
        with self._using():
            return os.pread(self._descriptor, length, offset).ljust(length, b"\0")

    def write(self, offset: int, data: bytes) -> None:
        """Write bytes. Until `sync` returns, a crash can lose any of their sectors."""
        with self._using():
            if os.pwrite(self._descriptor, data, offset) != len(data):
                raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def sync(self) -> None:
        """Wait until everything that was written is durable."""
        with self._using():
            os.fdatasync(self._descriptor)

    def refuse(self, reason: str) -> NoReturn:
        """Raise `state_damaged`, now and at every later use."""
        self.failure = CustodyError(
            reason,
            advice="Give the pod an undamaged copy of its newest disk.",
            code="state_damaged",
        )
        raise self.failure

    def close(self) -> None:
        """Close the disk without waiting for its writes."""
        os.close(self._descriptor)

    @contextlib.contextmanager
    def _using(self) -> Generator[None]:
        if self.failure:
            raise self.failure

        try:
            yield
        except OSError as error:
            self.failure = HubError(
                "the state cannot be written or read",
                found=str(error),
                advice="Repair the volume or the storage behind it, and start the pod again.",
                code="disk_full" if error.errno in {errno.ENOSPC, errno.EDQUOT} else "database_failed",
            )
            raise self.failure from error
