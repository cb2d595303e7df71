"""Run allow-listed queries in a sandboxed subprocess, over a capture (a private copy of one person's rows).

    with QuerySandbox(taken) as cells:
        result = cells.run("SELECT sum(amount) FROM orders")

The process opens the capture read-only, locks DuckDB's settings, and loads a system-call filter that forbids
opening files and sockets. It takes one query at a time. If a query times out or crashes it, the next query
gets a new process. Values are sent as text with their type. Counts, sums and extremes are exact. DuckDB
divides and averages in floating point, so `execution` calculates the quotients.
"""

from __future__ import annotations

import json
import os
import select
import subprocess
from collections.abc import Generator, Iterable, Sequence
from contextlib import contextmanager
from datetime import date, datetime
from decimal import Decimal
from typing import IO, Any, Final, Self, cast

from sqlglot import exp

from mythos._base import child, strict_json
from mythos.errors import DataError
from mythos.synthesis.gate import check, parse
from mythos.synthesis.sql.unread import require_read
from mythos.synthesis.tables.capture import tables_of
from mythos.synthesis.tables.on_demand import GrowingCapture
from mythos.synthesis.terms import ROW_ID, Capture, Column, Result, Table, Value

SECONDS: Final = 20.0
MEMORY_MB: Final = 1_024
MAX_ROWS: Final = 10_000
_START_SECONDS: Final = 30.0
_TYPES: Final = {
    "text": str,
    "int": int,
    "decimal": Decimal,
    "date": date.fromisoformat,
    "timestamp": datetime.fromisoformat,
}


