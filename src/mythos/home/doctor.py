"""The checks of `mythos doctor`: examine this machine and a data directory (home), and fix permissions.

A check returns a `Finding` and raises nothing. Checks that need no home are in `engines/machine.py`.
"""

from __future__ import annotations

import contextlib
import os
import re
import sqlite3
import tempfile
from dataclasses import replace
from datetime import UTC, date, datetime
from importlib import metadata
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from mythos._base import extras, proxy
from mythos._base.resources import read_setting
from mythos.engines import machine
from mythos.engines.cell import devices, walls
from mythos.engines.cell.probe import NOT_RUN, run_probe
from mythos.engines.machine import Finding
from mythos.engines.platforms import is_at_least
from mythos.errors import ClockError, HomeError, InputError, MythosError, RegimeError
from mythos.home.clock import check_clock
from mythos.home.law import law_of
from mythos.home.layout import PARTIES, Home
from mythos.home.replicas import COPY_OF, original_of
from mythos.home.restore import STAGING
from mythos.home.settings import DEFAULTS, read_settings
from mythos.regimes import shipped
from mythos.regimes.determine import state_of

_PUBLIC_FOLDERS: Final = frozenset({"sealed", "tile", "dossier", "blobs", "trained"})
"""Folders that need not be private: they contain ciphertext, proofs and dossier content."""

_PRIVATE_FOLDERS: Final = frozenset({*PARTIES, "log", "run", "cache", "tenant", "receipts"})
_SECRET_SUFFIXES: Final = frozenset({".key", ".hpke", ".keys", ".share", ".shares", ".keyring"})
_MAX_PATHS_SHOWN: Final = 6
_LOWER_BOUND: Final = re.compile(r"""([\w.-]+)[^;]*?[>=]=([\d.]+)[^;]*(?:;.*extra == ['"](\w+))?""")
_LISTENING: Final = "0A"
"""The state of a listening socket in /proc/net/tcp."""


def examine(home: Home, port: int | None = None, *, probe: bool = False) -> list[Finding]:
    """Run all checks.

    Args:
        home: the home to check, which need not exist.
        port: where the hub listens or is to listen. Default: the port in the home's settings.
        probe: also load the built-in engine's library, and run the start-up checks of GPU software in a
            sandbox, which takes a second.
    """
    settings = DEFAULTS
    findings = list[Finding]()
    try:
        settings = read_settings(home)
    except (MythosError, OSError) as error:
        findings.append(Finding("settings", "lacking", str(error)))
    port = settings.port if port is None else port
    findings += machine.examine(home.path, port)
    if probe and settings.engine in {None, "builtin"} and not settings.upstream:
        findings.append(machine.examine_built_in_engine())
    if _serves(home, port):
        findings = [_while_serving(finding, port) for finding in findings]
    return [
        *findings,
        *examine_home(home),
        _clock(home),
        examine_law(datetime.now(UTC).date(), home),
        _cell(settings.cell, probe=probe),
        _network(),
        _packages(),
        _extras(),
    ]


def _cell(service: Path | None, *, probe: bool) -> Finding:
    """Report the isolation level of this user's sandboxes (cells), and their start-up checks."""
    if service is not None:
        if not service.is_socket():
            return Finding("cell", "lacking", f"no socket at {service}", "Start `mythos cell serve`.")
        return Finding(
            "cell", "weaker", f"not known from here: {service}", "Run `mythos doctor` as that service's user."
        )
    offered = walls.probe()
    level, lacking = offered.level(os.geteuid())
    advice = [f"A grant must allow this level, because {lacking}."] if lacking else []
    fuse = bool(offered.bubblewrap) and os.access("/dev/fuse", os.R_OK | os.W_OK)
    advice += [] if fuse else ["Without FUSE, a sandbox needs the model's size in memory, and no swap."]
    try:
        gpus = devices.resolve(devices.default_names()).gpus
        results = run_probe() if probe else {}
    except MythosError as error:
        gpus = 0
        results = {NOT_RUN: str(error)}
    if not gpus and Path("/dev/nvidiactl").exists():
        advice.append(
            "To give a sandbox the GPUs, run: nvidia-ctk cdi generate --output /etc/cdi/nvidia.yaml"
        )
    problems = [f"{name.capitalize()}: {problem}." for name, problem in results.items() if problem]
    found = f"walls {level}, {'with' if fuse else 'no'} FUSE, {gpus} GPUs"
    if results and NOT_RUN not in results:
        found += f", {len(results) - len(problems)} of {len(results)} start-up checks pass"
    return Finding("cell", "weaker" if advice or problems else "ok", found, " ".join(advice + problems))


