"""A query sandbox whose database is in the test's own process, so that none has to start."""

from contextlib import contextmanager
from datetime import date

import duckdb

from mythos.synthesis.sql import worker
from mythos.synthesis.sql.sandbox import QuerySandbox
from mythos.synthesis.tables.capture import capture
from mythos.synthesis.tables.catalog import read_catalog
from mythos.synthesis.tables.view import view_for


@contextmanager
def opened(folder, catalog, files):
    """Write a company's files, and give the view and the sandbox of the person `boss`."""
    (folder / "data").mkdir()
    for name, text in (files | {"catalog.yaml": catalog}).items():
        (folder / "data" / name).write_text(text.lstrip(), encoding="utf-8")

    view = view_for(read_catalog(folder / "data", today=date(2025, 10, 15)), "boss")
    taken = capture(view, folder / "cache")

    with duckdb.connect(taken.file, read_only=True, config={"threads": 1}) as database:

        class InProcess(QuerySandbox):
            def _ask(self, message):
                try:
                    return worker._answer(database, message["sql"], message["limit"])
                except duckdb.Error as error:
                    return {"error": str(error), "code": "query"}

        yield view, InProcess(taken)
