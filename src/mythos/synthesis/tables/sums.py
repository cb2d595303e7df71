"""Find a table's subtotal rows, such as a region above its towns.

They stay rows, since people ask for them. A column says which rows each one sums, so that a query can leave
them out, and a check can tell whether it mixes them with their parts.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise, takewhile
from typing import Final

from mythos.synthesis.layout.outlines import PATH, ROUNDING, name_of
from mythos.synthesis.values import fold

ALL: Final = "?"
"""Stands for the parts of a row that is called a total or an average, where no figures prove them."""
_LABEL: Final = re.compile(
    r"(?i)\A(?:sub-?|grand )?total\b|, total\Z|(?:\A|[^時会設統家生集推累])計(?: |\Z|\()"
    r"|再掲|\A(?:総 ?[数額]|全 ?国)(?: |\Z|\()"
)
"""Labels of totals. `時計` and `会計` are not totals; `再掲` marks a figure that another row includes too."""
_RECENT_TOTAL: Final = re.compile(r"(?i)year[- ]to[- ]date|(?:latest|last) \w+ months|年初来|直近\w+月")
"""Labels of totals that cover only the latest rows, so that all rows may add up to more."""
_AVERAGE: Final = re.compile(
    r"(?i)(?:\b(?:average|avg\.?|mean|median)|(?<!日経)平均値?|中央値)(?: ?[(\[].*|[ \d*※]*)\Z"
    r"|\A(?:average|mean|median)(?:,| (?:of|for|across|over|all)\b)"
)
"""Labels of average rows. `Average pay` and `平均年齢` name a measure, and are ordinary rows."""
_GRADE: Final = re.compile(r"(?i)(?:above|below|industrial)[- ]average|\A(?:good|poor|high|low)\Z")
_EVERYWHERE: Final = re.compile(
    r"(?i)全 ?国|.?全体|全(?:[県市]|産業|年齢)|overall|national|nationwide|(?:the )?whole (?:country|economy)"
    r"|all(?! others?\b)(?-i: [a-z]+){0,3}"
)
_UNIONS: Final = re.compile(
    r"(?i:world|european union|euro area)\b[\d\W]*|OECD(?i:\W+total)?|EU\W?\d\d|G7|G20"
)
_REGION: Final = re.compile(
    r"(?i)\b(?:asia|europe|oceania|caribbean|\w+ america|(?<!\Asouth )africa|income|countries"
    r"|world|members|small states|IDA|IBRD|dividend|fragile)\b"
)
"""Groups of countries, in a table that has a row for the world."""
_NATION: Final = re.compile(
    r"(?i)(?:total,? )?(united (?:states|kingdom)|u\.s\.|uk|great britain|canada|australia|new zealand|japan)"
    r"(?: less .*|,? total[\d, ]*)?|india|ireland|germany|france|italy|spain|netherlands|china|brazil|DE|FR"
)
"""Countries that tables list above their regions (group 1), and others that indicate a list of countries."""
_OF_BRITAIN: Final = frozenset({"england", "scotland", "wales", "northern ireland"})
_LOWER: Final = dict.fromkeys("都道府県", "市郡部区町村") | {"市": "区", "部": "市郡区町村", "郡": "町村"}
"""For each suffix of a Japanese place name, the suffixes of its subdivisions."""
_PROOF: Final = 5
"""More digits than this must agree to prove a sum, since fewer can agree by chance."""
_MAX_DISTANT_ROWS: Final = 300
"""The most rows for which distant parts are searched too, since that takes quadratic time."""


@dataclass(frozen=True, slots=True)
class Row:
    """A row's number, labels, figures (0 where missing), and the label that it is indented under."""

    number: int
    labels: Sequence[str]
    figures: Sequence[float]
    whole: str = ""

    def holds(self, part: Row) -> bool:
        """Tell whether another row is indented under one of this label."""
        whole = part.whole.rpartition(PATH)[2].replace(" ", "")
        own = {name_of(label).replace(" ", "") for label in self.labels[:3]} if whole else ()
        return whole in own and part.whole != self.whole

    @property
    def name(self) -> str:
        """Its first label, without spaces."""
        return self.labels[0].replace(" ", "") if self.labels else ""

    @property
    def is_called_total(self) -> bool:
        """Whether a label marks the row as a total."""
        return any(_LABEL.search(fold(label)) for label in self.labels)


