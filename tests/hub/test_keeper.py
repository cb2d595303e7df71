"""The order of things around an engine, with engines that only end."""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, cast

import pytest
from tests.waiting import without_waiting

from mythos.engines import Ended
from mythos.errors import GrantError, LeaseError, NetworkError
from mythos.hub.backends.lifecycle import APPROVERS_AWAY, Keeper, Serving
from mythos.hub.protocol.errors import Problem
from mythos.units import Digest, Instant

NOTHING = cast("Any", None)


class Script:
    """An opener whose engines last `seconds` and whose renewals give that much again, or fail."""

    def __init__(self, seconds: float = 60, renewals: int = 0) -> None:
        self.seconds = seconds
        self.renewals = renewals
        self.told: list[str] = []
        self.engines: list[asyncio.Future[Ended]] = []
        self.refuse: list[Exception] = []
        self.revoked: asyncio.Queue[Ended] = asyncio.Queue()

    async def open(self) -> Serving:
        if self.refuse:
            raise self.refuse.pop(0)
        ended: asyncio.Future[Ended] = asyncio.get_running_loop().create_future()
        self.engines.append(ended)

        async def close() -> Ended:
            if not ended.done():
                ended.set_result(Ended("killed", "by the test"))
            return await ended

        engine = SimpleNamespace(ended=ended, close=close)
        return self._serving(engine)

    async def renew(self, serving: Serving, /) -> Serving:
        if self.renewals == 0:
            raise LeaseError("the approvers say no")
        self.renewals -= 1
        self.told.append("renewed")
        return self._serving(serving.engine)

    async def watch(self, _serving: Serving, /) -> Ended:
        return await self.revoked.get()

    async def wiped(self, _serving: Serving, ended: Ended, /) -> None:
        self.told.append(ended.code)

    def _serving(self, engine: Any) -> Serving:
        until = Instant.now().plus(self.seconds)
        return Serving(engine, "m", Digest.of(b"w"), "b", {"until": str(until)}, until)


def play(script: Script, act: Callable[[Keeper], Any], *, renew: bool = True) -> None:
    async def scenario() -> None:
        clock = asyncio.get_running_loop().time
        monkeypatch.setattr(Instant, "now", classmethod(lambda _: Instant(0).plus(clock())))
        keeper = Keeper(script, renew=renew)
        running = asyncio.create_task(keeper.run(await keeper.open()))
        try:
            await act(keeper)
        finally:
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)

    with pytest.MonkeyPatch.context() as monkeypatch:
        without_waiting(scenario())


def test_a_dead_engine_is_stated_and_another_opened() -> None:
    script = Script()

    async def act(keeper: Keeper) -> None:
        script.refuse = [NetworkError("approver-b does not answer")]
        script.engines[0].set_result(Ended("killed", ""))
        await asyncio.sleep(0.5)
        state = keeper.state
        assert isinstance(state, Problem)
        assert "approver-b does not answer" in state.message
        await asyncio.sleep(1)
        assert isinstance(keeper.state, Serving)
        assert keeper.restarts == 1

    play(script, act)
    assert script.told == ["killed", "stopped"]
    assert len(script.engines) == 2


def test_a_revocation_that_is_heard_ends_the_engine_at_once_and_says_so() -> None:
    script = Script()

    async def act(keeper: Keeper) -> None:
        script.refuse = [GrantError("revoked: seized", code="revoked")] * 9
        script.revoked.put_nowait(Ended("revoked", "revoked: seized"))
        await asyncio.sleep(0.01)
        assert script.engines[0].done()
        state = keeper.state
        assert isinstance(state, Problem)
        assert (state.code, "seized" in state.message) == ("revoked", False)

    play(script, act)
    assert script.told == ["revoked"]


def test_a_lease_that_ends_without_renewal_is_the_end_and_says_so() -> None:
    script = Script()

    async def act(keeper: Keeper) -> None:
        script.engines[0].set_result(Ended("lease_ended", ""))
        await asyncio.sleep(0.05)
        state = keeper.state
        assert isinstance(state, Problem)
        assert state.code == "lease_ended"
        assert "ask the approvers" in state.message

    play(script, act, renew=False)
    assert script.told == ["lease_ended"]
    assert len(script.engines) == 1


@pytest.mark.parametrize(("seconds", "code"), [(-1, "lease_ended"), (60, "killed")])
def test_a_kill_after_the_leases_end_is_its_timer(seconds, code):
    script = Script(seconds)

    async def act(keeper):
        script.engines[0].set_result(Ended("killed", "SIGKILL"))
        await asyncio.sleep(0.05)

    play(script, act, renew=False)
    assert script.told[0] == code


def test_renewals_come_at_half_of_what_is_left_and_again_when_they_fail() -> None:
    script = Script(seconds=60, renewals=2)

    async def act(keeper: Keeper) -> None:
        first = keeper.state
        await asyncio.sleep(61)
        assert isinstance(first, Serving)
        assert isinstance(keeper.state, Serving)
        assert keeper.state.until.since(first.until) == 60

    play(script, act)
    assert script.told[:2] == ["renewed", "renewed"]


def test_the_first_opening_tells_why_it_failed() -> None:
    script = Script()
    script.refuse = [LeaseError("the grant has ended")]
    with pytest.raises(LeaseError):
        play(script, lambda _: NOTHING)


AWAY = GrantError("too few approvers", code=APPROVERS_AWAY)


