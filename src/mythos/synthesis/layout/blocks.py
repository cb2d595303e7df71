"""Cut a sheet into blocks: each a table with its title, header, row labels and rows."""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from itertools import chain, groupby, pairwise, takewhile
from typing import Final

from mythos.synthesis.layout import headers, outlines
from mythos.synthesis.layout.bodies import MAYBE_TOTAL, Body, body_of, parted
from mythos.synthesis.layout.sheets import (
    PART,
    Line,
    Sheet,
    cell_text,
    dated,
    letters,
    seen,
)
from mythos.synthesis.terms import ROW_ID, Doubt, language_of
from mythos.synthesis.values import fold

MAX_BLOCKS: Final = 500
_TITLE_ROWS: Final = 4
_WHOLE: Final = re.compile(rf"{MAYBE_TOTAL}|\ball\b|総|全")
_YEAR: Final = re.compile(r"(?:FY ?)?(?:19|20)\d\d(?:[-/]\d\d)?|.{0,4}[\d元] ?年度?|明治|大正|昭和|平成|令和")
_FUSED: Final = re.compile(r"(?=.*\d[.,]\d)[-△▲]?\d[\d.,]*\d(?: +[-△▲]?\d[\d.,]*)+")
_OF_WHICH: Final = re.compile(r"(?i)\W*(?:of which|including|うち|内訳)\W*")
"""A label such as `of which`. It is not a section heading, because its extent is unknown."""
_GAPS: Final = 40
"""The most blank columns at which a split is tried. Each try reads all cells of the adjacent rows."""


@dataclass(frozen=True, slots=True)
class Block:
    """One table of a sheet.

    Attributes:
        names: its column names. Any beyond `columns` name the columns added for `sections` and `wholes`.
        columns: the indexes of its columns in the sheet.
        below: the notes and figures that follow its rows.
        sections: by row, the heading of the rows below it.
        wholes: by row, the label that it is indented under; empty for a row that ends its section.
        carried: how many columns at the left hold a label only in the first row of its group.
        plain: whether it is a simple table: one header row, and cells that need no interpretation.
    """

    title: list[Line]
    header: list[Line]
    body: Body
    below: list[Line]
    names: list[str]
    columns: list[int]
    sections: dict[int, str] = field(default_factory=dict[int, str])
    carried: int = 0
    plain: bool = True
    doubts: tuple[Doubt, ...] = ()
    wholes: dict[int, str] = field(default_factory=dict[int, str])

    @property
    def last(self) -> int:
        """The number of its last row."""
        return (self.body.lines or self.header)[-1].number

    def caption(self, sheet: Sheet) -> str:
        """Join the sheet's caption and the block's title lines."""
        text = " ".join(filter(None, [sheet.caption[-300:], *(line.caption for line in self.title)]))
        return text if len(text) <= 400 else f"{text[:200]} … {text[-200:]}"

    @property
    def wording(self) -> str:
        """The text of its title, headings and sections."""
        return " ".join([*(line.text for line in (*self.title, *self.header)), *self.sections.values()])

    def scaled(self, sheet: Sheet) -> list[tuple[int, range, int]]:
        """Find the figures whose number format scales them, such as percentages (see `SheetFormatting`)."""
        return sheet.look.powers(self.columns, self.header[-1].number, self.last, self.wording)

    def rows(self, sheet: Sheet, lines: Sequence[Line]) -> Iterator[tuple[int, list[str | None]]]:
        """Read its rows as a person does: each with its number, all of its labels, and its section."""
        skipped = {line.number for line in lines} - {line.number for line in self.body.lines}
        merges = sheet.merges()
        section = None
        labels = list[str | None]()
        scaled = self.scaled(sheet)
        is_outline = any(self.wholes.values())
        previous = 0
        for number, row in enumerate(sheet.rows(), 1):
            if number > self.last:
                return
            if number in self.sections:
                section = self.sections[number]
                labels = []
            elif number not in skipped and number > self.header[-1].number:
                cells = {at: _visible_text(row[at]) for at in self.columns if at < len(row)}
                for at, run, power in scaled:
                    if number in run and isinstance(row[at], int | float):
                        cells[at] = format(Decimal(repr(row[at])).scaleb(power).normalize(), "f")
                for (top, left), (_, right) in merges.get(number, ()):
                    # A merged label applies to each of its rows, but a merged figure counts only once.
                    once = top + 1 < number and left in self.body.measures - {*self.columns[: self.carried]}
                    cells |= dict.fromkeys(range(left + (not once), right + 1))
                texts = [cells.get(at) for at in self.columns]
                blank = next((at for at, text in enumerate(texts) if text), 0)
                # A lone label before a blank row is not filled down.
                is_over = number > previous + 1 and labels and not any(labels[blank : self.carried + 1])
                if labels and blank <= self.carried and not is_over:
                    texts[:blank] = labels[:blank]
                for at, (text, before) in enumerate(zip(texts[: self.carried + 1], labels, strict=False)):
                    texts[at] = dated(text, before) if text and before else text
                labels = texts
                previous = number
                whole = self.wholes.get(number)
                section = None if whole == "" else section
                yield number, [*texts, *[section] * bool(self.sections), *[whole or None] * is_outline]
                if section:
                    of, is_total = re.subn(MAYBE_TOTAL, "", texts[0] or "")
                    if is_total and of.strip().lower() == section.lower():
                        section = None  # `Total current assets` ends `Current assets`


