"""The edges of a request's terms, what later entries do to it, and what a grant in force has left."""

from dataclasses import replace

import pytest

from mythos.custody import approval, in_force
from mythos.custody.approver_files import ApproverFiles
from mythos.custody.grant import Granted, check_for_display
from mythos.custody.history import check_terms
from mythos.custody.openings import is_quorum
from mythos.custody.presence import PresenceMessage, PresenceRegistry
from mythos.custody.recipe import missing_model_file
from mythos.custody.related import Relations
from mythos.custody.release import require_from_hub
from mythos.evidence.predicates import Determination, HubIdentity, Leg, Release, Seal, Share
from mythos.evidence.statement import Subject
from mythos.units import Digest

from .world import KEYS, LEGS, MANIFEST, NOW, SUBJECT, WEIGHTS, ZERO, World, signed

WORLD = World()
REQUEST = WORLD.request()
RECORD = WORLD.record()
GRANTED = Granted(ZERO, REQUEST, (), 1, REQUEST.not_before, REQUEST.not_after, 3600)
OTHER_HUB = HubIdentity("host", str(KEYS["approver-d"].verify_key), "D")


@pytest.fixture
def world():
    """A log with the seal and the determination of `REQUEST`."""
    return World(list(WORLD.held))


def grant(world, **changes):
    request = replace(REQUEST, **changes)
    return world.grant(request, world.approve(request, "approver-a"), world.approve(request, "approver-b"))


def code(refused):
    return refused and refused.code


@pytest.mark.parametrize(
    ("allowed", "refused", "refusal"),
    [
        (
            {"required_organisations": ("A", "B")},
            {"required_organisations": tuple("ABD")},
            "organisations_required",
        ),
        ({"not_after": NOW.plus(-3599)}, {"not_after": NOW.plus(-3600)}, "window"),
        ({"nonce": "a" * 32}, {"nonce": "a" * 31}, "limits"),
        ({"lease_seconds": 1}, {"lease_seconds": 0}, "limits"),
        ({"replicas": 256, "max_opens": 300}, {"replicas": 257}, "limits"),
        ({"replicas": 3, "parent_tokens_per_day": 3}, {"parent_tokens_per_day": 2}, "limits"),
        ({"withheld": ("logprobs",)}, {"withheld": ("logprobs", "answers")}, "limits"),
        ({"withheld": ("reasoning",)}, {"purpose": "adapt"}, "limits"),
        ({"parent_tokens_per_day": 9}, {"purpose": "adapt"}, "limits"),
        ({"purpose": "export:approver-d"}, {"purpose": "export:host"}, "other_hub"),
        ({"version": 2, "release": 1}, {"software_only": True}, "host_unstated"),
        ({"version": 3, "release": 1, "software_only": True}, {"hardware": ("tdx",)}, "host_unstated"),
        ({"version": 2, "release": 1}, {"purpose": "export:approver-d"}, "other_country"),
    ],
)
def test_a_request_is_refused_one_step_beyond_what_is_allowed(allowed, refused, refusal):
    assert approval.check_request(replace(REQUEST, **allowed), RECORD) is None
    assert code(approval.check_request(replace(REQUEST, **allowed | refused), RECORD)) == refusal


def test_replicas_share_the_daily_limits_rounded_down():
    request = replace(REQUEST, replicas=3, egress_bytes_per_day=11, parent_tokens_per_day=20)

    assert (approval.egress_part(request), approval.parent_part(request)) == (3, 6)


@pytest.mark.parametrize(
    ("legs", "objects"),
    [
        (["US JP cloud"], True),
        (["US JP api", "US DE access", "JP JP cloud"], False),
        (["US JP cloud", "JP DE transfer"], False),
    ],
)
def test_weights_may_enter_only_a_country_whose_export_law_was_examined(legs, objects):
    route = tuple(Leg(*leg.split()) for leg in legs)
    law = Determination("2026-06-12", route, ZERO, ZERO, (), False, (), (), ZERO, NOW)

    assert approval.route_objection(law) is None
    assert bool(approval.route_objection(replace(law, coverage=()))) is objects


