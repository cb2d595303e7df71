"""Remember how a data directory's last backup went, so that `mythos status` and the metrics can warn."""

from __future__ import annotations

import contextlib
import json
import shlex
from collections.abc import Generator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import write_atomic
from mythos.errors import MythosError
from mythos.home.paths import HomePaths
from mythos.units import Instant

LAST_BACKUP: Final = "last-backup.json"

OVERDUE_SECONDS: Final = 2 * 86_400
"""After this time a nightly backup has certainly been missed. The shipped alert rule has the same time."""


@dataclass(frozen=True, slots=True)
class LastBackup:
    """The last attempt at a backup.

    Attributes:
        at: when it ended.
        command: what repeats it.
        failure: why it failed; empty if it succeeded.
    """

    at: str
    command: str
    failure: str

    def age(self, now: Instant) -> float:
        """Return the seconds since it ended."""
        return now.since(Instant.parse(self.at))


def last_backup(home: HomePaths) -> LastBackup | None:
    """Return a home's last attempt at a backup, or None if none is recorded."""
    with contextlib.suppress(OSError, ValueError, TypeError):
        return LastBackup(**strict_json.loads((home.path / LAST_BACKUP).read_bytes()))

    return None


@contextlib.contextmanager
def recording_backup(home: HomePaths, folder: Path, keep: int | None) -> Generator[None]:
    """Record the outcome of the backup that the block makes."""
    command = f"mythos backup {shlex.quote(str(folder.absolute()))}"
    if keep:
        command += f" --keep {keep}"

    try:
        yield
    except (MythosError, OSError) as error:
        _record(home, LastBackup(str(Instant.now()), command, str(error)))
        raise

    _record(home, LastBackup(str(Instant.now()), command, ""))


def _record(home: HomePaths, attempt: LastBackup) -> None:
    with contextlib.suppress(OSError):  # a home may be backed up from a read-only snapshot
        write_atomic(home.path / LAST_BACKUP, json.dumps(asdict(attempt)).encode())
