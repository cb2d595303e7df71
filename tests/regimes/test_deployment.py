"""One deployment gets one verdict, whether it is asked of `grant request`, of the memo or of placement."""

import csv
import json
import random
import re
from dataclasses import dataclass, field, replace
from datetime import date

import pytest
from click.testing import CliRunner

from mythos.cli import cli
from mythos.errors import GrantError, MythosError
from mythos.evidence.predicates import Determination
from mythos.operations.memos.facts_file import ABOUT_THE_MODEL
from mythos.operations.regimes import facts_template, read_question
from mythos.place import read_problem
from mythos.place.law import check_routes
from mythos.regimes import deployment, shipped
from mythos.regimes.deployment import PARTY_FACTS, determine_case, is_restricted, route_legs, with_defaults
from mythos.regimes.determine import read_route
from mythos.regimes.verdict import KINDS, Verdict

from .test_verdict import ALARMING

DAY = date(2026, 12, 26)
MODEL = {
    "weights": "closed", "ops": "3e24", "flop": "3e24", "subject_to_ear": True, "us_developer": True,
    "meti_inform": False, "fefta_listed": False, "data_jp_personal": False, "data_us_personal": False,
    "parameters": "1e11", "cn_top_ten": False,
}  # fmt: skip
CHANGES_TO_THE_MODEL = [
    {},
    {"weights": "open", "subject_to_ear": False, "us_developer": False},
    {"ops": "2e26", "flop": "2e26"},
    {"data_us_personal": True},
    {"data_jp_personal": True, "appi28_gateway": "none"},
]
ABOUT_A_PARTY = [change for change in ALARMING if change.keys() <= PARTY_FACTS]


def screened(country):
    harmless = {
        "recipient_listed": False,
        "listed_owner_share": "0",
        "end_use": "civil",
        "occupied_region": False,
    }
    return {"recipient_hq": country, "controlled_from": country, **harmless}


def known(facts):
    return {name: value for name, value in facts.items() if value is not None}


@dataclass(frozen=True)
class Deal:
    origin: str = "US"
    hub: str = "JP"
    served: str = "JP"
    model: dict = field(default_factory=lambda: MODEL)
    operator: dict = field(default_factory=lambda: screened("JP"))
    customer: dict = field(default_factory=lambda: screened("JP"))
    tpp: int = 2_000_000
    serves: bool | None = None

    @property
    def serves_d5(self):
        """Unless the deal says otherwise, a restricted party gets more than the rules allow."""
        is_any_restricted = any(is_restricted(party, shipped()) for party in (self.operator, self.customer))
        return is_any_restricted if self.serves is None else self.serves

    def changed(self, party, change):
        return replace(self, **{party: known(getattr(self, party) | change)})

    def file(self, folder, *, with_customer):
        facts = self.model | self.operator | {"site_tpp": str(self.tpp), "serves_d5": self.serves_d5}
        document = {"route": f"{self.origin}:{self.hub}:weights", "facts": facts}
        if with_customer:
            document["route"] += f",{self.hub}:{self.served}:api"
            document["customers"] = [{"country": self.served, **self.customer}]
        (path := folder / "facts.json").write_text(json.dumps(document))
        return path


def write_table(path, row):
    with path.open("w", newline="") as file:
        csv.writer(file).writerows([row.keys(), row.values()])


def as_columns(party, headquarters):
    return {headquarters if name == "recipient_hq" else name: value for name, value in party.items()}


def request(estate, facts, *options):
    """Request a grant, and return the logged verdict and whether the request was refused."""
    argv = [
        "grant",
        "request",
        "--weights",
        "model",
        "--name",
        "model",
        "--hub",
        "host",
        "--facts",
        str(facts),
    ]
    argv += [
        "--sealed",
        str(estate.folder / "sealed"),
        "--out",
        str(facts.with_name("request.json")),
        "--new",
    ]
    estate.now = estate.now.plus(1)
    result = CliRunner().invoke(cli, [*argv, *options, "--home", str(estate.folder / "owner")])
    assert result.exception is None or isinstance(result.exception, GrantError), result.exception

    record = estate.party("owner").follower(own=False).update()
    return Verdict.of(record.all(Determination)[-1][1]).kind, result.exception is not None


def by_grant(deal, folder, estate):
    verdict, refused = request(estate, deal.file(folder, with_customer=True))
    assert (
        refused
        or verdict not in {"barred", "needs_review", "needs_fact"}
        or deal.customer.get("owner_refused")
    )
    return verdict


def by_memo(deal, folder):
    row = {"customer": "A", "country": deal.served, **as_columns(deal.customer, "headquarters")}
    write_table(folder / "customers.csv", row)
    argv = ["regimes", "memo", "--hub", deal.hub, "--model", str(deal.file(folder, with_customer=False))]
    argv += ["--customers", str(folder / "customers.csv"), "--out", str(folder / "memo.html")]
    for name in sorted(deal.model.keys() - ABOUT_THE_MODEL):
        argv += ["--fact", f"{name}={deal.model[name]}"]
    result = CliRunner().invoke(cli, [*argv, "--on", str(DAY), "--json"], catch_exceptions=False)
    return json.loads(result.stdout)["verdict"]


