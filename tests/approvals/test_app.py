"""Where the approver's console leads, and what it refuses, once a request has become a grant."""

from types import SimpleNamespace

import pytest
from starlette.testclient import TestClient
from tests.custody.parties import stage
from tests.estate import ZERO

from mythos.approvals.app import Console
from mythos.custody import request_digest
from mythos.custody.approval import read_request
from mythos.errors import InputError
from mythos.operations import thresholds


@pytest.fixture(scope="module")
def issued():
    with stage() as made:
        estate = made.estate()
        file = estate.request()
        estate.approve("approver-a", file)
        estate.approve("approver-b", file)

        request = request_digest(read_request(file.read_bytes()))
        yield SimpleNamespace(grant=estate.issue(file), request=request, party=estate.party("approver-b"))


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


@pytest.mark.parametrize("page", ["", "grant/{}"])
def test_a_crossed_threshold_is_shown_in_the_visitors_language(issued, browser, monkeypatch, page):
    monkeypatch.setattr(thresholds, "crossed", lambda *_: SimpleNamespace(text="crossed in {}".format))

    assert "crossed in ja" in browser.get(page.format(issued.grant.hex), params={"language": "ja"}).text


def test_a_grant_stays_revocable_if_its_thresholds_cannot_be_read(issued, browser, monkeypatch):
    def crossed(*_):
        raise InputError("damaged")

    monkeypatch.setattr(thresholds, "crossed", crossed)

    assert f"/link/revoke/{issued.grant.hex}" in browser.get(f"grant/{issued.grant.hex}").text
