"""Build seccomp filters from rules, and load them. `confine` says which rules each process gets.

A filter is a program in classic BPF, written here by hand so that no system library is needed. The kernel
runs it for each system call, on a `struct seccomp_data` (seccomp(2)). It has one register, and jumps only
forwards.

Each function here returns one *rule*: a few instructions that either give a verdict or go on to the next
rule. A rule finds the number of the call in the register, and leaves it there for the next.
"""

from __future__ import annotations

import ctypes
import errno
import os
import platform
import struct
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from mythos._base.syscalls import AUDIT_ARCHITECTURE, numbers
from mythos.errors import MachineError

_PR_SET_NO_NEW_PRIVS: Final = 38
_SECCOMP_SET_MODE_FILTER: Final = 1
_SECCOMP_FILTER_FLAG_TSYNC: Final = 1

# Verdicts. The low bits of `_FAIL_WITH_ERRNO` carry the error number.
_KILL_PROCESS: Final = 0x8000_0000
_FAIL_WITH_ERRNO: Final = 0x0005_0000
_ALLOW: Final = 0x7FFF_0000

# Operations.
IF_EQUAL: Final = 0x15  # BPF_JMP | BPF_JEQ | BPF_K
IF_ANY_BIT: Final = 0x45  # BPF_JMP | BPF_JSET | BPF_K
_IF_AT_LEAST: Final = 0x35  # BPF_JMP | BPF_JGE | BPF_K
_LOAD: Final = 0x20  # BPF_LD | BPF_W | BPF_ABS
_AND: Final = 0x54  # BPF_ALU | BPF_AND | BPF_K
_RETURN: Final = 0x06  # BPF_RET | BPF_K

# The layout of `struct seccomp_data`. The register holds one word, which is half of an argument.
_CALL_NUMBER_OFFSET: Final = 0
_ARCHITECTURE_OFFSET: Final = 4
_ARGUMENTS_OFFSET: Final = 16
_ARGUMENT_BYTES: Final = 8
_WORD_BYTES: Final = 4

_SOCK_FILTER: Final = struct.Struct("=HBBI")


class Instruction(NamedTuple):
    """One instruction of a filter. A test skips some of the following instructions, by its result."""

    operation: int
    value: int
    skip_if_true: int = 0
    skip_if_false: int = 0


Rules = list[Instruction]

_LOAD_CALL_NUMBER: Final = Instruction(_LOAD, _CALL_NUMBER_OFFSET)


def allow(calls: Iterable[str]) -> Rules:
    """Allow these calls, whatever the later rules say."""
    call_numbers = numbers()

    rules: Rules = []
    for call in calls:
        rules.append(Instruction(IF_EQUAL, call_numbers[call], skip_if_false=1))
        rules.append(Instruction(_RETURN, _ALLOW))
    return rules


def deny(calls: Iterable[str], error: int) -> Rules:
    """Let those of these calls that this architecture has fail with `error`. With 0 they seem to succeed."""
    call_numbers = numbers()

    rules: Rules = []
    for call in calls:
        if call in call_numbers:
            rules.append(Instruction(IF_EQUAL, call_numbers[call], skip_if_false=1))
            rules.append(_fail_with(error))
    return rules


def deny_numbers_from(first_number: int) -> Rules:
    """Let every call with this number or a higher one fail as if the kernel did not have it.

    This covers calls that no list can name: those of later kernels, and those of the x32 ABI.
    """
    return [
        Instruction(_IF_AT_LEAST, first_number, skip_if_false=1),
        _fail_with(errno.ENOSYS),
    ]


def deny_if(call: str, *, argument: int, test: int, value: int, error: int = errno.EPERM) -> Rules:
    """Deny a call if the low word of an argument passes a test, `IF_EQUAL` or `IF_ANY_BIT`."""
    return _for_call(
        call,
        _load_argument(argument),
        Instruction(test, value, skip_if_false=1),
        _fail_with(error),
    )


def deny_unless(call: str, *, argument: int, test: int, value: int) -> Rules:
    """Deny a call unless the low word of an argument passes a test, `IF_EQUAL` or `IF_ANY_BIT`."""
    return _for_call(
        call,
        _load_argument(argument),
        Instruction(test, value, skip_if_true=1),
        _fail_with(errno.EPERM),
    )


