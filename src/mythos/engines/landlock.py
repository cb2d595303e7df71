"""Confine a process that runs data queries: Landlock for files and signals, seccomp for the rest.

    around([cache], [data])      # at its start, before anything large is loaded and threads are made
    around([mine], [data])       # once its question is known; this narrows the first restriction
    alone()                      # no sockets, no access to other processes, no chmod or chown

If a malicious document takes over its parser, the attacker gets only the data that the process was given:
none of the hub's keys or databases, no rows cached for others, and no network. It can still read what `/proc`
shows everybody about a process whose PID it guesses, such as the command line (`hidepid=2` prevents that).
Where Landlock is too old for truncation (before Linux 6.2) or signals (6.12), seccomp denies them. On a
kernel without Landlock (before 5.13) only the seccomp filters apply, and `around` returns 0.
"""

from __future__ import annotations

import ctypes
import os
import stat
import struct
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from mythos.engines.confine import close_gaps, confine_reader
from mythos.errors import MachineError

__all__ = ["alone", "around", "of_databases"]

# Landlock's system calls and their flags; see landlock(7).
_CREATE_RULESET: Final = 444
_ADD_RULE: Final = 445
_RESTRICT_SELF: Final = 446
_ASK_FOR_VERSION: Final = 1
_PATH_BENEATH: Final = 1

# Rights on files, one bit each.
_EXECUTE: Final = 1 << 0
_WRITE_FILE: Final = 1 << 1
_READ_FILE: Final = 1 << 2
_READ_DIR: Final = 1 << 3
_TRUNCATE: Final = 1 << 14
_DEVICE_CONTROL: Final = 1 << 15
_ALL_RIGHTS: Final = ~0
_RIGHTS_OF_FILES: Final = _EXECUTE | _WRITE_FILE | _READ_FILE | _TRUNCATE | _DEVICE_CONTROL
"""The rights that a rule for a single file may have. The others apply to folders alone."""

_RIGHT_COUNTS: Final = {1: 13, 2: 14, 3: 15, 5: 16}
"""How many rights Landlock knows, from each of these versions on."""
_TRUNCATION_SINCE: Final = 3
_NETWORK_SINCE: Final = 4
_SIGNALS_SINCE: Final = 6
_SCOPES: Final = 0b11
"""Blocks abstract Unix sockets and signals to processes outside the sandbox, since version 6."""

_PR_SET_NO_NEW_PRIVS: Final = 38
_CAPABILITY_VERSION_3: Final = 0x20080522
_CAPABILITY_SETS: Final = struct.Struct("=6I")
"""The effective, permitted and inheritable sets: first their low words, then their high words."""
_CAP_DAC_READ_SEARCH: Final = 1 << 2

_SYSTEM_PATHS: Final = (
    *("/usr", "/lib", "/lib64", "/bin", "/sys", "/dev/urandom", "/dev/random"),
    *("/etc/ld.so.cache", "/etc/localtime", "/etc/alternatives", "/etc/passwd", "/etc/group"),
    *("/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/ssl", "/etc/pki"),
)


def around(writable: Iterable[Path], readable: Iterable[Path]) -> int:
    """Restrict this thread and its future threads and children to these files and system files.

    Args:
        writable: folders that may be changed.
        readable: may be read, beside the interpreter, this package and the system's libraries.

    Returns:
        The version of Landlock; 0 if the kernel has none, in which case file access is not restricted.

    Raises:
        MachineError: the kernel has it and refused.
    """
    version = available()
    if version < _SIGNALS_SINCE:
        close_gaps(truncation=version < _TRUNCATION_SINCE, signals=True)

    package = Path(__file__).parents[1]
    programs = (sys.prefix, sys.base_prefix, sys.exec_prefix, package, *_SYSTEM_PATHS)
    return _restrict(
        ([package.parent], _READ_DIR),  # Python lists this folder to import the package
        (programs, _EXECUTE | _READ_FILE | _READ_DIR),
        (["/proc"], _READ_FILE),  # DuckDB does not start without its `cgroup`
        (readable, _READ_FILE | _READ_DIR),
        ((*writable, "/dev/null"), _ALL_RIGHTS & ~_EXECUTE),
    )


def restrict_server(writable: Iterable[str | Path], readable: Iterable[str | Path]) -> None:
    """Restrict the server of a cell that has no namespaces. It may run what it compiles.

    Raises:
        MachineError: the kernel has no Landlock, or refused.
    """
    if available() < _TRUNCATION_SINCE:
        close_gaps(truncation=True, signals=False)  # a server has to end its workers

    version = _restrict(
        ((*readable, *_SYSTEM_PATHS, "/sbin", "/proc"), _EXECUTE | _READ_FILE | _READ_DIR),
        # CUDA names its threads in /proc/PID/task/TID/comm, and a rule cannot name a future process.
        (["/proc"], _WRITE_FILE | _TRUNCATE),
        ((*writable, "/dev/null", "/dev/zero"), _ALL_RIGHTS),
    )
    if version == 0:
        raise _refusal()


