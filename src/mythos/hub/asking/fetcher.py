"""A process that holds a question's database connection, and hands out only the rows of the person who asks.

The worker parses tenants' documents, so it must have no network, and no connection whose role can read every
tenant's rows. But it learns which tables it needs only while it answers. So it forks this process before it
confines itself, and then names tables over a pipe.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from typing import IO, Any, Final, NoReturn

from mythos._base import strict_json
from mythos.engines.confine import hide_memory
from mythos.errors import DataError
from mythos.synthesis.tables.postgresql import Snapshot
from mythos.synthesis.terms import View

_MAX_REQUEST_BYTES: Final = 1 << 20


class Fetcher:
    """The worker's end of the pipe. It offers what `Snapshot` does.

    Args:
        view: what the person may see.
        environment: the variables with which libpq finds the server and its credentials.
    """

    def __init__(self, view: View, environment: Mapping[str, str]) -> None:
        requests_in, requests_out = os.pipe()
        replies_in, replies_out = os.pipe()

        if os.fork() == 0:
            os.close(requests_out)
            os.close(replies_in)
            _serve(view, environment, os.fdopen(requests_in, "rb"), os.fdopen(replies_out, "wb"))

        os.close(requests_in)
        os.close(replies_out)
        self._requests = os.fdopen(requests_out, "wb")
        self._replies = os.fdopen(replies_in, "rb")
        self._replies.readline()  # the other process has closed its memory to this one

    def rows(self, table: str) -> list[list[str | None]]:
        """Fetch the columns of the tenant's rows of a table."""
        return self._call("rows", table)

    def foreign_keys(self, table: str, children: Sequence[str]) -> list[list[str | None]]:
        """Fetch the keys of other tenants' rows to which these tables may refer."""
        return self._call("foreign_keys", table, list(children))

    def values(self, table: str, column: str) -> list[str] | None:
        """List the person's short texts of a column; None if they are too many."""
        return self._call("values", table, column)

    def close(self) -> None:
        """End the other process, and so its transaction."""
        self._requests.close()
        self._replies.close()

    def _call(self, *request: Any) -> Any:
        try:
            self._requests.write(json.dumps(request).encode() + b"\n")
            self._requests.flush()
            reply = strict_json.loads(self._replies.readline())
        except (OSError, ValueError) as error:
            raise DataError("the process that reads the database has ended", advice="Ask again.") from error

        if "error" in reply:
            raise DataError(reply["error"], code=reply["code"])
        return reply["result"]


def _serve(view: View, environment: Mapping[str, str], requests: IO[bytes], replies: IO[bytes]) -> NoReturn:
    """Answer requests until the pipe closes. Whatever happens, never return into the worker's code."""
    try:
        hide_memory()

        nothing = os.open(os.devnull, os.O_RDWR)
        for stream_to_hub in (0, 1):
            os.dup2(nothing, stream_to_hub)

        os.environ.update(environment)
        snapshot = Snapshot(view)
        calls: dict[str, Any] = {
            "rows": snapshot.rows,
            "foreign_keys": snapshot.foreign_keys,
            "values": snapshot.values,
        }
        _send(replies, {"result": None})

        while line := requests.readline(_MAX_REQUEST_BYTES):
            name, *arguments = strict_json.loads(line)
            try:
                _send(replies, {"result": calls[name](*arguments)})
            except DataError as error:
                _send(replies, {"error": error.message, "code": error.code})
        snapshot.close()
    finally:
        os._exit(0)


def _send(replies: IO[bytes], reply: Mapping[str, Any]) -> None:
    replies.write(json.dumps(reply).encode() + b"\n")
    replies.flush()
