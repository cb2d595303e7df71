"""Find where the rows below a header end: before notes, other figures, or the next table."""

from __future__ import annotations

import re
import statistics
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from mythos.synthesis.layout.headers import NOTE, heads, wide_after
from mythos.synthesis.layout.sheets import HEAD, Line
from mythos.synthesis.terms import Doubt

TOTAL: Final = (
    "(?:grand|sub-?)?totals?(?:amount|général)?|sum|gesamt|summe|(?:総?合|総|小|累)計(?:金?額|数量)?|計"
)
"""Labels that only total rows have, in lower case and without spaces or punctuation."""
MAYBE_TOTAL: Final = r"(?i)\b(?:sub)?totals?\b|計(?:$|[|\s　)）】])|合計"
"""Words that may label a total but also occur in names: `Total Wine`, `時計`."""
_STATISTIC: Final = re.compile(
    r"(?:overall|monthly|annual|yearly)?(?:average|avg|mean|median)|max(?:imum)?|min(?:imum)?|count"
    r"|st(?:andar)?d?dev(?:iation)?|(?:.?平均|最[大小高低]|中央)値?|標準偏差"
)
_OF_ALL: Final = re.compile("(?:grand)?total|(?:総?合|総|全.{1,4})計")
_CONTINUED: Final = re.compile(r"(?i)continued|cont'd|続き|つづき")
_CODE: Final = re.compile(r"[A-Z][A-Z0-9]{3,11}")
_SENTENCE: Final = 60
"""The length in characters above which a lone cell below the rows is a note, not a label."""
_FIGURES: Final = 8
"""The most rows that can be summary figures below a table. A longer group is part of the table."""


@dataclass(frozen=True, slots=True)
class Body:
    """The rows of a table.

    Attributes:
        lines: its lines, without blank ones and repeated headers.
        measures: the columns that mostly hold values.
        stop: the place among the sheet's lines where the next table is to be looked for.
    """

    lines: list[Line]
    measures: set[int]
    stop: int
    doubt: Doubt | None


def body_of(lines: Sequence[Line], header: range) -> Body:
    """Collect the rows below a header."""
    repeated = [lines[at].cells for at in header]
    titles = {line.text for line in lines[max(0, header.start - 5) : header.start]}
    left = min((line.first for line in lines[header.start : header.stop] if line.cells), default=0)
    corners = {cells[left] for cells in repeated if left in cells}
    balance = Counter[int]()  # per column, the number of values minus the number of words
    groups: list[list[Line]] = [[]]
    previous = header.stop - 1
    stop = len(lines)
    doubt = None
    for at in range(header.stop, len(lines)):
        line = lines[at]
        if not line.cells:
            groups += [[]] if groups[-1] else []
            continue
        if line.wide and balance:
            between = lines[previous + 1 : at]
            blank = not all(row.cells for row in between)
            title = [row for row in between if row.cells and not NOTE.match(row.text)]
            is_old_title = (row.text in titles or _CONTINUED.search(row.text) for row in title)
            if line.cells in repeated and all(is_old_title):
                for group in groups[-len(between) - 1 :]:
                    while group and group[-1].number > lines[previous].number:
                        group.pop()
                if not doubt and blank and not title:
                    doubt = Doubt("repeated header", f"{line.number}-")
                previous = at
                continue
            again = line.cells in repeated
            if not again and line.cells.get(left) in corners:
                again = any(balance[column] > 0 for column in line.words if column > left)
            if again or _begins_table(lines, at, previous, balance):
                stop = at
                is_set_apart = between and (+balance or title)
                if not (doubt or again or is_set_apart):
                    doubt = Doubt("split", text=str(line.number))
                break
        groups[-1].append(line)
        if line.wide:
            previous = at
            balance.update({column: int(column in line.values) for column in line.cells})
            balance.subtract(line.words)
    measures = set(+balance)
    rows, unsure = _trimmed([group for group in groups if group], measures)
    return Body(rows, measures, stop, doubt or unsure)


