"""A token bucket begins full, refills evenly, and remembers a debt."""

import pytest

from mythos._base.bucket import TokenBucket


@pytest.mark.parametrize(
    ("taken", "now", "level", "wait_for_one", "wait_for_three"),
    [
        (0, 100, 4, 0, 0), (4, 100, 0, 5, 15), (4, 110, 2, 0, 5), (4, 999, 4, 0, 0), (4, 50, 0, 5, 15),
        (6, 105, -1, 10, 20),
    ],
)  # fmt: skip
def test_a_token_comes_back_in_each_interval(taken, now, level, wait_for_one, wait_for_three):
    bucket = TokenBucket(capacity=4, interval=5)
    bucket.take(100, taken)

    assert bucket.level(now) == level
    assert bucket.wait_time(now) == wait_for_one
    assert bucket.wait_time(now, 3) == wait_for_three


@pytest.mark.parametrize(("limit", "level"), [(30, 30 - 1 + 0.5 - 1), (0, -2)])
def test_a_limit_per_minute_refills_in_a_minute_and_a_limit_of_zero_never(limit, level):
    bucket = TokenBucket.per_minute(limit)
    bucket.take(0)
    bucket.take(1)

    assert bucket.level(1) == level
