"""Drafting a trust root, and what its signers are shown, may sign and still wait for."""

from dataclasses import replace

import pytest
from shamir_mnemonic.wordlist import WORDLIST
from tests.estate import KEYS, POLICY_TEXT, ROOT, WHEN, WITNESSES, MemoryLog, first_entry, holder, key, signed

from mythos._base.files import write_private
from mythos.errors import InputError
from mythos.evidence import estate
from mythos.evidence.predicates import Platform
from mythos.evidence.predicates.trust import Host
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.trust import Trust
from mythos.home.layout import Home
from mythos.home.party import Party, follower
from mythos.home.peers import find_peers
from mythos.operations import inbox, keys, trust
from mythos.operations.status import drafts
from mythos.operations.status.report import Status
from mythos.operations.status.survey import Survey
from mythos.operations.trust import changes as trust_changes
from mythos.operations.trust import history as trust_history
from mythos.operations.trust import review as trust_review
from mythos.units import Digest

WITNESSING = {"regulator-witness": "Ministry", "host-witness": "Models Inc."}
FIRST = estate.with_newest_rules(
    replace(estate.in_format_2(ROOT, WITNESSING, notice=600, now=WHEN), version=1)
)
SECOND = replace(FIRST, version=2)
THREE = estate.next_root(FIRST, holder("approver-c", "Bank"), ["approver"], version=2, now=WHEN)
VETO = estate.with_newest_rules(THREE, ["Ministry"])


def applied(root):
    return Trust.parse(root.to_dict())


def ids(*names):
    return [key(name).id for name in names]


@pytest.fixture
def owner(tmp_path):
    return Party(Home(tmp_path / "home"), "owner")


def keep(owner, name, signing_key):
    """Put a key into the owner's home, as that of the party with this name."""
    path = owner.home.key(name)
    write_private(path, signing_key.to_text().encode())
    path.with_suffix(".pub").write_text(str(signing_key.verify_key))


def card_of_host(owner, signing_key=KEYS["host"], organisation="Hub KK", **details):
    keep(owner, "host", signing_key)
    path = owner.home.path / "card.json"
    keys.card(Party(owner.home, "host"), organisation, path, **details)
    return path


def test_the_words_to_compare_are_the_first_160_bits_of_the_digest():
    bits = "".join(f"{WORDLIST.index(word):010b}" for word in trust.fingerprint(b"abc"))

    assert f"{int(bits, 2):x}" == "ba7816bf8f01cfea414140de5dae2223b00361a3"  # FIPS 180-2, B.1


def test_differences_show_every_line_of_a_changed_platform_and_no_other():
    kept, old, new = ({"measurement": digit * 96} for digit in "abc")
    platform = Platform("sev-snp-genoa", (kept, old), {"snp": 1})
    changed = replace(platform, images=(kept, new))
    before = replace(FIRST, platforms={"p": platform, "q": platform})
    after = replace(SECOND, issued_at=WHEN.plus(9), platforms={"p": changed, "q": platform})

    images = [(line[:4], line[-1]) for line in trust.differences(before, after) if ": image " in line]

    assert images == [("- p:", "b"), ("+ p:", "c"), ("= p:", "a")]
    assert trust.differences(FIRST, SECOND) == []


@pytest.mark.parametrize(
    ("change", "shown"),
    [
        ({"notice_seconds": 5}, "5 s of notice"),
        ({"veto": ("Ministry",)}, "Ministry has a veto"),
        ({"verifier": Digest.of(b"")}, "e3b0c442"),
        ({"without": ("Ministry",)}, "NOT SIGNED by Ministry"),
        ({"hosts": (Host("a.example", "Hub KK", "AAAA", {"host": 81}),)}, "host on port 81"),
    ],
)
def test_a_signer_is_shown_each_kind_of_change(change, shown):
    added = [line for line in trust.differences(FIRST, replace(SECOND, **change)) if line.startswith("+")]

    assert shown in "\n".join(added)


def test_a_first_root_waits_for_a_second_organisation(owner, tmp_path):
    write_private(owner.home.key("owner", "root"), KEYS["root"].to_text().encode())
    write_private(owner.home.key("approver-b"), KEYS["approver-b"].to_text().encode())
    draft, out = (tmp_path / name for name in ("draft.json", "1.dsse"))
    trust_changes.Draft(FIRST).write(draft)

    once = trust.sign(owner, draft, out=out)
    twice = trust.sign(Party(owner.home, "approver-b"), out)

    assert trust.waiting_for(once.envelope, None)
    assert set(twice.envelope.signers) == set(ids("root", "approver-b"))
    assert owner.home.policy.read_text() == estate.policy_text(FIRST)


