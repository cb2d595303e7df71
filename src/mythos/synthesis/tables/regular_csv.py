"""Recognise a long, regular ("clean") CSV file, whose rows DuckDB can read faster than Python.

Python's reader takes microseconds for each cell. It stays the reference: a text is clean only if both readers
must give the same cells, and whatever DuckDB refuses is read in Python, which names the row.
"""

from __future__ import annotations

import codecs
import csv
import io
import re
from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Final

from mythos.synthesis.terms import literal, quote

MIN_ROWS: Final = 5_000
_TAIL_BYTES: Final = 1 << 18
_CHUNK_BYTES: Final = 1 << 20


@lru_cache(maxsize=1)
def clean_rows(data: bytes, encoding: str, delimiter: str) -> int:
    """Count the rows of a clean text, its header included; 0 for any other text.

    A clean text is UTF-8 without padding, and no quoted cell has a line break. Each row has as many cells as
    the header, begins with a filled one, and has at least one more.
    """
    if not encoding.startswith("utf-8") or b"\0" in data:
        return 0
    mark = delimiter.encode()
    plain = data.replace(b'"', b"")
    header = plain[: plain.find(b"\n")].rstrip(b"\r")
    is_repeated = plain.find(header[header.find(mark) :], len(header)) >= 0
    data = _mask_quoted_cells(data.removeprefix(codecs.BOM_UTF8), mark) if b'"' in data else data
    header = data[: data.find(b"\n")]
    marks = header.count(mark)
    breaks = data.count(b"\n")
    rows = breaks + (not data.endswith(b"\n"))
    if rows < MIN_ROWS or not marks or data.count(mark) != marks * rows:
        return 0
    if b"\r" in data and not data.count(b"\r") == data.count(b"\r\n") == breaks:
        return 0
    blanks = mark * max(2, marks)
    is_lone = blanks in data and (blanks + b"\n" in data or blanks + b"\r" in data or data.endswith(blanks))
    is_uneven = is_lone or re.search(rb"\n[\r\n %s]" % re.escape(mark), data)
    is_padded = b" " in data and (data.startswith(b" ") or mark + b" " in data)
    return 0 if is_uneven or is_padded or is_repeated else rows


def _mask_quoted_cells(data: bytes, mark: bytes) -> bytes:
    """Replace each quoted cell by a zero byte. Return nothing if the two readers might differ on one."""
    masked: list[bytes] = []
    lines = io.BytesIO(data)
    while chunk := lines.read(_CHUNK_BYTES) + lines.readline():
        parts = chunk.split(b'"')
        inside = b'"'.join([b"", *parts[1::2]])
        outside = b"\0".join(parts[::2])
        if len(parts) % 2 == 0 or b"\n" in inside or b"\r" in inside or b'" ' in inside:
            return b""
        # Each run of zero bytes must be a whole cell. It is longer than one where a cell has doubled quotes.
        bounded = b"%s%s%s" % (mark, outside.replace(b"\n", mark).replace(b"\r", mark), mark)
        cells = outside.count(b"\0") - len(re.findall(b"\0(?=\0)", outside))
        if not cells == bounded.count(mark + b"\0") == bounded.count(b"\0" + mark):
            return b""
        # An empty quoted cell must look empty to the caller.
        masked.append(b"\0".join(chunk.replace(b'""', b"").split(b'"')[::2]) if b'""' in chunk else outside)
    return b"".join(masked)


def last_rows(data: bytes, delimiter: str, rows: int, count: int) -> list[tuple[int, list[str]]]:
    """Read the last rows of a clean text of so many rows, each with its number."""
    lines = data[-_TAIL_BYTES:].splitlines()[1:][-count:]
    cells = csv.reader((line.decode() for line in lines), delimiter=delimiter)
    return list(enumerate(cells, rows - len(lines) + 1))


def relation(path: Path, delimiter: str, width: int, places: Sequence[int]) -> str | None:
    """Write a query of a clean file's numbered records; None if DuckDB would take its path for a pattern."""
    if re.search(r"[*?\[\\]", str(path.absolute())):
        return None
    names = ", ".join(f"'c{at}': 'VARCHAR'" for at in range(width))
    cells = ", ".join(f"c{at} AS {quote(str(number))}" for number, at in enumerate(places))
    return (
        f"(SELECT row_number() OVER () + 1 AS rid, {cells} FROM read_csv({literal(str(path.absolute()))}, "
        f"auto_detect=false, header=true, columns={{{names}}}, delim={literal(delimiter)}, quote='\"', "
        "escape='\"', compression='none', hive_partitioning=false, strict_mode=true))"
    )
