"""A schema that would keep the grammar's compiler busy is refused before anything is compiled."""

from unittest.mock import patch

import pytest

from mythos.engines.frames import Abilities
from mythos.hub.protocol.conversation import Request, Turn
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fitting import fit
from mythos.hub.protocol.tools import Tools

HELLO = (Turn("user", ["Hello"]),)


def with_tools(*schemas):
    functions = tuple(
        {"name": f"f{number}", "parameters": {"type": "object", "properties": {"value": schema}}}
        for number, schema in enumerate(schemas)
    )
    tools = Tools(functions, frozenset(function["name"] for function in functions))
    return Request("chat", None, False, False, {}, b"", turns=HELLO, tools=tools)


def with_response_format(schema):
    return Request("chat", None, False, False, {"json_schema": schema}, b"", turns=HELLO)


def refusal_of(request):
    with (
        patch("mythos.engines.grammars.compile_error", side_effect=AssertionError("it was compiled")),
        pytest.raises(ApiError) as refused,
    ):
        fit(request, Abilities())

    assert refused.value.problem.status == 400
    return refused.value.problem.message


@pytest.mark.parametrize("request_with", [with_tools, with_response_format])
@pytest.mark.parametrize(
    "schema",
    [
        {"pattern": "(?i)" + r"\p{Any}" * 129},
        {"pattern": "(?si:" + r"[\S]" * 129 + ")"},
        {"pattern": "(?x)( ?i)" + r"[\S]" * 129},
        {"pattern": r"(?i)[\S" + r"&&\S" * 128 + "]"},
        {"pattern": "(?i)" + r"[^]\S]" * 129},
        {"patternProperties": {"(?i)" + r"[\S]" * 129: {}}},
        {"anyOf": [{"pattern": r"(?i)[\S]"}] * 129},
    ],
)
def test_many_character_classes_that_ignore_case_are_refused(request_with, schema):
    assert "over 128 character classes" in refusal_of(request_with(schema))


def test_the_bounds_of_all_tools_count_together():
    schemas = [{"anyOf": [{"minimum": 100 * tool + step} for step in range(100)]} for tool in range(20)]
    assert "bounds of 'tools' are over 65536 bytes" in refusal_of(with_tools(*schemas))


def test_as_many_tools_as_a_request_may_have_keep_their_usual_patterns_and_bounds():
    uuid = "(?i)^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$"
    fields = {f"count{number}": {"type": "integer", "minimum": 0} for number in range(20)}
    fields["code"] = {"type": "string", "pattern": uuid}
    fields["time"] = {"type": "string", "pattern": "^[0-2][0-9]:[0-5][0-9]$"}

    fitted = fit(with_tools(*[{"properties": fields}] * 128), Abilities())
    assert fitted.body["grammar"].count(uuid) == 128


def test_an_auditor_can_still_repeat_what_an_earlier_release_answered():
    pattern = "(?i)" + "[a-z ]" * 129
    assert pattern in fit(with_tools({"pattern": pattern}), Abilities(), before_0_6=True).body["grammar"]


@pytest.mark.parametrize("name", ["pattern", "minimum", "maxItems"])
def test_a_parameter_with_the_name_of_a_keyword_is_no_pattern_or_bound(name):
    schemas = [{"properties": {name: {"type": "string", "description": letter * 40_000}}} for letter in "ab"]
    assert "grammar" in fit(with_tools(*schemas), Abilities()).body


@pytest.mark.parametrize(
    "holding",
    [
        lambda text: {"properties": {"pattern": {"pattern": text}}},
        lambda text: {"properties": {"properties": {"pattern": text}}},
        lambda text: {"properties": {"properties": {"pattern": {"is compiled": text}}}},
        lambda text: {"$defs": {"pattern": text, "minimum": {}}, "$ref": "#/properties/value/$defs"},
    ],
)
def test_a_pattern_counts_wherever_it_stands_among_the_parameters(holding):
    request = with_tools(holding("a" * 40_000), holding("b" * 40_000))
    assert "bounds of 'tools' are over 65536 bytes" in refusal_of(request)


def test_character_classes_count_in_a_list_of_parameters_that_a_reference_makes_a_schema():
    schema = {"properties": {"patternProperties": {"(?i)" + r"[\S]" * 129: {}}}, "$ref": "#/properties"}
    assert "over 128 character classes" in refusal_of(with_response_format(schema))


def test_the_patterns_of_property_names_count_with_all_others():
    schemas = [{"patternProperties": {letter * 40_000: {}}} for letter in "ab"]
    assert "bounds of 'tools' are over 65536 bytes" in refusal_of(with_tools(*schemas))