@pytest.mark.parametrize(
    ("changes", "subject", "override", "bars"),
    [
        ({}, SUBJECT, None, True), ({}, Subject("model", ZERO), None, False),
        ({}, SUBJECT, "Jane Doe: licensed", False),
        ({"embargoes": ("an embargo",)}, SUBJECT, "Jane Doe: licensed", True),
        ({"on": "2026-06-13"}, SUBJECT, None, True), ({"on": "2026-06-14"}, SUBJECT, None, False),
        ({"legs": (*LEGS, Leg("JP", "DE", "api"))}, SUBJECT, None, False),
        ({"barred": "unreadable"}, SUBJECT, None, True),
        ({"barred": "unreadable"}, Subject("model", ZERO), None, False),
    ],
)  # fmt: skip
def test_a_later_bar_on_the_same_weights_route_and_days_counts_until_the_grant(
    world, changes, subject, override, bars
):
    law = Determination("2026-06-12", LEGS, ZERO, ZERO, (), True, (), (), ZERO, NOW)
    world.act(replace(law, **changes), subject=subject)
    record = world.record()
    request = replace(REQUEST, override=override)

    assert code(check_terms(request, record)) == ("later_determination" if bars else None)
    assert check_terms(request, record, before=record.size - 1) is None


def test_only_a_grant_of_the_same_hub_is_replaced_and_people_are_told_what_ended_it_first(world):
    old = grant(world)
    grant(world, replaces=old)
    world.revoke(old)
    record = world.record()

    assert code(check_for_display(old, record, NOW)) == "replaced"
    assert code(check_terms(replace(REQUEST, replaces=old, hub=OTHER_HUB), record)) == "other_hub"


def test_a_grant_is_coming_then_in_force_then_over(world):
    leaf = grant(world, not_before=NOW.plus(10), not_after=NOW.plus(20))
    record = world.record()

    for seconds, coming, present in [(9, [leaf], []), (10, [leaf], [leaf]), (20, [], [])]:
        assert [
            granted.leaf for granted in in_force.present_and_coming_grants(record, NOW.plus(seconds))
        ] == coming
        assert [granted.leaf for granted in in_force.grants_in_force(record, NOW.plus(seconds))] == present


def test_a_grant_has_left_its_unreleased_openings_and_the_rest_of_its_checkpoints_age(world):
    for leaf, name in [(ZERO, "approver-a"), (ZERO, "approver-b"), (WEIGHTS, "approver-a")]:
        world.act(Release(leaf, leaf, "host", 1, NOW, NOW), name)
    record = world.record()
    strict = replace(GRANTED, request=replace(REQUEST, head_seconds=100))

    assert in_force.opens_left(GRANTED, record) == 2
    assert in_force.renewal_seconds_left([GRANTED, strict], record, record.time.plus(30)) == 70
    assert in_force.renewal_seconds_left([], record, NOW) is None


@pytest.mark.parametrize(
    ("name", "share", "lacks"), [("a", b"a", False), ("a", b"b", True), ("c", b"damaged", False)]
)
def test_an_approver_lacks_a_share_unless_it_has_its_own_undamaged(tmp_path, name, share, lacks):
    granted = replace(
        GRANTED, shares=(Share("a+1", "A", Digest.of(b"a")), Share("b+1", "B", Digest.of(b"b")))
    )
    ApproverFiles(tmp_path / name).store_share(ZERO, share, b"keyring")

    assert in_force.without_share([granted], tmp_path / name) == [granted] * lacks


@pytest.mark.parametrize(
    ("present", "required", "rebuilds"),
    [("AB", (), False), ("AAB", (), True), ("BD", (), True), ("BD", ("A",), False), ("BE", (), False)],
)
def test_an_organisation_with_several_shares_needs_two_approvers(present, required, rebuilds):
    shares = tuple(Share("key", organisation, ZERO) for organisation in "AAABD")
    granted = replace(GRANTED, shares=shares, request=replace(REQUEST, required_organisations=required))

    assert is_quorum(granted, present) is rebuilds


