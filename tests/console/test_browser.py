"""The browser that the tests of pages rely on."""

import pytest
from tests.console.browser import CHROMIUM, Browser

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(CHROMIUM is None, reason="browser missing: no chromium to look at the page with"),
]


def test_waiting_goes_on_when_the_page_is_replaced_before_it_answers(tmp_path):
    file = tmp_path / "page.html"
    file.write_text("<p>Loaded.</p>")

    with Browser(tmp_path) as page:
        page.visit(file.as_uri())
        page.evaluate("window.isOld = true")

        text = page.until("window.isOld ? new Promise(() => location.reload()) : document.body.innerText")
        assert text == "Loaded."

        with pytest.raises(AssertionError, match="ReferenceError"):
            page.until("misspelled")
