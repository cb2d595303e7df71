"""Runs the publishing of receipts, and other background tasks, while a hub serves."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Coroutine
from typing import Any, Final

from mythos.hub.storage.receipts import Receipts

_FINAL_PUBLISH_SECONDS: Final = 5.0


@contextlib.asynccontextmanager
async def publishing(receipts: Receipts, stop: asyncio.Event) -> AsyncGenerator[None]:
    """Publish receipts during the block, and the last ones at its end if the log answers in time."""
    try:
        async with background(receipts.run(), stop):
            yield
    finally:
        with contextlib.suppress(Exception):
            async with asyncio.timeout(_FINAL_PUBLISH_SECONDS):
                while await receipts.publish():
                    pass
        receipts.close()


@contextlib.asynccontextmanager
async def background(work: Coroutine[Any, Any, None], stop: asyncio.Event) -> AsyncGenerator[None]:
    """Run `work` during the block. If it fails, set `stop`, and raise its error when the block ends."""

    def stop_on_failure(done: asyncio.Task[None]) -> None:
        if not done.cancelled() and done.exception():
            stop.set()

    task = asyncio.create_task(work)
    task.add_done_callback(stop_on_failure)
    try:
        yield
    finally:
        task.cancel()
        [outcome] = await asyncio.gather(task, return_exceptions=True)
        if isinstance(outcome, Exception):
            raise outcome
