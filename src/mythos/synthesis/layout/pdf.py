"""Read the visible text of a PDF with pdfplumber, and find its tables by ruled lines or aligned columns."""

from __future__ import annotations

import io
import logging
import re
import unicodedata
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any, Final

from mythos.errors import DataError
from mythos.synthesis.layout.aligned import aligned, closed_up
from mythos.synthesis.layout.page_grid import rows_of
from mythos.synthesis.layout.pages import HIDDEN, PICTURES, STRUCK, TITLE, Reading
from mythos.synthesis.layout.phrases import Box, Rules, height, inside, level, lines_of, middle
from mythos.synthesis.layout.ruled import Area, Grid, ruled, rules_of

MAX_PAGES: Final = 2_000
MAX_DEPTH: Final = 5
"""The deepest nesting of PDF form objects."""
_MAX_SHAPES: Final = 10_000
"""A page with more lines and boxes than this is treated as a drawing."""
_MIN_STRAY_ROWS: Final = 2
_AMOUNT: Final = re.compile(r"[-△▲($€£¥ ]*\d+(?:[,.]\d+)+[)% ]*")
_UNKNOWN: Final = "letters that their font does not name"
_PLAIN: Final = {0xAD: "-"} | {
    code: unicodedata.normalize("NFKC", chr(code))
    for code in (*range(0x2F00, 0x2FD6), *range(0xFB00, 0xFB07))
}
"""Replaces what fonts often emit: soft hyphens, radicals in place of kanji, and ligatures such as `fi`."""


def read_pdf(data: bytes, file: str) -> Reading:
    """Read every page without what is invisible, too small, white on white, or struck out.

    Raises:
        DataError: the PDF needs a password, is corrupt, is too long, or has only pictures.
    """
    import pdfplumber
    from pdfminer.pdfdocument import PDFPasswordIncorrect
    from pdfplumber.utils.exceptions import PdfminerException

    logging.getLogger("pdfminer").setLevel(logging.ERROR)  # it warns of harmless flaws
    reading = Reading()
    blank = list[str]()
    edges: list[float] = []
    try:
        with pdfplumber.open(io.BytesIO(data)) as opened:
            pages: list[Any] = opened.pages
            if len(pages) > MAX_PAGES:
                raise DataError(f"{file} has over {MAX_PAGES} pages")
            for page in pages:
                with reading.page():
                    if not _read_page(page, reading, edges) and page.images:
                        blank.append(str(page.page_number))
                page.close()
    except PdfminerException as error:
        if isinstance(error.args[0], PDFPasswordIncorrect):
            raise DataError(f"{file} needs a password") from error
        raise DataError(f"{file} is not a readable PDF", found=str(error)[:100]) from error
    if blank and not reading.lines:
        raise DataError(f"{file} holds pictures and no text", advice="Run text recognition (OCR) on it.")
    reading.left[f"pages without text ({', '.join(blank[:20])})"] = len(blank)
    return reading