class QuerySandbox:
    """A confined database process for one capture; a context manager."""

    def __init__(
        self, taken: Capture | GrowingCapture, *, seconds: float = SECONDS, memory_mb: int = MEMORY_MB
    ) -> None:
        self._growing = taken if isinstance(taken, GrowingCapture) else None
        self.capture = taken.capture if isinstance(taken, GrowingCapture) else taken
        self._seconds = seconds
        self._memory = memory_mb
        self._tables = tuple(tables_of(self.capture))
        self._process: subprocess.Popen[bytes] | None = None
        self._buffer = b""
        self._steps: Sequence[exp.CTE] = ()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, sql: str, *, limit: int = 1_000) -> Result:
        """Check and run one query.

        Args:
            sql: the query; columns called `_rid` or `_rid:TABLE` are the source rows and are not shown.
            limit: rows to return at most.

        Raises:
            DataError: the query is not allowed, needs an unreadable file or column, exceeds its time or
                memory, or overflows; see `code`.
        """
        text = self.allowed(self._with_steps(sql) if self._steps else sql)
        if self.capture.pending:
            self.load([parse(text)])
        require_read(text, self.capture)
        limit = min(limit, MAX_ROWS)
        answer = self._ask({"sql": text, "limit": limit, "seconds": self._seconds})
        if "error" in answer:
            raise DataError(
                "the query could not be answered", found=answer["error"][:200], code=answer["code"]
            )
        rows = [_decoded_row(row) for row in answer["rows"]]
        return _result(text, self.capture, answer["columns"], rows, complete=answer["complete"])

    @contextmanager
    def defining(self, steps: Sequence[exp.CTE]) -> Generator[None]:
        """Let the queries that run in the `with` block read these steps by their names, as tables."""
        self._steps = steps
        try:
            yield
        finally:
            self._steps = ()

    def _with_steps(self, sql: str) -> str:
        query = parse(sql)
        query.set("with_", None)
        needed = {table.name.lower() for table in query.find_all(exp.Table)}

        steps: list[exp.CTE] = []
        for step in reversed(self._steps):
            if step.alias in needed:
                steps.insert(0, step.copy())
                needed |= {table.name.lower() for table in step.find_all(exp.Table)}

        query.set("with_", exp.With(expressions=steps) if steps else None)
        return query.sql(dialect="duckdb")

    def load(self, queries: Iterable[exp.Expr]) -> None:
        """Fetch the tables of these queries that are still in their database.

        Raises:
            DataError: the database cannot be read; `code` is `unread`.
        """
        named = {table.name.lower() for query in queries for table in query.find_all(exp.Table)}
        pending = sorted(name for name in self.capture.pending if name.lower() in named)
        if not pending:
            return
        if self._growing is None:
            raise DataError(f"{pending[0]} was not fetched from its database", code="unread")

        self._growing.load(pending)
        self.capture = self._growing.capture
        self.close()

    def server_lists(self, table: Table, column: Column) -> bool:
        """Whether `server_values` can give a column's texts, so that a query need not fetch its table."""
        return self._growing is not None and self._growing.lists_values(table, column)

    def server_values(self, table: Table, column: Column) -> list[str] | None:
        """List the sorted short texts of a column that the server lists; None if they are too many."""
        return self._growing and self._growing.values(table, column)

    def allowed(self, sql: str) -> str:
        """The canonical text of a query that may run.

        Raises:
            DataError: the gate refuses it.
        """
        return check(sql, self._tables)

    def _ask(self, message: dict[str, Any]) -> dict[str, Any]:
        process = self._running()
        stdin = cast("IO[bytes]", process.stdin)
        stdout = cast("IO[bytes]", process.stdout)
        try:
            stdin.write(json.dumps(message).encode() + b"\n")
            stdin.flush()
            return strict_json.loads(self._line(stdout, self._seconds))
        except OSError as error:
            self.close()
            raise DataError("the query ended its process", advice="Ask for less.", code="too_much") from error

    def _line(self, stdout: IO[bytes], seconds: float) -> bytes:
        while b"\n" not in self._buffer:
            ready, _, _ = select.select([stdout], [], [], seconds)
            data = os.read(stdout.fileno(), 1 << 20) if ready else b""
            if not data:
                self.close()
                raise DataError(
                    "the query took too much" if ready else "the query took too long",
                    expected=f"at most {seconds:.0f} s and {self._memory} MB", code="too_much",
                )  # fmt: skip
            self._buffer += data
        line, _, self._buffer = self._buffer.partition(b"\n")
        return line

    def _running(self) -> subprocess.Popen[bytes]:
        if self._process is not None and self._process.poll() is None:
            return self._process
        self.close()
        self._process = child.start(
            child.python("mythos.synthesis.sql.worker", self.capture.file, self._memory),
            inherit=child.LOCALE,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
        )
        hello = strict_json.loads(self._line(cast("IO[bytes]", self._process.stdout), _START_SECONDS))
        if "error" in hello:
            self.close()
            raise DataError("the capture cannot be opened", found=hello["error"][:200])
        return self._process

    def close(self) -> None:
        """End the process."""
        process, self._process, self._buffer = self._process, None, b""
        if process is not None:
            child.end(process)


def _decoded_row(row: list[Any]) -> tuple[Value, ...]:
    """Read a row whose cells are null, or pairs of a type and a text."""
    return tuple(cell and _TYPES[cell[0]](cell[1]) for cell in row)


def _result(
    sql: str, taken: Capture, columns: list[str], rows: list[tuple[Value, ...]], *, complete: bool
) -> Result:
    hidden = {i: name.partition(":")[2] for i, name in enumerate(columns) if name.partition(":")[0] == ROW_ID}
    shown = [i for i in range(len(columns)) if i not in hidden]

    def ids_in(row: tuple[Value, ...]) -> tuple[tuple[str, int], ...]:
        return tuple((table, number) for i, table in hidden.items() if isinstance(number := row[i], int))

    row_ids = tuple(map(ids_in, rows)) if hidden else ()
    shown_rows = tuple(tuple(row[i] for i in shown) for row in rows)
    return Result(
        sql=sql,
        capture=taken.digest,
        columns=tuple(columns[i] for i in shown),
        rows=shown_rows,
        complete=complete,
        row_ids=row_ids,
    )
