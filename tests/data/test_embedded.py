"""Reservations inside PDF and EPUB files."""

import io
import random
import zipfile

from pypdf import PdfWriter

from mythos.data.optout import ABSENT, Capture, read

RESERVED = "<t:reservation>1</t:reservation>"


def pdf(body=None, attribute="", password=None):
    writer, out = PdfWriter(), io.BytesIO()
    writer.add_blank_page(100, 100)
    if body is not None:
        writer.xmp_metadata = (
            '<?xpacket begin=""?><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">'
            f'<rdf:Description xmlns:t="http://www.w3.org/ns/tdmrep/" {attribute}>{body}</rdf:Description></rdf:RDF>'
        ).encode()
    if password is not None:
        writer.encrypt(password, "owner", algorithm="AES-128")
    writer.write(out)
    return out.getvalue()


def epub(metadata, prolog=""):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as book:
        for name, text in {
            "META-INF/container.xml": '<container xmlns="urn:oasis:names:tc:opendocument:xmlns:container"><rootfiles><rootfile full-path="a/b.opf"/></rootfiles></container>',
            "a/b.opf": f'{prolog}<package xmlns="http://www.idpf.org/2007/opf"><metadata>{metadata}</metadata></package>',
        }.items():
            book.writestr(zipfile.ZipInfo(name), text, zipfile.ZIP_DEFLATED)
    return out.getvalue()


def tdmrep(page=ABSENT, asset=ABSENT, path="a", headers=b""):
    return read(Capture(f"https://example.jp/{path}", ABSENT, ABSENT, headers, page, asset)).opt_out.tdmrep


def test_pdf():
    assert tdmrep(pdf(RESERVED)) == tdmrep(asset=pdf(RESERVED)) == "reserved"
    assert tdmrep(pdf("", 't:reservation="1"')) == tdmrep(pdf(RESERVED, password="")) == "reserved"
    assert tdmrep(pdf()) == tdmrep(pdf("<t:reservation> 0 </t:reservation>")) == "none"
    assert tdmrep(pdf(RESERVED, password="secret")) is None
    assert tdmrep(pdf("<unclosed>")) is None
    assert tdmrep(pdf("<t:policy>1</t:policy>", 't:policy="1"')) == "none"


def test_epub():
    assert tdmrep(epub('<meta name="tdm:reservation" content="1"/>')) == "reserved"
    assert tdmrep(epub('<meta property="tdm:reservation">1</meta>')) == "reserved"
    assert tdmrep(epub("")) == tdmrep(epub('<meta property="tdm:reservation">0</meta>')) == "none"
    assert tdmrep(epub(" " * (8 << 20))) is None
    assert tdmrep(epub("&a;", '<!DOCTYPE package [<!ENTITY a "b">]>')) is None


def test_a_document_that_was_not_given_is_unknown():
    assert tdmrep(path="a.PDF?x=1") is None
    assert tdmrep(headers=b"Content-Type: application/epub+zip") is None
    assert tdmrep(b"<p>%PDF-1.7", path="about.pdf", headers=b"Content-Type: text/html") == "none"


def test_a_truncated_or_damaged_file_never_reads_as_unreserved():
    rng, book = random.Random(0), epub('<meta property="tdm:reservation">1</meta>')
    for data in (pdf(RESERVED), book):
        assert "none" not in {tdmrep(data[: rng.randrange(8, len(data))]) for _ in range(30)}
    assert {tdmrep(book[:at] + b"\xff" + book[at + 1 :]) for at in range(4, len(book), 5)} == {
        None,
        "reserved",
    }