def deny_unless_among(call: str, *, argument: int, values: Sequence[int], error: int) -> Rules:
    """Deny a call unless the low word of an argument is one of these values."""
    comparisons: Rules = []
    for index, value in enumerate(values):
        later_comparisons = len(values) - index - 1
        # A match skips the later comparisons, and the one instruction that fails the call.
        comparisons.append(Instruction(IF_EQUAL, value, skip_if_true=later_comparisons + 1))

    return _for_call(call, _load_argument(argument), *comparisons, _fail_with(error))


def deny_if_flags(call: str, *, argument: int, mask: int, value: int) -> Rules:
    """Deny a call if the bits of an argument that `mask` selects are exactly `value`."""
    return _for_call(
        call,
        _load_argument(argument),
        Instruction(_AND, mask),
        Instruction(IF_EQUAL, value, skip_if_false=1),
        _fail_with(errno.EACCES),
    )


def deny_unless_null(call: str, *, argument: int) -> Rules:
    """Deny a call unless an argument is the null pointer, which means that both of its words are zero."""
    return _for_call(
        call,
        _load_argument(argument),
        Instruction(IF_EQUAL, 0, skip_if_false=2),  # a low word that is not zero jumps to the failure
        _load_argument(argument, word=1),
        Instruction(IF_EQUAL, 0, skip_if_true=1),
        _fail_with(errno.EPERM),
    )


def _for_call(call: str, *checks: Instruction) -> Rules:
    """Run the checks for this call alone. They overwrite the register, so the number is loaded again."""
    body = [*checks, _LOAD_CALL_NUMBER]
    skip_other_calls = Instruction(IF_EQUAL, numbers()[call], skip_if_false=len(body))
    return [skip_other_calls, *body]


def _load_argument(argument: int, word: int = 0) -> Instruction:
    """Load the low (0) or the high (1) word of an argument. Arguments are counted from 0."""
    return Instruction(_LOAD, _ARGUMENTS_OFFSET + argument * _ARGUMENT_BYTES + word * _WORD_BYTES)


def _fail_with(error: int) -> Instruction:
    """Return the instruction that makes a system call fail with this `errno`."""
    return Instruction(_RETURN, _FAIL_WITH_ERRNO | error)


def assemble(rules: Rules) -> bytes:
    """Make a whole filter, as an array of `struct sock_filter`. It allows what no rule denies."""
    program = [
        # Another architecture numbers its calls differently, and would slip past every rule.
        Instruction(_LOAD, _ARCHITECTURE_OFFSET),
        Instruction(IF_EQUAL, AUDIT_ARCHITECTURE[platform.machine()], skip_if_true=1),
        Instruction(_RETURN, _KILL_PROCESS),
        _LOAD_CALL_NUMBER,
        *rules,
        Instruction(_RETURN, _ALLOW),
    ]

    code = bytearray()
    for step in program:
        code += _SOCK_FILTER.pack(step.operation, step.skip_if_true, step.skip_if_false, step.value)
    return bytes(code)


class _SockFprog(ctypes.Structure):
    """The kernel's `struct sock_fprog`: the number of a filter's instructions, and a pointer to them."""

    _fields_ = [("length", ctypes.c_ushort), ("filter", ctypes.c_char_p)]


def load_filter(code: bytes) -> None:
    """Add a filter to all threads of this process, which can gain no privileges from then on."""
    prctl(_PR_SET_NO_NEW_PRIVS, 1)  # without this, the kernel takes a filter only from a privileged process

    libc = ctypes.CDLL(None, use_errno=True)
    program = _SockFprog(len(code) // _SOCK_FILTER.size, code)
    result = libc.syscall(
        ctypes.c_long(numbers()["seccomp"]),
        ctypes.c_ulong(_SECCOMP_SET_MODE_FILTER),
        ctypes.c_ulong(_SECCOMP_FILTER_FLAG_TSYNC),
        ctypes.byref(program),
    )
    if result != 0:
        raise MachineError(
            "the kernel did not take the engine's filter",
            found=f"{result}, {os.strerror(ctypes.get_errno())}",
            advice="Enable CONFIG_SECCOMP_FILTER; in a container allow seccomp(2).",
        )


def prctl(option: int, value: int) -> None:
    """Set an option of this process. Raises `MachineError` if the kernel refuses."""
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(option, ctypes.c_ulong(value), 0, 0, 0) != 0:
        reason = os.strerror(ctypes.get_errno())
        raise MachineError("prctl failed", found=f"option {option}: {reason}")
