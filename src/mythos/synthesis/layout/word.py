"""Read a Word document as it looks: with content controls, nested tables and footnotes."""

from __future__ import annotations

import io
import zipfile
from collections.abc import Iterator
from typing import Any, Final

from mythos.errors import DataError
from mythos.synthesis.layout.pages import HIDDEN, MAX_ELEMENTS, PICTURES, STRUCK, Cell, Reading, raised

MAX_UNPACKED: Final = 256 << 20
MAX_XML: Final = 64 << 20
_MAX_BASES: Final = 12
"""The longest chain of styles that is followed. A damaged file may have a cycle."""
_W: Final = "{http://schemas.openxmlformats.org/wordprocessingml/2006/main}"
_GONE: Final = frozenset({f"{_W}del", f"{_W}moveFrom"})
_NO_FILL: Final = frozenset({None, "auto", "FFFFFF", "ffffff"})


def read_word(data: bytes, file: str) -> Reading:
    """Read the body and its notes. Page headers, footers and comments are counted as left out.

    Raises:
        DataError: no Word document, or one that unpacks to too much.
    """
    import docx
    from docx.oxml.parser import parse_xml

    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            infos = archive.infolist()
            unpacked = sum(info.file_size for info in infos)
            parts = [info for info in infos if info.filename.endswith((".xml", ".rels"))]
            if unpacked > MAX_UNPACKED or sum(info.file_size for info in parts) > MAX_XML:
                raise DataError(f"{file} unpacks to too much", expected=f"at most {MAX_UNPACKED} bytes")
            xml = {info.filename: archive.read(info) for info in parts}
        if sum(part.count(b"<") for part in xml.values()) > 2 * MAX_ELEMENTS:
            raise DataError(f"{file} has too many elements", expected=f"at most {MAX_ELEMENTS}")
        opened: Any = docx.Document(io.BytesIO(data))
        reader = _Reader(opened.styles.element)
        reader.read(opened.element.body)
        for name, part in xml.items():
            if name in {"word/footnotes.xml", "word/endnotes.xml"}:
                reader.read_notes(parse_xml(part))
            elif name.startswith(("word/header", "word/footer", "word/comments")) and b"</w:t>" in part:
                reader.reading.left["comments" if "comments" in name else "page headers and footers"] += 1
        embedded = opened.element.body.iter("{*}oMath", "{*}altChunk", "{*}object")
        reader.reading.left["formulas and embedded files"] = len(list(embedded))
        reader.reading.left[PICTURES] = sum(
            "/media/" in i.filename or "/charts/chart" in i.filename for i in infos
        )
    except (zipfile.BadZipFile, KeyError, ValueError, OSError) as error:
        raise DataError(f"{file} is not a Word document", found=str(error)[:100]) from error
    return reader.reading


def _within(element: Any, *names: str) -> Iterator[Any]:
    """List the nearest elements of these names, through content controls and tracked insertions."""
    for child in element:
        if child.tag in {f"{_W}{name}" for name in names}:
            yield child
        elif not str(child.tag).endswith("}Fallback"):  # a duplicate for older programs
            yield from _within(child, *names)


def _value(element: Any, path: str, attribute: str = "val") -> str | None:
    """Look up a property. One that is present without a value counts as "on"."""
    found = None if element is None else element.find("/".join(_W + name for name in path.split("/")))
    return None if found is None else found.get(_W + attribute, "on" if attribute == "val" else None)


