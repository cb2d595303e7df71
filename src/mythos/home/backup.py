"""Back up a data directory (home) while its services run. A backup is complete, or is not made at all."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import shutil
import sqlite3
import stat
from collections.abc import Callable, Iterable, Iterator
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, Self

from mythos import __version__
from mythos._base import strict_json
from mythos._base.databases import copy_database, is_database, newer
from mythos._base.files import locked_folder, private_folder
from mythos.errors import FormatError, HomeError, InputError
from mythos.evidence.stores.keystore import is_stored, secrets_of
from mythos.home.last_backup import LAST_BACKUP
from mythos.home.paths import HomePaths
from mythos.units import Bytes, Instant

FORMAT: Final = 1
LOST_AND_FOUND: Final = "lost+found"
"""The folder that a file system keeps for itself at the top of a volume."""

_MANIFEST: Final = "backup.json"
_LEFT_OUT: Final = re.compile(f"run|{LAST_BACKUP}|[^/]+/marks/run|log/(tile|checkpoint|witnessed)")
"""Not backed up: service logs, the last backup's outcome, weights being marked, and what the log rebuilds."""
_KEY_FILE: Final = re.compile(r"[^/]+/keys/[^/]+\.(pub|key)")
_LOCKS: Final = frozenset({"up.lock", "lock", "hub.lock"})
_REHASH: Final = 64 << 20
"""Files up to this size are hashed at every backup. Larger ones (weights) are compared by size and mtime."""
_CHUNK: Final = 1 << 20

Progress = Callable[[int, int], None]
"""Receives the bytes that are done, and their total."""


@dataclass(slots=True)
class ByteCounter:
    """Counts the bytes of a backup or a restore, and reports them."""

    total: int
    progress: Progress | None
    done: int = 0

    @classmethod
    def of(cls, paths: Iterable[Path], progress: Progress | None) -> Self:
        """Begin to count the bytes of these files."""
        total = 0
        for path in paths:
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size

        return cls(total, progress)

    def add(self, count: int) -> None:
        """Count further bytes. A file may have grown since it was measured."""
        self.done += count
        if self.progress:
            self.progress(self.done, max(self.done, self.total))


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
    home: Path | None = None

    @property
    def size(self) -> Bytes:
        """The size of its files."""
        return Bytes(sum((self.folder / name).stat().st_size for name in self.files))

    @property
    def plain_keys(self) -> int:
        """The number of private keys in it that no key store (passphrase or token) protects."""
        parties = (path.parent for path in self.folder.glob("*/keys"))
        plain = [path for party in parties for path in secrets_of(party) if not is_stored(path)]
        plain += [path for path in self.folder.glob("tls/*.key") if b"ENCRYPTED" not in path.read_bytes()]
        return len(plain)

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Read a backup's manifest. It is written last, so a backup without one is incomplete.

        Raises:
            FormatError: the backup was made by a newer release, or its manifest is damaged.
        """
        path = folder / _MANIFEST
        try:
            document = strict_json.loads(path.read_bytes())
            if document["format"] > FORMAT:
                raise newer(path, FORMAT, document["format"])
            files = {name: BackupFile(**metadata) for name, metadata in document["files"].items()}
            if any(Path(name).is_absolute() or ".." in Path(name).parts for name in files):
                raise ValueError("path outside the home")
            home = Path(document["home"]) if "home" in document else None  # older releases did not note it
            return cls(folder, Instant.parse(document["at"]), int(document["entries"]), files, home)
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            raise FormatError(f"{path} is damaged", advice="Use another backup.") from error

    def write(self) -> None:
        """Write the manifest."""
        files = {name: asdict(metadata) for name, metadata in self.files.items()}
        metadata = {"format": FORMAT, "mythos": __version__, "at": str(self.at), "entries": self.entries}
        (self.folder / _MANIFEST).write_text(
            json.dumps({**metadata, "home": str(self.home), "files": files}, indent=1), encoding="utf-8"
        )


def back_up(
    home: HomePaths, folder: Path, *, keep: int | None = None, progress: Progress | None = None
) -> tuple[Backup, list[Path]]:
    """Copy a home to a new backup in `folder`. Return it, and the older ones that `keep` removed.

    Raises:
        InputError: there is no such home, or `folder` is inside the home or is itself a backup.
        HomeError: a part of the home is missing or cannot be read; nothing was removed.
    """
    if not home.path.is_dir():
        raise InputError(f"there is no home {home.path}", advice="Name it with --home.")
    _require_outside(folder, home.path)
    if (folder / _MANIFEST).exists():  # --keep would remove it, with the new backup inside
        raise InputError(f"{folder} is itself a backup", advice="Give the folder that contains it.")
    with locked_folder(private_folder(folder)):
        previous = backups(folder)
        try:
            backup = _copy(home.path, folder, _newest_of(home.path, previous), progress)
        except OSError as error:
            raise HomeError("no backup was made", found=str(error)) from error
        finally:
            for unfinished in folder.glob(".*Z"):
                shutil.rmtree(unfinished)
        own = (path for path in previous if _is_of_same_home(path, backup))
        expired = [*own, backup.folder][:-keep] if keep else []
        for path in expired:
            (path / _MANIFEST).unlink()  # first, so that a half-removed backup is not listed
            shutil.rmtree(path)
    return backup, expired


def _newest_of(home: Path, folders: list[Path]) -> Backup | None:
    """Return the newest backup of this path, or else the newest of all, since the home may have moved."""
    for folder in reversed(folders):
        with contextlib.suppress(FormatError, OSError):
            if (backup := Backup.read(folder)).home in {None, home.resolve()}:
                return backup

    return Backup.read(folders[-1]) if folders else None


def _is_of_same_home(folder: Path, newest: Backup) -> bool:
    """Whether the backup in `folder` is known to be of the home that `newest` copied."""
    try:
        earlier = Backup.read(folder)
    except (FormatError, OSError):
        return False

    keys = _key_digests(earlier)
    shares_a_key = not keys.isdisjoint(_key_digests(newest))
    if earlier.home == newest.home:  # parties on other machines may use this path, and the same names
        return not keys or shares_a_key

    # A home keeps its keys when it moves. So does a copy, but then the original is still there.
    is_gone = earlier.home is None or not os.path.lexists(earlier.home)
    return is_gone and shares_a_key


def _key_digests(backup: Backup) -> set[str]:
    """A rotation keeps the old private key's file, and a move to a key store keeps the public one."""
    return {file.digest for name, file in backup.files.items() if _KEY_FILE.fullmatch(name)}


