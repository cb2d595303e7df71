"""Pin the files that hold a server: one digest over their names, kinds and contents.

`__pycache__` is left out, because Python writes it whenever it likes. The server is told not to read it.
Paths are strings here: an installation has a hundred thousand, and `pathlib` would double the time.
"""

# ruff: noqa: PTH115, PTH208
from __future__ import annotations

import hashlib
import os
import stat
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base.resources import cores
from mythos.errors import InputError
from mythos.units import Digest

NOT_OF_IMAGES: Final = frozenset({"proc", "sys", "dev", "tmp", "run", "model", "adapter"})
"""The top-level folders that the sandbox provides itself, and so does not take from an image."""
_FILES_PER_TASK: Final = 64
_READ_BYTES: Final = 256 << 10
_ROOT: Final = 0

_Entry = tuple[str, os.stat_result]
"""A path, and what `lstat` says of it."""


@dataclass(frozen=True, slots=True)
class Installation:
    """The digest of a server's files, and a path (if any) that another non-root user can change."""

    digest: Digest
    changeable: str | None


def examine(
    files: Sequence[str],
    *,
    image: bool = False,
    progress: Callable[[int, int], None] = lambda _done, _total: None,
) -> Installation:
    """Hash a server's files on all cores. An image's files are named relative to its root.

    Raises:
        InputError: a file is missing or unreadable, or is a socket or device, which could lead out of the
            sandbox.
    """
    try:
        entries: list[_Entry] = []
        for top in sorted(_top_paths(files, image=image)):
            entries += _walk(top)

        pinned = [(path, status) for path, status in entries if "/__pycache__/" not in f"{path}/"]
        digest = _digest(pinned, root=files[0] if image else "", progress=progress)

        enclosing = [(str(folder), folder.stat()) for folder in _enclosing_folders(files, image=image)]
    except OSError as error:
        raise InputError(
            "the engine's files cannot be read", found=f"{error.filename}: {error.strerror}"
        ) from error

    # The digest is checked only once, so it proves little about files that another user can change later.
    changeable = [path for path, status in enclosing if _others_can_change(status, sticky=True)]
    changeable += [path for path, status in entries if _others_can_change(status, sticky=False)]
    return Installation(digest, min(changeable, default=None))


def _top_paths(files: Sequence[str], *, image: bool) -> Sequence[str]:
    """List the paths below which everything is hashed. Of an image, that is what the server sees."""
    if not image:
        return files

    root = files[0]
    return [f"{root}/{name}" for name in os.listdir(root) if name not in NOT_OF_IMAGES]


def _enclosing_folders(files: Sequence[str], *, image: bool) -> set[Path]:
    """Return the folders in which the files could be replaced as a whole, with and without links followed."""
    folders: set[Path] = set()
    for path in map(Path, files):
        folders.update(path.parents, path.resolve().parents)

    if image:
        folders.add(Path(files[0]))
    return folders


def _digest(entries: list[_Entry], root: str, progress: Callable[[int, int], None]) -> Digest:
    """Hash the name of each entry below `root`, and the description of its content, in the given order.

    A zero byte ends each of them. Neither can contain one, so the hashed bytes are unambiguous.
    """
    total_bytes = sum(status.st_size for _, status in entries)
    starts = range(0, len(entries), _FILES_PER_TASK)
    batches = [entries[start : start + _FILES_PER_TASK] for start in starts]

    hasher = hashlib.sha256()
    done_bytes = 0
    with ThreadPoolExecutor(cores()) as pool:
        for batch, descriptions in zip(batches, pool.map(_describe_all, batches), strict=True):
            for (path, status), description in zip(batch, descriptions, strict=True):
                name = os.fsencode(path.removeprefix(root))
                hasher.update(name + b"\0" + description + b"\0")
                done_bytes += status.st_size
            progress(done_bytes, total_bytes)

    return Digest(hasher.digest())


def _walk(path: str) -> Iterator[_Entry]:
    """Yield a path and everything below it, sorted by name. Links are not followed."""
    status = os.lstat(path)
    yield path, status

    if stat.S_ISDIR(status.st_mode):
        for name in sorted(os.listdir(path)):
            yield from _walk(f"{path}/{name}")
    elif not (stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode)):
        raise InputError("the engine's files hold a socket, pipe or device", found=path, advice="Remove it.")


def _describe_all(batch: list[_Entry]) -> list[bytes]:
    """Describe a batch of the server's files for their digest, reading all through one buffer."""
    buffer = memoryview(bytearray(_READ_BYTES))
    return [_describe(path, status.st_mode, buffer) for path, status in batch]


def _describe(path: str, mode: int, buffer: memoryview) -> bytes:
    """Return an entry's kind, followed by the target of a link or by the SHA-256 of a file."""
    if stat.S_ISDIR(mode):
        return b"folder"
    if stat.S_ISLNK(mode):
        return b"link " + os.fsencode(os.readlink(path))

    hasher = hashlib.sha256()
    with open(path, "rb", buffering=0) as file:
        while count := file.readinto(buffer):
            hasher.update(buffer[:count])

    kind = b"program " if mode & stat.S_IXUSR else b"file "
    return kind + hasher.hexdigest().encode()


def _others_can_change(status: os.stat_result, *, sticky: bool) -> bool:
    """Tell whether somebody other than root, root's group and this process's user may change an entry.

    `sticky` excuses a folder like /tmp, in which others can add entries but cannot replace ours. That is
    enough for a folder around the server's files, but not for one among them.
    """
    if status.st_uid not in {_ROOT, os.geteuid()}:
        return True

    if stat.S_ISLNK(status.st_mode):  # the permissions of a link mean nothing
        return False
    if sticky and status.st_mode & stat.S_ISVTX:
        return False

    if status.st_mode & stat.S_IWOTH:
        return True
    return bool(status.st_mode & stat.S_IWGRP) and status.st_gid != _ROOT
