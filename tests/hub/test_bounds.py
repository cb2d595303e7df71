"""The bounds in /openapi.json are those that the hub applies: each value is tried at, and just beyond, its bounds."""

import json

import pytest
from tests.hub.relayed import relayed

from mythos.hub import Limits
from mythos.hub.http.openapi import openapi_document
from mythos.hub.protocol.dialects import DIALECTS
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fields import ParseContext

jsonschema = pytest.importorskip("jsonschema", reason="extra missing: jsonschema")

LIMITS = Limits(messages=20, tools=12)
DOCUMENT = json.loads(openapi_document(LIMITS))
FAR = 300
"""The length that is tried for a text or a list without a stated bound."""

DEPEND_ON_OTHERS = {"best_of", "tool_choice", "context_management", "tool", "arguments"}
"""Fields whose rules the document states in words."""


def resolved(schema):
    """Return a schema without its reference, and with the properties of all that it has to satisfy."""
    if "$ref" in schema:
        return resolved(DOCUMENT["components"]["schemas"][schema["$ref"].rpartition("/")[2]])

    merged = dict(schema)
    for part in map(resolved, schema.get("allOf", ())):
        merged["type"] = "object"
        merged["properties"] = merged.get("properties", {}) | part.get("properties", {})
        merged["required"] = [*merged.get("required", ()), *part.get("required", ())]
    return merged


def edges(schema, low, high, step, unbounded):
    lowest, highest = schema.get(low), schema.get(high)
    values = [unbounded[0]] if lowest is None else [lowest, lowest - step]
    return values + ([unbounded[1]] if highest is None else [highest, highest + step])


def samples(schema, number=0):
    """Yield a valid value, and then values that differ from it in one place, at or beyond a bound."""
    schema = resolved(schema)
    kind = schema.get("type", "")

    if "const" in schema or "enum" in schema:
        yield schema.get("const") or schema["enum"][0]
    elif "object" in kind:
        yield from object_samples(schema, number)
    elif "array" in kind:
        yield from list_samples(schema)
    elif "string" in kind:
        yield f"a{number}"
        yield from (
            "a" * length for length in edges(schema, "minLength", "maxLength", 1, (0, FAR)) if length >= 0
        )
        yield from ("a.b", "a b", "a" * 64, "a" * 65, "a" * 128, "a" * 129) if "pattern" in schema else ()
    elif "integer" in kind or "number" in kind:
        yield from edges(schema, "minimum", "maximum", 1 if "integer" in kind else 0.001, (-(10**30), 10**30))
    elif "boolean" in kind:
        yield False
    else:
        for choice in schema.get("oneOf", schema.get("anyOf", ())):
            yield from samples(choice, number)


def list_samples(schema):
    yield from ([item] for item in samples(schema["items"]))
    for length in edges(schema, "minItems", "maxItems", 1, (0, FAR)):
        distinct = [next(samples(schema["items"], number)) for number in range(min(length, FAR))]
        yield distinct + distinct[:1] * (length - len(distinct))


def object_samples(schema, number):
    properties = schema.get("properties", {})
    required = [*schema.get("required", ()), *(["question"] if "question" in properties else [])]
    least = {name: next(samples(properties[name], number)) for name in required}
    yield least

    for name in properties.keys() - DEPEND_ON_OTHERS:
        needed = {"logprobs": True} if name == "top_logprobs" else {}
        yield from (least | needed | {name: value} for value in samples(properties[name]))

    if "propertyNames" in schema:
        yield from ({"1": value} for value in samples(schema["additionalProperties"]))
        yield from ({"1" * digits: 1} for digits in range(12))
        for count in edges(schema, "minProperties", "maxProperties", 1, (0, 10 * FAR)):
            yield dict.fromkeys(map(str, range(count)), 1)


@pytest.mark.parametrize("dialect", DIALECTS.values(), ids=DIALECTS)
def test_the_hub_takes_a_value_if_and_only_if_the_document_does(dialect):
    schema = DOCUMENT["paths"][dialect.path]["post"]["requestBody"]["content"]["application/json"]["schema"]
    validator = jsonschema.Draft202012Validator(schema | {"components": DOCUMENT["components"]})

    def is_taken(raw):
        try:
            return bool(dialect.parse(ParseContext(raw.encode(), LIMITS.messages, LIMITS.tools)))
        except ApiError:
            return False

    def is_valid(body):
        tokens = body.get("prompt")
        if isinstance(tokens, list) and len(tokens) > 10 * FAR:  # the validator would take a minute
            return len(tokens) <= resolved(schema)["properties"]["prompt"]["oneOf"][-1]["maxItems"]
        return validator.is_valid(body)

    bodies = list(samples(schema))
    assert is_taken(json.dumps(bodies[0]))
    assert [raw[:200] for body in bodies if is_taken(raw := json.dumps(body)) != is_valid(body)] == []


def test_the_document_states_the_limits_that_the_operator_has_set(tmp_path):
    with relayed(tmp_path, messages=20, tools=12) as hub:
        assert hub.client.get("/openapi.json").json() == DOCUMENT

    chat = resolved({"$ref": "/Chat"})["properties"]
    assert (chat["messages"]["maxItems"], chat["tools"]["maxItems"]) == (20, 12)
