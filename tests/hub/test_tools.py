"""Functions that a model calls: what clients may send, and calls told from text however they arrive."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from llguidance import LLMatcher, LLTokenizer

from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fields import ParseContext
from mythos.hub.protocol.tool_definitions import ToolCollector
from mythos.hub.protocol.tools import CallReader, render_call

WEATHER = {
    "name": "get_weather",
    "parameters": {"type": "object", "properties": {"city": {"type": "string"}}, "required": ["city"]},
}
TOOLS = [{"type": "function", "function": WEATHER}]


def read_tools(document):
    offers = ToolCollector(ParseContext())
    offers.add_openai(document.get("tools"), "tools")
    return offers.chosen_openai(document)


def read(pieces: list[str]) -> list[tuple[str, str]]:
    """The events, neighbours of one kind joined."""
    reader, found = CallReader(), list[tuple[str, str]]()
    for kind, said in [*(event for piece in pieces for event in reader.feed(piece)), *reader.end()]:
        if found and found[-1][0] == kind != "call":
            found[-1] = (kind, found[-1][1] + said)
        else:
            found.append((kind, said))
    return found


arguments = st.dictionaries(
    st.text(max_size=6), st.text(max_size=12) | st.lists(st.integers(), max_size=3), max_size=3
)
words = st.text(st.characters(codec="utf-8", exclude_characters="<"), min_size=1, max_size=20).filter(
    lambda said: said == said.strip()
)


@given(words, st.lists(arguments, max_size=3), st.data())
def test_calls_are_told_from_text_wherever_the_pieces_end(said: str, calls: list[dict], data: Any) -> None:
    given_ = [json.dumps(one, ensure_ascii=False) for one in calls]
    whole = "\n".join([said, *(render_call("f", one) for one in given_)])
    cuts = sorted(data.draw(st.lists(st.integers(0, len(whole)), max_size=12)))
    pieces = [whole[a:b] for a, b in zip([0, *cuts], [*cuts, len(whole)], strict=True)]
    expected = [("text", said), *(pair for one in given_ for pair in (("call", "f"), ("arguments", one)))]
    assert read(pieces) == expected


@given(st.lists(st.sampled_from([" ", "\n", "a", "<", "<tool_call>", render_call("f", "{}")]), max_size=8))
def test_white_space_does_not_depend_on_where_the_pieces_end(parts):
    assert read(list(whole := "".join(parts))) == read([whole])


@pytest.mark.parametrize(
    "said", ["a < b", "<tool", "<tool_call>never finished", "<tool_call>\n{}\n</tool_call>"]
)
def test_what_is_no_call_stays_text(said: str) -> None:
    assert read(list(said)) == [("text", said)]


def test_a_choice_names_what_may_be_called() -> None:
    free = read_tools({"tools": TOOLS})
    assert free is not None
    assert not free.required
    assert "words:" in free.grammar(None)
    bound = read_tools(
        {"tools": TOOLS, "tool_choice": {"type": "function", "function": {"name": "get_weather"}}}
    )
    assert bound is not None
    assert "words" not in bound.grammar(None)
    assert read_tools({"tools": TOOLS, "tool_choice": "none"}) is None
    assert read_tools({}) is None


def allows(document: dict, answer: str) -> bool:
    tools = read_tools(document)
    assert tools is not None
    matcher = LLMatcher(LLTokenizer("byte"), tools.grammar(None), log_level=0)
    assert not matcher.is_error()
    return matcher.consume_tokens(list(answer.encode())) and matcher.is_accepting()


@pytest.mark.parametrize("before", ["", "I will look.\n"])
def test_a_call_is_valid_also_after_text(before: str) -> None:
    free, call = {"tools": TOOLS}, render_call("get_weather", '{"city": "Kyoto"}')
    assert allows(free, "a < b")
    assert allows(free, before + call)
    assert not allows(free, before + render_call("other", "{}"))
    assert not allows(free, before + render_call("get_weather", '{"city": 1}'))
    assert not allows(free, f"{before}{call}\n{call}")
    assert allows(free | {"parallel_tool_calls": True}, f"{before}{call}\n{call}")
    assert allows(free | {"tool_choice": "required"}, before + call) is not bool(before)


def test_arguments_are_an_object_and_look_around_is_left_to_the_model() -> None:
    parameters = {"properties": {"to": {"type": "string", "pattern": r"^(?!\.).+@.+$"}}}
    document = {"tools": [{"type": "function", "name": "mail", "parameters": parameters}]}
    assert allows(document, render_call("mail", '{"to": "a@b"}'))
    assert not allows(document, render_call("mail", '{"to": 1}'))
    assert not allows(document, render_call("mail", '"a@b"'))


@pytest.mark.parametrize(
    ("document", "param"),
    [
        ({"tools": [{"type": "local_shell"}]}, "tools[0]"),
        ({"tools": TOOLS * 2}, "tools"),
        ({"tools": [{"type": "function", "function": {"name": "no spaces"}}]}, "tools[0]"),
        ({"tools": TOOLS, "tool_choice": {"type": "function", "function": {"name": "other"}}}, "tool_choice"),
        ({"tool_choice": "required"}, "tool_choice"),
        ({"tools": TOOLS, "tool_choice": "any"}, "tool_choice"),
        ({"tools": [{"type": "function", "name": "f", "parameters": {"type": "string"}}]}, "tools[0]"),
    ],
)
def test_wrong_tools_are_named(document: dict, param: str) -> None:
    with pytest.raises(ApiError) as wrong:
        read_tools(document)
    assert wrong.value.problem.param == param


@pytest.mark.parametrize("space", ["", " ", "\n\t"])
def test_a_call_may_have_whitespace_wherever_json_allows_it(space: str) -> None:
    call = space.join(["{", '"name"', ":", '"f"', ",", '"arguments"', ":", "{}", "}"])
    assert read(list(f"<tool_call>\n{call}\n</tool_call>")) == [("call", "f"), ("arguments", "{}")]


@pytest.mark.parametrize("name", [r"get\_weather", "a\nb", r"\ud800"])
def test_a_call_with_an_undecodable_name_stays_text(name: str) -> None:
    """The reader does not rely on the grammar."""
    answer = f'So:<tool_call>{{"name": "{name}", "arguments": {{}}}}</tool_call>'
    assert read([answer]) == [("text", answer)]


@pytest.mark.parametrize("value", ['"}"', r'"\"}"', r'"\\"', '[{"b": []}]', '"</tool_call>"'])
def test_arguments_end_at_their_own_brace_and_not_at_one_in_a_text(value: str) -> None:
    written = f'{{"a": {value}}}'
    answer = f"So: {render_call('f', written)}\n{render_call('g', '{}')} Done."
    calls = [("call", "f"), ("arguments", written), ("call", "g"), ("arguments", "{}")]

    assert read(list(answer)) == [("text", "So:"), *calls, ("text", "Done.")]


@pytest.mark.parametrize(
    ("rules", "start", "repeats"),
    [
        ({}, '"<tool_call>" calls | words | preamble calls', False),
        ({"parallel_tool_calls": True, "tool_choice": "required"}, '"<tool_call>" calls', True),
    ],
)
def test_a_grammar_allows_text_unless_a_call_is_required_and_more_calls_on_request(rules, start, repeats):
    _, first, calls, *_ = read_tools({"tools": TOOLS} | rules).grammar(None).splitlines()

    assert (first, calls.endswith("*")) == (f"start: {start}", repeats)


def test_only_the_chosen_tool_is_in_the_grammar_and_its_references_lead_to_its_own_parts() -> None:
    parameters = {"properties": {"a": {"$ref": "#/$defs/a"}}, "$defs": {"a": {"type": "integer"}}}
    offered = [*TOOLS, {"type": "function", "name": "f", "parameters": parameters}]
    chosen = read_tools({"tools": offered, "tool_choice": {"type": "function", "name": "f"}})

    assert "get_weather" not in chosen.grammar(None)
    assert '"#/anyOf/1/properties/arguments/$defs/a"' in read_tools({"tools": offered}).grammar(None)
    assert chosen.call_schema(set())["$defs"]["f0"]["properties"]["a"] == {"$ref": "#/$defs/f0/$defs/a"}
