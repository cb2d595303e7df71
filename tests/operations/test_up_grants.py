"""When `mythos up` approves a grant by itself, and when a person has to ask. The log and its acts are real."""

import json
import os
import re
import shutil
import time
import zlib
from contextlib import ExitStack, contextmanager
from dataclasses import replace

import pytest
from click.testing import CliRunner
from tests.custody.test_recipe import RECIPE
from tests.estate import Notes, settled
from tests.regimes.test_silence import as_released_before_0_6_0
from tests.watch.models import write_model

from mythos._base.files import lock
from mythos.cli import cli
from mythos.cli.status import _grant_rows, _rows
from mythos.errors import GrantError, InputError, MythosError, NetworkError
from mythos.evidence.publish import Publisher
from mythos.home.hubs import record_start
from mythos.home.layout import Home
from mythos.home.party import Party
from mythos.home.settings import HomeSettings
from mythos.hub.backends.renewal import renewal_of
from mythos.hub.backends.sealed import MOVED
from mythos.hub.backends.versions import VERSION
from mythos.hub.storage.store import open_store
from mythos.operations.status import duties, status
from mythos.operations.status.report import Status
from mythos.operations.up import grant as steps
from mythos.operations.up import run
from mythos.operations.up.journal import Journal, sealed_folder
from mythos.operations.up.law import TRIAL, LegalFacts, determine
from mythos.operations.up.model import preset_file, register_model, show_compute
from mythos.operations.up.monitor import Monitor
from mythos.operations.up.parties import hub_country, prepare
from mythos.operations.up.run import settle_country
from mythos.units import Digest, Instant

SHIPPED = LegalFacts(preset_file("smollm2"))
OVERRIDE = "Legal department: Canada needs no permit for this"


def take(journal, grant):
    """Record a switch as a running hub does."""
    with open_store(journal.home.party("host"), exclusive=False) as store:
        moved = json.loads(store.fact(MOVED) or b"{}") | {journal.notes["in use"]: str(grant)}
        store.set_fact(MOVED, json.dumps(moved).encode())
    journal.notes["in use"] = str(grant)


@contextmanager
def running_home():
    """Yield a home's journal and a view of its log. It has no hub, and no release service gets shares."""
    with settled() as log, Party(log.home, "owner") as owner, pytest.MonkeyPatch.context() as patch:
        patch.setattr("mythos.operations.grants.lifecycle.post", lambda *_: None)
        patch.setattr(steps, "take", take)
        log.client.wait(1)  # as `up` waits for its trust root
        yield Journal.of(log.home, Notes()), owner.follower()


def sealed(journal, view, file, facts=SHIPPED):
    """Register and seal a model whose weights depend on the name of its file."""
    weights = register_model(journal, str(write_model(file, seed=zlib.crc32(file.name.encode()))))
    steps.seal(journal, weights)
    return steps.GrantManager(journal, weights, view, facts)


def obtain(grants, **why):
    held = grants.obtain(determine(grants.journal, grants.facts), **{"asked": False} | why)
    grants.journal.notes["in use"] = str(held.leaf)
    return held


@pytest.fixture
def grants(tmp_path):
    """A new home that serves under a grant on the default terms, which a person asked for."""
    with running_home() as (journal, view):
        manager = sealed(journal, view, tmp_path / "m.gguf")
        obtain(manager, asked=True)
        journal.progress.read()
        yield manager


def settings(grants, text):
    (grants.journal.home.path / "mythos.toml").write_text(text)


def typed(grants, *argv):
    done = CliRunner().invoke(cli, [*argv, "--home", str(grants.journal.home.path), "--json"])
    assert done.exit_code == 0, done.exception
    return json.loads(done.stdout)


def noted(grants):
    return grants.journal.notes[f"grant {grants.weights}"]


def ends_in(grants, seconds):
    noted(grants)["notAfter"] = str(Instant.now().plus(seconds))


def revoke(grants, grant):
    typed(grants, "grant", "revoke", grant, "--reason", "an order")


