"""Starts a question's process, exchanges messages with it and kills it.

The process's output derives from untrusted content. It is parsed as data of a known shape and bounded size,
and never widens the access that was decided beforehand.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
import signal
from asyncio.subprocess import PIPE, Process
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import child, strict_json
from mythos.engines.frames import Body
from mythos.errors import HubError
from mythos.hub.protocol.errors import Problem
from mythos.hub.protocol.fields import Json
from mythos.hub.protocol.openai_requests import read_request

__all__ = ["completion", "end", "for_databases", "places", "said", "start", "word"]

_MAX_LINE_BYTES: Final = 16 << 20
_MAX_REQUEST_BYTES: Final = 1 << 20
_EXIT_SECONDS: Final = 1.0
_LIBPQ_FILES: Final = ("PGSERVICEFILE", "PGPASSFILE", "PGSYSCONFDIR")
_ERROR_CODE: Final = re.compile("[a-z_]{1,40}", re.ASCII)


async def start(cache: Path, folders: Iterable[Path]) -> Process:
    """Start a worker in its own process group, under its initial Landlock rules.

    Raises:
        OSError: the system cannot create another process.
    """
    return await child.start_async(
        child.python("mythos.hub.asking.start", cache, *folders),
        inherit=(*child.LOCALE, *_LIBPQ_FILES),
        stdin=PIPE,
        stdout=PIPE,
        limit=_MAX_LINE_BYTES,
        process_group=0,
    )


def places(paths: Iterable[Path]) -> tuple[tuple[int, int] | None, ...]:
    """The device and inode of each folder: Landlock rules apply to those, not to paths."""

    def identity(path: Path) -> tuple[int, int] | None:
        with contextlib.suppress(OSError):
            status = path.stat()
            return status.st_dev, status.st_ino
        return None

    return tuple(map(identity, paths))


def for_databases() -> dict[str, str]:
    """The libpq environment variables, including passwords, for a process that reads a database."""
    return {name: value for name, value in os.environ.items() if name.startswith("PG")}


async def said(process: Process, message: Json) -> Json | None:
    """Send a message and return the reply, or None if the process has exited or the reply is malformed."""
    stdin = process.stdin
    stdout = process.stdout
    if stdin is None or stdout is None:
        raise HubError("a process without pipes")
    try:
        stdin.write(json.dumps(message).encode() + b"\n")
        await stdin.drain()
        line = await stdout.readline()
        reply: Any = strict_json.loads(line) if line.endswith(b"\n") else None
    except (ConnectionError, ValueError):
        return None
    return cast("Json", reply) if isinstance(reply, dict) else None


async def end(process: Process) -> None:
    """Kill a process and its children, waiting only briefly for the exit."""
    with contextlib.suppress(ProcessLookupError):  # its children may have outlived it
        os.killpg(process.pid, signal.SIGKILL)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(_EXIT_SECONDS):
            await process.communicate()


def completion(asked: object) -> Body | None:
    """Validate a worker's completion request like any client's; return its body, or None if invalid."""
    data = json.dumps(asked).encode()
    request = None if len(data) > _MAX_REQUEST_BYTES else read_request("chat", data)
    return None if request is None or isinstance(request, Problem) else request.body


def word(code: object) -> str:
    """Return a well-formed error code or "unknown", so that no other text reaches a log or a client."""
    return code if isinstance(code, str) and _ERROR_CODE.fullmatch(code) else "unknown"
