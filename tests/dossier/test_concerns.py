"""The worst thing that the log knows comes first: on the page, in the terminal and below `verify`."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st
from tests.console.browser import CHROMIUM, Browser
from tests.custody.world import ROOT as ESTATE_ROOT
from tests.dossier.conftest import KEYS, POLICY, WEIGHTS, Story, digest
from tests.dossier.planted import PROBLEMS, alarm, audit, incident, sound_life

from mythos.cli.verify import command as verify
from mythos.dossier.acts import KINDS
from mythos.dossier.concerns import concerns
from mythos.dossier.page import render
from mythos.dossier.summary import summary
from mythos.evidence.oversight import DRIFT, DRIFT_SUITE, HARMLESS, REPORT, WITHDRAWAL, Oversight, WatchAct
from mythos.evidence.statement import Subject

NEVER_A_CONCERN = {
    "model-identity": "has a question of its own",
    "approval": "has a question of its own",
    "release": "has a question of its own",
    "derivation": "the concerns of derived weights are shown with the model's own",
    "evaluation": "Mythos has no standard by which a result is bad",
    "training-run": "only documents the model",
    "dataset-admitted": "only documents the model",
    "data-export": "was allowed by the decision that it names",
    "seal": "only documents the model",
    "wiped": "only its absence is a concern",
    "directive-acknowledgement": "only its absence is a concern",
    "decision-root": "is a commitment, which reveals nothing",
    "screening-disposition": "names no model, and shows that screening works",
}


def texts(notices):
    assert all(notice.sentence.text("ja") for notice in notices)
    return [notice.sentence.text("en") for notice in notices]


@pytest.fixture
def verified(tmp_path, dossier, monkeypatch):
    """Run `mythos verify` on a story's dossier."""

    def run(story, *options):
        (tmp_path / "dossier.json").write_bytes(dossier(story).evidence)
        (tmp_path / "trust.policy").write_text(POLICY)
        monkeypatch.setattr("mythos.cli.verify.time.time", lambda: story.clock.micros / 1e6 + 60)

        paths = [str(tmp_path / "dossier.json"), "--policy", str(tmp_path / "trust.policy")]
        done = CliRunner().invoke(verify, [*paths, *options])
        assert done.exit_code == 0, done.output
        return done.stdout

    return run


def test_every_kind_of_statement_has_been_considered():
    assert {*PROBLEMS, *NEVER_A_CONCERN, "trust-root"} == set(KINDS)


@pytest.mark.parametrize("kind", PROBLEMS)
def test_a_planted_problem_leads_the_dossier_and_follows_the_verdict(kind, dossier, verified):
    plant, words = PROBLEMS[kind]
    story = Story(site=True)
    plant(story, sound_life(story))

    headline = summary(dossier(story)).headline
    assert words in texts([headline])[0]
    assert headline.tone in {"bad", "open"}

    verdict, first, *_ = verified(story).splitlines()
    assert verdict.startswith("verified")
    assert words in first


def test_a_change_of_the_parties_without_consent_is_a_concern(story, passport):
    story.trust()
    story.identity()
    folded = passport(story)
    changed = replace(folded.acts[0], predicate=replace(ESTATE_ROOT, without=("A Ministry",)).to_dict())

    [text] = texts(concerns(replace(folded, acts=(changed, *folded.acts[1:]))))
    assert "without the consent of A Ministry" in text


def test_a_sound_life_raises_no_concern(story, dossier, verified):
    sound_life(story)
    lead = summary(dossier(story))

    assert (lead.headline.tone, lead.further, lead.audit.tone) == ("good", (), "good")
    assert "Regional Hub KK" in lead.permission.text("en")
    assert verified(story).splitlines()[1].startswith("audit: Example Audit LLP last audited Regional Hub KK")


def test_never_audited_is_an_answer_for_each_hub(story, dossier, verified):
    story.live()
    audit(story, "no-drift", suite=DRIFT_SUITE)
    assert "have never been audited" in verified(story), "a check of the end use is no audit of answers"

    audit(story)
    story.release(story.grant(hub="other-host"))
    assert "Another Hub GmbH (hub “hub-other-host”) have never" in texts([summary(dossier(story)).audit])[0]


