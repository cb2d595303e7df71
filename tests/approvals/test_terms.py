"""The terms of a request as HTML."""

from mythos.approvals.terms import paragraphs
from mythos.texts import TEXTS, phrase
from mythos.wording.terms import Term


def test_a_value_in_a_term_is_escaped_and_isolated_from_its_sentence(monkeypatch):
    monkeypatch.setitem(TEXTS, "example", {"recipient": {"en": "It goes to {hub}."}})
    term = Term("hub", "recipient", phrase("example", "recipient", hub="<b>A & B"))

    [paragraph] = paragraphs([term], "en")

    assert paragraph.text == "It goes to <bdi>&lt;b&gt;A &amp; B</bdi>."
