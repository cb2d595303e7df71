"""Formats an answer's tables and lines for a terminal or as Markdown. It needs no optional dependency."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from rich.cells import cell_len

Part = Mapping[str, str]
_MAX_HEADING: Final = 80
_ORDINAL: Final = re.compile(r"\d{1,3}")
_MARKS: Final = re.compile(r"([\\`*_{}\[\]<>#|!~&$@])")
_HIDDEN: Final = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")
"""Control characters and text-direction overrides, which could change how the text appears."""


@dataclass(frozen=True, slots=True)
class Grid:
    """A table of an answer: the names of its columns and then its rows, and which columns hold numbers."""

    rows: list[list[str]]
    numbers: list[bool]


@dataclass(frozen=True, slots=True)
class Line:
    """A line of an answer, or a quote."""

    text: str
    is_quote: bool = False


def blocks(answer: Mapping[str, Any]) -> Iterator[Grid | Line]:
    """Split an answer into tables and lines. A single value, with or without its label, is a line."""
    parts = list(answer["parts"])
    done = 0
    shown = {part["cell"]: part["shown"] for part in parts if "cell" in part}
    for table in answer.get("tables", ()):
        numbers = [column["numbers"] for column in table["columns"]]
        # `Accidents: 07: 340` would not say that 07 is an hour.
        is_labelled = numbers == [False, True] and not any(
            _ORDINAL.fullmatch(shown[row[0]]) for row in table["rows"][:1]
        )
        if len(table["rows"]) == 1 and (len(numbers) == 1 or is_labelled):
            if (
                len(name := table["columns"][-1]["name"]) <= _MAX_HEADING
            ):  # the text part's version has no numerals
                parts[table["parts"][0]] = {"text": f"{name}: "}
            continue
        yield from _lines(parts[done : table["parts"][0]])
        rows = [[shown[ref] for ref in row] for row in table["rows"]]
        more = [] if table["complete"] else [["…"] * len(numbers)]
        yield Grid([[column["name"] for column in table["columns"]], *rows, *more], numbers)
        done = table["parts"][1]
    yield from _lines(parts[done:])


def _lines(parts: Sequence[Part]) -> Iterator[Line]:
    lines: list[list[Line]] = [[]]
    for part in parts:
        first, *more = part["text"].split("\n") if "text" in part else [part["shown"]]
        lines[-1] += [Line(first, "quote" in part)] if first else []
        lines += [[Line(text)] if text else [] for text in more]
    for pieces in filter(None, lines):
        yield Line("".join(piece.text for piece in pieces), all(piece.is_quote for piece in pieces))


def as_text(answer: Mapping[str, Any]) -> str:
    """Write an answer for a terminal, with its columns aligned."""
    lines: list[str] = []
    for block in blocks(answer):
        if isinstance(block, Line):
            lines.append(block.text)
            continue
        widths = [max(map(cell_len, column)) for column in zip(*block.rows, strict=True)]
        lines += [""] if lines else []
        for row in (block.rows[0], ["-" * width for width in widths], *block.rows[1:]):
            lines.append("  ".join(map(_padded, row, widths, block.numbers)).rstrip())
    return "\n".join(lines)


def _padded(text: str, width: int, right: bool) -> str:
    space = " " * (width - cell_len(text))
    return space + text if right else text + space


def markdown_table(grid: Grid) -> str:
    """Write a table as Markdown in which nothing from the data is markup."""
    head, *rows = (f"| {' | '.join(map(escaped, row))} |" for row in grid.rows)
    rule = "".join("|---:" if numbers else "|---" for numbers in grid.numbers) + "|"
    return "\n".join([head, rule, *rows])


def as_markdown(answer: Mapping[str, Any]) -> str:
    """Write an answer as Markdown in which nothing from the data is markup."""
    return "\n\n".join(
        "> " * block.is_quote + escaped(block.text) if isinstance(block, Line) else markdown_table(block)
        for block in blocks(answer)
    )


def escaped(text: str) -> str:
    """Escape a text so that Markdown shows it literally, without formatting, links or lists."""
    plain = _MARKS.sub(r"\\\1", re.sub(r"[ \t\r\n]+", " ", visible(text)))
    plain = re.sub(r"(?i)(?<=:)//|(?<=\bwww)\.", lambda match: "".join(f"\\{c}" for c in match[0]), plain)
    return re.sub(
        r"^ *(?:([-+=])|(\d+)([.)])(?= |$))", lambda m: f"\\{m[1]}" if m[1] else f"{m[2]}\\{m[3]}", plain
    )


def visible(text: str) -> str:
    """Escape hidden characters so that a reader sees them."""
    return _HIDDEN.sub(lambda match: f"\\u{ord(match[0]):04x}", text)
