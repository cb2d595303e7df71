"""Leaving a fact out never opens a gate that one of its values would close."""

import json
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from mythos.errors import GrantError
from mythos.evidence.predicates import Determination
from mythos.evidence.statement import Subject
from mythos.operations import grants, inbox, regimes
from mythos.operations.grants import request_defaults
from mythos.operations.regimes import LegalCase, missing_facts
from mythos.regimes import bars, shipped
from mythos.regimes.cases import questions
from mythos.regimes.deployment import determine_case, route_of
from mythos.regimes.determine import read_route
from mythos.regimes.pack import load
from mythos.regimes.verdict import Verdict

from .test_deployment import ABOUT_A_PARTY, DAY, MODEL, known, screened

COMPLETE = MODEL | screened("JP")
CASES = sorted((Path(__file__).parent / "cases").glob("*.yaml"))


def is_stopped(route, facts, on=DAY):
    return bool(bars(determine_case(read_route(route, facts.get("transfer")), facts, on, shipped())))


def without(facts, name):
    return {key: value for key, value in facts.items() if key != name}


def asked_of_every_deal(route, facts):
    """Whoever names a customer's ultimate parent has answered whether it refuses to name its owners."""
    names = shipped().expected | {"origin", "dest", "transfer", "recipient_hq_d5"}
    legs = route_of(read_route(route, facts.get("transfer")), facts)
    is_recipient_a_customer = {leg.act for leg in legs} == {"api"}
    if is_recipient_a_customer and "recipient_hq" in facts:
        names -= {"owner_refused"}
    return sorted(names & facts.keys())


def test_an_operators_parent_says_nothing_about_the_owners_of_its_customers():
    large_site = without(COMPLETE, "owner_refused") | {"site_tpp": "40000000", "serves_d5": False}
    assert is_stopped("US:JP:weights", large_site | {"owner_refused": True})
    assert is_stopped("US:JP:weights", large_site)

    assert not is_stopped("US:JP:weights", large_site | {"owner_refused": False})
    assert not is_stopped("US:JP:weights", large_site | {"site_tpp": "12000000"})


@pytest.mark.parametrize("route", ["US:CN:weights", "US:JP:weights", "JP:JP:api", "JP:JP:none"])
def test_a_file_that_describes_only_the_model_is_stopped(route):
    assert is_stopped(route, {})
    assert is_stopped(route, MODEL)


@pytest.mark.parametrize("fact", ["recipient_hq", "controlled_from", "recipient_listed", "end_use"])
def test_a_fact_that_is_null_or_misspelt_is_left_out(fact):
    assert not is_stopped("US:JP:weights", COMPLETE)
    assert is_stopped("US:JP:weights", COMPLETE | {fact: None})
    assert is_stopped("US:JP:weights", without(COMPLETE, fact) | {fact[1:]: COMPLETE[fact]})


def test_an_alarming_party_is_not_let_through_by_silence():
    route = "US:JP:weights,JP:JP:api"
    facts = COMPLETE | {"serves_d5": False}
    assert not is_stopped(route, facts | {"customers": [{"country": "JP", **screened("JP")}]})
    assert is_stopped(route, facts)

    for change in ABOUT_A_PARTY:
        party = known(screened("JP") | change)
        # A party that is said to be on no list is not on METI's, and the route does not touch Ukraine.
        for name in change.keys() - {"foreign_user_list", "occupied_region"}:
            silent = without(party, name)
            if name in party:
                assert is_stopped("US:JP:weights", MODEL | silent), (change, name)
                assert is_stopped(route, facts | {"customers": [{"country": "JP", **silent}]}), (change, name)


@pytest.mark.parametrize(
    "path",
    [pytest.param(path, id=path.stem) for path in CASES],
)
def test_every_stopped_case_stays_stopped_with_each_fact_deleted(path):
    for question in questions(load(path), path.name):
        facts = known(question.facts)
        names = asked_of_every_deal(question.route, facts)
        if not names or not is_stopped(question.route, facts, question.on):
            continue

        for name in names:
            assert is_stopped(question.route, without(facts, name), question.on), (question.case, name)


@contextmanager
def as_released_before_0_6_0():
    """Let unanswered questions pass, as those releases did."""
    determine = LegalCase.determine
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LegalCase, "determine", lambda *given: replace(determine(*given), unanswered=()))
        patch.setattr(missing_facts, "check_stated", lambda *_: None)
        yield


