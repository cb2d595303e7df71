"""Present encrypted model files as a read-only folder of decrypted ones, in the best way available.

FUSE decrypts what is read and needs no memory for the model. A tmpfs takes its whole size. Without namespaces
any mount would outlive a killed custodian, so the folder links to memory files that the server inherits.
"""

from __future__ import annotations

import contextlib
import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final, Self

from mythos._base import linux
from mythos._base.resources import cores, free_memory, memory_limits, read_setting, swap
from mythos.custody.reader import SealedReader, decrypt_files
from mythos.engines.cell import walls
from mythos.engines.cell.plainfs import READ_AHEAD, PlainFiles
from mythos.errors import EngineError, MachineError, MythosError
from mythos.units import Bytes

_DATA_ONLY: Final = walls.READ_ONLY | walls.NO_SUID_NO_DEVICES | walls.NO_PROGRAMS
_HUGE_PAGE_BYTES: Final = 2 << 20  # a file's last page may be a huge one


class PlaintextFolder:
    """The plain files of one cell, at `place`.

    Attributes:
        total: their size in bytes.
        descriptors: the memory files that the server must inherit, where there are no namespaces.
        stores: in a trial, links to the folders that hold the files.
    """

    def __init__(self, place: Path, readers: Mapping[str, SealedReader]) -> None:
        self.place = place
        self.total = sum(reader.file.plaintext_bytes for reader in readers.values())
        self.descriptors: list[int] = []
        self.stores: list[Path] = []
        self._readers: Mapping[str, SealedReader] = readers
        self._fuse: PlainFiles | None = None
        self._decrypted = 0

    @classmethod
    def of_plain(cls, place: Path, files: Mapping[str, Path]) -> Self:
        """Show exactly these files of a model that is not sealed, for a trial.

        Each becomes a link into the folder that really holds it. In the Hugging Face cache these are several.
        """
        folder = cls(place, {})
        folder.total = sum(file.stat().st_size for file in files.values())
        (place / "stores").mkdir(parents=True)

        numbers: dict[Path, int] = {}
        for name, file in files.items():
            real = file.resolve()
            number = numbers.setdefault(real.parent, len(numbers))
            link = place / "model" / name
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(os.path.relpath(place / "stores" / str(number) / real.name, link.parent))

        for created, _, _ in os.walk(place):
            Path(created).chmod(0o755)  # the server may have a user of its own

        for store, number in numbers.items():
            folder.stores.append(place / "stores" / str(number))
            folder.stores[-1].symlink_to(store)
        return folder

    @property
    def done(self) -> int:
        """Count the bytes that were decrypted so far; with FUSE, some more than once."""
        return self._fuse.served if self._fuse else self._decrypted

    @property
    def failure(self) -> MythosError | None:
        """Return why a read through FUSE failed, if one did."""
        return self._fuse.failure if self._fuse else None

    def show(self, *, namespaces: bool, fuse: bool = True) -> str:
        """Provide the files, and return how: `fuse`, `tmpfs` or `memfd`. The latter two then drop the keys.

        Raises:
            SealError: a sealed file was changed.
            EngineError, MachineError: the files do not fit into memory, or could be swapped.
        """
        self.place.mkdir()
        if namespaces and fuse and self._mount_fuse():
            return "fuse"

        self._require_free_memory()
        if namespaces:
            self._show_in_tmpfs()
            return "tmpfs"

        self._show_in_memory_files()
        return "memfd"

    def hold(self) -> None:
        """Point the folder's links at this process's descriptors, where there are no namespaces.

        The server's first process calls this. It inherits the memory files, and its workers open them by path
        through its folder in /proc.
        """
        (self.place / "descriptors").symlink_to(f"/proc/{os.getpid()}/fd")

    def _require_free_memory(self) -> None:
        """Refuse weights that exceed the machine's free memory or a limit of this process."""
        free = min([free_memory(), *memory_limits()])
        if self.total > free:
            raise EngineError(
                "the plain weights do not fit into memory",
                expected=Bytes(self.total).human,
                found=f"{Bytes(free).human} free",
                advice="Give the cell namespaces and /dev/fuse: it then decrypts only what is read.",
                code="out_of_memory",
            )

    def _show_in_tmpfs(self) -> None:
        """Decrypt all files into a new file system in memory, and then make it read-only."""
        size = self.total + _HUGE_PAGE_BYTES * len(self._readers)  # each file's last page is rounded up
        is_kept_out_of_swap = walls.mount_memory(self.place, size, 0o755, huge=True)
        if not is_kept_out_of_swap:
            _require_no_swap()

        for descriptor in self._decrypt_all(self._create_file):
            os.close(descriptor)
        walls.mount("", self.place, walls.REMOUNT | _DATA_ONLY)

    def _show_in_memory_files(self) -> None:
        """Decrypt each file into an anonymous file in memory, to which the folder holds a link."""
        _require_no_swap()

        for descriptor in self._decrypt_all(self._create_link_to_memory_file):
            linux.freeze(descriptor)

    def _decrypt_all(self, create: Callable[[Path], int]) -> list[int]:
        """Decrypt each file into the descriptor that `create` opens for its path, and drop the keys."""
        descriptors: dict[SealedReader, int] = {}
        for name, reader in self._readers.items():
            path = self.place / name
            path.parent.mkdir(parents=True, exist_ok=True)
            descriptors[reader] = create(path)

        decrypt_files(descriptors, self._note_progress)
        self._readers = {}
        return list(descriptors.values())

    def _note_progress(self, done: int, _total: int) -> None:
        self._decrypted = done

    def _create_file(self, path: Path) -> int:
        """Create a file that others can only read, and return a descriptor for writing it."""
        return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o444)

    def _create_link_to_memory_file(self, path: Path) -> int:
        """Create a memory file, and a link at `path` that leads to it once `hold` was called."""
        descriptor = linux.memory_file("weights")
        self.descriptors.append(descriptor)
        path.symlink_to(self.place / "descriptors" / str(descriptor))
        return descriptor

    def _mount_fuse(self) -> bool:
        """Mount the file system that decrypts on demand, and tell whether this machine allowed it."""
        try:
            device = os.open("/dev/fuse", os.O_RDWR | os.O_CLOEXEC)
        except OSError:
            return False

        # The mode 40000 makes the root a folder. `allow_other` admits a server that has a user of its own.
        owner = f"user_id={os.getuid()},group_id={os.getgid()}"
        options = f"fd={device},rootmode=40000,{owner},allow_other"
        try:
            walls.mount("fuse", self.place, _DATA_ONLY, options)
        except OSError:
            os.close(device)
            return False

        _raise_read_ahead(self.place)
        self._fuse = PlainFiles(device, self._readers, cores())
        return True


def _require_no_swap() -> None:
    """Refuse a machine with swap, to which the kernel could write decrypted weights."""
    if swap():
        raise MachineError(
            "the plain weights could be written to swap",
            advice="Run swapoff -a, or give the cell /dev/fuse.",
        )


def _raise_read_ahead(place: Path) -> None:
    """Let the kernel read further ahead in a FUSE mount than its default of 128 kB, which costs requests."""
    # Never stat the mount from here: a process that is killed while it waits for itself cannot end.
    mount_point = str(place.parent.resolve() / place.name)

    for line in read_setting(Path("/proc/self/mountinfo")).splitlines():
        _id, _parent_id, device_number, _root, mounted_at, *_ = line.split()
        if mounted_at == mount_point:
            setting = Path("/sys/class/bdi", device_number, "read_ahead_kb")
            with contextlib.suppress(OSError):  # only root may
                setting.write_text(str(READ_AHEAD // 1024), encoding="ascii")
            return
