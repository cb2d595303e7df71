"""The verdict is about the case: an alarming fact never gives the answer of a harmless one."""

import itertools
import re
from dataclasses import replace
from datetime import date

import pytest
from tests.regimes import small_rules
from tests.regimes.small_rules import LARGE, pack_of

from mythos.evidence.predicates.regimes import Coverage
from mythos.regimes import determine_route, shipped
from mythos.regimes.determine import read_route, state_of
from mythos.regimes.report import act, document
from mythos.regimes.verdict import CONTRADICTION, KINDS, NOT_APPLYING, Verdict, review_words
from mythos.units import Digest, Instant

DAY = date(2026, 12, 26)
CHECKED = {
    "model_name": "example",
    "ops": "3e24",
    "flop": "3e24",
    "end_use": "civil",
    "site_tpp": "2000000",
    "recipient_hq": "JP",
    "controlled_from": "JP",
    "operator_hq": "JP",
    "listed_owner_share": "0",
    "item": "accelerator",
    "tops": "100",
    "bits": "8",
    "die_mm2": "800",
    "datacenter": True,
    "modifier": False,
    "generates_language_or_t2i_t2v": True,
    "placed_on_market": "2026-01-01",
    **dict.fromkeys(("recipient_listed", "serves_d5", "owner_refused", "fefta_listed", "meti_inform"), False),
    **dict.fromkeys(("data_jp_personal", "data_us_personal", "occupied_region", "d5_chips"), False),
}
SENDERS = [
    {"weights": "closed", "subject_to_ear": True, "us_developer": True, "us_person": True},
    {"weights": "open", "subject_to_ear": False, "us_developer": False, "us_person": True},
    {
        "weights": "open",
        "subject_to_ear": False,
        "us_developer": False,
        "us_person": False,
        "us_chips": False,
    },
]
SANCTIONED = ("BY", "CU", "IR", "KP", "RU", "SY", "VE")
ALARMING = [
    {"recipient_listed": True},
    {"foreign_user_list": True},
    {"occupied_region": True},
    {"owner_refused": True},
    {"d5_chips": True},
    {"controlled_from": None, "recipient_controlled_d5": True},
    {"end_use": "supercomputer", "recipient_hq": "CN"},
    {"end_use": "advanced_node_ic", "controlled_from": "MO"},
    *({"listed_owner_share": share} for share in ("0.5", "1")),
    *({"end_use": use} for use in ("wmd", "military", "military_intelligence")),
    *({fact: country} for fact in ("recipient_hq", "controlled_from") for country in SANCTIONED),
]
ACTS = ("weights", "api", "hardware", "none")


def ask(route, facts=(), on=DAY):
    market = {"eu_market": "DE" in route}
    return determine_route(read_route(route), CHECKED | SENDERS[0] | market | dict(facts), on, shipped())


def rank(route, facts, on=DAY):
    return KINDS.index(ask(route, facts, on).verdict().kind)


def check_every_flip(ends, moved, on):
    for route, sender in itertools.product((f"{pair}:{moved}" for pair in ends), SENDERS):
        harmless = rank(route, sender, on)
        for change in ALARMING:
            alarmed = rank(route, sender | change, on)
            # Where unexamined export law already needs a lawyer, a further reason for one cannot be worse.
            assert alarmed < harmless or alarmed <= harmless == KINDS.index("needs_review"), (
                route,
                sender,
                change,
            )


@pytest.mark.parametrize("moved", ACTS)
def test_an_alarming_fact_gives_a_worse_verdict_on_every_kind_of_leg(moved):
    assert rank(f"JP:JP:{moved}", SENDERS[2]) == KINDS.index("clear")
    check_every_flip(("JP:JP",), moved, DAY)


@pytest.mark.parametrize("on", [DAY, pytest.param(date(2027, 3, 1), marks=pytest.mark.soak)])
@pytest.mark.parametrize("moved", ACTS)
def test_an_alarming_fact_gives_a_worse_verdict_between_any_kinds_of_country(moved, on):
    check_every_flip(("US:US", "US:JP", "JP:DE", "JP:UA", "VN:VN", "FR:JP"), moved, on)


@pytest.mark.parametrize("moved", ACTS)
def test_a_sanctioned_country_at_either_end_stops_every_kind_of_leg(moved):
    for country in SANCTIONED:
        for route in (f"JP:{country}:{moved}", f"{country}:JP:{moved}"):
            assert rank(route, SENDERS[2]) <= KINDS.index("needs_review"), route


@pytest.mark.parametrize("moved", ACTS)
def test_a_rule_that_an_unknown_fact_could_bring_in_is_never_said_not_to_apply(moved):
    for route, change in itertools.product((f"US:JP:{moved}", f"JP:UA:{moved}"), ALARMING):
        unknown = ask(route, dict.fromkeys(change))
        if (route[3:5], *change) == ("JP", "occupied_region"):  # the route itself answers this one
            continue
        for before, after in zip(unknown.findings, ask(route, change).findings, strict=True):
            assert before.outcome not in NOT_APPLYING or after.outcome in NOT_APPLYING, (route, change, after)


@pytest.mark.parametrize(
    "fact", ["recipient_listed", "listed_owner_share", "end_use", "recipient_hq", "controlled_from"]
)
def test_an_open_question_that_can_bar_is_a_missing_fact(fact):
    verdict = ask("US:JP:weights", {fact: None}).verdict()
    assert (verdict.kind, fact in verdict.needs) == ("needs_fact", True)


@pytest.mark.parametrize(
    ("route", "cause", "fact"),
    [("JP:JP:weights", "fefta_listed", "jp_nonresident"), ("JP:US:api", "data_us_personal", "operator_hq")],
)
def test_a_rarer_question_is_missed_once_another_answer_makes_it_decisive(route, cause, fact):
    assert ask(route, {fact: None}).verdict().kind == "clear"
    assert ask(route, {fact: None, cause: True}).verdict().needs == (fact,)


