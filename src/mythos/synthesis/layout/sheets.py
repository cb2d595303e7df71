"""A sheet of cells from any file type, and its rows classified as `Line`s for layout analysis."""

from __future__ import annotations

import math
import re
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import timedelta
from decimal import Decimal
from itertools import pairwise
from typing import Any, Final, Literal

from mythos.synthesis.values import BLANK, NOTHING, fold

Range = tuple[tuple[int, int], tuple[int, int]]
"""The first and last cell of a merged range, each as row and column from 0."""

HEAD: Final = 1_000
"""The number of top rows that are all analysed. Below them, only irregular rows and the last rows are."""
LABELS: Final = 4
"""Columns from the left in which indents are looked for."""
HUNDREDTHS: Final = "0.25 = 25%"
"""Marks a percentage format, which shows 100 times the stored value."""
THOUSANDS: Final = "1000 = 1"
"""Marks a number format that shows a thousandth of the stored value."""
HOURS: Final = "hours"
"""The unit in which a duration is read, and the mark of a format such as `[h]:mm`."""
SAYS_THOUSANDS: Final = re.compile("(?i)thousand|千[円人]|[$€£']000")
_AROUND: Final = 30
_MAX_CELLS: Final = 3_000_000
_MARK: Final = re.compile(r"(?<=\S)(?: ?\[(?:(?:[Nn]ote )?\d{1,3}(?:, ?\d\d?){0,9}|[a-f*†‡])\]){1,9}\Z")
_FLAGGED: Final = re.compile(r"\A(?:[rp] |[*※†] ?)?([-△▲]?\d[\d,.]*)(?: ?[*※†]{1,3}| [rp]| ?\([rpe]\))?\Z")
"""A figure that is marked as revised or provisional, or for a note."""
_NUMBER: Final = re.compile(
    r"[-+−–△▲($€£¥₹₩ ]*(?:(?:USD|EUR|GBP|JPY) ?|[A-Z]{3} ?(?!(?:19|20)\d\d\Z))?"  # `GDP 2020` is a heading
    r"[.,]?\d(?:[\d.,']| \d{3})*(?:[eE][+-]?\d+)?"
    r"[-%)$€£円個台本件人名 ]*(?: [A-Z]{3})?"
)
_DAY: Final = re.compile(r"\d{1,4}[-/.年]\d{1,2}[-/.月]\d{1,4}日?(?:[ T]\d.*)?")
_YEAR: Final = re.compile(r"\(?((?:19|20)\d\d|2100)\)?")
_TARGET: Final = "(?:table of )?contents?|index|cover|menu|main|all"
LINK: Final = rf"(?i:(?:return|back|link) to (?:the )?(?:{_TARGET})\b|目次[へに])"
_CAPTION: Final = re.compile(
    r"(?i)^\W?(?:単位|units? ?:|as of )|現在\W?$|^\(.*(?:thousand|[mb]illion|= ?100).*\)$"
    rf"|^(?:thousand|[mb]illion)s? ?/ ?percent\w*$|^table [a-z]+-\d+$|^{LINK}"
)
"""Text that may accompany a title: a unit, a date or a link."""
_INDENT: Final = re.compile(r"(?i)(\s*)((?:\.+(?=[a-z])|[-–・] ?(?=[^\W\d])|\W?(?:of which|うち))?)")
_NUMBERED: Final = re.compile(r"(?i)(?:表|table) ?[-ー]?\d[-\d.]*|第 ?\w{1,3} ?表")
_SPACED: Final = re.compile(
    r"(?<![ぁ-ヿ一-鿿])[ぁ-ヿ一-鿿](?:(?:\s+[ぁ-ヿ一-鿿]){2,}|\s{2,}[ぁ-ヿ一-鿿])(?![ぁ-ヿ一-鿿])"
)
PART: Final = re.compile(
    r"[01０１]?\d(?:[-~～〜]\d\d?)?\s*(?:月[末期]?)?|第\d四半期|[上下]半?期|[QH][1-4]|[1-4]Q"
    r"|(?:Jan|Feb|Ma[ry]|Apr|Ju[nl]|Aug|Sep|Oct|Nov|Dec)(?:r?uary|ch|il|e|y|ust|t|t?ember|ober)?[.*†]?"
)
"""A month, a quarter or a half, without its year."""
_PART_OF_YEAR: Final = re.compile(rf"(.{{0,9}}[\d元]\s*年度?\s*|(?:19|20)\d\d:?\s+(?=\D))(?:{PART.pattern})")
_OF_ERA: Final = re.compile(
    r"((?:明治|大正|昭\s*和|平\s*成|令\s*和)\s*)?(\d\d?|元)\s*(年度?(?:末|平均)?)?(.*)"
)


