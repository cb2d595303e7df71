"""Where each concern begins and ends, which entries it cites, and how the summary opens."""

from dataclasses import replace

import pytest
from tests.dossier.conftest import WEIGHTS, digest
from tests.dossier.planted import PROBLEMS, audit
from tests.dossier.unsigned import Verified

from mythos.dossier.concerns import concerns
from mythos.dossier.summary import summary
from mythos.evidence.statement import Subject
from mythos.evidence.verify_report import Problem

DAY = 86_400


@pytest.fixture
def log():
    return Verified()


def cited(passport):
    return [(notice.sentence.key, notice.tone, notice.acts) for notice in concerns(passport)]


@pytest.mark.parametrize(
    ("late", "signer", "is_alarm"), [(120, "host", False), (121, "host", True), (121, "other-host", False)]
)
def test_an_opening_is_late_once_the_last_lease_and_the_margin_have_passed(log, late, signer, is_alarm):
    end = log.clock.plus(DAY)
    grant = log.grant()
    log.opened(grant, signer)
    index = log.amend(openedAt=str(end.plus(late)))
    assert cited(log.passport()) == [("after-the-end", "bad", (index,))] * is_alarm


@pytest.mark.parametrize(
    ("sent", "seconds", "is_alarm"), [(100, DAY, False), (101, DAY, True), (101, DAY + 1, False)]
)
def test_output_is_too_much_only_above_the_allowance_and_within_a_day(log, sent, seconds, is_alarm):
    until = log.clock.plus(seconds)
    log.usage()
    index = log.amend(bytesOut=sent, bytesAllowedPerDay=100, until=str(until))
    assert cited(log.passport()) == [("too-much-output", "bad", (index,))] * is_alarm


def test_an_override_is_a_concern_only_while_a_lease_can_run(log):
    log.grant()
    index = log.amend(request=log.acts[-1].predicate["request"] | {"override": "a licence is expected"})
    assert cited(log.passport()) == [("overridden", "bad", (index,))]
    assert cited(log.passport(2 * DAY)) == []


def test_the_newest_determination_of_each_route_counts_and_the_worst_comes_first(log):
    log.determination(barred=True)
    log.determination(review=["RULE"])
    log.determination(embargoes=["RULE"], review=["RULE"], legs=[{"from": "US", "to": "KP", "act": "access"}])
    assert cited(log.passport()) == [("barred", "bad", (3,)), ("needs-review", "open", (2,))]


@pytest.mark.parametrize(
    ("signer", "offset", "later", "key"),
    [
        ("host", 0, 0, "order"),
        ("host", -1, 0, "order-unconfirmed"),
        ("other-host", 0, 0, "order-unconfirmed"),
        ("other-host", 0, 2 * DAY, "order"),
    ],
)
def test_a_hub_that_may_serve_has_to_confirm_the_newest_order_itself(log, signer, offset, later, key):
    log.release(log.grant())
    log.grant(hub="other-host")
    log.directive()
    log.directive()
    order = log.acts[-1].index

    log.add("directive-acknowledgement", signer, {"index": order + offset})
    assert [(name, acts) for name, _, acts in cited(log.passport(later)) if "order" in name] == [
        (key, (order,))
    ]


def test_a_wipe_is_missed_only_when_the_grant_has_closed_and_witnesses_say_so(log):
    grant = log.grant()
    log.release(grant)
    assert cited(log.passport(DAY / 2)) == []
    assert cited(log.passport(2 * DAY)) == [("not-wiped", "open", (4,))]
    assert cited(replace(log.passport(2 * DAY), witnessed=None)) == [("unwitnessed", "bad", ())]

    log.wiped(grant)
    assert cited(log.passport(2 * DAY)) == []


def test_refusals_are_cited_by_organisation_and_routine_ones_are_left_out(log):
    grant = log.grant()
    codes = ["quota", "expired", "revoked", "replaced", "lease"]
    for signer, code in [("approver-a", "attestation"), *(("host", code) for code in codes)]:
        log.add("refused", signer, {"grant": grant, "code": code, "reason": code, "refusedAt": log.now})

    assert cited(log.passport()) == [("refused", "open", (4,)), ("refused", "open", (9, 5))]
    assert "lease" in concerns(log.passport())[1].sentence.text("en")


@pytest.mark.parametrize(("model", "is_named"), [("parent", True), ("child", True), ("stranger", False)])
def test_a_takedown_concerns_a_model_through_its_parents_and_derivatives(log, model, is_named):
    log.derivation(WEIGHTS, digest("parent"))
    log.derivation(digest("child"), WEIGHTS)
    takedown = {"models": [str(digest(model))], "reason": "opt-out", "takenDownAt": log.now}
    log.add("takedown", "owner", takedown, Subject("takedown", digest("document")))
    assert cited(log.passport()) == [("takedown", "open", (3,))] * is_named


@pytest.mark.parametrize("hours", [0, 1])
def test_only_the_newest_report_of_a_site_counts_and_missing_hours_make_it_unclear(log, hours):
    log.served()
    log.served()
    index = log.amend(doubtful=0, missingHours=hours)
    assert cited(log.passport()) == [("site-unclear", "open", (index,))] * hours


def test_a_late_report_on_an_earlier_month_does_not_hide_the_doubts_of_the_latest(log):
    log.served()
    doubted = log.amend(until="2026-11-01T00:00:00Z", doubtful=1)
    log.served()
    log.amend(until="2026-10-01T00:00:00Z", doubtful=0, missingHours=0)

    assert cited(log.passport()) == [("site-unclear", "open", (doubted,))]


