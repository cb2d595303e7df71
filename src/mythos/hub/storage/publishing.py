"""Runs the publishing of receipts, and other work, beside a hub's requests."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator, Coroutine
from typing import Any, Final

from mythos.hub.storage.receipts import Receipts

_LAST_WORDS: Final = 5.0


@contextlib.asynccontextmanager
async def publishing(receipts: Receipts, stop: asyncio.Event) -> AsyncGenerator[None]:
    """The publishing task; at the end what is finished is published once more, if the log answers."""
    try:
        async with background(receipts.run(), stop):
            yield
    finally:
        with contextlib.suppress(Exception):
            async with asyncio.timeout(_LAST_WORDS):
                await receipts.publish()
        receipts.close()


@contextlib.asynccontextmanager
async def background(work: Coroutine[Any, Any, None], stop: asyncio.Event) -> AsyncGenerator[None]:
    """Work beside the block; if it breaks, the hub stops and says why."""
    task = asyncio.create_task(work)
    task.add_done_callback(lambda done: None if done.cancelled() or not done.exception() else stop.set())
    try:
        yield
    finally:
        task.cancel()
        [outcome] = await asyncio.gather(task, return_exceptions=True)
        if isinstance(outcome, Exception):
            raise outcome
