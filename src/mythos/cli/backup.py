"""`mythos backup`: take a consistent copy of a home while it is running."""

from __future__ import annotations

from pathlib import Path

import click

from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit
from mythos.cli._progress import progress
from mythos.home.backup import back_up
from mythos.home.last_backup import recording_backup
from mythos.home.layout import Home


@click.command()
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@click.option("--keep", type=click.IntRange(min=1), metavar="N", help="Remove all but the newest N backups.")
@home_option
@json_option
def command(folder: Path, keep: int | None, home: Home) -> None:
    r"""Back up the data directory to FOLDER/TIME, even while its services run.

    Unchanged files take no extra space. Keys that are not in a key store (`mythos keys store`) are copied
    unencrypted; in that case, protect FOLDER as you protect the data directory. Put FOLDER on another disk,
    or upload it with a tool that encrypts, such as restic. `mythos status` warns if the last backup failed,
    or is more than two days old.

    \b
    mythos backup /mnt/backup/mythos --keep 30
    mythos restore /mnt/backup/mythos --home /srv/mythos
    """
    with recording_backup(home, folder, keep), progress("backing up") as show:
        backup, expired = back_up(home, folder, keep=keep, progress=show)

    size = backup.size
    document = {
        "backup": str(backup.folder),
        "entries": backup.entries,
        "files": len(backup.files),
        "bytes": size,
        "plainKeys": (plain := backup.plain_keys),
        "removed": [path.name for path in expired],
    }
    line = f"{backup.folder}: {len(backup.files)} files, {size.human}"
    if backup.entries:
        line += f", the log to entry {backup.entries}"
    line += f"; {plain or 'no'} private keys unencrypted"
    emit(document, line)
