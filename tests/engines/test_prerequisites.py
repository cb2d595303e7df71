"""The verdicts of `mythos doctor` on machines that the test describes."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mythos.engines import machine
from mythos.units import Bytes


def describe(monkeypatch, system="Linux", processor="x86_64"):
    facts = SimpleNamespace(system=lambda: system, release=lambda: "6.1", machine=lambda: processor)
    monkeypatch.setattr(machine, "platform", facts)


@pytest.mark.parametrize(("system", "processor"), [("Darwin", "x86_64"), ("Linux", "riscv64")])
def test_on_an_unsupported_system_nothing_else_is_tried(monkeypatch, tmp_path, system, processor):
    describe(monkeypatch, system, processor)
    assert [(found.name, found.verdict) for found in machine.examine(tmp_path, 0)] == [("system", "lacking")]


@pytest.mark.parametrize(
    ("processor", "flags", "verdict"),
    [
        ("x86_64", "flags : aes avx2", "ok"),
        ("x86_64", "flags : aes avx", "lacking"),
        ("x86_64", "flags : vaes avx2", "weaker"),
        ("aarch64", "Features : asimd aes", "ok"),
        ("aarch64", "Features : asimd", "weaker"),
    ],
)
def test_a_processor_should_have_aes_and_on_x86_needs_avx2(monkeypatch, processor, flags, verdict):
    describe(monkeypatch, processor=processor)
    monkeypatch.setattr(machine, "Path", lambda _: Mock(read_text=lambda **_: f"processor : 0\n{flags}\n"))
    assert (machine._system().verdict, machine._cpu().verdict) == ("ok", verdict)


@pytest.mark.parametrize(
    ("home", "free", "verdict"),
    [("a/b", 599_999_999, "lacking"), ("a/b", 600_000_000, "ok"), (".", 49_999_999, "lacking"), (".", 50_000_000, "weaker"), (".", 600_000_000, "ok")],
)  # fmt: skip
def test_a_new_data_directory_needs_more_room_than_one_that_exists(
    monkeypatch, tmp_path, home, free, verdict
):
    monkeypatch.setattr(machine, "shutil", Mock(disk_usage={tmp_path: Mock(free=free)}.get))
    assert machine._disk(tmp_path / home).verdict == verdict


@pytest.mark.parametrize(
    ("free", "swap", "verdicts"),
    [(1_499_999_999, 0, ("lacking", "ok")), (1_500_000_000, 1, ("ok", "weaker"))],
)
def test_memory_must_suffice_and_any_swap_weakens(monkeypatch, free, swap, verdicts):
    monkeypatch.setattr(machine, "free_memory", lambda: Bytes(free))
    monkeypatch.setattr(machine, "swap", lambda: Bytes(swap))
    assert (machine._memory().verdict, machine._swap().verdict) == verdicts


@pytest.mark.parametrize(
    ("result", "clock", "seccomp"),
    [(0, "ok", "ok"), (2, "ok", "ok"), (5, "weaker", "ok"), (-1, "weaker", "lacking")],
)
def test_the_kernels_answers_about_clock_and_seccomp_are_read_as_its_manual_says(
    monkeypatch, result, clock, seccomp
):
    library = SimpleNamespace(adjtimex=lambda _: result, prctl=lambda *_: result)
    monkeypatch.setattr(machine, "ctypes", Mock(CDLL=lambda *_, **__: library))
    assert (machine._clock().verdict, machine._seccomp().verdict) == (clock, seccomp)
