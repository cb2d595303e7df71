"""Start a subprocess that is not trusted with this process's secrets: an engine, a parser, a query.

    process = child.start(child.python("mythos.engines.process", 5), pass_fds=[5])

The child inherits no environment variable but those named, and no standard stream unless it is given one.
It sandboxes itself (`engines/confine.py`, `engines/landlock.py`) once it has loaded what it needs.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
import sys
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, cast

LOCALE: Final = ("HOME", "LANG", "LC_ALL", "TZ")
"""What a child inherits in order to read dates and text as its user does."""

_SEARCH_PATHS: Final = ("PATH", "LD_LIBRARY_PATH")
_NO_STREAMS: Final[dict[str, Any]] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)


def python(module: str, *arguments: object) -> list[str]:
    """Return the command that runs a module in this interpreter, isolated from the user's settings."""
    return [sys.executable, "-I", "-m", module, *map(str, arguments)]


def start(
    command: Sequence[str],
    *,
    inherit: Iterable[str] = (),
    variables: Mapping[str, str] | None = None,
    bare: bool = False,
    **options: Any,
) -> subprocess.Popen[bytes]:
    """Start a child without this process's streams and most of its environment, which may hold secrets.

    Args:
        command: the program and its arguments.
        inherit: names of environment variables to pass on; none may hold a secret.
        variables: further variables.
        bare: inherit nothing, not even the paths of programs and libraries.
        options: those of `subprocess.Popen`.

    Raises:
        OSError: the system cannot create the process.
    """
    environment = {} if bare else _inherited_environment(inherit)
    environment.update(variables or {})

    process = subprocess.Popen(command, env=environment, **(_NO_STREAMS | options))
    return cast("subprocess.Popen[bytes]", process)


async def start_async(
    command: Sequence[str], *, inherit: Iterable[str] = (), **options: Any
) -> asyncio.subprocess.Process:
    """Start a child as `start` does, with streams that belong to the event loop."""
    environment = _inherited_environment(inherit)
    return await asyncio.create_subprocess_exec(*command, env=environment, **(_NO_STREAMS | options))


def end(process: subprocess.Popen[bytes]) -> None:
    """End a child, close its pipes and wait for it.

    On kernels before 6.12 a sandboxed parent cannot send signals. Its child must then exit by itself, when
    its input ends or its own timeout expires.
    """
    with contextlib.suppress(PermissionError):
        process.kill()

    for pipe in (process.stdin, process.stdout, process.stderr):
        if pipe is not None:
            with contextlib.suppress(OSError):
                pipe.close()

    process.wait()


def _inherited_environment(inherit: Iterable[str]) -> dict[str, str]:
    """Return this process's values of the named variables, and its paths for programs and libraries."""
    names = (*_SEARCH_PATHS, *inherit)
    return {name: os.environ[name] for name in names if name in os.environ}
