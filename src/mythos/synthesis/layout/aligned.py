"""Find the tables on a PDF page by vertically aligned figures, with ruled lines only as hints.

A *phrase* is a run of words without a wide gap, a *figure* is a number, and a *rule* is a drawn line.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import Final

from mythos.synthesis.layout import headings
from mythos.synthesis.layout.pages import TITLE
from mythos.synthesis.layout.phrases import (
    Box,
    Line,
    Rules,
    counts_on,
    height,
    is_figure,
    joined,
    level,
    middle,
    overlap,
    place,
)
from mythos.synthesis.layout.ruled import Area, Grid
from mythos.synthesis.values import BLANK, NOTHING, fold

_MAX_PHRASES: Final = 6_000
"""A page with more phrases than this is not searched for tables."""
_HEADER_LINES: Final = 14
_LETTER: Final = re.compile("(?![男女])[ぁ-ヿ一-鿿]")
"""One character of a Japanese word that is spaced out over its cell."""
_UNFINISHED: Final = re.compile(
    r"(?:\b(?:and|or|of|for|to|from|in|on|by|the|with)|[-,&/、・の]|及び|[(（][^)）]*)\Z"
)
_RULE: Final = re.compile(r"[-_=─ ]{7,}")
_NOTE: Final = re.compile(r"(?i)[(（](?:注|参考)|(?:notes?|sources?) ?:")


def aligned(drawn: Sequence[Line], rules: Rules, taken: Sequence[Area]) -> Iterator[Grid]:
    """List the tables among a page's lines, and mark their phrases with `is_cell`."""
    _mark_prose(drawn)
    scales = {id(phrase) for phrase in _scales(drawn)}
    upright = (phrase for line in drawn for phrase in line if phrase["upright"])
    phrases = [p for p in upright if id(p) not in scales and not _RULE.fullmatch(p["text"])]
    return _tables(phrases if len(phrases) <= _MAX_PHRASES else [], rules, taken)


def _tables(phrases: Line, rules: Rules, taken: Sequence[Area]) -> Iterator[Grid]:
    lines = [closed_up(line, rules) for line in level(phrases)]
    floor = 0
    for run in _runs(lines, rules, taken):
        top = max(floor, run[0] - _HEADER_LINES)
        own = dict(enumerate(_beside_prose(lines[top : run[-1] + 2], [at - top for at in run]), top))
        rows = [own[at] for at in run]
        after = own.pop(run[-1] + 1, [])
        if len(columns := _columns(rows)) < 2:
            continue
        if gutter := _gutter(columns):
            both = [part for line in own.values() for phrase in line for part in phrase.get("of", [phrase])]
            yield from _tables([phrase for phrase in both if middle(phrase) < gutter], rules, taken)
            yield from _tables([phrase for phrase in both if middle(phrase) >= gutter], rules, taken)
            floor = run[-1] + 1
            continue
        ceiling = max((area[3] for area in taken if area[3] < height(rows[0][0])), default=-math.inf)
        above = [line for at, line in own.items() if line and at < run[0] and height(line[0]) > ceiling]
        body = [line for at, line in own.items() if line and at >= run[0]]
        if len(body) > 2 and _is_heading(body[0], columns, rules):
            above.append(body.pop(0))
        start = next((at for at, column in enumerate(columns) if at and column["figures"]), 1)
        heads, labels = headings.find(above, body[0], columns, start, rules)
        if _is_table(heads, rows, columns):
            edge = columns[start]["x0"] - columns[start]["size"]
            last = [after] if after and _ends_row(after, body[-1], edge) else []
            floor = run[-1] + 1 + len(last)
            yield _grid(heads, labels + body + last, columns, edge, rules)


