"""What the state machine searches for, each as one short story, and what the commands show of it."""

import html
import json
import re
from dataclasses import replace
from unittest.mock import patch

import pytest
from click.testing import CliRunner

from mythos._base.files import write_private
from mythos.cli import cli
from mythos.custody import Follower, read_request
from mythos.custody.grant import check
from mythos.dossier import render
from mythos.errors import InputError, NetworkError
from mythos.evidence.note import SigningKey
from mythos.evidence.predicates import Approval, Revocation, Wiped
from mythos.evidence.statement import Envelope, Subject
from mythos.evidence.stores import passphrase
from mythos.home.layout import Home
from mythos.home.rotating_key import FollowingKey
from mythos.operations import dossiers, grants, keys, trust
from mythos.operations.grants import lifecycle
from mythos.operations.trust import changes as trust_changes
from mythos.regimes.verdict import Verdict
from mythos.units import Digest

from .homes import KEYS_PAGE
from .parties import APPROVERS, HEAD_AGE, KEYS, LEASE, RELEASES, stage
from .world import refused

BARRED = Verdict("", None, barred=True).headline("en")
BOTH = set(APPROVERS[:2])


@pytest.fixture(scope="module")
def staged():
    with stage() as made:
        yield made


@pytest.fixture
def estate(staged):
    return staged.estate()


def typed(estate, *argv):
    done = CliRunner().invoke(cli, [*argv, "--home", str(estate.folder / "owner")], catch_exceptions=False)
    return done.stdout


@pytest.mark.attack("insider", "undoes a revocation with approvals that were given before it", "revoked")
def test_a_revocation_voids_the_earlier_grants_and_approvals_for_the_same_weights_and_hub(estate):
    first, second, waiting = estate.grant(), estate.grant(), estate.request()
    for name in BOTH:
        estate.approve(name, waiting)
    assert set(estate.revoke("approver-b", first, "licence withdrawn").ended) == {first, second}
    assert (estate.state(first), estate.state(second)) == ("revoked", "revoked")
    with refused("approvals_too_few"):
        estate.issue(waiting)
    for name in BOTH:
        assert (
            f"Ministry revoked a grant of these weights to this hub at {estate.now}: licence withdrawn"
            in estate.approve(name, waiting)
        )
    assert estate.open(estate.issue(waiting))[0] == BOTH
    assert estate.open(second)[0] == set()


def test_a_name_revokes_grants_that_end_together(estate):
    both = {estate.grant(), estate.grant()}
    revoked = estate.revoke("approver-b", "model")
    assert set(revoked.ended) == both
    assert estate.revoke("approver-b", "model").index == revoked.index


def test_a_revoked_request_is_neither_approved_nor_issued_again(estate):
    file = estate.request()
    for name in BOTH:
        estate.approve(name, file)
    estate.revoke("approver-b", estate.issue(file))
    for again in (lambda: estate.approve("approver-a", file), lambda: estate.issue(file)):
        with refused("revoked"):
            again()


def test_an_approval_is_withdrawn_before_the_grant_and_ends_nothing_else(estate):
    live, file = estate.grant(), estate.request()
    for name in BOTH:
        estate.approve(name, file)
    assert estate.revoke("approver-b", file).ended == ()
    with refused("revoked"):
        estate.issue(file)
    assert estate.state(live) == "granted"
    assert typed(estate, "grant", "revoke", str(file), "--reason", "agreed").startswith("withdrawn;")
    assert estate.dossier()["revoked"].startswith("Not revoked")


@pytest.mark.attack(
    "insider", "logs a revocation that it may not sign, to show a grant as ended", "not counted"
)
def test_the_dossier_counts_only_the_revocations_that_the_services_obey(staged):
    estate = staged.estate(auditor=True)
    grant = estate.grant()
    estate.log(Revocation(grant, "spite", estate.now, binds_hub=True), "auditor")
    answers = estate.dossier()
    assert (answers["revoked"][:11], answers["reach"][:15]) == ("Not revoked", "Granted to Oper")
    estate.revoke("owner", grant)
    estate.grant()
    assert estate.dossier()["revoked"].endswith("Other grants have not ended, to: Operator (hub “host”).")