def _begins_table(lines: Sequence[Line], at: int, previous: int, balance: Counter[int]) -> bool:
    """Tell whether a line among the rows of a table is the header of another."""
    line = lines[at]
    between = lines[previous + 1 : at]
    if (line.values and not between) or not heads(lines, at):
        return False
    below = wide_after(lines, at)
    if not below:
        return False
    if line.values:
        several = len({line.cells[column] for column in line.values}) > 1
        titled = len(between) > 1 and any(row.cells for row in between)
        return not lines[previous].axis and (several or titled)
    if sum(balance[column] >= 0 for column in line.cells.keys() & balance.keys() - {*line.words}) > 2:
        return False  # marks of missing figures
    over = [column for column in line.words if balance[column] > 0]
    if not between:
        numbers = sum(count > 0 for count in balance.values())
        return len(line.worded(over)) >= max(2, numbers) and len(line.words) > 2 and bool(below[0].values)
    if NOTE.match(line.text) and not below[0].values:
        return False
    heading = [column for column in line.words if balance[column] > 0 or column in below[0].values]
    if line.worded(heading) or len(heading) > (not any(row.cells for row in between)):
        return True
    elsewhere = not line.cells.keys() <= balance.keys() and line.cells.keys() == below[0].cells.keys()
    titled = not +balance and any(row.cells for row in between)
    follows_gap = not all(row.cells for row in between)
    return follows_gap and (elsewhere or titled)


def _trimmed(groups: Sequence[list[Line]], measures: set[int]) -> tuple[list[Line], Doubt | None]:
    """Drop what follows the last row: groups of another shape, notes, statistics."""
    always: set[int] | None = None
    kept = 0
    for number, group in enumerate(groups, 1):
        wide = [line for line in group if line.wide]
        if measures:
            wide = [line for line in wide if line.values]
        if (
            always is None
            or 2 * sum(_fits(line, always, measures) for line in wide) > len(wide)
            or len(wide) > _FIGURES
        ):
            kept = number
            for line in wide:
                always = {*line.cells, *line.spans} if always is None else always & {*line.cells, *line.spans}
    rows = [line for group in groups[:kept] for line in group if not _holds_codes(line, measures)]
    rows = rows[: _notes_from(rows, measures)] if measures else rows
    width = max((len(line.cells) for line in rows), default=0)
    last = max((at for at, line in enumerate(rows) if 2 * len(line.cells) > max(2, width)), default=len(rows))
    lonely = any(not line.wide and line.first not in measures for line in rows[1:last])
    while (
        len(rows) > last + 1
        and not _ends_in_list(rows)
        and _is_note(rows[-1], measures, lonely=lonely or width < 3)
    ):
        rows.pop()
    rows, doubt = _without_statistics(_without_footer(rows, width), measures)
    if (
        kept == 2
        and width <= 3
        and len(groups[0]) > 1
        and groups[1][0].wide
        and groups[1][0] in rows[-_FIGURES:]
    ):
        after_gap = groups[1][0]
        if not doubt and not _is_total(after_gap) and measures:
            doubt = _below(after_gap)
    return rows, doubt


def _without_footer(rows: list[Line], width: int) -> list[Line]:
    """Drop the last rows of a list if they alone lack its first column, and are nearly empty."""
    end = len(rows)
    while end > 1 and rows[end - 1].first > rows[0].first and 4 * len(rows[end - 1].cells) <= width:
        end -= 1
    if len(rows) - end > min(_FIGURES, end / 2) or any(line.first != rows[0].first for line in rows[:end]):
        return rows
    return rows[:end] + [line for line in rows[end:] if line.values and re.search(MAYBE_TOTAL, line.text)]


def _ends_in_list(rows: Sequence[Line]) -> bool:
    """Tell whether one column of short words runs on below the others, as the longest of several lists."""
    tail = rows[-_FIGURES - 1 :]
    column = rows[-1].first
    is_unbroken = tail[-1].number - tail[0].number == _FIGURES and column > rows[0].first
    if not is_unbroken:
        return False
    return all(line.words == [column] and len(line.text) < 20 for line in tail)


def _notes_from(rows: Sequence[Line], measures: set[int]) -> int:
    """Find the first note after the last row with figures; what follows a note is one, too."""
    end = len(rows)
    for at in range(len(rows) - 1, 0, -1):
        line = rows[at]
        is_numbered = len(line.cells) == 2 and len(line.cells[line.first]) < 4 and max(line.cells) in measures
        is_prose = len(line.text) > _SENTENCE * len(line.cells) / (4 if is_numbered else 1)
        # A record may hold a long remark.
        fills = 2 * len(line.cells.keys() & rows[0].cells.keys()) > len(rows[0].cells)
        is_prose = is_prose and not (line.wide and fills and measures.isdisjoint(line.words))
        is_row = line.wide and not (is_prose or is_numbered or NOTE.match(line.text))
        if is_row or max(line.values, default=0) > line.first:
            break
        if is_prose or NOTE.match(line.text) or not line.text[0].isalnum():
            end = at
    return end


