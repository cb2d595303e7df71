"""Geometry of a PDF page: joins letters into phrases and lines, and finds the rules (drawn lines) nearby."""

from __future__ import annotations

import math
import re
from bisect import bisect
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final

from mythos.synthesis.layout.pages import raised
from mythos.synthesis.values import UNITS

Box = dict[str, Any]
"""A letter, a word, a phrase or a shape: `x0`, `x1`, `top`, `bottom`, and perhaps `text` and `size`."""
Line = list[Box]

UNIT: Final = re.compile(rf"[(（]?({UNITS}|[千万][人株]|円 ?銭|株|％|ha)[)）]?")
"""A unit, as printed above the first figure of a column."""
_FIGURE: Final = re.compile(
    r"[-+*−–△▲($€£¥￥ ]*\.?\d(?:[\d.,]| \d{3})*(?<!,)[ )%％]*(?:[千百万億]*[円人件株])?[*†]*(?:\[\w+\])?"
    r"|\d+\.\d+ - \d+\.\d+"
)
_YEAR: Final = re.compile(r"\(?(?:19|20)\d\d\)?[*†]*(?:\[\w+\])?")
_SIGN: Final = re.compile(r"[$€£¥￥△▲•] ?\(?")
_JAPANESE: Final = re.compile("[、-ヿ一-鿿]")
_LEADER: Final = re.compile(r"(?:[.·・･]{5}|(?: [.·・･]){4}|(?: ?[…‥]){2})\Z")
"""The end of dots that lead from a label to its figures."""
_DOTS: Final = " .·・･…‥"


@dataclass(frozen=True, slots=True)
class Rules:
    """A page's drawn lines: horizontal (`across`) sorted from the top, vertical (`down`) from the left."""

    across: list[Box]
    down: list[Box]

    def between(self, left: float, right: float, beside: Box) -> list[float]:
        """List the x positions of the vertical rules between `left` and `right`, at the height of a box."""
        start, end = (bisect(self.down, x, key=lambda rule: rule["x0"]) for x in (left, right))
        return [rule["x0"] for rule in self.down[start:end] if rule["top"] < height(beside) < rule["bottom"]]

    def below(self, box: Box) -> Box:
        """Find the nearest rule under a box. Without one, return a zero-length rule infinitely far down."""
        x = middle(box)
        start = bisect(self.across, height(box), key=lambda rule: rule["top"])
        under = (rule for rule in self.across[start:] if rule["x0"] < x < rule["x1"])
        return next(under, {"x0": x, "x1": x, "top": math.inf})


def middle(box: Box) -> float:
    """Return the x coordinate of a box's centre."""
    return (box["x0"] + box["x1"]) / 2


def height(box: Box) -> float:
    """Return the y coordinate of a box's centre, measured from the top."""
    return (box["top"] + box["bottom"]) / 2


def overlap(box: Box, other: Box) -> float:
    """Measure the horizontal overlap of two boxes. A negative result is the gap between them."""
    return min(box["x1"], other["x1"]) - max(box["x0"], other["x0"])


def place(phrase: Box, columns: Line) -> int:
    """Find the column that a phrase overlaps most, or is nearest to."""
    return max(range(len(columns)), key=lambda at: overlap(phrase, columns[at]))


def inside(letter: Box, box: Sequence[float]) -> bool:
    """Tell whether a letter's middle lies within left, top, right and bottom."""
    return box[0] <= middle(letter) < box[2] and box[1] <= height(letter) < box[3]


def is_figure(text: str) -> bool:
    """Tell whether a text is one number, and no year."""
    return _FIGURE.fullmatch(text) is not None and not _YEAR.fullmatch(text)


def counts_on(texts: Sequence[str]) -> bool:
    """Tell whether figures count upwards, like months, years of an era or column numbers."""
    unbracketed = [text.strip("()") for text in texts]
    counted = [int(text) for text in unbracketed if text.isdecimal() and len(text) < 3]
    steps = [b in {a + 1, 1} for a, b in pairwise(counted) if b > a or b == 1]
    return len(steps) + 1 == len(texts) and len({*counted}) > 2 and sum(steps) > 0.8 * len(steps)


def joined(texts: Iterable[str]) -> str:
    """Join the pieces of a cell; Japanese has no spaces."""
    return re.sub(r"(?<=[ぁ-ヿ一-鿿]) (?=[ぁ-ヿ一-鿿])", "", " ".join(filter(None, texts)))


