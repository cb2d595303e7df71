"""Search one person's documents for a model, and verify its quotes byte by byte."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import Any, Final, Literal

from mythos.errors import DataError
from mythos.synthesis.terms import Citation, Document, Passage, View
from mythos.synthesis.text.documents import whole_sentences
from mythos.synthesis.text.search import Index, build_index, kept_text
from mythos.units import Digest

FOUND: Final = 6
"""The number of passages that one search returns."""
_LINE_BREAK: Final = r"(?: ?\n ?)?"
_TABLE: Final = 3_000
"""How many characters above a table row are searched for its header."""
_UNIT: Final = re.compile("(?i)thousands|[mb]illions|単位")
Decide = Callable[[Document, Literal["retrieve", "quote"]], bool]
"""The decision of `mythos.data` for one document and purpose."""


@dataclass(frozen=True, slots=True)
class VerifiedQuote:
    """A verified quote and its source."""

    text: str
    source: dict[str, Any]


class Passages:
    """Searches and quotes the documents that one person may use."""

    def __init__(self, view: View, cache: Path, decide: Decide) -> None:
        self._view = view
        self._cache = cache
        self._decide = decide

    @cached_property
    def index(self) -> Index | None:
        """The search index of the documents that may be retrieved, or None if there are no documents."""
        if not self._view.documents:
            return None
        return build_index(self._view, self._cache, lambda document: self._decide(document, "retrieve"))

    def find(self, words: str) -> list[Passage]:
        """The passages that best match these words; if few do, also those that follow them."""
        hits = [] if self.index is None else [hit.passage for hit in self.index.search(words, limit=FOUND)]
        following = (
            one for hit in hits for one in self._all() if one.file == hit.file and one.start > hit.start
        )
        return list(dict.fromkeys([*hits, *islice(following, FOUND)]))[:FOUND]

    def quoted(self, citation: Citation, passages: Sequence[Passage]) -> VerifiedQuote:
        """Verify a citation, and widen it to whole sentences or to a table row with its header.

        Raises:
            DataError: the text is in no passage, or may not be quoted; `code` says which.
        """
        numbered = citation.passage is not None and 1 <= citation.passage <= len(passages)
        places = (
            [passages[citation.passage - 1]] if numbered and citation.passage else [*passages, *self._all()]
        )
        # A PDF breaks its lines anywhere, in Japanese within words too.
        words = (_LINE_BREAK.join(map(re.escape, word)) for word in citation.text.split())
        pattern = re.compile(r"\s+".join(words))
        for passage in places:
            if (match := pattern.search(passage.text)) is not None:
                return self._checked(passage, match[0], match.start())
        raise DataError(
            f"These words stand in no passage: {citation.text[:120]!r}; copy them exactly", code="quote"
        )

    def _all(self) -> Sequence[Passage]:
        return () if self.index is None else self.index.passages

    def _checked(self, passage: Passage, text: str, at: int) -> VerifiedQuote:
        document = next(one for one in self._view.documents if one.file == passage.file)
        if not self._decide(document, "quote"):
            raise DataError(f"{document.file} may not be quoted", code="not_permitted")
        start = passage.start + len(passage.text[:at].encode())
        span = [start, start + len(text.encode())]
        extracted = kept_text(self._view, self._cache, document)
        whole = extracted.text
        data = whole.encode()
        if Digest.of(data) != passage.document or data[span[0] : span[1]] != text.encode():
            raise DataError(f"{document.file} changed while it was read", advice="Ask again.", code="recheck")
        first = len(data[:start].decode())
        first, last = whole_sentences(whole, first, first + len(text), document.file)
        first = _with_header(whole, first)
        text = whole[first:last]
        start = len(whole[:first].encode())
        span = [start, start + len(text.encode())]
        source = {
            "file": passage.file,
            "capture": str(passage.document),
            "span": span,
            "title": passage.title,
        }
        return VerifiedQuote(text, source | extracted.page_at(start))


def _with_header(text: str, start: int) -> int:
    """Move the start of a table's row up to the table's header, and to a line above it that names a unit."""
    if "|" not in text[start : start + _TABLE].partition("\n")[0]:
        return start
    top = at = start
    for line in reversed(text[max(0, start - _TABLE) : start].split("\n")[:-1]):
        at -= len(line) + 1
        if "|" in line:
            top = at
        elif line.strip():
            return at if _UNIT.search(line) and len(line) < 200 else top
    return top
