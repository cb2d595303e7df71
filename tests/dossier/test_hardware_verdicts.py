"""What a dossier says of grants on several platforms and hubs, while the trust root changes."""

from dataclasses import replace

import pytest
from tests.dossier.conftest import KEYS, WITNESSES, digest
from tests.dossier.test_verdicts import BOTH, DAY, keys, verdict
from tests.dossier.unsigned import Verified

from mythos.dossier.grant_terms import grant_terms
from mythos.dossier.verdicts import exposed_hubs
from mythos.evidence.estate import with_newest_rules
from mythos.evidence.predicates import InspectedMachine, Platform, Pod, TrustRoot

POD = Pod(digest("init data"), "hub-host", "JP", (), digest("recipe"))
SOUND = Platform(
    "sev-snp-genoa",
    ({"measurement": "ab" * 48, "hostData": POD.init_data.hex},),
    {"snp": 1},
    machines=(InspectedMachine("01" * 64),),
    required=("ciphertext-hiding", "alias-check"),
    pods=(POD,),
)
WEAK = replace(SOUND, required=())


@pytest.fixture
def log():
    return Verified()


def define(log, **platforms):
    """Log the next trust root, which only the owner's organisation signs."""
    version = sum(act.kind == "trust-root" for act in log.acts) + 1
    log.trust(
        version=version,
        platforms={name: platform.to_dict() for name, platform in platforms.items()},
        noticeSeconds=DAY,
        witnessOrganisations={witness.verify_key.id: name for name, witness in WITNESSES.items()},
    )


def grant_on(log, *hardware, **options):
    leaf = log.grant(hardware=list(hardware), **options)
    log.amend(request=log.acts[-1].predicate["request"] | {"version": 3})
    return leaf


def protection(log, later=0):
    reach = verdict(log.passport(later), "reach")
    return reach.answer.key, reach.tone


ATTESTED = ("reach-attested", "plain")
WEAKENED = ("reach-weakened", "open")


@pytest.mark.parametrize(
    ("hardware", "expected"),
    [
        (["sound"], ATTESTED),
        (["sound", "undefined"], ATTESTED),
        (["sound", "weak"], WEAKENED),
        (["weak", "sound"], WEAKENED),
    ],
)
def test_one_weak_platform_among_those_of_a_grant_weakens_it(log, hardware, expected):
    define(log, sound=SOUND, weak=WEAK)
    grant_on(log, *hardware)

    assert protection(log) == expected


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ([WEAK, SOUND], [], ATTESTED),
        ([SOUND, WEAK], [SOUND], WEAKENED),
        ([SOUND], [WEAK, SOUND], WEAKENED),
        ([SOUND], [SOUND, WEAK], WEAKENED),
    ],
)
def test_a_weakness_counts_if_it_was_in_force_at_any_time_since_the_grant(log, before, after, expected):
    for platform in before:
        define(log, tokyo=platform)
    grant_on(log, "tokyo")
    for platform in after:
        define(log, tokyo=platform)

    assert protection(log) == expected


@pytest.mark.parametrize(("is_used", "key"), [(True, "reach-weakened"), (False, "reach-attested")])
def test_a_weak_grant_that_has_ended_counts_only_if_a_share_was_released(log, is_used, key):
    define(log, sound=SOUND, weak=WEAK)
    grant_on(log, "sound", until=9 * DAY)
    weak = grant_on(log, "weak")
    if is_used:
        log.release(weak)

    assert protection(log, 2 * DAY)[0] == key


def test_the_basis_is_the_word_of_each_host_without_hardware(log):
    def basis():
        answer = verdict(log.passport(), "basis")
        return answer.answer.values["host"].key, answer.tone

    assert basis() == ("basis-none", "plain")

    grant_on(log, "tokyo")
    assert basis() == ("basis-attested", "plain")

    log.grant(hub="other-host")
    assert basis() == ("basis-exposed", "open")
    assert exposed_hubs(log.passport()) == ["hub-other-host"]
    assert verdict(replace(log.passport(), witnessed=None), "basis").tone == "bad"


