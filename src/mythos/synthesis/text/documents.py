"""Extract a document's text, and split it into passages with exact byte offsets.

Hidden text is left out (see `mythos.synthesis.layout`). The rest is treated as data, never as instructions.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
from bisect import bisect
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from typing import Final

from mythos._base import strict_json
from mythos._base.files import write_private
from mythos.errors import DataError
from mythos.synthesis.tables.sources import bounded_bytes, read_document
from mythos.synthesis.terms import Document, Passage, language_of
from mythos.units import Digest

MAX_TEXT: Final = 16 << 20
FORMAT: Final = "text/11"
"""The version of the cached texts. Raise it when the extraction changes."""
LONGEST: Final = 700
"""The usual limit of a passage in characters. A longer paragraph is cut at the end of a sentence."""
_SPACES: Final = frozenset("\xa0\u3000\u202f\u2002\u2003\u2009")
_STOP: Final = re.compile(r"(?<=[。！？])|(?<=[.!?])(?<!\b[a-zA-Z]\.[a-zA-Z]\.)(?=\s)")
_SHORT_FORM: Final = re.compile(
    r"\b(?:[A-Z]|Mrs?|Ms|Dr|Prof|St|No|Art|Sec|Fig|Co|Corp|Inc|Ltd|approx|vs|cf)\.\Z"
)
_ITEM: Final = re.compile(r"\s*(?:[-*•・●#>]|\(?\d{1,2}[.)] |第.{1,4}条)")
_FARTHEST: Final = 2 * LONGEST
"""The most characters by which a quote is widened on each side."""
_SENTENCE: Final = re.compile(rf"{_STOP.pattern}|\n")


@dataclass(frozen=True, slots=True)
class Extracted:
    """A document's text and, of a PDF, the byte at which each page begins, with the page's number."""

    text: str
    page_starts: list[tuple[int, int]]

    def page_at(self, offset: int) -> dict[str, int]:
        """Give the entry `page` for the source of a quote that begins at this byte; none without pages."""
        before = bisect(self.page_starts, offset, key=lambda start: start[0])
        return {"page": self.page_starts[before - 1][1]} if before else {}


def extract(root: Path, document: Document, kept: Path | None = None, whose: str = "") -> Extracted:
    """Read the text of a document of a catalogue.

    Args:
        root: the catalogue's folder.
        document: one that the caller may read; this is not decided here.
        kept: the caller's private cache folder for extracted texts.
        whose: the caller's id. It is part of the cache key, so that people share no cached text.

    Raises:
        DataError: the file is missing, too large, corrupt, or of an unsupported type.
    """
    path = root / document.file
    data = bounded_bytes(path)
    named = [FORMAT, whose, path.suffix.lower(), Digest.of(data).hex]
    place = None if kept is None else kept / f"{Digest.of(json.dumps(named).encode()).hex}.text"
    if place is not None:
        with contextlib.suppress(OSError, ValueError):
            page_starts, _, text = place.read_bytes().decode().partition("\n")
            os.utime(place)
            return Extracted(text, [(offset, page) for offset, page in strict_json.loads(page_starts)])

    extracted = _read(data, document)
    if place is not None:
        write_private(place, f"{json.dumps(extracted.page_starts)}\n{extracted.text}".encode())
    return extracted


def _read(data: bytes, document: Document) -> Extracted:
    reading = read_document(data, document.file)
    if sum(len(line) + 1 for line in reading.lines) - 1 > MAX_TEXT:
        raise DataError(f"{document.file} has too much text", expected=f"at most {MAX_TEXT} characters")

    lines = list(map(_printable, reading.lines))
    offsets = list(accumulate((len(line.encode()) + 1 for line in lines), initial=0))
    return Extracted("\n".join(lines), [(offsets[line], page) for line, page in reading.page_starts])


def _printable(line: str) -> str:
    """Drop control characters. Non-breaking and wide spaces become ordinary spaces."""
    kept: list[str] = []
    for character in line:
        if character in "\n\t" or character.isprintable():
            kept.append(character)
        elif character in _SPACES:
            kept.append(" ")
    return "".join(kept)


def passages(document: Document, text: str) -> Iterator[Passage]:
    """The passages of a text, none of which crosses a paragraph; offsets are of its UTF-8 bytes."""
    digest = Digest.of(text.encode())
    at = 0
    for paragraph in _paragraphs(text):
        for piece in _pieces(paragraph):
            size = len(piece.encode())
            if piece.strip():
                lead = len(piece.encode()) - len(piece.lstrip().encode())
                shown = piece.strip()
                start = at + lead
                yield Passage(
                    document.file, document.title, document.lang or language_of(shown), digest,
                    start, start + len(shown.encode()), shown,
                )  # fmt: skip
            at += size


def _paragraphs(text: str) -> Iterator[str]:
    """Yield paragraphs and the space between them. A heading stays with the paragraph after it."""
    pending = ""
    for piece in re.split(r"(\n\s*\n)", text):
        if piece.lstrip().startswith("#") and "\n" not in piece.strip():
            if pending.strip() and not pending.lstrip().startswith("#"):
                yield pending
                pending = ""
            pending += piece
        elif pending and not piece.strip():
            pending += piece
        else:
            yield pending + piece
            pending = ""
    if pending:
        yield pending


def _pieces(paragraph: str) -> Iterator[str]:
    pending = ""
    for sentence in sentences(paragraph):
        if pending and len(pending) + len(sentence) > LONGEST:
            # The end of a line of a PDF is no end of a sentence, and a quote must lie in one passage.
            stop = max((match.end() for match in _STOP.finditer(pending + " ")), default=0)
            cut = stop if stop and len(pending) - stop + len(sentence) <= LONGEST else len(pending)
            yield pending[:cut]
            pending = pending[cut:]
        pending += sentence
        if len(pending) > 2 * LONGEST:
            whole = (len(pending) - 1) // LONGEST - 1
            yield from (pending[at * LONGEST : (at + 1) * LONGEST] for at in range(whole))
            pending = pending[whole * LONGEST :]
    if pending:
        yield pending


def whole_sentences(text: str, start: int, end: int, file: str) -> tuple[int, int]:
    """Widen a span of characters to the sentences that it touches."""
    wrapped = not file.lower().endswith((".docx", ".html", ".htm"))  # else each line is a paragraph
    since = max(0, start - _FARTHEST)
    near = text[since : end + _FARTHEST]
    ends = [m.end() for m in _SENTENCE.finditer(near) if _ends_sentence(near, m, wrapped=wrapped)]
    first = since + max((at for at in ends if since + at <= start), default=0)
    last = since + min((at for at in ends if since + at >= end), default=len(near))
    piece = text[first:last]
    return first + len(piece) - len(piece.lstrip()), first + len(piece.rstrip())


def _ends_sentence(text: str, match: re.Match[str], *, wrapped: bool) -> bool:
    before = text[: match.start()].rpartition("\n")[2]
    after = text[match.end() :].partition("\n")[0]
    if "|" in before + after:  # a row of a table is quoted whole
        return bool(match[0])
    if not match[0]:
        goes_on = re.match(r"\s*[a-z]|[」』）]", text[match.end() : match.end() + 3])
        return not goes_on and not _SHORT_FORM.search(before[-10:])
    if not wrapped or not before.strip() or not after.strip() or before.startswith("#") or _ITEM.match(after):
        return True
    # A line that is much shorter than the next was not wrapped, so it is a heading.
    short = 3 < len(before) < min(50, len(after) / 1.5)
    return short and not (before[0].islower() or after[0].islower())


def sentences(text: str) -> Iterator[str]:
    """The sentences of a text; joined they are the text."""
    last = 0
    for match in _SENTENCE.finditer(text):
        end = match.end()
        if end > last:
            yield text[last:end]
            last = end
    if last < len(text):
        yield text[last:]
