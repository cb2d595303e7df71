"""The figures, marks and links on the pages of who is served, of the example case and of operation."""

import html
import re
from dataclasses import replace
from datetime import date

import pytest
from tests.access.made import directive
from tests.console.visiting import OPEN, says
from tests.hub.orders import NOW, people

from mythos.access.directives import Directives
from mythos.access.follow import DirectiveSet
from mythos.access.lineage import Lineage
from mythos.console.case import Case
from mythos.console.case_compute import demands, law_on
from mythos.console.case_page import _comparison, case_page
from mythos.console.directive_pages import _changed, _lifts
from mythos.console.operation_page import Operation, operation_page
from mythos.console.orders import Snapshot
from mythos.console.served_page import served_page
from mythos.console.visitor import Visitor
from mythos.errors import HubError, InputError
from mythos.hub.storage.usage import HourlyUsage
from mythos.regimes import shipped
from mythos.regimes.evaluation import Line
from mythos.units import Instant

TODAY = date(2026, 12, 21)


def text(markup):
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", markup)).split())


def served(period, today, error):
    def report(asked):
        assert asked == period
        raise error

    body, status = served_page(report, period, today, Visitor("en"))
    return body.decode(), status


@pytest.mark.parametrize(
    ("today", "periods"),
    [
        (date(2027, 1, 1), ["2027-01", "2026-12", "2027"]),
        (date(2027, 3, 1), ["2027-03", "2027-02", "2027"]),
        (date(2027, 3, 31), ["2027-03", "2027-02", "2027"]),
    ],
)
def test_last_month_is_offered_on_the_first_and_the_last_day_of_a_month(today, periods):
    page, _ = served(periods[1], today, OSError("no report"))

    assert re.findall(r'href="\?period=([-\d]*)"', page) == ["", *periods]
    assert re.findall(r'period=([-\d]*)" aria-current', page) == [periods[1]]


@pytest.mark.parametrize(
    ("error", "status"), [(InputError("a"), 400), (HubError("b"), 503), (OSError(), 503)]
)
def test_only_a_wrong_period_is_the_visitors_fault(error, status):
    assert served("", TODAY, error)[1] == status


@pytest.fixture(scope="module")
def case():
    query = {"operations": "1e24", "site": "DE", "owners": "CN", "on": "2025-06-21", "order": "owned"}
    return case_page(query, Instant.parse("2026-12-21T23:59:59Z"), Visitor("en")).decode()


def test_each_day_links_to_the_same_case_and_has_its_own_law(case):
    days = re.findall(r'<li><a href="/console/case\?([^"]+)"( aria-current)?.*?<small>(.*?)</small>', case)

    assert [(html.unescape(link), bool(is_current)) for link, is_current, _ in days] == [
        (f"operations=1e24&site=DE&owners=CN&on={day}", day == "2025-06-21")
        for day in ("2023-12-21", "2025-06-21", "2026-12-21")
    ]
    for (*_, law), words in zip(days, ("blocked no export", "not enforced", "rescinded"), strict=True):
        assert words in law


def test_the_choices_are_selected_and_the_chosen_order_refuses_its_people(case):
    assert re.findall(r'value="(\w+)" selected', case) == ["DE", "1e24", "CN"]
    assert re.findall(r'order=(\w+)#order" aria-current', case) == ["owned"]

    rows = case.partition('id="order"')[2].split("<tr")
    assert ["Researcher" in row for row in rows if "barred" in row] == [True]


def test_each_rule_is_a_bar_or_a_duty_or_among_the_others(case):
    steps, _, rest = case.partition('<section class="duties">')
    bars, duties = (set(re.findall("<h3>(.*?)</h3>", part)) for part in (steps, rest))
    others = rest.partition('class="rest"')[2]

    assert bars
    assert duties
    assert not bars & duties
    assert not [title for title in bars | duties if f"<li>{title}:" in others]


@pytest.mark.parametrize(
    ("clause", "fact", "saw", "comparator", "value", "words", "shown"),
    [
        ("a", "size", "3", "ge", "3", "", "size: 3 ≥ 3"),
        ("a", "size", "2", "lt", "3", "", "size: 2 < 3"),
        ("a", "open", "true", "eq", "true", "", "open: yes"),
        ("a", "open", "false", "eq", "true", "", "open: no = yes"),
        ("a", "", "true", "", "", "", "yes"),
        ("status", "", "", "", "2025-01-13 to open", "in_force", "2025-01-13 –"),
        ("status", "", "", "", "2025-01-13 to open", "not_enforced", "not enforced"),
    ],
)
def test_a_clause_shows_the_cases_value_before_the_rules(clause, fact, saw, comparator, value, words, shown):
    assert _comparison(Line(clause, fact, saw, comparator, value, words, "", None), "en", shipped()) == shown


def test_the_example_rule_demands_more_above_its_threshold_and_abroad():
    at, above, abroad = (
        demands(Case(operations, site, "JP", TODAY), "en")
        for operations, site in (("1e26", "JP"), ("3e26", "JP"), ("3e26", "SG"))
    )

    assert (at.threshold, at.conditions) == ("10²⁶", [])
    assert len(abroad.conditions) == len(above.conditions) + 1 > 1


@pytest.mark.parametrize(("day", "words"), [("2023-01-01", "No US rule"), ("2025-02-01", "not due yet")])
def test_the_law_of_a_day_before_any_licence_was_due(day, words):
    assert words in law_on(date.fromisoformat(day), shipped()).text("en")


@pytest.mark.parametrize(("left", "is_told"), [(7 * 86_400, True), (7 * 86_400 + 1, False)])
def test_the_operator_sees_the_bytes_of_all_tenants_and_the_last_week_of_the_grant(left, is_told):
    used = {"a": HourlyUsage(1000, 1, 2, 3.0), "b": HourlyUsage(3000, 4, 5, 6.0)}
    state = replace(OPEN, grant_until=NOW.plus(left))

    page = operation_page(Operation(0, 0, 0, None, None, used, [], NOW, state, None), Visitor("en")).decode()

    assert "4.0 kB" in page
    assert "b 4 5 3.0 kB 6 s a 1 2 1.0 kB 3 s" in text(page)
    assert says(page, "operation", "ending") == is_told


def test_a_preview_counts_only_people_whose_decision_changes():
    counts = {"allow": 1, "allow -> refuse": 2, "refuse -> allow": 4, "refuse": 8}

    assert (_changed(counts), _changed(counts, "allow")) == (6, 2)


@pytest.mark.parametrize(
    ("refused", "allowed", "lifts"), [("n", "n", True), ("n", "*", True), ("*", "n", True), ("n", "m", False)]
)
def test_a_refusal_of_a_model_that_is_not_served_here_is_lifted_by_its_name(refused, allowed, lifts):
    refusal = directive("order", models=[refused], effective=str(NOW.plus(-60)))
    allow = directive("relief", "allow", models=[allowed], effective=str(NOW))
    snapshot = Snapshot(DirectiveSet(law=Directives.of([refusal, allow])), Lineage(), people(), NOW, "m")

    assert _lifts(allow, refusal, snapshot) == lifts


@pytest.mark.parametrize(
    ("error", "status"), [(InputError("no"), 400), (HubError("no"), 503), (OSError(), 503)]
)
def test_a_report_that_cannot_be_read_is_not_blamed_on_the_request(error, status):
    assert served("2026-11", TODAY, error)[1] == status
