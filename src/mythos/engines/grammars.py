"""Make the llguidance grammar that holds an answer to its schema, and find what no grammar can enforce."""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Mapping
from typing import Any, Final, cast

from llguidance import LLMatcher

from mythos.errors import InputError

_ANNOTATIONS: Final = frozenset(
    "$comment $id $schema default deprecated description discriminator examples format readOnly title".split()
)
_PLAIN_KEYWORDS: Final = frozenset(
    """
    $defs $ref additionalProperties anyOf const definitions enum items maxItems maxLength minItems minLength
    oneOf properties required type
    """.split()
)
OPTIONS: Final = {
    "coerce_one_of": True,
    "whitespace_flexible": False,  # with free white space, small models write line breaks up to the limit
    "item_separator": ", ",
    "key_separator": ": ",
}
_DOUBTFUL_KEYWORDS: Final = (
    ("string", {"pattern"}),
    ("string", {"minLength", "maxLength"}),
    ("array", {"minItems", "maxItems"}),
    ("number", {"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}),
)
"""Keywords that llguidance knows but can fail on, in groups that are tried together on a type."""
_SUBSCHEMAS: Final = ("items", "prefixItems", "anyOf", "oneOf", "allOf", "additionalProperties")
NAMED_SUBSCHEMAS: Final = ("properties", "patternProperties", "$defs", "definitions")
_SOURCE_LINES: Final = re.compile(
    r"^at \d+\(\d+\): (failed to compile JSON schema: )?|\n +\d+ \|.*", re.DOTALL
)


def is_constrained(body: Mapping[str, Any]) -> bool:
    """Tell whether a request's answer must follow a grammar."""
    return "grammar" in body or "json_schema" in body or bool(body.get("json_object"))


def answer_grammar(body: Mapping[str, Any]) -> str | None:
    """Return the grammar of a request's tools or response format; None for free text."""
    if not is_constrained(body):
        return None

    schema = body.get("json_schema", {"type": "object"})
    grammar = body.get("grammar") or schema_grammar(schema)

    # By default llguidance forces one way to split fixed text into tokens. That way depends on its version,
    # so an auditor might not be able to repeat it.
    return f'{grammar}\n%llguidance {{"no_forcing": true}}\n'


def unenforceable(body: Mapping[str, Any], cause: str) -> InputError:
    """Make the error for a request whose grammar llguidance rejects."""
    what = "the schemas of 'tools'" if "grammar" in body else "this schema"
    short_cause = _without_source(cause)[:400]
    return InputError(f"No answer can be held to {what}: {short_cause}")


def enforceable(schema: dict[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Return a tool's schema without the patterns and bounds that no grammar has, and their keywords.

    One such keyword, like a pattern with a word boundary or int64's bounds, would break the whole grammar.
    """
    left_out: set[str] = set()
    cleaned = _without_unenforceable(schema, left_out)
    return cleaned, sorted(left_out)


def _without_unenforceable(schema: Any, left_out: set[str]) -> Any:
    """Copy a schema or a list of them without the keywords that do not compile; add those to `left_out`."""
    if isinstance(schema, list):
        return [_without_unenforceable(item, left_out) for item in cast("list[Any]", schema)]
    if not isinstance(schema, dict):
        return schema

    node = dict(cast("dict[str, Any]", schema))
    for keyword in _unenforceable_keywords(node):
        left_out.add(keyword)
        del node[keyword]

    for keyword in node.keys() & _SUBSCHEMAS:
        node[keyword] = _without_unenforceable(node[keyword], left_out)

    for keyword in node.keys() & NAMED_SUBSCHEMAS:
        if isinstance(node[keyword], dict):
            children = node[keyword].items()
            node[keyword] = {name: _without_unenforceable(child, left_out) for name, child in children}
    return node


def _unenforceable_keywords(node: dict[str, Any]) -> list[str]:
    """Try each group of doubtful keywords in one schema, and list those of the groups that fail."""
    failed: list[str] = []
    for trial, keywords in trials_of(node).items():
        if not _compiles(trial):
            failed += keywords
    return failed


def trials_of(node: dict[str, Any]) -> dict[str, list[str]]:
    """Return the small schemas, as JSON, that try one schema's doubtful keywords, each with its keywords."""
    trials: dict[str, list[str]] = {}
    for type_name, keywords in _DOUBTFUL_KEYWORDS:
        if keywords.isdisjoint(node):
            continue

        constraints = {keyword: node[keyword] for keyword in sorted(keywords & node.keys())}

        # Bounds are tried on the schema's own kind of number, since an integer may fail where a number does
        # not.
        is_integer = type_name == "number" and node.get("type") == "integer"
        trial = {"type": "integer" if is_integer else type_name, **constraints}
        trials[json.dumps(trial)] = list(constraints)
    return trials


@functools.lru_cache(maxsize=1024)  # an agent sends the same tools with every request
def _compiles(schema: str) -> bool:
    """Tell whether a JSON schema can be enforced as a grammar."""
    return not compile_error(f"start: %json {schema}")


def _is_plain(schema: Any) -> bool:
    """Tell whether each object of a schema is described in one place, by the usual keywords alone.

    Only then can `schema_grammar` forbid undescribed properties without contradicting another part of the
    schema, such as a `required` name or an alternative that adds properties.
    """
    if not isinstance(schema, dict):
        return isinstance(schema, bool)

    node = cast("dict[str, Any]", schema)
    if node.keys() - _ANNOTATIONS - _PLAIN_KEYWORDS:
        return False
    if not all(isinstance(node.get(name, {}), dict) for name in ("properties", "$defs", "definitions")):
        return False
    if not all(isinstance(node.get(name, []), list) for name in ("anyOf", "oneOf", "required")):
        return False

    properties = node.get("properties", {})
    if not all(isinstance(name, str) and name in properties for name in node.get("required", [])):
        return False

    alternatives = [*node.get("anyOf", []), *node.get("oneOf", [])]
    if properties and alternatives:
        return False

    # An absent subschema counts as `true`, the schema that allows everything.
    children = [node.get("items", True), node.get("additionalProperties", True), *alternatives]
    for name in ("properties", "$defs", "definitions"):
        children += node.get(name, {}).values()
    return all(map(_is_plain, children))


def schema_grammar(schema: dict[str, Any]) -> str:
    """Return the llguidance grammar of a schema. It does not compile if a keyword cannot be enforced."""
    is_plain = _is_plain(schema)
    options = OPTIONS | {"lenient": is_plain}  # in a plain schema, this ignores only an unknown `format`

    guided_schema = _typed(schema, close=is_plain) | {"x-guidance": options}
    return f"%llguidance {{}}\nstart: %json {json.dumps(guided_schema)}\n"


def _typed(schema: Any, close: bool) -> Any:
    """State the type that `properties` or `items` imply; else any string would do.

    With `close`, objects get no properties beyond those described, which small models would invent.
    """
    if isinstance(schema, list):
        return [_typed(item, close) for item in cast("list[Any]", schema)]
    if not isinstance(schema, dict):
        return schema

    node = dict(cast("dict[str, Any]", schema))
    for keyword in node.keys() & {"items", "prefixItems", "anyOf", "oneOf", "additionalProperties"}:
        node[keyword] = _typed(node[keyword], close)
    for keyword in node.keys() & {"properties", "$defs", "definitions"}:
        if isinstance(node[keyword], dict):
            node[keyword] = {name: _typed(child, close) for name, child in node[keyword].items()}

    # The target of a `$ref` may describe further properties.
    if close and node.get("properties") and "$ref" not in node:
        node.setdefault("additionalProperties", False)

    if "const" in node or "enum" in node:  # its values are listed, so it needs no type
        return node

    # A type that the schema states itself overrides the implied one.
    if "properties" in node:
        return {"type": "object"} | node
    if "items" in node or "prefixItems" in node:
        return {"type": "array"} | node
    return node


def compile_error(grammar: str) -> str:
    """Say why a llguidance grammar does not compile. The result is empty if it does."""
    failed, messages = LLMatcher.validate_grammar_with_warnings(grammar)
    return _without_source(messages[0]) if failed else ""


def _without_source(message: str) -> str:
    """Put llguidance's message on one line, without the lines of the grammar that it quotes."""
    words = _SOURCE_LINES.sub("", message).split()
    return " ".join(words)
