"""What the probe of a sandbox asks, and how its result is read. No process is started."""

import json
import subprocess
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from mythos.engines.cell import probe, probe_program
from mythos.engines.cell.devices import Devices
from mythos.evidence.predicates import Recipe
from mythos.units import Digest

RECIPE = Recipe("vllm", ("/own/serve",), {}, ("/own",), Digest.of(b""), "full", 1)


@pytest.mark.parametrize(
    ("output", "check", "problem"),
    [
        (b'a warning\nanother\n{"compiler": "no gcc"}\n', "compiler", "no gcc"),
        (b"{}\nbwrap: refused\n", "probe", "bwrap: refused"),
        (b"", "probe", "without a result"),
        (subprocess.TimeoutExpired("probe", 120), "probe", "120 s"),
    ],
)
def test_the_last_line_is_the_result_and_the_child_is_always_ended(monkeypatch, output, check, problem):
    monkeypatch.setattr(probe, "child", child := Mock())
    process = child.start.return_value
    process.communicate.side_effect = [(output, None) if isinstance(output, bytes) else output]

    result = probe.run_probe(RECIPE)

    assert (list(result), problem in result[check]) == ([check], True)
    assert Recipe.from_dict(json.loads(process.communicate.call_args.args[0])) == RECIPE
    assert child.end.mock_calls == [call(process)]


@pytest.mark.parametrize(("bubblewrap", "node"), [("bwrap", "/dev/nvidia0"), (None, "/host/nvidia3")])
def test_the_probe_runs_the_images_python_and_looks_for_nodes_where_a_server_would(
    monkeypatch, tmp_path, bubblewrap, node
):
    image = replace(RECIPE, image=True, files=(str(tmp_path),))
    for name in ("walls", "devices", "enter_sandbox", "SandboxedServer"):
        monkeypatch.setattr(probe, name, Mock())
    monkeypatch.setattr(probe, "temporary_stage", lambda: nullcontext(tmp_path))
    probe.walls.probe().bubblewrap = bubblewrap
    probe.devices.resolve.return_value = Devices({"/dev/nvidia0": "/host/nvidia3"}, {"/lib": str(tmp_path)})

    with pytest.raises(FileNotFoundError, match="python3"):
        probe._probe_here(image)

    (tmp_path / "usr/bin").mkdir(parents=True)
    (tmp_path / "usr/bin/python3").symlink_to("only inside")
    probe._probe_here(image)

    command = probe.SandboxedServer.call_args.args[0].command
    assert (command[0], json.loads(command[-1])) == (
        "/usr/bin/python3",
        {"nodes": [node], "sockets": [], "gpus": 1},
    )


def test_only_the_checks_that_apply_are_run_and_a_failure_stops_no_other(monkeypatch, capsys):
    def device_nodes(_):
        raise OSError("x" * 201)

    monkeypatch.setattr(probe_program, "_CHECKS", {device_nodes: "nodes", repr: "gpus", len: None})
    monkeypatch.setattr(probe_program, "os", SimpleNamespace(fork=lambda: 0))
    monkeypatch.setattr(probe_program, "sys", SimpleNamespace(argv=["-c", '{"nodes": ["a"], "gpus": 0}']))

    probe_program.main()

    assert json.loads(capsys.readouterr().out) == {"device nodes": "x" * 200, "len": ""}


@pytest.mark.parametrize(
    ("started", "counted", "seen", "problem"),
    [(0, 0, 8, None), (0, 0, 7, "7 of 8"), (304, 0, 8, "304"), (0, 3, 8, "error 3")],
)
def test_cuda_must_start_and_see_every_gpu(monkeypatch, started, counted, seen, problem):
    monkeypatch.setattr(probe_program, "ctypes", ctypes := Mock())
    ctypes.CDLL.return_value = Mock(cuInit=lambda _: started, cuDeviceGetCount=lambda _: counted)
    ctypes.c_int().value = seen

    with pytest.raises(OSError, match=problem) if problem else nullcontext():
        probe_program.driver_libraries({"gpus": 8})

    assert ctypes.CDLL.call_count == (1 if problem else 2)
