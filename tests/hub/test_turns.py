"""Turns are shared: who waits alone does not wait for somebody else's queue."""

import asyncio
import contextlib

import pytest
from tests.waiting import without_waiting

from mythos.hub.protocol.errors import ApiError
from mythos.hub.serving.admission import in_turn
from mythos.hub.serving.fair_queue import FairQueue


def order(slots: int, asked: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """In which order these requests, made at once, begin."""
    begun: list[tuple[str, str]] = []

    async def scenario() -> None:
        turns = FairQueue(slots, queue=100)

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
        turns = FairQueue(1, queue=1)
        async with turns.take("a", "1", 60):
            left = asyncio.create_task(turns.take("a", "1", 60).__aenter__())
            await asyncio.sleep(0)
            with pytest.raises(ApiError, match="rate_limit_exceeded"):
                await turns.take("a", "1", 60).__aenter__()
            left.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await left
            with pytest.raises(ApiError, match="overloaded"):
                await turns.take("b", "1", 0.01).__aenter__()
            assert turns.waiting == 0
        async with turns.take("c", "1", 0.01):
            pass

    without_waiting(scenario())


@pytest.mark.parametrize(
    ("slots", "share", "tenants", "asked", "held"),
    [
        (2, 0.75, "a", "aaa", "aa"),
        (2, 0.75, "ab", "aaab", "ab"),
        (2, 1, "ab", "aab", "aa"),
        (1, 0.75, "ab", "ab", "a"),
        (8, 0.75, "ab", "a" * 9 + "bbb", "a" * 6 + "bb"),
        (8, 0.75, "abc", "a" * 9 + "bbbc", "a" * 6 + "bc"),
    ],
)
def test_long_answers_leave_room_for_the_other_tenants(slots, share, tenants, asked, held):
    begun = []

    async def scenario():
        turns = FairQueue(slots, 100, share, lambda: tenants)

        async def work(tenant):
            async with turns.take(tenant, "1", 10_000):
                begun.append(tenant)
                await asyncio.sleep(600)

        working = asyncio.gather(*map(work, asked))
        await asyncio.sleep(1)
        assert "".join(begun) == held
        await working

    without_waiting(scenario())
    assert sorted(begun) == sorted(asked)


def test_the_keys_of_a_tenant_share_its_limit_of_waiting_requests() -> None:
    async def scenario() -> None:
        turns = FairQueue(1, queue=1)

        async def work(key: str) -> None:
            async with in_turn(turns, "a", key, 60):
                await asyncio.sleep(0)

        running, waiting, refused = await asyncio.gather(*map(work, "123"), return_exceptions=True)

        assert (running, waiting) == (None, None)
        assert isinstance(refused, ApiError)
        assert refused.problem.status == 429

    without_waiting(scenario())
