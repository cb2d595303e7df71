"""Serve the console behind an organisation's own sign-in, and keep a record of which official acted.

A reverse proxy signs people in, and names them in a header. Anybody could send that header, so the console
listens on a Unix socket in a folder that only the proxy's group can enter. The names stay in the data
directory: the log says only that the organisation acted.
"""

from __future__ import annotations

import contextlib
import json
import logging
import os
import socket
import stat
from collections.abc import Generator, Sequence
from pathlib import Path
from typing import Final

from starlette.requests import Request

from mythos._base.files import append_line
from mythos.errors import InputError, MachineError, MythosError
from mythos.home.party import Party
from mythos.units import Digest, Instant

RECORD: Final = "officials.jsonl"
"""The file in a party's folder with a line for the beginning and the outcome of each official's action."""

_HEADER: Final = "remote-user"
_LONGEST_NAME: Final = 256
_LOG: Final = logging.getLogger(__name__)


def listen_for_proxy(path: Path) -> socket.socket:
    """Listen on a Unix socket that only this user and the group of its folder can reach.

    Raises:
        InputError: somebody else could connect to the socket or replace it, or the path is taken.
    """
    folder = path.absolute().parent
    advice = f"Make it as root: install -d -o mythos -g PROXY_GROUP -m 750 {folder}"
    if not folder.is_dir():
        raise InputError(f"the socket's folder {folder} does not exist", advice=advice)

    status = folder.stat()
    if status.st_uid != os.geteuid() or status.st_mode & (stat.S_IWGRP | stat.S_IRWXO):
        raise InputError(
            f"other users of this machine could pose as the proxy in {folder}",
            expected="a folder of this user with the mode 750",
            found=f"the user {status.st_uid} and the mode {stat.S_IMODE(status.st_mode):o}",
            advice=advice,
        )

    if path.is_socket():  # an earlier console left it
        path.unlink()

    try:
        listener = socket.create_server(str(path), family=socket.AF_UNIX)
    except OSError as error:
        raise InputError(f"cannot listen on {path}", found=str(error), code="cannot_listen") from error

    path.chmod(0o666)  # the folder decides who gets this far
    return listener


def official_of(request: Request) -> str | None:
    """Return the name under which the proxy signed the sender in, or None unless it gave exactly one."""
    names = request.headers.getlist(_HEADER)
    if len(names) != 1:
        return None

    try:
        name = names[0].encode("latin-1").decode().strip()
    except UnicodeDecodeError:
        return None

    return name if name.isprintable() and 0 < len(name) <= _LONGEST_NAME else None


@contextlib.contextmanager
def on_record(party: Party, official: str | None, action: str, about: Sequence[Digest]) -> Generator[None]:
    """Record that an official begins an action, and after the block how it ended.

    Nothing is recorded for a page, which has no action, or without an official.

    Raises:
        MachineError: the beginning cannot be recorded. A revocation goes ahead even then.
    """
    if official is None or not action:
        yield
        return

    path = party.home.party(party.name) / RECORD

    def write(outcome: str) -> bool:
        entry = {"at": str(Instant.now()), "official": official, "action": action, "about": str(about[0])}
        line = json.dumps(entry | {"outcome": outcome}, ensure_ascii=False)
        try:
            append_line(path, line.encode())
        except OSError as error:
            _LOG.warning("%s cannot be written (%s), and lacks this line: %s", path, error.strerror, line)
            return False
        return True

    if not write("begun") and action != "revoke":
        raise MachineError(f"nothing was done, because {path} cannot be written", advice="Free disk space.")

    try:
        yield
    except MythosError as error:
        write(f"failed: {error.code}")
        raise

    write("done")