def _visible_text(cell: object) -> str | None:
    return seen(cell_text(cell) or "") or None


def cut(lines: Sequence[Line]) -> list[Block]:
    """Find the tables among a sheet's lines, from the top, and from the left."""
    blocks: list[Block] = []
    parts = [list(lines)]
    while parts and len(blocks) < MAX_BLOCKS:
        part = parts.pop()
        if halves := _side_by_side(part):
            parts += reversed(halves)
        else:
            blocks += _stacked(part)
    return blocks[:MAX_BLOCKS] or _lone_column(lines)


def _side_by_side(lines: list[Line]) -> list[list[Line]]:
    """Split at the first blank column between two tables into the parts above, left, right and below."""
    bands = [list(band) for _, band in groupby(lines, lambda line: bool(line.cells))]
    for number, band in enumerate(bands):
        filled = sorted({at for line in band for at in line.cells})
        for gap in [right for left, right in pairwise(filled) if right > left + 1][:_GAPS]:
            if _splits_at(band, gap):
                top = number
                end = number + 1
                while top and _keeps_gap(bands[top - 1], gap):
                    top -= 1
                while end < len(bands) and _keeps_gap(bands[end], gap):
                    end += 1
                above, both, below = (
                    [*chain.from_iterable(some)] for some in (bands[:top], bands[top:end], bands[end:])
                )
                left, right = ([line.within(*side) for line in both] for side in ((0, gap), (gap, math.inf)))
                return [above, left, right, below]
    return []


def _keeps_gap(band: Sequence[Line], gap: int) -> bool:
    """Tell whether no table runs across a gap."""
    across = any(line.first < gap <= max(line.cells) for line in band if len(line.cells) > 2)
    if not across:
        return True
    return all(gap - 1 not in line.cells for line in band) and _splits_at(band, gap)


def _splits_at(band: Sequence[Line], gap: int) -> bool:
    """Tell whether the columns from a gap on have labels of their own, unlike those after a mere spacer."""
    left = [part for line in band if (part := line.within(0, gap)).wide]
    right = [part for line in band if (part := line.within(gap, math.inf)).wide]
    if len(left) < 2 or len(right) < 2:
        return False
    with_values = [line for line in right[1:] if line.values]
    rows = [line for line in with_values if not line.axis or len(line.values) == 1]
    if not rows or not any(line.values[-1] > line.first for line in left if line.values):
        ends_apart = left[-1].number != right[-1].number
        return ends_apart and all(gap in line.words for line in right) and gap + 1 in right[0].cells
    if left[0].cells[left[0].first] == right[0].cells.get(gap) and left[0].first not in left[0].spans:
        return (
            len(left[0].cells) > 1
            and all(gap in line.cells for line in rows)
            and left[0].first == left[-1].first
        )
    # If the same headings repeat, the labels may be in columns without a heading.
    is_twin = [*left[0].cells.values()] == [*right[0].cells.values()] and left[0].first in left[1].words
    labels = [line.within(gap, (right[0].first if is_twin else gap) + 1) for line in rows]
    return sum(bool(label.words) or bool(label.axis) for label in labels) > 0.7 * len(rows)


