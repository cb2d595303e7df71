"""`mythos backup`: take a consistent copy of a home while it is running."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, Self

import click

from mythos import __version__
from mythos.cli._options import home_option, json_option
from mythos.cli._output import emit
from mythos.errors import FormatError, InputError
from mythos.home.layout import Home
from mythos.units import Bytes, Instant

FORMAT: Final = 1
_MANIFEST: Final = "backup.json"
# File and folder names that are never backed up, at any depth: service output and locks.
_EXCLUDED_NAMES: Final = frozenset({"run", "up.lock", "lock", "hub.lock"})
_REBUILT_BY_LOG: Final = frozenset({"tile", "checkpoint", "witnessed"})
"""Static files in the log's folder, skipped because the log rebuilds them from its database."""

_EXCLUDED_SUFFIXES: Final = ("-wal", "-shm", "-journal", ".tmp", ".sock")


@dataclass(frozen=True, slots=True)
class BackupFile:
    """A file in a backup: its SHA-256, original mode and modification time (ns)."""

    digest: str
    mode: int
    changed: int


@dataclass(frozen=True, slots=True)
class Backup:
    """A complete backup: when it was taken, the number of log entries, and its files by path."""

    folder: Path
    at: Instant
    entries: int
    files: dict[str, BackupFile]

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Read a backup's manifest. It is written last, so a backup without one is incomplete.

        Raises:
            FormatError: the backup was made by a newer release, or its manifest is damaged.
        """
        from mythos._base.databases import newer

        path = folder / _MANIFEST
        try:
            document = json.loads(path.read_bytes())
            if document["format"] > FORMAT:
                raise newer(path, FORMAT, document["format"])
            files = {name: BackupFile(**metadata) for name, metadata in document["files"].items()}
            if any(Path(name).is_absolute() or ".." in Path(name).parts for name in files):
                raise ValueError("path outside the home")
            return cls(folder, Instant.parse(document["at"]), int(document["entries"]), files)
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise FormatError(f"{path} is damaged", advice="Use another backup.") from error

    def write(self) -> None:
        """Write the manifest."""
        files = {name: asdict(metadata) for name, metadata in self.files.items()}
        metadata = {"format": FORMAT, "mythos": __version__, "at": str(self.at), "entries": self.entries}
        (self.folder / _MANIFEST).write_text(
            json.dumps({**metadata, "files": files}, indent=1), encoding="utf-8"
        )


@click.command()
@click.argument("folder", type=click.Path(path_type=Path, file_okay=False))
@click.option("--keep", type=click.IntRange(min=1), metavar="N", help="Remove all but the newest N backups.")
@home_option
@json_option
def command(folder: Path, keep: int | None, home: Home, as_json: bool) -> None:
    r"""Copy the home to FOLDER/TIME, even while it is running. Unchanged files take no extra space.

    The backup contains all of the home's keys, unencrypted, so protect FOLDER as you do the home. Put it on
    another disk, or upload it with a tool that encrypts, such as restic.

    \b
    mythos backup /mnt/backup/mythos --keep 30
    mythos restore /mnt/backup/mythos --home /srv/mythos
    """
    from mythos._base.files import private_folder

    if not home.path.is_dir():
        raise InputError(f"there is no home {home.path}", advice="Name it with --home.")
    if home.path.resolve() in {folder.resolve(), *folder.resolve().parents}:
        raise InputError("the backup folder is inside the home and would be lost with it", found=str(folder))
    if (folder / _MANIFEST).exists():  # --keep would remove it, with the new backup inside
        raise InputError(f"{folder} is itself a backup", advice="Give the folder that contains it.")
    previous = backups(private_folder(folder))
    backup = _copy(home.path, folder, Backup.read(previous[-1]) if previous else None)
    expired = [*previous, backup.folder][:-keep] if keep else []
    for path in [*expired, *(path for path in folder.glob(".*Z") if path.name[1:] < backup.folder.name)]:
        shutil.rmtree(path)
    size = Bytes(sum((backup.folder / name).stat().st_size for name in backup.files))
    document = {
        "backup": str(backup.folder),
        "entries": backup.entries,
        "files": len(backup.files),
        "bytes": size,
        "removed": [path.name for path in expired],
    }
    line = f"{backup.folder}: {len(backup.files)} files, {size.human}, the log to entry {backup.entries}"
    emit(document, as_json=as_json, line=line)


def backups(folder: Path) -> list[Path]:
    """List the complete backups in a folder, oldest first, or the folder itself if it is a backup."""
    if (folder / _MANIFEST).exists():
        return [folder]
    return sorted(path.parent for path in folder.glob(f"[!.]*/{_MANIFEST}"))


def _copy(home: Path, folder: Path, previous: Backup | None) -> Backup:
    """Copy the home, with the log last.

    This order ensures that the copied log has every entry that the other copied files refer to: those that a
    witness cosigned, a hub proved or a party relies on.
    """
    now = Instant.now()
    name = f"{now.datetime:%Y-%m-%dT%H%M%SZ}"
    staging, files = folder / f".{name}", dict[str, BackupFile]()
    shutil.rmtree(staging, ignore_errors=True)
    staging.mkdir(mode=0o700)
    for path in sorted(_files(home), key=lambda path: (path.parent == home / "log", path)):
        relative = str(path.relative_to(home))
        make_folders((staging / relative).parent)
        try:
            files[relative] = _copy_file(path, relative, staging, previous)
        except FileNotFoundError:
            continue  # removed meanwhile
    Backup(staging, now, _count_entries(staging), files).write()
    os.sync()
    return Backup.read(staging.rename(folder / name))


def _files(home: Path) -> Iterator[Path]:
    for folder, folders, names in os.walk(home):
        excluded = {*_EXCLUDED_NAMES, *(_REBUILT_BY_LOG if Path(folder) == home / "log" else ())}
        folders[:] = [name for name in folders if name not in excluded]
        for name in names:
            path = Path(folder, name)
            if name not in excluded and not name.endswith(_EXCLUDED_SUFFIXES) and path.is_file():
                yield path


def _copy_file(path: Path, relative: str, staging: Path, previous: Backup | None) -> BackupFile:
    """Copy one file, or hard-link it to the previous backup if it is unchanged."""
    from mythos._base.databases import copy_database, is_database

    stat, target = path.stat(), staging / relative
    if is_database(path):
        copy_database(path, target)
        return BackupFile(digest_of(target), stat.st_mode & 0o777, stat.st_mtime_ns)
    recorded = previous.files.get(relative) if previous else None
    if (
        previous
        and recorded
        and (recorded.mode, recorded.changed) == (stat.st_mode & 0o777, stat.st_mtime_ns)
    ):
        try:
            os.link(previous.folder / relative, target)
            return recorded
        except OSError:
            pass  # a file system without links
    shutil.copyfile(path, target)
    target.chmod(0o600)
    return BackupFile(digest_of(target), stat.st_mode & 0o777, stat.st_mtime_ns)


def make_folders(path: Path) -> None:
    """Create a folder and its missing parents, each with mode 0700."""
    for folder in reversed([path, *path.parents]):
        folder.mkdir(mode=0o700, exist_ok=True)


def digest_of(path: Path) -> str:
    """The SHA-256 of a file, in hex."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _count_entries(copy: Path) -> int:
    """Count the log entries in a backup."""
    path = copy / "log" / "log.db"
    if not path.exists():
        return 0
    with closing(sqlite3.connect(path)) as database:
        row = database.execute("SELECT size FROM head").fetchone()
    return row[0] if row else 0
