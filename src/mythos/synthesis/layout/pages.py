"""`Reading`, the visible lines and tables of a document, and the readers for HTML and Markdown."""

from __future__ import annotations

import contextlib
import re
from collections import Counter
from collections.abc import Generator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import pairwise, takewhile
from typing import Any, Final

from mythos.errors import DataError
from mythos.synthesis.layout.headers import MAX_ROWS
from mythos.synthesis.layout.sheets import Range, Sheet
from mythos.synthesis.layout.styles import Styles

MAX_STYLE: Final = 4 << 20
MAX_HIDING: Final = 500
"""The most CSS rules that may hide text. Each one is matched against the whole page."""
MAX_NESTED: Final = 500
"""The deepest nesting of HTML. The parser's work grows quadratically, and browsers limit it too."""
MAX_ELEMENTS: Final = 1_000_000
"""The most elements in an HTML or Word document, and the most cells in one of its tables."""
STRUCK = "struck-out text"
HIDDEN = "hidden text"
PICTURES = "pictures"
_LINKED_STYLES: Final = "linked style sheets, so text that they hide is read"
_UNKNOWN_SELECTORS: Final = "style rules that cannot be evaluated, so text that they hide is read"
_NO_ELEMENT: Final = re.compile(r"::|:(?:before|after)\Z")
"""Selectors of generated content, which is none of a page's text."""
_HIDDEN_STYLE: Final = re.compile(
    r"display\s*:\s*none|visibility\s*:\s*(?:hidden|collapse)|opacity\s*:\s*0(?:\.0+)?(?![.\d])"
    r"|(?:left|right|top|text-indent)\s*:\s*-\d{3,}|font-size\s*:\s*0(?!\.\d*[1-9]\d*r?em)"
    r"|(?<!-)color\s*:\s*transparent\b",
    re.IGNORECASE,
)
_WHITE: Final = re.compile(r"(?i)(?<!-)color\s*:\s*(?:#fff(?:fff)?|white)\b")
_BACKGROUND: Final = re.compile(
    r"(?i)background(?:-color)?\s*:\s*(?!\s|#[ef]{3}|white|none|transparent|inherit)"
)
_STRUCK: Final = re.compile(r"(?i)line-through")
_RAISED: Final = re.compile(r"(?i)vertical-align\s*:\s*super")
_TAG: Final = re.compile(r"<(/?)([a-z][^\s/>]*)", re.IGNORECASE)
_CODE_OR_TAG: Final = re.compile(
    r"^ *(?P<fence>`{3,}+(?![^\n]*`)|~{3,}+).*?(?:^ *(?P=fence)|\Z)|``[^\n]+?``|`[^`\n]+`|\\[<`]"
    r"""|<(?P<end>/?)(?P<name>[a-z][a-z\d-]*+)(?P<attributes>[\s/](?:"[^"<]*"|'[^'<]*'|[^<>])*+)?>""",
    re.IGNORECASE | re.MULTILINE | re.DOTALL,
)
"""A tag in Markdown, or code, within which a tag is shown as it is written."""
_MAY_HIDE: Final = re.compile(r"(?i)=|\bhidden\b")
_NOT_NESTING: Final = frozenset(
    """area base br col colgroup dd dt embed hr img input li link meta optgroup option p param rp rt source
    tbody td tfoot th thead tr track wbr""".split()
)
_BLOCKS: Final = "p, div, li, dt, dd, h1, h2, h3, h4, h5, h6, br, section, article, blockquote, pre, caption"
_FIGURES: Final = re.compile(r"\d[\d.,/]*")
_AMOUNT: Final = re.compile(r"(?!(?:19|20)\d\d\Z)[-($€£]*(?:\d[\d.,]*|[—–-])[)%]*(?:\[\w+\])?")
_CONTINUED: Final = re.compile(r"(?i)continued|\bcont'?d\b|続き|つづき")
_FOOT: Final = 30
"""A table does not continue on the next page if this many lines of notes and page header intervene."""
TITLE: Final = re.compile(r"(?i)\W?(?:table|図?表)[:－-]? ?[a-z]?[-.]?\d[-\d.]*(?:[.: ]|\Z)|第 ?\w{1,3} ?表")
_RULE: Final = re.compile(r"\|? ?:?-+:? ?(?:\| ?:?-+:? ?)+\|?")