def test_signing_another_first_root_leaves_an_accepted_policy(owner, tmp_path):
    owner.home.party("owner")
    file = tmp_path / "root.dsse"
    file.write_bytes(first_entry(ROOT))
    trust.accept(owner.home, file)

    write_private(owner.home.key("owner", "root"), KEYS["root"].to_text().encode())
    file.write_bytes(signed(FIRST))
    trust.sign(owner, file)

    file.write_bytes(signed(SECOND))
    with pytest.raises(InputError, match="not the first"):
        trust.accept(owner.home, file)

    assert owner.home.policy.read_text() == POLICY_TEXT


def test_an_announced_root_is_not_in_force(owner, monkeypatch):
    announced = replace(THREE, version=3, without=("Ministry",))
    log = MemoryLog([signed(root) for root in (FIRST, SECOND, announced)])
    monkeypatch.setattr("mythos.home.party.LogClient", lambda *_, **__: log)

    history = trust_history.read_history(replace(owner, log="memory"))

    assert (history.roots, history.announced) == ((FIRST, SECOND), (announced,))
    assert history.current()[0] == SECOND


@pytest.mark.parametrize(
    ("before", "after", "loss"),
    [
        (FIRST, THREE, "is no longer needed for a grant"),
        (FIRST, THREE, "is no longer needed for a change"),
        (VETO, THREE, "no longer has a veto"),
        (FIRST, replace(SECOND, notice_seconds=599), "can have its keys replaced after 599 s"),
        (THREE, estate.with_newest_rules(THREE, ["Bank"]), "can no longer make a grant without Bank"),
        (FIRST, estate.without_key(FIRST, WITNESSES[0].id, version=2, now=WHEN), "no longer has a witness"),
        (THREE, estate.without_key(THREE, *ids("approver-b"), version=3, now=WHEN), "can no longer sign app"),
        (
            FIRST,
            estate.with_recovery(SECOND, holder("x-recovery", "Ministry")),
            "gives its powers to the key",
        ),
    ],
)
def test_a_signer_is_told_each_power_that_it_loses(before, after, loss):
    assert f"YOU LOSE: Ministry {loss}" in "\n".join(trust_review.losses(before, after, ids("approver-b")))


def test_a_longer_notice_and_its_own_veto_cost_an_organisation_nothing():
    lines = trust_review.losses(THREE, replace(VETO, notice_seconds=601), ids("approver-b"))

    assert [line.split()[:3] for line in lines] == [
        ["Ministry", "loses", "no"], ["ANOTHER", "LOSES:", "Bank"], ["ANOTHER", "LOSES:", "Models"],
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("root", "needed"), [(FIRST, {"Ministry", "Models Inc."}), (THREE, set()), (VETO, {"Ministry"})]
)
def test_a_grant_needs_both_of_two_organisations_or_those_with_a_veto(root, needed):
    assert trust_review.needed_for_grants(applied(root)) == needed


def test_a_known_key_gains_a_role_and_keeps_its_details(owner):
    draft = trust_changes.add(owner, SECOND, "host", roles=["sandbox"])

    assert set(draft.roles) == {"host", "hub", "sandbox"}
    assert (draft.root.keys, draft.root.version) == (SECOND.keys, 2)


@pytest.mark.parametrize(
    ("name", "options", "reason"),
    [
        ("host", {}, "no role"),
        ("host", {"roles": ["hub"], "country": "JP"}, "--country needs"),
        ("host-witness", {"roles": ["hub"]}, "is a witness.*mythos trust rotate"),
        ("hos", {"roles": ["hub"]}, "0 keys"),
    ],
)
def test_an_addition_without_effect_is_refused(owner, name, options, reason):
    with pytest.raises(InputError, match=reason):
        trust_changes.add(owner, SECOND, name, **options)


def test_a_rotated_key_keeps_its_organisation_country_and_roles(owner):
    [old] = ids("host")
    new = key("host", family="new")
    root = replace(SECOND, keys=SECOND.keys | {old: replace(SECOND.keys[old], country="JP")})
    card = card_of_host(owner, new, "Another", country="US")

    rotated = trust_changes.rotate(owner, root, "host", [card]).root

    assert (rotated.keys[new.id].organisation, rotated.keys[new.id].country) == ("Hub KK", "JP")
    assert rotated.roles["hub"].keys == (new.id,)
    with pytest.raises(InputError, match="no new key"):
        trust_changes.rotate(owner, rotated, "host", [card])


def test_a_removed_key_takes_its_host_along():
    bank = Host("bank.example", "Bank", "AAAA", {"approver-c": 7002})
    hub = Host("hub.example", "Hub KK", "AAAA", {"host": 8000})

    draft = trust_changes.remove(replace(THREE, hosts=(bank, hub)), "approver-c")

    assert (draft.root.keys, draft.root.hosts) == (FIRST.keys, (hub,))


