"""Turns an error into the JSON response from which a client raises the same error."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping

from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from mythos.errors import InputError, MythosError
from mythos.evidence.client import refusal

Statuses = Mapping[type[MythosError], int]
"""HTTP status by error class. The first class that matches counts, so subclasses come first."""


def error_handler(statuses: Statuses) -> Callable[[Request, Exception], Awaitable[Response]]:
    """Return an exception handler for Starlette; an error without a status gets 500."""

    async def handle(_request: Request, error: Exception) -> Response:
        if not isinstance(error, MythosError):
            # Its message could quote the request, so only its type is sent.
            error = InputError("malformed request", found=type(error).__name__)

        # Protocol 8: every error is a JSON object of six strings.
        return JSONResponse(refusal(error), _status_of(error, statuses))

    return handle


def _status_of(error: MythosError, statuses: Statuses) -> int:
    """Return the status of the first class that an error belongs to, or else 500."""
    for error_class, status in statuses.items():
        if isinstance(error, error_class):
            return status

    return 500
