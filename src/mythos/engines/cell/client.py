"""The API server's client for a cell, a sandboxed inference server.

Unlike a plain `Engine`, a cell may run as another user, whom the API server (the *front*) cannot kill, and
its processes take a while to exit.

cell = await Cell.launch()                  # or Cell.connect(path), to a service of another user
keys = await cell.prepare(recipe)           # the machine can run it; shares are wrapped to these keys
await cell.open(message, timeout=300)
await cell.close()                          # it answers no more
await cell.wait_until_empty()               # no process holds the weights any more
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Self

from mythos._base import child
from mythos.custody.presence import boot_id
from mythos.engines.client import UNKNOWN_EXIT_STATUS, Ended, Engine, Process, explain
from mythos.engines.frames import EngineLoad, Frame
from mythos.errors import EngineError
from mythos.evidence.predicates import Recipe

_PREPARE_TIMEOUT: Final = 300.0
_GRACE: Final = 0.5  # seconds for a warden to end its cell, before the front kills both if it may
_EXIT_TIMEOUT: Final = 60.0


class _ExternalWarden:
    """A warden that is not this front's child. Never signal its PID, which may be from another namespace."""

    def __init__(self, pid: int = 0) -> None:
        self.pid = pid

    def poll(self) -> int | None:
        return None

    def kill(self) -> None:
        """Do nothing: the warden acts when the socket is shut."""

    def wait(self) -> int:
        return UNKNOWN_EXIT_STATUS


class Cell(Engine):
    """A running cell.

    Attributes:
        trace: the PID namespace and process groups of the cell, for `is_gone`.
        walls: its isolation level, once it is prepared.
    """

    trace: Frame | None = None
    walls = ""
    _empty = False

    @classmethod
    async def launch(cls, *, command: Sequence[str] = ()) -> Self:
        """Start a cell as this front's child."""
        return await super().launch(command=command or child.python("mythos.engines.cell.warden"))

    @classmethod
    async def connect(cls, path: Path) -> Self:
        """Ask `mythos cell serve` for a cell.

        Raises:
            EngineError: the service does not listen at `path`, or this user may not connect.
        """
        try:
            streams = await asyncio.open_unix_connection(path)
        except OSError as error:
            advice = "Start `mythos cell serve`, with this user in the group of its socket."
            raise EngineError(f"no cell at {path}", found=error.strerror or "", advice=advice) from error
        cell = cls(_ExternalWarden(), *streams)
        await cell._greet()
        return cell

    @staticmethod
    def _adopted(pid: int) -> Process:
        return _ExternalWarden(pid)

    async def prepare(self, recipe: Recipe) -> Frame:
        """Have the recipe checked against the machine, and return the keys for the release.

        Raises:
            EngineError: this machine lacks the recipe's files, devices or isolation level.
        """
        await self._send({"kind": "prepare", "recipe": recipe.to_dict()})
        return await self._next("prepared", _PREPARE_TIMEOUT)

    async def measure_load(self) -> EngineLoad | None:
        """Read the server's load; None if it does not answer now.

        Raises:
            EngineError: the cell has ended, or is silent.
        """
        reply = await self._ask({"kind": "measure"})
        return EngineLoad(**reply["load"]) if reply["load"] else None

    async def close(self) -> Ended:
        """End the cell, and return when it answers no more."""
        with contextlib.suppress(
            OSError
        ):  # closing would leave open a duplicate that is kept for the next front
            self._writer.write_eof()
            self._writer.get_extra_info("socket").shutdown(socket.SHUT_WR)
        if not (await asyncio.wait([self.ended], timeout=_GRACE))[0]:
            self._process.kill()
            self._end(Ended("closed", "the cell's warden did not answer"))
        return self.ended.result()

    async def wait_until_empty(self) -> bool:
        """Wait until no process of an ended cell is left; False if that cannot be known."""
        await asyncio.shield(self._reading)
        return self._empty or self.trace is None or await is_gone(self.trace)

    def _gone(self) -> EngineError:
        if not self.ended.done():
            return super()._gone()
        return EngineError(self.ended.result().detail, code=self.ended.result().code)

    def _note(self, frame: Frame) -> None:
        super()._note(frame)
        self.trace = frame.get("trace", self.trace)
        self.walls = frame.get("walls", self.walls)

    def _dispatch(self, frame: Frame) -> None:
        if frame["kind"] == "ended":
            self._end(Ended(frame["code"], frame["message"]) if "code" in frame else explain(frame["status"]))
        elif frame["kind"] == "empty":
            self._empty = True
        else:
            super()._dispatch(frame)


def process_space() -> list[str]:
    """Identify the boot and the PID namespace in which this process's PIDs are valid."""
    return [boot_id(), str(Path("/proc/self/ns/pid").readlink())]


async def is_gone(trace: Frame) -> bool:
    """Wait a while for the processes of a cell whose warden did not report; False if any may be left."""
    here = process_space()
    deadline = time.monotonic() + _EXIT_TIMEOUT
    if trace["space"] != here:
        return trace["space"][0] != here[0]
    while any(map(_exists, trace["groups"])):
        if time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.05)
    return True


def _exists(group: int) -> bool:
    try:
        os.killpg(group, 0)
    except OSError as error:
        return isinstance(error, PermissionError)
    return True