def test_every_referral_says_what_may_be_required_and_by_when():
    for rule in shipped().instruments:
        reasons = " ".join(Verdict(str(DAY), (), review=(rule.id,)).reasons("en", shipped()))
        assert all(duty.en in reasons for duty in rule.obligations)
        assert (
            "By when: " in reasons or "may be prohibited or need a licence, so settle that before" in reasons
        )

    large = ask("JP:JP:api", {"site_tpp": "40000000", "serves_d5": True}).verdict()
    assert "until 17 February 2027" in large.summary("en", shipped())
    assert "2027年2月17日まで" in large.summary("ja", shipped())


def test_answers_to_syria_go_to_a_lawyer_and_weights_stay_under_the_embargo():
    assert ask("US:SY:api", {"recipient_hq": "SY", "controlled_from": "SY"}).verdict().kind == "needs_review"
    for route in ("US:SY:weights", "US:SY:none", "SY:SY:api"):
        assert ask(route).verdict().embargoes == ("US-EAR-746",)


def test_the_five_verdicts_read_differently_and_in_one_language_at_a_time():
    cases = [
        ask("JP:IR:api"),
        ask("JP:JP:api", {"listed_owner_share": "1"}),
        ask("JP:JP:api", {"recipient_listed": None}),
        ask("JP:VN:api"),
        ask("JP:JP:api"),
    ]
    verdicts = [case.verdict() for case in cases]
    assert tuple(verdict.kind for verdict in verdicts) == KINDS
    assert len({verdict.law_line("en") for verdict in verdicts}) == 1
    for verdict in verdicts:
        assert not verdict.law_warns
        assert (verdict.summary("en", shipped()) + verdict.law_line("en")).isascii()
        assert not re.search("[a-z]{3}", verdict.summary("ja", shipped()) + verdict.law_line("ja"))


@pytest.mark.parametrize(
    "facts", [{}, {"recipient_listed": True}, {"end_use": None}, {"controlled_from": "IR"}]
)
def test_the_log_gives_the_words_that_the_terminal_gave(facts):
    route = "US:JP:weights,JP:VN:api"
    result = ask(route, facts, date(2027, 2, 1))
    logged = Verdict.of(act(document(result, Digest.of(b"")), read_route(route), Instant.now()))
    for language in ("en", "ja"):
        assert logged.summary(language, shipped()) == result.verdict().summary(language, shipped())
        assert logged.law_line(language) == result.verdict().law_line(language)


@pytest.mark.parametrize(
    ("on", "warning"),
    [
        (date(2027, 1, 9), None),
        (date(2027, 1, 10), "US-EAR-AFFILIATES was due to change on 2027-01-10"),
        (date(2027, 1, 25), "more than 60 days"),
    ],
)
def test_age_is_a_warning_beside_the_verdict_and_never_changes_it(on, warning):
    verdict = ask("US:JP:weights", on=on).verdict()
    assert (verdict.kind, verdict.law_warns) == ("clear", warning is not None)
    assert "no lawyer has reviewed" in verdict.law_line("en")
    assert (warning or "2026-11-25") in verdict.law_line("en")


def test_a_date_in_a_rule_that_does_not_reach_the_case_is_no_warning():
    assert not ask("JP:JP:api", SENDERS[2], date(2027, 1, 24)).verdict().law_warns


def test_determinations_of_earlier_releases_say_what_they_did_not_record():
    unrecorded = Verdict("2026-11-01", None)
    assert (unrecorded.kind, unrecorded.law_warns) == ("partial", True)
    old = replace(unrecorded, coverage=(Coverage("US", "embargoes", "out_of_date", "2025-09-02"),))
    assert old.law_warns
    assert "earlier release" in old.law_line("en")
    assert replace(old, coverage=(Coverage("US", "embargoes", "a later state"),)).kind == "partial"


def test_every_shipped_reason_for_a_review_has_japanese_and_every_duty_says_whom_it_binds():
    for rule in shipped().instruments:
        points = [state.note or state.cite for state in rule.status if state.state == "needs_review"]
        points += [clause.words or clause.reading for clause in rule.clauses if clause.kind == "review"]
        assert [point for point in points if review_words(point, "ja") == point] == []
        assert rule.binds or not rule.obligations, rule.id


def test_a_reason_for_review_that_is_no_rule_is_put_into_words():
    [sentence] = Verdict(str(DAY), (), review=("BR:timber", CONTRADICTION)).reasons("en")

    assert "the law of BR on the timber, which was not examined" in sentence
    assert "the stated facts contradict each other" in sentence
    assert review_words("ask the board", "ja") == "ask the board"


def test_the_gaps_include_a_warning_about_the_law():
    undated = Verdict(str(DAY), None)

    assert undated.gaps("ja") == [undated.law_line("ja")]


def test_the_line_on_the_law_names_the_latest_date_that_passed_since_a_rule_was_checked():
    state = small_rules.state
    status = [state(None, "transition"), state("2026-12-01", "compliance_pending"), state("2026-12-15")]
    line = state_of(pack_of(small_rules.rule(LARGE, status=status)), DAY).law_line("en")

    assert "2026-12-15" in line
    assert "2026-12-01" not in line


def test_the_law_of_an_early_determination_is_as_old_as_its_oldest_subject():
    days = {"embargoes": "2026-11-23", "listed_parties": "2026-10-01", "ai_duties": "2026-12-01"}
    coverage = tuple(Coverage("US", subject, "examined", day) for subject, day in days.items())

    assert "2026-10-01" in Verdict(str(DAY), coverage).law_line("en")
