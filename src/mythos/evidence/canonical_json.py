"""Write and read canonical JSON, in which every value has exactly one spelling.

Section 2 of docs/reference/protocol.md specifies it: sorted keys, no spaces, UTF-8, whole numbers below 2**53
and no floats. Numbers that can grow larger are decimal strings (`10**26 >= 1e26` is `False` in Python).
"""

from __future__ import annotations

import json
from typing import Any, Final, NoReturn, cast

from mythos.evidence.note import decode64
from mythos.proof_errors import InputError, MalformedError

UPGRADE_ADVICE: Final = "A newer release of Mythos may have written it. Upgrade Mythos here and try again."

MAX_ENTRY: Final = 65_535
"""The size limit of a log entry, in bytes: tlog-tiles writes an entry's length in 16 bits."""

MAX_INTEGER: Final = (1 << 53) - 1
"""Up to here every integer is exact in a reader that holds JSON numbers as doubles."""

MAX_DEPTH: Final = 32

_MAX_INTEGER_CHARACTERS: Final = len(str(-MAX_INTEGER))
_EXCERPT_RADIUS: Final = 12  # the bytes that an error quotes on each side of a difference
_CANONICAL_ENCODER: Final = json.JSONEncoder(sort_keys=True, ensure_ascii=False, separators=(",", ":"))

Json = dict[str, Any]


def canonical(value: Any) -> bytes:
    """The canonical JSON of `value`: sorted keys, no spaces, UTF-8.

    Raises:
        InputError: a float, an integer beyond 2**53, a key that is not text, or nesting over 32 levels.
    """
    _check_encodable(value, depth=0)

    try:
        return _encode(value)
    except UnicodeEncodeError as error:
        raise InputError("the text contains a lone surrogate") from error


def parse_canonical(data: bytes, limit: int = MAX_ENTRY) -> Any:
    """Parse canonical JSON: `canonical(parse_canonical(data)) == data`, up to `MAX_DEPTH` levels.

    Other spellings are refused so that signed bytes mean the same to every reader. Parsers disagree, for
    example, on which of two equal keys counts.

    Raises:
        MalformedError: not JSON, over `limit` bytes, a float, or any byte that differs after re-encoding
            (spaces, unsorted or duplicate keys, escapes that are not needed).
    """
    if len(data) > limit:
        raise MalformedError("the JSON is too large", expected=f"at most {limit} bytes", found=f"{len(data)}")

    try:
        value: Any = json.loads(
            data.decode(), parse_float=_refuse_number, parse_constant=_refuse_number, parse_int=_parse_integer
        )
        encoded_again = _encode(value)
    except UnicodeError as error:
        raise MalformedError("the JSON is not UTF-8") from error
    except (ValueError, RecursionError) as error:
        raise MalformedError("not JSON", found=str(error)[:120]) from error

    # Protocol 2: a reader encodes what it parsed again, and refuses the input if any byte differs.
    if encoded_again != data:
        raise MalformedError("the JSON is not canonical", found=_describe_difference(encoded_again, data))
    return value


def _encode(value: Any) -> bytes:
    """Return the canonical spelling of a value, without checking that the value is allowed."""
    return _CANONICAL_ENCODER.encode(value).encode()


def _check_encodable(value: Any, depth: int) -> None:
    """Raise `InputError` if a value, which is nested `depth` levels deep, has no canonical JSON."""
    if depth > MAX_DEPTH:
        raise InputError("nested too deeply", expected=f"at most {MAX_DEPTH} levels")
    if value is None or isinstance(value, str | bool):
        return

    if isinstance(value, int):
        if abs(value) > MAX_INTEGER:
            raise InputError(
                "an integer beyond 2**53", found=str(value), advice="Write it as a decimal string."
            )
    elif isinstance(value, dict):
        for key, child in cast("dict[Any, Any]", value).items():
            if not isinstance(key, str):
                raise InputError("a key that is not text", found=repr(key))
            _check_encodable(child, depth + 1)
    elif isinstance(value, list | tuple):
        for child in cast("list[Any]", value):
            _check_encodable(child, depth + 1)
    else:
        raise InputError(
            f"{type(value).__name__} has no canonical JSON",
            expected="text, whole numbers, lists, objects",
            found=repr(value)[:80],
            advice="Write other numbers as decimal strings.",
        )


def _refuse_number(text: str) -> NoReturn:
    """Stop the JSON parser at a fraction, an exponent, `NaN` or `Infinity`."""
    raise ValueError(f"the number {text} is not a whole number")


def _parse_integer(text: str) -> int:
    """Convert an integer for the JSON parser. The length is checked first, since long ones convert slowly."""
    if len(text) <= _MAX_INTEGER_CHARACTERS:
        value = int(text)
        if abs(value) <= MAX_INTEGER:
            return value
    raise ValueError(f"the number {text[:20]} is beyond 2**53")


def _describe_difference(expected: bytes, actual: bytes) -> str:
    """Say where JSON first differs from its canonical form, and quote the bytes around that place."""
    offset = len(expected)  # if no byte differs, `actual` goes on after the canonical form
    for position, (expected_byte, actual_byte) in enumerate(zip(expected, actual, strict=False)):
        if expected_byte != actual_byte:
            offset = position
            break

    excerpt_start = max(0, offset - _EXCERPT_RADIUS)
    excerpt = actual[excerpt_start : offset + _EXCERPT_RADIUS].decode(errors="replace")
    return f"byte {offset}, near {excerpt!r} (duplicate or unsorted keys, spaces, or a needless escape)"


# --- Reading parsed JSON. In each function, `what` names the value in the error message.


def fields(value: Any, *names: str, what: str) -> Json:
    """Return `value`, which must be an object with exactly these keys.

    Raises:
        MalformedError: another type, a missing or an unknown key.
    """
    document = mapping(value, what=what)
    if document.keys() != set(names):
        raise MalformedError(
            f"{what} has other fields",
            expected=", ".join(sorted(names)),
            found=", ".join(sorted(document)),
            advice=UPGRADE_ADVICE if document.keys() - set(names) else "",
        )
    return document


def text(value: Any, *, what: str) -> str:
    """Return `value` if it is text, and otherwise raise `MalformedError`."""
    if not isinstance(value, str):
        raise MalformedError(f"{what} is not text", found=type(value).__name__)
    return value


def integer(value: Any, *, what: str) -> int:
    """Return `value` if it is a whole number from 0, and otherwise raise `MalformedError`."""
    # In Python a boolean is an `int` too.
    if not isinstance(value, int) or isinstance(value, bool) or value < 0:
        raise MalformedError(f"{what} is not a whole number from 0", found=repr(value)[:40])
    return value


def mapping(value: Any, *, what: str) -> Json:
    """Return `value` if it is an object with any keys, and otherwise raise `MalformedError`."""
    if not isinstance(value, dict):
        raise MalformedError(f"{what} is not an object", found=type(value).__name__)
    return cast("Json", value)


def items(value: Any, *, what: str) -> list[Any]:
    """Return `value` if it is a list, and otherwise raise `MalformedError`."""
    if not isinstance(value, list):
        raise MalformedError(f"{what} is not a list", found=type(value).__name__)
    return cast("list[Any]", value)


def binary(value: Any, *, what: str) -> bytes:
    """Decode `value` if it is canonical base64, and otherwise raise `MalformedError`."""
    return decode64(text(value, what=what), what=what)