def by_placement(deal, folder):
    """Judge a site whose chips are already there, since neither of the other two examines their shipment."""
    site = {"site": "S", "country": deal.hub, "power_mw": 1, "price_per_kwh": 1, "other_tpp": deal.tpp - 8}
    write_table(folder / "sites.csv", site | as_columns(deal.operator, "operator_hq"))
    region = {"region": "R", "country": deal.served, "tokens_per_second": 1}
    write_table(folder / "demand.csv", region | as_columns(deal.customer, "customer_hq"))
    server = dict.fromkeys(("chips", "kw", "tokens_per_second", "cost_per_day"), 1) | {"ships_from": deal.hub}
    server["facts"] = {"tops": 1, "bits": 8, "die_mm2": 800, "item": "cpu", "subject_to_ear": False}
    plan = {"sites": "sites.csv", "demand": "demand.csv", "weights_from": deal.origin}
    plan["facts"] = deal.model | {"serves_d5": deal.serves_d5}
    plan |= {"servers": {"one": server}, "unserved_cost_per_million_tokens": 1}
    (folder / "plan.yaml").write_text(json.dumps(plan))

    law = check_routes(read_problem(folder / "plan.yaml", shipped()), DAY, shipped())
    band = law.unlicensed["S"][0]
    reasons = [
        obstacle.reason for obstacle in band.obstacles | band.routes[0] if obstacle.transfer != "chips"
    ]
    coverage = tuple(entry for entries in law.coverage.values() for entry in entries)
    return min([*reasons, Verdict(str(DAY), coverage).kind], key=KINDS.index)


@pytest.fixture
def verdict_of(estate, tmp_path):
    def judge(deal):
        verdicts = [by_grant(deal, tmp_path, estate), by_memo(deal, tmp_path), by_placement(deal, tmp_path)]
        assert len(set(verdicts)) == 1, (verdicts, deal)
        return verdicts[0]

    return judge


@pytest.mark.parametrize("party", ["operator", "customer"])
def test_an_alarming_fact_about_either_party_gives_all_three_a_worse_verdict(verdict_of, party):
    assert verdict_of(Deal()) == "clear"
    for change in ABOUT_A_PARTY:
        assert verdict_of(Deal().changed(party, change)) in {"barred", "needs_review"}, change


@pytest.mark.parametrize("fact", ["recipient_listed", "listed_owner_share", "end_use"])
def test_what_is_stated_about_one_party_does_not_clear_the_other(verdict_of, fact):
    for party in ("operator", "customer"):
        assert verdict_of(Deal().changed(party, {fact: None})) == "needs_fact"


def random_deal(rng):
    hub = rng.choice(["JP", "JP", "US", "DE", "SG", "KR"])
    served = rng.choice([hub, hub, "JP", "US", "DE", "IN", "CN", "UA"])
    deal = Deal(
        origin=rng.choice(["US", "US", "JP", "DE", "GB", "CN"]),
        hub=hub,
        served=served,
        model=MODEL | rng.choice(CHANGES_TO_THE_MODEL),
        operator=screened(hub),
        customer=screened(served),
        tpp=rng.choice([2_000_000, 300_000_000]),
        serves=rng.choice([None, None, False]),
    )
    changes = [{}, {"end_use": None}, {"recipient_hq": "CN"}, rng.choice(ABOUT_A_PARTY)]
    return deal.changed(rng.choice(["operator", "customer"]), rng.choices(changes, [3, 1, 1, 1])[0])


@pytest.mark.parametrize("count", [20, pytest.param(400, marks=pytest.mark.soak)])
def test_generated_deployments_get_the_same_verdict_from_all_three(verdict_of, count):
    rng = random.Random(count)
    deals = [random_deal(rng) for _ in range(count)]

    # All deals are for the same weights, and a grant judges the largest figure ever stated about them.
    deals.sort(key=lambda deal: float(deal.model["ops"]))
    assert len(set(map(verdict_of, deals))) >= 4


@pytest.mark.parametrize(
    "site",
    [
        {"recipient_hq": "CN", "controlled_from": "CN"},
        {"site_tpp": "300000000", "serves_d5": True},
        {"site_tpp": "300000000", "serves_d5": False, "controlled_from": "CN"},
        {"site_tpp": "300000000", "owner_refused": True},
        {"d5_main_user": True},
    ],
)
@pytest.mark.parametrize("route", ["US:JP:weights", "JP:JP:none"])
def test_a_grant_to_serve_is_judged_with_the_serving(estate, tmp_path, route, site):
    path = tmp_path / "facts.json"
    path.write_text(json.dumps({"route": route, "facts": MODEL | screened("JP") | site}))
    assert request(estate, path) == ("needs_review", True)