def _stacked(lines: Sequence[Line]) -> Iterator[Block]:
    """Find tables below one another, and assign the lines between them as notes or titles."""
    places = {line.number: at for at, line in enumerate(lines)}
    found: list[tuple[range, Body, int]] = []
    start = floor = 0
    while len(found) < MAX_BLOCKS and (header := headers.find(lines, start, floor)) is not None:
        body = body_of(lines, header)
        start = max(body.stop, header.stop) if body.lines else header.stop
        is_note = (
            body.measures <= {lines[header.start].first}
            and headers.NOTE.match(lines[header.start].text)
            and found
        )
        if any(line.wide for line in body.lines) and not is_note:
            found.append((header, body, _title_from(lines, floor, header.start)))
            floor = places[body.lines[-1].number] + 1
    for number, (header, body, top) in enumerate(found):
        end = found[number + 1][2] if number + 1 < len(found) else len(lines)
        title = lines[top : header.start]
        below = lines[places[body.lines[-1].number] + 1 : end]
        for part in parted(body):
            yield _block(_filled(title), _filled(lines[header.start : header.stop]), part, _filled(below))


def _filled(lines: Sequence[Line]) -> list[Line]:
    return [line for line in lines if line.cells]


def title_above(lines: Sequence[Line], header: int) -> list[Line]:
    """List the title of a sheet's first table. There is none if rows of another table stand above it."""
    top = _title_from(lines, 0, header)
    return [] if _filled(lines[:top]) else _filled(lines[top:header])


def _title_from(lines: Sequence[Line], floor: int, header: int) -> int:
    """Find where the title above a header begins. Notes and lines adjoining the table above are excluded."""
    top = header
    rows = 0
    for at in range(header - 1, floor - 1, -1):
        line = lines[at]
        if line.cells:
            adjoins_above = (
                floor
                and all(row.cells for row in lines[floor:at])
                and len(_filled(lines[at:header])) < header - at
            )
            is_note = floor and headers.NOTE.match(line.text)
            # Above a sheet's first table, a title may have its number or its unit beside it.
            has_figures = len(line.values) > 1 or (line.values and len(line.cells) > 3)
            is_row = line.wide and (floor or has_figures)
            if rows == (_TITLE_ROWS if floor else 2 * _TITLE_ROWS) or adjoins_above or is_note or is_row:
                break
            top = at
            rows = rows + 1
    return top


def _lone_column(lines: Sequence[Line]) -> list[Block]:
    """Accept a single column under a heading, or a header without rows, as a table."""
    filled = _filled(lines)
    if not filled or not filled[0].words or filled[0].values:
        return []
    header, *rows = filled
    if rows and header.wide:
        return []
    if any(line.cells.keys() != {header.first} or len(line.text) > 80 for line in rows):
        return []
    columns = list(header.cells)
    names, renamed = distinct_names(header.cells, japanese=False)
    return [Block([], [header], Body(rows, set(), len(lines), None), [], names, columns, plain=not renamed)]


