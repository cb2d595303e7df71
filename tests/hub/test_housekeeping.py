"""What a hub does beside answering: its first opening, the hourly erasure and the warning of a grant's end."""

import asyncio
import contextlib
import os
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from tests.estate import KEYS, WEIGHTS, WHEN
from tests.waiting import without_waiting

from mythos.errors import GrantError, NetworkError
from mythos.hub import Serving, server
from mythos.hub.asking import pool
from mythos.hub.backends.lifecycle import APPROVERS_AWAY
from mythos.hub.protocol.errors import Problem
from mythos.hub.serving.answer import Limits
from mythos.hub.serving.residency import Residency
from mythos.hub.storage.retention import Retention
from mythos.units import Instant

DAY = 86_400


def serving(**terms):
    return Serving(None, "m", WEIGHTS, "build", {}, WHEN, **terms)


async def for_seconds(seconds, work):
    with contextlib.suppress(TimeoutError):
        await asyncio.wait_for(work, seconds)


@pytest.mark.parametrize(
    ("error", "is_replica", "stays_up", "is_held"),
    [
        (GrantError("over", code="expired"), False, True, False),
        (GrantError("over", code="revoked"), False, False, False),
        (GrantError("over", code="revoked"), True, True, False),
        (GrantError("a clone", code="second_host"), False, False, True),
        (NetworkError("no answer"), True, False, True),
        (asyncio.CancelledError(), False, False, True),
    ],
)
def test_a_hub_that_may_be_a_clone_publishes_nothing_and_a_lapsed_one_stays_up(
    error, is_replica, stays_up, is_held
):
    keeper = SimpleNamespace(
        open_patiently=AsyncMock(side_effect=error),
        accept_final=lambda error: isinstance(error, GrantError),
        state=Problem(503, "No approver answers.", APPROVERS_AWAY),
    )
    receipts = Mock()

    with contextlib.nullcontext() if stays_up else pytest.raises(type(error)):
        without_waiting(server._first_open(keeper, receipts, replica=is_replica))

    receipts.hold.assert_called_once_with(held=is_held)


@pytest.mark.parametrize(("own", "granted"), [(3, 9), (9, 3)])
def test_the_shorter_retention_rules_database_copy_and_caches(tmp_path, monkeypatch, own, granted):
    monkeypatch.setattr(Instant, "now", lambda: WHEN)
    monkeypatch.setattr(pool, "time", SimpleNamespace(time=lambda: 10 * DAY))
    for name, age in (("kept", 3 * DAY), ("old", 3 * DAY + 1)):
        (tmp_path / "ask" / "sales" / name).mkdir(parents=True)
        os.utime(tmp_path / "ask" / "sales" / name, (0, 10 * DAY - age))

    settings = server.Settings(tmp_path, "log", KEYS["host"], retention_days=own)
    keeper = SimpleNamespace(state=serving(retention_days=granted))
    parts = SimpleNamespace(keeper=keeper, residency=Residency(retention=Retention(own)))
    store = SimpleNamespace(run=AsyncMock(), erase="erase")
    replica = Mock()
    without_waiting(for_seconds(60, server._sweep(settings, store, parts, replica)))

    store.run.assert_awaited_once_with("erase", WHEN.plus(-3 * DAY))
    replica.erase.assert_called_once_with(WHEN.plus(-3 * DAY).micros)
    assert [path.name for path in tmp_path.glob("ask/*/*")] == ["kept"]


@pytest.mark.parametrize(("left", "warnings"), [(7 * DAY, 3), (7 * DAY + 1, 0)])
def test_the_end_of_the_grant_is_told_daily_in_its_last_week(monkeypatch, caplog, left, warnings):
    monkeypatch.setattr(Instant, "now", lambda: WHEN)
    keeper = SimpleNamespace(state=serving(grant_until=WHEN.plus(left)))

    without_waiting(for_seconds(2 * DAY + 1, server._warn_of_grant_end(keeper)))

    assert caplog.text.count("grant take") == warnings


@pytest.mark.parametrize("limit", ["ask_seconds", "answer_seconds"])
def test_a_question_has_the_shorter_of_its_two_time_limits(tmp_path, limit):
    data = [pool.Data("sales", tmp_path)]
    settings = server.Settings(tmp_path, "log", KEYS["host"], limits=Limits(**{limit: 5}), data=data)

    assert server._desk(settings).seconds == 5
