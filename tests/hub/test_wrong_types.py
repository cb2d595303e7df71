"""A value of the wrong type anywhere in a request is read or refused with 400; it never crashes the reader."""

import json
from functools import partial

import pytest

from mythos.hub.protocol.anthropic import read_messages
from mythos.hub.protocol.fields import Problem
from mythos.hub.protocol.openai_requests import Request, read_request
from mythos.hub.protocol.openai_responses import read_response
from mythos.hub.serving.embeddings import read_embeddings

FUNCTION = {"name": "f", "arguments": "{}", "parameters": {"$ref": "#/$defs/a", "$defs": {"a": {}}}}
TOOL = {"type": "function", "function": FUNCTION}
USER = {"role": "user", "content": [{"type": "text", "text": "a"}]}
SCHEMA = {"type": "json_schema", "schema": {"type": "object"}}
CHAT = {
    "messages": [USER, {"role": "assistant", "tool_calls": [TOOL]}],
    "tools": [TOOL],
    "tool_choice": TOOL,
    "temperature": 1,
}
MESSAGES = {"model": "m", "max_tokens": 1, "messages": [USER]}
REQUESTS = [
    (partial(read_request, "chat"), CHAT),
    (partial(read_request, "text"), {"prompt": [[1], "a"], "stop": ["a"], "logit_bias": {"1": 1}}),
    (
        read_messages,
        MESSAGES
        | {
            "tools": [FUNCTION],
            "tool_choice": {"type": "tool", "name": "f"},
            "output_config": {"format": SCHEMA},
        },
    ),
    (read_response, {"input": [USER], "text": {"format": SCHEMA}}),
    (read_embeddings, {"input": ["a"], "encoding_format": "float"}),
]


def variants(value):
    yield from (None, True, 5, 10**400, "x", [1], {"9" * 5000: 1})
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            for other in variants(value[key]):
                changed = value.copy()
                changed[key] = other
                yield changed


@pytest.mark.parametrize(("read", "body"), REQUESTS)
def test_no_value_crashes_a_reader(read, body):
    assert isinstance(read(json.dumps(body).encode()), Request)
    for variant in variants(body):
        result = read(json.dumps(variant).encode())
        assert isinstance(result, Request) or result.status == 400


@pytest.mark.parametrize(
    ("api", "field", "value"),
    [
        (0, "typical_p", 0.5),
        (0, "chat_template_kwargs", {"enable_thinking": True}),
        (0, "top_n_sigma", 1),
        (0, "stop_token_ids", [1]),
        (1, "response_format", SCHEMA),
        (2, "min_tokens", 5),
        (3, "top_logprobs", 2),
    ],
)
def test_a_field_that_would_change_the_answer_is_not_ignored(api, field, value):
    read, body = REQUESTS[api]
    result = read(json.dumps(body | {field: value}).encode())
    assert isinstance(result, Problem)
    assert (result.code, result.param) == ("unsupported_parameter", field)


@pytest.mark.parametrize("field", [{"output_config": {"format": SCHEMA}}, {"output_format": SCHEMA}])
def test_anthropics_structured_output_is_honoured(field):
    assert read_messages(json.dumps(MESSAGES | field).encode()).body["json_schema"] == SCHEMA["schema"]
