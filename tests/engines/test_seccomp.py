"""The verdicts of assembled filters, which are interpreted here as seccomp(2) describes, and never loaded."""

import errno
import os
import platform
import socket
import struct
import sys
from functools import partial
from unittest.mock import Mock

import pytest

from mythos._base.syscalls import AUDIT_ARCHITECTURE, numbers
from mythos.engines import confine, seccomp

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")

ALLOWED = 0x7FFF_0000
KILLED = 0x8000_0000
FAILED = 0x5_0000
LOAD, AND, RETURN = 0x20, 0x54, 0x06


def verdict(rules, call, *arguments, architecture=None):
    architecture = architecture or AUDIT_ARCHITECTURE[platform.machine()]
    data = struct.pack("=II7Q", numbers()[call], architecture, 0, *arguments, *[0] * (6 - len(arguments)))
    code = rules if isinstance(rules, bytes) else seccomp.assemble(rules)
    program = list(struct.iter_unpack("=HBBI", code))
    register = 0

    while True:
        operation, if_true, if_false, value = program.pop(0)
        if operation == RETURN:
            return value
        if operation == LOAD:
            [register] = struct.unpack_from("=I", data, value)
        elif operation == AND:
            register &= value
        else:
            holds = {0x15: register == value, 0x35: register >= value, 0x45: register & value}[operation]
            del program[: if_true if holds else if_false]


def test_the_first_rule_that_names_a_call_decides():
    rules = seccomp.allow(["socket"]) + seccomp.deny(["socket", "absent", "ptrace"], errno.EIO)

    assert verdict(rules, "socket") == verdict(rules, "seccomp") == ALLOWED
    assert verdict(rules, "ptrace") == FAILED | errno.EIO


def test_a_call_of_another_architecture_kills_the_process():
    assert verdict(seccomp.allow(["socket"]), "socket", architecture=3) == KILLED


def test_calls_from_a_number_on_seem_not_to_exist():
    number = numbers()["socket"]

    verdicts = [verdict(seccomp.deny_numbers_from(number + step), "socket") for step in (-1, 0, 1)]

    assert verdicts == [FAILED | errno.ENOSYS, FAILED | errno.ENOSYS, ALLOWED]


@pytest.mark.parametrize(
    ("rule", "options", "passed", "denied", "error"),
    [
        (seccomp.deny_if, {"test": seccomp.IF_EQUAL, "value": 6}, [0, 2], [6, 6 + 2**32], errno.EPERM),
        (seccomp.deny_if, {"test": seccomp.IF_ANY_BIT, "value": 6, "error": errno.EIO}, [1], [2], errno.EIO),
        (seccomp.deny_unless, {"test": seccomp.IF_ANY_BIT, "value": 6}, [2, 5], [0, 1], errno.EPERM),
        (seccomp.deny_unless_among, {"values": [1, 2, 5], "error": errno.EIO}, [1, 2, 5], [0, 3], errno.EIO),
        (seccomp.deny_if_flags, {"mask": 6, "value": 2}, [0, 6], [2, 3], errno.EACCES),
        (seccomp.deny_unless_null, {}, [0], [1, 2**32, 2**63], errno.EPERM),
    ],
)
def test_a_rule_judges_one_argument_of_one_call_and_leaves_the_rest_to_later_rules(
    rule, options, passed, denied, error
):
    rules = rule("socket", argument=2, **options) + seccomp.deny(["socket", "ptrace"], errno.EBUSY)

    assert {verdict(rules, "socket", 0, 0, value) for value in denied} == {FAILED | error}
    assert {verdict(rules, "socket", 0, 0, value) for value in passed} == {FAILED | errno.EBUSY}
    assert {verdict(rules, "ptrace", 0, 0, value) for value in denied} == {FAILED | errno.EBUSY}


@pytest.fixture
def confined(monkeypatch):
    """Take a step of confinement without the kernel. Return a function that tells whether a call passes."""
    filters = []
    monkeypatch.setattr(seccomp, "load_filter", filters.append)

    def confined(step, **options):
        step(**options)
        [code] = filters
        return lambda *call: verdict(code, *call) == ALLOWED

    return confined


