"""How a conversation is rewritten for what an engine can do."""

from dataclasses import replace

import pytest

from mythos.engines.frames import Abilities
from mythos.hub.protocol.conversation import Document, Image, Reasoning, Request, ToolCall, ToolResult, Turn
from mythos.hub.protocol.errors import ApiError
from mythos.hub.protocol.fitting import depends_on_abilities, fit, fit_as_released
from mythos.hub.protocol.tools import Tools, render_call, render_result

SYSTEM = Turn("system", ["Be brief."])
USER = Turn("user", ["Hello"])
IMAGE = Image("image/png", "AA==", "picture", "low")
TOOLS = Tools(({"name": "f", "parameters": {"type": "object"}},), frozenset("f"))


def chat(*turns, body=None, **fields):
    return Request("chat", None, False, False, body or {}, b"12345", turns=turns, **fields)


def messages(*turns, **abilities):
    return fit(chat(*turns), Abilities(**abilities)).body["messages"]


def test_a_body_may_be_as_large_as_the_engine_takes():
    assert messages(USER, request_bytes=5) == [{"role": "user", "content": "Hello"}]

    with pytest.raises(ApiError) as refused:
        messages(USER, request_bytes=4)
    assert refused.value.problem.status == 413


@pytest.mark.parametrize(
    ("conversation", "depends"),
    [
        (chat(SYSTEM, SYSTEM, USER), False),
        (chat(USER, SYSTEM, USER), True),
        (chat(USER, tools=TOOLS), True),
        (chat(USER, body={"thinking": False}), True),
        (chat(USER, Turn("assistant", [Reasoning("Hm."), "Hi"])), True),
        (chat(USER, Turn("user", [ToolResult("1", [])])), True),
    ],
)
def test_tools_reasoning_and_late_system_turns_depend_on_the_engine(conversation, depends):
    assert depends_on_abilities(conversation) == depends


def test_hints_that_an_engine_lacks_are_left_out_of_every_choice():
    hints = {"thinking": True, "reasoning_effort": "low", "verbosity": "low", "json_format": {"name": "a"}}

    fitted = fit(chat(USER, body=hints | {"seed": 1}, more=(hints | {"seed": 2},)), Abilities())

    prompt = {"messages": [{"role": "user", "content": "Hello"}]}
    assert (fitted.body, *fitted.more) == (prompt | {"seed": 1}, prompt | {"seed": 2})
    assert fitted.left_out == {"reasoning_effort", "verbosity"}


@pytest.mark.parametrize(
    ("rules", "abilities", "fields"),
    [
        ({}, {"tools": True, "forces_calls": False}, {"tools", "tool_choice"}),
        ({"required": True}, {"tools": True}, {"tools", "tool_choice"}),
        ({"required": True}, {"tools": True, "forces_calls": False}, {"grammar"}),
        ({"required": True}, {"grammars": False}, {"json_schema"}),
        ({"parallel": True}, {"grammars": False}, set()),
    ],
)
def test_calls_are_constrained_by_the_best_means_that_the_engine_has(rules, abilities, fields):
    fitted = fit(chat(USER, tools=replace(TOOLS, **rules)), Abilities(**abilities))

    assert fitted.body.keys() - {"messages"} == fields


def test_a_single_call_ends_at_its_tag_and_the_clients_stops_stay():
    fitted = fit(chat(USER, body={"stop": ["x"]}, tools=TOOLS), Abilities(grammars=False))

    assert fitted.body["stop"] == ["x", "</tool_call>"]


def test_a_users_name_moves_into_the_text_only_for_a_plain_engine():
    turns = (Turn("user", ["1"], "ann"), Turn("user", ["2"], "ann"), Turn("user", ["3"], "bob"))

    assert messages(*turns) == [{"role": "user", "content": "ann:\n1\nann:\n2\nbob:\n3"}]
    assert [(m["name"], m["content"]) for m in messages(*turns, tools=True)] == [
        ("ann", "1\n2"),
        ("bob", "3"),
    ]


def test_an_empty_answer_is_dropped_only_in_the_middle_of_a_conversation():
    empty = Turn("assistant", [Reasoning("Hm."), ""])
    spoken = Turn("assistant", [Reasoning("Hm."), "Hi"])

    fitted = messages(empty, USER, empty, USER, spoken, USER, empty)

    assert [message["content"] for message in fitted] == ["", "Hello\nHello", "Hi", "Hello", ""]


def test_a_failed_result_says_so_and_its_image_follows_in_a_message_of_the_user():
    call = Turn("assistant", [ToolCall("1", "f", '{"a', {"signature": "s"})])
    results = Turn("user", [ToolResult("1", ["No."], failed=True), ToolResult("2", [IMAGE])])

    called, failed, _, shown = messages(call, results, tools=True, images=True)

    assert called["tool_calls"][0]["function"]["arguments"] == '{"INVALID_JSON": "{\\"a"}'
    assert called["tool_calls"][0]["extra_content"] == {"signature": "s"}
    assert failed == {"role": "tool", "tool_call_id": "1", "content": "Error: No."}
    assert shown == {"role": "user", "content": [{"type": "image_url", "image_url": {"detail": "low"}}]}


