"""The example's choices, people and story, as the rules and the hub get them."""

import json
import re
from datetime import date

import pytest
from tests.estate import WHEN

from mythos._base.files import write_private
from mythos.console.case import Case, entity_lines, person_lines, verdict_words
from mythos.console.live_case import Live
from mythos.console.served_page import served_page
from mythos.console.story import Demand, Story
from mythos.console.visitor import Visitor
from mythos.errors import InputError
from mythos.texts import TEXTS

TODAY = date(2026, 12, 21)


@pytest.mark.parametrize(
    ("query", "facts"),
    [
        ({}, {"eu_market": False, "serves_d5": False, "owner_refused": False, "recipient_hq": "JP"}),
        ({"site": "DE"}, {"eu_market": True, "recipient_hq": "DE", "controlled_from": "DE"}),
        ({"owners": "DE"}, {"eu_market": True, "recipient_hq": "JP", "controlled_from": "JP"}),
        ({"owners": "CN"}, {"serves_d5": True, "owner_refused": False}),
        ({"owners": "unknown"}, {"serves_d5": False, "owner_refused": True}),
        ({"operations": "1e24"}, {"ops": "1e24", "flop": "1e24"}),
    ],
)
def test_the_choices_become_the_facts_of_the_export(query, facts):
    weights, _, _ = Case.read(query, TODAY).legs
    assert {name: weights.facts[name] for name in facts} == facts


@pytest.mark.parametrize(("owners", "is_foreign"), [("US", False), ("DE", True)])
def test_the_customers_are_where_their_owners_are(owners, is_foreign):
    _, _, answers = Case.read({"owners": owners}, TODAY).legs
    assert (answers.facts["recipient_hq"], answers.facts["recipient_foreign"]) == (owners, is_foreign)


@pytest.mark.parametrize(
    ("query", "is_plain"),
    [
        ({"on": "2023-12-21"}, True),
        ({"on": "2025-06-21"}, False),
        ({"owners": "CN"}, True),
    ],
)
def test_a_verdict_mentions_an_unenforced_licence_unless_it_bars(query, is_plain):
    determination = Case.read(query, TODAY).determine()
    kind = determination.verdict().kind
    assert (verdict_words(determination, "en") == TEXTS["law.verdicts"][kind]["en"]) == is_plain


def test_the_people_are_verified_for_thirty_days_and_no_order_names_a_visitor():
    *_, contractor, visitor = map(json.loads, person_lines(WHEN, ["guest"]).splitlines())
    assert (contractor["id"], contractor["citizenships"]) == ("contractor", None)
    assert (visitor["id"], visitor["entity"], "US" in visitor["citizenships"]) == ("guest", "hospital", True)
    assert visitor["verified_until"] == "2026-07-12T17:21:00Z"

    company = json.loads(entity_lines().splitlines()[0])
    assert company == {
        "id": "machine-works",
        "name": "Machine Works",
        "headquartered_in": "JP",
        "parent": "none",
    }


def test_a_live_case_has_its_story_if_one_was_written(tmp_path):
    write_private(tmp_path / "keys.json", b'{"nurse": "key"}')
    assert Live.read(tmp_path, "unix:/service") == Live({"nurse": "key"}, "unix:/service")

    demand = Demand({"en": "a lease"}, "--lease", {"en": "a day"}, {"en": "an hour"})
    story = Story("model", "JP", {}, "100", "declined", str(WHEN), str(WHEN.plus(1)), "rule.yaml", [demand])
    story.write(tmp_path)
    assert Live.read(tmp_path, "unix:/service").story == story


def test_in_january_the_last_month_is_of_the_year_before():
    def report(period):
        raise InputError(f"{period} is no period")

    body, status = served_page(report, "soon", date(2027, 1, 31), Visitor("en"))
    assert (status, b"soon is no period" in body) == (400, True)
    assert re.findall(r'"\?period=([-\d]*)"', body.decode()) == ["", "2027-01", "2026-12", "2027"]
