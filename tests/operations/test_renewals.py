"""Which grant follows another: by `mythos up`, by `--replaces`, and by a model's name."""

import json
import shutil
from dataclasses import replace

import pytest
from tests.custody.parties import FACTS, stage
from tests.estate import Notes, grant_request

from mythos.custody import read_request, request_digest
from mythos.errors import GrantError, InputError
from mythos.evidence.predicates import Determination, Leg, Release
from mythos.home import names
from mythos.operations import grants, inbox
from mythos.operations.grants import lifecycle, request_defaults
from mythos.operations.pod.model import valid_grants
from mythos.operations.regimes import law_packs
from mythos.operations.up import grant as steps
from mythos.operations.up.journal import Journal, sealed_folder
from mythos.operations.up.law import LegalFacts
from mythos.units import Digest

DAY = 86_400


@pytest.fixture(scope="module")
def first(tmp_path_factory):
    """An estate whose owner also has the approvers' keys, after the first start of `mythos up`."""
    facts = tmp_path_factory.mktemp("facts") / "facts.yaml"
    facts.write_text(json.dumps({"facts": FACTS, "route": "US:JP:weights"}))

    with stage() as staged, pytest.MonkeyPatch.context() as patch:
        patch.setattr(lifecycle, "post", lambda *_: None)
        estate = staged.estate()
        home = estate.party("owner").home
        for name in ("approver-a", "approver-b"):
            shutil.copytree(estate.party(name).home.path / name, home.path / name)
        shutil.copytree(estate.folder / "sealed", sealed_folder(home, str(estate.weights)))

        manager = manager_of(estate, facts)
        manager.journal.keep("serving", {"name": "model", "weights": str(estate.weights)})
        law = manager.determine(asked=False)
        manager.first_terms = {"opens": 5}
        held = manager.obtain(law, asked=False)
        yield staged, staged.set_aside(), facts, law, held


def manager_of(estate, facts):
    owner = estate.party("owner")
    journal = Journal.of(owner.home, Notes())
    return steps.GrantManager(journal, str(estate.weights), owner.follower(), LegalFacts(facts))


@pytest.fixture
def estate(first):
    staged, model, facts, law, held = first
    copy = staged.copy_of(model)
    copy.held, copy.manager = held, manager_of(copy, facts)
    copy.start_up = lambda asked=False: copy.manager.obtain(law, asked=asked)
    return copy


@pytest.mark.parametrize(("left", "is_announced"), [(7 * DAY + 1, False), (7 * DAY, True), (3601, True)])
def test_a_grant_is_kept_until_its_last_hour_and_its_end_announced_for_a_week(estate, left, is_announced):
    estate.now = estate.held.until.plus(-left)

    assert estate.start_up().leaf == estate.held.leaf
    assert estate.manager.renew_if_due().endswith(steps.WILL_RENEW) == is_announced


def test_in_the_last_hour_the_hub_gets_a_successor_with_the_same_limits(estate, monkeypatch):
    taken = []
    monkeypatch.setattr(steps, "take", lambda _, grant: taken.append(grant))
    estate.start_up()
    estate.now = estate.held.until.plus(-3600)

    assert estate.manager.renew_if_due() == ""
    renewed = estate.start_up()
    assert taken == [renewed.leaf]
    assert (renewed.request.replaces, renewed.request.max_opens) == (estate.held.leaf, 5)
    assert renewed.until == estate.now.plus(30 * DAY)


def test_a_changed_egress_setting_is_applied_once(estate):
    (estate.manager.journal.home.path / "mythos.toml").write_text("egress = 1000")

    renewed = estate.start_up()
    assert (renewed.request.egress_bytes_per_day, renewed.request.replaces) == (1000, estate.held.leaf)
    assert estate.start_up().leaf == renewed.leaf


def test_after_a_revocation_only_a_person_gets_a_grant_even_without_the_journal(estate):
    estate.revoke("owner", estate.held.leaf)
    for _ in range(2):
        with pytest.raises(GrantError, match="was revoked"):
            estate.start_up()
        estate.manager.journal.notes.pop(f"grant {estate.weights}", None)

    estate.now = estate.now.plus(1)
    assert estate.start_up(asked=True).request.max_opens == 5


def test_a_successor_that_was_issued_by_hand_is_followed_and_not_renewed(estate):
    by_hand = estate.grant(replaces=str(estate.held.leaf))
    assert estate.start_up().leaf == by_hand

    estate.now = estate.now.plus(DAY)
    with pytest.raises(GrantError, match="by hand") as raised:
        estate.start_up()
    assert raised.value.code == "expired"


def test_a_name_means_the_one_valid_grant_but_with_a_folder_the_newest(estate):
    older, newer = estate.held.leaf, estate.grant()
    record, sealed = estate.manager.view.update(), estate.folder / "sealed"

    def meant(**how):
        return names.grant("model", lambda: record, **how)

    with pytest.raises(InputError, match="several"):
        meant()
    assert meant(to_revoke=True) == newer

    estate.now = estate.now.plus(2 * DAY)
    assert (meant(), meant(sealed=sealed)) == (older, newer)
    assert meant(waiting=[(estate.weights, "model")]) == older
    assert valid_grants(record, "host", estate.now) == {older: estate.held.request.manifest}

    estate.now = estate.now.plus(30 * DAY)
    assert meant() == newer
    for hub, code in (("host", "expired"), ("other", "no_grant")):
        with pytest.raises(GrantError) as raised:
            valid_grants(record, hub, estate.now)
        assert raised.value.code == code


