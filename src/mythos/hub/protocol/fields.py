"""Reads the fields of a request: of the right type and within bounds, or a 400 that names the field.

No field is dropped silently. Each API's parser names the fields that it reads; `ParseContext.rest` refuses
the others, or lists them for the response header `x-mythos-left-out`.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, cast

import msgspec

from mythos.hub.protocol.errors import ApiError, Problem, invalid, unsupported

Json = dict[str, Any]

DEPTH: Final = 64
"""The maximum nesting of a value that is passed on unchanged: a schema, or the arguments of a call."""

MAX_VALUES: Final = 2_000_000
"""The most JSON values in a body. An empty list is 3 bytes on the wire and 64 in memory."""

_OBJECTS: Final = 400_000
"""The most JSON objects in a body. An object of 7 bytes on the wire takes 200 in memory."""

_MAX_EXACT_INTEGER: Final = 1 << 53
_MAX_LEFT_OUT: Final = 32  # field names in `x-mythos-left-out`, which must stay small
_INDEX: Final = re.compile(r"\[\d+\]")
_UNSAFE: Final = re.compile(r"[^A-Za-z0-9_.$-]")
_ESCAPED_COLON: Final = re.compile(rb"\\u003[aA]")
_EMPTY: Final[tuple[object, ...]] = (None, "", [], {})
_NONE: Final[Mapping[str, object]] = {}
_WRITE: Final = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False).encode


@dataclass(slots=True)
class ParseContext:
    """The limits under which one request is read, and what has been left out of it.

    Attributes:
        raw: the exact bytes that the client sent.
        messages: the most turns in a conversation, and the most parts in one turn.
        tools: the most functions that a request may offer.
        strict: false when parsing an old, answered request, which may hold fields that are refused today.
    """

    raw: bytes = b""
    messages: int = 10_000
    tools: int = 1024
    strict: bool = True
    left_out: set[str] = field(default_factory=set[str])

    def rest(
        self, document: Json, where: str, read: Collection[str], refused: Mapping[str, object] = _NONE
    ) -> None:
        """Account for the fields of an object that are not `read`.

        `refused` maps the fields that would change the answer to their neutral value, which is accepted.
        """
        for name in document:
            if name in read or (value := document[name]) in _EMPTY:
                continue
            path = f"{where}.{name}" if where else name
            if name not in refused:
                self.leave_out(path)
            elif value and value != refused[name] and self.strict:
                raise unsupported(path)
            elif refused[name] not in (None, value):  # a zero that is not the neutral value
                self.leave_out(path)

    def leave_out(self, path: str) -> None:
        """Note that a field does not reach the model."""
        if len(self.left_out) < _MAX_LEFT_OUT:
            self.left_out.add(_UNSAFE.sub("_", _INDEX.sub("", path[:200]))[:64])
        else:
            self.left_out.add("...")


def parse_json(raw: bytes) -> Json:
    """Parse a request's body. A duplicate key is refused, since a filter may have checked the other value."""
    try:
        value: Any = _parse_quickly(raw) or _READ(raw.decode())
    except RecursionError:
        raise invalid(None, f"The body is nested over {DEPTH} levels deep.", "invalid_json") from None
    except ValueError:
        raise invalid(None, "The body is not JSON in UTF-8.", "invalid_json") from None
    if not isinstance(value, dict):
        raise invalid(None, "The body is not a JSON object.", "invalid_json")
    return cast("Json", value)


def _parse_quickly(raw: bytes) -> Any:
    """Parse with msgspec, in a third of the time; None where that fails or would lose a field.

    msgspec keeps only the last of two fields with one name. Encoding the value again then gives fewer colons
    than the input had. An escaped colon in the input could hide that, so it also gives None.
    """
    if len(raw) > 2 * MAX_VALUES and _too_many_values(raw):
        message = f"The body holds over {MAX_VALUES} JSON values, or over {_OBJECTS} objects."
        raise ApiError(Problem(413, message, "body_too_large"))
    try:
        value = _DECODE(raw)
        same = _count(msgspec.json.encode(value), b":") == _count(raw, b":")
    except (ValueError, RecursionError):
        return None
    return value if same and not _ESCAPED_COLON.search(raw) else None


def _count(data: bytes, mark: bytes) -> int:
    return len(data) - len(data.replace(mark, b""))  # for a rare byte, four times as fast as `bytes.count`


def _too_many_values(raw: bytes) -> bool:
    """Estimate the values from commas and brackets. If there are too many, count again outside of strings."""

    def too_many(data: bytes) -> bool:
        objects = data.count(b"{")
        return objects > _OBJECTS or objects + data.count(b",") + data.count(b"[") > MAX_VALUES

    if not too_many(raw):
        return False
    bare = raw.replace(b"\\\\", b"").replace(b'\\"', b"")
    return bare.count(b'"') > MAX_VALUES or too_many(b"".join(bare.split(b'"')[::2]))


