"""The places from which a sealed folder is copied: a folder, a web server, or whatever fsspec reads."""

from __future__ import annotations

import logging
import os
import random
import re
import threading
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Protocol, Self
from urllib.parse import quote

from mythos._base.extras import install_command
from mythos._base.http import Peer
from mythos.errors import InputError, MachineError, NetworkError

PATIENCE: Final = 600.0
"""Seconds for which one read may keep failing."""
FIRST_PATIENCE: Final = 10.0
"""The same before any read has succeeded, when a wrong address is the likelier cause."""

_SILENCE: Final = 30.0  # seconds without a byte, after which a request is sent again
_FIRST_PAUSE: Final = 0.05
_LONGEST_PAUSE: Final = 20.0
_REPORTED_PAUSE: Final = 0.5
_LOG: Final = logging.getLogger(__name__)


class Source(Protocol):
    """Where a sealed folder is copied from."""

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """Bytes of a file in the folder, fewer at its end; None where there is no such file.

        Raises:
            ConnectionError: the read failed, and may succeed if it is tried again.
            NetworkError: the source refuses the read.
        """
        ...


@dataclass(frozen=True, slots=True)
class FolderSource:
    """A folder of this machine."""

    path: Path

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """See `Source.read`."""
        try:
            with open(self.path / name, "rb", buffering=0) as file:
                return os.pread(file.fileno(), length, start)
        except FileNotFoundError:
            return None


@dataclass(frozen=True, slots=True)
class FsspecSource:
    """A folder at any address that fsspec reads: object stores, web servers, SSH."""

    system: Any
    path: str

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """See `Source.read`."""
        try:
            data = bytes(self.system.cat_file(f"{self.path}/{name}", start=start, end=start + length))
        except FileNotFoundError:
            return None
        except Exception as error:  # every kind of store has errors of its own
            cause = _without_password(str(error) or type(error).__name__)[:300]
            if isinstance(error, PermissionError) or _is_refusal(getattr(error, "status", None)):
                raise NetworkError(f"the source refuses to send {name}", found=cause) from error
            raise ConnectionError(cause) from error

        if len(data) > length:
            raise _no_ranges(name)
        return data


class HttpSource:
    """A folder on a web server that supports range requests. Unlike `FsspecSource`, it needs no extra.

    Threads may share it. It keeps its connections open until the end of a `with` block.
    """

    def __init__(self, address: str) -> None:
        self._address = address
        self._idle: list[Peer] = []

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """See `Source.read`."""
        try:
            peer = self._idle.pop()
        except IndexError:
            peer = Peer(self._address, timeout=_SILENCE, downloads=True)

        wanted = {"Range": f"bytes={start}-{start + length - 1}"}
        try:
            reply = peer.request("GET", f"/{quote(name)}", headers=wanted)
        except NetworkError as error:
            raise ConnectionError(_without_password(str(error))) from error
        finally:
            self._idle.append(peer)

        if reply.status == 206 or (reply.status == 200 and not start):
            return reply.body[:length]
        if reply.status == 200:
            raise _no_ranges(name)
        if reply.status == 404:
            return None
        if reply.status == 416:
            return b""
        if _is_refusal(reply.status):
            raise NetworkError(f"the source refuses to send {name}", found=f"HTTP {reply.status}")
        raise ConnectionError(f"HTTP {reply.status}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for peer in self._idle:
            peer.close()


class PatientSource:
    """A source whose failed reads are tried again, after pauses that grow. Threads may share it."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self._patience = FIRST_PATIENCE
        self._stopped = threading.Event()

    def read(self, name: str, start: int, length: int) -> bytes | None:
        """See `Source.read`. A read that keeps failing raises `NetworkError`."""
        failing_since = None
        pause = _FIRST_PAUSE
        while True:
            try:
                data = self._source.read(name, start, length)
            except ConnectionError as error:
                failing_since = failing_since or time.monotonic()
                self._pause_after(error, name, time.monotonic() - failing_since, pause)
                pause = min(2 * pause, _LONGEST_PAUSE)
            else:
                self._patience = PATIENCE
                return data

    def stop(self) -> None:
        """Make every read give up that waits for another attempt."""
        self._stopped.set()

    def _pause_after(self, error: ConnectionError, name: str, failing_for: float, pause: float) -> None:
        if failing_for < self._patience:
            if pause >= _REPORTED_PAUSE:
                _LOG.warning("%s cannot be read (%s); trying again", name, error)
            if not self._stopped.wait(pause * random.uniform(0.5, 1)):  # noqa: S311 (it only spreads the load)
                return

        raise NetworkError(
            f"{name} could not be read from the source for {failing_for:.0f} seconds",
            found=str(error),
            advice="Check the address and the server. The same command goes on where this one stopped.",
        ) from error


def open_source(address: str) -> Source:
    """Open a source, given as a folder's path or an address such as `s3://bucket/my-model`.

    Raises:
        InputError: there is no such folder.
        MachineError: fsspec, or what it needs for such an address, is not installed.
    """
    if "://" not in address:
        if not Path(address).is_dir():
            raise InputError("no such folder", found=address)
        return FolderSource(Path(address))

    try:
        import fsspec  # pyright: ignore[reportMissingTypeStubs]

        library: Any = fsspec
        system, path = library.core.url_to_fs(address, **_options(address))
    except ImportError as error:
        raise MachineError(
            "this kind of address is not supported by this installation",
            found=str(error)[:200],
            advice=f"Install it: {install_command('remote')}, and any package that the message names.",
        ) from error
    except ValueError as error:
        raise InputError("the address is not valid", found=str(error)[:200]) from error
    return FsspecSource(system, str(path).rstrip("/"))


def _options(address: str) -> dict[str, Any]:
    if address.startswith("s3://"):
        return {"config_kwargs": {"max_pool_connections": 64}}  # the most that --jobs allows
    if not address.startswith(("http://", "https://")):
        return {}

    import aiohttp

    # By default aiohttp ignores the proxy variables, and ends a slow request even if it makes progress.
    timeout = aiohttp.ClientTimeout(total=None, sock_connect=_SILENCE, sock_read=_SILENCE)
    return {"client_kwargs": {"trust_env": True, "timeout": timeout}}


def _is_refusal(status: object) -> bool:
    """Whether an HTTP status says that asking again is of no use."""
    return isinstance(status, int) and 300 <= status < 500 and status not in {408, 425, 429}


def _no_ranges(name: str) -> NetworkError:
    return NetworkError(
        f"the source sends all of {name} when it is asked for a part",
        advice="Use a web server that supports range requests.",
    )


def _without_password(text: str) -> str:
    return re.sub(r"//[^/@\s]*@", "//", text)
