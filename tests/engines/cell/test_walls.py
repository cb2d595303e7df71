"""What the engine, the front and another user can each reach, and that nothing outlives the lease."""

import asyncio
import contextlib
import hashlib
import os
import shutil
import signal
import socket
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
from tests.engines.cell.cells import alive, doing, done, family, on_machine, serving, stand_in
from tests.waiting import EVER, until

from mythos._base.resources import read_setting
from mythos.engines.cell import devices
from mythos.engines.cell.client import Cell, is_gone
from mythos.engines.cell.walls import IsolationSupport
from mythos.errors import EngineError, MachineError

MACHINES = {
    "this one": ((), None),
    "root without FUSE": (("no-fuse",), "tmpfs"),
    "a user with FUSE": (("user", "fuse"), "fuse"),
    "a pod": (("user", "no-fuse", "masked"), "tmpfs"),
    "no namespaces": (("bare",), "memfd"),
    "no namespaces, no root": (("bare", "user"), "memfd"),
}
STRANGER = 54_321


def on_machines(*names):
    """Run a test on each of these machines. Only root can make up one with other traits."""
    cases = [
        pytest.param(name, marks=pytest.mark.long if MACHINES[name][0] else pytest.mark.slow)
        for name in names
    ]
    return pytest.mark.parametrize("machine", cases)


def stranger_reads(pid):
    """Whether a process of another user finds the weights through one of the cell's."""
    paths = (
        f"/proc/{pid}/root/model/config.json /proc/{pid}/root/dev/shm/mythos-cell-*/weights/model/config.json"
    )
    look = f"for p in {paths} /proc/{pid}/fd/* /proc/{pid}/environ; do head -c 1 $p; done"
    return subprocess.run(
        ["/bin/sh", "-c", look], user=STRANGER, group=STRANGER, capture_output=True, check=False
    ).stdout


@on_machines(*MACHINES)
def test_a_sandboxed_server_can_use_only_the_weights_and_its_scratch_folder(machine, weights, recipe, room):
    (traits, shown), bare = MACHINES[machine], machine.startswith("no namespaces")
    (room / "open").mkdir()
    (secret := room / "open" / "secret").write_text("key")
    secret.parent.chmod(0o777)
    plain = {
        str(p.relative_to(weights.plain)): p.read_bytes() for p in weights.plain.rglob("*") if p.is_file()
    }

    async def scenario():
        async with serving(weights, doing(recipe, "daemons", walls="no-namespaces"), *traits) as cell:
            assert await done(cell, "digests") == {n: hashlib.sha256(d).hexdigest() for n, d in plain.items()}
            with socket.create_server(("127.0.0.1", 0)) as listener:
                reach = await done(cell, f"reach {secret} {listener.getsockname()[1]}")
            can = {what for what, result in reach.items() if result is True}
            assert can == {"use its scratch", *["reach the test's listener"] * bare}
            assert reach["user"] != 0
            assert reach["shown by"] == (shown or reach["shown by"])
            assert int(reach["privileges"][0], 16) == 0
            members = family(cell.pid)
            if not bare:
                assert reach["interfaces"] == ["lo"]
                assert set(reach["writable"]) <= {"tmpfs", "devtmpfs", "devpts", "proc"}
                assert "mythos-cell-" not in read_setting(Path("/proc/self/mounts"))
            if os.geteuid() == 0:
                assert cell.walls == ("no-namespaces" if bare else "full")
                assert not any(map(stranger_reads, members))
            assert (await cell.audit())["confinement"]["dumpable"] == 0
        assert len(members) >= 5
        assert not any(map(alive, members))

    asyncio.run(scenario())


@on_machines("this one", "a pod", "no namespaces")
def test_the_kernel_ends_the_daemons_of_a_killed_custodian(machine, weights, recipe):
    async def scenario():
        allowed = doing(recipe, "daemons", walls="no-namespaces")
        async with serving(weights, allowed, *MACHINES[machine][0]) as cell:
            warden, custodian, *members = family(cell.pid)
            os.kill(warden, signal.SIGSTOP)  # it has no part in this
            os.kill(custodian, signal.SIGKILL)
            await until(lambda: not any(map(alive, members)))
            emptied = asyncio.ensure_future(cell.wait_until_empty())
            assert not (await asyncio.wait([emptied], timeout=0.05))[0], "nobody has said so yet"
            os.kill(warden, signal.SIGCONT)
            assert (await cell.ended).code == "killed"

    asyncio.run(scenario())


