"""The answer, the tone and the cited entries of each verdict, as a model's life goes on."""

from dataclasses import replace

import pytest
from rich.console import Console
from tests.dossier.conftest import WEIGHTS, digest
from tests.dossier.planted import EXAMINED, audit
from tests.dossier.unsigned import Verified

from mythos.dossier.terminal import document, picture
from mythos.dossier.verdicts import exposed_hubs, verdicts
from mythos.evidence.verify_report import Problem
from mythos.texts import TEXTS

DAY = 86_400
BOTH = ("Example Models Inc.", "Regional Hub KK")


@pytest.fixture
def log():
    return Verified()


def verdict(passport, question):
    [answer] = [each for each in verdicts(passport) if each.question == question]
    return answer


def keys(phrase):
    """Name a sentence, and those that it wraps."""
    inner = phrase.values.get("answer")
    return [phrase.key, *(keys(inner) if inner else ())]


def test_a_hubs_own_wipe_is_unconfirmed_until_its_grant_has_closed(log):
    def reach(later=0):
        return keys(verdict(log.passport(later), "reach").answer)

    grant = log.grant()
    assert (reach(), reach(2 * DAY)) == (["reach-exposed", "reach-granted"], ["reach-over"])

    log.release(grant)
    assert (reach()[1], reach(DAY / 2)[1]) == ("reach-open", "reach-unconfirmed")

    log.wiped(grant)
    assert (reach()[1], reach(2 * DAY)) == ("reach-unconfirmed", ["reach-exposed", "reach-over"])

    log.release(log.grant(hub="other-host"))
    assert reach()[1] == "reach-both"


def test_a_hub_with_several_grants_is_named_once_with_its_longest_lease(log):
    until = log.clock.plus(5 * 3600)
    log.release(log.grant())
    log.amend(leaseUntil=str(until))
    log.release(log.grant())
    stopped = log.grant()
    log.release(stopped)
    log.wiped(stopped)

    readable = verdict(log.passport(), "reach").answer.values["answer"]
    assert (readable.key, [hub.values["until"] for hub in readable.values["hubs"]]) == (
        "reach-open",
        ["2026-11-23 14:01:00 UTC"],
    )
    assert exposed_hubs(log.passport()) == ["hub-host"]


@pytest.mark.parametrize(("count", "more"), [(3, []), (5, ["2"])])
def test_the_three_newest_grants_in_force_are_named_and_the_others_counted(log, count, more):
    for number in range(count):
        log.grant(place={"name": str(number)})
    log.grant(place={"name": "expired"}, until=1)

    places = verdict(log.passport(), "place").answer.values["grants"]
    assert [place.values["hub"] for place in places[:3]] == [str(count - back) for back in (1, 2, 3)]
    assert [place.values["n"] for place in places[3:]] == more

    ended = verdict(log.passport(2 * DAY), "place")
    assert (ended.answer.key, ended.acts) == ("place-ended", (log.acts[-1].index,))


def test_not_revoked_is_good_only_when_every_approving_organisation_has_confirmed_it(log):
    log.grant()
    unheard = verdict(log.passport(judges=BOTH[:1]), "revoked")
    assert (unheard.tone, unheard.answer.values["who"]) == ("open", BOTH[1])
    assert verdict(log.passport(judges=BOTH), "revoked").tone == "good"
    assert (
        verdict(replace(log.passport(judges=BOTH), witnessed=None), "revoked").answer.key == "revoked-unknown"
    )


def test_revocations_are_counted_by_grant_and_the_hubs_that_keep_one_are_named(log):
    grant = log.grant()
    log.grant(hub="other-host")
    log.revocation(grant)
    log.revocation(grant)

    revoked = verdict(log.passport(), "revoked")
    assert (revoked.tone, revoked.acts) == ("bad", (7, 8))
    assert keys(revoked.answer) == ["revoked-others", "revoked-binding", "revoked-yes"]
    assert [hub.values["operator"] for hub in revoked.answer.values["hubs"]] == ["Another Hub GmbH"]
    assert revoked.answer.values["answer"].values["answer"].values == {
        "n": "1",
        "by": "Example Models Inc.",
        "on": "2026-11-23 09:08:00 UTC",
    }


@pytest.mark.parametrize(("count", "sentences"), [(3, []), (4, ["audit-more"])])
def test_three_audits_are_given_with_the_tone_of_the_worst(log, count, sentences):
    audit(log, "changed-model", hub="first")
    for number in range(1, count):
        audit(log, hub=f"hub-{number}")

    audits = verdict(log.passport(), "audit")
    assert (audits.tone, sorted(audits.acts)) == ("bad", list(range(1, count + 1)))
    assert keys(audits.answer)[:-1] == [*sentences, "audit-next", "audit-next"]
    assert audits.answer.values.get("n") == ("1" if sentences else None)


