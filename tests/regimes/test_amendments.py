"""What an amendment changes for a route, what a signed pack may declare, and how a chart shows rules."""

import json
from datetime import date
from xml.etree import ElementTree

import pytest
from tests.regimes.small_rules import LARGE, clause, pack_of, rule, rule_document, state

from mythos.errors import RegimeError
from mythos.regimes import Leg, shipped
from mythos.regimes.changes import amendments
from mythos.regimes.pack import Edition, amended
from mythos.regimes.picture import BARRED, COLOURS, PERMITTED, draw
from mythos.regimes.sweep import sweep
from mythos.units import Instant

FIRST = date(2027, 1, 1)
LAST = date(2027, 1, 21)
EDITION = Edition("an update", ("counsel",), Instant(0))
SMALL = LARGE | {"value": "1e23"}


@pytest.mark.parametrize(
    ("new", "ops", "expected"),
    [
        (rule(SMALL), "1e24", [(1, "below_threshold", "applies", ())]),
        (rule(SMALL), "1e22", []),
        (rule(SMALL), "1e26", []),
        (rule(SMALL), None, [(1, "in_force", "in_force", ("ops",))]),
        (rule(LARGE | {"reading": "other words"}), None, []),
        (rule(LARGE, obligations=[{"en": "report"}]), "1e26", [(1, "applies", "applies", ())]),
        (rule(LARGE, effect="duty"), "1e26", [(1, "applies", "applies", ())]),
        (
            rule(LARGE, status=[state(None, until="2027-01-21")]),
            "1e26",
            [(21, "applies", "not_in_force", ())],
        ),
        (rule(LARGE, status=[state(None, until="2027-01-22")]), "1e26", []),
        (None, "1e26", [(1, "applies", "not_in_force", ())]),
    ],
)
def test_an_amendment_is_reported_from_the_first_day_on_which_it_can_matter(new, ops, expected):
    legs = [Leg("US", "JP", "weights", {"ops": ops})]
    found = amendments(legs, FIRST, LAST, pack_of(rule(LARGE)), pack_of(new) if new else pack_of())
    assert [(change.on.day, change.was, change.becomes, change.needs) for change in found] == expected


def amended_by(name, document):
    return amended({name: json.dumps(document).encode()}, EDITION)


def test_a_pack_adds_to_the_subjects_that_were_examined_in_a_country():
    pack = amended_by("coverage.yaml", {"KR": {"embargoes": {"instruments": ["KR-AIBA-31"]}}})
    assert pack.coverage["KR"].keys() == {"embargoes", *shipped().coverage["KR"]}
    assert pack.digest != amended_by("coverage.yaml", {}).digest


@pytest.mark.parametrize(
    ("name", "document", "fault"),
    [
        ("coverage.yaml", {"XX": {}}, "ISO 3166"),
        ("coverage.yaml", {"KR": {"taxes": {"instruments": ["KR-AIBA-31"]}}}, "taxes"),
        ("coverage.yaml", {"KR": {"embargoes": {"instruments": []}}}, "at least one"),
        ("coverage.yaml", {"KR": {"embargoes": {"instruments": ["NONE"]}}}, "no instrument"),
        ("places.yaml", {"a": dict.fromkeys(("cite", "source", "checked_on", "confidence"), "H") | {"codes": ["XX"]}}, "ISO 3166"),
        ("rule.yaml", rule_document(clause("scope", "request.attested", "eq", True)), "request.attested"),
    ],
)  # fmt: skip
def test_a_pack_that_names_what_it_cannot_know_is_refused(name, document, fault):
    with pytest.raises(RegimeError, match=fault):
        amended_by(name, document)


def test_a_record_that_was_verified_on_the_same_day_supersedes_the_shipped_one():
    day = shipped()["KR-AIBA-31"].verified_to
    pack = amended_by("rule.yaml", rule_document(LARGE, id="KR-AIBA-31", verified_to=str(day)))
    assert (pack["KR-AIBA-31"].cite, pack["KR-AIBA-31"].user) == ("the act", False)
    assert pack.edition.records == {"KR-AIBA-31": day}


def test_the_chart_colours_each_outcome_over_the_days_and_the_compute_where_it_holds():
    rules = [rule(LARGE, status=[state("2027-01-11")]), rule(SMALL, id="MAY", effect="permission")]
    never = rule(LARGE, id="NEVER", status=[state("2030-01-01")])
    rows = sweep({"ops": "1e26"}, LAST, FIRST, LAST, pack_of(*rules, never))
    chart = ElementTree.fromstring(draw(rows, date(2027, 1, 6), "<title>", 26))

    # The 20 days lie between 390 and 910, and the five powers of ten between 946 and 1246.
    bars = [
        (bar.get("fill"), float(bar.get("x")), float(bar.get("width")))
        for bar in chart.iterfind("{*}rect[@rx]")
        if len(bar)
    ]
    below = COLOURS["below_threshold"]
    assert bars[:3] == [(BARRED, 650, 260), (below, 946, 180), (BARRED, 1126, 120)]
    assert bars[3:] == [(PERMITTED, 390, 520), (below, 946, 60), (PERMITTED, 1006, 240)]
    assert [line.get("d").split()[0] for line in chart.iterfind("{*}path[@stroke-dasharray]")] == [
        "M520.0",
        "M1186.0",
    ]
    assert "NEVER" not in list(chart.itertext())


def test_an_amended_list_of_countries_reaches_the_shipped_rules_that_use_it():
    places = {
        "cite": "a notice",
        "source": "https://law.example",
        "checked_on": "2027-01-01",
        "confidence": "H",
    }

    pack = amended_by("places.yaml", {"jp-appi-equivalent": places | {"codes": ["BR"]}})

    assert any("BR" in leaf.value for _, leaf in pack["JP-APPI-28"].leaves() if isinstance(leaf.value, tuple))
    assert not pack["JP-APPI-28"].user


def test_another_outcome_is_reported_even_if_it_neither_bars_nor_obliges():
    old = pack_of(rule(LARGE, effect="duty"))
    new = pack_of(rule(SMALL, effect="duty"))

    [change] = amendments([Leg("US", "JP", "weights", {"ops": "1e24"})], FIRST, LAST, old, new)

    assert (change.was, change.becomes) == ("below_threshold", "applies")


def test_a_new_rule_is_reported_once_from_its_first_day_on_whichever_leg_it_reaches():
    new = rule(clause("scope", "dest", "eq", "SG"), status=[state("2027-01-05"), state("2027-01-09")])
    legs = [Leg("US", country, "weights") for country in ("JP", "SG", "KR")]

    [change] = amendments(legs, FIRST, LAST, pack_of(), pack_of(new))
    assert (change.on.day, change.becomes) == (5, "applies")


def test_another_deadline_for_the_same_duty_is_reported():
    duties = [{"en": "report", "due": {"en": due}} for due in ("in a month", "at once")]
    old, new = (pack_of(rule(LARGE, obligations=[duty])) for duty in duties)
    assert amendments([Leg("US", "JP", "weights", {"ops": "1e26"})], FIRST, LAST, old, new)


@pytest.mark.parametrize(("ops", "is_reported"), [("1e26", True), ("1e22", False)])
def test_a_prohibition_that_becomes_an_embargo_is_reported_where_it_applies(ops, is_reported):
    legs = [Leg("US", "JP", "weights", {"ops": ops})]
    changes = amendments(legs, FIRST, LAST, pack_of(rule(LARGE)), pack_of(rule(LARGE, embargo=True)))
    assert bool(changes) == is_reported
