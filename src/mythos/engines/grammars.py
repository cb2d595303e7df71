"""Keep llama.cpp from ignoring a part of a JSON schema, or a whole grammar, without an error.

Its own converter drops what it cannot express, such as many patterns and the bounds of a number. Such a
schema goes to llguidance, which the library also has. But the library drops a llguidance grammar that does
not compile, so that is checked first.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final, cast

from llguidance import LLMatcher

_ANNOTATIONS: Final = frozenset(
    "$comment $id $schema default deprecated description discriminator examples format readOnly title".split()
)
_EXACT: Final = frozenset(
    """
    $defs $ref additionalProperties anyOf const definitions enum items maxItems maxLength minItems minLength
    oneOf properties required type
    """.split()
)
_OPTIONS: Final = {
    "coerce_one_of": True,
    "whitespace_flexible": False,  # or small models write line breaks until they run out of tokens
    "item_separator": ", ",
    "key_separator": ": ",
}
_SOURCE_LINES: Final = re.compile(
    r"^at \d+\(\d+\): (failed to compile JSON schema: )?|\n +\d+ \|.*", re.DOTALL
)


def converts_exactly(schema: Any) -> bool:
    """Whether llama.cpp's own converter enforces every keyword of a schema."""
    if not isinstance(schema, dict):
        return isinstance(schema, bool)
    node = cast("dict[str, Any]", schema)
    maps = [node.get(name, {}) for name in ("properties", "$defs", "definitions")]
    lists = [node.get(name, []) for name in ("anyOf", "oneOf", "required")]
    if node.keys() - _ANNOTATIONS - _EXACT:
        return False
    if not all(isinstance(one, dict) for one in maps) or not all(isinstance(one, list) for one in lists):
        return False
    properties, (any_of, one_of, required) = maps[0], lists
    if not all(isinstance(name, str) and name in properties for name in required):
        return False
    if properties and (any_of or one_of):  # it would follow the alternatives alone
        return False
    children = [node.get("items", True), node.get("additionalProperties", True), *any_of, *one_of]
    return all(map(converts_exactly, (*children, *(child for one in maps for child in one.values()))))


def schema_grammar(schema: dict[str, Any]) -> str:
    """The llguidance grammar of a schema. It does not compile if a keyword cannot be enforced."""
    return f"%llguidance {{}}\nstart: %json {json.dumps(_typed(schema) | {'x-guidance': _OPTIONS})}\n"


def _typed(schema: Any) -> Any:
    """State the type that `properties` or `items` imply, as llama.cpp does; else any string would do."""
    if isinstance(schema, list):
        return [_typed(one) for one in cast("list[Any]", schema)]
    if not isinstance(schema, dict):
        return schema
    node = dict(cast("dict[str, Any]", schema))
    for name in node.keys() & {"items", "prefixItems", "anyOf"}:
        node[name] = _typed(node[name])
    for name in node.keys() & {"properties", "$defs", "definitions"}:
        if isinstance(node[name], dict):
            node[name] = {key: _typed(child) for key, child in node[name].items()}
    implied = (
        "object" if "properties" in node else "array" if node.keys() & {"items", "prefixItems"} else None
    )
    return {"type": implied} | node if implied and not node.keys() & {"const", "enum"} else node


def compile_error(grammar: str) -> str:
    """Why a llguidance grammar does not compile; empty if it does."""
    failed, messages = LLMatcher.validate_grammar_with_warnings(grammar)
    return " ".join(_SOURCE_LINES.sub("", messages[0]).split()) if failed else ""
