import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.hub.reading import read_messages, read_response

from mythos.engines.frames import encode
from mythos.hub.protocol.dialects import reread
from mythos.hub.protocol.errors import Problem
from mythos.hub.protocol.openai_replies import Choice, Completions, Usage
from mythos.hub.protocol.openai_requests import Request, read_json, read_request

KNOWN = [
    "model", "messages", "prompt", "stream", "stream_options", "stop", "seed", "max_tokens", "n", "best_of",
    "max_completion_tokens", "temperature", "top_p", "response_format", "logprobs", "top_logprobs", "tools",
]  # fmt: skip
anything = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(
            st.sampled_from(["type", "role", "content", "text", "json_schema", "schema", "a"]),
            inner,
            max_size=3,
        )
    ),
    max_leaves=10,
)
GOOD = {"messages": [{"role": "user", "content": "Hi"}], "prompt": "Hi"}


@given(st.dictionaries(st.sampled_from(KNOWN), anything), st.sampled_from(["chat", "text"]))
@pytest.mark.attack("tenant", "sends what is no request", "a named problem")
def test_any_request_is_either_parsed_or_refused_with_the_name_of_the_bad_field(
    fields: dict[str, Any], api: Any
) -> None:
    found = read_request(api, json.dumps(GOOD | fields).encode())
    if isinstance(found, Problem):
        assert found.status == 400
        assert found.param is not None
    else:
        encode({"kind": "generate", "body": found.body})
        assert set(found.body) <= {
            "temperature", "top_p", "presence_penalty", "frequency_penalty", "seed", "max_tokens", "stop", "messages",
            "prompt", "json_object", "json_schema", "logprobs", "top_logprobs", "grammar",
        }  # fmt: skip


@given(st.binary(max_size=60))
def test_bytes_that_are_no_request_are_a_problem(raw: bytes) -> None:
    assert isinstance(read_request("chat", raw), Problem)


def read(**fields: Any) -> Request:
    found = read_request("chat", json.dumps(GOOD | fields).encode())
    assert isinstance(found, Request), found
    return found


def test_messages_are_made_plain() -> None:
    parts = [{"type": "text", "text": "a"}, {"type": "text", "text": "b"}]
    messages = [{"role": "developer", "content": "x"}, {"role": "user", "content": parts, "name": "n"}]
    assert read(messages=messages).body["messages"] == [
        {"role": "system", "content": "x"},
        {"role": "user", "content": "n:\na\nb"},
    ]


def test_the_later_name_of_max_tokens_wins_and_a_seed_fits_the_library() -> None:
    body = read(max_tokens=5, max_completion_tokens=7, seed=-1).body
    assert body["max_tokens"] == 7
    assert "max_completion_tokens" not in body
    assert body["seed"] == 0xFFFF_FFFE
    assert (read(seed=5).body["seed"], read(seed=0xFFFF_FFFF).body["seed"]) == (5, 0)


@pytest.mark.parametrize("depth", [30, 500])
def test_a_schema_too_deep_for_a_grammar_is_refused(depth: int) -> None:
    schema: dict[str, Any] = {"type": "string"}
    for _ in range(depth):
        schema = {"type": "array", "items": schema}
    asked = {"type": "json_schema", "json_schema": {"schema": schema}}
    found = read_request("chat", json.dumps(GOOD | {"response_format": asked}).encode())
    assert isinstance(found, Problem)
    assert found.param == "response_format"


def test_a_schema_too_large_is_refused_and_a_common_one_is_not() -> None:
    large = {"enum": ["x" * 1000] * 100}
    asked: Any = {"type": "json_schema", "json_schema": {"schema": large}}
    assert isinstance(read_request("chat", json.dumps(GOOD | {"response_format": asked}).encode()), Problem)
    small = {"type": "object", "properties": {"a": {"type": "array", "items": {"type": "integer"}}}}
    asked = {"type": "json_schema", "json_schema": {"schema": small}}
    assert read(response_format=asked).body["json_schema"] == small


def test_scores_lose_token_ids_and_usage_is_counted() -> None:
    writer = Completions("chat", "r-1", "m", 7)
    scored = [{"id": 5, "token": "a", "logprob": -0.5, "bytes": [97], "top_logprobs": []}]
    [(_, first)], [(_, second)] = writer.begin(0), writer.text(0, "a", scored)
    assert first["choices"][0]["delta"] == {"role": "assistant", "content": ""}
    assert second["choices"][0]["delta"] == {"content": "a"}
    [entry] = second["choices"][0]["logprobs"]["content"]
    assert "id" not in entry
    whole = writer.whole([Choice("ab", finish="stop")], Usage(3, 2))
    assert whole["usage"] == {"prompt_tokens": 3, "completion_tokens": 2, "total_tokens": 5}
    assert whole["object"] == "chat.completion"


def test_several_choices_and_prompts_are_several_requests_to_the_engine() -> None:
    found = read_request("text", json.dumps({"prompt": ["a", [1, 2]], "n": 2, "seed": 5}).encode())
    assert isinstance(found, Request)
    bodies = [found.body, *found.more]
    assert [(one["prompt"], one["seed"]) for one in bodies] == [("a", 5), ("a", 6), ([1, 2], 5), ([1, 2], 6)]
    assert found.prompts == 2


