"""The exact moments and sizes at which a directive lease is asked, granted, held and lost."""

import pytest
from tests.access.test_lease import HELD, LONGER, NOW, OTHER, OWNER, nonce, reply_to

from mythos.access.lease import Challenge, HubLease, HubView, Term
from mythos.errors import InputError

FRESH = HubLease("tokyo", "boot")


def challenge(held=HELD, boot="boot"):
    return Challenge("tokyo", boot, nonce(0), held.size, held.head)


def test_a_nonce_has_at_least_22_characters():
    assert FRESH.ask(HELD, "n" * 22, 0)[1].nonce == "n" * 22

    with pytest.raises(InputError):
        FRESH.ask(HELD, "n" * 21, 0)


def test_the_eight_newest_challenges_can_be_answered_and_none_before_it_was_sent():
    hub = FRESH
    replies = []
    for number in range(9):
        hub, asked = hub.ask(HELD, nonce(number), number)
        replies.append(reply_to(asked))

    def outcome(number, now):
        return hub.receive(replies[number], OWNER.verify_key, HELD, now)[1]

    assert [outcome(0, 9), outcome(1, 9)] == ["stale", "granted"]
    assert [outcome(8, 7.9), outcome(8, 8)] == ["stale", "granted"]


def test_a_hub_serves_from_the_reply_until_a_thousandth_before_the_end():
    hub = HubLease("tokyo", "boot", term=Term(sent=0, received=10, time=NOW, seconds=1000))

    assert [hub.serving(now) is not None for now in (9.9, 10, 998.9, 999)] == [False, True, True, False]


def test_the_bounds_of_the_time_allow_for_the_journey_and_for_drift_in_both_directions():
    lo, hi = Term(sent=100, received=102, time=NOW, seconds=2000).interval(1103)

    assert (lo.since(NOW), hi.since(NOW)) == pytest.approx((1000, 1003 / 0.999), abs=1e-5)


@pytest.mark.parametrize(
    ("later", "outcome", "colour"), [(60.9, "cloned", "red"), (61, "granted", "stopped")]
)
def test_the_owner_waits_one_second_beyond_a_lease(later, outcome, colour):
    view, _, _ = HubView().answer(challenge(), HELD, OWNER, NOW, 60)

    assert view.answer(challenge(boot="other"), HELD, OWNER, NOW.plus(later), 60)[2] == outcome
    assert view.colour(HELD.size, NOW.plus(later)) == colour


@pytest.mark.parametrize(
    ("hubs", "owners", "acknowledged", "outcome", "is_signed"),
    [
        (HELD, HELD, HELD.size, "granted", True),
        (HELD, LONGER, HELD.size, "behind", True),
        (HELD, LONGER, HELD.size + 1, "rolled_back", False),
        (LONGER, HELD, 0, "ahead", False),
        (OTHER, HELD, 0, "ahead", False),
    ],
)
def test_only_a_hub_with_the_owners_set_counts_as_holding_a_lease(
    hubs, owners, acknowledged, outcome, is_signed
):
    view, reply, told = HubView(acknowledged).answer(challenge(hubs), owners, OWNER, NOW, 60)

    assert (told, reply is not None) == (outcome, is_signed)
    assert (view.until, view.acknowledged) == (NOW.plus(61) if outcome == "granted" else None, acknowledged)
