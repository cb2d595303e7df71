"""Keep what a server compiles at its start, so that the next cell does not have to compile it again.

A cell's home folder is in memory and starts empty. `mythos cell try --save-cache` copies it out after a start
on plain weights. A recipe can pin that copy among its files, and each of its cells then starts with a
private, writable copy of it. Nothing is ever copied out of a cell that has sealed weights.
"""

from __future__ import annotations

import os
import shutil
import stat
from pathlib import Path
from typing import Final

from mythos.errors import EngineError, GrantError, InputError
from mythos.evidence.predicates import Recipe

CACHE_VARIABLE: Final = "MYTHOS_CACHE"
"""The variable of a recipe that names the folder, so that approvers see it with the command."""


def check_cache(folder: str, image: str) -> None:
    """Refuse a cache that is not a folder, or that a link could move out of the recipe's pinned files.

    `image` is the root of the recipe's image, inside which `folder` then lies, or "" if there is none.
    """
    path = os.path.realpath(image) + folder if image else folder
    if os.path.realpath(path) != path or not Path(path).is_dir():
        raise InputError(
            "the cache is not a folder" + (" in the image" if image else ""),
            expected="an absolute path without links",
            found=folder,
            advice="Write one with: mythos cell try --save-cache FOLDER",
        )


def restore_cache(recipe: Recipe, home: Path, user: int | None) -> None:
    """Fill the home folder of a server that has not started yet, if the recipe has a cache.

    The server may run what is in the cache, so the recipe's digest must cover it. `user` is to own the copy.
    """
    folder = recipe.environment.get(CACHE_VARIABLE)
    if folder is None:
        return

    image = recipe.files[0] if recipe.image else ""
    if not image and folder not in recipe.files:
        raise GrantError("the recipe's cache is not among its pinned files", found=folder, code="recipe")
    check_cache(folder, image)

    try:
        copy_cache(Path(image + folder), home, user)
    except OSError as error:
        raise EngineError(
            "the recipe's cache could not be copied into the cell",
            found=error.strerror or "",
            advice="It has to fit into scratch_bytes.",
            code="bad_recipe",
        ) from None


def copy_cache(source: Path, target: Path, user: int | None = None) -> None:
    """Copy the files, links and folders in `source` into the folder `target`, with their times.

    Build tools compare those times. `__pycache__` is left out, because a recipe's digest does not cover it.
    """
    for path in source.iterdir():
        copy = target / path.name
        status = path.lstat()
        if path.name == "__pycache__":
            continue

        if stat.S_ISLNK(status.st_mode):
            copy.symlink_to(path.readlink())
        elif stat.S_ISDIR(status.st_mode):
            copy.mkdir()
            copy_cache(path, copy, user)
        elif stat.S_ISREG(status.st_mode):
            shutil.copyfile(path, copy)
            # Of a file's mode, the recipe's digest covers only whether its owner may execute it.
            copy.chmod(0o755 if status.st_mode & stat.S_IXUSR else 0o644)
        else:  # a socket, a pipe or a device
            continue

        os.utime(copy, ns=(status.st_atime_ns, status.st_mtime_ns), follow_symlinks=False)
        if user is not None:
            os.chown(copy, user, user, follow_symlinks=False)
