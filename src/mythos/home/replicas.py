"""Stop a restored copy of a data directory (home) from writing to the replicas of its original.

A replica is a folder outside the home with the changes since the last backup. `mythos restore` marks a home
as a copy if the original still exists. A copy duplicates the replicas once, and then writes only its own.
"""

from __future__ import annotations

import logging
import os
import shutil
from pathlib import Path
from typing import Final

from mythos._base.files import private_folder
from mythos.errors import InputError
from mythos.home.backup import copy_file, files_of
from mythos.home.paths import HomePaths
from mythos.units import Digest

COPY_OF: Final = "copy-of"
"""The file that marks a copy. It holds the original's path."""
REPLICAS: Final = "replicas"
"""The folder in which a copy keeps its own replicas."""
RECOVER_FROM: Final = "recover-from"
"""The file in a restored hub's folder that names the replica which the hub has yet to read."""

_LOG: Final = logging.getLogger(__name__)


def original_of(home: HomePaths) -> Path | None:
    """Return the home of which this one is a copy, if it is one."""
    mark = home.path / COPY_OF
    return Path(mark.read_text(encoding="utf-8").strip()) if mark.exists() else None


def hub_replica_name(party: str, hub: str | None) -> str:
    """Name a hub's folder inside the replica that the settings name."""
    return "hub" if (party, hub) == ("host", None) else f"hub-{party}-{hub or ''}"


def unread_replica(hub: Path) -> Path | None:
    """Return the replica that a restore found for the hub in this folder, until the hub has read it."""
    mark = hub / RECOVER_FROM
    return Path(os.fsdecode(mark.read_bytes())) if mark.exists() else None


def require_in_replica(file: Path) -> None:
    """Refuse to go on without a file of the replica that a restore found."""
    if not file.exists():
        raise InputError(
            "the replica that the restore found is gone, so later revocations cannot be recovered",
            expected=str(file),
            advice="Put it back. Or restore again, with --replica FOLDER or with --accept-loss.",
            code="later_unknown",
        )


def writable_replica(home: HomePaths, folder: Path) -> Path:
    """Return the replica that a service may write: `folder`, or for a copy a private duplicate of it."""
    if (original := original_of(home)) is None:
        return folder
    own = private_folder(home.path / REPLICAS) / Digest.of(bytes(folder.resolve())).hex[:16]
    if not own.exists():
        staging = own.with_name(f".{own.name}")
        shutil.rmtree(staging, ignore_errors=True)
        private_folder(staging)
        # In this order a log's checkpoint is copied before the tiles that it covers.
        if folder.is_dir():
            for path in sorted(files_of(folder)):
                copy_file(path, staging / path.relative_to(folder))
        staging.rename(own)
    _LOG.warning("this home is a copy of %s: its changes are not replicated to %s", original, folder)
    return own
