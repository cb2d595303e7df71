"""What the kernel's files say about memory, and the numbers of its system calls."""

from pathlib import Path

import pytest

from mythos._base import resources, syscalls

GROUPS = "/sys/fs/cgroup"
MACHINE = {"/proc/meminfo": "MemFree: 1 kB\nMemAvailable: 8 kB\nSwapTotal: 3 kB\nSwapFree: 2 kB\n"}
VERSION_1 = {"/proc/self/cgroup": "5:cpu:/x\n4:memory:/a", f"{GROUPS}/memory/a/memory.limit_in_bytes": "900"}
VERSION_2 = {"/proc/self/cgroup": "0::/a/b", f"{GROUPS}/a/b/memory.max": "max"}


@pytest.fixture
def kernel(monkeypatch):
    """The files that the kernel shows, by path."""
    files = {}

    class KernelPath(type(Path())):
        def read_text(self, **_):
            if str(self) not in files:
                raise FileNotFoundError(self)
            return files[str(self)]

    monkeypatch.setattr(resources, "Path", KernelPath)
    return files


@pytest.mark.parametrize(
    ("files", "limits", "free"),
    [
        (VERSION_2, [], 8192),
        (VERSION_2 | {f"{GROUPS}/a/memory.max": "9000"}, [9000], 8192),
        (VERSION_2 | {f"{GROUPS}/a/memory.max": "500", f"{GROUPS}/a/memory.stat": "anon 600"}, [500], 0),
        (VERSION_1 | {f"{GROUPS}/memory/a/memory.stat": "rss 1\ntotal_rss 20\ntotal_shmem 300"}, [900], 580),
    ],
)
def test_the_tightest_control_group_or_else_the_machine_limits_memory(kernel, files, limits, free):
    kernel |= MACHINE | files

    assert resources.memory_limits(resources.Path("/")) == limits
    assert resources.free_memory(resources.Path("/")) == free


def test_swap_and_kills_are_read_and_are_zero_where_the_kernel_hides_them(kernel):
    assert (resources.swap(), resources.memory_kills()) == (0, 0)

    kernel |= MACHINE | {"/proc/vmstat": "pgfault 9\noom_kill 4\n"}
    assert (resources.swap(), resources.memory_kills()) == (3072, 4)


@pytest.mark.parametrize(("machine", "openat", "fork"), [("x86_64", 257, 57), ("aarch64", 56, "absent")])
def test_each_architecture_has_its_own_system_calls(machine, openat, fork):
    numbers = syscalls.numbers(machine)

    assert (numbers["openat"], numbers.get("fork", "absent")) == (openat, fork)