def by_hand(grants, *terms):
    journal, request = grants.journal, str(grants.journal.home.path / "request.json")
    subject = ("--weights", grants.weights, "--name", journal.notes["serving"]["name"], "--hub", "host")
    law = ("--determination", str(journal.notes["determination"]["index"]))
    folder = ("--sealed", str(sealed_folder(journal.home, grants.weights)))
    typed(grants, "grant", "request", *subject, *law, *folder, *terms, "--new", "--out", request)
    for approver in ("approver-a", "approver-b"):
        typed(grants, "grant", "approve", request, "--as", approver, "--yes")
    return typed(grants, "grant", "issue", request)["grant"]


def issued(grants):
    return len(grants._logged(grants.view.update()))


def test_no_step_outruns_the_witnesses(tmp_path, monkeypatch):
    cosigned = Publisher.cosigned

    def late(*args):
        time.sleep(0.4)
        cosigned(*args)

    monkeypatch.setattr(Publisher, "cosigned", late)
    with running_home() as (journal, view):
        obtain(grants := sealed(journal, view, tmp_path / "m.gguf"), asked=True)
        assert issued(grants) == 1


def test_the_end_is_announced_and_the_next_grant_is_taken_in_the_last_hour(grants):
    first = noted(grants)["grant"]
    assert grants.renew_if_due() == ""
    ends_in(grants, 6 * 86_400)
    assert "the grant ends at" in grants.renew_if_due()
    ends_in(grants, 3000)
    assert grants.renew_if_due() == ""
    assert first != noted(grants)["grant"] == grants.journal.notes["in use"]
    assert str(renewal_of(Digest.parse(first), grants.view.update())) == noted(grants)["grant"]


def test_a_renewal_whose_shares_did_not_arrive_is_finished(grants, monkeypatch):
    def unreachable(*_):
        raise NetworkError("the release service does not answer")

    before = issued(grants)
    ends_in(grants, 3000)
    monkeypatch.setattr("mythos.operations.grants.lifecycle.post", unreachable)
    with pytest.raises(MythosError, match="does not answer"):
        grants.renew_if_due()

    deposits = []
    monkeypatch.setattr("mythos.operations.grants.lifecycle.post", lambda *deposit: deposits.append(deposit))
    assert grants.renew_if_due() == ""
    assert len(deposits) == 2
    assert issued(grants) == before + 1
    assert noted(grants)["grant"] == grants.journal.notes["in use"]


@pytest.mark.parametrize("left", [20 * 86_400, 3000, -86_400, None])
def test_after_a_revocation_only_a_person_asks_again(grants, left):
    revoke(grants, noted(grants)["grant"])
    before, attempts = issued(grants), [lambda: obtain(grants)]
    if left is None:
        del grants.journal.notes[f"grant {grants.weights}"]
        shutil.rmtree(grants.journal.home.path / "owner" / "requests")
    else:
        ends_in(grants, left)
        attempts.append(lambda: grants.renew_if_due())
    for attempt in attempts:
        with pytest.raises(GrantError, match=r"revoked: an order.*--new-grant"):
            attempt()
    assert issued(grants) == before


def test_revoking_a_grant_in_its_last_hour_ends_its_successor_too(grants):
    first = noted(grants)["grant"]
    ends_in(grants, 3000)
    grants.renew_if_due()
    revoke(grants, first)
    assert typed(grants, "grant", "show", noted(grants)["grant"])["state"] == "revoked"
    monitor = Monitor(grants.journal, grants)
    for _ in range(2):
        monitor._grant()
    assert grants.journal.progress.read().count("--new-grant") == 1


def test_a_revocation_that_comes_during_the_renewal_is_not_overruled(grants, monkeypatch):
    before, first = issued(grants), noted(grants)["grant"]
    ends_in(grants, 3000)

    # The renewal begins by printing the step that applies the law.
    monkeypatch.setattr(Notes, "step", lambda *_: revoke(grants, first))
    with pytest.raises(GrantError, match="revoked"):
        grants.renew_if_due()
    assert issued(grants) == before