Cell = tuple[str, int, int]
"""A cell's text, column span and row span."""
Rows = Sequence[Sequence[Cell]]


@dataclass(slots=True)
class Reading:
    """The visible content of a document. `left` counts what was left out, by reason.

    Attributes:
        page_starts: for each page of a PDF that has text, the index of its first line, and its number.
        stray_pages: the pages of a PDF that have rows of figures outside every table.
    """

    lines: list[str] = field(default_factory=list[str])
    tables: list[Sheet] = field(default_factory=list[Sheet])
    left: Counter[str] = field(default_factory=Counter[str])
    page_starts: list[tuple[int, int]] = field(default_factory=list[tuple[int, int]])
    stray_pages: list[int] = field(default_factory=list[int])
    _last: tuple[list[list[str]], list[Range], int] | None = None
    """The cells of the last table, and the number of lines up to its end."""

    def add_table(self, rows: Rows, page: int | None = None, over: Sequence[str] | None = None) -> None:
        """Add a table. Its caption is taken from the last lines of `over`, or of the text so far."""
        grid: list[dict[int, str]] = [{} for _ in rows]
        merged: list[Range] = []
        room = MAX_ELEMENTS
        for top, row in enumerate(rows):
            left = 0
            for text, columns, depth in _signed(row):
                while left in grid[top]:
                    left += 1
                covered = grid[top : top + depth]
                if (room := room - columns * len(covered)) < 0:
                    raise DataError("a table has too many cells", expected=f"at most {MAX_ELEMENTS}")
                for cells in covered:
                    cells |= dict.fromkeys(range(left, left + columns), text)
                # The span of a heading is recorded even if it is one cell.
                may_be_heading = (text or page) and top < MAX_ROWS
                if columns * len(covered) > 1 or may_be_heading:
                    merged.append(((top, left), (top + len(covered) - 1, left + columns - 1)))
        table = [[cells.get(at, "") for at in range(max(cells, default=-1) + 1)] for cells in grid]
        merged = _in_their_columns(table, merged)
        end = len(self.lines) + sum(any(text for text, *_ in row) for row in rows)
        if self._last is not None and page is not None and self._goes_on(table, self._last[0], self._last[2]):
            earlier, spans, _ = self._last
            spans += [
                ((a + len(earlier), left), (b + len(earlier), right)) for (a, left), (b, right) in merged
            ]
            continued = (*self.tables[-1].continued, (len(earlier) + 1, page))
            self.tables[-1] = replace(self.tables[-1], continued=continued)
            earlier += table
            self._last = earlier, spans, end
            return
        self._last = table, merged, end
        caption = list[str]()
        over = (self.lines if over is None else over)[-6:]
        for line in reversed([line.strip("#* ") for line in over[-5:] if line.strip()][-3:]):
            is_prose = len(line) > 120 or line.endswith((".", "。"))
            if "|" in line or (caption and is_prose):
                break
            caption.insert(0, line[-200:])
        above = list(takewhile(lambda line: line and "|" not in line, reversed(over)))
        title = next((at for at, line in enumerate(above) if TITLE.match(line)), 0)
        if page is not None and title >= len(caption):  # a long note stands between the title and the table
            caption = [" ".join(above[title::-1])[:300]] if title else caption
        self.tables.append(Sheet(lambda: table, merged, caption=" ".join(caption), page=page))

    @contextlib.contextmanager
    def page(self) -> Generator[None]:
        """Wrap the reading of a page. Mark the previous table as cut if unread rows of it follow here."""
        start = len(self.lines)
        last = self._last
        count = len(self.tables)
        length = len(last[0]) if last else 0
        yield
        if last and start - last[2] <= 4 and len(last[0]) == length:
            wanted = len(_FIGURES.findall(self.lines[last[2] - 1]))
            alike = [len(_FIGURES.findall(line)) == wanted > 0 for line in self.lines[start + 1 : start + 6]]
            if any(alike[:2]) and sum(alike) > 2:
                self.tables[count - 1] = replace(self.tables[count - 1], is_cut=True)

    def _goes_on(self, table: list[list[str]], earlier: list[list[str]], end: int) -> bool:
        """Tell whether a table continues the last, with only a page's foot and head between them."""
        between = self.lines[end : end + _FOOT]
        if between.count("") != 1 or len(table[0]) != len(earlier[-1]):
            return False
        head = between[between.index("") + 1 :]
        if len(between) == _FOOT or (len(between) > 6 and not any(map(_CONTINUED.search, head))):
            return False
        running = all(
            re.search(r"(?i)^\W*\d+\W*$|^page", h) or _CONTINUED.search(h) or h in self.lines[:end]
            for h in head
        )
        figures = any(re.fullmatch(r"\W*(?!(?:19|20)\d\d$)[\d.,]+\W*", text) for text in table[0][1:])
        is_header = any(text and text == above for text, above in zip(table[0], earlier[0], strict=False))
        starts_with_data = figures and not is_header
        return running and (table[0] == earlier[0] or starts_with_data)

    def write_table(self, rows: Rows, page: int | None = None, over: Sequence[str] | None = None) -> None:
        """Add a table, and also add its rows to the text."""
        self.add_table(rows, page, over)
        self.lines += [_row_text(row) for row in rows if any(text for text, *_ in row)]


