"""Write systemd units that run this installation as the user `mythos`, or say why that cannot work."""

from __future__ import annotations

import contextlib
import os
import pwd
import re
import site
import stat
import sys
from pathlib import Path
from typing import Final

from mythos._base.files import write_atomic
from mythos.errors import MachineError

_UNITS: Final = Path(__file__).with_name("units")
_PACKAGE: Final = Path(__file__).parents[1]
PROGRAM: Final = "/usr/local/bin/mythos"
USER: Final = "mythos"
_HOMES: Final = ("/home", "/root", "/run/user")
"""What ProtectHome hides from a service (systemd.exec(5))."""
_UNSAFE_CHARACTERS: Final = re.compile(r"""["'\\$:\x00-\x1f\x7f]""")
"""Characters that systemd refuses or reads as syntax in the path of a program or of a bind mount."""
_INSTALL_ADVICE: Final = (
    "Install it for the whole system: sudo sh -c 'umask 022; /usr/bin/python3 -m venv /opt/mythos', and then "
    "install the release with /opt/mythos/bin/pip, as docs/start/install.md describes."
)


def write_units(folder: Path) -> tuple[list[Path], list[Path]]:
    """Write the units. Return their files, and the folders under /home or /root that services can read.

    Raises:
        MachineError: a service could not run this installation; nothing is written.
    """
    python = Path(sys.executable)
    script = python.with_name("mythos")
    if _PACKAGE.is_relative_to(site.getusersitepackages()):
        raise MachineError("a service cannot run what `pip install --user` installed", advice=_INSTALL_ADVICE)
    folders = _installation(python)
    mounted = [path for path in folders if any(path.is_relative_to(home) for home in _HOMES)]
    for path in (python, _PACKAGE / "__init__.py"):
        _require_readable(path.resolve(), mounted)
    _require_readable(python.parent, mounted)
    program = _quoted(script) if script.exists() else f"{_quoted(python)} -m mythos"
    # ProtectHome=tmpfs with bind mounts works even if the user's home folder has mode 0700.
    mounts = "".join(f"BindReadOnlyPaths={_quoted(path)}\n" for path in mounted)
    written: list[Path] = []
    for unit in sorted(_UNITS.iterdir()):
        text = unit.read_text(encoding="utf-8").replace(PROGRAM, program)
        if mounted and unit.suffix == ".service":
            text = text.replace("ProtectHome=yes\n", "")
            text = text.replace("NoNewPrivileges=yes\n", f"NoNewPrivileges=yes\nProtectHome=tmpfs\n{mounts}")
        write_atomic(folder / unit.name, text.encode())
        (folder / unit.name).chmod(0o644)
        written.append(folder / unit.name)
    return written, mounted


def _installation(python: Path) -> list[Path]:
    """List the outermost folders that hold the environment, its interpreter and this package."""
    folders = {Path(sys.prefix), Path(sys.base_prefix), python.parent, _PACKAGE.parent}
    while python.is_symlink():  # uv reaches its interpreters through a folder that is itself a link
        python = python.parent / python.readlink()
        folders.add(python.parent.parent if python.parent.name == "bin" else python.parent)
    folders = {Path(os.path.normpath(path)) for path in folders} | {path.resolve() for path in folders}
    return sorted(path for path in folders if folders.isdisjoint(path.parents))


def _require_readable(path: Path, mounted: list[Path]) -> None:
    """Raise if the services' user cannot read a file. Parents of a bind-mounted folder are not checked."""
    for part in (path, *path.parents):
        with contextlib.suppress(FileNotFoundError):
            if not _is_readable(part.stat()):
                raise MachineError(f"the user {USER} cannot read {part}", advice=_INSTALL_ADVICE)
        if part in mounted:
            return


def _is_readable(status: os.stat_result) -> bool:
    needed = stat.S_IXOTH if stat.S_ISDIR(status.st_mode) else stat.S_IROTH
    with contextlib.suppress(KeyError):  # the user may be created later
        user = pwd.getpwnam(USER)
        groups = os.getgrouplist(USER, user.pw_gid)
        needed <<= 6 if status.st_uid == user.pw_uid else 3 if status.st_gid in groups else 0
    return bool(status.st_mode & needed)


def _quoted(path: Path) -> str:
    if found := _UNSAFE_CHARACTERS.search(str(path)):
        raise MachineError(
            f"a unit cannot name a path with {found[0]!r}", found=str(path), advice=_INSTALL_ADVICE
        )
    text = str(path).replace("%", "%%")
    return f'"{text}"' if " " in text else text
