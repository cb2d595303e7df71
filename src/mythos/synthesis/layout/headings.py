"""Find the column headings of a table on a PDF page, and the columns that each one covers."""

from __future__ import annotations

import math
import re
from bisect import insort
from collections import Counter
from collections.abc import Sequence
from itertools import groupby
from typing import Final

from mythos.synthesis.layout.pages import TITLE
from mythos.synthesis.layout.phrases import (
    UNIT,
    Box,
    Line,
    Rules,
    counts_on,
    height,
    inside,
    is_figure,
    joined,
    middle,
    overlap,
    phrase_of,
    place,
)

_CAPTION: Final = re.compile(r"[(（].*[)）]|.*(?:単位|現在).*")


def find(
    above: Sequence[Line], first: Line, columns: Line, start: int, rules: Rules
) -> tuple[list[Line], list[Line]]:
    """Split the lines above the first figures (from column `start` on) into headings and row labels."""
    size = first[-1]["size"]
    labels = middle(columns[0])
    edge = columns[start]["x0"] - size

    def over(line: Line) -> Line:
        return [p for p in line if p["x0"] > (labels if middle(p) > edge else columns[start - 1]["x1"])]

    def is_ruled_off(line: Line, below: Line) -> bool:
        rule = rules.below(line[-1])
        return rule["top"] < height(below[0]) and rule["x0"] < labels

    found = [first]
    covered = set[int]()
    for line in reversed(above):
        heads = over(line)
        is_whole = 2 * len(covered) >= len(columns) - start
        crosses = any(phrase not in heads and phrase["x1"] > edge + 2 * size for phrase in line)
        is_far = found[0][0]["top"] - line[0]["bottom"] > (1.6 if is_whole else 4) * line[0]["size"]
        is_outside = is_ruled_off(line, found[0]) and not rules.between(labels, middle(columns[-1]), line[0])
        is_large = line[0]["size"] > 1.3 * max(lower[-1]["size"] for lower in found)
        count = sum(not _CAPTION.fullmatch(phrase["text"]) for phrase in heads)
        is_title = is_whole and count < 2 and (is_outside or is_large)
        runs_into_headings = crosses and (covered or heads)
        if is_far or is_title or TITLE.match(line[0]["text"]) or runs_into_headings:
            break
        found.insert(0, line)
        covered |= {place(word, columns) for phrase in heads for word in phrase["words"] or [phrase]}
    places = [at for at, line in enumerate(found[:-1]) if over(line)]
    while places[1:] and len(heads := over(found[places[0]])) == 1 and _CAPTION.fullmatch(heads[0]["text"]):
        del places[0]
    if places[1:] and is_ruled_off(found[places[-2]], lowest := found[places[-1]]):
        labels_row = place(lowest[0], columns) < start <= place(first[0], columns)
        if len(lowest) == 1 or (labels_row and rules.below(lowest[-1])["top"] > height(first[0])):
            places.pop()  # a section heading, or part of the first row
    are_rows = sum(is_figure(phrase["text"]) for at in places[:-1] for phrase in found[at]) > len(columns)
    if not places or are_rows or 2 * len(covered) < sum(column["figures"] for column in columns[start:]):
        return [], []
    last = found[places[-1]][-1]
    rule = rules.below(last)["top"]
    floor = rule if rule < height(first[0]) else last["bottom"] + 2  # the corner cell's text may be lower
    end = max(places[-1] + 1, sum(height(line[0]) < floor for line in found[:-1]))
    return found[places[0] : end], found[end:-1]


def named(heads: Sequence[Line], columns: Line, rules: Rules) -> tuple[list[str], Line]:
    """Return the column names, and the columns including any that have a heading but no figures."""
    heads, columns = [[piece for p in line for piece in _shared(p, columns)] for line in heads], [*columns]
    if heads:
        for phrase in heads[-1]:
            nearest = columns[place(phrase, columns)]
            is_taken = overlap(phrase, nearest) <= 0 and any(overlap(p, nearest) > 0 for p in heads[-1])
            left, right = sorted((middle(phrase), middle(nearest)))
            is_apart = rules.between(left, right, phrase) or not rules.between(0, math.inf, phrase)
            if is_taken and is_apart and phrase["x0"] > columns[0]["x1"]:
                insort(columns, phrase | {"figures": False}, key=middle)
    return _names(heads, columns, rules), columns