def test_a_dossier_asks_a_release_service_at_the_given_address_instead_of_the_homes(estate, monkeypatch):
    known = {"approver-a": "approver-a", "approver-b": "former-address"}
    monkeypatch.setattr(dossiers, "release_services", lambda _: known)

    found = dossiers.collect(estate.party("owner"), model="model", releases={"approver-b": "approver-b"})

    assert found.passport.judges == ("Developer", "Ministry")


def test_a_dossier_has_the_name_of_the_seal_and_the_terms_that_approvers_read(estate):
    file = estate.request()
    shown = [estate.approve(name, file) for name in BOTH]
    estate.issue(file)
    found = dossiers.collect(estate.party("owner"), model="model", releases=RELEASES)
    assert found.passport.name == "model"
    page = html.unescape(re.sub("[\u2068\u2069]", "", render(found, audience="all")))

    # What an approver can do afterwards is told to that approver alone.
    terms = [sentence for sentence in shown[0].splitlines() if re.search("SOFTWARE|promise", sentence)]
    assert terms
    assert [sentence for sentence in terms if sentence not in page] == []
    assert "go on renewing" in page


def test_a_flood_of_withdrawals_is_counted_and_buries_no_other_organisations(estate):
    file = estate.request()
    estate.log(Revocation(Digest.of(b"real"), "the hub leaked", estate.now), "approver-b")
    for number in range(50):
        estate.log(Revocation(Digest.of(bytes([number])), "noise", estate.now), "owner")

    shown = estate.approve("approver-b", file)

    assert "the hub leaked" in shown
    assert shown.count("noise") == 20
    assert "for this model: 30." in shown


def test_a_revocation_of_a_released_log_binds_only_its_request(estate):
    old, other = estate.grant(), estate.grant()
    estate.log(Revocation(old, "superseded", estate.now), "owner")
    assert (estate.state(old), estate.state(other)) == ("revoked", "granted")


def test_approvals_of_a_released_log_still_make_their_grant(estate):
    file = estate.request()
    estate.determine(barred=True)  # which 0.2.0 did not look at
    wanted = read_request(file.read_bytes())
    for name, organisation in zip(APPROVERS, ("Developer", "Ministry"), strict=False):
        digest = lifecycle.request_digest(wanted)
        estate.log(
            Approval(
                digest, "approver", organisation, wanted.not_before, wanted.not_after, LEASE, None, estate.now
            ),
            name,
        )
    assert estate.state(estate.issue(file)) == "granted"


def test_a_revocation_needs_no_log(staged):
    estate = staged.estate(auditor=True)
    grant = estate.grant(APPROVERS)
    engine, estate.network.away = estate.open(grant)[1], True
    alone = estate.revoke("auditor", "model")
    assert (alone.index, alone.told, alone.readable_until) == (None, ("auditor",), engine.lease.not_after)
    assert estate.renew(engine) == BOTH
    told = estate.revoke("auditor", "model", tell=["approver-b"])
    assert (told.readable_until, estate.renew(engine)) == (estate.now.plus(LEASE), {"approver-a"})
    estate.wait(HEAD_AGE + 1)
    assert estate.renew(engine) == set()
    estate.network.away = False
    assert "not confirmed by Auditor, Developer, Ministry" in estate.dossier()["revoked"]
    estate.restart("auditor")
    estate.wait(0)
    assert (estate.state(grant), estate.dossier()["revoked"][:29]) == (
        "revoked",
        "Revoked. Grants withdrawn: 1;",
    )