@dataclass(frozen=True, slots=True)
class SheetFormatting:
    """A worksheet's formatting: number formats, errors, hidden rows and columns, and indents.

    Attributes:
        signs: for each column, its runs of rows with one number format, as (first, last, mark).
        indents: the steps by which cells such as `A7` are indented.
    """

    errors: dict[tuple[int, int], str] = field(default_factory=dict[tuple[int, int], str])
    signs: dict[str, list[tuple[int, int, str]]] = field(default_factory=dict[str, list[Any]])
    hidden_rows: list[int] = field(default_factory=list[int])
    hidden_columns: list[tuple[int, int]] = field(default_factory=list[tuple[int, int]])
    indents: dict[str, int] = field(default_factory=dict[str, int])

    def powers(
        self, columns: Iterable[int], top: int, last: int, caption: str
    ) -> list[tuple[int, range, int]]:
        """Find the figures to read as displayed rather than as stored: their column, rows and power of ten.

        These are percentages among other figures, and thousands under a caption that says so.
        """
        found = list[tuple[int, range, int]]()
        thousands = {THOUSANDS: -3} if SAYS_THOUSANDS.search(caption) else {}
        for at in columns:
            runs = self.runs(at, top, last)
            powers = thousands | ({HUNDREDTHS: 2} if any(run[2] != HUNDREDTHS for run in runs) else {})
            found += [
                (at, range(first, end + 1), powers[sign]) for first, end, sign in runs if sign in powers
            ]
        return found

    def runs(self, column: int, top: int, last: int) -> list[tuple[int, int, str]]:
        """List a column's runs of one number format that reach below row `top` and start by row `last`."""
        return [run for run in self.signs.get(letters(column), ()) if top < run[1] and run[0] <= last]


@dataclass(frozen=True, slots=True)
class Sheet:
    """Cells in rows and columns: a worksheet, a delimited text, or a table of a document.

    Attributes:
        rows: returns the rows from the first, afresh on each call.
        delimited: whether a row of another length than its header is a fault.
        caption: what a document says above its table.
        is_cut: whether the next page seems to hold more of its rows.
        name: the name of a workbook's sheet.
        continued: for each later page of its rows, the first row there and the page's number.
        last_rows: returns the last N rows with their numbers. Set only if the rows before are regular.
    """

    rows: Callable[[], Iterable[Sequence[Any]]]
    merged: Sequence[Range] = ()
    delimited: bool = False
    caption: str = ""
    page: int | None = None
    look: SheetFormatting = field(default_factory=SheetFormatting)
    is_cut: bool = False
    last_rows: Callable[[int], Sequence[tuple[int, Sequence[Any]]]] | None = None
    continued: tuple[tuple[int, int], ...] = ()
    name: str = ""

    def merges(self) -> dict[int, list[Range]]:
        """Group the merged cells by each row that they touch, counted from 1."""
        by_row: dict[int, list[Range]] = {}
        for merged in self.merged:
            for row in range(merged[0][0], merged[1][0] + 1):
                by_row.setdefault(row + 1, []).append(merged)
        return by_row


