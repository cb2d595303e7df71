"""The terms of a request as HTML."""

from types import SimpleNamespace

from tests.estate import ZERO, grant_request

from mythos.approvals.terms import Paragraph, differences, last_granted, paragraphs
from mythos.evidence.predicates import Grant
from mythos.texts import TEXTS, phrase
from mythos.wording.terms import Term


def test_a_value_in_a_term_is_escaped_and_isolated_from_its_sentence(monkeypatch):
    monkeypatch.setitem(TEXTS, "example", {"recipient": {"en": "It goes to {hub}."}})
    term = Term("hub", "recipient", phrase("example", "recipient", hub="<b>A & B"))

    [paragraph] = paragraphs([term], "en")

    assert paragraph.text == "It goes to <bdi>&lt;b&gt;A &amp; B</bdi>."


def test_a_request_is_compared_with_its_recipients_latest_earlier_grant_of_the_same_model():
    first, second = grant_request(max_opens=1), grant_request(max_opens=2)
    other_model = grant_request(model="other", weights=ZERO)
    elsewhere = grant_request(hub="osaka", holder="osaka", organisation="Osaka KK")
    logged = [(None, SimpleNamespace(request=request)) for request in (first, second, other_model, elsewhere)]
    record = SimpleNamespace(all=lambda kind: logged if kind is Grant else [], trusts=())

    assert last_granted(grant_request(), record) == second
    assert last_granted(second, record) == first
    assert last_granted(other_model, record) == second
    assert last_granted(elsewhere, record) is None


def test_every_changed_term_is_a_difference_except_dates_and_digests():
    topics = ("law", "quorum", "hardware", "dates", "digests")
    old = [Paragraph(topic, "old", False) for topic in topics]
    new = [Paragraph(topic, "new", False) for topic in topics]
    kept = Paragraph("law", "kept", False)

    assert differences([*old, kept], [kept, *new]) == (old[:3], new[:3])
