"""Detect files that are not really weights: Git LFS pointers, error pages and partial downloads."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from mythos.errors import WeightsError

_START_BYTES: Final = 1024
_POINTER: Final = b"version https://git-lfs.github.com/spec/"
_UNFINISHED: Final = frozenset({".aria2", ".crdownload", ".incomplete", ".part", ".partial"})
"""Suffixes that download tools give to unfinished files. aria2 writes its marker beside the file."""
_PAGE: Final = re.compile(rb"(?:\xef\xbb\xbf)?\s*<[!?A-Za-z][^\0]{8}")
"""Matches only text: a safetensors header of 60 bytes also begins with `<`, but zero bytes follow."""


def refuse_pointer(path: Path) -> None:
    """Raise `WeightsError` for a Git LFS pointer."""
    start = _first_bytes(path)
    if not start.startswith(_POINTER):
        return

    message = f"{path.name} is a Git LFS pointer"
    size_line = re.search(rb"^size ([0-9]{1,18})$", start, re.MULTILINE)
    if size_line:
        message += f" to {int(size_line[1]):,} bytes that were not fetched"
    raise WeightsError(message, advice="Fetch the files (git lfs pull), or remove those that are not needed.")


def refuse_unfinished(path: Path) -> None:
    """Raise `WeightsError` for a download tool's marker of an unfinished download."""
    if path.suffix in _UNFINISHED:
        raise WeightsError(
            f"{path.name} belongs to an unfinished download",
            advice="Finish the download, or remove this file and the one that it belongs to.",
        )


def refuse_page(path: Path) -> None:
    """Raise `WeightsError` for weights that are a web page, or a pointer."""
    refuse_pointer(path)
    start = _first_bytes(path)
    if _PAGE.match(start):
        raise WeightsError(
            f"{path.name} is a web page, not a model",
            found=ascii(start[:60].decode(errors="replace").strip()),
            advice="The server sent an error or a login page. Download the file again.",
        )


def _first_bytes(path: Path) -> bytes:
    with open(path, "rb") as file:
        return file.read(_START_BYTES)
