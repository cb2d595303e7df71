"""An EPUB reserves mining rights in any of its package documents, and an unreadable one stays unknown."""

import io
import zipfile

import pytest

from mythos.data.embedded import is_document, reservation

OPEN = '<meta property="tdm:reservation"> 0 </meta>'
RESERVED = '<meta property="tdm:reservation">1</meta>'


def epub(renditions, compression=zipfile.ZIP_DEFLATED):
    roots = "".join(f'<rootfile full-path="{number}.opf"/>' for number in range(len(renditions)))
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", compression) as book:
        book.writestr("META-INF/container.xml", f"<container>{roots}</container>")
        for number, meta in enumerate(renditions):
            book.writestr(f"{number}.opf", f"<package>{meta}</package>")
    return data.getvalue()


@pytest.mark.parametrize(
    ("renditions", "expected"),
    [
        ([OPEN] * 16, "none"),
        ([OPEN] * 17, None),
        ([], None),
        ([OPEN, RESERVED], "reserved"),
        (['<meta name="tdm-reservation" content="1"/>'], "reserved"),
        (['<meta name="tdm-reservation" content="0"/><meta name="cover" content="1"/>'], "none"),
        (["<meta"], None),
    ],
)
def test_one_reservation_in_any_rendition_counts(renditions, expected):
    assert reservation(epub(renditions)) == expected


def test_a_compression_that_epub_does_not_allow_is_not_unpacked():
    assert reservation(epub([OPEN], zipfile.ZIP_STORED)) == "none"
    assert reservation(epub([OPEN], zipfile.ZIP_BZIP2)) is None


def test_a_page_that_mentions_a_pdf_is_no_document():
    assert is_document(b"\n%PDF-1.7")
    assert not is_document(b"<p>%PDF-1.7")
