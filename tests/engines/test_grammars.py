"""What a schema's grammar allows, and what is said of one that cannot be enforced."""

from typing import Any

import pytest

from mythos.engines.grammars import compile_error, enforceable, schema_grammar

TEXT = {"type": "string"}
DIGITS = {"type": "string", "pattern": r"^\d{2}$"}


def places(schema: dict[str, Any]) -> list[dict[str, Any]]:
    return [
        schema,
        {"type": "array", "items": schema},
        {"type": "object", "properties": {"pattern": schema}, "required": ["pattern"], "title": "T"},
        {"type": "object", "additionalProperties": schema},
        {"anyOf": [{"type": "null"}, schema]},
        {"$ref": "#/$defs/one", "$defs": {"one": schema}},
    ]


def test_a_pattern_is_enforced_wherever_it_stands() -> None:
    assert [compile_error(schema_grammar(one)) for one in places(DIGITS)] == [""] * 6
    assert [enforceable(one) for one in places(DIGITS)] == [(one, []) for one in places(DIGITS)]


@pytest.mark.parametrize(
    "keywords",
    [
        *(
            {"pattern": pattern}
            for pattern in (r"^\b[A-Z]{3}\b$", r"a\Z", r"\0", r"(a)\1", r"[^[\]]", "(?!a)", 5)
        ),
        {"minimum": -(2**63), "maximum": 2**63 - 1},
    ],
)
def test_what_would_void_a_tools_grammar_is_left_out_and_named(keywords) -> None:
    plain = TEXT if "pattern" in keywords else {"type": "integer"}
    for given, expected in zip(places(plain | keywords), places(plain), strict=True):
        assert enforceable(given) == (expected, sorted(keywords))


def test_only_a_plain_schema_is_closed_to_further_properties() -> None:
    described = {"properties": {"a": TEXT | {"format": "our-own"}}}
    assert not compile_error(schema_grammar(described))
    assert '"additionalProperties": false' in schema_grammar(described)
    for more in ({"required": ["undescribed"]}, {"anyOf": [{"type": "object"}]}, {"minProperties": 2}):
        assert "additionalProperties" not in schema_grammar(described | more)


@pytest.mark.parametrize(
    ("schema", "cause"),
    [
        ({"type": "array", "uniqueItems": True}, 'Unimplemented keys: ["uniqueItems"]'),
        ({"type": "string", "pattern": "("}, "regex parse error: ( ^ error: unclosed group"),
        (
            {"type": "integer", "minimum": 5, "maximum": 1},
            "Unsatisfiable schema: minimum (5) is greater than maximum (1)",
        ),
    ],
)
def test_the_cause_is_named_without_the_grammar(schema: dict[str, Any], cause: str) -> None:
    assert compile_error(schema_grammar(schema)) == cause
