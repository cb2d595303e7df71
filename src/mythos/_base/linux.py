"""Linux calls that Python has no function for, or that some of its builds lack.

conda-forge's and uv's Pythons are built against an old C library, and so have neither `os.memfd_create` nor
`os.pidfd_open` nor the seals of `fcntl`. Calling the kernel by number works with every build.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os
from typing import Final

from mythos._base.syscalls import numbers

_MFD_CLOEXEC: Final = 0x1
_MFD_ALLOW_SEALING: Final = 0x2
_MFD_NOEXEC_SEAL: Final = 0x8
"""Since Linux 6.3; hardened hosts (vm.memfd_noexec=2) refuse a memfd without it."""
_F_ADD_SEALS: Final = 1033
_ALL_SEALS: Final = 0xF
"""F_SEAL_SEAL, F_SEAL_SHRINK, F_SEAL_GROW and F_SEAL_WRITE."""

_LIBC: Final = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: object) -> int:
    """Make a system call and return its result. Arguments are numbers, bytes, buffers or None.

    Raises:
        OSError: the kernel refused.
    """
    # `syscall` reads each argument as a long, but ctypes would pass a Python integer as a 32-bit int.
    number = ctypes.c_long(numbers()[name])
    c_arguments = [ctypes.c_long(value) if isinstance(value, int) else value for value in arguments]

    result = _LIBC.syscall(number, *c_arguments)
    if result < 0:
        error_number = ctypes.get_errno()
        raise OSError(error_number, os.strerror(error_number))
    return result


def memory_file(name: str) -> int:
    """Create an anonymous in-memory file (memfd) that is sealable and not executable.

    Returns:
        A descriptor that child processes do not inherit.
    """
    flags = _MFD_CLOEXEC | _MFD_ALLOW_SEALING
    try:
        return call("memfd_create", name.encode(), flags | _MFD_NOEXEC_SEAL)
    except OSError as error:
        if error.errno != errno.EINVAL:  # an older kernel does not know the flag
            raise
        return call("memfd_create", name.encode(), flags)


def freeze(descriptor: int) -> None:
    """Seal a memory file, so that nobody can change its bytes or its size any more."""
    fcntl.fcntl(descriptor, _F_ADD_SEALS, _ALL_SEALS)


def open_process(pid: int) -> int:
    """Return a pidfd, which is readable once the process has ended and never refers to another one."""
    return call("pidfd_open", pid, 0)


def signal_process(descriptor: int, number: int) -> None:
    """Send a signal to the process behind a pidfd."""
    call("pidfd_send_signal", descriptor, number, None, 0)
