"""How the hub says no: a `Problem` is what the client is told, and an `ApiError` carries one to the top."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Problem:
    """A refusal of a call, as HTTP and OpenAI say it.

    Attributes:
        status: the HTTP status.
        message: one sentence for people.
        code: for programs.
        kind: OpenAI's `type`.
        param: the field at fault.
        more: further members of the error object (`cite`, `needs`).
        retry: seconds after which to try again.
    """

    status: int
    message: str
    code: str
    kind: str = "invalid_request_error"
    param: str | None = None
    more: tuple[tuple[str, Any], ...] = ()
    retry: int | None = None

    def to_dict(self) -> dict[str, Any]:
        """Return the OpenAI error object."""
        error = {"message": self.message, "type": self.kind, "param": self.param, "code": self.code}
        return {"error": error | dict(self.more)}


class ApiError(Exception):
    """The request gets no answer, or no more of it."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.code)
        self.problem = problem


def invalid(param: str | None, message: str, code: str = "invalid_value") -> ApiError:
    """Make the 400 for a field that is wrong."""
    return ApiError(Problem(400, message, code, param=param))


def unsupported(param: str, why: str = "") -> ApiError:
    """Make the 400 for a field that is right, but cannot be honoured here."""
    message = f"This hub does not support '{param}'{': ' if why else ''}{why}."
    return invalid(param, message, "unsupported_parameter")
