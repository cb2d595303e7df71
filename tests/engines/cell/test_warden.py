"""For whom the warden runs a custodian, and where a sandbox's stage is."""

import os
import socket
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from tests.engines.cell.cells import on_machine
from tests.engines.fronts import program, reply_to, started

from mythos.engines.cell import stage

NOBODY = 65_534


@pytest.mark.slow
def test_a_custodian_that_has_lost_its_warden_does_not_begin():
    with started(*program("mythos.engines.cell.warden", "os.getppid = lambda: 1")) as (front, _):
        assert front.receive()["kind"] == "ended"
        assert front.receive()["kind"] == "empty"


@pytest.mark.slow
def test_the_stage_is_removed_when_the_front_has_left(tmp_path):
    without_shared_memory = f"os.access = lambda *_: False; os.environ['TMPDIR'] = {str(tmp_path)!r}"

    with started(*program("mythos.engines.cell.warden", without_shared_memory)) as (front, _):
        front.receive()
        [folder] = tmp_path.glob("mythos-cell-*")
        (folder / "scratch").touch()

    assert not folder.exists()


@pytest.mark.long
def test_a_cell_of_the_fronts_own_user_has_no_full_walls(recipe):
    command = on_machine("user")
    os.seteuid(NOBODY)
    try:
        sockets = socket.socketpair()
    finally:
        os.seteuid(0)

    with started(*command, sockets=sockets) as (front, _):
        front.receive()
        refusal = reply_to(front, {"kind": "prepare", "recipe": replace(recipe, walls="full").to_dict()})

    assert refusal["code"] == "weaker_walls"
    assert "no user of its own" in refusal["message"]


@pytest.mark.parametrize(
    ("mounted", "writable", "noexec", "parent"),
    [
        ("tmpfs", "shm tmp", "", "shm"),
        ("ext4 tmpfs", "shm tmp", "shm", "tmp"),
        ("tmpfs ext4", "shm tmp", "shm", "shm"),
        ("tmpfs", "shm tmp", "shm tmp", "shm"),
        ("tmpfs", "tmp", "", "tmp"),
        ("ext4", "tmp", "", None),
    ],
)
def test_the_stage_is_in_memory_and_if_possible_where_programs_run(
    monkeypatch, mounted, writable, noexec, parent
):
    lines = [f"none /tmp {kind} rw 0 0" for kind in mounted.split()]
    mounts = "\n".join([*lines, "none /tmp/below tmpfs rw 0 0"])
    kernel = Mock(os=SimpleNamespace(**vars(os)))
    kernel.os.access = lambda folder, _: Path(folder).name in writable
    kernel.os.statvfs = lambda folder: SimpleNamespace(f_flag=os.ST_NOEXEC * (Path(folder).name in noexec))
    kernel.tempfile.mkdtemp.return_value = "made"

    with monkeypatch.context() as disk:
        disk.setattr(Path, "read_text", lambda *_, **__: mounts)
        disk.setattr(stage, "os", kernel.os)
        disk.setattr(stage, "tempfile", kernel.tempfile)
        assert stage.make_stage() == Path("made")

    folder = kernel.tempfile.mkdtemp.call_args.kwargs["dir"]
    assert (folder and Path(folder).name) == parent
