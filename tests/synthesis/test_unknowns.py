"""What is unknown is never a default: styles, durations, units, subjects, and skipped parts of files."""

import json
from datetime import date, timedelta
from pathlib import Path

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
from tests.synthesis.asked import answer

from mythos.synthesis.ask import Asker
from mythos.synthesis.layout.pages import read_html
from mythos.synthesis.rules.bearing import unit_ratio
from mythos.synthesis.tables.infer_catalog import load_catalog
from mythos.synthesis.tables.view import view_for

TODAY = date(2025, 1, 1)


def text_under(styles, attributes=""):
    body = f'<div class="box"><p>seen</p><p class="fine-print" {attributes}>terms</p></div>'
    return read_html(f"<html><head>{styles}</head><body>{body}</body></html>", "page.html")


@pytest.mark.parametrize(
    "css",
    [
        ".fine-print { display: none }",
        "/* not for print } */ .fine-print { display: /* sic */ NONE !important }",
        "@media print { p { color: red } } .fine-print { display: none }",
        "@media screen, print { .box { color: red } .fine-print { display: none } }",
        "@media not print { .fine-print { visibility: hidden } }",
        "@layer base { @supports (display: grid) { .fine-print { display: none } } }",
        '@import url("print.css"); .fine-print { content: "}"; display: none }',
        ".box { color: red; .fine-print { display: none } }",
        "p { &.fine-print { display: none } }",
        "p:unknown-state, .fine-print { display: none }",
        r".fine-print { d\69splay: n\6f ne }",
        ":root { --shown: none } .fine-print { display: var(--shown) }",
    ],
)
def test_text_that_a_style_hides_on_a_screen_is_left_out(css):
    assert text_under(f"<style>{css}</style>").lines == ["seen"]


@pytest.mark.parametrize(
    "styles",
    [
        "<style>@media print { .box { color: red } .fine-print { display: none } }</style>",
        '<style media="print">.fine-print { display: none }</style>',
        "<style>/* .fine-print { display: none } */</style>",
        '<style>.fine-print { content: "display: none" }</style>',
        "<style>.fine-print::before { display: none }</style>",
        "<style>@keyframes fade { from { opacity: 0 } }</style>",
    ],
)
def test_text_that_a_screen_shows_is_kept(styles):
    assert text_under(styles).lines == ["seen", "terms"]


def test_an_attribute_is_parsed_and_styles_that_are_not_read_are_named():
    assert text_under("", 'style="display:/**/none"').lines == ["seen"]

    reading = text_under(
        '<link rel="stylesheet" href="a.css"><style>p:unknown-state { display: none }</style>'
    )
    assert [reason[:19] for reason, count in reading.left.items() if count] == [
        "linked style sheets",
        "style rules that ca",
    ]


def ask(folder, question, sql):
    view = view_for(load_catalog(folder, today=TODAY), None)
    return answer(question, view, cache=folder.parent / "cache", model=lambda *_: json.dumps({"sql": sql}))


@pytest.fixture
def data(tmp_path):
    (tmp_path / "data").mkdir()
    return tmp_path / "data"


@pytest.mark.slow
def test_a_duration_in_a_workbook_is_a_number_of_hours(data):
    book = pytest.importorskip("openpyxl").Workbook()
    book.active.append(["name", "overtime"])
    for name, minutes in (("A", 2730), ("B", 480), ("C", 20), ("D", 20), ("E", 20)):
        book.active.append([name, timedelta(minutes=minutes)])
    book.save(data / "hours.xlsx")

    result = ask(data, "The longest, and the sum?", "SELECT MAX(overtime), SUM(overtime) FROM hours")
    assert [part["shown"] for part in result["parts"] if "cell" in part] == ["45.5 hours", "54.5 hours"]


@pytest.mark.slow
def test_durations_that_are_text_are_not_ranked_in_silence(data):
    (data / "hours.csv").write_text("name,overtime\nA,45:30\nB,8:00\nC,12:15\n")
    result = ask(data, "Who has most overtime?", "SELECT name FROM hours ORDER BY overtime DESC LIMIT 1")
    assert "ranked alphabetically" in result["doubts"][0]


@pytest.mark.parametrize(
    ("unit", "other"),
    [("kWh", "mwh"), ("kW", "kwh"), ("ha", "m2"), ("l", "m3"), ("pieces", "cases"), ("months", "years")],
)
def test_units_of_unknown_sizes_are_not_converted(unit, other):
    assert unit_ratio(unit, other) is None
    assert unit_ratio(unit, unit.lower()) == 1


@pytest.mark.slow
def test_a_subject_that_no_key_reaches_is_refused(tmp_path):
    company = Path(__file__).parents[2] / "examples" / "company"
    questions = [
        "Which customer ordered the most?",
        "Which customers have the highest order amount?",
        "Who ordered the most?",
        "top 3 customers by order amount",
        "Which invoice has the highest order amount?",
        "受注金額が一番多い顧客は？",
        "どの顧客の受注金額が最も多いですか？",
        "顧客別の受注金額は？",
    ]
    with Asker(view_for(load_catalog(company, today=TODAY), "first"), cache=tmp_path) as asker:
        assert [question for question in questions if asker.answer(question)["kind"] == "answer"] == []
        assert asker.answer("Which region ordered the most?")["kind"] == "answer"


@pytest.mark.slow
def test_a_model_that_only_repeats_the_instructions_is_not_quoted_to_the_person(data):
    (data / "sales.csv").write_text("region,amount\nEast,1\nWest,2\n")
    view = view_for(load_catalog(data, today=TODAY), None)
    result = answer(
        "Which region grew fastest?", view, cache=data.parent, model=lambda *_: '{"look": "search words"}'
    )
    assert "search words" not in result["why"]
    assert "several billion parameters" in result["advice"]
