"""Read what the indents of a table's labels say: which row is a part of which."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Final

from mythos.synthesis.layout.bodies import MAYBE_TOTAL
from mythos.synthesis.layout.sheets import HEAD, Line, dated, seen

PART_OF: Final = ("part of", "上位項目")
"""Names of the column that holds the label of the row that each row is indented under."""
PATH: Final = " > "
ROUNDING: Final = 0.03
"""The share by which estimates may miss their sum."""
_APART: Final = re.compile(rf"{MAYBE_TOTAL}|[\d元]\s*年")


def name_of(label: str) -> str:
    """Return a parent row's label without the word "total", which would make its parts look like totals."""
    name = re.sub(r"(?i)\b(?:sub-?|grand )?totals?\b|(?:[合小総]\s*|\A)計", "", seen(label))
    return " ".join(name.split()).strip(" ,:：-")


def parents(lines: Sequence[Line], measures: set[int]) -> dict[int, Line]:
    """Map each row to its parent: the nearest line above with less indent, if the figures support that."""
    columns = Counter(at for line in lines for at, indent in line.indents.items() if indent > 1)
    if not columns or not measures or lines[-1].number > HEAD:
        return {}
    ((column, _),) = columns.most_common(1)
    above = list[Line]()
    labelled = [line for line in lines if column in line.indents]
    parts = dict[int, list[Line]]()
    if column in measures or 3 * len(labelled) < 2 * len(lines):
        return {}
    for line in labelled:
        # One space may be a typo. Totals are indented to stand out, and dates to skip their year.
        outer = [row for row in above if row.indents[column] + 1 < line.indents[column]]
        label = line.cells[column]
        if outer and not _APART.search(label) and dated(label, outer[-1].cells[column]) == label:
            parts.setdefault(outer[-1].number, []).append(line)
        above = [*outer, line]
    wholes = {line.number: line.within(column, column + 1) for line in lines}
    plausible = [
        line for line in lines if line.number in parts and _may_hold(line, parts[line.number], measures)
    ]
    # Labels are also centred with spaces, and then the figures fit by chance alone.
    if len(plausible) < 0.6 * len(parts) or not any(_are_meant(parts[line.number]) for line in plausible):
        return {}
    return {part.number: wholes[line.number] for line in plausible for part in parts[line.number]}


def _are_meant(parts: Sequence[Line]) -> bool:
    return len(parts) > 1 or re.search("(?i)of which|うち", parts[0].text) is not None


def _may_hold(whole: Line, parts: Sequence[Line], measures: set[int]) -> bool:
    """Tell whether a row can be the parent: its figures reach the parts' sum, or lie in their range."""
    fits = list[bool]()
    for at in [at for at in whole.values if at in measures and at > whole.words[0] and whole.amount(at)][:6]:
        own = whole.amount(at)
        amounts = [part.amount(at) for part in parts]
        if abs(sum(amounts) - own) <= abs(own) * ROUNDING:
            return True
        fits.append(0 <= sum(amounts) <= own or min(amounts) <= own <= max(amounts))
    return 2 * sum(fits) >= len(fits)


def paths(lines: Sequence[Line], above: dict[int, Line]) -> dict[int, str]:
    """Map each row to its parent's name, or to the path of all ancestors if that name is ambiguous."""
    nearest = {row: name for row, line in above.items() if (name := name_of(line.text))}
    keys = [(nearest[row.number], row.cells[row.words[0]]) for row in lines if row.number in nearest]
    if len({*keys}) < len(keys):
        for row in sorted(nearest):
            if outer := nearest.get(above[row].number):
                nearest[row] = outer[-200:] + PATH + nearest[row]
    return nearest
