"""Start a recipe's server in the sandbox, so that the kernel ends all its processes with the custodian.

With namespaces, the server sees its own files, the system's libraries, /sys, the driver and the weights, all
read-only. It can write only to its devices, /proc and two scratch folders in memory. Without namespaces,
Landlock allows it the same files.
"""

# ruff: noqa: S108 (/tmp and /dev/shm are the cell's own)
from __future__ import annotations

import contextlib
import fcntl
import os
import re
import signal
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Final

from mythos._base import child, linux
from mythos._base.resources import read_setting
from mythos.engines import confine, landlock, seccomp
from mythos.engines.cell.caches import restore_cache
from mythos.engines.cell.devices import Devices
from mythos.engines.cell.folder import PlaintextFolder
from mythos.engines.cell.installation import NOT_OF_IMAGES
from mythos.engines.cell.walls import IsolationSupport, mount_memory
from mythos.errors import EngineError
from mythos.evidence.predicates import Recipe

_SYSTEM_PATHS: Final = ("/usr", "/bin", "/sbin", "/lib", "/lib64", "/etc/ld.so.cache", "/etc/alternatives")
_OWN_ETC_FILES: Final = ("passwd", "group", "hosts")
_DRIVER_FOLDER: Final = "/run/driver"
_KERNEL_SETTINGS: Final = ("/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus", "/proc/fs")
"""The parts of /proc that container runtimes keep read-only."""
_SET_SIGNAL: Final = 10  # F_SETSIG
_TAIL_BYTES: Final = 256 << 10
_READ_BYTES: Final = 64 << 10
_SIGNAL_STATUS: Final = 128  # a shell gives this plus the number of the signal that ended a process
_CPU_TIMES: Final = slice(11, 15)
"""The user and system times of a process and its children, among the fields of `stat` after its name."""
_READ_COUNTS: Final = re.compile(r"^(?:rchar|read_bytes): (\d+)", re.MULTILINE)  # proc_pid_io(5)

_Mount = tuple[str, ...]
"""An option of bubblewrap with its arguments, the last of which is a path in the sandbox."""