@pytest.mark.parametrize(
    ("files", "signers", "declined", "code", "options"),
    [
        (["pub", "key"], ["root"], [], "trust_root_waiting", "--as ministry --publish"),
        (["pub"], ["root"], [], "trust_root_waiting", "--as ministry --offline FOLDER --publish"),
        (["pub", "key"], ["host"], [], "trust_root_waiting", "--as ministry"),
        (["pub", "key"], ["root", "approver-b"], [], "trust_root_signed", "--as ministry --publish"),
        (["pub", "key"], ["approver-b"], [], None, None),
        (["pub", "key"], ["root"], ["approver-b"], None, None),
        ([], ["root"], [], None, None),
    ],
)
def test_status_tells_an_organisation_how_to_sign_or_publish_a_draft(
    owner, files, signers, declined, code, options
):
    for suffix in files:
        owner.home.key("ministry", "approver-b").with_suffix(f".{suffix}").touch()
    bare = SECOND.statement()
    statement = replace(bare, subjects=(*bare.subjects, Subject("previous", Digest.of(b"the first root"))))
    envelope = Envelope.sign(statement, *map(key, signers))
    decline = inbox.Decline(Digest.of(envelope.payload), "no", WHEN)

    home = owner.home
    home.party("owner")
    write_private(home.policy, estate.policy_text(FIRST).encode())
    record = follower(home, MemoryLog([first_entry(FIRST)])).update()
    waiting = inbox.Inbox(
        record, roots={decline.about: envelope}, declines=[(key_id, decline) for key_id in ids(*declined)]
    )
    survey = Survey(home, find_peers(home), {}, home.path / "host", {}, "log", record, WHEN)
    report = Status("home", [], {})

    drafts.examine(report, survey, waiting)

    assert report.warning_codes == ([code] if code else [])
    assert all(warning.endswith(options) for warning in report.warnings)


@pytest.mark.parametrize("name", ["ministry-recovery", "ministry-root"])
def test_a_recovery_key_is_added_without_a_role(owner, name):
    keep(owner, name, key(name))

    draft = trust_changes.add(owner, SECOND, name, organisation="Ministry")

    assert draft.root == estate.with_recovery(SECOND, holder(name, "Ministry"))


def test_a_key_cannot_be_replaced_by_one_of_another_name(owner):
    keep(owner, "host", key("other"))

    with pytest.raises(InputError, match="another name"):
        trust_changes.rotate(owner, SECOND, "host")


def test_a_card_without_a_country_keeps_the_listed_one_and_takes_none_from_an_option(owner):
    card = card_of_host(owner)
    [host] = ids("host")
    root = replace(SECOND, keys=SECOND.keys | {host: replace(SECOND.keys[host], country="JP")})

    assert trust_changes.add(owner, root, "host", roles=["sandbox"], cards=[card]).root.keys == root.keys
    with pytest.raises(InputError, match="Hub KK, no country"):
        trust_changes.add(owner, root, "host", country="JP", cards=[card])


@pytest.mark.parametrize(
    ("beside", "log"), [("host", {"new.example": 9000}), ("approver-a", {"old.example": 1})]
)
def test_the_log_moves_only_with_the_key_that_it_runs_beside(owner, beside, log):
    root = replace(SECOND, hosts=(Host("old.example", "Hub KK", "AAAA", {"log": 1, beside: 3}),))
    card = card_of_host(owner, host="new.example:9002")

    machines = trust_changes.add(owner, root, "host", cards=[card]).root.hosts

    assert {host.name: host.ports["log"] for host in machines if "log" in host.ports} == log


def test_a_mistyped_name_is_answered_with_the_listed_keys():
    with pytest.raises(InputError) as raised:
        trust_changes.remove(SECOND, "hos")
    assert key("host").id in raised.value.found


def test_a_signer_is_shown_a_new_threshold_right_country_or_key_for_shares():
    for change in ({"threshold": 3}, {"acts": ("approval", "grant")}):
        roles = THREE.roles | {"approver": replace(THREE.roles["approver"], **change)}
        assert trust.differences(THREE, replace(THREE, roles=roles)), change

    own, other = ids("approver-b", "approver-c")
    for change in ({"country": "SG"}, {"hpke": THREE.keys[other].hpke}):
        listed = THREE.keys | {own: replace(THREE.keys[own], **change)}
        assert trust.differences(THREE, replace(THREE, keys=listed)), change


def test_no_signature_is_added_to_a_file_with_another_root_than_the_one_shown(owner, tmp_path):
    write_private(owner.home.key("owner", "root"), KEYS["root"].to_text().encode())
    trust_changes.Draft(FIRST).write(tmp_path / "draft.json")
    (tmp_path / "1.dsse").write_bytes(signed(replace(FIRST, notice_seconds=601)))

    with pytest.raises(InputError, match="a different trust root"):
        trust.sign(owner, tmp_path / "draft.json", out=tmp_path / "1.dsse")
