"""Keep a service's file descriptor open across restarts by storing it with the supervisor.

This is systemd's protocol: a service sends a descriptor to `$NOTIFY_SOCKET` (sd_notify(3), `FDSTORE=1`), and
its next process inherits it as descriptor 3 or above (sd_listen_fds(3)). `DescriptorStore` implements the
supervisor's side for `mythos up`.
"""

from __future__ import annotations

import contextlib
import os
import select
import socket
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

_FIRST_FD: Final = 3
_SOCKET: Final = "NOTIFY_SOCKET"
# LISTEN_PID must be the service's own PID, so this shim sets it in the child and then calls exec.
_EXEC_SHIM: Final = """
import os, sys
given = int(sys.argv[1])
if given != 3:
    os.dup2(given, 3)
    os.close(given)
os.environ |= {"LISTEN_PID": str(os.getpid()), "LISTEN_FDS": "1", "LISTEN_FDNAMES": sys.argv[2]}
os.execv(sys.argv[3], sys.argv[3:])
"""


def descriptor_sender(name: str) -> Callable[[int], None] | None:
    """Return a function that stores a descriptor with the supervisor, or None if there is no supervisor."""
    address = os.environ.get(_SOCKET, "")
    if not address:
        return None
    if address.startswith("@"):
        address = "\0" + address[1:]

    def leave(descriptor: int) -> None:
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sock:
            sock.connect(address)
            socket.send_fds(sock, [f"FDSTORE=1\nFDNAME={name}".encode()], [descriptor])

    return leave


def left(name: str) -> int | None:
    """Return the last descriptor that the previous process stored under `name`. Call once, at startup."""
    if os.environ.pop("LISTEN_PID", "") != str(os.getpid()):
        return None
    names = os.environ.pop("LISTEN_FDNAMES", "").split(":")
    inherited = None
    for descriptor in range(_FIRST_FD, _FIRST_FD + int(os.environ.pop("LISTEN_FDS", "0"))):
        os.set_inheritable(descriptor, False)
        if names[descriptor - _FIRST_FD : descriptor - _FIRST_FD + 1] == [name]:
            if inherited is not None:
                os.close(inherited)
            inherited = descriptor
    return inherited


class DescriptorStore:
    """Holds the last descriptor that a service sent, until its other end is closed.

    Args:
        path: the socket to listen on. It must be in a private folder, since senders are not authenticated.
    """

    def __init__(self, path: Path) -> None:
        path.unlink(missing_ok=True)
        self._sock = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._sock.bind(str(path))
        self._path = path
        self._name = ""
        self._stored: int | None = None

    def receive(self) -> int | None:
        """Receive pending descriptors and return the one now stored, if any."""
        with contextlib.suppress(BlockingIOError):
            while True:
                message, descriptors, _, _ = socket.recv_fds(self._sock, 1024, 8, socket.MSG_CMSG_CLOEXEC)
                for descriptor in descriptors:
                    self._drop()
                    self._stored = descriptor
                    self._name = message.decode().partition("\nFDNAME=")[2]
        if self._stored is not None:
            poll = select.poll()
            poll.register(self._stored, 0)
            if poll.poll(0):  # with an empty event mask, only hang-ups and errors are reported
                self._drop()
        return self._stored

    def start(self, argv: Sequence[str]) -> tuple[list[str], dict[str, str], list[int]]:
        """Return the command line, environment and descriptors for the service's next process."""
        environment = {**os.environ, _SOCKET: str(self._path)}
        if (stored := self.receive()) is None:
            return [*argv], environment, []
        shim = [sys.executable, "-I", "-S", "-c", _EXEC_SHIM, str(stored), self._name]
        return [*shim, *argv], environment, [stored]

    def close(self) -> None:
        """Close the stored descriptor and remove the socket."""
        self._drop()
        self._sock.close()
        self._path.unlink(missing_ok=True)

    def _drop(self) -> None:
        if self._stored is not None:
            os.close(self._stored)
            self._stored = None
