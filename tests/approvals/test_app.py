"""Where the approver's console leads, and what it refuses, once a request has become a grant."""

import re
from types import SimpleNamespace

import pytest
from starlette.testclient import TestClient
from tests.custody.parties import stage
from tests.estate import ZERO

from mythos.approvals.app import Console
from mythos.custody import request_digest
from mythos.custody.approval import read_request
from mythos.evidence.oversight import DRIFT
from mythos.evidence.predicates import Incident, Revocation
from mythos.home.law import law_file
from mythos.operations import inbox


@pytest.fixture(scope="module")
def issued():
    with stage() as made:
        estate = made.estate()
        file = estate.request()
        estate.approve("approver-a", file)
        estate.approve("approver-b", file)

        request = request_digest(read_request(file.read_bytes()))
        yield SimpleNamespace(
            estate=estate, grant=estate.issue(file), request=request, party=estate.party("approver-b")
        )


@pytest.fixture
def browser(issued):
    return TestClient(
        Console(issued.party, secret="link").app(),
        "http://127.0.0.1/link/",
        headers={"sec-fetch-site": "same-origin"},
        follow_redirects=False,
    )


def test_the_page_of_a_granted_request_leads_to_its_grant_in_the_same_language(issued, browser):
    response = browser.get(f"request/{issued.request.hex}?language=ja")

    assert response.status_code == 303
    assert response.headers["location"] == f"/link/grant/{issued.grant.hex}?language=ja"


@pytest.mark.parametrize("kind", ["request", "grant", "root"])
def test_the_page_of_something_unknown_leads_to_the_overview(browser, kind):
    assert browser.get(f"{kind}/{ZERO.hex}").headers["location"] == "/link/?language=en"


def test_a_granted_request_cannot_be_approved_again(issued, browser):
    response = browser.post(f"approve/{issued.request.hex}")

    assert response.status_code == 409
    assert "not_waiting" in response.text


@pytest.mark.parametrize("form", [{}, {"reason": " "}])
def test_a_revocation_needs_a_reason(issued, browser, form):
    response = browser.post(f"revoke/{issued.grant.hex}", data=form)

    assert response.status_code == 409
    assert "revocation needs a reason" in response.text


def test_a_grant_stays_revocable_if_the_installed_law_cannot_be_read(issued, browser):
    law = law_file(issued.party.home)
    law.write_text("damaged")
    page = browser.get(f"grant/{issued.grant.hex}").text
    law.unlink()

    assert "The check failed" in page
    assert f"/link/revoke/{issued.grant.hex}" in page


def test_behind_a_sign_in_no_page_opens_without_an_official(issued):
    console = Console(issued.party, secret="link", is_behind_sign_in=True)
    client = TestClient(console.app(), follow_redirects=False)

    assert [client.get(path).status_code for path in ("/", "/link/")] == [403, 403]


def test_only_the_whole_secret_under_the_exact_host_opens_a_page(browser):
    for address in (
        "127.0.0.1/lin/",
        "127.0.0.1/links/",
        "localhost.example/link/",
        "127.0.0.1.example/link/",
    ):
        assert browser.get(f"http://{address}", headers={"remote-user": "Sato"}).status_code == 403


def test_a_page_from_before_a_revocation_approves_nothing_but_can_decline(issued, browser):
    estate = issued.estate
    request = read_request(estate.request().read_bytes())
    digest = request_digest(request).hex
    seen = re.search(r'name="seen" value="(\w+)"', browser.get(f"request/{digest}").text)[1]

    # This withdraws another request, so the grant stays in force for the other tests.
    estate.log(Revocation(ZERO, "misuse", estate.now), "owner")
    for form in ({"seen": seen}, {}):
        assert "page_outdated" in browser.post(f"approve/{digest}", data=form).text
    browser.post(f"decline/{digest}", data={"reason": "too long"})

    answers = inbox.read(issued.party, issued.party.follower().update()).answers_to_request(request)
    assert (answers.signed, answers.declined["Ministry"].reason) == ([], "too long")


def test_without_the_log_the_grant_can_still_be_found_and_revoked(issued, browser, monkeypatch):
    issued.party.follower().update()
    monkeypatch.setattr(issued.estate.network, "away", True)

    overview = browser.get("").text

    assert "The log does not answer" in overview
    assert f"/link/grant/{issued.grant.hex}" in overview
    assert f"/link/revoke/{issued.grant.hex}" in browser.get(f"grant/{issued.grant.hex}").text


def test_an_alarm_shows_on_the_overview_and_on_the_grant_with_what_it_found(issued, browser):
    estate = issued.estate
    assert "military" not in browser.get("").text

    description = "9 of 50 requests are unusual for civil use: military 9"
    estate.log(Incident(DRIFT, "warning", "host", description, (), estate.now, estate.now), "approver-b")

    assert "military matters (9)" in browser.get("").text
    assert "軍事" in browser.get(f"grant/{issued.grant.hex}?language=ja").text
