"""`mythos units`: write systemd units that restart services the way `mythos up` does."""

from __future__ import annotations

import itertools
from pathlib import Path

import click

from mythos.cli._options import json_option
from mythos.cli._output import emit, say, wants_json
from mythos.home import system_setup
from mythos.home.systemd import write_units


@click.command()
@click.argument(
    "folder", type=click.Path(path_type=Path, exists=True, file_okay=False), default="/etc/systemd/system"
)
@click.option(
    "--set-up",
    is_flag=True,
    help="Also make the user mythos and its folders. Once its data directory has a trust root, write the "
    "settings of that party's services and of a nightly backup, and start them. Safe to repeat.",
)
@json_option
def command(folder: Path, set_up: bool) -> None:
    r"""Write systemd units that run this installation into FOLDER, replacing existing ones.

    \b
    sudo mythos units --set-up

    Without --set-up, you write each service's settings yourself:

    \b
    sudo mythos units
    echo 'ARGUMENTS=witness serve --address http://127.0.0.1:7001' | sudo tee /etc/mythos/witness.conf
    sudo systemctl enable --now mythos@witness
    """
    if set_up:
        system_setup.require_root_and_systemd()

    files, shown = write_units(folder)
    for path in shown:
        say(
            f"The services can read {path}, but no other part of users' home folders. "
            "Whoever can change that folder controls the services."
        )

    written = [str(path) for path in files]
    if not set_up:
        emit({"units": written}, "\n".join(written))
        return

    # Each step is told at once, so that an error leaves no doubt about what was done before it.
    steps: list[str] = []
    for step in itertools.chain((f"wrote {path}" for path in written), system_setup.set_up()):
        steps.append(step)
        if not wants_json():
            emit(None, step)

    emit({"units": written, "steps": steps}, "Check it as the user mythos: mythos status")
