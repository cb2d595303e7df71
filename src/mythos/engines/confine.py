"""Confine the engine process: seccomp deny lists, no core dumps, no tracing, no new privileges.

There are two filters, because the inference library needs some calls at its start and none of them later:

    before the library is imported (`confine_before_library`)
        files may be opened for reading only; none may be created, moved, removed or changed
        sockets only of the Unix family; no file descriptor may be passed to anybody
        no other program, no process beside this one, no tracing, no signals to others,
        no System V or POSIX shared memory, no calls newer than this filter (io_uring among them)
    after the library has started (`confine_after_library`, on all threads)
        no file may be opened at all, and no socket may be created, bound, connected or accepted

A third filter (`confine_reader`) is for a process that parses untrusted documents and needs files and child
processes. Landlock limits which files it opens. This filter covers what Landlock does not: the modes, owners
and times of files, sockets made through `io_uring`, and access to other processes of the same user.

Two more are for a cell: `server_filter` for a stock server, which needs children, sockets and devices, and
`confine_custodian` for the process that has started it.

A later filter can only forbid more (seccomp(2)), so none can be undone from inside. This module says what
each filter denies, and `seccomp` turns that into the kernel's instructions.
"""

from __future__ import annotations

import ctypes
import errno
import os
import resource
import signal
import socket
from typing import Final

from mythos._base.syscalls import UNIFIED, numbers
from mythos.engines import seccomp
from mythos.engines.seccomp import IF_ANY_BIT, IF_EQUAL, Rules

_PR_GET_DUMPABLE: Final = 3
_PR_SET_DUMPABLE: Final = 4
_PR_GET_SECCOMP: Final = 21
_PR_GET_NO_NEW_PRIVS: Final = 39
_PR_SET_PTRACER: Final = 0x59616D61
_CLONE_THREAD: Final = 0x10000

_DENIED_OPEN_FLAGS: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_APPEND

_DENIED_FILE_CHANGES: Final = """
    creat truncate rename renameat renameat2 mkdir mkdirat rmdir link linkat unlink unlinkat symlink
    symlinkat mknod mknodat chmod fchmod fchmodat chown fchown lchown fchownat setxattr lsetxattr
    fsetxattr removexattr lremovexattr fremovexattr utime utimes futimesat utimensat mount umount2
    pivot_root chroot swapon open_by_handle_at
""".split()
_DENIED_PROCESS_CALLS: Final = """
    execve execveat fork vfork ptrace process_vm_readv process_vm_writev kill tkill rt_sigqueueinfo
    rt_tgsigqueueinfo unshare setns kcmp perf_event_open bpf userfaultfd add_key request_key keyctl
    init_module finit_module kexec_load kexec_file_load setrlimit shmget msgget semget mq_open
    sendmsg sendmmsg
""".split()
_ALLOWED_NEWER_CALLS: Final = """
    close_range faccessat2 epoll_pwait2 futex_waitv futex_wake futex_wait futex_requeue mseal
""".split()
_DENIED_OPEN_CALLS: Final = "open openat memfd_create".split()
_DENIED_SOCKET_CALLS: Final = "socket socketpair connect bind listen accept accept4".split()

_READER_DENIED_FILE_CALLS: Final = """
    chmod fchmod fchmodat chown fchown lchown fchownat setxattr lsetxattr fsetxattr removexattr
    lremovexattr fremovexattr utime utimes futimesat mount umount2 pivot_root chroot swapon
    open_by_handle_at
""".split()
_READER_DENIED_PROCESS_CALLS: Final = """
    ptrace process_vm_readv process_vm_writev kcmp perf_event_open bpf userfaultfd add_key request_key
    keyctl unshare setns setsid setpgid setpriority ioprio_set sched_setscheduler sched_setparam
    sched_setattr shmget msgget semget mq_open
""".split()
_DENIED_CLONE_FLAGS: Final = 0x7E02_8000
"""Flags of clone(2): every new namespace below 2^32, and CLONE_PARENT."""

_SERVER_DENIED_CALLS: Final = """
    ptrace process_vm_readv process_vm_writev kcmp perf_event_open bpf userfaultfd add_key request_key keyctl
    unshare setns mount umount2 pivot_root chroot swapon open_by_handle_at init_module finit_module kexec_load
    kexec_file_load
""".split()
_AF_NETLINK: Final = 16
_SERVER_FAMILIES: Final = (socket.AF_UNIX, socket.AF_INET, socket.AF_INET6, _AF_NETLINK)
"""The sockets that a server may create. A vsock would lead past the network namespace to a VM's host."""

