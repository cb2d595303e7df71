"""Which definitions of a platform are well formed, and what two definitions allow together (protocol 13)."""

from dataclasses import replace

import pytest
from tests.estate import ROOT, WEIGHTS, ZERO

from mythos.errors import MalformedError
from mythos.evidence.approved_platforms import intersection, last_agreed, listed_devices
from mythos.evidence.predicates import InspectedMachine, Inspection, Platform, Pod
from mythos.evidence.predicates.trust import DevicePin
from mythos.evidence.trust_platforms import check_platforms

CHIP = "ab" * 16
IN_JAPAN = Inspection("Tokyo", "JP", "Ministry", "2026-06-12")
MACHINE = InspectedMachine(CHIP, ("a1", "a2"), ("b1",), IN_JAPAN)
MOVED = replace(MACHINE, inspection=replace(IN_JAPAN, country="DE"))
PLATFORM = Platform("tdx", ({"mrtd": "01"},), {"module": 3}, machines=(MACHINE,))
POD = Pod(ZERO, "host", "JP", ("front",), ZERO)
UNCOMPARED = ("gpu-measurements-not-evaluated",)


@pytest.mark.parametrize(
    "changes",
    [
        {"kind": "sgx"},
        {"images": ()},
        {"images": ({"mrtd": "01"}, {})},
        {"images": ({"mrtd": "0"}, {"mrtd": "01"})},
        {"least": {}},
        {"least": {"module": -1}},
        {"gpus": -1},
        {"tolerated": ("OutOfDate", "Revoked")},
        {"required": ("Smt Off",)},
        {"allowed": ("Anything",)},
        {"least_gpu": {"cuda": "12"}},
        {"machines": None, "required": ("smt-off",)},
        {"machines": ()},
        {"machines": (MACHINE, InspectedMachine(CHIP))},
        {"machines": (InspectedMachine("ab"),)},
        {"machines": (replace(MACHINE, switches=("a1",)),)},
        {"machines": (replace(MACHINE, gpus=("0a",)),)},
        {"machines": (replace(MACHINE, inspection=replace(IN_JAPAN, site="a\x1b")),)},
        {"machines": (replace(MACHINE, inspection=replace(IN_JAPAN, date="2026-06-123")),)},
        {"machines": (MOVED,)},
        {"pods": (replace(POD, recipe="recipe"),)},
        {"pods": (replace(POD, init_data="digest"),)},
        {"pods": (replace(POD, containers=(7,)),)},
        {"pins": {"a1": (DevicePin(ZERO, "yes"),)}},
    ],
    ids=lambda changes: "-".join(changes),
)
def test_a_vague_or_ambiguous_platform_is_refused(changes):
    check_platforms({"first": PLATFORM.to_dict(), "second": replace(PLATFORM, pods=(POD,)).to_dict()})

    with pytest.raises(MalformedError):
        check_platforms({"first": PLATFORM.to_dict(), "second": replace(PLATFORM, **changes).to_dict()})


@pytest.mark.parametrize(
    ("field", "first", "second", "common"),
    [
        ("least", {"module": 9, "tee": 1}, {"module": 10}, {"module": 10, "tee": 1}),
        ("least_gpu", {"driver": "550.9"}, {"driver": "550.10"}, {"driver": "550.10"}),
        ("gpus", 1, 8, 8),
        ("tolerated", ("a", "b"), ("b", "c"), ("b",)),
        ("allowed", ("a", "b"), ("b", "c"), ("b",)),
        ("required", ("a",), (), ("a",)),
        ("machines", None, (MACHINE,), (MACHINE,)),
        ("machines", (MACHINE,), (MOVED,), ()),
        (
            "machines",
            (MACHINE,),
            (InspectedMachine(CHIP, ("a2",)),),
            (InspectedMachine(CHIP, ("a2",), (), IN_JAPAN),),
        ),
        ("pods", (POD, replace(POD, registers={"rtmr1": "01"})), (), (POD,)),
        ("pins", None, {"a1": (DevicePin(ZERO),)}, {"a1": (DevicePin(ZERO),)}),
        (
            "pins",
            {"a1": (DevicePin(ZERO), DevicePin(WEIGHTS))},
            {"a1": (DevicePin(ZERO, True),)},
            {"a1": (DevicePin(ZERO, True),)},
        ),
    ],
)
def test_two_definitions_allow_only_what_both_do_in_either_order(field, first, second, common):
    definitions = [replace(PLATFORM, **{"allowed": UNCOMPARED, field: value}) for value in (first, second)]

    assert getattr(intersection(*definitions), field) == common
    assert getattr(intersection(*reversed(definitions)), field) == common


def test_a_pin_that_nobody_compared_admits_nothing_unless_that_weakness_is_allowed():
    strict = replace(PLATFORM, pins={"a1": (DevicePin(ZERO), DevicePin(WEIGHTS, True))})

    assert intersection(strict, replace(PLATFORM, allowed=UNCOMPARED)).pins == {
        "a1": (DevicePin(WEIGHTS, True),)
    }
    assert listed_devices(strict) == {"a1", "a2", "b1"}


@pytest.mark.parametrize(
    ("organisation", "shown", "gpus"), [("A", 1, 2), ("A", 4, 4), ("B", 1, 1), ("C", 1, 4)]
)
def test_an_organisation_agrees_to_what_it_was_shown_and_to_later_changes_that_it_signed(
    organisation, shown, gpus
):
    versions = [(1, 1, "ABC"), (2, 2, "A"), (3, 2, "B"), (4, 4, "C")]
    roots = [
        (replace(ROOT, version=version, platforms={"p": replace(PLATFORM, gpus=count)}), set(signers))
        for version, count, signers in versions
    ]

    assert last_agreed("p", roots, organisation, shown).gpus == gpus


def test_two_definitions_share_only_their_common_kind_images_and_chips():
    other = replace(PLATFORM, images=({"mrtd": "02"},))

    assert intersection(PLATFORM, other) is None
    assert intersection(PLATFORM, replace(PLATFORM, kind="sev-snp-genoa")) is None
    assert intersection(replace(other, images=other.images + PLATFORM.images), PLATFORM) == PLATFORM
    assert (
        intersection(PLATFORM, replace(PLATFORM, machines=(replace(MACHINE, chip="cd" * 16),))).machines == ()
    )