class _Reader:
    def __init__(self, styles: Any) -> None:
        self.reading = Reading()
        self._styles = {style.get(f"{_W}styleId"): style for style in styles.iter(f"{_W}style")}
        self._marks: dict[tuple[str, str], int] = {}

    def read(self, element: Any) -> None:
        for block in _within(element, "p", "tbl"):
            if block.tag == f"{_W}tbl":
                self._table(block)
            else:
                self.reading.lines.append(self._text(block))
                for box in _within(block, "txbxContent"):
                    self.read(box)

    def read_notes(self, notes: Any) -> None:
        for note in notes:
            if mark := self._marks.get((f"{note.tag}Reference", note.get(f"{_W}id"))):
                self.reading.lines.append(f"[{mark}] {' '.join(map(self._text, _within(note, 'p'))).strip()}")

    def _table(self, table: Any) -> None:
        rows: list[list[Cell]] = []
        inner: list[Any] = []
        above: dict[int, tuple[list[Cell], int]] = {}  # by column, the cell that a merged one continues
        for row in _within(table, "tr"):
            column = min(int(_value(row, "trPr/gridBefore") or 0), 63)
            cells: list[Cell] = [("", 1, 1)] * column
            for cell in _within(row, "tc"):
                width = max(1, int(_value(cell, "tcPr/gridSpan") or 1))
                if _value(cell, "tcPr/vMerge") in {"on", "continue"} and column in above:
                    first, at = above[column]
                    first[at] = (*first[at][:2], first[at][2] + 1)
                else:
                    blocks = list(_within(cell, "p", "tbl"))
                    inner += [block for block in blocks if block.tag == f"{_W}tbl"]
                    text = " ".join(self._text(block) for block in blocks if block.tag == f"{_W}p")
                    above[column] = cells, len(cells)
                    cells.append((" ".join(text.split()), width, 1))
                    inner += list(_within(cell, "txbxContent"))
                column += width
            rows.append(cells)
        self.reading.write_table(rows)
        for block in inner:
            self._table(block) if block.tag == f"{_W}tbl" else self.read(block)

    def _text(self, paragraph: Any) -> str:
        pieces = [""]
        superscript = ""
        for run in _within(paragraph, "r"):
            if (why := self._unseen(run, paragraph)) is not None:
                self.reading.left[why] += 1
                continue
            text = str(run.text or "")
            for mark in _within(run, "footnoteReference", "endnoteReference"):
                text += f"[{self._marks.setdefault((mark.tag, mark.get(f'{_W}id')), len(self._marks) + 1)}]"
            if self._property(run, paragraph, "vertAlign") == "superscript" and "[" not in text:
                superscript += text  # a superscript may span several runs
            elif text:
                pieces += [raised(superscript, pieces[-1]), text]
                superscript = ""
        return "".join(pieces) + raised(superscript, pieces[-1])

    def _property(self, run: Any, paragraph: Any, name: str, attribute: str = "val") -> str | None:
        """Find a property of a run: its own, else its style's, else that of its paragraph's style."""
        run_styles = self._with_bases(_value(run, "rPr/rStyle"))
        for element in (run, *run_styles, *self._styles_of(paragraph)):
            if (value := _value(element, f"rPr/{name}", attribute)) is not None:
                return value
        return None

    def _styles_of(self, paragraph: Any) -> list[Any]:
        return self._with_bases(_value(paragraph, "pPr/pStyle") or "Normal")

    def _with_bases(self, style_id: str | None) -> list[Any]:
        """List a style and those that it inherits from, the nearest first."""
        styles: list[Any] = []
        while style_id in self._styles and len(styles) < _MAX_BASES:
            styles.append(self._styles[style_id])
            style_id = _value(styles[-1], "basedOn")
        return styles

    def _unseen(self, run: Any, paragraph: Any) -> str | None:
        def on(name: str) -> bool:
            return self._property(run, paragraph, name) not in {None, "0", "false", "off"}

        if on("strike") or on("dstrike") or any(above.tag in _GONE for above in run.iterancestors()):
            return STRUCK
        white = (self._property(run, paragraph, "color") or "").upper() == "FFFFFF"
        white = white or self._property(run, paragraph, "color", "themeColor") == "background1"
        size = self._property(run, paragraph, "sz") or ""  # in half points
        tiny = size.isdecimal() and int(size) < 4
        if on("vanish") or tiny or (white and not self._has_background(run, paragraph)):
            return HIDDEN
        return None

    def _has_background(self, run: Any, paragraph: Any) -> bool:
        cell = next(run.iterancestors(f"{_W}tc"), None)
        of_styles = [(style, "pPr") for style in self._styles_of(paragraph)]
        places = ((run, "rPr"), (paragraph, "pPr"), *of_styles, (cell, "tcPr"))
        fills = {_value(element, f"{properties}/shd", "fill") for element, properties in places}
        return bool(fills - _NO_FILL) or _value(run, "rPr/highlight") not in {None, "none", "white"}