_SET_OWNER_COMMANDS: Final = (("fcntl", 8), ("fcntl", 15), ("ioctl", 0x8901), ("ioctl", 0x8902))
"""F_SETOWN, F_SETOWN_EX, FIOSETOWN and SIOCSPGRP, which make the kernel signal a process of one's choice."""
_FIRST_X32_CALL: Final = 0x4000_0000
"""System call numbers from here on belong to x32, another ABI of the same architecture."""


def confine_before_library() -> None:
    """Deny the calls that the library never needs. Call before importing it, while there is one thread.

    Raises:
        MachineError: the kernel refused a step; nothing secret may then be handled.
    """
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    hide_memory()
    _load(_initial_rules(socket.AF_UNIX))


def hide_memory() -> None:
    """Keep other processes of this user out of this one's memory, and let the lease's SIGALRM end it.

    A process inherits ignored and blocked signals from its parent, and either would disable that alarm.
    """
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGALRM])
    seccomp.prctl(_PR_SET_DUMPABLE, 0)


def server_filter(*, grouped: bool) -> bytes:
    """Build the filter of a cell's server.

    Args:
        grouped: keep all its processes in one process group: `setsid` and `setpgid` succeed without effect.
            A cell without a PID namespace needs that, so that ending the group ends them all.
    """
    rules = seccomp.deny_unless_among("socket", argument=0, values=_SERVER_FAMILIES, error=errno.EAFNOSUPPORT)
    rules += seccomp.deny_if("clone", argument=0, test=IF_ANY_BIT, value=_DENIED_CLONE_FLAGS)
    rules += seccomp.deny(_SERVER_DENIED_CALLS, errno.EPERM)
    if grouped:
        rules += seccomp.deny(("setsid", "setpgid"), error=0)
    rules += _deny_newer_calls()

    return seccomp.assemble(rules)


def confine_custodian() -> None:
    """Deny, on all threads, what a cell's custodian needed only to start its server: programs and writing."""
    # It reaches its server over TCP, and asyncio sends with `sendmsg` since Python 3.12.
    _load(_initial_rules(socket.AF_INET, allowed_call="sendmsg"))


def confine_after_library(*, reading: bool = False) -> None:
    """Deny, on all threads, the calls that the library needed only to start.

    Args:
        reading: still allow opening files for reading, for a library that imports its modules lazily.

    Raises:
        MachineError: a thread could not be covered.
    """
    rules: Rules = []
    if not reading:
        rules += seccomp.deny(_DENIED_OPEN_CALLS, errno.EPERM)
    rules += seccomp.deny(_DENIED_SOCKET_CALLS, errno.EPERM)

    _load(rules)


def confine_reader() -> None:
    """Deny sockets, access to other processes and changes to file metadata, on all threads.

    The process can still start and end children, which inherit the filter. They cannot leave the session or
    the process group, so killing the group ends them all.

    Raises:
        MachineError: a thread could not be covered.
    """
    rules = seccomp.deny_if("clone", argument=0, test=IF_ANY_BIT, value=_DENIED_CLONE_FLAGS)

    # These are allowed only on the calling process, which the id 0 stands for.
    for call in ("prlimit64", "sched_setaffinity"):
        rules += seccomp.deny_unless(call, argument=0, test=IF_EQUAL, value=0)

    # A file's times may be set only to the present, which a null pointer stands for.
    rules += seccomp.deny_unless_null("utimensat", argument=2)

    rules += seccomp.deny(_READER_DENIED_FILE_CALLS, errno.EPERM)
    rules += seccomp.deny(_READER_DENIED_PROCESS_CALLS, errno.EPERM)
    rules += seccomp.deny(_DENIED_SOCKET_CALLS, errno.EPERM)
    rules += _deny_newer_calls()

    _load(rules)


def close_gaps(*, truncation: bool, signals: bool) -> None:
    """Deny, on all threads, what an old version of Landlock does not know.

    Args:
        truncation: deny emptying a file that is not opened for writing.
        signals: deny signals to any other process. A filter cannot tell children from other processes, so
            children have to exit by themselves (`child.end`).

    Raises:
        MachineError: a thread could not be covered.
    """
    # These calls could do the same with arguments that the filter cannot inspect.
    rules = seccomp.deny(("openat2", "io_uring_setup", "pidfd_send_signal"), errno.ENOSYS)
    rules += seccomp.deny_numbers_from(_FIRST_X32_CALL)

    if truncation:
        rules += _deny_truncation()
    if signals:
        rules += _deny_signals_to_others()

    _load(rules)