@dataclass(frozen=True, slots=True)
class Line:
    """The non-blank cells of one row, by column. A merged cell appears only in its first position.

    Attributes:
        number: the row's number, from 1.
        length: the number of its cells, including blank ones.
        values: the columns that hold a number or a date.
        words: the columns that hold anything else, except marks such as `n/a`.
        spans: the last column of each merged cell, also of one that began in a row above.
        indents: the indents of its first text cells, in spaces.
    """

    number: int
    length: int
    cells: dict[int, str]
    values: list[int]
    words: list[int]
    spans: dict[int, int] = field(default_factory=dict[int, int])
    indents: dict[int, int] = field(default_factory=dict[int, int])

    @property
    def first(self) -> int:
        """The column of its first cell."""
        return next(iter(self.cells))

    @property
    def text(self) -> str:
        """The text of all its cells."""
        return " ".join(" ".join(self.cells.values()).split())

    @property
    def wide(self) -> bool:
        """Whether it has several cells, and is not just a title with a unit or a date beside it."""
        if not self.values and self.cells and _NUMBERED.fullmatch(fold(self.cells[self.first])):
            return len(self.cells) > 4
        if len(self.cells) > 3:
            return True
        own = [text for text in self.cells.values() if not _CAPTION.search(fold(text))]
        return len(own) > 1 and not (len(own) == 2 and own[0].endswith((":", "：")) and self.length > 2)

    @property
    def caption(self) -> str:
        """Its contribution to a table's caption. From a note or a long row, only a unit or a date is kept."""
        is_title = len(self.cells) <= 4 and not self.text.startswith("※")
        own = (text for text in self.cells.values() if is_title or _CAPTION.search(fold(text)))
        said = (seen(text) for text in own if len(text) > 40 or not re.match(LINK, text))
        return " ".join(" ".join(said).split())

    @property
    def axis(self) -> Literal["days", "years", "count"] | None:
        """The kind of its values if they could be column headings: dates, years or consecutive numbers."""
        texts = [seen(fold(self.cells[at])) for at in self.values]
        if all(map(_DAY.fullmatch, texts)):
            return "days" if texts else None
        if all(map(_YEAR.fullmatch, texts)):
            years = sorted({int(text.strip("()")) for text in texts})
            return "years" if all(later - year <= 20 for year, later in pairwise(years)) else None
        counted = [int(text) for text in texts if text.isdecimal() and len(text) < 5]
        if not len(counted) == len(texts) > 2:
            return None
        counts_on = all(b == a + 1 or (a, b) == (12, 1) for a, b in pairwise(counted))
        return "count" if counts_on else None

    def within(self, left: int, right: float) -> Line:
        """Keep the cells from column `left` up to, but excluding, column `right`."""
        cells = {at: text for at, text in self.cells.items() if left <= at < right}
        values, words = ([at for at in kind if at in cells] for kind in (self.values, self.words))
        indents = {at: indent for at, indent in self.indents.items() if at in cells}
        return replace(self, cells=cells, values=values, words=words, indents=indents)

    def worded(self, columns: Iterable[int]) -> set[str]:
        """Collect the texts of these columns, except those with a digit, such as a postcode or `12a`."""
        return {self.cells[at] for at in columns if not re.search(r"\d", self.cells[at])}

    @property
    def numbers(self) -> set[int]:
        """The columns of its values that are not dates."""
        return {at for at in self.values if not _DAY.fullmatch(fold(self.cells[at]))}

    def amount(self, at: int) -> float:
        """Read a cell as an approximate number, or 0 if it is not one."""
        text = fold(self.cells.get(at, ""))
        digits = re.sub(r"[^0-9.]", "", text) if at in self.values else ""
        if not re.fullmatch(r"\d{1,18}(?:\.\d*)?", digits):
            return 0
        return -float(digits) if re.match(r"\W*[-−–△▲(]", text) else float(digits)


def lines_of(sheet: Sheet) -> list[Line]:
    """List the lines needed for layout analysis. Long runs of regular rows are skipped."""
    merges = sheet.merges()
    lines = list[Line]()
    waiting = deque[tuple[int, Sequence[Any]]](maxlen=_AROUND)
    until = HEAD
    room = _MAX_CELLS
    length = 0
    filled = set[int]()
    unused = list[int]()
    for number, row in enumerate(sheet.rows(), 1):
        waiting.append((number, row))
        if number > until and sheet.last_rows and not unused and len(filled) > 2:
            waiting.clear()
            waiting.extend(row for row in sheet.last_rows(_AROUND) if row[0] >= number)
            break
        if number > until and room > 0:
            interrupted = len(row) != length or len(row) - row.count("") < (2 if len(filled) > 2 else 1)
            if unused and not interrupted:
                interrupted = any(row[at] != "" for at in unused)
            if interrupted:
                until = number + _AROUND
        if number <= until:
            while waiting:
                lines.append(line_of(*waiting.popleft(), merges, sheet.look))
                filled.update(lines[-1].cells)
                room -= len(lines[-1].cells) + 1
            length = len(row)
            unused = [at for at in range(len(row)) if at not in filled]
    return lines + [line_of(*last, merges, sheet.look) for last in waiting]


