"""What a hub's folder says about it, whether it runs or not."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import Any

from mythos._base.files import write_atomic
from mythos.hub.backends.sealed import MOVED
from mythos.hub.storage.store import open_store
from mythos.units import Digest

_STARTED = "started.json"


def note_start(folder: Path, **started: str | bool | None) -> None:
    """Record how a hub was started, for `mythos status`."""
    with contextlib.suppress(OSError):  # a full disk stops no start
        write_atomic(folder / _STARTED, json.dumps(started).encode(), mode=0o600, durable=False)


def last_start(folder: Path) -> dict[str, Any]:
    """Return what `note_start` recorded, or nothing."""
    with contextlib.suppress(OSError, ValueError, TypeError):
        return dict(json.loads((folder / _STARTED).read_bytes()))
    return {}


def grant_in_use(folder: Path, grant: Digest) -> Digest:
    """Follow a grant to the one that took its place at this hub by `mythos grant take`."""
    if (folder / "hub.db").exists():
        with open_store(folder, exclusive=False) as store:
            moved = json.loads(store.fact(MOVED) or b"{}")
        while str(grant) in moved:
            grant = Digest.parse(moved.pop(str(grant)))
    return grant