class SandboxedServer:
    """A server in a cell.

    Start it from a thread that lives as long as the process, because bubblewrap dies with that thread.

    Args:
        stage: an empty folder for mounts and scratch space, which somebody removes afterwards.
        folder: the decrypted weights, after `PlaintextFolder.show`.
        echo: receives the server's output. Only for plain weights: it can hold prompts and tensors.

    Attributes:
        tail: the end of its output, for `diagnosis` alone.
        scratch: the folder that is its home and its /tmp.
        model: the model name to use in requests.
    """

    def __init__(
        self,
        recipe: Recipe,
        walls: IsolationSupport,
        devices: Devices,
        stage: Path,
        folder: PlaintextFolder,
        echo: Callable[[bytes], object] | None = None,
    ) -> None:
        self._recipe = recipe
        self._walls = walls
        self._devices = devices
        self._stage = stage
        self._folder = folder

        self.tail = b""
        self.scratch = stage / "tmp"
        self.port = _free_port()
        self.model = self._fill_placeholders(recipe.model)

        self._driver_folder = _DRIVER_FOLDER if walls.bubblewrap else str(stage / "driver")
        self._tripwire = os.pipe()  # see `_arm_tripwire`
        self._filter = confine.server_filter(grouped=not walls.processes)

        try:
            if walls.bubblewrap:
                self.process = self._start_in_namespaces(walls.bubblewrap)
            else:
                self.process = self._start_under_landlock()
        except (OSError, subprocess.SubprocessError) as error:
            reason = error.strerror if isinstance(error, OSError) else "the sandbox could not be set up"
            raise EngineError(
                "the engine's program did not start", found=reason or "", code="bad_recipe"
            ) from None

        self._output_thread = threading.Thread(
            target=self._collect_output, args=(self.process.stdout, echo), daemon=True
        )
        self._output_thread.start()

    def _fill_placeholders(self, text: str) -> str:
        """Replace the placeholders in a text of the recipe by what they are for this server."""
        # With namespaces, the weights are mounted at /model and /adapter.
        weights_folder = "" if self._walls.bubblewrap else self._folder.place
        text = text.replace("{model}", f"{weights_folder}/model")
        text = text.replace("{adapter}", f"{weights_folder}/adapter")
        return text.replace("{port}", str(self.port))

    def _command(self, scratch: str) -> list[str]:
        """Return the command prefixed with `env`, so that the recipe's variables do not affect bubblewrap."""
        assignments = [f"{name}={value}" for name, value in self._environment(scratch).items()]
        words = [self._fill_placeholders(word) for word in self._recipe.command]
        return ["/usr/bin/env", "-i", "--", *assignments, *words]

    def _environment(self, scratch: str) -> dict[str, str]:
        """Return all of the server's variables. It inherits none from this process."""
        recipe = self._recipe
        program_folder = str(Path(recipe.command[0]).parent)
        driver_folders = [self._driver_folder] if self._devices.driver else []

        variables = {
            "HOME": scratch,
            "TMPDIR": scratch,
            "USER": "engine",
            "LC_ALL": "C.UTF-8",
            "PATH": ":".join([program_folder, *driver_folders, "/usr/local/bin:/usr/bin:/bin"]),
        }
        variables.update(self._devices.environment)
        for name, value in recipe.environment.items():
            variables[name] = self._fill_placeholders(value)

        # The recipe's digest does not cover __pycache__, so Python must not read it.
        variables["PYTHONPYCACHEPREFIX"] = f"{scratch}/.pycache"

        if driver_folders:
            compat_folder = self._devices.compat_folder(recipe.files[0]) if recipe.image else None
            for name in ("LD_LIBRARY_PATH", "LIBRARY_PATH"):  # for the loader and the linker
                folders = [compat_folder, *driver_folders, variables.get(name)]
                variables[name] = ":".join(folder for folder in folders if folder)

        return variables

    def _start_in_namespaces(self, bubblewrap: str) -> subprocess.Popen[bytes]:
        """Start the server through bubblewrap, in a root file system that holds only what it may see."""
        for name in ("tmp", "shm"):
            mount_memory(self._stage / name, self._recipe.scratch_bytes, 0o1777)
        restore_cache(self._recipe, self.scratch, self._walls.user)
        self._write_etc_files()

        filter_descriptor = linux.memory_file("filter")
        os.pwrite(filter_descriptor, self._filter, 0)

        command = [bubblewrap, "--die-with-parent"]
        command += self._namespace_options()
        command += self._mount_options()
        command += ["--remount-ro", "/dev", "--remount-ro", "/", "--chdir", "/tmp"]
        command += ["--seccomp", str(filter_descriptor), "--cap-drop", "ALL"]
        command += self._switch_user_options()
        command += self._command("/tmp")
        return self._spawn(command, [filter_descriptor], before_exec=lambda: None)

    def _write_etc_files(self) -> None:
        """Write the files that tell the server of its own user and of localhost, and of nothing else."""
        user = self._walls.user or os.getuid()
        group = self._walls.user or os.getgid()

        (self._stage / "passwd").write_text(f"engine:x:{user}:{group}::/tmp:/bin/sh\n", encoding="ascii")
        (self._stage / "group").write_text(f"engine:x:{group}:\n", encoding="ascii")
        (self._stage / "hosts").write_text("127.0.0.1 localhost\n", encoding="ascii")

    def _namespace_options(self) -> list[str]:
        """Return bubblewrap's options for the server's own namespaces, and for its view of /proc."""
        options = ["--unshare-ipc", "--unshare-uts", "--hostname", "localhost"]
        if self._walls.processes:  # this machine allows a PID namespace
            return [*options, "--unshare-pid", "--proc", "/proc"]

        # CUDA does not start unless it can name its threads in /proc.
        options += ["--bind", "/proc", "/proc"]
        for path in _KERNEL_SETTINGS:
            options += ["--ro-bind-try", path, path]
        return options

    def _mount_options(self) -> list[str]:
        """List each mount after the folders above it, which bubblewrap would create with the mode 0700."""
        options: list[str] = []
        existing = {Path("/")}
        for mount in self._mounts():
            target = Path(mount[-1])
            for folder in sorted(set(target.parents) - existing):
                options += ["--dir", str(folder)]

            options += mount
            existing.update(target.parents, [target])
        return options

    def _switch_user_options(self) -> list[str]:
        """Have `setpriv` switch to the server's own user, if it has one.

        Bubblewrap itself mounts as root, who may read the server's files wherever they lie.
        """
        user = self._walls.user
        if not user:
            return []

        options = ["--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID"]
        options += ["/usr/bin/setpriv", f"--reuid={user}", f"--regid={user}", "--inh-caps=-all"]

        groups = ",".join(str(group) for group in sorted(self._devices.groups))
        options.append(f"--groups={groups}" if groups else "--clear-groups")
        return options

    def _mounts(self) -> Iterator[_Mount]:
        """Yield everything that the server sees, apart from /proc."""
        yield "--dev", "/dev"
        yield "--ro-bind", "/sys", "/sys"
        yield "--bind", f"{self._stage}/tmp", "/tmp"
        yield "--bind", f"{self._stage}/shm", "/dev/shm"

        if self._recipe.image:
            root = self._recipe.files[0]
            paths = _paths_of_image(Path(root))
        else:
            root = ""
            paths = _outermost({*_SYSTEM_PATHS, *self._recipe.files})

        for path in sorted(paths):
            source = Path(root + path)
            if source.is_symlink():
                yield "--symlink", str(source.readlink()), path
            elif source.exists():
                yield "--ro-bind", str(source), path

        for name in _OWN_ETC_FILES:
            yield "--ro-bind", f"{self._stage}/{name}", f"/etc/{name}"

        yield from self._device_mounts({*paths, "/sys", "/proc", "/dev/shm", _DRIVER_FOLDER})

        yield "--ro-bind", f"{self._folder.place}/model", "/model"
        yield "--ro-bind-try", f"{self._folder.place}/adapter", "/adapter"
        for store in self._folder.stores:
            yield "--ro-bind", str(store), f"/stores/{store.name}"

    def _device_mounts(self, read_only: set[str]) -> Iterator[_Mount]:
        """Yield the device nodes, the driver's files and the further mounts of the CDI file.

        No mount point can be created in a read-only folder. So a further mount at or below a path in
        `read_only` is left out, and each of the others joins that set.
        """
        for sandbox_path, host_path in self._devices.nodes.items():
            yield "--dev-bind", host_path, sandbox_path

        for name, host_path in self._devices.driver.items():
            yield "--ro-bind", host_path, f"{_DRIVER_FOLDER}/{name}"

        for sandbox_path, host_path in sorted(self._devices.mounts.items()):
            if sandbox_path not in read_only and not _is_below_any(sandbox_path, read_only):
                read_only.add(sandbox_path)
                yield "--ro-bind", host_path, sandbox_path

        # The driver looks for its daemons' sockets in /var/run.
        if self._devices.mounts and read_only.isdisjoint({"/var", "/var/run"}):
            yield "--symlink", "/run", "/var/run"

    def _start_under_landlock(self) -> subprocess.Popen[bytes]:
        """Start the server without namespaces. It sees the host's files, and may open only its own."""
        user = self._walls.user
        self.scratch.mkdir(mode=0o700)
        restore_cache(self._recipe, self.scratch, user)
        if user:
            os.chown(self.scratch, user, -1)
            os.chown(self._stage, user, -1)  # only its owner can enter the stage

        Path(self._driver_folder).mkdir()
        for name, host_path in self._devices.driver.items():
            Path(self._driver_folder, name).symlink_to(host_path)

        readable = [
            *self._recipe.files,
            *self._devices.mounts.values(),
            self._driver_folder,
            self._folder.place,
            *self._folder.stores,
        ]
        writable = [self.scratch, "/dev/shm", *self._devices.nodes.values()]

        def confine_child() -> None:
            self._folder.hold()
            if user:
                os.setgroups(sorted(self._devices.groups))
                os.setgid(user)
                os.setuid(user)
            os.chdir(self.scratch)

            landlock.restrict_server(writable, readable)
            seccomp.load_filter(self._filter)

        command = self._command(str(self.scratch))
        return self._spawn(command, self._folder.descriptors, before_exec=confine_child)

    def _spawn(
        self, command: list[str], inherited: list[int], before_exec: Callable[[], None]
    ) -> subprocess.Popen[bytes]:
        """Start a command in a process group of its own, with only the descriptors in `inherited`."""

        def prepare_child() -> None:
            self._arm_tripwire()
            before_exec()

        return child.start(
            command,
            bare=True,  # bubblewrap may run as root, and must load no library from a user's path
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            pass_fds=inherited,
            start_new_session=True,
            preexec_fn=prepare_child,
        )

    def _arm_tripwire(self) -> None:
        """In the child: have the kernel send SIGKILL to this process group when the pipe closes.

        Only the custodian keeps the pipe open, so it closes however the custodian ends. Without a PID
        namespace, seccomp keeps every process of the server in the group.
        """
        process_group = -os.getpid()  # F_SETOWN takes a group as a negative id

        # Whichever end is closed first, the kernel signals the owner of the other one.
        for pipe_end in self._tripwire:
            fcntl.fcntl(pipe_end, fcntl.F_SETOWN, process_group)
            fcntl.fcntl(pipe_end, _SET_SIGNAL, signal.SIGKILL)
            fcntl.fcntl(pipe_end, fcntl.F_SETFL, os.O_ASYNC)

    def _collect_output(self, output: IO[bytes], echo: Callable[[bytes], object] | None) -> None:
        """Read the server's output until it ends. Keep its last bytes, and pass all to `echo`."""
        while data := os.read(output.fileno(), _READ_BYTES):
            self.tail = (self.tail + data)[-_TAIL_BYTES:]
            if echo is not None:
                echo(data)

    def kill(self) -> None:
        """End all its processes by closing the pipe of `_arm_tripwire`, as the custodian's end would."""
        for end in self._tripwire:
            os.close(end)

    def wait(self) -> int:
        """Wait until the server's first process has ended, and return its status as a shell would."""
        status = self.process.wait()
        self._output_thread.join(1)  # its daemons may keep the pipe open

        if status < 0:  # Python gives the negated number of a signal
            return _SIGNAL_STATUS - status
        return status

    def cpu_seconds(self) -> float:
        """Add up the processor time of the server's processes. While it grows, loading has not stalled."""
        ticks = 0
        for process in self._processes():
            _, _, after_name = read_setting(process / "stat").rpartition(")")
            times = after_name.split()[_CPU_TIMES]
            ticks += sum(map(int, times))
        return ticks / os.sysconf("SC_CLK_TCK")

    def read_bytes(self) -> int:
        """Add up what the server's processes have read, by system calls or by paging in mapped files.

        Like `cpu_seconds`, it tells a server that loads slowly from one that has stalled.
        """
        total = 0
        for process in self._processes():
            counts = _READ_COUNTS.findall(read_setting(process / "io"))
            total += sum(map(int, counts))
        return total

    def _processes(self) -> Iterator[Path]:
        """Yield the folder in /proc of each of the server's processes, whose counters show its progress."""
        pending = [str(self.process.pid)]
        while pending:
            process = Path("/proc", pending.pop())
            yield process
            with contextlib.suppress(OSError):  # it has just ended
                for task in (process / "task").iterdir():
                    pending += read_setting(task / "children").split()


def _free_port() -> int:
    """Return a port on the loopback interface that is unused now."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        _host, port = listener.getsockname()
    return port


def _paths_of_image(root: Path) -> list[str]:
    """List what the sandbox takes from an image: all but the folders and files that it provides itself."""
    paths: list[str] = []
    for entry in root.iterdir():
        if entry.name not in NOT_OF_IMAGES and entry.name != "etc":
            paths.append(f"/{entry.name}")

    # /etc is taken entry by entry, so that the sandbox can put its own files there.
    etc = root / "etc"
    if not etc.is_symlink():  # a link could lead out of the image
        paths += [f"/etc/{entry.name}" for entry in etc.glob("*") if entry.name not in _OWN_ETC_FILES]
    return paths


def _outermost(paths: set[str]) -> list[str]:
    """Leave out the paths that lie below another of them, whose mount already shows them."""
    return [path for path in paths if not _is_below_any(path, paths)]


def _is_below_any(path: str, folders: set[str]) -> bool:
    """Tell whether a path lies inside one of these folders, at any depth."""
    return any(str(parent) in folders for parent in Path(path).parents)