def _block(title: list[Line], header: list[Line], body: Body, below: list[Line]) -> Block:
    sections = _sections(body)
    if not sections and _is_corner(header, body):
        header, body = [*header, body.lines[0]], replace(body, lines=body.lines[1:])
    rows = [line for line in body.lines if line.number not in sections]
    used = Counter(at for line in rows for at in line.cells)
    headed = {at for line in header for at in line.cells}
    edge = max(headed | {last for line in header for at, last in line.spans.items() if at in line.cells})
    while edge + 1 in used:
        edge += 1
    # Beyond a blank column, a few cells without a heading are remarks in the margin.
    columns = {at for at, count in used.items() if at <= edge or 2 * count > len(rows)}
    columns = sorted(columns | (header[-1].cells.keys() - header[-1].spans.keys()))
    given = headers.names(header, columns)
    japanese = language_of(" ".join(given)) == "ja"
    figures = {at for at in body.measures - {columns[0]} if _holds_figures(rows, at, columns[0])}
    stub = {at for at, name in zip(columns, given, strict=True) if name and name == given[0]}
    figures -= stub if 2 * len(stub) < len(columns) else set()  # a year and its month, under one heading
    given = _paired(given, [at in figures for at in columns])
    # If columns share a heading, the fullest label column keeps it, or else the first column of figures.
    labelling = sorted(
        (at for at in columns if at < min(figures, default=math.inf)), key=lambda at: -used[at]
    )
    heading = dict(zip(columns, given, strict=True))
    order = (*labelling, *sorted(figures & {*columns}), *columns)
    names, unclear = distinct_names({at: heading[at] for at in order}, japanese=japanese)
    carried = _carried(rows, columns)
    named = dict(zip(columns, names, strict=True))
    doubts = [
        body.doubt,
        _unlabelled(rows, columns[carried], body.measures, named),
        _ungrouped(rows, columns[carried:], named),
    ]
    fused = Counter(at for line in rows for at in line.words if _FUSED.fullmatch(line.cells[at][:80]))
    if listed := ", ".join(letters(at) for at in columns if 2 * fused[at] > used[at]):
        doubts.append(Doubt("several figures", text=listed))
    if listed := ", ".join(letters(at) for at in sorted(figures & unclear)[:5]):
        shared = {heading[at] for at in unclear}
        affected = tuple(named[at] for at in columns if at in figures and heading[at] in shared)
        doubts.append(Doubt("no heading", columns=affected, text=listed))
    as_written = [" ".join(header[-1].cells.get(at, "").split()) for at in columns]
    plain = len(header) == 1 and names == as_written and not (sections or carried or used.keys() - {*columns})
    labels = [line.cells.get(columns[0], "") for line in rows]
    plain = plain and all(map(_is_plain, rows)) and all(dated(b, a) == b for a, b in pairwise(labels))
    wholes = _wholes(body, sections)
    added = {("section", "区分"): bool(sections), outlines.PART_OF: any(wholes.values())}
    for name in (name[japanese] for name, is_needed in added.items() if is_needed):
        plain = False
        names.append(name if name not in map(str.lower, names) else f"{name} ({letters(columns[-1] + 1)})")
    found = tuple(doubt for doubt in doubts if doubt is not None)
    return Block(title, header, body, below, names, columns, sections, carried, plain, found, wholes)


def _holds_figures(rows: Sequence[Line], column: int, label_column: int) -> bool:
    """Tell whether a column of values is neither an axis nor a copy of the labels."""
    if all(line.within(column, column + 1).axis for line in rows[:9] if column in line.values):
        return False
    return any(line.cells.get(column) != line.cells.get(label_column) for line in rows)


def _wholes(body: Body, sections: dict[int, str]) -> dict[int, str]:
    """Find each row's parent label by indentation. A row that is outdented from its section gets ""."""
    above = outlines.parents(body.lines, body.measures)
    wholes = outlines.paths(
        body.lines, {row: line for row, line in above.items() if line.number not in sections}
    )
    heading = None
    for before, line in pairwise(body.lines):
        if before.number in sections:
            heading = above.get(line.number)
        is_item = line.values and not re.search(MAYBE_TOTAL, line.text)
        if (
            heading
            and is_item
            and line.indents.get(heading.first, math.inf) <= heading.indents[heading.first]
        ):
            wholes[line.number] = ""
            heading = None
    return wholes


def _is_corner(header: Sequence[Line], body: Body) -> bool:
    """Tell whether the first row is really the heading of the label columns: it alone has no figures."""
    first, *rows = body.lines
    figures = body.measures - first.cells.keys()
    is_bare = len(first.cells) == len(first.words) and max(first.cells) < min(figures, default=0)
    is_alone = is_bare and all(len(line.cells) > len(first.cells) for line in rows)
    # A corner that is merged over the labels names the headings to its right: `Year` above `Country`.
    is_free = (
        all(first.first < line.first for line in header) or header[-1].spans.get(first.first, 0) > first.first
    )
    adjoins = first.number == header[-1].number + 1 and len(rows) > 1 and first.first in rows[0].cells
    return is_alone and is_free and adjoins


