"""`mythos restore`: recreate a home from a backup."""

from __future__ import annotations

import contextlib
import os
import shutil
from pathlib import Path

import click

from mythos.cli._options import home_option, json_option, replica_option
from mythos.cli._output import emit
from mythos.cli.backup import Backup, backups, digest_of, make_folders
from mythos.errors import FormatError, HomeError, InputError
from mythos.home.layout import Home, state_folder
from mythos.units import Instant


@click.command()
@click.argument("backup", type=click.Path(path_type=Path, exists=True, file_okay=False))
@replica_option
@click.option(
    "--accept-loss",
    is_flag=True,
    help="Restore without a replica, losing everything that happened after the backup.",
)
@home_option
@json_option
def command(backup: Path, replica: Path | None, accept_loss: bool, home: Home, as_json: bool) -> None:
    r"""Recreate the home from BACKUP: a single backup, or the newest in a folder of backups.

    A backup lacks later revocations. The next start recovers them from the replica folder that `mythos up`
    keeps outside the home. If that folder is lost too, the restore is refused unless you pass --accept-loss.
    You must then immediately repeat every revocation made since the backup.

    \b
    mythos restore /mnt/backup/mythos --home /srv/mythos
    mythos restore /mnt/backup/mythos/2026-12-21T020000Z --home /srv/mythos
    """
    from mythos.evidence.clock import span

    available = backups(backup)
    if not available:
        raise InputError(f"there is no complete backup in {backup}", advice="Make one: mythos backup FOLDER")
    if home.path.exists() and any(home.path.iterdir()):
        advice = f"Move it aside first: mv {home.path} {home.path}.before"
        raise HomeError(f"{home.path} already exists", advice=advice)
    chosen, staging = Backup.read(available[-1]), home.path.with_name(f".{home.path.name}.restoring")
    shutil.rmtree(staging, ignore_errors=True)
    try:
        _copy(chosen, staging)
        replica_folder = replica or _default_replica(Home(staging))
        has_replica = replica_folder is not None and replica_folder.is_dir()
        if not has_replica and not accept_loss:
            raise InputError(
                f"no replica found, so revocations after {chosen.at} cannot be recovered",
                expected=str(replica_folder or "--replica FOLDER"),
                advice="If the replica is lost, use --accept-loss and immediately repeat those revocations.",
                code="later_unknown",
            )
        if home.path.exists():
            home.path.rmdir()
        staging.rename(home.path)
    finally:
        shutil.rmtree(staging, ignore_errors=True)
    later = (
        f"the next start recovers later changes from {replica_folder}"
        if has_replica
        else "later changes are lost"
    )
    age = span(Instant.now().since(chosen.at))
    document = {
        "home": str(home.path),
        "backup": str(chosen.folder),
        "at": str(chosen.at),
        "entries": chosen.entries,
        "laterKnown": has_replica,
    }
    emit(document, as_json=as_json, line=f"{home.path} is as it was {age} ago, at {chosen.at}; {later}")


def _default_replica(home: Home) -> Path | None:
    return state_folder(home) if (home.path / "owner" / "keys" / "log.pub").exists() else None


def _copy(backup: Backup, target: Path) -> None:
    """Copy every file in the manifest and verify its digest.

    Raises:
        FormatError: a file is missing or damaged.
    """
    for name, metadata in backup.files.items():
        path = target / name
        make_folders(path.parent)
        with contextlib.suppress(FileNotFoundError):
            shutil.copyfile(backup.folder / name, path)
        if not path.exists() or digest_of(path) != metadata.digest:
            raise FormatError(f"{backup.folder / name} is damaged or missing", advice="Use another backup.")
        path.chmod(metadata.mode)
        # A persons file that looked new would undo the Shared Signals received since it was written.
        os.utime(path, ns=(metadata.changed, metadata.changed))