def sums_among(rows: Sequence[Row], *, by_label: bool) -> dict[int, str]:
    """Map each subtotal row to its parts, such as `6-12`. With `by_label`, a label alone is enough."""
    width = len(rows[0].figures) if rows else 0
    columns = [[row.figures[at] for row in rows] for at in range(width)]
    keys = sorted(range(len(columns)), key=lambda at: -sum(figure >= 10 for figure in columns[at]))[:3]
    spans = {row.number: (row.number, row.number) for row in rows}
    found: dict[int, str] = {}
    several = False

    def mark(row: Row, parts: Sequence[Row]) -> None:
        ends = [end for part in parts for end in spans[part.number]]
        found[row.number] = f"{min(ends)}-{max(ends)}"
        spans[row.number] = min(row.number, *ends), max(row.number, *ends)

    left = list(rows)
    for _ in ("above its parts", "below them"):
        stack: list[Row] = []
        for row in reversed(left):
            if row.number not in found and (count := _run(row, stack, keys)):
                mark(row, stack[-count:])
                del stack[-count:]
                several |= count > 1
            elif any(row.figures) and (parts := [*takewhile(row.holds, reversed(stack))]):
                key = row.figures.index(max(row.figures, key=abs))
                if sum(part.figures[key] for part in parts) / row.figures[key] > 1 - ROUNDING:
                    mark(row, parts)  # else they are only some of its parts
                    several = True
                del stack[-len(parts) :]
            stack.append(row)
        left = stack
    if not several:  # equal neighbours prove nothing by themselves
        found.clear()
    if keys and len(rows) <= _MAX_DISTANT_ROWS:
        for row, parts in list(_distant_sums(rows, found, keys[0])):
            mark(row, parts)
    trusts_labels = by_label or found
    called = [row.number for row in rows if trusts_labels and row.is_called_total]
    called = called if len(called) < len(rows) else []
    called += [row.number for row in rows if by_label and any(map(_RECENT_TOTAL.fullmatch, row.labels[:1]))]
    return dict.fromkeys([*called, *_averages(rows, repeats=by_label)], ALL) | found


def named_sums(rows: Sequence[Row], sums: Mapping[int, str]) -> list[tuple[int, int, str]]:
    """List the first and the last part of each sum that has a name of its own, such as a city's."""
    by_number = {row.number: row for row in rows}
    named = list[tuple[int, int, str]]()
    for number, parts in sums.items():
        if parts != ALL and number in by_number:
            first, last = map(int, parts.split("-"))
            shared = by_number[first].labels if first in by_number else ()
            own = (label for label in by_number[number].labels if label not in shared)
            named += [(first, last, name)] if (name := name_of(next(own, ""))[:60]) else []
    return named


def _distant_sums(
    rows: Sequence[Row], found: Collection[int], key: int
) -> Iterator[tuple[Row, Sequence[Row]]]:
    """Find the subtotals that are far from their parts, such as regions listed after all prefectures."""
    leaves = [row for row in rows if row.number not in found and not row.is_called_total]
    added = [0.0, *accumulate(row.figures[key] for row in leaves)]
    ends = {round(total, 2): at for at, total in enumerate(added)}
    far = dict[int, Sequence[Row]]()
    for row in (row for row in rows if row.number not in found and row.figures[key] >= 10):
        for start, total in enumerate(added):
            parts = leaves[start : ends.get(round(total + row.figures[key], 2), 0)]
            if len(parts) > 1 and row not in parts and _agreeing(row, parts) > 2 * _PROOF:
                far[row.number] = parts
                break
    for at, row in enumerate(rows):
        # Such subtotals are adjacent, at an end, or next to a part. Among plain rows, a match is chance.
        beside = {other.number for other in rows[max(0, at - 1) : at + 2] if other is not row}
        are_sums = any(
            other in found or far.get(other) not in (None, far.get(row.number)) for other in beside
        )
        adjoins = any(part.number in beside for part in far.get(row.number, ()))
        if row.number in far and (row.is_called_total or len(beside) < 2 or are_sums or adjoins):
            yield row, far[row.number]


def _averages(rows: Sequence[Row], *, repeats: bool) -> list[int]:
    """Find the few rows labelled as an average or as the whole, if their figures are plausible for that."""
    labels = {label for row in rows for label in row.labels[:2]}
    named = {label for label in labels if _AVERAGE.search(fold(label))}
    wholes, nation = _places(rows, labels)
    if any(map(_GRADE.search, labels)):
        named = {label for label in named if label.lower() != "average" and not _GRADE.search(label)}
    named |= wholes
    called = {row.number: row for row in rows if named.intersection(row.labels[:2])}
    for row in (*rows[:1], *rows[-1:]):
        whole = {label for label in row.labels[:2] if _EVERYWHERE.fullmatch(fold(label)) or label in nation}
        own = {other.number: other for other in rows if not whole.isdisjoint(other.labels[:2])}
        if len(own) <= (len(rows) / 3 if repeats else 1):
            wholes = wholes | whole
            called = called | own
    if not called or 3 * len(called) > len(rows):
        return []
    columns = zip(*(row.figures for row in rows if row.number not in called), strict=True)
    bounds = [(min(column), max(column)) for column in columns]

    def is_amid(row: Row) -> bool:
        may_exceed = not wholes.isdisjoint(row.labels)
        pairs = zip(row.figures, bounds, strict=True)
        if may_exceed:
            amid = [low <= figure for figure, (low, _) in pairs if figure]
        else:
            amid = [low <= figure <= high for figure, (low, high) in pairs if figure]
        return 2 * sum(amid) >= len(amid) and (may_exceed or bool(amid))

    return [number for number, row in called.items() if is_amid(row)]


