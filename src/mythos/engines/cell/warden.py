"""The warden: a cell's supervisor, which holds no secret and reports when the cell's processes are gone.

    python -m mythos.engines.cell.warden FD

The front starts it, or `serve` forks it for a front of another user. It sends the cell's last two frames:
`ended` as soon as the custodian is gone, and `empty` once the kernel has released every process below it.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import shutil
import signal
import socket
import struct
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

from mythos._base import linux, strict_json
from mythos.engines.cell.client import process_space
from mythos.engines.cell.custodian import run_custodian
from mythos.engines.cell.stage import make_stage
from mythos.engines.process import Channel, describe_error, silence_standard_streams

# Options of prctl(2).
_DIE_WITH_PARENT = 1
_ADOPT_ORPHANS = 36
_Connect = Callable[[socket.socket], Channel]
"""Makes the custodian's channel to the front. A confidential pod passes one that inspects the frames."""


def guard(sock: socket.socket, connect: _Connect = Channel) -> NoReturn:
    """Run one cell for the front at the other end of `sock`. Call in a process with one thread."""
    silence_standard_streams()
    with contextlib.suppress(PermissionError):  # it leads a session already
        os.setpgid(0, 0)
    linux.call("prctl", _ADOPT_ORPHANS, 1, 0, 0, 0)
    stage = make_stage()
    (read_fd, write_fd) = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    warden = os.getpid()
    if (custodian := os.fork()) == 0:
        _be_custodian(sock, connect, stage, write_fd, warden)
    handle = linux.open_process(custodian)
    events = select.poll()
    events.register(handle, select.POLLIN)
    events.register(sock, select.POLLRDHUP)

    def kill(*_: object) -> None:
        with contextlib.suppress(ProcessLookupError):
            linux.signal_process(handle, signal.SIGKILL)

    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, kill)
    events.poll()
    kill()  # the front has left, and a stopped custodian would not notice
    ended = {"kind": "ended", "status": os.waitstatus_to_exitcode(os.waitpid(custodian, 0)[1])}
    with contextlib.suppress(OSError, ValueError):
        ended |= strict_json.loads(os.read(read_fd, select.PIPE_BUF))
    channel = Channel(sock)
    with contextlib.suppress(OSError):
        channel.send(ended, fresh=True)  # the custodian may have left half a frame
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()
    shutil.rmtree(stage, ignore_errors=True)
    with contextlib.suppress(OSError):
        channel.send({"kind": "empty"})
    os._exit(0)


def _be_custodian(
    sock: socket.socket, connect: _Connect, stage: Path, write_fd: int, warden: int
) -> NoReturn:
    def end(error: BaseException) -> NoReturn:
        try:
            words = describe_error(error)
            os.write(write_fd, json.dumps({**words, "message": words["message"][:600]}).encode())
        finally:
            os._exit(1)

    try:
        linux.call("prctl", _DIE_WITH_PARENT, signal.SIGKILL, 0, 0, 0)
        if os.getppid() == warden:
            front = struct.unpack("3I", sock.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1]
            run_custodian(connect(sock), front, stage, {"space": process_space(), "groups": [warden]}, end)
    except BaseException as error:  # noqa: BLE001 (only its type is reported: its text may be secret)
        end(error)
    os._exit(0)


def serve(listener: socket.socket, connect: _Connect = Channel) -> NoReturn:
    """Give every front that connects a cell of its own, under this process's user."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel reaps the wardens
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit())  # PID 1 has no default action
    while True:
        sock, _ = listener.accept()
        with sock:
            if os.fork() == 0:
                try:
                    listener.close()
                    for number in (signal.SIGCHLD, signal.SIGTERM):
                        signal.signal(number, signal.SIG_DFL)
                    guard(sock, connect)
                finally:
                    os._exit(70)


if __name__ == "__main__":
    guard(socket.socket(fileno=int(sys.argv[1])))
