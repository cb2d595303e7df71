"""The sandboxed database process: `python -m mythos.synthesis.sql.worker CAPTURE MEGABYTES`.

It reads one JSON request per line and writes one JSON response per line. `mythos.synthesis.sql.sandbox`
starts it and checks every query first. The sandbox is a second defence in case the allow-list has a gap.
"""

from __future__ import annotations

import json
import math
import os
import resource
import signal
import sys
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Any, Final

import duckdb

from mythos._base import strict_json
from mythos.engines.confine import confine_after_library, confine_before_library

MAX_ANSWER: Final = 8 << 20
_SPARE_MB: Final = 2_048
"""Address space beyond the database's own limit: libraries, stacks, the interpreter."""


def main() -> None:
    """Open the database, sandbox this process, and answer queries until standard input closes."""
    path = sys.argv[1]
    megabytes = int(sys.argv[2])
    try:
        database = _opened(path, megabytes)
    except (duckdb.Error, OSError) as error:
        _reply({"error": str(error)})
        return
    _reply({"ready": True})
    for line in sys.stdin:
        request = strict_json.loads(line)
        signal.alarm(math.ceil(request["seconds"]) + 1)  # for a parent that may not kill: see `child.end`
        try:
            response = _answer(database, request["sql"], request["limit"])
        except duckdb.OutOfRangeException as error:
            response = {"error": str(error).splitlines()[0], "code": "overflow"}
        except (duckdb.OutOfMemoryException, MemoryError):
            response = {"error": "out of memory", "code": "too_much"}
        except duckdb.Error as error:
            response = {"error": str(error).splitlines()[0], "code": "query"}
        except TypeError as error:
            response = {"error": str(error), "code": "query"}
        signal.alarm(0)
        _reply(response)


def _opened(path: str, megabytes: int) -> duckdb.DuckDBPyConnection:
    size = Path(path).stat().st_size
    limit = (megabytes + _SPARE_MB << 20) + size
    resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))
    config: dict[str, str | bool | int | float | list[str]] = {
        "memory_limit": f"{megabytes}MB", "threads": len(os.sched_getaffinity(0)), "temp_directory": "",
        "autoinstall_known_extensions": "false", "autoload_known_extensions": "false",
    }  # fmt: skip
    database = duckdb.connect(path, read_only=True, config=config)
    database.execute("SET TimeZone='UTC'; SET enable_external_access=false; SET lock_configuration=true")
    database.execute(
        "SELECT count(*) FROM duckdb_tables()"
    ).fetchall()  # load what is lazily loaded, while files can be opened
    confine_before_library()
    confine_after_library()
    return database


def _answer(database: duckdb.DuckDBPyConnection, sql: str, limit: int) -> dict[str, Any]:
    cursor = database.execute(sql)
    columns = [str(column[0]) for column in cursor.description or ()]
    rows = [[_cell(value) for value in row] for row in cursor.fetchmany(limit + 1)]
    response = {"columns": columns, "rows": rows[:limit], "complete": len(rows) <= limit}
    if sum(len(cell[1]) for row in rows for cell in row if cell is not None) > MAX_ANSWER:
        return {"error": f"the answer is over {MAX_ANSWER} bytes", "code": "too_much"}
    return response


def _cell(value: Any) -> list[str] | None:
    match value:
        case None:
            return None
        case bool():
            return ["text", str(value).lower()]
        case int():
            return ["int", str(value)]
        case Decimal() if value.is_finite():
            return ["int" if value == value.to_integral_value() else "decimal", format(_whole(value), "f")]
        case float():
            return _cell(Decimal(repr(value))) if math.isfinite(value) else None  # divided by zero
        case datetime():
            return ["timestamp", value.isoformat()]
        case date():
            return ["date", value.isoformat()]
        case timedelta():
            return ["text", "-" * (value.days < 0) + str(abs(value)).removesuffix(", 0:00:00")]
        case str() | time():
            return ["text", str(value)]
        case _:
            raise TypeError(f"a value of type {type(value).__name__} is not a cell")


def _whole(value: Decimal) -> Decimal:
    return value.quantize(Decimal(1)) if value == value.to_integral_value() else value


def _reply(document: dict[str, Any]) -> None:
    sys.stdout.write(json.dumps(document, ensure_ascii=True) + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    main()
