"""Work out what a container runtime would give a container for a CDI name such as `nvidia.com/gpu=all`.

The format is that of the Container Device Interface (its SPEC.md). Hooks are programs, and are never run.
Instead, this module reproduces the effect of the three NVIDIA hooks that CUDA depends on: `update-ldcache`,
`create-symlinks` and `enable-cuda-compat`.
"""

from __future__ import annotations

import re
import stat
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from mythos._base import strict_json, strict_yaml
from mythos.errors import FormatError, MachineError

FOLDERS: Final = (Path("/etc/cdi"), Path("/var/run/cdi"))  # the later one wins
ALL_GPUS: Final = "nvidia.com/gpu=all"
_MAX_CDI_BYTES: Final = 8 << 20
_COMPAT_FOLDER: Final = "/usr/local/cuda/compat"
_OPEN_TO_ALL: Final = stat.S_IROTH | stat.S_IWOTH


@dataclass(slots=True)
class Devices:
    """What the server needs in order to use some devices.

    Attributes:
        nodes: the device nodes, as {path in the sandbox: path on the host}.
        mounts: the files, folders and sockets of the driver, in the same form.
        driver: the driver's libraries and programs under each of their names, as {name: path on the host}.
        environment: variables to set.
        groups: the supplementary groups that may open the nodes.
        driver_major: the major version of the host's driver, if the CDI file asks for CUDA's forward
            compatibility.
    """

    nodes: dict[str, str] = field(default_factory=dict[str, str])
    mounts: dict[str, str] = field(default_factory=dict[str, str])
    driver: dict[str, str] = field(default_factory=dict[str, str])
    environment: dict[str, str] = field(default_factory=dict[str, str])
    groups: set[int] = field(default_factory=set[int])
    driver_major: int | None = None

    @property
    def gpus(self) -> int:
        """Count NVIDIA's GPUs among the nodes: /dev/nvidia0 is one, and /dev/nvidiactl is not."""
        return sum(path.removeprefix("/dev/nvidia").isdecimal() for path in self.nodes)

    def compat_folder(self, image: str) -> str | None:
        """Return the folder of an image's own CUDA driver library, if that is newer than the host's.

        The server then loads it first, so that a newer CUDA runs on an older driver.
        """
        libraries = list(Path(image + _COMPAT_FOLDER).glob("libcuda.so.*.*"))
        if self.driver_major is None or len(libraries) != 1:
            return None

        _name, _so, major, *_ = libraries[0].name.split(".")
        if major.isdecimal() and int(major) > self.driver_major:
            return _COMPAT_FOLDER
        return None


def _edits_by_device() -> dict[str, list[Any]]:
    """Return the `containerEdits` of every device in this machine's CDI files, by its full name."""
    edits: dict[str, list[Any]] = {}
    for folder in FOLDERS:
        for path in sorted(folder.glob("*")):
            if path.suffix in {".json", ".yaml"}:
                edits.update(_read_cdi_file(path))
    return edits


def _read_cdi_file(path: Path) -> dict[str, list[Any]]:
    """Return for each device of one file the edits that all of them share, and then its own."""
    edits: dict[str, list[Any]] = {}
    try:
        data = path.read_bytes()
        if path.suffix == ".json":
            spec = strict_json.loads(data)
        else:
            spec = strict_yaml.loads(data, where=str(path), limit=_MAX_CDI_BYTES, anchors=True)

        for device in spec["devices"]:
            device_edits = [spec.get("containerEdits"), device["containerEdits"]]
            full_name = f"{spec['kind']}={device['name']}"
            edits[full_name] = device_edits
    except (OSError, ValueError, LookupError, TypeError) as error:
        raise FormatError(f"{path} is not a CDI file", found=repr(error)[:200]) from error
    return edits


def default_names() -> tuple[str, ...]:
    """Return the devices of a recipe that names none: all GPUs, if a CDI file describes them."""
    return (ALL_GPUS,) if ALL_GPUS in _edits_by_device() else ()


