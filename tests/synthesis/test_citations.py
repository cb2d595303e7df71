"""A citation is checked against its document, and widened to whole sentences or to a row with its header."""

from datetime import date
from types import SimpleNamespace

import pytest

from mythos.errors import DataError
from mythos.synthesis.terms import Catalog, Citation, Document, Hit, Person, View
from mythos.synthesis.text.documents import Extracted, passages, whole_sentences
from mythos.synthesis.text.passages import Passages
from mythos.synthesis.text.search import kept_text, read_documents

RULES = Document("rules.txt", title="Rules")
TEXT = "前文です。有給休暇は\n二十日です。以上。\n\nPay is due. It is late.\n\nRent is due."


def folder(tmp_path, text=TEXT, uses=("retrieve", "quote")):
    (tmp_path / RULES.file).write_text(text, encoding="utf-8")
    view = View(Catalog(tmp_path, date.min, (), ()), Person("clerk"), (), (RULES,), frozenset())
    extracted = kept_text(view, tmp_path / "cache", RULES).text

    quoting = Passages(view, tmp_path / "cache", lambda _, use: use in uses)
    quoting.index = SimpleNamespace(passages=list(passages(RULES, extracted)))
    return quoting


def test_a_quote_may_cross_a_line_and_its_span_counts_bytes(tmp_path):
    quote = folder(tmp_path).quoted(Citation("休暇は二十日"), [])

    assert quote.text == "有給休暇は\n二十日です。"
    assert (quote.source["span"], quote.source["title"]) == ([15, 49], "Rules")


@pytest.mark.parametrize(
    ("number", "subject"), [(2, "Pay"), (3, "Rent"), (4, "Pay"), (0, "Pay"), (None, "Pay")]
)
def test_a_citation_is_looked_for_in_the_passage_of_its_number(tmp_path, number, subject):
    quoting = folder(tmp_path)

    assert quoting.quoted(Citation("is  due", number), quoting.index.passages).text == f"{subject} is due."


def test_other_words_a_missing_right_and_a_changed_document_are_each_refused(tmp_path):
    def refusal(quoting, citation):
        with pytest.raises(DataError) as error:
            quoting.quoted(citation, quoting.index.passages)
        return error.value.code

    assert refusal(folder(tmp_path), Citation("Rent", 2)) == "quote"
    assert refusal(folder(tmp_path, uses=["retrieve"]), Citation("Rent")) == "not_permitted"

    quoting = folder(tmp_path)
    (tmp_path / RULES.file).write_text(f"{TEXT} Not so.", encoding="utf-8")
    assert refusal(quoting, Citation("Rent")) == "recheck"


@pytest.mark.parametrize(
    ("above", "begins"), [("In thousands", "In thousands"), ("Our sales", "city | sales")]
)
def test_a_row_is_quoted_with_its_header_and_the_line_that_names_its_unit(tmp_path, above, begins):
    text = f"Intro.\n\n{above}\n\ncity | sales\nKobe | 1\nOsaka | 2\nNara | 3"

    quote = folder(tmp_path, text).quoted(Citation("Osaka"), [])

    assert quote.text == text[text.index(begins) : text.index("\nNara")]


def test_few_hits_are_followed_by_the_later_passages_of_their_own_document(tmp_path):
    quoting = folder(tmp_path, "\n\n".join("abcdefghi"))
    own = quoting.index.passages
    quoting.index.passages = [*passages(Document("other.txt"), "\n\n".join("stuvwxyz")), *own]
    quoting.index.search = lambda *_, **__: [Hit(own[1], 1.0)]

    assert [passage.text for passage in quoting.find("b")] == list("bcdefg")


def test_only_documents_that_may_be_retrieved_are_read_and_a_missing_one_is_listed(tmp_path):
    (tmp_path / RULES.file).write_text("text")
    documents = (Document("gone.txt"), Document("closed.txt"), RULES)
    view = View(Catalog(tmp_path, date.min, (), ()), Person("clerk"), (), documents, frozenset())

    texts, unread = read_documents(view, tmp_path / "cache", lambda document: document.file != "closed.txt")

    assert (texts, [part.file for part in unread]) == ([(RULES, "text")], ["gone.txt"])


@pytest.mark.parametrize(
    ("text", "file", "expected"),
    [
        ("One. Ask Dr. Sato for X. Two.", "a.md", "Ask Dr. Sato for X. Two."),
        ("One. X etc. is paid. Two.", "a.md", "X etc. is paid."),
        ("We pay X to all\nOsaka staff. Two.", "a.pdf", "We pay X to all\nOsaka staff."),
        ("We pay X to all\nOsaka staff. Two.", "a.DOCX", "We pay X to all"),
        ("- pay X now\n- rent", "a.md", "- pay X now"),
        ("Leave\nStaff get X days each year.", "a.pdf", "Staff get X days each year."),
        ("彼は「X。」と言った。次。", "a.md", "彼は「X。」と言った。"),
    ],
)
def test_a_sentence_outlasts_short_forms_and_wrapped_lines_but_no_heading_or_item(text, file, expected):
    start, end = whole_sentences(text, text.index("X"), text.index("X") + 1, file)

    assert text[start:end] == expected


def test_a_quote_is_on_the_last_page_that_begins_at_or_before_it():
    extracted = Extracted("", [(0, 1), (10, 3)])

    assert [extracted.page_at(offset)["page"] for offset in (0, 9, 10)] == [1, 1, 3]
    assert Extracted("", []).page_at(0) == {}


def test_a_heading_stays_with_the_paragraph_after_it():
    found = passages(RULES, "Before.\n\n# 休暇\n\nText.\n\nAfter.")

    assert [(passage.text, passage.lang) for passage in found] == [
        ("Before.", "en"),
        ("# 休暇\n\nText.", "ja"),
        ("After.", "en"),
    ]