@pytest.mark.parametrize(
    ("error", "code"),
    [(OSError("full"), "engine_failed"), (GrantError("no"), "release_refused"), (AWAY, APPROVERS_AWAY)],
)
def test_requests_learn_why_an_opening_fails_and_the_log_says_it_once(caplog, error, code):
    script = Script()

    async def act(keeper):
        script.refuse = [error] * 9
        script.engines[0].set_result(Ended("killed", ""))
        await asyncio.sleep(4)
        assert (keeper.state.code, caplog.text.count(keeper.state.message)) == (code, 1)

    play(script, act)


def test_the_first_opening_waits_for_the_log_only_after_it_has_waited_for_approvers():
    script = Script()
    script.refuse = [NetworkError("no log"), AWAY, NetworkError("no log"), GrantError("no"), AWAY]

    for error in (NetworkError, GrantError):
        with pytest.raises(error):
            without_waiting(Keeper(script).open_patiently())

    assert isinstance(without_waiting(Keeper(script).open_patiently()), Serving)


@pytest.mark.parametrize(
    ("error", "code"),
    [
        (GrantError("no", code="revoked"), "revoked"),
        (GrantError("no", code="expired"), "release_refused"),
        (GrantError("no", code="opens_spent"), "release_refused"),
        (NetworkError("no", code="expired"), "starting"),
        (AWAY, "starting"),
    ],
)
def test_only_the_end_of_the_grant_is_a_final_refusal(error, code):
    keeper = Keeper(Script())

    assert keeper.accept_final(error) == (code != "starting")
    assert keeper.state.code == code


@pytest.mark.parametrize(
    ("gain", "absent", "pause"), [(None, (), 30), (240, ("a",), 30), (240, (), 370), (260, ("a",), 380)]
)
def test_a_renewal_is_repeated_soon_if_it_fails_or_gains_little_for_want_of_an_approver(gain, absent, pause):
    times = []

    async def renew(serving):
        times.append(Instant.now())
        if gain is None:
            raise NetworkError("no answer")
        return replace(serving, until=serving.until.plus(gain))

    script = Script(seconds=1000)
    script.renew = renew
    script.not_renewing = absent
    play(script, lambda _: asyncio.sleep(900))

    assert times[1].since(times[0]) == pytest.approx(pause)


@pytest.mark.parametrize("leap", [0, 7200, -7200])
def test_renewals_that_keep_failing_neither_flood_nor_cease_whatever_the_clock_says(monkeypatch, leap):
    times = []

    async def renew(_serving):
        times.append(asyncio.get_running_loop().time())
        raise OSError("full")

    async def act(_keeper):
        await asyncio.sleep(1)
        true_time = Instant.now
        with monkeypatch.context() as patch:
            patch.setattr(Instant, "now", lambda: true_time().plus(leap))
            await asyncio.sleep(600)

    script = Script(seconds=40)
    script.renew = renew
    play(script, act)

    assert times[-1] - times[-2] == pytest.approx(20)


@pytest.mark.parametrize("turns", range(1, 6))
def test_a_stop_just_as_a_successor_is_ready_wipes_both_engines(turns):
    script = Script()

    async def act(_keeper):
        await asyncio.sleep(1)
        script.revoked.put_nowait(await script.open())
        for _ in range(turns):
            await asyncio.sleep(0)

    play(script, act)
    assert [ended.done() for ended in script.engines] == [True, True]
    assert script.told == ["stopped", "stopped"]


def test_a_replaced_engine_is_kept_only_for_the_requests_that_it_had():
    async def scenario():
        requests = ["earlier"]
        keeper = Keeper(script, renew=False, running=lambda: requests)
        running = asyncio.create_task(keeper.run(await keeper.open()))
        successor = await script.open()

        script.revoked.put_nowait(successor)
        await asyncio.sleep(2)
        assert (keeper.state, script.engines[0].done()) == (successor, False)

        requests[0] = "later"
        await asyncio.sleep(2)
        assert [ended.done() for ended in script.engines] == [True, False]

        running.cancel()
        await asyncio.gather(running, return_exceptions=True)

    script = Script()
    without_waiting(scenario())
    assert script.told == ["replaced", "stopped"]


def test_a_ready_successor_takes_over_from_an_engine_that_has_just_died():
    script = Script()

    async def act(keeper):
        await asyncio.sleep(1)
        successor = await script.open()
        script.revoked.put_nowait(successor)
        script.engines[0].set_result(Ended("killed", ""))
        await asyncio.sleep(1)
        assert (keeper.state, keeper.restarts, script.told) == (successor, 0, ["killed"])

    play(script, act)


def test_a_revocation_ends_a_replaced_engine_that_still_has_requests():
    async def watch(serving):
        return await verdicts[script.engines.index(serving.engine.ended)].get()

    async def scenario():
        keeper = Keeper(script, renew=False, running=lambda: ["earlier"])
        running = asyncio.create_task(keeper.run(await keeper.open()))
        verdicts[0].put_nowait(await script.open())
        verdicts[0].put_nowait(Ended("revoked", ""))
        await asyncio.sleep(2)

        running.cancel()
        await asyncio.gather(running, return_exceptions=True)

    verdicts = [asyncio.Queue(), asyncio.Queue()]
    script = Script()
    script.watch = watch
    without_waiting(scenario())

    assert script.told == ["revoked", "stopped"]