def _grid(heads: Sequence[Line], body: Sequence[Line], columns: Line, edge: float, rules: Rules) -> Grid:
    """Build the table, with all heading lines joined into a single header row."""
    cells = [part for line in (*heads, *body) for phrase in line for part in phrase.get("of", [phrase])]
    for phrase in cells:
        phrase["is_cell"] = True
    names, columns = headings.named(heads, columns, rules)
    rows = [names] * bool(heads) + _rows(body, columns, edge, rules)
    area = columns[0]["x0"], cells[0]["top"], columns[-1]["x1"], cells[-1]["bottom"]
    return Grid(area, [[(text, 1, 1) for text in row] for row in rows])


def _mark_prose(drawn: Sequence[Line]) -> None:
    """Mark the lines of paragraphs: long ones, drawn one below another, and the one that ends them."""
    lines = [line[0] if len(line) == 1 else None for line in drawn]
    for first, second, third in zip(lines, lines[1:], lines[2:], strict=False):
        if first and second and third and 0 < third["top"] - first["top"] < 4 * first["size"]:
            size = first["size"]
            is_full = second["x1"] - second["x0"] > 11 * size and abs(first["x1"] - second["x1"]) < 3 * size
            if is_full and abs(second["x0"] - third["x0"]) < 1:
                first["is_prose"] = second["is_prose"] = third["is_prose"] = True


def _scales(drawn: Sequence[Line]) -> Iterator[Box]:
    """List the numbers on a chart's axis, which are drawn in sequence and rise by even steps."""

    def step(pair: tuple[Line, Line]) -> float:
        if any(len(line) > 1 or not is_figure(line[0]["text"]) for line in pair):
            return 0
        upper, lower = sorted((line[0] for line in pair), key=height)
        high, low = (
            int(re.sub(r"\D", "", p["text"])[:18]) * (-1 if p["text"][0] in "-−△▲" else 1)
            for p in (upper, lower)
        )
        return high - low if overlap(upper, lower) > 0 else 0

    for rise, run in groupby(pairwise(drawn), step):
        if rise > 0 and len(pairs := list(run)) > 2:
            yield from (line[0] for pair in pairs for line in pair)


def _gutter(columns: Line) -> float:
    """Find where a second table begins beside the first: labels again, and rows that only one of them has."""
    for left, labels, right in zip(columns[1:], columns[2:], columns[3:], strict=False):
        is_own = min(len(left["rows"] - labels["rows"]), len(labels["rows"] - left["rows"])) > 1
        are_labels = not labels["figures"] and len(right["rows"] - labels["rows"]) < len(right["rows"]) / 10
        if left["figures"] and right["figures"] and are_labels and is_own:
            return left["x1"] + 1
    return 0


def _is_table(heads: Sequence[Line], rows: Sequence[Line], columns: Line) -> bool:
    """Distinguish a table from the labels of a chart, and from a number within text."""
    places = [[place(phrase, columns) for phrase in _figures(row)] for row in rows]
    count = sum(map(len, places))
    distinct = sum(len({*row}) for row in places)
    is_even = distinct > 0.9 * count and 3 * count > len(rows) * len({at for row in places for at in row})
    is_labelled = 2 * sum(place(row[0], columns) < 2 for row in rows) > len(rows)
    is_headed = count > 1 and sum(map(len, heads)) >= count
    return is_even and is_labelled and (len(rows) > 1 or is_headed)


def _is_heading(line: Line, columns: Line, rules: Rules) -> bool:
    """Tell whether the first line with figures, `Less than 5 | 5 | 10`, is the last one of the headings."""
    words = [p for p in line[1:] if p not in _figures(line) and columns[place(p, columns)]["figures"]]
    return len(words) > 1 and rules.below(line[-1])["top"] < line[-1]["bottom"] + line[-1]["size"]


