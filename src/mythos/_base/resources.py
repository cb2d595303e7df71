"""The cores and the memory that this process may use: in a container, less than the machine has."""

from __future__ import annotations

import math
import os
from pathlib import Path
from typing import Final

from mythos.units import Bytes

_VERSION_2: Final = ""
"""In version 2 of control groups all controllers share one hierarchy, which has no name."""


def cores(root: Path = Path("/")) -> int:
    """Return how many threads should compute: the least of the CPU affinity, quotas and `OMP_NUM_THREADS`.

    Threads beyond a quota are throttled in turn, and the others wait for them at every barrier.
    """
    limits = [len(os.sched_getaffinity(0))]

    for quota, period in _cpu_quotas(root):
        if _is_positive_number(quota) and _is_positive_number(period):
            allowed_cores = int(quota) / int(period)
            limits.append(math.ceil(allowed_cores))

    # OpenMP takes a list, with one number for each level of nesting.
    threads_by_level = os.environ.get("OMP_NUM_THREADS", "")
    threads = threads_by_level.partition(",")[0].strip()
    if _is_positive_number(threads):
        limits.append(int(threads))

    return min(limits)


def _cpu_quotas(root: Path) -> list[tuple[str, str]]:
    """Read how much CPU time each of this process's control groups may use, and in what period."""
    quotas: list[tuple[str, str]] = []

    for folder in _control_groups(root, _VERSION_2):
        words = read_setting(folder / "cpu.max").split()
        if len(words) == 2:
            quota, period = words
            quotas.append((quota, period))

    for folder in _control_groups(root, "cpu"):
        quota = read_setting(folder / "cpu.cfs_quota_us")
        period = read_setting(folder / "cpu.cfs_period_us")
        quotas.append((quota, period))

    return quotas


def _is_positive_number(text: str) -> bool:
    """Tell whether a setting is a limit. The kernel writes `max` or -1 where there is none."""
    return text.isdecimal() and int(text) > 0


def memory_limits(root: Path = Path("/")) -> list[int]:
    """Return the memory limits, in bytes, of this process's control group and its ancestors."""
    files = [folder / "memory.max" for folder in _control_groups(root, _VERSION_2)]
    files += [folder / "memory.limit_in_bytes" for folder in _control_groups(root, "memory")]
    return [int(limit) for limit in map(read_setting, files) if limit.isdecimal()]


def memory_kills() -> int:
    """Count the processes that the kernel has killed for memory since boot.

    If the count rose while a child ran, a lack of memory is the likely reason why it was killed.
    """
    for line in read_setting(Path("/proc/vmstat")).splitlines():
        name, _, count = line.partition(" ")
        if name == "oom_kill" and count.isdecimal():
            return int(count)
    return 0


def read_setting(path: Path) -> str:
    """Return the text of a file of the kernel, or "" where there is none."""
    try:
        return path.read_text(encoding="utf-8", errors="replace").strip()
    except OSError:
        return ""


def _control_groups(root: Path, controller: str) -> list[Path]:
    """List the folders of this process's control group for a controller, and of that group's ancestors.

    An ancestor's limit binds this process too. `root` is `/` except in tests.
    """
    hierarchy = root / "sys/fs/cgroup" / controller
    folders: list[Path] = []

    # Each line has the form NUMBER:CONTROLLERS:PATH. In version 2 the middle part is empty.
    for line in read_setting(root / "proc/self/cgroup").splitlines():
        _, _, after_number = line.partition(":")
        controllers, _, group_path = after_number.partition(":")
        if controller in controllers.split(","):
            group = Path(group_path.lstrip("/"))
            folders += [hierarchy / folder for folder in (group, *group.parents)]

    return folders


def _meminfo() -> dict[str, int]:
    """Read the kernel's figures on memory by name, in bytes. The result is empty where there are none."""
    try:
        lines = Path("/proc/meminfo").read_text(encoding="ascii").splitlines()
    except OSError:
        return {}

    figures: dict[str, int] = {}
    for line in lines:
        name, _, amount = line.partition(":")
        kibibytes = int(amount.split()[0])
        figures[name] = kibibytes * 1024
    return figures


def free_memory(root: Path = Path("/")) -> Bytes:
    """Return the machine's free memory, or what a container has left if that is less; 0 if it is unknown."""
    available = _meminfo().get("MemAvailable", 0)

    left: list[int | None] = []
    for folder in _control_groups(root, _VERSION_2):
        left.append(_memory_left(folder, "memory.max", {"anon", "shmem"}))
    for folder in _control_groups(root, "memory"):
        left.append(_memory_left(folder, "memory.limit_in_bytes", {"total_rss", "total_shmem"}))

    return Bytes(min([available, *(size for size in left if size is not None)]))


def _memory_left(folder: Path, limit_file: str, held: set[str]) -> int | None:
    """Return a control group's limit less the `held` kinds of memory, which the kernel cannot reclaim."""
    limit = read_setting(folder / limit_file)
    if not limit.isdecimal():
        return None

    used = 0
    for line in read_setting(folder / "memory.stat").splitlines():
        name, _, size = line.partition(" ")
        if name in held and size.isdecimal():
            used += int(size)

    return max(0, int(limit) - used)


def swap() -> Bytes:
    """Return the size of this machine's swap, to which the kernel could write decrypted weights."""
    return Bytes(_meminfo().get("SwapTotal", 0))