def _require_outside(folder: Path, part: Path) -> None:
    if folder.resolve().is_relative_to(part.resolve()):
        raise InputError("the backup folder is inside the home and would be lost with it", found=str(folder))


def backups(folder: Path) -> list[Path]:
    """List the complete backups in a folder, oldest first, or the folder itself if it is a backup."""
    if (folder / _MANIFEST).exists():
        return [folder]
    return sorted(path.parent for path in folder.glob(f"[!.]*/{_MANIFEST}"))


def _copy(home: Path, folder: Path, previous: Backup | None, progress: Progress | None) -> Backup:
    """Copy the home, with the log last.

    This order ensures that the copied log has every entry that the other copied files refer to, such as the
    databases of witnesses and hubs.
    """
    now = Instant.now()
    files = dict[str, BackupFile]()
    while (folder / (name := f"{now.datetime:%Y-%m-%dT%H%M%SZ}")).exists():
        now = now.plus(1)
    staging = folder / f".{name}"
    shutil.rmtree(staging, ignore_errors=True)
    staging.mkdir(mode=0o700)
    paths = list(files_of(home, left_out=lambda path: _LEFT_OUT.fullmatch(str(path.relative_to(home)))))
    for link in {
        parent for path in paths for parent in path.relative_to(home).parents if (home / parent).is_symlink()
    }:
        _require_outside(folder, home / link)
    if previous and previous.home in {None, home.resolve()}:
        _require_mounted(home, previous)

    counter = ByteCounter.of(paths, progress)
    for path in sorted(paths, key=lambda path: (path.parent == home / "log", path)):
        relative = str(path.relative_to(home))
        if recorded := _record(path, relative, staging, previous, counter):
            files[relative] = recorded

    Backup(staging, now, _count_entries(staging), files, home.resolve()).write()
    os.sync()
    return Backup.read(staging.rename(folder / name))