@pytest.mark.attack("log operator", "keeps a revocation from the release services", "the printed time holds")
def test_leases_end_by_the_time_that_revoke_prints_even_if_the_services_never_hear_of_it(estate):
    grant = estate.grant()
    engine = estate.open(grant)[1]
    assert estate.revoke("owner", grant).readable_until == estate.now.plus(HEAD_AGE + LEASE)
    promised, estate.network.away = estate.now.plus(HEAD_AGE + LEASE), True
    estate.wait(HEAD_AGE)
    assert (estate.renew(engine), engine.lease.until) == (BOTH, promised)
    estate.wait(1)
    assert estate.renew(engine) == set()


def test_lists_and_the_verifier_say_what_revoke_said(estate, tmp_path):
    grant, unused = estate.grant(), estate.grant()
    estate.open(grant)
    until = str(estate.revoke("owner", grant, "licence withdrawn").readable_until)
    rows = json.loads(typed(estate, "grant", "list", "--json"))["grants"]
    assert [row["readableUntil"] for row in rows] == [until, None]
    assert f"ended: {grant.hex[:12]} can have a lease until {until}" in typed(estate, "grant", "list")

    def verified(*options):
        collected = dossiers.collect(estate.party("owner"), weights=str(estate.weights), releases=RELEASES)
        (tmp_path / "dossier.json").write_bytes(collected.evidence)
        return typed(estate, "verify", str(tmp_path / "dossier.json"), *options)

    _, alarm, *lines = verified().splitlines()
    assert alarm.startswith("ALARM: ")
    assert "revoked the permission" in alarm
    assert lines == [
        f"REVOKED: grant {grant.hex[:12]} to host: 'licence withdrawn'. A lease can still run until {until}.",
        f"REVOKED: grant {unused.hex[:12]} to host: 'licence withdrawn'. No key share was ever released under it.",
        "grants that have not ended: none",
        "audit: The model's answers have never been audited.",
    ]
    confirmed = estate.now
    estate.wait(LEASE + 121)
    [row, _] = json.loads(verified("--json"))["grants"]
    assert (row["state"], row["readableUntil"], row["closed"]) == (
        "revoked",
        str(confirmed.plus(LEASE)),
        True,
    )
    assert f"Its last lease ended no later than {confirmed.plus(LEASE)}." in verified()


def test_a_needed_party_that_missed_the_grant_ends_it_by_its_own_service(estate):
    file = estate.request()
    for name in BOTH:
        estate.approve(name, file)
    estate.wait(0)
    engine = estate.open(estate.issue(file))[1]
    record = estate.party("approver-b").follower().update()
    stale = replace(record, acts={leaf: e for leaf, e in record.acts.items() if e.act == "approval"})
    estate.network.cut = {"approver-b"}
    with patch.object(Follower, "remembered", lambda _: stale):
        result = estate.revoke("approver-b", file)

    assert result.binding
    assert result.readable_until == engine.lease.until
    assert estate.renew(engine) == {"approver-a"}


def test_a_slow_clock_does_not_date_the_last_lease(estate):
    grant = estate.grant()
    engine = estate.open(grant)[1]
    estate.skew = {"approver-b": -LEASE, "owner": -LEASE}
    estate.revoke("owner", grant)
    estate.wait(0)
    assert grants.list_grants(estate.party("owner"))[0].readable_until == engine.lease.until


def test_a_revocation_without_the_log_binds_although_a_colleague_logged_one_before(estate):
    old = estate.grant()
    estate.revoke("owner", old)
    engine, estate.network.away = estate.open(estate.grant())[1], True
    assert estate.revoke("approver-a", old).ended == (engine.grant,)
    assert estate.renew(engine) == {"approver-b"}


def test_an_owner_who_reaches_nobody_is_not_told_that_it_revoked(estate):
    grant, estate.network.away, estate.services = estate.grant(), True, {}
    with pytest.raises(NetworkError, match="not in force yet"):
        estate.revoke("owner", grant)


