"""The probe that runs inside a sandbox: it does what the NVIDIA driver, NCCL and compilers do at their start.

    python3 -c SOURCE '{"nodes": [...], "sockets": [...], "gpus": 8}'

It prints one JSON object that maps the name of each check to its problem, or to "" if there is none. The
sandbox has no Mythos, so this file uses only the standard library, and must run on Python 3.8.
"""

# ruff: noqa: S108, TID251, PTH118
from __future__ import annotations

import ctypes
import json
import mmap
import multiprocessing
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

_LOCKED_BYTES = 64 << 20
_SHARED_BYTES = 1 << 30  # what NCCL's manual asks of a container


def thread_names(_expected: dict[str, Any]) -> None:
    """Name a new thread. Since driver 570, `cuInit` fails with error 304 if this is refused."""

    def name_this_thread() -> None:
        Path(f"/proc/self/task/{threading.get_native_id()}/comm").write_text("cuda-probe", encoding="ascii")

    with ThreadPoolExecutor(1) as pool:
        pool.submit(name_this_thread).result()


def device_nodes(expected: dict[str, Any]) -> None:
    """Open every node. The driver only reads those that stand for a capability."""
    for node in expected["nodes"]:
        try:
            os.close(os.open(node, os.O_RDONLY if "/nvidia-caps/" in node else os.O_RDWR))
        except PermissionError as error:
            raise OSError(f"{error}; add the user who runs the cell to the group of this node") from None


def driver_sockets(expected: dict[str, Any]) -> None:
    """Connect to the daemons that the CDI file names, such as the fabric manager."""
    for path in expected["sockets"]:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(5)
            if code := connection.connect_ex(path):
                raise OSError(code, os.strerror(code), path)


def driver_libraries(expected: dict[str, Any]) -> None:
    """Load the driver's libraries by name, start CUDA, and count the GPUs that it sees."""
    cuda = ctypes.CDLL("libcuda.so.1")
    count = ctypes.c_int()
    if code := cuda.cuInit(0) or cuda.cuDeviceGetCount(ctypes.byref(count)):
        raise OSError(f"CUDA does not start: error {code}")
    if count.value < expected["gpus"]:
        raise OSError(f"CUDA sees {count.value} of {expected['gpus']} GPUs")
    ctypes.CDLL("libnvidia-ml.so.1")


def locked_memory(_expected: dict[str, Any]) -> None:
    """Lock memory, as NCCL does with its network buffers."""
    buffer = ctypes.create_string_buffer(_LOCKED_BYTES)
    if ctypes.CDLL(None).mlock(buffer, ctypes.c_size_t(_LOCKED_BYTES)):
        raise OSError("64 MiB cannot be locked; NCCL's manual asks for `ulimit -l unlimited`")


def shared_memory(expected: dict[str, Any]) -> None:
    """Map a file in /dev/shm and create a semaphore there, as the workers of a server do."""
    with tempfile.TemporaryFile(dir="/dev/shm") as file:
        os.posix_fallocate(file.fileno(), 0, mmap.PAGESIZE)
        mmap.mmap(file.fileno(), mmap.PAGESIZE).close()
    multiprocessing.get_context("fork").Semaphore()
    if expected["gpus"] and (free := shutil.disk_usage("/dev/shm").free) < _SHARED_BYTES:
        raise OSError(f"/dev/shm has {free >> 20} MiB free; NCCL's manual asks for 1 GiB")


def local_sockets(_expected: dict[str, Any]) -> None:
    """Connect over loopback, and pass a descriptor over a Unix socket, as NCCL's ranks do."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        socket.create_connection(listener.getsockname()).close()
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as rank:
            rank.bind("")  # the kernel chooses an abstract address
            descriptor = (socket.SOL_SOCKET, socket.SCM_RIGHTS, bytes(ctypes.c_int(listener.fileno())))
            rank.sendmsg([b"."], [descriptor], 0, rank.getsockname())


def topology(_expected: dict[str, Any]) -> None:
    """Read the layout of the machine, by which NCCL chooses its paths."""
    for path in ("/sys/devices/system/cpu/online", "/proc/cpuinfo", "/proc/self/maps"):
        Path(path).read_bytes()


def compiler(expected: dict[str, Any]) -> None:
    """Run code from the home folder, and on a GPU compile it there first, as Triton does."""
    with tempfile.TemporaryDirectory(dir=Path.home()) as folder:
        source = Path(folder, "kernel.c")
        library = os.path.join(folder, "kernel.so")
        source.write_text("#include <stdlib.h>\nint kernel(void) { return 0; }\n", encoding="ascii")
        if os.statvfs(folder).f_flag & os.ST_NOEXEC:
            raise OSError("compiled kernels cannot be loaded, because the home folder is mounted noexec")
        with source.open("rb") as file:
            mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ | mmap.PROT_EXEC).close()
        if not expected["gpus"]:
            return
        program = os.environ.get("CC") or shutil.which("gcc") or shutil.which("clang")
        if program is None:
            raise OSError("there is no gcc or clang, which Triton needs")
        command = [program, "-shared", "-fPIC", "-o", library, str(source)]
        if (result := subprocess.run(command, capture_output=True, text=True, check=False)).returncode:
            raise OSError(result.stderr.strip())
        ctypes.CDLL(library).kernel()


_CHECKS: dict[Callable[[dict[str, Any]], None], str | None] = {
    thread_names: None,
    device_nodes: "nodes",
    driver_sockets: "sockets",
    driver_libraries: "gpus",
    locked_memory: "gpus",
    shared_memory: None,
    local_sockets: None,
    topology: None,
    compiler: None,
}
"""Each check, and what the sandbox must have been given for the check to apply."""


def main() -> None:
    """Run every check that applies, and print the result."""
    if os.fork():  # the workers of a server are not its first process either
        os.wait()
        return
    expected = json.loads(sys.argv[1])
    problems: dict[str, str] = {}
    for check, subject in _CHECKS.items():
        if subject and not expected[subject]:
            continue
        problems[name := check.__name__.replace("_", " ")] = ""
        try:
            check(expected)
        except (OSError, AttributeError) as error:
            problems[name] = str(error)[:200]
    print(json.dumps(problems))


if __name__ == "__main__":
    main()