def closed_up(line: Line, rules: Rules) -> Line:
    """Join the letters of a word that is spread over its cell."""
    closed: Line = line[:1]
    for last, phrase in pairwise(line):
        is_near = phrase["x0"] - last["x1"] < 2.5 * last["size"] or rules.between(0, math.inf, last)
        ends = {last["text"][-2:].strip(), phrase["text"][:2].strip()}
        are_letters = len(ends) == 2 and all(map(_LETTER.fullmatch, ends))
        if are_letters and is_near and not rules.between(middle(last), middle(phrase), last):
            word = closed.pop()
            text = word["text"] + phrase["text"]
            sources = [*word.get("of", [word]), phrase]
            closed.append(word | {"text": text, "x1": phrase["x1"], "of": sources, "words": []})
        else:
            closed.append(phrase)
    return closed


def _figures(line: Line) -> Line:
    """List a line's figures and marks of missing ones; a number that begins it may be its label."""
    texts = ((phrase, fold(phrase["text"]).lstrip("$€£¥ ").lower()) for phrase in line[1:])
    return [p for p, text in texts if is_figure(p["text"]) or text in NOTHING or text in BLANK]


def _runs(lines: Sequence[Line], rules: Rules, taken: Sequence[Area]) -> list[list[int]]:
    """Group the lines with figures into runs. Headings, a wide gap or another table end a run."""
    runs: list[list[int]] = []
    for at, line in enumerate(lines):
        figures = _figures(line)
        if _NOTE.match(line[0]["text"]) and not rules.between(line[0]["x1"], line[-1]["x0"], line[0]):
            continue
        texts = [phrase["text"] for phrase in figures if is_figure(phrase["text"])]
        if figures and runs and at - runs[-1][-1] < 9 and _joins(lines, runs[-1], at, taken):
            runs[-1].append(at)
        elif texts and not counts_on(texts):
            runs.append([at])
    return runs


def _joins(lines: Sequence[Line], run: Sequence[int], at: int, taken: Sequence[Area]) -> bool:
    earlier = [phrase for row in run[-30:] for phrase in _figures(lines[row])]
    figures = _figures(lines[at])
    stretch = lines[run[-1] : at + 1]
    below = [phrase for phrase in figures if any(overlap(phrase, p) > -p["size"] for p in earlier)]
    near = all(b[0]["top"] - a[0]["top"] < 5 * a[0]["size"] for a, b in pairwise(stretch))
    parted = any(height(stretch[0][0]) < area[1] < height(stretch[-1][0]) for area in taken)
    if not below or (len(stretch) > 2 and 2 * len(below) < len(figures)) or not near or parted:
        return False
    between = [phrase for line in stretch[1:-1] for phrase in line]
    over = [phrase for phrase in between if any(overlap(phrase, p) > -p["size"] for p in below)]
    # A single heading only starts a section of the same table.
    return len(over) < min(2, len(below)) and not any(TITLE.match(phrase["text"]) for phrase in between)


def _beside_prose(lines: Sequence[Line], run: Sequence[int]) -> list[Line]:
    """Leave out the columns of text that stand to the left and the right of a table."""
    figures = [phrase for at in run for phrase in _figures(lines[at])]
    left = min(phrase["x0"] for phrase in figures)
    right = max(phrase["x1"] for phrase in figures)
    prose = [phrase for line in lines[run[0] : run[-1] + 1] for phrase in line if phrase.get("is_prose")]
    labels = [p["x0"] for at in run for p in lines[at] if p["x1"] <= left and not p.get("is_prose")]
    start = max((p["x1"] for p in prose if p["x1"] < max(labels, default=-math.inf)), default=-math.inf)
    end = min((p["x0"] - p["size"] for p in prose if p["x0"] > right), default=math.inf)
    return [[phrase for phrase in line if start <= phrase["x0"] < end] for line in lines]


