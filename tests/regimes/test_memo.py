"""From a hub, a model and a table of customers to a memo, with few facts typed."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.estate import settled

from mythos.cli import cli
from mythos.errors import InputError
from mythos.evidence import Envelope
from mythos.units import Digest

CUSTOMERS = Path(__file__).parents[2] / "examples" / "memo" / "customers.csv"
KNOWN = {"origin": "US", "ops": "6e24", "end_use": "civil", "data_jp_personal": "yes", "site_tpp": "2000000"}
HEADER = "customer,country,headquarters"


@pytest.fixture
def memo(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(facts, *more, table=None, hub="Osaka, JP"):
        customers = tmp_path / "customers.csv"
        customers.write_bytes(table.encode() if table else CUSTOMERS.read_bytes())
        typed = [f"--fact={name}={value}" for name, value in facts.items()]
        argv = ["regimes", "memo", "--hub", hub, "--model", "M", "--customers", str(customers), "--json"]
        result = CliRunner().invoke(cli, [*argv, "--on", "2026-12-26", *typed, *more], catch_exceptions=False)
        return json.loads(result.stdout)

    return run


def answered(memo, **options):
    facts = {}
    while (result := memo(facts, **options))["questions"]:
        facts |= {q["fact"]: KNOWN.get(q["fact"], "no") for q in result["questions"]}
    return facts, result


def test_fifty_customers_need_at_most_ten_facts_and_the_verdict_comes_first(memo):
    facts, result = answered(memo)
    assert len(facts) <= 10
    assert [row["verdict"] for row in result["customers"]] == ["partial"] * 50
    page = Path("memo.html").read_text(encoding="utf-8")
    parts = [
        "For 50, no bar",
        "Facts relied on",
        "once it is no longer needed",
        "SG (duties of AI",
        "Sources",
    ]
    assert sorted(parts, key=page.index) == parts
    memo(facts, "--language", "ja")
    assert "50件に禁止は見つからない" in Path("memo.html").read_text(encoding="utf-8")


def test_each_customer_has_its_own_verdict_and_its_name_stays_text(memo):
    table = f"{HEADER},recipient_listed\n<b>A</b>,JP,JP,\nB,IR,IR,\nC,JP,JP,yes\nD,JP,CN,\n"
    facts, result = answered(memo, table=table)
    assert {"site_tpp", "serves_d5"} <= facts.keys()
    verdicts = {row["customer"]: row["verdict"] for row in result["customers"]}
    assert verdicts == {"<b>A</b>": "partial", "B": "barred", "C": "barred", "D": "partial"}
    assert "<b>A</b>" not in Path("memo.html").read_text(encoding="utf-8")
    large = memo(facts | {"site_tpp": "13000000"}, table=table)["customers"]
    assert {"customer": "D", "verdict": "needs_review", "by": ["US-EAR-744.24-SERVICE"]} in large


def test_a_site_s_file_gives_country_and_size(memo):
    Path("site.yaml").write_text(
        "name: s\ncountry: JP\nowners: o\ndevices: [{device: nvidia-h100-sxm, count: 800}]"
    )
    facts, result = answered(memo, table=f"{HEADER}\nD,JP,CN\n", hub="site.yaml")
    assert ("site_tpp" in facts, result["verdict"]) == (False, "needs_review")


@pytest.mark.parametrize(
    ("facts", "table", "hub", "says"),
    [
        ({"end_ues": "civil"}, None, "JP", "end_use"),
        ({"recipient_listed": "perhaps"}, None, "JP", "true or false"),
        ({}, "customer,country\nA,JP\n", "JP", "no column headquarters"),
        ({}, f"{HEADER}\nA,,JP\n", "JP", "row 2, column country"),
        ({}, f"{HEADER},recipient_lsted\nA,JP,JP,yes\n", "JP", "recipient_listed"),
    ],
)
def test_wrong_input_is_named(memo, facts, table, hub, says):
    with pytest.raises(InputError, match=says):
        memo(facts, table=table, hub=hub)


def test_a_signed_memo_is_the_subject_of_an_entry_that_names_no_customer(memo):
    with settled() as served:
        result = memo(KNOWN, "--append", "--home", str(served.home.path))
        [entry] = served.client.entries(result["index"], result["index"] + 1)
    statement = Envelope.parse(entry).statement()
    assert statement.subjects[0].digest == Digest.of(Path("memo.html").read_bytes())
    assert b"Example" not in statement.to_bytes()


def test_a_question_is_understood_without_the_one_before_it(memo):
    facts = {"origin": "US", "ops": "6e24", "flop": "6e24", "site_tpp": "2000000", "modifier": "no"}
    facts |= {"generates_language_or_t2i_t2v": "yes"}
    result = memo(facts, table="顧客,国,本社\nA,DE,DE\nB,SG,CN\nC,JP,\n")
    words = {question["fact"]: question["words"] for question in result["questions"]}
    assert "in the EU" in words["placed_on_market"]
    assert "China" in words["serves_d5"]
