"""The cases: shared, our own, and what the linter asks of both shipped and user rules."""

import json
import shutil
from datetime import date
from pathlib import Path

import pytest
from tests.regimes import small_rules

from mythos.regimes import check, lint, shipped
from mythos.regimes.cases import ExpectedOutcome, Question, questions, uncovered, unknown_facts
from mythos.regimes.evaluation import evaluate
from mythos.regimes.facts import Facts
from mythos.regimes.pack import load

OWN = sorted((Path(__file__).parent / "cases").glob("*.yaml"))
MINE = Path(__file__).parent / "mine"


def test_every_shared_case_and_variant(shared: Path) -> None:
    result = check(load(shared / "regimes" / "cases.yaml"), shipped())
    assert result["failed"] == []
    assert result["checked"] == result["passed"] >= 84


@pytest.mark.parametrize("path", OWN, ids=lambda p: p.stem)
def test_our_own_cases(path: Path) -> None:
    result = check(load(path), shipped(), path.name)
    assert result["failed"] == []
    assert result["checked"] > 20


def test_shipped_rules_meet_the_linter_s_bar() -> None:
    asked = [question for path in OWN for question in questions(load(path), path.name)]
    assert [problem for one in shipped().instruments for problem in uncovered(one, asked, shipped())] == []


def test_nothing_is_skipped() -> None:
    case = {
        "id": "x",
        "date": "2026-01-01",
        "facts": {"ops": "many"},
        "expect": [
            {"instrument": "NO-SUCH-LAW", "outcome": "applies"},
            {"instrument": "US-CA-SB53", "outcome": "apply"},
            {"instrument": "EU-GPAI", "outcome": "needs_fact"},
        ],
        "variants": [
            {"set": {"ops": None}, "expect": [{"instrument": "EU-GPAI", "outcome": "applies", "why": "no"}]}
        ],
    }
    result = check({"cases": [case], "as_of": "2026-11-23"}, shipped())
    assert (result["checked"], result["passed"]) == (4, 0)
    got = {(one["variant"], one["instrument"]): one["got"] for one in result["failed"]}
    assert got[None, "NO-SUCH-LAW"] == "unknown instrument"
    assert got[None, "US-CA-SB53"].startswith("wrong facts: ops is not a number")
    assert got[0, "EU-GPAI"] == "needs_fact"


def test_a_case_may_name_a_route_and_a_verdict() -> None:
    unknown = {"instrument": "US-EAR-GP10", "outcome": "not_examined"}
    case = {"id": "x", "date": "2026-12-26", "facts": {}, "route": "US:IR:api", "expect": [unknown]}
    [failed] = check({"cases": [case | {"verdict": "clear | partial"}]}, shipped())["failed"]
    assert (failed["instrument"], failed["got"]) == ("the verdict", "barred")


def test_a_misspelt_fact_is_named_wherever_a_case_states_it(tmp_path: Path) -> None:
    facts = {"end_us": "wmd", "ops_note": "a comment", "customers": [{"country": "JP", "recipent_hq": "CN"}]}
    case = {"id": "x", "date": "2026-12-26", "facts": facts, "route": "JP:JP:api", "verdict": "needs_fact"}
    document = {"cases": [case | {"variants": [{"set": {"flops": "1"}, "verdict": "needs_fact"}]}]}
    assert unknown_facts(document, shipped(), "a.yaml") == ["end_us", "flops", "recipent_hq"]

    shutil.copytree(MINE, tmp_path, dirs_exist_ok=True)
    (tmp_path / "cases" / "a.yaml").write_text(json.dumps(document))
    assert "a.yaml: no rule reads the fact end_us" in lint(tmp_path, shipped())


def test_a_good_folder_lacks_nothing() -> None:
    assert lint(MINE, shipped()) == []


def test_the_linter_says_which_side_is_missing(tmp_path: Path) -> None:
    rule = (MINE / "in-house.yaml").read_text(encoding="utf-8")
    (tmp_path / "rule.yaml").write_text(rule, encoding="utf-8")
    assert len(lint(tmp_path, shipped())) == 4
    (tmp_path / "cases").mkdir()
    one = {
        "id": "one",
        "date": "2026-05-01",
        "facts": {"transfer": "weights", "ops": "1e23", "board_approved": False},
    }
    expected = {"instrument": "MY-EXPORT-BOARD", "outcome": "below_threshold"}
    (tmp_path / "cases" / "a.yaml").write_text(json.dumps({"cases": [{**one, "expect": [expected]}]}))
    assert lint(tmp_path, shipped()) == [
        "one: MY-EXPORT-BOARD is applies, expected below_threshold",
        "MY-EXPORT-BOARD: no case before 2026-04-01",
        "MY-EXPORT-BOARD: no case where operations ge … fails (3 threshold)",
    ]


def test_a_rule_without_numbers_or_days_still_needs_a_case(tmp_path: Path) -> None:
    rule = (MINE / "in-house.yaml").read_text(encoding="utf-8").replace("from: 2026-04-01", "from: null")
    lines = [line for line in rule.splitlines() if "threshold" not in line]
    (tmp_path / "rule.yaml").write_text("\n".join(lines), encoding="utf-8")
    assert lint(tmp_path, shipped()) == ["MY-EXPORT-BOARD: no case names it"]


def test_an_instrument_depends_on_no_fact_but_those_that_it_reads() -> None:
    """Findings are remembered by these facts alone."""
    pack = shipped()
    for question in (q for path in OWN for q in questions(load(path), path.name) if q.expect):
        rule, facts = pack[question.expect[0].instrument], Facts.parse(question.facts, pack.vocabulary)
        fewer = Facts({name: facts.values[name] for name in rule.reads() & facts.values.keys()})
        assert evaluate(rule, fewer, question.on) == evaluate(rule, facts, question.on), question.case


def test_only_an_earlier_case_about_the_rule_tests_the_time_before_it() -> None:
    scope = small_rules.clause("scope", "origin", "eq", "US")
    rule = small_rules.rule(scope, status=[small_rules.state("2027-01-02")])
    own, other = (ExpectedOutcome(name, "applies") for name in ("RULE", "OTHER"))
    cases = [
        Question("on the day", None, date(2027, 1, 2), {}, (other, own)),
        Question("before", None, date(2027, 1, 1), {}, (other,)),
    ]

    assert uncovered(rule, cases, small_rules.pack_of(rule)) == ["RULE: no case before 2027-01-02"]


def test_the_linter_runs_cases_with_either_suffix_of_yaml(tmp_path: Path) -> None:
    shutil.copytree(MINE, tmp_path, dirs_exist_ok=True)
    expected = {"instrument": "MY-EXPORT-BOARD", "outcome": "applies"}
    case = {"id": "early", "date": "2026-01-01", "facts": {}, "expect": [expected]}
    (tmp_path / "cases" / "more.yml").write_text(json.dumps({"cases": [case]}))

    assert lint(tmp_path, shipped()) == ["early: MY-EXPORT-BOARD is not_in_force, expected applies"]