def test_a_replacement_needs_only_the_models_name(estate):
    terms = request_defaults.complete(estate.party("owner"), {"replaces": "model", "lease": 60})

    assert (terms.weights, terms.hub, terms.replaces) == (str(estate.weights), "host", str(estate.held.leaf))
    assert (terms.opens, terms.lease) == (5, 60)


def test_a_successor_adds_restrictions_and_loses_only_what_is_reset():
    old = grant_request(
        version=3, withheld=("logprobs",), required_organisations=("Ministry",), tenant_uses={"a": "civil"},
        hardware=("tokyo",), head_seconds=60, replicas=2, parent_tokens_per_day=9, override="A: once",
        retention_days=4, end_use="civil", approvers_revoke=False,
    )  # fmt: skip
    named = {"weights": "w", "name": "m", "hub": "host", "determination": 1}
    added = {"withhold": ("reasoning",), "tenant_uses": {"b": "defence"}, "software_only": True}

    kept = grants.successor_terms(old, named)
    assert kept == grants.Terms(
        **named, withhold=("logprobs",), required=("Ministry",), tenant_uses={"a": "civil"}, hardware=("tokyo",),
        head_age=60, replicas=2, parent_tokens=9, retention=4, end_use="civil", revoked_by="owner", days=1,
        lease=3600, opens=3,
    )  # fmt: skip
    assert grants.successor_terms(old, named | added, reset={"required", "opens"}) == replace(
        kept, withhold=("logprobs", "reasoning"), tenant_uses={"a": "civil", "b": "defence"}, hardware=(),
        software_only=True, required=(), opens=1000,
    )  # fmt: skip


def test_a_first_request_finds_its_model_and_the_only_hub_but_needs_facts(estate):
    owner = estate.party("owner")
    typed = {"sealed": estate.folder / "sealed"}

    terms = request_defaults.complete(owner, typed | {"determination": estate.law})

    assert (terms.weights, terms.name, terms.hub) == (str(estate.weights), "model", "host")
    with pytest.raises(InputError, match="not stated"):
        request_defaults.complete(owner, typed)
    with pytest.raises(InputError, match="grant to replace"):
        request_defaults.complete(owner, {"replaces": "sha256:" + "1" * 64})


def test_a_request_has_one_file_for_its_weights_hub_and_purpose(estate):
    terms = grants.Terms(weights="w", name="model", hub="host", determination=1)
    changes = [{}, {"days": 2}, {"weights": "v"}, {"hub": "osaka"}, {"purpose": "audit"}]

    files = [request_defaults.file_for(estate.party("owner"), replace(terms, **change)) for change in changes]

    assert files[0] == files[1]
    assert len(set(files)) == 4


def test_a_models_name_means_its_waiting_request_before_its_grant(estate):
    def named(target):
        return read_request(
            inbox.request_file(estate.party("owner"), str(target), or_granted=True).read_bytes()
        )

    granted = estate.held.request
    assert named("model") == named(request_digest(granted)) == granted

    waiting = read_request(estate.request().read_bytes())
    assert (named("model"), named(estate.held.leaf)) == (waiting, granted)


def test_a_request_with_too_few_approvals_is_not_issued(estate):
    with pytest.raises(GrantError, match="missing approvers have run: mythos grant approve"):
        estate.issue(estate.request())


def test_an_approver_that_refuses_its_share_does_not_keep_the_other_from_getting_one(estate, monkeypatch):
    asked = []

    def post(address, *_):
        asked.append(address)
        if len(asked) == 1:
            raise GrantError("no")

    monkeypatch.setattr(lifecycle, "post", post)
    file = inbox.request_file(estate.party("owner"), "model", or_granted=True)

    with pytest.raises(GrantError) as raised:
        estate.issue(file)
    assert sorted(asked) == ["approver-a", "approver-b"]
    assert f"--release {asked[0]}=ADDRESS" in raised.value.advice


def test_new_law_is_checked_against_a_grants_facts_and_route_until_it_ends(estate):
    owner = estate.party("owner")
    record = owner.follower().update()

    [case] = law_packs._live_grants(owner.home, record, estate.now)

    assert [(leg.from_, leg.to, leg.act) for leg in case.legs] == [("US", "JP", "weights")]
    assert (case.facts["recipient_hq"], case.until) == ("JP", estate.held.until.datetime.date())
    assert list(law_packs._live_grants(owner.home, record, estate.held.until.plus(1))) == []


def test_only_a_request_on_the_same_terms_is_a_renewal(estate):
    old = estate.held.request
    named = {"weights": "model", "name": "model", "hub": "host", "determination": str(old.determination)}
    terms = grants.successor_terms(old, named | {"replaces": str(estate.held.leaf)})

    _, law = estate.manager.view.update().act(old.determination, Determination)
    other_route = estate.log(replace(law, legs=(Leg("US", "SG", "transfer"),)), "owner")
    record = estate.manager.view.update()

    assert grants.renewed_on(terms, record) == estate.held.leaf
    for change in (
        {"days": 31},
        {"egress": 1},
        {"organisations": 3},
        {"purpose": "adapt"},
        {"hub": "owner"},
        {"determination": other_route.index},
    ):
        assert grants.renewed_on(replace(terms, **change), record) is None, change


def test_a_grant_whose_starts_are_used_up_names_the_way_on(estate):
    for number in range(1, estate.held.request.max_opens + 1):
        estate.start_up()
        request = Digest.of(bytes(number))
        estate.log(
            Release(estate.held.leaf, request, "host", number, estate.now.plus(60), estate.now), "approver-a"
        )

    with pytest.raises(GrantError, match=r"all are used.*--new-grant"):
        estate.start_up()