@pytest.mark.parametrize(
    ("skew", "refusal"), [(-301, "stale_request"), (-300, None), (300, None), (301, "stale_request")]
)
def test_a_hubs_clock_may_be_five_minutes_off_either_way(skew, refusal):
    message = signed(PresenceMessage(ZERO, "", "", NOW), "host")

    assert code(require_from_hub(message, GRANTED, NOW.plus(skew), NOW)) == refusal


@pytest.mark.parametrize(
    ("changes", "replicas", "conflicts"),
    [
        ({}, 2, False), ({"boot": "other"}, 1, True), ({"boot": "other", "grant": WEIGHTS}, 1, False),
        ({"boot": "other", "replica": 1}, 2, False), ({"session": "other"}, 1, True),
        ({"session": "other", "instance": "other"}, 1, False),
        ({"session": "other", "instance": "other"}, 2, True),
    ],
)  # fmt: skip
def test_a_connected_hub_keeps_out_its_copies(changes, replicas, conflicts):
    registry = PresenceRegistry()
    hub = PresenceMessage(ZERO, "hub", "session", NOW, "boot")

    with registry.hold(hub):
        assert registry.conflicts(replace(hub, **changes), replicas) is conflicts
    assert not registry.conflicts(replace(hub, **changes), replicas)


def test_a_model_is_followed_through_renamings_and_a_recipient_through_its_organisation(world):
    for subject in [Subject("renamed", ZERO), Subject("renamed", WEIGHTS), Subject("unrelated", MANIFEST)]:
        world.act(Seal(ZERO, "suite", 2, (), NOW), subject=subject)
    request = replace(REQUEST, hub=HubIdentity("any", str(KEYS["approver-a"].verify_key), "Host"))

    relations = Relations.of(request, world.record())

    assert relations == Relations({"model", "renamed", WEIGHTS, ZERO}, {"approver-a", "approver-c", "host"})
    assert relations.includes(replace(REQUEST, weights=MANIFEST))
    assert relations.includes(replace(REQUEST, hub=OTHER_HUB))
    assert not relations.includes(replace(REQUEST, weights=MANIFEST, hub=OTHER_HUB))


@pytest.mark.parametrize(
    ("words", "missing"),
    [
        ("--lora {model}/a.gguf:0.5 {model}/ {model}/draft/", None), ("{model}/a.gguf,{model}/a.gg", "a.gg"),
        ("-md {model}/draft", "draft"), ("--model-draft={model}/draft", "draft"),
    ],
)  # fmt: skip
def test_a_recipe_names_only_files_of_the_model_and_a_draft_needs_weights(words, missing):
    assert missing_model_file(words.split(), ["a.gguf", "draft/config.json"]) == missing


@pytest.mark.parametrize(
    ("subject", "refusal"),
    [
        (Subject("model", ZERO), "older_release"),
        (Subject("renamed", WEIGHTS), "older_release"),
        (Subject("other", ZERO), None),
    ],
)
def test_the_newest_release_is_the_highest_of_the_same_name_or_weights(world, subject, refusal):
    world.act(Seal(ZERO, "suite", 2, (), NOW), subject=subject)
    world.act(Seal(ZERO, "suite", 1, (), NOW.plus(1)))

    assert (
        code(approval.check_country_and_release(replace(REQUEST, older_release=" "), world.record()))
        == refusal
    )


def test_a_later_bar_on_one_leg_counts_for_the_whole_route_whatever_follows_it(world):
    legs = (*LEGS, Leg("JP", "DE", "api"))
    request = replace(REQUEST, legs=legs, determination=world.determination(legs=legs))
    world.determination(legs=legs[1:], barred=True)
    world.determination(legs=legs[1:])

    assert code(check_terms(request, world.record())) == "later_determination"


def test_every_required_organisation_must_approve_and_give_its_share(world):
    leaf = grant(world, required_organisations=("A", "D"))
    shares = tuple(Share("key", organisation, ZERO) for organisation in "ABD")
    granted = replace(GRANTED, shares=shares, request=replace(REQUEST, required_organisations=("A", "D")))

    assert code(check_for_display(leaf, world.record(), NOW)) == "required_organisation"
    assert not is_quorum(granted, "AB")
