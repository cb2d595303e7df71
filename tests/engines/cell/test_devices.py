"""At every isolation level, the server gets what a container runtime would give it for a CDI file."""

import json
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from tests.engines.cell.cells import need, on_machine

from mythos.engines.cell import devices

MACHINES = {
    "root": (),
    "root, masked /proc": ("masked",),
    "a user": ("user", "video"),
    "a pod": ("user", "video", "masked"),
    "no namespaces": ("bare",),
    "no namespaces, no root": ("bare", "user", "video"),
}
CHECKS = [
    "thread names",
    "device nodes",
    "driver sockets",
    "driver libraries",
    "locked memory",
    "shared memory",
    "local sockets",
    "topology",
    "compiler",
]
DRIVER = "int cuInit(int flags) { return 0; } int cuDeviceGetCount(int *count) { *count = 1; return 0; }"


def write_cdi(folder, **edits):
    folder.mkdir(exist_ok=True)
    spec = {
        "cdiVersion": "0.7.0",
        "kind": "nvidia.com/gpu",
        "devices": [{"name": "all", "containerEdits": edits}],
    }
    (folder / "nvidia.json").write_text(json.dumps(spec))
    return folder


def hook(*arguments):
    return {"hookName": "createContainer", "path": "/usr/bin/nvidia-cdi-hook", "args": ["hook", *arguments]}


@pytest.fixture(scope="module")
def cdi(public):
    """A GPU that belongs to a group, a driver outside /usr, and a fabric manager: all of them stand-ins."""
    need("gcc")
    (driver := public / "driver").mkdir(mode=0o755)
    libraries = [driver / f"{name}.so.590.1" for name in ("libcuda", "libnvidia-ml")]
    for library in libraries:
        subprocess.run(["gcc", "-shared", "-xc", "-", "-o", library], input=DRIVER.encode(), check=True)
        library.chmod(0o755)
    mounts = [{"hostPath": str(path), "containerPath": f"/usr/lib64/{path.name}"} for path in libraries]
    mounts += [{"hostPath": f"{driver}/socket", "containerPath": "/var/run/nvidia-fabricmanager/socket"}]
    with socket.socket(socket.AF_UNIX) as manager:
        manager.bind(f"{driver}/socket")
        manager.listen(64)
        (driver / "socket").chmod(0o777)
        nodes = [{"path": "/dev/nvidia0", "hostPath": "/run/gpu-of-a-group"}]
        yield write_cdi(public / "cdi", deviceNodes=nodes, mounts=mounts, additionalGids=[44])


def probed(cdi, *traits):
    output = subprocess.run([*on_machine(*traits, f"cdi={cdi}"), "probe"], capture_output=True, check=True)
    return json.loads(output.stdout)


@pytest.mark.parametrize("machine", MACHINES)
@pytest.mark.long
def test_the_probe_passes_at_every_level(machine, cdi):
    results = probed(cdi, *MACHINES[machine])
    assert list(results) == CHECKS, results
    if "user" in MACHINES[machine] or not may_lock_without_limit():
        del results["locked memory"]  # whoever starts a container runtime sets this limit too
    assert not any(results.values()), results


@pytest.mark.long
def test_without_namespaces_kernels_are_loaded_from_a_memory_folder_that_allows_it():
    if Path(sys.prefix).is_relative_to("/tmp") or Path(__file__).is_relative_to("/tmp"):
        pytest.skip("hardware missing: an installation outside /tmp, which this test covers")
    output = subprocess.run(
        [*on_machine("bare", "noexec", "tmpfs"), "probe"], capture_output=True, check=True
    )
    assert json.loads(output.stdout)["compiler"] == ""


def may_lock_without_limit():
    return (
        subprocess.run(["sh", "-c", "ulimit -l unlimited"], capture_output=True, check=False).returncode == 0
    )


@pytest.mark.long
def test_the_probe_names_a_node_that_the_user_may_not_open(cdi):
    problem = probed(cdi, "user")["device nodes"]
    assert "Permission denied: '/dev/nvidia0'; add the user who runs the cell to the group" in problem


@pytest.mark.parametrize(("host", "used"), [("570.133.20", True), ("580.65.06", False), (None, False)])
def test_the_hooks_that_cuda_depends_on_are_followed(host, used, tmp_path, monkeypatch):
    (library := tmp_path / "libcuda.so.570.133.20").touch()
    (tmp_path / "image/usr/local/cuda/compat").mkdir(parents=True)
    (tmp_path / "image/usr/local/cuda/compat/libcuda.so.580.95.05").touch()
    hooks = [hook("create-symlinks", "--link", "libcuda.so.1::/usr/lib/x86_64-linux-gnu/libcuda.so")]
    hooks += [hook("enable-cuda-compat", f"--host-driver-version={host}")] if host else []
    mounts = [{"hostPath": str(library), "containerPath": f"/usr/lib/x86_64-linux-gnu/{library.name}"}]
    monkeypatch.setattr(devices, "FOLDERS", (write_cdi(tmp_path / "cdi", mounts=mounts, hooks=hooks),))
    given = devices.resolve(devices.default_names())
    assert given.driver == dict.fromkeys([library.name, "libcuda.so.1", "libcuda.so"], str(library))
    assert given.compat_folder(str(Path(tmp_path, "image"))) == ("/usr/local/cuda/compat" if used else None)
