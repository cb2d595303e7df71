"""How fields of a request are read: of the right type and within bounds, or a 400 that names the field."""

from __future__ import annotations

import json
import math
from dataclasses import dataclass
from typing import Any, Final, cast

_SCHEMA_BYTES: Final = 64 << 10
_SCHEMA_DEPTH: Final = 24
_EXACT: Final = 1 << 53

Json = dict[str, Any]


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

    def to_dict(self) -> Json:
        """The OpenAI error object."""
        error = {"message": self.message, "type": self.kind, "param": self.param, "code": self.code}
        return {"error": error | dict(self.more)}


class WrongError(Exception):
    """A field is wrong; carries what to answer."""

    def __init__(self, param: str, message: str, code: str = "invalid_type") -> None:
        super().__init__(message)
        self.problem = Problem(400, message, code, param=param)


def read_json(raw: bytes) -> Json | Problem:
    """A request body as a JSON object, or what is wrong with it.

    A field that stands twice is refused: a filter before this hub may have read the other one.
    """
    try:
        value: Any = json.loads(raw.decode(), object_pairs_hook=_once, parse_float=_float)
    except WrongError:
        return Problem(400, "The body is not JSON: a field appears twice.", "invalid_json")
    except (ValueError, RecursionError):
        return Problem(400, "The body is not JSON in UTF-8.", "invalid_json")
    if not isinstance(value, dict):
        return Problem(400, "The body is not a JSON object.", "invalid_json")
    return cast("Json", value)


def _float(written: str) -> float:
    """A number; 1.0 is whole in JSON."""
    value = float(written)
    return int(value) if abs(value) < _EXACT and value.is_integer() else value


def _once(pairs: list[tuple[str, Any]]) -> Json:
    members = dict(pairs)
    if len(members) < len(pairs):
        raise WrongError("", "a field stands twice")
    return members


def number(document: Json, name: str, least: float, most: float) -> float | None:
    """A number between two bounds, or None where the client gave none."""
    value = document.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < math.inf:
        raise WrongError(name, f"'{name}' must be a number.")
    if not least <= value <= most:
        raise WrongError(name, f"'{name}' must be from {least} to {most}.", "invalid_value")
    return value


def integer(document: Json, name: str, least: int, most: int) -> int | None:
    """A whole number between two bounds, or None where the client gave none."""
    value = document.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int):
        raise WrongError(name, f"'{name}' must be a whole number.")
    if not least <= value <= most:
        raise WrongError(name, f"'{name}' must be from {least} to {most}.", "invalid_value")
    return value


def boolean(document: Json, name: str) -> bool:
    """True or false; false where the client gave none."""
    value = document.get(name)
    if value is not None and not isinstance(value, bool):
        raise WrongError(name, f"'{name}' must be true or false.")
    return bool(value)


def text(value: Any, param: str) -> str:
    """A text that UTF-8 can write."""
    if not isinstance(value, str):
        raise WrongError(param, f"'{param}' must be text.")
    try:
        value.encode()
    except UnicodeEncodeError:
        raise WrongError(param, f"'{param}' holds half of a surrogate pair.", "invalid_value") from None
    return value


def object_of(value: Any, param: str) -> Json:
    """A JSON object."""
    if not isinstance(value, dict):
        raise WrongError(param, f"'{param}' must be an object.")
    return cast("Json", value)


def list_of(value: Any, param: str, most: int) -> list[Any]:
    """A list that is not empty and not too long."""
    if not isinstance(value, list):
        raise WrongError(param, f"'{param}' must be a list.")
    listed = cast("list[Any]", value)
    if not 0 < len(listed) <= most:
        raise WrongError(param, f"'{param}' must hold 1 to {most} items.", "invalid_value")
    return listed


def schema(value: Any, param: str) -> Json:
    """A JSON schema. It becomes a grammar, and the engine's work grows much faster than its size."""
    document = object_of(value, param)
    level: list[Any] = [document]
    for _ in range(_SCHEMA_DEPTH):
        level = [child for one in level for child in _children(one)]
    if level or len(json.dumps(document)) > _SCHEMA_BYTES:
        limits = f"{_SCHEMA_BYTES} bytes and {_SCHEMA_DEPTH} levels"
        raise WrongError(param, f"The schema of '{param}' is over {limits}.", "invalid_value")
    return document


def _children(value: Any) -> list[Any]:
    if isinstance(value, dict):
        return list(cast("Json", value).values())
    return cast("list[Any]", value) if isinstance(value, list) else []
