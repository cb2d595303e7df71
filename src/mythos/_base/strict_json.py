"""The one JSON reader: it limits size and depth, detects the encoding, and refuses duplicate keys.

Two parsers can disagree about which of two equal keys counts, so a document with both has no single meaning.
The offline verifier has its own reader of canonical JSON, because it must run without this package.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from typing import Any, Final, NoReturn, cast

from mythos.errors import FormatError

LIMIT: Final = 1 << 30
DEPTH: Final = 200
"""Far enough below Python's recursion limit that later steps can walk, print and write the document."""


class JsonError(FormatError, ValueError):
    """A document is not acceptable JSON. Callers with a better message catch it as a `ValueError`."""


def loads(
    data: str | bytes | bytearray,
    *,
    where: str = "the document",
    limit: int = LIMIT,
    duplicates: bool = False,
    finite: bool = False,
    parse_float: Callable[[str], Any] | None = None,
) -> Any:
    """Parse one JSON document.

    Args:
        data: the document. Bytes may be UTF-8, UTF-16 or UTF-32, with or without a byte order mark.
        where: how an error names the document.
        limit: the largest accepted length.
        duplicates: let the last of two equal keys count. This is for text that a model wrote, and for files
            that another library reads in that way.
        finite: refuse `NaN` and `Infinity`, which Python and some model servers write.
        parse_float: reads a number with a fraction or an exponent, such as `Decimal`.

    Raises:
        JsonError: the document is too large, too deep or not JSON. The message quotes none of its values.
    """
    if len(data) > limit:
        raise JsonError(
            f"{where} is too large", expected=f"at most {limit} bytes", found=f"{len(data)}", code="format"
        )

    decode = _decoder(duplicates, finite, parse_float)
    try:
        text = data if isinstance(data, str) else data.decode(json.detect_encoding(data))
        value = decode(text)
    except UnicodeDecodeError as error:
        raise JsonError(f"{where} is not UTF-8", found=f"byte {error.start}", code="format") from None
    except ValueError as error:
        raise JsonError(f"{where} is not JSON", found=str(error)[:160], code="format") from None
    except RecursionError:
        raise _too_deep(where) from None

    # Each level takes two brackets, so a short text need not be examined.
    if len(text) > 2 * DEPTH and _is_too_deep(value):
        raise _too_deep(where)
    return value


@cache
def _decoder(
    duplicates: bool, finite: bool, parse_float: Callable[[str], Any] | None
) -> Callable[[str], Any]:
    """Return the function that parses text with these options of `loads`."""
    return json.JSONDecoder(
        object_pairs_hook=None if duplicates else _without_duplicate_keys,
        parse_constant=_refuse_constant if finite else None,
        parse_float=parse_float,
    ).decode


def _without_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a JSON object, and raise `ValueError` if a key appears twice.

    Parsers disagree about which of the two counts, so two parties could read one document differently.
    """
    members = dict(pairs)
    if len(members) < len(pairs):
        seen: set[str] = set()
        for key, _ in pairs:
            if key in seen:
                raise ValueError(f"the key {key[:40]!r} appears twice")
            seen.add(key)
    return members


def _refuse_constant(constant: str) -> NoReturn:
    """Stop the parser at `NaN` or `Infinity`, which Python accepts and JSON does not."""
    raise ValueError(f"{constant} is not a number")


def _is_too_deep(value: Any) -> bool:
    """Tell whether lists and objects are nested more than `DEPTH` levels deep, without using recursion."""
    # Each round goes one level down. The value is wrapped in a list, so that the first round finds it.
    containers: list[Any] = [[value]]
    for _ in range(DEPTH + 1):
        containers = _containers_within(containers)
        if not containers:
            return False
    return True


def _containers_within(parents: list[Any]) -> list[Any]:
    """Return the lists and objects that lie directly in these lists and objects."""
    containers: list[Any] = []
    for parent in parents:
        children = cast("dict[str, Any]", parent).values() if type(parent) is dict else parent
        for child in children:
            if type(child) is dict or type(child) is list:
                containers.append(child)
    return containers


def _too_deep(where: str) -> JsonError:
    return JsonError(f"{where} is nested too deeply", expected=f"at most {DEPTH} levels", code="format")
