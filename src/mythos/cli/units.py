"""`mythos units`: write systemd units that restart services the way `mythos up` does."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

import click

from mythos.cli._options import json_option
from mythos.cli._output import emit

_UNITS: Final = Path(__file__).parents[1] / "home" / "units"
_PROGRAM: Final = "/usr/local/bin/mythos"


@click.command()
@click.argument(
    "folder", type=click.Path(path_type=Path, exists=True, file_okay=False), default="/etc/systemd/system"
)
@json_option
def command(folder: Path, as_json: bool) -> None:
    r"""Write systemd units that run this installation into FOLDER, replacing existing ones.

    \b
    sudo mythos units
    echo 'ARGUMENTS=witness serve --address http://127.0.0.1:7001' | sudo tee /etc/mythos/witness.conf
    sudo systemctl enable --now mythos@witness
    """
    from mythos._base.files import write_atomic

    script = Path(sys.executable).with_name("mythos")
    program = str(script) if script.exists() else f"{sys.executable} -m mythos"
    written: list[str] = []
    for unit in sorted(_UNITS.iterdir()):
        write_atomic(folder / unit.name, unit.read_bytes().replace(_PROGRAM.encode(), program.encode()))
        written.append(str(folder / unit.name))
    emit({"units": written}, as_json=as_json, line="\n".join(written))