def _draw(page: Any, reading: Reading) -> None:
    """Lay a page out upright, without invisible text (ISO 32000-1, 9.3.6), which pdfplumber would keep."""
    from pdfminer.pdfinterp import PDFPageInterpreter
    from pdfplumber.page import PDFPageAggregatorWithMarkedContent

    turns = Counter[int]()
    hidden = reading.left[HIDDEN]

    class Inked(PDFPageInterpreter):
        def do_scn(self) -> None:
            """Set the fill colour. For a spot colour the value is the amount of ink, so 1 is not white."""
            super().do_scn()
            state: Any = self.graphicstate
            if state.ncs.name in {"Separation", "DeviceN"}:
                state.ncolor = 1 - max(_parts(state.ncolor), default=1)
            elif state.ncs.name in {"Indexed", "Lab"}:
                state.ncolor = 0

    class Visible(PDFPageAggregatorWithMarkedContent):
        def render_string(self, textstate: Any, *args: Any, **kwargs: Any) -> None:
            drawn: list[Any] = self.cur_item._objs  # noqa: SLF001  # pyright: ignore
            count = len(drawn)
            super().render_string(textstate, *args, **kwargs)
            if textstate.render in {3, 7}:
                del drawn[count:]
                reading.left[HIDDEN] += 1
            elif len(drawn) > count:
                across, up, *_ = drawn[-1].matrix
                turns[0 if abs(across) >= abs(up) else 90 if up > 0 else 270] += len(drawn) - count

        def tag_cur_item(self) -> None:
            """Skip marked-content tags, which are not used here."""

        def begin_figure(self, *args: Any, **kwargs: Any) -> None:
            if len(self._stack) > MAX_DEPTH + 1:  # one more for a picture in the last form
                raise RecursionError
            super().begin_figure(*args, **kwargs)

    device = Visible(page.pdf.rsrcmgr, pageno=page.page_number)
    Inked(page.pdf.rsrcmgr, device).process_page(page.page_obj)
    if turn := max(turns, key=turns.__getitem__, default=0):  # a wide table is printed sideways
        page.page_obj.rotate = (page.page_obj.rotate + turn) % 360
        reading.left[HIDDEN] = hidden
        Inked(page.pdf.rsrcmgr, device).process_page(page.page_obj)
    page._layout = device.get_result()  # noqa: SLF001 (where pdfplumber keeps its own)


def page_rows(data: bytes, number: int) -> list[list[str]]:
    """Read what is visible on one page, counted from 1, as rows of cells. A page beyond the end has none."""
    import pdfplumber

    logging.getLogger("pdfminer").setLevel(logging.ERROR)
    with pdfplumber.open(io.BytesIO(data), pages=[number]) as opened:
        pages: list[Any] = opened.pages
        letters, rules = _visible(pages[0], Reading()) if pages else ([], rules_of([]))
    phrases = (phrase for line in lines_of(letters, rules) for phrase in line if phrase["upright"])
    return rows_of([closed_up(line, rules) for line in level(phrases)])


def _visible(page: Any, reading: Reading) -> tuple[list[Box], Rules]:
    _draw(page, reading)
    shapes: list[Box] = [*page.rects, *page.lines, *page.curves]
    letters = list(_legible(_deduplicated(page.chars, reading), shapes[:_MAX_SHAPES], page.images, reading))
    return letters, rules_of(shapes if len(shapes) <= _MAX_SHAPES else [])


def _read_page(page: Any, reading: Reading, edges: list[float]) -> bool:
    """Read a page if it has text. `edges` holds the column edges of the previous page's last ruled table."""
    letters, rules = _visible(page, reading)
    reading.left[PICTURES] += len(page.images)
    if not letters:
        return False
    reading.lines += [""] if reading.lines else []
    reading.page_starts.append((len(reading.lines), page.page_number))
    grids = list(ruled(letters, rules, edges))
    edges[:] = grids[-1].lefts if grids else []
    lines = lines_of([c for c in letters if not any(inside(c, grid.area) for grid in grids)], rules)
    grids += aligned(lines, rules, [grid.area for grid in grids])
    lines = [prose for prose in map(_outside_tables, lines) if prose]
    if sum(map(_is_row_of_figures, lines)) >= _MIN_STRAY_ROWS:
        reading.stray_pages.append(page.page_number)

    _write(lines, sorted(grids, key=lambda grid: grid.area[1]), reading, page.page_number)
    return True


def _outside_tables(line: Sequence[Box]) -> list[Box]:
    return [phrase for phrase in line if phrase.get("is_prose") or not phrase.get("is_cell")]


def _is_row_of_figures(line: Sequence[Box]) -> bool:
    """Whether a line ends in an amount that stands apart. A page number in a table of contents is none."""
    return len(line) > 1 and _AMOUNT.fullmatch(line[-1]["text"].strip()) is not None


