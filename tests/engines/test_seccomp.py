"""The verdicts of assembled filters, which are interpreted here as seccomp(2) describes, and never loaded."""

import errno
import platform
import struct
import sys

import pytest

from mythos._base.syscalls import AUDIT_ARCHITECTURE, numbers
from mythos.engines import seccomp

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")

ALLOWED = 0x7FFF_0000
KILLED = 0x8000_0000
FAILED = 0x5_0000
LOAD, AND, RETURN = 0x20, 0x54, 0x06


def verdict(rules, call, third_argument=0, architecture=None):
    architecture = architecture or AUDIT_ARCHITECTURE[platform.machine()]
    data = struct.pack("=II7Q", numbers()[call], architecture, 0, 0, 0, third_argument, 0, 0, 0)
    program = list(struct.iter_unpack("=HBBI", seccomp.assemble(rules)))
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

    assert {verdict(rules, "socket", value) for value in denied} == {FAILED | error}
    assert {verdict(rules, "socket", value) for value in passed} == {FAILED | errno.EBUSY}
    assert {verdict(rules, "ptrace", value) for value in denied} == {FAILED | errno.EBUSY}