@pytest.mark.slow
@pytest.mark.attack("host", "stops the custodian, so that its engine outlives the lease", "it is killed")
def test_a_suspended_cell_is_killed_when_its_lease_ends(weights, recipe):
    async def scenario():
        async with serving(weights, doing(recipe, "daemons"), lease=15) as cell:
            left, members = (await cell.audit())["seconds"], family(cell.pid)
            for pid in members:
                os.kill(pid, signal.SIGSTOP)
            await asyncio.sleep(left)
            # The kernel kills them on time, but on a busy machine they take a while to go.
            await asyncio.wait_for(until(lambda: not any(map(alive, members[1:]))), 30)
            assert alive(cell.pid), "only the warden, which holds nothing"
            os.kill(cell.pid, signal.SIGCONT)

    asyncio.run(scenario())


@pytest.mark.slow
def test_without_its_warden_a_cell_is_empty_only_where_the_front_can_look(weights, recipe):
    async def scenario():
        async with serving(weights, recipe) as cell:
            members, (boot, space) = family(cell.pid), cell.trace["space"]
            assert not await is_gone({**cell.trace, "space": [boot, "another namespace"]})
            assert await is_gone({**cell.trace, "space": ["an earlier boot", space]})
            os.kill(cell.pid, signal.SIGKILL)
            assert await cell.wait_until_empty()
            assert not any(map(alive, members))

    asyncio.run(scenario())


@pytest.mark.long
def test_a_service_of_another_user_gives_full_walls(weights, recipe, room):
    command = on_machine("user", "fuse")
    (room / "run").mkdir()
    (path := room / "run" / "socket").parent.chmod(0o777)

    async def connected():
        while service.poll() is None:
            with contextlib.suppress(EngineError):  # the socket's file exists before the service listens
                return await Cell.connect(path)
            await asyncio.sleep(0.02)
        pytest.fail("the service has ended")

    async def scenario():
        cell = await connected()
        keys = await cell.prepare(recipe)
        await cell.open(weights.released(keys["publicKey"], recipe), timeout=EVER)
        members = family(cell.hello["pid"])
        assert (cell.walls, await done(cell, "config")) == ("full", "{}")
        os.kill(members[0], signal.SIGSTOP)  # the front can kill nothing there, and need not
        await cell.close()
        assert await cell.wait_until_empty()
        assert not any(map(alive, members))

    with subprocess.Popen([*command, str(path)]) as service:
        try:
            asyncio.run(scenario())
        finally:
            service.kill()
    assert path.stat().st_mode & 0o777 == 0o660


