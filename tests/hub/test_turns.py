"""Turns are shared: who waits alone does not wait for somebody else's queue."""

import asyncio
import contextlib

import pytest
from tests.waiting import without_waiting

from mythos.hub.serving.fair_queue import FullError, Turns


def order(slots: int, asked: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """In which order these requests, made at once, begin."""
    begun: list[tuple[str, str]] = []

    async def scenario() -> None:
        turns = Turns(slots, queue=100)

        async def work(tenant: str, key: str) -> None:
            async with turns.take(tenant, key, 60):
                begun.append((tenant, key))
                await asyncio.sleep(0.01)

        await asyncio.gather(*(work(*one) for one in asked))
        assert turns.waiting == 0

    without_waiting(scenario())
    return begun


def test_a_second_tenant_begins_before_a_second_waiting_answer_of_the_first() -> None:
    begun = order(2, [("a", "1")] * 32 + [("b", "1")])
    assert begun.index(("b", "1")) == 2


def test_within_a_tenant_the_keys_take_turns() -> None:
    assert order(1, [("a", "1"), ("a", "1"), ("a", "1"), ("a", "2")])[1] == ("a", "2")


def test_one_alone_is_served_in_the_order_of_asking() -> None:
    asked = [("a", "1"), ("a", "1"), ("a", "1")]
    assert order(1, asked) == asked


def test_who_leaves_or_waits_too_long_holds_no_turn() -> None:
    async def scenario() -> None:
        turns = Turns(1, queue=1)
        async with turns.take("a", "1", 60):
            left = asyncio.create_task(turns.take("a", "1", 60).__aenter__())
            await asyncio.sleep(0)
            with pytest.raises(FullError):
                await turns.take("a", "1", 60).__aenter__()
            left.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await left
            with pytest.raises(TimeoutError):
                await turns.take("b", "1", 0.01).__aenter__()
            assert turns.waiting == 0
        async with turns.take("c", "1", 0.01):
            pass

    without_waiting(scenario())
