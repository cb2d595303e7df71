"""The pages follow the state of their hub, of its log and of its directive service."""

import asyncio
import html
import re
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.access.made import directive
from tests.console.test_ask_page import CATALOG
from tests.console.visiting import CLOSED, OPEN, ORDER, keys, says, site
from tests.hub.orders import NOW, people

from mythos.access.directives import Directives
from mythos.access.follow import DirectiveSet
from mythos.console.directive_pages import file_name
from mythos.console.orders import Orders, compose, sessions
from mythos.errors import LogError
from mythos.hub.storage.usage import HourlyUsage
from mythos.texts import TEXTS

__all__ = ["keys", "site"]


def seen(site, path, visitor="operator"):
    return site.visit(visitor, f"GET {path}").text


def running(*askers):
    askings = (SimpleNamespace(principals=("key", name), model=model) for name, model in askers)
    return {number: SimpleNamespace(asking=asking) for number, asking in enumerate(askings)}


def test_the_front_page_tells_digest_and_retention_only_after_a_sign_in(site):
    site.options["live"] = None
    for visitor, is_told in (("stranger", False), ("tenant", True)):
        page = seen(site, "/", visitor)
        assert "tiny-model" in page
        assert says(page, "premises", "software-only")
        assert (str(OPEN.weights) in page, "7 days" in page) == (is_told, is_told)
        assert not says(page, "hub", "stopped")

    site.enforcement.denied = "rolled_back"
    assert says(seen(site, "/"), "hub", "stopped")
    site.keeper.state = CLOSED
    assert CLOSED.message in seen(site, "/")


def test_the_chat_page_names_the_model_and_what_is_kept(site):
    page = seen(site, "/console/chat", "tenant")
    assert "tiny-model" in page
    assert "7 days" in page


def test_a_closed_hub_is_shown_as_closed_in_the_example_and_gives_no_order(site):
    site.keeper.state = CLOSED
    assert says(seen(site, "/"), "case", "revocation-stopped")
    assert site.visit("operator", "POST /console/case/order").json()["error"]["code"] == "lease_ended"
    assert site.service.signed == []


def test_an_answer_without_a_chart_gets_no_content(site):
    assert site.visit("tenant", "POST /console/ask/chart").status_code == 204


def test_the_example_questions_are_the_visitors_own(site, tmp_path):
    for name, person in (("sales", "company"), ("wages", "somebody-else")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "catalog.yaml").write_text(CATALOG.replace("aoi", person), encoding="utf-8")
        site.parts.desk.data[name] = SimpleNamespace(folder=tmp_path / name)

    page = seen(site, "/console/ask?language=ja", "tenant")
    assert "受注金額" in page
    assert re.findall('<option value="(sales|wages)"', page) == ["sales"]


def test_life_and_audits_are_two_pages_and_only_a_rehearsal_offers_to_revoke(site):
    assert "have never been audited" in seen(site, "/console/audits")
    assert "/console/life/revoke" in seen(site, "/console/life")
    assert site.record.is_serving

    site.orders.signs = False
    assert "/console/life/revoke" not in seen(site, "/console/life")


def test_the_life_page_says_why_there_is_no_dossier(site):
    site.keeper.state = CLOSED
    site.record.failure = LogError("the log is away")
    response = site.visit("operator", "GET /console/life")
    assert (response.status_code, "the log is away" in response.text) == (503, True)
    assert not site.record.is_serving

    site.keeper.last_weights = None
    assert CLOSED.message in seen(site, "/console/life")
    assert site.visit("operator", "GET /console/dossier").status_code == 303

    site.keeper.state = replace(OPEN, lease={"sealed": False})
    assert site.visit("operator", "GET /console/life").headers["location"] == "/console/operation"


def test_the_operation_page_has_each_figure_under_its_own_name(site):
    site.parts.admission = SimpleNamespace(live=running(("a", "m"), ("b", "m")), waiting=1)
    page = seen(site, "/console/operation")

    figures = dict(re.findall("<dt>(.*?)</dt><dd>(.*?)</dd>", page))
    names = [TEXTS["operation"][name]["en"] for name in ("live", "waiting", "restarts")]
    assert [figures[name] for name in names] == ["2", "1", "3"]
    assert "4,321" in page
    assert "prometheus" in page