def confinement() -> dict[str, int]:
    """Return this process's confinement as the kernel reports it, for the reply to an `audit` frame."""
    libc = ctypes.CDLL(None, use_errno=True)
    return {
        "dumpable": libc.prctl(_PR_GET_DUMPABLE, 0, 0, 0, 0),
        "noNewPrivileges": libc.prctl(_PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0),
        "seccomp": libc.prctl(_PR_GET_SECCOMP, 0, 0, 0, 0),  # 2 means that a filter is loaded
        "coreLimit": resource.getrlimit(resource.RLIMIT_CORE)[1],  # the hard limit
    }


def _initial_rules(socket_family: int, allowed_call: str = "") -> Rules:
    """Return the rules for a process that holds keys. It may create sockets of one family alone.

    They keep it from opening a file for writing, starting a program or sharing its memory, since each could
    carry secrets out. `allowed_call` is taken off the lists of denied calls.
    """
    rules: Rules = []
    for call, flags_argument in _open_calls():
        rules += seccomp.deny_if(
            call, argument=flags_argument, test=IF_ANY_BIT, value=_DENIED_OPEN_FLAGS, error=errno.EACCES
        )
    rules += seccomp.deny_unless("socket", argument=0, test=IF_EQUAL, value=socket_family)

    # A child would inherit the weights but not the lease's timer, so only threads may be made.
    rules += seccomp.deny_unless("clone", argument=0, test=IF_ANY_BIT, value=_CLONE_THREAD)

    # It may signal only its own threads.
    rules += seccomp.deny_unless("tgkill", argument=0, test=IF_EQUAL, value=os.getpid())
    rules += _deny_signals_through_descriptors()

    # The process cannot open its memory to others again, or raise its limit on core dumps.
    rules += seccomp.deny_if("prctl", argument=0, test=IF_EQUAL, value=_PR_SET_DUMPABLE)
    rules += seccomp.deny_if("prctl", argument=0, test=IF_EQUAL, value=_PR_SET_PTRACER)
    rules += seccomp.deny_unless_null("prlimit64", argument=2)

    denied_calls = [call for call in _DENIED_FILE_CHANGES + _DENIED_PROCESS_CALLS if call != allowed_call]
    rules += seccomp.deny(denied_calls, errno.EPERM)
    rules += _deny_newer_calls()
    return rules


def _deny_truncation() -> Rules:
    """Deny emptying a file, unless it is opened for writing, which every version of Landlock checks."""
    rules = seccomp.deny(("truncate",), errno.EACCES)

    mask = os.O_ACCMODE | os.O_TRUNC
    for call, flags_argument in _open_calls():
        # The access mode O_ACCMODE neither reads nor writes, so Landlock would ask for no right at all.
        for mode in (os.O_RDONLY, os.O_ACCMODE):
            rules += seccomp.deny_if_flags(call, argument=flags_argument, mask=mask, value=mode | os.O_TRUNC)
    return rules


def _deny_signals_to_others() -> Rules:
    """Deny every way to send a signal to another process, or to have the kernel send one."""
    rules: Rules = []
    for call in ("kill", "tgkill"):
        rules += seccomp.deny_unless(call, argument=0, test=IF_EQUAL, value=os.getpid())

    rules += seccomp.deny(("tkill", "rt_sigqueueinfo", "rt_tgsigqueueinfo"), errno.EPERM)
    rules += _deny_signals_through_descriptors()
    return rules


def _deny_signals_through_descriptors() -> Rules:
    """Deny giving a descriptor an owner, whom the kernel would signal when the descriptor is ready."""
    rules: Rules = []
    for call, command in _SET_OWNER_COMMANDS:
        rules += seccomp.deny_if(call, argument=1, test=IF_EQUAL, value=command)
    return rules


def _deny_newer_calls() -> Rules:
    """Deny all newer calls but a few harmless ones. That includes `io_uring`, and the calls of another ABI.

    A deny list cannot name calls that a later kernel adds. Since Linux 5.1 every new call has a number from
    `UNIFIED` (424) on, on all architectures, so that whole range is denied except `_ALLOWED_NEWER_CALLS`.

    They fail with ENOSYS, so the C library falls back to older calls whose arguments a filter can see: from
    `clone3` to `clone`, and from `openat2` to `openat`.
    """
    return seccomp.allow(_ALLOWED_NEWER_CALLS) + seccomp.deny_numbers_from(UNIFIED)


def _open_calls() -> list[tuple[str, int]]:
    """List this architecture's calls that open a file, each with the position of its flags argument."""
    calls = [("open", 1), ("openat", 2)]
    return [(call, flags_argument) for call, flags_argument in calls if call in numbers()]


def _load(rules: Rules) -> None:
    """Install these rules as a further seccomp filter of this process. That cannot be undone."""
    seccomp.load_filter(seccomp.assemble(rules))