def test_a_grant_issued_by_hand_is_followed_and_never_widened(grants, monkeypatch):
    narrow = by_hand(grants, "--days", "2", "--opens", "5", "--replaces", noted(grants)["grant"])
    grants.renew_if_due()
    assert grants.journal.notes["in use"] == narrow
    assert str(obtain(grants).leaf) == narrow
    monkeypatch.setattr(steps, "SOON", 3 * 86_400)
    assert "with terms that differ" in grants.renew_if_due()
    grants.journal.keep("address", {"port": 1})
    found = status(grants.journal.home)
    assert (found.grant["digest"], found.grant["opensLeft"], found.hub["state"]) == (narrow, 5, "stopped")
    assert any(f"the grant ends at {found.grant['until']}, in 2 days" in line for line in found.warnings)


def test_status_warns_of_a_grants_end_only_if_up_will_not_renew_it(tmp_path, monkeypatch):
    monkeypatch.setattr(duties, "GRANT_NOTICE", 40 * 86_400)
    monkeypatch.setattr(steps, "GRANT_NOTICE", 40 * 86_400)

    with running_home() as (journal, view):
        obtain(sealed(journal, view, tmp_path / "left-over.gguf"))
        grants = sealed(journal, view, tmp_path / "served.gguf")
        record_start(journal.home.party("host"), grant=str(obtain(grants, chosen=True).leaf))

        def ends():
            Monitor(journal, grants)._grant()
            return [warning for warning in status(journal.home).warnings if " ends at " in warning]

        [stopped] = ends()
        assert "until you start `mythos up` again" in stopped

        with open(lock(journal.home.path / "up.lock")):
            assert ends() == []

            by_hand(grants, "--opens", "500", "--replaces", noted(grants)["grant"])
            record_start(journal.home.party("host"), grant=str(grants._current_grant().leaf))
            [not_renewed] = ends()
            assert "will not be renewed, because it was issued by hand" in not_renewed
            assert "--new-grant" in not_renewed


def test_a_revocation_is_not_evaded_by_falling_back_to_another_model(grants):
    revoke(grants, noted(grants)["grant"])
    with pytest.raises(GrantError, match="--new-grant"):
        steps.GrantManager(grants.journal, f"sha256:{'0' * 64}", grants.view, SHIPPED).obtain(
            None, asked=False
        )


def test_no_new_grant_loses_a_limit_of_the_one_before(tmp_path):
    with running_home() as (journal, view):
        first = sealed(journal, view, tmp_path / "first.gguf")
        plain = obtain(first)
        limits = ("--withhold", "reasoning", "--parent-tokens", "500", "--egress", "777", "--lease", "600")
        by_hand(first, *limits, "--replaces", str(plain.leaf))
        successors = [obtain(sealed(journal, view, tmp_path / "next.gguf"), chosen=True)]
        following = sealed(journal, view, tmp_path / "next.gguf")
        ends_in(following, 3000)
        successors.append(obtain(following))
        revoke(following, str(successors[-1].leaf))
        successors.append(obtain(following, asked=True))
        assert len({held.leaf for held in successors}) == 3
        for request in (held.request for held in successors):
            kept = request.withheld, request.parent_tokens_per_day, request.egress_bytes_per_day
            assert (*kept, request.lease_seconds) == (("reasoning",), 500, 777, 600)
        assert "it withholds reasoning" in journal.progress.read()

        by_hand(following, "--withhold", "logprobs", "--replaces", str(successors[-1].leaf))
        returned = obtain(sealed(journal, view, tmp_path / "first.gguf"), chosen=True).request
        assert (returned.model, returned.withheld) == ("first", ("logprobs", "reasoning"))


def test_the_egress_setting_takes_effect_once_and_is_stated_in_tokens(grants):
    before = issued(grants)
    settings(grants, "egress = 266_000_000_000")
    grants.renew_if_due()
    assert obtain(grants).request.egress_bytes_per_day == 266_000_000_000
    assert issued(grants) == before + 1
    assert "266.0 GB a day, about 1,000,000,000 streamed tokens" in grants.journal.progress.read()
    settings(grants, "")
    assert obtain(grants).request.egress_bytes_per_day == 1 << 30


