"""The hub's process log as JSON lines: its warnings, and one line for each request, without any content."""

from __future__ import annotations

import contextlib
import json
import logging
from collections.abc import Generator
from typing import Any, Final, TextIO

from mythos.hub.monitoring.observation import Exchange, Observer
from mythos.units import Instant

_LOG: Final = logging.getLogger("mythos.hub.requests")
_PROBES: Final = frozenset({"/healthz", "/readyz", "/metrics"})


@contextlib.contextmanager
def json_logging(stream: TextIO) -> Generator[Observer]:
    """Write this process's log records to `stream` as JSON. Yields the observer that logs requests."""
    handler = logging.StreamHandler(stream)
    handler.setFormatter(_Formatter())
    root = logging.getLogger()
    hub = logging.getLogger("mythos.hub")
    level = hub.level
    root.addHandler(handler)
    hub.setLevel(logging.INFO)
    try:
        yield _log_request
    finally:
        hub.setLevel(level)
        root.removeHandler(handler)


class _Formatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        line: dict[str, Any] = {
            "time": str(Instant(int(record.created * 1_000_000))),
            "level": record.levelname.lower(),
            "logger": record.name,
            # After its first line, asyncio prints the objects involved, which can hold a prompt.
            "message": record.getMessage().partition("\n")[0] if record.exc_info else record.getMessage(),
            **getattr(record, "fields", {}),
        }
        if record.exc_info and record.exc_info[0]:
            line["error"] = record.exc_info[0].__name__  # its text can quote a prompt too
        return json.dumps(line)


def _log_request(exchange: Exchange) -> None:
    if exchange.route in _PROBES and exchange.status == 200:
        return
    fields: dict[str, Any] = {
        "method": exchange.method,
        "route": exchange.route,
        "status": exchange.status,
        "duration_ms": _milliseconds(exchange.duration),
        "key_id": exchange.key,
    }
    if (answer := exchange.answer) is not None:
        fields |= {
            "id": answer.id,
            "model": answer.model,
            "outcome": answer.outcome,
            "queue_ms": _milliseconds(answer.queue),
            "first_token_ms": _milliseconds(answer.first_token),
            "input_tokens": answer.usage.prompt if answer.usage else None,
            "output_tokens": answer.usage.completion if answer.usage else None,
        }
    _LOG.info("request", extra={"fields": fields})


def _milliseconds(seconds: float | None) -> float | None:
    return None if seconds is None else round(seconds * 1000, 1)
