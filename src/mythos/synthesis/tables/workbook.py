"""Reads untrusted Excel workbooks, checking their size before the parser allocates memory for them.

A workbook is a ZIP of XML. One kilobyte of it can name a cell in the far corner of a sheet, and the parser
then runs out of memory allocating all cells before it. So every part is first streamed once, counted, and
searched for its farthest cell. Binary `.xls` workbooks cannot be measured in that way. Each is read by a
subprocess, `python -m mythos.synthesis.tables.workbook`, with a memory limit.
"""

from __future__ import annotations

import io
import json
import re
import resource
import subprocess
import sys
import zipfile
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import asdict
from functools import lru_cache
from html import unescape
from itertools import zip_longest
from typing import IO, Any, Final

from mythos._base import child, strict_json
from mythos.errors import DataError
from mythos.synthesis.layout.pages import raised
from mythos.synthesis.layout.sheets import HEAD, Range, Sheet, SheetFormatting, cell_text
from mythos.synthesis.tables.formats import Styles, looks_of_binary, observe, styles_of
from mythos.synthesis.values import NO_VALUE

MAX_UNPACKED: Final = 1 << 30
MAX_RATIO: Final = 200
MAX_CELLS: Final = 20_000_000
"""The most cells of a sheet, up to its farthest one. Larger data should be in Parquet."""
_CHUNK: Final = 1 << 20
_OVERLAP: Final = 1_024
MAX_MERGED: Final = 5_000_000
"""The most cells that a sheet's merged ranges may cover."""
MAX_ERRORS: Final = 100_000
_CELL: Final = re.compile(rb"""\br\s*=\s*["']([A-Za-z]{1,3}[0-9]{1,7})["']""")
_ERROR: Final = re.compile(
    rb"""<(?:\w+:)?c\b(?=[^>]*\bt="e")[^>]*\br="([A-Z]{1,3})([0-9]{1,7})"[^>]*>(?:<f\b[^<]*(?:</f>)?)?<v>([^<]{1,20})</v>"""
)
_FORMULA: Final = re.compile(
    rb"""<(?:\w+:)?c\b(?![^<>]*\st="(?:str|e)")[^<>]*\sr="([A-Z]{1,3})([0-9]{1,7})"[^<>]*+(?<!/)>\s*+"""
    rb"""<(?:\w+:)?f\b[^<>]*+>(?:[^<]*+</(?:\w+:)?f>)?\s*+"""
    rb"""(?:<(?:\w+:)?v ?/>|<(?:\w+:)?v>(0?)</(?:\w+:)?v>)?\s*+</"""
)
"""A formula whose stored result is missing, or is the 0 that some libraries write in place of one."""
_RECALCULATE: Final = re.compile(rb"""fullCalcOnLoad=["'](?:1|true)""")
_ATTRIBUTE: Final = re.compile(rb"""([\w:]+)\s*=\s*["']([^"']*)["']""")
_DIGITS = b"0123456789"
_LETTERS = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
_SHARED: Final = "xl/sharedStrings.xml"
_OLE: Final = bytes.fromhex("d0cf11e0a1b11ae1")
_MEMORY: Final = 3 << 30
_SECONDS: Final = 60
_WIDE_XML: Final = (b"\xff\xfe", b"\xfe\xff", b"<\x00", b"\x00<", b"\x00\x00")


class Workbook:
    """The worksheets of a workbook, once it is known to unpack to no more than may be read.

    Raises:
        DataError: no workbook, one that unpacks to too much, or one whose sheet reaches too far.
    """

    def __init__(self, data: bytes, file: str) -> None:
        from python_calamine import CalamineError, CalamineWorkbook, SheetTypeEnum, SheetVisibleEnum

        self._file = file
        self.has_formats = True
        self.cuts: dict[str, Any] = {}  # the tables found in each sheet: a draft and a capture need them
        self._looks = {} if data.startswith(_OLE) else _measured(data, file)
        self._marked = {} if data.startswith(_OLE) else _marked(data)
        try:
            book: Any = CalamineWorkbook.from_filelike(io.BytesIO(data))  # pyright: ignore[reportUnknownMemberType]
        except (CalamineError, OSError, ValueError) as error:
            raise _no_workbook(file, str(error)) from error
        self._book = book
        self._opened: dict[str, Any] = {}
        self.sheets = [m.name for m in book.sheets_metadata if m.typ == SheetTypeEnum.WorkSheet]
        self.others = [m.name for m in book.sheets_metadata if m.typ != SheetTypeEnum.WorkSheet]
        self.hidden = [m.name for m in book.sheets_metadata if m.visible != SheetVisibleEnum.Visible]
        self._merged: dict[str, list[Range]] = {}

    def sheet(self, name: str) -> Sheet:
        """Open a sheet with its merged cells; raises as `rows` does."""
        next(self.rows(name), None)
        look = self._looks.get(name, SheetFormatting())
        return Sheet(lambda: self.rows(name), self._merged.get(name, ()), look=look, name=name)

    def rows(self, name: str) -> Iterator[list[Any]]:
        """The rows of a sheet from its first; a merged cell's value stands in all of its cells.

        Raises:
            DataError: no such sheet, or one that merges too many cells.
        """
        from python_calamine import CalamineError

        if name not in self.sheets:
            raise DataError(
                f"{self._file} has no sheet {name!r}", expected=", ".join(map(repr, self.sheets))[:300]
            )
        try:
            sheet = self._opened.get(name) or self._opened.setdefault(
                name, self._book.get_sheet_by_name(name)
            )
            merged: list[Range] = sorted(sheet.merged_cell_ranges or ())
            if sum((b - t + 1) * (r - x + 1) for (t, x), (b, r) in merged) > MAX_MERGED:
                raise DataError(f"{self._file} merges too many cells", expected=f"at most {MAX_MERGED}")
            self._merged[name] = merged
            if sheet.start is None:
                return
            before = [""] * sheet.start[1]  # columns without a cell, which the reader leaves out
            rows: Iterable[list[Any]] = (before + row for row in sheet.iter_rows())
            if self._marked:
                rows = ([self._marked.get(cell, cell) for cell in row] for row in rows)
            yield from _spread(rows, merged, self._looks.get(name, SheetFormatting()).errors)
        except (CalamineError, OSError, ValueError, IndexError) as error:
            raise _no_workbook(self._file, str(error)) from error