@pytest.mark.parametrize(("size", "days"), [(700, "7 days"), (None, "40 days")])
def test_the_size_of_the_weights_comes_from_the_engine_or_else_from_the_log(site, size, days):
    site.keeper.state = replace(OPEN, size=size)
    site.callers.seen = lambda _now: asyncio.sleep(0, ({"acme": HourlyUsage(bytes=100)}, []))
    assert f"<dd>{days}</dd>" in seen(site, "/console/operation")


@pytest.mark.parametrize("path", ["/console/operation", "/console/directives"])
@pytest.mark.parametrize(
    ("halted", "denied", "status", "trouble"),
    [
        ("", "", 200, None),
        ("", "", 503, "silent"),
        ("", "", None, "silent"),
        ("", "rolled_back", 200, "rolled_back"),
        ("other_history", "rolled_back", 200, "other_history"),
    ],
)
def test_an_operator_is_told_why_directives_stop_the_hub(site, path, halted, denied, status, trouble):
    site.enforcement.halted = halted
    site.enforcement.denied = denied
    site.service.status = status
    page = seen(site, path)

    assert says(page, "directives", "silent") == (trouble == "silent")
    assert re.findall("rolled_back|other_history", page) == ([trouble] if denied else [])


@pytest.mark.parametrize(("status", "said"), [(200, "reached"), (404, "waits"), (None, "silent")])
def test_the_reach_page_tells_an_unsigned_directive_from_a_silent_service(site, status, said):
    site.service.status = status
    page = seen(site, "/console/directives/reach?id=a/b")
    assert [key for key in ("reached", "waits", "silent") if says(page, "directives", key)] == [said]
    assert site.service.read == ([("/v1/status/a%2Fb", b"")] if status else [])


def test_the_overview_and_the_draft_begin_with_the_newest_directive(site):
    later = directive("later", authority="jp-meti", effective=str(NOW))
    site.enforcement.followed.held = DirectiveSet(law=Directives.of([ORDER, later]))

    links = re.findall(r"reach\?id=(\w+)", seen(site, "/console/directives"))
    assert (links[0], links[-1]) == ("later", "order")
    assert site.service.read == [("/v1/status/later", b"")]

    form = seen(site, "/console/directives/draft")
    assert re.findall('<option value="([^"]+)"></option>', form) == ["jp-meti", "us-bis"]
    assert 'value="tiny-model"' in form
    assert "located_in" not in form


def test_decisions_wait_for_a_model_and_outlast_it(site):
    person = "GET /console/directives/person?id=robot"
    site.keeper.state = CLOSED
    assert says(seen(site, "/console/directives"), "directives", "opening")
    assert site.visit("operator", person).headers["location"] == "/console/directives"

    for site.keeper.state in (OPEN, CLOSED):
        assert "cite of order" in site.visit("operator", person).text


def test_a_hub_without_directives_says_so(site):
    site.options["orders"] = None
    assert says(seen(site, "/console/directives"), "directives", "unenforced")


def test_a_preview_counts_the_answers_that_a_draft_would_cut(site):
    site.enforcement.followed.held = DirectiveSet()
    site.parts.admission.live = running(("foreign", "m"), ("foreign", "m"), ("citizen", "m"))
    assert sessions(site.parts.admission) == {("foreign", "m"): 2, ("citizen", "m"): 1}

    form = {"who": "citizen_of", "of": "jp", "model": "m", "effect": "refuse", "authority": "us-bis"}
    site.orders.signs = False
    page = site.visit("operator", "POST /console/directives/draft", form).text
    assert "cut off: 2" in page
    assert "/console/directives/issue" not in page


def test_a_key_is_refused_once_and_nobodys_location_is_known(site):
    everybody = directive("everybody", effective=str(NOW))
    site.enforcement.followed.held = DirectiveSet(law=Directives.of([everybody]))
    assert [answer["id"] for answer in site.orders.snapshot("m", NOW).refused(["robot"])] == ["robot"]

    in_china = directive("in-china", who={"located_in": ["CN"]}, effective=str(NOW))
    site.enforcement.followed.held = DirectiveSet(law=Directives.of([in_china]))
    site.enforcement.people = people(citizen={"located_in": "JP"})
    [decision] = site.orders.snapshot("m", NOW).decision("citizen")
    assert (decision["reason"], list(decision["needs"])) == ("needs_fact", ["located_in"])


def test_a_hub_that_has_not_started_has_no_trouble_and_knows_nobody():
    orders = Orders("unix:/directives")
    assert (orders.signs, orders.trouble, orders.snapshot("m", NOW).people.persons) == (False, "", {})


