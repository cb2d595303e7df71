import pytest

from mythos.engines.slots import Slots
from mythos.errors import EngineError

SYSTEM = "You are the assistant of a shop. " * 9


def used(slots: Slots, tenant: str, prompt: str) -> tuple[int, bool]:
    with slots.take(tenant, prompt) as slot:
        slot.report_filled()
        return slot.number, slot.may_reuse_cache


def test_each_conversation_of_a_tenant_finds_its_own_slot_again() -> None:
    slots = Slots(3)
    tea, rain = "A long talk about tea. " * 9, "Nothing but rain, all day. " * 9
    assert used(slots, "acme", tea) == (0, False)
    assert used(slots, "acme", rain) == (1, False)
    for _ in range(3):
        assert used(slots, "acme", tea + "And then?") == (0, True)
        assert used(slots, "acme", rain + "And then?") == (1, True)
    assert used(slots, "acme", SYSTEM) == (2, False)
    assert used(slots, "acme", "Something else") == (0, True)  # the longest unused


def test_a_prompt_of_another_tenant_is_never_known() -> None:
    slots = Slots(1)
    assert used(slots, "acme", SYSTEM) == (0, False)
    assert used(slots, "other", SYSTEM) == (0, False)
    assert used(slots, "other", SYSTEM) == (0, True)
    assert used(slots, "", SYSTEM) == (0, False)
    assert used(slots, "", SYSTEM) == (0, False)


def test_a_slot_is_one_request_s_at_a_time() -> None:
    slots = Slots(2)
    with slots.take("acme", SYSTEM) as one, slots.take("acme", SYSTEM) as other:
        assert {one.number, other.number} == {0, 1}
        with pytest.raises(EngineError, match="more requests than slots"), slots.take("acme"):
            pytest.fail("a third turn")


@pytest.mark.parametrize(("length", "expected"), [(30, (1, False)), (3000, (3, True))])
def test_busy_slots_stay_together_unless_that_loses_a_long_cached_prompt(length, expected) -> None:
    slots = Slots(4)
    for tenant in "abcd":
        used(slots, tenant, tenant * length)
    with slots.take("a", "a" * length) as first, slots.take("d", "d" * length) as second:
        assert (first.number, first.may_reuse_cache) == (0, True)
        assert (second.number, second.may_reuse_cache) == expected


@pytest.mark.parametrize(("tenant", "may_reuse"), [("acme", True), ("other", False)])
def test_a_refused_request_leaves_the_cache_to_its_owner(tenant, may_reuse) -> None:
    slots = Slots(1)
    used(slots, "acme", SYSTEM)
    with slots.take("other", SYSTEM) as slot:
        slot.report_refused()
    assert used(slots, tenant, SYSTEM) == (0, may_reuse)


@pytest.mark.parametrize(
    ("unreported", "tenant", "may_reuse"),
    [("other", "acme", False), ("other", "other", False), ("acme", "acme", True), ("acme", "other", False)],
)
def test_a_cache_that_may_hold_either_tenants_prompt_belongs_to_neither(
    unreported, tenant, may_reuse
) -> None:
    slots = Slots(1)
    used(slots, "acme", SYSTEM)
    with pytest.raises(TimeoutError), slots.take(unreported, SYSTEM):
        raise TimeoutError
    assert used(slots, tenant, SYSTEM) == (0, may_reuse)


@pytest.mark.parametrize(
    ("tenant", "length", "number"), [("acme", 99, 0), ("acme", 100, 1), ("other", 10, 1)]
)
def test_a_conversation_continues_if_its_tenant_has_cached_over_a_tenth(tenant, length, number) -> None:
    slots = Slots(2)
    used(slots, "acme", "a" * 10)
    assert used(slots, tenant, "a" * length)[0] == number


@pytest.mark.parametrize(("evicted", "number"), [(412, 1), (413, 2)])
def test_closing_a_gap_is_worth_512_characters_that_are_evicted_or_not_reused(evicted, number) -> None:
    slots = Slots(3)
    for tenant, length in (("a", 1), ("b", evicted), ("c", 100)):
        used(slots, tenant, tenant * length)

    with slots.take("a", "a"):
        assert used(slots, "c", "c" * 100)[0] == number