@pytest.mark.parametrize(("ability", "refused"), [("images", "paper"), ("documents", "picture")])
def test_images_and_documents_each_need_their_own_ability(ability, refused):
    with pytest.raises(ApiError) as error:
        messages(Turn("user", [IMAGE, Document("AA==", "paper", "a.pdf")]), **{ability: True})

    assert error.value.problem.param == refused


@pytest.mark.parametrize(
    ("before_0_6", "contents"), [(True, ["Hello", "", "Hello"]), (False, ["Hello\nHello"])]
)
def test_releases_before_0_6_kept_empty_answers(before_0_6, contents):
    fitted = fit(chat(USER, Turn("assistant", [""]), USER), Abilities(), before_0_6=before_0_6)

    assert [message["content"] for message in fitted.body["messages"]] == contents


@pytest.mark.parametrize(("before_0_6", "roles"), [(True, ["system", "user"]), (False, ["user", "system"])])
def test_releases_before_0_6_moved_system_turns_to_the_start(before_0_6, roles):
    fitted = fit(chat(USER, SYSTEM), Abilities(late_system=True), before_0_6=before_0_6)

    assert [message["role"] for message in fitted.body["messages"]] == roles


@pytest.mark.parametrize(
    ("conversation", "left_out"),
    [
        (chat(USER, body={"thinking": True}), {"thinking"}),
        (chat(USER, Turn("assistant", [Reasoning("Hm.")]), USER), {"reasoning_content"}),
        (chat(USER, Turn("assistant", [""]), USER), set()),
        (chat(USER, Turn("assistant", ["Hi"], "bot"), USER), {"messages.name"}),
        (chat(USER, Turn("system", ["Be brief."], "rules")), {"messages.name"}),
    ],
)
def test_what_does_not_reach_the_model_is_named(conversation, left_out):
    assert fit(conversation, Abilities()).left_out == left_out


def test_system_turns_are_joined_without_their_names_and_an_empty_late_one_vanishes():
    turns = (SYSTEM, Turn("system", ["Be kind."], "rules"), USER, Turn("system", [""]))

    fitted = fit(chat(*turns), Abilities(tools=True))

    assert [message["content"] for message in fitted.body["messages"]] == ["Be brief.\n\nBe kind.", "Hello"]
    assert fitted.left_out == {"messages.name"}


def test_a_plain_engine_is_told_the_description_of_the_answers_format():
    fitted = fit(chat(USER, body={"json_format": {"description": "A menu."}}), Abilities())

    assert fitted.body["messages"][0] == {"role": "system", "content": "A menu."}


@pytest.mark.parametrize(
    ("conversation", "param"),
    [
        (chat(Turn("system", [IMAGE]), USER), "picture"),
        (chat(USER, tools=TOOLS, body={"json_object": True}), "response_format"),
    ],
)
def test_what_cannot_be_fitted_is_refused_by_name(conversation, param):
    with pytest.raises(ApiError) as error:
        fit(conversation, Abilities(images=True, grammars=False))

    assert error.value.problem.param == param


def test_a_pdf_reaches_the_engine_with_its_name():
    [message] = messages(Turn("user", [Document("AA==", "paper", "a.pdf")]), documents=True)

    file = {"filename": "a.pdf", "file_data": "data:application/pdf;base64,AA=="}
    assert message["content"] == [{"type": "file", "file": file}]


@pytest.mark.parametrize(("api", "text"), [("chat", "ab"), ("messages", "a\nb")])
def test_the_first_releases_wrote_calls_and_results_as_text_without_reasoning_or_images(api, text):
    call = Turn("assistant", [Reasoning("Hm."), "a", "b", ToolCall("1", "f", "{}")])
    result = Turn("user", [ToolResult("1", ["c", IMAGE, "d"])])

    fitted = fit_as_released(replace(chat(call, result, body={"verbosity": "low"}), api=api))

    called = {"role": "assistant", "content": text + "\n" + render_call("f", "{}")}
    assert fitted.body == {"messages": [called, {"role": "user", "content": render_result("cd")}]}


@pytest.mark.parametrize(
    ("properties", "left_out"),
    [
        ({"contains": {"type": "string"}, "not": True}, set()),
        ({"contains": {"type": "array", "uniqueItems": True}}, {"tools.parameters.uniqueItems"}),
        ({"properties": {"type": "array", "contains": {"const": 1}}}, {"tools.parameters.contains"}),
    ],
)
def test_only_a_keyword_is_named_as_not_enforced_and_no_parameter_of_its_name(properties, left_out):
    tools = Tools(({"name": "f", "parameters": {"properties": properties}},), frozenset("f"))

    assert fit(chat(USER, tools=tools), Abilities()).left_out == left_out
