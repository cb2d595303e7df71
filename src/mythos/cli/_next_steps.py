"""`mythos` without arguments: suggest what to do next in this folder."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any, Final

from mythos._base.files import lock

HOME: Final = Path(".mythos")


def next_steps(home: Path = HOME) -> str:
    """Suggest a few commands that fit the state of the home."""
    serving = _facts(home).get("serving", {}).get("name")
    if serving is None:
        heading = f"There is no Mythos home in this folder yet ({home})."
        steps = [
            ("mythos doctor", "check this machine"),
            ("mythos up", "take a model through its whole life on this machine, then serve it"),
            ("mythos verify dossier.json --policy FILE", "check a proof that somebody gave you"),
        ]
    elif _is_running(home):
        grant = _facts(home).get(f"grant {_facts(home)['serving']['weights']}", {}).get("grant", "GRANT")
        port = _facts(home).get("address", {}).get("port", 8642)
        heading = f"{serving} is served from this home: http://127.0.0.1:{port}"
        steps = [
            (f"export KEY=$(cat {home}/tenant/api.key)", "the key for clients"),
            (f"mythos grant show {grant}", "show whether the grant is valid, and until when"),
            ("mythos directive --help", "orders about people"),
            (f"mythos verify {home}/dossier/dossier.json", "check the dossier"),
        ]
    else:
        heading = f"This home ({home}) has {serving}; nothing is running."
        steps = [
            ("mythos up", "resume where it stopped; repeat --model and --facts if you gave them"),
            (f"mythos verify {home}/dossier/dossier.json", "check the dossier"),
            ("mythos backup --help", "copy the home"),
        ]
    width = max(len(command) for command, _ in steps) + 2
    lines = [f"  {command:<{width}}{purpose}" for command, purpose in steps]
    return "\n".join([heading, "", *lines, "", "All commands: mythos --help"])


def _facts(home: Path) -> dict[str, Any]:
    try:
        return dict(json.loads((home / "life.json").read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}


def _is_running(home: Path) -> bool:
    try:
        os.close(lock(home / "up.lock", make=False))
    except BlockingIOError:
        return True
    except OSError:
        return False
    return False