def phrase_of(words: Sequence[Box]) -> Box:
    """Make one phrase of words, without the dots that lead away from it."""
    text = " ".join(word["text"] for word in words)
    right = words[-1]["x1"]
    if _LEADER.search(text[-10:]):
        text = text.rstrip(_DOTS) or "…"
        right = min(right, words[0]["x0"] + len(text) * words[0]["size"] / 2)
    return max(words, key=lambda word: word["size"]) | {
        "text": text, "x0": words[0]["x0"], "x1": right, "words": words,
    }  # fmt: skip


def lines_of(letters: Sequence[Box], rules: Rules) -> list[list[Box]]:
    """Join letters, in drawing order, into lines of phrases. Gaps and rules separate the phrases."""
    lines: list[list[list[Box]]] = []
    for word in _words(letters, rules):
        if not lines or not _follows(lines[-1][-1][-1], word):
            lines.append([[word]])
        elif _starts_cell(lines[-1][-1], word, rules):
            lines[-1].append([word])
        else:
            lines[-1][-1].append(word)
    return [[phrase_of(words) for words in line] for line in lines]


def _follows(last: Box, box: Box) -> bool:
    size = max(box["height"], last["size"])
    return abs(last["bottom"] - box["bottom"]) < 0.6 * size and box["x0"] - last["x1"] > -box["height"]


def _words(letters: Sequence[Box], rules: Rules) -> list[Box]:
    words: list[Box] = []
    superscript = ""
    space = None
    for letter in letters:
        text = letter["text"].strip()  # some fonts emit " ." for "."
        size = max(letter["height"], 1)
        if not text:
            space = space or letter
            continue
        if words:
            last = words[-1]
            gap = letter["x0"] - last["x1"]
            rise = last["bottom"] - letter["bottom"]
            if size < 0.85 * last["size"] and 0.2 < rise / last["size"] < 0.8 and abs(gap) < last["size"]:
                superscript = superscript + text
                last["x1"] = letter["x1"]
                continue
            if superscript:
                last["text"], superscript = last["text"] + raised(superscript, last["text"]), ""
            # Japanese has no spaces, and is set a little apart from digits and Latin letters.
            near = gap <= (0.5 if _JAPANESE.search(last["text"][-1] + text) else 0.15) * size
            near = near or (gap < 0.25 * size and re.fullmatch(r"\d[.,]\d", last["text"][-2:] + text))
            begins = text == "$" and last["text"][-1].isdigit()
            if not begins and text[0] not in _DOTS:
                begins = _LEADER.search(" ".join(word["text"] for word in words[-5:])[-10:])
            goes_on = near and _follows(last, letter) and not begins and not _is_ruled(last, letter, rules)
            are_rotated = not (letter["upright"] or last["upright"])
            if not space and (goes_on or are_rotated):
                last.update(text=last["text"] + text, x1=letter["x1"], size=size, bottom=letter["bottom"])
                continue
        is_spaced = bool(space) and abs(space["x1"] - letter["x0"]) < size / 10
        words.append({**letter, "text": text, "size": size, "is_spaced": is_spaced})
        space = None
    if superscript:
        words[-1]["text"] += raised(superscript, words[-1]["text"])
    return words


def _is_ruled(last: Box, box: Box, rules: Rules) -> bool:
    return bool(rules.between(last["x1"] - 1, box["x0"] + 1, box))


def _starts_cell(words: Sequence[Box], word: Box, rules: Rules) -> bool:
    """Tell whether a word begins another cell than the words before it."""
    before = " ".join(other["text"] for other in words[-6:])
    text = word["text"]
    gap = (word["x0"] - words[-1]["x1"]) / word["size"]
    # A sign stands at the left of its column, far from its figure.
    if _SIGN.fullmatch(before) and not _SIGN.fullmatch(text):
        return False
    if text in ")%" and is_figure(before):
        return False
    if gap >= 0.8 or _is_ruled(words[-1], word, rules):
        return True
    if re.search(r"\d{4}", text) and re.sub(r"\d\d?", "0", text) == re.sub(r"\d\d?", "0", words[-1]["text"]):
        return True  # years or dates, side by side
    if not is_figure(text) and not _SIGN.fullmatch(text):
        return False
    thousands = gap < 0.55 and re.fullmatch(r"\D*\d{1,3}(?: \d{3})+(?:[.,]\d+)?\D*", f"{before} {text}")
    return bool(_LEADER.search(before[-10:]) or (is_figure(before) and not thousands))


def level(phrases: Iterable[Box]) -> list[list[Box]]:
    """Group the phrases at the same height into lines, regardless of their drawing order."""
    lines: list[list[Box]] = []
    for phrase in sorted(phrases, key=height):
        if not lines or height(phrase) - height(lines[-1][0]) > 0.45 * phrase["size"]:
            lines.append([])
        lines[-1].append(phrase)
    return [sorted(line, key=lambda phrase: phrase["x0"]) for line in lines]