def line_of(number: int, row: Sequence[Any], merges: dict[int, list[Range]], look: SheetFormatting) -> Line:
    """Sort the cells of one row into values and words."""
    texts = ((at, str(cell_text(cell)).strip()) for at, cell in enumerate(row) if cell not in ("", None))
    cells = {at: text.lstrip("\ufeff") for at, text in texts if text.strip("\ufeff")}
    spans: dict[int, int] = {}
    for (top, left), (_, right) in merges.get(number, ()):
        spans[left] = right
        for at in range(left + (top + 1 == number), min(right + 1, len(row))):
            cells.pop(at, None)
    values = list[int]()
    words = list[int]()
    for at, cell in cells.items():
        text = _FLAGGED.sub(r"\1", _MARK.sub("", fold(cell[:60])))
        if _NUMBER.fullmatch(text) or _DAY.fullmatch(text):
            values.append(at)
        elif text not in BLANK and text.lower() not in NOTHING:
            words.append(at)
    indents = {
        at: _indent(str(row[at])) + 2 * look.indents.get(f"{letters(at)}{number}", 0) for at in words[:LABELS]
    }
    return Line(number, len(row), cells, values, words, spans, indents)


def _indent(text: str) -> int:
    """Count the spaces before a label; a wide one, a dot, a dash or `of which` is worth two."""
    spaces, lead = found.groups() if (found := _INDENT.match(text)) else ("", "")
    return len(spaces) + spaces.count("\u3000") + 2 * max(lead.count("."), bool(lead))


def seen(text: str) -> str:
    """Strip decoration from a cell: leader dots, spaces between letters, and footnote marks."""
    text = _MARK.sub(
        "", re.sub(r"\A\.+(?=[A-Z][a-z])|(?<=[\w)])(?:(?: ?[.…]){4,40}|(?: \.){2,3})\Z", "", text.strip())
    )
    return _SPACED.sub(lambda spaced: "".join(spaced[0].split()), _FLAGGED.sub(r"\1", text))


def dated(label: str, before: str) -> str:
    """Give a label the year or era that only the one before it names: `Feb` after `2019 Jan`."""
    if (year := _PART_OF_YEAR.fullmatch(before)) and PART.fullmatch(label):
        # If the months start again, only a fiscal year still applies.
        goes_on = "年度" in year[1] or _place(label) >= _place(before[year.end(1) :])
        return year[1] + label + "月" * (label.isdecimal() and before.endswith("月")) if goes_on else label
    era = _OF_ERA.fullmatch(before)
    own = _OF_ERA.fullmatch(label) if era and era[1] else None
    if not era or not own or own[1] or (own[4] and not own[3]):
        return label
    # Years that start again belong to another era.
    goes_on = int(own[2].replace("元", "1")) >= int(era[2].replace("元", "1"))
    return f"{era[1]}{own[2]}{own[3] or era[3] or ''}{own[4]}" if goes_on else label


def _place(part: str) -> int:
    """Number a month, quarter or half within its year."""
    number = re.search(r"\d+", part)
    return int(number[0]) if number else "JanFebMarAprMayJunJulAugSepOctNovDec".find(part[:3]) // 3 + 1


def letters(column: int) -> str:
    """Name a column as spreadsheets do: 0 is A."""
    return (letters(column // 26 - 1) if column >= 26 else "") + chr(65 + column % 26)


def cell_text(value: object) -> str | None:
    """Convert a stored value to text, with no exponent and no `.0` after an integer. A duration is hours."""
    if isinstance(value, str):
        return value or None
    if isinstance(value, timedelta):
        value = round(value / timedelta(hours=1), 9)
    if isinstance(value, float) and math.isfinite(value):
        text = repr(value)
        return text.removesuffix(".0") if "e" not in text else format(Decimal(text), "f")
    return None if value is None else str(value)