@lru_cache(maxsize=1)
def workbook(data: bytes, file: str) -> Workbook:
    """The workbook of these bytes; the last one stays open, since a draft and a capture read the same.

    Raises:
        DataError: no workbook, or one that is broken or too large.
    """
    return _IsolatedWorkbook(data, file) if data.startswith(_OLE) else Workbook(data, file)


class _IsolatedWorkbook(Workbook):
    """A binary workbook, read in a subprocess: a corrupt one can demand unbounded memory."""

    def __init__(self, data: bytes, file: str) -> None:
        with child.start(child.python(__name__), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            try:
                read = strict_json.loads(process.communicate(data, _SECONDS)[0])
            except (subprocess.TimeoutExpired, ValueError) as error:
                raise _no_workbook(file, "it is damaged, or too large") from error
            finally:
                child.end(process)
        self._rows, self._merged, self.others, self.hidden, looks = read
        self._file = file
        self.sheets = list(self._rows)
        self.has_formats = looks is not None
        self.cuts = {}
        shown: dict[str, dict[str, Any]] = looks or {}
        self._looks = {name: SheetFormatting(**look) for name, look in shown.items()}

    def rows(self, name: str) -> Iterator[list[Any]]:
        if name not in self._rows:
            raise DataError(f"{self._file} has no sheet {name!r}")
        return iter(self._rows[name])


def main() -> None:
    """Read a binary workbook from standard input and print its cells as JSON, within resource limits."""
    resource.setrlimit(resource.RLIMIT_AS, (_MEMORY, _MEMORY))
    resource.setrlimit(resource.RLIMIT_CPU, (_SECONDS, _SECONDS))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    book = Workbook(data := sys.stdin.buffer.read(), "workbook")
    looks = None
    rows = {name: list(book.rows(name)) for name in book.sheets}
    with suppress(Exception):  # xlrd is stricter and may raise anything; the account notes the loss
        looks = {name: asdict(look) for name, look in looks_of_binary(data).items()}
    merged = {name: book.sheet(name).merged for name in rows}
    json.dump([rows, merged, book.others, book.hidden, looks], sys.stdout, default=cell_text)


def _spread(
    rows: Iterable[list[Any]], merged: list[Range], errors: dict[tuple[int, int], str]
) -> Iterator[list[Any]]:
    """Rows with the values of merged cells in all of them, and with errors as a person sees them."""
    waiting = iter(merged)
    open_ranges = list[tuple[int, int, int, Any]]()
    following = next(waiting, None)
    wrong = {row for row, _ in errors}
    # The reader leaves out the last rows and columns if they hold nothing but formulas without results.
    height, width = (1 + max((place[side] for place in errors), default=-1) for side in (0, 1))
    for number, (cells, _) in enumerate(zip_longest(rows, range(height))):
        row: list[Any] = cells or []
        row += [""] * (width - len(row))
        if number in wrong:
            row = [errors.get((number, at), cell) for at, cell in enumerate(row)]
        while following is not None and following[0][0] == number:
            (_, left), (bottom, right) = following
            open_ranges.append((left, bottom, right, row[left] if left < len(row) else ""))
            following = next(waiting, None)
        if open_ranges:
            for left, _, right, value in open_ranges:
                row[left : right + 1] = [value] * (min(right + 1, len(row)) - left)
            open_ranges = [cell_range for cell_range in open_ranges if cell_range[1] > number]
        yield row


def _measured(data: bytes, file: str) -> dict[str, SheetFormatting]:
    """Check the unpacked size of an `.xlsx` workbook, and read each sheet's formatting."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            unpacked = sum(info.file_size for info in archive.infolist())
            if unpacked > min(MAX_UNPACKED, MAX_RATIO * max(len(data), 1 << 16)):
                raise _too_much(file, unpacked)
            names = set(archive.namelist())
            if "xl/workbook.xml" not in names or {"xl/workbook.bin", "content.xml"} & names:
                raise DataError(f"{file} is not an Excel workbook", expected=".xlsx")
            looks = dict[str, SheetFormatting]()
            styles = styles_of(archive)
            is_computed = not _RECALCULATE.search(archive.read("xl/workbook.xml"))
            for info in archive.infolist():
                with archive.open(info) as part:
                    looks[info.filename] = _measure(part, file, styles, is_computed=is_computed)
            return {name: looks[part] for name, part in _parts(archive).items() if part in looks}
    except (zipfile.BadZipFile, NotImplementedError, RuntimeError, EOFError, KeyError) as error:
        raise _no_workbook(file, str(error)) from error


def _marked(data: bytes) -> dict[Any, str]:
    """Map each text with superscripts or struck-out letters, which calamine flattens, to its visible form."""
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        shared = archive.read(_SHARED) if _SHARED in archive.namelist() else b""
    marked: dict[Any, str] = {}
    if b"superscript" in shared or b"<strike" in shared:
        for item in shared.split(b"</si>"):
            whole = seen = ""
            for run in item.decode(errors="replace").split("</r>")[:-1][:100]:
                text = unescape(run.rpartition("</t>")[0].rpartition(">")[2])
                whole += text
                if not re.search('<strike(?: val="(?:1|true)")? ?/>', run):
                    seen += raised(text, seen) if '"superscript"' in run else text
            if seen != whole:
                marked[whole] = seen
    return marked


def _parts(archive: zipfile.ZipFile) -> dict[str, str]:
    """The part of the archive that holds each sheet."""
    targets: dict[bytes, bytes] = {}
    for element in re.findall(rb"<(?:\w+:)?Relationship\b[^>]*>", archive.read("xl/_rels/workbook.xml.rels")):
        attributes = dict(_ATTRIBUTE.findall(element))
        targets[attributes.get(b"Id", b"")] = attributes.get(b"Target", b"")
    parts: dict[str, str] = {}
    for element in re.findall(rb"<(?:\w+:)?sheet\b[^>]*>", archive.read("xl/workbook.xml")):
        attributes = {name.rpartition(b":")[2]: value for name, value in _ATTRIBUTE.findall(element)}
        target = targets.get(attributes.get(b"id", b""), b"").decode(errors="replace")
        part = target.removeprefix("/") if target.startswith("/") else f"xl/{target}"
        parts[unescape(attributes.get(b"name", b"").decode(errors="replace"))] = part
    return parts


def _measure(part: IO[bytes], file: str, styles: Styles, *, is_computed: bool) -> SheetFormatting:
    pending = b""
    read = 0
    row = 0
    column = 0
    wide = False
    look = SheetFormatting()
    uncomputed = set[bytes]()
    while chunk := part.read(_CHUNK):
        wide = wide if read else chunk.startswith(_WIDE_XML)  # as Power Query and Power Pivot write theirs
        read += len(chunk)
        if read > MAX_UNPACKED:
            raise _too_much(file, read)
        text = pending + (chunk.replace(b"\0", b"") if wide else chunk)
        cells = b" ".join(_CELL.findall(text))
        if cells:
            column = max(column, *map(_ordinal, set(cells.translate(None, _DIGITS).split())))
            row = max(row, *map(int, set(cells.translate(None, _LETTERS).split())))
        if b'"e"' in text and len(look.errors) < MAX_ERRORS:
            for letters, digits, error_text in _ERROR.findall(text):
                look.errors[int(digits) - 1, _ordinal(letters) - 1] = error_text.decode(errors="replace")
        if b"f>" in text or b"f " in text:
            for letters, digits, zero in _FORMULA.findall(text):
                if zero and is_computed:
                    continue
                # One such cell refuses its column, so beyond the limit only a further column matters.
                if len(look.errors) < MAX_ERRORS or letters not in uncomputed:
                    look.errors[int(digits) - 1, _ordinal(letters) - 1] = NO_VALUE
                    uncomputed.add(letters)
        observe(look, text, styles)
        styles = styles._replace(indents={}) if row > HEAD else styles  # indents matter only in short tables
        pending = text[-_OVERLAP:]
    if row * column > MAX_CELLS:
        raise _too_far(file, row, column)
    return look


def _ordinal(letters: bytes) -> int:
    number = 0
    for letter in letters.upper():
        number = number * 26 + letter - 64
    return number


def _too_far(file: str, row: int, column: int) -> DataError:
    return DataError(
        f"{file} has a cell too far from its first", expected=f"at most {MAX_CELLS} cells in a sheet",
        found=f"row {row}, column {column}", advice="Delete it, or convert the table to CSV or Parquet.",
    )  # fmt: skip


def _no_workbook(file: str, found: str) -> DataError:
    return DataError(f"{file} is not an Excel workbook", found=found[:100])


def _too_much(file: str, found: int) -> DataError:
    return DataError(
        f"{file} unpacks to too much", expected=f"at most {MAX_UNPACKED} bytes", found=str(found)
    )


if __name__ == "__main__":
    main()