def test_neither_a_later_pass_nor_a_report_nor_many_crashes_hide_an_alarm(story, dossier, verified):
    sound_life(story)
    leaf = alarm(story)
    incident(story, REPORT, acts=[leaf], description=f"report{HARMLESS}")
    for _ in range(5):
        incident(story, "engine-ended")
    audit(story)

    lead = summary(dossier(story))
    assert "did not answer with the licensed model" in texts([lead.headline])[0]
    assert "latest of 5" in texts(lead.further)[0]
    assert "does not clear the alarm" in texts([lead.audit])[0]
    assert json.loads(verified(story, "--json"))["incidents"][0]["kind"] == "changed-model"


def test_a_withdrawn_alarm_no_longer_stands_and_is_no_pass(story, dossier):
    sound_life(story)
    incident(story, WITHDRAWAL, acts=[alarm(story)])

    lead = summary(dossier(story))
    assert (lead.headline.tone, lead.audit.tone) == ("good", "open")


def test_an_alarm_about_a_derived_copy_shows_in_the_originals_dossier_and_no_other_models_does(
    story, passport
):
    sound_life(story)
    incident(story, "hidden-message", about=[Subject("other", digest("another model"))])
    assert concerns(passport(story)) == []

    story.derivation(digest("copy"), WEIGHTS)
    incident(story, "hidden-message", about=[Subject("copy", digest("copy"))])
    assert "hidden message" in texts(concerns(passport(story)))[0]


def test_an_incident_that_cannot_be_read_is_not_passed_over(story, passport):
    sound_life(story)
    story.add("incident", "auditor", {"kind": 7}, version=2)
    assert "may lack an alarm" in texts(concerns(passport(story)))[0]


def test_an_acknowledgement_of_a_later_order_confirms_the_earlier_ones(story, dossier):
    sound_life(story)
    story.directive()
    story.directive("another-model")
    body = {"hub": "host", "index": len(story.entries) - 1, "head": str(digest("head")), "clock": story.now}
    counts = {"streamsCut": 0, "personsRefused": 0, "acknowledgedAt": story.now}
    story.add("directive-acknowledgement", "host", body | counts, Subject("test-1", digest("order")))

    lead = summary(dossier(story))
    assert [notice.tone for notice in (lead.headline, *lead.further)] == ["good", "plain"]


def test_a_later_order_does_not_hide_the_acknowledgement_of_an_earlier_one(story, passport):
    sound_life(story)
    story.directive()
    body = {"hub": "host", "index": len(story.entries) - 1, "head": str(digest("head")), "clock": story.now}
    counts = {"streamsCut": 0, "personsRefused": 0, "acknowledgedAt": story.now}
    story.add("directive-acknowledgement", "host", body | counts, Subject("test-1", digest("order")))
    story.directive()

    assert "directive-acknowledgement" in [act.kind for act in passport(story).acts]


ANY_JSON = st.none() | st.integers() | st.lists(st.integers() | st.just(str(digest("0"))), max_size=2)
STATEMENTS = st.tuples(
    st.sampled_from(["audit", "incident", "unopened"]),
    st.sampled_from(["host+1", "another-auditor+1"]),
    st.dictionaries(
        st.sampled_from(["kind", "verdict", "description", "hub", "acts", "reportedAt"]),
        ANY_JSON | st.sampled_from([REPORT, WITHDRAWAL, HARMLESS, "licensed-model", "host"]),
    ),
)


@given(st.sampled_from(["changed-model", DRIFT]), st.lists(STATEMENTS, max_size=5))
def test_nothing_that_others_sign_ends_an_incident(kind, later):
    raised = WatchAct(0, digest("0"), "incident", {"kind": kind, "hub": "host"}, ("auditor+1",), WEIGHTS)
    acts = [
        WatchAct(index, digest(str(index)), name, {"acts": [str(raised.leaf)]} | body, (signer,), WEIGHTS)
        for index, (name, signer, body) in enumerate(later, 1)
    ]

    oversight = Oversight.of([raised, *acts])
    assert raised in oversight.incidents
    assert json.dumps(oversight.to_dict())


