"""Prepare a process to run a sandboxed server: its limits, its namespaces, and its *stage*.

The stage is a private folder that holds the mounts and the scratch space of one sandbox.
"""

# ruff: noqa: S108 (/tmp and /dev/shm are the cell's own)
from __future__ import annotations

import contextlib
import os
import resource
import shutil
import tempfile
from collections.abc import Generator
from pathlib import Path
from typing import Final

from mythos._base import linux
from mythos._base.resources import read_setting
from mythos.engines.cell.walls import IsolationSupport, enter, mount_memory

_DETACH: Final = 2  # MNT_DETACH of umount2(2)
_MOUNTS: Final = Path("/proc/self/mounts")
_STAGE_BYTES: Final = 1 << 20  # it holds only mount points and a few small files


def make_stage() -> Path:
    """Create the private folder for the mounts and scratch space of one sandbox, in memory if possible.

    Without namespaces the server runs what it compiles from there, and containers mount /dev/shm `noexec`.
    """
    in_memory = ["/dev/shm"]
    if _file_system_at("/tmp") == "tmpfs":
        in_memory.append("/tmp")

    writable = [folder for folder in in_memory if os.access(folder, os.W_OK)]
    executable = [folder for folder in writable if not os.statvfs(folder).f_flag & os.ST_NOEXEC]

    candidates = executable or writable
    parent = candidates[0] if candidates else None  # None is the system's folder for temporary files
    return Path(tempfile.mkdtemp(prefix="mythos-cell-", dir=parent))


def _file_system_at(mount_point: str) -> str | None:
    """Return the type of the file system that was last mounted at this path, if any was."""
    file_system = None
    for line in read_setting(_MOUNTS).splitlines():
        _source, mounted_at, mounted_type, *_ = line.split()
        if mounted_at == mount_point:
            file_system = mounted_type
    return file_system


@contextlib.contextmanager
def temporary_stage() -> Generator[Path]:
    """Create a folder with `make_stage` and remove it afterwards.

    This is for a trial or a probe, which has no supervising process (`warden`) to clean up after it.
    """
    stage = make_stage()
    try:
        yield stage
    finally:
        with contextlib.suppress(OSError):  # it is mounted only if `enter_sandbox` had namespaces
            linux.call("umount2", os.fsencode(stage), _DETACH)
        shutil.rmtree(stage, ignore_errors=True)


def enter_sandbox(support: IsolationSupport, stage: Path) -> None:
    """Enter the namespaces that this process shares with its server. Call while there is one thread."""
    _set_limits()
    if support.bubblewrap:
        enter()
        mount_memory(stage, _STAGE_BYTES, 0o700)


def _set_limits() -> None:
    """Set what a server inherits, such as having no core dumps. Call while this process is dumpable."""
    # A core dump would hold the weights. If one is written after all, this leaves the memory out of it.
    Path("/proc/self/coredump_filter").write_text("0", encoding="ascii")

    # A limit of 0 does not stop a dump into a pipe, as systemd sets it up; a limit of 1 does (fs/coredump.c).
    core_bytes = 1 if _hard_limit(resource.RLIMIT_CORE) else 0
    _set_limit(resource.RLIMIT_CORE, core_bytes)

    # A descriptor is needed for each shard and for each running request.
    _set_limit(resource.RLIMIT_NOFILE, _hard_limit(resource.RLIMIT_NOFILE))

    # NCCL locks memory. It gets the hard limit, or no limit at all if this process may raise that.
    for locked_bytes in (_hard_limit(resource.RLIMIT_MEMLOCK), resource.RLIM_INFINITY):
        with contextlib.suppress(ValueError):
            _set_limit(resource.RLIMIT_MEMLOCK, locked_bytes)

    os.umask(0o022)  # the server's user must get through the folders that are made for it


def _hard_limit(kind: int) -> int:
    """Return the value up to which this process may raise a resource limit."""
    _soft, hard = resource.getrlimit(kind)
    return hard


def _set_limit(kind: int, value: int) -> None:
    """Set a resource limit so that the server cannot raise it again."""
    resource.setrlimit(kind, (value, value))