def available() -> int:
    """Return the kernel's version of Landlock; 0 if it has none."""
    version = _syscall(_CREATE_RULESET, None, 0, _ASK_FOR_VERSION)
    return max(0, version)


def _restrict(*allowed: tuple[Iterable[str | Path], int]) -> int:
    """Deny all but these rights on these paths. Return Landlock's version, or 0 if nothing was restricted."""
    version = available()
    if version == 0:
        return 0

    # The kernel refuses a ruleset or a rule that names a right which it does not know.
    right_count = max(count for since, count in _RIGHT_COUNTS.items() if version >= since)
    supported_rights = (1 << right_count) - 1

    ruleset = _create_ruleset(version, supported_rights)
    try:
        for paths, rights in allowed:
            for path in paths:
                _allow(ruleset, path, rights & supported_rights)

        _drop_privileges()
        if _syscall(_RESTRICT_SELF, ruleset, 0) < 0:
            raise _refusal()
    finally:
        os.close(ruleset)

    return version


def _create_ruleset(version: int, denied_rights: int) -> int:
    """Create an empty ruleset, and return its descriptor. A kernel gets only the fields that it knows.

    Once it is in force, each of `denied_rights` is denied wherever no rule allows it.
    """
    attributes = struct.pack("=Q", denied_rights)
    if version >= _NETWORK_SINCE:
        attributes += struct.pack("=Q", 0)  # the network is left to seccomp
    if version >= _SIGNALS_SINCE:
        attributes += struct.pack("=Q", _SCOPES)

    ruleset = _syscall(_CREATE_RULESET, attributes, len(attributes), 0)
    if ruleset < 0:
        raise _refusal()
    return ruleset


def of_databases() -> list[Path]:
    """List the files in which libpq finds services, passwords and certificates.

    A query's process is allowed to read them, so that it can fetch tables from PostgreSQL.
    """
    paths = [Path.home() / name for name in (".pg_service.conf", ".pgpass", ".postgresql")]
    paths.append(Path("/etc/postgresql-common"))

    for variable in ("PGSERVICEFILE", "PGPASSFILE", "PGSYSCONFDIR"):
        if value := os.environ.get(variable):
            paths.append(Path(value))
    return paths


def alone() -> None:
    """Deny sockets and access to other processes, for all threads and children.

    Raises:
        MachineError: the kernel refused.
    """
    _drop_privileges()
    confine_reader()


def _drop_privileges() -> None:
    """Drop all capabilities except reading other users' files, which Landlock still limits.

    A process that root started would otherwise keep root's powers. This also sets `no_new_privs`, without
    which the kernel lets no unprivileged process use Landlock or seccomp.
    """
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(_PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0:
        raise _refusal()

    header = ctypes.create_string_buffer(struct.pack("=Ii", _CAPABILITY_VERSION_3, 0))  # 0 is this thread
    present_sets = ctypes.create_string_buffer(_CAPABILITY_SETS.size)
    if libc.capget(header, present_sets) != 0:
        raise _refusal()

    _effective, permitted, *_ = _CAPABILITY_SETS.unpack(present_sets.raw)
    retained = permitted & _CAP_DAC_READ_SEARCH
    new_sets = _CAPABILITY_SETS.pack(retained, retained, 0, 0, 0, 0)  # as effective and as permitted
    if libc.capset(header, new_sets) != 0:
        raise _refusal()


def _allow(ruleset: int, path: str | Path, rights: int) -> None:
    """Add a rule for a file, or for a folder and all below it. A path that does not exist is skipped."""
    try:
        descriptor = os.open(path, os.O_PATH | os.O_CLOEXEC)
    except FileNotFoundError:
        return

    try:
        if not stat.S_ISDIR(os.fstat(descriptor).st_mode):
            rights &= _RIGHTS_OF_FILES  # the kernel refuses a folder's rights in a rule for a file

        rule = struct.pack("=Qi", rights, descriptor)
        if _syscall(_ADD_RULE, ruleset, _PATH_BENEATH, rule, 0) < 0:
            raise _refusal()
    finally:
        os.close(descriptor)


def _syscall(number: int, *arguments: int | bytes | None) -> int:
    """Make a system call for which the C library has no function. A negative result is a failure."""
    libc = ctypes.CDLL(None, use_errno=True)
    # syscall(2) reads each argument as a long, but ctypes would pass a Python integer as a C int.
    c_arguments = [ctypes.c_long(value) if isinstance(value, int) else value for value in arguments]
    return int(libc.syscall(ctypes.c_long(number), *c_arguments))


def _refusal() -> MachineError:
    """Return the error for a system call of Landlock that has just failed."""
    return MachineError("the kernel refused to restrict this process", found=os.strerror(ctypes.get_errno()))