def resolve(names: Sequence[str]) -> Devices:
    """Collect what these devices need.

    Raises:
        MachineError: no CDI file names one of them, or a node is not a character device (a disk, say).
    """
    edits = _edits_by_device() if names else {}

    devices = Devices()
    for name in names:
        if name not in edits:
            folders = " or ".join(map(str, FOLDERS))
            raise MachineError(
                f"no CDI file names the device {name}",
                found=", ".join(edits)[:300] or f"none in {folders}",
                advice="Write one: nvidia-ctk cdi generate --output /etc/cdi/nvidia.yaml",
            )

        try:
            for edit in edits[name]:
                if edit:
                    _apply_edit(devices, edit)
        except (LookupError, TypeError, AttributeError, ValueError) as error:
            raise FormatError(f"the CDI file of {name} is malformed", found=repr(error)[:200]) from error

    for node in map(Path, devices.nodes.values()):
        if not node.is_char_device():
            raise MachineError(f"{node} of the CDI file is missing, or is no character device")

        # A runtime creates a node for the container's user. The sandbox shows the host's node instead.
        status = node.stat()
        if status.st_mode & _OPEN_TO_ALL != _OPEN_TO_ALL:
            devices.groups.add(status.st_gid)

    devices.groups.discard(0)  # CDI's specification never gives root's group
    return devices


def _apply_edit(devices: Devices, edit: Any) -> None:
    """Add what one `containerEdits` object asks for."""
    for node in edit.get("deviceNodes") or ():
        devices.nodes[node["path"]] = node.get("hostPath") or node["path"]

    for mount in edit.get("mounts") or ():
        _add_mount(devices, mount)

    for hook in edit.get("hooks") or ():
        command = " ".join(hook.get("args") or ())
        _imitate_hook(devices, command)

    for assignment in edit.get("env") or ():
        name, _, value = assignment.partition("=")
        devices.environment[name] = value

    for group in edit.get("additionalGids") or ():
        devices.groups.add(int(group))


def _add_mount(devices: Devices, mount: Any) -> None:
    """Add one mount of a CDI specification, if the host has its source.

    A file also goes into `driver`, whose folder is on the server's search paths for libraries and programs.
    """
    host_path = Path(mount["hostPath"])

    # In the sandbox, /var/run is a link to /run.
    sandbox_path = Path(re.sub("^/var/run/", "/run/", mount["containerPath"]))

    if host_path.is_file() or host_path.is_socket() or host_path.is_dir():
        devices.mounts[str(sandbox_path)] = str(host_path)

    if host_path.is_file():
        for name in (sandbox_path.name, *_other_names(host_path)):
            devices.driver.setdefault(name, str(host_path))


def _other_names(library: Path) -> Iterator[str]:
    """Yield the other names of a library, such as libcuda.so.1, which `ldconfig` would create."""
    stem, suffix, _version = library.name.partition(".so")
    if not suffix:
        return

    for path in library.parent.glob(f"{stem}.so*"):
        if path.is_symlink() and path.resolve() == library.resolve():
            yield path.name

    # A driver that is installed in a container has no links on the host.
    if re.fullmatch(r"(libcuda|libnvidia-ml|libnvidia-ptxjitcompiler)\.so\.[\d.]+", library.name):
        yield f"{stem}.so.1"


def _imitate_hook(devices: Devices, command: str) -> None:
    """Take from a hook's command line the links that it would create, and the driver's version.

    CUDA depends on what NVIDIA's hooks do, but they are programs of the host, which a cell never runs.
    """
    for target, link in re.findall(r"--link[ =](\S+)::(\S+)", command):
        host_path = devices.driver.get(Path(target).name)
        if host_path:
            devices.driver.setdefault(Path(link).name, host_path)

    driver_version = re.search(r"enable-cuda-compat .*--host-driver-version[ =](\d+)", command)
    if driver_version:
        devices.driver_major = int(driver_version[1])