def test_the_summary_is_calm_beside_a_mere_note_and_alarmed_if_the_file_does_not_verify(log):
    log.grant()
    log.directive()
    audit(log)

    calm = summary(log.dossier())
    assert (calm.headline.tone, [notice.tone for notice in calm.further]) == ("good", ["plain"])
    assert (calm.permission.key, calm.audit.tone) == ("runs", "good")

    broken = summary(log.dossier(problems=(Problem("malformed", "it is cut short", "entry 1"),)))
    assert (broken.headline.sentence.key, broken.permission.key) == ("unverified", "runs-still")


@pytest.mark.parametrize("count", [3, 4])
def test_the_summary_names_three_hubs_and_the_last_day_of_any_grant(log, count):
    for number in range(count):
        log.grant(place={"name": f"hub-{number}", "country": "JP"}, until=(9 - number) * DAY)

    permission = summary(log.dossier()).permission
    assert [hub.key for hub in permission.values["hubs"]] == ["hub-in", "hub-in", "hub-in", "more"][:count]
    assert [more.values["n"] for more in permission.values["hubs"][3:]] == ["1"] * (count - 3)
    assert "2026-12-02" in permission.text("en")


def test_the_permission_is_ending_while_a_lease_of_a_revoked_grant_can_run(log):
    assert summary(log.dossier()).permission.key == "ungranted"

    grant = log.grant()
    log.release(grant)
    log.revocation(grant)
    assert [summary(log.dossier(later)).permission.key for later in (0, 2 * DAY)] == ["ending", "ended"]


@pytest.mark.parametrize(
    ("is_same_organisation", "expected"), [(True, []), (False, [("not-wiped", "open", (4,))])]
)
def test_a_new_key_of_the_hubs_name_confirms_a_wipe_only_for_the_same_organisation(
    log, is_same_organisation, expected
):
    grant = log.grant()
    log.release(grant)
    log.wiped(grant)

    wipe = log.acts.pop()
    new_key = wipe.signers[0].partition("+")[0] + "+00000000"
    organisations = wipe.organisations if is_same_organisation else ("Another Hub GmbH",)
    log.acts.append(replace(wipe, signers=(new_key,), organisations=organisations))

    assert cited(log.passport(2 * DAY)) == expected


@pytest.mark.parametrize(
    ("change", "is_alarm"), [({}, False), ({"hub": "other-host"}, True), ({"until": 1}, True)]
)
def test_answers_are_late_unless_some_grant_of_their_own_hub_still_runs(log, change, is_alarm):
    log.grant()
    log.grant(**{"until": 9 * DAY} | change)
    log.grant()
    log.clock = log.clock.plus(2 * DAY)
    log.receipts()
    index = log.amend(until=str(log.clock.plus(9 * DAY)))

    assert cited(log.passport()) == [("after-the-end", "bad", (index,))] * is_alarm


def test_a_grant_of_derived_weights_does_not_excuse_late_answers_of_the_original(log):
    log.grant()
    log.derivation(digest("child"), WEIGHTS)
    log.grant(until=9 * DAY)
    log.amend(request=log.acts[-1].predicate["request"] | {"weights": str(digest("child"))})
    log.clock = log.clock.plus(2 * DAY)
    log.receipts()

    assert cited(log.passport()) == [("after-the-end", "bad", (8,))]


@pytest.mark.parametrize("kind", ["audit", "unopened", "determination", "served"])
def test_one_bad_statement_is_enough_to_lead_the_summary(log, kind):
    plant, words = PROBLEMS[kind]
    plant(log, log.grant())
    assert words in summary(log.dossier()).headline.sentence.text("en")


@pytest.mark.parametrize("kind", ["audit/v9", "unopened", "revocation/v9", "?"])
def test_every_untrusted_entry_that_could_be_an_alarm_is_pointed_out(log, kind):
    log.distrust = "malformed"
    log.add(kind, "auditor", {})
    assert cited(log.passport()) == [("unreadable-alarm", "open", (1,))]


def test_a_later_sound_report_hides_neither_excess_output_nor_another_sites_doubts(log):
    for sent, site, doubtful in ((101, "tokyo", 1), (100, "osaka", 0)):
        log.usage()
        log.amend(bytesOut=sent, bytesAllowedPerDay=100)
        log.served()
        log.amend(site=site, doubtful=doubtful)

    assert cited(log.passport()) == [("too-much-output", "bad", (1,)), ("site-unclear", "open", (2,))]


def test_each_hubs_revocation_is_an_alarm_and_the_permission_ends_with_the_last_lease(log):
    for hub, seconds in (("host", 3600), ("other-host", 1800)):
        grant = log.grant(hub=hub, until=seconds)
        log.release(grant, seconds=600)
        log.revocation(grant)

    assert cited(log.passport()) == [("revoked", "bad", (5,)), ("revoked", "bad", (10,))]
    assert summary(log.dossier()).permission.values["time"] == "2026-11-23 10:01:00 UTC"


def test_a_newer_unused_grant_does_not_hide_a_missing_wipe(log):
    log.release(log.grant())
    log.grant(until=9 * DAY)
    assert cited(log.passport(2 * DAY)) == [("not-wiped", "open", (4,))]


def test_of_two_revoked_grants_at_one_hub_the_newer_is_cited(log):
    for _ in range(2):
        log.revocation(log.grant())

    assert cited(log.passport()) == [("revoked", "bad", (8,))]


def test_excess_output_is_blamed_on_its_signer_whichever_hub_the_statement_names(log):
    for hub in ("hub-host", "hub-other-host"):
        log.usage()
        log.amend(hub=hub, bytesOut=101, bytesAllowedPerDay=100)

    assert cited(log.passport()) == [("too-much-output", "bad", (2,))]