def _paired(names: list[str], is_figure: Sequence[bool]) -> list[str]:
    """Prefix a repeated heading with the unique one before it, as in `May, change, June, change`."""
    counts = Counter(names)
    lead = ""
    paired = list[str]()
    for name, leads in zip(names, is_figure, strict=True):
        if counts[name] == 1 or not name:
            lead = re.sub(r" ?[(（][^()（）]*[)）]\Z", "", name) * leads  # without its unit
        # A quarter or a month may as well be part of the year after it.
        follows = lead and counts[name] > 1 and not PART.fullmatch(name)
        paired.append(f"{lead} {name}" if follows else name)
    made = Counter(paired)
    alone = {name for name, pair in zip(names, paired, strict=True) if pair == name or made[pair] > 1}
    return [name if name in alone else pair for name, pair in zip(names, paired, strict=True)]


def _is_plain(line: Line) -> bool:
    """Tell whether a row needs no clean-up. Brackets after a word may be part of it."""
    if line.spans:
        return False
    laid_out = (text for at, text in line.cells.items() if text[-1] != "]" or at in line.values)
    return all(text.isalnum() or seen(text) == text for text in laid_out)


def distinct_names(given: dict[int, str], *, japanese: bool) -> tuple[list[str], set[int]]:
    """Return unique column names from left to right, and the columns whose name had to be changed."""
    names = dict[int, str]()
    taken = {ROW_ID}
    for at, heading in given.items():
        column = f"{letters(at)}列" if japanese else f"column {letters(at)}"
        label = "項目" if japanese else "label"
        name = heading or (column if at > min(given) else label)
        while fold(name).lower() in taken:
            name = f"{name} ({column})"
        names[at] = name
        taken.add(fold(name).lower())
    return [names[at] for at in sorted(names)], {at for at in names if names[at] != given[at]}


def _unlabelled(rows: Sequence[Line], column: int, measures: set[int], names: dict[int, str]) -> Doubt | None:
    """Return a doubt if the first column does not label every row, or is written vertically."""
    bare = [line for line in rows[:-1] if not line.words and line.first > column]
    if column not in measures and max(1, len(rows) / 4) < len(bare) < len(rows) - 1:
        return Doubt("unlabelled")
    left = min((line.first for line in rows), default=0)
    labels = [line.cells[left] for line in rows if left in line.cells]
    if len(rows) > len(labels) and len({text for text in labels if re.fullmatch("[ぁ-ヿ一-鿿]", text)}) > max(
        3, len({*labels}) / 2
    ):
        return Doubt("vertical labels", columns=(names[min(names)],), text=letters(left))
    return None


def _ungrouped(rows: Sequence[Line], columns: Sequence[int], names: dict[int, str]) -> Doubt | None:
    """Return a doubt if sparse labels beside repeating ones were not filled down, like years and months."""
    if len(columns) < 3:
        return None
    inner = [line for line in rows if columns[1] in line.words]
    outer = sum(columns[0] in line.cells for line in inner)
    if not 1 < outer <= len(inner) / 2 or 2 * len({line.cells[columns[1]] for line in inner}) > len(inner):
        return None
    return Doubt("partial labels", columns=(names[columns[0]],), text=letters(columns[0]))


def _is_alone(line: Line, body: Body) -> bool:
    """Tell whether a line has one cell, or a Japanese one before the figures and its English after them."""
    if len(line.words) != 2 or len(line.cells) != 2 or not body.measures:
        return len(line.cells) == 1
    left, right = line.words
    is_around = left < min(body.measures) and max(body.measures) < right
    return is_around and line.cells[right].isascii() and not line.cells[left].isascii()


