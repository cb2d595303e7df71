"""Find out which isolation ("walls") this machine offers a cell, and enter the custodian's namespaces.

The custodian gets its own mount and network namespaces and shares them with the server. So no other process
sees its mounts, or reaches the loopback interface on which the server listens.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import shutil
import socket
import struct
import subprocess
import time
import zlib
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from mythos._base import child, linux
from mythos._base.resources import read_setting
from mythos.custody.recipe import FULL, NO_NAMESPACES, SHARED_USER

# Flags of mount(2).
READ_ONLY: Final = 0x1  # MS_RDONLY
NO_SUID_NO_DEVICES: Final = 0x6  # MS_NOSUID | MS_NODEV
NO_PROGRAMS: Final = 0x8  # MS_NOEXEC
REMOUNT: Final = 0x20  # MS_REMOUNT
_PRIVATE_TREE: Final = 0x44000  # MS_REC | MS_PRIVATE

# Flags of unshare(2).
_NEW_MOUNTS: Final = 0x20000
_NEW_USERS: Final = 0x1000_0000
_NEW_NETWORK: Final = 0x4000_0000

# See netdevice(7).
_SET_INTERFACE_FLAGS: Final = 0x8914  # SIOCSIFFLAGS
_UP_AND_RUNNING: Final = 0x41  # IFF_UP | IFF_RUNNING
_INTERFACE_REQUEST: Final = struct.Struct("16sH22x")  # the interface's name and its flags

_ROOT: Final = 0
_THREAD_EXIT_SECONDS: Final = 10
_UNUSED_USERS: Final = (range(1_900_000_000, 1_900_000_000 + (1 << 22)), range(60_706, 61_184))
"""Ranges that systemd's UIDS-GIDS.md lists as unused. The second is for containers with 65,536 users."""
_SYSTEM_PATH: Final = "/usr/bin:/bin:/usr/local/bin"


@dataclass(frozen=True, slots=True)
class IsolationSupport:
    """What this process can give a cell.

    Attributes:
        bubblewrap: the path of bwrap; None where there are no namespaces, and `lacking` then says why.
        processes: whether the cell gets a PID namespace. A container that masks /proc allows none.
        user: the user that the server becomes, if this process is root.
    """

    bubblewrap: str | None
    processes: bool
    user: int | None
    lacking: str = ""

    def level(self, front: int, changeable: str | None = None) -> tuple[str, str]:
        """Return the isolation level, and the reason why it is not `full` ("" if it is).

        Args:
            front: the user id of the API server.
            changeable: a file of the server that another user could change.
        """
        if self.bubblewrap is None:
            return NO_NAMESPACES, self.lacking

        # Without a spare user the server runs as this one, which must be neither root nor the API server's.
        if self.user is None and os.geteuid() in {_ROOT, front}:
            return SHARED_USER, "the cell has no user of its own: run `mythos cell serve` as another user"

        if changeable:
            return SHARED_USER, f"another user than root can change {changeable}"

        return FULL, ""


def probe() -> IsolationSupport:
    """Try to create the namespaces in a child process, and report which of them work."""
    user = _spare_user()
    bubblewrap = shutil.which("bwrap", path=_SYSTEM_PATH) or shutil.which("bwrap")
    if bubblewrap is None:
        return IsolationSupport(None, processes=False, user=user, lacking="bubblewrap is not installed")

    failure = ""
    for with_pid_namespace in (True, False):
        command = [bubblewrap, "--ro-bind", "/", "/", "--unshare-ipc", "--unshare-uts"]
        if with_pid_namespace:
            command += ["--unshare-pid", "--proc", "/proc"]

        try:
            trial = child.start([*command, "true"], stderr=subprocess.PIPE, preexec_fn=enter)
        except (OSError, subprocess.SubprocessError):
            failure = "this user may not create namespaces"
            break

        _, error_output = trial.communicate()
        if trial.returncode == 0:
            return IsolationSupport(bubblewrap, with_pid_namespace, user)
        failure = error_output.decode(errors="replace").strip()[:200]

    return IsolationSupport(None, processes=False, user=user, lacking=failure)


def _spare_user() -> int | None:
    """Choose a user id for the server from a range that systemd leaves unused. None unless this is root.

    It follows from this process's id, so that cells in one PID namespace get different users. Containers
    tend to use the same few process ids, so each namespace begins at another place in the range. The first
    range has a user for every possible process id. In the small second range, two cells can get the same one.
    """
    if os.geteuid() != _ROOT:
        return None

    # A container has only some of all user ids; see user_namespaces(7).
    mapped_ranges: list[range] = []
    for line in read_setting(Path("/proc/self/uid_map")).splitlines():
        first, _first_outside, count = map(int, line.split())
        mapped_ranges.append(range(first, first + count))

    namespace = Path("/proc/self/ns/pid")
    offset = zlib.crc32(bytes(namespace.readlink())) if namespace.is_symlink() else 0

    for unused_users in _UNUSED_USERS:
        user = unused_users[(offset + os.getpid()) % len(unused_users)]
        if any(user in mapped for mapped in mapped_ranges):
            return user
    return None


def enter() -> None:
    """Leave the host's mounts and network. Call while this process has one thread and is dumpable."""
    _wait_for_single_thread()

    user = os.geteuid()
    group = os.getegid()
    if user == _ROOT:
        linux.call("unshare", _NEW_MOUNTS | _NEW_NETWORK)
    else:
        # Any other user may mount only in a user namespace. It keeps its own ids there.
        linux.call("unshare", _NEW_MOUNTS | _NEW_NETWORK | _NEW_USERS)
        Path("/proc/self/setgroups").write_text("deny", encoding="ascii")  # required before `gid_map`
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1", encoding="ascii")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1", encoding="ascii")

    # No mount that is made from now on shows on the host.
    mount("", Path("/"), _PRIVATE_TREE)

    # The new network has only a loopback interface, which is down at first.
    with socket.socket() as handle:
        fcntl.ioctl(handle, _SET_INTERFACE_FLAGS, _INTERFACE_REQUEST.pack(b"lo", _UP_AND_RUNNING))


def _wait_for_single_thread() -> None:
    """Wait until the kernel has removed the threads that were joined, which takes a moment.

    The kernel refuses a new user namespace to a process that has several threads.
    """
    threads = Path("/proc/self/task")
    deadline = time.monotonic() + _THREAD_EXIT_SECONDS
    while len(list(threads.iterdir())) > 1 and time.monotonic() < deadline:
        time.sleep(0.001)


def mount(kind: str, place: Path, flags: int, options: str = "") -> None:
    """Mount a file system that has no source. With an empty `kind`, change the mount that is at `place`."""
    linux.call("mount", b"mythos", os.fsencode(place), kind.encode(), ctypes.c_ulong(flags), options.encode())


def mount_memory(place: Path, size: int, mode: int, flags: int = 0, *, huge: bool = False) -> bool:
    """Mount a tmpfs, and tell whether it is kept out of swap: only root may ask for that, since Linux 6.4."""
    place.mkdir(exist_ok=True)
    flags |= NO_SUID_NO_DEVICES
    options = f"size={size},mode={mode:o}"

    # The kernel may refuse either option, so the best combination is tried first.
    preferences = ["noswap,huge=within_size", "noswap", "huge=within_size"] if huge else ["noswap"]
    for preferred in preferences:
        try:
            mount("tmpfs", place, flags, f"{options},{preferred}")
        except OSError:
            continue
        return "noswap" in preferred

    mount("tmpfs", place, flags, options)
    return False