def _signed(row: Sequence[Cell]) -> list[Cell]:
    """Join a figure to its `$`, `%` or bracket, which financial statements put into a separate cell."""
    cells: list[Cell] = []
    for text, columns, rows in row:
        previous = cells[-1][0] if cells else ""
        if previous in {"$", "€", "£"} and _AMOUNT.fullmatch(text):
            cells[-1] = ("", *cells[-1][1:])
            if any(character.isdigit() for character in text):
                text = previous + text
        elif text in {")", "%", ")%"} and previous[-1:].isdigit():
            cells[-1] = (previous + text, *cells[-1][1:])
            text = ""

        cells.append((text, columns, rows))
    return cells


def _in_their_columns(table: list[list[str]], merged: list[Range]) -> list[Range]:
    """Move a figure that is merged with its sign's cell into the figures' column. Return the other merges."""
    figures = Counter(at for row in table for at, text in enumerate(row) if _AMOUNT.fullmatch(text))
    wide = [
        (a, b) for a, b in merged if a[0] == b[0] and a[1] < b[1] and _AMOUNT.fullmatch(table[a[0]][a[1]])
    ]
    figures.subtract(at for (_, left), (_, right) in wide for at in range(left, right + 1))
    moved = {span for span in wide if not figures[span[0][1]] and figures[span[0][1] + 1]}
    for (top, left), (_, right) in moved:
        table[top][left : right + 1] = ["", table[top][left], *[""] * (right - left - 1)]
    return [span for span in merged if span not in moved]


