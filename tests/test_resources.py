"""A container's quota, not the machine's size, decides how many threads compute."""

import pytest

from mythos._base.resources import cores, free_memory

V1 = {"proc/self/cgroup": "3:cpuset:/x\n2:cpu,cpuacct:/a", "sys/fs/cgroup/cpu/a/cpu.cfs_period_us": "100000"}
V2 = {"proc/self/cgroup": "0::/a/b"}


@pytest.mark.parametrize(
    ("files", "variable", "expected"),
    [
        ({}, "", 64),
        (V2 | {"sys/fs/cgroup/a/b/cpu.max": "max 100000"}, "", 64),
        (V2 | {"sys/fs/cgroup/a/b/cpu.max": "400000 100000"}, "", 4),
        (
            V2 | {"sys/fs/cgroup/a/b/cpu.max": "400000 100000", "sys/fs/cgroup/a/cpu.max": "150000 100000"},
            "",
            2,
        ),
        (V2 | {"sys/fs/cgroup/cpu.max": "10000 100000"}, "8", 1),
        (V2 | {"sys/fs/cgroup/cpu.max": "9900000 100000"}, "", 64),
        (V1 | {"sys/fs/cgroup/cpu/a/cpu.cfs_quota_us": "-1"}, "", 64),
        (V1 | {"sys/fs/cgroup/cpu/a/cpu.cfs_quota_us": "300000"}, "", 3),
        ({}, "8", 8),
        ({}, "4,2", 4),
        ({}, "0", 64),
        ({}, "many", 64),
    ],
)
def test_the_least_limit_counts(files, variable, expected, tmp_path, monkeypatch):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: set(range(64)))
    monkeypatch.setenv("OMP_NUM_THREADS", variable)
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")
    assert cores(tmp_path) == expected


def test_a_container_has_free_only_what_it_does_not_hold_already(tmp_path):
    group = "sys/fs/cgroup/a"
    files = V2 | {f"{group}/memory.max": "1000", f"{group}/memory.stat": "anon 600\nfile 300\nshmem 100"}
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")
    assert free_memory(tmp_path) == 300


def test_a_quota_is_rounded_up_to_whole_cores(tmp_path, monkeypatch):
    monkeypatch.setattr("os.sched_getaffinity", lambda _: set(range(64)))
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    for name, content in (V2 | {"sys/fs/cgroup/a/cpu.max": "110000 50000"}).items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(content)

    assert cores(tmp_path) == 3
