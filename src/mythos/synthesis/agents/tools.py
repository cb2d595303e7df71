"""What an agent can do with one person's data: describe, query, search, quote, grid, declare.

A result goes to a model, so only tables whose catalogue says `cells_to_model` can be queried. The others are
not in the agent's capture (its copy of the rows), so no query, error or warning can reveal their cells.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final, Literal, Self

from sqlglot import exp

from mythos.errors import DataError
from mythos.synthesis.agents.sheets import Declarations, open_sheets, source_of, tables_in, with_tables
from mythos.synthesis.ask import MAX_QUESTION
from mythos.synthesis.gate import parse
from mythos.synthesis.layout.addresses import row_ranges
from mythos.synthesis.output.caveats import remarks, tables_read, with_caveats
from mythos.synthesis.output.cited_sources import place_of
from mythos.synthesis.output.steps import written
from mythos.synthesis.readers.prompt import calendar, described, glossary, read_reply
from mythos.synthesis.readers.reply_runner import Runner, cells_seen, for_person
from mythos.synthesis.sql.checks import Checks
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.tables.account import named
from mythos.synthesis.tables.capture import capture
from mythos.synthesis.tables.declaring import as_declaration, declare
from mythos.synthesis.tables.doubts import sentence
from mythos.synthesis.tables.grids import grid_of, shown
from mythos.synthesis.tables.on_demand import GrowingCapture
from mythos.synthesis.tables.proposals import propose, sheet_name
from mythos.synthesis.tables.sources import bounded_bytes, read_document
from mythos.synthesis.terms import Capture, Citation, Document, Language, Table, View, language_of
from mythos.synthesis.text.passages import Decide, Passages
from mythos.synthesis.text.search import read_documents

Json = dict[str, Any]
_MAX_DESCRIBED: Final = 60_000
"""The most characters of table descriptions. Beyond it, an agent gets the names and must choose tables."""
_MAX_QUOTE: Final = 4_000
_MAX_SKIPPED: Final = 200
_PAGES: Final = "Tables were found on these pages. Every other page is a sheet too."
_UNREVIEWED: Final = (
    "Some layouts are guesses that nobody has reviewed. Before you rely on such a table, compare it with"
    " `grid`, and correct it with `declare`."
)
_CLOSED: Final = (
    "The catalogue lets no model see rows of {}. Its owner can allow it with `cells_to_model: yes` in"
    " catalog.yaml or, for a folder without one, with --cells-to-model."
)


def open_to_models(view: View) -> View:
    """Keep the tables whose rows may reach a model."""
    return replace(view, tables=tuple(table for table in view.tables if table.cells_to_model))


class Tools:
    """One person's data as an agent may use it; a context manager.

    Args:
        view: what the person may see.
        taken: the capture of `open_to_models(view)`.
        decide: whether a document may be used for `retrieve` or `quote`; none: the catalogue alone decides.
        declarations: where the layouts that the agent declares are kept. They apply to the next `view`.
    """

    def __init__(
        self, view: View, taken: GrowingCapture, declarations: Declarations, decide: Decide | None = None
    ) -> None:
        self.declarations = declarations
        self.view = view
        self._open = open_to_models(view)
        self._rows = taken
        self._cells = QuerySandbox(taken)
        self._checks = Checks(self._open.tables, self._cells)
        self.decide = decide

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._cells.close()
        self._rows.close()

    @property
    def capture(self) -> Capture:
        """The rows that have been read so far."""
        return self._cells.capture

    def call(self, name: str, arguments: Mapping[str, Any]) -> Json:
        """Run a tool. A failure is returned as a result with `error`, so that the agent can react."""
        tools = {
            "describe": self._describe,
            "query": self._query,
            "search": self._search,
            "quote": self._quote,
            "grid": self._grid,
            "declare": self._declare,
        }
        try:
            if name not in tools:
                raise DataError("there is no such tool", expected=", ".join(tools), code="reply")
            result = tools[name](arguments)
        except DataError as error:
            result = {"error": {"code": error.code, "message": str(error)}}

        self._rows.raise_failure()
        return result

    def _describe(self, arguments: Mapping[str, Any]) -> Json:
        view = self.view
        wanted = arguments.get("tables")
        language: Language = "ja" if arguments.get("language") == "ja" else "en"
        tables = [t for t in view.tables if not isinstance(wanted, list) or not wanted or t.name in wanted]
        seen = cells_seen(replace(view, tables=tuple(tables)), self._checks)
        texts = [described(table, language, seen) for table in tables]
        is_whole = len(tables) == 1 or sum(map(len, texts)) <= _MAX_DESCRIBED
        closed = [table.name for table in tables if not table.cells_to_model]
        notes = [calendar(view), *glossary(view, language)]
        if any(table.is_laid_out and not table.reviewed_by for table in tables):
            notes.append(_UNREVIEWED)
        if closed:
            notes.append(_CLOSED.format(", ".join(closed)))
        if not is_whole:
            notes.append("Columns are left out: name the `tables` that you need.")
            texts = [text.partition("\n")[0] for text in texts]

        unread = (*view.catalog.unread, *self.capture.unread)
        documents = [document.file for document in view.documents if self._may(document, "retrieve")]
        files = {*documents, *(table.file for table in tables)}
        sources = {
            table.name: place_of(table)
            for table in tables
            if table.cells_to_model and table.format != "postgresql"
        }
        skipped = [named(entry) for entry in view.catalog.skipped if entry.file in files]
        # Without the reason, which may quote a cell.
        not_read = {
            f"{part.file} {part.column}".strip() for part in unread if part.what in {"file", "column"}
        }
        return {
            "tables": texts,
            "documents": documents,
            "notes": notes,
            "sources": sources,
            "skipped": skipped[:_MAX_SKIPPED],
            "not_permitted": sorted(view.closed),
            "not_read": sorted(not_read),
        }

    def _query(self, arguments: Mapping[str, Any]) -> Json:
        question = _text(arguments, "question", MAX_QUESTION)
        language = language_of(question)
        given = {key: arguments.get(key) for key in ("steps", "show", "quote")}
        if not given["steps"]:
            raise DataError("`steps` is missing", expected="a list of {name, sql}", code="reply")
        reply = read_reply(json.dumps(given, ensure_ascii=False))
        used = {table.name.lower() for step in reply.steps for table in parse(step.sql).find_all(exp.Table)}
        queried = [table for table in self.view.tables if table.name.lower() in used]
        if closed := [table.name for table in queried if not table.cells_to_model]:
            raise DataError(_CLOSED.format(", ".join(closed)), code="not_permitted")
        read, hints = Runner(self._open, self._cells, self._checks, self._passages()).run(reply, question)
        answer = written(for_person(read, language), self._open, language, question)
        answer = with_caveats(answer, self._open, self._cells, self.view.catalog.unread)
        texts = {part["cell"]: part["shown"] for part in answer["parts"] if "cell" in part}

        tables: list[Json] = []
        for table, result in zip(answer["tables"], read.shown, strict=True):
            columns = [column["name"] for column in table["columns"]]
            rows = [[texts[ref] for ref in row] for row in table["rows"]]
            values = [_as_texts(row.values) for row in result.rows[: len(rows)]]
            tables.append(
                {
                    "columns": columns,
                    "rows": rows,
                    "values": values,
                    "complete": table["complete"],
                    "sql": result.sql,
                }
            )

        return {
            "tables": tables,
            "quotes": [{"text": quoted.text, **quoted.source} for quoted in read.quotes],
            "read_as": answer["read_as"].splitlines(),
            "check": answer.get("doubts", []),
            "hints": hints,
            **remarks(answer),
            "capture": str(self.capture.digest),
            "sources": [
                {"table": t.name, "file": place_of(t), "digest": str(self.capture.sources[t.name][1])}
                for t in tables_read(answer, self._open)
            ],
        }

    def _search(self, arguments: Mapping[str, Any]) -> Json:
        found = self._passages().find(_text(arguments, "words", MAX_QUESTION))
        _, unread = read_documents(self.view, self._cache, lambda document: self._may(document, "retrieve"))
        passages = [{"file": passage.file, "title": passage.title, "text": passage.text} for passage in found]
        return {"passages": passages, "not_read": [left.file for left in unread]}

    def _quote(self, arguments: Mapping[str, Any]) -> Json:
        file = arguments.get("file")
        passages = self._passages()
        indexed = passages.index.passages if passages.index else ()
        of_file = [passage for passage in indexed if passage.file == file]
        quoted = passages.quoted(Citation(_text(arguments, "text", _MAX_QUOTE)), of_file)
        return {"text": quoted.text, **quoted.source}

    def _grid(self, arguments: Mapping[str, Any]) -> Json:
        file = _text(arguments, "file", MAX_QUESTION)
        root = self.view.catalog.root
        if not arguments.get("sheet"):
            names = open_sheets(self.view, self.decide, file)
            if file.lower().endswith(".pdf"):
                pages = (sheet.page for sheet in read_document(bounded_bytes(root / file), file).tables)
                return {"sheets": [f"page {page}" for page in dict.fromkeys(pages)], "note": _PAGES}
            if len(names) != 1:
                return {"sheets": names}
        source = self._source(arguments)
        grid = grid_of(bounded_bytes(root / file), file, source.format, source.sheet, source.encoding)
        tables = tables_in(root, self._open.tables, source)
        own = [t for t in tables if source.format != "document" or sheet_name(root, t) == source.sheet]
        declared = own if all(table.layout for table in own) else propose(root, own)
        return {
            "sheet": source.sheet,
            "rows": shown(grid, row_ranges(str(arguments.get("rows") or ""))),
            "read_as": [table.name for table in tables],
            "declaration": as_declaration(declared),
        }

    def _declare(self, arguments: Mapping[str, Any]) -> Json:
        source = self._source(arguments)
        root = self.view.catalog.root
        tables = declare(root, source, arguments)
        view = with_tables(self.view, source, tables)
        taken = capture(replace(view, tables=tuple(tables)), self._cache)

        descriptions = [described(table, "en", {}) for table in tables]
        replaced = [table.name for table in tables_in(root, self.view.tables, source)]
        to_check = [sentence(doubt, "en") for doubts in taken.doubts.values() for doubt in doubts]
        not_read = [part.why for part in taken.unread if part.why and part.file == source.file]
        return {
            "tables": descriptions,
            "replaces": replaced,
            "check": to_check,
            "not_read": not_read,
            "catalog": self.declarations.keep(source, tables),
        }

    def _source(self, arguments: Mapping[str, Any]) -> Table:
        sheet = arguments.get("sheet")
        return source_of(
            self.view, self.decide, _text(arguments, "file", MAX_QUESTION), str(sheet) if sheet else None
        )

    @property
    def _cache(self) -> Path:
        return self.capture.file.parent

    def _may(self, document: Document, purpose: Literal["retrieve", "quote"]) -> bool:
        return self.decide is None or self.decide(document, purpose)

    def _passages(self) -> Passages:
        """Open the documents anew: they, or the rights to them, may have changed since the last call."""
        return Passages(self.view, self._cache, self._may)


def _as_texts(values: Sequence[object]) -> list[str | None]:
    return [None if value is None else str(value) for value in values]


def _text(arguments: Mapping[str, Any], name: str, most: int) -> str:
    value = arguments.get(name)
    if not isinstance(value, str) or not 0 < len(value.strip()) <= most:
        raise DataError(f"`{name}` is missing or too long", expected=f"1 to {most} characters", code="reply")
    return value.strip()
