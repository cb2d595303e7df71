"""From a hub, a model and a table of customers to a memo, with few facts typed."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from tests.estate import settled

from mythos.cli import cli
from mythos.errors import InputError
from mythos.evidence import Envelope
from mythos.operations.memos.facts_file import ABOUT_THE_MODEL, ABOUT_THE_SITE, take_from
from mythos.operations.regimes import LegalCase
from mythos.operations.regimes.typed_facts import typed_fact
from mythos.regimes import shipped
from mythos.regimes.determine import read_route
from mythos.regimes.verdict import KINDS
from mythos.texts import TEXTS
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
    assert [row["verdict"] for row in result["customers"]] == ["partial"] + ["clear"] * 49
    page = Path("memo.html").read_text(encoding="utf-8")
    parts = [
        "No bar in the law examined: 49",
        "Valid until 2027-01-09",
        "Facts relied on",
        "no longer needed",
        "Sources",
    ]
    assert sorted(parts, key=page.index) == parts


MIXED = f"""{HEADER}
Bank,JP,JP
Works,DE,DE
Labs,IN,IN
Games,KR,KR
Shop,US,US
Mill,VN,VN
Cloud,SG,CN
Portal,CN,CN
Oil,AE,IR
Tehran,IR,IR
Shell,JP,
"""


def rows(language="en"):
    page = Path("memo.html").read_text(encoding="utf-8")
    assert f'<html lang="{language}">' in page
    return [
        " ".join(re.sub("<[^>]+>", " ", row).split()) for row in re.findall("<tr.*?</tr>", page, re.DOTALL)
    ]


def test_a_mixed_table_needs_at_most_ten_answers_and_gets_all_five_verdicts(memo):
    facts, result = answered(memo, table=MIXED)
    assert len(facts) <= 10, facts
    verdicts = {row["customer"]: row["verdict"] for row in result["customers"]}
    assert [verdicts[name] for name in ("Tehran", "Oil", "Shell", "Mill", "Bank")] == list(KINDS)


def test_a_memo_names_its_author_and_whom_each_duty_binds_in_both_languages(memo):
    facts, _ = answered(memo, table=MIXED)
    result = memo(facts, "--author", "Export desk", table=MIXED)
    english = rows()
    assert result["valid_until"] == "2027-01-09"
    assert "Prepared by Export desk" in english
    [retention] = [row for row in english if "one year at least" in row]
    assert re.match(r"India \[\d+\] The customer that holds the personal data for Labs", retention)
    memo(facts, "--author", "Export desk", "--language", "ja", table=MIXED)
    japanese = rows("ja")
    assert [re.findall(r"\[\d+\]", row) for row in japanese] == [
        re.findall(r"\[\d+\]", row) for row in english
    ]
    assert any("国連・他国の制裁" in row for row in japanese)
    assert not re.search(r"(?:\b[a-z]+ ){3}", " ".join(japanese))


def test_what_can_bar_is_asked_first_and_nothing_is_asked_for_a_barred_customer(memo):
    asked = [question["fact"] for question in memo({}, table=f"{HEADER}\nA,DE,DE\n")["questions"]]
    assert asked[:3] == ["origin", "recipient_listed", "end_use"]
    assert not {"flop", "mod_flop", "base_flop", "listed_owner_share"} & set(asked)
    assert memo({"origin": "US"}, table=f"{HEADER}\nA,IR,IR\n")["questions"] == []


@pytest.mark.parametrize(
    ("column", "cell", "verdict"),
    [
        ("listed_owner_share", "60%", "needs_review"),
        ("listed_owner_share", "unknown", "needs_fact"),
        ("controlled_from", "IR", "needs_review"),
        ("controlled_from", "JP", "clear"),
        ("recipient_controlled_d5", "yes", "needs_fact"),
        ("recipient_listed", "不明", "needs_fact"),
        ("end_use", "Military", "needs_review"),
    ],
)
def test_a_row_counts_for_more_than_an_answer_for_everybody(memo, column, cell, verdict):
    facts = KNOWN | {"recipient_listed": "no", "controlled_from": "JP", "serves_d5": "no"}
    result = memo(facts, table=f"{HEADER},{column}\nA,JP,JP,{cell}\nB,JP,JP,\n")
    assert {row["customer"]: row["verdict"] for row in result["customers"]} == {"A": verdict, "B": "clear"}


def test_a_fact_that_could_stop_a_customer_is_asked_and_not_assumed(memo):
    def asked(hub):
        return {q["fact"] for q in memo({"origin": "US"}, table=f"{HEADER}\nA,JP,JP\n", hub=hub)["questions"]}

    assert "data_jp_personal" in asked("US") - asked("JP")


@pytest.mark.parametrize(
    ("fact", "text", "value"),
    [
        *(
            ("site_tpp", text, "1013000")
            for text in ("1,013,000", "1 013 000", "１，０１３，０００", "1.013M", "101.3万")
        ),
        *(("ops", text, "3e24") for text in ("3e24", "3E+24", "3 × 10^24", "3x10²⁴")),
        ("listed_owner_share", "49.9 %", "0.499"),
        ("placed_on_market", "2025年8月2日", "2025-08-02"),
        *(("site_tpp", text, None) for text in ("1,5", "0,500", "12,00,000", "1.013.000", "12 mio", "-3")),
    ],
)
def test_numbers_are_read_as_people_type_them_and_never_guessed_at(fact, text, value):
    if value is None:
        with pytest.raises(InputError, match="not a number"):
            typed_fact(fact, text, shipped())
    else:
        assert typed_fact(fact, text, shipped()) == value


def test_each_customer_has_its_own_verdict_and_its_name_stays_text(memo):
    table = f"{HEADER},recipient_listed\n<b>A</b>,JP,JP,\nB,IR,IR,\nC,JP,JP,yes\nD,JP,CN,\n"
    facts, result = answered(memo, table=table)
    assert {"site_tpp", "serves_d5"} <= facts.keys()
    verdicts = {row["customer"]: row["verdict"] for row in result["customers"]}
    assert verdicts == {"<b>A</b>": "clear", "B": "barred", "C": "barred", "D": "clear"}
    assert "<b>A</b>" not in Path("memo.html").read_text(encoding="utf-8")
    large = memo(facts | {"site_tpp": "13000000", "serves_d5": "yes"}, table=table)["customers"]
    assert {"customer": "D", "verdict": "needs_review", "by": ["US-EAR-744.24-SERVICE"]} in large


def test_a_site_s_file_gives_country_and_size(memo):
    Path("site.yaml").write_text(
        "name: s\ncountry: JP\nowners: o\ndevices: [{device: nvidia-h100-sxm, count: 800}]"
    )
    facts, result = answered(memo, table=f"{HEADER}\nD,JP,CN\n", hub="site.yaml")
    assert ("site_tpp" in facts, facts["serves_d5"], result["verdict"]) == (False, "no", "clear")


def test_a_referral_names_the_licence_and_its_day_unless_counsel_has_decided(memo):
    site = "name: s\ncountry: JP\nowners: o\ndevices: [{device: nvidia-h100-sxm, count: 800}]\n"
    facts = {name: value for name, value in SCREENED.items() if name != "site_tpp"} | {"serves_d5": "yes"}
    table = f"{HEADER}\nD,JP,CN\n"

    Path("site.yaml").write_text(site)
    assert memo(facts, table=table, hub="site.yaml")["verdict"] == "needs_review"
    assert any(re.search("licence where .* until 17 February 2027", row) for row in rows())

    Path("site.yaml").write_text(site + "api: {counts: false, source: the letter of 1 December}")
    assert memo(facts, table=table, hub="site.yaml")["verdict"] == "clear"
    assert "decided by: the letter of 1 December" in Path("memo.html").read_text(encoding="utf-8")


def test_a_share_is_printed_in_per_cent(memo):
    memo(SCREENED, table=f"{HEADER},listed_owner_share\nA,JP,JP,100%\nB,JP,JP,0.125\n")
    assert re.findall(r"share of listed owners ([^)]+)", " ".join(rows())) == ["100%", "12.5%"]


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
    facts = {
        "origin": "US",
        "ops": "6e24",
        "flop": "6e24",
        "site_tpp": "2000000",
        "recipient_controlled_d5": "no",
    }
    result = memo(facts, table="顧客,国,本社\nA,DE,DE\nB,SG,CN\nC,JP,\n")
    words = {question["fact"]: question["words"] for question in result["questions"]}
    assert "in the EU" in words["modifier"]
    assert "China" in words["serves_d5"]


SCREENED = KNOWN | dict.fromkeys(("recipient_listed", "recipient_controlled_d5"), "no")
OFFICE = """Customer Name,Country,HQ Country,Sanctions list hit,Sanctioned ownership %,Contact,
Bank,Japan,Japan,No,0,desk,
Marine,Japan,Japan,Yes,,,
Mine,Japan,Japan,No,60,,
Shop,Japan,Japan,,,,
Mill,Japan,Japan,,,,see the note
"""


def verdicts_of(result):
    return {row["customer"]: row["verdict"] for row in result["customers"]}


@pytest.mark.extra("place")
def test_a_column_that_was_not_understood_keeps_its_customers_from_a_clear_verdict(memo):
    result = memo(SCREENED, table=OFFICE)
    assert [name for name, verdict in verdicts_of(result).items() if verdict != "needs_fact"] == ["Shop"]
    assert result["unread_columns"] == ["Sanctions list hit", "Sanctioned ownership %", "Contact", "column 7"]
    assert any("not understood" in row and "Sanctions list hit" in row for row in rows())
    assert any("customers read as marked: 0" in row for row in rows())

    meanings = ("Sanctions list hit=recipient_listed", "Sanctioned ownership %=listed_owner_share")
    meanings += ("Contact=ignore", "column 7=ignore")
    result = memo(SCREENED, *(f"--column={meaning}" for meaning in meanings), table=OFFICE)
    expected = {"Bank": "clear", "Marine": "barred", "Mine": "needs_review", "Shop": "clear", "Mill": "clear"}
    assert verdicts_of(result) == expected
    assert any("no bearing on the law: Contact; column 7" in row for row in rows())
    assert any("customers read as marked: 1" in row for row in rows())


@pytest.mark.parametrize(
    ("column", "says"), [("Contact=listed", "cannot hold"), ("Contract=ignore", "no column 'Contract'")]
)
def test_a_wrong_meaning_of_a_column_is_named(memo, column, says):
    with pytest.raises(InputError, match=says):
        memo({}, "--column", column, table=OFFICE)


def test_every_sheet_of_customers_is_read_and_the_others_are_named(memo):
    import openpyxl

    book = openpyxl.Workbook()
    book.active.title = "Notes"
    book.active.append(["Exported in December"])
    for title, row in (
        ("Asia", ["Bank", "JPN", "Korea, Republic of"]),
        ("Tier #2", ["Total", "日本", "France"]),
    ):
        sheet = book.create_sheet(title)
        for cells in (HEADER.split(","), row, ["Total", 1]):
            sheet.append(cells)
    book.save("book.xlsx")

    assert verdicts_of(memo(SCREENED, "--customers", "book.xlsx")) == {"Bank": "clear", "Total": "clear"}
    assert any("sheets were not read: Notes." in row and "not read: Total; Total." in row for row in rows())
    assert verdicts_of(memo(SCREENED, "--customers", "book.xlsx#Tier #2")) == {"Total": "clear"}
    assert any("sheets were not read: Notes; Asia." in row for row in rows())


@pytest.mark.extra("place")
def test_all_bad_cells_are_named_at_once(memo):
    table = f"{HEADER},end_use\nA,Nippon,JP,\nB,JP,Korea,farming\nC,JP\nD,JP,JP,civil\n"
    with pytest.raises(InputError, match="4 faults") as refused:
        memo({}, table=table)
    for place in (
        "row 2, column country",
        "row 3, column headquarters",
        "row 3, column end_use",
        "row 4 has 2",
    ):
        assert place in str(refused.value)


@pytest.mark.parametrize("language", ["en", "ja"])
def test_the_memo_reads_every_word_that_it_prints_for_a_fact(memo, language):
    words = {key: text[language] for key, text in TEXTS["memo"].items()}
    for name, fact in shipped().vocabulary.items():
        for choice in fact.one_of if name != "transfer" else ():
            assert typed_fact(name, words[f"value-{choice}"], shipped()) == choice

    titles = [
        words[f"label-{name}"]
        for name in ("customer", "country", "headquarters", "end_use", "recipient_listed")
    ]
    table = f"{','.join(titles)}\nA,JP,JP,{words['value-civil']},{words['yes']}\n"
    assert memo(SCREENED, "--language", language, table=table)["verdict"] == "barred"
    assert not re.search("end_use|recipient_listed", " ".join(rows(language)))


def test_what_a_file_says_about_the_operator_clears_no_customer(memo):
    operator = "recipient_hq: JP, controlled_from: JP, listed_owner_share: 0, end_use: civil"
    model = (
        "route: US:JP:weights\nfacts: {weights: closed, ops: 3e24, recipient_listed: %s, " + operator + "}"
    )
    table = f"{HEADER}\nA,JP,JP\n"

    Path("facts.yaml").write_text(model % "false")
    result = memo({}, "--model", "facts.yaml", table=table)
    asked = {question["fact"]: question["words"] for question in result["questions"]}
    assert result["verdict"] == "needs_fact"
    assert asked.keys() == {"recipient_listed", "end_use", "recipient_controlled_d5"}
    assert not any("operator" in words for words in asked.values())
    assert memo(SCREENED, "--model", "facts.yaml", table=table)["verdict"] == "clear"

    Path("facts.yaml").write_text(model % "true")
    assert memo(SCREENED, "--model", "facts.yaml", table=table)["verdict"] == "barred"


def test_a_fact_that_only_the_operator_lacks_is_said_to_be_the_operator_s(memo):
    memo(SCREENED | {"end_use": "unknown"}, table=f"{HEADER},end_use\nA,JP,JP,civil\n")
    assert any("Missing: for the operator, the end use." in row for row in rows())


FILED = {
    "weights": "closed", "ops": "3e24", "recipient_hq": "JP", "controlled_from": "JP", "end_use": "civil",
    "site_tpp": "2000000", "serves_d5": False, "meti_inform": False, "appi28_gateway": "equivalent_system",
    "data_jp_personal": False, "data_us_personal": False,
}  # fmt: skip
MODEL = {"weights", "ops", "origin"}
OPERATOR = {"recipient_hq", "controlled_from", "end_use"}
SITE = {"site_tpp", "serves_d5"}


@pytest.mark.parametrize(
    ("route", "country", "tpp", "typed", "taken"),
    [
        ("US:JP:weights", "JP", None, {}, MODEL | OPERATOR | SITE),
        ("US:JP:weights", "JP", 2_000_000, {"recipient_hq": "JP"}, MODEL | OPERATOR | SITE),
        ("US:JP:weights", "JP", 9_000_000, {}, MODEL | OPERATOR),
        ("US:JP:weights", "JP", None, {"recipient_hq": "SG"}, MODEL),
        ("US:JP:weights", "US", None, {}, MODEL),
        ("JP:SG:api", "JP", None, {}, (MODEL | SITE) - {"origin"}),
        ("JP:SG:api", "SG", None, {}, MODEL - {"origin"}),
    ],
)
def test_a_file_describes_the_model_and_only_its_own_operator_and_site(route, country, tpp, typed, taken):
    filed = take_from(LegalCase(FILED, read_route(route)), country, tpp, typed, shipped())
    assert filed.common.keys() == taken
    assert {*taken, *filed.of_transfer, *filed.not_taken} - {"origin"} == FILED.keys()
    assert ("data_us_personal" in filed.of_transfer) is route.endswith("weights")


def test_every_fact_that_a_file_may_give_is_one_that_the_rules_know():
    assert shipped().vocabulary.keys() >= ABOUT_THE_MODEL | ABOUT_THE_SITE


def test_the_training_data_and_the_prompts_answer_only_for_themselves(memo):
    def asked(hub, route, typed=(), **changes):
        Path("facts.json").write_text(json.dumps({"route": route, "facts": FILED | changes}))
        table = f"{HEADER}\nClinic,JP,JP\n"
        result = memo(SCREENED | dict(typed), "--model", "facts.json", table=table, hub=hub)
        return result["verdict"], {question["fact"]: question["words"] for question in result["questions"]}

    unanswered = {"data_jp_personal": "unknown", "data_us_personal": "unknown"}
    verdict, questions = asked("US", "US:JP:weights", unanswered)
    assert verdict == "needs_fact"
    assert questions["data_jp_personal"].startswith("Prompts hold")

    prompts = {"data_jp_personal": "no", "data_us_personal": "no", "us_chips": "no"}
    assert asked("JP", "US:JP:weights", prompts, recipient_hq="CN")[0] == "clear"
    assert (
        asked("JP", "US:JP:weights", prompts, recipient_hq="CN", data_us_personal=True)[0] == "needs_review"
    )

    _, questions = asked("JP", "US:JP:weights", unanswered, recipient_hq="CN", data_us_personal=None)
    assert "training data" in questions["data_us_personal"]


@pytest.mark.parametrize(
    ("route", "facts", "origin"),
    [
        ("TW:JP:hardware,US:JP:weights", {}, "US"),
        ("JP:SG:api,US:JP:weights", {}, "US"),
        ("JP:SG:api", {}, None),
        ("", {"origin": "TW", "dest": "JP", "transfer": "hardware"}, None),
        ("", {"origin": "US"}, "US"),
    ],
)
def test_only_a_leg_of_weights_says_where_the_model_comes_from(route, facts, origin):
    filed = take_from(LegalCase(facts, read_route(route)), "JP", None, {}, shipped())
    assert filed.common.get("origin") == origin
