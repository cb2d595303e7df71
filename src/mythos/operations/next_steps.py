"""Suggest the next commands to run. This is what `mythos` prints without arguments."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from mythos._base import strict_json
from mythos.home.layout import DEFAULT_HOME
from mythos.home.paths import DEFAULT_PORT
from mythos.home.processes import is_locked


def next_steps(home: Path = DEFAULT_HOME) -> str:
    """Suggest a few commands that fit the state of the home."""
    serving = _facts(home).get("serving", {}).get("name")
    if serving is None and any(home.glob("*/keys/*.key")) and not (home / "life.json").exists():
        heading = f"This home ({home}) has the keys of a party."
        steps = [
            ("mythos status", "show its services, its peers and what needs action"),
            ("mythos grant list", "show the grants and the waiting requests"),
            ("mythos backup --help", "copy the home"),
        ]
    elif serving is None:
        heading = f"There is no Mythos home in this folder yet ({home})."
        steps = [
            ("mythos doctor", "check this machine"),
            ("mythos up", "encrypt, approve and serve a small model on this machine"),
            ("mythos verify dossier.json --policy FILE", "check a proof that somebody gave you"),
        ]
    elif is_locked(home / "up.lock"):
        port = _facts(home).get("address", {}).get("port", DEFAULT_PORT)
        heading = f"{serving} is served from this home: http://127.0.0.1:{port}"
        steps = [
            (f"export KEY=$(cat {home}/tenant/api.key)", "the key for clients"),
            ("mythos status", "show the state of the hub, its grant and the log"),
            ("mythos directive --help", "restrict who is served"),
            (f"mythos verify {home}/dossier/dossier.json", "check the dossier"),
            ("mythos down", "stop everything"),
        ]
    else:
        heading = f"This home ({home}) has {serving}; nothing is running."
        steps = [
            ("mythos up", "resume where it stopped"),
            (f"mythos verify {home}/dossier/dossier.json", "check the dossier"),
            ("mythos backup --help", "copy the home"),
        ]
    if not (home / "dossier" / "dossier.json").exists():
        steps = [step for step in steps if step[1] != "check the dossier"]
    width = max(len(command) for command, _ in steps) + 2
    lines = [f"  {command:<{width}}{purpose}" for command, purpose in steps]
    return "\n".join([heading, "", *lines, "", "All commands: mythos --help"])


def _facts(home: Path) -> dict[str, Any]:
    try:
        return dict(strict_json.loads((home / "life.json").read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}