def test_the_owner_is_told_what_the_approvers_will_miss(estate, tmp_path):
    def warnings(facts, *options):
        (path := tmp_path / "facts.json").write_text(json.dumps({"route": "US:JP:weights", "facts": facts}))
        estate.warnings.clear()
        assert request(estate, path, *options)[1] is False
        return " ".join(line for line in estate.warnings if "facts" in line.lower())

    complete = MODEL | screened("JP")
    incomplete = complete | {"end_use": None}
    assert warnings(complete) == ""
    assert re.search(
        "Facts are missing.*state end_use in", warnings(incomplete, "--override", "Ann: we know")
    )
    assert "end_use: military" in warnings(complete, "--end-use", "defence")


def test_an_approver_is_shown_the_facts_about_each_customer(estate, tmp_path):
    assert request(estate, Deal().file(tmp_path, with_customer=True)) == ("clear", False)
    assert "customer 1, in JP: the end use: civil" in estate.approve("approver-b", tmp_path / "request.json")


def test_a_route_to_customers_whom_nobody_described_needs_them():
    def verdict(route, **facts):
        return determine_case(read_route(route), MODEL | screened("JP") | facts, DAY, shipped()).verdict()

    undescribed = verdict("US:JP:weights,JP:JP:api", serves_d5=False)
    assert (undescribed.kind, undescribed.needs) == ("needs_fact", ("customers",))
    assert verdict("DE:JP:weights,JP:SG:api", end_use="wmd", subject_to_ear=False, us_developer=False).barred
    assert verdict("JP:JP:api", serves_d5=False).kind == "clear"  # its only recipient is the customer


@pytest.mark.parametrize(
    ("customers", "says"),
    [
        ([{"country": "DE"}], "sends no answers"),
        ([{"recipient_hq": "SG"}], "sends no answers"),
        ([{"country": ["SG"]}], "sends no answers"),
        ([{"country": "SG", "recipient_listed": "perhaps"}], "true or false"),
        ({"country": "SG"}, "customers"),
        (["SG"], "customers"),
    ],
)
def test_a_wrong_customer_is_named(customers, says):
    with pytest.raises(MythosError, match=says):
        route_legs(read_route("US:JP:weights,JP:SG:api"), {"customers": customers}, shipped())


def test_a_party_s_own_answer_replaces_both_forms_of_the_common_one():
    common = {"recipient_controlled_d5": False, "end_use": "civil"}
    assert with_defaults({"controlled_from": "CN"}, common) == {"controlled_from": "CN", "end_use": "civil"}
    assert with_defaults({"recipient_hq": "CN"}, {"recipient_hq_d5": False}) == {"recipient_hq": "CN"}


def test_a_template_asks_about_customers_and_for_the_rules_of_next_year(tmp_path):
    (path := tmp_path / "facts.yaml").write_text(facts_template("US:JP,JP:SG:api", DAY, shipped()))
    facts = read_question(path).with_nulls().facts
    assert "us_state_nexus_ny" in facts
    assert facts["customers"][0].keys() >= screened("SG").keys()


def test_the_file_of_the_manual_lacks_no_fact_with_or_without_its_customer(root, tmp_path):
    page = (root / "docs" / "owner" / "describe-a-model.md").read_text(encoding="utf-8")
    facts, customers = (block.partition("```")[0] for block in page.split("```yaml\n")[1:])
    path = tmp_path / "facts.yaml"

    path.write_text(facts, encoding="utf-8")
    assert read_question(path).determine(DAY, shipped()).verdict().kind == "clear"
    path.write_text(facts + "  meti_inform: false\n  fefta_listed: false\n" + customers, encoding="utf-8")
    assert (
        read_question(path, "US:JP:weights,JP:SG:api").determine(DAY, shipped()).verdict().kind == "partial"
    )


@pytest.mark.parametrize("tie", ["operator_hq", "recipient_hq", "controlled_from"])
def test_an_operator_with_one_restricted_tie_belongs_to_that_country(tie):
    facts = {"operator_hq": "JP", "recipient_hq": "JP", "controlled_from": "JP"} | {tie: "CN"}
    assert deployment.Deployment("JP", facts, shipped()).own_serving().facts["operator_hq"] == "CN"


def test_weights_of_unstated_origin_come_from_an_unknown_country():
    site = deployment.Deployment("JP", MODEL, shipped())

    assert site.weights("").facts["origin"] is None
    assert "origin" not in site.weights("US").facts


@pytest.mark.parametrize(
    ("route", "expected"),
    [("JP:SG:api,JP:KR:api", "country: KR or SG"), ("US:JP:weights", "a leg of answers in the route")],
)
def test_a_customer_off_the_route_is_answered_with_the_countries_that_are_served(route, expected):
    with pytest.raises(MythosError) as refusal:
        route_legs(read_route(route), {"customers": [{"country": "DE"}]}, shipped())
    assert refusal.value.expected == expected