def test_a_custodian_can_read_and_reach_its_server_but_not_write_fork_or_open_its_memory(confined):
    passes = confined(confine.confine_custodian)
    allowed = [
        ("openat",),
        ("socket", socket.AF_INET),
        ("sendmsg",),
        ("clone", 0x10000),
        ("tgkill", os.getpid()),
        ("prlimit64",),
        ("close_range",),
    ]
    denied = [
        ("socket", socket.AF_UNIX),
        ("clone",),
        ("tgkill",),
        ("fcntl", 0, 8),
        ("prctl", 4),
        ("prctl", 0x59616D61),
        ("prlimit64", 0, 0, 1),
    ]
    denied += [("execve",), ("unlinkat",), ("io_uring_setup",)]
    denied += [("openat", 0, 0, flag) for flag in (os.O_WRONLY, os.O_RDWR, os.O_CREAT, os.O_TRUNC)]

    assert [call for call in allowed + denied if passes(*call)] == allowed


def test_a_reader_can_have_children_but_no_socket_and_no_hold_on_other_processes(confined):
    passes = confined(confine.confine_reader)
    allowed = [("clone",), ("execve",), ("prlimit64",), ("sched_setaffinity",), ("utimensat",)]
    denied = [("clone", 0x1000_0000), ("prlimit64", 1), ("sched_setaffinity", 1), ("utimensat", 0, 0, 1)]
    denied += [("fchmod",), ("setsid",), ("ptrace",), ("socket",), ("io_uring_setup",)]

    assert [call for call in allowed + denied if passes(*call)] == allowed


@pytest.mark.parametrize("reading", [True, False])
def test_a_started_library_has_no_sockets_and_opens_files_only_if_it_must(confined, reading):
    passes = confined(confine.confine_after_library, reading=reading)

    assert (passes("openat"), passes("connect")) == (reading, False)
    assert not any(map(passes, ("socket", "socketpair", "bind", "listen", "accept", "accept4")))


@pytest.mark.parametrize(("truncation", "signals"), [(True, False), (False, True)])
def test_each_gap_of_an_old_landlock_is_closed_on_request(confined, truncation, signals):
    passes = confined(confine.close_gaps, truncation=truncation, signals=signals)

    for mode in (os.O_RDONLY, os.O_ACCMODE):
        assert passes("openat", 0, 0, mode | os.O_TRUNC) == passes("truncate") != truncation
    assert passes("kill") == passes("tgkill") == passes("tkill") == passes("ioctl", 0, 0x8901) != signals
    assert passes("openat", 0, 0, os.O_WRONLY | os.O_TRUNC)
    assert passes("kill", os.getpid())
    assert not passes("openat2")


@pytest.mark.parametrize(("grouped", "new_session"), [(True, FAILED), (False, ALLOWED)])
def test_a_server_stays_in_its_namespaces_and_if_grouped_in_its_session(grouped, new_session):
    judged = partial(verdict, confine.server_filter(grouped=grouped))

    assert judged("setsid") == judged("setpgid") == new_session
    assert judged("socket", socket.AF_INET) == judged("clone") == ALLOWED
    assert judged("socket", 40) == FAILED | errno.EAFNOSUPPORT  # AF_VSOCK
    assert judged("clone", 0x1000_0000) == judged("setns") == FAILED | errno.EPERM
    assert set(map(judged, ("ptrace", "process_vm_readv", "unshare", "mount"))) == {FAILED | errno.EPERM}
    assert judged("io_uring_setup") == FAILED | errno.ENOSYS


def test_an_engine_has_no_network_and_no_way_to_hand_its_memory_on(confined, monkeypatch):
    monkeypatch.setattr(confine, "resource", Mock())
    monkeypatch.setattr(confine, "hide_memory", Mock())
    passes = confined(confine.confine_before_library)

    ways_out = "sendmsg sendmmsg ptrace process_vm_writev shmget mq_open execveat linkat setxattr add_key"
    assert list(filter(passes, ways_out.split())) == []
    assert (passes("socket", socket.AF_UNIX), passes("socket", socket.AF_INET)) == (True, False)