def _sections(body: Body) -> dict[int, str]:
    """Find the section headings: lone cells above rows. A row whose figures are all missing is not one."""
    alone = [(line, after) for line, after in pairwise(body.lines) if _is_alone(line, body)]
    if not alone or not body.measures:
        return {}
    # If the rows begin with a lone cell, perhaps after a grand total, every lone cell is a heading.
    opens = len(alone) > 1 and alone[0][0] in body.lines[:2]
    opens = opens and (alone[0][0] is body.lines[0] or bool(_WHOLE.search(body.lines[0].text)))
    left = min(line.first for line in body.lines)
    before = {after.number: line.number for line, after in pairwise(body.lines)}

    def is_heading(line: Line, after: Line) -> bool:
        if not (line.words or line.axis) or _OF_WHICH.fullmatch(line.text):
            return False
        is_merged = line.spans.get(line.first, 0) > line.first + 1
        is_among_figures = bool(line.words) and left < line.first and line.first in body.measures
        follows_gap = before.get(line.number, line.number) < line.number - 1
        starts_group = follows_gap and after.number == line.number + 1
        return opens or is_merged or line.text.endswith((":", "：")) or is_among_figures or starts_group

    headings = [line for line, after in alone if is_heading(line, after)]
    sections: dict[int, str] = {}
    # The second of two consecutive headings is a subsection. If that recurs, so are the later ones.
    outer = [line.number for line, after in pairwise(headings) if before.get(after.number) == line.number]
    whole = ""
    recurs = len(outer) > 1 and outer[0] == headings[0].number
    for line in headings:
        whole = sections.get(line.number - 1, whole if recurs and line.number not in outer else "")
        sections[line.number] = f"{whole[-100:]} {seen(line.text).rstrip(':：')}".strip()
    return sections


def _are_amounts(cells: Sequence[str]) -> bool:
    """Tell whether cells hold amounts, as opposed to years, months or codes, which rise in sequence."""
    if not cells or not all(re.fullmatch(r"-?[1-9][\d,]{0,15}", cell) for cell in cells):
        return any(re.fullmatch(r"-?\d+\.\d+", cell) for cell in cells)
    steps = [b - a for a, b in pairwise(int(cell.replace(",", "")) for cell in cells)]
    are_codes = len(steps) > 3 and min(steps) > 0
    in_sequence = any(2 * steps.count(step) >= len(steps) for step in (1, 2, 3, 5))
    return not (are_codes or in_sequence or all(map(_YEAR.fullmatch, cells)))


def _carried(rows: Sequence[Line], columns: Sequence[int]) -> int:
    """Count the columns at the left whose labels are to be filled down until the next label."""
    count = 0
    for at, inner in pairwise(columns[:-1]):
        groups = {line.number for line, after in pairwise(rows) if at in line.cells and after.first > at}
        # A label with no other beside or below it, as `Year to date`, says nothing about groups.
        outer = [line for line in rows if line.number in groups or {at, inner} <= line.cells.keys()]
        labels = [line.cells[at] for line in outer]
        merged = any(at in line.spans for line in rows if line.first > at)
        once = 5 * sum(label == after for label, after in pairwise(labels)) < len(labels)  # rarely repeated
        # An optional column has blanks too; in one of groups, most labels have a blank below them.
        are_groups = 2 * len(groups) > len(labels) or (groups and all(map(_YEAR.fullmatch, labels)))
        are_groups = are_groups or (2 * len(groups) == len(labels) > 0 and len(rows) > 4 * len(labels))
        # An inner column needs no majority if it has a label wherever an outer group starts.
        starts = [line for line in rows if count and line.first < at and len(line.words) > 1]
        if not are_groups and groups and len(starts) > 4:
            are_groups = all(at in line.words for line in starts)
        opens = all(_WHOLE.search(line.text) for line in takewhile(lambda line, at=at: line.first > at, rows))
        if not merged:
            if count and _are_amounts(labels):
                break
            if not (are_groups and once and opens):
                break
        count += 1
    rest = [line for line in rows if line.first >= columns[count]]
    # Figures without a label of their own do not belong to the group above.
    labelled = sum(line.first in line.words or bool(line.within(0, line.first + 1).axis) for line in rest)
    of_year = count and any(_YEAR.fullmatch(line.cells.get(columns[0], "")) for line in rows)
    months = sum(bool(PART.fullmatch(line.cells[line.first])) for line in rest) if of_year else 0
    return count if count > 1 or 2 * (labelled + months) >= len(rest) else 0