def facts_for(folder, route, **changes):
    facts = {"model_name": "m", "weights": "closed", "subject_to_ear": False, "us_developer": False}
    facts |= {"ops": 10**15, "flop": 10**15, "end_use": "civil", "data_jp_personal": False}
    facts |= {
        "recipient_hq": "JP",
        "controlled_from": "JP",
        "recipient_listed": False,
        "listed_owner_share": 0,
    }
    facts |= {"data_us_personal": False, "fefta_listed": False}
    (folder / "facts.yaml").write_text(json.dumps({"route": route, "facts": facts | changes}))
    return LegalFacts(folder / "facts.yaml")


def test_a_route_that_needs_review_is_announced_and_then_overridden_by_the_setting(grants, tmp_path):
    grants.facts = facts_for(tmp_path, "CA:JP:weights")
    obtain(grants)
    assert re.search(r"will not be renewed: .*override = .*mythos.toml", grants.journal.progress.read())
    with pytest.raises(GrantError, match=r"override = .*mythos.toml"):
        obtain(grants, asked=True)
    settings(grants, f'override = "{OVERRIDE}"')
    assert obtain(grants, asked=True).request.override == OVERRIDE
    assert "will not be renewed" not in grants.journal.progress.read()
    first = noted(grants)["grant"]
    ends_in(grants, 3000)
    grants.renew_if_due()
    assert noted(grants)["grant"] != first

    grants.facts = facts_for(tmp_path, "CA:JP:weights", recipient_listed=True)
    ends_in(grants, 3000)
    with pytest.raises(GrantError, match="the override was written before these findings"):
        grants.renew_if_due()


@pytest.mark.parametrize("renews_at_start", [False, True])
def test_a_renewal_is_excused_what_an_earlier_release_did_not_ask(grants, tmp_path, renews_at_start):
    facts = facts_for(tmp_path, "US:JP:weights", end_use=None)

    # Earlier releases logged a null among the facts. Today only an excused case does.
    grants.facts = LegalFacts(facts.file, excused=frozenset({"end_use"}))
    with as_released_before_0_6_0():
        first = obtain(grants, asked=True).leaf

    grants.facts = facts
    assert obtain(grants).leaf == first
    assert "will not be renewed" not in grants.journal.progress.read()

    ends_in(grants, 3000)
    obtain(grants) if renews_at_start else grants.renew_if_due()
    assert noted(grants)["grant"] != str(first)
    assert "is excused facts that a new grant needs: end_use" in grants.journal.progress.read()

    with pytest.raises(GrantError, match="facts are missing: end_use"):
        obtain(grants, asked=True)


@pytest.mark.parametrize("route", ["US:IR:weights", None])
def test_neither_the_setting_nor_a_trial_gets_past_an_embargo(grants, tmp_path, route):
    settings(grants, f'override = "{OVERRIDE}"')
    grants.facts = facts_for(tmp_path, route, subject_to_ear=True) if route else LegalFacts(None, "IR")
    before = issued(grants)
    with pytest.raises(GrantError, match="embargo" if route else "gets no trial"):
        obtain(grants, asked=True)
    assert issued(grants) == before


@pytest.mark.parametrize("country", [None, "DE"])
def test_a_trial_needs_no_facts_says_so_and_ends_when_they_are_stated(tmp_path, country):
    with running_home() as (journal, view):
        grants = sealed(journal, view, tmp_path / "m.gguf", LegalFacts(None, country))
        assert obtain(grants).request.override == TRIAL
        said = journal.progress.read()
        assert "no legal facts were stated" in said
        show_compute(journal, "m.gguf", grants.facts)
        assert "Unknown, which is not zero" in journal.progress.read()
        grants.facts = SHIPPED
        assert obtain(grants).request.override is None


def test_corrected_facts_are_determined_again(grants, tmp_path):
    indices = []
    for use in ("civil", "civil", "military"):
        determine(grants.journal, facts_for(tmp_path, "JP:JP:weights", end_use=use))
        indices.append(grants.journal.notes["determination"]["index"])
    assert indices[0] == indices[1] != indices[2]