@pytest.mark.attack("insider", "sends a release service a revocation that it may not sign", "other_role")
def test_a_release_service_refuses_a_revocation_from_an_unauthorised_signer(staged):
    estate = staged.estate(auditor=True)
    grant = estate.grant()
    statement = Revocation(grant, "spite", estate.now, binds_hub=True).statement(
        Subject("model", estate.weights)
    )
    signers = (estate.party("auditor").key, estate.party("host").key, SigningKey.generate("owner"))
    for message in (b"", b"{}", *(Envelope.sign(statement, key).to_bytes() for key in signers)):
        with refused("other_role"):
            estate.services["approver-b"].revoke(message)
    assert estate.open(grant)[0] == BOTH


def test_only_the_approvers_close_the_weights(estate):
    grant = estate.grant()
    estate.open(grant)
    assert estate.dossier()["revoked"].startswith("Not revoked")
    estate.log(Wiped(grant, "hub_killed", estate.now), "host")
    assert estate.dossier()["reach"].startswith("Not known")
    estate.revoke("owner", grant)
    estate.wait(LEASE)
    assert estate.dossier()["reach"].startswith("Not known")
    estate.wait(121)
    assert estate.dossier()["reach"].startswith("No lease is open")


def test_a_later_bar_stops_a_request_at_every_step(estate):
    file = estate.request()
    for name in BOTH:
        estate.approve(name, file)
    index = estate.determine(barred=True)
    for step in (estate.request, lambda: estate.approve("approver-a", file), lambda: estate.issue(file)):
        with refused("later_determination"):
            step()
    shown = estate.approve("approver-b", estate.request(override="Counsel: a licence was given"))
    assert f"as of 2026-06-12 (log index {index}): {BARRED}" in shown


def test_grants_are_replaced_listed_and_named(estate):
    old = estate.grant()
    assert (
        f"The grant {old} of model, release 1, to the hub host of Operator stays in force"
        in estate.approve("approver-a", estate.request())
    )
    new = estate.grant(replaces=old.hex[:8], determination="model", weights=estate.weights.hex[:6])
    assert estate.open(old)[0] == set()
    rows = [line.split()[:2] for line in typed(estate, "grant", "list").splitlines()[:3]]
    assert rows == [["GRANT", "STATE"], [old.hex[:12], "replaced"], [new.hex[:12], "granted"]]
    assert json.loads(typed(estate, "grant", "show", "model", "--json"))["state"] == "granted"
    with pytest.raises(InputError, match="matches none of the grants"):
        typed(estate, "grant", "show", "modle")
    estate.revoke("approver-b", new, "seized")
    rows = json.loads(typed(estate, "grant", "list", "--json"))["grants"]
    assert [row["state"] for row in rows] == [estate.state(old), estate.state(new)] == ["replaced", "revoked"]
    assert rows[0]["reason"].endswith("later revoked: seized")
    record = estate.party("owner").follower().update()
    assert check(old, record, estate.now).code == "revoked", "which ends its open lease at once"


@pytest.mark.attack("insider", "drafts a trust root that it could then change alone", "sole_control")
def test_a_trust_root_that_one_organisation_could_change_alone_is_refused(estate):
    def lower(root):
        return trust_changes.Draft(
            replace(root, roles=root.roles | {"root": replace(root.roles["root"], threshold=1)})
        )

    for change in (lambda: estate.leave("approver-b"), lambda: estate.change(lower)):
        with refused("sole_control"):
            change()
    assert (
        "WARNING: one organisation alone"
        in trust.lines(lower(trust.in_force(estate.party("owner"))[0]).root)[-1]
    )


def test_an_estate_is_told_which_keys_it_must_not_lose(staged):
    warned = [
        warning.split()[4].partition("+")[0] for warning in staged.estate().warnings if "is lost" in warning
    ]
    assert set(warned) == {"approver-b", "host", "witness"}
    assert not [warning for warning in staged.estate(spares=True).warnings if "is lost" in warning]


