"""A directive's live status never calls a hub stopped that may be serving without directives."""

import pytest
from tests.estate import signed
from tests.waiting import until, without_waiting

from mythos.evidence.predicates import Lease

from .orders import NOW, order, site, world


def state_after_a_minute(owner, directive):
    owner.seconds += 60
    status = owner.board.status(directive)
    [row] = status["hubs"]
    assert status["complete"] == (row["state"] != "red")
    return row["state"]


def new_lease(owner):
    """Return what a hub logs when it starts."""
    [grant] = owner.board.ledger.hubs["host"].grants
    return signed(Lease(grant, 0, NOW, NOW.plus(3600)), by=("host",))


def test_a_hub_that_never_connected_stays_red():
    async def scenario():
        owner = world()
        await owner.say(order())
        assert state_after_a_minute(owner, "order") == "red"

    without_waiting(scenario())


@pytest.mark.parametrize(("starts_again", "state"), [(False, "stopped"), (True, "red")])
def test_a_hub_that_acknowledged_nothing_may_start_again_without_the_service(tmp_path, starts_again, state):
    async def scenario():
        owner = world()
        async with site(owner, tmp_path) as hub:
            await hub.enforcement.leased.wait()

        if starts_again:
            await owner.say(new_lease(owner))

        await owner.say(order())
        assert state_after_a_minute(owner, "order") == state

    without_waiting(scenario())


def test_a_hub_that_acknowledged_a_directive_is_stopped_even_after_the_service_restarts(tmp_path):
    async def scenario():
        owner = world()
        await owner.say(order("first"))
        async with site(owner, tmp_path):
            await until(owner.acknowledged)

        [acknowledgement] = owner.acknowledged()
        await owner.say(signed(acknowledgement, by=("host",)), new_lease(owner))

        owner.restart()
        await owner.say(order("second"))
        assert state_after_a_minute(owner, "second") == "stopped"

    without_waiting(scenario())