def files_of(
    folder: Path, *, left_out: Callable[[Path], object] = lambda _: False, above: tuple[Path, ...] = ()
) -> Iterator[Path]:
    """List the files below a folder, following links, without locks and half-written files.

    Raises:
        HomeError: a symbolic link is dangling or forms a loop.
        OSError: a folder cannot be read.
    """
    if (real := folder.resolve()) in above:
        raise HomeError(f"the link {folder} points to a folder that contains it", advice="Remove the link.")
    try:
        paths = [path for path in folder.iterdir() if not left_out(path) and path.name != LOST_AND_FOUND]
    except FileNotFoundError:
        return  # removed meanwhile
    for path in sorted(paths):  # hub.db before `requests`, into which its rows point
        try:
            status = path.stat()
        except FileNotFoundError as error:
            if path.is_symlink():
                advice = "Mount its disk, or remove the link."
                raise HomeError(
                    f"the link {path} leads nowhere", found=str(path.readlink()), advice=advice
                ) from error
            continue
        if stat.S_ISDIR(status.st_mode):
            yield from files_of(path, left_out=left_out, above=(*above, real))
        elif stat.S_ISREG(status.st_mode) and not _is_transient(path, status.st_size):
            yield path


def _is_transient(path: Path, size: int) -> bool:
    """Whether a file is a lock, a write in progress, or the journal of a database that is copied whole."""
    database, _, suffix = path.name.rpartition("-")
    if path.name in _LOCKS and not size:
        return True
    if path.name.startswith(".") and path.suffix == ".tmp":
        return True
    return suffix in {"wal", "shm", "journal"} and _holds_database(path.parent / database)


def _holds_database(path: Path) -> bool:
    return path.is_file() and (not path.stat().st_size or is_database(path))


def _require_mounted(home: Path, previous: Backup) -> None:
    """Refuse a folder that had keys or a database and is empty now: a mount point without its disk."""
    for name in {Path(name).parts[0] for name in previous.files if name.endswith((".key", ".db"))}:
        if (home / name).is_dir() and not any((home / name).iterdir()):
            raise HomeError(
                f"{home / name} is empty, but the last backup has keys or a database from it",
                advice="Mount its disk. If it was emptied on purpose, remove the folder.",
            )


def _record(
    path: Path, relative: str, staging: Path, previous: Backup | None, counter: ByteCounter
) -> BackupFile | None:
    """Put one file into a backup, as a hard link if it is unchanged. Return None if it is gone."""
    try:
        status = path.stat()
    except FileNotFoundError:
        return None
    target = staging / relative
    mode = stat.S_IMODE(status.st_mode) & 0o777
    known = previous.files.get(relative) if previous else None
    if previous and known and (known.mode, known.changed) == (mode, status.st_mtime_ns):
        with contextlib.suppress(OSError):  # the earlier copy is missing, or hard links are unsupported
            earlier = previous.folder / relative
            same = earlier.stat().st_size == status.st_size and not is_database(path)
            if same and (status.st_size > _REHASH or digest_of(earlier) == digest_of(path) == known.digest):
                make_folders(target.parent)
                os.link(earlier, target)
                counter.add(status.st_size)
                return known

    try:
        if not is_database(path):
            return BackupFile(copy_with_digest(path, target, counter), mode, status.st_mtime_ns)
    except FileNotFoundError:
        if path.exists():
            raise
        return None

    is_copied = copy_file(path, target)
    counter.add(status.st_size)
    return BackupFile(digest_of(target), mode, status.st_mtime_ns) if is_copied else None


def copy_with_digest(path: Path, target: Path, counter: ByteCounter) -> str:
    """Copy a file to a private file, reading it once. Return its SHA-256, in hex."""
    make_folders(target.parent)
    digest = hashlib.sha256()

    with path.open("rb") as source, target.open("wb") as copy:
        target.chmod(0o600)
        while chunk := source.read(_CHUNK):
            digest.update(chunk)
            copy.write(chunk)
            counter.add(len(chunk))

    return digest.hexdigest()


def copy_file(path: Path, target: Path) -> bool:
    """Copy a file or a live database to a private file. Return false if it was removed meanwhile.

    Raises:
        HomeError: a database is damaged or stays locked.
    """
    make_folders(target.parent)
    try:
        if is_database(path):
            copy_database(path, target)
        else:
            shutil.copyfile(path, target)
    except (FileNotFoundError, sqlite3.Error) as error:
        if path.exists():
            raise HomeError(f"cannot copy {path}", found=str(error)) from error
        target.unlink(missing_ok=True)
        return False
    target.chmod(0o600)
    return True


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
    with contextlib.closing(sqlite3.connect(path)) as database:
        row = database.execute("SELECT size FROM head").fetchone()
    return row[0] if row else 0