BROKEN_WORDS = """(() => {
  document.querySelectorAll('details').forEach(details => details.open = true);
  const broken = [], walker = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    for (const word of walker.currentNode.data.matchAll(/(?<![\\w/])[A-Za-z]{2,24}(?![\\w/])/g)) {
      const range = new Range();
      range.setStart(walker.currentNode, word.index);
      range.setEnd(walker.currentNode, word.index + word[0].length);
      if (new Set([...range.getClientRects()].map(box => box.top)).size > 1) broken.push(word[0]);
    }
  }
  return broken;
})()"""


@pytest.mark.slow
@pytest.mark.skipif(CHROMIUM is None, reason="browser missing: no chromium to look at the page with")
@pytest.mark.parametrize(("width", "height", "media"), [(1280, 720, ""), (360, 740, ""), (680, 990, "print")])
def test_the_summary_fits_one_screen_and_no_word_breaks(width, height, media, tmp_path, dossier):
    story = Story(site=True)
    grant = sound_life(story)
    story.run(story.dataset())
    alarm(story)
    incident(story, DRIFT)
    story.revocation(grant)
    page = tmp_path / "dossier.html"
    page.write_text(render(dossier(story), audience="all"), encoding="utf-8")

    with Browser(tmp_path, width=width, height=height) as browser:
        browser.call("Emulation.setEmulatedMedia", media=media)
        browser.visit(page.as_uri())
        for language in ("en", "ja"):
            browser.evaluate(f"document.getElementById('{language}').checked = true")
            assert (
                browser.evaluate("document.getElementById('summary').getBoundingClientRect().bottom") < height
            )
            assert browser.evaluate(BROKEN_WORDS) == []
            assert browser.evaluate("document.documentElement.scrollWidth") <= width


def test_rules_appear_by_title_and_parties_by_organisation(story, dossier):
    sound_life(story)
    page = render(dossier(story), audience="all")

    assert page.index("general-purpose") < page.index('<span class="code">EU-GPAI')
    assert KEYS["host"].id not in page.partition('<section id="law">')[0]


@pytest.mark.parametrize("grant", [[], {}, 7])
def test_a_malformed_entry_about_another_model_hides_no_alarm(story, passport, grant):
    sound_life(story)
    alarm(story)
    story.add("lease", "host", {"grant": grant}, Subject("another", digest("another")))

    assert "did not answer with the licensed model" in texts(concerns(passport(story)))[0]


def test_verify_puts_a_revocation_between_alarms_and_cautions(story, verified):
    grant = sound_life(story)
    story.directive()
    story.revocation(grant)
    alarm(story)

    labels = [line.partition(":")[0] for line in verified(story).splitlines()]
    assert labels[1:4] == ["ALARM", "ALARM", "REVOKED"]
    assert "caution" in labels


def test_a_hub_gains_nothing_by_not_logging_its_opening(story, passport):
    story.trust()
    story.identity()
    grant = story.grant()
    story.release(grant, who="approver-a")
    story.release(grant, who="approver-b")

    story.directive()
    assert "no confirmation from Regional Hub KK" in texts(concerns(passport(story)))[0]

    story.clock = story.clock.plus(3 * 86_400)
    assert "has not stated that it wiped" in texts(concerns(passport(story)))[0]


def test_a_host_cannot_report_excess_output_in_another_hubs_name(story, passport):
    sound_life(story)
    window = {"hub": KEYS["host"].id, "from": story.now, "until": story.now}
    used = {"bytesOut": 9, "tokens": 1, "energyWattHours": None, "bytesAllowedPerDay": 1}
    story.add("usage", "other-host", window | used)

    [text] = texts(concerns(passport(story)))
    assert text.startswith("Another Hub GmbH")
