"""Find the header among a sheet's lines, and the name that it gives each column."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from mythos.synthesis.layout.sheets import LINK, Line, dated, seen
from mythos.synthesis.values import BLANK, UNIT, fold

MAX_ROWS: Final = 8
_DEEPEST: Final = 10  # rows of a header in two languages
NOTE: Final = re.compile(
    r"(?i)\s*[(（]?(?:notes?\b|sources?\b|注[^文]|※|\*|©|資料|出典|出所|備考|[a-zａ-ｚ][)）])|\s*\d[)）]"
)
_LEGEND: Final = re.compile(r"\W{1,3} (?:denotes|indicates|means)\b")
_UNIT_ABOVE: Final = re.compile(r"(?i)単位|現在|日(?:作成|調べ?)|\A\(|\A[$€£] ?(?:thousand|[mb]illion)s?\Z")
_MEASURE: Final = re.compile(r"(?i)(?:thousand|[mb]illion|tonnes|hectares)\b")
_SERIES: Final = re.compile(
    r"(?i)(series id|cdid|sourcekey)|series (?:start|end)|no\. obs|collection month|data type|frequency"
    r"|release date|next release|important notes"
)
"""Labels of the rows in which banks and statistics offices describe each column of a time series."""
_NOTE_MARKS: Final = re.compile(r"(?i)(?:(?:foot)?notes?|注):?(?: [(\[]?(?:notes?|注) ?\d[\d, &]*[)\]]?)+")
_UNITS: Final = re.compile(r"(?i)(?:units?|単位):?")
_DAY_FORMAT: Final = re.compile("(?i)(?:yy|mm|dd)[-ymd/.年月日 ]{4,}")


def wide_after(lines: Sequence[Line], at: int) -> list[Line]:
    """List the lines of several cells among the next few."""
    return [line for line in lines[at + 1 : at + 2 * MAX_ROWS] if line.wide]


def heads(lines: Sequence[Line], at: int) -> bool:
    """Tell whether a line could be a header: words, or years and the like that the next row lacks."""
    line = lines[at]
    below = wide_after(lines, at)
    if not line.values:
        return bool(line.words) and not _LEGEND.match(line.text)
    if not below or not line.axis:
        return False
    under = below[0].within(line.values[0], line.values[-1] + 1)
    return under.axis != line.axis or 4 * len(under.values) < len(line.values)


def find(lines: Sequence[Line], start: int, floor: int) -> range | None:
    """Find the first header from line `start` on. Its group headings may reach up to line `floor`."""
    for at in range(start, len(lines)):
        line = lines[at]
        below = wide_after(lines, at)
        if not line.cells or not below:
            continue
        cornered = below[0].first < line.first and bool(below[0].values)
        if line.wide:
            named = heads(lines, at) and not _is_preamble(line, below)
            found = named or (cornered and below[0].first in below[0].words and line.values == [*line.cells])
        else:  # one heading beside a blank corner
            found = cornered and below[0].values == [line.first] and not below[0].axis
            found = found and below[0].number == line.number + 1
        if found:
            top = at
            end = at + 1
            left = min(row.first for row in (line, *below))
            while top > floor and at - top < 3 and _is_group(lines[top - 1], lines[top], left):
                top -= 1
            for up in range(top - 1, max(floor, at - MAX_ROWS) - 1, -1):
                top = up if top - up <= 3 and _are_groups(lines[up], line, left) else top
            while end < len(lines) and end - top < _DEEPEST and _continues_header(lines, top, end):
                end += 1
            while end < len(lines) and _annotates(lines, end):
                end += 1
            return range(top, _described(lines, end))
    return None


def _annotates(lines: Sequence[Line], at: int) -> bool:
    """Tell whether a row gives the notes or the units of the columns: `Units | Trees | Hectares`."""
    line = lines[at]
    below = wide_after(lines, at)
    over_figures = any(row.numbers & {*line.words[1:]} for row in below)
    are_units = over_figures and not line.values and _UNITS.fullmatch(line.cells[line.first])
    return bool(are_units or _NOTE_MARKS.fullmatch(fold(line.text)))


def _described(lines: Sequence[Line], end: int) -> int:
    """Extend a header over rows of time-series metadata, if one of them is a series id."""
    labels = (line.cells.get(0, "") for line in lines[end : end + _DEEPEST])
    found = {at: label for at, text in enumerate(labels, end) if (label := _SERIES.fullmatch(text))}
    is_series = any(label[1] for label in found.values())
    if is_series and any(row.numbers for row in wide_after(lines, max(found))):
        return max(found) + 1
    return end


def _are_groups(line: Line, header: Line, left: int) -> bool:
    """Tell whether a line holds group headings: merged over the headings below, or over repeats of them."""
    starts = [at for at in line.cells if at > left]
    starts = [at for at in starts if not _UNIT_ABOVE.search(fold(line.cells[at]))]
    if _repeats_title(line):
        return False
    if len(starts) < 2 or (line.values and not line.axis) or not header.cells.keys() >= {*starts}:
        return False
    shares = [[*header.within(*ends).cells.values()] for ends in pairwise([*starts, max(header.cells) + 1])]
    if sum(len(share) > 1 for share in shares) < 2:
        return False
    twins = len({text for share in shares for text in share}) < sum(map(len, shares))
    merged = all(line.spans.get(at, at) > at for at in starts)
    distinct = all(len({*share}) == len(share) for share in shares[:-1])
    if shares[0][:2] == shares[1][:2]:
        return True
    return distinct and (twins or merged)


def _repeats_title(line: Line) -> bool:
    """Tell whether a line has one long text several times, as above each printed page of a wide table."""
    titles = [text for text in line.cells.values() if len(text) > 40]
    return len({*titles}) < len(titles)


def _is_preamble(line: Line, below: Sequence[Line]) -> bool:
    """Tell whether a line such as `Prepared by | Ann` stands above a fuller one that is the header."""
    for place, later in enumerate(below, 1):
        if later.values and not later.axis:
            return False
        if len(later.cells) <= len(line.cells):
            continue
        figures = any(row.values for row in below[place:])
        if later.number > line.number + place:  # a blank row or a title is between them
            spread = max(line.cells) - line.first >= len(line.cells) > 2 and not _repeats_title(line)
            if spread and line.first < later.first <= max(line.cells) <= max(later.cells):
                return False  # it names the labels, and groups of the headings below
            return figures or 2 * len(line.cells) <= len(later.cells)
        distinct = len({*later.cells.values()}) == len(later.cells)
        apart = figures or line.first + 1 not in line.cells
        is_at_left = 3 * max(line.cells) < max(later.cells) and not line.spans
        is_pair = len(line.cells) == 2 and distinct
        return (is_at_left or is_pair) and later.first == line.first and apart
    return False


def _is_group(line: Line, under: Line, left: int) -> bool:
    """Tell whether a single cell above a header names some of its columns, and is no title."""
    if len(line.cells) != 1 or line.first <= left:
        return False
    text = fold(line.text)
    is_at_right = 3 * sum(at >= line.first for at in under.cells) < len(under.cells)
    if _UNIT_ABOVE.search(text) or (is_at_right and _MEASURE.match(text)):
        return False
    return len(text) < 60 if line.first in line.spans else line.first in under.cells and len(text) < 25


def _continues_header(lines: Sequence[Line], top: int, at: int) -> bool:
    """Tell whether a line is one more row of the header above it."""
    line = lines[at]
    above = lines[top:at]
    below = wide_after(lines, at)
    if not line.cells:  # go on past a blank row for a merged cell, or for headings of figures only
        after = next((row for row in lines[at + 1 : at + 3] if row.cells or line.spans), None)
        only_figures = after and after.wide and any(row.first < after.first for row in below)
        return (
            after is not None and bool(line.spans or only_figures) and _continues_header(lines, top, at + 1)
        )
    named = {column for row in above for column in row.cells}
    left = min(named | {row.first for row in below})
    split = any(_splits_heading(line, row, named) for row in above)
    gaps = {column for column in line.cells if column > min(named)} - named
    label = line.cells.get(left)
    unlabelled = label is None or label in BLANK or label == lines[at - 1].cells.get(left)
    if _numbers_columns(line, left):
        return bool(below) and left in below[0].words
    if line.values:
        years = len(line.values) > 2 and line.axis == "years"
        fills = split or bool(gaps & {*line.values})
        has_only_values = unlabelled and not line.words
        is_axis = heads(lines, at) and (years or fills or has_only_values)
        has_label_above = any(left in row.words for row in above)
        is_row = left in line.words and (line.numbers or has_label_above)
        return is_axis or (not is_row and _dates_figures(lines, at, left))
    if (line.wide or left in named) and 2 * len(named & line.spans.keys() - line.cells.keys()) > max(
        2, len(line.cells)
    ):
        return True  # headings are merged down into it
    numbers = Counter(column for row in below for column in row.values)
    numbers.subtract(column for row in below for column in row.words)
    over = [column for column in line.words if numbers[column] > 0]
    if over:
        units = 2 * sum(bool(UNIT.fullmatch(fold(line.cells[column]))) for column in over) > len(over)
        if not line.wide and line.spans.get(line.first, 0) - line.first >= max(2, len(+numbers) - 1):
            return False  # across all columns: it heads the first section
        # One word again and again may be a mark of missing figures, unless the labels still lack a heading.
        words = (
            over
            if left in line.words and left not in named and len(line.worded(over)) > 1
            else line.worded(over)
        )
        return unlabelled or units or split or bool(gaps) or len(words) > max(1, len(+numbers) / 2)
    if not line.wide:
        return line.first in gaps and unlabelled
    return unlabelled and (split or bool(gaps)) and left in named


def _splits_heading(line: Line, above: Line, named: set[int]) -> bool:
    """Tell whether a line has several cells under a merged heading that nothing has divided yet."""
    for first, last in above.spans.items():
        is_undivided = first in above.cells and not any(first < column <= last for column in named)
        if is_undivided and sum(first <= column <= last for column in line.cells) > 1:
            return True
    return False


def _numbers_columns(line: Line, left: int) -> bool:
    """Tell whether a line numbers the columns 1, 2, 3 …, starting with the label column."""
    return line.cells.get(left) == "1" and not line.words and line.axis == "count"


def _dates_figures(lines: Sequence[Line], at: int, left: int) -> bool:
    """Tell whether a line has mostly dates and words where the first labelled row below has numbers."""
    line = lines[at]
    below = wide_after(lines, at)
    first = next((row for row in below if left in row.words and 2 * len(row.numbers) > len(row.cells)), None)
    if first is None:
        return False
    adjoins = all(row.cells for row in lines[at : at + first.number - line.number - 1])
    over = first.numbers & {*line.values, *line.words}
    return adjoins and len(over - line.numbers) > max(1, len(over) / 2)


def names(header: Sequence[Line], columns: Sequence[int]) -> list[str]:
    """Join the headings above each column from the top, as in `2024 sales (JPY)`. A name may be empty."""
    further = (line for line in header[1:] if not _SERIES.fullmatch(line.cells.get(0, "")))
    further = (line for line in further if not _NOTE_MARKS.fullmatch(fold(line.text)))
    header = [header[0], *(line for line in further if not _numbers_columns(line, columns[0]))]
    if (
        header[1:]
        and columns[0] in header[0].cells
        and _UNITS.fullmatch(header[-1].cells.get(columns[0], ""))
    ):
        cells = {
            at: f"({text.strip('()（）')})" for at, text in header[-1].cells.items() if text not in BLANK
        }
        header[-1] = replace(header[-1], cells=cells).within(columns[0] + 1, columns[-1] + 1)
    parts: dict[int, list[str]] = {column: [] for column in columns}
    starts = set[int]()
    named = {column for line in header for column in (*line.cells, *line.spans)}
    for row, line in enumerate(header):
        starts |= {*line.cells, *line.spans}
        lower = {column for under in header[row + 1 :] for column in under.cells}
        # Decide whether this row merges its group headings. A vertical merge among the figures does not
        # show that, nor does a merged corner cell if the headings below repeat under each group.
        twins = any(
            len({*under.cells.values()}) * 2 <= len(under.cells) for under in header[row + 1 : row + 2]
        )
        spans = {at: last for at, last in line.spans.items() if at in line.cells}
        merged = any(last > at for at, last in spans.items())
        merged |= not twins and any(at == columns[0] for at in spans)
        # A lone cell that spans one column and has a heading below it is no group heading.
        merged |= (
            len(line.cells) == 1
            and line.first in line.spans
            and any(line.first in under.cells for under in header[row + 1 : row + 2])
        )
        reach = len(columns)
        groups = [column for column in line.cells if column in lower]
        # A group heading centred by hand also covers the empty column before it.
        follow_empty_columns = all(at - 1 in parts and at - 1 not in named for at in groups)
        early = not merged and len(groups) > 1 and follow_empty_columns
        cell = ""
        counts = Counter(line.cells.values())
        for column, text in line.cells.items():
            # A single `人` may be the end of a vertically written word, not a unit.
            cell = f"({text})" if row and text in {"人", "名"} and counts[text] > 1 else dated(text, cell)
            last = line.spans.get(column, column)
            if early and column in lower:
                _add(parts[column - 1], _closed(seen(cell)))
            is_wrapped = line.cells.get(column - 1) == text or (text.endswith(" of") and counts[text] > 2)
            if not merged and column in lower and "単位" not in cell and not is_wrapped:
                # A group extends to the next one. The last group is as wide as the one before it.
                until = min((other for other in starts if other > column), default=column + reach)
                last = max(other for other in lower if other < until)
                reach = until - column
            for other in range(column, last + 1):
                is_covered = other == column or other in lower or line.spans or other < last
                is_of_next_group = early and other + 1 in groups
                if other in parts and is_covered and not is_of_next_group:
                    _add(parts[other], _closed(seen(cell)))
    return [" ".join(parts[column]) for column in columns]


def _closed(text: str) -> str:
    """Close the gaps in a heading whose letters are spread over its cell."""
    text = " ".join(text.split())
    return re.sub(r"(?<=[ぁ-ヿ一-鿿]) (?=[ぁ-ヿ一-鿿])", "", text) if text[1:2] == " " else text


def _add(parts: list[str], text: str) -> None:
    if parts and UNIT.fullmatch(fold(text)) and text not in {"日", "人", "名"}:
        parts.append(f"({text.strip('()（）[] ')})")
    elif (
        text not in {*parts, *BLANK}
        and not re.match(LINK, text)
        and not (parts and _DAY_FORMAT.fullmatch(text))
    ):
        parts.append(text)