def test_a_history_of_calls_is_what_the_model_wrote_and_read() -> None:
    calls = [{"id": "c1", "type": "function", "function": {"name": "f", "arguments": '{"a": 1}'}}]
    messages = [
        {"role": "user", "content": "go"},
        {"role": "assistant", "content": None, "tool_calls": calls},
        {"role": "tool", "tool_call_id": "c1", "content": "done"},
    ]
    said = [one["content"] for one in read(messages=messages).body["messages"]]
    assert said[1] == '<tool_call>\n{"name": "f", "arguments": {"a": 1}}\n</tool_call>'
    assert said[2] == "<tool_response>\ndone\n</tool_response>"


@pytest.mark.parametrize(
    ("fields", "kept"),
    [
        ({"top_k": 1, "min_p": 0.1}, {"top_k": 1, "min_p": 0.1}),
        ({"repetition_penalty": 1.1}, {"repeat_penalty": 1.1}),
        ({"logit_bias": {"28": -100}}, {"logit_bias": [[28, -100]]}),
        (
            {"response_format": {"type": "json_object", "schema": {"type": "integer"}}},
            {"json_schema": {"type": "integer"}},
        ),
    ],
)
def test_what_changes_an_answer_reaches_the_engine(fields: dict[str, Any], kept: dict[str, Any]) -> None:
    assert kept.items() <= read(**fields).body.items()


@pytest.mark.parametrize(
    "fields",
    [
        {"guided_choice": ["a"]}, {"min_tokens": 5}, {"web_search_options": {"a": 1}}, {"modalities": ["text", "audio"]},
        {"functions": [{}]}, {"n": 17}, {"best_of": 3}, {"logit_bias": {"a": 1}}, {"logit_bias": {"1": 101}},
        {"web_search_options": {}}, {"n_predict": 5}, {"length_penalty": 2}, {"top_logprobs": 3}, {"echo": True},
    ],
)  # fmt: skip
def test_what_cannot_be_honoured_is_refused_by_name(fields: dict[str, Any]) -> None:
    found = read_request("chat", json.dumps(GOOD | fields).encode())
    assert isinstance(found, Problem)
    assert found.param == next(iter(fields))


@pytest.mark.parametrize(
    ("read", "fields", "param"),
    [
        (read_messages, {"stop_sequences": [""]}, "stop_sequences"),
        (read_messages, {"tool_choice": {"type": "any"}}, "tool_choice"),
        (
            read_messages,
            {"context_management": {"edits": [{"type": "clear_tool_uses_20250919"}]}},
            "context_management",
        ),
        (read_response, {"text": {"format": {"type": "yaml"}}}, "text.format"),
    ],
)
def test_the_other_apis_ignore_nothing_that_changes_an_answer(read: Any, fields: Any, param: str) -> None:
    good = {"model": "m", "max_tokens": 1, "messages": GOOD["messages"], "input": "Hi"}
    assert isinstance(read(json.dumps(good).encode()), Request)
    assert read(json.dumps(good | fields).encode()).param == param


def test_a_conversation_that_began_with_a_thinking_model_goes_on() -> None:
    blocks = [{"type": "thinking", "thinking": "Hm.", "signature": "x"}, {"type": "text", "text": "Hello"}]
    history = [*GOOD["messages"], {"role": "assistant", "content": blocks}, *GOOD["messages"]]
    clear = {"edits": [{"type": "clear_thinking_20251015", "keep": "all"}]}
    body = {"model": "m", "max_tokens": 1, "messages": history, "context_management": clear}
    found = read_messages(json.dumps(body).encode())
    assert isinstance(found, Request)
    assert [message["content"] for message in found.body["messages"]] == ["Hi", "Hello", "Hi"]


@pytest.mark.parametrize(
    ("receipt", "fitted", "contents"),
    [
        ("chatcmpl-1", None, ["1234", "56"]),
        ("chatcmpl-1", [], ["12\n34\n56"]),
        ("msg_1", None, ["12\n34", "56"]),
    ],
)
def test_an_answered_request_is_read_again_by_the_rules_of_its_release(receipt, fitted, contents):
    parts = [{"type": "text", "text": "12"}, {"type": "text", "text": "34"}]
    messages = [{"role": "user", "content": parts}, {"role": "user", "content": "56"}]
    raw = json.dumps(
        {"model": "m", "max_tokens": 1, "messages": messages, "reasoning_effort": "low"}
    ).encode()
    body = reread(receipt, raw, fitted).body
    assert body == {"max_tokens": 1, "messages": [{"role": "user", "content": text} for text in contents]}


@given(
    st.lists(
        st.tuples(*[st.sampled_from(['"a"', '"\\u0061"', '":"', '"\\u003a"', '"\\u003A:"'])] * 2), max_size=3
    )
)
def test_a_field_that_stands_twice_is_found_however_it_is_spelt(pairs):
    raw = '{"x": [{' + ", ".join(f"{name}: {value}" for name, value in pairs) + "}]}"
    twice = len({json.loads(name) for name, _ in pairs}) < len(pairs)
    assert isinstance(read_json(raw.encode()), Problem) == twice


def test_what_a_plain_engine_cannot_do_is_named():
    properties = {"a": {"type": "array", "uniqueItems": True}, "b": {"type": "string", "pattern": r"\bx"}}
    tools = [{"type": "function", "name": "f", "parameters": {"properties": properties}}]
    named = {"reasoning_effort", "tools.parameters.uniqueItems", "tools.parameters.pattern"}
    assert read(tools=tools, reasoning_effort="low", prompt=None).left_out == named
    image = {"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA"}}
    raw = json.dumps({"messages": [{"role": "user", "content": [image]}]}).encode()
    assert read_request("chat", raw).param == "messages[0].content.image_url"
