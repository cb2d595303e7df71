"""Wait for a sandboxed server to load and to give its first answers, for as long as it makes progress.

A terabyte can take hours to load, and a first answer may compile kernels for minutes. So no step has a time
limit. A server has stalled only if it neither reads nor computes for a while.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Coroutine
from typing import Any, Final, TypeVar

from mythos.engines.cell.diagnosis import ASK_THE_OWNER
from mythos.engines.cell.folder import PlaintextFolder
from mythos.engines.cell.relay import Relay
from mythos.engines.cell.server import SandboxedServer
from mythos.engines.frames import Abilities
from mythos.errors import EngineError

TICK: Final = 0.25
"""Seconds between two reports of progress."""

_LOOK_SECONDS: Final = 5.0  # between two looks at the server's processes, and for one health check
_BUSY_CORE_SHARE: Final = 0.05
"""The share of a core above which a loading server counts as working. Waiting in a loop takes less."""
_COMPILING_FACTOR: Final = 12
"""A server may be busy without reading weights for this many times `patience`, while it compiles kernels."""
_PROGRESS_BYTES: Final = 16 << 20
"""Reading this many bytes, or a hundredth of a small model, is progress. A server that polls reads less."""

_Result = TypeVar("_Result")


class Loading:
    """The start of one server.

    Args:
        server: it has just been started.
        folder: the weights that it was given.
        patience: the seconds for which it may be idle.
        report: called with the stage, the bytes of the weights that were decrypted, and their total.
    """

    def __init__(
        self,
        server: SandboxedServer,
        folder: PlaintextFolder,
        patience: float,
        report: Callable[[str, int, int], None] = lambda _stage, _done, _total: None,
    ) -> None:
        self._server = server
        self._folder = folder
        self._patience = patience
        self._report = report

        self._decrypted = folder.done
        self._read_bytes = 0
        self._cpu_seconds = 0.0

        # When the server last read weights, when it last did any work, and when its processes were examined.
        self._read_at = self._busy_at = self._looked_at = time.monotonic()

    async def until_healthy(self, relay: Relay) -> None:
        """Wait until the server says that it can answer.

        Raises:
            EngineError: the server has stalled.
        """

        async def poll() -> None:
            while not await relay.healthy(_LOOK_SECONDS):  # noqa: ASYNC110 (another process is polled)
                await asyncio.sleep(TICK)

        advice = f"It must answer /health on {{port}}. {ASK_THE_OWNER}"
        await self._follow(poll(), "starting the engine", "the engine never became ready", advice)

    async def until_ready(self, relay: Relay) -> Abilities:
        """Wait until the server is healthy and its first answers have shown what it can do.

        Raises:
            EngineError: the server has stalled.
        """
        await self.until_healthy(relay)

        failure = "the engine loaded the model and never answered"
        return await self._follow(relay.abilities(), "waiting for the first answer", failure, ASK_THE_OWNER)

    async def _follow(
        self, work: Coroutine[Any, Any, _Result], stage: str, failure: str, advice: str
    ) -> _Result:
        """Report the server's progress until `work` is done, and give up if there is none."""
        self._read_at = self._busy_at = time.monotonic()
        task = asyncio.create_task(work)
        try:
            while True:
                await asyncio.wait([task], timeout=TICK)
                if task.done():
                    return task.result()

                is_decrypting = self._folder.done > self._decrypted
                self._note_progress()
                if stall := self._stall():
                    raise EngineError(failure, found=stall, advice=advice, code="stalled")

                total = self._folder.total
                done = min(self._decrypted, total)  # through FUSE, some bytes are read more than once
                self._report("decrypting" if is_decrypting else stage, done, total)
        finally:
            task.cancel()

    def _note_progress(self) -> None:
        """Record whether the server has read or computed since the last call."""
        now = time.monotonic()
        if self._folder.done > self._decrypted:
            self._decrypted = self._folder.done
            self._read_at = self._busy_at = now

        # The processes are examined less often, but still several times within the patience.
        elapsed = now - self._looked_at
        if elapsed < min(_LOOK_SECONDS, self._patience / 4):
            return
        self._looked_at = now

        # Only FUSE shows the custodian each read. Of plain files and of a tmpfs, the kernel counts them.
        read_bytes = self._server.read_bytes()
        progress_bytes = min(_PROGRESS_BYTES, self._folder.total // 100)
        if read_bytes - self._read_bytes > progress_bytes:
            self._read_bytes = read_bytes
            self._read_at = self._busy_at = now
        self._read_bytes = min(self._read_bytes, read_bytes)  # the count falls when an orphan ends

        cpu_seconds = self._server.cpu_seconds()
        if cpu_seconds - self._cpu_seconds > _BUSY_CORE_SHARE * elapsed:
            self._busy_at = now
        self._cpu_seconds = cpu_seconds

    def _stall(self) -> str:
        """Describe how the server has stalled; empty if it has not.

        A busy server gets longer than an idle one, because it may be compiling kernels.
        """
        now = time.monotonic()
        if now - self._busy_at > self._patience:
            return f"idle for {self._patience:g} s"
        if now - self._read_at > _COMPILING_FACTOR * self._patience:
            return f"busy for {now - self._read_at:.0f} s without reading weights"
        return ""