def _holds_codes(line: Line, measures: set[int]) -> bool:
    """Tell whether a row has, in place of figures, the code of each column's series."""
    codes = {line.cells[at] for at in line.words if at in measures and _CODE.fullmatch(line.cells[at])}
    return not line.values and len(codes) > max(2, len(measures) / 2)


def _fits(line: Line, always: set[int], measures: set[int]) -> bool:
    filled = {*line.cells, *line.spans}
    if not measures:
        return 2 * len(filled) > len(always) and not NOTE.match(line.text)
    # A real row may lack a few figures, but a line below the table lacks most of them.
    needed = always & measures
    return len(needed & filled) > len(needed) / 2 and len(filled) >= 0.7 * len(always)


def _is_note(line: Line, measures: set[int], *, lonely: bool) -> bool:
    if line.values:
        return False
    if NOTE.match(line.text) or measures & {*line.words}:
        return True
    return not line.wide and not lonely and re.search(r"\s|\A\D*\Z", line.text) is not None


def parted(body: Body) -> list[Body]:
    """Split off many rows that follow the only grand total, since they break the same total down again."""
    rows = body.lines
    totals = [at for at, line in enumerate(rows) if re.search(MAYBE_TOTAL, line.text)]
    end = totals[0] + 1 if len(totals) == 1 and rows[-1].number <= HEAD else 0
    if not _FIGURES < len(rows) - end < end or not _OF_ALL.fullmatch(_label(rows[end - 1])):
        return [body]
    return [replace(body, lines=rows[:end]), replace(body, lines=rows[end:])]


def _label(line: Line) -> str:
    return re.sub(r"[\s:：*＊※■●【】.]", "", line.cells[line.words[0]]).lower() if line.words else ""


def _is_total(line: Line) -> bool:
    return len(line.words) == 1 and re.fullmatch(TOTAL, _label(line)) is not None


def _without_statistics(rows: list[Line], measures: set[int]) -> tuple[list[Line], Doubt | None]:
    """Drop averages and the like at the end, and what follows the one total of all rows."""
    totals = [at for at, line in enumerate(rows) if _is_total(line)]
    if len(totals) == 1 and 0 < len(rows) - totals[0] - 1 <= min(totals[0], _FIGURES):
        above = rows[: totals[0]]
        total = rows[totals[0]]
        sums = {at: sum(line.amount(at) for line in above) for at in measures}
        differences = (abs(added - total.amount(at)) for at, added in sums.items() if added)
        if len(above) > 1 and any(difference < 0.02 for difference in differences):
            rows = [*above, total]
    end = len(rows)
    while end > 1 and _is_summary(rows[end - 1]):
        end -= 1
    found = [line for line in rows[end:] if not _is_total(line)]
    if not found or len(found[0].words) > 1:
        return rows, None
    above = [line for line in rows[:end] if not re.search(MAYBE_TOTAL, line.text)]
    # `Max` may be a person and `Average` a grade, so a single such row must match the computed value.
    if len(rows) - end > 1 or not found[0].text.isascii() or _is_statistic(found[0], above):
        return rows[:end], None
    return rows, None if _label(found[0]) in {"max", "min"} else _below(found[0])


def _is_summary(line: Line) -> bool:
    return bool(_is_total(line) or _STATISTIC.fullmatch(_label(line)))


def _is_statistic(line: Line, rows: Sequence[Line]) -> bool:
    label = _label(line)
    compute = {"max": max, "min": min, "med": statistics.median, "cou": len}.get(label[:3], statistics.fmean)
    for at in line.values:
        with suppress(ValueError):
            value = compute([row.amount(at) for row in rows if at in row.values])
            if value and abs(value - line.amount(at)) <= abs(value) / 50:  # it may be rounded
                return True
    return False


def _below(line: Line) -> Doubt:
    return Doubt("below", f"{line.number}-")
