"""The case of the first page: judged by the real rules, in two languages, whatever a visitor sends."""

import html
import json
import re
from datetime import date
from types import SimpleNamespace

import pytest
from tests.estate import Notes

from mythos._base.files import private_folder, write_private
from mythos._base.http import Peer
from mythos.console.case import DATA, Case, impacts, judge
from mythos.console.case_compute import law_on
from mythos.console.case_page import case_page
from mythos.console.visitor import Visitor
from mythos.home.layout import Home
from mythos.operations.up.case import show_case
from mythos.operations.up.journal import Journal
from mythos.regimes import shipped
from mythos.units import Instant

NOW = Instant.parse("2026-12-21T09:00:00Z")
TODAY = date(2026, 12, 21)


def page(language: str = "en", **query: str) -> str:
    return case_page(query, NOW, Visitor(language, "", ("case", "ask"))).decode()


@pytest.mark.parametrize(
    ("query", "verdict", "against"),
    [
        ({}, "clear", set()),
        ({"on": "2023-12-21"}, "clear", set()),
        ({"on": "2025-06-21"}, "clear", {"US-EAR-4E091", "US-EAR-3A090-WORLDWIDE"}),
        ({"on": "2025-06-21", "operations": "1e25"}, "clear", {"US-EAR-3A090-WORLDWIDE"}),
        ({"owners": "CN"}, "barred", {"US-EAR-744.24", "US-EAR-744.24-SERVICE"}),
        ({"owners": "unknown"}, "barred", {"US-EAR-744.24", "US-EAR-744.24-SERVICE"}),
        ({"site": "SG"}, "barred", {"US-EAR-3A090-NAMED"}),
        ({"site": "SG", "on": "2026-11-18"}, "partial", {"US-EAR-3A090-WORLDWIDE", "US-EAR-4E091"}),
    ],
)
def test_what_a_visitor_moves_changes_the_verdict(query: dict, verdict: str, against: set) -> None:
    found, steps = judge(Case.read(query, TODAY).determine())
    assert (found.kind, set().union(*(step.against for step in steps))) == (verdict, against)
    assert [step.act for step in steps] == ["weights", "hardware", "api"]


def test_each_listed_day_shows_its_own_verdict_whichever_day_is_chosen() -> None:
    def verdicts(on: str) -> list[str]:
        days = page(site="SG", on=on).partition('class="days"')[2].partition("</ol>")[0]
        return re.findall("</b>(.*?)<small>", days, re.DOTALL)

    listed = verdicts(str(TODAY))
    assert listed[0] != listed[-1]
    assert verdicts("2023-12-21") == listed


def test_what_a_lawyer_must_judge_is_said_in_japanese_too() -> None:
    assert "この種の遠隔利用に当たるかは定義されていない" in page("ja", owners="CN")


def test_an_order_refuses_exactly_whom_it_names() -> None:
    refused = {
        name: [m.about["id"] for m in impacts(name, "m", NOW) if not m.after.allowed]
        for name in DATA["orders"]
    }
    assert refused == {
        "foreign": ["process-engineer", "researcher", "contractor"],
        "owned": ["researcher"],
        "company": ["process-engineer", "designer"],
    }
    assert all(met.before.allowed for name in DATA["orders"] for met in impacts(name, "m", NOW))


def test_the_page_says_it_in_both_languages() -> None:
    english, japanese = page(owners="CN"), page("ja", owners="CN")
    assert "Barred." in english
    assert "CN (duties of AI providers, personal data)" in english
    assert "CN（AI提供者の義務" in japanese
    assert "禁止。" in japanese
    assert "no lawyer has reviewed" in english
    assert "not enforced" in english
    assert 'lang="ja"' in japanese
    assert len(english) < 150_000
    assert not re.search("[ぁ-んァ-ヶ]", re.sub(r'<a [^>]*lang="ja".*?</a>', "", english))


def test_an_operator_may_let_the_people_ask_and_give_the_order() -> None:
    def seen(**who: bool) -> str:
        return case_page({"order": "company"}, NOW, Visitor("en", "x", **who)).decode()

    operator = seen(live=True, operates=True)
    assert 'data-order="company"' in operator
    assert operator.count("data-person=") == len(DATA["people"])
    for other in (seen(), seen(live=True), seen(operates=True)):
        assert "data-person" not in other
        assert "live.js" not in other


def test_what_a_visitor_sends_is_never_markup_and_never_breaks_it() -> None:
    hostile = '"><script>alert(1)</script>'
    names = ("operations", "site", "owners", "on", "order", "other")
    assert page(**dict.fromkeys(names, hostile)) == page()
    assert "alert(1)" not in page(**{hostile: hostile})


def test_a_restart_leaves_a_signed_order_in_force(tmp_path, monkeypatch):
    def answer(_peer, _method, path, _body, *, headers=None):
        assert path == "/v1/chat/completions", "only the hub is asked, and no order is signed"
        return SimpleNamespace(status=451 if headers["Authorization"] == "Bearer researcher" else 200)

    journal = Journal.of(Home(private_folder(tmp_path / "home")), Notes())
    journal.notes["serving"] = {"name": "model"}
    keys = {person["id"]: person["id"] for person in DATA["people"]}
    write_private(private_folder(journal.home.path / "case") / "keys.json", json.dumps(keys).encode())
    monkeypatch.setattr(Peer, "request", answer)

    show_case(journal, 8642)
    assert "It refuses: Researcher." in journal.progress.read()


def demanded(language: str = "en", **query: str) -> str:
    section = page(language, **query).partition('id="demands"')[2].partition("</section>")[0]
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", section)).split())


def test_the_compute_changes_what_is_demanded() -> None:
    for operations in ("1e23", "1e26"):
        assert "no safeguards are demanded" in demanded(operations=operations)
        assert "a lease of" not in demanded(operations=operations)

    assert "a lease of at most 1 hour" in demanded(operations="3e26")
    assert "a hub whose country is" not in demanded(operations="3e26")
    assert "a hub whose country is one of US, JP, DE, GB" in demanded(operations="3e26", site="SG")
    assert not re.search("[a-z]{3}", demanded("ja", operations="3e26").partition(">")[2])


@pytest.mark.parametrize(
    ("day", "said"),
    [
        ("2023-01-01", "No US rule looked"),
        ("2023-12-21", "report models above 10²⁶ operations, but blocked no export"),
        ("2025-02-01", "compliance was not due yet"),
        ("2025-06-21", "of 10²⁶ operations or more, but it was not enforced"),
        ("2026-12-21", "was rescinded"),
    ],
)
def test_one_sentence_says_what_the_law_did_about_compute(day: str, said: str) -> None:
    assert said in law_on(date.fromisoformat(day), shipped()).text("en")
    assert said in page(on=day)