def _columns(rows: Sequence[Line]) -> Line:
    """Find the columns as the x ranges that phrases cover. A phrase that bridges two widens neither."""
    columns: Line = []
    phrases = [
        (phrase, at, not re.search(r"\w", phrase["text"])) for at, row in enumerate(rows) for phrase in row
    ]
    for phrase, at, is_dash in sorted(phrases, key=lambda found: (found[2], found[0]["x1"] - found[0]["x0"])):
        met = [column for column in columns if overlap(phrase, column) > 0]
        if is_dash and columns and (met or at not in columns[place(phrase, columns)]["rows"]):
            continue  # a centred dash among right-aligned figures
        shared = ((len(a["rows"] & b["rows"]), b["figures"]) for a, b in pairwise(met))
        if any(count > (0 if has_figures else 2) for count, has_figures in shared):
            continue
        met.append(phrase | {"rows": {at}, "figures": is_dash or is_figure(phrase["text"])})
        columns = [column for column in columns if overlap(phrase, column) <= 0]
        ends = {"x0": min(box["x0"] for box in met), "x1": max(box["x1"] for box in met)}
        filled = set[int]().union(*(box["rows"] for box in met))
        columns.append(phrase | ends | {"rows": filled, "figures": any(box["figures"] for box in met)})
        columns.sort(key=middle)
    # Indented labels do not make a column of their own.
    while len(columns) > 2 and not columns[1]["figures"] and not columns[0]["rows"] & columns[1]["rows"]:
        columns[:2] = [columns[1] | {"x0": columns[0]["x0"], "rows": columns[0]["rows"] | columns[1]["rows"]}]
    return columns


def _ends_row(line: Line, row: Line, edge: float) -> bool:
    """Tell whether the line after the last figures is the end of their label."""
    gap = (height(line[0]) - height(row[-1])) / line[0]["size"]
    if line[-1]["x1"] >= edge:
        return False
    if gap < 0.9:
        return True
    text = line[0]["text"]
    return gap < 1.4 and text[0].islower() and len(text.split()[0]) > 2


def _rows(body: Sequence[Line], columns: Line, edge: float, rules: Rules) -> list[list[str]]:
    """Put each phrase into the column that it overlaps most, and each piece of a label into its row."""
    rows: dict[int, list[list[str]]] = {}
    bands = Counter(rules.below(line[-1])["top"] for line in body if _figures(line))
    is_ruled = len(bands) > 0.7 * bands.total() > 2
    for at, line in enumerate(body):
        row = rows.setdefault(_row_of(body, at, rules if is_ruled else None), [[] for _ in columns])
        is_section = len(line) == 1 and not is_figure(line[0]["text"]) and middle(line[0]) > edge
        for phrase in line:
            own = place(phrase, columns)
            row[0 if is_section and columns[own]["figures"] else own].append(phrase["text"])
    return [[joined(texts) for texts in rows[at]] for at in sorted(rows)]


def _row_of(body: Sequence[Line], at: int, rules: Rules | None) -> int:
    """Find the row that a line belongs to. Part of a wrapped label joins its figures; a heading is alone."""
    line = body[at]
    if _figures(line):
        return at
    before = [n for n in range(max(0, at - 3), at) if _figures(body[n])][-1:]
    after = [n for n in range(at + 1, min(len(body), at + 4)) if _figures(body[n])][:1]
    for gap, n in sorted(
        (abs(height(body[n][-1]) - height(line[0])) / line[0]["size"], n) for n in before + after
    ):
        is_bare = is_figure(body[n][0]["text"]) and body[n][0]["x0"] > line[0]["x1"]
        upper, lower = sorted((line[0], body[n][-1] | {"x0": line[0]["x0"], "x1": line[0]["x1"]}), key=height)
        shares_cell = rules is not None and rules.below(upper)["top"] > height(lower)
        if gap < (3 if shares_cell else 2 if is_bare else 0.9):
            return n
    text = line[0]["text"]
    if after == [at + 1] and (body[at + 1][0]["text"][0].islower() or _UNFINISHED.search(text)):
        return at + 1
    # A label's continuation is indented slightly more than its first line and the next label.
    indent = min(line[0]["x0"] - other[0]["x0"] for other in (body[at - 1], body[(at + 1) % len(body)]))
    goes_on = (
        text[0].islower() or text[0] in "(（" or (before == [at - 1] and 1 < indent < 2 * line[0]["size"])
    )
    return before[0] if before and goes_on else at