@pytest.mark.parametrize("name", sorted(KEYS.keys() - {"auditor"}))
def test_with_spares_any_key_is_lost_without_a_gap(staged, name):
    estate = staged.estate(spares=True)
    old = estate.grant()
    began, engine = estate.now, estate.open(old)[1]
    estate.replace_key(name, lost=True)
    assert (estate.now, estate.state(old)) == (began, "granted"), "no notice period"
    assert estate.renew(engine) == BOTH
    assert estate.open(estate.grant(replaces=str(old)))[1]


@pytest.mark.parametrize("apart", [False, True])
def test_a_signer_is_told_of_a_store_that_must_not_be_lost(staged, apart, tmp_path, monkeypatch):
    """If the spare is kept apart, the steps of protect-keys.md replace the lost store."""
    monkeypatch.setattr(
        passphrase, "Argon2id", lambda real=passphrase.Argon2id, **c: real(**c | {"memory_cost": 64})
    )
    estate, disk = staged.estate(spares=True), Home(tmp_path / "disk") if apart else None
    ministry, draft, signed = estate.party("approver-b"), tmp_path / "next.json", tmp_path / "next.dsse"
    write_private(pin := tmp_path / "pin", b"a long enough passphrase")
    keys.prepare(ministry, store=f"passphrase?pin-source={pin}", offline=disk)
    trust_changes.Draft(trust_changes.begin(ministry)).write(draft)
    trust.sign(ministry, draft, out=tmp_path / "unused.dsse", offline=disk)
    fatal = f"the passphrase in {pin} protects approver-b+"
    assert any(fatal in line and "can never change again" in line for line in estate.warnings) != apart
    if apart:
        [removed] = re.findall(r"ministry\$ rm (.*)", KEYS_PAGE.read_text(encoding="utf-8"))
        for name in removed.split():
            (ministry.home.path / name.removeprefix("HOME/")).unlink()
        pin.unlink()
        new = keys.new(ministry, hpke=True).key
        trust_changes.rotate(ministry, trust_changes.begin(ministry), "approver-b").write(draft)
        trust.sign(ministry, draft, out=signed, offline=disk)
        trust.sign(estate.party("owner"), signed)
        assert new.id in trust.publish(estate.party("owner"), signed).root.keys


def test_signing_shows_what_changes(estate):
    keys.rotate(estate.party("host"))
    before = trust.in_force(estate.party("owner"))[0]
    after = trust_changes.rotate(estate.party("host"), trust_changes.begin(estate.party("host")), "host").root
    assert f"+ Operator is responsible for {estate.party('host').key.id}" in trust.differences(before, after)
    assert not [line for line in trust.differences(before, after) if "host" not in line]


def test_a_trust_root_is_signed_without_the_log(estate):
    draft, signed = estate.folder / "next.json", estate.folder / "next.dsse"
    trust_changes.Draft(trust_changes.begin(estate.party("owner"))).write(draft)
    trust.note_predecessor(estate.party("owner"), draft)
    estate.network.away = True
    for name in ("owner", "approver-b"):
        trust.sign(estate.party(name), draft, out=signed)
    estate.network.away = False
    assert trust.publish(estate.party("owner"), signed).root.version == 2


def test_a_running_hub_signs_with_the_key_that_the_trust_root_lists(estate):
    host = estate.party("host")
    old, view = host.key, host.follower()
    signer = FollowingKey(host, view)
    estate.replace_key("host", lost=False)
    assert signer.id == old.id
    view.update()
    assert (signer.id, signer.sign(b"x")) == (host.key.id, host.key.sign(b"x")) != (old.id, old.sign(b"x"))


def test_the_page_of_a_dossier_points_to_its_evidence(estate, tmp_path):
    for name in ("dossier.html", "dossier.json"):
        (tmp_path / name).write_text("")
    with pytest.raises(InputError, match=r"mythos verify .*dossier\.json"):
        typed(estate, "verify", str(tmp_path / "dossier.html"))
