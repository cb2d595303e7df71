"""Refuse schemas that would take long to become a grammar, since other tenants wait meanwhile."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, cast

from mythos.engines.grammars import NAMED_SUBSCHEMAS, trials_of
from mythos.hub.protocol.errors import invalid
from mythos.hub.protocol.fields import Json, serialised

# The engine's work grows much faster than a schema's size.
_SCHEMA_BYTES: Final = 64 << 10
_SCHEMA_DEPTH: Final = 24

_TRIAL_BYTES: Final = 64 << 10
"""For the different patterns and bounds of a request, each of which is compiled by itself."""

_CASELESS_CLASSES: Final = 128
"""To ignore case in one character class, the compiler may visit every character of Unicode."""

_INLINE_FLAGS: Final = re.compile(r"\(\?[A-Za-z-]*[ix]")  # After `x`, white space could hide an `i`.
_REST_OF_ASCII_CLASS: Final = r"\^?(?:[A-Za-z0-9_.+%@:/,-]|\\[-.])+\]"  # Such a class costs nothing.
_CLASS_OR_SET_OPERATION: Final = re.compile(rf"\[(?!{_REST_OF_ASCII_CLASS})|\\[pP]|&&|--|~~")


def check_size(schema: Json | None, param: str) -> None:
    """Raise `ApiError` if one schema is too long or too deep."""
    if schema is not None and len(serialised(schema, param, _SCHEMA_DEPTH).encode()) > _SCHEMA_BYTES:
        raise invalid(param, f"The schema of '{param}' is over {_SCHEMA_BYTES} bytes.")


def check_patterns_and_bounds(schemas: Json | list[Json] | None, param: str) -> None:
    """Raise `ApiError` if those of all these schemas together are too much work. Nothing is compiled."""
    trials: set[str] = set()
    trial_bytes = 0
    caseless_classes = 0

    for node, keywords in objects_in(schemas):
        new_trials = {*trials_of(keywords), *_property_patterns(keywords)} - trials
        trials |= new_trials
        trial_bytes += sum(map(len, new_trials))
        if trial_bytes > _TRIAL_BYTES:
            raise invalid(param, f"The patterns and bounds of '{param}' are over {_TRIAL_BYTES} bytes.")

        caseless_classes += _count_caseless_classes(node)
        if caseless_classes > _CASELESS_CLASSES:
            message = (
                f"The patterns of '{param}' with the flag (?i) or (?x) have over {_CASELESS_CLASSES} "
                "character classes beyond ASCII. Write them without the flag, as in [a-zA-Z]."
            )
            raise invalid(param, message)


def objects_in(document: Any) -> Iterator[tuple[Json, Json]]:
    """Yield every object of a JSON document, because a `$ref` can make a schema of any, with its keywords.

    In an object that lists schemas by name, as `properties` does, those schemas are not keywords.
    """
    waiting: list[tuple[Any, bool]] = [(document, False)]
    while waiting:
        value, lists_names = waiting.pop()
        if isinstance(value, list):
            waiting += [(item, False) for item in cast("list[Any]", value)]
        elif isinstance(value, dict):
            node = cast("Json", value)
            yield node, _without_schemas(node) if lists_names else node
            waiting += [(child, not lists_names and key in NAMED_SUBSCHEMAS) for key, child in node.items()]


def _without_schemas(node: Json) -> Json:
    return {name: value for name, value in node.items() if not isinstance(value, dict | bool)}


def _property_patterns(node: Json) -> list[str]:
    by_pattern = node.get("patternProperties")
    return list(cast("Json", by_pattern)) if isinstance(by_pattern, dict) else []


def _count_caseless_classes(node: Json) -> int:
    patterns = _property_patterns(node)
    if isinstance(node.get("pattern"), str):
        patterns.append(node["pattern"])

    caseless = filter(_INLINE_FLAGS.search, patterns)
    return sum(len(_CLASS_OR_SET_OPERATION.findall(pattern)) for pattern in caseless)