def raised(text: str, before: str) -> str:
    """Format a superscript so that it joins no number: a power stays raised, a footnote gets brackets."""
    mark = text.strip().strip("[]()")
    if mark.isdecimal() and re.search(r"(?<![\w.,])(?:10|[ck]?m|ft)\Z|\d[ck]?m\Z", before[-4:]):
        return mark.translate(str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹"))
    if not mark or mark in {"st", "nd", "rd", "th", "TM", "®", "™"}:
        return text
    return f"[{mark}]{' ' * text.endswith(' ')}"


def read_markdown(text: str, file: str = "") -> Reading:
    """Read Markdown or plain text, without comments, what is struck out, and what HTML hides in a `.md` file.

    Raises:
        DataError: its HTML has too many elements or hiding rules.
    """
    kept = list[str]()
    at = 0
    while (start := text.find("<!--", at)) >= 0:
        end = text.find("-->", start)
        if end < 0:
            break
        kept.append(text[at:start])
        at = end + 3
    text, struck = re.subn(r"(?<!~)~~[^~\n]+~~(?!~)|<(del|s)>[^<]*</\1>", "", "".join(kept) + text[at:])
    reading = Reading(left=Counter({STRUCK: struck, HIDDEN: len(kept)}))
    if file.lower().endswith(".md"):
        text = _without_unseen_html(text, file, reading.left)

    lines = text.replace("\r\n", "\n").split("\n")
    at = 0
    while at < len(lines):
        end = at + 1
        if "|" in lines[at] and end < len(lines) and _RULE.fullmatch(" ".join(lines[end].split())):
            while end < len(lines) and "|" in lines[end]:
                end += 1
            rows = (
                re.split(r"(?<!\\)\|", re.sub(r"\A\||\|\Z", "", line.strip()))
                for line in (lines[at], *lines[at + 2 : end])
            )
            reading.add_table(
                [[(cell.strip(" *`").replace("\\|", "|"), 1, 1) for cell in row] for row in rows]
            )
        reading.lines += lines[at:end]
        at = end
    return reading


def _without_unseen_html(text: str, file: str, left: Counter[str]) -> str:
    """Drop from Markdown what its HTML hides, and keep the rest as it is written.

    The tags form a page in which a number stands for each piece of text. A piece stays if its number does.
    """
    tags = [match for match in _CODE_OR_TAG.finditer(text) if match["name"]]
    closed = {tag["name"].lower() for tag in tags if tag["end"]}
    # A word in angle brackets that nothing closes, such as `<template>`, is a placeholder in prose.
    tags = [tag for tag in tags if tag["name"].lower() in closed or _MAY_HIDE.search(tag["attributes"] or "")]
    if not tags:
        return text

    from selectolax.lexbor import LexborHTMLParser

    cuts = [0, *(tag.end() if tag["end"] else tag.start() for tag in tags), len(text)]
    pieces = [text[start:end] for start, end in pairwise(cuts)]
    page = ["#0;"]
    for number, tag in enumerate(tags, 1):
        opens_style = tag["name"].lower() == "style" and not tag["end"]
        page.append(pieces[number] if opens_style else f"{tag[0]}#{number};")

    html = "".join(page)
    _bounded(html, file)
    tree = LexborHTMLParser(html)
    _drop_unseen(tree, file, left)
    seen = set(re.findall(r"#(\d+);", "" if tree.body is None else tree.body.text()))
    return "".join(piece for number, piece in enumerate(pieces) if str(number) in seen)


def read_html(text: str, file: str) -> Reading:
    """Read a page without scripts, hidden elements and what is struck out.

    Raises:
        DataError: the page has too many elements or hiding rules.
    """
    from selectolax.lexbor import LexborHTMLParser

    _bounded(text, file)
    # In a browser, the end of a line of the source is a space, except within `pre`.
    pieces = re.split(r"(?i)(?=</?pre\b)", text)
    text = "".join(piece if piece[:4].lower() == "<pre" else re.sub(r"\s+", " ", piece) for piece in pieces)
    tree = LexborHTMLParser(text)
    reading = Reading()
    _drop_unseen(tree, file, reading.left)
    if tree.body is None:
        return reading
    for node in tree.css(_BLOCKS):
        node.insert_before("\n")
        node.insert_after("\n")
    tables: list[list[list[Cell]]] = []
    for table in reversed(tree.css("table")):  # inner ones first; each leaves its number in the text
        rows = [[_cell(cell) for cell in row.iter() if cell.tag in {"td", "th"}] for row in table.css("tr")]
        caption = "".join(node.text() for node in table.css("caption"))
        if any("\0" in text for row in rows for text, *_ in row):  # it frames other tables
            table.replace_with("\n".join(["", caption, *(_row_text(row) for row in rows), ""]))
        else:
            table.replace_with(f"\n{caption}\n\0{len(tables)}\0\n")
            tables.append(rows)
    for number, piece in enumerate(tree.body.text(separator="").split("\0")):
        if number % 2:
            reading.write_table(tables[int(piece)])
        else:
            reading.lines += filter(None, (line.strip(" |\t\r") for line in piece.split("\n")))
    return reading


def _row_text(row: Sequence[Cell]) -> str:
    return " | ".join(text for text, *_ in row).strip()


def _cell(node: Any) -> Cell:
    spans = (re.match(r"[1-9]\d{0,2}", node.attributes.get(name) or "") for name in ("colspan", "rowspan"))
    columns, rows = (int(span[0]) if span else 1 for span in spans)
    return " ".join(node.text().split()), columns, rows


def _drop_unseen(tree: Any, file: str, left: Counter[str]) -> None:
    sheets = [(node.text(), node.attributes.get("media") or "") for node in tree.css("style")]
    if sum(len(text) for text, _ in sheets) > MAX_STYLE:
        raise DataError(f"{file} has too many styles", expected=f"at most {MAX_STYLE} characters")

    styles = Styles(sheets)
    inline = cache(styles.inline)
    with_style = [(node, inline(node.attributes.get("style") or "")) for node in tree.css("[style]")]
    left[_LINKED_STYLES] += len(tree.css("link[rel~=stylesheet i]"))

    def styled(style: re.Pattern[str], always: str = "") -> list[Any]:
        selectors = [rule.selector for rule in styles.rules if style.search(rule.declared)]
        selectors = [selector for selector in selectors if not _NO_ELEMENT.search(selector)]
        if len(selectors) > MAX_HIDING and style is not _BACKGROUND:
            raise DataError(f"{file} hides too much", expected=f"at most {MAX_HIDING} rules")

        nodes = [node for node, declared in with_style if style.search(declared)]
        for selector in filter(None, [always, *selectors[:MAX_HIDING]]):
            try:
                nodes += tree.css(selector)
            except Exception:  # noqa: BLE001 (the parser's error for a selector that it does not support)
                left[_UNKNOWN_SELECTORS] += style is _HIDDEN_STYLE
        return nodes

    def on_paper(node: Any) -> bool:
        while node is not None and node.mem_id not in backgrounds:
            node = node.parent
        return node is None

    backgrounds = {
        node.mem_id for node in styled(_BACKGROUND, "[bgcolor]:not([bgcolor^='#f' i], [bgcolor=white i])")
    }
    unseen = [*styled(_HIDDEN_STYLE, "[hidden], [aria-hidden=true]"), *filter(on_paper, styled(_WHITE))]
    struck = styled(_STRUCK, "del, s, strike")
    left.update({HIDDEN: len(unseen), STRUCK: len(struck), PICTURES: len(tree.css("img"))})
    for node in (*unseen, *struck, *tree.css("script, style, noscript, template, head, input, select")):
        node.decompose()
    for node in reversed(styled(_RAISED, "sup")):
        if node.parent is not None:
            node.replace_with(raised(node.text(), node.prev.text() or "" if node.prev is not None else ""))


def _bounded(text: str, file: str) -> None:
    depth = deepest = count = 0
    for match in _TAG.finditer(text):
        count += 1
        if match[2].lower() not in _NOT_NESTING:
            depth = max(0, depth - 1) if match[1] else depth + 1
            deepest = max(deepest, depth)
    if deepest > MAX_NESTED or count > MAX_ELEMENTS:
        raise DataError(
            f"{file} has too many elements", expected=f"at most {MAX_ELEMENTS}, {MAX_NESTED} deep",
            found=f"{count}, {deepest} deep",
        )  # fmt: skip