def _write(lines: Sequence[list[Box]], grids: Sequence[Grid], reading: Reading, page: int) -> None:
    """Write lines in the order in which they are drawn, and each table after the line above it."""
    places: dict[int, list[Grid]] = {}
    captions: dict[Area, list[str] | None] = {}
    for grid in grids:
        left, top, right, bottom = grid.area
        over = (area for area in captions if area[0] < right and left < area[2] and area[1] < top)
        last = max(over, key=lambda area: area[3], default=None)
        beside = [g.area for g in grids if g is not grid and g.area[1] < bottom and top < g.area[3]]
        above = [line for line in lines if height(line[0]) < top and line[0]["x0"] < right]
        near = (p for line in above for p in line if not any(a[0] < middle(p) < a[2] for a in beside))
        own = level(phrase for phrase in near if last is None or height(phrase) > last[3])
        # The parts of a wide table that are printed below one another share one caption.
        captions[grid.area] = _caption(own[-6:]) if own else last and captions[last]
        places.setdefault(id(max(above, key=lambda line: height(line[0]), default=None)), []).append(grid)
    for line in (None, *lines):
        reading.lines += [_text(line)] if line else []
        for grid in places.get(id(line), ()):
            reading.write_table(grid.rows, page, captions[grid.area])


def _caption(lines: Sequence[list[Box]]) -> list[str]:
    """Choose a caption: from the "Table N" line on, or else after the last paragraph without a unit."""
    texts = [_text(line) for line in lines]
    titles = [at for at, text in enumerate(texts) if TITLE.match(text)]
    prose = [at for at, line in enumerate(lines) if line[0].get("is_prose") and texts[at][-1] in ".。"]
    ends = [at + 1 for at in prose if not re.search("(?i)thousand|[mb]illion|単位", texts[at])]
    return texts[max(titles or ends, default=0) :]


def _text(line: Sequence[Box]) -> str:
    return " ".join(phrase["text"] for phrase in line)


def _deduplicated(letters: Iterable[Box], reading: Reading) -> Iterator[Box]:
    """Yield normalised characters, without the duplicates that are overprinted to look bold."""
    printed: dict[tuple[str, int], list[Box]] = {}
    for letter in letters:
        text = letter["text"]
        x = round(letter["x0"])
        if not any(
            abs(other["x0"] - letter["x0"]) < 0.4 * letter["width"]
            and abs(other["top"] - letter["top"]) < 0.2 * letter["height"]
            for near in (x - 1, x, x + 1)
            for other in printed.get((text, near), [])[-60:]
        ):
            printed.setdefault((text, x), []).append(letter)
            reading.left[_UNKNOWN] += text.startswith("(cid:")
            letter["text"] = "\ufffd" if text.startswith("(cid:") else text.translate(_PLAIN)
            letter["upright"] = abs(letter["matrix"][0]) >= abs(letter["matrix"][1])
            yield letter


def _parts(colour: Any) -> list[float]:
    given: Any = [colour] if isinstance(colour, int | float) else colour or ()  # a grey is one number
    return [part for part in given if isinstance(part, int | float)]


def _is_white(shape: Box) -> bool:
    parts = _parts(shape.get("non_stroking_color"))
    return bool(parts) and (max(parts) <= 0.03 if len(parts) == 4 else min(parts) >= 0.97)


def _legible(letters: Iterable[Box], shapes: list[Box], images: list[Box], reading: Reading) -> Iterator[Box]:
    filled = [shape for shape in shapes if shape.get("fill") and not _is_white(shape)]
    backgrounds = [(box["x0"], box["top"], box["x1"], box["bottom"]) for box in (*filled, *images)]
    rules: dict[int, list[Box]] = {}
    for shape in shapes:
        if shape["height"] < 2 < shape["width"]:
            rules.setdefault(int(shape["top"]), []).append(shape)

    def unseen(letter: Box) -> str | None:
        if letter["text"].isspace():
            return None
        size = letter["height"] if letter["upright"] else letter["width"]
        if size < 2:
            return HIDDEN
        if _is_white(letter) and not any(inside(letter, box) for box in backgrounds):
            return HIDDEN
        # A strike-through crosses the middle of the letters. Underlines and cell borders do not.
        for y in range(round(letter["top"] + 0.35 * size), round(letter["top"] + 0.62 * size)):
            if any(rule["x0"] < middle(letter) < rule["x1"] for rule in rules.get(y, ())):
                return STRUCK
        return None

    for why, run in groupby(letters, unseen):
        if why is None:
            yield from run
        else:
            reading.left[why] += 1