def _shared(phrase: Box, columns: Line) -> Line:
    """Split headings that touch one another, where each piece is flush with its column."""
    groups = groupby(phrase["words"], lambda word: place(word, columns))
    pieces = [(phrase_of(list(words)), columns[at]) for at, words in groups]
    if len(pieces) < 4 and any(piece["words"][0]["is_spaced"] for piece, _ in pieces[1:]):
        return [phrase]
    flush = [
        min(abs(piece["x1"] - column["x1"]), abs(middle(piece) - middle(column))) < 0.7 * piece["size"]
        for piece, column in pieces
    ]
    if len(flush) > 1 and sum(flush) > 0.7 * len(flush):
        return [piece for piece, _ in pieces]
    return [phrase]


def _names(heads: Sequence[Line], columns: Line, rules: Rules) -> list[str]:
    """Join the headings over each column, from the lowest up."""
    if heads[1:] and counts_on([phrase["text"] for phrase in heads[-1] if is_figure(phrase["text"])]):
        names = _names(heads[:-1], columns, rules)
        if len({*names[1:]} - {""}) == len(names) - 1:
            return names  # the numbers of columns add nothing
    names = [""] * len(columns)
    phrases = [phrase for line in heads for phrase in line]
    for line in reversed(heads):
        spans = [
            _ruled_span(phrase, phrases, columns, names, rules) or _span(phrase, line, columns, names)
            for phrase in line
        ]
        for phrase, span in reversed(list(zip(line, spans, strict=True))):
            unit = UNIT.fullmatch(phrase["text"]) if len(heads) > 1 else None
            for at in span:
                names[at] = joined([f"({unit[1]})" if unit and not names[at] else phrase["text"], names[at]])
    return names


def _ruled_span(phrase: Box, others: Line, columns: Line, names: Sequence[str], rules: Rules) -> list[int]:
    """List the columns of a heading that has its own ruled cell or its own line below it."""
    rule = rules.below(phrase)
    x = middle(phrase)
    left = max([rule["x0"], *rules.between(-math.inf, x, phrase)])
    right = min([rule["x1"], *rules.between(x, math.inf, phrase)])
    span = [at for at, column in enumerate(columns) if left < middle(column) < right]
    if len(span) < 2:
        return span
    own = [other for other in others if inside(other, (left, phrase["top"], right, rule["top"]))]
    # Other text in the cell must belong to this heading: a further line, or a second word beside it.
    is_alone = all(overlap(other, phrase) > 0 for other in own)
    if not is_alone and len({names[at] for at in span}) == len(span) > len(own) == 2:
        is_alone = abs(own[0]["top"] - own[1]["top"]) < 1 and rules.between(-math.inf, x, phrase)
    is_group = (
        span[0] and all(names[at] for at in span) and rule["top"] - phrase["bottom"] < 4 * phrase["size"]
    )
    return span if is_alone and is_group else []


def _span(phrase: Box, line: Line, columns: Line, names: Sequence[str]) -> list[int]:
    """List the columns of a heading: those below it, or one cycle of repeating subheadings."""
    own = place(phrase, columns)
    counts = Counter(names)
    cycles: list[list[int]] = [[]]
    for at, name in enumerate(names):
        if not name or counts[name] < 2:
            cycles.append([])
        elif name in (names[other] for other in cycles[-1]):
            cycles.append([at])
        else:
            cycles[-1].append(at)
    for span in (span for span in cycles if own in span):
        width = columns[span[-1]]["x1"] - columns[span[0]]["x0"]
        is_over = _off_centre(phrase, columns, span) < width / 4 or (
            own == span[0] and not names[own][0].islower()
        )
        if is_over and sum(place(other, columns) in span for other in line) == 1:
            return span
    if not names[own] or not own:
        return [own]
    free = {*range(1, len(columns))} - {place(other, columns) for other in line if other is not phrase}
    after = sum(middle(column) < middle(phrase) for column in columns)
    over = [at for at, column in enumerate(columns) if at and overlap(phrase, column) > 0]
    is_wide = phrase["x1"] - phrase["x0"] > 1.3 * (columns[own]["x1"] - columns[own]["x0"]) + phrase["size"]
    # It may be centred over all figures, or over the two columns that it stands between.
    for span in ([*range(1, len(columns))] * (is_wide and all(names[1:])), [after - 1, after] * (not over)):
        if span and {*span} <= free and _off_centre(phrase, columns, span) < 2 * phrase["size"]:
            return span
    return over or [own]


def _off_centre(phrase: Box, columns: Line, span: Sequence[int]) -> float:
    return abs(middle(phrase) - (columns[span[0]]["x0"] + columns[span[-1]]["x1"]) / 2)