def _places(rows: Sequence[Row], labels: set[str]) -> tuple[set[str], set[str]]:
    """Return the labels of country groups in a list of countries, and of a lone country among its regions."""
    nations = {label: found[1] for label in labels if (found := _NATION.fullmatch(label))}
    nations = nations or {label: label for label in labels if label.lower() in _OF_BRITAIN}
    if len(nations) < 2:
        return set(), {label for label, is_whole in nations.items() if is_whole and len(rows) > 8}
    groups = {label for label in labels if _UNIONS.fullmatch(fold(label))}
    if world := next((row for row in rows if "World" in row.labels[:2]), None):
        groups |= {label for label in labels - {*world.labels} if _REGION.search(label)}
    return groups, set()


def _run(row: Row, stack: Sequence[Row], keys: Iterable[int]) -> int:
    """Count the nearest rows whose sum this one holds."""
    for key in (key for key in keys if row.figures[key] >= 10):
        own = row.figures[key]
        total = 0.0
        for count, part in enumerate(reversed(stack), 1):
            total += part.figures[key]
            if total > own + count or part.figures[key] < 0:
                break
            if part.figures[key] and abs(total - own) <= _slack(own, count):
                digits = _agreeing(row, stack[-count:])
                if digits > _PROOF or (digits > 1 and _is_named_sum(row, stack[-count:])):
                    return count
    return 0


def _is_named_sum(row: Row, parts: Sequence[Row]) -> bool:
    """Tell whether labels say so: a total, `札幌市` before `札幌市北区`, or a prefecture before its towns."""
    if row.is_called_total:
        return True
    if len(parts) < 2:
        return False

    name = row.name
    are_longer = all(part.name.startswith(name) and part.name != name for part in parts)
    return bool(name and are_longer) or _are_places_in(row, parts)


def _are_places_in(row: Row, parts: Sequence[Row]) -> bool:
    ends = tuple("区" if row.name == "特別区" else _LOWER.get(row.name[-1:], ""))
    return all(part.name.endswith(ends) for part in parts)


def _slack(figure: float, count: int) -> float:
    """Return the tolerance for rounding in `count` parts. Small figures are mostly exact counts."""
    last_place = 1 if figure.is_integer() else 0.1
    return max(0.02, min(last_place * math.sqrt(count - 1), abs(figure) / 300))


def _agreeing(row: Row, parts: Sequence[Row]) -> float:
    """Count the digits in which a row equals the sum of the parts; 0 unless a third of its figures do."""
    pairs = [(own, sum(part.figures[at] for part in parts)) for at, own in enumerate(row.figures) if own]
    equal = [(own, total) for own, total in pairs if abs(own - total) <= _slack(own, len(parts))]
    digits = {own: len(f"{abs(own):.1f}".replace(".", "").strip("0")) - 1 - (abs(own - total) > 0.02) / 2
              for own, total in equal}  # fmt: skip
    if len(equal) == len(pairs) and len(digits) > 3 and len(parts) > 1 and all(a == b for a, b in equal):
        return sum(digits.values()) + len(digits) / 2  # many small figures that all agree
    return sum(digits.values()) if 3 * len(equal) >= len(pairs) else 0


def exceeds_total(rows: Sequence[Row], sums: Iterable[int]) -> bool:
    """Tell whether the other rows add up to more than the largest sum, so that some sums were not found."""
    marked = set(sums)
    if any(row.holds(part) and any(row.figures) for row, part in pairwise(rows) if row.number not in marked):
        return True
    prefectures = [
        row.number in marked
        for row, part in pairwise(rows)
        if row.name.endswith(("都", "道", "府", "県")) and _are_places_in(row, [part])
    ]
    if len(set(prefectures)) > 1:
        return True
    whole = max(rows, key=lambda row: max(row.figures, default=0))
    if whole.number not in marked or max(whole.figures, default=0) <= 0:
        return False
    key = whole.figures.index(max(whole.figures))
    parts = [row for row in rows if row.number not in marked]
    # `Total, women` is the total of the rows of women alone.
    shared = {label for row in parts for label in row.labels} & {*whole.labels}
    times = sum(row.figures[key] for row in parts if shared <= {*row.labels}) / whole.figures[key]
    is_of_all = whole.is_called_total or any(map(_NATION.fullmatch, whole.labels[:1]))
    return times > 1.02 if is_of_all else abs(times - 2) < 0.04