def request(estate, folder, facts=None, **typed):
    """Do what `mythos grant request` does, and return the file of the request."""
    path = None
    if facts is not None:
        path = folder / "facts.json"
        path.write_text(json.dumps({"route": "US:JP:weights", "facts": facts}))
    if "replaces" not in typed:
        typed |= {"sealed": estate.folder / "sealed", "hub": "host"}

    estate.now = estate.now.plus(1)
    file = folder / "request.json"
    with estate.at("owner") as owner:
        grants.request(owner, request_defaults.complete(owner, typed, facts=path), file, new=True)
        inbox.send_request(owner, file)
    return file


def grant(estate, file):
    for approver in ("approver-a", "approver-b"):
        estate.approve(approver, file)
    return str(estate.issue(file))


def last_determination(estate):
    return estate.party("owner").follower(own=False).update().all(Determination)[-1]


INCOMPLETE = without(COMPLETE, "end_use") | {"model_name": "of an earlier release"}


@pytest.fixture
def earlier(estate, tmp_path):
    """A grant that an earlier release made without the end use."""
    with as_released_before_0_6_0():
        granted = grant(estate, request(estate, tmp_path, INCOMPLETE | {"made_note": "earlier"}))
    estate.now = estate.now.plus(86_400)
    estate.warnings.clear()
    return granted


def test_a_new_grant_needs_the_fact_or_an_override_that_is_not_passed_on(estate, tmp_path):
    with pytest.raises(GrantError, match="facts are missing: end_use"):
        request(estate, tmp_path, INCOMPLETE)

    overridden = grant(estate, request(estate, tmp_path, INCOMPLETE, override="Ann: we know the operator"))
    with pytest.raises(GrantError, match="facts are missing: end_use"):
        request(estate, tmp_path, replaces=overridden)


def test_each_renewal_is_excused_with_a_warning(estate, tmp_path, earlier):
    for _ in range(2):
        estate.warnings.clear()
        earlier = grant(estate, request(estate, tmp_path, replaces=earlier))
        assert "this renewal is excused facts that a new grant needs: end_use" in " ".join(estate.warnings)
        assert Verdict.of(last_determination(estate)[1]).kind == "needs_fact"


@pytest.mark.parametrize(
    "change", [{"days": 31}, {"egress": 1 << 40}, {"withhold": ("logprobs",)}, {"facts": INCOMPLETE}]
)
def test_other_terms_or_facts_are_not_excused(estate, tmp_path, earlier, change):
    with pytest.raises(GrantError, match="facts are missing: end_use"):
        request(estate, tmp_path, replaces=earlier, **change)


def test_a_renewal_from_a_file_with_nulls_keeps_the_facts_that_were_logged(estate, tmp_path):
    facts = INCOMPLETE | {"end_use": None}
    owner = estate.party("owner")
    case = LegalCase(facts, read_route("US:JP:weights"), excused=frozenset({"end_use"}))
    body = regimes.answer(case, estate.now.datetime.date(), shipped())
    index = regimes.append(owner, case, body, Subject("model", estate.weights)).index
    with as_released_before_0_6_0():
        granted = grant(estate, request(estate, tmp_path, determination=index))

    grant(estate, request(estate, tmp_path, facts, replaces=granted))
    assert str(last_determination(estate)[1].facts) == body["facts"]


def test_a_revoked_grant_excuses_nothing(estate, tmp_path, earlier):
    estate.revoke("owner", earlier)
    with pytest.raises(GrantError, match="facts are missing: end_use"):
        request(estate, tmp_path, replaces=earlier)


def test_the_lenient_determination_serves_no_other_request(estate, tmp_path, earlier):
    index = last_determination(estate)[0].index
    with pytest.raises(GrantError, match="only a renewal on the same terms"):
        request(estate, tmp_path, determination=index)

    with as_released_before_0_6_0():
        file = request(estate, tmp_path, determination=index)
    with pytest.raises(GrantError, match="facts are missing: end_use"):
        estate.approve("approver-b", file)


def test_a_renewal_is_excused_no_rule(estate, tmp_path, earlier):
    estate.install_hold("owner")
    with pytest.raises(GrantError, match="bars this route"):
        request(estate, tmp_path, replaces=earlier)