def test_one_override_among_the_grants_in_force_leaves_the_approval_open(log):
    log.grant()
    log.amend(request=log.acts[-1].predicate["request"] | {"override": "a letter"})
    log.grant(hub="other-host", until=9 * DAY)

    allowed = verdict(log.passport(), "allowed")
    assert (allowed.tone, allowed.acts) == ("open", (3, 6))
    assert [(grant.key, grant.values["who"]) for grant in allowed.answer.values["grants"]] == [
        ("allowed-by", ", ".join(BOTH)),
        ("allowed-override", ", ".join(BOTH)),
    ]
    assert verdict(log.passport(2 * DAY), "allowed").tone == "plain"


def test_equal_places_are_named_once(log):
    for _ in range(4):
        log.grant(place={"country": "JP"})
    log.grant(hub="other-host")

    places = verdict(log.passport(), "place").answer.values["grants"]
    assert [(place.key, place.values["operator"]) for place in places] == [
        ("place-unstated", "Another Hub GmbH"),
        ("place-hub", "Regional Hub KK"),
    ]


def test_each_revoked_grant_is_counted_and_no_hub_is_said_to_keep_one(log):
    grants = [log.grant(), log.grant(hub="other-host")]
    for grant in grants:
        log.revocation(grant)

    answer = verdict(log.passport(), "revoked").answer
    assert keys(answer) == ["revoked-binding", "revoked-yes"]
    assert answer.values["answer"].values["n"] == "2"


def test_the_newest_identity_is_cited(log):
    log.identity()
    log.identity(version="2.0")

    identity = verdict(log.passport(), "identity")
    assert (identity.acts, identity.answer.values["version"]) == ((2,), "2.0")


def sentences(log, label):
    [grant] = [act for act in log.acts if act.kind == "grant"]
    return [term.sentence for term in grant_terms(grant, log.acts) if term.label == label]


def test_the_terms_name_the_grants_own_seal_and_the_newest_veto(log):
    log.seal()
    seal = log.seal()
    log.amend(release=2)
    log.seal()
    log.grant()
    log.amend(request=log.acts[-1].predicate["request"] | {"seal": seal})

    define(log, tokyo=SOUND)
    root = with_newest_rules(TrustRoot.from_dict(log.acts[-1].predicate), veto=[BOTH[1]])
    log.amend(**root.to_dict())

    assert [sentence.values for sentence in sentences(log, "release")] == [{"n": "2"}]
    assert [sentence.values for sentence in sentences(log, "revoked by")] == [{"names": BOTH[1]}]
    assert sentences(log, "law") + sentences(log, "digest") + sentences(log, "seal") == []


@pytest.mark.parametrize(
    ("signers", "key"), [(["owner"], "no-platform"), (["owner", "approver-b"], "attests")]
)
def test_the_terms_follow_a_changed_platform_only_if_every_approver_agreed(log, signers, key):
    define(log, tokyo=SOUND)
    grant_on(log, "tokyo")
    define(log, tokyo=replace(SOUND, kind="sev-snp-turin"))
    log.acts[-1] = replace(log.acts[-1], signers=tuple(KEYS[name].id for name in signers))

    assert sentences(log, "host")[0].key == key


@pytest.mark.parametrize(("shown", "key"), [({}, "attests"), ({"trustRoot": 2}, "no-platform")])
def test_an_approval_holds_for_the_trust_root_that_its_approver_was_shown(log, shown, key):
    define(log, tokyo=replace(SOUND, kind="sev-snp-turin"))
    define(log, tokyo=SOUND)
    grant_on(log, "tokyo")
    approval = log.acts[-2]
    log.acts[-2] = replace(approval, predicate=approval.predicate | shown)

    assert sentences(log, "host")[0].key == key


def test_a_repair_clears_a_platform_only_if_it_came_before_the_grant(log):
    define(log, tokyo=WEAK)
    define(log, tokyo=SOUND)
    grant_on(log, "tokyo")
    assert protection(log) == ATTESTED

    define(log, tokyo=WEAK)
    define(log, tokyo=SOUND)
    assert protection(log) == WEAKENED