def _while_serving(finding: Finding, port: int) -> Finding:
    """Adjust the port and memory findings, since this home's own running hub is what uses them."""
    if finding.name == "port":
        return Finding("port", "ok", f"this home's hub listens on {port}")
    if finding.name == "memory" and finding.verdict == "lacking":
        return replace(finding, verdict="weaker", advice="This home's running hub leaves little memory.")
    return finding


def _serves(home: Home, port: int) -> bool:
    """Whether the process that listens on `port` also holds one of this home's locks."""
    rows = [
        line.split()
        for name in ("tcp", "tcp6")
        for line in read_setting(Path("/proc/net", name)).splitlines()
    ]
    sockets = {
        f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}") and row[3] == _LISTENING
    }
    paths = [home.path / "up.lock", *home.path.glob("*/hub.lock"), *home.path.glob("*/hubs/*/hub.lock")]
    locks = {str(path.resolve()) for path in paths}
    if not sockets:
        return False
    processes = Path("/proc").glob("[0-9]*")
    return any(held & sockets and held & locks for held in map(_open_files, processes))


def _open_files(process: Path) -> set[str]:
    """Return the files that a process has open; none if it has exited or belongs to another user."""
    files: set[str] = set()
    with contextlib.suppress(OSError):
        for descriptor in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                files.add(str(descriptor.readlink()))
    return files


def examine_home(home: Home) -> list[Finding]:
    """Check that an existing home is usable by `mythos up`."""
    if not home.path.exists():
        return []
    findings = [_writable(home.path), _permissions(home.path)]
    if (home.path / STAGING).exists():
        advice = "Wait for the restore to finish. If it was interrupted, empty the folder and restore again."
        findings.insert(
            0, Finding("restore", "lacking", f"a restore into {home.path} has not finished", advice)
        )
    if original := original_of(home):
        advice = (
            "A copy has no replica folder outside itself. To use it instead of the original, stop using "
            f"the original, delete the file {COPY_OF} from the copy, and give it a new --replica."
        )
        findings.append(Finding("replica", "weaker", f"this home is a copy of {original}", advice))
    return findings


def _writable(home: Path) -> Finding:
    try:
        with tempfile.TemporaryFile(dir=home):
            return Finding("home", "ok", f"{home} can be written")
    except OSError as error:
        advice = "Make it writable (mount -o remount,rw; chown), or choose another with --home."
        return Finding("home", "lacking", f"cannot write into {home}: {error.strerror}", advice)


def _permissions(home: Path) -> Finding:
    paths = exposed(home)
    if not paths:
        return Finding("permissions", "ok", "its folders and keys are private")
    shown = ", ".join(str(path.relative_to(home)) for path in paths[:_MAX_PATHS_SHOWN])
    more = f" and {len(paths) - _MAX_PATHS_SHOWN} more" if len(paths) > _MAX_PATHS_SHOWN else ""
    return Finding(
        "permissions",
        "lacking" if any(_is_refused(home, path) for path in paths) else "weaker",
        f"other users can access {len(paths)} folders and keys: {shown}{more}",
        f"Run: mythos doctor --fix --home {home} (and replace keys that others could read)",
    )


def _is_refused(home: Path, path: Path) -> bool:
    """Whether commands refuse to use this path while other users can access it."""
    return (
        path.suffix in _SECRET_SUFFIXES
        or path == home
        or (path.parent == home and path.name in _PRIVATE_FOLDERS)
    )


