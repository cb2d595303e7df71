"""What becomes of a hub's unpublished receipts when it stops."""

import asyncio
from types import SimpleNamespace

import pytest
from tests.waiting import without_waiting

from mythos.hub.storage.publishing import publishing


@pytest.mark.parametrize(("seconds_per_batch", "left"), [(1, 0), (2, 1), (6, 3)])
def test_a_failed_publisher_stops_the_hub_which_publishes_for_five_more_seconds(seconds_per_batch, left):
    batches = [1, 1, 1]
    left_at_close = []

    async def run():
        raise OSError("no disk")

    async def publish():
        await asyncio.sleep(seconds_per_batch)
        return batches.pop() if batches else 0

    receipts = SimpleNamespace(run=run, publish=publish, close=lambda: left_at_close.append(len(batches)))
    stop = asyncio.Event()

    async def serve():
        async with publishing(receipts, stop):
            await asyncio.sleep(1)

    with pytest.raises(OSError, match="no disk"):
        without_waiting(serve())
    assert (stop.is_set(), left_at_close) == (True, [left])
