"""Which acts, terms, duties and answers the page is given to show."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest
from tests.dossier.conftest import WEIGHTS, digest
from tests.dossier.unsigned import Verified

from mythos.dossier import markup
from mythos.dossier.acts import cited_grant, unversioned_kind
from mythos.dossier.forms import answer
from mythos.dossier.page import render
from mythos.evidence.statement import Subject


@pytest.fixture
def log():
    return Verified()


@pytest.fixture
def contents(monkeypatch):
    """Return the variables with which a dossier's template is rendered."""
    monkeypatch.setattr(
        markup, "TEMPLATES", SimpleNamespace(get_template=lambda _: SimpleNamespace(render=dict))
    )
    monkeypatch.setattr("mythos.dossier.page.forms", list)  # reading them takes most of the time
    return lambda dossier: render(dossier, audience="all")


def test_periodic_acts_share_the_row_of_their_first_and_others_have_their_own(log, contents):
    log.usage()
    log.seal()
    log.receipts()
    log.usage()
    log.seal()

    timeline = contents(log.dossier())["timeline"]
    assert [[act.index for act in row] for row in timeline] == [[0], [1, 4], [2], [3], [5]]


def test_the_terms_of_the_three_newest_grants_are_shown_and_any_grant_can_be_attested(log, contents):
    log.grant(hardware=["tokyo"])
    for _ in range(3):
        log.grant(hub="other-host")

    page = contents(log.dossier())
    assert [grant.index for grant, _ in page["terms"]] == [6, 9, 12]
    assert (page["attested"], page["exposed"]) == (True, ["hub-other-host"])


@pytest.mark.parametrize(
    ("document", "duties"),
    [
        ({"instruments": [{"id": "A", "obligations": ["tell", "keep"]}]}, {"A": ["tell", "keep"]}),
        ({"instruments": [{"id": "A"}]}, {}),
        ([], {}),
    ],
)
def test_obligations_are_read_from_the_document_that_the_determination_names(log, contents, document, duties):
    log.determination()
    documents = {str(digest("facts")): b"{}", str(digest("document")): json.dumps(document).encode()}

    [(_, shown)] = contents(replace(log.dossier(), documents=documents))["determinations"]
    assert shown == duties


def test_a_field_takes_each_of_its_sources_in_order_and_skips_empty_values(log):
    log.identity(licence="MIT")
    log.identity(licence=None)
    names = ("licence", "@name", "@digest", "@organisation")
    sources = ["each model-identity.licence", *(f"model-identity.{name}" for name in names)]

    answers = answer(log.passport(), {"from": sources})
    assert [(filled.value, filled.index) for filled in answers] == [
        ("MIT", 1),
        (log.name, 2),
        (str(WEIGHTS), 2),
        ("Example Models Inc.", 2),
    ]


def test_an_act_is_about_any_of_its_subjects_and_cites_only_a_text(log):
    log.add("lease/v9", "host", {"grant": 7}, Subject("a", digest("a")), Subject("b", digest("b")))
    act = log.acts[-1]

    assert [act.about({digest(name)}) for name in "abc"] == [True, True, False]
    assert (unversioned_kind(act), cited_grant(act)) == ("lease", "")
