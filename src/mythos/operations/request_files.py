"""Read example requests from the files that an auditor has: CSV, Excel, JSON or plain text."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any, Final, cast

from mythos._base import strict_json
from mythos.errors import DataError, InputError
from mythos.synthesis.layout.sheets import cell_text
from mythos.synthesis.tables.sources import HEAD, encoding_of, text_rows
from mythos.synthesis.tables.workbook import workbook
from mythos.watch.drift.texts import TEXT_FIELDS, content_text

_MAX_BYTES: Final = 256 << 20


def read_texts(path: Path, columns: Sequence[str] = ()) -> list[str]:
    """Read the requests in a CSV, TSV, Excel, JSON or JSON Lines file; any other file has one per line.

    In a table, the first of `columns` that exists is read.

    Raises:
        InputError: the file cannot be read that way, or has no request.
    """
    try:
        texts = _read(path, [name.strip().casefold() for name in columns or TEXT_FIELDS])
    except (ValueError, DataError) as error:
        raise InputError(f"cannot read the requests in {path}", found=str(error)[:200]) from error
    texts = [text for text in texts if text.strip()]
    if not texts:
        raise InputError(f"{path} has no requests")
    return texts


def _read(path: Path, names: Sequence[str]) -> list[str]:
    with path.open("rb") as file:
        data = file.read(_MAX_BYTES + 1)
        suffix = path.suffix.lower()
    if len(data) > _MAX_BYTES:
        raise ValueError("more than 256 MiB")
    if suffix in {".xlsx", ".xls"}:
        book = workbook(data, path.name)
        return [text for sheet in _columns(map(book.rows, book.sheets), names, path) for text in sheet]
    encoding = _encoding(data)
    if suffix in {".csv", ".tsv"}:
        return _delimited(data, encoding, names, path)
    lines = [line.strip().removeprefix("\ufeff") for line in io.StringIO(data.decode(encoding), newline="")]
    if suffix not in {".json", ".jsonl", ".ndjson"}:
        return lines
    return [_row_text(row, names, path) for row in _documents(lines, names)]


def _encoding(data: bytes) -> str:
    try:
        encoding = encoding_of(data, None, "it")
    except DataError:
        encoding = None
    if b"\0" in data and encoding != "utf-16":
        raise ValueError("a binary file; save it as CSV or JSON Lines")
    if encoding is None:
        raise ValueError("an unknown encoding; save it as UTF-8")
    return encoding


def _delimited(data: bytes, encoding: str, names: Sequence[str], path: Path) -> list[str]:
    """Try each delimiter, since a header of one column does not show which it is."""
    csv.field_size_limit(max(csv.field_size_limit(), _MAX_BYTES))
    errors: list[Exception] = []
    for delimiter in "\t,;|" if path.suffix.lower() == ".tsv" else ",;\t|":
        try:
            return next(_columns([text_rows(data, encoding, delimiter, path.name)], names, path))
        except (ValueError, InputError, DataError) as error:
            errors.append(error)
    raise next((error for error in errors if not isinstance(error, InputError)), errors[0])


def _columns(tables: Iterable[Iterator[list[Any]]], names: Sequence[str], path: Path) -> Iterator[list[str]]:
    """Yield the requests of each table that has a column in `names`. Title rows may precede the header."""
    seen = list[str]()
    found = False
    for table in tables:
        rows = enumerate(map(_cell_texts, table), 1)
        for _, header in islice(rows, HEAD):
            folded = [cell.casefold() for cell in header]
            seen = seen if len(seen) > 1 else list(filter(None, folded)) or seen
            if name := next((name for name in names if name in folded), None):
                if folded.count(name) > 1:
                    raise ValueError(f"two columns are named {name}")
                found = True
                yield list(_cells(rows, header, folded.index(name)))
                break
    if not found:
        raise _no_column(path, names, seen)


def _cell_texts(row: list[Any]) -> list[str]:
    return [(cell_text(cell) or "").strip() for cell in row]


def _cells(rows: Iterable[tuple[int, list[str]]], header: list[str], place: int) -> Iterator[str]:
    for number, row in rows:
        if any(row[len(header) :]):
            raise ValueError(f"row {number} has more cells than the header")
        if place < len(row) and row != header:
            yield row[place]


def _documents(lines: Sequence[str], names: Sequence[str]) -> list[Any]:
    """The rows of JSON Lines, of an array, or of the one array in an object."""
    try:
        whole: Any = strict_json.loads("\n".join(lines))
    except strict_json.JsonError as error:
        if not error.found.startswith("Extra data") and any(lines):
            line = re.search(r"line \d+", error.found)
            raise ValueError(f"{line[0]} is not JSON" if line else str(error)) from error
        return [_json_line(line, number) for number, line in enumerate(lines, 1) if line]
    if not isinstance(whole, dict):
        return cast("list[Any]", whole) if isinstance(whole, list) else [whole]
    fields = cast("dict[str, Any]", whole)
    arrays: list[Any] = [value for value in fields.values() if isinstance(value, list)]
    is_row = any(name.strip().casefold() in names for name in fields)
    return arrays[0] if len(arrays) == 1 and not is_row else [fields]


def _json_line(line: str, number: int) -> Any:
    try:
        return strict_json.loads(line)
    except ValueError as error:
        raise ValueError(f"line {number} is not JSON") from error


def _row_text(row: Any, names: Sequence[str], path: Path) -> str:
    if not isinstance(row, dict):
        return content_text(row)
    cells = {name.strip().casefold(): value for name, value in cast("dict[str, Any]", row).items()}
    for name in names:
        if name in cells:
            return content_text(cells[name])
    raise _no_column(path, names, cells)


def _no_column(path: Path, names: Sequence[str], found: Iterable[str]) -> InputError:
    return InputError(
        f"{path} has no column with the requests",
        expected=" or ".join(names),
        found=", ".join(found)[:200],
        advice="Name it with --column.",
    )