@pytest.mark.parametrize(
    ("fields", "line"),
    [
        ({"who": "citizen_of", "of": " cn, ,hk "}, 'who: {"citizen_of": ["CN", "HK"]}'),
        ({"who": "entity_in", "of": "acme, b"}, 'lists: {"named": ["acme", "b"]}'),
        ({"authority": " us-bis "}, 'id: "us-bis-2026-06-12"'),
        ({}, 'id: "order-2026-06-12"'),
        ({}, 'effective: "2026-06-12T21:21:01Z"'),
        ({"effective": "2026-07-01T09:30"}, 'effective: "2026-07-01T09:30:00Z"'),
        ({"ends": "2026-08-01T09:30"}, 'ends: "2026-08-01T09:30:00Z"'),
        ({"ends": "2026-08-01T09:30:15Z"}, 'ends: "2026-08-01T09:30:15Z"'),
        ({"effect": "allow"}, 'effect: "allow"'),
        ({"cite": " "}, "cite: null"),
    ],
)
def test_each_field_of_the_form_reaches_the_draft(fields, line):
    assert line in compose(fields, DirectiveSet(), NOW.plus(0.25)).decode().splitlines()


def test_a_file_name_cannot_be_taken_for_an_option():
    assert file_name("--all-1.2") == "all-1.2.yaml"


def words(page):
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", page)).split())


@pytest.mark.parametrize(
    ("visitor", "sentence"),
    [("tenant", "Your people here: 2. Refused now: 1."), ("person", "May staff use this model?")],
)
def test_a_tenant_of_several_people_gets_their_list_and_one_person_their_decision(site, visitor, sentence):
    assert sentence in words(seen(site, "/console/directives", visitor))


def test_an_unreadable_draft_comes_back_with_its_problem_and_cannot_be_signed(site):
    text = ORDER.document.decode().replace("refuse", "ponder")
    page = site.visit("operator", "POST /console/directives/draft", {"text": text}).text

    assert "This is not a directive yet" in page
    assert text in html.unescape(page)
    assert "ponder" in html.unescape(page).replace(text, "")
    assert "/console/directives/issue" not in page


def test_before_the_first_directive_everybody_is_served(site):
    site.enforcement.followed.held = DirectiveSet()
    assert "Everybody with a key is served." in seen(site, "/console/directives")


@pytest.mark.parametrize("path", ["/console/chat", "/console/directives/draft"])
def test_the_forms_of_a_closed_hub_name_no_model(site, path):
    site.keeper.state = CLOSED
    response = site.visit("operator", f"GET {path}")
    assert (response.status_code, "tiny-model" in response.text) == (200, False)


@pytest.mark.parametrize(
    ("absent", "path"), [("orders", "life"), ("orders", "operation"), ("log", "operation")]
)
def test_a_page_needs_no_optional_part_of_the_hub(site, absent, path):
    del site.options[absent]
    response = site.visit("operator", f"GET /console/{path}")

    assert response.status_code == 200
    assert "/console/life/revoke" not in response.text
    assert not says(response.text, "directives", "silent")


def test_an_organisation_without_a_name_is_shown_by_its_id(site):
    assert site.orders.snapshot("m", NOW).company("unlisted") == "unlisted"


def test_a_key_is_listed_as_refused_whichever_of_its_principals_is(site):
    chains = {
        "first": (("person", "foreign"), ("tenant", "citizen")),
        "last": (("person", "citizen"), ("tenant", "foreign")),
        "neither": (("person", "citizen"),),
    }
    site.enforcement.people = replace(people(), chains=chains)

    assert [answer["id"] for answer in site.orders.snapshot("m", NOW).refused(chains)] == ["first", "last"]


def test_a_tenant_does_not_see_the_people_of_one_with_a_similar_name(site):
    chains = {"staff": (("person", "staff"), ("tenant", "company-2"))}
    site.enforcement.people = replace(people(), chains=chains)

    assert site.visit("tenant", "GET /console/directives/person?id=staff").status_code == 303


def test_a_person_whose_facts_have_expired_is_shown_as_refused(site):
    site.enforcement.people = people(citizen={"verified_until": str(NOW.plus(60))})

    assert not list(site.orders.snapshot("m", NOW).refused(["citizen"]))
    assert list(site.orders.snapshot("m", NOW.plus(61)).refused(["citizen"]))
