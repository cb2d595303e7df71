"""Text files are decoded, cut into rows and split into passages without a database or an index."""

import pytest

from mythos.errors import DataError
from mythos.synthesis.layout.pages import read_markdown
from mythos.synthesis.tables.sources import delimiter_of, encoding_of, locate, rows_below
from mythos.synthesis.terms import Column, Document, Table
from mythos.synthesis.text.documents import LONGEST, extract, passages, whole_sentences

ORDERS = Table("orders", "a.csv", "csv", (Column("amount"), Column("tenant")), tenant_column="tenant")


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        ("売上,金額", "utf-8-sig"),
        ("売上,金額", "utf-16"),
        ("売上,金額", "cp932"),
        ("うりあげ,金額", "euc_jp"),
        ("Müller,Crème", "cp1252"),
        ("客户,金额,日期", "gb18030"),
    ],
)
def test_an_encoding_is_recognised(text, encoding):
    assert encoding_of(text.encode(encoding), None, "a.csv") == encoding


@pytest.mark.parametrize("named", [None, "utf-8", "no such codec"])
def test_a_file_of_two_encodings_is_refused(named):
    with pytest.raises(DataError):
        encoding_of("売上,金額\n".encode() + b"\xe9", named, "a.csv")


def test_the_delimiter_is_the_one_that_splits_evenly():
    assert delimiter_of(b"a;b\n1,5;2,5\n3;4,5\n", "utf-8") == ";"


def test_rows_keep_their_numbers_and_a_ragged_one_is_blamed_on_its_tenant():
    data = b'tenant,amount\nt1,5\ntenant,amount\nt2,1,200\nt3,"a\nb",c\n\nt1,\n'

    rows, _, _ = rows_below(data, ORDERS, "a.csv")

    assert list(rows) == [([2, 7], [["5", None], ["t1", "t1"]])]
    assert set(rows.ragged) == {"t2", None}
    assert "row 4 " in rows.ragged["t2"].message
    assert locate(data, ORDERS, "a.csv").columns == {"amount": "B", "tenant": "A"}


def test_markdown_loses_what_is_hidden_or_struck_out_and_keeps_its_tables():
    reading = read_markdown("Pay <!-- x -->~~10~~20\n| a | b |\n|---|---|\n| **1** | x\\|y |\nEnd")

    [table] = reading.tables
    assert (reading.lines[0], table.caption) == ("Pay 20", "Pay 20")
    assert table.rows() == [["a", "b"], ["1", "x|y"]]


def test_passages_keep_their_heading_and_have_offsets_in_bytes():
    sentence = "x" * (LONGEST // 2 - 1) + "。"
    text = f"# 規程\n\n 本文。\n\n{sentence * 3}"

    found = list(passages(Document("a.md"), text))

    assert [passage.text for passage in found] == ["# 規程\n\n 本文。", sentence * 2, sentence]
    assert all(text.encode()[passage.start : passage.end].decode() == passage.text for passage in found)


@pytest.mark.parametrize(
    ("text", "file", "quote"),
    [
        ("One. Dr. Sato pays 5 yen. Two.", "a.md", "Dr. Sato pays 5 yen."),
        ("Nobody ever\npays late. Two.", "a.md", "Nobody ever\npays late."),
        ("Nobody ever\npays late. Two.", "a.html", "pays late."),
        ("a | b\nOne. He pays | 5\nc | d", "a.md", "One. He pays | 5"),
    ],
)
def test_a_quote_is_widened_to_its_sentence_or_row(text, file, quote):
    start = text.index("pays")

    assert text[slice(*whole_sentences(text, start, start + 4, file))] == quote


def test_a_cached_text_belongs_to_one_person_and_one_content(tmp_path):
    for content, person in (("a\u3000b\x1b", "ann"), ("c", "ann"), ("c", "bob"), ("c", "bob")):
        (tmp_path / "a.md").write_text(content, encoding="utf-8")

        assert extract(tmp_path, Document("a.md"), tmp_path, person).text == (
            "c" if content == "c" else "a b"
        )

    assert len(list(tmp_path.glob("*.text"))) == 3
