"""Find out whether a server's GPU software could start in the sandbox, without a model and without a server.

`probe_program.py` runs in the sandbox in the place of the server. A process that starts a sandbox has to
enter its namespaces and cannot leave them, so `run_probe` does that in a child, which runs this module.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from typing import Final

from mythos._base import child, strict_json
from mythos.custody.recipe import NO_NAMESPACES
from mythos.engines.cell import devices, walls
from mythos.engines.cell.folder import PlaintextFolder
from mythos.engines.cell.server import SandboxedServer
from mythos.engines.cell.stage import enter_sandbox, temporary_stage
from mythos.errors import MythosError
from mythos.evidence.predicates import Recipe
from mythos.units import Digest

NOT_RUN: Final = "probe"
"""The name under which a result says why no check was run."""
ESSENTIAL: Final = ("thread names", "device nodes")
"""The checks without which no program can use a GPU."""

_SYSTEM_PYTHONS: Final = ("/usr/local/bin/python3", "/usr/bin/python3")
_SECONDS: Final = 120  # CUDA can take a minute to wake eight GPUs


def run_probe(recipe: Recipe | None = None) -> dict[str, str]:
    """Run the probe in the sandbox of a recipe, or without one in a sandbox that has this machine's GPUs.

    Returns:
        For each check, its problem, or "" if it passed.
    """
    recipe = recipe or Recipe(
        "other", ("/usr/bin/env",), {}, (), Digest.of(b""), NO_NAMESPACES, 1, devices=devices.default_names()
    )
    process = child.start(child.python(__name__), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        output = process.communicate(json.dumps(recipe.to_dict()).encode(), _SECONDS)[0]
    except subprocess.TimeoutExpired:
        return {NOT_RUN: f"it did not finish within {_SECONDS} s"}
    finally:
        child.end(process)
    last_line = output.decode(errors="replace").strip().rpartition("\n")[2]
    try:
        return dict[str, str](strict_json.loads(last_line))
    except (ValueError, TypeError):
        return {NOT_RUN: f"it could not run: {last_line[:200] or 'it ended without a result'}"}


def _with_python(recipe: Recipe) -> Recipe:
    """Replace the recipe's command by a Python that can be seen in its sandbox."""
    root = recipe.files[0] if recipe.image else ""
    for python in _SYSTEM_PYTHONS:
        if os.path.lexists(root + python) and (root or os.path.realpath(python).startswith("/usr/")):
            return replace(recipe, command=(python,))
    if recipe.image:
        raise FileNotFoundError("the image has no python3")
    files = (*recipe.files, f"{sys.base_prefix}/bin", f"{sys.base_prefix}/lib")
    return replace(recipe, command=(os.path.realpath(sys.executable),), files=files)


def _probe_here(recipe: Recipe) -> bytes:
    support = walls.probe()
    given = devices.resolve(recipe.devices)
    sockets = {inside: host for inside, host in given.mounts.items() if Path(host).is_socket()}
    # Without namespaces nothing can be moved, so the server finds everything where the host has it.
    expected = {
        "nodes": list(given.nodes if support.bubblewrap else given.nodes.values()),
        "sockets": list(sockets if support.bubblewrap else sockets.values()),
        "gpus": given.gpus,
    }
    source = Path(__file__).with_name("probe_program.py").read_text(encoding="utf-8")
    recipe = _with_python(recipe)
    recipe = replace(recipe, command=(*recipe.command, "-ISB", "-c", source, json.dumps(expected)))
    with temporary_stage() as stage:
        enter_sandbox(support, stage)
        folder = PlaintextFolder(stage / "weights", {})
        (folder.place / "model").mkdir(parents=True)
        server = SandboxedServer(recipe, support, given, stage, folder)
        server.wait()
        return server.tail


if __name__ == "__main__":
    try:
        sys.stdout.buffer.write(_probe_here(Recipe.from_dict(strict_json.loads(sys.stdin.buffer.read()))))
    except (MythosError, OSError) as error:
        sys.stdout.write(str(error).replace("\n", " "))