def test_the_level_names_what_is_lacking(monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    walled = IsolationSupport("bwrap", processes=True, user=None)
    assert walled.level(1001) == ("full", "")
    assert walled.level(1000)[0] == walled.level(1001, "/opt/x")[0] == "shared-user"
    assert "/opt/x" in walled.level(1001, "/opt/x")[1]
    assert IsolationSupport(None, processes=False, user=None, lacking="why").level(1001) == (
        "no-namespaces",
        "why",
    )


@pytest.mark.attack("host", "runs a cell behind weaker walls than were granted", "weaker_walls")
@pytest.mark.parametrize("lack", ["bubblewrap", "can change"])
@pytest.mark.long
def test_weaker_isolation_than_granted_is_refused_before_any_release(lack, weights, recipe, room):
    if lack == "can change":
        (room / "bin").chmod(0o777)

    async def scenario():
        async with serving(
            weights, replace(recipe, walls="full"), "bare" if lack == "bubblewrap" else "no-fuse"
        ):
            pass

    with pytest.raises(EngineError, match=lack) as caught:
        asyncio.run(scenario())
    assert caught.value.code == "weaker_walls"


@pytest.fixture
def cdi(room, monkeypatch):
    """A CDI file as nvidia-ctk writes it, about harmless files."""
    (room / "cdi").mkdir()
    (room / "libcuda.so.590.1").write_text("driver")
    (room / "libcuda.so.1").symlink_to("libcuda.so.590.1")
    with socket.socket(socket.AF_UNIX) as daemon:
        daemon.bind(str(room / "daemon"))
    (room / "cdi" / "nvidia.yaml").write_text(f"""---
cdiVersion: 0.5.0
kind: nvidia.com/gpu
devices:
- name: "0"
  containerEdits: {{deviceNodes: [{{path: /dev/nvidia0, hostPath: /dev/zero}}]}}
- name: all
  containerEdits: {{deviceNodes: [{{path: /dev/nvidia0, hostPath: /dev/zero}}, {{path: /dev/nvidia1, hostPath: /dev/zero}}]}}
- name: disk
  containerEdits: {{deviceNodes: [{{path: /dev/sda, hostPath: {room}/libcuda.so.1}}]}}
containerEdits:
  env: [NVIDIA_VISIBLE_DEVICES=void]
  deviceNodes: [{{path: /dev/nvidiactl, hostPath: /dev/null}}]
  hooks: [{{hookName: createContainer, path: /usr/bin/nvidia-cdi-hook, args: [nvidia-cdi-hook, update-ldcache]}}]
  mounts:
  - {{hostPath: {room}/libcuda.so.590.1, containerPath: /usr/lib/libcuda.so.590.1, options: [ro, bind]}}
  - {{hostPath: {room}/daemon, containerPath: /run/nvidia-persistenced/socket}}
""")
    monkeypatch.setattr(devices, "FOLDERS", (room / "cdi",))
    return room / "cdi"


@pytest.mark.long
def test_a_cell_gets_the_devices_that_the_cdi_file_names(cdi, weights, room):
    assert stand_in(room).devices == ("nvidia.com/gpu=all",)
    assert devices.resolve(["nvidia.com/gpu=all"]).gpus == 2
    for name, message in (
        ("nvidia.com/gpu=7", "no CDI file"),
        ("nvidia.com/gpu=disk", "no character device"),
    ):
        with pytest.raises(MachineError, match=message):
            devices.resolve([name])

    async def scenario():
        async with serving(weights, stand_in(room, devices=["nvidia.com/gpu=0"]), f"cdi={cdi}") as cell:
            assert [name for name in await done(cell, "list /dev") if "nvidia" in name] == [
                "nvidia0",
                "nvidiactl",
            ]
            folder = await done(cell, "variable LD_LIBRARY_PATH")
            assert await done(cell, f"list {folder}") == ["libcuda.so.1", "libcuda.so.590.1"]
            assert await done(cell, f"read {folder}/libcuda.so.1") == "driver"

    asyncio.run(scenario())


@pytest.mark.slow
def test_an_image_is_the_whole_root(weights, room):
    """A root file system that holds only what the stand-in needs, wherever it is unpacked."""
    stand_in(room)
    root, python = room / "image", Path("/usr/bin/python3").resolve()
    programs = ["/usr/bin/python3", "/usr/bin/env", "/usr/bin/setpriv"]
    linked = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    for path in [*programs, *(word for word in linked.split() if word.startswith("/") and ".so" in word)]:
        (root / path[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, root / path[1:])
    left_out = shutil.ignore_patterns("__pycache__", "config-*", "test", "*-packages", "sitecustomize.py")
    shutil.copytree(f"/usr/lib/{python.name}", root / "usr/lib" / python.name, ignore=left_out)
    shutil.copy(room / "bin/engine", root / "usr/bin")
    recipe = stand_in(room, image=str(root), command=["engine", "{model}", "{port}"])
    root.rename(root := room / "elsewhere")

    async def scenario():
        async with serving(weights, replace(recipe, files=(str(root),))) as cell:
            assert await done(cell, "list /usr/bin") == ["engine", "env", "python3", "setpriv"]
            assert await done(cell, "config") == "{}"

    asyncio.run(scenario())