@pytest.mark.parametrize(("complete", "tone"), [(True, "plain"), (False, "open")])
def test_compute_cites_the_largest_figure_and_is_open_if_that_is_incomplete(log, complete, tone):
    log.compute(modelFlop="900", complete=complete)
    log.compute(modelFlop="5")

    compute = verdict(log.passport(), "compute")
    assert (compute.tone, compute.acts) == (tone, (1,))
    assert ("compute-incomplete" in log.passport().missing) != complete


def test_the_terminal_lists_the_newest_act_of_a_kind_and_every_caveat(log):
    log.usage()
    log.usage()
    log.distrust = "not_trusted"
    log.seal()
    dossier = log.dossier(problems=(Problem(where="entry 3", code="bad_signature", message="forged"),))
    dossier = replace(dossier, passport=replace(dossier.passport, traffic={"usage": 77}))

    console = Console(width=300, color_system=None)
    with console.capture() as printed:
        console.print(picture(dossier))
    lines = [" ".join(line.split()) for line in printed.get().splitlines()]

    assert "act last by index" in lines
    assert any(line.endswith("77 2026-11-23 09:03:00 UTC Regional Hub KK #2") for line in lines)
    assert f"? {TEXTS['dossier.missing']['no-seal']['en']}" in lines
    assert (lines[-2][:10], lines[-1]) == ("? #3 seal:", "✕ entry 3: forged [bad_signature]")
    assert document(dossier)["traffic"] == {"usage": 77}


@pytest.mark.parametrize(("name", "title"), [("small", "small"), ("", "unnamed")])
def test_the_terminal_begins_with_the_models_name_and_weights(log, name, title):
    dossier = replace(log.dossier(), passport=replace(log.passport(), name=name))

    assert picture(dossier).renderables[0].plain.split() == [title, str(WEIGHTS)]


def test_a_marked_copy_refers_to_its_originals_compute_until_it_has_a_figure(log):
    log.derivation(WEIGHTS, digest("original"))
    log.amend(kind="mark")

    compute = verdict(log.passport(), "compute")
    assert (compute.tone, compute.answer.values) == ("open", {"original": str(digest("original"))})

    log.compute(modelFlop="900")
    assert verdict(log.passport(), "compute").answer.key != "dossier-copy"


def test_only_the_audits_that_are_left_out_are_counted(log):
    for number in range(5):
        audit(log, hub=str(number))

    assert verdict(log.passport(), "audit").answer.values["n"] == "2"


def test_each_route_has_a_legal_verdict_that_is_good_only_if_it_is_clear(log):
    findings = {"JP": {}, "KP": {"barred": True}, "SG": {"needs": ["end_use"]}, "VN": {"coverage": []}}
    for country, finding in findings.items():
        log.determination(legs=[{"from": "US", "to": country, "act": "transfer"}], coverage=EXAMINED)
        log.amend(**finding)

    tones = [answer.tone for answer in verdicts(log.passport()) if answer.question == "law"]
    assert tones == ["good", "bad", "open", "open"]


@pytest.mark.parametrize(("binds", "key"), [(True, "reach-unconfirmed"), (False, "reach-over")])
def test_a_hubs_own_wipe_is_believed_only_after_a_revocation_of_an_early_release(log, binds, key):
    grant = log.grant()
    log.release(grant)
    log.revocation(grant)
    log.amend(bindsHub=binds)
    log.wiped(grant)

    reach = verdict(log.passport(), "reach")
    assert (reach.tone, keys(reach.answer)) == ("open", ["reach-exposed", key])


def test_the_approvers_of_an_earlier_grant_have_to_be_heard_too(log):
    log.grant()
    log.grant(hub="other-host")
    log.amend(approvals=log.acts[-1].predicate["approvals"][:1])
    assert log.passport(judges=BOTH[:1]).unheard == BOTH[1:]


def test_revocations_are_called_binding_only_if_every_one_is(log):
    log.revocation(log.grant())

    grant = log.grant(hub="other-host")
    log.amend(request=log.acts[-1].predicate["request"] | {"organisationsRequired": 1})
    log.revocation(grant)

    assert [status.binding for status in log.passport().grants.values()] == [True, False]
    assert keys(verdict(log.passport(), "revoked").answer) == ["revoked-advisory", "revoked-yes"]


def test_facts_are_missing_while_the_newest_determination_of_any_route_needs_some(log):
    log.determination(needs=["end_use"])
    log.determination(needs=[], legs=[{"from": "US", "to": "SG", "act": "access"}])
    assert "needs-facts" in log.passport().missing

    log.determination(needs=[])
    assert "needs-facts" not in log.passport().missing