def _clock(home: Home) -> Finding:
    try:
        notice = check_clock(home, wait=0)
        return Finding("home's time", "ok", notice or "not ahead of this machine's clock")
    except ClockError as error:
        return Finding("home's time", "lacking", error.message, error.advice)
    except (MythosError, OSError, sqlite3.Error) as error:
        reason = error.message if isinstance(error, MythosError) else error  # another check gives the advice
        return Finding("home's time", "weaker", f"cannot be read: {reason}")


def examine_law(today: date, home: Home | None = None) -> Finding:
    """Say how recent the legal rules are, and warn if they are old or one was due to change."""
    try:
        pack = law_of(home) if home else shipped()
    except RegimeError as error:
        return Finding("law", "lacking", error.message, error.advice)
    law = state_of(pack, today)
    if not law.law_warns:
        return Finding("law", "ok", law.law_line("en"))
    return Finding(
        "law",
        "weaker",
        law.law_line("en"),
        "Have a lawyer review or amend the rules, and install the result: mythos regimes pack --help",
    )


def _network() -> Finding:
    if (bundle := os.environ.get("SSL_CERT_FILE")) and not os.access(bundle, os.R_OK):
        return Finding("network", "weaker", f"SSL_CERT_FILE names {bundle}, which cannot be read")
    try:
        for scheme in ("http", "https"):
            proxy.proxy_for(urlsplit(f"{scheme}://"))
    except InputError as error:
        return Finding("network", "weaker", str(error))
    return Finding("network", "ok", proxy.notice() or "no proxy")


def _packages() -> Finding:
    """Check that no installed package is older than this release requires, as after a later downgrade."""
    old: dict[str, str] = {}
    with contextlib.suppress(metadata.PackageNotFoundError):  # running from a source checkout
        for bound in filter(None, map(_LOWER_BOUND.match, metadata.requires("mythos-hub") or ())):
            name, least, extra = bound.groups()
            if extra is None or (extra in extras.EXTRAS and extras.is_installed(extra)):
                with contextlib.suppress(metadata.PackageNotFoundError):
                    if not is_at_least(found := metadata.version(name), least):
                        old.setdefault(f"{name} {found} is older than {least}", extra or "")
    if not old:
        return Finding("packages", "ok", "none is older than this release allows")
    advice = f"Run: {extras.install_command(*sorted(set(old.values()) - {''}))}"
    return Finding("packages", "lacking" if "" in old.values() else "weaker", "; ".join(old), advice)


def _extras() -> Finding:
    missing = [name for name in extras.EXTRAS if not extras.is_installed(name)]
    installed = ", ".join(name for name in extras.EXTRAS if name not in missing) or "none"
    advice = f"Optional: {', '.join(missing)}. Add one: {extras.install_command('NAME')}" if missing else ""
    return Finding("extras", "ok", installed, advice)


def exposed(home: Path) -> list[Path]:
    """List the folders and keys of a home that should be private but that other users can access."""
    paths = [home] if home.stat().st_mode & 0o077 else []
    for folder, folders, files in os.walk(home):
        folders[:] = sorted(set(folders) - _PUBLIC_FOLDERS)
        names = [*folders, *(name for name in sorted(files) if Path(name).suffix in _SECRET_SUFFIXES)]
        paths += [path for name in names if _mode(path := Path(folder, name)) & 0o077]
    return paths


def _mode(path: Path) -> int:
    return 0 if path.is_symlink() else path.stat().st_mode & 0o777


def make_private(home: Path) -> int:
    """Make exposed folders and keys private and return their count.

    Also removes other users' write access to everything in the home.

    Raises:
        HomeError: the file system does not support permissions.
    """
    paths = exposed(home)
    for path in paths:
        path.chmod(path.stat().st_mode & 0o700)
    for path in home.rglob("*"):
        if _mode(path) & 0o022:
            path.chmod(_mode(path) & 0o755)
    if remaining := exposed(home):
        raise HomeError(
            f"other users can still access {remaining[0]}",
            advice="Its file system does not support permissions (FAT, some network drives): move the home.",
        )
    return len(paths)
