"""What Landlock is asked for in each of its versions, with a stand-in for the kernel. See landlock(7)."""

import ctypes
import os
import struct
import sys
from pathlib import Path

import pytest

from mythos.engines import landlock
from mythos.errors import MachineError

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")

CREATE, ADD, RESTRICT = 444, 445, 446
EXECUTE, READ_FILE, READ_DIR = 1, 4, 8


class Kernel:
    def __init__(self, monkeypatch, version, refuses=None):
        self.version = version
        self.refuses = refuses
        self.rights = {}
        self.gaps = {}
        monkeypatch.setattr(ctypes, "CDLL", lambda *_, **__: self)
        monkeypatch.setattr(landlock, "close_gaps", self.gaps.update)

    def syscall(self, number, *arguments):
        if arguments[0] is None:
            return self.version or -1
        if number.value == self.refuses:
            return -1
        if number.value == CREATE:
            self.ruleset = list(memoryview(arguments[0]).cast("Q"))
            return os.open(os.devnull, os.O_RDONLY)
        if number.value == ADD:
            rights, descriptor = struct.unpack("=Qi", arguments[2])
            self.rights[Path(f"/proc/self/fd/{descriptor}").readlink()] = rights
        return 0

    def prctl(self, *_):
        return -(self.refuses == "prctl")

    def capget(self, _header, sets):
        sets.raw = b"\xff" * 24
        return -(self.refuses == "capget")

    def capset(self, _header, sets):
        self.capabilities = struct.unpack("=6I", sets)
        return -(self.refuses == "capset")


@pytest.mark.parametrize(
    ("version", "ruleset", "gaps"),
    [
        (2, [0x3FFF], {"truncation": True, "signals": True}),
        (3, [0x7FFF], {"truncation": False, "signals": True}),
        (4, [0x7FFF, 0], {"truncation": False, "signals": True}),
        (5, [0xFFFF, 0], {"truncation": False, "signals": True}),
        (6, [0xFFFF, 0, 3], {}),
    ],
)
def test_a_query_may_read_its_data_and_change_its_cache_but_run_neither(
    monkeypatch, tmp_path, version, ruleset, gaps
):
    kernel = Kernel(monkeypatch, version)
    cache, table = tmp_path / "cache", tmp_path / "table"
    cache.mkdir()
    table.touch()

    assert landlock.around([cache], [tmp_path / "absent", tmp_path, table]) == version

    assert (kernel.ruleset, kernel.gaps) == (ruleset, gaps)
    assert (kernel.rights[tmp_path], kernel.rights[table]) == (READ_FILE | READ_DIR, READ_FILE)
    assert kernel.rights[cache] == ruleset[0] - EXECUTE
    assert kernel.capabilities == (4, 4, 0, 0, 0, 0)  # only CAP_DAC_READ_SEARCH


@pytest.mark.parametrize("step", [CREATE, ADD, RESTRICT, "prctl", "capget", "capset"])
def test_no_refusal_of_the_kernel_is_passed_over(monkeypatch, step):
    Kernel(monkeypatch, 6, step)

    with pytest.raises(MachineError):
        landlock.around([], [])


def test_a_query_runs_without_landlock_and_a_server_does_not(monkeypatch):
    Kernel(monkeypatch, 0)

    assert landlock.around([], []) == 0
    with pytest.raises(MachineError):
        landlock.restrict_server([], [])


def test_a_server_may_run_what_it_compiles_and_signal_its_workers(monkeypatch, tmp_path):
    kernel = Kernel(monkeypatch, 2)

    landlock.restrict_server([tmp_path], [tmp_path.parent])

    assert (kernel.rights[tmp_path], kernel.rights[tmp_path.parent]) == (
        0x3FFF,
        EXECUTE | READ_FILE | READ_DIR,
    )
    assert kernel.gaps == {"truncation": True, "signals": False}
