"""Stop a restored copy of a data directory (home) from writing to the replicas of its original.

A replica is a folder outside the home with the changes since the last backup. `mythos restore` marks a home
as a copy if the original still exists. A copy duplicates the replicas once, and then writes only its own.
"""

from __future__ import annotations

import logging
import shutil
from pathlib import Path
from typing import Final

from mythos._base.files import private_folder
from mythos.home.backup import copy_file, files_of
from mythos.home.paths import HomePaths
from mythos.units import Digest

COPY_OF: Final = "copy-of"
"""The file that marks a copy. It holds the original's path."""
REPLICAS: Final = "replicas"
"""The folder in which a copy keeps its own replicas."""

_LOG: Final = logging.getLogger(__name__)


def original_of(home: HomePaths) -> Path | None:
    """Return the home of which this one is a copy, if it is one."""
    mark = home.path / COPY_OF
    return Path(mark.read_text(encoding="utf-8").strip()) if mark.exists() else None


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