def read_float(written: str) -> float:
    """Parse a JSON number; one without a fraction, such as 1.0, becomes an int."""
    value = float(written)
    return int(value) if abs(value) < _MAX_EXACT_INTEGER and value.is_integer() else value


def _unique_members(pairs: list[tuple[str, Any]]) -> Json:
    members = dict(pairs)
    if len(members) < len(pairs):
        raise invalid(None, "The body is not JSON: a field appears twice.", "invalid_json")
    return members


_READ: Final = json.JSONDecoder(object_pairs_hook=_unique_members, parse_float=read_float).decode
_DECODE: Final = msgspec.json.Decoder(float_hook=read_float).decode


def number(document: Json, name: str, least: float, most: float) -> float | None:
    """Read a number between two bounds; None where the client gave none."""
    value = document.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < math.inf:
        raise _wrong_type(name, "a number")
    if not least <= value <= most:
        raise invalid(name, f"'{name}' must be from {least} to {most}.")
    return value


def integer(document: Json, name: str, least: int, most: int) -> int | None:
    """Read a whole number between two bounds; None where the client gave none."""
    value = document.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int):
        raise _wrong_type(name, "a whole number")
    if not least <= value <= most:
        raise invalid(name, f"'{name}' must be from {least} to {most}.")
    return value


def switch(document: Json, name: str) -> bool | None:
    """Read true or false; None where the client gave neither."""
    value = document.get(name)
    if value is not None and not isinstance(value, bool):
        raise _wrong_type(name, "true or false")
    return value


def boolean(document: Json, name: str) -> bool:
    """Read true or false; false where the client gave neither."""
    return bool(switch(document, name))


def text(value: Any, param: str) -> str:
    """Read a string that can be encoded as UTF-8."""
    if not isinstance(value, str):
        raise _wrong_type(param, "text")
    if not value.isascii():
        try:
            value.encode()
        except UnicodeEncodeError:
            raise invalid(param, f"'{param}' holds half of a surrogate pair.") from None
    return value


def one_of(value: Any, param: str, known: Collection[str]) -> str:
    """Read a string that must be one of `known`."""
    if not isinstance(value, str) or value not in known:
        raise invalid(param, f"'{param}' must be one of {', '.join(known)}.")
    return value


def object_of(value: Any, param: str) -> Json:
    """Read a JSON object."""
    if not isinstance(value, dict):
        raise _wrong_type(param, "an object")
    return cast("Json", value)


def options(document: Json, name: str, where: str = "") -> Json:
    """Read an object that may be absent."""
    value = document.get(name)
    return {} if value is None else object_of(value, where or name)


def list_of(value: Any, param: str, most: int, least: int = 1) -> list[Any]:
    """Read a list that is not too long."""
    if not isinstance(value, list):
        raise _wrong_type(param, "a list")
    listed = cast("list[Any]", value)
    if not least <= len(listed) <= most:
        raise invalid(param, f"'{param}' must hold {least} to {most} items.")
    return listed


def serialised(value: Any, param: str, depth: int = DEPTH) -> str:
    """Serialise a value that is passed on unchanged, which proves that later steps can serialise it too."""
    try:
        data = _WRITE(value)
    except ValueError:
        raise invalid(param, f"'{param}' holds a number that JSON does not have.") from None
    except RecursionError:
        data = None
    if data is None or (data.count("{") + data.count("[") >= depth and _deeper(value, depth)):
        raise invalid(param, f"'{param}' is nested over {depth} levels deep.")
    return text(data, param)


def schema(value: Any, param: str) -> Json:
    """Read a JSON schema."""
    document = object_of(value, param)
    try:
        data = msgspec.json.encode(document)  # writes null for a number that JSON does not have
    except (ValueError, RecursionError):
        data = b"null"
    if b"null" in data or _count(data, b"{") + _count(data, b"[") >= DEPTH:
        serialised(document, param)
    return document


def kind_of(document: Json) -> str:
    """Return the `type` of an object in a form that is safe to quote."""
    kind = document.get("type")
    return _UNSAFE.sub("_", kind[:64]) if isinstance(kind, str) else "?"


def _deeper(value: Any, depth: int) -> bool:
    level: list[Any] = [value]
    for _ in range(depth):
        level = [child for parent in level for child in _children(parent)]
    return bool(level)


def _children(value: Any) -> Collection[Any]:
    if isinstance(value, dict):
        return cast("Json", value).values()
    return cast("list[Any]", value) if isinstance(value, list) else ()


def _wrong_type(param: str, what: str) -> ApiError:
    return invalid(param, f"'{param}' must be {what}.", "invalid_type")