@pytest.mark.slow
def test_the_hub_is_where_the_route_leads_and_after_a_grant_only_region_moves_it(tmp_path):
    journal = Journal.of(Home(tmp_path / "home"), Notes())
    with Party(journal.home, "owner") as owner, ExitStack() as stack:
        stack.callback(shutil.rmtree, journal.home.runtime)
        stack.callback(journal.supervisor.stop)
        prepare(journal, tmp_path / "replica")
        grants = sealed(journal, owner.follower(), tmp_path / "m.gguf")

        def settle(**given):
            country = settle_country(journal, HomeSettings(**given), grants.view.update())
            assert country == hub_country(journal)
            return country

        assert settle(model="own.gguf") is None
        assert settle(model="smollm2") == "JP"
        assert obtain(grants).request.hub.country == "JP"
        with pytest.raises(GrantError, match="--region"):
            settle(model="own.gguf", region="KP")
        assert settle(model="own.gguf") == "JP"
        grants.facts = facts_for(tmp_path, "JP:DE:weights")
        with pytest.raises(InputError, match=r"this hub is in JP.*--region DE"):
            settle(facts=grants.facts.file)
        assert settle(facts=grants.facts.file, region="DE") == "DE"
        settings(grants, f'override = "{OVERRIDE}"')
        assert obtain(grants).request.hub.country == "DE"


def test_a_restart_does_not_return_to_a_model_that_was_replaced(tmp_path):
    with running_home() as (journal, view):
        old, new = (
            obtain(grants := sealed(journal, view, tmp_path / name), chosen=True) for name in ("a", "b")
        )
        folder, record = journal.home.party("host"), grants.view.update()
        record_start(folder, grant=str(old.leaf))
        run._refuse_return_to_old_model(journal, record, str(old.request.weights))
        with open_store(folder, exclusive=False) as store:
            version = {"replaces": str(old.leaf), "grant": str(new.leaf), "sealed": "sealed"}
            store.set_fact(VERSION, json.dumps(version).encode())
        run._refuse_return_to_old_model(journal, record, str(new.request.weights))
        with pytest.raises(InputError, match=r"last served b.*--model"):
            run._refuse_return_to_old_model(journal, record, str(old.request.weights))

        held = lock(journal.home.path / "up.lock")
        argv = ["grant", "take", "b", "--sealed", str(tmp_path), "--home", str(journal.home.path)]
        assert "mythos up --home" in str(CliRunner().invoke(cli, argv).exception)
        os.close(held)


def test_status_does_not_present_a_forwarding_hub_as_protected():
    found = Status("home", ["hub"], {"freeBytes": 1, "totalBytes": 1}, model={"name": "m", "weights": None})
    assert dict(_rows(found))["weights"].startswith("not sealed")


def test_status_says_who_can_read_the_weights(grants):
    grants.journal.keep("address", {"port": 1})
    shown = CliRunner().invoke(cli, ["status", "--home", str(grants.journal.home.path)]).stdout
    assert re.search(r"^weights .*the host's administrator can read the weights$", shown, re.MULTILINE)
    assert "about 4,000,000 streamed tokens" in shown
    attested = dict(_grant_rows(status(grants.journal.home).grant | {"hardware": ["tokyo-snp"]}, None))
    assert "attest that it is tokyo-snp" in attested["weights"]


def test_a_new_grant_names_the_options_that_its_recipe_loses():
    tuned = replace(RECIPE, command=(*RECIPE.command, "--reasoning-parser", "qwen3"))
    assert "--reasoning-parser qwen3." in steps._recipe_loss(tuned, RECIPE)
    assert steps._recipe_loss(RECIPE, tuned) == ""


def test_a_file_that_was_corrected_is_registered_anew(tmp_path):
    with running_home() as (journal, _):
        file = write_model(tmp_path / "m.gguf", seed=1)
        first = register_model(journal, str(file))
        assert register_model(journal, str(file)) == first
        assert register_model(journal, str(write_model(file, seed=2))) != first


def test_a_step_that_stops_the_run_has_no_tick_unless_a_grant_is_in_force(grants, tmp_path, monkeypatch):
    failed = []
    monkeypatch.setattr(grants.journal.progress, "failed", failed.append)
    grants.facts = facts_for(tmp_path, "US:IR:weights", subject_to_ear=True)

    with pytest.raises(GrantError, match="embargo"):
        grants.determine(asked=True)
    assert "Barred" in failed[0]
    assert "Barred" not in grants.journal.progress.read()

    assert grants.determine(asked=False).barred
